//! Reads zone files (RFC 1035 5.1), including the Windows extensions: `WINS` and `WINSR` records
//! (Q164176) and `[AGE:n]`.
//!
//! Existing libraries reject a whole file that contains these extensions, and do not report a
//! record's line number.

use crate::facts::{Citation, Export, WinsLookupFact, ZoneFact};
use crate::formats::text::fields::{address, before_comment, dns_name, duration, is_among};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult, lines};
use winstorm_base::{BigEndian, SimDuration};
use winstorm_dns::{CONTROLLERS, DnsSoftware};

const OTHER_TYPES: &str = "AAAA MX TXT SRV PTR HINFO SPF CAA DHCID DNAME DS DNSKEY RRSIG NSEC \
                           NSEC3 NSEC3PARAM SSHFP TLSA NAPTR RP LOC WKS AFSDB HTTPS SVCB";
/// The index of MINIMUM among the fields of an SOA record.
pub(crate) const SOA_MINIMUM: usize = 6;
/// Zone name used when none can be determined (RFC 2606).
const FALLBACK_ZONE_NAME: &str = "zone.example";

/// The issue for a record that does not affect the resolution of short names.
pub(crate) const UNUSED_TYPE: LineIssue =
    LineIssue::left_out("only A, CNAME, WINS and domain controller SRV records are imported");

/// Parser state carried from one line of a zone file to the next.
#[derive(Default)]
pub(crate) struct ZoneParser {
    origin: Option<String>,
    /// Fully qualified owner name of the previous record.
    owner: Option<String>,
    /// The DNS server that wrote the file, if its header shows that.
    software: Option<DnsSoftware>,
    /// The value of the latest `$TTL` directive (RFC 2308 section 4).
    default_ttl: Option<SimDuration>,
    /// The SOA record's MINIMUM field, if it serves as the default TTL.
    soa_ttl: Option<SimDuration>,
    /// The TTL of the latest record that states one.
    last_ttl: Option<SimDuration>,
}

/// A resource record. All text is in lower case.
pub(crate) struct ResourceRecord<'a> {
    /// The fully qualified name.
    pub owner: &'a str,
    pub ttl: Option<SimDuration>,
    pub kind: &'a str,
    pub data: &'a [&'a str],
}

pub(crate) fn is_typical(line: &str) -> bool {
    let words: Vec<&str> = before_comment(line, ';').split_whitespace().take(7).collect();
    let is_record = |pair: &[&str]| match pair[0] {
        "a" => address(pair[1]).is_ok(),
        "soa" | "cname" | "ns" | "ptr" => pair[1].contains('.') || words.contains(&"in"),
        "wins" | "winsr" => line.starts_with('@') || words.contains(&"in"),
        "$origin" | "$ttl" => true,
        _ => false,
    };
    words.windows(2).any(is_record)
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let mut file = ZoneParser::default();
    let mut all = lines(text);
    let mut exporter = None;
    while let Some(line) = all.next() {
        let mut entry = before_comment(line.text, ';').to_string();
        file.software = file.software.or(file.software_shown_by(line.text));
        if entry.is_empty() {
            file.origin = zone_name_from_comment(line.text).or(file.origin);
            if let [";", "Server:", name] = line.text.split_whitespace().collect::<Vec<_>>()[..] {
                exporter = dns_name(name).ok();
            }
            continue;
        }
        let has = |text: &str, bracket| before_comment(text, bracket).len() < text.len();
        let mut is_open = has(&entry, '(') && !has(&entry, ')');
        while is_open && let Some(more) = all.next() {
            let more = before_comment(more.text, ';');
            is_open = !has(more, ')');
            entry.extend([" ", more]);
        }
        if is_open {
            export.warn(
                line,
                LineIssue::warning("the parenthesis is not closed; the file may be truncated"),
            );
        }
        let entry = entry.replace(['(', ')'], " ").to_lowercase();
        let outcome = file.read_entry(line, &entry.split_whitespace().collect::<Vec<_>>(), export);
        export.ok_or_warn(line, outcome);
    }
    export.zones.retain(|zone| !is_reverse(&zone.name));
    for zone in &mut export.zones {
        zone.servers.extend(exporter.clone().filter(|server| !zone.servers.contains(server)));
    }
}

