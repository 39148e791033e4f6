//! Finds the expectations or probes that may be interested in an event on a host.
//!
//! A scenario may have an expectation for each of its hosts or names. Offering every event to all
//! of them would take time in proportion to the square of the number of hosts.

use winstorm_base::SortedMap;
use winstorm_scenario::observation::serving::is_silent_change;
use winstorm_scenario::{AffectedNames, NameFilter};
use winstorm_sim::{HostEventKind, HostId};
use winstorm_wire::NetbiosName;

/// The maximum number of hosts for which a subscriber is listed individually. A subscriber with more
/// hosts is offered the events of all hosts, which saves memory and a search per event.
const LISTED_HOSTS_MAX: usize = 64;

/// The indices of subscribers, by the hosts or names in which they are interested.
#[derive(Clone, Default)]
pub(crate) struct Subscribers {
    of_all_hosts: Vec<usize>,
    by_host: SortedMap<HostId, Vec<usize>>,
    by_name: Vec<(NameFilter, SortedMap<NetbiosName, Vec<usize>>)>,
}

impl Subscribers {
    /// Subscribes `index` to the events of `hosts`, or to those of all hosts if `hosts` is `None`.
    pub(crate) fn add(&mut self, index: usize, hosts: Option<&[HostId]>) {
        let Some(hosts) = hosts.filter(|hosts| hosts.len() <= LISTED_HOSTS_MAX) else {
            return self.of_all_hosts.push(index);
        };
        for &host in hosts {
            let listed = self.by_host.entry(host).or_default();
            if listed.last() != Some(&index) {
                listed.push(index);
            }
        }
    }

    /// Subscribes `index` to silent changes, and to the events that affect `name` according to
    /// `filter`.
    pub(crate) fn add_for_name(&mut self, index: usize, (name, filter): (NetbiosName, NameFilter)) {
        // A function can have several addresses, which merely splits its subscribers.
        match self.by_name.iter_mut().find(|(known, _)| std::ptr::fn_addr_eq(*known, filter)) {
            Some((_, by_name)) => by_name.entry(name).or_default().push(index),
            None => self.by_name.push((filter, [(name, vec![index])].into())),
        }
    }

    /// Returns `true` if there are no subscribers.
    pub(crate) fn is_empty(&self) -> bool {
        self.of_all_hosts.is_empty() && self.by_host.is_empty() && self.by_name.is_empty()
    }

    /// Calls `offer` once with each subscriber of `host`, and possibly with other subscribers.
    #[inline]
    pub(crate) fn for_each(&self, host: HostId, mut offer: impl FnMut(usize)) {
        let listed = if self.by_host.is_empty() { None } else { self.by_host.get(&host) };
        for indices in [&self.of_all_hosts[..], listed.map_or(&[][..], Vec::as_slice)] {
            for &index in indices {
                offer(index);
            }
        }
    }

    /// Calls `offer` once with each subscriber of a name that the event `what` affects.
    #[inline]
    pub(crate) fn for_each_name(&self, what: &HostEventKind<'_>, offer: &mut dyn FnMut(usize)) {
        for (filter, by_name) in &self.by_name {
            match if is_silent_change(what) { AffectedNames::All } else { filter(what) } {
                AffectedNames::None => {}
                AffectedNames::One(name) => {
                    by_name.get(&name).into_iter().flatten().for_each(|&index| offer(index))
                }
                AffectedNames::All => by_name.values().flatten().for_each(|&index| offer(index)),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subscriber_of_few_hosts_is_offered_only_their_events() {
        let mut subscribers = Subscribers::default();
        subscribers.add(0, None);
        subscribers.add(1, Some(&Vec::from_iter((0..100).map(HostId))));
        subscribers.add(2, Some(&[HostId(7), HostId(7)]));
        subscribers.add(3, Some(&[HostId(8)]));
        let mut offered = Vec::new();
        subscribers.for_each(HostId(7), |index| offered.push(index));
        assert_eq!(offered, [0, 1, 2]);
    }

    #[test]
    fn a_subscriber_of_a_name_is_offered_only_the_events_that_affect_it() {
        let filter: NameFilter = |what| match what {
            HostEventKind::Up => AffectedNames::One(NetbiosName::from_bytes([1; 16])),
            HostEventKind::Moved => AffectedNames::All,
            _ => AffectedNames::None,
        };
        let mut subscribers = Subscribers::default();
        for index in 0..2 {
            subscribers.add_for_name(index, (NetbiosName::from_bytes([index as u8; 16]), filter));
        }
        for (what, expected) in [
            (HostEventKind::Registry, &[][..]),
            (HostEventKind::Up, &[1]),
            (HostEventKind::Moved, &[0, 1]),
            (HostEventKind::Paused(true), &[0, 1]),
        ] {
            let mut offered = Vec::new();
            subscribers.for_each_name(&what, &mut |index| offered.push(index));
            assert_eq!(offered, expected);
        }
    }
}
