//! SCSI reservations: reserve, release, reset and preempt (KB 309186).
//!
//! A reservation is stored in the disk, not in the node, so it survives a crash of its holder. It
//! ends when the holder releases it, when any node sends a reset or preempts it, or when the disk loses
//! power. Commands take effect in call order.

use super::{
    BusAnswer, BusEvent, BusNodeState, Initiator, ResetScope, ScsiError, SharedBus, Signature,
};
use winstorm_base::SimTime;

impl SharedBus {
    /// Reserves `disk` for `node`, or renews the reservation. If the request is refused, the node
    /// also loses access to the disk's volume; see [`FileError`].
    ///
    /// [`FileError`]: super::FileError::Lost
    pub fn reserve(&mut self, node: Initiator, disk: Signature, now: SimTime) -> BusAnswer<()> {
        self.on_deadline(now);
        let result = self.reach(node, disk).and_then(|i| self.claim(i, node));
        if let Err(why) = result
            && let Some(i) = self.index(disk)
        {
            self.refused(i, node, why, now);
        }
        self.answer(result, now)
    }

    /// Releases a reservation. Releasing a disk that the node does not hold has no effect and is
    /// not an error (SCSI-2 9.2.12).
    pub fn release(&mut self, node: Initiator, disk: Signature, now: SimTime) -> BusAnswer<()> {
        self.on_deadline(now);
        let result = self.reach(node, disk).map(|i| {
            let disk = &mut self.disks[i];
            disk.reserved_by = disk.reserved_by.filter(|&holder| holder != node);
        });
        self.answer(result, now)
    }

    /// Resets the bus or one disk, clearing every reservation in that scope regardless of its
    /// holder. Other commands are delayed until the reset completes. A reset does not reach a disk from
    /// which the node is cut off.
    pub fn reset(&mut self, node: Initiator, scope: ResetScope, now: SimTime) -> BusAnswer<()> {
        self.on_deadline(now);
        let (reachable, disk) = match scope {
            ResetScope::Bus => (self.on_bus(node), None),
            ResetScope::Target(disk) => (self.reach(node, disk).map(drop), self.index(disk)),
        };
        // A failed disk still accepts a reset.
        if !matches!(reachable, Ok(()) | Err(ScsiError::Failed)) {
            return self.answer(reachable, now);
        }
        let targets = disk.map_or(0..self.disks.len(), |i| i..i + 1);
        let time = self.params.reset + self.params.reset_per_disk * targets.len() as u64;
        let until = self.busy_until.max(now) + time;
        if scope == ResetScope::Bus {
            self.busy_until = until;
        }
        let (own, mut dropped) = (usize::from(node.0), 0);
        for disk in self.disks[targets].iter_mut().filter(|disk| !disk.slots[own].is_cut_off) {
            dropped += u32::from(disk.reserved_by.take().is_some());
            disk.platter.stall(until);
        }
        self.record_reset(node, dropped);
        BusAnswer { at: until, result: Ok(()) }
    }

    /// Takes the reservation of `disk` away from its holder, as the preemption of a SCSI-3 persistent
    /// reservation does. Unlike a reset, it delays no other command.
    pub fn preempt(&mut self, node: Initiator, disk: Signature, now: SimTime) -> BusAnswer<()> {
        self.on_deadline(now);
        let result = self.reach(node, disk).map(|i| self.disks[i].reserved_by = None);
        self.answer(result, now)
    }

    /// Records a reset and emits its event.
    pub(super) fn record_reset(&mut self, by: Initiator, dropped: u32) {
        self.resets += 1;
        let slots = self.disks.iter_mut().map(|disk| &mut disk.slots[usize::from(by.0)]);
        slots.filter(|slot| !slot.is_cut_off).for_each(|slot| slot.last_reset = self.resets);
        self.events.push(BusEvent::Reset { by, dropped });
    }

    /// Returns `true` if `disk` tells `node` of another node's reset that is more recent than its own.
    ///
    /// A real node can know this because a SCSI device reports each reset to every node with a unit
    /// attention condition (SCSI-2 7.9).
    pub fn is_disturbed(&self, node: Initiator, disk: Signature) -> bool {
        let slots = self.reach(node, disk).map_or(&[][..], |i| &self.disks[i].slots);
        slots.iter().any(|other| other.last_reset > slots[usize::from(node.0)].last_reset)
    }

    /// Tests whether `node` may use the disk now, like a "test unit ready" command or a read of the
    /// partition table.
    pub fn test(&mut self, node: Initiator, disk: Signature, now: SimTime) -> BusAnswer<()> {
        self.on_deadline(now);
        let result = self.reach(node, disk).and_then(|i| self.check_reservation(i, node));
        self.answer(result, now)
    }

    /// Returns the disks that `node` can reach, in order of position.
    #[cfg(test)]
    pub(crate) fn visible(&self, node: Initiator) -> Vec<Signature> {
        self.signatures().filter(|&disk| self.reach(node, disk).is_ok()).collect()
    }

