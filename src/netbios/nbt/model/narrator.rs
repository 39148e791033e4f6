//! Formats the NetBT events of a host as text.

use super::NbtNews;
use crate::nbt::{NameState, Registrar};
use std::sync::Arc;
use winstorm_scenario::metrics::IncidentKind::{Change, Decision, Routine};
use winstorm_scenario::{Narrator, Plan, Saying, machine_at};
use winstorm_sim::{Happening, World};

struct NbtNarrator(Arc<Plan>);

pub(super) fn narrator(plan: &Arc<Plan>) -> Option<Box<dyn Narrator>> {
    Some(Box::new(NbtNarrator(plan.clone())))
}

impl Narrator for NbtNarrator {
    fn tell(&mut self, happening: &Happening<'_>, world: &World) -> Option<Saying> {
        let who = |address| machine_at(&self.0, world, address);
        let (kind, says, name) = match *happening.what.news()? {
            NbtNews::Asks(_, target) => {
                (Routine, format!("looks {} up", target.name), Some(target.name))
            }
            NbtNews::Name(name, state) => {
                let (kind, says) = match state {
                    NameState::Registering => (Routine, format!("claims {name}")),
                    NameState::Registered { by: Registrar::Wins(server) } => {
                        (Change, format!("holds {name}, registered with {}", who(server)))
                    }
                    NameState::Registered { by: Registrar::Broadcast } => (
                        Change,
                        format!("holds {name}: nobody has defended it against its broadcast"),
                    ),
                    NameState::Conflict => {
                        (Decision, format!("gives {name} up: it is in conflict"))
                    }
                    NameState::Released => (Change, format!("releases {name}")),
                };
                (kind, says, Some(name))
            }
            NbtNews::HasServer(true) => (Change, "is given a WINS server".into(), None),
            NbtNews::HasServer(false) => (Change, "has no WINS server any more".into(), None),
            NbtNews::ServerSwitched { from, to } => {
                (Decision, format!("turns from the server {} to {}", who(from), who(to)), None)
            }
            // This event is reported later, once it is known whether the answer is correct.
            NbtNews::Resolved { .. } => return None,
        };
        Some((kind, says, name.iter().map(ToString::to_string).collect()))
    }
}
