//! Parses a FortiGate configuration: DHCP servers, SSL VPN and IPsec VPN, in all virtual domains.
//!
//! [`sections`] flattens the nested `config` and `edit` blocks, and each `read_` function looks up
//! one feature. Address objects and SSL settings apply only within their virtual domain. Looking a
//! setting up marks it as read, so adding or skipping a lookup can change the warnings.
//!
//! Source: Fortinet's "FortiOS CLI Reference".

use super::router::{
    Pool, RANGES_MAX, Range, Router, SEPARATE_ROUTING, TRUNCATED, each_device, network, qualified,
    range,
};
use super::sections::{Section, of_kind, shell_words};
use super::unread::Harmless;
use crate::facts::{Export, OptionFacts, OptionSyntax, Origin, OriginLevel, VpnKind};
use crate::formats::dhcp::options::{
    DNS_SERVERS, DOMAIN, LEASE, ROUTERS, UNSIMULATED_SEARCH_LIST, WINS_SERVERS,
};
use crate::formats::dns::zone::UNUSED_TYPE;
use crate::formats::text::fields::{address, number, starts_with_any};
use crate::formats::text::lines::{LineIssue, lines};
use winstorm_base::{SimDuration, SortedMap, SortedSet};
use winstorm_dhcp::keys::software::DhcpSoftware;

/// The lease time of a DHCP server that sets none.
const LEASE_HOURS: u64 = 7 * 24;

/// A section, and the name of the virtual domain that contains it.
type InDomain<'s> = (&'s Section<'s>, &'s str);
/// The `firewall address` objects, by virtual domain and name.
type AddressObjects<'s> = SortedMap<(&'s str, &'s str), &'s Section<'s>>;

/// The SSL VPN settings of a virtual domain, which its portals inherit.
#[derive(Clone, Default)]
struct SslSettings {
    options: OptionFacts,
    ranges: Vec<Range>,
}

/// A `config` block that has not ended yet. Both fields are indexes of sections.
struct OpenBlock {
    config: usize,
    /// The open `edit` block inside.
    edit: Option<usize>,
}

const HARMLESS: Harmless = &[
    // Packet inspection, IPv6, and the firewall's own clients.
    (
        "dnsfilter/* firewall/* log/* switch-controller/* system/ddns* system/dhcp6/* \
            system/fortiguard system/sdwan* system/virtual-wan-link* wireless-controller/* \
            */ipv6*",
        "*",
    ),
    (
        "*",
        "dhcp-*-interval dhcp-broadcast-flag dhcp-classless-route-addition dhcp-client-identifier \
            dhcp-relay-agent-option dhcp-relay-interface* dhcp-relay-service dhcp-relay-type \
            dhcp-renew-time dhcp6-* dns-mode+manual dns-server-override dns-server-protocol \
            dnsproxy-worker-count gui-* ipv6-* switch-controller-*",
    ),
    (
        "system/dns",
        "alt-* cache-notfound-responses dns-cache-* dns-over-tls domain fqdn-* interface* ip6-* \
            log protocol retry server-hostname server-select-method source-ip ssl-certificate \
            timeout",
    ),
    ("system/dns-server", "dnsfilter-profile doh* doq"),
    (
        "system/dns-database*",
        "allow-transfer authoritative contact preference primary-name rr-max source-ip* ttl \
            type+master type+primary view",
    ),
    (
        "system/dhcp/server*",
        "action+assign action+reserved auto-configuration auto-managed-status circuit-id* \
            conflicted-ip-timeout ddns-auth ddns-key* ddns-server-ip ddns-ttl ddns-update+disable \
            ddns-update-override ddns-zone dhcp-settings-from-fortiipam+disable filename \
            forticlient-on-net-status ip-mode+range ipsec-lease-hold lease-time+0 mac \
            mac-acl-default-action next-server ntp-* remote-id* shared-subnet+disable tftp-server \
            timezone* type+mac uci-match+disable vci-match+disable wifi-ac*",
    ),
    ("system/dhcp/server", "vci-match vci-string+Forti*"),
];

pub(in crate::formats) fn is_typical(line: &str) -> bool {
    let starts = ["config system ", "config firewall ", "config vpn ", "config ip-range"];
    starts_with_any(line, &starts)
        || starts_with_any(line, &["set vdom \"", "set wins-server", "set ipv4-wins-server"])
}

pub(in crate::formats) fn read(text: &str, export: &mut Export) {
    each_device(text, export, |line| line.starts_with("#config-version="), read_device);
}

