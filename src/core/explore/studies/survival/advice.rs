//! Tries the remedies, with every group where it is, and offers those that have a net gain.
//!
//! A remedy is first tried with the owners and the luck that each row shows. If it gains anything there, its
//! single failures are judged as thoroughly as those of the table.

use super::bench::Bench;
use super::judge::{Context, Judge, Judged};
use super::risks::Baseline;
use super::rows::Fold;
use super::setting::Setting;
use super::start::{Remarks, contributions, defects, overrides_in};
use crate::studies::results::survival::{
    Advice, Case, Change, Column, Effect, Outcome, RowCaveat, Section, Survival, SurvivalRow,
    SurvivalTable,
};
use crate::studies::runner::TrialError;
use std::cmp::Reverse;
use std::sync::Arc;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SortedMap, sort_by_key};
use winstorm_scenario::metrics::CaveatKind;
use winstorm_scenario::{Assumption, AssumptionKind, Edit, Plan, Remedy, Variation};

/// The number of survived pairs after which the gain of a remedy is examined again.
const BATCH_SIZE: usize = 32;

/// A change that is worth trying.
struct Candidate {
    variation: Variation,
    drawback: Option<String>,
    /// Whether the change ends a defect.
    is_repair: bool,
}

/// A case of the scenario with a remedy.
#[derive(Clone)]
pub(super) struct Comparison<'a> {
    pub case: Case,
    title: String,
    /// The row and the result without the remedy, or `None` for a part that the remedy adds.
    before: Option<(usize, &'a Judged)>,
    /// Whether this is a pair that was survived, and not the worst of its row.
    is_further_pair: bool,
}

/// A caveat that holds only with a remedy.
pub(crate) struct NewCaveat {
    /// A list of the titles of the cases that have it.
    pub cases: String,
    pub caveat: RowCaveat,
}

/// Simulates the remedies, and enters them in `table`, whose rows are `folds`.
pub(super) fn try_remedies(
    judge: &Judge<'_>,
    original: &Plan,
    kinds: &[AssumptionKind],
    folds: &[Fold],
    baseline: Option<&Baseline<'_>>,
    table: &mut SurvivalTable,
) -> Result<(), TrialError> {
    let Judge { context, bench, .. } = judge;
    let common = common_assumptions(judge)?;

    let mut offered = Vec::new();
    for Candidate { variation, drawback, is_repair } in candidates(context.quiet, bench) {
        let mut advice = Advice {
            overrides: overrides_in(original, &variation),
            description: variation.label,
            drawback,
            restores: Vec::new(),
            caveats: Vec::new(),
            effects: Vec::new(),
            availability: Vec::new(),
        };
        let tried = judge_of_change(context, bench, &variation.edits, &common).and_then(|judge| {
            advice.caveats.clone_from(&judge.bench.slow_clients);
            advice.caveats.retain(|text| !bench.slow_clients.contains(text));
            try_remedy(&judge, bench, folds, kinds, table, &mut advice)
        });
        match tried {
            Err(TrialError::Invalid(why)) => {
                table
                    .notes
                    .push(format!("The remedy \"{}\" does not fit: {why}.", advice.description));
                continue;
            }
            tried => tried?,
        }
        if is_repair && !table.already_out.is_empty() {
            let repaired = Arc::new(context.quiet.varied(&variation.edits)?);
            let mut remarks = Remarks::default();
            Setting::find(&repaired, original.duration, &mut remarks, context.runner)?;
            advice.restores = table.already_out.clone();
            advice.restores.retain(|name| !remarks.already_out.contains(name));
        }
        let merit = if advice.restores.is_empty() {
            Merit::of(&advice.effects, &table.rows)
        } else {
            // What works again can fail again, so no row counts against that.
            Some(Merit { restored: advice.restores.len(), ..Merit::default() })
        };
        let Some(merit) = merit else {
            table.rejected.push(advice);
            continue;
        };
        offered.push((Merit { is_repair, ..merit }, advice, variation.edits));
    }
    sort_by_key(&mut offered, |&(merit, ..)| Reverse(merit));
    if let (Some(baseline), Some((_, best, edits))) = (baseline, offered.first_mut()) {
        best.availability =
            baseline.prospects(&judge_of_change(context, bench, edits, &common)?, &[])?;
    }
    table.advice = offered.into_iter().map(|(_, advice, _)| advice).collect();
    Ok(())
}

