//! Tracks DNS, LLMNR and mDNS: which client queried the address of which name, and the response.

use super::packet::DNS_PORT;
use super::recent::{RecentKeys, apart, key_of};
use super::seen::{SeenAnswers, is_host_name, short_name};
use super::tables::{DNS_QUESTIONS, SeenTables};
use hickory_proto::op::{Message, MessageType, OpCode, ResponseCode};
use hickory_proto::rr::{Name, RData, Record, RecordType};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{SimDuration, SortedMap, WallTime, hash_bytes};
pub(super) use winstorm_dns::{LLMNR_PORT, MDNS_PORT};
use winstorm_wire::{NetbiosName, SniffedPacket, Suffix};

/// The placeholder client address under which mDNS answers are stored. The answers are multicast,
/// so they belong to no single client.
pub(super) const ANY_CLIENT: Ipv4Addr = Ipv4Addr::UNSPECIFIED;
/// The window within which a DNS query and a NetBIOS query belong to one lookup. Windows 10 was
/// seen to wait 7 s for DNS before it tried NetBIOS.
const TOGETHER_WITHIN: SimDuration = SimDuration::from_secs(10);
/// The maximum time between a DNS query and the WINS query that a DNS server sends to answer it. A
/// server with a WINS lookup record queries WINS immediately.
const PASSED_ON_WITHIN: SimDuration = SimDuration::from_millis(200);
const RECENT_KEPT: usize = 1 << 16;
/// The maximum number of DNS names that are examined when matching a query for a short name. The
/// limit is needed because thousands of DNS names can share a first label, such as `www`.
const SUFFIXES_MAX: usize = 256;
/// The maximum number of answer records that are recovered from a truncated message.
const RECOVERED_MAX: u16 = 8;

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum QueryProtocol {
    Llmnr,
    Mdns,
    /// Unicast DNS, with a hash of the full name.
    Dns(u32),
}

/// The key of a DNS, LLMNR or mDNS query, as `(client address, first label of the name, protocol)`.
pub(super) type FullQuestionKey = (Ipv4Addr, NetbiosName, QueryProtocol);

/// All of one client's queries for one fully qualified name.
#[derive(Default, Debug)]
pub(super) struct FullQuestion {
    pub name: Box<str>,
    pub answers: SeenAnswers,
    pub first: WallTime,
    pub last: WallTime,
    pub times: u32,
    /// Whether the client also queried the name's first label as a short name, without a DNS
    /// suffix, at about the same time.
    pub is_near_short: bool,
    id: Option<u16>,
}

#[derive(Debug)]
pub(super) struct DnsListener {
    pub questions: SortedMap<FullQuestionKey, FullQuestion>,
    /// Recent queries for short names, by client and name.
    short_names: RecentKeys,
    /// Unanswered DNS queries, by server and first label.
    waiting: RecentKeys,
    since_pruning: usize,
}

impl Default for DnsListener {
    fn default() -> DnsListener {
        let short_names = RecentKeys::new(RECENT_KEPT);
        let waiting = RecentKeys::new(RECENT_KEPT);
        DnsListener { questions: SortedMap::new(), short_names, waiting, since_pruning: 0 }
    }
}

impl DnsListener {
    /// Processes a packet. Returns `None` if it cannot be parsed, or if addresses may be missing.
    pub(super) fn receive(
        &mut self,
        packet: &SniffedPacket<'_>,
        tables: &mut SeenTables,
    ) -> Option<()> {
        let (message, has_all_answers) = parse(&packet.payload)?;
        let head = message.metadata;
        let from = *packet.from.ip();
        let asked = message.queries.iter().filter(|query| query.query_type == RecordType::A);
        match (head.op_code, head.message_type) {
            // The sender of a dynamic update is a host of the network.
            (OpCode::Update, MessageType::Query) => _ = tables.host(from),
            (OpCode::Query, MessageType::Query) => {
                if packet.to.port() == DNS_PORT && head.recursion_desired {
                    tables.list(from, |host| &mut host.dns_servers, *packet.to.ip());
                }
                for query in asked {
                    self.query(packet, &query.name, head.id, tables);
                }
            }
            (OpCode::Query, _) if packet.from.port() == MDNS_PORT => {
                for record in message.answers.iter().filter(|record| address_in(record).is_some()) {
                    if let Some(question) = self.question(packet, ANY_CLIENT, &record.name, tables)
                    {
                        question.answers.answer(from, address_in(record).into_iter());
                    }
                }
            }
            (OpCode::Query, _) => {
                if let Some(query) = asked.into_iter().next() {
                    self.answer(packet, &query.name, &message, has_all_answers, tables);
                    return has_all_answers.then_some(());
                }
            }
            _ => {}
        }
        Some(())
    }

