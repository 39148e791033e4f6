//! Completes a fix with the retirement itself, and expresses both as overrides of a scenario.
//!
//! The settings of clients apply from the start of the run. All other changes are steps, at the
//! times of the [`Schedule`]. Leases and times to live are shortened, so that the run need not wait
//! for days.
//!
//! The search handles only the fix. [`complete`] derives the retirement anew for each trial,
//! because a fix may keep a server or exempt a host. [`overrides`] expects the completed changes.

use super::changes::{
    Change, Changes, GLOBAL_NAMES, HostChange, NameFile, Object, RecordData, ScopeChange,
    StatementChange,
};
use super::schedule::{LEASE_MAX, Phase, Schedule, TTL_MAX};
use super::site::{Goal, Host, Scope, Site, host_path, nbt_key, zones_path};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet, keyword_of, unique_in_order};
use winstorm_dhcp::keys::server::{ScopeKeys, ServerKeys, server_key};
use winstorm_dhcp::keys::software::DhcpSoftware;
use winstorm_dns::keys::keywords::resolver_key;
use winstorm_dns::keys::plan::DnsPlanExt;
use winstorm_dns::keys::resolver_config::ResolverKeys;
use winstorm_dns::keys::zones::ZoneKeys;
use winstorm_dns::{NameSource, ResolverProfile};
use winstorm_language::Keys;
use winstorm_language::document::{
    Entry, Item, Table, Toml, override_value, quoted, quoted_key, quoted_list, write_value,
};
use winstorm_language::expand::expand;
use winstorm_language::tables::{ScenarioKeys, StepEntryKeys};
use winstorm_netbios::keys::nbt::keywords::ClientKeys;
use winstorm_netbios::nbt::NbtProfile;

/// The least time for which lookups are observed once the caches have settled.
const OBSERVED: SimDuration = SimDuration::from_mins(100);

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
    let mut changes = fix.clone();
    let mut servers = WinsServers::default();
    for (id, &address) in &site.wins_servers {
        if !site.responds(id, goal.since) {
            servers.retired.push(address);
        } else if !goal.stopped.contains(id) {
            servers.survivors.push(address);
        } else {
            servers.retired.push(address);
            if fix.contains(&Change::KeepServer(id.clone())) {
                servers.kept.push(address);
            } else {
                changes.insert(Change::StopServer(id.clone()));
            }
        }
    }
    add_dhcp_changes(site, &servers, &mut changes);
    for hosted in &site.zones {
        if let Some(new) = servers.replacement(site, &hosted.zone.wins.servers) {
            changes.insert(Change::ZoneWins(hosted.zone.name.to_string(), new));
        }
    }
    add_host_changes(site, goal, fix, &servers, &mut changes);
    changes
}

/// Returns the changes that keep hosts working on `other`, the site under a guess, and that the
/// retirement of `site` lacks. Changes that only take something away are not needed.
pub(super) fn needed_under_guess(site: &Site, other: &Site, goal: &Goal, fix: &Changes) -> Changes {
    let printed = complete(site, goal, fix);
    let repointed = SortedSet::from_iter(printed.iter().filter_map(wins_list).map(|(of, _)| of));
    let mut needed = complete(other, goal, fix);
    needed.retain(|change| match change {
        _ if printed.contains(change) => false,
        Change::Host(id, _) if !site.hosts.get(id).is_some_and(|host| host.has_netbios) => false,
        Change::ZoneWins(zone, _) if site.zone(zone).is_none() => false,
        Change::Host(_, HostChange::HybridNode) | Change::Scope(_, ScopeChange::HybridNode) => true,
        _ => wins_list(change).is_some_and(|(of, new)| !new.is_empty() && !repointed.contains(&of)),
    });
    needed
}

/// Returns the object whose WINS servers `change` replaces, and the new ones.
fn wins_list(change: &Change) -> Option<(Object<'_>, &[Ipv4Addr])> {
    match change {
        Change::Host(_, HostChange::Wins(new))
        | Change::Scope(_, ScopeChange::Wins { new, .. })
        | Change::ZoneWins(_, new) => Some((change.object(), new)),
        _ => None,
    }
}

