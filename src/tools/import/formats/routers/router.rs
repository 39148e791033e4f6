//! Turns the interfaces, address pools and static names of a router into facts.

use super::sections::Section;
use super::unread::{self, Harmless, is_not_set};
use crate::facts::{
    DhcpServerFact, Export, MachineRef, OptionFacts, OptionSyntax, Origin, ScopeFact, ScopeKind,
    ZoneFact,
};
use crate::formats::dhcp::options::values_of_hex;
use crate::formats::text::fields::{self, address};
use crate::formats::text::keywords::is_listed;
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use std::net::{IpAddr, Ipv4Addr};
use winstorm_base::{Prefix, SimDuration, SortedMap, SortedSet};
use winstorm_dhcp::keys::software::DhcpSoftware;
use winstorm_wire::is_host_address;

/// The longest prefix of a subnet with clients. Longer prefixes are links between routers.
const LAN_BITS_MAX: u8 = 29;
/// The maximum number of address ranges that are kept for one pool.
pub(super) const RANGES_MAX: usize = 256;
/// The maximum number of devices that are read from one file.
const DEVICES_MAX: usize = 200;
/// The names of loopback interfaces, whose subnets have no clients.
const LOOPBACK_NAMES: &str = "lo lo0 lo1 loopback*";

pub(super) const TRUNCATED: &str = "the configuration has no end; the file may be truncated";
pub(super) const SEPARATE_ROUTING: LineIssue =
    LineIssue::warning("VRFs and virtual domains are simulated as one routed network");
const OTHER_DNS_ENTRY: LineIssue =
    LineIssue::warning("only static A and CNAME records with a domain are imported");
pub(super) const OTHER_DNS_SERVER: LineIssue = LineIssue::warning(
    "the static DNS entries are not imported, because DHCP assigns another DNS server",
);

/// The first and last address of a range.
pub(super) type Range = (Ipv4Addr, Ipv4Addr);
/// An address of the router, and its subnet.
pub(super) type Interface = (Ipv4Addr, Prefix);

/// An address pool of a DHCP or VPN server.
#[derive(Default)]
pub(super) struct Pool<'a> {
    pub line: ExportLine<'a>,
    pub name: &'a str,
    /// The VRF or virtual domain, or an empty string.
    pub realm: &'a str,
    /// The place that defines the pool.
    pub origin: Option<Origin>,
    pub subnet: Option<Prefix>,
    pub ranges: Vec<Range>,
    pub excluded: Vec<Range>,
    pub options: OptionFacts,
}

/// The facts about one router, collected until [`Router::finish`] adds them to the export.
pub(super) struct Router<'e> {
    pub export: &'e mut Export,
    pub server: DhcpServerFact,
    pub interfaces: Vec<ScopeFact>,
    own_addresses: SortedSet<Ipv4Addr>,
    /// The realm of the first DHCP pool of each subnet.
    realms: SortedMap<Ipv4Addr, String>,
    zones: SortedMap<String, ZoneFact>,
}

