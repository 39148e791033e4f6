//! Tracks NetBIOS traffic on ports 137 and 138: the servers that each host uses, the names it holds
//! and the names it queries.
//!
//! The private functions return `None` to stop early, because a packet lacks a section or a table
//! is full. Neither case is an error.

use super::dns::DnsListener;
use super::packet::DNS_PORT;
use super::recent::{RecentKeys, apart, key_of};
use super::seen::{SeenAnnouncement, is_host_name};
use super::tables::{OPEN_QUESTIONS, QUESTIONS, SeenTables};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::SimDuration;
use winstorm_browser::wire::browse::{BrowseFrame, peek_frame};
use winstorm_browser::wire::datagram::{DatagramBody, DatagramPacket};
use winstorm_wire::name_service::{NamePacket, Opcode, Rcode, TYPE_NB, TYPE_NBSTAT};
use winstorm_wire::{NetbiosName, SniffedPacket, Suffix, is_host_address};

/// The maximum time between a query and an answer that is matched to it. This is longer than any
/// client waits.
const ANSWER_WITHIN: SimDuration = SimDuration::from_secs(30);
/// The maximum time between two query packets that count as the same lookup. This is longer than a
/// client's retry interval, which is 1.5 s for Windows and 2 s for Samba.
const SAME_LOOKUP_WITHIN: SimDuration = SimDuration::from_millis(2500);
/// The number of recent queries that are remembered so that answers can be matched to them. An
/// answer to a forgotten query is classified by its header flags instead.
const QUERIES_KEPT: usize = 1 << 16;
/// The TTL, in seconds, of an answer that nmbd has taken from DNS (measured on Samba 4.17).
const NMBD_DNS_TTL: u32 = 7200;
const BROADCAST: Ipv4Addr = Ipv4Addr::BROADCAST;

#[derive(Debug)]
pub(super) struct NameListener {
    queries: RecentKeys,
}

/// A parsed name service packet with its addresses.
struct NameMessage<'a> {
    packet: &'a SniffedPacket<'a>,
    decoded: NamePacket<'a>,
    name: NetbiosName,
    from: Ipv4Addr,
    to: Ipv4Addr,
}

impl Default for NameListener {
    fn default() -> NameListener {
        NameListener { queries: RecentKeys::new(QUERIES_KEPT) }
    }
}

impl NameListener {
    /// Processes a name service packet. Returns `None` if it cannot be parsed.
    pub(super) fn receive(
        &mut self,
        packet: &SniffedPacket<'_>,
        dns: &mut DnsListener,
        tables: &mut SeenTables,
    ) -> Option<()> {
        let decoded = NamePacket::decode(&packet.payload).ok()?;
        let Some((&name, _)) = decoded.name() else { return Some(()) };
        let (from, to) = (*packet.from.ip(), *packet.to.ip());
        let message = NameMessage { packet, decoded, name, from, to };
        match (message.decoded.flags.is_response(), message.decoded.opcode()) {
            (_, Opcode::Unknown(_)) => return None,
            (false, Opcode::Query) => self.query(&message, dns, tables),
            (false, _) => claim(&message, tables),
            (true, Opcode::Query) => self.answer(&message, dns, tables),
            (true, _) => claim_answer(&message, tables),
        };
        Some(())
    }

    fn query(
        &mut self,
        message: &NameMessage<'_>,
        dns: &mut DnsListener,
        tables: &mut SeenTables,
    ) -> Option<()> {
        let NameMessage { packet, ref decoded, name, from, to } = *message;
        let is_broadcast = message.is_broadcast();
        let is_for_dns = !is_broadcast
            && (packet.from.port() == DNS_PORT || dns.has_pending_query(from, name, packet.time));
        let asks = is_broadcast
            || is_for_dns
            || (decoded.flags.recursion_desired() && !message.is_to_client(tables));
        if decoded.question.as_ref()?.rr_type != TYPE_NB || !asks {
            return None;
        }
        count_request(message, tables);
        let key =
            query_key(packet.from, if is_broadcast { BROADCAST } else { to }, decoded.id, name);
        let is_repeated = self.queries.has(key, packet.time, SAME_LOOKUP_WITHIN);
        self.queries.mark(key, packet.time);
        if !is_repeated {
            dns.short_name_asked(from, name, packet.time);
        }
        // A new transaction ID sent to the last lookup's first destination starts a new lookup.
        // Sent elsewhere, it continues that lookup.
        let beginning = key_of(&[SocketAddrV4::new(from, 0), packet.to], 0, name.as_bytes());
        let goes_on = tables.seen.questions.get(&(from, name)).is_some_and(|question| {
            apart(question.last, packet.time) <= SAME_LOOKUP_WITHIN
                && (is_repeated || !self.queries.has(beginning, packet.time, ANSWER_WITHIN))
        });
        let question = tables.question(OPEN_QUESTIONS, (from, name), packet.time)?;
        if !goes_on {
            question.times = question.times.saturating_add(1);
            self.queries.mark(beginning, packet.time);
        }
        question.is_for_dns |= is_for_dns;
        let answers = if is_broadcast { &mut question.broadcast } else { &mut question.wins };
        answers.asked = answers.asked.saturating_add(1);
        Some(())
    }

