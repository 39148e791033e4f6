//! Lowers faults: what fails, when, and for how long.

use super::PlanBuilder;
use crate::check::has_key_or_misspelling;
use crate::diagnose::{Basis, Diagnostic};
use crate::document::{Item, Table, Toml};
use crate::fault::{FaultPlan, FaultSchedule};
use crate::grammar::Vocabulary;
use crate::language::{FAULT, Kind, tables_of};
use crate::metrics::values::slug;
use crate::types::FaultRef;
use crate::values;
use crate::{Fault, Trigger};
use winstorm_base::SimTime;

impl PlanBuilder<'_> {
    pub(super) fn faults(&mut self) {
        for (node, bundle) in self.expand_bundles("fault") {
            let table = node.table().expect("bundles expand to tables");
            self.current_span = node.span;
            let what = self.read_first_keyword(table, |p| p.keywords.faults);
            let trigger = self.fault_trigger(&node, table, what.as_ref());
            // A fault that is invalid may have been meant to wait for a message.
            let waits = table.get("when").is_some()
                || trigger.is_some()
                || what.is_none() && has_nth(table);
            let schedule = self.schedule(&node, table, waits);
            let lasts = table.parse("lasts", values::range);
            if let (Some(lasts), Some(node)) = (lasts, table.get("lasts")) {
                if lasts.high.is_zero() {
                    self.out.refuse_literal(
                        node.span,
                        "`lasts` is zero",
                        "write a longer duration",
                    );
                }
                self.check_duration_fits_run(lasts.low, node);
                let begins = match schedule {
                    Some(FaultSchedule::At(at) | FaultSchedule::Between(at, _)) => at,
                    _ => SimTime::ZERO,
                };
                let end = SimTime::ZERO + self.plan.duration;
                if begins < end && begins + lasts.low > end && lasts.low <= self.plan.duration {
                    let heals = begins + lasts.low;
                    let warning =
                        Diagnostic::new(node.span, "this fault lasts beyond the end of the run");
                    self.out
                        .warn(warning.hint(format!("it would heal at {heals} at the earliest")));
                }
            }
            let family = self.family(table);
            let made = default_label(self.plugins.vocabulary(), table);
            let label = table.text("label").map(str::to_string).unwrap_or(made);
            let (Some(mut what), Some(schedule)) = (what, schedule) else {
                // Register the label anyway, so that an `after` that refers to it causes no second
                // error.
                self.fault_labels.entry(label).or_default();
                continue;
            };
            if what.trigger.is_some() && lasts.is_some() {
                what.description += ", as is each later one";
            }
            self.check_image_time(what.image_at, &schedule, table);
            let label = self.unique_label(label, table);
            self.plain_labels.insert(slug(&label), label.clone());
            self.fault_labels.insert(label.clone(), Some(FaultRef(self.plan.faults.len() as u32)));
            let background = table.text("background").map(str::to_string);
            let has_own_label = table.get("label").is_some();
            let fault = FaultPlan {
                label,
                has_own_label,
                what,
                family,
                schedule,
                trigger,
                lasts,
                background,
                bundle,
            };
            self.plan.faults.push(fault);
        }
    }

    /// Reports an error if the fault in `table` can begin before its `image` has been taken.
    fn check_image_time(
        &mut self,
        image: Option<SimTime>,
        schedule: &FaultSchedule,
        table: &Table,
    ) {
        use FaultSchedule::{At, Between, Every};
        let (At(first) | Between(first, _) | Every { first, .. }) = *schedule;
        if image.is_some_and(|image| image >= first) {
            let message = "the image must be taken before the fault begins";
            let hint = format!("the fault can begin at {first}");
            self.out.refuse(table.inner("restore").span("image"), message, hint);
        }
    }

    /// Returns whether a fault of the file is missing from the plan because it has an error.
    pub(super) fn has_invalid_faults(&self) -> bool {
        self.fault_labels.values().any(Option::is_none)
    }

    /// Makes a fault's label unique by appending a number if necessary.
    ///
    /// Labels are compared as they appear in metric names, which ignore case and punctuation. If a
    /// duplicate label was written in the scenario rather than generated, an error is also
    /// reported.
    fn unique_label(&mut self, label: String, table: &Table) -> String {
        let node = table.get("label");
        if let Some(node) = node.filter(|_| slug(&label).is_empty()) {
            let message = "a label must contain a letter or a digit";
            self.out.refuse_literal(node.span, message, "metrics are named after the label");
        }
        let Some(existing) = self.find_similar_label(&label) else { return label };
        if let Some(node) = node {
            let hint = match existing == label {
                true => "choose another label".to_string(),
                false => {
                    format!(
                        "both would be `{}` in metric names; choose another label",
                        slug(&label)
                    )
                }
            };
            self.out.refuse_literal(
                node.span,
                format!("the label `{existing}` is already in use"),
                hint,
            );
        }
        self.numbered_label("fault", label, |this, it| this.find_similar_label(it).is_none())
    }

    /// Returns the existing fault or step label that equals `label`, ignoring case and punctuation.
    pub(super) fn find_similar_label(&self, label: &str) -> Option<String> {
        let same = self.fault_labels.contains_key(label) || self.step_labels.contains_key(label);
        same.then(|| label.to_string()).or_else(|| self.plain_labels.get(&slug(label)).cloned())
    }

    /// Returns the trigger of a fault: its `when` key, or the message that the fault intercepts.
    fn fault_trigger(
        &mut self,
        node: &Item,
        table: &Table,
        what: Option<&Fault>,
    ) -> Option<Trigger> {
        let (written, own) = (self.trigger(table), what.and_then(|it| it.trigger.clone()));
        if let Some(span) = table.key_span("when").filter(|_| own.is_some()) {
            let hint = "remove `nth` to affect every matching message while the fault lasts";
            self.out.refuse_literal(span, "a fault cannot have both `when` and `nth`", hint);
        }
        let trigger = written.or(own)?;
        if let Some(span) = table.key_span("every") {
            let message = "a fault that waits for an event cannot repeat";
            self.out.refuse_literal(span, message, "write one fault for each value of `nth`");
        }
        self.check_trigger_count(node);
        Some(trigger)
    }

    /// Reads the times at which a fault begins or, if it `waits` for an event, begins to wait.
    fn schedule(&mut self, node: &Item, table: &Table, waits: bool) -> Option<FaultSchedule> {
        let at = self.legacy_start(table, "at");
        let at_range = table.get("at").filter(|it| it.text().is_some_and(|it| it.contains("..")));
        let start_range = table.get("between").or(at_range);
        let between = start_range.and_then(|n| {
            let range = n.parse(values::time_range)?;
            self.check_within_run(range.1, n.span);
            Some(range)
        });
        let every = table.parse("every", values::range);
        let until = self.time(table, "until");
        if let (Some(first), Some(second)) = (table.get("at"), table.get("between")) {
            let span = first.span.max(second.span);
            self.out.refuse_literal(
                span,
                "a fault cannot have both `at` and `between`",
                "remove one of them",
            );
        }
        if let (Some(until_node), None) = (table.get("until"), table.get("every")) {
            self.out.refuse_literal(
                until_node.span,
                "`until` requires `every`",
                "use `lasts` instead",
            );
        }
        if let (Some(node), Some(every)) = (table.get("every"), every) {
            if let Some(range) = start_range {
                let message = "a repeating fault cannot start within a range of times";
                let hint = "give `at` one time, and write `until` for the end of the repetition";
                self.out.refuse_literal(range.span, message, hint);
            }
            if every.low.is_zero() {
                self.out.refuse_literal(
                    node.span,
                    "`every` must be greater than zero",
                    "write a longer interval",
                );
            }
            let first = at.unwrap_or(SimTime::ZERO + every.low);
            let until = until.unwrap_or(SimTime::ZERO + self.plan.duration);
            if until <= first {
                let span = table.get("until").unwrap_or(node).span;
                let message = "the repetition ends before it starts";
                self.out.refuse_literal(
                    span,
                    message,
                    format!("the first occurrence is at {first}"),
                );
            }
            return Some(FaultSchedule::Every { first, every, until });
        }
        if let Some((low, high)) = between {
            return Some(FaultSchedule::Between(low, high));
        }
        let is_given = |key| has_key_or_misspelling(self.plugins.vocabulary(), table, key, &FAULT);
        if waits && table.get("at").is_none() {
            return Some(FaultSchedule::At(SimTime::ZERO));
        }
        if !["at", "between", "every", "when"].into_iter().any(is_given) {
            let note = "write at = \"09:00\", between = \"09:00..17:00\", every = \"2h\" or a trigger in `when`";
            let error = Diagnostic::new(node.start(), "this fault has no start time");
            self.out.add(error.note(note).based_on(Basis::Literal));
        }
        Some(FaultSchedule::At(at?))
    }
}

