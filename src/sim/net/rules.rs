//! Faults on packets: rules with a target, an effect and a lifetime.
//!
//! A rule acts on packets put on a subnet or link while `begin <= now < end`. While no rule is alive, the
//! whole matter is one comparison a packet. Each rule counts how often it acted and draws from a stream of
//! its own, `fault/NAME`, so that adding one leaves all other chance as it was.

use super::capture::FramePlace;
use super::counters::DropCause;
use super::medium::PacketFate;
use super::topology::{Interface, LinkId, SubnetId};
use winstorm_base::{ActorId, Odds, SimDuration, SimTime, Stream, Streams};

/// A rule.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RuleId(pub u32);

/// What a rule is.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rule {
    /// Its name in reports, and of its stream.
    pub name: String,
    /// It acts from here on...
    pub begin: SimTime,
    /// ...until just before here.
    pub end: SimTime,
    /// What it does.
    pub effect: RuleEffect,
}

/// What a rule does.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RuleEffect {
    /// Packets from `from` to `to` vanish, wherever they are put on a subnet or link; and those from `to`
    /// to `from` too, if `both_ways`.
    Partition {
        /// One side.
        from: SideMembers,
        /// The other.
        to: SideMembers,
        /// Whether the way back is cut too.
        both_ways: bool,
    },
    /// Some packets vanish as in a partition, and count as its drops.
    Block(PacketFilter),
    /// Packets on some subnets or links fare worse.
    Impair {
        /// Which ones.
        scope: RuleScope,
        /// How.
        how: Impairment,
    },
}

/// Which packets a firewall stops.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PacketFilter {
    /// Those of these; `None` for everybody's.
    pub from: Option<SideMembers>,
    /// Those to these.
    pub to: SideMembers,
    /// Those to these ports; to any, if there are none.
    pub ports: Vec<u16>,
    /// Whether unicasts pass.
    pub only_broadcasts: bool,
}

/// Subnets and hosts on one side of a partition.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct SideMembers {
    /// Everyone on these subnets.
    pub subnets: Vec<SubnetId>,
    /// These hosts.
    pub hosts: Vec<ActorId>,
}

/// Where a rule acts.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RuleScope {
    /// On every subnet and link; a packet that crosses three is judged three times.
    Everything,
    /// On a subnet.
    Subnet(SubnetId),
    /// On a link, both directions.
    Link(LinkId),
    /// On what one host sends and receives.
    Host(ActorId),
    /// On what one host sends on a subnet.
    Sent(ActorId, SubnetId),
    /// On what one host receives on a subnet, broadcasts aside.
    Received(ActorId, SubnetId),
}

/// How packets fare worse.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Impairment {
    /// They are lost with these odds.
    Loss(Odds),
    /// They take longer, by a time drawn between these two.
    Delay(SimDuration, SimDuration),
    /// They arrive twice with these odds.
    Duplicate(Odds),
    /// They are held back with these odds, so that later ones overtake them.
    Reorder(Odds, SimDuration),
    /// A bit flips with these odds; the receiver's checksum finds it and drops the packet.
    Corrupt(Odds),
}

/// What a rule has done.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct RuleCounters {
    /// Packets it looked at: those its target names, in its time.
    pub judged: u64,
    /// Packets it dropped, delayed or duplicated.
    pub acted: u64,
    /// When it first acted.
    pub first: Option<SimTime>,
    /// When it last acted.
    pub last: Option<SimTime>,
}

/// A packet as rules see it.
#[derive(Copy, Clone, Debug)]
pub(super) struct RuledPacket {
    pub(super) place: FramePlace,
    pub(super) source: (SubnetId, ActorId),
    /// Subnet and, unless it is a broadcast or nobody's, host.
    pub(super) destination: (Option<SubnetId>, Option<ActorId>),
    /// Its destination port, and whether it is a broadcast; `None` where any packet is meant.
    pub(super) port: Option<(u16, bool)>,
}

#[derive(Clone, Debug)]
struct RuleEntry {
    rule: Rule,
    counters: RuleCounters,
    stream: Stream,
}

/// All rules of a run.
#[derive(Clone, Debug, Default)]
pub(super) struct Rules {
    entries: Vec<RuleEntry>,
    /// Rules not known to be over. Nothing walks `entries`, which grow with every occurrence of a fault.
    unfinished: Vec<u32>,
    /// Rules alive now.
    alive: Vec<u32>,
    /// When `alive` must be looked at again.
    next_change: SimTime,
}

