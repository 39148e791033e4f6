//! What the service that makes calls has claimed and waits for.

use crate::base::SimTime;
use crate::wire::NetbiosName;
use crate::wire::name_calls::FoundDomainMaster;
use std::net::Ipv4Addr;

/// The calls that are open.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Caller {
    pub claims: Vec<CallerClaim>,
    pub statuses: Vec<StatusRequest>,
    /// The domain masters that have answered so far, each with the number of its list.
    pub masters: Vec<(u32, FoundDomainMaster)>,
    pub wants_settings: bool,
}

/// A name that the service wants on one adapter. It counts as one user of the local name.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct CallerClaim {
    pub name: NetbiosName,
    pub adapter: u8,
    /// It has been told that the name is held.
    pub told: bool,
}

/// A node status request on its way.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct StatusRequest {
    pub request: u32,
    /// It is one of those that make a list of domain masters.
    pub for_list: bool,
    pub name: NetbiosName,
    pub address: Ipv4Addr,
    pub id: u16,
    pub tries: u8,
    pub timer: SimTime,
}

impl Caller {
    /// When a node status request is due next, and which.
    pub fn first_status(&self) -> Option<(SimTime, usize)> {
        self.statuses.iter().map(|status| status.timer).zip(0..).min()
    }

    /// Memory in bytes.
    pub fn memory_bytes(&self) -> usize {
        size_of::<Caller>()
            + size_of_val(&*self.claims)
            + size_of_val(&*self.statuses)
            + size_of_val(&*self.masters)
    }
}
