//! The stage that each node has reached on its way to working for the cluster, over time.

use super::inspector::ClusterStateView;
use crate::host::events::ClusterProtocolEvent::{Down, Observed, Up};
use crate::machines::io::ClusterObservation;
use crate::machines::wire::{NodeId, NodeSet};
use winstorm_base::SimTime;
use winstorm_scenario::observation::serving::{AccessChanged, Hung};
use winstorm_sim::HostEventKind;

/// The stage that a node has reached. A greater one is closer to running a group.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Readiness {
    /// The host is off or booting.
    Down,
    Paused,
    /// The host runs, but its cluster service has ended.
    Exited,
    /// The host has booted, and has yet to start its cluster service.
    Booted,
    /// The service looks for a cluster to join, or tries to form one.
    Joining,
    Hung,
    /// The members agree on who is left, and on whether they have quorum.
    Regrouping,
    /// The regroup waits while this member competes for the quorum disk or the witness.
    Arbitrating(NodeId),
    Member,
}

/// The stages of all nodes.
#[derive(Clone, Debug)]
pub(crate) struct NodeStates {
    /// The states of each node in order, indexed by node number minus one.
    nodes: Vec<Vec<(SimTime, NodeState)>>,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct NodeState {
    /// The stage, apart from a pause or a hang, after which the node goes on from here.
    progress: Readiness,
    is_paused: bool,
    is_hung: bool,
    /// The members as the node sees them.
    pub view: NodeSet,
    /// The nodes with which faults keep it from exchanging heartbeats.
    pub unheard: NodeSet,
}

impl Readiness {
    /// Returns `true` if the node takes part in a cluster, with or without quorum.
    pub(crate) fn is_active(self) -> bool {
        self >= Readiness::Regrouping
    }

    /// Returns `true` if the node sends heartbeats, as even a hung service does.
    pub(crate) fn sends_heartbeats(self) -> bool {
        self >= Readiness::Hung
    }
}

impl NodeState {
    pub(crate) fn stage(self) -> Readiness {
        if self.is_paused {
            Readiness::Paused
        } else if self.is_hung {
            Readiness::Hung
        } else {
            self.progress
        }
    }

    /// Returns the state of a node whose service does not run, or has just started.
    fn without_cluster(progress: Readiness, unheard: NodeSet) -> NodeState {
        NodeState { progress, is_paused: false, is_hung: false, view: NodeSet::EMPTY, unheard }
    }
}

impl NodeStates {
    pub(super) fn new(count: usize) -> NodeStates {
        let off = NodeState::without_cluster(Readiness::Down, NodeSet::EMPTY);
        NodeStates { nodes: vec![vec![(SimTime::ZERO, off)]; count] }
    }

    pub(super) fn nodes(&self) -> NodeSet {
        (1..).map(NodeId).take(self.nodes.len()).collect()
    }

    /// Returns the state of `node` after all events at the time `at`.
    pub(crate) fn at(&self, node: NodeId, at: SimTime) -> NodeState {
        let (_, state) = self.entry_at(node, at);
        state
    }

    /// Returns the time since which `node` has been in the state that it has at `at`.
    pub(super) fn since(&self, node: NodeId, at: SimTime) -> SimTime {
        let (since, _) = self.entry_at(node, at);
        since
    }

    fn entry_at(&self, node: NodeId, at: SimTime) -> (SimTime, NodeState) {
        let states = &self.nodes[usize::from(node.0) - 1];
        states[states.partition_point(|&(since, _)| since <= at) - 1]
    }

    /// Returns the last instant up to `until` at which faults kept `node` from hearing `peer`.
    pub(crate) fn last_unheard(
        &self,
        node: NodeId,
        peer: NodeId,
        until: SimTime,
    ) -> Option<SimTime> {
        let mut last = until;
        for &(since, state) in self.nodes[usize::from(node.0) - 1].iter().rev() {
            if since <= last {
                if state.unheard.contains(peer) {
                    return Some(last);
                }
                last = SimTime(since.0.checked_sub(1)?);
            }
        }
        None
    }

