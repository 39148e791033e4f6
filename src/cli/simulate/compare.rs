//! `winstorm compare`: compares new results with a baseline, or merges the output folders of sweeps.
//!
//! [`main`] takes the first of these that applies:
//!
//! 1. A folder holds a search, which can only be shown again.
//! 2. Two folders without `--merge` are BASE and NEW, unless they are parts of one sweep and there
//!    is no `--fail-if`.
//! 3. The folders are merged: parts of one sweep into the whole, and other sweeps side by side.
//!
//! An input folder is never overwritten, except for a single folder of `sweep --share` without
//! `--out`, which is locked before its blocks are read.

use super::share::share_failure;
use super::stored::{InputCopies, StoredInputs};
use super::suite::{ListedRun, runs_in};
use super::sweep::write_and_show;
use crate::cli::exit::{
    Exit, not_deterministic, output_failure, print_json, print_styled, report_fatal, style,
    sweep_exit_code, verdict_exit_code,
};
use crate::cli::files::{PathArgument, ensure_distinct};
use crate::cli::output::{ReportFormat, ReportOptions, SummaryFormat};
use crate::cli::reference::metrics::{MetricSelection, known_name};
use clap::Args;
use std::path::{Path, PathBuf};
use winstorm_report::{
    Comparison, Folder, ReadError, SavedSearch, SharedSweep, SummaryExtras, Threshold, are_parts,
    command_line, compare_sweeps, is_results_folder, path_argument, read_sweep, share_command,
    sweep_command,
};
use winstorm_scenario::Plugins;
use winstorm_scenario::metrics::studies::merge::MergeError;
use winstorm_scenario::metrics::studies::sweep::Sweep;

/// The maximum number of commands suggested for running the missing parts of a sweep. A sweep with
/// more missing parts is assumed to be launched by other means.
const COMMANDS_MAX: usize = 20;

#[derive(Args, Debug)]
#[command(after_help = "\
Exit codes for BASE NEW: 1 if NEW has a failure that BASE lacks, or exceeds a --fail-if; 5 if that cannot be
decided, as for a metric that only one side has; otherwise 0, also for cured and known failures.

When folders are merged, the exit code is that of their runs, or 5 instead of 0 if runs are missing.")]
pub(crate) struct CompareArguments {
    /// Output folders of `sweep` or `run`. Two folders are BASE and NEW, unless they are parts of one sweep,
    /// which are merged. More folders are shown side by side. One folder, also of `search`, is shown again.
    #[arg(required = true, value_name = "DIR")]
    folders: Vec<PathBuf>,
    /// Fail if a metric changes by more than this from BASE to NEW, as in `'failover.time>+10%'`,
    /// `'failover.time>+2s'` or `'lookup.success<-1%'`. The worst value of each run counts, and of several
    /// seeds the median. Can be repeated.
    #[arg(long, value_name = "METRIC>CHANGE", conflicts_with = "merge")]
    fail_if: Vec<Threshold>,
    /// Put two different folders side by side too, instead of treating the first as a baseline.
    #[arg(long)]
    merge: bool,
    #[command(flatten)]
    metrics: MetricSelection,
    /// The folder for the tables, the report and the charts [default: none for BASE NEW; the folder itself
    /// if it is from `sweep --share`; otherwise `comparison`].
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

pub(crate) fn main(plugins: &Plugins, arguments: &CompareArguments) -> Result<Exit, Exit> {
    let metrics = &arguments.metrics.resolve(plugins)?;
    if !arguments.fail_if.is_empty() && arguments.folders.len() != 2 {
        return Err(usage_error!("--fail-if needs exactly two folders, BASE and NEW"));
    }
    if let Some(dir) = arguments.folders.iter().find(|dir| SavedSearch::is_in(dir)) {
        return show_search(plugins, arguments, metrics, dir);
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
            return compare_with_baseline(plugins, arguments, metrics, &base, &new);
        }
    }
    merge(plugins, arguments, metrics)
}

/// Prints the result of the search in `dir`, which must be the only folder.
fn show_search(
    plugins: &Plugins,
    arguments: &CompareArguments,
    metrics: &[String],
    dir: &Path,
) -> Result<Exit, Exit> {
    let report = arguments.report;
    let has_options = arguments.out.is_some()
        || !metrics.is_empty()
        || report.all_files
        || report.format == ReportFormat::Markdown;
    if arguments.folders.len() > 1 || has_options {
        return Err(usage_error!(
            "`{}` contains a search, which cannot be merged or compared; give this folder \
             alone, with no option but --verbose or --format json, to show its result",
            dir.display()
        ));
    }
    let format =
        if report.format == ReportFormat::Json { SummaryFormat::Json } else { SummaryFormat::Text };
    super::search::show_folder(plugins, dir, format, report.verbose)
}

