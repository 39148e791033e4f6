//! The document of a survival table: the answer, the rows, the advice, and the caveats.

use super::wording::{
    BRIEF_OUTAGE_MAX, OTHER_STATES, SHOWN_ELSEWHERE, change_verb, effect_words, explains, figure,
    minutes, occurrence, prospects, return_words, risk_title, verdict_paint,
};
use super::{SurvivalReport, advice, cover, estimate, matrix};
use crate::document::{Column, Document, Row, Text, TextKind, row};
use crate::format::{clock, duration, grouped, pluralize};
use crate::limits::{self, Limits};
use crate::sections::rows::seconds;
use crate::style::Paint;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{sorted_by_key, unique_in_order};
use winstorm_explore::studies::comparison::Outage;
use winstorm_explore::studies::results::survival::{
    Advice, Case, CaseResult, Change, ColumnKind, LOST_DATA, Outcome, RowCaveat, Section, Survival,
    SurvivalRow, SurvivalTable,
};

/// The number of fatal single failures that the answer names.
const FATAL_NAMED_MAX: usize = 12;
/// The number of caveats, and of the losses of one row, in the short summary.
const DETAILS_MAX: usize = 3;
/// The number of rows of pairs in the short summary. Single failures are never left out.
const PAIR_ROWS_MAX: usize = 3;
/// The number of further cases that a row of pairs names, except on a page.
const LIKE_CASES_MAX: usize = 2;
/// The entry for lost data that has no span.
const SOME: &str = "some";

/// Returns the whole document for a terminal.
pub(super) fn summary(report: &SurvivalReport, limits: Limits) -> Document {
    let table = &report.table;
    let mut out = verdict(report, statements(table), &table.warnings);
    append_singles(&mut out, table, limits);
    append_rest(&mut out, report, limits);
    out
}

/// Returns the part of the [`summary`] that needs only the single failures.
pub(super) fn opening(report: &SurvivalReport, limits: Limits) -> Document {
    let table = &report.table;
    let mut out = Document::without_verdict(title(report), Vec::new());
    append_answer(&mut out, [about_start(table), about_singles(table)].concat(), &table.warnings);
    append_singles(&mut out, table, limits);
    out
}

/// Returns the rest of the [`summary`], after an [`opening`] that has had the first `warnings`.
pub(super) fn ending(report: &SurvivalReport, warnings: usize, limits: Limits) -> Document {
    let mut out = verdict(report, conclusions(&report.table), &report.table.warnings[warnings..]);
    append_rest(&mut out, report, limits);
    out
}

fn verdict(report: &SurvivalReport, mut statements: Vec<String>, warnings: &[String]) -> Document {
    let mut out =
        Document::new(report.gate.as_ref().map(|gate| gate.verdict), title(report), Vec::new());
    statements.extend(report.gate.iter().map(|gate| gate.statement.clone()));
    append_answer(&mut out, statements, warnings);
    out
}

fn append_answer(out: &mut Document, statements: Vec<String>, warnings: &[String]) {
    statements.into_iter().for_each(|statement| out.headline(statement));
    for warning in warnings {
        out.paragraph(Paint::Open.text(format!("warning: {warning}")));
    }
}

/// Returns the document for a page, with the map `picture` as SVG.
pub(super) fn page(report: &SurvivalReport, picture: Option<&str>) -> Document {
    let table = &report.table;
    let cases = pluralize(table.cases().count() as u64, "case");
    let facts =
        [&table.designs[..], &[format!("{cases} simulated by winstorm {}", report.build)]].concat();
    let mut out = match &report.gate {
        Some(gate) => Document::new(Some(gate.verdict), title(report), facts),
        None => Document::without_verdict(title(report), facts),
    };
    if let Some(gate) = &report.gate {
        out.headline(gate.statement.clone());
    }
    cover::append(&mut out, table, picture);
    append_singles(&mut out, table, limits::PAGE);
    append_rest(&mut out, report, limits::PAGE);
    out
}

fn title(report: &SurvivalReport) -> &str {
    if report.table.title.is_empty() { &report.scenario } else { &report.table.title }
}

