//! How a scenario's WINS servers are read: what names one, their partners, parameters and static mappings.

use super::plan::{PartnerPlan, PullPlan, PushPlan, StaticFile, WinsPlan, WinsPlanExt, fresh_wins};
use super::registry::{registry_limit, wins_from_registry};
use super::words::PARAMETERS;
use crate::nbt::model::reading::scope_of_name;
use crate::wins::{
    MEMBERS_MAX, PULL_INTERVAL, PullPartner, PushPartner, StaticMapping, StaticType, UPDATE_COUNT,
    lmhosts_remarks, parse_lmhosts,
};
use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use winstorm_base::figures::so_many;
use winstorm_base::word_of;
use winstorm_scenario::diagnose::{Basis, Mistake};
use winstorm_scenario::document::{Item, Span, Table};
use winstorm_scenario::parameters::set_parameters;
use winstorm_scenario::{Build, HostRef, NeedsFixedAddress, values};
use winstorm_sim::net::SubnetId;
use winstorm_wire::{Suffix, WrittenName};

/// Lines of an LMHOSTS file that are complained about; the others are of the same kind as a rule.
const SKIPS_SHOWN: usize = 5;

/// Partners of one server.
pub type Partners = (Vec<PullPlan>, Vec<PushPlan>);

/// A new host runs the server of its version.
pub fn new_server(build: &mut Build<'_>, host: HostRef, table: &Table) {
    let profile = build.plan.group_of(host).profile;
    if table.switch("nbt") == Some(false) {
        build.mistake(table.span("nbt"), "a WINS server needs NetBIOS over TCP/IP");
    }
    if let Some(why) =
        profile.lacks("WINS server").filter(|_| profile != winstorm_scenario::HostProfile::Samba)
    {
        build.mistake(table.span("wins"), why);
    }
    build.plan.set_part_of_group(host, fresh_wins(profile));
    build.plan.set_part_of_group(host, NeedsFixedAddress);
    let own = &mut build.plan.hosts[host.index()];
    (own.has_server, own.needs_registry) = (true, true);
}

/// One WINS server: a host that runs it, or a cluster's.
pub fn wins_host(build: &mut Build<'_>, node: &Item) -> Option<HostRef> {
    if let Some(server) = clustered_named(build, node) {
        return Some(server);
    }
    let host = build.host(node)?;
    needs_wins(build, host, node.span).then_some(host)
}

/// Several WINS servers.
pub fn wins_hosts(build: &mut Build<'_>, node: &Item) -> Vec<HostRef> {
    if matches!(node.text(), Some("wins-servers" | "wins servers")) {
        let all: Vec<HostRef> = build.plan.wins_servers().collect();
        if !all.is_empty() {
            return all;
        }
    }
    if !node.items().iter().any(|item| clustered_named(build, item).is_some()) {
        let hosts = build.host_set(node);
        return hosts.into_iter().filter(|&h| needs_wins(build, h, node.span)).collect();
    }
    let mut servers = BTreeSet::new();
    for item in node.items() {
        match clustered_named(build, item) {
            Some(server) => drop(servers.insert(server)),
            None => servers.extend(wins_hosts(build, item)),
        }
    }
    servers.into_iter().collect()
}

/// WINS services that an administrator starts and stops himself: those of a cluster it starts and stops.
pub fn wins_services(build: &mut Build<'_>, node: &Item) -> Vec<HostRef> {
    let servers = wins_hosts(build, node);
    if let Some(&clustered) = servers.iter().find(|&&s| build.plan.wins_cluster(s).is_some()) {
        let name = build.plan.server_name(clustered);
        let message = format!("the WINS server `{name}` is a resource of a cluster");
        let hint = "use the steps offline_resource and online_resource";
        build.out.refuse(node.span, message, hint);
    }
    servers
}

/// The clustered server that a value names, unless a host has that name.
fn clustered_named(build: &Build<'_>, node: &Item) -> Option<HostRef> {
    let text = node.text().filter(|text| !build.hosts_by_name.contains_key(*text))?;
    let server = build.plugins.setups().find_map(|setup| setup.virtual_server(&build.plan, text));
    server.map(|(_, host)| host)
}

fn needs_wins(build: &mut Build<'_>, host: HostRef, span: Span) -> bool {
    if build.plan.own_wins(host).is_some() {
        return true;
    }
    let name = build.plan.name_of(host);
    let message = format!("host `{name}` runs no WINS");
    let servers: Vec<String> =
        build.plan.wins_servers().map(|h| build.plan.server_name(h)).collect();
    let mistake = Mistake::new(span, message).note(format!("WINS servers: {}", servers.join(", ")));
    build.out.add(mistake.if_none("no host does: give one `wins = true`"));
    false
}

