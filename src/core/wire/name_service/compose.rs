//! Functions that append complete name service messages to a buffer without other allocation.
//!
//! Each function writes one message as specified in RFC 1002 4.2. Where Microsoft's systems send
//! different flags, their flags word is used.

use super::codec::{FIRST_NAME, push_header, push_record_head};
use super::{
    CLASS_IN, ENTRIES_MAX, Flags, NbEntry, NbFlags, NodeStatistics, NodeStatusName, Opcode,
    Question, Rcode, TYPE_NB, TYPE_NBSTAT, TYPE_NULL,
};
use crate::name::{NetbiosName, ScopeId, first_level};
use std::net::Ipv4Addr;

/// The contents of a registration, refresh or release request.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Claim<'a> {
    /// The transaction id of the request, which the response echoes.
    pub id: u16,
    /// The name to register, refresh or release.
    pub name: &'a NetbiosName,
    pub scope: &'a ScopeId,
    /// Group bit and node type.
    pub nb_flags: NbFlags,
    /// The claimant's address.
    pub address: Ipv4Addr,
    /// The time to live in seconds; 0 in releases.
    pub ttl: u32,
    /// Whether the packet is broadcast.
    pub broadcast: bool,
}

/// The kind of node that answers a query.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Responder {
    /// A name server, which sets the recursion available (RA) bit in its responses.
    Server,
    /// The host that holds the name. Such a host does not set the recursion available (RA) bit in
    /// its responses.
    EndNode,
}

/// Appends a name registration request (RFC 1002 4.2.2), with flags 0x2900, or 0x2910 if broadcast.
pub fn registration(claim: &Claim<'_>, out: &mut Vec<u8>) {
    push_claim(Flags::request(Opcode::Registration).with_recursion_desired(true), claim, out);
}

/// Appends a multihomed name registration request (MS-NBTE 2.2.2), with flags 0x7900.
pub fn multihomed_registration(claim: &Claim<'_>, out: &mut Vec<u8>) {
    let flags = Flags::request(Opcode::MultihomedRegistration);
    push_claim(flags.with_recursion_desired(true), claim, out);
}

/// Appends a name overwrite request (unicast, flags 0x2800) or demand (broadcast, flags 0x2810);
/// see RFC 1002 4.2.3.
pub fn overwrite(claim: &Claim<'_>, out: &mut Vec<u8>) {
    push_claim(Flags::request(Opcode::Registration), claim, out);
}

/// Appends a name refresh request (RFC 1002 4.2.4), with flags 0x4100 as Microsoft's clients send
/// it.
pub fn refresh(claim: &Claim<'_>, out: &mut Vec<u8>) {
    push_claim(Flags::request(Opcode::Refresh).with_recursion_desired(true), claim, out);
}

/// Appends a name refresh request with the opcode from the diagram in RFC 1002 4.2.4 (flags
/// 0x4900).
pub fn refresh_alternate(claim: &Claim<'_>, out: &mut Vec<u8>) {
    push_claim(Flags::request(Opcode::RefreshAlternate).with_recursion_desired(true), claim, out);
}

/// Appends a name release request (unicast, flags 0x3000) or demand (broadcast, flags 0x3010); see
/// RFC 1002 4.2.9.
pub fn release(claim: &Claim<'_>, out: &mut Vec<u8>) {
    push_claim(Flags::request(Opcode::Release), claim, out);
}

/// Appends a name query request (RFC 1002 4.2.12), with flags 0x0100, or 0x0110 if broadcast.
#[inline]
pub fn query(id: u16, name: &NetbiosName, scope: &ScopeId, broadcast: bool, out: &mut Vec<u8>) {
    let flags = Flags::request(Opcode::Query).with_recursion_desired(true);
    push_header(id, flags.with_broadcast(broadcast), [1, 0, 0, 0], out);
    push_question(name, scope, TYPE_NB, out);
}

/// Appends the name query with which a server challenges a name owner, with flags 0x0000.
///
/// It asks for no recursion, so a host that also runs a name server answers for itself.
pub fn challenge(id: u16, name: &NetbiosName, scope: &ScopeId, out: &mut Vec<u8>) {
    push_header(id, Flags::request(Opcode::Query), [1, 0, 0, 0], out);
    push_question(name, scope, TYPE_NB, out);
}

