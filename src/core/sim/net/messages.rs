//! Rules that act on individual messages, selected by sender, receiver and content.
//!
//! Such a rule sees each packet once, when its sender puts it on a subnet. It does not see packets
//! that a host sends to itself, or that have no route or no receiver on the sender's own subnet.

use super::packet::{PacketHeader, PacketView};
use std::fmt;
use std::sync::Arc;
use winstorm_base::{ActorId, SimDuration, SortedSet};

/// A test of the header and payload of a packet.
pub type ContentTest = Arc<dyn Fn(&PacketHeader, &[u8]) -> bool + Send + Sync>;

/// The sender and receiver that a message must have.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct MessageEnds {
    /// The senders to match; `None` matches all senders.
    pub from: Option<SortedSet<ActorId>>,
    /// The receivers to match. `None` matches all messages; a set matches no broadcast.
    pub to: Option<SortedSet<ActorId>>,
}

/// A fault that affects selected messages.
#[derive(Clone)]
pub struct MessageRule {
    /// The sender and receiver that a message must have.
    pub ends: MessageEnds,
    /// The test that a message must pass; `None` matches any content.
    pub content: Option<ContentTest>,
    /// Whether only the first matching message is affected.
    pub acts_once: bool,
    /// The effect on a matching message.
    pub effect: MessageEffect,
}

/// The effect of a [`MessageRule`] on a message.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum MessageEffect {
    /// The message is lost.
    Drop,
    /// The message is delayed by a random duration between these bounds.
    Delay(SimDuration, SimDuration),
    /// The message is delivered twice.
    Duplicate,
    /// A random bit of the payload is inverted, and no checksum detects the change.
    FlipBit,
}

impl MessageEnds {
    /// Returns `true` if a message from `sender` matches. `receiver` is `None` for a broadcast or
    /// an unassigned address.
    pub fn matches(&self, sender: ActorId, receiver: Option<ActorId>) -> bool {
        self.from.as_ref().is_none_or(|from| from.contains(&sender))
            && self.to.as_ref().is_none_or(|to| receiver.is_some_and(|host| to.contains(&host)))
    }
}

impl MessageRule {
    /// Returns `true` if `message` has the ends and the content that the rule requires.
    pub(super) fn selects(
        &self,
        sender: ActorId,
        receiver: Option<ActorId>,
        message: PacketView<'_>,
    ) -> bool {
        self.ends.matches(sender, receiver)
            && self.content.as_ref().is_none_or(|test| test(&message.header, message.payload))
    }

    /// Returns `true` if the rule drops every message between its ends until it expires.
    pub(super) fn drops_everything(&self) -> bool {
        self.effect == MessageEffect::Drop && self.content.is_none() && !self.acts_once
    }
}

/// Two rules are equal only if they share their content test, because tests cannot be compared.
impl PartialEq for MessageRule {
    fn eq(&self, other: &MessageRule) -> bool {
        let address = |test: &ContentTest| Arc::as_ptr(test).addr();
        self.content.as_ref().map(address) == other.content.as_ref().map(address)
            && (&self.ends, self.acts_once, self.effect)
                == (&other.ends, other.acts_once, other.effect)
    }
}

impl Eq for MessageRule {}

impl fmt::Debug for MessageRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let MessageRule { ends, acts_once, effect, .. } = self;
        f.debug_tuple("MessageRule").field(ends).field(acts_once).field(effect).finish()
    }
}
