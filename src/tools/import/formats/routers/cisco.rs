//! Parses `show running-config` of Cisco IOS and Cisco ASA.
//!
//! [`sections`] splits the text into blocks, even if a terminal log has lost the indentation. Each
//! `read_` function then looks up the settings of one feature. A lookup, even by [`Section::has`],
//! marks a setting as read, and [`Router::finish`] reports the DHCP and DNS settings that are
//! neither read nor [`HARMLESS`]. Adding or skipping a lookup can therefore change the warnings.
//!
//! Sources: Cisco's "IP Addressing: DHCP Configuration Guide" and "ASA Series Command Reference".

use super::router::{
    Pool, RANGES_MAX, Range, Router, SEPARATE_ROUTING, TRUNCATED, each_device, network,
};
use super::sections::{Section, by_name, of_kind};
use super::unread::{Harmless, has_dhcp_or_dns_keyword};
use crate::facts::addresses::merge_ranges;
use crate::facts::{Export, OptionFacts, OptionSyntax, Origin, OriginLevel, VpnKind};
use crate::formats::dhcp::options::{DNS_SERVERS, DOMAIN, LEASE, NODE_TYPE, ROUTERS, WINS_SERVERS};
use crate::formats::text::fields::{address, is_among, number, starts_with_any};
use crate::formats::text::keywords::is_listed;
use crate::formats::text::lines::{ExportLine, LineIssue, lines};
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SortedMap, SortedSet};
use winstorm_dhcp::keys::software::DhcpSoftware;

/// The index of the section that holds the commands outside all blocks.
const GLOBAL: usize = 0;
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
    let sections = sections(text);
    let global = &sections[GLOBAL];
    let mut router = Router::new(export, software, global.text("hostname"));
    if is_truncated(text, global) {
        router.export.warn_on_file(TRUNCATED.into());
    }
    let local_pools = LocalPools::read(&mut router, global);
    read_interfaces(&mut router, &sections);
    read_dhcp_pools(&mut router, &sections);
    read_client_groups(&mut router, &sections, &local_pools);
    read_ppp(&mut router, &sections, &local_pools);
    read_group_policies(&mut router, &sections, &local_pools);
    read_host_table(&mut router, global);
    for (line, _) in global.all("no service dhcp") {
        if of_kind(&sections, DHCP_POOL).next().is_some() {
            let why = "the DHCP server is switched off, but its pools are assumed to be in use";
            router.export.warn(line, LineIssue::warning(why));
        }
    }
    router.finish(text, &sections, HARMLESS);
}

/// Returns `true` if the file begins like a complete configuration but does not end like one.
fn is_truncated(text: &str, global: &Section) -> bool {
    let has_any = |keys: &[&str]| keys.iter().any(|key| global.has(key));
    has_any(&["current configuration", "asa version", "boot-start-marker"])
        && !has_any(&["end", ": end"])
        && !text.contains("Cryptochecksum:")
}

/// The ranges of each `ip local pool`, by name. VPN and PPP clients get their addresses from them.
struct LocalPools<'s>(SortedMap<&'s str, Vec<Range>>);

impl<'s> LocalPools<'s> {
    fn read(router: &mut Router, global: &'s Section) -> Self {
        let mut pools: SortedMap<&str, Vec<Range>> = SortedMap::new();
        for (line, values) in global.all("ip local pool") {
            let [name, first, rest @ ..] = &values[..] else { continue };
            let last = rest.first().filter(|word| address(word).is_ok()).unwrap_or(&"");
            pools.entry(*name).or_default().extend(router.range(line, first, last));
        }
        LocalPools(pools)
    }

    fn ranges(&self, names: &[&str]) -> Vec<Range> {
        let pools = names.iter().filter_map(|name| self.0.get(name));
        pools.flatten().copied().take(RANGES_MAX).collect()
    }
}

