//! Repeats cases on variants of the scenario: with the alternative of a guess, or with a remedy.
//!
//! Repeating every pair would multiply the work, so one pair stands for the pairs that are like it. No
//! operator acts in a variant: what is compared is whether services come back by themselves, and when.

use super::bench::{Bench, Trial, contributions};
use super::in_parallel;
use super::rows::are_alike;
use crate::studies::guesses::guess_caveat;
use crate::studies::results::survival::{
    Advice, Case, Change, Effect, Outage, Outcome, Section, Survival, SurvivalTable,
};
use crate::studies::runner::TrialRunner;
use crate::studies::search::baseline::SearchError;
use std::cmp::Reverse;
use winstorm_base::figures::{abbreviate_list, duration};
use winstorm_base::{SimDuration, SortedMap, sort_by_key, unique_in_order};
use winstorm_scenario::Remedy;

/// Gives a caveat to each of `trials` whose outcome changes with the alternative of a guess.
pub(super) fn weigh_guesses(
    bench: &Bench,
    trials: &mut [Trial],
    runner: &TrialRunner<'_>,
) -> Result<(), SearchError> {
    // The first trial of each group stands for the others.
    let mut groups: Vec<Vec<usize>> = Vec::new();
    for (index, trial) in trials.iter().enumerate() {
        let is_home = |group: &&mut Vec<usize>| {
            let known = &trials[group[0]];
            known.case.second().is_some()
                && known.alternatives == trial.alternatives
                && are_alike(&known.outcome, &trial.outcome)
        };
        match groups.iter_mut().find(is_home) {
            Some(group) => group.push(index),
            None => groups.push(vec![index]),
        }
    }

    let alternatives = trials.iter().flat_map(|trial| &trial.alternatives);
    for setting in unique_in_order(alternatives.map(|alternative| alternative.setting.clone())) {
        let variant = bench.variant(std::slice::from_ref(&setting), runner)?;
        let caveats = in_parallel(&groups, runner, |group| {
            let trial = &trials[group[0]];
            let Some(alternative) = trial.alternatives.iter().find(|own| own.setting == setting)
            else {
                return Ok(None);
            };
            let other = variant.try_unattended(trial.case, runner)?;
            let difference = describe_difference(&trial.outcome, &other);
            Ok(difference.map(|difference| guess_caveat(&difference, alternative) + "."))
        })?;
        for (group, caveat) in groups.iter().zip(caveats) {
            for &index in group {
                trials[index].outcome.caveats.extend(caveat.clone());
            }
        }
    }
    Ok(())
}

/// Returns the start of a sentence about what happens in `other`, if that differs materially from `own`.
fn describe_difference(own: &Outcome, other: &Outcome) -> Option<String> {
    if own.has_outages_like(other) {
        return None;
    }
    let was_down = own.services.contains(&Outage::Endless);
    Some(match other.longest_outage() {
        Outage::Endless if own.longest_outage() == Outage::Endless && was_down => {
            "Other services or clients stay out".into()
        }
        Outage::Endless if other.verdict == Survival::StaysDown => "The service stops".into(),
        Outage::Endless => "Clients stay out".into(),
        Outage::Ended { duration_ns } => {
            format!("The outage is {}", duration(SimDuration(duration_ns).as_secs_f64()))
        }
        Outage::None | Outage::HostsLost => "There is no outage".into(),
    })
}

/// Simulates the plugins' remedies, and enters their effects in `table`.
pub(super) fn try_remedies(
    bench: &Bench,
    table: &mut SurvivalTable,
    runner: &TrialRunner<'_>,
) -> Result<(), SearchError> {
    let mut all = Vec::new();
    for Remedy { description, overrides, drawback, .. } in remedies(bench) {
        let variant = match bench.variant(&overrides, runner) {
            Err(SearchError::InvalidOverrides(why)) => {
                table.notes.push(format!(
                    "The remedy \"{description}\" does not fit this scenario: {why}."
                ));
                continue;
            }
            variant => variant?,
        };
        let comparisons = comparisons(bench, &variant, table);
        let outcomes = in_parallel(&comparisons, runner, |comparison| {
            variant.try_unattended(comparison.case, runner)
        })?;
        let mut effects = Vec::new();
        let mut caveats = variant.slow_clients.clone();
        caveats.retain(|sentence| !bench.slow_clients.contains(sentence));
        for (comparison, after) in comparisons.iter().zip(&outcomes) {
            effects.extend(comparison.effects(after, table));
        }
        caveats.extend(new_caveats(&comparisons, &outcomes));
        all.push(Advice { description, overrides, drawback, caveats, effects });
    }
    sort_by_key(&mut all, |advice| Reverse(merit(advice, table)));
    table.advice = all;
    Ok(())
}

