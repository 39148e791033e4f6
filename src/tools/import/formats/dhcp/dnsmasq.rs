//! Parses `dnsmasq.conf` (dnsmasq(8)).
//!
//! Ranges, hosts and tests of the client set tags, and options refer to them in any order, so
//! options are processed last. An option that matches without the tag of the client's range is the
//! strongest, followed by one that needs that tag, and by one without tags. Among equals, the later
//! line wins.
//!
//! [`read`] works in four steps, whose order matters:
//!
//! 1. It parses the settings that set tags, and defers those that test tags.
//! 2. It assigns interfaces, whose names are tags too. No tag may be tested before this step,
//!    because [`DnsmasqConf::tag`] caches the conditions of a tag on first use.
//! 3. It applies the `tag-if` lines in file order, and then the other deferred settings.
//! 4. It evaluates the rules. The result shows whether clients use this server for DNS.

use super::options as code;
use super::policy::{ALWAYS, Condition, ConditionId, Layer, Policy, Pool, Rule, Setting};
use crate::facts::{
    ClientFact, DhcpServerFact, Export, MachineRef, OptionFacts, OptionSyntax, Origin, OriginLevel,
};
use crate::formats::dns::dnsmasq_dns::LocalNames;
use crate::formats::text::fields;
use crate::formats::text::fields::{address, is_among, starts_with_any};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use winstorm_base::{Prefix, SortedMap, SortedSet};
use winstorm_dhcp::keys::software::DhcpSoftware;

/// The address that means "the host running dnsmasq" in option values.
const THIS_MACHINE: &str = "0.0.0.0";
/// The maximum number of `domain` settings that apply to a range of addresses.
const DOMAINS_MAX: usize = 1_000;
/// The settings that do not affect the resolution of the site's names.
const HARMLESS: &str = "add-cpe-id add-mac add-subnet all-servers auth-peer auth-sec-servers \
    auth-soa bind-dynamic bind-interfaces bogus-nxdomain bogus-priv bootp-dynamic caa-record \
    cache-rr cache-size clear-on-reload connmark-* conntrack dhcp-authoritative dhcp-boot \
    dhcp-broadcast dhcp-client-update dhcp-duid dhcp-fqdn dhcp-ignore-clid dhcp-lease-max \
    dhcp-leasefile dhcp-no-override dhcp-pxe-vendor dhcp-rapid-commit dhcp-reply-delay \
    dhcp-scriptuser dhcp-sequential-ip dns-forward-max dns-loop-detect dnssec* domain-needed \
    dumpfile dumpmask edns-packet-max enable-dbus enable-ra enable-tftp enable-ubus expand-hosts \
    fast-dns-retry filter-AAAA group ipset keep-in-foreground leasefile-ro local+*/ local-service \
    localise-queries localmx log-* max-port max-tcp-connections min-port mx-host mx-target \
    naptr-record nftset no-daemon no-dhcpv6-interface no-hosts no-ident no-negcache no-ping \
    no-poll no-resolv no-round-robin pid-file port-limit proxy-dnssec ptr-record pxe-* query-port \
    quiet-* ra-param rebind-*-ok resolv-file script-arp script-on-renewal selfmx stop-dns-rebind \
    strict-order strip-mac strip-subnet tftp-* trust-anchor *-ttl txt-record use-stale-cache \
    user";
/// The settings that set a tag by a test whose outcome the file does not show.
const CLIENT_TESTS: &str = "dhcp-userclass dhcp-mac dhcp-match dhcp-name-match dhcp-circuitid \
    dhcp-remoteid dhcp-subscrid";
/// The settings that test tags, which a later line may set.
const DEFERRED: &str = "tag-if dhcp-ignore dhcp-option dhcp-option-force";
/// The prefix length that is assumed for a range without a mask, if the range fits.
const ASSUMED_PREFIX_BITS: u32 = 24;
/// The lease time of a range that states none.
const DEFAULT_LEASE: &str = "1h";

/// A line of the form `key=part,part,...`.
struct ConfLine<'a> {
    line: ExportLine<'a>,
    key: &'a str,
    parts: Vec<&'a str>,
}

impl<'a> ConfLine<'a> {
    fn parse(line: ExportLine<'a>) -> Self {
        // A comment needs a space before it, because `#` also negates a tag in old versions.
        let comment = [" #", "\t#"].iter().filter_map(|start| line.text.find(start)).min();
        let setting = &line.text[..comment.unwrap_or(line.text.len())];
        let (key, value) = setting.split_once('=').unwrap_or((setting, ""));
        let parts = value.split(',').map(|part| part.trim().trim_matches('"'));
        ConfLine { line, key: key.trim(), parts: parts.filter(|part| !part.is_empty()).collect() }
    }
}

