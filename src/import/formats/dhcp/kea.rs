//! Parses `kea-dhcp4.conf` (Kea Administrator Reference Manual, "The DHCPv4 Server").
//!
//! The file is JSON with comments, `<?include?>` directives and optional extra commas. The order of
//! precedence is reservation, pool, subnet, shared network, class, global. Of two classes, the one
//! that the client joined first wins. Lines are cited but never quoted, because a line of JSON may
//! also hold a password.

use super::expression::Classes;
use super::policy::{ALWAYS, Condition, ConditionId, Policy, Pool, Rule, Setting};
use super::{kea_keys, options as code};
use crate::facts::{DhcpServerFact, Export, FailoverFact, Origin, OriginLevel};
use crate::formats::text::fields;
use crate::formats::text::fields::address;
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use serde_json::Value;
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_dhcp::model::DhcpSoftware;

pub(crate) const FORMAT: &str = "Kea configuration";
/// The key under which [`to_json`] stores the line number in each object. Followed by another key
/// of the object, it gives the line of that key.
pub(crate) const LINE: &str = "@line";
/// The option space that option 43 carries.
const VENDOR_SPACE: &str = "vendor-encapsulated-options-space";

/// A shared network, subnet or pool.
#[derive(Default)]
struct Level<'j> {
    admits: ConditionId,
    rules: Vec<Rule>,
    /// The classes that are evaluated only for the clients of this level.
    required: Vec<&'j str>,
}

struct Subnet<'j> {
    /// The index of the subnet's shared network.
    network: usize,
    own: Level<'j>,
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
    Required,
}

struct Class {
    /// The condition under which the class's test or name matches a client.
    test: ConditionId,
    rules: Vec<Rule>,
}

#[derive(Default)]
struct KeaConf<'j> {
    server: DhcpServerFact,
    policy: Policy<'static>,
    members: Classes,
    classes: SortedMap<&'j str, Class>,
    /// The classes that need not be required, in the order of their definition.
    automatic: Vec<(Phase, &'j str)>,
    /// The names that `option-def` gives to option 1 in [`VENDOR_SPACE`].
    netbios_names: SortedSet<&'j str>,
    /// The names of all options that `option-def` defines.
    defined_names: SortedSet<&'j str>,
    /// The shared networks. The first stands for none.
    networks: Vec<Level<'j>>,
    /// The settings of each of the server's scopes.
    subnets: Vec<Subnet<'j>>,
    /// The rules and classes of each of the server's reservations.
    hosts: Vec<Host<'j>>,
    dynamic: Vec<DynamicHost>,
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
    conf.add_classes(root, export);
    let global = conf.rules(root, &Origin::new(OriginLevel::Server), export);
    conf.networks.push(Level::default());
    conf.add_subnets(root, export);
    for network in list(root, "shared-networks") {
        let origin = Origin::named(OriginLevel::Parent, string(network, "name"));
        let first = conf.server.scopes.len();
        let level = conf.level(network, &origin, export);
        conf.networks.push(level);
        conf.add_subnets(network, export);
        match &mut conf.server.scopes[first..] {
            [] => {}
            [only] => only.name = network["name"].as_str().map(String::from),
            _ => export.warn(line_of(network), code::SHARED_NETWORK_SPLIT),
        }
    }
    read_high_availability(root, export);
    let levels = || [root].into_iter().chain(list(root, "shared-networks"));
    let is_global = |level: &Value| {
        level["reservations-global"] == true || level["reservation-mode"] == "global"
    };
    if levels().chain(levels().flat_map(|level| list(level, "subnet4"))).any(is_global) {
        conf.add_reservations(root, None, export);
    } else if let Some(first) = list(root, "reservations").first() {
        export.warn(line_of(first), LineIssue::left_out("global reservations are not enabled"));
    }
    conf.evaluate(&global, export);
    conf.policy.report(&mut conf.server, export);
    export.dhcp.push(conf.server);
}

