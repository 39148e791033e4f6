//! Clones a paused simulation, and lets the clone continue with other faults, further steps or other
//! random numbers. A fault that was to last beyond the end of the run can also be given an earlier end.
//!
//! A *branch* must be indistinguishable from a run of its plan from time zero. It is therefore made
//! only if that run would have been the same as the original up to the pause. In case of doubt, an
//! earlier snapshot is used, or none.

use super::driver::LateEnd;
use super::observers::Recorded;
use super::simulation::{RunState, Simulation};
use super::world_builder::fault_actor_name;
use crate::run::schedule::{Course, PlannedOccurrence, Schedule, WaitingEntry};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::{AwaitedEvent, EntryRef, FaultPlan, Plan, StepPlan};
use winstorm_sim::Handle;

impl Simulation {
    /// Returns an independent copy that draws the random numbers of `course`, or `None` if some
    /// part cannot be cloned.
    pub(crate) fn try_clone(&self, course: &Course, recorded: Recorded) -> Option<Simulation> {
        let RunState { world, driver, observers, schedule, triggers } = &self.state;
        let cloner = &mut world.cloner(course.streams());
        let mut state = RunState {
            world: world.try_clone(cloner)?,
            observers: observers.try_clone(recorded)?,
            driver: driver.clone(),
            schedule: schedule.clone(),
            triggers: triggers.clone(),
        };
        state.driver.rebind(cloner);
        world.is_fully_rebound(cloner).then(|| Simulation {
            kernel: self.kernel.clone(),
            state,
            actor_names: self.actor_names.clone(),
            paused_at: self.paused_at,
            events_by_time: self.events_by_time.clone(),
            stalls: self.stalls.clone(),
        })
    }

    /// Returns the state that a run of `plan` on `course` has at this pause, or `None` if that may
    /// differ from this simulation. `plan` must [continue](Plan::is_continued_by) the simulation's own.
    pub(crate) fn branch(
        &self,
        plan: &Arc<Plan>,
        course: &Course,
        recorded: Recorded,
    ) -> Option<Simulation> {
        let RunState { driver, observers, triggers, .. } = &self.state;
        let added_faults = plan.faults.get(driver.plan.faults.len()..)?;
        if added_faults.len() > self.kernel.spare_actors().len()
            || !observers.recorded.includes(recorded)
            || !self.accepts_steps(plan)
            || !self.has_followed(course)
            || !self.keeps_committed_faults(plan)
        {
            return None;
        }
        let schedule = Schedule::new(plan, course, &triggers.fired);
        let moved_ends = self.reconcile_past(plan, &schedule)?;
        if !self.keeps_step_times(&schedule)
            || !observers.can_reschedule(plan, &schedule, self.paused_at)
        {
            return None;
        }

        let mut branch = self.try_clone(course, recorded)?;
        let Simulation { kernel, state, actor_names, .. } = &mut branch;
        for (end, until) in moved_ends {
            state.driver.end_at(end, until, kernel);
        }
        let actors = &mut state.driver.action_state.actors;
        for _ in added_faults {
            let actor = kernel.take_spare_actor().expect("the spare actors have been counted");
            actors.fault_actors.push(actor);
        }
        for (actor, fault) in actors.fault_actors.iter().zip(&plan.faults) {
            let name = fault_actor_name(fault);
            if actor_names[actor.0 as usize] != name {
                Arc::make_mut(actor_names)[actor.0 as usize] = name;
            }
        }
        if course.is_forked() {
            state.driver.agenda.redraw_starts(plan, actors, state.world.rng_factory());
        }
        state.driver.course = course.clone();
        state.schedule = Arc::new(schedule);
        state.apply_schedule(plan, self.paused_at, kernel);
        Some(branch)
    }

    /// Returns whether the further steps of `plan` can have left no trace so far.
    fn accepts_steps(&self, plan: &Plan) -> bool {
        let driver = &self.state.driver;
        plan.steps.len() <= driver.agenda.steps_max()
            && plan.steps[driver.plan.steps.len()..].iter().all(|step| {
                step.at >= self.paused_at
                    && step.trigger.is_none()
                    && step.drawn_from.is_none()
                    && step.action.facts.iter().next().is_none()
            })
    }

    /// Returns whether `schedule` leaves the steps at their times. They may be queued already, and a fork
    /// draws random times again.
    fn keeps_step_times(&self, schedule: &Schedule) -> bool {
        let RunState { driver, schedule: own, .. } = &self.state;
        let is_kept = |(index, step): (usize, &StepPlan)| {
            step.drawn_from.is_none() || own.step_times[index] == schedule.step_times[index]
        };
        driver.plan.steps.iter().enumerate().all(is_kept)
            && own.step_repetitions == schedule.step_repetitions
    }

