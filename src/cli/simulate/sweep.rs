//! `winstorm sweep`: runs every combination of the varied values with every seed.
//!
//! [`sweep_file`] plans a sweep, and hands it to a [`PlannedSweep`]. That appends each finished run to a
//! [`Journal`], from which the same command resumes. The journal may be removed only after the output
//! files have been written. A part of `--shard` writes these files only when it has all its runs.
//!
//! The scenarios of a folder are swept one after another, each into a subfolder, and share one summary.
//!
//! A sweep can stop in two ways. A signal or an unwritable journal leaves planned runs missing.
//! `--budget` and `--until-failure` instead end the range of seeds early, and the sweep is then complete.

use super::index::{self, Index};
use super::parts::{self, SHARD_HELP, parse_shard, refuse_budget, time_option};
use super::run::SEED_HELP;
use super::suite::{self, NoResult};
use crate::cli::networks::retire::print_hint;
use crate::cli::reference::metrics::MetricSelection;
use crate::cli::shared::exit::{
    Exit, not_deterministic, output_failure, print_json, print_styled, print_warnings,
    progress_bar, report_fatal, report_invalid_input, style, sweep_exit_code,
};
use crate::cli::shared::files::{note_other_default, open_output, output_folder};
use crate::cli::shared::memory::jobs;
use crate::cli::shared::output::{ReportFormat, ReportOptions};
use crate::cli::shared::run_selection::seed_override;
use crate::cli::shared::signals::Signals;
use crate::cli::shared::stored::{
    InputCopies, ScenarioInput, StoredInputs, input_files, keep_modes, read_rows,
};
use clap::Args;
use clap::builder::RangedU64ValueParser;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use winstorm_base::figures::pluralize;
use winstorm_base::{SimDuration, SortedMap, sort_by_key};
use winstorm_explore::studies::results::merge::MergeError;
use winstorm_explore::studies::results::sweep::Sweep;
use winstorm_explore::{SeedLimit, SweepError, SweepOptions, begin_sweep, sweep};
use winstorm_report::{SummaryExtras, SweptScenario};
use winstorm_results::command::sweep_arguments;
use winstorm_results::saved::{
    Folder, Journal, OutputError, Purpose, RowWriter, Source, SweepHeader, Work, WorkKind,
    is_journal_of, resume_rows,
};
use winstorm_results::statistics::is_measured;
use winstorm_scenario::{Plugins, SweepPlan, is_replaced, load_sweep, parse_interval};

/// Maximum number of runs in a sweep. More rows would not fit in memory and would take too long to
/// produce.
const RUNS_MAX: u64 = 10_000_000;
/// The last of the default seeds, which are enough for a useful confidence interval of a median.
const DEFAULT_SEEDS: u64 = 20;

#[derive(Args, Debug)]
#[command(after_help = SEED_HELP)]
pub(crate) struct SweepArguments {
    /// The scenario file; a folder of scenarios, each of which gets a subfolder of --out; or an output
    /// folder, whose stored scenario, --set and --vary are then used.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// The seeds to run: an inclusive range such as `1..1000`, or a single seed [default: 1..20, or from 1
    /// on with --budget].
    #[arg(long, value_name = "A..B", value_parser = parse_seeds)]
    seeds: Option<RangeInclusive<u64>>,
    /// Stop after this much real time, such as `10min`. The seed in progress is finished first.
    #[arg(long, value_name = "TIME", value_parser = parse_interval)]
    budget: Option<SimDuration>,
    /// Stop after the first seed that fails.
    #[arg(long)]
    until_failure: bool,
    /// Try these values instead of those in the file, as in `link.wan.delay=5ms,50ms` or
    /// `"host.wins-*.wins.pull_interval=5min..60min step 5min"`, or select some of the file's named
    /// alternatives, as in `design=pair,both`. Numbers give a curve, and a second --vary several curves.
    #[arg(long, value_name = "PATH=V1,V2")]
    vary: Vec<String>,
    /// Override a value of the file in every run, as in `host.wins-a.wins.pull_interval=15min`.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// The number of runs to execute in parallel. Default: the number of processors, or fewer if
    /// the memory is too small for that many runs.
    #[arg(long, value_name = "N", value_parser = RangedU64ValueParser::<usize>::new().range(1..))]
    jobs: Option<usize>,
    #[arg(long, value_name = "I/N", requires = "out", value_parser = parse_shard, help = SHARD_HELP)]
    shard: Option<(u32, u32)>,
    #[command(flatten)]
    metrics: MetricSelection,
    /// Exit with code 0 if all runs were executed, whatever their verdicts. Use this with job
    /// schedulers that retry a task after any other exit code.
    #[arg(long)]
    exit_zero: bool,
    /// The folder for the tables, report and charts. If the sweep is interrupted, the same command
    /// resumes it. Default: `out/NAME`, where NAME is the name of the scenario file, or
    /// `out/NAME-sweep` if that folder holds a single run or is FILE. A default folder that holds the
    /// results of another scenario is left alone, and the name gets a number.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    #[command(flatten)]
    report: ReportOptions,
}

