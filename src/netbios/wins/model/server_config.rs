//! Parsing of a scenario's WINS servers: references to servers, partners, parameters and static
//! mappings.

use super::plan::{
    PartnerPlan, PullPlan, PushPlan, StaticFile, WinsPlan, WinsPlanExt, default_wins_plan,
};
use super::registry::{registry_limit, wins_from_registry};
use super::samba::{refuse_nmbd, samba_server, without_windows_keys};
use crate::nbt::model::client_config::scope_of_name;
use crate::wins::{
    MEMBERS_MAX, PULL_INTERVAL, PullPartner, PushPartner, StaticMapping, StaticType, UPDATE_COUNT,
    WinsProfile, WinsVersion, lmhosts_warnings, parse_lmhosts,
};
use std::net::Ipv4Addr;
use winstorm_base::TimerPhase;
use winstorm_base::figures::pluralize;
use winstorm_base::{SortedSet, keyword_of};
use winstorm_language::{Keys, Overrides};
use winstorm_scenario::diagnose::{Basis, Diagnostic};
use winstorm_scenario::document::{Item, Span, Table};
use winstorm_scenario::{HostProfile, NeedsFixedAddress, PlanBuilder, values};
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;
use winstorm_wire::{ParsedName, Suffix};

/// The maximum number of skipped LMHOSTS lines to report. Further ones usually have the same cause.
const SKIPS_SHOWN: usize = 5;

/// Gives a new host the default WINS server for its operating system or its `software`.
pub(crate) fn add_wins_server(builder: &mut PlanBuilder<'_>, host: HostId, table: &Table) {
    let profile = builder.plan.group_of(host).profile;
    if table.switch("nbt") == Some(false) {
        builder.report_error(table.span("nbt"), "a WINS server needs NetBIOS over TCP/IP");
    }
    let unsupported = profile.why_unsupported("WINS server");
    if let Some(why) = unsupported.filter(|_| profile != HostProfile::Samba) {
        builder.report_error(table.span("wins"), why);
    }
    let mut wins = default_wins_plan(profile);
    if let Some(version) = samba_server(profile, table) {
        wins.profile = WinsProfile::new(version, 0);
        wins.plain_profile = wins.profile.clone();
        // The real program can only start its timers at boot. The model does the same, so that both
        // pull at the same times when one replaces the other in a scenario.
        if version == WinsVersion::SambaAd
            && ["boot", "program"].iter().all(|key| table.get(key).is_none())
        {
            let group = builder.plan.hosts[host.index()].group;
            builder.plan.groups[group.index()].timer_phase.get_or_insert(TimerPhase::ZERO);
        }
    }
    builder.plan.set_part_of_group(host, wins);
    builder.plan.set_part_of_group(host, NeedsFixedAddress);
    let own = &mut builder.plan.hosts[host.index()];
    (own.has_server, own.needs_registry) = (true, true);
}

