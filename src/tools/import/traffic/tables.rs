//! The observation tables under construction, and their bounds. A full table keeps its existing
//! rows and continues to update them.

use super::seen::{SeenAnswers, SeenHost, SeenName, SeenQuestion, SeenServer, SeenTraffic};
use std::net::Ipv4Addr;
use winstorm_base::sorted_map::Entry;
use winstorm_base::{SortedMap, SortedSet, WallTime};
use winstorm_wire::{NetbiosName, SniffedPacket, is_host_address};

/// The size limit of a table of observations from captured traffic, as
/// `(table description, maximum number of rows)`.
///
/// See `results/comparisons/audit` for a measurement taken with all the large tables full.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct TableBound(pub &'static str, pub usize);

const HOSTS: TableBound = TableBound("hosts", 30_000);
const NAMES: TableBound = TableBound("host names", 180_000);
const SERVERS: TableBound = TableBound("WINS servers", 1_000);
pub(super) const QUESTIONS: TableBound = TableBound("queries", 200_000);
/// The table size at which unanswered queries are no longer added to the table of captured queries.
///
/// The remaining space is reserved for answered queries, because those show which clients depend on
/// WINS.
pub(super) const OPEN_QUESTIONS: TableBound = TableBound("pending queries", 140_000);
pub(super) const DNS_QUESTIONS: TableBound = TableBound("DNS queries", 120_000);
pub(super) const DNS_NAMES: TableBound = TableBound("DNS names", 30_000);
pub(super) const PARTNERS: TableBound = TableBound("partner pairs", 10_000);
/// The size limit of the table of replicated records. A record with many members or a long scope
/// counts as several rows, so that the limit also bounds memory use.
pub(super) const RECORDS: TableBound = TableBound("replicated records", 120_000);
/// The size limit of each of a host's lists of servers or DNS suffixes. It equals the twelve WINS
/// servers that Windows accepts.
const LIST: TableBound = TableBound("servers or suffixes per host", 12);
/// The maximum number of addresses kept per answer, as many as WINS keeps for a name.
const ADDRESSES_MAX: usize = 25;

/// The tables that became full while the captures were read, each identified by its size limit.
#[derive(Default, Debug)]
pub(super) struct FullTables(pub SortedSet<TableBound>);

#[derive(Default, Debug)]
pub(super) struct SeenTables {
    pub seen: SeenTraffic,
    pub full: FullTables,
    names: usize,
}

impl FullTables {
    pub(super) fn has_room(&mut self, bound: TableBound, length: usize) -> bool {
        let TableBound(_, limit) = bound;
        if length >= limit {
            self.0.insert(bound);
        }
        length < limit
    }

    /// Returns the row for `key`, creating it if the table has room.
    pub(super) fn row<'t, K: Ord, V>(
        &mut self,
        bound: TableBound,
        table: &'t mut SortedMap<K, V>,
        key: K,
        new: impl FnOnce() -> V,
    ) -> Option<&'t mut V> {
        let length = table.len();
        match table.entry(key) {
            Entry::Occupied(row) => Some(row.into_mut()),
            Entry::Vacant(row) => self.has_room(bound, length).then(|| row.insert(new())),
        }
    }
}

impl SeenTables {
    /// Returns the index of the file being read.
    pub(super) fn file(&self) -> usize {
        self.seen.files.len()
    }

    pub(super) fn host(&mut self, address: Ipv4Addr) -> Option<&mut SeenHost> {
        if !is_host_address(address) {
            return None;
        }
        let file = self.file();
        let new = || Box::new(SeenHost { file, ..SeenHost::default() });
        Some(self.full.row(HOSTS, &mut self.seen.hosts, address, new)?)
    }

    /// Adds `item` to one of a host's lists unless it is already there.
    pub(super) fn list<T: PartialEq>(
        &mut self,
        host: Ipv4Addr,
        list: fn(&mut SeenHost) -> &mut Vec<T>,
        item: T,
    ) {
        match self.host(host).map(list).filter(|list| !list.contains(&item)) {
            Some(list) if list.len() < LIST.1 => {
                list.reserve_exact(1);
                list.push(item);
            }
            Some(_) => self.full.0.extend([LIST]),
            None => {}
        }
    }

    pub(super) fn server(&mut self, address: Ipv4Addr) -> Option<&mut SeenServer> {
        self.full.row(SERVERS, &mut self.seen.servers, address, SeenServer::default)
    }

    /// Returns the entry for a name of the packet's sender, creating it if there is room.
    pub(super) fn name(
        &mut self,
        packet: &SniffedPacket<'_>,
        name: NetbiosName,
        is_group: bool,
    ) -> Option<&mut SeenName> {
        let address = *packet.from.ip();
        let place = packet.station as u32 ^ self.file() as u32;
        if !self.host(address)?.names.contains_key(&name) {
            if !self.full.has_room(NAMES, self.names) {
                return None;
            }
            self.names += 1;
        }
        let new = SeenName { address, is_group, is_given_up: false, origin: place };
        Some(self.host(address)?.names.entry(name).or_insert(new))
    }

    /// Returns the entry for a client's query, creating it if there is room, and extends its time
    /// range to `time`.
    pub(super) fn question(
        &mut self,
        bound: TableBound,
        key: (Ipv4Addr, NetbiosName),
        time: WallTime,
    ) -> Option<&mut SeenQuestion> {
        self.host(key.0)?;
        let new = || Box::new(SeenQuestion { first: time, ..SeenQuestion::default() });
        let question = self.full.row(bound, &mut self.seen.questions, key, new)?;
        (question.first, question.last) = (question.first.min(time), question.last.max(time));
        Some(question)
    }
}

impl SeenAnswers {
    /// Records an answer. An answer without addresses means "no such name".
    pub(super) fn answer(
        &mut self,
        from: Ipv4Addr,
        addresses: impl Iterator<Item = Ipv4Addr> + Clone,
    ) {
        let addresses = addresses.take(ADDRESSES_MAX);
        if addresses.clone().next().is_none() {
            self.denied = true;
            return;
        }
        self.from = Some(from);
        if !addresses.clone().eq(self.addresses.iter().copied()) {
            self.addresses = addresses.collect();
        }
    }
}
