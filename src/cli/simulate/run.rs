//! `winstorm run`: runs a scenario with one seed, evaluates it and prints the result. `suite` does so
//! for each of several scenarios.

use super::capture::CaptureFile;
use super::trace::TraceFiles;
use crate::cli::networks::retire::print_hint;
use crate::cli::shared::exit::{
    Exit, output_failure, print_json, print_styled, progress_bar, report_fatal, style,
};
use crate::cli::shared::files::{named_folder, open_output};
use crate::cli::shared::output::{ReportFormat, ReportOptions};
use crate::cli::shared::run_selection::{RunSelection, parse_time_option};
use crate::cli::shared::signals::Signals;
use crate::cli::shared::stored::{StoredRun, input_files, keep_modes};
use crate::cli::shared::trials::{JobsOption, with_runner};
use clap::Args;
use std::mem::ManuallyDrop;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use winstorm_base::SimTime;
use winstorm_explore::{
    Diagnosis, ExcerptRecorder, Investigation, MetricDiagnosis, RunOptions, Tracer, TrialError,
    TrialRunner, assign_blame, explain_impact, exports, first_difference, read_tracked_values, run,
    run_keeping_world, weigh_assumptions,
};
use winstorm_report::{SummaryExtras, render_all};
use winstorm_results::saved::Purpose;
use winstorm_scenario::metrics::{ExpectationKind, ExpectationResult, RunResult, Verdict};
use winstorm_scenario::{Plan, parse_moment};
use winstorm_sim::{HostId, World};

/// The explanation of seeds in the help of `run` and `sweep`.
pub(crate) const SEED_HELP: &str = "\
The same scenario and seed always produce the same run. Host names and fault labels also seed the
random streams. If you rename a host or a fault, or reorder the hosts in `one of`, a seed may
produce a different run, and a seed that failed may pass.";

/// The maximum number of hosts that are named when two runs differ.
const DIFFERING_HOSTS_MAX: usize = 8;

#[derive(Args, Debug)]
#[command(after_help = SEED_HELP, mut_arg("all_files", |option| option.requires("out")))]
pub(crate) struct RunArguments {
    #[command(flatten)]
    pub chosen: RunSelection,
    /// Further scenarios. Here and for FILE, a folder stands for all scenarios in it and in its subfolders.
    #[arg(value_name = "MORE")]
    pub more: Vec<PathBuf>,
    /// Stop at this simulated time, such as `9h 30min` or `09:30`.
    #[arg(long, value_name = "T")]
    until: Option<String>,
    /// Run the scenario twice to check determinism. If the runs differ, print the first difference
    /// and exit with code 3.
    #[arg(long)]
    twice: bool,
    /// Write the report, the charts and the inputs to this folder, with a subfolder for each of several
    /// scenarios. `run DIR` repeats the run on any computer.
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// Write a description of every event to events.jsonl and trace.perfetto.json in the output
    /// folder.
    #[arg(long, requires = "out")]
    trace: bool,
    /// Include every message of this time range in the HTML report, such as `09:00..09:30`.
    #[arg(long, value_name = "FROM..UNTIL", requires = "out")]
    messages: Option<String>,
    /// Write every packet to packets.pcapng in the output folder, for Wireshark.
    #[arg(long, requires = "out")]
    pcap: bool,
    /// Also write this host's registry to registry/HOST.reg in the output folder. The registries of
    /// WINS servers, cluster nodes and hosts with registry values in the scenario are then written too.
    #[arg(long, value_name = "HOST", requires = "out")]
    registry: Vec<String>,
    /// Write the verdict of every expectation to this file as JUnit XML, for a CI server.
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Fail if a scenario or its run gives a warning.
    #[arg(long)]
    deny_warnings: bool,
    #[command(flatten)]
    pub report: ReportOptions,
}

/// One of the scenarios that the command runs.
pub(crate) struct Job<'a> {
    pub arguments: &'a RunArguments,
    pub chosen: &'a RunSelection,
    pub plan: Arc<Plan>,
    pub out: Option<&'a Path>,
    /// Whether this is the only scenario, which prints its own summary.
    pub is_alone: bool,
    pub signals: &'a Signals,
}

