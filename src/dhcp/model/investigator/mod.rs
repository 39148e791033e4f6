//! Explains why a host has no leased address or an unsuitable option, and the DHCP metrics.
//!
//! `docs/dhcp.md` lists the causes.

mod address;
mod case;
mod options;

use super::checks::DhcpSetup;
use super::metrics::{ADDRESS_TIME, CONFLICTS, EXHAUSTED, LOST, REFUSED, WITHOUT};
use case::{Case, History};
use std::any::Any;
use std::sync::Arc;
use winstorm_scenario::{FailedMetric, Inquiry, Investigator, MissingAddress, Plan, Setup, View};
use winstorm_sim::HostEvent;

pub(super) fn investigator(plan: &Arc<Plan>) -> Option<Box<dyn Investigator>> {
    DhcpSetup.is_used_by(plan).then(|| Box::<History>::default() as _)
}

impl Investigator for History {
    fn on_event(&mut self, host_event: &HostEvent<'_>, view: &View<'_>) {
        self.record(host_event, view.world);
    }

    fn answer(&self, question: &dyn Any, inquiry: &mut Inquiry<'_>) {
        let (plan, world, at) = (inquiry.view.plan, inquiry.view.world, inquiry.at);
        let mut case = Case { inquiry, plan, world, history: self };
        if let Some(MissingAddress(host)) = question.downcast_ref() {
            self.waiting.get(host).into_iter().for_each(|wait| case.explain_wait(wait));
        } else if let Some(question) = question.downcast_ref() {
            case.explain_option(question);
        } else if let Some(FailedMetric(metric)) = question.downcast_ref() {
            let waits = self.waiting.values().chain(&self.longest_wait);
            let wait = match metric.as_str() {
                name if name == WITHOUT.name => self.waiting.values().min_by_key(|it| it.since),
                name if name.starts_with(ADDRESS_TIME.name) => {
                    waits.max_by_key(|it| it.until.min(at).since(it.since))
                }
                name if name == LOST.name => self.first_loss.as_ref(),
                name if name == EXHAUSTED.name => {
                    return self.exhausted.keys().take(1).for_each(|it| case.exhausted(it.0, it.1));
                }
                name if name == CONFLICTS.name => {
                    return self.conflicts.values().take(1).for_each(|it| case.conflict(it));
                }
                name if name == REFUSED.name => {
                    return self.refusals.values().take(1).for_each(|it| case.refused(it));
                }
                _ => None,
            };
            wait.into_iter().for_each(|wait| case.explain_wait(wait));
        }
    }
}
