//! Triggers, which make a fault or a step wait for a message, a disk write or a condition.
//!
//! A message's *kind* is the label with which traces show it, such as `DHCPACK`. Plugins declare
//! their labels, and the kinds of their disk writes, in [`Tracing`](crate::Tracing).

use crate::world::types::DurationRange;
use winstorm_sim::HostId;
use winstorm_sim::net::MessageEnds;

/// The event that a fault or step waits for, from its start time on.
#[derive(Clone, Debug)]
pub struct Trigger {
    /// The kind of event.
    pub event: AwaitedEvent,
    /// The position of the event among those of its kind, counted from 1.
    pub nth: u64,
    /// The range from which the time between the event and the fault or step is drawn.
    pub delay: Option<DurationRange>,
    /// Whether the fault acts on the awaited message itself, and so must begin just before it.
    pub intercepts: bool,
    /// The event and its position, as a noun phrase such as `the 3rd DHCPACK from dhcp-1`.
    pub description: String,
}

/// The kinds of event that a [`Trigger`] can wait for.
#[derive(Clone, Debug)]
pub enum AwaitedEvent {
    /// A host puts a message on the network.
    Message(MessageSelector),
    /// A host submits a write to a disk.
    DiskWrite {
        /// The hosts whose writes count, in order; `None` for all hosts.
        on: Option<Vec<HostId>>,
        /// The kind of the write; `None` for all kinds.
        kind: Option<&'static str>,
    },
    /// The condition at this index in [`Plan::awaited`](crate::Plan::awaited) becomes true.
    Condition(usize),
}

/// The messages that a trigger or a fault selects.
#[derive(Clone, Debug)]
pub struct MessageSelector {
    /// The senders and receivers.
    pub ends: MessageEnds,
    /// The kind of the message; `None` for all kinds.
    pub kind: Option<&'static str>,
}

/// A kind of disk write, such as a change to a protocol's database.
pub struct WriteKind {
    /// The name by which scenarios and reports refer to the kind.
    pub name: &'static str,
    /// Returns `true` if a write to the file with this path is of this kind.
    pub has_file: fn(&str) -> bool,
}

/// The kind of a write to a file that no plugin claims.
pub const OTHER_WRITES: &str = "other file";

impl Trigger {
    /// The maximum number of triggers in a scenario. Each is tested after every event while it waits.
    pub const COUNT_MAX: usize = 100;

    /// Describes the trigger as an adverbial phrase, such as `5 ms after the 1st query`.
    pub fn describe(&self) -> String {
        match self.delay {
            Some(delay) if delay.low == delay.high => {
                format!("{} after {}", delay.low, self.description)
            }
            Some(delay) => format!("{} to {} after {}", delay.low, delay.high, self.description),
            None => format!("just after {}", self.description),
        }
    }
}

/// Formats a position as an English ordinal number, such as `1st` or `12th`.
pub fn ordinal(nth: u64) -> String {
    let suffix = match (nth % 100, nth % 10) {
        (11..=13, _) | (_, 0 | 4..) => "th",
        (_, 1) => "st",
        (_, 2) => "nd",
        (_, 3) => "rd",
    };
    format!("{nth}{suffix}")
}
