//! Checks that every variant of a scenario is as valid as the file itself: each value and
//! alternative of `vary`, each combination of them, the small size, and both sides of a reproduced
//! failure.

use super::cascading_errors::plan_of;
use super::check::check_scenario;
use super::diagnose::{Diagnostic, Diagnostics};
use super::document::{Item, Span, Table, override_value};
use super::lower::ReadFile;
use super::paths::{put, split_assignment};
use super::vary::{Variant, apply, axes, base, combinations, combined, small};
use crate::plugins::Plugins;
use std::cell::OnceCell;

/// The maximum number of varied values in one file. Each value is checked as a whole scenario.
const VALUES_MAX: usize = 1000;
/// The maximum number of combinations of varied values. Each combination is checked as a whole
/// scenario.
const COMBINATIONS_MAX: usize = 1000;
/// The number of hosts above which loading a scenario takes seconds.
///
/// To save time, the variants of a larger scenario are validated against its scaled-down version,
/// if it defines one. A variant is loaded at full size only when it is run.
const LARGE_HOST_COUNT: usize = 100_000;

/// Checks the `vary` table of a file with `hosts` hosts. `out` already contains the diagnostics of
/// the file itself.
pub(crate) fn check_vary(
    plugins: &Plugins,
    root: &Table,
    hosts: usize,
    start: Span,
    out: &mut Diagnostics,
    read_file: &ReadFile<'_>,
) {
    let axes = axes(plugins.vocabulary(), root, &mut out.emptied());
    if axes.is_empty() {
        return;
    }
    let small =
        small(plugins.vocabulary(), root, &mut out.emptied()).filter(|_| hosts > LARGE_HOST_COUNT);
    let base = base(
        &small
            .and_then(|small| apply(plugins.vocabulary(), root, &small).ok())
            .unwrap_or_else(|| root.clone()),
    );
    let check = VariantChecker::new(plugins, &base, start, out, read_file);
    let before = out.len();
    let mut all = axes.iter().flat_map(|axis| &axis.variants);
    all.by_ref().take(VALUES_MAX).for_each(|variant| check.check_variant(&base, variant, out));
    if let Some(beyond) = all.next() {
        out.add(Diagnostic::new(beyond.span, format!("a sweep takes {VALUES_MAX} values at most")));
    }
    if out.len() > before || axes.len() < 2 {
        return;
    }
    let count = axes.iter().fold(1usize, |n, axis| n.saturating_mul(axis.variants.len()));
    if count > COMBINATIONS_MAX {
        let span = root.entries.iter().find(|e| e.key == "vary").map_or(start, |e| e.key_span);
        let message =
            format!("these values have {count} combinations, and a sweep takes {COMBINATIONS_MAX}");
        out.refuse(span, message, "vary fewer at once");
        return;
    }
    for choice in combinations(&axes) {
        let Some((last, others)) = choice.split_last() else { continue };
        let Some(axis) = axes.last() else { continue };
        let picks =
            axes.iter().zip(others).map(|(a, &i)| format!("{} {}", a.name, a.variants[i].name));
        let with = format!("together with {}", picks.collect::<Vec<_>>().join(", "));
        let span = axis.variants[*last].span;
        match combined(plugins.vocabulary(), &base, &axes, &choice) {
            Ok(changed) => {
                for diagnostic in check.new_diagnostics(&changed) {
                    out.add(Diagnostic { span, ..diagnostic }.note(with.clone()));
                }
            }
            Err(diagnostic) => out.add(diagnostic.note(with)),
        }
    }
}

/// Checks that the scaled-down version of a scenario is valid, if the scenario defines one. `out`
/// already contains the diagnostics of the file itself.
pub(crate) fn check_small(
    plugins: &Plugins,
    root: &Table,
    start: Span,
    out: &mut Diagnostics,
    read_file: &ReadFile<'_>,
) {
    let Some(variant) = small(plugins.vocabulary(), root, out) else { return };
    VariantChecker::new(plugins, root, start, out, read_file).check_variant(root, &variant, out);
}

