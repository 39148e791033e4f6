//! Works out which options a DHCP server sends, for the servers whose options depend on the client.
//!
//! A parser translates its file into [rules](Rule) and lists them in the server's order of
//! precedence. This module evaluates the rules for a typical client: a Windows computer for which
//! every condition that the file does not settle is false. It then evaluates them for the other
//! plausible clients, and records each different result as an alternative.
//!
//! A change must keep these properties:
//!
//! - Rules are listed weakest first: for each option, the last rule that applies wins.
//! - Evaluation short-circuits, and only the unknown conditions that it consults are varied, in the
//!   order of their ids. The order in which a parser adds conditions thus shows in the order of the
//!   alternatives.
//! - The work is bounded for any input. Reaching a limit on cases, alternatives or steps is no
//!   error: [`Policy::report`], which a parser calls last, warns of it.

use super::options as code;
use crate::facts::{AlternativeOptions, DhcpServerFact, Export, OptionFacts};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use std::collections::VecDeque;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_wire::name_service::NodeType;

/// The vendor classes of plausible clients: Windows 2000 and later, Windows 98, dhclient (which
/// sends none), dhcpcd and BusyBox. The typical client has the first class that a pool admits.
const VENDORS: [&str; 5] = ["MSFT 5.0", "MSFT 98", "", "dhcpcd-9.4.1:Linux", "udhcp 1.35.0"];
/// The maximum nesting depth of a condition. A deeper condition is treated as unknown.
const DEPTH_MAX: usize = 100;
/// The maximum number of combinations of unknown conditions per pool and vendor class.
const CASES_MAX: usize = 64;
/// The maximum number of alternatives per scope or reservation.
const ALTERNATIVES_MAX: usize = 16;
/// The maximum number of conditions evaluated per file, which bounds the time for any input.
const STEPS_MAX: u64 = 100_000_000;
/// The steps that are counted for a rule that applies, in addition to those for its condition.
const STEPS_PER_APPLIED_RULE: u64 = 10;
/// The tag of a client that has a reserved address.
const RESERVED: &str = " reserved";
/// The key of the unknown condition that the server is Kea 3. It is about no client, so its
/// alternatives ask another question.
pub(crate) const KEA_3: &str = " Kea 3";

/// The index of a condition in a [`Policy`].
pub(crate) type ConditionId = usize;
/// The condition that holds for every client.
pub(crate) const ALWAYS: ConditionId = 0;

/// The index of a setting in a [`Policy`].
type SettingId = usize;

/// A condition on a DHCP client.
pub(crate) enum Condition {
    /// The part of the vendor class with the given offset and maximum length equals the text.
    VendorPart(usize, usize, String),
    /// The client sends a vendor class that contains the text.
    VendorContains(String),
    /// [`Pool::tags`] contains the tag.
    Tag(String),
    /// The file does not show for which clients the condition holds.
    Unknown,
    Not(ConditionId),
    All(Vec<ConditionId>),
    Any(Vec<ConditionId>),
}

/// The effect of a statement in a configuration.
pub(crate) enum Setting {
    /// Sets the option with this code. Empty facts mean that clients receive no value.
    Option(u16, OptionFacts),
    /// Suppresses the option with this code, whatever its precedence.
    Withheld(u16),
    /// Replaces the list of options that the client requested.
    Requested(Vec<u16>),
    /// Selects the vendor option space with this number for option 43.
    Space(usize),
    /// Sets Microsoft's NetBIOS option in the vendor option space with this number.
    InSpace(usize, OptionFacts),
}

/// A setting, and the condition under which it applies.
#[derive(Copy, Clone)]
pub(crate) struct Rule {
    pub when: ConditionId,
    pub setting: SettingId,
}

/// An address pool or a reservation, with the rules for its clients.
#[derive(Clone, Default)]
pub(crate) struct Pool<'r> {
    /// The condition for receiving an address from the pool.
    pub admits: ConditionId,
    /// The tags that all clients of the pool have.
    pub tags: Vec<&'r str>,
    /// The rules, weakest first.
    pub layers: Vec<Layer<'r>>,
}

/// The rules of one level of a configuration, such as a subnet or a class, weakest first.
#[derive(Copy, Clone)]
pub(crate) struct Layer<'r> {
    /// The condition that a client must meet in addition to the condition of each rule.
    pub when: ConditionId,
    pub rules: &'r [Rule],
}

