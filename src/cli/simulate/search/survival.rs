//! `winstorm search --single-points` for a scenario with a cluster, which yields a survival table.
//!
//! The table takes seconds, so unlike a search it saves no progress.

use super::{ScenarioFile, SearchArguments, name_beside, with_inputs};
use crate::cli::exit::{Exit, output_failure, print_json, print_styled, style};
use crate::cli::output::SummaryFormat;
use crate::cli::signals::Signals;
use crate::cli::simulate::stored::keep_modes;
use crate::cli::trials::{JobsOption, with_runner};
use std::path::{Path, PathBuf};
use std::time::Duration;
use winstorm_console::folder_of;
use winstorm_explore::{Search, SearchError, SearchOptions, SurvivalStudy, TrialRunner};
use winstorm_report::{Folder, OutputError, SearchReport, SummaryExtras, SurvivalReport};
use winstorm_scenario::SweepPlan;

/// Makes the table of `loaded`, writes it to the output folder and prints it. `elapsed` returns the wall
/// time since the command started.
pub(super) fn main(
    arguments: &SearchArguments,
    loaded: &SweepPlan,
    elapsed: &dyn Fn() -> Duration,
) -> Result<Exit, Exit> {
    if arguments.shard.is_some() {
        return Err(usage_error!(
            "--shard does not apply to the survival table of a cluster, because its pairs and its \
             advice are chosen from the results of all earlier runs; use --jobs on one computer"
        ));
    }
    for (option, is_given) in [
        ("--budget", arguments.budget.is_some()),
        ("--until-failure", arguments.until_failure),
        ("--exhaustive", arguments.exhaustive),
    ] {
        if is_given {
            return Err(usage_error!("{option} does not apply to the survival table of a cluster"));
        }
    }
    let dir = arguments.folder();
    let folder = Folder::open_for_search(&dir).and_then(Folder::without_journals);
    let folder = folder.map_err(output_failure)?;

    let signals = Signals::listen();
    let outcome =
        with_runner(&signals, &loaded.plan, JobsOption::from(arguments.jobs), |runner| {
            match study(arguments, loaded, runner) {
                // The scenario is to blame for these, and not the program.
                Err(error @ (SearchError::NothingServes(_) | SearchError::SeedTooLarge)) => {
                    Ok(Err(error))
                }
                outcome => outcome.map(Ok),
            }
        })?;
    let (study, report) = outcome.map_err(|error| usage_error!("{error}"))?;

    let home = folder_of(&arguments.run.file);
    let written = signals.finishing(|| write_files(&study, &report, home, &folder));
    let dir = written.is_ok().then_some(dir.as_path());
    let wall_s = Some(elapsed().as_secs_f64());
    match arguments.format {
        SummaryFormat::Json => print_json(&report.json(dir, wall_s))?,
        SummaryFormat::Text => {
            let files = written.as_ref().cloned().unwrap_or_default();
            let extras =
                SummaryExtras { wall_s, files, verbose: arguments.verbose, ..Default::default() };
            print_styled(&report.text(dir, &extras, style()))?;
        }
    }
    written.map_err(output_failure)?;
    Ok(arguments.exit(if report.has_bug() { Exit::Failed } else { Exit::Success }))
}

fn study(
    arguments: &SearchArguments,
    loaded: &SweepPlan,
    runner: &TrialRunner<'_>,
) -> Result<(SurvivalStudy, SurvivalReport), SearchError> {
    let study = SurvivalStudy::run(loaded, arguments.run.seed, arguments.depth > 1, runner)?;
    let lookups = loaded.plan.has_lookups().then(|| judge_lookups(arguments, loaded, runner));
    let lookups = lookups.transpose()?;
    let counts = runner.counts();
    let report = SurvivalReport {
        scenario: arguments.run.name(),
        options: arguments.words(),
        table: study.table.clone(),
        lookups,
        runs: counts.runs,
        events: counts.events,
    };
    Ok((study, report))
}

/// Finds the single points of failure of the lookups, as for a scenario without a cluster.
fn judge_lookups(
    arguments: &SearchArguments,
    loaded: &SweepPlan,
    runner: &TrialRunner<'_>,
) -> Result<SearchReport, SearchError> {
    let options = SearchOptions { tries_pairs: false, ..arguments.search_options() };
    let search = Search::prepare(loaded, options, runner)?;
    let outline = search.outline().clone();
    let mut report = SearchReport::new(arguments.run.name(), arguments.words(), outline);
    let mut all = Vec::new();
    let run_job = |job| Ok(search.run_job(job, runner));
    runner.try_each(report.jobs(), run_job, |_, results| all.push(results))?;
    for (job, results) in (0..).zip(all) {
        report.add(job, results?);
    }
    // The table has the outages of the groups already.
    for point in &mut report.results.single_points {
        point.services = Default::default();
    }
    Ok(report)
}

/// Writes the report, and the scenario of each row. `home` is the folder of the original scenario.
fn write_files(
    study: &SurvivalStudy,
    report: &SurvivalReport,
    home: &Path,
    folder: &Folder,
) -> Result<Vec<PathBuf>, OutputError> {
    let mut scenarios = Vec::new();
    for index in 0..report.table.rows.len() {
        let text = study.scenario_text(index, &mut |path| name_beside(home, path));
        scenarios.push(ScenarioFile { name: SurvivalReport::row_file(index), text });
    }
    let mut files = report.files();
    files.extend(with_inputs(scenarios, home, study.files())?);
    let written = folder.replace(&files, Vec::new())?;
    keep_modes(study.files(), &written);
    Ok(written)
}
