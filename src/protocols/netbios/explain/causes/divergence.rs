//! Explains the periods in which the WINS servers did not agree.
//!
//! Each period is followed backward from its end: along the route of the record that arrived last, and
//! from there through whatever else kept the servers apart just before.

use super::case::{Case, Reason, clock, reason};
use super::conditions::Difference;
use super::critical_path::MainWait;
use super::replication::BarredReplica;
use crate::history::phases::Phases;
use crate::history::wins::convergence_time::ConvergenceGauge;
use crate::history::wins::details::{Availability, PullState, UnansweredChallenge, Wait};
use crate::keys::servers::WinsPlanExt;
use crate::machines::wins::{NameRecord, WinsProfile};
use std::ops::{Range, RangeInclusive};
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_language::tables::HostKeys;
use winstorm_registry::services::wins::SERVICE;
use winstorm_scenario::metrics::CauseKind::{Event, Timer};
use winstorm_scenario::metrics::distribution::Period;
use winstorm_scenario::metrics::{CauseRole, WaitReason};
use winstorm_scenario::{CrashedService, HostOutage, HostStopped, Unreachable, amounts};
use winstorm_sim::{HostId, StopKind};

/// The consequence of an outage.
pub(super) const NO_AGREEMENT: &str = "A server that gives no answers agrees with no other.";

/// The longest time from the end of a challenge to the pull that the changed address triggers.
const NOTIFICATION_TIME_MAX: SimDuration = SimDuration::from_millis(500);

/// The obstacle that keeps the servers from agreeing.
#[derive(Clone, PartialEq)]
pub(super) enum Delay {
    /// A server gives no answers.
    Outage(HostId, Availability),
    /// A server starts after the fault that stopped it has ended.
    Start(HostId),
    /// A record waits to be pulled.
    Pull(Wait, PullState),
    /// A server cannot store a record until a challenge has timed out.
    Challenge(UnansweredChallenge),
    /// No pull brings a record. The cause has been reported.
    Barrier(WaitReason),
    /// The servers agree, but not for long enough.
    BriefAgreement,
}

/// The state that ends a period.
#[derive(Copy, Clone, PartialEq)]
pub(super) enum Goal {
    /// The servers give equal answers, and keep doing so.
    Agreement,
    /// The servers have received certain changes, whatever else they differ on.
    Delivery,
}

impl Goal {
    fn is_hindered_by(self, availability: Availability) -> bool {
        match availability {
            Availability::Serving => false,
            // A server needs no clients in order to replicate.
            Availability::CutOff => self == Goal::Agreement,
            Availability::Stopped | Availability::Paused => true,
        }
    }
}

pub(super) type Delays = Phases<Option<Delay>>;

impl Case<'_, '_> {
    /// Reports why the servers took so long to agree after the fault with the metric label `label`.
    pub(super) fn slow_convergence(&mut self, label: &str) -> bool {
        let Some(history) = self.wins_history else { return false };
        let Some(fault) = self.inquiry.fault_labeled(label) else { return false };
        let gauge = ConvergenceGauge::new(
            &history.convergence,
            &history.servers,
            self.inquiry.view,
            self.at,
        );
        let Some(reading) = gauge.and_then(|gauge| gauge.after(&fault, false)) else {
            return false;
        };
        let period @ (from, until) = reading.recovery.period;
        let subject = "the convergence time";
        if let Some((server, entry)) = reading.open_lack
            && self.lasting_wait(subject, from, &self.wrong_answer(server, entry))
        {
            return true;
        }
        let propagation = &history.convergence.propagation;
        let is_disputed = until.is_some_and(|until| propagation.has_ended_dispute_at(until));
        let goal = if is_disputed { Goal::Agreement } else { Goal::Delivery };
        self.divergence(subject, &[period], goal)
    }

    /// Reports why the servers disagreed for so long in all.
    pub(super) fn long_divergence(&mut self) -> bool {
        let all = self.divergences();
        !all.is_empty()
            && self.divergence("the time in which the servers disagreed", &all, Goal::Agreement)
    }

