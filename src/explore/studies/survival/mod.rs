//! Builds the survival table of a scenario with clusters. The user guide is `docs/survival.md`.
//!
//! | step | module |
//! | --- | --- |
//! | remove the scenario's own events, and find when the services are up | [`bench`], [`setting`] |
//! | list the failures | [`failures`] |
//! | run each case until it has settled, and let an operator act if it must | [`bench`], [`observation`] |
//! | fold like cases into rows | [`rows`] |
//! | repeat cases with the alternatives of guesses, and with remedies | [`variants`] |

mod bench;
mod failures;
mod observation;
mod rows;
mod setting;

use crate::studies::results::survival::{
    Case, CaseResult, JudgedClients, JudgedService, Outage, Survival, SurvivalRow, SurvivalTable,
};
use crate::studies::runner::TrialRunner;
use crate::studies::search::baseline::{Document, SearchError};
use crate::studies::shrink::{comment, pretty_toml_of};
use bench::{Bench, Trial};
use std::path::{Path, PathBuf};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimTime, escape_controls, unique_in_order};
use winstorm_scenario::{FailureDomainKind, Plan, SweepPlan};

/// A survival table, and the scenarios that reproduce its rows.
pub struct SurvivalStudy {
    /// The results.
    pub table: SurvivalTable,
    document: Document,
    /// The trial of the worst case of each row.
    trials: Vec<Trial>,
    /// The original scenario, and then the files that it reads.
    files: Vec<PathBuf>,
}

impl SurvivalStudy {
    /// Tries every single failure of `loaded`, and with `tries_pairs` every pair, and then the remedies.
    /// `seed` replaces the scenario's own.
    ///
    /// # Errors
    ///
    /// Fails if no clustered service comes online, if the runner is stopped, or if a run panics or stalls.
    pub fn run(
        loaded: &SweepPlan,
        seed: Option<u64>,
        tries_pairs: bool,
        runner: &TrialRunner<'_>,
    ) -> Result<SurvivalStudy, SearchError> {
        let seed = seed.unwrap_or(loaded.plan.seed);
        if i64::try_from(seed).is_err() {
            return Err(SearchError::SeedTooLarge);
        }
        let mut remarks = Remarks::default();
        let bench = Bench::prepare(loaded, seed, &mut remarks, runner)?;
        remarks.add_omissions(&loaded.plan, &bench.plan);

        let mut trials = try_cases(&bench, tries_pairs, runner)?;
        let services = judged_services(&bench);
        mark_incomplete_services(&services, &mut trials);

        let mut rows = Vec::new();
        let mut worst_trials = Vec::new();
        for fold in rows::fold(trials) {
            let result =
                |trial: &Trial| CaseResult { case: trial.case, outcome: trial.outcome.clone() };
            let cases = fold.trials.iter().map(result).collect();
            rows.push(SurvivalRow { section: fold.section, cases });
            worst_trials.extend(fold.trials.into_iter().next());
        }

        let setting = &bench.setting;
        let clients = setting.clients.iter().map(|judged| JudgedClients {
            workload: judged.kind.workload.clone(),
            program: judged.kind.program.clone(),
            caveat: judged.kind.caveat.clone(),
        });
        let mut table = SurvivalTable {
            title: loaded.plan.title.clone(),
            seed,
            fails_at_ns: setting.fails_at.nanos(),
            patience_ns: setting.patience.nanos(),
            client_patience_ns: setting.client_patience.nanos(),
            failures: bench.failures.iter().map(|failure| failure.label.clone()).collect(),
            services,
            clients: clients.collect(),
            rows,
            advice: Vec::new(),
            warnings: remarks.warnings,
            notes: remarks.notes,
        };
        let files = loaded.plan.files.clone();
        Ok(SurvivalStudy { table, document: bench.document, trials: worst_trials, files })
    }

    /// Returns the other files that the scenario reads.
    pub fn files(&self) -> &[PathBuf] {
        &self.files[1..]
    }

    /// Returns the text of a scenario that repeats the worst case of the row at `index`, including the
    /// steps of a successful operator. `rename` maps each of [`SurvivalStudy::files`] to its path relative
    /// to the new file.
    ///
    /// # Panics
    ///
    /// Panics if the table has no such row.
    pub fn scenario_text(&self, index: usize, rename: &mut dyn FnMut(&Path) -> String) -> String {
        let Trial { case, outcome, entries, ended, .. } = &self.trials[index];
        let name = self.files[0].file_name().unwrap_or_default().display();
        let title = case.title(&self.table.failures);
        let mut lines =
            vec![format!("Row {} of the survival table of {name}: {title}.", index + 1)];
        lines.extend(outcome.reason.iter().flat_map(|reason| reason.details.clone()));
        if !outcome.operator.is_empty() {
            lines.push(format!(
                "The last steps are the operator's: {}.",
                outcome.operator.join("; ")
            ));
        }
        lines.extend(outcome.caveats.iter().cloned());
        let head =
            String::from_iter(lines.iter().map(|line| comment(&escape_controls(line)) + "\n"));

        let title = format!("{}: {title}", self.table.title);
        let document = self.document.with_title(&title).ending_at(*ended, entries);
        head + &pretty_toml_of(&document.relocated(entries, self.files(), rename))
    }
}

/// The sentences that accompany a table; see [`SurvivalTable::warnings`] and [`SurvivalTable::notes`].
#[derive(Default)]
struct Remarks {
    warnings: Vec<String>,
    notes: Vec<String>,
}

