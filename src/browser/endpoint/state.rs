//! What a browser remembers, and what the browsers of one host share.

use crate::datagram::DatagramService;
use crate::fetch::{FetchOrder, FetchedList, ListQuestion};
use crate::io::{BrowseFailure, BrowserRole, ListKind};
use crate::list::{BrowseList, KnownFrom};
use crate::profile::{BrowserConfig, DomainRole};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{RestingStream, SimTime, Streams, earliest};
use winstorm_wire::NetbiosName;

/// What the browsers of one host share.
#[derive(Debug)]
pub struct Computer {
    pub config: Arc<BrowserConfig>,
    /// With suffix 00.
    pub name: NetbiosName,
    pub domain: NetbiosName,
    pub role: DomainRole,
    pub was_promoted: bool,
    pub has_wins: bool,
    /// Whether the browser service runs, beside the server.
    pub runs: bool,
    pub booted: SimTime,
    pub chance: (Streams, RestingStream),
    pub requests: u32,
    /// Fetches that the host has yet to begin.
    pub orders: Vec<FetchOrder>,
}

/// The deadlines of a browser. Those of one moment are acted on in this order.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum BrowserTimer {
    Start,
    /// The next frame of a candidate, the claim of a winner, or the end of a loser's rest.
    Election,
    Search,
    Announce,
    RollCall,
    Storm,
    AnnounceDomain,
    Draft,
    /// A backup turns to its master, a master to the domain master, that one to WINS.
    Exchange,
    /// The first of [`Endpoint::visits`].
    Visit,
}

impl BrowserTimer {
    pub const ALL: [BrowserTimer; 10] = {
        use BrowserTimer::*;
        [Start, Election, Search, Announce, RollCall, Storm, AnnounceDomain, Draft, Exchange, Visit]
    };
}

/// Where a browser stands in an election.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Candidacy {
    #[default]
    Idle,
    /// It has sent so many frames since it last heard a rival.
    Running(u8),
    /// It has just lost, and does not listen.
    Resting,
}

/// What a browser knows of elections.
#[derive(Debug, Default)]
pub struct ElectionState {
    pub candidacy: Candidacy,
    pub won_last: bool,
    /// Frames sent since it began to stand.
    pub frames: u8,
    /// Its uptime when this election began, and when the election counts as over.
    pub round: (u32, SimTime),
    /// The name that a winner waits for.
    pub claims: Option<NetbiosName>,
    /// Refusals of it in a row.
    pub refusals: u8,
    /// Requests sent in the search for a master; 0 while it does not search.
    pub searches: u8,
}

/// The loop of an nmbd.
#[derive(Debug, Default)]
pub struct NmbdLoop {
    /// When it last began to wait.
    pub waits_since: SimTime,
    /// Whether something is due or under way, so that it matters when it wakes.
    pub is_alert: bool,
    /// Its clock when it last looked after elections.
    pub elections_at: SimTime,
    pub needs_election: bool,
    /// The first few candidates that it has heard since its last search for a master.
    pub rivals: Vec<NetbiosName>,
    /// Whether it has ever won.
    pub has_won: bool,
    /// Whether it has sent a broadcast, which wakes it too.
    pub hears_itself: bool,
    /// A question that was answered keeps it busy until its clock says this.
    pub busy_until: Option<SimTime>,
    /// What child processes have fetched, and it has yet to collect.
    pub fetched: Vec<(KnownFrom, Vec<FetchedList>)>,
    /// browse.dat, which is what smbd hands out; whether the lists have changed since; its clock when it last
    /// looked.
    pub file: [BrowseList; 2],
    pub is_file_old: bool,
    pub file_at: SimTime,
}

/// Why lists are fetched.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum FetchFor {
    Backup,
    Master,
    /// From the local master at this address.
    DomainMaster(Ipv4Addr),
    /// For this request of a user.
    User(u32),
}

/// What an answer of NetBT or of a session is waited for.
#[derive(Debug)]
pub enum Errand {
    /// The address of a browser, to ask it these questions.
    Address(FetchFor, NetbiosName, Vec<ListQuestion>),
    Lists(FetchFor, NetbiosName),
    /// Whether anybody holds 1D.
    MasterLives,
    /// Who has refused 1D.
    Refuser,
    /// Where the domain master may be, and then who is there.
    DomainMaster,
    Domains,
    /// Where a datagram goes.
    Datagram,
}

/// A user's request in hand.
#[derive(Copy, Clone, Debug)]
pub struct OpenBrowse {
    pub request: u32,
    pub domain: NetbiosName,
    /// Requests for backups that were sent, and the token of the last.
    pub tries: u8,
    pub token: u32,
    /// While it waits for their answer.
    pub until: Option<SimTime>,
    pub failure: BrowseFailure,
    /// The domain master has served the user: what is left is whether this subnet has a master.
    pub is_served: bool,
}

/// The browser of one adapter (Q133241).
#[derive(Debug)]
pub struct Endpoint {
    pub adapter: u8,
    pub datagrams: DatagramService,
    pub timers: [Option<SimTime>; BrowserTimer::ALL.len()],
    /// Which topics the world was told of, a bit each.
    pub listens: u8,
    pub is_started: bool,
    pub role: BrowserRole,
    pub election: ElectionState,
    pub nmbd: Option<Box<NmbdLoop>>,
    /// Where it is in the periods of its own announcements and of its domain's.
    pub announced: [u8; 2],
    pub update_count: u8,
    /// By [`ListKind`].
    pub lists: [BrowseList; 2],
    /// A master's backups.
    pub backups: Vec<NetbiosName>,
    /// A backup's master, and how many fetches have failed in a row.
    pub master: Option<NetbiosName>,
    pub failures: u8,
    /// When that master has been silent on this subnet for three of its periods.
    pub master_until: SimTime,
    pub domain_master: Option<(NetbiosName, Ipv4Addr)>,
    /// Fetches that wait for their time.
    pub visits: Vec<(SimTime, FetchFor, NetbiosName, Ipv4Addr)>,
    pub errands: Vec<(u32, Errand)>,
    pub browses: Vec<OpenBrowse>,
    /// A client's browsers: domain and computer.
    pub browsers: Vec<(NetbiosName, NetbiosName)>,
    pub token: u32,
}

impl Endpoint {
    pub fn new(adapter: u8, datagrams: DatagramService) -> Endpoint {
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
            visits: Vec::new(),
            errands: Vec::new(),
            browses: Vec::new(),
            browsers: Vec::new(),
            token: 0,
        }
    }

    /// A list as it is handed out.
    pub fn shown(&self, kind: ListKind) -> &BrowseList {
        &self.nmbd.as_ref().map_or(&self.lists, |nmbd| &nmbd.file)[kind as usize]
    }

    /// When a timer or an entry of a list is next due.
    pub fn due(&self) -> Option<SimTime> {
        earliest(&[earliest(&self.timers), self.lists[0].sweep_at(), self.lists[1].sweep_at()])
    }
}
