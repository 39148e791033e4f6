//! Runs a plan with one seed and returns the result.
//!
//! The time at which a trigger fires is not known in advance. A plan with triggers is therefore
//! first *rehearsed*, as often as it takes to learn all those times, and then executed with the
//! times fixed. A rehearsal must get every option that changes the course of the run (`seed`,
//! `without`, `skipped` and `fork`), or its times belong to another run.
//!
//! An execution builds the world, dispatches the events in slices of simulated time, and evaluates
//! what the observers have recorded. Tracers and monitors must not change the course of the run,
//! because a diagnosis replays a failure with them attached.

use crate::execution::driver::Driver;
use crate::execution::faults::{Moments, occurrences};
use crate::execution::firing::{self, Firings};
use crate::execution::rehearsal::Rehearsal;
use crate::execution::stall::StallDetector;
use crate::execution::world_builder::{BuiltWorld, RunError, build};
use crate::recording::lanes::LaneRecorder;
use crate::recording::name_history::NameHistory;
use crate::recording::observers::{EventMonitor, RunObservers};
use crate::recording::tracer::{TraceLine, Tracer};
use crate::results::investigation::Investigation;
use crate::verdicts::caveats::{assumptions, mark_assumed_metrics};
use crate::verdicts::evaluator::Evaluator;
use std::ops::ControlFlow;
use std::sync::Arc;
use winstorm_base::{
    ActorId, CoverageRecorder, Event, Fork, RngFactory, Scheduler, SimDuration, SimTime,
};
use winstorm_scenario::metrics::lookups::EVALUATED_RESULTS;
use winstorm_scenario::metrics::{Coverage, Readings, RunResult, faults};
use winstorm_scenario::{Detail, DrawnActions, EntryRef, Occurrence, Plan, StepRef};
use winstorm_sim::kernel::Kernel;
use winstorm_sim::net::{Capture, PacketEvent};
use winstorm_sim::trace::{Dispatched, Observer, RunTrace};
use winstorm_sim::{Halt, HostId, World, kernel, kind, trace};

/// The options of a single run.
#[derive(Default)]
pub struct RunOptions<'a> {
    /// The seed, or `None` for the scenario's own.
    pub seed: Option<u64>,
    /// The time at which to stop, if earlier than the scenario's end.
    pub until: Option<SimTime>,
    /// A fault, step, workload or bundle to disable in this run.
    ///
    /// Expectations that refer to the entry's start or end still use the same times, and all other
    /// random draws are unchanged. Only the entry's effects are missing.
    pub without: Option<EntryRef>,
    /// Individual fault occurrences to disable, as ascending indices into [`RunResult::faults`].
    pub skipped: Vec<usize>,
    /// The point at which this run switches to different random numbers. Before that point, the run
    /// is identical to the ordinary run of the seed.
    pub fork: Fork,
    /// Whether to record [`RunResult::lanes`] and [`RunResult::activity`].
    pub lanes: bool,
    /// Whether to record the time series that only charts need. `lanes` implies this.
    pub charts: bool,
    /// Whether [`RunResult::activity`] also lists every lookup and has the lanes of the remaining
    /// hosts. Requires `lanes`.
    pub details: bool,
    /// Whether to record [`RunResult::coverage`].
    pub coverage: bool,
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
}

/// The complete state of a run, to which the kernel dispatches events.
struct RunState {
    world: World,
    driver: Driver,
    observers: RunObservers,
    /// Whether the observers see the events. They need not if only the final world is wanted.
    is_observed: bool,
}

