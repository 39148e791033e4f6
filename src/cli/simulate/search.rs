//! `winstorm search`: adds single faults, and pairs of faults, to a scenario, one run at a time.
//!
//! Finished jobs are saved in blocks, both with `--out` and with `--share`, and the report is always
//! made from the saved blocks. The report therefore does not depend on threads or interruptions.
//!
//! [`main`] first runs the scenario without added faults, which yields the numbered jobs. A
//! [`SearchWorker`] then works in rounds: it runs the unfinished jobs, and reads all blocks back.
//! Reading deletes damaged blocks, so the next round repeats their jobs, up to [`ROUNDS_MAX`]
//! rounds.
//!
//! The output files are written under the folder's lock. Only afterward may the blocks be removed
//! or marked as merged, because [`show_folder`] trusts the files of a merged folder.

mod survival;

use super::memory::{available, ensure_fits, jobs};
use super::run_selection::RunSelection;
use super::share::{ROUNDS_MAX, faulty_disk, remove_damaged, run_blocks, share_failure};
use super::stored::keep_modes;
use super::sweep::abandon_runs;
use crate::cli::exit::{
    Exit, output_failure, print_json, print_styled, print_warnings, progress_bar, report_fatal,
    report_invalid_input, style, verdict_exit_code,
};
use crate::cli::files::{ensure_output_apart_from, path_below};
use crate::cli::output::SummaryFormat;
use crate::cli::signals::Signals;
use clap::builder::RangedU64ValueParser;
use clap::{Args, value_parser};
use indicatif::ProgressBar;
use std::path::{Component, Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use winstorm_base::figures::{duration, grouped, pluralize};
use winstorm_base::{SimDuration, SortedMap};
use winstorm_console::folder_of;
use winstorm_explore::{Search, SearchError, SearchOptions, TrialRunner};
use winstorm_report::{
    EarlyFailure, Folder, MergeGuard, OutputError, SavedSearch, SearchExtras, SearchReport,
    SummaryExtras, command_line, path_argument, search_files, search_json, search_text,
};
use winstorm_scenario::metrics::studies::search::{Reproduction, SearchOutline};
use winstorm_scenario::{Plugins, SweepPlan, load_sweep, parse_interval};

/// The name of the scenario file that shows a failure without an added fault.
const BASELINE_FILE: &str = "findings/no-added-fault.toml";

#[derive(Args, Debug)]
#[command(after_help = "Exit codes: 0 nothing was found, or only impact and documented behavior; \
                        1 a failure was found that the added faults do not excuse, an \
                        expectation was never reached, or the scenario already fails; 2 usage or \
                        scenario error; 3 not deterministic; 4 internal or system error; 5 nothing \
                        was found, but planned runs are missing; 130 or 143 interrupted.")]
pub(crate) struct SearchArguments {
    #[command(flatten)]
    run: RunSelection,
    /// The largest number of added faults in one run. With 2, pairs are derived from what the runs
    /// with a single fault depended on. A survival table tries every pair at once and in turn, and
    /// every failure while a node is down for patching.
    #[arg(long, value_name = "1|2", default_value_t = 1, value_parser = value_parser!(u8).range(1..=2))]
    depth: u8,
    /// Try every point at which a fault can occur, instead of a few of each class of similar points.
    #[arg(long)]
    exhaustive: bool,
    /// Only try the permanent failure of each server, router, link, switch, power supply, site,
    /// shared disk, disk cable and cluster network, and rank them by what the clients lose. For a
    /// scenario with a cluster, the result is a survival table, with advice that was simulated.
    #[arg(long, conflicts_with = "outage")]
    single_points: bool,
    /// How long a short outage lasts, in simulated time [default: 30s].
    #[arg(long, value_name = "TIME", value_parser = parse_interval)]
    outage: Option<SimDuration>,
    /// Stop after trying faults for this much real time, such as `10min`. The same command continues
    /// the search.
    #[arg(long, value_name = "TIME", value_parser = parse_interval)]
    budget: Option<SimDuration>,
    /// Simulate every run to its end. By default, a run ends once the system has recovered, which
    /// is faster but can miss damage that shows only later.
    #[arg(long, conflicts_with = "single_points")]
    run_to_end: bool,
    /// Stop at the first finding.
    #[arg(long)]
    until_failure: bool,
    /// The number of runs to execute in parallel [default: the number of processors, or fewer if
    /// the memory is too small for that many runs].
    #[arg(long, value_name = "N", value_parser = RangedU64ValueParser::<usize>::new().range(1..))]
    jobs: Option<usize>,
    /// The folder for the findings, tables and report. If the search is interrupted, the same command
    /// resumes it [default: `out/NAME-search`, where NAME is the name of the scenario file].
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Run as one of several workers that share DIR, on this computer or any other that mounts DIR.
    /// The last worker writes the results to DIR. Exits with code 0 when no runs are left, whatever
    /// they found; `winstorm compare DIR` exits with the code of the verdict.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["budget", "until_failure", "out", "exit_zero"])]
    share: Option<PathBuf>,
    /// Exit with code 0 instead of 1 or 5. Use this with job schedulers that retry a task after any
    /// other exit code.
    #[arg(long)]
    exit_zero: bool,
    /// Print the full summary instead of the short one. JSON output is always complete.
    #[arg(long, short)]
    verbose: bool,
    /// The output format.
    #[arg(long, value_enum, default_value_t = SummaryFormat::Text)]
    format: SummaryFormat,
}

/// This process's part in a prepared search.
struct SearchWorker<'a> {
    arguments: &'a SearchArguments,
    plugins: &'a Plugins,
    search: &'a Search,
    saved: &'a SavedSearch,
    signals: &'a Signals,
    threads: usize,
    /// Returns the wall time since the command started.
    elapsed: &'a (dyn Fn() -> Duration + Sync),
    /// The value of `elapsed` at which the budget runs out.
    deadline: Option<Duration>,
}

