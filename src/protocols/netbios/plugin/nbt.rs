//! Binds NetBT to the simulator and the scenario language. The client state machine does not depend
//! on this module.

use crate::explain::nbt::{packets, state};
use crate::history::nbt::{self, conditions, invariants, metrics};
use crate::host::nbt_events::EVENTS;
use crate::keys::nbt::{lookups, steps};
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{Instrumentation, Investigator, Keywords, Plugin, Reporting, Tracing};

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
        measure: nbt::measure,
        invariant_sets: invariants::INVARIANT_SETS,
        ..Instrumentation::EMPTY
    },
    tracing: Tracing {
        events: || EVENTS.to_vec(),
        packets: packets::FORMAT,
        describe: nbt::describe,
        cause: nbt::cause,
        ..Tracing::EMPTY
    },
    investigator: Investigator {
        answer: nbt::answer,
        documented_causes: &["nbt.not-switched-back"],
        ..Investigator::EMPTY
    },
    reporting: Reporting {
        ranks: &[("client.", Rank::First(80))],
        state: state::state,
        name_reader: state::name_reader,
        lane: state::lane,
        resilience: steps::resilience,
        ..Reporting::EMPTY
    },
    ..Plugin::named("nbt")
};
