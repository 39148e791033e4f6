//! The driver, which schedules faults, workloads and steps as events of the run. Their effects are
//! defined with their keywords.
//!
//! Each fault, each workload and the operator is an actor with its own lane and random number
//! stream. A host's own activity (its next lookup or outage) is an event of that host, drawn from
//! the host's stream.
//!
//! The payload of an event is its [`kind`] combined with the index of the occurrence, step,
//! workload or probe. The ID of an event comes from the lane that schedules it, so scheduling in
//! another order or on another lane changes the digest of the run.
//!
//! A disabled entry is still scheduled, and [`Driver::suppresses`] drops its events when they are
//! due. The run is thus unchanged up to the entry's first effect.

use super::agenda::Agenda;
use super::simulation::Provisions;
use crate::run::recording::formatting::describe_packet;
use crate::run::recording::timeline::Timeline;
use crate::run::schedule::swarm::Budgets;
use crate::run::schedule::{Course, Schedule};
use std::sync::Arc;
use winstorm_base::{Event, EventId, RngStreamPool, Scheduler, SimTime, SortedMap, prefetch};
use winstorm_scenario::metrics::IncidentKind;
use winstorm_scenario::observation::isolation::update_isolation;
use winstorm_scenario::observation::serving::{BootAborted, Reachability, endpoint};
use winstorm_scenario::{
    ActionContext, ActionState, Boot, DrawnFault, EntryRef, FaultRef, Occurrence, PerformsLookups,
    Plan, PlanActors, ProbeSource, ServiceRole, StepRef, WorkloadRef,
};
use winstorm_sim::kernel::Kernel;
use winstorm_sim::{Cloner, Handle, HostId, HostState, World, kind};

/// Schedules and executes the boots, faults, steps, workloads and probes of a plan.
#[derive(Clone)]
pub(crate) struct Driver {
    pub(crate) plan: Arc<Plan>,
    pub(crate) action_state: ActionState,
    /// All fault occurrences, in order of start time. Those of one instant are in the order in which
    /// they were released, which differs from the schedule's if a trigger fired at that instant.
    pub(crate) occurrences: Vec<Occurrence>,
    /// The indices of the occurrences that have stopped hosts and may not have ended, ascending.
    stopping: Vec<usize>,
    /// The ends that [can be moved](Driver::late_end), by the fault and the start of their occurrence.
    late_ends: SortedMap<(FaultRef, SimTime), LateEnd>,
    /// See [`Timeline::change_times`](winstorm_scenario::metrics::Timeline::change_times).
    pub(crate) change_times: Vec<SimTime>,
    pub(crate) budgets: Budgets,
    /// For each workload, the random number stream of each of its hosts, in the workload's order.
    workload_rngs: Vec<RngStreamPool>,
    pub(crate) course: Course,
    pub(crate) agenda: Agenda,
    /// [`Plan::has_programs`], which is too slow to call for every event.
    pub(crate) has_programs: bool,
    /// Whether a fault has begun.
    pub(crate) has_had_fault: bool,
    reachability: Reachability,
    /// The hosts whose isolation on their subnet is tracked. Empty until a fault begins.
    peers: Vec<HostId>,
    /// The name servers. Empty until a fault is scheduled.
    pub(crate) name_servers: Vec<HostId>,
}

/// The end of an occurrence that has begun, and was to last beyond the end of the run.
#[derive(Copy, Clone)]
pub(crate) struct LateEnd {
    /// The index in [`Driver::occurrences`].
    index: usize,
    event: EventId,
}

/// The way in which a fault occurrence keeps its hosts from running.
#[derive(Copy, Clone, PartialEq)]
enum Stop {
    /// The hosts are off and cannot boot.
    Outage,
    Pause,
}

impl Stop {
    /// Classifies an occurrence that stops hosts.
    fn of(occurrence: &Occurrence) -> Stop {
        if occurrence.prevents_boot { Stop::Outage } else { Stop::Pause }
    }
}

impl Handle for Driver {
    fn rebind(&mut self, cloner: &mut Cloner) {
        self.action_state.rng_factory.rebind(cloner);
        for occurrence in &mut self.occurrences {
            occurrence.rebind(cloner);
        }
        for pool in &mut self.workload_rngs {
            pool.rebind(cloner);
        }
    }
}

