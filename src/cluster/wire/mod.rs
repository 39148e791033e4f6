//! Messages between nodes of a cluster, on UDP port 3343. Their layout was never published: this is our own.
//!
//! Every datagram opens with the same header; integers are little-endian, sets of nodes are 64 bits with
//! node 1 in the lowest.
//!
//! | offset | size | field |
//! | --- | --- | --- |
//! | 0 | 4 | `WSMC` |
//! | 4 | 1 | version of the layout: 1 |
//! | 5 | 1 | type: 1 heartbeat, 2 regroup, 3 poison, 4 leave, 5 probe, 6 offer, 7 join, 8 refusal, 9 segment, 10 shutdown |
//! | 6 | 1 | the node that sends |
//! | 7 | 1 | the node it is for |
//! | 8 | 4 | the cluster's instance: datagrams of another cluster are no concern of this one |
//! | 12 | 8 | incarnation of the sender: another one at each start of its service |
//! | 20 | 8 | incarnation of the receiver, as far as the sender knows it; zero if it does not |
//! | 28 | | the body |
//!
//! | type | body |
//! | --- | --- |
//! | heartbeat | epoch 8, members 8, zeros up to a datagram of 134 bytes with its IPv4 and UDP headers |
//! | regroup | see [`Regroup`] |
//! | poison | epoch 8, members 8 |
//! | leave, shutdown | epoch 8 |
//! | probe, join | highest version 4, lowest version 4, account token 4 |
//! | offer | state 1 (1 ready, 2 busy), members 8 |
//! | refusal | Windows error 4 |
//! | segment | see [`Segment`] |
//!
//! A datagram with bytes too few or too many is an error; a type that is not known is kept as it is. Segments
//! carry the reliable messages: [`RpcKind`] lists them.

pub mod errors;
mod failover;
mod files;
mod global_update;
mod ids;
mod join;
mod layout;
mod regroup;
mod segment;
mod update;

pub use errors::ClusterError;
pub use failover::{FailoverMessage, OwnerRequest, OwnerRow, OwnerTable, OwnerTask};
pub use files::{CheckpointMessage, FileMessage, QuorumFileOperation, QuorumFileResult};
pub use global_update::{Numbered, RepairReport, UpdateMessage, UpdateOrder, UpdateOrigin};
pub use ids::{DiskId, GroupId, NetworkId, NodeId, NodeSet, ResourceId};
pub use join::{JoinMessage, Snapshot};
pub use layout::{ClusterReader, ClusterWireError, Decoded, Wire, encode_list};
pub use regroup::{Proposal, Regroup, RegroupStage};
pub use segment::{FRAGMENT_MAX, Segment};
pub use update::{DbChange, DbData, OwnerChange, Update};

use layout::*;

/// What every datagram begins with.
pub const MAGIC: [u8; 4] = *b"WSMC";
/// The layout described here.
pub const VERSION: u8 = 1;
/// Bytes before the body.
pub const HEADER_LEN: usize = 28;
/// Bytes of a heartbeat: with 28 of IPv4 and UDP a datagram of 134, as heartbeats were seen on the wire.
pub const HEARTBEAT_LEN: usize = 106;
/// An offer's state: the sponsor can take the joiner.
pub const OFFER_READY: u8 = 1;
/// An offer's state: there is a cluster, but it is busy; ask again.
pub const OFFER_BUSY: u8 = 2;
/// The kind of reliable messages by which the membership talks with itself: a [`JoinMessage`].
pub const KIND_JOIN: u8 = 128;

/// Which part of the service a reliable message is for.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RpcKind {
    /// Global updates: an [`UpdateMessage`].
    GlobalUpdate,
    /// Groups and resources: a [`FailoverMessage`].
    Failover,
    /// Files of the quorum resource: a [`FileMessage`].
    QuorumFile,
    /// Keys of checkpoints that another node has to save: a [`CheckpointMessage`].
    Checkpoint,
}
layout!(enum RpcKind { 1 => GlobalUpdate, 2 => Failover, 3 => QuorumFile, 5 => Checkpoint, });

/// Who sends a datagram, and for whom.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ClusterHeader {
    /// The node that sends.
    pub from: u8,
    /// The node it is for.
    pub to: u8,
    /// The cluster's instance.
    pub instance: u32,
    /// The sender's incarnation.
    pub incarnation: u64,
    /// The receiver's incarnation; zero if the sender does not know it.
    pub to_incarnation: u64,
}

/// A datagram.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Packet<'a> {
    /// Who sends it, and for whom.
    pub header: ClusterHeader,
    /// What it says.
    pub body: ClusterBody<'a>,
}

/// What a node that wants to join tells of itself.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Applicant {
    /// The highest version of the cluster it can be in.
    pub version_highest: u32,
    /// The lowest.
    pub version_lowest: u32,
    /// Stands for the token of its service account (Q317232).
    pub account: u32,
}

/// What a datagram says.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClusterBody<'a> {
    /// The sender is alive.
    Heartbeat {
        /// The last regroup that it has been through.
        epoch: u64,
        /// The members as it sees them.
        members: u64,
    },
    /// The sender's part in a regroup.
    Regroup(Regroup),
    /// The receiver is no member: it must stop (error 5907).
    Poison {
        /// The last regroup that the sender has been through.
        epoch: u64,
        /// The members as it sees them.
        members: u64,
    },
    /// The sender leaves, and waits for no answer.
    Leave {
        /// The last regroup that it has been through.
        epoch: u64,
    },
    /// The sender's system shuts down: it sends no more heartbeats, and will defend nothing.
    ShutsDown {
        /// The last regroup that it has been through.
        epoch: u64,
    },
    /// Is the receiver in a cluster that the sender could join?
    Probe(Applicant),
    /// It is.
    Offer {
        /// [`OFFER_READY`] or [`OFFER_BUSY`].
        state: u8,
        /// The members.
        members: u64,
    },
    /// The sender wants to join through the receiver.
    Join(Applicant),
    /// It cannot, or its join has failed.
    Refusal {
        /// The Windows error.
        error: ClusterError,
    },
    /// A piece of a reliable message, or an acknowledgement.
    Segment(Segment<'a>),
    /// Something else.
    Unknown {
        /// Its type.
        code: u8,
        /// Its body.
        bytes: &'a [u8],
    },
}

layout!(struct ClusterHeader { from, to, instance, incarnation, to_incarnation });
layout!(struct Applicant { version_highest, version_lowest, account });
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
    else Unknown
});

/// What fills a heartbeat behind its two numbers.
const PADDING: &[u8] = &[0; HEARTBEAT_LEN - HEADER_LEN - 16];

impl<'a> Wire<'a> for Packet<'a> {
    fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&MAGIC);
        out.extend_from_slice(&[VERSION, self.body.code()]);
        self.header.encode(out);
        self.body.encode_fields(out);
        if let ClusterBody::Heartbeat { .. } = self.body {
            out.extend_from_slice(PADDING);
        }
    }

    fn read(reader: &mut ClusterReader<'a>) -> Decoded<Self> {
        if reader.array::<4>()? != MAGIC {
            return Err(ClusterWireError::Magic);
        }
        let version = reader.u8()?;
        if version != VERSION {
            return Err(ClusterWireError::Version(version));
        }
        let code = reader.u8()?;
        let header = ClusterHeader::read(reader)?;
        let body = ClusterBody::read_fields(code, reader)?;
        if matches!(body, ClusterBody::Heartbeat { .. }) && reader.take(PADDING.len())? != PADDING {
            return Err(ClusterWireError::Padding);
        }
        Ok(Packet { header, body })
    }
}