impl kernel::Actors for RunState {
    fn dispatch(&mut self, event: Event, kernel: &mut Kernel) {
        // Observers first catch up with the time that has passed, while the world is still as it
        // was during that time.
        if event.time > self.observers.histories.next_deadline() {
            self.observers.meet_deadlines(event.time, &mut self.driver, &self.world);
        }
        if event.time > self.observers.probes.next {
            self.observers.probes.sample(event.time, &self.world);
        }
        if event.time > self.observers.evaluator.next_observation() {
            self.observers
                .with_evaluator(&self.world, |evaluator, view| evaluator.observe(event.time, view));
        }

        // A queue can shrink only when a processor finishes some work.
        let worked = (event.payload == kind::CPU).then_some(HostId(event.target.0));
        let now = event.time;
        let is_step = event.payload & !kind::INDEX == kind::STEP;
        // The world hands back the events that are not its own.
        if let Some(event) = self.world.on_event(event, kernel) {
            if self.driver.suppresses(event) {
                return;
            }
            if is_step {
                let step = (event.payload & kind::INDEX) as usize;
                self.observers.evaluator.before_step(step, now, &self.world);
            }
            self.driver.on_event(event, &mut self.world, kernel, &mut self.observers.timeline);
            self.observers.lanes.refresh(now, event.target, &self.world);
        }

        let has_host_events = !self.world.events.is_empty();
        if has_host_events || worked.is_some() {
            self.deliver_events(now, worked, kernel);
        }
        if event.payload & !kind::INDEX == kind::END && self.is_observed {
            self.observers.fault_ended(now, &mut self.driver, &self.world);
        }
        if has_host_events || is_step {
            self.observers.evaluator.start_goal_clocks(now, &self.world);
        }
    }

    #[inline(always)]
    fn prefetch(&self, upcoming: &Event) {
        self.world.prefetch(upcoming);
        self.driver.prefetch(upcoming);
    }
}

impl RunState {
    /// Passes on the host events that the world has emitted, and clears them. `worked` is the host
    /// whose processor has finished some work, if any.
    fn deliver_events(&mut self, now: SimTime, worked: Option<HostId>, kernel: &mut Kernel) {
        for host in self.world.events.hosts_that_came_up() {
            self.driver.host_came_up(host);
        }
        // A host that boots into a pause serves no client, so observers must never see it running.
        if !self.driver.action_state.delayed_pauses.is_empty() {
            self.driver.apply_delayed_pauses(&mut self.world, kernel);
        }
        if self.is_observed {
            self.observers.dispatch_events(now, worked, &mut self.driver, &self.world);
        }
        self.world.events.clear();
    }
}

/// The number of slices in which a run is executed. Progress is reported after each.
const SLICES: u64 = 200;
/// The number of events after which progress is reported and checked within a slice.
const BATCH: u64 = 16_384;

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
    options: RunOptions<'_>,
) -> Result<(RunResult, World), RunError> {
    rehearse_and_execute(name, plan, options, Firings::new(), None)
}

