//! Lowers steps: what operators and users do, and when.

use super::PlanBuilder;
use crate::metrics::values::slug;
use crate::plan::fault::FaultSchedule;
use crate::plan::step::StepPlan;
use crate::world::types::StepRef;
use std::ops::RangeInclusive;
use winstorm_base::figures::grouped;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::check::has_key_or_misspelling;
use winstorm_language::document::{Entry, Span, Table};
use winstorm_language::tables::{StepEntryKeys, StepRepetitionKeys, WhenKey};
use winstorm_language::{Keys, Spanned};

/// The most repetitions of steps that a run may be expected to have. Each is a line of the timeline.
const REPETITIONS_MAX: u64 = 100_000;

impl PlanBuilder<'_> {
    pub(super) fn steps(&mut self) {
        for (node, bundle) in self.expand_bundles(self.scenario.step) {
            let table = node.table().expect("bundles expand to tables");
            let keys = StepEntryKeys::read(table);
            let vocabulary = self.plugins.vocabulary();
            let is_given =
                |key| has_key_or_misspelling(vocabulary, table, key, StepEntryKeys::SPEC);
            if ![StepEntryKeys::AT, StepRepetitionKeys::EVERY, WhenKey::WHEN]
                .into_iter()
                .any(is_given)
            {
                let hint = match bundle {
                    Some(_) => "add `at` here, or next to `each_of` for all steps",
                    None => "add `at`, or `when` to wait for an event",
                };
                self.out.refuse_literal(node.start(), "this step has no time", hint);
            }
            let trigger = self.trigger(&keys.trigger);
            if trigger.is_some() {
                self.check_trigger_count(&node);
            }
            let default = trigger.as_ref().map(|_| FaultSchedule::At(SimTime::ZERO));
            let schedule = self.step_schedule(&keys).or(default);
            if action(table).is_none() {
                continue;
            }
            self.current_span = node.span;
            let what = self.read_first_keyword(table, |p| p.keywords.steps);
            let own_label = keys.name.label;
            let label = own_label.value.map_or_else(|| default_step_label(table), str::to_string);
            if let Some((other, node)) = self.find_similar_label(&label).zip(own_label.item()) {
                self.report_error(node.span, format!("the label `{other}` is already in use"));
            }
            let (Some(schedule), Some(what)) = (schedule, what) else {
                self.step_labels.entry(label).or_default();
                continue;
            };
            let at = schedule.earliest();
            let trigger = trigger.map(|trigger| (trigger, at));
            self.warn_if_never_on("step", what.performed_by.clone());
            let is_free = |this: &Self, label: &str| !this.step_labels.contains_key(label);
            let unique = if is_free(self, &label) {
                label
            } else {
                self.numbered_label("step", label, is_free)
            };
            self.plain_labels.insert(slug(&unique), unique.clone());
            self.step_labels.insert(unique.clone(), Some(StepRef(self.plan.steps.len() as u32)));
            let is_named = own_label.value.is_some();
            let background = keys.exemption.background;
            let step = StepPlan {
                label: unique,
                is_named,
                at,
                drawn_from: (schedule != FaultSchedule::At(at)).then_some(schedule),
                repeated_at: Vec::new(),
                trigger,
                action: what.into(),
                background,
                bundle,
            };
            self.plan.steps.push(step);
        }
    }

    /// Reads the times of a step. Returns `None` if they are missing or invalid.
    fn step_schedule(&mut self, keys: &StepEntryKeys<'_>) -> Option<FaultSchedule> {
        let StepRepetitionKeys { every, until } = keys.repetition;
        let once = match keys.at.value.clone().map(RangeInclusive::into_inner) {
            Some((low, high)) if low < high => {
                self.check_within_run(high, keys.at.span());
                Some(FaultSchedule::Between(low, high))
            }
            ends => {
                let value = ends.map(|(time, _)| time);
                self.start(Spanned { value, name: keys.at.name, entry: keys.at.entry })
                    .map(FaultSchedule::At)
            }
        };
        if let Some(time) = until.value {
            self.check_within_run(time, until.span());
        }
        if until.is_present() && !every.is_present() {
            self.out.refuse_literal(
                until.span(),
                "`until` requires `every`",
                "add `every`, or remove `until`",
            );
        }
        if let Some(span) = every.key_span()
            && keys.trigger.when.is_present()
        {
            let message = "a step that waits for an event cannot repeat";
            self.out.refuse_literal(span, message, "write one step for each value of `nth`");
        }
        let Some(schedule) = self.repeating_schedule(keys.at.value.clone(), every, until) else {
            return once;
        };
        // An interval of zero has been reported, as has the invalid duration for which the maximum stands.
        if every.value.is_some_and(|every| !every.low.is_zero())
            && self.plan.duration != SimDuration::MAX
        {
            self.count_repetitions(schedule, every.span());
        }
        Some(schedule)
    }

    /// Adds the repetitions of a step to those of the run, and reports the step that exceeds their limit.
    fn count_repetitions(&mut self, schedule: FaultSchedule, span: Span) {
        let earlier = self.repetition_count;
        self.repetition_count = earlier.saturating_add(schedule.expected_count(self.plan.duration));
        if earlier <= REPETITIONS_MAX && self.repetition_count > REPETITIONS_MAX {
            let message = format!(
                "with this interval, steps repeat {} times",
                grouped(self.repetition_count)
            );
            let hint = format!(
                "a run can have at most {} repetitions; use a workload for frequent activity",
                grouped(REPETITIONS_MAX)
            );
            self.out.refuse_literal(span, message, hint);
        }
    }
}

/// Returns the key-value pair that specifies what a step does. This is the first key other than
/// those that every step accepts, such as `at` and `label`.
fn action(table: &Table) -> Option<&Entry> {
    table.entries.iter().find(|e| !StepEntryKeys::SPEC.is_common_key(&e.key))
}

/// Derives a label from a step's keyword and time, such as `scavenge at 09:00`.
pub(crate) fn default_step_label(table: &Table) -> String {
    let key = action(table).map_or("step", |action| &action.key);
    match table.get(WhenKey::WHEN) {
        Some(_) => key.to_string(),
        None if let Some(every) = table.text(StepRepetitionKeys::EVERY) => {
            format!("{key} every {every}")
        }
        None => format!("{key} at {}", table.text(StepEntryKeys::AT).unwrap_or_default()),
    }
}