pub(crate) fn is_reverse(zone: &str) -> bool {
    zone.ends_with("in-addr.arpa") || zone.ends_with("ip6.arpa")
}

/// Extracts the zone name from the comment that Windows writes at the top of a zone file.
fn zone_name_from_comment(comment: &str) -> Option<String> {
    match comment.trim_start_matches(';').split_whitespace().collect::<Vec<_>>()[..] {
        ["Database", "file", .., "in", "zone", name]
        | ["Database", "file", .., "for", name, "zone."]
        | ["Zone:", name] => dns_name(name).ok(),
        _ => None,
    }
}

/// Guesses the zone name from the file name (`corp.example.dns`, `db.corp.example`), or else from
/// the domain of the `primary` server.
pub(crate) fn guess_zone_name(file: &str, primary: Option<&str>) -> String {
    let mut stem = file.trim_start_matches("db.");
    for ending in [".txt", ".bak", ".dns", ".zone", ".db", ".hosts"] {
        stem = stem.trim_end_matches(ending);
    }
    let by_file = Some(stem).filter(|stem| stem.contains('.') || *stem == "globalnames");
    let by_server = primary.and_then(|name| Some(name.split_once('.')?.1));
    let mut names = by_file.into_iter().chain(by_server);
    names.find_map(|name| dns_name(name).ok()).unwrap_or(FALLBACK_ZONE_NAME.to_string())
}

impl ZoneParser {
    /// Returns the DNS server that writes `line` into the header of its zone files, if only one
    /// does. Ordinary records and directives prove nothing.
    fn software_shown_by(&self, line: &str) -> Option<DnsSoftware> {
        match line.split_whitespace().take(12).collect::<Vec<_>>()[..] {
            [";", "Zone", "version:", _] | [";", "Time:", .., "UTC"] => Some(DnsSoftware::Windows),
            [";", "Database", "file", _, "for" | "in", _, _] => Some(DnsSoftware::Windows),
            [";", "Zone", "dump", "of", _] | [";", "BIND", "version", ..] => {
                Some(DnsSoftware::Bind)
            }
            // BIND saves a zone relative to the root, and spells out the TTL in a comment.
            ["$TTL", _, ";", _, _, ..] if self.origin.as_deref() == Some("") => {
                Some(DnsSoftware::Bind)
            }
            _ => None,
        }
    }

    fn qualify(&self, name: &str) -> String {
        match (name.strip_suffix('.'), self.origin.as_deref().unwrap_or_default()) {
            (Some(full), _) => full.to_string(),
            (_, origin) if name == "@" => origin.to_string(),
            (_, "") => name.to_string(),
            (_, origin) => format!("{name}.{origin}"),
        }
    }

    fn read_entry(&mut self, line: ExportLine, words: &[&str], export: &mut Export) -> LineResult {
        match words {
            ["$origin", "."] => self.origin = Some(String::new()),
            ["$origin", name] => self.origin = Some(dns_name(&self.qualify(name))?),
            ["$ttl", ttl] => self.default_ttl = Some(duration(ttl)?),
            ["$include", ..] => return Err(LineIssue::INCLUDE),
            _ => return self.read_record_entry(line, words, export),
        }
        Ok(())
    }