/// Like [`run`], but does not rehearse the triggers whose outcome `fired` already has, and shows each
/// event to `monitor`.
pub(super) fn run_watched(
    plan: &Arc<Plan>,
    options: RunOptions<'_>,
    fired: Firings,
    monitor: Option<&mut dyn EventMonitor>,
) -> Result<RunResult, RunError> {
    rehearse_and_execute("", plan, options, fired, monitor).map(|(result, _)| result)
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
    let options = || RunOptions { seed, until, ..RunOptions::default() };
    let (mut first, mut second) = (RunTrace::default(), RunTrace::default());
    let (result, _) =
        rehearse_and_execute(name, plan, options(), Firings::new(), Some(&mut first))?;
    rehearse_and_execute(name, plan, options(), Firings::new(), Some(&mut second))?;
    let names: Vec<&str> = result.host_digests.iter().map(|(name, _)| name.as_str()).collect();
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

/// Rehearses the run until the outcome of every trigger is known, and then executes it.
fn rehearse_and_execute(
    name: &str,
    plan: &Arc<Plan>,
    mut options: RunOptions<'_>,
    mut fired: Firings,
    monitor: Option<&mut dyn EventMonitor>,
) -> Result<(RunResult, World), RunError> {
    let RunOptions { seed, without, fork, .. } = options;
    while let Some(waiting) = waiting_entries(plan, seed, fork, &fired) {
        let mut rehearsal = Rehearsal::new(plan.clone(), &waiting);
        let skipped = options.skipped.clone();
        let progress = options.progress.as_mut().map(|progress| &mut **progress as _);
        let same_course = RunOptions {
            seed,
            without,
            skipped,
            fork,
            progress,
            skips_evaluation: true,
            ..RunOptions::default()
        };
        execute(name, plan, same_course, &fired, Some(&mut rehearsal))?;
        fired.extend(rehearsal.finish());
    }
    execute(name, plan, options, &fired, monitor)
}

/// Returns the faults and steps whose trigger is not in `fired`, each with the time from which it
/// waits, or `None` if there are none.
fn waiting_entries(
    plan: &Plan,
    seed: Option<u64>,
    fork: Fork,
    fired: &Firings,
) -> Option<Vec<(EntryRef, SimTime)>> {
    if plan.triggers().count() == fired.len() {
        return None;
    }
    let streams = &RngFactory::with_fork(seed.unwrap_or(plan.seed), fork);
    let _fork_guard = streams.activate_fork(SimTime::ZERO);
    let (_, mut waiting) = occurrences(plan, streams, fork, fired);
    let steps = (0..).map(StepRef).map(EntryRef::Step).zip(&plan.steps);
    for (entry, step) in steps {
        if let Some((_, since)) = &step.trigger
            && !fired.contains_key(&entry)
        {
            waiting.push((entry, *since));
        }
    }
    if waiting.is_empty() { None } else { Some(waiting) }
}

/// Builds the world, runs it and evaluates it. A trigger fires only if `fired` has its time.
fn execute(
    name: &str,
    plan: &Arc<Plan>,
    mut options: RunOptions<'_>,
    fired: &Firings,
    mut monitor: Option<&mut dyn EventMonitor>,
) -> Result<(RunResult, World), RunError> {
    let seed = options.seed.unwrap_or(plan.seed);
    let fork = options.fork;
    let streams = &RngFactory::with_fork(seed, fork);
    // While this guard exists, random numbers come from the fork. It is `None` before the fork.
    let mut fork_guard = streams.activate_fork(SimTime::ZERO);
    let BuiltWorld { mut kernel, mut world, actors, actor_names } = build(plan, streams)?;
    let (occurrences, _) = occurrences(plan, streams, fork, fired);
    let step_times = firing::step_times(plan, fired, streams);
    world.net.set_capture(options.capture.take());
    if options.coverage {
        *world.shared_mut() = CoverageRecorder::enabled();
    }

    let evaluator = Evaluator::new(plan.clone(), &Moments::new(plan, &occurrences, &step_times));
    let mut observers = observers_for(plan, &occurrences, evaluator, &mut options);
    observers.timeline.operator = actors.operator;

    let mut driver = Driver::new(plan.clone(), streams, actors, occurrences);
    driver.without = options.without;
    driver.skipped = options.skipped;
    driver.action_state.drawn = options.drawn.is_some().then(DrawnActions::default);
    driver.schedule_images(&mut world, &mut kernel);
    driver.schedule(&step_times, &mut kernel);

    if let Some(monitor) = &mut monitor {
        monitor.begin(&mut world, &mut observers);
    }
    observers.with_evaluator(&world, |evaluator, view| evaluator.begin(view));
    observers.probes.begin(&observers.histories.view(plan, &world));
    if options.name_history.is_some() {
        world.called_hosts.get_or_insert_default();
    }
    let is_monitored =
        monitor.is_some() || options.name_history.is_some() || !options.tracers.is_empty();
    let is_observed = is_monitored || !options.skips_evaluation || options.investigation.is_some();
    let mut state = RunState { world, driver, observers, is_observed };
    let faults: Vec<_> =
        state.driver.occurrences.iter().map(|fault| (fault.from, fault.until)).collect();
    for tracer in &mut options.tracers {
        tracer.begin(&actor_names, &faults);
    }

    // Run slice by slice, and each slice in batches of events.
    let planned = SimTime::ZERO + plan.duration;
    let end = options.until.unwrap_or(planned).min(planned);
    let mut runner = SliceRunner {
        plan,
        run: MonitoredRun {
            state: &mut state,
            tracers: &mut options.tracers,
            name_history: options.name_history.as_deref_mut(),
            monitor: monitor.as_mut().map(|monitor| &mut **monitor as _),
            actor_names: &actor_names,
            is_stopped: false,
        },
        is_monitored,
        progress: options.progress.as_mut().map(|progress| &mut **progress as _),
        stalls: StallDetector::default(),
        end,
        // An external program can end the run at any event.
        batch: if plan.has_programs() { 1 } else { BATCH },
    };
    let slice_length = SimDuration((end.0 / SLICES).max(1));
    let mut at = SimTime::ZERO;
    let mut events_by_time = Vec::new();
    while at < end {
        // The fork is activated only between slices, so a slice must end at the time of the fork.
        fork_guard = fork_guard.or_else(|| streams.activate_fork(at));
        let limit = if fork_guard.is_some() { end } else { end.min(fork.at) };
        let slice_end = (at + slice_length).min(limit);
        let flow = runner.run_slice(slice_end, &mut kernel)?;
        at = flow.break_value().unwrap_or(slice_end);
        events_by_time.push((at, kernel.events_dispatched()));
        if flow.is_break() {
            break;
        }
    }

    // End the run, and hand over what the caller has asked for.
    state.observers.meet_deadlines(at + SimDuration(1), &mut state.driver, &state.world);
    if let Some(monitor) = &mut monitor {
        monitor.end(at, &state.observers);
    }
    if let Some(at_end) = &mut options.at_end {
        at_end(&state.world);
    }
    state.observers.investigate(&state.world, |investigation, view| {
        investigation.end(at, view, &state.driver.occurrences)
    });
    if let Some((wanted, done)) = options.investigation.zip(state.observers.investigation.take()) {
        *wanted = *done;
    }
    // Dropping the capture signals that no more frames will follow.
    drop(state.world.net.set_capture(None));
    let RunState { world, mut driver, observers, .. } = state;
    if let Some((wanted, drawn)) = options.drawn.take().zip(driver.action_state.drawn.take()) {
        *wanted = drawn;
    }

    let digests = (0..kernel.actors() as u32).map(|a| kernel.actor_digest(ActorId(a)));
    let evaluated = if options.skips_evaluation {
        RunResult::default()
    } else {
        let unfired = firing::warnings(plan, fired, streams, planned);
        evaluate(plan, at, &world, driver, observers, unfired)
    };
    // A run that a failed program has halted does not count as interrupted.
    let covered_until = if world.halt.is_some() { end } else { at };
    let mut result = RunResult {
        scenario: name.to_string(),
        seed,
        digest: kernel.digest(),
        events: kernel.events_dispatched(),
        events_by_time,
        step_times,
        missing: end.since(covered_until),
        ends_early: covered_until < planned,
        coverage: world.shared().map(Coverage::take_from).unwrap_or_default(),
        host_digests: actor_names.into_iter().zip(digests).collect(),
        ..evaluated
    };
    result.rank_headlines();
    result.decode_names(plan.code_page);
    Ok((result, world))
}

/// Creates the observers that `options` asks for. They take over the contents of the caller's
/// investigation, which must be handed back at the end of the run.
fn observers_for(
    plan: &Arc<Plan>,
    occurrences: &[Occurrence],
    evaluator: Evaluator,
    options: &mut RunOptions<'_>,
) -> RunObservers {
    let is_traced = !options.tracers.is_empty();
    let detail = match options.investigation {
        Some(_) if is_traced => Detail::TracedAnswers,
        Some(_) => Detail::Answers,
        None if is_traced => Detail::Trace,
        None => Detail::Metrics,
    };
    let mut observers = RunObservers::new(plan.clone(), occurrences, evaluator, detail);
    observers.draws_charts = options.charts || options.lanes;
    if options.lanes {
        observers.lanes = LaneRecorder::new(plan, occurrences, options.details);
    }
    observers.investigation =
        options.investigation.as_deref_mut().map(std::mem::take).map(Box::new);
    observers
}

/// Ends the observation of a run at `end`, and returns its metrics, verdicts and timeline. `unfired`
/// has a warning for each trigger that does not fire.
fn evaluate(
    plan: &Plan,
    end: SimTime,
    world: &World,
    mut driver: Driver,
    mut observers: RunObservers,
    unfired: Vec<String>,
) -> RunResult {
    observers.probes.sample(end, world);
    observers
        .with_evaluator(world, |evaluator, view| evaluator.observe(end + SimDuration(1), view));
    let violations = observers.end(end, &mut driver, world);
    let occurrences = &driver.occurrences;
    let (readings, faults) = observers.readings(end, &driver, world);
    let Readings {
        metrics,
        headlines,
        mut metric_caveats,
        labels,
        mut series,
        histograms,
        interruptions,
        lanes,
        resource_lanes,
        activity,
        mut warnings,
        impact,
        failovers: _,
    } = readings;

    let mut metrics: Vec<_> =
        metrics.into_values().flatten().chain(driver.budgets.metrics(plan, occurrences)).collect();
    if plan.triggers().next().is_some() {
        metrics.push(faults::UNFIRED.count(&[], unfired.len() as f64));
    }
    warnings.extend_from_slice(&unfired);
    let assumptions = assumptions(plan);
    mark_assumed_metrics(&mut metric_caveats, &metrics, &assumptions, plan);
    observers.probes.charts(&mut series);

    // The verdicts read the metrics and their caveats, which must be complete by now. The results
    // of the plan's expectations come first, so that they have the indices of `plan.expects`.
    let mut expectations = observers.with_evaluator(world, |evaluator, view| {
        evaluator.verdicts(end, &metrics, &metric_caveats, &assumptions, view)
    });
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
        programs: plan.program_identities(Some(world)),
        epoch_unix_s: plan.epoch_unix_s,
        sim_time: end.since(SimTime::ZERO),
        expectations,
        metrics,
        headlines,
        storms: plan.storms().filter(|storm| storm.from <= end).collect(),
        evaluated_lookups: EVALUATED_RESULTS
            .map(|result| observers.histories.lookups.counts.total(result))
            .iter()
            .sum(),
        expected_metrics: plan.expects.iter().filter_map(|expect| expect.metric_name()).collect(),
        metric_caveats,
        labels,
        series,
        histograms,
        faults,
        interruptions,
        notable_left_out: observers.timeline.notable_left_out,
        notable: observers.timeline.notable,
        notes: plan.notes.clone(),
        warnings,
        trigger_warnings: unfired,
        impact,
        lanes,
        activity,
        swarm: driver.budgets.result(plan),
        ..RunResult::default()
    }
}

