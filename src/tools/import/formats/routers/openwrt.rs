//! Parses OpenWrt's `/etc/config/dhcp` and `/etc/config/network`, and the output of `uci show`.
//!
//! The pools and their subnets are in different files. If a file has a pool without its interface,
//! [`super::join`] looks for the interface in the other files.
//!
//! Source: "DHCP and DNS configuration" in the OpenWrt user guide.

use super::join::{THIS_ROUTER, resolve_own_address};
use super::router::{Pool, RANGES_MAX, Router, own_options, qualified, unplaced_subnet};
use super::sections::{Section, by_name, of_kind, shell_words};
use super::unread::Harmless;
use crate::facts::{Export, OptionFacts, OptionSyntax, Origin, OriginLevel, ScopeKind};
use crate::formats::dhcp::options::{DOMAIN, LEASE, by_dnsmasq_name, other_option};
use crate::formats::text::fields::{contains_any, is_among, number, starts_with_any};
use crate::formats::text::keywords::is_listed;
use crate::formats::text::lines::{LineIssue, lines};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SortedMap};
use winstorm_dhcp::keys::software::DhcpSoftware;

/// The default lease time in hours.
const LEASE_HOURS: u64 = 12;
/// The kinds of sections that occur in the package `dhcp`.
const DHCP_KINDS: &str = "circuitid cname dhcp dnsmasq domain host hostrecord mac match mxhost \
    odhcpd relay remoteid srvhost subscrid tag userclass vendorclass";
/// The kinds of sections that hold the options of a tag.
const TAG_KINDS: &str = "circuitid mac match remoteid subscrid tag userclass vendorclass";
/// The kinds of sections with which the other usual packages begin.
const OTHER_KINDS: &str = "bridge-vlan core defaults device dropbear globals interface route* \
    rpcd rule* switch* system uhttpd wifi-* zone";
const HARMLESS: Harmless = &[
    ("interface", "dns dns_metric dns_search peerdns"),
    ("dhcp/boot dhcp/ipset dhcp/mxhost", "*"),
    ("dhcp/odhcpd", "hostsdir leasefile leasetrigger loglevel maindhcp+0 piodir piofolder"),
    (
        "dhcp/dnsmasq",
        "add_local_* allservers authoritative bogusnxdomain boguspriv cachesize confdir+/tmp/* \
            dbus dhcp_boot dhcpleasemax dnsforwardmax dnssec* domainneeded ednspacket_max \
            enable_tftp expandhosts filter_a+0 filter_aaaa filterwin2k+0 fqdn interface ipset \
            leasefile local+*/ localise_queries localservice localuse log* nohosts nonegcache \
            nonwildcard noresolv notinterface port+53 queryport quietdhcp readethers rebind_* \
            resolvfile sequential_ip strictorder tftp_root *_ttl",
    ),
    (
        "dhcp/dhcp",
        "dhcpv4+server dhcpv6* dns+*:* dns_service dynamicdhcp+1 force master ndp* ntp \
            preferred_lifetime ra ra_*",
    ),
    ("dhcp/host", "broadcast dns duid hostid leasetime mac name"),
    ("dhcp/tag", "force"),
];

pub(in crate::formats) fn is_typical(line: &str) -> bool {
    let mut words = line.split_whitespace();
    let keys = "dhcp_option dhcp_option_force leasetime ipaddr leasefile domainneeded";
    match (words.next(), words.next()) {
        (Some("config"), Some(kind)) => is_among(kind.trim_matches('\''), "dhcp dnsmasq interface"),
        (Some("option" | "list"), Some(key)) => is_among(key.trim_matches('\''), keys),
        _ => {
            starts_with_any(line, &["dhcp.", "network."])
                && contains_any(line, &["=dhcp", "=dnsmasq", "=interface", "='"])
                && line.matches('.').count() > usize::from(line.ends_with('\''))
        }
    }
}

