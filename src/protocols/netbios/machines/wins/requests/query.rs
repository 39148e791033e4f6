//! Answers name queries.
//!
//! A normal group resolves to 255.255.255.255 in every state. A `<1C>` list starts with the holder
//! of the `<1B>` name, followed by the members registered at this server in registration order, and
//! then the others (Q167365, Q140064, Q135922). The requester's subnet does not affect the order;
//! the client makes the choice (Q231305).
//!
//! `*<1B>` resolves to the holders of all `<1B>` names. Samba's server publishes the list this way,
//! whereas Microsoft's offers it only by RPC. RPC is not modelled, so every version answers this
//! query.

use super::registration::GROUP_ADDRESS;
use crate::machines::wins::io::{Observation, RequestKind, WinsOutput};
use crate::machines::wins::record::{NameKind, NameRecord};
use crate::machines::wins::security::policy::Refusal;
use crate::machines::wins::server::WinsServer;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Limit, Now, Outbox};
use winstorm_wire::name_service::compose::Responder;
use winstorm_wire::name_service::{
    ENTRIES_MAX, NamePacket, NbEntry, NbFlags, NodeType, Question, Rcode, TYPE_NB, compose,
};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// Maximum number of addresses in a query response, which is 25. In a `<1C>` response, this
/// includes the prepended address of the domain's `<1B>` holder (Q140064).
const ANSWER_MAX: usize = crate::machines::wins::MEMBERS_MAX;
/// The limit on the response to a query for `*<1B>`.
const MASTERS_LIMIT: Limit = Limit {
    max: ENTRIES_MAX,
    unit: "domain master browsers in a WINS response",
    effect: "browsers do not learn of the other domains from WINS",
    source: Some("the datagram size of RFC 1002"),
};

/// The addresses of an answer, stored on the stack.
struct AnswerAddresses {
    entries: [NbEntry; ANSWER_MAX],
    len: usize,
    flags: NbFlags,
}

impl AnswerAddresses {
    fn new() -> AnswerAddresses {
        let empty = NbEntry { flags: NbFlags(0), address: Ipv4Addr::UNSPECIFIED };
        AnswerAddresses { entries: [empty; ANSWER_MAX], len: 0, flags: empty.flags }
    }

    fn as_slice(&self) -> &[NbEntry] {
        &self.entries[..self.len]
    }

    /// Adds the address unless it is there already or the answer is full.
    fn add(&mut self, address: Ipv4Addr) {
        let known = self.as_slice().iter().any(|entry| entry.address == address);
        if !known && self.len < ANSWER_MAX {
            self.entries[self.len] = NbEntry { flags: self.flags, address };
            self.len += 1;
        }
    }
}

impl WinsServer {
    /// Answers a name query. Node status requests are ignored, because the host answers them
    /// (Q164176).
    pub(crate) fn query(
        &mut self,
        packet: &NamePacket<'_>,
        question: &Question,
        from: SocketAddrV4,
        now: Now,
        out: &mut Outbox<WinsOutput>,
    ) {
        if question.rr_type != TYPE_NB {
            return;
        }
        let Question { name, scope, .. } = question;
        let mut masters = None;
        let mut answer = AnswerAddresses::new();
        let code = if self.core.may_query(from) {
            if *name == NetbiosName::ALL_DOMAIN_MASTERS {
                masters = Some(self.master_entries(scope, now));
            }
            self.resolve(question, now, &mut answer);
            Rcode::NameError
        } else {
            let name = Some(*name);
            let from = *from.ip();
            let reason = Refusal::Query;
            self.core.observe(Observation::Refused { name, from, reason }, out);
            Rcode::Refused
        };
        let entries = match &masters {
            Some(masters) if answer.len == 0 => masters.as_slice(),
            _ => answer.as_slice(),
        };
        if entries.len() > MASTERS_LIMIT.max {
            self.core.observe(Observation::LimitReached(&MASTERS_LIMIT), out);
        }

        let &NamePacket { id, flags, .. } = packet;
        let responder = Responder::Server;
        let bytes = out.write(|buf| {
            if entries.is_empty() {
                compose::negative_query_response(id, responder, code, name, scope, flags, buf);
            } else {
                let ttl = self.core.profile.query_ttl;
                compose::query_answer(question, (id, flags), responder, ttl, entries, buf);
            }
        });
        out.push(WinsOutput::Send { to: from, bytes, after_commit: false });

        let request = RequestKind::Query;
        let positive = !entries.is_empty();
        self.core.counters.answered(request, answer.flags.is_group(), positive);
        self.core.observe(Observation::Answered { request, name: *name, positive }, out);
    }

