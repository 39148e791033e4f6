//! The state of an outstanding lookup and its requester.

use super::name_table::ALL_ADAPTERS;
use super::retry::RetryPolicy;
use super::servers::ServerSet;
use winstorm_base::SimTime;
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::LookupSources;

/// The requester of a lookup, with the request number that its answer carries.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum QueryOwner {
    /// A user program.
    Program(u32),
    /// A user program that makes the lookup through the host's resolver. The fields are the request
    /// number and the sources that the lookup may consult.
    Resolver(u32, LookupSources),
    /// Another service on the host.
    Service(u32),
    /// The query was made by another service on the host, in order to build the list of domain
    /// master browsers.
    DomainList(u32),
    /// The proxy agent, which only needs the answer to be cached.
    Proxy,
    /// nmbd, which asks WINS for a `<1B>` name before it claims that name.
    DomainMasterCheck,
}

/// The current step of a query.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum QueryPhase {
    /// A request has been sent to a server.
    Ask,
    /// A server responded negatively, and the query waits before continuing (Q219357).
    Wait,
    /// A request has been broadcast.
    Broadcast,
    /// The LMHOSTS file is being read.
    File,
    /// The query waits for the answer to another outstanding query for the same name.
    Follow,
}

/// An outstanding lookup.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct Query {
    pub owner: QueryOwner,
    /// The adapter that broadcasts the query, or `ALL_ADAPTERS`.
    pub adapter: u8,
    pub name: NetbiosName,
    pub phase: QueryPhase,
    /// Whether the server in use failed to respond to this query.
    pub current_failed: bool,
    /// Whether any server has responded to this query, even negatively.
    pub server_responded: bool,
    /// Whether the query has been sent to a server.
    pub asked: bool,
    pub id: u16,
    /// The index of the server to which the request was sent.
    pub server: u8,
    /// With tagged servers, the servers that were asked and have not responded. Otherwise empty.
    pub awaited: ServerSet,
    /// Number of servers that were tried before the current one.
    pub servers_tried: u8,
    pub tries: u8,
    pub timer: SimTime,
    pub started: SimTime,
}

impl Query {
    /// Creates a query that has not been sent yet.
    pub(super) fn new(owner: QueryOwner, name: NetbiosName, now: SimTime) -> Query {
        Query {
            owner,
            adapter: ALL_ADAPTERS,
            name,
            phase: QueryPhase::Follow,
            current_failed: false,
            server_responded: false,
            asked: false,
            id: 0,
            server: 0,
            awaited: ServerSet::default(),
            servers_tried: 0,
            tries: 0,
            timer: SimTime::MAX,
            started: now,
        }
    }

    /// Returns the retry policy for the query's current request.
    pub(super) fn retry_policy(&self) -> RetryPolicy {
        match self.phase {
            QueryPhase::Broadcast if self.is_from_program() => RetryPolicy::ProgramBroadcast,
            QueryPhase::Broadcast => RetryPolicy::Broadcast,
            _ if self.is_from_program() => RetryPolicy::ProgramQuery,
            _ => RetryPolicy::ServiceQuery,
        }
    }

    /// Returns the indexes of the servers to which the current request is sent.
    pub(super) fn servers(&self) -> impl Iterator<Item = u8> + use<> {
        let mut only = self.awaited.is_empty().then_some(self.server);
        let mut awaited = self.awaited.iter();
        std::iter::from_fn(move || only.take().or_else(|| awaited.next()))
    }

    /// Returns whether a user program requested the query.
    pub(crate) fn is_from_program(&self) -> bool {
        matches!(self.owner, QueryOwner::Program(_) | QueryOwner::Resolver(..))
    }

    /// Returns whether one answer satisfies both queries.
    pub(crate) fn shares_answer_with(&self, other: &Query) -> bool {
        self.name == other.name
            && self.adapter == other.adapter
            && self.is_for_servers() == other.is_for_servers()
            && self.sources() == other.sources()
    }

    /// Returns the sources that the query may consult.
    pub(super) fn sources(&self) -> LookupSources {
        match self.owner {
            QueryOwner::Resolver(_, sources) => sources,
            _ if self.is_for_servers() => LookupSources::Servers,
            _ => LookupSources::All,
        }
    }

    /// Returns whether the query consults only servers, and not even LMHOSTS.
    pub(crate) fn is_for_servers(&self) -> bool {
        matches!(
            self.owner,
            QueryOwner::Proxy | QueryOwner::DomainList(_) | QueryOwner::DomainMasterCheck
        )
    }
}
