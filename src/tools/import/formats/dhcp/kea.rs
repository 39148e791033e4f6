//! Parses `kea-dhcp4.conf` (Kea Administrator Reference Manual, "The DHCPv4 Server").
//!
//! The file is JSON with comments, `<?include?>` directives and optional extra commas. The order of
//! precedence is reservation, pool, subnet, shared network, class, global. Of two classes, the one
//! that the client joined first wins. Lines are cited but never quoted, because a line of JSON may
//! also hold a password.
//!
//! The rules are those of Kea 2.2. Those in which 3.0 differs (measured on 3.0.4) are under the
//! condition [`KeaConf::is_kea_3`], so a file that runs on both releases gets both results.
//!
//! [`to_json`] turns the text into standard JSON, from which [`KeaConf`] collects a [`Hierarchy`]
//! of rules. Classes and option definitions must be read first, because all levels refer to them by
//! name. [`Hierarchy::pool`] defines the precedence.

use super::expression::Classes;
use super::policy::{ALWAYS, Condition, ConditionId, KEA_3, Layer, Policy, Pool, Rule, Setting};
use super::{kea_keys, options as code};
use crate::facts::{DhcpServerFact, Export, FailoverFact, Origin, OriginLevel};
use crate::formats::text::fields;
use crate::formats::text::fields::address;
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use serde_json::Value;
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_dhcp::keys::software::DhcpSoftware;

pub(crate) const FORMAT: &str = "Kea configuration";
/// The key under which [`to_json`] stores the line number in each object. Followed by another key
/// of the object, it gives the line of that key.
pub(crate) const LINE: &str = "@line";
/// The option space that option 43 carries.
const VENDOR_SPACE: &str = "vendor-encapsulated-options-space";
/// The number of [`VENDOR_SPACE`] in the policy. No other vendor option space is read.
const VENDOR_SPACE_NUMBER: usize = 0;

/// A shared network, subnet or pool.
struct Level<'j> {
    admits: ConditionId,
    rules: Vec<Rule>,
    /// The classes that are evaluated only for the clients of this level.
    required: Vec<&'j str>,
}

struct Subnet<'j> {
    /// The index into the server's scopes.
    scope: usize,
    /// The index into [`Hierarchy::networks`], if the subnet is in a shared network.
    network: Option<usize>,
    level: Level<'j>,
    /// The pools, sorted by address.
    pools: Vec<AddressPool<'j>>,
}

/// An entry in the `pools` of a subnet.
struct AddressPool<'j> {
    first: Ipv4Addr,
    last: Ipv4Addr,
    level: Level<'j>,
}

/// A reservation with an address.
struct Host<'j> {
    /// The index into the server's reservations.
    reservation: usize,
    rules: Vec<Rule>,
    classes: Vec<&'j str>,
}

/// A reservation without an address.
struct DynamicHost {
    /// The index of the scope, or `None` for a global reservation.
    scope: Option<usize>,
    when: ConditionId,
    rules: Vec<Rule>,
}

/// The phases in which a client joins classes, in order.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    BuiltIn,
    /// A reservation outside shared networks assigns the class.
    Assigned,
    Tested,
    /// The test of the class depends on whether the client has a reservation.
    TestedLate,
    /// A reservation in a shared network assigns the class.
    AssignedLate,
    /// Kea 3 evaluates the classes that the pool, the subnet and the network require, in that order.
    Additional,
    /// Kea 2.2 evaluates them in the opposite order.
    Required,
}

struct Class {
    /// The condition under which the class's test or name matches a client.
    test: ConditionId,
    /// The condition under which a client joins in [`Phase::Additional`].
    additional_test: ConditionId,
    /// The tag of the clients whose pool, subnet or network requires the class.
    required_tag: String,
    rules: Vec<Rule>,
}

/// A class that a client may join, and the phase in which it would.
#[derive(Copy, Clone)]
struct Candidate<'j> {
    phase: Phase,
    class: &'j str,
}

/// The rules at all levels of the configuration.
#[derive(Default)]
struct Hierarchy<'j> {
    global: Vec<Rule>,
    classes: SortedMap<&'j str, Class>,
    /// The classes that need not be required, in the order of their definition.
    automatic: Vec<Candidate<'j>>,
    networks: Vec<Level<'j>>,
    /// The subnet of each of the server's scopes, at the index of that scope.
    subnets: Vec<Subnet<'j>>,
    hosts: Vec<Host<'j>>,
    dynamic: Vec<DynamicHost>,
}