    /// Returns whether `course` asks for nothing else than what has happened so far.
    fn has_followed(&self, course: &Course) -> bool {
        let RunState { driver, schedule, .. } = &self.state;
        let own = &driver.course;
        let is_still_to_come = |entry: EntryRef| match entry {
            EntryRef::Fault(fault) => self.past_of(schedule).iter().all(|past| past.fault != fault),
            EntryRef::Step(step) => schedule
                .step_times
                .get(step.index())
                .copied()
                .flatten()
                .is_none_or(|at| at >= self.paused_at),
            EntryRef::Workload(_) | EntryRef::Bundle(_) => false,
        };
        let is_released = |index: &&usize| **index < driver.agenda.released;

        own.seed == course.seed
            && !own.is_forked()
            && course.first_forked_time() >= self.paused_at
            && own.without.is_empty()
            && course.without.iter().copied().all(is_still_to_come)
            && own.skipped.iter().filter(is_released).eq(course.skipped.iter().filter(is_released))
    }

    /// Returns whether `plan` leaves alone the faults that have already left a trace.
    fn keeps_committed_faults(&self, plan: &Plan) -> bool {
        let RunState { driver, schedule, triggers, .. } = &self.state;
        let old = &driver.plan.faults;
        let is_alike = |index: usize| {
            let new = &plan.faults[index];
            old.get(index)
                .is_some_and(|old| old.label == new.label && old.what.source == new.what.source)
        };
        let is_unchanged =
            |index: usize| is_alike(index) && old[index].lasts == plan.faults[index].lasts;

        // The schedules tell whether the ends of these faults agree.
        if !self.past_of(schedule).iter().all(|past| is_alike(past.fault.index())) {
            return false;
        }
        let armed = self.armed_in(&driver.plan, schedule).map(|waiting| waiting.entry);
        for entry in armed.chain(triggers.fired.keys().copied()) {
            if matches!(entry, EntryRef::Fault(fault) if !is_unchanged(fault.index())) {
                return false;
            }
        }
        let mut all = old.iter().enumerate().chain(plan.faults.iter().enumerate());
        all.all(|(index, fault)| !is_prepared_at_start(fault) || is_unchanged(index))
    }

    /// Compares `schedule` with the simulation's own on everything before the pause. Returns the ends
    /// that must be moved for the two to agree, each with its new time, or `None` if that is not enough.
    ///
    /// The driver's occurrences cannot stand in for the simulation's schedule: a budget may have
    /// withheld some, and their order can differ.
    fn reconcile_past(&self, plan: &Plan, schedule: &Schedule) -> Option<Vec<(LateEnd, SimTime)>> {
        let RunState { driver, observers, schedule: own, .. } = &self.state;
        let (old_past, new_past) = (self.past_of(own), self.past_of(schedule));
        if old_past.len() != new_past.len()
            || !self.armed_in(&driver.plan, own).eq(self.armed_in(plan, schedule))
        {
            return None;
        }

        // Lanes, budgets and the record of drawn actions take note of a fault's end when the fault begins.
        let recorded = observers.recorded;
        let may_move_ends = !recorded.lanes && !recorded.drawn && plan.swarm.is_none();
        let rest_of_run = self.paused_at..=SimTime::ZERO + plan.duration;
        let mut moved_ends = Vec::new();
        for (old, new) in old_past.iter().zip(new_past) {
            // The IDs of the events that a fault causes follow those of all its starts.
            let fault = old.fault.index();
            if !old.begins_like(new)
                || own.occurrences_max[fault] != schedule.occurrences_max[fault]
            {
                return None;
            }
            if old.until != new.until {
                let until =
                    new.until.filter(|until| may_move_ends && rest_of_run.contains(until))?;
                moved_ends.push((driver.late_end(old.fault, old.from)?, until));
            }
        }
        Some(moved_ends)
    }

    fn past_of<'a>(&self, schedule: &'a Schedule) -> &'a [PlannedOccurrence] {
        let all = &schedule.occurrences;
        &all[..all.partition_point(|occurrence| occurrence.from < self.paused_at)]
    }

    /// Returns the entries whose events are being counted. Conditions are tracked from time zero.
    fn armed_in(&self, plan: &Plan, schedule: &Schedule) -> impl Iterator<Item = WaitingEntry> {
        let all = schedule.waiting.iter().copied();
        all.filter(|waiting| waiting.since < self.paused_at || waiting.condition(plan).is_some())
    }
}

/// Returns whether a run prepares for `fault` at time zero, with an image or a tracked condition.
fn is_prepared_at_start(fault: &FaultPlan) -> bool {
    let awaited = fault.trigger.as_ref().map(|trigger| &trigger.event);
    fault.what.image_at.is_some() || matches!(awaited, Some(AwaitedEvent::Condition(_)))
}
