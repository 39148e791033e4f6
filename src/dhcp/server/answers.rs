//! The server's replies: offers, acknowledgements and refusals, and the options in them.

use super::config::ScopeSubnet;
use super::io::{Refusal, ServerEvent, ServerOutput};
use super::{DhcpServer, RequestContext};
use crate::Destination;
use crate::message::DhcpMessage;
use crate::options::Options;
use dhcproto::v4::{MessageType, OptionCode};
use std::net::Ipv4Addr;
use winstorm_base::{Now, Outbox};

/// The number of bytes that precede the options in a DHCP datagram: the IP and UDP headers and the
/// fixed DHCP fields. Subtracting this from a client's maximum message size gives the room for
/// options (RFC 2132 9.10).
const HEADERS: u16 = 28 + 240;
const DATAGRAM_MIN: u16 = 576;

pub(super) type ServerOut = Outbox<ServerOutput>;

/// An empty option list, used in place of a reservation's options for a client that has no
/// reservation.
static NO_OPTIONS: Options = Options::NONE;

impl DhcpServer {
    pub(super) fn subnet(&self, scope: usize) -> ScopeSubnet {
        self.config.scopes[scope].subnet
    }

    pub(super) fn send(&mut self, interface: Ipv4Addr, reply: &DhcpMessage, out: &mut ServerOut) {
        let mut reply = reply.clone();
        // The client's maximum message size was carried in the reply only to be read here.
        let takes = reply.options.get(OptionCode::MaxMessageSize).and_then(|v| v.try_into().ok());
        reply.options.remove(OptionCode::MaxMessageSize);
        let room = takes.map_or(self.config.profile.options_max, |size| {
            (u16::from_be_bytes(size).max(DATAGRAM_MIN) - HEADERS)
                .min(self.config.profile.options_max)
        });
        let bytes = out.write(|bytes| {
            reply.encode(room.into(), bytes);
        });
        out.push(ServerOutput::Send { interface, to: Destination::of_reply(&reply), bytes });
    }

    pub(super) fn offer(
        &mut self,
        asked: RequestContext<'_>,
        address: Ipv4Addr,
        now: Now,
        out: &mut ServerOut,
    ) {
        let until = now.time + self.config.profile.offer_hold;
        self.pools[asked.scope].offer(address, asked.client, until);
        let mut reply = self.with_lease(MessageType::Offer, asked, address);
        reply.client = Ipv4Addr::UNSPECIFIED;
        self.send(asked.interface, &reply, out);
        let client = asked.request.hardware;
        out.push(ServerOutput::Observe(ServerEvent::Offered { address, client }));
    }

    /// Builds the DHCPACK for a granted request.
    pub(super) fn ack(&self, asked: RequestContext<'_>, address: Ipv4Addr) -> DhcpMessage {
        self.with_lease(MessageType::Ack, asked, address)
    }

    pub(super) fn refuse(
        &mut self,
        asked: RequestContext<'_>,
        address: Ipv4Addr,
        why: Refusal,
        out: &mut ServerOut,
    ) {
        let mut reply = asked.request.reply(MessageType::Nak);
        reply.options.set_address(OptionCode::ServerIdentifier, asked.interface);
        // The relay agent must broadcast the NAK, since the client cannot be reached at its address
        // (RFC 2131 4.3.2).
        reply.broadcast |= !reply.relay.is_unspecified();
        echo_relay_information(asked.request, &mut reply);
        self.send(asked.interface, &reply, out);
        let client = asked.request.hardware;
        out.push(ServerOutput::Observe(ServerEvent::Refused { address, client, reason: why }));
    }

    /// Answers a DHCPINFORM with options but no lease, for a host that already has an address (RFC
    /// 2131 4.3.5).
    pub(super) fn inform(&mut self, asked: RequestContext<'_>, out: &mut ServerOut) {
        if !self.config.profile.answers_inform || asked.request.client.is_unspecified() {
            return;
        }
        let mut reply = asked.request.reply(MessageType::Ack);
        reply.client = asked.request.client;
        reply.relay = Ipv4Addr::UNSPECIFIED;
        reply.options.set_address(OptionCode::SubnetMask, self.subnet(asked.scope).mask);
        reply.options.set_address(OptionCode::ServerIdentifier, asked.interface);
        self.add_configured(asked, &mut reply.options);
        reply.options.remove(OptionCode::Renewal);
        reply.options.remove(OptionCode::Rebinding);
        self.send(asked.interface, &reply, out);
    }

    /// Builds a reply that carries a lease.
    ///
    /// As in Windows, the mask comes first, then the times and the server identifier, then the
    /// options that the client requested.
    fn with_lease(
        &self,
        kind: MessageType,
        asked: RequestContext<'_>,
        address: Ipv4Addr,
    ) -> DhcpMessage {
        let mut reply = asked.request.reply(kind);
        reply.client = asked.request.client;
        reply.yours = address;
        let lease = self.config.scopes[asked.scope].lease_seconds();
        let part = |eighths: u64| match lease {
            u32::MAX => u32::MAX,
            lease => (u64::from(lease) * eighths / 8) as u32,
        };
        let options = &mut reply.options;
        options.set_address(OptionCode::SubnetMask, self.subnet(asked.scope).mask);
        let layers = self.layers(asked);
        for (code, usual) in [(OptionCode::Renewal, part(4)), (OptionCode::Rebinding, part(7))] {
            let set = layers.iter().find_map(|layer| layer.number(code));
            options.set_number(code, set.unwrap_or(usual));
        }
        options.set_number(OptionCode::AddressLeaseTime, lease);
        options.set_address(OptionCode::ServerIdentifier, asked.interface);
        self.add_configured(asked, options);
        echo_relay_information(asked.request, &mut reply);
        if let Some(size) = asked.request.options.get(OptionCode::MaxMessageSize) {
            reply.options.set(OptionCode::MaxMessageSize, size);
        }
        reply
    }

    /// Returns the options of the reservation, the scope and the server, in order of precedence
    /// (Q187742).
    fn layers(&self, asked: RequestContext<'_>) -> [&Options; 3] {
        let scope = &self.config.scopes[asked.scope];
        let reserved = self.pools[asked.scope].is_reserved_for(asked.client);
        let mut reservations = scope.reservations.iter().filter(|_| reserved);
        let nearest = reservations.find(|reservation| reservation.client == *asked.client);
        let nearest = nearest.map_or(&NO_OPTIONS, |reservation| &reservation.options);
        [nearest, &scope.options, &self.config.options]
    }

    /// Adds configured options to the reply's `options`. If the client sent a parameter request
    /// list (option 55), adds the options in that list, in the client's order. Otherwise, adds
    /// every configured option.
    fn add_configured(&self, asked: RequestContext<'_>, options: &mut Options) {
        let layers = self.layers(asked);
        let mut add = |code: OptionCode, value: &[u8]| {
            if options.get(code).is_none() {
                options.set(code, value);
            }
        };
        match asked.request.options.get(OptionCode::ParameterRequestList) {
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
