//! The DNS plugin: host resolvers, and servers with their zones, in scenarios.

mod client;
mod narrator;
mod packets;
pub mod plan;
mod reading;
mod server;
mod setup;
mod state;
mod watch;
mod words;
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
        collector: watch::collector,
        metrics: &[(Heading::Servers, watch::MEASURES)],
        ranks: &[("dns.", Rank::Middle)],
        formatter: narrator::formatter,
        packet: packets::packet,
        state: state::state,
        lane: state::lane,
        ..Instrumentation::EMPTY
    },
    ..Plugin::EMPTY
};
