//! Declares the plugins for browsers and for [`mailslots`].

pub(crate) mod mailslots;

use crate::explain::{causes, packets, resilience, state, trace};
use crate::history::{catalogue, conditions, invariants, metrics, recorder};
use crate::host::events;
use crate::keys::{setup, steps};
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{
    Instrumentation, Investigator, Keywords, Plugin, Port, Reporting, Tracing,
};

/// Returns the Computer Browser plugin.
#[inline(never)]
pub fn plugin() -> &'static Plugin {
    &BROWSERS
}

const BROWSERS: Plugin = Plugin {
    ports: &[Port::Tcp(crate::machines::wire::session::PORT)],
    keywords: Keywords {
        steps: steps::STEPS,
        workloads: steps::WORKLOADS,
        probes: steps::PROBES,
        conditions: conditions::CONDITIONS,
        removed_keys: &[winstorm_language::grammar::RemovedKey {
            name: "entries_max",
            release: "0.3.0",
            advice: "delete it, because a browse list has no limit; `long_lists = false` limits a \
                     fetched list to 64 KB",
        }],
        aliases: &[
            (&["local_master", "maintainserverlist", "browse_master"], &["maintain_server_list"]),
            (&["isdomainmaster", "is_domain_master"], &["preferred_master"]),
            (&["server_string", "srvcomment"], &["comment"]),
            (&["net_view", "smbtree"], &["browse", "browsing"]),
            (&["elect", "election"], &["force_election"]),
            (&["ignores_other_masters"], &["injected_bugs"]),
            (&["one_master"], &["master_browsers"]),
        ],
        ..Keywords::EMPTY
    },
    setup: Some(&setup::BrowserSetup),
    instrumentation: Instrumentation {
        history: recorder::history,
        metrics: &[
            (Heading::NAMES, metrics::requests::METRICS),
            (Heading::NAMES, catalogue::METRICS),
        ],
        measure: metrics::measure,
        after_faults: metrics::after_faults,
        invariant_sets: &[invariants::SET],
    },
    tracing: Tracing {
        events: events::events,
        packets: packets::FORMAT,
        describe: trace::describe,
        cause: trace::cause,
        ..Tracing::EMPTY
    },
    investigator: Investigator { answer: causes::answer, ..Investigator::EMPTY },
    reporting: Reporting {
        ranks: &[
            ("browser.subnet.", Rank::Detail(10)),
            ("browser.frames.", Rank::Detail(30)),
            ("browser.bytes.", Rank::Detail(30)),
            ("browse", Rank::First(25)),
        ],
        charts: &metrics::CHARTS,
        state: state::state,
        name_reader: state::name_reader,
        lane: state::lane,
        approximations: setup::approximations,
        resilience: resilience::resilience,
        ..Reporting::EMPTY
    },
    sources: winstorm_base::source_checksum!(),
    ..Plugin::named("browser")
};