    /// Records the waits of `record` from its owner on. It has yet to make the hop `last`, whose causes begin
    /// at the index `first`. Longer waits at earlier hops become causes too. `subject` is a noun phrase.
    pub(super) fn waits_on_route(
        &mut self,
        record: &NameRecord,
        last: Wait,
        subject: &str,
        first: usize,
    ) {
        let (start, delays) = self.route_of(record, last);
        // A single wait adds nothing to its cause, and an enclosing question may have waits of its own.
        if delays.within(start..self.at).len() < 2 || self.inquiry.role.is_some() {
            return;
        }
        let title = format!(
            "the time that {subject} has taken to reach {}",
            self.plan.server_name(last.to)
        );
        let present = CauseRole::Delay(self.at.since(last.since));
        let mut main = self.record_path(title, &[(start, None)], &delays, Self::divergence_wait);
        main.retain(|wait| wait.period.end <= last.since && wait.role > present);
        if !main.is_empty() {
            for cause in &mut self.inquiry.causes_mut()[first..] {
                cause.role.get_or_insert(present);
            }
        }
        for MainWait { period, delay, role } in main {
            self.inquiry.role = Some(role);
            self.report_divergence(delay, period, subject, "");
        }
        self.inquiry.role = None;
    }

    /// Returns the start and the delays of the route of `record`, which has yet to make the hop `last`.
    pub(super) fn route_of(&self, record: &NameRecord, last: Wait) -> (SimTime, Delays) {
        let mut delays = Delays::default();
        let mut hop = Some(last);
        let mut start = self.at;
        while let Some(wait) = hop.filter(|wait| wait.since < start) {
            self.set_hop(wait, wait.since..start, Goal::Delivery, &mut delays);
            start = wait.since;
            hop = self.hop_to(wait.from, record);
        }
        (start, delays)
    }

    /// Returns the hop by which `record` reached `to`, unless `to` has created it.
    fn hop_to(&self, to: HostId, record: &NameRecord) -> Option<Wait> {
        let pull = self.past(to)?.advance_to(record.owner, record.version)?;
        let from = self.server_at(pull.partner?)?;
        Some(Wait {
            from,
            to,
            since: self.had_since(from, record)?,
            until: Some(pull.at),
            failure: None,
        })
    }

    /// Reports why `server` gave no answers at some time in `period`, if that is so. `consequence` is
    /// empty or a sentence.
    pub(super) fn was_out(
        &mut self,
        server: HostId,
        period: Range<SimTime>,
        consequence: &str,
    ) -> bool {
        let Some(past) = self.past(server) else { return self.server_down(server, consequence) };
        let mut parts = past.availability.within(period);
        parts.retain(|(_, availability)| **availability != Availability::Serving);
        let Some((part, _)) = parts.pop() else { return false };
        let (outage, availability) = past.availability.before(part.end);
        let node = self.node(server);
        if *availability == Availability::CutOff {
            let middle = SimTime(part.start.0.midpoint(part.end.0));
            self.inquiry.cut_off(node, middle, "wins.server-cut-off", consequence);
            return true;
        }
        if outage.end == SimTime::MAX {
            return self.server_down(server, consequence);
        }
        if self.ask(&CrashedService::new(node, SERVICE, (part.start, part.end)), consequence) {
            return true;
        }
        let last = SimTime(part.end.0 - 1);
        for &host in self.plan.server_hosts(&server) {
            if let Some(stop) = self.inquiry.view.hosts.outage_within(host, (part.start, last)) {
                return self.ask(&HostStopped(host, stop), consequence);
            }
        }
        let summary = format!(
            "WINS did not run on {} from {} to {}. {consequence}",
            self.plan.server_name(server),
            clock(outage.start),
            clock(outage.end)
        );
        self.report(reason(node, Event, "wins.service-stopped", summary.trim_end().into()))
    }

    fn divergences(&self) -> Vec<Period> {
        self.wins_history.and_then(|history| history.convergence.divergences()).unwrap_or_default()
    }

    fn length_of(&self, (from, until): Period) -> SimDuration {
        until.unwrap_or(self.at).since(from)
    }

    /// Reports the waits and the causes of `subject`, which is the sum of `periods`.
    pub(super) fn divergence(&mut self, subject: &str, periods: &[Period], goal: Goal) -> bool {
        let (main, delays) = self.divergence_path(subject, periods, goal);
        if main.is_empty() {
            let servers = Vec::from_iter(self.plan.wins_servers());
            let is_open = periods.last().is_some_and(|(_, until)| until.is_none());
            return is_open && self.databases_differ(&servers);
        }
        for MainWait { period, delay, role } in main {
            self.inquiry.role = Some(role);
            self.report_divergence(delay, period, "a record", NO_AGREEMENT);
        }
        let longest = periods.iter().max_by_key(|&&period| self.length_of(period));
        let &(start, _) = longest.expect("waits have a period");
        let instant = start..start + SimDuration(1);
        self.inquiry.role = Some(CauseRole::Trigger);
        if let (_, &Some(Delay::Outage(server, _) | Delay::Start(server))) =
            delays.before(instant.end)
            && !self.stopped_before_host(server, instant.end)
        {
            self.was_out(server, instant, NO_AGREEMENT);
        }
        true
    }