/// The addresses of the WINS servers, by what becomes of them.
#[derive(Default)]
struct WinsServers {
    /// The servers that respond and that the plan leaves running.
    survivors: Vec<Ipv4Addr>,
    /// The servers that do not respond or that the plan stops.
    retired: Vec<Ipv4Addr>,
    /// The servers among `retired` that the fix leaves running for exempt hosts.
    kept: Vec<Ipv4Addr>,
}

impl WinsServers {
    /// Returns the list that replaces `old`, or `None` if `old` has no retired server.
    fn replacement(&self, site: &Site, old: &[Ipv4Addr]) -> Option<Vec<Ipv4Addr>> {
        let mut remaining = old.to_vec();
        remaining.retain(|&server| !self.retired.contains(&site.primary_address(server)));
        if remaining == old {
            None
        } else if remaining.is_empty() {
            Some(self.survivors.clone())
        } else {
            Some(remaining)
        }
    }
}

/// Adds the changes that remove the retired servers from DHCP options.
fn add_dhcp_changes(site: &Site, servers: &WinsServers, changes: &mut Changes) {
    for scope in &site.scopes {
        // A P-node never broadcasts, so it cannot do without a WINS server.
        if scope.is_p_node && servers.survivors.is_empty() {
            changes.insert(Change::Scope(scope.subnet.clone(), ScopeChange::HybridNode));
        }
        if let Some(new) = servers.replacement(site, &scope.wins) {
            let change = ScopeChange::Wins { old: scope.wins.clone(), new };
            changes.insert(Change::Scope(scope.subnet.clone(), change));
        }
    }
    for (server, statements) in &site.statements {
        for (index, statement) in statements.iter().enumerate() {
            let here = |change| Change::Statement { server: server.clone(), index, change };
            if !servers.survivors.is_empty() {
                if let Some(new) = servers.replacement(site, statement.wins()) {
                    changes.insert(here(StatementChange::Wins(new)));
                }
                continue;
            }
            // An overridden statement may name a server that the scenario does not have. It must
            // go too, or clients would get it next.
            if !statement.wins().is_empty() {
                changes.insert(here(StatementChange::Wins(Vec::new())));
            }
            if statement.is_p_node() {
                changes.insert(here(StatementChange::HybridNode));
            }
        }
    }
}

/// Adds the changes to each host's WINS servers, node type, NetBIOS and LLMNR. `changes` must
/// already say which servers stop.
fn add_host_changes(
    site: &Site,
    goal: &Goal,
    fix: &Changes,
    servers: &WinsServers,
    changes: &mut Changes,
) {
    let is_exempt = |id: &String| fix.contains(&Change::Host(id.clone(), HostChange::Exempt));
    let keeps_netbios = |id: &String| is_exempt(id) || goal.keeps_netbios.contains_key(id);
    let without_option = subnets_without_vendor_option(site, keeps_netbios);
    let has_vendor_option = |scope: &&Scope| !without_option.contains(&&scope.subnet);
    for (id, host) in site.hosts.iter().filter(|(_, host)| !host.is_appliance) {
        let on_host = |change| Change::Host(id.clone(), change);
        let is_server = site.wins_servers.contains_key(id);
        let uses_kept_server = is_exempt(id) && !servers.kept.is_empty();
        let new_servers = if uses_kept_server && host.has_netbios {
            // DHCP stops naming the kept servers, so a leased list must become a manual one.
            (host.wins != servers.kept || host.has_leased_wins).then(|| servers.kept.clone())
        } else if is_server && host.is_samba() && host.wins == host.address.as_slice() {
            // A server that runs Samba is its own client without being configured as one.
            None
        } else {
            servers.replacement(site, &host.wins)
        };
        if let Some(new_servers) = new_servers {
            changes.insert(on_host(HostChange::Wins(new_servers)));
        }

        let has_wins = uses_kept_server || !servers.survivors.is_empty();
        let loses_netbios = goal.disables_netbios && !host.needs_netbios() && !keeps_netbios(id);
        // A P-node never broadcasts, so it cannot do without a WINS server.
        if host.is_p_node && !has_wins && !loses_netbios {
            changes.insert(on_host(HostChange::HybridNode));
        }

        let remains_server = is_server && !changes.contains(&Change::StopServer(id.clone()));
        if loses_netbios && host.has_netbios && !remains_server {
            // One DHCP option covers a whole scope, but Samba ignores the NetBIOS options of a lease.
            changes.insert(match site.scope_of(host).filter(has_vendor_option) {
                Some(scope) if !host.is_samba() => {
                    Change::Scope(scope.subnet.clone(), ScopeChange::NetbiosOff)
                }
                _ => on_host(HostChange::NetbiosOff),
            });
        }
        if goal.disables_llmnr && uses_llmnr(host) && !is_exempt(id) {
            changes.insert(on_host(HostChange::LlmnrOff));
        }
    }
}

