//! Hardware addresses of simulated DHCP clients, and the broadcast topics derived from them.

use crate::machines::client_id::ClientId;
use crate::machines::message::{CLIENT_PORT, HardwareAddress, SERVER_PORT};
use winstorm_scenario::Plan;
use winstorm_sim::{Addressees, HostId, Topic, World};

/// The broadcast topic to which servers and relay agents subscribe.
pub(super) const SERVERS: Topic = [0; 16];

/// The offset of the client's hardware address in a message (RFC 2131 section 2).
pub(super) const CHADDR_OFFSET: usize = 28;

/// Registers the DHCP ports with `world`, so that a reply is delivered only to the client it names.
pub(super) fn open_ports(world: &mut World) {
    world.open_port(SERVER_PORT, |_| Addressees::All(SERVERS));
    world.open_port(CLIENT_PORT, |bytes| {
        let adapter = bytes.get(CHADDR_OFFSET..).and_then(<[u8]>::first_chunk);
        adapter.map_or(Addressees::NoHosts, |adapter| Addressees::All(topic_of(*adapter)))
    });
}

pub(super) fn topic_of(adapter: [u8; 6]) -> Topic {
    let mut topic = [0; 16];
    topic[..6].copy_from_slice(&adapter);
    topic
}

/// Returns the hardware address of a simulated host, from the locally administered range.
pub(crate) fn adapter_of(host: u32) -> [u8; 6] {
    winstorm_sim::net::Station::Host(winstorm_base::ActorId(host)).hardware_address()
}

/// Returns the client identifier of a simulated host.
pub(crate) fn client_of(host: u32) -> ClientId {
    ClientId::from_hardware(HardwareAddress::ethernet(adapter_of(host)))
}

/// Returns the simulated host with the given hardware address or client identifier.
pub(crate) fn host_of(adapter: &[u8]) -> Option<HostId> {
    Some(HostId(u32::from_be_bytes(*adapter.last_chunk()?)))
}

/// Returns the name of the host with the given hardware address.
pub(crate) fn owner_of(adapter: &[u8], plan: &Plan) -> Option<String> {
    Some(plan.hosts.get(host_of(adapter)?.index())?.name.clone())
}
