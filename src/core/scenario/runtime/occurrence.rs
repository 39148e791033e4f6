//! The state of one occurrence of a fault: its target hosts, its effect on packets, and how to undo
//! it.
//!
//! An occurrence records the network rules it adds and the links and routers it takes down, and
//! reverts them when it ends. The packets that they stop are only counted and never affect the run.

use super::action_context::{ActionContext, ActionState};
use super::impairments::{DiskImpairment, PacketEffect, PacketsHit};
use crate::world::types::FaultRef;
use crate::world::world_plan::WorldPlan;
use dyn_clone::DynClone;
use winstorm_base::{ActorId, SimDuration, SimTime, SortedSet};
use winstorm_sim::disk::Disk;
use winstorm_sim::net::{
    Carrier, Endpoint, Impairment, MessageEffect, MessageRule, Rule, RuleEffect, RuleId, RuleScope,
    SubnetId,
};
use winstorm_sim::{Cloner, Handle, HostId, Slowdown, World};

/// The shortest packet delay that is assumed to be able to interrupt a service. With it, a round
/// trip takes about as long as the shortest timeouts of the protocols.
const HARMFUL_DELAY_MIN: SimDuration = SimDuration::from_millis(500);

/// The values of a counter at the start of a fault occurrence and, once it is over, its end.
#[derive(Copy, Clone)]
pub(crate) struct CounterSpan {
    start: u64,
    end: Option<u64>,
}

impl CounterSpan {
    pub(crate) fn starting_at(start: u64) -> CounterSpan {
        CounterSpan { start, end: None }
    }

    /// Returns the increase during the occurrence. `current` is the counter's value now.
    fn increase(self, current: u64) -> u64 {
        self.end.unwrap_or(current).saturating_sub(self.start)
    }
}

/// The run-time state of one occurrence of a fault.
#[derive(Clone)]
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
    pub hosts: Vec<HostId>,
    /// The indices that were drawn from the fault's [`choice`](crate::Fault::choice), if it has one.
    pub chosen_parts: Box<[u32]>,
    /// The hosts that became unreachable or isolated when the occurrence began.
    pub cut_off: Vec<HostId>,
    /// Whether the occurrence lay between two name servers when it began.
    pub lay_between_servers: bool,
    /// The reason why the occurrence had no effect on its hosts, if it had none. The text is a
    /// phrase to print after the host names, such as "already off".
    pub no_effect_reason: Option<&'static str>,
    /// Whether the occurrence keeps its hosts from booting until it ends. If so, it can take effect
    /// later even if the hosts were already off.
    pub prevents_boot: bool,
    /// Whether the occurrence powers its hosts off or pauses them.
    pub stops_hosts: bool,
    /// The subnet from which the occurrence unplugs the adapters of its hosts, if it does.
    pub unplugs_from: Option<SubnetId>,
    /// Whether the occurrence slows down the processors of its hosts.
    pub(crate) slows_hosts: bool,
    /// The time at which the occurrence ended early: a step had powered on all hosts of an outage
    /// without an end, or the last of the paused hosts was stopped or restarted.
    pub repaired_at: Option<SimTime>,
    /// The time at which the occurrence took effect, if that was after its start.
    pub effective_from: Option<SimTime>,
    /// Whether a fault on selected messages affects only the first that matches.
    pub hits_one_message: bool,
    /// The count of all packets sent on the network; `None` until the occurrence begins.
    pub(crate) sent: Option<CounterSpan>,
    pub(crate) rules: Vec<RuleId>,
    pub(crate) broken: Vec<Carrier>,
    /// The count of packets that the affected hosts missed. Set only for faults that stop hosts
    /// from receiving packets.
    missed: Option<CounterSpan>,
    /// The disks that the occurrence slows or fills, with the counts of their impaired operations.
    disks: Vec<(Disk, CounterSpan)>,
    pub(crate) undo: Undo,
    /// The fault's label, set when the occurrence begins.
    pub(crate) label: String,
}

/// The action that reverts an occurrence when it ends. Network rules and broken links are reverted
/// automatically.
#[derive(Clone, Default)]
pub struct Undo(Option<Box<dyn UndoAction>>);

