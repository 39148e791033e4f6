//! Builds the survival table of a scenario. The user reference is `docs/reference/survival.md`.
//!
//! | step | module |
//! | --- | --- |
//! | remove the scenario's own events, and find what there is to judge | [`start`], [`setting`] |
//! | list the failures | [`failures`] |
//! | run a case until it settles, and read its outcome | [`bench`], [`observation`], [`harm`], [`leases`], [`replication`] |
//! | follow it until records and leases have expired, and add what no lookup has met | [`expiry`], [`unseen`] |
//! | repeat it with other owners, luck and guesses | [`judge`], [`ranges`] |
//! | do so for pairs, and fold like cases into rows | [`pairs`], [`rows`] |
//! | estimate the minutes of outage a year, and order the pairs by them | [`estimate`], [`exposure`], [`risks`] |
//! | try the remedies | [`advice`] |
//!
//! [`singles`] takes the same steps for the fix that `why` has found.

mod advice;
mod bench;
mod estimate;
mod expiry;
mod exposure;
mod failures;
mod harm;
mod judge;
mod leases;
mod observation;
mod pairs;
mod ranges;
mod replication;
mod risks;
mod rows;
mod setting;
mod singles;
mod start;
mod unseen;

pub use estimate::{Downtime, predict_outages};
pub use judge::FinishedCase;
pub(crate) use singles::{SideEffects, SingleFailures};
pub(crate) use start::contributions;

use super::parts::inventory;
use super::plan_digest::plan_digest;
use super::results::survival::{Case, SurvivalTable};
use super::runner::{TrialError, TrialRunner};
use super::scenario_text::comment;
use super::scenario_text::layout::pretty_toml_of;
use super::scenario_text::node::ScenarioNode;
use bench::{Bench, Trial};
use estimate::{Effort, Estimate};
use judge::{Context, Judge, Judged, OTHER_SEEDS};
use risks::Baseline;
use setting::Setting;
use start::Remarks;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use winstorm_base::{SimDuration, escape_controls, hash_bytes, unique_in_order};
use winstorm_language::document::quoted;
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::{AssumptionKind, Edit, Plan, SweepPlan};

/// The choices that determine a survival table.
#[derive(Clone, Debug)]
pub struct SurvivalOptions {
    /// The seed, or `None` for the scenario's own.
    pub seed: Option<u64>,
    /// Whether to try pairs of failures and failures during patching. With the table `reliability`, the
    /// minutes of outage a year are then estimated too.
    pub tries_pairs: bool,
    /// Whether to run the cases for which a like one could stand, and to wait for expiry whatever that takes.
    pub is_exhaustive: bool,
    /// The kinds of assumption to weigh.
    pub kinds: Vec<AssumptionKind>,
}

/// The reason why there is no survival table.
#[derive(Debug, thiserror::Error)]
pub enum SurvivalError {
    /// The scenario has nothing that a failure could harm.
    #[error(
        "there is nothing to judge: the scenario has no cluster, and no workload of lookups or connections"
    )]
    NoService,
    /// All of that is out from the start, as the sentences explain.
    #[error("nothing works even without a failure. {} `winstorm run` shows more.", .0.join(" "))]
    AlreadyDown(Vec<String>),
    /// The scenario has nothing but clients.
    #[error("there is nothing to try: the scenario has no server, router or link")]
    NoParts,
    /// A run has no result.
    #[error(transparent)]
    Trial(#[from] TrialError),
}

