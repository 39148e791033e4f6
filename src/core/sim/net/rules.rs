//! Packet faults: rules with a target, an effect and a time window.
//!
//! A rule applies to packets put on a subnet or link while `begin <= now < end`. When no rule is
//! active, the cost is one comparison per packet. Each rule counts its effects and has its own
//! random stream, `fault/NAME`, so adding a rule leaves all other random draws unchanged.

mod bursts;
mod index;

pub use bursts::BurstLoss;

use super::capture::FrameLocation;
use super::counters::DropCause;
use super::medium::PacketFate;
use super::messages::{MessageEffect, MessageRule};
use super::packet::PacketView;
use super::round_trip::RoundTrip;
use super::topology::{Interface, LinkId, SubnetId};
use crate::cloning::{Cloner, Handle};
use index::RuleIndex;
use winstorm_base::{ActorId, Odds, RngFactory, RngStream, SimDuration, SimTime, SortedSet};

/// The identifier of a [`Rule`] that has been added to a network.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RuleId(pub u32);

/// A host and the subnet to which one of its adapters is attached.
pub type Endpoint = (SubnetId, ActorId);

/// A packet fault that is active during a time window.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rule {
    /// The name used in reports and in the path of the rule's random stream.
    pub name: String,
    /// The inclusive start of the time window.
    pub begin: SimTime,
    /// The exclusive end of the time window.
    pub end: SimTime,
    /// The effect on matching packets.
    pub effect: RuleEffect,
}

/// The packets that a rule matches and its effect on them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RuleEffect {
    /// Drops packets from `from` to `to` as soon as they are put on a subnet or link.
    Partition {
        /// The senders whose packets are dropped.
        from: SideMembers,
        /// The receivers that are cut off from the senders.
        to: SideMembers,
        /// Whether packets from `to` to `from` are dropped too.
        both_ways: bool,
    },
    /// Drops the packets that match a filter. The drops are counted as partition drops.
    Block(PacketFilter),
    /// Degrades the delivery of packets on some subnets or links.
    Impair {
        /// The packets that are affected.
        scope: RuleScope,
        /// The kind of degradation.
        impairment: Impairment,
    },
    /// Drops, delays, duplicates or corrupts selected messages as they are sent.
    Messages(MessageRule),
}

/// A firewall filter that selects packets to drop.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PacketFilter {
    /// The senders to match; `None` matches all senders.
    pub from: Option<SideMembers>,
    /// The receivers to match.
    pub to: SideMembers,
    /// The destination ports to match; empty matches all ports.
    pub ports: Vec<u16>,
    /// Whether the filter matches only broadcasts and lets unicasts pass.
    pub only_broadcasts: bool,
}

/// The subnets and hosts on one side of a partition.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct SideMembers {
    /// The subnets whose hosts all belong to this side.
    pub subnets: SortedSet<SubnetId>,
    /// Individual hosts that belong to this side.
    pub hosts: SortedSet<ActorId>,
}

/// The packets to which an impairment applies.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RuleScope {
    /// Packets on every subnet and link. The rule is evaluated once per hop.
    Everything,
    /// Packets on this subnet.
    Subnet(SubnetId),
    /// Packets on this link, in both directions.
    Link(LinkId),
    /// Packets that this host sends or receives.
    Host(ActorId),
    /// Packets that this host sends on this subnet.
    Sent(ActorId, SubnetId),
    /// Packets that this host receives on this subnet.
    Received(ActorId, SubnetId),
}

/// A way in which a rule degrades packet delivery.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Impairment {
    /// Drops a packet with this probability.
    Loss(Odds),
    /// Drops runs of consecutive packets.
    Bursts(BurstLoss),
    /// Delays each packet by a random duration between these bounds.
    Delay(SimDuration, SimDuration),
    /// Duplicates a packet with this probability.
    Duplicate(Odds),
    /// Holds a packet back so that later packets overtake it. The fields are the probability of
    /// holding a packet back and the additional delay.
    Reorder(Odds, SimDuration),
    /// Corrupts a packet with this probability. The receiver's checksum detects the flipped bit,
    /// and the packet is dropped.
    Corrupt(Odds),
}

