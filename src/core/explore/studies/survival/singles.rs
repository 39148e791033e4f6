//! Tries a change to a scenario against the single failures, as a survival table tries a remedy.

use super::advice::{
    NewCaveat, common_assumptions, comparisons, effects, judge_of_change, new_caveats,
};
use super::bench::Bench;
use super::judge::{Context, Judge};
use super::rows::{Fold, fold};
use super::setting::Setting;
use super::start::{Remarks, quiet_plan};
use crate::studies::results::survival::{Case, Effect};
use crate::studies::runner::{TrialError, TrialRunner};
use std::sync::Arc;
use winstorm_scenario::{Assumption, AssumptionKind, Edit, InvalidEdit, Plan};

/// The assumptions that are weighed. Which node has a group decides what the loss of a node does.
const KINDS: [AssumptionKind; 1] = [AssumptionKind::Owner];

/// The single failures of a scenario, and what each of them does.
pub(crate) struct SingleFailures {
    quiet: Arc<Plan>,
    bench: Arc<Bench>,
    common: Vec<Assumption>,
    folds: Vec<Fold>,
}

/// The harm that a change does to the single failures.
pub(crate) struct SideEffects {
    /// The failures that become worse, the worst first.
    pub effects: Vec<Effect>,
    /// The reservations that hold only with the change.
    pub caveats: Vec<NewCaveat>,
}

impl SingleFailures {
    /// Tries the single failures of `plan`. Returns `None` if nothing works that a failure could harm.
    ///
    /// # Errors
    ///
    /// Fails if the scenario cannot do without its own events, or if a run has no result.
    pub(crate) fn of(
        plan: &Plan,
        seed: u64,
        runner: &TrialRunner<'_>,
    ) -> Result<Option<SingleFailures>, TrialError> {
        let loaded = plan.loader().load(plan.own_text(), plan.source.overrides(), &[]);
        let loaded = loaded.map_err(|errors| InvalidEdit(errors.to_string()))?;
        let mut remarks = Remarks::default();
        let quiet = Arc::new(quiet_plan(&loaded, seed, &mut remarks)?);
        let setting = Setting::find(&quiet, plan.duration, &mut remarks, runner)?;
        if setting.columns.is_empty() {
            return Ok(None);
        }
        let bench = Arc::new(Bench::new(&quiet, &[], setting, runner)?);
        // Patching comes last.
        let count = bench.failures.partition_point(|failure| !failure.label.is_patching);
        let cases = Vec::from_iter((0..count).map(|first| Case::Alone { first }));

        let context = Context::new(&quiet, false, runner, Vec::new(), &|_| {});
        let judge = Judge::new(&context, bench.clone(), Vec::new(), Vec::new());
        let folds = fold(runner.map(&cases, |&case| judge.judge(case, &[], &KINDS))?, &bench);
        let common = common_assumptions(&judge)?;
        Ok(Some(SingleFailures { quiet: quiet.clone(), bench, common, folds }))
    }

    /// Tries the failures again with `edits`. Returns `None` if a service or its clients are then out even
    /// without a failure.
    ///
    /// # Errors
    ///
    /// Fails if the edits do not fit, or if a run has no result.
    pub(crate) fn side_effects(
        &self,
        edits: &[Edit],
        runner: &TrialRunner<'_>,
    ) -> Result<Option<SideEffects>, TrialError> {
        // Edits that do not fit must not be taken for the outage below.
        self.quiet.varied(&[&self.bench.healthy.pins[..], edits].concat())?;
        let context = Context::new(&self.quiet, false, runner, Vec::new(), &|_| {});
        let judge = match judge_of_change(&context, &self.bench, edits, &self.common) {
            Err(TrialError::Invalid(_)) => return Ok(None),
            judge => judge?,
        };
        let comparisons = comparisons(&self.bench, &judge.bench, &self.folds);
        let results = runner.map(&comparisons, |one| judge.judge(one.case, &[], &KINDS))?;
        let mut effects = effects(&comparisons, &results, &self.bench.setting.columns);
        effects.retain(|effect| effect.change.is_harm());
        Ok(Some(SideEffects { effects, caveats: new_caveats(&comparisons, &results) }))
    }
}