    /// Records that a client queried a short name, one without a DNS suffix.
    ///
    /// The client's DNS queries for the same first label at about the same time are marked as part
    /// of the same lookup.
    pub(crate) fn short_name_asked(&mut self, client: Ipv4Addr, name: NetbiosName, time: WallTime) {
        if !is_host_name(&name) {
            return;
        }
        let name = name.with_suffix(Suffix::WORKSTATION);
        self.short_names.mark(name_key(client, name), time);
        let same =
            (client, name, QueryProtocol::Dns(0))..=(client, name, QueryProtocol::Dns(u32::MAX));
        for (_, question) in self.questions.range_mut(same).take(SUFFIXES_MAX) {
            question.is_near_short |= apart(question.last, time) <= TOGETHER_WITHIN;
        }
    }

    /// Returns `true` if DNS has just told `client` that `name`, with some suffix, has `address`.
    pub(super) fn has_just_resolved(
        &self,
        client: Ipv4Addr,
        name: NetbiosName,
        address: Ipv4Addr,
        time: WallTime,
    ) -> bool {
        let key = |hash| (client, name.with_suffix(Suffix::WORKSTATION), QueryProtocol::Dns(hash));
        self.questions.range(key(0)..=key(u32::MAX)).take(SUFFIXES_MAX).any(|(_, question)| {
            apart(question.last, time) <= PASSED_ON_WITHIN
                && question.answers.addresses.contains(&address)
        })
    }

    /// Returns `true` if a DNS server has just been queried for `name` and has not answered yet.
    pub(crate) fn has_pending_query(
        &self,
        server: Ipv4Addr,
        name: NetbiosName,
        time: WallTime,
    ) -> bool {
        self.waiting.has(name_key(server, name), time, PASSED_ON_WITHIN)
    }

    fn query(&mut self, packet: &SniffedPacket<'_>, name: &Name, id: u16, tables: &mut SeenTables) {
        let (client, server) = (*packet.from.ip(), *packet.to.ip());
        let Some(question) = self.question(packet, client, name, tables) else { return };
        question.answers.asked = question.answers.asked.saturating_add(1);
        question.times =
            question.times.saturating_add((question.id.replace(id) != Some(id)).into());
        let short = short_name(&question.name);
        if packet.to.port() == LLMNR_PORT {
            if let Some(host) = tables.host(client) {
                host.asks_llmnr = true;
            }
            self.short_name_asked(client, short, packet.time);
        } else if client != server {
            self.waiting.mark(name_key(server, short), packet.time);
        }
    }

    fn answer(
        &mut self,
        packet: &SniffedPacket<'_>,
        name: &Name,
        message: &Message,
        has_all_answers: bool,
        tables: &mut SeenTables,
    ) {
        let Some(question) = self.question(packet, *packet.to.ip(), name, tables) else { return };
        let head = message.metadata;
        let server = *packet.from.ip();
        let is_final = matches!(head.response_code, ResponseCode::NoError | ResponseCode::NXDomain);
        let addresses = message.answers.iter().filter_map(address_in);
        let known = &mut question.answers;
        let is_incomplete = head.truncation || !has_all_answers;
        if is_final && is_incomplete && addresses.clone().next().is_none() {
            (known.is_incomplete, known.denied) = (true, false);
        } else if is_final {
            // The latest answer wins: a record that has been removed cannot replace WINS.
            (known.is_incomplete, known.addresses) = (is_incomplete, Default::default());
            known.answer(server, addresses);
        }
        let key = name_key(server, short_name(&question.name));
        self.waiting.mark(key, WallTime::NEVER);
    }

