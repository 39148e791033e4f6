//! Chooses the incidents of a run: the parts that get an overview chart each, and on which a page opens.

use crate::format::pluralize;
use crate::sections::headline;
use std::cmp::Reverse;
use winstorm_base::{SimTime, sorted_by_key};
use winstorm_scenario::metrics::catalogue::HOSTS_FOUND;
use winstorm_scenario::metrics::cost::{FaultCost, Period};
use winstorm_scenario::metrics::faults::FAILOVER_TIME;
use winstorm_scenario::metrics::{
    EventOrigin, FaultSpan, Headline, Metric, Recovery, RunResult, Subject, ValueLoss,
};

/// The number of incidents above which only a headline figure or a lost change adds another.
const INCIDENTS_MAX: usize = 4;
/// The number of faults, and of interruptions, that are examined for further incidents, the worst first.
const CANDIDATES_MAX: usize = 32;
/// The factor by which a period may grow to show more, before its own event is too small to read.
const STRETCH_MAX: f64 = 3.0;
/// The length in seconds that is assumed for a shorter event, to show what surrounds it.
const LENGTH_MIN: f64 = 15.0;

/// An event, and a period that shows both the event and the recovery from it. Times are in seconds.
pub(crate) struct Focus {
    /// A fault of the run, or a storm or step that stands in for one. It has no name if it is unknown.
    pub cause: FaultSpan,
    /// The index of `cause` in [`RunResult::faults`], unless it is a storm or step.
    pub fault: Option<usize>,
    pub from: f64,
    pub until: f64,
    /// The recoveries from the fault, as indices into [`RunResult::recoveries`].
    pub recoveries: Vec<usize>,
    /// The question for which the period was chosen.
    pub subject: Option<Subject>,
    /// The figures that arose in the period, as indices into [`RunResult::headlines`].
    pub headlines: Vec<usize>,
}

impl Focus {
    /// Returns the incidents of a run: those of its headline figures, in their order, and then other harm
    /// that lies apart from them. A run without figures starts with its main fault, or else its first step.
    pub(crate) fn all(result: &RunResult) -> Vec<Focus> {
        let mut all: Vec<Focus> = Vec::new();
        let mut without_period = Vec::new();
        for (index, headline) in result.headlines.iter().enumerate() {
            let Some(focus) = Focus::on_headline(result, headline) else {
                if headline.subject == Subject::Availability {
                    without_period.push(index);
                }
                continue;
            };
            let is_zero = result.metric(&headline.metric).is_some_and(|metric| metric.max == 0.0);
            if let Some(same) = all.iter_mut().find(|other| other.can_share_chart(&focus)) {
                same.include(&focus);
                same.headlines.push(index);
            } else if !is_zero || all.is_empty() {
                all.push(Focus { headlines: vec![index], ..focus });
            }
        }

        let mut of_largest_loss = None;
        for loss in result.activity.tracked_values.iter().filter_map(|value| value.loss.as_ref()) {
            let place = add_loss(&mut all, result, loss);
            of_largest_loss.get_or_insert(place);
        }
        if all.is_empty() && !result.faults.is_empty() {
            all.push(Focus::on_fault(result, result.main_fault()));
        } else if all.is_empty()
            && let Some((at, what)) = steps(result).next()
        {
            all.push(Focus::on_step(result, at, what.into()));
        }
        // These figures count the lost changes of the whole run.
        if let Some(focus) = all.get_mut(of_largest_loss.unwrap_or(0)) {
            focus.headlines.extend(without_period);
        }
        add_other_harm(&mut all, result);
        all
    }

    /// Returns the focus on what gave a headline figure, or a metric of a fault, its largest value.
    /// Returns `None` for other metrics.
    pub(crate) fn on_metric(result: &RunResult, name: &str) -> Option<Focus> {
        match result.headlines.iter().find(|headline| headline.metric == name) {
            Some(headline) => Focus::on_headline(result, headline),
            None => Some(Focus::on_fault(result, fault_behind(result, name)?)),
        }
    }