/// Splits the configuration into blocks. The section [`GLOBAL`] holds the other commands. Blocks
/// with the same name add up, and the ASA's `dhcpd` commands form one section per interface.
fn sections(text: &str) -> Vec<Section<'_>> {
    let mut splitter = Splitter {
        sections: vec![Section::default()],
        indices: SortedMap::new(),
        aliases: aliases(text),
        current: GLOBAL,
        has_indentation: false,
        is_in_class: false,
        possible_heading: None,
    };
    for line in lines_outside_banners(text) {
        splitter.add(line);
    }
    splitter.sections
}

/// Omits the free text of banners, which IOS prints between two `^C`.
fn lines_outside_banners(text: &str) -> impl Iterator<Item = ExportLine<'_>> {
    let delimiters =
        lines(text).filter(|line| line.text.contains("^C") || line.text.contains('\x03'));
    let last_delimiter = delimiters.last().map(|line| line.number);
    let mut is_in_banner = false;
    lines(text).filter(move |line| {
        let is_banner = is_in_banner || line.text.starts_with("banner ");
        if is_banner && line.text.replace("^C", "\x03").matches('\x03').count() == 1 {
            // A banner that is never closed must not swallow the rest of the file.
            is_in_banner = !is_in_banner && Some(line.number) < last_delimiter;
        }
        !is_banner
    })
}

/// Assigns each command to its section.
struct Splitter<'a> {
    sections: Vec<Section<'a>>,
    /// The index of each section of a known kind, by kind and name.
    indices: SortedMap<(&'static str, String), usize>,
    aliases: SortedMap<&'a str, &'a str>,
    /// The index of the open block, or [`GLOBAL`].
    current: usize,
    /// Whether a line has been indented since the last heading of [`BLOCKS`]. If none has, the
    /// indentation may be lost, so a command at the margin does not end the block.
    has_indentation: bool,
    /// Whether the open block has had a `class` command, to which the following options belong.
    is_in_class: bool,
    /// The preceding command, if it concerns DHCP or DNS and may open a block of an unknown kind.
    possible_heading: Option<String>,
}

impl<'a> Splitter<'a> {
    fn add(&mut self, line: ExportLine<'a>) {
        // A terminal log has the pager's prompt in front of a line, whose indentation is then lost.
        let paged = line.text.split_once("--More--").or(line.text.split_once("<--- More --->"));
        let command = paged.map_or(line.text, |(_, rest)| rest).replace('\x08', " ");
        let mut words = words_before_comment(&command);
        let command = words.join(" ");

        let possible_heading = self.possible_heading.take();
        let is_at_margin = !line.is_indented && paged.is_none();
        let is_outside = is_at_margin && (self.has_indentation || words.is_empty());
        if is_outside || command == "exit" || starts_with_any(&command, &GLOBAL_COMMANDS) {
            self.current = GLOBAL;
        } else if let Some(kind) = possible_heading
            && line.is_indented
        {
            self.current = self.sections.len();
            self.sections.push(Section::new(line, &kind, ""));
        }
        if let Some((kind, name)) = block_heading(&command) {
            self.current = self.section(line, kind, name);
            self.has_indentation = false;
            self.is_in_class = false;
            return;
        }
        match words.first() {
            Some(&"class") => self.is_in_class = true,
            // The prefix keeps the option from being read as one of the whole pool.
            Some(&"option") if self.is_in_class => words.insert(0, "class"),
            _ => {}
        }
        self.has_indentation |= line.is_indented;
        if self.current == GLOBAL && !line.is_indented && has_dhcp_or_dns_keyword(&words) {
            self.possible_heading = Some(command);
        }

        let mut dhcpd = |interface: &str| self.section(line, "dhcpd", interface);
        let (target, words) = match &words[..] {
            ["dhcpd", rest @ .., "interface", name] => (dhcpd(name), rest),
            ["dhcpd", "address" | "enable", .., name] => (dhcpd(name), &words[1..]),
            ["dhcpd", rest @ ..] => (dhcpd(""), rest),
            _ => (self.current, &words[..]),
        };
        self.sections[target].push(line, with_addresses(words, &self.aliases));
    }

    /// Returns the index of a section, which is created at `line` if it is new.
    fn section(&mut self, line: ExportLine<'a>, kind: &'static str, name: &str) -> usize {
        *self.indices.entry((kind, name.to_string())).or_insert_with(|| {
            self.sections.push(Section::new(line, kind, name));
            self.sections.len() - 1
        })
    }
}

