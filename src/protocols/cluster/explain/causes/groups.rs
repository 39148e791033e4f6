//! Explains an outage of a group: what began it, and the waits that made it last.
//!
//! The [history](crate::history::Holdup) divides the outage into holdups, and [`super::resources`] divides
//! those in which an owner worked on the group. The parts become the waits of a critical path. The reasons
//! that cover most of the time become causes.

use super::case::{Case, Reported};
use super::waits::{IMPAIRED, Part};
use crate::history::{Holdup, NodeEvent, Outage, OutageCause, Readiness, describe_outage_cause};
use crate::host::current::{is_bare_cluster_group, service};
use crate::machines::io::{ClusterObservation, Inaction, MoveReason, ResourceState};
use crate::machines::wire::{GroupId, NodeId, ResourceId, SHARE_PORT};
use std::cmp::Reverse;
use std::ops::Range;
use winstorm_base::figures::duration;
use winstorm_base::{SimDuration, SimTime, sort_by_key};
use winstorm_scenario::amounts::clock;
use winstorm_scenario::metrics::{Cause, CauseKind, CauseRole, CriticalPath, Wait, WaitReason};
use winstorm_scenario::{Port, Unreachable};
use winstorm_sim::HostId;

/// The most outages whose beginnings are explained, and the most that are explained beside the worst.
const INCIDENTS_MAX: usize = 20;

/// The kind of a question about an outage.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Asked {
    /// Why the outage is as long as it is.
    Length,
    /// Why the group is not online now. If a resource is given, only it and its dependencies matter.
    State(Option<ResourceId>),
}