/// Statistics on the effects of a rule.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct RuleCounters {
    /// The number of packets that the rule dropped, delayed or duplicated.
    pub acted: u64,
    /// The time at which the rule first affected a packet, if it has.
    pub first: Option<SimTime>,
    /// The time at which the rule last affected a packet, if it has.
    pub last: Option<SimTime>,
}

/// The attributes of a packet that rules match against.
#[derive(Copy, Clone, Debug)]
pub(super) struct PacketAttributes {
    pub(super) place: FrameLocation,
    pub(super) source: (SubnetId, ActorId),
    /// The destination subnet and host. The host is `None` for a broadcast or an unassigned
    /// address.
    pub(super) destination: (Option<SubnetId>, Option<ActorId>),
    /// The destination port, and a flag that is `true` for a broadcast.
    ///
    /// `None` if these attributes describe no particular packet, as when checking whether two hosts
    /// can reach each other.
    pub(super) port: Option<(u16, bool)>,
}

#[derive(Clone, Debug)]
struct RuleEntry {
    rule: Rule,
    counters: RuleCounters,
    /// The number of messages that have matched a [`MessageRule`].
    matched: u64,
    rng: RngStream,
    /// The state of an [`Impairment::Bursts`].
    was_lost: Option<bool>,
}

/// All packet rules of a run.
#[derive(Clone, Debug, Default)]
pub(super) struct Rules {
    entries: Vec<RuleEntry>,
    /// The indices in `entries` of the rules that are not yet known to have ended.
    ///
    /// The index avoids scanning all of `entries`, which grows with every occurrence of a fault.
    unfinished: RuleIndex,
    /// The sum of the `acted` counters of all rules.
    acted: u64,
    /// Whether any rule is currently active.
    any_active: bool,
    /// Whether an active rule impairs the packets that a particular host receives.
    impairs_receivers: bool,
    /// The next time at which a rule begins or ends, when the two flags must be recomputed.
    next_change: SimTime,
}

impl Handle for Rules {
    fn rebind(&mut self, cloner: &mut Cloner) {
        for entry in &mut self.entries {
            entry.rng.rebind(cloner);
        }
    }
}

impl PacketAttributes {
    /// Returns attributes that stand for any packet from interface `from` to interface `to`,
    /// regardless of port. The packet is taken to be on the subnet of `to`.
    pub(super) fn between(from: Interface, to: Interface) -> PacketAttributes {
        PacketAttributes::joining((from.subnet, from.host), (to.subnet, to.host))
    }

    pub(super) fn joining(source: Endpoint, (subnet, host): Endpoint) -> PacketAttributes {
        let place = FrameLocation::Subnet(subnet);
        let destination = (Some(subnet), Some(host));
        PacketAttributes { place, source, destination, port: None }
    }
}

impl RuleEntry {
    /// Returns the rule's effect if the rule is active at `now`.
    fn effect_at(&self, now: SimTime) -> Option<&RuleEffect> {
        (self.rule.begin..self.rule.end).contains(&now).then_some(&self.rule.effect)
    }

    /// Applies the rule to a matching packet, unless the packet is already dropped. Returns `true`
    /// if the packet was affected.
    fn act(&mut self, now: SimTime, fate: &mut PacketFate) -> bool {
        let has_acted =
            fate.dropped.is_none() && self.rule.effect.act(&mut self.rng, &mut self.was_lost, fate);
        if has_acted {
            self.counters.count(now);
        }
        has_acted
    }
}

impl RuleCounters {
    fn count(&mut self, now: SimTime) {
        self.acted += 1;
        self.first.get_or_insert(now);
        self.last = Some(now);
    }
}

impl SideMembers {
    /// Creates a side that consists of all hosts on `subnet`.
    pub fn subnet(subnet: SubnetId) -> SideMembers {
        SideMembers { subnets: [subnet].into(), hosts: SortedSet::new() }
    }

    /// Creates a side that consists of `host` alone.
    pub fn host(host: ActorId) -> SideMembers {
        SideMembers { subnets: SortedSet::new(), hosts: [host].into() }
    }