/// Appends a node status request (RFC 1002 4.2.17), with flags 0x0000, or 0x0010 if broadcast.
pub fn node_status_request(
    id: u16,
    name: &NetbiosName,
    scope: &ScopeId,
    broadcast: bool,
    out: &mut Vec<u8>,
) {
    let flags = Flags::request(Opcode::Query).with_broadcast(broadcast);
    push_header(id, flags, [1, 0, 0, 0], out);
    push_question(name, scope, TYPE_NBSTAT, out);
}

/// Appends a positive or negative registration response (RFC 1002 4.2.5, 4.2.6), with flags 0xAD80
/// plus `rcode`.
///
/// Also used to answer refreshes. `entry` echoes the entry in the request.
pub fn registration_response(
    id: u16,
    rcode: Rcode,
    name: &NetbiosName,
    scope: &ScopeId,
    ttl: u32,
    entry: NbEntry,
    out: &mut Vec<u8>,
) {
    let flags = Flags::response(Opcode::Registration, rcode)
        .with_authoritative(true)
        .with_recursion_desired(true)
        .with_recursion_available(true);
    push_nb_answer(id, flags, name, scope, ttl, &[entry], out);
}

/// Appends a positive or negative release response (RFC 1002 4.2.10, 4.2.11), with flags 0xB400
/// plus `rcode`.
pub fn release_response(
    id: u16,
    rcode: Rcode,
    name: &NetbiosName,
    scope: &ScopeId,
    entry: NbEntry,
    out: &mut Vec<u8>,
) {
    let flags = Flags::response(Opcode::Release, rcode).with_authoritative(true);
    push_nb_answer(id, flags, name, scope, 0, &[entry], out);
}

/// Appends a wait for acknowledgement response (RFC 1002 4.2.16), with flags 0xBC00.
///
/// `seconds` is the time to wait, and `request` is the flags word of the pending request. The
/// record type is 0x0020, which the RFC's diagram labels NULL.
pub fn wack(
    id: u16,
    name: &NetbiosName,
    scope: &ScopeId,
    seconds: u32,
    request: Flags,
    out: &mut Vec<u8>,
) {
    let flags = Flags::response(Opcode::Wack, Rcode::Ok).with_authoritative(true);
    let head = AnswerHead { id, flags, name, scope, rr_type: TYPE_NB, ttl: seconds };
    head.push(2, out);
    out.extend_from_slice(&request.0.to_be_bytes());
}

/// Appends a positive response to `question`. `id` and `asked` are the transaction id and flags of
/// the query.
///
/// The recursion desired (RD) bit is copied from the query. The truncation (TC) bit is set if not
/// all `entries` fit in 576 bytes (RFC 1002 4.2.1.1).
#[inline]
pub fn query_answer(
    question: &Question,
    (id, asked): (u16, Flags),
    responder: Responder,
    ttl: u32,
    entries: &[NbEntry],
    out: &mut Vec<u8>,
) {
    let flags = Flags::response(Opcode::Query, Rcode::Ok)
        .with_authoritative(true)
        .with_recursion_desired(asked.recursion_desired())
        .with_recursion_available(responder == Responder::Server);
    let scope_len = question.scope.as_bytes().len() + usize::from(!question.scope.is_none());
    let room = ENTRIES_MAX - scope_len.div_ceil(NbEntry::LEN);
    let flags = flags.with(Flags::TRUNCATED, entries.len() > room);
    let entries = &entries[..entries.len().min(room)];
    push_nb_answer(id, flags, &question.name, &question.scope, ttl, entries, out);
}

/// Appends a positive query response (RFC 1002 4.2.13).
///
/// The query is assumed to have had the recursion desired (RD) bit set, as almost all queries do.
/// The flags are 0x8580 from a name server and 0x8500 from the name's holder.
#[inline]
pub fn positive_query_response(
    id: u16,
    responder: Responder,
    name: &NetbiosName,
    scope: &ScopeId,
    ttl: u32,
    entries: &[NbEntry],
    out: &mut Vec<u8>,
) {
    let (rr_type, class) = (TYPE_NB, CLASS_IN);
    let question = Question { name: *name, scope: scope.clone(), rr_type, class };
    let asked = Flags::request(Opcode::Query).with_recursion_desired(true);
    query_answer(&question, (id, asked), responder, ttl, entries, out);
}

