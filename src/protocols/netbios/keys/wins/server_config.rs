//! Reads the WINS servers of a scenario: their partners, parameters and static mappings.

use super::keywords::{
    PartnerDefaultKeys, PartnerKeys, PullKeys, PushKeys, ServerKeys, Software, StaticKeys,
    StoreKind,
};
use super::plan::default_wins_plan;
use super::registry::{registry_limit, wins_from_registry};
use super::samba::{refuse_nmbd, samba_server, without_windows_keys};
use crate::keys::host::NetbiosKeys;
use crate::keys::servers::{
    PartnerPlan, PullPlan, PushPlan, StaticFile, WinsPlan, WinsPlanExt, check_wins_route, subnet_of,
};
use crate::machines::wins::{
    GroupMask, MEMBERS_MAX, PullPartner, PushPartner, StaticMapping, StaticType, UPDATE_COUNT,
    WinsProfile, WinsVersion, lmhosts_warnings, parse_lmhosts,
};
use winstorm_base::figures::pluralize;
use winstorm_base::{SortedSet, TimerPhase, keyword_of};
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Item, Span, Table};
use winstorm_language::tables::{HostKeys, plugin_keys};
use winstorm_language::{Keys, Spanned};
use winstorm_scenario::{HostProfile, NeedsFixedAddress, PlanBuilder};
use winstorm_sim::HostId;
use winstorm_wire::{ParsedName, Suffix};

/// The maximum number of skipped LMHOSTS lines to report. Further ones usually have the same cause.
const SKIPS_SHOWN: usize = 5;

/// Gives a new host the default WINS server for its operating system or its `software`. `entry` is
/// the table that declares the host, and `keys` are read from it.
pub(crate) fn add_wins_server(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    entry: &Table,
    keys: &NetbiosKeys<'_>,
) {
    let profile = builder.plan.group_of(host).profile;
    if let Some(nbt) = keys.nbt
        && !keys.has_netbt()
    {
        builder.report_error(nbt.span, "a WINS server needs NetBIOS over TCP/IP");
    }
    if profile != HostProfile::Samba
        && let Some(why) = profile.why_unsupported("WINS server")
        && let Some(wins) = keys.wins
    {
        builder.report_error(wins.span, why);
    }
    let has_boot_time = entry.get(HostKeys::BOOT).is_some();
    let has_program = entry.get(plugin_keys::PROGRAM).is_some();
    let mut wins = default_wins_plan(profile);
    if let Some(version) = samba_server(profile, &keys.server(), has_program) {
        wins.profile = WinsProfile::new(version, 0);
        wins.plain_profile = wins.profile.clone();
        // The real program can only start its timers at boot. The model does the same, so that both
        // pull at the same times when one replaces the other in a scenario.
        if version == WinsVersion::SambaAd && !has_boot_time && !has_program {
            let group = builder.plan.hosts[host.index()].group;
            builder.plan.groups[group.index()].timer_phase.get_or_insert(TimerPhase::ZERO);
        }
    }
    builder.plan.set_part_of_group(host, wins);
    builder.plan.set_part_of_group(host, NeedsFixedAddress);
    let own = &mut builder.plan.hosts[host.index()];
    own.has_server = true;
    own.needs_registry = true;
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
        return hosts.into_iter().filter(|&host| require_wins(builder, host, node.span)).collect();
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
    let keys = ServerKeys::read(table);
    let lists = PartnerLists {
        both_ways: keys.partners.value,
        pull_from: keys.pull_from.value,
        push_to: keys.push_to.value,
    };
    let partners = read_partners(builder, own, &lists, &keys.partner_defaults);
    wins.pull_from = partners.pull_from;
    wins.push_to = partners.push_to;
    wins_from_registry(builder, own, host, wins, table);

    // Only `add_wins_server` selects a Samba profile, and it is not called for a cluster resource.
    let wants_samba = keys.software.value.is_some_and(|software| software != Software::Windows);
    if wants_samba && !wins.profile.version.is_samba() {
        let message = "a clustered WINS server cannot be Samba";
        builder.out.refuse(keys.software.span(), message, "remove `software`");
    }
    wins.starts_after = keys.starts_after;
    wins.has_file = keys.store.value == Some(StoreKind::Redb);
    if keys.store.value == Some(StoreKind::Table) && builder.plan.wins_cluster(own).is_some() {
        let message = "a clustered WINS server needs a database file that its nodes can share";
        builder.out.refuse(keys.store.span(), message, "remove `store`");
    }

    check_group_masks(builder, &keys);
    keys.parameters.apply(&mut wins.plain_profile);
    wins.changed.extend(keys.parameters.apply(&mut wins.profile));
    if keys.persona_non_grata.is_present() {
        wins.profile.persona_non_grata = builder.addresses_of(keys.persona_non_grata.value);
        wins.plain_profile.persona_non_grata.clone_from(&wins.profile.persona_non_grata);
    }
    check_limits(builder, host, &wins.profile, table);

    for node in keys.statics {
        if let Some(mapping) = static_mapping(builder, &StaticKeys::read(node.keys()), node.span) {
            wins.statics.push(mapping);
        }
    }
    for node in keys.lmhosts {
        if let Some(file) = read_lmhosts(builder, node) {
            wins.static_files.push(file);
        }
    }
}