/// The conditions under which a client has a tag, or matches a list of tags.
#[derive(Copy, Clone)]
struct TagConditions {
    /// Disregards the tag that the client's range sets.
    without_range: ConditionId,
    with_range: ConditionId,
}

/// The rules for options by precedence, weakest first.
#[derive(Default)]
struct Levels {
    untagged: Vec<Rule>,
    /// The rules that may depend on the tag of the client's range.
    with_range: Vec<Rule>,
    /// The rules that also match without that tag.
    without_range: Vec<Rule>,
}

/// A `domain` setting.
struct Domain {
    /// The addresses to which the domain is limited.
    limit: Option<RangeInclusive<Ipv4Addr>>,
    name: String,
    rule: Rule,
}

/// A range, and the condition for receiving an address from it.
#[derive(Copy, Clone)]
struct GuardedRange<'r> {
    range: &'r Range<'r>,
    admits: ConditionId,
}

/// A `dhcp-range` setting.
struct Range<'a> {
    /// The index into the server's scopes.
    scope: usize,
    /// The leased addresses, or `None` for a range that serves only reserved hosts.
    leased: Option<RangeInclusive<Ipv4Addr>>,
    /// The tag that the range sets, in the form of [`range_tag`], or an empty string.
    sets: String,
    /// The tags that a client must have.
    needs: Vec<&'a str>,
    interface: Option<&'a str>,
    lease: Rule,
}

/// A `dhcp-host` setting with an address.
struct Host<'a> {
    /// The index into the server's reservations.
    reservation: usize,
    address: Ipv4Addr,
    line: ExportLine<'a>,
    name: Option<&'a str>,
    tags: Vec<&'a str>,
    lease: Option<Rule>,
}

/// The options of each of the server's scopes, and of each [`Host`].
struct EvaluatedOptions {
    scopes: Vec<OptionFacts>,
    hosts: Vec<OptionFacts>,
}

#[derive(Default)]
struct DnsmasqConf<'a> {
    server: DhcpServerFact,
    policy: Policy<'a>,
    ranges: Vec<Range<'a>>,
    hosts: Vec<Host<'a>>,
    /// The tags that the file defines, each with the tests of the client that set it.
    setters: SortedMap<&'a str, SortedSet<ConditionId>>,
    /// The conditions of the tags that were tested so far. They miss later changes to `setters`.
    tags: SortedMap<&'a str, TagConditions>,
    /// The tags that select exactly one scope, each with that scope.
    scope_tags: SortedMap<String, Origin>,
    /// The DNS domains in file order.
    domains: Vec<Domain>,
    listen_addresses: Vec<(ExportLine<'a>, Ipv4Addr)>,
    interfaces: SortedSet<&'a str>,
    /// The interfaces without DHCP service.
    silent: SortedMap<&'a str, ExportLine<'a>>,
    has_no_dns: bool,
    names: LocalNames<'a>,
}

pub(crate) fn is_typical(line: &str) -> bool {
    let first = ["dhcp-range", "dhcp-option", "dhcp-host", "host-record=", "address=/", "cname="];
    starts_with_any(line, &first) && line.contains('=')
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let server = DhcpServerFact::of_file(export, DhcpSoftware::Dnsmasq);
    let mut conf = DnsmasqConf { server, ..Default::default() };
    let mut deferred = Vec::new();
    export.each_line(text, &['#'], |line, export| {
        let setting = ConfLine::parse(line);
        if !is_among(setting.key, DEFERRED) {
            return conf.setting(line, setting.key, &setting.parts, export);
        }
        deferred.push(setting);
        Ok(())
    });

    conf.assign_interfaces(export);
    conf.name_scopes();
    let local = conf.own_address(export);

    let mut levels = Levels::default();
    // By default dnsmasq offers itself as the DNS server. Any option overrides this first rule.
    if !conf.has_no_dns {
        let dns = OptionFacts { dns: Some(vec![local]), ..OptionFacts::default() };
        let dns = Setting::Option(code::DNS_SERVERS, dns);
        levels.untagged.push(conf.policy.rule(ExportLine::default(), ALWAYS, dns));
    }
    let mut ignored = Vec::new();
    let tag_ifs_first = winstorm_base::sorted_by_key(deferred, |setting| setting.key != "tag-if");
    for ConfLine { line, key, parts } in tag_ifs_first {
        match key {
            "tag-if" => conf.tag_if(&parts),
            "dhcp-ignore" => ignored.push(conf.all_tags(&parts).without_range),
            _ => _ = export.ok_or_warn(line, conf.option(line, &parts, local, &mut levels, export)),
        }
    }

    conf.evaluate(&levels, ignored, export);
    let is_queried = conf.is_queried(local);
    if is_queried {
        conf.name_hosts();
    }
    conf.names.finish(is_queried, export);
    conf.policy.report(&mut conf.server, export);
    export.dhcp.push(conf.server);
}

