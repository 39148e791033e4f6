//! Who hears a broadcast.
//!
//! A broadcast reaches a whole subnet and concerns few: what it is about is a *topic*, read from its bytes by
//! the protocol that owns the port, and a service says which topics it listens for. To everybody else it is a
//! packet that they drop, and nobody is woken to drop it.

use crate::net::SubnetId;
use std::collections::{BTreeMap, BTreeSet};
use winstorm_base::NameNumbers;

/// What a broadcast is about: a NetBIOS name, the address of an adapter; the same for all where a protocol
/// makes no difference.
pub type Topic = [u8; 16];

/// Whom a broadcast concerns.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Addressees {
    /// Everybody who listens for its topic.
    All(Topic),
    /// Only those who are alone with it: members of a group let others come and go.
    Alone(Topic),
    /// Nobody.
    Nobody,
}

/// Reads from a payload whom it concerns.
pub type ReadTopic = fn(&[u8]) -> Addressees;

/// Who listens on one port of one subnet.
#[derive(Debug, Default)]
struct Listeners {
    topics: NameNumbers,
    /// By topic: one listener. Most have no other, and a set of their own would cost more than the host that
    /// bears the name.
    first: Vec<(u32, Ear)>,
    /// The others, by topic and whether as members of many: a bit for each host, 64 in a row.
    others: BTreeMap<(u32, bool, u32), u64>,
    /// By topic: whether there ever were others.
    has_others: Vec<bool>,
}

/// Every port with a protocol, and who listens where.
#[derive(Debug, Default)]
pub(super) struct Ports {
    readers: Vec<(u16, ReadTopic)>,
    listeners: BTreeMap<(SubnetId, u16), Listeners>,
    /// Subnet and port, and host and service that want every broadcast there.
    overhearing: BTreeSet<((SubnetId, u16), (usize, usize))>,
}

impl Ports {
    /// Broadcasts to this port are read so.
    pub(super) fn open(&mut self, port: u16, reader: ReadTopic) {
        if self.readers.iter().all(|(known, _)| *known != port) {
            self.readers.push((port, reader));
        }
    }

    /// A host listens for a topic on a subnet, or does not any more.
    pub(super) fn listen(
        &mut self,
        on: SubnetId,
        (port, topic): (u16, Topic),
        host: u32,
        how: Ear,
    ) {
        let there = self.listeners.entry((on, port)).or_default();
        let topic = there.topics.number(&topic);
        if topic == there.first.len() {
            there.first.push((host, how));
            there.has_others.push(false);
        }
        if there.first[topic].0 == host {
            there.first[topic].1 = how;
            return;
        }
        there.has_others[topic] = true;
        for (member, ear) in [(false, Ear::Alone), (true, Ear::Member)] {
            let (row, bit) = ((topic as u32, member, host / 64), 1 << (host % 64));
            if how == ear {
                *there.others.entry(row).or_default() |= bit;
            } else if let Some(bits) = there.others.get_mut(&row) {
                *bits &= !bit;
            }
        }
    }

    /// A service of a host wants every broadcast to a port of a subnet, or does not any more.
    pub(super) fn overhear(&mut self, at: (SubnetId, u16), who: (usize, usize), wants: bool) {
        match wants {
            true => self.overhearing.insert((at, who)),
            false => self.overhearing.remove(&(at, who)),
        };
    }

    /// Those who do, in order.
    pub(super) fn overhearing(&self, at: (SubnetId, u16)) -> Vec<(usize, usize)> {
        let there = self.overhearing.range((at, (0, 0))..(at, (usize::MAX, 0)));
        there.map(|(_, who)| *who).collect()
    }

    /// Adds the hosts that a broadcast concerns, in order.
    pub(super) fn concerned(&self, on: SubnetId, port: u16, payload: &[u8], hosts: &mut Vec<u32>) {
        let Some((_, read)) = self.readers.iter().find(|(known, _)| *known == port) else { return };
        let (topic, alone) = match read(payload) {
            Addressees::All(topic) => (topic, false),
            Addressees::Alone(topic) => (topic, true),
            Addressees::Nobody => return,
        };
        let Some(there) = self.listeners.get(&(on, port)) else { return };
        let Some(topic) = there.topics.find(&topic) else { return };
        let (first, (host, how)) = (hosts.len(), there.first[topic]);
        hosts.extend((how == Ear::Alone || how == Ear::Member && !alone).then_some(host));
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

/// How a host listens for a topic.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Ear {
    /// Not at all.
    Deaf,
    /// As one of many.
    Member,
    /// As the only one, who minds others.
    Alone,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn first_byte(payload: &[u8]) -> Addressees {
        match payload {
            [b'a', b'!', ..] => Addressees::Alone([1; 16]),
            [b'a', ..] => Addressees::All([1; 16]),
            _ => Addressees::Nobody,
        }
    }

    #[test]
    fn a_broadcast_wakes_whom_it_concerns_on_its_port_and_subnet() {
        let mut ports = Ports::default();
        ports.open(137, first_byte);
        ports.open(67, first_byte);
        for (host, how) in [(7, Ear::Alone), (3, Ear::Member), (5, Ear::Member)] {
            ports.listen(SubnetId(2), (137, [1; 16]), host, how);
        }
        let woken = |ports: &Ports, on, port, payload: &[u8]| {
            let mut hosts = Vec::new();
            ports.concerned(SubnetId(on), port, payload, &mut hosts);
            hosts
        };
        assert_eq!(woken(&ports, 2, 137, b"a"), [3, 5, 7]);
        assert_eq!(woken(&ports, 2, 137, b"a!"), [7]);
        for (on, port, payload) in [(1, 137, b"a"), (2, 67, b"a"), (2, 137, b"b"), (2, 138, b"a")] {
            assert_eq!(woken(&ports, on, port, payload), [0; 0]);
        }
        ports.listen(SubnetId(2), (137, [1; 16]), 5, Ear::Deaf);
        ports.listen(SubnetId(2), (137, [1; 16]), 7, Ear::Member);
        assert_eq!(
            (woken(&ports, 2, 137, b"a"), woken(&ports, 2, 137, b"a!")),
            (vec![3, 7], vec![])
        );
    }
}
