//! Paths into a document, `link.wan.delay`: what stands there is set, or taken out.

use super::diagnose::Mistake;
use super::document::{Item, Span, Table, Toml, span_of};
use super::grammar::Kind;
use super::language::SCENARIO;
use crate::grammar::Vocabulary;

/// A part of a path, and where it stands.
type PathSegment = (String, Span);

/// The two sides of `path=value`, which stands at `span`.
pub fn sides(text: &str, span: Span) -> Result<(&str, &str), Mistake> {
    let mistake = Mistake::new(span, "an override needs a path and a value");
    text.split_once('=').ok_or(mistake.hint("write path=value, such as link.wan.loss=1/100"))
}

/// Sets the value at a path; `span` is where the path stands.
///
/// # Errors
/// The path leads nowhere; the document may be half changed then.
pub fn put(
    vocabulary: &Vocabulary,
    root: &mut Table,
    path: &str,
    span: Span,
    node: Item,
) -> Result<(), Mistake> {
    set(vocabulary, root, &path_at(path, span), node)
}

/// Takes out what stands at a path. An entry of a list leaves a gap, so that the numbers of the others stay,
/// until [`sweep_out`] closes it.
///
/// # Errors
/// There is nothing at that path.
pub fn take(root: &mut Table, path: &str, span: Span) -> Result<(), Mistake> {
    let segments = path_at(path, span);
    take_from(root, &segments)
}

/// Closes the gaps that [`take`] left in lists.
pub fn sweep_out(root: &mut Table) {
    fn inside(node: &mut Item) {
        match &mut node.value {
            Toml::List(items) => {
                items.retain(|item| !matches!(item.value, Toml::Other(GAP)));
                items.iter_mut().for_each(inside);
            }
            Toml::Table(table) => sweep_out(table),
            _ => {}
        }
    }
    root.entries.iter_mut().for_each(|entry| inside(&mut entry.node));
}

/// What stands where an entry of a list was taken out.
const GAP: &str = "a gap";

fn take_from(table: &mut Table, path: &[PathSegment]) -> Result<(), Mistake> {
    let Some(((key, span), rest)) = path.split_first() else { return Ok(()) };
    let Some(i) = table.entries.iter().position(|e| &e.key == key) else {
        return Err(not_in(
            table,
            key,
            Mistake::new(*span, format!("there is no `{key}` to remove")),
        ));
    };
    if rest.is_empty() {
        table.entries.remove(i);
        return Ok(());
    }
    match through_lists(&mut table.entries[i].node, rest)? {
        (item, []) => item.value = Toml::Other(GAP),
        (node, rest) => take_from(table_above(node, &rest[0])?, rest)?,
    }
    Ok(())
}

/// Follows a path as long as it leads through lists: where it has come to, and what is left of it.
fn through_lists<'n, 'p>(
    node: &'n mut Item,
    path: &'p [PathSegment],
) -> Result<(&'n mut Item, &'p [PathSegment]), Mistake> {
    match (node, path) {
        (Item { value: Toml::List(items), .. }, [(key, span), rest @ ..]) => {
            let i = entry_of(items, key, *span)?;
            through_lists(&mut items[i], rest)
        }
        end => Ok(end),
    }
}

fn table_above<'n>(
    node: &'n mut Item,
    (key, span): &PathSegment,
) -> Result<&'n mut Table, Mistake> {
    let message = format!("`{key}` lies below {}, not below a table", node.type_name());
    let Toml::Table(table) = &mut node.value else { return Err(Mistake::new(*span, message)) };
    Ok(table)
}

fn not_in(table: &Table, key: &str, mistake: Mistake) -> Mistake {
    mistake.among(key, "there is", &Vec::from_iter(table.entries.iter().map(|e| &e.key)))
}

fn path_at(path: &str, span: Span) -> Vec<PathSegment> {
    split_path(0, path).into_iter().map(|(s, _)| (s, span)).collect()
}

