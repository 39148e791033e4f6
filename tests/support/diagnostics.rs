//! Tables of invalid scenarios, whose diagnostics are compared with `insta` snapshots.

use serde::Deserialize;
use std::collections::BTreeMap;
use winstorm_scenario::{Plugins, load};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Table {
    case: BTreeMap<String, Case>,
}

/// A `[case.NAME]` table: the changes that turn a valid base scenario into the case.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Case {
    /// A scenario to use instead of the base.
    text: Option<String>,
    /// Pairs of a text that must occur in the scenario and its replacement.
    replace: Vec<(String, String)>,
    /// Text to append to the scenario.
    append: String,
    /// Overrides, as for `--set`.
    set: Vec<String>,
}

/// Loads every case of the TOML text `cases` and returns the diagnostics, sorted by case name.
///
/// # Panics
///
/// Panics if `cases` is malformed, or if a text to be replaced does not occur.
pub fn of_cases(
    plugins: &Plugins,
    base: &str,
    cases: &str,
    read_file: &dyn Fn(&str) -> Result<String, String>,
) -> String {
    let table: Table = toml::from_str(cases).expect("a table of cases");
    let sections = table.case.into_iter().map(|(name, case)| {
        let mut text = case.text.unwrap_or_else(|| base.to_string());
        for (from, to) in &case.replace {
            assert!(text.contains(from), "{name}: the scenario has no `{from}`");
            text = text.replace(from, to);
        }
        let loaded = load(plugins, "case.toml", &(text + &case.append), &case.set, read_file);
        let found = loaded.map_or_else(|errors| errors.to_string(), |_| "no errors".to_string());
        format!("## {name}\n{}\n", found.trim())
    });
    sections.collect::<Vec<_>>().join("\n")
}