/// Dispatches events in batches, and decides after each batch whether the run goes on.
struct SliceRunner<'a, 't> {
    plan: &'a Plan,
    run: MonitoredRun<'a, 't>,
    /// Whether anything inspects the events. If not, they go straight to the state of `run`.
    is_monitored: bool,
    progress: Option<&'a mut dyn FnMut(SimTime) -> bool>,
    stalls: StallDetector,
    /// The end of the last slice.
    end: SimTime,
    /// The number of events in a batch.
    batch: u64,
}

impl SliceRunner<'_, '_> {
    /// Dispatches the events up to `slice_end`. If the monitor, a program or the caller stops the
    /// run, breaks with the time that the run has reached.
    fn run_slice(
        &mut self,
        slice_end: SimTime,
        kernel: &mut Kernel,
    ) -> Result<ControlFlow<SimTime>, RunError> {
        loop {
            let events = if self.is_monitored {
                self.run.run_some(slice_end, self.batch, kernel)
            } else {
                kernel.run_some(slice_end, self.batch, &mut *self.run.state)
            };
            if self.run.is_stopped {
                return Ok(ControlFlow::Break(kernel.now()));
            }
            match &self.run.state.world.halt {
                Some(Halt::Error(why)) => return Err(RunError::Program(why.clone())),
                Some(Halt::Failed) => return Ok(ControlFlow::Break(kernel.now())),
                None => {}
            }
            if events < self.batch {
                return Ok(self.report_progress(slice_end));
            }

            self.ensure_not_stalled(kernel)?;
            // A run that stopped among its last events would appear to be complete.
            if kernel.now() < self.end && self.report_progress(kernel.now()).is_break() {
                return Ok(ControlFlow::Break(kernel.now()));
            }
        }
    }

