//! Scenario keywords, such as the faults, and the plugins that register them.
//!
//! Everything about a keyword is defined in one place. The language, its schema, the reference and
//! the completeness tests are all driven by the lists of keywords.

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

/// A scenario keyword, and the function that lowers it to a `T` in the plan.
pub struct Word<T: 'static> {
    /// The key, with the type and meaning of its value.
    pub key: Key,
    /// Help text on what the keyword corresponds to in real networks, for administrators and
    /// teachers.
    pub story: &'static str,
    /// Lowers an entry to its value in the plan, or reports an error and returns `None`.
    pub read: Read<T>,
}

/// Everything that a protocol registers with the simulator.
pub struct Protocol {
    /// Keywords for faults that can be injected.
    pub faults: &'static [Word<Fault>],
    /// Keywords for actions of operators and users.
    pub steps: &'static [Word<Step>],
    /// Keywords for client workloads.
    pub workloads: &'static [Word<Workload>],
    /// Keywords for measurements beyond the standard metrics.
    pub probes: &'static [Word<Probe>],
    /// Keywords for conditions that expectations can require.
    pub conditions: &'static [Word<Condition>],
    /// Keys of host entries that install a service.
    pub hosts: &'static [Word<Installed>],
    /// Keys of router entries that install a service.
    pub routers: &'static [Word<Installed>],
    /// Returns whether the host of an entry obtains its address at run time, in which case the plan
    /// assigns none.
    pub brings_address: fn(&Table) -> bool,
    /// Returns the address ranges (first, last) that the host of an entry assigns to others. The
    /// plan assigns these addresses to no host.
    pub gives_out: fn(&Table) -> Vec<(Ipv4Addr, Ipv4Addr)>,
    /// The names that other tools use for this plugin's keys.
    pub other_words: OtherWords,
    /// Hooks for any setup that keywords cannot express.
    pub setup: Option<&'static dyn Setup>,
    /// Checks of the finished plan, for problems that no single keyword can detect.
    pub checks: &'static [fn(&mut Build<'_>)],
    /// The oracles, collectors and formatters that observe a run.
    pub watching: Watching,
}

impl Protocol {
    /// A plugin that registers nothing, for use with struct update syntax.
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

/// The means by which a plugin observes and reports on a run.
pub struct Watching {
    /// Creates the oracle, or returns `None` if the plan needs none.
    pub witness: fn(&Arc<Plan>) -> Option<Box<dyn Witness>>,
    /// Creates the metric collector, or returns `None` if the plan has nothing to measure.
    pub watcher: fn(&Arc<Plan>) -> Option<Box<dyn Watcher>>,
    /// The definitions of the plugin's metrics, grouped by heading.
    pub measures: &'static [(Heading, &'static [&'static Definition])],
    /// The importance of the metrics, by name prefix.
    pub ranks: &'static [(&'static str, Rank)],
    /// The captions of the plugin's charts.
    pub charts: &'static [Caption],
    /// Returns the entries that the plugin's state machines can write to event logs.
    pub events: fn() -> Vec<LogEntry>,
    /// The invariants that the oracle checks in every run.
    pub rules: Option<Ruling>,
    /// The invariants that are checked only if the scenario requests them.
    pub rule_books: &'static [RuleBook],
    /// Creates the formatter for the plugin's events, which is used while tracing.
    pub narrator: fn(&Arc<Plan>) -> Option<Box<dyn Narrator>>,
    /// Describes a packet, or returns `None` if it belongs to another protocol.
    pub packet: fn(&Plan, &PacketHeader, &[u8]) -> Option<PacketWords>,
    /// Adds a host's current protocol state to the state tables.
    pub state: fn(&Glance<'_>, &mut StateTables),
    /// Updates the timeline lanes of a report page for a host event.
    pub lane: fn(&What<'_>, &Glance<'_>, &mut dyn LaneMarker),
}

/// Invariants that are checked in addition to a file's expectations. A violation fails the run.
#[derive(Copy, Clone)]
pub struct Ruling {
    /// The names of the invariants and the metric that counts their violations.
    pub group: InvariantGroup,
    /// Returns whether a plan contains anything that these invariants apply to.
    pub apply_to: fn(&Plan) -> bool,
}

impl Watching {
    /// Instrumentation that observes nothing, for use with struct update syntax.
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

/// The function that lowers a keyword's entry.
pub enum Read<T> {
    /// Reads the entry, whatever the type of its value.
    Entry(ReadFrom<Entry, T>),
    /// Reads the entry's table. A value of any other type has already been reported.
    Table(ReadFrom<Table, T>),
}

type ReadFrom<V, T> = fn(&mut Build<'_>, &V) -> Option<T>;

/// A function that selects one kind of keyword from a plugin.
pub type Of<T> = fn(&'static Protocol) -> &'static [Word<T>];

/// Creates a keyword whose reader accepts a value of any type.
pub const fn word<T>(key: Key, story: &'static str, read: ReadFrom<Entry, T>) -> Word<T> {
    Word { key, story, read: Read::Entry(read) }
}

/// Creates a keyword whose value is a table.
pub const fn table_word<T>(key: Key, story: &'static str, read: ReadFrom<Table, T>) -> Word<T> {
    Word { key, story, read: Read::Table(read) }
}

/// Implements `Debug` by printing the description, for types that contain closures.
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
