//! Binds NetBT to the simulator and the scenario language. The client state machine does not depend
//! on this module.

use crate::explain::nbt::{packets, state};
use crate::history::nbt::{self, conditions, invariants, metrics};
use crate::host::nbt_events::EVENTS;
use crate::keys::nbt::{lookups, steps};
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{Instrumentation, Keywords, Plugin, Reporting};

/// Returns the NetBT plugin.
#[inline(never)]
pub fn nbt_plugin() -> &'static Plugin {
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
        history: nbt::history,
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
