//! The keys of a cluster that only some Windows versions have.

use crate::keys::describe::version_name;
use crate::keys::grammar::{ClusterKeys, VotingKeys};
use crate::machines::profile::ClusterVersion::{W2008R2, W2012, W2012R2, W2016};
use crate::machines::profile::{ClusterProfile as P, ClusterVersion};
use winstorm_language::document::{Span, Table};
use winstorm_scenario::PlanBuilder;

/// The keys that each version has introduced.
const INTRODUCED: &[(ClusterVersion, &[&str])] = &[
    (
        W2008R2,
        &[
            ClusterKeys::PAUSED,
            VotingKeys::DISK_WITNESS,
            VotingKeys::FILE_SHARE_WITNESS,
            VotingKeys::NODE_WEIGHT,
            P::SAME_SUBNET_DELAY,
            P::SAME_SUBNET_THRESHOLD,
            P::CROSS_SUBNET_DELAY,
            P::CROSS_SUBNET_THRESHOLD,
            P::PLUMB_ALL_CROSS_SUBNET_ROUTES,
            P::PRUNING_KEEPS,
            P::PRUNING_PREFERS,
            P::DELETED_KEY_ENDS_SAVING,
            P::COMMITS_AWAIT_REMOVAL,
            P::PLANNED_FAILOVER_RESETS,
            P::DEADLOCK_TIMEOUT,
            P::LEASE_LASTS_HALF,
            P::SERVICE_RESTART_DELAY,
            P::CLUS_SVC_HANG_TIMEOUT,
            P::REQUEST_REPLY_TIMEOUT,
            P::QUORUM_ARBITRATION_TIME_MAX,
            P::ARBITRATION_DELAY,
            P::TRIES_FAILED_WITNESS,
            P::WITNESS_RESTART_INTERVAL,
        ],
    ),
    (
        W2012,
        &[
            P::DYNAMIC_QUORUM,
            P::ODD_VOTE_LOSER,
            P::VOTE_ADJUSTMENT_DELAY,
            P::LAST_NODE_NEEDS_WITNESS,
        ],
    ),
    (W2012R2, &[P::LOWER_QUORUM_PRIORITY_NODE_ID, P::DRAIN_ON_SHUTDOWN]),
    (
        W2016,
        &[
            VotingKeys::CLOUD_WITNESS,
            VotingKeys::SITES,
            VotingKeys::PREFERRED_SITE,
            P::PREFERS_SAME_SITE,
            P::CROSS_SITE_DELAY,
            P::CROSS_SITE_THRESHOLD,
            P::QUARANTINE_THRESHOLD,
            P::QUARANTINE_DURATION,
        ],
    ),
];

/// The keys that ended with Server 2003, with a hint for later versions.
const REMOVED: &[(&str, &[&str])] = &[
    (
        "use `same_subnet_delay` and `same_subnet_threshold`",
        &[P::HEARTBEAT, P::INTERFACE_LOST_AFTER, P::NODE_LOST_AFTER],
    ),
    (
        "votes decide; see `arbitration_delay` and `quorum_arbitration_time_max`",
        &[
            P::SURVIVAL,
            P::ARBITRATION_MIN,
            P::ARBITRATION_MAX,
            P::CHALLENGE_WAIT,
            P::CHALLENGER_MINDS_RESETS,
            P::BOOTING_NODE_TAKES_QUORUM,
            P::LATE_RENEWAL_IS_LOSS,
            P::RESET_FOR_EACH_DISK,
            P::LOSER_BREAKS_RESERVATION,
            P::TRUSTS_ANNOUNCED_SHUTDOWN,
        ],
    ),
    (
        "there is no quorum log; every node stores each change at once",
        &[
            P::QUORUM_LOG_MAX,
            P::HIVE_CHECKPOINT_INTERVAL,
            P::CHECKPOINT_CHECKSUM,
            P::BAD_LOG,
            P::BAD_CHECKPOINT,
            P::LOG_ALWAYS_WINS,
            P::QUORUM_FILES_ATOMIC,
            P::CHECKPOINT_ATOMIC,
            P::SHUTDOWN_CHECKPOINT_UNCHECKED,
            P::FULL_LOG_DROPS_CHANGE,
            P::FALSE_CHECKPOINT_REPORT,
        ],
    ),
    ("a starting service keeps trying to join", &[P::STALE_SPONSOR, P::SPONSOR_KEEPS_TOKEN]),
];

/// Reports the keys in the `table` of a cluster that its `version` does not have.
pub(super) fn check_keys(builder: &mut PlanBuilder<'_>, table: &Table, version: ClusterVersion) {
    for entry in &table.entries {
        let key = entry.key.as_str();
        if let Some(&(first, _)) = INTRODUCED.iter().find(|(_, keys)| keys.contains(&key)) {
            require_version(builder, entry.key_span, key, first, version);
        }
        if let Some((hint, _)) = REMOVED.iter().find(|(_, keys)| keys.contains(&key)) {
            require_server_cluster(builder, entry.key_span, key, hint, version);
        }
    }
}

/// Reports an error if `version` is older than `first`, which has introduced the keyword `word`.
pub(crate) fn require_version(
    builder: &mut PlanBuilder<'_>,
    span: Span,
    word: &str,
    first: ClusterVersion,
    version: ClusterVersion,
) {
    if version < first {
        let message = format!("a cluster of {} has no `{word}`", version_name(version));
        let hint =
            format!("this needs nodes with the `profile` of {} or later", version_name(first));
        builder.out.refuse(span, message, hint);
    }
}

/// Reports an error if `version` is newer than Server 2003, the last to which the keyword `word` applies.
pub(crate) fn require_server_cluster(
    builder: &mut PlanBuilder<'_>,
    span: Span,
    word: &str,
    hint: &str,
    version: ClusterVersion,
) {
    if version >= W2008R2 {
        builder.out.refuse(
            span,
            format!("`{word}` does not apply to a cluster of {}", version_name(version)),
            hint,
        );
    }
}
