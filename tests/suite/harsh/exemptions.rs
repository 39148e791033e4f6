//! The steps and faults whose harm the repairs do not undo, and the causes of documented harm.
//!
//! An exemption applies only if the failure disappears when the exempt entries are removed. Except
//! for the invariants that it names, it never excuses a violated invariant or a panic.

use super::network::{Demand, Family};

pub(crate) struct Exemption {
    pub keywords: &'static [&'static str],
    families: &'static [Family],
    pub invariants: &'static [&'static str],
    pub demands: Demands,
    pub reason: &'static str,
}

/// The demands that an exemption allows to fail.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(crate) enum Demands {
    All,
    Only(Demand),
    /// The checks for whose failure `why` finds the cause with this code.
    Cause(&'static str),
    /// The checks that fail because of this NetBIOS name.
    About(&'static str),
}

const DESTRUCTIVE_STEPS: &[&str] = &["delete_file", "damage_file", "replace_disk", "set_signature"];

const LOST_DISKS: &[&str] = &["wipe", "restore"];
const STOPS: &[&str] =
    &["crash", "power_cut", "reboot", "service_crash", "shut_down", "stop_wins", "wipe", "restore"];
const STALLS: &[&str] = &["pause", "slow_host", "slow_disk", "hang_cluster_service"];
const DISK_FAULTS: &[&str] =
    &["disk_failed", "cable_pulled", "bus_reset", "dirty_volume", "full_disk"];
const RESOURCE_FAULTS: &[&str] = &[
    "service_crash",
    "monitor_dies",
    "health_check_hangs",
    "sql_server_hangs",
    "application_crash",
    "application_broken",
];
const CUTS: &[&str] = &[
    "partition",
    "cut_network",
    "switch_down",
    "subnet_down",
    "site_cut_off",
    "link_down",
    "router_down",
    "block",
    "loss",
    "delay",
    "drop_message",
    "delay_message",
    "corrupt_message",
];

/// The name under which [`DOCUMENTED`] lists every `Excuse::NothingPromised`.
pub(crate) const NOTHING_PROMISED: &str = "nothing is promised after lost disks";
pub(crate) const STRICT_COMMITS: &str = "host.wins-*.wins.commit=strict";

/// The cause of harm that winstorm calls documented. Harm whose cause is not listed is not exempt.
pub(crate) struct DocumentedCause {
    /// The articles, rules or codes of causes that winstorm gives.
    pub excuses: &'static [&'static str],
    /// The faults and steps that a rerun leaves out.
    pub keywords: &'static [&'static [&'static str]],
    /// The settings with which a rerun turns a defect off.
    pub settings: &'static [&'static str],
}