    /// Returns the focus on what gave `headline` its value, if an overview can show that.
    fn on_headline(result: &RunResult, headline: &Headline) -> Option<Focus> {
        let on_fault = |index| Focus::on_fault_for(result, index, Some(headline.subject));
        match (headline.subject, headline.period) {
            // These figures have a chart of their own.
            (Subject::Browsing | Subject::Lag, _) => None,
            (Subject::Storm, _) => Focus::on_storm(result),
            (Subject::Overload, period) => Some(Focus::on_period(result, period?, Subject::Storm)),
            (Subject::Availability, period) => Some(Focus::on_outage(result, period?)),
            (Subject::Failover, Some(period)) => {
                let longest = result.metric(&headline.metric)?.max;
                let metrics = result.fault_metrics();
                let is_longest = |metric: &&Metric| {
                    FAILOVER_TIME.parts(&metric.name).is_some() && metric.max == longest
                };
                let (began, ended) = seconds(result, period);
                // Of a fault that repeats, the occurrence that overlaps the wait.
                let fault = result.faults.iter().zip(&metrics).position(|(fault, metrics)| {
                    fault.from <= ended && began <= fault.until && metrics.iter().any(is_longest)
                });
                let wait = Focus::on_period(result, period, Subject::Failover);
                let whole_fault = fault.or(wait.fault).map(on_fault);
                Some(whole_fault.filter(|focus| focus.shows(began)).unwrap_or(wait))
            }
            (Subject::Convergence, Some(period)) => {
                Some(Focus::on_period(result, period, Subject::Convergence))
            }
            (Subject::Failover | Subject::Convergence, None) => {
                fault_behind(result, &headline.metric).map(on_fault)
            }
        }
    }

    /// Returns the focus on an outage, and on the fault that is charged with most of it.
    fn on_outage(result: &RunResult, period: Period) -> Focus {
        let outage = Focus::on_period(result, period, Subject::Availability);
        let (began, ended) = seconds(result, period);
        let mut charged = outage.fault.filter(|_| outage.cause.from == began);
        if charged.is_none() {
            let mut most = 0.0;
            for (index, fault) in result.faults.iter().enumerate() {
                for part in interruptions_by(result, fault) {
                    let (from, until) = seconds(result, part);
                    let overlap = until.min(ended) - from.max(began);
                    if overlap > 0.0 && overlap >= most {
                        (most, charged) = (overlap, Some(index));
                    }
                }
            }
        }
        let Some(index) = charged else { return outage };
        let mut focus = Focus::on_fault_for(result, index, outage.subject);
        if outage.has_room_for(&focus) {
            focus.include(&outage);
            return focus;
        }
        Focus { from: outage.from, until: outage.until, ..focus }
    }

    /// Returns the focus on `period`. Its cause is the last fault or step before it that the focus shows.
    fn on_period(result: &RunResult, period: Period, subject: Subject) -> Focus {
        let (began, ended) = seconds(result, period);
        let length = (ended - began).max(LENGTH_MIN);
        let from = (began - length / 3.0).max(0.0);
        let until = (began + length * 1.5).min(result.sim_time.as_secs_f64());

        let step = steps(result).filter(|(at, _)| (from..=began).contains(at)).last();
        let fault = result.faults.iter().rposition(|fault| {
            let is_last = step.is_none_or(|(at, _)| at <= fault.from);
            is_last && fault.from <= began && from <= fault.until && !fault.had_no_effect
        });
        let (at, what) = step.unwrap_or((began, ""));
        let cause = fault.map_or(instant(at, what.into()), |index| result.faults[index].clone());
        Focus { fault, subject: Some(subject), ..Focus::new(cause, from, until) }
    }

    /// Returns the focus on the fault `index` of [`RunResult::faults`].
    pub(crate) fn on_fault(result: &RunResult, index: usize) -> Focus {
        let fault = &result.faults[index];
        let is_outage = result.subject() == Some(Subject::Availability)
            && interruptions_by(result, fault).next().is_some();
        let subject = if is_outage {
            Some(Subject::Availability)
        } else {
            fault.separates_servers.then_some(Subject::Convergence)
        };
        Focus::on_fault_for(result, index, subject)
    }

    /// Like [`Focus::on_fault`], with a period that suits `subject`.
    fn on_fault_for(result: &RunResult, index: usize, subject: Option<Subject>) -> Focus {
        let fault = &result.faults[index];
        let end = result.sim_time.as_secs_f64();
        let own = |&place: &usize| result.recoveries[place].fault == index;
        let recoveries = Vec::from_iter((0..result.recoveries.len()).filter(own));

        let (mut began, mut settled) = (fault.from, fault.until);
        for Recovery { period, missing_since, .. } in
            recoveries.iter().map(|&at| &result.recoveries[at])
        {
            let (_, until) = seconds(result, *period);
            settled = settled.max(until);
            // An earlier occurrence may have held up what the recovery waits for.
            let is_cause = |other: &&FaultSpan| {
                other.name == fault.name && missing_since.as_secs_f64() < other.until
            };
            if subject == Some(Subject::Convergence) {
                began =
                    result.faults.iter().find(is_cause).map_or(began, |own| own.from.min(began));
            }
        }
        // Without clients to show, the failover itself is of more interest than the end of the fault.
        let shows_end = match subject {
            Some(Subject::Availability) => false,
            Some(Subject::Convergence) => true,
            _ => !result.activity.lookups.is_empty(),
        };
        let recovered = match services_restored_at(result, fault) {
            Some(restored) if shows_end => restored.max(settled),
            Some(restored) => restored,
            None => settled,
        };

        // A fault that is over at once has no length to go by.
        let length_min = if fault.until > fault.from { LENGTH_MIN } else { end / 20.0 };
        let length = (recovered - began).max(length_min);
        let lengths_shown = if subject == Some(Subject::Convergence) { 1.3 } else { 2.0 };
        let from = (began - length / 3.0).max(0.0);
        let until = (began + length * lengths_shown).min(end);
        Focus { fault: Some(index), recoveries, subject, ..Focus::new(fault.clone(), from, until) }
    }

