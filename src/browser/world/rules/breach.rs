//! The names of the rules, and what is kept of a breach.

use crate::base::SimTime;
use crate::scenario::HostRef;

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum BrowserRule {
    OneMaster,
    ElectionsEnd,
    NameGoesWithRole,
    SilentServersGo,
    AnnouncedServersStay,
}

impl BrowserRule {
    /// Its short name, and its title in a verdict.
    pub(super) fn words(self) -> (&'static str, &'static str) {
        use BrowserRule::*;
        match self {
            OneMaster => ("one-master", "one master browser a subnet"),
            ElectionsEnd => ("elections-end", "a browser election comes to an end"),
            NameGoesWithRole => ("name-goes-with-role", "only a master browser keeps the 1D name"),
            SilentServersGo => ("silent-servers-go", "a silent server leaves the browse list"),
            AnnouncedServersStay => {
                ("announced-servers-stay", "a browse list outlasts a lost announcement")
            }
        }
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