/// The parts of an outage that have the same reason.
struct Delay<'p> {
    reason: &'p WaitReason,
    total: SimDuration,
    /// The part that stands for all: the one that continues, or else the longest.
    part: &'p Part,
    is_ongoing: bool,
    /// Whether there are several parts.
    recurs: bool,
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
        let mut instant = self.history.since(self.now);
        let has_just_failed = |event: &NodeEvent| focus.is_some() && event.failed() == focus;
        if let Some(failure) = instant.clone().find(has_just_failed) {
            return self.failure(failure);
        }
        if outage.from == self.now
            || instant.any(|own| own.is(ClusterObservation::GroupGiven(group)))
        {
            return self.trigger(outage);
        }
        if let Some(owner) = self.site.owner(group) {
            let name = self.name(owner);
            let group_name = self.group_name(group);
            self.passed(owner, "cluster.group-owned", format!("{name} owns {group_name}"));
            if service(self.plan.host(owner), self.world)?.resources_of(group).next().is_none() {
                let summary =
                    format!("The cluster counts {group_name} as offline: it has no resources.");
                return self.report(owner, CauseKind::Setting, "cluster.empty-group", summary, []);
            }
            // The group can be online without its witness, or without one of two addresses.
            if let Some(id) = focus.filter(|_| outage.until.is_some()) {
                let period = SimTime(self.now.0 - 1)..self.now;
                let (period, work) =
                    self.critical_work(owner, group, period, &|other| other == id).pop()?;
                let holdup = Holdup::Resources(owner);
                return self.cause_behind(&Part { outage, period, holdup, work: Some(work) });
            }
        }
        self.explain(&[outage], Asked::State(focus))
    }

    /// Explains the longest of `outages` in full, and then those others that have other causes.
    pub(super) fn worst_and_others(&mut self, mut outages: Vec<Outage>) -> Option<Reported> {
        sort_by_key(&mut outages, |outage| Reverse(outage.length(self.now)));
        let (&worst, others) = outages.split_first()?;
        let first = self.inquiry.causes_mut().len();
        let reported = self.explain(&[worst], Asked::Length);
        let path = self.inquiry.take_critical_path()?;

        let mut explained = vec![worst];
        for &outage in others.iter().take(INCIDENTS_MAX) {
            // One incident often takes several groups, or several kinds of client.
            if outage.length(self.now).is_zero()
                || explained.iter().any(|old| old.from == outage.from)
            {
                continue;
            }
            explained.push(outage);
            let known = self.inquiry.causes_mut().len();
            self.explain(&[outage], Asked::Length);
            let length = duration(outage.length(self.now).as_secs_f64());
            let causes = self.inquiry.causes_mut();
            let mut new = causes.split_off(known);
            let main = new.iter().filter_map(|cause| cause.role).max();
            new.retain(|cause| {
                cause.role == main
                    || cause.role == Some(CauseRole::Trigger)
                    || cause.is_also_trigger
            });
            let story = Vec::from_iter(new.iter().map(|cause| &*cause.summary)).join(" ");
            new.retain(|cause| {
                causes[first..]
                    .iter()
                    .all(|old| (old.code, &old.fault) != (cause.code, &cause.fault))
            });
            // Each outage becomes one cause, which is named after its fault.
            let Some(index) = (0..new.len()).min_by_key(|&index| new[index].fault.is_none()) else {
                continue;
            };
            let summary =
                format!("Another outage lasts {length} from {}. {story}", clock(outage.from));
            causes.push(Cause {
                summary,
                role: None,
                is_also_trigger: false,
                ..new.swap_remove(index)
            });
        }
        self.inquiry.set_critical_path(path);
        reported
    }

    /// Explains the sum of `outages`, which are in order and belong to one group.
    pub(super) fn explain(&mut self, outages: &[Outage], asked: Asked) -> Option<Reported> {
        let last = outages.last()?;
        let noun = match (last.cause, outages.len()) {
            (OutageCause::RunBegan, _) => "start",
            (_, 1) => "downtime",
            _ => "total downtime",
        };
        let mut subject = format!("the {noun} of {}", self.group_name(last.group));
        if last.until.is_none() && self.now < self.inquiry.view.planned_end() {
            subject += &format!(", followed until {},", clock(self.now));
        }
        let is_open = outages.iter().any(|outage| outage.until.is_none());
        let mut path = CriticalPath::new(subject, is_open);
        let mut explained = Vec::new();
        for outage in outages {
            let (known, end) = (explained.len(), outage.until.unwrap_or(self.now));
            for part in self.parts(outage, asked) {
                let period = part.period.start.max(outage.from)..part.period.end.min(end);
                if !period.is_empty()
                    && let Some(reason) = self.reason_for(&part)
                {
                    let wait =
                        self.inquiry.wait(period, reason.code, reason.clause, reason.suspects);
                    explained.push((part, wait));
                }
            }
            let waits = explained[known..].iter().map(|(_, wait)| wait.clone());
            path.add_period(outage.from..end, waits);
        }

        let outer_role = self.inquiry.role;
        let first = self.inquiry.causes_mut().len();
        self.inquiry.role = Some(CauseRole::Trigger);
        for &outage in
            outages.iter().take(INCIDENTS_MAX).filter(|own| own.cause != OutageCause::RunBegan)
        {
            self.trigger(outage);
        }
        self.drop_repeated_causes(first);
        let after_triggers = self.inquiry.causes_mut().len();
        let last_resource = explained.last().and_then(|(part, _)| Some(part.work?.resource));
        let is_blocker = |delay: &Delay<'_>| {
            let is_stuck = delay.is_ongoing && delay.part.is_standstill();
            let keeps_failing = delay.part.failed_start().is_some()
                && delay.part.work.map(|work| work.resource) == last_resource;
            matches!(asked, Asked::State(_)) && (is_stuck || keeps_failing)
        };
        let mut delays = main_delays(&explained, &path, self.now);
        // Beside what keeps the group down, waits that are over do not matter. The path still has them.
        let is_blocked = delays.iter().any(is_blocker);
        if is_blocked {
            delays.retain(|delay| is_blocker(delay) || delay.part.failed_start().is_some());
        }
        for delay in delays {
            self.inquiry.role = Some(if is_blocker(&delay) {
                CauseRole::Blocker
            } else {
                CauseRole::Delay(delay.total)
            });
            // The defect behind a failed start may remain, but the time that the attempt took is over.
            let is_over = is_blocked && !delay.is_ongoing;
            if (!self.causes_of_delay(&delay, first) || self.is_awaited_restart(delay.part))
                && !is_over
            {
                self.report_delay(&delay, first);
            }
        }
        // If what keeps the group down has a beginning of its own, the restart only brought it to light.
        let causes = self.inquiry.causes_mut();
        let is_trigger = |cause: &Cause| cause.role == Some(CauseRole::Trigger);
        if causes[after_triggers..].iter().any(is_trigger) {
            causes.extract_if(first..after_triggers, |cause| is_trigger(cause)).for_each(drop);
        }
        self.later_moves(last, &explained);
        self.failures_after_pauses(&explained);
        // That two nodes were in contact at some time of a long outage tells the reader nothing.
        for cause in &mut self.inquiry.causes_mut()[first..] {
            cause.path.retain(|hop| hop.code != "host.reachable");
        }
        self.inquiry.role = outer_role;
        self.inquiry.set_critical_path(path);
        (self.inquiry.causes_mut().len() > first).then_some(Reported)
    }

    /// Divides `outage` into its parts, in order. There is a gap where the owner did nothing.
    fn parts(&self, outage: &Outage, asked: Asked) -> Vec<Part> {
        let spec = self.site.spec();
        let needed = match asked {
            Asked::State(Some(focus)) => Some(self.plan.dependency_closure(focus)),
            _ => None,
        };
        let matters = |id| match (&needed, outage.cohort) {
            (Some(needed), _) => needed.contains(&id),
            (None, Some(_)) => !spec.auxiliary.contains(&id),
            (None, None) => Some(id) != spec.config.witness_resource(),
        };
        let group = outage.group;
        let mut parts = Vec::new();
        for (mut period, holdup) in self.observed.holdups(outage, self.now) {
            let Holdup::Resources(node) = holdup else {
                let mut holdup = holdup;
                if let Some((at, then)) = self.turn_within(group, &period, holdup) {
                    let earlier = period.start..at;
                    if !earlier.is_empty() {
                        parts.push(Part { outage: *outage, period: earlier, holdup, work: None });
                    }
                    (period.start, holdup) = (at, then);
                }
                parts.push(Part { outage: *outage, period, holdup, work: None });
                continue;
            };
            for (period, work) in self.critical_work(node, group, period, &matters) {
                parts.push(Part { outage: *outage, period, holdup, work: Some(work) });
            }
        }
        skip_interruptions(&mut parts);
        parts
    }

    /// Returns the time in `period` from which `holdup` has another reason, and the holdup from then on.
    fn turn_within(
        &self,
        group: GroupId,
        period: &Range<SimTime>,
        holdup: Holdup,
    ) -> Option<(SimTime, Holdup)> {
        use ClusterObservation::{ArbitrationBegan, ArbitrationEnded};
        let last = SimTime(period.end.0 - 1);
        let (event, then) = match holdup {
            // The wait for the secondary is followed by that for the cluster database.
            Holdup::Stalled(node) => (self.stall_at(group, node, period.start)?.given_up?, holdup),
            // A request to stop the service ends the wait for its start.
            Holdup::Node(node, Readiness::Exited | Readiness::Booted) => {
                (self.stop_request(node, last)?, holdup)
            }
            // The search for a cluster may end in an arbitration, with which the node forms one.
            Holdup::Node(node, Readiness::Joining) => {
                let earlier = self.history.until(period.end).on(node).rev();
                let mut attempt = earlier.take_while(|event| !event.ends_service());
                attempt.find(|event| event.is(ArbitrationEnded { won: true }))?;
                let began = attempt
                    .find(|event| matches!(event.kind.observed(), Some(ArbitrationBegan { .. })))?;
                let has_formed = self.observed.stages.at(node, period.end).stage().is_active();
                // A longer one has waited for the end of whatever kept the node out.
                let is_usual = last <= began.at + self.forming_time()
                    && !self.is_arbitration_stalled(&(began.at..period.end));
                if !has_formed || !is_usual {
                    return None;
                }
                (began, Holdup::Node(node, Readiness::Arbitrating(node)))
            }
            _ => return None,
        };
        (event.at <= last).then_some((event.at.max(period.start), then))
    }

    /// Reports the moves that began after `outage` did, for reasons of their own, unless a standstill
    /// follows.
    fn later_moves(&mut self, outage: &Outage, parts: &[(Part, Wait)]) {
        use MoveReason::{Drained, Failback, NodeStopping, Requested};
        let during = self.history.until(outage.until.unwrap_or(self.now)).since(outage.from);
        let mut previous = None;
        for event in during.filter(|event| event.group == Some(outage.group)) {
            let Some(ClusterObservation::GroupLeaving { why, .. }) = event.kind.observed() else {
                continue;
            };
            // A move that only gets another destination goes on where it was.
            if previous.replace((event.node, why)) == Some((event.node, why))
                || event.at == outage.from
            {
                continue;
            }
            let mut later = parts.iter().filter(|(part, _)| event.at < part.period.end);
            let mut owners = self.observed.group(outage.group).owners.iter();
            if matches!(why, Requested | Drained | NodeStopping | Failback)
                && let Some(next) = owners.find(|owner| event.at < owner.since)
                && later.clone().next().is_some()
                && !later.any(|(part, _)| part.is_standstill())
            {
                self.inquiry.role = Some(CauseRole::Delay(next.since.since(event.at)));
                self.leaving(event);
            }
        }
    }

    /// Reports the resources that failed as their node resumed, and so had to be restarted.
    fn failures_after_pauses(&mut self, parts: &[(Part, Wait)]) {
        for (index, (part, _)) in parts.iter().enumerate() {
            let Holdup::Node(node, Readiness::Paused) = part.holdup else { continue };
            let mut restart = parts[index + 1..]
                .iter()
                .take_while(|(later, _)| later.holdup == Holdup::Resources(node));
            let length = SimDuration(restart.clone().map(|(_, wait)| wait.length.nanos()).sum());
            if let Some(failure) = restart.next().and_then(|(next, _)| next.work?.failure)
                && failure.at == part.period.end
            {
                self.inquiry.role = Some(CauseRole::Delay(length));
                self.failure(failure);
            }
        }
    }

    /// Reports the causes behind `delay`, and returns whether it has any of its own. The outage's causes
    /// begin at the index `first`.
    fn causes_of_delay(&mut self, delay: &Delay<'_>, first: usize) -> bool {
        let known = self.inquiry.causes_mut().len();
        self.cause_behind(delay.part);
        self.drop_repeated_causes(known);
        let causes = self.inquiry.causes_mut();
        let mut has_own_cause = false;
        for (index, cause) in causes.split_off(known).into_iter().enumerate() {
            let earlier = &mut causes[first..];
            let is_trigger = |old: &Cause| old.role == Some(CauseRole::Trigger);
            // The first cause is an effect, which says more as the reason for the length. The faults behind
            // it stay what began the outage, and so does an effect that alone names a fault.
            let faults =
                earlier.iter().filter(|old| is_trigger(old) && old.fault.is_some()).count();
            let stays_trigger = cause.fault.is_some() && (index > 0 || faults == 1);
            let is_same = |old: &&mut Cause| {
                // One defect may defeat many attempts, of which the first stands for all.
                let is_repeated = delay.part.failed_start().is_some()
                    && (old.code, &old.fault) == (cause.code, &cause.fault)
                    && (old.fault.is_some() || old.host == cause.host);
                old.summary == cause.summary || is_repeated && !is_trigger(old)
            };
            match earlier.iter_mut().find(is_same) {
                Some(old) if is_trigger(old) && stays_trigger => continue,
                Some(old) => {
                    old.is_also_trigger |= is_trigger(old);
                    old.role = match (old.role, cause.role) {
                        (Some(CauseRole::Delay(one)), Some(CauseRole::Delay(other))) => {
                            Some(CauseRole::Delay(one + other))
                        }
                        (one, other) => one.max(other),
                    };
                }
                None => causes.push(cause),
            }
            has_own_cause = true;
        }
        has_own_cause
    }

    /// Reports the reason for `delay` as a cause. `first` is as in [`Self::causes_of_delay`].
    fn report_delay(&mut self, delay: &Delay<'_>, first: usize) {
        let bound = if delay.is_ongoing { "at least " } else { "" };
        let in_all = if delay.recurs { " in all" } else { "" };
        let length = format!("{bound}{}{in_all}", duration(delay.total.as_secs_f64()));
        let reason = self.reason_for(delay.part).expect("a delay has a reason");
        self.report_wait(reason, &length);
        self.interruption(delay.part, first);
        if let Holdup::Stalled(node) = delay.part.holdup
            && delay.part.outage.cause != OutageCause::CommitsStalled
        {
            self.stall_cause(delay.part.outage.group, node, delay.part.period.start);
        }
    }

    /// Reports why the members had to give up a node during `part`, unless the causes from the index `first`
    /// on already say so. A recovery then waits for more than what began it.
    fn interruption(&mut self, part: &Part, first: usize) {
        let Some((by, lost, period)) = self.lost_members(part) else { return };
        for node in lost.iter() {
            let known = self.inquiry.causes_mut().len();
            // A node may also fail during a regroup.
            self.silence(by, node, period.start).or_else(|| self.silence(by, node, period.end));
            let causes = self.inquiry.causes_mut();
            let (old, new) = causes[first..].split_at(known - first);
            let is_same = |one: &Cause, other: &Cause| {
                one.summary == other.summary || one.fault.is_some() && one.fault == other.fault
            };
            if new.iter().any(|cause| old.iter().any(|other| is_same(cause, other))) {
                causes.truncate(known);
            }
        }
    }

    /// Explains why an outage began.
    pub(super) fn trigger(&mut self, outage: Outage) -> Option<Reported> {
        self.at(outage.from, |case| case.beginning(outage))
    }

    fn beginning(&mut self, outage: Outage) -> Option<Reported> {
        let Outage { group, node, from: at, .. } = outage;
        let resource = |id| self.resource_name(id);
        let plain =
            format!("At {at}, {}.", describe_outage_cause(&outage, self.name(node), &resource));
        match outage.cause {
            OutageCause::RunBegan => self.missing_members(&[]),
            // The fault that cut the owner off has not begun this outage.
            OutageCause::CutOff | OutageCause::AlreadyCutOff
                if self.may_have_lost_relay(&outage) =>
            {
                let summary = format!(
                    "At {at}, clients reach neither {} nor a working member that is in contact with it.",
                    self.name(node)
                );
                self.event(node, "cluster.owner-unreachable", summary)
            }
            OutageCause::CutOff | OutageCause::AlreadyCutOff => {
                self.cut_off(node, self.client_in(&outage), at, "");
                Some(Reported)
            }
            OutageCause::PathImpaired => {
                self.cut_off(node, self.client_in(&outage), at, IMPAIRED);
                Some(Reported)
            }
            OutageCause::ResourceOffline(id) if self.has_never_run(id, at) => {
                let summary = format!(
                    "At {at}, the new resource {} is not yet online.",
                    self.resource_name(id)
                );
                self.event(node, "cluster.group-unusable", summary)
            }
            OutageCause::CommitsStalled => self
                .stall_cause(group, node, at)
                .or_else(|| self.event(node, "cluster.group-unusable", plain)),
            OutageCause::LeaseExpired(_) => self.event(node, "cluster.lease-expired", plain),
            OutageCause::ServiceExited(_) => self.event(node, "cluster.group-unusable", plain),
            OutageCause::AddressTaken | OutageCause::TakenOver => {
                let owner =
                    self.observed.group(group).owners.iter().rposition(|own| own.since <= at);
                self.arrival_of(group, owner?)
            }
            _ => self
                .decision_behind(outage)
                .or_else(|| self.unavailable(node))
                .or_else(|| self.event(node, "cluster.group-unusable", plain)),
        }
    }

    /// Returns `true` if clients may have reached the group through another member until `outage` began.
    fn may_have_lost_relay(&self, outage: &Outage) -> bool {
        let &Outage { group, node, from, .. } = outage;
        let host = self.plan.host(node);
        let mut earlier = self.inquiry.faults().filter(|fault| fault.from < from);
        is_bare_cluster_group(group, node, self.site, self.world)
            && earlier.any(|fault| fault.overlaps(from, from) && fault.cut_off.contains(&host))
    }

    /// Returns `true` if the resource `id` has not been online anywhere before the time `at`.
    fn has_never_run(&self, id: ResourceId, at: SimTime) -> bool {
        !self
            .history
            .events()
            .any(|event| event.at < at && event.state() == Some((id, ResourceState::Online)))
    }

    /// Explains the event on the node of `outage` that has made the group go offline.
    fn decision_behind(&mut self, outage: Outage) -> Option<Reported> {
        use ClusterObservation::{Declined, GroupLeaving, GroupTaken, ResourceFailed, StopBegan};
        let Outage { group, from: at, .. } = outage;
        // One step can stop several nodes, and the first to report that need not have had the group.
        let node = outage.served_before.unwrap_or(outage.node);
        let mut instant = self.history.since(at).filter(|event| event.node == node);
        if let Some(departure) = instant.clone().find(|event| event.is_departure()) {
            return self.departure(departure);
        }
        let is_failure = |event: &NodeEvent| event.group == Some(group) && event.failed().is_some();
        if let Some(failure) = instant.find(is_failure) {
            return self.failure(failure);
        }
        // Resources that clients do not need may have gone offline first.
        for event in self.history.on(node).rev() {
            match event.kind.observed() {
                Some(StopBegan) => return self.graceful_stop(event),
                _ if event.group != Some(group) => {}
                Some(GroupLeaving { .. }) => return self.leaving(event),
                Some(ResourceFailed { .. }) => return self.failure(event),
                Some(Declined {
                    why: Inaction::FailbackPrevented(_) | Inaction::FailbackWaits(..),
                    ..
                }) => {}
                Some(Declined { .. }) => return self.inaction(event),
                Some(GroupTaken(_)) => break,
                _ => {}
            }
        }
        None
    }

    /// Explains why clients such as `client` could not reach `node` at the time `at`.
    pub(super) fn cut_off(
        &mut self,
        node: NodeId,
        client: Option<HostId>,
        at: SimTime,
        consequence: &str,
    ) {
        self.inquiry.cut_off(self.plan.host(node), at, "cluster.owner-unreachable", consequence);
        if self.inquiry.causes_mut().last().is_some_and(|cause| cause.fault.is_none()) {
            // An assumed client has no route of its own, but joins one side of a partition.
            match client {
                Some(from) => _ = self.inquiry.ask(&self.route_of(from, node, at)),
                None => _ = self.lost_routes(node, self.plan.config.node_ids().collect(), at),
            }
        }
    }

    /// Returns the question why `client` could not reach `node` at the time `at`.
    pub(super) fn route_of(&self, client: HostId, node: NodeId, at: SimTime) -> Unreachable {
        let to = self.inquiry.view.plan.hosts[self.plan.host(node).index()].address;
        Unreachable { from: client, to, port: Port::Tcp(SHARE_PORT), since: at, until: at }
    }

    /// Returns a host that had `outage`, if the scenario names the clients.
    pub(super) fn client_in(&self, outage: &Outage) -> Option<HostId> {
        let access = &self.site.access;
        let &first = access.cohorts(outage.group)[outage.cohort?].clients.first()?;
        access.client_set(outage.group).clients[first].host()
    }
}

