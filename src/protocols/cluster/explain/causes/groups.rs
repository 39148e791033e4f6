//! Explains an outage of a group: what began it, and which phase of the recovery took the time.
//!
//! [`Case::trigger`] explains the beginning by the events of the outage's first instant.
//! [`Case::outage`] explains the length, by the first of these that applies:
//!
//! 1. The outage continues, and the cluster has no member.
//! 2. A resource could not start, or the cluster gave up on restarting it.
//! 3. The longest [`Phase`], which is found by replaying the events of the outage.
//!
//! Every explanation that returns [`Reported`] has added a cause to the inquiry, so the order of
//! the calls decides which causes the user sees.

use super::REQUEST_TIME;
use super::case::{Case, Reported};
use crate::history::{NodeEvent, NodeEventKind, Outage, OutageCause, describe_outage_cause};
use crate::host::current::{GroupState, resource, service};
use crate::host::events::ClusterProtocolEvent::Up;
use crate::keys::grammar::{GroupKeys, PropertyKeys};
use crate::machines::config::{Failback, QuorumKind, ResourceConfig, ResourceKind};
use crate::machines::io::{ClusterObservation, GiveUpReason, Inaction, ResourceState};
use crate::machines::membership::HeartbeatTiming;
use crate::machines::profile::ClusterProfile;
use crate::machines::wire::{GroupId, NodeId, ResourceId};
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_language::tables::ServiceKeys;
use winstorm_scenario::amounts;
use winstorm_scenario::metrics::CauseKind::{Setting, Timer};
use winstorm_sim::ProgramSpec;

/// The delay that the timers of a regroup account for, in stage timeouts.
const REGROUP_TIMEOUTS: u64 = 4;

/// A part of an outage. The phases of different resources may overlap.
///
/// The order of the variants matters: phases are listed in this order, and of two equally long
/// phases the later variant is blamed.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    /// The cluster has no member.
    NoCluster,
    /// The owner has departed, and no regroup has begun.
    Detection,
    /// The remaining nodes agree on the membership.
    Regroup,
    /// The quorum arbitration has begun, and no node has taken the group.
    Arbitration,
    /// A resource is in a pending or failed state.
    Resource(ResourceId, ResourceState),
    /// The owner does not start the group. `event_index` locates that decision in the history.
    Declined {
        event_index: usize,
    },
    /// The group counts as online, but is of no use to clients. These phases come last, so that
    /// they win a tie with the attempts at recovery that they contain.
    Crashed(ResourceId),
    AddressTaken,
    Unreachable,
    Paused,
}

impl Phase {
    /// Returns the code under which the phase is listed if it is not the cause of the delay.
    fn passed_code(self) -> &'static str {
        match self {
            Phase::NoCluster => "cluster.formed",
            Phase::Detection => "cluster.failure-detected",
            Phase::Regroup => "cluster.regrouped",
            Phase::Arbitration => "cluster.quorum-arbitrated",
            Phase::Declined { .. } => "cluster.group-kept-offline",
            Phase::Resource(_, ResourceState::OnlinePending) => "cluster.resource-started",
            Phase::Resource(_, ResourceState::OfflinePending) => "cluster.resource-stopped",
            Phase::Resource(..) => "cluster.resource-restarted",
            Phase::Crashed(_) => "cluster.crash-noticed",
            Phase::AddressTaken | Phase::Unreachable | Phase::Paused => "cluster.owner-unusable",
        }
    }
}

/// A phase that has begun and not yet ended.
struct OpenPhase {
    phase: Phase,
    since: SimTime,
    node: NodeId,
}

/// The effect of an event on the open phases of an outage.
#[derive(Copy, Clone)]
enum Transition {
    /// All open phases end, and this phase begins.
    Begin(Phase),
    /// All open phases end.
    EndAll,
    /// A resource enters a state. [`Case::is_ended_by`] decides which phases end.
    Resource(ResourceId, ResourceState),
}