    /// Reports what stopped the service of `server`, if that was before its host went down for the outage
    /// that includes the instant before `end`.
    fn stopped_before_host(&mut self, server: HostId, end: SimTime) -> bool {
        let Some(past) = self.past(server) else { return false };
        let (Range { start, .. }, &availability) = past.availability.before(end);
        let node = self.node(server);
        let host_stop = self.inquiry.view.hosts.outage_within(node, (start, end));
        // The service ends a moment before a host that shuts down.
        let is_later =
            |stop: HostOutage| start < stop.from && stop.stop != Some(StopKind::ShutDown);
        if availability != Availability::Stopped || !host_stop.is_some_and(is_later) {
            return false;
        }
        if let Some(stop) = self.inquiry.view.hosts.outage_within(node, (start, start)) {
            return self.ask(&HostStopped(node, stop), "");
        }
        let Some(step) = self.step_by(node, start) else {
            return self.ask(&CrashedService::new(node, SERVICE, (start, start)), "");
        };
        let name = self.plan.server_name(server);
        let summary =
            format!("The step `{}` stopped WINS on {name} at {}.", step.label, clock(start));
        self.report(reason(node, Event, "wins.service-stopped", summary))
    }

    /// Records the critical path of `subject`, and returns its main waits and all its delays. The cause of a
    /// barrier is reported here.
    fn divergence_path(
        &mut self,
        subject: &str,
        periods: &[Period],
        goal: Goal,
    ) -> (Vec<MainWait<Delay>>, Delays) {
        let mut delays = Delays::default();
        for &(from, until) in periods {
            let mut end = until.unwrap_or(self.at);
            let mut hops = self.deliveries_within(from..end);
            if goal == Goal::Delivery && hops.last().is_none_or(|hop| hop.until != until) {
                // The last change has stopped counting on its way.
                let later = self.deliveries_within(end..self.at).into_iter();
                hops.extend(later.chain(self.pending_hops()).filter(|hop| hop.since < end));
            }
            if until.is_none() {
                hops.extend(self.pending_hops());
                if goal == Goal::Agreement
                    && let Some((since, barrier)) = self.barrier(from)
                {
                    delays.set(since..end, Some(Delay::Barrier(barrier)));
                    end = since;
                }
            }
            self.follow_back(from..end, goal, &hops, &mut delays);
        }
        (self.record_path(subject.into(), periods, &delays, Self::divergence_wait), delays)
    }

    /// Returns the hops that records completed after the start of `period`, up to and including its end.
    pub(super) fn deliveries_within(&self, period: Range<SimTime>) -> Vec<Wait> {
        let all = self.wins_details().map_or(&[][..], |details| &details.deliveries);
        let count_until = |time| all.partition_point(|hop| hop.until <= Some(time));
        all[count_until(period.start)..count_until(period.end)].to_vec()
    }

    /// Returns the hops that records have yet to make.
    fn pending_hops(&self) -> Vec<Wait> {
        let mut hops = Vec::new();
        for (&to, puller) in self.pasts() {
            for (&from, source) in self.pasts() {
                if from != to
                    && self.can_flow(from, to)
                    && let Some(since) = puller.lags_since(source, self.plan.server_address(to))
                {
                    hops.push(Wait { from, to, since, until: None, failure: None });
                }
            }
        }
        hops
    }

