//! The parameters that a sweep varies: values of one path, or named alternatives that change
//! several paths at once.
//!
//! `vary` is a table. A path maps to a list of values. Any other name maps to a table of
//! alternatives, each a table of paths and values in which `remove` lists paths to delete. Every
//! value and every combination must yield a scenario as valid as the file itself: the value is
//! substituted and the whole file is checked again. Any new error is reported at that value.
//!
//! Each entry of `vary` is read into an [`Axis`], and each of its values or alternatives into a
//! [`Variant`]. The `[small]` table and the alternatives of guesses are variants too. Order matters
//! in two places: a variant removes paths before it sets any, and a combination applies its
//! variants in the order of the axes, so the later axis wins.
//!
//! The options `--set` and `--vary` edit the document's `vary` table, not the axes. The functions
//! that apply them ignore errors in that table, which are reported when the document is checked.

use super::diagnose::{Diagnostic, Diagnostics, nearest};
use super::document::{Entry, Item, Span, Table, Toml, bare_value, span_of, write_value};
use super::paths::{is_within, put, remove_gaps, take};
use crate::grammar::Vocabulary;
use crate::keys::Keys;
use crate::tables::{ImpactKeys, ManualKey, ScenarioKeys};
use crate::values::slug;
use winstorm_base::{SortedMap, sorted_by_key};

/// The maximum length, in characters, of a varied value whose text is used as its name in reports.
/// A longer value is named by its position in the list, as in `value 3`.
const NAME_MAX: usize = 32;
/// The name of the key under which an alternative in a `vary` table lists the paths to delete from
/// the scenario.
pub const REMOVE: &str = "remove";
/// The override that selects the scaled-down version of a scenario, which its `[small]` table
/// defines.
pub const SMALL_PICK: &str = "small=true";
/// The start of an override that selects a named alternative, as in `vary.NAME=ALTERNATIVE`.
const ALTERNATIVE_PREFIX: &str = "vary.";

/// A parameter that a sweep can vary.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VaryPlan {
    /// The path of the varied value, such as `link.wan.delay`, or the name of the set of
    /// alternatives.
    pub name: String,
    /// The values or alternatives to try.
    pub values: Vec<VaryValue>,
}

/// A value that a sweep tries, or a named alternative.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct VaryValue {
    /// The value as written in an override, or the name of the alternative. A long value is named
    /// by its position in the list.
    pub name: String,
    /// The override `path=value` that selects this value.
    pub pick: String,
    /// A description of each path that this value sets or removes.
    pub changes: Vec<String>,
}

/// A setting that a sweep varies, with the values or named alternatives to try.
pub struct Axis {
    /// The varied path, or the name of the set of alternatives.
    pub name: String,
    /// The values or alternatives to try.
    pub variants: Vec<Variant>,
}

/// A single value or alternative of an axis.
#[derive(Clone)]
pub struct Variant {
    /// The value as written, or the name of the alternative.
    pub name: String,
    /// The override that selects this variant.
    pick: String,
    /// The location of the variant in the source.
    pub span: Span,
    /// The paths to delete before anything is set.
    removed: Vec<RemovedPath>,
    /// The new values. The key of each entry is a path.
    set: Vec<Entry>,
}

/// A path that an alternative lists under `remove`.
#[derive(Clone)]
struct RemovedPath {
    path: String,
    span: Span,
}

impl Axis {
    /// Converts the axis to its representation in the plan.
    pub fn plan(&self) -> VaryPlan {
        let values = self.variants.iter().map(Variant::plan).collect();
        VaryPlan { name: self.name.clone(), values }
    }
}

/// Reads the `vary` table and reports structural errors to `out`.
pub fn axes(vocabulary: &Vocabulary, root: &Table, out: &mut Diagnostics) -> Vec<Axis> {
    let Some(node) = root.get(ScenarioKeys::VARY) else { return Vec::new() };
    let Some(table) = node.table() else {
        let message =
            "`vary` must be a table that maps paths to arrays of values, and names to alternatives";
        out.add(Diagnostic::new(node.span, message));
        return Vec::new();
    };
    let mut axes = Vec::new();
    for entry in &table.entries {
        let name = &entry.key;
        let Some(variants) = read_variants(vocabulary, entry, out) else { continue };
        refuse_duplicates(name, &variants, out);
        let mut settings = variants.iter().flat_map(|variant| &variant.set);
        if let Some(seed) = settings.find(|entry| entry.key == ScenarioKeys::SEED) {
            out.refuse(
                seed.key_span,
                "`seed` cannot be varied, because every setting runs with the same seeds",
                "use --seeds instead",
            );
        }
        axes.push(Axis { name: name.clone(), variants });
    }
    axes
}