impl Transition {
    /// Returns the transition that `event` causes in an outage of `group`, if any. `owner` is the
    /// group's owner before the event, and `matters` selects the resources to follow.
    fn of(
        event: NodeEvent,
        group: GroupId,
        owner: Option<NodeId>,
        open: &[OpenPhase],
        matters: &dyn Fn(ResourceId) -> bool,
    ) -> Option<Transition> {
        use ClusterObservation::{
            ArbitrationBegan, Declined, Formed, GroupGiven, GroupTaken, RegroupBegan, Resource,
        };
        let is_in = |phase| open.iter().any(|begun| begun.phase == phase);
        if event.is_departure() {
            if !event.has_member {
                return Some(Self::Begin(Phase::NoCluster));
            }
            // During the arbitration, the first departure of the owner has already been detected.
            let needs_detection = owner == Some(event.node) && !is_in(Phase::Arbitration);
            return needs_detection.then_some(Self::Begin(Phase::Detection));
        }
        Some(match event.kind.observed()? {
            RegroupBegan if is_in(Phase::Detection) => Self::Begin(Phase::Regroup),
            ArbitrationBegan { .. } if is_in(Phase::Regroup) => Self::Begin(Phase::Arbitration),
            Formed => Self::EndAll,
            // The events above concern the whole cluster, and those below a single group.
            _ if event.group != Some(group) => return None,
            GroupTaken(_) | GroupGiven(_) => Self::EndAll,
            Resource { resource, state } if matters(resource) => Self::Resource(resource, state),
            Declined { why: Inaction::SetOffline(id), .. } if !matters(id) => return None,
            Declined { why: Inaction::NotPossibleOwner(_) | Inaction::SetOffline(_), .. } => {
                Self::Begin(Phase::Declined { event_index: event.index })
            }
            _ => return None,
        })
    }

    /// Returns the phase that the transition begins, if any.
    fn next_phase(self) -> Option<Phase> {
        match self {
            Self::Begin(phase) => Some(phase),
            Self::EndAll | Self::Resource(_, ResourceState::Online | ResourceState::Offline) => {
                None
            }
            Self::Resource(id, state) => Some(Phase::Resource(id, state)),
        }
    }
}

/// The time that an outage spent in one phase.
#[derive(Copy, Clone)]
struct Spent {
    time: SimDuration,
    /// The number of times that the outage entered the phase.
    count: u64,
    /// The number of those occurrences that took any time.
    waits: u64,
    /// The time at which the phase last began.
    since: SimTime,
    /// The node on which the phase last took place.
    node: NodeId,
    /// Whether the last occurrence has not ended, so that `time` is a lower bound.
    is_ongoing: bool,
}

impl Spent {
    /// Returns `true` if a delay of `each` per occurrence accounts for at least half of the time.
    /// A setting that does not is not the cause.
    fn is_explained_by(self, each: SimDuration) -> bool {
        each * self.count * 2 >= self.time
    }
}

/// The time that an outage spent in each of its phases.
#[derive(Default)]
struct Phases(SortedMap<Phase, Spent>);

impl Phases {
    /// Adds an occurrence of `phase` on `node`, which has lasted from `since` to `until`.
    fn add(&mut self, phase: Phase, node: NodeId, since: SimTime, until: SimTime) -> &mut Spent {
        let latest =
            Spent { time: SimDuration::ZERO, count: 0, waits: 0, since, node, is_ongoing: false };
        let spent = self.0.entry(phase).or_insert(latest);
        *spent = Spent {
            time: spent.time + until.since(since),
            count: spent.count + 1,
            waits: spent.waits + u64::from(until > since),
            ..latest
        };
        spent
    }
}

impl Case<'_, '_> {
    /// Explains why a group is not online now. If `focus` is given, only that resource and its
    /// dependencies matter.
    pub(super) fn group_offline(
        &mut self,
        group: GroupId,
        focus: Option<ResourceId>,
    ) -> Option<Reported> {
        let outage = self.outages(group).pop()?;
        let given =
            self.history.events().rfind(|event| event.is(ClusterObservation::GroupGiven(group)));
        if outage.from == self.now || given.is_some_and(|event| event.at == self.now) {
            return self.trigger(outage);
        }
        if let Some(owner) = self.site.owner(group) {
            let name = self.name(owner);
            let group_name = self.group_name(group);
            if self.is_on(owner) && self.unavailable(owner).is_some() {
                return Some(Reported);
            }
            self.passed(owner, "cluster.group-owned", format!("{name} owns {group_name}"));
            if service(self.plan.host(owner), self.world)?.resources_of(group).next().is_none() {
                let summary =
                    format!("The cluster counts {group_name} as offline: it has no resources.");
                return self.report(owner, Setting, "cluster.empty-group", summary, []);
            }
        }
        self.outage(outage, focus)
    }