/// Returns the subnets in which NetBIOS must be disabled host by host, instead of through DHCP.
fn subnets_without_vendor_option(
    site: &Site,
    keeps_netbios: impl Fn(&String) -> bool,
) -> SortedSet<&String> {
    // A vendor option reaches every Windows client of a scope, so it allows no exceptions.
    let exempt = site.hosts.iter().filter(|(id, host)| host.address.is_none() && keeps_netbios(id));
    let mut subnets = SortedSet::from_iter(exempt.map(|(_, host)| &host.subnet));
    // Any server of a subnet may answer, so all of them must be able to send the option.
    let unable = site.scopes.iter().filter(|scope| !SENDS_VENDOR_OPTION.contains(&scope.software));
    subnets.extend(unable.map(|scope| &scope.subnet));
    subnets
}

fn uses_llmnr(host: &Host) -> bool {
    match &host.resolver {
        Some(resolver) => resolver.profile.llmnr,
        None => matches!(host.profile, winstorm_scenario::HostProfile::Later(_)),
    }
}

/// Returns the changes of each host.
pub(super) fn by_host(changes: &Changes) -> SortedMap<&str, Vec<&HostChange>> {
    let mut grouped: SortedMap<_, Vec<_>> = SortedMap::new();
    for change in changes {
        if let Change::Host(id, change) = change {
            grouped.entry(&**id).or_default().push(change);
        }
    }
    grouped
}

/// Returns the search list of `host` after `changes`, or `None` if they add no suffix.
pub(super) fn search_list(
    site: &Site,
    host: &Host,
    changes: &[&HostChange],
) -> Option<Vec<String>> {
    let added = Vec::from_iter(changes.iter().filter_map(|change| match change {
        HostChange::Suffix(suffix) => Some(suffix.clone()),
        _ => None,
    }));
    if added.is_empty() {
        return None;
    }
    let suffixes = site.suffixes_of(host).into_iter().chain(added);
    Some(unique_in_order(suffixes.map(|suffix| suffix.to_string())))
}

/// Returns the servers on which a record of `zone` is added.
pub(super) fn servers_of(site: &Site, zone: &str) -> Vec<String> {
    let zones = site
        .zones
        .iter()
        .filter(|hosted| zone == GLOBAL_NAMES || hosted.zone.name.as_str() == zone);
    unique_in_order(zones.flat_map(|hosted| hosted.servers.iter().cloned()))
}

