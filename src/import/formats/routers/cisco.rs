//! Parses `show running-config` of Cisco IOS and Cisco ASA.
//!
//! Sources: Cisco's "IP Addressing: DHCP Configuration Guide" and "ASA Series Command Reference".

use super::router::{
    Pool, RANGES_MAX, Range, Router, SEPARATE_ROUTING, TRUNCATED, each_device, network,
};
use super::sections::{Section, by_name, of_kind};
use super::unread::{Harmless, has_dhcp_or_dns_keyword};
use crate::facts::{Export, OptionFacts, OptionSyntax, Origin, OriginLevel, VpnKind};
use crate::formats::dhcp::options::{DNS_SERVERS, DOMAIN, LEASE, NODE_TYPE, ROUTERS, WINS_SERVERS};
use crate::formats::text::fields::{address, is_among, number, starts_with_any};
use crate::formats::text::keywords::is_listed;
use crate::formats::text::lines::{ExportLine, LineIssue, lines};
use crate::model::merge_ranges;
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SortedMap, SortedSet};
use winstorm_dhcp::model::DhcpSoftware;

const DHCP_POOL: &str = "ip dhcp pool";
const CLIENT_GROUP: &str = "crypto isakmp client configuration group";
const IKEV2_POLICY: &str = "crypto ikev2 authorization policy";
/// The commands that open a block whose settings are read. The name of the block follows.
const BLOCKS: [&str; 6] =
    [DHCP_POOL, CLIENT_GROUP, IKEV2_POLICY, "interface", "group-policy", "tunnel-group"];
/// The commands that end a block even if the indentation of the file was lost.
const GLOBAL_COMMANDS: [&str; 9] = [
    "ip host ",
    "ip dns server",
    "router ",
    "line ",
    "username ",
    "ip local pool ",
    "ip dhcp excluded",
    "async-bootp ",
    "end",
];
/// The lease times of pools that set none.
const IOS_LEASE_HOURS: u64 = 24;
const ASA_LEASE_HOURS: u64 = 1;
/// The group policy from which all others inherit.
const DEFAULT_POLICY: &str = "DfltGrpPolicy";
/// The beginnings of lines that are typical of IOS, separated by commas.
const IOS_LINES: &str = "ip dhcp pool ,ip dhcp excluded-address ,ip helper-address ,default-router ,\
    service timestamps ,service password-enc,boot-start-marker,boot-end-marker,enable secret ,\
    line vty ,line con ,ip cef,ip forward-protocol ,no ip http ,aaa new-model,no aaa new-model,\
    current configuration :,crypto isakmp client ,crypto ikev2 authorization ,ppp ipcp wins ,\
    async-bootp ,peer default ip ,switchport mode ,transport input ,ip nat inside,duplex auto";
const ASA_LINES: &str = "asa version ,pix version ,nameif ,security-level ,group-policy ,\
    tunnel-group ,dhcpd address ,dhcpd enable ,dhcpd wins ,dhcpd dns ,wins-server value ,\
    dns-server value ,address-pools value ,cryptochecksum:,timeout xlate ,object network ";

const HARMLESS: Harmless = &[
    // The router's own DHCP client and resolver, the protection of switch ports, and relay details.
    (
        "*",
        "ddns dhcp+client dhcp-client dhcprelay+enable dhcprelay+information dhcprelay+setroute \
            dhcprelay+timeout dns+domain-lookup dns+expire-entry-timer dns+name-server \
            dns+poll-timer dns+retries dns+server-group dns+timeout dns-guard ip+ddns \
            ip+dhcp+binding ip+dhcp+bootp ip+dhcp+client ip+dhcp+conflict ip+dhcp+database \
            ip+dhcp+limit ip+dhcp+ping ip+dhcp+relay ip+dhcp+remember ip+dhcp+smart-relay \
            ip+dhcp+snooping ip+dhcp+use ip+dhcp-client ipv6",
    ),
    ("ip/ddns/* ddns/* ipv6/*", "*"),
    ("dns/server-group/*", "domain-name expire-entry-timer name-server poll-timer retries timeout"),
    (
        "ip/dhcp/pool",
        "accounting bootfile client-identifier hardware-address next-server remember renew+deny \
            update+arp utilization",
    ),
    ("dhcpd", "enable ping_timeout"),
];