    /// Explains why an outage began.
    pub(super) fn trigger(&mut self, outage: Outage) -> Option<Reported> {
        let Outage { group, node, from: at, .. } = outage;
        match outage.cause {
            OutageCause::RunBegan => return self.missing_members(&[]),
            OutageCause::CutOff | OutageCause::AlreadyCutOff => return self.cut_off(node, at, ""),
            OutageCause::PathImpaired => {
                return self.cut_off(node, at, "Too many packets are lost or late.");
            }
            OutageCause::LeaseExpired(_) => {
                return self.event(node, "cluster.lease-expired", self.beginning(outage));
            }
            OutageCause::ServiceExited(_) | OutageCause::AddressTaken => {
                return self.event(node, "cluster.group-unusable", self.beginning(outage));
            }
            _ => {}
        }
        let name = self.name(node);
        let group_name = self.group_name(group);
        let node_events = self.history.on(node).filter(|event| event.at == at);
        let group_events = node_events.clone().filter(|event| event.group == Some(group));
        if let Some(departure) = node_events.clone().find(|event| event.is_departure()) {
            self.departure(departure)
        } else if let Some(failure) = group_events.clone().find(|event| event.failed().is_some()) {
            self.failure(failure)
        } else if let Some(decision) = group_events.clone().find(|event| event.declined().is_some())
        {
            self.inaction(decision)
        } else if let Some(step) = self.move_that_began(outage) {
            let summary = format!("A step moved {group_name} away from {name} at {}.", step.at);
            self.event(node, "cluster.moved", summary)
        } else if !self.is_on(node) {
            self.unavailable(node)
        } else {
            self.failed_back(outage)
        }
    }

    /// Reports that a failback began an outage, if the group has a running node to fail back to.
    fn failed_back(&mut self, outage: Outage) -> Option<Reported> {
        let Outage { group, node, from: at, .. } = outage;
        let name = self.name(node);
        let group_name = self.group_name(group);
        let config = self.group(group);
        let mut preferred = config.preferred_owners.iter().take_while(|&&owner| owner != node);
        let to = self.name(*preferred.find(|&&node| self.is_on(node))?);
        let policy = match config.failback {
            Failback::Prevent => return None,
            Failback::Immediate => "immediate".to_string(),
            Failback::Window { start, end } => format!("{start:02}:00-{end:02}:00"),
        };
        let summary = format!(
            "{name} took {group_name} offline at {at} to fail it back to {to} (`failback` is \
             {policy})."
        );
        let suspect = self.group_key(group, GroupKeys::FAILBACK, policy, "never");
        self.report(node, Setting, "cluster.failed-back", summary, [suspect])
    }

    /// Explains why an outage lasted as long as it did.
    pub(super) fn outage(&mut self, outage: Outage, focus: Option<ResourceId>) -> Option<Reported> {
        let needed = focus.map(|id| self.plan.dependency_closure(id));
        let auxiliary = &self.site.spec().auxiliary;
        let matters = |id| match &needed {
            Some(needed) => needed.contains(&id),
            None => outage.cohort.is_none() || !auxiliary.contains(&id),
        };
        if outage.cause == OutageCause::PathImpaired {
            return self.trigger(outage);
        }
        let mut during = self.history.events().filter(|&event| outage.contains(event.at));
        if outage.until.is_none() && !self.plan.config.node_ids().any(|node| self.is_member(node)) {
            // The owner's departure is what changed. The others explain why no node took over.
            let owner_departure = during
                .find(|event| event.is_departure() && outage.served_before == Some(event.node));
            let reported = owner_departure.and_then(|departure| self.departure(departure));
            return self.missing_members(&[]).or(reported);
        }

        if self.hung_owner(outage).is_some() {
            return Some(Reported);
        }

        // A resource that cannot start, or that the cluster has given up on, outweighs any delay.
        // The owner may have given up before the outage, while a former owner still served.
        let taken =
            self.history.events().rfind(|own| own.is(ClusterObservation::GroupTaken(outage.group)));
        let taken =
            taken.filter(|own| outage.until.is_none() && outage.served_before != Some(own.node));
        let period = taken.map_or(outage.from, |own| own.at.min(outage.from))..=outage.end();
        let group_events = self
            .history
            .events()
            .filter(|event| event.group == Some(outage.group) && period.contains(&event.at));
        let mut failures = group_events.clone().filter(|event| event.failed().is_some_and(matters));
        let is_unrepaired = |failure: &NodeEvent| {
            let online = failure.failed().map(|id| (id, ResourceState::Online));
            let mut later = group_events.clone().rev().take_while(|own| own.index > failure.index);
            !later.any(|event| event.state() == online)
        };
        let lasting = failures.clone().rfind(is_unrepaired).filter(|_| outage.until.is_none());
        if let Some(failure) = lasting.or(failures.next_back()) {
            let id = failure.failed()?;
            let gave_up = group_events.rev().find_map(|event| match event.kind.observed()? {
                ClusterObservation::GaveUp { resource, why } if resource == id => {
                    Some((event, why))
                }
                _ => None,
            });
            if self.started_at(failure).is_some() {
                let reported = self.failure(failure);
                let Some((event, why)) = gave_up else { return reported };
                return self.gave_up_starting(event, id, why).or(reported);
            }
            if let Some((event, why)) = gave_up {
                return self.gave_up(event, id, why);
            }
        }

        // A restart in place is quick, so the reason for the failure says more than its phases.
        let is_failure = matches!(outage.cause, OutageCause::ResourceFailed(_));
        let reported = if is_failure && self.plan.config.is_failover_cluster() {
            self.trigger(outage)
        } else {
            None
        };
        let phases = self.phases(outage, &matters);
        self.longest_phase(outage, phases).or(reported)
    }

