//! The state of one occurrence of a fault: its target hosts, its effect on packets, and how to undo
//! it.
//!
//! An occurrence records the network rules it adds and the links and routers it takes down, and
//! reverts them when it ends. The packets that they stop are only counted and never affect the run.

use super::action_context::{ActionContext, ActionState};
use super::types::{FaultRef, HostRef};
use crate::metrics::PacketsHit;
use winstorm_base::{ActorId, SimTime};
use winstorm_sim::World;
use winstorm_sim::net::{Carrier, Rule, RuleEffect, RuleId};

/// The values of a packet counter at the start and at the end of a fault occurrence. The end value
/// is `None` until the occurrence is over. The whole span is `None` if counting never started.
pub(crate) type CountSpan = Option<(u64, Option<u64>)>;

/// The run-time state of one occurrence of a fault.
pub struct Occurrence {
    /// The index among all occurrences of the run.
    pub index: usize,
    /// The fault that this is an occurrence of.
    pub fault: FaultRef,
    /// The start time of the occurrence.
    pub from: SimTime,
    /// The end time; `None` if the occurrence is permanent or instantaneous.
    pub until: Option<SimTime>,
    /// The affected hosts.
    pub hosts: Vec<HostRef>,
    /// The reason why the occurrence had no effect on its hosts, if it had none. The text is a
    /// phrase to print after the host names, such as "off already".
    pub no_effect_reason: Option<&'static str>,
    /// The total number of packets sent on the network, sampled at the start and at the end of the
    /// occurrence. `None` if the occurrence never began.
    pub packets: CountSpan,
    rules: Vec<RuleId>,
    broken: Vec<Carrier>,
    /// Two readings of the affected hosts' count of missed packets, taken when the occurrence
    /// starts and when it ends. Set only for faults that stop hosts from receiving packets.
    missed: CountSpan,
    pub(super) undo: Undo,
    /// The fault's label, set when the occurrence begins.
    pub(super) label: String,
}

/// The action that reverts an occurrence when it ends. Network rules and broken links are reverted
/// automatically.
#[derive(Default)]
pub struct Undo(Option<Box<dyn FnOnce(&mut Occurrence, &mut ActionContext<'_>)>>);

impl Undo {
    /// An undo action that does nothing.
    pub const NOTHING: Undo = Undo(None);

    /// Creates an undo action from a closure.
    pub fn by(undo: impl FnOnce(&mut Occurrence, &mut ActionContext<'_>) + 'static) -> Undo {
        Undo(Some(Box::new(undo)))
    }
}

impl Occurrence {
    /// Creates an occurrence that has not begun yet.
    pub fn new(
        fault: FaultRef,
        from: SimTime,
        until: Option<SimTime>,
        hosts: Vec<HostRef>,
    ) -> Occurrence {
        Occurrence {
            index: 0,
            fault,
            from,
            until,
            hosts,
            no_effect_reason: None,
            packets: None,
            rules: Vec::new(),
            broken: Vec::new(),
            missed: None,
            undo: Undo::NOTHING,
            label: String::new(),
        }
    }

    /// Ends the occurrence and reverts its effects.
    pub fn end(&mut self, context: &mut ActionContext<'_>) {
        if let Some((_, after)) = &mut self.packets {
            *after = Some(context.world.net.totals().sent);
        }
        let missed = self.missed_so_far(context.world);
        if let Some((_, after)) = &mut self.missed {
            *after = Some(missed);
        }
        let now = context.now();
        self.rules.iter().for_each(|&rule| context.world.net.end_rule(rule, now));
        if let Some(undo) = std::mem::take(&mut self.undo).0 {
            undo(self, context);
        }
        self.broken.iter().for_each(|&part| context.repair(part, self.index));
    }

    /// Adds a network rule that lasts until the occurrence ends.
    ///
    /// `more` is appended to the rule's name. Rules of the same occurrence need different names so
    /// that each gets its own random number stream.
    pub fn add_rule(&mut self, more: &str, effect: RuleEffect, context: &mut ActionContext<'_>) {
        let name = format!("{}/{}{more}", self.label, self.index);
        let rule = Rule { name, begin: context.now(), end: SimTime::MAX, effect };
        self.rules.push(context.world.net.add_rule(rule));
    }

    /// Calls `act` with `true` for each affected host, and returns an undo action that calls it
    /// with `false`.
    pub fn for_each_host(
        &self,
        context: &mut ActionContext<'_>,
        act: impl Fn(HostRef, bool, &mut ActionContext<'_>) + 'static,
    ) -> Undo {
        self.hosts.iter().for_each(|&host| act(host, true, context));
        Undo::by(move |hit, context| hit.hosts.iter().for_each(|&host| act(host, false, context)))
    }

    /// Takes a link or router down until the occurrence ends.
    pub fn take_down(&mut self, part: Carrier, context: &mut ActionContext<'_>) {
        if !self.broken.contains(&part) {
            self.broken.push(part);
            context.take_down(part, self.index);
        }
    }

    /// Starts counting the packets that this fault's target hosts miss. Packets missed until the
    /// fault ends are reported as stopped by this occurrence.
    pub fn silences_hosts(&mut self, world: &World) {
        self.missed = Some((self.missed_so_far(world), None));
    }

    fn missed_so_far(&self, world: &World) -> u64 {
        self.hosts.iter().map(|host| world.net.missed(ActorId(host.0))).sum()
    }

    /// Returns the occurrence's effect on packets, or `None` if the fault does not act on packets.
    pub fn packets_hit(&self, state: &ActionState, world: &World) -> Option<PacketsHit> {
        let stopped = |count| PacketsHit { how: "stopped", count };
        let rules = self.rules.iter().map(|rule| {
            let (rule, counters) = world.net.rule(*rule);
            PacketsHit { how: describe_effect(&rule.effect), count: counters.acted }
        });
        let parts =
            self.broken.iter().map(|&part| stopped(state.dropped_packets(part, self.index, world)));
        let both = rules.chain(parts).reduce(|a, b| PacketsHit { count: a.count + b.count, ..a });
        both.or_else(|| {
            let (from, until) = self.missed?;
            let until = until.unwrap_or_else(|| self.missed_so_far(world));
            Some(stopped(until.saturating_sub(from)))
        })
    }
}

fn describe_effect(effect: &RuleEffect) -> &'static str {
    use winstorm_sim::net::Impairment::{Corrupt, Delay, Duplicate, Loss, Reorder};
    match effect {
        RuleEffect::Partition { .. } | RuleEffect::Block(_) => "stopped",
        RuleEffect::Impair { impairment: how, .. } => match how {
            Loss(_) | Corrupt(_) => "stopped",
            Delay(..) | Reorder(..) => "delayed",
            Duplicate(_) => "duplicated",
        },
    }
}