fn read_device(text: &str, export: &mut Export) {
    let (all, domains) = sections(text, export);
    let name = of_kind(&all, "system global").next().map_or("", |global| global.text("hostname"));
    let mut router = Router::new(export, DhcpSoftware::Fortigate, name);
    if SortedSet::from_iter(domains.iter().filter(|domain| !domain.is_empty())).len() > 1 {
        router.export.warn_on_file(SEPARATE_ROUTING);
    }
    read_dhcp_servers(&mut router, &all, &domains);
    read_vpns(&mut router, &all, &domains);
    read_dns_database(&mut router, &all);
    router.finish(text, &all, HARMLESS);
}

/// Returns the sections of the given `kinds`. `domains` holds the virtual domain of each of `all`.
fn with_domain<'s>(
    all: &'s [Section<'s>],
    domains: &'s [String],
    kinds: &'static [&str],
) -> impl Iterator<Item = InDomain<'s>> {
    let all = all.iter().zip(domains.iter().map(String::as_str));
    all.filter(|(section, _)| kinds.contains(&&*section.kind))
}

/// Reads the interfaces, and the DHCP servers on them.
fn read_dhcp_servers(router: &mut Router, all: &[Section], domains: &[String]) {
    let mut interfaces = SortedMap::new();
    for (section, _) in with_domain(all, domains, &["system interface"]) {
        for (line, values) in section.all("ip") {
            let name = if section.text("type") == "loopback" { "loopback" } else { &section.name };
            let interface = router.interface(line, name, &values);
            if let Some(interface) = interface {
                interfaces.insert(&*section.name, interface);
            }
        }
    }
    let keys = [("primary", DNS_SERVERS), ("secondary", DNS_SERVERS)];
    let system_dns =
        of_kind(all, "system dns").next().and_then(|dns| router.options(dns, &keys).dns);
    for (section, realm) in with_domain(all, domains, &["system dhcp server"]) {
        let origin = in_domain(realm, Origin::named(OriginLevel::Scope, &section.name));
        let custom = custom_options(router, section, all);
        router.record(OptionSyntax::Custom, section.line, &origin, &custom);
        let options = custom.or(&options(router, section, &origin, ""));
        if section.settings.is_empty() || section.text("status") == "disable" {
            section.disable(all);
            continue;
        }
        let name = section.text("interface");
        let mut pool = Pool { name, realm, ..Pool::new(section, origin.clone(), options) };
        let interface = interfaces.get(name);
        match section.text("dns-service") {
            "default" => pool.options.dns = system_dns.clone(),
            "local" => pool.options.dns = interface.map(|&(local, _)| vec![local]),
            _ => {}
        }
        if matches!(section.text("dns-service"), "default" | "local") {
            let dns = Some(pool.options.dns.clone().unwrap_or_default());
            let service = OptionFacts { dns, ..OptionFacts::default() };
            router.record(OptionSyntax::Custom, section.line, &origin, &service);
        }
        if section.text("lease-time") == "0" {
            pool.options.lease = Some(SimDuration::MAX);
        }
        pool.ranges.extend(read_ranges(router, section, all, "ip-range"));
        pool.excluded.extend(read_ranges(router, section, all, "exclude-range"));
        let first = pool.ranges.first().map(|(first, _)| first.to_string()).unwrap_or_default();
        pool.subnet = network(&[&first, section.text("netmask")])
            .ok()
            .or(interface.copied())
            .map(|(_, subnet)| subnet);
        for host in section.nested(all, "reserved-address").filter(|host| host.has("ip")) {
            router.reserve(host.line, host.text("ip"), "", OptionFacts::default());
        }
        match section.text("server-type") {
            "ipsec" => router.add_vpn_pool(pool),
            _ => router.add_dhcp_pool(pool, LEASE_HOURS),
        }
    }
}

/// Reads the table `kind` of a DHCP server, whose entries are address ranges.
fn read_ranges(router: &mut Router, server: &Section, all: &[Section], kind: &str) -> Vec<Range> {
    let mut ranges = Vec::new();
    for entry in server.nested(all, kind).filter(|entry| entry.has("start-ip")) {
        ranges.extend(router.range(entry.line, entry.text("start-ip"), entry.text("end-ip")));
    }
    ranges
}

/// Reads the address pools of the SSL VPN, its portals and the IPsec tunnels.
fn read_vpns(router: &mut Router, all: &[Section], domains: &[String]) {
    let objects = with_domain(all, domains, &["firewall address"])
        .map(|(object, domain)| ((domain, &*object.name), object));
    let objects = SortedMap::from_iter(objects);
    read_ssl_vpns(router, all, domains, &objects);
    read_ipsec_tunnels(router, all, domains, &objects);
}

/// Returns the ranges of the address objects that the setting `key` names.
fn named_ranges(objects: &AddressObjects, (section, domain): InDomain, key: &str) -> Vec<Range> {
    let named = section.list(key).into_iter().filter_map(|name| objects.get(&(domain, name)));
    named.take(RANGES_MAX).filter_map(|object| object_range(object)).collect()
}