impl<'r> Layer<'r> {
    pub(crate) fn always(rules: &'r [Rule]) -> Self {
        Layer { when: ALWAYS, rules }
    }
}

/// The conditions and settings of one DHCP server.
pub(crate) struct Policy<'a> {
    conditions: Vec<NestedCondition>,
    unknowns: SortedMap<String, ConditionId>,
    settings: Vec<CitedSetting<'a>>,
    steps: u64,
    /// Whether a limit prevented the evaluation for some client.
    is_incomplete: bool,
}

/// A condition with its nesting depth, which is at most [`DEPTH_MAX`].
struct NestedCondition {
    condition: Condition,
    depth: usize,
}

/// A setting with its line in the file.
struct CitedSetting<'a> {
    line: ExportLine<'a>,
    setting: Setting,
    reach: Reach,
}

/// The clients to which a setting was found to apply. A setting keeps the greatest reach found.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    Unused,
    Others,
    Typical,
}

/// A plausible client of a pool, and the result of evaluating the rules for it.
#[derive(Default)]
struct Case {
    pool: usize,
    /// The index into [`VENDORS`].
    vendor: usize,
    /// The unknown conditions that are taken to be true.
    assumed: Vec<ConditionId>,
    /// The unknown conditions that the evaluation depended on.
    consulted: SortedSet<ConditionId>,
    reads_vendor: bool,
    is_admitted: bool,
    /// The settings that apply, weakest first.
    applied: Vec<SettingId>,
}

/// The subject of a setting. Settings with the same slot override each other.
///
/// The winners are merged in the order of their slots. If two state the same fact, the first wins.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Slot {
    Option(u16),
    SelectedSpace,
    /// The NetBIOS option in the vendor option space with this number.
    InSpace(usize),
}

/// The server's reply to the client of a [`Case`].
struct Reply {
    options: OptionFacts,
    /// The strongest setting of each slot.
    settings: SortedSet<SettingId>,
}

impl Default for Policy<'_> {
    fn default() -> Self {
        let always = NestedCondition { condition: Condition::All(Vec::new()), depth: 0 };
        Policy {
            conditions: vec![always],
            unknowns: SortedMap::new(),
            settings: Vec::new(),
            steps: 0,
            is_incomplete: false,
        }
    }
}

impl Setting {
    /// Parses an option as [`OptionFacts::set`] does.
    pub(crate) fn option(code: u16, values: &[&str]) -> LineResult<Setting> {
        let mut options = OptionFacts::default();
        options.set("", code, values)?;
        Ok(Setting::Option(code, options))
    }

    /// Parses option 1 of a vendor option space, if its value is one that Microsoft defines.
    pub(crate) fn in_space(space: usize, values: &[&str]) -> LineResult<Setting> {
        let value =
            values.first().and_then(|text| crate::formats::text::fields::number::<u32>(text).ok());
        value.filter(|value| *value <= 2).ok_or(LineIssue::IRRELEVANT)?;
        let mut options = OptionFacts::default();
        options.set("MSFT", code::NETBIOS, values)?;
        Ok(Setting::InSpace(space, options))
    }
}

impl<'a> Policy<'a> {
    /// Adds `condition`. The limit on its depth bounds the recursion of [`Case::holds`].
    pub(crate) fn add(&mut self, condition: Condition) -> ConditionId {
        let parts = match &condition {
            Condition::Not(part) => std::slice::from_ref(part),
            Condition::All(parts) | Condition::Any(parts) => parts,
            _ => &[],
        };
        let depth = parts.iter().map(|&part| self.conditions[part].depth + 1).max().unwrap_or(0);
        self.conditions.push(if depth > DEPTH_MAX {
            NestedCondition { condition: Condition::Unknown, depth: 0 }
        } else {
            NestedCondition { condition, depth }
        });
        self.conditions.len() - 1
    }

    /// Returns an unknown condition. Conditions with the same `key` hold for the same clients.
    pub(crate) fn unknown(&mut self, key: &str) -> ConditionId {
        let id = self.unknowns.get(key).copied().unwrap_or_else(|| self.add(Condition::Unknown));
        self.unknowns.insert(key.to_string(), id);
        id
    }

    /// Returns an unknown condition that never holds for a client with a reserved address.
    pub(crate) fn unknown_if_dynamic(&mut self, key: &str) -> ConditionId {
        let reserved = self.add(Condition::Tag(RESERVED.into()));
        let parts = vec![self.add(Condition::Not(reserved)), self.unknown(key)];
        self.add(Condition::All(parts))
    }

