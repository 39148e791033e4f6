//! An index of the packet rules that have not ended, so that a packet is compared only with the
//! rules that concern its hosts, subnets and link.

use super::{PacketAttributes, RuleEffect, RuleScope, SideMembers};
use crate::net::capture::FrameLocation;
use crate::net::topology::{LinkId, SubnetId};
use std::borrow::Cow;
use winstorm_base::{ActorId, SortedMap, SortedSet};

/// The largest number of rules for which trying them all is faster than searching the index.
const SCANNED_MAX: usize = 16;

/// A part of the network that a rule names. A rule applies only to packets that involve one of the
/// anchors under which it is filed.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Anchor {
    Everywhere,
    Link(LinkId),
    Subnet(SubnetId),
    Host(ActorId),
}

/// The numbers of the rules that are not yet known to have ended.
#[derive(Clone, Default, Debug)]
pub(super) struct RuleIndex {
    all: Vec<u32>,
    by_anchor: SortedMap<Anchor, SortedSet<u32>>,
    severing_links: SortedSet<u32>,
    splitting_subnets: SortedSet<u32>,
    on_messages: Vec<u32>,
}

impl RuleIndex {
    /// Returns all rules in ascending order.
    pub(super) fn all(&self) -> &[u32] {
        &self.all
    }

    /// Returns the rules that drop every packet on a link.
    pub(super) fn severing_links(&self) -> &SortedSet<u32> {
        &self.severing_links
    }

    /// Returns the rules that may drop every packet between two hosts on the same subnet.
    pub(super) fn splitting_subnets(&self) -> &SortedSet<u32> {
        &self.splitting_subnets
    }

    /// Returns the rules that select individual messages, in ascending order.
    pub(super) fn on_messages(&self) -> &[u32] {
        &self.on_messages
    }

    /// Adds a rule whose number is higher than all others.
    pub(super) fn insert(&mut self, rule: u32, effect: &RuleEffect) {
        self.all.push(rule);
        if let RuleEffect::Messages(_) = effect {
            self.on_messages.push(rule);
        }
        match effect {
            _ if !effect.drops_everything(None) => {}
            RuleEffect::Impair { scope: RuleScope::Link(_), .. } => {
                self.severing_links.insert(rule);
            }
            RuleEffect::Partition { from, to, .. }
                if from.hosts.is_empty()
                    && to.hosts.is_empty()
                    && !from.subnets.iter().any(|subnet| to.subnets.contains(subnet)) => {}
            _ => _ = self.splitting_subnets.insert(rule),
        }
        // Many partitions may share one side, such as the head office, so prefer the other side.
        let load = |anchor| 1 + self.by_anchor.get(anchor).map_or(0, SortedSet::len);
        let choices = anchor_choices(effect);
        let best = choices.iter().min_by_key(|anchors| anchors.iter().map(load).sum::<usize>());
        for &anchor in best.expect("every rule has a choice of anchors") {
            self.by_anchor.entry(anchor).or_default().insert(rule);
        }
    }

    /// Removes each rule for which `ended` returns the rule's effect.
    pub(super) fn remove<'a>(&mut self, ended: impl Fn(u32) -> Option<&'a RuleEffect>) {
        self.on_messages.retain(|&rule| ended(rule).is_none());
        self.all.retain(|&rule| {
            let Some(effect) = ended(rule) else { return true };
            for anchor in anchor_choices(effect).concat() {
                self.by_anchor.entry(anchor).and_modify(|rules| _ = rules.remove(&rule));
            }
            self.severing_links.remove(&rule);
            self.splitting_subnets.remove(&rule);
            false
        });
    }

    /// Returns a list in ascending order that includes every rule that applies to `packet`, or to a
    /// packet between the same hosts in the opposite direction.
    #[inline]
    pub(super) fn candidates(&self, packet: &PacketAttributes) -> Cow<'_, [u32]> {
        if self.all.len() <= SCANNED_MAX {
            Cow::Borrowed(&self.all)
        } else {
            Cow::Owned(self.search(packet))
        }
    }

    fn search(
        &self,
        &PacketAttributes { place, source, destination, .. }: &PacketAttributes,
    ) -> Vec<u32> {
        let (source_subnet, source_host) = source;
        let (to_subnet, to_host) = destination;
        let anchors = [
            Some(Anchor::Everywhere),
            Some(match place {
                FrameLocation::Subnet(subnet) => Anchor::Subnet(subnet),
                FrameLocation::Link { link, .. } => Anchor::Link(link),
            }),
            Some(Anchor::Subnet(source_subnet)),
            Some(Anchor::Host(source_host)),
            to_subnet.map(Anchor::Subnet),
            to_host.map(Anchor::Host),
        ];
        let mut found = Vec::new();
        for rules in anchors.iter().filter_map(|anchor| self.by_anchor.get(anchor.as_ref()?)) {
            found.extend(rules.iter().copied());
        }
        found.sort_unstable();
        found.dedup();
        found
    }
}

