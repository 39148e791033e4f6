//! Divides an outage into *holdups*: the consecutive things for which the group's recovery had to wait.
//!
//! The phases of a client's outage, the waits that `why` lists and the reasons in a survival table all come
//! from here. While the group has an owner that works, that owner holds it up. Otherwise the recovery waits
//! for the node that is going to claim the group.

use super::ObservedCluster;
use super::groups::{GroupHistory, Outage, Ownership};
use super::stages::{Formation, NodeStates, Readiness};
use crate::host::current::GroupState;
use crate::machines::wire::{NodeId, NodeSet};
use std::ops::Range;
use winstorm_base::{SimTime, SortedSet};
use winstorm_scenario::metrics::{OutagePhase, ServiceOutage};

/// The obstacle that keeps a group from serving.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Holdup {
    /// The node `by` still counts `of` as a member, and so does not act.
    Detection { by: NodeId, of: NodeId },
    /// This node is the closest to running the group, but is in a stage other than [`Readiness::Member`].
    Node(NodeId, Readiness),
    /// The members are recording this node as the new owner.
    Handover(NodeId),
    /// The owner starts, stops or restarts resources, or leaves them as they are.
    Resources(NodeId),
    /// A service has exited, and the owner has not noticed.
    Crashed(NodeId),
    /// The primary of an availability group cannot commit.
    Stalled(NodeId),
    /// The group runs, but faults separate the clients from the owner.
    Unreachable(NodeId),
    /// The group runs, but loss or delay stops a client's program.
    Impaired(NodeId),
    /// The group runs, but another node has one of its addresses.
    AddressTaken(NodeId),
    /// The group serves, but too briefly to end the outage.
    Serving(NodeId),
}

impl Holdup {
    /// Returns the phase of a client's outage to which the holdup belongs.
    fn phase(self) -> OutagePhase {
        match self {
            Holdup::Detection { .. }
            | Holdup::Crashed(_)
            | Holdup::Stalled(_)
            | Holdup::Node(_, Readiness::Paused | Readiness::Hung) => OutagePhase::Detection,
            Holdup::Node(..) | Holdup::Handover(_) => OutagePhase::Quorum,
            Holdup::Resources(_) | Holdup::AddressTaken(_) | Holdup::Serving(_) => {
                OutagePhase::Start
            }
            Holdup::Unreachable(_) | Holdup::Impaired(_) => OutagePhase::Network,
        }
    }
}

impl ObservedCluster {
    /// Returns the holdups of `outage`, which cover it in order. An outage that has not ended counts until
    /// `now`.
    pub(crate) fn holdups(&self, outage: &Outage, now: SimTime) -> Vec<(Range<SimTime>, Holdup)> {
        let end = outage.until.unwrap_or(now);
        let history = self.history_of(outage);
        let owners = &self.group(outage.group).owners;
        let owners = &owners[..owners.partition_point(|owner| owner.since <= end)];
        let mut starts = SortedSet::from_iter(self.stages.changes(outage.from, end));
        starts.extend(history.turns(outage.from, end));
        let takeovers = owners.iter().rev().map(|owner| owner.since);
        starts.extend(takeovers.take_while(|&since| outage.from < since));
        starts.insert(outage.from);

        let recovery = Recovery { stages: &self.stages, history, owners };
        let mut holdups: Vec<(Range<SimTime>, Holdup)> = Vec::new();
        for start in starts.into_iter().filter(|&start| start < end) {
            let holdup = recovery.holdup_at(start);
            match holdups.last_mut() {
                Some((_, last)) if *last == holdup => continue,
                Some((period, _)) => period.end = start,
                None => {}
            }
            holdups.push((start..end, holdup));
        }
        holdups
    }

    /// Returns `outage` with the phases of its recovery.
    pub(super) fn with_phases(&self, outage: &Outage, now: SimTime) -> ServiceOutage {
        let holdups = self.holdups(outage, now).into_iter();
        let phases = holdups.map(|(period, holdup)| (period, holdup.phase())).collect();
        ServiceOutage { phases, ..self.without_phases(outage) }
    }

    /// Returns `outage` for those who need only its length.
    pub(super) fn without_phases(&self, outage: &Outage) -> ServiceOutage {
        ServiceOutage {
            from: outage.from,
            until: outage.until,
            phases: Vec::new(),
            is_out_of_reach: self.is_out_of_reach(outage),
            is_apart: outage.is_apart(),
        }
    }
}

/// The history of one outage.
struct Recovery<'a> {
    stages: &'a NodeStates,
    history: &'a GroupHistory,
    /// The owners of the group until the end of the outage.
    owners: &'a [Ownership],
}