/// Charges a standstill with whatever interrupted it, such as a pause or a failover. If a resource is left
/// alone for the same reason before and after, nothing in between has delayed it.
fn skip_interruptions(parts: &mut [Part]) {
    let decision = |part: &Part| {
        let work = part.work.filter(|_| part.is_standstill())?;
        let why = work.start.declined();
        // A failure is forgotten by a new owner, and only the setting to stay offline binds all nodes.
        let failed_at = why.is_none().then_some(work.start.at);
        let node = (!matches!(why, Some(Inaction::SetOffline(_)))).then_some(work.start.node);
        Some((work.resource, why.as_ref().map(std::mem::discriminant), failed_at, node))
    };
    let mut previous: Option<usize> = None;
    for index in 0..parts.len() {
        if decision(&parts[index]).is_none() {
            continue;
        }
        if let Some(before) =
            previous.filter(|&before| decision(&parts[before]) == decision(&parts[index]))
        {
            let Part { holdup, work, .. } = parts[before];
            let resource = work.map(|work| work.resource);
            let between = &mut parts[before + 1..index];
            if between.iter().all(|part| part.work.map(|work| work.resource) != resource) {
                for part in between {
                    (part.holdup, part.work) = (holdup, work);
                }
            }
        }
        previous = Some(index);
    }
}

