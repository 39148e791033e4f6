//! The `World` methods that concern all the disks of a host: its own, and the shared disks that it
//! has mounted.

use super::World;
use crate::disk::{Disk, DiskPlace, DiskWrite, PendingWrites, WriteLog};
use crate::host_state::HostId;

impl World {
    /// Starts or stops recording the writes to all disks, for [`World::take_disk_writes`].
    /// Recording does not affect the run.
    pub fn watch_disks(&mut self, is_on: bool) {
        if is_on != self.write_log.is_some() {
            self.write_log = is_on.then(WriteLog::default);
            self.for_each_disk(|place, disk| disk.watch(place, self.write_log.as_ref()));
        }
    }

    pub(crate) fn for_each_disk(&self, mut visit: impl FnMut(DiskPlace, &Disk)) {
        for (h, host) in self.hosts.iter().enumerate() {
            if let Some(disk) = host.disk() {
                visit(DiskPlace::Local(h), disk);
            }
        }
        for (number, attached) in self.buses.iter().enumerate() {
            for (index, (disk, _)) in attached.bus.platters().enumerate() {
                visit(DiskPlace::Shared(number, index), disk);
            }
        }
    }

    /// Removes and returns the writes that were submitted since the last call, each with its host.
    pub fn take_disk_writes(&self) -> Vec<(HostId, DiskWrite)> {
        let Some(log) = &self.write_log else { return Vec::new() };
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
