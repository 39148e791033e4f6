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
    /// The rows of a name table, each with the word in its type column.
    names: Vec<(NetbiosName, &'a str)>,
    /// Whether the name table is another computer's (`-a`), which ends with a hardware address.
    is_remote: bool,
    /// The names that the computer resolved, each with its address if shown.
    resolved: Vec<(ExportLine<'a>, NetbiosName, Option<Ipv4Addr>)>,
    preloaded: Vec<LmhostsMapping>,
    /// The counters in order: resolved by broadcast and by WINS, then registered likewise.
    counters: Vec<(ExportLine<'a>, u64)>,
}

pub(crate) fn is_typical(line: &str) -> bool {
    let is_title = line.contains("netbios") && line.contains("stati") && !line.contains(['=', ':']);
    split_row(line).is_some_and(|(name, _, rest)| name.len() <= 30 && !rest.contains('<'))
        || node_address(line).is_some()
        || is_title && line.split(' ').count() > 3
        || contains_any(line, &[" by name server", " by broadcast"]) && counter(line).is_some()
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let (mut sections, mut heading) = (vec![Section::default()], ExportLine::default());
    let mut all = lines(text).peekable();
    while let Some(line) = all.next() {
        let has_no_node = sections.len() == 1 && sections[0].address.is_none();
        let section = sections.last_mut().expect("there is always a section");
        let is_rule = |it: &ExportLine| it.text.bytes().all(|it| it == b'-');
        let mut outcome = Ok(());
        if let Some((address, scope)) = node_address(line.text) {
            let scope = export.ok_or_warn(line, fields::scope(export.code_page, scope));
            let mut new = Section { heading, line, address: Some(address), ..Section::default() };
            new.scope = scope.unwrap_or_default();
            if has_no_node {
                new.counters = std::mem::take(&mut section.counters);
                new.resolved = std::mem::take(&mut section.resolved);
            }
            sections.push(new);
        } else if let Some((name, suffix, rest)) = split_row(line.text) {
            let name = fields::name(export.code_page, name, suffix);
            outcome = name.and_then(|name| section.read_row(line, name, rest));
        } else if let Some(count) = counter(line.text) {
            section.counters.push((line, count));
        } else if line.text.split_once('=').is_some_and(|it| it.1.matches('-').count() == 5) {
            section.is_remote = true;
        } else if line.text.ends_with(':') {
            heading = line;
        } else if !(line.is_indented
            || is_prompt(line.text)
            || is_rule(&line)
            || contains_any(&line.text.to_lowercase(), &["netbios", "nbtstat"])
            || all.peek().is_some_and(is_rule))
        {
            outcome = Err("not a line of nbtstat output".into());
        }
        export.ok_or_warn(line, outcome);
    }
    add_computers(sections, export);
}

/// Groups the sections by computer. Adapters that register the same name belong to one computer.
fn add_computers(mut sections: Vec<Section>, export: &mut Export) {
    let (mut names, mut computers) = (SortedMap::new(), SortedMap::<_, Vec<Section>>::new());
    for section in &mut sections {
        if section.is_remote || section.address.is_none() {
            let client = section.to_client(export);
            export.clients.extend(client.name.is_some().then_some(client));
            section.names.clear();
        }
    }
    let mut last = None;
    for section in sections {
        let own = section.address.filter(|it| !it.is_unspecified());
        if let Some((address, name)) = own.zip(section.computer_name()) {
            names.insert(address, name);
        }
        let key = own.map(|it| names.get(&it).copied().ok_or(it));
        last = key.filter(|it| it.is_ok() || section.has_activity()).or(last);
        match last {
            Some(_) if key != last && !section.has_activity() => {}
            Some(key) => computers.entry(key).or_default().push(section),
            None => {
                let resolved = section.resolved.iter().map(|it| it.0);
                for line in section.counters.iter().map(|it| it.0).chain(resolved).take(1) {
                    let why = "the computer is unknown; add its `nbtstat -n` to the same file";
                    export.warn(line, why.into());
                }
            }
        }
    }
    computers.into_values().for_each(|sections| add_computer(&sections, export));
}

fn add_computer(sections: &[Section], export: &mut Export) {
    let named = sections.iter().find(|it| !it.names.is_empty()).unwrap_or(&sections[0]);
    let mut client = named.to_client(export);
    for counters in sections.iter().flat_map(|it| it.counters.chunks(4)) {
        match counters {
            [_, resolved, _, registered] => {
                client.uses_wins = client.uses_wins.max(Some(resolved.1 > 0 || registered.1 > 0));
                if resolved.1 == 0 {
                    let why = "WINS has resolved no name for this computer since it started, but \
                               may do so later";
                    export.warn(resolved.0, LineIssue::notice(why));
                }
            }
            _ => export.warn(counters[0].0, "expected four counters".into()),
        }
    }
    for line in sections.iter().flat_map(|it| &it.preloaded) {
        if client.preloaded.last() != Some(line) {
            client.preloaded.push(*line);
        }
    }
    let by_address = sections.iter().rev().filter_map(|it| Some((it.address?, it)));
    let by_address = SortedMap::from_iter(by_address);
    let addresses = unique_in_order(sections.iter().flat_map(|it| it.address));
    let adapters = addresses.into_iter().map(|address| Adapter {
        line: by_address[&address].line,
        name: by_address[&address].heading.text.to_lowercase(),
        addresses: vec![(address, None)],
        ..Adapter::default()
    });
    let place = export.clients.len();
    export.add_computer(named.line, client, adapters.collect());
    let own = export.clients.get(place).and_then(|it| it.addresses.first());
    let Some(&(client, _)) = own else { return };
    for &(line, name, address) in sections.iter().flat_map(|it| &it.resolved) {
        let (at, is_group) = (export.cite(line), name.suffix() == Suffix::DOMAIN_CONTROLLERS);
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
        match (words.iter().find_map(|it| address(it).ok()), &words[..]) {
            (Some(address), [.., "-1"]) => {
                let exact = !Suffix::OF_COMPUTER.contains(&name.suffix());
                let name = if exact { name } else { name.with_suffix(Suffix::WORKSTATION) };
                let keywords = LmhostsKeywords { preload: true, ..LmhostsKeywords::default() };
                self.preloaded.push(LmhostsMapping { name, address, keywords, exact });
            }
            (Some(_), _) if name.base().contains(&b'.') => {
                return Err(LineIssue::left_out("a DNS name or an address in the NetBIOS cache"));
            }
            (address @ Some(_), _) | (address, []) => self.resolved.push((line, name, address)),
            (None, _) if contains_any(&rest.to_lowercase(), &["confli", "konfli"]) => {
                return Err(LineIssue::warning("another computer has registered this name"));
            }
            (None, [kind, ..]) => self.names.push((name, kind)),
        }
        Ok(())
    }

    fn has_activity(&self) -> bool {
        self.resolved.len() + self.preloaded.len() + self.counters.len() > 0
    }

    /// Returns a row with a unique name, and so this language's word for "unique". The server
    /// service's name is unique, and the computer's name is registered before its workgroup's.
    fn unique_row(&self) -> Option<(NetbiosName, &'a str)> {
        let is_group = |kind: &str| contains_any(&kind.to_lowercase(), &["group", "grup"]);
        let with = |suffix| self.names.iter().find(|it| it.0.suffix() == suffix && !is_group(it.1));
        with(Suffix::SERVER).or(with(Suffix::WORKSTATION)).copied()
    }

    fn computer_name(&self) -> Option<NetbiosName> {
        self.unique_row().map(|it| it.0.with_suffix(Suffix::WORKSTATION))
    }

    /// Returns the facts in the name table, without the addresses.
    fn to_client(&self, export: &Export) -> ClientFact {
        let unique = self.unique_row().map(|it| it.1);
        let names = self.names.iter().filter(|it| it.0 != NetbiosName::MSBROWSE);
        let mut client = ClientFact {
            at: export.cite(self.line),
            name: self.computer_name().map(|it| it.text_in(export.code_page)),
            names: names.map(|&(name, kind)| (name, Some(kind) != unique)).collect(),
            ..ClientFact::default()
        };
        client.options.netbios_scope = Some(self.scope.clone()).filter(|it| !it.is_none());
        client
    }
}

/// Splits a row such as `FILES  <20>  UNIQUE  Registered` at its suffix.
fn split_row(line: &str) -> Option<(&str, Suffix, &str)> {
    let (name, rest) = line.split_once('<').filter(|it| !it.0.is_empty())?;
    let (digits, rest) = rest.split_once('>').filter(|it| it.0.len() == 2)?;
    Some((name, Suffix(fields::number_in(digits, 16).ok()?), rest))
}

/// Parses `Node IpAddress: [10.0.0.5] Scope Id: []` into the address and the scope.
fn node_address(line: &str) -> Option<(Ipv4Addr, &str)> {
    let (label, rest) = line.split_once('[')?;
    let (own, rest) = rest.split_once(']').filter(|_| label.contains(':'))?;
    Some((address(own).ok()?, rest.split_once('[')?.1.strip_suffix(']')?))
}

/// Parses the number in `Resolved By Name Server = 12`.
fn counter(line: &str) -> Option<u64> {
    fields::number(line.split_once('=')?.1).ok()
}
