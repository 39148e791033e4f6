//! The regroup protocol, which decides which nodes are alive and which of them continue as the
//! cluster (FTCS-28 1998; the stages follow the Tandem patents).
//!
//! | stage | ends when | result |
//! | --- | --- | --- |
//! | activate | after at least one local tick, every candidate has been seen or time is up | this node's row is final |
//! | closing | all rows are final, the tie-breaker has proposed, and any arbitration is won | this node accepts |
//! | pruning | every node in the proposal has accepted it | this node installs the new membership |
//! | cleanup 1 | every node in the proposal has installed it | the other components are notified |
//! | cleanup 2 | every node in the proposal has notified its components | done |
//!
//! At every tick, a node sends all candidates its stage, its row of the connectivity matrix and
//! what it knows of the other rows. The tie-breaker is the lowest-numbered node among those that
//! can reach each other. It proposes the largest fully connected set, which includes the quorum
//! owner if that node is reachable and the set can continue with it. Nodes outside the set halt. Each
//! node decides by itself that no set can continue, because a node that hears too little must not
//! halt the nodes that hear it.
//!
//! A node accepts one proposal per epoch, and installs a membership only when all of its nodes have
//! accepted it. Two memberships installed in the same epoch are therefore identical or disjoint,
//! and the quorum lets only one of two disjoint ones survive. A further failure starts a regroup
//! with a higher epoch, which supersedes the current one on every node.
//!
//! In a failover cluster, every partition installs its membership. It counts its votes afterwards, when
//! its members have the same database.
//!
//! Packets only add to what a node knows (`RegroupState::merge`). Stages advance only at a tick,
//! where `evaluate_stage` decides and `enter` acts. A node's own row must not change after the
//! activate stage, nor its proposal after the closing stage, because the other nodes rely on both.

use super::routes::RouteId;
use super::{Membership, clique, index};
use crate::machines::config::Witness;
use crate::machines::context::{Context, Notice};
use crate::machines::events::ClusterEvent;
use crate::machines::io::{ClusterObservation, ClusterOutput, HaltReason};
use crate::machines::profile::PruningRule;
use crate::machines::votes::{Partition, Verdict};
use crate::machines::wire::{
    ClusterBody, ClusterHeader, NodeId, NodeSet, Proposal, Regroup, RegroupStage, errors,
};
use winstorm_base::{SimDuration, SimTime};

/// How long a node may be silent during a regroup before the regroup restarts.
///
/// The real value is not published.
const REGROUP_SILENCE: SimDuration = SimDuration::from_secs(3);

/// The value of a node field of a [`Proposal`] that names no node.
const NO_NODE: u8 = 0;

/// The state of a regroup in progress.
#[derive(Clone, Debug)]
pub(super) struct RegroupState {
    pub epoch: u64,
    pub stage: RegroupStage,
    /// The time at which the current stage was entered.
    since: SimTime,
    /// The time since which this node has been regrouping, over all epochs, without a new membership.
    unsettled_since: SimTime,
    pub next_tick: SimTime,
    /// The connectivity matrix: for each node, the nodes it receives from.
    rows: Vec<NodeSet>,
    /// The nodes whose rows are final.
    frozen: NodeSet,
    /// The nodes that consider themselves the quorum owner.
    owners: NodeSet,
    /// The nodes that have won the arbitration.
    won: NodeSet,
    /// All nodes that at least one participant counted as a member before this regroup began.
    previous: NodeSet,
    /// The nodes that have announced that they are leaving.
    left: NodeSet,
    /// The participants in this regroup that count as members although they are not yet in this
    /// node's own member set.
    extra: NodeSet,
    proposal: Option<Proposal>,
    /// The latest report from each node.
    reports: Vec<Report>,
}

/// The contents of a node's latest packet of this regroup.
#[derive(Copy, Clone, Debug)]
struct Report {
    /// The time at which the packet arrived, or the start of the regroup if none has.
    at: SimTime,
    stage: RegroupStage,
    /// The members of the proposal that the node has accepted, if it has accepted one.
    accepted: Option<NodeSet>,
}

/// The state of this node's quorum arbitration in the current regroup.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum RegroupArbitration {
    #[default]
    None,
    Pending,
    Won,
}

/// The result of evaluating a regroup stage.
enum Outcome {
    Stay,
    Enter(RegroupStage),
    Halt(HaltReason),
    /// Start over with the next epoch.
    Restart,
}

