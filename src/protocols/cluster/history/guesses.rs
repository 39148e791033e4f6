//! The guessed parameters that have had a say in the run of a failover cluster, and their alternatives.
//!
//! To add one, give [`Guess`] a variant, insert it in [`Guesses::record`], and give its other value in
//! [`Guess::alternative`]. Inserting a guess too readily costs a run, but never adds a caveat.

use super::inspector::{ClusterInspector, ClusterStateView};
use super::questions::{ClusterCheck, Subject};
use crate::host::events::ClusterProtocolEvent;
use crate::host::events::ClusterProtocolEvent::{Down, Observed, Replica, ResourceError};
use crate::host::events::ExitReason::{Halted, HangTimedOut};
use crate::host::resources::codes::{ADDRESS_IN_USE, DUPLICATE_NAME, LEASE_EXPIRED};
use crate::keys::plan::ClusterPlan;
use crate::machines::availability::ReplicaEvent;
use crate::machines::config::{ClusterConfig, ResourceKind, WitnessKind};
use crate::machines::io::{ClusterObservation, FailureReason, HaltReason, ResourceState};
use crate::machines::membership::HeartbeatTiming;
use crate::machines::profile::{ClusterProfile, ClusterVersion, IdOrder, PruningRule};
use crate::machines::votes::{Electorate, VoteRule};
use crate::machines::wire::{NodeId, NodeSet, ResourceId, Weights};
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet, keyword_of};
use winstorm_scenario::{Assumption, AssumptionKind, Edit, Plan, Variation};
use winstorm_sim::shared::Initiator;

/// The longest `vote_adjustment_delay` that is taken to be plausible.
const SLOW_ADJUSTMENT: SimDuration = SimDuration::from_secs(10);

/// The `restart_period` of Server 2025. It is not known which version introduced it.
const SHORT_RESTART_PERIOD: SimDuration = SimDuration::from_mins(10);

/// The guesses that a run has used so far.
#[derive(Clone, Default, Debug)]
pub(crate) struct Guesses {
    used: SortedSet<Guess>,
    /// The current votes, if `odd_vote_loser` has chosen a node to go without one.
    tie: Option<Tie>,
    /// The latest change of the members, from which `vote_adjustment_delay` counts.
    last_change: Option<MemberChange>,
    /// The time at which each resource last failed.
    failed_at: SortedMap<ResourceId, SimTime>,
}

/// A way in which a real cluster may differ from the model. Of several that change a result, the first is
/// named.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Guess {
    OddVoteLoser(NodeId),
    AdjustmentDelay(SimDuration),
    Pruning,
    PruningOrder,
    IsolatedOwner,
    GatewayPing,
    LastNodeNeedsWitness,
    TriesFailedWitness,
    WitnessRestart,
    CloudArbitration,
    SameSite,
    Lease,
    CommitsAwaitRemoval,
    DeletedKey,
    HangTimeout,
    StalledMember,
    /// A new owner has given up a resource that another node still held. No source says who wins that race.
    LostRace,
    RetryPeriod,
    RestartPeriod,
    ServiceRestart,
    SaveDelay,
    PlannedReset,
}

#[derive(Copy, Clone, Debug)]
struct Tie {
    voters: NodeSet,
    loser: NodeId,
    /// The voters that might have lost their vote instead.
    candidates: NodeSet,
}

#[derive(Copy, Clone, Debug)]
struct MemberChange {
    at: SimTime,
    members: NodeSet,
}

impl Guesses {
    pub(super) fn new(config: &ClusterConfig) -> Guesses {
        let initial = config.voting().map(|_| Electorate::initial(config));
        let tie = initial.and_then(|initial| Tie::of(initial.weights, initial.rule, config));
        Guesses { tie, ..Guesses::default() }
    }

    /// Returns the guesses that were used, except for the keys that the scenario sets.
    pub(crate) fn assumptions(&self, cluster: &ClusterPlan, plan: &Plan) -> Vec<Assumption> {
        let mut assumptions: Vec<Assumption> = Vec::new();
        for guess in &self.used {
            if guess.is_known_for(cluster.config.profile.version) {
                continue;
            }
            let (key, alternative) = guess.alternative(cluster, plan);
            let subject = match guess {
                Guess::LostRace => "the race at a takeover".into(),
                _ if plan.source.get(&cluster.path_of(key)).is_some() => continue,
                _ => format!("`{key}`"),
            };
            let alternative = alternative.into();
            if let Some(known) = assumptions.iter_mut().find(|known| known.subject == subject) {
                if !known.alternatives.contains(&alternative) {
                    known.alternatives.push(alternative);
                }
            } else {
                assumptions.push(Assumption {
                    kind: AssumptionKind::Parameter,
                    subject,
                    settled_by: None,
                    alternatives: vec![alternative],
                });
            }
        }
        assumptions
    }

