//! The quorum's disk on this node: who holds it, what is logged on it, when it may be given back.

use super::{NodeService, ServicePhase};
use crate::step::Turn;
use crate::wire::errors;
use crate::{DiskId, GroupId, NodeId, QuorumKind};

impl NodeService {
    /// Another node holds the quorum from now on, or this one, or nobody.
    pub(super) fn set_quorum_owner(&mut self, owner: Option<NodeId>, step: &mut Turn<'_>) {
        self.quorum_given &= owner == Some(step.me);
        self.membership.quorum_owner(owner);
        self.quorum.set_owner(owner, step);
        self.write_held_logs(step);
        self.updates.set_quorum_owner(owner, step);
    }

    /// Whoever owns the group of the quorum resource holds the quorum.
    pub(super) fn group_moved(&mut self, group: GroupId, to: NodeId, step: &mut Turn<'_>) {
        let its_group = step.config.quorum_resource().map(|resource| resource.group);
        // One that died meanwhile never gets it: the regroup has named who holds the quorum until somebody
        // claims the group.
        if its_group != Some(group) || !self.membership.members().contains(to) {
            return;
        }
        self.set_quorum_owner(Some(to), step);
        // It may have won the disk back, in a regroup, while its group was on the way to another node.
        if let Some(disk) = step.config.quorum_disk()
            && to != step.me
            && self.disks.is_held(disk)
        {
            self.disks.give(disk, true, step);
        }
    }

    /// A regroup has ended, and `holder` has won the quorum. If its group was given to another node by an
    /// update that was applied before, the quorum goes where its group is.
    pub(super) fn quorum_follows_its_group(&mut self, holder: Option<NodeId>, step: &mut Turn<'_>) {
        let QuorumKind::Disk(resource) = step.config.quorum else { return };
        let owner = self.failover.owner_of_resource(resource);
        if let Some(owner) = owner.filter(|owner| Some(*owner) != holder)
            && let Some(group) = step.config.quorum_resource().map(|resource| resource.group)
        {
            self.group_moved(group, owner, step);
        }
    }

    /// A disk is to be given up. The quorum's stays while a regroup runs: the regroup may rest on this node
    /// having won it, and whoever challenges for it next would win too.
    pub(super) fn give_disk(&mut self, disk: DiskId, orderly: bool, step: &mut Turn<'_>) {
        if Some(disk) == step.config.quorum_disk() && self.membership.is_in_regroup() {
            self.quorum_give = Some(orderly);
            return;
        }
        if self.quorum.before_give(disk, orderly, &self.database, step) {
            self.disks.give(disk, orderly, step);
        }
    }

    /// Gives up the quorum's disk if that had to wait for a regroup, and it is over.
    pub(super) fn give_quorum_at_last(&mut self, step: &mut Turn<'_>) {
        if self.quorum_give.is_some()
            && !self.membership.is_in_regroup()
            && let (Some(orderly), Some(disk)) =
                (self.quorum_give.take(), step.config.quorum_disk())
        {
            self.give_disk(disk, orderly, step);
        }
    }

    /// A disk has been given back.
    pub(super) fn disk_offline(&mut self, disk: DiskId, step: &mut Turn<'_>) {
        let is_quorum = Some(disk) == step.config.quorum_disk();
        self.quorum_given |= is_quorum && self.quorum.owner() == Some(step.me);
        self.failover.disk_offline(disk, step);
        if is_quorum {
            self.write_held_logs(step);
        }
        if is_quorum && self.giving_quorum {
            self.left(step);
        }
    }

    /// Changes go into the log once this node, if it is the one that holds the quorum, has opened it: a
    /// change that is applied before it is logged could be lost. One that has given the disk back, and has
    /// not yet brought the news to the others, refuses them: its successor is to be named by the next update.
    pub(super) fn write_held_logs(&mut self, step: &mut Turn<'_>) {
        let mounted = step.config.quorum_disk().is_none_or(|disk| self.disks.is_mounted(disk));
        let is_owner = self.quorum.owner() == Some(step.me);
        if is_owner && !mounted && !self.switches.fix_quorum {
            while self.quorum_given
                && let Some((sequence, _)) = self.held_logs.pop_front()
            {
                let refused = Err(errors::NOT_ONLINE);
                self.updates.logged(sequence, refused, step);
            }
            return;
        }
        while let Some((sequence, changes)) = self.held_logs.pop_front() {
            self.quorum.log(sequence, &changes, &self.database, step);
        }
    }

    /// The log is closed: the last step of an orderly stop gives the disk back.
    pub(super) fn quorum_closed(&mut self, step: &mut Turn<'_>) {
        if self.phase != ServicePhase::Leaving {
            return;
        }
        match step.config.quorum_disk() {
            Some(disk) if self.disks.is_mounted(disk) => {
                self.giving_quorum = true;
                self.disks.give(disk, true, step);
            }
            _ => self.left(step),
        }
    }

    pub(super) fn left(&mut self, step: &mut Turn<'_>) {
        self.write_database(step);
        self.membership.leave(step);
        self.stopped(step);
    }
}
