//! How messages reach simulated hosts: the hardware addresses of clients, the broadcast topics
//! derived from them, and the sending of a server's or relay agent's messages.

use crate::machines::client_id::ClientId;
use crate::machines::destination::Destination;
use crate::machines::message::{CLIENT_PORT, HardwareAddress, SERVER_PORT};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_scenario::Plan;
use winstorm_sim::net::PacketHeader;
use winstorm_sim::{Addressees, HostContext, HostId, Topic, World};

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

/// Sends a message of a server or relay agent from the adapter with address `from`, or from the
/// primary adapter if none has that address.
///
/// Simulated subnets have no hardware addressing, so a client without an address is reached by a
/// broadcast that only it receives.
pub(super) fn send(from: Ipv4Addr, to: Destination, bytes: &[u8], cx: &mut HostContext<'_>) {
    let to = match to {
        Destination::Host(to) => to,
        Destination::Adapter { .. } | Destination::Subnet => {
            SocketAddrV4::new(Ipv4Addr::BROADCAST, CLIENT_PORT)
        }
    };
    let adapter = cx.adapters().find(|&(.., address)| address == from);
    let (interface_id, ..) = adapter.unwrap_or_else(|| cx.adapter());
    let header = PacketHeader::udp(SocketAddrV4::new(from, SERVER_PORT), to);
    cx.send(interface_id, &header, bytes);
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
