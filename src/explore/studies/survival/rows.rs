//! Folds the trials of a survival table into rows, and puts the worst first.

use super::bench::Trial;
use crate::studies::results::survival::{Outage, Outcome, Section};
use std::cmp::Reverse;
use winstorm_base::{sort_by_key, sorted_by_key};

/// The trials of one row, the worst first.
pub(super) struct Fold {
    pub section: Section,
    pub trials: Vec<Trial>,
}

/// Returns the rows in the order of the table. `trials` must begin with the single failures, in order.
pub(super) fn fold(trials: Vec<Trial>) -> Vec<Fold> {
    let sections = Vec::from_iter(trials.iter().map(|trial| section_of(trial, &trials)));
    let mut sorted = Vec::from_iter(sections.into_iter().zip(trials));
    sort_by_key(&mut sorted, |(section, Trial { outcome, .. })| {
        let worst_first = sorted_by_key(outcome.outages(), |&outage| Reverse(outage));
        (*section, Reverse((outcome.verdict, worst_first, outcome.caveats.len())))
    });

    let mut folds: Vec<Fold> = Vec::new();
    for (section, trial) in sorted {
        let is_home = |fold: &&mut Fold| {
            fold.section == section && are_alike(&fold.trials[0].outcome, &trial.outcome)
        };
        match folds.iter_mut().find(is_home) {
            Some(fold) => fold.trials.push(trial),
            None => folds.push(Fold { section, trials: vec![trial] }),
        }
    }
    folds
}

/// Returns whether one row can describe both outcomes.
pub(super) fn are_alike(first: &Outcome, second: &Outcome) -> bool {
    let code = |outcome: &Outcome| outcome.reason.as_ref().map(|reason| reason.code);
    // A short outage is not materially longer than none, but a row must not hide it.
    let is_measured = |outage| matches!(outage, Outage::Ended { .. });
    let mut outages = first.outages().zip(second.outages());
    first.verdict == second.verdict
        && code(first) == code(second)
        && first.operator == second.operator
        && first.caveats == second.caveats
        && first.has_outages_like(second)
        && outages.all(|(own, other)| own == other || is_measured(own) && is_measured(other))
}

fn section_of(trial: &Trial, all: &[Trial]) -> Section {
    let Some(second) = trial.case.second() else { return Section::Singles };
    let pair = &trial.outcome;
    let is_worse_than = |failure: usize| {
        let alone = &all[failure].outcome;
        pair.verdict > alone.verdict
            || pair.verdict == alone.verdict && pair.longer_outage(alone).is_some()
            || pair.has_bug && !alone.has_bug
    };
    if is_worse_than(trial.case.first()) && is_worse_than(second) {
        Section::WorsePairs
    } else {
        Section::OtherPairs
    }
}
