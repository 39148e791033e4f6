//! Sets and removes values in a document by dotted path, such as `link.wan.delay`.

use super::diagnose::Diagnostic;
use super::document::{Item, Span, Table, Toml, span_of};
use super::grammar::Kind;
use crate::expand::{expand_first, matches};
use crate::grammar::Vocabulary;
use crate::host_templates::{HostTemplates, enclosing_template};
use crate::tables::{FaultKeys, HostKeys, ProbeKeys, ScenarioKeys, SubnetKeys};
use std::iter::successors;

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

/// Returns whether `path` equals `above` or lies below it. `above` may have a host pattern.
pub(crate) fn is_within(path: &str, above: &str) -> bool {
    let (path, above) = (keys_of(path), keys_of(above));
    match (&path[..], &above[..]) {
        ([top, host, rest @ ..], [other, pattern, start @ ..])
            if top == ScenarioKeys::HOST && other == top && pattern.contains('*') =>
        {
            matches(pattern, host) && rest.starts_with(start)
        }
        _ => path.starts_with(&above),
    }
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
/// Fails if there is no value at `path`, or if `path` names members of a host template.
pub fn take(root: &mut Table, path: &str, span: Span) -> Result<(), Diagnostic> {
    let path = path_at(path, span);
    let Some(paths) = expand_host_pattern(root, &path)? else { return take_one(root, &path, span) };
    // It is enough that one of the hosts has the key.
    let results = paths.iter().map(|path| take_one(root, path, span));
    results.reduce(Result::or).expect("the pattern matches a host")
}

fn take_one(root: &mut Table, path: &[PathSegment], span: Span) -> Result<(), Diagnostic> {
    if let ([(top, _), (name, _)], Some(hosts)) = (path, root.inner_mut(ScenarioKeys::HOST))
        && top == ScenarioKeys::HOST
    {
        if let Some(index) = enclosing_template(hosts, name) {
            let template = &hosts.entries[index].key;
            let message = format!("cannot remove `{name}`, because it is part of `{template}`");
            let hint = "set its `boot` to \"off\", or lower the template's `count`";
            let note = "to remove a key that the member overrides, add the key to the path";
            return Err(Diagnostic::new(span, message).hint(hint).note(note));
        }
        // The overrides of a template are removed with it.
        let all = hosts.clone();
        let templates = HostTemplates::of(&all);
        let parent = |key: &&str| Some(&*all.entries[templates.enclosing(key)?].key);
        hosts
            .entries
            .retain(|entry| successors(parent(&&*entry.key), parent).all(|key| key != name));
    }
    take_from(root, path)
}

/// Returns a path for each host entry that `path` selects with a pattern, as in `host.wins-*.boot`, or
/// `None` if the path has no pattern. A template that matches only in part gives a path for each member
/// that matches.
///
/// # Errors
///
/// Fails if the pattern matches no host.
fn expand_host_pattern(
    root: &Table,
    path: &[PathSegment],
) -> Result<Option<Vec<Vec<PathSegment>>>, Diagnostic> {
    let [top, (pattern, span), rest @ ..] = path else { return Ok(None) };
    if top.0 != ScenarioKeys::HOST || !pattern.contains('*') {
        return Ok(None);
    }
    let hosts = root.inner(ScenarioKeys::HOST);
    let mut keys = Vec::new();
    // An entry whose own name has a `*` is an error, which the loader reports later.
    for entry in hosts.entries.iter().filter(|entry| !entry.key.contains('*')) {
        let count = HostKeys::unchecked_count(entry.node.keys()).unwrap_or(usize::MAX);
        let mut members = expand_first(&entry.key, count).unwrap_or_default();
        let all = members.len();
        members.retain(|member| matches(pattern, &member.name));
        if members.len() == all && all > 0 {
            keys.push(entry.key.clone());
        } else {
            keys.extend(members.into_iter().map(|member| member.name));
        }
    }
    if keys.is_empty() {
        let error = Diagnostic::new(*span, format!("`{pattern}` matches no host"));
        let names = Vec::from_iter(hosts.entries.iter().map(|entry| &entry.key));
        return Err(error.list("hosts", &names, "the scenario has no hosts"));
    }
    Ok(Some(keys.into_iter().map(|key| [&[top.clone(), (key, *span)], rest].concat()).collect()))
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
    if let Some(mut paths) = expand_host_pattern(root, path)? {
        // `host.*.wins.pull_interval` means the WINS servers, and must not turn their clients into servers.
        if let [_, _, (service, _), _, ..] = path
            && OPTIONAL_SERVICES.contains(&service.as_str())
        {
            let hosts = root.inner(ScenarioKeys::HOST);
            let templates = HostTemplates::of(hosts);
            let has_service = |path: &Vec<PathSegment>| {
                let (host, _) = &path[1];
                runs_service(hosts, &templates, host, service)
            };
            if paths.iter().any(has_service) {
                paths.retain(has_service);
            }
        }
        return paths.iter().try_for_each(|path| set(vocabulary, root, path, node.clone()));
    }
    let Err(node) = add_labelled(root, path, node) else { return Ok(()) };
    make_entry_explicit(root, path)?;
    // A named entry must already exist before keys inside it can be set.
    let top = path.first().and_then(|(key, _)| ScenarioKeys::SPEC.find(vocabulary, key));
    let named = top.is_some_and(|key| matches!(key.kind, Kind::Named(..)));
    // Every scenario has failure rates, whether or not it writes any.
    let is_implied = top.is_some_and(|key| key.name == ScenarioKeys::RELIABILITY);
    set_in(root, path, node, if named { ENTRY_DEPTH } else { usize::from(!is_implied) })
}

/// Gives the host or subnet that `path` leads into a table of its own, if it only has a shorthand.
fn make_entry_explicit(root: &mut Table, path: &[PathSegment]) -> Result<(), Diagnostic> {
    if let [(hosts, _), (name, span), _, ..] = path
        && hosts == ScenarioKeys::HOST
        && root.inner(hosts).get(name).is_none()
        && enclosing_template(root.inner(hosts), name).is_some()
    {
        // A member of a template gets an entry of its own when one of its keys is first set.
        let entry = Item { span: *span, value: Toml::Table(Table::default()) };
        set_in(root, &path[..ENTRY_DEPTH], entry, ENTRY_DEPTH)?;
    }
    if let [(subnets, _), (name, span), _, ..] = path
        && subnets == ScenarioKeys::SUBNET
        && let Some(prefix) = root.inner(subnets).get(name).filter(|item| item.text().is_some())
    {
        // A bare prefix is shorthand for a table; expand it so that a key can be added.
        let mut table = Table::default();
        table.or_insert(SubnetKeys::NETWORK, prefix.span, prefix.value.clone());
        set_in(
            root,
            &path[..ENTRY_DEPTH],
            Item { span: *span, value: Toml::Table(table) },
            ENTRY_DEPTH,
        )?;
    }
    Ok(())
}

/// The keys of a host whose table switches on a service, besides configuring it.
const OPTIONAL_SERVICES: [&str; 7] =
    ["wins", "browser", "dns", "dns_server", "dhcp", "dhcp_server", "program"];

/// Returns whether the entry `host`, or else the nearest template around it, switches on `service`.
fn runs_service(hosts: &Table, templates: &HostTemplates, host: &str, service: &str) -> bool {
    let parent = |key: &&str| Some(&*hosts.entries[templates.enclosing(key)?].key);
    let setting = successors(Some(host), parent).find_map(|key| hosts.inner(key).get(service));
    setting.is_some_and(|item| !matches!(item.value, Toml::Switch(false)))
}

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
    let labelled = |n: &Item| {
        let label = n.keys().get(FaultKeys::LABEL).or(n.keys().get(ProbeKeys::NAME));
        label.and_then(Item::text) == Some(key)
    };
    let found = index.map(|i| i - 1).or_else(|| items.iter().position(labelled));
    found.ok_or_else(|| {
        Diagnostic::new(span, format!("this array has no entry `{key}`"))
            .note(format!("select an entry by its label, or by a number from 1 to {count}"))
    })
}