    /// Returns the holders of all `<1B>` names in `scope`, which answer a query for `*<1B>`.
    fn master_entries(&mut self, scope: &ScopeId, now: Now) -> Vec<NbEntry> {
        let flags = NbFlags::new(false, NodeType::B);
        let masters = self.domain_masters(scope, now).iter();
        // One entry more than fits is enough to mark the response as truncated.
        masters.take(ENTRIES_MAX + 1).map(|&(_, address)| NbEntry { flags, address }).collect()
    }

    /// Adds the addresses of the name in `question` to `answer`.
    fn resolve(&mut self, question: &Question, now: Now, answer: &mut AnswerAddresses) {
        if question.name.suffix() == Suffix::LOCAL_MASTER {
            return;
        }
        let own = self.core.own;
        let Some(stored) = &self.core.names.get(&question.name, &question.scope) else { return };
        // The node type is stored, but always reported as 0 (Q189101).
        answer.flags = NbFlags::new(stored.kind.is_group(), NodeType::B);
        if stored.kind == NameKind::Group {
            return answer.add(GROUP_ADDRESS);
        }
        if !self.core.is_active(stored, now.wall) {
            return;
        }
        match stored.kind {
            NameKind::InternetGroup => {
                let is_1c = question.name.suffix() == Suffix::DOMAIN_CONTROLLERS;
                let primary = if is_1c { self.domain_master(question, now) } else { None };
                if let Some(primary) = primary
                    && self.core.profile.prepend_1b
                {
                    answer.add(primary);
                }
                let list = self.ordered_members(stored, primary, now);
                let rotates = is_1c && self.core.profile.randomize_1c;
                let start =
                    if rotates { self.core.rng.below(list.len() as u64) as usize } else { 0 };
                for &address in list.iter().cycle().skip(start).take(list.len()) {
                    answer.add(address);
                }
            }
            _ => {
                for member in stored.live_members(own, now.wall) {
                    answer.add(member.address);
                }
            }
        }
    }

    /// Returns the holder of the domain's `<1B>` name, if that name is active.
    fn domain_master(&self, question: &Question, now: Now) -> Option<Ipv4Addr> {
        let name = question.name.with_suffix(Suffix::DOMAIN_MASTER);
        let record = self.core.names.get(&name, &question.scope)?;
        if self.core.has_expired(&record, now.wall) {
            return None;
        }
        record.holder(self.core.own, now.wall)
    }

    /// Returns the addresses of a group's unexpired members, in the order used in query responses.
    ///
    /// Members registered at this server come first. Among them, the domain master `primary` leads,
    /// and the others are in registration order (Q167365). Members from preferred partners come
    /// next, followed by all remaining members (Q135922). Samba's domain controller keeps the
    /// stored order.
    fn ordered_members(
        &self,
        stored: &NameRecord,
        primary: Option<Ipv4Addr>,
        now: Now,
    ) -> Vec<Ipv4Addr> {
        let own = self.core.own;
        let mut members: Vec<_> = stored.live_members(own, now.wall).collect();
        members.sort_by_key(|member| match member.owner {
            _ if self.core.profile.newest_member_first => 0,
            owner if owner == own => u8::from(primary != Some(member.address)),
            owner if self.replication.members_first(owner.address()) => 2,
            _ => 3,
        });
        members.iter().map(|member| member.address).collect()
    }
}