/// The scenario of a sweep, with the values of `--set` and `--vary` that apply to it.
struct SweepInput {
    file: PathBuf,
    overrides: Vec<String>,
    varied: Vec<String>,
}

/// The output folder of one of several scenarios.
#[derive(Copy, Clone)]
struct Subfolder<'a> {
    path: &'a Path,
    /// Whether the command resumes one that was interrupted, which may have finished this scenario.
    is_resumed: bool,
}

/// A sweep, or one part of it, that is ready to run.
struct PlannedSweep<'a> {
    arguments: &'a SweepArguments,
    input: &'a SweepInput,
    /// The output folder, if the scenario is one of a folder and so prints no summary of its own.
    subfolder: Option<Subfolder<'a>>,
    plan: &'a SweepPlan,
    options: &'a SweepOptions<'a>,
    /// The resolved arguments of `--metric`.
    metrics: &'a [String],
    signals: &'a Signals,
    /// Set when a row cannot be saved, which stops the runs through [`SweepOptions::stopped`].
    unwritable: &'a AtomicBool,
    /// Returns the wall time since the scenario was loaded.
    elapsed: &'a dyn Fn() -> Duration,
}

impl SweepArguments {
    /// Combines the command line with the stored options, if `file` is an output folder.
    fn input(&self, plugins: &Plugins, file: &Path) -> Result<SweepInput, Exit> {
        if let Some(set) = seed_override(&self.set) {
            return Err(usage_error!("--set {set}: use --seeds to choose the seeds of a sweep"));
        }
        let ScenarioInput { file, mut overrides, origin } =
            ScenarioInput::at(plugins, file, &self.set)?;
        let varied = match origin {
            Some(mut origin) if self.vary.is_empty() => {
                origin.varied.retain(|axis| !is_replaced(axis, &self.set));
                origin.varied
            }
            _ => self.vary.clone(),
        };
        // The sweep's options replace the seed and the values with which a stored run was made.
        let stored_seed = seed_override(&overrides).cloned();
        overrides.retain(|set| {
            let is_superseded = Some(set) == stored_seed.as_ref() || is_replaced(set, &varied);
            self.set.contains(set) || !is_superseded
        });
        Ok(SweepInput { file, overrides, varied })
    }

    fn exit_code(&self, swept: &Sweep) -> Exit {
        parts::exit_code(sweep_exit_code(swept), self.shard, self.exit_zero)
    }

    fn may_end_early(&self) -> bool {
        self.budget.is_some() || self.until_failure
    }

    fn is_budget_spent(&self, elapsed: Duration) -> bool {
        self.budget.is_some_and(|budget| elapsed.as_nanos() >= budget.nanos().into())
    }

    /// Returns the range of seeds to run. Fails if running each seed with all `settings`
    /// combinations would exceed [`RUNS_MAX`] runs.
    fn seed_range(&self, settings: usize) -> Result<RangeInclusive<u64>, Exit> {
        let last = if self.budget.is_some() { RUNS_MAX / settings as u64 } else { DEFAULT_SEEDS };
        let seeds = self.seeds.clone().unwrap_or(1..=last);
        let (first, last) = (seeds.start(), seeds.end());
        let runs = (last - first).saturating_add(1).saturating_mul(settings as u64);
        if runs <= RUNS_MAX {
            return Ok(seeds);
        }
        let each = if settings == 1 { String::new() } else { format!(" with {settings} settings") };
        Err(usage_error!(
            "--seeds {first}..{last}: the sweep would have more than {RUNS_MAX} runs{each}"
        ))
    }
}