/// The place of a client in the [`Hierarchy`].
struct Placement<'r> {
    subnet: Option<&'r Subnet<'r>>,
    pool: Option<&'r AddressPool<'r>>,
    host: Option<&'r Host<'r>>,
}

/// Stands for a level that a client lacks: it admits every client and sets nothing.
static NO_LEVEL: Level = Level { admits: ALWAYS, rules: Vec::new(), required: Vec::new() };

#[derive(Default)]
struct KeaConf<'j> {
    server: DhcpServerFact,
    policy: Policy<'static>,
    hierarchy: Hierarchy<'j>,
    /// The membership condition of each class that has been read so far.
    members: Classes,
    /// The same after the required classes have been evaluated, which is when options are chosen.
    final_members: Classes,
    /// The condition that the server is Kea 3, which is unknown unless the file needs that release.
    is_kea_3: ConditionId,
    /// The names that `option-def` gives to option 1 in [`VENDOR_SPACE`].
    netbios_names: SortedSet<&'j str>,
    /// The names of all options that `option-def` defines.
    defined_names: SortedSet<&'j str>,
}

pub(crate) fn is_typical(line: &str) -> bool {
    let keys = "dhcp4 subnet4 option-data pools pool valid-lifetime interfaces-config \
                lease-database hw-address client-classes csv-format renew-timer";
    line.contains(':')
        && line.split('"').skip(1).step_by(2).any(|quoted| fields::is_among(quoted, keys))
}

/// Returns `text` without its comments, if it is a JSON document with the key `Dhcp4`.
pub(crate) fn whole_configuration(text: &str) -> Option<String> {
    let has_key = |text: &str| text.contains("\"Dhcp4\"");
    let bare = has_key(text).then(|| fields::without_comments(text))?;
    let start = bare.trim_start_matches(|letter: char| letter.is_whitespace() || letter == '[');
    (start.starts_with('{') && has_key(start)).then_some(bare)
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let root = match serde_json::from_slice::<Value>(&to_json(text, export)) {
        Ok(root) => root,
        Err(error) => return export.warn(line(error.line() as u64), "invalid JSON".into()),
    };
    kea_keys::report_unread(&root, "", export);
    // The reply to `config-get` wraps the configuration.
    let paths = ["/Dhcp4", "/arguments/Dhcp4", "/0/arguments/Dhcp4"];
    let Some(root) = paths.iter().find_map(|path| root.pointer(path)) else {
        let why = "no `Dhcp4` object; if another file includes this one, run `config-get` instead";
        return export.warn_on_file(why.into());
    };
    let mut conf = KeaConf {
        server: DhcpServerFact::of_file(export, DhcpSoftware::Kea),
        ..Default::default()
    };
    conf.is_kea_3 =
        if kea_keys::needs_kea_3(root, "") { ALWAYS } else { conf.policy.unknown(KEA_3) };
    conf.add_option_definitions(root);
    conf.add_classes(root, export);
    conf.hierarchy.global = conf.rules(root, &Origin::new(OriginLevel::Server), export);
    conf.add_subnets(root, None, export);
    for network in list(root, "shared-networks") {
        conf.add_shared_network(network, export);
    }
    read_high_availability(root, export);
    if enables_global_reservations(root) {
        conf.add_reservations(root, None, export);
    } else if let Some(first) = list(root, "reservations").first() {
        export.warn(line_of(first), LineIssue::left_out("global reservations are not enabled"));
    }
    conf.evaluate(export);
    conf.policy.report(&mut conf.server, export);
    export.dhcp.push(conf.server);
}

/// Returns the objects that may list subnets: `root` and its shared networks.
fn subnet_parents(root: &Value) -> impl Iterator<Item = &Value> {
    [root].into_iter().chain(list(root, "shared-networks"))
}

/// Returns `true` if the server, any shared network or any subnet enables global reservations.
fn enables_global_reservations(root: &Value) -> bool {
    let enables = |level: &Value| {
        level["reservations-global"] == true || level["reservation-mode"] == "global"
    };
    subnet_parents(root)
        .any(|parent| enables(parent) || list(parent, "subnet4").iter().any(enables))
}

