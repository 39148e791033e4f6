//! Command-line overrides: `--set path=value` and `--vary path=value,value`.
//!
//! Overrides modify the document before validation, so an error in one is reported like an error in
//! the file, but points at the override. `--set path=` removes a key.

use super::normalize::Normalizer;
use crate::plugin::list::Plugins;
use crate::source::variation::Edit;
use winstorm_language::diagnose::{Diagnostic, Diagnostics};
use winstorm_language::document::{Span, Table, Toml, override_value, span_of};
use winstorm_language::grammar::Vocabulary;
use winstorm_language::paths::{put, remove_gaps, set, split_assignment, split_path, take};
use winstorm_language::tables::ScenarioKeys;
use winstorm_language::vary::{Variant, apply, apply_vary, base, check_options, choose, pin};

/// The `--set` options of a scenario, and its document before them.
///
/// What a pattern selects depends on the table `let`, so the options are applied again for a variant that
/// changes that table.
#[derive(Clone)]
pub(crate) struct SetOptions {
    /// `None` if there is no option or no `let`.
    before: Option<Table>,
    overrides: Vec<String>,
}

impl SetOptions {
    pub(crate) fn new(before: &Table, overrides: &[String]) -> SetOptions {
        let is_needed = !overrides.is_empty() && before.get(ScenarioKeys::DEFINITIONS).is_some();
        SetOptions { before: is_needed.then(|| before.clone()), overrides: overrides.to_vec() }
    }

    /// Returns `root`, to which the options have been applied, with `variants`.
    ///
    /// # Errors
    ///
    /// Fails if a path of a variant or an option does not exist.
    pub(crate) fn with_variants(
        &self,
        plugins: &Plugins,
        root: &Table,
        variants: &[&Variant],
    ) -> Result<Table, Diagnostic> {
        let apply = |root: Table, variant: &Variant| apply(plugins.vocabulary(), &root, variant);
        let mut definitions = Vec::from_iter(variants.iter().map(|variant| variant.definitions()));
        definitions.retain(|variant| !variant.is_empty());
        let mut root = definitions.iter().try_fold(root.clone(), apply)?;
        if let Some(before) = self.before.as_ref().filter(|_| !definitions.is_empty()) {
            let mut errors = Diagnostics::default();
            let mut again = before.clone();
            apply_each(plugins, &mut again, &root, &self.overrides, &[], &mut errors);
            if let Some(&error) = errors.sorted().first() {
                return Err(error.clone());
            }
            root = base(&again);
        }
        variants.iter().copied().try_fold(root, apply)
    }
}

/// Applies the `--set` and `--vary` options to a normalized document, and normalizes the result.
pub(crate) fn apply_options(
    plugins: &Plugins,
    root: &mut Table,
    overrides: &[String],
    varied: &[String],
    out: &mut Diagnostics,
) {
    // A trial finds the last values of `let`, on which an earlier pattern may depend.
    let mut trial = Table::default();
    if root.get(ScenarioKeys::DEFINITIONS).is_some() {
        trial = root.clone();
        apply_each(plugins, &mut trial, &Table::default(), overrides, &[], &mut out.emptied());
    }
    apply_each(plugins, root, &trial, overrides, varied, out);
}

/// Like [`apply_options`], with the table `let` of the document `sized`, if that has one.
fn apply_each(
    plugins: &Plugins,
    root: &mut Table,
    sized: &Table,
    overrides: &[String],
    varied: &[String],
    out: &mut Diagnostics,
) {
    let resize = |root: &mut Table| {
        if let Some(own) = sized.get(ScenarioKeys::DEFINITIONS) {
            *root.or_insert(ScenarioKeys::DEFINITIONS, own.span, own.value.clone()) = own.clone();
        }
    };
    resize(root);
    let mut paths = Vec::new();
    for (n, text) in (1..).zip(overrides.iter().chain(varied)) {
        let path = text.split_once('=').map_or("", |(path, _)| path);
        let applied = if n as usize <= overrides.len() {
            let applied = apply_override(plugins.vocabulary(), root, n, text);
            pin(root, path);
            applied
        } else {
            vary_override(plugins.vocabulary(), root, n, text)
        };
        applied.unwrap_or_else(|error| out.add(error));
        resize(root);
        Normalizer { plugins, out }.document(root);
        paths.push(path.to_string());
    }
    check_options(overrides, varied, &paths, out);
}

