//! `winstorm chart`: merges the output folders of sweeps into one table and one set of charts.

use super::exit::{Exit, not_deterministic, output_failure, report_fatal, sweep_exit_code};
use super::files::{PathArgument, ensure_distinct};
use super::metrics::MetricSelection;
use super::run::SummaryFormat;
use super::share::share_failure;
use super::sweep::write_and_show;
use clap::Args;
use std::iter::once;
use std::path::{Path, PathBuf};
use winstorm_report::{
    Folder, SavedSearch, SharedSweep, SummaryExtras, command_line, compare_sweeps, path_argument,
    read_sweep, share_command, sweep_command,
};
use winstorm_scenario::Plugins;
use winstorm_scenario::metrics::merge::MergeError;
use winstorm_scenario::metrics::sweep::Sweep;

/// The maximum number of commands suggested for running the missing parts of a sweep. A sweep with
/// more missing parts is assumed to be launched by other means.
const COMMANDS_MAX: usize = 20;

#[derive(Args, Debug)]
#[command(after_help = "The exit code is that of the merged sweeps. If runs are missing, \
                        because a sweep was interrupted or one of its parts was not given, the \
                        exit code is 5 instead of 0: the missing runs might have failed.")]
pub(super) struct ChartArguments {
    /// Output folders of `winstorm sweep` or `winstorm run`. Parts of one sweep are merged, and the
    /// result is inconclusive if a part is missing. Different sweeps are compared. For a single
    /// folder of `winstorm search`, the result of the search is shown.
    #[arg(required = true, value_name = "DIR")]
    folders: Vec<PathBuf>,
    #[command(flatten)]
    metrics: MetricSelection,
    /// The folder for the tables, the report and the charts [default: `comparison`, or the input
    /// folder if it is a single folder from `sweep --share`].
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// The output format.
    #[arg(long, value_enum, default_value_t = SummaryFormat::Text)]
    format: SummaryFormat,
    /// Print the full summary instead of the short one. JSON output is always complete.
    #[arg(long, short)]
    verbose: bool,
}

pub(super) fn main(plugins: &Plugins, arguments: &ChartArguments) -> Result<Exit, Exit> {
    let metrics = &arguments.metrics.resolve(plugins)?;
    if let Some(dir) = arguments.folders.iter().find(|dir| SavedSearch::is_in(dir)) {
        if arguments.folders.len() > 1 || arguments.out.is_some() || !metrics.is_empty() {
            return Err(usage_error!(
                "`{}` contains a search, which cannot be merged or compared; give this folder \
                 alone, without --out and --metric, to show its result",
                dir.display()
            ));
        }
        return super::search::show_folder(plugins, dir, arguments.format, arguments.verbose);
    }
    let find = |dir: &PathBuf| SharedSweep::find(plugins.catalogue(), dir).map_err(share_failure);
    let shares = arguments.folders.iter().map(find).collect::<Result<Vec<_>, _>>()?;
    let out = arguments.out.as_deref().unwrap_or(Path::new("comparison"));
    let guard = match (&shares[..], &arguments.out) {
        ([Some(share)], None) => Some(share.store.lock_for_merge().map_err(|error| {
            report_fatal(format_args!("{error}; use --out to write the results to another folder"))
        })?),
        _ => {
            let read =
                arguments.folders.iter().map(|dir| PathArgument::read("the results in", dir));
            ensure_distinct(&[vec![PathArgument::written("--out", out)], read.collect()].concat())?;
            None
        }
    };
    let (mut sweeps, mut parts) = (Vec::new(), Vec::new());
    for (folder, share) in arguments.folders.iter().zip(&shares) {
        let sweep = share.as_ref().map_or_else(|| from_tables(plugins, folder), from_blocks)?;
        parts.push(SweepPart::of(folder, &sweep, share.is_some()));
        sweeps.push((name_of(folder), sweep));
    }
    let whole = compare_sweeps(sweeps).map_err(|why| match why {
        MergeError::Differs { .. } => not_deterministic(&why),
        _ => usage_error!("cannot merge these folders: {why}"),
    })?;
    let folder = guard.as_ref().map_or_else(|| Folder::open_finished(out), |guard| guard.folder());
    let folder = folder.map_err(output_failure)?;
    // The tables of an incomplete comparison do not record the commands that would complete it.
    let resume_commands =
        match whole.missing() > 0 && parts.iter().all(|part| part.can_be_completed) {
            false => Vec::new(),
            true => completion_commands(arguments, metrics, out, &parts, &whole),
        };
    if arguments.format == SummaryFormat::Json {
        resume_commands.iter().for_each(|line| noteln!("{line}"));
    }
    let extras =
        SummaryExtras { resume_commands, verbose: arguments.verbose, ..SummaryExtras::default() };
    write_and_show(&whole, metrics, &folder, arguments.format, extras)?;
    Ok(sweep_exit_code(&whole))
}

