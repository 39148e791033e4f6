//! Parses the `config.xml` of pfSense and OPNsense: DHCP, OpenVPN, IPsec mobile clients and DNS
//! host overrides.

use super::router::{Interface, Pool, Router, TRUNCATED, network, own_options};
use super::sections::Section;
use super::unread::{self, Harmless};
use super::{openvpn, opnsense_dnsmasq, pfsense_dns};
use crate::facts::{Export, OptionFacts, OptionSyntax, Origin, OriginLevel, VpnKind};
use crate::formats::dhcp::options::{
    DNS_SERVERS, DOMAIN, LEASE, NETBIOS_SCOPE, NODE_TYPE, ROUTERS, WINS_SERVERS,
};
use crate::formats::dhcp::windows_xml::close_open_tags;
use crate::formats::text::fields::{is_among, number};
use crate::formats::text::lines::{ExportLine, LineIssue};
use data_encoding::BASE64;
use roxmltree::{Document, Node};
use winstorm_base::SortedMap;
use winstorm_dhcp::keys::software::DhcpSoftware;

const DHCP_OPTIONS: [(&str, u16); 5] = [
    ("winsserver", WINS_SERVERS),
    ("dnsserver", DNS_SERVERS),
    ("gateway", ROUTERS),
    ("domain", DOMAIN),
    ("defaultleasetime", LEASE),
];
const VPN_OPTIONS: [(&str, u16); 9] = [
    ("wins_server1", WINS_SERVERS),
    ("wins_server2", WINS_SERVERS),
    ("dns_server1", DNS_SERVERS),
    ("dns_server2", DNS_SERVERS),
    ("dns_server3", DNS_SERVERS),
    ("dns_server4", DNS_SERVERS),
    ("dns_domain", DOMAIN),
    ("netbios_ntype", NODE_TYPE),
    ("netbios_scope", NETBIOS_SCOPE),
];

const HARMLESS: Harmless = &[
    // IPv6, packet filters, and the firewall's own clients.
    (
        "dhcpdv6* dhcrelay6 dnsupdates* dyndnses* filter/* interfaces/* syslog* */DynDNS* \
            */Kea/ctrl_agent* */Kea/dhcp6* */unboundplus/acls* */unboundplus/advanced \
            */unboundplus/dnsbl* unbound/acls* dnsmasq/dhcp_boot dnshaper*",
        "*",
    ),
    (
        "*",
        "dhcpbackend dhcpd+ dhcpdv6+ dns*+ dyndnses+ synchronize* *_dns+ push_blockoutsidedns \
            push_register_dns",
    ),
    (
        "system",
        "dns*gw dns*host dnsallowoverride* dnslocalhost dnssearchdomain dnsserver \
            nodnsrebindcheck",
    ),
    // OPNsense writes every field of these services, even if it is not in use.
    ("OPNsense* dnsmasq/*", "*+ *+0"),
    (
        "dhcpd/*",
        "arp_table_static_entry cid custom_kea_config+ ddnsclientupdates ddnsdomain* \
            ddnsforcehostname denyunknown dhcpleaseinlocaltime disablepingcheck *dnsregpolicy+ \
            *dnsregpolicy+default dnsserver+ defaultleasetime domain+ domainsearchlist+ \
            failover_*+ filename* gateway+ hostname ignorebootp ignoreclientuids ignoreuids \
            interface_mtu item+ ldap mac mac_allow mac_deny maxleasetime netboot netmask+ \
            nextserver nonak ntpserver numberoptions+ pool+ range+ rootpath staticarp statsgraph \
            tftp* to+ uefihttpboot winsserver+",
    ),
    (
        "unbound* dnsmasq*",
        "active_interface add_mac add_subnet aliases+ cache_* custom_options+ dhcp_*+ dhcpfirst \
            dns_forward_max dnssec* domain_needed domainoverrides+ edns_buffer_size enablessl \
            forward_tls_upstream forwarding hideidentity hideversion hosts+ idx infra_* interface \
            item+ jostle_timeout local_ttl log_* msgcachesize no_hosts no_ident \
            no_private_reverse no_resolv *num_* outgoing_interface port prefetch* \
            qname-minimisation* regdhcpdomain+ rr+A ssl* strict_order strictbind strip_subnet \
            system_domain_local_zone_type tlsport unwanted_reply_threshold use_caps",
    ),
    (
        "*/unboundplus/*",
        "active_interface cacheflush dns64prefix dnssec enabled local_zone_type noreglladdr6 \
            outgoing_interface port rr stats ttl txtsupport addptr",
    ),
    (
        "dnsmasq/*",
        "authoritative client_id default_fw_rules domain_type enable_ra force fqdn hwaddr \
            lease_max local nosync reply_delay tag",
    ),
];

pub(in crate::formats) fn is_typical_of_pfsense(line: &str) -> bool {
    line.starts_with('<') && line.contains("<pfsense>")
}

