//! Warnings about NetBT settings that have no effect and about rival master browsers. A warning
//! does not prevent the scenario from running.

use super::client_config::{DomainListKeys, HostNameKeys};
use super::keywords::ClientKeys;
use super::plan::NbtPlanExt;
use super::possible_holders::LookedUpNames;
use super::targets::warn_unheld_names;
use crate::keys::host::NetbiosKeys;
use crate::machines::nbt::{NbtProfile, Role};
use winstorm_base::SortedSet;
use winstorm_language::Keys;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Item, Table};
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::{Edits, PlanBuilder};
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;
use winstorm_wire::name_service::{ENTRIES_MAX, NodeType};

/// The keys that matter only to a client with an LMHOSTS file.
const LMHOSTS_KEYS: &[&str] = &[
    NbtProfile::USES_LMHOSTS,
    NbtProfile::LMHOSTS_TIMEOUT,
    NbtProfile::PRELOADS_MAX,
    NbtProfile::DOMAIN_LINES_MAX,
    NbtProfile::READS_ALL_ALTERNATES,
    NbtProfile::JOINS_MULTIHOMED_LINES,
    NbtProfile::PRELOADS_BEFORE_NETWORK,
];
/// The keys that matter only to a client with several adapters.
const MULTIHOMED_KEYS: &[&str] = &[
    NbtProfile::SKIPS_MULTIHOMED_REFRESH,
    NbtProfile::RELEASES_FIRST_ADAPTER,
    NbtProfile::REREGISTERS_FIRST_ADAPTER,
];
/// The scenario keys that affect only a client that uses WINS servers.
const SERVER_KEYS: &[&str] = &[
    NbtProfile::PROXY,
    NbtProfile::SERVER_TIMEOUT,
    NbtProfile::SERVER_TRIES,
    NbtProfile::SERVERS_MAX,
    NbtProfile::WINS_DOWN,
];
/// The keys that matter only to a client that broadcasts.
const BROADCAST_KEYS: &[&str] =
    &[NbtProfile::BROADCAST_TIMEOUT, NbtProfile::BROADCAST_TRIES, NbtProfile::OVERWRITE_DEMAND];

/// Checks the finished plan and adds all warnings about NetBT clients.
pub(crate) fn warn_about_clients(builder: &mut PlanBuilder<'_>) {
    warn_unheld_names(builder);
    warn_names_without_netbios(builder);
    warn_misplaced_users(builder);
    warn_idle_lookups(builder);
    // The entries decide, because an external program has no simulated client.
    let mut used = SortedSet::new();
    for (_, table) in builder.first_hosts() {
        if let Some(domain) = NetbiosKeys::read(table).client().domain.and_then(Item::text) {
            used.insert(domain);
        }
    }
    for entry in builder.named(DomainListKeys::DOMAIN) {
        if !used.contains(&entry.key.as_str()) && !builder.is_varied("host.") {
            let name = &entry.key;
            let message = format!("`{name}` has no members: no host refers to it in `nbt.domain`");
            builder.out.warn(Diagnostic::new(entry.key_span, message));
        }
    }
    for (host, table) in builder.unchanging_hosts() {
        // Skip hosts whose registry is edited during the run, which can change their node type,
        // servers and switches.
        if builder.plan.facts::<Edits>().any(|(_, edits)| edits.0.hosts.contains(&host)) {
            continue;
        }
        let client = NetbiosKeys::read(table).client_table();
        warn_unused_node_settings(builder, host, client);
        warn_unused_switches(builder, host, client);
    }
    warn_rival_masters(builder);
    warn_too_many_domains(builder);
}

/// Warns if the scenario has more primary domain controllers than fit in a WINS server's response
/// to `*<1B>`, the query that lists all domains.
fn warn_too_many_domains(builder: &mut PlanBuilder<'_>) {
    let is_primary = |host: &HostId| {
        builder.plan.nbt_of(*host).is_some_and(|nbt| nbt.role == Role::PrimaryController)
    };
    let Some(host) = builder.plan.host_refs().filter(is_primary).nth(ENTRIES_MAX) else { return };
    let message = format!("browsers can learn of at most {ENTRIES_MAX} domains from WINS");
    let hint = "winstorm sends the list in one datagram, whereas Windows uses RPC";
    builder.out.warn(Diagnostic::new(builder.span_of(host), message).hint(hint));
}

/// Warns if the `user` table of a host entry names a host that the entry does not define.
fn warn_misplaced_users(builder: &mut PlanBuilder<'_>) {
    for (first, table) in builder.first_hosts() {
        let Some(users) = HostNameKeys::read(table).user.and_then(Item::table) else { continue };
        for entry in &users.entries {
            let template = |host: &HostId| &builder.plan.group_of(*host).template;
            if builder.hosts_by_name.get(&entry.key).map(template) != Some(template(&first)) {
                builder.warn_no_effect(Some(entry), "this entry has no host of that name");
            }
        }
    }
}

/// Warns about names given to a host without NetBIOS.
fn warn_names_without_netbios(builder: &mut PlanBuilder<'_>) {
    for (host, table) in builder.first_hosts() {
        if builder.plan.nbt_of(host).is_some() {
            continue;
        }
        let entry = &builder.plan.group_of(host).template;
        for key in [HostNameKeys::NAMES, HostNameKeys::GROUP_NAMES, HostNameKeys::USER] {
            let Some(span) = table.key_span(key) else { continue };
            let message = format!("`{key}` has no effect: NetBIOS is disabled on `{entry}`");
            builder.out.warn(
                Diagnostic::new(span, message).hint("remove this key, or remove `nbt = false`"),
            );
        }
    }
}

