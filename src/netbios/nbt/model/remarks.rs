//! Warnings about NetBT settings that have no effect and about rival master browsers. A warning
//! does not prevent the scenario from running.

use super::plan::{DomainRef, NbtPlanExt};
use super::promised::LookedUpNames;
use super::targets::warn_unheld_names;
use crate::nbt::Role;
use winstorm_scenario::diagnose::Diagnostic;
use winstorm_scenario::document::Table;
use winstorm_scenario::{Edits, HostRef, PlanBuilder};
use winstorm_sim::net::SubnetId;
use winstorm_wire::name_service::{ENTRIES_MAX, NodeType};

/// The keys that matter only to a client with an LMHOSTS file.
const LMHOSTS_KEYS: &[&str] = &[
    "uses_lmhosts",
    "lmhosts_timeout",
    "preloads_max",
    "domain_lines_max",
    "reads_all_alternates",
    "joins_multihomed_lines",
    "preloads_before_network",
];
/// The keys that matter only to a client with several adapters.
const MULTIHOMED_KEYS: &[&str] =
    &["skips_multihomed_refresh", "releases_first_adapter", "reregisters_first_adapter"];
/// The keys that matter only to a client that uses servers.
const SERVER_KEYS: &[&str] =
    &["proxy", "server_timeout", "server_tries", "servers_max", "wins_down"];
/// The keys that matter only to a client that broadcasts.
const BROADCAST_KEYS: &[&str] =
    &["broadcast_timeout", "broadcast_tries", "overwrite_demand", "repeats_broadcast_claim"];

/// Checks the finished plan and adds all warnings about NetBT clients.
pub fn warn_about_clients(build: &mut PlanBuilder<'_>) {
    warn_unheld_names(build);
    warn_names_without_netbios(build);
    warn_misplaced_users(build);
    warn_idle_lookups(build);
    for (domain, entry) in (0..).map(DomainRef).zip(build.named("domain")) {
        if build.plan.members_of(domain).next().is_none() && !build.is_varied("host.") {
            let name = &entry.key;
            let message = format!("`{name}` has no members: no host's `nbt.domain` names it");
            build.out.warn(Diagnostic::new(entry.key_span, message));
        }
    }
    for (host, table) in build.unchanging_hosts() {
        // Skip hosts whose registry is edited during the run, which can change their node type,
        // servers and switches.
        if build.plan.facts::<Edits>().any(|(_, edits)| edits.0.hosts.contains(&host)) {
            continue;
        }
        warn_unused_node_settings(build, host, table.inner("nbt"));
        warn_unused_switches(build, host, table.inner("nbt"));
    }
    warn_rival_masters(build);
    warn_too_many_domains(build);
}

/// Warns if there are more primary controllers than fit in the answer to `*<1B>`.
fn warn_too_many_domains(build: &mut PlanBuilder<'_>) {
    let is_primary = |host: &HostRef| {
        build.plan.nbt_of(*host).is_some_and(|nbt| nbt.role == Role::PrimaryController)
    };
    let Some(host) = build.plan.host_refs().filter(is_primary).nth(ENTRIES_MAX) else { return };
    let message = format!("browsers learn of {ENTRIES_MAX} domains at most from WINS");
    let hint = "the list is one datagram here, where Windows uses RPC";
    build.out.warn(Diagnostic::new(build.span_of(host), message).hint(hint));
}

/// Warns about users assigned to hosts that are not part of the entry.
fn warn_misplaced_users(build: &mut PlanBuilder<'_>) {
    for (first, table) in build.first_hosts() {
        let users = table.inner("user");
        for entry in &users.entries {
            let template = |host: &HostRef| &build.plan.group_of(*host).template;
            if build.hosts_by_name.get(&entry.key).map(template) != Some(template(&first)) {
                build.warn_no_effect(users, &entry.key, "it is no host of this entry");
            }
        }
    }
}

/// Warns about names given to a host without NetBIOS.
fn warn_names_without_netbios(build: &mut PlanBuilder<'_>) {
    for (host, table) in build.first_hosts() {
        let (entry, mute) =
            (&build.plan.group_of(host).template, build.plan.nbt_of(host).is_none());
        for key in ["names", "group_names", "user"] {
            let Some(span) = table.key_span(key).filter(|_| mute) else { continue };
            let message = format!("`{key}` has no effect: `{entry}` has no NetBIOS");
            build.out.warn(Diagnostic::new(span, message).hint("remove it, or `nbt = false`"));
        }
    }
}

