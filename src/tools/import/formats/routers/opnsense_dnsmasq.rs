//! Reads the DHCP settings of dnsmasq in the `config.xml` of OPNsense.
//!
//! Source: "Dnsmasq DNS & DHCP" in the OPNsense manual.

use super::pfsense_dns::items_of;
use super::router::{Interface, Pool, Router, network, own_options};
use super::sections::Section;
use crate::facts::{OptionFacts, OptionSyntax, Origin, OriginLevel};
use crate::formats::dhcp::options::{DOMAIN, LEASE};
use crate::formats::text::fields::{address, dns_name, number};
use crate::formats::text::lines::LineIssue;
use winstorm_base::{SimDuration, SortedMap, SortedSet, sorted_by_key};

/// The default lease time in hours.
const LEASE_HOURS: u64 = 24;

/// The facts about a client that select its options.
struct Client<'s> {
    interface_name: &'s str,
    interface: Option<Interface>,
    /// The UUIDs of the tags that the client's range and host entry set.
    tags: Vec<&'s str>,
}

/// The `dhcp_options` elements. One that applies to no client stays unread, and is reported.
struct Options<'s> {
    /// The elements, weakest first.
    entries: Vec<&'s Section<'s>>,
    /// The name of each tag, by UUID.
    tag_names: SortedMap<&'s str, &'s str>,
    /// The indices of the entries whose origin has been recorded.
    recorded: SortedSet<usize>,
}

/// Reads the ranges and hosts of the element `dnsmasq`. `domain` is the firewall's own domain.
pub(super) fn read(
    router: &mut Router,
    all: &[Section],
    dnsmasq: &Section,
    interfaces: &SortedMap<&str, Interface>,
    domain: &str,
) {
    let mut shared = OptionFacts { domain: dns_name(domain).ok(), ..OptionFacts::default() };
    let mut without_dhcp = Vec::new();
    for general in dnsmasq.nested(all, "dhcp") {
        shared = router.options(general, &[("domain", DOMAIN)]).or(&shared);
        without_dhcp = items_of(general, "no_interface");
    }
    let mut options = Options::new(all, dnsmasq);
    let mut pools: Vec<(Pool, Client)> = Vec::new();
    for section in dnsmasq.nested(all, "dhcp_ranges") {
        let name = section.text("interface");
        let start = section.text("start_addr");
        let is_ipv6 = start.contains(':');
        if is_ipv6 || without_dhcp.contains(&name) {
            section.disable(all);
            continue;
        }
        let Some(range) = router.range(section.line, start, section.text("end_addr")) else {
            continue;
        };
        // dnsmasq selects a range by the subnet of the interface on which a request arrives.
        let attached = interfaces.iter().find(|(_, (_, subnet))| subnet.contains(range.0));
        let (name, interface) =
            attached.map_or((name, None), |(name, found)| (*name, Some(*found)));
        let client = Client { interface_name: name, interface, tags: items_of(section, "set_tag") };
        // Strongest first: explicit options, the range's settings, the server's, the defaults.
        let mut own = options.of_client(router, &client, &[]).or(&lease(router, section));
        own = own.or(&router.options(section, &[("domain", DOMAIN)])).or(&shared);
        own = own.or(&interface.map(|(address, _)| own_options(address)).unwrap_or_default());
        let given = network(&[start, section.text("subnet_mask")]).ok();
        let subnet = given.or(interface).map(|(_, subnet)| subnet);
        let earlier = pools.iter_mut().find(|(pool, _)| subnet.is_some() && pool.subnet == subnet);
        if let Some((pool, _)) = earlier {
            pool.ranges.push(range);
            if pool.options != own {
                let why = "the range is simulated with the options of its subnet's first range";
                router.export.warn(section.line, LineIssue::warning(why));
            }
        } else {
            let pool = Pool::new(section, client.scope(), own);
            pools.push((Pool { name, subnet, ranges: vec![range], ..pool }, client));
        }
    }
    for host in dnsmasq.nested(all, "hosts") {
        read_host(router, host, &pools, &mut options);
    }
    for (pool, _) in pools {
        router.add_dhcp_pool(pool, LEASE_HOURS);
    }
}