impl Recovery<'_> {
    fn holdup_at(&self, at: SimTime) -> Holdup {
        let (earlier, later) =
            self.owners.split_at(self.owners.partition_point(|owner| owner.since <= at));
        let next = later.first();
        let state = self.history.state_at(at);
        let Some(owner) = state.owner() else {
            let former = earlier.last().map(|owner| owner.node);
            return self.takeover(at, former, next, NodeSet::EMPTY);
        };

        let stage = self.stages.at(owner, at).stage();
        let claim = next.filter(|next| next.is_claim && next.node != owner);
        // The others replace an owner only if they do not hear it.
        let is_missed = state == GroupState::Unreachable(owner)
            && self
                .stages
                .nodes()
                .iter()
                .any(|node| self.stages.at(node, at).missed.contains(owner));
        let is_replaced = claim.is_some_and(|claim| {
            let is_silent =
                !stage.sends_heartbeats() || self.stages.at(claim.node, at).unheard.contains(owner);
            // A claim that follows a later silence has nothing to do with this one.
            is_missed || is_silent && !self.stages.are_reunited(claim.node, owner, at, claim.since)
        });
        match state {
            GroupState::Serving(_) if self.history.is_impaired_at(at) => Holdup::Impaired(owner),
            GroupState::Serving(_) => Holdup::Serving(owner),
            _ if is_replaced => self.takeover(at, Some(owner), next, NodeSet::only(owner)),
            GroupState::AddressTaken(_) => Holdup::AddressTaken(owner),
            GroupState::Unreachable(_) if self.history.is_out_of_reach_at(at) => {
                Holdup::Unreachable(owner)
            }
            _ if !stage.is_active() => Holdup::Node(owner, stage),
            GroupState::Stalled(_) => Holdup::Stalled(owner),
            GroupState::Crashed(_) => Holdup::Crashed(owner),
            _ => Holdup::Resources(owner),
        }
    }

    /// Returns what delays the passing of the group from `former` to `successor`. Either may be unknown.
    /// The nodes in `excluded` cannot be the new owner.
    fn takeover(
        &self,
        at: SimTime,
        former: Option<NodeId>,
        successor: Option<&Ownership>,
        excluded: NodeSet,
    ) -> Holdup {
        let stage_of = |node| self.stages.at(node, at).stage();
        // Until the successor's service runs, another node that tries may show better why it is needed.
        let rank = |&node: &NodeId| {
            let is_successor = successor.is_some_and(|next| next.node == node);
            let is_running = stage_of(node) >= Readiness::Joining;
            let activity = (is_running, is_successor, stage_of(node));
            (activity, former != Some(node), std::cmp::Reverse(node))
        };
        let candidates = self.stages.nodes().without(excluded);
        let node = candidates.iter().max_by_key(rank).expect("a cluster has a node to take over");
        // If the cluster has to be formed anew, it waits for the last voter that it needs. The attempt of one
        // of its nodes to go on without that is shown as long as it lasts.
        if let Some(Formation { at: formed, founder, nodes, awaited: (voter, start) }) =
            self.stages.next_formation(at)
            && successor.is_some_and(|next| formed <= next.since)
            && !(nodes.contains(node) && stage_of(node).is_active())
        {
            let node = if at < start { voter } else { founder };
            if !stage_of(node).sends_heartbeats() {
                return Holdup::Node(node, stage_of(node));
            }
        }
        // Of services that wait for their restart, the first ends the wait.
        let restart_of = |node| Some((self.stages.next_restart(node, at)?, node));
        if let Some((own, _)) = restart_of(node)
            && let Some((earliest, first)) = candidates.iter().filter_map(restart_of).min()
            && earliest < own
        {
            return Holdup::Node(first, Readiness::Exited);
        }
        let state = self.stages.at(node, at);
        if state.stage() != Readiness::Member {
            return Holdup::Node(node, state.stage());
        }

        // A change of owner is a global update, which every member must acknowledge.
        let is_silent = |&peer: &NodeId| {
            // A peer that has restarted since the view was installed is not the member that the view means.
            let is_being_admitted = stage_of(peer) == Readiness::Joining
                && self.stages.since(peer, at) <= self.stages.since(node, at);
            !(stage_of(peer).sends_heartbeats() || is_being_admitted)
                || state.unheard.union(excluded).contains(peer)
        };
        let silent = state.view.iter().filter(is_silent);
        if let Some(of) = silent.max_by_key(|&peer| former == Some(peer)) {
            return Holdup::Detection { by: node, of };
        }
        match state.view.iter().find(|&peer| stage_of(peer) == Readiness::Hung) {
            Some(hung) => Holdup::Node(hung, Readiness::Hung),
            None => Holdup::Handover(node),
        }
    }
}