impl Membership {
    /// Handles the result of the arbitration that the regroup requested.
    pub(crate) fn arbitrated(&mut self, won: bool, cx: &mut Context<'_>) {
        if self.arbitration != RegroupArbitration::Pending {
            return;
        }
        self.arbitration = if won { RegroupArbitration::Won } else { RegroupArbitration::None };
        let Some(regroup) = &mut self.regroup else { return };
        if won {
            self.quorum_owner = Some(cx.me);
            regroup.won.insert(cx.me);
            regroup.owners.insert(cx.me);
        } else if regroup.owners.is_empty()
            || regroup.proposal.is_some_and(|proposal| proposal.arbiter == cx.me.0)
        {
            // If the regroup has restarted since, only contact with the owner would change the result.
            // Other nodes of this partition may be able to reach the disk, so let them continue
            // without this node.
            for node in self.members.except(cx.me).iter() {
                self.send_everywhere(node, ClusterBody::Leave { epoch: self.epoch }, cx);
            }
            self.halt(HaltReason::LostArbitration, cx);
        }
    }

    /// Returns the members that the current regroup proposes to keep, or all members if there is no
    /// proposal.
    pub(crate) fn partition(&self) -> NodeSet {
        let proposal = self.regroup.as_ref().and_then(|regroup| regroup.proposal);
        proposal.map_or(self.members, |proposal| NodeSet::from_bits(proposal.set))
    }

    /// Returns the epoch of the current regroup, or of the last one if none is running.
    pub(super) fn current_epoch(&self) -> u64 {
        self.regroup.as_ref().map_or(self.epoch, |regroup| regroup.epoch)
    }

    /// Starts a regroup, replacing any that is in progress.
    pub(super) fn start_regroup(&mut self, epoch: u64, cx: &mut Context<'_>) {
        if !self.is_active_member() {
            return;
        }
        if self.regroup.is_none() {
            cx.observe(ClusterObservation::RegroupBegan);
        }
        let me = NodeSet::only(cx.me);
        let if_me = |yes: bool| if yes { me } else { NodeSet::EMPTY };
        let now = cx.now.time;
        let nodes = cx.config.nodes.len();
        let won = if_me(self.arbitration == RegroupArbitration::Won);
        let unsettled_since = self.regroup.as_ref().map_or(now, |earlier| earlier.unsettled_since);
        self.regroup = Some(Box::new(RegroupState {
            epoch,
            stage: RegroupStage::Activate,
            since: now,
            unsettled_since,
            next_tick: now + cx.config.profile.regroup_tick,
            rows: vec![NodeSet::EMPTY; nodes],
            frozen: NodeSet::EMPTY,
            owners: won.union(if_me(self.quorum_owner == Some(cx.me))),
            won,
            previous: self.members,
            left: self.left,
            extra: NodeSet::EMPTY,
            proposal: None,
            reports: vec![Report { at: now, stage: RegroupStage::Activate, accepted: None }; nodes],
        }));
        self.abort_join(errors::JOIN_ABORTED, cx);
    }

    /// Handles a regroup packet. A higher epoch draws this node into the sender's regroup.
    pub(super) fn on_regroup(
        &mut self,
        header: &ClusterHeader,
        route: RouteId,
        packet: &Regroup,
        cx: &mut Context<'_>,
    ) {
        if !self.is_active_member() || matches!(packet.stage, RegroupStage::Unknown(_)) {
            return;
        }
        let from = NodeId(header.from);
        if !self.is_current(header) {
            return self.poison(header, cx);
        }
        self.record_reception(route, cx);
        let reported = NodeSet::from_bits(packet.members);
        let counts_both_as_members = reported.contains(cx.me) && reported.contains(from);
        if !self.members.contains(from) && !counts_both_as_members {
            return;
        }
        if packet.epoch > self.current_epoch() {
            // A sender that is past the closing stage has decided without this node's row, so
            // restart the regroup for all nodes.
            let has_decided = packet.stage >= RegroupStage::Pruning;
            let epoch = if has_decided { packet.epoch + 1 } else { packet.epoch };
            self.start_regroup(epoch, cx);
        }
        let is_member = self.members.contains(from);
        match &mut self.regroup {
            Some(regroup) if regroup.epoch == packet.epoch => {
                if !is_member {
                    regroup.extra.insert(from);
                }
                let hears = !self.dead.contains(from);
                regroup.merge(from, packet, hears, cx);
            }
            // The sender is still in a regroup that this node has left behind.
            None if packet.stage != RegroupStage::Stabilized => {
                self.send_on(route, ClusterBody::Regroup(self.status()), cx);
            }
            _ => {}
        }
    }

