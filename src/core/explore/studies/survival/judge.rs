//! Judges a case: runs it, and weighs the assumptions that it has consulted.
//!
//! Owners and luck vary in the real system, so the worst of them is the result. A guess is either right or
//! wrong, so one that changes the result becomes a caveat. A node keeps the role that its row names: with
//! another owner, the two nodes change places in the case, and a worse result is a caveat too.

use super::bench::{Bench, Trial};
use super::estimate::{Effort, Estimate, estimate};
use super::expiry::{Expiry, Impediments};
use super::ranges;
use super::rows::{Fold, are_alike};
use crate::studies::comparison::Outage;
use crate::studies::results::survival::{Case, ColumnKind, Outcome, Return, RowCaveat, Survival};
use crate::studies::runner::{TrialError, TrialRunner, lock};
use crate::studies::weighing::{Weighed, weigh};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};
use winstorm_base::{SortedMap, SortedSet};
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::metrics::CaveatKind;
use winstorm_scenario::{
    Alternative, Assumption, AssumptionKind, Edit, InvalidEdit, Plan, Reliability, Variation,
};

/// The number of further seeds with which each single failure is tried.
pub(super) const OTHER_SEEDS: usize = 3;
/// The estimated memory, in bytes, of the benches that are kept for later cases.
const BENCHES_BYTES_MAX: u64 = 1 << 30;

/// A finished piece of the work on a table. A study that is given it again does not repeat that work.
#[derive(Clone, Serialize, Deserialize)]
pub struct FinishedCase {
    task: Task,
    judged: Judged,
}

/// All that determines a [`Judged`] within one study.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Task {
    edits: Vec<Edit>,
    case: Case,
    kinds: Vec<AssumptionKind>,
}

/// A case whose assumptions have been weighed.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Judged {
    pub case: Case,
    /// The trial with the worst owners and luck, and with the caveats of all trials.
    pub worst: Trial,
    /// The outcome of the scenario as it stands.
    pub plain: Outcome,
    /// Of the trials that are like `worst`, the one with the longest outage, however small the difference.
    /// Its outcome has the worst figures of all owners and luck.
    pub slowest: Trial,
    /// The labels of the alternatives of the guesses that were consulted.
    pub guesses: Vec<String>,
    /// The alternatives of guesses that change the outcome.
    pub doubts: Vec<Doubt>,
    /// Clauses about the alternatives that could not be tried.
    pub left_out: Vec<String>,
    /// The case that was run in place of this one.
    pub stand_in: Option<Case>,
}

/// An alternative of a guess that changes the outcome of a case.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Doubt {
    kind: AssumptionKind,
    subject: String,
    variation: Variation,
    pub changes_verdict: bool,
}

impl Judged {
    /// Returns the outcome that the table shows.
    pub(super) fn shown(&self) -> Outcome {
        let mut outcome = self.worst.outcome.clone();
        outcome.raise_to(&self.slowest.outcome);
        outcome
    }
}

impl Doubt {
    /// Returns the guess with only this alternative.
    pub(super) fn into_assumption(self) -> Assumption {
        let Doubt { kind, subject, variation, .. } = self;
        Assumption { kind, subject, settled_by: None, alternatives: vec![variation.into()] }
    }
}

/// What the judges of one study share.
pub(super) struct Context<'a> {
    pub quiet: &'a Plan,
    pub is_exhaustive: bool,
    pub runner: &'a TrialRunner<'a>,
    finished: SortedMap<Task, Judged>,
    save: &'a (dyn Fn(&FinishedCase) + Sync),
}

/// Judges the cases of the scenario, or those of the scenario with a remedy.
pub(super) struct Judge<'a> {
    pub context: &'a Context<'a>,
    /// The bench without any alternative, to whose failures the cases refer.
    pub bench: Arc<Bench>,
    /// The edits of the remedy.
    edits: Vec<Edit>,
    /// The assumptions of every case, which its run does not list.
    pub common: Vec<Assumption>,
    /// The benches of the alternatives, by their edits.
    variants: Mutex<SortedMap<Vec<Edit>, Result<Arc<Bench>, TrialError>>>,
    /// The trials of single failures, by their alternatives. A remedy has them judged twice.
    singles: Mutex<SortedMap<(Case, Vec<Variation>), Trial>>,
    /// The long run of each case without any alternative, if it has needed one.
    expiries: Mutex<SortedMap<Case, Option<(Impediments, Expiry)>>>,
}

