//! Metrics for DNS servers.

use super::plan::DnsPlanExt;
use super::server::DnsProtocolEvent;
use crate::{DnsServerEvent, DnsStatus};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::definition::{MetricDefinition, metrics};
use winstorm_scenario::metrics::{Collector, Counts, Heading, Readings};
use winstorm_scenario::{FaultPlan, Plan};
use winstorm_sim::HostEvent;

metrics! {
    YES = "dns.positive_responses", "Positive DNS responses", "1", Neither, has_zones,
        "The number of queries that DNS servers answered with an address.";
    NO = "dns.negative_responses", "Negative DNS responses", "1", Neither, has_zones,
        "The number of queries that DNS servers answered without an address.";
    FROM_WINS = "dns.found_in_wins", "DNS answers obtained from WINS",
        "1", Neither, has_zones, Cost,
        "The number of addresses that DNS servers obtained from WINS through the WINS record of a \
         zone. Each one is a hidden dependency on WINS.";
    WINS_SILENT = "dns.wins_silent", "Unanswered WINS queries from DNS", "1", Less, has_zones, Cost,
        "The number of times that a DNS server queried WINS through the WINS record of a zone and \
         no WINS server answered.";
    UPDATES = "dns.updates", "DNS updates accepted", "1", Neither, has_zones,
        "The number of dynamic updates from hosts that DNS servers accepted.";
    REFUSED = "dns.updates_refused", "DNS updates refused", "1", Less, has_zones, Cost,
        "The number of dynamic updates from hosts that DNS servers refused.";
}

fn has_zones(plan: &Plan, _: &[&FaultPlan]) -> Option<&'static str> {
    plan.dns_servers().next().is_none().then_some("no host has a `dns_server`")
}

struct DnsCollector(Counts);

pub(super) fn collector(plan: &Arc<Plan>) -> Option<Box<dyn Collector>> {
    plan.dns_servers().next()?;
    Some(Box::new(DnsCollector(Counts::of(METRICS, MetricDefinition::is_counter))))
}

impl Collector for DnsCollector {
    fn on_event(&mut self, host_event: &HostEvent<'_>) -> Option<String> {
        let counted = match host_event.kind.protocol_event::<DnsProtocolEvent>()?.1 {
            DnsServerEvent::Answered(DnsStatus::Done) => &YES,
            DnsServerEvent::Answered(_) => &NO,
            DnsServerEvent::WinsAnswered(address) => address.map(|_| &FROM_WINS)?,
            DnsServerEvent::WinsSilent => &WINS_SILENT,
            DnsServerEvent::Updated => &UPDATES,
            DnsServerEvent::UpdateRefused(_) => &REFUSED,
        };
        self.0.add(counted, 1);
        None
    }

    fn end(&mut self, _: SimTime, out: &mut Readings) {
        out.under(Heading::SERVERS).extend(self.0.metrics(&[]));
    }
}
