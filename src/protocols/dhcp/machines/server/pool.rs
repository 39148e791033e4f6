//! The address pool of one scope: which client holds which address, and which address to offer
//! next.
//!
//! An address is free, offered, leased or found in use. The lowest free address is offered first.
//! Finding it needs no search: freed addresses are kept sorted, and the addresses above them have
//! never been used.

use super::config::ScopeConfig;
use super::lease_file::{Holder, StoredLease};
use crate::machines::client_id::ClientId;
use std::net::Ipv4Addr;
use winstorm_base::{Now, SimDuration, SimTime, SortedMap, SortedSet, WallTime};

/// The availability of an address to the client that requests it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Availability {
    /// The address is leased to, offered to or reserved for this client.
    Own,
    /// The address is unassigned.
    Free,
    /// The address belongs to another client, or this client has a reservation for a different one.
    Taken,
    /// The scope does not lease this address.
    Outside,
}

/// The address pool of one scope.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct Pool {
    bindings: SortedMap<Ipv4Addr, Binding>,
    by_client: SortedMap<ClientId, Ipv4Addr>,
    reserved: SortedMap<Ipv4Addr, ClientId>,
    /// The reserved address of each client, and the index of its reservation in the scope.
    reserved_for: SortedMap<ClientId, (Ipv4Addr, usize)>,
    /// The addresses below `fresh` that were once in use and are free again.
    freed: SortedSet<Ipv4Addr>,
    /// The start of the part of the pool that has not yet been searched for free addresses, as a
    /// numeric address. From here upwards, every leasable address without a binding or reservation
    /// is free.
    fresh: u32,
    /// Leases and bad addresses, ordered by the time at which they become available again.
    ends: SortedSet<(WallTime, Ipv4Addr)>,
    /// Offers, ordered by the time at which they expire.
    offers: SortedSet<(SimTime, Ipv4Addr)>,
    /// The number of addresses that can be leased.
    size: u32,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Binding {
    Offered { client: ClientId, until: SimTime },
    Stored { lease: StoredLease, end: WallTime },
}

impl Binding {
    fn client(&self) -> Option<&ClientId> {
        match self {
            Binding::Offered { client, .. } => Some(client),
            Binding::Stored { lease, .. } => lease.holder.as_ref().map(|holder| &holder.client),
        }
    }
}

impl Pool {
    pub(super) fn new(scope: &ScopeConfig) -> Pool {
        let excluded: u32 = scope.exclusions.iter().map(|exclusion| exclusion.len()).sum();
        let reservations = || scope.reservations.iter().map(|r| (r.address, r.client.clone()));
        let beside = reservations().filter(|r| !scope.range.contains(r.0)).count() as u32;
        Pool {
            reserved: reservations().collect(),
            reserved_for: reservations()
                .zip(0..)
                .map(|((at, client), n)| (client, (at, n)))
                .collect(),
            fresh: scope.range.first.into(),
            size: scope.range.len().saturating_sub(excluded) + beside,
            ..Pool::default()
        }
    }

    /// Returns the address that is reserved for, leased to or offered to `client`.
    pub(super) fn address_of(&self, client: &ClientId) -> Option<Ipv4Addr> {
        self.reservation(client).or_else(|| self.bound_address(client))
    }

    /// Returns the address that is leased to or offered to `client`.
    pub(super) fn bound_address(&self, client: &ClientId) -> Option<Ipv4Addr> {
        self.by_client.get(client).copied()
    }

    /// Returns the address reserved for `client`. Returns `None` if the client has no reservation,
    /// or if the reserved address is still occupied by someone else. In the latter case, the client
    /// is treated as having no reservation until the address is free.
    fn reservation(&self, client: &ClientId) -> Option<Ipv4Addr> {
        let (reserved, _) = *self.reserved_for.get(client)?;
        let binding = self.bindings.get(&reserved);
        binding.is_none_or(|binding| binding.client() == Some(client)).then_some(reserved)
    }

    /// Returns the index of the reservation of `client` in [`ScopeConfig::reservations`].
    pub(super) fn reservation_index(&self, client: &ClientId) -> Option<usize> {
        self.reserved_for.get(client).map(|&(_, index)| index)
    }

    /// Returns the lease or bad-address entry for `address`. Offers are not included.
    pub(super) fn lease(&self, address: Ipv4Addr) -> Option<&StoredLease> {
        match self.bindings.get(&address)? {
            Binding::Stored { lease, .. } => Some(lease),
            Binding::Offered { .. } => None,
        }
    }

