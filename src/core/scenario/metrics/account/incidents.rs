//! Divides the harm of a run into incidents, and measures an incident again in another run.

use super::news::{Headline, LOOKUP_FIGURES, Subject};
use crate::metrics::definition::Better;
use crate::metrics::distribution::Period;
use crate::metrics::{Amount, HarmKind, HarmLog, RunResult};
use serde::Serialize;
use std::cmp::Reverse;
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedSet, sort_by_key, unique_in_order};

/// How far an outage may move in a rerun, and still be the same one.
const SHIFT_MAX: SimDuration = SimDuration::from_mins(1);
/// The longest pause within an incident of [scattered](HarmKind::is_scattered) harm.
const PAUSE_MAX: SimDuration = SimDuration::from_mins(10);

/// A connected period of one kind of harm.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Incident {
    /// The kind of harm.
    pub kind: HarmKind,
    /// The [title of its log](HarmLog::title), or else the name of its metric or expectation.
    pub title: String,
    /// The name of the metric that measures it, if one does.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metric: Option<String>,
    /// The period. A figure that belongs to no particular time has the whole run.
    #[serde(rename = "period_ns")]
    pub period: Period,
    /// The size of the harm.
    pub amount: Amount,
    /// The number of interruptions that it consists of, or 1 for other harm.
    #[serde(skip)]
    pub times: u64,
    /// The faults that it needed, or `None` if that was not worked out.
    pub blame: Option<Blame>,
    /// The index of the expectation that it made fail, if it stands for that failure.
    #[serde(skip)]
    pub expectation: Option<usize>,
    /// The time in which the harm of a rerun counts as the same incident.
    #[serde(skip)]
    pub window: Range<SimTime>,
}

/// What the reruns of a seed without some of its faults have shown about an incident.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize)]
pub struct Blame {
    /// The smallest sets of faults without which the harm [falls](Amount::falls_to). A set of one is a
    /// *needed* fault. Empty if the incident needed no fault.
    pub needed: Vec<Relief>,
    /// The names of the faults without which the run has more harm of this kind. They are never charged.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub helpful: Vec<String>,
}

/// The outcome of leaving some faults, or a step, out of a run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Relief {
    /// Their labels.
    pub without: Vec<String>,
    /// The harm that remains.
    pub rest: Amount,
    /// Whether the expectation for which the incident stands fails nevertheless, for this or other harm.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub still_fails: bool,
}

impl Blame {
    /// Returns the names of the faults that are charged, each once.
    pub fn charged(&self) -> Vec<&str> {
        unique_in_order(self.needed.iter().flat_map(|own| &own.without).map(String::as_str))
    }
}

impl Incident {
    /// Returns whether reruns have charged the fault `name` with the incident.
    pub fn charges(&self, name: &str) -> bool {
        self.sets_with(name).next().is_some()
    }

    /// Returns those of the [needed](Blame::needed) sets that have the fault `name`.
    pub fn sets_with(&self, name: &str) -> impl Iterator<Item = &Relief> {
        let sets = self.blame.iter().flat_map(|blame| &blame.needed);
        sets.filter(move |set| set.without.iter().any(|own| own == name))
    }

    /// Adds the harm of `other`, which is of the same kind, and what remains of it without each set of faults
    /// that both needed.
    pub fn add(&mut self, other: &Incident) {
        self.amount = self.kind.combine(self.amount, other.amount);
        if self.kind == HarmKind::Interruption {
            self.times += other.times;
        }
        for own in self.blame.iter_mut().flat_map(|blame| &mut blame.needed) {
            for same in other.sets_with(&own.without[0]).filter(|set| set.without == own.without) {
                own.rest = self.kind.combine(own.rest, same.rest);
            }
        }
    }

    /// Returns whether reruns have shown that the incident needed no fault.
    pub fn needs_no_fault(&self) -> bool {
        self.blame.as_ref().is_some_and(|blame| blame.needed.is_empty())
    }

