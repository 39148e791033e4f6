//! Parses the output of `/export` of MikroTik RouterOS 6 and 7, also with `terse` or `verbose`.
//!
//! Each `add` or `set` command becomes a [`Section`]. RouterOS spreads a scope over three menus: a
//! network has the options, a pool has the ranges, and a server names a pool. Only their addresses
//! tie a network to a pool. Looking a setting up marks it as read, so that it is not reported.
//!
//! Source: the pages "DHCP", "IP Pools", "PPP AAA" and "DNS" of MikroTik's RouterOS manual.

use super::router::{Pool, RANGES_MAX, Range, Router, TRUNCATED, each_device, network, range};
use super::sections::{Section, by_name, of_kind, shell_words};
use super::unread::Harmless;
use crate::facts::{Export, OptionFacts, OptionSyntax, Origin, OriginLevel, VpnKind};
use crate::formats::dhcp::options::{DNS_SERVERS, DOMAIN, LEASE, ROUTERS, WINS_SERVERS};
use crate::formats::text::fields::{is_among, number, starts_with_any};
use crate::formats::text::lines::{LineIssue, lines};
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;
use winstorm_dhcp::keys::software::DhcpSoftware;

const OPTIONS: [(&str, u16); 4] = [
    ("wins-server", WINS_SERVERS),
    ("dns-server", DNS_SERVERS),
    ("gateway", ROUTERS),
    ("domain", DOMAIN),
];

/// The lease time that is assumed for a server that sets none.
const LEASE_HOURS: u64 = 1;

/// The ranges of each `ip pool`, by name.
type AddressPools<'s> = SortedMap<&'s str, Vec<Range>>;

/// A range, with the name and the options of the DHCP server that leases it.
struct LeasedRange<'s> {
    range: Range,
    server: &'s str,
    options: OptionFacts,
}

/// The DHCP options and option sets that other sections refer to by name.
struct CustomOptions<'s> {
    options: SortedMap<&'s str, &'s Section<'s>>,
    sets: SortedMap<&'s str, &'s Section<'s>>,
}

const HARMLESS: Harmless = &[
    // IPv6, packet filters, and the router's own clients.
    (
        "ipv6/* ip/cloud ip/dhcp-client* ip/dhcp-server/alert ip/dns/adlist ip/hotspot* \
            interface/*",
        "*",
    ),
    ("*", "use-peer-dns"),
    (
        "ip/dhcp-server",
        "add-arp address-lists allow-dual-stack-queue always-broadcast authoritative bootp-* \
            client-mac-limit conflict-detection delay-threshold insert-queue-before interface \
            name parent-queue relay server-address src-address support-broadband-tr101 \
            use-framed-as-classless use-radius+no use-reconfigure",
    ),
    ("ip/dhcp-server/config", "accounting interim-update radius-password store-leases-disk"),
    (
        "ip/dhcp-server/lease",
        "address-lists allow-dual-stack-queue always-broadcast block-access+no client-id \
            insert-queue-before lease-time mac-address parent-queue queue-type rate-limit server \
            use-src-mac",
    ),
    ("ip/dhcp-server/network", "boot-file-name caps-manager dns-none netmask next-server ntp-*"),
    // An option has no effect until another section refers to it.
    ("ip/dhcp-server/option*", "code force name options value"),
    (
        "ip/dns",
        "address-list-extra-time cache-* doh-* max-* mdns-repeat-ifaces query-* use-doh-server \
            verify-doh-cert vrf",
    ),
    ("ip/dns/static", "address-list match-subdomain+no name ttl"),
];

pub(in crate::formats) fn is_typical(line: &str) -> bool {
    let menus = ["/ip ", "/ip/dhcp-server", "/ip/pool", "/ip/address", "/ppp ", "/ppp/profile"];
    starts_with_any(line, &menus)
        || starts_with_any(line, &["/interface ", "/system ", "add address=", "add action="])
}

pub(in crate::formats) fn read(text: &str, export: &mut Export) {
    let is_first = |line: &str| line.starts_with('#') && line.contains(" by RouterOS ");
    each_device(text, export, is_first, read_device);
}

fn read_device(text: &str, export: &mut Export) {
    let all = sections(text, export);
    for section in all.iter().filter(|section| section.text("disabled") == "yes") {
        section.disable(&all);
    }
    let name = enabled(&all, "system identity").last().map_or("", |identity| &identity.name);
    let mut router = Router::new(export, DhcpSoftware::Mikrotik, name);
    let custom = CustomOptions {
        options: by_name(enabled(&all, "ip dhcp-server option")),
        sets: by_name(enabled(&all, "ip dhcp-server option sets")),
    };
    for section in enabled(&all, "ip address") {
        router.interface(section.line, section.text("interface"), &section.list("address"));
    }
    let ranges_of = |pool: &Section| -> Vec<Range> {
        pool.list("ranges")
            .iter()
            .filter_map(|text| range(text, "").ok())
            .take(RANGES_MAX)
            .collect()
    };
    let pools =
        SortedMap::from_iter(enabled(&all, "ip pool").map(|pool| (&*pool.name, ranges_of(pool))));
    let leased = read_servers(&mut router, &all, &pools, &custom);
    read_networks(&mut router, &all, &leased, &custom);
    warn_of_pools_without_network(&mut router, &all, &pools);
    read_static_leases(&mut router, &all, &pools, &custom);
    read_ppp_profiles(&mut router, &all, &pools);
    read_static_dns(&mut router, &all);
    router.finish(text, &all, HARMLESS);
}