/// Returns whether there is too much to say for the short summary, which then has only the essentials.
pub(super) fn is_terse(table: &SurvivalTable, limits: Limits) -> bool {
    !limits.verbose && table.failures.iter().any(|failure| failure.is_patching)
}

fn append_singles(out: &mut Document, table: &SurvivalTable, limits: Limits) {
    let mut rows = RowWriter::new(table, limits);
    let at = clock(seconds(table.fails_at_ns));
    out.section_with("single failures", &format!("each part is lost at {at}, for good"));
    // Patching has its own answers.
    let is_shown = |row: &SurvivalRow| {
        row.section == Section::Singles
            && !(is_terse(table, limits) && is_patching(row.first(), table))
    };
    rows.append(out, |row| is_shown(row) && !row.first().outcome.is_outside, usize::MAX);
    out.section(&format!("outside {}", table.subject.as_deref().unwrap_or_default()));
    rows.append(out, |row| row.first().outcome.is_outside, usize::MAX);
    rows.append_caveats(out, "caveats", 0);
}

fn append_rest(out: &mut Document, report: &SurvivalReport, limits: Limits) {
    let table = &report.table;
    let mut rows = RowWriter::new(table, limits);
    estimate::append_patching(out, table, limits);
    if cases_in(table, Section::WorsePairs).next().is_some() {
        out.section_with(
            "pairs",
            "those that are worse than either failure alone; + means at once",
        );
        let shown = if limits.verbose { usize::MAX } else { PAIR_ROWS_MAX };
        rows.append(out, |row| row.section == Section::WorsePairs, shown);
    }
    if limits.is_page {
        matrix::append(out, table);
    }
    if limits.verbose && cases_in(table, Section::OtherPairs).next().is_some() {
        out.fold(true);
        out.section_with("other pairs", "those that are no worse than one of their failures alone");
        rows.append(out, |row| row.section == Section::OtherPairs, usize::MAX);
        out.fold(false);
    }
    let of_singles = cases_in(table, Section::Singles).flat_map(|own| &own.outcome.caveats);
    rows.append_caveats(out, "caveats of pairs", unique_in_order(of_singles).len());
    estimate::append(out, table, limits);
    if limits.verbose {
        estimate::append_rates(out, table);
    }

    advice::append(out, report, limits);
    if is_terse(table, limits) {
        return;
    }
    out.section("notes");
    if limits.verbose && !table.guessed.is_empty() {
        out.paragraph(format!("The scenario marks as guessed: {}.", table.guessed.join("; ")));
    }
    if limits.is_page {
        out.paragraph("To watch a row, open its scenario: winstorm view rows/1.toml");
    }
    for note in legend(table).iter().chain(&table.notes) {
        out.paragraph(note);
    }
}

/// Returns the answer in a few sentences, the most important first.
pub(super) fn statements(table: &SurvivalTable) -> Vec<String> {
    [about_start(table), about_singles(table), conclusions(table)].concat()
}

/// Returns the [`statements`] that need more than the single failures.
fn conclusions(table: &SurvivalTable) -> Vec<String> {
    let mut statements = Vec::from_iter(about_best_remedy(table));
    statements.extend(table.availability.first().map(estimate::statement));
    statements.extend(estimate::about_missing_parts(table));
    if let Some(risk) = table.largest_risks().first() {
        let (title, minutes) = (risk_title(risk, table), minutes(risk.minutes_per_year));
        statements.push(format!("the largest risk: {title}; {minutes} a year"));
    }
    statements.extend(about_pairs(table));
    statements
}

/// Says what is not in order before any failure.
pub(super) fn about_start(table: &SurvivalTable) -> Vec<String> {
    let mut statements = Vec::new();
    if !table.defects.is_empty() {
        statements.push(format!("before any failure: {}", table.defects.join("; ")));
    }
    if !table.already_out.is_empty() {
        statements
            .push(format!("out even without a failure: {}", abbreviate_list(&table.already_out)));
    }
    statements
}

