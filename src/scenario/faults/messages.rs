//! The faults that drop, delay, duplicate or corrupt messages of a certain sender, receiver and kind.

use crate::document::Table;
use crate::explain::amounts;
use crate::grammar::{Key, Kind::*, Spec, key, required_key, spec};
use crate::keyword::{Keyword, table_keyword};
use crate::language::{MESSAGE_KEYS, POSITION};
use crate::trigger::{AwaitedEvent, Trigger, ordinal};
use crate::{AffectedPart, Fault, PlanBuilder, Undo, values};
use std::sync::Arc;
use winstorm_sim::HostId;
use winstorm_sim::net::{ContentTest, MessageEffect, MessageRule, RuleEffect};

pub(super) const DROP_MESSAGE: Keyword<Fault> = table_keyword(
    key("drop_message", Table(&SELECTED), "Drops one message, or all messages of a kind."),
    "A switch discards a frame because its buffer is full for a moment.",
    |builder, table| fault(builder, table, MessageEffect::Drop, "lost"),
);

pub(super) const DELAY_MESSAGE: Keyword<Fault> = table_keyword(
    key("delay_message", Table(&DELAYED), "Delays one message, or all messages of a kind."),
    "A packet waits in a router's queue and arrives after its sender has given up.",
    |builder, table| {
        let by = table.parse("by", values::range)?;
        let fate = format!("delayed by {}", amounts::drawn(by));
        fault(builder, table, MessageEffect::Delay(by.low, by.high), &fate)
    },
);

pub(super) const DUPLICATE_MESSAGE: Keyword<Fault> = table_keyword(
    key(
        "duplicate_message",
        Table(&SELECTED),
        "Delivers one message, or all messages of a kind, twice.",
    ),
    "A wireless bridge repeats a frame whose acknowledgment was lost.",
    |builder, table| fault(builder, table, MessageEffect::Duplicate, "duplicated"),
);

pub(super) const CORRUPT_MESSAGE: Keyword<Fault> = table_keyword(
    key(
        "corrupt_message",
        Table(&SELECTED),
        "Inverts a random bit of one message, or of each message of a kind, and delivers it.",
    ),
    "A network adapter or a router with faulty memory damages a packet before its checksum is \
     computed. Damage that a checksum detects is the same as a lost message.",
    |builder, table| fault(builder, table, MessageEffect::FlipBit, "corrupted"),
);

const NTH: Key = key(
    "nth",
    POSITION,
    "The one message to affect, counted from the fault's `at`. With `lasts`, the matching \
     messages that follow it are affected too. Default: every matching message while the fault \
     lasts.",
);

static SELECTED: Spec = Spec { more: &[NTH], ..spec("a message fault", MESSAGE_KEYS) };

static DELAYED: Spec = Spec {
    more: &[NTH, required_key("by", Range, "The delay that is added to the message.")],
    ..spec("a message delay fault", MESSAGE_KEYS)
};

/// Creates a fault with `effect` on the messages that `table` selects. `fate` describes the effect
/// as a past participle.
fn fault(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    effect: MessageEffect,
    fate: &str,
) -> Option<Fault> {
    let nth = table.count("nth");
    let noun = nth.map_or("every message".into(), |nth| format!("the {} message", ordinal(nth)));
    let (selector, messages) = builder.messages(table, &noun)?;
    let description = format!("{messages} is {fate}");
    let trigger = nth.map(|nth| Trigger {
        event: AwaitedEvent::Message(selector.clone()),
        nth,
        delay: None,
        intercepts: true,
        description: messages,
    });
    let ends = selector.ends.from.iter().chain(&selector.ends.to).flatten();
    let parts = vec![AffectedPart::Hosts(ends.map(|it| HostId(it.0)).collect())];
    let fault = Fault::new(description, move |hit, context| {
        let kind_of = context.state.message_kind.clone();
        let content = selector.kind.map(|kind| -> ContentTest {
            Arc::new(move |header, payload| kind_of(header, payload) == kind)
        });
        let (ends, positions) = (selector.ends.clone(), hit.message_positions.clone());
        let rule = MessageRule { ends, content, positions, effect };
        hit.add_rule("", RuleEffect::Messages(rule), context);
        Undo::NOTHING
    });
    Some(Fault { is_instantaneous: trigger.is_some(), trigger, ..fault.with_facts(parts) })
}
