//! Test harness for membership: a few nodes, networks with delay, loss, duplication and cuts, and a
//! quorum that one node holds at a time.
//!
//! The other components are minimal stubs: an update is applied when its message arrives, and a
//! snapshot loads instantly.

use crate::machines::context::{Context, Notice};
use crate::machines::membership::Membership;
use crate::machines::tests::lab::{Harness, Lab, address, cluster};
pub(crate) use crate::machines::tests::lab::{millis, secs};
use crate::machines::wire::RpcKind;
use crate::*;
use std::collections::VecDeque;
use std::sync::Arc;
use winstorm_base::{Outbox, SimDuration, SimTime, SortedMap};

/// An event in the harness's queue.
#[derive(Debug)]
pub(crate) enum Event {
    Deadlines(SimTime),
    Datagram { network: NetworkId, from: NodeId, to: NodeId, bytes: Vec<u8> },
    Arbitrated { node: NodeId, generation: u32 },
    Start(NodeId),
}

/// A membership change that was reported to a node.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Change {
    at: SimTime,
    pub epoch: u64,
    pub members: NodeSet,
    pub owner: Option<NodeId>,
}

/// A node of the test cluster.
#[derive(Debug, Default)]
pub(crate) struct LabNode {
    pub membership: Membership,
    /// Whether the host is running. The service may still be stopped.
    pub up: bool,
    /// Whether the node is paused, in which case its input is queued.
    pub paused: bool,
    pub halted: Option<HaltReason>,
    pub refused: Option<u32>,
    /// The membership changes reported to the node.
    pub noticed: Vec<Change>,
    /// The test messages received: sender, the generation in which the message arrived, and body.
    pub received: Vec<(NodeId, u32, Vec<u8>)>,
    pub lost_disk: bool,
    /// The number of times the node found no cluster to join.
    pub no_sponsor_count: u32,
    /// The service account token that the node uses at its next start.
    pub account: u32,
    waiting: VecDeque<(NetworkId, NodeId, Vec<u8>)>,
    /// A number that changes whenever the service starts or ends.
    pub generation: u32,
}

pub(super) type MembershipLab = Lab<MembershipHarness>;

/// The simulated environment of a test cluster.
#[derive(Default)]
pub(crate) struct MembershipHarness {
    /// Nodes whose configuration differs from the common one.
    pub config_overrides: SortedMap<NodeId, Arc<ClusterConfig>>,
    /// An injected failure of proposed joins, as `(number of joins still to fail, error code)`.
    pub failing: Option<(u32, u32)>,
    pub nodes: Vec<LabNode>,
    /// The packet loss rate, in thousandths.
    pub loss: u64,
    pub duplicates: u64,
    pub delay: (SimDuration, SimDuration),
    /// The network directions that are cut: network, sender and receiver.
    pub cuts: Vec<(NetworkId, NodeId, NodeId)>,
    /// The node that holds the quorum.
    pub holder: Option<NodeId>,
    pub arbitration: SimDuration,
    /// The delay before a stopped service restarts. `None` if it stays stopped.
    pub restart: Option<SimDuration>,
    pub snapshot: usize,
    pub datagrams: u64,
    pub regroups: u32,
}

impl Harness for MembershipHarness {
    type Event = Event;

    fn handle_event(lab: &mut MembershipLab, event: Event) {
        lab.happen(event);
    }

    fn deadline(&self) -> Option<(SimTime, Event)> {
        let next = self.nodes.iter().filter_map(LabNode::deadline).min()?;
        Some((next, Event::Deadlines(next)))
    }
}

pub(super) fn set(nodes: &[u8]) -> NodeSet {
    nodes.iter().map(|&node| NodeId(node)).collect()
}

impl LabNode {
    fn deadline(&self) -> Option<SimTime> {
        self.membership.next_deadline().filter(|_| self.up && !self.paused)
    }
}

