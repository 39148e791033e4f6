//! Binds NetBT to the simulator and the scenario language. The client state machine does not depend
//! on this module.

mod conditions;
mod controllers;
pub mod explain;
mod holders;
mod lmhosts;
mod lookups;
pub mod measures;
mod narrator;
mod news;
mod packets;
pub mod plan;
pub mod promised;
pub mod reading;
pub mod remarks;
pub mod resolver;
mod rules;
mod state;
mod steps;
pub mod targets;
mod truth;
mod witness;
pub mod words;

use crate::nameserver::model::asked::NetbiosHostExt;
use crate::nbt::NameState;
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{HostRef, Instrumentation, Plugin};
use winstorm_sim::World;

pub use news::{EVENTS, NbtProtocolEvent};
pub use steps::netbios_unavailable;

/// The NetBT plugin.
pub static NBT: Plugin = Plugin {
    steps: steps::STEPS,
    workloads: lookups::WORKLOADS,
    probes: lookups::PROBES,
    conditions: conditions::CONDITIONS,
    instrumentation: Instrumentation {
        oracle: witness::oracle,
        collector: measures::collector,
        metrics: &[(Heading::Clients, measures::MEASURES)],
        ranks: &[("client.", Rank::First(80))],
        charts: &[],
        events: || EVENTS.to_vec(),
        builtin_invariants: None,
        formatter: narrator::formatter,
        packet: packets::packet,
        state: state::state,
        invariant_sets: rules::INVARIANT_SETS,
        lane: state::lane,
    },
    ..Plugin::EMPTY
};

/// Returns whether `host` has at least one name and all of its names are registered.
pub fn has_all_names(host: HostRef, world: &World) -> bool {
    world.host(host.id()).nbt().is_some_and(|nbt| {
        let mut names = nbt.owned_names().peekable();
        names.peek().is_some() && names.all(|o| matches!(o.state, NameState::Registered { .. }))
    })
}
