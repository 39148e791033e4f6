//! Judges the pairs of failures.
//!
//! Unless a study is exhaustive, it saves work in two ways. Idle nodes that have the same role when they fail
//! stand for each other. And of the pairs that consult the same guesses and end alike, only one is repeated
//! with their alternatives.

use super::bench::Trunk;
use super::judge::{Judge, Judged, is_guess};
use super::rows::are_alike;
use crate::studies::comparison::Outage;
use crate::studies::parts::Part;
use crate::studies::results::survival::{Case, ColumnKind};
use crate::studies::runner::TrialError;
use winstorm_base::{SortedMap, sorted_by_key};
use winstorm_scenario::AssumptionKind;

/// What a failure has in common with those that can stand for it.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Likeness {
    /// The failure with this index is like no other.
    Unique(usize),
    IdleNode {
        role: u64,
        is_patching: bool,
    },
}

/// Judges every pair. `singles` has all failures, in order.
pub(super) fn judge_pairs(
    judge: &Judge<'_>,
    singles: &[Judged],
    kinds: &[AssumptionKind],
) -> Result<Vec<Judged>, TrialError> {
    let (guessed, varying): (Vec<_>, Vec<_>) = kinds.iter().partition(|&&kind| is_guess(kind));
    let mut classes: SortedMap<Likeness, Vec<&Judged>> = SortedMap::new();
    for alone in
        singles.iter().filter(|alone| judge.bench.failures[alone.case.first()].label.is_paired)
    {
        classes
            .entry(likeness(alone.case.first(), &judge.bench.healthy, judge))
            .or_default()
            .push(alone);
    }
    let classes = Vec::from_iter(classes.into_values());
    let mut pairs =
        judge.context.runner.map(&classes, |firsts| judge_class(judge, firsts, &varying))?.concat();
    weigh_guesses(judge, &mut pairs, &guessed)?;
    Ok(pairs)
}

fn likeness(index: usize, trunk: &Trunk, judge: &Judge<'_>) -> Likeness {
    let failure = &judge.bench.failures[index];
    if !judge.context.is_exhaustive
        && let Some(Part::Server(host)) = failure.part
        && let Some(&role) = trunk.roles.get(&host)
    {
        return Likeness::IdleNode { role, is_patching: failure.label.is_patching };
    }
    Likeness::Unique(index)
}

/// Judges the pairs that begin with one of the like failures `firsts`.
fn judge_class(
    judge: &Judge<'_>,
    firsts: &[&Judged],
    kinds: &[AssumptionKind],
) -> Result<Vec<Judged>, TrialError> {
    let bench = &judge.bench;
    let failures = &bench.failures;
    let mut pairs: Vec<Judged> = Vec::new();
    // The key has the second failure and, if that comes later, the roles of all idle nodes at its time.
    let mut known: SortedMap<(Likeness, Option<Vec<u64>>), usize> = SortedMap::new();
    let mut add = |case: Case, key| {
        let index = *known.entry(key).or_insert(pairs.len());
        pairs.push(match pairs.get(index) {
            Some(like) => Judged { case, stand_in: Some(like.case), ..like.clone() },
            None => judge.judge(case, &[], kinds)?,
        });
        Ok::<_, TrialError>(())
    };

    for alone in firsts {
        let first = alone.case.first();
        let seconds =
            (0..failures.len()).filter(|&second| failures[first].pairs_with(&failures[second]));
        let own = likeness(first, &bench.healthy, judge);
        for second in seconds.clone() {
            let other = likeness(second, &bench.healthy, judge);
            if (own, first) < (other, second) && failures[second].pairs_with(&failures[first]) {
                add(
                    Case::AtOnce { first: first.min(second), second: first.max(second) },
                    (other, None),
                )?;
            }
        }

        // A second failure says nothing new if everything is out already.
        let mut figures = bench.setting.columns.iter().zip(&alone.plain.outages);
        if figures.all(|(column, outage)| {
            column.kind == ColumnKind::AfterOperator
                || matches!(outage, Outage::Endless | Outage::HostsLost)
        }) {
            continue;
        }
        let second_at = bench.time_of_second_failure(&alone.worst);
        let trunk = bench.trunk(first, second_at, judge.context.runner)?;
        let roles = sorted_by_key(trunk.roles.values().copied(), |&role| role);
        for second in seconds {
            let case = Case::InTurn { first, second, second_at_ns: second_at.nanos() };
            add(case, (likeness(second, &trunk, judge), Some(roles.clone())))?;
        }
    }
    Ok(pairs)
}

/// Gives a caveat to each of `pairs` whose outcome changes with a guess of the listed `kinds`.
fn weigh_guesses(
    judge: &Judge<'_>,
    pairs: &mut [Judged],
    kinds: &[AssumptionKind],
) -> Result<(), TrialError> {
    // The first pair of each group stands for the others.
    let mut groups: Vec<Vec<usize>> = Vec::new();
    for (index, pair) in pairs.iter().enumerate() {
        if kinds.is_empty() || pair.guesses.is_empty() && judge.common.is_empty() {
            continue;
        }
        let is_home = |group: &&mut Vec<usize>| {
            let known = &pairs[group[0]];
            !judge.context.is_exhaustive
                && known.guesses == pair.guesses
                && are_alike(&known.worst.outcome, &pair.worst.outcome)
        };
        match groups.iter_mut().find(is_home) {
            Some(group) => group.push(index),
            None => groups.push(vec![index]),
        }
    }

    let weighed = judge.context.runner.map(&groups, |group| {
        let pair = &pairs[group[0]];
        judge.judge(pair.case, &pair.worst.outcome.worst_if, kinds)
    })?;
    for (group, Judged { worst, left_out, doubts, .. }) in groups.iter().zip(weighed) {
        pairs[group[0]].left_out.extend(left_out);
        let mut caveats = worst.outcome.caveats;
        caveats.retain(|caveat| !pairs[group[0]].worst.outcome.caveats.contains(caveat));
        for &index in group {
            pairs[index].worst.outcome.caveats.extend_from_slice(&caveats);
            pairs[index].worst.outcome.longest_in_doubt =
                pairs[index].worst.outcome.longest_in_doubt.max(worst.outcome.longest_in_doubt);
            pairs[index].doubts.clone_from(&doubts);
        }
    }
    Ok(())
}