/// Returns the assumptions of every case of a changed scenario. `judge` is that of the unchanged one.
pub(super) fn common_assumptions(judge: &Judge<'_>) -> Result<Vec<Assumption>, TrialError> {
    // A run with pinned groups has no doubt about their owners, so this one supplies those assumptions.
    let unpinned = judge.bench.try_case(Case::Alone { first: 0 }, judge.context.runner)?;
    let mut common = unpinned.assumptions;
    common.retain(|assumption| assumption.kind == AssumptionKind::Owner);
    common.extend_from_slice(&judge.common);
    Ok(common)
}

/// Returns the judge of the scenario with `edits`, in which every group starts where it is on `bench`.
pub(super) fn judge_of_change<'a>(
    context: &'a Context<'a>,
    bench: &Bench,
    edits: &[Edit],
    common: &[Assumption],
) -> Result<Judge<'a>, TrialError> {
    let edits = [&bench.healthy.pins[..], edits].concat();
    let changed = Bench::new(context.quiet, &edits, bench.setting.clone(), context.runner)?;
    Ok(Judge::new(context, Arc::new(changed), edits, common.to_vec()))
}

/// Returns the repairs of defects, the remedies of all plugins, and the combination of the partial ones.
fn candidates(quiet: &Plan, bench: &Bench) -> Vec<Candidate> {
    let mut all = Vec::new();
    for defect in defects(quiet) {
        all.push(Candidate { variation: defect.repair, drawback: None, is_repair: true });
    }
    let mut remedies =
        Vec::from_iter(contributions(quiet).into_iter().flat_map(|all| all.remedies));
    remedies.retain(|remedy| !remedy.is_for_clients || !bench.setting.clients.is_empty());
    for Remedy { variation, drawback, .. } in remedies.iter().cloned() {
        all.push(Candidate { variation, drawback: drawback.map(String::from), is_repair: false });
    }

    remedies.retain(|remedy| remedy.is_partial);
    if remedies.len() > 1 {
        let labels = Vec::from_iter(remedies.iter().map(|remedy| &*remedy.variation.label));
        let edits = remedies.iter().flat_map(|remedy| remedy.variation.edits.clone());
        let drawbacks =
            winstorm_base::unique_in_order(remedies.iter().filter_map(|remedy| remedy.drawback));
        let drawback = (!drawbacks.is_empty()).then(|| drawbacks.join(" "));
        all.push(Candidate {
            variation: Variation::new(labels.join(", and "), edits),
            drawback,
            is_repair: false,
        });
    }
    all
}

/// Returns the cases to try on the bench `changed`: every single failure, the worst pair of each row of
/// pairs, the pairs that were survived, and the failure of each part that only that bench has.
pub(super) fn comparisons<'a>(
    bench: &Bench,
    changed: &Bench,
    folds: &'a [Fold],
) -> Vec<Comparison<'a>> {
    let labels = bench.labels();
    let mut all = Vec::new();
    for (row, fold) in folds.iter().enumerate() {
        for (index, judged) in fold.cases.iter().enumerate() {
            let is_further_pair = fold.section != Section::Singles && index > 0;
            if is_further_pair
                && (judged.worst.outcome.verdict != Survival::Survives || judged.stand_in.is_some())
            {
                continue;
            }
            if let Some(case) = changed.counterpart(judged.case, bench) {
                all.push(Comparison {
                    case,
                    title: judged.case.title(&labels),
                    before: Some((row, judged)),
                    is_further_pair,
                });
            }
        }
    }
    for (first, failure) in changed.failures.iter().enumerate() {
        let case = Case::Alone { first };
        if !failure.label.is_patching && bench.counterpart(case, changed).is_none() {
            all.push(Comparison {
                case,
                title: failure.label.title.clone(),
                before: None,
                is_further_pair: false,
            });
        }
    }
    // Pairs with the same first failure share a snapshot.
    sort_by_key(&mut all, |comparison| comparison.case);
    all
}

