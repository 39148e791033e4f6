//! Mounting, checking and dismounting volumes.
//!
//! | phase | begins | ends |
//! | --- | --- | --- |
//! | offline | | [`SharedBus::mount`] |
//! | mounting | `mount` | after [`BusParams::mount`], or when the disk is lost |
//! | checking | the volume needs a check, and the rule does not skip it | after [`BusParams::check_time`] |
//! | online | [`SharedBus::finish_mount`], called at the time that `mount` returned | dismount, or loss of the disk |
//!
//! A volume needs a check if the node that had it mounted crashed or lost the disk, if a media
//! error or a second writer damaged it, or if a file in its root or quorum folder is unreadable
//! (Q174617). A check applies its repairs at the end, so a node that crashes during the check
//! leaves the volume unchanged.

use super::{
    BusAnswer, BusEvent, BusParams, Chkdsk, FileAnswer, FileError, Initiator, MountError,
    MountPhase, MountRule, Mounted, ScsiError, SharedBus, Signature,
};
use crate::disk::SECTOR_BYTES;
use winstorm_base::{SimTime, SortedMap};

/// The file system state stored on the platter.
#[derive(Clone, Debug, Default)]
pub(super) struct Volume {
    pub(super) formatted: bool,
    pub(super) raw: bool,
    /// Whether the volume is marked as needing a check.
    pub(super) dirty: bool,
    pub(super) damage: VolumeDamage,
    /// The files with an unreadable sector, each with that sector's offset.
    pub(super) unreadable: SortedMap<String, u64>,
    /// The node that mounted the volume most recently, or `None` if it has never been mounted.
    user: Option<Initiator>,
    /// The time at which the dismount by `user` is durable, or `None` if there was no dismount.
    dismounted_at: Option<SimTime>,
}

/// The severity of file system damage.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) enum VolumeDamage {
    #[default]
    None,
    Minor,
    Major,
    /// A check cannot complete.
    Severe,
}

/// A node's mount of a volume, including its write cache.
#[derive(Clone, Debug, Default)]
pub(super) struct Mount {
    rule: MountRule,
    /// The time at which mounting completes, excluding any check.
    mounted_at: SimTime,
    /// The time at which the check completes, or `None` if there is no check.
    checked_at: Option<SimTime>,
    pub(super) online: bool,
    pub(super) cache: Vec<CachedWrite>,
    /// The time at which the cache is written back; meaningless while the cache is empty.
    pub(super) write_at: SimTime,
}

/// A write that waits in a node's cache.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct CachedWrite {
    pub(super) file: String,
    pub(super) offset: u64,
    pub(super) bytes: Vec<u8>,
}

impl SharedBus {
    /// Begins mounting the volume on a node that has reserved the disk.
    ///
    /// To complete the mount, call [`SharedBus::finish_mount`] at the time given in the returned
    /// answer. Until then, the node can still lose the disk, and [`SharedBus::abandon_mount`] can
    /// abort a running volume check.
    pub fn mount(
        &mut self,
        node: Initiator,
        disk: Signature,
        rule: MountRule,
        now: SimTime,
    ) -> BusAnswer<(), MountError> {
        self.on_deadline(now);
        let i = match self.mountable(node, disk) {
            Ok(i) => i,
            Err(why) => {
                let scsi = if let MountError::Scsi(why) = why { Some(why) } else { None };
                return BusAnswer { at: self.answer_at(scsi, now), result: Err(why) };
            }
        };
        let begin = self.answer_at(None, now).max(self.disks[i].platter.busy_until());
        let mounted_at = begin + self.params.mount;
        let state = &mut self.disks[i];
        if !state.volume.formatted {
            return BusAnswer { at: mounted_at, result: Err(MountError::NotFormatted) };
        }
        let check = state.volume.needs_check(&self.params, now) && !rule.skip_chkdsk;
        let capacity = state.platter.capacity();
        let checked_at = check.then(|| mounted_at + self.params.check_time(capacity));
        state.volume.record_mount(node, &self.params, now);
        state.last_mounter = Some(node);
        self.slot(i, node).mount = Some(Mount { rule, mounted_at, checked_at, ..Mount::default() });
        self.bus_changed();
        BusAnswer { at: checked_at.unwrap_or(mounted_at), result: Ok(()) }
    }

    fn mountable(&mut self, node: Initiator, disk: Signature) -> Result<usize, MountError> {
        let i = self.reach(node, disk).map_err(MountError::Scsi)?;
        self.check_reservation(i, node).map_err(MountError::Scsi)?;
        let state = &self.disks[i];
        if state.slots[usize::from(node.0)].mount.is_some() {
            return Err(MountError::Already);
        }
        if state.reserved_by == Some(node) { Ok(i) } else { Err(MountError::NotReserved) }
    }