    /// Reports why no pull will remove a difference between the servers, if there is such a difference.
    /// Returns since when, but not before `from`, it has kept them apart.
    fn barrier(&mut self, from: SimTime) -> Option<(SimTime, WaitReason)> {
        let (disagreement, _) = self.wins_details()?.agreement.before(self.at);
        let servers = Vec::from_iter(self.plan.wins_servers());
        let mut names = SortedSet::new();
        for Difference { record, to, since, .. } in self.differences(&servers) {
            // Of the two records of a name, the first is the one that should replace the other.
            if !names.insert(record.name) {
                continue;
            }
            let since = since.unwrap_or(from).max(from).max(disagreement.start);
            let role = Some(CauseRole::Delay(self.at.since(since)));
            let description =
                format!("no pull brings {} to {}", record.name, self.plan.server_name(to));
            if let Some(cause) = self.inquiry.ask(&BarredReplica { record, target: to }) {
                cause.role = role;
                let settings = cause.settings.clone();
                return Some((since, WaitReason { code: cause.code, description, settings }));
            }
        }
        None
    }

    /// Sets the `delays` of `period`, from its end backward. `hops` are those that may be on the path.
    fn follow_back(&self, period: Range<SimTime>, goal: Goal, hops: &[Wait], delays: &mut Delays) {
        let Some(details) = self.wins_details() else { return };
        let mut end = period.end;
        // The hop that begins at `end`.
        let mut next: Option<Wait> = None;
        while end > period.start {
            let (phase, &agree) = match goal {
                Goal::Agreement => details.agreement.before(end),
                Goal::Delivery => (period.clone(), &false),
            };
            let earliest = phase.start.max(period.start);
            let pending =
                hops.iter().filter(|hop| hop.since < end && hop.until.is_none_or(|at| end <= at));
            let is_on_route =
                |hop: &Wait| hop.until == Some(end) && next.is_none_or(|next| next.from == hop.to);
            // One pull delivers the records of several owners. The oldest has waited longest.
            let hop = pending.copied().min_by_key(|hop| (!is_on_route(hop), hop.since));
            let outage = self.oldest_outage(end, period.end, goal);
            let challenge = self.challenge_ending(end..=end, None);
            let is_other_known = outage.is_some() || goal == Goal::Delivery && challenge.is_some();
            let hop = hop.filter(|hop| !agree && (is_on_route(hop) || !is_other_known));

            let start;
            if agree {
                start = earliest;
                delays.set(start..end, Some(Delay::BriefAgreement));
            } else if let Some(hop) = hop {
                start = hop.since.max(earliest);
                self.set_hop(hop, start..end, goal, delays);
            } else if let Some((since, server)) = outage {
                start = since.max(earliest);
                self.set_outages(server, start..end, goal, delays);
            } else if let Some(challenge) = challenge {
                start = challenge.since.max(earliest);
                delays.set(start..end, Some(Delay::Challenge(challenge)));
            } else {
                // Nothing is known back to the previous pull, or the end of the previous outage.
                let pulls = hops.iter().filter_map(|hop| hop.until).filter(|&at| at < end);
                let returns = self.pasts().map(|(_, past)| past.availability.before(end).0.start);
                start = pulls.chain(returns).fold(earliest, SimTime::max);
            }
            next = hop;
            end = start;
        }
    }

    /// Returns the longest challenge that timed out at one of `times`, on `server` if one is given.
    fn challenge_ending(
        &self,
        times: RangeInclusive<SimTime>,
        server: Option<HostId>,
    ) -> Option<UnansweredChallenge> {
        let all = &self.wins_details()?.unanswered_challenges;
        let later = &all[all.partition_point(|own| own.until < *times.start())..];
        let ending = later.iter().take_while(|own| own.until <= *times.end());
        let fitting = ending.filter(|own| {
            own.since < own.until && server.is_none_or(|server| own.server == server)
        });
        fitting.copied().min_by_key(|own| own.since)
    }

    /// Returns the start of the oldest outage just before `end`, and its server. The wait for `goal` lasted
    /// until `reached`.
    fn oldest_outage(
        &self,
        end: SimTime,
        reached: SimTime,
        goal: Goal,
    ) -> Option<(SimTime, HostId)> {
        let outage_of = |server| {
            let Some(past) = self.past(server) else { return Some((SimTime::ZERO, server)) };
            let (phase, &availability) = past.availability.before(end);
            // A delivery that was made during the outage has not waited for it.
            let is_bystander = goal == Goal::Delivery && reached < self.at && reached < phase.end;
            (goal.is_hindered_by(availability) && !is_bystander).then_some((phase.start, server))
        };
        self.plan.wins_servers().filter_map(outage_of).min()
    }