    /// Builds the packet that reports this node's last completed regroup.
    fn status(&self) -> Regroup {
        Regroup {
            epoch: self.epoch,
            stage: RegroupStage::Stabilized,
            members: self.members.bits(),
            left: 0,
            owners: 0,
            frozen: 0,
            won: 0,
            proposal: Proposal { set: self.members.bits(), ..Proposal::default() },
            row_nodes: 0,
            rows: Vec::new(),
        }
    }

    /// Advances the regroup through as many stages as possible, then sends this node's regroup
    /// state to the other participating nodes.
    pub(super) fn regroup_tick(&mut self, cx: &mut Context<'_>) {
        while let Some(mut regroup) = self.regroup.take() {
            let outcome = self.evaluate_stage(&mut regroup, cx);
            let epoch = regroup.epoch;
            self.regroup = Some(regroup);
            match outcome {
                Outcome::Stay => break,
                Outcome::Enter(stage) => self.enter(stage, cx),
                Outcome::Halt(reason) => return self.halt(reason, cx),
                Outcome::Restart => {
                    self.start_regroup(epoch + 1, cx);
                    break;
                }
            }
        }
        let Some(regroup) = &mut self.regroup else { return };
        regroup.next_tick = cx.now.time + cx.config.profile.regroup_tick;
        let packet = regroup.packet();
        self.send_to_candidates(packet, cx);
    }

    fn send_to_candidates(&self, packet: Regroup, cx: &mut Context<'_>) {
        let extra = self.regroup.as_ref().map_or(NodeSet::EMPTY, |regroup| regroup.extra);
        let candidates = self.members.union(extra).without(self.left).except(cx.me);
        for node in candidates.iter() {
            self.send_everywhere(node, ClusterBody::Regroup(packet.clone()), cx);
        }
    }

    /// Decides whether `regroup` stays in its current stage, moves on to the next stage, restarts,
    /// or halts this node.
    fn evaluate_stage(&mut self, regroup: &mut RegroupState, cx: &mut Context<'_>) -> Outcome {
        // Another partition may have taken over this node's groups long ago. Only the owner of the
        // witness would know.
        let owns_witness =
            matches!(self.votes.witness, Witness::Disk(_)) && self.quorum_owner == Some(cx.me);
        if !owns_witness
            && cx.now.time.since(regroup.unsettled_since) >= cx.config.profile.regroup_max()
        {
            return Outcome::Halt(HaltReason::RegroupTimedOut);
        }
        let waited = cx.now.time.since(regroup.since);
        let timeout = cx.config.profile.regroup_stage_timeout;
        match regroup.stage {
            RegroupStage::Activate => {
                let expected = self.members.union(regroup.extra).without(regroup.left);
                let expected = expected.without(self.dead).except(cx.me);
                // Logs show that even a node that is left alone takes two ticks.
                let is_early = cx.config.is_failover_cluster()
                    && expected.is_empty()
                    && waited < cx.config.profile.regroup_tick * 2;
                if regroup.rows[index(cx.me)].is_superset(expected) && !is_early
                    || waited >= timeout
                {
                    regroup.frozen.insert(cx.me);
                    return Outcome::Enter(RegroupStage::Closing);
                }
                Outcome::Stay
            }
            RegroupStage::Closing => self.evaluate_closing(regroup, waited, cx),
            stage => {
                if regroup.all_at(stage, cx.me) {
                    return Outcome::Enter(match stage {
                        RegroupStage::Pruning => RegroupStage::Cleanup1,
                        RegroupStage::Cleanup1 => RegroupStage::Cleanup2,
                        _ => RegroupStage::Stabilized,
                    });
                }
                let stuck = waited >= timeout || regroup.has_silent_node(cx);
                if stuck { Outcome::Restart } else { Outcome::Stay }
            }
        }
    }