/// Joins tokens into JSON, and adds the [`LINE`] keys.
#[derive(Default)]
struct JsonWriter {
    json: Vec<u8>,
    /// The brackets that close the open objects and arrays, innermost last.
    closers: Vec<u8>,
    /// The length of `json` up to its last bracket.
    complete_length: usize,
    /// The first byte of the previous token.
    previous: Option<u8>,
}

impl JsonWriter {
    fn is_after_colon(&self) -> bool {
        self.previous == Some(b':')
    }

    /// Appends `token`, with a comma before it if JSON needs one.
    fn push(&mut self, token: &[u8], line_number: u64) {
        let Some(&first) = token.first() else { return };
        // A comma also follows `{`, because every object begins with its `LINE` member.
        let follows_item = !matches!(self.previous, None | Some(b'[' | b':'));
        if follows_item && !b"}]:".contains(&first) {
            self.json.push(b',');
        }
        let is_key = first == b'"' && !self.is_after_colon() && self.closers.last() == Some(&b'}');
        if is_key {
            // On line 7, the key `"pool"` is preceded by `"@linepool":7,`.
            self.json.extend(format!("\"{LINE}").bytes());
            self.json.extend(&token[1..]);
            self.json.extend(format!(":{line_number},").bytes());
        }
        self.json.extend(token);
        self.previous = Some(first);
        match first {
            b'{' => {
                self.json.extend(format!("\"{LINE}\":{line_number}").bytes());
                self.closers.push(b'}');
            }
            b'[' => self.closers.push(b']'),
            b'}' | b']' => _ = self.closers.pop(),
            _ => {}
        }
        if b"{}[]".contains(&first) {
            self.complete_length = self.json.len();
        }
    }

    fn finish(mut self, export: &mut Export) -> Vec<u8> {
        if !self.closers.is_empty() {
            let why = "a bracket is not closed; the file may be truncated";
            export.warn_on_file(LineIssue::warning(why));
            self.json.truncate(self.complete_length);
            self.json.extend(self.closers.iter().rev());
        }
        self.json
    }
}

/// Converts Kea's syntax to JSON with the same line breaks, and adds the key [`LINE`] to every
/// object. A truncated file is closed after its last bracket.
fn to_json(text: &str, export: &mut Export) -> Vec<u8> {
    let bare = fields::without_comments(text).into_bytes();
    let mut writer = JsonWriter::default();
    let mut rest = &bare[..];
    let mut line_number = 1;
    while let Some(&first) = rest.first() {
        let mut length = token_length(rest);
        let token = &rest[..length];
        match first {
            _ if first.is_ascii_whitespace() => {}
            // Kea allows extra commas, so all are dropped. The writer puts the necessary ones back.
            b',' => {}
            b'<' => {
                export.warn(line(line_number), LineIssue::INCLUDE);
                if writer.is_after_colon() {
                    writer.push(b"null", line_number);
                }
            }
            b'"' | b'{' | b'}' | b'[' | b']' | b':' => writer.push(token, line_number),
            b'+' | b'-' | b'.' | b'0'..=b'9' => {
                writer.push(json_number(&String::from_utf8_lossy(token)).as_bytes(), line_number);
            }
            _ if matches!(token, b"true" | b"false" | b"null") => writer.push(token, line_number),
            _ => {
                export.warn(line(line_number), "invalid JSON".into());
                length = length_until(rest, |byte| *byte == b'\n');
            }
        }
        // The line breaks make the errors of the JSON parser cite the right line.
        let breaks = rest[..length].iter().filter(|byte| **byte == b'\n').count();
        writer.json.extend(std::iter::repeat_n(b'\n', breaks));
        line_number += breaks as u64;
        rest = &rest[length..];
    }
    writer.finish(export)
}

/// Returns the length of the string, directive, word or single byte at the start of `text`.
fn token_length(text: &[u8]) -> usize {
    let ends_word = |byte: &u8| !byte.is_ascii_alphanumeric() && !b"+-.".contains(byte);
    let length = match text.first() {
        Some(b'"') => string_length(text),
        Some(b'<') => 1 + length_until(text, |byte| *byte == b'>'),
        _ => length_until(text, ends_word).max(1),
    };
    length.min(text.len())
}

/// Returns the length of the string at the start of `text`, including its quotes.
fn string_length(text: &[u8]) -> usize {
    let mut escaped = false;
    for (index, &byte) in text.iter().enumerate().skip(1) {
        if byte == b'"' && !escaped {
            return index + 1;
        }
        escaped = byte == b'\\' && !escaped;
    }
    text.len()
}

