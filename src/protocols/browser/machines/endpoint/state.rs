//! The state of one browser, and the state shared by all browsers of a host.

use crate::machines::datagram::DatagramService;
use crate::machines::fetch::{FetchRequest, FetchedList};
use crate::machines::io::{BrowseFailure, BrowserRole, ListKind};
use crate::machines::list::{BrowseList, EntrySource};
use crate::machines::profile::{BrowserConfig, DomainRole};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{RngFactory, SimTime, SuspendedRngStream, earliest};
use winstorm_wire::NetbiosName;

/// State shared by all browsers of a host.
#[derive(Clone, Debug)]
pub(crate) struct Computer {
    pub config: Arc<BrowserConfig>,
    /// The computer name, with suffix `<00>`.
    pub name: NetbiosName,
    pub domain: NetbiosName,
    pub role: DomainRole,
    /// Whether the host has become the PDC since it started.
    pub was_promoted: bool,
    pub has_wins: bool,
    /// Whether nmbd has claimed the `<1B>` name in vain.
    pub is_refused_domain_name: bool,
    /// Whether the browser service is running in addition to the server service.
    pub runs: bool,
    pub booted: SimTime,
    pub rng: (RngFactory, SuspendedRngStream),
    /// The counter from which request IDs are made.
    pub requests: u32,
    /// Fetches that have been requested but not yet started.
    pub queued_fetches: Vec<FetchRequest>,
}

/// The timers of a browser. Timers that expire at the same instant are handled in declaration
/// order.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Timer {
    Start,
    /// The election timer. When it expires, a candidate sends its next frame, a winner registers
    /// the master names, or a loser stops ignoring election frames.
    Election,
    Search,
    Announce,
    /// The random delay before the answer to an announcement request.
    AnnounceOnRequest,
    /// The next announcement of the flood that follows a wrap of the uptime counter (Q136935).
    Storm,
    AnnounceDomain,
    /// The time until which a master promotes no further backup.
    Promotion,
    /// The timer for the periodic list exchange. A backup fetches from its master, a local master
    /// exchanges lists with the domain master, and the domain master queries WINS.
    Exchange,
    /// The timer that fires when the earliest fetch in [`Endpoint::scheduled_fetches`] is due.
    ScheduledFetch,
}

impl Timer {
    pub(crate) const ALL: [Timer; 10] = {
        use Timer::*;
        [
            Start,
            Election,
            Search,
            Announce,
            AnnounceOnRequest,
            Storm,
            AnnounceDomain,
            Promotion,
            Exchange,
            ScheduledFetch,
        ]
    };
}

/// A browser's participation in an election.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(crate) enum Candidacy {
    #[default]
    Idle,
    /// The browser is a candidate in an election. The field counts the election frames that the
    /// browser has sent since it last heard from a rival.
    Running(u8),
    /// The browser has just lost an election and is ignoring further election frames.
    Resting,
}

/// The election state of a browser.
#[derive(Clone, Debug, Default)]
pub(crate) struct ElectionState {
    pub candidacy: Candidacy,
    /// Whether this browser won the last election that it took part in.
    pub won_last: bool,
    /// The number of frames sent since the browser became a candidate.
    pub frames: u8,
    /// The browser's uptime when the current election began, in milliseconds.
    pub uptime_ms: u32,
    /// The time at which the current election counts as over, unless more frames follow.
    pub over_at: SimTime,
    /// The name, `<1D>` or `__MSBROWSE__`, that the winner of an election is currently registering.
    pub claims: Option<NetbiosName>,
    /// The number of consecutive refused registrations of a master name.
    pub refusals: u8,
    /// The number of requests sent in the current search for a master, or 0 if there is no search.
    pub searches: u8,
}

/// The state of nmbd's main loop.
#[derive(Clone, Debug, Default)]
pub(crate) struct NmbdLoop {
    /// The start of the current wait.
    pub waits_since: SimTime,
    /// Whether nmbd has work that is due or pending. While this is set, each wake-up of the main
    /// loop is simulated, because its exact time matters.
    pub has_work: bool,
    /// The main loop's clock value when nmbd last checked whether to send an election frame.
    pub elections_at: SimTime,
    /// Whether nmbd becomes a candidate as soon as its names are registered.
    pub needs_election: bool,
    /// The names of the first few rival election candidates that nmbd has seen since it last
    /// searched for a master browser.
    pub rivals: Vec<NetbiosName>,
    /// Whether nmbd has ever won an election.
    pub has_won: bool,
    /// Whether nmbd has sent a broadcast. This is tracked because nmbd receives its own broadcasts,
    /// which wake its main loop.
    pub has_broadcast: bool,
    /// The time, by the main loop's clock, until which nmbd is busy. Receiving an answer to a query
    /// makes nmbd busy, and it then wakes every second instead of every ten seconds.
    pub busy_until: Option<SimTime>,
    /// The browse lists that nmbd's child processes have fetched from other browsers, waiting to be
    /// merged into nmbd's own lists.
    pub fetched: Vec<(EntrySource, Vec<FetchedList>)>,
    /// The contents of `browse.dat`, which smbd serves to clients.
    pub file: [BrowseList; 2],
    /// Whether the lists have changed since `browse.dat` was written.
    pub is_file_stale: bool,
    /// The time at which nmbd's main loop last checked whether to write `browse.dat`, by the loop's
    /// own clock.
    pub file_at: SimTime,
}

