//! `winstorm compare`: compares new results with a baseline, or merges the output folders of sweeps
//! or searches.
//!
//! [`main`] takes the first of these that applies:
//!
//! 1. A folder holds a survival table, which is shown again or compared with another. Or it holds a search,
//!    which is shown again, or a part of one, which is merged.
//! 2. Two folders without `--merge` are BASE and NEW, unless they are parts of one sweep and there
//!    is no `--fail-if`.
//! 3. The folders are merged: parts of one sweep into the whole, and other sweeps side by side.
//!
//! An input folder is never overwritten.

use super::index::{ListedRun, runs_in};
use super::parts::{self, Part};
use super::search::SearchComparison;
use super::sweep::write_and_show;
use crate::cli::reference::metrics::{MetricSelection, known_names};
use crate::cli::shared::exit::{
    Exit, not_deterministic, output_failure, print_json, print_styled, report_fatal, style,
    sweep_exit_code, verdict_exit_code,
};
use crate::cli::shared::files::{
    PathArgument, ensure_distinct, is_output_folder, note_other_default, open_output,
};
use crate::cli::shared::output::{ReportFormat, ReportOptions, SummaryFormat};
use crate::cli::shared::stored::{
    InputCopies, StoredInputs, is_interrupted_run, note_other_builds, read_rows, unreadable,
};
use clap::Args;
use std::path::{Path, PathBuf};
use winstorm_base::SortedSet;
use winstorm_explore::build;
use winstorm_explore::studies::results::merge::MergeError;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_report::{Comparison, SummaryExtras};
use winstorm_results::command::{command_line, path_argument, sweep_command};
use winstorm_results::saved::{
    Folder, Format, Journal, OutputFolder, Purpose, ReadError, SavedSearch, Source,
    new_folder_beside, read_unfinished,
};
use winstorm_results::statistics::{Threshold, are_parts, compare_sweeps, is_measured};
use winstorm_scenario::Plugins;

#[derive(Args, Debug)]
#[command(after_help = "\
Exit codes for BASE NEW: 1 if NEW has a failure that BASE lacks, or exceeds a --fail-if; 5 if that cannot be
decided, as for a metric that only one side has; otherwise 0, also for cured and known failures. For survival
tables, the code is 1 if any row got worse.

When folders are merged, the exit code is that of their runs, or 5 instead of 0 if runs are missing.")]
pub(crate) struct CompareArguments {
    /// Output folders. The parts of a sweep or search that `--shard` has made are merged. Otherwise
    /// two folders of `run`, `sweep` or `survive` are BASE and NEW, and more runs or sweeps are shown side by
    /// side. One folder is shown again.
    #[arg(required = true, value_name = "DIR")]
    folders: Vec<PathBuf>,
    /// Fail if a metric changes by more than this from BASE to NEW, as in `'failover.time>+10%'`,
    /// `'failover.time>+2s'` or `'lookup.success<-1%'`. The worst value of each run counts, and a run
    /// without an outage or failover as zero. The median over the seeds must stay within the limit, and bad
    /// runs must not become more frequent. Can be repeated.
    #[arg(long, value_name = "METRIC>CHANGE", conflicts_with = "merge")]
    fail_if: Vec<Threshold>,
    /// Put two different folders side by side too, instead of treating the first as a baseline.
    #[arg(long)]
    merge: bool,
    #[command(flatten)]
    metrics: MetricSelection,
    /// The folder for the tables, the report and the charts [default: none for BASE NEW; otherwise
    /// `comparison`].
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    #[command(flatten)]
    report: ReportOptions,
}

/// BASE or NEW.
struct Side<'a> {
    folder: &'a Path,
    /// The results by the name of their subfolder. Results in `folder` itself have an empty name.
    results: Vec<(String, Sweep)>,
}

impl CompareArguments {
    /// Returns the folder for the merged or compared results of `scenarios`, which is none of the inputs.
    fn output_folder<'a>(
        &self,
        plugins: &Plugins,
        scenarios: impl IntoIterator<Item = &'a str>,
    ) -> Result<OutputFolder, Exit> {
        let scenarios = winstorm_base::unique_in_order(scenarios.into_iter());
        let source = Source::of(scenarios.into_iter().map(Path::new));
        let folder = match &self.out {
            Some(out) => OutputFolder::named(out, build(plugins), source),
            None => {
                let usual = Path::new("comparison");
                let folder = OutputFolder::by_default(usual, build(plugins), source);
                note_other_default(usual, folder.path());
                folder
            }
        };
        let mut paths = vec![PathArgument::written("--out", folder.path())];
        paths.extend(self.folders.iter().map(|dir| PathArgument::read("the results in", dir)));
        ensure_distinct(&paths)?;
        Ok(folder)
    }
}

