//! Lowers faults: what fails, when, and for how long.
//!
//! Every part of a fault is read even if another part is invalid, so that one pass reports all
//! errors. A fault without a valid keyword or start time stays out of the plan, but its label stays
//! defined. The order of the checks matters, because `loading::cascading_errors` drops an error
//! that may follow from an earlier one.

use super::PlanBuilder;
use crate::metrics::values::slug;
use crate::plan::fault::{Fault, FaultPlan, FaultSchedule};
use crate::plan::trigger::Trigger;
use crate::world::types::{DurationRange, FaultRef};
use std::ops::RangeInclusive;
use winstorm_base::figures::grouped;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::check::has_key_or_misspelling;
use winstorm_language::diagnose::{Basis, Diagnostic};
use winstorm_language::document::{Item, Table, Toml, write_value};
use winstorm_language::grammar::{Kind, Vocabulary};
use winstorm_language::tables::{FaultEntryKeys, FaultKeys, TriggerKeys, WhenKey, tables_of};
use winstorm_language::{Keys, Spanned, values};

/// The most occurrences of faults that a run may be expected to have. An event has 24 bits for the
/// number of its occurrence, and half of that range is left for random intervals that turn out short.
const OCCURRENCES_MAX: u64 = 8_000_000;
const _: () = assert!(2 * OCCURRENCES_MAX <= winstorm_sim::kind::INDEX as u64);

/// The action at the time for which a fault is scheduled.
#[derive(Copy, Clone, PartialEq)]
enum Onset {
    /// The fault begins. The scenario must give the time.
    Immediate,
    /// The fault begins to wait for an event. The time defaults to the start of the run.
    OnEvent,
}

/// The keyword of the fault whose image must precede it.
pub(crate) const RESTORE_KEYWORD: &str = "restore";

