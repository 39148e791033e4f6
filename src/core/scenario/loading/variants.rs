//! Checks that every variant of a scenario is as valid as the file itself: each value and
//! alternative of `vary`, each combination of them, the small size, and both sides of a reproduced
//! failure.

use super::overrides::SetOptions;
use super::templates::Expanded;
use crate::lower::ReadFile;
use crate::plugin::list::Plugins;
use std::cell::LazyCell;
use winstorm_language::check::check_scenario;
use winstorm_language::diagnose::{Diagnostic, Diagnostics};
use winstorm_language::document::{Item, Span, Table, override_value};
use winstorm_language::paths::{put, split_assignment};
use winstorm_language::tables::{ManualKey, ScenarioKeys};
use winstorm_language::vary::{
    Axis, Variant, apply, axes, base, chosen, combinations, guess_axes, small, without_guesses,
};
use winstorm_language::vary_ranges::VALUES_MAX;
use winstorm_language::{Keys, Spanned};

/// The maximum number of combinations of varied values. Each combination is checked as a whole
/// scenario.
const COMBINATIONS_MAX: usize = 1000;
/// The maximum number of alternatives of all guesses together. Each is checked as a whole scenario,
/// and costs one more run.
const GUESS_ALTERNATIVES_MAX: usize = 64;
/// The number of hosts above which loading a scenario takes seconds.
///
/// To save time, the variants of a larger scenario are validated against its scaled-down version,
/// if it defines one. A variant is loaded at full size only when it is run.
const LARGE_HOST_COUNT: usize = 100_000;

/// Checks modified copies of a scenario, and reports the errors that the modifications introduce.
pub(crate) struct VariantChecker<'a> {
    pub plugins: &'a Plugins,
    /// The location at which errors about the whole file are reported.
    pub start: Span,
    pub read_file: &'a ReadFile<'a>,
    pub options: &'a SetOptions,
    /// An empty collection of diagnostics for the scenario's sources.
    pub no_errors: Diagnostics,
}

