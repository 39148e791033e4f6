//! The keys of `when`, and the keys that select messages.

use crate::document::Item;
use crate::grammar::Kind;
use crate::keys::Spanned;
use winstorm_base::DurationRange;
use winstorm_derive::Keys;

/// The kind of the `nth` keys.
pub const POSITION: Kind = Kind::Number(1, u32::MAX as u64);

/// The `when` key of faults and steps.
#[derive(Keys)]
pub struct WhenKey<'a> {
    /// A message, disk write or condition to wait for. The waiting begins at `at`. Default: the
    /// entry does not wait.
    pub when: Spanned<'a, Option<TriggerKeys<'a>>>,
}

/// The keys of a `when` table.
#[derive(Keys)]
#[keys(table = "a trigger")]
pub struct TriggerKeys<'a> {
    #[key(one_of = "what to wait for", keywords = Condition)]
    pub event: AwaitedEventKeys<'a>,
    /// The occurrence of the event to wait for, counted from the start of the waiting.
    #[key(kind = POSITION, default = 1)]
    pub nth: u64,
    /// The time between the event and the fault or step. Default: one nanosecond.
    pub delay: Spanned<'a, Option<DurationRange>>,
}

/// The events that a trigger can wait for, other than the conditions of plugins.
#[derive(Keys)]
pub struct AwaitedEventKeys<'a> {
    /// Waits until a host sends a matching message.
    pub message: Spanned<'a, Option<MessageKeys<'a>>>,
    /// Waits until a host starts a matching disk write.
    pub disk_write: Spanned<'a, Option<DiskWriteKeys<'a>>>,
}

/// The keys that select messages, in a trigger or in a fault.
#[derive(Keys)]
#[keys(table = "a selection of messages")]
pub struct MessageKeys<'a> {
    /// The label with which traces show the message, such as `DHCPACK`, in any case. An unknown
    /// kind is an error that lists the known ones. Default: all kinds.
    #[key(kind = Text)]
    pub kind: Option<&'a Item>,
    /// The hosts that send the message. Default: all hosts.
    #[key(kind = Hosts)]
    pub from: Option<&'a Item>,
    /// The hosts to which the message is addressed. A broadcast is addressed to no host. Default:
    /// all messages, including broadcasts.
    #[key(kind = Hosts)]
    pub to: Option<&'a Item>,
}

/// The keys of a trigger's `disk_write` table.
#[derive(Keys)]
#[keys(table = "a selection of disk writes")]
pub struct DiskWriteKeys<'a> {
    /// What is written, such as `WINS database`, in any case. An unknown kind is an error that
    /// lists the known ones. Default: all kinds.
    #[key(kind = Text)]
    pub kind: Option<&'a Item>,
    /// The hosts that write, to their own disk or to a shared one. Default: all hosts.
    #[key(kind = Hosts)]
    pub on: Option<&'a Item>,
}
