//! What DNS servers did: in figures, and in words.

use super::server::DnsNews;
use crate::base::SimTime;
use crate::dns::{DnsServerEvent, DnsStatus};
use crate::measure::IncidentKind::{Change, Decision, Routine};
use crate::measure::definition::{Definition, measures};
use crate::measure::{Counts, Heading, Readings, Watcher};
use crate::scenario::{Narrator, Plan, Saying};
use crate::sim::{Happening, World};
use std::sync::Arc;

measures! {
    YES = "dns.answered_yes", "1", Neither, Zones, "Queries that DNS servers answered with an address.";
    NO = "dns.answered_no", "1", Neither, Zones, "Queries that they answered without one.";
    FROM_WINS = "dns.found_in_wins", "1", Neither, Zones,
        "Addresses that DNS servers got from WINS, by the WINS record of a zone: a hidden dependence.";
    WINS_SILENT = "dns.wins_silent", "1", Less, Zones, "How often they asked WINS so and no server answered.";
    UPDATES = "dns.updates", "1", Neither, Zones, "Dynamic updates of hosts that they took.";
    REFUSED = "dns.updates_refused", "1", Less, Zones, "Those that they refused.";
}

struct DnsCounts(Counts);

pub(super) fn watcher(plan: &Arc<Plan>) -> Option<Box<dyn Watcher>> {
    plan.dns_servers().next()?;
    Some(Box::new(DnsCounts(Counts::of(MEASURES, Definition::is_counter))))
}

impl Watcher for DnsCounts {
    fn happened(&mut self, happening: &Happening<'_>) -> Option<String> {
        let counted = match happening.what.news::<DnsNews>()?.1 {
            DnsServerEvent::Answered(DnsStatus::Done) => &YES,
            DnsServerEvent::Answered(_) => &NO,
            DnsServerEvent::WinsSaid(address) => address.map(|_| &FROM_WINS)?,
            DnsServerEvent::WinsSilent => &WINS_SILENT,
            DnsServerEvent::Updated => &UPDATES,
            DnsServerEvent::UpdateRefused(_) => &REFUSED,
        };
        self.0.add(counted, 1);
        None
    }

    fn end(&mut self, _: SimTime, out: &mut Readings) {
        out.under(Heading::Servers).extend(self.0.measures(&[]));
    }
}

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
