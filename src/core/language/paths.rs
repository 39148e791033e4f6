//! Sets and removes values in a document by dotted path, such as `link.wan.delay`.

use super::diagnose::Diagnostic;
use super::document::{Item, Span, Table, Toml, span_of};
use super::grammar::Kind;
use crate::expand::{covers, expand, expand_first, matches};
use crate::grammar::Vocabulary;
use crate::placeholders::Definitions;
use crate::tables::{FaultKeys, HostKeys, ProbeKeys, ScenarioKeys, SubnetKeys};
use crate::templates::{TEMPLATE_TABLES, TemplateIndex};
use winstorm_base::SortedSet;

/// The number of segments in the path of a named entry, such as `host.wins1`.
const ENTRY_DEPTH: usize = 2;

/// A segment of a path, with its source location.
pub type PathSegment = (String, Span);

/// Returns `true` if one of the overrides `new` assigns a value to the key of the override `old`,
/// or to a table that contains the key. The two cannot be given on one command line.
pub fn is_replaced(old: &str, new: &[String]) -> bool {
    let old = old.split_once('=').map_or(old, |(path, _)| path);
    let mut assignments = new.iter().filter_map(|text| text.split_once('='));
    assignments.any(|(path, value)| !value.is_empty() && is_within(old, path))
}

/// Returns whether `path` equals `above` or lies below it. `above` may have patterns with `*`.
pub(crate) fn is_within(path: &str, above: &str) -> bool {
    let (path, above) = (keys_of(path), keys_of(above));
    path.len() >= above.len() && above.iter().zip(&path).all(|(pattern, key)| matches(pattern, key))
}

/// Joins `keys` into a path as `--set` accepts it.
pub fn path_of(keys: &[String]) -> String {
    let quoted = |key: &String| match keys_of(key).len() {
        1 => key.clone(),
        _ => format!("\"{key}\""),
    };
    Vec::from_iter(keys.iter().map(quoted)).join(".")
}

/// Splits a path as `--set` accepts it into its keys.
pub fn keys_of(path: &str) -> Vec<String> {
    split_path(0, path).into_iter().map(|(key, _)| key).collect()
}

/// Splits `path=value` at the first `=`.
///
/// # Errors
///
/// Returns a diagnostic at `span` if `text` has no `=`.
pub fn split_assignment(text: &str, span: Span) -> Result<(&str, &str), Diagnostic> {
    let diagnostic = Diagnostic::new(span, "an override needs a path and a value");
    text.split_once('=').ok_or(diagnostic.hint("write path=value, such as link.wan.loss=1/100"))
}

/// Sets the value at `path`, whose source location is `span`.
///
/// # Errors
///
/// Fails if the path cannot be resolved. The document may then be partly modified.
pub fn put(
    vocabulary: &Vocabulary,
    root: &mut Table,
    path: &str,
    span: Span,
    node: Item,
) -> Result<(), Diagnostic> {
    set(vocabulary, root, &path_at(path, span), node)
}

/// Removes the value at `path`. A removed list entry leaves a placeholder, so that the other
/// entries keep their numbers until [`remove_gaps`] is called.
///
/// # Errors
///
/// Fails if there is no value at `path`, or if `path` names members of a template.
pub fn take(root: &mut Table, path: &str, span: Span) -> Result<(), Diagnostic> {
    let paths = expand_patterns(root, &path_at(path, span), 1)?;
    // It is enough that one of the entries has the key.
    let results = paths.iter().map(|path| take_one(root, path, span));
    results.reduce(Result::or).expect("a pattern selects something")
}

