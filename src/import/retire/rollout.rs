//! Completes a fix with the retirement itself, and expresses both as overrides of a scenario.
//!
//! The settings of clients apply from the start of the run. All other changes are steps, in the
//! order of the checklist. Leases are shortened, so that the run need not wait for days.

use super::changes::{
    Change, Changes, GLOBAL_NAMES, HostChange, RecordData, ScopeChange, StatementChange,
};
use super::site::nbt_key;
use super::site::{Goal, Host, Scope, Site, host_path};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet, keyword_of, unique_in_order};
use winstorm_dhcp::model::DhcpSoftware;
use winstorm_dhcp::model::keys::{ScopeKeys, scope_key};
use winstorm_dns::model::{ResolverKeys, resolver_key};
use winstorm_dns::{NameSource, ResolverProfile};
use winstorm_language::Keys;
use winstorm_language::document::{
    Entry, Item, Table, Toml, override_value, quoted, quoted_key, quoted_list, write_value,
};
use winstorm_language::expand::expand;
use winstorm_language::tables::ScenarioKeys;
use winstorm_language::tables::StepEntryKeys;
use winstorm_netbios::nbt::NbtProfile;
use winstorm_netbios::nbt::model::keywords::ClientKeys;
use winstorm_wire::name_service::NodeType;

const LEASE: SimDuration = SimDuration::from_mins(30);
/// The times of the steps, from the start of the plan. Clients renew after half a [`LEASE`].
const OPTIONS_AFTER: SimDuration = SimDuration::from_mins(16);
const HOSTS_AFTER: SimDuration = SimDuration::from_mins(32);
const STOP_AFTER: SimDuration = SimDuration::from_mins(35);
/// The time from the start of the plan after which no cache holds an answer from WINS.
pub(super) const SETTLED_AFTER: SimDuration = SimDuration::from_mins(60);
/// The least time from the start of the plan to the end of the run.
const END_AFTER: SimDuration = SimDuration::from_mins(160);

/// The number of client settings above which the whole `host` table is replaced at once. Each
/// override takes time in proportion to the size of the scenario.
const OVERRIDES_MAX: usize = 20;

/// The steps of a plan that the checklist replaces.
const REPLACED_STEPS: [&str; 7] = [
    "stop_wins",
    "start_wins",
    "set_wins_servers",
    "set_dhcp_options",
    "set_zone",
    "netbios_off",
    "llmnr_off",
];
/// The DHCP servers for which the checklist has commands that send Microsoft's vendor option.
const SENDS_VENDOR_OPTION: [DhcpSoftware; 1] = [DhcpSoftware::Windows];

pub(super) fn time_text(at: SimTime) -> String {
    quoted(&at.since(SimTime::ZERO).to_exact_string())
}

