//! Discovers hosts in rounds of UDP queries. Each round sends the queries that follow from the
//! previous round's responses.

use super::SurveyOptions;
use super::findings::SurveyedHost;
use crate::client::duration;
use crate::clock::{RealClock, time_of_day};
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV4, UdpSocket};
use winstorm_base::{Prefix, SortedMap, SortedSet};
use winstorm_browser::wire::browse::{BrowseFrame, peek_frame, to_netbios_name};
use winstorm_browser::wire::datagram::{
    self, DataSection, DatagramBody, DatagramFlags, DatagramKind, DatagramPacket,
};
use winstorm_browser::wire::mailslot::{BROWSE, MailslotStyle, MailslotWrite};
use winstorm_wire::name_service::{NamePacket, NodeType, Rcode, TYPE_NB, TYPE_NBSTAT, compose};
use winstorm_wire::{NetbiosName, Suffix, name_service};

/// The NetBIOS name with which the survey identifies itself.
pub(super) const SURVEY_CLIENT_NAME: NetbiosName = NetbiosName::from_bytes(*b"WINSTORM       \0");
/// Number of times an unanswered query is sent.
const TRIES: u8 = 2;
/// The maximum number of query rounds in a survey.
///
/// Separate rounds are needed to find a master browser, its workgroup, the workgroup's members and
/// their status. The remaining rounds allow for retries.
const ROUNDS_MAX: usize = 8;
/// Maximum number of queries. Follow-up queries beyond the limit are not sent.
const QUERIES_MAX: usize = 1 << 16;
/// Receive buffer size, enough for all hosts of a large subnet to respond at once. The kernel may
/// grant less.
const RECEIVE_BUFFER_BYTES: usize = 4 << 20;

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Query {
    /// A name query.
    Holders(NetbiosName),
    /// A node status request.
    Status,
    /// A request for the backup list of the master browser that holds this `<1D>` name.
    Backups(NetbiosName),
}

pub(super) struct HostDiscovery<'a> {
    options: &'a SurveyOptions,
    broadcasts: Vec<Ipv4Addr>,
    socket: UdpSocket,
    id: u16,
    wins_responded: bool,
    /// The remaining attempts for each query and destination.
    queries: SortedMap<(Query, Ipv4Addr), u8>,
    hosts: SortedMap<Ipv4Addr, SurveyedHost>,
    /// The browser names in each master's backup list.
    backups: SortedMap<Ipv4Addr, SortedSet<NetbiosName>>,
}

