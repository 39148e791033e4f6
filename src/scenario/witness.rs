//! How a protocol is watched. No machine knows whether its answer was right, or whether another node runs the
//! same group: a [`Witness`] holds what machines tell against the world, and tells what it finds. A
//! [`Watcher`](crate::metrics::Watcher) makes measures of what both have told, and never sees the world.

use super::types::HostRef;
use super::world_plan::WorldPlan;
use crate::metrics::lookups::Lookup;
use crate::metrics::{ExpectationResult, IncidentKind};
use std::any::Any;
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_sim::{Happening, What, World};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::LookupWay;

/// Says what is true, for one protocol. The world that it sees is as the whole event has left it.
pub trait Witness: Any {
    /// Something happened to a host.
    fn happened(&mut self, happening: &Happening<'_>, world: &World, out: &mut dyn Audience);

    /// All that an event has brought was told, or this host's processor has gone on in silence.
    fn settled(
        &mut self,
        _at: SimTime,
        _worked: Option<HostRef>,
        _world: &World,
        _out: &mut dyn Audience,
    ) {
    }

    /// The run is over. Returned are rules that were broken, as failed expectations.
    fn end(&mut self, at: SimTime, world: &World, out: &mut dyn Audience)
    -> Vec<ExpectationResult>;

    /// News of its protocol in words, for a verdict that says by what it was broken; `host` is the name of
    /// whom it happened to.
    fn cause(&self, happening: &Happening<'_>, host: &str) -> Option<String>;

    /// What the server is called that answers at an address.
    fn server_at(&self, _address: Ipv4Addr) -> Option<String> {
        None
    }

    /// Whether a host's registry is among the files of a run, though the scenario puts nothing into it.
    fn shows_registry(&self, _host: HostRef) -> bool {
        false
    }

    /// Further files of a run, for other tools: folder, name and bytes.
    fn exports(&self, _world: &World) -> Vec<(&'static str, String, Vec<u8>)> {
        Vec::new()
    }
}

/// Puts the news of one protocol into words, as far as the timeline does not. It may be asked for a part of a
/// run only.
pub trait Narrator {
    /// What there is to say of a happening.
    fn tell(&mut self, happening: &Happening<'_>, world: &World) -> Option<Saying>;
}

/// Of an [`Incident`](crate::metrics::Incident) of a host: its kind, what it says, and what it is about.
pub type Saying = (IncidentKind, String, Vec<String>);

/// The end of a look-up.
pub struct Ended<'a> {
    /// Who asked when, and how it came out.
    pub lookup: Lookup,
    /// What was asked for.
    pub name: NetbiosName,
    /// The addresses that were found.
    pub found: &'a [Ipv4Addr],
    /// Who knew them.
    pub way: LookupWay,
}

/// Whom a witness speaks to. All is said of the present moment.
pub trait Audience {
    /// Watchers hear this as they hear the world.
    fn tell(&mut self, host: HostRef, what: What<'_>);
    /// A line of the timeline.
    fn note(&mut self, host: HostRef, text: String);
    /// What came of a request, if a step made it.
    fn came_of(&mut self, request: u32, outcome: &dyn Fn() -> Option<String>);
    /// A look-up has ended.
    fn looked_up(&mut self, ended: &Ended<'_>);
    /// A client has found out that one of these hosts is gone.
    fn detected(&mut self, is_gone: &dyn Fn(HostRef) -> bool);
}

/// The name of the host that has an address now; the address if none has.
pub fn machine_at(plan: &WorldPlan, world: &World, address: Ipv4Addr) -> String {
    let host = world.net.interface_at(address).map(|at| HostRef(world.net.interface(at).2.0));
    host.map_or(address.to_string(), |host| plan.name_of(host).into())
}