    fn answer(
        &self,
        message: &NameMessage<'_>,
        dns: &DnsListener,
        tables: &mut SeenTables,
    ) -> Option<()> {
        let NameMessage { packet, ref decoded, name, from, to } = *message;
        let record = decoded.answer.as_ref()?;
        if record.rr_type == TYPE_NBSTAT {
            return node_status_answer(message, tables);
        }
        let is_positive = decoded.flags.rcode() == Rcode::Ok && record.rr_type == TYPE_NB;
        let addresses = record.entries().filter(|_| is_positive).map(|entry| entry.address);
        let is_own = addresses.clone().any(|address| address == from);
        let was_asked = |whom| {
            let key = query_key(packet.to, whom, decoded.id, name);
            self.queries.has(key, packet.time, ANSWER_WITHIN)
        };
        // The recursion available flag marks the response of a name server (RFC 1002 section 4.2.1.1).
        let as_server = decoded.flags == decoded.flags.with_recursion_available(true);
        let is_of_wins = match (was_asked(from), was_asked(BROADCAST)) {
            (true, true) => as_server,
            (true, false) => true,
            (false, true) => false,
            // The capture holds only one direction. Samba hosts answer for their own names with a
            // server's flags, so those answers are excluded.
            (false, false) if as_server && !is_own => {
                // A negative response to a WINS server may be a client's reply to a challenge.
                if !is_positive && tables.seen.servers.contains_key(&to) {
                    return None;
                }
                tables.list(to, |host| &mut host.wins_servers, from);
                true
            }
            _ => return None,
        };
        if is_of_wins {
            if let Some(server) = tables.server(from) {
                server.answers += 1;
            }
        } else if is_own {
            tables.name(packet, name, record.entries().any(|entry| entry.flags.is_group()));
        }
        let bound = if is_positive { QUESTIONS } else { OPEN_QUESTIONS };
        let question = tables.question(bound, (to, name), packet.time)?;
        question.times = question.times.max(1);
        question.is_for_dns |= packet.to.port() == DNS_PORT;
        if is_of_wins
            && !is_own
            && let Some(address) = addresses.clone().next()
        {
            question.is_from_dns_proxy |= is_host_name(&name)
                && !question.is_for_dns
                && (record.ttl == NMBD_DNS_TTL
                    || dns.has_just_resolved(from, name, address, packet.time));
        }
        let answers = if is_of_wins { &mut question.wins } else { &mut question.broadcast };
        answers.asked = answers.asked.max(1);
        (is_positive || decoded.flags.rcode() == Rcode::NameError)
            .then(|| answers.answer(from, addresses))
    }
}

impl NameMessage<'_> {
    /// Returns `true` if the packet is a broadcast.
    ///
    /// The packet's broadcast flag and link-layer destination are checked as well as its IP
    /// address, because a subnet's broadcast address need not end in 255.
    fn is_broadcast(&self) -> bool {
        self.decoded.flags.broadcast() || self.packet.is_link_broadcast || !is_host_address(self.to)
    }

    /// Returns `true` if a WINS server sent this packet to a host that is not a WINS server. Such a
    /// request is a challenge or a release demand.
    fn is_to_client(&self, tables: &SeenTables) -> bool {
        tables.seen.servers.contains_key(&self.from) && !tables.seen.servers.contains_key(&self.to)
    }
}

/// Computes the key that matches an answer to its query. It includes the client's port, because
/// clients may query from any port.
fn query_key(client: SocketAddrV4, asked: Ipv4Addr, id: u16, name: NetbiosName) -> u64 {
    key_of(&[client, SocketAddrV4::new(asked, 0)], id, name.as_bytes())
}

