//! Messages between cluster nodes on UDP port 3343. Microsoft never published the format, so this
//! layout is winstorm's own.
//!
//! Every datagram starts with the same header. Integers are little-endian, and a node set is a
//! 64-bit mask with node 1 in the lowest bit.
//!
//! | offset | size | field |
//! | --- | --- | --- |
//! | 0 | 4 | `WSMC` |
//! | 4 | 1 | layout version: 2 |
//! | 5 | 1 | type: 1 heartbeat, 2 regroup, 3 poison, 4 leave, 5 probe, 6 offer, 7 join, 8 refusal, 9 segment, 10 shutdown, 11 ballot, 12 and 13 heartbeat request and response, 14 seek, 15 view, 16 reset, 17 interface report |
//! | 6 | 1 | source node |
//! | 7 | 1 | destination node |
//! | 8 | 4 | cluster instance; datagrams from other clusters are ignored |
//! | 12 | 8 | sender's incarnation, which changes each time its service starts |
//! | 20 | 8 | receiver's incarnation as known to the sender; zero if unknown |
//! | 28 | | body |
//! | last | 4 | CRC-32 of all that precedes it, except a heartbeat's padding |
//!
//! | type | body (sizes in bytes) |
//! | --- | --- |
//! | heartbeat | epoch 8, members 8, zero padding to 134 bytes including IPv4 and UDP headers |
//! | regroup | see [`Regroup`] |
//! | poison | epoch 8, members 8 |
//! | leave, shutdown | epoch 8 |
//! | probe, join | highest version 4, lowest version 4, account token 4 |
//! | offer | state 1 (1 ready, 2 busy), members 8 |
//! | refusal | Windows error 4 |
//! | segment | see [`Segment`] |
//! | ballot | see [`Ballot`] |
//! | heartbeat request, response | number 8 |
//! | seek, view | see [`Seeker`] and [`ViewStatus`] |
//! | reset | none |
//! | interface report | network 1, misses the receiver 1, reaches the gateway 1 |
//!
//! A datagram that is too short, too long or damaged is an error; one of unknown type is preserved.
//! Segments carry the reliable messages listed in [`RpcKind`].

pub mod errors;
mod failover;
mod files;
mod global_update;
mod ids;
mod join;
mod layout;
mod paxos;
mod regroup;
mod replicas;
mod segment;
mod share;
mod update;

pub use errors::ClusterError;
pub use failover::{FailoverMessage, OwnerRequest, OwnerRow, OwnerTable, OwnerTask};
pub use files::{CheckpointMessage, FileMessage, QuorumFileOperation, QuorumFileResult};
pub use global_update::{RepairReport, SequencedUpdate, UpdateMessage, UpdateOrder, UpdateOrigin};
pub use ids::{DiskId, GroupId, NetworkId, NodeId, NodeSet, ResourceId};
pub use join::{AbsentNode, Ballot, JoinMessage, NodeExit, Snapshot};
pub use layout::{ClusterReader, ClusterWireError, DecodeResult, Wire};
pub use paxos::{
    DynamicVotes, EpochMessage, EpochStep, PaxosTag, QuorumRecord, Seeker, ViewStatus, VoteChange,
    Weights, WitnessChoice, WitnessRecord, WitnessRequest, WitnessResponse,
};
pub use regroup::{Proposal, Regroup, RegroupStage};
pub use replicas::{
    ENDPOINT_PORT, Fork, LogPosition, ReplicaBatch, ReplicaReplies, ReplicaReply, ReplicaRequest,
};
pub(crate) use segment::FRAGMENT_MAX;
pub use segment::Segment;
pub use share::{
    CLOUD_PORT, FileChange, SHARE_PORT, ShareFile, ShareRequest, ShareResponse, Stamp, frame,
    take_frame,
};
pub use update::{DbChange, DbData, DbRequest, OwnerChange, Update};

use layout::*;