/// Reads the SSL VPN of each virtual domain, and the portals that differ from its settings.
fn read_ssl_vpns(
    router: &mut Router,
    all: &[Section],
    domains: &[String],
    objects: &AddressObjects,
) {
    let mut ssl = SortedMap::new();
    for (section, domain) in with_domain(all, domains, &["vpn ssl settings"]) {
        let origin = in_domain(domain, Origin::vpn(VpnKind::Ssl, ""));
        let shared = options(router, section, &origin, "");
        let ranges = named_ranges(objects, (section, domain), "tunnel-ip-pools");
        ssl.insert(domain, SslSettings { options: shared.clone(), ranges: ranges.clone() });
        if section.text("status") != "disable" && (!ranges.is_empty() || shared.wins.is_some()) {
            router.add_vpn_pool(Pool { name: "ssl", ranges, ..Pool::new(section, origin, shared) });
        }
    }
    for (section, domain) in with_domain(all, domains, &["vpn ssl web portal"]) {
        let shared = ssl.get(domain).cloned().unwrap_or_default();
        let origin = in_domain(domain, Origin::vpn(VpnKind::SslPortal, &section.name));
        let options = options(router, section, &origin, "").or(&shared.options);
        let stated = named_ranges(objects, (section, domain), "ip-pools");
        let ranges = if stated.is_empty() { shared.ranges.clone() } else { stated };
        let has_other_wins_clients = ranges != shared.ranges && options.wins.is_some();
        if options != shared.options || has_other_wins_clients {
            router.add_vpn_pool(Pool { ranges, ..Pool::new(section, origin, options) });
        }
    }
}

fn read_ipsec_tunnels(
    router: &mut Router,
    all: &[Section],
    domains: &[String],
    objects: &AddressObjects,
) {
    for (section, domain) in
        with_domain(all, domains, &["vpn ipsec phase1-interface", "vpn ipsec phase1"])
    {
        let origin = in_domain(domain, Origin::vpn(VpnKind::Ipsec, &section.name));
        let options = options(router, section, &origin, "ipv4-");
        let mut pool = Pool::new(section, origin, options);
        let stated = range(section.text("ipv4-start-ip"), section.text("ipv4-end-ip"));
        pool.ranges.extend(stated.ok().filter(|(first, _)| !first.is_unspecified()));
        pool.ranges.extend(named_ranges(objects, (section, domain), "ipv4-name"));
        if !pool.ranges.is_empty() || pool.options.wins.is_some() {
            router.add_vpn_pool(pool);
        }
    }
}

/// Reads the zones of the firewall's own DNS server.
fn read_dns_database(router: &mut Router, all: &[Section]) {
    let listeners = of_kind(all, "system dns-server").filter(|section| !section.name.is_empty());
    let modes = Vec::from_iter(listeners.map(|listener| listener.text("mode")));
    if let Some(resolver) = of_kind(all, "system dns").next()
        && !modes.is_empty()
    {
        router.report_forwarders(resolver, "primary");
    }
    let is_enabled = |section: &&Section| {
        if section.text("status") == "disable" {
            section.disable(all);
        }
        !section.is_disabled.get() && !section.name.is_empty()
    };
    for zone in of_kind(all, "system dns-database").filter(is_enabled) {
        if modes.iter().all(|mode| *mode == "forward-only") {
            let why = "the zone is not imported, because no `system dns-server` entry serves it";
            router.export.warn(zone.line, LineIssue::warning(why));
            zone.disable(all);
            continue;
        }
        router.report_forwarders(zone, "forwarder");
        let domain = zone.text("domain");
        for entry in zone.nested(all, "dns-entry").filter(is_enabled) {
            let name = match entry.text("hostname") {
                absolute if absolute.ends_with('.') => absolute.to_string(),
                relative => format!("{relative}.{domain}"),
            };
            match entry.text("type") {
                "" | "A" => router.add_dns_record(entry.line, &name, entry.text("ip")),
                "CNAME" => {
                    let target = qualified(entry.text("canonical-name"), domain);
                    router.add_dns_alias(entry.line, &name, &target);
                }
                "AAAA" | "MX" | "NS" | "PTR" | "PTR_V6" => {
                    router.export.warn(entry.line, UNUSED_TYPE);
                    entry.disable(all);
                }
                _ => router.export.warn(entry.line, LineIssue::UNSUPPORTED),
            }
        }
    }
}