pub(in crate::formats) fn is_typical_of_ios(line: &str) -> bool {
    IOS_LINES.split(',').any(|start| line.starts_with(start))
}

pub(in crate::formats) fn is_typical_of_asa(line: &str) -> bool {
    ASA_LINES.split(',').any(|start| line.starts_with(start))
}

pub(in crate::formats) fn read_ios(text: &str, export: &mut Export) {
    each_device(text, export, is_host_name, |text, export| {
        read(text, export, DhcpSoftware::CiscoIos)
    });
}

pub(in crate::formats) fn read_asa(text: &str, export: &mut Export) {
    each_device(text, export, is_host_name, |text, export| {
        read(text, export, DhcpSoftware::CiscoAsa)
    });
}

fn is_host_name(line: &str) -> bool {
    line.starts_with("hostname ")
}

/// Reads the commands of both systems, which do not conflict.
fn read(text: &str, export: &mut Export, software: DhcpSoftware) {
    let all = sections(text);
    let global = &all[0];
    let mut router = Router::new(export, software, global.text("hostname"));
    let has_any = |keys: &[&str]| keys.iter().any(|key| global.has(key));
    if has_any(&["current configuration", "asa version", "boot-start-marker"])
        && !has_any(&["end", ": end"])
        && !text.contains("Cryptochecksum:")
    {
        router.export.warn_on_file(TRUNCATED.into());
    }
    let mut local_pools: SortedMap<&str, Vec<Range>> = SortedMap::new();
    for (line, values) in global.all("ip local pool") {
        let [name, first, rest @ ..] = &values[..] else { continue };
        let last = rest.first().filter(|word| address(word).is_ok()).unwrap_or(&"");
        local_pools.entry(*name).or_default().extend(router.range(line, first, last));
    }
    let ranges = |names: &[&str]| -> Vec<Range> {
        let pools = names.iter().filter_map(|name| local_pools.get(name));
        pools.flatten().copied().take(RANGES_MAX).collect()
    };
    read_interfaces(&mut router, &all);
    read_dhcp_pools(&mut router, &all);
    read_client_groups(&mut router, &all, &ranges);
    read_ppp(&mut router, &all, &ranges);
    read_group_policies(&mut router, &all, &ranges);
    read_host_table(&mut router, global);
    for (line, _) in global.all("no service dhcp") {
        if of_kind(&all, DHCP_POOL).next().is_some() {
            let why = "the DHCP server is switched off, but its pools are assumed to be in use";
            router.export.warn(line, LineIssue::warning(why));
        }
    }
    router.finish(text, &all, HARMLESS);
}