/// A client's server must run WINS and be within reach at this address.
pub fn check_server(
    build: &mut Build<'_>,
    client: HostRef,
    server: HostRef,
    address: Ipv4Addr,
    span: Span,
) {
    let name = build.plan.hosts[server.index()].name.clone();
    if build.plan.wins_of(server).is_none() {
        let note = "a client's servers are hosts with `wins`, or bare addresses";
        let mistake = Mistake::new(span, format!("host `{name}` runs no WINS")).note(note);
        // The mistake is the host's: it is told once, with all who name it.
        build.out.add(mistake.based_on(Basis::Name));
    }
    let mut adapters = build.plan.hosts[server.index()].interfaces.iter();
    let beside = adapters.find(|adapter| adapter.address == address).map(|a| a.subnet);
    let there = beside.unwrap_or_else(|| subnet_of(build, server));
    check_way(build, client, server, there, span);
}

/// A host with several adapters needs a way from one of them.
fn check_way(build: &mut Build<'_>, from: HostRef, to: HostRef, b: SubnetId, span: Span) {
    let a = subnet_of(build, from);
    let more = build.plan.hosts[from.index()].interfaces.iter().map(|adapter| adapter.subnet);
    if std::iter::once(a).chain(more).any(|here| build.reachable(here, b)) {
        return;
    }
    let subnet = |s: SubnetId| build.plan.subnets[s.index()].name.as_str();
    let [own, other] = [from, to].map(|host| build.plan.server_name(host));
    let message = format!("`{own}` cannot reach `{other}`");
    let hint = format!("no router or link joins `{}` and `{}`", subnet(a), subnet(b));
    build.out.add(Mistake::new(span, message).hint(hint).based_on(Basis::Network));
}

/// Where a host is; for a clustered server, where its address is.
fn subnet_of(build: &Build<'_>, host: HostRef) -> SubnetId {
    let own = build.plan.hosts[host.index()].subnet;
    let address = build.plan.server_address(host);
    let virtual_one = build.plan.wins_cluster(host).and_then(|cluster| {
        cluster.subnets.iter().find(|s| build.plan.subnets[s.index()].prefix.contains(address))
    });
    virtual_one.copied().unwrap_or(own)
}

/// How a WINS server is set up at a host; one of a cluster goes by the first node of that, and is set up
/// at each.
pub fn read_server(
    build: &mut Build<'_>,
    [own, host]: [HostRef; 2],
    wins: &mut WinsPlan,
    table: &Table,
) {
    (wins.pull_from, wins.push_to) = read_partners(build, own, table);
    wins_from_registry(build, own, host, wins, table);
    wins.starts_after = table.parse("starts_after", values::duration).unwrap_or_default();
    let store = table.get("store").and_then(|node| node.text());
    wins.has_file = store == Some("redb");
    if store == Some("table") && build.plan.wins_cluster(own).is_some() {
        let message = "the nodes of a cluster hand the database's file to each other";
        build.out.refuse(table.span("store"), message, "leave `store` out");
    }
    set_parameters(&PARAMETERS, &mut wins.plain_profile, table);
    wins.changed.extend(set_parameters(&PARAMETERS, &mut wins.profile, table));
    if table.get("persona_non_grata").is_some() {
        wins.profile.persona_non_grata = build.addresses_of(table.items("persona_non_grata"));
        (wins.plain_profile.persona_non_grata).clone_from(&wins.profile.persona_non_grata);
    }
    for error in wins.profile.validate().err().unwrap_or_default() {
        let text = error.to_string();
        let own = table.get(text.split(' ').next().unwrap_or_default());
        let said = build.service_values(host, winstorm_registry::services::wins::SERVICE);
        let span = own.map_or(table.span("renewal_interval"), |node| node.span);
        let in_registry = registry_limit(build, &said, &text).filter(|_| own.is_none());
        let mistake = in_registry.unwrap_or(Mistake::new(span, text));
        build.out.add(mistake.note("limits: Q135922, Q142305, Q176505"));
    }
    for node in table.items("statics") {
        if let Some(mapping) = node.table().and_then(|t| static_mapping(build, t, node.span)) {
            wins.statics.push(mapping);
        }
    }
    for node in table.items("lmhosts") {
        wins.static_files.extend(read_lmhosts(build, node));
    }
}

/// The partners a table names, with its defaults for them.
pub fn read_partners(build: &mut Build<'_>, own: HostRef, table: &Table) -> Partners {
    let interval = table.parse("pull_interval", values::interval).unwrap_or(PULL_INTERVAL);
    let changes = update_count(build, table, "push_after_changes").unwrap_or(UPDATE_COUNT);
    let pull = |entry: &Table| PullPartner {
        interval: (entry.text("interval") != Some("none"))
            .then(|| entry.parse("interval", values::interval).unwrap_or(interval)),
        first_at: entry.parse("at", values::time_of_day),
        at_start: entry.switch("on_start").unwrap_or(true),
        members_first: entry.is_on("high_precedence"),
    };
    let push = |build: &mut Build<'_>, entry: &Table| PushPartner {
        update_count: update_count(build, entry, "after_changes").or(Some(changes)),
        at_start: entry.is_on("on_start"),
        on_address_change: entry.is_on("on_address_change"),
        only_dynamic: entry.is_on("only_dynamic"),
    };
    let pulls = one_way(build, own, table, "pull_from", |_, entry| pull(entry));
    (pulls, one_way(build, own, table, "push_to", push))
}

