//! Frames of the Computer Browser service (MS-BRWS 2.2), each carried in a mailslot write.
//!
//! Integers are little-endian. Names and comments are bytes in the sender's code page; they are
//! borrowed from the packet and exclude the terminating NUL. Receivers differ in the comment length
//! they accept and in whether they check the signature, so those checks are left to the caller.
//!
//! Decoding never panics or allocates, and a decoded frame encodes to the same bytes.

mod codec;
mod criteria;
mod names;
mod server_type;

pub use codec::peek_frame;
pub use criteria::Criteria;
pub(super) use names::before_nul;
pub use names::{BackupNames, PaddedName, to_netbios_name};
pub use server_type::ServerType;

use thiserror::Error;

/// The browser version of the NT family and of Samba, major and minor.
pub const BROWSER_VERSION_NT: [u8; 2] = [15, 1];
/// The browser version of Windows 95 and 98, major and minor.
pub const BROWSER_VERSION_95: [u8; 2] = [21, 4];
/// The constant in the signature field of announcements.
pub const SIGNATURE: u16 = 0xAA55;
/// A [`BrowseFrame::ResetState`] option: stop being the master browser.
pub(crate) const RESET_STOP_MASTER: u8 = 0x01;
/// A [`BrowseFrame::ResetState`] option: discard all lists.
pub const RESET_CLEAR_ALL: u8 = 0x02;
/// A [`BrowseFrame::ResetState`] option: stop the service. Windows ignores this option.
pub const RESET_STOP: u8 = 0x04;

/// A message of the Computer Browser protocol.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum BrowseFrame<'a> {
    /// Opcode 0x01: announces a server, or its shutdown if the server type is 0 (MS-BRWS 2.2.1).
    HostAnnouncement(ServerAnnouncement<'a>),
    /// Opcode 0x02: asks every receiver to announce itself (MS-BRWS 2.2.2).
    AnnouncementRequest {
        /// A reserved byte, normally 0. Samba's nmbd fills it with the index of the workgroup in
        /// its internal table.
        unused: u8,
        /// The name of the requester.
        name: &'a [u8],
        /// Whether the NUL precedes the name instead of following it (measured on nmbd 4.17).
        nul_first: bool,
    },
    /// Opcode 0x08: enters a candidate in an election, or forces an election (MS-BRWS 2.2.3).
    RequestElection(ElectionRequest<'a>),
    /// Opcode 0x09: asks which browsers can provide the browse list (MS-BRWS 2.2.4).
    GetBackupListRequest {
        /// The number of browser names requested.
        count: u8,
        /// A value that the response echoes.
        token: u32,
    },
    /// Opcode 0x0A: lists browsers that can provide the browse list (MS-BRWS 2.2.5).
    GetBackupListResponse {
        /// The token from the request.
        token: u32,
        names: BackupNames<'a>,
    },
    /// Opcode 0x0B: the master promotes a host to backup browser (MS-BRWS 2.2.6).
    BecomeBackup {
        /// The host to promote.
        name: &'a [u8],
    },
    /// Opcode 0x0C: a master announces its workgroup to other masters (MS-BRWS 2.2.7). The name
    /// field holds the workgroup, and the comment field the master's name.
    DomainAnnouncement(ServerAnnouncement<'a>),
    /// Opcode 0x0D: a local master announces itself to the domain master (MS-BRWS 2.2.8).
    MasterAnnouncement {
        /// The name of the local master.
        name: &'a [u8],
    },
    /// Opcode 0x0E: instructs a browser to give up its role (MS-BRWS 2.2.9).
    ResetState {
        /// A combination of `RESET_STOP_MASTER`, [`RESET_CLEAR_ALL`] and [`RESET_STOP`].
        options: u8,
    },
    /// Opcode 0x0F: announces the master browser of a subnet (MS-BRWS 2.2.10).
    LocalMasterAnnouncement(ServerAnnouncement<'a>),
    /// Announces a server to LAN Manager clients, on their own mailslot (Q127789).
    LanManAnnouncement {
        /// The services that the server offers.
        server_type: ServerType,
        /// The operating system version, major and minor.
        os_version: [u8; 2],
        /// Seconds until the next announcement.
        period_s: u16,
        /// The name of the announced server.
        name: &'a [u8],
        /// The server's descriptive comment.
        comment: &'a [u8],
    },
}

/// The body shared by host, local master and domain announcements.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ServerAnnouncement<'a> {
    /// A counter that Windows 9x and Samba increment. The NT family sends 0.
    pub update_count: u8,
    /// Milliseconds until the next announcement.
    pub period_ms: u32,
    /// The name of the server or workgroup.
    pub name: PaddedName,
    /// The operating system version, major and minor. The NT family sends 3.10 in domain
    /// announcements.
    pub os_version: [u8; 2],
    /// The services that the server offers, and its browser role.
    pub server_type: ServerType,
    /// The browser version, major and minor.
    ///
    /// In domain announcements, this field and `signature` are meaningless. The NT family leaves
    /// stale memory in them, and Windows 98 sends 0.
    pub browser_version: [u8; 2],
    /// Normally [`SIGNATURE`].
    pub signature: u16,
    /// The server's comment or, in a domain announcement, the name of the workgroup's master.
    pub comment: &'a [u8],
}

/// A candidate's credentials in a browser election. The default value forces an election and cannot
/// win it.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct ElectionRequest<'a> {
    /// The election version, normally 1.
    pub version: u8,
    /// The candidate's operating system and browser role.
    pub criteria: Criteria,
    /// The candidate's uptime. Real systems send milliseconds, although MS-BRWS specifies seconds.
    pub uptime_ms: u32,
    /// A reserved field, normally 0.
    pub unused: u32,
    /// The name of the candidate.
    pub name: &'a [u8],
}

/// The variant of a [`BrowseFrame`], without its data.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[allow(missing_docs, reason = "documented at the variants of `BrowseFrame`")]
pub enum FrameKind {
    HostAnnouncement,
    AnnouncementRequest,
    RequestElection,
    GetBackupListRequest,
    GetBackupListResponse,
    BecomeBackup,
    DomainAnnouncement,
    MasterAnnouncement,
    ResetState,
    LocalMasterAnnouncement,
    LanManAnnouncement,
}

/// An error from decoding a browser frame.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum BrowseFrameError {
    /// The message is addressed to a non-browser mailslot, and may be valid there.
    #[error("the mailslot is not a browser mailslot")]
    OtherMailslot,
    /// The frame ends inside a field or before a string's terminating NUL.
    #[error("the browser frame is truncated at byte {0}")]
    Truncated(usize),
    /// The first byte is not a known opcode.
    #[error("unknown browser frame opcode {0:#04x}")]
    UnknownOpcode(u8),
}