/// The state that the threads of one round share.
struct Round {
    /// The last job to run. With `--until-failure`, a finding lowers it. The earlier jobs are still
    /// finished, so that the first finding is the same with any number of threads.
    last_job: AtomicU64,
    /// The number of jobs that this round has saved.
    saved_jobs: AtomicU64,
    bar: ProgressBar,
}

/// The results that have been read from the saved blocks.
struct Gathered {
    report: SearchReport,
    /// The [`SavedSearch::stamp`] of the blocks.
    stamp: String,
    /// Whether no block was damaged.
    is_intact: bool,
}

/// A scenario that is written to the output folder.
struct ScenarioFile {
    /// The path within the output folder, in the form `SUBFOLDER/FILE`.
    name: String,
    text: String,
}

pub(crate) fn main(plugins: &Plugins, mut arguments: SearchArguments) -> Result<Exit, Exit> {
    arguments.run = arguments.run.resolve(plugins)?;
    let arguments = &arguments;
    #[expect(clippy::disallowed_types, reason = "the budget limits only the number of runs")]
    let started = std::time::Instant::now();
    let run = &arguments.run;
    let dir = arguments.folder();
    let is_shared = arguments.share.is_some();
    run.ensure_one_seed()?;
    let plan =
        load_sweep(plugins, &run.file, &run.overrides(), &[]).map_err(report_invalid_input)?;
    print_warnings(&plan.plan.notes);
    ensure_fits(plan.plan.memory())?;
    ensure_output_apart_from(if is_shared { "--share" } else { "--out" }, &dir, &plan.plan.files)?;
    if arguments.single_points && !plan.plan.failover_sets().is_empty() {
        return survival::main(arguments, &plan, &|| started.elapsed());
    }
    if arguments.single_points && arguments.depth > 1 {
        return Err(usage_error!("--single-points tries pairs only in a scenario with a cluster"));
    }

    let signals = Signals::listen();
    let search = match prepare(&plan, arguments.search_options(), available()?, &signals) {
        Ok(search) => search,
        Err(SearchError::FailsAlready { reproduction, baseline, text }) => {
            return fails_already(arguments, &reproduction, &baseline, text, &plan.plan.files);
        }
        Err(
            error @ (SearchError::NoPoints(_)
            | SearchError::SeedTooLarge
            | SearchError::TooManyTriggers),
        ) => {
            return Err(usage_error!("{error}"));
        }
        Err(error) => return Err(signals.received().unwrap_or_else(|| report_fatal(error))),
    };
    let preparation = started.elapsed();

    let outline = search.outline().clone();
    let empty =
        SearchReport::new(run.name(), arguments.words(), outline, search.baseline_results());
    let threads = jobs(plan.plan.memory(), arguments.jobs, empty.jobs())?;
    let saved = SavedSearch::join(&dir, &empty, is_shared).map_err(share_failure)?;
    noteln!("{}", estimate(&empty.outline, preparation, threads));
    let worker = SearchWorker {
        arguments,
        plugins,
        search: &search,
        saved: &saved,
        signals: &signals,
        threads,
        elapsed: &|| started.elapsed(),
        deadline: arguments
            .budget
            .map(|budget| started.elapsed() + Duration::from_nanos(budget.nanos())),
    };
    if is_shared { worker.cooperate() } else { worker.work_alone() }
}

