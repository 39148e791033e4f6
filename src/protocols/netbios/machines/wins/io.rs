//! The inputs and outputs of a WINS server.

pub(super) use super::events::WinsEvent;
use super::maintenance::schedule::Schedule;
use super::mapping::{StaticError, StaticMapping};
use super::partners::Partner;
use super::profile::WinsProfile;
use super::record::{NameKind, NameRecord, Owner, RecordState, VersionId};
use super::replication::PullError;
use super::security::policy::{ChangeSource, Refusal};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{ByteRange, Limit, Outbox, SimTime};
use winstorm_wire::name_service::NamePacket;
use winstorm_wire::{NetbiosName, ScopeId};

/// The ID of a byte stream to or from a partner (TCP port 42).
///
/// The server numbers the streams that it opens, starting at [`StreamId::OUTGOING`]. The caller
/// numbers accepted streams, using lower values.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct StreamId(pub u32);

/// An input to a WINS server.
#[derive(Clone, Debug)]
pub enum WinsInput<'a> {
    /// The service starts. The store's contents must already have been passed to
    /// `WinsServer::load`.
    Start,
    /// The service stops gracefully.
    Stop,
    /// The system shuts down. The service stops gracefully, but without the backup at stop
    /// (Q167806).
    ShutDown,
    /// A datagram arrived on port 137.
    Datagram {
        /// The sender.
        from: SocketAddrV4,
        /// The payload.
        bytes: &'a [u8],
    },
    /// A datagram arrived and is passed in decoded form. The host has already decoded it for its
    /// own NetBT client.
    Decoded {
        /// The sender.
        from: SocketAddrV4,
        /// The decoded packet.
        packet: &'a NamePacket<'a>,
    },
    /// A registration or refresh arrived, and the [`super::BurstGate`] does not let its client wait.
    ///
    /// The server acknowledges the request without processing it, or else refuses or drops it.
    Overflow {
        /// The sender.
        from: SocketAddrV4,
        /// The payload.
        bytes: &'a [u8],
        /// The TTL to grant, in seconds, or `None` to drop the request.
        ttl: Option<u32>,
    },
    /// A request that was acknowledged as an `Overflow` has reached the head of the queue. The server
    /// processes it, but sends nothing more to its client.
    Acknowledged {
        /// The sender.
        from: SocketAddrV4,
        /// The payload.
        bytes: &'a [u8],
    },
    /// A peer connected to port 42.
    StreamOpened {
        /// The new stream.
        stream: StreamId,
        /// The peer's source address.
        peer: Ipv4Addr,
    },
    /// An outgoing stream has connected.
    StreamConnected { stream: StreamId },
    /// Bytes arrived on a stream. They are in order but may be split at any point.
    StreamData { stream: StreamId, bytes: &'a [u8] },
    /// A stream has ended, or an outgoing one failed to connect.
    StreamClosed { stream: StreamId, reason: StreamEnd },
    /// The processor time that [`WinsOutput::ProcessRecords`] asked for has been spent.
    RecordsProcessed,
    /// Another server's announcement arrived on UDP port 42 (MS-WINSRA 2.2.1).
    Discovery {
        /// The sender.
        from: SocketAddrV4,
        /// The payload.
        bytes: &'a [u8],
    },
    /// The store has written more operations to disk. Counting from the server's start, the first
    /// `ticket` operations are now durable.
    Durable {
        /// Number of durable operations.
        ticket: u64,
    },
    /// The backup requested by [`WinsOutput::Backup`] has ended.
    BackupDone {
        /// Whether the backup succeeded.
        ok: bool,
    },
    /// An administrator performed an action.
    Operator(OperatorAction),
    /// Replace the profile and the partners of the running server.
    Reconfigure {
        /// The new timers, limits and switches.
        profile: &'a WinsProfile,
        /// The new replication partners.
        partners: &'a [Partner],
    },
}

