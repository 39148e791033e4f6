//! Where an answer goes.

use super::message::{CLIENT_PORT, DhcpMessage, HardwareAddress, SERVER_PORT};
use dhcproto::v4::MessageType;
use std::net::{Ipv4Addr, SocketAddrV4};

/// Where a message of a server or relay goes.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Destination {
    /// To a host that has its address: a server, a relay, a client that renews.
    Host(SocketAddrV4),
    /// To a client on the subnet that does not have its address yet: the frame goes to the adapter, the
    /// datagram to the address, port 68. Who cannot send so may broadcast it.
    Adapter {
        /// The client's adapter.
        hardware: HardwareAddress,
        /// The address it is about to get.
        address: Ipv4Addr,
    },
    /// To everybody on the subnet: 255.255.255.255, port 68.
    Subnet,
}

impl Destination {
    /// Where a server sends this answer (RFC 2131 4.1).
    pub(super) fn of_reply(reply: &DhcpMessage) -> Destination {
        if !reply.relay.is_unspecified() {
            return Destination::Host(SocketAddrV4::new(reply.relay, SERVER_PORT));
        }
        if reply.kind != MessageType::Nak && !reply.client.is_unspecified() {
            return Destination::Host(SocketAddrV4::new(reply.client, CLIENT_PORT));
        }
        Destination::on_subnet(reply)
    }

    /// How an answer reaches a client on the subnet (RFC 2131 4.1, RFC 1542 4.1.2). A client that is refused
    /// its address cannot be reached at it.
    pub(super) fn on_subnet(reply: &DhcpMessage) -> Destination {
        if reply.broadcast || reply.yours.is_unspecified() || reply.kind == MessageType::Nak {
            return Destination::Subnet;
        }
        Destination::Adapter { hardware: reply.hardware, address: reply.yours }
    }
}