    /// Returns the focus on all that follows the step `what`.
    pub(crate) fn on_step(result: &RunResult, at: f64, what: String) -> Focus {
        let end = result.sim_time.as_secs_f64();
        Focus::new(instant(at, what), (at - (end - at) / 6.0).max(0.0), end)
    }

    /// Returns the focus on the storm in which a host waited longest to be found.
    fn on_storm(result: &RunResult) -> Option<Focus> {
        let (since, found) = longest_wait(result)?;
        let storm = result.storms.iter().rfind(|storm| storm.from.as_secs_f64() <= since);
        let fault = (storm.is_none() && !result.faults.is_empty()).then(|| result.main_fault());
        let cause = match (storm, fault) {
            (Some(storm), _) => FaultSpan {
                name: format!(
                    "{}: {} powered on",
                    storm.name,
                    pluralize(storm.hosts as u64, "host")
                ),
                from: storm.from.as_secs_f64(),
                until: (storm.from + storm.within).as_secs_f64(),
                ..FaultSpan::default()
            },
            (None, Some(index)) => result.faults[index].clone(),
            (None, None) => instant(since, String::new()),
        };

        // The slowest host need be neither the first nor the last.
        let counts = &result.series.iter().find(|series| series.chart == HOSTS_FOUND.id)?.points;
        let most = counts.iter().map(|&(_, count)| count).fold(0.0, f64::max);
        let reaches = |level: f64| {
            counts.iter().find(|&&(_, count)| count >= level).map_or(since, |&(at, _)| at)
        };
        let first = if cause.name.is_empty() { reaches(most / 10.0) } else { cause.from };
        let from = first.min(since);
        let until = found.max(cause.until).max(reaches(most * 0.99));

        let margin = ((until - from) / 8.0).max(5.0);
        let from = (from - margin).max(0.0);
        let until = (until + margin).min(result.sim_time.as_secs_f64());
        Some(Focus { fault, subject: Some(Subject::Storm), ..Focus::new(cause, from, until) })
    }

    fn new(cause: FaultSpan, from: f64, until: f64) -> Focus {
        Focus {
            cause,
            fault: None,
            from,
            until,
            recoveries: Vec::new(),
            subject: None,
            headlines: Vec::new(),
        }
    }

    /// Returns whether the time `at` is in the period.
    pub(crate) fn shows(&self, at: f64) -> bool {
        (self.from..=self.until).contains(&at)
    }

    /// Returns whether the event stays readable if the period grows to include that of `other`.
    fn has_room_for(&self, other: &Focus) -> bool {
        let both = self.until.max(other.until) - self.from.min(other.from);
        both <= STRETCH_MAX * (self.until - self.from)
    }

    fn can_share_chart(&self, other: &Focus) -> bool {
        // The chart of a storm has other panels.
        let has_storm = [self.subject, other.subject].contains(&Some(Subject::Storm));
        let is_alike =
            if has_storm { self.subject == other.subject } else { self.fault == other.fault };
        is_alike && self.has_room_for(other) && other.has_room_for(self)
    }

    fn include(&mut self, other: &Focus) {
        self.from = self.from.min(other.from);
        self.until = self.until.max(other.until);
    }
}

/// Returns the start and the end, in seconds, of the longest wait in a run that has a storm.
pub(crate) fn longest_wait(result: &RunResult) -> Option<(f64, f64)> {
    Some(seconds(result, headline::of_storm(result)?.period?))
}

