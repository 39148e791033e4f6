//! Parsed registration, refresh and release requests, and the responses to them.

use crate::machines::wins::core::Ctx;
use crate::machines::wins::injected_bugs::WinsInjectedBug;
use crate::machines::wins::io::{Observation, RequestKind, WinsOutput};
use crate::machines::wins::profile::{CommitMode, WinsProfile};
use crate::machines::wins::record::NameKind;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::Limit;
use winstorm_wire::name_service::{
    CLASS_IN, Flags, NamePacket, NbEntry, NbFlags, Opcode, Rcode, TYPE_NB, compose,
};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// The maximum number of addresses in a well-formed registration (event 4141 in version 3.5,
/// Q123170).
const REQUEST_ADDRESSES_MAX: usize = 25;

/// The maximum number of requests that wait for a version ID; further ones are dropped. This equals
/// the length of the registration queue on Windows (Q154410).
pub(crate) const POSTPONED_MAX: usize = 25_000;
const POSTPONED_LIMIT: Limit = Limit {
    max: POSTPONED_MAX,
    unit: "requests that wait for a version ID",
    effect: "WINS drops further requests until its disk has caught up",
    source: None,
};

/// The way in which a request has reached the server.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Arrival {
    /// Through the queue, with a client that waits for the response.
    InTurn,
    /// Past the queue, to be acknowledged with `ttl`, or dropped if there is none.
    Overflow { ttl: Option<u32> },
    /// Through the queue, after burst handling has acknowledged the request.
    Acknowledged,
}

/// A parsed registration, refresh or release request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct NameRequest {
    pub(crate) from: SocketAddrV4,
    pub(crate) id: u16,
    pub(crate) flags: Flags,
    pub(crate) request_kind: RequestKind,
    pub(crate) name: NetbiosName,
    pub(crate) scope: ScopeId,
    pub(crate) nb_flags: NbFlags,
    pub(crate) address: Ipv4Addr,
    /// The requested lifetime, in seconds.
    pub(crate) ttl: u32,
    /// Whether a challenge for this request has already ended.
    pub(crate) was_challenged: bool,
    /// Whether burst handling has responded already, so that the client must get nothing more.
    pub(crate) is_acknowledged: bool,
}

/// Returns `true` if a registration carries more addresses than a name can hold.
pub(crate) fn too_many_addresses(packet: &NamePacket<'_>) -> bool {
    packet.additional.as_ref().is_some_and(|record| record.entries().len() > REQUEST_ADDRESSES_MAX)
}

impl NameRequest {
    /// Extracts the request from `packet`. Returns `None` if parts required by RFC 1002 section
    /// 4.2.2 are missing. Addresses after the first are ignored.
    pub(crate) fn from_packet(
        packet: &NamePacket<'_>,
        from: SocketAddrV4,
        arrival: Arrival,
    ) -> Option<NameRequest> {
        let request_kind = match packet.flags.opcode() {
            Opcode::Registration | Opcode::MultihomedRegistration => RequestKind::Registration,
            Opcode::Refresh | Opcode::RefreshAlternate => RequestKind::Refresh,
            Opcode::Release => RequestKind::Release,
            _ => return None,
        };
        let question = packet.question.as_ref()?;
        let record = packet.additional.as_ref()?;
        if let Some((name, scope)) = &record.name
            && (name, scope) != (&question.name, &question.scope)
        {
            return None;
        }
        if question.rr_type != TYPE_NB || record.rr_type != TYPE_NB || record.class != CLASS_IN {
            return None;
        }
        // Microsoft clients claim one address per packet, even when they are multihomed (Q150144).
        let entry = record.entries().next()?;
        Some(NameRequest {
            was_challenged: false,
            is_acknowledged: arrival == Arrival::Acknowledged,
            from,
            id: packet.id,
            flags: packet.flags,
            request_kind,
            name: question.name,
            scope: question.scope.clone(),
            nb_flags: entry.flags,
            address: entry.address,
            ttl: record.ttl,
        })
    }

