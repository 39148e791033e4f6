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
use winstorm_scenario::{Protocol, Watching};

pub use measures::NameKnown;
pub use news::{PrintFollower, WinsNews};
use steps::RecordChanged;

/// The WINS plugin.
pub static WINS: Protocol = Protocol {
    steps: steps::STEPS,
    probes: probes::PROBES,
    conditions: conditions::CONDITIONS,
    watching: Watching {
        witness: witness::witness,
        watcher: measures::watcher,
        measures: &[(Heading::Servers, measures::MEASURES)],
        ranks: &[("wins.", Rank::Detail(10)), ("server.", Rank::Detail(30))],
        charts: &[("queue", "Queue length", "requests waiting")],
        events: news::events,
        rules: None,
        narrator: narrator::narrator,
        packet: packets::packet,
        state: state::state,
        rule_books: rules::BOOKS,
        lane: state::lane,
    },
    ..Protocol::NOTHING
};