impl MembershipLab {
    /// Creates a cluster with internal networks and a quorum disk. No node is started.
    pub(crate) fn new(
        nodes: u8,
        networks: u8,
        profile: ClusterProfile,
        seed: u64,
    ) -> MembershipLab {
        let harness = MembershipHarness {
            nodes: (0..nodes).map(|_| LabNode::default()).collect(),
            delay: (SimDuration::from_micros(200), SimDuration::from_micros(400)),
            arbitration: secs(7),
            snapshot: 200_000,
            ..MembershipHarness::default()
        };
        let mut config = cluster(nodes, networks, 1, profile);
        config.resources.push(crate::machines::tests::lab::disk(0, 0));
        Lab::with_harness(harness, config, seed)
    }

    pub(crate) fn node(&mut self, n: u8) -> &mut LabNode {
        &mut self.nodes[n as usize - 1]
    }

    pub(crate) fn members(&self, n: u8) -> NodeSet {
        self.nodes[n as usize - 1].membership.members()
    }

    /// Starts all nodes as `start_first` does.
    pub(crate) fn assembled(mut self) -> MembershipLab {
        self.start_first(self.nodes.len() as u8);
        self
    }

    /// Starts the first `count` nodes one after the other, and waits until each is a member.
    pub(crate) fn start_first(&mut self, count: u8) {
        for n in 1..=count {
            self.start(n);
            let all: Vec<u8> = (1..=n).collect();
            assert!(self.sees_within(60, n, &all), "node {n} is no member: {:?}", self.members(n));
        }
    }

    /// Runs until node `n` sees exactly `members`. Returns `false` if that takes over `seconds`.
    pub(crate) fn sees_within(&mut self, seconds: u64, n: u8, members: &[u8]) -> bool {
        self.run_until(secs(seconds), |lab| lab.members(n) == set(members))
    }

    pub(crate) fn start(&mut self, n: u8) {
        let node = self.node(n);
        node.membership = Membership::default();
        node.membership.set_account(node.account);
        node.up = true;
        node.paused = false;
        node.lost_disk = false;
        node.halted = None;
        node.refused = None;
        node.generation += 1;
        self.act(NodeId(n), |membership, cx| {
            membership.set_votes(crate::machines::votes::Votes::new(
                cx.config,
                cx.config.node_ids().collect(),
            ));
            membership.join(cx);
        });
    }

    /// Crashes the host of node `n`.
    pub(crate) fn crash(&mut self, n: u8) {
        let node = self.node(n);
        node.up = false;
        node.paused = false;
        node.lost_disk = false;
        node.generation += 1;
        node.waiting.clear();
        node.membership = Membership::default();
    }

    pub(crate) fn pause(&mut self, n: u8, paused: bool) {
        self.node(n).paused = paused;
        if paused {
            return;
        }
        if std::mem::take(&mut self.node(n).lost_disk) {
            self.end_service(n, HaltReason::LostQuorum);
        }
        // Run the overdue timers first, then deliver the queued input.
        self.act(NodeId(n), |membership, cx| membership.on_deadline(cx));
        while let Some((network, from, bytes)) = self.node(n).waiting.pop_front() {
            self.deliver(network, from, NodeId(n), &bytes);
        }
    }

    /// Changes the configuration. Call this before starting any node.
    pub(crate) fn setup(mut self, change: impl FnOnce(&mut ClusterConfig)) -> MembershipLab {
        change(self.configure());
        self
    }

    /// Returns `true` if `a` and `b` can each reach the other on some network.
    pub(crate) fn can_talk(&self, a: NodeId, b: NodeId) -> bool {
        let one_way =
            |a, b| self.config.internal_networks().any(|net| !self.cuts.contains(&(net, a, b)));
        one_way(a, b) && one_way(b, a)
    }

    /// Returns the running nodes that are members of some cluster.
    pub(crate) fn alive(&self) -> NodeSet {
        let alive = |node: &&LabNode| node.up && !node.membership.members().is_empty();
        let numbered = (1u8..).map(NodeId).zip(&self.nodes);
        numbered.filter(|(_, node)| alive(node)).map(|(node, _)| node).collect()
    }

    /// Cuts one direction on a network.
    pub(crate) fn cut(&mut self, network: u8, from: u8, to: u8) {
        self.cuts.push((NetworkId(network), NodeId(from), NodeId(to)));
    }

    /// Cuts both directions between two groups on all networks.
    pub(crate) fn split(&mut self, one: &[u8], other: &[u8]) {
        for network in 0..self.config.networks.len() as u8 {
            for (&a, &b) in one.iter().flat_map(|a| other.iter().map(move |b| (a, b))) {
                self.cut(network, a, b);
                self.cut(network, b, a);
            }
        }
    }

