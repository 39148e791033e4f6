//! Parses `dnsmasq.conf` (dnsmasq(8)).
//!
//! Ranges, hosts and tests of the client set tags, and options refer to them in any order, so
//! options are processed last. An option that matches without the tag of the client's range is the
//! strongest, followed by one that needs that tag, and by one without tags. Among equals, the later
//! line wins.

use super::options as code;
use super::policy::{ALWAYS, Condition, ConditionId, Policy, Pool, Rule, Setting};
use crate::facts::{
    ClientFact, DhcpServerFact, Export, MachineRef, OptionFacts, OptionSyntax, Origin, OriginLevel,
};
use crate::formats::dns::dnsmasq_dns::LocalNames;
use crate::formats::text::fields;
use crate::formats::text::fields::{address, is_among, starts_with_any};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_dhcp::model::DhcpSoftware;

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
    scope: usize,
    /// The leased addresses, or `None` for a range that serves only reserved hosts.
    leased: Option<RangeInclusive<Ipv4Addr>>,
    /// The tag that the range sets, prefixed with a space to tell it from the client's own tags.
    sets: String,
    /// The tags that a client must have.
    needs: Vec<&'a str>,
    interface: Option<&'a str>,
    lease: Rule,
}

/// A `dhcp-host` setting with an address.
struct Host<'a> {
    line: ExportLine<'a>,
    name: Option<&'a str>,
    tags: Vec<&'a str>,
    lease: Option<Rule>,
}

#[derive(Default)]
struct DnsmasqConf<'a> {
    server: DhcpServerFact,
    policy: Policy<'a>,
    ranges: Vec<Range<'a>>,
    /// The settings of each of the server's reservations.
    hosts: Vec<Host<'a>>,
    /// The tags that the file defines, each with the tests of the client that set it.
    setters: SortedMap<&'a str, SortedSet<ConditionId>>,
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
    // The settings that test tags, which a later line may set.
    let mut later = Vec::new();
    export.each_line(text, &['#'], |line, export| {
        // A comment needs a space before it, because `#` also negates a tag in old versions.
        let comment = [" #", "\t#"].iter().filter_map(|start| line.text.find(start)).min();
        let setting = &line.text[..comment.unwrap_or(line.text.len())];
        let (key, value) = setting.split_once('=').unwrap_or((setting, ""));
        let parts = value.split(',').map(|part| part.trim().trim_matches('"'));
        let parts: Vec<&str> = parts.filter(|part| !part.is_empty()).collect();
        if !is_among(key.trim(), "tag-if dhcp-ignore dhcp-option dhcp-option-force") {
            return conf.setting(line, key.trim(), &parts, export);
        }
        later.push((line, key.trim(), parts));
        Ok(())
    });
    conf.assign_interfaces(export);
    conf.name_scopes();
    let own = conf.own_address(export);
    let mut levels = Levels::default();
    if !conf.has_no_dns {
        let dns = OptionFacts { dns: Some(vec![own]), ..OptionFacts::default() };
        let dns = Setting::Option(code::DNS_SERVERS, dns);
        levels.untagged.push(conf.policy.rule(ExportLine::default(), ALWAYS, dns));
    }
    let mut ignored = Vec::new();
    for (line, key, parts) in winstorm_base::sorted_by_key(later, |&(_, key, _)| key != "tag-if") {
        match key {
            "tag-if" => conf.tag_if(&parts),
            "dhcp-ignore" => ignored.push(conf.all_tags(&parts).without_range),
            _ => _ = export.ok_or_warn(line, conf.option(line, &parts, own, &mut levels, export)),
        }
    }
    conf.evaluate(&levels, ignored, export);
    let mut dns_servers = conf.server.scopes.iter().flat_map(|scope| &scope.options.dns).flatten();
    let is_own = |&server: &Ipv4Addr| {
        server == own || conf.listen_addresses.iter().any(|&(_, address)| address == server)
    };
    let is_queried = !conf.has_no_dns && (conf.ranges.is_empty() || dns_servers.any(is_own));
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

fn is_lease(part: &str) -> bool {
    part == "infinite" || fields::duration(part).is_ok()
}

/// Normalizes the values of the option `code`. `own` is the address of the host that runs dnsmasq.
fn option_values(code: u16, given: &[&str], own: Ipv4Addr) -> LineResult<Vec<String>> {
    if let [hex] = given
        && hex.contains(':')
        && code::DNSMASQ_NAMES.iter().any(|&(_, known)| known == code)
    {
        return code::values_of_hex(code, hex);
    }
    // A number may end in a letter that gives its width.
    let values = given.iter().map(|&value| match value.strip_suffix(['i', 's', 'b']) {
        Some(digits) if digits.parse::<u32>().is_ok() => digits.to_string(),
        _ if value == THIS_MACHINE => own.to_string(),
        _ => value.to_string(),
    });
    Ok(values.collect())
}