/// Returns whether assumptions of this `kind` are guesses, rather than owners or luck.
pub(super) fn is_guess(kind: AssumptionKind) -> bool {
    matches!(kind, AssumptionKind::Parameter | AssumptionKind::Input)
}

/// Returns how the `other` outcome, without an `assumption`, differs from the one that is `shown`.
/// A better outcome counts only if the assumption is a guess.
fn caveat_kind(shown: &Outcome, other: &Outcome, assumption: AssumptionKind) -> Option<CaveatKind> {
    if other.verdict > shown.verdict {
        Some(CaveatKind::WorseVerdict)
    } else if other.is_worse_than(shown) {
        Some(CaveatKind::WorseFigure)
    } else if !shown.is_worse_than(other) || !is_guess(assumption) {
        None
    } else if other.verdict < shown.verdict {
        Some(CaveatKind::BetterVerdict)
    } else {
        Some(CaveatKind::BetterFigure)
    }
}

impl<'a> Context<'a> {
    pub(super) fn new(
        quiet: &'a Plan,
        is_exhaustive: bool,
        runner: &'a TrialRunner<'a>,
        finished: Vec<FinishedCase>,
        save: &'a (dyn Fn(&FinishedCase) + Sync),
    ) -> Context<'a> {
        let finished = finished.into_iter().map(|done| (done.task, done.judged)).collect();
        Context { quiet, is_exhaustive, runner, finished, save }
    }
}