    /// Completes a mount begun by [`SharedBus::mount`]: applies the result of the check and brings
    /// the volume online.
    ///
    /// # Errors
    ///
    /// Fails if the disk has been lost, if the rule requires a clean volume and the check did not
    /// produce one, or if the mount has not finished yet.
    pub fn finish_mount(
        &mut self,
        node: Initiator,
        disk: Signature,
        now: SimTime,
    ) -> Result<Mounted, MountError> {
        self.on_deadline(now);
        let i = self.index(disk).ok_or(MountError::Scsi(ScsiError::NoSuchDisk))?;
        let Some(mount) = &self.slot(i, node).mount else { return Err(MountError::GivenUp) };
        let rule = mount.rule;
        let checked = mount.checked_at.is_some();
        if mount.phase(now) < MountPhase::Mounted {
            return Err(MountError::NotYet);
        }
        if let Err(why) = self.admit(i, node) {
            self.lose_mount(i, node, now);
            return Err(MountError::Scsi(why));
        }
        let state = &mut self.disks[i];
        state.platter.settle(now);
        let check = checked.then(|| state.volume.check());
        if let Some(status) = check {
            if status.leaves_clean() {
                for (file, offset) in std::mem::take(&mut state.volume.unreadable) {
                    // The bad sector is replaced by an empty one.
                    let len = state.platter.len_of(&file).saturating_sub(offset);
                    let zeros = vec![0; len.min(SECTOR_BYTES as u64) as usize];
                    state.platter.write_raw(&file, offset, &zeros);
                }
            }
            self.events.push(BusEvent::Checked { node, status });
            if !status.leaves_clean() && rule.conditional_mount {
                self.disks[i].volume.record_dismount(node, now);
                self.slot(i, node).mount = None;
                return Err(MountError::CheckFailed(status));
            }
        }
        self.mount_mut(i, node).online = true;
        Ok(Mounted { check, dirty: self.disks[i].volume.dirty })
    }

    /// Takes the volume offline gracefully. The cache is flushed, and the volume is clean at the
    /// time of the response. The reservation remains until [`SharedBus::release`] is called.
    pub fn dismount(&mut self, node: Initiator, disk: Signature, now: SimTime) -> FileAnswer {
        self.on_deadline(now);
        let is_online = |&i: &usize| self.phase_at(i, node, now) == MountPhase::Online;
        let Some(i) = self.index(disk).filter(is_online) else {
            self.abandon_mount(node, disk, now);
            return BusAnswer { at: now, result: Err(FileError::NotMounted) };
        };
        if self.disks[i].volume.raw && self.params.quirks.raw_not_dismounted {
            self.lose_mount(i, node, now);
            self.disks[i].volume.record_dismount(node, now);
            return BusAnswer { at: self.answer_at(None, now), result: Ok(()) };
        }
        let written = self.access(i, node, now).map_err(FileError::Lost);
        if let Err(why) = written.and_then(|()| self.drain(i, node, now)) {
            self.lose_mount(i, node, now);
            return BusAnswer { at: self.answer_at(None, now), result: Err(why) };
        }
        let state = &mut self.disks[i];
        if state.last_mounter == Some(node) {
            // Open databases write through their own handles, so submit their writes and end their
            // leases.
            state.platter.submit(now);
            state.platter.end_leases();
        }
        let at = state.platter.occupy(now, self.params.command);
        state.volume.record_dismount(node, at);
        self.slot(i, node).mount = None;
        BusAnswer { at, result: Ok(()) }
    }

    /// Abandons the volume without a dismount, as when the cluster service has stopped or a check
    /// has timed out. Cached writes are lost, a running check ends as [`Chkdsk::Aborted`], and the
    /// volume stays dirty.
    pub fn abandon_mount(&mut self, node: Initiator, disk: Signature, now: SimTime) {
        self.on_deadline(now);
        let Some(i) = self.index(disk) else { return };
        let phase = self.phase_at(i, node, now);
        if phase == MountPhase::Checking {
            let status = Chkdsk::Aborted;
            self.events.push(BusEvent::Checked { node, status });
        }
        if phase == MountPhase::Online && self.params.quirks.loser_breaks_reservation {
            // With this driver the file system is not stopped, so it still flushes its cache.
            let _ = self.write_cache(i, node, now);
        }
        self.lose_mount(i, node, now);
    }

    /// Returns the mount phase of `disk` on `node`.
    #[cfg(test)]
    pub(crate) fn phase(&self, node: Initiator, disk: Signature, now: SimTime) -> MountPhase {
        self.index(disk).map_or(MountPhase::Offline, |i| self.phase_at(i, node, now))
    }

