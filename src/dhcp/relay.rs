//! The relay agent (RFC 1542 4, RFC 2131 4.1): carries requests of a subnet to servers elsewhere, and answers
//! back.
//!
//! It changes two fields and nothing else, and remembers nothing: the answer's `giaddr` says on which subnet
//! the client is.

use super::Destination;
use super::message::{DhcpMessage, HOPS, RELAY, SERVER_PORT};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{ByteRange, Machine, Now, Outbox, SimTime};

/// What an administrator sets.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RelayConfig {
    /// The servers; each one gets every request.
    pub servers: Vec<Ipv4Addr>,
    /// Requests that went through so many relays go no further (RFC 1542 4.1.1).
    pub hops_max: u8,
    /// Requests of clients that have been asking for less than so many seconds are left to a server on the
    /// subnet (Q130929, Q148412).
    pub secs_min: u16,
}

impl RelayConfig {
    /// The defaults of Windows: 4 relays, 4 seconds.
    pub fn new(servers: Vec<Ipv4Addr>) -> RelayConfig {
        RelayConfig { servers, hops_max: 4, secs_min: 4 }
    }
}

/// What can happen to a relay agent: something arrived on UDP port 67.
#[derive(Copy, Clone, Debug)]
pub struct RelayInput<'a> {
    /// The relay's own address on the subnet where it came in.
    pub interface: Ipv4Addr,
    /// The payload.
    pub bytes: &'a [u8],
}

/// What a relay agent asks of the world.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RelayOutput {
    /// Send a datagram from UDP port 67.
    Send {
        /// The relay's own address on the client's subnet; to servers the route decides.
        interface: Ipv4Addr,
        /// Where to.
        to: Destination,
        /// The payload.
        bytes: ByteRange,
    },
}

/// A relay agent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RelayAgent {
    config: RelayConfig,
    /// Its own addresses, one on each subnet.
    interfaces: Vec<Ipv4Addr>,
}

impl RelayAgent {
    /// A relay agent on a machine with these addresses.
    pub fn new(config: RelayConfig, interfaces: Vec<Ipv4Addr>) -> RelayAgent {
        RelayAgent { config, interfaces }
    }

    fn request(
        &mut self,
        message: &DhcpMessage,
        input: RelayInput<'_>,
        out: &mut Outbox<RelayOutput>,
    ) {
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

    fn reply(
        &mut self,
        message: &DhcpMessage,
        input: RelayInput<'_>,
        out: &mut Outbox<RelayOutput>,
    ) {
        // An answer to another relay, seen by chance, goes nowhere.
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