    pub(super) fn record(
        &mut self,
        event: ClusterProtocolEvent,
        node: NodeId,
        now: &ClusterStateView,
    ) {
        use ClusterObservation::{
            ArbitrationBegan, CheckpointSkipped, GaveUp, Joined, QuorumAchieved, Resource,
            ResourceFailed, VotesAssigned, VotesCounted,
        };
        let config = &now.plan.config;
        if matches!(event, Down(_)) && now.world.host(now.plan.host(node)).is_running() {
            self.used.insert(Guess::ServiceRestart);
        }
        match event {
            Observed(Resource { resource, state: ResourceState::Failed }) => {
                self.resource_failed(resource, now)
            }
            Down(Halted(HaltReason::NoNetwork)) => {
                self.used.insert(Guess::IsolatedOwner);
            }
            Observed(ClusterObservation::GatewayUnanswered(_)) => {
                self.used.insert(Guess::GatewayPing);
            }
            Observed(VotesAssigned { weights, rule: Some(rule) }) => {
                self.tie = Tie::of(weights, rule, config);
                if expects_votes(now.scenario) {
                    self.try_other_loser(weights.nodes);
                }
            }
            Observed(QuorumAchieved { .. } | Joined) => {
                self.last_change = Some(MemberChange { at: now.at, members: now.members(node) });
            }
            Observed(VotesCounted { nodes, .. }) => self.votes_counted(nodes, now),
            Observed(ArbitrationBegan { challenge }) => {
                self.arbitration_began(challenge, node, now)
            }
            Observed(GaveUp { resource, .. }) if config.witness_resource() == Some(resource) => {
                self.used.insert(Guess::WitnessRestart);
            }
            Observed(GaveUp { .. }) => {
                self.used.insert(Guess::RetryPeriod);
            }
            Down(HangTimedOut) => {
                self.used.insert(Guess::HangTimeout);
            }
            ResourceError { error: ADDRESS_IN_USE | DUPLICATE_NAME, .. } => {
                self.used.insert(Guess::LostRace);
            }
            Observed(ResourceFailed { resource, why: FailureReason::Disk, was_starting: true })
                if is_sound_disk(resource, node, now) =>
            {
                self.used.insert(Guess::LostRace);
            }
            ResourceError { error: LEASE_EXPIRED, .. } => {
                self.used.insert(Guess::Lease);
            }
            Replica { event: ReplicaEvent::Bypassed { .. }, .. } => {
                self.used.insert(Guess::CommitsAwaitRemoval);
            }
            Observed(CheckpointSkipped { .. }) => {
                self.used.insert(Guess::DeletedKey);
            }
            Down(Halted(HaltReason::DatabaseStalled)) => {
                self.used.insert(Guess::StalledMember);
            }
            Down(Halted(HaltReason::Pruned)) => {
                self.used.extend([Guess::Pruning, Guess::PruningOrder]);
                // Pruning prefers the nodes with a vote.
                self.try_other_loser(config.node_ids().collect::<NodeSet>().except(node));
            }
            _ => {}
        }
    }

    /// Records that a change to a checkpointed key has been lost.
    pub(super) fn change_lost(&mut self) {
        self.used.insert(Guess::SaveDelay);
    }

    /// Records that a planned failover has met an open connection.
    pub(super) fn connection_failed_over(&mut self) {
        self.used.insert(Guess::PlannedReset);
    }

    fn resource_failed(&mut self, resource: ResourceId, now: &ClusterStateView) {
        let profile = &now.plan.config.profile;
        let Some(previous) = self.failed_at.insert(resource, now.at) else { return };
        if (SHORT_RESTART_PERIOD..=profile.restart_period).contains(&now.at.since(previous)) {
            self.used.insert(Guess::RestartPeriod);
        }
    }

