//! The binding of WINS to the simulator and the scenario language. The server itself does not
//! depend on this module.

mod conditions;
pub mod current;
pub mod descriptions;
mod events;
mod formatter;
mod invariants;
pub mod keywords;
pub mod metrics;
mod oracle;
mod packets;
pub mod plan;
mod probes;
pub mod registry;
pub mod server_config;
mod state;
mod steps;
pub mod warnings;

use winstorm_scenario::metrics::Caption;
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{Instrumentation, Plugin};

pub use events::{FingerprintTracker, WinsProtocolEvent};
pub use metrics::NameKnown;
use steps::RecordChanged;

/// The WINS plugin.
pub static WINS: Plugin = Plugin {
    steps: steps::STEPS,
    probes: probes::PROBES,
    conditions: conditions::CONDITIONS,
    instrumentation: Instrumentation {
        oracle: oracle::oracle,
        collector: metrics::collector,
        metrics: &[(Heading::Servers, metrics::METRICS)],
        ranks: &[("wins.", Rank::Detail(10)), ("server.", Rank::Detail(30))],
        charts: &[Caption { id: "queue", title: "Queue length", axis: "requests waiting" }],
        events: events::events,
        builtin_invariants: None,
        formatter: formatter::formatter,
        packet: packets::packet,
        state: state::state,
        invariant_sets: invariants::INVARIANT_SETS,
        lane: state::lane,
    },
    ..Plugin::EMPTY
};
