//! The statistics that the administration protocol exposes (RAIW 2.2.2.6).
//!
//! The counters start at zero when the service starts and do not affect its behaviour. Times are
//! from the server's own clock.

use super::io::RequestKind;
use winstorm_base::WallTime;

/// A pair of counters, one for unique and multihomed names and one for group names.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct KindCounts {
    /// Unique and multihomed names.
    pub unique: u64,
    /// Normal and internet groups.
    pub group: u64,
}

/// A count split into successes and failures.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct OutcomeCounts {
    /// Answered positively.
    pub ok: u64,
    /// Answered negatively.
    pub failed: u64,
}

/// The times at which the server last replicated, scavenged and initialized. Each cause of
/// replication or scavenging has its own field.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct LastTimes {
    /// When the replication interval last triggered replication.
    pub replication_periodic: Option<WallTime>,
    /// When an administrator last triggered replication.
    pub replication_admin: Option<WallTime>,
    /// When a partner's notification last triggered replication.
    pub replication_network: Option<WallTime>,
    /// When the last periodic scavenging pass ran.
    pub scavenging_periodic: Option<WallTime>,
    /// When an administrator last triggered scavenging.
    pub scavenging_admin: Option<WallTime>,
    /// When tombstones owned by other servers were last scavenged.
    pub scavenging_tombstones: Option<WallTime>,
    /// When scavenging last submitted replicas for verification with their owners.
    pub scavenging_verify: Option<WallTime>,
    /// When the service or its configuration was last initialized.
    pub initialisation: Option<WallTime>,
}

/// A server's statistics since it started.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Counters {
    /// Registrations answered positively.
    pub registrations: KindCounts,
    /// Refreshes answered positively.
    pub refreshes: KindCounts,
    /// Registrations and refreshes that conflicted with another holder's record and were refused or
    /// challenged.
    pub conflicts: KindCounts,
    /// Queries, by outcome.
    pub queries: OutcomeCounts,
    /// Releases, by outcome. A release that changes nothing is answered positively and counts as a
    /// success.
    pub releases: OutcomeCounts,
    /// Registrations answered early in burst mode. They are also included in `registrations`.
    pub burst_answers: u64,
    /// Registrations and refreshes dropped without an answer.
    pub dropped: u64,
    /// The times of the last maintenance operations.
    pub last: LastTimes,
}

impl KindCounts {
    /// Increments the group or the unique count.
    pub(super) fn add(&mut self, group: bool) {
        if group {
            self.group += 1;
        } else {
            self.unique += 1;
        }
    }
}

impl Counters {
    /// Counts an answered request. `group` is whether the request was about a group name.
    #[inline]
    pub(super) fn answered(&mut self, what: RequestKind, group: bool, positive: bool) {
        match (what, positive) {
            (RequestKind::Registration, true) => self.registrations.add(group),
            (RequestKind::Refresh, true) => self.refreshes.add(group),
            (RequestKind::Registration | RequestKind::Refresh, false) => {}
            (RequestKind::Query, true) => self.queries.ok += 1,
            (RequestKind::Query, false) => self.queries.failed += 1,
            (RequestKind::Release, true) => self.releases.ok += 1,
            (RequestKind::Release, false) => self.releases.failed += 1,
        }
    }
}