    /// Returns whether reruns have charged any fault with the incident.
    pub fn is_charged(&self) -> bool {
        self.blame.as_ref().is_some_and(|blame| !blame.needed.is_empty())
    }

    /// Returns the time after which no fault can have a part in the incident. A failure is dated by its
    /// first sign, but its verdict may rest on later harm too.
    pub fn horizon(&self) -> SimTime {
        if self.kind == HarmKind::Failure { self.window.end } else { self.end() }
    }

    /// Returns the end of the period, or [`SimTime::MAX`] if the run ended first.
    pub fn end(&self) -> SimTime {
        self.period.1.unwrap_or(SimTime::MAX)
    }

    fn new(kind: HarmKind, title: String, period: Period, amount: Amount) -> Incident {
        let window = SimTime::ZERO..SimTime::MAX;
        let (metric, blame, expectation) = (None, None, None);
        Incident { kind, title, metric, period, amount, times: 1, blame, expectation, window }
    }
}

impl RunResult {
    /// Returns the harm of `incident` that remains in `rerun`, if the incident goes or falls there.
    pub fn relief_in(&self, rerun: &RunResult, incident: &Incident) -> Option<Amount> {
        let is_gone = incident.expectation.is_some_and(|index| self.is_failure_gone(index, rerun));
        let rest = match incident.expectation {
            Some(index) if incident.kind == HarmKind::Failure && !is_gone => {
                // A rerun names only its first violation, which may be an unrelated one.
                let own = self.expectations[index].violation.as_ref()?;
                let other = self.violation_in(index, rerun)?;
                other.harm.filter(|_| own.at <= other.until && other.at <= own.until)?
            }
            _ => rerun.harm_like(incident, &incident.window),
        };
        (is_gone || incident.amount.falls_to(rest)).then_some(rest)
    }

    /// Returns whether `rerun` has clearly more harm than this run, of the kind that `incident` has.
    pub fn is_better_than(&self, rerun: &RunResult, incident: &Incident) -> bool {
        let [own, other] =
            [self, rerun].map(|run| run.harm_like(incident, &(SimTime::ZERO..SimTime::MAX)));
        other.falls_to(own)
    }

    /// Returns the incident that gave the metric `name` its worst value, without its blame. Returns `None`
    /// if that value is no harm.
    pub fn incident_of_metric(&self, name: &str) -> Option<Incident> {
        let Some(log) = self.log_of_lengths(name) else { return figure(self, name, None) };
        worst(join(of_log(self, log, &cuts(self))).into_iter())
    }

    /// Returns the incident that made the expectation `index` fail, without its blame.
    pub fn incident_of_failure(&self, index: usize) -> Option<Incident> {
        let violation = self.expectations[index].violation.as_ref()?;
        let period = (violation.since, Some(violation.at));
        let measured = violation.metric.as_deref().and_then(|name| {
            let Some(log) = self.log_of_lengths(name) else { return figure(self, name, None) };
            let all = join(of_log(self, log, &cuts(self))).into_iter();
            let until = violation.covers_until.unwrap_or(violation.at);
            worst(all.filter(|own| own.period.0 <= until && violation.since <= own.end()))
        });
        let title = self.expectations[index].title();
        let plain = || Incident {
            window: SimTime::ZERO..violation.until,
            ..Incident::new(
                HarmKind::Failure,
                title,
                period,
                violation.harm.unwrap_or(Amount::Count(1)),
            )
        };
        Some(Incident { expectation: Some(index), ..measured.unwrap_or_else(plain) })
    }

    /// Returns the log whose longest period is the worst value of the metric `name`. A figure that sums up
    /// its log has none, because a limit on it concerns all incidents together.
    fn log_of_lengths(&self, name: &str) -> Option<&HarmLog> {
        let mut logs = self.measured.harm.iter();
        logs.find(|log| log.metric.as_deref() == Some(name) && log.kind != HarmKind::Figure)
    }