/// Reports each value of `profile` that is out of range, at its key in `table` or else in the
/// registry of `host`.
fn check_limits(builder: &mut PlanBuilder<'_>, host: HostId, profile: &WinsProfile, table: &Table) {
    let Err(errors) = profile.validate() else { return };
    for error in errors {
        let values = builder.service_values(host, winstorm_registry::services::wins::SERVICE);
        let mut diagnostic = if let Some(written) = table.get(error.field()) {
            Diagnostic::new(written.span, error.to_string())
        } else if let Some(in_registry) = registry_limit(builder, &values, &error) {
            in_registry
        } else {
            Diagnostic::new(table.span(WinsProfile::RENEWAL_INTERVAL), error.to_string())
        };
        if !profile.version.is_samba() {
            diagnostic =
                diagnostic.note("the limits are documented in Q135922, Q142305 and Q176505");
        }
        builder.out.add(diagnostic);
    }
}

/// Reports malformed masks, which the checker takes for ordinary text.
fn check_group_masks(builder: &mut PlanBuilder<'_>, keys: &ServerKeys<'_>) {
    let Some(masks) = keys.parameters.entry(WinsProfile::SPECIAL_GROUP_MASKS) else { return };
    for item in masks.node.items() {
        if let Some(text) = item.text()
            && GroupMask::parse(text).is_none()
        {
            let message = format!("`{text}` is not a group mask");
            builder.out.refuse_literal(item.span, message, "write 32 hexadecimal digits");
        }
    }
}

/// The replication partners of a server, as its table or a step lists them.
pub(crate) struct PartnerLists<'a> {
    /// The servers that are both pull and push partners.
    pub both_ways: &'a [Item],
    pub pull_from: &'a [Item],
    pub push_to: &'a [Item],
}

/// The resolved replication partners of a server.
pub(crate) struct Partners {
    pub pull_from: Vec<PullPlan>,
    pub push_to: Vec<PushPlan>,
}

/// Resolves the partners that the server `own` pulls from and notifies.
pub(crate) fn read_partners(
    builder: &mut PlanBuilder<'_>,
    own: HostId,
    lists: &PartnerLists<'_>,
    defaults: &PartnerDefaultKeys<'_>,
) -> Partners {
    // A clustered server has no plan of its own here, and is always Microsoft's.
    let profile = builder.plan.own_wins(own).map(|wins| &wins.profile);
    let is_samba = profile.is_some_and(|profile| profile.version.is_samba());
    let least = profile.map_or(UPDATE_COUNT, |profile| profile.update_count_min);
    let mut default_count = update_count(builder, defaults.push_after_changes, least);
    if default_count.is_none() && !is_samba {
        default_count = Some(UPDATE_COUNT);
    }
    let read_pull = |_: &mut PlanBuilder<'_>, entry: &Table| {
        let keys = PullKeys::read(entry);
        PullPartner {
            interval: keys.interval_or(defaults.pull_interval.value),
            first_at: keys.at,
            at_start: keys.on_start,
            members_first: keys.high_precedence,
        }
    };
    let read_push = |builder: &mut PlanBuilder<'_>, entry: &Table| {
        let keys = PushKeys::read(entry);
        let count = update_count(builder, keys.after_changes, least).or(default_count);
        PushPartner {
            update_count: count.filter(|&count| count != 0),
            at_start: keys.on_start,
            on_address_change: keys.on_address_change,
            only_dynamic: keys.only_dynamic,
        }
    };
    let pull_from =
        partners_for_direction(builder, own, lists.both_ways, lists.pull_from, read_pull);
    let push_to = partners_for_direction(builder, own, lists.both_ways, lists.push_to, read_push);
    Partners { pull_from, push_to }
}

