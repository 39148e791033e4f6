//! The DNS registration of a network name in a failover cluster (SDK: RegisterAllProvidersIP,
//! HostRecordTTL). The node's resolver sends the updates, and repeats them daily.

use super::{DllPhase, Topic};
use crate::host::service::ClusterHost;
use crate::machines::config::ResourceKind;
use crate::machines::io::ResourceEvent;
use crate::machines::wire::ResourceId;
use winstorm_sim::HostContext;
use winstorm_wire::NetbiosName;
use winstorm_wire::name_notices::HostRecordRequest;

impl ClusterHost {
    /// Tells the resolver which addresses a Network Name resource registers: none unless it is online.
    pub(super) fn update_host_record(&self, resource: ResourceId, cx: &mut HostContext<'_>) {
        let kind_of = |id: ResourceId| &self.dlls[usize::from(id.0)].config.kind;
        let ResourceKind::NetworkName { dns: Some(dns), .. } = *kind_of(resource) else { return };
        let Some(&name) = self.names_of(resource).first() else { return };
        let mut addresses = Vec::new();
        if self.phase(resource) == DllPhase::Running {
            let mut providers = self.dependency_closure(resource);
            providers.sort_unstable();
            for id in providers {
                if let ResourceKind::IpAddress { address, .. } = *kind_of(id)
                    && (dns.registers_all || self.has_address(id))
                {
                    addresses.push(address);
                }
            }
        }
        cx.notify(HostRecordRequest { name, addresses, ttl: dns.ttl });
    }

    pub(crate) fn on_host_record_failed(&mut self, name: NetbiosName) {
        for resource in Vec::from_iter(self.running_with(Topic::Name(name))) {
            self.report_to_service(resource, ResourceEvent::DnsRegistrationFailed);
        }
    }
}
