//! The DNS plugin: host resolvers, and servers with their zones, in scenarios.

mod client;
mod formatter;
mod keywords;
mod metrics;
mod packets;
pub mod plan;
mod resolver_config;
mod server;
mod setup;
mod state;
mod zones;

pub use client::ResolverService;

use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{Instrumentation, Plugin};

/// The DNS plugin.
pub static DNS: Plugin = Plugin {
    setup: Some(&setup::DnsSetup),
    steps: zones::STEPS,
    aliases: &[
        (&["suffix", "dns_suffix", "primary_suffix"], &["domain"]),
        (&["search_list", "suffix_list"], &["search"]),
        (&["globalnames", "gnz"], &["global_names"]),
        (&["resolver"], &["dns"]),
    ],
    instrumentation: Instrumentation {
        collector: metrics::collector,
        metrics: &[(Heading::Servers, metrics::METRICS)],
        ranks: &[("dns.", Rank::Middle)],
        formatter: formatter::formatter,
        packet: packets::packet,
        state: state::state,
        lane: state::lane,
        ..Instrumentation::EMPTY
    },
    ..Plugin::EMPTY
};
