//! The server's replies: offers, acknowledgements and refusals, and the options in them.

use super::config::ScopeSubnet;
use super::io::{Refusal, ServerEvent, ServerOutput};
use super::{DhcpServer, Request};
use crate::machines::client::Lease;
use crate::machines::destination::Destination;
use crate::machines::message::DhcpMessage;
use crate::machines::options::Options;
use dhcproto::v4::{MessageType, OptionCode};
use std::net::Ipv4Addr;
use winstorm_base::{Now, Outbox};

/// The number of bytes that precede the options in a DHCP datagram: the IP and UDP headers and the
/// fixed DHCP fields. Subtracting this from a client's maximum message size gives the room for
/// options (RFC 2132 9.10).
const HEADERS: u16 = 28 + 240;
/// The datagram size that every client must accept, in bytes (RFC 2132 9.10).
const DATAGRAM_MIN: u16 = 576;

pub(super) type ServerOut = Outbox<ServerOutput>;

/// An empty option list, used in place of a reservation's options for a client that has no
/// reservation.
static NO_OPTIONS: Options = Options::NONE;

impl DhcpServer {
    pub(super) fn subnet(&self, scope: usize) -> ScopeSubnet {
        self.config.scopes[scope].subnet
    }

    pub(super) fn send(
        &mut self,
        interface: Ipv4Addr,
        mut reply: DhcpMessage,
        out: &mut ServerOut,
    ) {
        // The client's maximum message size was carried in the reply only to be read here.
        let takes = reply.options.get(OptionCode::MaxMessageSize).and_then(|v| v.try_into().ok());
        reply.options.remove(OptionCode::MaxMessageSize);
        let room = takes.map_or(self.config.profile.options_max, |size| {
            (u16::from_be_bytes(size).max(DATAGRAM_MIN) - HEADERS)
                .min(self.config.profile.options_max)
        });
        let bytes = out.write(|bytes| _ = reply.encode(room.into(), bytes));
        out.push(ServerOutput::Send { interface, to: Destination::of_reply(&reply), bytes });
    }

    pub(super) fn offer(
        &mut self,
        req: Request<'_>,
        address: Ipv4Addr,
        now: Now,
        out: &mut ServerOut,
    ) {
        let until = now.time + self.config.profile.offer_hold;
        self.pools.update(req.scope, |pool| pool.offer(address, req.client, until));
        let mut reply = self.grant(MessageType::Offer, req, address);
        reply.client = Ipv4Addr::UNSPECIFIED;
        self.send(req.interface, reply, out);
        let client = req.message.hardware;
        out.push(ServerOutput::Observe(ServerEvent::Offered { address, client }));
    }

    pub(super) fn refuse(
        &mut self,
        req: Request<'_>,
        address: Ipv4Addr,
        why: Refusal,
        out: &mut ServerOut,
    ) {
        let mut reply = req.message.reply(MessageType::Nak);
        reply.options.set_address(OptionCode::ServerIdentifier, req.interface);
        // The relay agent must broadcast the NAK, since the client cannot be reached at its address
        // (RFC 2131 4.3.2).
        reply.broadcast |= !reply.relay.is_unspecified();
        echo_relay_information(req.message, &mut reply);
        self.send(req.interface, reply, out);
        let client = req.message.hardware;
        out.push(ServerOutput::Observe(ServerEvent::Refused { address, client, reason: why }));
    }

    /// Answers a DHCPINFORM with options but no lease, for a host that already has an address (RFC
    /// 2131 4.3.5).
    pub(super) fn inform(&mut self, req: Request<'_>, out: &mut ServerOut) {
        if !self.config.profile.answers_inform || req.message.client.is_unspecified() {
            return;
        }
        let mut reply = req.message.reply(MessageType::Ack);
        reply.client = req.message.client;
        reply.relay = Ipv4Addr::UNSPECIFIED;
        reply.options.set_address(OptionCode::SubnetMask, self.subnet(req.scope).mask);
        reply.options.set_address(OptionCode::ServerIdentifier, req.interface);
        self.add_configured(req, &mut reply.options);
        reply.options.remove(OptionCode::Renewal);
        reply.options.remove(OptionCode::Rebinding);
        self.send(req.interface, reply, out);
    }

    /// Builds a reply that carries a lease.
    ///
    /// As in Windows, the mask comes first, then the times and the server identifier, then the
    /// options that the client requested.
    pub(super) fn grant(
        &self,
        kind: MessageType,
        req: Request<'_>,
        address: Ipv4Addr,
    ) -> DhcpMessage {
        let mut reply = req.message.reply(kind);
        reply.client = req.message.client;
        reply.yours = address;
        let lease = self.config.scopes[req.scope].lease_seconds();
        let (t1, t2) = Lease::default_times(lease);
        let options = &mut reply.options;
        options.set_address(OptionCode::SubnetMask, self.subnet(req.scope).mask);
        let layers = self.layers(req);
        for (code, usual) in [(OptionCode::Renewal, t1), (OptionCode::Rebinding, t2)] {
            let set = layers.iter().find_map(|layer| layer.number(code));
            options.set_number(code, set.unwrap_or(usual));
        }
        options.set_number(OptionCode::AddressLeaseTime, lease);
        options.set_address(OptionCode::ServerIdentifier, req.interface);
        self.add_configured(req, options);
        echo_relay_information(req.message, &mut reply);
        if let Some(size) = req.message.options.get(OptionCode::MaxMessageSize) {
            reply.options.set(OptionCode::MaxMessageSize, size);
        }
        reply
    }

    /// Returns the options of the reservation, the scope and the server, in order of precedence
    /// (Q187742).
    fn layers(&self, req: Request<'_>) -> [&Options; 3] {
        let scope = &self.config.scopes[req.scope];
        let reservation = self.pools[req.scope].reservation_index(req.client);
        let nearest = reservation.map_or(&NO_OPTIONS, |index| &scope.reservations[index].options);
        [nearest, &scope.options, &self.config.options]
    }

    /// Adds configured options to the reply's `options`. If the client sent a parameter request
    /// list (option 55), adds the options in that list, in the client's order. Otherwise, adds
    /// every configured option.
    fn add_configured(&self, req: Request<'_>, options: &mut Options) {
        let layers = self.layers(req);
        let mut add = |code: OptionCode, value: &[u8]| {
            if options.get(code).is_none() {
                options.set(code, value);
            }
        };
        match req.message.options.get(OptionCode::ParameterRequestList) {
            Some(list) => {
                for code in list.iter().map(|&code| OptionCode::from(code)) {
                    if let Some(value) = layers.iter().find_map(|layer| layer.get(code)) {
                        add(code, value);
                    }
                }
            }
            None => {
                for (code, value) in layers.into_iter().flat_map(Options::iter) {
                    add(code, value);
                }
            }
        }
    }
}

/// Copies the relay agent information from `request` to the end of `reply` (RFC 3046 2.2).
fn echo_relay_information(request: &DhcpMessage, reply: &mut DhcpMessage) {
    if let Some(information) = request.options.get(OptionCode::RelayAgentInformation) {
        reply.options.set(OptionCode::RelayAgentInformation, information);
    }
}