impl Driver {
    /// Schedules the images, boots, workloads and probes of `plan`, each on behalf of the actor that
    /// causes it. The faults and steps follow with [`Driver::reschedule`].
    pub(crate) fn new(
        plan: Arc<Plan>,
        course: Course,
        actors: PlanActors,
        provisions: Provisions,
        world: &mut World,
        sched: &mut Kernel,
    ) -> Driver {
        let streams = &world.rng_factory().clone();
        let mut agenda = Agenda::new(&plan, actors.operator, provisions.spare_steps, sched);
        let workload_rngs =
            agenda.add_starts(&plan, &actors, streams, provisions.first_snapshot, sched);

        let described = plan.clone();
        let packet_label =
            move |header: &_, payload: &[u8]| describe_packet(&described, header, payload).label;
        let mut action_state = ActionState::new(actors, streams.clone(), Arc::new(packet_label));
        for (index, fault) in plan.faults.iter().enumerate() {
            let state = &mut action_state;
            sched.set_lane(state.actors.fault_actors[index]);
            fault.schedule_images(&mut ActionContext { plan: &plan, world, sched, state });
        }

        for setup in plan.plugins.setups() {
            setup.update_access(&plan, world, SimTime::ZERO);
        }
        let can_change = !plan.faults.is_empty()
            || !plan.steps.is_empty()
            || provisions.spare_faults > 0
            || provisions.spare_steps > 0;
        Driver {
            peers: Vec::new(),
            name_servers: Vec::new(),
            action_state,
            occurrences: Vec::new(),
            stopping: Vec::new(),
            late_ends: SortedMap::new(),
            change_times: Vec::new(),
            workload_rngs,
            course,
            agenda,
            has_programs: plan.has_programs(),
            has_had_fault: false,
            budgets: Budgets::new(&plan, streams),
            reachability: Reachability::new(&plan, can_change),
            plan,
        }
    }

    /// Replaces the faults that have not begun with those of `schedule`, which belongs to `plan`.
    pub(crate) fn reschedule(&mut self, plan: &Arc<Plan>, schedule: &Schedule, sched: &mut Kernel) {
        self.plan = plan.clone();
        self.agenda.reschedule(schedule, &mut self.occurrences, &self.action_state.actors, sched);
        if !self.occurrences.is_empty() && self.name_servers.is_empty() {
            let serves_names = |&host: &HostId| {
                plan.hosts[host.index()].has_server && plan.has_role(host, ServiceRole::NameServer)
            };
            self.name_servers = plan.host_refs().filter(serves_names).collect();
        }
    }

    /// Returns the end of the occurrence of `fault` that began at the time `from`, if that occurrence
    /// can still be [ended](Driver::end_at) earlier.
    pub(crate) fn late_end(&self, fault: FaultRef, from: SimTime) -> Option<LateEnd> {
        self.late_ends.get(&(fault, from)).copied()
    }

    /// Moves `end` to the time `until`, as if that had been planned from the start of its occurrence.
    pub(crate) fn end_at(&mut self, end: LateEnd, until: SimTime, sched: &mut Kernel) {
        // The first event with this ID stays in the queue, but the run ends before it is due.
        let LateEnd { index, event: id } = end;
        let occurrence = &mut self.occurrences[index];
        self.late_ends.remove(&(occurrence.fault, occurrence.from));
        occurrence.until = Some(until);
        let target = self.action_state.actors.fault_actors[occurrence.fault.index()];
        sched.schedule_reserved(Event {
            time: until,
            id,
            target,
            payload: kind::END | index as u32,
        });
    }

    /// Prefetches the part of the plan that an upcoming action of a workload will read.
    #[inline]
    pub(crate) fn prefetch(&self, upcoming: &Event) {
        if upcoming.payload & !kind::INDEX == kind::WORK {
            prefetch(&self.plan.hosts[upcoming.target.0 as usize].group);
        }
    }

