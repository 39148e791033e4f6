//! Repair of the updates that were in flight when members left.

use super::{GlobalUpdates, Lock, Sending, send};
use crate::step::ClusterContext;
use crate::wire::{RepairReport, SequencedUpdate, UpdateMessage};
use crate::{ClusterObservation, NodeSet, Update};

impl GlobalUpdates {
    /// Starts the repair that follows a regroup. The repair completes or restarts the global
    /// updates that were being delivered when members left.
    ///
    /// `epoch` identifies the regroup. It distinguishes this repair from the previous one, which
    /// may have had the same members.
    pub(crate) fn members_changed(
        &mut self,
        members: NodeSet,
        epoch: u64,
        step: &mut ClusterContext<'_>,
    ) {
        let was_locker = self.locker;
        self.members = members;
        self.epoch = epoch;
        self.seen.retain(|node, _| step.config.node(*node).is_some());
        self.forwarded.retain(|(origin, _)| members.contains(origin.node));
        if !self.locker.is_some_and(|locker| members.contains(locker)) {
            self.locker = members.lowest();
        }
        self.lock = Lock::default();
        self.repairing = true;
        self.catching_up = NodeSet::EMPTY;
        self.asked = None;
        let skips = step.config.profile.planted.no_locker_succession && was_locker != self.locker;
        let mut known: Vec<SequencedUpdate> = self.last.clone().into_iter().collect();
        match std::mem::replace(&mut self.sending, Sending::No) {
            Sending::Logging(SequencedUpdate { origin, update, .. }) => {
                // The change may be in the log and nowhere else, so request the lock again. Replay
                // keeps the later of two records with the same sequence number.
                self.stale_logs += 1;
                self.sending = Sending::Requested { origin, update };
            }
            Sending::Spreading { what, left, waiting_for } => {
                known.push(what.clone());
                self.sending = Sending::Spreading { what, left, waiting_for };
            }
            other => self.sending = other,
        }
        if skips {
            known.clear();
        }
        let report = RepairReport { epoch, sequence: self.sequence, known };
        match self.locker {
            Some(locker) if locker == step.me => {
                self.reports.insert(step.me, report);
                self.repair(step);
            }
            Some(locker) => send(locker, UpdateMessage::Report(report), step),
            None => {}
        }
    }

    /// Sends each member the updates that it missed before a regroup. Does nothing unless this node
    /// is the locker (the node that grants the update lock) and every member has reported its
    /// latest updates.
    pub(super) fn repair(&mut self, step: &mut ClusterContext<'_>) {
        let reported =
            |node| self.reports.get(&node).is_some_and(|report| report.epoch == self.epoch);
        let all = self.members.iter().all(reported);
        if !self.repairing || self.locker != Some(step.me) || !all {
            return;
        }
        let reports = std::mem::take(&mut self.reports);
        let has = || {
            reports
                .iter()
                .filter(|(node, _)| self.members.contains(**node))
                .map(|(_, it)| it.sequence)
        };
        step.observe(ClusterObservation::Repairs {
            newest: has().max().unwrap_or(0),
            oldest: has().min().unwrap_or(0),
        });
        let mut known: Vec<SequencedUpdate> = Vec::new();
        for what in reports.values().flat_map(|report| &report.known) {
            if !known.contains(what) {
                known.push(what.clone());
            }
        }
        known.sort_by_key(|what| what.sequence);
        for node in self.members.iter() {
            let has = reports.get(&node).map_or(0, |report| report.sequence);
            for what in known.iter().filter(|what| what.sequence > has) {
                if node == step.me {
                    self.apply(what.clone(), step);
                } else {
                    self.catching_up.insert(node);
                    send(node, UpdateMessage::Apply(what.clone()), step);
                }
            }
        }
        self.caught_up(step);
    }

    /// Ends the repair that follows a regroup, if all members have acknowledged the updates that
    /// they were missing. Runs on the node that grants the update lock. No update is reported as
    /// complete until the repair has ended.
    pub(super) fn caught_up(&mut self, step: &mut ClusterContext<'_>) {
        if !self.catching_up.is_empty() {
            return;
        }
        let me = step.me;
        for node in self.members.iter().filter(|&node| node != me) {
            send(node, UpdateMessage::Repaired { epoch: self.epoch }, step);
        }
        self.repaired(step);
    }

    /// Resumes normal operation once the repair after a regroup has ended. If this node was sending
    /// an update that no member applied, the update is proposed again.
    pub(super) fn repaired(&mut self, step: &mut ClusterContext<'_>) {
        self.repairing = false;
        let was = std::mem::replace(&mut self.sending, Sending::No);
        let origin = match was {
            Sending::Spreading { what, .. } => {
                if let Update::Database(_) = what.update
                    && self.is_seen(what.origin)
                {
                    let digest = what.update.digest();
                    step.observe(ClusterObservation::Committed { sequence: what.sequence, digest });
                }
                Some(what.origin)
            }
            Sending::Requested { origin, .. } => Some(origin),
            Sending::Logging(_) | Sending::No => None,
        };
        if let Some(origin) = origin
            && self.is_seen(origin)
        {
            self.finish(origin, Ok(()), step);
        }
        self.grant(step);
        self.next_proposal(step);
    }
}