/// Returns `fix` together with the changes that reach `goal`.
pub(super) fn complete(site: &Site, goal: &Goal, fix: &Changes) -> Changes {
    let mut all = fix.clone();
    let is_exempt = |id: &String| fix.contains(&Change::Host(id.clone(), HostChange::Exempt));
    let (mut survivors, mut retired, mut kept) = (Vec::new(), Vec::new(), Vec::new());
    for (id, &address) in &site.wins_servers {
        if !site.responds(id, goal.since) {
            retired.push(address);
            continue;
        } else if !goal.stopped.contains(id) {
            survivors.push(address);
            continue;
        }
        retired.push(address);
        match fix.contains(&Change::KeepServer(id.clone())) {
            true => kept.push(address),
            false => _ = all.insert(Change::StopServer(id.clone())),
        }
    }
    let replacement = |old: &[Ipv4Addr]| {
        let new = Vec::from_iter(
            old.iter().copied().filter(|&server| !retired.contains(&site.primary_address(server))),
        );
        (new != old).then(|| if new.is_empty() { survivors.clone() } else { new })
    };
    for scope in &site.scopes {
        let change = |new| {
            Change::Scope(scope.subnet.clone(), ScopeChange::Wins { old: scope.wins.clone(), new })
        };
        all.extend(replacement(&scope.wins).map(change));
    }
    for (server, statements) in &site.statements {
        for (index, statement) in statements.iter().enumerate() {
            let here = |change| Change::Statement { server: server.clone(), index, change };
            if !survivors.is_empty() {
                all.extend(replacement(statement.wins()).map(StatementChange::Wins).map(here));
                continue;
            }
            // An overridden statement may name a server that the scenario does not have. It must
            // go too, or clients would get it next.
            if !statement.wins().is_empty() {
                all.insert(here(StatementChange::Wins(Vec::new())));
            }
            if statement.options.node_type == Some(NodeType::P) {
                all.insert(here(StatementChange::HybridNode));
            }
        }
    }
    for zone in site.zones.iter().map(|it| &it.zone) {
        let change = |new| Change::ZoneWins(zone.name.to_string(), new);
        all.extend(replacement(&zone.wins.servers).map(change));
    }
    // A vendor option reaches every Windows client of a scope, so it allows no exceptions.
    let keeps_netbios = |id: &String| is_exempt(id) || goal.keeps_netbios.contains_key(id);
    let exempt = site.hosts.iter().filter(|(id, host)| host.address.is_none() && keeps_netbios(id));
    let mut without_option = SortedSet::from_iter(exempt.map(|(_, host)| &host.subnet));
    // Any server of a subnet may answer, so all of them must be able to send the option.
    let unable = site.scopes.iter().filter(|scope| !SENDS_VENDOR_OPTION.contains(&scope.software));
    without_option.extend(unable.map(|scope| &scope.subnet));
    let has_vendor_option = |scope: &&Scope| !without_option.contains(&&scope.subnet);
    for (id, host) in site.hosts.iter().filter(|it| !it.1.is_appliance) {
        let on_host = |change| Change::Host(id.clone(), change);
        let is_server = site.wins_servers.contains_key(id);
        // A server that runs Samba is its own client without being configured as one.
        let is_implicit = is_server && host.is_samba() && host.wins == Vec::from_iter(host.address);
        if is_exempt(id) && host.has_netbios && !kept.is_empty() {
            let has_kept = host.wins == kept && !host.has_leased_wins;
            all.extend((!has_kept).then(|| on_host(HostChange::Wins(kept.clone()))));
        } else if !is_implicit {
            all.extend(replacement(&host.wins).map(|new| on_host(HostChange::Wins(new))));
        }
        let has_wins = !survivors.is_empty() || is_exempt(id) && !kept.is_empty();
        let needs_netbios = host.needs_netbios() || keeps_netbios(id);
        if host.is_p_node && !has_wins && (needs_netbios || !goal.disables_netbios) {
            all.insert(on_host(HostChange::HybridNode));
        }
        if is_exempt(id) {
            continue;
        }
        let stays = is_server && !all.contains(&Change::StopServer(id.clone()));
        if goal.disables_netbios && host.has_netbios && !needs_netbios && !stays {
            all.insert(match site.scope_of(host).filter(has_vendor_option) {
                Some(scope) if !host.is_samba() => {
                    Change::Scope(scope.subnet.clone(), ScopeChange::NetbiosOff)
                }
                _ => on_host(HostChange::NetbiosOff),
            });
        }
        let is_recent = matches!(host.profile, winstorm_scenario::HostProfile::Later(_));
        if goal.disables_llmnr && host.resolver.as_ref().map_or(is_recent, |it| it.profile.llmnr) {
            all.insert(on_host(HostChange::LlmnrOff));
        }
    }
    all
}

/// Returns the changes of each host.
pub(super) fn by_host(changes: &Changes) -> SortedMap<&str, Vec<&HostChange>> {
    let mut all: SortedMap<_, Vec<_>> = SortedMap::new();
    for change in changes {
        if let Change::Host(id, change) = change {
            all.entry(&**id).or_default().push(change);
        }
    }
    all
}

/// Returns the search list of `host` after `changes`, or `None` if they add no suffix.
pub(super) fn search_list(
    site: &Site,
    host: &Host,
    changes: &[&HostChange],
) -> Option<Vec<String>> {
    let added = Vec::from_iter(changes.iter().filter_map(|it| match it {
        HostChange::Suffix(suffix) => Some(suffix.clone()),
        _ => None,
    }));
    let all = || site.suffixes_of(host).into_iter().chain(added.iter().cloned());
    (!added.is_empty()).then(|| unique_in_order(all().map(|it| it.to_string())))
}