/// Resolves the pull partners or the push partners of the server `own`: first those in `both_ways`,
/// and then those in `one_way`. The function `read_settings` reads the settings of an entry.
fn partners_for_direction<S: Clone + PartialEq>(
    builder: &mut PlanBuilder<'_>,
    own: HostId,
    both_ways: &[Item],
    one_way: &[Item],
    read_settings: impl Fn(&mut PlanBuilder<'_>, &Table) -> S,
) -> Vec<PartnerPlan<S>> {
    let mut all: Vec<PartnerPlan<S>> = Vec::new();
    for node in both_ways.iter().chain(one_way) {
        let Some(name) = node.or_key(PartnerKeys::HOST) else { continue };
        let hosts = read_partner(builder, own, name);
        if hosts.is_empty() {
            continue;
        }
        let supported = without_windows_keys(builder, own, node.keys());
        let settings = read_settings(builder, supported.as_ref().unwrap_or(node.keys()));
        for host in hosts {
            match all.iter().find(|known| known.host == host) {
                None => all.push(PartnerPlan { host, settings: settings.clone() }),
                // In a ring of two, `previous` and `next` are the same.
                Some(known) if name.span.is_in_template() && known.settings == settings => {}
                Some(_) => builder.report_error(name.span, "this partner is listed twice"),
            }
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

/// Returns the number of changes in `key`, and reports an error if it is below `least`, but not 0.
fn update_count(
    builder: &mut PlanBuilder<'_>,
    key: Spanned<'_, Option<u32>>,
    least: u32,
) -> Option<u32> {
    let count = key.value?;
    if (1..least).contains(&count) {
        let message = format!("`{}` is {count}, but the minimum is {least}", key.name);
        let hint = format!("write {least} or more (UpdateCount: Q135922, Q147356), or 0 for never");
        builder.out.refuse(key.span(), message, hint);
    }
    Some(count)
}

/// Reads a static mapping from a server's table or from a step.
pub(crate) fn static_mapping(
    builder: &mut PlanBuilder<'_>,
    keys: &StaticKeys<'_>,
    span: Span,
) -> Option<StaticMapping> {
    let text = keys.name?;
    let kind = keys.kind;
    let fallback = match kind {
        StaticType::Group => Suffix::BROWSER_ELECTIONS,
        StaticType::DomainName => Suffix::DOMAIN_CONTROLLERS,
        _ => Suffix::SERVER,
    };
    let written = ParsedName::parse_in(text, builder.plan.code_page).ok()?;
    let name = written.with_default_suffix(fallback);
    let exact = written.suffix().is_some();
    let addresses = builder.addresses_of(keys.addresses.value);
    let span = keys.addresses.span_or(span);
    let most = if kind == StaticType::Unique { 1 } else { MEMBERS_MAX };
    let kind_word = keyword_of(kind);
    if addresses.len() > most {
        let message =
            format!("{} addresses are too many for a mapping of kind {kind_word}", addresses.len());
        let hint = format!("the maximum is {most} (Q140064)");
        builder.out.refuse(span, message, hint);
    } else if keys.addresses.value.is_empty() && kind != StaticType::Group {
        let message = format!("a mapping of kind {kind_word} needs `addresses`");
        builder.report_error(span, message);
    }
    let scope = keys.scope.resolve(builder);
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
                let mut diagnostic = Diagnostic::new(node.span, message).hint(skip.to_string());
                if place == SKIPS_SHOWN && more > 0 {
                    let lines = pluralize(more as u64, "more line");
                    diagnostic = diagnostic.note(format!("the import would also skip {lines}"));
                }
                builder.out.add(diagnostic);
            }
        }
    }
    for warning in lmhosts_warnings(&text, builder.plan.code_page) {
        let place = Diagnostic::new(node.span, warning.message);
        builder.out.warn(place.in_line(path, warning.line, &warning.text));
    }
    Some(StaticFile { path: path.to_string(), text })
}
