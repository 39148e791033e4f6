//! Windows releases from Vista onward. NetBT, WINS and the browser are unchanged from XP and Server
//! 2003; only the resolution of short names differs.

/// A Windows release from Vista onward.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct LaterWindows {
    /// The release year of the modelled build.
    pub year: u16,
    /// The keyword that selects the release in scenarios.
    pub keyword: &'static str,
    /// The product name shown to users.
    pub title: &'static str,
    /// The major and minor version that the release reports on the wire.
    pub version: [u8; 2],
    is_server: bool,
}

const fn client(
    keyword: &'static str,
    title: &'static str,
    year: u16,
    version: [u8; 2],
) -> LaterWindows {
    LaterWindows { year, keyword, title, version, is_server: false }
}

const fn server(
    keyword: &'static str,
    title: &'static str,
    year: u16,
    version: [u8; 2],
) -> LaterWindows {
    LaterWindows { is_server: true, ..client(keyword, title, year, version) }
}

impl LaterWindows {
    /// All supported releases, clients first.
    pub const ALL: &[LaterWindows] = &[
        client("vista", "Windows Vista", 2006, [6, 0]),
        client("w7", "Windows 7", 2009, [6, 1]),
        client("w8", "Windows 8", 2012, [6, 2]),
        client("w10", "Windows 10", 2020, [10, 0]),
        client("w11", "Windows 11", 2021, [10, 0]),
        server("w2008", "Server 2008", 2008, [6, 0]),
        server("w2008r2", "Server 2008 R2", 2009, [6, 1]),
        server("w2012", "Server 2012", 2012, [6, 2]),
        server("w2012r2", "Server 2012 R2", 2013, [6, 3]),
        server("w2016", "Server 2016", 2016, [10, 0]),
        server("w2019", "Server 2019", 2018, [10, 0]),
        server("w2022", "Server 2022", 2021, [10, 0]),
        server("w2025", "Server 2025", 2024, [10, 0]),
    ];

    /// Returns `true` for a Windows Server release.
    pub fn is_server(&self) -> bool {
        self.is_server
    }
}
