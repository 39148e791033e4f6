//! Lowers steps: what operators and users do, and when.

use super::PlanBuilder;
use crate::metrics::values::slug;
use crate::plan::step::StepPlan;
use crate::world::types::StepRef;
use winstorm_base::SimTime;
use winstorm_language::Keys;
use winstorm_language::check::has_key_or_misspelling;
use winstorm_language::document::{Entry, Table};
use winstorm_language::tables::{StepEntryKeys, WhenKey};

impl PlanBuilder<'_> {
    pub(super) fn steps(&mut self) {
        for (node, bundle) in self.expand_bundles(self.scenario.step) {
            let table = node.table().expect("bundles expand to tables");
            let keys = StepEntryKeys::read(table);
            let vocabulary = self.plugins.vocabulary();
            let is_given =
                |key| has_key_or_misspelling(vocabulary, table, key, StepEntryKeys::SPEC);
            if !is_given(StepEntryKeys::AT) && !is_given(WhenKey::WHEN) {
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
            let at = self.start(keys.at).or(trigger.as_ref().map(|_| SimTime::ZERO));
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
            let (Some(at), Some(what)) = (at, what) else {
                self.step_labels.entry(label).or_default();
                continue;
            };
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
                trigger,
                action: what.into(),
                background,
                bundle,
            };
            self.plan.steps.push(step);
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
        None => format!("{key} at {}", table.text(StepEntryKeys::AT).unwrap_or_default()),
    }
}
