//! The `crash` fault: the operating system stops without notifying other hosts.

use super::outage::outage;
use super::*;
use winstorm_sim::StopKind;

pub(super) const CRASH: Keyword<Fault> = keyword(
    key("crash", Hosts, "The system stops; the disk keeps what it was given."),
    "A server shows a blue screen, or hangs until somebody presses reset. Nobody is told: its \
     names stay registered until others find out.",
    |builder, entry| outage(builder, entry, StopKind::Crash, "crashes"),
);
