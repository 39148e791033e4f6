//! Lowers expectations: what must hold, and when.

use super::PlanBuilder;
use super::metrics::METRIC_KEYWORD;
use super::plan_builder::tables_in;
use crate::plan::expectation::{ExpectKind, ExpectPlan, Moment, Period};
use crate::world::types::Span;
use std::sync::Arc;
use winstorm_base::SortedMap;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::check::has_key_or_misspelling;
use winstorm_language::diagnose::{Basis, Diagnostic};
use winstorm_language::document::{Entry, Item, Table};
use winstorm_language::limits::{Bounds, CountRange};
use winstorm_language::tables::{ExpectKeys, ExpectKindKeys, ReachScope};
use winstorm_language::{Keys, Spanned};

impl PlanBuilder<'_> {
    pub(super) fn expects(&mut self) {
        let mut uses = SortedMap::new();
        for node in tables_in(self.scenario.expect) {
            let table = node.keys();
            let keys = ExpectKeys::read(table);
            let condition = self.read_first_keyword(table, |p| p.keywords.conditions);
            let kind = self.expect_kind(node, &keys);
            if let (Some(condition), Some((mut name, kind))) = (condition, kind) {
                // Commands know a failure by its title, so a repeated one gets a number, as in `a (2)`.
                while let Some(count) = uses.get_mut(&kind.keyword().title(&name)) {
                    *count += 1;
                    name = format!("{name} ({count})");
                }
                uses.insert(kind.keyword().title(&name), 1_u32);
                let lookups_min = keys.lookups_min.value;
                if !condition.is_about_lookups() {
                    let hint = "this key applies only to conditions about lookups";
                    self.misplaced(&[keys.lookups_min.entry], hint);
                }
                let keyword = self.condition_keyword(table);
                let expect = ExpectPlan { name, kind, condition, keyword, lookups_min };
                self.plan.expects.push(Arc::new(expect));
            }
        }
    }

    /// Returns the keyword of the condition in `table`.
    pub(super) fn condition_keyword(&self, table: &Table) -> &'static str {
        let conditions = self.plugins.keywords(|plugin| plugin.keywords.conditions);
        let mut known = conditions.map(|keyword| keyword.key.name);
        known.find(|name| table.get(name).is_some()).unwrap_or_default()
    }

    fn expect_kind(&mut self, node: &Item, keys: &ExpectKeys<'_>) -> Option<(String, ExpectKind)> {
        let table = node.keys();
        let ExpectKindKeys { never, always, goal, reach } = keys.kind;
        if never.is_present() || always.is_present() || goal.is_present() {
            self.misplaced(&[keys.scope.entry], "this key applies only to a `reach` expectation");
        }
        if let Some(name) = goal.value {
            self.misplaced(
                &[keys.from.entry, keys.until.entry],
                "a goal uses `after`, `within` and `stays`",
            );
            return Some((name.to_string(), self.goal(node, keys)?));
        }
        if !has_key_or_misspelling(self.plugins.vocabulary(), table, goal.name, ExpectKeys::SPEC) {
            let hint = "this key applies only to a goal; use `from` and `until`";
            self.misplaced(&[keys.after.entry, keys.within.entry, keys.stays.entry], hint);
        }
        if table.get(METRIC_KEYWORD).is_some() {
            self.misplaced(&[keys.from.entry, keys.until.entry], "a metric covers the whole run");
        }
        let period = self.period(keys);
        if let Some(name) = never.value {
            return Some((name.to_string(), ExpectKind::Never(period)));
        }
        if let Some(name) = always.value {
            return Some((name.to_string(), ExpectKind::Always(period)));
        }
        let kind = match keys.scope.value {
            ReachScope::EveryRun => ExpectKind::Reach(period),
            ReachScope::SomeRun => ExpectKind::ReachInSomeRun(period),
        };
        Some((reach?.to_string(), kind))
    }

    /// Reads `from` and `until`, and reports a period that is certain to be empty.
    fn period(&mut self, keys: &ExpectKeys<'_>) -> Period {
        let from = keys.from.item().and_then(|node| self.moment(node));
        let from = from.unwrap_or(Moment::At(SimTime::ZERO));
        let end = SimTime::ZERO + self.plan.duration;
        let until = keys.until.item().and_then(|node| self.moment(node));
        let until = until.unwrap_or(Moment::At(end));
        // A time after the end has already been reported.
        let is_reported = matches!(from, Moment::At(at) if at > end);
        if let (Some(begins), Some(node)) = (self.plan.time_bounds(from), keys.from.item())
            && begins.earliest >= end
            && !is_reported
        {
            let message = format!("the period starts at {}, when the run is over", begins.earliest);
            self.out.refuse(node.span, message, format!("the run ends at {end}"));
        }
        if let (Some(begins), Some(ends)) =
            (self.plan.time_bounds(from), self.plan.time_bounds(until))
            && let Some(node) = keys.until.item()
            && ends.latest <= begins.earliest
            && !ends.repeats
        {
            self.report_error(node.span, "the period ends before it starts");
        }
        Period { from, until }
    }

    /// Reports an error for each of `entries` that is present.
    fn misplaced(&mut self, entries: &[Option<&Entry>], hint: &str) {
        for entry in entries.iter().flatten() {
            let message = format!("`{}` is not allowed here", entry.key);
            self.out.refuse_literal(entry.key_span, message, hint);
        }
    }

    fn goal(&mut self, node: &Item, keys: &ExpectKeys<'_>) -> Option<ExpectKind> {
        // Read `after` first, so that one error does not hide another.
        let after = match keys.after.item() {
            Some(after) => self.moment(after),
            None => Some(Moment::At(SimTime::ZERO)),
        };
        let Some(within_node) = keys.within.item() else {
            let error =
                Diagnostic::new(node.start(), "a goal needs a deadline").based_on(Basis::Literal);
            self.out.add(error.help("write within = \"30min\", and after = \"heal\" or a time"));
            return None;
        };
        let within = keys.within.value?;
        let after = after?;
        let stays = keys.stays.value;
        self.check_deadline(after, within + stays.unwrap_or(SimDuration::ZERO), within_node);
        if node.keys().get(METRIC_KEYWORD).is_some() {
            self.misplaced(&[keys.kind.goal.entry], "a metric covers the whole run; use `always`");
        }
        Some(ExpectKind::Goal { after, within, stays })
    }

    /// Combines the keys of two bounds. If both are missing, reports at `span` that `what` needs a
    /// limit.
    pub fn bounds<T>(
        &mut self,
        low: Spanned<'_, Option<T>>,
        high: Spanned<'_, Option<T>>,
        what: &str,
        span: Span,
    ) -> Bounds<T> {
        if !low.is_present() && !high.is_present() {
            let hint = format!("add `{}` or `{}`", high.name, low.name);
            self.out.refuse_literal(span, format!("{what} needs a limit"), hint);
        }
        Bounds { at_least: low.value, at_most: high.value }
    }

    /// Combines the keys of two bounds on a count, and reports an error if they are reversed.
    ///
    /// If one of the keys is required, `needed_at` is the place of the error that both are missing.
    pub fn count_range(
        &mut self,
        low: Spanned<'_, Option<u64>>,
        high: Spanned<'_, Option<u64>>,
        needed_at: Option<Span>,
    ) -> CountRange {
        if let (Some(at_least), Some(at_most)) = (low.value, high.value)
            && at_least > at_most
        {
            let message = format!("`{}` is less than `{}`", high.name, low.name);
            self.out.refuse_literal(high.span(), message, "no count can satisfy both");
        }
        match needed_at {
            Some(span) => self.bounds(low, high, "the count", span),
            None => CountRange { at_least: low.value, at_most: high.value },
        }
    }
}
