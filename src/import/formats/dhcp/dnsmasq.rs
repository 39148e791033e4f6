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

/// A tag's condition without and with the tag of the client's range.
type TagConditions = [ConditionId; 2];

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
    /// The DNS domains in file order, each with the addresses to which it is limited.
    domains: Vec<(Option<RangeInclusive<Ipv4Addr>>, String, Rule)>,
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
    let server = DhcpServerFact::of_file(export, "dnsmasq");
    let (mut conf, mut later) = (DnsmasqConf { server, ..Default::default() }, Vec::new());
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
    // The rules of each level of precedence, weakest first.
    let mut levels: [Vec<Rule>; 3] = Default::default();
    if !conf.has_no_dns {
        let dns = OptionFacts { dns: Some(vec![own]), ..OptionFacts::default() };
        let dns = Setting::Option(code::DNS_SERVERS, dns);
        levels[0].push(conf.policy.rule(ExportLine::default(), ALWAYS, dns));
    }
    let mut ignored = Vec::new();
    for (line, key, parts) in winstorm_base::sorted_by_key(later, |it| it.1 != "tag-if") {
        match key {
            "tag-if" => conf.tag_if(&parts),
            "dhcp-ignore" => ignored.push(conf.all_tags(&parts)[0]),
            _ => _ = export.ok_or_warn(line, conf.option(line, &parts, own, &mut levels, export)),
        }
    }
    conf.evaluate(&levels, ignored, export);
    let scopes = conf.server.scopes.iter().flat_map(|it| &it.options.dns).flatten();
    let is_own = |it: &Ipv4Addr| *it == own || conf.listen_addresses.iter().any(|own| own.1 == *it);
    let is_queried = !conf.has_no_dns && (conf.ranges.is_empty() || scopes.clone().any(is_own));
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
                let all = parts.iter().filter_map(|it| address(it).ok());
                let own = all.filter(|it| !it.is_loopback() && !it.is_unspecified());
                self.listen_addresses.extend(own.map(|it| (line, it)));
            }
            ("interface", _) => self.interfaces.extend(parts),
            ("no-dhcp-interface" | "no-dhcpv4-interface" | "except-interface", _) => {
                self.silent.extend(parts.iter().filter(|it| **it != "lo").map(|&it| (it, line)));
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
        self.domains.retain(|it| it.0 != limit);
        self.domains.push((limit, name, rule));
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
        let (low, mask) = (address(first)?, rest.first().filter(|mask| address(mask).is_ok()));
        let high = if *last == "static" { low } else { address(last)? };
        let bits = (u32::from(low) ^ u32::from(high)).leading_zeros().min(24).to_string();
        let subnet = fields::subnet(low, mask.copied().unwrap_or(&bits))?;
        let lease = rest.last().filter(|part| address(part).is_err()).unwrap_or(&"1h");
        let lease = Setting::option(code::LEASE, &[lease])?;
        // Overlapping ranges belong to two subnets. Keep them as separate scopes, so that merging
        // reports them.
        let is_apart =
            |range: &(Ipv4Addr, Ipv4Addr)| *last == "static" || range.1 < low || high < range.0;
        let mut scopes = self.server.scopes.iter();
        let known =
            scopes.position(|scope| scope.subnet == subnet && scope.ranges.iter().all(is_apart));
        let place = known.unwrap_or(self.server.scopes.len());
        if known.is_none() {
            self.server.add_scope(export.cite(line), subnet)?;
        }
        let scope = &mut self.server.scopes[place];
        let leased = (*last != "static").then(|| scope.range(first, last)).transpose()?;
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
        mask.map(drop).ok_or(LineIssue::guessed(
            "no subnet mask is given; assumed /24, or a shorter prefix if the range needs it",
        ))
    }

    /// Parses a `dhcp-host` value: hardware addresses, tags, an address, a name and a lease time,
    /// in any order.
    fn host(&mut self, line: ExportLine<'a>, parts: &[&'a str], export: &Export) -> LineResult {
        let sets = parts.iter().filter(|part| starts_with_any(part, &["set:", "net:"]));
        let tags = Vec::from_iter(sets.map(|it| tag(it)));
        let reserved = parts.iter().find_map(|part| address(part).ok());
        for &name in &tags {
            let setters = self.setters.entry(name).or_default();
            if reserved.is_none() && setters.is_empty() {
                setters.insert(self.policy.unknown_if_dynamic(name));
            }
        }
        let lease = parts.iter().find(|part| is_lease(part));
        let lease = lease.map(|it| Setting::option(code::LEASE, &[it])).transpose()?;
        if let Some(Setting::Option(_, options)) = &lease {
            self.server.other_leases.extend(options.lease);
        }
        let Some(reserved) = reserved.filter(|_| !parts.contains(&"ignore")) else {
            return Err(LineIssue::left_out("the host has no fixed address"));
        };
        let lease = lease.map(|it| self.policy.rule(line, ALWAYS, it));
        let name = parts.iter().rfind(|p| !p.contains(':') && address(p).is_err() && !is_lease(p));
        self.server.reserve(export.cite(line), reserved, name.unwrap_or(&""));
        self.hosts.push(Host { line, name: name.copied(), tags, lease });
        Ok(())
    }

    /// Determines the interface of each range where the file shows it, and deactivates the scopes
    /// on interfaces without DHCP. The name of the interface is a tag of its clients.
    fn assign_interfaces(&mut self, export: &mut Export) {
        let is_interface = |it: &&str| self.interfaces.contains(it) || self.silent.contains_key(it);
        let serving = Vec::from_iter(
            self.interfaces.iter().filter(|it| **it != "lo" && !self.silent.contains_key(*it)),
        );
        let only = serving.first().filter(|it| serving.len() == 1 && !it.ends_with('*'));
        let mut of_scope = SortedMap::new();
        for range in &self.ranges {
            let needed = range.needs.iter().map(|it| tag(it)).find(is_interface);
            of_scope.extend(range.interface.or(needed).map(|it| (range.scope, it)));
        }
        for range in &mut self.ranges {
            range.interface = of_scope.get(&range.scope).copied().or(only.map(|it| **it));
            let is_silent = range.interface.is_some_and(|it| self.silent.contains_key(it));
            self.server.scopes[range.scope].active = !is_silent;
        }
        let known = SortedSet::from_iter(self.ranges.iter().filter_map(|it| it.interface));
        known.iter().for_each(|name| _ = self.setters.entry(name).or_default());
        if self.ranges.iter().any(|it| it.interface.is_none()) {
            for (_, &line) in self.silent.iter().filter(|it| !known.contains(it.0)) {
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
            let addresses = self.listen_addresses.iter().map(|it| (it.1, None)).collect();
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
        let both = [own, self.policy.add(Condition::Any(vec![of_range, own]))];
        self.tags.insert(name, both);
        both
    }

    /// Returns the conditions that a client matches all of `parts`, which may be negated.
    fn all_tags(&mut self, parts: &[&'a str]) -> TagConditions {
        let each =
            Vec::from_iter(parts.iter().map(|part| match tag(part).strip_prefix(['!', '#']) {
                Some(name) => self.tag(name).map(|it| self.policy.add(Condition::Not(it))),
                None => self.tag(tag(part)),
            }));
        [0, 1].map(|side| self.policy.add(Condition::All(each.iter().map(|it| it[side]).collect())))
    }

    /// Parses a `tag-if` value: the tags to set and the tags to test, in any order.
    fn tag_if(&mut self, parts: &[&'a str]) {
        let (sets, needs): (Vec<&str>, Vec<_>) =
            parts.iter().partition(|it| it.starts_with("set:"));
        let test = self.all_tags(&needs);
        for name in sets.into_iter().map(tag) {
            self.setters.entry(name).or_default();
            let old = self.tag(name);
            let new =
                [0, 1].map(|side| self.policy.add(Condition::Any(vec![old[side], test[side]])));
            self.tags.insert(name, new);
        }
    }

    /// Parses a `dhcp-option` value: `[tags,][vendor:class,]number or option:name[,values]`.
    fn option(
        &mut self,
        line: ExportLine<'a>,
        parts: &[&'a str],
        own: Ipv4Addr,
        levels: &mut [Vec<Rule>; 3],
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
        let values =
            match parts[place + 1..] {
                [hex] if hex.contains(':') && code::DNSMASQ_NAMES.iter().any(|it| it.1 == code) => {
                    code::values_of_hex(code, hex)?
                }
                // A number may end in a letter that gives its width.
                ref given => Vec::from_iter(given.iter().map(|&value| {
                    match value.strip_suffix(['i', 's', 'b']) {
                        Some(digits) if digits.parse::<u32>().is_ok() => digits.to_string(),
                        _ if value == THIS_MACHINE => own.to_string(),
                        _ => value.to_string(),
                    }
                })),
            };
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
        let [without_range, mut when] = self.all_tags(&tags);
        if let Some(class) = vendors.first().and_then(|it| it.strip_prefix("vendor:")) {
            let vendor = self.policy.add(Condition::VendorContains(class.into()));
            when = self.policy.add(Condition::All(vec![when, vendor]));
        }
        let mut rule = self.policy.rule(line, when, Setting::Option(code, parsed));
        levels[usize::from(!tags.is_empty())].push(rule);
        if !tags.is_empty() {
            rule.when = self.policy.add(Condition::All(vec![when, without_range]));
            levels[2].push(rule);
        }
        Ok(())
    }

    /// Returns the index of the `domain` setting for `address`.
    fn domain_of(&self, address: Ipv4Addr) -> Option<usize> {
        let all = || self.domains.iter().map(|it| &it.0);
        let limited = all().rposition(|it| it.as_ref().is_some_and(|it| it.contains(&address)));
        limited.or_else(|| all().position(Option::is_none))
    }

    /// Sets the options of all scopes and reservations. `ignored` holds the conditions under which
    /// a client gets no answer. Returns `None` if the configuration is too complex to finish.
    fn evaluate(
        &mut self,
        levels: &[Vec<Rule>; 3],
        ignored: Vec<ConditionId>,
        export: &Export,
    ) -> Option<()> {
        let ignored = self.policy.add(Condition::Any(ignored));
        let is_answered = self.policy.add(Condition::Not(ignored));
        let mut of_scope = vec![Vec::new(); self.server.scopes.len()];
        for index in 0..self.ranges.len() {
            let [matches, _] = self.all_tags(&self.ranges[index].needs.clone());
            let admits = self.policy.add(Condition::All(vec![is_answered, matches]));
            of_scope[self.ranges[index].scope].push((admits, index));
        }
        let mut policy = std::mem::take(&mut self.policy);
        let results = self.options_of_pools(&mut policy, levels, &of_scope, export);
        self.policy = policy;
        let scopes = self.server.scopes.iter_mut().map(|it| &mut it.options);
        let hosts = self.server.reservations.iter_mut().map(|it| &mut it.options);
        scopes.chain(hosts).zip(results?).for_each(|(options, result)| *options = result);
        Some(())
    }

    /// Returns the options of all scopes, followed by those of all reservations. `of_scope` lists
    /// the ranges of each scope, as their admission condition and index.
    fn options_of_pools(
        &self,
        policy: &mut Policy,
        levels: &[Vec<Rule>; 3],
        of_scope: &[Vec<(ConditionId, usize)>],
        export: &Export,
    ) -> Option<Vec<OptionFacts>> {
        let pool = |range: Option<(ConditionId, usize)>, address: Ipv4Addr| {
            let mut pool = Pool::default();
            if let Some((admits, range)) = range.map(|it| (it.0, &self.ranges[it.1])) {
                pool.admits = admits;
                pool.tags.extend(range.interface.into_iter().chain([range.sets.as_str()]));
                pool.layers.push((ALWAYS, std::slice::from_ref(&range.lease)));
            }
            let domain =
                self.domain_of(address).map(|it| std::slice::from_ref(&self.domains[it].2));
            let lists = domain.into_iter().chain(levels.iter().map(Vec::as_slice));
            pool.layers.extend(lists.map(|it| (ALWAYS, it)));
            pool
        };
        let leased = |it: &(ConditionId, usize)| self.ranges[it.1].leased.as_ref();
        let mut all = Vec::new();
        for (scope, ranges) in self.server.scopes.iter().zip(of_scope) {
            // dnsmasq prefers a range that requires tags.
            let order =
                |it: &&(_, usize)| (leased(it).is_none(), self.ranges[it.1].needs.is_empty());
            let has_pool = ranges.iter().any(|it| leased(it).is_some());
            let ranges = ranges.iter().filter(|it| !has_pool || leased(it).is_some());
            let pools = winstorm_base::sorted_by_key(ranges, order).into_iter().map(|it| {
                pool(Some(*it), leased(it).map_or(scope.subnet.network(), |it| *it.start()))
            });
            // A scope has no range if its only range was invalid.
            let pools = pools.chain(of_scope[all.len()].is_empty().then(Pool::default));
            all.push(policy.options(pools, export)?);
        }
        for (fact, host) in self.server.reservations.iter().zip(&self.hosts) {
            let scope = self.server.scope_index(fact.address).ok();
            let ranges = scope.into_iter().flat_map(|it| &of_scope[it]);
            // The host uses the range that contains its address, or a static one, or any other.
            let order = |it: &(ConditionId, usize)| {
                leased(it).map_or(1, |it| 2 * u8::from(!it.contains(&fact.address)))
            };
            let ranges = winstorm_base::sorted_by_key(ranges.copied(), order);
            let no_range = ranges.is_empty().then_some(None);
            let own = ranges.into_iter().map(Some).chain(no_range).map(|range| {
                let mut own = pool(range, fact.address);
                own.tags.extend(&host.tags);
                own.layers.push((ALWAYS, host.lease.as_slice()));
                own
            });
            all.push(policy.reserved_options(own.collect(), scope.map(|it| &all[it]), export)?);
        }
        Some(all)
    }

    /// Adds the names of the reserved hosts to DNS.
    fn name_hosts(&mut self) {
        for (fact, host) in self.server.reservations.iter().zip(&self.hosts) {
            let domain = self.domain_of(fact.address).map(|it| &self.domains[it].1);
            let label = host.name.and_then(|it| it.split('.').next());
            let name = label.zip(domain).map(|(label, domain)| format!("{label}.{domain}"));
            if let Some(name) = name.and_then(|it| fields::dns_name(&it).ok()) {
                self.names.add_host(host.line, name, fact.address);
            }
        }
    }
}