impl<'a> HostDiscovery<'a> {
    /// Creates a discovery that queries the `broadcasts` addresses and every host address in
    /// `swept`.
    pub(super) fn new(
        options: &'a SurveyOptions,
        broadcasts: Vec<Ipv4Addr>,
        swept: &[Prefix],
    ) -> io::Result<HostDiscovery<'a>> {
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
        socket.set_broadcast(true)?;
        let _ = socket2::SockRef::from(&socket).set_recv_buffer_size(RECEIVE_BUFFER_BYTES);
        let each = |subnet: &Prefix| {
            let addresses = subnet.network()..=subnet.broadcast();
            Vec::from_iter(addresses.filter(|&ip| subnet.has_host(ip)))
        };
        let queries = swept.iter().flat_map(each).map(|ip| ((Query::Status, ip), TRIES)).collect();
        Ok(Self {
            options,
            broadcasts,
            socket,
            id: time_of_day().0 as u16,
            wins_responded: false,
            queries,
            hosts: SortedMap::new(),
            backups: SortedMap::new(),
        })
    }

    /// Runs the discovery. Returns the responding hosts in address order, and whether the WINS
    /// server responded.
    pub(super) fn hosts(mut self) -> io::Result<(Vec<SurveyedHost>, bool)> {
        // Samba responds to `*`. Windows hosts are found through their master browser or a known
        // workgroup.
        self.ask_subnets(NetbiosName::ANY);
        self.ask_subnets(NetbiosName::MSBROWSE);
        self.ask_about(to_netbios_name(b"WORKGROUP", Suffix::WORKSTATION));
        for &workgroup in &self.options.workgroups {
            self.ask_about(workgroup);
        }
        for _ in 0..ROUNDS_MAX {
            let mut has_sent = false;
            for (&(query, to), &tries_left) in &self.queries {
                // Treat a host to which sending fails as one that does not respond.
                if tries_left > 0 && self.send(query, to).is_ok() {
                    has_sent = true;
                }
            }
            if !has_sent {
                break;
            }
            for tries_left in self.queries.values_mut() {
                *tries_left = tries_left.saturating_sub(1);
            }
            self.listen()?;
        }
        for host in self.hosts.values_mut() {
            host.is_backup = self.backups.values().any(|names| names.contains(&host.name));
        }
        Ok((self.hosts.into_values().collect(), self.wins_responded))
    }

    fn add_query(&mut self, query: Query, to: Ipv4Addr) {
        if self.queries.len() < QUERIES_MAX {
            self.queries.entry((query, to)).or_insert(TRIES);
        }
    }

    fn ask_subnets(&mut self, name: NetbiosName) {
        for to in self.broadcasts.clone() {
            self.add_query(Query::Holders(name), to);
        }
    }

    fn ask_about(&mut self, workgroup: NetbiosName) {
        self.ask_subnets(workgroup);
        if let Some(wins) = self.options.wins {
            self.add_query(Query::Holders(workgroup.with_suffix(Suffix::DOMAIN_MASTER)), wins);
        }
    }

    fn send(&self, query: Query, to: Ipv4Addr) -> io::Result<usize> {
        let id = self.id;
        let scope = &self.options.scope;
        let bytes = &mut Vec::new();
        match query {
            Query::Holders(name) => {
                compose::query(id, &name, scope, self.broadcasts.contains(&to), bytes)
            }
            Query::Status => {
                compose::node_status_request(id, &NetbiosName::ANY, scope, false, bytes)
            }
            Query::Backups(master) => return self.ask_for_backups(master, to),
        }
        self.socket.send_to(bytes, (to, name_service::PORT))
    }

    fn ask_for_backups(&self, master: NetbiosName, to: Ipv4Addr) -> io::Result<usize> {
        // The datagram header carries the reply address. Connect a probe socket to learn which
        // local address the OS uses.
        let probe = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
        probe.connect((to, datagram::PORT))?;
        let IpAddr::V4(own) = probe.local_addr()?.ip() else { return Ok(0) };
        let source = SocketAddrV4::new(own, self.socket.local_addr()?.port());
        let [frame, data, bytes] = &mut <[Vec<u8>; 3]>::default();
        BrowseFrame::GetBackupListRequest { count: 16, token: self.id.into() }.encode(frame);
        MailslotWrite::new(MailslotStyle::NtBrowser, BROWSE, frame).encode(data);
        let scoped = |name| (name, self.options.scope.clone());
        let section = DataSection { from: scoped(SURVEY_CLIENT_NAME), to: scoped(master), data };
        let kind = DatagramKind::Unique;
        let flags = DatagramFlags::for_node_type(NodeType::B);
        let body = DatagramBody::Whole { kind, length_counts_header: false, section };
        DatagramPacket { flags, id: self.id, source, body, trailing: &[] }.encode(bytes);
        self.socket.send_to(bytes, (to, datagram::PORT))
    }

    fn listen(&mut self) -> io::Result<()> {
        let mut clock = RealClock::start();
        let mut buffer = [0; 1 << 16];
        let end = clock.now().time + self.options.timeout;
        while let Some(left) = Some(end.since(clock.now().time)).filter(|left| !left.is_zero()) {
            self.socket.set_read_timeout(Some(duration(left)))?;
            if let Ok((len, SocketAddr::V4(from))) = self.socket.recv_from(&mut buffer) {
                match from.port() {
                    datagram::PORT => self.handle_backup_list(*from.ip(), &buffer[..len]),
                    _ => self.handle_name_response(*from.ip(), &buffer[..len]),
                };
            }
        }
        Ok(())
    }

    /// Handles a backup list response. Returns `None` if the packet does not answer a query of this
    /// survey.
    fn handle_backup_list(&mut self, from: Ipv4Addr, bytes: &[u8]) -> Option<()> {
        let BrowseFrame::GetBackupListResponse { names, .. } = peek_frame(bytes)?.1 else {
            return None;
        };
        let master = self.hosts.get(&from)?.workgroup.with_suffix(Suffix::LOCAL_MASTER);
        *self.queries.get_mut(&(Query::Backups(master), from))? = 0;
        let names = names.iter().map(|name| to_netbios_name(name, Suffix::WORKSTATION));
        self.backups.insert(from, names.collect());
        Some(())
    }

    /// Handles a name service response. Returns `None` if the packet is ignored.
    fn handle_name_response(&mut self, from: Ipv4Addr, bytes: &[u8]) -> Option<()> {
        let packet = NamePacket::decode(bytes).ok()?;
        let is_of_wins =
            Some(from) == self.options.wins && packet.name()?.0.suffix() == Suffix::DOMAIN_MASTER;
        self.wins_responded |= is_of_wins;
        if packet.id != self.id || packet.flags.rcode() != Rcode::Ok {
            return None;
        }
        let record = packet.answer?;
        match record.rr_type {
            TYPE_NB if is_of_wins => {
                self.add_query(Query::Status, record.entries().next()?.address)
            }
            TYPE_NB => self.add_query(Query::Status, from),
            TYPE_NBSTAT => {
                *self.queries.get_mut(&(Query::Status, from))? = 0;
                let host = SurveyedHost::new(from, record.node_status()?.names())?;
                self.ask_about(host.workgroup);
                if host.is_master {
                    let master = host.workgroup.with_suffix(Suffix::LOCAL_MASTER);
                    self.add_query(Query::Backups(master), from);
                }
                self.hosts.insert(from, host);
            }
            _ => return None,
        }
        Some(())
    }
}