/// An action that an administrator can perform on a WINS server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum OperatorAction {
    /// Enter a static mapping.
    AddStatic(StaticMapping),
    /// Delete a record on this server only; the deletion does not replicate (Q184693).
    DeleteRecord { name: NetbiosName, scope: ScopeId },
    /// Turn a record into a tombstone owned by this server, so that every partner removes it
    /// (Q184693).
    TombstoneRecord { name: NetbiosName, scope: ScopeId },
    /// Delete an owner and all its records on this server only; the deletion does not replicate
    /// (RAIW, `R_WinsDeleteWins`).
    DeleteOwner {
        /// The address of the owner.
        owner: Ipv4Addr,
    },
    /// Insert a record into the database unchecked (RAIW, `R_WinsRecordAction` with insert).
    PutRecord(PutRecord),
    /// Store an exported record with its time stamps, bypassing all rules.
    ///
    /// A record that this server owns gets a new version ID, and is not stored if none is
    /// available. A replica keeps its version ID but does not raise its owner's highest known
    /// version, so an incomplete restore does not hide records from later pulls.
    RestoreRecord(Box<NameRecord>),
    /// Raise the highest known version of an owner, or the version counter if the owner is this
    /// server. A lower value has no effect.
    RaiseVersion { owner: Owner, version: VersionId },
    /// Import static mappings from an LMHOSTS file.
    ImportLmhosts {
        /// The contents of the LMHOSTS file, as undecoded bytes.
        text: Vec<u8>,
    },
    /// Pull now, from one partner or from all.
    PullNow {
        /// The partner to pull from, or `None` for all partners.
        partner: Option<Ipv4Addr>,
    },
    /// Send an update notification now, to one partner or to all.
    PushNow {
        /// The partner to notify, or `None` for all partners.
        partner: Option<Ipv4Addr>,
        /// Whether the partners should propagate the notification.
        propagate: bool,
    },
    /// Run a scavenging pass now.
    Scavenge {
        /// Whether to delete other owners' tombstones even if the server has been running for less
        /// than three days (event 4164).
        force: bool,
    },
    /// Compare the replicas of every owner with that owner's records, immediately and without a
    /// record limit (Q154410).
    CheckConsistency,
    /// Verify the active replicas whose timestamps have expired, without doing any other scavenging
    /// (RAIW 2.2.2.12).
    VerifyNow,
    /// Make a backup now.
    Backup,
    /// Remove one address from the address list of a static record (Q146052, Q150731).
    DeleteStaticMember {
        name: NetbiosName,
        scope: ScopeId,
        /// The address to remove.
        address: Ipv4Addr,
    },
    /// Replace the server's list of replication partners.
    SetPartners(Vec<Partner>),
}

/// A record that an administrator inserts into the database, bypassing all rules.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PutRecord {
    pub name: NetbiosName,
    pub scope: ScopeId,
    pub kind: NameKind,
    pub state: RecordState,
    /// Whether the record is a static mapping.
    pub is_static: bool,
    /// The owner, or `None` for this server.
    pub owner: Option<Ipv4Addr>,
    /// The record's version ID, or `None` to assign this server's next version ID. If an explicit
    /// version is given for a record that this server owns, the server raises its version counter
    /// accordingly.
    pub version: Option<VersionId>,
    /// The record's addresses, at most 25.
    pub addresses: Vec<Ipv4Addr>,
    /// The server that registered the addresses, or `None` for the record's owner.
    pub member_owner: Option<Ipv4Addr>,
}

/// The reason for a backup.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum BackupReason {
    /// The backup interval has elapsed.
    Periodic,
    /// An administrator requested the backup.
    Operator,
    /// The service stops (`DoBackupOnTerm`).
    AtStop,
}

