//! Draws the pairs of a survival table as two matrices: at once, and in turn.

use super::wording::verdict_paint;
use crate::document::{Document, Text, row};
use crate::style::Paint;
use winstorm_base::SortedMap;
use winstorm_explore::studies::comparison::Outage;
use winstorm_explore::studies::results::survival::{
    Case, CaseResult, Outcome, Survival, SurvivalTable,
};

/// The outcomes by the indices of their first and second failure.
type Cells<'a> = SortedMap<(usize, usize), &'a Outcome>;

const LEGEND: &str = "A time is the longest outage that was found, and \"ok\" means none. \
    \"split\" is a split brain, \"op\" needs an operator, \
    \"new\" means that new connections fail, \"names\" that names are lost, \"repl\" that replication stops, \
    \"out\" that clients stay out, and \"down\" stays down. A case with * has a caveat, which its row \
    gives. An empty cell was not tried, because one failure includes the other, or the first has already \
    stopped everything.";

/// Appends the matrices, if pairs were tried.
pub(super) fn append(out: &mut Document, table: &SurvivalTable) {
    let mut at_once = Cells::new();
    let mut in_turn = Cells::new();
    for (_, CaseResult { case, outcome, .. }) in table.cases() {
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
    let firsts =
        Vec::from_iter((0..table.failures.len()).filter(|&index| table.failures[index].is_paired));
    let parts = &firsts[..firsts.partition_point(|&index| !table.failures[index].is_patching)];
    out.section_with("at once", "the diagonal has the single failures");
    draw(out, table, &at_once, parts, parts);
    out.paragraph(Paint::Dim.text(LEGEND));
    out.section_with("in turn", "first the failure of the row, then that of the column");
    draw(out, table, &in_turn, &firsts, parts);
}

/// Appends a matrix of the failures with the indices `rows` and `columns`. The columns are numbered from 1.
fn draw(
    out: &mut Document,
    table: &SurvivalTable,
    cells: &Cells<'_>,
    rows: &[usize],
    columns: &[usize],
) {
    let headings = Vec::from_iter((1..=columns.len()).map(|number| number.to_string()));
    let mut lines = Vec::new();
    for (position, &first) in rows.iter().enumerate() {
        let number = headings.get(position).map(|number| format!("{number}. ")).unwrap_or_default();
        let outcomes = columns.iter().map(|&second| cells.get(&(first, second)));
        let texts =
            outcomes.map(|outcome| outcome.map_or(Paint::Dim.text(""), |outcome| cell(outcome)));
        lines.push(row![number + &table.failures[first].title].and(texts));
    }
    out.matrix(&Vec::from_iter(headings.iter().map(String::as_str)), lines);
}

fn cell(outcome: &Outcome) -> Text {
    let mut text = match (outcome.verdict, outcome.longest_outage()) {
        (Survival::Survives, Outage::None) => "ok".into(),
        (Survival::Survives, outage) => outage.to_string(),
        (Survival::SplitBrain, _) => "split".into(),
        (Survival::NewConnectionsFail, _) => "new".into(),
        (Survival::NamesAreLost, _) => "names".into(),
        (Survival::ReplicationStops, _) => "repl".into(),
        (Survival::ClientsStayOut, _) => "out".into(),
        (Survival::NeedsOperator, _) => "op".into(),
        (Survival::StaysDown, _) => "down".into(),
    };
    if !outcome.caveats.is_empty() {
        text += "*";
    }
    verdict_paint(outcome.verdict).text(text)
}