impl RuledPacket {
    /// One from an interface to another, where it arrives.
    pub(super) fn between(from: Interface, to: Interface) -> RuledPacket {
        let destination = (Some(to.subnet), Some(to.host));
        RuledPacket {
            place: FramePlace::Subnet(to.subnet),
            source: (from.subnet, from.host),
            destination,
            port: None,
        }
    }
}

impl RuleCounters {
    fn count(&mut self, has_acted: bool, now: SimTime) {
        self.judged += 1;
        if has_acted {
            self.acted += 1;
            self.first.get_or_insert(now);
            self.last = Some(now);
        }
    }
}

impl SideMembers {
    /// Everyone on one subnet.
    pub fn subnet(subnet: SubnetId) -> SideMembers {
        SideMembers { subnets: vec![subnet], hosts: Vec::new() }
    }

    /// One host.
    pub fn host(host: ActorId) -> SideMembers {
        SideMembers { subnets: Vec::new(), hosts: vec![host] }
    }

    fn has(&self, subnet: Option<SubnetId>, host: Option<ActorId>) -> bool {
        subnet.is_some_and(|s| self.subnets.contains(&s))
            || host.is_some_and(|h| self.hosts.contains(&h))
    }
}

impl Rules {
    pub(super) fn add(&mut self, rule: Rule, streams: Streams) -> RuleId {
        let stream = streams.stream(&format!("fault/{}", rule.name));
        self.unfinished.push(self.entries.len() as u32);
        self.entries.push(RuleEntry { rule, counters: RuleCounters::default(), stream });
        self.next_change = SimTime::ZERO;
        RuleId(self.entries.len() as u32 - 1)
    }

    /// Ends a rule now.
    pub(super) fn end(&mut self, id: RuleId, now: SimTime) {
        let rule = &mut self.entries[id.0 as usize].rule;
        rule.end = rule.end.min(now);
        self.next_change = SimTime::ZERO;
    }

    pub(super) fn get(&self, id: RuleId) -> (&Rule, RuleCounters) {
        let entry = &self.entries[id.0 as usize];
        (&entry.rule, entry.counters)
    }

    /// Whether any rule is alive.
    #[inline]
    pub(super) fn any_alive(&mut self, now: SimTime) -> bool {
        if now >= self.next_change {
            self.refresh(now);
        }
        !self.alive.is_empty()
    }

    /// How often all of them have acted.
    pub(super) fn acted(&self) -> u64 {
        self.entries.iter().map(|entry| entry.counters.acted).sum()
    }

    #[cold]
    fn refresh(&mut self, now: SimTime) {
        self.alive.clear();
        self.next_change = SimTime::MAX;
        self.unfinished.retain(|&i| now < self.entries[i as usize].rule.end);
        for &i in &self.unfinished {
            let rule = &self.entries[i as usize].rule;
            if now < rule.begin {
                self.next_change = self.next_change.min(rule.begin);
            } else {
                self.alive.push(i);
                self.next_change = self.next_change.min(rule.end);
            }
        }
    }

    /// Lets every rule alive judge a packet, on top of what the medium's own odds said.
    pub(super) fn judge(&mut self, packet: &RuledPacket, now: SimTime, verdict: &mut PacketFate) {
        for &i in &self.alive {
            let RuleEntry { rule, counters, stream } = &mut self.entries[i as usize];
            if verdict.dropped.is_none() && rule.effect.concerns(packet) {
                counters.count(rule.effect.act(stream, verdict), now);
            }
        }
    }

    /// Whether a partition or filter keeps a broadcast from one listener.
    pub(super) fn parts(&mut self, packet: &RuledPacket, now: SimTime) -> bool {
        let parting = if self.any_alive(now) { self.parting(packet, now) } else { None };
        parting.inspect(|&i| self.entries[i].counters.count(true, now)).is_some()
    }

    /// The partition or filter that would stop a packet now. A filter parts nobody altogether.
    pub(super) fn parting(&self, packet: &RuledPacket, now: SimTime) -> Option<usize> {
        let parts = |&i: &usize| match self.entries[i].rule.effect {
            RuleEffect::Partition { .. } => true,
            RuleEffect::Block(_) => packet.port.is_some(),
            RuleEffect::Impair { .. } => false,
        };
        self.about(packet, now).find(parts)
    }

    /// The rules that would judge a packet now.
    fn about(&self, packet: &RuledPacket, now: SimTime) -> impl Iterator<Item = usize> {
        self.unfinished.iter().map(|&i| i as usize).filter(move |&i| {
            let rule = &self.entries[i].rule;
            (rule.begin..rule.end).contains(&now) && rule.effect.concerns(packet)
        })
    }
}