impl PlanBuilder<'_> {
    /// Adds the faults to the plan in file order, with each bundle expanded into its members.
    pub(super) fn faults(&mut self) {
        for (node, bundle) in self.expand_bundles(self.scenario.fault) {
            let table = node.table().expect("bundles expand to tables");
            let FaultEntryKeys { fault: keys, exemption, .. } = FaultEntryKeys::read(table);
            self.current_span = node.span;
            let what = self.read_first_keyword(table, |plugin| plugin.keywords.faults);
            let trigger = self.fault_trigger(&node, &keys, what.as_ref());
            // A fault that is invalid may have been meant to wait for a message.
            let may_wait = what.is_none() && has_nth(table);
            let waits = keys.trigger.when.is_present() || trigger.is_some() || may_wait;
            let onset = if waits { Onset::OnEvent } else { Onset::Immediate };
            let schedule = self.schedule(&node, &keys, onset);
            let lasts = keys.lasts.value;
            self.check_length(&keys, schedule.as_ref());
            let family = self.family(table, &keys);
            let derived_label = default_label(self.plugins.vocabulary(), table);
            let label = keys.label.value.map(str::to_string).unwrap_or(derived_label);
            let (Some(mut what), Some(schedule)) = (what, schedule) else {
                // Register the label anyway, so that an `after` that refers to it causes no second
                // error.
                self.fault_labels.entry(label).or_default();
                continue;
            };
            if what.trigger.is_some() && lasts.is_some() {
                what.description += ", as is each later one";
            }
            let mut source = table.clone();
            source.entries.retain(|entry| entry.key != FaultKeys::LASTS);
            what.source = write_value(&Item { value: Toml::Table(source), span: node.span });
            self.check_image_time(what.image_at, &schedule, table);
            let label = self.unique_label(label, keys.label.item());
            self.plain_labels.insert(slug(&label), label.clone());
            self.fault_labels.insert(label.clone(), Some(FaultRef(self.plan.faults.len() as u32)));
            let has_own_label = keys.label.is_present();
            let fault = FaultPlan {
                label,
                has_own_label,
                what: what.into(),
                family,
                schedule,
                trigger,
                lasts,
                background: exemption.background,
                bundle,
            };
            let occurrences = fault.schedule.expected_count(self.plan.duration);
            self.occurrence_count = self.occurrence_count.saturating_add(occurrences);
            self.plan.faults.push(fault);
        }
    }

    /// Checks that the `lasts` of a fault is not zero and fits into the run.
    fn check_length(&mut self, keys: &FaultKeys<'_>, schedule: Option<&FaultSchedule>) {
        let Some(lasts) = keys.lasts.value else { return };
        let span = keys.lasts.span();
        if lasts.high.is_zero() {
            self.out.refuse_literal(span, "`lasts` is zero", "write a longer duration");
        }
        self.check_duration_fits_run(lasts.low, span);
        let begins = match schedule {
            Some(FaultSchedule::At(at) | FaultSchedule::Between(at, _)) => *at,
            _ => SimTime::ZERO,
        };
        let end = SimTime::ZERO + self.plan.duration;
        // A start or a length that exceeds the run on its own has been reported as an error.
        if begins >= end || lasts.low > self.plan.duration {
            return;
        }
        let heals = begins + lasts.low;
        if heals > end {
            let warning = Diagnostic::new(span, "this fault lasts beyond the end of the run");
            self.out.warn(warning.hint(format!("it would heal at {heals} at the earliest")));
        }
    }

    /// Reports an error if the fault in `table` can begin before its `image` has been taken.
    fn check_image_time(
        &mut self,
        image: Option<SimTime>,
        schedule: &FaultSchedule,
        table: &Table,
    ) {
        let first = schedule.earliest();
        if image.is_some_and(|image| image >= first) {
            let message = "the image must be taken before the fault begins";
            let hint = format!("the fault can begin at {first}");
            self.out.refuse(table.inner(RESTORE_KEYWORD).span(RestoreKeys::IMAGE), message, hint);
        }
    }

    /// Returns whether a fault of the file is missing from the plan because it has an error.
    pub(super) fn has_invalid_faults(&self) -> bool {
        self.fault_labels.values().any(Option::is_none)
    }

    /// Makes a fault's label unique by appending a number if necessary.
    ///
    /// Labels are compared as they appear in metric names, which ignore case and punctuation. If a
    /// duplicate label was written at `node` rather than generated, an error is also
    /// reported.
    fn unique_label(&mut self, label: String, node: Option<&Item>) -> String {
        if let Some(node) = node
            && slug(&label).is_empty()
        {
            let message = "a label must contain a letter or a digit";
            self.out.refuse_literal(node.span, message, "metrics are named after the label");
        }
        let Some(existing) = self.find_similar_label(&label) else { return label };
        if let Some(node) = node {
            let hint = if existing == label {
                "choose another label".to_string()
            } else {
                format!("both would be `{}` in metric names; choose another label", slug(&label))
            };
            self.out.refuse_literal(
                node.span,
                format!("the label `{existing}` is already in use"),
                hint,
            );
        }
        self.numbered_label("fault", label, |this, label| this.find_similar_label(label).is_none())
    }

    /// Returns the existing fault or step label that equals `label`, ignoring case and punctuation.
    pub(super) fn find_similar_label(&self, label: &str) -> Option<String> {
        if self.fault_labels.contains_key(label) || self.step_labels.contains_key(label) {
            return Some(label.to_string());
        }
        self.plain_labels.get(&slug(label)).cloned()
    }

    /// Returns the trigger of a fault: its `when` key, or the message that the fault intercepts.
    fn fault_trigger(
        &mut self,
        node: &Item,
        keys: &FaultKeys<'_>,
        what: Option<&Fault>,
    ) -> Option<Trigger> {
        let written = self.trigger(&keys.trigger);
        let intercepted = what.and_then(|fault| fault.trigger.clone());
        if let Some(span) = keys.trigger.when.key_span()
            && intercepted.is_some()
        {
            let hint = "remove `nth` to affect every matching message while the fault lasts";
            self.out.refuse_literal(span, "a fault cannot have both `when` and `nth`", hint);
        }
        let trigger = written.or(intercepted)?;
        if let Some(span) = keys.every.key_span() {
            let message = "a fault that waits for an event cannot repeat";
            self.out.refuse_literal(span, message, "write one fault for each value of `nth`");
        }
        self.check_trigger_count(node);
        Some(trigger)
    }

    /// Reads the times for which a fault is scheduled. Returns `None` if the start time is missing or
    /// invalid.
    fn schedule(
        &mut self,
        node: &Item,
        keys: &FaultKeys<'_>,
        onset: Onset,
    ) -> Option<FaultSchedule> {
        // `at` is either one time, or a range that means the same as `between`.
        let at_text = keys.at.item().and_then(Item::text);
        let time = at_text.and_then(|text| values::time(text).ok());
        let at = self.start(Spanned { value: time, name: keys.at.name, entry: keys.at.entry });
        let at_is_range = at_text.is_some_and(|text| text.contains(".."));
        let between =
            if at_is_range && !keys.between.is_present() { &keys.at } else { &keys.between };
        if let Some(range) = &between.value {
            self.check_within_run(*range.end(), between.span());
        }
        if let Some(until) = keys.until.value {
            self.check_within_run(until, keys.until.span());
        }
        self.check_schedule_keys(keys);

        let first = between.value.clone().or(at.map(|at| at..=at));
        if let Some(schedule) = self.repeating_schedule(first, keys.every, keys.until) {
            self.check_occurrence_count(schedule, keys);
            return Some(schedule);
        }
        if let Some(range) = &between.value {
            return Some(FaultSchedule::Between(*range.start(), *range.end()));
        }
        if onset == Onset::OnEvent && !keys.at.is_present() {
            return Some(FaultSchedule::At(SimTime::ZERO));
        }
        self.require_start_key(node);
        at.map(FaultSchedule::At)
    }

    /// Reports the keys of a schedule that exclude or require each other.
    fn check_schedule_keys(&mut self, keys: &FaultKeys<'_>) {
        if let (Some(at), Some(between)) = (keys.at.item(), keys.between.item()) {
            let message = "a fault cannot have both `at` and `between`";
            self.out.refuse_literal(at.span.max(between.span), message, "remove one of them");
        }
        if keys.until.is_present() && !keys.every.is_present() {
            let message = "`until` requires `every`";
            self.out.refuse_literal(keys.until.span(), message, "use `lasts` instead");
        }
    }

    /// Returns the schedule of a fault or step if it has `every`. It first occurs within `first`, or else
    /// after the shortest interval, and by default repeats until the end of the run.
    pub(super) fn repeating_schedule(
        &mut self,
        first: Option<RangeInclusive<SimTime>>,
        every_key: Spanned<'_, Option<DurationRange>>,
        until_key: Spanned<'_, Option<SimTime>>,
    ) -> Option<FaultSchedule> {
        let every = every_key.value?;
        if every.low.is_zero() {
            let message = "`every` must be greater than zero";
            self.out.refuse_literal(every_key.span(), message, "write a longer interval");
        }
        let default = SimTime::ZERO + every.low;
        let (first, last) = first.map_or((default, default), RangeInclusive::into_inner);
        let until = until_key.value.unwrap_or(SimTime::ZERO + self.plan.duration);
        let span = until_key.span_or(every_key.span());
        if until <= first {
            let hint = format!("the first occurrence is at {first}");
            self.out.refuse_literal(span, "the repetition ends before it starts", hint);
        } else if until < last && until_key.is_present() {
            let hint = format!("the first occurrence can be as late as {last}");
            self.out.refuse_literal(span, "the repetition can end before it starts", hint);
        }
        Some(FaultSchedule::Every { first, spread: last.since(first), every, until })
    }

    /// Reports the repeating fault with which a run would have more occurrences than it can number.
    fn check_occurrence_count(&mut self, schedule: FaultSchedule, keys: &FaultKeys<'_>) {
        let duration = self.plan.duration;
        let earlier = self.occurrence_count;
        let total = earlier.saturating_add(schedule.expected_count(duration));
        // An interval of zero has been reported, as has the invalid duration for which the maximum stands.
        let is_valid = duration != SimDuration::MAX
            && keys.every.value.is_some_and(|every| !every.low.is_zero());
        if earlier <= OCCURRENCES_MAX && total > OCCURRENCES_MAX && is_valid {
            let message = format!("with this interval, faults occur {} times", grouped(total));
            let hint = format!("a run can have at most {} occurrences", grouped(OCCURRENCES_MAX));
            self.out.refuse_literal(keys.every.span(), message, hint);
        }
    }

    /// Reports a fault that has no key for its start. A misspelled key counts as present, because
    /// structural validation has reported it.
    fn require_start_key(&mut self, node: &Item) {
        let vocabulary = self.plugins.vocabulary();
        let is_given =
            |key| has_key_or_misspelling(vocabulary, node.keys(), key, FaultEntryKeys::SPEC);
        let start_keys = [FaultKeys::AT, FaultKeys::BETWEEN, FaultKeys::EVERY, WhenKey::WHEN];
        if !start_keys.into_iter().any(is_given) {
            let help = "write at = \"09:00\", between = \"09:00..17:00\", every = \"2h\" or a \
                        trigger in `when`";
            let error = Diagnostic::new(node.start(), "this fault has no start time");
            self.out.add(error.help(help).based_on(Basis::Literal));
        }
    }
}

