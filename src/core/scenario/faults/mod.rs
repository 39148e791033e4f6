//! Protocol-independent faults of hosts, clocks, disks, links and routers.
//!
//! Each file defines one fault, or a family of similar faults: its key, its parsing and
//! description, its effect, and how the effect is undone.

mod block;
mod clock_drift;
mod clock_jump;
mod disks;
mod link_down;
mod messages;
mod outage;
mod packets;
mod partition;
mod pause;
pub(crate) mod restore;
mod router_down;
mod service_crash;
pub(crate) mod shared_keys;
mod sites;
mod slow_host;
mod subnet_down;
mod switch_down;

use crate::plan::fault::Fault;
use crate::plugin::keyword::Keyword;

/// The built-in fault keywords, most common first.
pub(crate) const FAULTS: &[Keyword<Fault>] = &[
    outage::CRASH,
    outage::POWER_CUT,
    pause::PAUSE,
    outage::REBOOT,
    outage::WIPE,
    link_down::LINK_DOWN,
    router_down::ROUTER_DOWN,
    partition::PARTITION,
    packets::LOSS,
    packets::DELAY,
    packets::DUPLICATE,
    clock_jump::CLOCK_JUMP,
    clock_drift::CLOCK_DRIFT,
    disks::SLOW_DISK,
    disks::FULL_DISK,
    service_crash::SERVICE_CRASH,
    block::BLOCK,
    slow_host::SLOW_HOST,
    restore::RESTORE,
    switch_down::SWITCH_DOWN,
    subnet_down::SUBNET_DOWN,
    sites::SITE_CUT_OFF,
    messages::DROP_MESSAGE,
    messages::DELAY_MESSAGE,
    messages::DUPLICATE_MESSAGE,
    messages::CORRUPT_MESSAGE,
];
