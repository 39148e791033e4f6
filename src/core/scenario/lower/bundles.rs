//! Expands entries that contain several faults or steps (`each_of`). Each member becomes a fault or
//! step of the plan, with the label, and therefore the random stream, that it would have as a
//! separate entry.

use super::PlanBuilder;
use super::plan_builder::tables_in;
use crate::plan::scenario_plan::Plan;
use crate::world::types::{BundlePlan, BundleRef};
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Entry, Item, Table, Toml};
use winstorm_language::tables::{BackgroundKey, EACH_OF, FaultKeys};
use winstorm_language::{Keys, Spanned};

/// Returns `true` if `entry` is a timing key, such as `at` or `lasts`. When such a key is written
/// next to `each_of`, it applies to every listed fault or step that does not set the key itself.
fn is_shared(entry: &Entry) -> bool {
    FaultKeys::KEYS.iter().any(|key| key.name == entry.key && key.name != FaultKeys::LABEL)
}

impl PlanBuilder<'_> {
    /// Returns the entries of `list`, which holds the scenario's faults or its steps.
    ///
    /// An entry with an `each_of` key is a bundle of several faults or steps, and is replaced by
    /// its members. Each member is returned with a reference to its bundle, and every other entry
    /// with `None`.
    pub(super) fn expand_bundles(
        &mut self,
        list: Spanned<'_, &[Item]>,
    ) -> Vec<(Item, Option<BundleRef>)> {
        let key = list.name;
        let mut all = Vec::new();
        for node in tables_in(list) {
            let table = node.keys();
            let Some(each) = table.get(EACH_OF) else {
                all.push((node.clone(), None));
                continue;
            };
            let bundle = BundleRef(self.plan.bundles.len() as u32);
            let label = table.text(FaultKeys::LABEL).unwrap_or_default().to_string();
            let background = BackgroundKey::read(table).background;
            self.plan.bundles.push(BundlePlan { label, background });
            let parts = || each.items().iter().filter_map(Item::table);
            if each.items().is_empty() {
                self.report_error(each.span, format!("`each_of` must contain at least one {key}"));
            }
            for entry in table.entries.iter().filter(|e| is_shared(e)) {
                if parts().next().is_some() && !parts().any(|part| inherits(part, table, entry)) {
                    let message = format!("`{}` applies to none of these {key}s", entry.key);
                    let repeats = parts().any(|part| part.get(FaultKeys::EVERY).is_some());
                    let why = match entry.key.as_str() {
                        "until" if !repeats => "none of them repeats; add `every`",
                        _ => "each of them overrides this key",
                    };
                    self.out.refuse_literal(entry.key_span, message, why);
                }
            }
            all.extend(bundle_members(table).map(|part| (part, Some(bundle))));
        }
        all
    }

    /// Derives the missing labels of bundles, once the labels of their members are known. Reports
    /// an explicit label that is already in use.
    pub(super) fn name_bundles(&mut self) {
        let entries = tables_in(self.scenario.fault).chain(tables_in(self.scenario.step));
        let bundles = entries.map(Item::keys).filter(|table| table.get(EACH_OF).is_some());
        for (index, table) in bundles.enumerate() {
            let given = table.get(FaultKeys::LABEL);
            let label = match given {
                Some(_) => self.plan.bundles[index].label.clone(),
                None => default_label(&self.plan, BundleRef(index as u32)),
            };
            let taken = self.plan.bundles[..index].iter().any(|other| other.label == label)
                || self.fault_labels.contains_key(&label)
                || self.step_labels.contains_key(&label);
            if taken && let Some(node) = given {
                let message = format!("the label `{label}` is already in use");
                self.out.refuse(node.span, message, "choose another label");
            }
            self.plan.bundles[index].label = label;
        }
    }

    /// Reports an error because `node` uses the label of a bundle to specify a point in time. A
    /// bundle has no single time, since each of its faults or steps has its own.
    pub(super) fn report_bundle_as_moment(&mut self, bundle: usize, label: &str, node: &Item) {
        let parts = self.plan.parts_of(BundleRef(bundle as u32));
        let message = format!("`{label}` names several entries, each with its own time");
        let diagnostic =
            Diagnostic::new(node.span, message).hint("name one of the entries, or write a time");
        self.out.add(diagnostic.note(format!("labels: {}", parts.join(", "))));
    }
}

/// Expands an entry with `each_of` into a standalone entry for each member.
pub fn bundle_members(whole: &Table) -> impl Iterator<Item = Item> {
    whole.items(EACH_OF).iter().filter_map(move |item| {
        let part = item.table()?;
        let taken = whole.entries.iter().filter(|e| is_shared(e) && inherits(part, whole, e));
        let entries = part.entries.iter().chain(taken).cloned().collect();
        Some(Item { span: item.span, value: Toml::Table(Table { entries }) })
    })
}

/// Returns `true` if `part` inherits the timing key `shared` from its parent entry `whole`. `part`
/// is a member of the `each_of` list in `whole`.
fn inherits(part: &Table, whole: &Table, shared: &Entry) -> bool {
    let has = |key| part.get(key).is_some();
    match shared.key.as_str() {
        key if has(key) => false,
        FaultKeys::AT => !has(FaultKeys::BETWEEN),
        FaultKeys::BETWEEN => !has(FaultKeys::AT),
        FaultKeys::UNTIL => has(FaultKeys::EVERY) || whole.get(FaultKeys::EVERY).is_some(),
        _ => true,
    }
}

fn default_label(plan: &Plan, bundle: BundleRef) -> String {
    match plan.parts_of(bundle)[..] {
        [] => String::new(),
        [one] => format!("only {one}"),
        [first, ref rest @ ..] => format!("{first} and {} more", rest.len()),
    }
}