/// Returns the servers on which a record of `zone` is added.
pub(super) fn servers_of(site: &Site, zone: &str) -> Vec<String> {
    let zones =
        site.zones.iter().filter(|it| zone == GLOBAL_NAMES || it.zone.name.as_str() == zone);
    unique_in_order(zones.flat_map(|it| it.servers.iter().cloned()))
}

/// Returns the overrides that make the scenario of `site` carry out `changes`.
pub(super) fn overrides(site: &Site, goal: &Goal, changes: &Changes) -> Vec<String> {
    let mut all = client_overrides(site, changes);
    let mut steps: Vec<(SimDuration, String)> = Vec::new();
    let mut for_hosts: SortedMap<&HostChange, Vec<&str>> = SortedMap::new();
    let mut leases = SortedSet::new();
    for change in changes {
        let mut set_zone = |after, zone: &str, what: String| {
            let (servers, zone) = (quoted_list(servers_of(site, zone)), quoted(zone));
            steps.push((after, format!("set_zone = {{ on = {servers}, zone = {zone}, {what} }}")));
        };
        match change {
            Change::Record { zone, label, data } => {
                let data = match data {
                    RecordData::Addresses(all) => quoted_list(all),
                    RecordData::Alias(to) => quoted(to),
                };
                set_zone(
                    SimDuration::ZERO,
                    zone,
                    format!("records.{} = {data}", quoted_key(label)),
                );
            }
            Change::ZoneWins(zone, servers) => {
                set_zone(HOSTS_AFTER, zone, format!("wins = {}", quoted_list(servers)));
            }
            Change::Scope(subnet, change) => {
                let (after, option) = match change {
                    ScopeChange::DnsServers(all) => {
                        (SimDuration::ZERO, format!("dns = {}", quoted_list(all)))
                    }
                    ScopeChange::Domain(name) => {
                        (SimDuration::ZERO, format!("domain = {}", quoted(name.as_str())))
                    }
                    ScopeChange::Wins { new: all, .. } => {
                        (OPTIONS_AFTER, format!("wins = {}", quoted_list(all)))
                    }
                    ScopeChange::NetbiosOff => (OPTIONS_AFTER, "netbios = false".into()),
                };
                for scope in site.scopes_for(subnet, change) {
                    let mut target = format!("server = {}", quoted(&scope.server));
                    target.extend(
                        (!scope.is_clustered).then(|| format!(", subnet = {}", quoted(subnet))),
                    );
                    let mut option = option.clone();
                    if scope.is_p_node
                        && matches!(change, ScopeChange::Wins { new, .. } if new.is_empty())
                    {
                        option += ", node_type = \"H\"";
                    }
                    steps.push((after, format!("set_dhcp_options = {{ {target}, {option} }}")));
                    // The step of a clustered server waits for the leases of all its scopes.
                    let affected = site.scopes.iter().filter(|it| {
                        it.server == scope.server && (it.is_clustered || it.number == scope.number)
                    });
                    leases.extend(
                        affected.filter(|it| it.lease > LEASE).map(|it| (&it.server, it.number)),
                    );
                }
            }
            Change::Host(id, change) if site.hosts.contains_key(id) => {
                for_hosts.entry(change).or_default().push(id);
            }
            Change::StopServer(id) => {
                steps.push((STOP_AFTER, format!("stop_wins = {}", quoted(id))))
            }
            Change::Host(..) | Change::Statement { .. } | Change::KeepServer(_) => {}
        }
    }
    for (change, mut hosts) in for_hosts {
        // The simulator cannot disable NetBIOS on a WINS server, so a stopped server keeps it.
        hosts
            .retain(|id| *change != HostChange::NetbiosOff || !site.wins_servers.contains_key(*id));
        let list = quoted_list(&hosts);
        let step = match change {
            _ if hosts.is_empty() => continue,
            HostChange::Wins(servers) => {
                let after = if servers.is_empty() { HOSTS_AFTER } else { SimDuration::ZERO };
                let servers = quoted_list(servers);
                (after, format!("set_wins_servers = {{ on = {list}, servers = {servers} }}"))
            }
            HostChange::NetbiosOff => (STOP_AFTER, format!("netbios_off = {list}")),
            HostChange::LlmnrOff => (STOP_AFTER, format!("llmnr_off = {list}")),
            _ => continue,
        };
        steps.push(step);
    }
    winstorm_base::sort_by_key(&mut steps, |it| it.0);
    let new = steps
        .iter()
        .map(|(after, it)| format!("{{ at = {}, {it} }}", time_text(goal.since + *after)));
    let old = site.plan.source.get(ScenarioKeys::STEP).map_or(&[][..], Item::items).iter().filter(
        |step| {
            let at = StepEntryKeys::read(step.keys()).at.value;
            at.is_some_and(|at| at < goal.since)
                || REPLACED_STEPS.iter().all(|it| step.keys().get(it).is_none())
        },
    );
    all.push(format!("step=[{}]", Vec::from_iter(old.map(write_value).chain(new)).join(", ")));
    all.extend(leases.into_iter().map(|(server, number)| {
        let path = host_path(server, &scope_key(number, ScopeKeys::LEASE));
        format!("{path}={}", quoted(&LEASE.to_exact_string()))
    }));
    let end = (SimTime::ZERO + site.plan.duration).max(goal.since + END_AFTER);
    all.push(format!("duration={}", time_text(end)));
    all
}