fn length_until(text: &[u8], is_end: fn(&u8) -> bool) -> usize {
    text.iter().position(is_end).unwrap_or(text.len())
}

/// Rewrites the numbers that Kea accepts and JSON does not, such as `.5`, `5.`, `+5` and `05`.
fn json_number(text: &str) -> String {
    match (text.parse::<i64>(), text.parse::<f64>()) {
        (Ok(integer), _) => integer.to_string(),
        (_, Ok(fraction)) => format!("{fraction:?}"),
        _ => text.to_string(),
    }
}

pub(crate) fn line(number: u64) -> ExportLine<'static> {
    ExportLine { number: number.try_into().unwrap_or(0), ..ExportLine::default() }
}

fn line_of(object: &Value) -> ExportLine<'static> {
    line(object[LINE].as_u64().unwrap_or(0))
}

fn list<'j>(object: &'j Value, key: &str) -> &'j [Value] {
    object[key].as_array().map_or(&[], Vec::as_slice)
}

fn strings<'j>(object: &'j Value, key: &str) -> impl Iterator<Item = &'j str> + use<'j> {
    list(object, key).iter().filter_map(Value::as_str)
}

fn string<'j>(object: &'j Value, key: &str) -> &'j str {
    object[key].as_str().unwrap_or_default()
}

/// Reads the relationships of the high availability hook.
fn read_high_availability(root: &Value, export: &mut Export) {
    let hooks = list(root, "hooks-libraries").iter();
    let relationships =
        Vec::from_iter(hooks.flat_map(|hook| list(&hook["parameters"], "high-availability")));
    for relationship in &relationships {
        let fact = FailoverFact::of_kea(export.cite(line_of(relationship)), relationship);
        let Some(mut fact) = export.ok_or_warn(line_of(relationship), fact) else { continue };
        // If there are several relationships, a subnet or its network names a peer of its own one.
        let names_peer = |level: &Value| {
            let name = &level["user-context"]["ha-server-name"];
            list(relationship, "peers").iter().any(|peer| peer["name"] == *name)
        };
        for network in subnet_parents(root) {
            for subnet in list(network, "subnet4") {
                if relationships.len() == 1 || names_peer(subnet) || names_peer(network) {
                    fact.scopes.extend(pool_ends(string(subnet, "subnet")).map(|(first, _)| first));
                }
            }
        }
        export.failover.push(fact);
    }
}

/// Parses a pool, written as `FIRST - LAST` or as a prefix.
fn pool_ends(text: &str) -> LineResult<(Ipv4Addr, Ipv4Addr)> {
    if let Some((first, last)) = text.split_once('-') {
        return Ok((address(first)?, address(last)?));
    }
    let (first, bits) = text.split_once('/').ok_or("expected a range or a prefix")?;
    let hosts = u32::MAX.checked_shr(fields::number(bits)?).unwrap_or(0);
    let first = address(first)?.to_bits();
    Ok((Ipv4Addr::from_bits(first & !hosts), Ipv4Addr::from_bits(first | hosts)))
}

/// Returns the condition that a client is in one of the classes to which `object` is limited.
fn guard(object: &Value, members: &Classes, policy: &mut Policy) -> ConditionId {
    let names = strings(object, "client-classes").chain([string(object, "client-class")]);
    let names = names.filter(|name| !name.is_empty());
    let any = Vec::from_iter(names.map(|name| policy.member(name, members)));
    if any.is_empty() { ALWAYS } else { policy.add(Condition::Any(any)) }
}

impl<'j> KeaConf<'j> {
    fn add_option_definitions(&mut self, root: &'j Value) {
        let levels = list(root, "client-classes").iter().chain([root]);
        let definitions = levels.flat_map(|level| list(level, "option-def"));
        self.defined_names = definitions.clone().map(|option| string(option, "name")).collect();
        let netbios =
            definitions.filter(|option| option["code"] == 1 && option["space"] == VENDOR_SPACE);
        self.netbios_names = netbios.map(|option| string(option, "name")).collect();
    }

