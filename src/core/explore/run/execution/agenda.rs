//! The planned events that have an ID, but are not in the event queue yet.
//!
//! A queued event cannot be changed. The start of a fault carries the index of its occurrence, which
//! shifts when an earlier fault is added, so it is queued only just before it is due. The first boot
//! and the first work of each host are drawn again in a fork, so they are kept out of snapshots.

use crate::run::schedule::{Schedule, StepRepetitions};
use std::sync::Arc;
use winstorm_base::{ActorId, Event, EventId, RngFactory, RngStreamPool, Scheduler, SimTime};
use winstorm_scenario::{Boot, Occurrence, Plan, PlanActors, ProbeSource, StepRef, WorkloadPlan};
use winstorm_sim::kernel::Kernel;
use winstorm_sim::{HostId, kind};

#[derive(Clone, Default)]
pub(crate) struct Agenda {
    /// The number of fault occurrences whose start has left the agenda.
    pub(crate) released: usize,
    /// For each fault, the ID of the start of its next occurrence.
    next_begin: Vec<EventId>,
    /// For each step and spare step, its ID until the step is queued.
    steps: Vec<Option<EventId>>,
    /// Each execution of a repeating step queues the next.
    step_repetitions: Arc<StepRepetitions>,
    later_starts: Vec<LaterStart>,
    /// The latest time at which a host first boots or joins a workload.
    pub(crate) last_start: SimTime,
}

/// The first boot of a host, or its first action in a workload.
struct Start {
    time: SimTime,
    cause: ActorId,
    host: ActorId,
    payload: u32,
}

/// A [`Start`] that has not been queued.
#[derive(Copy, Clone)]
struct LaterStart {
    /// The position in the order of [`draw_starts`].
    position: usize,
    event: Event,
}

impl Agenda {
    /// Reserves the IDs of the steps, and queues the first event of each probe.
    pub(crate) fn new(
        plan: &Plan,
        operator: ActorId,
        spare_steps: u32,
        kernel: &mut Kernel,
    ) -> Agenda {
        let count = plan.steps.len() + spare_steps as usize;
        let steps = (0..count).map(|_| Some(reserve_id(operator, kernel))).collect();
        kernel.set_lane(operator);
        for (index, probe) in plan.probes.iter().enumerate() {
            if let ProbeSource::Lookup(..) = probe.probe.source {
                kernel.schedule(SimTime::ZERO + probe.every, operator, kind::PROBE | index as u32);
            }
        }
        Agenda { steps, ..Agenda::default() }
    }

    /// Returns the number of steps for which IDs have been reserved.
    pub(crate) fn steps_max(&self) -> usize {
        self.steps.len()
    }

    /// Draws the starts of the hosts, and queues those before `horizon`. Returns the random number
    /// streams of each workload's hosts.
    pub(crate) fn add_starts(
        &mut self,
        plan: &Plan,
        actors: &PlanActors,
        streams: &RngFactory,
        horizon: SimTime,
        kernel: &mut Kernel,
    ) -> Vec<RngStreamPool> {
        let mut position = 0;
        draw_starts(
            plan,
            &actors.workload_actors,
            streams,
            &mut |Start { time, cause, host, payload }| {
                let event = Event { time, id: reserve_id(cause, kernel), target: host, payload };
                if time < horizon {
                    kernel.schedule_reserved(event);
                } else {
                    self.later_starts.push(LaterStart { position, event });
                }
                self.last_start = self.last_start.max(time);
                position += 1;
            },
        )
    }

    /// Gives the starts that are not queued the times that they have under the fork of `streams`.
    pub(crate) fn redraw_starts(&mut self, plan: &Plan, actors: &PlanActors, streams: &RngFactory) {
        if self.later_starts.is_empty() {
            return;
        }
        let mut times = Vec::new();
        draw_starts(plan, &actors.workload_actors, streams, &mut |start| times.push(start.time));
        for later in &mut self.later_starts {
            later.event.time = times[later.position];
        }
        self.last_start = times.into_iter().fold(SimTime::ZERO, SimTime::max);
    }

    /// Queues the starts before `horizon`.
    pub(crate) fn release_starts(&mut self, horizon: SimTime, kernel: &mut Kernel) {
        for later in self.later_starts.extract_if(.., |later| later.event.time < horizon) {
            kernel.schedule_reserved(later.event);
        }
    }