    /// Reads `[owner] [TTL] [class] type data` (RFC 1035 section 5.1). A record without an owner has
    /// that of the previous record.
    fn read_record_entry(
        &mut self,
        line: ExportLine,
        words: &[&str],
        export: &mut Export,
    ) -> LineResult {
        let (owner, rest) = match words {
            [owner, rest @ ..] if !line.is_indented || *owner == "@" => (Some(*owner), rest),
            _ => (None, words),
        };
        // Windows writes the timestamp of a dynamic record as `[AGE:n]` or `[Aging:n]`.
        let is_age = |word: &str| word.starts_with("[ag");
        let before = rest.iter().take_while(|w| **w == "in" || is_age(w) || duration(w).is_ok());
        let (before, rest_of_record) = rest.split_at(before.count());
        let [kind, data @ ..] = rest_of_record else {
            return Err("the record has no type".into());
        };
        let is_soa = *kind == "soa";
        let minimum = data.get(SOA_MINIMUM).filter(|_| is_soa).and_then(|word| duration(word).ok());
        let ttl = self.ttl_of(before.iter().find_map(|word| duration(word).ok()), minimum);
        if self.origin.is_none() && is_soa {
            self.origin = owner.and_then(|owner| owner.strip_suffix('.')).map(String::from);
        }
        if self.origin.is_none() {
            let why = "the zone name is derived from the name of the file or its server, or else a \
                placeholder is used";
            export.warn(line, LineIssue::guessed(why));
            let primary = data.first().copied().filter(|_| is_soa);
            self.origin = Some(guess_zone_name(&export.base_name(), primary));
        }
        let owner =
            owner.map(|name| self.qualify(name)).or(self.owner.take()).unwrap_or(self.qualify("@"));
        self.owner = Some(owner.clone());
        let at = export.cite(line);
        // A zone transfer ends by repeating its SOA record, which must not start a new zone.
        if export.zones.last().is_none_or(|zone| is_soa && zone.name != owner) {
            let name = dns_name(&if is_soa { owner.clone() } else { self.qualify("@") })?;
            export.zones.push(ZoneFact {
                at: at.clone(),
                name,
                software: self.software,
                ..Default::default()
            });
        }
        let zone = export.zones.last_mut().expect("the first record adds a zone");
        zone.dynamic_update |= rest.iter().any(|word| is_age(word));
        if let Some(minimum) = minimum {
            zone.set_negative_ttl(ttl, minimum);
        }
        let outcome =
            self.read_record(at, &ResourceRecord { owner: &owner, ttl, kind, data }, zone);
        if zone.dynamic_update || zone.wins.is_some() {
            zone.software = Some(DnsSoftware::Windows);
        }
        outcome
    }

    /// Returns the TTL of the next record, given the one that it states. `minimum` is the MINIMUM
    /// field if the record is an SOA record.
    ///
    /// Without `$TTL`, RFC 1035 section 5.1 repeats the last stated TTL. Windows uses MINIMUM
    /// instead, and so does BIND if the SOA record states no TTL.
    fn ttl_of(
        &mut self,
        stated: Option<SimDuration>,
        minimum: Option<SimDuration>,
    ) -> Option<SimDuration> {
        if minimum.is_some() {
            let is_default = stated.is_none() || self.software == Some(DnsSoftware::Windows);
            self.soa_ttl = minimum.filter(|_| is_default);
        }
        self.last_ttl = stated.or(self.last_ttl);
        stated.or(self.default_ttl).or(self.soa_ttl).or(self.last_ttl)
    }