fn enabled<'s, 'a>(all: &'s [Section<'a>], kind: &'s str) -> impl Iterator<Item = &'s Section<'a>> {
    of_kind(all, kind).filter(|section| !section.is_disabled.get())
}

/// Returns the ranges of the DHCP servers, by their first address.
fn read_servers<'s>(
    router: &mut Router,
    all: &'s [Section],
    pools: &AddressPools,
    custom: &CustomOptions,
) -> SortedMap<Ipv4Addr, LeasedRange<'s>> {
    let mut leased = SortedMap::new();
    for server in enabled(all, "ip dhcp-server") {
        let origin = Origin::named(OriginLevel::Parent, &server.name);
        let options = lease_time(router, server).or(&custom.read(router, server, &origin));
        for &range @ (first, _) in pools.get(server.text("address-pool")).into_iter().flatten() {
            let options = options.clone();
            leased.insert(first, LeasedRange { range, server: &server.name, options });
        }
    }
    leased
}

/// Adds a scope for each DHCP network, or a reservation if the network is a single address.
fn read_networks(
    router: &mut Router,
    all: &[Section],
    leased: &SortedMap<Ipv4Addr, LeasedRange>,
    custom: &CustomOptions,
) {
    let dns = enabled(all, "ip dns").last();
    let is_resolver = dns.is_some_and(|dns| dns.text("allow-remote-requests") == "yes");
    if is_resolver && let Some(resolver) = dns {
        router.report_forwarders(resolver, "servers");
    }
    let upstream = dns.and_then(|dns| router.options(dns, &[("servers", DNS_SERVERS)]).dns);
    for section in enabled(all, "ip dhcp-server network") {
        let origin = match section.text("address").strip_suffix("/32") {
            Some(host) => Origin::reservation("", host.parse().ok()),
            None => network(&section.list("address"))
                .map_or(Origin::new(OriginLevel::Scope), |(_, subnet)| Origin::scope(subnet)),
        };
        let options = custom
            .read(router, section, &origin)
            .or(&router.options_at(&origin, section, &OPTIONS));
        if let Some(host) = section.text("address").strip_suffix("/32") {
            router.reserve(section.line, host, "", options);
            continue;
        }
        let mut pool = Pool::new(section, origin, options);
        let parsed = router.export.ok_or_warn(section.line, network(&section.list("address")));
        pool.subnet = parsed.map(|(_, subnet)| subnet);
        let within = pool
            .subnet
            .into_iter()
            .flat_map(|subnet| leased.range(subnet.network()..subnet.broadcast()));
        for (_, LeasedRange { range, server, options }) in within.take(RANGES_MAX) {
            pool.ranges.push(*range);
            pool.name = server;
            pool.options = pool.options.or(options);
        }
        // By default clients get the router if it answers queries, or else its own DNS servers.
        if pool.options.dns.is_none() && section.text("dns-none") != "yes" {
            let gateway = if is_resolver { pool.options.router } else { None };
            pool.options.dns = gateway.map(|gateway| vec![gateway]).or(upstream.clone());
        }
        router.add_dhcp_pool(pool, LEASE_HOURS);
    }
}

/// Warns of the servers with a range outside all scopes. [`read_networks`] must have run.
fn warn_of_pools_without_network(router: &mut Router, all: &[Section], pools: &AddressPools) {
    for server in enabled(all, "ip dhcp-server") {
        let mut ranges = pools.get(server.text("address-pool")).into_iter().flatten();
        if ranges.any(|(first, _)| router.server.scope_index(*first).is_err()) {
            let why = "the server's pool is not imported, because no DHCP network contains it";
            router.export.warn(server.line, LineIssue::warning(why));
        }
    }
}

fn read_static_leases(
    router: &mut Router,
    all: &[Section],
    pools: &AddressPools,
    custom: &CustomOptions,
) {
    for lease in enabled(all, "ip dhcp-server lease") {
        // A lease that names a pool reserves no address.
        if pools.contains_key(lease.text("address")) {
            continue;
        }
        let origin = Origin::reservation("", lease.text("address").parse().ok());
        let options = lease_time(router, lease).or(&custom.read(router, lease, &origin));
        router.reserve(lease.line, lease.text("address"), "", options);
    }
}

