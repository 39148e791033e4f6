//! The plugin for workloads of connections: programs on client hosts, and the servers that answer them.

use crate::explain::{packets, resilience};
use crate::history::metrics;
use crate::keys::{keywords, setup};
use crate::{PORT, history};
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{
    Instrumentation, Investigator, Keywords, Plugin, Port, Reporting, Tracing,
};

/// Returns the plugin for workloads of connections. It must come after the plugins of clusters, because it
/// splits the outages of clients at the milestones that those report.
#[inline(never)]
pub fn plugin() -> &'static Plugin {
    &CONNECTIONS
}

const CONNECTIONS: Plugin = Plugin {
    ports: &[Port::Tcp(PORT)],
    keywords: Keywords {
        workloads: keywords::WORKLOADS,
        steps: keywords::STEPS,
        aliases: &[(&["login_timeout"], &[keywords::ConnectionsKeys::CONNECT_TIMEOUT])],
        ..Keywords::EMPTY
    },
    setup: Some(&setup::ConnectionsSetup),
    instrumentation: Instrumentation {
        history: history::history,
        metrics: &[(Heading::FAILOVER, metrics::METRICS)],
        measure: history::measure,
        ..Instrumentation::EMPTY
    },
    tracing: Tracing {
        packets: packets::FORMAT,
        describe: history::describe_event,
        ..Tracing::EMPTY
    },
    investigator: Investigator { answer: history::answer, ..Investigator::EMPTY },
    reporting: Reporting {
        ranks: &[("connections.", Rank::First(5))],
        resilience: resilience::resilience,
        ..Reporting::EMPTY
    },
    ..Plugin::named("connections")
};
