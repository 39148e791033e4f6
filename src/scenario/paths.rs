//! Paths into a document, `link.wan.delay`: what stands there is set, or taken out.

use super::diagnose::{Mistake, nearest};
use super::document::{Entry, Node, Span, Table, Value, override_value, span_of};
use super::grammar::Kind;
use super::language::SCENARIO;

/// Applies `path=value` from inside the file; everything about it is reported at `span`.
pub fn with_override(root: &mut Table, text: &str, span: Span) -> Result<(), Mistake> {
    let Some((path, value)) = text.split_once('=') else {
        let mistake = Mistake::new(span, "an override needs a path and a value");
        return Err(mistake.hint("write path=value, such as link.wan.loss=1/100"));
    };
    let node = Node { span, ..override_value(0, 0, value) };
    let mut changed = root.clone();
    put(&mut changed, path, span, node)?;
    *root = changed;
    Ok(())
}

/// Sets the value at a path; `span` is where the path stands.
///
/// # Errors
/// The path leads nowhere; the document may be half changed then.
pub fn put(root: &mut Table, path: &str, span: Span, node: Node) -> Result<(), Mistake> {
    set(root, &path_at(path, span), node)
}

/// Takes out what stands at a path. An entry of a list leaves a gap, so that the numbers of the others stay,
/// until [`sweep_out`] closes it.
///
/// # Errors
/// There is nothing at that path.
pub fn take(root: &mut Table, path: &str, span: Span) -> Result<(), Mistake> {
    let segments = path_at(path, span);
    let Some((last, above)) = segments.split_last() else { return Ok(()) };
    let whole = Node { span, value: Value::Table(std::mem::take(root)) };
    let mut top = whole;
    let outcome = take_below(&mut top, above, last);
    if let Value::Table(table) = top.value {
        *root = table;
    }
    outcome
}

/// Closes the gaps that [`take`] left in lists.
pub fn sweep_out(root: &mut Table) {
    fn inside(node: &mut Node) {
        match &mut node.value {
            Value::List(items) => {
                items.retain(|item| !matches!(item.value, Value::Other(GAP)));
                items.iter_mut().for_each(inside);
            }
            Value::Table(table) => sweep_out(table),
            _ => {}
        }
    }
    root.entries.iter_mut().for_each(|entry| inside(&mut entry.node));
}

/// What stands where an entry of a list was taken out.
const GAP: &str = "a gap";

fn take_below(
    node: &mut Node,
    above: &[(String, Span)],
    last: &(String, Span),
) -> Result<(), Mistake> {
    let (key, span) = above.first().unwrap_or(last);
    match &mut node.value {
        Value::Table(table) => {
            let Some(i) = table.entries.iter().position(|e| &e.key == key) else {
                let known: Vec<&str> = table.entries.iter().map(|e| e.key.as_str()).collect();
                let mistake = Mistake::new(*span, format!("there is no `{key}` to remove"));
                let mistake = mistake.suggest(nearest(key, known.iter().copied()));
                return Err(mistake.note(format!("there is: {}", known.join(", "))));
            };
            match above.split_first() {
                Some((_, above)) => take_below(&mut table.entries[i].node, above, last),
                None => {
                    table.entries.remove(i);
                    Ok(())
                }
            }
        }
        Value::List(items) => {
            let i = entry_of(items, key, *span)?;
            match above.split_first() {
                Some((_, above)) => take_below(&mut items[i], above, last),
                None => {
                    items[i].value = Value::Other(GAP);
                    Ok(())
                }
            }
        }
        _ => {
            let what = node.type_name();
            Err(Mistake::new(*span, format!("`{key}` lies below {what}, not below a table")))
        }
    }
}

fn path_at(path: &str, span: Span) -> Vec<(String, Span)> {
    split_path(0, path).into_iter().map(|(s, _)| (s, span)).collect()
}