/// Counts the pairs that are not survived, if pairs were tried.
pub(super) fn about_pairs(table: &SurvivalTable) -> Option<String> {
    let worse = Vec::from_iter(cases_in(table, Section::WorsePairs));
    let pairs = worse.len() + cases_in(table, Section::OtherPairs).count();
    let fatal = grouped(worse.iter().filter(|result| is_fatal(result)).count() as u64);
    let others =
        match cases_in(table, Section::OtherPairs).filter(|result| is_fatal(result)).count() {
            0 => String::new(),
            count => format!("; not survived either: {}", pluralize(count as u64, "other pair")),
        };
    (pairs > 0).then(|| {
        format!(
            "worse than either failure alone: {} of {}, of which {fatal} not survived{others}",
            grouped(worse.len() as u64),
            pluralize(pairs as u64, "pair"),
        )
    })
}

/// Says which single failures are survived and at what cost, which are not, and with what reservations.
pub(super) fn about_singles(table: &SurvivalTable) -> Vec<String> {
    let (patched, mut singles): (Vec<_>, Vec<_>) =
        cases_in(table, Section::Singles).partition(|result| is_patching(result, table));
    let outside = Vec::from_iter(singles.extract_if(.., |result| result.outcome.is_outside));
    let count = |results: &[&CaseResult]| pluralize(results.len() as u64, "single failure");
    let title = |result: &CaseResult| &table.failures[result.case.first()].title;
    let (lost, survived): (Vec<_>, Vec<_>) =
        singles.iter().copied().partition(|result| is_fatal(result));
    let survived = sorted_by_key(survived, |result| result.case);
    let survived_where = |test: fn(&Outcome) -> bool| {
        abbreviate_list(survived.iter().copied().filter(|result| test(&result.outcome)).map(title))
    };
    let named = |results: &[&CaseResult]| {
        let named =
            Vec::from_iter(results.iter().take(FATAL_NAMED_MAX).map(|own| title(own).as_str()));
        named.join(", ") + if named.len() < results.len() { ", ..." } else { "" }
    };
    let doubtful = survived_where(Outcome::is_doubtful);
    let partial = survived_where(|outcome| outcome.has_clients_apart);

    let mut statements = Vec::new();
    let all = count(&singles);
    if lost.is_empty() && outside.is_empty() {
        statements.push(
            if doubtful.is_empty() && partial.is_empty() && table.warnings.is_empty() {
                format!("all {all} are survived")
            } else {
                format!("the {all} that were tried are survived, with these reservations")
            },
        );
    } else if let Some(subject) = &table.subject {
        statements.push(match &survived[..] {
            [] => format!("{subject} survives no single failure"),
            _ => format!("{subject} survives {}: {}", count(&survived), survived_where(|_| true)),
        });
    }
    if table.subject.is_some() {
        statements.extend(about_longest_outage(&survived, table));
    }
    if !lost.is_empty() {
        statements.push(format!("not survived: {} of {all} ({})", lost.len(), named(&lost)));
    }
    let mut split = lost.clone();
    split.retain(|result| result.outcome.verdict == Survival::SplitBrain);
    if !split.is_empty() {
        statements.push(format!(
            "of these, the clients come back, but after a split brain: {}",
            named(&split)
        ));
    }
    if !doubtful.is_empty() {
        statements.push(format!("may not be survived, as the caveats explain: {doubtful}"));
    }
    if !partial.is_empty() {
        statements.push(format!(
            "survived, but not for the clients in a site that is lost or cut off: {partial}"
        ));
    }
    let fatal = patched.into_iter().filter(|result| is_fatal(result));
    let nodes = abbreviate_list(fatal.map(|result| &table.failures[result.case.first()].name));
    if !nodes.is_empty() {
        statements.push(format!("not survived either: a drain and shutdown of {nodes}"));
    }
    if let Some(subject) = table.subject.as_ref().filter(|_| !outside.is_empty()) {
        statements
            .push(format!("outside {subject}, the clients also depend on: {}", named(&outside)));
    }
    statements
}

