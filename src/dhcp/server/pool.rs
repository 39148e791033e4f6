//! The addresses of one scope: who has which, and which is next.
//!
//! An address is free, offered, leased or found in use. The lowest free one goes first. Nothing is looked for
//! among thousands: what was freed is kept in order, and above it lies what nobody ever had.

use super::config::ScopeConfig;
use super::lease_file::{Holder, StoredLease};
use crate::ClientId;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use winstorm_base::{Now, SimDuration, SimTime, WallTime};

/// What an address is to a client that asks for it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Availability {
    /// The client has it, has just been offered it, or it is reserved for it.
    Own,
    /// Nobody has it.
    Free,
    /// Somebody else has it, or the client has a reservation for another one.
    Taken,
    /// It is not given out here.
    Outside,
}

/// The addresses of one scope.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct Pool {
    bindings: BTreeMap<Ipv4Addr, Binding>,
    by_client: BTreeMap<ClientId, Ipv4Addr>,
    reserved: BTreeMap<Ipv4Addr, ClientId>,
    reserved_for: BTreeMap<ClientId, Ipv4Addr>,
    /// Free addresses below `fresh`.
    freed: BTreeSet<Ipv4Addr>,
    /// From here on, what is not bound is free.
    fresh: u32,
    /// Leases and bad addresses by the time at which others may have them.
    ends: BTreeSet<(WallTime, Ipv4Addr)>,
    /// Offers by the time at which others may have them.
    offers: BTreeSet<(SimTime, Ipv4Addr)>,
    /// How many addresses can be given out.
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
            reserved_for: reservations().map(|(address, client)| (client, address)).collect(),
            fresh: scope.range.first.into(),
            size: scope.range.len().saturating_sub(excluded) + beside,
            ..Pool::default()
        }
    }

    /// The address that the client has, was offered, or that is reserved for it.
    pub(super) fn address_of(&self, client: &ClientId) -> Option<Ipv4Addr> {
        self.reservation(client).or_else(|| self.by_client.get(client).copied())
    }

    /// The address reserved for the client, unless somebody else still has it: until then the client is one
    /// as any other.
    fn reservation(&self, client: &ClientId) -> Option<Ipv4Addr> {
        let reserved = *self.reserved_for.get(client)?;
        let binding = self.bindings.get(&reserved);
        binding.is_none_or(|binding| binding.client() == Some(client)).then_some(reserved)
    }

    /// Whether an address is reserved for the client.
    pub(super) fn is_reserved_for(&self, client: &ClientId) -> bool {
        self.reserved_for.contains_key(client)
    }

    /// The lease of an address.
    pub(super) fn lease(&self, address: Ipv4Addr) -> Option<&StoredLease> {
        match self.bindings.get(&address)? {
            Binding::Stored { lease, .. } => Some(lease),
            Binding::Offered { .. } => None,
        }
    }

    /// All leases and bad addresses, in order.
    pub(super) fn leases(&self) -> impl Iterator<Item = (Ipv4Addr, &StoredLease)> {
        self.bindings.iter().filter_map(|(&address, binding)| match binding {
            Binding::Stored { lease, .. } => Some((address, lease)),
            Binding::Offered { .. } => None,
        })
    }

    /// Addresses in use, and how many there are in all.
    pub(super) fn usage(&self) -> (u32, u32) {
        (self.ends.len() as u32, self.size)
    }

    /// What this address is to this client.
    pub(super) fn standing(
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
            None if is_given_out(scope, address) => Availability::Free,
            None => Availability::Outside,
        }
    }

    /// The lowest free address.
    pub(super) fn lowest_free(&mut self, scope: &ScopeConfig) -> Option<Ipv4Addr> {
        while let Some(&address) = self.freed.first() {
            if is_given_out(scope, address) {
                return Some(address);
            }
            // It was leased before the scope was changed.
            self.freed.remove(&address);
        }
        self.lowest_fresh(scope)
    }

    fn lowest_fresh(&mut self, scope: &ScopeConfig) -> Option<Ipv4Addr> {
        while self.fresh <= scope.range.last.into() {
            let address = Ipv4Addr::from(self.fresh);
            let excluded = scope.exclusions.iter().find(|exclusion| exclusion.contains(address));
            let next = match excluded {
                Some(exclusion) => u32::from(exclusion.last) + 1,
                None if self.is_bound(address) => self.fresh + 1,
                None => return Some(address),
            };
            self.fresh = next;
        }
        None
    }

    fn is_bound(&self, address: Ipv4Addr) -> bool {
        self.bindings.contains_key(&address) || self.reserved.contains_key(&address)
    }

    /// Keeps an address for a client to which it is offered.
    pub(super) fn offer(&mut self, address: Ipv4Addr, client: &ClientId, until: SimTime) {
        if matches!(self.bindings.get(&address), Some(Binding::Stored { .. })) {
            return;
        }
        self.bind(address, Binding::Offered { client: client.clone(), until });
        self.offers.insert((until, address));
    }

    /// Notes a lease or a bad address; others may have it `grace` after its end.
    pub(super) fn store(&mut self, address: Ipv4Addr, lease: StoredLease, grace: SimDuration) {
        let end = lease.until + grace;
        self.bind(address, Binding::Stored { lease, end });
        self.ends.insert((end, address));
    }

    fn bind(&mut self, address: Ipv4Addr, binding: Binding) {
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

    /// Anybody may have the address from now on.
    pub(super) fn free(&mut self, address: Ipv4Addr) {
        if let Some(client) = self.unbind(address) {
            self.by_client.remove(&client);
        }
    }

    fn unbind(&mut self, address: Ipv4Addr) -> Option<ClientId> {
        let binding = self.bindings.remove(&address)?;
        let client = binding.client().cloned();
        match binding {
            Binding::Offered { until, .. } => self.offers.remove(&(until, address)),
            Binding::Stored { end, .. } => self.ends.remove(&(end, address)),
        };
        if u32::from(address) < self.fresh && !self.reserved.contains_key(&address) {
            self.freed.insert(address);
        }
        client
    }

    /// Frees what is over by now. Returned are the addresses whose leases are gone.
    pub(super) fn reclaim(&mut self, now: Now) -> Vec<Ipv4Addr> {
        while let Some(&(until, address)) = self.offers.first() {
            if until > now.time {
                break;
            }
            self.free(address);
        }
        let mut gone = Vec::new();
        while let Some(&(end, address)) = self.ends.first() {
            if end > now.wall || end == WallTime::NEVER {
                break;
            }
            self.free(address);
            gone.push(address);
        }
        gone
    }
}

