//! The address pools of all scopes of a server, with the indexes that keep the cost of a request
//! independent of the number of scopes.

use super::config::{ScopeConfig, ScopeSubnet};
use super::pool::Pool;
use std::net::Ipv4Addr;
use std::ops::Deref;
use winstorm_base::sorted_by_key;

/// The pools of a server, in the order of its scopes.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct Pools {
    all: Vec<Pool>,
    /// The subnet and index of each scope, in address order. A rogue scope is also listed with the
    /// subnet that it serves.
    subnets: Vec<IndexedSubnet>,
    /// The sum of [`Pool::used`].
    used: usize,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct IndexedSubnet {
    subnet: ScopeSubnet,
    /// The index of the scope.
    scope: usize,
}

impl Pools {
    /// Creates empty pools for `scopes`, whose subnets must not overlap.
    pub(super) fn new(scopes: &[ScopeConfig]) -> Pools {
        let mut subnets = Vec::new();
        for (index, scope) in scopes.iter().enumerate() {
            subnets.push(IndexedSubnet { subnet: scope.subnet, scope: index });
            if let Some(served) = scope.rogue_on {
                subnets.push(IndexedSubnet { subnet: served, scope: index });
            }
        }
        let subnets = sorted_by_key(subnets, |entry| entry.subnet.address);
        Pools { all: scopes.iter().map(Pool::new).collect(), subnets, used: 0 }
    }

    /// Returns the index of the scope whose own or served subnet contains `address`.
    pub(super) fn scope_of(&self, address: Ipv4Addr) -> Option<usize> {
        // Subnets do not overlap, so only the last to start at or before `address` can match.
        let after = self.subnets.partition_point(|entry| entry.subnet.address <= address);
        let candidate = self.subnets[..after].last()?;
        candidate.subnet.contains(address).then_some(candidate.scope)
    }

    /// Returns the number of addresses in all scopes that are leased or bad.
    pub(super) fn used(&self) -> usize {
        #[cfg(test)]
        assert_eq!(self.used, self.all.iter().map(|pool| pool.used() as usize).sum::<usize>());
        self.used
    }

    /// Applies `change` to the pool of `scope`.
    pub(super) fn update<T>(&mut self, scope: usize, change: impl FnOnce(&mut Pool) -> T) -> T {
        let pool = &mut self.all[scope];
        self.used -= pool.used() as usize;
        let result = change(pool);
        self.used += pool.used() as usize;
        result
    }
}

impl Deref for Pools {
    type Target = [Pool];

    fn deref(&self) -> &[Pool] {
        &self.all
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AddressRange, DhcpProfile};

    #[test]
    fn an_address_belongs_to_the_scope_whose_subnet_contains_it() {
        let address = |last| Ipv4Addr::new(10, 0, 0, last);
        let scopes = [(128, 26), (16, 28), (32, 27)].map(|(first, ones)| {
            let range = AddressRange::new(address(first + 1), address(first + 2));
            ScopeConfig::new(ScopeSubnet::new(address(first), ones), range, &DhcpProfile::w2k())
        });
        let pools = Pools::new(&scopes);
        for at in (0..=255).map(address) {
            assert_eq!(
                pools.scope_of(at),
                scopes.iter().position(|scope| scope.subnet.contains(at))
            );
        }
    }
}