    /// Returns the condition that the configuration has an entry for the client.
    pub(crate) fn known(&mut self) -> ConditionId {
        let parts = vec![self.add(Condition::Tag(RESERVED.into())), self.unknown(" known")];
        self.add(Condition::Any(parts))
    }

    pub(crate) fn rule(&mut self, line: ExportLine<'a>, when: ConditionId, what: Setting) -> Rule {
        self.settings.push(CitedSetting { line, setting: what, reach: Reach::Unused });
        Rule { when, setting: self.settings.len() - 1 }
    }

    /// Returns the options of the typical client of `pools`, with their alternatives. Of the pools
    /// that admit the client, the first is used.
    ///
    /// Returns `None` if `pools` is empty or the file has used up [`STEPS_MAX`].
    pub(crate) fn options<'r>(
        &mut self,
        pools: impl IntoIterator<Item = Pool<'r>>,
        export: &Export,
    ) -> Option<OptionFacts> {
        let cases = self.ranked_cases(pools)?;
        let (typical, others) = cases.split_first()?;
        let Reply { mut options, settings: typical_settings } = self.reply(typical, Reach::Typical);
        for case in others.iter().filter(|case| case.is_admitted) {
            let reply = self.reply(case, Reach::Others);
            let changed = case.effective_difference(&reply.options, &options);
            let is_listed = options.alternatives.iter().any(|listed| listed.options == changed);
            if is_listed || changed == OptionFacts::default() {
                continue;
            }
            if options.alternatives.len() == ALTERNATIVES_MAX {
                self.is_incomplete = true;
                continue;
            }
            // Cite a setting that wins for only one of the two clients, preferably for this one.
            let mut both = reply.settings.iter().chain(&typical_settings);
            let cause =
                both.find(|&id| reply.settings.contains(id) != typical_settings.contains(id));
            let line = cause.map(|&id| self.settings[id].line).unwrap_or_default();
            let (unknown, settled_by) = case.open_question(typical, self.unknowns.get(KEA_3));
            let at = export.cite(line);
            options.alternatives.push(AlternativeOptions {
                at,
                unknown,
                settled_by,
                options: changed,
            });
        }
        Some(options)
    }

    /// Returns the options in which a reserved host differs from the `scope` that contains it. The
    /// host uses only the first of `pools` that admits it.
    pub(crate) fn reserved_options(
        &mut self,
        mut pools: Vec<Pool>,
        scope: Option<&OptionFacts>,
        export: &Export,
    ) -> Option<OptionFacts> {
        // The condition that all earlier pools have refused the host.
        let mut is_unserved = ALWAYS;
        for pool in &mut pools {
            let is_refused = self.add(Condition::Not(pool.admits));
            pool.admits = self.add(Condition::All(vec![is_unserved, pool.admits]));
            is_unserved = self.add(Condition::All(vec![is_unserved, is_refused]));
            pool.tags.push(RESERVED);
        }
        let host = self.options(pools, export)?;
        let Some(scope) = scope else { return Some(host) };
        let changed = difference(&host, scope);
        let lease = if host.lease == scope.lease { None } else { host.lease };
        let is_inherited = changed == OptionFacts::default();
        let mut alternatives = host.alternatives;
        if is_inherited {
            alternatives.retain(|alternative| !scope.alternatives.contains(alternative));
        }
        Some(OptionFacts { lease, alternatives, ..changed })
    }

    /// Reports the settings that the typical client does not receive, and any limit that was hit.
    /// Adds the lease durations among those settings to `server`.
    pub(crate) fn report(self, server: &mut DhcpServerFact, export: &mut Export) {
        for CitedSetting { setting, reach, .. } in &self.settings {
            if let (Setting::Option(_, options), Reach::Others) = (setting, reach) {
                server.other_leases.extend(options.lease);
            }
        }
        if self.is_incomplete {
            let why = "the DHCP configuration has too many conditions; some were not evaluated";
            export.warn_on_file(why.into());
        }
        for CitedSetting { line, reach, .. } in self.settings {
            // Defaults, for example, have no line to report.
            if line.number == 0 {
                continue;
            }
            let issue = match reach {
                Reach::Typical => continue,
                Reach::Others => LineIssue::notice(super::options::OF_UNKNOWN_CLASS),
                Reach::Unused if server.scopes.is_empty() => LineIssue::warning(
                    "the setting is not imported, because this file has no subnet; concatenate \
                     the files of the server",
                ),
                Reach::Unused => LineIssue::notice(
                    "the setting applies to no computer in the subnets of this file",
                ),
            };
            export.warn(line, issue);
        }
    }

    /// Evaluates the plausible clients of `pools`, and returns them with the most typical first.
    fn ranked_cases<'r>(&mut self, pools: impl IntoIterator<Item = Pool<'r>>) -> Option<Vec<Case>> {
        let mut cases = Vec::new();
        for (index, pool) in pools.into_iter().enumerate() {
            for vendor in 0..VENDORS.len() {
                let first = Case { pool: index, vendor, ..Case::default() };
                let explored = self.explore(&pool, first)?;
                let reads_vendor = explored.iter().any(|case| case.reads_vendor);
                cases.extend(explored);
                // The other vendor classes would give the same results.
                if !reads_vendor {
                    break;
                }
            }
        }
        let rank = |case: &Case| (!case.is_admitted, case.vendor, case.assumed.len(), case.pool);
        Some(winstorm_base::sorted_by_key(cases, rank))
    }

    /// Evaluates `first`, and then, breadth first, each case in which one more unknown condition is
    /// true. Returns `None` if the file has used up [`STEPS_MAX`].
    fn explore(&mut self, pool: &Pool, first: Case) -> Option<Vec<Case>> {
        let mut done: Vec<Case> = Vec::new();
        // Each open case comes with the index in `done` of the case from which it was derived.
        let mut open = VecDeque::from([(first, None::<usize>)]);
        while let Some((mut case, parent)) = open.pop_front() {
            self.evaluate(pool, &mut case);
            if self.steps > STEPS_MAX {
                self.is_incomplete = true;
                return None;
            }
            // A condition that the parent consulted has been varied already. Assumptions are thus
            // combined only where one of them leads the evaluation to the other.
            let is_new = |id: &&ConditionId| {
                parent.is_none_or(|parent| !done[parent].consulted.contains(*id))
            };
            for &id in case.consulted.iter().filter(is_new) {
                if done.len() + open.len() >= CASES_MAX {
                    self.is_incomplete = true;
                    break;
                }
                let assumed = [&case.assumed[..], &[id]].concat();
                let next =
                    Case { pool: case.pool, vendor: case.vendor, assumed, ..Case::default() };
                open.push_back((next, Some(done.len())));
            }
            done.push(case);
        }
        Some(done)
    }

    /// Records in `case` whether `pool` admits the client, and which settings apply.
    fn evaluate(&mut self, pool: &Pool, case: &mut Case) {
        case.is_admitted = self.holds(pool.admits, pool, case);
        let causes_of_refusal = (!case.is_admitted).then(|| case.consulted.clone());
        // A refused client is evaluated too, because it is typical if no pool admits any client.
        for layer in &pool.layers {
            if layer.rules.is_empty() || !self.holds(layer.when, pool, case) {
                self.steps += 1;
                continue;
            }
            for rule in layer.rules {
                if self.holds(rule.when, pool, case) {
                    case.applied.push(rule.setting);
                    self.steps += STEPS_PER_APPLIED_RULE;
                }
            }
        }
        // For a refused client, vary only the conditions that could admit it.
        if let Some(causes) = causes_of_refusal {
            case.consulted = causes;
        }
    }

    fn holds(&mut self, id: ConditionId, pool: &Pool, case: &mut Case) -> bool {
        case.holds(id, &self.conditions, &pool.tags, &mut self.steps)
    }

    /// Returns the reply to the client of `case`, and raises the reach of all settings that apply
    /// to the client, even the overridden ones, to `reach`.
    fn reply(&mut self, case: &Case, reach: Reach) -> Reply {
        let mut strongest = SortedMap::new();
        let mut requested = None;
        let mut selected_space = None;
        let mut withheld = SortedSet::new();
        for &index in &case.applied {
            self.settings[index].reach = reach.max(self.settings[index].reach);
        }
        for &index in &case.applied {
            let slot = match &self.settings[index].setting {
                Setting::Option(code, _) => Slot::Option(*code),
                Setting::Withheld(code) => {
                    withheld.insert(*code);
                    Slot::Option(*code)
                }
                Setting::InSpace(space, _) => Slot::InSpace(*space),
                Setting::Requested(codes) => {
                    requested = Some(codes);
                    Slot::Option(code::REQUEST_LIST)
                }
                Setting::Space(selected) => {
                    selected_space = Some(*selected);
                    Slot::SelectedSpace
                }
            };
            strongest.insert(slot, index);
        }
        let is_sent = |code: u16| {
            !withheld.contains(&code)
                && (code == code::LEASE || requested.is_none_or(|codes| codes.contains(&code)))
        };
        let mut options = OptionFacts::default();
        for &index in strongest.values() {
            match &self.settings[index].setting {
                Setting::Option(code, value) if is_sent(*code) => options = options.or(value),
                Setting::InSpace(space, value)
                    if selected_space == Some(*space) && is_sent(code::VENDOR_OPTIONS) =>
                {
                    options = options.or(value);
                }
                _ => {}
            }
        }
        Reply { options, settings: strongest.into_values().collect() }
    }
}