/// Returns the reasons that become causes, the longest first: those that cover most of `path`, the one that
/// continues at the time `now`, and each failure to start a resource, which decides all that follows it.
fn main_delays<'p>(parts: &'p [(Part, Wait)], path: &CriticalPath, now: SimTime) -> Vec<Delay<'p>> {
    let mut delays: Vec<Delay<'p>> = Vec::new();
    for (part, wait) in parts {
        let reason = wait.reason.as_ref().expect("these waits have reasons");
        let is_ongoing = path.is_lower_bound && wait.period().end == now;
        match delays.iter_mut().find(|delay| delay.reason == reason) {
            Some(delay) => {
                delay.total += wait.length;
                delay.recurs |= delay.part.period.end < part.period.start;
                if is_ongoing || wait.length > delay.part.period.end.since(delay.part.period.start)
                {
                    (delay.part, delay.is_ongoing) = (part, is_ongoing);
                }
            }
            None => {
                delays.push(Delay { reason, total: wait.length, part, is_ongoing, recurs: false })
            }
        }
    }
    sort_by_key(&mut delays, |delay| Reverse(delay.total));

    let main = path.main_reasons();
    delays.retain(|delay| {
        let is_main = main.iter().any(|(reason, _)| reason.description == delay.reason.description);
        is_main || delay.is_ongoing || delay.part.failed_start().is_some()
    });
    delays
}
