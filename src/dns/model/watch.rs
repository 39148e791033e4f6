//! Metrics for DNS servers.

use super::plan::DnsPlanExt;
use super::server::DnsNews;
use crate::{DnsServerEvent, DnsStatus};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::definition::{Definition, measures};
use winstorm_scenario::metrics::{Counts, Heading, Readings, Watcher};
use winstorm_sim::Happening;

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
