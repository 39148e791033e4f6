//! Describes the NetBT events of a host, for traces and verdicts.

use crate::host::nbt_events::NbtProtocolEvent;
use crate::machines::nbt::{NameState, Registrar};
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Routine};
use winstorm_scenario::{Annotation, View, host_name_at};
use winstorm_sim::HostEvent;

/// Describes `event` for a trace.
pub(crate) fn describe(event: &HostEvent<'_>, view: &View<'_>) -> Option<Annotation> {
    let event: &NbtProtocolEvent = event.kind.protocol_event()?;
    let who = |address| host_name_at(view.plan, view.world, address);
    let (kind, description, name) = match *event {
        NbtProtocolEvent::LookupStarted(_, target, _) => {
            (Routine, format!("looks up {}", target.name), Some(target.name))
        }
        NbtProtocolEvent::Name(name, state) => {
            let (kind, description) = match state {
                NameState::Registering => (Routine, format!("starts registering {name}")),
                NameState::Registered { by: Registrar::Wins(server) } => {
                    (Change, format!("has registered {name} with {}", who(server)))
                }
                NameState::Registered { by: Registrar::Broadcast } => {
                    (Change, format!("has registered {name} by broadcast: no other host objected"))
                }
                NameState::Conflict => (Decision, format!("marks {name} as in conflict")),
                NameState::Released => (Change, format!("releases {name}")),
            };
            (kind, description, Some(name))
        }
        NbtProtocolEvent::HasServer(true) => (Change, "is assigned a WINS server".into(), None),
        NbtProtocolEvent::HasServer(false) => (Change, "no longer has a WINS server".into(), None),
        NbtProtocolEvent::ServerSwitched { from, to } => {
            (Decision, format!("switches from WINS server {} to {}", who(from), who(to)), None)
        }
        // The packets show these events.
        NbtProtocolEvent::ServerSilent { .. }
        | NbtProtocolEvent::Waiting { .. }
        | NbtProtocolEvent::ServerResponded(_) => {
            return None;
        }
        // These events are reported later, with the outcome of the lookup.
        NbtProtocolEvent::Resolved { .. } | NbtProtocolEvent::LookupMissed(..) => return None,
    };
    Some(Annotation::new(kind, description, name.iter().map(ToString::to_string).collect()))
}

/// Describes `event`, which occurred on `host`, as the reason why a condition changed.
pub(crate) fn cause(event: &HostEvent<'_>, view: &View<'_>) -> Option<String> {
    let host = view.plan.name_of(event.host);
    let event: &NbtProtocolEvent = event.kind.protocol_event()?;
    Some(match event {
        NbtProtocolEvent::Name(name, state) => {
            let is = match state {
                NameState::Registering => "is registering",
                NameState::Registered { .. } => "registers",
                NameState::Conflict => "detects a conflict for",
                NameState::Released => "releases",
            };
            format!("{host} {is} {name}")
        }
        NbtProtocolEvent::HasServer(true) => format!("{host} is assigned a WINS server"),
        NbtProtocolEvent::HasServer(false) => format!("{host} no longer has a WINS server"),
        NbtProtocolEvent::ServerSwitched { to, .. } => {
            format!("{host} switches to WINS server {to}")
        }
        NbtProtocolEvent::LookupStarted(..)
        | NbtProtocolEvent::LookupMissed(..)
        | NbtProtocolEvent::ServerSilent { .. }
        | NbtProtocolEvent::Waiting { .. }
        | NbtProtocolEvent::ServerResponded(_)
        | NbtProtocolEvent::Resolved { .. } => return None,
    })
}
