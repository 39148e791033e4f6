//! Compares the verdicts and the main figures of two runs, and words the differences as caveats.

use super::{Effects, choice_of};
use crate::run::verdicts::caveats::mark_metric;
use crate::studies::comparison::{Difference, Figure, Figures, Outage, compare};
use crate::studies::weighing::Weighed;
use std::cmp::Reverse;
use winstorm_base::figures::{metric_value, pluralize};
use winstorm_base::{SimDuration, SortedMap, SortedSet, sort_by_key, sorted_by_key};
use winstorm_scenario::metrics::{Caveat, CaveatKind, Metric, RunResult, Verdict};
use winstorm_scenario::{Assumption, Plan};

/// A verdict or figure that an alternative changes.
pub(super) struct Change {
    pub difference: Difference<Subject>,
    /// The subject as reports name it.
    title: String,
    /// The words that follow the title, such as `fails` or `would be at least 10 min`.
    predicate: String,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject {
    /// An expectation or invariant, by its title.
    Verdict(String),
    /// A metric, by its name.
    Metric(String),
}

/// Returns what differs materially in the run `other`, the most important first.
pub(super) fn changes(own: &RunResult, other: &RunResult) -> Vec<Change> {
    let mut changes = Vec::new();
    for difference in compare(&figures(own, other), &figures(other, own)) {
        let (title, metric) = match &difference.subject {
            Subject::Verdict(title) => (format!("\"{title}\""), None),
            Subject::Metric(name) => (metric_title(other, name), other.metric(name)),
        };
        let predicate = match (difference.after, metric) {
            (Figure::Verdict(Verdict::Pass), _) => "passes".into(),
            (Figure::Verdict(Verdict::Inconclusive), _) => "is inconclusive".into(),
            (Figure::Verdict(Verdict::Fail), _) => "fails".into(),
            (Figure::Outage(Outage::Endless), _) => "lasts for the whole run".into(),
            (_, None) => "would be none".into(),
            (_, Some(metric)) => {
                let bound = if metric.is_lower_bound { "at least " } else { "" };
                format!("would be {bound}{}", metric_value(metric.max, &metric.unit))
            }
        };
        changes.push(Change { difference, title, predicate });
    }
    sorted_by_key(changes, |change| (change.kind(), Reverse(change.difference.after)))
}

/// A main figure that is materially worse in another run.
pub(crate) struct WorseFigure {
    /// A clause with the figure's title and its value in that run.
    pub clause: String,
    /// Whether the harm lasts to the end of that run, but not of the original one.
    pub has_become_endless: bool,
}

/// Returns the main figures that are materially worse in the run `other`.
pub(crate) fn worse_figures(own: &RunResult, other: &RunResult) -> Vec<WorseFigure> {
    let mut worse = Vec::new();
    for change in changes(own, other) {
        if let Subject::Metric(name) = &change.difference.subject
            && change.difference.is_worse()
        {
            let has_become_endless = is_endless(other, name) && !is_endless(own, name);
            worse.push(WorseFigure { clause: change.describe(), has_become_endless });
        }
    }
    worse
}

/// Returns whether the harm that the metric `name` measures has not been seen to end in `run`. The figure is
/// exact if an earlier period was longer.
fn is_endless(run: &RunResult, name: &str) -> bool {
    let logs = run.measured.harm.iter().filter(|log| log.metric.as_deref() == Some(name));
    let mut periods = logs.flat_map(|log| &log.periods);
    run.metric(name).is_some_and(|metric| metric.is_lower_bound)
        || periods.any(|(_, until)| until.is_none())
}

/// Marks the verdicts and metrics of `result` that the `tried` alternatives of `assumptions` change. Returns
/// a caveat for each such alternative, the most important first.
pub(super) fn mark<Kept>(
    plan: &Plan,
    result: &mut RunResult,
    assumptions: &[Assumption],
    tried: &[Weighed<'_, Effects<Kept>>],
) -> Vec<Caveat> {
    let mut doubts: SortedMap<&Subject, SortedSet<&str>> = SortedMap::new();
    let mut ranked = Vec::new();
    for weighed in tried {
        let mut changes = Vec::from_iter(&weighed.outcome.figures);
        // The combination of guesses comes last, and adds nothing to what one of them changes by itself.
        if !changes.is_empty()
            && choice_of(plan, assumptions, &weighed.alternative.variation).len() > 1
        {
            let of_guesses =
                tried.iter().take(tried.len() - 1).flat_map(|single| &single.outcome.figures);
            changes.retain(|change| of_guesses.clone().all(|known| !known.covers(change)));
        }
        let Some((first, rest)) = changes.split_first() else { continue };

        let titles = titles(result);
        let mut of_verdicts = SortedSet::new();
        for Change { difference, predicate, .. } in &changes {
            doubts.entry(&difference.subject).or_default().insert(&weighed.assumption.subject);
            if let Some(index) = titles.iter().position(|title| *title == difference.subject) {
                let caveat = weighed.caveat(predicate);
                result.expectations[index].add_caveat(&caveat);
                of_verdicts.insert(caveat);
            }
        }
        let caveat = Caveat {
            kind: first.kind(),
            condition: weighed.alternative.variation.label.clone(),
            text: weighed.caveat(&first.describe()),
            also: rest.iter().map(|change| change.describe()).collect(),
            of_verdicts: of_verdicts.into_iter().collect(),
        };
        ranked.push((caveat, first.difference.after));
    }

    for (subject, doubts) in doubts {
        let Subject::Metric(name) = subject else { continue };
        // A mark is repeated in headings and charts, so it must be short.
        let mark = format!("depends on {}", pluralize(doubts.len() as u64, "assumption"));
        mark_metric(&mut result.doubts.metric_caveats, name, &mark);
    }
    sort_by_key(&mut ranked, |(caveat, figure)| (caveat.kind, Reverse(*figure)));
    ranked.into_iter().map(|(caveat, _)| caveat).collect()
}

impl Change {
    fn kind(&self) -> CaveatKind {
        match (&self.difference.subject, self.difference.is_worse()) {
            (Subject::Verdict(_), true) => CaveatKind::WorseVerdict,
            (Subject::Verdict(_), false) => CaveatKind::BetterVerdict,
            (Subject::Metric(_), true) => CaveatKind::WorseFigure,
            (Subject::Metric(_), false) => CaveatKind::BetterFigure,
        }
    }

    /// Returns whether `other` changes the same subject to about the same value.
    fn covers(&self, other: &Change) -> bool {
        let [own, others] =
            [self, other].map(|change| Figures::from_iter([((), change.difference.after)]));
        self.difference.subject == other.difference.subject && compare(&own, &others).is_empty()
    }

    fn describe(&self) -> String {
        format!("{} {}", self.title, self.predicate)
    }
}

/// Returns the figures of `run`, including those that only its `counterpart` reports prominently.
fn figures(run: &RunResult, counterpart: &RunResult) -> Figures<Subject> {
    let mut figures = Figures::new();
    // A built-in invariant has a result only if it is violated.
    for (title, outcome) in titles(counterpart).into_iter().zip(&counterpart.expectations) {
        if outcome.violation.as_ref().is_some_and(|violation| violation.invariant.is_some()) {
            figures.insert(title, Figure::Verdict(Verdict::Pass));
        }
    }
    for (title, outcome) in titles(run).into_iter().zip(&run.expectations) {
        figures.insert(title, Figure::Verdict(outcome.verdict));
    }

    let headlines = run
        .account
        .headlines
        .iter()
        .chain(&counterpart.account.headlines)
        .map(|headline| &headline.metric);
    let downtimes = run.measured.services.iter().map(|service| &service.downtime_metric);
    let outages = run.measured.clients.iter().map(|kind| &kind.outage_metric);
    for name in headlines.chain(downtimes).chain(outages) {
        if let Some(metric) =
            run.metrics.iter().chain(&run.zeros).find(|metric| metric.name == *name)
        {
            figures.insert(Subject::Metric(name.clone()), figure_of(metric));
        }
    }
    for service in &run.measured.services {
        let subject = Subject::Metric(service.downtime_metric.clone());
        let mut of_cluster =
            run.measured.services.iter().filter(|other| other.cluster == service.cluster);
        if service.is_built_in && of_cluster.any(|other| !other.is_built_in) {
            // Clients do not use the cluster's own group.
            figures.remove(&subject);
        } else if service.first_served.is_none() {
            figures.insert(subject, Figure::Outage(Outage::Endless));
        }
    }
    figures
}

fn figure_of(metric: &Metric) -> Figure {
    if metric.unit == "s" {
        Figure::Outage(Outage::of(SimDuration((metric.max * 1e9).round() as u64)))
    } else {
        Figure::Count(metric.max as u64)
    }
}

/// Returns the subject of each expectation of `run`. An alternative may add or remove expectations.
fn titles(run: &RunResult) -> Vec<Subject> {
    run.expectations.iter().map(|outcome| Subject::Verdict(outcome.title())).collect()
}

fn metric_title(run: &RunResult, name: &str) -> String {
    let definition = run.catalogue.find(name).expect("a recorded metric is defined");
    let title = || definition.title_for(&definition.parts(name).unwrap_or_default());
    run.labels.get(name).cloned().unwrap_or_else(title)
}