impl RuleEffect {
    fn concerns(&self, packet: &RuledPacket) -> bool {
        let (source_subnet, source_host) = packet.source;
        let (to_subnet, to_host) = packet.destination;
        match self {
            RuleEffect::Partition { from, to, both_ways } => {
                let sends = |m: &SideMembers| m.has(Some(source_subnet), Some(source_host));
                let hears = |m: &SideMembers| m.has(to_subnet, to_host);
                (sends(from) && hears(to)) || (*both_ways && sends(to) && hears(from))
            }
            RuleEffect::Block(PacketFilter { from, to, ports, only_broadcasts }) => {
                from.as_ref().is_none_or(|from| from.has(Some(source_subnet), Some(source_host)))
                    && to.has(to_subnet, to_host)
                    && packet.port.is_none_or(|(port, is_broadcast)| {
                        (is_broadcast || !only_broadcasts)
                            && (ports.is_empty() || ports.contains(&port))
                    })
            }
            RuleEffect::Impair { scope, .. } => match (*scope, packet.place) {
                (RuleScope::Everything, _) => true,
                (RuleScope::Subnet(mine), FramePlace::Subnet(subnet)) => mine == subnet,
                (RuleScope::Link(mine), FramePlace::Link { link, .. }) => mine == link,
                (RuleScope::Sent(host, mine), FramePlace::Subnet(subnet)) => {
                    mine == subnet && host == source_host && subnet == source_subnet
                }
                (RuleScope::Received(host, mine), FramePlace::Subnet(subnet)) => {
                    mine == subnet && to_host == Some(host) && to_subnet == Some(subnet)
                }
                (RuleScope::Host(host), FramePlace::Subnet(subnet)) => {
                    (host == source_host && subnet == source_subnet)
                        || (to_host == Some(host) && to_subnet == Some(subnet))
                }
                _ => false,
            },
        }
    }

    /// Acts on a packet it concerns; tells whether anything happened.
    fn act(&self, stream: &mut Stream, verdict: &mut PacketFate) -> bool {
        use Impairment::*;
        let RuleEffect::Impair { how, .. } = *self else {
            verdict.dropped = Some(DropCause::Partition);
            return true;
        };
        match how {
            Loss(odds) if stream.chance(odds) => verdict.dropped = Some(DropCause::RuleLoss),
            Corrupt(odds) if stream.chance(odds) => verdict.dropped = Some(DropCause::Corrupted),
            Duplicate(odds) if stream.chance(odds) => verdict.duplicate = true,
            Reorder(odds, extra) if stream.chance(odds) => verdict.extra += extra,
            Delay(low, high) => verdict.extra += stream.duration(low, high),
            Loss(_) | Corrupt(_) | Duplicate(_) | Reorder(..) => return false,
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
        rules.add(Rule { name: "wall".into(), begin, end, effect }, Streams::new(1));
        let mut stops = |from, to, port| {
            let (source, destination) = ((here, ActorId(from)), (Some(here), Some(ActorId(to))));
            rules.parts(
                &RuledPacket { place: FramePlace::Subnet(here), source, destination, port },
                begin,
            )
        };
        assert!(stops(0, 1, Some((7, true))));
        assert!(!stops(2, 1, Some((7, true))) && !stops(0, 2, Some((7, true))));
        assert!(
            !stops(0, 1, Some((8, true))) && !stops(0, 1, Some((7, false))) && !stops(0, 1, None)
        );
    }

    #[test]
    fn rules_that_are_over_are_not_looked_at_again() {
        let (mut rules, here) = (Rules::default(), SubnetId(0));
        let packet = RuledPacket {
            place: FramePlace::Subnet(here),
            source: (here, ActorId(0)),
            destination: (Some(here), None),
            port: None,
        };
        for n in 0..5 {
            let (from, to) = (SideMembers::subnet(here), SideMembers::subnet(here));
            let effect = RuleEffect::Partition { from, to, both_ways: true };
            let (begin, end) = (SimTime(n), SimTime::MAX);
            let id = rules.add(Rule { name: "cut".into(), begin, end, effect }, Streams::new(1));
            assert!(rules.parts(&packet, begin));
            assert_eq!((rules.unfinished.len(), rules.get(id).1.acted), (1, 1));
            rules.end(id, SimTime(n + 1));
        }
    }
}