/// Resolves a reference to one WINS server, either standalone or clustered.
pub(crate) fn wins_host(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<HostId> {
    if let Some(server) = clustered_named(builder, node) {
        return Some(server);
    }
    let host = builder.host(node)?;
    require_wins(builder, host, node.span).then_some(host)
}

/// Resolves a reference to any number of WINS servers.
pub(crate) fn wins_hosts(builder: &mut PlanBuilder<'_>, node: &Item) -> Vec<HostId> {
    if matches!(node.text(), Some("wins-servers" | "wins servers")) {
        let all: Vec<HostId> = builder.plan.wins_servers().collect();
        if !all.is_empty() {
            return all;
        }
    }
    if !node.items().iter().any(|item| clustered_named(builder, item).is_some()) {
        let hosts = builder.host_set(node);
        return hosts.into_iter().filter(|&h| require_wins(builder, h, node.span)).collect();
    }
    let mut servers = SortedSet::new();
    for item in node.items() {
        match clustered_named(builder, item) {
            Some(server) => drop(servers.insert(server)),
            None => servers.extend(wins_hosts(builder, item)),
        }
    }
    servers.into_iter().collect()
}

/// Resolves WINS servers whose service is to be started or stopped by hand.
///
/// Reports an error for a clustered server, because the cluster controls its service.
pub(crate) fn wins_services(builder: &mut PlanBuilder<'_>, node: &Item) -> Vec<HostId> {
    let servers = wins_hosts(builder, node);
    if let Some(&clustered) = servers.iter().find(|&&s| builder.plan.wins_cluster(s).is_some()) {
        let name = builder.plan.server_name(clustered);
        let message = format!("the WINS server `{name}` is a cluster resource");
        let hint = "use the steps `offline_resource` and `online_resource`";
        builder.out.refuse(node.span, message, hint);
    }
    servers
}

/// Returns the clustered server that `node` names, unless a host has the same name.
fn clustered_named(builder: &PlanBuilder<'_>, node: &Item) -> Option<HostId> {
    let text = node.text().filter(|text| !builder.hosts_by_name.contains_key(text))?;
    builder.plan.clustered_name_server(text).map(|server| server.host)
}

fn require_wins(builder: &mut PlanBuilder<'_>, host: HostId, span: Span) -> bool {
    if builder.plan.own_wins(host).is_some() {
        return true;
    }
    let name = builder.plan.name_of(host);
    if builder.plan.runs_program(host) {
        let message =
            format!("winstorm cannot access the database of the external program on `{name}`");
        builder.out.refuse(
            span,
            message,
            "judge a program by lookups, `invariants_hold` or `program_logged`",
        );
        return false;
    }
    let message = format!("host `{name}` does not run WINS");
    let servers: Vec<String> =
        builder.plan.wins_servers().map(|h| builder.plan.server_name(h)).collect();
    let none = "the scenario has no WINS server; add `wins = true` to a host";
    builder.out.add(Diagnostic::new(span, message).list("WINS servers", &servers, none));
    false
}

/// Checks that `server` runs WINS and that `client` can reach it at `address`.
pub(crate) fn check_server(
    builder: &mut PlanBuilder<'_>,
    client: HostId,
    server: HostId,
    address: Ipv4Addr,
    span: Span,
) {
    let name = builder.plan.hosts[server.index()].name.clone();
    if builder.plan.wins_of(server).is_none() && !builder.plan.runs_program(server) {
        let note = "each of a client's servers must be a host with `wins`, or an IP address";
        let diagnostic =
            Diagnostic::new(span, format!("host `{name}` does not run WINS")).note(note);
        // The error belongs to the server's host, so it is reported once, listing all clients that
        // refer to it.
        builder.out.add(diagnostic.based_on(Basis::Name));
    }
    let mut adapters = builder.plan.hosts[server.index()].interfaces.iter();
    let subnet = adapters.find(|adapter| adapter.address == address).map(|it| it.subnet);
    let there = subnet.unwrap_or_else(|| subnet_of(builder, server));
    check_wins_route(builder, client, server, there, span);
}

/// Checks that at least one adapter of `from` has a route to subnet `b`, on which `to` is located.
fn check_wins_route(
    builder: &mut PlanBuilder<'_>,
    from: HostId,
    to: HostId,
    b: SubnetId,
    span: Span,
) {
    let a = subnet_of(builder, from);
    let more = builder.plan.hosts[from.index()].interfaces.iter().map(|adapter| adapter.subnet);
    if std::iter::once(a).chain(more).any(|here| builder.reachable(here, b)) {
        return;
    }
    let subnet = |s: SubnetId| builder.plan.subnets[s.index()].name.as_str();
    let [own, other] = [from, to].map(|host| builder.plan.server_name(host));
    let message = format!("`{own}` cannot reach `{other}`");
    let hint = format!("no router or link connects `{}` and `{}`", subnet(a), subnet(b));
    builder.out.add(Diagnostic::new(span, message).hint(hint).based_on(Basis::Network));
}

/// Returns the subnet of a host or, for a clustered server, of its virtual address.
fn subnet_of(builder: &PlanBuilder<'_>, host: HostId) -> SubnetId {
    let own = builder.plan.hosts[host.index()].subnet;
    let address = builder.plan.server_address(host);
    let virtual_subnet = builder.plan.wins_cluster(host).and_then(|cluster| {
        cluster.subnets.iter().find(|s| builder.plan.subnets[s.index()].prefix.contains(address))
    });
    virtual_subnet.copied().unwrap_or(own)
}

/// Reads a WINS server's configuration from `table` into `wins`.
///
/// `own` identifies the server, and `host` is the host that runs it. The two differ only for a
/// clustered server, which is identified by the cluster's first node and is configured once for
/// each node.
pub fn read_wins_server(
    builder: &mut PlanBuilder<'_>,
    [own, host]: [HostId; 2],
    wins: &mut WinsPlan,
    table: &Table,
) {
    (wins.pull_from, wins.push_to) = read_partners(builder, own, table);
    wins_from_registry(builder, own, host, wins, table);
    if table.text("software").is_some_and(|it| it != "windows") && !wins.profile.version.is_samba()
    {
        let message = "a clustered WINS server cannot be Samba";
        builder.out.refuse(table.span("software"), message, "remove `software`");
    }
    wins.starts_after = table.parse("starts_after", values::duration).unwrap_or_default();
    let store = table.get("store").and_then(|node| node.text());
    wins.has_file = store == Some("redb");
    if store == Some("table") && builder.plan.wins_cluster(own).is_some() {
        let message = "a clustered WINS server needs a database file that its nodes can share";
        builder.out.refuse(table.span("store"), message, "remove `store`");
    }
    Overrides::read(table).apply(&mut wins.plain_profile);
    wins.changed.extend(Overrides::read(table).apply(&mut wins.profile));
    if table.get("persona_non_grata").is_some() {
        wins.profile.persona_non_grata = builder.addresses_of(table.items("persona_non_grata"));
        (wins.plain_profile.persona_non_grata).clone_from(&wins.profile.persona_non_grata);
    }
    for error in wins.profile.validate().err().unwrap_or_default() {
        let text = error.to_string();
        let own = table.get(text.split(' ').next().unwrap_or_default());
        let description = builder.service_values(host, winstorm_registry::services::wins::SERVICE);
        let span = own.map_or(table.span("renewal_interval"), |node| node.span);
        let in_registry = registry_limit(builder, &description, &text).filter(|_| own.is_none());
        let diagnostic = in_registry.unwrap_or(Diagnostic::new(span, text));
        builder.out.add(match wins.profile.version.is_samba() {
            true => diagnostic,
            false => diagnostic.note("the limits are documented in Q135922, Q142305 and Q176505"),
        });
    }
    for node in table.items("statics") {
        wins.statics.extend(node.table().and_then(|it| static_mapping(builder, it, node.span)));
    }
    for node in table.items("lmhosts") {
        wins.static_files.extend(read_lmhosts(builder, node));
    }
}

/// Reads the partners that the server `own` pulls from and notifies. The table's `pull_interval`
/// and `push_after_changes` apply to each partner that does not set its own value.
pub(super) fn read_partners(
    builder: &mut PlanBuilder<'_>,
    own: HostId,
    table: &Table,
) -> (Vec<PullPlan>, Vec<PushPlan>) {
    let interval = table.parse("pull_interval", values::interval).unwrap_or(PULL_INTERVAL);
    let is_samba = builder.plan.own_wins(own).is_some_and(|it| it.profile.version.is_samba());
    let least = builder.plan.own_wins(own).map_or(UPDATE_COUNT, |it| it.profile.update_count_min);
    let changes = update_count(builder, table, "push_after_changes", least)
        .or((!is_samba).then_some(UPDATE_COUNT));
    let pull = |entry: &Table| PullPartner {
        interval: (entry.text("interval") != Some("none"))
            .then(|| entry.parse("interval", values::interval).unwrap_or(interval)),
        first_at: entry.parse("at", values::time_of_day),
        at_start: entry.switch("on_start").unwrap_or(true),
        members_first: entry.is_on("high_precedence"),
    };
    let push = |builder: &mut PlanBuilder<'_>, entry: &Table| PushPartner {
        update_count: update_count(builder, entry, "after_changes", least).or(changes),
        at_start: entry.is_on("on_start"),
        on_address_change: entry.is_on("on_address_change"),
        only_dynamic: entry.is_on("only_dynamic"),
    };
    let pulls = partners_for_direction(builder, own, table, "pull_from", |_, entry| pull(entry));
    (pulls, partners_for_direction(builder, own, table, "push_to", push))
}

