//! Declares the DNS plugin.

use crate::explain::{causes, packets, resilience, state, trace};
use crate::history::{catalogue, metrics, recorder};
use crate::keys::keywords::DnsHostKeys;
use crate::keys::resolver_config::ResolverKeys;
use crate::keys::zones::ServerKeys;
use crate::keys::{setup, steps};
use crate::machines::ports::{CLIENT_PORT, LLMNR_PORT, MDNS_PORT, PORT};
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{
    Instrumentation, Investigator, Keywords, Plugin, Port, Reporting, Tracing,
};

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
        history: recorder::history,
        metrics: &[(Heading::SERVERS, catalogue::METRICS)],
        measure: metrics::measure,
        ..Instrumentation::EMPTY
    },
    tracing: Tracing { packets: packets::FORMAT, describe: trace::describe, ..Tracing::EMPTY },
    investigator: Investigator { answer: causes::answer, ..Investigator::EMPTY },
    reporting: Reporting {
        ranks: &[("dns.", Rank::Middle)],
        state: state::state,
        name_reader: state::name_reader,
        lane: state::lane,
        topology: state::topology,
        resilience: resilience::resilience,
        ..Reporting::EMPTY
    },
    sources: winstorm_base::source_checksum!(),
    ..Plugin::named("dns")
};
