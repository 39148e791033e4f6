//! Describes browser events for traces and verdicts.

use crate::history::describe::{describe_browse_outcome, describe_role};
use crate::host::events::{BrowseRequestEvent, EventKind, event_of};
use crate::host::mailslots::DatagramEvent;
use crate::host::service::browser_statuses;
use crate::machines::describe::describe_election_step;
use crate::machines::wire::browse::FrameKind;
use winstorm_base::figures::abbreviate_list;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Routine};
use winstorm_scenario::{Annotation, View, host_name_at};
use winstorm_sim::HostEvent;
use winstorm_wire::NetbiosName;

pub(crate) fn describe(host_event: &HostEvent<'_>, view: &View<'_>) -> Option<Annotation> {
    if let Some(BrowseRequestEvent::Finished(_, outcome)) = host_event.kind.protocol_event() {
        let kind = if outcome.is_ok() { Routine } else { Decision };
        let text = format!("browses and {}", describe_browse_outcome(outcome));
        return Some(Annotation::new(kind, text, Vec::new()));
    }
    Some(match event_of(&host_event.kind)? {
        EventKind::Contest(domain, step) => {
            let domain = domain.text();
            Annotation::new(Decision, describe_election_step(*step, &domain), vec![domain])
        }
        &EventKind::Received(FrameKind::LocalMasterAnnouncement, from) => {
            let status = browser_statuses(host_event.host, view.world).next()?;
            let domain = status.electorate.group.text();
            let other = host_name_at(view.plan, view.world, from);
            let text = format!(
                "is master browser of {domain} and receives a master announcement from {other}"
            );
            Annotation::new(Decision, text, vec![domain])
        }
        EventKind::Announced(name, period) => {
            let name = name.text();
            let text = format!("receives an announcement from {name} with a period of {period}");
            Annotation::new(Routine, text, vec![name])
        }
        EventKind::Listed(_, changes) if !changes.is_empty() => describe_list_changes(changes),
        EventKind::Fetched(from, Ok(())) => Annotation::new(
            Routine,
            format!("fetches the browse list from {}", from.text()),
            Vec::new(),
        ),
        EventKind::Truncated { from, last, .. } => {
            let (from, last) = (from.text(), last.text());
            let text = format!("receives only 64 KB of the list of {from}, up to {last}");
            Annotation::new(Routine, text, Vec::new())
        }
        // The remaining events already appear in the timeline or as packets.
        EventKind::Status(_)
        | EventKind::Election(..)
        | EventKind::Sent(..)
        | EventKind::Received(..)
        | EventKind::Listed(..)
        | EventKind::NoDomainMaster
        | EventKind::Fetched(_, Err(_)) => return None,
    })
}

fn describe_list_changes(changes: &[(NetbiosName, bool)]) -> Annotation {
    let mut added = Vec::new();
    let mut removed = Vec::new();
    for &(name, is_new) in changes {
        if is_new {
            added.push(name.text());
        } else {
            removed.push(name.text());
        }
    }

    let mut parts = Vec::new();
    if !added.is_empty() {
        parts.push(format!("adds {} to its browse list", abbreviate_list(&added)));
    }
    if !removed.is_empty() {
        parts.push(format!("removes {} from its browse list", abbreviate_list(&removed)));
    }
    let mut names = added;
    names.extend(removed);
    Annotation::new(Change, parts.join(", and "), names)
}

/// Describes an event as the reason why a condition changed its value.
pub(crate) fn cause(host_event: &HostEvent<'_>, view: &View<'_>) -> Option<String> {
    let host = view.plan.name_of(host_event.host);
    if let Some(BrowseRequestEvent::Finished(..)) = host_event.kind.protocol_event() {
        return Some(format!("{host} completes a browse request"));
    }
    match event_of(&host_event.kind)? {
        EventKind::Status(Some(status)) => Some(format!("{host} is {}", describe_role(status))),
        EventKind::Status(None) => Some(format!("{host} leaves the network")),
        EventKind::Listed(..) => Some(format!("the browse list of {host} changes")),
        _ => None,
    }
}

pub(crate) fn datagram_cause(event: &HostEvent<'_>, view: &View<'_>) -> Option<String> {
    let host = view.plan.name_of(event.host);
    let event: &DatagramEvent = event.kind.protocol_event()?;
    Some(format!("{host} {}", event.description()))
}
