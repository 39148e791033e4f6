//! Global updates, which every member applies in the same order, and their binary encoding.

use super::layout::*;
use super::{GroupId, NodeId, NodeSet, ResourceId, VoteChange, WitnessChoice};
use std::sync::Arc;
use winstorm_base::hash_bytes;

/// A change that every member applies.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Update {
    /// Changes to the cluster database, applied atomically. While any node is down, they are
    /// written to the quorum log before being applied.
    Database(Arc<[DbChange]>),
    /// A request whose changes depend on the database. The quorum owner turns it into
    /// [`Update::Database`] while it holds the update lock, so no member ever applies this variant.
    Request(DbRequest),
    /// Changes nothing. Its commit shows the sender that its database is current.
    Barrier,
    /// The votes of a failover cluster change.
    Votes(Box<VoteChange>),
    /// A node was paused or resumed.
    NodePaused {
        node: NodeId,
        /// `true` if the node is now paused and accepts no groups.
        paused: bool,
    },
    /// A node was paused and hands its groups over.
    NodeDrained(NodeId),
    /// A node was resumed and gets its drained groups back.
    NodeFailedBack(NodeId),
    /// A joining node becomes a full member.
    NodeUp {
        node: NodeId,
        /// The sequence number of the last update in the snapshot that the node loaded. If another
        /// update has intervened, the join fails (error 5083).
        after: u64,
    },
    /// A group changes its owner.
    GroupOwner {
        group: GroupId,
        /// The new owner.
        node: NodeId,
        /// The number of times that the group had changed owner when this update was proposed.
        ///
        /// If the owner has changed again since then, every member ignores the update. As a result,
        /// the first of two competing claims wins.
        generation: u32,
        reason: OwnerChange,
    },
}

/// An administrator's request to change the configuration. Keys are relative to HKLM.
#[derive(Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum DbRequest {
    /// Deletes the resource and all references to it.
    DeleteResource(ResourceId),
    /// Lists `key` as the checkpoint `number` of `resource`.
    AddCheckpoint { resource: ResourceId, number: u32, key: String },
    /// Removes `key` from the checkpoints of `resource`.
    DeleteCheckpoint { resource: ResourceId, key: String },
    /// Removes the node, and with it its vote.
    EvictNode(NodeId),
    /// Stores `bytes` as the contents of the checkpoint `file`, in a cluster without quorum files.
    SaveCheckpoint { file: String, bytes: Vec<u8> },
    /// Sets the `NodeWeight` of `nodes` to 1 if they `may_vote`, or else to 0.
    SetNodeWeight { nodes: NodeSet, may_vote: bool },
    /// Replaces the witness.
    SetWitness(WitnessChoice),
    /// Sets those modes of the replica of `resource` on `node` that are not `None`.
    SetReplica {
        resource: ResourceId,
        node: NodeId,
        is_synchronous: Option<bool>,
        is_automatic: Option<bool>,
    },
}

/// The reason why a group changes its owner.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum OwnerChange {
    /// The owner handed the group over because of an administrator's request, a failback or a
    /// graceful stop.
    Moved,
    /// The owner handed the group over because a resource failed too often. Each such change counts
    /// towards the group's failover threshold (Q197047).
    FailedOver,
    /// The previous owner is gone, so another node has claimed the group.
    Claimed,
    /// The owner handed the group over because an administrator drained the node.
    Drained,
}

/// A change to the cluster hive. Paths are backslash-separated and relative to `HKLM\Cluster`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum DbChange {
    /// Creates a key and any missing ancestors.
    CreateKey(String),
    /// Deletes a key and everything under it.
    DeleteKey(String),
    SetValue {
        /// The path of the key, which is created if missing.
        key: String,
        name: String,
        data: DbData,
    },
    DeleteValue {
        /// The path of the key that holds the value.
        key: String,
        name: String,
    },
}

/// The data of a registry value, limited to the types that the cluster database uses.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum DbData {
    /// REG_SZ.
    Text(String),
    /// REG_DWORD.
    Number(u32),
    /// REG_MULTI_SZ.
    Texts(Vec<String>),
    /// REG_BINARY.
    Bytes(Vec<u8>),
}

layout!(enum Update {
    1 => Database(changes),
    2 => NodePaused { node, paused },
    3 => NodeUp { node, after },
    4 => GroupOwner { group, node, generation, reason },
    5 => Request(request),
    6 => Votes(change),
    7 => NodeDrained(node),
    8 => NodeFailedBack(node),
    9 => Barrier,
});

layout!(enum DbRequest {
    1 => DeleteResource(resource),
    2 => AddCheckpoint { resource, number, key },
    3 => DeleteCheckpoint { resource, key },
    4 => EvictNode(node),
    5 => SaveCheckpoint { file, bytes as Counted },
    6 => SetNodeWeight { nodes, may_vote },
    7 => SetWitness(witness),
    8 => SetReplica { resource, node, is_synchronous, is_automatic },
});
layout!(enum OwnerChange { 0 => Moved, 1 => FailedOver, 2 => Claimed, 3 => Drained, });
layout!(enum DbChange {
    1 => CreateKey(key),
    2 => DeleteKey(key),
    3 => SetValue { key, name, data },
    4 => DeleteValue { key, name },
});
layout!(enum DbData {
    1 => Text(text),
    2 => Number(number),
    3 => Texts(texts),
    4 => Bytes(bytes as Counted),
});

/// A flag that says whether the value follows.
impl Wire<'_> for Option<bool> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.is_some().encode(out);
        if let Some(value) = self {
            value.encode(out);
        }
    }

    fn read(reader: &mut ClusterReader<'_>) -> DecodeResult<Self> {
        bool::read(reader)?.then(|| bool::read(reader)).transpose()
    }
}

impl<'a> Wire<'a> for Arc<[DbChange]> {
    fn encode(&self, out: &mut Vec<u8>) {
        encode_list(self, out);
    }

    fn read(reader: &mut ClusterReader<'a>) -> DecodeResult<Self> {
        // Most updates have a single change, which needs no temporary vector.
        if reader.peek_rest().starts_with(&1u32.to_le_bytes()) {
            reader.u32()?;
            return Ok(Arc::new([DbChange::read(reader)?]));
        }
        Vec::read(reader).map(Arc::from)
    }
}

impl Update {
    /// Returns a hash of the encoded update, which replaces the contents of `buffer`.
    pub fn digest(&self, buffer: &mut Vec<u8>) -> u64 {
        buffer.clear();
        self.encode(buffer);
        hash_bytes(buffer)
    }
}
