//! This node's handling of the quorum disk: ownership, logging, and when the disk may be released.
//!
//! The owner hands the quorum to another node in three steps:
//!
//! - `release_disk` waits for the end of any regroup, has the log closed, and starts the release.
//! - `disk_offline` records that the disk is gone. This node still counts as the owner, but rejects
//!   all database changes.
//! - `group_moved` follows the global update that names the next owner. That node holds database
//!   changes back until `disk_mounted`.
//!
//! A regroup can come between any two steps, and the old owner may then win the disk back.

use super::{Phase, Service};
use crate::machines::config::QuorumKind;
use crate::machines::context::Context;
use crate::machines::wire::{ClusterError, DbChange, DiskId, GroupId, NodeId, errors};
use std::collections::VecDeque;
use std::sync::Arc;
use winstorm_base::SimTime;

/// This node's part in a move of the quorum disk.
#[derive(Clone, Debug, Default)]
pub(super) struct Handover {
    deferred_release: Option<DeferredRelease>,
    /// Whether this node has released the disk as the quorum owner. Cleared when the quorum's group
    /// moves to another node, or the disk is mounted here again.
    awaits_next_owner: bool,
    /// The time at which this node halts if it is still the quorum owner without holding the disk.
    deadline: Option<SimTime>,
}

/// A release of the quorum disk that waits for the end of a regroup.
#[derive(Clone, Debug)]
struct DeferredRelease {
    disk: DiskId,
    /// Whether the disk is dismounted first.
    orderly: bool,
}

impl Handover {
    #[inline]
    pub(super) fn is_release_deferred(&self) -> bool {
        self.deferred_release.is_some()
    }

    #[inline]
    pub(super) fn deadline(&self) -> Option<SimTime> {
        self.deadline
    }
}

/// The database changes on their way to the quorum log, which gets one update at a time.
///
/// Every entry is answered by exactly one call of `GlobalUpdates::logged`, unless the service ends.
#[derive(Clone, Debug, Default)]
pub(super) struct LogQueue {
    held: VecDeque<HeldLog>,
    /// Whether the quorum has yet to report the result of logging an update.
    is_logging: bool,
}

/// The changes of one global update that wait to be logged.
#[derive(Clone, Debug)]
struct HeldLog {
    sequence: u64,
    changes: Arc<[DbChange]>,
}

impl LogQueue {
    #[inline]
    pub(super) fn has_waiting(&self) -> bool {
        !self.held.is_empty()
    }
}

impl Service {
    /// Limits the time for which this node is the quorum owner without holding the disk, as during a
    /// move of the disk. Nothing keeps another node from forming a second cluster in that time.
    pub(super) fn watch_quorum_disk(&mut self, cx: &Context<'_>) {
        let must_hold = self.quorum.owner() == Some(cx.me) && !self.switches.fix_quorum;
        if must_hold && cx.config.quorum_disk().is_some_and(|disk| !self.disks.is_held(disk)) {
            // The limit leaves room for a regroup and its arbitration.
            let limit = cx.config.profile.arbitration_max * 2;
            self.handover.deadline.get_or_insert(cx.now.time + limit);
        } else {
            self.handover.deadline = None;
        }
    }

    /// Informs the components of the new quorum owner, which may be this node or `None`.
    pub(super) fn set_quorum_owner(&mut self, owner: Option<NodeId>, cx: &mut Context<'_>) {
        let is_acquired = owner == Some(cx.me) && self.quorum.owner() != owner;
        self.membership.set_quorum_owner(owner);
        self.quorum.set_owner(owner, cx);
        // A regroup during a move names the previous owner, although this node may have the disk by then.
        if is_acquired
            && let Some(disk) = cx.config.quorum_disk()
            && self.disks.stays_mounted(disk)
        {
            self.quorum.disk_online(disk, cx);
        }
        self.write_held_logs(cx);
        self.updates.set_quorum_owner(owner, cx);
    }

    /// Makes `to` the quorum owner if the group that has moved to that node contains the quorum
    /// resource.
    pub(super) fn group_moved(&mut self, group: GroupId, to: NodeId, cx: &mut Context<'_>) {
        let quorum_group = cx.config.quorum_resource().map(|resource| resource.group);

        // A node that has died in the meantime never gets the quorum. The holder named by the
        // regroup keeps it until a node claims the group.
        if quorum_group != Some(group) || !self.membership.members().contains(to) {
            return;
        }
        if to != cx.me {
            self.handover.awaits_next_owner = false;
        }
        self.set_quorum_owner(Some(to), cx);
        // This node may have won the disk back in a regroup while the group was moving to another
        // node.
        if let Some(disk) = cx.config.quorum_disk()
            && to != cx.me
            && self.disks.is_held(disk)
        {
            // The new owner does not wait for the release, so a renewal could take the disk from it.
            self.disks.yield_to_others(disk, cx);
            self.disks.give(disk, true, cx);
        }
    }