/// Runs the scenario without added faults and plans the jobs, while showing the elapsed time.
fn prepare(
    plan: &SweepPlan,
    options: SearchOptions,
    memory: Option<u64>,
    signals: &Signals,
) -> Result<Search, SearchError> {
    let bar = progress_bar(1, "running the scenario, {elapsed}");
    bar.enable_steady_tick(Duration::from_millis(200));
    let stopped = || signals.received().is_some();
    let runner = TrialRunner::new(1, &stopped).with_memory(memory);
    let prepared = signals.interruptible(|| Search::prepare(plan, options, &runner));
    bar.finish_and_clear();
    prepared
}

/// Prints the result of the search in `dir`, and returns the exit code of its verdict.
pub(crate) fn show_folder(
    plugins: &Plugins,
    dir: &Path,
    format: SummaryFormat,
    verbose: bool,
) -> Result<Exit, Exit> {
    let saved = SavedSearch::find(dir).map_err(share_failure)?;
    let unmerged = match &saved {
        Some(saved) => unmerged_report(saved)?,
        None => None,
    };
    // The summary refers to the files in the folder only if they are up to date.
    let (mut report, folder) = match unmerged {
        Some(report) => (report, None),
        None => (SavedSearch::written_report(dir).map_err(share_failure)?, Some(dir)),
    };
    report.catalogue = plugins.catalogue().clone();

    let option = if saved.is_some_and(|saved| saved.is_shared()) { "--share" } else { "--out" };
    let again = report.command(&[option.into(), path_argument(dir)]);
    let has_result = report.missing_jobs() == 0 || !report.results.findings.is_empty();
    if folder.is_none() && has_result {
        noteln!("note: the files in this folder are not up to date; `{again}` writes them");
    }
    let summary =
        SummaryExtras { resume_commands: vec![again], verbose, ..SummaryExtras::default() };
    show(&report, &SearchExtras { summary, folder, stop_reason: None }, format)?;
    Ok(exit_code(&report))
}

/// Reads the report from the saved blocks, or returns `None` if the written files are up to date.
/// Unlike [`SearchWorker::gather`], this leaves damaged blocks in place.
fn unmerged_report(saved: &SavedSearch) -> Result<Option<SearchReport>, Exit> {
    let list = saved.store.list().map_err(report_fatal)?;
    if saved.store.is_merged(&SavedSearch::stamp(&list)) {
        return Ok(None);
    }
    let until_failure = false;
    let (report, damaged) = saved.gather(&list, until_failure).map_err(share_failure)?;
    for path in damaged {
        noteln!("warning: `{}` is damaged and was skipped", path.display());
    }
    Ok(Some(report))
}