    /// Evaluates the closing stage, in which this node has `waited` so far, and makes a proposal
    /// if that falls to this node.
    fn evaluate_closing(
        &mut self,
        regroup: &mut RegroupState,
        waited: SimDuration,
        cx: &mut Context<'_>,
    ) -> Outcome {
        if let Some(proposal) = regroup.proposal {
            return self.evaluate_proposal(regroup, proposal, waited, cx);
        }
        let timeout = cx.config.profile.regroup_stage_timeout;
        let is_alone =
            cx.config.is_failover_cluster() && self.dead.is_superset(self.members.except(cx.me));
        if is_alone || regroup.is_matrix_final(cx.me) || waited >= timeout {
            regroup.proposal = self.propose(regroup, cx);
        }
        match regroup.proposal {
            // Stay for one more tick, so that the others learn the whole matrix before this node
            // halts.
            Some(proposal) if proposal.set == 0 => Outcome::Stay,
            Some(proposal) => self.evaluate_proposal(regroup, proposal, waited, cx),
            // The tie-breaker may itself wait for one timeout before it proposes.
            None if waited >= timeout * 2 => Outcome::Restart,
            None => Outcome::Stay,
        }
    }

    /// Decides whether this node accepts `proposal`, which it does by entering the pruning stage.
    /// Requests the arbitration if the proposal names this node as the arbiter.
    fn evaluate_proposal(
        &mut self,
        regroup: &RegroupState,
        proposal: Proposal,
        waited: SimDuration,
        cx: &mut Context<'_>,
    ) -> Outcome {
        let profile = &cx.config.profile;
        let timeout = profile.regroup_stage_timeout;
        let set = NodeSet::from_bits(proposal.set);
        if set.is_empty() {
            return Outcome::Halt(match self.votes.witness {
                Witness::None | Witness::Voter => HaltReason::LostMajority,
                Witness::Disk(_) => HaltReason::LostRegroup,
            });
        }
        let too_long = waited >= timeout * 2 + profile.arbitration_max;
        if !set.contains(cx.me) {
            if set.iter().any(|node| regroup.has_accepted(node, set)) {
                return Outcome::Halt(HaltReason::Pruned);
            }
            // The proposed members may have died before they could accept.
            let is_silent = |node| cx.now.time.since(regroup.reports[index(node)].at) >= timeout;
            let is_alone = self.members.except(cx.me).iter().all(is_silent);
            return if too_long || is_alone { Outcome::Restart } else { Outcome::Stay };
        }
        if too_long || regroup.has_silent_node(cx) {
            return Outcome::Restart;
        }
        let arbiter = NodeId(proposal.arbiter);
        if proposal.arbiter == NO_NODE || regroup.won.contains(arbiter) {
            return Outcome::Enter(RegroupStage::Pruning);
        }
        if arbiter == cx.me && self.arbitration == RegroupArbitration::None {
            self.arbitration = RegroupArbitration::Pending;
            cx.notice(Notice::Arbitrate);
        }
        Outcome::Stay
    }

    /// Returns a proposal for the new membership, or `None` if another node should make the
    /// proposal. The proposing node is the lowest-numbered one among the nodes that can reach each
    /// other. If these nodes cannot continue, each of them gets a proposal without members.
    fn propose(&self, regroup: &RegroupState, cx: &mut Context<'_>) -> Option<Proposal> {
        let two_way = clique::symmetric(&regroup.rows);
        let reached = clique::component(&two_way, cx.me);
        let candidates = reached.without(regroup.left);
        let is_tie_breaker = reached.lowest() == Some(cx.me);
        let by = cx.me.0;
        let mut nodes_of = |found: clique::Clique| {
            if let Some(limit) = found.limit {
                cx.out.push(ClusterOutput::LimitReached(limit));
            }
            found.nodes
        };
        if cx.config.is_failover_cluster() {
            let first = match cx.config.profile.pruning_keeps {
                PruningRule::MostVotes => candidates.intersection(self.votes.voters),
                PruningRule::MostNodes => candidates,
            };
            let order = cx.config.profile.pruning_prefers;
            let core = nodes_of(clique::largest_preferring(order, &two_way, first, NodeSet::EMPTY));
            let set = nodes_of(clique::largest_preferring(order, &two_way, candidates, core));
            return is_tie_breaker.then_some(Proposal {
                by,
                set: set.bits(),
                ..Proposal::default()
            });
        }

        // The winner of an arbitration takes precedence over a node that claims to be the owner.
        let holders =
            [regroup.won.intersection(candidates), regroup.owners.intersection(candidates)];
        let mut holder = holders.into_iter().find_map(NodeSet::lowest);
        let mut set = nodes_of(clique::largest(&two_way, candidates, holder.into_iter().collect()));
        // The owner of a disk would defend it, but a majority can take the replicas from their owner.
        if self.votes.witness == Witness::None && !self.votes.is_majority(set) {
            set = nodes_of(clique::largest(&two_way, candidates, NodeSet::EMPTY));
            holder = holder.filter(|&node| set.contains(node));
        }
        // The nodes take turns with the replicas, so that those that cannot reach them do not keep
        // handing them to each other.
        let next_in_turn = match self.votes.witness {
            Witness::None => set.iter().find(|&node| Some(node) > self.quorum_owner),
            Witness::Disk(_) | Witness::Voter => None,
        };
        let owner = holder.or(next_in_turn).or(set.lowest())?.0;
        let previous = regroup.previous.without(regroup.left);
        let partition = Partition { nodes: set, previous, owns_witness: holder.is_some() };
        let arbiter = match self.votes.decide(partition) {
            Verdict::Stops => return Some(Proposal { by, ..Proposal::default() }),
            Verdict::Arbitrates => owner,
            Verdict::Continues => NO_NODE,
        };
        is_tie_breaker.then_some(Proposal { by, arbiter, owner, set: set.bits() })
    }

