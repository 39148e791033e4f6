//! The document of a survival table: the answer, the rows, the advice, and the caveats.

use super::wording::{outage_words, reservation, verdict_paint, verdict_words};
use super::{SurvivalReport, advice, matrix};
use crate::document::{Column, Document, Row, Text, TextKind, row};
use crate::format::{clock, duration, grouped, pluralize};
use crate::limits::Limits;
use crate::sections::rows::seconds;
use crate::style::Paint;
use winstorm_base::figures::abbreviate_list;
use winstorm_explore::studies::results::survival::{
    CaseResult, Change, Outage, Section, Survival, SurvivalRow, SurvivalTable,
};
use winstorm_scenario::metrics::Verdict;

/// The number of rows of pairs in the short summary. Single failures are never left out.
const PAIR_ROWS_MAX: usize = 6;
/// The number of further cases that a row of pairs names, except on a page.
const LIKE_CASES_MAX: usize = 2;

pub(super) fn document(report: &SurvivalReport, limits: Limits) -> Document {
    let table = &report.table;
    let title = if table.title.is_empty() { &report.scenario } else { &table.title };
    let mut out = Document::new(report.has_bug().then_some(Verdict::Fail), title, Vec::new());
    for statement in statements(table) {
        out.headline(statement);
    }
    for warning in &table.warnings {
        out.paragraph(Paint::Open.text(format!("warning: {warning}")));
    }

    let mut rows = RowWriter { table, limits, caveats: Vec::new() };
    let at = clock(seconds(table.fails_at_ns));
    out.section_with("single failures", &format!("each part is lost at {at}, for good"));
    rows.append(&mut out, Section::Singles, usize::MAX);
    if cases_in(table, Section::WorsePairs).next().is_some() {
        out.section_with(
            "pairs",
            "those that are worse than either failure alone; + means at once",
        );
        let shown = if limits.verbose { usize::MAX } else { PAIR_ROWS_MAX };
        rows.append(&mut out, Section::WorsePairs, shown);
    }
    if limits.is_page {
        matrix::append(&mut out, table);
    }
    if limits.verbose && cases_in(table, Section::OtherPairs).next().is_some() {
        out.fold(true);
        out.section_with("other pairs", "those that are no worse than one of their failures alone");
        rows.append(&mut out, Section::OtherPairs, usize::MAX);
        out.fold(false);
    }
    out.section("caveats");
    out.list(
        (1..).zip(rows.caveats).map(|(number, text)| row![format!("[{number}]"), text]).collect(),
    );

    advice::append(&mut out, report, limits);
    out.section("notes");
    for note in legend(table).iter().chain(&table.notes) {
        out.paragraph(note);
    }
    out
}

/// Returns the answer in a few sentences, the most important first.
pub(super) fn statements(table: &SurvivalTable) -> Vec<String> {
    let is_fatal = |result: &&CaseResult| result.outcome.verdict != Survival::Survives;
    let (patched, singles): (Vec<_>, Vec<_>) = cases_in(table, Section::Singles)
        .partition(|result| table.failures[result.case.first()].is_patching);
    let all = pluralize(singles.len() as u64, "single failure");
    let fatal = singles.iter().copied().filter(is_fatal);
    let titles = Vec::from_iter(fatal.map(|result| &table.failures[result.case.first()].title));
    let doubtful = singles.iter().filter(|result| !result.outcome.caveats.is_empty()).count();
    let has_fatal_single = !titles.is_empty();
    let mut statements = vec![match titles.len() {
        0 if doubtful > 0 && reservation(table).is_empty() => {
            format!("all {all} are survived, {doubtful} of them with a caveat")
        }
        0 => format!("all {all} are survived{}", reservation(table)),
        count => format!("not survived: {count} of {all} ({})", abbreviate_list(titles)),
    }];
    let fatal = patched.into_iter().filter(is_fatal);
    let nodes = abbreviate_list(fatal.map(|result| &table.failures[result.case.first()].name));
    if !nodes.is_empty() {
        statements.push(format!("not survived either: a drain and shutdown of {nodes}"));
    }

    let worse = Vec::from_iter(cases_in(table, Section::WorsePairs));
    let pairs = worse.len() + cases_in(table, Section::OtherPairs).count();
    if pairs > 0 {
        let fatal = grouped(worse.iter().copied().filter(is_fatal).count() as u64);
        statements.push(format!(
            "worse than either failure alone: {} of {}, of which {fatal} not survived",
            grouped(worse.len() as u64),
            pluralize(pairs as u64, "pair"),
        ));
    }
    if let Some(best) = table.advice.first().filter(|advice| advice.helps()) {
        let mut cures = table.advice.iter().flat_map(|advice| advice.effects_that(Change::Cures));
        let cures_a_single = cures
            .any(|cure| cure.row.is_some_and(|row| table.rows[row].section == Section::Singles));
        let mut text = if has_fatal_single && !cures_a_single {
            format!(
                "no remedy that was tried cures a single failure; the best is: {}",
                best.description
            )
        } else {
            format!("the best remedy that was tried: {}", best.description)
        };
        match best.effects_that(Change::Worsens).count() as u64 {
            0 => {}
            count => text += &format!(" (but it makes {} worse)", pluralize(count, "case")),
        }
        statements.push(text);
    }
    statements
}

