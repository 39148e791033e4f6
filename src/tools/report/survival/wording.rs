//! The words and colors that the tables, the matrices and the advice share.

use crate::style::Paint;
use winstorm_explore::studies::results::survival::{Change, Effect, Survival};

/// The end of a line that counts what the short summary leaves out.
pub(super) const SHOWN_ELSEWHERE: &str = ", which --verbose and the report show";

pub(super) fn verdict_paint(verdict: Survival) -> Paint {
    match verdict {
        Survival::Survives => Paint::Good,
        Survival::NewConnectionsFail | Survival::NeedsOperator => Paint::Open,
        Survival::NamesAreLost | Survival::ClientsStayOut | Survival::StaysDown => Paint::Bad,
    }
}

pub(super) fn change_verb(change: Change) -> &'static str {
    match change {
        Change::Breaks => "breaks",
        Change::Lengthens => "lengthens",
        Change::Cures => "cures",
        Change::Eases => "eases",
        Change::Shortens => "shortens",
    }
}

/// Returns a phrase such as `node-1 (row 2, app: 21 min → 40 s)`.
pub(super) fn effect_words(Effect { row, case, of, before, after, .. }: &Effect) -> String {
    let place = row.map_or("new part".into(), |index| format!("row {}", index + 1));
    let column = of.as_ref().map(|title| format!(", {title}")).unwrap_or_default();
    format!("{case} ({place}{column}: {before} → {after})")
}