/// What a study reports before its end.
pub enum SurvivalProgress<'a> {
    /// A case that was not among the finished ones of an earlier study.
    Case(&'a FinishedCase),
    /// The table of the single failures, whose rows and warnings will be the first of the whole table.
    Singles(&'a SurvivalTable),
}

/// A survival table, and the scenarios that reproduce its rows.
pub struct SurvivalStudy {
    /// The results.
    pub table: SurvivalTable,
    quiet: Arc<Plan>,
    /// The slowest trial of the first case of each row.
    trials: Vec<Trial>,
}

/// The default options try the single failures, and weigh all assumptions.
impl Default for SurvivalOptions {
    fn default() -> Self {
        use AssumptionKind::{Chance, Input, Owner, Parameter};
        let kinds = vec![Parameter, Input, Owner, Chance];
        SurvivalOptions { seed: None, tries_pairs: false, is_exhaustive: false, kinds }
    }
}

impl SurvivalOptions {
    /// Returns a digest that two studies of one build share only if one can use the other's
    /// [`FinishedCase`]s.
    pub fn digest(&self, plan: &Plan) -> u64 {
        hash_bytes(format!("{self:?} {:?}", plan_digest(plan)).as_bytes())
    }

    /// Says what these options leave out.
    fn describe(&self, remarks: &mut Remarks) {
        let mut unweighed = SurvivalOptions::default().kinds;
        unweighed.retain(|kind| !self.kinds.contains(kind));
        let unweighed = Vec::from_iter(unweighed.into_iter().map(|kind| match kind {
            AssumptionKind::Parameter => "guessed parameters",
            AssumptionKind::Input => "the scenario's guesses",
            AssumptionKind::Owner => "other owners",
            AssumptionKind::Chance => "chance",
        }));
        if unweighed.is_empty() {
            remarks.notes.push(format!(
                "A figure is the worst that was found, and no limit. Guesses, owners, the ends of ranges \
                 and, for single failures, {OTHER_SEEDS} other seeds were tried."
            ));
        } else {
            remarks.warnings.push(format!("Not weighed: {}.", unweighed.join(", ")));
        }
        if self.tries_pairs {
            remarks.notes.push(
                "Applications, cables and subnets with only nodes or only clients fail only alone."
                    .into(),
            );
        }
        if self.tries_pairs && !self.is_exhaustive {
            let note = "In pairs, idle nodes with the same role stand for each other, and so do like pairs \
                        when guesses are weighed. --exhaustive runs them all.";
            remarks.notes.push(note.into());
        }
    }
}

impl SurvivalStudy {
    /// Tries the failures of `loaded`, and then the remedies. The `finished` cases are those of an earlier
    /// study with the same [digest](SurvivalOptions::digest).
    ///
    /// # Errors
    ///
    /// Fails if there is nothing to judge or to try, if the runner is stopped, or if a run panics or stalls.
    pub fn run(
        loaded: &SweepPlan,
        options: &SurvivalOptions,
        finished: Vec<FinishedCase>,
        report: &(dyn Fn(SurvivalProgress<'_>) + Sync),
        runner: &TrialRunner<'_>,
    ) -> Result<SurvivalStudy, SurvivalError> {
        let original = &loaded.plan;
        let seed = options.seed.unwrap_or(original.seed);
        let mut remarks = Remarks::default();
        let quiet =
            Arc::new(start::quiet_plan(loaded, seed, &mut remarks).map_err(TrialError::from)?);
        let setting = Setting::find(&quiet, original.duration, &mut remarks, runner)?;
        if setting.columns.is_empty() {
            return Err(match &remarks.warnings[..] {
                [] => SurvivalError::NoService,
                _ => SurvivalError::AlreadyDown(remarks.warnings),
            });
        }
        let bench = Arc::new(Bench::new(&quiet, &[], setting, runner)?);
        if bench.failures.is_empty() {
            return Err(SurvivalError::NoParts);
        }
        remarks.warnings.extend(inventory(&quiet).omissions);
        remarks.warnings.extend_from_slice(&bench.slow_clients);
        remarks.warnings.extend(
            original.impact_unread.iter().map(|unread| format!("Not checked: {}.", unread.what)),
        );
        options.describe(&mut remarks);

        let save = |case: &FinishedCase| report(SurvivalProgress::Case(case));
        let context = Context::new(&quiet, options.is_exhaustive, runner, finished, &save);
        let judge = Judge::new(&context, bench.clone(), Vec::new(), original.guesses());
        let mut failures = bench.labels();
        // Patching comes last, so the others keep their indices.
        failures.retain(|failure| options.tries_pairs || !failure.is_patching);
        let singles = Vec::from_iter((0..failures.len()).map(|first| Case::Alone { first }));
        let mut cases = runner.map(&singles, |&case| judge.judge(case, &[], &options.kinds))?;
        let left_out =
            |cases: &[Judged]| Vec::from_iter(cases.iter().flat_map(|own| own.left_out.clone()));
        let setting = &bench.setting;
        let mut untried_ranges = Vec::new();
        if !options.kinds.contains(&AssumptionKind::Chance) {
            untried_ranges.extend(setting.ranges.iter().map(|range| range.path.clone()));
        }
        let mut table = SurvivalTable {
            untried_ranges,
            follows_expiry: true,
            title: original.title.clone(),
            subject: setting.services.first().map(|first| {
                let is_alone = setting.services.iter().all(|other| other.cluster == first.cluster);
                if is_alone { "the cluster" } else { "the set of clusters" }.into()
            }),
            designs: contributions(&quiet).into_iter().flat_map(|plugin| plugin.designs).collect(),
            guessed: original.guessed_values(),
            seed,
            fails_at_ns: setting.fails_at.nanos(),
            patience_ns: setting.patience.nanos(),
            client_patience_ns: setting.client_patience.nanos(),
            defects: start::defects(&quiet).into_iter().map(|defect| defect.description).collect(),
            already_out: remarks.already_out,
            failures,
            columns: setting.columns.clone(),
            rows: rows::fold(cases.clone(), &bench).iter().map(rows::Fold::to_row).collect(),
            warnings: unique_in_order(remarks.warnings.into_iter().chain(left_out(&cases))),
            notes: unique_in_order(remarks.notes.into_iter()),
            ..SurvivalTable::default()
        };
        report(SurvivalProgress::Singles(&table));

        if options.tries_pairs {
            cases.extend(pairs::judge_pairs(&judge, &cases, &options.kinds)?);
            table.warnings = unique_in_order(table.warnings.drain(..).chain(left_out(&cases)));
        }
        let mut folds = rows::fold(cases, &bench);
        let can_estimate = options.tries_pairs && !setting.services.is_empty();
        let mut baseline = None;
        if let Some(reliability) = original.reliability.as_ref().filter(|_| can_estimate) {
            let Estimate { kinds, mut basis, .. } =
                judge.estimate(&[], reliability, Effort::FULL)?;
            if !basis.rates.is_empty() {
                table.availability = risks::rank(&mut folds, &kinds, &table.failures);
                let availability = table.availability.clone();
                let found =
                    baseline.insert(Baseline { judge: &judge, reliability, availability, kinds });
                basis.caveats.splice(0..0, found.weigh_guesses(&folds)?);
            }
            table.basis = Some(basis);
        }
        table.rows = folds.iter().map(rows::Fold::to_row).collect();
        if table.unrated_outages() > 0 {
            table.availability.iter_mut().for_each(|kind| kind.nines = None);
        }
        let returns = runner.map(&folds, |fold| judge.try_returns(fold, table.basis.is_some()))?;
        for (row, returns) in table.rows.iter_mut().zip(returns) {
            row.returns = returns;
        }
        advice::try_remedies(
            &judge,
            original,
            &options.kinds,
            &folds,
            baseline.as_ref(),
            &mut table,
        )?;
        let trials = folds.iter().map(|fold| fold.cases[0].slowest.clone()).collect();
        Ok(SurvivalStudy { table, quiet: quiet.clone(), trials })
    }

    /// Returns the scenario without its own events, from which every case starts.
    pub fn plan(&self) -> &Plan {
        &self.quiet
    }

    /// Returns the other files that the scenario reads.
    pub fn files(&self) -> &[PathBuf] {
        &self.quiet.files[1..]
    }

    /// Returns the text of a scenario that repeats the first case of the row at `index`, including the
    /// steps of a successful operator. `rename` maps each of [`SurvivalStudy::files`] to its path relative
    /// to the new file.
    ///
    /// # Panics
    ///
    /// Panics if the table has no such row.
    pub fn scenario_text(&self, index: usize, rename: &mut dyn FnMut(&Path) -> String) -> String {
        let Trial { outcome: repeated, edits, ended_ns, .. } = &self.trials[index];
        let outcome = &self.table.rows[index].first().outcome;
        let path = &self.quiet.files[0];
        let name = path.file_name().unwrap_or_default().display();
        let mut title = self.table.rows[index].first().case.title(&self.table.failures);
        title.extend(repeated.condition().map(|condition| format!(", {condition}")));
        let mut lines =
            vec![format!("Row {} of the survival table of {name}: {title}.", index + 1)];
        lines.extend(repeated.reason.iter().flat_map(|reason| reason.details.clone()));
        if !outcome.operator.is_empty() {
            lines.push(format!(
                "The last steps are the operator's: {}.",
                outcome.operator.join("; ")
            ));
        }
        lines.extend(outcome.caveats.iter().map(|caveat| caveat.text.clone()));
        let head =
            String::from_iter(lines.iter().map(|line| comment(&escape_controls(line)) + "\n"));

        let mut edits = edits.clone();
        edits.push(Edit::set(
            ScenarioKeys::TITLE,
            quoted(&format!("{}: {title}", self.table.title)),
        ));
        let mut plan = self.quiet.varied(&edits).expect("the case has been run");
        // A workload may name a time after the end of the case.
        let mut duration = SimDuration(*ended_ns);
        while duration < plan.duration {
            plan = plan
                .varied(&[Edit::set(ScenarioKeys::DURATION, duration.to_exact_string())])
                .unwrap_or(plan);
            duration = duration * 2;
        }
        let mut scenario =
            ScenarioNode::from_document(plan.plugins.vocabulary(), plan.source.document());
        scenario.rename_files(path, self.files(), rename);
        head + &pretty_toml_of(&scenario)
    }
}