/// An output of a WINS server. Outputs must be carried out in order.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum WinsOutput {
    /// Send a datagram from port 137.
    Send {
        /// The destination.
        to: SocketAddrV4,
        /// The payload.
        bytes: ByteRange,
        /// Whether to hold the datagram until all preceding store operations are durable (strict
        /// commit).
        after_commit: bool,
    },
    /// Open a stream.
    Connect {
        /// The ID of the new stream.
        stream: StreamId,
        /// The partner's address and port.
        to: SocketAddrV4,
    },
    /// Send bytes on a stream.
    StreamSend { stream: StreamId, bytes: ByteRange },
    /// Close a stream.
    StreamClose { stream: StreamId },
    /// Spend the processor time for a response with this many records, and then report
    /// [`WinsInput::RecordsProcessed`]. See [`super::WinsServer::charge_for_records`].
    ProcessRecords(u32),
    /// Send an announcement from UDP port 42 to the multicast group of WINS servers. An environment
    /// without multicast ignores it.
    Multicast {
        /// The multicast group and port.
        to: SocketAddrV4,
        /// Number of routers that the packet may cross.
        ttl: u8,
        /// The payload.
        bytes: ByteRange,
    },
    /// Write to the database. Operations are numbered consecutively, and `WinsInput::Durable`
    /// reports how many of them have reached the disk.
    Store(StoreOp),
    /// The operation that reverses the next record change. Emitted only after a call to
    /// [`super::WinsServer::enable_undo`].
    Undo(StoreOp),
    /// Copy the database, with everything stored so far, to the backup folder. The caller reports
    /// the result with [`WinsInput::BackupDone`], unless the reason is `BackupReason::AtStop`.
    Backup(BackupReason),
    /// Report an observation.
    Observe(Observation),
}

/// A write to the database.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum StoreOp {
    /// Store a record, encoded by [`NameRecord::encode`], under its key.
    Put {
        /// The encoded record, key first.
        record: ByteRange,
    },
    /// Delete the record with a key encoded by [`super::NameRecord::encode_key`].
    Delete {
        /// The encoded key.
        key: ByteRange,
    },
    /// Store the highest version seen from another owner.
    OwnerMaximum {
        owner: Owner,
        /// The owner's highest version.
        version: VersionId,
    },
    /// Remove an owner that has no records left.
    ForgetOwner { owner: Owner },
    /// Reserve this server's version IDs up to `upto`. After a restart, the server assigns only
    /// higher IDs, so no ID is used twice.
    ReserveVersions {
        /// The highest reserved version ID.
        upto: VersionId,
    },
    /// Store the schedule. Emitted only after a call to [`super::WinsServer::keep_schedule`].
    Schedule(Schedule),
}

/// The kinds of request a server counts.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RequestKind {
    /// A registration, including a multihomed one.
    Registration,
    /// A name refresh, sent with either of the two refresh opcodes.
    Refresh,
    Release,
    Query,
}

/// The name and the peer that an event log entry refers to, if any.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct EventSubject {
    pub name: Option<NetbiosName>,
    /// The address that the entry refers to. Depending on the event, this is a client, a
    /// replication partner, or a server that owns records.
    pub peer: Option<Ipv4Addr>,
}

impl EventSubject {
    /// The subject of an entry about the server as a whole.
    pub const SERVER: EventSubject = EventSubject { name: None, peer: None };

    /// Creates the subject of an entry about a peer.
    pub const fn peer(peer: Ipv4Addr) -> EventSubject {
        EventSubject { name: None, peer: Some(peer) }
    }

    /// Creates the subject of an entry about a record: its name and its owner.
    pub(super) fn record(record: &NameRecord) -> EventSubject {
        EventSubject::name(record.name, record.owner.address())
    }

    /// Creates the subject of an entry about a packet: the name in the packet, and its sender.
    pub(super) fn packet(packet: &NamePacket<'_>, from: SocketAddrV4) -> EventSubject {
        EventSubject { name: packet.name().map(|(&name, _)| name), peer: Some(*from.ip()) }
    }

