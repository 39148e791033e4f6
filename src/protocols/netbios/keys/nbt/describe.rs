//! Describes domains, NetBT clients and their names for `winstorm check --expand`.

use super::plan::{DomainRef, NbtPlan, NbtPlanExt};
use crate::host::nbt_events::LookupTarget;
use crate::keys::servers::describe_server;
use crate::machines::nbt::{NameUse, Role};
use winstorm_scenario::amounts::plural;
use winstorm_scenario::{Cells, Describer, WorldPlan, changes};
use winstorm_sim::HostId;

pub(crate) fn describe_targets(describer: &Describer<'_>, targets: &[LookupTarget]) -> String {
    let hosts: Vec<HostId> = targets.iter().filter_map(|t| t.host).collect();
    let bare = targets.iter().filter(|t| t.host.is_none());
    let mut names: Vec<String> =
        bare.clone().take(Describer::LISTED).map(|t| t.name.to_string()).collect();
    if bare.clone().count() > Describer::LISTED {
        names.push(format!("{} more names", bare.count() - Describer::LISTED));
    }
    if !hosts.is_empty() {
        let noun = if hosts.len() == 1 { "name" } else { "names" };
        names.insert(0, format!("the {noun} of {}", describer.hosts(&hosts)));
    }
    names.join(", ")
}

/// Returns one table row for each domain.
pub fn domains(plan: &WorldPlan) -> Vec<Cells> {
    let rows = (0..).map(DomainRef).zip(plan.domains());
    rows.map(|(place, domain)| {
        let what = if domain.workgroup { "workgroup" } else { "domain" };
        let members = plural(plan.members_of(place).count(), "member");
        vec![domain.name.clone(), domain.netbios.clone(), format!("{what}, {members}")]
    })
    .collect()
}

/// Returns the lines that describe the configuration of a host's NetBT client. `whose` is the text
/// that introduces the list of parameters that the scenario overrides.
pub(crate) fn client_lines(describer: &Describer<'_>, host: HostId, whose: &str) -> Vec<String> {
    let Some(nbt) = describer.plan.nbt_of(host) else {
        return vec!["NetBIOS over TCP/IP disabled".to_string()];
    };
    [client(describer, host, nbt)].into_iter().chain(changes(whose, &nbt.changed)).collect()
}

fn client(describer: &Describer<'_>, host: HostId, nbt: &NbtPlan) -> String {
    let mut text = format!("{:?}-node", nbt.node_type);
    let has_lease = describer.plan.hosts[host.index()].address.is_unspecified();
    if has_lease && !nbt.profile.follows_dhcp {
        text.push_str(" that ignores the NetBIOS options of DHCP");
    } else if has_lease && !nbt.config().keeps_node_type {
        text.push_str(" unless DHCP sets another node type");
    }
    let all = nbt.server_addresses.iter().zip(&nbt.server_hosts);
    let servers = Vec::from_iter(
        all.map(|(at, host)| host.map_or(at.to_string(), |h| describe_server(describer, h))),
    );

    let role = match nbt.role {
        Role::Minimal => "workstation without file sharing",
        Role::Workstation => "workstation",
        Role::Server => "server",
        Role::BackupController => "backup domain controller",
        Role::PrimaryController => "primary domain controller",
    };
    text.push_str(&format!(", {role}"));
    if let Some(domain) = nbt.domain {
        text.push_str(&format!(" in {}", describer.plan.domains()[domain.index()].name));
    }
    if let Some(scope) = nbt.scope.as_ref().filter(|scope| !scope.is_none()) {
        text.push_str(&format!(", scope {}", scope.text()));
    }
    if let Some(lines) = nbt.lmhosts.as_ref().map(|file| file.mappings()) {
        let preloaded = lines.iter().filter(|line| line.keywords.preload).count();
        let names = plural(lines.len(), "name");
        text.push_str(&format!(", LMHOSTS with {names} ({preloaded} #PRE)"));
    }
    if nbt.local_master {
        text.push_str(", master browser of its subnet");
    }
    if !servers.is_empty() {
        let noun = if servers.len() == 1 { "server" } else { "servers" };
        text.push_str(&format!("; WINS {noun}: {}", servers.join(", ")));
    }
    text
}

/// Describes the user name and extra names that `host` registers, or returns `None` if it has none.
/// `count` is the number of hosts in the same scenario entry. If there are several, the description
/// names `host`.
pub fn more_names(describer: &Describer<'_>, host: HostId, count: usize) -> Option<String> {
    let more = describer.plan.identity(host).ok()?;
    let mut names = Vec::from_iter(more.user.map(|user| format!("user {user}")));
    for (name, kind) in &more.extra {
        names.push(format!("{}{name}", if *kind == NameUse::Group { "group " } else { "" }));
    }
    if names.is_empty() {
        return None;
    }
    let whose = if count > 1 { format!(" on {}", describer.host(host)) } else { String::new() };
    Some(format!("registers {}{whose}", names.join(", ")))
}
