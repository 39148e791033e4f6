//! The relay agent (RFC 1542 section 4, RFC 2131 4.1), which forwards requests to servers on other
//! subnets and returns their replies.
//!
//! The agent changes only `hops` and `giaddr`, and keeps no state: the `giaddr` of a reply
//! identifies the client's subnet.

use super::destination::Destination;
use super::message::{DhcpMessage, HOPS, RELAY, SERVER_PORT};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{ByteRange, Machine, Now, Outbox, SimTime};

/// The configuration of a relay agent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RelayConfig {
    /// The DHCP servers, each of which receives every request.
    pub servers: Vec<Ipv4Addr>,
    /// The hop count at which requests are no longer forwarded (RFC 1542 4.1.1).
    pub hops_max: u8,
    /// The number of seconds that a client must have been trying to get an address before the agent
    /// forwards its requests. The delay gives a server on the client's own subnet the chance to
    /// answer first (Q130929, Q148412).
    pub secs_min: u16,
}

impl RelayConfig {
    /// Creates a configuration with the Windows defaults of 4 hops and 4 seconds.
    pub fn new(servers: Vec<Ipv4Addr>) -> RelayConfig {
        RelayConfig { servers, hops_max: 4, secs_min: 4 }
    }
}

/// The input of a relay agent: a datagram received on UDP port 67.
#[derive(Copy, Clone, Debug)]
pub struct RelayInput<'a> {
    /// The agent's address on the subnet where the datagram arrived.
    pub interface: Ipv4Addr,
    /// The UDP payload.
    pub bytes: &'a [u8],
}

/// An output of a relay agent.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RelayOutput {
    /// Send a datagram from UDP port 67.
    Send {
        /// The agent's address on the client's subnet. A reply to a client is sent from this
        /// interface. For a datagram to a server, the routing table selects the interface instead.
        interface: Ipv4Addr,
        to: Destination,
        /// The UDP payload.
        bytes: ByteRange,
    },
}

/// The state machine of a relay agent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RelayAgent {
    config: RelayConfig,
    /// The agent's addresses, one per subnet.
    interfaces: Vec<Ipv4Addr>,
}

impl RelayAgent {
    /// Creates a relay agent on a host with the given addresses.
    pub fn new(config: RelayConfig, interfaces: Vec<Ipv4Addr>) -> RelayAgent {
        RelayAgent { config, interfaces }
    }

    /// Forwards a client's request to every server.
    fn request(&self, message: &DhcpMessage, input: RelayInput<'_>, out: &mut Outbox<RelayOutput>) {
        if message.hops >= self.config.hops_max {
            return;
        }
        let first = message.relay.is_unspecified();
        if first && message.secs < self.config.secs_min {
            return;
        }
        let relay = if first { input.interface } else { message.relay };
        let bytes = out.write(|bytes| {
            let start = bytes.len();
            bytes.extend_from_slice(input.bytes);
            bytes[start + HOPS] += 1;
            bytes[start + RELAY..start + RELAY + 4].copy_from_slice(&relay.octets());
        });
        for &server in &self.config.servers {
            let to = Destination::Host(SocketAddrV4::new(server, SERVER_PORT));
            out.push(RelayOutput::Send { interface: input.interface, to, bytes });
        }
    }

    /// Passes a server's reply on to the client.
    fn reply(&self, message: &DhcpMessage, input: RelayInput<'_>, out: &mut Outbox<RelayOutput>) {
        // Drop replies that are addressed to another relay agent.
        let Some(&interface) = self.interfaces.iter().find(|&&own| own == message.relay) else {
            return;
        };
        let bytes = out.write(|bytes| bytes.extend_from_slice(input.bytes));
        out.push(RelayOutput::Send { interface, to: Destination::on_subnet(message), bytes });
    }
}

impl Machine for RelayAgent {
    type Input<'a> = RelayInput<'a>;
    type Output = RelayOutput;

    fn handle(&mut self, input: RelayInput<'_>, _: Now, out: &mut Outbox<RelayOutput>) {
        match DhcpMessage::decode(input.bytes) {
            Ok(message) if message.is_request => self.request(&message, input, out),
            Ok(message) => self.reply(&message, input, out),
            Err(_) => {}
        }
    }

    fn on_deadline(&mut self, _: Now, _: &mut Outbox<RelayOutput>) {}

    fn next_deadline(&self) -> Option<SimTime> {
        None
    }
}
