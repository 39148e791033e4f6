//! Requests that the DNS server has sent to forwarders or to WINS, and the clients that wait for
//! them.

use crate::machines::message::{DnsBody, DnsMessage};
use crate::machines::name::DnsName;
use crate::machines::ports::PORT;
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{SimDuration, SimTime};
use winstorm_wire::name_service::compose;
use winstorm_wire::{NetbiosName, ScopeId, name_service};

/// A client request that has not been answered yet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct ClientRequest {
    pub from: SocketAddrV4,
    pub id: u16,
    pub name: DnsName,
    /// The alias targets followed so far, in order.
    pub aliases: Vec<DnsName>,
    /// The shortest time to live among those aliases, in seconds, which limits that of the answer.
    pub ttl_max: u32,
}

/// The kind of an upstream request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum UpstreamKind {
    /// A query or update that is passed to a forwarder.
    Forward(DnsBody),
    /// A WINS query. `ttl` and `negative_ttl` are the lifetimes, in seconds, of a positive and a
    /// negative answer.
    Wins { name: NetbiosName, ttl: u32, negative_ttl: u32 },
}

/// A request to forwarders or WINS servers, with the clients that wait for its answer.
#[derive(Clone, Debug)]
pub(super) struct Upstream {
    pub name: DnsName,
    pub kind: UpstreamKind,
    /// The servers still to try. The first is the one being queried.
    pub servers: VecDeque<Ipv4Addr>,
    pub timeout: SimDuration,
    /// The time at which the current server is given up.
    pub due: SimTime,
    pub waiting: Vec<ClientRequest>,
}

impl Upstream {
    /// Returns the destination of the next request, or `None` if no server is left.
    pub(super) fn destination(&self) -> Option<SocketAddrV4> {
        let port = match self.kind {
            UpstreamKind::Forward(_) => PORT,
            UpstreamKind::Wins { .. } => name_service::PORT,
        };
        Some(SocketAddrV4::new(*self.servers.front()?, port))
    }

    /// Appends the request to `out`.
    pub(super) fn encode(&self, id: u16, out: &mut Vec<u8>) {
        match &self.kind {
            UpstreamKind::Forward(body) => {
                DnsMessage { id, name: self.name.clone(), body: body.clone() }
                    .encode_into(false, out)
            }
            UpstreamKind::Wins { name, .. } => {
                compose::query(id, name, &ScopeId::none(), false, out)
            }
        }
    }
}