    fn has(&self, subnet: Option<SubnetId>, host: Option<ActorId>) -> bool {
        subnet.is_some_and(|s| self.subnets.contains(&s))
            || host.is_some_and(|h| self.hosts.contains(&h))
    }
}

impl Rules {
    pub(super) fn add(&mut self, rule: Rule, streams: &RngFactory) -> RuleId {
        let stream = streams.stream(&format!("fault/{}", rule.name));
        self.unfinished.insert(self.entries.len() as u32, &rule.effect);
        self.entries.push(RuleEntry {
            rule,
            counters: RuleCounters::default(),
            matched: 0,
            rng: stream,
            was_lost: None,
        });
        self.next_change = SimTime::ZERO;
        RuleId(self.entries.len() as u32 - 1)
    }

    /// Ends a rule at `now`, unless it has already ended.
    pub(super) fn end(&mut self, id: RuleId, now: SimTime) {
        let rule = &mut self.entries[id.0 as usize].rule;
        rule.end = rule.end.min(now);
        self.next_change = SimTime::ZERO;
    }

    pub(super) fn get(&self, id: RuleId) -> (&Rule, RuleCounters) {
        let entry = &self.entries[id.0 as usize];
        (&entry.rule, entry.counters)
    }

    /// Returns `true` if any rule is active at `now`.
    #[inline]
    pub(super) fn any_active(&mut self, now: SimTime) -> bool {
        if now >= self.next_change {
            self.refresh(now);
        }
        self.any_active
    }

    /// Returns the effects of the rules that are active at `now`.
    pub(super) fn effects(&self, now: SimTime) -> impl Iterator<Item = &RuleEffect> {
        self.unfinished.all().iter().filter_map(move |&i| self.entries[i as usize].effect_at(now))
    }

    /// Returns the links on which an active rule drops every packet.
    pub(super) fn severed_links(&self, now: SimTime) -> SortedSet<LinkId> {
        let link = |&i: &u32| self.entries[i as usize].effect_at(now)?.link();
        self.unfinished.severing_links().iter().filter_map(link).collect()
    }

    /// Returns `false` if no active rule drops every packet between two hosts on the same subnet.
    pub(super) fn may_split_a_subnet(&self, now: SimTime) -> bool {
        let is_active = |&i: &u32| self.entries[i as usize].effect_at(now).is_some();
        self.unfinished.splitting_subnets().iter().any(is_active)
    }

    /// Returns `true` if an active rule drops every packet to `port` on one of `ways`, each of which leads
    /// from one end to the other of the same two. Rules on links are not considered.
    pub(super) fn severs(
        &self,
        port: Option<u16>,
        ways: &[(Endpoint, Endpoint)],
        now: SimTime,
    ) -> bool {
        let (a, b) = ways[0];
        self.unfinished.candidates(&PacketAttributes::joining(a, b)).iter().any(|&i| {
            self.entries[i as usize].effect_at(now).is_some_and(|effect| {
                effect.drops_everything(port)
                    && ways.iter().any(|&(from, to)| effect.applies_from(from, to))
            })
        })
    }

    /// Returns the total number of times that any rule has affected a packet.
    pub(super) fn acted(&self) -> u64 {
        self.acted
    }

    /// Compares the running total with the counters that it sums up.
    pub(super) fn assert_consistent(&self) {
        assert_eq!(self.acted, self.entries.iter().map(|entry| entry.counters.acted).sum());
    }

    #[cold]
    fn refresh(&mut self, now: SimTime) {
        let rule = |i: u32| &self.entries[i as usize].rule;
        self.unfinished.remove(|i| (rule(i).end <= now).then(|| &rule(i).effect));
        (self.any_active, self.impairs_receivers) = (false, false);
        self.next_change = SimTime::MAX;
        for rule in self.unfinished.all().iter().map(|&i| rule(i)) {
            if now < rule.begin {
                self.next_change = self.next_change.min(rule.begin);
                continue;
            }
            use RuleScope::{Host, Received};
            self.next_change = self.next_change.min(rule.end);
            self.any_active = true;
            self.impairs_receivers |=
                matches!(rule.effect, RuleEffect::Impair { scope: Host(_) | Received(..), .. });
        }
    }