/// Returns the name of a dnsmasq tag without its `set:` or `tag:` prefix, or the `net:` prefix of
/// old versions. For example, `set:hall` gives `hall`.
fn tag(part: &str) -> &str {
    ["set:", "tag:", "net:"].iter().find_map(|prefix| part.strip_prefix(prefix)).unwrap_or(part)
}

/// Returns the form that the tag `name` has when a range sets it. The leading space tells it from
/// the same tag set by a host or a test, which gives options a higher precedence.
fn range_tag(name: &str) -> String {
    format!(" {name}")
}

fn is_lease(part: &str) -> bool {
    part == "infinite" || fields::duration(part).is_ok()
}

/// Normalizes the values of the option `code`. `local` replaces [`THIS_MACHINE`].
fn option_values(code: u16, given: &[&str], local: Ipv4Addr) -> LineResult<Vec<String>> {
    if let [hex] = given
        && hex.contains(':')
        && code::DNSMASQ_NAMES.iter().any(|&(_, known)| known == code)
    {
        return code::values_of_hex(code, hex);
    }
    // A number may end in a letter that gives its width.
    let values = given.iter().map(|&value| match value.strip_suffix(['i', 's', 'b']) {
        Some(digits) if digits.parse::<u32>().is_ok() => digits.to_string(),
        _ if value == THIS_MACHINE => local.to_string(),
        _ => value.to_string(),
    });
    Ok(values.collect())
}

