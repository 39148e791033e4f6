//! Declares the plugin for external programs.

use crate::explain::{causes, exports, state, topology};
use crate::history::{catalogue, conditions, invariants, metrics, recorder};
use crate::keys::setup;
use winstorm_scenario::metrics::Heading;
use winstorm_scenario::{Instrumentation, Investigator, Keywords, Plugin, Reporting};

/// Returns the plugin. It must follow the plugins whose services a program replaces.
#[inline(never)]
pub fn plugin() -> &'static Plugin {
    &EXTERNAL
}

const EXTERNAL: Plugin = Plugin {
    keywords: Keywords { conditions: &[conditions::PROGRAM_LOGGED], ..Keywords::EMPTY },
    setup: Some(&setup::ProgramSetup),
    instrumentation: Instrumentation {
        history: recorder::history,
        metrics: &[(Heading::NETWORK, catalogue::METRICS)],
        measure: metrics::measure,
        invariant_sets: invariants::SETS,
        ..Instrumentation::EMPTY
    },
    investigator: Investigator {
        answer: causes::answer,
        // The other histories would take a host with a program for one without a server.
        answers_first: true,
        ..Investigator::EMPTY
    },
    reporting: Reporting {
        state: state::state,
        lane: state::lane,
        topology: topology::topology,
        approximations: setup::approximations,
        programs: setup::identities,
        exports: exports::exports,
        ..Reporting::EMPTY
    },
    sources: winstorm_base::source_checksum!(),
    ..Plugin::named("external")
};