    /// Applies every active rule that matches `packet`, and records the effects in `fate`.
    ///
    /// On entry, `fate` holds the random effects of the subnet or link itself.
    pub(super) fn apply(&mut self, packet: &PacketAttributes, now: SimTime, fate: &mut PacketFate) {
        for &i in self.unfinished.candidates(packet).iter() {
            let entry = &mut self.entries[i as usize];
            if entry.effect_at(now).is_some_and(|effect| effect.applies_to(packet)) {
                self.acted += u64::from(entry.act(now, fate));
            }
        }
    }

    /// Like [`Self::apply`], for a packet that takes no time, so that it can only be lost. Returns `true`
    /// if it is.
    pub(super) fn loses(&mut self, packet: &PacketAttributes, now: SimTime) -> bool {
        use Impairment::{Delay, Duplicate, Reorder};
        let mut fate = PacketFate::PASS;
        for &i in self.unfinished.candidates(packet).iter() {
            let entry = &mut self.entries[i as usize];
            match entry.effect_at(now) {
                Some(RuleEffect::Impair {
                    impairment: Delay(..) | Duplicate(_) | Reorder(..),
                    ..
                }) => {}
                Some(effect) if effect.applies_to(packet) => {
                    self.acted += u64::from(entry.act(now, &mut fate));
                }
                _ => {}
            }
        }
        fate.dropped.is_some()
    }

    /// Adds to `trip` what the active rules are expected to do to `packet`, which is sent to `port`.
    pub(super) fn degrade(
        &self,
        trip: &mut RoundTrip,
        packet: &PacketAttributes,
        port: Option<u16>,
        now: SimTime,
    ) {
        for &i in self.unfinished.candidates(packet).iter() {
            let effect = self.entries[i as usize].effect_at(now);
            match effect.filter(|effect| effect.applies_to(packet)) {
                Some(effect) if effect.drops_everything(port) => trip.delivered_ppm = 0,
                Some(&RuleEffect::Impair { impairment, .. }) => match impairment {
                    Impairment::Loss(odds) | Impairment::Corrupt(odds) => trip.lose(odds),
                    Impairment::Bursts(bursts) => {
                        trip.lose(bursts.odds);
                        trip.has_bursts = true;
                    }
                    Impairment::Delay(least, most) => trip.delay(least, most),
                    Impairment::Reorder(_, most) => trip.delay(SimDuration::ZERO, most),
                    Impairment::Duplicate(_) => {}
                },
                _ => {}
            }
        }
    }

    /// Applies the active message rules to a message from `sender` to `receiver`, and records the
    /// effects in `fate`. Returns the positions of the payload bits to invert.
    pub(super) fn apply_to_message(
        &mut self,
        (sender, receiver): (ActorId, Option<ActorId>),
        message @ PacketView { payload, .. }: PacketView<'_>,
        now: SimTime,
        fate: &mut PacketFate,
    ) -> Vec<usize> {
        let mut flipped = Vec::new();
        for &i in self.unfinished.on_messages() {
            let RuleEntry { rule, counters, matched, rng, .. } = &mut self.entries[i as usize];
            let RuleEffect::Messages(messages) = &rule.effect else {
                unreachable!("rule {i} is misfiled")
            };
            if !(rule.begin..rule.end).contains(&now)
                || !messages.selects(sender, receiver, message)
            {
                continue;
            }
            *matched += 1;
            match messages.effect {
                _ if fate.dropped.is_some() || messages.acts_once && *matched > 1 => {
                    continue;
                }
                MessageEffect::Drop => fate.dropped = Some(DropCause::RuleLoss),
                MessageEffect::Delay(low, high) => fate.extra_delay += rng.duration(low, high),
                MessageEffect::Duplicate => fate.duplicate = true,
                MessageEffect::FlipBit if payload.is_empty() => continue,
                MessageEffect::FlipBit => {
                    flipped.push(rng.below(8 * payload.len() as u64) as usize)
                }
            }
            counters.count(now);
            self.acted += 1;
        }
        flipped
    }

