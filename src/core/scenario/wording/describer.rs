//! Describes hosts, addresses and subnets by their names in the scenario.

use crate::world::target::{HostTarget, Selection};
use crate::world::world_plan::WorldPlan;
use std::net::Ipv4Addr;
use winstorm_base::SortedSet;
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;

/// Describes the hosts and subnets of one plan for users.
pub struct Describer<'a> {
    /// The plan that defines the names.
    pub plan: &'a WorldPlan,
}

impl Describer<'_> {
    /// The maximum number of names listed; longer lists are truncated.
    pub const LISTED: usize = 6;

    /// Describes a set of hosts by name. If the set contains every host of a scenario entry, those
    /// hosts are shown as the entry's name template, such as `client-{1..200}`.
    pub fn hosts(&self, hosts: &[HostId]) -> String {
        let plan = self.plan;
        if hosts.len() > 1 && hosts.len() == plan.host_count() {
            return format!("all {} hosts", hosts.len());
        }
        let is_client = |host: &HostId| plan.group_of(*host).are_clients;
        let clients = || plan.host_refs().filter(is_client).take(hosts.len() + 1).count();
        // The nodes of a cluster may be the only clients of WINS, but are known as nodes.
        let are_nodes = || hosts.iter().all(|&host| plan.failover_set_of(host).is_some());
        if hosts.len() > 1
            && hosts.iter().all(is_client)
            && hosts.len() == clients()
            && !are_nodes()
        {
            return "all clients".to_string();
        }
        let mut set = hosts.to_vec();
        set.sort();
        let template = |h: HostId| plan.group_of(h).template.as_str();
        let mut names: Vec<String> = Vec::new();
        let mut done: SortedSet<&str> = SortedSet::new();
        for &host in hosts {
            let own = template(host);
            if done.contains(own) {
                continue;
            }
            // The hosts of a template are adjacent.
            let is_member = |other: &HostId| template(*other) == own;
            let below = (0..host.0).rev().map(HostId).take_while(is_member);
            let above = (host.0..plan.hosts.len() as u32).map(HostId).take_while(is_member);
            if below.chain(above).all(|member| member.index_in(&set).is_some()) {
                done.insert(own);
                names.push(own.to_string());
            } else if names.len() <= Self::LISTED {
                names.push(plan.name_of(host).to_string());
            } else {
                break;
            }
        }
        if names.len() <= Self::LISTED {
            return names.join(", ");
        }
        format!("{} hosts: {}, ...", hosts.len(), names[..Self::LISTED].join(", "))
    }

    /// Returns the name of `host` in the scenario.
    pub fn host(&self, host: HostId) -> &str {
        self.plan.name_of(host)
    }

    /// Describes the hosts of `target` and how they are selected, as in `one of wins-a, wins-b`.
    pub fn target(&self, target: &HostTarget) -> String {
        target.selection.describe(self.hosts(&target.hosts))
    }

    /// Describes `target` followed by a predicate that agrees with it in number, as in
    /// `wins-a loses power` and `wins-a, wins-b lose power`.
    pub fn clause(&self, target: &HostTarget, [singular, plural]: [&str; 2]) -> String {
        let is_plural = match target.selection {
            Selection::All => target.hosts.len() > 1,
            Selection::Half => true,
            Selection::Count(n) => n != 1,
            Selection::One | Selection::Dynamic(_) => false,
        };
        format!("{} {}", self.target(target), if is_plural { plural } else { singular })
    }

    /// Lists addresses, each followed by the name of the host that has it as its primary address.
    pub fn addresses(&self, list: &[Ipv4Addr]) -> String {
        let name = |a: &Ipv4Addr| match self.plan.hosts.iter().find(|h| h.address == *a) {
            Some(host) => format!("{a} ({})", host.name),
            None => a.to_string(),
        };
        list.iter().map(name).collect::<Vec<_>>().join(", ")
    }

    /// Describes a subnet, as in `subnet office`.
    pub fn subnet(&self, subnet: SubnetId) -> String {
        format!("subnet {}", self.plan.subnets[subnet.index()].name)
    }
}

/// The maximum number of hosts that `hosts_by_name` names individually.
const NAMED_MAX: usize = 4;

/// Describes `hosts` by name, or returns `no hosts` for an empty list.
///
/// If the list contains every host of a scenario entry, those hosts are shown as the entry's name
/// template, such as `client-{1..200}`.
pub fn describe_hosts(plan: &WorldPlan, hosts: &[HostId]) -> String {
    if hosts.is_empty() { "no hosts".to_string() } else { Describer { plan }.hosts(hosts) }
}

/// Lists `hosts` by their individual names, truncating a long list.
pub fn hosts_by_name(plan: &WorldPlan, hosts: &[HostId]) -> String {
    let names = Vec::from_iter(hosts.iter().take(NAMED_MAX).map(|&host| plan.name_of(host)));
    match hosts.len() {
        0 => "no hosts".to_string(),
        n if n > NAMED_MAX => format!("{} and {} more", names.join(", "), n - NAMED_MAX),
        _ => names.join(" and "),
    }
}