/// Splits the configuration into blocks. The first section holds all other commands. Blocks with
/// the same name add up, and the ASA's `dhcpd` commands form one section per interface.
fn sections(text: &str) -> Vec<Section<'_>> {
    let mut all = vec![Section::default()];
    let mut places = SortedMap::new();
    let mut current = 0;
    let mut is_indented = false;
    let aliases = aliases(text);
    // The preceding command, if it concerns DHCP or DNS and may open a block of an unknown kind.
    let mut heading: Option<String> = None;
    let delimiters =
        lines(text).filter(|line| line.text.contains("^C") || line.text.contains('\x03'));
    let last_delimiter = delimiters.last().map(|line| line.number);
    let mut is_in_banner = false;
    for line in lines(text) {
        // IOS prints the text of a banner between two `^C`.
        let is_banner = is_in_banner || line.text.starts_with("banner ");
        if is_banner && line.text.replace("^C", "\x03").matches('\x03').count() == 1 {
            is_in_banner = !is_in_banner && Some(line.number) < last_delimiter;
        }
        if is_banner {
            continue;
        }
        // A terminal log has the pager's prompt in front of a line, whose indentation is then lost.
        let paged = line.text.split_once("--More--").or(line.text.split_once("<--- More --->"));
        let command = paged.map_or(line.text, |(_, rest)| rest).replace('\x08', " ");
        let words = Vec::from_iter(
            command.split_whitespace().take_while(|word| !word.starts_with(['!', '#'])),
        );
        let command = words.join(" ");
        let is_outside = !line.is_indented && paged.is_none() && (is_indented || words.is_empty());
        if is_outside || command == "exit" || starts_with_any(&command, &GLOBAL_COMMANDS) {
            current = 0;
        } else if let Some(kind) = heading.take()
            && line.is_indented
        {
            current = all.len();
            all.push(Section::new(line, &kind, ""));
        }
        heading = None;
        let mut place = |kind: &'static str, name: &str| {
            *places.entry((kind, name.to_string())).or_insert_with(|| {
                all.push(Section::new(line, kind, name));
                all.len() - 1
            })
        };
        if let Some((kind, name)) = block_heading(&command) {
            current = place(kind, name);
            is_indented = false;
            continue;
        }
        is_indented |= line.is_indented;
        if current == 0 && !line.is_indented && has_dhcp_or_dns_keyword(&words) {
            heading = Some(command.clone());
        }
        let (target, words) = match &words[..] {
            ["dhcpd", rest @ .., "interface", name] => (place("dhcpd", name), rest),
            ["dhcpd", "address" | "enable", .., name] => (place("dhcpd", name), &words[1..]),
            ["dhcpd", rest @ ..] => (place("dhcpd", ""), rest),
            _ => (current, &words[..]),
        };
        all[target].push(line, with_addresses(words, &aliases));
    }
    all
}

/// Returns the kind and the name of the block that `command` opens, if it is one of [`BLOCKS`].
fn block_heading(command: &str) -> Option<(&'static str, &str)> {
    BLOCKS.into_iter().find_map(|kind| {
        let rest = command.strip_prefix(kind)?.strip_prefix(' ')?;
        // IOS prints the name of a pool without quotes, even if it has spaces.
        let name = if kind == DHCP_POOL { rest.trim_matches('"') } else { leading_name(rest) };
        Some((kind, name))
    })
}

/// Returns the first word of `text`, or its first words if they are in double quotes.
fn leading_name(text: &str) -> &str {
    let mut parts = match text.strip_prefix('"') {
        Some(quoted) => quoted.split('"'),
        None => text.split(' '),
    };
    parts.next().unwrap_or_default()
}

/// Returns the address of each name that an ASA defines with `name ADDRESS NAME`.
fn aliases(text: &str) -> SortedMap<&str, &str> {
    let mut aliases = SortedMap::new();
    for line in lines(text) {
        let words = Vec::from_iter(line.text.split_whitespace().skip_while(|word| *word != "name"));
        if let [_, at, alias, ..] = words[..]
            && address(at).is_ok()
        {
            aliases.insert(alias, at);
        }
    }
    aliases
}

/// Replaces the names of `aliases` where a setting takes addresses. Elsewhere the same word may be
/// the name of a pool or an interface.
fn with_addresses(words: &[&str], aliases: &SortedMap<&str, &str>) -> Vec<String> {
    let places = match words {
        ["wins" | "dns", ..] => 1..words.len(),
        ["wins-server" | "dns-server", "value", ..] | ["ip", "address", ..] => 2..words.len(),
        ["option", _, "ip", ..] => 3..words.len(),
        ["ip", "local", "pool", _, ..] => 4..words.len(),
        ["address", _, ..] => 1..2,
        _ => 0..0,
    };
    let resolve = |word: &str| address(aliases.get(word).unwrap_or(&word)).ok();
    let mut resolved = Vec::from_iter(words.iter().map(|word| word.to_string()));
    for word in &mut resolved[places] {
        // Names may contain hyphens, so any hyphen may be the one between the ends of a range.
        let range = word.match_indices('-').find_map(|(at, _)| {
            Some(format!("{}-{}", resolve(&word[..at])?, resolve(&word[at + 1..])?))
        });
        if let Some(addresses) = resolve(word).map(|single| single.to_string()).or(range) {
            *word = addresses;
        }
    }
    resolved
}

