//! The effects of a node's lifecycle on the bus.
//!
//! | transition | reservation | volume | writes not yet on the platter |
//! | --- | --- | --- | --- |
//! | shutdown | kept until released | dismounted | written |
//! | crash | kept | dirty | each kept or dropped as a whole |
//! | power cut | kept; a terminating adapter takes the bus down | dirty | kept, dropped or torn |
//! | pause | kept | unchanged | remain in the cache |

use super::{BootReport, BusNodeState, Initiator, ResetScope, SharedBus, Signature};
use crate::disk::DiskLossReport;
use crate::host_state::StopKind;
use winstorm_base::{RngStream, SimTime};

impl SharedBus {
    /// Boots a node with no volumes mounted. Does nothing unless the node is down.
    pub fn boot(&mut self, node: Initiator, now: SimTime) -> BootReport {
        self.on_deadline(now);
        let state = &mut self.nodes[usize::from(node.0)];
        if state.state != BusNodeState::Down {
            return BootReport::default();
        }
        (state.state, state.powered) = (BusNodeState::Up, true);
        self.bus_changed();
        let mut report = BootReport::default();
        if self.params.quirks.bios_resets_bus {
            report.reset = self.reset(node, ResetScope::Bus, now).result.is_ok();
        }
        if let Some(boots_max) = self.params.quirks.array_lost_after_boots {
            report.arrays_lost = self.count_boot_conflicts(node, boots_max);
        }
        report
    }

    /// Simulates a driver defect in which a booting node mishandles disks that another node has
    /// reserved (Q195636).
    ///
    /// Counts one conflict for each such disk. After `boots_max` conflicts on a disk, the node
    /// loses that disk permanently. Returns the disks lost at this boot.
    fn count_boot_conflicts(&mut self, node: Initiator, boots_max: u32) -> Vec<Signature> {
        let mut lost = Vec::new();
        for i in 0..self.disks.len() {
            let signature = self.disks[i].signature;
            if self.reach(node, signature).is_ok() && self.check_reservation(i, node).is_err() {
                let slot = self.slot(i, node);
                slot.boot_conflicts += 1;
                if slot.boot_conflicts >= boots_max {
                    slot.lost = true;
                    lost.push(signature);
                }
            }
        }
        lost
    }

    /// Stops a node in the way given by `how`. If the node is already down, the only possible
    /// effect is that it loses power.
    ///
    /// `rng` decides which of the node's writes that were not yet durable are kept, dropped or
    /// torn. Returns a report for each disk that had such writes.
    pub fn stop(
        &mut self,
        node: Initiator,
        how: StopKind,
        now: SimTime,
        rng: &mut RngStream,
    ) -> Vec<(Signature, DiskLossReport)> {
        self.on_deadline(now);
        if self.nodes[usize::from(node.0)].state == BusNodeState::Down {
            self.nodes[usize::from(node.0)].powered &= how == StopKind::Crash;
            self.bus_changed();
            return Vec::new();
        }
        // A wipe affects only the node's local disk; for shared disks it is a power cut.
        let loss = if how == StopKind::Wipe { StopKind::PowerCut } else { how }.disk_loss();
        let mut reports = Vec::new();
        for i in 0..self.disks.len() {
            if how == StopKind::ShutDown {
                // The dismount fails for every disk that the node does not have online.
                let _ = self.dismount(node, self.disks[i].signature, now);
            }
            self.slot(i, node).mount = None;
            let disk = &mut self.disks[i];
            // The operations in the platter's queue belong to the node that mounted the volume
            // last.
            if disk.last_mounter == Some(node)
                && let Some(loss) = loss
            {
                disk.volume.record_node_loss(node, now);
                let report = disk.platter.apply_loss(loss, now, rng);
                if report != DiskLossReport::default() {
                    reports.push((disk.signature, report));
                }
                disk.platter.end_leases();
                disk.platter.stall(self.busy_until);
            }
        }
        let state = &mut self.nodes[usize::from(node.0)];
        (state.state, state.powered) = (BusNodeState::Down, how == StopKind::Crash);
        self.bus_changed();
        reports
    }

    /// Returns each disk's platter, with the node that mounted its volume most recently.
    pub fn platters(&self) -> impl Iterator<Item = (&crate::disk::Disk, Option<Initiator>)> {
        self.disks.iter().map(|disk| (&disk.platter, disk.last_mounter))
    }

    /// Pauses a node, so that its cache is not written. Its adapter still terminates the bus.
    pub fn pause(&mut self, node: Initiator, now: SimTime) {
        self.on_deadline(now);
        let state = &mut self.nodes[usize::from(node.0)].state;
        if *state == BusNodeState::Up {
            *state = BusNodeState::Paused;
        }
    }

    /// Resumes a paused node, making its overdue cache writes due immediately.
    pub fn resume(&mut self, node: Initiator, now: SimTime) {
        self.on_deadline(now);
        let n = usize::from(node.0);
        if self.nodes[n].state != BusNodeState::Paused {
            return;
        }
        self.nodes[n].state = BusNodeState::Up;
        for slot in self.disks.iter_mut().map(|disk| &mut disk.slots[n]) {
            if let Some(mount) = &mut slot.mount {
                mount.delay_cache(now);
            }
        }
        self.next_due = SimTime::ZERO;
    }

    /// Updates disk reachability after a change in connectivity.
    pub(super) fn bus_changed(&mut self) {
        for disk in &self.disks {
            let unreachable =
                disk.last_mounter.is_some_and(|node| self.reach(node, disk.signature).is_err());
            disk.platter.set_unreachable(unreachable);
        }
    }
}