/// Reads the pull partners or the push partners of the server `own` from `table`.
///
/// The partners come from two lists: first `partners`, which applies to both directions, and then
/// the list named by `key`. The function `read_settings` reads each partner's settings.
fn partners_for_direction<S>(
    builder: &mut PlanBuilder<'_>,
    own: HostId,
    table: &Table,
    key: &str,
    read_settings: impl Fn(&mut PlanBuilder<'_>, &Table) -> S,
) -> Vec<PartnerPlan<S>> {
    let mut all: Vec<PartnerPlan<S>> = Vec::new();
    let both_ways = table.items("partners");
    for (place, node) in both_ways.iter().chain(table.items(key)).enumerate() {
        let Some(name) = node.or_key("host") else { continue };
        for host in read_partner(builder, own, name) {
            let supported = without_windows_keys(builder, own, node.keys());
            let settings = read_settings(builder, supported.as_ref().unwrap_or(node.keys()));
            if place >= both_ways.len() && all.iter().any(|known| known.host == host) {
                builder.report_error(name.span, "this partner is listed twice");
            }
            all.push(PartnerPlan { host, settings });
        }
    }
    all
}

fn read_partner(builder: &mut PlanBuilder<'_>, own: HostId, node: &Item) -> Vec<HostId> {
    let pattern = node.text().is_some_and(|t| t.contains(['*', '{']));
    let mut found = Vec::new();
    for host in wins_hosts(builder, node) {
        if host == own {
            // A pattern may legitimately match the server itself, but naming it explicitly is an
            // error.
            if !pattern {
                let name = builder.plan.server_name(own);
                let message = format!("`{name}` cannot be its own partner");
                builder.out.refuse(node.span, message, "name another WINS server");
            }
            continue;
        }
        check_wins_route(builder, own, host, subnet_of(builder, host), node.span);
        refuse_nmbd(builder, &[own, host], node.span);
        found.push(host);
    }
    found
}

fn update_count(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    key: &str,
    least: u32,
) -> Option<u32> {
    let count = table.count(key)?;
    if count < least.into() {
        let span = table.get(key)?.span;
        let message = format!("`{key}` is {count}, but the minimum is {least}");
        let hint = match least {
            UPDATE_COUNT => "write 20 or more (UpdateCount: Q135922, Q147356)",
            _ => "remove the key to send no notifications",
        };
        builder.out.refuse(span, message, hint);
    }
    u32::try_from(count).ok()
}

/// Reads a static mapping from a server's table or from a step.
pub(crate) fn static_mapping(
    builder: &mut PlanBuilder<'_>,
    table: &Table,
    span: Span,
) -> Option<StaticMapping> {
    let text = table.text("name")?;
    let kind = table.value("kind").unwrap_or(StaticType::Unique);
    let fallback = match kind {
        StaticType::Group => Suffix::BROWSER_ELECTIONS,
        StaticType::DomainName => Suffix::DOMAIN_CONTROLLERS,
        _ => Suffix::SERVER,
    };
    let written = ParsedName::parse_in(text, builder.plan.code_page).ok()?;
    let (name, exact) = (written.with_default_suffix(fallback), written.suffix().is_some());
    let addresses = builder.addresses_of(table.items("addresses"));
    let span = table.span_or("addresses", span);
    let most = if kind == StaticType::Unique { 1 } else { MEMBERS_MAX };
    let kind_word = keyword_of(kind);
    if addresses.len() > most {
        let message =
            format!("{} addresses are too many for a mapping of kind {kind_word}", addresses.len());
        let hint = format!("the maximum is {most} (Q140064)");
        builder.out.refuse(span, message, hint);
    } else if table.items("addresses").is_empty() && kind != StaticType::Group {
        let message = format!("a mapping of kind {kind_word} needs `addresses`");
        builder.report_error(span, message);
    }
    let (scope, _) = scope_of_name(builder, table);
    Some(StaticMapping { exact, scope, ..StaticMapping::new(name, kind, addresses) })
}

/// Reads and validates an LMHOSTS file.
pub(crate) fn read_lmhosts(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<StaticFile> {
    let path = node.text()?;
    let text = builder.read_lines(node)?;
    match parse_lmhosts(&text, builder.plan.code_page) {
        Err(error) => {
            let message = format!("`{path}` cannot be imported");
            builder.out.refuse(node.span, message, error.to_string());
        }
        Ok((entries, skips)) if entries.is_empty() && skips.is_empty() => {
            let warning = Diagnostic::new(node.span, format!("`{path}` contains no mappings"));
            builder.out.warn(warning.hint("every line of the file is empty or a comment"));
        }
        // A real server skips such a line and logs an event, but in a scenario it is an error.
        Ok((_, skips)) => {
            let more = skips.len().saturating_sub(SKIPS_SHOWN);
            for (place, skip) in (1..=SKIPS_SHOWN).zip(&skips) {
                let message = format!("the import would skip a line of `{path}`");
                let diagnostic = Diagnostic::new(node.span, message).hint(skip.to_string());
                builder.out.add(match more {
                    1.. if place == SKIPS_SHOWN => diagnostic.note(format!(
                        "the import would also skip {}",
                        pluralize(more as u64, "more line")
                    )),
                    _ => diagnostic,
                });
            }
        }
    }
    for warning in lmhosts_warnings(&text, builder.plan.code_page) {
        let place = Diagnostic::new(node.span, warning.message);
        builder.out.warn(place.in_line(path, warning.line, &warning.text));
    }
    Some(StaticFile { path: path.to_string(), text })
}