    /// Replaces the `occurrences` that have not been released with those of `schedule`, and queues
    /// the steps whose time has become known.
    pub(crate) fn reschedule(
        &mut self,
        schedule: &Schedule,
        occurrences: &mut Vec<Occurrence>,
        actors: &PlanActors,
        kernel: &mut Kernel,
    ) {
        self.step_repetitions = schedule.step_repetitions.clone();
        occurrences.truncate(self.released);
        let mut released_by_fault = vec![0; actors.fault_actors.len()];
        for occurrence in occurrences.iter() {
            released_by_fault[occurrence.fault.index()] += 1;
        }

        for &actor in &actors.fault_actors[self.next_begin.len()..] {
            self.next_begin.push(EventId::new(actor, kernel.next_sequence(actor)));
        }
        for (fault, &first) in self.next_begin.iter().enumerate() {
            if released_by_fault[fault] == 0 {
                kernel.reserve_ids(first, schedule.occurrences_max[fault]);
            }
        }

        for planned in &schedule.occurrences {
            match &mut released_by_fault[planned.fault.index()] {
                0 => occurrences.push(planned.to_occurrence(occurrences.len())),
                still_to_skip => *still_to_skip -= 1,
            }
        }

        for (index, (unqueued, &time)) in
            self.steps.iter_mut().zip(&schedule.step_times).enumerate()
        {
            if let Some(time) = time
                && let Some(id) = unqueued.take()
            {
                let payload = kind::STEP | index as u32;
                kernel.schedule_reserved(Event { time, id, target: actors.operator, payload });
            }
        }
    }

    /// Returns the first time after `now` at which `step` repeats.
    pub(crate) fn next_repetition(&self, step: StepRef, now: SimTime) -> Option<SimTime> {
        let times = self.step_repetitions.get(&step)?;
        times.get(times.partition_point(|&time| time <= now)).copied()
    }

    /// Returns the start of the first of `occurrences` that has not been released, or `SimTime::MAX`.
    pub(crate) fn next_fault(&self, occurrences: &[Occurrence]) -> SimTime {
        occurrences.get(self.released).map_or(SimTime::MAX, |next| next.from)
    }

    /// Returns the event that begins the next of `occurrences`, if that is due at `time`.
    pub(crate) fn release_fault(
        &mut self,
        occurrences: &[Occurrence],
        time: SimTime,
    ) -> Option<Event> {
        let next = occurrences.get(self.released).filter(|next| next.from == time)?;
        self.released += 1;
        let id = self.next_begin[next.fault.index()];
        self.next_begin[next.fault.index()] = EventId::new(id.lane(), id.sequence() + 1);
        Some(Event { time, id, target: id.lane(), payload: kind::BEGIN | next.index as u32 })
    }
}

/// Returns the latest time at which a host of `plan` first boots or joins a workload.
pub(crate) fn last_start(plan: &Plan) -> SimTime {
    // The actors have no influence on the times.
    let workload_actors = vec![ActorId(0); plan.workloads.len()];
    let mut last = SimTime::ZERO;
    draw_starts(plan, &workload_actors, &RngFactory::new(plan.seed), &mut |start| {
        last = last.max(start.time);
    });
    last
}

fn reserve_id(cause: ActorId, kernel: &mut Kernel) -> EventId {
    let id = EventId::new(cause, kernel.next_sequence(cause));
    kernel.reserve_ids(id, 1);
    id
}

/// Passes every start to `take`, and returns the random number streams of each workload's hosts.
fn draw_starts(
    plan: &Plan,
    workload_actors: &[ActorId],
    streams: &RngFactory,
    take: &mut dyn FnMut(Start),
) -> Vec<RngStreamPool> {
    for (actor, host) in (0..).map(ActorId).zip(&plan.hosts) {
        let time = match host.boot {
            Boot::Unspecified => SimTime::ZERO,
            Boot::Between { low, high } => streams
                .stream(&format!("host/{}/first-boot", host.name))
                .draw_future_time(|stream| SimTime(stream.between(low.0, high.0))),
            Boot::ByWorkload(_) | Boot::Off => continue,
        };
        take(Start { time, cause: actor, host: actor, payload: kind::BOOT });
    }

    let mut pools = Vec::new();
    for (index, WorkloadPlan { name, workload, .. }) in plan.workloads.iter().enumerate() {
        let path = |&host: &HostId| format!("workload/{name}/{}", plan.name_of(host));
        let mut pool = streams.pool(workload.hosts.iter().map(path));
        // A workload without work only boots its hosts.
        let payload = if workload.work.is_some() { kind::WORK | index as u32 } else { kind::BOOT };
        let cause = workload_actors[index];
        for (place, host) in workload.hosts.iter().enumerate() {
            let time = pool.draw(place, |stream| stream.draw_future_time(&workload.first));
            take(Start { time, cause, host: ActorId(host.0), payload });
        }
        pools.push(pool);
    }
    pools
}