impl<'a> Pool<'a> {
    pub(super) fn new(section: &'a Section, origin: Origin, options: OptionFacts) -> Pool<'a> {
        Pool {
            line: section.line,
            name: &section.name,
            origin: Some(origin),
            options,
            ..Pool::default()
        }
    }
}

impl<'e> Router<'e> {
    pub(super) fn new(export: &'e mut Export, software: DhcpSoftware, name: &str) -> Router<'e> {
        let at = export.cite_file();
        let server = MachineRef::of(name);
        let software = Some(software);
        let server = DhcpServerFact { at, server, software, ..Default::default() };
        let (interfaces, own_addresses, realms, zones) = Default::default();
        Router { export, server, interfaces, own_addresses, realms, zones }
    }

    /// Reads options from `section`. `keys` gives the DHCP option of each key. The servers of
    /// several settings add up, and 0.0.0.0 means that the setting is not used.
    pub(super) fn options(&mut self, section: &Section, keys: &[(&str, u16)]) -> OptionFacts {
        let mut options = OptionFacts::default();
        for &(key, code) in keys {
            for (line, mut values) in section.all(key) {
                values.retain(|value| *value != "0" && !is_not_set(value));
                if !values.is_empty() {
                    self.add_option(&mut options, line, code, &values);
                }
            }
        }
        options
    }

    /// Like [`Router::options`], and records that the options are set at `origin`.
    pub(super) fn options_at(
        &mut self,
        origin: &Origin,
        section: &Section,
        keys: &[(&str, u16)],
    ) -> OptionFacts {
        let options = self.options(section, keys);
        self.record(OptionSyntax::Keyword, section.line, origin, &options);
        options
    }

    /// Records that the statement or block on `line` sets `options` at `origin`.
    pub(super) fn record(
        &mut self,
        syntax: OptionSyntax,
        line: ExportLine,
        origin: &Origin,
        options: &OptionFacts,
    ) {
        self.server.record_as(syntax, self.export.cite(line), origin, options);
    }

    /// Sets the DHCP option `code`, or appends `values` to it if it is a list of servers.
    pub(super) fn add_option(
        &mut self,
        options: &mut OptionFacts,
        line: ExportLine,
        code: u16,
        values: &[&str],
    ) {
        let mut new = OptionFacts::default();
        self.export.ok_or_warn(line, new.set("", code, values));
        options.append(new);
    }

    /// Like [`Router::add_option`], for a value in hexadecimal, such as `0a09.0001` or `0x08`.
    pub(super) fn add_hex_option(
        &mut self,
        options: &mut OptionFacts,
        line: ExportLine,
        code: u16,
        hex: &str,
    ) {
        let values = values_of_hex(code, hex).unwrap_or_else(|_| vec![hex.into()]);
        self.add_option(options, line, code, &Vec::from_iter(values.iter().map(String::as_str)));
    }

    /// Records an interface address, given as `ADDRESS MASK` or `ADDRESS/BITS`. Returns `None` for
    /// a dynamic address, for a loopback interface, and for a subnet that has no room for clients.
    pub(super) fn interface(
        &mut self,
        line: ExportLine,
        name: &str,
        words: &[&str],
    ) -> Option<Interface> {
        let (own, subnet) = network(words).ok().filter(|&(own, _)| is_host_address(own))?;
        self.own_addresses.insert(own);
        if subnet.bits() > LAN_BITS_MAX || own.is_loopback() || is_listed(&[name], LOOPBACK_NAMES) {
            return None;
        }
        let mut scope = ScopeFact::new(self.export.cite(line), subnet);
        (scope.name, scope.active, scope.options) = (Some(name.into()), false, own_options(own));
        self.interfaces.push(scope);
        Some((own, subnet))
    }

    /// Parses a range, and reports it if it is invalid. An empty `last` means a single address.
    pub(super) fn range(&mut self, line: ExportLine, first: &str, last: &str) -> Option<Range> {
        self.export.ok_or_warn(line, range(first, last))
    }

    /// Adds a pool of the DHCP server. `lease` is the vendor's default lease time in hours.
    pub(super) fn add_dhcp_pool(&mut self, mut pool: Pool, lease: u64) {
        pool.options.lease.get_or_insert(SimDuration::from_secs(lease * 3600));
        if pool.subnet.is_none() && !pool.ranges.is_empty() {
            pool.subnet = enclosing_subnet(&pool.ranges);
            let why =
                "no subnet mask is given; assumed /24, or a shorter prefix if the range needs it";
            self.export.warn(pool.line, LineIssue::guessed(why));
        }
        let Some(subnet) = pool.subnet else { return self.add_scope(pool, ScopeKind::Unplaced) };
        let first = self.realms.entry(subnet.network()).or_insert(pool.realm.into());
        let kind = if first == pool.realm { ScopeKind::Lan } else { ScopeKind::Isolated };
        self.add_scope(pool, kind);
    }

    /// Adds a pool of VPN or dial-in clients. Its subnet follows from its ranges if it is not given.
    pub(super) fn add_vpn_pool(&mut self, mut pool: Pool) {
        pool.subnet = pool.subnet.or(enclosing_subnet(&pool.ranges));
        let name = format!("vpn {}", pool.name);
        let kind = if pool.subnet.is_some() { ScopeKind::Isolated } else { ScopeKind::Unplaced };
        self.add_scope(Pool { name: &name, ..pool }, kind);
    }

    /// Adds a scope. A pool without ranges leases its whole subnet.
    pub(super) fn add_scope(&mut self, pool: Pool, kind: ScopeKind) {
        let subnet = pool.subnet.unwrap_or_else(unplaced_subnet);
        let added = self.server.add_scope(self.export.cite(pool.line), subnet);
        let Some(scope) = self.export.ok_or_warn(pool.line, added) else { return };
        let (lowest, highest) = hosts_of(subnet);
        let within = |ranges: &[Range]| {
            let clamped =
                ranges.iter().map(|&(first, last)| (first.max(lowest), last.min(highest)));
            Vec::from_iter(clamped.filter(|(first, last)| first <= last))
        };
        (scope.ranges, scope.excluded) = (within(&pool.ranges), within(&pool.excluded));
        if scope.ranges.is_empty() {
            scope.ranges.push((lowest, highest));
        }
        scope.name = Some(pool.name.to_string()).filter(|name| !name.is_empty());
        scope.origin = pool.origin;
        (scope.kind, scope.options) = (kind, pool.options);
    }

    pub(super) fn reserve(&mut self, line: ExportLine, at: &str, name: &str, options: OptionFacts) {
        if let Some(reserved) = self.export.ok_or_warn(line, address(at)) {
            *self.server.reserve(self.export.cite(line), reserved, name) = options;
        }
    }

    /// Adds a static A record of the router's DNS server. Other types of records are reported.
    pub(super) fn add_dns_record(&mut self, line: ExportLine, name: &str, data: &str) {
        let at = self.export.cite(line);
        let outcome = match data.parse::<IpAddr>() {
            Ok(IpAddr::V4(host)) if is_host_address(host) && !host.is_loopback() => {
                self.zone_of(line, name).map(|(label, zone)| zone.addresses.push((at, label, host)))
            }
            Ok(_) => Err(LineIssue::left_out("the name has no IPv4 host address")),
            Err(_) => Err(OTHER_DNS_ENTRY),
        };
        self.export.ok_or_warn(line, outcome);
    }

    /// Adds a static CNAME record of the router's DNS server.
    pub(super) fn add_dns_alias(&mut self, line: ExportLine, name: &str, target: &str) {
        let at = self.export.cite(line);
        let outcome = fields::dns_name(target).and_then(|target| {
            self.zone_of(line, name).map(|(label, zone)| zone.aliases.push((at, label, target)))
        });
        self.export.ok_or_warn(line, outcome);
    }

    /// Returns the first label of `name` and the zone of the rest, which is added if necessary.
    fn zone_of(&mut self, line: ExportLine, name: &str) -> LineResult<(String, &mut ZoneFact)> {
        let name = fields::dns_name(name).unwrap_or_default();
        let (label, zone) = name.split_once('.').ok_or(OTHER_DNS_ENTRY)?;
        let at = self.export.cite(line);
        let new = || ZoneFact { at, name: zone.into(), ..Default::default() };
        Ok((label.into(), self.zones.entry(zone.into()).or_insert_with(new)))
    }

    /// Reports the servers to which the setting `key` makes the router forward DNS queries.
    pub(super) fn report_forwarders(&mut self, section: &Section, key: &str) {
        for (line, mut servers) in section.all(key) {
            servers.retain(|server| !is_not_set(server));
            self.export.warn(line, LineIssue::of_forwarders(&servers));
        }
    }

    /// Adds the facts to the export, and reports the lines of `text` that were not read.
    pub(super) fn finish(mut self, text: &str, sections: &[Section], harmless: Harmless) {
        unread::report(text, sections, harmless, self.export);
        if is_first_dns_server(&self.server, &self.own_addresses) {
            self.export.zones.extend(self.zones.into_values());
        } else if !self.zones.is_empty() {
            self.export.warn_on_file(OTHER_DNS_SERVER);
        }
        self.interfaces.retain(|interface| !self.realms.contains_key(&interface.subnet.network()));
        self.server.scopes.extend(self.interfaces);
        self.export.dhcp.push(self.server);
    }
}

/// Returns `true` unless a scope of `server` assigns a first DNS server other than the router.
///
/// The scenario has one set of DNS data, so the router's entries must not help clients that never
/// query the router.
pub(super) fn is_first_dns_server(server: &DhcpServerFact, own: &SortedSet<Ipv4Addr>) -> bool {
    let leased = server.scopes.iter().filter(|scope| scope.kind == ScopeKind::Lan);
    leased.filter_map(|scope| scope.options.dns.as_ref()?.first()).all(|first| own.contains(first))
}

/// Appends `domain` to `name`, unless the name has a domain already.
pub(super) fn qualified(name: &str, domain: &str) -> String {
    if name.contains('.') { name.into() } else { format!("{name}.{domain}") }
}

/// Calls `read` for each device in `text`, which may be the concatenation of several
/// configurations. `is_first` recognizes a line that occurs once, before a device's settings.
pub(super) fn each_device(
    text: &str,
    export: &mut Export,
    is_first: fn(&str) -> bool,
    read: impl Fn(&str, &mut Export),
) {
    let mut part = String::new();
    let mut has_first = false;
    let mut count = 1;
    for (number, line) in text.split_inclusive('\n').enumerate() {
        if is_first(line.trim_start_matches('\u{FEFF}')) && std::mem::replace(&mut has_first, true)
        {
            if count == DEVICES_MAX {
                export.warn_on_file("the file describes too many devices; split it".into());
                break;
            }
            read(&part, export);
            // Empty lines take the place of the earlier devices, which preserves line numbers.
            (part, count) = ("\n".repeat(number), count + 1);
        }
        part += line;
    }
    read(&part, export);
}

/// Returns the options of a router that names itself as gateway and DNS server.
pub(super) fn own_options(own: Ipv4Addr) -> OptionFacts {
    OptionFacts { router: Some(own), dns: Some(vec![own]), ..Default::default() }
}

/// Parses `ADDRESS MASK`, `ADDRESS /BITS` or `ADDRESS/BITS`.
pub(super) fn network(words: &[&str]) -> LineResult<Interface> {
    let word = |index: usize| words.get(index).copied().unwrap_or_default();
    let (within, mask) = word(0).split_once('/').unwrap_or((word(0), word(1)));
    let within = address(within)?;
    Ok((within, fields::subnet(within, mask.trim_start_matches('/'))?))
}

/// Parses the ends of a range. If `last` is empty, `first` may be `FIRST-LAST`, a subnet or a
/// single address.
pub(super) fn range(first: &str, last: &str) -> LineResult<Range> {
    if let Ok((_, subnet)) = network(&[first]) {
        return Ok(hosts_of(subnet));
    }
    let (first, last) = first.split_once('-').unwrap_or((first, last));
    let first = address(first.trim_end_matches("/32"))?;
    let last = if last.is_empty() { first } else { address(last)? };
    Ok((first.min(last), first.max(last)))
}

/// Returns the subnet of the scopes of the kind [`ScopeKind::Unplaced`].
pub(super) fn unplaced_subnet() -> Prefix {
    Prefix::new(Ipv4Addr::new(198, 19, 0, 0), 16).expect("the prefix is valid")
}

pub(super) fn hosts_of(subnet: Prefix) -> Range {
    let (network, broadcast) = (subnet.network().to_bits(), subnet.broadcast().to_bits());
    (Ipv4Addr::from_bits(network + 1), Ipv4Addr::from_bits(broadcast - 1))
}

/// Returns the smallest subnet of at least 256 addresses that contains the first of `ranges`.
fn enclosing_subnet(ranges: &[Range]) -> Option<Prefix> {
    let (first, last) = *ranges.first()?;
    Prefix::new(first, (first.to_bits() ^ last.to_bits()).leading_zeros().min(24) as u8)
}
