//! Parses the `dhcpd.conf` of ISC's DHCP server (dhcpd.conf(5), dhcp-options(5)).
//!
//! Statements end in `;` and blocks are enclosed in braces. The order of precedence is host, class,
//! pool, subnet. Each of these brings along the blocks that enclose it, except those that also
//! enclose the client's subnet. Within a block the later statement wins, and of two classes the
//! earlier one.

use super::expression::{Classes, is_of_vendor};
use super::policy::{ALWAYS, Condition, ConditionId, Policy, Pool, Rule, Setting};
use super::{leases, options as code};
use crate::facts::{DhcpServerFact, Export, FailoverFact, MachineRef, Origin, OriginLevel};
use crate::formats::text::fields;
use crate::formats::text::fields::{address, before_comment, is_among, starts_with_any};
use crate::formats::text::keywords::is_listed;
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult, lines};
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_dhcp::model::DhcpSoftware;

/// The maximum nesting depth of blocks.
const NESTING_MAX: usize = 32;
/// The statements that do not affect name resolution. The parameters of DNS updates are among them,
/// because `ddns-update-style` is reported.
const HARMLESS: &str = "abandon-lease-time adaptive-lease-time-threshold always-broadcast \
    always-reply-rfc1048 authoritative boot-unknown-clients db-time-format ddns-*name \
    ddns-dual-stack-mixed-mode ddns-*guard-* ddns-local-address* ddns-ttl ddns-update-style+none \
    ddns-updates delayed-ack dhcp-cache-threshold dhcpv6-* do-*-updates dont-use-fsync \
    dynamic-bootp-lease-* echo-client-id filename fixed-*6 get-lease-hostnames \
    hardware host-identifier ignore-client-uids infinite-is-reserved interface lease+limit \
    lease-file-name lease-id-format local-port log log(* log-facility log-threshold-* \
    max-ack-delay max-lease-time min-secs next-server not+authoritative omapi-key \
    omapi-port one-lease-per-client pid-file-name ping-check ping-cltt-secs ping-timeout* \
    remote-port server-duid server-id-check server-name set site-option-space stash-agent-options \
    update-conflict-detection update-optimization update-static-leases use-host-decl-names \
    use-lease-addr-for-default-route";
/// The requests that `allow`, `deny` and `ignore` may name outside a pool.
const REQUESTS: &str = "booting bootp client-updates declines duplicates dynamic+bootp \
    *known-clients *known+clients leasequery";

/// A statement: the text up to the next semicolon, brace or the end of the file. Commas outside
/// quotes are replaced by spaces.
pub(crate) struct Statement<'a> {
    pub line: ExportLine<'a>,
    pub text: String,
    pub end: Option<char>,
}

/// The file as a whole, or a declaration in it. An `if` block is part of the block around it.
#[derive(Default)]
struct Block {
    /// The block from which this block inherits.
    parent: Option<usize>,
    kind: String,
    name: String,
    rules: Vec<Rule>,
    /// The condition of a class's `match if` statement.
    test: Option<ConditionId>,
    /// The data expression that selects the subclasses of a class.
    selector: Option<String>,
    /// The subclasses of a class, each with its condition and the block that holds its options.
    subclasses: SortedSet<GuardedBlock>,
    permits: Vec<Permit>,
    has_fixed_address: bool,
    /// The name of the failover relationship that covers the block's ranges.
    failover: Option<String>,
}

/// A block that applies to the clients that meet a condition.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct GuardedBlock {
    when: ConditionId,
    block: usize,
}

impl GuardedBlock {
    fn always(block: usize) -> Self {
        GuardedBlock { when: ALWAYS, block }
    }
}

/// An `allow` or `deny` statement of a pool.
struct Permit {
    allows: bool,
    /// The words after `allow` or `deny`.
    whom: Vec<String>,
}