/// A new value for a key of a host or a template.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ClientSetting {
    /// The name of the entry in the `host` table.
    pub entry: String,
    /// The path within the entry, such as `dns.search`.
    pub key: String,
    /// The value as TOML.
    pub value: String,
}

/// Returns the settings of clients. One that all hosts of a template share is listed once.
pub(super) fn client_settings(site: &Site, changes: &Changes) -> Vec<ClientSetting> {
    let mut settings: SortedMap<_, Vec<&str>> = SortedMap::new();
    for (id, own) in by_host(changes) {
        let Some(host) = site.hosts.get(id) else { continue };
        for setting in host_settings(site, id, host, &own) {
            settings.entry((site.plan.source.entry_of_host(id), setting)).or_default().push(id);
        }
    }
    let mut all = Vec::new();
    for ((entry, (key, value)), hosts) in settings {
        match entry.filter(|name| expand(name).is_ok_and(|all| all.len() == hosts.len())) {
            Some(entry) => all.push(ClientSetting { entry, key, value }),
            None => {
                for id in hosts {
                    let (key, value) = (key.clone(), value.clone());
                    all.push(ClientSetting { entry: id.to_string(), key, value });
                }
            }
        }
    }
    all
}

fn client_overrides(site: &Site, changes: &Changes) -> Vec<String> {
    let all = client_settings(site, changes);
    let Some(hosts) =
        site.plan.source.get(ScenarioKeys::HOST).filter(|_| all.len() > OVERRIDES_MAX)
    else {
        return all
            .iter()
            .map(|ClientSetting { entry, key, value }| format!("{}={value}", host_path(entry, key)))
            .collect();
    };
    let mut hosts = hosts.clone();
    for ClientSetting { entry, key, value } in &all {
        let path = [&**entry].into_iter().chain(key.split('.'));
        *path.fold(&mut hosts, child) = override_value(0, 0, value);
    }
    vec![format!("host={}", write_value(&hosts))]
}

/// Returns the value of `key` in `parent`, and creates it if necessary. A `parent` such as
/// `dns = true` becomes a table.
fn child<'a>(parent: &'a mut Item, key: &str) -> &'a mut Item {
    let empty = Item { span: parent.span, value: Toml::Table(Table::default()) };
    if parent.table().is_none() {
        *parent = empty.clone();
    }
    let Toml::Table(Table { entries }) = &mut parent.value else { unreachable!("set above") };
    let index = entries.iter().position(|it| it.key == key).unwrap_or(entries.len());
    if index == entries.len() {
        entries.push(Entry { key: key.into(), key_span: empty.span, node: empty });
    }
    &mut entries[index].node
}

