//! The driver, which schedules faults, workloads and steps as events of the run. Their effects are
//! defined with their keywords.
//!
//! Each fault, each workload and the operator is an actor with its own lane and random number
//! stream. A host's own activity (its next lookup or outage) is an event of that host, drawn from
//! the host's stream.

use super::swarm::Budgets;
use super::timeline::Timeline;
use std::sync::Arc;
use winstorm_base::{ActorId, Event, RngFactory, RngStreamPool, Scheduler, SimTime};
use winstorm_scenario::metrics::IncidentKind;
use winstorm_scenario::{
    ActionContext, ActionState, Annotation, Boot, DrawnFault, EntryRef, HostRef, Occurrence, Plan,
    PlanActors, ProbeSource, StepRef, WorkloadRef,
};
use winstorm_sim::kernel::Kernel;
use winstorm_sim::{World, kind};

/// Schedules and executes the boots, faults, steps, workloads and probes of a plan.
pub(super) struct Driver {
    pub(super) plan: Arc<Plan>,
    rng_factory: RngFactory,
    pub(super) action_state: ActionState,
    /// All fault occurrences, in order of start time.
    pub(super) occurrences: Vec<Occurrence>,
    pub(super) budgets: Budgets,
    /// For each workload, the random number stream of each of its hosts, in the workload's order.
    workload_rngs: Vec<RngStreamPool>,
    /// The scenario entry that is disabled in this run, if any.
    pub(super) without: Option<EntryRef>,
    pub(super) skipped: Vec<usize>,
}

impl Driver {
    pub(super) fn new(
        plan: Arc<Plan>,
        streams: &RngFactory,
        places: PlanActors,
        occurrences: Vec<Occurrence>,
    ) -> Driver {
        let chances = plan
            .workloads
            .iter()
            .map(|workload| {
                let path = |h: &HostRef| {
                    format!("workload/{}/{}", workload.name, plan.hosts[h.index()].name)
                };
                streams.pool(workload.workload.hosts.iter().map(path))
            })
            .collect();
        let state = ActionState::new(places, streams.clone());
        Driver {
            rng_factory: streams.clone(),
            action_state: state,
            occurrences,
            workload_rngs: chances,
            without: None,
            budgets: Budgets::new(&plan, streams),
            skipped: Vec::new(),
            plan,
        }
    }

    /// Schedules the events that are known before the run starts: boots, faults, steps and each
    /// host's first lookup. Each event is scheduled on behalf of the actor that causes it.
    pub(super) fn schedule(&mut self, sched: &mut Kernel) {
        let (plan, places) = (self.plan.clone(), &self.action_state.actors);
        for (index, host) in plan.hosts.iter().enumerate() {
            let actor = ActorId(index as u32);
            if let Boot::Between { low, high } = host.boot {
                let mut stream = self.rng_factory.stream(&format!("host/{}/first-boot", host.name));
                sched.set_lane(actor);
                let at = stream.draw_future_time(|stream| SimTime(stream.between(low.0, high.0)));
                sched.schedule(at, actor, kind::BOOT);
            }
        }
        for (index, occurrence) in self.occurrences.iter().enumerate() {
            let actor = places.fault_actors[occurrence.fault.index()];
            sched.set_lane(actor);
            sched.schedule(occurrence.from, actor, kind::BEGIN | index as u32);
        }
        for (index, step) in plan.steps.iter().enumerate() {
            sched.set_lane(places.operator);
            sched.schedule(step.at, places.operator, kind::STEP | index as u32);
        }
        for (index, probe) in plan.probes.iter().enumerate() {
            if let ProbeSource::Lookup(..) = probe.probe.source {
                sched.set_lane(places.operator);
                let at = SimTime::ZERO + probe.every;
                sched.schedule(at, places.operator, kind::PROBE | index as u32);
            }
        }
        for (index, workload) in plan.workloads.iter().enumerate() {
            sched.set_lane(places.workload_actors[index]);
            for (place, host) in workload.workload.hosts.iter().enumerate() {
                let at = self.workload_rngs[index]
                    .draw(place, |stream| stream.draw_future_time(&workload.workload.first));
                let works = workload.workload.work.is_some();
                let payload = if works { kind::WORK | index as u32 } else { kind::BOOT };
                sched.schedule(at, ActorId(host.0), payload);
            }
        }
    }

