//! Gives a subnet to each address pool that is not simply a subnet of a site.
//!
//! VPN clients cannot reach a site by broadcast, even if their addresses are taken from one of its
//! subnets. Because addresses in a scenario are unique, such a pool gets invented addresses.

use super::types::{ImportedNetwork, is_usable};
use crate::facts::addresses::{move_scope, subtract_ranges};
use crate::facts::{Citation, Export, ScopeFact, ScopeKind};
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SortedMap};

/// The start of the shared address space (RFC 6598), from which subnets are invented.
const FIRST_INVENTED: Ipv4Addr = Ipv4Addr::new(100, 64, 0, 0);
/// The number of /24 subnets in the shared address space.
const INVENTED_MAX: u32 = 1 << 14;

impl ImportedNetwork {
    /// Adds the scopes that are isolated or unplaced. The subnets of the sites must be known.
    pub(super) fn add_separate_pools(&mut self, exports: &[Export]) {
        let mut invented = (0..INVENTED_MAX).filter_map(|n| {
            Prefix::new(Ipv4Addr::from_bits(FIRST_INVENTED.to_bits() + (n << 8)), 24)
        });
        let mut known: SortedMap<_, Vec<ScopeFact>> = SortedMap::new();
        for (index, fact) in exports.iter().flat_map(|export| &export.dhcp).enumerate() {
            for scope in fact.scopes.iter().filter(|scope| scope.kind != ScopeKind::Lan) {
                // A second export of the same server repeats its pools.
                let alike =
                    known.entry((&fact.server, scope.subnet.network(), &scope.name)).or_default();
                let bare = ScopeFact { at: Citation::default(), ..scope.clone() };
                if fact.server.is_some() && alike.contains(&bare) {
                    continue;
                }
                alike.push(bare);
                let mut scope = scope.clone();
                if scope.kind == ScopeKind::Unplaced || !self.is_apart(&scope) {
                    let Some(subnet) = invented.find(|subnet| self.is_vacant(*subnet)) else {
                        return;
                    };
                    let why = match scope.kind {
                        ScopeKind::Unplaced => "no source gives the subnet of this pool".into(),
                        _ => format!("this pool shares {} with other computers", scope.subnet),
                    };
                    self.findings.guesses.push(format!(
                        "{}: {why}; its clients are simulated in {subnet}, from which broadcasts \
                         reach no other computer",
                        scope.at
                    ));
                    scope.options.router = None;
                    scope.ranges.clear();
                    scope.excluded.clear();
                    move_scope(&mut scope, subnet);
                }
                scope.ranges = subtract_ranges(&scope.ranges, &std::mem::take(&mut scope.excluded));
                let server = self.locate_dhcp_server(index);
                self.place_dhcp_server(index, server);
                let subnet = self.put_subnet(scope.subnet, Some(scope.at.clone()));
                subnet.dhcp = Some((server, scope));
            }
        }
    }

    /// Returns `true` if the subnet of `scope` contains nothing but the clients of the scope.
    fn is_apart(&self, scope: &ScopeFact) -> bool {
        let is_leased = |address: &Ipv4Addr| {
            scope.ranges.iter().any(|(first, last)| (first..=last).contains(&address))
        };
        let mut servers = scope.options.wins.iter().flatten();
        scope.ranges.first().is_some_and(|&(first, _)| is_usable(first))
            && self.overlapping(scope.subnet).next().is_none()
            && self.machines_on(scope.subnet).all(|(address, _)| is_leased(address))
            && !servers.any(|server| scope.subnet.contains(*server))
    }

    fn is_vacant(&self, subnet: Prefix) -> bool {
        self.overlapping(subnet).next().is_none() && self.machines_on(subnet).next().is_none()
    }
}
