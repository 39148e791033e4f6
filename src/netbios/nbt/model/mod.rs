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
use winstorm_scenario::{HostRef, Protocol, Watching};
use winstorm_sim::World;

pub use news::{EVENTS, NbtNews};
pub use steps::mute;

/// The NetBT plugin.
pub static NBT: Protocol = Protocol {
    steps: steps::STEPS,
    workloads: lookups::WORKLOADS,
    probes: lookups::PROBES,
    conditions: conditions::CONDITIONS,
    watching: Watching {
        witness: witness::witness,
        watcher: measures::watcher,
        measures: &[(Heading::Clients, measures::MEASURES)],
        ranks: &[("client.", Rank::First(80))],
        charts: &[],
        events: || EVENTS.to_vec(),
        rules: None,
        narrator: narrator::narrator,
        packet: packets::packet,
        state: state::state,
        rule_books: rules::BOOKS,
        lane: state::lane,
    },
    ..Protocol::NOTHING
};

/// Returns whether `host` has at least one name and all of its names are registered.
pub fn has_all_names(host: HostRef, world: &World) -> bool {
    world.host(host.id()).nbt().is_some_and(|nbt| {
        let mut names = nbt.owned_names().peekable();
        names.peek().is_some() && names.all(|o| matches!(o.state, NameState::Registered { .. }))
    })
}