/// Returns one section for each `config` and `edit` block, and the virtual domain of each section.
///
/// An `edit` block has the kind of its `config` block, and is a child of the enclosing `edit` block.
fn sections<'a>(text: &'a str, export: &mut Export) -> (Vec<Section<'a>>, Vec<String>) {
    let mut all = vec![Section::default()];
    let mut domains = vec![String::new()];
    let mut open: Vec<OpenBlock> = Vec::new();
    let mut is_quoted = false;
    for line in lines(text) {
        // Certificates and scripts are quoted values of many lines.
        let is_continued = is_quoted;
        if !is_continued && line.text.starts_with('#') {
            continue;
        } else if is_continued || line.text.starts_with("set ") {
            let bare = line.text.replace("\\\\", "").replace("\\\"", "");
            is_quoted ^= bare.matches('"').count() % 2 == 1;
        }
        // A terminal log has the pager's prompt in front of a line.
        let mut words = shell_words(line.text.trim_start_matches("--More--"), &['"', '\'']);
        if is_continued || words.is_empty() {
            continue;
        }
        let innermost =
            |block: Option<&OpenBlock>| block.map_or(0, |block| block.edit.unwrap_or(block.config));
        let current = innermost(open.last());
        let outer = innermost(open.iter().nth_back(1));
        match (&*words.remove(0), open.last_mut()) {
            ("config", _) => {
                open.push(OpenBlock { config: all.len(), edit: None });
                let is_top = matches!(&*all[current].path, "vdom" | "global");
                let outer = if is_top { "" } else { &all[current].path };
                all.push(Section::new(line, &words.join(" "), "").within(outer));
                domains.push(domains[current].clone());
            }
            ("edit", Some(OpenBlock { config, edit })) => {
                let index = all.len();
                let section = Section::new(line, &all[*config].kind, &words.concat());
                domains.push(
                    if section.kind == "vdom" { &section.name } else { &domains[*config] }.clone(),
                );
                *edit = Some(index);
                all[outer].children.push(index);
                all.push(Section { path: all[*config].path.clone(), ..section });
            }
            ("next", Some(block)) => block.edit = None,
            ("end", _) => drop(open.pop()),
            ("set" | "append", _) => all[current].push(line, words),
            ("unset" | "next", _) => {}
            (verb, _) => all[current].push(line, [vec![verb.to_string()], words].concat()),
        }
    }
    if !open.is_empty() {
        export.warn_on_file(TRUNCATED.into());
    }
    (all, domains)
}

/// Reads the options of a DHCP server or a VPN. `prefix` precedes the keys of the server lists.
fn options(router: &mut Router, section: &Section, origin: &Origin, prefix: &str) -> OptionFacts {
    let lists = [("wins", WINS_SERVERS), ("dns", DNS_SERVERS)];
    let numbered = |(kind, code)| (1..=4).map(move |n| (format!("{prefix}{kind}-server{n}"), code));
    let lists = Vec::from_iter(lists.into_iter().flat_map(numbered));
    let mut keys = vec![("default-gateway", ROUTERS), ("domain", DOMAIN), ("lease-time", LEASE)];
    keys.extend(lists.iter().map(|(key, code)| (key.as_str(), *code)));
    let mut options = router.options(section, &keys);
    for (line, values) in section.all("dns-suffix") {
        let list = values.concat();
        let mut suffixes = list.split(';').filter(|suffix| !suffix.is_empty());
        if let Some(first) = suffixes.next() {
            router.add_option(&mut options, line, DOMAIN, &[first]);
        }
        if suffixes.next().is_some() {
            router.export.warn(line, UNSIMULATED_SEARCH_LIST);
        }
    }
    router.record(OptionSyntax::Keyword, section.line, origin, &options);
    options
}

/// Moves `origin` into the virtual domain `domain`, which is empty on a device without any.
fn in_domain(domain: &str, origin: Origin) -> Origin {
    Origin { vdom: (!domain.is_empty()).then(|| domain.into()), ..origin }
}

/// Reads the `config options` table of a DHCP server.
fn custom_options(router: &mut Router, section: &Section, all: &[Section]) -> OptionFacts {
    let mut options = OptionFacts::default();
    for option in section.nested(all, "options") {
        let Ok(code) = number(option.text("code")) else { continue };
        match option.text("type") {
            "ip" => router.add_option(&mut options, option.line, code, &option.list("ip")),
            "" | "hex" => {
                router.add_hex_option(&mut options, option.line, code, option.text("value"))
            }
            _ => router.add_option(&mut options, option.line, code, &option.list("value")),
        }
    }
    options
}

/// Returns the addresses of a firewall address object.
fn object_range(object: &Section) -> Option<Range> {
    match address(object.text("start-ip")) {
        Ok(_) => range(object.text("start-ip"), object.text("end-ip")).ok(),
        Err(_) => range(&object.list("subnet").join("/"), "").ok(),
    }
}
