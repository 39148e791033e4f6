//! Events that simulated browsers emit for the history of a run.

use crate::machines::fetch::{FetchFailure, FetchedList};
use crate::machines::io::{
    BrowseFailure, BrowserEvent, BrowserRole, ElectionCause, ElectionStep, ListKind,
};
use crate::machines::wire::browse::FrameKind;
use winstorm_base::SimDuration;
use winstorm_sim::net::{InterfaceId, SubnetId};
use winstorm_sim::{HostEventKind, HostId, LogEntry, ProtocolEvent};
use winstorm_wire::{NetbiosName, ScopeId};

/// Identifies a browser by its host and adapter index.
pub(crate) type BrowserId = (HostId, u8);

/// The hosts that elect one master: a domain or workgroup in one scope on one subnet (Q133241).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Electorate {
    pub subnet: SubnetId,
    pub group: NetbiosName,
    pub scope: ScopeId,
    /// The IP network of hosts that cannot hear the subnet's other hosts, such as 169.254/16.
    pub unrouted: Option<winstorm_base::Prefix>,
}

/// The location and role of a browser.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct BrowserStatus {
    pub electorate: Electorate,
    pub interface: InterfaceId,
    pub role: BrowserRole,
    pub is_domain_master: bool,
    /// Whether the host announces itself and should therefore appear in lists.
    pub is_visible: bool,
    /// The cluster network names that are online on the adapter's subnet, with suffix `<00>`.
    pub virtual_names: Vec<NetbiosName>,
}

impl BrowserStatus {
    pub(crate) fn is_master(&self) -> bool {
        self.role == BrowserRole::Master
    }

    pub(crate) fn keeps_list(&self) -> bool {
        matches!(self.role, BrowserRole::Master | BrowserRole::Backup)
    }
}

/// An event of the browser on the adapter with the given index.
#[derive(Clone, Debug)]
pub(crate) struct AdapterEvent(pub u8, pub EventKind);

#[derive(Clone, Debug)]
pub(crate) enum EventKind {
    /// The browser's status changed, or the browser is gone (`None`).
    Status(Option<BrowserStatus>),
    /// The browser called an election in this domain.
    Election(NetbiosName, ElectionCause),
    /// The browser reached a new step, such as winning or losing, in the election of the named
    /// domain.
    Contest(NetbiosName, ElectionStep),
    /// The browser sent a frame in a datagram of the given size in bytes.
    Sent(FrameKind, usize),
    /// The master found no domain master.
    NoDomainMaster,
    /// The master received an election frame or a local master announcement from this address.
    Received(FrameKind, std::net::Ipv4Addr),
    /// The browser fetched, or failed to fetch, the lists of the named browser.
    Fetched(NetbiosName, Result<(), FetchFailure>),
    /// A list of the fetch that was just reported ended at 64 KB (Q152076).
    Truncated {
        /// The browser that served the list.
        from: NetbiosName,
        kind: ListKind,
        /// The last name that was received.
        last: NetbiosName,
    },
    /// The master accepted a server's announcement with the given period. The period is zero if the
    /// server is leaving.
    Announced(NetbiosName, SimDuration),
    /// Names were added to (`true`) or removed from (`false`) a list. A change may be reported more
    /// than once.
    Listed(ListKind, Vec<(NetbiosName, bool)>),
}

/// Returns the browser event that `what` carries, if any.
pub(crate) fn event_of<'a>(what: &HostEventKind<'a>) -> Option<&'a EventKind> {
    what.protocol_event().map(|AdapterEvent(_, event)| event)
}

impl ProtocolEvent for AdapterEvent {
    fn moves_roles(&self) -> bool {
        matches!(self.1, EventKind::Status(_))
    }
}

/// The start or end of a user's browse request.
#[derive(Clone, Debug)]
pub(crate) enum BrowseRequestEvent {
    /// The request with this ID started.
    Started(u32),
    /// The request with this ID finished, with the servers shown or the reason for failure.
    Finished(u32, Result<FetchedList, BrowseFailure>),
}

impl ProtocolEvent for BrowseRequestEvent {}

/// The browse request that has just started is for this domain instead of the host's own.
#[derive(Clone, Debug)]
pub(crate) struct ForeignRequest(pub NetbiosName);

impl ProtocolEvent for ForeignRequest {}

/// The number of bytes that a host sent to fetch or serve a list.
#[derive(Clone, Debug)]
pub(crate) struct SessionBytes(pub usize);

impl ProtocolEvent for SessionBytes {}

pub(crate) fn log_entry(event: BrowserEvent) -> LogEntry {
    LogEntry::new(event as u16, event.message())
}

pub(crate) fn events() -> Vec<LogEntry> {
    BrowserEvent::ALL.iter().copied().map(log_entry).collect()
}
