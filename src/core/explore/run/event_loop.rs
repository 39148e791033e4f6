//! Advances a simulation to its end, from pause to pause and in batches of events.

use super::execution::early_end::EarlyEnd;
use super::execution::observers::EventMonitor;
use super::execution::simulation::{RunState, Simulation};
use super::execution::world_builder::RunError;
use crate::run::recording::name_history::NameHistory;
use crate::run::recording::tracer::{Timetable, TraceLine, Tracer};
use crate::run::snapshots::Snapshots;
use std::ops::ControlFlow;
use winstorm_base::{ActorId, Event, Scheduler, SimDuration, SimTime};
use winstorm_sim::kernel::Kernel;
use winstorm_sim::net::PacketEvent;
use winstorm_sim::trace::Dispatched;
use winstorm_sim::{Halt, kernel};

/// The number of slices in which a run is executed. Progress is reported after each.
const SLICES: u64 = 200;
/// The number of events after which progress is reported within a slice. A capture or a trace makes each
/// event slow, and the command line discards a run that does not stop soon after Ctrl-C.
const BATCH: u64 = 1024;
/// The number of events after which a run is checked for a stall.
const STALL_CHECK: u64 = 16 * BATCH;

/// Dispatches the events of a simulation, and decides whether it goes on.
pub(crate) struct EventLoop<'a> {
    pub inspectors: Inspectors<'a>,
    pub progress: Option<&'a mut dyn FnMut(SimTime) -> bool>,
    pub snapshots: Option<&'a mut Snapshots>,
    pub early_end: EarlyEnd,
    /// The time of the last events.
    pub end: SimTime,
}

/// The callers that inspect every event.
pub(crate) struct Inspectors<'a> {
    pub tracers: Vec<&'a mut dyn Tracer>,
    pub name_history: Option<&'a mut NameHistory>,
    pub monitor: Option<&'a mut dyn EventMonitor>,
}

/// The reason why an [`EventLoop`] has ended.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(crate) enum Ending {
    /// The run has reached its end, or the failure of an external program has halted it.
    Complete,
    /// The [`EarlyEnd`] was due.
    Early,
    /// The progress callback has stopped the run.
    Interrupted,
}

impl Inspectors<'_> {
    pub(crate) fn is_empty(&self) -> bool {
        self.tracers.is_empty() && self.name_history.is_none() && self.monitor.is_none()
    }

    fn begin(&mut self, Simulation { state, actor_names, .. }: &mut Simulation) {
        if let Some(monitor) = &mut self.monitor {
            monitor.begin(&mut state.world);
        }
        if self.name_history.is_some() {
            state.world.called_hosts.get_or_insert_default();
        }
        for tracer in &mut self.tracers {
            tracer.begin(actor_names);
        }
        self.announce_schedule(state);
    }

    fn announce_schedule(&mut self, RunState { driver, schedule, .. }: &RunState) {
        for tracer in &mut self.tracers {
            tracer.scheduled(&Timetable {
                faults: &driver.occurrences,
                steps: &schedule.step_times,
                waits_from: schedule.waiting.iter().map(|waiting| waiting.since).min(),
            });
        }
    }
}

