//! What goes into a host's sessions and what comes out of them.

use crate::wire::browse::ServerType;
use crate::wire::smb::DamagedSmb;
use crate::wire::smb::rap::{NO_BROWSERS, NOT_ACCEPTED, ServerEntry};
use std::net::{Ipv4Addr, SocketAddrV4};
use thiserror::Error;
use winstorm_base::{ByteRange, SimDuration};
use winstorm_wire::NetbiosName;

/// Streams that the host opens have numbers from this on; the world numbers those that it accepts below.
pub const FIRST_OWN_STREAM: u32 = 1 << 31;

/// In what hosts differ.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct SessionProfile {
    /// Whether it serves SMB1.
    pub smb1: bool,
    /// Whether it admits anonymous sessions.
    pub anonymous: bool,
    /// Whether it knows NetServerEnum3, by which a list goes on behind 64 KB.
    pub long_lists: bool,
    /// How long a session of its own stays open for another fetch.
    pub keep_connection: SimDuration,
    /// How long a server may be silent.
    pub timeout: SimDuration,
}

/// Which list is wanted.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ListQuestion {
    /// Servers with one of these bits, or domains; local ones only, or all.
    pub types: ServerType,
    /// With suffix 00; `None` for the server's own.
    pub domain: Option<NetbiosName>,
}

/// Lists to be fetched in one session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FetchOrder {
    /// The caller's number.
    pub request: u32,
    /// From which adapter.
    pub adapter: u8,
    /// Who is called; the suffix does not matter.
    pub server: NetbiosName,
    /// Where.
    pub address: Ipv4Addr,
    /// The lists, in order.
    pub questions: Vec<ListQuestion>,
}

/// What can happen to a stream.
#[derive(Copy, Clone, Debug)]
pub enum SessionEvent<'a> {
    /// Somebody has opened it.
    Accepted {
        /// To this adapter.
        adapter: u8,
    },
    /// One that was asked for stands.
    Connected,
    /// Bytes have come.
    Data(&'a [u8]),
    /// It has ended, or never came about.
    Closed,
}

/// What sessions ask of the world, or tell it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "fields are told of at their variant")]
pub enum SessionOutput {
    /// A stream is to be opened from an adapter.
    Connect { stream: u32, adapter: u8, to: SocketAddrV4 },
    /// Bytes go out on a stream.
    Send { stream: u32, bytes: ByteRange },
    /// A stream is closed after what is still to be sent.
    Close { stream: u32 },
    /// An order has ended: a list for each question.
    Fetched { request: u32, lists: Result<Vec<FetchedList>, FetchFailure> },
}

/// Why there are no lists.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum FetchFailure {
    /// Its address is not known.
    #[error("its name was not found")]
    NameNotFound,
    /// No stream, or no NetBIOS session.
    #[error("it takes no session on port 139 (off, a firewall, or no smbd)")]
    Unreachable,
    /// See [`SessionProfile::timeout`].
    #[error("it does not answer")]
    TimedOut,
    /// It has accepted no dialect, answered in SMB2, or hung up on the offer.
    #[error("it refuses SMB1, the only way to fetch a browse list")]
    RefusesSmb1,
    /// It has refused the session or `IPC$`.
    #[error("it refuses anonymous sessions")]
    AccessDenied,
    /// The call has failed with this error of Windows.
    #[error("{} (error {})", meaning(*.0), .0)]
    Code(u16),
    /// It has hung up, or said what makes no sense.
    #[error("the session broke")]
    Broken,
}

fn meaning(code: u16) -> &'static str {
    match code {
        NOT_ACCEPTED => "it keeps no list",
        NO_BROWSERS => "it has no list of that domain",
        _ => "it refuses the request",
    }
}

impl From<DamagedSmb> for FetchFailure {
    fn from(_: DamagedSmb) -> FetchFailure {
        FetchFailure::Broken
    }
}

/// The lists that a host hands out.
pub trait ListSource {
    /// Those entries of an adapter's list that answer a question, in order, from the name `first` on.
    ///
    /// # Errors
    /// The error of Windows that the caller gets.
    fn list(
        &self,
        adapter: u8,
        question: ListQuestion,
        first: &[u8],
    ) -> Result<Box<dyn Iterator<Item = ServerEntry<'_>> + '_>, u16>;
}

/// A list as it came.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct FetchedList {
    /// Whether the server has more.
    pub is_cut: bool,
    /// Where the name begins in `texts`, its length and that of the comment behind it, version and type.
    entries: Vec<(u32, [u8; 2], [u8; 2], ServerType)>,
    texts: Vec<u8>,
}

impl FetchedList {
    /// In the order of the answer.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = ServerEntry<'_>> + ExactSizeIterator {
        self.entries.iter().map(|&(at, [name, comment], os_version, server_type)| {
            let (name, rest) = self.texts[at as usize..].split_at(name.into());
            ServerEntry { name, os_version, server_type, comment: &rest[..comment.into()] }
        })
    }

    /// Texts are kept up to 255 bytes.
    #[inline]
    pub(super) fn push(&mut self, entry: ServerEntry<'_>) {
        let at = self.texts.len() as u32;
        let lens = [entry.name.len().min(255) as u8, entry.comment.len().min(255) as u8];
        self.texts.extend_from_slice(&entry.name[..lens[0].into()]);
        self.texts.extend_from_slice(&entry.comment[..lens[1].into()]);
        self.entries.push((at, lens, entry.os_version, entry.server_type));
    }
}

impl<'a> FromIterator<ServerEntry<'a>> for FetchedList {
    fn from_iter<I: IntoIterator<Item = ServerEntry<'a>>>(entries: I) -> FetchedList {
        let mut list = FetchedList::default();
        entries.into_iter().for_each(|entry| list.push(entry));
        list
    }
}
