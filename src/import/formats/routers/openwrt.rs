//! Parses OpenWrt's `/etc/config/dhcp` and `/etc/config/network`, and the output of `uci show`.
//!
//! The pools and their subnets are in different files. If a file has a pool without its interface,
//! the model looks for the interface in the other files.
//!
//! Source: "DHCP and DNS configuration" in the OpenWrt user guide.

use super::router::{Pool, RANGES_MAX, Router, own_options, unplaced_subnet};
use super::sections::{Section, by_name, of_kind, shell_words};
use crate::facts::{Export, OptionFacts, OptionSyntax, Origin, OriginLevel, ScopeKind};
use crate::formats::dhcp_options::{DOMAIN, LEASE, WINS_SERVERS, by_dnsmasq_name};
use crate::formats::fields::{contains_any, is_among, number, starts_with_any};
use crate::formats::lines::{LineIssue, lines};
use crate::formats::mentions::mentions_wins;
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet};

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
    let name = of_kind(&all, "system").next().map_or("", |it| it.text("hostname"));
    let mut router = Router::new(export, "openwrt", name);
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
    let shared = dnsmasq.map(|it| options(&mut router, it, None)).unwrap_or_default();
    for section in of_kind(&all, "dhcp") {
        let name = section.list("interface").pop().unwrap_or(&section.name);
        let interface = interfaces.get(name).copied();
        let own = options(&mut router, section, interface.map(|it| it.0)).or(&shared);
        if section.text("ignore") == "1" || section.text("dhcpv4") == "disabled" {
            continue;
        }
        let own = own.or(&interface.map(|it| own_options(it.0)).unwrap_or_default());
        let subnet = interface.map_or_else(unplaced_subnet, |it| it.1);
        // `start` is an offset from the network address.
        let start =
            section.text("start").parse::<Ipv4Addr>().map(|it| it.to_bits() & !subnet.mask());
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
            Some(_) => router.add_dhcp_pool(pool, 12),
            None => router.add_scope(pool, ScopeKind::Unplaced),
        }
    }
    let (tags, mut of_tags) = (by_name(of_kind(&all, "tag")), SortedMap::new());
    for host in of_kind(&all, "host").filter(|it| !matches!(it.text("ip"), "" | "ignore")) {
        let mut own = options(&mut router, host, None);
        for tag in host.list("tag").into_iter().flat_map(str::split_whitespace) {
            let Some(section) = tags.get(tag) else { continue };
            own = own.or(of_tags.entry(tag).or_insert_with(|| options(&mut router, section, None)));
        }
        router.reserve(host.line, host.text("ip"), host.text("name"), own);
    }
    for entry in of_kind(&all, "domain") {
        let name = match (entry.text("name"), &shared.domain) {
            (label, Some(domain)) if !label.contains('.') => format!("{label}.{domain}"),
            (name, _) => name.into(),
        };
        router.add_dns_record(entry.line, &name, entry.text("ip"));
    }
    router.finish(text, &all);
}

fn sections(text: &str) -> Vec<Section<'_>> {
    let (mut all, mut shown) = (vec![Section::default()], SortedMap::new());
    let mut counts: SortedMap<String, usize> = SortedMap::new();
    for line in lines(text) {
        let mut words = shell_words(line.text, &['\'', '"']);
        let last = all.len() - 1;
        match &words[..] {
            [config, kind, name @ ..] if config == "config" => {
                // `uci` addresses a section without a name by its position among those of its kind.
                let count = counts.entry(kind.clone()).or_default();
                let name =
                    if name.is_empty() { format!("@{kind}[{count}]") } else { name.concat() };
                *count += 1;
                all.push(Section::new(line, kind, &name));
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
                        all[0].push(line, words);
                        continue;
                    }
                };
                let place = *shown.entry(format!("{package}.{name}")).or_insert_with(|| {
                    all.push(Section::new(line, if key.is_none() { value } else { "" }, name));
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

/// Reads the options of a section, which have dnsmasq's syntax. `own` is the router's address, for
/// which 0.0.0.0 stands.
fn options(router: &mut Router, section: &Section, own: Option<Ipv4Addr>) -> OptionFacts {
    let mut options = router.options(section, &[("domain", DOMAIN), ("leasetime", LEASE)]);
    let own = own.map(|it| it.to_string());
    let listed = SortedSet::from_iter(section.list("dhcp_option"));
    for (line, values) in [section.all("dhcp_option"), section.all("dhcp_option_force")].concat() {
        for option in values.iter().flat_map(|it| it.split_whitespace()).take(RANGES_MAX) {
            let mut parts = option.split(',').filter(|it| !it.is_empty());
            let first = parts.next().unwrap_or_default();
            let values = parts.map(|it| if it == "0.0.0.0" { own.as_deref() } else { Some(it) });
            let named = by_dnsmasq_name(first);
            let issue = match (named.or(first.parse().ok()), values.collect::<Option<Vec<_>>>()) {
                (Some(code), Some(values)) => {
                    // A later line replaces an earlier one.
                    let mut new = OptionFacts::default();
                    router.add_option(&mut new, line, code, &values);
                    // `uci del_list` removes only a whole item of a list, in its exact spelling.
                    let is_item = listed.contains(&option) && !line.text.starts_with("option");
                    let syntax = match is_item && option == format!("{first},{}", values.join(","))
                    {
                        true if named.is_some() => OptionSyntax::Keyword,
                        true => OptionSyntax::Number,
                        false => OptionSyntax::Custom,
                    };
                    router.record(syntax, line, &origin_of(section), &new);
                    options = new.or(&options);
                    continue;
                }
                (Some(WINS_SERVERS), None) => {
                    "0.0.0.0 stands for the router, whose address is not known here; import the \
                     output of `uci show`"
                        .into()
                }
                (None, _)
                    if mentions_wins(&format!("option {option}"))
                        || first.starts_with("vendor:MSFT") =>
                {
                    "options for a tag or a vendor class are not supported".into()
                }
                _ => LineIssue::IRRELEVANT,
            };
            router.export.warn(line, issue);
        }
    }
    options
}
