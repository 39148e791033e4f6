//! Who hears a broadcast.
//!
//! A broadcast reaches a whole subnet and concerns few: what it is about is a *topic*, read from its bytes by
//! the protocol that owns the port, and a service says which topics it listens for. To everybody else it is a
//! packet that they drop, and nobody is woken to drop it.

use crate::net::SubnetId;
use std::collections::BTreeSet;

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

/// That a host listens: port and topic, whether as a member of many, and the host. One flat entry each, as
/// most names have one listener: a set of their own would cost more than the host that bears the name.
type Listener = (u16, Topic, bool, u32);

/// Every port with a protocol, and who listens where.
#[derive(Debug, Default)]
pub(super) struct Ports {
    readers: Vec<(u16, ReadTopic)>,
    /// By subnet, as far as anybody listened there.
    listeners: Vec<BTreeSet<Listener>>,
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
        // Hosts come to subnets on which none stood at first.
        let subnets = on.0 as usize + 1;
        if self.listeners.len() < subnets {
            self.listeners.resize_with(subnets, BTreeSet::new);
        }
        let there = &mut self.listeners[on.0 as usize];
        for (member, ear) in [(false, Ear::Alone), (true, Ear::Member)] {
            let listener = (port, topic, member, host);
            if how == ear {
                there.insert(listener)
            } else {
                there.remove(&listener)
            };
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
        let Some(there) = self.listeners.get(on.0 as usize) else { return };
        let first = hosts.len();
        let last = (port, topic, !alone, u32::MAX);
        hosts.extend(there.range((port, topic, false, 0)..=last).map(|listener| listener.3));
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
