//! Reads a host's resolver configuration from the scenario file.

use super::keywords::DnsHostKeys;
use crate::machines::client::{NameSource, ResolverConfig, ResolverProfile, SourceOrder};
use crate::machines::name::DnsName;
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Item, Span};
use winstorm_language::grammar::Kind;
use winstorm_language::parameters::keyword_enum;
use winstorm_language::{Keys, Overrides, Spanned, Value};
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_scenario::{HostProfile, PlanBuilder};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix};

/// The table `dns` of a host.
#[derive(Keys)]
#[keys(table = "a resolver")]
pub struct ResolverKeys<'a> {
    /// The host's DNS servers, with the preferred server first; `[]` means none. Default: the
    /// servers from DHCP.
    #[key(setting, kind = List(&HostOrAddress))]
    servers: Spanned<'a, &'a [Item]>,
    /// The host's primary DNS suffix. Default: the domain name from DHCP.
    #[key(setting)]
    domain: Spanned<'a, Option<&'a str>>,
    /// The suffix search list, which replaces the primary suffix in lookups (Q162844). Default:
    /// none.
    #[key(setting, kind = List(&Text))]
    search: Spanned<'a, &'a [Item]>,
    /// The lines of the hosts file, each an address followed by names. Default: none.
    #[key(setting, kind = List(&Text))]
    hosts_file: &'a [Item],
    /// The sources that socket programs query, in order. The sources in a nested array are queried
    /// in parallel. Default: the order of the host's operating system.
    #[key(setting, kind = List(&STAGE))]
    order: Option<&'a [Item]>,
    /// The sources that file sharing queries, in order; `sockets` means all of `order`, and
    /// `lmhosts` means the lines of `nbt.lmhosts`. Default: the order of the host's operating
    /// system.
    #[key(setting, kind = List(&STAGE))]
    smb_order: Option<&'a [Item]>,
    /// The resolver library that a Samba host uses.
    #[key(default = "glibc")]
    library: Spanned<'a, Library>,
    #[key(flatten)]
    parameters: Overrides<'a, ResolverProfile>,
}

/// One stage of a lookup order: a source, or several that are queried in parallel.
const STAGE: Kind = Kind::Either(&[NameSource::KIND, Kind::List(&NameSource::KIND)]);

/// The resolver library of a Samba host.
#[derive(Copy, Clone, PartialEq)]
pub(crate) enum Library {
    Glibc,
    Musl,
    Resolved,
}

keyword_enum! { Library {
    "glibc" => Glibc,
    "musl" => Musl,
    "resolved" => Resolved,
} }

/// Parses a DNS name, or reports an error at `span`.
pub(super) fn dns_name(builder: &mut PlanBuilder<'_>, text: &str, span: Span) -> Option<DnsName> {
    text.parse::<DnsName>().map_err(|why| builder.report_error(span, why.to_string())).ok()
}

/// Reads a list of DNS server addresses. Naming a host that is not a DNS server produces a warning
/// rather than an error, because a scenario may want a server that never answers.
pub(super) fn dns_addresses(builder: &mut PlanBuilder<'_>, nodes: &[Item]) -> Vec<Ipv4Addr> {
    for node in nodes {
        let Some(&host) = node.text().and_then(|name| builder.hosts_by_name.get(name)) else {
            continue;
        };
        // An external program may serve DNS without the key.
        if !builder.plan.runs_program(host)
            && let Some(entry) = builder.entry_of(host)
            && DnsHostKeys::read(entry.node.keys()).dns_server.is_none()
        {
            let message = format!("`{}` has no `dns_server`, so it never responds", entry.key);
            builder.out.warn(Diagnostic::new(node.span, message));
        }
    }
    builder.addresses_of(nodes)
}

