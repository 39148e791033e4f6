//! Gives the rows of a table their minutes a year, puts the largest first, and weighs the guesses that could
//! change the estimate.

use super::estimate::{Causes, Effort, Tally, lend_to_new_parts};
use super::judge::{Doubt, Judge, Judged};
use super::rows::Fold;
use crate::studies::results::availability::{Availability, Prospect, Risk, differ_materially};
use crate::studies::results::survival::{Case, Failure, Section};
use crate::studies::runner::TrialError;
use crate::studies::weighing::weigh;
use std::cmp::Reverse;
use std::slice::from_ref;
use winstorm_base::figures::{abbreviate_list, two_digits};
use winstorm_base::{SortedMap, unique_in_order};
use winstorm_scenario::{Edit, InvalidEdit, Reliability};

/// The number of guesses for which the estimate is repeated.
const GUESSES_MAX: usize = 4;
/// The share of the estimate that a row of pairs must have for its guesses to be weighed.
const PAIR_SHARE_MIN: f64 = 0.05;

/// Orders the `folds` of pairs within their sections, and the cases of each, by their minutes. Returns the
/// estimate of each kind of client with its risks, the worst kind first.
pub(super) fn rank(
    folds: &mut [Fold],
    kinds: &[(Availability, Causes)],
    failures: &[Failure],
) -> Vec<Availability> {
    // The clients that fare worst count. A row without a rate may be a large risk, so it precedes harmless
    // ones.
    let minutes = |cases: &[Judged]| {
        let risks = kinds.iter().filter_map(|(own, causes)| risk_of(cases, own, causes, failures));
        risks.map(|risk| risk.minutes_per_year).reduce(f64::max).unwrap_or(f64::MIN_POSITIVE)
    };
    // The single failures have been shown already.
    let singles = folds.partition_point(|fold| fold.section == Section::Singles);
    for fold in &mut folds[singles..] {
        // A case for which another one was run has no scenario of its own, so it cannot head the row.
        fold.cases.sort_by(|one, other| {
            let by_minutes = minutes(from_ref(other)).total_cmp(&minutes(from_ref(one)));
            one.stand_in.is_some().cmp(&other.stand_in.is_some()).then(by_minutes)
        });
    }
    folds[singles..].sort_by(|one, other| {
        one.section.cmp(&other.section).then(minutes(&other.cases).total_cmp(&minutes(&one.cases)))
    });

    let is_patching = |case| matches!(case, Case::Alone { first } if failures[first].is_patching);
    let patching_rows = (0..folds.len()).filter(|&row| is_patching(folds[row].cases[0].case));
    let patching_row = patching_rows
        .min_by_key(|&row| Reverse(folds[row].cases[0].worst.outcome.longest_outage()));
    let mut patching = Vec::from_iter(folds.iter().flat_map(|fold| &fold.cases).cloned());
    patching.retain(|judged| is_patching(judged.case));

    let mut all = Vec::new();
    for (mut availability, mut causes) in kinds.iter().cloned() {
        // The nodes are patched in turn, so that is one risk with one remedy.
        let of_patching = risk_of(&patching, &availability, &causes, failures);
        let mut risks = Vec::from_iter(of_patching.map(|risk| Risk { row: patching_row, ..risk }));
        for (row, fold) in folds.iter_mut().enumerate() {
            let Some(mut risk) = risk_of(&fold.cases, &availability, &causes, failures) else {
                continue;
            };
            risk.row = Some(row);
            if fold.risk.as_ref().is_none_or(|other| risk.minutes_per_year > other.minutes_per_year)
            {
                fold.risk = Some(risk.clone());
            }
            risks.extend((!is_patching(fold.cases[0].case)).then_some(risk));
            for cause in fold.cases.iter().filter_map(|judged| cause_of(judged.case)) {
                causes.remove(&cause);
            }
        }
        let without_row = by_title(&causes, failures);
        risks.extend(without_row.into_iter().map(|part| sum(vec![part], &availability)));
        risks.retain(|risk| risk.minutes_per_year > 0.0);
        risks.sort_by(|one, other| other.minutes_per_year.total_cmp(&one.minutes_per_year));
        availability.risks = risks;
        all.push(availability);
    }
    all.sort_by(|one, other| other.minutes_per_year.total_cmp(&one.minutes_per_year));
    all
}

/// Returns the failures of `case` in order, unless they occur at once, which independent failures never do.
fn cause_of(case: Case) -> Option<Vec<usize>> {
    match case {
        Case::Alone { first } => Some(vec![first]),
        Case::InTurn { first, second, .. } => Some(vec![first, second]),
        Case::AtOnce { .. } => None,
    }
}

fn title_of(cause: &[usize], failures: &[Failure]) -> String {
    match *cause {
        [] => "waits without any failure".into(),
        [only] => failures[only].title.clone(),
        [first, second] => Case::InTurn { first, second, second_at_ns: 0 }.title(failures),
        _ => "three or more failures".into(),
    }
}

/// Returns the risk of `cases` for one kind of client, or `None` if its `causes` include none of them.
fn risk_of(
    cases: &[Judged],
    kind: &Availability,
    causes: &Causes,
    failures: &[Failure],
) -> Option<Risk> {
    let mut parts = Vec::new();
    for cause in cases.iter().filter_map(|judged| cause_of(judged.case)) {
        parts.extend(causes.get(&cause).map(|&tally| (title_of(&cause, failures), tally)));
    }
    (!parts.is_empty()).then(|| sum(parts, kind))
}

