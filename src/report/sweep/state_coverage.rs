//! The state coverage of a sweep, in its terminal summary and on its page.

use super::advice::replay_command;
use crate::document::{Document, Text, row};
use crate::format::{grouped, pluralize};
use crate::limits::Limits;
use crate::sections::coverage::{self, describe_violation};
use crate::style::Paint;
use winstorm_scenario::metrics::studies::sweep::{Row, Sweep};
use winstorm_scenario::metrics::{Coverage, CoverageCell};

/// Appends the state coverage, if the sweep recorded any, and the impossible cells that occurred.
pub(super) fn section(out: &mut Document, sweep: &Sweep, limits: Limits) {
    let recorded = sweep.coverage();
    out.section(&title(sweep));
    coverage::append(out, &recorded, &sweep.catalogue, limits);
    for (description, rerun) in violations(sweep, &recorded) {
        out.item(row![Paint::Bad.text("BUG"), description]);
        out.labelled("rerun", Text::code(rerun));
    }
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
            let is_same =
                |other: CoverageCell| (other.state, other.input) == (cell.state, cell.input);
            let has_cell = |row: &&Row| {
                let own = row.coverage.matrices(&sweep.catalogue);
                own.iter()
                    .any(|other| other.machine == matrix.machine && other.violations().any(is_same))
            };
            // Only a damaged file can hold counts that are in the sum and in no row.
            let Some(row) = sweep.rows.iter().find(has_cell) else { continue };
            let rerun = replay_command(sweep, row.combination as usize, row.seed);
            all.push((describe_violation(&matrix, cell), rerun));
        }
    }
    all
}
