//! Limits on how much a report lists.
//!
//! The short summary uses the most generous limits with which it fits in [`LINES_MAX`] lines.
//! Warnings are never cut, nor are the names of the expectations that did not pass. Every list that is
//! cut says how many items it omits.

use crate::document::Document;
use crate::style::Style;

/// The number of lines that the short summary aims not to exceed.
const LINES_MAX: usize = 30;

/// The maximum number of items in each section of a summary.
#[derive(Copy, Clone)]
pub(super) struct Limits {
    /// Whether this is the full summary or a page.
    pub verbose: bool,
    /// Whether this is a page, which can fold what would be too long for a terminal.
    pub is_page: bool,
    /// Passing expectations. If there are more, they are only counted.
    pub passed: usize,
    /// Failed or inconclusive expectations of a run, or kinds of failure in a sweep, that have their details.
    /// The others are only named.
    pub failures: usize,
    pub faults: usize,
    pub steps: usize,
    pub metrics: usize,
    /// The settings of a sweep.
    pub settings: usize,
    /// The findings of an impact analysis, for each setting.
    pub findings: usize,
}

/// The limits of an HTML page. The other output files have what exceeds them.
pub(super) const PAGE: Limits = Limits {
    is_page: true,
    faults: 500,
    steps: 500,
    metrics: usize::MAX,
    settings: usize::MAX,
    findings: 300,
    ..VERBOSE
};

const VERBOSE: Limits = Limits {
    verbose: true,
    is_page: false,
    passed: usize::MAX,
    failures: usize::MAX,
    faults: 12,
    steps: 16,
    metrics: 24,
    settings: 24,
    findings: 10,
};

/// The limits of the short summary, from the most to the least generous.
const SHORT: [Limits; 11] = [
    // passed, failures, faults, steps, metrics, settings, findings
    short([5, 12, 6, 8, 12, 16, 8]),
    short([0, 12, 6, 8, 12, 16, 8]),
    short([0, 12, 4, 6, 10, 16, 5]),
    short([0, 12, 4, 4, 9, 16, 3]),
    short([0, 12, 3, 2, 6, 16, 1]),
    short([0, 6, 2, 1, 4, 12, 0]),
    short([0, 4, 2, 0, 4, 12, 0]),
    short([0, 2, 1, 0, 4, 12, 0]),
    short([0, 1, 1, 0, 4, 12, 0]),
    short([0, 1, 1, 0, 3, 9, 0]),
    short([0, 1, 1, 0, 2, 5, 0]),
];

const fn short(limits: [usize; 7]) -> Limits {
    let [passed, failures, faults, steps, metrics, settings, findings] = limits;
    Limits {
        verbose: false,
        is_page: false,
        passed,
        failures,
        faults,
        steps,
        metrics,
        settings,
        findings,
    }
}

/// Returns the limits of the full summary, or the most generous ones of the short summary.
pub(super) fn generous(verbose: bool) -> Limits {
    if verbose { VERBOSE } else { SHORT[0] }
}

/// Returns the full summary if `verbose` is set. Otherwise, returns the first short summary that
/// fits, or the shortest if none does.
pub(super) fn fit(verbose: bool, style: Style, build: impl Fn(Limits) -> Document) -> Document {
    if verbose {
        return build(VERBOSE);
    }
    let [longer @ .., shortest] = SHORT;
    let fits = |document: &Document| document.terminal(style).lines().count() <= LINES_MAX;
    longer.into_iter().map(&build).find(fits).unwrap_or_else(|| build(shortest))
}

/// Returns how many of `count` one-line items to show. A single item over `limit` is shown, because
/// the note that it was omitted would take a line too.
pub(super) fn lines_shown(count: usize, limit: usize) -> usize {
    if count.saturating_sub(limit) <= 1 { count } else { limit }
}

/// Returns the `limit` items with the lowest `priority`, in their original order.
pub(super) fn select<T: Copy, K: Ord>(
    items: &[T],
    limit: usize,
    priority: impl Fn(T) -> K,
) -> Vec<T> {
    let mut kept = winstorm_base::sorted_by_key(0..items.len(), |&index| priority(items[index]));
    kept.truncate(limit);
    kept.sort_unstable();
    kept.into_iter().map(|index| items[index]).collect()
}