/// States the longest outage that was found for the failures that are `survived`.
fn about_longest_outage(survived: &[&CaseResult], table: &SurvivalTable) -> Option<String> {
    let longest_by = |figure: fn(&Outcome) -> Outage| {
        let worst = survived.iter().rev().max_by_key(|result| figure(&result.outcome))?;
        Some((figure(&worst.outcome), &table.failures[worst.case.first()].title))
    };
    let (longest, title) = longest_by(Outcome::longest_found)?;
    let (in_doubt, doubtful) =
        longest_by(|outcome| outcome.longest_in_doubt.unwrap_or(Outage::None))?;
    let mut figures = Vec::new();
    if longest > Outage::None {
        figures.push(format!("{longest} ({title})"));
    }
    if in_doubt > longest && in_doubt > Outage::None && in_doubt.to_string() != longest.to_string()
    {
        figures.push(format!("{in_doubt} with another guess or owner ({doubtful})"));
    }
    (!figures.is_empty())
        .then(|| format!("the longest outage found among these: {}", figures.join(", or ")))
}

/// Names the best remedy and the harm that it does, or says that a cluster needs none.
pub(super) fn about_best_remedy(table: &SurvivalTable) -> Option<String> {
    let own = || cases_in(table, Section::Singles).filter(|result| !result.outcome.is_outside);
    let Some(best) = table.advice.first() else {
        let is_sound = |CaseResult { outcome, .. }: &CaseResult| {
            outcome.verdict == Survival::Survives
                && !outcome.is_doubtful()
                && outcome.longest_found() <= Outage::of(BRIEF_OUTAGE_MAX)
        };
        let subject = table.subject.as_ref()?;
        let is_sound = about_start(table).is_empty() && own().all(is_sound);
        return Some(if is_sound {
            format!("no change is needed in {subject}")
        } else {
            "no remedy was found".into()
        });
    };
    let has_fatal_single = own().any(|result| is_fatal(result) && !is_patching(result, table));
    let mut effects = table.advice.iter().flat_map(|advice| &advice.effects);
    let cures_a_single = effects.any(|effect| {
        effect.change == Change::Cures
            && effect.row.is_some_and(|row| table.rows[row].section == Section::Singles)
    });
    let opening = if has_fatal_single && !cures_a_single && best.restores.is_empty() {
        "no remedy cures a single failure; the best is"
    } else {
        "the best remedy that was tried"
    };
    let mut text = format!("{opening}: {}", best.description);
    text.extend(prospects(best, table).first().map(|prospect| format!(" ({prospect})")));
    text.extend(side_effects(best).map(|clause| format!("; but it {clause}")));
    Some(text)
}

/// Returns the harm that `advice` does, as a predicate such as `breaks site west (row 3: ...)`.
pub(super) fn side_effects(advice: &Advice) -> Option<String> {
    let harm = &advice.effects[..advice.effects.partition_point(|effect| effect.change.is_harm())];
    let (worst, others) = harm.split_first()?;
    let mut text = format!("{} {}", change_verb(worst.change), effect_words(worst));
    if !others.is_empty() {
        text += &format!(", and makes {} worse", pluralize(others.len() as u64, "other case"));
    }
    Some(text)
}

/// Returns whether some case of `row` could be part of the estimate.
fn has_rate(row: &SurvivalRow, table: &SurvivalTable) -> bool {
    let is_rated =
        |failure| table.basis.as_ref().is_some_and(|basis| !basis.left_out.contains(&failure));
    row.cases.iter().any(|CaseResult { case, .. }| {
        !matches!(case, Case::AtOnce { .. })
            && is_rated(case.first())
            && case.second().is_none_or(is_rated)
    })
}

fn is_patching(result: &CaseResult, table: &SurvivalTable) -> bool {
    table.failures[result.case.first()].is_patching
}

fn is_fatal(result: &CaseResult) -> bool {
    result.outcome.verdict != Survival::Survives
}

/// Returns every caveat once, those that matter most first: of single failures, with the most at stake, and
/// of the cases that seem safe.
fn ranked_caveats(table: &SurvivalTable) -> Vec<&RowCaveat> {
    let mut all = Vec::new();
    for row in &table.rows {
        let outcome = &row.first().outcome;
        for caveat in &outcome.caveats {
            all.push(((row.section, caveat.kind, outcome.verdict), caveat));
        }
    }
    unique_in_order(sorted_by_key(all, |&(rank, _)| rank).into_iter().map(|(_, caveat)| caveat))
}