/// Converts Kea's syntax to JSON with the same line breaks, and adds the key [`LINE`] to every
/// object. A truncated file is closed after its last bracket.
fn to_json(text: &str, export: &mut Export) -> Vec<u8> {
    let bare = fields::without_comments(text).into_bytes();
    let mut json = Vec::new();
    // The brackets that close the open objects and arrays, innermost last.
    let mut closers = Vec::new();
    // The length of `json` up to its last bracket.
    let mut complete = 0;
    let mut at = 0;
    let mut number = 1;
    // The first byte of the previous token.
    let mut previous = b'[';
    // Kea allows extra commas, so all commas are dropped and the necessary ones are put back.
    let mut needs_comma = false;
    while let Some(&first) = bare.get(at) {
        let rest = &bare[at..];
        let mut length = token_length(rest);
        let normalized;
        let token = match &rest[..length] {
            _ if first.is_ascii_whitespace() || first == b',' => &[][..],
            _ if first == b'<' => {
                export.warn(line(number), LineIssue::INCLUDE);
                if previous == b':' { b"null" } else { &[][..] }
            }
            token @ (b"true" | b"false" | b"null") => token,
            token if b"\"{}[]:".contains(&first) => token,
            token if b"+-.".contains(&first) || first.is_ascii_digit() => {
                normalized = json_number(&String::from_utf8_lossy(token));
                normalized.as_bytes()
            }
            _ => {
                export.warn(line(number), "invalid JSON".into());
                length = length_until(rest, |byte| *byte == b'\n');
                &[]
            }
        };
        if let Some(&first) = token.first() {
            if needs_comma && !b"}]:".contains(&first) {
                json.push(b',');
            }
            let is_key = first == b'"' && previous != b':' && closers.last() == Some(&b'}');
            if is_key {
                json.extend(format!("\"{LINE}").bytes());
                json.extend(&token[1..]);
                json.extend(format!(":{number},").bytes());
            }
            json.extend(token);
            previous = first;
            needs_comma = !b"[:".contains(&first);
            match first {
                b'{' => {
                    json.extend(format!("\"{LINE}\":{number}").bytes());
                    closers.push(b'}');
                }
                b'[' => closers.push(b']'),
                b'}' | b']' => _ = closers.pop(),
                _ => {}
            }
            if b"{}[]".contains(&first) {
                complete = json.len();
            }
        }
        let breaks = rest[..length].iter().filter(|byte| **byte == b'\n').count();
        json.extend(std::iter::repeat_n(b'\n', breaks));
        at += length;
        number += breaks as u64;
    }
    if !closers.is_empty() {
        export
            .warn_on_file(LineIssue::warning("a bracket is not closed; the file may be truncated"));
        json.truncate(complete);
        json.extend(closers.iter().rev());
    }
    json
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
    let all = Vec::from_iter(hooks.flat_map(|hook| list(&hook["parameters"], "high-availability")));
    for relationship in &all {
        let fact = FailoverFact::of_kea(export.cite(line_of(relationship)), relationship);
        let Some(mut fact) = export.ok_or_warn(line_of(relationship), fact) else { continue };
        // If there are several relationships, a subnet or its network names a peer of its own one.
        let names_peer = |level: &Value| {
            let name = &level["user-context"]["ha-server-name"];
            list(relationship, "peers").iter().any(|peer| peer["name"] == *name)
        };
        for network in [root].into_iter().chain(list(root, "shared-networks")) {
            for subnet in list(network, "subnet4") {
                if all.len() == 1 || names_peer(subnet) || names_peer(network) {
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

impl<'j> KeaConf<'j> {
    fn add_classes(&mut self, root: &'j Value, export: &mut Export) {
        let all = list(root, "client-classes");
        let definitions = all.iter().chain([root]).flat_map(|level| list(level, "option-def"));
        self.defined_names = definitions.clone().map(|option| string(option, "name")).collect();
        let netbios =
            definitions.filter(|option| option["code"] == 1 && option["space"] == VENDOR_SPACE);
        self.netbios_names = netbios.map(|option| string(option, "name")).collect();
        let mut late = SortedSet::from(["KNOWN", "UNKNOWN"]);
        for class in all {
            let name = string(class, "name");
            let text = string(class, "test");
            let is_built_in = name.starts_with("VENDOR_CLASS_") || name == "ALL";
            let test = match text {
                _ if is_built_in || late.contains(name) => self.policy.member(name, &self.members),
                // Reservations and hook libraries assign the classes that have no test.
                "" => self.policy.unknown_if_dynamic(name),
                _ => self.policy.expression(text, &self.members),
            };
            let assigned = self.policy.add(Condition::Tag(name.into()));
            self.members.insert(name.into(), self.policy.add(Condition::Any(vec![assigned, test])));
            if text.split('\'').any(|quoted| late.contains(quoted)) {
                late.insert(name);
            }
            if class["only-if-required"] != true && class["only-in-additional-list"] != true {
                let tested = if late.contains(name) { Phase::TestedLate } else { Phase::Tested };
                self.automatic.push((if is_built_in { Phase::BuiltIn } else { tested }, name));
            }
            let rules = self.rules(class, &Origin::named(OriginLevel::Class, name), export);
            self.classes.insert(name, Class { test, rules });
        }
    }

    /// Adds the subnets of `parent` to the most recently added shared network.
    fn add_subnets(&mut self, parent: &'j Value, export: &mut Export) {
        for subnet in list(parent, "subnet4") {
            let (network, bits) = string(subnet, "subnet").split_once('/').unwrap_or_default();
            let prefix = address(network).and_then(|network| fields::subnet(network, bits));
            let at = export.cite(line_of(subnet));
            let added = prefix.and_then(|prefix| self.server.add_scope(at, prefix).map(drop));
            if export.ok_or_warn(line_of(subnet), added).is_none() {
                continue;
            }
            let index = self.subnets.len();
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
            let network = self.networks.len() - 1;
            let own = self.level(subnet, &origin, export);
            let pools = winstorm_base::sorted_by_key(pools, |pool| (pool.first, pool.last));
            self.subnets.push(Subnet { network, own, pools });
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
                    let when = self.policy.unknown_if_dynamic(&format!(" {}", self.dynamic.len()));
                    self.dynamic.push(DynamicHost { scope, when, rules });
                }
                continue;
            };
            if let Some(reserved) = export.ok_or_warn(line_of(host), address(reserved)) {
                self.server.reserve(export.cite(line_of(host)), reserved, string(host, "hostname"));
                let classes = strings(host, "client-classes").collect();
                self.hosts.push(Host { rules, classes });
            }
        }
    }

    fn level(&mut self, object: &'j Value, origin: &Origin, export: &mut Export) -> Level<'j> {
        let required = ["require-client-classes", "evaluate-additional-classes"];
        let required = required.iter().flat_map(|key| strings(object, key)).collect();
        Level { admits: self.guard(object), rules: self.rules(object, origin, export), required }
    }

    /// Returns the condition that a client is in one of the classes to which `object` is limited.
    fn guard(&mut self, object: &Value) -> ConditionId {
        let names = strings(object, "client-classes").chain([string(object, "client-class")]);
        let names = names.filter(|name| !name.is_empty());
        let any = Vec::from_iter(names.map(|name| self.policy.member(name, &self.members)));
        if any.is_empty() { ALWAYS } else { self.policy.add(Condition::Any(any)) }
    }

    /// Parses the lease time and the `option-data` of `object`.
    fn rules(&mut self, object: &Value, origin: &Origin, export: &mut Export) -> Vec<Rule> {
        let lease = object["valid-lifetime"].as_u64();
        let lease =
            lease.and_then(|seconds| Setting::option(code::LEASE, &[&seconds.to_string()]).ok());
        let mut rules =
            Vec::from_iter(lease.map(|setting| self.policy.rule(line(0), ALWAYS, setting)));
        for option in list(object, "option-data") {
            if let Some(setting) = export.ok_or_warn(line_of(option), self.option(option)) {
                if let Setting::Option(_, options) = &setting {
                    self.server.record(export.cite(line_of(option)), origin, options);
                }
                let when = self.guard(option);
                rules.push(self.policy.rule(line_of(option), when, setting));
            }
        }
        rules
    }

    fn option(&self, option: &Value) -> LineResult<Setting> {
        let name = string(option, "name");
        let data = string(option, "data");
        let number = option["code"].as_u64().and_then(|code| u16::try_from(code).ok());
        let is_vendor = option["space"] == VENDOR_SPACE;
        let code = match string(option, "space") {
            "" | "dhcp4" => number.filter(|code| *code > 0).or(code::by_name(name)),
            _ if is_vendor && (number == Some(1) || self.netbios_names.contains(name)) => {
                Some(code::NETBIOS)
            }
            _ => None,
        };
        let Some(code) = code else {
            let is_standard = matches!(string(option, "space"), "" | "dhcp4")
                && !self.defined_names.contains(name);
            return Err(if is_standard { code::other_option(name) } else { LineIssue::IRRELEVANT });
        };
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
            _ if is_vendor => Setting::in_space(0, &values),
            _ if option["never-send"] == true => Ok(Setting::Withheld(code)),
            code::VENDOR_OPTIONS if data.is_empty() => Ok(Setting::Space(0)),
            _ => Setting::option(code, &values),
        }
    }

    /// Sets the options of all scopes and reservations. Returns `None` if the configuration is too
    /// complex to finish.
    fn evaluate(&mut self, global: &[Rule], export: &Export) -> Option<()> {
        let none = Level::default();
        let pool = |policy: &mut Policy, scope: Option<usize>, pool, host: Option<usize>| {
            let subnet = scope.map(|index| &self.subnets[index]);
            let network = &self.networks[subnet.map_or(0, |subnet| subnet.network)];
            let own = subnet.zip(pool).map(|(subnet, pool): (_, usize)| &subnet.pools[pool].level);
            let levels =
                [network, subnet.map_or(&none, |subnet| &subnet.own), own.unwrap_or(&none)];
            let host = host.map(|index| &self.hosts[index]);
            let tags = host.map(|host| host.classes.clone()).unwrap_or_default();
            let is_shared = subnet.is_some_and(|subnet| subnet.network > 0);
            let assigned = if is_shared { Phase::AssignedLate } else { Phase::Assigned };
            let mut joined = self.automatic.clone();
            for level in levels {
                joined.extend(level.required.iter().map(|&name| (Phase::Required, name)));
            }
            joined.extend(tags.iter().map(|&name| (assigned, name)));
            let mut layers = Vec::new();
            for (phase, name) in winstorm_base::sorted_by_key(joined, |&(phase, _)| phase) {
                let Some(class) = self.classes.get(name) else { continue };
                let when = if phase == assigned { ALWAYS } else { class.test };
                layers.push((when, &*class.rules));
            }
            layers.push((ALWAYS, global));
            // The class that the client joined first wins, and later layers override earlier ones.
            layers.reverse();
            layers.extend(levels.map(|level| (ALWAYS, &*level.rules)));
            for dynamic in &self.dynamic {
                if dynamic.scope.is_none() || dynamic.scope == scope {
                    layers.push((dynamic.when, &dynamic.rules));
                }
            }
            if let Some(host) = host {
                layers.push((ALWAYS, &host.rules));
            }
            let admits = policy.add(Condition::All(levels.map(|level| level.admits).into()));
            Pool { admits, tags, layers }
        };
        for (index, subnet) in self.subnets.iter().enumerate() {
            let mut own = Vec::new();
            for pool_index in 0..subnet.pools.len() {
                own.push(pool(&mut self.policy, Some(index), Some(pool_index), None));
            }
            if own.is_empty() {
                own.push(pool(&mut self.policy, Some(index), None, None));
            }
            self.server.scopes[index].options = self.policy.options(own, export)?;
        }
        for host in 0..self.hosts.len() {
            let reserved = self.server.reservations[host].address;
            let scope = self.server.scope_index(reserved).ok();
            let mut pools = scope.into_iter().flat_map(|index| &self.subnets[index].pools);
            let within = pools.position(|pool| (pool.first..=pool.last).contains(&reserved));
            let own = Pool { admits: ALWAYS, ..pool(&mut self.policy, scope, within, Some(host)) };
            let scope = scope.map(|index| &self.server.scopes[index].options);
            self.server.reservations[host].options =
                self.policy.reserved_options(vec![own], scope, export)?;
        }
        Some(())
    }
}