    /// Tells the caller that the run has reached `at`, and breaks if the caller stops the run.
    fn report_progress(&mut self, at: SimTime) -> ControlFlow<SimTime> {
        let proceeds = self.progress.as_mut().is_none_or(|progress| progress(at));
        if proceeds { ControlFlow::Continue(()) } else { ControlFlow::Break(at) }
    }

    /// Consults the stall detector once per [`BATCH`] events, even if the batches are smaller.
    fn ensure_not_stalled(&mut self, kernel: &Kernel) -> Result<(), RunError> {
        let is_due = self.batch == BATCH || kernel.events_dispatched().is_multiple_of(BATCH);
        let hosts = self.plan.hosts.len();
        let packets = self.run.state.world.net.packets_live();
        if is_due
            && let Some(stall) = self.stalls.check(kernel, self.run.actor_names, hosts, packets)
        {
            return Err(RunError::Stalled(stall));
        }
        Ok(())
    }
}

/// A run in which something inspects every event.
struct MonitoredRun<'a, 't> {
    state: &'a mut RunState,
    tracers: &'a mut [&'t mut dyn Tracer],
    name_history: Option<&'a mut NameHistory>,
    monitor: Option<&'a mut dyn EventMonitor>,
    actor_names: &'a [String],
    /// Whether the monitor has ended the run.
    is_stopped: bool,
}

