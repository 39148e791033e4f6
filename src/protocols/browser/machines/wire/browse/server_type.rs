//! Server type bits, which servers announce and clients use to filter browse lists (MS-BRWS 2.2.1,
//! MS-RAP 2.5.5.2.1).

use std::fmt;
use std::ops::BitOr;

/// The ServerType bit field. Unknown bits are preserved.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct ServerType(pub u32);

impl ServerType {
    /// Workstation.
    pub const WORKSTATION: ServerType = ServerType(0x0000_0001);
    /// Server.
    pub const SERVER: ServerType = ServerType(0x0000_0002);
    /// SQL server.
    pub const SQL_SERVER: ServerType = ServerType(0x0000_0004);
    /// Primary domain controller.
    pub const PDC: ServerType = ServerType(0x0000_0008);
    /// Backup domain controller.
    pub const BDC: ServerType = ServerType(0x0000_0010);
    /// Time source.
    pub const TIME_SOURCE: ServerType = ServerType(0x0000_0020);
    /// Print server.
    pub const PRINT_QUEUE: ServerType = ServerType(0x0000_0200);
    /// Unix.
    pub const UNIX: ServerType = ServerType(0x0000_0800);
    /// A system of the NT family.
    pub const NT: ServerType = ServerType(0x0000_1000);
    /// Windows for Workgroups.
    pub const WFW: ServerType = ServerType(0x0000_2000);
    /// An NT server that is not a domain controller.
    pub const NT_SERVER: ServerType = ServerType(0x0000_8000);
    /// Potential browser.
    pub const POTENTIAL_BROWSER: ServerType = ServerType(0x0001_0000);
    /// Backup browser.
    pub const BACKUP_BROWSER: ServerType = ServerType(0x0002_0000);
    /// Master browser.
    pub const MASTER_BROWSER: ServerType = ServerType(0x0004_0000);
    /// Domain master browser.
    pub const DOMAIN_MASTER: ServerType = ServerType(0x0008_0000);
    /// Windows 95 or later.
    pub const WINDOWS_95: ServerType = ServerType(0x0040_0000);
    /// In a list request, selects only the entries that were announced on the subnet.
    pub const LOCAL_LIST_ONLY: ServerType = ServerType(0x4000_0000);
    /// The entry is a domain. In a list request, selects domains instead of servers.
    pub const DOMAIN_ENUM: ServerType = ServerType(0x8000_0000);

    /// No bits set. In an announcement, this value means that the server is shutting down.
    pub const NONE: ServerType = ServerType(0);
    /// All bits set. In a list request, this value selects all servers.
    pub const ALL: ServerType = ServerType(u32::MAX);

    /// Returns `true` if all of `bits` are set.
    #[inline]
    pub const fn contains(self, bits: ServerType) -> bool {
        self.0 & bits.0 == bits.0
    }

    /// Returns `true` if any of `bits` is set.
    #[inline]
    pub const fn intersects(self, bits: ServerType) -> bool {
        self.0 & bits.0 != 0
    }

    /// Returns a copy with `bits` set.
    pub const fn with(self, bits: ServerType) -> ServerType {
        ServerType(self.0 | bits.0)
    }

    /// Returns a copy with `bits` cleared.
    #[inline]
    pub const fn without(self, bits: ServerType) -> ServerType {
        ServerType(self.0 & !bits.0)
    }
}

impl BitOr for ServerType {
    type Output = ServerType;
    fn bitor(self, bits: ServerType) -> ServerType {
        self.with(bits)
    }
}

impl fmt::Debug for ServerType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08X}", self.0)
    }
}