/// Reads the `ip host` entries of IOS, from which the router answers if it is a DNS server.
fn read_host_table(router: &mut Router, global: &Section) {
    let is_server = global.has("ip dns server");
    if is_server {
        router.report_forwarders(global, "ip name-server");
    }
    for (line, values) in global.all("ip host") {
        match &values[..] {
            _ if !is_server => {
                let why = "without `ip dns server`, only the router itself uses this name";
                router.export.warn(line, LineIssue::left_out(why));
            }
            [name, hosts @ ..] if hosts.first().is_some_and(|host| address(host).is_ok()) => {
                for host in hosts {
                    router.add_dns_record(line, name, host);
                }
            }
            _ => router.export.warn(line, LineIssue::UNSUPPORTED),
        }
    }
}

/// Reads the addresses of the interfaces, and the ASA's DHCP server for each of them.
fn read_interfaces(router: &mut Router, all: &[Section]) {
    let is_forwarding = !["netbios-ns", "137"]
        .iter()
        .any(|port| all[0].has(&format!("no ip forward-protocol udp {port}")));
    let mut named = SortedMap::new();
    for section in of_kind(all, "interface").filter(|section| !section.has("shutdown")) {
        let name = section.list("nameif").pop().unwrap_or(&section.name);
        for (line, values) in section.all("ip address") {
            if !is_listed(&values, "dhcp negotiated pool pppoe") {
                let own = values.first().and_then(|value| value.split('/').next());
                router.export.ok_or_warn(line, address(own.unwrap_or_default()));
            }
            if let Some(interface) = router.interface(line, name, &values) {
                named.insert(name, interface);
            }
        }
        if !is_forwarding {
            continue;
        }
        for (line, _) in section.all("ip helper-address") {
            let why = "the router forwards NetBIOS broadcasts to this address, which is not \
                       simulated; some names may resolve this way without WINS";
            router.export.warn(line, LineIssue::warning(why));
        }
    }
    read_asa_servers(router, all, &named);
}

/// Reads the ASA's `dhcpd` commands. `named` holds the address and subnet of each interface.
fn read_asa_servers(
    router: &mut Router,
    all: &[Section],
    named: &SortedMap<&str, (Ipv4Addr, Prefix)>,
) {
    let origin_of = |section: &Section| match &*section.name {
        "" => Origin::new(OriginLevel::Server),
        interface => Origin::named(OriginLevel::Scope, interface),
    };
    let mut options_of = |section: &Section| {
        let keys =
            [("wins", WINS_SERVERS), ("dns", DNS_SERVERS), ("domain", DOMAIN), ("lease", LEASE)];
        warn_of_imported_options(router, section, "auto_config");
        let origin = origin_of(section);
        numbered_options(router, section, &origin).or(&router.options_at(&origin, section, &keys))
    };
    let servers =
        Vec::from_iter(of_kind(all, "dhcpd").map(|section| (section, options_of(section))));
    let shared = servers.iter().find(|(section, _)| section.name.is_empty());
    let shared = shared.map(|(_, options)| options.clone()).unwrap_or_default();
    for (section, options) in servers {
        let Some((line, values)) = section.all("address").pop() else { continue };
        if !section.has("enable") {
            let why = "`dhcpd enable` is missing; the pool is assumed to be in use";
            router.export.warn(line, LineIssue::guessed(why));
        }
        let mut pool = Pool::new(section, origin_of(section), options.or(&shared));
        if let Some(&(own, subnet)) = named.get(&*section.name) {
            pool.options.router.get_or_insert(own);
            pool.subnet = Some(subnet);
        }
        pool.ranges.extend(router.range(line, values.first().unwrap_or(&""), ""));
        router.add_dhcp_pool(pool, ASA_LEASE_HOURS);
    }
}

fn warn_of_imported_options(router: &mut Router, section: &Section, key: &str) {
    for (line, _) in section.all(key) {
        let why = "options are copied from an upstream server, and may include WINS servers";
        router.export.warn(line, LineIssue::warning(why));
    }
}

