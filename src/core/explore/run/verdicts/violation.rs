//! Finds the time, hosts and objects of a failed expectation, from which `why` and `shrink` start.

use super::expectation::Expectation;
use super::outcome::FinishedRun;
use super::signal::{FailedPeriod, Mode, Observation};
use super::tallies::failed_interval;
use super::tracking::{Aggregate, Evidence, Tracking};
use crate::run::recording::formatting::describe_lookup;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::{Amount, Violation};
use winstorm_scenario::{
    CompletedLookup, CoversIncidents, ExpectKind, FailedLookup, MetricCondition, Moment, Offenders,
    Plan, View,
};
use winstorm_sim::HostId;

impl Expectation {
    /// Returns the violation of an expectation that has failed with the verdict text `detail`.
    ///
    /// The most specific source wins: the condition's own record, which may name an invariant; then
    /// a lookup, which `why` can follow; then the state, which is always available.
    pub(super) fn violation(&self, run: FinishedRun<'_>, detail: &str) -> Violation {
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

        let (until, harm) = self.extent(violation.at, end);
        (violation.until, violation.harm) = (until.max(violation.at), harm);
        violation.condition = Some(self.plan.keyword);
        violation.metric = self.plan.limited_metric();
        if let ExpectKind::Always(period) = &self.plan.kind
            && self.plan.condition.facts.has::<CoversIncidents>()
        {
            let until = if let Moment::At(until) = period.until { until.min(end) } else { end };
            (violation.until, violation.covers_until) = (until, Some(until));
        }
        if violation.objects.is_empty() {
            violation.objects.clone_from(&self.plan.condition.objects);
        }
        violation
    }

    /// Returns the [end](Violation::until) and the [size](Violation::harm) of the violation at `at`.
    fn extent(&self, at: SimTime, end: SimTime) -> (SimTime, Option<Amount>) {
        match self.evidence() {
            Evidence::Signal(signal) => signal.extent_of_violation(at, end),
            Evidence::Aggregate(Aggregate::Tally(tally, windows)) => {
                let wanted = self.mode.wanted_value();
                let is_limit = matches!(self.mode, Mode::Always | Mode::Never);
                match windows.first_failing(tally, wanted).filter(|_| is_limit) {
                    Some(((_, until), counted)) => (until.min(end), counted.against(tally, wanted)),
                    None => (end, None),
                }
            }
            Evidence::Aggregate(_) => (at, None),
        }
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
                .first_failing(tally, wanted)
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
        // The world has moved on since the failure, so its final state is only a fallback.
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
}

/// Returns the hosts and objects in the name of a metric, such as the server of `server.hub.pulls`.
pub(crate) fn subjects_of(metric: &MetricCondition, plan: &Plan) -> Offenders {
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