    /// Returns the node that holds the reservation on `disk`, if any.
    #[cfg(test)]
    pub(crate) fn holder(&self, disk: Signature) -> Option<Initiator> {
        self.index(disk).and_then(|i| self.disks[i].reserved_by)
    }

    /// Returns the disk's index if `node` can reach it.
    #[inline]
    pub(super) fn reach(&self, node: Initiator, disk: Signature) -> Result<usize, ScsiError> {
        self.on_bus(node)?;
        let i = self.index(disk).ok_or(ScsiError::NoSuchDisk)?;
        let bound = self.params.quirks.disks_max.unwrap_or(usize::MAX);
        let state = &self.disks[i];
        let slot = &state.slots[usize::from(node.0)];
        if !state.cable || i >= bound || slot.lost || slot.is_cut_off {
            return Err(ScsiError::NoSuchDisk);
        }
        if state.failed { Err(ScsiError::Failed) } else { Ok(i) }
    }

    /// Checks that `node` is up and connected to a working bus.
    #[inline]
    pub(super) fn on_bus(&self, node: Initiator) -> Result<(), ScsiError> {
        let is_terminated =
            |node: &super::BusNode| !node.terminates || (node.powered && node.cable);
        let state = &self.nodes[usize::from(node.0)];
        if state.state == BusNodeState::Down {
            return Err(ScsiError::NodeDown);
        }
        let works = state.cable && !self.unterminated && self.nodes.iter().all(is_terminated);
        if works { Ok(()) } else { Err(ScsiError::BusDown) }
    }

    /// Checks that no other node has reserved the disk at index `i`.
    #[inline]
    pub(super) fn check_reservation(&self, i: usize, node: Initiator) -> Result<(), ScsiError> {
        if self.disks[i].reserved_by.is_none_or(|holder| holder == node) {
            return Ok(());
        }
        Err(ScsiError::Conflict)
    }

    /// Returns `true` if `node` has the volume mounted but another node has mounted it since.
    #[inline]
    pub(super) fn is_stale(&self, i: usize, node: Initiator) -> bool {
        let disk = &self.disks[i];
        disk.slots[usize::from(node.0)].mount.is_some() && disk.last_mounter != Some(node)
    }

    /// Checks that `node` may use the disk at index `i`.
    ///
    /// Fails if the node cannot reach the disk, or if another node has reserved the disk. Also
    /// fails if the node's mount is stale, which means that another node has mounted the volume
    /// more recently.
    pub(super) fn admit(&self, i: usize, node: Initiator) -> Result<(), ScsiError> {
        let signature = self.disks[i].signature;
        self.reach(node, signature).and_then(|i| self.check_reservation(i, node))?;
        self.check_not_stale(i, node)
    }

    #[inline]
    fn check_not_stale(&self, i: usize, node: Initiator) -> Result<(), ScsiError> {
        let quirks = &self.params.quirks;
        let blind = quirks.stale_mounts_go_on || quirks.loser_breaks_reservation;
        if self.is_stale(i, node) && !blind { Err(ScsiError::Conflict) } else { Ok(()) }
    }

    fn claim(&mut self, i: usize, node: Initiator) -> Result<(), ScsiError> {
        self.check_reservation(i, node)?;
        self.check_not_stale(i, node)?;
        let disk = &mut self.disks[i];
        disk.reserved_by = Some(node);
        if let Some(last) = disk.last_mounter.filter(|&last| last != node) {
            self.end_leases(i, last);
        }
        Ok(())
    }

    /// Handles the failure of an attempt by `node` to reserve the disk at index `i`.
    ///
    /// The node loses its mount of the volume. With the `loser_breaks_reservation` quirk, the mount
    /// survives a reservation conflict.
    fn refused(&mut self, i: usize, node: Initiator, why: ScsiError, now: SimTime) {
        // Under the quirk, the losing node's file system does not notice and keeps running.
        if why != ScsiError::Conflict || !self.params.quirks.loser_breaks_reservation {
            self.lose_mount(i, node, now);
        }
    }

    /// Returns the time at which the response to a command issued at `now` arrives. `failed` is the
    /// command's error, if any, which affects how long the response takes.
    #[inline]
    pub(super) fn answer_at(&self, failed: Option<ScsiError>, now: SimTime) -> SimTime {
        match failed {
            Some(ScsiError::NodeDown) => now,
            Some(ScsiError::BusDown | ScsiError::NoSuchDisk) => now + self.params.selection_timeout,
            _ => self.busy_until.max(now) + self.params.command,
        }
    }

    #[inline]
    fn answer(&self, result: Result<(), ScsiError>, now: SimTime) -> BusAnswer<()> {
        BusAnswer { at: self.answer_at(result.err(), now), result }
    }
}