    /// Creates the subject of an event log entry that concerns both a name and a peer. `peer` is
    /// the host that claimed, holds or sent the name.
    pub const fn name(name: NetbiosName, peer: Ipv4Addr) -> EventSubject {
        EventSubject { name: Some(name), peer: Some(peer) }
    }
}

/// An event that the server reports for metrics and logs. The caller may ignore it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Observation {
    /// A request was answered.
    Answered {
        /// The kind of request.
        request: RequestKind,
        /// The name in the request.
        name: NetbiosName,
        /// Whether the answer was positive.
        positive: bool,
    },
    /// A request was dropped without an answer; the client repeats it.
    Dropped {
        /// The kind of request.
        request: RequestKind,
        /// The name in the request.
        name: NetbiosName,
    },
    /// A record needs a version ID, but none is available until a commit has reserved more.
    NoVersion {
        /// The record's name.
        name: NetbiosName,
    },
    /// A registration beyond the burst threshold was answered early.
    BurstAnswered {
        name: NetbiosName,
        /// The granted TTL in seconds.
        ttl: u32,
    },
    /// A registration that had been answered early was processed in its turn.
    BurstProcessed {
        name: NetbiosName,
        /// Whether the server accepted the registration. The client does not learn of a refusal.
        accepted: bool,
    },
    /// The server started challenging the holder of a name.
    ChallengeBegan { name: NetbiosName },
    /// A request needs a challenge, but [`WinsProfile::challenges_max`] are in progress. The
    /// request is dropped.
    ChallengesFull,
    /// A challenge ended, with or without a response.
    ChallengeEnded {
        name: NetbiosName,
        /// Whether the holder still holds the name.
        held: bool,
    },
    /// A client has registered an address. A refresh counts only if the address was not registered with
    /// this server.
    Registered { name: NetbiosName, address: Ipv4Addr },
    /// A release request is about to deactivate a record, or to remove an address from it.
    Releasing {
        name: NetbiosName,
        /// The sender of the request.
        from: Ipv4Addr,
    },
    /// A registration is refused because the record changed during the challenge of its holder.
    ChangedDuringChallenge { name: NetbiosName },
    /// A record changed its state, for any reason.
    State {
        name: NetbiosName,
        kind: NameKind,
        /// The previous state, or `None` if the record is new on this server.
        before: Option<RecordState>,
        /// The new state, or `None` if the record was deleted.
        after: Option<RecordState>,
    },
    /// The addresses of a group or multihomed record changed, with or without a new version.
    MembersChanged { name: NetbiosName },
    /// An administrator wrote a record, bypassing the rules of registration and replication.
    Overwritten { name: NetbiosName },
    /// An administrator has turned a record into a tombstone.
    Tombstoned {
        name: NetbiosName,
        /// This server.
        owner: Owner,
        version: VersionId,
    },
    /// This server assigned a new version ID to a record, so partners will pull the record.
    VersionAssigned {
        name: NetbiosName,
        /// This server.
        owner: Owner,
        version: VersionId,
    },
    /// A record of another owner was stored here.
    ReplicaApplied {
        name: NetbiosName,
        /// The replica's owner.
        owner: Owner,
        /// The replica's version at its owner.
        version: VersionId,
    },
    /// An update notification was sent to a partner.
    Notified {
        /// The notified partner.
        partner: Ipv4Addr,
        /// Whether the partner should propagate the notification to its own partners.
        propagate: bool,
    },
    /// An update notification was given up, because no association with `partner` could be opened.
    NotificationFailed { partner: Ipv4Addr },
    /// A pull began. A pull from several partners is reported for each of them.
    PullBegan { partner: Ipv4Addr },
    /// A pull ended in which `partner` answered every request, whether or not it had new records.
    PullCompleted { partner: Ipv4Addr },
    /// A response to a request for records arrived.
    Pulled {
        /// The partner that responded.
        from: Ipv4Addr,
        /// The owner of the records.
        owner: Owner,
        /// Number of records in the response.
        records: u32,
    },
    /// A pull from a partner failed.
    PullFailed {
        partner: Ipv4Addr,
        kind: PullKind,
        error: PullError,
        /// The number of retries that have failed so far. Only a standard pull is retried.
        retries: u32,
        /// The time of the next pull, if this was the last retry and pulls are now suspended.
        suspended_until: Option<SimTime>,
    },
    /// A real server refused a request, because the records do not fit in one response.
    ResponseTooLong {
        /// The server that asked.
        peer: Ipv4Addr,
        owner: Owner,
    },
    /// A real server asks for a range of versions in two parts, because the response to the whole
    /// was refused or too long.
    RequestSplit { partner: Ipv4Addr, owner: Owner, error: PullError },
    /// A pull ended at a static record ([`super::WinsProfile::static_stops_pull`]).
    PullBlocked {
        partner: Ipv4Addr,
        /// The name of the static record.
        name: NetbiosName,
        /// The owner of the static record, which is this server if a replica conflicts with it.
        owner: Owner,
    },
    /// A replica clashed with the stored record.
    Conflict {
        name: NetbiosName,
        /// The incoming record's owner.
        incoming: Owner,
        /// Whether the stored record was kept.
        kept: bool,
    },
    /// A replica is about to be rejected, because the holder of the stored record has answered its challenge.
    /// By default, that record gets no new version, so the replica's owner does not learn of it.
    HolderDefended {
        name: NetbiosName,
        /// The replica's owner.
        incoming: Owner,
        /// An address of the replica that the stored record lacks.
        rival: Ipv4Addr,
    },
    /// A replica was not stored as it was sent, because of the stored record.
    ReplicaDeclined {
        name: NetbiosName,
        /// The replica's owner.
        owner: Owner,
        version: VersionId,
    },
    /// A member of a replicated list did not get into the stored record.
    MemberDeclined {
        name: NetbiosName,
        address: Ipv4Addr,
        /// The server with which the member has registered.
        registrar: Owner,
    },
    /// A filter has kept a record out of a response, or has discarded it on arrival.
    RecordWithheld {
        name: NetbiosName,
        owner: Owner,
        version: VersionId,
        /// The server that does not get the record, which may be this one.
        from: Ipv4Addr,
    },
    /// A pull has left out the records of an unwanted `owner`, which a partner has up to `version`.
    OwnerPassedOver { owner: Owner, version: VersionId },
    /// This server has learned that `owner` has assigned versions up to `version`, and has finished
    /// processing the records that it received for those versions.
    CaughtUp {
        /// The partner that sent the records.
        from: Ipv4Addr,
        owner: Owner,
        /// The highest version of `owner` that this server now knows.
        version: VersionId,
    },
    /// A release demand was sent to the holder of a name.
    ReleaseDemanded {
        name: NetbiosName,
        /// The holder.
        address: Ipv4Addr,
    },
    /// A batch of this server's own records was scavenged (events 5001, 5002).
    RangeScavenged {
        /// The lowest version looked at.
        first: VersionId,
        /// The highest version looked at.
        last: VersionId,
    },
    /// A static mapping was refused.
    StaticRefused {
        /// The reason for the refusal.
        error: StaticError,
    },
    /// A registration, replica or stored record was rejected, because its name can only have a
    /// static mapping ([`super::Policy::static_only`]).
    NameBlocked {
        name: NetbiosName,
        /// The address behind the rejected name: the sender of a registration, the owner of a
        /// replica, or the address in a stored record.
        from: Ipv4Addr,
    },
    /// The server's [`super::Policy`] refused a request, a replica or an update notification.
    Refused {
        /// The name concerned, if any.
        name: Option<NetbiosName>,
        /// The sender.
        from: Ipv4Addr,
        reason: Refusal,
    },
    /// A unique or multihomed name passed to another address, or a `<1B>` or `<1C>` name gained or
    /// lost an address. A change of several addresses is reported one pair at a time. Only a server
    /// with a [`super::Policy`] reports this. The preceding [`StoreOp`] has the name's scope.
    HolderChanged {
        name: NetbiosName,
        /// The address that lost the name, if any.
        old: Option<Ipv4Addr>,
        /// The address that gained the name, if any.
        new: Option<Ipv4Addr>,
        source: ChangeSource,
    },
    /// The state, addresses, owner or version of a record changed. Only a server with a
    /// [`super::Policy`] reports this.
    RecordChanged {
        name: NetbiosName,
        /// The previous state, or `None` if the record is new on this server.
        before: Option<RecordState>,
        /// The new state, or `None` if the record was deleted.
        after: Option<RecordState>,
        /// The first address that was added, or else removed, or else kept. It is 0.0.0.0 for a
        /// group without members.
        address: Ipv4Addr,
        version: VersionId,
        source: ChangeSource,
    },
    /// Static mappings were withheld from the response to a pull, because the pulling server is not
    /// a partner.
    StaticsKept {
        /// The server that pulled.
        from: Ipv4Addr,
    },
    /// A real server has found that `partner` is Samba, and no longer sends it static records.
    SambaRecognized { partner: Ipv4Addr },
    /// A line of an LMHOSTS file was skipped or, if `fatal`, caused the import to be abandoned.
    LmhostsLine {
        /// The line, counted from 1.
        line: u32,
        /// Whether the line caused the whole import to be abandoned.
        fatal: bool,
    },
    /// A scavenging pass ended.
    Scavenged {
        /// Records released.
        released: u32,
        /// Records made tombstones.
        tombstoned: u32,
        /// Records deleted.
        deleted: u32,
        /// Number of replicas submitted for verification with their owners.
        verified: u32,
    },
    /// The server wrote an entry to the event log.
    Logged(WinsEvent, EventSubject),
    /// A fixed limit took effect.
    LimitReached(&'static Limit),
}