impl SearchArguments {
    fn search_options(&self) -> SearchOptions {
        SearchOptions {
            seed: self.run.seed,
            tries_pairs: self.depth > 1,
            is_exhaustive: self.exhaustive,
            only_single_points: self.single_points,
            outage: self.outage.unwrap_or(SearchOptions::OUTAGE),
            runs_to_end: self.run_to_end,
        }
    }

    fn folder(&self) -> PathBuf {
        let mut name = self.run.file.file_stem().unwrap_or_default().to_os_string();
        name.push("-search");
        self.share.clone().or(self.out.clone()).unwrap_or_else(|| Path::new("out").join(name))
    }

    /// Returns the options that select the run without added faults.
    fn run_words(&self) -> Vec<String> {
        let seed = self.run.seed.map(|seed| ["--seed".to_string(), seed.to_string()]);
        let sets = self.run.overrides().into_iter().map(|set| ["--set".to_string(), set]);
        seed.into_iter().chain(sets).flatten().collect()
    }

    /// Returns the options that determine the jobs.
    fn words(&self) -> Vec<String> {
        let mut words = self.run_words();
        if self.depth > 1 {
            words.push(format!("--depth={}", self.depth));
        }
        if self.exhaustive {
            words.push("--exhaustive".into());
        }
        if self.single_points {
            words.push("--single-points".into());
        }
        if self.run_to_end {
            words.push("--run-to-end".into());
        }
        if let Some(outage) = self.outage {
            words.push(time_option("--outage", outage));
        }
        words
    }

    /// Returns the further options of the command that resumes the search.
    fn resume_words(&self, has_stopped_at_finding: bool) -> Vec<String> {
        let mut words = Vec::new();
        if let Some(budget) = self.budget {
            words.push(time_option("--budget", budget));
        }
        if self.until_failure && !has_stopped_at_finding {
            words.push("--until-failure".into());
        }
        if let Some(jobs) = self.jobs {
            words.push(format!("--jobs={jobs}"));
        }
        words.extend(["--out".into(), path_argument(&self.folder())]);
        words
    }

    /// Returns `exit`, as changed by `--exit-zero`.
    fn exit(&self, exit: Exit) -> Exit {
        match exit {
            Exit::Failed | Exit::Inconclusive if self.exit_zero => Exit::Success,
            exit => exit,
        }
    }
}

