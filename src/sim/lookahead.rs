//! Prefetches the state of the hosts that upcoming timers and steps will wake.
//!
//! In a large network, a host has left the processor's caches by the time that its next timer
//! fires. Its state lies behind a chain of pointers, each of which can be followed only after the
//! previous one has been loaded, so the links are prefetched in successive calls.

use super::host::{Host, ServiceSlot};
use super::kind;
use crate::net::Network;
use std::cell::Cell;
use winstorm_base::{Event, SimTime, prefetch, prefetch_all};

/// The number of hosts up to which their state is assumed to stay in the caches.
pub(super) const HOSTS_CACHED: usize = 1024;

/// The hosts of the last three upcoming events, newest first. Each comes with the time by which a
/// service must be due in order to be prefetched.
///
/// The array is in a `Cell` because prefetching has only a shared reference to the world.
#[derive(Default)]
pub(super) struct UpcomingHosts(Cell<[(u32, SimTime); 3]>);

impl UpcomingHosts {
    /// Prefetches the host that `event` targets, and the next link for each of the earlier hosts.
    #[inline(never)]
    pub(super) fn advance(&self, event: &Event, hosts: &[Host], net: &Network) {
        let Some(host) = hosts.get(event.target.0 as usize) else { return };
        prefetch_all(host);
        let due_by = if event.payload == kind::TIMER { event.time } else { SimTime::MAX };
        let [first, second, third] = self.0.get();
        self.0.set([(event.target.0, due_by), first, second]);

        let host = &hosts[first.0 as usize];
        prefetch_all(&host.services[..]);
        net.prefetch_interface(host.interface);
        host.system.iter().for_each(|system| prefetch(&system.hives.flush_at));
        let due_services = |(host, due_by): (u32, SimTime)| {
            let slots = hosts[host as usize].services.iter();
            slots.filter(move |slot| slot.next <= due_by).filter_map(|slot| slot.service.as_deref())
        };
        due_services(second).for_each(prefetch_all);
        due_services(third).for_each(|service| service.prefetch());
    }
}

/// Prefetches a service that is about to be called, so that its cache misses overlap.
pub(super) fn prefetch_service(slot: &ServiceSlot) {
    if let Some(service) = slot.service.as_deref() {
        prefetch_all(service);
        service.prefetch();
    }
}
