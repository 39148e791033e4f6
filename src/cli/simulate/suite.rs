//! `winstorm run` as a test runner: finds the scenarios, runs each of them, and reports on all.
//!
//! A single scenario prints its own summary and writes directly to `--out`. Several scenarios, or a
//! folder of them, share one summary, and each gets a subfolder. An error or a panic in one of them
//! does not stop the others. Every [`Entry`] yields one [`SuiteCase`], in the same order, even
//! after a signal. The exit code is that of the signal, or else the most serious by [`SEVERITY`].

use super::index::Index;
use super::junit;
use super::run::{Job, RunArguments, execute};
use crate::cli::shared::exit::{Exit, print_json, print_styled, style, verdict_exit_code};
use crate::cli::shared::files::{entries_below, is_output_folder};
use crate::cli::shared::output::ReportFormat;
use crate::cli::shared::run_selection::RunSelection;
use crate::cli::shared::signals::Signals;
use std::path::{Path, PathBuf};
use winstorm_explore::catch_panic;
use winstorm_report::{SuiteCase, SummaryExtras, suite_text};
use winstorm_results::saved::{Format, Source};
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::{Diagnostics, Plugins, load_file};

/// The exit codes of single scenarios, from the least to the most serious.
const SEVERITY: [Exit; 6] = [
    Exit::Success,
    Exit::Inconclusive,
    Exit::Failed,
    Exit::InvalidInput,
    Exit::NotDeterministic,
    Exit::Fault,
];

/// A scenario file, or an output folder whose run is repeated.
pub(super) struct Entry {
    pub path: PathBuf,
    /// The folder for its results below `--out`.
    pub subfolder: String,
}

/// The settings that the runs of all scenarios share.
struct Runner<'a> {
    plugins: &'a Plugins,
    arguments: &'a RunArguments,
    signals: &'a Signals,
    /// See [`Job::is_alone`].
    is_alone: bool,
}

/// The reason why a scenario has no result.
pub(super) struct NoResult {
    pub exit: Exit,
    pub message: String,
}

impl From<Exit> for NoResult {
    fn from(exit: Exit) -> NoResult {
        NoResult { exit, message: describe(exit).into() }
    }
}

pub(crate) fn main(plugins: &Plugins, arguments: &RunArguments) -> Result<Exit, Exit> {
    let is_alone = arguments.more.is_empty() && !is_scenario_folder(&arguments.chosen.file);
    let given = [&arguments.chosen.file].into_iter().chain(&arguments.more);
    let entries = find_entries(plugins, given.clone())?;
    let output_folder = |entry: &Entry| {
        let out = arguments.out.as_ref()?;
        Some(if is_alone { out.clone() } else { out.join(&entry.subfolder) })
    };
    if let Some(file) = &arguments.junit {
        junit::check_destination(file, &Vec::from_iter(entries.iter().filter_map(output_folder)))?;
    }
    let mut index = None;
    if !is_alone && let Some(out) = &arguments.out {
        index = Some(Index::begin(out, Source::of(given.map(PathBuf::as_path)), &entries)?);
    }

    let signals = Signals::listen();
    let runner = Runner { plugins, arguments, signals: &signals, is_alone };
    let mut cases = Vec::new();
    let mut exits = Vec::new();
    for entry in &entries {
        #[expect(
            clippy::disallowed_types,
            reason = "how long the run took here, shown and never used"
        )]
        let started = std::time::Instant::now();
        let outcome = runner.run(entry, output_folder(entry).as_deref());
        exits.push(match &outcome {
            Ok(result) => verdict_exit_code(result.verdict()),
            Err(error) => error.exit,
        });
        cases.push(SuiteCase {
            name: entry.path.display().to_string(),
            error: outcome.as_ref().err().map(|error| error.message.clone()),
            result: outcome.ok().map(without_pictures),
            wall_s: started.elapsed().as_secs_f64(),
        });
    }

    if !is_alone {
        show(&cases, arguments)?;
    }
    if let Some(index) = index {
        index.finish(cases.iter().map(|case| case.error.clone()))?;
    }
    if let Some(file) = &arguments.junit {
        junit::write(file, &cases)?;
    }
    Ok(most_serious(&exits, &signals))
}

/// Returns the exit code of a command whose scenarios have ended with `exits`.
pub(super) fn most_serious(exits: &[Exit], signals: &Signals) -> Exit {
    let worst = SEVERITY.into_iter().rfind(|exit| exits.contains(exit));
    signals.received().or(worst).expect("every scenario has ended with a code or a signal")
}

impl Runner<'_> {
    /// Runs one scenario. If there are others, a panic is turned into an error.
    fn run(&self, entry: &Entry, out: Option<&Path>) -> Result<RunResult, NoResult> {
        if self.is_alone {
            return self.load_and_execute(entry, out);
        }
        catch_panic(|| self.load_and_execute(entry, out)).unwrap_or_else(|panic| {
            let message = format!("internal error in winstorm: {panic}");
            Err(NoResult { exit: Exit::Fault, message })
        })
    }

    fn load_and_execute(&self, entry: &Entry, out: Option<&Path>) -> Result<RunResult, NoResult> {
        let &Runner { plugins, arguments, signals, is_alone } = self;
        if let Some(exit) = signals.received() {
            return Err(exit.into());
        }
        let chosen = RunSelection { file: entry.path.clone(), ..arguments.chosen.clone() };
        let chosen = &chosen.resolve(plugins)?;
        let loaded =
            signals.interruptible(|| load_file(plugins, &chosen.file, &chosen.overrides()));
        let first_error = loaded.as_ref().err().and_then(describe_first_error);
        let plan = chosen.accept(loaded).map_err(|exit| match first_error {
            Some(message) => NoResult { exit, message },
            None => exit.into(),
        })?;
        Ok(execute(Job { arguments, chosen, plan, out, is_alone, signals })?)
    }
}