pub(in crate::formats) fn read(text: &str, export: &mut Export) {
    let all = sections(text);
    let name = of_kind(&all, "system").next().map_or("", |system| system.text("hostname"));
    let mut router = Router::new(export, DhcpSoftware::OpenWrt, name);
    let mut interfaces = SortedMap::new();
    for section in of_kind(&all, "interface") {
        let mask = section.list("netmask").pop().unwrap_or("24");
        for own in section.list("ipaddr") {
            if let Some(interface) = router.interface(section.line, &section.name, &[own, mask]) {
                interfaces.entry(&*section.name).or_insert(interface);
            }
        }
    }
    let dnsmasq = of_kind(&all, "dnsmasq").next();
    let shared = dnsmasq.map(|section| options(&mut router, section)).unwrap_or_default();
    for section in of_kind(&all, "dhcp") {
        let name = section.list("interface").pop().unwrap_or(&section.name);
        let interface = interfaces.get(name).copied();
        let own = options(&mut router, section).or(&shared);
        if section.text("ignore") == "1" || section.text("dhcpv4") == "disabled" {
            section.disable(&all);
            continue;
        }
        let mut own =
            own.or(&interface.map(|(address, _)| own_options(address)).unwrap_or_default());
        own.lease.get_or_insert(SimDuration::from_secs(LEASE_HOURS * 3600));
        let subnet = interface.map_or_else(unplaced_subnet, |(_, subnet)| subnet);
        // `start` is an offset from the network address.
        let start =
            section.text("start").parse::<Ipv4Addr>().map(|start| start.to_bits() & !subnet.mask());
        let start = start.ok().or(number(section.text("start")).ok()).unwrap_or(100);
        let limit: u32 = number(section.text("limit")).unwrap_or(150);
        let first = subnet.network().to_bits().saturating_add(start);
        let ranges = vec![(first.into(), first.saturating_add(limit.saturating_sub(1)).into())];
        let pool = Pool {
            name,
            subnet: Some(subnet),
            ranges,
            ..Pool::new(section, origin_of(section), own)
        };
        match interface {
            Some(_) => router.add_dhcp_pool(pool, LEASE_HOURS),
            None => router.add_scope(pool, ScopeKind::Unplaced),
        }
    }
    let tags = by_name(of_kind(&all, "tag"));
    let mut of_tags = SortedMap::new();
    for host in of_kind(&all, "host").filter(|host| !matches!(host.text("ip"), "" | "ignore")) {
        let mut own = options(&mut router, host);
        for tag in host.list("tag").into_iter().flat_map(str::split_whitespace) {
            let Some(section) = tags.get(tag) else { continue };
            own = own.or(of_tags.entry(tag).or_insert_with(|| options(&mut router, section)));
        }
        router.reserve(host.line, host.text("ip"), host.text("name"), own);
    }
    for section in all.iter().filter(|section| is_among(&section.kind, TAG_KINDS)) {
        if !of_tags.contains_key(&*section.name)
            && options(&mut router, section) != OptionFacts::default()
        {
            let why = "the options of a tag are simulated only for hosts with a fixed address";
            router.export.warn(section.line, why.into());
        }
    }
    read_dns_entries(&mut router, &all, shared.domain.as_deref().unwrap_or_default());
    resolve_own_address(&mut router.server, &router.interfaces);
    router.finish(text, &all, HARMLESS);
}

/// Reads the names for which dnsmasq answers. `domain` is the local domain, or empty.
fn read_dns_entries(router: &mut Router, all: &[Section], domain: &str) {
    for entry in all {
        let words =
            |key| entry.list(key).into_iter().flat_map(str::split_whitespace).take(RANGES_MAX);
        match &*entry.kind {
            "host" if domain.is_empty() || entry.text("ip") == "ignore" => {}
            "host" | "domain" | "hostrecord" => {
                for name in words("name") {
                    for host in words("ip") {
                        router.add_dns_record(entry.line, &qualified(name, domain), host);
                    }
                }
            }
            "cname" => {
                let target = qualified(entry.text("target"), domain);
                router.add_dns_alias(entry.line, entry.text("cname"), &target);
            }
            "dnsmasq" => {
                router.report_forwarders(entry, "server");
                for (line, values) in entry.all("address") {
                    // Each value has the form `/NAME/.../ADDRESS`.
                    for value in values {
                        let (names, host) = value.rsplit_once('/').unwrap_or_default();
                        for name in names.trim_start_matches('/').split('/') {
                            router.add_dns_record(line, name, host);
                        }
                    }
                }
            }
            _ => {}
        }
    }
}

