//! The plugin for workloads of connections: programs on client hosts, and the servers that answer them.

use crate::explain::{causes, packets, resilience, trace};
use crate::history::{metrics, recorder};
use crate::keys::{keywords, setup};
use crate::machines::client::PORT;
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{
    Instrumentation, Investigator, Keywords, Plugin, Port, Reporting, Tracing, table_keyword,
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
        workloads: &[table_keyword(
            keywords::CONNECTIONS,
            keywords::CONNECTIONS_HELP,
            |builder, table| keywords::connections(builder, table, recorder::unanswered),
        )],
        steps: keywords::STEPS,
        aliases: &[(&["login_timeout"], &[keywords::ConnectionsKeys::CONNECT_TIMEOUT])],
        ..Keywords::EMPTY
    },
    setup: Some(&setup::ConnectionsSetup),
    instrumentation: Instrumentation {
        history: recorder::history,
        metrics: &[(Heading::FAILOVER, metrics::METRICS)],
        measure: metrics::measure,
        ..Instrumentation::EMPTY
    },
    tracing: Tracing { packets: packets::FORMAT, describe: trace::describe, ..Tracing::EMPTY },
    investigator: Investigator { answer: causes::answer, ..Investigator::EMPTY },
    reporting: Reporting {
        ranks: &[("connections.", Rank::First(5))],
        resilience: resilience::resilience,
        ..Reporting::EMPTY
    },
    sources: winstorm_base::source_checksum!(),
    ..Plugin::named("connections")
};