/// The first entry that applies is used, so the reason for a failure precedes the reaction to it.
pub(crate) const DOCUMENTED: &[DocumentedCause] = &[
    caused_by(&[NOTHING_PROMISED], &[LOST_DISKS]),
    DocumentedCause {
        excuses: &["Q248663", "Q289863"],
        keywords: &[],
        settings: &[
            "cluster.mars.arbitration_min=7s",
            "cluster.mars.booting_node_takes_quorum=false",
            "cluster.mars.loser_breaks_reservation=false",
        ],
    },
    DocumentedCause {
        excuses: &["Q216064", "Q217147", "cluster.torn-database"],
        keywords: &[DESTRUCTIVE_STEPS],
        settings: &[
            "cluster.mars.checkpoint_atomic=true",
            "cluster.mars.database_atomic=true",
            "cluster.mars.quorum_files_atomic=true",
        ],
    },
    DocumentedCause {
        excuses: &["Q225081"],
        keywords: &[],
        settings: &["cluster.mars.full_log_drops_change=false"],
    },
    caused_by(&["Q257901"], &[&["hang_cluster_service"]]),
    caused_by(&["log/all-up"], &[&["remove_checkpoint", "delete_resource"]]),
    caused_by(&["cluster.disk-failed", "cluster.quorum-disk"], &[DISK_FAULTS]),
    caused_by(
        &[
            "cluster.adapter-down",
            "cluster.interface-failed",
            "cluster.heartbeats-lost",
            "cluster.no-adapter",
        ],
        &[CUTS],
    ),
    // The cluster gives up after a number of failures, which may be of several kinds.
    caused_by(GIVEN_UP, &[RESOURCE_FAULTS]),
    caused_by(GIVEN_UP, &[DISK_FAULTS]),
    caused_by(GIVEN_UP, &[STALLS]),
    caused_by(GIVEN_UP, &[CUTS]),
    DocumentedCause {
        excuses: &["wins.lost-in-restart"],
        keywords: &[LOST_DISKS],
        settings: &[STRICT_COMMITS],
    },
    // Records conflict only if a name changes its address or its server.
    caused_by(
        CONFLICTS,
        &[&[
            "roam",
            "register",
            "release",
            "release_refresh",
            "promote",
            "demote",
            "log_on",
            "log_off",
            "tombstone_record",
        ]],
    ),
    caused_by(CONFLICTS, &[&["clock_jump"]]),
    caused_by(CONFLICTS, &[STOPS]),
    caused_by(CONFLICTS, &[CUTS, STALLS, DISK_FAULTS]),
];

const GIVEN_UP: &[&str] =
    &["cluster.failover-threshold", "cluster.left-failed", "cluster.no-other-node"];
const CONFLICTS: &[&str] = &[
    "wins.changed-during-challenge",
    "wins.changed-without-version",
    "wins.merged-record-expired",
    "wins.not-relayed",
    "wins.record-replaced",
    "wins.records-swapped",
    "wins.tombstone-ignored",
];

const fn caused_by(
    excuses: &'static [&'static str],
    keywords: &'static [&'static [&'static str]],
) -> DocumentedCause {
    DocumentedCause { excuses, keywords, settings: &[] }
}

const ADDRESS_NOT_RELEASED: Exemption = Exemption {
    keywords: STALLS,
    families: &[Family::Disk, Family::Majority, Family::Failover],
    invariants: &[],
    demands: Demands::Cause("cluster.address-not-released"),
    reason: "the former owner kept an address until the new one gave up (no source confirms this)",
};

const DISK_NOT_RELEASED: Exemption = Exemption {
    demands: Demands::Cause("cluster.disk-lost"),
    reason: "the former owner kept a disk until the new one gave up (no source confirms this)",
    ..ADDRESS_NOT_RELEASED
};

