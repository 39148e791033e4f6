//! Lists the remedies that were tried, with the rows that each cures, shortens and makes worse.

use super::SurvivalReport;
use super::wording::{outage_words, reservation};
use crate::document::{Document, Row, Text, row};
use crate::format::duration;
use crate::limits::Limits;
use crate::style::Paint;
use winstorm_explore::studies::results::survival::{
    Advice, Change, Effect, MATERIAL_DIFFERENCE, MATERIAL_DIVISOR, Section,
};

/// The number of remedies in the short summary.
const SHOWN_MAX: usize = 3;
/// The number of effects of one kind that the short summary describes.
const EFFECTS_MAX: usize = 2;

pub(super) fn append(out: &mut Document, report: &SurvivalReport, limits: Limits) {
    let table = &report.table;
    if table.advice.is_empty() {
        return;
    }
    let has_pairs = table.rows.iter().any(|row| row.section != Section::Singles);
    let pairs = if has_pairs { " and one pair of each row" } else { "" };
    let scope = format!("each was tried on every single failure{pairs}{}", reservation(table));
    out.section_with("advice", &scope);

    let (helpful, useless): (Vec<_>, Vec<_>) =
        table.advice.iter().partition(|advice| advice.helps());
    let shown = if limits.verbose { helpful.len() } else { SHOWN_MAX };
    for (number, advice) in (1..).zip(helpful.iter().take(shown)) {
        out.list(remedy(number, advice, report, limits));
    }
    out.more(helpful.len(), shown, ", which --verbose and the report show");
    if !useless.is_empty() {
        let descriptions = Vec::from_iter(useless.iter().map(|advice| &advice.description[..]));
        let least = duration(MATERIAL_DIFFERENCE.as_secs_f64());
        let percent = 100 / MATERIAL_DIVISOR;
        out.paragraph(format!("no gain of {least} and {percent} %: {}", descriptions.join("; ")));
    }
}

fn remedy(number: usize, advice: &Advice, report: &SurvivalReport, limits: Limits) -> Vec<Row> {
    let mut rows = vec![row![format!("{number}."), Paint::Strong.text(&advice.description)]];
    for (label, change) in
        [("cures", Change::Cures), ("shortens", Change::Shortens), ("worsens", Change::Worsens)]
    {
        let effects = Vec::from_iter(advice.effects_that(change));
        let described = if limits.verbose { effects.len() } else { effects.len().min(EFFECTS_MAX) };
        let mut items = Vec::from_iter(effects[..described].iter().map(|effect| describe(effect)));
        if described < effects.len() {
            items.push(format!("{} more", effects.len() - described));
        }
        if !items.is_empty() {
            rows.push(row!["", Paint::Dim.text(label), items.join("; ")]);
        }
    }
    for text in advice.caveats.iter().map(String::as_str).chain(advice.drawback) {
        rows.push(row!["", Paint::Dim.text("but"), text]);
    }
    rows.push(row!["", Paint::Dim.text("try"), Text::code(report.command_with(number, advice))]);
    rows
}

/// Returns a phrase such as `node-1 (row 2, app: 21 min → 40 s)`.
fn describe(Effect { row, case, of, before, after, .. }: &Effect) -> String {
    let place = row.map_or("new part".into(), |index| format!("row {}", index + 1));
    format!("{case} ({place}, {of}: {} → {})", outage_words(*before), outage_words(*after))
}