fn cases_in(table: &SurvivalTable, section: Section) -> impl Iterator<Item = &CaseResult> {
    table.rows.iter().filter(move |row| row.section == section).flat_map(|row| &row.cases)
}

/// Returns the sentences that explain the columns.
fn legend(table: &SurvivalTable) -> Vec<String> {
    let services = abbreviate_list(table.services.iter().map(|service| &service.name));
    let patience = duration(seconds(table.patience_ns));
    let mut sentences = vec![format!(
        "\"downtime\" is the longest outage of {services}, and excludes the clients' reconnection. It has \
         \"no end\" after {patience}, when an operator acts."
    )];
    if table.clients.is_empty() {
        sentences
            .push("To see for how long clients are out, add a workload of `connections`.".into());
        return sentences;
    }
    for clients in &table.clients {
        let caveat = clients.caveat.as_ref().map(|text| format!(" ({text})")).unwrap_or_default();
        sentences.push(format!(
            "\"{}\" is the outage of {}{caveat}.",
            clients.workload, clients.program
        ));
    }
    let patience = duration(seconds(table.client_patience_ns));
    sentences
        .push(format!("Clients that can reach a running service get {patience} to come back."));
    sentences
}

/// Appends tables of rows, and collects their caveats so that each is stated once.
struct RowWriter<'a> {
    table: &'a SurvivalTable,
    limits: Limits,
    caveats: Vec<&'a String>,
}

impl<'a> RowWriter<'a> {
    /// Appends the first `shown` rows of `section`.
    fn append(&mut self, out: &mut Document, section: Section, shown: usize) {
        let table = self.table;
        let mut columns = Column::all(&["row", "failure", "result"], &["downtime"]);
        columns.extend(table.clients.iter().map(|clients| Column::number(&clients.workload)));
        if self.limits.is_page {
            columns.push(Column::text("scenario"));
        }
        let mut all = Vec::from_iter(table.rows.iter().enumerate());
        all.retain(|(_, row)| row.section == section);
        let rows = all.iter().take(shown).map(|&(index, row)| self.row(index, row)).collect();
        out.table(columns, rows);
        out.more(all.len(), shown, ", which --verbose and the report show");
    }

    fn row(&mut self, index: usize, row: &'a SurvivalRow) -> Row {
        let CaseResult { case, outcome } = row.worst();
        let mut result = verdict_words(outcome.verdict).to_string();
        for caveat in &outcome.caveats {
            result += &format!(" [{}]", self.number_of(caveat));
        }
        let downtime = outcome.services.iter().copied().max().expect("a table has a service");
        let mut cells = row![
            (index + 1).to_string(),
            case.title(&self.table.failures),
            verdict_paint(outcome.verdict).text(result),
            outage_words(downtime),
        ];
        cells = cells.and(outcome.clients.iter().copied().map(outage_words));
        if self.limits.is_page {
            cells = cells.and([Text::of_kind(TextKind::File, SurvivalReport::row_file(index))]);
        }
        cells.with_notes(self.notes(row, downtime))
    }

    /// Returns the lines below `row`, whose longest outage of a service is `downtime`.
    fn notes(&self, row: &SurvivalRow, downtime: Outage) -> Vec<String> {
        let table = self.table;
        let outcome = &row.worst().outcome;
        let mut notes = Vec::new();
        if let Some(reason) = &outcome.reason {
            notes.push(reason.brief.clone());
        }
        if !outcome.operator.is_empty() {
            notes.push(format!("operator: {}", outcome.operator.join(", then ")));
        }

        let mut hit = Vec::new();
        for (service, &outage) in table.services.iter().zip(&outcome.services) {
            if outage != Outage::None && !downtime.exceeds(outage) {
                hit.push(&service.name);
            }
        }
        if (1..table.services.len()).contains(&hit.len()) {
            notes.push(format!("hits hardest: {}", abbreviate_list(hit)));
        }

        let others = &row.cases[1..];
        if !others.is_empty() {
            let is_complete = self.limits.is_page || row.section == Section::Singles;
            let named = if is_complete { others.len() } else { others.len().min(LIKE_CASES_MAX) };
            let mut titles = Vec::from_iter(
                others[..named].iter().map(|other| other.case.title(&table.failures)),
            );
            if named < others.len() {
                titles.push(format!("{} more", grouped((others.len() - named) as u64)));
            }
            notes.push(format!("likewise: {}", titles.join("; ")));
        }
        notes
    }

    fn number_of(&mut self, caveat: &'a String) -> usize {
        if !self.caveats.contains(&caveat) {
            self.caveats.push(caveat);
        }
        1 + self.caveats.iter().take_while(|&&known| known != caveat).count()
    }
}
