//! Checks that the commits of a failover cluster form one history.
//!
//! The changes in a database are numbered by its paxos tag. No number may be committed twice, and each
//! new epoch must begin with all changes that any earlier epoch ever commits.
//!
//! Forced quorum or a restored disk can start a second history. That excuses a violation only if a node
//! takes part that may still have the other history; see [`Fork`].

use super::Invariants;
use crate::history::describe::QUORUM;
use crate::history::inspector::CheckContext;
use crate::keys::invariant;
use crate::machines::io::ClusterObservation;
use crate::machines::wire::{NodeId, NodeSet};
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
    /// The members of the epoch `newest`.
    members: NodeSet,
    fork: Option<Fork>,
    /// The latest restore of the witness that `fork` accounts for.
    witness_restored_at: Option<SimTime>,
}

/// An event after which the nodes may have different histories.
///
/// All members of an epoch store the same database and votes, so the usual guarantees hold among them
/// again. A fork excuses nothing once all nodes have joined.
#[derive(Clone, Debug)]
struct Fork {
    excuse: Excuse,
    /// The nodes that are known to have the history that is being checked.
    united: NodeSet,
    /// Whether one of those nodes has written the witness. Until then, a disk may have the other history.
    is_witness_united: bool,
}

impl Epochs {
    /// Returns the reason why one of `nodes` may have another history, if there is one.
    pub(super) fn excuse(&self, nodes: NodeSet) -> Option<Excuse> {
        let fork = self.fork.as_ref()?;
        (!fork.united.is_superset(nodes)).then(|| fork.excuse.clone())
    }

    /// Records that `node` may no longer have the history that is being checked.
    pub(super) fn leave_history(&mut self, node: NodeId) {
        self.members.remove(node);
        if let Some(fork) = &mut self.fork {
            fork.united.remove(node);
        }
    }