/// Reads the values or alternatives of one entry of `vary`. Reports an error and returns `None` if
/// the entry cannot be an axis.
fn read_variants(
    vocabulary: &Vocabulary,
    axis: &Entry,
    out: &mut Diagnostics,
) -> Option<Vec<Variant>> {
    let Entry { key: name, key_span, node } = axis;
    match &node.value {
        Toml::List(items) => {
            if items.is_empty() {
                out.add(Diagnostic::new(node.span, "the array of values is empty"));
            }
            let values = items.iter().enumerate();
            Some(values.map(|(index, value)| one_value(name, *key_span, index, value)).collect())
        }
        // TOML reads an unquoted path as nested tables.
        Toml::Table(_) if ScenarioKeys::SPEC.find(vocabulary, name).is_some() => {
            let message =
                format!("`{name}` is a top-level key, so it cannot name a set of alternatives");
            let hint = "quote the whole path: \"link.wan.delay\" = [\"5ms\", \"50ms\"]";
            out.refuse(*key_span, message, hint);
            None
        }
        Toml::Table(alternatives) => {
            if alternatives.entries.is_empty() {
                out.add(Diagnostic::new(node.span, format!("`{name}` has no alternatives")));
            }
            Some(read_alternatives(vocabulary, name, alternatives, out))
        }
        _ => {
            let message = "expected an array of values or a range with a step";
            let hint = "write [\"5ms\", \"50ms\"] or \"5ms..50ms step 5ms\"";
            out.refuse(node.span, message, hint);
            None
        }
    }
}

/// Reads each entry of `table` as an alternative of `axis`, and reports those that are invalid.
fn read_alternatives(
    vocabulary: &Vocabulary,
    axis: &str,
    table: &Table,
    out: &mut Diagnostics,
) -> Vec<Variant> {
    table.entries.iter().filter_map(|entry| alternative(vocabulary, axis, entry, out)).collect()
}

/// Reports the values or alternatives that the axis `name` has more than once.
fn refuse_duplicates(name: &str, variants: &[Variant], out: &mut Diagnostics) {
    let mut known = SortedMap::new();
    for variant in variants {
        // Names of alternatives end up in file and column names, so compare their slugs. Values
        // are compared as written.
        let slug = slug(&variant.name);
        let identity =
            if variant.is_alternative() && !slug.is_empty() { slug } else { variant.pick.clone() };
        if let Some(duplicate) = known.insert(identity, &variant.name) {
            let message = if *duplicate == variant.name {
                format!("`{name}` has the value `{duplicate}` twice")
            } else {
                format!("`{name}` already has an alternative `{duplicate}`")
            };
            out.refuse(variant.span, message, "remove the duplicate");
        }
    }
}

/// Reads the alternatives of each `[[impact.guess]]` entry as one axis, and reports structural
/// errors to `out`.
pub fn guess_axes(vocabulary: &Vocabulary, root: &Table, out: &mut Diagnostics) -> Vec<Axis> {
    let mut axes = Vec::new();
    for guess in ImpactKeys::read(root.inner(ScenarioKeys::IMPACT)).guess {
        let alternatives = guess.alternatives.map(Item::keys).unwrap_or_default();
        if let Some(node) = guess.alternatives
            && alternatives.entries.is_empty()
        {
            let hint = "write alternatives.\"it is old\" = { \"host.press.profile\" = \"nt40\" }";
            out.refuse(node.span, "expected a table with at least one alternative", hint);
        }
        let name = guess.unknown.unwrap_or_default();
        let variants = read_alternatives(vocabulary, name, alternatives, out);
        axes.push(Axis { name: name.into(), variants });
    }
    axes
}