/// Returns whether a table in `fault` counts events, as triggers and message faults can.
fn has_nth(fault: &Table) -> bool {
    fault.entries.iter().any(|entry| entry.node.keys().get(TriggerKeys::NTH).is_some())
}

/// Derives a label from a fault's keyword and target, such as `power_cut wins-a`.
pub(crate) fn default_label(vocabulary: &Vocabulary, table: &Table) -> String {
    let Some(entry) = table.entries.iter().find(|e| !FaultEntryKeys::SPEC.is_common_key(&e.key))
    else {
        return "fault".to_string();
    };
    let mut targets = Vec::new();
    if let Some(arguments) = entry.node.table() {
        let keyword = FaultEntryKeys::SPEC.find(vocabulary, &entry.key);
        let specs = keyword.into_iter().flat_map(|keyword| tables_of(&keyword.kind));
        // The names appear in the order of the grammar, not in that of the file.
        for key in specs.flat_map(|spec| spec.keys) {
            let holds_names =
                matches!(key.kind, Kind::Hosts | Kind::Ref(_) | Kind::Refs(_) | Kind::Text);
            if holds_names && let Some(node) = arguments.get(key.name) {
                targets.push(joined_names(node));
            }
        }
    } else {
        targets.push(joined_names(&entry.node));
    }
    format!("{} {}", entry.key, targets.join(" ")).trim().to_string()
}

/// Joins the strings in `node` for a label: `[["a", "b"], "c"]` becomes `a+b c`.
fn joined_names(node: &Item) -> String {
    let names = node.items().iter().map(|item| match &item.value {
        Toml::List(group) => Vec::from_iter(group.iter().filter_map(Item::text)).join("+"),
        _ => item.text().unwrap_or_default().to_string(),
    });
    Vec::from_iter(names).join(" ")
}

#[derive(Keys)]
#[keys(table = "a restore from an image")]
pub(crate) struct RestoreKeys<'a> {
    /// The hosts that are restored.
    #[key(required, kind = Hosts)]
    pub(crate) on: Option<&'a Item>,
    /// The time at which the image is taken, which must be before the fault begins.
    #[key(required)]
    pub(crate) image: Option<SimTime>,
}
