//! DNS in a plan.

use crate::dns::{DnsServerConfig, ResolverConfig};
use crate::scenario::{HostRef, WorldPlan};
use std::sync::Arc;

impl WorldPlan {
    /// The resolver of a host; `None` for one that has NetBIOS only.
    pub fn resolver_of(&self, host: HostRef) -> Option<&Arc<ResolverConfig>> {
        self.part_of_group(host)
    }

    /// The DNS server of a host.
    pub fn dns_server_of(&self, host: HostRef) -> Option<&DnsServerConfig> {
        self.part_of_group(host)
    }

    /// All DNS servers.
    pub fn dns_servers(&self) -> impl Iterator<Item = (HostRef, &DnsServerConfig)> {
        self.host_refs().filter_map(|host| Some((host, self.dns_server_of(host)?)))
    }
}