    /// Handles one of the driver's events and records it in the timeline.
    pub(crate) fn on_event(
        &mut self,
        event: Event,
        world: &mut World,
        sched: &mut Kernel,
        timeline: &mut Timeline,
    ) {
        let now = event.time;
        let actor = event.target;
        let host = HostId(actor.0);
        let event_kind = event.payload & !kind::INDEX;
        let index = (event.payload & kind::INDEX) as usize;
        // A host that `churn` took down does not return after its routine has ended the day.
        if event_kind == kind::BACK && self.action_state.is_off_duty(host) {
            return;
        }
        let is_boot = matches!(event_kind, kind::BOOT | kind::BACK);
        if is_boot {
            timeline.trace_text(now, actor, IncidentKind::Lifecycle, "is powered on");
        }

        let mut context =
            ActionContext { plan: &self.plan, world, sched, state: &mut self.action_state };
        match event_kind {
            kind::BOOT => {
                if let Some(drawn) = &mut context.state.drawn {
                    drawn.boots.push((host, now));
                }
                context.boot(host);
                if let Some(phase) = self.plan.timer_phase(host, context.world.rng_factory()) {
                    context.world.set_timer_phase(host, phase);
                }
            }
            kind::BACK => context.boot(host),
            kind::BEGIN => {
                if !self.begin_fault(index, event, world, sched, timeline) {
                    return;
                }
            }
            kind::END => {
                self.occurrences[index].end(&mut context);
                timeline.trace_fault(now, actor, &self.occurrences[index], IncidentKind::Heal);
            }
            kind::STEP => {
                let step = StepRef(index as u32);
                if !self.plan.steps[index].action.facts.has::<PerformsLookups>() {
                    self.change_times.push(now);
                }
                timeline.record_step(now, step, self.plan.steps[index].execute(step, &mut context));
                if let Some(next) = self.agenda.next_repetition(step, now) {
                    context.sched.schedule(next, actor, event.payload);
                }
            }
            kind::WORK => self.work(index, event, world, sched),
            kind::PROBE => {
                let probe = &self.plan.probes[index];
                if let ProbeSource::Lookup(.., ask) = &probe.probe.source {
                    ask(&mut context);
                }
                context.sched.schedule(now + probe.every, actor, event.payload);
            }
            kind::LATER => context.run_deferred(host),
            other => unreachable!("no handler for events of kind {other:#x}"),
        }

        // A fault or step can change the reachability of any host. After a boot, the update is
        // skipped unless the new host improves the reachability, or is a node, whose site may have been dark.
        if matches!(event_kind, kind::BEGIN | kind::END | kind::STEP) {
            let cut_off = self.update_reachability(now, world);
            if event_kind == kind::BEGIN {
                self.occurrences[index].cut_off = cut_off;
            }
            self.note_repairs(now, event_kind, world);
        } else if is_boot
            && self.reachability.add_booted(host)
            && self.reachability.is_improved_by(host, &self.plan, world, now)
            || is_boot && self.plan.failover_set_of(host).is_some()
        {
            self.update_reachability(now, world);
        }

        while let Some(host) = self.action_state.delayed_boots.pop() {
            self.attribute_delayed_effect(host, Stop::Outage, now, world);
        }
    }

    /// Performs one host's action in the workload at `index`, and schedules what follows it.
    #[inline]
    fn work(&mut self, index: usize, event: Event, world: &mut World, sched: &mut Kernel) {
        let Event { time: now, target: actor, .. } = event;
        let host = HostId(actor.0);
        let mut context =
            ActionContext { plan: &self.plan, world, sched, state: &mut self.action_state };
        let workload = &self.plan.workloads[index].workload;
        let place = host.index_in(&workload.hosts).expect("a workload's hosts are sorted");
        let work = workload.work.as_ref().expect("only workloads with work are scheduled");
        if let Some(drawn) = &mut context.state.drawn {
            drawn.set_current_workload(WorkloadRef(index as u32));
        }
        let next = self.workload_rngs[index].draw(place, |stream| work(host, &mut context, stream));
        if let Some(back) = next.returns_at {
            context.sched.schedule(back, actor, kind::BACK | index as u32);
        }
        if let Some(after) = next.after {
            context.sched.schedule(now + after, actor, event.payload);
        }
    }

    /// Begins the fault occurrence at `index` and schedules its end. Returns `false` if a fault
    /// budget withholds the occurrence.
    fn begin_fault(
        &mut self,
        index: usize,
        event: Event,
        world: &mut World,
        sched: &mut Kernel,
        timeline: &mut Timeline,
    ) -> bool {
        let Event { time: now, target: actor, .. } = event;
        let mut context =
            ActionContext { plan: &self.plan, world, sched, state: &mut self.action_state };
        let occurrence = &mut self.occurrences[index];
        let fault = &self.plan.faults[occurrence.fault.index()];
        let victims = fault.victims(occurrence, &context);
        // The states are read before the fault begins, to tell afterward which boots it aborted.
        let mut booting = victims.clone();
        booting.retain(|&host| context.world.host(host).state() == HostState::Booting);
        if !self.budgets.admits(occurrence, &self.plan, victims) {
            return false;
        }

        if !self.has_had_fault {
            self.has_had_fault = true;
            let is_peer = |&host: &HostId| self.plan.has_role(host, ServiceRole::SubnetPeer);
            self.peers = self.plan.host_refs().filter(is_peer).collect();
        }
        self.reachability.add_fault(&fault.what, &self.plan);
        fault.begin(occurrence, &mut context);
        if occurrence.acts_on_network() && self.name_servers.len() > 1 {
            let servers = self.name_servers.iter().map(|&server| endpoint(server, context.world));
            occurrence.note_servers(&Vec::from_iter(servers), now, context.world);
        }
        if occurrence.stops_hosts {
            self.stopping.insert(self.stopping.partition_point(|&other| other < index), index);
        }
        for host in booting {
            if context.world.host(host).state() == HostState::Off {
                context.world.events.emit(now, host, BootAborted);
            }
        }

        timeline.trace_fault(now, actor, occurrence, IncidentKind::Fault);
        if let Some(drawn) = &mut context.state.drawn {
            let Occurrence { fault, from, until, ref hosts, .. } = *occurrence;
            let chosen_parts = occurrence.chosen_parts.clone();
            drawn.faults.push(DrawnFault {
                fault,
                from,
                until,
                hosts: hosts.clone(),
                chosen_parts,
            });
        }
        if let Some(until) = occurrence.until {
            let id = context.sched.schedule(until, actor, kind::END | index as u32);
            if until > SimTime::ZERO + self.plan.duration && !occurrence.has_announced_end() {
                self.late_ends.insert((occurrence.fault, now), LateEnd { index, event: id });
            }
        }
        true
    }

