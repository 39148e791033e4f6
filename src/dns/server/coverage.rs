//! The state coverage of the DNS server: what it knows about a name against messages and timeouts.

use super::DnsServer;
use super::pending::{Upstream, UpstreamKind};
use super::zone::Source;
use crate::{DnsBody, DnsMessage, DnsName};
use std::net::SocketAddrV4;
use winstorm_base::{CellCounts, SimTime, state_machine};
use winstorm_wire::name_service::{self, NamePacket};

state_machine! {
    /// The state of the name that an input concerns.
    static SERVER = "DNS server";
    enum State {
        Unknown = "unknown",
        Local = "authoritative",
        Alias = "alias",
        Cached = "cached",
        Forwarding = "asking forwarder",
        AskingWins = "asking WINS",
    }
    enum Input {
        Query = "query",
        Update = "update",
        Answer = "answer",
        Error = "error response",
        Updated = "update response",
        WinsResponse = "WINS response",
        Timeout = "timeout",
    }
    impossible {
        (Unknown | Local | Alias | Cached, Timeout) => "The timer is part of a pending request.",
        (Local | Alias | Cached, WinsResponse) => "Only a pending request links a WINS response to a name.",
    }
}

impl DnsServer {
    pub(super) fn cover_datagram(
        &self,
        from: SocketAddrV4,
        bytes: &[u8],
        now: SimTime,
        cells: &mut CellCounts,
    ) {
        let pending = |id| self.pending.get(&id).map(state_of_request);
        if from.port() == name_service::PORT {
            let Ok(packet) = NamePacket::decode(bytes) else { return };
            return cells.record(pending(packet.id).unwrap_or(State::Unknown), Input::WinsResponse);
        }
        let Some(DnsMessage { id, name, body }) = DnsMessage::decode(bytes) else { return };
        let (state, input) = match body {
            DnsBody::Query => (None, Input::Query),
            DnsBody::Update(..) => (None, Input::Update),
            DnsBody::Answer(answer) if answer.is_final() => (pending(id), Input::Answer),
            DnsBody::Answer(_) => (pending(id), Input::Error),
            DnsBody::Updated(_) => (pending(id), Input::Updated),
        };
        cells.record(state.unwrap_or_else(|| self.covered_state(&name, now)), input);
    }

    /// Records that the server gives up waiting for the current destination of `request`.
    pub(super) fn cover_timeout(request: &Upstream, cells: &mut CellCounts) {
        cells.record(state_of_request(request), Input::Timeout);
    }

    fn covered_state(&self, name: &DnsName, now: SimTime) -> State {
        let pending = self.pending.values().find(|request| request.name == *name);
        match (pending, self.config.find(name, false)) {
            (Some(request), _) => state_of_request(request),
            (_, Source::Local(_)) => State::Local,
            (_, Source::Alias(_)) => State::Alias,
            _ if self.cache.entry(name, now).is_some() => State::Cached,
            _ => State::Unknown,
        }
    }
}

fn state_of_request(request: &Upstream) -> State {
    match request.kind {
        UpstreamKind::Forward(_) => State::Forwarding,
        UpstreamKind::Wins { .. } => State::AskingWins,
    }
}
