//! Describes the events of DNS servers in traces.

use super::packets::about;
use crate::host::server::DnsProtocolEvent;
use crate::machines::message::DnsStatus;
use crate::machines::server::DnsServerEvent;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Routine};
use winstorm_scenario::{Annotation, View};
use winstorm_sim::HostEvent;

/// Describes an event. An event that its packet shows in full is left out.
pub(crate) fn describe(event: &HostEvent<'_>, _: &View<'_>) -> Option<Annotation> {
    let DnsProtocolEvent(name, event) = event.kind.protocol_event()?;
    let (kind, description) = match event {
        DnsServerEvent::Answered(DnsStatus::Done)
        | DnsServerEvent::ForwarderAnswered(_)
        | DnsServerEvent::Replicated => return None,
        DnsServerEvent::Answered(_) => (Decision, format!("has no address for {name}")),
        DnsServerEvent::WinsAnswered(Some(at)) => {
            (Change, format!("learns from WINS that {name} is at {at}"))
        }
        DnsServerEvent::WinsAnswered(None) => {
            (Routine, format!("gets a negative response from WINS for {name}"))
        }
        DnsServerEvent::WinsSilent => (Decision, format!("gets no response from WINS for {name}")),
        DnsServerEvent::Updated => (Change, format!("accepts a dynamic update of {name}")),
        DnsServerEvent::UpdateRefused(why) => {
            (Decision, format!("refuses a dynamic update of {name}: {why}"))
        }
    };
    Some(Annotation::new(kind, description, about(name)))
}
