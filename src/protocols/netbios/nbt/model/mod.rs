//! Binds NetBT to the simulator and the scenario language. The client state machine does not depend
//! on this module.

pub mod client_config;
mod conditions;
mod controllers;
mod events;
pub mod explain;
pub(crate) mod failovers;
pub(crate) mod findable;
mod formatter;
pub(crate) mod ground_truth;
pub(crate) mod history;
mod holders;
mod invariants;
pub mod keywords;
mod lmhosts;
mod lookups;
mod lost_names;
pub mod metrics;
mod outstanding;
mod packets;
pub mod plan;
pub mod possible_holders;
pub mod questions;
pub mod resolver;
mod state;
mod steps;
pub mod targets;
pub(crate) mod waits;
pub mod warnings;

use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{Instrumentation, Keywords, Plugin, Reporting};

pub use events::{EVENTS, NbtProtocolEvent};
pub use steps::netbios_unavailable;

/// Returns the NetBT plugin.
#[inline(never)]
pub fn plugin() -> &'static Plugin {
    &NBT
}

const NBT: Plugin = Plugin {
    keywords: Keywords {
        steps: steps::STEPS,
        workloads: lookups::WORKLOADS,
        probes: lookups::PROBES,
        conditions: conditions::CONDITIONS,
        ..Keywords::EMPTY
    },
    instrumentation: Instrumentation {
        history: history::history,
        metrics: &[(Heading::CLIENTS, metrics::METRICS)],
        invariant_sets: invariants::INVARIANT_SETS,
        ..Instrumentation::EMPTY
    },
    reporting: Reporting {
        documented_causes: &["nbt.not-switched-back"],
        ranks: &[("client.", Rank::First(80))],
        events: || EVENTS.to_vec(),
        packets: packets::FORMAT,
        state: state::state,
        name_reader: state::name_reader,
        lane: state::lane,
        resilience: steps::resilience,
        ..Reporting::EMPTY
    },
    ..Plugin::named("nbt")
};
