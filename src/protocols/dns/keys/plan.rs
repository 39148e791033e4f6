//! Accessors for the DNS parts of a plan.

use crate::machines::client::ResolverConfig;
use crate::machines::server::DnsServerConfig;
use std::sync::Arc;
use winstorm_scenario::WorldPlan;
use winstorm_sim::HostId;

/// Looks up the resolvers and DNS servers of a [`WorldPlan`].
pub trait DnsPlanExt {
    /// Returns the resolver configuration of `host`, or `None` if the host uses only NetBIOS.
    fn resolver_of(&self, host: HostId) -> Option<&Arc<ResolverConfig>>;

    /// Returns the DNS server configuration of `host`, or `None` if the host is not a DNS server.
    fn dns_server_of(&self, host: HostId) -> Option<&DnsServerConfig>;

    /// Returns every DNS server with its configuration.
    fn dns_servers(&self) -> impl Iterator<Item = (HostId, &DnsServerConfig)>;
}

impl DnsPlanExt for WorldPlan {
    fn resolver_of(&self, host: HostId) -> Option<&Arc<ResolverConfig>> {
        self.part_of_group(host)
    }

    fn dns_server_of(&self, host: HostId) -> Option<&DnsServerConfig> {
        self.part_of_group(host)
    }

    fn dns_servers(&self) -> impl Iterator<Item = (HostId, &DnsServerConfig)> {
        let groups = self.by_group().filter_map(|(first, hosts)| {
            let config = self.dns_server_of(first)?;
            Some((first.0..).take(hosts.len()).map(move |host| (HostId(host), config)))
        });
        groups.flatten()
    }
}