/// Runs one scenario, and writes its output folder.
pub(crate) fn execute(
    Job { arguments, chosen, plan, out, is_alone, signals }: Job<'_>,
) -> Result<RunResult, Exit> {
    let until = match &arguments.until {
        Some(text) => Some(parse_time_option("--until", text, &plan)?),
        None => chosen.stored.as_ref().and_then(|stored| stored.until_ns).map(SimTime),
    };
    let messages =
        arguments.messages.as_deref().map(|text| parse_time_range(text, &plan)).transpose()?;
    if messages.zip(until).is_some_and(|((from, _), until)| from > until) {
        return Err(usage_error!("the range of --messages starts after the run ends at --until"));
    }
    let registries = registry_hosts(&arguments.registry, &plan)?;
    let open = |out| open_output(&named_folder(out, &plan), Purpose::Results, &plan.files);
    let folder = out.map(open).transpose()?;

    let name = chosen.name();
    #[expect(clippy::disallowed_types, reason = "how long the run took here, shown and never used")]
    let started = std::time::Instant::now();
    // Only the exports show what an external program has printed.
    let wants_exports = arguments.report.all_files
        || !registries.is_empty()
        || folder.is_some() && plan.has_programs();
    let mut exported = Vec::new();
    let mut at_end = |world: &World| exported = exports(&plan, world, &registries);

    let mut capture = None;
    let mut trace = None;
    let mut excerpts = None;
    if let Some(folder) = &folder {
        if arguments.pcap {
            capture = Some(CaptureFile::create(folder, &plan).map_err(report_fatal)?);
        }
        if arguments.trace {
            trace = Some(TraceFiles::create(folder, &plan).map_err(report_fatal)?);
        }
        excerpts = Some(ExcerptRecorder::new(&plan, messages));
    }
    let mut tracers: Vec<&mut dyn Tracer> = Vec::new();
    if let Some(trace) = &mut trace {
        tracers.push(trace);
    }
    if let Some(excerpts) = &mut excerpts {
        tracers.push(excerpts);
    }

    let end = until.map_or(plan.duration, |at| at.since(SimTime::ZERO));
    let bar = progress_bar(end.secs(), "{wide_bar} {percent} % of simulated time, {eta} left");
    let mut progress = |at: SimTime| {
        bar.set_position(at.0 / 1_000_000_000);
        signals.received().is_none()
    };
    let mut investigation = Investigation::of_impact(&plan);
    let options = RunOptions {
        lanes: folder.is_some(),
        long_timeline: folder.is_some() || arguments.report.format == ReportFormat::Json,
        seed: chosen.seed,
        until,
        capture: capture.as_ref().map(CaptureFile::tap),
        tracers,
        progress: Some(&mut progress),
        at_end: wants_exports.then_some(&mut at_end),
        investigation: investigation.as_mut(),
        ..RunOptions::default()
    };
    let outcome = signals.interruptible(|| run_keeping_world(&name, &plan, options));
    bar.finish_and_clear();

    let (mut result, world) = outcome.map_err(report_fatal)?;
    result.overrides = chosen.overrides();
    result.charts.excerpts = excerpts.map(ExcerptRecorder::finish).unwrap_or_default();
    let mut pending = Vec::from_iter(capture.map(CaptureFile::finish));
    pending.extend(trace.into_iter().flat_map(|trace| trace.finish(&result.faults)));
    let wall_s = Some(started.elapsed().as_secs_f64());

    let pending = Mutex::new(pending);
    let write_and_show = |result: &RunResult| {
        let written = folder.as_ref().map_or(Ok(Vec::new()), |folder| {
            let mut pending = pending.lock().expect("the results are written once");
            let pending = pending.drain(..).collect::<Result<_, _>>()?;
            let mut files = render_all(result, Some(&plan), wall_s, arguments.report.file_set());
            let inputs = input_files(&plan, &result.overrides, &[], Some(StoredRun::of(result)));
            files.extend(inputs.files);
            files.extend_from_slice(&exported);
            folder.replace(&files, pending).inspect(|written| keep_modes(&plan.files, written))
        });
        // Print the result even if the output files could not be written.
        if is_alone {
            show(result, arguments.report, wall_s, written.as_ref().cloned().unwrap_or_default())?;
            if arguments.report.format == ReportFormat::Text {
                print_hint(&chosen.file, &plan)?;
            }
        }
        written.map_err(output_failure)
    };

    // Dropping a million hosts takes seconds. Do so only if further runs need the memory, or to
    // end external programs.
    let keeps_world = is_alone && !plan.has_programs();
    let mut world = ManuallyDrop::new(keeps_world.then_some(world));
    let stopped = || signals.received().is_some();
    let has_assumptions = !plan.impact_guesses.is_empty() || !result.doubts.assumptions.is_empty();
    let has_harm = !result.account.incidents.is_empty() || result.account.failure.is_some();
    if result.impact.is_some() || has_assumptions || has_harm && !result.faults.is_empty() {
        let jobs = if has_assumptions { JobsOption::default() } else { JobsOption::ONE };
        // After an interruption, the result is still printed, and says what was not tried.
        let unless_stopped = |outcome| match outcome {
            Err(TrialError::Stopped) => Ok(()),
            outcome => outcome,
        };
        with_runner(signals, &plan, jobs, |runner| {
            *world = None;
            unless_stopped(explain_impact(&plan, &mut result, investigation, runner))?;
            unless_stopped(assign_blame(&plan, &mut result, runner, None))?;
            unless_stopped(weigh_assumptions(&plan, &mut result, runner))
        })?;
    }
    if !result.charts.activity.tracked_values.is_empty() && !stopped() {
        signals
            .interruptible(|| {
                *world = None;
                read_tracked_values(&plan, &mut result, &stopped)
            })
            .map_err(report_fatal)?;
    }
    if let Some(failure) = result.first_failure()
        && !stopped()
    {
        let diagnose = || {
            *world = None;
            let runner = TrialRunner::new(1, &stopped);
            Diagnosis::new(&plan, &result, failure, &runner)?.quick().why().ok()
        };
        // If the user interrupts the diagnosis, the result is still printed.
        result.why = signals.interruptible_with(diagnose, || {
            let _already_reported = write_and_show(&result);
            true
        });
    }
    if folder.is_some() && result.critical_path().is_none() && !stopped() {
        let find_waits = || {
            let diagnosis = MetricDiagnosis::of_headline(&plan, &result)?;
            *world = None;
            diagnosis.critical_path(&TrialRunner::new(1, &stopped)).ok()?
        };
        result.headline_path = signals.interruptible_with(find_waits, || {
            let _already_reported = write_and_show(&result);
            true
        });
    }

    if arguments.deny_warnings || chosen.stored.as_ref().is_some_and(|run| run.denies_warnings) {
        result.denies_warnings = true;
        result.expectations.push(absence_of_warnings(&result));
    }
    signals.finishing(|| write_and_show(&result))?;
    if let Some(exit) = signals.received() {
        return Err(exit);
    }
    if arguments.twice {
        signals.interruptible(|| {
            *world = None;
            check_determinism(chosen.seed, &name, &plan, until, &result)
        })?;
    }
    chosen.check_digest(&plan, Some(&result))?;
    Ok(result)
}