fn cases_in(table: &SurvivalTable, section: Section) -> impl Iterator<Item = &CaseResult> {
    table.rows.iter().filter(move |row| row.section == section).flat_map(|row| &row.cases)
}

/// Returns the sentences that explain the columns.
fn legend(table: &SurvivalTable) -> Vec<String> {
    let of_kind = |kind| table.columns.iter().filter(move |column| column.kind == kind);
    let mut sentences = Vec::new();
    let services = abbreviate_list(of_kind(ColumnKind::Service).map(|service| &service.name));
    if !services.is_empty() {
        let patience = duration(seconds(table.patience_ns));
        sentences.push(format!(
            "\"downtime\" is the longest outage of {services}, and excludes the clients' reconnection. It \
             has \"no end\" after {patience}, when an operator acts."
        ));
    }
    for column in &table.columns {
        let meaning = match column.kind {
            ColumnKind::Service | ColumnKind::NewConnections | ColumnKind::AfterOperator => {
                continue;
            }
            ColumnKind::OpenConnections => "the outage of",
            ColumnKind::Lookups => "the time from the first to the last added failure among",
            ColumnKind::OtherServices => "the longest added interruption:",
            ColumnKind::Replication => {
                "the time for which new names do not travel between what is left of"
            }
            ColumnKind::NewLeases => {
                "the time without a working lease once the present ones have ended, for"
            }
        };
        sentences.push(format!("\"{}\" is {meaning} {}.", column.name, column.description));
    }
    if measures_lost_data(table) {
        sentences.push(format!(
            "\"{LOST_DATA}\" is the span of the confirmed writes that failovers lose, including the \
             operator's, to within a second. The writers are the group's clients or, if it names none, \
             beside its primary."
        ));
        if table.cases().any(|(_, result)| result.outcome.has_lost_changes) {
            sentences.push(format!(
                "\"{SOME}\" is a loss that has no span. The row's caveat names the violated invariant."
            ));
        }
    }
    if !table.availability.is_empty() {
        let estimate = "\"min/year\" is the estimate for all cases of a row, in which parts are repaired and \
                        owners change. A row that is \"too rare\" was not simulated for it, and is covered by \
                        the bound. Failovers during patching count in both of those columns.";
        sentences.push(estimate.into());
    }
    if table.basis.is_none() && table.subject.is_some() {
        let more = "`--depth 2` tries pairs and patching. With `[reliability]`, it adds an experimental estimate.";
        sentences.push(more.into());
    }
    if of_kind(ColumnKind::Lookups).next().is_some() {
        let limits = "A lookup succeeds even if the host that it finds is out of reach, and a name that no \
                      host asks for is not missed.";
        let expiry = if table.follows_expiry {
            "A failure that disturbs a renewal is followed until records, leases and caches have expired."
        } else {
            "This table did not wait for records or leases to expire, so it may omit a loss."
        };
        sentences.push(format!("{limits} {expiry}"));
    }
    if of_kind(ColumnKind::NewConnections).next().is_some() {
        let new = "\"new\" is the longest unusual wait of a program that connects, with empty caches, once \
                   the failure has been dealt with.";
        sentences.push(new.into());
    }
    if of_kind(ColumnKind::OpenConnections).next().is_some() {
        let patience = duration(seconds(table.client_patience_ns));
        sentences
            .push(format!("Clients that can reach a running service get {patience} to come back."));
    } else if !services.is_empty() {
        sentences
            .push("To see for how long clients are out, add a workload of `connections`.".into());
    }
    sentences
}