/// Returns the overrides that make the scenario of `site` carry out `changes` by `schedule`.
pub(super) fn overrides(
    site: &Site,
    goal: &Goal,
    changes: &Changes,
    schedule: &Schedule,
) -> Vec<String> {
    let mut overrides = client_overrides(site, changes);
    let mut steps = Vec::new();
    let mut for_hosts: SortedMap<(Phase, &HostChange), Vec<&str>> = SortedMap::new();
    let mut long_leases = SortedSet::new();
    for change in changes {
        let phase = Phase::of(site, changes, change);
        let mut add = |action| steps.push(Step { phase, action });
        match change {
            Change::Record { zone, label, data } => {
                let data = match data {
                    RecordData::Addresses(addresses) => quoted_list(addresses),
                    RecordData::Alias(to) => quoted(to),
                };
                add(zone_action(site, zone, &format!("records.{} = {data}", quoted_key(label))));
            }
            Change::ZoneWins(zone, servers) => {
                add(zone_action(site, zone, &format!("wins = {}", quoted_list(servers))));
            }
            Change::Scope(subnet, change) => {
                for scope in site.scopes_for(subnet, change) {
                    add(scope_action(scope, change));
                    long_leases.extend(long_lease_paths(site, scope));
                }
            }
            Change::Host(id, change) if site.hosts.contains_key(id) => {
                for_hosts.entry((phase, change)).or_default().push(id);
            }
            Change::StopServer(id) => add(format!("stop_wins = {}", quoted(id))),
            Change::Host(..) | Change::Statement { .. } | Change::KeepServer(_) => {}
        }
    }
    for ((phase, change), hosts) in for_hosts {
        steps.extend(host_action(site, change, hosts).map(|action| Step { phase, action }));
    }
    overrides.push(steps_override(site, goal, schedule, steps));
    for path in long_leases {
        overrides.push(format!("{path}={}", quoted(&LEASE_MAX.to_exact_string())));
    }
    overrides.extend(ttl_overrides(site));
    let observed_until = goal.since + schedule.settled(site) + OBSERVED;
    let end = (SimTime::ZERO + site.plan.duration).max(observed_until);
    overrides.push(format!("duration={}", time_text(end)));
    overrides
}

/// Returns the overrides that shorten the zones' times to live to [`TTL_MAX`]. With longer ones, only
/// caches would answer after the last step.
fn ttl_overrides(site: &Site) -> SortedSet<String> {
    let limited = |ttl: SimDuration| quoted(&ttl.min(TTL_MAX).to_exact_string());
    let mut overrides = SortedSet::new();
    for (host, config) in site.plan.dns_servers() {
        let zones = zones_path(site.plan.name_of(host));
        let Some(zones) = site.plan.source.defining_path(&zones) else { continue };
        for (number, zone) in (1..).zip(config.zones.iter()) {
            if !zone.forwarders.is_empty() {
                continue;
            }
            for (key, ttl) in
                [(ZoneKeys::TTL, zone.ttl), (ZoneKeys::NEGATIVE_TTL, zone.negative_ttl)]
            {
                if ttl > TTL_MAX {
                    overrides.insert(format!("{zones}.{number}.{key}={}", limited(ttl)));
                }
            }
            if zone.record_ttls.values().any(|&ttl| ttl > TTL_MAX) {
                let mut entries = Vec::new();
                for (name, &ttl) in &zone.record_ttls {
                    entries.push(format!("{} = {}", quoted_key(name.as_str()), limited(ttl)));
                }
                let key = ZoneKeys::RECORD_TTLS;
                overrides.insert(format!("{zones}.{number}.{key}={{ {} }}", entries.join(", ")));
            }
        }
    }
    overrides
}

/// Returns the paths of the leases that must be shortened for a change to `scope` to take effect.
fn long_lease_paths(site: &Site, scope: &Scope) -> impl Iterator<Item = String> {
    let long = site.scopes.iter().filter(|other| {
        // The step of a clustered server waits for the leases of all its scopes.
        let is_affected =
            other.server == scope.server && (other.is_clustered || other.number == scope.number);
        is_affected && other.lease > LEASE_MAX
    });
    long.map(|other| lease_path(site, other))
}

/// Returns the path of the `lease` of `scope`, which its server may inherit from a template.
fn lease_path(site: &Site, scope: &Scope) -> String {
    let scopes = host_path(&scope.server, &server_key(ServerKeys::SCOPES));
    let scopes = site.plan.source.defining_path(&scopes).expect("the scope was read from there");
    format!("{scopes}.{}.{}", scope.number, ScopeKeys::LEASE)
}

/// A step of the fixed scenario.
struct Step {
    phase: Phase,
    /// The key and value of the action, as TOML.
    action: String,
}

fn zone_action(site: &Site, zone: &str, setting: &str) -> String {
    let servers = quoted_list(servers_of(site, zone));
    let zone = quoted(zone);
    format!("set_zone = {{ on = {servers}, zone = {zone}, {setting} }}")
}

