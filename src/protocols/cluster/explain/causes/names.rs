//! Explains why clients do not find a network name, or get no answer from an address, that is online.

use super::case::{Case, Reported};
use crate::host::current::{at_owner, resource};
use crate::keys::grammar::PropertyKeys;
use crate::machines::config::ResourceKind;
use std::net::Ipv4Addr;
use winstorm_base::SimDuration;
use winstorm_language::document::quoted;
use winstorm_netbios::history::nbt::questions::CachedVirtualAddress;
use winstorm_scenario::metrics::CauseKind::Setting;

impl Case<'_, '_> {
    /// Blames `enable_netbios`, if the resource with this `address` came online without it (KB 4556018).
    pub(super) fn netbios_disabled(&mut self, address: Ipv4Addr) -> Option<Reported> {
        let config = &self.plan.config;
        let id =
            self.plan.resource_with_address(address).filter(|_| config.is_failover_cluster())?;
        let group = self.plan.resource(id).group;
        let running = at_owner(group, self.site, self.world)?.config_at_start(id)?;
        let ResourceKind::IpAddress { netbios: false, .. } = running.kind else { return None };
        let summary = format!(
            "NetBIOS is not bound to the address {address}, which is the default from Server 2016 \
             (KB 4556018). `enable_netbios` takes effect when the address next comes online."
        );
        let suspect = self.resource_key(id, PropertyKeys::ENABLE_NETBIOS, false, true);
        self.report(self.site.owner(group)?, Setting, "cluster.netbios-disabled", summary, suspect)
    }

    /// Blames the DNS settings of a name that has moved to another subnet.
    pub(super) fn cached_address(&mut self, cached: &CachedVirtualAddress) -> Option<Reported> {
        let (_, id, _) =
            self.plan.network_names().find(|(own, ..)| own.base() == cached.name.base())?;
        let config = resource(id, self.site, self.world)?;
        let ResourceKind::NetworkName { dns: Some(dns), .. } = config.kind else { return None };
        if dns.registers_all || !self.plan.alternative_addresses(id).contains(&cached.address) {
            return None;
        }
        let ttl = SimDuration::from_secs(dns.ttl.into());
        let summary =
            format!("The name has moved to another subnet, and its old record lasts for {ttl}.");
        let suspects = [
            self.resource_key(
                id,
                PropertyKeys::HOST_RECORD_TTL,
                quoted(&ttl.to_exact_string()),
                "1min",
            ),
            self.resource_key(id, PropertyKeys::REGISTER_ALL_PROVIDERS_IP, false, true),
        ];
        let owner = self.site.owner(config.group)?;
        self.report(
            owner,
            Setting,
            "cluster.host-record-ttl",
            summary,
            suspects.into_iter().flatten(),
        )
    }
}