pub(in crate::formats) fn is_typical_of_opnsense(line: &str) -> bool {
    line.starts_with('<') && line.contains("<opnsense>")
}

pub(in crate::formats) fn read_pfsense(text: &str, export: &mut Export) {
    read(text, export, DhcpSoftware::Pfsense);
}

pub(in crate::formats) fn read_opnsense(text: &str, export: &mut Export) {
    read(text, export, DhcpSoftware::Opnsense);
}

fn read(text: &str, export: &mut Export, software: DhcpSoftware) {
    let Some(all) = sections(text, export) else { return };
    let top = |kind| all[0].nested(&all, kind);
    let children = |kind| top(kind).flat_map(|section| &section.children).map(|&index| &all[index]);
    let system = |key| top("system").next().map_or("", |system| system.text(key));
    let mut router = Router::new(export, software, system("hostname"));
    disable_stopped_services(&all);
    let mut interfaces = SortedMap::new();
    for section in children("interfaces") {
        let words = [section.text("ipaddr"), section.text("subnet")];
        let interface = router.interface(section.line, &section.kind, &words);
        interfaces.extend(interface.map(|interface| (&*section.kind, interface)));
    }
    let shared = top("system").next().map(|system| router.options(system, &[("domain", DOMAIN)]));
    let shared = shared.unwrap_or_default();
    for section in children("dhcpd") {
        let interface = interfaces.get(&*section.kind).copied();
        read_dhcp(&mut router, &all, section, interface, &shared);
    }
    let mobile = top("ipsec").flat_map(|ipsec| ipsec.nested(&all, "client"));
    let tunnels =
        children("openvpn").filter(|section| is_among(&section.kind, "openvpn-server openvpn-csc"));
    for section in tunnels.chain(mobile) {
        read_vpn(&mut router, section);
    }
    for dnsmasq in top("dnsmasq").filter(|section| is_on(section, "enable")) {
        opnsense_dnsmasq::read(&mut router, &all, dnsmasq, &interfaces, system("domain"));
    }
    pfsense_dns::read(&mut router, &all, system("domain"));
    router.finish(text, &all, HARMLESS);
}

/// Disables the sections of everything that is switched off.
fn disable_stopped_services(all: &[Section]) {
    for section in all {
        // A service of OPNsense has its switch in `general`.
        let general = section.nested(all, "general").next().unwrap_or(section);
        let needs_flag = is_among(&section.path, "unbound dnsmasq");
        if general.text("enabled") == "0" || (needs_flag && !is_on(section, "enable")) {
            section.disable(all);
        }
    }
}

/// Reads an OpenVPN server, an OpenVPN client-specific override (`openvpn-csc`), or the settings of
/// the IPsec mobile clients (`client`).
fn read_vpn(router: &mut Router, section: &Section) {
    let mut options = router.options(section, &VPN_OPTIONS);
    let pushed = read_pushed_options(router, section);
    let (name, subnet) = match &*section.kind {
        "client" => ("ipsec", [section.text("pool_address"), section.text("pool_netbits")]),
        _ => ("openvpn", [section.text("tunnel_network"), ""]),
    };
    let subnet = network(&subnet).ok().map(|(_, subnet)| subnet);
    let origin = match &*section.kind {
        "client" => Origin::vpn(VpnKind::Ipsec, ""),
        "openvpn-csc" => Origin::vpn(VpnKind::OpenVpnClient, section.text("common_name")),
        _ => Origin { network: subnet, ..Origin::vpn(VpnKind::OpenVpn, "") },
    };
    router.record(OptionSyntax::Keyword, section.line, &origin, &options);
    router.record(OptionSyntax::Custom, section.line, &origin, &pushed);
    if let Some(more) = &pushed.wins {
        options.wins.get_or_insert_default().extend(more);
    }
    let is_for_clients = subnet.is_some()
        && section.kind != "openvpn-csc"
        && !section.text("mode").starts_with("p2p");
    if !is_on(section, "disable") && (is_for_clients || options.wins.is_some()) {
        router.add_vpn_pool(Pool {
            name,
            subnet,
            ..Pool::new(section, origin, options.or(&pushed))
        });
    }
}

/// Reads the options that the OpenVPN directives in `custom_options` push to clients.
fn read_pushed_options(router: &mut Router, section: &Section) -> OptionFacts {
    let mut custom = Section::default();
    for (line, values) in section.all("custom_options") {
        let text = values.concat();
        for directive in text.split([';', '\n']) {
            custom.push(line, openvpn::directive(directive));
        }
    }
    let pushed = openvpn::options(router, &custom);
    unread::report("", &[custom], openvpn::HARMLESS, router.export);
    pushed
}

/// Returns `true` if a flag is set. An empty element means that the flag is set.
pub(super) fn is_on(section: &Section, key: &str) -> bool {
    section.has(key) && section.text(key) != "0"
}

