//! The steps of a plan: what operators and users do, and when.
//!
//! The individual steps are defined with the built-in actions and in the protocols.

use super::facts::Facts;
use super::fault::FaultSchedule;
use super::trigger::Trigger;
use crate::runtime::action_context::ActionContext;
use crate::world::types::{BundleRef, StepRef};
use std::any::Any;
use std::sync::Arc;
use winstorm_base::{Shared, SimTime};
use winstorm_sim::{HostId, World};

/// A scheduled action of an operator or user.
#[derive(Clone, Debug)]
pub struct StepPlan {
    /// The unique label, given in the file or derived from the action.
    pub label: String,
    /// Whether the label was given in the file.
    pub is_named: bool,
    /// The time at which the step is executed. For a step with a trigger or a range, this is the earliest
    /// possible time, except in a plan from [`Plan::with_step_times`](crate::Plan::with_step_times).
    pub at: SimTime,
    /// The schedule from which a run draws the times of a step that repeats or has a range.
    pub drawn_from: Option<FaultSchedule>,
    /// The times after `at` at which the step is executed again, in order. Only a plan from
    /// [`Plan::with_step_times`](crate::Plan::with_step_times) has them.
    pub repeated_at: Vec<SimTime>,
    /// The event that the step waits for, if any, and the time from which it waits.
    pub trigger: Option<(Trigger, SimTime)>,
    /// The action to execute.
    pub action: Shared<Step>,
    /// The scenario's explanation of why no expectation depends on this step. `None` unless the
    /// step is marked as background.
    pub background: Option<String>,
    /// The bundle that the step belongs to, if one scenario entry expanded into this step and
    /// others.
    pub bundle: Option<BundleRef>,
}

impl StepPlan {
    /// Returns the times for which the step is scheduled.
    pub fn schedule(&self) -> FaultSchedule {
        self.drawn_from.unwrap_or(FaultSchedule::At(self.at))
    }

    /// Returns whether the step has `every`.
    pub fn repeats(&self) -> bool {
        matches!(self.drawn_from, Some(FaultSchedule::Every { .. }))
    }

    /// Returns [`StepPlan::at`], and then [`StepPlan::repeated_at`].
    pub fn times(&self) -> impl Iterator<Item = SimTime> {
        std::iter::once(self.at).chain(self.repeated_at.iter().copied())
    }

    /// Returns whether `time` is among the step's [times](StepPlan::times).
    pub fn is_at(&self, time: SimTime) -> bool {
        self.at == time || self.repeated_at.binary_search(&time).is_ok()
    }

    /// Executes this step. `step` is the step's own index in the plan. Returns the step's
    /// description, followed by its immediate outcome.
    pub fn execute(&self, step: StepRef, context: &mut ActionContext<'_>) -> String {
        self.describe() + &context.execute_step(step, self.repeats(), &self.action.act)
    }

    /// Returns the description that `check --expand` prints, preceded by the label if the file gives one.
    pub fn describe(&self) -> String {
        let description = &self.action.description;
        if self.is_named { format!("{}: {description}", self.label) } else { description.clone() }
    }
}

/// An action of an operator or user.
pub struct Step {
    /// The description shown to users.
    pub description: String,
    /// The hosts that perform the action themselves. The step has no effect if none of them is ever
    /// on.
    pub performed_by: Vec<HostId>,
    /// Typed metadata that other parts of the plan can query. Services and histories may prepare for these
    /// facts at time zero, so a step that has any cannot be added to a snapshot.
    pub facts: Facts,
    act: Box<dyn Fn(&mut ActionContext<'_>) + Send + Sync>,
    effect_check: Option<Box<dyn Fn(&World) -> EffectCheck + Send + Sync>>,
}

/// A predicate that returns `true` once a step has taken full effect. Used for steps that remove
/// something.
pub type EffectCheck = Arc<dyn Fn(&World) -> bool + Send + Sync>;

impl Step {
    /// Creates a step that runs `act`.
    pub fn new(
        description: String,
        act: impl Fn(&mut ActionContext<'_>) + Send + Sync + 'static,
    ) -> Step {
        let (performed_by, facts) = Default::default();
        Step { description, performed_by, facts, act: Box::new(act), effect_check: None }
    }

    /// Creates a step that runs `act` on each of `hosts`. If `why_not` returns a reason why the
    /// step has no effect on a host, the timeline shows the host's name followed by the reason, such
    /// as "is off".
    pub fn at_each(
        hosts: &[HostId],
        description: String,
        why_not: impl Fn(HostId, &World) -> Option<&'static str> + Send + Sync + 'static,
        act: impl Fn(HostId, &mut ActionContext<'_>) + Send + Sync + 'static,
    ) -> Step {
        let all = hosts.to_vec();
        let step = Step::new(description, move |context| {
            context.note_no_effect(&all, &why_not);
            for &host in &all {
                act(host, context);
            }
        });
        Step { performed_by: hosts.to_vec(), ..step }
    }

    /// Makes the step depend on `condition`. If that does not hold, the timeline shows `why_not`.
    pub fn only_if(
        self,
        why_not: &'static str,
        condition: impl Fn(&World) -> bool + Send + Sync + 'static,
    ) -> Step {
        let act = move |context: &mut ActionContext<'_>| match condition(context.world) {
            true => (self.act)(context),
            false => context.note(format!("no effect: {why_not}")),
        };
        Step { act: Box::new(act), ..self }
    }

    /// Attaches `fact` to the step's metadata.
    pub fn with_fact(mut self, fact: impl Any + Send + Sync) -> Step {
        self.facts.add(fact);
        self
    }

    /// Marks the step as removing something, which takes time. `gone` returns whether the removal
    /// is complete.
    pub fn with_removal_check(self, gone: impl Fn(&World) -> bool + Send + Sync + 'static) -> Step {
        let gone: EffectCheck = Arc::new(gone);
        self.with_change_check(move |_| gone.clone())
    }

    /// Adds a completion check to a step that removes something and does not take effect at once.
    ///
    /// `from` is called with the world as it is just before the step. It must return a predicate
    /// that is `true` once the removal is complete.
    pub fn with_change_check(
        self,
        from: impl Fn(&World) -> EffectCheck + Send + Sync + 'static,
    ) -> Step {
        Step { effect_check: Some(Box::new(from)), ..self }
    }

    /// Returns whether the step has a [completion check](Step::completion_check).
    pub(crate) fn has_completion_check(&self) -> bool {
        self.effect_check.is_some()
    }

    /// Returns a predicate that tests whether a step that removes something has taken effect.
    /// `world` is the state just before the step.
    ///
    /// A goal that follows the step waits for this predicate, so that the state before the removal
    /// cannot satisfy the goal.
    ///
    /// Returns `None` if the step takes effect at once or removes nothing, as when it boots a host
    /// or registers a name.
    pub fn completion_check(&self, world: &World) -> Option<EffectCheck> {
        self.effect_check.as_ref().map(|from| from(world))
    }
}
