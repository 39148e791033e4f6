//! Gives the verdict on one expectation at the end of a run, and describes its violation.
//!
//! The recorded [`Evidence`] first yields a verdict of its own, which allows for `never` and for a
//! run that was cut short. [`Expectation::verdict`] then applies the rules on missing evidence. The
//! violation is derived last, because only a verdict that is still a failure has one.

use super::expectation::Expectation;
use super::signal::{FailedPeriod, Mode, Observation, Signal, VerdictWithDetail};
use super::tallies::{
    account_for_empty_windows, evaluate_intervals, evaluate_metric, evaluate_tallies,
    failed_interval,
};
use super::tracking::{Aggregate, Evidence, Tracking};
use crate::run::recording::formatting::describe_lookup;
use crate::run::schedule::Moments;
use winstorm_base::SimTime;
use winstorm_base::figures::pluralize;
use winstorm_scenario::metrics::{ExpectationResult, Metric, Verdict, Violation};
use winstorm_scenario::{
    CompletedLookup, ExpectKind, FailedLookup, MetricCondition, Offenders, Plan, View,
    hosts_by_name,
};
use winstorm_sim::HostId;

/// The run on which verdicts are given.
#[derive(Copy, Clone)]
pub(super) struct FinishedRun<'a> {
    /// The time at which the run stopped, which may precede its planned end.
    pub end: SimTime,
    pub metrics: &'a [Metric],
    pub view: &'a View<'a>,
}

/// The intervals of an [`Aggregate`] that count toward a verdict.
#[derive(Copy, Clone, PartialEq)]
enum Counted {
    All,
    /// The intervals that have ended, or whose value can no longer change.
    Settled,
}

impl Expectation {
    /// Returns the result of the expectation, without caveats.
    pub(super) fn result(&self, run: FinishedRun<'_>) -> ExpectationResult {
        let expect = &self.plan;
        let (mut verdict, mut detail) = self.verdict(run);
        if verdict == Verdict::Fail
            && let Some(final_state) = &expect.condition.final_state
        {
            detail += &format!("; {}", final_state(run.view));
        }
        if verdict == Verdict::Fail && expect.is_for_some_run() {
            verdict = Verdict::Inconclusive;
            detail += "; another seed may reach it, so only `winstorm sweep` can decide";
        }

        let violation = (verdict == Verdict::Fail).then(|| self.violation(run, &detail));
        // The verdict on an invariant quotes the violation, including its excuse.
        if let Some(Violation { invariant: None, excuse: Some(excuse), .. }) = &violation {
            detail += &format!(" ({excuse})");
        }

        ExpectationResult {
            name: expect.name.clone(),
            kind: expect.kind.keyword(),
            verdict,
            detail,
            caveats: Vec::new(),
            violation,
        }
    }

    /// Returns whether a trigger that fires later can overturn `verdict`, by moving the checked period.
    pub(super) fn is_provisional(&self, verdict: Verdict, moments: &Moments<'_>) -> bool {
        let (period, needs_whole_period) = match &self.plan.kind {
            ExpectKind::Goal { after, .. } => return moments.is_provisional(*after),
            ExpectKind::Always(period) | ExpectKind::Never(period) => {
                (period, verdict == Verdict::Pass)
            }
            ExpectKind::Reach(period) | ExpectKind::ReachInSomeRun(period) => {
                (period, verdict == Verdict::Fail)
            }
        };
        // A share or a total depends on the whole period, whatever the verdict is.
        let is_aggregate = matches!(self.evidence(), Evidence::Aggregate(_));
        moments.is_provisional(period.from)
            || moments.is_provisional(period.until) && (needs_whole_period || is_aggregate)
    }

    /// Returns whether the expectation has failed in `run`, and would fail however the run went on.
    pub(super) fn has_failed(&self, run: FinishedRun<'_>) -> bool {
        self.final_verdict(run) == Some(Verdict::Fail)
    }