pub(super) fn read_resolver(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    keys: &ResolverKeys<'_>,
) -> ResolverConfig {
    let version = builder.plan.group_of(host).profile;
    if version != HostProfile::Samba {
        builder.warn_no_effect(keys.library.entry, "the key applies only to Samba hosts");
    }
    let mut profile = profile_of(version, Some(keys.library.value));
    if let Some(nbt) = builder.plan.nbt_of(host)
        && version == HostProfile::Samba
    {
        // Samba has one setting for the answers of all sources.
        profile.smb_cache_life = nbt.profile.cache_life;
    }
    keys.parameters.apply(&mut profile);
    let mut named = Vec::new();
    if let Some(stages) = keys.order {
        profile.order = read_order(builder, stages, false);
        named.extend(profile.order.concat());
    }
    if let Some(stages) = keys.smb_order {
        profile.smb_order = read_order(builder, stages, true);
        named.extend(profile.smb_order.concat());
    }
    // Naming a multicast source in a lookup order enables it, unless its own key is set.
    let enables = |key, source| keys.parameters.entry(key).is_none() && named.contains(&source);
    profile.llmnr |= enables(ResolverProfile::LLMNR, NameSource::Llmnr);
    profile.mdns |= enables(ResolverProfile::MDNS, NameSource::Mdns);
    let mut name = |node: &Item| dns_name(builder, node.text()?, node.span);
    let config = ResolverConfig {
        domain: keys.domain.item().and_then(&mut name),
        search: keys.search.value.iter().filter_map(name).collect(),
        servers: dns_addresses(builder, keys.servers.value),
        ignores_leased_servers: keys.servers.is_present(),
        code_page: builder.plan.code_page,
        hosts_file: hosts_file(builder, keys.hosts_file),
        lmhosts: lmhosts(builder, host),
        profile,
    };
    warn_unused_resolver_keys(builder, host, &config, keys);
    config
}

fn read_order(builder: &mut PlanBuilder<'_>, stages: &[Item], is_smb: bool) -> SourceOrder {
    let mut order = SourceOrder::new();
    for node in stages {
        let sources: Vec<NameSource> = Value::from_item(node, &STAGE).unwrap_or_default();
        if sources.contains(&NameSource::Sockets) && (!is_smb || sources.len() > 1) {
            let message = "`sockets` means all of `order`, so it is allowed only as a separate \
                           element of `smb_order`";
            builder.report_error(node.span, message);
        }
        order.push(sources);
    }
    order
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
    let nbt = builder.plan.nbt_of(host).filter(|nbt| nbt.profile.uses_lmhosts);
    let mut names = SortedMap::new();
    for line in nbt.iter().flat_map(|nbt| &nbt.lmhosts).flat_map(|file| file.mappings()) {
        let both =
            [Suffix::WORKSTATION, Suffix::SERVER].map(|suffix| line.name.with_suffix(suffix));
        for name in both.into_iter().filter(|&name| !line.exact || name == line.name) {
            names.entry(name).or_insert(line.address);
        }
    }
    names
}

fn warn_unused_resolver_keys(
    builder: &mut PlanBuilder<'_>,
    host: HostId,
    config: &ResolverConfig,
    keys: &ResolverKeys<'_>,
) {
    let ResolverConfig { profile, servers, domain, search, .. } = config;
    let has_lease = builder.plan.hosts[host.index()].address.is_unspecified();
    let parameters = &keys.parameters;
    if !has_lease && servers.is_empty() {
        let need_server = [
            keys.domain.entry,
            keys.search.entry,
            parameters.entry(ResolverProfile::HEAD_START),
            parameters.entry(ResolverProfile::CACHE_LIFE),
            parameters.entry(ResolverProfile::NEGATIVE_CACHE_LIFE),
            parameters.entry(ResolverProfile::SERVER_PRIORITY_LIFE),
            parameters.entry(ResolverProfile::ASKS_BARE_NAME),
        ];
        for entry in need_server {
            builder.warn_no_effect(entry, "the host has no DNS server");
        }
    }
    // `search = []` states that the host has no suffix.
    if !has_lease && domain.is_none() && !keys.search.is_present() && !profile.asks_bare_name {
        builder.warn_no_effect(
            keys.servers.entry,
            "without `domain` or `search`, single-label names are not sent to DNS",
        );
    }
    if !has_lease && domain.is_none() && profile.register {
        builder.warn_no_effect(
            parameters.entry(ResolverProfile::REGISTER),
            "the host has no `domain`",
        );
    }
    if !search.is_empty() {
        builder
            .warn_no_effect(parameters.entry(ResolverProfile::DEVOLUTION), "`search` overrides it");
    }
    if !profile.llmnr && !profile.mdns {
        let why = "the host uses neither LLMNR nor mDNS";
        builder.warn_no_effect(parameters.entry(ResolverProfile::MULTICAST_TRIES), why);
        builder.warn_no_effect(parameters.entry(ResolverProfile::MULTICAST_TIMEOUT), why);
    }
}

pub(crate) fn profile_of(version: HostProfile, library: Option<Library>) -> ResolverProfile {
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
        (Samba, Some(Library::Musl)) => ResolverProfile::musl(),
        (Samba, Some(Library::Resolved)) => ResolverProfile::resolved(),
        (Samba, _) => ResolverProfile::glibc(),
    }
}
