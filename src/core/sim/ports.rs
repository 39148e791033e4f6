//! Selects the hosts that receive a broadcast.
//!
//! A broadcast reaches a whole subnet but is relevant to few hosts. The protocol that owns the port
//! extracts a *topic* from the payload, and services subscribe to topics. Other hosts would only
//! drop the packet, so they are not woken.

use crate::net::SubnetId;
use winstorm_base::{NameInterner, SortedMap, SortedSet};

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
#[derive(Clone, Debug, Default)]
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
    others: SortedMap<(u32, bool, u32), u64>,
    /// Whether each topic has ever had a second subscriber.
    has_others: Vec<bool>,
}

/// The topic readers and broadcast subscriptions of all ports.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ports {
    readers: Vec<(u16, TopicReader)>,
    /// The ports that have subscriptions, indexed by subnet.
    listeners: Vec<Vec<(u16, Listeners)>>,
    /// The services that receive every broadcast on a subnet and port, regardless of topic.
    sniffers: SortedMap<(SubnetId, u16), SortedSet<Sniffer>>,
}

/// A service that receives every broadcast on a subnet and port.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Sniffer {
    pub host: usize,
    /// The index of the service on its host.
    pub slot: usize,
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
        port: u16,
        topic: Topic,
        host: u32,
        how: Subscription,
    ) {
        if self.listeners.len() <= on.index() {
            self.listeners.resize_with(on.index() + 1, Vec::new);
        }
        let ports = &mut self.listeners[on.index()];
        let place = ports.iter().position(|(known, _)| *known == port).unwrap_or_else(|| {
            ports.push((port, Listeners::default()));
            ports.len() - 1
        });
        let listeners = &mut ports[place].1;
        let topic = listeners.topics.intern(&topic);
        if topic == listeners.first.len() {
            listeners.first.push((host, how));
            listeners.has_others.push(false);
        }
        if listeners.first[topic].0 == host {
            listeners.first[topic].1 = how;
            return;
        }
        listeners.has_others[topic] = true;
        for (member, kind) in [(false, Subscription::Exclusive), (true, Subscription::Member)] {
            let row = (topic as u32, member, host / 64);
            let bit = 1 << (host % 64);
            if how == kind {
                *listeners.others.entry(row).or_default() |= bit;
            } else if let Some(bits) = listeners.others.get_mut(&row) {
                *bits &= !bit;
            }
        }
    }

    /// Sets whether `sniffer` receives every broadcast to `port` on the subnet `on`.
    pub(super) fn sniff(&mut self, on: SubnetId, port: u16, sniffer: Sniffer, wants: bool) {
        let sniffers = self.sniffers.entry((on, port)).or_default();
        _ = if wants { sniffers.insert(sniffer) } else { sniffers.remove(&sniffer) };
    }

    /// Returns the services that receive every broadcast to `port` on the subnet `on`, in order.
    pub(super) fn sniffers(&self, on: SubnetId, port: u16) -> Vec<Sniffer> {
        self.sniffers.get(&(on, port)).map_or(Vec::new(), |all| all.iter().copied().collect())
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
        let (topic, exclusive_only) = match read(payload) {
            Addressees::All(topic) => (topic, false),
            Addressees::Exclusive(topic) => (topic, true),
            Addressees::NoHosts => return,
        };
        let Some(ports) = self.listeners.get(on.index()) else { return };
        let Some((_, listeners)) = ports.iter().find(|(known, _)| *known == port) else { return };
        let Some(topic) = listeners.topics.find(&topic) else { return };
        let (first, (host, how)) = (hosts.len(), listeners.first[topic]);
        if how == Subscription::Exclusive || how == Subscription::Member && !exclusive_only {
            hosts.push(host);
        }
        if listeners.has_others[topic] {
            let others = (topic as u32, false, 0)..=(topic as u32, !exclusive_only, u32::MAX);
            for (&(.., row), &bits) in listeners.others.range(others) {
                let mut left = bits;
                while left != 0 {
                    hosts.push(row * 64 + left.trailing_zeros());
                    left &= left - 1;
                }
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
    use super::Subscription::{Exclusive, Member};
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
        for (host, how) in [(7, Exclusive), (3, Member), (5, Member)] {
            ports.listen(SubnetId(2), 137, [1; 16], host, how);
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
        ports.listen(SubnetId(2), 137, [1; 16], 5, Subscription::Unsubscribed);
        ports.listen(SubnetId(2), 137, [1; 16], 7, Member);
        assert_eq!(woken(&ports, 2, 137, b"a"), [3, 7]);
        assert_eq!(woken(&ports, 2, 137, b"a!"), [0; 0]);
    }
}