    fn votes_counted(&mut self, nodes: NodeSet, now: &ClusterStateView) {
        // The odd vote decides only an even split, and then it matters only which half has lost it.
        if let Some(Tie { voters, loser, .. }) = self.tie {
            let all = voters.union(NodeSet::only(loser));
            if all.intersection(nodes).len() * 2 == all.len() {
                self.try_other_loser(if nodes.contains(loser) {
                    all.without(nodes)
                } else {
                    nodes
                });
            }
        }

        let config = &now.plan.config;
        let has_sites = config.nodes.iter().any(|node| node.site.is_some());
        let has_lost_member =
            self.last_change.is_some_and(|change| !nodes.is_superset(change.members));
        if has_sites && has_lost_member && nodes.len() > 1 {
            self.used.insert(Guess::SameSite);
        }
        if let Some(change) = self.last_change
            && config.profile.dynamic_quorum
            && !change.members.intersection(nodes).is_empty()
            && let Some(lost) = change.members.without(nodes).lowest()
            && now.at.since(change.at)
                < SLOW_ADJUSTMENT + HeartbeatTiming::removal_time(config, lost)
        {
            self.used.extend([SimDuration::ZERO, SLOW_ADJUSTMENT].map(Guess::AdjustmentDelay));
        }
    }

    fn arbitration_began(&mut self, is_challenge: bool, node: NodeId, now: &ClusterStateView) {
        let config = &now.plan.config;
        let witness = now.database(node).and_then(|database| now.site.spec().witness_in(database));
        if is_challenge && witness.is_some_and(|server| server.kind == WitnessKind::Cloud) {
            self.used.insert(Guess::CloudArbitration);
        }
        let Some(service) = now.service(node) else { return };
        let votes = service.database().quorum.votes;
        if votes.is_witness_failed && service.is_member() {
            self.used.insert(Guess::TriesFailedWitness);
            if config.profile.dynamic_quorum && votes.current.nodes.len() == 2 {
                self.used.insert(Guess::LastNodeNeedsWitness);
            }
        }
    }

    /// Notes that one of `nodes` might have lost the odd vote, if that is so.
    fn try_other_loser(&mut self, nodes: NodeSet) {
        let other = self.tie.and_then(|tie| tie.candidates.intersection(nodes).lowest());
        self.used.extend(other.map(Guess::OddVoteLoser));
    }
}

impl Guess {
    /// Returns `true` if the value was seen or is documented for `version`, and so is no guess there.
    fn is_known_for(self, version: ClusterVersion) -> bool {
        use ClusterVersion::{W2016, W2019, W2022, W2025};
        match self {
            Guess::ServiceRestart => matches!(version, W2019 | W2025),
            Guess::RestartPeriod => !matches!(version, W2019 | W2022),
            Guess::RetryPeriod => version < W2019,
            Guess::HangTimeout => version < W2016,
            Guess::DeletedKey => version >= W2025,
            _ => false,
        }
    }

