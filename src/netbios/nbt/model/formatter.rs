//! Formats the NetBT events of a host as text.

use super::NbtProtocolEvent;
use crate::nbt::{NameState, Registrar};
use std::sync::Arc;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Routine};
use winstorm_scenario::{Annotation, EventFormatter, Plan, host_name_at};
use winstorm_sim::{HostEvent, World};

struct NbtFormatter(Arc<Plan>);

pub(super) fn formatter(plan: &Arc<Plan>) -> Option<Box<dyn EventFormatter>> {
    Some(Box::new(NbtFormatter(plan.clone())))
}

impl EventFormatter for NbtFormatter {
    fn describe(&mut self, host_event: &HostEvent<'_>, world: &World) -> Option<Annotation> {
        let who = |address| host_name_at(&self.0, world, address);
        let (kind, description, name) = match *host_event.kind.protocol_event()? {
            NbtProtocolEvent::LookupStarted(_, target, _) => {
                (Routine, format!("looks up {}", target.name), Some(target.name))
            }
            NbtProtocolEvent::Name(name, state) => {
                let (kind, description) = match state {
                    NameState::Registering => (Routine, format!("starts registering {name}")),
                    NameState::Registered { by: Registrar::Wins(server) } => {
                        (Change, format!("has registered {name} with {}", who(server)))
                    }
                    NameState::Registered { by: Registrar::Broadcast } => (
                        Change,
                        format!("has registered {name} by broadcast: no other host objected"),
                    ),
                    NameState::Conflict => (Decision, format!("marks {name} as in conflict")),
                    NameState::Released => (Change, format!("releases {name}")),
                };
                (kind, description, Some(name))
            }
            NbtProtocolEvent::HasServer(true) => (Change, "is assigned a WINS server".into(), None),
            NbtProtocolEvent::HasServer(false) => {
                (Change, "no longer has a WINS server".into(), None)
            }
            NbtProtocolEvent::ServerSwitched { from, to } => {
                (Decision, format!("switches from WINS server {} to {}", who(from), who(to)), None)
            }
            // These events are reported later, with the outcome of the lookup.
            NbtProtocolEvent::Resolved { .. } | NbtProtocolEvent::LookupMissed(..) => return None,
        };
        Some(Annotation::new(kind, description, name.iter().map(ToString::to_string).collect()))
    }
}
