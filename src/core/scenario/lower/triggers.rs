//! Lowers `when`, and the selection of messages and disk writes.

use super::PlanBuilder;
use crate::metrics::values::slug;
use crate::observation::condition::ConditionEvaluation;
use crate::plan::expectation::{ExpectKind, ExpectPlan, Moment, Period};
use crate::plan::trigger::{AwaitedEvent, MessageSelector, OTHER_WRITES, Trigger, ordinal};
use std::sync::Arc;
use winstorm_base::{ActorId, SimTime, unique_in_order};
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Item, Table};
use winstorm_language::tables::{AwaitedEventKeys, DiskWriteKeys, MessageKeys, WhenKey};
use winstorm_sim::net::MessageEnds;

impl PlanBuilder<'_> {
    /// Reads the `when` key of a fault or step. Returns `None` if the key is absent or invalid.
    pub(super) fn trigger(&mut self, key: &WhenKey<'_>) -> Option<Trigger> {
        let keys = key.when.value.as_ref()?;
        let nth = keys.nth;
        let delay = keys.delay.value.filter(|delay| !delay.high.is_zero());
        if let Some(delay) = delay {
            self.check_duration_fits_run(delay.low, keys.delay.span());
        }
        let AwaitedEventKeys { message, disk_write } = &keys.event;
        let position = ordinal(nth);
        let (event, description) = if message.is_present() {
            let (selector, text) = self.messages(message.value.as_ref()?, "message")?;
            (AwaitedEvent::Message(selector), format!("the {position} {text}"))
        } else if disk_write.is_present() {
            let (event, text) = self.disk_writes(disk_write.value.as_ref()?)?;
            (event, format!("the {position} {text}"))
        } else {
            let expect = self.awaited_condition(key.when.item()?.keys())?;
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
        keys: &MessageKeys<'_>,
        noun: &str,
    ) -> Option<(MessageSelector, String)> {
        let known = self.plugins.iter().flat_map(|plugin| plugin.tracing.packets.kinds).copied();
        let kind = self.kind(keys.kind, "message", known);
        let mut text = noun.to_string();
        if let Some(Some(kind)) = kind {
            text += &format!(" of kind \"{kind}\"");
        }
        let mut select = |node: Option<&Item>, preposition: &str| {
            let hosts = self.host_set(node?);
            text += &format!(" {preposition} {}", self.describer().hosts(&hosts));
            Some(hosts.iter().map(|host| ActorId(host.0)).collect())
        };
        let from = select(keys.from, "from");
        let to = select(keys.to, "to");
        Some((MessageSelector { ends: MessageEnds { from, to }, kind: kind? }, text))
    }

    fn disk_writes(&mut self, keys: &DiskWriteKeys<'_>) -> Option<(AwaitedEvent, String)> {
        let known = self.plugins.iter().flat_map(|plugin| plugin.tracing.write_kinds);
        let known = known.map(|kind| kind.name);
        let kind = self.kind(keys.kind, "disk write", known.chain([OTHER_WRITES]));
        let on = keys.on.map(|node| self.host_set(node));
        let mut text = "disk write".to_string();
        if let Some(Some(kind)) = kind {
            text += &format!(" of kind \"{kind}\"");
        }
        if let Some(on) = &on {
            text += &format!(" by {}", self.describer().hosts(on));
        }
        Some((AwaitedEvent::DiskWrite { on, kind: kind? }, text))
    }

    /// Reads the key `kind`. Returns `Some(None)` if the key is absent, and `None` if its value is
    /// not among the `known` kinds.
    fn kind(
        &mut self,
        node: Option<&Item>,
        of: &str,
        known: impl Iterator<Item = &'static str>,
    ) -> Option<Option<&'static str>> {
        let Some(node) = node else { return Some(None) };
        let text = node.text()?;
        let known = unique_in_order(known);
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