    pub(crate) fn read_record(
        &self,
        at: Citation,
        &ResourceRecord { owner, ttl, kind, data }: &ResourceRecord<'_>,
        zone: &mut ZoneFact,
    ) -> LineResult {
        let is_top = owner == zone.name;
        let within = owner.strip_suffix(&zone.name).and_then(|within| within.strip_suffix('.'));
        let within = within
            .ok_or(LineIssue::left_out("the name is not below the zone's origin"))
            .and_then(dns_name);
        match (kind, data) {
            ("winsr" | "wins-r" | "type65282", _) => {
                return Err(LineIssue::warning(
                    "WINS-R is not simulated; reverse lookups query the host itself over NetBIOS, \
                     not WINS (Q154553)",
                ));
            }
            ("srv", [.., target]) if owner.starts_with(CONTROLLERS) => {
                zone.controller.get_or_insert(dns_name(&self.qualify(target))?);
            }
            _ if is_reverse(&zone.name) && is_among(kind, "soa ns a cname")
                || is_among(kind, OTHER_TYPES) =>
            {
                return Err(UNUSED_TYPE);
            }
            _ if owner.starts_with('*') => {
                return Err(LineIssue::warning("wildcards are not simulated"));
            }
            ("soa" | "ns", [server, ..]) if is_top => {
                let server = dns_name(&self.qualify(server))?;
                zone.has_apex = true;
                if !zone.servers.contains(&server) {
                    zone.servers.push(server);
                }
            }
            ("ns", [_]) => {
                return Err(LineIssue::left_out("a delegation; the child zone has its own file"));
            }
            ("a", [host]) => {
                let (name, host) = (within?, address(host)?);
                zone.add_ttl(&name, ttl);
                zone.addresses.push((at, name, host));
            }
            ("cname", [target]) => {
                let (name, target) = (within?, dns_name(&self.qualify(target))?);
                zone.add_ttl(&name, ttl);
                zone.aliases.push((at, name, target));
            }
            ("type65281", _) if zone.software == Some(DnsSoftware::Bind) => {
                return Err(LineIssue::warning(
                    "BIND ignores this WINS record, but the Windows primary server uses it; import \
                     the primary's zone file as well",
                ));
            }
            ("wins" | "type65281", _) if is_top => {
                let record =
                    parse_wins_record(at, data).ok_or("the WINS record has no usable servers")?;
                if record.servers.iter().any(|server| server.is_loopback()) {
                    return Err(LineIssue::LOOPBACK);
                }
                zone.wins = Some(record);
                return Err(LineIssue::notice(
                    "this zone looks up missing names in WINS, so DNS clients also depend on WINS",
                ));
            }
            ("wins", _) => {
                return Err(LineIssue::notice("a WINS record takes effect only at the zone root"));
            }
            _ => return Err("unknown zone file record".into()),
        }
        Ok(())
    }
}

/// The bit that stands for `LOCAL` in the flags of a raw WINS record (MS-DNSP, DNS_RPC_RECORD_WINS).
const WINS_FLAG_LOCAL: u32 = 0x0001_0000;

/// Parses the data of a WINS record: `[LOCAL] L2 C900 address..`, the same form with bare numbers,
/// or raw bytes (RFC 3597 5). Returns `None` if the data is malformed or lists no server.
fn parse_wins_record(at: Citation, data: &[&str]) -> Option<WinsLookupFact> {
    let mut fact = WinsLookupFact::new(at, Vec::new());
    if let [r"\#", _, digits @ ..] = data {
        // The layout is flags, two times, a count and the addresses. Each time is read in whichever
        // byte order gives the smaller value.
        let bytes = data_encoding::HEXLOWER.decode(digits.concat().as_bytes()).ok()?;
        let mut bytes = BigEndian::new(&bytes);
        let time = |n: u32| SimDuration::from_secs(n.min(n.swap_bytes()).into());
        let flags = bytes.u32().ok()?;
        fact.is_local = (flags | flags.swap_bytes()) & WINS_FLAG_LOCAL != 0;
        [fact.timeout, fact.cache, _] = [(); 3].map(|()| bytes.u32().ok().map(time));
        fact.servers = std::iter::from_fn(|| bytes.ipv4().ok()).collect();
    } else {
        fact.is_local = data.contains(&"local");
        for word in data.iter().filter(|word| **word != "local") {
            match (address(word), duration(word.trim_start_matches(['l', 'c'])).ok()) {
                (Ok(server), _) => fact.servers.push(server),
                (_, time) if word.starts_with('c') || fact.timeout.is_some() => {
                    fact.cache = Some(time?)
                }
                (_, time) => fact.timeout = Some(time?),
            }
        }
    }
    (!fact.servers.is_empty()).then_some(fact)
}
