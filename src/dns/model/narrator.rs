//! Formats DNS server events as trace text.

use super::server::DnsNews;
use crate::{DnsServerEvent, DnsStatus};
use std::sync::Arc;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Routine};
use winstorm_scenario::{Narrator, Plan, Saying};
use winstorm_sim::{Happening, World};

struct DnsNarrator;

pub(super) fn narrator(_: &Arc<Plan>) -> Option<Box<dyn Narrator>> {
    Some(Box::new(DnsNarrator))
}

impl Narrator for DnsNarrator {
    fn tell(&mut self, happening: &Happening<'_>, _: &World) -> Option<Saying> {
        let DnsNews(name, event) = happening.what.news()?;
        let (kind, says) = match event {
            DnsServerEvent::Answered(DnsStatus::Done) => return None,
            DnsServerEvent::Answered(_) => (Decision, format!("has no address for {name}")),
            DnsServerEvent::WinsSaid(Some(at)) => {
                (Change, format!("learns from WINS that {name} is at {at}"))
            }
            DnsServerEvent::WinsSaid(None) => {
                (Routine, format!("learns that WINS does not know {name}"))
            }
            DnsServerEvent::WinsSilent => (Decision, format!("has asked WINS for {name} in vain")),
            DnsServerEvent::Updated => (Change, format!("takes an update of {name}")),
            DnsServerEvent::UpdateRefused(why) => {
                (Decision, format!("refuses an update of {name}: {why}"))
            }
        };
        Some((kind, says, super::packets::about(name)))
    }
}