/// Returns the heading and the figure of each printed column. All services share one, as do all new
/// connections.
pub(super) fn cells<'a>(table: &'a SurvivalTable, row: &SurvivalRow) -> Vec<(&'a str, String)> {
    let outcome = row.worst_figures();
    let mut cells: Vec<(&str, Outage)> = Vec::new();
    let mut previous = None;
    for (column, &outage) in table.columns.iter().zip(&outcome.outages) {
        let shared = match column.kind {
            ColumnKind::Service => Some("downtime"),
            ColumnKind::NewConnections => Some("new"),
            // Few rows have this figure, so it is among their notes.
            ColumnKind::AfterOperator => continue,
            _ => None,
        };
        match cells.last_mut() {
            Some((_, longest)) if shared.is_some() && shared == previous => {
                *longest = outage.max(*longest)
            }
            _ => cells.push((shared.unwrap_or(&column.name), outage)),
        }
        previous = shared;
    }
    let mut cells =
        Vec::from_iter(cells.into_iter().map(|(title, outage)| (title, outage.to_string())));
    if measures_lost_data(table) {
        let has_no_span = outcome.has_lost_changes && outcome.lost_data() <= Outage::None;
        cells.push((
            LOST_DATA,
            if has_no_span { SOME.into() } else { outcome.lost_data().to_string() },
        ));
    }
    cells
}

fn measures_lost_data(table: &SurvivalTable) -> bool {
    table.rows.iter().any(|row| row.first().outcome.lost_data_ns.is_some())
}

/// Returns the lines below `row`.
pub(super) fn notes(table: &SurvivalTable, row: &SurvivalRow, limits: Limits) -> Vec<String> {
    let outcome = &row.worst_figures();
    let mut notes = Vec::from_iter(outcome.reason.iter().map(|reason| reason.brief.clone()));
    let shown = if limits.verbose { usize::MAX } else { DETAILS_MAX };
    notes.extend(outcome.losses.iter().take(shown).cloned());
    if outcome.losses.len() > shown {
        notes.push(format!("and {} more", outcome.losses.len() - shown));
    }
    if !outcome.operator.is_empty() {
        let mut note = format!("operator: {}", outcome.operator.join(", then "));
        for (column, outage) in table.columns.iter().zip(&outcome.outages) {
            if let (ColumnKind::AfterOperator, Outage::Ended { .. }) = (column.kind, outage) {
                note += &format!(
                    "; clients were back {outage} after the first step in the worst case found"
                );
            }
        }
        notes.push(note);
    }

    let opening = if outcome.operator.is_empty() { "" } else { "after that, " };
    let returns = row.returns.iter().filter(|_| limits.verbose);
    notes.extend(returns.map(|part| format!("{opening}{}", return_words(part))));
    if let Some(risk) = row.risk.as_ref().filter(|_| limits.verbose)
        && let Some(occurrence) = occurrence(risk)
    {
        let clients = if table.availability.len() > 1 {
            format!(" for {}", risk.clients)
        } else {
            String::new()
        };
        let reason = if explains(row, risk) { String::new() } else { format!(", {OTHER_STATES}") };
        notes.push(format!("outages{clients}: {occurrence}{reason}"));
    }

    for kind in [ColumnKind::Service, ColumnKind::NewConnections] {
        let all =
            table.columns.iter().zip(&outcome.outages).filter(|(column, _)| column.kind == kind);
        let longest = all.clone().map(|(_, &outage)| outage).max().unwrap_or(Outage::None);
        let (hit, spared): (Vec<_>, Vec<_>) =
            all.partition(|&(_, &outage)| outage > Outage::None && !longest.exceeds(outage));
        let is_news =
            kind == ColumnKind::Service || outcome.verdict <= Survival::NewConnectionsFail;
        if is_news && !hit.is_empty() && !spared.is_empty() {
            notes.push(format!(
                "hits hardest: {}",
                abbreviate_list(hit.iter().map(|(column, _)| column.title()))
            ));
        }
    }

    let worst = outcome.condition().map(|condition| format!("this is so {condition}"));
    let best = outcome.at_best.as_ref().map(|result| format!("at best: {result}"));
    let range = Vec::from_iter(worst.into_iter().chain(best));
    notes.extend((!range.is_empty()).then(|| range.join("; ")));

    let others = &row.cases[1..];
    if !others.is_empty() {
        let is_complete = limits.is_page || row.section == Section::Singles;
        let named = if is_complete { others.len() } else { others.len().min(LIKE_CASES_MAX) };
        let mut titles = Vec::new();
        for CaseResult { case, outcome, .. } in &others[..named] {
            let condition =
                outcome.condition().or(outcome.at_best.as_ref().map(|_| "at worst".into()));
            let condition = condition.map(|text| format!(", {text}")).unwrap_or_default();
            titles.push(case.title(&table.failures) + &condition);
        }
        if named < others.len() {
            titles.push(format!("{} more", grouped((others.len() - named) as u64)));
        }
        notes.push(format!("likewise: {}", titles.join("; ")));
    }
    notes
}