impl<'a> DnsmasqConf<'a> {
    /// Parses a setting that is not among [`DEFERRED`].
    fn setting(
        &mut self,
        line: ExportLine<'a>,
        key: &str,
        parts: &[&'a str],
        export: &Export,
    ) -> LineResult {
        let is_foreign = |c: char| !c.is_ascii_alphanumeric() && c != '-';
        match (key, parts) {
            ("dhcp-range", _) if parts.iter().any(|part| part.contains("::")) => {
                return Err(LineIssue::IRRELEVANT);
            }
            ("dhcp-range", _) => self.range(line, parts, export)?,
            ("dhcp-host", _) => self.host(line, parts, export)?,
            ("dhcp-vendorclass", [set, class])
            | ("dhcp-match", [set, "60" | "option:vendor-class", class]) => {
                let test = self.policy.add(Condition::VendorContains(class.to_string()));
                self.setters.entry(tag(set)).or_default().insert(test);
            }
            (_, [set, ..]) if is_among(key, CLIENT_TESTS) => {
                self.setters.entry(tag(set)).or_default().insert(self.policy.unknown(tag(set)));
            }
            ("domain", [name, limits @ ..]) => self.domain(line, name, limits)?,
            ("listen-address", _) => {
                for local in parts.iter().filter_map(|part| address(part).ok()) {
                    if !local.is_loopback() && !local.is_unspecified() {
                        self.listen_addresses.push((line, local));
                    }
                }
            }
            ("interface", _) => self.interfaces.extend(parts),
            ("no-dhcp-interface" | "no-dhcpv4-interface" | "except-interface", _) => {
                for &name in parts {
                    if name != "lo" {
                        self.silent.insert(name, line);
                    }
                }
            }
            ("port", [port]) => self.has_no_dns = *port != "53",
            ("address" | "host-record" | "cname", _) => self.names.setting(line, key, parts)?,
            ("local-ttl", [ttl]) => self.names.local_ttl = fields::duration(ttl)?,
            ("dhcp-ttl", [ttl]) => self.names.dhcp_ttl = Some(fields::duration(ttl)?),
            ("shared-network", _) => return Err(code::SHARED_NETWORK_SPLIT),
            ("conf-file" | "conf-dir" | "conf-script" | "addn-hosts" | "hostsdir", _)
            | ("dhcp-hostsfile" | "dhcp-hostsdir" | "dhcp-optsfile" | "dhcp-optsdir", _) => {
                return Err(LineIssue::INCLUDE);
            }
            _ if key.is_empty() || key.contains(is_foreign) => {
                return Err("not a dnsmasq setting".into());
            }
            ("server", _) => return Err(LineIssue::of_forwarders(parts)),
            _ => return Err(LineIssue::unless_listed(&[&[key], parts].concat(), HARMLESS)),
        }
        Ok(())
    }

    /// Parses a `domain` value: `name[,subnet or first,last][,local]`.
    fn domain(&mut self, line: ExportLine<'a>, name: &str, limits: &[&str]) -> LineResult {
        let limit = match limits {
            [] => None,
            _ if self.domains.len() >= DOMAINS_MAX => return Err("too many domains".into()),
            [first, ..] if first.contains(':') => return Err(LineIssue::IRRELEVANT),
            [first, rest @ ..] => Some(match first.split_once('/') {
                Some((network, bits)) => {
                    let subnet = fields::subnet(address(network)?, bits)?;
                    subnet.network()..=subnet.broadcast()
                }
                None => address(first)?..=address(rest.first().unwrap_or(first))?,
            }),
        };
        let rule = self.policy.rule(line, ALWAYS, Setting::option(code::DOMAIN, &[name])?);
        let name = fields::dns_name(name)?;
        self.names.domains.insert(name.clone(), line);
        self.domains.retain(|domain| domain.limit != limit);
        self.domains.push(Domain { limit, name, rule });
        Ok(())
    }

    /// Parses a `dhcp-range` value: `[tags,]first,last or mode[,mask[,broadcast]][,lease]`.
    fn range(&mut self, line: ExportLine<'a>, parts: &[&'a str], export: &Export) -> LineResult {
        let (tags, rest) = parts.split_at(parts.iter().take_while(|p| address(p).is_err()).count());
        let [first, last, rest @ ..] = rest else {
            return Err("a range must have two addresses".into());
        };
        if *last == "proxy" {
            return Err(LineIssue::IRRELEVANT);
        }
        let is_static = *last == "static";
        let low = address(first)?;
        let mask = rest.first().filter(|mask| address(mask).is_ok());
        let high = if is_static { low } else { address(last)? };
        let common_bits = (u32::from(low) ^ u32::from(high)).leading_zeros();
        let bits = common_bits.min(ASSUMED_PREFIX_BITS).to_string();
        let subnet = fields::subnet(low, mask.copied().unwrap_or(&bits))?;
        let lease = rest.last().filter(|part| address(part).is_err()).unwrap_or(&DEFAULT_LEASE);
        let lease = Setting::option(code::LEASE, &[lease])?;
        let index = self.scope_for(line, subnet, (!is_static).then_some(low..=high), export)?;
        let scope = &mut self.server.scopes[index];
        let leased = if is_static { None } else { Some(scope.range(first, last)?) };
        scope.ranges.extend(leased);
        let mut range = Range {
            scope: index,
            leased: leased.map(|(first, last)| first..=last),
            sets: String::new(),
            needs: Vec::new(),
            interface: None,
            lease: self.policy.rule(ExportLine::default(), ALWAYS, lease),
        };
        for &part in tags {
            match part.split_once(':') {
                Some(("interface", name)) => range.interface = Some(name),
                Some(("tag" | "net", _)) => range.needs.push(part),
                _ => {
                    range.sets = range_tag(tag(part));
                    scope.name = Some(tag(part).to_string());
                    self.setters.entry(tag(part)).or_default();
                }
            }
        }
        self.ranges.push(range);
        if mask.is_some() {
            return Ok(());
        }
        // The range has been imported. This error only reports the guess.
        Err(LineIssue::guessed(
            "no subnet mask is given; assumed /24, or a shorter prefix if the range needs it",
        ))
    }

    /// Returns the index of a scope of `subnet` that can take a range with the `leased` addresses,
    /// and adds the scope if there is none.
    fn scope_for(
        &mut self,
        line: ExportLine,
        subnet: Prefix,
        leased: Option<RangeInclusive<Ipv4Addr>>,
        export: &Export,
    ) -> LineResult<usize> {
        // Overlapping ranges belong to two subnets. Keep them as separate scopes, so that merging
        // reports them.
        let is_apart = |(first, last): &(Ipv4Addr, Ipv4Addr)| {
            leased.as_ref().is_none_or(|leased| last < leased.start() || leased.end() < first)
        };
        for (index, scope) in self.server.scopes.iter().enumerate() {
            if scope.subnet == subnet && scope.ranges.iter().all(is_apart) {
                return Ok(index);
            }
        }
        self.server.add_scope(export.cite(line), subnet)?;
        Ok(self.server.scopes.len() - 1)
    }

