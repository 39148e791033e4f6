//! Reports on state coverage: summary lines, text matrices, output files and JSON.
//!
//! A matrix has a row for each input and a column for each state. State machines that received no
//! input are left out. Every function takes the catalogue that declares the state machines.

use crate::document::Document;
use crate::format::{escape, grouped, pluralize, unique_in_order};
use crate::limits::Limits;
use crate::style::{Paint, Style, heading, table_line};
use serde_json::{Value, json};
use winstorm_base::csv_row;
use winstorm_base::text::{column_widths, hanging, wrap};
use winstorm_scenario::metrics::{Catalogue, Coverage, CoverageCell, CoverageMatrix};

/// The name of the page that shows the matrices.
pub(crate) const PAGE: &str = "coverage.html";

const STYLE: &str = "<style>.matrix { width: auto; font-size: .85rem; } \
    .matrix :is(th, td) { padding: .2rem .45rem; border: 1px solid var(--line); } \
    .matrix td, .matrix th[scope=col] { min-width: 4rem; text-align: center; vertical-align: middle; } \
    .matrix th[scope=row] { white-space: nowrap; } .covered { background: var(--serving); } \
    .missed { background: #f0b95a66; } .violated { background: var(--failing); font-weight: 700; } \
    .impossible { background: var(--card); color: var(--soft); }</style>";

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
    if !limits.verbose || limits.is_page {
        for line in coverage_summary(coverage, catalogue) {
            out.paragraph(line);
        }
    }
    if limits.verbose && !coverage.is_empty() {
        out.coverage(coverage, catalogue);
    }
}

/// Returns one sentence for each cell that occurred although it is declared impossible.
pub fn coverage_violations(coverage: &Coverage, catalogue: &Catalogue) -> Vec<String> {
    let matrices = coverage.matrices(catalogue);
    let all = matrices.iter().flat_map(|matrix| matrix.violations().map(move |it| (matrix, it)));
    all.map(|(matrix, cell)| describe_violation(matrix, cell)).collect()
}

/// Renders the matrices for a terminal, each after an empty line and its summary line, and then a
/// legend. The text ends with a newline, or is empty if nothing was recorded.
pub fn coverage_text(coverage: &Coverage, catalogue: &Catalogue, style: Style) -> String {
    let mut out = String::new();
    for matrix in coverage.matrices(catalogue) {
        heading(&mut out, &hanging(&summary_line(&matrix), 0, style.width), style);
        text_matrix(&mut out, &matrix, style);
    }
    if !out.is_empty() {
        let legend = "A number counts an input (row) in a state (column). `.` never occurred, `x` is \
                      impossible, and `!` marks an impossible cell that occurred.";
        heading(&mut out, &hanging(legend, 0, style.width), style);
    }
    out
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
    let mut csv = String::new();
    csv_row(&mut csv, ["machine", "state", "input", "count", "status", "reason"]);
    let mut page = Document::new(None, "State coverage", vec![facts.into()]);
    page.markup(STYLE);
    page.paragraph("Each cell counts how often a message or timer (row) occurred in a state (column). Green cells \
         occurred, and yellow cells never did. Gray cells are impossible, for the numbered reason. A red \
         cell occurred although it is declared impossible, which is a bug.",
    );
    coverage_violations(coverage, catalogue)
        .iter()
        .for_each(|text| page.paragraph(Paint::Bad.text(text)));
    for matrix in &matrices {
        for cell in matrix.cells() {
            let (count, reason) = (cell.count.to_string(), cell.impossible.unwrap_or_default());
            let name = matrix.machine.name;
            csv_row(&mut csv, [name, cell.state, cell.input, &count, status(cell), reason]);
        }
        html_matrix(&mut page, matrix);
    }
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
    let (name, covered, possible) = (matrix.machine.name, matrix.covered(), matrix.possible());
    let line = format!("{name}: {covered} of {possible} possible cells");
    match matrix.violations().count() as u64 {
        0 => line,
        count => format!("{line}; BUG: {} occurred", pluralize(count, "impossible cell")),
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

/// Appends a matrix. If the names of the states do not fit, a legend lists them by letter.
fn text_matrix(out: &mut String, matrix: &CoverageMatrix<'_>, style: Style) {
    let (states, inputs) = (matrix.machine.states, matrix.machine.inputs);
    let text = |cell: CoverageCell| match (cell.impossible, cell.count) {
        (None, 0) => ".".to_string(),
        (None, count) => abbreviated(count),
        (Some(_), 0) => "x".to_string(),
        (Some(_), count) => format!("!{}", abbreviated(count)),
    };
    let mut rows = vec![Vec::from_iter([""].iter().chain(states).map(ToString::to_string))];
    for (input, name) in inputs.iter().enumerate() {
        let cells = (0..states.len()).map(|state| text(matrix.cell(state, input)));
        rows.push([name.to_string()].into_iter().chain(cells).collect());
    }
    let (mut legend, mut gap) = (Vec::new(), 2);
    if column_widths(&rows).iter().map(|width| width + gap).sum::<usize>() > style.width {
        gap = 1;
        for (letter, name) in ('A'..='Z').zip(&mut rows[0][1..]) {
            legend.push(format!("{letter} {}", std::mem::replace(name, letter.to_string())));
        }
    }
    let widths = column_widths(&rows);
    for (number, row) in rows.iter().enumerate() {
        let mut line = format!("  {:1$}", row[0], widths[0]);
        for (cell, width) in row.iter().zip(&widths).skip(1) {
            let padded = format!("{cell:>0$}", width + gap);
            line += &if cell.starts_with('!') { style.paint(Paint::Bad, &padded) } else { padded };
        }
        table_line(out, &line, number == 0, style);
    }
    for line in wrap(legend.iter().map(String::as_str), " · ", style.width.saturating_sub(2)) {
        table_line(out, &format!("  {line}"), true, style);
    }
}

fn html_matrix(page: &mut Document, matrix: &CoverageMatrix<'_>) {
    let (states, inputs) = (matrix.machine.states, matrix.machine.inputs);
    let reasons = unique_in_order(matrix.cells().filter_map(|cell| cell.impossible));
    let td = |cell: CoverageCell| {
        let text = match reasons.iter().position(|&it| Some(it) == cell.impossible) {
            Some(place) if cell.count == 0 => format!("[{}]", place + 1),
            _ => grouped(cell.count),
        };
        format!("<td class=\"{}\">{text}</td>", status(cell))
    };
    page.section(matrix.machine.name);
    page.paragraph(Paint::Dim.text(summary_line(matrix)));
    let head =
        String::from_iter(states.iter().map(|it| format!("<th scope=col>{}</th>", escape(it))));
    page.markup("<div class=\"wide\" tabindex=\"0\"><table class=\"matrix\">");
    page.markup(&format!("<tr><th></th>{head}</tr>"));
    for (input, name) in inputs.iter().enumerate() {
        let cells = String::from_iter((0..states.len()).map(|state| td(matrix.cell(state, input))));
        page.markup(&format!("<tr><th scope=row>{}</th>{cells}</tr>", escape(name)));
    }
    page.markup("</table></div>");
    for (number, reason) in (1..).zip(&reasons) {
        page.paragraph(Paint::Dim.text(format!("[{number}] {reason}")));
    }
}
