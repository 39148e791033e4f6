//! The names of the browser invariants, and the record of a violation.

use winstorm_base::SimTime;
use winstorm_sim::HostId;

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Invariant {
    OneMaster,
    ElectionsEnd,
    NameGoesWithRole,
    SilentServersGo,
    AnnouncedServersStay,
}

/// The short names of the invariants, in the order of the `Invariant` variants.
pub(crate) const NAMES: [&str; 5] = [
    "one-master",
    "elections-end",
    "name-goes-with-role",
    "silent-servers-go",
    "announced-servers-stay",
];

impl Invariant {
    /// Returns the invariant's short name and the longer title under which its result is reported.
    pub(super) fn name_and_title(self) -> (&'static str, &'static str) {
        use Invariant::*;
        let title = match self {
            OneMaster => "each subnet has at most one master browser",
            ElectionsEnd => "every browser election ends",
            NameGoesWithRole => "only a master browser holds the <1D> name",
            SilentServersGo => {
                "a server that stops announcing itself is removed from the browse list"
            }
            AnnouncedServersStay => "a server stays in the browse list after a lost announcement",
        };
        (NAMES[self as usize], title)
    }

    /// Returns a violation of this invariant that the scenario does not expect.
    pub(super) fn violated(self, at: SimTime, host: HostId, description: String) -> Violation {
        Violation { rule: self, at, host, description, is_expected: false }
    }
}

#[derive(Debug)]
pub(super) struct Violation {
    pub rule: Invariant,
    pub at: SimTime,
    pub host: HostId,
    /// A description of the host's behaviour, without the host's name.
    pub description: String,
    /// Whether the scenario expects the violation, which is then counted but does not fail the run.
    pub is_expected: bool,
}