fn take_one(root: &mut Table, path: &[PathSegment], span: Span) -> Result<(), Diagnostic> {
    if let [(top, _), (name, _)] = path
        && TEMPLATE_TABLES.contains(&&**top)
    {
        let templates = TemplateIndex::of_written(root, top);
        let entries = &root.inner(top).entries;
        if let Some(index) = templates.enclosing(&Definitions::of(root).name_or_same(name)) {
            let template = &entries[index].key;
            let message = format!("cannot remove `{name}`, because it is part of `{template}`");
            let hint = match &**top {
                ScenarioKeys::HOST => "set its `boot` to \"off\", or lower the template's `count`",
                _ => "leave its number out of the template, as in {1..3,5..9}",
            };
            let note = "to remove a key that the member overrides, add the key to the path";
            return Err(Diagnostic::new(span, message).hint(hint).note(note));
        }
        // The overrides of a template are removed with it.
        let template = entries.iter().position(|entry| entry.key == *name);
        for index in (0..entries.len()).rev() {
            if templates.lineage(Some(index)).skip(1).any(|outer| Some(outer) == template) {
                root.inner_mut(top).expect("the table has entries").entries.remove(index);
            }
        }
    }
    take_from(root, path)
}

/// Returns a path for each entry that the patterns in `path` select, as in `link.wan-*.delay` or
/// `fault.cut-{1..3}.lasts`, or else `path` itself. The segments before `start` are taken literally.
///
/// # Errors
///
/// Fails if a pattern selects nothing, or names an entry that does not exist.
fn expand_patterns(
    root: &Table,
    path: &[PathSegment],
    start: usize,
) -> Result<Vec<Vec<PathSegment>>, Diagnostic> {
    let keys = Vec::from_iter(path.iter().map(|(key, _)| key.clone()));
    // The keys of `vary` and `small` are paths, and the last key within an entry may be a new one.
    let holds_paths = [ScenarioKeys::VARY, ScenarioKeys::SMALL].contains(&&*keys[0]);
    let end = if holds_paths { 0 } else { (path.len() - 1).max(ENTRY_DEPTH).min(path.len()) };
    let Some(at) = (start..end).find(|&at| keys[at].contains(['*', '{'])) else {
        return Ok(vec![path.to_vec()]);
    };
    let mut paths = Vec::new();
    for key in select(root, &keys[..at], &path[at])? {
        let mut selected = path.to_vec();
        selected[at].0 = key;
        paths.extend(expand_patterns(root, &selected, at + 1)?);
    }
    Ok(paths)
}

/// Returns the keys that `pattern` selects in the table or array at the path `parent`. A template that
/// matches only in part gives a key for each member that matches.
fn select(
    root: &Table,
    parent: &[String],
    pattern: &PathSegment,
) -> Result<Vec<String>, Diagnostic> {
    let (written, span) = pattern;
    let definitions = Definitions::of(root);
    let error = |message: String| Diagnostic::new(*span, message);
    let pattern = definitions.fill_name(written).map_err(|why| error(why.to_string()))?;
    let container = find_written(root, parent).map(|(_, item)| item);
    let table = container.map(Item::keys).unwrap_or_default();
    let has_templates = matches!(parent, [top] if TEMPLATE_TABLES.contains(&&**top));
    // A range within a template becomes one override, unless other overrides would hide a part of it.
    let is_one_override = || {
        let templates = TemplateIndex::of_written(root, &parent[0]);
        let around = Vec::from_iter(templates.lineage(templates.enclosing(&pattern)));
        let others = table.entries.iter().enumerate().filter(|(index, _)| !around.contains(index));
        let mut members =
            others.flat_map(|(_, other)| expand(&definitions.name_or_same(&other.key))).flatten();
        !around.is_empty() && !members.any(|member| covers(&pattern, &member.name))
    };
    if table.get(written).is_some() || has_templates && is_one_override() {
        return Ok(vec![written.clone()]);
    }

    let alternatives =
        expand(&pattern).map_err(|why| error(format!("invalid pattern: {}", why.why)))?;
    let has_wildcard = pattern.contains('*');
    let is_selected = |name: &str| match has_wildcard {
        true => alternatives.iter().any(|alternative| matches(&alternative.name, name)),
        false => covers(&pattern, name),
    };
    let (mut keys, mut known, mut found) = (Vec::new(), Vec::new(), SortedSet::new());
    if let Some(Item { value: Toml::List(items), .. }) = container {
        for (number, item) in (1usize..).zip(items) {
            let label = label_of(item).unwrap_or_default();
            if is_selected(label) {
                keys.push(number.to_string());
                found.insert(label.to_string());
            }
            known.extend(label_of(item));
        }
    }
    // An entry whose own name has a `*` is an error, which the loader reports later.
    for entry in table.entries.iter().filter(|entry| !entry.key.contains('*')) {
        let count = HostKeys::unchecked_count(entry.node.keys()).unwrap_or(usize::MAX);
        let members =
            expand_first(&definitions.name_or_same(&entry.key), count).unwrap_or_default();
        let all = members.len();
        let mut names = Vec::from_iter(members.into_iter().map(|member| member.name));
        names.retain(|name| is_selected(name));
        if names.len() == all && all > 0 {
            keys.push(entry.key.clone());
        } else {
            keys.extend_from_slice(&names);
        }
        if !has_wildcard {
            found.extend(names);
        }
        known.push(&entry.key);
    }

    let noun = if let [top] = parent { top } else { "entry" };
    let missing = alternatives.iter().find(|name| !has_wildcard && !found.contains(&name.name));
    let message = match missing {
        _ if keys.is_empty() => format!("`{written}` matches no {noun}"),
        Some(missing) => format!("`{written}` includes `{}`, which is no {noun}", missing.name),
        None => return Ok(keys),
    };
    Err(error(message).list("available", &known, "there is nothing to select"))
}

