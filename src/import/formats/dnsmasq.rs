//! Parses the DHCP part of `dnsmasq.conf` (dnsmasq(8)).
//!
//! Ranges and hosts set tags and options refer to them, in any order, so options are processed
//! last.

use super::fields::{address, before_comment, is_among, starts_with_any};
use super::lines::{LineIssue, LineResult};
use super::{dhcp_options as code, fields};
use crate::facts::{Citation, DhcpServerFact, Export, MachineRef, OptionFacts};
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet};

const OPTIONS: [(&str, u16); 8] = [
    ("option:router", code::ROUTERS),
    ("option:dns-server", code::DNS_SERVERS),
    ("option:domain-name", code::DOMAIN),
    ("option:netbios-ns", code::WINS_SERVERS),
    ("option:netbios-nodetype", code::NODE_TYPE),
    ("option:netbios-scope", code::NETBIOS_SCOPE),
    ("option:lease-time", code::LEASE),
    ("option:domain-search", code::SEARCH_LIST),
];
/// The address that means "the host running dnsmasq" in option values.
const THIS_MACHINE: &str = "0.0.0.0";

#[derive(Default)]
struct DnsmasqConf<'a> {
    server: DhcpServerFact,
    /// For each dnsmasq tag, the indices of the scopes that set the tag.
    scopes: SortedMap<&'a str, SortedSet<usize>>,
    reservations: SortedMap<&'a str, SortedSet<usize>>,
    /// The tags that match all Windows hosts.
    windows: SortedSet<&'a str>,
}

pub(super) fn is_typical(line: &str) -> bool {
    starts_with_any(line, &["dhcp-range", "dhcp-option", "dhcp-host"]) && line.contains('=')
}