fn host_settings(
    site: &Site,
    id: &str,
    host: &Host,
    changes: &[&HostChange],
) -> Vec<(String, String)> {
    let mut settings = Vec::new();
    if let Some(suffixes) = search_list(site, host, changes) {
        settings.push((resolver_key(ResolverKeys::SEARCH), quoted_list(suffixes)));
    }
    let (mut lmhosts, mut hosts) = (Vec::new(), Vec::new());
    let old_order =
        host.resolver.as_ref().filter(|_| host.is_samba()).map(|it| &it.profile.smb_order);
    let mut order = old_order.cloned().unwrap_or_default();
    for change in changes {
        match change {
            HostChange::DnsServers(all) => {
                settings.push((resolver_key(ResolverKeys::SERVERS), quoted_list(all)))
            }
            HostChange::HybridNode => settings.push((nbt_key(ClientKeys::NODE_TYPE), quoted("H"))),
            HostChange::SambaUsesDns => order.push(vec![NameSource::Sockets]),
            HostChange::Lmhosts(_, lines) => lmhosts.extend(lines.iter().cloned()),
            HostChange::HostsLine(name, address) => hosts.push(format!("{address} {name}")),
            _ => {}
        }
    }
    if !lmhosts.is_empty() {
        // The checklist makes Samba read lmhosts first, as it does by default.
        let first = ResolverProfile::musl().smb_order.remove(0);
        if order.first() != Some(&first) {
            order.insert(0, first);
        }
        if site.setting(id, &nbt_key(NbtProfile::USES_LMHOSTS)).is_some() {
            settings.push((nbt_key(NbtProfile::USES_LMHOSTS), "true".into()));
        }
    }
    if old_order.is_some_and(|old| *old != order) {
        let stages = order.into_iter().map(|stage| quoted_list(stage.into_iter().map(keyword_of)));
        settings.push((
            resolver_key(ResolverKeys::SMB_ORDER),
            format!("[{}]", Vec::from_iter(stages).join(", ")),
        ));
    }
    for (key, lines) in
        [(nbt_key(ClientKeys::LMHOSTS), lmhosts), (resolver_key(ResolverKeys::HOSTS_FILE), hosts)]
    {
        if lines.is_empty() {
            continue;
        }
        let old = match site.setting(id, &key) {
            Some(Item { value: Toml::Text(file), .. }) if key == nbt_key(ClientKeys::LMHOSTS) => {
                vec![format!("#INCLUDE {file}")]
            }
            Some(list) => list.items().iter().filter_map(Item::text).map(String::from).collect(),
            None => Vec::new(),
        };
        settings.push((key, quoted_list([old, lines].concat())));
    }
    settings
}

/// Formats the document of a fixed scenario as a TOML file.
pub fn scenario_text(document: &Table) -> String {
    let mut text =
        "# The network with the steps of checklist.md, as `winstorm retire` verified it.\n\
                    # Client settings apply from the start, and DHCP leases are shortened.\n"
            .to_string();
    write_table(&mut text, &[], document);
    text
}

fn write_table(text: &mut String, path: &[String], table: &Table) {
    let is_section = |item: &Item| path.len() < 2 && item.table().is_some();
    let values = Vec::from_iter(table.entries.iter().filter(|it| !is_section(&it.node)));
    if !path.is_empty() && (!values.is_empty() || table.entries.is_empty()) {
        *text += &format!("\n[{}]\n", path.join("."));
    }
    for entry in values {
        let value = match &entry.node.value {
            Toml::List(items) if items.iter().any(|it| it.table().is_some()) => {
                let lines = items.iter().map(|it| format!("    {},\n", write_value(it)));
                format!("[\n{}]", String::from_iter(lines))
            }
            _ => write_value(&entry.node),
        };
        *text += &format!("{} = {value}\n", quoted_key(&entry.key));
    }
    for entry in table.entries.iter().filter(|it| is_section(&it.node)) {
        write_table(text, &[path, &[quoted_key(&entry.key)]].concat(), entry.node.keys());
    }
}
