//! The browser parts of a plan: which hosts run the service, and with which settings.

use crate::host::events::Electorate;
use crate::host::registry::BrowserPlan;
use crate::machines::profile::DomainRole;
use std::sync::Arc;
use winstorm_netbios::keys::nbt::plan::{DomainRef, NbtPlanExt};
use winstorm_scenario::WorldPlan;
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;
use winstorm_wire::{CodePage, NetbiosName, Suffix};

/// The hosts that make browse requests.
pub(crate) struct BrowsingHosts(pub Vec<HostId>);

/// A filter that selects electorates by their domain or workgroup and their subnet. An electorate
/// is a set of hosts that elect one master browser. A field that is `None` matches any value.
#[derive(Copy, Clone)]
pub(crate) struct ElectorateFilter {
    pub group: Option<NetbiosName>,
    pub subnet: Option<SubnetId>,
}

/// A subnet on which an external program is a browser. Its workgroup, role and list are unknown.
#[derive(PartialEq, Debug)]
pub(crate) struct ExternalBrowser(pub SubnetId);

impl ElectorateFilter {
    pub(crate) const ALL: ElectorateFilter = ElectorateFilter { group: None, subnet: None };

    pub(crate) fn matches(self, electorate: &Electorate) -> bool {
        self.group.is_none_or(|own| own == electorate.group)
            && self.subnet.is_none_or(|on| on == electorate.subnet)
    }

    /// Describes the filter as a suffix such as ` of CORP on east`, omitting the parts that are not
    /// set.
    pub(crate) fn describe(self, plan: &WorldPlan) -> String {
        let of = self.group.map(|group| format!(" of {}", group.text()));
        let on = self.subnet.map(|on| format!(" on {}", plan.subnets[on.index()].name));
        of.into_iter().chain(on).collect()
    }
}

/// Looks up which hosts of a [`WorldPlan`] take part in browsing, and with which settings.
pub(crate) trait BrowserPlanExt {
    fn browser_of(&self, host: HostId) -> Option<&Arc<BrowserPlan>>;

    /// Returns the hosts that run the browser service, in any role.
    fn browsers(&self) -> impl Iterator<Item = HostId>;

    fn may_be_domain_master(&self, host: HostId) -> bool;

    /// Returns the name under which `host` appears in browse lists.
    fn listed_as(&self, host: HostId) -> NetbiosName;

    /// Returns the host that appears in browse lists as `name`.
    fn host_listed_as(&self, name: NetbiosName) -> Option<HostId>;

    /// Returns the name of the domain or workgroup of `host`.
    fn workgroup_of(&self, host: HostId) -> NetbiosName;

    fn workgroup_named(&self, domain: Option<DomainRef>) -> NetbiosName;
}

impl BrowserPlanExt for WorldPlan {
    fn browser_of(&self, host: HostId) -> Option<&Arc<BrowserPlan>> {
        self.part_of_group(host)
    }

    fn browsers(&self) -> impl Iterator<Item = HostId> {
        self.host_refs().filter(|&host| self.browser_of(host).is_some())
    }

    fn may_be_domain_master(&self, host: HostId) -> bool {
        self.browser_of(host).is_some_and(|browser| browser.role >= DomainRole::BackupController)
    }

    fn listed_as(&self, host: HostId) -> NetbiosName {
        listed_name(&self.hosts[host.index()].computer, self.code_page)
    }

    fn host_listed_as(&self, name: NetbiosName) -> Option<HostId> {
        self.browsers().find(|&host| self.listed_as(host).base() == name.base())
    }

    fn workgroup_of(&self, host: HostId) -> NetbiosName {
        self.workgroup_named(self.nbt_of(host).and_then(|nbt| nbt.domain))
    }

    fn workgroup_named(&self, domain: Option<DomainRef>) -> NetbiosName {
        listed_name(self.domain_name(domain), self.code_page)
    }
}

/// Converts a computer or domain name to the NetBIOS name that appears in browse lists. An invalid
/// name yields `*`. That fallback never reaches a simulation, because invalid names are reported
/// earlier as errors.
fn listed_name(text: &str, page: CodePage) -> NetbiosName {
    NetbiosName::new_in(text, Suffix::WORKSTATION, page).unwrap_or(NetbiosName::ANY)
}