/// Reserves the addresses of a host entry, with the options that its tags select.
fn read_host(router: &mut Router, host: &Section, pools: &[(Pool, Client)], options: &mut Options) {
    // An entry that identifies no client is only a DNS record.
    if host.text("hwaddr").is_empty() && host.text("client_id").is_empty() {
        return;
    }
    for text in items_of(host, "ip") {
        let Ok(reserved) = address(text) else { continue };
        let mut own = lease(router, host);
        let is_home = |pool: &Pool| pool.subnet.is_some_and(|subnet| subnet.contains(reserved));
        if let Some((_, client)) = pools.iter().find(|(pool, _)| is_home(pool))
            && !host.text("set_tag").is_empty()
        {
            own = options.of_client(router, client, &items_of(host, "set_tag")).or(&own);
        }
        router.reserve(host.line, text, host.text("host"), own);
    }
}

/// Reads the lease time of a range or a host, where 0 means infinite.
fn lease(router: &mut Router, section: &Section) -> OptionFacts {
    match section.text("lease_time") {
        "0" => OptionFacts { lease: Some(SimDuration::MAX), ..OptionFacts::default() },
        _ => router.options(section, &[("lease_time", LEASE)]),
    }
}

impl Client<'_> {
    fn scope(&self) -> Origin {
        let network = self.interface.map(|(_, subnet)| subnet);
        Origin { network, ..Origin::named(OriginLevel::Scope, self.interface_name) }
    }
}

impl<'s> Options<'s> {
    fn new(all: &'s [Section<'s>], dnsmasq: &'s Section<'s>) -> Options<'s> {
        let mut entries = Vec::new();
        for entry in dnsmasq.nested(all, "dhcp_options") {
            if !entry.text("option6").is_empty() {
                entry.disable(all);
            } else if matches!(entry.text("type"), "" | "set") {
                entries.push(entry);
            }
        }
        // In dnsmasq, the interface outranks the tag of a range, which outranks no tag.
        let entries =
            sorted_by_key(entries, |entry| match (entry.text("interface"), entry.text("tag")) {
                ("", "") => 0,
                (_, "") => 2,
                _ => 1,
            });
        let tags = dnsmasq.nested(all, "dhcp_tags").map(|tag| (&*tag.name, tag.text("tag")));
        Options { entries, tag_names: tags.collect(), recorded: SortedSet::new() }
    }

    /// Returns the options of `client`. With `host_tags`, returns only those that need one of them.
    fn of_client(
        &mut self,
        router: &mut Router,
        client: &Client,
        host_tags: &[&str],
    ) -> OptionFacts {
        let mut options = OptionFacts::default();
        let own = client.interface.map(|(address, _)| address.to_string());
        for (index, entry) in self.entries.iter().enumerate() {
            let interface = entry.text("interface");
            let tags = items_of(entry, "tag");
            let applies = (interface.is_empty() || interface == client.interface_name)
                && tags.iter().all(|tag| client.tags.contains(tag) || host_tags.contains(tag))
                && (host_tags.is_empty() || tags.iter().any(|tag| host_tags.contains(tag)));
            if !applies {
                continue;
            }
            let Some(code) = router.export.ok_or_warn(entry.line, number(entry.text("option")))
            else {
                continue;
            };
            let mut values = items_of(entry, "value");
            // In dnsmasq, 0.0.0.0 stands for the server's own address.
            for value in values.iter_mut().filter(|value| **value == "0.0.0.0") {
                match &own {
                    Some(own) => *value = own,
                    None => router.export.warn(entry.line, LineIssue::UNSUPPORTED),
                }
            }
            let mut new = OptionFacts::default();
            router.add_option(&mut new, entry.line, code, &values);
            if self.recorded.insert(index) {
                let origin = self.origin(client, interface, &tags);
                router.record(OptionSyntax::Keyword, entry.line, &origin, &new);
            }
            options = new.or(&options);
        }
        options
    }

    /// Returns the place of an entry that applies to `client` through `interface` and `tags`.
    fn origin(&self, client: &Client, interface: &str, tags: &[&str]) -> Origin {
        let names = tags.iter().filter_map(|tag| self.tag_names.get(tag).copied());
        match (interface, tags) {
            ("", []) => Origin::new(OriginLevel::Server),
            (_, []) => client.scope(),
            _ => Origin::named(OriginLevel::Class, &Vec::from_iter(names).join(",")),
        }
    }
}
