//! The words and colors that the sections of a survival table share.

use crate::format::pluralize;
use crate::style::Paint;
use winstorm_base::SimDuration;
use winstorm_base::figures::two_digits;
use winstorm_explore::studies::comparison::Outage;
use winstorm_explore::studies::results::availability::{
    Availability, NOTABLE_SHARE, Prospect, Risk, outage_of,
};
use winstorm_explore::studies::results::survival::{
    Advice, Change, Effect, Return, Section, Survival, SurvivalRow, SurvivalTable,
};

/// The end of a line that counts what the short summary leaves out.
pub(super) const SHOWN_ELSEWHERE: &str = ", which --verbose and the report show";

/// The origin of the outages that their row does not [explain](explains).
pub(super) const OTHER_STATES: &str = "when groups or votes have moved to other nodes";

/// The longest outage that is no reason to change a cluster, or to hesitate before patching a node.
pub(super) const BRIEF_OUTAGE_MAX: SimDuration = SimDuration::from_mins(2);

pub(super) fn verdict_paint(verdict: Survival) -> Paint {
    match verdict {
        Survival::Survives => Paint::Good,
        Survival::NewConnectionsFail | Survival::NeedsOperator => Paint::Open,
        Survival::SplitBrain
        | Survival::NamesAreLost
        | Survival::ReplicationStops
        | Survival::ClientsStayOut
        | Survival::StaysDown => Paint::Bad,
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

/// Returns a figure of an estimate with two digits, unless it is too small to matter.
pub(super) fn figure(value: f64) -> String {
    if 0.0 < value && value < 0.01 { "<0.01".into() } else { two_digits(value.max(0.0)) }
}

/// Returns a time such as `41 min`.
pub(super) fn minutes(minutes: f64) -> String {
    format!("{} min", figure(minutes))
}

/// Returns a phrase such as `4 times a year` or `once in 90 years`.
pub(super) fn frequency(per_year: f64) -> String {
    match per_year {
        ..0.95 => format!("once in {} years", two_digits(1.0 / per_year)),
        0.95..1.05 => "once a year".into(),
        _ => format!("{} times a year", two_digits(per_year)),
    }
}

/// Returns a phrase such as `once in 90 years, for 2.7 h`, unless `risk` causes no outage.
pub(super) fn occurrence(risk: &Risk) -> Option<String> {
    let length = match risk.minutes_each? {
        short @ ..1.5 => format!("{} s", two_digits(short * 60.0)),
        long @ 100.0.. => format!("{} h", two_digits(long / 60.0)),
        length => minutes(length),
    };
    Some(format!("{}, for {length}", frequency(risk.outages_per_year)))
}

/// Returns whether `row` shows an outage about as long as those of `risk`. If not, they have another reason.
pub(super) fn explains(row: &SurvivalRow, risk: &Risk) -> bool {
    let on_return = row.returns.iter().map(|own| own.outage);
    let shown = on_return.fold(row.first().outcome.longest_outage(), Outage::max);
    shown > Outage::None && !outage_of(risk.minutes_each.unwrap_or_default()).exceeds(shown)
}

/// Returns a phrase such as `node-1 or node-2`, or `link a, then link b (or 3 like cases)`.
pub(super) fn risk_title(risk: &Risk, table: &SurvivalTable) -> String {
    let is_single = risk.row.is_some_and(|row| table.rows[row].section == Section::Singles);
    let named = if is_single && risk.causes.len() == 2 { 2 } else { 1 };
    let mut title = risk.causes[..named.min(risk.causes.len())].join(" or ");
    if risk.causes.len() > named {
        title += &format!(" (or {})", pluralize((risk.causes.len() - named) as u64, "like case"));
    }
    title
}

/// Returns a phrase such as `office: 41 → 2.8 min a year` for each kind of client, the largest gain first.
pub(super) fn prospects(advice: &Advice, table: &SurvivalTable) -> Vec<String> {
    let mut pairs = Vec::from_iter(table.availability.iter().zip(&advice.availability));
    pairs.sort_by(|&one, &other| saving(other).total_cmp(&saving(one)));
    let mut phrases = Vec::new();
    for (now, then) in pairs {
        let (before, after) = (figure(now.minutes_per_year), figure(then.minutes_per_year));
        let mut phrase = format!("{}: {before} → {after} min a year", now.clients);
        if then.apart_minutes_per_year.max(now.apart_minutes_per_year)
            > NOTABLE_SHARE * then.minutes_per_year
        {
            let (before, after) =
                (figure(now.apart_minutes_per_year), figure(then.apart_minutes_per_year));
            phrase += &format!(", plus {before} → {after} while their site is cut off or lost");
        }
        if then.bound_minutes_per_year
            > NOTABLE_SHARE * then.minutes_per_year.max(saving((now, then)))
        {
            phrase += &format!(
                ", but what was not simulated may add {}",
                figure(then.bound_minutes_per_year)
            );
        }
        phrases.push(phrase);
    }
    phrases
}

/// Returns the minutes a year that a remedy saves.
fn saving((now, then): (&Availability, &Prospect)) -> f64 {
    now.minutes_per_year + now.apart_minutes_per_year
        - then.minutes_per_year
        - then.apart_minutes_per_year
}

/// Returns a clause such as `when node-1 is repaired: no outage`.
pub(super) fn return_words(
    Return { part, is_patching, were_out, outage, is_split, caveats }: &Return,
) -> String {
    let event = if *is_patching { format!("{part} ends") } else { format!("{part} is repaired") };
    let result = match (were_out, outage) {
        (true, Outage::Endless) => "clients stay out".into(),
        (true, Outage::None) => "clients are back at once".into(),
        (true, outage) => format!("clients are back after {outage}"),
        (false, Outage::None) => "no outage".into(),
        (false, Outage::Endless) => "clients go out, and stay out".into(),
        (false, outage) => format!("an outage of {outage}"),
    };
    let split =
        if *is_split { ", and a group runs on two nodes at once (split brain)" } else { "" };
    let words = format!("when {event}: {result}{split}");
    if caveats.is_empty() { words } else { format!("{words}. {}", caveats.join(" ")) }
}