pub(crate) fn main(plugins: &Plugins, arguments: &SweepArguments) -> Result<Exit, Exit> {
    let shard = arguments.shard;
    if shard.is_some() && arguments.budget.is_some() {
        return Err(refuse_budget());
    }
    if shard.is_some() && arguments.until_failure {
        return Err(usage_error!(
            "--until-failure cannot be used with --shard, because each part would end at another \
             seed; run all seeds, and `compare` names the first that fails"
        ));
    }
    let metrics = &arguments.metrics.resolve(plugins)?;
    if suite::is_scenario_folder(&arguments.file) {
        return sweep_folder(plugins, arguments, metrics);
    }
    let swept = sweep_file(plugins, arguments, metrics, &Signals::listen(), &arguments.file, None);
    Ok(arguments.exit_code(&swept.map_err(|error| error.exit)?))
}

/// Sweeps every scenario in and below the folder FILE. An error in one does not stop the others.
fn sweep_folder(
    plugins: &Plugins,
    arguments: &SweepArguments,
    metrics: &[String],
) -> Result<Exit, Exit> {
    for (option, is_given) in
        [("--shard", arguments.shard.is_some()), ("--budget", arguments.budget.is_some())]
    {
        if is_given {
            return Err(usage_error!(
                "{option} needs a single scenario, but {} is a folder",
                arguments.file.display()
            ));
        }
    }
    let entries = suite::find_entries(plugins, [&arguments.file])?;
    let source = Source::of([arguments.file.as_path()]);
    let out = &arguments.out.clone().unwrap_or_else(|| {
        let usual = default_folder(&arguments.file);
        let chosen = source.default_folder(&usual, &index::source_in);
        note_other_default(&usual, &chosen);
        chosen
    });
    let index = Index::begin(out, source, &entries)?;

    let signals = &Signals::listen();
    let mut scenarios = Vec::new();
    let mut exits = Vec::new();
    for entry in &entries {
        let path = &out.join(&entry.subfolder);
        let subfolder = Subfolder { path, is_resumed: index.follows_interruption };
        let swept = match signals.received() {
            Some(exit) => Err(exit.into()),
            None => sweep_file(plugins, arguments, metrics, signals, &entry.path, Some(subfolder)),
        };
        exits.push(
            swept.as_ref().map_or_else(|error| error.exit, |swept| arguments.exit_code(swept)),
        );
        let name = entry.path.display().to_string();
        scenarios.push(SweptScenario { name, sweep: swept.map_err(|error| error.message) });
    }
    index.finish(scenarios.iter().map(|one| one.sweep.as_ref().err().cloned()))?;

    if arguments.report.format == ReportFormat::Json {
        let sweeps = scenarios.iter().map(|SweptScenario { name, sweep }| match sweep {
            Ok(sweep) => winstorm_report::sweep_json(sweep, None),
            Err(error) => serde_json::json!({ "scenario": name, "error": error }).to_string(),
        });
        print_json(&format!("{{\"sweeps\":[{}]}}", Vec::from_iter(sweeps).join(",")))?;
    } else {
        let extras = SummaryExtras { metrics: metrics.to_vec(), ..arguments.report.extras() };
        print_styled(&winstorm_report::swept_suite_text(&scenarios, out, &extras, style()))?;
    }
    Ok(suite::most_serious(&exits, signals))
}

