//! Formats browser events as trace text.

use super::news::{AtBrowser, BrowseNews, BrowserNews};
use super::plan::BrowserPlanExt;
use super::service::posts;
use super::telling::outcome_in_words;
use crate::describe::turn_in_words;
use crate::wire::browse::FrameKind;
use std::sync::Arc;
use winstorm_base::figures::some_of;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Routine};
use winstorm_scenario::{HostRef, Narrator, Plan, Saying, machine_at};
use winstorm_sim::{Happening, World};

struct BrowserNarrator(Arc<Plan>);

pub(super) fn narrator(plan: &Arc<Plan>) -> Option<Box<dyn Narrator>> {
    plan.browsers().next()?;
    Some(Box::new(BrowserNarrator(plan.clone())))
}

impl Narrator for BrowserNarrator {
    fn tell(&mut self, happening: &Happening<'_>, world: &World) -> Option<Saying> {
        if let Some(BrowseNews::Ends(_, outcome)) = happening.what.news() {
            let kind = if outcome.is_ok() { Routine } else { Decision };
            return Some((kind, format!("browses, and {}", outcome_in_words(outcome)), Vec::new()));
        }
        Some(match &happening.what.news::<BrowserNews>()?.1 {
            AtBrowser::Contest(domain, turn) => {
                let domain = domain.text().to_string();
                (Decision, turn_in_words(*turn, &domain), vec![domain])
            }
            &AtBrowser::Heard(FrameKind::LocalMasterAnnouncement, from) => {
                let domain = posts(HostRef(happening.host.0), world)
                    .next()?
                    .electorate
                    .group
                    .text()
                    .to_string();
                let other = machine_at(&self.0, world, from);
                (
                    Decision,
                    format!(
                        "is master of {domain}, and hears {other} announce itself as master too"
                    ),
                    vec![domain],
                )
            }
            AtBrowser::Announced(name, period) => {
                let name = name.text().to_string();
                (
                    Routine,
                    format!("notes an announcement of {name}, with a period of {period}"),
                    vec![name],
                )
            }
            AtBrowser::Listed(_, changes) if !changes.is_empty() => {
                let names = |new| {
                    changes.iter().filter(move |it| it.1 == new).map(|it| it.0.text().to_string())
                };
                let parts = [("adds", true, "to"), ("drops", false, "from")].into_iter();
                let parts = parts.filter(|part| names(part.1).next().is_some());
                let parts = parts.map(|(does, new, way)| {
                    format!("{does} {} {way} its list", some_of(names(new)))
                });
                (
                    Change,
                    parts.collect::<Vec<_>>().join(", and "),
                    names(true).chain(names(false)).collect(),
                )
            }
            AtBrowser::Fetched(from, Ok(())) => {
                (Routine, format!("fetches the list of {}", from.text()), Vec::new())
            }
            // The remaining events already appear in the timeline or as packets.
            AtBrowser::Post(_)
            | AtBrowser::Election(..)
            | AtBrowser::Sent(..)
            | AtBrowser::Heard(..)
            | AtBrowser::Listed(..)
            | AtBrowser::NoDomainMaster
            | AtBrowser::Fetched(_, Err(_)) => return None,
        })
    }
}