    pub(crate) fn send(&mut self, from: u8, to: u8, body: Vec<u8>) {
        self.act(NodeId(from), |membership, cx| {
            membership.send(NodeId(to), RpcKind::Failover, body, cx)
        });
    }

    fn happen(&mut self, event: Event) {
        match event {
            Event::Deadlines(next) => {
                for n in 1..=self.nodes.len() as u8 {
                    if self.node(n).deadline().is_some_and(|due| due <= next) {
                        self.act(NodeId(n), |membership, cx| membership.on_deadline(cx));
                    }
                }
            }
            Event::Datagram { network, from, to, bytes } => {
                let node = self.node(to.0);
                if node.up && node.paused {
                    node.waiting.push_back((network, from, bytes));
                } else if node.up {
                    self.deliver(network, from, to, &bytes);
                }
            }
            Event::Arbitrated { node, generation } => {
                let there = self.node(node.0);
                if there.generation != generation || !there.up {
                    return;
                }
                if there.paused {
                    return self.after(millis(100), Event::Arbitrated { node, generation });
                }
                let won = self.holder.is_none_or(|holder| holder == node || !self.defends(holder));
                if won
                    && let Some(former) = self.holder.replace(node)
                    && former != node
                {
                    self.loses_disk(former);
                }
                if self.nodes[node.0 as usize - 1].membership.members().is_empty() {
                    match won {
                        true => self.act(node, |membership, cx| membership.formed(0, cx)),
                        false => self.after(secs(2), Event::Start(node)),
                    }
                } else {
                    self.act(node, |membership, cx| membership.arbitrated(won, cx));
                }
            }
            Event::Start(node) => {
                if self.node(node.0).up && self.members(node.0).is_empty() {
                    self.start(node.0);
                }
            }
        }
    }

    /// Records that `node` has lost the quorum disk. If the node is paused, it notices the loss
    /// when it resumes.
    fn loses_disk(&mut self, node: NodeId) {
        let former = self.node(node.0);
        if former.up && former.paused {
            former.lost_disk = true;
        }
    }

    /// Returns `true` if the quorum holder is able to defend its reservation.
    fn defends(&self, holder: NodeId) -> bool {
        let node = &self.nodes[holder.0 as usize - 1];
        node.up && !node.paused && !node.membership.members().is_empty()
    }

    /// Checks that a membership reported to a node agrees with those reported to others in the same
    /// regroup, and with the quorum holder.
    fn check_notice(&self, me: NodeId, members: NodeSet, owner: Option<NodeId>) {
        let mine = self.nodes[me.0 as usize - 1].membership.epoch;
        for (other, node) in (1u8..).map(NodeId).zip(&self.nodes) {
            for &Change { at, epoch, members: set, .. } in &node.noticed {
                let same = epoch == mine && self.now.since(at) < secs(30);
                if same && set.contains(me) && members.contains(other) {
                    assert_eq!(set, members, "epoch {epoch} of nodes {other:?} and {me:?}");
                }
            }
        }
        let Some(owner) = owner.filter(|_| matches!(self.config.quorum, QuorumKind::Disk(_)))
        else {
            return;
        };
        let holder = self.holder == Some(owner) || !self.defends(owner);
        assert!(holder, "{me:?} believes in {owner:?}, {:?} holds", self.holder);
    }

    fn deliver(&mut self, network: NetworkId, from: NodeId, to: NodeId, bytes: &[u8]) {
        let from = address(from, network.0);
        self.act(to, |membership, cx| membership.datagram(network, from, bytes, cx));
    }

