//! Declares the plugin for NetBT clients.

use crate::explain::causes;
use crate::explain::nbt::{packets, resilience, state, trace};
use crate::history::nbt::{catalogue, conditions, invariants, metrics, probes, recorder};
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
        probes: probes::PROBES,
        conditions: conditions::CONDITIONS,
        ..Keywords::EMPTY
    },
    instrumentation: Instrumentation {
        history: recorder::history,
        metrics: &[(Heading::CLIENTS, catalogue::METRICS)],
        measure: metrics::measure,
        invariant_sets: invariants::INVARIANT_SETS,
        ..Instrumentation::EMPTY
    },
    tracing: Tracing {
        events: || EVENTS.to_vec(),
        packets: packets::FORMAT,
        describe: trace::describe,
        cause: trace::cause,
        ..Tracing::EMPTY
    },
    investigator: Investigator {
        // This answers for WINS too, because the path of a name leads through both.
        answer: causes::answer,
        documented_causes: &["nbt.not-switched-back"],
        ..Investigator::EMPTY
    },
    reporting: Reporting {
        ranks: &[("client.", Rank::First(80))],
        state: state::state,
        name_reader: state::name_reader,
        lane: state::lane,
        resilience: resilience::resilience,
        ..Reporting::EMPTY
    },
    ..Plugin::named("nbt")
};
