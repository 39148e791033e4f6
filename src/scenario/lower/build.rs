//! What is known of a file while it is read, and what every reader asks of that.

use crate::diagnose::{Mistake, Mistakes};
use crate::document::{Entry, Item, Span, Table, Toml};
use crate::explain::Words;
use crate::plan::Plan;
use crate::plugins::Plugins;
use crate::types::{FaultRef, HostRef, KbPlan, StepRef};
use crate::values;
use crate::values::is_article;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use winstorm_base::{Digest, SimTime};

/// Reads a file named by a scenario: its bytes, or why not.
pub type ReadFile<'a> = dyn Fn(&str) -> Result<Vec<u8>, String> + 'a;

/// Why nothing ever comes of a word in a scenario, and what to do about it.
pub type Why = Option<(String, &'static str)>;

/// What is known so far.
pub struct Build<'a> {
    /// The plugins whose keys the scenario may use.
    pub plugins: &'a Plugins,
    pub(super) root: &'a Table,
    pub out: &'a mut Mistakes,
    pub(super) files: &'a ReadFile<'a>,
    /// Of the story as it is written, and of all files that are read.
    pub(super) said: Digest,
    pub plan: Plan,
    /// Names of subnets, routers, links and hosts, which share one space, and what each is.
    pub things: BTreeMap<String, &'static str>,
    pub hosts_by_name: BTreeMap<String, HostRef>,
    pub hosts_by_computer: BTreeMap<String, HostRef>,
    /// Who has an address.
    pub(super) addresses: BTreeMap<Ipv4Addr, String>,
    /// Addresses that protocols keep: no host without an address of its own gets one of them.
    pub reserved: BTreeSet<Ipv4Addr>,
    /// Ranges that servers give out.
    pub(super) given_out: Vec<(Ipv4Addr, Ipv4Addr)>,
    /// From where the search for a free address goes on, by subnet.
    pub(super) next_address: Vec<u32>,
    /// Component of the network each subnet belongs to, once links are known.
    pub(super) islands: Vec<usize>,
    /// Which host entry of the file each group comes from.
    pub(super) group_entries: Vec<usize>,
    /// While the key of a service is read: the hosts that get it.
    pub installing: Vec<HostRef>,
    pub(super) fault_labels: BTreeMap<String, FaultRef>,
    pub(super) step_labels: BTreeMap<String, StepRef>,
    /// Labels of faults and steps by what measures make of them, which knows no case and no punctuation.
    pub(super) plain_labels: BTreeMap<String, String>,
    /// Where the fault or step stands that is being read.
    pub(super) reading: Span,
    /// Faults and steps of which perhaps nothing comes.
    pub(super) idle: Vec<(Span, Box<dyn Fn(&Build<'_>) -> Why>)>,
}

impl<'a> Build<'a> {
    /// Entries of a table of named things at the top of the file.
    pub fn named(&self, key: &str) -> &'a [Entry] {
        &self.root.inner(key).entries
    }

    /// Entries of a list of tables at the top of the file, those that are tables. What is no list is a
    /// mistake by itself, and none of them.
    pub(super) fn listed(&self, key: &str) -> Vec<(&'a Item, &'a Table)> {
        let list = self.root.get(key).filter(|node| matches!(node.value, Toml::List(_)));
        let items = list.map_or(&[] as &[Item], Item::items);
        items.iter().filter_map(|n| n.table().map(|t| (n, t))).collect()
    }

    pub fn mistake(&mut self, span: Span, message: impl Into<String>) {
        self.out.add(Mistake::new(span, message));
    }

    /// Reads the file that a value names. `more` goes on after where files are looked for, in a message.
    pub fn read_file(&mut self, node: &Item, more: &str) -> Option<Vec<u8>> {
        let path = node.text()?;
        let read = (self.files)(path).map_err(|why| {
            let mistake = Mistake::new(node.span, format!("cannot read `{path}`")).hint(why);
            let note = format!("files are looked for in the folder of the scenario{more}");
            self.out.add(mistake.note(note));
        });
        read.ok().inspect(|bytes| self.said.fold_bytes(bytes))
    }

    /// Whether there is such a file beside the scenario.
    pub fn has_file(&self, path: &str) -> bool {
        (self.files)(path).is_ok()
    }

    /// The entry of the file that a host comes from; a router that is a host has none.
    pub fn entry_of(&self, host: HostRef) -> Option<&'a Entry> {
        self.named("host").get(self.group_entries[self.plan.hosts[host.index()].group.index()])
    }

    /// Where that entry stands.
    pub fn span_of(&self, host: HostRef) -> Span {
        self.entry_of(host).map_or(Span::default(), |entry| entry.key_span)
    }

    /// The first host of each group, and the entry of the file.
    pub fn first_hosts(&self) -> Vec<(HostRef, &'a Table)> {
        let entry = |(host, _)| Some((host, self.entry_of(host)?.node.table()?));
        self.plan.by_group().filter_map(entry).collect()
    }

    /// The entries of hosts, each with all that are made from it.
    pub(super) fn hosts_by_entry(&self) -> Vec<(&'a Table, Vec<HostRef>)> {
        let mut all =
            Vec::from_iter(self.named("host").iter().map(|e| (e.node.keys(), Vec::new())));
        for (host, own) in self.plan.host_refs().zip(&self.plan.hosts) {
            if let Some((_, hosts)) = all.get_mut(self.group_entries[own.group.index()]) {
                hosts.push(host);
            }
        }
        all
    }

    /// What is planned so far, in words.
    pub fn words(&self) -> Words<'_> {
        Words { plan: &self.plan }
    }

    /// Takes a name for a thing; names are shared by subnets, routers, links and hosts.
    pub(super) fn claim(&mut self, name: &str, what: &'static str, span: Span) -> bool {
        if let Some(other) = self.things.get(name) {
            let message = format!("the name `{name}` is already that of a {other}");
            let mistake = Mistake::new(span, message).hint("choose another");
            self.out.add(mistake.note("subnets, routers, links and hosts share one set of names"));
            return false;
        }
        self.things.insert(name.to_string(), what);
        true
    }

    /// A moment that must lie within the run.
    pub(super) fn time(&mut self, table: &Table, key: &str) -> Option<SimTime> {
        let node = table.get(key)?;
        let time = values::time(node.text()?).ok()?;
        self.in_run(time, node.span);
        Some(time)
    }

    /// Complains about a moment after the end of the run.
    pub fn in_run(&mut self, time: SimTime, span: Span) {
        let end = SimTime::ZERO + self.plan.duration;
        if time > end {
            let message = format!("{time} is after the end of the run");
            self.out.refuse(span, message, format!("the run ends at {end}"));
        }
    }

    /// When something begins, for which something of the run must be left.
    pub fn start(&mut self, table: &Table, key: &str) -> Option<SimTime> {
        let time = self.time(table, key)?;
        if let (true, Some(node)) = (time == SimTime::ZERO + self.plan.duration, table.get(key)) {
            let message = "the run is over when this begins";
            self.out.refuse(node.span, message, format!("the run ends at {time}"));
        }
        Some(time)
    }

    /// `from` and `until`, the whole run by default.
    pub fn window(&mut self, table: &Table) -> (SimTime, SimTime) {
        let from = self.start(table, "from").unwrap_or(SimTime::ZERO);
        let until = self.time(table, "until").unwrap_or(SimTime::ZERO + self.plan.duration);
        if let Some(node) = table.get("until")
            && until <= from
        {
            self.out.refuse(node.span, "it ends before it begins", format!("it begins at {from}"));
        }
        (from, until)
    }

    /// The failure that the scenario reproduces. What its overrides do is checked by `check_kb`.
    pub(super) fn kb(&mut self) {
        let Some(table) = self.root.get("kb").and_then(Item::table) else { return };
        let text = |key| table.text(key).unwrap_or_default().to_string();
        let list = |key| -> Vec<String> {
            table.items(key).iter().filter_map(Item::text).map(str::to_string).collect()
        };
        let also = table.items("also").iter();
        for node in table.get("article").into_iter().chain(also) {
            let Some(article) = node.text().filter(|text| !is_article(text)) else { continue };
            let message = format!("`{article}` is no article");
            self.out.refuse(node.span, message, "write Q and five or six digits");
        }
        self.plan.kb = Some(KbPlan {
            article: text("article"),
            also: list("also"),
            affected: text("affected"),
            cured: text("cured"),
            symptom: text("symptom"),
            cure: list("cure"),
            harm: list("harm"),
        });
    }
}