/// Appends tables of rows, which refer to their caveats by number.
struct RowWriter<'a> {
    table: &'a SurvivalTable,
    limits: Limits,
    caveats: Vec<&'a RowCaveat>,
    /// The numbers to which the rows have referred so far.
    cited: Vec<usize>,
}

impl<'a> RowWriter<'a> {
    fn new(table: &'a SurvivalTable, limits: Limits) -> Self {
        RowWriter { table, limits, caveats: ranked_caveats(table), cited: Vec::new() }
    }

    /// Appends the caveats of the rows that have been appended, except the first `earlier` of the table.
    fn append_caveats(&self, out: &mut Document, heading: &str, earlier: usize) {
        let mut all = Vec::from_iter((1..).zip(&self.caveats).skip(earlier));
        all.retain(|(number, _)| self.cited.contains(number));
        out.section(heading);
        let shown = if self.limits.verbose { usize::MAX } else { DETAILS_MAX };
        out.list(
            all.iter()
                .take(shown)
                .map(|(number, own)| row![format!("[{number}]"), &own.text])
                .collect(),
        );
        out.more(all.len(), shown, SHOWN_ELSEWHERE);
    }

    /// Appends the first `shown` rows that are `wanted`.
    fn append(&mut self, out: &mut Document, wanted: impl Fn(&SurvivalRow) -> bool, shown: usize) {
        let table = self.table;
        let headings =
            Vec::from_iter(cells(table, &table.rows[0]).into_iter().map(|(title, _)| title));
        let mut columns = Column::all(&["row", "failure", "result"], &headings);
        columns.push(Column::number("min/year"));
        if self.limits.is_page {
            columns.push(Column::text("scenario"));
        }
        let mut all = Vec::from_iter(table.rows.iter().enumerate());
        all.retain(|(_, row)| wanted(row));
        let rows = all.iter().take(shown).map(|&(index, row)| self.row(index, row)).collect();
        out.table(columns, rows);
        out.more(all.len(), shown, SHOWN_ELSEWHERE);
    }

    fn row(&mut self, index: usize, row: &SurvivalRow) -> Row {
        let CaseResult { case, outcome, .. } = row.first();
        let own = (1..).zip(&self.caveats).filter(|(_, caveat)| outcome.caveats.contains(caveat));
        self.cited.extend(own.clone().map(|(number, _)| number));
        let numbers = Vec::from_iter(own.map(|(number, _): (usize, _)| number.to_string()));
        let mut result = outcome.verdict.words().to_string();
        if !numbers.is_empty() {
            result += &format!(" [{}]", numbers.join(","));
        }
        let mut line = row![
            (index + 1).to_string(),
            case.title(&self.table.failures),
            verdict_paint(outcome.verdict).text(result)
        ];
        line = line.and(cells(self.table, row).into_iter().map(|(_, figure)| figure));
        line = line.and([match &row.risk {
            Some(risk) => figure(risk.minutes_per_year),
            None if self.table.availability.is_empty() => String::new(),
            None if has_rate(row, self.table) => "too rare".into(),
            None => "no rate".into(),
        }]);
        if self.limits.is_page {
            line = line.and([Text::of_kind(TextKind::File, SurvivalReport::row_file(index))]);
        }
        let mut notes = notes(self.table, row, self.limits);
        if is_terse(self.table, self.limits) && row.section != Section::Singles {
            notes.clear();
        } else if is_terse(self.table, self.limits) && outcome.is_outside {
            notes.truncate(1);
        }
        line.with_notes(notes)
    }
}