    /// Returns whether the condition is as it should be at the end of `run`, and time alone cannot
    /// make the expectation fail.
    pub(super) fn is_at_rest(&self, run: FinishedRun<'_>) -> bool {
        let now = run.end;
        let verdict = self.final_verdict(run);
        if verdict == Some(Verdict::Pass) {
            return true;
        }
        if matches!(self.evidence(), Evidence::Signal(signal) if signal.is_wrong_now()) {
            return false;
        }
        if verdict == Some(Verdict::Fail) {
            return true;
        }
        let must_only_continue = matches!(self.mode, Mode::Always | Mode::Never);
        let has_begun = self.checked.intervals.iter().all(|&(from, _)| from < now);
        let holds_so_far = match self.evidence() {
            Evidence::Signal(signal) => signal.is_past_final(now),
            // Metrics are computed only at the end, and most depend on the length of the run.
            Evidence::Aggregate(Aggregate::Metric(_)) => false,
            Evidence::Aggregate(aggregate) => {
                self.evaluate(aggregate, Counted::All, run).0 != Verdict::Fail
            }
        };
        must_only_continue && has_begun && holds_so_far
    }

    /// Returns the verdict if the rest of the run cannot change it.
    fn final_verdict(&self, run: FinishedRun<'_>) -> Option<Verdict> {
        let is_final = match self.evidence() {
            Evidence::Signal(signal) => signal.is_past_final(run.end),
            Evidence::Aggregate(aggregate) => !matches!(aggregate, Aggregate::Metric(_)),
        };
        if !is_final || !self.awaits.is_empty() {
            return None;
        }
        let (verdict, _) = self.verdict(run);
        // A signal passes if some of its intervals do, although others are still open.
        let is_open =
            matches!(self.evidence(), Evidence::Signal(signal) if signal.may_still_fail(run.end));
        match verdict {
            Verdict::Pass if is_open => None,
            Verdict::Inconclusive => None,
            verdict => Some(verdict),
        }
    }