    /// Returns the harm that this run has within `time`, of the kind that `incident` of another run has.
    fn harm_like(&self, incident: &Incident, time: &Range<SimTime>) -> Amount {
        let amount = match self.measured.harm.iter().find(|log| log.title == incident.title) {
            Some(log) => log.within(time),
            None if incident.kind == HarmKind::Figure => figure_of(self, &incident.title),
            None => None,
        };
        amount.unwrap_or(incident.amount.with_value(0))
    }
}

/// Returns the incidents of `result`, the worst first. Scattered harm is divided wherever a fault begins or
/// ends, so that each part can get its own blame.
pub(super) fn all(result: &RunResult) -> Vec<Incident> {
    let cuts = cuts(result);
    let mut all =
        Vec::from_iter(result.measured.harm.iter().flat_map(|log| of_log(result, log, &cuts)));
    all.extend(result.measured.harm.iter().flat_map(undone_edits));
    for recovery in &result.measured.recoveries {
        let amount = Amount::Time(result.length_of(&recovery.period));
        all.extend(of_figure(&recovery.metric.name, recovery.period, amount));
    }
    let logged = SortedSet::from_iter(result.measured.harm.iter().flat_map(|log| &log.metric));
    for headline in &result.measured.proposed_headlines {
        // The lag leads only in a run whose faults have done no harm.
        if !logged.contains(&headline.metric) && headline.subject != Subject::Lag {
            all.extend(figure(result, &headline.metric, headline.period));
        }
    }
    sort_by_key(&mut all, |incident| (incident.kind, Reverse(incident.amount)));
    all
}

/// Joins the neighboring parts of scattered harm that have the same blame. Returns the worst incident first.
pub(super) fn join(mut parts: Vec<Incident>) -> Vec<Incident> {
    let sets = |incident: &Incident| {
        let blame = incident.blame.as_ref()?;
        Some(Vec::from_iter(blame.needed.iter().map(|set| set.without.clone())))
    };
    sort_by_key(&mut parts, |part| (part.kind, part.title.clone(), part.period.0));
    parts.dedup_by(|next, joined| {
        let is_same = joined.kind.is_scattered()
            && joined.title == next.title
            && joined.window.end == next.window.start
            && sets(joined) == sets(next);
        if is_same {
            (joined.period.1, joined.window.end) = (next.period.1, next.window.end);
            joined.add(next);
        }
        is_same
    });
    sort_by_key(&mut parts, |incident| (incident.kind, Reverse(incident.amount)));
    parts
}

/// Returns the incident among `all` that gave `headline` its value.
pub(super) fn behind<'a>(all: &'a [Incident], headline: &Headline) -> Option<&'a Incident> {
    all.iter().find(|own| {
        let has_period = |(from, _): Period| own.period.0 <= from && from <= own.end();
        if LOOKUP_FIGURES.contains(&(own.kind, &headline.metric)) {
            return headline.period == Some(own.period);
        }
        own.metric.as_ref() == Some(&headline.metric) && headline.period.is_none_or(has_period)
    })
}

/// Returns the worst of the incidents of one log. Of equal outages that is the last, as in verdicts.
fn worst(all: impl Iterator<Item = Incident>) -> Option<Incident> {
    all.reduce(|worst, next| {
        let is_as_bad = next.amount == worst.amount && !next.kind.is_scattered();
        if next.amount > worst.amount || is_as_bad { next } else { worst }
    })
}

/// Returns the first start and the last end of each fault.
fn cuts(result: &RunResult) -> SortedSet<SimTime> {
    let mut cuts = Vec::new();
    for occurrences in result.occurrences_by_fault() {
        let (first, last) = (occurrences[0], occurrences[occurrences.len() - 1]);
        cuts.extend([result.faults[first].from, result.faults[last].until]);
    }
    cuts.into_iter().collect()
}