/// Appends a negative query response (RFC 1002 4.2.14).
///
/// The flags are 0x8400 plus `rcode`. The recursion desired (RD) bit is copied from `request`, and
/// a name server also sets the recursion available (RA) bit. For example, a WINS server answers a
/// plain query with 0x8583.
///
/// A record follows the header, but the header's answer count is zero. This matches both the RFC's
/// diagram and Microsoft's servers.
pub fn negative_query_response(
    id: u16,
    responder: Responder,
    rcode: Rcode,
    name: &NetbiosName,
    scope: &ScopeId,
    request: Flags,
    out: &mut Vec<u8>,
) {
    let flags = Flags::response(Opcode::Query, rcode)
        .with_authoritative(true)
        .with_recursion_desired(request.recursion_desired())
        .with_recursion_available(responder == Responder::Server);
    push_header(id, flags, [0; 4], out);
    AnswerHead { id, flags, name, scope, rr_type: TYPE_NULL, ttl: 0 }.push_record(0, out);
}

/// Appends a node status response (RFC 1002 4.2.18), with flags 0x8400 and at most 255 names.
pub fn node_status_response(
    id: u16,
    name: &NetbiosName,
    scope: &ScopeId,
    names: &[NodeStatusName],
    statistics: &NodeStatistics,
    out: &mut Vec<u8>,
) {
    let flags = Flags::response(Opcode::Query, Rcode::Ok).with_authoritative(true);
    let names = &names[..names.len().min(u8::MAX as usize)];
    let rdlength = 1 + names.len() * NodeStatusName::LEN + NodeStatistics::LEN;
    AnswerHead { id, flags, name, scope, rr_type: TYPE_NBSTAT, ttl: 0 }.push(rdlength as u16, out);
    out.push(names.len() as u8);
    for entry in names {
        out.extend_from_slice(entry.name.as_bytes());
        out.extend_from_slice(&entry.flags.0.to_be_bytes());
    }
    out.extend_from_slice(&statistics.to_bytes());
}

/// Appends a request with a question and an additional record whose name points to the question's
/// name.
fn push_claim(flags: Flags, claim: &Claim<'_>, out: &mut Vec<u8>) {
    let flags = flags.with_broadcast(claim.broadcast);
    push_header(claim.id, flags, [1, 0, 0, 1], out);
    push_question(claim.name, claim.scope, TYPE_NB, out);
    out.extend_from_slice(&FIRST_NAME.to_be_bytes());
    push_record_head(TYPE_NB, CLASS_IN, claim.ttl, NbEntry::LEN as u16, out);
    let entry = NbEntry { flags: claim.nb_flags, address: claim.address };
    out.extend_from_slice(&entry.to_bytes());
}

#[inline(always)]
fn push_question(name: &NetbiosName, scope: &ScopeId, rr_type: u16, out: &mut Vec<u8>) {
    first_level::encode(name, scope, out);
    let ([t0, t1], [c0, c1]) = (rr_type.to_be_bytes(), CLASS_IN.to_be_bytes());
    out.extend_from_slice(&[t0, t1, c0, c1]);
}

#[inline]
fn push_nb_answer(
    id: u16,
    flags: Flags,
    name: &NetbiosName,
    scope: &ScopeId,
    ttl: u32,
    entries: &[NbEntry],
    out: &mut Vec<u8>,
) {
    // The 16-bit RDLENGTH allows 10,922 entries, far more than the 25 that WINS stores per name.
    let entries = &entries[..entries.len().min(u16::MAX as usize / NbEntry::LEN)];
    let head = AnswerHead { id, flags, name, scope, rr_type: TYPE_NB, ttl };
    head.push((entries.len() * NbEntry::LEN) as u16, out);
    for entry in entries {
        out.extend_from_slice(&entry.to_bytes());
    }
}

/// The fields of a single-answer response that precede the record data.
struct AnswerHead<'a> {
    id: u16,
    flags: Flags,
    name: &'a NetbiosName,
    scope: &'a ScopeId,
    rr_type: u16,
    ttl: u32,
}

impl AnswerHead<'_> {
    #[inline(always)]
    fn push(&self, rdlength: u16, out: &mut Vec<u8>) {
        push_header(self.id, self.flags, [0, 1, 0, 0], out);
        self.push_record(rdlength, out);
    }

    #[inline(always)]
    fn push_record(&self, rdlength: u16, out: &mut Vec<u8>) {
        first_level::encode(self.name, self.scope, out);
        push_record_head(self.rr_type, CLASS_IN, self.ttl, rdlength, out);
    }
}