impl EventLoop<'_> {
    /// Runs `simulation` from its current pause. Its clock then shows the time that it has reached.
    pub(crate) fn run(&mut self, simulation: &mut Simulation) -> Result<Ending, RunError> {
        self.inspectors.begin(simulation);
        if self.end == SimTime::ZERO {
            return Ok(Ending::Complete);
        }
        let slice_length = (self.end.0 / SLICES).max(1);
        // While this guard exists, random numbers come from the fork.
        let mut fork_guard = None;
        let mut next_snapshot = simulation.paused_at;
        loop {
            let paused_at = simulation.paused_at;
            if paused_at == next_snapshot {
                next_snapshot = self.offer_snapshot(simulation);
            }
            let RunState { world, driver, .. } = &simulation.state;
            if fork_guard.is_none() && paused_at >= driver.course.first_forked_time() {
                fork_guard = world.rng_factory().activate_fork(paused_at);
            }
            simulation.end_pause();

            let slice_end =
                SimTime(paused_at.0.max(1).next_multiple_of(slice_length)).min(self.end);
            let limit = next_snapshot.min(slice_end + SimDuration(1));
            let mut flow = self.run_to_pause(limit, simulation)?;

            let now = simulation.kernel.now();
            if now == slice_end || flow.is_break() {
                simulation.events_by_time.push((now, simulation.kernel.events_dispatched()));
            }
            if now == slice_end && flow.is_continue() {
                flow = self.after_slice(now, &simulation.state);
            }
            if let ControlFlow::Break(ending) = flow {
                return Ok(ending);
            }
        }
    }

    /// Takes the snapshot of the current pause, if one is wanted. Returns the time of the next one.
    fn offer_snapshot(&mut self, simulation: &mut Simulation) -> SimTime {
        let mut next = SimTime::MAX;
        if let Some(snapshots) = &mut self.snapshots {
            snapshots.offer(simulation);
            next = snapshots.next_after(simulation.paused_at);
        }
        simulation.state.driver.agenda.release_starts(next, &mut simulation.kernel);
        next
    }

    fn after_slice(&mut self, now: SimTime, state: &RunState) -> ControlFlow<Ending> {
        let proceeds = self.report_progress(now);
        if now == self.end {
            ControlFlow::Break(Ending::Complete)
        } else if !proceeds {
            ControlFlow::Break(Ending::Interrupted)
        } else if self.early_end.is_due(now, state) {
            ControlFlow::Break(Ending::Early)
        } else {
            ControlFlow::Continue(())
        }
    }

    /// Dispatches events until the simulation's next pause, which is for `limit` at the latest.
    fn run_to_pause(
        &mut self,
        limit: SimTime,
        simulation: &mut Simulation,
    ) -> Result<ControlFlow<Ending>, RunError> {
        // An external program can end the run at any event.
        let batch_max = if simulation.state.driver.has_programs { 1 } else { BATCH };
        loop {
            // A trigger that fires can bring the pause forward.
            let pause = simulation.next_pause().min(limit);
            let last = SimTime(pause.0 - 1);
            let Simulation { kernel, state, actor_names, .. } = simulation;
            // Batches end at the same events wherever the pauses are, and so does a stalled run.
            let checks_before = kernel.events_dispatched() / STALL_CHECK;
            let batch = batch_max.min(BATCH - kernel.events_dispatched() % BATCH);

            let inspectors = &mut self.inspectors;
            state
                .world
                .watch_disks(inspectors.monitor.is_some() || state.triggers.needs_disk_writes());
            let has_reached_pause = if inspectors.is_empty() && !state.triggers.is_any_armed() {
                kernel.run_some(last, batch, state) < batch
            } else {
                InspectedRun { state, inspectors, actor_names, held_by: None }
                    .run_some(last, batch, kernel)
            };

            match &state.world.halt {
                Some(Halt::Error(why)) => return Err(RunError::Program(why.clone())),
                Some(Halt::Failed) => return Ok(ControlFlow::Break(Ending::Complete)),
                None => {}
            }
            if has_reached_pause {
                simulation.paused_at = pause;
                return Ok(ControlFlow::Continue(()));
            }
            let now = kernel.now();
            if kernel.events_dispatched() / STALL_CHECK > checks_before {
                ensure_not_stalled(simulation)?;
            }
            // A run that stopped among its last events would appear to be complete.
            if now < self.end && !self.report_progress(now) {
                return Ok(ControlFlow::Break(Ending::Interrupted));
            }
        }
    }

    /// Tells the caller that the run has reached `at`. Returns `false` if the caller stops the run.
    fn report_progress(&mut self, at: SimTime) -> bool {
        self.progress.as_mut().is_none_or(|progress| progress(at))
    }
}

fn ensure_not_stalled(simulation: &mut Simulation) -> Result<(), RunError> {
    let Simulation { kernel, state: RunState { world, .. }, actor_names, stalls, .. } = simulation;
    match stalls.check(kernel, actor_names, world.hosts().len(), world.net.packets_live()) {
        Some(stall) => Err(RunError::Stalled(stall)),
        None => Ok(()),
    }
}