impl MonitoredRun<'_, '_> {
    /// Dispatches at most `batch` events up to `end`, and returns their number.
    fn run_some(&mut self, end: SimTime, batch: u64, kernel: &mut Kernel) -> u64 {
        // A monitor can end the run after any event.
        let step = if self.monitor.is_some() { 1 } else { batch };
        let mut total = 0;
        while total < batch && !self.is_stopped {
            let events = kernel.run_some(end, step, self);
            total += events;
            if events < step {
                break;
            }
        }
        total
    }

    /// Starts or stops describing events, as the tracers want for the time `now`.
    fn switch_tracing(&mut self, now: SimTime) {
        let wanted = self.tracers.iter_mut().any(|tracer| tracer.wants(now));
        let RunState { world, observers, .. } = &mut *self.state;
        if !self.tracers.is_empty() && wanted != observers.timeline.incidents.is_some() {
            world.net.set_packet_tracking(wanted);
            observers.timeline.incidents = wanted.then(Vec::new);
        }
    }

    fn trace(&mut self, dispatched: &Dispatched) {
        let Some(incidents) = &mut self.state.observers.timeline.incidents else { return };
        let packet_events = self.state.world.net.packet_events();
        // The receipt of a packet is recorded only after the host has responded, so move it ahead
        // of the response.
        packet_events.sort_by_key(|mark| !matches!(mark, PacketEvent::Taken { .. }));
        let event = dispatched.event;
        let line = TraceLine {
            dispatched,
            target: &self.actor_names[event.target.0 as usize],
            cause: &self.actor_names[event.id.lane().0 as usize],
            packet_events,
            incidents,
        };
        for tracer in self.tracers.iter_mut() {
            if tracer.wants(event.time) {
                tracer.line(&line);
            }
        }
        incidents.clear();
        packet_events.clear();
    }
}

impl kernel::Actors for MonitoredRun<'_, '_> {
    fn dispatch(&mut self, event: Event, kernel: &mut Kernel) {
        self.switch_tracing(event.time);
        let first_sequence = kernel.next_sequence(event.target);
        self.state.dispatch(event, kernel);
        let dispatched = Dispatched {
            ordinal: kernel.events_dispatched() - 1,
            event,
            first_sequence,
            next_sequence: kernel.next_sequence(event.target),
            digest: kernel.digest(),
        };
        if !self.tracers.is_empty() {
            self.trace(&dispatched);
        }
        if let Some(history) = &mut self.name_history {
            history.after_event(event.time, &mut self.state.world);
        }
        if let Some(monitor) = &mut self.monitor {
            self.is_stopped =
                !monitor.after_event(&dispatched, &self.state.world, &self.state.observers);
        }
    }
}

impl EventMonitor for RunTrace {
    fn begin(&mut self, _: &mut World, _: &mut RunObservers) {}

    fn after_event(&mut self, dispatched: &Dispatched, _: &World, _: &RunObservers) -> bool {
        self.dispatched(dispatched);
        true
    }
}