impl Remarks {
    /// Notes what the table leaves out of the `original` scenario, of which `plan` is the rest.
    fn add_omissions(&mut self, original: &Plan, plan: &Plan) {
        if original.faults.len() > plan.faults.len() || !original.steps.is_empty() {
            self.notes.push("The scenario's own faults and steps are left out.".into());
        }
        if !plan.faults.is_empty() {
            let faults = abbreviate_list(plan.faults.iter().map(|fault| &fault.what.description));
            self.notes.push(format!("Faults that last for the whole run are kept: {faults}."));
        }
        if !original.impact_guesses.is_empty() {
            let note =
                "The scenario's guesses are taken as written; their alternatives are not tried.";
            self.notes.push(note.into());
        }

        let domains = &plan.failure_domains;
        if domains.iter().any(|domain| domain.kind == FailureDomainKind::Site) {
            let mut servers = Vec::from_iter(crate::studies::servers::serving_hosts(plan));
            servers.retain(|&host| {
                host.index() < plan.host_count() && domains.site_of(host).is_none()
            });
            if !servers.is_empty() {
                let names = abbreviate_list(servers.iter().map(|&host| plan.name_of(host)));
                self.notes.push(format!(
                    "These servers have no `site`, so no site takes them down: {names}."
                ));
            }
        }
    }
}

/// Returns the trials of all cases. Those of single failures come first, in the order of the failures.
fn try_cases(
    bench: &Bench,
    tries_pairs: bool,
    runner: &TrialRunner<'_>,
) -> Result<Vec<Trial>, SearchError> {
    let mut firsts = Vec::from_iter(0..bench.failures.len());
    firsts.retain(|&first| tries_pairs || !bench.failures[first].label.is_patching);
    let mut trials = in_parallel(&firsts, runner, |&first| {
        bench.try_with_operator(Case::Alone { first }, &bench.healthy, runner)
    })?;
    if tries_pairs {
        let pairs = in_parallel(&trials, runner, |alone| try_pairs(bench, alone, runner))?;
        trials.extend(pairs.into_iter().flatten());
    }
    Ok(trials)
}

/// Tries the pairs that begin with the failure of the trial `alone`.
fn try_pairs(
    bench: &Bench,
    alone: &Trial,
    runner: &TrialRunner<'_>,
) -> Result<Vec<Trial>, SearchError> {
    let first = alone.case.first();
    let failure = &bench.failures[first];
    let mut seconds = Vec::from_iter(0..bench.failures.len());
    seconds.retain(|&second| {
        let other = &bench.failures[second];
        second != first && !other.label.is_patching && !failure.includes(other)
    });

    let mut trials = Vec::new();
    for &second in &seconds {
        if first < second && !failure.label.is_patching && !bench.failures[second].includes(failure)
        {
            let case = Case::AtOnce { first, second };
            trials.push(bench.try_with_operator(case, &bench.healthy, runner)?);
        }
    }

    // A second failure says nothing new about services that are all down already.
    if alone.outcome.services.iter().any(|&outage| outage != Outage::Endless) {
        let second_at = bench.time_of_second_failure(alone);
        let trunk = bench.trunk(first, second_at, runner)?;
        for &second in &seconds {
            let case = Case::InTurn { first, second, second_at_ns: second_at.nanos() };
            trials.push(bench.try_with_operator(case, &trunk, runner)?);
        }
    }
    Ok(trials)
}

fn judged_services(bench: &Bench) -> Vec<JudgedService> {
    let has_several_clusters = bench.plan.failover_sets().len() > 1;
    let mut services = Vec::new();
    for service in &bench.setting.services {
        let mut name = service.name.clone();
        if has_several_clusters {
            name += &format!(" of {}", service.cluster);
        }
        services.push(JudgedService { name, not_simulated: service.not_simulated.clone() });
    }
    services
}

/// Gives a caveat to every outcome in which a service comes back whose simulation is incomplete.
fn mark_incomplete_services(services: &[JudgedService], trials: &mut [Trial]) {
    for Trial { outcome, .. } in trials {
        let mut missing = Vec::new();
        for (service, &outage) in services.iter().zip(&outcome.services) {
            if outage != Outage::Endless || outcome.verdict == Survival::NeedsOperator {
                missing.extend(service.not_simulated.iter().map(String::as_str));
            }
        }
        if !missing.is_empty() {
            let missing = unique_in_order(missing.into_iter()).join(", ");
            let caveat = format!(
                "The real service may still fail, because this is not simulated: {missing}."
            );
            outcome.caveats.push(caveat);
        }
    }
}

/// Calls `work` for each of `items` on the runner's threads, and returns the results in order.
fn in_parallel<Item: Sync, Output: Send>(
    items: &[Item],
    runner: &TrialRunner<'_>,
    work: impl Fn(&Item) -> Result<Output, SearchError> + Sync,
) -> Result<Vec<Output>, SearchError> {
    let mut results = Vec::new();
    let job = |index: u64| Ok(work(&items[index as usize]));
    runner.try_each(items.len() as u64, job, |_, result| results.push(result))?;
    results.into_iter().collect()
}

/// Rounds `time` up to a whole minute, so that the times in a row's scenario are easy to read.
fn next_minute(time: SimTime) -> SimTime {
    SimTime(time.nanos().next_multiple_of(winstorm_base::SimDuration::from_mins(1).nanos()))
}