/// Returns the value that `root` gives the key at the path `keys`, and the path at which it does so.
/// With the index `templates` of the path's top-level table, a member inherits the keys of its template.
pub fn find<'a>(
    root: &'a Table,
    keys: &[String],
    templates: Option<&TemplateIndex>,
) -> Option<(Vec<String>, &'a Item)> {
    let (top, rest) = keys.split_first()?;
    let (Some(templates), [name, rest @ ..]) = (templates, rest) else {
        return Some((keys.to_vec(), below(root.get(top)?, rest)?));
    };
    let entries = &root.inner(top).entries;
    let own = entries.iter().position(|entry| entry.key == *name);
    templates.lineage(own.or_else(|| templates.enclosing(name))).find_map(|index| {
        let item = below(&entries[index].node, rest)?;
        Some(([&[top.clone(), entries[index].key.clone()], rest].concat(), item))
    })
}

/// Like [`find`], for a document as it is written.
pub fn find_written<'a>(root: &'a Table, keys: &[String]) -> Option<(Vec<String>, &'a Item)> {
    let top = keys.first().filter(|top| keys.len() > 1 && TEMPLATE_TABLES.contains(&top.as_str()));
    find(root, keys, top.map(|top| TemplateIndex::of_written(root, top)).as_ref())
}

/// Follows `path` through the tables and lists in `item`.
fn below<'a>(item: &'a Item, path: &[String]) -> Option<&'a Item> {
    path.iter().try_fold(item, |item, key| match item.table() {
        Some(table) => table.get(key),
        None => item.items().get(entry_of(item.items(), key, item.span).ok()?),
    })
}

/// Removes the placeholders that [`take`] left in lists.
pub fn remove_gaps(root: &mut Table) {
    fn inside(node: &mut Item) {
        match &mut node.value {
            Toml::List(items) => {
                items.retain(|item| !matches!(item.value, Toml::Other(GAP)));
                for item in items {
                    inside(item);
                }
            }
            Toml::Table(table) => remove_gaps(table),
            _ => {}
        }
    }
    for entry in &mut root.entries {
        inside(&mut entry.node);
    }
}

/// The placeholder for a removed list entry.
const GAP: &str = "a gap";

