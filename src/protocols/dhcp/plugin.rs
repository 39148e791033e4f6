//! Declares the DHCP plugin.

use crate::explain::{causes, packets, resilience, state, trace};
use crate::history::{invariants, metrics, recorder};
use crate::host::events;
use crate::keys::{keywords, setup};
use crate::machines::message::{CLIENT_PORT, SERVER_PORT};
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{
    Instrumentation, Investigator, Keywords, Plugin, Port, Reporting, Tracing,
};

/// Returns the DHCP plugin.
#[inline(never)]
pub fn plugin() -> &'static Plugin {
    &DHCP
}

const DHCP: Plugin = Plugin {
    ports: &[Port::Udp(SERVER_PORT), Port::Udp(CLIENT_PORT)],
    keywords: Keywords {
        steps: keywords::STEPS,
        hosts: keywords::HOSTS,
        routers: keywords::ROUTERS,
        ..Keywords::EMPTY
    },
    setup: Some(&setup::DhcpSetup),
    instrumentation: Instrumentation {
        history: recorder::history,
        metrics: &[(Heading::NAMES, metrics::METRICS)],
        measure: metrics::measure,
        invariant_sets: invariants::INVARIANT_SETS,
        ..Instrumentation::EMPTY
    },
    tracing: Tracing {
        events: events::all,
        packets: packets::FORMAT,
        write_kinds: &[winstorm_scenario::WriteKind {
            name: "DHCP database",
            has_file: |path| path.to_lowercase().ends_with("dhcp.mdb"),
        }],
        describe: trace::describe,
        ..Tracing::EMPTY
    },
    investigator: Investigator { answer: causes::answer, ..Investigator::EMPTY },
    reporting: Reporting {
        ranks: &[("dhcp.", Rank::First(25))],
        state: state::state,
        lane: state::lane,
        topology: state::topology,
        resilience: resilience::resilience,
        approximations: setup::approximations,
        ..Reporting::EMPTY
    },
    sources: winstorm_base::source_checksum!(),
    ..Plugin::named("dhcp")
};
