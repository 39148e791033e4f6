//! The binding of DHCP to the simulator and the scenario language: clients, servers and their
//! scopes, and relay agents on hosts and routers.

mod addressing;
mod checks;
mod client;
mod descriptions;
mod events;
mod history;
mod invariants;
mod investigator;
pub mod keys;
mod keywords;
mod metrics;
mod origins;
mod packets;
mod relay;
mod server;
mod software;
mod state;

pub use origins::{OptionSyntax, OriginKeys, OriginLevel, VpnKind};
pub use software::{DhcpSoftware, Platform};

use super::{CLIENT_PORT, SERVER_PORT};
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{Instrumentation, Keywords, Plugin, Port, Reporting};

pub use keywords::replace_server;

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
    setup: Some(&checks::DhcpSetup),
    instrumentation: Instrumentation {
        history: history::history,
        metrics: &[(Heading::NAMES, metrics::METRICS)],
        invariant_sets: invariants::INVARIANT_SETS,
        ..Instrumentation::EMPTY
    },
    reporting: Reporting {
        ranks: &[("dhcp.", Rank::First(25))],
        events: events::all,
        packets: packets::FORMAT,
        write_kinds: &[winstorm_scenario::WriteKind {
            name: "DHCP database",
            has_file: |path| path.to_lowercase().ends_with("dhcp.mdb"),
        }],
        state: state::state,
        lane: state::lane,
        topology: state::topology,
        approximations: checks::approximations,
        ..Reporting::EMPTY
    },
    ..Plugin::named("dhcp")
};