    /// Reads the classes in file order, in which a test can refer to the classes before it.
    fn add_classes(&mut self, root: &'j Value, export: &mut Export) {
        // The classes that depend, even indirectly, on whether the client has a reservation.
        let mut late = SortedSet::from(["KNOWN", "UNKNOWN"]);
        for class in list(root, "client-classes") {
            let name = string(class, "name");
            let text = string(class, "test");
            let is_built_in = name.starts_with("VENDOR_CLASS_") || name == "ALL";
            let is_automatic =
                class["only-if-required"] != true && class["only-in-additional-list"] != true;
            let members = if is_automatic { &self.members } else { &self.final_members };
            let test = match text {
                _ if is_built_in || late.contains(name) => self.policy.member(name, members),
                // Reservations and hook libraries assign the classes that have no test.
                "" => self.policy.unknown_if_dynamic(name),
                _ => self.policy.expression(text, members),
            };
            // Kea 3 takes a missing test of a required class for true.
            let passes = if text.is_empty() { self.is_kea_3 } else { test };
            let additional_test = self.policy.add(Condition::All(vec![passes, self.is_kea_3]));

            let assigned = self.policy.add(Condition::Tag(name.into()));
            let ways = if is_automatic { vec![assigned, test] } else { vec![assigned] };
            let early = self.policy.add(Condition::Any(ways));
            let required_tag = format!(" required {name}");
            let is_required = self.policy.add(Condition::Tag(required_tag.clone()));
            let joins = self.policy.add(Condition::All(vec![is_required, passes]));
            self.members.insert(name.into(), early);
            self.final_members
                .insert(name.into(), self.policy.add(Condition::Any(vec![early, joins])));

            if text.split('\'').any(|quoted| late.contains(quoted)) {
                late.insert(name);
            }
            if is_automatic {
                let phase = if is_built_in {
                    Phase::BuiltIn
                } else if late.contains(name) {
                    Phase::TestedLate
                } else {
                    Phase::Tested
                };
                self.hierarchy.automatic.push(Candidate { phase, class: name });
            }
            let rules = self.rules(class, &Origin::named(OriginLevel::Class, name), export);
            self.hierarchy
                .classes
                .insert(name, Class { test, additional_test, required_tag, rules });
        }
    }

    fn add_shared_network(&mut self, network: &'j Value, export: &mut Export) {
        let origin = Origin::named(OriginLevel::Parent, string(network, "name"));
        let first_scope = self.server.scopes.len();
        let index = self.hierarchy.networks.len();
        let level = self.level(network, &origin, export);
        self.hierarchy.networks.push(level);
        self.add_subnets(network, Some(index), export);
        match &mut self.server.scopes[first_scope..] {
            [] => {}
            [only] => only.name = network["name"].as_str().map(String::from),
            _ => export.warn(line_of(network), code::SHARED_NETWORK_SPLIT),
        }
    }

    /// Adds the subnets of `parent`, which is the shared network with the given index or the
    /// server.
    fn add_subnets(&mut self, parent: &'j Value, network: Option<usize>, export: &mut Export) {
        for subnet in list(parent, "subnet4") {
            let (base, bits) = string(subnet, "subnet").split_once('/').unwrap_or_default();
            let prefix = address(base).and_then(|base| fields::subnet(base, bits));
            let at = export.cite(line_of(subnet));
            let added = prefix.and_then(|prefix| self.server.add_scope(at, prefix).map(drop));
            if export.ok_or_warn(line_of(subnet), added).is_none() {
                continue;
            }
            let index = self.hierarchy.subnets.len();
            let mut pools = Vec::new();
            let origin = Origin::scope(self.server.scopes[index].subnet);
            for pool in list(subnet, "pools") {
                let range = pool_ends(string(pool, "pool")).and_then(|(first, last)| {
                    self.server.scopes[index].range(&first.to_string(), &last.to_string())
                });
                if let Some((first, last)) = export.ok_or_warn(line_of(pool), range) {
                    self.server.scopes[index].ranges.push((first, last));
                    let origin =
                        Origin { address: Some(first), ..origin.nested(OriginLevel::Pool, "") };
                    pools.push(AddressPool {
                        first,
                        last,
                        level: self.level(pool, &origin, export),
                    });
                }
            }
            let level = self.level(subnet, &origin, export);
            let pools = winstorm_base::sorted_by_key(pools, |pool| (pool.first, pool.last));
            self.hierarchy.subnets.push(Subnet { scope: index, network, level, pools });
            self.add_reservations(subnet, Some(index), export);
        }
    }