/// Sweeps one scenario and writes its files. See [`PlannedSweep`] for `metrics` and `subfolder`.
fn sweep_file(
    plugins: &Plugins,
    arguments: &SweepArguments,
    metrics: &[String],
    signals: &Signals,
    file: &Path,
    subfolder: Option<Subfolder<'_>>,
) -> Result<Sweep, NoResult> {
    let input = arguments.input(plugins, file)?;
    let SweepInput { file, overrides, varied } = &input;
    let plan = signals.interruptible(|| load_sweep(plugins, file, overrides, varied)).map_err(
        |errors| {
            let message = suite::describe_first_error(&errors).unwrap_or_default();
            NoResult { exit: report_invalid_input(errors), message }
        },
    )?;
    print_warnings(&plan.plan.notes);
    let seeds = arguments.seed_range(plan.combinations.len())?;
    let name = file.display().to_string();

    let unwritable = AtomicBool::new(false);
    let stopped = || signals.received().is_some() || unwritable.load(Ordering::Relaxed);
    #[expect(clippy::disallowed_types, reason = "the budget limits only the number of runs")]
    let started = std::time::Instant::now();
    let is_budget_spent = &|| arguments.is_budget_spent(started.elapsed());
    let limit = SeedLimit { at_failure: arguments.until_failure, is_budget_spent };
    let mut options = SweepOptions {
        enough: arguments.may_end_early().then_some(limit),
        scenario: &name,
        overrides,
        varied,
        seeds,
        shard: arguments.shard,
        threads: 1,
        stopped: &stopped,
    };

    // The combination that needs the most memory limits the number of threads.
    let mut needs = Vec::new();
    let begin = || begin_sweep(&plan, &options, &mut |plan| needs.push(plan.memory()));
    let begun = signals.interruptible(begin).map_err(sweep_failure)?;
    let need = needs.into_iter().max_by_key(|need| need.bytes).expect("a sweep has a combination");
    options.threads = jobs(need, arguments.jobs, begun.planned())?;

    let planned = PlannedSweep {
        arguments,
        input: &input,
        subfolder,
        plan: &plan,
        options: &options,
        metrics,
        signals,
        unwritable: &unwritable,
        elapsed: &|| started.elapsed(),
    };
    Ok(planned.main(begun)?)
}