    fn question(
        &mut self,
        packet: &SniffedPacket<'_>,
        client: Ipv4Addr,
        name: &Name,
        tables: &mut SeenTables,
    ) -> Option<&mut FullQuestion> {
        let name = text_of(name);
        let time = packet.time;
        let protocol = if packet.has_port(DNS_PORT) {
            QueryProtocol::Dns(hash_bytes(name.as_bytes()) as u32)
        } else if packet.has_port(LLMNR_PORT) {
            QueryProtocol::Llmnr
        } else {
            QueryProtocol::Mdns
        };
        self.prune(time);
        let short = short_name(&name);
        let new =
            || FullQuestion { name: name.as_str().into(), first: time, ..FullQuestion::default() };
        let question =
            tables.full.row(DNS_QUESTIONS, &mut self.questions, (client, short, protocol), new)?;
        (question.first, question.last) = (question.first.min(time), question.last.max(time));
        question.is_near_short = question.is_near_short
            || self.short_names.has(name_key(client, short), time, TOGETHER_WITHIN);
        Some(question)
    }

    /// Periodically drops the recorded DNS queries for names outside the local network. Most DNS
    /// queries are for Internet names, which would otherwise fill the table.
    fn prune(&mut self, now: WallTime) {
        self.since_pruning += 1;
        if self.since_pruning >= DNS_QUESTIONS.1 / 2 {
            self.since_pruning = 0;
            self.questions.retain(|(client, ..), question| {
                question.is_near_short
                    || question.is_local(*client)
                    || apart(question.last, now) <= TOGETHER_WITHIN
            });
        }
    }
}

impl FullQuestion {
    pub(super) fn suffix(&self) -> &str {
        self.name.split_once('.').map_or("", |(_, suffix)| suffix)
    }

    /// Returns `true` if an address in the answer appears to be in the client's own network: the
    /// address is private or has the same first octet as `client`.
    pub(super) fn is_local(&self, client: Ipv4Addr) -> bool {
        let mut addresses = self.answers.addresses.iter();
        addresses.any(|address| address.is_private() || address.octets()[0] == client.octets()[0])
    }
}

/// Parses as much of a message as is intact. Also returns whether that includes the whole answer
/// section.
fn parse(bytes: &[u8]) -> Option<(Message, bool)> {
    if let Ok(message) = Message::from_vec(bytes) {
        return Some((message, true));
    }
    // The library parses only whole messages, so lower the record counts (RFC 1035 4.1.1).
    let answers = u16::from_be_bytes(*bytes.get(6..12)?.first_chunk()?);
    let mut bytes = bytes.to_vec();
    bytes[8..12].fill(0);
    (0..=answers.min(RECOVERED_MAX)).rev().find_map(|count| {
        bytes[6..8].copy_from_slice(&count.to_be_bytes());
        Some((Message::from_vec(&bytes).ok()?, count == answers))
    })
}

fn name_key(host: Ipv4Addr, name: NetbiosName) -> u64 {
    key_of(&[SocketAddrV4::new(host, 0)], 0, name.as_bytes())
}

fn address_in(record: &Record) -> Option<Ipv4Addr> {
    if let RData::A(address) = &record.data { Some(address.0) } else { None }
}

/// Formats a name in lower case, without the trailing dot and without the library's escapes.
fn text_of(name: &Name) -> String {
    let mut bytes = Vec::with_capacity(name.len());
    for label in name.iter() {
        bytes.extend(label.iter().map(u8::to_ascii_lowercase));
        bytes.push(b'.');
    }
    bytes.pop();
    String::from_utf8(bytes).unwrap_or_else(|_| name.to_ascii())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_outside_ascii_is_kept_as_it_was_sent() {
        let text = |label: &[u8]| text_of(&Name::from_labels([label, b"Corp"]).unwrap());
        assert_eq!(text("Müller".as_bytes()), "müller.corp");
        assert_eq!(text(b"xn--mller-kva"), "xn--mller-kva.corp");
        assert_eq!(text(b"m\xFCller"), "m\\374ller.Corp.");
    }
}