    fn evidence(&self) -> Evidence<'_> {
        self.tracking.evidence(&self.plan.condition.evaluation)
    }

    /// Returns the verdict on the condition, unless evidence is missing. The rules are in order of
    /// precedence: the first that applies decides.
    fn verdict(&self, run: FinishedRun<'_>) -> VerdictWithDetail {
        let FinishedRun { end, view, .. } = run;
        let (verdict, detail) = match self.evidence() {
            // A signal allows for `never` and for incomplete intervals itself.
            Evidence::Signal(signal) => signal.evaluate(end),
            Evidence::Aggregate(aggregate) => self.aggregate_verdict(aggregate, run),
        };
        let is_complete = self.until(view.plan) <= end;
        let about = &self.plan.condition.about;
        let were_never_on =
            !about.is_empty() && about.iter().all(|&host| view.hosts.first_up(host).is_none());

        match (verdict, self.lookup_shortfall()) {
            (_, Some(shortfall)) if is_complete => (Verdict::Fail, shortfall),
            // A failure stands, whatever evidence is missing.
            (Verdict::Fail, _) => (Verdict::Fail, detail),
            (_, Some(shortfall)) => {
                (Verdict::Inconclusive, format!("{shortfall} before the run ended at {end:#}"))
            }
            // The state before the step says nothing about the time after it.
            (Verdict::Pass, None) if !self.awaits.is_empty() => {
                (Verdict::Inconclusive, "the step never took effect".into())
            }
            (_, None) if were_never_on => {
                let hosts = hosts_by_name(view.plan, about);
                (Verdict::Inconclusive, format!("never powered on: {hosts}"))
            }
            (Verdict::Pass, None) if self.depends_on_overdue_lookups(end) => {
                let open = pluralize(self.overdue, "slow lookup");
                let detail = format!("{detail}, but {open} had not finished when the run ended");
                (Verdict::Inconclusive, detail)
            }
            (_, None) => (verdict, detail),
        }
    }

    /// Describes the number of lookups, if it is less than `lookups_min` requires.
    fn lookup_shortfall(&self) -> Option<String> {
        let seen = self.tracking.lookups();
        let least = self.plan.lookups_min.filter(|&least| seen < least)?;
        Some(match seen {
            0 => format!("no lookups (at least {least} required)"),
            _ => format!("only {} (at least {least} required)", pluralize(seen, "lookup")),
        })
    }

    /// Returns whether the lookups that are overdue at the `end` of the run can still violate the
    /// expectation.
    fn depends_on_overdue_lookups(&self, end: SimTime) -> bool {
        if self.overdue == 0 || self.mode != Mode::Always {
            return false;
        }
        let is_open = |&(from, until): &(SimTime, SimTime)| (from..=until).contains(&end);
        match self.evidence() {
            Evidence::Signal(signal) => signal.intervals.iter().any(is_open),
            Evidence::Aggregate(Aggregate::Tally(tally, windows)) => {
                windows.iter().any(|(window, counted)| {
                    is_open(&window) && !counted.holds_with_misses(tally, self.overdue)
                })
            }
            Evidence::Aggregate(Aggregate::Metric(_) | Aggregate::Intervals(..)) => false,
        }
    }

    /// Returns the verdict on `aggregate`. If the run was cut short, the verdict is inconclusive
    /// unless the rest of the run could not have changed it.
    fn aggregate_verdict(
        &self,
        aggregate: Aggregate<'_>,
        run: FinishedRun<'_>,
    ) -> VerdictWithDetail {
        let so_far = self.evaluate(aggregate, Counted::All, run);
        let (verdict, detail) = if let Aggregate::Tally(tally, windows) = aggregate
            && tally.window.is_some()
        {
            account_for_empty_windows(so_far, self.mode, windows)
        } else {
            so_far
        };
        let end = run.end;
        let until = self.until(run.view.plan);
        if until <= end || verdict == Verdict::Inconclusive {
            return (verdict, detail);
        }

        // One settled interval is enough for this verdict; the opposite needs all the intervals.
        let final_verdict = match self.mode {
            Mode::Always | Mode::Never => Verdict::Fail,
            Mode::Reach | Mode::Goal { .. } => Verdict::Pass,
        };
        let (settled_verdict, settled_detail) = self.evaluate(aggregate, Counted::Settled, run);
        if settled_verdict == final_verdict {
            return (settled_verdict, settled_detail);
        }
        (Verdict::Inconclusive, format!("{detail}, but the run ended at {end:#}, before {until:#}"))
    }

    /// Returns the verdict over the `counted` intervals of `aggregate`.
    fn evaluate(
        &self,
        aggregate: Aggregate<'_>,
        counted: Counted,
        run: FinishedRun<'_>,
    ) -> VerdictWithDetail {
        let FinishedRun { end, metrics, view } = run;
        let is_counted = |until: SimTime, holds: bool| {
            counted == Counted::All || until <= end || aggregate.is_final(holds)
        };
        let (of_condition, detail) = match aggregate {
            Aggregate::Tally(tally, windows) => {
                let mut windows = Vec::from_iter(windows.iter());
                windows.retain(|&((_, until), lookups)| is_counted(until, lookups.holds(tally)));
                evaluate_tallies(tally, self.mode, &windows, end)
            }
            Aggregate::Metric(metric) => {
                let (verdict, detail) = evaluate_metric(metric, self.mode, metrics);
                // A metric has no interval that could end before the run does.
                if is_counted(SimTime::MAX, verdict == Verdict::Pass) {
                    (verdict, detail)
                } else {
                    (Verdict::Inconclusive, detail)
                }
            }
            Aggregate::Intervals(condition, intervals) => {
                let mut intervals = intervals.to_vec();
                intervals.retain(|&(from, until)| {
                    let (holds, _) = (condition.evaluate)(view, (from, until.min(end)));
                    is_counted(until, holds)
                });
                evaluate_intervals(condition, self.mode, &intervals, view, end)
            }
        };
        (self.mode.verdict_from(of_condition), detail)
    }

    /// Returns the violation of an expectation that has failed with the verdict text `detail`.
    fn violation(&self, run: FinishedRun<'_>, detail: &str) -> Violation {
        let FinishedRun { end, view, .. } = run;
        let mut violation = self.recorded_violation(end, view).unwrap_or_else(|| {
            let period = self.failed_period(end, view);
            match self.violation_by_lookup(period.at, view) {
                // A `reach` fails over its whole interval, of which the lookup is only an example.
                Some(by_lookup) if self.mode == Mode::Reach => by_lookup.since(period.since),
                Some(by_lookup) => by_lookup,
                None => self.violation_by_state(period, view, detail),
            }
        });

        violation.condition = Some(self.plan.keyword);
        if violation.objects.is_empty() {
            violation.objects.clone_from(&self.plan.condition.objects);
        }
        violation
    }

    /// Returns the violation that an interval condition has recorded itself, if it has.
    fn recorded_violation(&self, end: SimTime, view: &View<'_>) -> Option<Violation> {
        let Tracking::Intervals(intervals) = &self.tracking else { return None };
        // The condition records only what made it false.
        if !self.mode.wanted_value() {
            return None;
        }
        let find = self.plan.condition.first_violation.as_ref()?;
        let mut begun = intervals.iter().filter(|&&(from, _)| from <= end);
        begun.find_map(|&(from, until)| find(view, (from, until.min(end))))
    }

    /// Returns the period in which the expectation failed. That is the whole run for a metric, and
    /// if there were too few lookups.
    fn failed_period(&self, end: SimTime, view: &View<'_>) -> FailedPeriod {
        let wanted = self.mode.wanted_value();
        let unobserved =
            |(since, at)| FailedPeriod { since, at, observation: Observation::default() };
        let period = match self.evidence() {
            Evidence::Signal(signal) => signal.first_violation(end),
            Evidence::Aggregate(Aggregate::Tally(tally, windows)) => windows
                .iter()
                .find(|(_, counted)| counted.all > 0 && counted.holds(tally) != wanted)
                .and_then(|((from, _), counted)| Some(unobserved((from, counted.changed_at?)))),
            Evidence::Aggregate(Aggregate::Intervals(condition, intervals)) => {
                failed_interval(condition, wanted, intervals, view, end).map(unobserved)
            }
            Evidence::Aggregate(Aggregate::Metric(metric)) => {
                let offenders = Some(subjects_of(metric, view.plan));
                let observation = Observation { offenders, ..Observation::default() };
                Some(FailedPeriod { since: SimTime::ZERO, at: end, observation })
            }
        };
        period.unwrap_or_else(|| unobserved((SimTime::ZERO, end)))
    }

    /// Returns the violation by the state observed in `period`. `detail` stands in for a missing
    /// description of the state.
    fn violation_by_state(&self, period: FailedPeriod, view: &View<'_>, detail: &str) -> Violation {
        let condition = &self.plan.condition;
        let FailedPeriod { since, at, observation } = period;
        let Observation { description, offenders, changed_by } = observation;
        let offenders = offenders.or_else(|| condition.offenders.as_ref().map(|find| find(view)));
        // The event of an unrelated host may merely be the first to reveal a change.
        let is_only_lead = offenders.is_none() && condition.about.is_empty();
        let changed_by = changed_by.filter(|host| is_only_lead || condition.about.contains(host));
        let violation = Violation::at(at, description.unwrap_or(detail.into())).since(since);
        match offenders {
            Some(Offenders { hosts, objects, excuse }) => {
                let violation = violation.with_hosts(hosts).with_hosts(changed_by);
                Violation { objects, excuse, ..violation }
            }
            None => violation.with_hosts(changed_by).with_hosts(condition.about.clone()),
        }
    }

    /// Returns the violation by the lookup that ended at `at`, if one violated the expectation.
    fn violation_by_lookup(&self, at: SimTime, view: &View<'_>) -> Option<Violation> {
        let suspect =
            self.suspect_lookups.iter().find(|suspect| suspect.ended.lookup.ended == at)?;
        let ended = CompletedLookup { found: &suspect.found, ..suspect.ended };
        let client = view.plan.name_of(HostId(ended.lookup.client));
        let description = format!("{client} {}", describe_lookup(&ended).description);
        Some(Violation::at(at, description).with_lookup(FailedLookup::from(&ended)))
    }

    /// Returns the last time that is relevant to the expectation.
    fn until(&self, plan: &Plan) -> SimTime {
        let last = match &self.tracking {
            Tracking::Signal(Signal { intervals, .. }) | Tracking::Intervals(intervals) => {
                intervals.iter().map(|&(_, until)| until).max()
            }
            Tracking::Tally(windows) => windows.iter().map(|((_, until), _)| until).max(),
            Tracking::Metric => Some(SimTime::ZERO + plan.duration),
        };
        last.unwrap_or(SimTime::ZERO)
    }
}

/// Returns the hosts and objects in the name of a metric, such as the server of `server.hub.pulls`.
fn subjects_of(metric: &MetricCondition, plan: &Plan) -> Offenders {
    let mut subjects = Offenders::default();
    let Some(definition) = metric.definition else { return subjects };
    let parts = definition.parts(&metric.name).unwrap_or_default();
    for (placeholder, part) in definition.placeholders().zip(parts) {
        match placeholder {
            "SERVER" | "HOST" => subjects.hosts.extend(plan.host(part)),
            "GROUP" | "NAME" => subjects.objects.push(part.to_string()),
            _ => {}
        }
    }
    subjects
}