impl BrowseFrame<'_> {
    pub const fn kind(&self) -> FrameKind {
        match self {
            BrowseFrame::HostAnnouncement { .. } => FrameKind::HostAnnouncement,
            BrowseFrame::AnnouncementRequest { .. } => FrameKind::AnnouncementRequest,
            BrowseFrame::RequestElection { .. } => FrameKind::RequestElection,
            BrowseFrame::GetBackupListRequest { .. } => FrameKind::GetBackupListRequest,
            BrowseFrame::GetBackupListResponse { .. } => FrameKind::GetBackupListResponse,
            BrowseFrame::BecomeBackup { .. } => FrameKind::BecomeBackup,
            BrowseFrame::DomainAnnouncement { .. } => FrameKind::DomainAnnouncement,
            BrowseFrame::MasterAnnouncement { .. } => FrameKind::MasterAnnouncement,
            BrowseFrame::ResetState { .. } => FrameKind::ResetState,
            BrowseFrame::LocalMasterAnnouncement { .. } => FrameKind::LocalMasterAnnouncement,
            BrowseFrame::LanManAnnouncement { .. } => FrameKind::LanManAnnouncement,
        }
    }
}

impl FrameKind {
    /// Returns the opcode, which is the first byte of the frame.
    pub const fn opcode(self) -> u8 {
        match self {
            FrameKind::LanManAnnouncement | FrameKind::HostAnnouncement => 0x01,
            FrameKind::AnnouncementRequest => 0x02,
            FrameKind::RequestElection => 0x08,
            FrameKind::GetBackupListRequest => 0x09,
            FrameKind::GetBackupListResponse => 0x0A,
            FrameKind::BecomeBackup => 0x0B,
            FrameKind::DomainAnnouncement => 0x0C,
            FrameKind::MasterAnnouncement => 0x0D,
            FrameKind::ResetState => 0x0E,
            FrameKind::LocalMasterAnnouncement => 0x0F,
        }
    }

    /// Returns the mailslot to which frames of this kind are written.
    pub const fn mailslot(self) -> &'static [u8] {
        match self {
            FrameKind::LanManAnnouncement => super::mailslot::LANMAN,
            _ => super::mailslot::BROWSE,
        }
    }
}
