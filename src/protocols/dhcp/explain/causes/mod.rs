//! Explains why a host has no leased address or an unsuitable option, and the DHCP metrics.

mod address;
mod case;
mod options;

use crate::history::metrics::{ADDRESS_TIME, CONFLICTS, EXHAUSTED, LOST, REFUSED, WITHOUT};
use crate::history::recorder::DhcpHistory;
use case::Case;
use std::any::Any;
use winstorm_scenario::{FailedMetric, Inquiry, MissingAddress};

pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let Some(history) = inquiry.view.history::<DhcpHistory>() else { return };
    let plan = inquiry.view.plan;
    let world = inquiry.view.world;
    let mut case = Case { inquiry, plan, world, history };
    if let Some(MissingAddress(host)) = question.downcast_ref() {
        if let Some(wait) = history.clients.waiting.get(host) {
            case.explain_wait(wait);
        } else {
            case.explain_foreign_lease(*host);
        }
    } else if let Some(question) = question.downcast_ref() {
        case.explain_option(question);
    } else if let Some(FailedMetric(metric)) = question.downcast_ref() {
        case.explain_metric(metric);
    }
}

impl Case<'_, '_> {
    /// Explains the metric `name` by one of the events that it counts. Returns `None` if there is
    /// no such event.
    fn explain_metric(&mut self, name: &str) -> Option<()> {
        let DhcpHistory { clients, servers, .. } = self.history;
        if name == WITHOUT.name {
            self.explain_wait(clients.waiting.values().min_by_key(|wait| wait.since)?);
        } else if name.starts_with(ADDRESS_TIME.name) {
            let waits = clients.waiting.values().chain(&clients.longest_wait);
            let longest = waits.max_by_key(|wait| wait.length(self.inquiry.at))?;
            self.explain_wait(longest);
        } else if name == LOST.name {
            self.explain_wait(clients.first_loss.as_ref()?);
        } else if name == EXHAUSTED.name {
            let &(server, scope) = servers.exhausted.keys().next()?;
            self.exhausted(server, scope);
        } else if name == CONFLICTS.name {
            self.conflict(servers.conflicts.values().next()?);
        } else if name == REFUSED.name {
            self.refused(servers.refusals.values().next()?);
        }
        Some(())
    }
}