pub(crate) fn main(plugins: &Plugins, mut arguments: CompareArguments) -> Result<Exit, Exit> {
    let metrics = &arguments.metrics.resolve(plugins)?;
    if arguments.fail_if.is_empty() {
        skip_unstarted_parts(plugins, &mut arguments.folders);
    } else if arguments.folders.len() != 2 {
        return Err(usage_error!("--fail-if needs exactly two folders, BASE and NEW"));
    }
    let arguments = &arguments;
    if arguments.folders.iter().any(|dir| Format::SurvivalTable.belongs_in(dir)) {
        return compare_tables(plugins, arguments, metrics);
    }
    if let Some(dir) = arguments.folders.iter().find(|dir| SavedSearch::is_in(dir)) {
        return compare_searches(plugins, arguments, metrics, dir);
    }
    if let [base, new] = &arguments.folders[..]
        && !arguments.merge
    {
        let base = read_side(plugins, base)?;
        let new = read_side(plugins, new)?;
        let is_one_sweep = match [&base.results[..], &new.results[..]] {
            [[(name, first)], [(_, second)]] => name.is_empty() && are_parts(&[first, second]),
            _ => false,
        };
        if !is_one_sweep || !arguments.fail_if.is_empty() {
            for side in [&base, &new] {
                let builds = side.results.iter().flat_map(|(_, sweep)| sweep.builds());
                note_other_builds(plugins, side.folder, SortedSet::from_iter(builds));
            }
            return compare_with_baseline(plugins, arguments, metrics, &base, &new);
        }
    }
    merge(plugins, arguments, metrics)
}

/// Removes from `folders` those that are empty or do not exist, if another one holds a part. A task
/// that was killed early leaves such a folder, and its part is then reported as missing.
fn skip_unstarted_parts(plugins: &Plugins, folders: &mut Vec<PathBuf>) {
    let is_part = |folder: &PathBuf| {
        is_search_part(folder)
            || read_sweep_or_part(plugins, folder).is_ok_and(|sweep| sweep.shard.is_some())
    };
    let (unused, used): (Vec<_>, Vec<_>) =
        folders.iter().cloned().partition(|folder| Folder::is_unused(folder));
    if !unused.is_empty() && used.iter().any(is_part) {
        for folder in unused {
            noteln!("warning: `{}` has no results, and was skipped", folder.display());
        }
        *folders = used;
    }
}

fn compare_tables(
    plugins: &Plugins,
    arguments: &CompareArguments,
    metrics: &[String],
) -> Result<Exit, Exit> {
    let report = arguments.report;
    for (option, is_given) in [
        ("--out", arguments.out.is_some()),
        ("--fail-if", !arguments.fail_if.is_empty()),
        ("--merge", arguments.merge),
        ("--metric", !metrics.is_empty()),
        ("--all-files", report.all_files),
    ] {
        if is_given {
            return Err(usage_error!("{option} does not apply to survival tables"));
        }
    }
    crate::cli::networks::survive::compare(
        plugins,
        &arguments.folders,
        &report.extras(),
        report.format,
    )
}

fn is_search_part(folder: &Path) -> bool {
    matches!(SavedSearch::read(folder), Ok(Some(saved)) if saved.header.shard.is_some())
}

/// Shows the search in `dir` if it is whole and the only folder, or else merges the parts of a search.
fn compare_searches(
    plugins: &Plugins,
    arguments: &CompareArguments,
    metrics: &[String],
    dir: &Path,
) -> Result<Exit, Exit> {
    let report = arguments.report;
    let is_whole = arguments.folders.len() == 1 && !is_search_part(dir);
    for (option, is_given) in [
        ("--out", is_whole && arguments.out.is_some()),
        ("--fail-if", !arguments.fail_if.is_empty()),
        ("--metric", !metrics.is_empty()),
        ("--all-files", report.all_files),
        ("--format markdown", report.format == ReportFormat::Markdown),
    ] {
        if is_given {
            return Err(usage_error!(
                "{option} does not apply to the search in `{}`",
                dir.display()
            ));
        }
    }
    let format =
        if report.format == ReportFormat::Json { SummaryFormat::Json } else { SummaryFormat::Text };
    let comparison = SearchComparison { plugins, format, verbose: report.verbose };
    if is_whole {
        return comparison.show(dir);
    }
    comparison.merge(&arguments.folders, &|scenario| arguments.output_folder(plugins, [scenario]))
}