    /// Returns the key of the guessed parameter, and its alternative.
    fn alternative(self, cluster: &ClusterPlan, plan: &Plan) -> (&'static str, Variation) {
        let profile = &cluster.config.profile;
        let set = |key, value: &str, condition: &str| {
            (key, Variation::new(condition, [Edit::set(cluster.path_of(key), value)]))
        };
        match self {
            // `odd_vote_loser` cannot name a node, so the administrator's setting stands in where it is free.
            Guess::OddVoteLoser(node)
                if profile.version >= ClusterVersion::W2012R2
                    && profile.lower_quorum_priority_node_id == 0 =>
            {
                let condition = format!("{} loses the odd vote", plan.name_of(cluster.host(node)));
                let (_, by_id) = set(
                    ClusterProfile::LOWER_QUORUM_PRIORITY_NODE_ID,
                    &node.0.to_string(),
                    &condition,
                );
                (ClusterProfile::ODD_VOTE_LOSER, by_id)
            }
            Guess::OddVoteLoser(_) => set(
                ClusterProfile::ODD_VOTE_LOSER,
                keyword_of(IdOrder::HighestId),
                "the highest node ID loses the odd vote",
            ),
            Guess::AdjustmentDelay(delay) => set(
                ClusterProfile::VOTE_ADJUSTMENT_DELAY,
                &delay.to_exact_string(),
                &format!("the votes are adjusted after {delay}"),
            ),
            Guess::Pruning => set(
                ClusterProfile::PRUNING_KEEPS,
                keyword_of(PruningRule::MostNodes),
                "pruning ignores the votes",
            ),
            Guess::PruningOrder => set(
                ClusterProfile::PRUNING_PREFERS,
                keyword_of(IdOrder::HighestId),
                "pruning keeps the higher node IDs",
            ),
            Guess::IsolatedOwner => set(
                ClusterProfile::ISOLATED_OWNER_YIELDS,
                "false",
                "a node without a network keeps claiming the witness",
            ),
            Guess::GatewayPing => set(
                ClusterProfile::PINGS_GATEWAY,
                "false",
                "this version does not find out whose adapter has failed",
            ),
            Guess::RestartPeriod => set(
                ClusterProfile::RESTART_PERIOD,
                &SHORT_RESTART_PERIOD.to_exact_string(),
                &format!("restarts are counted over {SHORT_RESTART_PERIOD}"),
            ),
            Guess::ServiceRestart => set(
                ClusterProfile::SERVICE_RESTART_DELAY,
                "15s",
                "the cluster service is restarted after 15 s",
            ),
            Guess::SaveDelay => {
                set(ClusterProfile::CHECKPOINT_SAVE_DELAY, "0s", "a changed key is saved at once")
            }
            Guess::PlannedReset => set(
                ClusterProfile::PLANNED_FAILOVER_RESETS,
                "false",
                "a planned failover leaves the connections open",
            ),
            Guess::TriesFailedWitness => {
                set(ClusterProfile::TRIES_FAILED_WITNESS, "false", "a failed witness is not tried")
            }
            Guess::WitnessRestart => {
                // A period of zero means never, which the interval cannot express.
                let period = if profile.retry_period.is_zero() {
                    plan.duration
                } else {
                    profile.retry_period
                };
                let condition = format!("the witness stays failed for {period}");
                set(ClusterProfile::WITNESS_RESTART_INTERVAL, &period.to_exact_string(), &condition)
            }
            Guess::LastNodeNeedsWitness => set(
                ClusterProfile::LAST_NODE_NEEDS_WITNESS,
                "false",
                "the last node gets the only vote",
            ),
            Guess::SameSite => {
                set(ClusterProfile::PREFERS_SAME_SITE, "false", "groups do not stay in their site")
            }
            Guess::Lease => {
                set(ClusterProfile::LEASE_LASTS_HALF, "false", "the lease lasts its whole timeout")
            }
            Guess::CommitsAwaitRemoval => set(
                ClusterProfile::COMMITS_AWAIT_REMOVAL,
                "true",
                "commits wait until the lost node is removed",
            ),
            Guess::DeletedKey => set(
                ClusterProfile::DELETED_KEY_ENDS_SAVING,
                "false",
                "this version saves a re-created key",
            ),
            Guess::HangTimeout => set(
                ClusterProfile::CLUS_SVC_HANG_TIMEOUT,
                "60s",
                "a hung service is ended after 1 min",
            ),
            Guess::StalledMember => set(
                ClusterProfile::REQUEST_REPLY_TIMEOUT,
                &plan.duration.to_exact_string(),
                "a node with a stalled disk stays a member",
            ),
            Guess::LostRace => set(
                ClusterProfile::RETRY_PERIOD,
                "5s",
                "the new owner keeps trying until the former one has let go",
            ),
            Guess::RetryPeriod => set(
                ClusterProfile::RETRY_PERIOD,
                "10min",
                "a failed resource is retried after 10 min",
            ),
            Guess::CloudArbitration => {
                set(ClusterProfile::ARBITRATION_DELAY, "0s", "a cloud witness is claimed at once")
            }
        }
    }
}

impl Tie {
    fn of(weights: Weights, rule: VoteRule, config: &ClusterConfig) -> Option<Tie> {
        let voters = weights.nodes;
        match rule {
            VoteRule::OddVote(loser) => Some(Tie { voters, loser, candidates: voters }),
            VoteRule::OutsidePreferredSite(loser) => {
                Some(Tie { voters, loser, candidates: voters.without(config.voting()?.preferred) })
            }
            _ => None,
        }
    }
}

/// Returns `true` if `resource` is a disk that works for `node`, so that only another node can keep it.
fn is_sound_disk(resource: ResourceId, node: NodeId, now: &ClusterStateView) -> bool {
    let config = now.plan.config.resources.get(usize::from(resource.0));
    let Some(&ResourceKind::PhysicalDisk { disk, .. }) = config.map(|own| &own.kind) else {
        return false;
    };
    let defect = |disk| now.site.bus(now.world).defect(Initiator(node.0 - 1), disk);
    now.site.spec().signature(disk).and_then(defect).is_none()
}

/// Returns `true` if an expectation tests who has a vote.
fn expects_votes(plan: &Plan) -> bool {
    let mut checks = plan.expects.iter().flat_map(|expect| expect.condition.facts.of());
    checks.any(|ClusterCheck(_, subject)| matches!(subject, Subject::Votes))
}