impl PlannedSweep<'_> {
    /// Runs or resumes the sweep `begun`, which has no rows yet, and reports on it.
    fn main(&self, begun: Sweep) -> Result<Sweep, Exit> {
        let plan = &self.plan.plan;
        let named =
            self.subfolder.map(|subfolder| subfolder.path).or(self.arguments.out.as_deref());
        let out = output_folder(named, &default_folder(&self.input.file), plan);
        let folder = open_output(&out, Purpose::Resumable, &plan.files)?;
        let work = Work::new(WorkKind::Sweep, self.words(&begun), &plan.files, &folder);
        let (begun, mut journal) = self.resume(begun, &folder, &work)?;
        let run = || self.run(begun, &mut journal);
        let swept = self.signals.interruptible_with(run, abandon_runs)?;
        if let Some(exit) = self.signals.received()
            && swept.shard.is_some()
            && swept.missing() > 0
        {
            // The scheduler may have started the part again, and its results must not be replaced.
            abandon_runs();
            return Err(exit);
        }
        self.report(&swept, &folder, &work)?;

        // The same command resumes from the journal.
        if swept.missing() > 0 {
            return self.signals.received().map_or(Ok(swept), Err);
        }
        journal.remove().map_err(report_fatal)?;
        Ok(swept)
    }

    /// Returns the arguments, without `--out`, of the command that runs or resumes the sweep `begun`.
    fn words(&self, begun: &Sweep) -> Vec<String> {
        let arguments = self.arguments;
        let mut words = sweep_arguments(begun, arguments.shard, self.metrics);
        words.extend(arguments.budget.map(|budget| time_option("--budget", budget)));
        words.extend(arguments.until_failure.then(|| "--until-failure".into()));
        words
    }

    /// Begins the journal of `work` in `folder`. Returns it, and `sweep` with the runs that earlier
    /// attempts have left there.
    fn resume(
        &self,
        mut sweep: Sweep,
        folder: &Folder,
        work: &Work,
    ) -> Result<(Sweep, Journal), Exit> {
        // A finished part is not run again, so that a whole array can be submitted a second time. Nor is
        // a finished scenario of an interrupted folder. Opening the folder has shown that its files are
        // unedited, so rows that cannot be read were deleted, or were being replaced from a journal.
        let keeps_finished =
            sweep.shard.is_some() || self.subfolder.is_some_and(|own| own.is_resumed);
        let written =
            keeps_finished.then(|| read_rows(&self.plan.plan.plugins, folder.path()).ok());
        let written = written.flatten().filter(|written| written.is_same_sweep(&sweep));
        if let Some(written) = &written {
            folder.ensure_same_part(written.shard, sweep.shard).map_err(output_failure)?;
        }

        // Take the header first: resumed rows add metrics and faults, which would change it.
        let head = RowWriter::header(&sweep);
        let is_same_sweep = |journal: &str| is_journal_of(&head, journal);
        let (journal, earlier) =
            Journal::begin(folder, work, &SweepHeader::of(&sweep), &is_same_sweep)
                .map_err(output_failure)?;
        for text in earlier {
            resume_rows(&mut sweep, &text);
        }
        if let Some(written) = written
            && (written.shard, &written.options) == (sweep.shard, &sweep.options)
        {
            match Sweep::merge(vec![sweep.clone(), written]) {
                Ok(merged) => sweep = merged,
                Err(error @ MergeError::Differs { .. }) => return Err(not_deterministic(&error)),
                // The results have other expectations, and are replaced.
                Err(_) => {}
            }
            sweep.shard = self.arguments.shard;
        }
        sort_by_key(&mut sweep.rows, |row| (row.combination, row.seed));
        sweep.dedup_runs().map_err(|error| not_deterministic(&error))?;
        if !sweep.rows.is_empty() {
            let planned = pluralize(sweep.planned(), "run");
            noteln!("resuming after {} of {planned}", sweep.rows.len());
        }
        Ok((sweep, journal))
    }

    /// Executes the runs that `begun` still lacks, while showing a progress bar, and saves each.
    fn run(&self, begun: Sweep, journal: &mut Journal) -> Result<Sweep, Exit> {
        let template = match self.arguments.budget {
            None => "{wide_bar} {pos} of {len} runs, {msg}{eta} left",
            Some(_) => "{pos} runs, {msg}{elapsed}",
        };
        let bar = progress_bar(begun.planned(), template).with_position(begun.rows.len() as u64);
        let mut failed = 0u64;
        let mut writer = RowWriter::default();
        let mut saved = Ok(());
        let swept = sweep(self.plan, self.options, begun, |sweep, faults| {
            bar.inc(1);
            failed += u64::from(has_just_failed(sweep));
            if failed > 0 {
                bar.set_message(format!("{failed} failed, "));
            }
            // No row may follow a lost one, which may have declared metrics that later rows use.
            if saved.is_ok() {
                saved = journal.append(&writer.row(sweep, faults));
                self.unwritable.store(saved.is_err(), Ordering::Relaxed);
            }
        });
        bar.finish_and_clear();
        let swept = swept.map_err(sweep_failure)?;
        if let Err(error) = saved {
            noteln!("the finished runs are saved; run the same command again to resume");
            return Err(report_fatal(error));
        }
        Ok(swept)
    }

    /// Writes the output files of `work` to `folder`, and prints the summary.
    fn report(&self, swept: &Sweep, folder: &Folder, work: &Work) -> Result<(), Exit> {
        let report = self.arguments.report;
        let SweepInput { file, overrides, varied } = self.input;
        let has_ended_early = swept.missing() == 0 && swept.seeds != self.options.seeds;
        if has_ended_early && self.arguments.is_budget_spent((self.elapsed)()) {
            noteln!("the time budget ran out after seed {}", swept.seeds.end());
        }
        if swept.missing() > 0 && self.arguments.budget.is_some() && self.arguments.seeds.is_none()
        {
            noteln!(
                "note: until the budget is spent, all seeds up to {} count as planned",
                swept.seeds.end()
            );
        }
        print_identical_settings(swept);

        let mut resume_commands = Vec::new();
        if swept.missing() > 0 {
            resume_commands.push(work.command(folder.path()));
        }
        let extras = SummaryExtras {
            wall_s: Some((self.elapsed)().as_secs_f64()),
            resume_commands,
            metrics: self.metrics.to_vec(),
            ..report.extras()
        };
        let inputs = input_files(&self.plan.plan, overrides, varied, None);
        if self.subfolder.is_some() {
            let written =
                self.signals.finishing(|| write_files(swept, inputs, folder, report, &extras));
            return written.map(drop).map_err(output_failure);
        }
        self.signals.finishing(|| write_and_show(swept, inputs, folder, report, extras))?;
        if report.format == ReportFormat::Text {
            print_hint(file, &self.plan.plan)?;
        }
        Ok(())
    }
}

