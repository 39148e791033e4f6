//! Parses the `dhcpd.conf` of ISC's DHCP server (dhcpd.conf(5), dhcp-options(5)).
//!
//! Statements end in `;` and blocks are enclosed in braces. A block's options apply to everything
//! in it, regardless of their position.

use super::dhcp_options::CLASS_OPTION_IGNORED;
use super::fields::{address, before_comment, is_among, starts_with_any};
use super::lines::{ExportLine, LineIssue, LineResult, lines};
use super::{dhcp_options as code, fields};
use crate::facts::{DhcpServerFact, Export, MachineRef, OptionFacts};
use winstorm_base::{SortedMap, SortedSet};

/// The maximum nesting depth of blocks.
const NESTING_MAX: usize = 32;
const OPTIONS: [(&str, u16); 8] = [
    ("routers", code::ROUTERS),
    ("domain-name-servers", code::DNS_SERVERS),
    ("domain-name", code::DOMAIN),
    ("vendor-encapsulated-options", code::VENDOR_OPTIONS),
    ("netbios-name-servers", code::WINS_SERVERS),
    ("netbios-node-type", code::NODE_TYPE),
    ("netbios-scope", code::NETBIOS_SCOPE),
    ("domain-search", code::SEARCH_LIST),
];
/// The keywords of `dhcpd.conf` statements that are recognized but do not affect name resolution. A
/// statement is matched by its first word, up to the first hyphen.
const OTHERS: &str = "authoritative not allow deny ignore ddns max min log hardware filename next \
                      server update use get ping one always boot lease local omapi failover \
                      subclass spawn set do db dynamic pid site stash adaptive dhcp infinite \
                      interface match vendor";

/// A statement in `dhcpd.conf`: the words up to the next semicolon, brace or the end of the file.
struct Statement<'a> {
    line: ExportLine<'a>,
    words: Vec<String>,
    end: Option<char>,
}

/// The settings collected from a block.
#[derive(Default)]
struct Block {
    options: OptionFacts,
    /// The name of a `host` block.
    host: String,
    /// Whether the block matches the Windows vendor class.
    is_for_windows: bool,
}

struct DhcpdConf<'a> {
    ahead: std::vec::IntoIter<Statement<'a>>,
    /// The names of the option spaces that a `vendor-option-space` statement selects. Only options
    /// in these spaces are sent to clients.
    sent: SortedSet<String>,
    codes: SortedMap<String, u16>,
    /// The address ranges, resolved at the end because a pool may precede its subnet.
    ranges: Vec<(ExportLine<'a>, String, String)>,
    server: DhcpServerFact,
    export: &'a mut Export,
}

pub(super) fn is_typical(line: &str) -> bool {
    let first =
        ["option ", "range ", "default-lease-time", "fixed-address", "host ", "shared-network"];
    starts_with_any(line, &first) && line.contains([';', '{'])
        || line.starts_with("subnet ") && line.contains("netmask")
}

pub(super) fn read(text: &str, export: &mut Export) {
    let all = statements(text);
    let sending =
        all.iter().filter(|s| s.words.first().is_some_and(|w| w == "vendor-option-space"));
    let mut conf = DhcpdConf {
        sent: sending.filter_map(|statement| statement.words.get(1).cloned()).collect(),
        ahead: all.into_iter(),
        codes: OPTIONS.iter().map(|&(name, code)| (name.to_string(), code)).collect(),
        ranges: Vec::new(),
        server: DhcpServerFact { at: export.cite_file(), ..Default::default() },
        export,
    };
    let mut whole = Block::default();
    while let Some(line) = conf.fill(&mut whole, 0) {
        conf.export.warn(line, "unmatched closing brace".into());
    }
    for (line, first, last) in conf.ranges {
        let outcome = address(&first).and_then(|within| {
            let scope = conf.server.scope_of(within)?;
            scope.range(&first, &last).map(|range| scope.ranges.push(range))
        });
        conf.export.ok_or_warn(line, outcome);
    }
    conf.export.dhcp.push(DhcpServerFact { options: whole.options, ..conf.server });
}

fn statements(text: &str) -> Vec<Statement<'_>> {
    let (mut all, mut open, mut first) = (Vec::new(), String::new(), None);
    // The type in the definition of an option may stand in braces.
    let mut is_definition = false;
    for line in lines(text) {
        let (mut quoted, mut escaped) = (false, false);
        for letter in before_comment(line.text, '#').chars() {
            quoted ^= letter == '"' && !escaped;
            escaped = letter == '\\' && !escaped;
            is_definition |= letter == '=' && open.starts_with("option");
            if !quoted && (letter == ';' || matches!(letter, '{' | '}') && !is_definition) {
                let (line, words) = (first.take().unwrap_or(line), fields::words(&open));
                all.push(Statement { line, words, end: Some(letter) });
                (open, is_definition) = (String::new(), false);
            } else if first.is_some() || !letter.is_whitespace() {
                first.get_or_insert(line);
                open.push(if letter == ',' && !quoted { ' ' } else { letter });
            }
        }
        open.extend(first.map(|_| ' '));
    }
    all.extend(first.map(|line| Statement { line, words: fields::words(&open), end: None }));
    all
}

