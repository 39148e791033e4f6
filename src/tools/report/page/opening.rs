//! Chooses the moment and the period at which a page opens: the first failure, or else the worst damage.

use super::lanes::{Mark, MarkKind, fault_mark, micros_of};
use super::messages::micros;
use crate::charts::focus::{Focus, longest_wait};
use crate::format::{clock, duration, pluralize};
use crate::sections::timeline::{describe_interruptions, entries};
use serde::Serialize;
use std::cmp::Reverse;
use ts_rs::TS;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::distribution::Period;
use winstorm_scenario::metrics::{
    FaultSpan, LaneTone, LostName, OutagePhase, RunResult, Subject, TimeLane, ValueLoss, Violation,
};
use winstorm_scenario::{PerformsLookups, Plan};

/// The moment and period that a page shows first. Times are in microseconds.
#[derive(Serialize, TS)]
pub struct Opening {
    /// The moment that the map shows.
    pub at: u64,
    /// The start of the period that the timeline shows.
    pub from: u64,
    /// The end of that period.
    pub until: u64,
    /// The fault, storm or step that the period is about, if the run has one there.
    pub cause: Option<Mark>,
    /// The index of the cause among the run's faults, if it is a fault.
    #[serde(skip)]
    pub fault: Option<usize>,
    /// Sentences about the services that were interrupted, and the records that differed or were lost.
    losses: Vec<String>,
}

/// Returns the opening of the pages of `result`. The incident behind `metric` goes before any other.
pub(super) fn opening(result: &RunResult, plan: &Plan, metric: Option<&str>) -> Opening {
    let end = micros(SimTime::ZERO + result.sim_time);
    // A failure at the very end, such as that of a metric, says nothing about when things went wrong.
    let violations = result.expectations.iter().filter_map(|one| one.violation.as_ref());
    let failure = violations.filter(|one| micros(one.at) < end).min_by_key(|one| one.at);
    let chooser = Chooser { result, plan };
    let chosen = metric.and_then(|name| Focus::on_metric(result, name));
    let failure =
        failure.filter(|one| chosen.as_ref().is_none_or(|focus| focus.shows(one.at.as_secs_f64())));
    let on_failure = || Some(chooser.failure(failure?));
    let Some(mut focus) = chosen.or_else(on_failure).or_else(|| chooser.damage()) else {
        // By a third of a run, the network has usually started.
        let calm = micros_of((result.sim_time.as_secs_f64() / 3.0).floor());
        let at = plan.impact_since.map_or(calm, micros);
        return Opening { at, from: 0, until: end, cause: None, fault: None, losses: Vec::new() };
    };
    // The step that merely starts a service again is not what lost the change.
    let lost_edit = chooser.lost_edit(&focus, failure);
    if let Some(loss) = lost_edit {
        focus = chooser.last_step((loss.first, Some(loss.at)));
    }
    let (start, stop) = (micros_of(focus.cause.from), micros_of(focus.cause.until));
    let cause = match focus.fault {
        Some(index) => Some(fault_mark(&result.faults[index])),
        None if focus.cause.name.is_empty() => None,
        None => {
            let title = focus.cause.name.clone();
            Some(Mark { kind: MarkKind::Step, at: start, until: stop, title, fault: None })
        }
    };
    let (from, until) = (micros_of(focus.from).min(start), micros_of(focus.until));
    let last = if stop > start { stop.min(until) } else { until };
    let at = match failure {
        _ if lost_edit.is_some() => start,
        None => worst_moment(result, start, last),
        // The first lookup that fails is usually that of one victim among many.
        Some(one) if one.lookup.is_some() => worst_moment(result, micros(one.at), last),
        Some(one) => micros(one.at),
    };
    // A failure may be dated before the lookup that revealed it, or long after the recovery.
    let from = from.min(at);
    let until = until.max(at + (at - from) / 5 + 1).min(end);
    Opening {
        at,
        from,
        until,
        cause,
        fault: focus.fault,
        losses: losses(result, &focus, from, until),
    }
}

