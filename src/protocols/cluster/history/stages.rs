//! The stage that each node has reached on its way to working for the cluster, over time.

use super::inspector::ClusterStateView;
use crate::host::current::votes;
use crate::host::events::ClusterProtocolEvent::{Down, Observed, Up};
use crate::machines::io::ClusterObservation;
use crate::machines::membership::HeartbeatTiming;
use crate::machines::profile::ClusterProfile;
use crate::machines::votes::Partition;
use crate::machines::wire::{NodeId, NodeSet};
use winstorm_base::{SimDuration, SimTime, sorted_by_key};
use winstorm_scenario::observation::serving::{AccessChanged, Hung};
use winstorm_sim::HostEventKind;

/// The time that the messages and disk accesses of forming a cluster take at most, unless a fault slows them.
const FORMING_WORK_MAX: SimDuration = SimDuration::from_secs(13);

/// Returns the time in which a node that has found no cluster wins the quorum and forms one.
pub(crate) fn forming_time_max(profile: &ClusterProfile) -> SimDuration {
    let for_disk = profile.arbitration_min.max(profile.challenge_wait).max(profile.data_disk_wait);
    for_disk.max(profile.arbitration_delay) + FORMING_WORK_MAX
}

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
    /// The latest start of each node's service, indexed likewise.
    starts: Vec<SimTime>,
    /// The formations of the cluster that had only the start of a service to wait for, in order.
    formations: Vec<Formation>,
    /// The nodes of the view whose votes a failover cluster has counted last.
    last_counted: NodeSet,
}

/// The forming of a cluster.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Formation {
    pub at: SimTime,
    pub founder: NodeId,
    /// The running nodes that the founder could reach, including itself.
    pub nodes: NodeSet,
    /// The last node to start among those whose votes were needed, and the time of its start.
    pub awaited: (NodeId, SimTime),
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
    /// Other nodes that it gives up as silent, for example because of packet loss. They count from the first
    /// heartbeat that it missed, which is known only afterward.
    pub missed: NodeSet,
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
        NodeState {
            progress,
            is_paused: false,
            is_hung: false,
            view: NodeSet::EMPTY,
            unheard,
            missed: NodeSet::EMPTY,
        }
    }
}

impl NodeStates {
    pub(super) fn new(count: usize) -> NodeStates {
        let off = NodeState::without_cluster(Readiness::Down, NodeSet::EMPTY);
        NodeStates {
            nodes: vec![vec![(SimTime::ZERO, off)]; count],
            starts: vec![SimTime::ZERO; count],
            formations: Vec::new(),
            last_counted: NodeSet::EMPTY,
        }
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

    /// Returns the time at which the service of `node` is restarted, if it has ended by the time `at`.
    pub(super) fn next_restart(&self, node: NodeId, at: SimTime) -> Option<SimTime> {
        let states = &self.nodes[usize::from(node.0) - 1];
        let from_now = &states[states.partition_point(|&(since, _)| since <= at) - 1..];
        let &(since, state) =
            from_now.iter().find(|(_, state)| state.stage() != Readiness::Exited)?;
        (at < since && state.stage() == Readiness::Joining).then_some(since)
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

    /// Returns the first of the recorded formations after the time `at`.
    pub(super) fn next_formation(&self, at: SimTime) -> Option<Formation> {
        self.formations
            .get(self.formations.partition_point(|formation| formation.at <= at))
            .copied()
    }

    /// Returns the first formation after the time `at`, if it has had to wait for `node`.
    pub(crate) fn formation_awaiting(&self, node: NodeId, at: SimTime) -> Option<Formation> {
        self.next_formation(at).filter(|formation| formation.awaited.0 == node)
    }

    /// Returns `true` if `node` and `peer` are back in contact as fellow members at some time after `from`
    /// and before `until`.
    pub(super) fn are_reunited(
        &self,
        node: NodeId,
        peer: NodeId,
        from: SimTime,
        until: SimTime,
    ) -> bool {
        self.changes(from, until).into_iter().any(|at| {
            let (own, other) = (self.at(node, at), self.at(peer, at));
            own.stage() == Readiness::Member
                && other.stage() == Readiness::Member
                && own.view.without(own.unheard.union(own.missed)).contains(peer)
        })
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
            (_, Some(Up)) => {
                self.starts[usize::from(node.0) - 1] = now.at;
                state = reset(Readiness::Joining);
            }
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
                if observation == O::Formed {
                    self.formed(node, now);
                }
                self.advance(only, Readiness::Joining, Readiness::Member, now.at);
            }
            O::Silent(lost) => {
                for peer in lost.without(own.unheard).iter() {
                    if self.latest(peer).stage().sends_heartbeats()
                        && let Some(timing) = HeartbeatTiming::between(&now.plan.config, node, peer)
                    {
                        let silence = timing.timeout() + timing.delay;
                        self.miss(node, peer, SimTime(now.at.0.saturating_sub(silence.0)));
                    }
                }
            }
            O::VotesCounted { nodes, .. } => self.last_counted = nodes,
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
                self.set(node, NodeState { view, missed: own.missed.without(view), ..own }, now.at);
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

    /// Records that `founder` has formed the cluster, unless something other than a start has held that up.
    fn formed(&mut self, founder: NodeId, now: &ClusterStateView) {
        let start_of = |node: NodeId| self.starts[usize::from(node.0) - 1];
        // A node that has started just before may be too late to take part.
        let known =
            if self.last_counted.contains(founder) { self.last_counted } else { self.nodes() };
        let reachable = known.without(self.latest(founder).unheard);
        let nodes: NodeSet = reachable
            .iter()
            .filter(|&node| self.latest(node).stage() >= Readiness::Joining)
            .collect();
        let votes = votes(now.site, now.world);
        let verdict = |nodes| votes.decide(Partition::starting(nodes));
        let mut needed = NodeSet::only(founder);
        let mut awaited = (founder, start_of(founder));
        for node in sorted_by_key(nodes.iter(), |&node| start_of(node)) {
            if verdict(needed) == verdict(nodes) {
                break;
            }
            needed.insert(node);
            if start_of(node) > awaited.1 {
                awaited = (node, start_of(node));
            }
        }
        let profile = &now.plan.config.profile;
        if now.at.since(awaited.1) <= profile.join_wait + forming_time_max(profile) {
            self.formations.push(Formation { at: now.at, founder, nodes, awaited });
        }
    }

    /// Records that `node` has missed `peer` since the earlier time `from`.
    fn miss(&mut self, node: NodeId, peer: NodeId, from: SimTime) {
        let state = self.at(node, from);
        let states = &mut self.nodes[usize::from(node.0) - 1];
        let first = states.partition_point(|&(since, _)| since <= from);
        states.insert(first, (from, state));
        for (_, state) in &mut states[first..] {
            state.missed.insert(peer);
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
