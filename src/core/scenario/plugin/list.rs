//! The list of plugins that a program is built with.
//!
//! The list is a value that the program passes to the loader; there is no global registry. Its
//! order is the order in which services are installed and keys are listed, so digests depend on it.

use super::hooks::Plugin;
use super::keyword::{Keyword, KeywordSelector};
use super::setup::{EntryDescription, Setup};
use crate::metrics::ProgramIdentity;
use crate::metrics::catalogue::Catalogue;
use crate::observation::invariant::InvariantSet;
use crate::plan::scenario_plan::Plan;
use std::sync::Arc;
use winstorm_language::document::Table;
use winstorm_language::grammar::Vocabulary;

/// An ordered list of plugins, with the scenario keys and metrics that they define. Cloning is cheap.
#[derive(Clone)]
pub struct Plugins {
    pub(crate) list: Arc<[&'static Plugin]>,
    /// The number of plugins at the start of `list` that a scenario may use without naming them in
    /// its `plugins` key.
    pub(crate) standard: usize,
    pub(crate) allows_programs: bool,
    pub(crate) vocabulary: Arc<Vocabulary>,
    pub(crate) catalogue: Catalogue,
}

impl Plugins {
    /// Returns the plugins that were appended by [`Plugins::with`].
    pub(crate) fn third_party(&self) -> &[&'static Plugin] {
        &self.list[self.standard..]
    }

    /// Returns the same plugins, with permission to load scenarios that run external programs.
    ///
    /// Such a scenario can run any command as the current user. Nothing in a scenario can grant this
    /// permission.
    pub fn allowing_programs(&self) -> Plugins {
        Plugins { allows_programs: true, ..self.clone() }
    }

    /// Returns whether scenarios may run external programs; see [`Plugins::allowing_programs`].
    pub fn allows_programs(&self) -> bool {
        self.allows_programs
    }

    /// Iterates over the plugins in order. The iterator does not borrow the list.
    pub fn iter(&self) -> impl Iterator<Item = &'static Plugin> + use<> {
        let list = self.list.clone();
        (0..list.len()).map(move |index| list[index])
    }

    /// Iterates over all plugins' keywords of one kind, such as `|plugin| plugin.keywords.faults`.
    pub fn keywords<T>(
        &self,
        of: KeywordSelector<T>,
    ) -> impl Iterator<Item = &'static Keyword<T>> + use<T> {
        self.iter().flat_map(of)
    }

    /// Iterates over the invariant sets of all plugins.
    pub fn invariant_sets(&self) -> impl Iterator<Item = &'static InvariantSet> + use<> {
        self.iter().flat_map(|plugin| plugin.instrumentation.invariant_sets)
    }

    /// Returns the plugins in the order in which they are asked to explain a failure.
    pub fn in_order_of_answers(&self) -> Vec<&'static Plugin> {
        winstorm_base::sorted_by_key(self.iter(), |plugin| !plugin.investigator.answers_first)
    }

    /// Iterates over the [`Setup`] hooks of the plugins that have any.
    pub fn setups(&self) -> impl Iterator<Item = &'static dyn Setup> + use<> {
        self.iter().filter_map(|plugin| plugin.setup)
    }

    /// Returns what all plugins together say about the scenario entry `host`.
    pub(crate) fn describe_entry(&self, host: &Table) -> EntryDescription {
        let mut combined = EntryDescription::default();
        for setup in self.setups() {
            let own = setup.describe_entry(host);
            combined.is_individual |= own.is_individual;
            combined.obtains_address |= own.obtains_address;
            combined.address_pools.extend(own.address_pools);
        }
        combined
    }

    /// Returns the keys that the plugins add to the scenario language.
    pub fn vocabulary(&self) -> &Arc<Vocabulary> {
        &self.vocabulary
    }

    /// Returns the metrics, chart captions and event log entries of the simulator and the plugins.
    pub fn catalogue(&self) -> &Catalogue {
        &self.catalogue
    }
}

impl Default for Plugins {
    /// Returns the empty list.
    fn default() -> Plugins {
        Plugins::new(&[]).expect("an empty list has no conflicts")
    }
}

impl std::fmt::Debug for Plugins {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.list.iter().map(|plugin| plugin.name)).finish()
    }
}

impl Plan {
    /// Identifies the external programs of this plan. The first call runs them to get their versions.
    /// Given the `world` after a run, includes the programs that they have started.
    pub fn program_identities(&self, world: Option<&winstorm_sim::World>) -> Vec<ProgramIdentity> {
        self.plugins.iter().flat_map(|plugin| (plugin.reporting.programs)(self, world)).collect()
    }
}