/// Whether the scope gives this address out to anybody.
fn is_given_out(scope: &ScopeConfig, address: Ipv4Addr) -> bool {
    scope.range.contains(address) && !scope.exclusions.iter().any(|e| e.contains(address))
}

impl StoredLease {
    /// A lease of this client.
    pub(super) fn held(client: ClientId, name: &[u8], until: WallTime) -> StoredLease {
        let name = name[..name.len().min(NAME_MAX)].into();
        StoredLease { holder: Some(Holder { client, name }), until }
    }
}

/// Bytes of a host name that are kept: what DNS allows for a label.
const NAME_MAX: usize = 63;

#[cfg(test)]
mod tests {
    use super::super::config::{AddressRange, ScopeSubnet};
    use super::super::profile::DhcpProfile;
    use super::*;
    use proptest::prelude::*;

    fn address(last: u8) -> Ipv4Addr {
        Ipv4Addr::new(10, 0, 0, last)
    }

    fn client(n: u8) -> ClientId {
        ClientId::from_bytes(&[1, n]).expect("short enough")
    }

    /// Addresses 10 to 19 without 13 and 14; 16 is reserved for client 200.
    fn scope() -> ScopeConfig {
        let range = AddressRange::new(address(10), address(19));
        let mut scope =
            ScopeConfig::new(ScopeSubnet::new(address(0), 24), range, &DhcpProfile::w2k());
        scope.exclusions.push(AddressRange::new(address(13), address(14)));
        scope.reservations.push(super::super::config::Reservation {
            address: address(16),
            client: client(200),
            options: Default::default(),
        });
        scope
    }

    proptest! {
        /// Whatever happens, the pool gives what a plain list would: the lowest address that nobody has.
        #[test]
        fn the_lowest_free_address_is_next(steps in proptest::collection::vec((0u8..4, 0u8..30), 0..80)) {
            let scope = scope();
            let mut pool = Pool::new(&scope);
            let mut taken: BTreeMap<Ipv4Addr, ClientId> = BTreeMap::new();
            for (what, n) in steps {
                let free = |taken: &BTreeMap<Ipv4Addr, ClientId>| [10, 11, 12, 15, 17, 18, 19]
                    .map(address).into_iter().find(|a| !taken.contains_key(a));
                prop_assert_eq!(pool.lowest_free(&scope), free(&taken));
                let chosen = match what {
                    0 => free(&taken),
                    // A client that asks for a certain address.
                    1 => Some(address(10 + n % 10)),
                    _ => None,
                };
                let is_free = |&a: &Ipv4Addr| pool.standing(&scope, a, &client(n)) == Availability::Free;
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
                    prop_assert_eq!(pool.standing(&scope, a, holder), Availability::Own);
                    prop_assert_eq!(pool.address_of(holder), Some(a));
                }
            }
        }
    }
}