    /// Returns `true` if a [`MessageRule`] may be active.
    #[inline]
    pub(super) fn may_select_messages(&self) -> bool {
        !self.unfinished.on_messages().is_empty()
    }

    /// Returns `true` if a rule that is active at `now` impairs the packets that a particular host
    /// receives.
    #[inline]
    pub(super) fn impairs_receivers(&mut self, now: SimTime) -> bool {
        self.any_active(now) && self.impairs_receivers
    }

    /// Applies the active rules on `host` to a broadcast that arrives on `subnet`.
    ///
    /// All other impairments were applied when the broadcast was put on the subnet.
    pub(super) fn receiver_fate(
        &mut self,
        host: ActorId,
        subnet: SubnetId,
        now: SimTime,
    ) -> PacketFate {
        let scopes = [RuleScope::Host(host), RuleScope::Received(host, subnet)];
        let mut fate = PacketFate::PASS;
        let packet = PacketAttributes::joining((subnet, host), (subnet, host));
        for &i in self.unfinished.candidates(&packet).iter() {
            let entry = &mut self.entries[i as usize];
            if let Some(RuleEffect::Impair { scope, .. }) = entry.effect_at(now)
                && scopes.contains(scope)
            {
                self.acted += u64::from(entry.act(now, &mut fate));
            }
        }
        fate
    }

    /// Returns the cause of the drop if a partition or filter rule prevents a broadcast from reaching the
    /// host that is the destination of `packet`. The drop is added to that rule's counters.
    pub(super) fn block(&mut self, packet: &PacketAttributes, now: SimTime) -> Option<DropCause> {
        let rule = if self.any_active(now) { self.blocking_rule(packet, now) } else { None };
        let entry = &mut self.entries[rule?];
        entry.counters.count(now);
        self.acted += 1;
        Some(entry.rule.effect.drop_cause())
    }

    /// Returns the index of the first partition or filter rule that would drop `packet` at time
    /// `now`.
    ///
    /// A `packet` without a port asks whether two hosts can communicate at all. Filters are ignored
    /// in that case, because a filter never separates hosts completely.
    pub(super) fn blocking_rule(&self, packet: &PacketAttributes, now: SimTime) -> Option<usize> {
        self.unfinished.candidates(packet).iter().map(|&i| i as usize).find(|&i| {
            let rule = &self.entries[i].rule;
            let can_block = match rule.effect {
                RuleEffect::Partition { .. } => true,
                RuleEffect::Block(_) => packet.port.is_some(),
                RuleEffect::Impair { .. } | RuleEffect::Messages(_) => false,
            };
            can_block && (rule.begin..rule.end).contains(&now) && rule.effect.applies_to(packet)
        })
    }
}

impl RuleEffect {
    /// Returns `true` if the rule applies to packets from `a` to `b` or from `b` to `a`. A rule on
    /// a link is not considered, because it depends on the route.
    pub fn applies_between(&self, a: Endpoint, b: Endpoint) -> bool {
        self.applies_from(a, b) || self.applies_from(b, a)
    }

    /// Like [`Self::applies_between`], for one direction.
    fn applies_from(&self, source: Endpoint, (to_subnet, to_host): Endpoint) -> bool {
        let (source_subnet, _) = source;
        [source_subnet, to_subnet].map(FrameLocation::Subnet).into_iter().any(|place| {
            let destination = (Some(to_subnet), Some(to_host));
            self.applies_to(&PacketAttributes { place, source, destination, port: None })
        })
    }

    /// Returns `true` if the rule may apply to packets for `endpoint`. If the rule
    /// [applies between](Self::applies_between) two endpoints, it involves at least one of them.
    pub fn involves(&self, endpoint: Endpoint) -> bool {
        let (subnet, host) = endpoint;
        match self {
            RuleEffect::Partition { to, .. } | RuleEffect::Block(PacketFilter { to, .. }) => {
                to.has(Some(subnet), Some(host))
            }
            RuleEffect::Impair { .. } => self.applies_between(endpoint, endpoint),
            RuleEffect::Messages(messages) => {
                messages.ends.from.as_ref().is_none_or(|senders| senders.contains(&host))
            }
        }
    }