/// Returns the sections of all packages. The paths of those in the package `dhcp` begin with it.
fn sections(text: &str) -> Vec<Section<'_>> {
    let mut all = vec![Section::default()];
    let mut shown = SortedMap::new();
    let mut counts: SortedMap<String, usize> = SortedMap::new();
    // A file does not name its package, so a section of unknown kind belongs with the one before.
    let mut is_in_dhcp = text.contains("config dnsmasq") || text.contains("config dhcp");
    for line in lines(text) {
        let mut words = shell_words(line.text, &['\'', '"']);
        let last = all.len() - 1;
        match &words[..] {
            [package, name] if package == "package" => is_in_dhcp = name == "dhcp",
            [config, kind, name @ ..] if config == "config" => {
                // `uci` addresses a section without a name by its position among those of its kind.
                let count = counts.entry(kind.clone()).or_default();
                let name =
                    if name.is_empty() { format!("@{kind}[{count}]") } else { name.concat() };
                *count += 1;
                is_in_dhcp = is_listed(&[kind], DHCP_KINDS)
                    || is_in_dhcp && !is_listed(&[kind], OTHER_KINDS);
                all.push(Section::new(line, kind, &name).within(if is_in_dhcp {
                    "dhcp"
                } else {
                    ""
                }));
            }
            [option, ..] if is_among(option, "option list") => {
                all[last].push(line, words.split_off(1))
            }
            [first, more @ ..] => {
                // `uci show` prints `PACKAGE.SECTION=KIND` and `PACKAGE.SECTION.KEY=VALUE...`.
                let (path, value) = first.split_once('=').unwrap_or(("", first));
                let (package, name, key) = match Vec::from_iter(path.splitn(3, '.'))[..] {
                    [package, name] => (package, name, None),
                    [package, name, key] => (package, name, Some(key)),
                    _ => {
                        all[last].push(line, words);
                        continue;
                    }
                };
                let place = *shown.entry(format!("{package}.{name}")).or_insert_with(|| {
                    let section = Section::new(line, if key.is_none() { value } else { "" }, name);
                    all.push(section.within(if package == "dhcp" { package } else { "" }));
                    last + 1
                });
                if let Some(key) = key {
                    all[place].push(line, [&[key.into(), value.into()], more].concat());
                }
            }
            [] => {}
        }
    }
    all
}

fn origin_of(section: &Section) -> Origin {
    let level = match &*section.kind {
        "dnsmasq" => OriginLevel::Server,
        "dhcp" => OriginLevel::Scope,
        "host" => OriginLevel::Reservation,
        _ => OriginLevel::Class,
    };
    Origin::named(level, &section.name)
}

/// Reads the options of a section, which have dnsmasq's syntax.
fn options(router: &mut Router, section: &Section) -> OptionFacts {
    let mut options = router.options(section, &[("domain", DOMAIN), ("leasetime", LEASE)]);
    let own = THIS_ROUTER.to_string();
    for (line, values) in [section.all("dhcp_option"), section.all("dhcp_option_force")].concat() {
        for option in values.iter().flat_map(|value| value.split_whitespace()).take(RANGES_MAX) {
            let mut parts = option.split(',').filter(|part| !part.is_empty());
            let first = parts.next().unwrap_or_default();
            let values =
                Vec::from_iter(parts.map(|part| if part == "0.0.0.0" { &own } else { part }));
            let named = by_dnsmasq_name(first);
            let issue = match named.or(first.parse().ok()) {
                Some(code) => {
                    // A later line replaces an earlier one.
                    let mut new = OptionFacts::default();
                    router.add_option(&mut new, line, code, &values);
                    let syntax = named.map_or(OptionSyntax::Custom, |_| OptionSyntax::Keyword);
                    router.record(syntax, line, &origin_of(section), &new);
                    options = new.or(&options);
                    continue;
                }
                None if first.starts_with("option6:") => LineIssue::IRRELEVANT,
                None if first.starts_with("option:") => other_option(first),
                None => "options for a tag or a vendor class are not supported".into(),
            };
            router.export.warn(line, issue);
        }
    }
    options
}