fn has_nth(fault: &Table) -> bool {
    fault.entries.iter().any(|entry| entry.node.keys().get("nth").is_some())
}

/// Derives a label from a fault's keyword and target, such as `power_cut wins-a`.
pub(crate) fn default_label(vocabulary: &Vocabulary, table: &Table) -> String {
    let Some(entry) = table.entries.iter().find(|e| !FAULT.is_common_key(&e.key)) else {
        return "fault".to_string();
    };
    let texts = |node: &Item| -> String {
        let texts = node.items().iter().map(|n| match &n.value {
            Toml::List(items) => items.iter().filter_map(Item::text).collect::<Vec<_>>().join("+"),
            _ => n.text().unwrap_or_default().to_string(),
        });
        texts.collect::<Vec<_>>().join(" ")
    };
    let target = match entry.node.table() {
        None => texts(&entry.node),
        Some(inner) => {
            // Use only the keys whose values are names.
            let tables =
                FAULT.find(vocabulary, &entry.key).into_iter().flat_map(|key| tables_of(&key.kind));
            let keys = tables.flat_map(|table| table.keys);
            let keys = keys.filter(|key| {
                matches!(key.kind, Kind::Hosts | Kind::Ref(_) | Kind::Refs(_) | Kind::Text)
            });
            let there = keys.filter_map(|key| inner.get(key.name));
            there.map(texts).collect::<Vec<_>>().join(" ")
        }
    };
    format!("{} {target}", entry.key).trim().to_string()
}
