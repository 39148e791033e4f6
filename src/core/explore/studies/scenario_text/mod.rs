//! Edits a scenario as a tree, and writes it as the text of a file.

pub(crate) mod layout;
pub(crate) mod node;

use layout::{COLUMNS_MAX, pretty_toml_of};
use node::ScenarioNode;
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::SweepPlan;

/// Returns the text of a scenario that has the same runs as `loaded`, but needs no overrides and has
/// no variants or comments.
pub fn flattened(loaded: &SweepPlan) -> String {
    let vocabulary = loaded.plan.plugins.vocabulary();
    let mut scenario = ScenarioNode::from_document(vocabulary, &loaded.document());
    scenario.unset(&[ScenarioKeys::SMALL, ScenarioKeys::KB]);
    pretty_toml_of(&scenario)
}

/// Wraps `text` into TOML comment lines.
pub(crate) fn comment(text: &str) -> String {
    text.split_whitespace().fold("#".to_string(), |comment, word| {
        let is_full = comment.lines().last().map_or(0, str::len) + word.len() >= COLUMNS_MAX;
        comment + if is_full { "\n# " } else { " " } + word
    })
}