    /// After a regroup, hands the quorum to the node that owns the group containing the quorum
    /// resource.
    ///
    /// All members must have the same updates by then. Otherwise the winner of the regroup could hand
    /// the disk to a node that has already passed the group on, and no node would hold it.
    pub(super) fn quorum_follows_its_group(&mut self, cx: &mut Context<'_>) {
        let QuorumKind::Disk(resource) = cx.config.quorum else { return };
        if let Some(owner) = self.failover.owner_of_resource(resource)
            && let Some(group) = cx.config.quorum_resource().map(|resource| resource.group)
        {
            self.group_moved(group, owner, cx);
        }
    }

    /// Releases a disk.
    ///
    /// The quorum disk is not released until a running regroup has ended. The regroup may rely on
    /// this node having won the disk, and a release would let the next challenger win it too.
    pub(super) fn release_disk(&mut self, disk: DiskId, orderly: bool, cx: &mut Context<'_>) {
        if Some(disk) == cx.config.quorum_disk() && self.membership.is_in_regroup() {
            self.handover.deferred_release = Some(DeferredRelease { disk, orderly });
            return;
        }
        if self.quorum.prepare_release(disk, orderly, &self.database, cx) {
            self.disks.give(disk, orderly, cx);
        }
    }

    /// Releases the quorum disk if its release was postponed because of a regroup. Does nothing
    /// while the regroup is still running.
    pub(super) fn release_deferred_quorum(&mut self, cx: &mut Context<'_>) {
        if !self.membership.is_in_regroup()
            && let Some(DeferredRelease { disk, orderly }) = self.handover.deferred_release.take()
        {
            self.release_disk(disk, orderly, cx);
        }
    }

    /// Handles the completed release of a disk.
    pub(super) fn disk_offline(&mut self, disk: DiskId, cx: &mut Context<'_>) {
        let is_quorum = Some(disk) == cx.config.quorum_disk();
        if is_quorum && self.quorum.owner() == Some(cx.me) {
            self.handover.awaits_next_owner = true;
        }
        self.failover.disk_offline(disk, cx);
        if is_quorum {
            self.write_held_logs(cx);
        }
        if is_quorum && self.phase == Phase::ReleasingQuorum {
            self.finish_leaving(cx);
        }
    }

    /// Handles a disk that has come online on this node.
    pub(super) fn disk_mounted(&mut self, disk: DiskId, cx: &mut Context<'_>) {
        if Some(disk) == cx.config.quorum_disk() {
            self.handover.awaits_next_owner = false;
        }
        // The quorum accepts changes for its log only once it has begun to open the log.
        self.quorum.disk_online(disk, cx);
        self.write_held_logs(cx);
    }

    /// Logs the changes of the update `sequence`, after those that are already waiting.
    pub(super) fn log_changes(
        &mut self,
        sequence: u64,
        changes: Arc<[DbChange]>,
        cx: &mut Context<'_>,
    ) {
        self.log_queue.held.push_back(HeldLog { sequence, changes });
        self.write_held_logs(cx);
    }

    /// Handles the result of logging an update. The running dispatch goes on to log the next one.
    pub(super) fn logged(
        &mut self,
        sequence: u64,
        result: Result<(), ClusterError>,
        cx: &mut Context<'_>,
    ) {
        self.log_queue.is_logging = false;
        self.updates.logged(sequence, result, cx);
    }

    /// Fails all updates that wait to be logged, oldest first.
    pub(super) fn reject_held_logs(&mut self, cx: &mut Context<'_>) {
        for HeldLog { sequence, .. } in self.log_queue.held.drain(..) {
            self.updates.logged(sequence, Err(errors::NOT_ONLINE), cx);
        }
    }

    /// Writes the pending database changes to the quorum log.
    ///
    /// If this node owns the quorum, the changes wait until the log is open, because a change
    /// applied before it is logged could be lost.
    ///
    /// If this node has released the quorum disk but has not yet told the other nodes, the changes
    /// are rejected. The next update must be the one that names the new quorum owner.
    pub(super) fn write_held_logs(&mut self, cx: &mut Context<'_>) {
        // The results must come in order. And during a regroup, it is open whether a node is down.
        if self.log_queue.is_logging || self.membership.is_in_regroup() {
            return;
        }
        let mounted = cx.config.quorum_disk().is_none_or(|disk| self.disks.is_mounted(disk));
        let is_owner = self.quorum.owner() == Some(cx.me);
        if is_owner && !mounted && !self.switches.fix_quorum {
            if self.handover.awaits_next_owner {
                self.reject_held_logs(cx);
            }
            return;
        }
        if let Some(HeldLog { sequence, changes }) = self.log_queue.held.pop_front() {
            self.log_queue.is_logging = true;
            self.quorum.log(sequence, changes, &self.database, cx);
        }
    }

    /// Releases the quorum disk after the log has closed, as the last step of a graceful stop.
    pub(super) fn quorum_closed(&mut self, cx: &mut Context<'_>) {
        if !matches!(self.phase, Phase::Leaving | Phase::ReleasingQuorum) {
            return;
        }
        match cx.config.quorum_disk() {
            Some(disk) if self.disks.is_mounted(disk) => {
                self.phase = Phase::ReleasingQuorum;
                self.disks.give(disk, true, cx);
            }
            _ => self.finish_leaving(cx),
        }
    }

    pub(super) fn finish_leaving(&mut self, cx: &mut Context<'_>) {
        self.write_database(cx);
        self.membership.leave(cx);
        self.stopped(cx);
    }
}
