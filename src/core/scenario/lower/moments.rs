//! Lowers the moments that expectations refer to: a time, the start or end of a fault, or a step. A
//! moment that never occurs, or occurs too late for anything to be evaluated, is an error.

use super::PlanBuilder;
use crate::plan::entry::EntryRef;
use crate::plan::expectation::Moment;
use crate::plan::fault::{FaultPlan, FaultSchedule};
use crate::plan::scenario_plan::Plan;
use crate::world::types::{DurationRange, FaultRef};
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::diagnose::{Basis, Diagnostic, nearest};
use winstorm_language::document::Item;
use winstorm_language::values;

/// The earliest and latest times of a moment that a scenario refers to, such as the start of a
/// fault.
#[derive(Copy, Clone, Debug)]
pub(super) struct TimeBounds {
    /// The earliest possible time.
    pub earliest: SimTime,
    /// The latest possible time.
    pub latest: SimTime,
    /// Whether the moment occurs repeatedly.
    pub repeats: bool,
}

impl TimeBounds {
    fn at(time: SimTime) -> TimeBounds {
        TimeBounds { earliest: time, latest: time, repeats: false }
    }
}

impl Plan {
    /// Returns the latest time at which `moment` can occur, or `None` if that is not known before the run.
    pub fn latest_time_of(&self, moment: Moment) -> Option<SimTime> {
        self.time_bounds(moment).filter(|bounds| !bounds.repeats).map(|bounds| bounds.latest)
    }

    /// Returns the earliest and latest times at which `moment` can occur, or `None` if they cannot
    /// be determined before the run.
    pub(super) fn time_bounds(&self, moment: Moment) -> Option<TimeBounds> {
        let fault = |fault: FaultRef| &self.faults[fault.index()];
        let waits = |entry| self.trigger_of(entry).is_some();
        match moment {
            Moment::At(time) => Some(TimeBounds::at(time)),
            Moment::Step(step) if waits(EntryRef::Step(step)) => None,
            Moment::FaultBegins(f) | Moment::FaultHeals(f) if waits(EntryRef::Fault(f)) => None,
            Moment::LastHeal
                if self
                    .faults
                    .iter()
                    .any(|fault| fault.trigger.is_some() && !fault.is_manual()) =>
            {
                None
            }
            Moment::Step(step) => Some(begin(self.steps[step.index()].schedule())),
            Moment::FaultBegins(f) => Some(begin(fault(f).schedule)),
            Moment::FaultHeals(f) => end(fault(f)),
            Moment::LastHeal => {
                let ends = self.faults.iter().filter(|fault| !fault.is_manual()).filter_map(end);
                ends.reduce(|a, b| TimeBounds {
                    earliest: a.earliest.max(b.earliest),
                    latest: a.latest.max(b.latest),
                    ..a
                })
            }
        }
    }
}

