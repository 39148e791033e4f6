//! Typed metadata that scenario actions declare about themselves, such as whether they ever
//! register a name.
//!
//! Consumers query by fact type, so they need not know which keywords declare a fact.

use crate::world::target::HostTarget;
use std::any::Any;
use winstorm_registry::KeyPath;
use winstorm_sim::HostId;
use winstorm_sim::net::{Carrier, SubnetId};

/// A collection of facts of arbitrary types.
#[derive(Default)]
pub struct Facts(Vec<Box<dyn Any + Send + Sync>>);

impl Facts {
    /// Adds a fact to the collection.
    pub fn add(&mut self, fact: impl Any + Send + Sync) {
        self.0.push(Box::new(fact));
    }

    /// Returns all facts, in the order they were added.
    pub fn iter(&self) -> impl Iterator<Item = &dyn Any> {
        self.0.iter().map(|fact| &**fact as &dyn Any)
    }

    /// Returns the facts of type `T`, in the order they were added.
    pub fn of<T: Any>(&self) -> impl Iterator<Item = &T> {
        self.0.iter().filter_map(|fact| fact.downcast_ref())
    }

    /// Returns `true` if there is a fact of type `T`.
    pub fn has<T: Any>(&self) -> bool {
        self.of::<T>().next().is_some()
    }
}

/// A marker on a scenario action that records which hosts the action powers on.
pub struct Boots(pub Vec<HostId>);

/// A marker on a scenario action that records that the action moves hosts to other subnets.
pub struct Moves;

/// Metadata that marks an action as editing the registry. The first field selects the hosts. The
/// second field holds the registry key and the value's name if the action sets a single value.
pub struct Edits(pub HostTarget, pub Option<(KeyPath, String)>);

/// A marker for actions that perform name lookups, by any protocol.
pub struct PerformsLookups;

/// A marker for conditions on a state that a fault can change for good, such as the node that owns a
/// group. A search does not expect such a condition to recover.
pub struct DependsOnHistory;

/// A marker for conditions on all incidents of a period, such as outages. A failure is dated when an incident
/// exceeds the limit, but is investigated at the end of the period, so that all of them are explained in
/// full.
pub struct CoversIncidents {
    /// The name of the metric that measures the incidents, if the condition has only an upper limit.
    pub metric: Option<String>,
}

/// A marker for installed services that forward the requests of other hosts. A search treats their
/// hosts as servers.
pub struct RelaysRequests;

/// A marker on a workload that lists the names that its hosts look up repeatedly.
pub struct NamesWanted(pub Vec<winstorm_wire::NetbiosName>);

/// The fact that the hosts of a workload run programs that connect to this host.
pub struct ConnectsToHost(pub HostId);

/// The fact that a step's change may take up to this long to reach all hosts.
pub struct PropagationDelay(pub winstorm_base::SimDuration);

/// Marks a group of hosts that run a server which other hosts contact by its IP address. Set the
/// marker with [`WorldPlan::set_part_of_group`](crate::WorldPlan::set_part_of_group).
#[derive(Debug)]
pub struct NeedsFixedAddress;

/// Records a part of the network on which a fault acts, so that the map can mark it. The hosts in
/// [`Fault::hosts`](crate::Fault::hosts) need not be recorded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AffectedPart {
    /// The network connections of these hosts.
    Hosts(Vec<HostId>),
    /// A whole subnet.
    Subnet(SubnetId),
    /// A link or a router.
    Carrier(Carrier),
}

/// Records the two sides of a partition, so that the map can draw the cut. A side that is a role has no
/// parts.
pub struct PartitionSides(pub [Vec<AffectedPart>; 2]);

/// Records that a fault takes out the site with this name as a whole.
pub struct FailsSite(pub String, pub crate::world::site::SiteFailure);

/// Declares that a condition needs [`ObservedPacket`](winstorm_sim::ObservedPacket) events.
pub struct ObservesPackets;

/// The hosts that a partition names on either of its sides.
pub(crate) struct PartitionedHosts(pub Vec<HostId>);

/// A marker on a fault that sets the clocks of these hosts, or of some of them, forward or back.
pub struct SetsClocks(pub Vec<HostId>);
