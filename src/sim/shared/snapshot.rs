//! Comparable snapshots of a shared bus, for tests and for display.

use super::{BusNodeState, Initiator, MountPhase, SharedBus, Signature};
use std::collections::BTreeMap;
use winstorm_base::{SimTime, hash_bytes};

/// The state of a bus at one instant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BusSnapshot {
    /// The nodes, indexed by initiator.
    pub nodes: Vec<BusNodeSnapshot>,
    /// The disks, in order of position.
    pub disks: Vec<DiskSnapshot>,
}

/// The state of a node on a bus.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct BusNodeSnapshot {
    /// Whether the node's operating system is up, even if paused.
    pub up: bool,
    /// Whether the node is paused.
    pub paused: bool,
    /// Whether the node has power.
    pub powered: bool,
    /// Whether the node is up and connected to a working bus.
    pub on_bus: bool,
}

/// The state of a disk on a bus.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DiskSnapshot {
    /// The signature that identifies the disk.
    pub signature: Signature,
    /// The node that holds the reservation, if any.
    pub reserved_by: Option<Initiator>,
    /// The node that mounted the volume last, if any.
    pub last_mounter: Option<Initiator>,
    /// The nodes on which the volume is mounted or being mounted, each with its mount phase.
    pub phases: Vec<(Initiator, MountPhase)>,
    /// The nodes that have cached writes for this disk, each with the number of bytes not yet
    /// written.
    pub unwritten: Vec<(Initiator, usize)>,
    /// Whether the next mount would check the volume.
    pub needs_check: bool,
    /// A hash of each file's content on the disk, by file name. Cached writes are not included.
    pub files: BTreeMap<String, u64>,
}

impl SharedBus {
    /// Returns a snapshot of the bus at `now`.
    pub fn snapshot(&self, now: SimTime) -> BusSnapshot {
        let nodes = self.nodes.iter().enumerate().map(|(n, node)| BusNodeSnapshot {
            up: node.state != BusNodeState::Down,
            paused: node.state == BusNodeState::Paused,
            powered: node.powered,
            on_bus: self.on_bus(Initiator(n as u8)).is_ok(),
        });
        let nodes = nodes.collect();
        let disks = (0..self.disks.len()).map(|i| self.disk_snapshot(i, now)).collect();
        BusSnapshot { nodes, disks }
    }

    fn disk_snapshot(&self, i: usize, now: SimTime) -> DiskSnapshot {
        let disk = &self.disks[i];
        let nodes = || (0..self.nodes.len()).map(|n| Initiator(n as u8));
        let phases = nodes().map(|node| (node, self.phase_at(i, node, now)));
        let unwritten = nodes().zip(&disk.slots).filter_map(|(node, slot)| {
            let cache = &slot.mount.as_ref()?.cache;
            let bytes = cache.iter().map(|write| write.bytes.len()).sum();
            (!cache.is_empty()).then_some((node, bytes))
        });
        let names = disk.platter.names("").into_iter();
        let files = names.map(|name| {
            let hash = hash_bytes(&disk.platter.peek(&name));
            (name, hash)
        });
        DiskSnapshot {
            signature: disk.signature,
            reserved_by: disk.reserved_by,
            last_mounter: disk.last_mounter,
            phases: phases.filter(|&(_, phase)| phase != MountPhase::Offline).collect(),
            unwritten: unwritten.collect(),
            needs_check: self.needs_check(disk.signature, now),
            files: files.collect(),
        }
    }
}
