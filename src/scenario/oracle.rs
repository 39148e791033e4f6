//! The interfaces for observing a protocol.
//!
//! No state machine knows whether its answer was correct, or whether another node runs the same
//! group. An [`Oracle`] compares the events that state machines emit with the true state of the
//! world, and emits its findings. A [`Collector`](crate::metrics::Collector) computes metrics from
//! both kinds of event, and never sees the world.

use super::world_plan::WorldPlan;
use crate::metrics::lookups::{FailedLookup, Lookup};
use crate::metrics::{ExpectationResult, IncidentKind};
use std::any::Any;
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_sim::{HostEvent, HostEventKind, HostId, World};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::LookupOutcome;

/// Compares one protocol's behaviour with ground truth.
///
/// An oracle sees the world as it is after the current kernel event has been fully processed.
pub trait Oracle: Any {
    /// Handles a host event.
    fn on_event(&mut self, host_event: &HostEvent<'_>, world: &World, out: &mut dyn OracleSink);

    /// Called after all host events caused by one kernel event have been delivered.
    ///
    /// Also called when a host's processor has made progress without emitting any host event. In
    /// that case, `_worked` identifies the host.
    fn settled(
        &mut self,
        _at: SimTime,
        _worked: Option<HostId>,
        _world: &World,
        _out: &mut dyn OracleSink,
    ) {
    }

    /// Called at the end of the run. Returns the violated invariants as failed expectations.
    fn end(
        &mut self,
        at: SimTime,
        world: &World,
        out: &mut dyn OracleSink,
    ) -> Vec<ExpectationResult>;

    /// Describes an event of this protocol so that a verdict can cite the event as the cause of a
    /// failure. `host` is the name of the host on which the event occurred.
    fn cause(&self, host_event: &HostEvent<'_>, host: &str) -> Option<String>;
}

/// Describes a protocol's events for the timeline, except for events that the timeline already
/// describes itself. A formatter may receive the events of only part of a run.
pub trait EventFormatter {
    /// Describes a host event, or returns `None` if there is nothing to add.
    fn describe(&mut self, host_event: &HostEvent<'_>, world: &World) -> Option<Annotation>;
}

/// An event formatter's description of a host event, from which an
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

/// Receives the findings of an oracle. Every call refers to the current simulated time.
pub trait OracleSink {
    /// Emits an event, which collectors receive like an event of the world.
    fn emit(&mut self, host: HostId, what: HostEventKind<'_>);
    /// Adds a line about `objects` to the timeline.
    fn note(&mut self, host: HostId, text: String, objects: &[&dyn std::fmt::Display]);
    /// Reports the outcome of the request with ID `request`. The call is ignored unless a scenario
    /// step issued the request.
    fn request_completed(&mut self, request: u32, outcome: &dyn Fn() -> Option<String>);
    /// Reports a completed lookup.
    fn lookup_completed(&mut self, ended: &CompletedLookup<'_>);

    /// Reports, from [`Oracle::end`], a lookup that is still in progress. `so_far` describes the
    /// lookup as if it had just failed.
    fn lookup_unfinished(&mut self, so_far: &CompletedLookup<'_>);
    /// Reports that a client has detected a host failure. `is_gone` identifies the failed host by
    /// returning `true` for it.
    fn detected(&mut self, is_gone: &dyn Fn(HostId) -> bool);
}

/// Returns the name of the host that currently has `address`, or the address as text if no host has
/// it.
pub fn host_name_at(plan: &WorldPlan, world: &World, address: Ipv4Addr) -> String {
    host_at(address, world).map_or(address.to_string(), |host| plan.name_of(host).into())
}

/// Returns the host that has `address` now.
pub fn host_at(address: Ipv4Addr, world: &World) -> Option<HostId> {
    Some(HostId(world.net.interface(world.net.interface_at(address)?).2.0))
}