/// Reads the results in `folder`, which have no name, or those in its subfolders, which `run` and `sweep`
/// write for several scenarios.
fn read_side<'a>(plugins: &Plugins, folder: &'a Path) -> Result<Side<'a>, Exit> {
    let read = |folder: &Path| -> Result<Sweep, Exit> {
        let mut sweep = read_results(plugins, folder)?;
        use_stored_scenario(&mut sweep, folder);
        Ok(sweep)
    };
    let runs = inner_runs(folder)?;
    if runs.is_empty() {
        return Ok(Side { folder, results: vec![(String::new(), read(folder)?)] });
    }
    let mut results = Vec::new();
    for run in runs.into_iter().filter(|run| run.error.is_none()) {
        let sweep = read(&folder.join(&run.subfolder))?;
        results.push((run.subfolder, sweep));
    }
    Ok(Side { folder, results })
}

/// Returns the runs in the subfolders of `folder`, or none if `folder` itself holds results.
fn inner_runs(folder: &Path) -> Result<Vec<ListedRun>, Exit> {
    let has_results = is_output_folder(folder) || Journal::is_in(folder);
    if folder.is_dir() && !has_results { runs_in(folder) } else { Ok(Vec::new()) }
}

/// Makes the commands that are printed for `sweep` use the scenario in its `folder`, because the original
/// file may have been edited between two sweeps.
fn use_stored_scenario(sweep: &mut Sweep, folder: &Path) {
    if StoredInputs::is_in(folder) {
        for combination in &mut sweep.combinations {
            combination.scenario = folder.display().to_string();
        }
    }
}

fn compare_with_baseline(
    plugins: &Plugins,
    arguments: &CompareArguments,
    metrics: &[String],
    base: &Side<'_>,
    new: &Side<'_>,
) -> Result<Exit, Exit> {
    let mut thresholds = Vec::new();
    for given in &arguments.fail_if {
        for metric in known_names(plugins, "--fail-if", &given.metric)? {
            let mut threshold = given.clone();
            threshold.metric = metric;
            thresholds.push(threshold);
        }
    }
    for wanted in metrics {
        let mut results = base.results.iter().chain(&new.results);
        if !results.any(|(_, sweep)| is_measured(sweep, wanted)) {
            return Err(usage_error!("--metric {wanted}: no run recorded this metric"));
        }
    }

    let names = [base, new].map(|side| side.folder.display().to_string());
    let results = [base, new].map(|side| side.results.clone());
    let mut extras = SummaryExtras { metrics: metrics.to_vec(), ..arguments.report.extras() };
    let mut comparison = Comparison::new(names, results, metrics, &thresholds);
    add_errors(&mut comparison, base, new)?;

    if arguments.out.is_some() {
        let both = join_sides(base, new)?;
        let out = arguments.output_folder(plugins, scenarios_of(&both))?;
        let set = arguments.report.file_set();
        let files = comparison.files(&both, &extras, set);
        let folder = open_output(&out, Purpose::Results, &[])?;
        let tables =
            winstorm_report::write_long_tables(&both, set, &folder).map_err(report_fatal)?;
        extras.files = folder.replace(&files, tables).map_err(output_failure)?;
    } else if arguments.report.all_files {
        return Err(usage_error!("--all-files needs --out"));
    }

    if arguments.report.format == ReportFormat::Json {
        print_json(&serde_json::to_string(&comparison).expect("plain data"))?;
    } else {
        print_styled(&comparison.text(&extras, style()))?;
    }
    Ok(verdict_exit_code(comparison.verdict()))
}

/// Adds the scenarios that did not run, and are therefore not among the results.
fn add_errors(comparison: &mut Comparison, base: &Side<'_>, new: &Side<'_>) -> Result<(), Exit> {
    let base_runs = inner_runs(base.folder)?;
    let new_runs = inner_runs(new.folder)?;
    for run in new_runs.iter().filter(|run| !run.is_unfinished()) {
        if let Some(error) = &run.error {
            let has_failed_too = |old: &ListedRun| {
                old.subfolder == run.subfolder && old.error.is_some() && !old.is_unfinished()
            };
            comparison.add_error(&run.subfolder, error, base_runs.iter().any(has_failed_too));
        }
    }
    for (side, runs) in [(base, base_runs), (new, new_runs)] {
        for run in runs.iter().filter(|run| run.is_unfinished()) {
            comparison.add_unfinished(&run.subfolder, &side.folder.display().to_string());
        }
    }
    Ok(())
}

