//! Builds a list of plugins, and checks that they can be used together.
//!
//! Without this check the earlier of two plugins would silently take a key, a packet or a metric
//! from the later one.

use super::hooks::Plugin;
use super::keyword::KeywordSelector;
use super::list::Plugins;
use super::setup::Setup;
use crate::metrics::Catalogue;
use crate::observation::invariant::InvariantSet;
use crate::world::types::Port;
use std::sync::Arc;
use winstorm_language::grammar::{Key, KeywordKind, Spec, Vocabulary};
use winstorm_language::tables::{add_tables, all_tables};

/// The reason why a list of plugins cannot be used.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PluginError {
    /// Two plugins declare the same item, such as a port, a key or a metric name, or a plugin
    /// declares an item that the simulator itself already uses.
    #[error("{} and plugin `{second}` both claim {what}", describe_owner(*.first))]
    Conflict {
        /// The name of the plugin that declared the item first, or `None` if the item belongs to
        /// the simulator itself.
        first: Option<&'static str>,
        /// The later plugin.
        second: &'static str,
        /// The contested item, such as `UDP port 123`.
        what: String,
    },
    /// A plugin declares something that could never take effect.
    #[error("plugin `{plugin}` {problem}")]
    Invalid {
        /// The name of the plugin.
        plugin: &'static str,
        /// A description of what is wrong with the declaration, phrased to follow the plugin's
        /// name.
        problem: String,
    },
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
            list.iter().flat_map(|plugin| plugin.instrumentation.metrics),
            list.iter().flat_map(|plugin| plugin.reporting.ranks),
            list.iter().flat_map(|plugin| plugin.reporting.charts),
            list.iter().flat_map(|plugin| (plugin.tracing.events)()),
            list.iter()
                .flat_map(|plugin| plugin.instrumentation.invariant_sets)
                .filter_map(InvariantSet::group),
        );
        let vocabulary = Arc::new(vocabulary);
        Ok(Plugins {
            list: list.into(),
            standard: list.len(),
            allows_programs: false,
            vocabulary,
            catalogue,
        })
    }

    /// Returns this list with a third-party plugin appended. A scenario that uses the plugin's keys
    /// gets a warning unless it lists the plugin in its `plugins` key.
    ///
    /// # Errors
    ///
    /// Fails under the same conditions as [`Plugins::new`].
    pub fn with(&self, plugin: &'static Plugin) -> Result<Plugins, PluginError> {
        let longer = Plugins::new(&[&self.list[..], &[plugin]].concat())?;
        Ok(Plugins { standard: self.standard, allows_programs: self.allows_programs, ..longer })
    }
}

fn describe_owner(plugin: Option<&str>) -> String {
    plugin.map_or("winstorm itself".into(), |name| format!("plugin `{name}`"))
}