impl SearchWorker<'_> {
    /// Runs or resumes the search in an output folder, and reports on the jobs that are finished.
    fn work_alone(&self) -> Result<Exit, Exit> {
        let guard = self.saved.store.lock_or_refuse().map_err(output_failure)?;
        let mut gathered = self.gather()?;
        if gathered.report.results.jobs > 0 {
            let done = grouped(gathered.report.results.jobs);
            noteln!("resuming after {done} of {}", gathered.report.outline.planned_jobs());
        }

        // Gathering deletes damaged blocks, so the next round repeats their jobs.
        let mut done = 0;
        for _ in 0..ROUNDS_MAX {
            let findings = gathered.report.results.findings.values().map(|finding| finding.job);
            let last_job = if self.arguments.until_failure { findings.min() } else { None };
            done += self.work(last_job)?;
            gathered = self.gather()?;
            if gathered.is_intact {
                break;
            }
        }
        let Gathered { report, stamp, is_intact } = gathered;
        if !is_intact {
            return Err(faulty_disk(&self.arguments.folder()));
        }

        let is_complete = report.missing_jobs() == 0;
        if done == 0 && self.is_budget_spent() && !is_complete {
            noteln!("warning: the budget was too short for any progress; use a larger one");
        }
        let interrupted = self.signals.received();
        self.write_and_show(&report, &guard)?;
        if is_complete {
            guard.remove_blocks().map_err(report_fatal)?;
        } else if let Some(exit) = interrupted {
            // Without the stamp, an interrupted search keeps other searches out of the folder.
            return Err(exit);
        } else {
            guard.mark_merged(&stamp).map_err(report_fatal)?;
        }
        Ok(self.arguments.exit(exit_code(&report)))
    }

    /// Runs blocks in a shared folder until none is left, then ensures that the results are written.
    fn cooperate(&self) -> Result<Exit, Exit> {
        let store = &self.saved.store;
        let dir = self.arguments.folder();
        for _ in 0..ROUNDS_MAX {
            let done = self.work(None)?;
            noteln!("this process completed {} of {}", done, self.search.outline().planned_jobs());
            if let Some(exit) = self.signals.received() {
                noteln!("completed runs are saved; run the same command again to resume");
                return Err(exit);
            }
            let guard = self.signals.interruptible_with(|| store.lock_for_merge(), abandon_runs);
            let guard = guard.map_err(report_fatal)?;
            let stamp = SavedSearch::stamp(&store.list().map_err(report_fatal)?);
            if self.arguments.format == SummaryFormat::Text && store.is_merged(&stamp) {
                let show = command_line("compare", &[path_argument(&dir)]);
                noteln!(
                    "all runs are complete and the results are written; to view them, run `{show}`"
                );
                return Ok(Exit::Success);
            }
            let Gathered { report, stamp, is_intact } = self.gather()?;
            if is_intact && report.missing_jobs() == 0 {
                self.write_and_show(&report, &guard)?;
                guard.mark_merged(&stamp).map_err(report_fatal)?;
                return Ok(Exit::Success);
            }
        }
        Err(faulty_disk(&dir))
    }

    fn is_budget_spent(&self) -> bool {
        self.deadline.is_some_and(|deadline| (self.elapsed)() >= deadline)
    }

    fn jobs(&self) -> u64 {
        self.search.outline().single_jobs + self.search.outline().pair_jobs
    }

    /// Runs unfinished jobs, up to `last_job` if it is given, until the budget runs out or a signal
    /// arrives. Returns the number of jobs that this call has finished.
    fn work(&self, last_job: Option<u64>) -> Result<u64, Exit> {
        let Some(last) = last_job.or(self.jobs().checked_sub(1)) else { return Ok(0) };
        let round = Round {
            last_job: AtomicU64::new(last),
            saved_jobs: AtomicU64::new(0),
            bar: progress_bar(self.jobs(), "{wide_bar} {pos} of {len}, {msg}{eta} left"),
        };
        let outcome =
            run_blocks(self.threads, self.signals, &|stopped| self.run_block(&round, stopped));
        round.bar.finish_and_clear();
        outcome.map(|()| round.saved_jobs.into_inner())
    }

    /// Claims, runs and saves one block of jobs. Returns whether this thread should claim another.
    fn run_block(&self, round: &Round, stopped: &(dyn Fn() -> bool + Sync)) -> Result<bool, Exit> {
        let Round { last_job, saved_jobs, bar } = round;
        let wanted = 0..=last_job.load(Ordering::Relaxed);
        let claim = self.saved.store.claim(&wanted).map_err(report_fatal)?;
        let Some((claim, unfinished)) = claim else { return Ok(false) };
        // The bar also counts the jobs that other processes have finished.
        bar.set_position(bar.position().max(wanted.end() + 1 - unfinished));

        // Saved rows are numbered from the start of the block, so no job may be skipped.
        let mut rows = Vec::new();
        let mut outcome = Ok(());
        for job in claim.block.from..=claim.block.until {
            let is_cancelled =
                || stopped() || self.is_budget_spent() || job > last_job.load(Ordering::Relaxed);
            if is_cancelled() || claim.is_superseded() {
                break;
            }
            let results = match self.search.run_job(job, &TrialRunner::new(1, &is_cancelled)) {
                Ok(results) => results,
                Err(SearchError::Stopped) => break,
                Err(error) => {
                    // The finished jobs are saved before the error is returned.
                    outcome = Err(report_fatal(error));
                    break;
                }
            };
            if !results.findings.is_empty() {
                bar.set_message("with findings, ");
                if self.arguments.until_failure {
                    last_job.fetch_min(job, Ordering::Relaxed);
                }
            }
            rows.push(SavedSearch::row(&results));
            bar.inc(1);
        }
        claim.finish(&rows).map_err(report_fatal)?;
        saved_jobs.fetch_add(rows.len() as u64, Ordering::Relaxed);
        outcome.map(|()| !self.is_budget_spent())
    }

    /// Reads the saved jobs, and deletes damaged blocks.
    fn gather(&self) -> Result<Gathered, Exit> {
        let list = self.saved.store.list().map_err(report_fatal)?;
        let gather = || self.saved.gather(&list, self.arguments.until_failure);
        let (mut report, damaged) =
            self.signals.interruptible_with(gather, abandon_runs).map_err(share_failure)?;
        remove_damaged(&damaged)?;
        report.catalogue = self.plugins.catalogue().clone();
        Ok(Gathered { report, stamp: SavedSearch::stamp(&list), is_intact: damaged.is_empty() })
    }

    /// Writes the report, the tables and the scenarios that reproduce the findings.
    fn write_files(
        &self,
        report: &SearchReport,
        guard: &MergeGuard<'_>,
    ) -> Result<Vec<PathBuf>, OutputError> {
        let home = folder_of(&self.arguments.run.file);
        let mut files = search_files(report);
        let mut scenarios = Vec::new();
        for file in report.reproductions() {
            // The scenario must refer to the copies that `with_inputs` makes.
            let rename = &mut |path: &Path| name_beside(home, path);
            let text = self.search.scenario_text(file.reproduction, rename);
            scenarios.push(ScenarioFile { name: file.name, text });
        }
        files.extend(with_inputs(scenarios, home, self.search.files())?);
        let written = guard.folder()?.replace(&files, Vec::new())?;
        keep_modes(self.search.files(), &written);
        Ok(written)
    }

    /// Writes the output files and prints the summary, even if the files could not be written.
    fn write_and_show(&self, report: &SearchReport, guard: &MergeGuard<'_>) -> Result<(), Exit> {
        let arguments = self.arguments;
        let dir = arguments.folder();
        let written = self.signals.finishing(|| self.write_files(report, guard));

        let has_stopped = arguments.until_failure && !report.results.findings.is_empty();
        let stop_reason = match self.signals.received() {
            Some(_) => "interrupted",
            None if has_stopped => "stopped at the first finding",
            None => "the time budget ran out",
        };
        let summary = SummaryExtras {
            wall_s: arguments.share.is_none().then(|| (self.elapsed)().as_secs_f64()),
            files: written.as_ref().cloned().unwrap_or_default(),
            resume_commands: vec![report.command(&arguments.resume_words(has_stopped))],
            verbose: arguments.verbose,
            ..SummaryExtras::default()
        };
        let folder = written.is_ok().then_some(dir.as_path());
        let extras = SearchExtras { summary, folder, stop_reason: Some(stop_reason) };
        show(report, &extras, arguments.format)?;
        written.map(drop).map_err(output_failure)
    }
}

