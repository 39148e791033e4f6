//! Reads the domains and NetBT clients of a scenario: their names, servers and registry settings.

use super::keywords::in_scope;
use super::lmhosts::client_lmhosts;
use super::plan::{AdditionalNames, DomainPlan, DomainRef, NbtPlan, NbtPlanExt, PlainNbt};
use crate::nameserver::netbt_keys::{key_of, set_netbt};
use crate::nbt::{NameUse, NamedService, NbtProfile, Role};
use crate::wins::model::plan::WinsPlanExt;
use crate::wins::model::server_config::check_server;
use std::net::Ipv4Addr;
use winstorm_language::{Keys, Overrides};
use winstorm_registry::Value;
use winstorm_registry::services::netbt::{self, NetBtParameters, NetBtSettings};
use winstorm_scenario::diagnose::{Diagnostic, nearest};
use winstorm_scenario::document::{Item, Span, Table};
use winstorm_scenario::parameters::Setting;
use winstorm_scenario::{
    HostProfile, KEEPS_OLD_VALUE, ParameterOverride, PlanBuilder, RegistryOrigin, RegistryValues,
    known_key, netbios_uppercase, values,
};
use winstorm_sim::HostId;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{ParsedName, ScopeId, Suffix};

pub(crate) fn read_domains(builder: &mut PlanBuilder<'_>) {
    for entry in builder.named("domain") {
        let text = entry.node.or_key("name").and_then(Item::text).unwrap_or("");
        let netbios = netbios_uppercase(text, builder.plan.code_page);
        let (name, workgroup) = (entry.key.clone(), entry.node.keys().is_on("workgroup"));
        builder.plan.parts.of_mut().push(DomainPlan { name, netbios, workgroup });
    }
    // Without a `[domain]` table, the hosts declare domains by their NetBIOS names.
    if !builder.named("domain").is_empty() {
        return;
    }
    for entry in builder.named("host") {
        let nbt = entry.node.keys().inner("nbt");
        let Some(text) = nbt.text("domain").filter(|it| find_domain(builder, it).is_none()) else {
            continue;
        };
        let page = builder.plan.code_page;
        if !ParsedName::parse_in(text, page).is_ok_and(|name| name.suffix().is_none()) {
            continue;
        }
        if let Some(other) = nearest(text, builder.plan.domains().iter().map(|it| &*it.name)) {
            let message = format!("`{text}` and `{other}` are two different domains");
            let hint = "correct the spelling, or declare both in a [domain] table";
            builder.out.warn(Diagnostic::new(nbt.span("domain"), message).hint(hint));
        }
        let (name, netbios) = (text.to_string(), netbios_uppercase(text, page));
        builder.plan.parts.of_mut().push(DomainPlan { name, netbios, workgroup: false });
    }
}

/// Returns the domain whose key in the scenario is `text`, or else the only domain with that
/// NetBIOS name.
fn find_domain(builder: &PlanBuilder<'_>, text: &str) -> Option<DomainRef> {
    let all = || (0..).map(DomainRef).zip(builder.plan.domains());
    let netbios = netbios_uppercase(text, builder.plan.code_page);
    let mut same = all().filter(|(_, domain)| domain.netbios == netbios);
    let only = same.next().filter(|_| same.next().is_none());
    all().find(|(_, domain)| domain.name == text).or(only).map(|(domain, _)| domain)
}