pub(super) fn read(text: &str, export: &mut Export) {
    let (mut conf, mut options) = (DnsmasqConf::default(), Vec::new());
    conf.server.at = export.cite_file();
    export.each_line(text, &['#'], |line, export| {
        let setting = before_comment(line.text, '#');
        let (key, value) = setting.split_once('=').unwrap_or((setting, ""));
        let parts = value.split(',').map(|part| part.trim().trim_matches('"'));
        let parts: Vec<&str> = parts.filter(|part| !part.is_empty()).collect();
        if !is_among(key.trim(), "dhcp-option dhcp-option-force") {
            return conf.setting(export.cite(line), key.trim(), &parts);
        }
        options.push((line, parts));
        Ok(())
    });
    for (line, parts) in options {
        export.ok_or_warn(line, conf.option(&parts));
    }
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
    fn setting(&mut self, at: Citation, key: &str, parts: &[&'a str]) -> LineResult {
        let is_foreign = |c: char| !c.is_ascii_alphanumeric() && c != '-';
        match (key, parts) {
            ("dhcp-range", _) if !parts.iter().any(|part| part.contains("::")) => {
                self.range(at, parts)?
            }
            ("dhcp-host", _) => self.host(at, parts)?,
            ("dhcp-vendorclass", [set, class]) if class.starts_with("MSFT") => {
                self.windows.insert(tag(set));
            }
            ("domain", [_]) => self.server.options.set("", code::DOMAIN, parts)?,
            ("domain", _) => return Err(code::CLASS_OPTION_IGNORED),
            ("listen-address", _) if self.server.server.is_none() => {
                let mut own = parts.iter().filter(|part| address(part).is_ok());
                self.server.server = own.find_map(|part| MachineRef::of(part));
            }
            _ if is_among(key, "conf-file conf-dir dhcp-hostsfile dhcp-optsfile") => {
                return Err(LineIssue::INCLUDE);
            }
            _ if is_among(key, "address host-record cname addn-hosts") => {
                let why =
                    "the DNS settings of dnsmasq are not imported; import a zone file instead";
                return Err(LineIssue::warning(why));
            }
            _ if key.is_empty() || key.contains(is_foreign) => {
                return Err("not a dnsmasq setting".into());
            }
            _ => return Err(LineIssue::IRRELEVANT),
        }
        Ok(())
    }

    /// Parses a `dhcp-range` value: `[tags,]first,last or mode[,mask[,broadcast]][,lease]`.
    fn range(&mut self, at: Citation, parts: &[&'a str]) -> LineResult {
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
        // Overlapping ranges belong to two subnets. Keep them as separate scopes, so that merging
        // reports them.
        let is_apart =
            |range: &(Ipv4Addr, Ipv4Addr)| *last == "static" || range.1 < low || high < range.0;
        let mut scopes = self.server.scopes.iter();
        let known =
            scopes.position(|scope| scope.subnet == subnet && scope.ranges.iter().all(is_apart));
        let place = known.unwrap_or(self.server.scopes.len());
        if known.is_none() {
            self.server.add_scope(at, subnet)?;
        }
        let scope = &mut self.server.scopes[place];
        for &set in tags {
            self.scopes.entry(tag(set)).or_default().insert(place);
            scope.name = Some(tag(set).to_string());
        }
        if *last != "static" {
            scope.ranges.push(scope.range(first, last)?);
        }
        let lease = rest.last().filter(|part| address(part).is_err()).unwrap_or(&"1h");
        scope.options.set("", code::LEASE, &[lease])?;
        mask.map(drop).ok_or(LineIssue::guessed(
            "no subnet mask is given; assumed /24, or a shorter prefix if the range needs it",
        ))
    }

    /// Parses a `dhcp-host` value: hardware addresses, tags, an address, a name and a lease time,
    /// in any order.
    fn host(&mut self, at: Citation, parts: &[&'a str]) -> LineResult {
        let reserved = parts.iter().find_map(|part| address(part).ok());
        let reserved = reserved.ok_or(LineIssue::left_out("the host has no fixed address"))?;
        for &set in parts.iter().filter(|part| starts_with_any(part, &["set:", "net:"])) {
            self.reservations.entry(tag(set)).or_default().insert(self.server.reservations.len());
        }
        let name = parts.iter().rfind(|p| !p.contains(':') && address(p).is_err() && !is_lease(p));
        let options = self.server.reserve(at, reserved, name.unwrap_or(&""));
        let lease = parts.iter().find(|part| is_lease(part));
        lease.map_or(Ok(()), |lease| options.set("", code::LEASE, &[lease]))
    }

    /// Parses a `dhcp-option` value: `[tags,][vendor:class,]number or option:name[,values]`.
    fn option(&mut self, parts: &[&str]) -> LineResult {
        let is_option = |part: &&str| part.parse::<u16>().is_ok() || part.starts_with("option");
        let place = parts.iter().position(is_option).ok_or("no option is specified")?;
        let named =
            OPTIONS.iter().find(|(name, _)| is_among(parts[place], name)).map(|known| known.1);
        let code = named.or(parts[place].parse().ok()).ok_or(LineIssue::IRRELEVANT)?;
        let is_vendor = |part: &&str| starts_with_any(part, &["vendor:", "encap:", "vi-encap:"]);
        let (vendors, mut tags): (Vec<&str>, Vec<&str>) =
            parts[..place].iter().copied().partition(is_vendor);
        tags.retain(|asked| !self.windows.contains(tag(asked)));
        let (own, guess) = self.own_address();
        let given = &parts[place + 1..];
        // A number may end in a letter that gives its width.
        let bare = given.iter().map(|&value| match value.strip_suffix(['i', 's', 'b']) {
            Some(digits) if digits.parse::<u32>().is_ok() => digits,
            _ if value == THIS_MACHINE => &own,
            _ => value,
        });
        let mut parsed = OptionFacts::default();
        parsed.set(vendors.first().unwrap_or(&""), code, &bare.collect::<Vec<_>>())?;
        match tags[..] {
            [] => self.server.options = parsed.or(&self.server.options),
            [asked] => self.apply_to_tag(tag(asked), &parsed)?,
            _ => return Err(code::CLASS_OPTION_IGNORED),
        }
        if given.contains(&THIS_MACHINE) { guess } else { Ok(()) }
    }

    fn apply_to_tag(&mut self, tag: &str, new: &OptionFacts) -> LineResult {
        let (scopes, reservations) = (self.scopes.get(tag), self.reservations.get(tag));
        for &place in scopes.into_iter().flatten() {
            self.server.scopes[place].options = new.or(&self.server.scopes[place].options);
        }
        for &place in reservations.into_iter().flatten() {
            self.server.reservations[place].options =
                new.or(&self.server.reservations[place].options);
        }
        scopes.or(reservations).map(drop).ok_or(code::CLASS_OPTION_IGNORED)
    }

    /// Returns the address of the host that runs dnsmasq, and the result to report for each line
    /// that uses the address. The result is a warning if the address had to be guessed or is
    /// unknown.
    fn own_address(&self) -> (String, LineResult) {
        match (&self.server.server, self.server.scopes.first()) {
            (Some(MachineRef::Address(own)), _) => (own.to_string(), Ok(())),
            (_, Some(scope)) => {
                let own = Ipv4Addr::from(u32::from(scope.subnet.network()) + 1);
                let why = "this refers to the dnsmasq server, which is assumed to have the first \
                     address of the first subnet";
                (own.to_string(), Err(LineIssue::guessed(why)))
            }
            _ => {
                let why =
                    "this refers to the dnsmasq server, but no `listen-address` gives its address";
                (THIS_MACHINE.to_string(), Err(LineIssue::warning(why)))
            }
        }
    }
}
