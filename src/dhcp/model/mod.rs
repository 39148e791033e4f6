//! The binding of DHCP to the simulator and the scenario language: clients, servers and their
//! scopes, and relay agents on hosts and routers.

mod checks;
mod client;
mod events;
mod formatter;
mod invariants;
mod keywords;
mod metrics;
mod packets;
mod relay;
mod server;
mod state;

use super::{CLIENT_PORT, ClientId, HardwareAddress, SERVER_PORT};
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{Instrumentation, Keywords, Plan, Plugin, Port, Reporting};
use winstorm_sim::{Addressees, Topic, World};

/// The DHCP plugin.
pub static DHCP: Plugin = Plugin {
    ports: &[Port::Udp(SERVER_PORT), Port::Udp(CLIENT_PORT)],
    keywords: Keywords {
        steps: keywords::STEPS,
        hosts: keywords::HOSTS,
        routers: keywords::ROUTERS,
        ..Keywords::EMPTY
    },
    setup: Some(&checks::DhcpSetup),
    checks: &[checks::check],
    instrumentation: Instrumentation {
        collector: metrics::collector,
        metrics: &[(Heading::NAMES, metrics::METRICS)],
        invariant_sets: invariants::INVARIANT_SETS,
        ..Instrumentation::EMPTY
    },
    reporting: Reporting {
        ranks: &[("dhcp.", Rank::First(25))],
        events: events::all,
        formatter: formatter::formatter,
        packet: packets::packet,
        state: state::state,
        lane: state::lane,
        ..Reporting::EMPTY
    },
    ..Plugin::named("dhcp")
};

/// The broadcast topic to which servers and relay agents subscribe.
const SERVERS: Topic = [0; 16];
/// The offset of the client's hardware address in a message (RFC 2131 section 2).
const CHADDR_OFFSET: usize = 28;

/// Registers the DHCP ports with `world`, so that a reply is delivered only to the client it names.
fn open_ports(world: &mut World) {
    world.open_port(SERVER_PORT, |_| Addressees::All(SERVERS));
    world.open_port(CLIENT_PORT, |bytes| {
        let adapter = bytes.get(CHADDR_OFFSET..).and_then(<[u8]>::first_chunk);
        adapter.map_or(Addressees::NoHosts, |adapter| Addressees::All(topic_of(*adapter)))
    });
}

fn topic_of(adapter: [u8; 6]) -> Topic {
    let mut topic = [0; 16];
    topic[..6].copy_from_slice(&adapter);
    topic
}

/// Returns the hardware address of a simulated host, from the locally administered range.
fn adapter_of(host: u32) -> [u8; 6] {
    let [a, b, c, d] = host.to_be_bytes();
    [2, 0, a, b, c, d]
}

/// Returns the client identifier of a simulated host.
fn client_of(host: u32) -> ClientId {
    ClientId::from_hardware(HardwareAddress::ethernet(adapter_of(host)))
}

/// Returns the name of the host with the given hardware address.
fn owner_of(adapter: &[u8], plan: &Plan) -> Option<String> {
    let host = u32::from_be_bytes(*adapter.last_chunk()?);
    Some(plan.hosts.get(host as usize)?.name.clone())
}