fn scope_action(scope: &Scope, change: &ScopeChange) -> String {
    let options = match change {
        ScopeChange::DnsServers(servers) => format!("dns = {}", quoted_list(servers)),
        ScopeChange::Domain(name) => format!("domain = {}", quoted(name.as_str())),
        ScopeChange::HybridNode => "node_type = \"H\"".into(),
        ScopeChange::Wins { new, .. } => format!("wins = {}", quoted_list(new)),
        ScopeChange::NetbiosOff => "netbios = false".into(),
    };
    let mut target = format!("on = {}", quoted(&scope.server));
    if !scope.is_clustered {
        target += &format!(", subnet = {}", quoted(&scope.subnet));
    }
    format!("set_dhcp_options = {{ {target}, {options} }}")
}

/// Returns the action that makes `change` on `hosts`, if the change takes a step.
fn host_action(site: &Site, change: &HostChange, mut hosts: Vec<&str>) -> Option<String> {
    // The simulator cannot disable NetBIOS on a WINS server, so a stopped server keeps it. The
    // verdict says so if that matters (`blind_spots`).
    if *change == HostChange::NetbiosOff {
        hosts.retain(|id| !site.wins_servers.contains_key(*id));
    }
    if hosts.is_empty() {
        return None;
    }
    let list = quoted_list(&hosts);
    Some(match change {
        HostChange::Wins(servers) => {
            format!("set_wins_servers = {{ on = {list}, servers = {} }}", quoted_list(servers))
        }
        HostChange::NetbiosOff => format!("netbios_off = {list}"),
        HostChange::LlmnrOff => format!("llmnr_off = {list}"),
        _ => return None,
    })
}

/// Returns the steps of the scenario that the checklist does not replace.
pub(super) fn kept_steps<'a>(site: &'a Site, goal: &Goal) -> Vec<&'a Item> {
    let mut kept = Vec::new();
    for old in site.plan.source.get(ScenarioKeys::STEP).map_or(&[][..], Item::items) {
        let at = StepEntryKeys::read(old.keys()).at.value;
        let precedes_plan = at.is_some_and(|at| *at.start() < goal.since);
        if precedes_plan || REPLACED_STEPS.iter().all(|action| old.keys().get(action).is_none()) {
            kept.push(old);
        }
    }
    kept
}

/// Returns the override that puts `steps` in place of the plan's [`REPLACED_STEPS`].
fn steps_override(site: &Site, goal: &Goal, schedule: &Schedule, mut steps: Vec<Step>) -> String {
    let mut entries = Vec::from_iter(kept_steps(site, goal).into_iter().map(write_value));
    winstorm_base::sort_by_key(&mut steps, |step| step.phase);
    for Step { phase, action } in steps {
        let at = time_text(goal.since + schedule.start_of(phase));
        entries.push(format!("{{ at = {at}, {action} }}"));
    }
    format!("step=[{}]", entries.join(", "))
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
    let mut hosts_by_setting: SortedMap<_, Vec<&str>> = SortedMap::new();
    for (id, host_changes) in by_host(changes) {
        let Some(host) = site.hosts.get(id) else { continue };
        for setting in host_settings(site, id, host, &host_changes) {
            let entry = site.plan.source.entry_of_host(id);
            hosts_by_setting.entry((entry, setting)).or_default().push(id);
        }
    }
    let mut settings = Vec::new();
    for ((entry, (key, value)), hosts) in hosts_by_setting {
        let setting_of = |entry| ClientSetting { entry, key: key.clone(), value: value.clone() };
        if let Some(entry) = entry
            && expand(&entry).is_ok_and(|members| members.len() == hosts.len())
        {
            settings.push(setting_of(entry));
        } else {
            settings.extend(hosts.into_iter().map(|id| setting_of(id.to_string())));
        }
    }
    settings
}

fn client_overrides(site: &Site, changes: &Changes) -> Vec<String> {
    let settings = client_settings(site, changes);
    if settings.len() > OVERRIDES_MAX
        && let Some(hosts) = site.plan.source.get(ScenarioKeys::HOST)
    {
        let mut hosts = hosts.clone();
        for ClientSetting { entry, key, value } in &settings {
            let mut item = child(&mut hosts, entry);
            for part in key.split('.') {
                item = child(item, part);
            }
            *item = override_value(0, 0, value);
        }
        return vec![format!("host={}", write_value(&hosts))];
    }
    settings
        .iter()
        .map(|ClientSetting { entry, key, value }| format!("{}={value}", host_path(entry, key)))
        .collect()
}

