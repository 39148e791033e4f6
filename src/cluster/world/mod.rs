//! Clusters in simulated worlds, and what they say to the scenario language. The service beside it knows
//! neither.

mod acting;
mod answers;
mod asked;
mod conditions;
mod configuration;
mod explain;
mod faults;
mod grammar;
pub mod measures;
mod news;
pub(crate) mod now;
pub mod plan;
mod reading;
mod registry;
mod repairs;
mod resources;
mod scenario;
mod service;
mod setup;
mod site;
mod steps;
mod storage;
pub(crate) mod watch;
pub(crate) mod words;

pub use asked::{ClusterWorld, ClusteredHost};
pub use news::{ClusterNews, KeyEvent, key_number};
pub use service::{CLUSTER_KEY, ClusterHost};
pub use site::{ClusterSite, ClusterSpec};

use crate::measure::Heading;
use crate::protocols::Protocol;
use crate::scenario::document::Node;
use crate::scenario::grammar::Kind;
use crate::scenario::{Ruling, Watching};

/// What clusters bring.
pub(crate) static CLUSTER: Protocol = Protocol {
    faults: faults::FAULTS,
    steps: steps::STEPS,
    conditions: conditions::CONDITIONS,
    watching: Watching {
        witness: watch::witness,
        watcher: measures::watcher,
        measures: &[(Heading::Failover, measures::MEASURES)],
        events: news::events,
        rules: Some(Ruling {
            title: "clusters keep their rules",
            apply_to: |plan| !plan.clusters().is_empty(),
            breaches: &measures::BREACHES,
        }),
    },
    setup: Some(&scenario::ClusterSetup),
    checks: &[|build| build.idle_at_clusters()],
    ..Protocol::NOTHING
};

/// What is done to clusters from outside.
pub(crate) static REPAIRS: Protocol = Protocol { steps: repairs::STEPS, ..Protocol::NOTHING };

/// The cluster that a switch or a name stands for.
const ANY_CLUSTER: &[Kind] = &[Kind::Switch, Kind::Ref("cluster")];

/// The name a value gives; a switch gives none.
fn only_named(node: &Node) -> Option<&Node> {
    Some(node).filter(|node| node.text().is_some())
}
