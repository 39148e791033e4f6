//! Election criteria, which decide a browser election before uptime and name are compared (MS-BRWS
//! 2.2.3).

use std::fmt;

/// Browser election criteria: operating system level, browser version and role bits, from the most
/// significant byte down.
///
/// Criteria are compared as a single number, and the higher value wins.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Criteria(pub u32);

impl Criteria {
    /// Role bit: a running backup browser.
    pub(crate) const RUNNING_BACKUP: u8 = 0x01;
    /// Role bit: MaintainServerList is Yes.
    pub const MAINTAINS_LIST: u8 = 0x02;
    /// Role bit: the running master.
    pub(crate) const RUNNING_MASTER: u8 = 0x04;
    /// Role bit: a preferred master.
    pub const PREFERRED_MASTER: u8 = 0x08;
    /// Role bit: the candidate's transport can use WINS.
    pub(crate) const WINS_CLIENT: u8 = 0x20;
    /// Role bit: the primary domain controller.
    pub const PDC: u8 = 0x80;

    /// Creates election criteria from an operating system level, a browser version and role bits.
    /// `browser_version` is `[major, minor]`, as in announcements. For example, version 15.1 makes
    /// the two middle bytes `0x010F`. `os_level` is 1 for Windows for Workgroups and 9x, 16 for NT
    /// Workstation, 32 for NT Server, or Samba's `os level` setting.
    pub const fn new(os_level: u8, browser_version: [u8; 2], roles: u8) -> Criteria {
        Criteria(u32::from_le_bytes([roles, browser_version[0], browser_version[1], os_level]))
    }
}

impl fmt::Debug for Criteria {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08X}", self.0)
    }
}