    /// Returns `true` if the next mount would check the volume.
    pub fn needs_check(&self, disk: Signature, now: SimTime) -> bool {
        self.index(disk).is_some_and(|i| self.disks[i].volume.needs_check(&self.params, now))
    }

    pub(super) fn phase_at(&self, i: usize, node: Initiator, now: SimTime) -> MountPhase {
        let mount = &self.disks[i].slots[usize::from(node.0)].mount;
        mount.as_ref().map_or(MountPhase::Offline, |mount| mount.phase(now))
    }

    /// Ends the node's mount abruptly. Its cached writes are lost (event 26).
    pub(super) fn lose_mount(&mut self, i: usize, node: Initiator, now: SimTime) {
        let Some(mount) = self.slot(i, node).mount.take() else { return };
        for write in mount.cache {
            self.lost_write(node, write.file, write.bytes.len());
        }
        if self.disks[i].last_mounter == Some(node) {
            self.disks[i].volume.record_node_loss(node, now);
            self.end_leases(i, node);
        }
    }

    /// Revokes all leases for direct access to the disk at index `i`.
    ///
    /// Any leased writes that have not yet been queued on the device are discarded and reported as
    /// lost writes of `node`.
    pub(super) fn end_leases(&mut self, i: usize, node: Initiator) {
        let bytes = self.disks[i].platter.end_leases();
        if bytes > 0 {
            self.lost_write(node, String::new(), bytes);
        }
    }

    pub(super) fn lost_write(&mut self, node: Initiator, file: String, bytes: usize) {
        self.events.push(BusEvent::LostDelayedWrite { node, file, bytes: bytes as u32 });
    }
}

impl Volume {
    pub(super) fn new(formatted: bool, raw: bool) -> Volume {
        Volume { formatted, raw, ..Volume::default() }
    }

    /// Returns `true` if the volume was mounted and has not been durably dismounted by `now`.
    fn left_open(&self, now: SimTime) -> bool {
        self.user.is_some() && self.dismounted_at.is_none_or(|at| now < at)
    }

    pub(super) fn needs_check(&self, params: &BusParams, now: SimTime) -> bool {
        let is_checked_at_mount = |file: &str| match file.split_once(['\\', '/']) {
            None => true,
            Some((folder, _)) => folder.eq_ignore_ascii_case(&params.quorum_folder),
        };
        self.dirty
            || self.damage > VolumeDamage::None
            || (self.left_open(now) && !params.recovers_by_log)
            || self.unreadable.keys().any(|file| is_checked_at_mount(file))
    }

    /// Records that `node` has begun to mount the volume.
    fn record_mount(&mut self, node: Initiator, params: &BusParams, now: SimTime) {
        self.dirty |= self.left_open(now) && !params.recovers_by_log;
        (self.user, self.dismounted_at) = (Some(node), None);
    }

    /// Records that the dismount by `node` is durable at `at`.
    fn record_dismount(&mut self, node: Initiator, at: SimTime) {
        if self.user == Some(node) {
            self.dismounted_at = Some(at);
        }
    }

    /// Records that `node` has lost access to the volume. If the node's dismount has not reached
    /// the disk by `now`, the volume stays marked as in use.
    pub(super) fn record_node_loss(&mut self, node: Initiator, now: SimTime) {
        if self.user == Some(node) {
            self.dismounted_at = self.dismounted_at.filter(|&at| at <= now);
        }
    }

    /// Marks the volume as damaged by a second writer.
    pub(super) fn record_second_writer(&mut self) {
        self.dirty = true;
        self.damage = self.damage.max(VolumeDamage::Major);
    }

    fn check(&mut self) -> Chkdsk {
        let status = match self.damage {
            VolumeDamage::Severe => return Chkdsk::Incomplete,
            VolumeDamage::Major => Chkdsk::MajorFixed,
            VolumeDamage::Minor => Chkdsk::MinorFixed,
            VolumeDamage::None if !self.unreadable.is_empty() => Chkdsk::MinorFixed,
            VolumeDamage::None => Chkdsk::Clean,
        };
        (self.dirty, self.damage) = (false, VolumeDamage::None);
        status
    }
}

impl Mount {
    fn phase(&self, now: SimTime) -> MountPhase {
        match self.checked_at {
            _ if self.online => MountPhase::Online,
            _ if now < self.mounted_at => MountPhase::Mounting,
            Some(end) if now < end => MountPhase::Checking,
            _ => MountPhase::Mounted,
        }
    }

    /// Returns the write-back time, or `None` if the cache is empty.
    pub(super) fn cache_due(&self) -> Option<SimTime> {
        (!self.cache.is_empty()).then_some(self.write_at)
    }

    /// Postpones an overdue write-back to `now`, after the node was paused.
    pub(super) fn delay_cache(&mut self, now: SimTime) {
        self.write_at = self.write_at.max(now);
    }
}