fn show(
    report: &SearchReport,
    extras: &SearchExtras<'_>,
    format: SummaryFormat,
) -> Result<(), Exit> {
    match format {
        SummaryFormat::Json => {
            print_json(&search_json(report, extras.folder, extras.summary.wall_s))
        }
        SummaryFormat::Text => print_styled(&search_text(report, extras, style())),
    }
}

fn exit_code(report: &SearchReport) -> Exit {
    if report.has_internal_error() { Exit::Fault } else { verdict_exit_code(report.verdict()) }
}

/// Reports a failure without an added fault. `text` is the failing scenario, which may check more
/// invariants than the original, and `files` are the original and the files that it reads.
fn fails_already(
    arguments: &SearchArguments,
    reproduction: &Reproduction,
    baseline: &str,
    text: String,
    files: &[PathBuf],
) -> Result<Exit, Exit> {
    let dir = arguments.folder();
    let home = folder_of(&arguments.run.file);
    let written = SavedSearch::discard(&dir).and_then(|()| {
        let scenario = ScenarioFile { name: BASELINE_FILE.into(), text };
        let files = with_inputs(vec![scenario], home, &files[1..])?;
        Ok(Folder::open_finished(&dir)?.replace(&files, Vec::new())?)
    });
    let written = written.inspect(|written| keep_modes(files, written));
    // The failure matters more than a folder that cannot be used.
    let (file, options) = match written {
        Ok(_) => (dir.join(BASELINE_FILE).components().collect(), Vec::new()),
        Err(error) => {
            noteln!("warning: the failing scenario was not saved: {error}");
            (arguments.run.file.clone(), arguments.run_words())
        }
    };
    let failure = EarlyFailure::new(reproduction, baseline, &file, &options);
    match arguments.format {
        SummaryFormat::Json => print_json(&failure.json())?,
        SummaryFormat::Text => print_styled(&failure.text(style()))?,
    }
    Ok(arguments.exit(Exit::Failed))
}