/// Reads the settings `option CODE [instance N] {ip | hex | ascii} VALUE...`.
fn numbered_options(router: &mut Router, section: &Section, origin: &Origin) -> OptionFacts {
    let mut syntax = OptionSyntax::Number;
    let mut options = OptionFacts::default();
    for (line, values) in section.all("option") {
        if values.get(1) == Some(&"instance") {
            syntax = OptionSyntax::Custom;
        }
        let ([code, "instance", _, rest @ ..] | [code, rest @ ..]) = &values[..] else { continue };
        match (router.export.ok_or_warn(line, number(code)), rest) {
            (Some(code), ["hex", digits @ ..]) => {
                router.add_hex_option(&mut options, line, code, &digits.concat());
            }
            (Some(code), ["ip" | "ascii", values @ ..] | values) => {
                let values = Vec::from_iter(values.iter().map(|value| value.trim_matches('"')));
                router.add_option(&mut options, line, code, &values);
            }
            (None, _) => {}
        }
    }
    router.record(syntax, section.line, origin, &options);
    options
}

fn pool_options(router: &mut Router, section: &Section, origin: &Origin) -> OptionFacts {
    let keys = [
        ("netbios-name-server", WINS_SERVERS),
        ("dns-server", DNS_SERVERS),
        ("default-router", ROUTERS),
        ("domain-name", DOMAIN),
    ];
    let mut options = router.options(section, &keys);
    for (line, values) in section.all("netbios-node-type") {
        let value = values.concat();
        let code = match value.as_str() {
            "b-node" => "1",
            "p-node" => "2",
            "m-node" => "4",
            "h-node" => "8",
            other => other,
        };
        router.add_option(&mut options, line, NODE_TYPE, &[code]);
    }
    router.record(OptionSyntax::Keyword, section.line, origin, &options);
    let mut options = options.or(&numbered_options(router, section, origin));
    for (line, values) in section.all("lease") {
        let parts = values.iter().zip(["d", "h", "m"]).map(|(count, unit)| [count, unit].concat());
        let time = if values == ["infinite"] { values.concat() } else { parts.collect() };
        router.add_option(&mut options, line, LEASE, &[&time]);
    }
    warn_of_imported_options(router, section, "import all");
    options
}

/// Reads the DHCP pools of IOS. A pool inherits all options but the lease time from the pools
/// whose networks contain its own.
fn read_dhcp_pools(router: &mut Router, all: &[Section]) {
    let excluded = excluded_ranges(router, &all[0]);
    let mut pools = Vec::new();
    for section in of_kind(all, DHCP_POOL) {
        let level = if section.has("host") { OriginLevel::Reservation } else { OriginLevel::Scope };
        let origin = Origin::named(level, &section.name);
        let options = pool_options(router, section, &origin);
        let realm = section.text("vrf");
        for (line, _) in section.all("vrf") {
            router.export.warn(ExportLine { text: "", ..line }, SEPARATE_ROUTING);
        }
        if section.has("host") {
            let host = section.text("host").split('/').next().unwrap_or_default();
            router.reserve(section.line, host, section.text("client-name"), options);
            continue;
        }
        let mut subnets = Vec::new();
        for (line, values) in section.all("network") {
            if let Some((_, subnet)) = router.export.ok_or_warn(line, network(&values)) {
                subnets.push(Some(subnet));
            }
        }
        if subnets.is_empty() && options.wins.is_some() {
            subnets.push(None);
        } else if subnets.is_empty() {
            let why = "the pool is not imported, because it has no network";
            router.export.warn(section.line, LineIssue::warning(why));
        }
        let pool =
            |subnet| Pool { realm, subnet, ..Pool::new(section, origin.clone(), options.clone()) };
        pools.extend(subnets.into_iter().take(RANGES_MAX).map(pool));
    }
    let is_parent = inherit_and_exclude(&mut pools, &excluded);
    let mut parents = SortedSet::new();
    for (pool, is_parent) in pools.into_iter().zip(is_parent) {
        if is_parent {
            parents.extend(pool.origin);
            let why = "the pool contains other pools, and is assumed to have no clients of its own";
            router.export.warn(pool.line, LineIssue::guessed(why));
        } else {
            router.add_dhcp_pool(pool, IOS_LEASE_HOURS);
        }
    }
    for statement in &mut router.server.statements {
        if parents.contains(&statement.origin) {
            statement.origin.level = OriginLevel::Parent;
        }
    }
}