/// The way in which a stream ended.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum StreamEnd {
    /// The connection request was answered with a reset.
    Refused,
    /// The peer did not answer, or could not be reached.
    TimedOut,
    /// The peer closed or reset the stream.
    ByPeer,
    /// A message arrived more slowly than the driver allows.
    TooSlow,
    /// The driver closed the stream, or could not open it, for a reason of its own.
    Local,
}

/// The occasion of a pull.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum PullKind {
    /// The start of the service, the schedule or an administrator's request.
    Standard,
    /// An update notification from the partner.
    Notified,
    /// The verification of replicas.
    Verification,
}

impl StoreOp {
    /// Returns this operation with its bytes copied from the outbox `from` to `to`.
    pub fn copied<T>(&self, from: &Outbox<WinsOutput>, to: &mut Outbox<T>) -> StoreOp {
        let mut copy = |range| to.write(|buf| buf.extend_from_slice(from.bytes(range)));
        match *self {
            StoreOp::Put { record } => StoreOp::Put { record: copy(record) },
            StoreOp::Delete { key } => StoreOp::Delete { key: copy(key) },
            StoreOp::OwnerMaximum { .. }
            | StoreOp::ForgetOwner { .. }
            | StoreOp::ReserveVersions { .. }
            | StoreOp::Schedule(_) => *self,
        }
    }
}

impl StreamId {
    /// The first ID of the streams that the server opens.
    pub const OUTGOING: StreamId = StreamId(1 << 31);

    /// Returns whether the server opened the stream.
    pub const fn is_outgoing(self) -> bool {
        self.0 >= StreamId::OUTGOING.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outputs_stay_small() {
        assert!(size_of::<Observation>() <= 40, "{} bytes", size_of::<Observation>());
        assert!(size_of::<WinsOutput>() <= 48, "{} bytes", size_of::<WinsOutput>());
    }
}