/// Returns the `scenarios` as (relative name, contents), together with a copy of each of `inputs`
/// beside them, because a scenario can read only files in its own folder. `home` is the folder of the
/// original scenario.
fn with_inputs(
    scenarios: Vec<ScenarioFile>,
    home: &Path,
    inputs: &[PathBuf],
) -> Result<Vec<(String, Vec<u8>)>, OutputError> {
    let mut files = SortedMap::new();
    for ScenarioFile { name, text } in scenarios {
        let (folder, _) = name.split_once('/').expect("a scenario is written to a subfolder");
        // An LMHOSTS file may include a file that does not exist.
        for input in inputs.iter().filter(|input| input.is_file()) {
            let beside = name_beside(home, input);
            // The contents of an included scenario are already part of the text.
            let is_needed = !beside.ends_with(".toml") || text.contains(&format!("{beside}\""));
            let copy = format!("{folder}/{beside}");
            if is_needed && !files.contains_key(&copy) {
                let bytes =
                    std::fs::read(input).map_err(|e| OutputError::other("read", input, &e))?;
                files.insert(copy, bytes);
            }
        }
        files.insert(name, text.into_bytes());
    }
    Ok(files.into_iter().collect())
}

/// Returns the path of `file` relative to the scenario's folder `home`, with `/` as the separator and
/// without any `..`.
fn name_beside(home: &Path, file: &Path) -> String {
    let written = file.strip_prefix(home).unwrap_or(file);
    let is_plain =
        written.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
    let path = if is_plain { None } else { path_below(home, file) };
    let parts = path
        .as_deref()
        .unwrap_or(written)
        .components()
        .filter(|part| matches!(part, Component::Normal(_)));
    Vec::from_iter(parts.map(|part| part.as_os_str().to_string_lossy())).join("/")
}

/// Returns the size of a search, and its duration as extrapolated from that of the `preparation`,
/// whose runs are slower because they record the points.
fn estimate(outline: &SearchOutline, preparation: Duration, threads: usize) -> String {
    let points = pluralize(outline.classes.iter().map(|class| class.points).sum(), "single fault");
    let classes = pluralize(outline.classes.len() as u64, "class");
    let runs = outline.single_jobs + outline.pair_jobs.saturating_mul(outline.runs_per_pair_job);
    let each = preparation.as_secs_f64() / outline.preparation_runs.max(1) as f64;
    let time = duration((each * runs as f64 / threads as f64).ceil());
    let runs = pluralize(runs, "run");
    let threads = pluralize(threads as u64, "thread");
    format!(
        "{points} in {classes}; planned: about {runs}, which probably take less than {time} on {threads}"
    )
}

/// Returns `option` with the value `time`, in a form that needs no quotes.
fn time_option(option: &str, time: SimDuration) -> String {
    format!("{option}={}", time.to_exact_string().replace(' ', ""))
}
