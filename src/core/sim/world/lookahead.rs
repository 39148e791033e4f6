//! Prefetches the state of the hosts that upcoming timers and steps will wake.
//!
//! In a large network, a host has left the processor's caches by the time that its next timer
//! fires. Its state lies behind a chain of pointers, each of which can be followed only after the
//! previous one has been loaded, so the links are prefetched in successive calls.

use super::World;
use crate::kind;
use winstorm_base::{Event, SimTime, prefetch, prefetch_all};

/// The number of hosts up to which their state is assumed to stay in the caches.
const HOSTS_CACHED: usize = 1024;

impl World {
    /// Returns `true` if the hosts are so many that prefetching their state pays off.
    #[inline]
    pub(super) fn exceeds_caches(&self) -> bool {
        self.hosts.len() > HOSTS_CACHED
    }

    /// Prefetches the host that `event` targets, and the next link for each of the earlier hosts.
    #[inline(never)]
    pub(super) fn look_ahead(&self, event: &Event) {
        let World { hosts, net, upcoming, .. } = self;
        let Some(host) = hosts.get(event.target.0 as usize) else { return };
        prefetch_all(host);
        let due_by = if event.payload == kind::TIMER { event.time } else { SimTime::MAX };
        let [first, second, third] = upcoming.get();
        upcoming.set([(event.target.0, due_by), first, second]);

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

    /// Prefetches a service that is about to be called, so that its cache misses overlap.
    pub(super) fn prefetch_service(&self, h: usize, slot: usize) {
        if let Some(service) = self.hosts[h].services[slot].service.as_deref() {
            prefetch_all(service);
            service.prefetch();
        }
    }
}
