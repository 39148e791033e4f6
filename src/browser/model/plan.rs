//! Browsers in a plan: which hosts have the service, and how it is set up.

use super::news::Electorate;
use crate::{BrowserConfig, DomainRole};
use std::sync::Arc;
use winstorm_netbios::nbt::model::plan::{DomainRef, NbtPlanExt};
use winstorm_scenario::{Changed, HostRef, WorldPlan};
use winstorm_sim::net::SubnetId;
use winstorm_wire::{NetbiosName, Suffix};

/// The service of the hosts of one entry.
#[derive(Debug)]
pub(super) struct BrowserPlan {
    /// As the version and the scenario's keys have it, without the registry.
    pub config: Arc<BrowserConfig>,
    pub role: DomainRole,
    /// The keys that the entry has, which go before the registry.
    pub keys: Vec<String>,
    /// Those that change something.
    pub changed: Vec<Changed>,
}

/// These hosts ask for lists.
pub(super) struct Browses(pub Vec<HostRef>);

/// The electorates that a word is about: all, unless it names a group or a subnet.
#[derive(Copy, Clone)]
pub(super) struct Whereabouts {
    pub group: Option<NetbiosName>,
    pub subnet: Option<SubnetId>,
}

impl Whereabouts {
    pub(super) fn has(self, it: &Electorate) -> bool {
        self.group.is_none_or(|own| own == it.group) && self.subnet.is_none_or(|on| on == it.subnet)
    }

    /// ` of CORP on east`, as far as that is said.
    pub(super) fn in_words(self, plan: &WorldPlan) -> String {
        let of = self.group.map(|group| format!(" of {}", group.text()));
        let on = self.subnet.map(|on| format!(" on {}", plan.subnets[on.index()].name));
        of.into_iter().chain(on).collect()
    }
}

/// Extends [`WorldPlan`] with the accessors of this protocol.
pub trait BrowserPlanExt {
    fn browser_of(&self, host: HostRef) -> Option<&Arc<BrowserPlan>>;

    /// The hosts that have the service, whatever their part.
    fn browsers(&self) -> impl Iterator<Item = HostRef>;

    fn may_be_domain_master(&self, host: HostRef) -> bool;

    /// A host's name as lists have it.
    fn listed_as(&self, host: HostRef) -> NetbiosName;

    /// That of its domain or workgroup.
    fn workgroup_of(&self, host: HostRef) -> NetbiosName;

    fn workgroup_named(&self, domain: Option<DomainRef>) -> NetbiosName;
}

impl BrowserPlanExt for WorldPlan {
    fn browser_of(&self, host: HostRef) -> Option<&Arc<BrowserPlan>> {
        self.part_of_group(host)
    }

    fn browsers(&self) -> impl Iterator<Item = HostRef> {
        self.host_refs().filter(|&host| self.browser_of(host).is_some())
    }

    fn may_be_domain_master(&self, host: HostRef) -> bool {
        self.browser_of(host).is_some_and(|it| it.role >= DomainRole::BackupController)
    }

    fn listed_as(&self, host: HostRef) -> NetbiosName {
        listed_name(&self.hosts[host.index()].computer)
    }

    fn workgroup_of(&self, host: HostRef) -> NetbiosName {
        self.workgroup_named(self.nbt_of(host).and_then(|nbt| nbt.domain))
    }

    fn workgroup_named(&self, domain: Option<DomainRef>) -> NetbiosName {
        listed_name(self.domain_name(domain))
    }
}

/// A text that is no name has been reported, and nothing runs.
fn listed_name(text: &str) -> NetbiosName {
    NetbiosName::new(text, Suffix::WORKSTATION).unwrap_or(NetbiosName::ANY)
}
