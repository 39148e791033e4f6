//! Parses the output of `nbtstat -n`, `-c`, `-r` and `-a` by its shape, in any language.
//!
//! A file may hold the output of several commands and computers. The counters of `-r` name no
//! computer, so they are assigned to the nearest table above them, or else to the first one below.

use super::adapters::Adapter;
use crate::facts::{ClientFact, Export, LookupFact, RecordFact};
use crate::formats::text::fields::{self, address, contains_any, is_prompt};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult, lines};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SortedMap, unique_in_order};
use winstorm_netbios::wins::NameKind;
use winstorm_netbios::wire::lmhosts::{LmhostsKeywords, LmhostsMapping};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// The time for which Windows caches a name (`CacheTimeout`). A cached name was looked up at least
/// once in that time.
const CACHE_TIMEOUT: SimDuration = SimDuration::from_mins(10);

/// The lines from one `Node IpAddress` line to the next.
#[derive(Default)]
struct Section<'a> {
    /// The line above, which names the adapter.
    heading: ExportLine<'a>,
    line: ExportLine<'a>,
    address: Option<Ipv4Addr>,
    scope: ScopeId,
    names: Vec<NameRow<'a>>,
    /// Whether the name table is another computer's (`-a`), which ends with a hardware address.
    is_remote: bool,
    resolved: Vec<Resolved<'a>>,
    preloaded: Vec<LmhostsMapping>,
    /// The counters in order: resolved by broadcast and by WINS, then registered likewise.
    counters: Vec<Counter<'a>>,
}

/// A row of a name table.
#[derive(Copy, Clone)]
struct NameRow<'a> {
    name: NetbiosName,
    /// The word in the type column, which means "unique" or "group".
    kind: &'a str,
}

/// A name that the computer resolved, with its address if shown.
struct Resolved<'a> {
    line: ExportLine<'a>,
    name: NetbiosName,
    address: Option<Ipv4Addr>,
}

/// A line of the statistics of `nbtstat -r`.
struct Counter<'a> {
    line: ExportLine<'a>,
    count: u64,
}

/// The identity of a computer: its name if known, or else the address of an adapter.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Computer {
    Named(NetbiosName),
    Unnamed(Ipv4Addr),
}

pub(crate) fn is_typical(line: &str) -> bool {
    let is_title = line.contains("netbios") && line.contains("stati") && !line.contains(['=', ':']);
    split_row(line).is_some_and(|(name, _, rest)| name.len() <= 30 && !rest.contains('<'))
        || node_address(line).is_some()
        || is_title && line.split(' ').count() > 3
        || contains_any(line, &[" by name server", " by broadcast"]) && counter(line).is_some()
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let mut sections = vec![Section::default()];
    let mut heading = ExportLine::default();
    let mut all = lines(text).peekable();
    while let Some(line) = all.next() {
        let has_no_node = sections.len() == 1 && sections[0].address.is_none();
        let section = sections.last_mut().expect("there is always a section");
        if let Some((address, scope)) = node_address(line.text) {
            let scope = export.ok_or_warn(line, fields::scope(export.code_page, scope));
            let mut new = Section { heading, line, address: Some(address), ..Section::default() };
            new.scope = scope.unwrap_or_default();
            if has_no_node {
                // Statistics that precede the first node address belong to that node.
                new.counters = std::mem::take(&mut section.counters);
                new.resolved = std::mem::take(&mut section.resolved);
            }
            sections.push(new);
        } else if let Some((name, suffix, rest)) = split_row(line.text) {
            let name = fields::name(export.code_page, name, suffix);
            export.ok_or_warn(line, name.and_then(|name| section.read_row(line, name, rest)));
        } else if let Some(count) = counter(line.text) {
            section.counters.push(Counter { line, count });
        } else if is_mac_address_line(line.text) {
            section.is_remote = true;
        } else if line.text.ends_with(':') {
            heading = line;
        } else if !is_decoration(&line, all.peek()) {
            export.warn(line, "not a line of nbtstat output".into());
        }
    }
    add_computers(sections, export);
}

/// Returns `true` for `MAC Address = 00-11-22-33-44-55`, which ends the table of a remote computer.
fn is_mac_address_line(text: &str) -> bool {
    text.split_once('=').is_some_and(|(_, mac)| mac.matches('-').count() == 5)
}