    /// Explains why a node gave up on the resource `id`, which failed while it was starting.
    fn gave_up_starting(
        &mut self,
        event: NodeEvent,
        id: ResourceId,
        why: GiveUpReason,
    ) -> Option<Reported> {
        // The restart policy is to blame only if another node might have fared better.
        if matches!(why, GiveUpReason::NeverRestarted | GiveUpReason::Restarts { .. }) {
            return self.gave_up(event, id, why);
        }
        let summary = self.describe_left_failed(event, id, why) + ".";
        self.report(event.node, Timer, "cluster.left-failed", summary, [])
    }

    /// Explains the longest phase of an outage, and lists the other phases as passed.
    fn longest_phase(&mut self, outage: Outage, Phases(phases): Phases) -> Option<Reported> {
        // A decision to keep the group offline that still stands outweighs any length.
        let longest = phases.iter().max_by_key(|(phase, spent)| {
            (matches!(phase, Phase::Declined { .. }) && spent.is_ongoing, spent.time)
        });
        let (&longest, &spent) = longest?;
        let node = spent.node;
        if self.slow_handover(outage, longest, spent).is_some() {
            return Some(Reported);
        }
        // The arbitration phase lasts until a node takes the group. If most of the phase came
        // after the arbitration was won, the arbitration timers are not the cause.
        if longest == Phase::Arbitration && outage.served_before.is_some() {
            let won = ClusterObservation::ArbitrationEnded { won: true };
            let win =
                self.history.on(node).rfind(|event| outage.contains(event.at) && event.is(won));
            if win.is_some_and(|event| event.at.since(outage.from) * 2 < spent.time) {
                return None;
            }
        }
        // The timing of the recovery is irrelevant if the group stays where it is of no use.
        let is_stuck =
            matches!(longest, Phase::Declined { .. } | Phase::Unreachable | Phase::Paused);
        for (&phase, &spent) in &phases {
            if phase != longest && !spent.time.is_zero() && !is_stuck {
                self.passed(spent.node, phase.passed_code(), self.describe_phase(phase, spent));
            }
        }
        let reported = self.slow_phase(outage, longest, spent);
        if reported.is_none() {
            self.passed(node, "cluster.unexplained-delay", self.describe_phase(longest, spent));
        }
        reported
    }

    /// Reports that a disk fault kept the members from taking the group over, if their timers do not
    /// explain the delay. A new owner is set by a global update, which waits for those before it.
    fn slow_handover(&mut self, outage: Outage, phase: Phase, spent: Spent) -> Option<Reported> {
        let profile = &self.plan.config.profile;
        let timers = profile.regroup_stage_timeout * REGROUP_TIMEOUTS + profile.arbitration_min;
        if !matches!(phase, Phase::Regroup | Phase::Arbitration) || spent.is_explained_by(timers) {
            return None;
        }
        let middle = spent.since + spent.time / 2;
        let fault = self.inquiry.faults().rfind(|fault| {
            let is_active = fault.from <= middle && fault.until.is_none_or(|until| middle < until);
            let hits_cluster = fault.hosts.is_empty()
                || fault.hosts.iter().any(|host| self.plan.hosts.contains(host));
            is_active && hits_cluster && fault.has_impaired_disk()
        })?;
        let summary = format!(
            "{} The handover of the group waits for disk writes, because of {}.",
            self.beginning(outage),
            self.inquiry.describe_fault(fault)
        );
        self.event(spent.node, "cluster.slow-handover", summary)
    }