    /// Sets the `delays` of `period`, in which a record waited to make `hop`.
    pub(super) fn set_hop(
        &self,
        hop: Wait,
        period: Range<SimTime>,
        goal: Goal,
        delays: &mut Delays,
    ) {
        delays.set(period.clone(), Some(Delay::Pull(hop, PullState::Idle)));
        let address = self.plan.server_address(hop.from);
        let pulls = self.past(hop.to).and_then(|past| past.pulls.get(&address));
        for (part, &state) in pulls.map_or(Vec::new(), |pulls| pulls.within(period.clone())) {
            let PullState::Failed(failure) = state else {
                // A new address is announced to the partners, who then pull all that has been waiting.
                let just_before =
                    SimTime(part.start.0.saturating_sub(NOTIFICATION_TIME_MAX.0))..=part.start;
                if state == PullState::Running
                    && let Some(challenge) = self.challenge_ending(just_before, Some(hop.from))
                {
                    let since = challenge.since.max(period.start);
                    delays.set(since..part.start, Some(Delay::Challenge(challenge)));
                }
                delays.set(part, Some(Delay::Pull(hop, state)));
                continue;
            };
            if failure.delays_record_of(hop.since) {
                delays.set(part, Some(Delay::Pull(hop, state)));
            }
            // An outage of the source matters only if it has made a pull fail.
            if let Some(source) = self.past(hop.from) {
                let (outage, _) = source.availability.before(failure.at);
                let part = outage.start.max(period.start)..outage.end.min(period.end);
                self.set_outages(hop.from, part, goal, delays);
            }
        }
        self.set_other_pulls(hop, &period, delays);
        self.set_outages(hop.to, period, goal, delays);
    }

    /// Sets the `delays` for the times in `period` at which the pull for `hop` waited in vain for another
    /// partner. A server asks all its partners before it fetches any records.
    fn set_other_pulls(&self, hop: Wait, period: &Range<SimTime>, delays: &mut Delays) {
        let Some(past) = self.past(hop.to) else { return };
        let Some(own) = past.pulls.get(&self.plan.server_address(hop.from)) else { return };
        for (&address, pulls) in &past.pulls {
            let Some(from) = self.server_at(address).filter(|&from| from != hop.from) else {
                continue;
            };
            for (part, &state) in pulls.within(period.clone()) {
                let (_, next) = pulls.before(part.end + SimDuration(1));
                let is_shared =
                    own.within(part.clone()).iter().all(|(_, own)| **own == PullState::Running);
                if state == PullState::Running && matches!(next, PullState::Failed(_)) && is_shared
                {
                    delays.set(part, Some(Delay::Pull(Wait { from, ..hop }, state)));
                }
            }
        }
    }

    /// Sets the `delays` for the times in `period` at which `server` gave no answers.
    fn set_outages(&self, server: HostId, period: Range<SimTime>, goal: Goal, delays: &mut Delays) {
        let never_started = Phases::default();
        let phases = self.past(server).map_or(&never_started, |past| &past.availability);
        for (part, &availability) in phases.within(period) {
            if !goal.is_hindered_by(availability) {
                continue;
            }
            delays.set(part.clone(), Some(Delay::Outage(server, availability)));
            let (outage, _) = phases.before(part.end);
            if availability == Availability::Stopped
                && self.plan.wins_cluster(server).is_none()
                && let Some(boot) = self.last_boot(server, &outage)
            {
                let booting = boot.start.max(part.start)..boot.end.min(part.end);
                delays.set(booting, Some(Delay::Start(server)));
            }
        }
    }

    /// Returns the period in which the host of `server` last booted during `outage`, if it did.
    fn last_boot(&self, server: HostId, outage: &Range<SimTime>) -> Option<Range<SimTime>> {
        let mut stops = self.inquiry.view.hosts.outages_of(server).filter(|own| own.stop.is_some());
        let (down, up) =
            stops.find_map(|stop| Some((stop.from, stop.until.filter(|&up| up <= outage.end)?)))?;
        let longest = self.plan.group_of(server).boot_takes.high;
        let keeping = self
            .inquiry
            .faults()
            .filter(|fault| fault.prevents_boot && fault.hosts.contains(&server));
        let repairs = keeping.filter_map(|fault| fault.until).filter(|&until| until <= up);
        let start = repairs.fold(down.max(SimTime(up.0.saturating_sub(longest.0))), SimTime::max);
        (outage.start < up).then_some(start..up)
    }