fn take_from(table: &mut Table, path: &[PathSegment]) -> Result<(), Diagnostic> {
    let ((key, span), rest) = path.split_first().expect("a path has a segment");
    let Some(i) = table.entries.iter().position(|e| &e.key == key) else {
        let error =
            Diagnostic::new(*span, format!("cannot remove `{key}`, because it does not exist"));
        return Err(with_known_keys(table, key, error));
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

/// Follows `path` for as long as it leads through lists, and returns the node reached and the
/// remaining segments.
fn through_lists<'n, 'p>(
    node: &'n mut Item,
    path: &'p [PathSegment],
) -> Result<(&'n mut Item, &'p [PathSegment]), Diagnostic> {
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
) -> Result<&'n mut Table, Diagnostic> {
    let message = format!("cannot access `{key}`: expected a table, found {}", node.type_name());
    let Toml::Table(table) = &mut node.value else { return Err(Diagnostic::new(*span, message)) };
    Ok(table)
}

fn with_known_keys(table: &Table, key: &str, diagnostic: Diagnostic) -> Diagnostic {
    diagnostic.suggest_among(
        key,
        "available keys",
        &Vec::from_iter(table.entries.iter().map(|e| &e.key)),
    )
}

fn path_at(path: &str, span: Span) -> Vec<PathSegment> {
    split_path(0, path).into_iter().map(|(s, _)| (s, span)).collect()
}

/// Splits a path such as `host."client-{1..9}".on` at the dots outside quotes.
pub fn split_path(n: u32, path: &str) -> Vec<PathSegment> {
    let mut segments = Vec::new();
    let mut text = String::new();
    let mut start = 0;
    let mut quoted = false;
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

/// The scenario lists whose entries are identified by labels. Assigning a table to a path such as
/// `fault.LABEL` adds a new entry if no entry has that label.
const LABELLED: [&str; 2] = [ScenarioKeys::FAULT, ScenarioKeys::STEP];

/// Appends `node` to the `fault` or `step` list if `path` has the form `list.label` and no entry
/// has that label yet. Otherwise, gives `node` back in `Err`.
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
    entry.or_insert(FaultKeys::LABEL, *span, Toml::Text(label.clone()));
    items.push(node);
    Ok(())
}

/// Sets the value at a path that has already been split into segments.
///
/// # Errors
///
/// Fails if the path cannot be resolved. The document may then be partly modified.
pub fn set(
    vocabulary: &Vocabulary,
    root: &mut Table,
    path: &[PathSegment],
    node: Item,
) -> Result<(), Diagnostic> {
    // `host."pc-{1..9}"={…}` defines a template.
    let is_definition = matches!(path, [_, (name, _)] if !name.contains('*'));
    let mut paths = expand_patterns(root, path, if is_definition { ENTRY_DEPTH } else { 1 })?;
    // `host.*.wins.pull_interval` means the WINS servers, and must not turn their clients into servers.
    if let [(top, _), (pattern, _), (service, _), _, ..] = path
        && top == ScenarioKeys::HOST
        && pattern.contains('*')
        && OPTIONAL_SERVICES.contains(&service.as_str())
    {
        let templates = TemplateIndex::of_written(root, top);
        let has_service = |path: &Vec<PathSegment>| {
            let keys = [top, &path[1].0, service].map(String::clone);
            let setting = find(root, &keys, Some(&templates));
            setting.is_some_and(|(_, item)| !matches!(item.value, Toml::Switch(false)))
        };
        if paths.iter().any(has_service) {
            paths.retain(has_service);
        }
    }
    paths.iter().try_for_each(|path| set_one(vocabulary, root, path, node.clone()))
}

fn set_one(
    vocabulary: &Vocabulary,
    root: &mut Table,
    path: &[PathSegment],
    node: Item,
) -> Result<(), Diagnostic> {
    let Err(node) = add_labelled(root, path, node) else { return Ok(()) };
    if let [(top, _), (name, span)] = path
        && top == ScenarioKeys::DEFINITIONS
        && root.inner(top).get(name).is_none()
    {
        let error = Diagnostic::new(*span, format!("`{top}` does not define `{name}`"));
        return Err(with_known_keys(root.inner(top), name, error));
    }
    make_entry_explicit(root, path)?;
    // A named entry must already exist before keys inside it can be set.
    let top = path.first().and_then(|(key, _)| ScenarioKeys::SPEC.find(vocabulary, key));
    let named = top.is_some_and(|key| matches!(key.kind, Kind::Named(..)));
    // Every scenario has failure rates, whether or not it writes any.
    let is_implied = top.is_some_and(|key| key.name == ScenarioKeys::RELIABILITY);
    set_in(root, path, node, if named { ENTRY_DEPTH } else { usize::from(!is_implied) })
}

/// Gives the entry that `path` leads into a table of its own, if it is only a member of a template or a
/// shorthand, and its own copy of an inherited array that `path` leads into.
fn make_entry_explicit(root: &mut Table, path: &[PathSegment]) -> Result<(), Diagnostic> {
    let [(top, _), (name, span), _, ..] = path else { return Ok(()) };
    if !TEMPLATE_TABLES.contains(&&**top) {
        return Ok(());
    }
    let templates = TemplateIndex::of_written(root, top);
    if templates.enclosing(&Definitions::of(root).name_or_same(name)).is_some() {
        let table = root.inner_mut(top).expect("the template is in this table");
        table.or_insert(name, *span, Toml::Table(Table::default()));
        let keys = Vec::from_iter(path.iter().map(|(key, _)| key.clone()));
        for end in ENTRY_DEPTH + 1..path.len() {
            if let Some((_, list)) = find_written(root, &keys[..end])
                && matches!(list.value, Toml::List(_))
            {
                return set_in(root, &path[..end], list.clone(), ENTRY_DEPTH);
            }
        }
    }
    if let (ScenarioKeys::SUBNET, Some(subnets)) = (&**top, root.inner_mut(top)) {
        for entry in subnets.entries.iter_mut().filter(|entry| entry.key == *name) {
            spell_out_subnet(&mut entry.node);
        }
    }
    Ok(())
}

/// Rewrites a subnet that is only a prefix as a table, so that keys can be added.
pub fn spell_out_subnet(subnet: &mut Item) {
    if subnet.text().is_some() {
        let mut table = Table::default();
        table.or_insert(SubnetKeys::NETWORK, subnet.span, subnet.value.clone());
        subnet.value = Toml::Table(table);
    }
}

/// The keys of a host whose table switches on a service, besides configuring it.
const OPTIONAL_SERVICES: [&str; 7] =
    ["wins", "browser", "dns", "dns_server", "dhcp", "dhcp_server", "program"];

/// Sets the value at `path` within `table`, creating missing tables along the way.
///
/// The first `strict` segments of the path must name tables that already exist. The final segment
/// may always be new.
fn set_in(
    table: &mut Table,
    path: &[PathSegment],
    node: Item,
    strict: usize,
) -> Result<(), Diagnostic> {
    let ((key, span), rest) = path.split_first().expect("a path has a segment");
    // Allow the first entry of its kind: `host.new` can be set even if there is no `host` table.
    let first = strict == ENTRY_DEPTH && rest.len() == 1;
    if table.get(key).is_none() && strict > 0 && !rest.is_empty() && !first {
        let diagnostic = Diagnostic::new(*span, format!("the scenario has no `{key}` to change"));
        return Err(with_known_keys(table, key, diagnostic));
    }
    let (target, left) =
        through_lists(table.or_insert(key, *span, Toml::Table(Table::default())), rest)?;
    let Some(next) = left.first() else {
        *target = node;
        return Ok(());
    };
    if let Toml::Switch(true) = target.value {
        // `wins = true` is shorthand for an empty table; expand it so that a key can be added.
        target.value = Toml::Table(Table::default());
    }
    set_in(table_above(target, next)?, left, node, strict.saturating_sub(path.len() - left.len()))
}

/// Returns the index of the list entry that `key` selects, by number (from 1) or by label.
pub fn entry_of(items: &[Item], key: &str, span: Span) -> Result<usize, Diagnostic> {
    let count = items.len();
    let index = key.parse::<usize>().ok().filter(|&i| (1..=count).contains(&i));
    let labelled = |item: &Item| label_of(item) == Some(key);
    let found = index.map(|i| i - 1).or_else(|| items.iter().position(labelled));
    found.ok_or_else(|| {
        Diagnostic::new(span, format!("this array has no entry `{key}`"))
            .note(format!("select an entry by its label, or by a number from 1 to {count}"))
    })
}

fn label_of(item: &Item) -> Option<&str> {
    item.keys().get(FaultKeys::LABEL).or(item.keys().get(ProbeKeys::NAME))?.text()
}