    /// Explains the time that an outage spent in its longest phase.
    fn slow_phase(&mut self, outage: Outage, phase: Phase, spent: Spent) -> Option<Reported> {
        let history = self.history;
        let profile = &self.plan.config.profile;
        let node = spent.node;
        let delay = self.describe_phase(phase, spent);
        let effect = match outage.served_before {
            Some(_) => format!("{} {delay}", self.beginning(outage)),
            None => delay.clone(),
        };
        let heartbeats = HeartbeatTiming::slowest(&self.plan.config, node);
        let detection_time =
            heartbeats.map_or(SimDuration::ZERO, |timing| timing.timeout() + timing.delay);
        let regroup_time = profile.regroup_stage_timeout * REGROUP_TIMEOUTS;
        match phase {
            Phase::NoCluster => self.no_cluster(outage, node),
            Phase::Detection if spent.is_explained_by(detection_time) => {
                self.slow_detection(node, &effect)
            }
            Phase::Regroup if spent.is_explained_by(regroup_time) => {
                self.slow_regroup(node, &effect)
            }
            Phase::Detection | Phase::Regroup => None,
            Phase::Arbitration => self.slow_arbitration(node, &effect),
            Phase::Crashed(id) => self.slow_poll(id, node, &effect),
            Phase::AddressTaken => self.event(node, "cluster.address-taken", effect + "."),
            Phase::Unreachable => {
                // Of faults that follow each other, the longest is active in the middle.
                let at = if spent.count == 1 { spent.since + spent.time / 2 } else { spent.since };
                self.cut_off(node, at, &format!("{delay}."))
            }
            Phase::Paused => {
                let mut earlier = history.on(node).filter(|event| event.at <= spent.since);
                self.departure(earlier.rfind(|event| event.kind == NodeEventKind::Paused)?)
            }
            Phase::Declined { event_index } => self.inaction(history.events().nth(event_index)?),
            Phase::Resource(id, state) => self.slow_resource(id, state, spent, effect),
        }
    }

    /// Explains why the cluster had no member: the last member departed, or `node` started late.
    fn no_cluster(&mut self, outage: Outage, node: NodeId) -> Option<Reported> {
        let history = self.history;
        let mut before_end =
            history.on(node).filter(|event| outage.until.is_none_or(|end| event.at <= end));
        let booted = before_end.clone().rfind(|event| event.kind == NodeEventKind::Booted)?;
        let during = history.events().filter(|event| outage.contains(event.at));
        if let Some(departure) = during
            .clone()
            .rfind(|event| event.is_departure() && !event.has_member && !history.is_restart(*event))
        {
            let reported = self.departure(departure);
            return during.rev().find_map(|event| self.not_formed(event)).or(reported);
        }
        let started = before_end.rfind(|event| event.kind == NodeEventKind::Service(Up));
        // Once the node has become a member, a later isolation says nothing about this start.
        let became_member = history.on(node).rfind(|event| {
            event.is(ClusterObservation::Formed) || event.is(ClusterObservation::Joined)
        });
        let unfinished =
            started.filter(|start| became_member.is_none_or(|event| event.at < start.at));
        self.late_start(node, booted.at, unfinished.map(|event| event.at))
    }

    /// Blames the regroup timers. `effect` is a sentence without a period that states the delay.
    fn slow_regroup(&mut self, node: NodeId, effect: &str) -> Option<Reported> {
        let tick = self.plan.config.profile.regroup_tick;
        let stage = self.plan.config.profile.regroup_stage_timeout;
        let summary =
            format!("{effect}: `regroup_tick` is {tick}, and `regroup_stage_timeout` is {stage}.");
        let suspects = [
            self.timer(ClusterProfile::REGROUP_TICK, tick, "100ms"),
            self.timer(ClusterProfile::REGROUP_STAGE_TIMEOUT, stage, "1s"),
        ];
        self.report(node, Timer, "cluster.slow-regroup", summary, suspects)
    }

