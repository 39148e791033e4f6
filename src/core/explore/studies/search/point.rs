//! A point: one fault at one moment of a run, and its form as a scenario entry.

use super::baseline::Document;
use crate::run::schedule::WaitingEntry;
use crate::studies::parts::Part;
use crate::studies::results::search::AddedFault;
use crate::studies::shrink::exactly;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::quoted;
use winstorm_scenario::{Boots, EntryRef, Plan, amounts, ordinal};
use winstorm_sim::HostId;
use winstorm_sim::net::Carrier;

/// The outcome of a write of which the first operations are kept, and the others have not begun.
pub(super) const INCOMPLETE: &str = "incomplete";

/// A fault that could occur in a run.
#[derive(Copy, Clone, Debug)]
pub(super) struct Point {
    /// The time of the event that triggers the fault, or else of the fault itself.
    pub at: SimTime,
    pub fault: PointFault,
}

#[derive(Copy, Clone, Debug)]
pub(super) enum PointFault {
    /// The host loses power, and its unflushed writes, just after it has sent the message.
    AfterSend(HostId, Message),
    /// The host loses power `delay` after it has submitted its `nth` write of this kind. `writes` is
    /// the value of that key of `power_cut`, or [`INCOMPLETE`].
    DuringWrite {
        host: HostId,
        kind: &'static str,
        nth: u32,
        delay: SimDuration,
        writes: &'static str,
    },
    /// The message is lost.
    Lost(Message),
    /// The link or router goes down before it can carry the message.
    Down(Carrier, Message),
    /// The part fails, for the given time or else for good.
    Outage(Part, Option<SimDuration>),
    /// The step with this index is performed a second time.
    RepeatedStep(usize),
}

/// A message, identified as a trigger identifies it.
#[derive(Copy, Clone, Debug)]
pub(super) struct Message {
    /// The sender, or `None` if scenarios cannot name it.
    pub from: Option<HostId>,
    /// The kind, or `None` if no plugin has declared it.
    pub kind: Option<&'static str>,
    /// The position among the messages with this sender and kind, counted from 1.
    pub nth: u32,
    /// The number of those messages that precede this one at the same instant.
    pub preceding: u32,
}

impl Point {
    /// Returns the time at which the fault begins, to within a nanosecond.
    pub(super) fn begins(&self) -> SimTime {
        match self.fault {
            PointFault::DuringWrite { delay, .. } => self.at + delay,
            _ => self.at,
        }
    }

    /// Returns how long the fault lasts if a short outage lasts `outage`, or `None` if it never ends.
    fn lasts(&self, outage: SimDuration) -> Option<SimDuration> {
        match self.fault {
            PointFault::Lost(_) | PointFault::RepeatedStep(_) => Some(SimDuration::ZERO),
            PointFault::Outage(_, lasts) => lasts,
            _ => Some(outage),
        }
    }

    /// Returns the time at which the fault is over, or [`SimTime::MAX`] if it never is. A lost disk is
    /// never over, because its data does not come back.
    pub(super) fn healed(&self, outage: SimDuration) -> SimTime {
        if matches!(self.fault, PointFault::Outage(Part::Disk(_), _)) {
            return SimTime::MAX;
        }
        self.lasts(outage).map_or(SimTime::MAX, |lasts| self.begins() + lasts)
    }

    /// Returns the count with which the trigger of the fault, if it has one, can be armed at the
    /// time of the point. `entry` is the fault in the trial's plan.
    pub(super) fn counted(&self, entry: EntryRef) -> Option<WaitingEntry> {
        let count = match self.fault {
            PointFault::Outage(..) | PointFault::RepeatedStep(_) => return None,
            PointFault::Lost(message)
            | PointFault::AfterSend(_, message)
            | PointFault::Down(_, message) => message.nth - 1 - message.preceding,
            // The fault begins at the same time after any of the writes of one instant.
            PointFault::DuringWrite { nth, .. } => nth - 1,
        };
        Some(WaitingEntry { entry, since: self.at, count: count.into() })
    }

