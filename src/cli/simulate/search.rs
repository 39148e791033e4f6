//! `winstorm search`: adds single faults, and pairs of faults, to a scenario, one run at a time.
//!
//! [`main`] first runs the scenario without added faults, which yields the numbered jobs. A
//! [`SearchWorker`] runs those that its folder lacks, and appends each to a [`Journal`]. The journal
//! may be removed only after the output files have been written.
//!
//! With `--shard`, every part prepares the same jobs and runs its share of them. [`merge`] joins the
//! parts.

mod merge;

pub(crate) use merge::SearchComparison;

use super::parts::{self, SHARD_HELP, parse_shard, refuse_budget, time_option};
use super::sweep::abandon_runs;
use crate::cli::shared::exit::{
    Exit, not_deterministic, output_failure, print_json, print_styled, print_warnings,
    progress_bar, report_fatal, report_invalid_input, style, verdict_exit_code,
};
use crate::cli::shared::files::{
    ensure_output_apart_from, note_kept_files, open_output, output_folder,
};
use crate::cli::shared::memory::{available, ensure_fits, jobs};
use crate::cli::shared::output::SummaryFormat;
use crate::cli::shared::run_selection::RunSelection;
use crate::cli::shared::scenario_files::{ScenarioFile, name_beside, with_inputs};
use crate::cli::shared::signals::Signals;
use crate::cli::shared::stored::keep_modes;
use clap::builder::RangedU64ValueParser;
use clap::{Args, value_parser};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use winstorm_base::figures::{duration, grouped, pluralize};
use winstorm_base::{SimDuration, hash_bytes};
use winstorm_explore::studies::results::search::SearchOutline;
use winstorm_explore::{Search, SearchError, SearchOptions, TrialRunner, in_order};
use winstorm_files::folder_of;
use winstorm_report::{
    EarlyFailure, SearchExtras, SummaryExtras, search_files, search_json, search_text,
};
use winstorm_results::command::{path_argument, shard_option};
use winstorm_results::saved::{
    BaselineFailure, Folder, Journal, OutputError, OutputFolder, Purpose, ResumedSearch,
    SavedSearch, SavedSearchError, SearchHeader, Work, WorkKind,
};
use winstorm_results::statistics::SearchReport;
use winstorm_scenario::{Plan, Plugins, SweepPlan, load_sweep, parse_interval};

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
    /// with a single fault depended on.
    #[arg(long, value_name = "1|2", default_value_t = 1, value_parser = value_parser!(u8).range(1..=2))]
    depth: u8,
    /// Try every point at which a fault can occur, instead of a few of each class of similar points.
    #[arg(long)]
    exhaustive: bool,
    /// How long a short outage lasts, in simulated time [default: 30s].
    #[arg(long, value_name = "TIME", value_parser = parse_interval)]
    outage: Option<SimDuration>,
    /// Stop after trying faults for this much real time, such as `10min`. The same command continues
    /// the search.
    #[arg(long, value_name = "TIME", value_parser = parse_interval)]
    budget: Option<SimDuration>,
    /// Simulate every run to its end. By default, a run ends once the system has recovered, which
    /// is faster but can miss damage that shows only later.
    #[arg(long)]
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
    #[arg(long, value_name = "I/N", requires = "out", value_parser = parse_shard, help = SHARD_HELP)]
    shard: Option<(u32, u32)>,
    /// Exit with code 0 instead of 1 or 5. Use this with job schedulers that retry a task after any
    /// other exit code.
    #[arg(long)]
    exit_zero: bool,
    /// Print the full summary instead of the short one. JSON output does not depend on this.
    #[arg(long, short)]
    verbose: bool,
    /// The output format.
    #[arg(long, value_enum, default_value_t = SummaryFormat::Text)]
    format: SummaryFormat,
}

/// A search, or one part of it, that is ready to run.
struct SearchWorker<'a> {
    arguments: &'a SearchArguments,
    search: &'a Search,
    plan: &'a Plan,
    folder: &'a Folder,
    signals: &'a Signals,
    threads: usize,
    /// Returns the wall time since the command started.
    elapsed: &'a (dyn Fn() -> Duration + Sync),
    /// The value of `elapsed` at which the budget runs out.
    deadline: Option<Duration>,
}

