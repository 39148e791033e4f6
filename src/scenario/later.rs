//! Windows from Vista on. NetBT, WINS and the browser have stayed those of XP and Server 2003; what has
//! changed is how a short name is found.

/// A release.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct LaterWindows {
    /// Of the build that is meant.
    pub year: u16,
    /// What scenarios call it.
    pub word: &'static str,
    /// What people do.
    pub title: &'static str,
    /// What it calls itself on the wire.
    pub version: [u8; 2],
}

const fn release(
    word: &'static str,
    title: &'static str,
    year: u16,
    version: [u8; 2],
) -> LaterWindows {
    LaterWindows { year, word, title, version }
}

impl LaterWindows {
    /// All of them.
    pub const ALL: &[LaterWindows] = &[
        release("vista", "Windows Vista", 2006, [6, 0]),
        release("w7", "Windows 7", 2009, [6, 1]),
        release("w8", "Windows 8", 2012, [6, 2]),
        release("w10", "Windows 10", 2020, [10, 0]),
        release("w11", "Windows 11", 2021, [10, 0]),
        release("w2008", "Server 2008", 2008, [6, 0]),
        release("w2012", "Server 2012", 2012, [6, 2]),
        release("w2016", "Server 2016", 2016, [10, 0]),
        release("w2019", "Server 2019", 2018, [10, 0]),
        release("w2022", "Server 2022", 2021, [10, 0]),
        release("w2025", "Server 2025", 2024, [10, 0]),
    ];

    /// Whether it has the services of a server.
    pub fn is_server(&self) -> bool {
        self.title.starts_with("Server")
    }
}
