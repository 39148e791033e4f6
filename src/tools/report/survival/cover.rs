//! The first screen of the page. It is for a reader who has not run winstorm, and may read nothing else.

use super::wording::{OTHER_STATES, explains, minutes, occurrence, prospects, risk_title};
use super::{estimate, text};
use crate::document::Document;
use crate::format::escape;
use crate::style::Paint;
use winstorm_explore::studies::comparison::Outage;
use winstorm_explore::studies::results::survival::{
    CaseResult, Change, Effect, Survival, SurvivalRow, SurvivalTable,
};
use winstorm_results::labels::capitalize;

/// The number of risks, and of kinds of client, on the first screen.
const SHOWN_MAX: usize = 3;
const NO_REMEDY: &str = "No setting that was tried helps.";
const NEVER_COMPARED: &str =
    "This is a simulation, and its model was never compared with a real Windows installation.";
/// The number of the scenario's guesses that are named.
const GUESSES_MAX: usize = 8;

/// Appends the first screen. `picture` is the map as SVG.
pub(super) fn append(out: &mut Document, table: &SurvivalTable, picture: Option<&str>) {
    let estimates = table.availability.iter().take(SHOWN_MAX).map(estimate::statement);
    let pairs = Vec::from_iter(text::about_pairs(table));
    for statement in
        [text::about_start(table), text::about_singles(table), pairs, estimates.collect()].concat()
    {
        out.headline(capitalize(&statement));
    }

    if let Some(clause) = estimate::about_missing_parts(table) {
        out.paragraph(Paint::Bad.text(capitalize(&clause) + "; see below."));
    }

    let mut html = String::from("<div class=\"cover\">");
    html.extend(picture.map(|svg| format!("<figure class=\"chart\">{svg}</figure>")));
    html += "<div>";
    let heading =
        if table.availability.is_empty() { "The worst failures" } else { "The largest risks" };
    html += &box_of(heading, "ol", &risks(table));
    html += &format!("<h3>The best remedy that was tried</h3><p>{}</p></div>", best_remedy(table));

    let (mut guessed, mut left_out) = (vec![NEVER_COMPARED.to_string()], Vec::new());
    if let Some(basis) = table.basis.as_ref().filter(|_| !table.availability.is_empty()) {
        guessed.extend(estimate::guessed_rates(basis));
        guessed.extend_from_slice(&basis.caveats);
        left_out = estimate::left_out(table, basis);
    }
    if !table.guessed.is_empty() {
        let (named, rest) = table.guessed.split_at(table.guessed.len().min(GUESSES_MAX));
        let more =
            if rest.is_empty() { String::new() } else { format!("; and {} more", rest.len()) };
        guessed.push(format!("The scenario marks as guessed: {}{more}.", named.join("; ")));
    }
    left_out.extend_from_slice(&table.warnings);
    for (heading, sentences) in
        [("What is guessed or uncertain", guessed), ("What is left out", left_out)]
    {
        let items = Vec::from_iter(sentences.iter().map(|sentence| prose(sentence)));
        html += &format!("<div class=\"limits\">{}</div>", box_of(heading, "ul", &items));
    }
    out.markup(&(html + "</div>"));
}

/// Returns an item of HTML for each of the largest risks or, without an estimate, for the worst rows.
fn risks(table: &SurvivalTable) -> Vec<String> {
    let mut items = Vec::new();
    for risk in table.largest_risks() {
        let mut figures = format!("{} a year", minutes(risk.minutes_per_year));
        figures.extend((table.availability.len() > 1).then(|| format!(" for {}", risk.clients)));
        figures.extend(occurrence(risk).map(|text| format!(" ({text})")));
        let remedy = risk.row.map_or(NO_REMEDY.into(), |index| remedy_for(index, table));
        let reasons = match risk.row.map(|row| &table.rows[row]) {
            Some(row) if explains(row, risk) => reasons(row),
            Some(_) => vec![format!("That is {OTHER_STATES}.")],
            None => Vec::new(),
        };
        items.push(item(&risk_title(risk, table), &figures, reasons, remedy));
    }
    for (index, row) in table.rows.iter().enumerate().filter(|_| table.availability.is_empty()) {
        let CaseResult { case, outcome, .. } = row.first();
        let figures = match row.worst_figures().longest_found() {
            _ if outcome.verdict != Survival::Survives => outcome.verdict.words().into(),
            outage @ (Outage::Ended { .. } | Outage::Endless) => {
                format!("an outage of {outage}, the longest that was found")
            }
            Outage::None | Outage::NotMeasured | Outage::HostsLost => continue,
        };
        if !outcome.is_outside {
            items.push(item(
                &case.title(&table.failures),
                &figures,
                reasons(row),
                remedy_for(index, table),
            ));
        }
    }
    items.truncate(SHOWN_MAX);
    items
}