    /// Enters `stage` and performs its entry actions.
    fn enter(&mut self, stage: RegroupStage, cx: &mut Context<'_>) {
        let regroup = self.regroup.as_mut().expect("only a running regroup changes its stage");
        regroup.stage = stage;
        regroup.since = cx.now.time;
        let epoch = regroup.epoch;
        let set = regroup.proposed_members();
        match stage {
            // The last node to accept installs the membership in the same tick. Without poison messages,
            // the nodes that it prunes would hear nothing more.
            RegroupStage::Pruning if cx.config.is_failover_cluster() => {
                let packet = regroup.packet();
                for node in self.members.without(set).without(self.dead).iter() {
                    self.send_everywhere(node, ClusterBody::Regroup(packet.clone()), cx);
                }
            }
            RegroupStage::Cleanup1 => {
                regroup.unsettled_since = cx.now.time;
                self.install(epoch, set, cx);
            }
            RegroupStage::Cleanup2 => {
                let left = self.noticed.without(set);
                self.noticed = set;
                let owner = regroup.proposal.map_or(NO_NODE, |proposal| proposal.owner);
                let quorum_owner = (owner != NO_NODE).then_some(NodeId(owner));
                self.quorum_owner = quorum_owner;
                cx.notice(Notice::MembersChanged { members: set, left, quorum_owner, epoch });
            }
            RegroupStage::Stabilized => {
                let packet = regroup.packet();
                self.send_to_candidates(packet, cx);
                self.regroup = None;
                self.arbitration = RegroupArbitration::None;
            }
            _ => {}
        }
    }

    /// Makes `set` the membership. `MembersChanged` follows a stage later, when all members have
    /// installed it.
    fn install(&mut self, epoch: u64, set: NodeSet, cx: &mut Context<'_>) {
        // The notice carries the old epoch, the last one in which the removed nodes were members.
        cx.notice(Notice::Removed { nodes: self.members.without(set), epoch: self.epoch });
        self.epoch = epoch;
        for node in self.members.without(set).iter() {
            self.log_removal(node, cx);
            self.forget(node);
        }
        for node in set.without(self.members).iter() {
            self.restart_silence_timers(node, cx);
        }
        if !cx.is_forming {
            self.quarantine.add_dropped(self.members.without(set).without(self.left));
        }
        self.members = set;
        self.left = NodeSet::EMPTY;
        self.dead = NodeSet::EMPTY;
        self.forget_joiner(cx);
        self.schedule_heartbeat(cx);
        self.review_interfaces(cx);
        cx.observe(ClusterObservation::Members(set));
    }

    fn log_removal(&self, node: NodeId, cx: &mut Context<'_>) {
        let was_announced = self.left.contains(node);
        if cx.config.is_failover_cluster() {
            if was_announced || cx.is_forming {
                return;
            }
        } else if !was_announced {
            for network in cx.config.internal_networks() {
                cx.log(ClusterEvent::InterfaceUnreachable { node, network });
            }
        }
        cx.log(ClusterEvent::NodeRemoved { node });
    }
}

