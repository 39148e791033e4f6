//! What goes into the browser service of a host and what comes out of it.

use super::fetch::{FetchFailure, FetchedList, SessionEvent};
use super::profile::BrowserConfig;
use crate::wire::browse::FrameKind;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use thiserror::Error;
use winstorm_base::{ByteRange, SimDuration};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::{NameCall, NameReply};

/// What can happen to the service. An `adapter` is a place among the host's addresses.
#[derive(Clone, Debug)]
pub enum BrowserInput<'a> {
    /// The host has started its NetBT.
    Boot,
    /// The host shuts down in order. Everything is said at once.
    ShutDown,
    /// Something arrived on UDP port 138.
    Datagram {
        /// Where.
        adapter: u8,
        /// Whether it went to the whole subnet.
        broadcast: bool,
        /// The payload.
        bytes: &'a [u8],
    },
    /// Some broadcast to port 137 or 138 passed this adapter: see [`BrowserOutput::Overhear`].
    Woken(u8),
    /// Something happened to the stream of this number.
    Stream(u32, SessionEvent<'a>),
    /// NetBT says something. What was not asked for is passed over.
    Name(&'a NameReply),
    /// The first adapter has another address: its browser begins anew, its announcements keep their period.
    Moved(Ipv4Addr),
    /// The browser is started (true) or stopped. The server goes on announcing itself (MS-BRWS 3.3.7).
    Runs(bool),
    /// The host becomes the primary domain controller (true), or a backup controller.
    PrimaryController(bool),
    /// Other settings, for what is decided from now on. Domain and sessions stay as they were.
    Configure(Arc<BrowserConfig>),
    /// `browstat elect`, `smbcontrol nmbd force-election`.
    ForceElection,
    /// `browstat tickle`: a ResetState frame with these bits, to a computer or to all browsers of the subnet.
    Reset(Option<NetbiosName>, u8),
    /// A user opens a domain or workgroup: [`BrowserOutput::Browsed`] follows, once.
    Browse {
        /// The caller's number.
        request: u32,
        /// Which one, with suffix 00.
        domain: NetbiosName,
    },
}

/// What the service asks of the world, or tells it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "fields are told of at their variant")]
pub enum BrowserOutput {
    /// A datagram leaves from UDP port 138 of an adapter: to an address, or else to its subnet.
    Send { adapter: u8, to: Option<SocketAddrV4>, bytes: ByteRange },
    /// A stream is to be opened from an adapter.
    Connect { stream: u32, adapter: u8, to: SocketAddrV4 },
    /// Bytes go out on a stream.
    StreamSend { stream: u32, bytes: ByteRange },
    /// A stream is closed.
    StreamClose { stream: u32 },
    /// NetBT is asked.
    Call(NameCall),
    /// Broadcasts of this [topic](super::topic_of) matter, or no longer. It does no harm to hand in all.
    Listen { adapter: u8, topic: NetbiosName, on: bool },
    /// [`BrowserInput::Woken`] matters, or no longer.
    Overhear { adapter: u8, on: bool },
    /// What the user sees.
    Browsed { request: u32, servers: Result<FetchedList, BrowseFailure> },
    /// Something worth counting happened at the browser of an adapter.
    Observed(u8, BrowserObservation),
}

/// What happened at a browser. Names have suffix 00.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BrowserObservation {
    /// It has started, or has another role.
    Role(BrowserRole),
    /// It calls for an election.
    Election(ElectionCause),
    /// It calls for one in this other domain, whose master does not answer a user.
    ForeignElection(NetbiosName),
    /// An election takes a turn for it.
    Contest(ElectionTurn),
    /// These names are new in a list (true), or gone.
    Listed(ListKind, Vec<(NetbiosName, bool)>),
    /// As a master it has taken this server's announcement, with this period; that of a farewell is 0.
    Announced(NetbiosName, SimDuration),
    /// It has fetched the lists of this browser, or has failed to.
    Fetched(NetbiosName, Result<(), FetchFailure>),
    /// As a master it has looked for the domain master in vain; in a workgroup there is none.
    NoDomainMaster,
    /// It has sent a frame in a datagram of so many bytes.
    Sent(FrameKind, usize),
    /// An entry in the event log, and the computer that it names.
    Event(BrowserEvent, Option<NetbiosName>),
}

/// What a host is to its group on one subnet (Q102878).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum BrowserRole {
    /// It only announces itself.
    #[default]
    NonBrowser,
    /// It takes part in elections.
    Potential,
    /// It keeps a copy of the master's lists.
    Backup,
    /// It holds the 1D name and collects announcements.
    Master,
}

/// The two lists of a browser.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ListKind {
    /// The servers of its group.
    Servers,
    /// All domains and workgroups, each with its master as the comment.
    Domains,
}

/// Why somebody calls for an election.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ElectionCause {
    /// A domain controller, a preferred master or a host that always keeps a list has started.
    PreferredStarts,
    /// A host has looked for the master and found none.
    NoMaster,
    /// A client got no list of backups.
    ClientUnanswered,
    /// A backup could not fetch the list twice in a row.
    FetchFailed,
    /// The master stops in order.
    MasterLeaves,
    /// A master has heard another.
    TwoMasters,
    /// A domain controller was promoted or demoted.
    ControllerChanged,
    /// An administrator asked for it.
    Forced,
}

/// Entries of the event log; the value is the id.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[repr(u16)]
pub enum BrowserEvent {
    /// Another computer believes that it is the master (Q143153).
    OtherMaster = 8003,
    /// The master was told to become a backup.
    DraftedAsMaster = 8004,
    /// A frame could not be read (Q124654).
    IllegalDatagram = 8006,
    /// It has won and could not get the 1D name (Q143153).
    PromotionFailed = 8009,
    /// It forces an election because it has started (Q160969).
    ElectionAtStart = 8015,
    /// Promotions go on failing, and are logged no more (Q143153).
    PromotionsFail = 8019,
    /// The master's list could not be fetched (Q135404).
    FetchFailed = 8021,
    /// That happened too often: the backup stops (Q135404).
    BackupStops = 8032,
}

/// Why a user sees no list.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum BrowseFailure {
    /// No master answered.
    #[error("no master browser answered (error 6118)")]
    NoMaster,
    /// The last of the browsers that were tried, and how it failed.
    #[error("{}: {}", .0.text(), .1)]
    Browser(NetbiosName, FetchFailure),
    /// The host starts, stops or moves, or has too many requests in hand.
    #[error("the host's network is not ready")]
    NotReady,
}

/// What an election brings for one browser.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ElectionTurn {
    /// It takes itself for better than this rival, by this, and stands.
    Outranks(NetbiosName, ElectionGround),
    /// It takes the rival for better, and is out.
    Outranked(NetbiosName, ElectionGround),
    /// It has sent all the frames that it may, and a rival goes on.
    GivesUp,
    /// Nobody has outvoted it. It is master once it has the names.
    Won,
    /// The host at this address refuses it a master's name.
    Refused(Ipv4Addr),
}

/// The first thing in which two candidates differ (MS-BRWS 3.3.5.8).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ElectionGround {
    /// Its own criteria, and the rival's.
    Criteria(u32, u32),
    /// Milliseconds since its own start, and since the rival's.
    Uptime(u32, u32),
    /// The name.
    Name,
}
