//! Formats browser events as trace text.

use super::descriptions::describe_browse_outcome;
use super::events::{BrowseRequestEvent, BrowserEventKind, BrowserProtocolEvent};
use super::plan::BrowserPlanExt;
use super::service::browser_statuses;
use crate::describe::describe_election_step;
use crate::wire::browse::FrameKind;
use std::sync::Arc;
use winstorm_base::figures::abbreviate_list;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Routine};
use winstorm_scenario::{Annotation, EventFormatter, HostRef, Plan, host_name_at};
use winstorm_sim::{HostEvent, World};

struct BrowserFormatter(Arc<Plan>);

pub(super) fn formatter(plan: &Arc<Plan>) -> Option<Box<dyn EventFormatter>> {
    plan.browsers().next()?;
    Some(Box::new(BrowserFormatter(plan.clone())))
}

impl EventFormatter for BrowserFormatter {
    fn describe(&mut self, host_event: &HostEvent<'_>, world: &World) -> Option<Annotation> {
        if let Some(BrowseRequestEvent::Finished(_, outcome)) = host_event.kind.protocol_event() {
            let kind = if outcome.is_ok() { Routine } else { Decision };
            return Some(Annotation::new(
                kind,
                format!("browses, and {}", describe_browse_outcome(outcome)),
                Vec::new(),
            ));
        }
        Some(match &host_event.kind.protocol_event::<BrowserProtocolEvent>()?.1 {
            BrowserEventKind::Contest(domain, turn) => {
                let domain = domain.text().to_string();
                Annotation::new(Decision, describe_election_step(*turn, &domain), vec![domain])
            }
            &BrowserEventKind::Received(FrameKind::LocalMasterAnnouncement, from) => {
                let domain = browser_statuses(HostRef(host_event.host.0), world)
                    .next()?
                    .electorate
                    .group
                    .text()
                    .to_string();
                let other = host_name_at(&self.0, world, from);
                Annotation::new(
                    Decision,
                    format!(
                        "is master of {domain}, and hears {other} announce itself as master too"
                    ),
                    vec![domain],
                )
            }
            BrowserEventKind::Announced(name, period) => {
                let name = name.text().to_string();
                Annotation::new(
                    Routine,
                    format!("notes an announcement of {name}, with a period of {period}"),
                    vec![name],
                )
            }
            BrowserEventKind::Listed(_, changes) if !changes.is_empty() => {
                let names = |new| {
                    changes.iter().filter(move |it| it.1 == new).map(|it| it.0.text().to_string())
                };
                let parts = [("adds", true, "to"), ("drops", false, "from")].into_iter();
                let parts = parts.filter(|part| names(part.1).next().is_some());
                let parts = parts.map(|(does, new, way)| {
                    format!("{does} {} {way} its list", abbreviate_list(names(new)))
                });
                Annotation::new(
                    Change,
                    parts.collect::<Vec<_>>().join(", and "),
                    names(true).chain(names(false)).collect(),
                )
            }
            BrowserEventKind::Fetched(from, Ok(())) => {
                Annotation::new(Routine, format!("fetches the list of {}", from.text()), Vec::new())
            }
            // The remaining events already appear in the timeline or as packets.
            BrowserEventKind::Status(_)
            | BrowserEventKind::Election(..)
            | BrowserEventKind::Sent(..)
            | BrowserEventKind::Received(..)
            | BrowserEventKind::Listed(..)
            | BrowserEventKind::NoDomainMaster
            | BrowserEventKind::Fetched(_, Err(_)) => return None,
        })
    }
}
