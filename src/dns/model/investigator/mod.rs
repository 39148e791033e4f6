//! Explains failed, wrong and slow lookups of hosts that have a resolver, and the DNS metrics.
//!
//! `lookup` and `answers` follow a name through the resolver, `path` through the servers, and
//! `records` explains why a zone lacks a record or has a wrong one. `docs/dns.md` lists the causes.

mod answers;
mod case;
mod history;
mod lookup;
mod path;
mod records;

use super::metrics::{FROM_WINS, REFUSED, WINS_SILENT};
use super::setup::DnsSetup;
use crate::DnsServerEvent;
use case::Case;
use history::History;
use std::any::Any;
use std::sync::Arc;
use winstorm_scenario::{FailedMetric, Inquiry, Investigator, Plan, Setup, View};
use winstorm_sim::HostEvent;

pub(super) fn investigator(plan: &Arc<Plan>) -> Option<Box<dyn Investigator>> {
    DnsSetup.is_used_by(plan).then(|| Box::new(History::new(plan.hosts.len())) as _)
}

impl Investigator for History {
    fn on_event(&mut self, host_event: &HostEvent<'_>, _: &View<'_>) {
        self.record(host_event);
    }

    fn answer(&self, question: &dyn Any, inquiry: &mut Inquiry<'_>) {
        let (plan, world) = (inquiry.view.plan, inquiry.view.world);
        let mut case = Case { inquiry, plan, world, history: self };
        if let Some(lookup) = question.downcast_ref() {
            return case.explain_lookup(lookup);
        }
        let Some(FailedMetric(metric)) = question.downcast_ref() else { return };
        if metric == REFUSED.name
            && let Some((name, &(_, server, Err(why)))) =
                self.updates.iter().find(|(_, (.., result))| result.is_err())
        {
            case.refused_update(server, name, why);
        } else if metric == WINS_SILENT.name
            && let Some(((server, name), _)) =
                self.wins.iter().find(|(_, (_, event))| *event == DnsServerEvent::WinsSilent)
        {
            case.failed_wins_lookup(*server, name);
        } else if metric == FROM_WINS.name
            && let Some((server, name)) = self.found_in_wins.first()
        {
            case.used_wins_lookup(*server, name);
        }
    }
}