    /// Returns the record type that the request asks for.
    pub(crate) fn kind(&self, profile: &WinsProfile) -> NameKind {
        let masked = || {
            let name = self.name.as_bytes();
            profile.special_group_masks.iter().any(|mask| mask.matches(name))
        };
        let listed = self.name.suffix() == Suffix::DOMAIN_CONTROLLERS;
        if listed || self.nb_flags.is_group() && masked() {
            NameKind::InternetGroup
        } else if self.nb_flags.is_group() {
            NameKind::Group
        } else if self.flags.opcode() == Opcode::MultihomedRegistration {
            NameKind::Multihomed
        } else {
            NameKind::Unique
        }
    }

    fn entry(&self) -> NbEntry {
        NbEntry { flags: self.nb_flags, address: self.address }
    }
}

impl Ctx<'_> {
    /// Responds to a registration, refresh or release. The TTL of a positive response is the
    /// lifetime of the registration, which on Windows is the renewal interval (Q154409).
    pub(crate) fn answer(&mut self, request: &NameRequest, code: Rcode) {
        let profile = &self.core.profile;
        let ttl = match code {
            Rcode::Ok if profile.echoes_ttl => request.ttl,
            Rcode::Ok => profile.lifetime(request.ttl).secs().min(u64::from(u32::MAX)) as u32,
            _ => 0,
        };
        self.answer_with_ttl(request, code, ttl);
    }

    /// Responds to a registration, refresh or release with the given TTL, in seconds.
    pub(crate) fn answer_with_ttl(&mut self, request: &NameRequest, code: Rcode, ttl: u32) {
        if request.is_acknowledged {
            let accepted = code == Rcode::Ok;
            return self.observe(Observation::BurstProcessed { name: request.name, accepted });
        }
        let NameRequest { id, name, scope, .. } = request;
        let bytes = self.out.write(|buf| match request.request_kind {
            RequestKind::Release => {
                compose::release_response(*id, code, name, scope, request.entry(), buf);
            }
            // Refreshes get a registration response: RFC 1002 4.2.4 defines no refresh response.
            _ => compose::registration_response(*id, code, name, scope, ttl, request.entry(), buf),
        });
        let positive = code == Rcode::Ok;
        let after_commit = positive
            && self.core.profile.commit == CommitMode::Strict
            && !self.core.profile.injected_bugs.contains(&WinsInjectedBug::AnswersBeforeCommit);
        self.out.push(WinsOutput::Send { to: request.from, bytes, after_commit });
        let group = request.nb_flags.is_group();
        self.core.counters.answered(request.request_kind, group, positive);
        let name = request.name;
        let request = request.request_kind;
        self.observe(Observation::Answered { request, name, positive });
    }

    /// Sends a WACK, which asks the client to wait while the server challenges the name's current
    /// holder (RFC 1002 4.2.16). `addresses` is the number of addresses to challenge, which
    /// determines the waiting time.
    pub(crate) fn answer_wack(&mut self, request: &NameRequest, addresses: usize) {
        if request.is_acknowledged {
            return;
        }
        let profile = &self.core.profile;
        let per_address = profile.wack_ttl_per_address.saturating_mul(addresses as u32);
        let seconds = profile.wack_ttl.saturating_add(per_address);
        let NameRequest { id, name, scope, flags, .. } = request;
        let bytes = self.out.write(|buf| compose::wack(*id, name, scope, seconds, *flags, buf));
        self.out.push(WinsOutput::Send { to: request.from, bytes, after_commit: false });
    }

    /// Queues a request until version IDs are available, or drops it if the queue is full.
    pub(crate) fn postpone_request(&mut self, request: &NameRequest) {
        if self.core.postponed.len() < POSTPONED_MAX {
            self.core.postponed.push_back(request.clone())
        } else {
            self.observe(Observation::LimitReached(&POSTPONED_LIMIT));
            self.drop_request(request)
        }
    }

    /// Drops a request without responding. The client will retransmit it.
    pub(crate) fn drop_request(&mut self, request: &NameRequest) {
        if request.is_acknowledged {
            // The client believes itself registered, and returns only to refresh the name.
            return self
                .observe(Observation::BurstProcessed { name: request.name, accepted: false });
        }
        self.core.counters.dropped += 1;
        let name = request.name;
        let request = request.request_kind;
        self.observe(Observation::Dropped { request, name });
    }
}