/// Returns the incidents of `log`, in order of time.
fn of_log(result: &RunResult, log: &HarmLog, cuts: &SortedSet<SimTime>) -> Vec<Incident> {
    let is_scattered = log.kind.is_scattered();
    let mut all: Vec<Incident> = Vec::new();
    for spell in &log.spells {
        let Range { start, end } = spell.time;
        let until =
            (end <= SimTime::ZERO + result.sim_time + SimDuration::from_secs(1)).then_some(end);
        if let Some(last) = all.last_mut()
            && is_scattered
            && start.since(last.end()) < PAUSE_MAX
            && cuts.range(last.period.0 + SimDuration(1)..=start).next().is_none()
        {
            last.period.1 = until;
            last.amount = log.kind.combine(last.amount, spell.amount);
        } else {
            let incident = Incident::new(log.kind, log.title.clone(), (start, until), spell.amount);
            all.push(Incident { metric: log.metric.clone(), ..incident });
        }
    }

    // No two windows overlap, so each holds exactly the harm of its own incident.
    let margin = if is_scattered { PAUSE_MAX / 2 } else { SHIFT_MAX };
    for index in 0..all.len() {
        let (from, until) = (all[index].period.0, all[index].end());
        let mut window =
            SimTime(from.0.saturating_sub(margin.0))..SimTime(until.0.saturating_add(margin.0));
        if let Some(earlier) = all[..index].last_mut()
            && window.start < earlier.window.end
        {
            // Lookups are counted by the second, which must not be divided.
            let half = SimDuration::from_secs(from.since(earlier.end()).secs() / 2);
            (earlier.window.end, window.start) = (earlier.end() + half, earlier.end() + half);
        }
        all[index].window = window;
        if log.kind == HarmKind::Interruption {
            let before = |at| log.periods.partition_point(|&(start, _)| start < at) as u64;
            all[index].times = before(until) - before(from);
        }
    }
    all
}

/// Returns the incidents of the undone edits in `log`. Their blame is known without a rerun.
fn undone_edits(log: &HarmLog) -> impl Iterator<Item = Incident> {
    log.lost_changes.iter().filter(|loss| loss.is_undone_edit).map(|loss| {
        let period = (loss.at, Some(loss.at + SimDuration(1)));
        Incident {
            metric: log.metric.clone(),
            blame: Some(Blame::default()),
            ..Incident::new(log.kind, log.title.clone(), period, Amount::Count(loss.count))
        }
    })
}

/// Returns the incident of the metric `name`, unless its value is no harm.
fn figure(result: &RunResult, name: &str, period: Option<Period>) -> Option<Incident> {
    let recovery = result.measured.recoveries.iter().find(|own| own.metric.name == name);
    let whole_run = (SimTime::ZERO, Some(SimTime::ZERO + result.sim_time));
    let period = period.or(recovery.map(|own| own.period)).unwrap_or(whole_run);
    of_figure(name, period, figure_of(result, name)?)
}

fn of_figure(name: &str, period: Period, amount: Amount) -> Option<Incident> {
    let incident = Incident::new(HarmKind::Figure, name.into(), period, amount);
    (!amount.is_zero()).then(|| Incident { metric: Some(name.into()), ..incident })
}

/// Returns the harm that the worst value of the metric `name` stands for, if it has one.
fn figure_of(result: &RunResult, name: &str) -> Option<Amount> {
    let metric = result.metric(name)?;
    let scaled = |value: f64, factor: f64| (value * factor).round() as u64;
    match (result.catalogue.find(name)?.better, metric.unit.as_str()) {
        (Better::Less, "s") => Some(Amount::Time(SimDuration(scaled(metric.max, 1e9)))),
        (Better::Less, "%") => Some(Amount::Share(scaled(metric.max, 1e4))),
        (Better::Less, _) => Some(Amount::Count(scaled(metric.max, 1.0))),
        (Better::More, "%") => Some(Amount::Share(scaled(100.0 - metric.min, 1e4))),
        (Better::More | Better::Neither, _) => None,
    }
}
