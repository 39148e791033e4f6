//! Runs a plan with one seed and returns the result.
//!
//! A run builds the world or resumes from a snapshot, dispatches the events, and evaluates what the
//! observers have recorded. Tracers and monitors must not change the course of the run, because a
//! diagnosis replays a failure with them attached.
//!
//! Each module uses only those before it:
//!
//! | module | contents |
//! | --- | --- |
//! | `schedule` | the times and targets of the faults and steps |
//! | `recording` | turns events into histories, timelines and traces |
//! | `verdicts` | decides whether the expectations hold |
//! | `results` | computes figures, tables and files from the histories |
//! | `execution` | builds the world, performs faults and steps in it, and passes its events on |
//! | `snapshots` | copies of a run in progress |
//! | `event_loop` | advances a simulation to its end |
//! | `tracked_value` | repeats a finished run, to read the values that its charts show |

mod event_loop;
pub(crate) mod execution;
pub(crate) mod recording;
pub(crate) mod results;
pub(crate) mod schedule;
pub(crate) mod snapshots;
pub(crate) mod tracked_value;
pub(crate) mod verdicts;

use crate::run::execution::driver::Driver;
use crate::run::execution::early_end::EarlyEnd;
use crate::run::execution::simulation::{RunState, Simulation};
use crate::run::execution::world_builder::RunError;
use crate::run::recording::name_history::NameHistory;
use crate::run::recording::tracer::Tracer;
use crate::run::results::fault_metrics::idle_faults_warning;
use crate::run::results::investigation::Investigation;
use crate::run::results::warnings::limit_warnings;
use crate::run::snapshots::Snapshots;
use crate::run::verdicts::caveats::{approximations, mark_assumed_metrics};
use event_loop::{Ending, EventLoop, Inspectors};
use execution::observers::{EventMonitor, Recorded, RunObservers};
use schedule::{Course, Schedule, WaitingEntry};
use std::sync::Arc;
use winstorm_base::{ActorId, Event, Fork, Scheduler, SimDuration, SimTime};
use winstorm_scenario::metrics::lookups::EVALUATED_RESULTS;
use winstorm_scenario::metrics::{
    Account, ChartData, Doubts, Measurements, Readings, RunResult, Timeline, Work, faults,
};
use winstorm_scenario::{Detail, DrawnActions, EntryRef, Plan};
use winstorm_sim::disk::DiskWrite;
use winstorm_sim::net::Capture;
use winstorm_sim::trace::{Dispatched, Observer, RunTrace};
use winstorm_sim::{HostId, World, kind, trace};

/// The options of a single run.
#[derive(Default)]
pub struct RunOptions<'a> {
    /// The seed, or `None` for the scenario's own.
    pub seed: Option<u64>,
    /// The time at which to stop, if earlier than the scenario's end.
    pub until: Option<SimTime>,
    /// The faults, steps, workloads and bundles to disable in this run.
    ///
    /// Expectations that refer to an entry's start or end still use the same times, and all other
    /// random draws are unchanged. Only the entry's effects are missing.
    pub without: Vec<EntryRef>,
    /// Individual fault occurrences to disable, as ascending indices into [`RunResult::faults`].
    pub skipped: Vec<usize>,
    /// The point at which this run switches to different random numbers. Before that point, the run
    /// is identical to the ordinary run of the seed.
    pub fork: Fork,
    /// Whether to record [`ChartData::lanes`] and [`ChartData::activity`].
    pub lanes: bool,
    /// Whether to record the time series that only charts need. `lanes` implies this.
    pub charts: bool,
    /// Whether [`ChartData::activity`] also lists every lookup and has the lanes of the remaining
    /// hosts. Requires `lanes`.
    pub details: bool,
    /// Whether [`Timeline::notable`] keeps up to 100,000 events of hosts instead of 400.
    pub long_timeline: bool,
    /// A packet capture that receives every frame.
    pub capture: Option<Box<dyn Capture>>,
    /// Tracers that receive a description of the dispatched events.
    pub tracers: Vec<&'a mut dyn Tracer>,
    /// Called periodically with the simulated time. Returning `false` ends the run early.
    pub progress: Option<&'a mut dyn FnMut(SimTime) -> bool>,
    /// If set, the run records here the faults, boots and workload actions that it chose at random.
    pub drawn: Option<&'a mut DrawnActions>,
    /// If set, the run records the history of a name here.
    pub name_history: Option<&'a mut NameHistory>,
    /// Called with the final state of the world.
    pub at_end: Option<&'a mut dyn FnMut(&World)>,
    /// An investigation that observes the run and receives the findings.
    pub investigation: Option<&'a mut Investigation>,
    /// Whether to leave the metrics, verdicts and timeline out of the result, because the run is
    /// repeated only for an investigation, a trace or its final state.
    pub skips_evaluation: bool,
    /// The conditions under which the run ends before `until`.
    pub early_end: EarlyEnd,
    /// If set, the run takes the snapshots that this value asks for.
    pub snapshots: Option<&'a mut Snapshots>,
    /// The snapshots of a similar run. This run resumes from the latest one that it would pass
    /// through itself, unless a capture, tracer, name history or investigation must see all events.
    pub resumes_from: Option<&'a Snapshots>,
    /// The options that only this crate can set.
    pub internal: InternalOptions<'a>,
}

