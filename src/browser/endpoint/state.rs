//! The state of one browser, and the state shared by all browsers of a host.

use crate::datagram::DatagramService;
use crate::fetch::{FetchRequest, FetchedList, ListQuestion};
use crate::io::{BrowseFailure, BrowserRole, ListKind};
use crate::list::{BrowseList, EntrySource};
use crate::profile::{BrowserConfig, DomainRole};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{RngFactory, SimTime, SuspendedRngStream, earliest};
use winstorm_wire::NetbiosName;

/// State shared by all browsers of a host.
#[derive(Debug)]
pub(crate) struct Computer {
    pub config: Arc<BrowserConfig>,
    /// The computer name, with suffix `<00>`.
    pub name: NetbiosName,
    pub domain: NetbiosName,
    pub role: DomainRole,
    pub was_promoted: bool,
    pub has_wins: bool,
    /// Whether the browser service is running in addition to the server service.
    pub runs: bool,
    pub booted: SimTime,
    pub rng: (RngFactory, SuspendedRngStream),
    pub requests: u32,
    /// Fetches that have been requested but not yet started.
    pub orders: Vec<FetchRequest>,
}

/// The timers of a browser. Timers that expire at the same instant are handled in declaration
/// order.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum BrowserTimer {
    Start,
    /// The election timer. When it expires, a candidate sends its next frame, a winner registers
    /// the master names, or a loser stops ignoring election frames.
    Election,
    Search,
    Announce,
    RollCall,
    Storm,
    AnnounceDomain,
    Draft,
    /// The timer for the periodic list exchange. A backup fetches from its master, a local master
    /// exchanges lists with the domain master, and the domain master queries WINS.
    Exchange,
    /// The timer that fires when the earliest fetch in [`Endpoint::scheduled_fetches`] is due.
    ScheduledFetch,
}

impl BrowserTimer {
    pub(crate) const ALL: [BrowserTimer; 10] = {
        use BrowserTimer::*;
        [
            Start,
            Election,
            Search,
            Announce,
            RollCall,
            Storm,
            AnnounceDomain,
            Draft,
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
#[derive(Debug, Default)]
pub(crate) struct ElectionState {
    pub candidacy: Candidacy,
    pub won_last: bool,
    /// The number of frames sent since the browser became a candidate.
    pub frames: u8,
    /// The current election, as a pair: the browser's uptime in milliseconds when the election
    /// began, and the time at which the election is considered over.
    pub round: (u32, SimTime),
    /// The master name that the winner is currently registering.
    pub claims: Option<NetbiosName>,
    /// The number of consecutive refused registrations of a master name.
    pub refusals: u8,
    /// The number of requests sent in the current search for a master, or 0 if there is no search.
    pub searches: u8,
}

/// The state of nmbd's main loop.
#[derive(Debug, Default)]
pub(crate) struct NmbdLoop {
    /// The start of the current wait.
    pub waits_since: SimTime,
    /// Whether nmbd has work that is due or pending. While this is set, each wake-up of the main
    /// loop is simulated, because its exact time matters.
    pub is_alert: bool,
    /// The main loop's clock value when nmbd last checked whether to send an election frame.
    pub elections_at: SimTime,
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
    pub is_file_old: bool,
    /// The time at which nmbd's main loop last checked whether to write `browse.dat`, by the loop's
    /// own clock.
    pub file_at: SimTime,
}

/// The purpose of a list fetch.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum FetchPurpose {
    Backup,
    Master,
    /// The list is fetched by the domain master browser from the local master browser at this
    /// address.
    DomainMaster(Ipv4Addr),
    /// The list is fetched to answer a user's browse request. The value is the ID of that request.
    User(u32),
}

/// The purpose of an outstanding request to NetBT or to a session.
#[derive(Debug)]
pub(crate) enum PendingRequest {
    /// A lookup of the address of the named browser. Once the address is known, the given lists are
    /// fetched from that browser.
    Address(FetchPurpose, NetbiosName, Vec<ListQuestion>),
    Lists(FetchPurpose, NetbiosName),
    /// A lookup of the `<1D>` name, to check that a master browser exists.
    MasterCheck,
    /// A node status query to the host that rejected this browser's attempt to register the `<1D>`
    /// name.
    Refuser,
    /// A lookup of the domain master's address, or the node status query that follows it.
    DomainMaster,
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
    pub failure: BrowseFailure,
    /// Whether the domain master has already answered the user's request. If so, the request stays
    /// open only to check that the local subnet has a master browser.
    pub is_served: bool,
}

/// The browser of one adapter (Q133241).
#[derive(Debug)]
pub(crate) struct Endpoint {
    pub adapter: u8,
    pub datagrams: DatagramService,
    pub timers: [Option<SimTime>; BrowserTimer::ALL.len()],
    /// A bit mask of the topics that the browser is subscribed to.
    pub listens: u8,
    pub is_started: bool,
    pub role: BrowserRole,
    pub election: ElectionState,
    pub nmbd: Option<Box<NmbdLoop>>,
    /// The number of announcements sent: host announcements at index 0 and domain announcements at
    /// index 1. Each count determines the interval until the next announcement of its kind.
    pub announced: [u8; 2],
    pub update_count: u8,
    /// The browse lists, indexed by [`ListKind`].
    pub lists: [BrowseList; 2],
    /// The backup browsers known to a master.
    pub backups: Vec<NetbiosName>,
    /// The master that a backup fetches from.
    pub master: Option<NetbiosName>,
    /// The number of consecutive failed fetches from `master`.
    pub failures: u8,
    /// The time at which a backup browser forgets `master`, unless the master announces itself
    /// again on this subnet. This is normally three announcement periods after the last
    /// announcement.
    pub master_until: SimTime,
    pub domain_master: Option<(NetbiosName, Ipv4Addr)>,
    /// Scheduled fetches: the due time, the purpose, and the name and address of the server.
    pub scheduled_fetches: Vec<(SimTime, FetchPurpose, NetbiosName, Ipv4Addr)>,
    pub pending: Vec<(u32, PendingRequest)>,
    pub browses: Vec<OpenBrowse>,
    /// The browsers that this client knows, as pairs of domain and computer name.
    pub browsers: Vec<(NetbiosName, NetbiosName)>,
    pub token: u32,
}

impl Endpoint {
    pub(crate) fn new(adapter: u8, datagrams: DatagramService) -> Endpoint {
        Endpoint {
            adapter,
            datagrams,
            timers: Default::default(),
            listens: 0,
            is_started: false,
            role: BrowserRole::NonBrowser,
            election: ElectionState::default(),
            nmbd: None,
            announced: [0; 2],
            update_count: 0,
            lists: Default::default(),
            backups: Vec::new(),
            master: None,
            failures: 0,
            master_until: SimTime::ZERO,
            domain_master: None,
            scheduled_fetches: Vec::new(),
            pending: Vec::new(),
            browses: Vec::new(),
            browsers: Vec::new(),
            token: 0,
        }
    }

    /// Returns a list as it is served to clients. For nmbd this is the copy in `browse.dat`.
    pub(crate) fn served_list(&self, kind: ListKind) -> &BrowseList {
        &self.nmbd.as_ref().map_or(&self.lists, |nmbd| &nmbd.file)[kind as usize]
    }

    /// Returns the earliest timer deadline or list sweep time.
    pub(crate) fn due(&self) -> Option<SimTime> {
        earliest(&[earliest(&self.timers), self.lists[0].sweep_at(), self.lists[1].sweep_at()])
    }
}