/// Splits `command` into words. People annotate configurations with `!` or `#`, but in the name of
/// a pool, `#` may stand before a number.
fn words_before_comment(command: &str) -> Vec<&str> {
    let is_pool = command.trim_start().starts_with(DHCP_POOL);
    let mut ahead = command.split_whitespace().peekable();
    let mut words = Vec::new();
    while let Some(word) = ahead.next() {
        let number = if word == "#" { ahead.peek().copied() } else { word.strip_prefix('#') };
        let is_in_name = is_pool && number.is_some_and(|digits| digits.parse::<u16>().is_ok());
        if word.starts_with(['!', '#']) && !is_in_name {
            break;
        }
        words.push(word);
    }
    words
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
fn read_interfaces(router: &mut Router, sections: &[Section]) {
    let is_forwarding = !["netbios-ns", "137"]
        .iter()
        .any(|port| sections[GLOBAL].has(&format!("no ip forward-protocol udp {port}")));
    let mut named = SortedMap::new();
    for section in of_kind(sections, "interface").filter(|section| !section.has("shutdown")) {
        let name = section.list("nameif").pop().unwrap_or(&section.name);
        for (line, values) in section.all("ip address") {
            if !is_listed(&values, "dhcp negotiated pool pppoe") {
                let local = values.first().and_then(|value| value.split('/').next());
                router.export.ok_or_warn(line, address(local.unwrap_or_default()));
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
    read_asa_servers(router, sections, &named);
}

/// Reads the ASA's `dhcpd` commands. `named` holds the address and subnet of each interface.
fn read_asa_servers(
    router: &mut Router,
    sections: &[Section],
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
        Vec::from_iter(of_kind(sections, "dhcpd").map(|section| (section, options_of(section))));
    let shared = servers.iter().find(|(section, _)| section.name.is_empty());
    let shared = shared.map(|(_, options)| options.clone()).unwrap_or_default();
    for (section, options) in servers {
        let Some((line, values)) = section.all("address").pop() else { continue };
        if !section.has("enable") {
            let why = "`dhcpd enable` is missing; the pool is assumed to be in use";
            router.export.warn(line, LineIssue::guessed(why));
        }
        let mut pool = Pool::new(section, origin_of(section), options.or(&shared));
        if let Some(&(local, subnet)) = named.get(&*section.name) {
            pool.options.router.get_or_insert(local);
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
    let mut options = OptionFacts::default();
    for (line, values) in section.all("option") {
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
    router.record(OptionSyntax::Custom, section.line, origin, &options);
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
fn read_dhcp_pools(router: &mut Router, sections: &[Section]) {
    let excluded = excluded_ranges(router, &sections[GLOBAL]);
    let mut pools = Vec::new();
    for section in of_kind(sections, DHCP_POOL) {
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
        // The narrowest parent comes first, so that its options win.
        let wider = (8..subnet.bits()).rev().filter_map(|bits| Prefix::new(subnet.network(), bits));
        for &parent in wider.filter_map(|outer| places.get(&key(realm, outer))) {
            let inherited = OptionFacts { lease: None, ..pools[parent].options.clone() };
            pools[index].options = pools[index].options.or(&inherited);
            is_parent[parent] = true;
        }
        let holes = excluded.get(realm).map_or(&[][..], Vec::as_slice);
        pools[index].excluded = overlapping(holes, subnet);
    }
    is_parent
}

/// Returns those of `ranges` that overlap `subnet`. The ranges must be sorted and merged.
fn overlapping(ranges: &[Range], subnet: Prefix) -> Vec<Range> {
    let start = ranges.partition_point(|&(_, last)| last < subnet.network());
    ranges[start..].iter().copied().take_while(|&(first, _)| first <= subnet.broadcast()).collect()
}

/// Reads the VPN client groups of IOS.
fn read_client_groups(router: &mut Router, sections: &[Section], local_pools: &LocalPools) {
    for section in of_kind(sections, CLIENT_GROUP).chain(of_kind(sections, IKEV2_POLICY)) {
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
            router.add_vpn_pool(Pool { ranges: local_pools.ranges(&section.list("pool")), ..pool });
        }
    }
}

/// Reads the PPP interfaces of IOS, and the `async-bootp` options that they share.
fn read_ppp(router: &mut Router, sections: &[Section], local_pools: &LocalPools) {
    let wins_key = "async-bootp nbns-server";
    let global_keys = [(wins_key, WINS_SERVERS), ("async-bootp dns-server", DNS_SERVERS)];
    let global = Origin::vpn(VpnKind::Ppp, "");
    let shared = router.options_at(&global, &sections[GLOBAL], &global_keys);
    let mut is_shared_wins_used = false;
    for section in of_kind(sections, "interface") {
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
            is_shared_wins_used |= options.wins.is_none();
            let ranges = local_pools.ranges(&section.list("peer default ip address pool"));
            router.add_vpn_pool(Pool { ranges, ..Pool::new(section, origin, options.or(&shared)) });
        }
    }
    // The shared WINS servers get a pool of their own if no interface inherits them.
    if let Some((line, _)) = sections[GLOBAL].all(wins_key).pop()
        && !is_shared_wins_used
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
fn read_group_policies(router: &mut Router, sections: &[Section], local_pools: &LocalPools) {
    let mut policies = by_name(of_kind(sections, "group-policy"));
    let mut of_tunnels: SortedMap<&str, Vec<&str>> = SortedMap::new();
    for tunnel in of_kind(sections, "tunnel-group").filter(|tunnel| tunnel.has("address-pool")) {
        let name = policy_name(tunnel);
        // The tunnel group stands in for a policy that the file does not define.
        policies.entry(name).or_insert(tunnel);
        of_tunnels.entry(name).or_default().extend(tunnel.list("address-pool"));
    }
    let mut options = SortedMap::new();
    for (&name, policy) in &policies {
        options.insert(name, policy_options(router, policy));
    }
    let inherited = options.get(DEFAULT_POLICY).cloned().unwrap_or_default();
    let own_ranges = |policy: &Section| local_pools.ranges(&policy.list("address-pools value"));
    let default_ranges =
        policies.get(DEFAULT_POLICY).map(|policy| own_ranges(policy)).unwrap_or_default();
    for (name, policy) in policies {
        let of_tunnels =
            of_tunnels.get(name).map(|names| local_pools.ranges(names)).unwrap_or_default();
        let sources = [own_ranges(policy), default_ranges.clone(), of_tunnels];
        let ranges = sources.into_iter().find(|ranges| !ranges.is_empty()).unwrap_or_default();
        let origin = Origin::vpn(VpnKind::GroupPolicy, name);
        router.record(OptionSyntax::Keyword, policy.line, &origin, &options[name]);
        let pool = Pool { name, ranges, ..Pool::new(policy, origin, options[name].or(&inherited)) };
        let has_wins = pool.options.wins.as_ref().is_some_and(|wins| !wins.is_empty());
        if has_wins || !pool.ranges.is_empty() {
            router.add_vpn_pool(pool);
        }
    }
}

/// Returns the name of the group policy that a tunnel group uses.
fn policy_name<'s>(tunnel: &'s Section) -> &'s str {
    // The name is taken from the text of the line, because a quoted name may have spaces.
    let line = tunnel.all("default-group-policy").pop().map(|(line, _)| line.text);
    let value = line.and_then(|text| text.split_once("default-group-policy"));
    value.map_or(DEFAULT_POLICY, |(_, name)| leading_name(name.trim()))
}

/// Reads the options that a group policy states itself.
fn policy_options(router: &mut Router, policy: &Section) -> OptionFacts {
    let keys = [
        ("wins-server value", WINS_SERVERS),
        ("dns-server value", DNS_SERVERS),
        ("default-domain value", DOMAIN),
    ];
    // An empty list, unlike a missing one, keeps the policy from inheriting servers.
    let wins = policy.has("wins-server none").then(Vec::new);
    let dns = policy.has("dns-server none").then(Vec::new);
    router.options(policy, &keys).or(&OptionFacts { wins, dns, ..Default::default() })
}