    /// Handles one of the driver's events and records it in the timeline.
    pub(super) fn on_event(
        &mut self,
        event: Event,
        world: &mut World,
        sched: &mut Kernel,
        timeline: &mut Timeline,
    ) {
        let index = (event.payload & kind::INDEX) as usize;
        let host = HostRef(event.target.0);
        if matches!(event.payload & !kind::INDEX, kind::BOOT | kind::BACK) {
            timeline.trace(event.time, event.target, || {
                Annotation::new(IncidentKind::Lifecycle, "is switched on".into(), Vec::new())
            });
        }
        let mut context =
            ActionContext { plan: &self.plan, world, sched, state: &mut self.action_state };
        match event.payload & !kind::INDEX {
            kind::BOOT => {
                if let Some(drawn) = &mut context.state.drawn {
                    drawn.boots.push((host, event.time));
                }
                context.boot(host);
            }
            kind::BACK => context.boot(host),
            kind::BEGIN => {
                let occurrence = &mut self.occurrences[index];
                let victims =
                    self.plan.faults[occurrence.fault.index()].victims(occurrence, &context);
                if !self.budgets.admits(occurrence, &self.plan, victims) {
                    return;
                }
                self.plan.faults[occurrence.fault.index()].begin(occurrence, &mut context);
                timeline.fault_moment(event.time, event.target, occurrence, IncidentKind::Fault);
                if let Some(drawn) = &mut context.state.drawn {
                    let Occurrence { fault, from, until, .. } = *occurrence;
                    drawn.faults.push(DrawnFault {
                        fault,
                        from,
                        until,
                        hosts: occurrence.hosts.clone(),
                    });
                }
                if let Some(until) = occurrence.until {
                    let actor = context.state.actors.fault_actors[occurrence.fault.index()];
                    context.sched.schedule(until, actor, kind::END | index as u32);
                }
            }
            kind::END => {
                self.occurrences[index].end(&mut context);
                timeline.fault_moment(
                    event.time,
                    event.target,
                    &self.occurrences[index],
                    IncidentKind::Heal,
                );
            }
            kind::STEP => {
                let step = StepRef(index as u32);
                timeline.record_step(
                    event.time,
                    step,
                    self.plan.steps[index].execute(step, &mut context),
                );
            }
            kind::WORK => {
                let workload = &self.plan.workloads[index].workload;
                let Some(place) = host.index_in(&workload.hosts) else { return };
                let work = workload
                    .work
                    .as_ref()
                    .expect("work is scheduled only for workloads that have any");
                if let Some(drawn) = &mut context.state.drawn {
                    drawn.set_current_workload(WorkloadRef(index as u32));
                }
                let next = self.workload_rngs[index]
                    .draw(place, |stream| work(host, &mut context, stream));
                let now = context.now();
                let payload = index as u32;
                if let Some(back) = next.returns_at {
                    context.sched.schedule(back, event.target, kind::BACK | payload);
                }
                if let Some(after) = next.after {
                    context.sched.schedule(now + after, event.target, kind::WORK | payload);
                }
            }
            kind::PROBE => {
                let probe = &self.plan.probes[index];
                if let ProbeSource::Lookup(.., ask) = &probe.probe.source {
                    ask(&mut context);
                }
                let at = context.now() + probe.every;
                context.sched.schedule(at, event.target, kind::PROBE | index as u32);
            }
            kind::LATER => context.run_deferred(host),
            other => unreachable!("no handler for events of kind {other:#x}"),
        }
    }

    /// Returns whether `event` is suppressed in this run.
    pub(super) fn suppresses(&self, event: Event) -> bool {
        let index = (event.payload & kind::INDEX) as usize;
        if event.payload & !kind::INDEX == kind::BEGIN && self.skipped.binary_search(&index).is_ok()
        {
            return true;
        }
        let Some(without) = self.without else { return false };
        self.entry_of(event)
            .is_some_and(|entry| [entry, self.plan.enclosing_entry(entry)].contains(&without))
    }

    /// Returns the scenario entry (fault, step or workload) that `event` executes.
    ///
    /// Returns `None` for a host's ordinary boot, for a probe's event, and for an event that only
    /// ends a fault or an outage.
    fn entry_of(&self, event: Event) -> Option<EntryRef> {
        let index = event.payload & kind::INDEX;
        match event.payload & !kind::INDEX {
            kind::BEGIN => Some(EntryRef::Fault(self.occurrences[index as usize].fault)),
            kind::STEP => Some(EntryRef::Step(StepRef(index))),
            kind::WORK => Some(EntryRef::Workload(WorkloadRef(index))),
            kind::BOOT => match self.plan.hosts[event.target.0 as usize].boot {
                Boot::ByWorkload(storm) => Some(EntryRef::Workload(storm)),
                Boot::Between { .. } | Boot::Off => None,
            },
            _ => None,
        }
    }
}