impl Case {
    /// Returns the options in which `received` differs from `typical`, as they affect this client.
    fn effective_difference(&self, received: &OptionFacts, typical: &OptionFacts) -> OptionFacts {
        let mut changed = difference(received, typical);
        // Without a DNS domain, DNS resolves no short names.
        if changed.domain.take_if(|domain| domain.is_empty()).is_some() {
            changed.dns = Some(Vec::new());
        }
        // Only Windows 2000 and later obey the option that disables NetBIOS.
        if self.vendor > 0 {
            changed.netbios = None;
        }
        changed
    }

    /// Describes what the user must find out to choose between this case and the `typical` one, and
    /// how. `kea_3` is the condition [`KEA_3`], if the policy has it.
    fn open_question(
        &self,
        typical: &Case,
        kea_3: Option<&ConditionId>,
    ) -> (&'static str, &'static str) {
        let of_clients = "`ipconfig /all` on the clients, or their DHCP lease files";
        if kea_3.is_some_and(|id| self.assumed.contains(id)) {
            ("whether Kea 2 or Kea 3 runs", "`kea-dhcp4 -v`")
        } else if self.vendor != typical.vendor {
            ("which vendor class the DHCP clients send", of_clients)
        } else if self.pool != typical.pool {
            ("which DHCP pool the clients use", of_clients)
        } else {
            ("which clients meet a condition in the DHCP configuration", of_clients)
        }
    }