impl RegroupState {
    /// Merges the information in a regroup packet from node `from` into this state. The packet must
    /// belong to the same regroup.
    ///
    /// If `hears` is `false`, the packet does not count as evidence that this node can receive from
    /// the sender.
    fn merge(&mut self, from: NodeId, packet: &Regroup, hears: bool, cx: &Context<'_>) {
        let reported = NodeSet::from_bits(packet.row_nodes).iter().zip(&packet.rows);
        for (node, &row) in reported {
            if node != cx.me
                && let Some(known) = self.rows.get_mut(index(node))
            {
                *known = known.union(NodeSet::from_bits(row));
            }
        }
        self.frozen = self.frozen.union(NodeSet::from_bits(packet.frozen));
        self.won = self.won.union(NodeSet::from_bits(packet.won));
        self.owners = self.owners.union(NodeSet::from_bits(packet.owners));
        self.previous = self.previous.union(NodeSet::from_bits(packet.members));
        self.left = self.left.union(NodeSet::from_bits(packet.left));
        if hears && self.stage == RegroupStage::Activate {
            self.rows[index(cx.me)].insert(from);
        }
        // The lowest-numbered proposer wins, until this node has accepted. A proposal without
        // members is never adopted: each node must reach that verdict by itself.
        let offered = packet.proposal;
        let has_members = offered.by != NO_NODE && offered.set != 0;
        let takes_precedence = self.proposal.is_none_or(|current| offered.by < current.by);
        if has_members && takes_precedence && self.stage <= RegroupStage::Closing {
            self.proposal = Some(offered);
        }
        let accepted =
            (packet.stage >= RegroupStage::Pruning).then_some(NodeSet::from_bits(offered.set));
        self.reports[index(from)] = Report { at: cx.now.time, stage: packet.stage, accepted };
    }

    /// Builds the packet in which this node reports its regroup state to the other participating
    /// nodes.
    fn packet(&self) -> Regroup {
        let reported = (1u8..).map(NodeId).zip(&self.rows).filter(|(_, row)| !row.is_empty());
        Regroup {
            epoch: self.epoch,
            stage: self.stage,
            members: self.previous.bits(),
            left: self.left.bits(),
            owners: self.owners.bits(),
            frozen: self.frozen.bits(),
            won: self.won.bits(),
            proposal: self.proposal.unwrap_or_default(),
            row_nodes: reported.clone().map(|(node, _)| node).collect::<NodeSet>().bits(),
            rows: reported.map(|(_, row)| row.bits()).collect(),
        }
    }

    /// Returns `true` if every node connected to `me` has either left or finished working out which
    /// nodes it can hear. Indirect and one-way connections count.
    fn is_matrix_final(&self, me: NodeId) -> bool {
        let mut either_way = self.rows.clone();
        for (node, row) in (1u8..).map(NodeId).zip(&self.rows) {
            for received in row.iter() {
                if let Some(back) = either_way.get_mut(index(received)) {
                    back.insert(node);
                }
            }
        }
        self.frozen.union(self.left).is_superset(clique::component(&either_way, me))
    }

    fn has_accepted(&self, node: NodeId, set: NodeSet) -> bool {
        self.reports.get(index(node)).is_some_and(|report| report.accepted == Some(set))
    }

    /// Returns `true` if all other nodes of the proposal have accepted it and reached `stage`.
    fn all_at(&self, stage: RegroupStage, me: NodeId) -> bool {
        let Some(proposal) = self.proposal else { return false };
        let set = NodeSet::from_bits(proposal.set);
        let is_at_stage = |report: &Report| report.stage >= stage && report.accepted == Some(set);
        set.except(me).iter().all(|node| self.reports.get(index(node)).is_some_and(is_at_stage))
    }

    /// Returns `true` if a node of the proposal has been silent for too long.
    fn has_silent_node(&self, cx: &Context<'_>) -> bool {
        let silent = |report: &Report| cx.now.time.since(report.at) >= REGROUP_SILENCE;
        let others = self.proposed_members().except(cx.me);
        others.iter().any(|node| self.reports.get(index(node)).is_none_or(silent))
    }

    fn proposed_members(&self) -> NodeSet {
        NodeSet::from_bits(self.proposal.unwrap_or_default().set)
    }
}
