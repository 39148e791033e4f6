//! Hosts and places in words.

use crate::target::{Choose, HostTarget};
use crate::types::HostRef;
use crate::world_plan::WorldPlan;
use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use winstorm_sim::net::SubnetId;

/// Words about one plan.
pub struct Words<'a> {
    pub plan: &'a WorldPlan,
}

impl Words<'_> {
    /// Names listed one by one; of more, only as many as these are shown.
    pub const LISTED: usize = 6;

    /// A set of hosts, by entries of the file where whole entries are meant.
    pub fn hosts(&self, hosts: &[HostRef]) -> String {
        let plan = self.plan;
        if hosts.len() > 1 && hosts.len() == plan.host_count() {
            return format!("all {} hosts", hosts.len());
        }
        let client = |host: HostRef| plan.group_of(host).are_clients;
        if hosts.len() > 1 && hosts.iter().all(|h| client(*h)) {
            let all = plan.host_refs().filter(|h| client(*h)).count();
            if all == hosts.len() {
                return "all clients".to_string();
            }
        }
        let set: BTreeSet<HostRef> = hosts.iter().copied().collect();
        let template = |h: HostRef| plan.group_of(h).template.as_str();
        let mut names: Vec<String> = Vec::new();
        let mut done: BTreeSet<&str> = BTreeSet::new();
        for &host in hosts {
            let own = template(host);
            let all = plan.host_refs().filter(|h| template(*h) == own);
            if done.contains(own) {
                continue;
            }
            if all.into_iter().all(|h| set.contains(&h)) {
                done.insert(own);
                names.push(own.to_string());
            } else if names.len() <= Self::LISTED {
                names.push(plan.hosts[host.index()].name.clone());
            } else {
                break;
            }
        }
        if names.len() <= Self::LISTED {
            return names.join(", ");
        }
        format!("{} hosts: {}, ...", hosts.len(), names[..Self::LISTED].join(", "))
    }

    pub fn host(&self, host: HostRef) -> &str {
        self.plan.name_of(host)
    }

    pub fn target(&self, target: &HostTarget) -> String {
        let hosts = self.hosts(&target.hosts);
        match &target.choose {
            Choose::All => hosts,
            Choose::One => format!("one of {hosts}"),
            Choose::Half => format!("half of {hosts}"),
            Choose::Count(n) => format!("{n} of {hosts}"),
            Choose::Whoever(who) => who.says.clone(),
        }
    }

    pub fn addresses(&self, list: &[Ipv4Addr]) -> String {
        let name = |a: &Ipv4Addr| match self.plan.hosts.iter().find(|h| h.address == *a) {
            Some(host) => format!("{a} ({})", host.name),
            None => a.to_string(),
        };
        list.iter().map(name).collect::<Vec<_>>().join(", ")
    }

    pub fn subnet(&self, subnet: SubnetId) -> String {
        format!("subnet {}", self.plan.subnets[subnet.index()].name)
    }
}

/// Hosts that are named one by one where something is found of them.
const NAMED_MAX: usize = 4;

/// Hosts in words: by name, or by entry of the file where a whole entry is meant; `nobody` for none.
pub fn hosts_in_words(plan: &WorldPlan, hosts: &[HostRef]) -> String {
    if hosts.is_empty() { "nobody".to_string() } else { Words { plan }.hosts(hosts) }
}

/// Hosts by their own names, the first few of many.
pub fn hosts_by_name(plan: &WorldPlan, hosts: &[HostRef]) -> String {
    let name = |host: &HostRef| plan.hosts[host.index()].name.as_str();
    let names: Vec<&str> = hosts.iter().take(NAMED_MAX).map(name).collect();
    match hosts.len() {
        0 => "nobody".to_string(),
        n if n > NAMED_MAX => format!("{} and {} more", names.join(", "), n - NAMED_MAX),
        _ => names.join(" and "),
    }
}
