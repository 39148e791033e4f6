//! Reports on state coverage: summary lines, matrices, output files and JSON.
//!
//! A matrix has a row for each input and a column for each state. State machines that received no
//! input are left out. Every function takes the catalogue that declares the state machines.

use crate::document::{Document, Text, TextKind, row};
use crate::files::csv::csv_text;
use crate::format::{pluralize, unique_in_order};
use crate::limits::Limits;
use crate::style::Paint;
use serde_json::{Value, json};
use winstorm_scenario::metrics::{Catalogue, Coverage, CoverageCell, CoverageMatrix};

/// The name of the page that shows the matrices.
const PAGE: &str = "coverage.html";

const LEGEND: &str = "A number counts how often a message or timer (row) occurred in a state (column). \
                      `.` never occurred, `x` is impossible, and `!` marks an impossible cell that \
                      occurred, which is a bug.";

/// Returns one line for each state machine, such as `WINS server: 31 of 44 possible cells`. The line
/// also says if an impossible cell occurred.
pub fn coverage_summary(coverage: &Coverage, catalogue: &Catalogue) -> Vec<String> {
    coverage.matrices(catalogue).iter().map(summary_line).collect()
}

/// Appends the summary lines to a report, or the matrices to a full summary.
/// A page gets the lines and a link.
pub(crate) fn append(
    out: &mut Document,
    coverage: &Coverage,
    catalogue: &Catalogue,
    limits: Limits,
) {
    let matrices = coverage.matrices(catalogue);
    if matrices.is_empty() {
        return;
    }
    if limits.verbose && !limits.is_page {
        out.paragraph(Paint::Dim.text(LEGEND));
        for matrix in &matrices {
            matrix_section(out, matrix, &[]);
        }
        out.gap();
        return;
    }
    for matrix in &matrices {
        out.paragraph(summary_line(matrix));
    }
    if limits.is_page {
        out.labelled("matrices", Text::of_kind(TextKind::File, PAGE));
    }
}

/// Returns one sentence for each cell that occurred although it is declared impossible.
pub fn coverage_violations(coverage: &Coverage, catalogue: &Catalogue) -> Vec<String> {
    let matrices = coverage.matrices(catalogue);
    let all =
        matrices.iter().flat_map(|matrix| matrix.violations().map(move |cell| (matrix, cell)));
    all.map(|(matrix, cell)| describe_violation(matrix, cell)).collect()
}

/// Renders `coverage.csv` and `coverage.html` as (relative name, contents). Returns no files if
/// nothing was recorded. `facts` is a line for the page that describes what was run.
pub fn coverage_files(
    coverage: &Coverage,
    catalogue: &Catalogue,
    facts: &str,
) -> Vec<(String, Vec<u8>)> {
    let matrices = coverage.matrices(catalogue);
    if matrices.is_empty() {
        return Vec::new();
    }
    let mut rows =
        vec![["machine", "state", "input", "count", "status", "reason"].map(String::from)];
    let mut page = Document::without_verdict("State coverage", vec![facts.into()]);
    page.paragraph(LEGEND);
    for violation in coverage_violations(coverage, catalogue) {
        page.paragraph(Paint::Bad.text(violation));
    }
    for matrix in &matrices {
        for cell in matrix.cells() {
            let (count, reason) = (cell.count.to_string(), cell.impossible.unwrap_or_default());
            let name = matrix.machine.name;
            rows.push(
                [name, cell.state, cell.input, &count, status(cell), reason].map(String::from),
            );
        }
        let reasons = unique_in_order(matrix.cells().filter_map(|cell| cell.impossible));
        matrix_section(&mut page, matrix, &reasons);
    }
    let csv = csv_text(|table| rows.iter().try_for_each(|cells| table.text_row(cells)));
    vec![("coverage.csv".into(), csv.into_bytes()), (PAGE.into(), page.html().into_bytes())]
}

/// Returns a JSON list with an object for each state machine.
///
/// An object has the `machine`'s name, the numbers of `possible` and `covered` cells, the number of
/// impossible cells that occurred (`violations`), and all `cells`. A cell has a `state`, an `input`,
/// a `count` and, if it is `impossible`, the reason.
pub fn coverage_json(coverage: &Coverage, catalogue: &Catalogue) -> Value {
    let object = |matrix: &CoverageMatrix<'_>| {
        json!({
            "machine": matrix.machine.name,
            "possible": matrix.possible(),
            "covered": matrix.covered(),
            "violations": matrix.violations().count(),
            "cells": Vec::from_iter(matrix.cells()),
        })
    };
    coverage.matrices(catalogue).iter().map(object).collect()
}

pub(crate) fn describe_violation(matrix: &CoverageMatrix<'_>, cell: CoverageCell) -> String {
    format!(
        "{}: \"{}\" occurred {} in the state \"{}\", although that is declared impossible. {}",
        matrix.machine.name,
        cell.input,
        pluralize(cell.count, "time"),
        cell.state,
        cell.impossible.unwrap_or_default()
    )
}

fn summary_line(matrix: &CoverageMatrix<'_>) -> String {
    format!("{}: {}", matrix.machine.name, covered_share(matrix))
}

fn covered_share(matrix: &CoverageMatrix<'_>) -> String {
    let share = format!("{} of {} possible cells", matrix.covered(), matrix.possible());
    match matrix.violations().count() as u64 {
        0 => share,
        count => format!("{share}; BUG: {} occurred", pluralize(count, "impossible cell")),
    }
}

fn status(cell: CoverageCell) -> &'static str {
    match (cell.impossible, cell.count) {
        (None, 0) => "missed",
        (None, _) => "covered",
        (Some(_), 0) => "impossible",
        (Some(_), _) => "violated",
    }
}

/// Formats a count in at most four characters, rounding down.
fn abbreviated(count: u64) -> String {
    match count {
        0..10_000 => count.to_string(),
        10_000..1_000_000 => format!("{}k", count / 1_000),
        1_000_000..1_000_000_000 => format!("{}M", count / 1_000_000),
        _ => format!("{}G", count / 1_000_000_000),
    }
}

/// Appends a section with `matrix`. An impossible cell refers to its reason, if that is among `reasons`.
fn matrix_section(out: &mut Document, matrix: &CoverageMatrix<'_>, reasons: &[&str]) {
    let text = |cell: CoverageCell| match (cell.impossible, cell.count) {
        (None, 0) => Paint::Open.text("."),
        (None, count) => Paint::Good.text(abbreviated(count)),
        (Some(reason), 0) => match reasons.iter().position(|&listed| listed == reason) {
            Some(index) => Paint::Dim.text(format!("x [{}]", index + 1)),
            None => Paint::Dim.text("x"),
        },
        (Some(_), count) => Paint::Bad.text(format!("!{}", abbreviated(count))),
    };
    let states = matrix.machine.states;
    let mut rows = Vec::new();
    for (input, name) in matrix.machine.inputs.iter().enumerate() {
        rows.push(row![name].and((0..states.len()).map(|state| text(matrix.cell(state, input)))));
    }
    out.section_with(matrix.machine.name, &covered_share(matrix));
    out.matrix(states, rows);
    for (number, reason) in (1..).zip(reasons) {
        out.paragraph(Paint::Dim.text(format!("[{number}] {reason}")));
    }
}