    /// Returns the link to which the rule is limited, if any.
    pub fn link(&self) -> Option<LinkId> {
        match *self {
            RuleEffect::Impair { scope: RuleScope::Link(link), .. } => Some(link),
            _ => None,
        }
    }

    /// Returns `true` if the rule drops every packet to which it applies and that is sent to
    /// `port`, or to any port if `port` is `None`.
    pub fn drops_everything(&self, port: Option<u16>) -> bool {
        match self {
            RuleEffect::Partition { .. } => true,
            RuleEffect::Block(PacketFilter { ports, only_broadcasts, .. }) => {
                !only_broadcasts
                    && (ports.is_empty() || port.is_some_and(|port| ports.contains(&port)))
            }
            RuleEffect::Impair { impairment, .. } => {
                matches!(impairment, Impairment::Loss(odds) if odds.numerator >= odds.denominator)
            }
            RuleEffect::Messages(rule) => rule.drops_everything(),
        }
    }

    fn applies_to(&self, packet: &PacketAttributes) -> bool {
        let (source_subnet, source_host) = packet.source;
        let (to_subnet, to_host) = packet.destination;
        let sends = |side: &SideMembers| side.has(Some(source_subnet), Some(source_host));
        let hears = |side: &SideMembers| side.has(to_subnet, to_host);
        let is_from = |host, subnet| host == source_host && subnet == source_subnet;
        let is_to = |host, subnet| to_host == Some(host) && to_subnet == Some(subnet);
        match self {
            RuleEffect::Partition { from, to, both_ways } => {
                (sends(from) && hears(to)) || (*both_ways && sends(to) && hears(from))
            }
            RuleEffect::Block(PacketFilter { from, to, ports, only_broadcasts }) => {
                let blocks_port = |(port, is_broadcast): (u16, bool)| {
                    (is_broadcast || !only_broadcasts)
                        && (ports.is_empty() || ports.contains(&port))
                };
                from.as_ref().is_none_or(sends) && hears(to) && packet.port.is_none_or(blocks_port)
            }
            // `Rules::apply_to_message` handles actual packets.
            RuleEffect::Messages(messages) => {
                packet.port.is_none() && messages.ends.matches(source_host, to_host)
            }
            RuleEffect::Impair { scope, .. } => match (*scope, packet.place) {
                (RuleScope::Everything, _) => true,
                (RuleScope::Subnet(mine), FrameLocation::Subnet(subnet)) => mine == subnet,
                (RuleScope::Link(mine), FrameLocation::Link { link, .. }) => mine == link,
                (RuleScope::Sent(host, mine), FrameLocation::Subnet(subnet)) => {
                    mine == subnet && is_from(host, subnet)
                }
                (RuleScope::Received(host, mine), FrameLocation::Subnet(subnet)) => {
                    mine == subnet && is_to(host, subnet)
                }
                (RuleScope::Host(host), FrameLocation::Subnet(subnet)) => {
                    is_from(host, subnet) || is_to(host, subnet)
                }
                _ => false,
            },
        }
    }

    /// Returns the cause to report for a packet that this partition or filter drops.
    fn drop_cause(&self) -> DropCause {
        match self {
            RuleEffect::Block(_) => DropCause::Filtered,
            _ => DropCause::Partition,
        }
    }