/// Checks that the plugins in `list` can be used together, and returns the first conflict or
/// invalid declaration as an error. `vocabulary` holds the scenario keys that these plugins add.
fn check_plugins(list: &[&'static Plugin], vocabulary: &Vocabulary) -> Result<(), PluginError> {
    let names = Vec::from_iter(list.iter().map(|plugin| plugin.name));
    let name = |i: usize| vec![names[i]];
    check(&names, vec![], name, |a, b, _| (a == b).then(|| format!("the plugin name `{a}`")))?;

    let ports = |i: usize| list[i].ports.to_vec();
    check(&names, vec![], ports, |a, b, _| {
        (a == b).then(|| match a {
            Port::Udp(number) => format!("UDP port {number}"),
            Port::Tcp(number) => format!("TCP port {number}"),
        })
    })?;

    let own = Vec::from_iter(list.iter().map(|plugin| vocabulary_of(&[plugin])));
    let tables = all_tables(vocabulary);
    check_keys(&names, &own, vocabulary, &tables)?;

    let metrics = |i: usize| list[i].metrics().collect();
    check(&names, Catalogue::default().metrics().collect(), metrics, |a, b, same_owner| {
        if a == b {
            return Some(format!("the metric `{}`", a.name));
        }
        // The patterns of one plugin may overlap; the most specific one is then used.
        (!same_owner && a.overlaps(b))
            .then(|| format!("the metrics that match both `{}` and `{}`", a.name, b.name))
    })?;

    let invariants = |i: usize| {
        let sets = list[i].instrumentation.invariant_sets.iter();
        sets.flat_map(|set| set.invariants).map(|invariant| invariant.name).collect()
    };
    check(&names, vec![], invariants, |a, b, _| (a == b).then(|| format!("the invariant `{a}`")))?;

    for (plugin, own) in list.iter().zip(&own) {
        check_declarations(plugin, own, &tables)?;
    }
    Ok(())
}

/// Checks that no key or table is declared twice. `own` has the keys of each of the plugins `names`, and
/// `vocabulary` and `tables` are those of all plugins together.
fn check_keys(
    names: &[&'static str],
    own: &[Vocabulary],
    vocabulary: &Vocabulary,
    tables: &[&'static Spec],
) -> Result<(), PluginError> {
    let core = Vocabulary::default();
    for table in tables.iter().filter(|table| vocabulary.added_to(table).next().is_some()) {
        let added = |i: usize| own[i].added_to(table).collect();
        check(names, table.all_keys(&core).collect(), added, |a, b, _| {
            (a.name == b.name).then(|| format!("the key `{}` of {}", a.name, table.what))
        })?;
    }

    // The schema and contributed keys identify a table by its description.
    let tables_of = |i: usize| {
        let mut found: Vec<&'static Spec> = Vec::new();
        let keys = tables.iter().flat_map(|table| own[i].added_to(table));
        for key in keys {
            add_tables(&core, &key.kind, &mut found);
        }
        found
    };
    check(names, all_tables(&core), tables_of, |a, b, _| {
        (a.what == b.what && !std::ptr::eq(a, b)).then(|| format!("the table name `{}`", a.what))
    })
}

/// Checks that the declarations of `plugin` can take effect. `own` holds the keys that the plugin
/// adds, and `tables` all tables of the language.
fn check_declarations(
    plugin: &'static Plugin,
    own: &Vocabulary,
    tables: &[&Spec],
) -> Result<(), PluginError> {
    let invalid = |problem| Err(PluginError::Invalid { plugin: plugin.name, problem });
    let mut targets = own.contributed.iter().map(|keys| keys.to);
    if let Some(to) = targets.find(|to| tables.iter().all(|table| table.what != *to)) {
        return invalid(format!("adds keys to `{to}`, which is not the name of a table"));
    }
    let mut metrics = plugin.metrics().map(|metric| metric.name);
    if let Some(name) = metrics.find(|name| name.starts_with(char::is_uppercase)) {
        return invalid(format!("has the metric `{name}`, which begins with a placeholder"));
    }
    Ok(())
}

/// Checks that no two plugins declare the same item, such as a port or a key.
///
/// `claims_of(i)` returns the items that plugin `i` declares. `core` holds the items that the
/// simulator itself uses.
///
/// Each item is compared with all earlier items by calling `conflict(earlier, later, same_plugin)`.
/// The call returns a description of the item if the two conflict, and `None` otherwise.
fn check<T: Copy>(
    names: &[&'static str],
    core: Vec<T>,
    claims_of: impl Fn(usize) -> Vec<T>,
    conflict: impl Fn(T, T, bool) -> Option<String>,
) -> Result<(), PluginError> {
    let mut claimed = Vec::from_iter(core.into_iter().map(|claim| (None, claim)));
    for (index, &second) in names.iter().enumerate() {
        for claim in claims_of(index) {
            for &(first, earlier) in &claimed {
                if let Some(what) = conflict(earlier, claim, first == Some(second)) {
                    return Err(PluginError::Conflict { first, second, what });
                }
            }
            claimed.push((Some(second), claim));
        }
    }
    Ok(())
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
        contributed: list.iter().filter_map(|plugin| plugin.setup).flat_map(Setup::keys).collect(),
        synonyms: list.iter().map(|plugin| plugin.keywords.aliases).collect(),
        removed: list.iter().flat_map(|plugin| plugin.keywords.removed_keys).collect(),
    }
}
