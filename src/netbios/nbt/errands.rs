//! What only some clients have in hand: the calls of another service, and included LMHOSTS files.

use super::lmhosts::table::FileServer;
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::FoundDomainMaster;

/// What is claimed and waited for.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Errands {
    pub claims: Vec<CallerClaim>,
    pub statuses: Vec<StatusRequest>,
    /// The domain masters that have answered so far, each with the number of its list.
    pub masters: Vec<(u32, FoundDomainMaster)>,
    pub wants_settings: bool,
    /// The servers that were tried for lines with `#PRE`, and whether they answered.
    pub preloaded_from: Vec<(FileServer, bool)>,
}

/// A name that the service wants on one adapter. It counts as one user of the local name.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct CallerClaim {
    pub name: NetbiosName,
    pub adapter: u8,
    /// It has been told that the name is held.
    pub told: bool,
}

/// One reading of the LMHOSTS file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct FileReading {
    /// The transaction id of the query that waits for it; none for the lines with `#PRE`.
    pub query: Option<u16>,
    /// The servers of included files so far, and whether they answered.
    pub tried: Vec<(FileServer, bool)>,
}

impl FileReading {
    /// Whether a server answered, if it has been tried.
    pub fn reaches(&self, server: FileServer) -> Option<bool> {
        self.tried.iter().find(|(tried, _)| *tried == server).map(|&(_, answered)| answered)
    }
}

/// Why a host is asked for its names.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum StatusPurpose {
    /// The call with this number wants them.
    Call(u32),
    /// It is to be in the list of domain masters with this number.
    DomainList(u32),
    /// It has a file that is included.
    File(FileReading),
}

/// A node status request on its way.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct StatusRequest {
    pub purpose: StatusPurpose,
    pub name: NetbiosName,
    pub address: Ipv4Addr,
    pub id: u16,
    pub tries: u8,
    pub timer: SimTime,
}

impl Errands {
    /// When a node status request is due next, and which.
    pub fn first_status(&self) -> Option<(SimTime, usize)> {
        self.statuses.iter().map(|status| status.timer).zip(0..).min()
    }

    /// Memory in bytes.
    pub fn memory_bytes(&self) -> usize {
        size_of::<Errands>()
            + size_of_val(&*self.claims)
            + size_of_val(&*self.statuses)
            + size_of_val(&*self.masters)
    }
}
