//! The state of lowering a file to a plan, and the helpers that all keyword readers share.

use super::name_map::NameMap;
use super::network::NetworkPart;
use crate::plan::scenario_plan::Plan;
use crate::plugin::list::Plugins;
use crate::source::scenario_source::InputFile;
use crate::wording::describer::Describer;
use crate::world::types::{FaultRef, KbPlan, StepRef};
use std::cell::OnceCell;
use std::net::Ipv4Addr;
use winstorm_base::{Digest, SimTime, SortedMap, SortedSet, sorted_by_key};
use winstorm_language::Spanned;
use winstorm_language::diagnose::{Diagnostic, Diagnostics};
use winstorm_language::document::{Entry, Item, Span, Table, Toml};
use winstorm_language::tables::ScenarioKeys;
use winstorm_language::values::is_article;
use winstorm_sim::HostId;

/// The number of bytes after which a scenario cannot read further files.
const READ_BYTES_MAX: usize = 256 << 20;

/// Reads a file named by a scenario, returning its contents or an error message.
pub(crate) type ReadFile<'a> = dyn Fn(&str) -> Result<InputFile, String> + 'a;

/// The message and hint of a warning that a fault or step has no effect. `None` means that no
/// warning is needed.
pub(super) type NoEffectReason = Option<(String, &'static str)>;

/// An entry of the `host` table, with the keys that it inherits from a template.
pub(super) struct HostEntry<'a> {
    /// The keys as written.
    pub own: &'a Table,
    /// The index of the entry that this one overrides, if any.
    pub parent: Option<usize>,
    /// The entry with its inherited keys, if it has a parent.
    pub merged: Option<Entry>,
}

/// The holder of an assigned address.
#[derive(Clone)]
pub(crate) enum AddressOwner {
    /// A host, one of whose adapters has the address in the plan.
    Host(HostId),
    /// Any other holder, given by the phrase that names it in errors.
    Other(Box<str>),
}

