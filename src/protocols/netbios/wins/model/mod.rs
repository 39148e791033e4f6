//! The binding of WINS to the simulator and the scenario language. The server itself does not
//! depend on this module.

mod agreement;
mod conditions;
pub(crate) mod convergence;
pub mod current;
mod databases;
pub mod descriptions;
mod differences;
mod events;
mod formatter;
pub(crate) mod history;
mod invariants;
pub mod keywords;
pub(crate) mod lag;
pub(crate) mod memory;
pub mod metrics;
mod packets;
pub mod plan;
mod probes;
mod queue;
pub mod registry;
mod rule_effects;
pub mod samba;
pub mod server_config;
mod state;
mod steps;
mod timeline;
pub mod warnings;

use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{Instrumentation, Keywords, Plugin, Port, Reporting};

pub(crate) use events::FingerprintTracker;
pub use events::{DatabaseEdited, DatabaseFingerprint, WinsProtocolEvent};
pub(crate) use steps::Operation;
use steps::RecordChanged;
pub use steps::ServiceControl;

/// Returns the WINS plugin.
#[inline(never)]
pub fn plugin() -> &'static Plugin {
    &WINS
}

const WINS: Plugin = Plugin {
    ports: &[Port::Tcp(crate::wire::replication::PORT), Port::Udp(crate::wire::discovery::PORT)],
    keywords: Keywords {
        steps: steps::STEPS,
        probes: probes::PROBES,
        conditions: conditions::CONDITIONS,
        ..Keywords::EMPTY
    },
    instrumentation: Instrumentation {
        history: history::history,
        metrics: &[
            (Heading::NAMES, lag::METRICS),
            (Heading::NAMES, convergence::METRICS),
            (Heading::SERVERS, metrics::METRICS),
        ],
        invariant_sets: invariants::INVARIANT_SETS,
        ..Instrumentation::EMPTY
    },
    reporting: Reporting {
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
        ranks: &[
            ("replication.", Rank::First(60)),
            ("databases.", Rank::First(70)),
            ("wins.", Rank::Detail(10)),
            ("server.", Rank::Detail(30)),
        ],

        events: events::events,
        packets: packets::FORMAT,
        write_kinds: &[winstorm_scenario::WriteKind {
            name: "WINS database",
            has_file: |path| path.to_lowercase().ends_with("wins.mdb"),
        }],
        state: state::state,
        name_reader: state::name_reader,
        lane: state::lane,
        topology: state::topology,
        approximations: plan::approximations,
        resilience: plan::resilience,
        ..Reporting::EMPTY
    },
    ..Plugin::named("wins")
};