/// The first four bytes of every cluster datagram.
pub const MAGIC: [u8; 4] = *b"WSMC";
/// The version of the datagram layout that this module implements.
pub const VERSION: u8 = 2;
/// The length of the header in bytes.
pub const HEADER_LEN: usize = 28;
/// The length of a heartbeat in bytes. With 28 bytes of IPv4 and UDP headers, it matches the 134
/// bytes seen on the wire.
pub const HEARTBEAT_LEN: usize = 106;
/// Offer state: the sponsor can accept the joining node.
pub const OFFER_READY: u8 = 1;
/// Offer state: the cluster exists but is busy, so the joining node should retry.
pub(crate) const OFFER_BUSY: u8 = 2;
/// Offer state: the quorum owner has yet to read its log, which takes as long as the check of the disk.
pub(crate) const OFFER_OPENING: u8 = 3;
/// The reliable message kind that the membership layer uses for its own [`JoinMessage`]s.
pub(crate) const KIND_JOIN: u8 = 128;

/// The component of the cluster service to which a reliable message is addressed.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RpcKind {
    /// Global updates: an [`UpdateMessage`].
    GlobalUpdate,
    /// Groups and resources: a [`FailoverMessage`].
    Failover,
    /// The component that manages the quorum resource's files. The message is a [`FileMessage`].
    QuorumFile,
    /// Checkpointed registry keys that another node must save: a [`CheckpointMessage`].
    Checkpoint,
    /// The quorum of a failover cluster: an [`EpochMessage`].
    Epoch,
}
layout!(enum RpcKind { 1 => GlobalUpdate, 2 => Failover, 3 => QuorumFile, 5 => Checkpoint, 6 => Epoch, });

/// The header of a cluster datagram, which identifies the sender and the receiver.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ClusterHeader {
    /// The number of the source node.
    pub from: u8,
    /// The number of the destination node.
    pub to: u8,
    /// The cluster instance, which distinguishes this cluster from others.
    pub instance: u32,
    /// The sender's incarnation, which changes each time its cluster service starts.
    pub incarnation: u64,
    /// The receiver's incarnation; zero if the sender does not know it.
    pub to_incarnation: u64,
}

/// A datagram between cluster nodes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Packet<'a> {
    pub header: ClusterHeader,
    pub body: ClusterBody<'a>,
}

/// The version range and credentials that a joining node presents.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Applicant {
    /// The highest cluster version that the node supports.
    pub version_highest: u32,
    /// The lowest cluster version that the node supports.
    pub version_lowest: u32,
    /// A stand-in for the token of the node's service account (Q317232).
    pub account: u32,
}

/// A node's findings about a network on which it or the receiver misses heartbeats.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct InterfaceReport {
    pub network: NetworkId,
    /// Whether the sender misses the receiver's heartbeats there.
    pub misses_receiver: bool,
    /// Whether the gateway of the network has answered the sender's latest ping.
    pub reaches_gateway: bool,
}

/// The type-specific content of a cluster datagram.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClusterBody<'a> {
    /// A periodic signal that the sender is alive.
    Heartbeat {
        /// The epoch of the sender's last regroup.
        epoch: u64,
        /// The sender's view of the membership, as a node mask.
        members: u64,
    },
    /// The sender's state in an ongoing regroup.
    Regroup(Regroup),
    /// An order to stop, because the receiver is not a member (error 5907).
    Poison {
        /// The epoch of the sender's last regroup.
        epoch: u64,
        /// The sender's view of the membership, as a node mask.
        members: u64,
    },
    /// The sender is leaving the cluster and expects no reply.
    Leave {
        /// The epoch of the sender's last regroup.
        epoch: u64,
    },
    /// The sender's operating system is shutting down. The sender will send no more heartbeats and
    /// will not defend the quorum.
    ShutsDown {
        /// The epoch of the sender's last regroup.
        epoch: u64,
    },
    /// Asks whether the receiver belongs to a cluster that the sender could join.
    Probe(Applicant),
    /// The positive reply to a probe.
    Offer {
        /// [`OFFER_READY`], `OFFER_BUSY` or `OFFER_OPENING`.
        state: u8,
        /// The current members, as a node mask.
        members: u64,
    },
    /// A request to join the cluster with the receiver as sponsor.
    Join(Applicant),
    /// The receiver may not join, or its join has failed.
    Refusal {
        /// The reason for the refusal.
        error: ClusterError,
    },
    /// A fragment of a reliable message, or an acknowledgement.
    Segment(Segment<'a>),
    /// A message of the election among starting nodes.
    Ballot(Ballot),
    /// A heartbeat of a failover cluster, with its number on the route.
    HeartbeatRequest(u64),
    /// The response to the heartbeat with this number.
    HeartbeatResponse(u64),
    /// A starting node of a failover cluster looks for the others.
    Seek(Seeker),
    /// A member of a failover cluster describes its view to a node outside it.
    View(ViewStatus),
    /// The sender's service has ended abruptly. This stands for the reset of its TCP connections.
    Reset,
    /// The result of a ping to the gateway.
    InterfaceReport(InterfaceReport),
    /// A datagram of unrecognised type.
    Unknown {
        /// The datagram's type code, which matches none of the known types.
        code: u8,
        /// The undecoded body.
        bytes: &'a [u8],
    },
}

