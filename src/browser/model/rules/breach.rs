//! The names of the browser invariants, and the record of a violation.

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

/// The short names of the invariants, in the order of the `BrowserRule` variants.
pub const NAMES: [&str; 5] = [
    "one-master",
    "elections-end",
    "name-goes-with-role",
    "silent-servers-go",
    "announced-servers-stay",
];

impl BrowserRule {
    /// Returns the invariant's short name and its title in a verdict.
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
    /// A description of the host's behaviour, without the host's name.
    pub deed: String,
    /// Whether the scenario expects the violation, which is then counted but does not fail the run.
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
