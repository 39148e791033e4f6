//! Inputs and outputs of a host's list sessions.

use crate::machines::wire::browse::ServerType;
use crate::machines::wire::smb::MalformedSmb;
use crate::machines::wire::smb::rap::{
    ListResponse, NO_BROWSERS, NOT_ACCEPTED, ResponseEntries, ServerEntry,
};
use std::fmt;
use std::net::{Ipv4Addr, SocketAddrV4};
use thiserror::Error;
use winstorm_base::{ByteRange, SimDuration};
use winstorm_wire::{NetbiosName, Suffix};

/// The lowest ID that is given to a stream opened by this host. The caller must assign IDs below
/// this value to the streams that it accepts from peers.
pub const FIRST_OWN_STREAM: u32 = 1 << 31;

/// The session behaviour that differs between hosts.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct SessionProfile {
    /// Whether the host serves SMB1.
    pub smb1: bool,
    /// Whether the host accepts anonymous sessions.
    pub anonymous: bool,
    /// Whether the host supports NetServerEnum3, which continues a list beyond 64 KB.
    pub long_lists: bool,
    /// How long an idle client session stays open for another fetch.
    pub keep_connection: SimDuration,
    /// How long a server may be silent while its response is awaited.
    pub timeout: SimDuration,
}

/// A request for one browse list.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ListQuestion {
    /// The server type filter. Special bits select domains instead of servers, or local entries
    /// only.
    pub types: ServerType,
    /// The domain, with suffix `<00>`, or `None` for the server's own domain.
    pub domain: Option<NetbiosName>,
}

/// A request to fetch lists from one server in one session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FetchRequest {
    /// A request ID chosen by the caller.
    pub request: u32,
    /// The adapter to connect from.
    pub adapter: u8,
    /// The server's name. The suffix is ignored.
    pub server: NetbiosName,
    /// The server's address.
    pub address: Ipv4Addr,
    /// The lists to fetch, in order.
    pub questions: Vec<ListQuestion>,
}

/// An event on a stream.
#[derive(Copy, Clone, Debug)]
pub enum SessionEvent<'a> {
    /// A peer opened the stream.
    Accepted {
        /// The adapter that the peer connected to.
        adapter: u8,
    },
    /// An outgoing connection was established.
    Connected,
    /// Bytes were received.
    Data(&'a [u8]),
    /// The stream was closed, or the connection attempt failed.
    Closed,
    /// The peer did not acknowledge the connection attempt or the data that was sent.
    TimedOut,
}

/// An action or result that the sessions pass to their host.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the fields are documented at their variant")]
pub enum SessionOutput {
    /// Opens a stream from `adapter`.
    Connect { stream: u32, adapter: u8, to: SocketAddrV4 },
    /// Sends bytes on a stream.
    Send { stream: u32, bytes: ByteRange },
    /// Closes a stream after its remaining bytes have been sent.
    Close { stream: u32 },
    /// The fetch with the ID `request` finished.
    Fetched { request: u32, lists: FetchResult },
}

/// The lists that a fetch returned, in the order in which they were requested.
pub type FetchResult = Result<Vec<FetchedList>, FetchFailure>;

/// The reason that a fetch failed.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum FetchFailure {
    /// The server's name could not be resolved.
    #[error("the server's name was not found")]
    NameNotFound,
    /// The TCP connection or the NetBIOS session could not be established.
    #[error(
        "the server accepts no session on port 139 (it is off, is behind a firewall, or is not \
         running smbd)"
    )]
    Unreachable,
    /// The server did not respond within [`SessionProfile::timeout`], or TCP timed out.
    #[error("the server does not respond")]
    TimedOut,
    /// The server accepted no dialect, answered in SMB2, or disconnected during negotiation.
    #[error("the server refuses SMB1, which is required to fetch a browse list")]
    RefusesSmb1,
    /// The server refused the session setup or the connection to `IPC$`.
    #[error("the server refuses anonymous sessions")]
    AccessDenied,
    /// The call failed with this Windows error code.
    #[error("{} (error {})", meaning(*.0), .0)]
    Code(u16),
    /// The server disconnected or sent an invalid message.
    #[error("the session was interrupted")]
    Broken,
}

fn meaning(code: u16) -> &'static str {
    match code {
        NOT_ACCEPTED => "the server does not maintain a browse list",
        NO_BROWSERS => "the server has no browse list for that domain",
        _ => "the server refuses the request",
    }
}

impl From<MalformedSmb> for FetchFailure {
    fn from(_: MalformedSmb) -> FetchFailure {
        FetchFailure::Broken
    }
}

/// The source of the lists that a host serves.
pub trait ListSource {
    /// Gives `response` the entries of an adapter's list that match `question`, in order, starting
    /// at the name `first`.
    ///
    /// # Errors
    ///
    /// Returns the Windows error code to send to the client.
    fn list(
        &self,
        adapter: u8,
        question: ListQuestion,
        first: &[u8],
        response: &mut ListResponse,
    ) -> Result<(), u16>;
}

/// A browse list as it was received from a server.
#[derive(Clone, Default)]
pub struct FetchedList {
    /// Whether the list is truncated because the server has more entries.
    pub is_truncated: bool,
    /// The entries of each response.
    pub(crate) parts: Vec<ResponseEntries>,
}

impl FetchedList {
    /// Returns the entries in the order received.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = ServerEntry<'_>> {
        self.parts.iter().flat_map(ResponseEntries::iter)
    }

    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.parts.iter().map(ResponseEntries::len).sum()
    }

    /// Returns `true` if the list has no entries.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the names of the entries in the order received, with suffix `<00>`.
    pub fn names(&self) -> impl Iterator<Item = NetbiosName> {
        self.iter().map(|entry| entry.name.name(Suffix::WORKSTATION))
    }
}

impl PartialEq for FetchedList {
    fn eq(&self, other: &FetchedList) -> bool {
        self.is_truncated == other.is_truncated && self.iter().eq(other.iter())
    }
}

impl Eq for FetchedList {}

impl fmt::Debug for FetchedList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FetchedList")
            .field("is_truncated", &self.is_truncated)
            .field("entries", &Vec::from_iter(self.iter()))
            .finish()
    }
}

impl<'a> FromIterator<ServerEntry<'a>> for FetchedList {
    fn from_iter<I: IntoIterator<Item = ServerEntry<'a>>>(entries: I) -> FetchedList {
        let mut entries = entries.into_iter();
        let parts = std::iter::from_fn(|| ResponseEntries::take_from(&mut entries)).collect();
        FetchedList { is_truncated: false, parts }
    }
}