/// Reads the results in `folder`, which have no name, or those in its subfolders, which `run` writes for
/// several scenarios.
fn read_side<'a>(plugins: &Plugins, folder: &'a Path) -> Result<Side<'a>, Exit> {
    let read = |folder: &Path| -> Result<Sweep, Exit> {
        let share = SharedSweep::find(plugins.catalogue(), folder).map_err(share_failure)?;
        let mut sweep = read_results(plugins, folder, share.as_ref())?;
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
    if folder.is_dir() && !is_results_folder(folder) { runs_in(folder) } else { Ok(Vec::new()) }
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
    let mut thresholds = arguments.fail_if.clone();
    for threshold in &mut thresholds {
        threshold.metric = known_name(plugins, "--fail-if", &threshold.metric)?;
    }
    for wanted in metrics {
        let mut results = base.results.iter().chain(&new.results);
        if !results.any(|(_, sweep)| winstorm_report::is_measured(sweep, wanted)) {
            return Err(usage_error!("--metric {wanted}: no run recorded this metric"));
        }
    }

    let names = [base, new].map(|side| side.folder.display().to_string());
    let results = [base, new].map(|side| side.results.clone());
    let mut extras = SummaryExtras { metrics: metrics.to_vec(), ..arguments.report.extras() };
    let mut comparison = Comparison::new(names, results, metrics, &thresholds);
    add_errors(&mut comparison, base, new)?;

    if let Some(out) = &arguments.out {
        ensure_apart_from_inputs(out, arguments)?;
        let both = join_sides(base, new)?;
        let files = comparison.files(&both, &extras, arguments.report.file_set());
        let folder = Folder::open_finished(out).map_err(output_failure)?;
        extras.files = folder.replace(&files, Vec::new()).map_err(report_fatal)?;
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

/// Adds the scenarios of `new` that did not run, and are therefore not among its results.
fn add_errors(comparison: &mut Comparison, base: &Side<'_>, new: &Side<'_>) -> Result<(), Exit> {
    let base_runs = inner_runs(base.folder)?;
    for run in inner_runs(new.folder)? {
        if let Some(error) = &run.error {
            let is_known =
                base_runs.iter().any(|old| old.subfolder == run.subfolder && old.error.is_some());
            comparison.add_error(&run.subfolder, error, is_known);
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

fn ensure_apart_from_inputs(out: &Path, arguments: &CompareArguments) -> Result<(), Exit> {
    StoredInputs::ensure_unedited(out)?;
    let read = arguments.folders.iter().map(|dir| PathArgument::read("the results in", dir));
    ensure_distinct(&[vec![PathArgument::written("--out", out)], read.collect()].concat())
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
    let find = |dir: &PathBuf| SharedSweep::find(plugins.catalogue(), dir).map_err(share_failure);
    let shares = arguments.folders.iter().map(find).collect::<Result<Vec<_>, _>>()?;
    let out = arguments.out.as_deref().unwrap_or(Path::new("comparison"));
    // With a guard, the results are written to the shared folder instead of `out`.
    let guard = match (&shares[..], &arguments.out) {
        ([Some(share)], None) => Some(share.store.lock_for_merge().map_err(|error| {
            report_fatal(format_args!("{error}; use --out to write the results to another folder"))
        })?),
        _ => {
            ensure_apart_from_inputs(out, arguments)?;
            None
        }
    };

    let mut sweeps = Vec::new();
    let mut parts = Vec::new();
    for (folder, share) in arguments.folders.iter().zip(&shares) {
        let sweep = read_results(plugins, folder, share.as_ref())?;
        parts.push(SweepPart::of(folder, &sweep, share.is_some()));
        sweeps.push((name_of(folder), sweep));
    }
    let mut inputs = InputCopies::default();
    if are_parts(&Vec::from_iter(sweeps.iter().map(|(_, sweep)| sweep))) {
        inputs = StoredInputs::copy(&arguments.folders[0])?;
    } else {
        for ((_, sweep), folder) in sweeps.iter_mut().zip(&arguments.folders) {
            use_stored_scenario(sweep, folder);
        }
    }
    let whole = compare_sweeps(sweeps).map_err(merge_failure)?;

    let folder = guard.as_ref().map_or_else(|| Folder::open_finished(out), |guard| guard.folder());
    let folder = folder.map_err(output_failure)?;
    // The tables of an incomplete comparison do not record the commands that would complete it.
    let mut resume_commands = Vec::new();
    if whole.missing() > 0 && parts.iter().all(|part| part.can_be_completed) {
        resume_commands = completion_commands(arguments, metrics, out, &parts, &whole);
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

/// Reads the runs in the output folder of a sweep or run.
pub(crate) fn read_rows(plugins: &Plugins, folder: &Path) -> Result<Sweep, ReadError> {
    let read = |file| std::fs::read_to_string(folder.join(file)).map_err(|error| error.to_string());
    read_sweep(plugins.catalogue(), &read)
}

/// Reads the results in `folder`. `share` is the shared sweep in that folder, if there is one.
fn read_results(
    plugins: &Plugins,
    folder: &Path,
    share: Option<&SharedSweep>,
) -> Result<Sweep, Exit> {
    match share {
        Some(share) => from_blocks(share),
        None => from_tables(plugins, folder),
    }
}

fn from_tables(plugins: &Plugins, folder: &Path) -> Result<Sweep, Exit> {
    read_rows(plugins, folder).map_err(|error| match Folder::unfinished_in(folder) {
        Some(why) => usage_error!("`{}` has no results yet: {why}", folder.display()),
        None => usage_error!(
            "`{}` is not the output folder of a sweep or run: {error}",
            folder.display()
        ),
    })
}

/// Reads a shared sweep from the files of its finished blocks of runs. The merged tables in the
/// folder are not used, because they may be outdated or not yet written.
fn from_blocks(share: &SharedSweep) -> Result<Sweep, Exit> {
    let list = share.store.list().map_err(report_fatal)?;
    let (sweep, damaged) = share.gather(&list).map_err(share_failure)?;
    for path in damaged {
        noteln!("warning: `{}` is damaged and was skipped", path.display());
    }
    Ok(sweep)
}

/// The output folder of a sweep that may be one part of a larger sweep.
struct SweepPart<'a> {
    folder: &'a Path,
    /// I and N of `--shard I/N`.
    shard: Option<(u32, u32)>,
    is_complete: bool,
    is_shared: bool,
    /// Whether the part is complete or a command can supply its missing runs.
    can_be_completed: bool,
    /// The command that runs the whole sweep in this folder, or `None` if the folder already
    /// contains the whole sweep.
    completion_command: Option<String>,
}

impl<'a> SweepPart<'a> {
    fn of(folder: &'a Path, sweep: &Sweep, is_shared: bool) -> SweepPart<'a> {
        let is_complete = sweep.missing() == 0;
        let shard = sweep.shard;
        let completion_command = if is_complete && shard.is_none() {
            None
        } else if is_shared {
            Some(share_command(sweep, &[], folder))
        } else {
            Some(sweep_command(sweep, None, &[], folder))
        };
        let can_be_completed = is_complete || sweep.compared.is_none();
        SweepPart { folder, shard, is_complete, is_shared, can_be_completed, completion_command }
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
    let mut commands = Vec::new();
    let is_comparison = whole.compared.is_some();
    if is_comparison {
        commands.extend(parts.iter().filter_map(|part| part.completion_command.clone()));
    } else {
        for part in parts.iter().filter(|part| !part.is_complete) {
            if part.is_shared {
                commands.extend(part.completion_command.clone());
            } else {
                commands.push(sweep_command(whole, part.shard, &[], part.folder));
            }
        }
    }

    // Each shard that is missing altogether gets a new folder beside the first.
    let mut folders = arguments.folders.clone();
    if !is_comparison {
        for (number, count) in missing_shards(parts) {
            if commands.len() >= COMMANDS_MAX {
                return commands; // The results cannot be merged until the other parts have run.
            }
            let folder = new_shard_folder(parts[0].folder, number);
            commands.push(sweep_command(whole, Some((number, count)), &[], &folder));
            folders.push(folder);
        }
    }
    // No part can supply the missing runs, so the whole sweep has to be run.
    if commands.is_empty() {
        return vec![sweep_command(whole, None, metrics, out)];
    }
    let mut words = Vec::from_iter(folders.iter().map(|folder| path_argument(folder)));
    words.extend(metrics.iter().flat_map(|name| ["--metric".to_string(), name.clone()]));
    words.extend(arguments.out.iter().flat_map(|out| ["--out".to_string(), path_argument(out)]));
    if is_comparison {
        words.push("--merge".into());
    }
    commands.push(command_line("compare", &words));
    commands
}

/// Returns the shards that `parts` lack, in the form of [`SweepPart::shard`]. There are none unless
/// every part is a shard.
fn missing_shards(parts: &[SweepPart<'_>]) -> impl Iterator<Item = (u32, u32)> {
    let present: Option<Vec<_>> = parts.iter().map(|part| part.shard).collect();
    let present = present.unwrap_or_default();
    let count = present.first().map_or(0, |&(_, count)| count);
    (1..=count).map(move |number| (number, count)).filter(move |shard| !present.contains(shard))
}

/// Returns an unused path beside `sibling` for the shard `number`.
fn new_shard_folder(sibling: &Path, number: u32) -> PathBuf {
    let parent = sibling.parent().unwrap_or(Path::new(""));
    let mut folder = parent.join(format!("part-{number}"));
    let mut attempt = 1;
    while folder.exists() {
        attempt += 1;
        folder = parent.join(format!("part-{number}-{attempt}"));
    }
    folder
}

/// Returns the last component of the folder's path, or the whole path if there is none.
fn name_of(folder: &Path) -> String {
    let name = folder.file_name().map(|name| name.to_string_lossy().into_owned());
    name.unwrap_or_else(|| folder.display().to_string())
}