fn read_ppp_profiles(router: &mut Router, all: &[Section], pools: &AddressPools) {
    for profile in enabled(all, "ppp profile") {
        let origin = Origin::vpn(VpnKind::Ppp, &profile.name);
        let options = router.options_at(&origin, profile, &OPTIONS);
        let mut pool = Pool::new(profile, origin, options);
        let remote = profile.text("remote-address");
        pool.ranges = pools.get(remote).cloned().unwrap_or(range(remote, "").into_iter().collect());
        if !pool.ranges.is_empty() || pool.options.wins.is_some() {
            router.add_vpn_pool(pool);
        }
    }
}

fn read_static_dns(router: &mut Router, all: &[Section]) {
    for entry in enabled(all, "ip dns static") {
        match entry.text("type") {
            "CNAME" => router.add_dns_alias(entry.line, &entry.name, entry.text("cname")),
            _ => router.add_dns_record(entry.line, &entry.name, entry.text("address")),
        }
    }
}

/// Reads `lease-time`, which is written as `1d2h` or as `1d02:00:00`.
fn lease_time(router: &mut Router, section: &Section) -> OptionFacts {
    let mut options = OptionFacts::default();
    for (line, values) in section.all("lease-time") {
        let time = values.concat().replacen(':', "h", 1).replacen(':', "m", 1);
        router.add_option(&mut options, line, LEASE, &[&time]);
    }
    options
}

/// Splits a command into words. `\_` is a space. A byte such as `\FC` stays as it is written,
/// because its code page is unknown.
fn command_words(command: &str) -> Vec<String> {
    let mut escaped = String::new();
    let mut letters = command.chars();
    while let Some(letter) = letters.next() {
        escaped.push(letter);
        if letter == '\\' {
            match letters.next() {
                Some('_') => escaped.push(' '),
                Some(digit @ ('0'..='9' | 'A'..='F')) => escaped.extend(['\\', digit]),
                other => escaped.extend(other),
            }
        }
    }
    shell_words(&escaped, &['"'])
}

/// Returns one section for each `add` or `set` command. The kind of a section is its menu.
fn sections<'a>(text: &'a str, export: &mut Export) -> Vec<Section<'a>> {
    let mut all = Vec::new();
    let mut menu = String::new();
    let mut command = String::new();
    let mut first = None;
    for line in lines(text).filter(|line| !line.text.starts_with('#')) {
        let start = *first.get_or_insert(line);
        command += line.text.strip_suffix('\\').unwrap_or(line.text);
        if line.text.ends_with('\\') {
            continue;
        }
        let words = command_words(&std::mem::take(&mut command));
        first = None;
        let is_verb = |word: &String| is_among(word, "add set") || word.contains('=');
        let (path, arguments) =
            words.split_at(words.iter().position(is_verb).unwrap_or(words.len()));
        if start.text.starts_with('/') {
            menu = path.join(" ").replace('/', " ").trim().into();
            menu = menu.trim_end_matches(" add").trim_end_matches(" set").into();
        } else if !path.is_empty() {
            // The line is neither `add` nor `set`, so it must not become an entry of the menu.
            let mut other = Section::new(start, "other", "").within(&menu.replace(' ', "/"));
            other.push(start, words);
            all.push(other);
            continue;
        }
        let mut section = Section::new(start, &menu, "");
        for (key, value) in arguments.iter().filter_map(|argument| argument.split_once('=')) {
            if key == "name" {
                section.name = value.into();
            }
            let values = value.split(',');
            section.push(start, [key].into_iter().chain(values).map(String::from).collect());
        }
        if !section.settings.is_empty() {
            all.push(section);
        }
    }
    if first.is_some() {
        export.warn_on_file(TRUNCATED.into());
    }
    all
}

impl CustomOptions<'_> {
    /// Reads the options that `section` refers to, directly or through an option set.
    fn read(&self, router: &mut Router, section: &Section, origin: &Origin) -> OptionFacts {
        let set = self.sets.get(section.text("dhcp-option-set"));
        let names = [section.list("dhcp-option"), set.map_or(vec![], |set| set.list("options"))];
        let mut options = OptionFacts::default();
        for name in names.concat().into_iter().take(RANGES_MAX) {
            let Some(option) = self.options.get(name) else {
                router
                    .export
                    .warn(section.line, "the file does not define this DHCP option".into());
                continue;
            };
            let (Ok(code), value) = (number(option.text("code")), option.text("value")) else {
                router.export.warn(option.line, "the DHCP option has no valid code".into());
                continue;
            };
            if value.starts_with("0x") {
                router.add_hex_option(&mut options, option.line, code, value);
            } else {
                // Each value is in single quotes, and a string may have the prefix `s`.
                let values =
                    Vec::from_iter(value.split('\'').filter(|part| !matches!(*part, "" | "s")));
                router.add_option(&mut options, option.line, code, &values);
            }
        }
        router.record(OptionSyntax::Custom, section.line, origin, &options);
        options
    }
}
