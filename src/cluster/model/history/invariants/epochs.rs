//! Checks that the commits of a failover cluster form one history.
//!
//! The changes in a database are numbered by its paxos tag. No number may be committed twice, and each
//! new epoch must begin with all changes that any earlier epoch ever commits.

use super::{Invariants, UPDATES_MAX};
use crate::model::history::inspector::CheckContext;
use crate::model::history::trace::QUORUM;
use crate::model::invariant;
use crate::{ClusterObservation, NodeId};
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::Excuse;

#[derive(Clone, Debug, Default)]
pub(super) struct Epochs {
    /// The start of the highest epoch so far.
    newest: Option<Position>,
    /// The position that each node's latest update has reached, if that update changed anything.
    applied: SortedMap<NodeId, Position>,
    /// The recent commits, by the number of their change.
    commits: SortedMap<u64, Position>,
}

/// A point in the history of the database, and the node that has reached it.
#[derive(Copy, Clone, Debug)]
struct Position {
    at: SimTime,
    node: NodeId,
    epoch: u64,
    changes: u64,
}

impl Invariants {
    pub(super) fn check_epochs(&mut self, cx: &mut CheckContext, observation: ClusterObservation) {
        let node = cx.node;
        match observation {
            ClusterObservation::Applied { .. } => _ = self.epochs.applied.remove(&node),
            ClusterObservation::StartedOver => _ = self.last_applied.remove(&node),
            ClusterObservation::TagAdvanced { epoch, changes } => {
                _ = self.epochs.applied.insert(node, Position { at: cx.at, node, epoch, changes })
            }
            ClusterObservation::Committed { sequence, .. } => {
                if self.last_applied.get(&node).is_some_and(|last| last.sequence == sequence)
                    && let Some(position) = self.epochs.applied.remove(&node)
                {
                    self.check_commit(cx, position);
                }
            }
            ClusterObservation::ArbitrationEnded { won: true }
                if cx.cluster.was_witness_restored() =>
            {
                self.lose_store(
                    cx.at,
                    Excuse::NothingPromised("the witness had been restored from an image".into()),
                );
            }
            ClusterObservation::QuorumAchieved { epoch, changes } => {
                self.excuse_unsafe_start(cx);
                self.check_new_epoch(cx, Position { at: cx.at, node, epoch, changes });
            }
            _ => {}
        }
    }

    /// Records it if the node's quorum was forced, or rests on a node that has forgotten its votes.
    fn excuse_unsafe_start(&mut self, cx: &CheckContext) {
        let restored_members = cx.cluster.members(cx.node).intersection(self.restored);
        if cx.cluster.switches(cx.node).force_quorum.is_some() {
            self.lose_store(cx.at, invariant::FORCED_QUORUM);
        } else if let Some(node) = restored_members.lowest() {
            self.lose_store(
                cx.at,
                Excuse::NothingPromised(format!(
                    "the cluster was formed with {}, which had been restored from an image",
                    cx.cluster.node(node)
                )),
            );
        }
    }

    fn check_new_epoch(&mut self, cx: &mut CheckContext, start: Position) {
        // Once there are two histories, any epoch may continue the other one.
        if let Some(lost) = &self.lost_store {
            self.checkpoints.excuse_files(lost.excuse.clone());
        }
        // A leader that was paused can learn of its epoch when that is long over.
        if self.epochs.newest.is_some_and(|newest| newest.epoch > start.epoch) {
            return;
        }
        self.epochs.newest = Some(start);
        let Some((&last, &commit)) = self.epochs.commits.last_key_value() else { return };
        cx.out.checked(invariant::NOTHING_COMMITTED_LOST);
        if last > start.changes {
            let action = format!(
                "gets quorum with its database as of change {}, but change {last} was committed",
                start.changes
            );
            let mut violation = cx.blame(invariant::NOTHING_COMMITTED_LOST, &action);
            violation.excuse = self.lost_store.as_ref().map(|lost| lost.excuse.clone());
            cx.report(violation.with_object(QUORUM).since(commit.at), None);
            self.epochs.commits.retain(|&change, _| change <= start.changes);
        }
    }

    fn check_commit(&mut self, cx: &mut CheckContext, position: Position) {
        cx.out.checked(invariant::ONE_PARTITION_COMMITS);
        let Epochs { newest, commits, .. } = &mut self.epochs;
        let successor =
            newest.filter(|start| start.epoch > position.epoch && start.changes < position.changes);
        let rival = successor.or_else(|| commits.get(&position.changes).copied());
        let Some(rival) = rival else {
            commits.insert(position.changes, position);
            if commits.len() > UPDATES_MAX {
                commits.pop_first();
            }
            return;
        };
        let action = format!(
            "commits a change, although {} has continued the cluster without it",
            cx.cluster.node(rival.node)
        );
        let mut violation = cx.blame(invariant::ONE_PARTITION_COMMITS, &action);
        violation.excuse = self.lost_store.as_ref().map(|lost| lost.excuse.clone());
        cx.report(violation.with_hosts([cx.plan.host(rival.node)]).with_object(QUORUM), None);
    }
}