/// The partners of both ways, then those below `key`: names, or tables that say how.
fn one_way<How>(
    build: &mut Build<'_>,
    own: HostRef,
    table: &Table,
    key: &str,
    how: impl Fn(&mut Build<'_>, &Table) -> How,
) -> Vec<PartnerPlan<How>> {
    let mut all: Vec<PartnerPlan<How>> = Vec::new();
    let both_ways = table.items("partners");
    for (place, node) in both_ways.iter().chain(table.items(key)).enumerate() {
        let Some(name) = node.or_key("host") else { continue };
        for host in read_partner(build, own, name) {
            let how = how(build, node.keys());
            if place >= both_ways.len() && all.iter().any(|known| known.host == host) {
                build.mistake(name.span, "this partner is listed twice");
            }
            all.push(PartnerPlan { host, how });
        }
    }
    all
}

fn read_partner(build: &mut Build<'_>, own: HostRef, node: &Item) -> Vec<HostRef> {
    let pattern = node.text().is_some_and(|t| t.contains(['*', '{']));
    let mut found = Vec::new();
    for host in wins_hosts(build, node) {
        if host == own {
            // A pattern may well match the server itself; a name is a slip.
            if !pattern {
                let name = build.plan.server_name(own);
                let message = format!("`{name}` cannot be its own partner");
                build.out.refuse(node.span, message, "name another WINS server");
            }
            continue;
        }
        check_way(build, own, host, subnet_of(build, host), node.span);
        found.push(host);
    }
    found
}

fn update_count(build: &mut Build<'_>, table: &Table, key: &str) -> Option<u32> {
    let count = table.count(key)?;
    if count < UPDATE_COUNT.into() {
        let span = table.get(key)?.span;
        let message = format!("`{key}` is {count}, the least is {UPDATE_COUNT}");
        build.out.refuse(span, message, "write 20 or more (UpdateCount: Q135922, Q147356)");
    }
    u32::try_from(count).ok()
}

/// A static mapping, from a server's table or a step.
pub fn static_mapping(build: &mut Build<'_>, table: &Table, span: Span) -> Option<StaticMapping> {
    let text = table.text("name")?;
    let kind = table.value("kind").unwrap_or(StaticType::Unique);
    let fallback = match kind {
        StaticType::Group => Suffix::BROWSER_ELECTIONS,
        StaticType::DomainName => Suffix::DOMAIN_CONTROLLERS,
        _ => Suffix::SERVER,
    };
    let written: WrittenName = text.parse().ok()?;
    let (name, exact) = (written.or(fallback), written.suffix().is_some());
    let addresses = build.addresses_of(table.items("addresses"));
    let span = table.span_or("addresses", span);
    let most = match kind {
        StaticType::Unique => 1,
        _ => MEMBERS_MAX,
    };
    let kind_word = word_of(kind);
    if addresses.len() > most {
        let message = format!("{} addresses for a mapping of kind {kind_word}", addresses.len());
        let hint = format!("{most} at most (Q140064)");
        build.out.refuse(span, message, hint);
    } else if addresses.is_empty()
        && table.items("addresses").is_empty()
        && kind != StaticType::Group
    {
        let message = format!("a mapping of kind {kind_word} needs `addresses`");
        build.mistake(span, message);
    }
    let (scope, _) = scope_of_name(build, table);
    Some(StaticMapping { exact, scope, ..StaticMapping::new(name, kind, addresses) })
}

/// An LMHOSTS file, read and checked.
pub fn read_lmhosts(build: &mut Build<'_>, node: &Item) -> Option<StaticFile> {
    let path = node.text()?;
    let text = build.read_file(node, "")?;
    match parse_lmhosts(&text) {
        Err(error) => {
            let message = format!("`{path}` cannot be imported");
            build.out.refuse(node.span, message, error.to_string());
        }
        Ok((entries, skips)) if entries.is_empty() && skips.is_empty() => {
            let remark = Mistake::new(node.span, format!("`{path}` adds no mapping"));
            build.out.remark(remark.hint("every line of it is empty or a comment"));
        }
        // A server skips such a line and logs an event; in a scenario it is a slip all the same.
        Ok((_, skips)) => {
            let more = skips.len().saturating_sub(SKIPS_SHOWN);
            for (place, skip) in (1..=SKIPS_SHOWN).zip(&skips) {
                let message = format!("a line of `{path}` would be skipped by the import");
                let mistake = Mistake::new(node.span, message).hint(skip.to_string());
                build.out.add(match more {
                    1.. if place == SKIPS_SHOWN => {
                        mistake.note(format!("and so would {}", so_many(more as u64, "more line")))
                    }
                    _ => mistake,
                });
            }
        }
    }
    for remark in lmhosts_remarks(&text) {
        let place = Mistake::new(node.span, remark.what);
        build.out.remark(place.in_line(path, remark.line, &remark.text));
    }
    Some(StaticFile { path: path.to_string(), text })
}