/// Makes `all` show both the lost changes and their loss, and returns the index of the latter's incident.
fn add_loss(all: &mut Vec<Focus>, result: &RunResult, loss: &ValueLoss) -> usize {
    let on_period =
        |from: SimTime, until| Focus::on_period(result, (from, Some(until)), Subject::Availability);
    let mut add = |part: Focus, own: Focus| {
        let is_near = |focus: &Focus| focus.subject == part.subject && focus.has_room_for(&part);
        let place = all.iter().position(is_near).unwrap_or(all.len());
        if place == all.len() {
            all.push(own);
        }
        all[place].include(&part);
        place
    };
    // Changes are lost when a service starts, so the outage before that belongs to the incident.
    let periods = result.interruptions.iter().flat_map(|service| &service.periods);
    let outage = periods
        .map(|&(period, _)| period)
        .find(|&(from, until)| from <= loss.at && until.is_none_or(|until| loss.at <= until));
    let own = outage
        .map_or_else(|| on_period(loss.first, loss.at), |outage| Focus::on_outage(result, outage));
    let place = add(on_period(loss.at, loss.at), own);
    add(on_period(loss.first, loss.first), on_period(loss.first, loss.last));
    place
}

/// Adds the harmful faults and the interruptions that `all` does not show. One occurrence of a recurring
/// fault stands for the others.
fn add_other_harm(all: &mut Vec<Focus>, result: &RunResult) {
    let is_wanted = |all: &[Focus], at: f64| {
        all.len() < INCIDENTS_MAX && !all.iter().any(|focus| focus.shows(at))
    };
    let is_repeated = |all: &[Focus], cause: &FaultSpan| {
        all.iter().any(|focus| focus.cause.name == cause.name && focus.cause.from != cause.from)
    };
    for (index, cost) in result.faults_by_cost().into_iter().take(CANDIDATES_MAX) {
        let fault = &result.faults[index];
        let is_shown = all.iter().any(|focus| focus.fault == Some(index));
        if cost > FaultCost::default()
            && !is_shown
            && is_wanted(all, fault.from)
            && !is_repeated(all, fault)
        {
            all.push(Focus::on_fault(result, index));
        }
    }
    let periods = result.interruptions.iter().flat_map(|service| &service.periods);
    let periods = sorted_by_key(periods, |(period, _)| Reverse(result.length_of(period)));
    for &(period, _) in periods.into_iter().take(CANDIDATES_MAX) {
        let (began, ended) = seconds(result, period);
        if began < ended && is_wanted(all, began) {
            let focus = Focus::on_outage(result, period);
            if !focus.cause.name.is_empty() && !is_repeated(all, &focus.cause) {
                all.push(focus);
            }
        }
    }
}

/// Returns the index of the occurrence that stands for the metric `name` of a fault: the one from whose end
/// a recovery counts, or else the costliest.
fn fault_behind(result: &RunResult, name: &str) -> Option<usize> {
    if let Some(recovery) = result.recoveries.iter().find(|own| own.metric.name == name) {
        return Some(recovery.fault);
    }
    let metrics = result.fault_metrics();
    let mut by_cost = result.faults_by_cost().into_iter().map(|(index, _)| index);
    by_cost.find(|&index| metrics[index].iter().any(|metric| metric.name == name))
}

/// Returns the time by which each service is back from its longest interruption by `fault`, or
/// `None` if the fault interrupted no service.
fn services_restored_at(result: &RunResult, fault: &FaultSpan) -> Option<f64> {
    let ends = result.interruptions.iter().filter_map(|service| {
        let periods = service.caused_by(fault, &result.faults);
        let (_, until) = periods.iter().max_by_key(|period| result.length_of(period))?;
        Some(until.map_or(result.sim_time.as_secs_f64(), |until| until.as_secs_f64()))
    });
    ends.reduce(f64::max)
}

/// Returns the periods of all services that are charged to `fault`.
fn interruptions_by(result: &RunResult, fault: &FaultSpan) -> impl Iterator<Item = Period> {
    result.interruptions.iter().flat_map(|service| service.caused_by(fault, &result.faults))
}

/// Returns the time in seconds and the description of each step.
fn steps(result: &RunResult) -> impl Iterator<Item = (f64, &str)> {
    let steps = result.notable.iter().filter(|event| event.by == EventOrigin::Step);
    steps.map(|step| (step.at.as_secs_f64(), step.what.as_str()))
}

/// Returns a cause that is over at once.
fn instant(at: f64, name: String) -> FaultSpan {
    FaultSpan { name, from: at, until: at, ..FaultSpan::default() }
}

/// Returns the start and the end of `period` in seconds. An open period ends with the run.
fn seconds(result: &RunResult, period: Period) -> (f64, f64) {
    let (from, _) = period;
    (from.as_secs_f64(), (from + result.length_of(&period)).as_secs_f64())
}
