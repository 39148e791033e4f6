//! Scripted replication partners for the server under test. Tests send and inspect every message as
//! a value.

use super::*;
use crate::machines::wire::replication::{
    Notification, OwnerRecord, ReplicaAddresses, ReplicaRecord, ReplicaState, ReplicationBody,
    StopReason, VERSION_MINOR_W2K,
};

/// The first partner of the server under test.
pub(super) const A: Ipv4Addr = OTHER;
pub(super) const B: Ipv4Addr = Ipv4Addr::new(10, 9, 9, 3);
/// A server that is not a partner.
pub(super) const STRANGER: Ipv4Addr = Ipv4Addr::new(10, 9, 9, 9);
pub(super) const INTERVAL: SimDuration = SimDuration::from_mins(30);
/// The association handle that scripted peers use.
pub(crate) const PEER_HANDLE: u32 = 0x77;

pub(super) fn profile(version: WinsVersion, sp: u8) -> WinsProfile {
    WinsProfile::new(version, sp)
}

pub(super) fn w2k3() -> WinsProfile {
    profile(WinsVersion::W2k3, 0)
}

/// Returns a push and pull partner with no pull at start-up.
pub(super) fn partner(address: Ipv4Addr) -> Partner {
    let mut partner = Partner::both_ways(address, INTERVAL);
    partner.pull.as_mut().unwrap().at_start = false;
    partner
}

/// Returns a partner that is pulled from only on demand.
pub(super) fn unscheduled_partner(address: Ipv4Addr) -> Partner {
    let mut partner = partner(address);
    partner.pull.as_mut().unwrap().interval = None;
    partner
}

/// Returns a notification from partner `A` for the connection `conn`.
pub(super) fn notification(
    conn: Conn,
    persistent: bool,
    propagate: bool,
    owners: &[OwnerRecord],
) -> Message {
    let (owners, initiator) = (owners.to_vec(), A);
    Message::notification(conn.handle, Notification { propagate, persistent, owners, initiator })
}

/// Returns an active unique record for host `n`.
pub(super) fn unique(text: &str, version: u64, n: u8) -> ReplicaRecord {
    let address = ReplicaAddresses::Unique(host(n));
    ReplicaRecord::new(name(text), ScopeId::none(), version, address)
}

pub(super) fn tombstone(text: &str, version: u64, n: u8) -> ReplicaRecord {
    ReplicaRecord { state: ReplicaState::Tombstone, ..unique(text, version, n) }
}

/// Returns an owner-version map entry with the given highest version.
pub(crate) fn up_to(owner: Ipv4Addr, version: u64) -> OwnerRecord {
    OwnerRecord::new(owner, 0, version)
}

/// A connection from the peer's point of view: the stream, and the handle to put in messages.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Conn {
    pub stream: StreamId,
    pub handle: u32,
}

impl Bench {
    /// Creates a server with the given partners, started at 10:00.
    pub(crate) fn with_partners(profile: WinsProfile, partners: Vec<Partner>) -> Bench {
        let mut bench = Bench::stopped(profile);
        bench.server.replication = replication::Replication::new(partners);
        bench.server.load(LoadedStore::default());
        bench.now.wall = WallTime(0) + SimDuration::from_days(100) + SimDuration::from_hours(10);
        bench.give(WinsInput::Start);
        bench
    }

    /// Returns the highest version of owner `of` that was written to the store.
    pub(crate) fn stored_maximum(&self, of: Ipv4Addr) -> u64 {
        let last = self.stored.iter().rev().find_map(|op| match op {
            StoreOp::OwnerMaximum { owner, version } if owner.0 == of => Some(version.0),
            _ => None,
        });
        last.expect("a maximum was stored")
    }

    pub(crate) fn operate(&mut self, action: OperatorAction) {
        self.give(WinsInput::Operator(action));
    }

    /// Advances time until the server opens a connection. Returns the time waited, or `None` if
    /// `limit` passes first.
    pub(crate) fn wait_for_connect(&mut self, limit: SimDuration) -> Option<SimDuration> {
        let start = self.now.time;
        let end = start + limit;
        while self.connects.is_empty() {
            let at = self.server.next_deadline().filter(|&at| at <= end)?;
            self.wait(at.since(self.now.time));
        }
        Some(self.now.time.since(start))
    }

    pub(crate) fn send_message(&mut self, stream: StreamId, message: &Message) {
        self.give(WinsInput::StreamData { stream, bytes: &encoded(|buf| message.encode(buf)) });
    }

    pub(crate) fn send_map(&mut self, conn: Conn, owners: Vec<OwnerRecord>) {
        self.send_message(conn.stream, &Message::map_response(conn.handle, owners));
    }

    pub(crate) fn send_records(&mut self, conn: Conn, records: Vec<ReplicaRecord>) {
        self.send_message(conn.stream, &Message::records_response(conn.handle, records));
    }

    /// Removes the only message that the server has sent on `conn`, and returns its body.
    pub(crate) fn receive(&mut self, conn: Conn) -> ReplicationBody {
        self.take_one_message(conn.stream).body
    }

    pub(crate) fn receive_notification(&mut self, conn: Conn) -> Notification {
        let ReplicationBody::Notification(notification) = self.receive(conn) else { panic!() };
        notification
    }

    pub(crate) fn receive_request(&mut self, conn: Conn) -> OwnerRecord {
        let ReplicationBody::RecordsRequest(wanted) = self.receive(conn) else { panic!() };
        wanted
    }