/// The purpose of a list fetch.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum FetchPurpose {
    /// A backup browser fetches from its master.
    Backup,
    /// A local master fetches from the domain master.
    Master,
    /// The list is fetched by the domain master browser from the local master browser at this
    /// address.
    DomainMaster(Ipv4Addr),
    /// The list is fetched to answer a user's browse request.
    User { request: u32, domain: NetbiosName },
}

/// A fetch of another browser's lists.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Fetch {
    pub purpose: FetchPurpose,
    pub server: NetbiosName,
}

/// A fetch that is to start later.
#[derive(Copy, Clone, Debug)]
pub(crate) struct ScheduledFetch {
    pub due: SimTime,
    pub fetch: Fetch,
    pub address: Ipv4Addr,
}

/// The purpose of an outstanding request to NetBT or to a session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Pending {
    /// A lookup of the server's address, after which the fetch starts.
    Address(Fetch),
    /// A fetch in progress.
    Lists(Fetch),
    /// A lookup of the `<1D>` name, to check that a master browser exists.
    MasterCheck,
    /// A node status query to the host that rejected this browser's attempt to register the `<1D>`
    /// name.
    Refuser,
    /// A lookup of the domain master's address, or the node status query that follows it.
    DomainMaster,
    /// A query to WINS for all domain masters.
    Domains,
    /// A lookup of a datagram's destination.
    Datagram,
}

/// A pending browse request from a user.
#[derive(Copy, Clone, Debug)]
pub(crate) struct OpenBrowse {
    pub request: u32,
    pub domain: NetbiosName,
    /// The number of backup list requests sent.
    pub tries: u8,
    /// The token of the last backup list request.
    pub token: u32,
    /// The deadline for the backup list, or `None` if no backup list is awaited.
    pub until: Option<SimTime>,
    /// The error to report if no browser is left to try.
    pub failure: BrowseFailure,
    /// Whether the domain master has already answered the user's request. If so, the request stays
    /// open only to check that the local subnet has a master browser.
    pub is_served: bool,
}

/// A browser from which a client can fetch the list of a domain.
#[derive(Copy, Clone, Debug)]
pub(crate) struct KnownBrowser {
    pub domain: NetbiosName,
    /// The browser's computer name.
    pub server: NetbiosName,
}

/// The browser of one adapter (Q133241).
#[derive(Clone, Debug, Default)]
pub(crate) struct Endpoint {
    /// The cluster network names that are announced on this adapter, with suffix `<00>`.
    pub virtual_names: Box<[NetbiosName]>,
    pub adapter: u8,
    pub datagrams: DatagramService,
    pub timers: [Option<SimTime>; Timer::ALL.len()],
    /// A bit mask of the topics that the browser is subscribed to.
    pub listens: u8,
    pub is_started: bool,
    pub role: BrowserRole,
    pub election: ElectionState,
    pub nmbd: Option<Box<NmbdLoop>>,
    /// The number of host or local master announcements sent, which selects the next interval.
    pub announcements: u8,
    /// The number of domain announcements sent since the browser became master.
    pub domain_announcements: u8,
    pub update_count: u8,
    /// The browse lists, indexed by [`ListKind`].
    pub lists: [BrowseList; 2],
    /// The backup browsers known to a master.
    pub backups: Vec<NetbiosName>,
    /// The time until which `backups` may have servers that have not announced themselves to this master.
    pub inherited_until: SimTime,
    /// The master that a backup fetches from.
    pub master: Option<NetbiosName>,
    /// The number of consecutive failed fetches from `master`.
    pub failures: u8,
    /// The time at which a backup browser forgets `master`, unless the master announces itself
    /// again on this subnet. This is normally three announcement periods after the last
    /// announcement.
    pub master_until: SimTime,
    /// The domain master that this local master last contacted.
    pub domain_master: Option<(NetbiosName, Ipv4Addr)>,
    pub scheduled_fetches: Vec<ScheduledFetch>,
    /// The outstanding requests, each with its ID.
    pub pending: Vec<(u32, Pending)>,
    pub browses: Vec<OpenBrowse>,
    /// The browsers that this client knows.
    pub browsers: Vec<KnownBrowser>,
    /// The token of this client's latest backup list request.
    pub token: u32,
}

impl Endpoint {
    /// Returns a list as it is served to clients. For nmbd this is the copy in `browse.dat`.
    pub(crate) fn served_list(&self, kind: ListKind) -> &BrowseList {
        &self.nmbd.as_ref().map_or(&self.lists, |nmbd| &nmbd.file)[kind as usize]
    }

    /// Returns the earliest timer deadline or list sweep time.
    pub(crate) fn due(&self) -> Option<SimTime> {
        earliest(&[earliest(&self.timers), self.lists[0].sweep_at(), self.lists[1].sweep_at()])
    }
}
