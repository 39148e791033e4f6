//! Parses the `dhcpd.conf` of ISC's DHCP server (dhcpd.conf(5), dhcp-options(5)).
//!
//! [`statements`] splits the text at semicolons and braces. [`Parser`] builds a tree of blocks from
//! the statements by recursive descent, and reports and skips what it cannot use. It knows nothing
//! of precedence: [`DhcpdConf::evaluate`] works out what clients receive, once the tree is
//! complete.

use super::dhcpd_blocks::{
    Block, BlockId, BlockKind, DhcpdConf, FixedAddress, GuardedBlock, Permit, Range,
};
use super::expression::{Classes, is_of_vendor};
use super::policy::{ALWAYS, Condition, ConditionId, Setting};
use super::{leases, options as code};
use crate::facts::{DhcpServerFact, Export, FailoverFact, MachineRef, Origin, OriginLevel};
use crate::formats::text::fields;
use crate::formats::text::fields::{address, is_among, starts_with_any};
use crate::formats::text::keywords::is_listed;
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use crate::formats::text::statements::{Statement, statements};
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;
use winstorm_dhcp::keys::software::DhcpSoftware;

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
    max-ack-delay min-secs next-server not+authoritative omapi-key \
    omapi-port one-lease-per-client pid-file-name ping-check ping-cltt-secs ping-timeout* \
    remote-port server-duid server-id-check server-name set site-option-space stash-agent-options \
    update-conflict-detection update-optimization update-static-leases use-host-decl-names \
    use-lease-addr-for-default-route";
/// The requests that `allow`, `deny` and `ignore` may name outside a pool.
const REQUESTS: &str = "booting bootp client-updates declines duplicates dynamic+bootp \
    *known-clients *known+clients leasequery";

/// The position of a statement.
#[derive(Copy, Clone)]
struct Context {
    block: BlockId,
    /// The conjunction of the enclosing `if` conditions.
    when: ConditionId,
    /// The number of open braces.
    depth: usize,
}

/// The state that is needed only while the statements are read into `conf`.
struct Parser<'a, 'e> {
    ahead: std::vec::IntoIter<Statement<'a>>,
    conf: DhcpdConf<'a>,
    /// The block of each class, by name.
    classes: SortedMap<String, BlockId>,
    /// The number of each vendor option space.
    spaces: SortedMap<String, usize>,
    /// The codes of the options that the file defines.
    codes: SortedMap<String, u16>,
    /// The stand-in address of each host name.
    names: SortedMap<String, Ipv4Addr>,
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
    let statements = statements(text);
    if statements.iter().any(leases::begins_lease) {
        return leases::read(&statements, export);
    }
    let texts = || statements.iter().map(|statement| statement.text.trim());
    if texts().any(is_of_ipv6)
        && !texts().any(|text| text.starts_with("subnet ") || text.contains("netbios"))
    {
        export.format = "dhcpd6.conf";
        return export.warn_on_file(LineIssue::left_out("DHCPv6 does not assign WINS servers"));
    }
    let mut parser = Parser {
        ahead: statements.into_iter(),
        conf: DhcpdConf::new(DhcpServerFact::of_file(export, DhcpSoftware::Dhcpd)),
        classes: SortedMap::new(),
        spaces: SortedMap::new(),
        codes: SortedMap::new(),
        names: SortedMap::new(),
        export,
    };
    while let Some(line) = parser.body(Context { block: BlockId::GLOBAL, when: ALWAYS, depth: 0 }) {
        parser.export.warn(line, "unmatched closing brace".into());
    }
    let mut conf = parser.conf;
    conf.evaluate(export);
    conf.policy.report(&mut conf.server, export);
    export.dhcp.push(conf.server);
    export.failover.extend(conf.failover.into_values());
}

