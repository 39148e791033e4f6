//! Scenario keywords, such as the faults.
//!
//! Everything about a keyword is defined in one place. The language, its schema, the reference and
//! the completeness tests are all driven by the lists of keywords.

use super::hooks::Plugin;
use crate::lower::PlanBuilder;
use crate::observation::condition::Condition;
use crate::plan::fault::Fault;
use crate::plan::installed::InstalledService;
use crate::plan::step::Step;
use crate::plan::workload::{Probe, Workload};
use winstorm_language::document::{Entry, Table};
use winstorm_language::grammar::{Key, Synonyms};

/// A keyword of the scenario language, together with the function that reads an entry using the
/// keyword and produces a `T` for the plan.
pub struct Keyword<T: 'static> {
    /// The key, with the type and meaning of its value.
    pub key: Key,
    /// Help text on what the keyword corresponds to in real networks, for administrators and
    /// teachers.
    pub help: &'static str,
    /// The function that converts a scenario entry into its value in the plan. For an invalid
    /// entry, the function reports an error and returns `None`.
    pub read: KeywordReader<T>,
}

/// The keywords that a plugin adds to the scenario language.
pub struct Keywords {
    /// Keywords for faults that can be injected.
    pub faults: &'static [Keyword<Fault>],
    /// Keywords for actions of operators and users.
    pub steps: &'static [Keyword<Step>],
    /// Keywords for client workloads.
    pub workloads: &'static [Keyword<Workload>],
    /// Keywords for measurements beyond the standard metrics.
    pub probes: &'static [Keyword<Probe>],
    /// Keywords for conditions that expectations can require.
    pub conditions: &'static [Keyword<Condition>],
    /// Keys of host entries that install a service.
    pub hosts: &'static [Keyword<InstalledService>],
    /// The keys that install a service when they appear in a router entry of a scenario.
    pub routers: &'static [Keyword<InstalledService>],
    /// The names that other tools use for this plugin's keys.
    pub aliases: Synonyms,
    /// The keys that earlier builds accepted. An error says what to write instead.
    pub removed_keys: &'static [winstorm_language::grammar::RemovedKey],
}

impl Keywords {
    /// No keywords, for use with struct update syntax.
    pub const EMPTY: Keywords = Keywords {
        faults: &[],
        steps: &[],
        workloads: &[],
        probes: &[],
        conditions: &[],
        hosts: &[],
        routers: &[],
        aliases: &[],
        removed_keys: &[],
    };
}

/// The function that converts a scenario entry for a keyword into its value in the plan.
pub enum KeywordReader<T> {
    /// A function that reads the entry regardless of the type of its value.
    Entry(ReadFrom<Entry, T>),
    /// A function that reads an entry whose value is a table. Entries with any other type of value
    /// are skipped, because validation has already reported them.
    Table(ReadFrom<Table, T>),
}

type ReadFrom<V, T> = fn(&mut PlanBuilder<'_>, &V) -> Option<T>;

/// A function that returns a plugin's list of keywords of one kind, such as its faults or its
/// steps.
pub type KeywordSelector<T> = fn(&'static Plugin) -> &'static [Keyword<T>];

/// Creates a keyword whose reader accepts a value of any type.
pub const fn keyword<T>(key: Key, help: &'static str, read: ReadFrom<Entry, T>) -> Keyword<T> {
    Keyword { key, help, read: KeywordReader::Entry(read) }
}

/// Creates a keyword whose value is a table.
pub const fn table_keyword<T>(
    key: Key,
    help: &'static str,
    read: ReadFrom<Table, T>,
) -> Keyword<T> {
    Keyword { key, help, read: KeywordReader::Table(read) }
}

/// Implements `Debug` by printing the description, for types that contain closures.
macro_rules! debug_as_description {
    ($($type:ty)*) => {$(
        impl std::fmt::Debug for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(&self.description)
            }
        }
    )*};
}
debug_as_description!(Fault Step Workload Probe Condition InstalledService);