    /// Applies the effect to a matching packet. Returns `true` if the packet was affected.
    fn act(
        &self,
        stream: &mut RngStream,
        was_lost: &mut Option<bool>,
        fate: &mut PacketFate,
    ) -> bool {
        use Impairment::*;
        let RuleEffect::Impair { impairment: how, .. } = *self else {
            fate.dropped = Some(self.drop_cause());
            return true;
        };
        match how {
            Loss(odds) if stream.bernoulli(odds) => fate.dropped = Some(DropCause::RuleLoss),
            Bursts(bursts) if bursts.loses(was_lost, stream) => {
                fate.dropped = Some(DropCause::RuleLoss)
            }
            Corrupt(odds) if stream.bernoulli(odds) => fate.dropped = Some(DropCause::Corrupted),
            Duplicate(odds) if stream.bernoulli(odds) => fate.duplicate = true,
            Reorder(odds, extra) if stream.bernoulli(odds) => fate.extra_delay += extra,
            Delay(low, high) => fate.extra_delay += stream.duration(low, high),
            Loss(_) | Bursts(_) | Corrupt(_) | Duplicate(_) | Reorder(..) => return false,
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_stops_only_what_it_names() {
        let (mut rules, here) = (Rules::default(), SubnetId(0));
        let (from, to) = (Some(SideMembers::host(ActorId(0))), SideMembers::host(ActorId(1)));
        let effect =
            RuleEffect::Block(PacketFilter { from, to, ports: vec![7], only_broadcasts: true });
        let (begin, end) = (SimTime::ZERO, SimTime::MAX);
        rules.add(Rule { name: "wall".into(), begin, end, effect }, &RngFactory::new(1));
        let mut stops = |from, to, port| {
            let (source, destination) = ((here, ActorId(from)), (Some(here), Some(ActorId(to))));
            let place = FrameLocation::Subnet(here);
            rules.block(&PacketAttributes { place, source, destination, port }, begin).is_some()
        };
        assert!(stops(0, 1, Some((7, true))));
        assert!(!stops(2, 1, Some((7, true))) && !stops(0, 2, Some((7, true))));
        assert!(!stops(0, 1, Some((8, true))) && !stops(0, 1, Some((7, false))));
        assert!(!stops(0, 1, None));
    }

    #[test]
    fn the_shortcuts_agree_with_trying_all_pairs_of_endpoints() {
        let (subnet, host) =
            (|n| SideMembers::subnet(SubnetId(n)), |n| SideMembers::host(ActorId(n)));
        let partition = |from, to| RuleEffect::Partition { from, to, both_ways: false };
        let impairment = Impairment::Loss(Odds { numerator: 1, denominator: 1 });
        let loss = |scope| RuleEffect::Impair { scope, impairment };
        let ends = [0, 1, 2, 3].map(|n| (SubnetId(n / 2), ActorId(n)));
        let pairs = || ends.iter().flat_map(|&a| ends.map(|b| (a, b)));
        for effect in [
            partition(subnet(0), subnet(1)),
            partition(subnet(0), subnet(0)),
            partition(host(0), subnet(0)),
            partition(subnet(1), host(3)),
            loss(RuleScope::Subnet(SubnetId(1))),
            loss(RuleScope::Sent(ActorId(2), SubnetId(1))),
            loss(RuleScope::Link(LinkId(0))),
        ] {
            for (a, b) in pairs().filter(|&(a, b)| effect.applies_between(a, b)) {
                assert!(effect.involves(a) || effect.involves(b), "{effect:?}");
            }
            let (mut rules, link) = (Rules::default(), effect.link());
            let rule = Rule { name: "cut".into(), begin: SimTime(1), end: SimTime(2), effect };
            rules.add(rule, &RngFactory::new(1));
            for now in [0, 1, 2].map(SimTime) {
                let splits =
                    pairs().any(|(a, b)| a.0 == b.0 && rules.severs(None, &[(a, b), (b, a)], now));
                assert_eq!(rules.may_split_a_subnet(now), splits);
                let severed = rules.severed_links(now);
                assert_eq!(severed.first().copied(), link.filter(|_| now == SimTime(1)));
            }
        }
    }

    #[test]
    fn expired_rules_are_not_checked_again() {
        let (mut rules, here) = (Rules::default(), SubnetId(0));
        let (place, source) = (FrameLocation::Subnet(here), (here, ActorId(0)));
        let packet =
            PacketAttributes { place, source, destination: (Some(here), None), port: None };
        for n in 0..5 {
            let (from, to) = (SideMembers::subnet(here), SideMembers::subnet(here));
            let effect = RuleEffect::Partition { from, to, both_ways: true };
            let (begin, end) = (SimTime(n), SimTime::MAX);
            let id =
                rules.add(Rule { name: "cut".into(), begin, end, effect }, &RngFactory::new(1));
            assert!(rules.block(&packet, begin).is_some());
            assert_eq!((rules.unfinished.all().len(), rules.get(id).1.acted), (1, 1));
            rules.end(id, SimTime(n + 1));
        }
    }
}