/// A `range` statement, whose addresses are not parsed yet.
struct Range<'a> {
    line: ExportLine<'a>,
    first: String,
    last: String,
    block: usize,
}

/// The position of a statement.
#[derive(Copy, Clone)]
struct Context {
    block: usize,
    /// The conjunction of the enclosing `if` conditions.
    when: ConditionId,
    depth: usize,
}

struct DhcpdConf<'a, 'e> {
    ahead: std::vec::IntoIter<Statement<'a>>,
    policy: Policy<'a>,
    blocks: Vec<Block>,
    /// The block of each class, by name.
    classes: SortedMap<String, usize>,
    /// The failover relationships, by name.
    failover: SortedMap<String, FailoverFact>,
    /// The number of each vendor option space.
    spaces: SortedMap<String, usize>,
    /// The codes of the options that the file defines.
    codes: SortedMap<String, u16>,
    /// The stand-in address of each host name.
    names: SortedMap<String, Ipv4Addr>,
    /// The address ranges with their blocks, resolved at the end because a pool may precede its
    /// subnet.
    ranges: Vec<Range<'a>>,
    /// The block of each of the server's scopes.
    subnets: Vec<usize>,
    /// The block of each of the server's reservations.
    hosts: Vec<usize>,
    server: DhcpServerFact,
    export: &'e mut Export,
}

pub(crate) fn is_typical(line: &str) -> bool {
    let first =
        ["option ", "range ", "default-lease-time", "fixed-address", "host ", "shared-network"];
    starts_with_any(line, &first) && line.contains([';', '{'])
        || line.starts_with("subnet ") && line.contains("netmask")
        || line.starts_with("failover peer ")
        || line.starts_with("lease ") && line.ends_with('{')
        || is_of_ipv6(line) && line.contains([';', '{'])
}

fn is_of_ipv6(statement: &str) -> bool {
    starts_with_any(statement, &["subnet6 ", "range6 ", "preferred-lifetime ", "option dhcp6."])
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let all = statements(text);
    if all.iter().any(leases::begins_lease) {
        return leases::read(&all, export);
    }
    let texts = || all.iter().map(|statement| statement.text.trim());
    if texts().any(is_of_ipv6)
        && !texts().any(|text| text.starts_with("subnet ") || text.contains("netbios"))
    {
        export.format = "dhcpd6.conf";
        return export.warn_on_file(LineIssue::left_out("DHCPv6 does not assign WINS servers"));
    }
    let mut conf = DhcpdConf {
        ahead: all.into_iter(),
        policy: Policy::default(),
        blocks: vec![Block::default()],
        classes: SortedMap::new(),
        failover: SortedMap::new(),
        spaces: SortedMap::new(),
        codes: SortedMap::new(),
        names: SortedMap::new(),
        ranges: Vec::new(),
        subnets: Vec::new(),
        hosts: Vec::new(),
        server: DhcpServerFact::of_file(export, DhcpSoftware::Dhcpd),
        export,
    };
    while let Some(line) = conf.fill(Context { block: 0, when: ALWAYS, depth: 0 }) {
        conf.export.warn(line, "unmatched closing brace".into());
    }
    conf.evaluate();
    conf.policy.report(&mut conf.server, conf.export);
    conf.export.dhcp.push(conf.server);
    conf.export.failover.extend(conf.failover.into_values());
}

