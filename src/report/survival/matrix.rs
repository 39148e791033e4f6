//! Draws the pairs of a survival table as two matrices: at once, and in turn.

use super::wording::{outage_words, verdict_paint};
use crate::document::{Document, Text, row};
use crate::style::Paint;
use winstorm_base::SortedMap;
use winstorm_explore::studies::results::survival::{
    Case, CaseResult, Outage, Outcome, Survival, SurvivalTable,
};

/// The outcomes by the indices of their first and second failure.
type Cells<'a> = SortedMap<(usize, usize), &'a Outcome>;

const LEGEND: &str = "A time is the longest outage, and \"ok\" means none. \"op\" needs an operator, \
    \"out\" means that clients stay out, and \"down\" stays down. A case with * has a caveat, which its row \
    gives. An empty cell was not tried, because one failure includes the other, or the first has already \
    stopped everything.";

/// Appends the matrices, if pairs were tried.
pub(super) fn append(out: &mut Document, table: &SurvivalTable) {
    let mut at_once = Cells::new();
    let mut in_turn = Cells::new();
    for CaseResult { case, outcome } in table.rows.iter().flat_map(|row| &row.cases) {
        match *case {
            Case::Alone { first } => at_once.extend([((first, first), outcome)]),
            Case::AtOnce { first, second } => {
                at_once.extend([((first, second), outcome), ((second, first), outcome)]);
            }
            Case::InTurn { first, second, .. } => in_turn.extend([((first, second), outcome)]),
        }
    }
    if at_once.keys().chain(in_turn.keys()).all(|(first, second)| first == second) {
        return;
    }

    // Patching comes last among the failures, and is never the second of a pair.
    let parts = table.failures.iter().filter(|failure| !failure.is_patching).count();
    out.section_with("at once", "the diagonal has the single failures");
    draw(out, table, &at_once, parts, parts);
    out.paragraph(Paint::Dim.text(LEGEND));
    out.section_with("in turn", "first the failure of the row, then that of the column");
    draw(out, table, &in_turn, table.failures.len(), parts);
}

/// Appends a matrix of the first `rows` by the first `columns` failures, which are numbered from 1.
fn draw(out: &mut Document, table: &SurvivalTable, cells: &Cells<'_>, rows: usize, columns: usize) {
    let headings = Vec::from_iter((1..=columns).map(|number| number.to_string()));
    let mut lines = Vec::new();
    for (first, failure) in table.failures.iter().enumerate().take(rows) {
        let number = headings.get(first).map(|number| format!("{number}. ")).unwrap_or_default();
        let outcomes = (0..columns).map(|second| cells.get(&(first, second)));
        let texts =
            outcomes.map(|outcome| outcome.map_or(Paint::Dim.text(""), |outcome| cell(outcome)));
        lines.push(row![number + &failure.title].and(texts));
    }
    out.matrix(&Vec::from_iter(headings.iter().map(String::as_str)), lines);
}

fn cell(outcome: &Outcome) -> Text {
    let mut text = match (outcome.verdict, outcome.longest_outage()) {
        (Survival::Survives, Outage::None) => "ok".into(),
        (Survival::Survives, outage) => outage_words(outage),
        (Survival::ClientsStayOut, _) => "out".into(),
        (Survival::NeedsOperator, _) => "op".into(),
        (Survival::StaysDown, _) => "down".into(),
    };
    if !outcome.caveats.is_empty() {
        text += "*";
    }
    verdict_paint(outcome.verdict).text(text)
}