pub(super) fn describe_first_error(diagnostics: &Diagnostics) -> Option<String> {
    let errors = diagnostics.errors();
    let first = errors.first()?;
    Some(format!("{} ({}:{})", first.message, first.file, first.line))
}

pub(super) fn is_scenario_folder(path: &Path) -> bool {
    path.is_dir() && !is_output_folder(path)
}

/// Returns the scenarios in `given` if that is a folder of scenarios, and otherwise `given` itself.
pub(crate) fn scenarios_at(plugins: &Plugins, given: &Path) -> Result<Vec<PathBuf>, Exit> {
    if is_scenario_folder(given) { scenarios_in(plugins, given) } else { Ok(vec![given.into()]) }
}

/// Returns the scenarios in the files and folders at `paths`, each once.
pub(super) fn find_entries<'a>(
    plugins: &Plugins,
    paths: impl IntoIterator<Item = &'a PathBuf>,
) -> Result<Vec<Entry>, Exit> {
    let mut entries: Vec<Entry> = Vec::new();
    for given in paths {
        let root = if is_scenario_folder(given) { given } else { given.parent().unwrap_or(given) };
        for path in scenarios_at(plugins, given)? {
            if entries.iter().any(|entry| entry.path == path) {
                continue;
            }
            let subfolder = unused_subfolder(path.strip_prefix(root).unwrap_or(&path), &entries);
            entries.push(Entry { path, subfolder });
        }
    }
    Ok(entries)
}

/// Derives a name from the relative path of a `scenario` that none of `entries` has as its
/// subfolder.
fn unused_subfolder(scenario: &Path, entries: &[Entry]) -> String {
    // One level of subfolders, so that no output folder lies inside another.
    let stem = scenario.with_extension("").to_string_lossy().replace(std::path::is_separator, "-");
    let stem = stem.trim_start_matches('.');
    let mut name = stem.to_string();
    let mut attempt = 1;
    while name.is_empty() || entries.iter().any(|entry| entry.subfolder == name) {
        attempt += 1;
        name = format!("{stem}-{attempt}");
    }
    name
}

/// Returns the scenario files in and below `folder`, without the incomplete ones that others include.
fn scenarios_in(plugins: &Plugins, folder: &Path) -> Result<Vec<PathBuf>, Exit> {
    let mut files = entries_below(folder)?;
    for link in files.iter().filter(|file| file.is_symlink() && is_scenario_folder(file)) {
        noteln!("warning: {} is a link, and is only searched if it is named", link.display());
    }
    files.retain(|file| {
        !file.is_dir() && file.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("toml"))
    });
    let mut included = Vec::new();
    let mut incomplete = Vec::new();
    for file in &files {
        match load_file(&plugins.allowing_programs(), file, &[]) {
            // The first file of a plan is the scenario itself.
            Ok(plan) => included.extend_from_slice(&plan.files[1..]),
            Err(_) => incomplete.push(file.clone()),
        }
    }
    // A broken file that nothing includes stays, so that its error is reported.
    files.retain(|file| !(incomplete.contains(file) && included.contains(file)));
    if files.is_empty() {
        let hint = if Format::Index.belongs_in(folder) {
            "; to repeat a run, name its subfolder"
        } else {
            ""
        };
        return Err(usage_error!("{} contains no scenario (*.toml){hint}", folder.display()));
    }
    Ok(files)
}

/// Drops what only the page of a run needs, because the results of all scenarios are kept.
fn without_pictures(mut result: RunResult) -> RunResult {
    (
        result.charts.series,
        result.charts.histograms,
        result.charts.lanes,
        result.charts.activity,
        result.charts.excerpts,
        result.work.host_digests,
    ) = Default::default();
    result
}

/// Says why a scenario has no result. The details have been printed to standard error.
pub(super) fn describe(exit: Exit) -> &'static str {
    match exit {
        Exit::Interrupted | Exit::Terminated => "not finished, because the command was interrupted",
        Exit::NotDeterministic => "the run is not deterministic",
        Exit::InvalidInput => "the scenario cannot be run with these options; see the error output",
        _ => "an internal error or an operating system error occurred; see the error output",
    }
}

fn show(cases: &[SuiteCase], arguments: &RunArguments) -> Result<(), Exit> {
    if arguments.report.format == ReportFormat::Json {
        let runs = cases.iter().map(|case| match &case.result {
            Some(result) => winstorm_report::json(result, Some(case.wall_s)),
            None => serde_json::json!({ "scenario": case.name, "error": case.error }).to_string(),
        });
        return print_json(&format!("{{\"runs\":[{}]}}", Vec::from_iter(runs).join(",")));
    }
    let wall_s = Some(cases.iter().map(|case| case.wall_s).sum());
    print_styled(&suite_text(
        cases,
        &SummaryExtras { wall_s, ..arguments.report.extras() },
        style(),
    ))
}
