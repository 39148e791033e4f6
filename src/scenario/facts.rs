//! What words of the story tell of themselves to whoever asks, such as whether anybody ever registers a name.
//! Who asks knows the fact, and not the words that may tell it.

use super::target::HostTarget;
use super::types::HostRef;
use std::any::Any;
use winstorm_registry::KeyPath;

/// Facts of whatever types.
#[derive(Default)]
pub struct Facts(Vec<Box<dyn Any + Send + Sync>>);

impl Facts {
    /// One more.
    pub fn add(&mut self, fact: impl Any + Send + Sync) {
        self.0.push(Box::new(fact));
    }

    /// Those of one type.
    pub fn of<T: Any>(&self) -> impl Iterator<Item = &T> {
        self.0.iter().filter_map(|fact| fact.downcast_ref())
    }
}

/// These hosts are switched on.
pub struct Boots(pub Vec<HostRef>);

/// Hosts move to other subnets.
pub struct Moves;

/// Registries are edited: at these hosts, and if a value is set, which one.
pub struct Edits(pub HostTarget, pub Option<(KeyPath, String)>);

/// Names are looked up, by whichever protocol.
pub struct LooksUp;

/// The hosts of a workload want these names again and again.
pub struct NamesWanted(pub Vec<winstorm_wire::NetbiosName>);

/// What a step changes may need so long to reach everybody.
pub struct TakesUpTo(pub winstorm_base::SimDuration);

/// Marks a group of hosts that run a server which others know by its address. Set it with
/// [`WorldPlan::set_part_of_group`](super::WorldPlan::set_part_of_group).
#[derive(Debug)]
pub struct NeedsFixedAddress;
