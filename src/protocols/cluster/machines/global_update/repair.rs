//! Repair of the updates that were in flight when members left.

use super::{GlobalUpdates, Lock, Sending, observe_commit, send};
use crate::machines::context::{Context, Notice};
use crate::machines::io::ClusterObservation;
use crate::machines::wire::{
    NodeId, NodeSet, RepairReport, SequencedUpdate, Update, UpdateMessage, errors,
};
use winstorm_base::sort_by_key;

impl GlobalUpdates {
    /// Starts the repair that follows a regroup. The repair completes or restarts the global
    /// updates that were being delivered when members left.
    ///
    /// `epoch` identifies the regroup. It distinguishes this repair from the previous one, which
    /// may have had the same members.
    pub(crate) fn members_changed(&mut self, members: NodeSet, epoch: u64, cx: &mut Context<'_>) {
        let was_locker = self.locker;
        self.members = members;
        self.epoch = epoch;
        self.seen.retain(|node, _| cx.config.node(*node).is_some());
        self.forwarded.retain(|proposal| members.contains(proposal.origin.node));
        if !self.locker.is_some_and(|locker| members.contains(locker)) {
            self.locker = members.lowest();
        }
        self.lock = Lock::default();
        self.repairing = true;
        self.catching_up = NodeSet::EMPTY;
        self.forwarded_to = None;
        self.withdraw_joins(cx);
        let skips =
            cx.config.profile.injected_bugs.no_locker_succession && was_locker != self.locker;
        let mut known: Vec<SequencedUpdate> = self.last.clone().into_iter().collect();
        match self.sending.clone() {
            Sending::Validating(SequencedUpdate { origin, update, .. }) => {
                self.stale_validations += 1;
                self.sending = Sending::Requested { origin, update };
            }
            Sending::Logging(SequencedUpdate { origin, update, .. }) => {
                // The change may be in the log and nowhere else, so request the lock again. Replay
                // keeps the later of two records with the same sequence number.
                self.stale_logs += 1;
                self.sending = Sending::Requested { origin, update };
            }
            Sending::Refreshing(SequencedUpdate { origin, update, .. }) => {
                self.sending = Sending::Requested { origin, update };
            }
            Sending::Spreading { sequenced, .. } => known.push(sequenced),
            Sending::Idle | Sending::Requested { .. } => {}
        }
        if skips {
            known.clear();
        }
        let report = RepairReport { epoch, sequence: self.sequence, known };
        match self.locker {
            Some(locker) if locker == cx.me => {
                self.reports.insert(cx.me, report);
                self.repair(cx);
            }
            Some(locker) => send(locker, UpdateMessage::Report(report), cx),
            None => {}
        }
    }

    /// Refuses the `NodeUp` updates that this node has proposed but has not begun to deliver,
    /// because a regroup ends every join that is in progress.
    fn withdraw_joins(&mut self, cx: &mut Context<'_>) {
        let delivering = match &self.sending {
            Sending::Spreading { sequenced, .. } if sequenced.origin.node == cx.me => {
                Some(sequenced.origin.number)
            }
            _ => None,
        };
        if let Sending::Requested { update: Update::NodeUp { .. }, .. } = self.sending {
            self.sending = Sending::Idle;
        }
        self.proposals.retain(|proposal| {
            let is_withdrawn = matches!(proposal.update, Update::NodeUp { .. })
                && delivering != Some(proposal.number);
            if is_withdrawn {
                let result = Err(errors::JOIN_ABORTED);
                cx.notice(Notice::Proposed { asker: proposal.asker, result });
            }
            !is_withdrawn
        });
    }

    /// Stops sending updates to `node`, whose join had ended when its `NodeUp` update was applied.
    ///
    /// The node is not a member, so it would never acknowledge an update, and no regroup would
    /// remove it.
    pub(crate) fn not_admitted(&mut self, node: NodeId, cx: &mut Context<'_>) {
        self.members.remove(node);
        if let Sending::Spreading { remaining, waiting_for, .. } = &mut self.sending {
            for nodes in &mut remaining.0 {
                nodes.remove(node);
            }
            if *waiting_for == node && !self.repairing {
                self.deliver_to_next(cx);
            }
        }
    }

    /// Sends each member the updates that it missed before a regroup. Does nothing unless this node
    /// is the locker (the node that grants the update lock) and every member has reported its
    /// latest updates.
    pub(super) fn repair(&mut self, cx: &mut Context<'_>) {
        let reported =
            |node| self.reports.get(&node).is_some_and(|report| report.epoch == self.epoch);
        let all = self.members.iter().all(reported);
        if !self.repairing || self.locker != Some(cx.me) || !all {
            return;
        }
        let reports = std::mem::take(&mut self.reports);
        let applied = || self.members.iter().map(|node| reports[&node].sequence);
        let (newest, oldest) = (applied().max().unwrap_or(0), applied().min().unwrap_or(0));
        cx.observe(ClusterObservation::Repairs { newest, oldest });
        let mut known: Vec<SequencedUpdate> = Vec::new();
        for sequenced in reports.values().flat_map(|report| &report.known) {
            if !known.contains(sequenced) {
                known.push(sequenced.clone());
            }
        }
        sort_by_key(&mut known, |sequenced| sequenced.sequence);
        for node in self.members.iter() {
            let has = reports.get(&node).map_or(0, |report| report.sequence);
            for sequenced in known.iter().filter(|sequenced| sequenced.sequence > has) {
                if node == cx.me {
                    self.apply(sequenced.clone(), cx);
                } else {
                    self.catching_up.insert(node);
                    send(node, UpdateMessage::Apply(sequenced.clone()), cx);
                }
            }
        }
        self.caught_up(cx);
    }

    /// Ends the repair that follows a regroup, if all members have acknowledged the updates that
    /// they were missing. Runs on the node that grants the update lock. No update is reported as
    /// complete until the repair has ended.
    pub(super) fn caught_up(&mut self, cx: &mut Context<'_>) {
        if !self.catching_up.is_empty() {
            return;
        }
        if cx.config.is_failover_cluster() {
            cx.notice(Notice::CaughtUp);
        } else {
            self.finish_repair(cx);
        }
    }

    /// Completes no more updates until the repair that follows the current regroup has ended.
    pub(crate) fn suspend(&mut self) {
        self.repairing = true;
    }

    /// Tells all members that the repair has ended. Runs on the locker.
    pub(crate) fn finish_repair(&mut self, cx: &mut Context<'_>) {
        for node in self.members.except(cx.me).iter() {
            send(node, UpdateMessage::Repaired { epoch: self.epoch }, cx);
        }
        self.repaired(cx);
    }

    /// Resumes normal operation once the repair after a regroup has ended. If this node was sending
    /// an update that no member applied, the update is proposed again.
    pub(super) fn repaired(&mut self, cx: &mut Context<'_>) {
        self.repairing = false;
        cx.notice(Notice::Repaired);
        match std::mem::take(&mut self.sending) {
            Sending::Spreading { sequenced, .. } if self.is_seen(sequenced.origin) => {
                observe_commit(&sequenced, cx);
                self.finish(sequenced.origin, Ok(()), cx);
            }
            Sending::Requested { origin, .. } if self.is_seen(origin) => {
                self.finish(origin, Ok(()), cx)
            }
            _ => {}
        }
        self.grant(cx);
        self.next_proposal(cx);
    }
}
