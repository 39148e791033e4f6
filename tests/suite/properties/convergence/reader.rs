//! Computes convergence times from the frames of a capture, as a person with a packet analyzer would.
//!
//! A server's responses to its clients show when its records changed. The records in pulls show which
//! version each change got, and when that version reached each other server. The reader uses neither
//! winstorm's histories nor its codecs. All times are in seconds.

use super::streams::{Body, Message, REPLICATION_PORT, Stream};
use crate::clients::packets::{self, Header, NAME_PORT, Name, Operation};
use crate::simulation::random_scenarios::generator::STORE_TIME_US;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::ops::Range;
use winstorm_sim::net::{Frame, Station, TcpSegment, Transport};

/// The longest time from a change of a record until the response, or that a response waits behind
/// registrations before it is stored.
const PROCESSING: f64 = 0.05;
/// The longest time for which a server keeps a change in memory only.
const LAZY_COMMIT: f64 = 0.6;
/// The longest time from a request to wait until the first response to the same request.
const CHALLENGE: f64 = 4.0;
/// The suffix of the group of domain controllers, which is the only group that lists its members.
const CONTROLLERS: u8 = 0x1C;

/// What a capture shows of the WINS servers.
#[derive(Default)]
pub(super) struct Reader {
    servers: Vec<Ipv4Addr>,
    /// The streams, by sender and receiver.
    streams: BTreeMap<(SocketAddrV4, SocketAddrV4), Stream>,
    /// For each socket of a puller, the owner whose records it asked for last.
    requested_owners: BTreeMap<SocketAddrV4, Ipv4Addr>,
    /// The addresses of each active record, by owner and name.
    active: BTreeMap<(Ipv4Addr, Name), Vec<Ipv4Addr>>,
    changes: Vec<Change>,
    /// The index of the change that has each version, by owner and version.
    versions: BTreeMap<(Ipv4Addr, u64), usize>,
    receipts: Vec<Receipt>,
    pulls: Vec<Pull>,
    /// The names that have had two owners.
    contested: BTreeSet<Name>,
    /// The name of each registration that needs a challenge and has had no final response, and the time at
    /// which it was first told to wait, by client and ID.
    waiting: BTreeMap<(Ipv4Addr, u16), (Name, Option<f64>)>,
    /// The names that got a version for which no response was seen, or may have lost one.
    unexplained: BTreeSet<Name>,
}

/// A registration that gave a record a new version.
struct Change {
    owner: Ipv4Addr,
    name: Name,
    at: f64,
    /// Whether the record was active before, with other addresses.
    is_replacement: bool,
    released_at: Option<f64>,
    /// The version, once the owner has sent it to a partner.
    version: Option<u64>,
}

/// The arrival of a change at a server other than its owner.
struct Receipt {
    server: Ipv4Addr,
    /// An index into [`Reader::changes`].
    change: usize,
    at: f64,
    /// The time by which the server has stored the whole response.
    stored_by: f64,
}

/// The beginning of a pull: an owner-version map that reached the puller.
struct Pull {
    puller: Ipv4Addr,
    partner: Ipv4Addr,
    /// The time at which the partner sent the map.
    at: f64,
    /// The time of the last request for records, or `at` without one. Other partners can delay it.
    requested_at: f64,
}

/// The bounds of the moment at which the servers had a set of changes. It is infinite if they never did.
pub(super) struct Convergence {
    pub earliest: f64,
    pub latest: f64,
    /// The change that was lacking longest, and the server that lacked it.
    pub last_lack: String,
}

impl Reader {
    pub(super) fn new(servers: Vec<Ipv4Addr>) -> Reader {
        Reader { servers, ..Reader::default() }
    }

    /// Reads the next frame. A routed packet has a frame for each hop.
    pub(super) fn read(&mut self, frame: &Frame<'_>) {
        let (source, destination) = (frame.header.source, frame.header.destination);
        let is_first_hop = matches!(frame.sender, Station::Host(_));
        // A host is on a subnet, whose delay is too short to count.
        let is_delivered =
            matches!(frame.receiver, Some(Station::Host(_))) && frame.dropped.is_none();
        match frame.header.transport {
            Transport::Udp if source.port() == NAME_PORT => {
                if is_first_hop {
                    self.read_response(frame);
                }
                if is_delivered && self.servers.contains(destination.ip()) {
                    self.read_request(frame);
                }
            }
            Transport::Tcp(segment)
                if [source.port(), destination.port()].contains(&REPLICATION_PORT) =>
            {
                if is_first_hop {
                    self.read_sent_segment(frame, segment);
                }
                if is_delivered
                    && !frame.payload.is_empty()
                    && let Some(stream) = self.streams.get_mut(&(source, destination))
                {
                    stream.on_delivered(frame.time.as_secs_f64());
                }
            }
            _ => {}
        }
    }