    fn set_members(&mut self, cx: &CheckContext, members: NodeSet) {
        self.members = members;
        // No node is left that an outdated witness could help to form from an old database.
        if members.is_superset(cx.plan.config.node_ids().collect()) {
            self.witness_restored_at = cx.cluster.witness_restored_at();
        }
    }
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
            ClusterObservation::StartedOver => {
                self.last_applied.remove(&node);
                // The node may have taken its database from the witness.
                if cx.plan.config.witness_disk().is_some()
                    && self.epochs.fork.as_ref().is_some_and(|fork| !fork.is_witness_united)
                {
                    self.epochs.leave_history(node);
                }
            }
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
            ClusterObservation::ArbitrationEnded { won: true } => {
                self.excuse_restored_witness(cx);
                if let Some(fork) = &mut self.epochs.fork {
                    fork.is_witness_united |= fork.united.contains(node);
                }
            }
            ClusterObservation::Joined => self.on_joined(cx),
            // While two clusters run, each has its own copy of the file.
            ClusterObservation::CheckpointSaved { .. }
            | ClusterObservation::CheckpointRestored { .. } => {
                if let Some(excuse) = self.epochs.excuse(self.in_cluster) {
                    self.checkpoints.excuse_files(excuse);
                }
            }
            ClusterObservation::QuorumAchieved { epoch, changes } => {
                self.excuse_unsafe_start(cx);
                self.on_new_epoch(cx, Position { at: cx.at, node, epoch, changes });
            }
            _ => {}
        }
    }

    /// Records it if the witness that the node has won may have forgotten the newest epoch.
    fn excuse_restored_witness(&mut self, cx: &CheckContext) {
        let epochs = &mut self.epochs;
        let restored_at = cx.cluster.witness_restored_at();
        if restored_at == epochs.witness_restored_at {
            return;
        }
        epochs.witness_restored_at = restored_at;
        let excuse = Excuse::NothingPromised("the witness had been restored from an image".into());
        epochs.fork = Some(Fork { excuse, united: epochs.members, is_witness_united: false });
    }

    /// Records it if the node's quorum was forced, or rests on a node that has forgotten its votes.
    fn excuse_unsafe_start(&mut self, cx: &CheckContext) {
        let restored_members = cx.cluster.members(cx.node).intersection(self.restored);
        let excuse = if cx.cluster.switches(cx.node).force_quorum.is_some() {
            invariant::FORCED_QUORUM
        } else if let Some(node) = restored_members.lowest() {
            Excuse::NothingPromised(format!(
                "the cluster was formed with {}, which had been restored from an image",
                cx.cluster.node(node)
            ))
        } else {
            return;
        };
        self.epochs.fork = Some(Fork { excuse, united: NodeSet::EMPTY, is_witness_united: false });
    }

    /// Checks the epoch that begins at `start`, and follows its history from now on.
    fn on_new_epoch(&mut self, cx: &mut CheckContext, start: Position) {
        // A node that has halted at this same instant has no members.
        let members = cx.cluster.members(cx.node).union(NodeSet::only(cx.node));
        let excuse = self.epochs.excuse(members);
        if let Some(excuse) = &excuse {
            self.checkpoints.excuse_files(excuse.clone());
        }
        if self.epochs.newest.is_none_or(|newest| newest.epoch <= start.epoch) {
            self.check_new_epoch(cx, start, members);
        } else if excuse.is_none() || !cx.cluster.is_up(cx.node, cx.at) {
            // A leader that was paused can learn of its epoch when that is long over. Otherwise,
            // only another history has lower epochs.
            return;
        } else if !members.is_superset(self.epochs.members) {
            // The checks stay with the higher epoch while a node has it.
            let fork = self.epochs.fork.as_mut().expect("only a fork gives an excuse");
            self.epochs.members = self.epochs.members.without(members);
            fork.united = self.epochs.members;
            return;
        }

        let epochs = &mut self.epochs;
        epochs.newest = Some(start);
        epochs.set_members(cx, members);
        if epochs.commits.last_key_value().is_some_and(|(&last, _)| last > start.changes) {
            epochs.commits.retain(|&change, _| change <= start.changes);
        }
        if let Some(fork) = &mut epochs.fork
            && excuse.is_some()
        {
            fork.united = members;
        }
    }

    /// Records that the node has replaced its database with that of the cluster that it has joined.
    fn on_joined(&mut self, cx: &CheckContext) {
        let epochs = &mut self.epochs;
        let members = cx.cluster.members(cx.node);
        let sponsors = members.without(NodeSet::only(cx.node));
        if let Some(fork) = &mut epochs.fork
            && !fork.united.is_superset(members)
        {
            self.checkpoints.excuse_files(fork.excuse.clone());
            if !sponsors.intersection(fork.united).is_empty() {
                fork.united.insert(cx.node);
                epochs.commits.retain(|_, commit| commit.node != cx.node);
            } else if fork.united.contains(cx.node) || fork.united.is_empty() {
                // The node has gone over to the other history, so the checks follow that one.
                fork.united = members;
                epochs.members = members;
                epochs.newest = None;
                epochs.commits.clear();
            }
        }
        if !sponsors.intersection(epochs.members).is_empty() {
            epochs.set_members(cx, members);
        }
    }

    /// Checks that the epoch that `members` begin at `start` has every committed change.
    fn check_new_epoch(&self, cx: &mut CheckContext, start: Position, members: NodeSet) {
        let Some((&last, &commit)) = self.epochs.commits.last_key_value() else { return };
        cx.out.checked(invariant::NOTHING_COMMITTED_LOST);
        if last > start.changes {
            let action = format!(
                "gets quorum with its database as of change {}, but change {last} was committed",
                start.changes
            );
            let mut violation = cx.blame(invariant::NOTHING_COMMITTED_LOST, &action);
            violation.excuse = self.epochs.excuse(members.union(NodeSet::only(commit.node)));
            cx.report(violation.with_object(QUORUM).since(commit.at), None);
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
            return;
        };
        let action = format!(
            "commits a change, although {} has continued the cluster without it",
            cx.cluster.node(rival.node)
        );
        let mut violation = cx.blame(invariant::ONE_PARTITION_COMMITS, &action);
        violation.excuse = self.epochs.excuse(NodeSet::from_iter([cx.node, rival.node]));
        cx.report(violation.with_hosts([cx.plan.host(rival.node)]).with_object(QUORUM), None);
    }
}