impl<'a> Judge<'a> {
    /// Creates the judge of `bench`, which is the quiet plan with `edits`.
    pub(super) fn new(
        context: &'a Context<'a>,
        bench: Arc<Bench>,
        edits: Vec<Edit>,
        common: Vec<Assumption>,
    ) -> Judge<'a> {
        Judge {
            context,
            bench,
            edits,
            common,
            variants: Mutex::default(),
            singles: Mutex::default(),
            expiries: Mutex::default(),
        }
    }

    /// Judges `case` under the alternatives `given`, and weighs its assumptions of the listed `kinds`.
    pub(super) fn judge(
        &self,
        case: Case,
        given: &[Variation],
        kinds: &[AssumptionKind],
    ) -> Result<Judged, TrialError> {
        let task = Task { edits: self.edits_with(given), case, kinds: kinds.to_vec() };
        if let Some(judged) = self.context.finished.get(&task) {
            return Ok(judged.clone());
        }
        let plain = self.try_case(case, given)?;
        let guesses = plain.assumptions.iter().filter(|assumption| is_guess(assumption.kind));
        let guesses = guesses
            .flat_map(|guess| &guess.alternatives)
            .map(|other| other.variation.label.clone());
        let mut judged = Judged {
            case,
            plain: plain.outcome.clone(),
            slowest: plain.clone(),
            guesses: guesses.collect(),
            worst: plain,
            doubts: Vec::new(),
            left_out: Vec::new(),
            stand_in: None,
        };
        self.weigh_assumptions(&mut judged, kinds)?;

        let finished = FinishedCase { task, judged };
        (self.context.save)(&finished);
        Ok(finished.judged)
    }

    /// Returns what happens when each part of the first case of a row returns, with the owners and the luck
    /// that it shows. Of the patching of nodes, every case is tried, because each node gets an answer of its
    /// own. Other rows are tried only if the table `has_estimate`.
    pub(super) fn try_returns(
        &self,
        Fold { cases, .. }: &Fold,
        has_estimate: bool,
    ) -> Result<Vec<Return>, TrialError> {
        let case = cases[0].case;
        let is_patching =
            case.second().is_none() && self.bench.failures[case.first()].label.is_patching;
        let mut returns = Vec::new();
        for judged in if is_patching { &cases[..] } else { &cases[..usize::from(has_estimate)] } {
            let (bench, case) = self.counterpart(judged.case, &judged.worst.outcome.worst_if)?;
            returns.extend(bench.try_returns(case, &judged.worst, self.context.runner)?);
        }
        Ok(returns)
    }

    /// Estimates the minutes of outage a year, with the further `edits`.
    pub(super) fn estimate(
        &self,
        edits: &[Edit],
        reliability: &Reliability,
        effort: Effort,
    ) -> Result<Estimate, TrialError> {
        let Context { quiet, runner, .. } = self.context;
        estimate(
            quiet,
            &[&self.edits, edits].concat(),
            &self.bench.setting,
            reliability,
            effort,
            runner,
        )
    }

    /// Varies one assumption at a time. If an owner or luck makes a single failure worse, the others are
    /// varied once more on top of that: a node that now runs a group has a successor, for example.
    fn weigh_assumptions(
        &self,
        judged: &mut Judged,
        kinds: &[AssumptionKind],
    ) -> Result<(), TrialError> {
        let Judged {
            case,
            ref mut worst,
            ref mut slowest,
            ref plain,
            ref mut left_out,
            ref mut doubts,
            ..
        } = *judged;
        let mut untried_ends = Vec::new();
        let mut vary = |assumptions, from: &Trial| {
            let simulate = |other: &Variation| {
                self.try_case(
                    case,
                    &[&from.outcome.worst_if[..], std::slice::from_ref(other)].concat(),
                )
            };
            let weighing = weigh(assumptions, self.context.runner, simulate)?;
            left_out.extend(weighing.left_out.iter().map(ToString::to_string));
            for end in
                weighing.left_out.iter().filter(|end| end.assumption.subject == ranges::SUBJECT)
            {
                let text = format!("The result may be worse at the end of a range; {end}.");
                untried_ends.push(RowCaveat { kind: CaveatKind::WorseVerdict, text });
            }
            Ok::<_, TrialError>(weighing.tried)
        };
        let first_round = self.assumptions_of(worst, case, kinds)?;
        let mut second_round;
        let mut tried = vary(&first_round, worst)?;
        let adopted = adopt_worst(worst, &tried);
        tried.retain(|other| matters(other, plain));
        if let Some(adopted) = adopted.filter(|_| case.second().is_none()) {
            second_round = self.assumptions_of(worst, case, kinds)?;
            second_round.retain(|assumption| assumption.subject != adopted.subject);
            let mut further = vary(&second_round, worst)?;
            further.retain(|other| matters(other, &worst.outcome));
            adopt_worst(worst, &further);
            tried.extend(further);
        }

        for other in tried.iter().filter(|other| other.alternative.is_routine) {
            worst.settles_in_ns = worst.settles_in_ns.max(other.outcome.settles_in_ns);
        }
        for other in tried.iter().filter(|other| is_guess(other.assumption.kind)) {
            doubts.push(Doubt {
                kind: other.assumption.kind,
                subject: other.assumption.subject.clone(),
                variation: other.alternative.variation.clone(),
                changes_verdict: other.outcome.outcome.verdict != worst.outcome.verdict,
            });
        }
        let mut routine = vec![&*slowest];
        routine.extend(tried.iter().filter(|other| is_routine(other)).map(|other| &other.outcome));
        *slowest = slowest_of(worst, &routine);
        worst.outcome.caveats.extend(untried_ends);
        self.add_reservations(&mut worst.outcome, plain, &tried);
        Ok(())
    }

    /// Enters in the outcome that is `shown` how the `plain` outcome and those `tried` differ from it.
    fn add_reservations(&self, shown: &mut Outcome, plain: &Outcome, tried: &[Weighed<'_, Trial>]) {
        let others = tried.iter().filter(|other| is_routine(other));
        let routine =
            Vec::from_iter([plain].into_iter().chain(others.map(|other| &other.outcome.outcome)));
        shown.longest_otherwise = routine.iter().map(|other| other.longest_outage()).max();
        let doubtful = tried.iter().filter(|other| !is_routine(other));
        let outages = doubtful.flat_map(|other| other.outcome.outcome.outages.iter().copied());
        shown.longest_in_doubt =
            outages.filter(|outage| matches!(outage, Outage::Ended { .. })).max();
        let better = routine.iter().filter(|other| shown.is_worse_than(other));
        if let Some(best) = better.min_by_key(|other| other.severity()) {
            let condition = best.condition().unwrap_or_else(|| "as the scenario stands".into());
            let result = self.describe(best, shown, shown.longer_outage(best));
            shown.at_best = Some(format!("{result} {condition}"));
        }

        self.add_assumption_caveats(shown, tried);
        // A split brain counts whichever owner has it, but one of them is enough to warn of it.
        for other in routine {
            let has_warning =
                shown.caveats.iter().any(|caveat| caveat.kind == CaveatKind::Integrity);
            let is_news = other.has_bug && !shown.has_bug
                || other.has_lost_changes && !shown.has_lost_changes;
            if !has_warning || is_news {
                shown.has_bug |= other.has_bug;
                shown.has_lost_changes |= other.has_lost_changes;
                shown.caveats.extend_from_slice(&other.caveats);
            }
        }
        shown.caveats = SortedSet::from_iter(shown.caveats.drain(..)).into_iter().collect();
    }

    /// Adds one caveat to `shown` for each assumption that matters, about its worst alternative.
    fn add_assumption_caveats(&self, shown: &mut Outcome, tried: &[Weighed<'_, Trial>]) {
        let mut by_subject = SortedMap::new();
        for weighed in tried {
            let other = &weighed.outcome.outcome;
            let Some(kind) = caveat_kind(shown, other, weighed.assumption.kind) else { continue };
            let column = other.longer_outage(shown).or(shown.longer_outage(other));
            let swap = if weighed.outcome.is_swapped {
                ", with the roles of the nodes swapped,"
            } else {
                ""
            };
            let mut text = weighed.caveat(&(self.describe(other, shown, column) + swap)) + ".";
            text[..1].make_ascii_uppercase();
            let found = (other.severity(), kind, text);
            let known = by_subject.entry(&weighed.assumption.subject).or_insert(found.clone());
            *known = found.max(known.clone());
        }
        shown
            .caveats
            .extend(by_subject.into_values().map(|(_, kind, text)| RowCaveat { kind, text }));
    }

    /// Returns a phrase for the way in which `other` differs from the outcome that is `shown`, most of all in
    /// `column`.
    fn describe(&self, other: &Outcome, shown: &Outcome, column: Option<usize>) -> String {
        if other.verdict == Survival::NeedsOperator && shown.verdict != other.verdict {
            return format!("{} ({})", other.verdict.words(), other.operator.join(", then "));
        }
        if other.verdict != shown.verdict {
            return other.verdict.words().into();
        }
        let Some(column) = column else {
            if other.loses_more_data_than(shown) || shown.loses_more_data_than(other) {
                return match other.lost_data() {
                    Outage::None => "no lost data".into(),
                    lost => format!("{lost} of lost data"),
                };
            }
            return other.describe_extent([other, shown]);
        };
        let title = self.bench.setting.columns[column].title();
        match other.outages[column] {
            _ if other.longest_outage() == Outage::None => "no outage".into(),
            Outage::None => format!("no outage for {title}"),
            outage => format!("{outage} for {title}"),
        }
    }

    /// Returns the assumptions of `trial` that are to be weighed.
    fn assumptions_of(
        &self,
        trial: &Trial,
        case: Case,
        kinds: &[AssumptionKind],
    ) -> Result<Vec<Assumption>, TrialError> {
        let mut all = [&trial.assumptions[..], &self.common].concat();
        let (bench, _) = self.counterpart(case, &trial.outcome.worst_if)?;
        all.extend(ranges::ends(&self.bench.setting.ranges, &bench.healthy.pins));
        if case.second().is_none() {
            all.push(timing(self.context.quiet.seed, &bench.healthy.pins));
            // A program that keeps its connection does not use the cache.
            let mut programs = self.bench.setting.columns_of(ColumnKind::OpenConnections);
            if programs.any(|column| matches!(trial.outcome.outages[column], Outage::Ended { .. }))
                || self.bench.setting.clients_fail_late
            {
                all.push(self.bench.cached_names());
            }
        }
        all.retain(|assumption| kinds.contains(&assumption.kind));
        if self.context.is_exhaustive {
            return Ok(all);
        }
        // One of several like nodes stands for the others, unless the case tells them apart.
        let failures =
            [Some(case.first()), case.second()].map(|index| Some(&self.bench.failures[index?]));
        for assumption in &mut all {
            let mut seen = SortedSet::new();
            assumption.alternatives.retain(|alternative| {
                let Some(host) = alternative.host else { return true };
                let Some(role) = self.bench.healthy.roles.get(&host) else { return true };
                seen.insert((
                    role,
                    failures.map(|failure| failure.map(|own| own.hosts.contains(&host))),
                ))
            });
        }
        Ok(all)
    }

    fn edits_with(&self, given: &[Variation]) -> Vec<Edit> {
        self.edits
            .iter()
            .chain(given.iter().flat_map(|variation| &variation.edits))
            .cloned()
            .collect()
    }

    fn try_case(&self, case: Case, given: &[Variation]) -> Result<Trial, TrialError> {
        let key = (case, given.to_vec());
        if let Some(known) = lock(&self.singles).get(&key) {
            return Ok(known.clone());
        }
        let (bench, named) = self.counterpart(case, given)?;
        let tried = bench.with_roles_of(&self.bench, named);
        let mut trial = bench.try_case(tried, self.context.runner)?;
        trial.is_swapped = tried != named;
        let mut long_run = None;
        if let Some(impediments) = trial.impediments.take() {
            let plain = if given.is_empty() { None } else { self.plain_expiry(case)? };
            let expiry = match plain {
                Some((same, expiry)) if same == impediments => expiry,
                _ => bench.try_expiry(tried, self.context.is_exhaustive, self.context.runner)?,
            };
            bench.enter_expiry(tried, &expiry, &mut trial);
            long_run = Some((impediments, expiry));
        }
        if given.is_empty() {
            lock(&self.expiries).insert(case, long_run);
        }
        trial.outcome.worst_if = given.to_vec();
        if case.second().is_none() {
            lock(&self.singles).insert(key, trial.clone());
        }
        Ok(trial)
    }

    /// Returns the long run of `case` without any alternative, if it needs one. No other is shared, because
    /// which of those comes first depends on the threads.
    fn plain_expiry(&self, case: Case) -> Result<Option<(Impediments, Expiry)>, TrialError> {
        if !lock(&self.expiries).contains_key(&case) {
            self.try_case(case, &[])?;
        }
        Ok(lock(&self.expiries)[&case].clone())
    }

    /// Returns the bench with the alternatives `given`, and its counterpart of `case`.
    fn counterpart(
        &self,
        case: Case,
        given: &[Variation],
    ) -> Result<(Arc<Bench>, Case), TrialError> {
        let bench = if given.is_empty() {
            self.bench.clone()
        } else {
            self.variant(self.edits_with(given))?
        };
        let case = bench.counterpart(case, &self.bench);
        Ok((bench, case.ok_or_else(|| InvalidEdit("a part that fails is then missing".into()))?))
    }

    fn variant(&self, edits: Vec<Edit>) -> Result<Arc<Bench>, TrialError> {
        if let Some(known) = lock(&self.variants).get(&edits) {
            return known.clone();
        }
        let Context { quiet, runner, .. } = self.context;
        let bench = Bench::new(quiet, &edits, self.bench.setting.clone(), runner).map(Arc::new);
        let mut variants = lock(&self.variants);
        if variants.len() as u64 * quiet.memory().bytes_per_snapshot() < BENCHES_BYTES_MAX {
            variants.insert(edits, bench.clone());
        }
        bench
    }
}

/// Returns whether an alternative occurs in normal operation, and so can stand in the row.
fn is_routine(weighed: &Weighed<'_, Trial>) -> bool {
    weighed.alternative.is_routine && !weighed.outcome.is_swapped
}

/// Returns whether an alternative says anything that the outcome from which it `departs` does not.
fn matters(weighed: &Weighed<'_, Trial>, departs: &Outcome) -> bool {
    let other = &weighed.outcome.outcome;
    weighed.alternative.is_routine || other.is_worse_than(departs) || departs.is_worse_than(other)
}

/// Replaces `worst` by the worst routine alternative that was `tried`, if that is materially worse, and
/// returns its assumption.
fn adopt_worst<'a>(worst: &mut Trial, tried: &[Weighed<'a, Trial>]) -> Option<&'a Assumption> {
    let mut adopted = None;
    for Weighed { assumption, outcome: trial, .. } in tried.iter().filter(|other| is_routine(other))
    {
        if trial.outcome.is_worse_than(&worst.outcome)
            && trial.outcome.severity() > worst.outcome.severity()
        {
            *worst = trial.clone();
            adopted = Some(*assumption);
        }
    }
    adopted
}

/// Returns [`Judged::slowest`], given the `worst` of the `routine` trials.
fn slowest_of(worst: &Trial, routine: &[&Trial]) -> Trial {
    let mut slowest = worst;
    for &other in routine {
        if are_alike(&other.outcome, &worst.outcome)
            && other.outcome.severity() > slowest.outcome.severity()
        {
            slowest = other;
        }
    }
    let mut slowest = slowest.clone();
    for other in routine {
        slowest.outcome.raise_to(&other.outcome);
    }
    slowest
}

/// Returns the assumption of all the small choices that `seed` makes, such as the phases of timers. The
/// `pins` keep the owners, which are an assumption of their own.
fn timing(seed: u64, pins: &[Edit]) -> Assumption {
    let alternatives = (1..).filter(|&other| other != seed).take(OTHER_SEEDS).map(|other| {
        let edits = [pins, &[Edit::set(ScenarioKeys::SEED, other)]].concat();
        let variation = Variation::new(format!("the seed is {other}"), edits);
        Alternative { variation, host: None, is_routine: true }
    });
    Assumption {
        kind: AssumptionKind::Chance,
        subject: "the timing".into(),
        settled_by: None,
        alternatives: alternatives.collect(),
    }
}
