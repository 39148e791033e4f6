//! The words for verdicts and outages, which the tables, the matrices and the advice share.

use crate::format::duration;
use crate::sections::rows::seconds;
use crate::style::Paint;
use winstorm_explore::studies::results::survival::{Outage, Survival, SurvivalTable};

pub(super) fn verdict_words(verdict: Survival) -> &'static str {
    match verdict {
        Survival::Survives => "survives",
        Survival::ClientsStayOut => "clients stay out",
        Survival::NeedsOperator => "needs an operator",
        Survival::StaysDown => "stays down",
    }
}

pub(super) fn verdict_paint(verdict: Survival) -> Paint {
    match verdict {
        Survival::Survives => Paint::Good,
        Survival::NeedsOperator => Paint::Open,
        Survival::ClientsStayOut | Survival::StaysDown => Paint::Bad,
    }
}

/// Returns the length of an outage for a cell, as the report of its run gives it.
pub(super) fn outage_words(outage: Outage) -> String {
    match outage {
        Outage::HostsLost => "lost too".into(),
        Outage::None => "none".into(),
        Outage::Ended { duration_ns } => duration(seconds(duration_ns)),
        Outage::Endless => "no end".into(),
    }
}

/// Returns the qualification of any claim that a service survives, which is usually empty.
pub(super) fn reservation(table: &SurvivalTable) -> &'static str {
    let is_complete = table.services.iter().all(|service| service.not_simulated.is_empty());
    if is_complete { "" } else { ", as far as the service is simulated" }
}
