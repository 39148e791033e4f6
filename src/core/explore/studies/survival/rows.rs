//! Folds the cases of a survival table into rows, and puts the worst first.

use super::bench::Bench;
use super::judge::Judged;
use crate::studies::comparison::Outage;
use crate::studies::results::availability::Risk;
use crate::studies::results::survival::{CaseResult, Outcome, Section, SurvivalRow};
use std::cmp::Reverse;
use winstorm_base::sort_by_key;

/// The cases of one row, in the order of [`SurvivalRow::cases`].
pub(super) struct Fold {
    pub section: Section,
    pub cases: Vec<Judged>,
    pub risk: Option<Risk>,
}

impl Fold {
    pub(super) fn to_row(&self) -> SurvivalRow {
        let result = |judged: &Judged| CaseResult {
            case: judged.case,
            outcome: judged.shown(),
            stand_in: judged.stand_in,
        };
        let cases = self.cases.iter().map(result).collect();
        SurvivalRow { section: self.section, risk: self.risk.clone(), returns: Vec::new(), cases }
    }
}

/// Returns the rows in the order of the table. `cases` must begin with the single failures, in order.
pub(super) fn fold(cases: Vec<Judged>, bench: &Bench) -> Vec<Fold> {
    let sections = Vec::from_iter(cases.iter().map(|judged| section_of(judged, &cases)));
    let mut sorted = Vec::from_iter(sections.into_iter().zip(cases));
    // Patching is planned, and so has other remedies than a failure.
    let is_patching = |judged: &Judged| bench.failures[judged.case.first()].label.is_patching;
    sort_by_key(&mut sorted, |(section, judged)| {
        let outcome = judged.shown();
        let badness = (outcome.severity(), outcome.losses.len(), outcome.caveats.len());
        let place =
            (*section, *section == Section::Singles && is_patching(judged), outcome.is_outside);
        (place, Reverse(badness), judged.stand_in.is_some(), outcome.worst_if.len(), judged.case)
    });

    let mut folds: Vec<Fold> = Vec::new();
    for (section, judged) in sorted {
        let is_home = |fold: &&mut Fold| {
            fold.section == section
                && is_patching(&fold.cases[0]) == is_patching(&judged)
                && are_alike(&fold.cases[0].worst.outcome, &judged.worst.outcome)
        };
        match folds.iter_mut().find(is_home) {
            Some(fold) => fold.cases.push(judged),
            None => folds.push(Fold { section, cases: vec![judged], risk: None }),
        }
    }
    folds
}

/// Returns whether one row can describe both outcomes.
pub(super) fn are_alike(first: &Outcome, second: &Outcome) -> bool {
    let [first_code, second_code] =
        [first, second].map(|outcome| Some(&outcome.reason.as_ref()?.code));
    // A short outage is not materially longer than none, but a row must not hide it.
    let is_measured = |outage: &Outage| matches!(outage, Outage::Ended { .. });
    let mut outages = first.outages.iter().zip(&second.outages);
    first_code == second_code
        && first.is_outside == second.is_outside
        && first.operator == second.operator
        && first.caveats == second.caveats
        && first.losses == second.losses
        && outages.all(|(own, other)| own == other || is_measured(own) && is_measured(other))
        && !first.is_worse_than(second)
        && !second.is_worse_than(first)
}

fn section_of(judged: &Judged, all: &[Judged]) -> Section {
    let Some(second) = judged.case.second() else { return Section::Singles };
    let pair = &judged.worst.outcome;
    let is_worse_than = |failure: usize| {
        let alone = &all[failure].worst.outcome;
        pair.verdict >= alone.verdict && pair.is_worse_than(alone) || pair.has_bug && !alone.has_bug
    };
    if is_worse_than(judged.case.first()) && is_worse_than(second) {
        Section::WorsePairs
    } else {
        Section::OtherPairs
    }
}
