//! Declares the plugin for WINS servers.

use crate::explain::wins::{packets, resilience, state, trace};
use crate::history::wins::{
    catalogue, conditions, convergence, invariants, metrics, overload, propagation, recorder,
};
use crate::host::wins_events;
use crate::keys::wins::{plan, probes, steps};
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{
    Instrumentation, Investigator, Keywords, Plugin, Port, Reporting, Tracing,
};

/// Returns the WINS plugin.
#[inline(never)]
pub fn wins_plugin() -> &'static Plugin {
    &WINS
}

const WINS: Plugin = Plugin {
    ports: &[
        Port::Tcp(crate::machines::wire::replication::PORT),
        Port::Udp(crate::machines::wire::discovery::PORT),
    ],
    keywords: Keywords {
        steps: steps::STEPS,
        probes: probes::PROBES,
        conditions: conditions::CONDITIONS,
        ..Keywords::EMPTY
    },
    instrumentation: Instrumentation {
        history: recorder::history,
        metrics: &[
            (Heading::NAMES, propagation::lag::METRICS),
            (Heading::NAMES, propagation::disputes::METRICS),
            (Heading::NAMES, convergence::METRICS),
            (Heading::SERVERS, catalogue::METRICS),
            (Heading::SERVERS, overload::METRICS),
        ],
        measure: metrics::measure,
        after_faults: metrics::after_faults,
        invariant_sets: invariants::INVARIANT_SETS,
    },
    tracing: Tracing {
        events: wins_events::events,
        packets: packets::FORMAT,
        write_kinds: &[winstorm_scenario::WriteKind {
            name: "WINS database",
            has_file: |path| path.to_lowercase().ends_with("wins.mdb"),
        }],
        describe: trace::describe,
        cause: trace::cause,
    },
    investigator: Investigator {
        documented_causes: &[
            "wins.burst-not-stored",
            "wins.changed-during-challenge",
            "wins.changed-without-version",
            "wins.lost-in-restart",
            "wins.merged-record-expired",
            "wins.not-relayed",
            "wins.pulls-suspended",
            "wins.record-replaced",
            "wins.records-swapped",
            "wins.tombstone-ignored",
        ],
        ..Investigator::EMPTY
    },
    reporting: Reporting {
        ranks: &[
            ("replication.", Rank::First(60)),
            ("databases.", Rank::First(70)),
            ("wins.", Rank::Detail(10)),
            ("server.", Rank::Detail(30)),
        ],

        state: state::state,
        name_reader: state::name_reader,
        lane: state::lane,
        topology: state::topology,
        approximations: plan::approximations,
        resilience: resilience::resilience,
        ..Reporting::EMPTY
    },
    sources: crate::SOURCES,
    ..Plugin::named("wins")
};