impl<'a> Parser<'a, '_> {
    /// Parses statements up to a closing brace and returns its line, or `None` at the end of the
    /// file.
    fn body(&mut self, context: Context) -> Option<ExportLine<'a>> {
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

    /// Parses a block whose heading is `text`, with the words `head`. Every path must consume the
    /// closing brace, or that brace would end the `outer` block.
    fn block(
        &mut self,
        line: ExportLine<'a>,
        text: &str,
        head: &[&str],
        outer: Context,
        branches: &mut Option<ConditionId>,
    ) -> LineResult {
        if outer.depth >= NESTING_MAX {
            return self.skip("blocks are nested too deeply".into());
        }
        // The keyword need not be a word of its own, as in `if(`.
        let keyword = text.split(|letter: char| !letter.is_alphanumeric() && letter != '-').next();
        let keyword = keyword.unwrap_or_default().to_lowercase();
        let mut inner = Context { depth: outer.depth + 1, ..outer };
        if matches!(keyword.as_str(), "if" | "elsif" | "else") {
            inner.when = self.branch(&keyword, text, outer.when, branches);
            self.closed_body(line, inner);
            return Ok(());
        }
        inner.block = match self.declare(line, &keyword, head, outer.block) {
            Ok(block) => block,
            Err(why) => return self.skip(why),
        };
        let first_scope = self.conf.server.scopes.len();
        self.closed_body(line, inner);
        let block = &self.conf.blocks[inner.block];
        if block.kind == BlockKind::SharedNetwork {
            match &mut self.conf.server.scopes[first_scope..] {
                [] => {}
                [only] => only.name = Some(block.name.clone()),
                _ => return Err(code::SHARED_NETWORK_SPLIT),
            }
        }
        Ok(())
    }

    /// Parses the body of the block that opens at `heading`, and warns if the file ends first.
    fn closed_body(&mut self, heading: ExportLine, context: Context) {
        if self.body(context).is_none() {
            let why = "the block is not closed; the file may be truncated";
            self.export.warn(heading, LineIssue::warning(why));
        }
    }

    /// Parses the heading of a declaration in `outer`, and returns the block for its statements.
    fn declare(
        &mut self,
        line: ExportLine,
        keyword: &str,
        head: &[&str],
        outer: BlockId,
    ) -> LineResult<BlockId> {
        let name = head.get(1).copied().unwrap_or_default();
        match (keyword, head) {
            ("subnet", [_, network, _, mask]) => {
                let subnet = fields::subnet(address(network)?, mask)?;
                let scope = self.conf.server.scopes.len();
                self.conf.server.add_scope(self.export.cite(line), subnet)?;
                Ok(self.conf.blocks.add(outer, BlockKind::Subnet { scope }, name))
            }
            ("failover", [_, "peer", peer]) => {
                Ok(self.conf.blocks.add(outer, BlockKind::Failover, peer))
            }
            // A second declaration of a class continues the first.
            ("class", [_, _]) => {
                let class = self.classes.entry(name.to_string());
                Ok(*class.or_insert_with(|| self.conf.blocks.add(outer, BlockKind::Class, name)))
            }
            // A subclass inherits from its class, wherever it is declared.
            ("subclass", [_, _, value]) => {
                let class = self.class(name)?;
                let block = self.conf.blocks.add(class, BlockKind::Subclass, name);
                self.add_subclass(class, value, Some(block));
                Ok(block)
            }
            ("host", _) => Ok(self.conf.blocks.add(outer, BlockKind::Host, name)),
            ("shared-network", _) => {
                Ok(self.conf.blocks.add(outer, BlockKind::SharedNetwork, name))
            }
            ("group", _) => Ok(self.conf.blocks.add(outer, BlockKind::Group, name)),
            ("pool", _) => Ok(self.conf.blocks.add(outer, BlockKind::Pool, name)),
            ("zone", _) => Err(LineIssue::DNS_UPDATES),
            // An event handler can run a program that updates DNS.
            ("on", _) => Err(LineIssue::UNSUPPORTED),
            _ if is_among(keyword, "key failover subnet6") => Err(LineIssue::IRRELEVANT),
            _ => Err("unknown dhcpd.conf block; its contents were skipped".into()),
        }
    }

    /// Returns the condition under which a branch of an `if` statement runs, and adds the branch's
    /// own test to `earlier`.
    fn branch(
        &mut self,
        keyword: &str,
        text: &str,
        outer: ConditionId,
        earlier: &mut Option<ConditionId>,
    ) -> ConditionId {
        let rest = text.get(keyword.len()..).unwrap_or_default().trim();
        let rest = match rest.split_at_checked("if".len()) {
            Some((word, test)) if keyword == "else" && word.eq_ignore_ascii_case("if") => test,
            _ => rest,
        };
        let test = match rest {
            "" => ALWAYS,
            test => self.conf.policy.expression(test, &Classes::new()),
        };
        let before = if keyword == "if" { None } else { *earlier };
        *earlier =
            Some(self.conf.policy.add(Condition::Any(before.into_iter().chain([test]).collect())));
        let not_before =
            before.map_or(ALWAYS, |before| self.conf.policy.add(Condition::Not(before)));
        self.conf.policy.add(Condition::All(vec![outer, not_before, test]))
    }

    fn class(&self, name: &str) -> LineResult<BlockId> {
        Ok(*self.classes.get(name).ok_or("the class is not declared in this file")?)
    }

    /// Adds the subclass that `value` selects. Without a `block` it has the options of its class.
    fn add_subclass(&mut self, class: BlockId, value: &str, block: Option<BlockId>) {
        let Block { name, selector, subclasses, .. } = &mut self.conf.blocks[class];
        let when = match selector.as_ref().filter(|data| is_of_vendor(data)) {
            Some(data) => {
                self.conf.policy.expression(&format!("{data} = \"{value}\""), &Classes::new())
            }
            // Subclasses without options of their own are equivalent, and there may be thousands.
            None => {
                let key = format!("subclass {name} {:?}", block.map(BlockId::number));
                self.conf.policy.unknown(&key)
            }
        };
        subclasses.insert(GuardedBlock { when, block: block.unwrap_or(class) });
    }

    /// Parses a statement that ends in a semicolon. `words` must not be empty.
    fn statement(
        &mut self,
        line: ExportLine<'a>,
        text: &str,
        words: &[&str],
        context: Context,
    ) -> LineResult {
        let keyword = words[0].to_lowercase();
        let block = &mut self.conf.blocks[context.block];
        if block.kind == BlockKind::Failover {
            let name = block.name.clone();
            return self.relationship(line, name).read_dhcpd_statement(words);
        }
        let after = |word: &str| text.split_once(word).map_or("", |(_, rest)| rest);
        match (keyword.as_str(), &words[1..]) {
            ("option", ["space", ..]) => return Err(LineIssue::IRRELEVANT),
            ("option", [name, "code", code, ..]) => {
                self.codes.insert(name.to_lowercase(), fields::number(code.trim_end_matches('='))?);
            }
            ("option" | "supersede", [name, values @ ..]) => {
                let setting = self.option(&name.to_lowercase(), values)?;
                self.add_rule(line, context, setting);
            }
            ("failover", ["peer", name]) => {
                block.failover = Some(name.to_string());
                // The declaration may be in another file.
                self.relationship(line, name.to_string());
            }
            ("vendor-option-space", [name]) => {
                let setting = Setting::Space(self.space(name));
                self.add_rule(line, context, setting);
            }
            ("default-lease-time", time) => {
                let setting = Setting::option(code::LEASE, time)?;
                self.add_rule(line, context, setting);
            }
            // The minimum overrides a shorter default, and a client may ask for up to the maximum.
            ("min-lease-time" | "max-lease-time", [time]) => {
                self.conf.server.add_lease_limit(time)?
            }
            ("range", ["dynamic-bootp", ends @ ..] | ends) => match ends {
                [first, last] | [first @ last] => {
                    self.conf.ranges.push(Range {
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
                    let name = &self.conf.blocks[context.block].name;
                    let reservation = self.conf.server.reservations.len();
                    self.conf.server.reserve(self.export.cite(line), reserved, name);
                    let fixed = FixedAddress { reservation, host: context.block };
                    self.conf.fixed_addresses.push(fixed);
                }
            }
            ("server-identifier" | "local-address", [server]) => {
                self.conf.server.server = MachineRef::of(server)
            }
            ("match", [word, ..]) if *word == "if" || word.starts_with("if(") => {
                block.test = Some(self.conf.policy.expression(after("if"), &Classes::new()));
            }
            ("match", _) => block.selector = Some(after(words[0]).to_string()),
            ("spawn", _) => {
                block.selector = Some(after("with").to_string());
                let when = self.conf.policy.unknown(text);
                block.subclasses.insert(GuardedBlock { when, block: context.block });
            }
            ("subclass", [class, value]) => self.add_subclass(self.class(class)?, value, None),
            ("allow" | "deny", whom) if block.kind == BlockKind::Pool => {
                let whom = whom.iter().map(|word| word.to_string()).collect();
                block.permits.push(Permit { allows: keyword == "allow", whom });
            }
            ("include", _) => return Err(LineIssue::INCLUDE),
            ("allow" | "deny" | "ignore", what) => {
                return Err(LineIssue::unless_listed(what, REQUESTS));
            }
            _ if is_listed(words, HARMLESS) => return Err(LineIssue::IRRELEVANT),
            // This arm must follow `HARMLESS`, which has `ddns-update-style none`.
            ("ddns-update-style", _) => return Err(LineIssue::DNS_UPDATES),
            _ => return Err("unknown dhcpd.conf statement".into()),
        }
        Ok(())
    }

    /// Adds `setting` to the current block, and records where an option is stated.
    fn add_rule(&mut self, line: ExportLine<'a>, context: Context, setting: Setting) {
        if let Setting::Option(_, options) = &setting {
            self.conf.server.record(self.export.cite(line), &self.origin(context), options);
        }
        let rule = self.conf.policy.rule(line, context.when, setting);
        self.conf.blocks[context.block].rules.push(rule);
    }

    /// Returns the place of a statement.
    fn origin(&self, context: Context) -> Origin {
        let Block { kind, name, .. } = &self.conf.blocks[context.block];
        let origin = match kind {
            BlockKind::Host => Origin::reservation(name, None),
            BlockKind::Class | BlockKind::Subclass => Origin::named(OriginLevel::Class, name),
            // In any other block, an `if` counts as a class without a name.
            _ if context.when != ALWAYS => Origin::new(OriginLevel::Class),
            BlockKind::SharedNetwork | BlockKind::Group => Origin::named(OriginLevel::Parent, name),
            BlockKind::Subnet { .. } => Origin::new(OriginLevel::Scope),
            BlockKind::Pool => Origin::new(OriginLevel::Pool),
            BlockKind::Global | BlockKind::Failover => Origin::new(OriginLevel::Server),
        };
        let scope = self.conf.blocks.enclosing_scope(context.block);
        Origin { network: scope.map(|index| self.conf.server.scopes[index].subnet), ..origin }
    }

    /// Parses the values of the option `name`, which must be in lower case.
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
                let addresses =
                    Vec::from_iter(self.addresses(values)?.iter().map(Ipv4Addr::to_string));
                Setting::option(code, &Vec::from_iter(addresses.iter().map(String::as_str)))
            }
            _ => Setting::option(code, values),
        }
    }

    fn relationship(&mut self, line: ExportLine, name: String) -> &mut FailoverFact {
        self.conf.failover.entry(name).or_insert_with(|| FailoverFact::new(self.export.cite(line)))
    }

    /// Returns the number of the vendor option space `name`, which is assigned on first use.
    fn space(&mut self, name: &str) -> usize {
        let next = self.spaces.len();
        *self.spaces.entry(name.to_lowercase()).or_insert(next)
    }

    /// Parses a list of addresses and host names. Each name is replaced by a stand-in address.
    fn addresses(&mut self, words: &[&str]) -> LineResult<Vec<Ipv4Addr>> {
        let parse = |word: &&str| match fields::dns_name(word) {
            Ok(name) if name.contains(char::is_alphabetic) => {
                let known = self.names.entry(name.clone());
                Ok(*known.or_insert_with(|| self.conf.server.stand_in(Some(name))))
            }
            _ => address(word),
        };
        words.iter().map(parse).collect()
    }
}