/// Finds the event that a page is about. A focus whose cause has no name is on harm without a known cause.
struct Chooser<'a> {
    result: &'a RunResult,
    plan: &'a Plan,
}

impl Chooser<'_> {
    fn failure(&self, failure: &Violation) -> Focus {
        let at = failure.at.as_secs_f64();
        if let Some(lookup) = &failure.lookup {
            let contains_lookup = |loss: &&LostName| {
                (loss.client, loss.name) == (lookup.client, lookup.name)
                    && (loss.from..loss.until.unwrap_or(SimTime::MAX)).contains(&lookup.started)
            };
            if let Some(loss) = self.result.activity.lost_names.iter().find(contains_lookup) {
                return self.loss(loss);
            }
        }
        let is_on_failure = |focus: &Focus| (focus.cause.from..=focus.until).contains(&at);
        let mut incidents = Focus::all(self.result).into_iter();
        incidents
            .find(|focus| focus.fault.is_some() && is_on_failure(focus))
            .unwrap_or_else(|| self.last_event((failure.at, Some(failure.at))))
    }

    /// Returns the loss of a change that a step made, if `focus` shows the loss and has no fault to blame.
    /// A `failure` at another time is about something else.
    fn lost_edit(&self, focus: &Focus, failure: Option<&Violation>) -> Option<&ValueLoss> {
        let values = self.result.activity.tracked_values.iter();
        values.filter_map(|value| value.loss.as_ref()).find(|loss| {
            focus.fault.is_none()
                && focus.shows(loss.at.as_secs_f64())
                && failure.is_none_or(|failure| failure.at == loss.at)
                && self.step_times().contains(&loss.first)
        })
    }

    /// Returns the focus for a run without a failure, unless nothing happened in it.
    fn damage(&self) -> Option<Focus> {
        let result = self.result;
        let is_about_storm = result.subject() == Some(Subject::Storm);
        let main_fault = match Focus::all(result).into_iter().next() {
            Some(storm) if is_about_storm && !result.storms.is_empty() => {
                return Some(storm);
            }
            Some(overload) if result.subject() == Some(Subject::Overload) => return Some(overload),
            // Hosts that merely boot are no storm.
            _ if is_about_storm && !result.faults.is_empty() => {
                Some(Focus::on_fault(result, result.main_fault()))
            }
            usual => usual.filter(|focus| focus.fault.is_some()),
        };
        let is_harmful = |focus: &Focus| {
            let mut services = result.interruptions.iter();
            focus.cause.harmed_lookups > 0
                || disagreement(result, focus).is_some()
                || services
                    .any(|service| !service.caused_by(&focus.cause, &result.faults).is_empty())
        };
        if main_fault.as_ref().is_some_and(is_harmful) {
            return main_fault;
        }
        if let Some(focus) = self.lost_name_resolution() {
            return Some(focus);
        }
        let losses = result.activity.lost_names.iter();
        if let Some(loss) =
            losses.min_by_key(|loss| Reverse(result.length_of(&(loss.from, loss.until))))
        {
            return Some(self.loss(loss));
        }
        let periods = result.interruptions.iter().flat_map(|service| &service.periods);
        let longest =
            periods.map(|&(period, _)| period).min_by_key(|one| Reverse(result.length_of(one)));
        let interruption = longest.filter(|period| !result.length_of(period).is_zero());
        let first_step = || Some(self.steps_at(*self.step_times().first()?));
        interruption.map(|period| self.last_event(period)).or(main_fault).or_else(first_step)
    }

    /// Returns the focus on a fault for the rest of which a program found no address of its running service.
    ///
    /// Caches hide such a fault for a while, so the last event before the outage merely reveals it.
    fn lost_name_resolution(&self) -> Option<Focus> {
        for outage in self.result.clients.iter().flat_map(|kind| &kind.outages) {
            let ended = outage.from + outage.length();
            let is_unresolved =
                outage.phases[OutagePhase::NameResolution as usize] * 2 > outage.length();
            // The phases before name resolution are those in which the service itself is out of reach.
            let was_running = outage.phases[..OutagePhase::NameResolution as usize]
                .iter()
                .all(|phase| phase.is_zero());
            let ends_within_outage = |fault: &FaultSpan| {
                let (from, until) = (outage.from.as_secs_f64(), ended.as_secs_f64());
                !fault.had_no_effect
                    && fault.from <= from
                    && from < fault.until
                    && (outage.is_open || fault.until <= until)
            };
            if is_unresolved
                && was_running
                && let Some(index) = self.result.faults.iter().rposition(ends_within_outage)
            {
                return Some(Focus::on_fault(self.result, index));
            }
        }
        None
    }

    /// Returns the focus on the fault that is charged with `loss`, or else on the last step before it.
    fn loss(&self, loss: &LostName) -> Focus {
        // Of several faults that caused the loss together, the last one set it off.
        let had_begun =
            |&&index: &&usize| self.result.faults[index].from <= loss.from.as_secs_f64();
        match loss.faults.iter().filter(had_begun).max().or(loss.faults.first()) {
            Some(&index) => Focus::on_fault(self.result, index),
            None => self.last_step((loss.from, loss.until)),
        }
    }

    /// Returns the focus on the last fault or step before `harm` began.
    fn last_event(&self, harm: Period) -> Focus {
        let (step, start) = (self.last_step(harm), harm.0.as_secs_f64());
        let is_earlier = |fault: &FaultSpan| fault.from <= start && !fault.had_no_effect;
        let fault = self.result.faults.iter().rposition(is_earlier);
        let is_last = |&index: &usize| {
            step.cause.name.is_empty() || self.result.faults[index].from >= step.cause.from
        };
        fault.filter(is_last).map_or(step, |index| Focus::on_fault(self.result, index))
    }

    /// Returns the focus on `harm` and on the last step before it, if there is one.
    fn last_step(&self, harm: Period) -> Focus {
        let end = self.result.sim_time.as_secs_f64();
        let step = self.step_times().range(..=harm.0).next_back().copied();
        let focus = match step {
            Some(at) => self.steps_at(at),
            None => Focus::on_step(self.result, harm.0.as_secs_f64(), String::new()),
        };
        let settled = harm.1.map_or(end, SimTime::as_secs_f64);
        let margin = ((settled - focus.cause.from) / 3.0).max(end / 100.0);
        let (from, until) = (focus.cause.from - margin / 2.0, settled + margin);
        Focus { from: from.max(0.0), until: until.min(end), ..focus }
    }

    /// Returns the times of the steps that change something, which a lookup does not.
    fn step_times(&self) -> SortedSet<SimTime> {
        let mut times = SortedSet::new();
        for (step, &time) in self.plan.steps.iter().zip(&self.result.step_times) {
            if !step.action.facts.has::<PerformsLookups>() {
                times.extend(time.filter(|&time| time <= SimTime::ZERO + self.result.sim_time));
            }
        }
        times
    }

    /// Returns the focus on all steps at the time `at`, since any of them may be the cause.
    fn steps_at(&self, at: SimTime) -> Focus {
        let at = at.as_secs_f64();
        let steps = entries(self.result).into_iter().filter(|entry| entry.step && entry.at == at);
        let title = match &Vec::from_iter(steps.map(|entry| entry.what))[..] {
            [first, _, _, rest @ ..] => format!("{first}, and {} other steps", rest.len() + 2),
            few => few.join("; "),
        };
        Focus::on_step(self.result, at, title)
    }
}