    /// Evaluates the condition `id` for this client, and records what the result depended on. The
    /// result is meaningless once `steps` exceeds [`STEPS_MAX`].
    fn holds(
        &mut self,
        id: ConditionId,
        conditions: &[NestedCondition],
        tags: &[&str],
        steps: &mut u64,
    ) -> bool {
        *steps += 1;
        let vendor = VENDORS[self.vendor];
        match &conditions[id].condition {
            _ if *steps > STEPS_MAX => false,
            Condition::VendorPart(start, length, text) => {
                self.reads_vendor = true;
                !vendor.is_empty() && vendor.bytes().skip(*start).take(*length).eq(text.bytes())
            }
            Condition::VendorContains(text) => {
                self.reads_vendor = true;
                !vendor.is_empty() && vendor.contains(text)
            }
            Condition::Tag(tag) => tags.contains(&tag.as_str()),
            Condition::Unknown => {
                self.consulted.insert(id);
                self.assumed.contains(&id)
            }
            Condition::Not(part) => !self.holds(*part, conditions, tags, steps),
            Condition::All(parts) => {
                parts.iter().all(|&part| self.holds(part, conditions, tags, steps))
            }
            Condition::Any(parts) => {
                parts.iter().any(|&part| self.holds(part, conditions, tags, steps))
            }
        }
    }
}

/// Returns the name resolution options in which `options` differs from `base`. An option that only
/// `base` has is set to the value that a client uses without the option.
fn difference(options: &OptionFacts, base: &OptionFacts) -> OptionFacts {
    fn of<T: Clone + PartialEq>(value: &Option<T>, base: &Option<T>, absent: T) -> Option<T> {
        let value = value.as_ref().unwrap_or(&absent);
        let base = base.as_ref().unwrap_or(&absent);
        (value != base).then(|| value.clone())
    }
    OptionFacts {
        wins: of(&options.wins, &base.wins, Vec::new()),
        node_type: of(&options.node_type, &base.node_type, NodeType::H),
        netbios_scope: of(&options.netbios_scope, &base.netbios_scope, Default::default()),
        netbios: of(&options.netbios, &base.netbios, true),
        dns: of(&options.dns, &base.dns, Vec::new()),
        domain: of(&options.domain, &base.domain, String::new()),
        ..OptionFacts::default()
    }
}