/// Returns the value of `key` in `parent`, and creates it if necessary. A `parent` such as
/// `dns = true` becomes a table.
fn child<'a>(parent: &'a mut Item, key: &str) -> &'a mut Item {
    let empty = Item { span: parent.span, value: Toml::Table(Table::default()) };
    if parent.table().is_none() {
        *parent = empty.clone();
    }
    let Toml::Table(Table { entries }) = &mut parent.value else { unreachable!("set above") };
    let index = entries.iter().position(|entry| entry.key == key).unwrap_or(entries.len());
    if index == entries.len() {
        entries.push(Entry { key: key.into(), key_span: empty.span, node: empty });
    }
    &mut entries[index].node
}

/// Returns the keys and TOML values that express `changes` in the entry of a host.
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
    let mut lmhosts = Vec::new();
    let mut hosts = Vec::new();
    let old_order = match &host.resolver {
        Some(resolver) if host.is_samba() => Some(&resolver.profile.smb_order),
        _ => None,
    };
    let mut order = old_order.cloned().unwrap_or_default();
    for change in changes {
        match change {
            HostChange::DnsServers(servers) => {
                settings.push((resolver_key(ResolverKeys::SERVERS), quoted_list(servers)))
            }
            HostChange::HybridNode => settings.push((nbt_key(ClientKeys::NODE_TYPE), quoted("H"))),
            HostChange::SambaUsesDns => order.push(vec![NameSource::Sockets]),
            HostChange::Lines(NameFile::Lmhosts, _, lines) => lmhosts.extend(lines.iter().cloned()),
            HostChange::Lines(NameFile::Hosts, _, lines) => hosts.extend(lines.iter().cloned()),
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
        // An override replaces the whole value, so it must repeat the existing lines.
        let value = quoted_list([existing_lines(site, id, &key), lines].concat());
        settings.push((key, value));
    }
    settings
}

/// Returns the lines of the LMHOSTS or hosts file that `key` gives to the host `id`.
fn existing_lines(site: &Site, id: &str, key: &str) -> Vec<String> {
    match site.setting(id, key) {
        Some(Item { value: Toml::Text(file), .. }) if key == nbt_key(ClientKeys::LMHOSTS) => {
            vec![format!("#INCLUDE {file}")]
        }
        Some(list) => list.items().iter().filter_map(Item::text).map(String::from).collect(),
        None => Vec::new(),
    }
}

/// Formats the document of a fixed scenario as a TOML file.
pub fn scenario_text(document: &Table) -> String {
    let mut text =
        "# The network with the steps of checklist.md, as `winstorm retire` simulated it.\n\
                    # Client settings apply from the start. Long DHCP leases and DNS times to live are\n\
                    # shortened, and so are the waits for them.\n"
            .to_string();
    write_table(&mut text, &[], document);
    text
}

/// Appends the `table` at `path`. Tables down to `[host.NAME]` become sections, and deeper ones
/// are written inline. Values come first, because TOML assigns a key to the latest heading.
fn write_table(text: &mut String, path: &[String], table: &Table) {
    let is_section = |item: &Item| path.len() < 2 && item.table().is_some();
    let values = Vec::from_iter(table.entries.iter().filter(|entry| !is_section(&entry.node)));
    if !path.is_empty() && (!values.is_empty() || table.entries.is_empty()) {
        *text += &format!("\n[{}]\n", path.join("."));
    }
    for entry in values {
        let value = match &entry.node.value {
            Toml::List(items) if items.iter().any(|item| item.table().is_some()) => {
                let lines = items.iter().map(|item| format!("    {},\n", write_value(item)));
                format!("[\n{}]", String::from_iter(lines))
            }
            _ => write_value(&entry.node),
        };
        *text += &format!("{} = {value}\n", quoted_key(&entry.key));
    }
    for entry in table.entries.iter().filter(|entry| is_section(&entry.node)) {
        write_table(text, &[path, &[quoted_key(&entry.key)]].concat(), entry.node.keys());
    }
}
