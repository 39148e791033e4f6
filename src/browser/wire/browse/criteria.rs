//! What decides an election before uptime and name do (MS-BRWS 2.2.3).

use std::fmt;

/// Election criteria: class of system, browser version and role bits, from the highest byte down. They are
/// compared as one number, and the higher wins.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Criteria(pub u32);

impl Criteria {
    /// Role bit: a running backup browser.
    pub const RUNNING_BACKUP: u8 = 0x01;
    /// Role bit: MaintainServerList is Yes.
    pub const MAINTAINS_LIST: u8 = 0x02;
    /// Role bit: the running master.
    pub const RUNNING_MASTER: u8 = 0x04;
    /// Role bit: a preferred master.
    pub const PREFERRED_MASTER: u8 = 0x08;
    /// Role bit: its transport can use WINS.
    pub const WINS_CLIENT: u8 = 0x20;
    /// Role bit: the primary domain controller.
    pub const PDC: u8 = 0x80;

    /// From its parts. The browser version is major and minor as in announcements: 15.1 makes `..010F..`.
    pub const fn new(os_level: u8, browser_version: [u8; 2], roles: u8) -> Criteria {
        Criteria(u32::from_le_bytes([roles, browser_version[0], browser_version[1], os_level]))
    }

    /// The class of system: 1 Windows for Workgroups and 9x, 16 NT Workstation, 32 NT Server, or Samba's
    /// `os level`.
    pub const fn os_level(self) -> u8 {
        (self.0 >> 24) as u8
    }

    /// The role bits.
    pub const fn roles(self) -> u8 {
        self.0 as u8
    }
}

impl fmt::Debug for Criteria {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08X}", self.0)
    }
}
