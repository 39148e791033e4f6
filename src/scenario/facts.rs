//! Typed metadata that scenario actions declare about themselves, such as whether they ever
//! register a name.
//!
//! Consumers query by fact type, so they need not know which keywords declare a fact.

use super::target::HostTarget;
use super::types::HostRef;
use std::any::Any;
use winstorm_registry::KeyPath;

/// A collection of facts of arbitrary types.
#[derive(Default)]
pub struct Facts(Vec<Box<dyn Any + Send + Sync>>);

impl Facts {
    /// Adds a fact to the collection.
    pub fn add(&mut self, fact: impl Any + Send + Sync) {
        self.0.push(Box::new(fact));
    }

    /// Returns the facts of type `T`, in the order they were added.
    pub fn of<T: Any>(&self) -> impl Iterator<Item = &T> {
        self.0.iter().filter_map(|fact| fact.downcast_ref())
    }
}

/// The fact that an action powers on these hosts.
pub struct Boots(pub Vec<HostRef>);

/// The fact that an action moves hosts to other subnets.
pub struct Moves;

/// The fact that an action edits the registry of the target hosts. If the action sets a single
/// value, the second field holds the registry key and the value's name.
pub struct Edits(pub HostTarget, pub Option<(KeyPath, String)>);

/// The fact that an action performs lookups, by any protocol.
pub struct PerformsLookups;

/// The fact that a workload's hosts look up these names repeatedly.
pub struct NamesWanted(pub Vec<winstorm_wire::NetbiosName>);

/// The fact that a step's change may take up to this long to reach all hosts.
pub struct PropagationDelay(pub winstorm_base::SimDuration);

/// Marks a group of hosts that run a server which other hosts contact by its IP address. Set the
/// marker with [`WorldPlan::set_part_of_group`](super::WorldPlan::set_part_of_group).
#[derive(Debug)]
pub struct NeedsFixedAddress;