/// Returns the excluded addresses of each routing table (VRF), sorted and merged.
fn excluded_ranges<'s>(router: &mut Router, global: &'s Section) -> SortedMap<&'s str, Vec<Range>> {
    let mut excluded: SortedMap<&str, Vec<Range>> = SortedMap::new();
    for (line, values) in global.all("ip dhcp excluded-address") {
        let (vrf, ends) = match &values[..] {
            ["vrf", vrf, ends @ ..] => (*vrf, ends),
            ends => ("", ends),
        };
        let range = router.range(line, ends.first().unwrap_or(&""), ends.get(1).unwrap_or(&""));
        excluded.entry(vrf).or_default().extend(range);
    }
    for ranges in excluded.values_mut() {
        *ranges = merge_ranges(ranges.iter().copied());
    }
    excluded
}

/// Gives each pool its inherited options and its excluded addresses. Returns for each pool whether
/// it contains another one.
fn inherit_and_exclude(pools: &mut [Pool], excluded: &SortedMap<&str, Vec<Range>>) -> Vec<bool> {
    let key = |realm, subnet: Prefix| (realm, subnet.network(), subnet.bits());
    let places = pools.iter().enumerate();
    let places = SortedMap::from_iter(
        places.filter_map(|(at, pool)| Some((key(pool.realm, pool.subnet?), at))),
    );
    let mut is_parent = vec![false; pools.len()];
    for index in 0..pools.len() {
        let Pool { realm, subnet: Some(subnet), .. } = pools[index] else { continue };
        let wider = (8..subnet.bits()).rev().filter_map(|bits| Prefix::new(subnet.network(), bits));
        for &parent in wider.filter_map(|outer| places.get(&key(realm, outer))) {
            let inherited = OptionFacts { lease: None, ..pools[parent].options.clone() };
            pools[index].options = pools[index].options.or(&inherited);
            is_parent[parent] = true;
        }
        let holes = excluded.get(realm).map_or(&[][..], Vec::as_slice);
        let later =
            holes[holes.partition_point(|&(_, last)| last < subnet.network())..].iter().copied();
        pools[index].excluded =
            later.take_while(|&(first, _)| first <= subnet.broadcast()).collect();
    }
    is_parent
}

/// Reads the VPN client groups of IOS.
fn read_client_groups(
    router: &mut Router,
    all: &[Section],
    ranges: &dyn Fn(&[&str]) -> Vec<Range>,
) {
    for section in of_kind(all, CLIENT_GROUP).chain(of_kind(all, IKEV2_POLICY)) {
        let keys = [
            ("wins", WINS_SERVERS),
            ("dns", DNS_SERVERS),
            ("domain", DOMAIN),
            ("def-domain", DOMAIN),
        ];
        let kind = if section.kind == CLIENT_GROUP { VpnKind::Ipsec } else { VpnKind::Ikev2 };
        let origin = Origin::vpn(kind, &section.name);
        let options = router.options_at(&origin, section, &keys);
        let pool = Pool::new(section, origin, options);
        if section.has("pool") || pool.options.wins.is_some() {
            router.add_vpn_pool(Pool { ranges: ranges(&section.list("pool")), ..pool });
        }
    }
}

