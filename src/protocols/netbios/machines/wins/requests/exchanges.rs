//! The table of outstanding challenges and release demands, with their deadlines.

use super::reply::NameRequest;
use crate::machines::wins::core::{ReleaseDemand, ReplicaChallenge};
use crate::machines::wins::record::{Owner, VersionId};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{RngStream, SimTime, SortedMap, SortedSet};
use winstorm_wire::{NetbiosName, ScopeId};

/// The reason why the server is contacting the holder of a name.
#[derive(Clone, Debug)]
pub(crate) enum Cause {
    Request(NameRequest),
    Replica(ReplicaChallenge),
    Demand(ReleaseDemand),
}

impl Cause {
    /// Returns the name and scope about which the holder is contacted.
    pub(crate) fn name(&self) -> (&NetbiosName, &ScopeId) {
        match self {
            Cause::Request(request) => (&request.name, &request.scope),
            Cause::Replica(challenge) => (&challenge.incoming.name, &challenge.incoming.scope),
            Cause::Demand(demand) => (&demand.name, &demand.scope),
        }
    }
}

/// A challenge or release demand in progress.
#[derive(Clone, Debug)]
pub(crate) struct Exchange {
    pub(crate) cause: Cause,
    /// The record's owner and version when the challenge began.
    pub(crate) initial_version: Option<(Owner, VersionId)>,
    /// The addresses still to be tried, with the current one last.
    pub(crate) addresses: Vec<Ipv4Addr>,
    /// The addresses that were tried before the current one.
    pub(crate) tried: Vec<Ipv4Addr>,
    /// The number of packets sent to the current address.
    pub(crate) tries: u8,
    pub(crate) deadline: SimTime,
}

/// The challenges and release demands in progress, indexed by transaction ID and by deadline.
#[derive(Clone, Debug, Default)]
pub(crate) struct Challenges {
    pub(crate) by_id: SortedMap<u16, Exchange>,
    pub(crate) by_deadline: SortedSet<(SimTime, u16)>,
    /// The requests that wait for an outcome, as `(source, transaction ID, opcode)`.
    waiting: SortedSet<(SocketAddrV4, u16, u8)>,
    /// The number of entries in `by_id` that are release demands.
    pub(crate) demands: usize,
    last_id: u16,
    /// The source of transaction IDs in a hardened server. Without it, IDs count up as in Windows.
    pub(crate) random_ids: Option<Box<RngStream>>,
}

fn waiting_key(request: &NameRequest) -> (SocketAddrV4, u16, u8) {
    (request.from, request.id, request.flags.opcode().code())
}

impl Challenges {
    /// Returns whether the same request is already waiting for a challenge.
    #[inline]
    pub(crate) fn is_waiting(&self, request: &NameRequest) -> bool {
        !self.waiting.is_empty() && self.waiting.contains(&waiting_key(request))
    }

    /// Returns the number of challenges in progress, excluding release demands.
    pub(crate) fn len(&self) -> usize {
        self.by_id.len() - self.demands
    }

    /// Returns the earliest deadline.
    #[inline]
    pub(crate) fn next_deadline(&self) -> Option<SimTime> {
        self.by_deadline.first().map(|&(at, _)| at)
    }

    /// Discards all exchanges when the service stops.
    pub(crate) fn clear(&mut self) {
        let last_id = self.last_id;
        let random_ids = self.random_ids.take();
        *self = Challenges { last_id, random_ids, ..Challenges::default() };
    }

    /// Returns the exchange to which a response with transaction ID `id` from `source` belongs.
    ///
    /// Windows accepts any source, since it may be another adapter of the holder. A hardened server
    /// accepts only an address that it has asked (as RFC 5452 section 9.1 requires of DNS).
    pub(crate) fn answered_by(&self, id: u16, source: Ipv4Addr) -> Option<&Exchange> {
        self.by_id.get(&id).filter(|exchange| {
            self.random_ids.is_none()
                || exchange.addresses.last() == Some(&source)
                || exchange.tried.contains(&source)
        })
    }

    pub(crate) fn insert(&mut self, exchange: Exchange) -> u16 {
        // The loop ends because the limits `CHALLENGES_MAX` and `DEMANDS_LIMIT` leave a free ID.
        loop {
            self.last_id = match &mut self.random_ids {
                Some(ids) => ids.next_u64() as u16,
                None => self.last_id.wrapping_add(1),
            };
            if !self.by_id.contains_key(&self.last_id) {
                break;
            }
        }
        match &exchange.cause {
            Cause::Request(request) => _ = self.waiting.insert(waiting_key(request)),
            Cause::Demand(_) => self.demands += 1,
            Cause::Replica(_) => {}
        }
        self.by_deadline.insert((exchange.deadline, self.last_id));
        self.by_id.insert(self.last_id, exchange);
        self.last_id
    }

    pub(crate) fn remove(&mut self, id: u16) -> Exchange {
        let exchange = self.by_id.remove(&id).expect("the exchange is in progress");
        self.by_deadline.remove(&(exchange.deadline, id));
        match &exchange.cause {
            Cause::Request(request) => _ = self.waiting.remove(&waiting_key(request)),
            Cause::Demand(_) => self.demands -= 1,
            Cause::Replica(_) => {}
        }
        exchange
    }
}
