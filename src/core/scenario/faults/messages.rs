//! The faults that drop, delay, duplicate or corrupt messages of a certain sender, receiver and kind.

use crate::lower::PlanBuilder;
use crate::plan::facts::AffectedPart;
use crate::plan::fault::Fault;
use crate::plan::trigger::{AwaitedEvent, Trigger, ordinal};
use crate::plugin::keyword::{Keyword, table_keyword};
use crate::runtime::occurrence::Undo;
use crate::wording::amounts;
use winstorm_base::DurationRange;
use winstorm_language::Keys;
use winstorm_language::grammar::Kind::Table;
use winstorm_language::grammar::key;
use winstorm_language::tables::{MessageKeys, POSITION};
use winstorm_sim::HostId;
use winstorm_sim::net::{MessageEffect, MessageRule, RuleEffect};

#[derive(Keys)]
#[keys(table = "a message fault")]
struct MessageFaultKeys<'a> {
    #[key(flatten)]
    messages: MessageKeys<'a>,
    /// The one message to affect, counted from the fault's `at`. With `lasts`, the matching
    /// messages that follow it are affected too. Default: every matching message while the fault
    /// lasts.
    #[key(kind = POSITION)]
    nth: Option<u64>,
}

#[derive(Keys)]
#[keys(table = "a message delay fault")]
struct MessageDelayKeys<'a> {
    #[key(flatten)]
    fault: MessageFaultKeys<'a>,
    /// The delay that is added to the message.
    #[key(required)]
    by: Option<DurationRange>,
}

pub(super) const DROP_MESSAGE: Keyword<Fault> = table_keyword(
    key(
        "drop_message",
        Table(MessageFaultKeys::SPEC),
        "Drops one message, or all messages of a kind.",
    ),
    "A switch discards a frame because its buffer is full for a moment.",
    |builder, table| fault(builder, &MessageFaultKeys::read(table), MessageEffect::Drop, "lost"),
);

pub(super) const DELAY_MESSAGE: Keyword<Fault> = table_keyword(
    key(
        "delay_message",
        Table(MessageDelayKeys::SPEC),
        "Delays one message, or all messages of a kind.",
    ),
    "A packet waits in a router's queue and arrives after its sender has given up.",
    |builder, table| {
        let keys = MessageDelayKeys::read(table);
        let by = keys.by?;
        let fate = format!("delayed by {}", amounts::drawn(by));
        fault(builder, &keys.fault, MessageEffect::Delay(by.low, by.high), &fate)
    },
);

pub(super) const DUPLICATE_MESSAGE: Keyword<Fault> = table_keyword(
    key(
        "duplicate_message",
        Table(MessageFaultKeys::SPEC),
        "Delivers one message, or all messages of a kind, twice.",
    ),
    "A wireless bridge repeats a frame whose acknowledgment was lost.",
    |builder, table| {
        fault(builder, &MessageFaultKeys::read(table), MessageEffect::Duplicate, "duplicated")
    },
);

pub(super) const CORRUPT_MESSAGE: Keyword<Fault> = table_keyword(
    key(
        "corrupt_message",
        Table(MessageFaultKeys::SPEC),
        "Inverts a random bit of one message, or of each message of a kind, and delivers it.",
    ),
    "A network adapter or a router with faulty memory damages a packet before its checksum is \
     computed. Damage that a checksum detects is the same as a lost message.",
    |builder, table| {
        fault(builder, &MessageFaultKeys::read(table), MessageEffect::FlipBit, "corrupted")
    },
);

/// Creates a fault with `effect` on the messages that `keys` select. `fate` describes the effect
/// as a past participle.
fn fault(
    builder: &mut PlanBuilder<'_>,
    keys: &MessageFaultKeys<'_>,
    effect: MessageEffect,
    fate: &str,
) -> Option<Fault> {
    let nth = keys.nth;
    let noun = nth.map_or("every message".into(), |nth| format!("the {} message", ordinal(nth)));
    let (selector, messages) = builder.messages(&keys.messages, &noun)?;
    let description = format!("{messages} is {fate}");
    let trigger = nth.map(|nth| Trigger {
        event: AwaitedEvent::Message(selector.clone()),
        nth,
        delay: None,
        intercepts: true,
        description: messages,
    });
    let ends = selector.ends.from.iter().chain(&selector.ends.to).flatten();
    let parts = vec![AffectedPart::Hosts(ends.map(|actor| HostId(actor.0)).collect())];
    let fault = Fault::new(description, move |hit, context| {
        let content = selector.kind.map(|kind| context.state.is_of_kind(kind));
        let ends = selector.ends.clone();
        let rule = MessageRule { ends, content, acts_once: hit.hits_one_message, effect };
        hit.add_rule("", RuleEffect::Messages(rule), context);
        Undo::NOTHING
    });
    Some(Fault { is_instantaneous: trigger.is_some(), trigger, ..fault.with_facts(parts) })
}