/// Applies `edits` to a normalized document, and normalizes the result.
///
/// # Errors
///
/// Fails if a path does not exist. Other errors are added to `out`.
pub(crate) fn apply_edits(
    plugins: &Plugins,
    root: &mut Table,
    edits: &[Edit],
    out: &mut Diagnostics,
) -> Result<(), Diagnostic> {
    // An edit is written nowhere, so its errors have no location.
    let span = Span::default();
    let append = |root: &mut Table, key, entry: &str| {
        let list = root.or_insert(key, span, Toml::List(Vec::new()));
        list.value = Toml::List([list.items(), &[override_value(0, 0, entry)]].concat());
    };
    for edit in edits {
        match edit {
            Edit::Set { path, value } => {
                put(plugins.vocabulary(), root, path, span, override_value(0, 0, value))?;
            }
            Edit::Remove { path } => take(root, path, span)?,
            Edit::AddFault { entry } => append(root, ScenarioKeys::FAULT, entry),
            Edit::AddStep { entry } => append(root, ScenarioKeys::STEP, entry),
        }
    }
    remove_gaps(root);
    Normalizer { plugins, out }.document(root);
    Ok(())
}

/// Applies the `path=value` override number `n`, counted from 1.
///
/// # Errors
///
/// Fails if `text` has no `=`, or if its path or alternative does not exist.
fn apply_override(
    vocabulary: &Vocabulary,
    root: &mut Table,
    n: u32,
    text: &str,
) -> Result<(), Diagnostic> {
    let whole = span_of(n, 0..text.len());
    let (path, value) = split_assignment(text, whole)?;
    let node = override_value(n, path.len() + 1, value);
    choose(vocabulary, root, path, value, whole).unwrap_or_else(|| match value {
        "" => take(root, path, whole).map(|()| remove_gaps(root)),
        _ => set(vocabulary, root, &split_path(n, path), node),
    })
}

/// Applies a `--vary` argument of the form `path=v1,v2`. The given values replace any values that
/// the file lists for that path. `n` is the argument's number among the overrides.
///
/// # Errors
///
/// Fails if the path or a value is missing, or if the variation cannot be applied.
fn vary_override(
    vocabulary: &Vocabulary,
    root: &mut Table,
    n: u32,
    text: &str,
) -> Result<(), Diagnostic> {
    let whole = span_of(n, 0..text.len());
    let parts =
        text.split_once('=').filter(|(path, values)| !path.is_empty() && !values.is_empty());
    let Some((path, values)) = parts else {
        let diagnostic = Diagnostic::new(whole, "`--vary` needs a path and values");
        return Err(diagnostic.hint("write path=value,value, such as link.wan.delay=5ms,50ms"));
    };
    let mut nodes = Vec::new();
    for range in split_values(values) {
        let offset = path.len() + 1 + range.start;
        let value = &values[range];
        if value.trim().is_empty() {
            let diagnostic =
                Diagnostic::new(span_of(n, offset..offset + value.len()), "this value is empty");
            return Err(diagnostic.hint("remove the extra comma"));
        }
        nodes.push(override_value(n, offset, value));
    }
    apply_vary(vocabulary, root, path, span_of(n, 0..path.len()), nodes)
}

/// Returns the byte ranges of the values in a list, split at commas outside quotes and brackets.
fn split_values(text: &str) -> Vec<std::ops::Range<usize>> {
    let mut ranges = Vec::new();
    let mut start = 0;
    let mut depth = 0usize;
    let mut quoted = false;
    for (i, c) in text.char_indices() {
        match c {
            '"' => quoted = !quoted,
            '[' | '{' if !quoted => depth += 1,
            ']' | '}' if !quoted => depth = depth.saturating_sub(1),
            ',' if !quoted && depth == 0 => {
                ranges.push(start..i);
                start = i + 1;
            }
            _ => {}
        }
    }
    ranges.push(start..text.len());
    ranges
}
