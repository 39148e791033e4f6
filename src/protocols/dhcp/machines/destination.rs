//! The choice of destination for DHCP replies.

use super::message::{CLIENT_PORT, DhcpMessage, HardwareAddress, SERVER_PORT};
use dhcproto::v4::MessageType;
use std::net::{Ipv4Addr, SocketAddrV4};

/// The destination of a message from a server or relay agent.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Destination {
    /// A host that already has an address: a server, a relay agent or a renewing client.
    Host(SocketAddrV4),
    /// A client on the local subnet that has no address yet.
    ///
    /// The sender addresses the frame to the client's hardware address, and the datagram inside it
    /// to port 68 of the offered IP address. A sender that cannot address frames directly may
    /// broadcast instead.
    Adapter {
        /// The client's hardware address.
        hardware: HardwareAddress,
        /// The address being assigned to the client.
        address: Ipv4Addr,
    },
    /// Every host on the subnet: a broadcast to 255.255.255.255, port 68.
    Subnet,
}

impl Destination {
    /// Returns the destination to which a server sends `reply` (RFC 2131 4.1).
    pub(super) fn of_reply(reply: &DhcpMessage) -> Destination {
        if !reply.relay.is_unspecified() {
            return Destination::Host(SocketAddrV4::new(reply.relay, SERVER_PORT));
        }
        if reply.kind != MessageType::Nak && !reply.client.is_unspecified() {
            return Destination::Host(SocketAddrV4::new(reply.client, CLIENT_PORT));
        }
        Destination::on_subnet(reply)
    }

    /// Returns the destination of `reply` for a client on the local subnet (RFC 2131 4.1, RFC 1542
    /// 4.1.2).
    ///
    /// A NAK is broadcast, because the client cannot be reached at the refused address.
    pub(super) fn on_subnet(reply: &DhcpMessage) -> Destination {
        if reply.broadcast || reply.yours.is_unspecified() || reply.kind == MessageType::Nak {
            return Destination::Subnet;
        }
        Destination::Adapter { hardware: reply.hardware, address: reply.yours }
    }
}