    /// Returns the times after `from` and before `until` at which some node changes its state.
    pub(super) fn changes(&self, from: SimTime, until: SimTime) -> Vec<SimTime> {
        let mut times = Vec::new();
        for states in &self.nodes {
            let later = &states[states.partition_point(|&(since, _)| since <= from)..];
            times.extend(later.iter().map(|&(since, _)| since).take_while(|&since| since < until));
        }
        times
    }

    pub(super) fn record(&mut self, event: HostEventKind, node: NodeId, now: &ClusterStateView) {
        let mut state = self.latest(node);
        let reset = |progress| NodeState::without_cluster(progress, state.unheard);
        match (event, event.protocol_event()) {
            (_, Some(&Observed(observation))) => return self.observed(observation, node, now),
            (_, Some(Up)) => state = reset(Readiness::Joining),
            (_, Some(Down(_))) => state = reset(Readiness::Exited),
            (HostEventKind::Up, _) => state = reset(Readiness::Booted),
            (HostEventKind::Down(_), _) => state = reset(Readiness::Down),
            (HostEventKind::Paused(is_paused), _) => state.is_paused = is_paused,
            _ if event.protocol_event::<AccessChanged>().is_some() => {
                // The event comes only from the nodes whose clients are affected.
                for node in self.nodes().iter() {
                    let unheard =
                        now.site.access.sides.unheard.get(&node).copied().unwrap_or_default();
                    self.set(node, NodeState { unheard, ..self.latest(node) }, now.at);
                }
                return;
            }
            _ => {
                let Some(&Hung(is_hung)) = event.protocol_event() else { return };
                state.is_hung = is_hung;
            }
        }
        self.set(node, state, now.at);
    }

    fn observed(&mut self, observation: ClusterObservation, node: NodeId, now: &ClusterStateView) {
        use ClusterObservation as O;
        let own = self.latest(node);
        let only = NodeSet::only(node);
        // One member arbitrates and counts the votes for all of its partition.
        let partition = own.view.without(own.unheard);
        match observation {
            O::Formed | O::Joined => {
                self.advance(only, Readiness::Joining, Readiness::Member, now.at)
            }
            O::RegroupBegan => self.advance(only, own.progress, Readiness::Regrouping, now.at),
            O::ArbitrationBegan { .. } if own.progress.is_active() => {
                self.advance(only, own.progress, Readiness::Arbitrating(node), now.at);
                self.advance(
                    partition,
                    Readiness::Regrouping,
                    Readiness::Arbitrating(node),
                    now.at,
                );
            }
            O::ArbitrationEnded { .. } => {
                self.advance(own.view, Readiness::Arbitrating(node), Readiness::Regrouping, now.at);
            }
            O::Members(view) => {
                self.set(node, NodeState { view, ..own }, now.at);
                // A server cluster arbitrates before it installs a view, and a failover cluster after.
                if own.progress.is_active() && !now.plan.config.is_failover_cluster() {
                    self.advance(only, own.progress, Readiness::Member, now.at);
                }
            }
            O::QuorumAchieved { .. } => {
                for member in own.view.iter() {
                    let other = self.latest(member);
                    if other.progress.is_active() && other.view == own.view {
                        self.set(
                            member,
                            NodeState { progress: Readiness::Member, ..other },
                            now.at,
                        );
                    }
                }
            }
            _ => {}
        }
    }

    /// Moves those of `nodes` that are in the stage `from` to the stage `to`.
    fn advance(&mut self, nodes: NodeSet, from: Readiness, to: Readiness, at: SimTime) {
        for node in nodes.iter() {
            let state = self.latest(node);
            if state.progress == from {
                self.set(node, NodeState { progress: to, ..state }, at);
            }
        }
    }

    fn latest(&self, node: NodeId) -> NodeState {
        let states = &self.nodes[usize::from(node.0) - 1];
        let &(_, state) = states.last().expect("a node has an initial state");
        state
    }

    fn set(&mut self, node: NodeId, state: NodeState, at: SimTime) {
        if state != self.latest(node) {
            self.nodes[usize::from(node.0) - 1].push((at, state));
        }
    }
}
