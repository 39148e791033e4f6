//! Reads the domains and NetBT clients of a scenario: their names, servers and registry settings.

use super::keywords::{ClientKeys, key_of};
use super::lmhosts::client_lmhosts;
use super::plan::{AdditionalNames, DomainPlan, DomainRef, NbtPlan, NbtPlanExt, PlainNbt};
use crate::keys::host::NetbiosKeys;
use crate::keys::servers::{WinsPlanExt, check_server};
use crate::machines::nameserver::netbt_keys::set_netbt;
use crate::machines::nbt::{NameUse, NbtProfile, Role};
use std::net::Ipv4Addr;
use winstorm_language::diagnose::{Diagnostic, nearest};
use winstorm_language::document::{Item, Span, Table};
use winstorm_language::tables::{HostKeys, ScenarioKeys, plugin_keys};
use winstorm_language::{Keys, Spanned, Value as _, values};
use winstorm_registry::Value;
use winstorm_registry::services::netbt::{self, NetBtParameters, NetBtSettings};
use winstorm_scenario::{
    HostProfile, KEEPS_OLD_VALUE, ParameterOverride, PlanBuilder, RegistryOrigin, RegistryValues,
    known_key, netbios_uppercase,
};
use winstorm_sim::HostId;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ParsedName, Suffix};

/// The key that NetBT adds to the top level of a scenario.
#[derive(Keys)]
pub struct DomainListKeys<'a> {
    /// The Windows domains and workgroups that hosts can belong to. Default: none.
    #[key(kind = Named("domain", &Either(&[BareName, Table(DomainKeys::SPEC)])))]
    pub domain: &'a Table,
}

#[derive(Keys)]
#[keys(table = "a domain")]
struct DomainKeys<'a> {
    /// The NetBIOS name of the domain or workgroup.
    #[key(required, kind = BareName)]
    name: Option<&'a str>,
    /// Whether this is a workgroup rather than a domain.
    #[key(default = false)]
    workgroup: bool,
}

/// Adds the domains and workgroups of the scenario to the plan.
pub(crate) fn read_domains(builder: &mut PlanBuilder<'_>) {
    let declared = builder.named(DomainListKeys::DOMAIN);
    for entry in declared {
        let DomainKeys { name, workgroup } = DomainKeys::read(entry.node.keys());
        // A string is shorthand for a table that has only the name.
        let text = name.or(entry.node.text()).unwrap_or("");
        let netbios = netbios_uppercase(text, builder.plan.code_page);
        let name = entry.key.clone();
        builder.plan.parts.of_mut().push(DomainPlan { name, netbios, workgroup });
    }
    // Without a `[domain]` table, the hosts declare domains by their NetBIOS names.
    if !declared.is_empty() {
        return;
    }
    let hosts = builder.named(ScenarioKeys::HOST);
    for entry in hosts {
        let Some(node) = NetbiosKeys::read(entry.node.keys()).client().domain else { continue };
        let Some(text) = node.text() else { continue };
        if find_domain(builder, text).is_some() {
            continue;
        }
        let page = builder.plan.code_page;
        if !ParsedName::parse_in(text, page).is_ok_and(|name| name.suffix().is_none()) {
            continue;
        }
        let known = builder.plan.domains().iter().map(|domain| domain.name.as_str());
        if let Some(other) = nearest(text, known) {
            let message = format!("`{text}` and `{other}` are two different domains");
            let hint = "correct the spelling, or declare both in a [domain] table";
            builder.out.warn(Diagnostic::new(node.span, message).hint(hint));
        }
        let name = text.to_string();
        let netbios = netbios_uppercase(text, page);
        builder.plan.parts.of_mut().push(DomainPlan { name, netbios, workgroup: false });
    }
}

/// Returns the domain whose key in the scenario is `text`, or else the only domain with that
/// NetBIOS name.
fn find_domain(builder: &PlanBuilder<'_>, text: &str) -> Option<DomainRef> {
    let all = || (0..).map(DomainRef).zip(builder.plan.domains());
    if let Some((exact, _)) = all().find(|(_, domain)| domain.name == text) {
        return Some(exact);
    }
    let netbios = netbios_uppercase(text, builder.plan.code_page);
    let mut same = all().filter(|(_, domain)| domain.netbios == netbios);
    let (first, _) = same.next()?;
    let is_ambiguous = same.next().is_some();
    if is_ambiguous { None } else { Some(first) }
}