    /// Returns a sentence that says what began an outage.
    fn beginning(&self, outage: Outage) -> String {
        let resource = |id| self.resource_name(id);
        let cause = describe_outage_cause(&outage, self.name(outage.node), &resource);
        // A resource does not go offline by itself, so a step just before is the real change.
        let mut steps =
            self.inquiry.view.plan.steps.iter().filter(|step| {
                step.at <= outage.from && outage.from.since(step.at) <= REQUEST_TIME
            });
        match (outage.cause, steps.next(), steps.next()) {
            (OutageCause::ResourceOffline(_), Some(step), None) => {
                format!("At {}, {}, and {cause}.", outage.from, step.action.description)
            }
            _ => format!("At {}, {cause}.", outage.from),
        }
    }

    /// Explains why clients could not reach `node` at the time `at`. `consequence` is empty or a
    /// sentence.
    fn cut_off(&mut self, node: NodeId, at: SimTime, consequence: &str) -> Option<Reported> {
        self.inquiry.cut_off(self.plan.host(node), at, "cluster.owner-unreachable", consequence);
        Some(Reported)
    }

    /// Divides an outage into phases. Only resources that satisfy `matters` get phases.
    fn phases(&self, outage: Outage, matters: &dyn Fn(ResourceId) -> bool) -> Phases {
        let mut phases = self.unusable_phases(outage);
        let mut open = Vec::new();
        if outage.served_before.is_none() {
            open.push(OpenPhase { phase: Phase::NoCluster, since: SimTime::ZERO, node: NodeId(1) });
        }

        let mut owner = outage.served_before;
        for event in self.history.events().filter(|&event| outage.contains(event.at)) {
            let Some(transition) = Transition::of(event, outage.group, owner, &open, matters)
            else {
                continue;
            };
            if event.is(ClusterObservation::GroupTaken(outage.group)) {
                owner = Some(event.node);
            } else if event.is(ClusterObservation::GroupGiven(outage.group)) {
                owner = None;
            }

            let ends = |begun: &mut OpenPhase| match transition {
                Transition::Begin(_) | Transition::EndAll => true,
                Transition::Resource(id, state) => self.is_ended_by(begun.phase, id, state),
            };
            for OpenPhase { phase, since, node } in open.extract_if(.., ends) {
                // The time without a cluster is attributed to the node that ends that time.
                let node = if phase == Phase::NoCluster { event.node } else { node };
                phases.add(phase, node, since, event.at);
            }
            if let Some(phase) = transition.next_phase() {
                open.push(OpenPhase { phase, since: event.at, node: event.node });
            }
        }

        if outage.until.is_none() {
            for OpenPhase { phase, since, node } in open {
                phases.add(phase, node, since, self.now).is_ongoing = true;
            }
            self.add_expected_starts(outage.group, matters, &mut phases);
        }
        phases
    }

    /// Returns `true` if `phase` ends when the resource `id` enters `state`. The phases of other
    /// resources go on, and so does a decision not to start, unless that resource starts.
    fn is_ended_by(&self, phase: Phase, id: ResourceId, state: ResourceState) -> bool {
        match phase {
            Phase::Resource(other, _) => id == other,
            Phase::Declined { event_index } => {
                let decision = self.history.events().nth(event_index).and_then(NodeEvent::declined);
                decision == Some(Inaction::SetOffline(id)) && state == ResourceState::OnlinePending
            }
            _ => true,
        }
    }

    /// Extends the start of each resource that is not yet online to its expected length. An
    /// expectation can fail before the slowest phase has run its course, or even begun.
    fn add_expected_starts(
        &self,
        group: GroupId,
        matters: &dyn Fn(ResourceId) -> bool,
        Phases(phases): &mut Phases,
    ) {
        let mut members = self.plan.config.node_ids().filter(|&node| self.is_member(node));
        let Some(node) = self.site.owner(group).or_else(|| members.next()) else { return };
        for (id, config) in self.resources() {
            if config.group != group || !matters(id) {
                continue;
            }
            let Some(time) = self.expected_start_time(id, config, node) else { continue };
            let phase = Phase::Resource(id, ResourceState::OnlinePending);
            if self.state(id) != ResourceState::Online
                && phases.get(&phase).is_none_or(|spent| spent.time < time)
            {
                let spent =
                    Spent { time, count: 1, waits: 1, since: self.now, node, is_ongoing: false };
                phases.insert(phase, spent);
            }
        }
    }