/// A run in which an inspector or a trigger looks at every event.
struct InspectedRun<'a, 'i> {
    state: &'a mut RunState,
    inspectors: &'a mut Inspectors<'i>,
    actor_names: &'a [String],
    /// The actor in whose event the messages were sent that the network holds, if it holds any.
    held_by: Option<ActorId>,
}

impl InspectedRun<'_, '_> {
    /// Dispatches about `batch` events up to `last`, but stops when a trigger fires. Returns `true`
    /// if no such event is left.
    fn run_some(&mut self, last: SimTime, batch: u64, kernel: &mut Kernel) -> bool {
        if !self.state.triggers.is_any_armed() {
            return kernel.run_some(last, batch, self) < batch;
        }
        let fired_before = self.state.triggers.fired.len();
        for _ in 0..batch {
            if kernel.run_some(last, 1, self) == 0 {
                self.fire_triggers(kernel);
                return true;
            }
            if self.state.triggers.fired.len() > fired_before {
                self.begin_intercepting_faults(kernel);
                break;
            }
        }
        false
    }

    /// Begins the faults for which a message is held, before anything else can happen.
    fn begin_intercepting_faults(&mut self, kernel: &mut Kernel) {
        loop {
            let driver = &mut self.state.driver;
            match driver.agenda.release_fault(&driver.occurrences, kernel.now()) {
                Some(begin) => kernel.dispatch_reserved(begin, self),
                None => return,
            }
        }
    }

    fn fire_triggers(&mut self, kernel: &mut Kernel) {
        if self.state.fire_triggers(kernel) {
            self.inspectors.announce_schedule(self.state);
        }
    }

    /// Sends the held messages, unless a fault has yet to begin ahead of them. `actor` is the
    /// target of the current event.
    fn release_held_messages(&mut self, actor: ActorId, kernel: &mut Kernel) {
        while self.state.world.net.holds_messages() {
            let sender = *self.held_by.get_or_insert(actor);
            let driver = &self.state.driver;
            if driver.agenda.next_fault(&driver.occurrences) == kernel.now() {
                return;
            }
            // On another lane, the messages could arrive after the sender's next ones.
            kernel.set_lane(sender);
            self.state.world.net.release_held_messages(kernel);
            self.fire_triggers(kernel);
        }
        self.held_by = None;
    }

    /// Starts or stops describing events, as the tracers want for the time `now`.
    fn switch_tracing(&mut self, now: SimTime) {
        let wanted = self.inspectors.tracers.iter_mut().any(|tracer| tracer.wants(now));
        let RunState { world, observers, .. } = &mut *self.state;
        if !self.inspectors.tracers.is_empty() && wanted != observers.timeline.incidents.is_some() {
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
        for tracer in self.inspectors.tracers.iter_mut() {
            if tracer.wants(event.time) {
                tracer.line(&line);
            }
        }
        incidents.clear();
        packet_events.clear();
    }
}

impl kernel::Actors for InspectedRun<'_, '_> {
    fn dispatch(&mut self, event: Event, kernel: &mut Kernel) {
        self.switch_tracing(event.time);
        let first_sequence = kernel.next_sequence(event.target);
        self.state.dispatch(event, kernel);

        let writes = self.state.world.take_disk_writes();
        if self.state.triggers.is_any_armed() {
            self.state.triggers.count_writes(&writes, &self.state.driver.plan);
            self.fire_triggers(kernel);
        }
        self.release_held_messages(event.target, kernel);

        let dispatched = Dispatched {
            ordinal: kernel.events_dispatched() - 1,
            event,
            first_sequence,
            next_sequence: kernel.next_sequence(event.target),
            digest: kernel.digest(),
        };
        if !self.inspectors.tracers.is_empty() {
            self.trace(&dispatched);
        }
        if let Some(history) = &mut self.inspectors.name_history {
            history.after_event(event.time, &mut self.state.world);
        }
        if let Some(monitor) = &mut self.inspectors.monitor {
            monitor.after_event(&dispatched, &writes, &self.state.world, &self.state.observers);
        }
    }
}