impl<'a> RunOptions<'a> {
    /// Returns the same options with a shorter lifetime, so that local values can be added.
    pub(crate) fn shortened<'b>(self) -> RunOptions<'b>
    where
        'a: 'b,
    {
        let monitor = self.internal.monitor.map(|monitor| monitor as _);
        RunOptions {
            tracers: self.tracers.into_iter().map(|tracer| tracer as _).collect(),
            progress: self.progress.map(|progress| progress as _),
            at_end: self.at_end.map(|at_end| at_end as _),
            internal: InternalOptions { monitor, ..self.internal },
            ..self
        }
    }
}

/// See [`RunOptions::internal`].
#[derive(Default)]
pub struct InternalOptions<'a> {
    /// See [`Course::counted`].
    pub(crate) counted: Vec<WaitingEntry>,
    /// Whether the tracers or the investigation have seen the events before the snapshot, or do not need
    /// them, so that the run may resume.
    pub(crate) has_traced_past: bool,
    /// The labels of faults, each with the time from which the recovery is measured whether or not the
    /// fault occurs.
    pub(crate) imposed_ends: Vec<(String, SimTime)>,
    /// Inspects the run after each event.
    pub(crate) monitor: Option<&'a mut dyn EventMonitor>,
}

/// Runs a plan once.
///
/// # Errors
///
/// Returns an error if the run makes no progress in simulated time, or if the plan is inconsistent,
/// which the loader should have detected.
pub fn run(name: &str, plan: &Arc<Plan>, options: RunOptions<'_>) -> Result<RunResult, RunError> {
    run_keeping_world(name, plan, options).map(|(result, _)| result)
}

/// Like [`run`], but also returns the final world. Dropping a million hosts takes seconds, so a
/// caller that is about to exit may prefer to leak it.
///
/// # Errors
///
/// Fails under the same conditions as [`run`].
pub fn run_keeping_world(
    name: &str,
    plan: &Arc<Plan>,
    mut options: RunOptions<'_>,
) -> Result<(RunResult, World), RunError> {
    let planned = SimTime::ZERO + plan.duration;
    let end = options.until.unwrap_or(planned).min(planned);
    let inspectors = Inspectors {
        tracers: std::mem::take(&mut options.tracers),
        name_history: options.name_history.take(),
        monitor: options.internal.monitor.take(),
    };
    let mut simulation = start(plan, end, &inspectors, &mut options)?;
    let inherited_events = simulation.kernel.events_dispatched();
    simulation.state.world.net.set_capture(options.capture);
    simulation.state.observers.timeline.is_long = options.long_timeline;
    simulation.state.observers.investigation =
        options.investigation.as_deref_mut().map(std::mem::take).map(Box::new);

    let RunOptions { progress, snapshots, early_end, .. } = options;
    let ending =
        EventLoop { inspectors, progress, snapshots, early_end, end }.run(&mut simulation)?;
    let Simulation { kernel, state, actor_names, events_by_time, .. } = simulation;
    let RunState { mut world, mut driver, mut observers, schedule, triggers } = state;
    let at = kernel.now();

    // End the run, and hand over what the caller has asked for.
    observers.meet_deadlines(at + SimDuration(1), &mut driver, &world);
    if let Some(at_end) = options.at_end {
        at_end(&world);
    }
    observers.investigate(&world, |investigation, view| {
        investigation.end(at, view, &driver.occurrences)
    });
    if let Some((wanted, done)) = options.investigation.zip(observers.investigation.take()) {
        *wanted = *done;
    }
    // Dropping the capture signals that no more frames will follow.
    drop(world.net.set_capture(None));
    if let Some((wanted, drawn)) = options.drawn.zip(driver.action_state.drawn.take()) {
        *wanted = drawn;
    }

    let seed = driver.course.seed;
    let ends_early = end < planned || ending != Ending::Complete;
    let evaluated = if options.skips_evaluation {
        RunResult::default()
    } else {
        let may_still_fire = ends_early && !schedule.waiting.is_empty();
        let unfired = (!may_still_fire).then(|| triggers.warnings(plan, seed, &schedule.waiting));
        let imposed_ends = &options.internal.imposed_ends;
        evaluate(at, &world, driver, observers, &schedule, unfired, imposed_ends)
    };
    let actors = (0..).zip(Arc::unwrap_or_clone(actor_names));
    let host_digests = actors
        .filter(|(number, _)| !kernel.spare_actors().contains(number))
        .map(|(number, name)| (name, kernel.actor_digest(ActorId(number))));
    let mut result = RunResult {
        scenario: name.to_string(),
        seed,
        digest: kernel.digest(),
        events: kernel.events_dispatched(),
        work: Work { inherited_events, events_by_time, host_digests: host_digests.collect() },
        missing: if ending == Ending::Interrupted { end.since(at) } else { SimDuration::ZERO },
        ends_early,
        ..evaluated
    };
    result.timeline.step_times.clone_from(&schedule.step_times);
    result.timeline.step_repetitions.clone_from(&schedule.step_repetitions);
    result.decode_names(plan.code_page);
    result.account = Account::without_blame(&result);
    Ok((result, world))
}