    /// Records that `host` has finished booting.
    pub(crate) fn host_came_up(&mut self, host: HostId) {
        self.action_state.host_came_up(host);
        // A host that a step has powered on has had no `BOOT` event.
        self.reachability.add_booted(host);
    }

    /// Determines which hosts can be reached, and returns those that have been cut off.
    fn update_reachability(&mut self, now: SimTime, world: &mut World) -> Vec<HostId> {
        let mut cut_off = self.reachability.update(&self.plan, world, now);
        cut_off.extend(update_isolation(&self.peers, &self.plan, world, now));
        for setup in self.plan.plugins.setups() {
            cut_off.extend(setup.update_access(&self.plan, world, now));
        }
        cut_off
    }

    /// Pauses the hosts that have just come up during a pause that began while they were down.
    #[cold]
    pub(crate) fn apply_delayed_pauses(&mut self, world: &mut World, sched: &mut Kernel) {
        while let Some(host) = self.action_state.delayed_pauses.pop() {
            world.pause(host, sched);
            self.attribute_delayed_effect(host, Stop::Pause, sched.now(), world);
        }
    }

    /// Records the end of each outage without `lasts` whose hosts a step has powered on again, and
    /// of each pause whose hosts have been stopped or restarted.
    fn note_repairs(&mut self, now: SimTime, event_kind: u32, world: &World) {
        self.forget_ended_stops(now);
        for &index in &self.stopping {
            let occurrence = &mut self.occurrences[index];
            // No step brings back the network of a site.
            if occurrence.acts_on_network() {
                continue;
            }
            let step_may_end_outage = event_kind == kind::STEP && occurrence.until.is_none();
            let is_held = |&host: &HostId| match Stop::of(occurrence) {
                Stop::Outage if step_may_end_outage => self.action_state.is_down_indefinitely(host),
                Stop::Outage => true,
                Stop::Pause => self.action_state.is_paused_or_will_be(host, world),
            };
            if !occurrence.hosts.iter().any(is_held) {
                occurrence.repaired_at = Some(now);
            }
        }
    }

    fn forget_ended_stops(&mut self, now: SimTime) {
        self.stopping.retain(|&index| {
            let occurrence = &self.occurrences[index];
            occurrence.repaired_at.or(occurrence.until).is_none_or(|end| now < end)
        });
    }

    /// Ensures that one of the faults that impose `stop` on `host` counts as having had an effect,
    /// even if the host was already off when that fault began.
    fn attribute_delayed_effect(&mut self, host: HostId, stop: Stop, now: SimTime, world: &World) {
        self.forget_ended_stops(now);
        let stopping = self.stopping.iter().map(|&index| &self.occurrences[index]);
        let mut active = stopping.filter(|fault| Stop::of(fault) == stop);
        // This test avoids searching the hosts of a large fault for each of them.
        if active.clone().all(Occurrence::took_effect) {
            return;
        }
        let is_attributed =
            active.clone().any(|fault| fault.took_effect() && fault.hosts.contains(&host));
        if !is_attributed
            && let Some(&Occurrence { index, .. }) =
                active.find(|fault| fault.hosts.contains(&host))
        {
            let first = &mut self.occurrences[index];
            first.no_effect_reason = None;
            first.effective_from = Some(now);
            if stop == Stop::Outage {
                first.silences_hosts(world);
            }
        }
    }

    /// Returns whether `event` is suppressed in this run.
    #[inline]
    pub(crate) fn suppresses(&self, event: Event) -> bool {
        let index = (event.payload & kind::INDEX) as usize;
        if event.payload & !kind::INDEX == kind::BEGIN
            && self.course.skipped.binary_search(&index).is_ok()
        {
            return true;
        }
        let without = &self.course.without;
        !without.is_empty()
            && self.entry_of(event).is_some_and(|entry| {
                without.contains(&entry) || without.contains(&self.plan.enclosing_entry(entry))
            })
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
                Boot::Unspecified | Boot::Between { .. } | Boot::Off => None,
            },
            _ => None,
        }
    }
}