impl VariantChecker<'_> {
    /// Checks the `vary` table of a scenario with `hosts` hosts.
    pub(crate) fn check_vary(&self, root: &Table, hosts: usize, out: &mut Diagnostics) {
        let vocabulary = self.plugins.vocabulary();
        let axes = axes(vocabulary, root, &mut out.emptied());
        if axes.is_empty() {
            return;
        }
        let small = if hosts > LARGE_HOST_COUNT {
            small(vocabulary, root, &mut out.emptied())
        } else {
            None
        };
        let small = small.and_then(|small| apply(vocabulary, root, &small).ok());
        let base = base(small.as_ref().unwrap_or(root));

        let before = out.len();
        let mut all = axes.iter().flat_map(|axis| &axis.variants);
        self.check_each(&base, all.by_ref().take(VALUES_MAX), out);
        if let Some(beyond) = all.next() {
            let message = format!("a sweep can have at most {VALUES_MAX} values");
            out.add(Diagnostic::new(beyond.span, message));
        }
        if out.len() > before || axes.len() < 2 {
            return;
        }

        let count = axes.iter().fold(1usize, |n, axis| n.saturating_mul(axis.variants.len()));
        if count > COMBINATIONS_MAX {
            let message = format!(
                "these values have {count} combinations, but a sweep can have at most \
                 {COMBINATIONS_MAX}"
            );
            out.refuse(
                root.key_span(ScenarioKeys::VARY).unwrap_or(self.start),
                message,
                "vary fewer settings at once",
            );
            return;
        }
        self.check_combinations(&base, &axes, out);
    }

    /// Reports the errors that only combinations have, each at its value of the last axis.
    fn check_combinations(&self, base: &Table, axes: &[Axis], out: &mut Diagnostics) {
        let new_errors = self.errors_added_to(base);
        let last = axes.len() - 1;
        for choice in combinations(axes) {
            let others = axes.iter().zip(&choice[..last]);
            let picks = others.map(|(axis, &i)| format!("{} {}", axis.name, axis.variants[i].name));
            let with = format!(
                "this error occurs in combination with {}",
                picks.collect::<Vec<_>>().join(", ")
            );
            let span = axes[last].variants[choice[last]].span;
            match self.options.with_variants(self.plugins, base, &chosen(axes, &choice)) {
                Ok(changed) => {
                    for error in new_errors(&changed) {
                        out.add(Diagnostic { span, ..error }.note(&with));
                    }
                }
                Err(error) => out.add(error.note(&with)),
            }
        }
    }

    /// Checks each alternative of each guess.
    pub(crate) fn check_guesses(&self, root: &Table, out: &mut Diagnostics) {
        let axes = guess_axes(self.plugins.vocabulary(), root, &mut out.emptied());
        let all = Vec::from_iter(axes.iter().flat_map(|axis| &axis.variants));
        if let Some(beyond) = all.get(GUESS_ALTERNATIVES_MAX) {
            let message = format!("guesses can have at most {GUESS_ALTERNATIVES_MAX} alternatives");
            out.refuse(beyond.span, message, "let one alternative change several hosts");
        } else if !all.is_empty() {
            self.check_each(&without_guesses(root), all.into_iter(), out);
        }
    }

    /// Checks that the scaled-down version of a scenario is valid, if the scenario defines one.
    pub(crate) fn check_small(&self, root: &Table, out: &mut Diagnostics) {
        let variant = small(self.plugins.vocabulary(), root, out);
        self.check_each(root, variant.iter(), out);
    }

    /// Checks that the `cure` and `harm` overrides in a scenario's `kb` table cause no errors.
    ///
    /// A scenario with a `kb` table has one part that reproduces a documented failure and one part
    /// that does not. `cure` removes the failure from the first part, and `harm` introduces it into
    /// the second. Each override should make an expectation fail, which is not checked here.
    pub(crate) fn check_kb(&self, root: &Table, out: &mut Diagnostics) {
        let Some(kb) = ScenarioKeys::read(root).kb else { return };
        for Spanned { name: key, entry, .. } in [kb.cure, kb.harm] {
            let Some(entry) = entry else { continue };
            let list = &entry.node;
            if list.items().is_empty() {
                let hint = "write [\"host.wins.profile=nt40-sp5\"]";
                out.refuse(list.span, format!("`{key}` is empty"), hint);
            }

            let mut base = base(root);
            base.entries.retain(|entry| entry.key != ScenarioKeys::KB);
            let mut changed = base.clone();
            let before = out.len();
            for item in list.items() {
                let Some(text) = item.text() else { continue };
                let span = item.span;
                let done = split_assignment(text, span).and_then(|(path, value)| {
                    let node = Item { span, ..override_value(0, 0, value) };
                    put(self.plugins.vocabulary(), &mut changed, path, span, node)
                });
                if let Err(error) = done {
                    out.add(error);
                }
            }
            if out.len() == before {
                let new_errors = self.errors_added_to(&base);
                for error in new_errors(&changed) {
                    out.add(Diagnostic { span: list.span, ..error });
                }
            }
        }
    }

    /// Applies each of `all` to `root` in turn, and reports the resulting errors. If a varied path
    /// itself is invalid, the error is reported once rather than once per value.
    fn check_each<'v>(
        &self,
        root: &Table,
        all: impl Iterator<Item = &'v Variant>,
        out: &mut Diagnostics,
    ) {
        let new_errors = self.errors_added_to(root);
        for variant in all.filter(|variant| !variant.is_empty()) {
            match self.options.with_variants(self.plugins, root, &[variant]) {
                Ok(changed) => {
                    for error in new_errors(&changed) {
                        out.add(variant.locate(error));
                    }
                }
                Err(error) => out.add(error),
            }
        }
    }

    /// Returns a function that lists the errors that a modified document has and `base` does not.
    fn errors_added_to(&self, base: &Table) -> impl Fn(&Table) -> Vec<Diagnostic> {
        // Most variants have no errors, and then `base` need not be loaded.
        let known = LazyCell::new(move || self.errors(base));
        move |changed| {
            self.errors(changed).into_iter().filter(|error| !known.contains(error)).collect()
        }
    }

    fn errors(&self, root: &Table) -> Vec<Diagnostic> {
        let mut found = self.no_errors.clone();
        if let Some(expanded) = Expanded::of(self.plugins, root, &mut found) {
            check_scenario(self.plugins.vocabulary(), &expanded.root, self.start, &mut found);
            expanded.plan(self.plugins, Vec::new(), &mut found, self.read_file);
            found.retain(|error| !is_in_manual_entry(root, error.span));
        }
        found.sorted().into_iter().cloned().collect()
    }
}

/// Returns whether `span` is in a fault or step that is marked as `manual`. Such an entry may use a
/// time or a host that a variant does not have.
fn is_in_manual_entry(root: &Table, span: Span) -> bool {
    for action in root.items(ScenarioKeys::FAULT).iter().chain(root.items(ScenarioKeys::STEP)) {
        for entry in &action.keys().entries {
            let written = entry.key_span.start..entry.node.span.end;
            if entry.key_span.source == span.source
                && written.contains(&span.start)
                && ManualKey::read(action.keys()).manual
            {
                return true;
            }
        }
    }
    false
}