layout!(struct Applicant { version_highest, version_lowest, account });
layout!(struct InterfaceReport { network, misses_receiver, reaches_gateway });
layout!(enum ClusterBody<'a> {
    1 => Heartbeat { epoch, members },
    2 => Regroup(regroup),
    3 => Poison { epoch, members },
    4 => Leave { epoch },
    5 => Probe(applicant),
    6 => Offer { state, members },
    7 => Join(applicant),
    8 => Refusal { error },
    9 => Segment(segment),
    10 => ShutsDown { epoch },
    11 => Ballot(ballot),
    12 => HeartbeatRequest(number),
    13 => HeartbeatResponse(number),
    14 => Seek(seeker),
    15 => View(status),
    16 => Reset,
    17 => InterfaceReport(report),
    else Unknown
});

/// Zero padding after the heartbeat's epoch and member fields.
const PADDING: &[u8] = &[0; HEARTBEAT_LEN - HEADER_LEN - 16 - CHECKSUM_LEN];

/// The length of the checksum that ends a datagram, in bytes.
const CHECKSUM_LEN: usize = 4;

impl<'a> Wire<'a> for Packet<'a> {
    fn encode(&self, out: &mut Vec<u8>) {
        let begin = out.len();
        // Appending the fields in few pieces saves most of the capacity checks.
        let ClusterHeader { from, to, instance, incarnation, to_incarnation } = self.header;
        let start = [MAGIC, [VERSION, self.body.code(), from, to], instance.to_le_bytes()];
        out.extend_from_slice(start.as_flattened());
        out.extend_from_slice(
            [incarnation.to_le_bytes(), to_incarnation.to_le_bytes()].as_flattened(),
        );
        self.body.encode_fields(out);
        let checksum = crc32fast::hash(&out[begin..]);
        if let ClusterBody::Heartbeat { .. } = self.body {
            out.extend_from_slice(PADDING);
        }
        checksum.encode(out);
    }

    #[inline]
    fn read(reader: &mut ClusterReader<'a>) -> DecodeResult<Self> {
        let datagram = reader.rest();
        let Some((content, checksum)) = datagram.split_last_chunk::<CHECKSUM_LEN>() else {
            return Err(ClusterWireError::Truncated(datagram.len()));
        };
        let reader = &mut ClusterReader::new(content);
        if reader.array::<4>()? != MAGIC {
            return Err(ClusterWireError::Magic);
        }
        let version = reader.u8()?;
        if version != VERSION {
            return Err(ClusterWireError::Version(version));
        }
        let [code, from, to] = reader.array()?;
        let instance = reader.u32()?;
        let incarnation = reader.u64()?;
        let to_incarnation = reader.u64()?;
        let header = ClusterHeader { from, to, instance, incarnation, to_incarnation };
        let body = ClusterBody::read_fields(code, reader)?;
        let covered = &content[..content.len() - reader.remaining()];
        if matches!(body, ClusterBody::Heartbeat { .. }) && reader.take(PADDING.len())? != PADDING {
            return Err(ClusterWireError::Padding);
        }
        if reader.remaining() > 0 {
            return Err(ClusterWireError::TooLong(reader.remaining()));
        }
        if crc32fast::hash(covered).to_le_bytes() != *checksum {
            return Err(ClusterWireError::Checksum);
        }
        Ok(Packet { header, body })
    }
}
