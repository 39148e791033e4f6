//! Parses the DNS settings of `dnsmasq.conf` (dnsmasq(8)) into zones.

use crate::facts::{Export, ZoneFact};
use crate::formats::text::fields::{address, dns_name, duration};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SortedMap, SortedSet};
use winstorm_dns::DnsSoftware;

/// The data of a record.
#[derive(Clone)]
enum Data {
    Address(Ipv4Addr),
    Alias(String),
}

/// The source of a record's time to live.
#[derive(Copy, Clone)]
enum Ttl {
    Stated(SimDuration),
    Local,
    Dhcp,
}

/// A record with its fully qualified name.
struct LocalName<'a> {
    line: ExportLine<'a>,
    name: String,
    data: Data,
    ttl: Ttl,
}

/// The names for which dnsmasq answers.
#[derive(Default)]
pub(crate) struct LocalNames<'a> {
    /// The DNS domains of the DHCP clients, each with the line that names it.
    pub domains: SortedMap<String, ExportLine<'a>>,
    /// The value of `local-ttl`, whose default is zero.
    pub local_ttl: SimDuration,
    /// The value of `dhcp-ttl`, which replaces `local-ttl` for the names of DHCP clients.
    pub dhcp_ttl: Option<SimDuration>,
    records: Vec<LocalName<'a>>,
}

impl<'a> LocalNames<'a> {
    /// Parses the comma-separated `parts` of an `address`, `host-record` or `cname` setting.
    pub(crate) fn setting(
        &mut self,
        line: ExportLine<'a>,
        key: &str,
        parts: &[&str],
    ) -> LineResult {
        let parts = match key {
            "address" => Vec::from_iter(parts.iter().flat_map(|part| part.split('/'))),
            _ => parts.to_vec(),
        };
        let is_name = |part: &&str| part.contains(char::is_alphabetic) && !part.contains(':');
        let mut names = Vec::from_iter(parts.iter().copied().filter(is_name));
        let data = match key {
            "cname" => Data::Alias(dns_name(names.pop().unwrap_or_default())?),
            _ => {
                let found = parts.iter().find_map(|part| address(part).ok());
                let found =
                    found.filter(|address| !address.is_unspecified() && !address.is_loopback());
                Data::Address(found.ok_or(LineIssue::left_out("the name has no host address"))?)
            }
        };
        let wildcard = LineIssue::warning("wildcard DNS names are not simulated");
        if names.is_empty() || names.iter().any(|name| name.starts_with(['*', '.'])) {
            return Err(wildcard);
        }
        let stated =
            parts.last().filter(|part| !is_name(part)).and_then(|part| duration(part).ok());
        let ttl = stated.map_or(Ttl::Local, Ttl::Stated);
        for name in names {
            self.records.push(LocalName { line, name: dns_name(name)?, data: data.clone(), ttl });
        }
        Ok(())
    }

    /// Adds the name of a reserved host, for which dnsmasq answers while the host has its lease.
    pub(crate) fn add_host(&mut self, line: ExportLine<'a>, name: String, address: Ipv4Addr) {
        self.records.push(LocalName { line, name, data: Data::Address(address), ttl: Ttl::Dhcp });
    }

    /// Adds the zones to `export` if clients query this server, and otherwise reports the records.
    pub(crate) fn finish(self, is_queried: bool, export: &mut Export) {
        let mut zones = SortedMap::new();
        let mut reported = SortedSet::new();
        let new = |export: &Export, line, name: &str| ZoneFact {
            at: export.cite(line),
            name: name.to_string(),
            software: Some(DnsSoftware::Dnsmasq),
            dynamic_update: self.domains.contains_key(name),
            ..ZoneFact::default()
        };
        if is_queried {
            for (domain, &line) in &self.domains {
                zones.insert(domain.as_str(), new(export, line, domain));
                let why = "dnsmasq also answers for its dynamic DHCP clients and for the names in \
                           its /etc/hosts; the scenario's zone lacks these names";
                export.warn(line, LineIssue::warning(why));
            }
        }
        for LocalName { line, name, data, ttl } in &self.records {
            let splits = || name.match_indices('.').map(|(at, _)| (&name[..at], &name[at + 1..]));
            let split =
                splits().find(|&(_, domain)| self.domains.contains_key(domain)).or(splits().next());
            let why = match split {
                _ if !is_queried => {
                    "the name is not imported, because no scope uses this DNS server"
                }
                _ if self.domains.contains_key(name) => "wildcard DNS names are not simulated",
                None => {
                    "the name is not imported, because Windows does not query DNS for a bare name"
                }
                Some((own, zone)) => {
                    let zone = zones.entry(zone).or_insert_with(|| new(export, *line, zone));
                    let at = export.cite(*line);
                    let ttl = match *ttl {
                        Ttl::Stated(ttl) => ttl,
                        Ttl::Local => self.local_ttl,
                        Ttl::Dhcp => self.dhcp_ttl.unwrap_or(self.local_ttl),
                    };
                    zone.add_ttl(own, Some(ttl));
                    let own = own.to_string();
                    match data {
                        Data::Address(address) => zone.addresses.push((at, own, *address)),
                        Data::Alias(target) => zone.aliases.push((at, own, target.clone())),
                    }
                    continue;
                }
            };
            if reported.insert(line.number) {
                export.warn(*line, LineIssue::warning(why));
            }
        }
        export.zones.extend(zones.into_values());
    }
}