/// Returns the lists of anchors under which a rule can be filed. Any one list is enough.
fn anchor_choices(effect: &RuleEffect) -> Vec<Vec<Anchor>> {
    let of_side = |side: &SideMembers| -> Vec<Anchor> {
        let subnets = side.subnets.iter().copied().map(Anchor::Subnet);
        subnets.chain(side.hosts.iter().copied().map(Anchor::Host)).collect()
    };
    match effect {
        RuleEffect::Partition { from, to, .. } => vec![of_side(from), of_side(to)],
        RuleEffect::Messages(_) => vec![vec![Anchor::Everywhere]],
        RuleEffect::Block(filter) => filter.from.iter().chain([&filter.to]).map(of_side).collect(),
        RuleEffect::Impair { scope, .. } => vec![vec![match *scope {
            RuleScope::Everything => Anchor::Everywhere,
            RuleScope::Subnet(subnet) => Anchor::Subnet(subnet),
            RuleScope::Link(link) => Anchor::Link(link),
            RuleScope::Host(host) | RuleScope::Sent(host, _) | RuleScope::Received(host, _) => {
                Anchor::Host(host)
            }
        }]],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::rules::{Impairment, PacketFilter};
    use winstorm_base::Odds;

    #[test]
    fn candidates_are_few_and_include_every_rule_that_applies() {
        let mut effects = Vec::new();
        for n in 1..40 {
            let (subnet, host) = (SubnetId(n), ActorId(n));
            let (from, to) = (SideMembers::subnet(SubnetId(0)), SideMembers::subnet(subnet));
            effects.push(RuleEffect::Partition { from, to, both_ways: n % 2 == 0 });
            let (from, to) = (Some(SideMembers::host(host)), SideMembers::host(ActorId(0)));
            let filter = PacketFilter { from, to, ports: Vec::new(), only_broadcasts: false };
            effects.push(RuleEffect::Block(filter));
            let impairment = Impairment::Loss(Odds::NEVER);
            use RuleScope::*;
            let scopes = [Link(LinkId(n)), Subnet(subnet), Host(host), Received(host, subnet)];
            effects.extend(scopes.map(|scope| RuleEffect::Impair { scope, impairment }));
        }
        let mut index = RuleIndex::default();
        (0..).zip(&effects).for_each(|(rule, effect)| index.insert(rule, effect));
        index.remove(|rule| (rule % 7 == 0).then(|| &effects[rule as usize]));
        for (from, to) in (0..40).flat_map(|n| [(0, n), (n, 0)]) {
            let link = FrameLocation::Link { link: LinkId(from + to), forward: true };
            for place in
                [link, FrameLocation::Subnet(SubnetId(to)), FrameLocation::Subnet(SubnetId(9))]
            {
                let source = (SubnetId(from), ActorId(from));
                let destination = (Some(SubnetId(to)), Some(ActorId(to)));
                let packet = PacketAttributes { place, source, destination, port: None };
                let applying = |rules: &[u32]| {
                    let applies = |rule: &u32| effects[*rule as usize].applies_to(&packet);
                    Vec::from_iter(rules.iter().copied().filter(applies))
                };
                let candidates = index.candidates(&packet);
                assert_eq!(applying(&candidates), applying(index.all()));
                assert!(candidates.len() < 12, "{candidates:?}");
            }
        }
    }
}
