//! A run in progress: its event loop, world, driver and observers.
//!
//! A simulation advances from one *pause* to the next. At a pause for the time `t`, all events
//! before `t` have been dispatched, and nothing at `t` has been prepared. A simulation is cloned
//! only there, and can then still accept any fault that begins at `t` or later.

use super::driver::Driver;
use super::observers::{Recorded, RunObservers};
use super::stall::StallDetector;
use super::triggers::Triggers;
use super::world_builder::{BuiltWorld, RunError, build};
use crate::run::schedule::{Course, Schedule};
use std::sync::Arc;
use winstorm_base::{Event, RngFactory, Scheduler, SimDuration, SimTime};
use winstorm_scenario::{DrawnActions, Plan};
use winstorm_sim::kernel::Kernel;
use winstorm_sim::{HostId, World, kernel, kind};

pub(crate) struct Simulation {
    pub kernel: Kernel,
    pub state: RunState,
    /// The names of all actors, by number. Those of spare actors are empty.
    pub actor_names: Arc<Vec<String>>,
    /// The time of the current or latest pause.
    pub paused_at: SimTime,
    /// See [`Work::events_by_time`](winstorm_scenario::metrics::Work::events_by_time).
    pub events_by_time: Vec<(SimTime, u64)>,
    pub stalls: StallDetector,
}

/// The state to which the kernel dispatches events.
pub(crate) struct RunState {
    pub world: World,
    pub driver: Driver,
    pub observers: RunObservers,
    pub schedule: Arc<Schedule>,
    pub triggers: Triggers,
}

/// The provisions that a simulation must make from its start if it is to be cloned.
#[derive(Copy, Clone)]
pub(crate) struct Provisions {
    /// The time of the first snapshot.
    pub first_snapshot: SimTime,
    /// The number of faults that can be added.
    pub spare_faults: u32,
    /// The number of steps that can be added.
    pub spare_steps: u32,
}

impl Simulation {
    /// Builds the world of `plan`, and pauses for the time zero.
    pub(crate) fn new(
        plan: &Arc<Plan>,
        course: Course,
        recorded: Recorded,
        provisions: Option<Provisions>,
    ) -> Result<Simulation, RunError> {
        // The streams of an ordinary run are a little faster, but cannot be counted by a `Cloner`.
        let streams = &if course.is_forked() || provisions.is_some() {
            course.streams()
        } else {
            RngFactory::new(course.seed)
        };
        let _fork_guard = streams.activate_fork(SimTime::ZERO);
        let provisions = provisions.unwrap_or(Provisions {
            first_snapshot: SimTime::MAX,
            spare_faults: 0,
            spare_steps: 0,
        });
        let BuiltWorld { mut kernel, mut world, actors, actor_names } =
            build(plan, streams, provisions.spare_faults)?;

        let triggers = Triggers::default();
        let schedule = Arc::new(Schedule::new(plan, &course, &triggers.fired));
        let mut observers = RunObservers::new(plan.clone(), &schedule, recorded);
        observers.timeline.operator = actors.operator;
        let mut driver =
            Driver::new(plan.clone(), course, actors, provisions, &mut world, &mut kernel);
        driver.action_state.drawn = recorded.drawn.then(DrawnActions::default);

        let mut state = RunState { world, driver, observers, schedule, triggers };
        state.apply_schedule(plan, SimTime::ZERO, &mut kernel);
        let RunState { world, observers, .. } = &mut state;
        observers.with_evaluator(world, |evaluator, view| evaluator.begin(view));
        observers.probes.begin(&observers.histories.view(plan, world));
        Ok(Simulation {
            kernel,
            state,
            actor_names: Arc::new(actor_names),
            paused_at: SimTime::ZERO,
            events_by_time: Vec::new(),
            stalls: StallDetector::default(),
        })
    }

    /// Ends the pause: arms the triggers and queues the faults of its time.
    pub(crate) fn end_pause(&mut self) {
        let RunState { world, driver, schedule, triggers, .. } = &mut self.state;
        for &waiting in schedule.waiting.iter().filter(|waiting| waiting.since == self.paused_at) {
            triggers.arm(waiting, &driver.plan, &driver.action_state, world);
        }
        while let Some(begin) = driver.agenda.release_fault(&driver.occurrences, self.paused_at) {
            self.kernel.schedule_reserved(begin);
        }
    }

    /// Returns the next time for which the simulation itself needs a pause, or `SimTime::MAX`.
    pub(crate) fn next_pause(&self) -> SimTime {
        let RunState { driver, schedule, .. } = &self.state;
        let mut next = driver.agenda.next_fault(&driver.occurrences);
        let mut consider = |time: SimTime| {
            if time > self.paused_at {
                next = next.min(time);
            }
        };
        consider(driver.course.first_forked_time());
        for waiting in &schedule.waiting {
            consider(waiting.since);
            // A condition may already hold when its trigger is armed, with no event to show it.
            consider(waiting.since + SimDuration(1));
        }
        next
    }
}

impl RunState {
    /// Fires the triggers whose event has occurred. Returns `true` if the schedule has changed.
    pub(crate) fn fire_triggers(&mut self, kernel: &mut Kernel) -> bool {
        let now = kernel.now();
        if !self.triggers.fire(now, &self.observers.evaluator, &mut self.world) {
            return false;
        }
        let plan = self.driver.plan.clone();
        self.schedule = Arc::new(Schedule::new(&plan, &self.driver.course, &self.triggers.fired));
        self.apply_schedule(&plan, now, kernel);
        true
    }

    /// Makes the driver and the observers follow `plan` and the current schedule from `now` on.
    pub(super) fn apply_schedule(&mut self, plan: &Arc<Plan>, now: SimTime, kernel: &mut Kernel) {
        self.driver.reschedule(plan, &self.schedule, kernel);
        self.observers.reschedule(plan, &self.schedule, now);
    }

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
        if self.observers.recorded.histories {
            self.observers.dispatch_events(now, worked, &mut self.driver, &self.world);
        }
        self.world.events.clear();
    }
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
            if event.payload & !kind::INDEX == kind::BEGIN {
                self.observers.histories.hosts.fault_was_due = true;
            }
            if self.driver.suppresses(event) {
                return;
            }
            if is_step {
                let step = (event.payload & kind::INDEX) as usize;
                self.observers.evaluator.before_step(step, now, &self.world);
            }
            self.driver.on_event(event, &mut self.world, kernel, &mut self.observers.timeline);
            self.observers.histories.hosts.has_had_fault = self.driver.has_had_fault;
            self.observers.lanes.refresh(now, event.target, &self.world);
        }

        let has_host_events = !self.world.events.is_empty();
        if has_host_events || worked.is_some() {
            self.deliver_events(now, worked, kernel);
        }
        if event.payload & !kind::INDEX == kind::END && self.observers.recorded.histories {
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
