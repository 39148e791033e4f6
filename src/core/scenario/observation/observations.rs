//! What a [`History`](crate::History) reports about single events: descriptions for traces, and
//! completed lookups.

use crate::metrics::IncidentKind;
use crate::metrics::lookups::{FailedLookup, Lookup};
use crate::world::world_plan::WorldPlan;
use std::net::Ipv4Addr;
use winstorm_sim::{HostId, World};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::LookupOutcome;

/// A history's description of a host event, from which an
/// [`Incident`](crate::metrics::Incident) on the timeline is built.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Annotation {
    /// The kind of the incident.
    pub kind: IncidentKind,
    /// The host's action, as a sentence without its subject.
    pub description: String,
    /// The names, addresses or keys that the incident concerns.
    pub about: Vec<String>,
    /// See [`Incident::topic`](crate::metrics::Incident::topic).
    pub topic: Option<crate::metrics::Topic>,
}

impl Annotation {
    /// Creates an annotation without a topic.
    pub fn new(kind: IncidentKind, description: String, about: Vec<String>) -> Annotation {
        Annotation { kind, description, about, topic: None }
    }
}

/// A completed name lookup.
#[derive(Clone)]
pub struct CompletedLookup<'a> {
    /// The client, start time and outcome of the lookup.
    pub lookup: Lookup,
    /// The name that was queried.
    pub name: NetbiosName,
    /// The addresses that were found.
    pub found: &'a [Ipv4Addr],
    /// The resolution method that produced the addresses.
    pub method: LookupOutcome,
    /// The kind of program that asked.
    pub program: winstorm_wire::name_calls::CallerKind,
}

impl From<&CompletedLookup<'_>> for FailedLookup {
    fn from(ended: &CompletedLookup<'_>) -> FailedLookup {
        FailedLookup {
            client: HostId(ended.lookup.client),
            name: ended.name,
            started: ended.lookup.started,
            result: ended.lookup.answer,
            found: ended.found.to_vec(),
            method: ended.method,
        }
    }
}

/// Returns the name of the host that currently has `address`, or the address as text if no host has
/// it.
pub fn host_name_at(plan: &WorldPlan, world: &World, address: Ipv4Addr) -> String {
    host_at(address, world).map_or(address.to_string(), |host| plan.name_of(host).into())
}

/// Returns the host that has `address` now.
pub fn host_at(address: Ipv4Addr, world: &World) -> Option<HostId> {
    let (_, _, actor) = world.net.interface(world.net.interface_at(address)?);
    Some(HostId(actor.0))
}
