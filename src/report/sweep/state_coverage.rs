//! The state coverage of a sweep, in its terminal summary and on its page.

use super::advice::replay_command;
use crate::coverage::{PAGE, coverage_summary, coverage_text, describe_violation};
use crate::format::{grouped, pluralize};
use crate::html::Html;
use crate::summary::{Paint, Style, heading};
use winstorm_base::text::hanging;
use winstorm_scenario::metrics::sweep::{Row, Sweep};
use winstorm_scenario::metrics::{Coverage, CoverageCell};

/// Appends the summary lines, or the matrices if `verbose` is `true`, and then the impossible cells
/// that occurred. Appends nothing if the sweep recorded no coverage.
pub(super) fn text(out: &mut String, sweep: &Sweep, verbose: bool, style: Style) {
    let coverage = sweep.coverage();
    if coverage.is_empty() {
        return;
    }
    heading(out, &title(sweep), style);
    if verbose {
        *out += &coverage_text(&coverage, &sweep.catalogue, style);
    } else {
        for line in coverage_summary(&coverage, &sweep.catalogue) {
            *out += &format!("  {}\n", hanging(&line, 4, style.width));
        }
    }
    for (description, rerun) in violations(sweep, &coverage) {
        let (mark, text) = (style.paint(Paint::Bad, "BUG"), hanging(&description, 7, style.width));
        *out += &format!("  {mark}  {text}\n  rerun  {rerun}\n");
    }
}

/// Appends the summary lines, the impossible cells that occurred and a link to the matrices.
pub(super) fn section(page: &mut Html, sweep: &Sweep) {
    let coverage = sweep.coverage();
    let lines = coverage_summary(&coverage, &sweep.catalogue);
    if lines.is_empty() {
        return;
    }
    page.heading("State coverage");
    for (description, rerun) in violations(sweep, &coverage) {
        page.paragraph("fail", &description);
        page.lines(&rerun);
    }
    page.lines(&lines.join("\n"));
    page.markup(&format!("<p><a href=\"{PAGE}\">{PAGE}</a> shows the {}.</p>", title(sweep)));
}

/// Says how many runs the coverage comes from, because merged folders need not all have it.
pub(super) fn title(sweep: &Sweep) -> String {
    let all = sweep.rows.len() as u64;
    match sweep.rows.iter().filter(|row| !row.coverage.is_empty()).count() as u64 {
        recorded if recorded == all => format!("state coverage of {}", pluralize(all, "run")),
        recorded => format!("state coverage of {} of {}", grouped(recorded), pluralize(all, "run")),
    }
}

/// Describes each impossible cell that occurred, with the command that repeats its first run.
fn violations(sweep: &Sweep, coverage: &Coverage) -> Vec<(String, String)> {
    let mut all = Vec::new();
    for matrix in coverage.matrices(&sweep.catalogue) {
        for cell in matrix.violations() {
            let is_same = |it: CoverageCell| (it.state, it.input) == (cell.state, cell.input);
            let has_cell = |row: &&Row| {
                let own = row.coverage.matrices(&sweep.catalogue);
                own.iter().any(|it| it.machine == matrix.machine && it.violations().any(is_same))
            };
            // Only a damaged file can hold counts that are in the sum and in no row.
            let Some(row) = sweep.rows.iter().find(has_cell) else { continue };
            let rerun = replay_command(sweep, row.combination as usize, row.seed);
            all.push((describe_violation(&matrix, cell), rerun));
        }
    }
    all
}
