//! Lists the remedies that have a net gain, each with its side effects first.

use super::SurvivalReport;
use super::text::is_terse;
use super::wording::{SHOWN_ELSEWHERE, change_verb, effect_words};
use crate::document::{Document, Row, Text, row};
use crate::limits::Limits;
use crate::style::Paint;
use winstorm_explore::studies::results::survival::{Advice, Change, Section};

/// The number of remedies in the short summary.
const SHOWN_MAX: usize = 3;
/// The number of effects of one kind, and of caveats, that the short summary describes.
const EFFECTS_MAX: usize = 2;

pub(super) fn append(out: &mut Document, report: &SurvivalReport, limits: Limits) {
    let table = &report.table;
    if table.advice.is_empty() && table.rejected.is_empty() {
        return;
    }
    let has_pairs = table.rows.iter().any(|row| row.section != Section::Singles);
    let pairs = if has_pairs { " and at least one pair of each row" } else { "" };
    out.section_with("advice", &format!("each was tried on every single failure{pairs}"));

    let is_terse = is_terse(table, limits);
    let shown = if limits.verbose {
        table.advice.len()
    } else if is_terse {
        1
    } else {
        SHOWN_MAX
    };
    for (number, advice) in (1..).zip(table.advice.iter().take(shown)) {
        out.list(remedy(number, advice, report, limits));
    }
    for (number, advice) in (1..).zip(&table.advice).skip(shown) {
        out.item(row![format!("{number}."), &advice.description]);
    }
    if !table.rejected.is_empty() {
        let rejected =
            Vec::from_iter(table.rejected.iter().map(|advice| match advice.effects.first() {
                Some(worst) if worst.change == Change::Breaks => {
                    format!("{} (breaks {})", advice.description, worst.case)
                }
                _ => advice.description.clone(),
            }));
        out.paragraph(format!("no net gain: {}", rejected.join("; ")));
    }
}

fn remedy(number: usize, advice: &Advice, report: &SurvivalReport, limits: Limits) -> Vec<Row> {
    let shown = if limits.verbose { usize::MAX } else { EFFECTS_MAX };
    let mut rows = vec![row![format!("{number}."), Paint::Strong.text(&advice.description)]];
    if !advice.restores.is_empty() {
        rows.push(row!["", Paint::Dim.text("restores"), advice.restores.join(", ")]);
    }
    for effects in advice.effects.chunk_by(|a, b| a.change == b.change) {
        let change = effects[0].change;
        let (described, rest) = effects.split_at(effects.len().min(shown));
        let mut items = Vec::from_iter(described.iter().map(effect_words));
        // No side effect may hide in a count.
        if change.is_harm() {
            items.extend(rest.iter().map(|effect| effect.case.clone()));
        } else if !rest.is_empty() {
            items.push(format!("{} more", rest.len()));
        }
        let paint = if change.is_harm() { Paint::Bad } else { Paint::Dim };
        rows.push(row!["", paint.text(change_verb(change)), items.join("; ")]);
    }
    for text in advice.caveats.iter().take(shown).chain(&advice.drawback) {
        rows.push(row!["", Paint::Dim.text("but"), text]);
    }
    if advice.caveats.len() > shown {
        rows.push(row![
            "",
            "",
            format!("and {} more{SHOWN_ELSEWHERE}", advice.caveats.len() - shown)
        ]);
    }
    rows.push(row!["", Paint::Dim.text("try"), Text::code(report.command_with(number, advice))]);
    rows
}