/// Checks that the `cure` and `harm` overrides in a scenario's `kb` table can be applied without
/// causing new diagnostics. `out` must already contain the diagnostics of the unmodified scenario.
///
/// A scenario with a `kb` table has one part that reproduces a documented failure and one part that
/// does not. `cure` removes the failure from the first part, and `harm` introduces it into the
/// second. Each override should make an expectation fail, but this function does not check that.
pub(crate) fn check_kb(
    plugins: &Plugins,
    root: &Table,
    start: Span,
    out: &mut Diagnostics,
    read_file: &ReadFile<'_>,
) {
    for key in ["cure", "harm"] {
        let Some(list) = root.inner("kb").get(key) else { continue };
        if list.items().is_empty() {
            let hint = "write [\"host.wins.profile=nt40-sp5\"]";
            out.refuse(list.span, format!("`{key}` sets nothing"), hint);
        }
        let mut changed = base(root);
        changed.entries.retain(|entry| entry.key != "kb");
        let (check, before) =
            (VariantChecker::new(plugins, &changed, start, out, read_file), out.len());
        for (text, span) in list.items().iter().filter_map(|item| Some((item.text()?, item.span))) {
            let done = split_assignment(text, span).and_then(|(path, value)| {
                put(
                    plugins.vocabulary(),
                    &mut changed,
                    path,
                    span,
                    Item { span, ..override_value(0, 0, value) },
                )
            });
            done.unwrap_or_else(|diagnostic| out.add(diagnostic));
        }
        let found = if out.len() == before { check.new_diagnostics(&changed) } else { Vec::new() };
        found
            .into_iter()
            .for_each(|diagnostic| out.add(Diagnostic { span: list.span, ..diagnostic }));
    }
}

/// The state needed to check a modified document.
struct VariantChecker<'a> {
    plugins: &'a Plugins,
    start: Span,
    root: Table,
    empty_diagnostics: Diagnostics,
    /// The diagnostics of the unmodified file. They are computed lazily, the first time that a
    /// variant produces a diagnostic.
    known: OnceCell<Diagnostics>,
    read_file: &'a ReadFile<'a>,
}

impl<'a> VariantChecker<'a> {
    fn new(
        plugins: &'a Plugins,
        root: &Table,
        start: Span,
        out: &Diagnostics,
        read_file: &'a ReadFile<'a>,
    ) -> VariantChecker<'a> {
        VariantChecker {
            plugins,
            start,
            root: root.clone(),
            empty_diagnostics: out.emptied(),
            known: OnceCell::new(),
            read_file,
        }
    }

    /// Applies `variant` to the document `root` and reports the resulting errors. If the varied
    /// path itself is invalid, the error is reported once rather than once per value.
    fn check_variant(&self, root: &Table, variant: &Variant, out: &mut Diagnostics) {
        match apply(self.plugins.vocabulary(), root, variant)
            .map(|changed| self.new_diagnostics(&changed))
        {
            Ok(all) => all.into_iter().for_each(|diagnostic| out.add(variant.locate(diagnostic))),
            Err(diagnostic) => out.add(diagnostic),
        }
    }

    fn diagnostics(&self, root: &Table) -> Diagnostics {
        let mut found = self.empty_diagnostics.emptied();
        check_scenario(self.plugins.vocabulary(), root, self.start, &mut found);
        plan_of(self.plugins, root, Vec::new(), &mut found, self.read_file);
        found
    }

    /// Returns the diagnostics of `root` that the unmodified file does not have.
    fn new_diagnostics(&self, root: &Table) -> Vec<Diagnostic> {
        let found = self.diagnostics(root);
        if found.is_empty() {
            return Vec::new();
        }
        let known = self.known.get_or_init(|| self.diagnostics(&self.root)).sorted();
        found.sorted().into_iter().filter(|m| !known.contains(m)).cloned().collect()
    }
}