/// Splits `host."desk-{1..9}".on` at its dots outside quotes.
pub fn split_path(n: u32, path: &str) -> Vec<(String, Span)> {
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
fn add_labelled(root: &mut Table, path: &[(String, Span)], mut node: Node) -> Result<(), Node> {
    let [(list, list_span), (label, span)] = path else { return Err(node) };
    let Value::Table(entry) = &mut node.value else { return Err(node) };
    if !LABELLED.contains(&list.as_str()) || label.parse::<usize>().is_ok() {
        return Err(node);
    }
    let place = root.entries.iter().position(|e| e.key == *list).unwrap_or_else(|| {
        let node = Node { span: *list_span, value: Value::List(Vec::new()) };
        root.entries.push(Entry { key: list.clone(), key_span: *list_span, node });
        root.entries.len() - 1
    });
    let Value::List(items) = &mut root.entries[place].node.value else { return Err(node) };
    if entry_of(items, label, *span).is_ok() {
        return Err(node);
    }
    if entry.get("label").is_none() {
        let node = Node { span: *span, value: Value::Text(label.clone()) };
        entry.entries.push(Entry { key: "label".to_string(), key_span: *span, node });
    }
    items.push(node);
    Ok(())
}

/// Sets the value at a path whose parts are known with their places.
pub fn set(root: &mut Table, path: &[(String, Span)], node: Node) -> Result<(), Mistake> {
    let node = match add_labelled(root, path, node) {
        Ok(()) => return Ok(()),
        Err(node) => node,
    };
    // Entries that the file names must exist.
    let top = path.first().and_then(|(key, _)| SCENARIO.find(key));
    let named = top.is_some_and(|key| matches!(key.kind, Kind::Named(..)));
    set_in_table(root, path, node, if named { 2 } else { 1 })
}

/// `strict` counts the leading segments that must exist already, if something follows them.
fn set_in_table(
    table: &mut Table,
    path: &[(String, Span)],
    node: Node,
    strict: usize,
) -> Result<(), Mistake> {
    let Some(((key, span), rest)) = path.split_first() else { return Ok(()) };
    let position = table.entries.iter().position(|e| &e.key == key);
    // The first of its kind: `host.new` may come where there was no host.
    let first = strict == 2 && rest.len() == 1;
    if position.is_none() && (strict > 0 && !rest.is_empty()) && !first {
        let known: Vec<&str> = table.entries.iter().map(|e| e.key.as_str()).collect();
        let mistake = Mistake::new(*span, format!("the scenario has no `{key}` to change"));
        let mistake = mistake.suggest(nearest(key, known.iter().copied()));
        return Err(mistake.note(format!("there is: {}", known.join(", "))));
    }
    if rest.is_empty() {
        match position {
            Some(i) => table.entries[i].node = node,
            None => table.entries.push(Entry { key: key.clone(), key_span: *span, node }),
        }
        return Ok(());
    }
    let i = position.unwrap_or_else(|| {
        let node = Node { span: *span, value: Value::Table(Table::default()) };
        table.entries.push(Entry { key: key.clone(), key_span: *span, node });
        table.entries.len() - 1
    });
    set_in_node(&mut table.entries[i].node, rest, node, strict.saturating_sub(1))
}

fn set_in_node(
    target: &mut Node,
    path: &[(String, Span)],
    node: Node,
    strict: usize,
) -> Result<(), Mistake> {
    let (key, span) = &path[0];
    if let Value::Switch(true) = target.value {
        // `wins = true` is a WINS server with nothing said about it, and something is said now.
        target.value = Value::Table(Table::default());
    }
    match &mut target.value {
        Value::Table(table) => set_in_table(table, path, node, strict),
        Value::List(items) => {
            let i = entry_of(items, key, *span)?;
            if path.len() == 1 {
                items[i] = node;
                return Ok(());
            }
            set_in_node(&mut items[i], &path[1..], node, 0)
        }
        _ => {
            let what = target.type_name();
            Err(Mistake::new(*span, format!("`{key}` lies below {what}, not below a table")))
        }
    }
}

/// Which entry of a list a path means: its number from 1, or its label.
fn entry_of(items: &[Node], key: &str, span: Span) -> Result<usize, Mistake> {
    let count = items.len();
    let index = key.parse::<usize>().ok().filter(|&i| (1..=count).contains(&i));
    let labelled = |n: &Node| {
        let label = n.table().and_then(|t| t.get("label").or_else(|| t.get("name")));
        label.and_then(Node::text) == Some(key)
    };
    let found = index.map(|i| i - 1).or_else(|| items.iter().position(labelled));
    found.ok_or_else(|| {
        Mistake::new(span, format!("no entry `{key}` in this list"))
            .note(format!("entries have numbers from 1 to {count}, or the label the file gives"))
    })
}