/// Runs a plan twice, recording every event, and describes where the runs first differ. Returns
/// `None` if they are identical.
///
/// # Errors
///
/// Fails under the same conditions as [`run`].
pub fn first_difference(
    name: &str,
    plan: &Arc<Plan>,
    seed: Option<u64>,
    until: Option<SimTime>,
) -> Result<Option<String>, RunError> {
    let record = |trace: &mut RunTrace| {
        let internal = InternalOptions { monitor: Some(trace), ..InternalOptions::default() };
        run(name, plan, RunOptions { seed, until, internal, ..RunOptions::default() })
    };
    let (mut first, mut second) = (RunTrace::default(), RunTrace::default());
    let result = record(&mut first)?;
    record(&mut second)?;
    let names: Vec<&str> = result.work.host_digests.iter().map(|(name, _)| name.as_str()).collect();
    Ok(first.difference(&second).map(|difference| describe_difference(&difference, &names)))
}

fn describe_difference(difference: &trace::Difference, names: &[&str]) -> String {
    let who = |actor: ActorId| names.get(actor.0 as usize).copied().unwrap_or("an unknown actor");
    let locate = |event: Event| format!("{} at {} on {}", event.id, event.time, who(event.target));
    let [first, second] = [&difference.first, &difference.second].map(|traced| {
        let Some(traced) = traced else { return "no event (the run had ended)".to_string() };
        let cause = traced.cause.map_or("the start of the run".into(), |cause| locate(cause.event));
        let event = traced.dispatched.event;
        let (kind_name, ..) = kind::kind_of(event.payload);
        format!("{} ({kind_name}), caused by {cause}", locate(event))
    });
    let n = difference.ordinal;
    format!("event {n} is the first that differs\n  first run   {first}\n  second run  {second}")
}

/// Returns the simulation of a run until `end`, at the latest snapshot that fits or at time zero.
fn start(
    plan: &Arc<Plan>,
    end: SimTime,
    inspectors: &Inspectors<'_>,
    options: &mut RunOptions<'_>,
) -> Result<Simulation, RunError> {
    let course = Course {
        seed: options.seed.unwrap_or(plan.seed),
        fork: options.fork,
        without: std::mem::take(&mut options.without),
        skipped: std::mem::take(&mut options.skipped),
        counted: std::mem::take(&mut options.internal.counted),
    };
    let is_traced = !inspectors.tracers.is_empty();
    let is_inspected = !inspectors.is_empty() || options.investigation.is_some();
    let recorded = Recorded {
        histories: is_inspected || !options.skips_evaluation || !plan.awaited.is_empty(),
        detail: match options.investigation {
            Some(_) if is_traced => Detail::TracedAnswers,
            Some(_) => Detail::Answers,
            None if is_traced => Detail::Trace,
            None => Detail::Metrics,
        },
        lanes: options.lanes,
        charts: options.charts || options.lanes,
        details: options.details,
        drawn: options.drawn.is_some(),
        is_evaluated: !options.skips_evaluation,
    };

    if (!is_inspected || options.internal.has_traced_past)
        && options.capture.is_none()
        && let Some(parent) = options.resumes_from
        && let Some(branch) = parent.branch(plan, &course, recorded, end)
    {
        if let Some(snapshots) = &mut options.snapshots {
            snapshots.inherit(parent, branch.paused_at);
        }
        return Ok(branch);
    }
    let provisions = options.snapshots.as_deref().and_then(Snapshots::provisions);
    Simulation::new(plan, course, recorded, provisions)
}