/// Returns a sentence that names the first remedy which cures the row at `index`, or else helps it.
fn remedy_for(index: usize, table: &SurvivalTable) -> String {
    let first_that = |acts: fn(Change) -> bool| {
        let counts = |effect: &Effect| effect.row == Some(index) && acts(effect.change);
        table.advice.iter().find(|advice| advice.effects.iter().any(counts))
    };
    let cure = first_that(|change| change == Change::Cures);
    let Some(advice) = cure.or_else(|| first_that(|change| !change.is_harm())) else {
        return NO_REMEDY.into();
    };
    let is_enough =
        cure.is_some() || table.rows[index].first().outcome.verdict == Survival::Survives;
    let label = if is_enough { "Remedy" } else { "This helps, but is no cure" };
    format!("{label}: {}.", advice.description)
}

/// Returns sentences that say why the outage of `row` occurs, and what an operator must do about it.
fn reasons(row: &SurvivalRow) -> Vec<String> {
    let outcome = &row.first().outcome;
    let mut sentences = Vec::from_iter(outcome.reason.as_ref().map(|reason| reason.brief.clone()));
    if outcome.verdict == Survival::SplitBrain {
        sentences.insert(0, "A group runs on two nodes at once for a while.".into());
    }
    if !outcome.replication_gaps.is_empty() || outcome.verdict == Survival::NamesAreLost {
        sentences.extend(outcome.losses.first().map(|clause| capitalize(clause) + "."));
    }
    // The cluster's own trouble is then not the only one, and a remedy for it would not suffice.
    if outcome.verdict == Survival::StaysDown {
        sentences.extend(outcome.losses.last().map(|clause| capitalize(clause) + "."));
    }
    if !outcome.operator.is_empty() {
        sentences.push(format!("An operator must {}.", outcome.operator.join(", then ")));
    }
    sentences
}

/// Describes a risk, with `sentences` about its reason, and its `remedy`.
fn item(title: &str, figures: &str, mut sentences: Vec<String>, remedy: String) -> String {
    sentences.push(remedy);
    let (title, sentences) = (escape(title), prose(&sentences.join(" ")));
    format!("<b>{title}</b>: {}. <span class=\"soft\">{sentences}</span>", escape(figures))
}

/// Returns the best remedy with its gain and its costs, as HTML.
fn best_remedy(table: &SurvivalTable) -> String {
    let Some(best) = table.advice.first() else {
        return capitalize(&text::about_best_remedy(table).unwrap_or("none has a net gain".into()))
            + ".";
    };
    let mut gain = prospects(best, table);
    gain.truncate(SHOWN_MAX);
    let gain =
        if gain.is_empty() { String::new() } else { format!("For {}. ", gain.join("; for ")) };
    let mut costs =
        Vec::from_iter(text::side_effects(best).map(|predicate| format!("But it {predicate}.")));
    costs.extend(
        best.drawback.as_ref().or(best.caveats.first()).map(|text| format!("Caveat: {text}")),
    );
    let description = escape(&capitalize(&best.description));
    format!(
        "<b>{description}.</b> {}<span class=\"soft\">{}</span>",
        escape(&gain),
        prose(&costs.join(" "))
    )
}

/// Returns `text` as HTML, in which the words between backticks are code.
fn prose(text: &str) -> String {
    let mut html = String::new();
    for (index, part) in text.split('`').map(escape).enumerate() {
        html += &if index % 2 == 1 { format!("<code>{part}</code>") } else { part };
    }
    html
}

/// Returns a heading and a list with the given `tag`, or nothing if there are no `items`. They are HTML.
fn box_of(heading: &str, tag: &str, items: &[String]) -> String {
    if items.is_empty() {
        return String::new();
    }
    format!("<h3>{heading}</h3><{tag}><li>{}</li></{tag}>", items.join("</li><li>"))
}
