//! Server type bits, which servers announce and clients use to filter browse lists (MS-BRWS 2.2.1,
//! MS-RAP 2.5.5.2.1).

use std::fmt;
use std::ops::{BitOr, BitOrAssign};

/// The ServerType bit field. Unknown bits are preserved.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct ServerType(pub u32);

macro_rules! bits {
    ($($name:ident = $bit:literal $words:literal,)*) => {
        impl ServerType {
            $(
                #[doc = concat!("The bit that says: ", $words, ".")]
                pub const $name: ServerType = ServerType($bit);
            )*
        }
        const NAMES: &[(ServerType, &str)] = &[$((ServerType::$name, $words)),*];
    };
}

bits! {
    WORKSTATION = 0x0000_0001 "workstation",
    SERVER = 0x0000_0002 "server",
    SQL_SERVER = 0x0000_0004 "SQL server",
    PDC = 0x0000_0008 "primary domain controller",
    BDC = 0x0000_0010 "backup domain controller",
    TIME_SOURCE = 0x0000_0020 "time source",
    AFP = 0x0000_0040 "Apple file server",
    NOVELL = 0x0000_0080 "Novell server",
    DOMAIN_MEMBER = 0x0000_0100 "domain member",
    PRINT_QUEUE = 0x0000_0200 "print server",
    DIAL_IN = 0x0000_0400 "dial-in server",
    UNIX = 0x0000_0800 "Unix",
    NT = 0x0000_1000 "NT",
    WFW = 0x0000_2000 "Windows for Workgroups",
    NETWARE_SERVICES = 0x0000_4000 "file services for NetWare",
    NT_SERVER = 0x0000_8000 "NT server",
    POTENTIAL_BROWSER = 0x0001_0000 "potential browser",
    BACKUP_BROWSER = 0x0002_0000 "backup browser",
    MASTER_BROWSER = 0x0004_0000 "master browser",
    DOMAIN_MASTER = 0x0008_0000 "domain master browser",
    OSF = 0x0010_0000 "OSF",
    VMS = 0x0020_0000 "VMS",
    WINDOWS_95 = 0x0040_0000 "Windows 95 or later",
    DFS = 0x0080_0000 "DFS root",
    TERMINAL_SERVER = 0x0200_0000 "terminal server",
    LOCAL_LIST_ONLY = 0x4000_0000 "local list only",
    DOMAIN_ENUM = 0x8000_0000 "domain",
}

impl ServerType {
    /// No bits set. In an announcement, this value means that the server is shutting down.
    pub const NONE: ServerType = ServerType(0);
    /// All bits set. In a list request, this value selects all servers.
    pub const ALL: ServerType = ServerType(u32::MAX);

    /// Returns `true` if all of `bits` are set.
    pub const fn contains(self, bits: ServerType) -> bool {
        self.0 & bits.0 == bits.0
    }

    /// Returns `true` if any of `bits` is set.
    pub const fn intersects(self, bits: ServerType) -> bool {
        self.0 & bits.0 != 0
    }

    /// Returns a copy with `bits` set.
    pub const fn with(self, bits: ServerType) -> ServerType {
        ServerType(self.0 | bits.0)
    }

    /// Returns a copy with `bits` cleared.
    pub const fn without(self, bits: ServerType) -> ServerType {
        ServerType(self.0 & !bits.0)
    }

    /// Returns a description of each known bit that is set, lowest bit first.
    pub fn descriptions(self) -> impl Iterator<Item = &'static str> {
        NAMES.iter().filter(move |(bit, _)| self.contains(*bit)).map(|(_, words)| *words)
    }
}

impl BitOr for ServerType {
    type Output = ServerType;
    fn bitor(self, bits: ServerType) -> ServerType {
        self.with(bits)
    }
}

impl BitOrAssign for ServerType {
    fn bitor_assign(&mut self, bits: ServerType) {
        *self = self.with(bits);
    }
}

impl fmt::Debug for ServerType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08X}", self.0)
    }
}