/// Splits a file in the syntax of ISC DHCP into statements.
pub(crate) fn statements(text: &str) -> Vec<Statement<'_>> {
    let mut all = Vec::new();
    // The text and the first line of the statement that has not ended yet.
    let mut open = String::new();
    let mut first = None;
    // The type in the definition of an option may stand in braces.
    let mut is_definition = false;
    for line in lines(text) {
        let (mut quoted, mut escaped) = (false, false);
        for letter in before_comment(line.text, '#').chars() {
            quoted ^= letter == '"' && !escaped;
            escaped = letter == '\\' && !escaped;
            is_definition |= letter == '=' && open.starts_with("option");
            if !quoted && (letter == ';' || matches!(letter, '{' | '}') && !is_definition) {
                let line = first.take().unwrap_or(line);
                let text = std::mem::take(&mut open);
                all.push(Statement { line, text, end: Some(letter) });
                is_definition = false;
            } else if first.is_some() || !letter.is_whitespace() {
                first.get_or_insert(line);
                open.push(if letter == ',' && !quoted { ' ' } else { letter });
            }
        }
        if first.is_some() {
            open.push(' ');
        }
    }
    if let Some(line) = first {
        all.push(Statement { line, text: open, end: None });
    }
    all
}

impl<'a> DhcpdConf<'a, '_> {
    /// Parses statements up to a closing brace and returns its line, or `None` at the end of the
    /// file.
    fn fill(&mut self, context: Context) -> Option<ExportLine<'a>> {
        // The conditions of the preceding `if` and `elsif` branches.
        let mut branches = None;
        loop {
            let Statement { line, text, end } = self.ahead.next()?;
            let words = fields::words(&text);
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            let outcome = match end {
                Some('{') => self.block(line, &text, &words, context, &mut branches),
                _ if words.is_empty() => Ok(()),
                Some(';') => self.statement(line, &text, &words, context),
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
        line: ExportLine<'a>,
        text: &str,
        head: &[&str],
        outer: Context,
        branches: &mut Option<ConditionId>,
    ) -> LineResult {
        let kind = text.split(|letter: char| !letter.is_alphanumeric() && letter != '-').next();
        let kind = kind.unwrap_or_default().to_lowercase();
        let mut inner = Context { block: self.blocks.len(), depth: outer.depth + 1, ..outer };
        let mut parent = outer.block;
        let first_scope = self.server.scopes.len();
        let name = head.get(if kind == "failover" { 2 } else { 1 }).unwrap_or(&"").to_string();
        let declared = match (kind.as_str(), head) {
            _ if inner.depth > NESTING_MAX => Err("blocks are nested too deeply".into()),
            ("if" | "elsif" | "else", _) => {
                inner.block = outer.block;
                inner.when = self.branch(&kind, text, outer.when, branches);
                Ok(())
            }
            ("subnet", [_, network, _, mask]) => {
                let subnet = address(network).and_then(|network| fields::subnet(network, mask));
                let at = self.export.cite(line);
                let added = subnet.and_then(|subnet| self.server.add_scope(at, subnet).map(drop));
                added.map(|()| self.subnets.push(inner.block))
            }
            ("failover", [_, "peer", _]) => Ok(()),
            ("class", [_, _]) => {
                inner.block = *self.classes.entry(name.clone()).or_insert(inner.block);
                Ok(())
            }
            ("subclass", [_, _, value]) => {
                self.subclass(&name, value, Some(inner.block)).map(|class| parent = class)
            }
            ("host" | "shared-network" | "group" | "pool", _) => Ok(()),
            ("zone", _) => Err(LineIssue::DNS_UPDATES),
            // An event handler can run a program that updates DNS.
            ("on", _) => Err(LineIssue::UNSUPPORTED),
            _ if is_among(&kind, "key failover subnet6") => Err(LineIssue::IRRELEVANT),
            _ => Err("unknown dhcpd.conf block; its contents were skipped".into()),
        };
        if let Err(why) = declared {
            return self.skip(why);
        }
        if inner.block == self.blocks.len() {
            self.blocks.push(Block {
                parent: Some(parent),
                kind: kind.clone(),
                name: name.clone(),
                ..Block::default()
            });
        }
        if self.fill(inner).is_none() {
            let why = "the block is not closed; the file may be truncated";
            self.export.warn(line, LineIssue::warning(why));
        }
        match (kind.as_str(), &mut self.server.scopes[first_scope..]) {
            ("shared-network", [only]) => only.name = Some(name),
            ("shared-network", [_, _, ..]) => return Err(code::SHARED_NETWORK_SPLIT),
            _ => {}
        }
        Ok(())
    }

    /// Returns the condition under which a branch of an `if` statement runs, and adds the branch's
    /// own test to `earlier`.
    fn branch(
        &mut self,
        kind: &str,
        text: &str,
        outer: ConditionId,
        earlier: &mut Option<ConditionId>,
    ) -> ConditionId {
        let rest = text.get(kind.len()..).unwrap_or_default().trim();
        let rest = if kind == "else" { rest.strip_prefix("if").unwrap_or(rest) } else { rest };
        let own = match rest {
            "" => ALWAYS,
            test => self.policy.expression(test, &Classes::new()),
        };
        let before = if kind == "if" { None } else { *earlier };
        *earlier = Some(self.policy.add(Condition::Any(before.into_iter().chain([own]).collect())));
        let not_before = before.map_or(ALWAYS, |before| self.policy.add(Condition::Not(before)));
        self.policy.add(Condition::All(vec![outer, not_before, own]))
    }

    /// Adds a subclass, which may have its own `block`. Returns the block of its class.
    fn subclass(&mut self, class: &str, value: &str, block: Option<usize>) -> LineResult<usize> {
        let index = *self.classes.get(class).ok_or("the class is not declared in this file")?;
        let condition = match self.blocks[index].selector.as_ref().filter(|data| is_of_vendor(data))
        {
            Some(data) => self.policy.expression(&format!("{data} = \"{value}\""), &Classes::new()),
            // Subclasses without options of their own are equivalent, and there may be thousands.
            None => self.policy.unknown(&format!("subclass {class} {block:?}")),
        };
        self.blocks[index]
            .subclasses
            .insert(GuardedBlock { when: condition, block: block.unwrap_or(index) });
        Ok(index)
    }

    fn statement(
        &mut self,
        line: ExportLine<'a>,
        text: &str,
        words: &[&str],
        context: Context,
    ) -> LineResult {
        let first = words[0].to_lowercase();
        let block = &mut self.blocks[context.block];
        if block.kind == "failover" {
            let name = block.name.clone();
            return self.relationship(line, name).read_dhcpd_statement(words);
        }
        let after = |word: &str| text.split_once(word).map_or("", |(_, rest)| rest);
        let mut setting = None;
        match (first.as_str(), &words[1..]) {
            ("option", ["space", ..]) => return Err(LineIssue::IRRELEVANT),
            ("option", [name, "code", code, ..]) => {
                self.codes.insert(name.to_lowercase(), fields::number(code.trim_end_matches('='))?);
            }
            ("option" | "supersede", [name, values @ ..]) => {
                setting = Some(self.option(&name.to_lowercase(), values)?);
            }
            ("failover", ["peer", name]) => {
                block.failover = Some(name.to_string());
                // The declaration may be in another file.
                self.relationship(line, name.to_string());
            }
            ("vendor-option-space", [name]) => setting = Some(Setting::Space(self.space(name))),
            ("default-lease-time", time) => setting = Some(Setting::option(code::LEASE, time)?),
            // The minimum overrides a shorter default.
            ("min-lease-time", [time]) => {
                let minimum = fields::duration(time)?;
                if !minimum.is_zero() {
                    self.server.other_leases.push(minimum);
                }
            }
            ("range", ["dynamic-bootp", ends @ ..] | ends) => match ends {
                [first, last] | [first @ last] => {
                    self.ranges.push(Range {
                        line,
                        first: first.to_string(),
                        last: last.to_string(),
                        block: context.block,
                    });
                }
                _ => return Err("a range must have one or two addresses".into()),
            },
            ("fixed-address", reserved) => {
                block.has_fixed_address = true;
                for reserved in self.addresses(reserved)? {
                    let name = &self.blocks[context.block].name;
                    self.server.reserve(self.export.cite(line), reserved, name);
                    self.hosts.push(context.block);
                }
            }
            ("server-identifier" | "local-address", [own]) => {
                self.server.server = MachineRef::of(own)
            }
            ("match", [word, ..]) if *word == "if" || word.starts_with("if(") => {
                block.test = Some(self.policy.expression(after("if"), &Classes::new()));
            }
            ("match", _) => block.selector = Some(after(words[0]).to_string()),
            ("spawn", _) => {
                block.selector = Some(after("with").to_string());
                block
                    .subclasses
                    .insert(GuardedBlock { when: self.policy.unknown(text), block: context.block });
            }
            ("subclass", [class, value]) => _ = self.subclass(class, value, None)?,
            ("allow" | "deny", whom) if block.kind == "pool" => {
                let whom = whom.iter().map(|word| word.to_string()).collect();
                block.permits.push(Permit { allows: first == "allow", whom });
            }
            ("include", _) => return Err(LineIssue::INCLUDE),
            ("allow" | "deny" | "ignore", what) => {
                return Err(LineIssue::unless_listed(what, REQUESTS));
            }
            _ if is_listed(words, HARMLESS) => return Err(LineIssue::IRRELEVANT),
            ("ddns-update-style", _) => return Err(LineIssue::DNS_UPDATES),
            _ => return Err("unknown dhcpd.conf statement".into()),
        }
        if let Some(Setting::Option(_, options)) = &setting {
            self.server.record(self.export.cite(line), &self.origin(context), options);
        }
        if let Some(setting) = setting {
            let rule = self.policy.rule(line, context.when, setting);
            self.blocks[context.block].rules.push(rule);
        }
        Ok(())
    }

    /// Returns the place of a statement.
    fn origin(&self, context: Context) -> Origin {
        let block = &self.blocks[context.block];
        let origin = match block.kind.as_str() {
            "host" => Origin::reservation(&block.name, None),
            "class" | "subclass" => Origin::named(OriginLevel::Class, &block.name),
            _ if context.when != ALWAYS => Origin::new(OriginLevel::Class),
            "shared-network" | "group" => Origin::named(OriginLevel::Parent, &block.name),
            "subnet" => Origin::new(OriginLevel::Scope),
            "pool" => Origin::new(OriginLevel::Pool),
            _ => Origin::new(OriginLevel::Server),
        };
        let scope = ancestors(&self.blocks, context.block)
            .find_map(|outer| self.subnets.binary_search(&outer).ok());
        Origin { network: scope.map(|index| self.server.scopes[index].subnet), ..origin }
    }

    fn option(&mut self, name: &str, values: &[&str]) -> LineResult<Setting> {
        // `dhcp` is the name of the standard option space.
        let name = name.strip_prefix("dhcp.").unwrap_or(name);
        let code = self.codes.get(name).copied().or(code::by_name(name));
        let code = code.ok_or_else(|| code::other_option(name))?;
        match (name.split_once('.'), code) {
            (Some((space, _)), code::NETBIOS) => Setting::in_space(self.space(space), values),
            (Some(_), _) => Err(LineIssue::IRRELEVANT),
            // An expression that contains the client's own list can only add to that list.
            (_, code::REQUEST_LIST) if values.iter().any(|value| value.contains(name)) => {
                Err(LineIssue::IRRELEVANT)
            }
            (_, code::REQUEST_LIST) => {
                let codes = values.iter().map(|value| fields::number(value));
                Ok(Setting::Requested(codes.collect::<LineResult<_>>()?))
            }
            (_, code::ROUTERS | code::DNS_SERVERS | code::WINS_SERVERS) => {
                let all = Vec::from_iter(self.addresses(values)?.iter().map(Ipv4Addr::to_string));
                Setting::option(code, &Vec::from_iter(all.iter().map(String::as_str)))
            }
            _ => Setting::option(code, values),
        }
    }

    fn relationship(&mut self, line: ExportLine, name: String) -> &mut FailoverFact {
        self.failover.entry(name).or_insert_with(|| FailoverFact::new(self.export.cite(line)))
    }

    fn space(&mut self, name: &str) -> usize {
        let next = self.spaces.len();
        *self.spaces.entry(name.to_lowercase()).or_insert(next)
    }

    /// Parses a list of addresses and host names. Each name is replaced by a stand-in address.
    fn addresses(&mut self, words: &[&str]) -> LineResult<Vec<Ipv4Addr>> {
        let parse = |word: &&str| match fields::dns_name(word) {
            Ok(name) if name.contains(char::is_alphabetic) => {
                let known = self.names.entry(name.clone());
                Ok(*known.or_insert_with(|| self.server.stand_in(Some(name))))
            }
            _ => address(word),
        };
        words.iter().map(parse).collect()
    }

    /// Returns the blocks of all classes and subclasses with their conditions, strongest first, and
    /// the membership condition of each class.
    fn class_conditions(&mut self) -> (Vec<GuardedBlock>, Classes) {
        let mut blocks = Vec::new();
        let mut classes = Classes::new();
        for (index, class) in self.blocks.iter().enumerate() {
            if class.kind != "class" {
                continue;
            }
            let first = blocks.len();
            if class.selector.is_some() {
                for subclass in &class.subclasses {
                    let parts = vec![class.test.unwrap_or(ALWAYS), subclass.when];
                    let when = self.policy.add(Condition::All(parts));
                    blocks.push(GuardedBlock { when, block: subclass.block });
                }
            } else if let Some(when) = class.test {
                blocks.push(GuardedBlock { when, block: index });
            }
            let any = Condition::Any(blocks[first..].iter().map(|guarded| guarded.when).collect());
            classes.insert(class.name.clone(), self.policy.add(any));
        }
        (blocks, classes)
    }

    /// Returns the condition under which the `allow` and `deny` statements of a pool admit a client.
    fn admission(&mut self, pool: usize, classes: &Classes) -> ConditionId {
        let (mut allowed, mut denied) = (Vec::new(), Vec::new());
        for Permit { allows, whom } in &self.blocks[pool].permits {
            let condition = match &Vec::from_iter(whom.iter().map(String::as_str))[..] {
                ["members", "of", class] => self.policy.member(class, classes),
                ["known-clients"] | ["known", "clients"] => self.policy.known(),
                ["unknown-clients"] | ["unknown", "clients"] => {
                    self.policy.member("UNKNOWN", classes)
                }
                ["all" | "unauthenticated", "clients"] => ALWAYS,
                ["dynamic" | "authenticated", ..] => self.policy.add(Condition::Not(ALWAYS)),
                other => self.policy.unknown(&other.join(" ")),
            };
            if *allows {
                allowed.push(condition);
            } else {
                denied.push(condition);
            }
        }
        if !allowed.is_empty() {
            let any = self.policy.add(Condition::Any(allowed));
            denied.push(self.policy.add(Condition::Not(any)));
        }
        let refused = self.policy.add(Condition::Any(denied));
        self.policy.add(Condition::Not(refused))
    }

    /// Returns the blocks that give options to hosts without a fixed address.
    fn dynamic_hosts(&mut self) -> Vec<GuardedBlock> {
        // A host without a fixed address may be in any subnet. Hosts that inherit all their options
        // from the same block are equivalent.
        let dynamic = self.blocks.iter().enumerate();
        let dynamic = dynamic.filter(|(_, block)| block.kind == "host" && !block.has_fixed_address);
        let sources = dynamic.filter_map(|(host, _)| {
            ancestors(&self.blocks, host).find(|&outer| !self.blocks[outer].rules.is_empty())
        });
        let mut guarded = Vec::new();
        for block in SortedSet::from_iter(sources).into_iter().filter(|&block| block > 0) {
            let when = self.policy.unknown_if_dynamic(&format!("host {block}"));
            guarded.push(GuardedBlock { when, block });
        }
        guarded
    }

    /// Adds each range to its scope. Returns for each scope the blocks that hold its ranges, with
    /// their conditions of admission.
    fn place_ranges(&mut self, classes: &Classes) -> Vec<Vec<GuardedBlock>> {
        let mut pools = vec![Vec::new(); self.subnets.len()];
        let mut admissions = SortedMap::new();
        for Range { line, first, last, block } in std::mem::take(&mut self.ranges) {
            let admits = *admissions.entry(block).or_insert_with(|| self.admission(block, classes));
            let outcome = address(&first).and_then(|within| {
                let index = self.server.scope_index(within)?;
                let scope = &mut self.server.scopes[index];
                scope.ranges.push(scope.range(&first, &last)?);
                pools[index].push(GuardedBlock { when: admits, block });
                let name = ancestors(&self.blocks, block)
                    .find_map(|outer| self.blocks[outer].failover.as_ref());
                if let Some(relationship) = name.and_then(|name| self.failover.get_mut(name)) {
                    relationship.scopes.push(scope.subnet.network());
                }
                Ok(())
            });
            self.export.ok_or_warn(line, outcome);
        }
        pools
    }

    /// Sets the ranges and options of all scopes and reservations. Returns `None` if the
    /// configuration is too complex to finish.
    fn evaluate(&mut self) -> Option<()> {
        let (mut conditional, classes) = self.class_conditions();
        // The earlier class wins, and later layers override earlier ones.
        conditional.reverse();
        conditional.extend(self.dynamic_hosts());
        let pools = self.place_ranges(&classes);
        let blocks = &self.blocks;
        let pool = |subnet: usize, pool: GuardedBlock, host: usize| {
            let base = Vec::from_iter(ancestors(blocks, subnet));
            let mut layers =
                Vec::from_iter(base.iter().rev().map(|&outer| (ALWAYS, &*blocks[outer].rules)));
            let all =
                [GuardedBlock::always(pool.block)].into_iter().chain(conditional.iter().copied());
            for GuardedBlock { when, block } in all.chain([GuardedBlock::always(host)]) {
                let first = layers.len();
                let own = ancestors(blocks, block).take_while(|outer| !base.contains(outer));
                layers.extend(own.map(|outer| (when, &*blocks[outer].rules)));
                layers[first..].reverse();
            }
            Pool { admits: pool.when, tags: Vec::new(), layers }
        };
        for ((scope, &subnet), mut own) in
            self.server.scopes.iter_mut().zip(&self.subnets).zip(pools)
        {
            own.dedup();
            if own.is_empty() {
                own.push(GuardedBlock::always(subnet));
            }
            let own = own.into_iter().map(|guarded| pool(subnet, guarded, subnet));
            scope.options = self.policy.options(own, self.export)?;
        }
        for (index, &host) in self.hosts.iter().enumerate() {
            let scope = self.server.scope_index(self.server.reservations[index].address).ok();
            let subnet = scope.map_or(0, |scope| self.subnets[scope]);
            let mut own = pool(subnet, GuardedBlock::always(subnet), host);
            // The subnet's options, which override the global ones, are in another file or belong
            // to an address that is not resolved yet.
            if scope.is_none() {
                own.layers.remove(0);
            }
            let scope = scope.map(|scope| &self.server.scopes[scope].options);
            self.server.reservations[index].options =
                self.policy.reserved_options(vec![own], scope, self.export)?;
        }
        Some(())
    }
}

/// Returns `block` and the blocks from which it inherits, innermost first.
fn ancestors(blocks: &[Block], block: usize) -> impl Iterator<Item = usize> {
    std::iter::successors(Some(block), |&inner| blocks[inner].parent)
}