/// Returns a copy of the document to which the alternatives of guesses can be applied. The copy has
/// neither variations nor guesses.
pub fn without_guesses(root: &Table) -> Table {
    let mut base = base(root);
    if let Some(impact) = base.inner_mut(ScenarioKeys::IMPACT) {
        impact.remove(ImpactKeys::GUESS);
    }
    base
}

/// Returns the variant that sets `path` to `node`, the value at `index` in the list of an axis.
fn one_value(path: &str, path_span: Span, index: usize, node: &Item) -> Variant {
    let value = bare_value(node);
    Variant {
        pick: format!("{path}={value}"),
        // A longer value is unusable as the name of a column or chart series.
        name: if value.chars().count() > NAME_MAX { format!("value {}", index + 1) } else { value },
        span: node.span,
        removed: Vec::new(),
        set: vec![Entry { key: path.to_string(), key_span: path_span, node: node.clone() }],
    }
}

/// Reads one named alternative of `axis`. Reports an error and returns `None` if the name is
/// invalid or the value is not a table.
fn alternative(
    vocabulary: &Vocabulary,
    axis: &str,
    entry: &Entry,
    out: &mut Diagnostics,
) -> Option<Variant> {
    let name = entry.key.as_str();
    let span = entry.key_span;
    let node = &entry.node;
    if name.trim() != name || name.is_empty() || name.contains([',', '=', '"', '.']) {
        let message = format!("invalid name `{name}` for an alternative");
        out.refuse(span, message, "the name cannot contain a comma, a quote, a dot or `=`");
        return None;
    }
    let Some(table) = node.table() else {
        let message = format!("expected a table for `{name}`, found {}", node.type_name());
        let hint = "write { \"link.wan.delay\" = \"5ms\", remove = [\"host.old\"] }";
        out.refuse(node.span, message, hint);
        return None;
    };
    let pick = format!("{ALTERNATIVE_PREFIX}{axis}={name}");
    let mut variant =
        Variant { name: name.to_string(), pick, span, removed: Vec::new(), set: Vec::new() };
    for entry in &table.entries {
        if entry.key == REMOVE {
            for item in entry.node.items() {
                match item.text() {
                    Some(path) => variant
                        .removed
                        .push(RemovedPath { path: path.to_string(), span: item.span }),
                    None => {
                        out.add(Diagnostic::new(item.span, "`remove` must be an array of paths"))
                    }
                }
            }
            continue;
        }
        if entry.node.table().is_some() && ScenarioKeys::SPEC.find(vocabulary, &entry.key).is_some()
        {
            let message = format!("this would replace everything below `{}`", entry.key);
            let hint = "quote the whole path: \"host.wins-a.profile\" = \"nt40\"";
            out.refuse(entry.key_span, message, hint);
            continue;
        }
        variant.set.push(entry.clone());
    }
    Some(variant)
}

impl Variant {
    /// Returns `true` if the variant leaves the scenario as it is.
    pub fn is_empty(&self) -> bool {
        self.removed.is_empty() && self.set.is_empty()
    }

    /// Returns the part of this variant that changes the table `let`.
    pub fn definitions(&self) -> Variant {
        let mut part = Variant { removed: Vec::new(), ..self.clone() };
        part.set.retain(|entry| is_within(&entry.key, ScenarioKeys::DEFINITIONS));
        part
    }

    /// Returns the paths that this variant removes before it sets any.
    pub fn removals(&self) -> impl Iterator<Item = &str> {
        self.removed.iter().map(|removed| &*removed.path)
    }

    /// Returns the paths that this variant sets, each with its value as TOML.
    pub fn assignments(&self) -> impl Iterator<Item = (&str, String)> {
        self.set.iter().map(|entry| (&*entry.key, write_value(&entry.node)))
    }

    /// Adjusts a diagnostic so that it shows that this variant caused the problem.
    ///
    /// A diagnostic that already points at one of the variant's paths or values is returned
    /// unchanged. Otherwise, if the variant is a named alternative, a note with its name is added.
    /// If the variant is a plain value, the diagnostic is changed to point at that value.
    pub fn locate(&self, diagnostic: Diagnostic) -> Diagnostic {
        let span = diagnostic.span;
        let is_pointed_at = |Entry { key_span, node, .. }: &Entry| {
            let is_in_value = node.span.source == span.source
                && (node.span.start..node.span.end).contains(&span.start);
            // An unknown key at the end of a path is reported once, not once per value.
            *key_span == span || is_in_value
        };
        if self.set.iter().any(is_pointed_at) {
            return diagnostic;
        }
        if self.is_alternative() {
            return diagnostic
                .note(format!("this error occurs with the alternative `{}`", self.name));
        }
        Diagnostic { span: self.span, ..diagnostic }
    }