/// Reads the PPP interfaces of IOS, and the `async-bootp` options that they share.
fn read_ppp(router: &mut Router, all: &[Section], ranges: &dyn Fn(&[&str]) -> Vec<Range>) {
    let wins_key = "async-bootp nbns-server";
    let global_keys = [(wins_key, WINS_SERVERS), ("async-bootp dns-server", DNS_SERVERS)];
    let global = Origin::vpn(VpnKind::Ppp, "");
    let shared = router.options_at(&global, &all[0], &global_keys);
    let mut is_used = false;
    for section in of_kind(all, "interface") {
        let mut options = OptionFacts::default();
        let mut syntax = OptionSyntax::Keyword;
        for (key, code) in [("ppp ipcp wins", WINS_SERVERS), ("ppp ipcp dns", DNS_SERVERS)] {
            for (line, mut values) in section.all(key) {
                let count = values.len();
                values.retain(|word| !is_among(word, "accept reject request"));
                if !values.is_empty() {
                    if values.len() < count {
                        syntax = OptionSyntax::Custom;
                    }
                    router.add_option(&mut options, line, code, &values);
                }
            }
        }
        let origin = Origin::vpn(VpnKind::Ppp, &section.name);
        router.record(syntax, section.line, &origin, &options);
        if section.has("peer default ip address") || options.wins.is_some() {
            is_used |= options.wins.is_none();
            let ranges = ranges(&section.list("peer default ip address pool"));
            router.add_vpn_pool(Pool { ranges, ..Pool::new(section, origin, options.or(&shared)) });
        }
    }
    if let Some((line, _)) = all[0].all(wins_key).pop()
        && !is_used
    {
        router.add_vpn_pool(Pool {
            line,
            name: "dial-in",
            origin: Some(global),
            options: shared,
            ..Pool::default()
        });
    }
}

/// Reads the group policies of an ASA. The address pools of a policy take precedence over those of
/// the tunnel groups that use it.
fn read_group_policies(
    router: &mut Router,
    all: &[Section],
    ranges: &dyn Fn(&[&str]) -> Vec<Range>,
) {
    let mut policies = by_name(of_kind(all, "group-policy"));
    let mut of_tunnels: SortedMap<&str, Vec<&str>> = SortedMap::new();
    for tunnel in of_kind(all, "tunnel-group").filter(|tunnel| tunnel.has("address-pool")) {
        let line = tunnel.all("default-group-policy").pop().map(|(line, _)| line.text);
        let value = line.and_then(|text| text.split_once("default-group-policy"));
        let name = value.map_or(DEFAULT_POLICY, |(_, name)| leading_name(name.trim()));
        policies.entry(name).or_insert(tunnel);
        of_tunnels.entry(name).or_default().extend(tunnel.list("address-pool"));
    }
    let mut options_of = |policy: &Section| {
        let keys = [
            ("wins-server value", WINS_SERVERS),
            ("dns-server value", DNS_SERVERS),
            ("default-domain value", DOMAIN),
        ];
        let none = |key| policy.has(key).then(Vec::new);
        let (wins, dns) = (none("wins-server none"), none("dns-server none"));
        router.options(policy, &keys).or(&OptionFacts { wins, dns, ..Default::default() })
    };
    let options =
        SortedMap::from_iter(policies.iter().map(|(name, policy)| (*name, options_of(policy))));
    let inherited = options.get(DEFAULT_POLICY).cloned().unwrap_or_default();
    let own_ranges = |policy: &Section| ranges(&policy.list("address-pools value"));
    let default_ranges =
        policies.get(DEFAULT_POLICY).map(|policy| own_ranges(policy)).unwrap_or_default();
    for (name, policy) in policies {
        let of_tunnels = of_tunnels.get(name).map(|names| ranges(names)).unwrap_or_default();
        let sources = [own_ranges(policy), default_ranges.clone(), of_tunnels];
        let ranges = sources.into_iter().find(|ranges| !ranges.is_empty()).unwrap_or_default();
        let origin = Origin::vpn(VpnKind::GroupPolicy, name);
        router.record(OptionSyntax::Keyword, policy.line, &origin, &options[name]);
        let pool = Pool { name, ranges, ..Pool::new(policy, origin, options[name].or(&inherited)) };
        if !pool.ranges.is_empty()
            || pool.options.wins.as_ref().is_some_and(|wins| !wins.is_empty())
        {
            router.add_vpn_pool(pool);
        }
    }
}
