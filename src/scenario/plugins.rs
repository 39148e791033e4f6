//! The list of plugins that a program is built with.
//!
//! The list is a value that the program passes to the loader; there is no global registry. Its
//! order is the order in which services are installed and keys are listed, so digests depend on it.

use crate::grammar::{Key, KeywordKind, Vocabulary};
use crate::keyword::{Keyword, KeywordSelector, Plugin};
use crate::metrics::catalogue::Catalogue;
use crate::plan::Plan;
use crate::plugin_conflicts::{PluginError, check_plugins};
use crate::setup::Setup;
use std::sync::Arc;

/// An ordered list of plugins, with the scenario keys and metrics that they define. Cloning is cheap.
#[derive(Clone)]
pub struct Plugins {
    list: Arc<[&'static Plugin]>,
    /// The number of leading plugins that scenarios may use without listing them.
    standard: usize,
    vocabulary: Arc<Vocabulary>,
    catalogue: Catalogue,
}

impl Plugins {
    /// Creates a list of the given plugins, in that order. Scenarios may use them without listing
    /// them in their `plugins` key.
    ///
    /// # Errors
    ///
    /// Fails if two plugins, or a plugin and the simulator, claim the same plugin name, key, table
    /// name, port, metric name or invariant name, or if a declaration could never take effect.
    pub fn new(list: &[&'static Plugin]) -> Result<Plugins, PluginError> {
        let vocabulary = vocabulary_of(list);
        check_plugins(list, &vocabulary)?;
        let catalogue = Catalogue::new(
            list.iter().flat_map(|it| it.instrumentation.metrics),
            list.iter().flat_map(|it| it.reporting.ranks),
            list.iter().flat_map(|it| it.reporting.charts),
            list.iter().flat_map(|it| (it.reporting.events)()),
            list.iter().filter_map(|it| Some(it.instrumentation.builtin_invariants?.group)),
        );
        let vocabulary = Arc::new(vocabulary);
        Ok(Plugins { list: list.into(), standard: list.len(), vocabulary, catalogue })
    }

    /// Returns this list with a third-party plugin appended. A scenario that uses the plugin's keys
    /// gets a warning unless it lists the plugin in its `plugins` key.
    ///
    /// # Errors
    ///
    /// Fails under the same conditions as [`Plugins::new`].
    pub fn with(&self, plugin: &'static Plugin) -> Result<Plugins, PluginError> {
        let longer = Plugins::new(&[&self.list[..], &[plugin]].concat())?;
        Ok(Plugins { standard: self.standard, ..longer })
    }

    /// Returns the plugins that were appended by [`Plugins::with`].
    pub(crate) fn third_party(&self) -> &[&'static Plugin] {
        &self.list[self.standard..]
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

/// Collects the keys that the plugins in `list` add to the scenario language.
pub(crate) fn vocabulary_of(list: &[&'static Plugin]) -> Vocabulary {
    fn keys<T>(list: &[&'static Plugin], of: KeywordSelector<T>) -> Vec<&'static Key> {
        list.iter().flat_map(|plugin| of(plugin)).map(|keyword| &keyword.key).collect()
    }
    Vocabulary {
        keywords: vec![
            (KeywordKind::Fault, keys(list, |plugin| plugin.keywords.faults)),
            (KeywordKind::Step, keys(list, |plugin| plugin.keywords.steps)),
            (KeywordKind::Workload, keys(list, |plugin| plugin.keywords.workloads)),
            (KeywordKind::Probe, keys(list, |plugin| plugin.keywords.probes)),
            (KeywordKind::Condition, keys(list, |plugin| plugin.keywords.conditions)),
            (KeywordKind::HostService, keys(list, |plugin| plugin.keywords.hosts)),
            (KeywordKind::RouterService, keys(list, |plugin| plugin.keywords.routers)),
        ],
        contributed: list.iter().filter_map(|it| it.setup).flat_map(Setup::keys).collect(),
        synonyms: list.iter().map(|plugin| plugin.keywords.aliases).collect(),
    }
}

impl std::fmt::Debug for Plugins {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} plugins", self.list.len())
    }
}

// The list is stored among the plan's parts, like everything else that higher layers attach to it.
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
