//! A word of a scenario's story, such as a fault. Everything about it stands side by side where it is made;
//! the language, its schema, the reference and the tests of completeness go through the lists of these.

use super::condition::Condition;
use super::document::{Entry, Table};
use super::fault::Fault;
use super::glance::Glance;
use super::grammar::{Key, OtherWords};
use super::installed::Installed;
use super::lower::Build;
use super::plan::Plan;
use super::rule::RuleBook;
use super::setup::Setup;
use super::step::Step;
use super::witness::{Narrator, Witness};
use super::workload::{Probe, Workload};
use crate::metrics::catalogue::InvariantGroup;
use crate::metrics::definition::Definition;
use crate::metrics::{Caption, Heading, LaneMarker, PacketWords, Rank, StateTables, Watcher};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_sim::net::PacketHeader;
use winstorm_sim::{LogEntry, What};

/// A word, and what it comes to in a plan.
pub struct Word<T: 'static> {
    /// Its key, with what its value may be and what it means.
    pub key: Key,
    /// What it is in real life, for whoever runs networks or teaches how they work.
    pub story: &'static str,
    /// Makes of an entry what a plan holds; nothing if it has a mistake, which is then told.
    pub read: Read<T>,
}

/// What a protocol brings to the story of a scenario.
pub struct Protocol {
    /// What can break.
    pub faults: &'static [Word<Fault>],
    /// What operators and users do.
    pub steps: &'static [Word<Step>],
    /// What clients do.
    pub workloads: &'static [Word<Workload>],
    /// What is measured beyond the standard measures.
    pub probes: &'static [Word<Probe>],
    /// What must hold.
    pub conditions: &'static [Word<Condition>],
    /// What runs on hosts: keys of their entries.
    pub hosts: &'static [Word<Installed>],
    /// What runs on routers.
    pub routers: &'static [Word<Installed>],
    /// Whether the host of an entry gets its address in the run: the plan has none for it then.
    pub brings_address: fn(&Table) -> bool,
    /// Addresses that the host of an entry gives to others, from and to: the plan gives them to nobody.
    pub gives_out: fn(&Table) -> Vec<(Ipv4Addr, Ipv4Addr)>,
    /// What other tools call its keys.
    pub other_words: OtherWords,
    /// What it sets up beyond that.
    pub setup: Option<&'static dyn Setup>,
    /// Looks at the finished plan for what no single word can see.
    pub checks: &'static [fn(&mut Build<'_>)],
    /// Who watches a run for it.
    pub watching: Watching,
}

impl Protocol {
    /// No word at all.
    pub const NOTHING: Protocol = Protocol {
        faults: &[],
        steps: &[],
        workloads: &[],
        probes: &[],
        conditions: &[],
        hosts: &[],
        routers: &[],
        brings_address: |_| false,
        gives_out: |_| Vec::new(),
        other_words: &[],
        setup: None,
        checks: &[],
        watching: Watching::NOTHING,
    };
}

/// What a protocol brings to those who watch a run.
pub struct Watching {
    /// Who says what is true, in a run that needs it.
    pub witness: fn(&Arc<Plan>) -> Option<Box<dyn Witness>>,
    /// Who measures, in a run that has anything to measure.
    pub watcher: fn(&Arc<Plan>) -> Option<Box<dyn Watcher>>,
    /// What is measured.
    pub measures: &'static [(Heading, &'static [&'static Definition])],
    /// How much that matters, by the beginning of its names.
    pub ranks: &'static [(&'static str, Rank)],
    /// What its charts are called.
    pub charts: &'static [Caption],
    /// What its machines can write to event logs.
    pub events: fn() -> Vec<LogEntry>,
    /// What its witness judges every run by.
    pub rules: Option<Ruling>,
    /// What it judges a run by if the scenario asks for it.
    pub rule_books: &'static [RuleBook],
    /// Who puts its news into words, while somebody traces.
    pub narrator: fn(&Arc<Plan>) -> Option<Box<dyn Narrator>>,
    /// One of its packets in words; `None` for that of another protocol.
    pub packet: fn(&Plan, &PacketHeader, &[u8]) -> Option<PacketWords>,
    /// What a host has of it at a moment.
    pub state: fn(&Glance<'_>, &mut StateTables),
    /// What a happening makes of the lanes on a page.
    pub lane: fn(&What<'_>, &Glance<'_>, &mut dyn LaneMarker),
}

/// Rules that hold beside the expectations of a file: one that is broken fails the run.
#[derive(Copy, Clone)]
pub struct Ruling {
    /// The names of the invariants and the metric that counts their violations.
    pub group: InvariantGroup,
    /// Whether a plan has anything that they are about.
    pub apply_to: fn(&Plan) -> bool,
}

impl Watching {
    /// Nobody watches.
    pub const NOTHING: Watching = Watching {
        witness: |_| None,
        watcher: |_| None,
        measures: &[],
        ranks: &[],
        charts: &[],
        events: Vec::new,
        rules: None,
        rule_books: &[],
        narrator: |_| None,
        packet: |_, _, _| None,
        state: |_, _| (),
        lane: |_, _, _| (),
    };
}

/// How a word is read.
pub enum Read<T> {
    /// From its entry, whatever stands there.
    Entry(ReadFrom<Entry, T>),
    /// From its table; any other value has been reported.
    Table(ReadFrom<Table, T>),
}

type ReadFrom<V, T> = fn(&mut Build<'_>, &V) -> Option<T>;

/// The words of one kind that a protocol brings.
pub type Of<T> = fn(&'static Protocol) -> &'static [Word<T>];

/// A word.
pub const fn word<T>(key: Key, story: &'static str, read: ReadFrom<Entry, T>) -> Word<T> {
    Word { key, story, read: Read::Entry(read) }
}

/// A word that takes a table.
pub const fn table_word<T>(key: Key, story: &'static str, read: ReadFrom<Table, T>) -> Word<T> {
    Word { key, story, read: Read::Table(read) }
}

/// What is made of words can be run, and is shown by what it says.
macro_rules! shown_by_words {
    ($($type:ty)*) => {$(
        impl std::fmt::Debug for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(&self.says)
            }
        }
    )*};
}
shown_by_words!(Fault Step Workload Probe Condition Installed);
