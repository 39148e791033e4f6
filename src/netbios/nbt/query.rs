//! The state of an outstanding lookup and its requester.

use super::name_table::ALL_ADAPTERS;
use super::patience::Patience;
use winstorm_base::SimTime;
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::LookupPart;

/// The requester of a lookup, with the request number that its answer carries.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum QueryOwner {
    /// A user program.
    Program(u32),
    /// A user program that goes through the host's resolver.
    Resolver(u32, LookupPart),
    /// Another service on the host.
    Service(u32),
    /// Another service on the host, which is building the list of domain masters.
    DomainList(u32),
    /// The proxy agent, which only needs the answer to be cached.
    Proxy,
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
    pub asker: QueryOwner,
    /// The adapter that broadcasts the query, or `ALL_ADAPTERS`.
    pub adapter: u8,
    pub name: NetbiosName,
    pub phase: QueryPhase,
    /// Whether the server in use failed to respond to this query.
    pub current_failed: bool,
    /// Whether any server has responded to this query, even negatively.
    pub heard: bool,
    /// Whether the query has been sent to a server.
    pub asked: bool,
    pub id: u16,
    pub server: u8,
    /// Number of servers that were tried before the current one.
    pub turns: u8,
    pub tries: u8,
    pub timer: SimTime,
    pub started: SimTime,
}

impl Query {
    /// Creates a query that has not been sent yet.
    pub fn new(asker: QueryOwner, name: NetbiosName, now: SimTime) -> Query {
        Query {
            asker,
            adapter: ALL_ADAPTERS,
            name,
            phase: QueryPhase::Follow,
            current_failed: false,
            heard: false,
            asked: false,
            id: 0,
            server: 0,
            turns: 0,
            tries: 0,
            timer: SimTime::MAX,
            started: now,
        }
    }

    /// Returns the retry policy for the query's current request.
    pub fn patience(&self) -> Patience {
        match self.phase {
            QueryPhase::Broadcast if self.is_of_program() => Patience::ProgramBroadcast,
            QueryPhase::Broadcast => Patience::Broadcast,
            _ if self.is_of_program() => Patience::ProgramQuery,
            _ => Patience::ServiceQuery,
        }
    }

    /// Returns whether a user program requested the query.
    pub fn is_of_program(&self) -> bool {
        matches!(self.asker, QueryOwner::Program(_) | QueryOwner::Resolver(..))
    }

    /// Returns whether one answer satisfies both queries.
    pub fn goes_with(&self, other: &Query) -> bool {
        self.name == other.name
            && self.adapter == other.adapter
            && self.is_for_servers() == other.is_for_servers()
            && self.part() == other.part()
    }

    /// Returns the sources that the query may consult.
    pub fn part(&self) -> LookupPart {
        match self.asker {
            QueryOwner::Resolver(_, part) => part,
            _ if self.is_for_servers() => LookupPart::Servers,
            _ => LookupPart::All,
        }
    }

    /// Returns whether the query consults only servers, and not even LMHOSTS.
    pub fn is_for_servers(&self) -> bool {
        matches!(self.asker, QueryOwner::Proxy | QueryOwner::DomainList(_))
    }
}