    /// Returns the least time that a resource takes to start on `node`, if the scenario says so.
    fn expected_start_time(
        &self,
        id: ResourceId,
        config: &ResourceConfig,
        node: NodeId,
    ) -> Option<SimDuration> {
        if let ResourceKind::PhysicalDisk { disk, .. } = config.kind {
            let signature = self.site.spec().signature(disk)?;
            let is_dirty = self.site.bus(self.world).needs_check(signature, self.now);
            return if is_dirty { self.plan.disks[usize::from(disk.0)].chkdsk } else { None };
        }
        let (shortest, _) = self.program(id, node)?.starts_in;
        Some(shortest)
    }

    /// Returns the phases of an outage in which the group had an owner that clients could not use.
    fn unusable_phases(&self, outage: Outage) -> Phases {
        let mut phases = Phases::default();
        let changes = &self.observed.history_of(&outage).changes;
        for (index, change) in changes.iter().enumerate() {
            let next = changes.get(index + 1);
            let until = next.map_or(self.now, |next| next.at);
            if !outage.contains(change.at) || !outage.contains(until) {
                continue;
            }
            let (phase, node) = match (change.state, outage.cause) {
                (GroupState::Unreachable(node), _) => (Phase::Unreachable, node),
                (GroupState::AddressTaken(node), _) => (Phase::AddressTaken, node),
                (GroupState::Crashed(node), OutageCause::ServiceExited(id)) => {
                    (Phase::Crashed(id), node)
                }
                // If another node took over, the time went into the phases of that failover.
                (GroupState::Paused(node), _)
                    if next.is_none_or(|next| next.state.owner() == Some(node)) =>
                {
                    (Phase::Paused, node)
                }
                _ => continue,
            };
            phases.add(phase, node, change.at, until).is_ongoing = next.is_none();
        }
        phases
    }

    /// Returns a sentence without a period that says how long a phase took.
    fn describe_phase(
        &self,
        phase: Phase,
        Spent { time, node, is_ongoing, waits, .. }: Spent,
    ) -> String {
        let name = self.name(node);
        let time = if is_ongoing { format!("at least {time}") } else { time.to_string() };
        match phase {
            Phase::NoCluster => format!("The cluster has no member for {time}"),
            Phase::Detection if waits > 1 => format!(
                "{waits} failures in turn, the last of {name}, go undetected for {time} in all"
            ),
            Phase::Detection => format!("The failure of {name} goes undetected for {time}"),
            Phase::Regroup => format!(
                "The nodes agree on who is left (the regroup) and hand the group over in {time}"
            ),
            Phase::Arbitration => format!("The quorum arbitration takes {time}"),
            Phase::Declined { .. } => format!("{name} keeps the group offline for {time}"),
            Phase::Crashed(_) => format!("{name} does not notice the exit for {time}"),
            Phase::AddressTaken => format!("{name} runs the group without its address for {time}"),
            Phase::Unreachable => format!("The group stays on {name}, out of reach, for {time}"),
            Phase::Paused => format!("The group stays on {name}, which is paused, for {time}"),
            Phase::Resource(id, state) => {
                let purpose = match state {
                    ResourceState::OnlinePending => "to come online",
                    ResourceState::OfflinePending => "to go offline",
                    _ => "to be restarted",
                };
                format!("{} takes {time} {purpose} on {name}", self.resource_name(id))
            }
        }
    }

    /// Explains why a resource stayed in `state` for long. `effect` is a sentence without a period
    /// that states the delay.
    fn slow_resource(
        &mut self,
        id: ResourceId,
        state: ResourceState,
        spent: Spent,
        effect: String,
    ) -> Option<Reported> {
        let kind = &resource(id, self.site, self.world)?.kind;
        let node = spent.node;
        if state == ResourceState::OnlinePending && self.slow_restore(id, spent, &effect).is_some()
        {
            return Some(Reported);
        }
        match (state, self.program(id, node), kind) {
            (ResourceState::Failed, ..) => self.slow_restart(spent, &effect),
            (_, Some(program), _) => self.slow_program(program, state, spent, &effect),
            (ResourceState::OnlinePending, _, ResourceKind::PhysicalDisk { .. }) => {
                self.slow_disk(id, node, &effect)
            }
            _ => self.report(node, Timer, "cluster.slow-resource", effect + ".", []),
        }
    }