/// Describes the interruptions in which the fault of `focus` had a share. Without a fault, describes all
/// interruptions between `from` and `until`. Changes that were lost in that period follow the first of them.
fn losses(result: &RunResult, focus: &Focus, from: u64, until: u64) -> Vec<String> {
    let overlap = |(start, end): Period, other: Period| {
        other.1.is_none_or(|last| start <= last) && end.is_none_or(|end| other.0 < end)
    };
    let mut sentences = describe_interruptions(result, &|service| {
        let relevant = match focus.fault {
            Some(_) => service.caused_by(&focus.cause, &result.faults),
            None => vec![(SimTime(from * 1000), Some(SimTime(until * 1000)))],
        };
        let periods = service.periods.iter().map(|&(period, _)| period);
        periods.filter(|&period| relevant.iter().any(|&part| overlap(period, part))).collect()
    });
    sentences.extend(disagreement(result, focus));
    let start = micros_of(focus.cause.from);
    for value in result.activity.tracked_values.iter().rev() {
        let Some(loss) =
            value.loss.as_ref().filter(|loss| (start..=until).contains(&micros(loss.at)))
        else {
            continue;
        };
        let (changes, at) = (pluralize(loss.count, "change"), clock(loss.at.as_secs_f64()));
        let sentence = format!("{changes} to {} on {} lost at {at}", value.name, loss.host);
        sentences.insert(sentences.len().min(1), sentence);
    }
    if !result.storms.is_empty()
        && let Some((since, found)) = longest_wait(result)
        && since <= focus.until
        && focus.from <= found
    {
        sentences.push(format!(
            "Hosts could not be found for up to {} after booting",
            duration(found - since)
        ));
    }
    sentences
}