/// Resolves the domain that `node` names, by its key in the scenario or by its NetBIOS name.
pub fn read_domain(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<DomainRef> {
    if let Some(domain) = find_domain(builder, node.text()?) {
        return Some(domain);
    }
    if builder.named("domain").is_empty()
        && let Err(error) = ParsedName::parse_in(node.text()?, builder.plan.code_page)
    {
        builder.report_error(node.span, error.to_string());
        return None;
    }
    let names = Vec::from_iter(builder.plan.domains().iter().map(|domain| domain.name.clone()));
    let none =
        "the scenario has no domains; add a [domain] table with a line such as corp = \"CORP\"";
    builder.one_of(node, "domain", &names, none).map(DomainRef)
}

/// Sets up NetBT for a newly declared host. Unless NetBT is disabled, the host gets the default
/// client configuration of its Windows version. Also records the user name and any extra names that
/// the host registers.
pub(crate) fn new_client(builder: &mut PlanBuilder<'_>, host: HostId, table: &Table, number: &str) {
    if table.switch("nbt") != Some(false) && builder.plan.nbt_of(host).is_none() {
        let fresh = fresh_client(builder.plan.group_of(host).profile, table.text("profile"));
        builder.plan.set_part_of_group(host, fresh);
    }
    let user = table.get("user").and_then(|node| {
        node.table().map_or(Some(node), |each| each.get(builder.plan.name_of(host)))
    });
    let mut name = |node: &Item, suffix| {
        // An empty name has already been reported.
        let text = Some(node.text()?.replace("{n}", number)).filter(|t| !t.trim().is_empty())?;
        let written = ParsedName::parse_in(&text, builder.plan.code_page)
            .map(|name| name.with_default_suffix(suffix));
        written.map_err(|error| builder.report_error(node.span, error.to_string())).ok()
    };
    let user = user.and_then(|node| name(node, Suffix::MESSENGER));
    let mut extra = Vec::new();
    for (key, kind) in [("names", NameUse::Unique), ("group_names", NameUse::Group)] {
        let names = table.items(key).iter().filter_map(|node| name(node, Suffix::SERVER));
        extra.extend(names.map(|name| (name, kind)));
    }
    builder.plan.parts.of_mut().push(AdditionalNames { user, extra });
}

/// Configures the client of a host and of the other hosts in its group.
pub(crate) fn read_client(builder: &mut PlanBuilder<'_>, host: HostId, table: &Table) {
    let own = builder.plan.hosts[host.index()].address;
    let runs_wins = builder.plan.own_wins(host).is_some();
    let Some(mut nbt) = builder.plan.nbt_of(host).cloned() else { return };
    let (registry_type, registry_servers) = client_from_registry(builder, host, &mut nbt, table);
    for node in table.items("servers") {
        let Some((address, server)) = builder.address_of(node) else { continue };
        if nbt.server_addresses.contains(&address) {
            builder.report_error(node.span, "this server is listed twice");
            continue;
        }
        if let Some(server) = server {
            check_server(builder, host, server, address, node.span);
        }
        nbt.server_addresses.push(address);
        nbt.server_hosts.push(server);
    }
    let limit =
        table.count("servers_max").unwrap_or(0).max(nbt.profile.servers_max.into()) as usize;
    if nbt.server_addresses.len() > limit
        && let Some(node) = table.get("servers")
    {
        let message = format!("too many WINS servers: {} are listed", nbt.server_addresses.len());
        let hint = format!("this Windows version uses at most {limit} (Q870623)");
        builder.out.refuse(node.span, message, hint);
    }
    nbt.plain.servers.clone_from(&nbt.server_addresses);
    nbt.declines_leased_servers = table.get("servers").is_some_and(|it| it.items().is_empty());
    if table.get("servers").is_none() {
        nbt.plain.servers.extend(runs_wins.then_some(own));
        let list = if registry_servers.is_empty() { &nbt.plain.servers } else { &registry_servers };
        for &address in list.iter().take(limit) {
            nbt.server_addresses.push(address);
            let itself = (runs_wins && address == own).then_some(host);
            nbt.server_hosts.push(itself.or_else(|| builder.plan.server_at(address)));
        }
    }
    let group = builder.plan.hosts[host.index()].group;
    builder.plan.groups[group.index()].use_servers |= !nbt.server_addresses.is_empty();
    nbt.tags = read_tags(builder, &nbt, table);
    nbt.plain.node_type = table.value("node_type");
    let usual = if nbt.server_addresses.is_empty() { NodeType::B } else { NodeType::H };
    nbt.node_type = nbt.plain.node_type.or(registry_type).unwrap_or(usual);
    nbt.domain = table.get("domain").and_then(|node| read_domain(builder, node));
    nbt.role = table.value("role").unwrap_or_default();
    let controller = matches!(nbt.role, Role::BackupController | Role::PrimaryController);
    let in_workgroup = nbt.domain.is_some_and(|d| builder.plan.domains()[d.index()].workgroup);
    if let Some(node) = table.get("role").filter(|_| controller)
        && (in_workgroup || table.get("domain").is_none())
    {
        let message = "a domain controller needs a domain";
        let hint =
            if in_workgroup { "a workgroup has no domain controllers" } else { "add `domain`" };
        builder.out.refuse(node.span, message, hint);
    }
    nbt.local_master = table.is_on("local_master");
    Overrides::read(table).apply(&mut nbt.plain.profile);
    nbt.changed.extend(Overrides::read(table).apply(&mut nbt.profile));
    nbt.services = table.items("services").iter().filter_map(NamedService::read).collect();
    nbt.suffixes = table
        .get("suffixes")
        .map(|list| list.items().iter().filter_map(|node| read_suffix(builder, node)).collect());
    nbt.lmhosts = table.get("lmhosts").and_then(|node| client_lmhosts(builder, node));
    nbt.plain.scope = table
        .get("scope")
        .and_then(|node| builder.netbios_scope(node, nbt.profile.capitalizes_scope));
    nbt.scope = nbt.plain.scope.clone().or(nbt.scope);
    builder.plan.set_part_of_group(host, nbt);
}

/// Reads the groups of servers that have the same tag in Samba's `wins server` setting.
fn read_tags(builder: &mut PlanBuilder<'_>, nbt: &NbtPlan, table: &Table) -> Vec<Vec<Ipv4Addr>> {
    let mut tags: Vec<Vec<Ipv4Addr>> = Vec::new();
    if nbt.profile.daemon.is_none() {
        builder.legacy_warn_no_effect(table, "tags", "the key applies only to Samba hosts");
        return tags;
    }
    for tag in table.items("tags") {
        let servers = builder.addresses_of(tag.items());
        if tags.iter().flatten().any(|it| servers.contains(it)) {
            builder.report_error(tag.span, "a server can have only one tag");
        } else if servers.iter().any(|it| !nbt.server_addresses.contains(it)) {
            builder
                .out
                .warn(Diagnostic::new(tag.span, "a tagged server is missing from `servers`"));
        }
        tags.push(servers);
    }
    tags
}

/// Applies the timeouts, retry counts and switches in the host's registry files to `plan`. Returns
/// the node type and the servers that the registry sets, if any.
fn client_from_registry(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    plan: &mut NbtPlan,
    table: &Table,
) -> (Option<NodeType>, Vec<Ipv4Addr>) {
    let values = builder.service_values(host, netbt::SERVICE);
    let registry = &values.registry;
    let key = known_key(netbt::PARAMETERS);
    let reading = NetBtSettings::read(registry);
    builder.warn_unusable_values(RegistryOrigin::Host(host), &reading.diagnostics);
    builder.warn_unread_values(&values, &netbt::READS);
    let NetBtSettings { parameters, servers, scope } = reading.settings;
    (plan.scope, plan.registry_sets_type) = (scope, parameters.node_type.is_some());
    for name in NetBtParameters::NAMES {
        let (Some(scenario_key), Some(value)) = (key_of(name), registry.get(&key, name)) else {
            continue;
        };
        if let Some(entry) = table.entries.iter().find(|entry| entry.key == scenario_key) {
            let message = format!("`{scenario_key}` overrides `{name}` in the host's registry");
            builder.out.warn(Diagnostic::new(entry.key_span, message));
        } else if let Some(number) = value.as_dword() {
            if let Err(allowed) = set_netbt(&mut plan.profile, name, number) {
                let message = format!("`{name}` has the invalid value {number}");
                let diagnostic =
                    builder.registry_diagnostic(RegistryOrigin::Host(host), &key, name, message);
                builder.out.add(diagnostic.hint(allowed));
            }
            plan.changed
                .push(ParameterOverride { key: name.to_string(), value: number.to_string() });
        }
    }
    let node_type =
        parameters.node_type.or(parameters.dhcp_node_type).and_then(NodeType::from_number);
    (node_type, servers)
}

/// Checks the registry values that a step writes to `hosts`, and warns about any value that NetBT
/// would reject or ignore.
pub(crate) fn check_client_edit(
    builder: &mut PlanBuilder<'_>,
    hosts: &[HostId],
    values: &RegistryValues<'_>,
) {
    let (origin, written) = (values.origin, &values.registry);
    let Some(nbt) = hosts.iter().find_map(|&host| builder.plan.nbt_of(host)) else { return };
    let (mut profile, key) = (nbt.profile.clone(), known_key(netbt::PARAMETERS));
    builder.warn_unusable_values(origin, &NetBtSettings::read(written).diagnostics);
    builder.warn_unread_values(values, &netbt::READS);
    for name in NetBtParameters::NAMES {
        if let Some(number) = written.get(&key, name).and_then(Value::as_dword)
            && let Err(allowed) = set_netbt(&mut profile, name, number)
        {
            let message = format!("`{name}` has the invalid value {number}");
            let warning = builder.registry_diagnostic(origin, &key, name, message);
            builder.out.warn(warning.hint(allowed).note(KEEPS_OLD_VALUE));
        }
    }
}

fn read_suffix(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<Suffix> {
    let text = node.text()?;
    let suffix = Suffix::from_hex(text);
    if suffix.is_none() {
        let message = format!("`{text}` is not a valid NetBIOS suffix");
        builder.out.refuse(node.span, message, "write two hexadecimal digits");
    }
    suffix
}

/// Reads the `scope` key of `table`. Returns the NetBIOS scope, and a phrase such as ` in scope X`
/// to append to a name in a description. The phrase is empty if there is no scope.
pub(crate) fn scope_of_name(builder: &mut PlanBuilder<'_>, table: &Table) -> (ScopeId, String) {
    let scope =
        table.get("scope").and_then(|node| builder.netbios_scope(node, false)).unwrap_or_default();
    let words = in_scope(&scope);
    (scope, words)
}

/// Reports an error if `host` has no NetBT client.
pub fn needs_netbt(builder: &mut PlanBuilder<'_>, host: HostId, span: Span) {
    if builder.plan.nbt_of(host).is_none() {
        let name = builder.plan.hosts[host.index()].name.clone();
        let message = match builder.plan.runs_program(host) {
            true => format!("host `{name}` runs an external program instead of a simulated client"),
            false => format!("NetBIOS over TCP/IP is disabled on host `{name}`"),
        };
        builder.report_error(span, message);
    }
}

/// Resolves the hosts that `node` names, and reports an error for each that has no NetBT client.
pub fn netbt_hosts(builder: &mut PlanBuilder<'_>, node: &Item) -> Vec<HostId> {
    let hosts = builder.host_set(node);
    hosts.iter().for_each(|&host| needs_netbt(builder, host, node.span));
    hosts
}

/// Returns the hosts that a condition applies to, as given by its `hosts` key.
///
/// If the key is absent, returns all clients that can resolve names. If there are no such clients,
/// returns all servers that can resolve names.
pub(crate) fn querying_hosts(builder: &mut PlanBuilder<'_>, table: &Table) -> Vec<HostId> {
    if let Some(node) = table.get("hosts") {
        return builder.host_set(node);
    }
    let all = builder.plan.host_refs().filter(|&host| builder.plan.can_resolve_names(host));
    let (clients, servers): (Vec<_>, _) = all.partition(|&h| builder.plan.group_of(h).are_clients);
    if clients.is_empty() { servers } else { clients }
}

/// Returns the default NetBT client settings for an operating system version. `word` is the
/// version's name as written in the scenario file.
pub(super) fn fresh_client(version: HostProfile, word: Option<&str>) -> NbtPlan {
    let word = word.unwrap_or("nt40");
    let name = match version {
        // Only NT 4.0 has a separate profile for each service pack.
        HostProfile::Nt40 { .. } => word,
        HostProfile::Samba => "samba",
        _ => values::version(word).0,
    };
    let mut profile = NbtProfile::named(name).unwrap_or_else(NbtProfile::w2k);
    if matches!(version, HostProfile::Nt351 { sp: 4.. }) {
        profile.ands_subnets = false; // fixed in service pack 4 (Q139985)
    }
    let plain =
        PlainNbt { profile: profile.clone(), node_type: None, servers: Vec::new(), scope: None };
    NbtPlan {
        node_type: NodeType::B,
        server_addresses: Vec::new(),
        server_hosts: Vec::new(),
        tags: Vec::new(),
        declines_leased_servers: false,
        domain: None,
        role: Role::Workstation,
        local_master: false,
        registry_sets_type: false,
        scope: None,
        lmhosts: None,
        suffixes: None,
        services: Vec::new(),
        plain,
        profile,
        changed: Vec::new(),
    }
}