/// Enters in `advice` what the remedy of `judge` does to the cases of the `original` bench.
fn try_remedy(
    judge: &Judge<'_>,
    original: &Bench,
    folds: &[Fold],
    kinds: &[AssumptionKind],
    table: &SurvivalTable,
    advice: &mut Advice,
) -> Result<(), TrialError> {
    let runner = judge.context.runner;
    let try_briefly = |comparisons: &[Comparison<'_>]| {
        runner.map(comparisons, |comparison| {
            let given =
                comparison.before.map_or(&[][..], |(_, before)| &before.worst.outcome.worst_if);
            judge.judge(comparison.case, given, &[])
        })
    };
    let all = comparisons(original, &judge.bench, folds);
    let (further, mut comparisons): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|one| one.is_further_pair);
    let mut results = try_briefly(&comparisons)?;
    advice.effects = effects(&comparisons, &results, &table.columns);
    // What cures one pair often breaks its mirror image, which may be any of those that were survived.
    if Merit::of(&advice.effects, &table.rows).is_some_and(|merit| merit.pairs_cured > 0) {
        // These pairs cannot be cured, so they cannot give back a net gain that they have taken.
        for batch in further.chunks(BATCH_SIZE) {
            results.extend(try_briefly(batch)?);
            comparisons.extend_from_slice(batch);
            advice.effects = effects(&comparisons, &results, &table.columns);
            if Merit::of(&advice.effects, &table.rows).is_none() {
                break;
            }
        }
    }
    if Merit::of(&advice.effects, &table.rows).is_none() {
        return Ok(());
    }

    results = runner.map(&results, |brief| match brief.case {
        Case::Alone { .. } if !kinds.is_empty() => judge.judge(brief.case, &[], kinds),
        _ => Ok(brief.clone()),
    })?;
    advice.effects = effects(&comparisons, &results, &table.columns);
    let caveats = new_caveats(&comparisons, &results);
    let texts = caveats
        .iter()
        .map(|NewCaveat { cases, caveat }| format!("{} This concerns: {cases}.", caveat.text));
    advice.caveats.splice(0..0, texts);
    Ok(())
}