/// Joins all results of both sides into one sweep, for the charts and tables of `--out`.
fn join_sides(base: &Side<'_>, new: &Side<'_>) -> Result<Sweep, Exit> {
    let mut sweeps = Vec::new();
    for side in [base, new] {
        for (subfolder, sweep) in &side.results {
            let name = format!("{} {subfolder}", name_of(side.folder));
            sweeps.push((name.trim().to_string(), sweep.clone()));
        }
    }
    if sweeps.is_empty() {
        return Err(usage_error!("--out: neither folder has results"));
    }
    compare_sweeps(sweeps).map_err(merge_failure)
}

fn scenarios_of(sweep: &Sweep) -> impl Iterator<Item = &str> {
    sweep.combinations.iter().map(|combination| combination.scenario.as_str())
}

fn merge_failure(why: MergeError) -> Exit {
    match why {
        MergeError::Differs { .. } => not_deterministic(&why),
        _ => usage_error!("cannot merge these folders: {why}"),
    }
}

/// Merges the parts of one sweep, or puts different sweeps side by side, and reports on the whole.
fn merge(
    plugins: &Plugins,
    arguments: &CompareArguments,
    metrics: &[String],
) -> Result<Exit, Exit> {
    let mut sweeps = Vec::new();
    let mut parts = Vec::new();
    for folder in &arguments.folders {
        let sweep = read_results(plugins, folder)?;
        note_other_builds(plugins, folder, sweep.builds());
        parts.push(SweepPart::of(plugins, folder, &sweep));
        sweeps.push((name_of(folder), sweep));
    }
    let mut inputs = InputCopies::default();
    if are_parts(&Vec::from_iter(sweeps.iter().map(|(_, sweep)| sweep))) {
        let (_, first) = &sweeps[0];
        if let Some(index) = sweeps.iter().position(|(_, sweep)| !sweep.is_same_sweep(first))
            && index > 0
        {
            parts::name_odd_part(&arguments.folders, index);
        }
        // The folder of an unfinished part has no inputs, or those of an earlier sweep.
        let mut written = parts.iter().filter(|part| part.is_complete || part.shard.is_none());
        if let Some(SweepPart { folder, .. }) =
            written.find(|part| StoredInputs::is_in(part.folder))
        {
            inputs = StoredInputs::copy(folder)?;
        }
    } else {
        for ((_, sweep), folder) in sweeps.iter_mut().zip(&arguments.folders) {
            use_stored_scenario(sweep, folder);
        }
    }
    let whole = compare_sweeps(sweeps).map_err(merge_failure)?;

    let out = arguments.output_folder(plugins, scenarios_of(&whole))?;
    let folder = open_output(&out, Purpose::Results, &[])?;
    let out = out.path();
    // The tables of an incomplete comparison do not record the commands that would complete it.
    let mut resume_commands = Vec::new();
    if whole.missing() > 0 && parts.iter().all(|part| part.can_be_completed) {
        resume_commands = completion_commands(arguments, metrics, out, &parts, &whole);
    } else if whole.missing() > 0 && whole.compared.is_none() {
        // This build cannot add to the runs of another.
        resume_commands.push(sweep_command(&whole, None, metrics, &new_folder_beside(out)));
    }
    if arguments.report.format == ReportFormat::Json {
        for command in &resume_commands {
            noteln!("{command}");
        }
    }
    let extras =
        SummaryExtras { resume_commands, metrics: metrics.to_vec(), ..arguments.report.extras() };
    write_and_show(&whole, inputs, &folder, arguments.report, extras)?;
    Ok(sweep_exit_code(&whole))
}

/// Why a folder has no runs to compare.
enum NoRuns {
    /// The folder has unfinished work, of which this is the description. Any results are older.
    Unfinished(String),
    Unreadable(ReadError),
}

