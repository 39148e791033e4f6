//! Global updates: what every member applies, in one order, and how it looks as bytes.

use super::layout::*;
use super::{GroupId, NodeId};
use winstorm_base::hash_bytes;

/// A change that every member applies.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Update {
    /// Changes of the cluster database, applied together or not at all; while a node is down they are in
    /// the quorum log before anyone applies them.
    Database(Vec<DbChange>),
    /// A node was paused, or takes groups again.
    NodePaused {
        /// The node.
        node: NodeId,
        /// Whether it is paused.
        paused: bool,
    },
    /// A node that joined is a full member from now on.
    NodeUp {
        /// The node.
        node: NodeId,
        /// The number of the last update in the snapshot it has loaded. If another update came in between
        /// the join fails (error 5083).
        after: u64,
    },
    /// A group belongs to this node from now on.
    GroupOwner {
        /// The group.
        group: GroupId,
        /// Its owner.
        node: NodeId,
        /// How often the group had changed its owner when this was proposed. If it has changed it again
        /// meanwhile the update does nothing, everywhere alike: of two claims to a group the first counts.
        generation: u32,
        /// Why.
        reason: OwnerChange,
    },
}

/// Why a group changes its owner.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum OwnerChange {
    /// Its owner gave it away: an administrator's wish, a failback, an orderly stop.
    Moved,
    /// Its owner gave it away because a resource failed too often. Such changes are counted (Q197047).
    FailedOver,
    /// Its owner is gone, and this node takes it.
    Claimed,
}

/// One change of the cluster hive. Paths are relative to `HKLM\Cluster`, with backslashes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum DbChange {
    /// Make a key, and those above it.
    CreateKey(String),
    /// Remove a key and everything below it.
    DeleteKey(String),
    /// Set a value.
    SetValue {
        /// The key, made if it is not there.
        key: String,
        /// The value's name.
        name: String,
        /// Its data.
        data: DbData,
    },
    /// Remove a value.
    DeleteValue {
        /// The key.
        key: String,
        /// The value's name.
        name: String,
    },
}

/// Data of a value of the cluster hive: the kinds that the cluster database uses.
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
});
layout!(enum OwnerChange { 0 => Moved, 1 => FailedOver, 2 => Claimed, });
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

impl Update {
    /// Of its bytes.
    pub fn digest(&self) -> u64 {
        hash_bytes(&self.to_bytes())
    }
}