/// Returns each caveat that `outcomes` have only with a remedy, after the cases that have it.
fn new_caveats(comparisons: &[Comparison], outcomes: &[Outcome]) -> Vec<String> {
    let mut cases: SortedMap<&str, Vec<&str>> = SortedMap::new();
    for (comparison, after) in comparisons.iter().zip(outcomes) {
        for caveat in after.caveats.iter().filter(|new| !comparison.before.caveats.contains(new)) {
            cases.entry(caveat).or_default().push(&comparison.title);
        }
    }
    cases
        .into_iter()
        .map(|(caveat, cases)| format!("{}: {caveat}", abbreviate_list(cases)))
        .collect()
}

/// Returns the remedies of all plugins, and then the combination of the partial ones.
fn remedies(bench: &Bench) -> Vec<Remedy> {
    let mut all =
        Vec::from_iter(contributions(&bench.plan).into_iter().flat_map(|all| all.remedies));
    all.retain(|remedy| !remedy.is_for_clients || !bench.setting.clients.is_empty());
    let partial = Vec::from_iter(all.iter().filter(|remedy| remedy.is_partial));
    if partial.len() > 1 {
        let descriptions = Vec::from_iter(partial.iter().map(|remedy| &remedy.description[..]));
        all.push(Remedy {
            description: descriptions.join(", and "),
            overrides: partial.iter().flat_map(|remedy| remedy.overrides.clone()).collect(),
            drawback: partial.iter().find_map(|remedy| remedy.drawback),
            is_for_clients: partial.iter().all(|remedy| remedy.is_for_clients),
            is_partial: false,
        });
    }
    all
}

/// A case of a variant, and its outcome in the original scenario.
struct Comparison {
    case: Case,
    title: String,
    /// See [`Effect::row`].
    row: Option<usize>,
    before: Outcome,
}

/// Returns the cases to try on `variant`: every single failure, the worst pair of each row of pairs, and
/// the failure of each part that only the variant has.
fn comparisons(bench: &Bench, variant: &Bench, table: &SurvivalTable) -> Vec<Comparison> {
    let mut all = Vec::new();
    for (index, row) in table.rows.iter().enumerate() {
        let count = if row.section == Section::Singles { row.cases.len() } else { 1 };
        for result in &row.cases[..count] {
            if let Some(case) = variant.counterpart(result.case, bench) {
                let title = result.case.title(&table.failures);
                all.push(Comparison {
                    case,
                    title,
                    row: Some(index),
                    before: result.outcome.clone(),
                });
            }
        }
    }

    let harmless = Outcome {
        verdict: Survival::Survives,
        services: vec![Outage::None; table.services.len()],
        clients: vec![Outage::None; table.clients.len()],
        reason: None,
        operator: Vec::new(),
        caveats: Vec::new(),
        has_bug: false,
    };
    for (first, failure) in variant.failures.iter().enumerate() {
        let case = Case::Alone { first };
        if bench.counterpart(case, variant).is_none() {
            let title = failure.label.title.clone();
            all.push(Comparison { case, title, row: None, before: harmless.clone() });
        }
    }
    all
}

impl Comparison {
    /// Returns how the outcome `after` differs. A remedy can help one client and harm another.
    fn effects(&self, after: &Outcome, table: &SurvivalTable) -> Vec<Effect> {
        let effect = |change, index: usize| {
            let services = table.services.iter().map(|service| &service.name);
            let mut names = services.chain(table.clients.iter().map(|clients| &clients.workload));
            let outage =
                |outcome: &Outcome| outcome.outages().nth(index).expect("it is one of the outages");
            Effect {
                change,
                row: self.row,
                case: self.title.clone(),
                of: names.nth(index).expect("every outage has a name").clone(),
                before: outage(&self.before),
                after: outage(after),
            }
        };

        let is_cured =
            self.before.verdict != Survival::Survives && after.verdict == Survival::Survives;
        let gain = if is_cured { Change::Cures } else { Change::Shortens };
        let mut effects = Vec::new();
        effects.extend(self.before.longer_outage(after).map(|index| effect(gain, index)));
        effects
            .extend(after.longer_outage(&self.before).map(|index| effect(Change::Worsens, index)));
        effects
    }
}

/// The worth of a remedy. Each field counts gains less losses, and outweighs the fields after it. Single
/// failures come first, because they are far more likely than pairs.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Merit {
    helps: bool,
    singles_cured: i64,
    singles_saved_ns: i128,
    pairs_cured: i64,
    pairs_saved_ns: i128,
}

fn merit(advice: &Advice, table: &SurvivalTable) -> Merit {
    let mut merit = Merit { helps: advice.helps(), ..Merit::default() };
    for effect in &advice.effects {
        let is_single = effect.row.is_none_or(|row| table.rows[row].section == Section::Singles);
        let (cured, saved_ns) = match is_single {
            true => (&mut merit.singles_cured, &mut merit.singles_saved_ns),
            false => (&mut merit.pairs_cured, &mut merit.pairs_saved_ns),
        };
        let nanos = |outage| match outage {
            Outage::Ended { duration_ns } => i128::from(duration_ns),
            _ => 0,
        };
        match (effect.before, effect.after) {
            (Outage::Endless, _) => *cured += 1,
            (_, Outage::Endless) => *cured -= 1,
            (before, after) => *saved_ns += nanos(before) - nanos(after),
        }
    }
    merit
}