impl<'a> DnsmasqConf<'a> {
    fn setting(
        &mut self,
        line: ExportLine<'a>,
        key: &str,
        parts: &[&'a str],
        export: &Export,
    ) -> LineResult {
        let is_foreign = |c: char| !c.is_ascii_alphanumeric() && c != '-';
        let tests = "dhcp-userclass dhcp-mac dhcp-match dhcp-name-match dhcp-circuitid \
                     dhcp-remoteid dhcp-subscrid";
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
            (_, [set, ..]) if is_among(key, tests) => {
                self.setters.entry(tag(set)).or_default().insert(self.policy.unknown(tag(set)));
            }
            ("domain", [name, limits @ ..]) => self.domain(line, name, limits)?,
            ("listen-address", _) => {
                for own in parts.iter().filter_map(|part| address(part).ok()) {
                    if !own.is_loopback() && !own.is_unspecified() {
                        self.listen_addresses.push((line, own));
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
        let bits = (u32::from(low) ^ u32::from(high)).leading_zeros().min(24).to_string();
        let subnet = fields::subnet(low, mask.copied().unwrap_or(&bits))?;
        let lease = rest.last().filter(|part| address(part).is_err()).unwrap_or(&"1h");
        let lease = Setting::option(code::LEASE, &[lease])?;
        // Overlapping ranges belong to two subnets. Keep them as separate scopes, so that merging
        // reports them.
        let is_apart =
            |&(start, end): &(Ipv4Addr, Ipv4Addr)| is_static || end < low || high < start;
        let mut scopes = self.server.scopes.iter();
        let known =
            scopes.position(|scope| scope.subnet == subnet && scope.ranges.iter().all(is_apart));
        let place = known.unwrap_or(self.server.scopes.len());
        if known.is_none() {
            self.server.add_scope(export.cite(line), subnet)?;
        }
        let scope = &mut self.server.scopes[place];
        let leased = if is_static { None } else { Some(scope.range(first, last)?) };
        scope.ranges.extend(leased);
        let mut range = Range {
            scope: place,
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
                    range.sets = format!(" {}", tag(part));
                    scope.name = Some(tag(part).to_string());
                    self.setters.entry(tag(part)).or_default();
                }
            }
        }
        self.ranges.push(range);
        if mask.is_some() {
            return Ok(());
        }
        Err(LineIssue::guessed(
            "no subnet mask is given; assumed /24, or a shorter prefix if the range needs it",
        ))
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
        let name = parts.iter().rfind(|p| !p.contains(':') && address(p).is_err() && !is_lease(p));
        self.server.reserve(export.cite(line), reserved, name.unwrap_or(&""));
        self.hosts.push(Host { line, name: name.copied(), tags, lease });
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
        let only = match serving[..] {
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
            range.interface = of_scope.get(&range.scope).copied().or(only);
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
            let addresses = self.listen_addresses.iter().map(|&(_, own)| (own, None)).collect();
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
        let own = self.policy.add(Condition::Any(any));
        let of_range = self.policy.add(Condition::Tag(format!(" {name}")));
        let with_range = self.policy.add(Condition::Any(vec![of_range, own]));
        let both = TagConditions { without_range: own, with_range };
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
        own: Ipv4Addr,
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
        let values = option_values(code, &parts[place + 1..], own)?;
        let mut parsed = OptionFacts::default();
        if !(values.is_empty()
            && vendors.is_empty()
            && [code::DOMAIN, code::NODE_TYPE].contains(&code))
        {
            let values = Vec::from_iter(values.iter().map(String::as_str));
            parsed.set(vendors.first().unwrap_or(&""), code, &values)?;
        }
        let is_forced = line.text.starts_with("dhcp-option-force");
        let syntax = if is_forced { OptionSyntax::Custom } else { OptionSyntax::Keyword };
        self.server.record_as(syntax, export.cite(line), &self.origin(&tags), &parsed);
        let TagConditions { without_range, with_range: mut when } = self.all_tags(&tags);
        if let Some(class) = vendors.first().and_then(|part| part.strip_prefix("vendor:")) {
            let vendor = self.policy.add(Condition::VendorContains(class.into()));
            when = self.policy.add(Condition::All(vec![when, vendor]));
        }
        let mut rule = self.policy.rule(line, when, Setting::Option(code, parsed));
        if tags.is_empty() {
            levels.untagged.push(rule);
        } else {
            levels.with_range.push(rule);
            rule.when = self.policy.add(Condition::All(vec![when, without_range]));
            levels.without_range.push(rule);
        }
        Ok(())
    }

    /// Returns the last `domain` setting whose limit contains `address`, or else the unlimited one.
    fn domain_of(&self, address: Ipv4Addr) -> Option<&Domain> {
        let covers =
            |domain: &&Domain| domain.limit.as_ref().is_some_and(|limit| limit.contains(&address));
        let limited = self.domains.iter().rfind(covers);
        limited.or_else(|| self.domains.iter().find(|domain| domain.limit.is_none()))
    }

    /// Sets the options of all scopes and reservations. `ignored` holds the conditions under which
    /// a client gets no answer. Returns `None` if the configuration is too complex to finish.
    fn evaluate(
        &mut self,
        levels: &Levels,
        ignored: Vec<ConditionId>,
        export: &Export,
    ) -> Option<()> {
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
        let mut policy = std::mem::take(&mut self.policy);
        let results = self.options_of_pools(&mut policy, levels, &of_scope, export);
        self.policy = policy;
        let scopes = self.server.scopes.iter_mut().map(|scope| &mut scope.options);
        let hosts = self.server.reservations.iter_mut().map(|host| &mut host.options);
        for (options, result) in scopes.chain(hosts).zip(results?) {
            *options = result;
        }
        Some(())
    }

    /// Returns the options of all scopes, followed by those of all reservations. `of_scope` lists
    /// the ranges of each scope.
    fn options_of_pools(
        &self,
        policy: &mut Policy,
        levels: &Levels,
        of_scope: &[Vec<GuardedRange>],
        export: &Export,
    ) -> Option<Vec<OptionFacts>> {
        let mut all = Vec::new();
        for (scope, ranges) in self.server.scopes.iter().zip(of_scope) {
            // A scope has no range if its only range was invalid.
            if ranges.is_empty() {
                all.push(policy.options([Pool::default()], export)?);
                continue;
            }
            let is_dynamic = |guarded: &GuardedRange| guarded.range.leased.is_some();
            let mut ranges = ranges.clone();
            if ranges.iter().any(is_dynamic) {
                ranges.retain(is_dynamic);
            }
            // dnsmasq prefers a range that requires tags.
            let ranges =
                winstorm_base::sorted_by_key(ranges, |guarded| guarded.range.needs.is_empty());
            let pools = ranges.into_iter().map(|guarded| {
                let address = match &guarded.range.leased {
                    Some(leased) => *leased.start(),
                    None => scope.subnet.network(),
                };
                self.pool(Some(guarded), address, levels)
            });
            all.push(policy.options(pools, export)?);
        }
        for (fact, host) in self.server.reservations.iter().zip(&self.hosts) {
            let scope = self.server.scope_index(fact.address).ok();
            let ranges = scope.into_iter().flat_map(|index| &of_scope[index]);
            // The host uses the range that contains its address, or a static one, or any other.
            let order = |guarded: &GuardedRange| match &guarded.range.leased {
                Some(leased) if leased.contains(&fact.address) => 0,
                None => 1,
                Some(_) => 2,
            };
            let mut pools = Vec::new();
            for range in winstorm_base::sorted_by_key(ranges.copied(), order) {
                pools.push(self.pool(Some(range), fact.address, levels));
            }
            if pools.is_empty() {
                pools.push(self.pool(None, fact.address, levels));
            }
            for pool in &mut pools {
                pool.tags.extend(&host.tags);
                pool.layers.push((ALWAYS, host.lease.as_slice()));
            }
            all.push(policy.reserved_options(pools, scope.map(|index| &all[index]), export)?);
        }
        Some(all)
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
            pool.layers.push((ALWAYS, std::slice::from_ref(&range.lease)));
        }
        if let Some(domain) = self.domain_of(address) {
            pool.layers.push((ALWAYS, std::slice::from_ref(&domain.rule)));
        }
        for rules in [&levels.untagged, &levels.with_range, &levels.without_range] {
            pool.layers.push((ALWAYS, rules));
        }
        pool
    }

    /// Adds the names of the reserved hosts to DNS.
    fn name_hosts(&mut self) {
        for (fact, host) in self.server.reservations.iter().zip(&self.hosts) {
            if let Some(domain) = self.domain_of(fact.address)
                && let Some(label) = host.name.and_then(|name| name.split('.').next())
                && let Ok(name) = fields::dns_name(&format!("{label}.{}", domain.name))
            {
                self.names.add_host(host.line, name, fact.address);
            }
        }
    }
}
