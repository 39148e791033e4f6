//! The binding of WINS to the simulator and the scenario language. The server itself does not
//! depend on this module.

mod conditions;
pub mod explain;
pub mod measures;
mod narrator;
mod news;
pub mod now;
mod packets;
pub mod plan;
mod probes;
pub mod reading;
pub mod registry;
pub mod remarks;
mod rules;
mod state;
mod steps;
mod witness;
pub mod words;

use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{Instrumentation, Plugin};

pub use measures::NameKnown;
pub use news::{FingerprintTracker, WinsProtocolEvent};
use steps::RecordChanged;

/// The WINS plugin.
pub static WINS: Plugin = Plugin {
    steps: steps::STEPS,
    probes: probes::PROBES,
    conditions: conditions::CONDITIONS,
    instrumentation: Instrumentation {
        oracle: witness::oracle,
        collector: measures::collector,
        metrics: &[(Heading::Servers, measures::MEASURES)],
        ranks: &[("wins.", Rank::Detail(10)), ("server.", Rank::Detail(30))],
        charts: &[("queue", "Queue length", "requests waiting")],
        events: news::events,
        builtin_invariants: None,
        formatter: narrator::formatter,
        packet: packets::packet,
        state: state::state,
        invariant_sets: rules::INVARIANT_SETS,
        lane: state::lane,
    },
    ..Plugin::EMPTY
};
