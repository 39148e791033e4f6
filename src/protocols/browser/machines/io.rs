//! Inputs and outputs of a host's browser service.

use super::fetch::{FetchFailure, FetchedList, SessionEvent};
use super::profile::BrowserConfig;
use super::wire::browse::FrameKind;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use thiserror::Error;
use winstorm_base::{ByteRange, SimDuration};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::{NameCall, NameReply};

/// An input to the browser service. An `adapter` is an index into the host's addresses.
#[derive(Clone, Debug)]
pub enum BrowserInput<'a> {
    /// NetBT has started on the host.
    Boot,
    /// The host shuts down gracefully. All final messages are sent immediately.
    ShutDown,
    /// A datagram arrived on UDP port 138.
    Datagram {
        /// The receiving adapter.
        adapter: u8,
        /// Whether the datagram was a subnet broadcast.
        broadcast: bool,
        /// The UDP payload.
        bytes: &'a [u8],
    },
    /// A broadcast to port 137 or 138 arrived on the adapter with this index. This input is
    /// delivered only if enabled with [`BrowserOutput::Sniff`].
    Woken(u8),
    /// An event occurred on the stream with this ID.
    Stream(u32, SessionEvent<'a>),
    /// A reply from NetBT. Replies that match no request are ignored.
    Name(&'a NameReply),
    /// The first adapter has a new address. The adapter's browser restarts, but the interval
    /// between its announcements is not reset.
    Moved(Ipv4Addr),
    /// Replaces the cluster network names that the host announces on an adapter.
    VirtualNames {
        /// The adapter on whose subnet the names are online.
        adapter: u8,
        /// The names, with suffix `<00>`.
        names: &'a [NetbiosName],
        /// Whether the host announces that the names that are no longer listed are leaving.
        is_graceful: bool,
    },
    /// Starts (`true`) or stops (`false`) the browser. The host continues to announce itself as a
    /// server in either case (MS-BRWS 3.3.7).
    Runs(bool),
    /// The browser crashes. Unlike a browser that is stopped, it forces no election and does not
    /// announce its new role.
    Crash,
    /// The host becomes the primary domain controller (`true`) or a backup domain controller
    /// (`false`).
    PrimaryController(bool),
    /// Replaces the browser's configuration. The new settings affect only later decisions. The
    /// host's domain and its open sessions are unchanged.
    Configure(Arc<BrowserConfig>),
    /// Forces an election, as `browstat elect` and `smbcontrol nmbd force-election` do.
    ForceElection,
    /// Sends a ResetState frame, as `browstat tickle` does. The first field is the destination
    /// computer, or `None` for all browsers on the subnet. The second field holds the frame's
    /// option bits.
    Reset(Option<NetbiosName>, u8),
    /// A user opens a domain or workgroup. Exactly one [`BrowserOutput::Browsed`] follows.
    Browse {
        /// A request ID chosen by the caller.
        request: u32,
        /// The domain or workgroup, with suffix `<00>`.
        domain: NetbiosName,
    },
}

/// An action or event that the browser service passes to its host.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the fields are documented at their variant")]
pub enum BrowserOutput {
    /// Sends a datagram from UDP port 138 of `adapter`. If `to` is `None`, it is broadcast on the
    /// subnet.
    Send { adapter: u8, to: Option<SocketAddrV4>, bytes: ByteRange },
    /// Opens a stream from `adapter`.
    Connect { stream: u32, adapter: u8, to: SocketAddrV4 },
    /// Sends bytes on a stream.
    StreamSend { stream: u32, bytes: ByteRange },
    /// Closes a stream.
    StreamClose { stream: u32 },
    /// Makes a request to NetBT.
    Call(NameCall),
    /// Subscribes to broadcasts with this [topic](crate::topic_of) if `on` is `true`, and
    /// unsubscribes otherwise. The host may ignore subscriptions and deliver every broadcast to the
    /// browser.
    Listen { adapter: u8, topic: NetbiosName, on: bool },
    /// Enables or disables the delivery of [`BrowserInput::Woken`].
    Sniff { adapter: u8, on: bool },
    /// The result of a user's browse request.
    Browsed { request: u32, servers: Result<FetchedList, BrowseFailure> },
    /// Reports an event of the browser on the given adapter, for metrics and traces.
    Observed(u8, BrowserObservation),
}

/// An event reported by a browser. Names have suffix `<00>`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BrowserObservation {
    /// The browser started or changed its role.
    Role(BrowserRole),
    /// The browser called an election.
    Election(ElectionCause),
    /// The browser called an election in the named domain, which is not its own, because that
    /// domain's master did not answer a user's request.
    ForeignElection(NetbiosName),
    /// The browser reached a new step in an election, such as outranking a rival or winning.
    Contest(ElectionStep),
    /// Names were added to (`true`) or removed from (`false`) a list.
    Listed(ListKind, Vec<(NetbiosName, bool)>),
    /// The master accepted a server's announcement with the given period. The period is zero if the
    /// server is leaving.
    Announced(NetbiosName, SimDuration),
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
    /// The local master browser did not find the domain master browser. This is expected in a
    /// workgroup, which has no domain master.
    NoDomainMaster,
    /// The browser sent a frame in a datagram of the given size in bytes.
    Sent(FrameKind, usize),
    /// The browser wrote an event log entry, which may name a computer.
    Event(BrowserEvent, Option<NetbiosName>),
}