/// Splits `host."desk-{1..9}".on` at its dots outside quotes.
pub fn split_path(n: u32, path: &str) -> Vec<PathSegment> {
    let mut segments = Vec::new();
    let (mut text, mut start, mut quoted) = (String::new(), 0, false);
    for (i, c) in path.char_indices() {
        match c {
            '"' => quoted = !quoted,
            '.' if !quoted && !path[i..].starts_with("..") && !path[..i].ends_with('.') => {
                segments.push((std::mem::take(&mut text), span_of(n, start..i)));
                start = i + 1;
            }
            _ => text.push(c),
        }
    }
    segments.push((text, span_of(n, start..path.len())));
    segments
}

/// Lists whose entries have labels. One that is not there yet can be set as a whole: it is added.
const LABELLED: [&str; 2] = ["fault", "step"];

/// Adds a whole entry under a label that no entry of its list has; `node` comes back if it is none.
fn add_labelled(root: &mut Table, path: &[PathSegment], mut node: Item) -> Result<(), Item> {
    let [(list, list_span), (label, span)] = path else { return Err(node) };
    let Toml::Table(entry) = &mut node.value else { return Err(node) };
    if !LABELLED.contains(&list.as_str()) || label.parse::<usize>().is_ok() {
        return Err(node);
    }
    let list = root.or_insert(list, *list_span, Toml::List(Vec::new()));
    let Toml::List(items) = &mut list.value else { return Err(node) };
    if entry_of(items, label, *span).is_ok() {
        return Err(node);
    }
    entry.or_insert("label", *span, Toml::Text(label.clone()));
    items.push(node);
    Ok(())
}

/// Sets the value at a path whose parts are known with their places.
pub fn set(
    vocabulary: &Vocabulary,
    root: &mut Table,
    path: &[PathSegment],
    node: Item,
) -> Result<(), Mistake> {
    let Err(node) = add_labelled(root, path, node) else { return Ok(()) };
    // Entries that the file names must exist.
    let top = path.first().and_then(|(key, _)| SCENARIO.find(vocabulary, key));
    let named = top.is_some_and(|key| matches!(key.kind, Kind::Named(..)));
    set_in(root, path, node, if named { 2 } else { 1 })
}

/// `strict` counts the leading segments that must exist already, if something follows them.
fn set_in(
    table: &mut Table,
    path: &[PathSegment],
    node: Item,
    strict: usize,
) -> Result<(), Mistake> {
    let Some(((key, span), rest)) = path.split_first() else { return Ok(()) };
    // The first of its kind: `host.new` may come where there was no host.
    let first = strict == 2 && rest.len() == 1;
    if table.get(key).is_none() && strict > 0 && !rest.is_empty() && !first {
        let mistake = Mistake::new(*span, format!("the scenario has no `{key}` to change"));
        return Err(not_in(table, key, mistake));
    }
    let (target, left) =
        through_lists(table.or_insert(key, *span, Toml::Table(Table::default())), rest)?;
    let Some(next) = left.first() else {
        *target = node;
        return Ok(());
    };
    if let Toml::Switch(true) = target.value {
        // `wins = true` is a WINS server with nothing said about it, and something is said now.
        target.value = Toml::Table(Table::default());
    }
    set_in(table_above(target, next)?, left, node, strict.saturating_sub(path.len() - left.len()))
}

/// Which entry of a list a path means: its number from 1, or its label.
fn entry_of(items: &[Item], key: &str, span: Span) -> Result<usize, Mistake> {
    let count = items.len();
    let index = key.parse::<usize>().ok().filter(|&i| (1..=count).contains(&i));
    let labelled = |n: &Item| {
        let label = n.table().and_then(|t| t.get("label").or_else(|| t.get("name")));
        label.and_then(Item::text) == Some(key)
    };
    let found = index.map(|i| i - 1).or_else(|| items.iter().position(labelled));
    found.ok_or_else(|| {
        Mistake::new(span, format!("no entry `{key}` in this list"))
            .note(format!("entries have numbers from 1 to {count}, or the label the file gives"))
    })
}