/// Ends the observation of a run at `end`, and returns its metrics, verdicts and timeline. `unfired`
/// has a warning for each trigger that does not fire, or is `None` if that is not known yet.
fn evaluate(
    end: SimTime,
    world: &World,
    mut driver: Driver,
    mut observers: RunObservers,
    schedule: &Schedule,
    unfired: Option<Vec<String>>,
    imposed_ends: &[(String, SimTime)],
) -> RunResult {
    let plan = &*driver.plan.clone();
    world.assert_consistent();
    observers.probes.sample(end, world);
    observers
        .with_evaluator(world, |evaluator, view| evaluator.observe(end + SimDuration(1), view));
    let violations = observers.end(end, &mut driver, world);
    let occurrences = &driver.occurrences;
    let (readings, faults) = observers.readings(end, &driver, world, imposed_ends);
    let Readings {
        metrics,
        mut zeros,
        headlines,
        recoveries,
        disputes,
        unfulfilled,
        list_updates,
        mut metric_caveats,
        assumptions,
        labels,
        mut series,
        histograms,
        harm,
        services,
        clients,
        lanes,
        resource_lanes,
        activity,
        mut warnings,
        impact,
        failovers: _,
        failed_attempts: _,
        longest_failover,
        name_servers_answered: _,
    } = readings;

    let mut metrics: Vec<_> =
        metrics.into_values().flatten().chain(driver.budgets.metrics(plan, occurrences)).collect();
    if let Some(unfired) = &unfired
        && plan.triggers().next().is_some()
    {
        metrics.push(faults::UNFIRED.count(&[], unfired.len() as f64));
    }
    // The zeros get caveats and verdicts like the other metrics, and are split off afterwards.
    for metric in &metrics {
        zeros.remove(&metric.name);
    }
    let measured = metrics.len();
    metrics.extend(zeros.into_values());
    let may_still_fire = unfired.is_none();
    let unfired = unfired.unwrap_or_default();
    warnings.extend(limit_warnings(plan, &observers.histories.hosts));
    warnings.extend_from_slice(&unfired);
    warnings.extend(idle_faults_warning(plan, occurrences, &driver.action_state, &harm, world));
    let approximations = approximations(plan);
    mark_assumed_metrics(&mut metric_caveats, &metrics, &approximations, plan);
    observers.probes.charts(&mut series);

    // The verdicts read the metrics and their caveats, which must be complete by now. The results
    // of the plan's expectations come first, so that they have the indices of `plan.expects`.
    let mut expectations = observers.with_evaluator(world, |evaluator, view| {
        evaluator.verdicts(end, &metrics, &metric_caveats, &approximations, view)
    });
    if may_still_fire {
        observers.evaluator.withdraw_provisional(&mut expectations, schedule);
    }
    expectations.extend(violations);
    driver.budgets.excuse(&mut expectations);
    for violation in expectations.iter_mut().filter_map(|result| result.violation.as_mut()) {
        violation.host_names =
            violation.hosts.iter().map(|&host| plan.name_of(host).into()).collect();
    }

    let (lanes, activity) =
        observers.lanes.finish(plan, &observers.histories, resource_lanes, lanes, activity);
    RunResult {
        catalogue: plan.plugins.catalogue().clone(),
        title: plan.title.clone(),
        build: crate::build(&plan.plugins),
        programs: plan.program_identities(Some(world)),
        epoch_unix_s: plan.epoch_unix_s,
        sim_time: end.since(SimTime::ZERO),
        expectations,
        zeros: metrics.split_off(measured),
        metrics,
        expected_metrics: plan.expects.iter().filter_map(|expect| expect.metric_name()).collect(),
        labels,
        doubts: Doubts { metric_caveats, assumptions, ..Doubts::default() },
        charts: ChartData {
            series,
            histograms,
            lanes,
            activity,
            list_updates,
            excerpts: Vec::new(),
        },
        timeline: Timeline {
            notable: observers.timeline.notable,
            notable_left_out: observers.timeline.notable_left_out,
            step_times: Vec::new(),
            step_repetitions: Default::default(),
            change_times: driver.change_times,
            storms: plan.storms().filter(|storm| storm.from <= end).collect(),
        },
        measured: Measurements {
            harm,
            recoveries,
            disputes,
            unfulfilled,
            longest_failover,
            proposed_headlines: headlines,
            services,
            clients,
            evaluated_lookups: EVALUATED_RESULTS
                .map(|result| observers.histories.lookups.counts.total(result))
                .iter()
                .sum(),
        },
        faults,
        notes: plan.notes.clone(),
        warnings,
        trigger_warnings: unfired,
        impact,
        swarm: driver.budgets.result(plan),
        ..RunResult::default()
    }
}

impl EventMonitor for RunTrace {
    fn after_event(
        &mut self,
        dispatched: &Dispatched,
        _: &[(HostId, DiskWrite)],
        _: &World,
        _: &RunObservers,
    ) {
        self.dispatched(dispatched);
    }
}