/// Returns `out/NAME` for the scenario `file`, unless that folder holds a run or the scenario itself.
fn default_folder(file: &Path) -> PathBuf {
    // The folder `.` has no name.
    let mut folder = Path::new("out").join(file.file_stem().unwrap_or("scenarios".as_ref()));
    if StoredInputs::has_run(&folder) || file.starts_with(&folder) {
        folder.as_mut_os_string().push("-sweep");
    }
    folder
}

/// Reports that the runs in progress are given up, and returns `true` to end the process.
pub(crate) fn abandon_runs() -> bool {
    noteln!("interrupted; the finished runs are saved; run the same command again to resume");
    true
}

fn has_just_failed(sweep: &Sweep) -> bool {
    sweep.rows.last().is_some_and(|row| !row.failures.is_empty())
}

fn sweep_failure(error: SweepError) -> Exit {
    match error {
        SweepError::Changed(errors) => report_invalid_input(errors),
        SweepError::Build(why) => report_fatal(why),
    }
}

/// Writes a sweep's output files and its `inputs`, and prints its summary.
pub(crate) fn write_and_show(
    sweep: &Sweep,
    inputs: InputCopies,
    folder: &Folder,
    options: ReportOptions,
    extras: SummaryExtras,
) -> Result<(), Exit> {
    // Print the summary even if the files could not be written.
    let written = write_files(sweep, inputs, folder, options, &extras);
    let extras = SummaryExtras { files: written.as_ref().cloned().unwrap_or_default(), ..extras };
    match options.format {
        ReportFormat::Json => print_json(&winstorm_report::sweep_json(sweep, extras.wall_s))?,
        ReportFormat::Text | ReportFormat::Markdown => {
            print_styled(&winstorm_report::sweep_text(sweep, &extras, style()))?
        }
    }
    written.map(drop).map_err(output_failure)
}

/// Writes a sweep's output files and its `inputs`, and returns their paths.
fn write_files(
    sweep: &Sweep,
    inputs: InputCopies,
    folder: &Folder,
    options: ReportOptions,
    extras: &SummaryExtras,
) -> Result<Vec<PathBuf>, OutputError> {
    for wanted in extras.metrics.iter().filter(|wanted| !is_measured(sweep, wanted)) {
        noteln!(
            "warning: --metric {wanted}: no run recorded this metric; runs.csv lists the recorded metrics"
        );
    }
    let mut files = winstorm_report::sweep_files(sweep, extras, options.file_set());
    files.extend(inputs.files);
    winstorm_report::write_long_tables(sweep, options.file_set(), folder)
        .and_then(|tables| folder.replace(&files, tables))
        .inspect(|written| keep_modes(&inputs.originals, written))
}

/// Prints a note for each setting whose runs had exactly the same history as those of another
/// setting, which means that the varied value had no effect.
fn print_identical_settings(sweep: &Sweep) {
    let mut known = SortedMap::new();
    for (place, combination) in sweep.combinations.iter().enumerate() {
        let runs = sweep.rows_of(place).iter();
        let histories: Vec<_> = runs.map(|run| (run.seed, run.digest, run.verdict)).collect();
        let name = combination.label(&sweep.axes);
        if !histories.is_empty()
            && let Some(twin) = known.get(&histories)
        {
            noteln!("note: the settings `{name}` and `{twin}` produced the same events");
        } else {
            known.insert(histories, name);
        }
    }
}

fn parse_seeds(text: &str) -> Result<RangeInclusive<u64>, String> {
    let number = |text: &str| {
        let number = text.trim().parse::<u64>();
        number.map_err(|_| {
            format!(
                "`{}` is not a seed; expected a range such as 1..1000, or one number",
                text.trim()
            )
        })
    };
    let (from, until) = text.split_once("..").unwrap_or((text, text));
    let from = number(from)?;
    let until = number(until.strip_prefix('=').unwrap_or(until))?;
    if from > until {
        return Err(format!("the range ends before it starts; did you mean {until}..{from}?"));
    }
    Ok(from..=until)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seed_ranges_include_both_ends() {
        assert_eq!(parse_seeds("3..7"), Ok(3..=7));
        assert_eq!(parse_seeds("9"), Ok(9..=9));
        assert!(parse_seeds("7..3").unwrap_err().contains("3..7"));
        for bad in ["1..many", "..", "-1..4"] {
            assert!(parse_seeds(bad).is_err(), "{bad} passed");
        }
    }
}