/// Adds up the outages of several causes, each with its title. The risk has no row yet.
fn sum(mut parts: Vec<(String, Tally)>, kind: &Availability) -> Risk {
    parts.retain(|(_, tally)| tally.minutes_per_year > 0.0);
    parts.sort_by(|(_, one), (_, other)| other.minutes_per_year.total_cmp(&one.minutes_per_year));
    let mut total = Tally::default();
    let mut causes = Vec::new();
    for (title, tally) in parts {
        total += tally;
        causes.push(title);
    }
    let Tally { minutes_per_year, outages_per_year } = total;
    let minutes_each = (outages_per_year > 0.0).then(|| minutes_per_year / outages_per_year);
    Risk {
        clients: kind.clients.clone(),
        row: None,
        causes,
        minutes_per_year,
        outages_per_year,
        minutes_each,
    }
}

/// The estimate of the scenario itself, with which those of remedies and guesses are compared.
pub(super) struct Baseline<'a> {
    pub judge: &'a Judge<'a>,
    pub reliability: &'a Reliability,
    /// The estimate with its risks, as the table has it.
    pub availability: Vec<Availability>,
    /// The causes of each kind of client, in any order.
    pub kinds: Vec<(Availability, Causes)>,
}

impl Baseline<'_> {
    /// Estimates the scenario of `judge` with the further `edits`, for each kind of client.
    pub(super) fn prospects(
        &self,
        judge: &Judge<'_>,
        edits: &[Edit],
    ) -> Result<Vec<Prospect>, TrialError> {
        let reliability = lend_to_new_parts(self.reliability, &self.judge.bench, &judge.bench);
        let estimate = judge.estimate(edits, &reliability, Effort::BRIEF)?;
        let old_failures = self.judge.bench.labels();
        let mut all = Vec::new();
        for now in &self.availability {
            let is_same = |(other, _): &&(Availability, Causes)| {
                (&other.clients, other.kind) == (&now.clients, now.kind)
            };
            let (_, old) =
                self.kinds.iter().find(is_same).expect("the availability was made from these");
            let missing = || InvalidEdit(format!("`{}` then has no clients", now.clients));
            let (then, new) = estimate.kinds.iter().find(is_same).ok_or_else(missing)?;

            // A remedy can add parts, so only the titles of the causes stay the same. This estimate has had
            // fewer runs, and what it has not come to is no gain.
            let reached = by_title(new, &estimate.failures);
            let mut missed = by_title(old, &old_failures);
            missed.retain(|title, _| !reached.contains_key(title));
            let missed: f64 = missed.values().map(|tally| tally.minutes_per_year).sum();
            all.push(Prospect {
                clients: now.clients.clone(),
                minutes_per_year: then.minutes_per_year + missed,
                bound_minutes_per_year: then.bound_minutes_per_year,
                apart_minutes_per_year: then.apart_minutes_per_year,
            });
        }
        Ok(all)
    }

    /// Repeats the estimate with each guess that changes a row which matters to it. Returns a sentence for
    /// each guess that changes the estimate materially, and for those that were not tried.
    pub(super) fn weigh_guesses(&self, folds: &[Fold]) -> Result<Vec<String>, TrialError> {
        let mut doubts = Vec::new();
        for fold in folds {
            let Some(risk) = &fold.risk else { continue };
            let is_single = fold.cases[0].case.second().is_none();
            if is_single
                || risk.minutes_per_year >= PAIR_SHARE_MIN * self.availability[0].minutes_per_year
            {
                doubts.extend(fold.cases.iter().flat_map(|judged| judged.doubts.clone()));
            }
        }
        // A guess that changes a verdict can turn seconds into hours.
        doubts.sort_by_key(|doubt| !doubt.changes_verdict);
        let doubts = unique_in_order(doubts.into_iter().map(Doubt::into_assumption));
        let (tried, untried) = doubts.split_at(doubts.len().min(GUESSES_MAX));
        let runner = self.judge.context.runner;
        let weighing = weigh(tried, runner, |other| self.prospects(self.judge, &other.edits))?;

        let mut sentences = Vec::new();
        for weighed in &weighing.tried {
            let differs = |(now, then): &(&Availability, &Prospect)| {
                differ_materially(now.minutes_per_year, then.minutes_per_year)
            };
            if let Some((_, then)) = self.availability.iter().zip(&weighed.outcome).find(differs) {
                let minutes = two_digits(then.minutes_per_year);
                sentences.push(
                    weighed.caveat(&format!("The estimate for {} is {minutes} min", then.clients))
                        + ".",
                );
            }
        }
        let left_out = weighing.left_out.iter().map(|left_out| left_out.assumption).chain(untried);
        let subjects =
            abbreviate_list(unique_in_order(left_out.map(|assumption| &assumption.subject)));
        if !subjects.is_empty() {
            sentences.push(format!(
                "These guesses change some rows, but were not tried on the estimate: {subjects}."
            ));
        }
        Ok(sentences)
    }
}

fn by_title(causes: &Causes, failures: &[Failure]) -> SortedMap<String, Tally> {
    let mut tallies = SortedMap::<String, Tally>::new();
    for (cause, &tally) in causes {
        *tallies.entry(title_of(cause, failures)).or_default() += tally;
    }
    tallies
}
