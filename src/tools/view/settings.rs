//! Lists the variants of a scenario, and the settings that a sweep could vary.

use serde::Serialize;
use ts_rs::TS;
use winstorm_base::{SimDuration, SortedMap};
use winstorm_language::document::{Item, Toml};
use winstorm_language::tables::ScenarioKeys;
use winstorm_language::values;
use winstorm_scenario::{Plan, path_of};

/// The maximum number of settings that are suggested for a sweep.
const SUGGESTIONS_MAX: usize = 300;
/// The top-level keys whose values do not describe the simulated network or what happens to it.
const NOT_SIMULATED: [&str; 9] = [
    ScenarioKeys::TITLE,
    ScenarioKeys::SEED,
    ScenarioKeys::EXPECT,
    ScenarioKeys::VARY,
    ScenarioKeys::SMALL,
    ScenarioKeys::KB,
    ScenarioKeys::IMPACT,
    ScenarioKeys::RELIABILITY,
    ScenarioKeys::PROBE,
];

/// An entry of the scenario's `vary` table.
#[derive(Serialize, TS)]
pub(crate) struct VariedSetting {
    name: String,
    variants: Vec<Variant>,
}

/// A value or a named alternative of a [`VariedSetting`].
#[derive(Serialize, TS)]
struct Variant {
    name: String,
    /// The override that selects the variant.
    pick: String,
}

/// A setting that a sweep could vary.
#[derive(Serialize, TS)]
pub(crate) struct Suggestion {
    /// The path, as `--vary` accepts it.
    path: String,
    /// Values around the current one, as `--vary` accepts them.
    values: String,
}

/// The hosts that set the same key.
struct SharedKey {
    hosts: Vec<String>,
    /// The values to try, which are those for the first of the hosts.
    values: String,
}

/// Returns the `vary` table of `plan`.
pub(crate) fn varied(plan: &Plan) -> Vec<VariedSetting> {
    let mut all = Vec::new();
    for setting in &plan.vary {
        let values = setting.values.iter();
        let variants =
            values.map(|value| Variant { name: value.name.clone(), pick: value.pick.clone() });
        all.push(VariedSetting { name: setting.name.clone(), variants: variants.collect() });
    }
    all
}

/// Returns the numbers and durations that the scenario sets. A setting of several hosts with similar
/// names is also offered for all of them together.
pub(crate) fn suggestions(plan: &Plan) -> Vec<Suggestion> {
    let mut single = Vec::new();
    let mut shared: SortedMap<Vec<String>, SharedKey> = SortedMap::new();
    for (keys, item) in plan.source.settings() {
        let Some(values) = range_around(item) else { continue };
        if NOT_SIMULATED.contains(&&*keys[0]) {
            continue;
        }
        if let [top, host, rest @ ..] = &keys[..]
            && top == ScenarioKeys::HOST
        {
            let new = SharedKey { hosts: Vec::new(), values: values.clone() };
            shared.entry(rest.to_vec()).or_insert(new).hosts.push(host.clone());
        }
        single.push(Suggestion { path: path_of(&keys), values });
    }

    let mut all = Vec::new();
    for (rest, SharedKey { hosts, values }) in shared {
        if let Some(pattern) = pattern_of(plan, &hosts) {
            all.push(Suggestion { path: format!("host.{pattern}.{}", path_of(&rest)), values });
        }
    }
    all.append(&mut single);
    all.truncate(SUGGESTIONS_MAX);
    all
}

/// Returns a pattern such as `wins-*` that matches several `hosts` and no other entry, if there is one.
fn pattern_of(plan: &Plan, hosts: &[String]) -> Option<String> {
    let [first, _, ..] = hosts else { return None };
    let stem = &first[..=first.find('-')?];
    let entries = plan.source.get(ScenarioKeys::HOST)?.keys().entries.iter();
    let matching = entries.map(|entry| &entry.key).filter(|name| name.starts_with(stem));
    matching.eq(hosts).then(|| format!("{stem}*"))
}

/// Returns a range from half to twice the value of `item`, if that is a positive number or duration.
fn range_around(item: &Item) -> Option<String> {
    match &item.value {
        &Toml::Integer(Some(number @ 1..1_000_000_000)) => {
            let step = (number / 2).max(1);
            Some(format!("{step}..{} step {step}", step * 4))
        }
        // A time of day, such as `09:00`, has no meaningful multiples.
        Toml::Text(text) if !text.contains(':') => {
            let step = values::duration(text).ok()?.0 / 2;
            let exact = |nanos: u64| SimDuration(nanos).to_exact_string().replace(' ', "");
            let low = exact(step);
            let high = exact(step.checked_mul(4)?);
            (step > 0).then(|| format!("{low}..{high} step {low}"))
        }
        _ => None,
    }
}