fn from_tables(plugins: &Plugins, folder: &Path) -> Result<Sweep, Exit> {
    let read = |file| std::fs::read_to_string(folder.join(file)).map_err(|e| e.to_string());
    read_sweep(plugins.catalogue(), &read).map_err(|error| match Folder::unfinished_in(folder) {
        _ if matches!(error, winstorm_report::ReadError::Outdated(_)) => {
            usage_error!("cannot read the results in `{}`: {error}", folder.display())
        }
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
        let rest = || match is_shared {
            true => share_command(sweep, &[], folder),
            false => sweep_command(sweep, None, &[], folder),
        };
        let completion_command = (!is_complete || sweep.shard.is_some()).then(rest);
        let (shard, can_be_completed) = (sweep.shard, is_complete || sweep.compared.is_none());
        SweepPart { folder, shard, is_complete, is_shared, can_be_completed, completion_command }
    }
}

/// Returns the commands that execute the runs missing from `parts`, followed by the command that
/// merges the results.
fn completion_commands(
    arguments: &ChartArguments,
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
        let cut_short = parts.iter().filter(|part| !part.is_complete);
        commands.extend(cut_short.filter_map(|part| match part.is_shared {
            true => part.completion_command.clone(),
            false => Some(sweep_command(whole, part.shard, &[], part.folder)),
        }));
    }
    let mut folders = arguments.folders.clone();
    let shards: Vec<(u32, u32)> = parts.iter().filter_map(|part| part.shard).collect();
    if let Some(&(_, count)) =
        shards.first().filter(|_| shards.len() == parts.len() && !is_comparison)
    {
        let beside = parts[0].folder.parent().unwrap_or(Path::new(""));
        for part in (1..=count).filter(|part| !shards.contains(&(*part, count))) {
            if commands.len() == COMMANDS_MAX {
                return commands; // The results cannot be merged until the other parts have run.
            }
            let numbered = (2..).map(|n: u32| format!("part-{part}-{n}"));
            let mut paths = once(format!("part-{part}")).chain(numbered).map(|it| beside.join(it));
            let folder = paths.find(|it| !it.exists()).expect("there are more names than folders");
            commands.push(sweep_command(whole, Some((part, count)), &[], &folder));
            folders.push(folder);
        }
    }
    if commands.is_empty() {
        return vec![sweep_command(whole, None, metrics, out)];
    }
    let mut words = Vec::from_iter(folders.iter().map(|folder| path_argument(folder)));
    words.extend(metrics.iter().flat_map(|name| ["--metric".to_string(), name.clone()]));
    words.extend(arguments.out.iter().flat_map(|out| ["--out".to_string(), path_argument(out)]));
    commands.push(command_line("chart", &words));
    commands
}

/// Returns the last component of the folder's path, or the whole path if there is none.
fn name_of(folder: &Path) -> String {
    let name = folder.file_name().map(|name| name.to_string_lossy().into_owned());
    name.unwrap_or_else(|| folder.display().to_string())
}
