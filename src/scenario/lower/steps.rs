//! Lowers steps: what operators and users do, and when.

use super::PlanBuilder;
use crate::check::has_key_or_misspelling;
use crate::document::{Entry, Table};
use crate::language::STEP;
use crate::metrics::values::slug;
use crate::step::StepPlan;
use crate::types::StepRef;
use winstorm_base::SimTime;

impl PlanBuilder<'_> {
    pub(super) fn steps(&mut self) {
        for (node, bundle) in self.expand_bundles("step") {
            let table = node.table().expect("bundles expand to tables");
            let is_given =
                |key| has_key_or_misspelling(self.plugins.vocabulary(), table, key, &STEP);
            if !["at", "when"].into_iter().any(is_given) {
                let hint = match bundle {
                    Some(_) => "add `at` here, or next to `each_of` for all steps",
                    None => "add `at`, or `when` to wait for an event",
                };
                self.out.refuse_literal(node.start(), "this step has no time", hint);
            }
            let trigger = self.trigger(table);
            if trigger.is_some() {
                self.check_trigger_count(&node);
            }
            let at = self.legacy_start(table, "at").or(trigger.as_ref().map(|_| SimTime::ZERO));
            if action(table).is_none() {
                continue;
            }
            self.current_span = node.span;
            let what = self.read_first_keyword(table, |p| p.keywords.steps);
            let label =
                table.text("label").map_or_else(|| default_step_label(table), str::to_string);
            if let Some((other, node)) = self.find_similar_label(&label).zip(table.get("label")) {
                self.report_error(node.span, format!("the label `{other}` is already in use"));
            }
            let (Some(at), Some(what)) = (at, what) else {
                self.step_labels.entry(label).or_default();
                continue;
            };
            let trigger = trigger.map(|it| (it, at));
            self.warn_if_never_on("step", what.performed_by.clone());
            let is_free = |this: &Self, label: &str| !this.step_labels.contains_key(label);
            let unique = match is_free(self, &label) {
                true => label,
                false => self.numbered_label("step", label, is_free),
            };
            self.plain_labels.insert(slug(&unique), unique.clone());
            self.step_labels.insert(unique.clone(), Some(StepRef(self.plan.steps.len() as u32)));
            let is_named = table.text("label").is_some();
            let background = table.text("background").map(str::to_string);
            let step =
                StepPlan { label: unique, is_named, at, trigger, action: what, background, bundle };
            self.plan.steps.push(step);
        }
    }
}

/// Returns the key-value pair that specifies what a step does. This is the first key other than
/// those that every step accepts, such as `at` and `label`.
fn action(table: &Table) -> Option<&Entry> {
    table.entries.iter().find(|e| !STEP.is_common_key(&e.key))
}

/// Derives a label from a step's keyword and time, such as `scavenge at 09:00`.
pub(crate) fn default_step_label(table: &Table) -> String {
    let key = action(table).map_or("step", |action| &action.key);
    match table.get("when") {
        Some(_) => key.to_string(),
        None => format!("{key} at {}", table.text("at").unwrap_or_default()),
    }
}