/// The role of a host in its domain or workgroup on one subnet (Q102878).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum BrowserRole {
    /// The host only announces itself.
    #[default]
    NonBrowser,
    /// The host takes part in elections.
    Potential,
    /// The host keeps a copy of the master's lists.
    Backup,
    /// The host holds the `<1D>` name and collects announcements.
    Master,
}

/// Identifies one of a browser's two lists.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ListKind {
    /// The servers in the browser's domain or workgroup.
    Servers,
    /// All domains and workgroups, each with its master as the comment.
    Domains,
}

/// The reason for calling an election.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ElectionCause {
    /// A host forced an election at startup because it is a domain controller, a preferred master,
    /// or configured to always maintain a browse list.
    PreferredStarts,
    /// A host searched for the master and found none.
    NoMaster,
    /// A client received no backup list.
    ClientUnanswered,
    /// A backup browser failed to fetch the list twice in a row.
    FetchFailed,
    /// The master is shutting down gracefully.
    MasterLeaves,
    /// A master detected another master.
    TwoMasters,
    /// A domain controller was promoted or demoted.
    ControllerChanged,
    /// An administrator forced the election.
    Forced,
}

/// An event log entry. The discriminant is the event ID.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[repr(u16)]
pub enum BrowserEvent {
    /// Another computer believes that it is the master (Q143153).
    OtherMaster = 8003,
    /// The master was asked to become a backup browser.
    DraftedAsMaster = 8004,
    /// A frame could not be decoded (Q124654).
    IllegalDatagram = 8006,
    /// The browser won an election but could not register the `<1D>` name (Q143153).
    PromotionFailed = 8009,
    /// The browser forced an election at startup (Q160969).
    ElectionAtStart = 8015,
    /// The browser has repeatedly failed to become the master browser, and will not log further
    /// failures (Q143153).
    PromotionsFail = 8019,
    /// The master's list could not be fetched (Q135404).
    FetchFailed = 8021,
    /// The backup browser is stopping because too many fetches failed (Q135404).
    BackupStops = 8032,
}

/// The reason that a user's browse request failed.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum BrowseFailure {
    /// No master answered.
    #[error("no master browser responded (error 6118)")]
    NoMaster,
    /// No browser supplied a list. The fields are the last browser that was tried and the reason
    /// that the fetch from it failed.
    #[error("{}: {}", .0.text(), .1)]
    Browser(NetbiosName, FetchFailure),
    /// The host is starting, stopping or changing its address, or has too many pending requests.
    #[error("the host's network is not ready")]
    NotReady,
}

/// A step in an election, from the viewpoint of one browser.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ElectionStep {
    /// The browser outranks a rival and stays in the election. The fields are the rival's name and
    /// the attribute that decided the comparison.
    Outranks(NetbiosName, ElectionGround),
    /// A rival outranks the browser, so the browser withdraws. The fields are the rival's name and
    /// the attribute that decided the comparison.
    Outranked(NetbiosName, ElectionGround),
    /// The browser gives up the election, because it has sent the maximum number of election frames
    /// and a rival still has not yielded.
    GivesUp,
    /// No rival outranked the browser. It becomes master once it has registered the master names.
    Won,
    /// The host at this address refused the registration of a master name.
    Refused(Ipv4Addr),
}

/// The first attribute in which two candidates differ (MS-BRWS 3.3.5.8).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ElectionGround {
    /// The election criteria of the browser and of the rival.
    Criteria(u32, u32),
    /// The uptimes of the browser and of the rival, in milliseconds.
    Uptime(u32, u32),
    /// The computer names.
    Name,
}
