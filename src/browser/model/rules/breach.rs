//! The names of the rules, and what is kept of a breach.

use winstorm_base::SimTime;
use winstorm_scenario::HostRef;

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum BrowserRule {
    OneMaster,
    ElectionsEnd,
    NameGoesWithRole,
    SilentServersGo,
    AnnouncedServersStay,
}

/// Their short names, in that order.
pub const NAMES: [&str; 5] = [
    "one-master",
    "elections-end",
    "name-goes-with-role",
    "silent-servers-go",
    "announced-servers-stay",
];

impl BrowserRule {
    /// Its short name, and its title in a verdict.
    pub(super) fn words(self) -> (&'static str, &'static str) {
        use BrowserRule::*;
        let title = match self {
            OneMaster => "one master browser a subnet",
            ElectionsEnd => "a browser election comes to an end",
            NameGoesWithRole => "only a master browser keeps the 1D name",
            SilentServersGo => "a silent server leaves the browse list",
            AnnouncedServersStay => "a browse list outlasts a lost announcement",
        };
        (NAMES[self as usize], title)
    }
}

#[derive(Debug)]
pub(super) struct BrowserBreach {
    pub rule: BrowserRule,
    pub at: SimTime,
    pub host: HostRef,
    /// What that host does, without its name.
    pub deed: String,
    /// The scenario expects it: it is counted, and fails nothing.
    pub is_staged: bool,
}

impl BrowserBreach {
    pub(super) fn new(
        rule: BrowserRule,
        at: SimTime,
        host: HostRef,
        deed: String,
    ) -> BrowserBreach {
        BrowserBreach { rule, at, host, deed, is_staged: false }
    }
}
