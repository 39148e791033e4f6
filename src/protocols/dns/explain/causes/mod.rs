//! Explains failed, wrong and slow lookups of hosts that have a resolver, and the DNS metrics.
//!
//! `lookup` and `answers` follow a name through the resolver, `path` through the servers, and
//! `records` explains why a zone lacks a record or has a wrong one.

mod answers;
mod case;
mod lookup;
mod path;
mod records;

use crate::history::catalogue::{FROM_WINS, REFUSED, WINS_SILENT};
use crate::history::recorder::DnsHistory;
use crate::machines::server::DnsServerEvent;
use case::Case;
use std::any::Any;
use winstorm_scenario::{FailedMetric, Inquiry};

/// Answers `question` if it is about a lookup or a metric of DNS.
pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let Some(history) = inquiry.view.history::<DnsHistory>() else { return };
    let plan = inquiry.view.plan;
    let world = inquiry.view.world;
    let mut case = Case { inquiry, plan, world, history };
    if let Some(lookup) = question.downcast_ref() {
        case.explain_lookup(lookup);
    } else if let Some(FailedMetric(metric)) = question.downcast_ref() {
        case.explain_metric(metric);
    }
}

impl Case<'_, '_> {
    /// Explains one of the events that `metric` counts.
    fn explain_metric(&mut self, metric: &str) {
        let history = self.history;
        if metric == REFUSED.name {
            for (name, update) in &history.updates {
                if let Some(why) = update.refusal {
                    return self.refused_update(update.server, name, why);
                }
            }
        } else if metric == WINS_SILENT.name {
            for ((server, name), (_, event)) in &history.wins {
                if *event == DnsServerEvent::WinsSilent {
                    return self.failed_wins_lookup(*server, name);
                }
            }
        } else if metric == FROM_WINS.name
            && let Some((server, name)) = history.found_in_wins.first()
        {
            self.used_wins_lookup(*server, name);
        }
    }
}
