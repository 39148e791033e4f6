//! Loads a scenario from which something was removed.
//!
//! The loader, which knows every protocol, finds the dangling references. Whatever it reports is
//! removed too.

use super::layout::toml_of;
use super::node::{NodeForm, NodePath, ScenarioNode};
use std::path::Path;
use winstorm_language::document;
use winstorm_language::document::{Item, Toml};
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::metrics::Note;
use winstorm_scenario::{Diagnostics, Loader, Plan, Span};

/// The maximum number of repair rounds. Each round may reveal new errors.
const ROUNDS_MAX: usize = 12;

/// Loads `scenario` in place of the original scenario. Nodes for which the loader reports an
/// error or a new note are removed, and loading is retried. A note is new if it is not in `known`.
///
/// # Errors
///
/// Fails if removal does not help, or would take an expectation or the whole scenario. Returns the
/// loader's latest error, or an empty string if the loader has reported only notes.
pub(super) fn load_repaired(
    loader: &Loader,
    scenario: &mut ScenarioNode,
    known: &[Note],
) -> Result<Plan, String> {
    let expected = scenario.children_of(ScenarioKeys::EXPECT).len();
    let mut why = String::new();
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
                why = diagnostics.sorted().first().map_or(why, |first| first.message.clone());
                diagnostics.sorted().iter().map(|diagnostic| diagnostic.span.start).collect()
            }
        };
        let paths = to_cut(scenario, &text, &offsets);
        if paths.is_empty() {
            return loaded.map_err(|_| why);
        }
        let is_nothing_left = scenario.cut(&paths);
        if is_nothing_left || scenario.children_of(ScenarioKeys::EXPECT).len() < expected {
            break;
        }
    }
    Err(why)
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

fn innermost(node: &ScenarioNode, item: &Item, offset: u32) -> Option<NodePath> {
    let has = |span: Span| (span.start..span.end).contains(&offset);
    node.children.iter().enumerate().find_map(|(place, part)| {
        let inner = match node.form {
            NodeForm::List => item.items().get(place)?,
            _ => item.keys().get(&part.key)?,
        };
        let is_here = has(inner.span) || item.keys().key_span(&part.key).is_some_and(has);
        let rest = innermost(part, inner, offset).or(is_here.then(Vec::new))?;
        Some([vec![place], rest].concat())
    })
}

fn offset_of(note: &Note, text: &str) -> u32 {
    let lines = text.split_inclusive('\n').take(note.line.saturating_sub(1) as usize);
    let start: usize = lines.map(str::len).sum();
    let before = text[start..].chars().take(note.column.saturating_sub(1) as usize);
    (start + before.map(char::len_utf8).sum::<usize>()) as u32
}
