//! Describes the events of programs in traces.

use crate::history::recorder::describe_failure;
use crate::host::programs::ProgramEvent;
use crate::keys::plan::workloads;
use crate::machines::client::ClientEvent;
use std::net::Ipv4Addr;
use winstorm_scenario::metrics::IncidentKind;
use winstorm_scenario::{Annotation, View};
use winstorm_sim::HostEvent;

/// Describes the result of a program's lookup or connect call.
pub(crate) fn describe(event: &HostEvent<'_>, view: &View<'_>) -> Option<Annotation> {
    let ProgramEvent::Client(index, own) = event.kind.protocol_event()? else { return None };
    let plan = &workloads(view.plan)[*index];
    let server = plan.server_name.text();
    let text = match own {
        ClientEvent::Resolved(addresses, _) if addresses.is_empty() => {
            format!("finds no address for {server}")
        }
        ClientEvent::Resolved(addresses, _) => {
            let addresses = Vec::from_iter(addresses.iter().map(Ipv4Addr::to_string));
            format!("finds {server} at {}", addresses.join(", "))
        }
        ClientEvent::Connected(address, _) => format!("connects to {server} at {address}"),
        ClientEvent::CallFailed(why) => {
            format!("cannot connect to {server}: {}", describe_failure(*why))
        }
        ClientEvent::NeedsServer | ClientEvent::ConnectionLost(_) | ClientEvent::Answered => {
            return None;
        }
    };
    let about = vec![plan.server_name.to_string()];
    Some(Annotation::new(IncidentKind::Decision, format!("{} {text}", plan.name), about))
}