    /// Returns `true` for a named alternative, and `false` for a plain value and for `[small]`.
    fn is_alternative(&self) -> bool {
        self.pick.starts_with(ALTERNATIVE_PREFIX)
    }

    /// Returns `true` if the variant sets or removes exactly `path`.
    fn replaces(&self, path: &str) -> bool {
        self.set.iter().any(|entry| entry.key == path)
            || self.removed.iter().any(|removed| removed.path == path)
    }

    /// Converts the variant to its representation in the plan.
    fn plan(&self) -> VaryValue {
        let mut changes = Vec::new();
        for removed in &self.removed {
            changes.push(format!("without {}", removed.path));
        }
        for Entry { key: path, node, .. } in &self.set {
            changes.push(match &node.value {
                // Arrays of tables, such as all steps, are too long to read on one line.
                Toml::List(items) if items.iter().any(|item| item.table().is_some()) => {
                    let noun = if items.len() == 1 { "entry" } else { "entries" };
                    format!("replaces [[{path}]] with {} {noun}", items.len())
                }
                _ => format!("{path} = {}", write_value(node)),
            });
        }
        VaryValue { name: self.name.clone(), pick: self.pick.clone(), changes }
    }
}

/// Returns a copy of `root` with `variant` applied.
///
/// # Errors
///
/// Returns a diagnostic that points at the path if a path is invalid.
pub fn apply(
    vocabulary: &Vocabulary,
    root: &Table,
    variant: &Variant,
) -> Result<Table, Diagnostic> {
    let mut changed = root.clone();
    for RemovedPath { path, span } in &variant.removed {
        take(&mut changed, path, *span)?;
    }
    // What a pattern selects depends on `let`, so that comes first.
    let is_other = |entry: &&Entry| !is_within(&entry.key, ScenarioKeys::DEFINITIONS);
    for Entry { key, key_span, node } in sorted_by_key(&variant.set, is_other) {
        put(vocabulary, &mut changed, key, *key_span, node.clone())?;
    }
    // The gaps are closed last, so that a removal does not renumber items that later paths name.
    remove_gaps(&mut changed);

    // A variant that replaces all faults or steps keeps those that were added on top of the
    // scenario.
    for key in [ScenarioKeys::FAULT, ScenarioKeys::STEP] {
        if !variant.replaces(key) {
            continue;
        }
        for manual in root.items(key).iter().filter(|item| ManualKey::read(item.keys()).manual) {
            let list = changed.or_insert(key, manual.span, Toml::List(Vec::new()));
            list.value = Toml::List([list.items(), std::slice::from_ref(manual)].concat());
        }
    }
    Ok(changed)
}

/// Reads the scenario's `small` table, if any, and reports structural errors to `out`.
pub fn small(vocabulary: &Vocabulary, root: &Table, out: &mut Diagnostics) -> Option<Variant> {
    let entry = root.entries.iter().find(|entry| entry.key == ScenarioKeys::SMALL)?;
    let variant = alternative(vocabulary, ScenarioKeys::SMALL, entry, out)?;
    Some(Variant { pick: SMALL_PICK.to_string(), ..variant })
}

/// Applies `--small` by making the changes that the document's `[small]` table lists.
fn choose_small(vocabulary: &Vocabulary, root: &mut Table, span: Span) -> Result<(), Diagnostic> {
    let Some(variant) = small(vocabulary, root, &mut Diagnostics::default()) else {
        let diagnostic = Diagnostic::new(span, "the scenario does not define a small version");
        return Err(diagnostic.hint("add a [small] table of paths and values"));
    };
    *root = apply(vocabulary, root, &variant)?;
    root.entries.retain(|entry| entry.key != ScenarioKeys::SMALL);
    Ok(())
}