    /// Runs `act` on a node and carries out the resulting outputs.
    pub(crate) fn act(&mut self, me: NodeId, act: impl FnOnce(&mut Membership, &mut Context<'_>)) {
        let its = Arc::clone(self.config_overrides.get(&me).unwrap_or(&self.config));
        let common = std::mem::replace(&mut self.config, its);
        let (out, notices) =
            self.turn(me, |harness, cx| act(&mut harness.nodes[me.0 as usize - 1].membership, cx));
        self.config = common;
        self.apply_outputs(me, &out);
        for notice in notices {
            self.notice(me, notice);
        }
    }

    fn apply_outputs(&mut self, me: NodeId, out: &Outbox<ClusterOutput>) {
        for item in &out.items {
            match item {
                ClusterOutput::Send { network, to, bytes } => {
                    let to = NodeId(to.octets()[3]);
                    self.transmit(*network, me, to, out.bytes(*bytes));
                }
                ClusterOutput::Observe(ClusterObservation::RegroupBegan) => self.regroups += 1,
                _ => {}
            }
        }
    }

    fn transmit(&mut self, network: NetworkId, from: NodeId, to: NodeId, bytes: &[u8]) {
        self.datagrams += 1;
        if self.cuts.contains(&(network, from, to)) {
            return;
        }
        let copies = 1 + u64::from(self.chance.below(1000) < self.duplicates);
        for _ in 0..copies {
            if self.chance.below(1000) >= self.loss {
                let delay = self.chance.duration(self.delay.0, self.delay.1);
                let bytes = bytes.to_vec();
                self.after(delay, Event::Datagram { network, from, to, bytes });
            }
        }
    }

    fn notice(&mut self, me: NodeId, notice: Notice) {
        match notice {
            Notice::Arbitrate | Notice::NoSponsor => {
                self.node(me.0).no_sponsor_count += u32::from(notice == Notice::NoSponsor);
                let generation = self.node(me.0).generation;
                self.after(self.arbitration, Event::Arbitrated { node: me, generation });
            }
            Notice::Removed { .. } => {}
            Notice::MembersChanged { members, quorum_owner, .. } => {
                self.check_notice(me, members, quorum_owner);
                let (now, node) = (self.now, self.node(me.0));
                let epoch = node.membership.epoch;
                node.noticed.push(Change { at: now, epoch, members, owner: quorum_owner });
            }
            Notice::JoinRefused { error } => {
                self.node(me.0).refused = Some(error.0);
                self.on_service_ended(me);
            }
            Notice::SnapshotWanted { joiner } => {
                let bytes = vec![7; self.snapshot];
                self.act(me, |membership, cx| membership.send_snapshot(joiner, 3, &bytes, cx));
            }
            Notice::SnapshotArrived { sequence, bytes, .. } => {
                assert_eq!(bytes.len(), self.snapshot);
                self.act(me, |membership, cx| membership.on_snapshot_loaded(sequence, cx));
            }
            Notice::Propose { update: Update::NodeUp { node, .. }, .. } => {
                if let Some((times, error)) = self.failing.filter(|(times, _)| *times > 0) {
                    self.failing = Some((times - 1, error));
                    return self.act(me, |membership, cx| {
                        membership.join_failed(node, ClusterError(error), cx)
                    });
                }
                let told = self.members(me.0).except(me);
                self.act(me, |membership, cx| membership.admit(node, cx));
                for to in told.iter().chain([node]) {
                    self.act(me, |membership, cx| {
                        membership.send(to, RpcKind::GlobalUpdate, vec![node.0], cx)
                    });
                }
            }
            Notice::RpcArrived { kind: RpcKind::GlobalUpdate, body, .. } => {
                self.act(me, |membership, cx| membership.admit(NodeId(body[0]), cx));
            }
            Notice::RpcArrived { from, body, .. } => {
                let node = self.node(me.0);
                node.received.push((from, node.generation, body));
            }
            Notice::Halt(reason) => {
                let node = self.node(me.0);
                node.halted = Some(reason);
                assert!(node.membership.members().is_empty());
                self.on_service_ended(me);
            }
            other => panic!("the membership does not say {other:?}"),
        }
    }

    /// Halts the service of node `n`, as another of its components would.
    pub(crate) fn end_service(&mut self, n: u8, reason: HaltReason) {
        let node = self.node(n);
        node.membership = Membership::default();
        node.halted = Some(reason);
        self.on_service_ended(NodeId(n));
    }

    /// Records that a node's service has ended, and schedules its restart if one is configured.
    pub(crate) fn on_service_ended(&mut self, me: NodeId) {
        self.node(me.0).generation += 1;
        if let Some(after) = self.restart {
            self.after(after, Event::Start(me));
        }
    }
}
