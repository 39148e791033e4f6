//! Checks each global update that a node applies: the members apply the same updates in the same
//! order, and no node carries on after reusing the sequence number of a confirmed update.

use super::{AppliedUpdate, Invariants, SequenceReuse, allow_time_to_halt, update_name};
use crate::history::inspector::CheckContext;
use crate::keys::invariant;
use crate::machines::wire::NodeId;

impl Invariants {
    /// Checks that the node applies updates without gaps, and the same ones as the other members.
    pub(super) fn on_applied(&mut self, cx: &mut CheckContext, sequence: u64, digest: u64) {
        let node = cx.node;
        cx.out.checked(invariant::UPDATE_ORDER);
        let update = AppliedUpdate { sequence, digest };
        let last = self.last_applied.insert(node, update).map(|last| last.sequence);
        if let Some(last) = last.filter(|last| sequence != last + 1) {
            let action = format!("applied update {sequence} after update {last}");
            let violation = cx.blame(invariant::UPDATE_ORDER, &action);
            cx.report(violation.with_object(update_name(sequence)), None);
        }
        // A sequence number that no remaining member has applied is reused. Also, no other node
        // will apply what a removed node applies before it learns of its removal.
        if self.peers_that_reached(node, sequence).next().is_none() {
            self.record_new_update(cx, update);
        } else {
            self.check_same_update(cx, update);
        }
    }

    /// Checks a node that reused the sequence number of a confirmed update, and has not halted.
    pub(super) fn check_reuse(&mut self, cx: &mut CheckContext, reuse: SequenceReuse) {
        if !cx.cluster.is_up(reuse.node, cx.at) {
            let check_at = allow_time_to_halt(cx);
            return self.reused.push(SequenceReuse { check_at, ..reuse });
        }
        let update = update_name(reuse.sequence);
        let action = format!("continues without committed {update}");
        let violation = cx.blame(invariant::NOTHING_COMMITTED_LOST, &action);

        let quirk = reuse.quirk.or(self.split_quirk(cx.profile()));
        cx.report(violation.with_object(update).since(reuse.since), quirk);
    }

    /// Returns the other members of `node` that have applied update `sequence` or a later one, each
    /// with its latest update.
    fn peers_that_reached(
        &self,
        node: NodeId,
        sequence: u64,
    ) -> impl Iterator<Item = (&NodeId, &AppliedUpdate)> {
        let members = self.members_of(node);
        self.last_applied.iter().filter(move |&(&other, last)| {
            other != node && members.contains(other) && last.sequence >= sequence
        })
    }

    /// Records an update that the node is the first of its members to apply.
    fn record_new_update(&mut self, cx: &mut CheckContext, update: AppliedUpdate) {
        let CheckContext { at, node, .. } = *cx;
        let AppliedUpdate { sequence, digest } = update;
        if !self.committed.is_empty() {
            cx.out.checked(invariant::NOTHING_COMMITTED_LOST);
        }
        if let Some(commit) = self.committed.get(&sequence)
            && commit.digest != digest
        {
            let check_at = allow_time_to_halt(cx);
            let quirk = commit.quirk.or(self.logging_quirk(cx)).or(self.split_quirk(cx.profile()));
            self.reused.push(SequenceReuse { since: at, check_at, node, sequence, quirk });
        }
        self.updates.insert(sequence, digest);
        let is_logged = self.logs_changes(cx) && self.sent_unlogged != Some(sequence);
        self.logged.insert((sequence, digest), is_logged);
    }

    /// Checks that `update` is the change that other members applied under the same number.
    fn check_same_update(&mut self, cx: &mut CheckContext, update: AppliedUpdate) {
        let CheckContext { at, node, plan, cluster, .. } = *cx;
        let AppliedUpdate { sequence, digest } = update;
        let first_digest = *self.updates.entry(sequence).or_insert(digest);
        if first_digest == digest || !cluster.is_up(node, at) {
            return;
        }
        // The number may since have been reused by the cluster that is replacing these members.
        let is_contradicted = self.peers_that_reached(node, sequence).any(|(peer, last)| {
            let counts_node = self.members.get(peer).is_none_or(|members| members.contains(node));
            counts_node && *last != update
        });
        if is_contradicted {
            let action =
                format!("applied a different change as update {sequence} than the other nodes did");
            let members = self.members_of(node);
            let violation = cx.blame(invariant::UPDATE_ORDER, &action);
            let violation = violation.with_hosts(members.iter().map(|member| plan.host(member)));
            cx.report(violation.with_object(update_name(sequence)), self.split_quirk(cx.profile()));
        }
    }
}