/// Returns `true` for a line without data, such as a prompt, a title, a rule or the headings above one.
fn is_decoration(line: &ExportLine, next: Option<&ExportLine>) -> bool {
    let is_rule = |line: &ExportLine| line.text.bytes().all(|byte| byte == b'-');
    line.is_indented
        || is_prompt(line.text)
        || is_rule(line)
        || contains_any(&line.text.to_lowercase(), &["netbios", "nbtstat"])
        || next.is_some_and(is_rule)
}

/// Groups the sections by computer. Adapters that register the same name belong to one computer.
fn add_computers(mut sections: Vec<Section>, export: &mut Export) {
    let mut names = SortedMap::new();
    let mut computers = SortedMap::<_, Vec<Section>>::new();
    for section in &mut sections {
        if section.is_remote || section.address.is_none() {
            let client = section.to_client(export);
            if client.name.is_some() {
                export.clients.push(client);
            }
            section.names.clear();
        }
    }
    let mut last = None;
    for section in sections {
        let own = section.address.filter(|address| !address.is_unspecified());
        if let Some((address, name)) = own.zip(section.computer_name()) {
            names.insert(address, name);
        }
        let key = own.map(|address| match names.get(&address) {
            Some(&name) => Computer::Named(name),
            None => Computer::Unnamed(address),
        });
        if let Some(computer) = key
            && (matches!(computer, Computer::Named(_)) || section.has_activity())
        {
            last = Some(computer);
        }
        match last {
            Some(_) if key != last && !section.has_activity() => {}
            Some(key) => computers.entry(key).or_default().push(section),
            None => {
                let counter = section.counters.first().map(|counter| counter.line);
                let resolved = section.resolved.first().map(|resolved| resolved.line);
                if let Some(line) = counter.or(resolved) {
                    let why = "the computer is unknown; add its `nbtstat -n` to the same file";
                    export.warn(line, why.into());
                }
            }
        }
    }
    for sections in computers.into_values() {
        add_computer(&sections, export);
    }
}

fn add_computer(sections: &[Section], export: &mut Export) {
    let named = sections.iter().find(|section| !section.names.is_empty()).unwrap_or(&sections[0]);
    let mut client = named.to_client(export);
    for counters in sections.iter().flat_map(|section| section.counters.chunks(4)) {
        match counters {
            [_, resolved, _, registered] => {
                client.uses_wins =
                    client.uses_wins.max(Some(resolved.count > 0 || registered.count > 0));
                if resolved.count == 0 {
                    let why = "WINS has resolved no name for this computer since it started, but \
                               may do so later";
                    export.warn(resolved.line, LineIssue::notice(why));
                }
            }
            _ => export.warn(counters[0].line, "expected four counters".into()),
        }
    }
    for line in sections.iter().flat_map(|section| &section.preloaded) {
        if client.preloaded.last() != Some(line) {
            client.preloaded.push(*line);
        }
    }
    let by_address = sections.iter().rev().filter_map(|section| Some((section.address?, section)));
    let by_address = SortedMap::from_iter(by_address);
    let addresses = unique_in_order(sections.iter().flat_map(|section| section.address));
    let adapters = addresses.into_iter().map(|address| Adapter {
        line: by_address[&address].line,
        name: by_address[&address].heading.text.to_lowercase(),
        addresses: vec![(address, None)],
        ..Adapter::default()
    });
    let place = export.clients.len();
    export.add_computer(named.line, client, adapters.collect());
    let own = export.clients.get(place).and_then(|client| client.addresses.first());
    let Some(&(client, _)) = own else { return };
    for &Resolved { line, name, address } in sections.iter().flat_map(|section| &section.resolved) {
        let at = export.cite(line);
        let is_group = name.suffix() == Suffix::DOMAIN_CONTROLLERS;
        export.answers.extend(address.map(|address| RecordFact {
            kind: if is_group { NameKind::InternetGroup } else { NameKind::Unique },
            addresses: vec![address],
            scope: named.scope.clone(),
            ..RecordFact::new(at.clone(), name)
        }));
        // The cache does not show which service answered.
        export.lookups.push(LookupFact {
            at,
            client,
            name,
            every: CACHE_TIMEOUT,
            asks_wins: false,
            needs_wins: false,
            is_unanswered: false,
            dns_denied: false,
            skips_dns: false,
            is_for_dns: false,
        });
    }
}