    /// Blames the restart delay, if it explains the time for which a resource stayed failed.
    fn slow_restart(&mut self, spent: Spent, effect: &str) -> Option<Reported> {
        let delay = self.plan.config.profile.restart_delay;
        if !spent.is_explained_by(delay) {
            return None;
        }
        let summary = format!("{effect}: `restart_delay` is {delay}.");
        let suspect = self.timer(ClusterProfile::RESTART_DELAY, delay, "500ms");
        self.report(spent.node, Timer, "cluster.restart-delay", summary, [suspect])
    }

    /// Blames the start or stop time of `program`, if it explains the time spent in `state`.
    fn slow_program(
        &mut self,
        program: &ProgramSpec,
        state: ResourceState,
        spent: Spent,
        effect: &str,
    ) -> Option<Reported> {
        let (code, key, takes) = match state {
            ResourceState::OnlinePending => {
                ("cluster.slow-start", ServiceKeys::STARTS_IN, program.starts_in)
            }
            _ => ("cluster.slow-stop", ServiceKeys::STOPS_IN, program.stops_in),
        };
        let (_, longest) = takes;
        if !spent.is_explained_by(longest) {
            return None;
        }
        let range = amounts::between(takes);
        let summary = format!("{effect}: `{key}` of the service {} is {range}.", program.name);
        let suspect = self.program_key(spent.node, program, key, longest.to_exact_string(), "1s");
        self.report(spent.node, Timer, code, summary, [suspect])
    }

    /// Explains the latest start of the Physical Disk resource `id` on `node`.
    fn slow_disk(&mut self, id: ResourceId, node: NodeId, effect: &str) -> Option<Reported> {
        let is_start =
            |event: &NodeEvent| event.state() == Some((id, ResourceState::OnlinePending));
        let start = self.history.on(node).rfind(is_start)?;
        if start.needs_check {
            let summary = format!("{effect}: its volume is dirty, so chkdsk runs first.");
            let suspect = self.resource_key(id, PropertyKeys::SKIP_CHKDSK, false, true);
            return self.report(node, Timer, "cluster.chkdsk", summary, suspect);
        }
        let wait = self.plan.config.profile.data_disk_wait;
        let summary = format!(
            "{effect}: the node reserves and mounts the disk (`data_disk_wait` is {wait})."
        );
        let suspect = self.timer(ClusterProfile::DATA_DISK_WAIT, wait, "1s");
        self.report(node, Timer, "cluster.slow-disk", summary, [suspect])
    }

    /// Reports that a starting resource spent most of the time waiting for its registry
    /// checkpoints, if that is so. Its code starts only after they are restored.
    fn slow_restore(&mut self, id: ResourceId, spent: Spent, effect: &str) -> Option<Reported> {
        if self.keys_of(id).is_empty() {
            return None;
        }
        let mut events = self.history.on(spent.node).filter(|event| event.at >= spent.since);
        let start =
            events.find(|event| event.state() == Some((id, ResourceState::OnlinePending)))?;
        let end = events.find(|event| {
            event.is_run_of(id)
                || event.is_departure()
                || event.state().is_some_and(|(changed, _)| changed == id)
        });
        let until = end.map_or(self.now, |end| end.at);
        if !spent.is_explained_by(until.since(start.at)) {
            return None;
        }
        let mut summary =
            format!("{effect}: it waits for its registry checkpoint to be read from the quorum");
        if let Some(since) = self.quorum_offline_since(until) {
            summary += &format!(", and the quorum disk has not been online since {since}");
        }
        self.event(spent.node, "cluster.slow-restore", summary + ".")
    }

    /// Returns the time since which the quorum disk had not been online on any node at `until`, or
    /// `None` if it was online then or there is no such disk.
    fn quorum_offline_since(&self, until: SimTime) -> Option<SimTime> {
        let QuorumKind::Disk(disk) = self.plan.config.quorum else { return None };
        let events = self.history.events().filter(|event| event.at <= until);
        let online =
            events.clone().rfind(|event| event.state() == Some((disk, ResourceState::Online)))?;
        let mut later =
            events.filter(|event| event.index > online.index && event.node == online.node);
        let end = later.find(|event| {
            event.is_departure() || event.state().is_some_and(|(changed, _)| changed == disk)
        })?;
        Some(end.at)
    }
}