pub(crate) fn main(plugins: &Plugins, mut arguments: SearchArguments) -> Result<Exit, Exit> {
    arguments.run = arguments.run.resolve(plugins)?;
    let arguments = &arguments;
    #[expect(clippy::disallowed_types, reason = "the budget limits only the number of runs")]
    let started = std::time::Instant::now();
    let run = &arguments.run;
    if arguments.shard.is_some() && arguments.budget.is_some() {
        return Err(refuse_budget());
    }
    run.ensure_one_seed()?;
    let plan =
        load_sweep(plugins, &run.file, &run.overrides(), &[]).map_err(report_invalid_input)?;
    print_warnings(&plan.plan.notes);
    ensure_fits(plan.plan.memory())?;
    let out = output_folder(arguments.out.as_deref(), &run.default_folder("search"), &plan.plan);
    ensure_output_apart_from(out.path(), &plan.plan.files)?;

    let signals = Signals::listen();
    let search = match prepare(&plan, arguments.search_options(), available()?, &signals) {
        Ok(search) => search,
        Err(SearchError::FailsAlready { reproduction, also_failed, baseline, text }) => {
            let failure = BaselineFailure { reproduction: *reproduction, also_failed, baseline };
            return fails_already(arguments, &failure, text, &plan.plan, &out);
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
        SearchReport::new(winstorm_explore::build(plugins), run.name(), arguments.words(), outline);
    let threads = jobs(plan.plan.memory(), arguments.jobs, empty.jobs())?;
    let header = SearchHeader::new(empty, arguments.shard, arguments.until_failure);
    let folder = open_output(&out, Purpose::Search, &plan.plan.files)?;
    let mut words = [vec![path_argument(&run.file)], arguments.words()].concat();
    words.extend(arguments.until_failure.then(|| "--until-failure".into()));
    words.extend(shard_option(arguments.shard));
    let work = Work::new(WorkKind::Search, words, &plan.plan.files, &folder);
    let ResumedSearch { saved, journal, abandoned } =
        SavedSearch::resume(header, &folder, &work).map_err(saved_failure)?;
    if let Some(SearchHeader { search: old, .. }) = abandoned {
        let why = if old.build == saved.header.search.build {
            "another scenario or other options".to_string()
        } else {
            format!("winstorm {}", old.build)
        };
        noteln!(
            "note: the search starts anew, because the jobs in {} are those of {why}",
            out.path().display()
        );
    }
    noteln!("{}", estimate(search.outline(), arguments.shard, preparation, threads));
    let worker = SearchWorker {
        arguments,
        search: &search,
        plan: &plan.plan,
        folder: &folder,
        signals: &signals,
        threads,
        elapsed: &|| started.elapsed(),
        deadline: arguments
            .budget
            .map(|budget| started.elapsed() + Duration::from_nanos(budget.nanos())),
    };
    worker.main(saved, journal)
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

impl SearchArguments {
    fn search_options(&self) -> SearchOptions {
        SearchOptions {
            seed: self.run.seed,
            tries_pairs: self.depth > 1,
            is_exhaustive: self.exhaustive,
            outage: self.outage.unwrap_or(SearchOptions::OUTAGE),
            runs_to_end: self.run_to_end,
        }
    }

    /// Returns the options that determine the jobs.
    fn words(&self) -> Vec<String> {
        let mut words = self.run.words();
        if self.depth > 1 {
            words.push(format!("--depth={}", self.depth));
        }
        if self.exhaustive {
            words.push("--exhaustive".into());
        }
        if self.run_to_end {
            words.push("--run-to-end".into());
        }
        if let Some(outage) = self.outage {
            words.push(time_option("--outage", outage));
        }
        words
    }

    /// Returns the further options of the command that resumes the search in `dir`.
    fn resume_words(&self, dir: &Path, has_stopped_at_finding: bool) -> Vec<String> {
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
        words.extend(["--out".into(), path_argument(dir)]);
        words
    }

    /// Returns the exit code of a search whose result has the code `verdict`.
    fn exit(&self, verdict: Exit) -> Exit {
        parts::exit_code(verdict, self.shard, self.exit_zero)
    }
}

impl SearchWorker<'_> {
    /// Runs the jobs that `saved` lacks, and reports on all that are then finished.
    fn main(&self, mut saved: SavedSearch, mut journal: Journal) -> Result<Exit, Exit> {
        let resumed = saved.finished_jobs();
        if resumed > 0 {
            let of = match self.arguments.shard {
                None => self.search.outline().planned_jobs(),
                Some(_) => pluralize(resumed + saved.missing().count() as u64, "job"),
            };
            noteln!("resuming after {} of {of}", grouped(resumed));
        }
        self.signals.interruptible_with(|| self.run(&mut saved, &mut journal), abandon_runs)?;

        let is_incomplete = saved.missing().next().is_some();
        let interrupted = self.signals.received().filter(|_| is_incomplete);
        if let Some(exit) = interrupted
            && self.arguments.shard.is_some()
        {
            // The scheduler may have started the part again, and its results must not be replaced.
            abandon_runs();
            return Err(exit);
        }
        if is_incomplete && saved.finished_jobs() == resumed && self.is_budget_spent() {
            noteln!("warning: the budget was too short for any progress; use a larger one");
        }
        let report = saved.report();
        self.write_and_show(&saved, &report)?;
        if let Some(exit) = interrupted {
            // The journal of an interrupted search keeps other searches out of the folder.
            return Err(exit);
        }
        journal.remove().map_err(report_fatal)?;
        Ok(self.arguments.exit(exit_code(&report)))
    }

    fn is_budget_spent(&self) -> bool {
        self.deadline.is_some_and(|deadline| (self.elapsed)() >= deadline)
    }

    /// Runs the jobs that `saved` lacks, until the budget runs out or a signal arrives, and adds each
    /// to `saved` and `journal`.
    fn run(&self, saved: &mut SavedSearch, journal: &mut Journal) -> Result<(), Exit> {
        let jobs = Vec::from_iter(saved.missing());
        let finished = saved.finished_jobs();
        let template = "{wide_bar} {pos} of {len}, {msg}{eta} left";
        let bar = progress_bar(finished + jobs.len() as u64, template).with_position(finished);
        // With `--until-failure`, a finding lowers the last job. The earlier jobs are still finished,
        // so that the first finding is the same with any number of threads.
        let last_job = AtomicU64::new(u64::MAX);
        let has_failed = AtomicBool::new(false);

        let work = |index: u64| {
            let job = jobs[index as usize];
            let is_cancelled = || {
                self.signals.received().is_some()
                    || self.is_budget_spent()
                    || has_failed.load(Ordering::Relaxed)
                    || job > last_job.load(Ordering::Relaxed)
            };
            if is_cancelled() {
                return None;
            }
            match self.search.run_job(job, &TrialRunner::new(1, &is_cancelled)) {
                Err(SearchError::Stopped) => None,
                Ok(results) if self.arguments.until_failure && !results.findings.is_empty() => {
                    last_job.fetch_min(job, Ordering::Relaxed);
                    Some(Ok(results))
                }
                outcome => Some(outcome),
            }
        };
        let mut outcome = Ok(());
        in_order(self.threads, jobs.len() as u64, work, |index, results| {
            let job = jobs[index as usize];
            if outcome.is_err() || job > last_job.load(Ordering::Relaxed) {
                return;
            }
            outcome = match results.unwrap_or_else(|panic| Err(SearchError::Internal(panic))) {
                Ok(results) => {
                    if !results.findings.is_empty() {
                        bar.set_message("with findings, ");
                    }
                    bar.inc(1);
                    journal.append(&saved.add(job, &results)).map_err(report_fatal)
                }
                Err(error) => Err(report_fatal(error)),
            };
            has_failed.store(outcome.is_err(), Ordering::Relaxed);
        });
        bar.finish_and_clear();
        outcome
    }

    /// Writes the report, the tables and the scenarios that reproduce the findings.
    fn write_files(
        &self,
        saved: &SavedSearch,
        report: &SearchReport,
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
        files.extend(with_inputs(scenarios, home, self.search.files(), Some(self.plan))?);
        files.extend(saved.file(report));
        let written = self.folder.replace(&files, Vec::new())?;
        keep_modes(self.search.files(), &written);
        Ok(written)
    }

    /// Writes the output files and prints the summary, even if the files could not be written.
    fn write_and_show(&self, saved: &SavedSearch, report: &SearchReport) -> Result<(), Exit> {
        let arguments = self.arguments;
        let dir = self.folder.path();
        let written = self.signals.finishing(|| self.write_files(saved, report));

        let has_stopped = arguments.until_failure && !report.results.findings.is_empty();
        let mut resume_commands = vec![report.command(&arguments.resume_words(dir, has_stopped))];
        let stop_reason = match (arguments.shard, self.signals.received()) {
            (Some((number, count)), _) => {
                resume_commands.clear();
                &format!("this is part {number} of {count}, to be merged with `compare`")
            }
            (None, Some(_)) => "interrupted",
            (None, None) if has_stopped => "stopped at the first finding",
            (None, None) => "the time budget ran out",
        };
        let summary = SummaryExtras {
            wall_s: Some((self.elapsed)().as_secs_f64()),
            files: written.as_ref().cloned().unwrap_or_default(),
            resume_commands,
            verbose: arguments.verbose,
            ..SummaryExtras::default()
        };
        let folder = written.is_ok().then_some(dir);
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

fn saved_failure(error: SavedSearchError) -> Exit {
    match error {
        SavedSearchError::Output(error) => output_failure(error),
        SavedSearchError::Differs(_) => not_deterministic(&error),
        SavedSearchError::Searches(_) | SavedSearchError::Builds { .. } => {
            usage_error!("cannot merge these folders: {error}")
        }
        SavedSearchError::Unreadable(..) => usage_error!("{error}"),
    }
}

/// Reports a failure without an added fault. `text` is the failing scenario, which may check more
/// invariants than the original `plan`.
fn fails_already(
    arguments: &SearchArguments,
    failure: &BaselineFailure,
    text: String,
    plan: &Plan,
    out: &OutputFolder,
) -> Result<Exit, Exit> {
    let dir = out.path();
    let files = &plan.files;
    let home = folder_of(&arguments.run.file);
    let part = arguments.shard.and_then(|_| failed_part(arguments, failure, &text, plan));
    let written = out.open(Purpose::SearchResults).and_then(|folder| {
        note_kept_files(&folder);
        let scenario = ScenarioFile { name: BASELINE_FILE.into(), text };
        let mut files = with_inputs(vec![scenario], home, &files[1..], Some(plan))?;
        files.extend(part);
        folder.replace(&files, Vec::new())
    });
    let written = written.inspect(|written| keep_modes(files, written));
    let (file, options) = match written {
        Ok(_) => (dir.join(BASELINE_FILE), Vec::new()),
        // The folder is the only place from which `compare` learns of the failure.
        Err(error) if arguments.shard.is_some() => return Err(output_failure(error)),
        // The failure matters more than a folder that cannot be used.
        Err(error) => {
            noteln!("warning: the failing scenario was not saved: {error}");
            (arguments.run.file.clone(), arguments.run.words())
        }
    };
    show_baseline_failure(failure, &file, &options, arguments.format)?;
    Ok(arguments.exit(Exit::Failed))
}

/// Returns the file that marks a folder as a part whose scenario, `text`, fails without an added fault.
fn failed_part(
    arguments: &SearchArguments,
    failure: &BaselineFailure,
    text: &str,
    plan: &Plan,
) -> Option<(String, Vec<u8>)> {
    // The comments have the name of the scenario file, which may differ between the parts.
    let keys = String::from_iter(text.lines().skip_while(|line| line.starts_with('#')));
    let outline = SearchOutline { digest: hash_bytes(keys.as_bytes()), ..SearchOutline::default() };
    let build = winstorm_explore::build(&plan.plugins);
    let report = SearchReport::new(build, arguments.run.name(), arguments.words(), outline);
    let mut header = SearchHeader::new(report.clone(), arguments.shard, arguments.until_failure);
    header.baseline_failure = Some(failure.clone());
    SavedSearch::new(header).file(&report)
}

/// Prints `failure`, which the scenario `file` shows when it is run with `options`.
fn show_baseline_failure(
    failure: &BaselineFailure,
    file: &Path,
    options: &[String],
    format: SummaryFormat,
) -> Result<(), Exit> {
    let file = PathBuf::from_iter(file.components());
    let failure = EarlyFailure::new(failure, &file, options);
    match format {
        SummaryFormat::Json => print_json(&failure.json()),
        SummaryFormat::Text => print_styled(&failure.text(style())),
    }
}

/// Returns the size of a search or of its part `shard`, and the duration as extrapolated from that of
/// the `preparation`, whose runs are slower because they record the points.
fn estimate(
    outline: &SearchOutline,
    shard: Option<(u32, u32)>,
    preparation: Duration,
    threads: usize,
) -> String {
    let points = pluralize(outline.classes.iter().map(|class| class.points).sum(), "single fault");
    let classes = pluralize(outline.classes.len() as u64, "class");
    let runs = outline.single_jobs + outline.pair_jobs.saturating_mul(outline.runs_per_pair_job);
    let runs = runs.div_ceil(shard.map_or(1, |(_, count)| count.into()));
    let each = preparation.as_secs_f64() / outline.preparation_runs.max(1) as f64;
    let time = duration((each * runs as f64 / threads as f64).ceil());
    let runs = pluralize(runs, "run");
    let threads = pluralize(threads as u64, "thread");
    format!(
        "{points} in {classes}; planned: about {runs}, which probably take less than {time} on {threads}"
    )
}
