//! DNS in a plan.

use crate::{DnsServerConfig, ResolverConfig};
use std::sync::Arc;
use winstorm_scenario::{HostRef, WorldPlan};

/// Extends [`WorldPlan`] with the accessors of this protocol.
pub trait DnsPlanExt {
    /// The resolver of a host; `None` for one that has NetBIOS only.
    fn resolver_of(&self, host: HostRef) -> Option<&Arc<ResolverConfig>>;

    /// The DNS server of a host.
    fn dns_server_of(&self, host: HostRef) -> Option<&DnsServerConfig>;

    /// All DNS servers.
    fn dns_servers(&self) -> impl Iterator<Item = (HostRef, &DnsServerConfig)>;
}

impl DnsPlanExt for WorldPlan {
    fn resolver_of(&self, host: HostRef) -> Option<&Arc<ResolverConfig>> {
        self.part_of_group(host)
    }

    fn dns_server_of(&self, host: HostRef) -> Option<&DnsServerConfig> {
        self.part_of_group(host)
    }

    fn dns_servers(&self) -> impl Iterator<Item = (HostRef, &DnsServerConfig)> {
        self.host_refs().filter_map(|host| Some((host, self.dns_server_of(host)?)))
    }
}