/// Reads the DHCP server of one interface.
fn read_dhcp(
    router: &mut Router,
    all: &[Section],
    section: &Section,
    interface: Option<Interface>,
    shared: &OptionFacts,
) {
    let own = interface.map(|(own, _)| own_options(own)).unwrap_or_default();
    let subnet = interface.map(|(_, subnet)| subnet);
    let origin = Origin { network: subnet, ..Origin::named(OriginLevel::Scope, &section.kind) };
    let options = dhcp_options(router, all, section, &origin).or(shared).or(&own);
    let hosts = section.nested(all, "staticmap").map(|host| {
        let origin = Origin::reservation(host.text("hostname"), host.text("ipaddr").parse().ok());
        (host, dhcp_options(router, all, host, &origin))
    });
    let hosts = Vec::from_iter(hosts);
    if !is_on(section, "enable") {
        // Any other element is not a server that is switched off, but an unknown section.
        if interface.is_some() || section.nested(all, "range").next().is_some() {
            section.disable(all);
        }
        if options.wins.is_some() {
            let why = "the DHCP server is disabled on this interface";
            router.export.warn(section.line, LineIssue::warning(why));
        }
        return;
    }
    let mut pool = Pool { name: &section.kind, subnet, ..Pool::new(section, origin, options) };
    for additional in section.nested(all, "pool") {
        let first =
            additional.nested(all, "range").find_map(|range| range.text("from").parse().ok());
        let origin = Origin { network: subnet, address: first, ..Origin::new(OriginLevel::Pool) };
        if dhcp_options(router, all, additional, &origin) != OptionFacts::default() {
            let why = "the options of an additional pool are not simulated";
            router.export.warn(additional.line, why.into());
        }
    }
    for part in [section].into_iter().chain(section.nested(all, "pool")) {
        for range in part.nested(all, "range").filter(|range| !range.text("from").is_empty()) {
            pool.ranges.extend(router.range(range.line, range.text("from"), range.text("to")));
        }
    }
    router.add_dhcp_pool(pool, 2);
    for (host, options) in hosts {
        if !host.text("ipaddr").is_empty() {
            router.reserve(host.line, host.text("ipaddr"), host.text("hostname"), options);
        } else if options.wins.is_some() {
            router.export.warn(host.line, "the host has WINS servers, but no fixed address".into());
        }
    }
}

fn dhcp_options(
    router: &mut Router,
    all: &[Section],
    section: &Section,
    origin: &Origin,
) -> OptionFacts {
    let mut options = OptionFacts::default();
    for item in section.nested(all, "numberoptions").flat_map(|list| list.nested(all, "item")) {
        let Ok(code) = number(item.text("number")) else { continue };
        // pfSense encodes the value in Base64, and OPNsense does not.
        let decoded = BASE64.decode(item.text("value").as_bytes()).ok();
        let value = decoded.and_then(|bytes| String::from_utf8(bytes).ok());
        let value = value.as_deref().unwrap_or(item.text("value"));
        match item.text("type") {
            "string" => router.add_hex_option(&mut options, item.line, code, value),
            _ => {
                router.add_option(&mut options, item.line, code, &Vec::from_iter(value.split(',')))
            }
        }
    }
    let keys = DHCP_OPTIONS.into_iter().filter(|(key, _)| section.text(key) != "none");
    router.record(OptionSyntax::Custom, section.line, origin, &options);
    options.or(&router.options_at(origin, section, &Vec::from_iter(keys)))
}

/// Returns one section for each element that contains elements, starting with the root. The other
/// elements are the settings. The name of a section is its UUID, if it has one.
fn sections(text: &str, export: &mut Export) -> Option<Vec<Section<'static>>> {
    let (whole, is_cut) = export.ok_or_warn(ExportLine::default(), close_open_tags(text))?;
    if is_cut {
        export.warn_on_file(TRUNCATED.into());
    }
    let line_at = |number| ExportLine { number, ..ExportLine::default() };
    let malformed = "the XML is malformed here, so the whole file was skipped";
    let document = Document::parse(&whole);
    let document =
        document.map_err(|error| export.warn(line_at(error.pos().row), malformed.into())).ok()?;
    let ends = Vec::from_iter(whole.match_indices('\n').map(|(at, _)| at));
    let line =
        |node: Node| line_at(ends.partition_point(|&end| end < node.range().start) as u32 + 1);
    let mut all = vec![Section::default()];
    let mut open = vec![(document.root_element(), 0)];
    while let Some((parent, place)) = open.pop() {
        for node in parent.children().filter(Node::is_element) {
            let name = node.tag_name().name();
            let index = all.len();
            if node.first_element_child().is_some() {
                open.push((node, index));
                all[place].children.push(index);
                let id = node.attribute("uuid").unwrap_or_default();
                all.push(Section::new(line(node), name, id).within(&all[place].path));
            } else {
                let value = node.text().map(str::trim).filter(|text| !text.is_empty());
                all[place]
                    .push(line(node), [name].into_iter().chain(value).map(String::from).collect());
            }
        }
    }
    Some(all)
}