/// Applies an override of the form `--set vary.NAME=ALTERNATIVE`, which fixes the setting `NAME` at
/// one alternative so that it no longer varies. Returns `None` if the override is not of this form.
pub fn choose(
    vocabulary: &Vocabulary,
    root: &mut Table,
    path: &str,
    value: &str,
    span: Span,
) -> Option<Result<(), Diagnostic>> {
    if path == ScenarioKeys::SMALL {
        return Some(choose_small(vocabulary, root, span));
    }
    let axis = path.strip_prefix(ALTERNATIVE_PREFIX)?;
    let vary = root.get(ScenarioKeys::VARY).and_then(Item::table);
    let Some(alternatives) = vary.and_then(|table| table.get(axis)) else {
        let named_axes = vary?.entries.iter().filter(|entry| entry.node.table().is_some());
        let near = nearest(axis, named_axes.map(|entry| entry.key.as_str()))?;
        let diagnostic = Diagnostic::new(span, format!("`vary` has no entry `{axis}`"));
        return Some(Err(diagnostic.suggest(Some(near))));
    };
    // An axis of plain values has no alternatives to choose from.
    alternatives.table()?;
    let mut errors = Diagnostics::default();
    let axes = axes(vocabulary, root, &mut errors);
    if !errors.is_empty() {
        // The entry stays in the document, whose check then reports the errors.
        return Some(Ok(()));
    }
    let chosen_axis = axes.into_iter().find(|known| known.name == axis)?;
    let Some(variant) = chosen_axis.variants.iter().find(|variant| variant.name == value) else {
        return Some(Err(no_alternative(&chosen_axis, value, span)));
    };
    Some(apply(vocabulary, root, variant).map(|changed| {
        *root = changed;
        keep_axes(root, |entry| entry.key != axis);
    }))
}

fn no_alternative(axis: &Axis, value: &str, span: Span) -> Diagnostic {
    let names: Vec<&str> = axis.variants.iter().map(|v| v.name.as_str()).collect();
    let message = format!("`{}` has no alternative `{value}`", axis.name);
    Diagnostic::new(span, message).suggest_among(value, "alternatives", &names)
}

/// Applies `--vary path=v1,v2`, which replaces the file's values, or `--vary NAME=a,b`, which
/// selects some of its alternatives.
///
/// # Errors
///
/// Returns a diagnostic if a named alternative does not exist.
pub fn apply_vary(
    vocabulary: &Vocabulary,
    root: &mut Table,
    name: &str,
    span: Span,
    values: Vec<Item>,
) -> Result<(), Diagnostic> {
    // Structural errors are reported when the file itself is checked.
    let axes = axes(vocabulary, root, &mut Diagnostics::default());
    let mut table = root.inner(ScenarioKeys::VARY).clone();
    if let Some(axis) = axes.iter().find(|axis| axis.name == name)
        && let Some(alternatives) = table.get(name).and_then(Item::table)
    {
        let mut entries = Vec::new();
        for value in &values {
            let wanted = bare_value(value);
            match alternatives.entries.iter().find(|entry| entry.key == wanted) {
                Some(entry) => entries.push(entry.clone()),
                None => return Err(no_alternative(axis, &wanted, value.span)),
            }
        }
        let chosen = Toml::Table(Table { entries });
        table.or_insert(name, span, Toml::List(Vec::new())).value = chosen;
    } else {
        let node = Item { span, value: Toml::List(values) };
        let entry = Entry { key: name.to_string(), key_span: span, node };
        match table.entries.iter_mut().find(|e| e.key == name) {
            Some(old) => *old = entry,
            None => table.entries.push(entry),
        }
    }
    root.or_insert(ScenarioKeys::VARY, span, Toml::Table(Table::default())).value =
        Toml::Table(table);
    Ok(())
}

/// Stops varying `path`, because `--set` has fixed its value.
pub fn pin(root: &mut Table, path: &str) {
    keep_axes(root, |axis| axis.key != path || axis.node.table().is_some());
}

fn keep_axes(root: &mut Table, keep: impl Fn(&Entry) -> bool) {
    if let Some(table) = root.inner_mut(ScenarioKeys::VARY) {
        table.entries.retain(keep);
    }
}

