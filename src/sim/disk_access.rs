//! The `World` methods that concern all the disks of a host: its own, and the shared disks that it
//! has mounted.

use super::disk::{DiskPlace, DiskWrite, PendingWrites, WriteLog};
use super::world::World;
use crate::hosts::state::HostId;

impl World {
    /// Starts recording the writes to all disks, for [`World::take_disk_writes`]. Recording does not
    /// affect the run.
    pub fn watch_disks(&mut self) {
        let log = self.shared_mut::<WriteLog>().clone();
        for (h, host) in self.hosts.iter().enumerate() {
            if let Some(disk) = host.disk() {
                disk.watch(DiskPlace::Local(h), &log);
            }
        }
        for (number, attached) in self.buses.iter().enumerate() {
            for (index, (disk, _)) in attached.bus.platters().enumerate() {
                disk.watch(DiskPlace::Shared(number, index), &log);
            }
        }
    }

    /// Removes and returns the writes that were submitted since the last call, each with its host.
    pub fn take_disk_writes(&self) -> Vec<(HostId, DiskWrite)> {
        let Some(log) = self.shared::<WriteLog>() else { return Vec::new() };
        let writer = |place| match place {
            DiskPlace::Local(h) => Some(HostId(h as u32)),
            DiskPlace::Shared(number, index) => {
                let attached = &self.buses[number];
                let node = attached.bus.platters().nth(index)?.1?;
                Some(attached.hosts[usize::from(node.0)])
            }
        };
        log.entries().drain(..).filter_map(|(place, write)| Some((writer(place)?, write))).collect()
    }

    /// Sets what stopping the host `id` does to its writes that are not yet durable. With `None`,
    /// the outcome of each write is random.
    pub fn set_pending_writes(&self, id: HostId, outcome: Option<PendingWrites>) {
        let host = self.host(id);
        let bus = host.system().and_then(|system| system.bus);
        let shared = bus.iter().flat_map(|&(number, _)| self.buses[number].bus.platters());
        let disks = host.disk().into_iter().chain(shared.map(|(disk, _)| disk));
        disks.for_each(|disk| disk.set_pending_writes(outcome));
    }
}