/// Warns about lookup workloads whose hosts never run, or whose only target is the host's own name,
/// which a host never looks up.
fn warn_idle_lookups(build: &mut PlanBuilder<'_>) {
    for (entry, workload) in build.named("workload").iter().zip(&build.plan.workloads) {
        let Some(LookedUpNames(targets)) = workload.workload.facts.of().next() else { continue };
        if workload.workload.hosts.iter().all(|host| build.never_runs(*host)) {
            let message = "nobody makes these look-ups: no such host is ever on";
            let hint = "boot a host in a step, or name another";
            build.out.warn(Diagnostic::new(entry.key_span, message).hint(hint));
        }
        let own = |host: &&HostRef| targets.iter().all(|t| t.host == Some(**host));
        if let Some(host) = workload.workload.hosts.iter().find(own).filter(|_| !targets.is_empty())
        {
            let name = build.plan.name_of(*host);
            let message = format!("`{name}` looks nothing up here: the only name is its own");
            build.out.warn(Diagnostic::new(entry.key_span, message));
        }
    }
}

/// Warns about server settings on a client that never uses servers, and broadcast settings on a
/// client that never broadcasts.
fn warn_unused_node_settings(build: &mut PlanBuilder<'_>, host: HostRef, table: &Table) {
    let Some(nbt) = build.plan.nbt_of(host) else { return };
    let (keys, why) = match nbt.node_type {
        // A lease may bring servers.
        _ if nbt.plain.node_type.is_none()
            && build.plan.hosts[host.index()].address.is_unspecified() =>
        {
            return;
        }
        _ if nbt.server_addresses.is_empty() => (SERVER_KEYS, "it has no WINS server"),
        NodeType::B => (SERVER_KEYS, "a B-node asks no server"),
        NodeType::P => (BROADCAST_KEYS, "a P-node never broadcasts"),
        _ => return,
    };
    if nbt.node_type == NodeType::B && !nbt.server_addresses.is_empty() {
        build.warn_no_effect(table, "servers", why);
    }
    keys.iter().for_each(|key| build.warn_no_effect(table, key, why));
}

/// Warns about switches for features that the client does not have.
fn warn_unused_switches(build: &mut PlanBuilder<'_>, host: HostRef, table: &Table) {
    let Some(nbt) = build.plan.nbt_of(host) else { return };
    let has_lease = build.plan.hosts[host.index()].address.is_unspecified();
    let may_be_m = nbt.node_type == NodeType::M || has_lease;
    let needs: [(bool, &[&str], &str); 7] = [
        (has_lease, &["typed_servers_make_h"], "it takes no lease"),
        (may_be_m, &["swaps_for_each_name"], "it is no M-node"),
        (nbt.lmhosts.is_some(), LMHOSTS_KEYS, "it has no `lmhosts`"),
        (nbt.profile.uses_lmhosts, &["lmhosts"], "LMHOSTS is switched off"),
        (nbt.profile.proxy, &["proxy_checks_claims"], "it is no `proxy`"),
        (nbt.plain.scope.is_some(), &["capitalizes_scope"], "it has no `scope`"),
        (
            build.plan.hosts[host.index()].adapters().count() > 1,
            MULTIHOMED_KEYS,
            "it has one adapter",
        ),
    ];
    for (_, keys, why) in needs.into_iter().filter(|(has, ..)| !has) {
        keys.iter().for_each(|key| build.warn_no_effect(table, key, why));
    }
}

/// Warns if two hosts claim a domain's `<1D>` name on one subnet. An election would have left only
/// one (Q102878).
fn warn_rival_masters(build: &mut PlanBuilder<'_>) {
    let mut masters: Vec<(SubnetId, _, &str)> = Vec::new();
    // Warn at most once per entry.
    let mut told = None;
    for (host, own) in build.plan.host_refs().zip(&build.plan.hosts) {
        let Some(nbt) = build.plan.nbt_of(host).filter(|nbt| nbt.local_master) else { continue };
        let (span, two) = (build.span_of(host), &own.name);
        let group = (nbt.domain, nbt.scope.clone().unwrap_or_default());
        match masters.iter().find(|(on, of, _)| *of == group && own.address_on(*on).is_some()) {
            _ if told == Some(span) => {}
            Some((on, _, one)) => {
                let subnet = &build.plan.subnets[on.index()].name;
                let message =
                    format!("`{one}` and `{two}` are both the master browser of subnet `{subnet}`");
                let hint =
                    "whichever claims the 1D name second is refused; give `local_master` to one";
                build.out.warn(Diagnostic::new(span, message).hint(hint));
                told = Some(span);
            }
            None => masters.extend(own.adapters().map(|(on, _)| (on, group.clone(), &**two))),
        }
    }
}