    /// Leaves out the names that changed just before a fault began at `at`. The capture does not show
    /// whether such a registration or release reached the disk.
    pub(super) fn doubt_changes_before(&mut self, at: f64) {
        for change in &self.changes {
            let is_recent = |time: f64| (at - LAZY_COMMIT..=at).contains(&time);
            if is_recent(change.at) || change.released_at.is_some_and(is_recent) {
                self.unexplained.insert(change.name);
            }
        }
    }

    /// Returns `true` if a name has had two owners.
    pub(super) fn has_contested_names(&self) -> bool {
        !self.contested.is_empty()
    }

    /// Returns `true` if [`Reader::convergence`] leaves out no name.
    pub(super) fn is_complete(&self) -> bool {
        self.contested.is_empty() && self.waiting.is_empty() && self.unexplained.is_empty()
    }

    /// Returns the first moment from `end` on at which no server lacked a change that was made by `end`.
    /// Names that the reader cannot follow are left out. They can only add to the time, which then has no
    /// upper bound.
    pub(super) fn convergence(&self, end: f64) -> Convergence {
        let latest = if self.is_complete() { end } else { f64::INFINITY };
        let mut all = Convergence { earliest: end, latest, last_lack: "nothing".into() };
        for (index, change) in self.changes.iter().enumerate() {
            if change.at > end + PROCESSING || !self.can_follow(change.name) {
                continue;
            }
            let released_at = change.released_at.unwrap_or(f64::INFINITY);
            for &server in self.servers.iter().filter(|&&server| server != change.owner) {
                let (mut earliest, mut latest) = (released_at - PROCESSING, released_at);
                if let Some(receipt) = self.first_receipt(server, index) {
                    earliest = earliest.min(receipt.at);
                    latest = latest.min(receipt.stored_by);
                }
                all.latest = all.latest.max(latest);
                if change.at <= end && earliest > all.earliest {
                    all.earliest = earliest;
                    let Change { name, owner, at, .. } = change;
                    all.last_lack = format!("{name} of {owner}, from {at:.3} s, at {server}");
                }
            }
        }
        all
    }

    /// Returns the longest part of `period` in which no pull of `puller` from `partner` began.
    pub(super) fn longest_pause(
        &self,
        puller: Ipv4Addr,
        partner: Ipv4Addr,
        period: Range<f64>,
    ) -> f64 {
        let (mut previous, mut longest) = (period.start, 0.0_f64);
        for pull in &self.pulls {
            if (pull.puller, pull.partner) == (puller, partner) && period.contains(&pull.at) {
                longest = longest.max(pull.at - previous);
                previous = pull.at;
            }
        }
        longest.max(period.end - previous)
    }

    /// Returns `true` if, in `period`, a server received or replaced a record after it sent its map, and at
    /// most `margin` after the request for the records. The puller then gets it a whole interval later.
    pub(super) fn has_near_miss(&self, period: Range<f64>, margin: f64) -> bool {
        let mut updates = Vec::new();
        for receipt in &self.receipts {
            updates.push((receipt.server, receipt.stored_by));
        }
        for change in self.changes.iter().filter(|change| change.is_replacement) {
            updates.push((change.owner, change.at));
        }
        self.pulls.iter().filter(|pull| period.contains(&pull.requested_at)).any(|pull| {
            let just_after = pull.at..pull.requested_at + margin;
            updates.iter().any(|(server, at)| *server == pull.partner && just_after.contains(at))
        })
    }

    /// Returns `true` if the capture shows every change of `name`. A server gives a contested name new
    /// versions by itself, and a response for which there is no route never appears on the wire.
    fn can_follow(&self, name: Name) -> bool {
        !self.contested.contains(&name)
            && !self.unexplained.contains(&name)
            && !self.waiting.values().any(|&(waiting, _)| waiting == name)
    }

    /// Returns the first arrival at `server` of the change `index`, or of a later one to the same record.
    fn first_receipt(&self, server: Ipv4Addr, index: usize) -> Option<&Receipt> {
        let wanted = &self.changes[index];
        self.receipts.iter().find(|receipt| {
            let received = &self.changes[receipt.change];
            receipt.server == server
                && receipt.change >= index
                && (received.owner, received.name) == (wanted.owner, wanted.name)
        })
    }

    /// Reads a name service packet that reached a server. A client that moves may be gone again before
    /// the server answers, and then not even the request to wait appears on the wire.
    fn read_request(&mut self, frame: &Frame<'_>) {
        let (client, server) = (*frame.header.source.ip(), *frame.header.destination.ip());
        if let Some(Header { is_response: false, operation, id, name, .. }) =
            Header::parse(frame.payload)
            && operation == Operation::Registration
            && let Some(&[holder]) = self.active.get(&(server, name)).map(Vec::as_slice)
            && holder != client
            && !packets::is_group(frame.payload)
        {
            self.waiting.entry((client, id)).or_insert((name, None));
        }
    }