/// Says when the servers caught up that the fault of `focus` had separated, if they disagreed.
fn disagreement(result: &RunResult, focus: &Focus) -> Option<String> {
    if !focus.cause.separates_servers {
        return None;
    }
    let healed = focus.cause.until;
    let disagrees = |lane: &&TimeLane| {
        let span = lane.spans.iter().rfind(|(at, ..)| at.as_secs_f64() < healed);
        lane.host.is_some() && span.is_some_and(|&(_, tone, _)| tone == LaneTone::Diverged)
    };
    let lanes = result.lanes.iter().chain(&result.activity.other_lanes);
    let servers = match &Vec::from_iter(lanes.filter(disagrees))[..] {
        [] | [_] => return None,
        [one, other] => format!("Servers {} and {}", one.name, other.name),
        many => pluralize(many.len() as u64, "server"),
    };
    let recovery = focus.recoveries.first().map(|&index| &result.recoveries[index]);
    Some(match recovery.map(|recovery| recovery.period) {
        Some((from, Some(until))) if from < until => {
            let until = clock(until.as_secs_f64().floor());
            format!("{servers} had different records, and caught up at {until}")
        }
        _ => format!("{servers} had different records"),
    })
}

/// Returns a moment from `from` to `until` at which the lanes show the most damage.
fn worst_moment(result: &RunResult, from: u64, until: u64) -> u64 {
    let until = until.max(from);
    // The change of the damage at each time.
    let mut changes = SortedMap::from_iter([(from, 0), (until, 0)]);
    for lane in result.lanes.iter().chain(&result.activity.other_lanes) {
        let mut previous = 0;
        for (at, tone, text) in lane.spans.iter().take_while(|(at, ..)| micros(*at) < until) {
            let damage: i64 = match tone {
                // Two owners can corrupt data, which is worse than any number of outages.
                LaneTone::Troubled if lane.host.is_none() && text.is_split_brain() => 1 << 32,
                LaneTone::Troubled => 400,
                // Without its owner, a resource is out of service. A host may be off on purpose.
                LaneTone::Off if lane.host.is_none() => 400,
                LaneTone::Off | LaneTone::FailedOver => 100,
                // Servers also disagree for a while in a healthy network.
                LaneTone::Diverged => 1,
                LaneTone::On | LaneTone::Serving | LaneTone::Booting => 0,
            };
            if damage != previous {
                *changes.entry(micros(*at).max(from)).or_default() += damage - previous;
            }
            previous = damage;
        }
    }
    let changes = Vec::from_iter(changes);
    let (mut damage, mut worst, mut moment) = (0, -1, from);
    for pair in changes.windows(2) {
        let ((start, change), (next, _)) = (pair[0], pair[1]);
        damage += change;
        if damage > worst {
            (worst, moment) = (damage, round_time(start, next));
        }
    }
    moment
}

/// Returns a time early in the period from `from` to `until` that is easy to read.
fn round_time(from: u64, until: u64) -> u64 {
    let rounded = [60_000_000, 1_000_000, 1_000].map(|unit| (from + 1).next_multiple_of(unit));
    rounded.into_iter().find(|&time| time < until).unwrap_or(from)
}
