//! Explains why clients do not find a network name that is online.

use super::case::{Case, Reported};
use crate::ResourceKind;
use crate::model::current::resource;
use crate::model::grammar::PropertyKeys;
use winstorm_base::SimDuration;
use winstorm_language::document::quoted;
use winstorm_netbios::nbt::model::questions::CachedVirtualAddress;
use winstorm_scenario::metrics::CauseKind::Setting;

impl Case<'_, '_> {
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
