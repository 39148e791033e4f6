//! A look-up on its way: who waits for it, and where it stands.

use super::name_table::ALL_ADAPTERS;
use super::patience::Patience;
use winstorm_base::SimTime;
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::LookupPart;

/// Who waits for a look-up, with the number that its answer bears.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum QueryOwner {
    /// A program of the user's.
    Program(u32),
    /// The same, through the host's resolver.
    Resolver(u32, LookupPart),
    /// The service that makes calls.
    Service(u32),
    /// The same, for the list of domain masters.
    DomainList(u32),
    /// The proxy agent, which only wants it in the cache.
    Proxy,
}

/// Where a query stands.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum QueryPhase {
    /// A request is at a server.
    Ask,
    /// A server said no; the query waits before it goes on (Q219357).
    Wait,
    /// A request has been broadcast.
    Broadcast,
    /// The LMHOSTS file is being read.
    File,
    /// Another query for the same name is on its way; its answer serves.
    Follow,
}

/// A look-up on its way.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct Query {
    pub asker: QueryOwner,
    /// The adapter that broadcasts it, or `ALL_ADAPTERS`.
    pub adapter: u8,
    pub name: NetbiosName,
    pub phase: QueryPhase,
    /// The server in use was silent in this query.
    pub current_failed: bool,
    /// Some server has answered this query, if only with no.
    pub heard: bool,
    /// A server has been asked.
    pub asked: bool,
    pub id: u16,
    pub server: u8,
    pub turns: u8,
    pub tries: u8,
    pub timer: SimTime,
    pub started: SimTime,
}

impl Query {
    /// One that nobody has been asked about yet.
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

    /// How its request is waited for.
    pub fn patience(&self) -> Patience {
        match self.phase {
            QueryPhase::Broadcast if self.is_of_program() => Patience::ProgramBroadcast,
            QueryPhase::Broadcast => Patience::Broadcast,
            _ if self.is_of_program() => Patience::ProgramQuery,
            _ => Patience::ServiceQuery,
        }
    }

    /// Whether a program of the user's waits for it.
    pub fn is_of_program(&self) -> bool {
        matches!(self.asker, QueryOwner::Program(_) | QueryOwner::Resolver(..))
    }

    /// Whether one answer serves both.
    pub fn goes_with(&self, other: &Query) -> bool {
        self.name == other.name
            && self.adapter == other.adapter
            && self.is_for_servers() == other.is_for_servers()
            && self.part() == other.part()
    }

    /// Who is asked.
    pub fn part(&self) -> LookupPart {
        match self.asker {
            QueryOwner::Resolver(_, part) => part,
            _ if self.is_for_servers() => LookupPart::Servers,
            _ => LookupPart::All,
        }
    }

    /// Whether nobody but servers is asked, not even LMHOSTS.
    pub fn is_for_servers(&self) -> bool {
        matches!(self.asker, QueryOwner::Proxy | QueryOwner::DomainList(_))
    }
}
