//! Reads a host's resolver configuration from the scenario file.

use crate::{DnsName, NameSource, ResolverConfig, ResolverProfile, SourceOrder};
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;
use winstorm_language::{Keys, Overrides};
use winstorm_netbios::nbt::model::plan::NbtPlanExt;
use winstorm_scenario::diagnose::Diagnostic;
use winstorm_scenario::document::{Item, Span, Table};
use winstorm_scenario::parameters::Setting;
use winstorm_scenario::{HostProfile, PlanBuilder};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix};

/// Keys that have an effect only if the host has a DNS server.
const SERVER_KEYS: [&str; 7] = [
    "domain",
    "search",
    "head_start",
    "cache_life",
    "negative_cache_life",
    "server_priority_life",
    "asks_bare_name",
];

/// Parses a DNS name, or reports an error at `span`.
pub(super) fn dns_name(builder: &mut PlanBuilder<'_>, text: &str, span: Span) -> Option<DnsName> {
    text.parse::<DnsName>().map_err(|why| builder.report_error(span, why.to_string())).ok()
}

/// Reads a list of DNS server addresses. Naming a host that is not a DNS server produces a warning
/// rather than an error, because a scenario may want a server that never answers.
pub(super) fn dns_addresses(builder: &mut PlanBuilder<'_>, nodes: &[Item]) -> Vec<Ipv4Addr> {
    for node in nodes {
        let host = node.text().and_then(|name| builder.hosts_by_name.get(name).copied());
        let entry =
            host.filter(|&it| !builder.plan.runs_program(it)).and_then(|it| builder.entry_of(it));
        if let Some(entry) = entry.filter(|entry| entry.node.keys().get("dns_server").is_none()) {
            let message = format!("`{}` has no `dns_server`, so it never responds", entry.key);
            builder.out.warn(Diagnostic::new(node.span, message));
        }
    }
    builder.addresses_of(nodes)
}

pub(super) fn read_resolver(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    table: &Table,
) -> ResolverConfig {
    let version = builder.plan.group_of(host).profile;
    if version != HostProfile::Samba {
        builder.legacy_warn_no_effect(table, "library", "the key applies only to Samba hosts");
    }
    let mut defaults = profile_of(version, table.text("library"));
    if let Some(nbt) = builder.plan.nbt_of(host).filter(|_| version == HostProfile::Samba) {
        // Samba has one setting for the answers of all sources.
        defaults.smb_cache_life = nbt.profile.cache_life;
    }
    let mut profile = defaults;
    Overrides::read(table).apply(&mut profile);
    profile.order =
        table.get("order").map_or(profile.order, |node| read_order(builder, node, false));
    profile.smb_order =
        table.get("smb_order").map_or(profile.smb_order, |node| read_order(builder, node, true));
    // Naming a multicast source in a lookup order enables it, unless its own key is set.
    let enables = |key, source| {
        let stages = table.items("order").iter().chain(table.items("smb_order"));
        let mut named = stages.flat_map(Item::items).filter_map(NameSource::read);
        table.get(key).is_none() && named.any(|it| it == source)
    };
    profile.llmnr |= enables("llmnr", NameSource::Llmnr);
    profile.mdns |= enables("mdns", NameSource::Mdns);
    let mut name = |node: &Item| dns_name(builder, node.text()?, node.span);
    let config = ResolverConfig {
        domain: table.get("domain").and_then(&mut name),
        search: table.items("search").iter().filter_map(name).collect(),
        servers: dns_addresses(builder, table.items("servers")),
        ignores_leased_servers: table.get("servers").is_some(),
        code_page: builder.plan.code_page,
        hosts_file: hosts_file(builder, table.items("hosts_file")),
        lmhosts: lmhosts(builder, host),
        profile,
    };
    warn_unused_resolver_keys(builder, host, &config, table);
    config
}