/// Warns about name lookup workloads that do nothing. This is the case if none of the workload's
/// hosts ever runs. It is also the case for a host whose only target is its own name, because a
/// host never looks itself up.
fn warn_idle_lookups(builder: &mut PlanBuilder<'_>) {
    let entries = builder.named(ScenarioKeys::WORKLOAD);
    for (entry, workload) in entries.iter().zip(&builder.plan.workloads) {
        let Some(LookedUpNames(targets)) = workload.workload.facts.of().next() else { continue };
        if workload.workload.hosts.iter().all(|host| builder.never_runs(*host)) {
            let message = "these lookups never happen: none of the hosts is ever running";
            let hint = "boot one of the hosts in a step, or choose other hosts";
            builder.out.warn(Diagnostic::new(entry.key_span, message).hint(hint));
        }
        let own = |host: &&HostId| targets.iter().all(|target| target.host == Some(**host));
        if !targets.is_empty()
            && let Some(host) = workload.workload.hosts.iter().find(own)
        {
            let name = builder.plan.name_of(*host);
            let message = format!(
                "`{name}` performs no lookups in this workload: the only name to look up is its \
                 own"
            );
            builder.out.warn(Diagnostic::new(entry.key_span, message));
        }
    }
}

/// Warns about server settings on a client that never uses servers, and broadcast settings on a
/// client that never broadcasts.
fn warn_unused_node_settings(builder: &mut PlanBuilder<'_>, host: HostId, table: &Table) {
    let Some(nbt) = builder.plan.nbt_of(host) else { return };
    let has_lease = builder.plan.hosts[host.index()].address.is_unspecified();
    let (keys, why) = match nbt.node_type {
        // A lease may bring servers.
        _ if nbt.plain.node_type.is_none() && has_lease && nbt.profile.follows_dhcp => return,
        _ if nbt.server_addresses.is_empty() => (SERVER_KEYS, "the host has no WINS server"),
        NodeType::B => (SERVER_KEYS, "a B-node never contacts a WINS server"),
        NodeType::P => (BROADCAST_KEYS, "a P-node never broadcasts"),
        _ => return,
    };
    if nbt.node_type == NodeType::B && !nbt.server_addresses.is_empty() {
        builder.warn_no_effect(table.entry(ClientKeys::SERVERS), why);
    }
    for key in keys {
        builder.warn_no_effect(table.entry(key), why);
    }
}

/// Warns about NetBT settings that have no effect because the client lacks the feature that they
/// control, such as LMHOSTS settings without an LMHOSTS file.
fn warn_unused_switches(builder: &mut PlanBuilder<'_>, host: HostId, table: &Table) {
    let Some(nbt) = builder.plan.nbt_of(host) else { return };
    let has_lease = builder.plan.hosts[host.index()].address.is_unspecified();
    let is_multihomed = builder.plan.hosts[host.index()].adapters().count() > 1;
    let may_be_m = nbt.node_type == NodeType::M || has_lease;
    let has_lmhosts = nbt.lmhosts.is_some();
    let has_scope = nbt.plain.scope.is_some();
    let NbtProfile { uses_lmhosts, proxy, .. } = nbt.profile;
    let mut warn = |keys: &[&str], why| {
        for key in keys {
            builder.warn_no_effect(table.entry(key), why);
        }
    };
    if !has_lease {
        warn(
            &[NbtProfile::FOLLOWS_DHCP, NbtProfile::STATIC_SERVERS_MAKE_H],
            "the host does not use DHCP",
        );
    }
    if !may_be_m {
        warn(&[NbtProfile::SWAPS_FOR_EACH_NAME], "the host is not an M-node");
    }
    if !has_lmhosts {
        warn(LMHOSTS_KEYS, "the host has no `lmhosts`");
    }
    if !uses_lmhosts {
        warn(&[ClientKeys::LMHOSTS], "LMHOSTS lookup is disabled");
    }
    if !proxy {
        warn(&[NbtProfile::PROXY_CHECKS_CLAIMS], "the host is not a `proxy`");
    }
    if !has_scope {
        warn(&[NbtProfile::CAPITALIZES_SCOPE], "the host has no `scope`");
    }
    if !is_multihomed {
        warn(MULTIHOMED_KEYS, "the host has only one adapter");
    }
}

/// Warns if two hosts on one subnet are both configured as a domain's master browser, and so both
/// claim its `<1D>` name. On a real network, an election would have left only one master (Q102878).
fn warn_rival_masters(builder: &mut PlanBuilder<'_>) {
    let mut masters: Vec<(SubnetId, _, &str)> = Vec::new();
    // Warn at most once per entry.
    let mut reported = None;
    for (host, own) in builder.plan.host_refs().zip(&builder.plan.hosts) {
        let Some(nbt) = builder.plan.nbt_of(host).filter(|nbt| nbt.local_master) else { continue };
        let span = builder.span_of(host);
        let two = &own.name;
        let group = (nbt.domain, nbt.scope.clone().unwrap_or_default());
        match masters.iter().find(|(on, of, _)| *of == group && own.address_on(*on).is_some()) {
            _ if reported == Some(span) => {}
            Some((on, _, one)) => {
                let subnet = &builder.plan.subnets[on.index()].name;
                let message =
                    format!("`{one}` and `{two}` are both the master browser of subnet `{subnet}`");
                let hint = "the second registration of the 1D name will be rejected; set \
                            `local_master` on only one host";
                builder.out.warn(Diagnostic::new(span, message).hint(hint));
                reported = Some(span);
            }
            None => masters.extend(own.adapters().map(|(on, _)| (on, group.clone(), &**two))),
        }
    }
}
