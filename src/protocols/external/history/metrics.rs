//! Computes the metrics and warnings of programs from the history.

use super::catalogue::{FAILURES, SENT, UNDELIVERED};
use super::invariants::PROGRAM_RUNS;
use super::recorder::ProgramHistory;
use std::cmp::Reverse;
use winstorm_base::figures::pluralize;
use winstorm_base::{SimTime, sorted_by_key};
use winstorm_scenario::View;
use winstorm_scenario::metrics::{Heading, Readings};

/// The number of destinations of undelivered packets that get a warning.
const WARNINGS_MAX: usize = 5;

/// The number of refused requests that get a warning of their own.
const REFUSALS_MAX: usize = 20;

pub(crate) fn measure(_: SimTime, view: &View<'_>, out: &mut Readings) {
    let Some(history) = view.history::<ProgramHistory>() else { return };
    for (metric, count) in [
        (&FAILURES, view.invariants.count(PROGRAM_RUNS) as u64),
        (&SENT, history.sent),
        (&UNDELIVERED, history.undelivered.values().sum()),
    ] {
        out.under(Heading::NETWORK).push(metric.count(&[], count as f64));
    }
    out.warnings.extend(history.refusals.iter().take(REFUSALS_MAX).cloned());
    if history.refusals.len() > REFUSALS_MAX {
        let others = pluralize((history.refusals.len() - REFUSALS_MAX) as u64, "other request");
        out.warnings.push(format!("winstorm refused {others} of programs"));
    }
    let worst = sorted_by_key(&history.undelivered, |&(_, &count)| Reverse(count));
    for ((to, reason), &count) in worst.into_iter().take(WARNINGS_MAX) {
        let packets = pluralize(count, "packet");
        out.warnings.push(format!("{packets} to {to} had no receiver: {reason}"));
    }
    if history.undelivered.len() > WARNINGS_MAX {
        let others = (history.undelivered.len() - WARNINGS_MAX) as u64;
        let others = pluralize(others, "other destination");
        out.warnings.push(format!("packets to {others} had no receiver"));
    }
}
