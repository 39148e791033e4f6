//! Lowers `when`, and the selection of messages and disk writes.

use super::PlanBuilder;
use crate::diagnose::Diagnostic;
use crate::document::{Item, Table};
use crate::expectation::{ExpectKind, ExpectPlan, Moment, Period};
use crate::metrics::values::slug;
use crate::trigger::{AwaitedEvent, MessageSelector, OTHER_WRITES, Trigger, ordinal};
use crate::{ConditionEvaluation, values};
use std::sync::Arc;
use winstorm_base::{ActorId, SimTime, unique_in_order};
use winstorm_sim::net::MessageEnds;

impl PlanBuilder<'_> {
    /// Reads the `when` key of a fault or step. Returns `None` if the key is absent or invalid.
    pub(super) fn trigger(&mut self, entry: &Table) -> Option<Trigger> {
        let table = entry.get("when")?.table()?;
        let nth = table.count("nth").unwrap_or(1);
        let delay = table.parse("delay", values::range).filter(|it| !it.high.is_zero());
        if let Some((delay, node)) = delay.zip(table.get("delay")) {
            self.check_duration_fits_run(delay.low, node);
        }
        let position = ordinal(nth);
        let (event, description) = if let Some(node) = table.get("message") {
            let (selector, text) = self.messages(node.table()?, "message")?;
            (AwaitedEvent::Message(selector), format!("the {position} {text}"))
        } else if let Some(node) = table.get("disk_write") {
            let (event, text) = self.disk_writes(node.table()?)?;
            (event, format!("the {position} {text}"))
        } else {
            let expect = self.awaited_condition(table)?;
            let text = format!("the {position} time that {}", expect.condition.description);
            self.plan.awaited.push(Arc::new(expect));
            (AwaitedEvent::Condition(self.plan.awaited.len() - 1), text)
        };
        Some(Trigger { event, nth, delay, intercepts: false, description })
    }

    /// Reports an error at `node` if the plan has no room for another trigger.
    pub(super) fn check_trigger_count(&mut self, node: &Item) {
        if self.plan.triggers().count() == Trigger::COUNT_MAX {
            let message =
                format!("more than {} faults and steps wait for an event", Trigger::COUNT_MAX);
            self.out.refuse(node.start(), message, "give some of them a fixed time");
        }
    }

    /// Reads the keys `kind`, `from` and `to`. Also returns a description of the messages, which
    /// begins with `noun`, such as `messages (DHCPACK) from dhcp-1`.
    pub(crate) fn messages(
        &mut self,
        table: &Table,
        noun: &str,
    ) -> Option<(MessageSelector, String)> {
        let known = self.plugins.iter().flat_map(|it| it.reporting.packets.kinds).copied();
        let kind = self.kind(table, "message", known);
        let mut text = noun.to_string();
        text.extend(kind.flatten().map(|kind| format!(" of kind \"{kind}\"")));
        let [from, to] = ["from", "to"].map(|key| {
            let hosts = self.host_set(table.get(key)?);
            text += &format!(" {key} {}", self.describer().hosts(&hosts));
            Some(hosts.iter().map(|host| ActorId(host.0)).collect())
        });
        Some((MessageSelector { ends: MessageEnds { from, to }, kind: kind? }, text))
    }

    fn disk_writes(&mut self, table: &Table) -> Option<(AwaitedEvent, String)> {
        let known = self.plugins.iter().flat_map(|it| it.reporting.write_kinds).map(|it| it.name);
        let kind = self.kind(table, "disk write", known.chain([OTHER_WRITES]));
        let on = table.get("on").map(|node| self.host_set(node));
        let mut text = "disk write".to_string();
        text.extend(kind.flatten().map(|kind| format!(" of kind \"{kind}\"")));
        text.extend(on.as_ref().map(|on| format!(" by {}", self.describer().hosts(on))));
        Some((AwaitedEvent::DiskWrite { on, kind: kind? }, text))
    }

    /// Reads the key `kind`. Returns `Some(None)` if the key is absent, and `None` if its value is
    /// not among the `known` kinds.
    fn kind(
        &mut self,
        table: &Table,
        of: &str,
        known: impl Iterator<Item = &'static str>,
    ) -> Option<Option<&'static str>> {
        let Some(node) = table.get("kind") else { return Some(None) };
        let (text, known) = (node.text()?, unique_in_order(known));
        let found = known.iter().copied().find(|kind| slug(kind) == slug(text));
        if found.is_none() {
            let unknown = Diagnostic::new(node.span, format!("unknown kind of {of} `{text}`"));
            self.out.add(unknown.suggest_among(text, "kinds", &known));
        }
        found.map(Some)
    }

    fn awaited_condition(&mut self, table: &Table) -> Option<ExpectPlan> {
        use ConditionEvaluation::{Interval, Metric, Tally};
        let condition = self.read_first_keyword(table, |p| p.keywords.conditions)?;
        let keyword = self.condition_keyword(table);
        if matches!(condition.evaluation, Interval(_) | Metric(_) | Tally(_)) {
            let message =
                format!("`when` cannot wait for `{keyword}`, which describes a whole period");
            let hint = "wait for a state, a lookup, a logged event, a message or a disk write";
            self.out.refuse_literal(table.key_span(keyword).unwrap_or_default(), message, hint);
            return None;
        }
        let [from, until] = [SimTime::ZERO, SimTime::MAX].map(Moment::At);
        let kind = ExpectKind::Reach(Period { from, until });
        Some(ExpectPlan { name: String::new(), kind, condition, keyword, lookups_min: None })
    }
}