    /// Returns the scenario entry and the description of the fault.
    pub(super) fn added_fault(
        &self,
        document: &Document,
        plan: &Plan,
        outage: SimDuration,
    ) -> AddedFault {
        let cut = |host, writes: &str| {
            format!("power_cut = {{ on = {}, writes = {writes:?} }}", quoted(plan.name_of(host)))
        };
        let after = |message: Message| {
            format!("when = {{ message = {{ {} }}, nth = {} }}", message.keys(plan), message.nth)
        };
        let time = amounts::clock(self.begins());
        let (mut keys, mut description) = match self.fault {
            PointFault::RepeatedStep(index) => {
                let description = format!(
                    "the step at {time} is performed twice: {}",
                    plan.steps[index].action.description
                );
                return AddedFault {
                    description,
                    at_ns: self.at.0,
                    entry: document.step_entry(index),
                    is_step: true,
                };
            }
            PointFault::AfterSend(host, message) => {
                let name = plan.name_of(host);
                let what = message.noun();
                let text = format!("{name} loses power at {time}, just after sending its {what}");
                (format!("{}, {}", after(message), cut(host, "lost")), text)
            }
            PointFault::DuringWrite { host, kind, nth, delay, writes } => {
                let name = plan.name_of(host);
                let position = ordinal(nth.into());
                let write = format!("disk_write = {{ kind = {kind:?}, on = {} }}", quoted(name));
                let when =
                    format!("when = {{ {write}, nth = {nth}, delay = {:?} }}", exactly(delay.0));
                let text = format!(
                    "{name} loses power at {time}, and its {position} write of the {kind} is {writes}"
                );
                let writes = if writes == INCOMPLETE { "kept" } else { writes };
                (format!("{when}, {}", cut(host, writes)), text)
            }
            PointFault::Lost(message) => {
                let keys = [message.keys(plan), format!("nth = {}", message.nth)].join(", ");
                let keys = format!("drop_message = {{ {} }}", keys.trim_start_matches(", "));
                (keys, format!("{} is lost at {time}", message.describe(plan)))
            }
            PointFault::Down(carrier, message) => {
                let (keys, text) = Part::Carrier(carrier).failure(plan);
                let text = format!("{text} at {time}, ahead of {}", message.describe(plan));
                (format!("{}, {keys}", after(message)), text)
            }
            PointFault::Outage(part, _) => {
                let (keys, text) = part.failure(plan);
                (format!("at = {:?}, {keys}", exactly(self.at.0)), format!("{text} at {time}"))
            }
        };
        match self.lasts(outage) {
            Some(SimDuration::ZERO) => {}
            Some(lasts) => {
                keys += &format!(", lasts = {:?}", exactly(lasts.0));
                description += &format!(" (for {lasts})");
            }
            None => {
                // A `boot` step would end a fault that has no `lasts`.
                if plan.steps.iter().any(|step| step.action.facts.has::<Boots>()) {
                    keys += &format!(", lasts = {:?}", exactly(plan.duration.0 - self.at.0));
                }
                description += " (until the end of the run)";
            }
        }
        AddedFault {
            description,
            at_ns: self.begins().0,
            entry: format!("{{ {keys} }}"),
            is_step: false,
        }
    }
}

impl Message {
    /// Returns the keys that select the message's kind and sender.
    fn keys(&self, plan: &Plan) -> String {
        let kind = self.kind.map(|kind| format!("kind = {}", quoted(kind)));
        let from = self.from.map(|host| format!("from = {}", quoted(plan.name_of(host))));
        Vec::from_iter(kind.into_iter().chain(from)).join(", ")
    }

    fn noun(&self) -> String {
        let kind = self.kind.map(|kind| format!(" \"{kind}\"")).unwrap_or_default();
        format!("{}{kind} message", ordinal(self.nth.into()))
    }

    fn describe(&self, plan: &Plan) -> String {
        let from = self.from.map(|host| format!(" from {}", plan.name_of(host)));
        format!("the {}{}", self.noun(), from.unwrap_or_default())
    }
}