/// The state kept while a scenario document is converted into a `Plan`.
pub struct PlanBuilder<'a> {
    /// The plugins whose keys the scenario may use.
    pub plugins: &'a Plugins,
    pub(super) root: &'a Table,
    /// The core keys of `root`.
    pub(super) scenario: &'a ScenarioKeys<'a>,
    /// The errors and warnings found so far.
    pub out: &'a mut Diagnostics,
    pub(super) files: &'a ReadFile<'a>,
    /// The digest of the faults, steps and workloads as written, and of every file read.
    pub(super) source_digest: Digest,
    /// The plan built so far.
    pub plan: Plan,
    /// The kind of each subnet, router and link, by name. They share one namespace with hosts.
    pub(super) entity_kinds: SortedMap<String, &'static str>,
    /// The index in the plan of each subnet, router and link, by kind and name.
    pub(super) network_parts: SortedMap<NetworkPart, NameMap<u32>>,
    /// The hosts by their names in the scenario.
    pub hosts_by_name: NameMap<HostId>,
    /// The hosts by their NetBIOS computer names, in uppercase.
    pub hosts_by_computer: NameMap<HostId>,
    /// The hosts whose primary adapter is on each subnet, once the addresses are assigned.
    pub(super) hosts_by_subnet: Vec<Vec<HostId>>,
    /// The index of each host group with the name of each of its programs, in lowercase.
    pub(super) program_names: SortedSet<(usize, String)>,
    /// The number of patterns, such as `client-*`, that have been matched against the hosts.
    pub(super) patterns_matched: usize,
    /// The hosts in order of their names. The list is filled only if there are many patterns.
    pub(super) hosts_in_name_order: Vec<HostId>,
    /// Whether each link is a dead end. Only the checks of the complete plan use this.
    pub(super) dead_end_links: OnceCell<Vec<bool>>,
    /// The last number that was appended to a label to make it unique, by kind and label.
    pub(super) label_numbers: SortedMap<(&'static str, String), u32>,
    /// The number of occurrences that the faults read so far are expected to have.
    pub(super) occurrence_count: u64,
    /// The number of times that the steps read so far are expected to repeat.
    pub(super) repetition_count: u64,
    /// The owner of each assigned address.
    pub(super) addresses: SortedMap<Ipv4Addr, AddressOwner>,
    /// The addresses that the scenario assigns explicitly.
    pub(super) written_addresses: SortedSet<Ipv4Addr>,
    /// The addresses between which steps move hosts.
    pub(super) moved: super::moves::MovedHosts,
    /// Addresses reserved by protocols, which are never assigned automatically.
    pub reserved: SortedSet<Ipv4Addr>,
    /// The address ranges that servers lease to clients, in ascending order of their first address.
    /// Each is given by that address and the highest last address of the ranges up to it.
    pub(super) address_pools: Vec<(Ipv4Addr, Ipv4Addr)>,
    /// The position at which the search for a free address resumes, by subnet.
    pub(super) next_address: Vec<u32>,
    /// The connected component of each subnet, once the links are known.
    pub(super) islands: Vec<usize>,
    /// The entries of the `host` table, in file order.
    pub(super) host_entries: &'a [HostEntry<'a>],
    /// For each host group, the index of the `[host]` entry that defines the group.
    pub(super) group_entries: Vec<usize>,
    /// While a key that installs a service is being read, the hosts on which that service will be
    /// installed.
    pub installing: Vec<HostId>,
    /// Every name by which a fault can refer to a shared disk. The plugin that has the disk adds them.
    pub shared_disks: SortedSet<String>,
    /// The faults by label. A fault that has an error is not in the plan, and maps to `None`.
    pub(super) fault_labels: SortedMap<String, Option<FaultRef>>,
    /// The steps by label. A step that has an error is not in the plan, and maps to `None`.
    pub(super) step_labels: SortedMap<String, Option<StepRef>>,
    /// The labels of faults and steps. Each key is the label as it appears in metric names, where
    /// case and punctuation are ignored.
    pub(super) plain_labels: SortedMap<String, String>,
    /// The location of the fault or step being read.
    pub(super) current_span: Span,
    /// The number of hosts that all selectors so far have selected.
    pub(super) selected: usize,
    /// The size of the files read so far. A file counts each time that it is used.
    pub(super) bytes_read: usize,
    /// The deferred checks that warn about faults and steps without an effect. The checks run once
    /// the plan is complete.
    pub(super) no_effect_checks: Vec<(Span, Box<dyn Fn(&PlanBuilder<'_>) -> NoEffectReason>)>,
}

impl<'a> PlanBuilder<'a> {
    /// Returns the entries of the top-level table `key`, which holds named entities.
    pub fn named(&self, key: &str) -> &'a [Entry] {
        &self.root.inner(key).entries
    }

    /// Reports an error without a hint at `span`.
    pub fn report_error(&mut self, span: Span, message: impl Into<String>) {
        self.out.add(Diagnostic::new(span, message));
    }

    /// Reads the file that `node` names, with its permissions. An error says where files are searched for.
    pub fn read_file_with_mode(&mut self, node: &Item) -> Option<InputFile> {
        let path = self.out.sources.resolve(node.span, node.text()?);
        self.plan.verbatim_files.insert(path);
        self.read_input(node, "").inspect(|file| self.source_digest.fold_bytes(&file.bytes))
    }

    /// Like [`Self::read_file_with_mode`], for a text file whose line endings have no meaning. CRLF is
    /// converted to LF, so that a Windows and a Linux copy of the file give the same plan.
    pub fn read_lines(&mut self, node: &Item) -> Option<Vec<u8>> {
        let bytes = self.read_undigested(node, "")?;
        let crlf: &[u8] = match bytes[..] {
            [0xFF, 0xFE, ..] | [1..=0xFF, 0, ..] => b"\r\0\n\0",
            [0xFE, 0xFF, ..] | [0, 1..=0xFF, ..] => b"\0\r\0\n",
            _ => b"\r\n",
        };
        let width = crlf.len() / 2;
        let units = (0..).step_by(width).zip(bytes.chunks(width));
        let units = units.filter(|(at, _)| !bytes[*at..].starts_with(crlf));
        let text = Vec::from_iter(units.flat_map(|(_, unit)| unit).copied());
        self.source_digest.fold_bytes(&text);
        Some(text)
    }

    /// Reads a file, and leaves it to the caller to add the contents to the plan's digest.
    pub(super) fn read_undigested(&mut self, node: &Item, more: &str) -> Option<Vec<u8>> {
        self.read_input(node, more).map(|file| file.bytes)
    }

    fn read_input(&mut self, node: &Item, more: &str) -> Option<InputFile> {
        let path = self.out.sources.resolve(node.span, node.text()?);
        let read = if self.bytes_read > READ_BYTES_MAX {
            Err(format!(
                "a scenario can read at most {} MiB, counting each use of a file",
                READ_BYTES_MAX >> 20
            ))
        } else {
            (self.files)(&path).inspect(|file| self.bytes_read += file.bytes.len())
        };
        let read = read.map_err(|why| {
            let diagnostic = Diagnostic::new(node.span, format!("cannot read `{path}`")).hint(why);
            let note = format!("paths are relative to the folder of the scenario file{more}");
            self.out.add(diagnostic.note(note));
        });
        read.ok()
    }

    /// Returns whether `path`, relative to the scenario file that contains `span`, is readable.
    pub fn has_file(&self, path: &str, span: Span) -> bool {
        (self.files)(&self.out.sources.resolve(span, path)).is_ok()
    }

    /// Returns the file entry that defines `host`, or `None` if the host is part of a router. For
    /// a member of a template that has its own entry, the template's keys are merged in.
    pub fn entry_of(&self, host: HostId) -> Option<&'a Entry> {
        self.host_entry(self.group_entries[self.plan.hosts[host.index()].group.index()])
    }

    /// Returns the entry at `index` of the `host` table, with the keys that it inherits.
    pub(super) fn host_entry(&self, index: usize) -> Option<&'a Entry> {
        self.host_entries.get(index)?.merged.as_ref().or(self.scenario.host.entries.get(index))
    }

    /// Returns the location of the file entry that defines `host`.
    pub fn span_of(&self, host: HostId) -> Span {
        self.entry_of(host).map_or(Span::default(), |entry| entry.key_span)
    }

    /// Returns the first host of each host group, together with the scenario table that defines the
    /// group.
    pub fn first_hosts(&self) -> Vec<(HostId, &'a Table)> {
        let entry = |(host, _)| Some((host, self.entry_of(host)?.node.table()?));
        self.plan.by_group().filter_map(entry).collect()
    }

    /// Returns each host entry with the hosts that it expands to.
    pub(super) fn hosts_by_entry(&self) -> Vec<(&'a Table, Vec<HostId>)> {
        let entries = (0..).map_while(|index| self.host_entry(index));
        let mut all = Vec::from_iter(entries.map(|entry| (entry.node.keys(), Vec::new())));
        for (host, own) in self.plan.host_refs().zip(&self.plan.hosts) {
            if let Some((_, hosts)) = all.get_mut(self.group_entries[own.group.index()]) {
                hosts.push(host);
            }
        }
        all
    }

    /// Returns a describer for the plan built so far.
    pub fn describer(&self) -> Describer<'_> {
        Describer { plan: &self.plan }
    }

    /// Returns the names of all subnets, routers, links and hosts, in ascending order.
    pub(crate) fn entity_names(&self) -> Vec<&str> {
        let all = self.entity_kinds.keys().map(String::as_str).chain(self.hosts_by_name.keys());
        sorted_by_key(all, |name| *name)
    }

    /// Claims `name` for a subnet, router or link, as given by `what`. Returns `false` if the name
    /// is not [free](Self::check_name_is_free).
    pub(super) fn claim(&mut self, name: &str, what: &'static str, span: Span) -> bool {
        let is_free = self.check_name_is_free(name, span);
        if is_free {
            self.entity_kinds.insert(name.to_string(), what);
        }
        is_free
    }

    /// Reports an error and returns `false` if a subnet, router, link or host has the name `name`.
    pub(super) fn check_name_is_free(&mut self, name: &str, span: Span) -> bool {
        let host = || self.hosts_by_name.contains_key(name).then_some("host");
        let Some(other) = self.entity_kinds.get(name).copied().or_else(host) else { return true };
        let message = format!("the name `{name}` is already used by a {other}");
        let error = Diagnostic::new(span, message).hint("choose another name");
        self.out.add(error.note("subnets, routers, links and hosts share one namespace"));
        false
    }

    /// Appends to `label` the lowest number from 2 that gives a label that `is_free` accepts.
    /// `kind` identifies that test. A label that it has once rejected must never become free.
    pub(super) fn numbered_label(
        &mut self,
        kind: &'static str,
        label: String,
        is_free: fn(&Self, &str) -> bool,
    ) -> String {
        let key = (kind, label);
        let (_, label) = &key;
        let mut number = self.label_numbers.get(&key).copied().unwrap_or(2);
        loop {
            let numbered = format!("{label} ({number})");
            if is_free(self, &numbered) {
                self.label_numbers.insert(key, number);
                return numbered;
            }
            number += 1;
        }
    }

    /// Reports an error if `time` is after the end of the run.
    pub fn check_within_run(&mut self, time: SimTime, span: Span) {
        let end = SimTime::ZERO + self.plan.duration;
        if time > end {
            let message = format!("{time} is after the end of the run");
            self.out.refuse_literal(span, message, format!("the run ends at {end}"));
        }
    }

    /// Returns the time of `key`, and reports an error unless it is before the end of the run.
    pub fn start(&mut self, key: Spanned<'_, Option<SimTime>>) -> Option<SimTime> {
        let time = key.value?;
        self.check_within_run(time, key.span());
        if time == SimTime::ZERO + self.plan.duration {
            let message = "this start time is at the very end of the run";
            self.out.refuse_literal(key.span(), message, format!("the run ends at {time}"));
        }
        Some(time)
    }

    /// Returns the period between two keys, which default to the start and the end of the run.
    pub fn window(
        &mut self,
        from: Spanned<'_, Option<SimTime>>,
        until: Spanned<'_, Option<SimTime>>,
    ) -> std::ops::Range<SimTime> {
        let start = self.start(from).unwrap_or(SimTime::ZERO);
        let end = until.value.unwrap_or(SimTime::ZERO + self.plan.duration);
        self.check_within_run(end, until.span());
        if until.is_present() && end <= start {
            let hint = format!("it starts at {start}");
            self.out.refuse_literal(until.span(), "the period ends before it starts", hint);
        }
        start..end
    }

    /// Reads the `[kb]` table, which describes the documented failure that the scenario reproduces.
    /// The table's `cure` and `harm` overrides are validated later, by `check_kb`.
    pub(super) fn kb(&mut self) {
        let Some(keys) = &self.scenario.kb else { return };
        for node in keys.article.item().into_iter().chain(keys.also) {
            let Some(article) = node.text().filter(|text| !is_article(text)) else { continue };
            let message = format!("`{article}` is not an article number");
            self.out.refuse_literal(node.span, message, "write Q followed by five or six digits");
        }
        self.plan.kb = Some(KbPlan {
            article: keys.article.value.unwrap_or_default().into(),
            also: keys.also.iter().filter_map(Item::text).map(String::from).collect(),
            affected: keys.affected.unwrap_or_default().into(),
            cured: keys.cured.unwrap_or_default().into(),
            symptom: keys.symptom.unwrap_or_default().into(),
            cure: keys.cure.value.clone(),
            harm: keys.harm.value.clone(),
        });
    }
}

/// Iterates over the items of `list` that are tables. Yields nothing if the value is not an array,
/// which the checker reports.
pub(super) fn tables_in<'a>(list: Spanned<'a, &'a [Item]>) -> impl Iterator<Item = &'a Item> {
    let items = match list.item() {
        Some(Item { value: Toml::List(items), .. }) => items.as_slice(),
        _ => &[],
    };
    items.iter().filter(|item| item.table().is_some())
}
