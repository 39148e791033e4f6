//! The definitions of the DNS metrics, and the events that each counts.

use crate::keys::plan::DnsPlanExt;
use crate::machines::message::DnsStatus;
use crate::machines::server::DnsServerEvent;
use winstorm_scenario::metrics::definition::{MetricDefinition, metrics};
use winstorm_scenario::{FaultPlan, Plan};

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

/// Returns the metric that counts `event`, if one does.
pub(super) fn counter_of(event: DnsServerEvent) -> Option<&'static MetricDefinition> {
    match event {
        DnsServerEvent::Answered(DnsStatus::Done) => Some(&YES),
        DnsServerEvent::Answered(_) => Some(&NO),
        DnsServerEvent::WinsAnswered(Some(_)) => Some(&FROM_WINS),
        DnsServerEvent::WinsAnswered(None) | DnsServerEvent::ForwarderAnswered(_) => None,
        DnsServerEvent::WinsSilent => Some(&WINS_SILENT),
        DnsServerEvent::Updated => Some(&UPDATES),
        DnsServerEvent::Replicated => None,
        DnsServerEvent::UpdateRefused(_) => Some(&REFUSED),
    }
}
