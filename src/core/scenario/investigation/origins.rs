//! Traces a blamed setting to the scenario, to the host's profile or to a registry file.

use super::inquiry::Inquiry;
use crate::metrics::{BlamedSetting, CauseKind, Origin};
use crate::observation::condition::View;
use crate::plan::scenario_plan::Plan;
use crate::world::registry_file::RegistryFile;
use winstorm_base::SortedSet;
use winstorm_language::document::write_value;
use winstorm_language::grammar::{Key, Kind, Vocabulary};
use winstorm_language::paths::{keys_of, path_of};
use winstorm_language::tables::{HostKeys, ScenarioKeys};
use winstorm_registry::Registry;
use winstorm_sim::HostId;

impl Plan {
    /// Returns whether an administrator can set the key at the path `keys`.
    pub fn is_setting(&self, keys: &[String]) -> bool {
        Kind::Table(ScenarioKeys::SPEC).has_setting_at(self.plugins.vocabulary(), keys)
    }
}

impl Inquiry<'_> {
    /// Describes the setting at `path`, whose value in effect is `value`. The origin is the place
    /// where the scenario sets the key, or `otherwise` if it does not. A default is traced to the
    /// host's profile, and a registry value to its line.
    pub fn setting(&self, path: String, value: Option<String>, otherwise: Origin) -> BlamedSetting {
        let origin = match self.view.plan.source.origin_of(&path) {
            Some(origin) => vec![origin],
            None => trace(&path, otherwise, &self.view),
        };
        let can_be_set = self.view.plan.is_setting(&keys_of(&path));
        BlamedSetting { path, value, origin, can_be_set }
    }

    /// Describes the setting at `path` as the scenario writes it, or as a default without a value
    /// if the scenario does not set it.
    pub fn setting_in_file(&self, path: String) -> BlamedSetting {
        let value = self.view.plan.source.get(&path).map(write_value);
        self.setting(path, value, Origin::Default)
    }

    /// Returns `true` if the scenario or an override sets the key at `path`.
    pub fn is_set(&self, path: &str) -> bool {
        self.view.plan.source.get(path).is_some()
    }

    /// Records that the path stops at `host` because of the setting at `path`. `remedy` is a value
    /// in scenario syntax that may fix the failure.
    pub fn blame(
        &mut self,
        host: HostId,
        code: &'static str,
        summary: String,
        path: String,
        remedy: Option<String>,
    ) {
        let fix = remedy.map(|value| vec![format!("{path}={value}")]);
        let setting = self.setting_in_file(path);
        let cause = self.stopped(host, CauseKind::Setting, code, summary);
        cause.blame(setting).candidates.extend(fix);
    }
}

/// Returns the origins of the value at `path`, which the scenario does not set. `known` is the
/// immediate origin as far as the investigator knows it.
fn trace(path: &str, known: Origin, view: &View<'_>) -> Vec<Origin> {
    let keys = keys_of(path);
    match (&keys[..], &known) {
        ([top, entry, ..], Origin::Registry { value }) if top == ScenarioKeys::HOST => {
            let line = registry_line(entry, value, view);
            [known].into_iter().chain(line).collect()
        }
        ([top, _, ..], Origin::Default) if top == ScenarioKeys::HOST => {
            profile(&keys, view.plan).unwrap_or_else(|| vec![known])
        }
        _ => vec![known],
    }
}

/// Returns the host's profile and the place that selects it, if the default at `keys` depends on it.
fn profile(keys: &[String], plan: &Plan) -> Option<Vec<Origin>> {
    let path = path_of(&[&keys[..2], &[HostKeys::PROFILE.into()]].concat());
    let profile = plan.source.get(&path)?.text()?.into();
    let vocabulary = plan.plugins.vocabulary();
    let key = key_in(ScenarioKeys::SPEC.find(vocabulary, &keys[0])?.kind, &keys[1..], vocabulary)?;
    let place = plan.source.origin_of(&path)?;
    key.depends_on_profile().then(|| vec![Origin::Profile { profile }, place])
}

/// Returns the specification of the key at `keys` within a value of the type `kind`.
fn key_in(kind: Kind, keys: &[String], vocabulary: &Vocabulary) -> Option<&'static Key> {
    let (first, rest) = keys.split_first()?;
    match kind {
        Kind::Either(kinds) => kinds.iter().find_map(|&kind| key_in(kind, keys, vocabulary)),
        Kind::Named(_, &inner) | Kind::List(&inner) => key_in(inner, rest, vocabulary),
        Kind::Table(spec) => {
            let key = spec.find(vocabulary, first)?;
            if rest.is_empty() { Some(key) } else { key_in(key.kind, rest, vocabulary) }
        }
        _ => None,
    }
}

/// Returns the line that gave the registry value `value` of a host of `entry` its current data.
/// Returns `None` if no line did, or if several keys have such a value.
fn registry_line(entry: &str, value: &str, view: &View<'_>) -> Option<Origin> {
    let plan = view.plan;
    let source = &view.plan.source;
    let is_member = |host: &_| source.entry_of_host(plan.name_of(*host)).as_deref() == Some(entry);
    let host =
        plan.host(entry).or_else(|| plan.by_group().map(|(host, _)| host).find(is_member))?;
    let current = view.world.host(host).system()?.registry();
    let name = value.rsplit('\\').next()?;

    // A later file overrides an earlier one.
    plan.group_of(host).registry.iter().enumerate().rev().find_map(|(index, file)| {
        let line = only_line_of(name, file, current)?;
        if !file.path.is_empty() {
            return Some(Origin::File { file: file.path.clone(), line });
        }
        let path = path_of(&[ScenarioKeys::HOST.into(), entry.into(), HostKeys::REGISTRY.into()]);
        let all = source.get(&path)?;
        let text = if all.text().is_some() { all } else { all.items().get(index)? };
        Some(source.place_of(source.texts.line_within(text.span, line)))
    })
}

/// Returns the line of `file` that gives a value called `name` the data that it has in `current`,
/// if there is exactly one such line.
fn only_line_of(name: &str, file: &RegistryFile, current: &Registry) -> Option<u32> {
    let mut own = Registry::new();
    own.apply(&file.contents);
    let mut lines = SortedSet::new();
    for key in file.contents.keys() {
        if let Some(data) = own.get(key, name)
            && current.get(key, name) == Some(data)
            && let Some(line) = file.contents.line_of(key, name)
        {
            lines.insert(line);
        }
    }
    if lines.len() == 1 { lines.first().copied() } else { None }
}
