//! The expectations of a plan: conditions, and the times at which they must hold.
//!
//! Conditions are plain data, which the evaluator reads during the run.

use super::facts::CoversIncidents;
use crate::metrics::ExpectationKind;
use crate::metrics::definition::Better;
use crate::observation::condition::Condition;
use crate::observation::condition::ConditionEvaluation;
use crate::world::types::{FaultRef, StepRef};
use winstorm_base::{SimDuration, SimTime};

/// An expectation of a scenario: a named condition and when it must hold.
#[derive(Debug)]
pub struct ExpectPlan {
    /// The statement of the expectation, as written in the scenario. A number is added to one that
    /// repeats an earlier title.
    pub name: String,
    /// The times at which the condition must hold.
    pub kind: ExpectKind,
    /// The condition to evaluate.
    pub condition: Condition,
    /// The keyword of the condition, such as `lookup_success`.
    pub keyword: &'static str,
    /// The minimum number of lookups that a condition on lookups must evaluate. If fewer lookups
    /// are evaluated, the expectation fails regardless of their outcomes.
    pub lookups_min: Option<u64>,
}

impl ExpectPlan {
    /// Returns the name of the metric that the expectation tests, if it tests one.
    pub fn metric_name(&self) -> Option<String> {
        match &self.condition.evaluation {
            ConditionEvaluation::Metric(metric) => Some(metric.name.clone()),
            _ => None,
        }
    }

    /// Returns the name of the metric whose harm the expectation limits, unless it can also fail for
    /// too little harm.
    pub fn limited_metric(&self) -> Option<String> {
        let ExpectKind::Always(_) = self.kind else { return None };
        let ConditionEvaluation::Metric(metric) = &self.condition.evaluation else {
            return self.condition.facts.of::<CoversIncidents>().next()?.metric.clone();
        };
        let asks_for_harm = match metric.definition?.better {
            Better::Less => metric.limit.at_least.is_some(),
            Better::More => metric.limit.at_most.is_some(),
            Better::Neither => true,
        };
        (!asks_for_harm).then(|| metric.name.clone())
    }

    /// Returns `true` if only some run of a sweep has to reach the condition. A run that misses the
    /// condition is inconclusive for this expectation.
    pub fn is_for_some_run(&self) -> bool {
        matches!(self.kind, ExpectKind::ReachInSomeRun(_))
    }

    /// Returns the expectation's name as shown in reports.
    pub fn title(&self) -> String {
        self.kind.keyword().title(&self.name)
    }
}

impl ExpectKind {
    /// Returns the scenario keyword for this kind of expectation.
    pub fn keyword(&self) -> ExpectationKind {
        match self {
            ExpectKind::Never(_) => ExpectationKind::Never,
            ExpectKind::Always(_) => ExpectationKind::Always,
            ExpectKind::Goal { .. } => ExpectationKind::Goal,
            ExpectKind::Reach(_) => ExpectationKind::Reach,
            ExpectKind::ReachInSomeRun(_) => ExpectationKind::ReachInSomeRun,
        }
    }
}

/// The times at which a condition must hold.
#[derive(Clone, PartialEq, Debug)]
pub enum ExpectKind {
    /// The condition must not hold at any time in the period.
    Never(Period),
    /// The condition must hold throughout the period.
    Always(Period),
    /// The condition must hold by a deadline. The result is inconclusive if `after` never occurs or
    /// the run ends before the deadline.
    Goal {
        /// The moment from which the deadline is counted.
        after: Moment,
        /// The time by which the condition must hold, measured from the moment `after`.
        within: SimDuration,
        /// How long the condition must then hold continuously; `None` if an instant is enough.
        stays: Option<SimDuration>,
    },
    /// The condition must hold at least once in the period.
    Reach(Period),
    /// The condition must hold at least once in the period, in at least one run of a sweep.
    ReachInSomeRun(Period),
}

/// An interval of the run.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Period {
    /// The start of the interval.
    pub from: Moment,
    /// The end of the interval. If this moment never occurs, the interval lasts until the end of
    /// the run.
    pub until: Moment,
}

/// A point in a run, given as a time or relative to a fault or step.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Moment {
    /// A fixed simulation time.
    At(SimTime),
    /// The start of a fault, or of each occurrence if the fault repeats.
    FaultBegins(FaultRef),
    /// The end of a fault, or of its last occurrence if the fault repeats.
    FaultHeals(FaultRef),
    /// The time at which the last fault of the run ends.
    LastHeal,
    /// The time of a step.
    Step(StepRef),
}