    /// Parses a `dhcp-host` value: hardware addresses, tags, an address, a name and a lease time,
    /// in any order.
    fn host(&mut self, line: ExportLine<'a>, parts: &[&'a str], export: &Export) -> LineResult {
        let sets = parts.iter().filter(|part| starts_with_any(part, &["set:", "net:"]));
        let tags = Vec::from_iter(sets.map(|part| tag(part)));
        let reserved = parts.iter().find_map(|part| address(part).ok());
        for &name in &tags {
            let setters = self.setters.entry(name).or_default();
            if reserved.is_none() && setters.is_empty() {
                setters.insert(self.policy.unknown_if_dynamic(name));
            }
        }
        let lease = parts.iter().find(|part| is_lease(part));
        let lease = lease.map(|time| Setting::option(code::LEASE, &[time])).transpose()?;
        if let Some(Setting::Option(_, options)) = &lease {
            self.server.other_leases.extend(options.lease);
        }
        let Some(reserved) = reserved.filter(|_| !parts.contains(&"ignore")) else {
            return Err(LineIssue::left_out("the host has no fixed address"));
        };
        let lease = lease.map(|setting| self.policy.rule(line, ALWAYS, setting));
        let is_name =
            |part: &&str| !part.contains(':') && address(part).is_err() && !is_lease(part);
        let name = parts.iter().copied().rfind(is_name);
        let reservation = self.server.reservations.len();
        self.server.reserve(export.cite(line), reserved, name.unwrap_or_default());
        self.hosts.push(Host { reservation, address: reserved, line, name, tags, lease });
        Ok(())
    }

    /// Determines the interface of each range where the file shows it, and deactivates the scopes
    /// on interfaces without DHCP. The name of the interface is a tag of its clients.
    fn assign_interfaces(&mut self, export: &mut Export) {
        let is_interface =
            |name: &&str| self.interfaces.contains(name) || self.silent.contains_key(name);
        let serving = Vec::from_iter(
            self.interfaces
                .iter()
                .filter(|name| **name != "lo" && !self.silent.contains_key(*name)),
        );
        let sole_interface = match serving[..] {
            [&name] if !name.ends_with('*') => Some(name),
            _ => None,
        };
        let mut of_scope = SortedMap::new();
        for range in &self.ranges {
            let needed = range.needs.iter().map(|part| tag(part)).find(is_interface);
            if let Some(interface) = range.interface.or(needed) {
                of_scope.insert(range.scope, interface);
            }
        }
        for range in &mut self.ranges {
            range.interface = of_scope.get(&range.scope).copied().or(sole_interface);
            let is_silent = range.interface.is_some_and(|name| self.silent.contains_key(name));
            self.server.scopes[range.scope].active = !is_silent;
        }
        let known = SortedSet::from_iter(self.ranges.iter().filter_map(|range| range.interface));
        for name in &known {
            self.setters.entry(name).or_default();
        }
        if self.ranges.iter().any(|range| range.interface.is_none()) {
            for (_, &line) in self.silent.iter().filter(|&(name, _)| !known.contains(name)) {
                let why = "the subnet of this interface is unknown; all ranges are assumed to be on \
                           other interfaces";
                export.warn(line, LineIssue::guessed(why));
            }
        }
    }

    /// Gives each scope the tag by which an option can select it: one that all its ranges set, and
    /// that nothing else sets.
    fn name_scopes(&mut self) {
        let mut scopes_of_tag: SortedMap<&str, SortedSet<usize>> = SortedMap::new();
        let mut tags_of_scope: SortedMap<usize, SortedSet<&str>> = SortedMap::new();
        for range in &self.ranges {
            scopes_of_tag.entry(range.sets.trim()).or_default().insert(range.scope);
            tags_of_scope.entry(range.scope).or_default().insert(range.sets.trim());
        }
        let of_hosts = SortedSet::from_iter(self.hosts.iter().flat_map(|host| host.tags.clone()));
        for (index, tags) in tags_of_scope {
            let [name] = Vec::from_iter(tags)[..] else { continue };
            let is_only_of_ranges = self.setters.get(name).is_some_and(SortedSet::is_empty)
                && !of_hosts.contains(&name);
            if is_only_of_ranges && scopes_of_tag[&name].len() == 1 {
                let scope = &mut self.server.scopes[index];
                let origin = Origin { name: Some(name.into()), ..Origin::scope(scope.subnet) };
                scope.origin = Some(origin.clone());
                self.scope_tags.insert(name.into(), origin);
            }
        }
    }

    /// Returns the place of an option that requires `tags`.
    fn origin(&self, tags: &[&str]) -> Origin {
        let name = Vec::from_iter(tags.iter().map(|part| tag(part))).join(",").replace('#', "!");
        match self.scope_tags.get(&name) {
            _ if tags.is_empty() => Origin::new(OriginLevel::Server),
            Some(scope) => scope.clone(),
            None => Origin::named(OriginLevel::Class, &name),
        }
    }

    /// Returns the address of the host that runs dnsmasq, or a stand-in if the file has none.
    fn own_address(&mut self, export: &mut Export) -> Ipv4Addr {
        let Some(&(line, first)) = self.listen_addresses.first() else {
            return self.server.stand_in(None);
        };
        self.server.server = Some(MachineRef::Address(first));
        if self.listen_addresses.len() > 1 {
            let addresses = self.listen_addresses.iter().map(|&(_, local)| (local, None)).collect();
            export
                .clients
                .push(ClientFact { addresses, ..ClientFact::new(export.cite(line), first) });
        }
        first
    }

    /// Returns the conditions of a tag. A tag that the file does not set may be the name of an
    /// interface, or be set in another file.
    fn tag(&mut self, name: &'a str) -> TagConditions {
        if let Some(known) = self.tags.get(name) {
            return *known;
        }
        let mut any = vec![self.policy.add(Condition::Tag(name.into()))];
        match (self.setters.get(name), name) {
            (_, "known") => any.push(self.policy.known()),
            (Some(setters), _) => any.extend(setters),
            (None, "bootp") => {}
            (None, _) => any.push(self.policy.unknown(name)),
        }
        let without_range = self.policy.add(Condition::Any(any));
        let of_range = self.policy.add(Condition::Tag(range_tag(name)));
        let with_range = self.policy.add(Condition::Any(vec![of_range, without_range]));
        let both = TagConditions { without_range, with_range };
        self.tags.insert(name, both);
        both
    }

    /// Returns the conditions that a client matches all of `parts`, which may be negated.
    fn all_tags(&mut self, parts: &[&'a str]) -> TagConditions {
        let mut without_range = Vec::new();
        let mut with_range = Vec::new();
        for part in parts {
            if let Some(name) = tag(part).strip_prefix(['!', '#']) {
                let negated = self.tag(name);
                without_range.push(self.policy.add(Condition::Not(negated.without_range)));
                with_range.push(self.policy.add(Condition::Not(negated.with_range)));
            } else {
                let required = self.tag(tag(part));
                without_range.push(required.without_range);
                with_range.push(required.with_range);
            }
        }
        TagConditions {
            without_range: self.policy.add(Condition::All(without_range)),
            with_range: self.policy.add(Condition::All(with_range)),
        }
    }

    /// Parses a `tag-if` value: the tags to set and the tags to test, in any order.
    fn tag_if(&mut self, parts: &[&'a str]) {
        let (sets, needs): (Vec<&str>, Vec<_>) =
            parts.iter().partition(|part| part.starts_with("set:"));
        let test = self.all_tags(&needs);
        for name in sets.into_iter().map(tag) {
            self.setters.entry(name).or_default();
            let old = self.tag(name);
            let mut either = |old, test| self.policy.add(Condition::Any(vec![old, test]));
            let new = TagConditions {
                without_range: either(old.without_range, test.without_range),
                with_range: either(old.with_range, test.with_range),
            };
            self.tags.insert(name, new);
        }
    }

    /// Parses a `dhcp-option` value: `[tags,][vendor:class,]number or option:name[,values]`.
    fn option(
        &mut self,
        line: ExportLine<'a>,
        parts: &[&'a str],
        local: Ipv4Addr,
        levels: &mut Levels,
        export: &Export,
    ) -> LineResult {
        let is_option = |part: &&str| part.parse::<u16>().is_ok() || part.starts_with("option");
        let place = parts.iter().position(is_option).ok_or("no option is specified")?;
        if parts[place].starts_with("option6:") {
            return Err(LineIssue::IRRELEVANT);
        }
        let named = code::by_dnsmasq_name(parts[place]);
        let code = named.or(parts[place].parse().ok());
        let code = code.ok_or_else(|| code::other_option(parts[place]))?;
        let is_vendor = |part: &&str| starts_with_any(part, &["vendor:", "encap:", "vi-encap:"]);
        let (vendors, tags): (Vec<&str>, Vec<&str>) =
            parts[..place].iter().copied().partition(is_vendor);
        let values = option_values(code, &parts[place + 1..], local)?;
        let mut parsed = OptionFacts::default();
        // An option without a value sends nothing, which empty facts express for these two codes.
        let is_cleared = values.is_empty()
            && vendors.is_empty()
            && [code::DOMAIN, code::NODE_TYPE].contains(&code);
        if !is_cleared {
            let values = Vec::from_iter(values.iter().map(String::as_str));
            parsed.set(vendors.first().unwrap_or(&""), code, &values)?;
        }
        let is_forced = line.text.starts_with("dhcp-option-force");
        let syntax = if is_forced { OptionSyntax::Custom } else { OptionSyntax::Keyword };
        self.server.record_as(syntax, export.cite(line), &self.origin(&tags), &parsed);
        let vendor_class = vendors.first().and_then(|part| part.strip_prefix("vendor:"));
        self.add_rule(line, Setting::Option(code, parsed), &tags, vendor_class, levels);
        Ok(())
    }

    /// Adds `setting` to `levels`, for the clients that match `tags` and `vendor_class`.
    fn add_rule(
        &mut self,
        line: ExportLine<'a>,
        setting: Setting,
        tags: &[&'a str],
        vendor_class: Option<&str>,
        levels: &mut Levels,
    ) {
        let TagConditions { without_range, with_range: mut when } = self.all_tags(tags);
        if let Some(class) = vendor_class {
            let vendor = self.policy.add(Condition::VendorContains(class.into()));
            when = self.policy.add(Condition::All(vec![when, vendor]));
        }
        let mut rule = self.policy.rule(line, when, setting);
        if tags.is_empty() {
            levels.untagged.push(rule);
        } else {
            // Whether the match needs the range's tag depends on the client, so the rule enters
            // both levels.
            levels.with_range.push(rule);
            rule.when = self.policy.add(Condition::All(vec![when, without_range]));
            levels.without_range.push(rule);
        }
    }

    /// Returns the last `domain` setting whose limit contains `address`, or else the unlimited one.
    fn domain_of(&self, address: Ipv4Addr) -> Option<&Domain> {
        let covers =
            |domain: &&Domain| domain.limit.as_ref().is_some_and(|limit| limit.contains(&address));
        let limited = self.domains.iter().rfind(covers);
        limited.or_else(|| self.domains.iter().find(|domain| domain.limit.is_none()))
    }

    /// Sets the options of all scopes and reservations. `ignored` holds the conditions under which
    /// a client gets no answer. Sets none if the configuration is too complex, of which
    /// [`Policy::report`] warns.
    fn evaluate(&mut self, levels: &Levels, ignored: Vec<ConditionId>, export: &Export) {
        let ignored = self.policy.add(Condition::Any(ignored));
        let is_answered = self.policy.add(Condition::Not(ignored));
        let mut admissions = Vec::new();
        for index in 0..self.ranges.len() {
            let matches = self.all_tags(&self.ranges[index].needs.clone()).without_range;
            admissions.push(self.policy.add(Condition::All(vec![is_answered, matches])));
        }
        let mut of_scope = vec![Vec::new(); self.server.scopes.len()];
        for (range, admits) in self.ranges.iter().zip(admissions) {
            of_scope[range.scope].push(GuardedRange { range, admits });
        }
        // The pools borrow from `self` while the policy changes.
        let mut policy = std::mem::take(&mut self.policy);
        let results = self.options_of_pools(&mut policy, levels, &of_scope, export);
        self.policy = policy;
        let Some(results) = results else { return };
        for (scope, options) in self.server.scopes.iter_mut().zip(results.scopes) {
            scope.options = options;
        }
        for (host, options) in self.hosts.iter().zip(results.hosts) {
            self.server.reservations[host.reservation].options = options;
        }
    }

    /// Evaluates all scopes and hosts, unless `policy` runs out of steps. `of_scope` lists the
    /// ranges of each scope.
    fn options_of_pools(
        &self,
        policy: &mut Policy,
        levels: &Levels,
        of_scope: &[Vec<GuardedRange>],
        export: &Export,
    ) -> Option<EvaluatedOptions> {
        let mut scopes = Vec::new();
        for (scope, ranges) in self.server.scopes.iter().zip(of_scope) {
            // A scope has no range if its only range was invalid.
            let options = if ranges.is_empty() {
                policy.options([Pool::default()], export)?
            } else {
                policy.options(self.scope_pools(scope.subnet, ranges, levels), export)?
            };
            scopes.push(options);
        }
        let mut hosts = Vec::new();
        for host in &self.hosts {
            let scope = self.server.scope_index(host.address).ok();
            let ranges = scope.map(|index| of_scope[index].as_slice()).unwrap_or_default();
            let pools = self.host_pools(host, ranges, levels);
            let inherited = scope.map(|index| &scopes[index]);
            hosts.push(policy.reserved_options(pools, inherited, export)?);
        }
        Some(EvaluatedOptions { scopes, hosts })
    }

    /// Returns the pools for the clients of `subnet` that have no reservation, in order of
    /// preference. Static ranges count only if there are no others.
    fn scope_pools<'r>(
        &'r self,
        subnet: Prefix,
        ranges: &[GuardedRange<'r>],
        levels: &'r Levels,
    ) -> impl Iterator<Item = Pool<'r>> {
        let is_dynamic = |guarded: &GuardedRange| guarded.range.leased.is_some();
        let mut ranges = ranges.to_vec();
        if ranges.iter().any(is_dynamic) {
            ranges.retain(is_dynamic);
        }
        // dnsmasq prefers a range that requires tags.
        let ranges = winstorm_base::sorted_by_key(ranges, |guarded| guarded.range.needs.is_empty());
        ranges.into_iter().map(move |guarded| {
            let address = match &guarded.range.leased {
                Some(leased) => *leased.start(),
                None => subnet.network(),
            };
            self.pool(Some(guarded), address, levels)
        })
    }

    /// Returns at least one pool for `host`, whose scope has `ranges`, in order of preference.
    fn host_pools<'r>(
        &'r self,
        host: &'r Host,
        ranges: &[GuardedRange<'r>],
        levels: &'r Levels,
    ) -> Vec<Pool<'r>> {
        // The host uses the range that contains its address, or a static one, or any other.
        let order = |guarded: &GuardedRange| match &guarded.range.leased {
            Some(leased) if leased.contains(&host.address) => 0,
            None => 1,
            Some(_) => 2,
        };
        let mut pools = Vec::new();
        for range in winstorm_base::sorted_by_key(ranges.iter().copied(), order) {
            pools.push(self.pool(Some(range), host.address, levels));
        }
        if pools.is_empty() {
            pools.push(self.pool(None, host.address, levels));
        }
        for pool in &mut pools {
            pool.tags.extend(&host.tags);
            pool.layers.push(Layer::always(host.lease.as_slice()));
        }
        pools
    }

    /// Returns the tags and rules of a client that receives `address` from `range`.
    fn pool<'r>(
        &'r self,
        range: Option<GuardedRange<'r>>,
        address: Ipv4Addr,
        levels: &'r Levels,
    ) -> Pool<'r> {
        let mut pool = Pool::default();
        if let Some(GuardedRange { range, admits }) = range {
            pool.admits = admits;
            pool.tags.extend(range.interface);
            pool.tags.push(&range.sets);
            pool.layers.push(Layer::always(std::slice::from_ref(&range.lease)));
        }
        if let Some(domain) = self.domain_of(address) {
            pool.layers.push(Layer::always(std::slice::from_ref(&domain.rule)));
        }
        for rules in [&levels.untagged, &levels.with_range, &levels.without_range] {
            pool.layers.push(Layer::always(rules));
        }
        pool
    }

    /// Returns `true` if clients use this server for DNS: it serves only DNS, or a scope names it
    /// as a DNS server. The scopes must have been evaluated.
    fn is_queried(&self, local: Ipv4Addr) -> bool {
        let is_local = |&server: &Ipv4Addr| {
            server == local || self.listen_addresses.iter().any(|&(_, address)| address == server)
        };
        let mut offered = self.server.scopes.iter().flat_map(|scope| &scope.options.dns).flatten();
        !self.has_no_dns && (self.ranges.is_empty() || offered.any(is_local))
    }

    /// Adds the names of the reserved hosts to DNS.
    fn name_hosts(&mut self) {
        for host in &self.hosts {
            if let Some(domain) = self.domain_of(host.address)
                && let Some(label) = host.name.and_then(|name| name.split('.').next())
                && let Ok(name) = fields::dns_name(&format!("{label}.{}", domain.name))
            {
                self.names.add_host(host.line, name, host.address);
            }
        }
    }
}
