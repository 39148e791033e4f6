//! Requests that the DNS server has sent to forwarders or to WINS, and the clients that wait for
//! them.

use crate::machines::message::{DnsBody, DnsMessage};
use crate::machines::name::DnsName;
use crate::machines::ports::PORT;
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Limit, SimDuration, SimTime, SortedMap, SortedSet, sort_by_key};
use winstorm_wire::name_service::compose;
use winstorm_wire::{NetbiosName, ScopeId, name_service};

/// The limit that results from giving each pending request its own 16-bit ID.
pub(super) const PENDING_LIMIT: Limit = Limit {
    max: 1 << 16,
    unit: "unanswered requests to forwarders and WINS servers",
    effect: "the DNS server drops further requests that it cannot answer itself",
    source: Some("the message ID of RFC 1035"),
};

/// The requests that await a response. They are indexed, because thousands accumulate while a
/// forwarder is silent.
#[derive(Clone, Default, Debug)]
pub(super) struct PendingRequests {
    by_id: SortedMap<u16, Upstream>,
    by_name: SortedSet<(DnsName, u16)>,
    by_deadline: SortedSet<(SimTime, u16)>,
}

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

impl PendingRequests {
    pub(super) fn get(&self, id: u16) -> Option<&Upstream> {
        self.by_id.get(&id)
    }

    /// Returns the clients that wait for a request with the name and kind of `request`.
    pub(super) fn clients_of_same(
        &mut self,
        request: &Upstream,
    ) -> Option<&mut Vec<ClientRequest>> {
        let name = &request.name;
        let mut same_name = self.by_name.range((name.clone(), 0)..=(name.clone(), u16::MAX));
        let (_, id) = same_name.find(|(_, id)| self.by_id[id].kind == request.kind)?;
        Some(&mut self.by_id.get_mut(id)?.waiting)
    }

    /// Returns the next ID after `last` that is not in use, or `None` at the [`PENDING_LIMIT`].
    pub(super) fn free_id_after(&self, last: u16) -> Option<u16> {
        if self.by_id.len() == PENDING_LIMIT.max {
            return None;
        }
        let mut id = last.wrapping_add(1);
        while self.by_id.contains_key(&id) {
            id = id.wrapping_add(1);
        }
        Some(id)
    }

    pub(super) fn insert(&mut self, id: u16, request: Upstream) {
        self.by_name.insert((request.name.clone(), id));
        self.by_deadline.insert((request.due, id));
        assert!(self.by_id.insert(id, request).is_none(), "the ID is in use");
    }

    pub(super) fn remove(&mut self, id: u16) -> Upstream {
        let request = self.by_id.remove(&id).expect("the request is pending");
        self.by_name.remove(&(request.name.clone(), id));
        self.by_deadline.remove(&(request.due, id));
        request
    }

    /// Returns the IDs of the requests whose current server is given up by `now`, in order.
    pub(super) fn due_ids(&self, now: SimTime) -> Vec<u16> {
        let due = self.by_deadline.iter().take_while(|&&(due, _)| due <= now);
        let mut ids = Vec::from_iter(due.map(|&(_, id)| id));
        sort_by_key(&mut ids, |&id| id);
        ids
    }

    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        self.by_deadline.first().map(|&(due, _)| due)
    }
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