/// Reports an error for each path that the `--set` and `--vary` options specify more than once.
/// Without this check, the later option would silently replace the earlier one.
///
/// `paths` holds the path of each option, first those of `overrides` and then those of `varied`.
pub fn check_options(
    overrides: &[String],
    varied: &[String],
    paths: &[String],
    out: &mut Diagnostics,
) {
    let mut set_options = Vec::new();
    for (index, text) in overrides.iter().enumerate() {
        set_options.extend(PathOption::new(index, text, &paths[index]));
    }
    let mut vary_options = Vec::new();
    for (index, text) in (overrides.len()..).zip(varied) {
        vary_options.extend(PathOption::new(index, text, &paths[index]));
    }
    check_set_options(&set_options, out);
    check_vary_options(&vary_options, &set_options, out);
}

/// A `--set` or `--vary` option.
struct PathOption<'a> {
    /// The whole argument, `path=value`.
    text: &'a str,
    /// The path, or the name of a set of alternatives without the `vary.` before it.
    name: &'a str,
    /// The text after `=`, if there is one.
    value: Option<&'a str>,
    /// The location of the path.
    span: Span,
}

impl<'a> PathOption<'a> {
    /// Describes the option at `index` among all options. Returns `None` if `path` is blank.
    fn new(index: usize, text: &'a str, path: &'a str) -> Option<Self> {
        let path = path.trim();
        if path.is_empty() {
            return None;
        }
        // Source 0 is the scenario file, and each option is a source of its own.
        let source = index as u32 + 1;
        Some(PathOption {
            text,
            name: path.strip_prefix(ALTERNATIVE_PREFIX).unwrap_or(path),
            value: text.split_once('=').map(|(_, value)| value),
            span: span_of(source, 0..text.find('=').unwrap_or(0)),
        })
    }
}

/// Returns the path of the first of `options` whose effect is lost if `path` is set afterwards.
fn first_overwritten<'a>(options: &[PathOption<'a>], path: &str) -> Option<&'a str> {
    options.iter().map(|option| option.name).find(|name| is_within(name, path))
}

fn check_set_options(options: &[PathOption<'_>], out: &mut Diagnostics) {
    for (index, &PathOption { name, value, span, .. }) in options.iter().enumerate() {
        // A removal states that it undoes the earlier options.
        let is_removal = value == Some("");
        if !is_removal && let Some(lost) = first_overwritten(&options[..index], name) {
            let message = if lost == name {
                format!("`{name}` is set twice")
            } else {
                format!("this option overwrites `{lost}`, which an earlier --set changes")
            };
            out.refuse(span, message, "remove one of the --set options");
        }
    }
}

fn check_vary_options(
    options: &[PathOption<'_>],
    set_options: &[PathOption<'_>],
    out: &mut Diagnostics,
) {
    for (index, &PathOption { name, value, span, .. }) in options.iter().enumerate() {
        if let Some(first) = options[..index].iter().find(|earlier| earlier.name == name) {
            let hint = format!("write --vary {},{}", first.text, value.unwrap_or_default());
            out.refuse(span, format!("`{name}` is varied twice"), hint);
        }
        if let Some(lost) = first_overwritten(set_options, name) {
            let message = if lost == name {
                format!("`{name}` is both set and varied")
            } else {
                format!("every value of `{name}` overwrites `{lost}`, which --set changes")
            };
            out.refuse(span, message, "remove either --set or --vary");
        }
    }
}

/// Returns a copy of the document without its `vary` table. Each combination of a sweep is applied
/// to this copy.
pub fn base(root: &Table) -> Table {
    let mut base = root.clone();
    base.entries.retain(|entry| entry.key != ScenarioKeys::VARY);
    base
}

/// Returns the variants of one combination. `choice` holds the index of a variant for each axis.
///
/// # Panics
///
/// Panics if an index in `choice` is out of range.
pub fn chosen<'a>(axes: &'a [Axis], choice: &[usize]) -> Vec<&'a Variant> {
    axes.iter().zip(choice).map(|(axis, &index)| &axis.variants[index]).collect()
}

/// Returns all combinations of variant indices, with the last axis varying fastest. Returns one
/// empty combination if nothing varies.
pub fn combinations(axes: &[Axis]) -> Vec<Vec<usize>> {
    let mut choices = vec![Vec::new()];
    for axis in axes {
        for prefix in std::mem::take(&mut choices) {
            for index in 0..axis.variants.len() {
                choices.push([&prefix[..], &[index]].concat());
            }
        }
    }
    choices
}
