//! The frames of the Computer Browser service (MS-BRWS 2.2), each the message of a mailslot write.
//!
//! Numbers begin with their lowest byte. Names and comments are bytes of the sender's code page; here they
//! stand without their NUL, and borrow from the packet. How long a comment may be and whether a signature
//! matters differs between receivers, and is left to them.
//!
//! Promised: decoding never panics and allocates nothing, and what decodes encodes to the same bytes.

mod codec;
mod criteria;
mod names;
mod server_type;

pub use codec::peek_frame;
pub use criteria::Criteria;
pub(super) use names::before_nul;
pub use names::{BackupNames, PaddedName, name_of};
pub use server_type::ServerType;

use thiserror::Error;

/// The browser version of the NT family and of Samba, major and minor.
pub const BROWSER_VERSION_NT: [u8; 2] = [15, 1];
/// That of Windows 95 and 98.
pub const BROWSER_VERSION_95: [u8; 2] = [21, 4];
/// The signature of announcements.
pub const SIGNATURE: u16 = 0xAA55;
/// Bit of [`BrowseFrame::ResetState`]: stop being master.
pub const RESET_STOP_MASTER: u8 = 0x01;
/// Bit of [`BrowseFrame::ResetState`]: forget all lists.
pub const RESET_CLEAR_ALL: u8 = 0x02;
/// Bit of [`BrowseFrame::ResetState`]: stop the service. Windows ignores it.
pub const RESET_STOP: u8 = 0x04;

/// What browsers and servers say to each other.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum BrowseFrame<'a> {
    /// 01: a server is there, or with type 0 leaves (MS-BRWS 2.2.1).
    HostAnnouncement(ServerAnnouncement<'a>),
    /// 02: whoever hears it is to announce itself (MS-BRWS 2.2.2).
    AnnouncementRequest {
        /// 0; nmbd writes the number of the workgroup in its table.
        unused: u8,
        /// Who asks.
        name: &'a [u8],
        /// Whether the NUL stands before the name instead of behind it (measured on nmbd 4.17).
        nul_first: bool,
    },
    /// 08: a candidate stands, or somebody forces an election (MS-BRWS 2.2.3).
    RequestElection(ElectionRequest<'a>),
    /// 09: whom can a client ask for the list? (MS-BRWS 2.2.4)
    GetBackupListRequest {
        /// How many names it wants.
        count: u8,
        /// Comes back in the answer.
        token: u32,
    },
    /// 0A: these (MS-BRWS 2.2.5).
    GetBackupListResponse {
        /// As it was asked.
        token: u32,
        /// The browsers.
        names: BackupNames<'a>,
    },
    /// 0B: the master drafts a backup (MS-BRWS 2.2.6).
    BecomeBackup {
        /// Whom.
        name: &'a [u8],
    },
    /// 0C: a master tells other masters of its group (MS-BRWS 2.2.7). The name is the group's, the comment
    /// the master's name.
    DomainAnnouncement(ServerAnnouncement<'a>),
    /// 0D: a local master makes itself known to the domain master (MS-BRWS 2.2.8).
    MasterAnnouncement {
        /// The local master.
        name: &'a [u8],
    },
    /// 0E: a browser is to give up its role (MS-BRWS 2.2.9).
    ResetState {
        /// [`RESET_STOP_MASTER`], [`RESET_CLEAR_ALL`], [`RESET_STOP`].
        options: u8,
    },
    /// 0F: the master of a subnet is there (MS-BRWS 2.2.10).
    LocalMasterAnnouncement(ServerAnnouncement<'a>),
    /// A server is there, said for clients of LAN Manager in their mailslot (Q127789).
    LanManAnnouncement {
        /// What it serves.
        server_type: ServerType,
        /// Major and minor.
        os_version: [u8; 2],
        /// Seconds until the next one.
        period_s: u16,
        /// The server.
        name: &'a [u8],
        /// Its comment.
        comment: &'a [u8],
    },
}

/// What host, local master and domain announcements say.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ServerAnnouncement<'a> {
    /// 0 in the NT family; Windows 9x and Samba count here.
    pub update_count: u8,
    /// Milliseconds until the next one.
    pub period_ms: u32,
    /// The server or group.
    pub name: PaddedName,
    /// Major and minor; 3.10 in domain announcements of the NT family.
    pub os_version: [u8; 2],
    /// What it serves, and its role as a browser.
    pub server_type: ServerType,
    /// Major and minor. Like the signature it is old memory in domain announcements of the NT family, and 0
    /// in those of Windows 98.
    pub browser_version: [u8; 2],
    /// [`SIGNATURE`].
    pub signature: u16,
    /// The server's comment, or the name of the group's master.
    pub comment: &'a [u8],
}

/// What a candidate says of itself. The default is the frame that forces an election and cannot win it.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct ElectionRequest<'a> {
    /// 1.
    pub version: u8,
    /// System and role.
    pub criteria: Criteria,
    /// Milliseconds, as real systems send it; MS-BRWS says seconds.
    pub uptime_ms: u32,
    /// 0.
    pub unused: u32,
    /// The candidate.
    pub name: &'a [u8],
}

/// Which [`BrowseFrame`] one is.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[allow(missing_docs, reason = "each is told of at the frame of its name")]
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

/// Why a message is no browser frame.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum BrowseFrameError {
    /// It was written to another mailslot, and may be sound.
    #[error("the mailslot is not one of browsers")]
    OtherMailslot,
    /// The frame ends inside a field, or before a text's NUL.
    #[error("the browser frame ends at byte {0}, inside a field")]
    Truncated(usize),
    /// The first byte is that of no frame.
    #[error("{0:#04x} is the opcode of no browser frame")]
    UnknownOpcode(u8),
}

impl BrowseFrame<'_> {
    /// Which frame it is.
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
    /// All of them; `kind as usize` is the place in this list.
    pub const ALL: [FrameKind; 11] = [
        FrameKind::HostAnnouncement,
        FrameKind::AnnouncementRequest,
        FrameKind::RequestElection,
        FrameKind::GetBackupListRequest,
        FrameKind::GetBackupListResponse,
        FrameKind::BecomeBackup,
        FrameKind::DomainAnnouncement,
        FrameKind::MasterAnnouncement,
        FrameKind::ResetState,
        FrameKind::LocalMasterAnnouncement,
        FrameKind::LanManAnnouncement,
    ];

    /// The first byte of the frame.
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

    /// The mailslot that it is written to.
    pub const fn mailslot(self) -> &'static [u8] {
        match self {
            FrameKind::LanManAnnouncement => super::mailslot::LANMAN,
            _ => super::mailslot::BROWSE,
        }
    }
}
