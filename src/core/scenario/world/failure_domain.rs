//! Failure domains: named sets of hosts that fail together, because they share a switch, a power
//! supply or a site.

use winstorm_base::SortedMap;
use winstorm_language::document::quoted;
use winstorm_language::tables::HostKeys;
use winstorm_sim::HostId;

/// The equipment that the hosts of a failure domain share.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum FailureDomainKind {
    /// A network switch.
    Switch,
    /// A power supply.
    Power,
    /// A building or data center.
    Site,
}

impl FailureDomainKind {
    pub(crate) const ALL: [FailureDomainKind; 3] = [Self::Switch, Self::Power, Self::Site];

    /// Returns the host key that names a domain of this kind. The key is also the first word of the
    /// selector for the domain's hosts.
    pub const fn key(self) -> &'static str {
        match self {
            Self::Switch => HostKeys::SWITCH,
            Self::Power => HostKeys::POWER,
            Self::Site => HostKeys::SITE,
        }
    }

    /// Returns the name of the equipment in messages, such as `power supply`.
    pub const fn noun(self) -> &'static str {
        match self {
            Self::Switch => "switch",
            Self::Power => "power supply",
            Self::Site => "site",
        }
    }
}

/// The hosts that share one switch, power supply or site.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct FailureDomain<'a> {
    /// The kind of equipment.
    pub kind: FailureDomainKind,
    /// The name of the equipment in the scenario.
    pub name: &'a str,
    /// The hosts in ascending order. There is at least one.
    pub hosts: &'a [HostId],
}

impl FailureDomain<'_> {
    /// Returns the key and value of the fault that takes the domain out, in scenario syntax:
    /// `switch_down = "sw-1"` or `power_cut = "power rack-1"`.
    pub fn fault_text(&self) -> String {
        match self.kind {
            FailureDomainKind::Switch => format!("switch_down = {}", quoted(self.name)),
            FailureDomainKind::Power | FailureDomainKind::Site => {
                format!("power_cut = {}", quoted(&format!("{} {}", self.kind.key(), self.name)))
            }
        }
    }
}

/// The failure domains of a plan.
#[derive(Default, Debug)]
pub struct FailureDomains(SortedMap<(FailureDomainKind, String), Vec<HostId>>);

impl FailureDomains {
    /// Returns the switches, the power supplies and then the sites, each in the order of their names.
    pub fn iter(&self) -> impl Iterator<Item = FailureDomain<'_>> {
        self.0.iter().map(|((kind, name), hosts)| FailureDomain { kind: *kind, name, hosts })
    }

    /// Returns the site that the scenario gives `host` or its subnet. Inferred sites are in
    /// [`WorldPlan::sites`](crate::WorldPlan::sites).
    pub fn site_of(&self, host: HostId) -> Option<&str> {
        let mut sites = self.iter().filter(|domain| domain.kind == FailureDomainKind::Site);
        sites.find(|site| site.hosts.binary_search(&host).is_ok()).map(|site| site.name)
    }

    pub(crate) fn hosts(&self, kind: FailureDomainKind, name: &str) -> Option<&Vec<HostId>> {
        self.0.get(&(kind, name.to_string()))
    }

    /// Adds `host` to a domain, unless it is a member already.
    pub(crate) fn add(&mut self, kind: FailureDomainKind, name: &str, host: HostId) {
        let hosts = self.0.entry((kind, name.to_string())).or_default();
        if let Err(position) = hosts.binary_search(&host) {
            hosts.insert(position, host);
        }
    }
}
