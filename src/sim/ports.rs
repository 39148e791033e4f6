//! Selects the hosts that receive a broadcast.
//!
//! A broadcast reaches a whole subnet but is relevant to few hosts. The protocol that owns the port
//! extracts a *topic* from the payload, and services subscribe to topics. Other hosts would only
//! drop the packet, so they are not woken.

use crate::net::SubnetId;
use std::collections::{BTreeMap, BTreeSet};
use winstorm_base::NameInterner;

/// The subject of a broadcast, such as a NetBIOS name or an adapter address. A protocol that does
/// not distinguish subjects uses a constant.
pub type Topic = [u8; 16];

/// The subscribers to which a broadcast is delivered.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Addressees {
    /// Every subscriber to the topic.
    All(Topic),
    /// Only the hosts with an exclusive subscription to the topic. Hosts that subscribe as group
    /// members are skipped, because they ignore other members joining and leaving.
    Exclusive(Topic),
    /// No host; the broadcast is ignored.
    NoHosts,
}

/// A function that determines the addressees of a broadcast from its payload.
pub type TopicReader = fn(&[u8]) -> Addressees;

/// The subscriptions on one port of one subnet.
#[derive(Debug, Default)]
struct Listeners {
    topics: NameInterner,
    /// The first subscriber to each topic, as a host index and a kind of subscription. Indexed by
    /// topic number.
    ///
    /// The first subscriber is stored separately to save memory, because most topics have no
    /// others.
    first: Vec<(u32, Subscription)>,
    /// The subscribers after the first, stored as bitmaps with one bit per host.
    ///
    /// Each bitmap covers 64 hosts. The key consists of the topic number, a flag that is `true` for
    /// group members and `false` for exclusive subscribers, and the host index divided by 64.
    others: BTreeMap<(u32, bool, u32), u64>,
    /// Whether each topic has ever had a second subscriber.
    has_others: Vec<bool>,
}

/// The topic readers and broadcast subscriptions of all ports.
#[derive(Debug, Default)]
pub(super) struct Ports {
    readers: Vec<(u16, TopicReader)>,
    listeners: BTreeMap<(SubnetId, u16), Listeners>,
    /// The services that receive every broadcast on a port, regardless of topic.
    ///
    /// The first pair of each entry is the subnet and port. The second pair is the index of the
    /// host and the index of the service on that host.
    sniffers: BTreeSet<((SubnetId, u16), (usize, usize))>,
}

impl Ports {
    /// Registers the function that extracts the topic from broadcasts to `port`. Does nothing if
    /// the port already has such a function.
    pub(super) fn open(&mut self, port: u16, reader: TopicReader) {
        if self.readers.iter().all(|(known, _)| *known != port) {
            self.readers.push((port, reader));
        }
    }

    /// Sets a host's subscription to a topic on a subnet.
    pub(super) fn listen(
        &mut self,
        on: SubnetId,
        (port, topic): (u16, Topic),
        host: u32,
        how: Subscription,
    ) {
        let there = self.listeners.entry((on, port)).or_default();
        let topic = there.topics.intern(&topic);
        if topic == there.first.len() {
            there.first.push((host, how));
            there.has_others.push(false);
        }
        if there.first[topic].0 == host {
            there.first[topic].1 = how;
            return;
        }
        there.has_others[topic] = true;
        for (member, subscription) in
            [(false, Subscription::Exclusive), (true, Subscription::Member)]
        {
            let (row, bit) = ((topic as u32, member, host / 64), 1 << (host % 64));
            if how == subscription {
                *there.others.entry(row).or_default() |= bit;
            } else if let Some(bits) = there.others.get_mut(&row) {
                *bits &= !bit;
            }
        }
    }

    /// Sets whether a service receives every broadcast to a port.
    ///
    /// `at` is the subnet and port. `who` is the index of the host and the index of the service on
    /// that host. `wants` is `true` to start delivery and `false` to stop it.
    pub(super) fn sniff(&mut self, at: (SubnetId, u16), who: (usize, usize), wants: bool) {
        match wants {
            true => self.sniffers.insert((at, who)),
            false => self.sniffers.remove(&(at, who)),
        };
    }

