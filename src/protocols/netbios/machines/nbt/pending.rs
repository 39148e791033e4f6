//! State that only some clients need: calls from another service, reads of included LMHOSTS files,
//! and tagged servers.

use super::lmhosts::table::FileServer;
use super::retry::RetryPolicy;
use std::net::Ipv4Addr;
use winstorm_base::{SimTime, SortedMap};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::FoundDomainMaster;

/// The claims and requests that are in progress for another service or for LMHOSTS.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct PendingWork {
    pub claims: Vec<CallerClaim>,
    pub statuses: Vec<StatusRequest>,
    /// The domain master browsers that have answered so far. Each is paired with the number of the
    /// `NameCall::DomainMasters` request for which it was found.
    pub masters: Vec<(u32, FoundDomainMaster)>,
    pub wants_settings: bool,
    /// The file servers contacted to read included LMHOSTS files while preloading `#PRE` entries.
    /// Each is paired with whether it answered.
    pub preloaded_from: Vec<(FileServer, bool)>,
    pub tag_requests: Vec<TagRequest>,
    /// The time until which programs skip each tagged server that failed to respond.
    pub dead_until: SortedMap<Ipv4Addr, SimTime>,
}

/// A name that the calling service has claimed on one adapter. The claim counts as one user of the
/// local name.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct CallerClaim {
    pub name: NetbiosName,
    pub adapter: u8,
    /// Whether the service has been notified that the name is held.
    pub notified: bool,
}

/// The progress of one pass through the LMHOSTS file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct LmhostsScan {
    /// The transaction ID of the waiting query, or `None` when preloading `#PRE` lines.
    pub query: Option<u16>,
    /// The file servers that have been contacted so far for files that LMHOSTS includes. The flag
    /// is `true` if the server answered.
    pub tried: Vec<(FileServer, bool)>,
}

impl LmhostsScan {
    /// Returns whether `server` answered, or `None` if it has not been tried.
    pub(super) fn is_reachable(&self, server: FileServer) -> Option<bool> {
        self.tried.iter().find(|(tried, _)| *tried == server).map(|&(_, answered)| answered)
    }
}

/// The reason for a node status request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum StatusPurpose {
    /// Another service on this host asked for the remote host's names. The field is that service's
    /// request number.
    Call(u32),
    /// The request checks whether the remote host is a domain master browser, on behalf of a
    /// `NameCall::DomainMasters` call. The value is the request number of that call.
    DomainList(u32),
    /// The request checks whether a file server is reachable. The server holds a file that LMHOSTS
    /// includes.
    File(LmhostsScan),
}

/// An outstanding node status request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct StatusRequest {
    pub purpose: StatusPurpose,
    pub name: NetbiosName,
    pub address: Ipv4Addr,
    pub id: u16,
    pub tries: u8,
    pub timer: SimTime,
}

/// A registration, refresh or release that is outstanding at a server of an additional tag.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct TagRequest {
    pub name: NetbiosName,
    pub id: u16,
    pub packet: Vec<u8>,
    pub server: u8,
    pub policy: RetryPolicy,
    pub tries: u8,
    pub timer: SimTime,
}

impl PendingWork {
    /// Returns the deadline and index of the node status request that is due next.
    pub(crate) fn first_status(&self) -> Option<(SimTime, usize)> {
        self.statuses.iter().map(|status| status.timer).zip(0..).min()
    }

    /// Returns the deadline and index of the request to a tagged server that is due next.
    pub(super) fn first_tag_request(&self) -> Option<(SimTime, usize)> {
        self.tag_requests.iter().map(|request| request.timer).zip(0..).min()
    }

    /// Returns a lower bound of the memory used, in bytes: this value and its lists of requests.
    #[cfg(test)]
    pub(super) fn memory_bytes(&self) -> usize {
        size_of::<PendingWork>()
            + size_of_val(&*self.claims)
            + size_of_val(&*self.statuses)
            + size_of_val(&*self.masters)
            + size_of_val(&*self.tag_requests)
    }
}