    pub(super) fn divergence_wait(&self, delay: &Delay, period: Range<SimTime>) -> WaitReason {
        let name = |&server: &HostId| self.plan.server_name(server);
        let plain = |code, description| WaitReason { code, description, settings: Vec::new() };
        match delay {
            Delay::Outage(server, Availability::CutOff) => {
                plain("wins.server-cut-off", format!("no client can reach {}", name(server)))
            }
            Delay::Outage(server, Availability::Paused) => {
                plain("host.paused", format!("{} is paused", name(server)))
            }
            Delay::Outage(server, _) => {
                plain("wins.service-stopped", format!("WINS does not run on {}", name(server)))
            }
            Delay::Start(server) => {
                self.start_reason(*server, period).into_wait(format!("{} starts", name(server)))
            }
            Delay::Pull(hop, state) => self.pull_wait(self.cut_at(*hop, period.end), *state),
            Delay::Challenge(challenge) => self.challenge_reason(*challenge).into_wait(format!(
                "{} challenges the former holder of {}",
                name(&challenge.server),
                challenge.name
            )),
            Delay::Barrier(reason) => reason.clone(),
            Delay::BriefAgreement => {
                plain("wins.brief-agreement", "the servers agree, but not for long enough".into())
            }
        }
    }

    /// Reports the cause of `delay`. `subject` is a noun phrase for the record that waited, and
    /// `consequence` is what an outage means for the question, as in [`Self::was_out`].
    pub(super) fn report_divergence(
        &mut self,
        delay: Delay,
        period: Range<SimTime>,
        subject: &str,
        consequence: &str,
    ) -> bool {
        match delay {
            Delay::Outage(server, _) => self.was_out(server, period, consequence),
            Delay::Start(server) => {
                self.report(self.start_reason(server, period.clone()));
                self.was_out(server, period, consequence)
            }
            Delay::Pull(hop, state) => {
                let wait = self.cut_at(hop, period.end);
                match state {
                    PullState::Idle => self.not_due(wait, subject),
                    PullState::Failed(failure) => {
                        self.not_pulled(Wait { failure: Some(failure), ..wait }, subject)
                    }
                    PullState::Running => {
                        let summary = format!(
                            "A pull by {} from {} took {}.",
                            self.plan.server_name(hop.to),
                            self.plan.server_name(hop.from),
                            period.end.since(period.start)
                        );
                        let question = self.pull_question(hop, period.end);
                        let cause = reason(hop.to, Timer, "wins.pull-in-progress", summary);
                        self.ask_or_report(&Unreachable { since: period.start, ..question }, cause)
                    }
                }
            }
            Delay::Challenge(challenge) => self.report(self.challenge_reason(challenge)),
            Delay::Barrier(_) => true,
            Delay::BriefAgreement => {
                let summary = format!(
                    "The servers agreed only from {} to {}. So short an agreement does not count.",
                    clock(period.start),
                    clock(period.end)
                );
                let server = self.plan.wins_servers().next().expect("servers have agreed");
                self.report(reason(server, Event, "wins.brief-agreement", summary))
            }
        }
    }

    /// Returns the part of `hop` up to `end`.
    fn cut_at(&self, hop: Wait, end: SimTime) -> Wait {
        let continues = hop.until.is_none() && end == self.at;
        Wait { until: (!continues).then_some(end), failure: None, ..hop }
    }

    fn challenge_reason(&self, challenge: UnansweredChallenge) -> Reason {
        let UnansweredChallenge { server, name, since, until } = challenge;
        let summary = format!(
            "{} could not store {name} until {}: it challenged the former holder for {}, and got no answer.",
            self.plan.server_name(server),
            clock(until),
            until.since(since)
        );
        let interval = self.profile(server).challenge_interval;
        let setting = self.wins_setting(server, WinsProfile::CHALLENGE_INTERVAL, Some(&interval));
        reason(server, Timer, "wins.challenge-unanswered", summary).blame(setting)
    }

    /// Returns the cause that `server` took `period` to start.
    fn start_reason(&self, server: HostId, period: Range<SimTime>) -> Reason {
        let summary = format!(
            "{} was still starting until {}. Until then, the servers could not agree.",
            self.plan.server_name(server),
            clock(period.end)
        );
        let takes = amounts::drawn(self.plan.group_of(server).boot_takes);
        let setting =
            self.setting(self.host_path(server, HostKeys::BOOT_TAKES), Some(&takes), None);
        reason(server, Event, "wins.started-late", summary).fix(setting, ["1s"])
    }
}
