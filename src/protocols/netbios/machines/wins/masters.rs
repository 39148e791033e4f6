//! The list of domains that a domain master browser reads by RPC, which consists of every active
//! `<1B>` name (Q120151).
//!
//! The server caches the list for three minutes (RAIW 3.1.1), so a new domain may be missing for
//! that long.

use super::core::Core;
use std::net::Ipv4Addr;
use winstorm_base::{Now, SimDuration, SimTime, SortedMap};
use winstorm_wire::{NetbiosName, ScopeId};

/// How long the server caches its list of domain master browsers (RAIW 3.1.1).
const CACHE_LIFETIME: SimDuration = SimDuration::from_mins(3);

/// The cached list of domain masters.
#[derive(Clone, Debug, Default)]
pub(super) struct DomainMasters {
    built_at: Option<SimTime>,
    by_scope: SortedMap<ScopeId, Vec<(NetbiosName, Ipv4Addr)>>,
}

impl DomainMasters {
    /// Returns every active `<1B>` name in `scope` with its holder's address. The list is at most
    /// three minutes old.
    pub(super) fn at(
        &mut self,
        core: &Core,
        scope: &ScopeId,
        now: Now,
    ) -> &[(NetbiosName, Ipv4Addr)] {
        if self.built_at.is_none_or(|built| now.time.since(built) >= CACHE_LIFETIME) {
            *self = DomainMasters { built_at: Some(now.time), by_scope: SortedMap::new() };
            for record in core.names.domain_masters() {
                let holder = record.holder(core.own, now.wall);
                let list = self.by_scope.entry(record.scope.clone()).or_default();
                list.extend(holder.map(|address| (record.name, address)));
            }
        }
        self.by_scope.get(scope).map_or(&[], Vec::as_slice)
    }
}
