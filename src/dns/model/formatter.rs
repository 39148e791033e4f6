//! Formats DNS server events as trace text.

use super::server::DnsProtocolEvent;
use crate::{DnsServerEvent, DnsStatus};
use std::sync::Arc;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Routine};
use winstorm_scenario::{Annotation, EventFormatter, Plan};
use winstorm_sim::{HostEvent, World};

struct DnsFormatter;

pub(super) fn formatter(_: &Arc<Plan>) -> Option<Box<dyn EventFormatter>> {
    Some(Box::new(DnsFormatter))
}

impl EventFormatter for DnsFormatter {
    fn describe(&mut self, host_event: &HostEvent<'_>, _: &World) -> Option<Annotation> {
        let DnsProtocolEvent(name, event) = host_event.kind.protocol_event()?;
        let (kind, description) = match event {
            DnsServerEvent::Answered(DnsStatus::Done) => return None,
            DnsServerEvent::Answered(_) => (Decision, format!("has no address for {name}")),
            DnsServerEvent::WinsAnswered(Some(at)) => {
                (Change, format!("learns from WINS that {name} is at {at}"))
            }
            DnsServerEvent::WinsAnswered(None) => {
                (Routine, format!("gets a negative response from WINS for {name}"))
            }
            DnsServerEvent::WinsSilent => {
                (Decision, format!("gets no response from WINS for {name}"))
            }
            DnsServerEvent::Updated => (Change, format!("accepts a dynamic update of {name}")),
            DnsServerEvent::UpdateRefused(why) => {
                (Decision, format!("refuses a dynamic update of {name}: {why}"))
            }
        };
        Some(Annotation::new(kind, description, super::packets::about(name)))
    }
}