    /// Reads a name service packet, of which only a server's consent to a change matters.
    fn read_response(&mut self, frame: &Frame<'_>) {
        let (owner, client) = (*frame.header.source.ip(), *frame.header.destination.ip());
        let Some(Header { is_response: true, id, is_error, operation, name }) =
            Header::parse(frame.payload)
        else {
            return;
        };
        if operation == Operation::Query || !self.servers.contains(&owner) {
            return;
        }
        let at = frame.time.as_secs_f64();
        let waits_since = self.waiting.remove(&(client, id)).and_then(|(_, since)| since);
        let waits_since = waits_since.unwrap_or(at);
        // The first response had no route, and this one answers a retry, long after the change.
        if at - waits_since > CHALLENGE {
            self.unexplained.insert(name);
        }
        if is_error {
            return;
        }
        // Only a request to wait for a challenge has no address.
        let [address] = packets::addresses(frame.payload)[..] else {
            self.waiting.insert((client, id), (name, Some(waits_since)));
            return;
        };
        let is_normal_group = packets::is_group(frame.payload) && name.suffix() != CONTROLLERS;
        let addresses = self.active.entry((owner, name)).or_default();
        let was_active = !addresses.is_empty();

        if operation == Operation::Release {
            // A server acknowledges every release, but heeds only that of a holder.
            addresses.retain(|&holder| holder != client && !is_normal_group);
            if addresses.is_empty() {
                for change in &mut self.changes {
                    if (change.owner, change.name) == (owner, name) {
                        change.released_at.get_or_insert(at);
                    }
                }
            }
        } else if !(addresses.contains(&address) || is_normal_group && was_active) {
            if name.suffix() != CONTROLLERS {
                addresses.clear();
            }
            addresses.push(address);
            if self.changes.iter().any(|other| other.name == name && other.owner != owner) {
                self.contested.insert(name);
            }
            let is_replacement = was_active;
            self.changes.push(Change {
                owner,
                name,
                at,
                is_replacement,
                released_at: None,
                version: None,
            });
        }
    }

    fn read_sent_segment(&mut self, frame: &Frame<'_>, segment: TcpSegment) {
        let (source, destination) = (frame.header.source, frame.header.destination);
        if segment.flags & TcpSegment::SYN != 0 {
            self.streams.insert((source, destination), Stream::new(segment.sequence));
            return;
        }
        if !frame.payload.is_empty() {
            let stream = self.streams.get_mut(&(source, destination)).expect("a SYN came first");
            stream.on_sent(segment.sequence, frame.payload, frame.time.as_secs_f64());
        }
        // A reset comes from a host that has forgotten the connection.
        if segment.flags & (TcpSegment::ACK | TcpSegment::RST) == TcpSegment::ACK
            && let Some(opposite) = self.streams.get_mut(&(destination, source))
        {
            for message in opposite.on_acknowledged(segment.acknowledgement) {
                self.read_message(destination, source, message);
            }
        }
    }

    fn read_message(&mut self, from: SocketAddrV4, to: SocketAddrV4, message: Message) {
        match message.body {
            Body::MapResponse => {
                self.pulls.push(Pull {
                    puller: *to.ip(),
                    partner: *from.ip(),
                    at: message.sent_at,
                    requested_at: message.sent_at,
                });
            }
            Body::RecordsRequest { owner, version_min } => {
                self.requested_owners.insert(from, owner);
                let is_own =
                    |pull: &&mut Pull| (pull.puller, pull.partner) == (*from.ip(), *to.ip());
                if let Some(pull) = self.pulls.iter_mut().rfind(is_own) {
                    pull.requested_at = message.sent_at;
                }
                // A server that asks for a version again was stopped before it had stored that version.
                self.receipts.retain(|receipt| {
                    let change = &self.changes[receipt.change];
                    let is_requested = change.owner == owner && change.version >= Some(version_min);
                    !(receipt.server == *from.ip() && is_requested)
                });
            }
            Body::RecordsResponse(records) => {
                let (owner, at) = (self.requested_owners[&to], message.arrived_at);
                let stored_by =
                    at + PROCESSING + (records.len() as u64 * STORE_TIME_US) as f64 / 1e6;
                for (name, version) in records {
                    match self.change_with(owner, name, version, message.sent_at) {
                        Some(change) => {
                            self.receipts.push(Receipt { server: *to.ip(), change, at, stored_by })
                        }
                        None => _ = self.unexplained.insert(name),
                    }
                }
            }
            Body::Other => {}
        }
    }

    /// Returns the index of the change that has `version`, which was seen in a response from `sent_at`.
    fn change_with(
        &mut self,
        owner: Ipv4Addr,
        name: Name,
        version: u64,
        sent_at: f64,
    ) -> Option<usize> {
        if let Some(&index) = self.versions.get(&(owner, version)) {
            assert_eq!(self.changes[index].name, name, "{owner} has used version {version} twice");
            return Some(index);
        }
        // The first to send a version is its owner, which sends the record as it then is.
        let is_earlier =
            |change: &Change| (change.owner, change.name) == (owner, name) && change.at <= sent_at;
        let index = self.changes.iter().rposition(is_earlier)?;
        if self.changes[index].version.is_some() {
            return None;
        }
        self.changes[index].version = Some(version);
        self.versions.insert((owner, version), index);
        Some(index)
    }
}