fn read_order(builder: &mut PlanBuilder<'_>, node: &Item, is_smb: bool) -> SourceOrder {
    let read_stage = |node: &Item| {
        let sources = Vec::from_iter(node.items().iter().filter_map(NameSource::read));
        if sources.contains(&NameSource::Sockets) && (!is_smb || sources.len() > 1) {
            let message = "`sockets` means all of `order`, so it is allowed only as a separate \
                           element of `smb_order`";
            builder.report_error(node.span, message);
        }
        sources
    };
    node.items().iter().map(read_stage).collect()
}

fn hosts_file(builder: &mut PlanBuilder<'_>, lines: &[Item]) -> SortedMap<DnsName, Ipv4Addr> {
    let mut names = SortedMap::new();
    for line in lines {
        let text = line.text().and_then(|text| text.split('#').next()).unwrap_or_default();
        let mut fields = text.split_whitespace().peekable();
        // Skip blank lines and comments.
        let Some(first) = fields.next() else { continue };
        if let (Ok(address), Some(_)) = (first.parse(), fields.peek()) {
            for name in fields.filter_map(|word| dns_name(builder, word, line.span)) {
                names.entry(name).or_insert(address);
            }
        } else {
            let hint = "write an address and a name, such as \"10.0.0.9 files\"";
            builder.out.refuse(line.span, "this is not a valid hosts file line", hint);
        }
    }
    names
}

/// Returns the computer names in `nbt.lmhosts`. The first line that matches a name counts.
fn lmhosts(builder: &PlanBuilder<'_>, host: HostId) -> SortedMap<NetbiosName, Ipv4Addr> {
    let nbt = builder.plan.nbt_of(host).filter(|it| it.profile.uses_lmhosts);
    let mut names = SortedMap::new();
    for line in nbt.iter().flat_map(|it| &it.lmhosts).flat_map(|file| file.mappings()) {
        let both = [Suffix::WORKSTATION, Suffix::SERVER].map(|it| line.name.with_suffix(it));
        for name in both.into_iter().filter(|&it| !line.exact || it == line.name) {
            names.entry(name).or_insert(line.address);
        }
    }
    names
}

fn warn_unused_resolver_keys(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    config: &ResolverConfig,
    table: &Table,
) {
    let ResolverConfig { profile, servers, domain, search, .. } = config;
    let has_lease = builder.plan.hosts[host.index()].address.is_unspecified();
    let mut warn = |keys: &[&str], why| {
        keys.iter().for_each(|key| builder.legacy_warn_no_effect(table, key, why))
    };
    if !has_lease && servers.is_empty() {
        warn(&SERVER_KEYS, "the host has no DNS server");
    }
    // `search = []` states that the host has no suffix.
    if !has_lease && domain.is_none() && table.get("search").is_none() && !profile.asks_bare_name {
        warn(&["servers"], "without `domain` or `search`, single-label names are not sent to DNS");
    }
    if !has_lease && domain.is_none() && profile.register {
        warn(&["register"], "the host has no `domain`");
    }
    if !search.is_empty() {
        warn(&["devolution"], "`search` overrides it");
    }
    if !profile.llmnr && !profile.mdns {
        warn(&["multicast_tries", "multicast_timeout"], "the host uses neither LLMNR nor mDNS");
    }
}

pub(super) fn profile_of(version: HostProfile, library: Option<&str>) -> ResolverProfile {
    use HostProfile::*;
    match (version, library) {
        (Wfw | W95 | W98 | Nt35 { .. } | Nt351 { .. }, _) => ResolverProfile::nt40(0),
        (Nt40 { sp }, _) => ResolverProfile::nt40(sp),
        (W2k, _) => ResolverProfile::w2k(),
        (Xp | W2k3, _) => ResolverProfile::xp(),
        (Later(later), _) => match later.year {
            ..2012 => ResolverProfile::vista(),
            2012..2016 => ResolverProfile::w8(),
            2016..2018 => ResolverProfile::w2016(),
            2018..2020 => ResolverProfile { netbios_for_dotted: true, ..ResolverProfile::w10() },
            _ => ResolverProfile::w10(),
        },
        (Samba, Some("musl")) => ResolverProfile::musl(),
        (Samba, Some("resolved")) => ResolverProfile::resolved(),
        (Samba, _) => ResolverProfile::glibc(),
    }
}
