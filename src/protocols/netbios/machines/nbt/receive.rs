//! Dispatches incoming datagrams and matches responses to outstanding requests.
//!
//! A response is accepted only if its transaction ID, name and sender match an outstanding request.
//! All other responses are discarded.

use super::client::NbtClient;
use super::injected_bugs::NbtInjectedBug;
use super::name_table::NamePhase;
use super::query::QueryPhase;
use super::types::NbtOut;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::SimTime;
use winstorm_wire::NetbiosName;
use winstorm_wire::name_service::{NamePacket, Opcode, PORT, Rcode, TYPE_NB};

impl NbtClient {
    /// Handles an incoming datagram.
    pub(super) fn receive(
        &mut self,
        source: SocketAddrV4,
        broadcast: bool,
        packet: &NamePacket<'_>,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let from = *source.ip();
        if !self.is_up() {
            return;
        }
        // A request from another port of this host comes from a local program and is answered
        // normally.
        if self.has_address(from) && source.port() == PORT {
            // Ignore the client's own broadcasts, but accept responses from a name server on the
            // same host.
            if !broadcast
                && packet.flags.is_response()
                && let Some((&name, scope)) = packet.name()
                && packet.is_about(&name, scope)
            {
                self.receive_answer(packet, &name, from, now, out);
            }
            return;
        }
        let Some((&name, scope)) = packet.name() else { return };
        if *scope != self.config.scope || (broadcast && !self.wants_broadcast_for(&name)) {
            return;
        }
        if !packet.flags.is_response() {
            self.receive_request(packet, &name, source, broadcast, out);
            if broadcast && self.config.profile.answers_twice {
                self.receive_request(packet, &name, source, broadcast, out);
            }
        } else if !packet.is_about(&name, scope) {
            self.stray_responses = self.stray_responses.saturating_add(1);
        } else if broadcast {
            self.receive_demand(packet, &name, from, out);
        } else if !self.receive_answer(packet, &name, from, now, out)
            && !self.receive_demand(packet, &name, from, out)
        {
            self.stray_responses = self.stray_responses.saturating_add(1);
        }
    }

    /// Delivers a response to its outstanding request. Returns `false` if there is no such request.
    fn receive_answer(
        &mut self,
        packet: &NamePacket<'_>,
        name: &NetbiosName,
        from: Ipv4Addr,
        now: SimTime,
        out: &mut NbtOut,
    ) -> bool {
        match packet.flags.opcode() {
            Opcode::Query => {
                self.receive_query_answer(packet, name, from, now, out)
                    || self.receive_status(packet, name, now, out)
            }
            _ if self.receive_tag_answer(packet, name, from, now, out) => true,
            Opcode::Wack => self.receive_wack(packet, name, from, now, out),
            Opcode::Registration
            | Opcode::MultihomedRegistration
            | Opcode::Refresh
            | Opcode::RefreshAlternate
            | Opcode::Release => self.receive_name_answer(packet, name, from, now, out),
            Opcode::Unknown(_) => false,
        }
    }

    fn receive_name_answer(
        &mut self,
        packet: &NamePacket<'_>,
        name: &NetbiosName,
        from: Ipv4Addr,
        now: SimTime,
        out: &mut NbtOut,
    ) -> bool {
        let Some(index) = self.outstanding_name(packet.id, name, from) else { return false };
        let rcode = packet.flags.rcode();
        let releases = self.names[index].phase == NamePhase::Release;
        if releases != (packet.flags.opcode() == Opcode::Release) {
            return false;
        }
        if self.names[index].awaits_server() {
            self.report_response(from, out);
        }
        let ignores_refusal = self.names[index].phase == NamePhase::Claim
            && self.config.profile.injected_bugs.contains(&NbtInjectedBug::IgnoresRefusal);
        let accepted = rcode == Rcode::Ok || ignores_refusal;
        if releases {
            self.release_answered(index, accepted, now, out);
        } else if !accepted {
            self.on_refused(index, rcode, from, now, out);
        } else if self.names[index].is_claimed_by_broadcast() {
            return false; // hosts on the subnet cannot grant names
        } else {
            let ttl = packet.answer.as_ref().map_or(0, |record| record.ttl);
            self.on_granted(index, ttl, now, out);
        }
        true
    }

    /// Returns the index of the local name that is waiting for a response with this `id` and
    /// `name`. Returns `None` if there is no such name, or if the request was sent to a server
    /// other than `from`.
    fn outstanding_name(&self, id: u16, name: &NetbiosName, from: Ipv4Addr) -> Option<usize> {
        let index = self.names.iter().position(|held| held.id == id && held.name == *name)?;
        let held = &self.names[index];
        let may_answer = held.is_claimed_by_broadcast()
            || held.awaits_server() && self.server_address(held.server) == from;
        may_answer.then_some(index)
    }

    /// Returns the index of the query whose outstanding request has this `id` and may be answered
    /// by `from`.
    fn outstanding_query(&self, id: u16, name: &NetbiosName, from: Ipv4Addr) -> Option<usize> {
        self.queries.iter().position(|query| {
            let may_answer = match query.phase {
                QueryPhase::Ask => {
                    query.servers().any(|server| self.server_address(server) == from)
                }
                QueryPhase::Broadcast => true,
                QueryPhase::File | QueryPhase::Wait | QueryPhase::Follow => false,
            };
            query.id == id && query.name == *name && may_answer
        })
    }

    fn receive_query_answer(
        &mut self,
        packet: &NamePacket<'_>,
        name: &NetbiosName,
        from: Ipv4Addr,
        now: SimTime,
        out: &mut NbtOut,
    ) -> bool {
        let Some(index) = self.outstanding_query(packet.id, name, from) else { return false };
        let by_server = self.queries[index].phase == QueryPhase::Ask;
        if by_server {
            self.report_response(from, out);
        }
        match (packet.flags.rcode(), &packet.answer) {
            (Rcode::Ok, Some(record)) if record.rr_type == TYPE_NB => {
                self.query_positive(index, record, from, now, out);
            }
            (Rcode::Ok, _) => return false,
            // Only the owner of a name answers a broadcast query, and always positively.
            _ if !by_server => return false,
            _ if !self.queries[index].awaited.is_empty() => self.tag_denied(index, from, now, out),
            _ => self.query_negative(index, now, out),
        }
        true
    }

    fn receive_wack(
        &mut self,
        packet: &NamePacket<'_>,
        name: &NetbiosName,
        from: Ipv4Addr,
        now: SimTime,
        out: &mut NbtOut,
    ) -> bool {
        let seconds = packet.answer.as_ref().map_or(0, |record| record.ttl);
        if let Some(index) = self.outstanding_name(packet.id, name, from)
            && self.names[index].awaits_server()
        {
            self.names[index].timer = now + self.wack_wait(seconds, out);
            self.report_response(from, out);
            return true;
        }
        if let Some(index) = self.outstanding_query(packet.id, name, from)
            && self.queries[index].phase == QueryPhase::Ask
        {
            self.queries[index].timer = now + self.wack_wait(seconds, out);
            self.report_response(from, out);
            return true;
        }
        false
    }
}