    /// Returns all leases and bad addresses, in address order.
    pub(super) fn leases(&self) -> impl Iterator<Item = (Ipv4Addr, &StoredLease)> {
        self.bindings.iter().filter_map(|(&address, binding)| match binding {
            Binding::Stored { lease, .. } => Some((address, lease)),
            Binding::Offered { .. } => None,
        })
    }

    /// Returns the number of addresses that are held for offers.
    pub(super) fn offered(&self) -> usize {
        self.offers.len()
    }

    /// Returns the number of addresses that are leased or bad.
    pub(super) fn used(&self) -> u32 {
        self.ends.len() as u32
    }

    /// Returns the number of addresses that can be leased.
    pub(super) fn size(&self) -> u32 {
        self.size
    }

    /// Returns the availability of `address` to `client`.
    pub(super) fn availability(
        &self,
        scope: &ScopeConfig,
        address: Ipv4Addr,
        client: &ClientId,
    ) -> Availability {
        if let Some(reserved) = self.reservation(client) {
            return if reserved == address { Availability::Own } else { Availability::Taken };
        }
        let for_others = self.reserved.get(&address).is_some_and(|reserved| reserved != client);
        match self.bindings.get(&address) {
            _ if for_others => Availability::Taken,
            Some(binding) if binding.client() == Some(client) => Availability::Own,
            Some(_) => Availability::Taken,
            None if is_leasable(scope, address) => Availability::Free,
            None => Availability::Outside,
        }
    }

    /// Returns the lowest free address, or `None` if the scope is exhausted.
    pub(super) fn lowest_free(&mut self, scope: &ScopeConfig) -> Option<Ipv4Addr> {
        while let Some(&address) = self.freed.first() {
            if is_leasable(scope, address) {
                return Some(address);
            }
            // The address was leased before the scope was reconfigured.
            self.freed.remove(&address);
        }
        self.lowest_fresh(scope)
    }

    fn lowest_fresh(&mut self, scope: &ScopeConfig) -> Option<Ipv4Addr> {
        while self.fresh <= scope.range.last.into() {
            let address = Ipv4Addr::from(self.fresh);
            let excluded = scope.exclusions.iter().find(|exclusion| exclusion.contains(address));
            // No sum overflows, because a valid range never includes 255.255.255.255.
            self.fresh = match excluded {
                Some(exclusion) => u32::from(exclusion.last) + 1,
                None if self.is_bound(address) => self.fresh + 1,
                None => return Some(address),
            };
        }
        None
    }

    fn is_bound(&self, address: Ipv4Addr) -> bool {
        self.bindings.contains_key(&address) || self.reserved.contains_key(&address)
    }

    /// Holds `address` for `client` until the offer expires. Does nothing if the address is leased
    /// or bad.
    pub(super) fn offer(&mut self, address: Ipv4Addr, client: &ClientId, until: SimTime) {
        if matches!(self.bindings.get(&address), Some(Binding::Stored { .. })) {
            return;
        }
        self.bind(address, Binding::Offered { client: client.clone(), until });
        self.offers.insert((until, address));
    }

    /// Records a lease or a bad address. The address becomes available again `grace` after it
    /// expires.
    pub(super) fn store(&mut self, address: Ipv4Addr, lease: StoredLease, grace: SimDuration) {
        let end = lease.until + grace;
        self.bind(address, Binding::Stored { lease, end });
        self.ends.insert((end, address));
    }

    fn bind(&mut self, address: Ipv4Addr, binding: Binding) {
        // Most bindings renew a lease or confirm an offer, which leaves the other indexes as they are.
        if let Some(old) = self.bindings.get_mut(&address)
            && old.client() == binding.client()
        {
            let old = std::mem::replace(old, binding);
            return self.forget_end(address, &old);
        }
        self.free(address);
        self.freed.remove(&address);
        if let Some(client) = binding.client() {
            // A client has one address in a scope.
            if let Some(other) = self.by_client.insert(client.clone(), address) {
                self.unbind(other);
            }
        }
        self.bindings.insert(address, binding);
    }

    /// Makes `address` available to any client.
    pub(super) fn free(&mut self, address: Ipv4Addr) {
        if let Some(client) = self.unbind(address) {
            self.by_client.remove(&client);
        }
    }

    fn unbind(&mut self, address: Ipv4Addr) -> Option<ClientId> {
        let binding = self.bindings.remove(&address)?;
        let client = binding.client().cloned();
        self.forget_end(address, &binding);
        if u32::from(address) < self.fresh && !self.reserved.contains_key(&address) {
            self.freed.insert(address);
        }
        client
    }

