//! The questions about NetBIOS names that conditions and the investigators of other protocols ask.

use super::recorder::NbtHistory;
use crate::machines::wins::{NameRecord, RecordState};
use std::net::Ipv4Addr;
use winstorm_scenario::{CountRange, FailedLookup, View};
use winstorm_sim::HostId;
use winstorm_wire::name_calls::LookupOutcome;
use winstorm_wire::{NetbiosName, ScopeId};

pub use super::details::Success;

/// The question why a host cannot resolve a NetBIOS name. The answer is based on the current
/// state.
pub struct UnresolvedName {
    /// The host that needs the name.
    pub client: HostId,
    /// The name to resolve.
    pub name: NetbiosName,
}

/// The question why a WINS server has no active record of a name.
pub struct MissingRecord {
    /// The host that runs the server.
    pub server: HostId,
    /// The name of the record.
    pub name: NetbiosName,
}

/// The question why `host` could not register `name`.
pub struct RefusedName {
    pub host: HostId,
    pub name: NetbiosName,
}

/// The question whether an address that a lookup returned has passed to another computer.
pub struct ReusedAddress(pub FailedLookup);

/// Returns the latest lookup in which `client`, or another host of its scenario entry, found `name`
/// without its cache. When a lookup fails, the method of that lookup is the one to explain first.
///
/// Returns `None` if there was no such lookup, if the run is not being explained, or if the scenario
/// analyzes the impact of a planned change.
pub fn latest_success(client: HostId, name: NetbiosName, view: &View<'_>) -> Option<Success> {
    view.history::<NbtHistory>()?.details.as_ref()?.latest_success(client, name, view.plan)
}

/// Tests a server's record of a name, which is `None` if there is no record.
pub(crate) type RecordFilter = Box<dyn Fn(Option<&NameRecord>) -> bool + Send + Sync>;

/// The question why a condition of NetBT or WINS does not hold.
pub(crate) enum NameCondition {
    DatabasesAgree(Vec<HostId>),
    /// `server_knows` or `server_lacks`. `addresses` is empty unless the condition lists some.
    Record {
        servers: Vec<HostId>,
        name: NetbiosName,
        scope: ScopeId,
        fits: RecordFilter,
        addresses: Vec<Ipv4Addr>,
    },
    RecordCount {
        servers: Vec<HostId>,
        owner: Option<Ipv4Addr>,
        state: Option<RecordState>,
        within: CountRange,
    },
    OwnerKnown {
        servers: Vec<HostId>,
        owner: Ipv4Addr,
        within: CountRange,
    },
    OneHolder(Option<NetbiosName>),
    CurrentServer {
        hosts: Vec<HostId>,
        server: HostId,
    },
    Registered(Vec<HostId>),
}

/// The addresses that a condition expects from each lookup of a name.
#[derive(Clone)]
pub(crate) struct ExpectedAnswer {
    pub name: NetbiosName,
    pub contains: Vec<Ipv4Addr>,
    pub lacks: Vec<Ipv4Addr>,
    pub starts_with: Vec<Ipv4Addr>,
    pub count: Option<usize>,
}

impl ExpectedAnswer {
    /// Returns whether the addresses `found` are as expected.
    pub(crate) fn matches(&self, found: &[Ipv4Addr]) -> bool {
        self.contains.iter().all(|address| found.contains(address))
            && !self.lacks.iter().any(|address| found.contains(address))
            && found.starts_with(&self.starts_with)
            && self.count.is_none_or(|count| found.len() == count)
    }
}

/// Asks why NetBIOS gives a wrong address that the client's NetBT has not cached. There is no
/// answer if the source of that address has been corrected since.
pub struct WrongAddress {
    pub client: HostId,
    pub name: NetbiosName,
    /// The method that returned the address.
    pub source: LookupOutcome,
    pub address: Ipv4Addr,
}

/// Asks why NetBIOS is not bound to this address of a cluster.
pub struct AddressWithoutNetbios(pub Ipv4Addr);

/// Asks why a client may keep the address that a clustered name had in another subnet.
pub struct CachedVirtualAddress {
    /// The name, with any suffix.
    pub name: NetbiosName,
    /// The address in the client's DNS cache.
    pub address: Ipv4Addr,
}