impl<'a> Section<'a> {
    /// Reads the columns after the name: type and status (`-n`), type, address and remaining life
    /// (`-c`), or none (`-r`).
    fn read_row(&mut self, line: ExportLine<'a>, name: NetbiosName, rest: &'a str) -> LineResult {
        let words = Vec::from_iter(rest.split_whitespace());
        match (words.iter().find_map(|word| address(word).ok()), &words[..]) {
            (Some(address), [.., "-1"]) => {
                let exact = !Suffix::OF_COMPUTER.contains(&name.suffix());
                let name = if exact { name } else { name.with_suffix(Suffix::WORKSTATION) };
                let keywords = LmhostsKeywords { preload: true, ..LmhostsKeywords::default() };
                self.preloaded.push(LmhostsMapping { name, address, keywords, exact });
            }
            (Some(_), _) if name.base().contains(&b'.') => {
                return Err(LineIssue::left_out("a DNS name or an address in the NetBIOS cache"));
            }
            (address @ Some(_), _) | (address, []) => {
                self.resolved.push(Resolved { line, name, address })
            }
            (None, [kind, ..]) => {
                self.names.push(NameRow { name, kind });
                let has_status = |stems| contains_any(&rest.to_lowercase(), stems);
                if has_status(&["confli", "konfli", "конфли"]) {
                    return Err(LineIssue::warning("another computer has registered this name"));
                } else if has_status(&["registering", "deregistered"]) {
                    return Err(LineIssue::warning("the name is imported although not registered"));
                }
            }
        }
        Ok(())
    }

    fn has_activity(&self) -> bool {
        self.resolved.len() + self.preloaded.len() + self.counters.len() > 0
    }

    /// Returns a row with a unique name, and so this language's word for "unique". The server
    /// service's name is unique, and the computer's name is registered before its workgroup's.
    fn unique_row(&self) -> Option<NameRow<'a>> {
        let is_group = |kind: &str| contains_any(&kind.to_lowercase(), &["group", "grup"]);
        let with = |suffix| {
            self.names.iter().find(|row| row.name.suffix() == suffix && !is_group(row.kind))
        };
        with(Suffix::SERVER).or(with(Suffix::WORKSTATION)).copied()
    }

    fn computer_name(&self) -> Option<NetbiosName> {
        self.unique_row().map(|row| row.name.with_suffix(Suffix::WORKSTATION))
    }

    /// Returns the facts in the name table, without the addresses.
    fn to_client(&self, export: &Export) -> ClientFact {
        let unique = self.unique_row().map(|row| row.kind);
        let names = self.names.iter().filter(|row| row.name != NetbiosName::MSBROWSE);
        let mut client = ClientFact {
            at: export.cite(self.line),
            name: self.computer_name().map(|name| name.text_in(export.code_page)),
            names: names.map(|row| (row.name, Some(row.kind) != unique)).collect(),
            ..ClientFact::default()
        };
        client.options.netbios_scope = Some(self.scope.clone()).filter(|scope| !scope.is_none());
        client
    }
}

/// Splits a row such as `FILES  <20>  UNIQUE  Registered` at its suffix.
fn split_row(line: &str) -> Option<(&str, Suffix, &str)> {
    let (name, rest) = line.split_once('<').filter(|(name, _)| !name.is_empty())?;
    let (digits, rest) = rest.split_once('>').filter(|(digits, _)| digits.len() == 2)?;
    Some((name, Suffix(fields::number_in(digits, 16).ok()?), rest))
}

/// Parses `Node IpAddress: [10.0.0.5] Scope Id: []` into the address and the scope.
fn node_address(line: &str) -> Option<(Ipv4Addr, &str)> {
    let (label, rest) = line.split_once('[')?;
    let (own, rest) = rest.split_once(']')?;
    if !label.contains(':') {
        return None;
    }
    let (_, scope) = rest.split_once('[')?;
    Some((address(own).ok()?, scope.strip_suffix(']')?))
}

/// Parses the number in `Resolved By Name Server = 12`.
fn counter(line: &str) -> Option<u64> {
    let (_, count) = line.split_once('=')?;
    fields::number(count).ok()
}
