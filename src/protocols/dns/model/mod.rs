//! The DNS plugin: host resolvers, and servers with their zones, in scenarios.

mod client;
mod history;
mod investigator;
mod keywords;
mod metrics;
mod packets;
pub mod plan;
mod resolver_config;
mod server;
mod setup;
mod state;
mod steps;
mod zones;

pub use keywords::{DnsHostKeys, resolver_key, server_key};
pub use resolver_config::ResolverKeys;
pub use zones::{ServerKeys, ZoneKeys};

use crate::{CLIENT_PORT, LLMNR_PORT, MDNS_PORT, PORT};
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{Instrumentation, Keywords, Plugin, Port, Reporting};

/// Returns the DNS plugin.
#[inline(never)]
pub fn plugin() -> &'static Plugin {
    &DNS
}

const DNS: Plugin = Plugin {
    ports: &[Port::Udp(PORT), Port::Udp(LLMNR_PORT), Port::Udp(MDNS_PORT), Port::Udp(CLIENT_PORT)],
    keywords: Keywords {
        steps: steps::STEPS,
        aliases: &[
            (&["suffix", "dns_suffix", "primary_suffix"], &[ResolverKeys::DOMAIN]),
            (&["search_list", "suffix_list"], &[ResolverKeys::SEARCH]),
            (&["globalnames", "gnz"], &[ServerKeys::GLOBAL_NAMES]),
            (&["resolver"], &[DnsHostKeys::DNS]),
        ],
        ..Keywords::EMPTY
    },
    setup: Some(&setup::DnsSetup),
    instrumentation: Instrumentation {
        history: history::history,
        metrics: &[(Heading::SERVERS, metrics::METRICS)],
        ..Instrumentation::EMPTY
    },
    reporting: Reporting {
        ranks: &[("dns.", Rank::Middle)],
        packets: packets::FORMAT,
        state: state::state,
        name_reader: state::name_reader,
        lane: state::lane,
        topology: state::topology,
        resilience: steps::resilience,
        ..Reporting::EMPTY
    },
    ..Plugin::named("dns")
};