    /// Returns the services that receive every broadcast on the subnet and port in `at`.
    ///
    /// Each service is identified by the index of its host and its own index on that host. The list
    /// is sorted.
    pub(super) fn sniffers(&self, at: (SubnetId, u16)) -> Vec<(usize, usize)> {
        let there = self.sniffers.range((at, (0, 0))..(at, (usize::MAX, 0)));
        there.map(|(_, who)| *who).collect()
    }

    /// Appends the hosts that should receive a broadcast to `hosts`, in ascending order.
    pub(super) fn collect_recipients(
        &self,
        on: SubnetId,
        port: u16,
        payload: &[u8],
        hosts: &mut Vec<u32>,
    ) {
        let Some((_, read)) = self.readers.iter().find(|(known, _)| *known == port) else { return };
        let (topic, alone) = match read(payload) {
            Addressees::All(topic) => (topic, false),
            Addressees::Exclusive(topic) => (topic, true),
            Addressees::NoHosts => return,
        };
        let Some(there) = self.listeners.get(&(on, port)) else { return };
        let Some(topic) = there.topics.find(&topic) else { return };
        let (first, (host, how)) = (hosts.len(), there.first[topic]);
        hosts.extend(
            (how == Subscription::Exclusive || how == Subscription::Member && !alone)
                .then_some(host),
        );
        if there.has_others[topic] {
            let others = (topic as u32, false, 0)..=(topic as u32, !alone, u32::MAX);
            for (&(.., row), &bits) in there.others.range(others) {
                let left =
                    std::iter::successors(Some(bits), |bits| Some(bits & bits.wrapping_sub(1)));
                hosts.extend(
                    left.take_while(|&bits| bits != 0).map(|bits| row * 64 + bits.trailing_zeros()),
                );
            }
        }
        hosts[first..].sort_unstable();
    }
}

/// The way in which a host is subscribed to a broadcast topic.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Subscription {
    /// Not subscribed.
    Unsubscribed,
    /// Subscribed as one member of a group.
    Member,
    /// The host is the sole owner of the topic. Unlike a group member, an owner also receives the
    /// packets in which other hosts claim the topic.
    Exclusive,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn first_byte(payload: &[u8]) -> Addressees {
        match payload {
            [b'a', b'!', ..] => Addressees::Exclusive([1; 16]),
            [b'a', ..] => Addressees::All([1; 16]),
            _ => Addressees::NoHosts,
        }
    }

    #[test]
    fn a_broadcast_wakes_only_subscribers_on_its_port_and_subnet() {
        let mut ports = Ports::default();
        ports.open(137, first_byte);
        ports.open(67, first_byte);
        for (host, how) in
            [(7, Subscription::Exclusive), (3, Subscription::Member), (5, Subscription::Member)]
        {
            ports.listen(SubnetId(2), (137, [1; 16]), host, how);
        }
        let woken = |ports: &Ports, on, port, payload: &[u8]| {
            let mut hosts = Vec::new();
            ports.collect_recipients(SubnetId(on), port, payload, &mut hosts);
            hosts
        };
        assert_eq!(woken(&ports, 2, 137, b"a"), [3, 5, 7]);
        assert_eq!(woken(&ports, 2, 137, b"a!"), [7]);
        for (on, port, payload) in [(1, 137, b"a"), (2, 67, b"a"), (2, 137, b"b"), (2, 138, b"a")] {
            assert_eq!(woken(&ports, on, port, payload), [0; 0]);
        }
        ports.listen(SubnetId(2), (137, [1; 16]), 5, Subscription::Unsubscribed);
        ports.listen(SubnetId(2), (137, [1; 16]), 7, Subscription::Member);
        assert_eq!(
            (woken(&ports, 2, 137, b"a"), woken(&ports, 2, 137, b"a!")),
            (vec![3, 7], vec![])
        );
    }
}