/// Resolves the domain that `node` names, by its key in the scenario or by its NetBIOS name.
pub fn read_domain(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<DomainRef> {
    if let Some(domain) = find_domain(builder, node.text()?) {
        return Some(domain);
    }
    if builder.named(DomainListKeys::DOMAIN).is_empty()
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

/// The keys of a host that give it NetBIOS names besides those of its computer.
#[derive(Keys)]
pub struct HostNameKeys<'a> {
    /// Additional unique names that the host registers, such as `SQL{n}#20`. Default: none.
    #[key(setting, kind = List(&Text))]
    pub names: &'a [Item],
    /// The user who logs on at boot, where `{n}` is replaced by the host's number; or a table that
    /// maps hosts of this entry to users. Default: no user.
    #[key(kind = Either(&[Text, Named("host", &Text)]))]
    pub user: Option<&'a Item>,
    /// Additional group names that the host registers. Default: none.
    #[key(kind = List(&Text))]
    pub group_names: &'a [Item],
}

const _: () = {
    let [names, user, group_names] = plugin_keys::HOST_NAMES;
    assert!(HostNameKeys::NAMES.eq_ignore_ascii_case(names));
    assert!(HostNameKeys::USER.eq_ignore_ascii_case(user));
    assert!(HostNameKeys::GROUP_NAMES.eq_ignore_ascii_case(group_names));
};

/// Gives a newly declared host the default client of its Windows version, unless its group already
/// has a client. `entry` is the table that declares the host.
pub(crate) fn add_client(builder: &mut PlanBuilder<'_>, host: HostId, entry: &Table) {
    if builder.plan.nbt_of(host).is_none() {
        let version_name = entry.text(HostKeys::PROFILE);
        let fresh = fresh_client(builder.plan.group_of(host).profile, version_name);
        builder.plan.set_part_of_group(host, fresh);
    }
}

/// Records the user name and the extra names of a newly declared host. `number` replaces `{n}`.
pub(crate) fn add_names(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    keys: &HostNameKeys<'_>,
    number: &str,
) {
    let user = match keys.user.and_then(Item::table) {
        Some(users_by_host) => users_by_host.get(builder.plan.name_of(host)),
        None => keys.user,
    };
    let user = user.and_then(|node| numbered_name(builder, node, number, Suffix::MESSENGER));
    let mut extra = Vec::new();
    for (nodes, kind) in [(keys.names, NameUse::Unique), (keys.group_names, NameUse::Group)] {
        for node in nodes {
            if let Some(name) = numbered_name(builder, node, number, Suffix::SERVER) {
                extra.push((name, kind));
            }
        }
    }
    builder.plan.parts.of_mut().push(AdditionalNames { user, extra });
}

/// Parses a NetBIOS name in which `{n}` stands for `number`, and reports an error if it is invalid.
fn numbered_name(
    builder: &mut PlanBuilder<'_>,
    node: &Item,
    number: &str,
    default_suffix: Suffix,
) -> Option<NetbiosName> {
    let text = node.text()?.replace("{n}", number);
    // An empty name has already been reported.
    if text.trim().is_empty() {
        return None;
    }
    match ParsedName::parse_in(&text, builder.plan.code_page) {
        Ok(name) => Some(name.with_default_suffix(default_suffix)),
        Err(error) => {
            builder.report_numbered(Diagnostic::new(node.span, error.to_string()), node, number);
            None
        }
    }
}

/// Configures the client of a host and of the other hosts in its group.
pub(crate) fn read_client(builder: &mut PlanBuilder<'_>, host: HostId, table: &Table) {
    let Some(mut nbt) = builder.plan.nbt_of(host).cloned() else { return };
    let (registry_type, registry_servers) = client_from_registry(builder, host, &mut nbt, table);
    let keys = ClientKeys::read(table);
    read_servers(builder, host, &mut nbt, &keys, &registry_servers);
    let group = builder.plan.hosts[host.index()].group;
    builder.plan.groups[group.index()].use_servers |= !nbt.server_addresses.is_empty();
    nbt.tags = read_tags(builder, &nbt, keys.tags);

    nbt.plain.node_type = keys.node_type;
    let usual = if nbt.server_addresses.is_empty() { NodeType::B } else { NodeType::H };
    nbt.node_type = keys.node_type.or(registry_type).unwrap_or(usual);

    nbt.domain = keys.domain.and_then(|node| read_domain(builder, node));
    nbt.role = keys.role.value;
    let is_controller = matches!(nbt.role, Role::BackupController | Role::PrimaryController);
    let in_workgroup =
        nbt.domain.is_some_and(|domain| builder.plan.domains()[domain.index()].workgroup);
    if is_controller && (in_workgroup || keys.domain.is_none()) {
        let message = "a domain controller needs a domain";
        let hint =
            if in_workgroup { "a workgroup has no domain controllers" } else { "add `domain`" };
        builder.out.refuse(keys.role.span(), message, hint);
    }

    nbt.local_master = keys.local_master;
    keys.parameters.apply(&mut nbt.plain.profile);
    nbt.changed.extend(keys.parameters.apply(&mut nbt.profile));
    nbt.services = keys.services;
    if let Some(nodes) = keys.suffixes {
        nbt.suffixes = Some(nodes.iter().filter_map(|node| read_suffix(builder, node)).collect());
    }
    nbt.lmhosts = keys.lmhosts.and_then(|node| client_lmhosts(builder, node));
    nbt.plain.scope =
        keys.scope.and_then(|node| builder.netbios_scope(node, nbt.profile.capitalizes_scope));
    nbt.scope = nbt.plain.scope.clone().or(nbt.scope);
    builder.plan.set_part_of_group(host, nbt);
}

/// Sets the WINS servers of the client `nbt`: those in `keys`, or else `registry_servers`, or else
/// the host itself if it runs WINS.
fn read_servers(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    nbt: &mut NbtPlan,
    keys: &ClientKeys<'_>,
    registry_servers: &[Ipv4Addr],
) {
    for node in keys.servers.value {
        let Some((address, server)) = builder.address_of(node) else { continue };
        if nbt.server_addresses.contains(&address) {
            // With `["wins-{n}", "wins-1"]`, the first site has only one server.
            if !node.span.is_in_template() {
                builder.report_error(node.span, "this server is listed twice");
            }
            continue;
        }
        if let Some(server) = server {
            check_server(builder, host, server, address, node.span);
        }
        nbt.server_addresses.push(address);
        nbt.server_hosts.push(server);
    }
    // The overrides are not yet in the profile. A lower limit only leaves listed servers unused, so
    // it does not count here.
    let mut limit = usize::from(nbt.profile.servers_max);
    let servers_max = keys.parameters.entry(NbtProfile::SERVERS_MAX);
    if let Some(entry) = servers_max
        && let Some(written) = usize::from_item(&entry.node, &usize::KIND)
    {
        limit = limit.max(written);
    }
    if nbt.server_addresses.len() > limit {
        let message = format!("too many WINS servers: {} are listed", nbt.server_addresses.len());
        let hint = format!("this Windows version uses at most {limit} (Q870623)");
        builder.out.refuse(keys.servers.span(), message, hint);
    }
    nbt.plain.servers.clone_from(&nbt.server_addresses);
    if keys.servers.is_present() {
        nbt.declines_leased_servers = keys.servers.value.is_empty();
        return;
    }

    let own = builder.plan.hosts[host.index()].address;
    let runs_wins = builder.plan.own_wins(host).is_some();
    if runs_wins {
        nbt.plain.servers.push(own);
    }
    let addresses = if registry_servers.is_empty() { &nbt.plain.servers } else { registry_servers };
    for &address in addresses.iter().take(limit) {
        let is_itself = runs_wins && address == own;
        let server = if is_itself { Some(host) } else { builder.plan.server_at(address) };
        nbt.server_addresses.push(address);
        nbt.server_hosts.push(server);
    }
}

/// Reads the groups of servers that have the same tag in Samba's `wins server` setting.
fn read_tags(
    builder: &mut PlanBuilder<'_>,
    nbt: &NbtPlan,
    key: Spanned<'_, &[Item]>,
) -> Vec<Vec<Ipv4Addr>> {
    let mut tags: Vec<Vec<Ipv4Addr>> = Vec::new();
    if nbt.profile.daemon.is_none() {
        builder.warn_no_effect(key.entry, "the key applies only to Samba hosts");
        return tags;
    }
    for tag in key.value {
        let servers = builder.addresses_of(tag.items());
        if tags.iter().flatten().any(|tagged| servers.contains(tagged)) {
            builder.report_error(tag.span, "a server can have only one tag");
        } else if servers.iter().any(|server| !nbt.server_addresses.contains(server)) {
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
    plan.scope = scope;
    plan.registry_sets_type = parameters.node_type.is_some();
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
    let origin = values.origin;
    let written = &values.registry;
    let Some(nbt) = hosts.iter().find_map(|&host| builder.plan.nbt_of(host)) else { return };
    let mut profile = nbt.profile.clone();
    let key = known_key(netbt::PARAMETERS);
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

/// Reports an error if `host` has no NetBT client.
pub fn needs_netbt(builder: &mut PlanBuilder<'_>, host: HostId, span: Span) {
    if builder.plan.nbt_of(host).is_none() {
        let name = builder.plan.hosts[host.index()].name.clone();
        let message = if builder.plan.runs_program(host) {
            format!("host `{name}` runs an external program instead of a simulated client")
        } else {
            format!("NetBIOS over TCP/IP is disabled on host `{name}`")
        };
        builder.report_error(span, message);
    }
}

/// Resolves the hosts that `node` names, and reports an error for each that has no NetBT client.
pub fn netbt_hosts(builder: &mut PlanBuilder<'_>, node: &Item) -> Vec<HostId> {
    let hosts = builder.host_set(node);
    for &host in &hosts {
        needs_netbt(builder, host, node.span);
    }
    hosts
}

/// Returns the hosts that a condition applies to, as given by its `hosts` key.
///
/// If the key is absent, returns all clients that can resolve names. If there are no such clients,
/// returns all servers that can resolve names.
pub(crate) fn querying_hosts(builder: &mut PlanBuilder<'_>, hosts: Option<&Item>) -> Vec<HostId> {
    if let Some(node) = hosts {
        return builder.host_set(node);
    }
    let all = builder.plan.host_refs().filter(|&host| builder.plan.can_resolve_names(host));
    let (clients, servers): (Vec<_>, _) =
        all.partition(|&host| builder.plan.group_of(host).are_clients);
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