    /// Requests the server's owner-version map over `conn` and returns it.
    pub(crate) fn request_map(&mut self, conn: Conn) -> Vec<OwnerRecord> {
        self.send_message(conn.stream, &Message::map_request(conn.handle));
        let ReplicationBody::MapResponse { owners, .. } = self.receive(conn) else { panic!() };
        owners
    }

    pub(crate) fn request_records(
        &mut self,
        conn: Conn,
        wanted: OwnerRecord,
    ) -> Vec<ReplicaRecord> {
        self.send_message(conn.stream, &Message::records_request(conn.handle, wanted));
        let ReplicationBody::RecordsResponse(records) = self.receive(conn) else { panic!() };
        records
    }

    /// Removes and returns the messages sent on `stream` since the last call, in order.
    pub(crate) fn take_messages(&mut self, stream: StreamId) -> Vec<Message> {
        self.streamed.extract_if(.., |(on, _)| *on == stream).map(|(_, message)| message).collect()
    }

    pub(crate) fn take_one_message(&mut self, stream: StreamId) -> Message {
        let mut all = self.take_messages(stream);
        assert_eq!(all.len(), 1, "{all:?}");
        all.remove(0)
    }

    /// Connects `peer` without sending a start request.
    pub(crate) fn connect_from(&mut self, peer: Ipv4Addr) -> StreamId {
        self.accepted += 1;
        let stream = StreamId(self.accepted);
        self.give(WinsInput::StreamOpened { stream, peer });
        stream
    }

    /// Connects `peer` and starts an association.
    pub(crate) fn associate(&mut self, peer: Ipv4Addr, minor: u16) -> Conn {
        let stream = self.connect_from(peer);
        self.send_message(stream, &Message::start_request(PEER_HANDLE, minor));
        let answer = self.take_one_message(stream);
        let ReplicationBody::StartResponse(start) = answer.body else { panic!("{answer:?}") };
        assert_eq!(answer.handle, PEER_HANDLE);
        Conn { stream, handle: start.sender_handle }
    }

    /// Accepts the server's connection to `peer` and responds to its start request.
    pub(crate) fn take_connect(&mut self, peer: Ipv4Addr, minor: u16) -> Conn {
        let at = self.connects.iter().position(|(.., to)| *to == peer);
        let (_, stream, _) = self.connects.remove(at.expect("the server connects to this peer"));
        self.give(WinsInput::StreamConnected { stream });
        let request = self.take_one_message(stream);
        let ReplicationBody::StartRequest(start) = request.body else { panic!("{request:?}") };
        assert_eq!(request.handle, 0);
        let handle = start.sender_handle;
        let conn = Conn { stream, handle };
        self.opened.push(conn);
        self.send_message(stream, &Message::start_response(handle, PEER_HANDLE, minor));
        conn
    }

    /// Serves a pull with the given map and records. Returns the ranges that the server requested.
    pub(crate) fn pulled(
        &mut self,
        peer: Ipv4Addr,
        map: &[OwnerRecord],
        records: &[ReplicaRecord],
    ) -> Vec<OwnerRecord> {
        let conn = self.take_connect(peer, VERSION_MINOR_W2K);
        self.pulled_on(conn, map, records)
    }

    /// Plays the partner in a pull that the server has started on `conn`, answering its requests
    /// from `map` and `records`. Returns the version ranges that the server requested.
    pub(crate) fn pulled_on(
        &mut self,
        conn: Conn,
        map: &[OwnerRecord],
        records: &[ReplicaRecord],
    ) -> Vec<OwnerRecord> {
        let mut asked = Vec::new();
        while let Some(at) = self.streamed.iter().position(|(on, _)| *on == conn.stream) {
            let (_, message) = self.streamed.remove(at);
            assert_eq!(message.handle, PEER_HANDLE);
            match message.body {
                ReplicationBody::MapRequest => self.send_map(conn, map.to_vec()),
                ReplicationBody::RecordsRequest(wanted) => {
                    asked.push(wanted);
                    let versions = wanted.version_min..=wanted.version_max;
                    let fitting =
                        records.iter().filter(|record| versions.contains(&record.version));
                    self.send_records(conn, fitting.cloned().collect());
                }
                ReplicationBody::Stop(StopReason::Normal) => break,
                other => panic!("{other:?}"),
            }
        }
        asked
    }

    /// Triggers a pull from `peer` and supplies `records` for `owner`.
    pub(crate) fn feed(&mut self, peer: Ipv4Addr, owner: Ipv4Addr, records: &[ReplicaRecord]) {
        let top = records.iter().map(|record| record.version).max().unwrap_or(0);
        self.operate(OperatorAction::PullNow { partner: Some(peer) });
        let map = [up_to(owner, top)];
        let request =
            self.streamed.iter().find(|(_, message)| message.body == ReplicationBody::MapRequest);
        let open = request.map(|(stream, _)| *stream);
        match self.opened.iter().find(|conn| Some(conn.stream) == open).copied() {
            Some(conn) => self.pulled_on(conn, &map, records),
            None => self.pulled(peer, &map, records),
        };
    }

    pub(crate) fn maximum(&self, owner: Ipv4Addr) -> u64 {
        self.server.core().names.maximum(Owner(owner)).0
    }

    /// Returns the subject of the first log entry for `event`.
    pub(crate) fn about(&self, event: WinsEvent) -> Option<EventSubject> {
        self.seen.iter().find_map(|seen| match seen {
            Observation::Logged(logged, about) if *logged == event => Some(*about),
            _ => None,
        })
    }
}
