//! The list of plugins that a program is built with.
//!
//! The list is a value that the program passes to the loader; there is no global registry. Its order is the
//! order in which services are installed and keys are listed, so digests depend on it.

use crate::grammar::{KeywordKind, Vocabulary};
use crate::keyword::{Keyword, KeywordSelector, Plugin};
use crate::metrics::catalogue::Catalogue;
use crate::plan::Plan;
use crate::setup::Setup;
use std::sync::Arc;

/// An ordered list of plugins, with the scenario keys and metrics that they define. Cloning is cheap.
#[derive(Clone)]
pub struct Plugins {
    list: Arc<[&'static Plugin]>,
    vocabulary: Arc<Vocabulary>,
    catalogue: Catalogue,
}

impl Plugins {
    /// Creates a list of the given plugins, in that order.
    pub fn new(list: &[&'static Plugin]) -> Plugins {
        fn keys<T>(
            list: &[&'static Plugin],
            of: KeywordSelector<T>,
        ) -> Vec<&'static crate::grammar::Key> {
            list.iter().flat_map(|plugin| of(plugin)).map(|keyword| &keyword.key).collect()
        }
        let vocabulary = Vocabulary {
            keywords: vec![
                (KeywordKind::Fault, keys(list, |plugin| plugin.faults)),
                (KeywordKind::Step, keys(list, |plugin| plugin.steps)),
                (KeywordKind::Workload, keys(list, |plugin| plugin.workloads)),
                (KeywordKind::Probe, keys(list, |plugin| plugin.probes)),
                (KeywordKind::Condition, keys(list, |plugin| plugin.conditions)),
                (KeywordKind::HostService, keys(list, |plugin| plugin.hosts)),
                (KeywordKind::RouterService, keys(list, |plugin| plugin.routers)),
            ],
            contributed: list.iter().filter_map(|it| it.setup).flat_map(Setup::keys).collect(),
            synonyms: list.iter().map(|plugin| plugin.aliases).collect(),
        };
        let observed = || list.iter().map(|plugin| &plugin.instrumentation);
        let catalogue = Catalogue::new(
            observed().flat_map(|it| it.metrics),
            observed().flat_map(|it| it.ranks),
            observed().flat_map(|it| it.charts),
            observed().flat_map(|it| (it.events)()),
            observed().filter_map(|it| Some(it.builtin_invariants?.group)),
        );
        Plugins { list: list.into(), vocabulary: Arc::new(vocabulary), catalogue }
    }

    /// Returns this list with `plugin` appended.
    pub fn with(&self, plugin: &'static Plugin) -> Plugins {
        Plugins::new(&[&self.list[..], &[plugin]].concat())
    }

    /// Iterates over the plugins in order. The iterator does not borrow the list.
    pub fn iter(&self) -> impl Iterator<Item = &'static Plugin> + use<> {
        let list = self.list.clone();
        (0..list.len()).map(move |index| list[index])
    }

    /// Iterates over the keywords of one kind, such as `|plugin| plugin.faults`, of all plugins.
    pub fn keywords<T>(
        &self,
        of: KeywordSelector<T>,
    ) -> impl Iterator<Item = &'static Keyword<T>> + use<T> {
        self.iter().flat_map(of)
    }

    /// Iterates over the [`Setup`] hooks of the plugins that have any.
    pub fn setups(&self) -> impl Iterator<Item = &'static dyn Setup> + use<> {
        self.iter().filter_map(|plugin| plugin.setup)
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

impl std::fmt::Debug for Plugins {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} plugins", self.list.len())
    }
}

// The list is stored among the plan's parts, like everything else that layers above the plan attach to it.
impl Plan {
    /// Returns the plugins with which this plan was loaded.
    ///
    /// # Panics
    ///
    /// Panics if the plan was not produced by the loader.
    pub fn plugins(&self) -> &Plugins {
        self.parts.of().first().expect("the loader attaches the plugins to every plan")
    }
}