const ALL: &[Exemption] = &[
    ADDRESS_NOT_RELEASED,
    Exemption { keywords: CUTS, ..ADDRESS_NOT_RELEASED },
    DISK_NOT_RELEASED,
    Exemption { keywords: CUTS, ..DISK_NOT_RELEASED },
    Exemption {
        keywords: DESTRUCTIVE_STEPS,
        families: &[Family::Failover],
        invariants: &[],
        demands: Demands::All,
        reason: "a step destroyed a file or disk that only a backup brings back",
    },
    Exemption {
        keywords: DESTRUCTIVE_STEPS,
        families: &[Family::Disk, Family::Majority],
        invariants: &[
            "nothing-committed-lost",
            "nothing-left-behind",
            "nothing-comes-from-nothing",
            "one-holder",
            "newest-is-restored",
            "saved-is-restored",
            "restored-was-saved",
        ],
        demands: Demands::All,
        reason: "a step destroyed a file or disk that only a backup brings back",
    },
    Exemption {
        keywords: &["restore", "wipe"],
        families: &[Family::Failover],
        invariants: &[],
        demands: Demands::Cause("cluster.behind-witness"),
        reason: "the witness is newer than every node's database, and only forced quorum helps",
    },
    Exemption {
        keywords: &["restore"],
        families: &[Family::Failover],
        invariants: &[],
        demands: Demands::Only(Demand::OneOwner),
        reason: "a restored node had forgotten its votes, and helped to form a second cluster",
    },
    Exemption {
        keywords: &["restore", "wipe"],
        families: &[Family::Failover],
        invariants: &[],
        demands: Demands::Cause("cluster.superseded"),
        reason: "only an evicted node still has the newest database",
    },
    Exemption {
        keywords: &["wipe"],
        families: &[Family::Failover],
        invariants: &[],
        demands: Demands::Cause("cluster.no-database"),
        reason: "too many voters have lost their databases, and only forced quorum helps",
    },
    Exemption {
        keywords: &["wipe"],
        families: &[Family::Failover],
        invariants: &[],
        demands: Demands::Cause("cluster.witness-empty"),
        reason: "the cluster needs a witness that has lost its file, and only forced quorum helps",
    },
    Exemption {
        keywords: &["create_resource", "create_shares"],
        families: &[Family::Failover],
        invariants: &[],
        demands: Demands::Cause("cluster.no-adapter"),
        reason: "a step made a group depend on the address of one subnet",
    },
    Exemption {
        keywords: &["restore", "wipe"],
        families: &[Family::Failover],
        invariants: &[],
        demands: Demands::Cause("cluster.waiting-for-voters"),
        reason: "a node with an old database waits for voters that have been evicted",
    },
    Exemption {
        keywords: &["change_password"],
        families: &[Family::Disk],
        invariants: &[],
        demands: Demands::All,
        reason: "before Server 2003, a new password keeps restarted nodes out (Q317232)",
    },
    Exemption {
        keywords: &["netbios_off", "set_wins_servers", "set_partners", "set_dhcp_options"],
        families: &[Family::Names],
        invariants: &[],
        demands: Demands::All,
        reason: "a step left hosts with settings that cannot work",
    },
    Exemption {
        keywords: &["add_static", "put_record", "claim", "delete_record", "delete_owner"],
        families: &[Family::Names],
        invariants: &[],
        demands: Demands::All,
        reason: "a step forged a record, or deleted it on one server only",
    },
    Exemption {
        keywords: &["corrupt_message"],
        families: &[Family::Names],
        // One flipped bit turns a WACK (opcode 7) into a positive registration response (15).
        invariants: &["granted-only"],
        demands: Demands::All,
        reason: "NetBIOS, WINS, DHCP and DNS messages have no checksum of their own",
    },
    Exemption {
        keywords: &["promote", "demote"],
        families: &[Family::Names],
        invariants: &[],
        demands: Demands::All,
        reason: "a promotion during an outage left two primary domain controllers",
    },
    Exemption {
        keywords: &["restore", "wipe"],
        families: &[Family::Names],
        invariants: &[],
        demands: Demands::Only(Demand::DatabasesEqual),
        reason: "a WINS server lost records or version IDs that its partners still have",
    },
    Exemption {
        keywords: &["check_consistency"],
        families: &[Family::Names],
        invariants: &[],
        demands: Demands::Cause("wins.version-skipped"),
        reason: "a consistency check deleted a replica that had displaced another (verify/gone)",
    },
    Exemption {
        keywords: &["roam", "reboot", "shut_down"],
        families: &[Family::Names],
        invariants: &[],
        demands: Demands::About("CORP<1C>"),
        reason: "the removal of a controller's old address is not replicated (version/same/member-removed)",
    },
];

pub(crate) fn of(family: Family) -> impl Iterator<Item = &'static Exemption> {
    ALL.iter().filter(move |exemption| exemption.families.contains(&family))
}

/// Returns `true` if `keyword` has an exemption for all demands.
pub(crate) fn exist_for(keyword: &str, family: Family) -> bool {
    of(family)
        .any(|exemption| exemption.demands == Demands::All && exemption.keywords.contains(&keyword))
}