impl PlanBuilder<'_> {
    /// Checks that a goal's deadline, which is `length` after the moment `after`, falls within the
    /// run. A goal with a later deadline cannot be evaluated.
    ///
    /// Reports an error if the deadline is after the end of every run, and a warning if this
    /// depends on random timing.
    pub(super) fn check_deadline(&mut self, after: Moment, length: SimDuration, node: &Item) {
        let Some(when) = self.plan.time_bounds(after) else { return };
        // The time of such a goal runs from when the removal is complete, which is tracked only once.
        if let Moment::Step(step) = after
            && when.repeats
            && self.plan.steps[step.index()].action.has_completion_check()
        {
            let message = "a goal cannot follow a repeating step that removes or stops something";
            self.out.refuse_literal(node.span, message, "write a step and a goal for each time");
        }
        let end = SimTime::ZERO + self.plan.duration;
        let deadline = when.earliest + length;
        if deadline > end {
            let message = format!("the deadline, {deadline}, is after the end of the run");
            let error = Diagnostic::new(node.span, message).hint(format!("the run ends at {end}"));
            // A deadline after a time beyond the end only repeats the error about that time.
            let basis = if when.earliest < end { Basis::Literal } else { Basis::Nearby };
            self.out.add(error.based_on(basis));
        } else if when.latest + length > end && !when.repeats {
            let latest = when.latest + length;
            let message =
                format!("the deadline can be as late as {latest}, after the end of the run");
            let hint = "the expectation is inconclusive in such a run";
            self.out.warn(Diagnostic::new(node.span, message).hint(hint));
        }
    }

    /// Parses a moment: `heal`, `heal of LABEL`, a label, the name of a boot storm, or a time.
    pub(super) fn moment(&mut self, node: &Item) -> Option<Moment> {
        let text = node.text()?.trim();
        if let ("heal", Some(swarm)) = (text, &self.plan.swarm) {
            return Some(Moment::At(swarm.heal_at));
        }
        if text == "heal" {
            let any =
                self.plan.faults.iter().any(|fault| fault.length().is_some() && !fault.is_manual());
            if !any && !self.has_invalid_faults() {
                let diagnostic = Diagnostic::new(node.span, "no fault in this scenario ever heals");
                self.out.add(diagnostic.hint("add `lasts` to a fault").based_on(Basis::Faults));
            }
            return Some(Moment::LastHeal);
        }
        let label = text.strip_prefix("heal of ").unwrap_or(text).trim();
        if let Some(bundle) = self.plan.bundles.iter().position(|bundle| bundle.label == label) {
            self.report_bundle_as_moment(bundle, label, node);
            return None;
        }
        if let Some(label) = text.strip_prefix("heal of ") {
            return self.heal_of(label.trim(), node);
        }
        if let Some(&fault) = self.fault_labels.get(text) {
            return fault.map(Moment::FaultBegins);
        }
        if let Some(&step) = self.step_labels.get(text) {
            return step.map(Moment::Step);
        }
        if let Some(storm) = self.plan.storms().find(|storm| storm.name == text) {
            return Some(Moment::At(storm.from));
        }
        let time = values::time(text).map_err(|_| self.unknown_moment(text, node)).ok()?;
        self.check_within_run(time, node.span);
        Some(Moment::At(time))
    }

    fn heal_of(&mut self, label: &str, node: &Item) -> Option<Moment> {
        let Some(&fault) = self.fault_labels.get(label) else {
            self.unknown_moment(label, node);
            return None;
        };
        if self.plan.faults[fault?.index()].length().is_none() {
            let message = format!("the fault `{label}` never heals");
            self.out.refuse(node.span, message, "add `lasts` to the fault");
        }
        fault.map(Moment::FaultHeals)
    }

    fn unknown_moment(&mut self, text: &str, node: &Item) {
        let storms = Vec::from_iter(self.plan.storms().map(|storm| storm.name));
        let labels: Vec<&str> = self
            .fault_labels
            .keys()
            .chain(self.step_labels.keys())
            .chain(&storms)
            .map(String::as_str)
            .collect();
        let diagnostic = Diagnostic::new(node.span, format!("unknown time or label `{text}`"));
        let diagnostic = diagnostic.suggest(nearest(text, labels.iter().copied().chain(["heal"])));
        let known = if labels.is_empty() {
            "the scenario has no faults or steps".to_string()
        } else {
            format!("labels: {}", labels.join(", "))
        };
        let syntax = "write a time, a label, \"heal\" or \"heal of LABEL\"";
        self.out.add(diagnostic.help(syntax).note(known));
    }
}

fn begin(schedule: FaultSchedule) -> TimeBounds {
    match schedule {
        FaultSchedule::At(time) => TimeBounds::at(time),
        FaultSchedule::Between(earliest, latest) => TimeBounds { earliest, latest, repeats: false },
        FaultSchedule::Every { first, until, .. } => {
            TimeBounds { earliest: first, latest: until, repeats: true }
        }
    }
}

/// Returns the bounds on the last end of `fault`, or `None` if it never heals.
fn end(fault: &FaultPlan) -> Option<TimeBounds> {
    let DurationRange { low, high } = fault.length()?;
    let latest = fault.schedule.latest();
    let earliest = match fault.schedule {
        // The last occurrence starts before `until`, and at most one interval before it.
        FaultSchedule::Every { first, every, until, .. } if latest == until => {
            until.saturating_sub(every.high + SimDuration(1)).max(first)
        }
        FaultSchedule::Every { .. } => latest,
        once => once.earliest(),
    };
    Some(TimeBounds { earliest: earliest + low, latest: latest + high, repeats: false })
}
