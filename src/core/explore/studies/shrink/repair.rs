//! Loads a scenario from which something was removed.
//!
//! The loader, which knows every protocol, finds the dangling references. Whatever it reports is
//! removed too.

use crate::studies::scenario_text::layout::toml_of;
use crate::studies::scenario_text::node::{NodeForm, NodePath, ScenarioNode};
use std::path::Path;
use winstorm_language::document;
use winstorm_language::document::{Item, Toml};
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::metrics::Note;
use winstorm_scenario::{Diagnostics, Loader, Plan, Span};

/// The maximum number of repair rounds. Each round may reveal new errors.
const ROUNDS_MAX: usize = 12;
/// The error of a scenario about which the loader has reported no error.
const ONLY_NOTES: &str = "its new warnings cannot be removed";

/// Loads `scenario` in place of the original scenario. Nodes for which the loader reports an
/// error or a new note are removed, and loading is retried. A note is new if it is not in `known`.
///
/// Returns the plan of what is left in `scenario`. The plan can still have new notes, if they point
/// at no node that may be removed.
///
/// # Errors
///
/// Fails if removal does not help, or would take an expectation or the whole scenario. Returns the
/// loader's latest error, or [`ONLY_NOTES`].
pub(super) fn load_repaired(
    loader: &Loader,
    scenario: &mut ScenarioNode,
    known: &[Note],
) -> Result<Plan, String> {
    let expected = scenario.children_of(ScenarioKeys::EXPECT).len();
    let mut latest_error = ONLY_NOTES.to_string();
    for _ in 0..ROUNDS_MAX {
        let text = toml_of(scenario);
        let loaded = loader.load(&text, &[], &[]).map(|sweep| sweep.plan);
        let offsets: Vec<u32> = match &loaded {
            Ok(plan) => {
                let is_new = |note: &&Note| known.iter().all(|old| old.message != note.message);
                let own = plan.notes.iter().filter(|note| Path::new(&note.file) == loader.path);
                own.filter(is_new).map(|note| offset_of(note, &text)).collect()
            }
            Err(diagnostics) => {
                let errors = diagnostics.sorted();
                if let Some(first) = errors.first() {
                    latest_error.clone_from(&first.message);
                }
                errors.iter().map(|error| error.span.start).collect()
            }
        };
        let paths = to_cut(scenario, &text, &offsets);
        if paths.is_empty() {
            return loaded.map_err(|_| latest_error);
        }
        let is_nothing_left = scenario.cut(&paths);
        if is_nothing_left || scenario.children_of(ScenarioKeys::EXPECT).len() < expected {
            break;
        }
    }
    Err(latest_error)
}

/// Returns the paths of the scenario nodes to remove, given their byte `offsets` in the scenario's
/// `text`. Nodes within an expectation or the swarm table are never returned.
fn to_cut(scenario: &ScenarioNode, text: &str, offsets: &[u32]) -> Vec<NodePath> {
    if offsets.is_empty() {
        return Vec::new();
    }
    let value = Toml::Table(document::parse(text, &mut Diagnostics::default()));
    let whole = Item { span: Span::default(), value };
    let paths = offsets.iter().filter_map(|&offset| innermost(scenario, &whole, offset));
    let exempt = [ScenarioKeys::EXPECT, ScenarioKeys::SWARM];
    paths.filter(|path| !exempt.contains(&scenario.section(path))).collect()
}

/// Returns the path from `node` to its deepest descendant whose key or value contains the byte
/// `offset`. `item` is `node` as it was parsed from the text, and supplies the spans.
fn innermost(node: &ScenarioNode, item: &Item, offset: u32) -> Option<NodePath> {
    let has_offset = |span: Span| (span.start..span.end).contains(&offset);
    for (index, child) in node.children.iter().enumerate() {
        let parsed = match node.form {
            NodeForm::List => item.items().get(index),
            _ => item.keys().get(&child.key),
        };
        let Some(parsed) = parsed else { continue };
        if let Some(mut path) = innermost(child, parsed, offset) {
            path.insert(0, index);
            return Some(path);
        }
        if has_offset(parsed.span) || item.keys().key_span(&child.key).is_some_and(has_offset) {
            return Some(vec![index]);
        }
    }
    None
}

/// Returns the byte offset of `note` in `text`. A note counts lines and characters from 1.
fn offset_of(note: &Note, text: &str) -> u32 {
    let lines = text.split_inclusive('\n').take(note.line.saturating_sub(1) as usize);
    let start: usize = lines.map(str::len).sum();
    let before = text[start..].chars().take(note.column.saturating_sub(1) as usize);
    (start + before.map(char::len_utf8).sum::<usize>()) as u32
}