    /// Adds the reservations of `parent`, which is the scope with the given index or the server.
    fn add_reservations(&mut self, parent: &'j Value, scope: Option<usize>, export: &mut Export) {
        for host in list(parent, "reservations") {
            let origin = Origin::reservation(
                string(host, "hostname"),
                address(string(host, "ip-address")).ok(),
            );
            let rules = self.rules(host, &origin, export);
            let Some(reserved) = host["ip-address"].as_str() else {
                if !rules.is_empty() {
                    // Each host gets a condition of its own.
                    let key = format!(" {}", self.hierarchy.dynamic.len());
                    let when = self.policy.unknown_if_dynamic(&key);
                    self.hierarchy.dynamic.push(DynamicHost { scope, when, rules });
                }
                continue;
            };
            if let Some(reserved) = export.ok_or_warn(line_of(host), address(reserved)) {
                let reservation = self.server.reservations.len();
                self.server.reserve(export.cite(line_of(host)), reserved, string(host, "hostname"));
                let classes = strings(host, "client-classes").collect();
                self.hierarchy.hosts.push(Host { reservation, rules, classes });
            }
        }
    }

    fn level(&mut self, object: &'j Value, origin: &Origin, export: &mut Export) -> Level<'j> {
        let required = ["require-client-classes", "evaluate-additional-classes"];
        let required = required.iter().flat_map(|key| strings(object, key)).collect();
        let admits = guard(object, &self.members, &mut self.policy);
        Level { admits, rules: self.rules(object, origin, export), required }
    }

    /// Parses the lease time and the `option-data` of `object`.
    fn rules(&mut self, object: &Value, origin: &Origin, export: &mut Export) -> Vec<Rule> {
        if let Some(maximum) = object.get("max-valid-lifetime") {
            export.ok_or_warn(line_of(object), self.server.add_lease_limit(&maximum.to_string()));
        }
        let lease = object["valid-lifetime"].as_u64();
        let lease =
            lease.and_then(|seconds| Setting::option(code::LEASE, &[&seconds.to_string()]).ok());
        let mut rules =
            Vec::from_iter(lease.map(|setting| self.policy.rule(line(0), ALWAYS, setting)));
        let mut first_by_code = SortedMap::new();
        let mut tagged = Vec::new();
        for option in list(object, "option-data") {
            if let Some(setting) = export.ok_or_warn(line_of(option), self.option(option)) {
                if let Setting::Option(_, options) = &setting {
                    self.server.record(export.cite(line_of(option)), origin, options);
                }
                let when = match setting {
                    // `never-send` holds for every client, whatever its `client-classes` say.
                    Setting::Withheld(_) => ALWAYS,
                    _ => guard(option, &self.final_members, &mut self.policy),
                };
                let rule = self.policy.rule(line_of(option), when, setting);
                if when != ALWAYS {
                    tagged.push(rule);
                    continue;
                }
                rules.push(rule);
                // Of two entries for one option, Kea 2.2 sends the last, and Kea 3 the first.
                match first_by_code.get(&self.option_code(option).ok()) {
                    Some(&first) => rules.push(Rule { when: self.is_kea_3, ..first }),
                    None => _ = first_by_code.insert(self.option_code(option).ok(), rule),
                }
            }
        }
        // An entry for some classes beats one for all clients, wherever it stands.
        rules.extend(tagged);
        rules
    }

    /// Returns the code of an entry of `option-data`, within the entry's option space.
    fn option_code(&self, option: &Value) -> LineResult<u16> {
        let name = string(option, "name");
        let number = option["code"].as_u64().and_then(|code| u16::try_from(code).ok());
        match string(option, "space") {
            "" | "dhcp4" => match number.filter(|code| *code > 0).or(code::by_name(name)) {
                Some(code) => Ok(code),
                None if self.defined_names.contains(name) => Err(LineIssue::IRRELEVANT),
                None => Err(code::other_option(name)),
            },
            VENDOR_SPACE if number == Some(1) || self.netbios_names.contains(name) => {
                Ok(code::NETBIOS)
            }
            _ => Err(LineIssue::IRRELEVANT),
        }
    }

    /// Parses an entry of `option-data`.
    fn option(&self, option: &Value) -> LineResult<Setting> {
        let code = self.option_code(option)?;
        let data = string(option, "data");
        let is_vendor = option["space"] == VENDOR_SPACE;
        let is_csv = option["csv-format"] != false && code != code::VENDOR_OPTIONS;
        let values = if is_csv {
            data.split(',').map(|value| value.trim().to_string()).collect()
        } else if data.starts_with('\'') {
            vec![data.trim_matches('\'').to_string()]
        } else {
            code::values_of_hex(code, data).unwrap_or(vec![data.to_string()])
        };
        let values = Vec::from_iter(values.iter().map(String::as_str));
        match code {
            _ if is_vendor => Setting::in_space(VENDOR_SPACE_NUMBER, &values),
            _ if option["never-send"] == true => Ok(Setting::Withheld(code)),
            code::VENDOR_OPTIONS if data.is_empty() => Ok(Setting::Space(VENDOR_SPACE_NUMBER)),
            _ => Setting::option(code, &values),
        }
    }

    /// Sets the options of all scopes and reservations. Stops early if the configuration is too
    /// complex, of which [`Policy::report`] warns.
    fn evaluate(&mut self, export: &Export) {
        let KeaConf { server, policy, hierarchy, .. } = self;
        for subnet in &hierarchy.subnets {
            let client_of = |pool| Placement { subnet: Some(subnet), pool, host: None };
            let mut pools = Vec::new();
            for pool in &subnet.pools {
                pools.push(hierarchy.pool(client_of(Some(pool)), policy));
            }
            if pools.is_empty() {
                pools.push(hierarchy.pool(client_of(None), policy));
            }
            let Some(options) = policy.options(pools, export) else { return };
            server.scopes[subnet.scope].options = options;
        }

        // Reservations come second, because they store only how they differ from their scope.
        for host in &hierarchy.hosts {
            let reserved = server.reservations[host.reservation].address;
            let scope = server.scope_index(reserved).ok();
            let subnet = scope.map(|index| &hierarchy.subnets[index]);
            let mut pools = subnet.into_iter().flat_map(|subnet| &subnet.pools);
            let pool = pools.find(|pool| (pool.first..=pool.last).contains(&reserved));
            let client = Placement { subnet, pool, host: Some(host) };
            let pools = vec![Pool { admits: ALWAYS, ..hierarchy.pool(client, policy) }];
            let inherited = scope.map(|index| &server.scopes[index].options);
            let Some(options) = policy.reserved_options(pools, inherited, export) else { return };
            server.reservations[host.reservation].options = options;
        }
    }
}

impl Hierarchy<'_> {
    /// Returns the rules for `client`, weakest first, and the condition for its admission.
    fn pool<'r>(&'r self, client: Placement<'r>, policy: &mut Policy) -> Pool<'r> {
        let network = client.subnet.and_then(|subnet| subnet.network);
        let levels = [
            network.map_or(&NO_LEVEL, |index| &self.networks[index]),
            client.subnet.map_or(&NO_LEVEL, |subnet| &subnet.level),
            client.pool.map_or(&NO_LEVEL, |pool| &pool.level),
        ];
        let mut tags = client.host.map(|host| host.classes.clone()).unwrap_or_default();

        let mut candidates = self.automatic.clone();
        for &class in levels.iter().flat_map(|level| &level.required) {
            candidates.push(Candidate { phase: Phase::Required, class });
        }
        for &class in levels.iter().rev().flat_map(|level| &level.required) {
            candidates.push(Candidate { phase: Phase::Additional, class });
        }
        let assigned = if network.is_some() { Phase::AssignedLate } else { Phase::Assigned };
        candidates.extend(tags.iter().map(|&class| Candidate { phase: assigned, class }));
        let joining_order = winstorm_base::sorted_by_key(candidates, |candidate| candidate.phase);

        let mut layers = vec![Layer::always(&self.global)];
        // The class that the client joined first wins, so it must come last.
        for candidate in joining_order.iter().rev() {
            let Some(class) = self.classes.get(candidate.class) else { continue };
            let when = match candidate.phase {
                Phase::Assigned | Phase::AssignedLate => ALWAYS,
                Phase::Additional => {
                    tags.push(&class.required_tag);
                    class.additional_test
                }
                _ => class.test,
            };
            layers.push(Layer { when, rules: &class.rules });
        }
        layers.extend(levels.map(|level| Layer::always(&level.rules)));
        let scope = client.subnet.map(|subnet| subnet.scope);
        for dynamic in &self.dynamic {
            if dynamic.scope.is_none() || dynamic.scope == scope {
                layers.push(Layer { when: dynamic.when, rules: &dynamic.rules });
            }
        }
        if let Some(host) = client.host {
            layers.push(Layer::always(&host.rules));
        }
        let admits = policy.add(Condition::All(levels.map(|level| level.admits).into()));
        Pool { admits, tags, layers }
    }
}