impl<'a> DhcpdConf<'a> {
    /// Parses statements up to a closing brace and returns its line, or `None` at the end of the
    /// file.
    fn fill(&mut self, block: &mut Block, depth: usize) -> Option<ExportLine<'a>> {
        loop {
            let Statement { line, words, end } = self.ahead.next()?;
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            let outcome = match end {
                Some('{') => self.block(line, &words, block, depth + 1),
                _ if words.is_empty() => Ok(()),
                Some(';') => self.statement(line, &words, block),
                _ => Err("missing semicolon".into()),
            };
            self.export.ok_or_warn(line, outcome);
            if end == Some('}') {
                return Some(line);
            }
        }
    }

    /// Skips the rest of a block, and returns `why` as the error.
    fn skip(&mut self, why: LineIssue) -> LineResult {
        let mut depth = 1;
        while depth > 0
            && let Some(Statement { end, .. }) = self.ahead.next()
        {
            depth += i64::from(end == Some('{')) - i64::from(end == Some('}'));
        }
        Err(why)
    }

    fn block(
        &mut self,
        line: ExportLine,
        head: &[&str],
        outer: &mut Block,
        depth: usize,
    ) -> LineResult {
        let (scopes, reservations) = (self.server.scopes.len(), self.server.reservations.len());
        let kind = head.first().unwrap_or(&"").to_lowercase();
        let mut block = Block { is_for_windows: names_windows(head), ..Default::default() };
        match (kind.as_str(), head) {
            _ if depth > NESTING_MAX => return self.skip("blocks are nested too deeply".into()),
            ("subnet", [_, network, _, mask]) => {
                let subnet = address(network).and_then(|network| fields::subnet(network, mask));
                let at = self.export.cite(line);
                if let Err(why) = subnet.and_then(|it| self.server.add_scope(at, it).map(drop)) {
                    return self.skip(why);
                }
            }
            ("host", [_, name]) => block.host = name.to_string(),
            _ if is_among(&kind, "shared-network group pool class subclass if elsif else") => {}
            _ if is_among(&kind, "key zone failover on subnet6") => {
                return self.skip(LineIssue::IRRELEVANT);
            }
            _ => return self.skip("unknown dhcpd.conf block; its contents were skipped".into()),
        }
        if self.fill(&mut block, depth).is_none() {
            self.export.warn(
                line,
                LineIssue::warning("the block is not closed; the file may be truncated"),
            );
        }
        if is_among(&kind, "subnet host shared-network group") {
            return self.inherit_options(head, &block.options, scopes, reservations);
        } else if block.options == OptionFacts::default() {
            return Ok(());
        } else if kind != "pool" && !block.is_for_windows {
            return Err(CLASS_OPTION_IGNORED);
        }
        outer.options = block.options.or(&outer.options);
        Err(LineIssue::guessed(
            "the options of this block are assumed to apply to all clients of the enclosing block",
        ))
    }

    /// Applies a block's options to the scopes and reservations declared inside the block. `scopes`
    /// and `reservations` are the indices of the first such scope and reservation.
    fn inherit_options(
        &mut self,
        head: &[&str],
        options: &OptionFacts,
        scopes: usize,
        reservations: usize,
    ) -> LineResult {
        let scopes = &mut self.server.scopes[scopes..];
        let reservations = &mut self.server.reservations[reservations..];
        for scope in scopes.iter_mut() {
            scope.options = scope.options.or(options);
        }
        match (head, scopes) {
            (["shared-network", name], [only]) => only.name = Some(name.to_string()),
            (["shared-network", ..], [_, _, ..]) => return Err(code::SHARED_NETWORK_SPLIT),
            (_, []) if reservations.is_empty() && *options != OptionFacts::default() => {
                return Err(CLASS_OPTION_IGNORED);
            }
            // Only without a scope; otherwise the reservations inherit the options through it.
            (_, []) => reservations.iter_mut().for_each(|it| it.options = it.options.or(options)),
            _ => {}
        }
        Ok(())
    }

    fn statement(&mut self, line: ExportLine<'a>, words: &[&str], block: &mut Block) -> LineResult {
        let first = words[0].to_lowercase();
        match (first.as_str(), &words[1..]) {
            ("option", [name, "code", code, ..]) => {
                self.codes.insert(name.to_lowercase(), fields::number(code.trim_end_matches('='))?);
            }
            ("option", [name, values @ ..]) => {
                let code = match self.codes.get(&name.to_lowercase()) {
                    None if name.starts_with("netbios-n") => return Err("unknown option".into()),
                    code => *code.ok_or(LineIssue::IRRELEVANT)?,
                };
                let vendor = match name.split_once('.') {
                    None => "",
                    Some((space, _)) if self.sent.contains(space) && values == ["2"] => "MSFT",
                    Some(_) => return Err(LineIssue::IRRELEVANT),
                };
                block.options.set(vendor, code, values)?;
            }
            ("default-lease-time", time) => block.options.set("", code::LEASE, time)?,
            ("range", ["dynamic-bootp", ends @ ..] | ends) => match ends {
                [first, last] | [first @ last] => {
                    self.ranges.push((line, first.to_string(), last.to_string()));
                }
                _ => return Err("a range must have one or two addresses".into()),
            },
            ("fixed-address", reserved) => {
                for reserved in fields::addresses(reserved)? {
                    self.server.reserve(self.export.cite(line), reserved, &block.host);
                }
            }
            ("server-identifier" | "local-address", [own]) => {
                self.server.server = MachineRef::of(own)
            }
            ("match", condition) if names_windows(condition) => block.is_for_windows = true,
            ("include", _) => return Err(LineIssue::INCLUDE),
            _ if first.split('-').take(1).any(|part| is_among(part, OTHERS)) => {
                return Err(LineIssue::IRRELEVANT);
            }
            _ => return Err("unknown dhcpd.conf statement".into()),
        }
        Ok(())
    }
}

fn names_windows(condition: &[&str]) -> bool {
    let is_denied = condition.iter().any(|word| is_among(word, "not !="));
    !is_denied && condition.iter().any(|word| word.contains("MSFT"))
}