/// Like [`read_rows`], but also reads the runs that an unfinished part has saved so far.
fn read_sweep_or_part(plugins: &Plugins, folder: &Path) -> Result<Sweep, NoRuns> {
    let journals = Journal::read_all(folder).map_err(|why| NoRuns::Unfinished(why.to_string()))?;
    let written = read_rows(plugins, folder);
    let Some(unfinished) = Folder::unfinished_in(folder, &build(plugins)) else {
        return written.map_err(NoRuns::Unreadable);
    };
    let Some(begun) = read_unfinished(plugins.catalogue(), &journals) else {
        return Err(NoRuns::Unfinished(unfinished));
    };
    match written {
        // Those of any other sweep are outdated.
        Ok(written) if written.is_same_sweep(&begun) && written.shard == begun.shard => Ok(written),
        _ if begun.shard.is_some() => Ok(begun),
        _ => Err(NoRuns::Unfinished(unfinished)),
    }
}

/// Reads the results of the sweep or run in `folder`, or prints why there are none.
fn read_results(plugins: &Plugins, folder: &Path) -> Result<Sweep, Exit> {
    let name = folder.display();
    let mut sweep = read_sweep_or_part(plugins, folder).map_err(|error| match error {
        NoRuns::Unfinished(why) => usage_error!("`{name}` has no results yet: {why}"),
        NoRuns::Unreadable(error) if Format::Rows.belongs_in(folder) => unreadable(folder)(error),
        NoRuns::Unreadable(error) => {
            usage_error!("`{name}` is not the output folder of a sweep or run: {error}")
        }
    })?;
    sweep.dedup_runs().map_err(merge_failure)?;
    if is_interrupted_run(folder) {
        noteln!("note: the run in {name} was interrupted, so it counts as missing");
        sweep.rows.clear();
    }
    Ok(sweep)
}

/// The output folder of a sweep that may be one part of a larger sweep.
struct SweepPart<'a> {
    folder: &'a Path,
    /// I and N of `--shard I/N`.
    shard: Option<(u32, u32)>,
    is_complete: bool,
    /// Whether the part is complete or a command can supply its missing runs.
    can_be_completed: bool,
    /// The command that runs the whole sweep in this folder, or `None` if the folder already
    /// contains the whole sweep.
    completion_command: Option<String>,
}

impl<'a> SweepPart<'a> {
    fn of(plugins: &Plugins, folder: &'a Path, sweep: &Sweep) -> SweepPart<'a> {
        let is_complete = sweep.missing() == 0;
        let shard = sweep.shard;
        let completion_command = if is_complete && shard.is_none() {
            None
        } else {
            Some(sweep_command(sweep, None, &[], folder))
        };
        let is_own = sweep.builds().into_iter().all(|other| *other == build(plugins));
        let can_be_completed = if is_own {
            is_complete || sweep.compared.is_none()
        } else {
            is_complete && shard.is_none()
        };
        SweepPart { folder, shard, is_complete, can_be_completed, completion_command }
    }
}

/// Returns the commands that execute the runs missing from `parts`, followed by the command that
/// merges the results.
fn completion_commands(
    arguments: &CompareArguments,
    metrics: &[String],
    out: &Path,
    parts: &[SweepPart<'_>],
    whole: &Sweep,
) -> Vec<String> {
    let mut options = Vec::new();
    options.extend(metrics.iter().flat_map(|name| ["--metric".to_string(), name.clone()]));
    options.extend(arguments.report.all_files.then(|| "--all-files".to_string()));
    options.extend(arguments.out.iter().flat_map(|out| ["--out".to_string(), path_argument(out)]));

    let is_comparison = whole.compared.is_some();
    let mut shards = Vec::new();
    for &SweepPart { folder, shard, is_complete, .. } in parts {
        shards.extend(shard.map(|shard| Part { folder, shard, is_finished: is_complete }));
    }
    if !is_comparison && !shards.is_empty() {
        let command = |shard, folder: &Path| sweep_command(whole, Some(shard), &[], folder);
        return parts::completion_commands(&shards, &options, &command);
    }

    let mut commands =
        Vec::from_iter(parts.iter().filter_map(|part| part.completion_command.clone()));
    // No part can supply the missing runs, so the whole sweep has to be run.
    if commands.is_empty() {
        return vec![sweep_command(whole, None, metrics, out)];
    }
    let mut words = Vec::from_iter(arguments.folders.iter().map(|folder| path_argument(folder)));
    words.extend(options);
    if is_comparison {
        words.push("--merge".into());
    }
    commands.push(command_line("compare", &words));
    commands
}

/// Returns the last component of the folder's path, or the whole path if there is none.
fn name_of(folder: &Path) -> String {
    let name = folder.file_name().map(|name| name.to_string_lossy().into_owned());
    name.unwrap_or_else(|| folder.display().to_string())
}
