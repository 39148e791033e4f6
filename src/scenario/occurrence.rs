//! One occurrence of a fault: whom it hits, what it does to packets, and what its end has to undo.
//!
//! Rules of the network, and links and routers that are down, are remembered and taken back here. Packets
//! that they stop are only counted, never used.

use super::stage::{Lasting, Stage};
use super::types::{FaultRef, HostRef};
use crate::metrics::PacketsHit;
use winstorm_base::{ActorId, SimTime};
use winstorm_sim::World;
use winstorm_sim::net::{Carrier, Rule, RuleEffect, RuleId};

/// A count at the begin and, if it is over, at the end.
pub type CountSpan = Option<(u64, Option<u64>)>;

/// One occurrence of a fault.
pub struct Occurrence {
    /// Its place among those of the run.
    pub index: usize,
    /// Which fault.
    pub fault: FaultRef,
    /// When it begins.
    pub from: SimTime,
    /// When it ends; `None` if it lasts as long as the run, or is over at once.
    pub until: Option<SimTime>,
    /// The hosts it hits.
    pub hosts: Vec<HostRef>,
    /// Why it did nothing to these, in words that go behind their names.
    pub in_vain: Option<&'static str>,
    /// Packets that the network had carried; `None` if it never began.
    pub packets: CountSpan,
    rules: Vec<RuleId>,
    broken: Vec<Carrier>,
    /// Packets that its hosts had missed, for faults that silence them.
    missed: CountSpan,
    pub(super) undo: Undo,
    /// That of its fault, once it has begun.
    pub(super) label: String,
}

/// What the end of an occurrence undoes, beyond what it does to packets.
#[derive(Default)]
pub struct Undo(Option<Box<dyn FnOnce(&mut Occurrence, &mut Stage<'_>)>>);

impl Undo {
    /// Nothing.
    pub const NOTHING: Undo = Undo(None);

    /// This.
    pub fn by(undo: impl FnOnce(&mut Occurrence, &mut Stage<'_>) + 'static) -> Undo {
        Undo(Some(Box::new(undo)))
    }
}

impl Occurrence {
    /// One that is to come.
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
            in_vain: None,
            packets: None,
            rules: Vec::new(),
            broken: Vec::new(),
            missed: None,
            undo: Undo::NOTHING,
            label: String::new(),
        }
    }

    /// Ends it, and undoes what it did.
    pub fn end(&mut self, stage: &mut Stage<'_>) {
        if let Some((_, after)) = &mut self.packets {
            *after = Some(stage.world.net.totals().sent);
        }
        let missed = self.missed_so_far(stage.world);
        if let Some((_, after)) = &mut self.missed {
            *after = Some(missed);
        }
        let now = stage.now();
        self.rules.iter().for_each(|&rule| stage.world.net.end_rule(rule, now));
        if let Some(undo) = std::mem::take(&mut self.undo).0 {
            undo(self, stage);
        }
        self.broken.iter().for_each(|&part| stage.mend(part, self.index));
    }

    /// Has the network do this to packets until it ends. `more` tells apart several rules of one occurrence,
    /// whose chances are their own.
    pub fn rule(&mut self, more: &str, effect: RuleEffect, stage: &mut Stage<'_>) {
        let name = format!("{}/{}{more}", self.label, self.index);
        let rule = Rule { name, begin: stage.now(), end: SimTime::MAX, effect };
        self.rules.push(stage.world.net.add_rule(rule));
    }

    /// Does this at each of its hosts: now that it begins (true), and at its end.
    pub fn at_each(
        &self,
        stage: &mut Stage<'_>,
        act: impl Fn(HostRef, bool, &mut Stage<'_>) + 'static,
    ) -> Undo {
        self.hosts.iter().for_each(|&host| act(host, true, stage));
        Undo::by(move |hit, stage| hit.hosts.iter().for_each(|&host| act(host, false, stage)))
    }

    /// Keeps a link or router down until it ends.
    pub fn breaks(&mut self, part: Carrier, stage: &mut Stage<'_>) {
        if !self.broken.contains(&part) {
            self.broken.push(part);
            stage.break_down(part, self.index);
        }
    }

    /// Its hosts are about to hear nothing: what they miss until it ends counts for it.
    pub fn silences_hosts(&mut self, world: &World) {
        self.missed = Some((self.missed_so_far(world), None));
    }

    fn missed_so_far(&self, world: &World) -> u64 {
        self.hosts.iter().map(|host| world.net.missed(ActorId(host.0))).sum()
    }

    /// What it has done to packets; `None` for one that does nothing to any.
    pub fn packets_hit(&self, lasting: &Lasting, world: &World) -> Option<PacketsHit> {
        let stopped = |count| PacketsHit { how: "stopped", count };
        let rules = self.rules.iter().map(|rule| {
            let (rule, counters) = world.net.rule(*rule);
            PacketsHit { how: how(&rule.effect), count: counters.acted }
        });
        let parts =
            self.broken.iter().map(|&part| stopped(lasting.stopped(part, self.index, world)));
        let both = rules.chain(parts).reduce(|a, b| PacketsHit { count: a.count + b.count, ..a });
        both.or_else(|| {
            let (from, until) = self.missed?;
            let until = until.unwrap_or_else(|| self.missed_so_far(world));
            Some(stopped(until.saturating_sub(from)))
        })
    }
}

fn how(effect: &RuleEffect) -> &'static str {
    use winstorm_sim::net::Impairment::{Corrupt, Delay, Duplicate, Loss, Reorder};
    match effect {
        RuleEffect::Partition { .. } | RuleEffect::Block(_) => "stopped",
        RuleEffect::Impair { how, .. } => match how {
            Loss(_) | Corrupt(_) => "stopped",
            Delay(..) | Reorder(..) => "delayed",
            Duplicate(_) => "duplicated",
        },
    }
}