/// Returns how the `results` of `comparisons` differ from the earlier ones, the worst side effect first.
pub(super) fn effects(
    comparisons: &[Comparison<'_>],
    results: &[Judged],
    columns: &[Column],
) -> Vec<Effect> {
    let harmless = Outcome::harmless(columns);
    let mut all = Vec::new();
    for (Comparison { title, before, .. }, after) in comparisons.iter().zip(results) {
        let row = before.map(|(row, _)| row);
        let worst_before = before.map_or(&harmless, |(_, before)| &before.worst.outcome);
        let mut effects = after.worst.outcome.effects_since(worst_before, title, row, columns);
        // Harm to the cluster as it stands counts even if another owner was as badly off before.
        if let Some((_, before)) = before
            && after.plain.worst_if.is_empty()
        {
            let mut harm = after.plain.effects_since(&before.plain, title, row, columns);
            if let Some(index) = after.plain.slightly_longer_outage(&before.plain) {
                let figures = [before.plain.outages[index], after.plain.outages[index]];
                harm.push(Effect::between(figures, title, row, &columns[index].title()));
            }
            for mut new in harm.into_iter().filter(|new| new.change.is_harm()) {
                if effects.iter().all(|known| known.change > new.change) {
                    new.after += " as the scenario stands";
                    effects.push(new);
                }
            }
        }
        all.extend(effects);
    }
    sort_by_key(&mut all, Effect::rank);
    all
}

/// Returns each caveat that `results` have only with a remedy.
pub(super) fn new_caveats(comparisons: &[Comparison<'_>], results: &[Judged]) -> Vec<NewCaveat> {
    let mut cases: SortedMap<_, Vec<&str>> = SortedMap::new();
    for (Comparison { title, before, .. }, after) in comparisons.iter().zip(results) {
        for caveat in &after.worst.outcome.caveats {
            let is_known = before.is_some_and(|(_, Judged { worst, .. })| {
                worst.outcome.verdict == after.worst.outcome.verdict
                    && worst.outcome.caveats.contains(caveat)
            });
            let is_better =
                matches!(caveat.kind, CaveatKind::BetterVerdict | CaveatKind::BetterFigure);
            if !is_known && !is_better {
                cases.entry(caveat).or_default().push(title);
            }
        }
    }
    let mut all = Vec::new();
    for (caveat, cases) in cases {
        all.push(NewCaveat { cases: abbreviate_list(cases), caveat: caveat.clone() });
    }
    all
}

/// The worth of a remedy. Each number counts gains less losses, and outweighs the fields after it. Single
/// failures come first, because they are far more likely than pairs.
#[derive(Copy, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Merit {
    /// The length of [`Advice::restores`].
    restored: usize,
    /// A defect is repaired before anything is redesigned.
    is_repair: bool,
    singles_cured: i64,
    singles_eased: i64,
    pairs_cured: i64,
    singles_saved_ns: i128,
    pairs_saved_ns: i128,
}

impl Merit {
    /// Returns the worth of `effects`, or `None` if they have no net gain. A single failure that becomes
    /// fatal is outweighed only by more that are cured, and no fatal case is by any number of seconds.
    fn of(effects: &[Effect], rows: &[SurvivalRow]) -> Option<Merit> {
        let mut merit = Merit::default();
        let (mut breaks_single, mut breaks_pair) = (false, false);
        for effect in effects {
            let pairs =
                effect.row.map(|row| &rows[row]).filter(|row| row.section != Section::Singles);
            let sign = if effect.change.is_harm() { -1 } else { 1 };
            let saved_ns = effect.difference_ns.map(|nanos| i128::from(nanos) * i128::from(sign));
            match (pairs, saved_ns) {
                (None, None) if effect.change == Change::Eases => merit.singles_eased += 1,
                (None, None) => merit.singles_cured += sign,
                (None, Some(saved_ns)) => merit.singles_saved_ns += saved_ns,
                (Some(_), None) if effect.change == Change::Eases => {}
                // The one pair that was tried stands for its whole row.
                (Some(row), None) if row.first().outcome.verdict != Survival::Survives => {
                    let cases = row.cases.iter().filter(|case| case.stand_in.is_none());
                    merit.pairs_cured += sign * cases.count() as i64;
                }
                (Some(_), None) => merit.pairs_cured += sign,
                (Some(_), Some(saved_ns)) => merit.pairs_saved_ns += saved_ns,
            }
            breaks_single |= effect.change == Change::Breaks && pairs.is_none();
            breaks_pair |= effect.change == Change::Breaks && pairs.is_some();
        }
        let has_net_gain = if breaks_single {
            merit.singles_cured > 0
        } else if breaks_pair {
            merit.singles_cured > 0 || merit.pairs_cured > 0
        } else {
            merit > Merit::default()
        };
        has_net_gain.then_some(merit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_number_of_seconds_outweighs_a_failure_that_becomes_fatal() {
        let effect = |change, difference_ns| {
            let (row, case, of, before, after) = Default::default();
            Effect { change, row, case, of, before, after, difference_ns }
        };
        let mut effects = vec![effect(Change::Shortens, Some(u64::MAX))];
        assert!(Merit::of(&effects, &[]).is_some());
        for (change, is_offered) in
            [(Change::Breaks, false), (Change::Cures, false), (Change::Cures, true)]
        {
            effects.push(effect(change, None));
            assert_eq!(Merit::of(&effects, &[]).is_some(), is_offered);
        }
    }
}
