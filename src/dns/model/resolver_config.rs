//! Reads a host's resolver configuration from the scenario file.

use super::keywords::PARAMETERS;
use crate::{DnsName, NameSource, ResolverConfig, ResolverProfile, SourceOrder};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use winstorm_scenario::diagnose::Diagnostic;
use winstorm_scenario::document::{Item, Span, Table};
use winstorm_scenario::parameters::Setting;
use winstorm_scenario::{HostProfile, HostRef, PlanBuilder};

pub(super) fn dns_name(builder: &mut PlanBuilder<'_>, text: &str, span: Span) -> Option<DnsName> {
    text.parse::<DnsName>().map_err(|why| builder.report_error(span, why.to_string())).ok()
}

/// Reads a list of DNS server addresses. Naming a host that is not a DNS server produces a warning
/// rather than an error, because a scenario may want a server that never answers.
pub(super) fn dns_addresses(builder: &mut PlanBuilder<'_>, nodes: &[Item]) -> Vec<Ipv4Addr> {
    for node in nodes {
        let entry =
            node.text().and_then(|name| builder.entry_of(*builder.hosts_by_name.get(name)?));
        if let Some(entry) = entry.filter(|entry| entry.node.keys().get("dns_server").is_none()) {
            let message = format!("`{}` has no `dns_server`: it never answers", entry.key);
            builder.out.warn(Diagnostic::new(node.span, message));
        }
    }
    builder.addresses_of(nodes)
}

pub(super) fn read_resolver(
    builder: &mut PlanBuilder<'_>,
    host: HostRef,
    table: &Table,
) -> ResolverConfig {
    let version = builder.plan.group_of(host).profile;
    if version != HostProfile::Samba {
        builder.warn_no_effect(table, "library", "only a Samba host has the choice");
    }
    let mut profile = PARAMETERS.read(Some(table), profile_of(version, table.text("library")));
    profile.order =
        table.get("order").map_or(profile.order, |node| read_order(builder, node, false));
    profile.smb_order =
        table.get("smb_order").map_or(profile.smb_order, |node| read_order(builder, node, true));
    for (key, source, is_on) in [
        ("llmnr", NameSource::Llmnr, &mut profile.llmnr),
        ("mdns", NameSource::Mdns, &mut profile.mdns),
    ] {
        let written = ["order", "smb_order"]
            .into_iter()
            .flat_map(|key| table.items(key))
            .flat_map(Item::items);
        *is_on |=
            table.get(key).is_none() && written.filter_map(NameSource::read).any(|it| it == source);
    }
    let mut name = |node: &Item| dns_name(builder, node.text()?, node.span);
    let config = ResolverConfig {
        domain: table.get("domain").and_then(&mut name),
        search: table.items("search").iter().filter_map(name).collect(),
        servers: dns_addresses(builder, table.items("servers")),
        code_page: builder.plan.code_page,
        hosts_file: hosts_file(builder, table.items("hosts_file")),
        profile,
    };
    warn_unused_resolver_keys(builder, host, &config, table);
    config
}

fn read_order(builder: &mut PlanBuilder<'_>, node: &Item, is_smb: bool) -> SourceOrder {
    let context = |node: &Item| {
        let sources = Vec::from_iter(node.items().iter().filter_map(NameSource::read));
        if sources.contains(&NameSource::Sockets) && (!is_smb || sources.len() > 1) {
            builder.report_error(
                node.span,
                "`sockets` stands for all of `order`: it can only be a stage of `smb_order`",
            );
        }
        sources
    };
    node.items().iter().map(context).collect()
}

fn hosts_file(builder: &mut PlanBuilder<'_>, lines: &[Item]) -> BTreeMap<DnsName, Ipv4Addr> {
    let mut names = BTreeMap::new();
    for line in lines {
        let text = line.text().and_then(|text| text.split('#').next()).unwrap_or_default();
        let words = Vec::from_iter(text.split_whitespace());
        match words.split_first().map(|(first, rest)| (first.parse(), rest)) {
            None => {}
            Some((Ok(address), rest @ [_, ..])) => {
                for name in rest.iter().filter_map(|word| dns_name(builder, word, line.span)) {
                    names.entry(name).or_insert(address);
                }
            }
            Some(_) => builder.out.refuse(
                line.span,
                "this is no line of a hosts file",
                "write \"10.0.0.9 files\"",
            ),
        }
    }
    names
}

fn warn_unused_resolver_keys(
    builder: &mut PlanBuilder<'_>,
    host: HostRef,
    config: &ResolverConfig,
    table: &Table,
) {
    let (profile, has_lease) =
        (&config.profile, builder.plan.hosts[host.index()].address.is_unspecified());
    let of_servers =
        ["domain", "search", "head_start", "cache_life", "negative_cache_life", "asks_bare_name"];
    let has_suffix = config.domain.is_some() || !config.search.is_empty() || profile.asks_bare_name;
    let needs: [(bool, &[&str], &str); 5] = [
        (has_lease || !config.servers.is_empty(), &of_servers, "it has no DNS server"),
        (
            has_lease || has_suffix,
            &["servers"],
            "without `domain` or `search` no short name is asked there",
        ),
        (
            has_lease || config.domain.is_some() || !profile.register,
            &["register"],
            "it has no `domain`",
        ),
        (config.search.is_empty(), &["devolution"], "`search` takes its place"),
        (
            profile.llmnr || profile.mdns,
            &["multicast_tries", "multicast_timeout"],
            "it has neither LLMNR nor mDNS",
        ),
    ];
    for (_, keys, why) in needs.into_iter().filter(|(has, ..)| !has) {
        keys.iter().for_each(|key| builder.warn_no_effect(table, key, why));
    }
}

fn profile_of(version: HostProfile, library: Option<&str>) -> ResolverProfile {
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
