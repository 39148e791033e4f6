//! Reads the local names of the DNS servers of pfSense and OPNsense, which are Unbound and dnsmasq.

use super::pfsense::is_on;
use super::router::{RANGES_MAX, Router, qualified};
use super::sections::{Section, by_name};
use crate::formats::text::fields::is_among;
use crate::formats::text::lines::LineIssue;

/// The paths of the sections that hold the general settings of a DNS server.
const SERVERS: &str = "unbound dnsmasq OPNsense/unboundplus/general";

/// Reads the host overrides, their aliases and the registered static mappings. `domain` is the
/// firewall's own domain.
pub(super) fn read(router: &mut Router, all: &[Section], domain: &str) {
    for host in enabled(all, "unbound/hosts dnsmasq/hosts") {
        read_host_override(router, all, host, domain);
    }
    read_opnsense_overrides(router, all);
    let mut registers_mappings = false;
    for server in enabled(all, SERVERS) {
        let uses_resolv_conf = server.kind == "dnsmasq" && !is_on(server, "no_resolv");
        if is_on(server, "forwarding") || uses_resolv_conf {
            for system in all[0].nested(all, "system") {
                router.report_forwarders(system, "dnsserver");
            }
        }
        registers_mappings |= is_on(server, "regdhcpstatic");
        if is_on(server, "regdhcp") {
            for (line, _) in server.all("regdhcp") {
                router.export.warn(line, LineIssue::DNS_UPDATES);
            }
        }
    }
    if registers_mappings {
        register_static_mappings(router, all, domain);
    }
}

/// Returns the sections at the space-separated `paths` that are not disabled.
fn enabled<'s, 'a>(
    all: &'s [Section<'a>],
    paths: &'static str,
) -> impl Iterator<Item = &'s Section<'a>> + Clone {
    all.iter().filter(move |section| is_among(&section.path, paths) && !section.is_disabled.get())
}

/// Reads a host override that contains its aliases.
fn read_host_override(router: &mut Router, all: &[Section], host: &Section, domain: &str) {
    let name = full_name(host, "host", domain);
    let items = host.nested(all, "aliases").flat_map(|list| list.nested(all, "item"));
    let mut names = Vec::from_iter(items.filter_map(|item| full_name(item, "host", domain)));
    names.extend(items_of(host, "aliases").into_iter().map(String::from).chain(name.clone()));
    for address in items_of(host, "ip") {
        for name in &names {
            router.add_dns_record(host.line, name, address);
        }
    }
    if let Some(target) = &name {
        for alias in items_of(host, "cnames") {
            router.add_dns_alias(host.line, alias, target);
        }
    }
}

/// Reads the overrides of OPNsense's Unbound, where an alias refers to its host by UUID.
fn read_opnsense_overrides(router: &mut Router, all: &[Section]) {
    let hosts = enabled(all, "OPNsense/unboundplus/hosts/host");
    let by_id = by_name(hosts.clone());
    for entry in hosts.chain(enabled(all, "OPNsense/unboundplus/aliases/alias")) {
        let host = if entry.kind == "alias" { by_id.get(entry.text("host")) } else { Some(&entry) };
        let Some(host) = host else { continue };
        let name = full_name(entry, "hostname", host.text("domain")).unwrap_or_default();
        router.add_dns_record(entry.line, &name, host.text("server"));
    }
}

/// Adds a DNS record for each static DHCP mapping that has a name and an address.
fn register_static_mappings(router: &mut Router, all: &[Section], domain: &str) {
    let pools = enabled(all, "dhcpd").flat_map(|dhcpd| &dhcpd.children).map(|&index| &all[index]);
    for pool in pools.filter(|pool| !pool.is_disabled.get()) {
        let domain = pool.list("domain").pop().unwrap_or(domain);
        for host in pool.nested(all, "staticmap").filter(|host| !host.text("ipaddr").is_empty()) {
            if let Some(name) = full_name(host, "hostname", domain) {
                router.add_dns_record(host.line, &name, host.text("ipaddr"));
            }
        }
    }
}

/// Returns the items of a setting whose value is a list with commas.
pub(super) fn items_of<'s>(section: &'s Section, key: &str) -> Vec<&'s str> {
    section.text(key).split_terminator(',').map(str::trim).take(RANGES_MAX).collect()
}

/// Joins the label in the setting `key` and the entry's domain, for which `default` may stand.
fn full_name(entry: &Section, key: &str, default: &str) -> Option<String> {
    match (entry.text(key), entry.text("domain")) {
        ("", "") => None,
        ("", domain) => Some(domain.into()),
        (label, "") => Some(qualified(label, default)),
        (label, domain) => Some(format!("{label}.{domain}")),
    }
}