/// Counts a request for its sender and, unless it is a broadcast, for the server that it addresses.
fn count_request(message: &NameMessage<'_>, tables: &mut SeenTables) -> Option<()> {
    let host = tables.host(message.from)?;
    host.scope.clone_from(message.decoded.name()?.1);
    if message.is_broadcast() {
        host.broadcasts += 1;
        host.broadcast_address =
            is_host_address(message.to).then_some(message.to).or(host.broadcast_address);
        return Some(());
    }
    if !host.wins_servers.contains(&message.to) {
        tables.list(message.from, |host| &mut host.wins_servers, message.to);
    }
    tables.server(message.to).map(|server| server.requests += 1)
}

/// Records the names and the node type that a host lists in a node status response.
fn node_status_answer(message: &NameMessage<'_>, tables: &mut SeenTables) -> Option<()> {
    for listed in message.decoded.answer.as_ref()?.node_status()?.names() {
        tables.name(message.packet, listed.name, listed.flags.is_group())?;
        tables.host(message.from)?.node_type.get_or_insert(listed.flags.node_type());
    }
    Some(())
}

/// Processes a registration, refresh or release.
fn claim(message: &NameMessage<'_>, tables: &mut SeenTables) -> Option<()> {
    let record = message.decoded.additional.as_ref()?;
    let opcode = message.decoded.opcode();
    let entry = record.entries().next()?;
    let is_release = opcode == Opcode::Release;
    if is_release && entry.address == message.to && message.from != message.to {
        return None;
    }
    count_request(message, tables);
    let host = tables.host(message.from)?;
    match opcode {
        _ if message.is_broadcast() => {}
        Opcode::Release => host.releases += 1,
        Opcode::Refresh | Opcode::RefreshAlternate => host.refreshes += 1,
        _ => host.registrations += 1,
    }
    // Values sent to the server take precedence over broadcast ones.
    if !is_release && (!message.is_broadcast() || host.registrations + host.refreshes == 0) {
        (host.node_type, host.ttl) = (Some(entry.flags.node_type()), Some(record.ttl));
    }
    let name = tables.name(message.packet, message.name, entry.flags.is_group())?;
    (name.address, name.is_given_up) = (entry.address, is_release);
    Some(())
}

/// Processes the response to a registration, refresh or release.
fn claim_answer(message: &NameMessage<'_>, tables: &mut SeenTables) -> Option<()> {
    let client = tables.seen.hosts.get_mut(&message.to)?;
    let rcode = message.decoded.flags.rcode();
    if let Some(name) = client.names.get_mut(&message.name) {
        name.is_given_up |= matches!(rcode, Rcode::Active | Rcode::Conflict);
    }
    if !client.wins_servers.contains(&message.from) {
        return None;
    }
    let server = tables.server(message.from)?;
    let ttl = message.decoded.answer.as_ref()?.ttl;
    server.answers += 1;
    let grants_ttl = !matches!(message.decoded.opcode(), Opcode::Wack | Opcode::Release);
    if rcode == Rcode::Ok && ttl > 0 && grants_ttl {
        // Keep the maximum, because burst handling grants shorter lifetimes.
        server.renewal_interval =
            server.renewal_interval.max(Some(SimDuration::from_secs(ttl.into())));
    }
    Some(())
}

/// Processes a datagram on port 138. Returns `None` if it cannot be parsed.
pub(super) fn receive_datagram(packet: &SniffedPacket<'_>, tables: &mut SeenTables) -> Option<()> {
    let DatagramBody::Whole { section, .. } = DatagramPacket::decode(&packet.payload).ok()?.body
    else {
        return Some(());
    };
    if is_host_name(&section.from.0) {
        tables.name(packet, section.from.0, false);
    }
    let Some(host) = tables.host(*packet.from.ip()) else { return Some(()) };
    if packet.is_link_broadcast && is_host_address(*packet.to.ip()) {
        host.broadcast_address = Some(*packet.to.ip());
    }
    if let Some((group, frame)) = peek_frame(&packet.payload)
        && let BrowseFrame::HostAnnouncement(announcement)
        | BrowseFrame::LocalMasterAnnouncement(announcement) = frame
        && announcement.server_type.0 != 0
    {
        host.announced = Some(SeenAnnouncement {
            os_version: announcement.os_version,
            server_type: announcement.server_type,
        });
        tables.name(packet, announcement.name.name(Suffix::SERVER), false);
        tables.name(packet, group.with_suffix(Suffix::WORKSTATION), true);
    }
    Some(())
}
