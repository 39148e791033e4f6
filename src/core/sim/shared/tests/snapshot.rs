//! Snapshots of a shared bus, with which tests compare the whole state of two buses.

use super::*;
use winstorm_base::SortedMap;

/// The state of a bus at one instant.
#[derive(PartialEq, Debug)]
pub(super) struct BusSnapshot {
    nodes: Vec<NodeSnapshot>,
    pub disks: Vec<DiskSnapshot>,
}

#[derive(PartialEq, Debug)]
struct NodeSnapshot {
    state: BusNodeState,
    powered: bool,
    /// Whether the node is up and connected to a working bus.
    on_bus: bool,
}

#[derive(PartialEq, Debug)]
pub(super) struct DiskSnapshot {
    signature: Signature,
    reserved_by: Option<Initiator>,
    last_mounter: Option<Initiator>,
    /// The mount phase of the volume on each node.
    pub phases: Vec<MountPhase>,
    /// The writes that wait in the nodes' caches.
    pub unwritten: Vec<volume::CachedWrite>,
    needs_check: bool,
    /// The content of each file on the disk, without cached writes.
    pub files: SortedMap<String, Vec<u8>>,
}

impl SharedBus {
    pub(super) fn snapshot(&self, now: SimTime) -> BusSnapshot {
        let initiators = || (0..self.nodes.len() as u8).map(Initiator);
        let nodes = initiators().zip(&self.nodes).map(|(id, &BusNode { state, powered, .. })| {
            NodeSnapshot { state, powered, on_bus: self.on_bus(id).is_ok() }
        });
        let disks = self.disks.iter().map(|disk| {
            let mounts = disk.slots.iter().filter_map(|slot| slot.mount.as_ref());
            let file = |name: String| (name.clone(), disk.platter.peek(&name));
            DiskSnapshot {
                signature: disk.signature,
                reserved_by: disk.reserved_by,
                last_mounter: disk.last_mounter,
                phases: initiators().map(|node| self.phase(node, disk.signature, now)).collect(),
                unwritten: mounts.flat_map(|mount| mount.cache.clone()).collect(),
                needs_check: self.needs_check(disk.signature, now),
                files: disk.platter.names("").into_iter().map(file).collect(),
            }
        });
        BusSnapshot { nodes: nodes.collect(), disks: disks.collect() }
    }
}