    fn forget_end(&mut self, address: Ipv4Addr, binding: &Binding) {
        match *binding {
            Binding::Offered { until, .. } => self.offers.remove(&(until, address)),
            Binding::Stored { end, .. } => self.ends.remove(&(end, address)),
        };
    }

    /// Frees the addresses of the offers that expire by `time`.
    pub(super) fn withdraw_offers(&mut self, time: SimTime) {
        while let Some(&(until, address)) = self.offers.first()
            && until <= time
        {
            self.free(address);
        }
    }

    /// Frees expired offers and leases. Returns the addresses whose leases were removed.
    pub(super) fn reclaim(&mut self, now: Now) -> Vec<Ipv4Addr> {
        self.withdraw_offers(now.time);
        let mut gone = Vec::new();
        let has_ended = |&&(end, _): &&_| end <= now.wall && end != WallTime::NEVER;
        while let Some(&(_, address)) = self.ends.first().filter(has_ended) {
            self.free(address);
            gone.push(address);
        }
        gone
    }
}

/// Returns `true` if `address` is in the scope's range and not excluded.
fn is_leasable(scope: &ScopeConfig, address: Ipv4Addr) -> bool {
    scope.range.contains(address) && !scope.exclusions.iter().any(|e| e.contains(address))
}

impl StoredLease {
    /// Creates a lease for `client`, truncating the host name to `NAME_MAX` bytes.
    pub(super) fn held(client: ClientId, name: &[u8], until: WallTime) -> StoredLease {
        let name = name[..name.len().min(NAME_MAX)].into();
        StoredLease { holder: Some(Holder { client, name }), until }
    }
}

/// The maximum number of host name bytes stored: the length limit of a DNS label.
const NAME_MAX: usize = 63;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AddressRange, DhcpProfile, Reservation, ScopeSubnet};
    use proptest::prelude::*;

    fn address(last: u8) -> Ipv4Addr {
        Ipv4Addr::new(10, 0, 0, last)
    }

    fn client(n: u8) -> ClientId {
        ClientId::from_bytes(&[1, n]).expect("short enough")
    }

    /// Returns a scope with addresses 10 to 19, excluding 13 and 14. Address 16 is reserved for
    /// client 200.
    fn scope() -> ScopeConfig {
        let range = AddressRange::new(address(10), address(19));
        let mut scope =
            ScopeConfig::new(ScopeSubnet::new(address(0), 24), range, &DhcpProfile::w2k());
        scope.exclusions.push(AddressRange::new(address(13), address(14)));
        let (address, client) = (address(16), client(200));
        scope.reservations.push(Reservation { address, client, options: Default::default() });
        scope
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(winstorm_test_size::cases(256)))]

        /// After any sequence of operations, the pool agrees with a plain list on the lowest free
        /// address.
        #[test]
        fn the_lowest_free_address_is_next(steps in proptest::collection::vec((0u8..4, 0u8..30), 0..80)) {
            let scope = scope();
            let mut pool = Pool::new(&scope);
            let mut taken: SortedMap<Ipv4Addr, ClientId> = SortedMap::new();
            for (what, n) in steps {
                let free = |taken: &SortedMap<Ipv4Addr, ClientId>| [10, 11, 12, 15, 17, 18, 19]
                    .map(address).into_iter().find(|a| !taken.contains_key(a));
                prop_assert_eq!(pool.lowest_free(&scope), free(&taken));
                let chosen = match what {
                    0 => free(&taken),
                    // The client requests a specific address.
                    1 => Some(address(10 + n % 10)),
                    _ => None,
                };
                let is_free = |&a: &Ipv4Addr| pool.availability(&scope, a, &client(n)) == Availability::Free;
                if let Some(chosen) = chosen.filter(is_free) {
                    taken.retain(|_, holder| *holder != client(n));
                    taken.insert(chosen, client(n));
                    pool.store(chosen, StoredLease::held(client(n), b"", WallTime(5)), SimDuration::ZERO);
                }
                if what > 1 {
                    taken.remove(&address(10 + n % 10));
                    pool.free(address(10 + n % 10));
                }
                for (&a, holder) in &taken {
                    prop_assert_eq!(pool.availability(&scope, a, holder), Availability::Own);
                    prop_assert_eq!(pool.address_of(holder), Some(a));
                }
            }
        }
    }
}