trait UndoAction: FnOnce(&mut Occurrence, &mut ActionContext<'_>) + DynClone + Send {}
impl<F: FnOnce(&mut Occurrence, &mut ActionContext<'_>) + Clone + Send> UndoAction for F {}
dyn_clone::clone_trait_object!(UndoAction);

impl Undo {
    /// An undo action that does nothing.
    pub const NOTHING: Undo = Undo(None);

    /// Creates an undo action from a closure.
    pub fn by(
        undo: impl FnOnce(&mut Occurrence, &mut ActionContext<'_>) + Clone + Send + 'static,
    ) -> Undo {
        Undo(Some(Box::new(undo)))
    }

    pub(crate) fn perform(self, hit: &mut Occurrence, context: &mut ActionContext<'_>) {
        if let Some(undo) = self.0 {
            undo(hit, context);
        }
    }
}

impl Handle for Occurrence {
    fn rebind(&mut self, cloner: &mut Cloner) {
        for (disk, _) in &mut self.disks {
            disk.rebind(cloner);
        }
    }
}

impl Occurrence {
    /// Creates an occurrence that has not begun yet.
    pub fn new(
        fault: FaultRef,
        from: SimTime,
        until: Option<SimTime>,
        hosts: Vec<HostId>,
    ) -> Occurrence {
        Occurrence {
            index: 0,
            fault,
            from,
            until,
            hosts,
            chosen_parts: Box::default(),
            cut_off: Vec::new(),
            lay_between_servers: false,
            no_effect_reason: None,
            prevents_boot: false,
            stops_hosts: false,
            unplugs_from: None,
            slows_hosts: false,
            repaired_at: None,
            effective_from: None,
            hits_one_message: false,
            sent: None,
            rules: Vec::new(),
            broken: Vec::new(),
            missed: None,
            disks: Vec::new(),
            undo: Undo::NOTHING,
            label: String::new(),
        }
    }

    /// Returns those of the fault's `candidates` on which this occurrence acts.
    pub(crate) fn selected<T: Clone>(&self, candidates: &[T]) -> Vec<T> {
        if self.chosen_parts.is_empty() {
            return candidates.to_vec();
        }
        self.chosen_parts.iter().map(|&index| candidates[index as usize].clone()).collect()
    }

    /// Returns the number of packets sent on the network while the occurrence lasted, or `None` if
    /// it has not begun. `total` is the number of packets sent in the run so far.
    pub fn packets_sent(&self, total: u64) -> Option<u64> {
        self.sent.map(|sent| sent.increase(total))
    }

    /// Returns `true` if the occurrence has begun and had an effect.
    pub fn took_effect(&self) -> bool {
        self.sent.is_some() && self.no_effect_reason.is_none()
    }

    /// Returns whether the occurrence was active at some time from `since` to `until`.
    pub fn overlaps(&self, since: SimTime, until: SimTime) -> bool {
        self.from <= until && self.until.is_none_or(|end| since < end)
    }

    /// Returns whether the occurrence has told a processor or disk when it will end.
    pub fn has_announced_end(&self) -> bool {
        self.slows_hosts || !self.disks.is_empty()
    }

    /// Returns whether the occurrence has delayed or refused an operation of a disk.
    pub fn has_impaired_disk(&self) -> bool {
        !self.disks.is_empty() && self.took_effect() && self.why_no_effect().is_none()
    }

    /// Returns `true` if the occurrence adds a network rule, or takes a link or router down.
    pub fn acts_on_network(&self) -> bool {
        !self.rules.is_empty() || !self.broken.is_empty()
    }

    /// Returns `true` if the occurrence acts on the packets between `a` and `b` at time `now`, or
    /// may have done so before it ended.
    pub fn lies_between(&self, a: Endpoint, b: Endpoint, now: SimTime, world: &World) -> bool {
        let has_ended = self.until.is_some_and(|until| until <= now);
        self.effects(world).any(|effect| effect.applies_between(a, b))
            || !self.broken.is_empty()
                && a.0 != b.0
                && (has_ended || world.net.is_severed(a, b, now))
    }

    /// Returns `true` if the occurrence [lies between](Self::lies_between) any two of `ends`.
    pub fn lies_between_any(&self, ends: &[Endpoint], now: SimTime, world: &World) -> bool {
        let lies_between = |a, b| a != b && self.lies_between(a, b, now, world);
        let has_rule_for = |end| self.effects(world).any(|effect| effect.involves(end));
        // A broken link or router that separates any two ends also separates two neighbors in the list.
        ends.windows(2).any(|pair| lies_between(pair[0], pair[1]))
            || ends.iter().any(|&a| has_rule_for(a) && ends.iter().any(|&b| lies_between(a, b)))
    }

    /// Like [`Self::lies_between_any`], but also counts a rule on a link that the packets must cross.
    pub fn lies_on_path(&self, ends: &[Endpoint], now: SimTime, world: &World) -> bool {
        let links = SortedSet::from_iter(self.effects(world).filter_map(RuleEffect::link));
        self.lies_between_any(ends, now, world)
            || ends.windows(2).any(|pair| world.net.needs_links(&links, pair[0].0, pair[1].0))
    }

    /// Records whether the occurrence, which has just begun, lies between two of the name `servers`. After
    /// a repair, the routes no longer show that.
    pub fn note_servers(&mut self, servers: &[Endpoint], now: SimTime, world: &World) {
        self.lay_between_servers = self.lies_on_path(servers, now, world);
    }

    /// Returns `true` if the occurrence is a filter that lets unicasts to `port` pass.
    pub fn spares_port(&self, port: u16, world: &World) -> bool {
        self.effects(world).any(|effect| match effect {
            RuleEffect::Block(filter) => {
                filter.only_broadcasts || !filter.ports.is_empty() && !filter.ports.contains(&port)
            }
            _ => false,
        })
    }

    /// Returns `true` if the occurrence has obstructed the path between two name servers.
    pub fn separates_servers(&self, state: &ActionState, world: &World) -> bool {
        // A filter that has dropped nothing is probably for the ports of another protocol.
        let is_filter = self.effects(world).any(|effect| matches!(effect, RuleEffect::Block(_)));
        let has_hit = || self.packets_hit(state, world).is_some_and(|hit| hit.count > 0);
        self.lay_between_servers && (!is_filter || has_hit()) && !self.lets_packets_arrive(world)
    }

    /// Returns `true` if the occurrence has broken no part of the network, and its rules are all mild.
    fn lets_packets_arrive(&self, world: &World) -> bool {
        self.broken.is_empty() && self.effects(world).all(is_mild)
    }

    /// Returns the subnet on which the occurrence makes an adapter of `host` dead, deaf or mute.
    pub fn cut_adapter(&self, host: HostId, world: &World) -> Option<SubnetId> {
        let unplugged = self.unplugs_from.filter(|_| self.hosts.contains(&host));
        unplugged.or_else(|| {
            self.effects(world).find_map(|effect| match *effect {
                RuleEffect::Impair {
                    scope: RuleScope::Sent(own, subnet) | RuleScope::Received(own, subnet),
                    ..
                } if own == ActorId(host.0) && effect.drops_everything(None) => Some(subnet),
                _ => None,
            })
        })
    }

    fn effects<'a>(&'a self, world: &'a World) -> impl Iterator<Item = &'a RuleEffect> {
        self.rules.iter().map(|&rule| &world.net.rule(rule).0.effect)
    }

    /// Returns `true` if the occurrence may have interrupted a service that depends on `hosts`,
    /// because it hit one of them, their shared disks, or the packets between them. `now` is the
    /// end of the run.
    pub fn may_interrupt(
        &self,
        hosts: &[HostId],
        now: SimTime,
        plan: &WorldPlan,
        state: &ActionState,
        world: &World,
    ) -> bool {
        let includes = |all: &[HostId]| all.iter().any(|host| hosts.contains(host));
        if includes(&self.cut_off) || self.stops_hosts && includes(&self.hosts) {
            return true;
        }
        if !self.acts_on_network() {
            let is_node = |host: &HostId| plan.failover_set_of(*host).is_some();
            let hits_shared_storage = self.took_effect() && self.hosts.is_empty();
            return includes(&self.hosts) || hits_shared_storage && hosts.iter().any(is_node);
        }
        let is_harmless = self.lets_packets_arrive(world);
        if is_harmless || self.packets_hit(state, world).is_some_and(|packets| packets.count == 0) {
            return false;
        }
        hosts.iter().any(|&a| hosts.iter().any(|&b| a < b && self.may_separate(a, b, now, world)))
    }

    /// Returns whether the occurrence acts on a subnet that `a` and `b` share, or between their
    /// first adapters.
    fn may_separate(&self, a: HostId, b: HostId, now: SimTime, world: &World) -> bool {
        let lies_between = |here, there| {
            self.lies_between((here, ActorId(a.0)), (there, ActorId(b.0)), now, world)
        };
        for (_, subnet, _) in world.adapters(a) {
            let is_shared = world.adapters(b).any(|(_, other, _)| other == subnet);
            if is_shared && lies_between(subnet, subnet) {
                return true;
            }
        }
        let (here, there) = (world.host(a).subnet(), world.host(b).subnet());
        // The route is not looked up, so any impaired link may be on it.
        let hits_link = self
            .effects(world)
            .any(|effect| matches!(effect, RuleEffect::Impair { scope: RuleScope::Link(_), .. }));
        hits_link && here != there || lies_between(here, there)
    }

    /// Ends the occurrence and reverts its effects.
    pub fn end(&mut self, context: &mut ActionContext<'_>) {
        let sent = context.world.net.packets_sent();
        let missed = self.missed_so_far(context.world);
        self.sent = self.sent.map(|span| CounterSpan { end: Some(sent), ..span });
        self.missed = self.missed.map(|span| CounterSpan { end: Some(missed), ..span });
        for (disk, span) in &mut self.disks {
            span.end = Some(disk.impaired_operations());
        }
        let now = context.now();
        for &rule in &self.rules {
            context.world.net.end_rule(rule, now);
        }
        std::mem::take(&mut self.undo).perform(self, context);
        for &carrier in &self.broken {
            context.repair(carrier, self.index);
        }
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
        act: impl Fn(HostId, bool, &mut ActionContext<'_>) + Clone + Send + 'static,
    ) -> Undo {
        for &host in &self.hosts {
            act(host, true, context);
        }
        Undo::by(move |hit, context| {
            for &host in &hit.hosts {
                act(host, false, context);
            }
        })
    }

    /// Takes a link or router down until the occurrence ends.
    pub fn take_down(&mut self, carrier: Carrier, context: &mut ActionContext<'_>) {
        if !self.broken.contains(&carrier) {
            self.broken.push(carrier);
            context.take_down(carrier, self.index);
        }
    }

    /// Starts counting the packets that this fault's target hosts miss. Packets missed until the
    /// fault ends are reported as stopped by this occurrence.
    pub fn silences_hosts(&mut self, world: &World) {
        self.missed = Some(CounterSpan::starting_at(self.missed_so_far(world)));
    }

    /// Declares that the occurrence acts only by delaying or refusing operations of disks such as `disk`.
    /// A slow disk needs nothing more: it is slow from `now` until the occurrence ends.
    pub fn impairs_disk(&mut self, disk: &Disk, impairment: DiskImpairment, now: SimTime) {
        if let DiskImpairment::Slow { factor } = impairment {
            disk.slow_down(Slowdown { factor, until: self.until }, now);
        }
        self.disks.push((disk.clone(), CounterSpan::starting_at(disk.impaired_operations())));
    }

    /// Returns the reason why the occurrence has had no effect so far, or `None` if it may have had one.
    pub fn why_no_effect(&self) -> Option<&'static str> {
        let is_unused =
            |(disk, span): &(Disk, CounterSpan)| span.increase(disk.impaired_operations()) == 0;
        let spares_disks = !self.disks.is_empty() && self.disks.iter().all(is_unused);
        self.no_effect_reason.or(spares_disks.then_some("no read or write was affected"))
    }

    fn missed_so_far(&self, world: &World) -> u64 {
        self.hosts.iter().map(|host| world.net.missed(ActorId(host.0))).sum()
    }

    /// Returns the occurrence's effect on packets, or `None` if the fault does not act on packets.
    pub fn packets_hit(&self, state: &ActionState, world: &World) -> Option<PacketsHit> {
        let stopped = |count| PacketsHit { how: PacketEffect::Dropped, count };
        let rules = self.rules.iter().map(|rule| {
            let (rule, counters) = world.net.rule(*rule);
            PacketsHit { how: packet_effect(&rule.effect), count: counters.acted }
        });
        let parts = self
            .broken
            .iter()
            .map(|&carrier| stopped(state.dropped_packets(carrier, self.index, world)));
        let both = rules.chain(parts).reduce(|a, b| PacketsHit { count: a.count + b.count, ..a });
        // A host that was already off would have missed the packets anyway.
        let missed = |span: CounterSpan| match self.no_effect_reason {
            Some(_) => 0,
            None => span.increase(self.missed_so_far(world)),
        };
        both.or_else(|| self.missed.map(missed).map(stopped))
    }
}

/// Returns `true` if `effect` lets every packet arrive in time.
fn is_mild(effect: &RuleEffect) -> bool {
    if let RuleEffect::Messages(MessageRule { effect, .. }) = effect {
        return matches!(*effect, MessageEffect::Delay(_, most) if most < HARMFUL_DELAY_MIN);
    }
    let RuleEffect::Impair { impairment, .. } = effect else { return false };
    match *impairment {
        Impairment::Delay(_, most) | Impairment::Reorder(_, most) => most < HARMFUL_DELAY_MIN,
        Impairment::Duplicate(_) => true,
        Impairment::Loss(_) | Impairment::Bursts(_) | Impairment::Corrupt(_) => false,
    }
}

fn packet_effect(effect: &RuleEffect) -> PacketEffect {
    use Impairment::{Bursts, Corrupt, Delay, Duplicate, Loss, Reorder};
    match effect {
        RuleEffect::Partition { .. } | RuleEffect::Block(_) => PacketEffect::Dropped,
        RuleEffect::Messages(rule) => match rule.effect {
            MessageEffect::Drop => PacketEffect::Dropped,
            MessageEffect::Delay(..) => PacketEffect::Delayed,
            MessageEffect::Duplicate => PacketEffect::Duplicated,
            MessageEffect::FlipBit => PacketEffect::Corrupted,
        },
        RuleEffect::Impair { impairment, .. } => match impairment {
            Loss(_) | Bursts(_) | Corrupt(_) => PacketEffect::Dropped,
            Delay(..) | Reorder(..) => PacketEffect::Delayed,
            Duplicate(_) => PacketEffect::Duplicated,
        },
    }
}