/// Returns the result of the expectation that `--deny-warnings` adds.
fn absence_of_warnings(result: &RunResult) -> ExpectationResult {
    let notes =
        result.notes.iter().map(|note| format!("{} ({}:{})", note.message, note.file, note.line));
    let warnings = Vec::from_iter(notes.chain(result.warnings.iter().cloned()));
    ExpectationResult {
        name: "no warnings (--deny-warnings)".into(),
        verdict: if warnings.is_empty() { Verdict::Pass } else { Verdict::Fail },
        detail: warnings.join("; "),
        kind: ExpectationKind::Always,
        caveats: Vec::new(),
        violation: None,
    }
}

/// Prints the summary of `result`. `files` are the files that were written.
fn show(
    result: &RunResult,
    options: ReportOptions,
    wall_s: Option<f64>,
    files: Vec<PathBuf>,
) -> Result<(), Exit> {
    if options.format == ReportFormat::Json {
        return print_json(&winstorm_report::json(result, wall_s));
    }
    print_styled(&winstorm_report::text(
        result,
        &SummaryExtras { wall_s, files, ..options.extras() },
        style(),
    ))
}

fn parse_time_range(text: &str, plan: &Plan) -> Result<(SimTime, SimTime), Exit> {
    let range = text.split_once("..");
    let (from, until) = range.ok_or_else(|| {
        usage_error!("--messages {text}: expected a time range such as 09:00..09:30")
    })?;
    let from = parse_moment(from).map_err(|why| usage_error!("--messages {from}: {why}"))?;
    let until = parse_time_option("--messages", until, plan)?;
    if from > until {
        return Err(usage_error!("--messages {text}: the range ends before it starts"));
    }
    Ok((from, until))
}

/// Resolves the host names given with `--registry`.
fn registry_hosts(names: &[String], plan: &Plan) -> Result<Vec<HostId>, Exit> {
    let host = |name: &String| {
        let why = match plan.host_refs().find(|&host| plan.name_of(host) == name) {
            None => "the scenario has no host with this name",
            Some(host) if plan.has_registry(host) => return Ok(host),
            Some(_) => "the host has no registry; add `registry` or `service` to the host",
        };
        Err(usage_error!("--registry {name}: {why}"))
    };
    names.iter().map(host).collect()
}

/// Repeats the run on one thread without tracing, and checks that the history is identical.
fn check_determinism(
    seed: Option<u64>,
    name: &str,
    plan: &Arc<Plan>,
    until: Option<SimTime>,
    first: &RunResult,
) -> Result<(), Exit> {
    let end = SimTime::ZERO + first.sim_time;
    let until = until.or((first.sim_time < plan.duration).then_some(end));
    let options = RunOptions { seed, until, ..RunOptions::default() };
    let second = run(name, plan, options).map_err(report_fatal)?;
    if second.digest == first.digest && second.work.host_digests == first.work.host_digests {
        noteln!(
            "deterministic: both runs had the same {} events and digest {:016x}",
            first.events,
            first.digest
        );
        return Ok(());
    }
    noteln!("NOT DETERMINISTIC: digests {:016x} and {:016x}", first.digest, second.digest);
    let actors =
        first.work.host_digests.iter().zip(&second.work.host_digests).filter(|(a, b)| a != b);
    let actors = actors.map(|((name, _), _)| name.as_str()).take(DIFFERING_HOSTS_MAX);
    let actors = Vec::from_iter(actors).join(", ");
    match first_difference(name, plan, seed, until).map_err(report_fatal)? {
        Some(difference) => noteln!("{difference}"),
        None => noteln!(
            "two more runs did not reproduce the difference; the first two differed in: {actors}"
        ),
    }
    Err(Exit::NotDeterministic)
}
