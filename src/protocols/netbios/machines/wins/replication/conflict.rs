//! Conflict resolution between an incoming replica and a stored record of the same name, as
//! decision tables.
//!
//! The checks follow the order of MS-WINSRA figures 3 to 8. A record from the same owner always
//! replaces the stored one. Static records are considered next. Then one of two tables applies,
//! depending on whether the stored record is a replica or is owned locally. A table has a row for
//! each kind and state of the stored record, and a column for each kind and state of the incoming
//! one. NT 3.5 and 3.51 differ (Q136571): there the replica wins against an active holder.
//!
//! This module never changes a record: `apply` carries out the decisions and `merge` combines
//! special groups.

use crate::machines::wins::profile::{WinsProfile, WinsVersion};
use crate::machines::wins::record::{Member, NameKind, NameRecord, Origin, Owner, RecordState};
use std::net::Ipv4Addr;
use winstorm_wire::Suffix;

/// The action to take for an incoming replica.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Decision {
    /// Replace the stored record, keeping the replica's owner and version.
    Replace,
    /// Replace the stored record and send release demands to its holders.
    ReplaceDemandRelease,
    /// Leave the stored record as it is.
    Keep,
    /// Keep the stored record and log that the replica clashed with a static record (event 4155).
    KeepStatic,
    /// Keep the stored record and give it a new version, so that it replicates to other servers.
    KeepNewVersion,
    /// Keep the stored record with a new version, and notify partners immediately with propagation
    /// (Q216585).
    KeepNewVersionPush,
    /// Challenge the holders of the stored record and let their responses decide; see
    /// `after_challenge`.
    Challenge,
    /// Merge the member lists of both records.
    Merge,
    /// Reject the replica as invalid. A replica is invalid if it names this server as its owner. A
    /// replica in the released state is also invalid, unless it has the same owner as the stored
    /// record.
    Refuse,
}

/// An entry in a [`ConflictTable`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Cell {
    /// Replace the stored record with the incoming one.
    R,
    /// Replace the stored record, and demand that its holders release the name.
    D,
    /// Keep the stored record unchanged.
    K,
    /// Keep the stored record and give it a new version ID.
    V,
    /// Keep the stored record and give it a new version ID. Then notify partners and ask them to
    /// propagate the notification.
    P,
    /// Challenge each holder of the stored record that is not also listed in the incoming record.
    /// If there is no such holder, replace the stored record.
    C,
    /// Merge the member lists of the stored and the incoming record.
    M,
}

/// A decision table for conflicts.
///
/// Rows are the kind (unique, normal group, special group, multihomed) and state (active, released,
/// tombstone) of the stored record. Columns are the kind and state (active, tombstone) of the
/// incoming record. The labels in the tables below are the initial letters of the kind and the
/// state.
pub type ConflictTable = [[Cell; 8]; 12];

/// The rules by which a WINS version resolves conflicts between records of different owners.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ConflictRules {
    /// The table that applies if the stored record is a replica.
    pub replica: &'static ConflictTable,
    /// The table that applies if the stored record is owned locally.
    pub own: &'static ConflictTable,
    /// Whether a conflict between a static and a dynamic `<1C>` record is resolved by merging them.
    /// Otherwise, only one record is kept. Versions 3.5x merge, and so does 4.0 SP4 because of a
    /// bug (Q219295).
    pub static_1c_merges: bool,
    /// Whether a static `<1C>` replica replaces a dynamic record in spite of `static_1c_merges`. The bug of
    /// 4.0 SP4 affects only a static record that is already stored (Q199159).
    pub static_1c_replaces: bool,
    /// Whether a server that merges two group records becomes the owner of the result and gives it
    /// a new version ID (4.0 SP4 and later, Q168076). Otherwise, the record keeps its owner and
    /// version, and the merged list does not replicate.
    pub merge_takes_over: bool,
    /// Whether a holder that does not respond to a challenge is also sent a release demand.
    /// MS-WINSRA specifies the demand, but Windows Server 2003 was observed not to send it.
    pub demand_after_silence: bool,
    /// Whether the server challenges every address of its stored record when a replica conflicts
    /// with that record.
    ///
    /// If `true`, the server challenges all the addresses, unless the replica already lists all of
    /// them. This was observed on Windows Server 2003.
    ///
    /// If `false`, the server skips addresses that the replica lists or that were registered at the
    /// replica's owner (MS-WINSRA C3, C5).
    pub asks_all_holders: bool,
    /// Whether the stored and the incoming record are merged into one multihomed record when a
    /// challenge response lists the addresses of both. This was observed on Windows Server 2003. If
    /// `false`, the stored record is kept.
    pub answer_may_merge: bool,
    /// See [`WinsProfile::demands_rival_release`].
    pub demands_rival_release: bool,
    /// See [`WinsProfile::foreign_tombstones_replace`].
    pub foreign_tombstones_replace: bool,
}

use Cell::{C, D, K, M, P, R, V};

/// The decision table of NT 4.0 and later for a conflict between a stored replica and an incoming
/// replica with a different owner.
#[rustfmt::skip]
const REPLICA: ConflictTable = [
    // UA UT  GA GT  SA ST  MA MT    incoming / stored
    [R, K, R, K, K, K, R, K], // UA
    [R, R, R, R, R, R, R, R], // UR
    [R, R, R, R, R, R, R, R], // UT
    [K, K, K, K, K, K, K, K], // GA
    [K, K, R, R, K, K, K, K], // GR
    [K, K, R, R, R, R, R, R], // GT
    [K, K, K, K, M, R, K, K], // SA
    [R, R, R, R, R, R, R, R], // SR
    [R, R, R, R, R, R, R, R], // ST
    [R, K, R, K, K, K, R, K], // MA
    [R, R, R, R, R, R, R, R], // MR
    [R, R, R, R, R, R, R, R], // MT
];

/// The table that resolves a conflict between a record that this server owns and an incoming
/// replica, in NT 4.0 SP5 and later. If the stored record is an active special group and the
/// replica is a tombstone, the server notifies its partners (Q216585).
#[rustfmt::skip]
const OWN_PUSH: ConflictTable = [
    // UA UT  GA GT  SA ST  MA MT    incoming / stored
    [C, V, D, K, D, K, C, V], // UA
    [R, R, R, R, R, R, R, R], // UR
    [R, R, R, R, R, R, R, R], // UT
    [K, K, R, K, K, K, K, K], // GA
    [K, K, R, R, K, K, K, K], // GR
    [K, K, R, R, R, R, R, R], // GT
    [K, K, K, K, M, P, K, K], // SA
    [R, R, R, R, R, R, R, R], // SR
    [R, R, R, R, R, R, R, R], // ST
    [C, V, D, K, D, K, C, V], // MA
    [R, R, R, R, R, R, R, R], // MR
    [R, R, R, R, R, R, R, R], // MT
];

/// The decision table of NT 4.0 before SP5 for conflicts between an owned record and an incoming
/// replica.
///
/// The table differs from `OWN_PUSH` in one case. If a tombstone arrives for an active special
/// group, the server keeps the group without notifying its partners.
const OWN_SILENT: ConflictTable = with_cell(OWN_PUSH, 6, 5, K);

/// The decision table of NT 3.51 SP2 and later 3.51 service packs for a conflict between a stored
/// replica and an incoming replica with a different owner (Q136571).
///
/// The article does not cover conflicts between two different kinds of group. For those, the table
/// follows the article's general rule that an active record replaces an active record.
#[rustfmt::skip]
const REPLICA_NT351: ConflictTable = [
    // UA UT  GA GT  SA ST  MA MT    incoming / stored
    [R, K, R, K, R, K, R, K], // UA
    [R, R, R, R, R, R, R, R], // UR
    [R, R, R, R, R, R, R, R], // UT
    [K, K, R, K, R, K, K, K], // GA
    [R, R, R, R, R, R, R, R], // GR
    [R, R, R, R, R, R, R, R], // GT
    [K, K, R, K, M, K, K, K], // SA
    [R, R, R, R, R, R, R, R], // SR
    [R, R, R, R, R, R, R, R], // ST
    [R, K, R, K, R, K, R, K], // MA
    [R, R, R, R, R, R, R, R], // MR
    [R, R, R, R, R, R, R, R], // MT
];

/// The decision table for conflicts between two replicas before NT 3.51 SP2. It equals
/// `REPLICA_NT351`, except that a unique or multihomed replica never replaces an active multihomed
/// one (the bug in Q135277).
const REPLICA_NT35: ConflictTable = with_cell(with_cell(REPLICA_NT351, 9, 0, K), 9, 6, K);

/// The decision table of NT 3.5 and 3.51 for a conflict between a record that this server owns and
/// an incoming replica. In these versions, an active replica replaces an active unique or
/// multihomed record without a challenge (Q136571).
#[rustfmt::skip]
const OWN_NT35: ConflictTable = [
    // UA UT  GA GT  SA ST  MA MT    incoming / stored
    [D, K, D, K, D, K, D, K], // UA
    [R, R, R, R, R, R, R, R], // UR
    [R, R, R, R, R, R, R, R], // UT
    [K, K, R, K, R, K, K, K], // GA
    [R, R, R, R, R, R, R, R], // GR
    [R, R, R, R, R, R, R, R], // GT
    [K, K, R, K, M, K, K, K], // SA
    [R, R, R, R, R, R, R, R], // SR
    [R, R, R, R, R, R, R, R], // ST
    [D, K, D, K, D, K, D, K], // MA
    [R, R, R, R, R, R, R, R], // MR
    [R, R, R, R, R, R, R, R], // MT
];

const fn with_cell(mut table: ConflictTable, row: usize, col: usize, cell: Cell) -> ConflictTable {
    table[row][col] = cell;
    table
}

impl ConflictRules {
    /// Returns the rules for a server with `profile`.
    pub(crate) fn for_profile(profile: &WinsProfile) -> ConflictRules {
        ConflictRules {
            replica: match (profile.replica_beats_own, profile.multihomed_replicas_stick) {
                (true, true) => &REPLICA_NT35,
                (true, false) => &REPLICA_NT351,
                (false, _) => &REPLICA,
            },
            own: match (profile.replica_beats_own, profile.push_on_1c_tombstone) {
                (true, _) => &OWN_NT35,
                (false, true) => &OWN_PUSH,
                (false, false) => &OWN_SILENT,
            },
            static_1c_merges: profile.static_1c_merges,
            static_1c_replaces: profile.version >= WinsVersion::Nt40,
            merge_takes_over: profile.merge_takes_ownership,
            demand_after_silence: profile.demand_after_silence,
            asks_all_holders: profile.replica_challenge_joins,
            answer_may_merge: profile.replica_challenge_joins,
            demands_rival_release: profile.demands_rival_release,
            foreign_tombstones_replace: profile.foreign_tombstones_replace,
        }
    }
}

/// Returns the entry of `table` that decides a conflict between a stored and an incoming record.
/// Applies to dynamic records with different owners.
fn cell(table: &ConflictTable, stored: &NameRecord, incoming: &NameRecord) -> Cell {
    // An active special group without members counts as released.
    let state = if stored.is_empty_group() { RecordState::Released } else { stored.state };
    let row = stored.kind.code() * 3 + state.code();
    let column = incoming.kind.code() * 2 + u8::from(!incoming.is_active());
    table[usize::from(row)][usize::from(column)]
}

/// Decides how the server `own` handles the replica `incoming`.
///
/// `migrate_on` is the `MigrateOn` registry value, which allows a static unique record to be
/// overwritten.
pub fn decide(
    rules: &ConflictRules,
    migrate_on: bool,
    own: Owner,
    stored: Option<&NameRecord>,
    incoming: &NameRecord,
) -> Decision {
    let foreign_release =
        incoming.state == RecordState::Released && stored.is_none_or(|s| s.owner != incoming.owner);
    if incoming.owner == own || foreign_release {
        return Decision::Refuse;
    }
    let Some(stored) = stored.filter(|stored| stored.owner != incoming.owner) else {
        return Decision::Replace;
    };
    let is_tombstone = incoming.state == RecordState::Tombstone;
    if rules.foreign_tombstones_replace && is_tombstone && stored.owner != own {
        return Decision::Replace;
    }
    if let Some(decision) = decide_static(rules, migrate_on, stored, incoming) {
        return decision;
    }
    let table = if stored.owner == own { rules.own } else { rules.replica };
    match cell(table, stored, incoming) {
        R => Decision::Replace,
        D => Decision::ReplaceDemandRelease,
        K => Decision::Keep,
        V => Decision::KeepNewVersion,
        P => Decision::KeepNewVersionPush,
        C if challenge_targets(rules, stored, incoming).is_empty() => Decision::Replace,
        C => Decision::Challenge,
        M => Decision::Merge,
    }
}

/// Decides conflicts in which either record is static (MS-WINSRA figures 3 and 6). Returns `None`
/// if both should be treated as dynamic.
fn decide_static(
    rules: &ConflictRules,
    migrate_on: bool,
    stored: &NameRecord,
    incoming: &NameRecord,
) -> Option<Decision> {
    let both_special = [stored.kind, incoming.kind] == [NameKind::InternetGroup; 2];
    let is_1c = |record: &NameRecord| record.name.suffix() == Suffix::DOMAIN_CONTROLLERS;
    let mergeable = both_special && is_1c(stored) && stored.is_active() && incoming.is_active();
    match (stored.origin, incoming.origin) {
        (Origin::Dynamic, Origin::Dynamic) => None,
        (Origin::Dynamic, Origin::Static) if rules.static_1c_replaces => Some(Decision::Replace),
        (a, b) if a != b && mergeable && rules.static_1c_merges => Some(Decision::Merge),
        (Origin::Dynamic, Origin::Static) => Some(Decision::Replace),
        (Origin::Static, Origin::Static) => Some(Decision::KeepStatic),
        (Origin::Static, Origin::Dynamic) => match (stored.kind, incoming.kind) {
            (NameKind::Unique | NameKind::Multihomed, NameKind::Unique) if migrate_on => None,
            (NameKind::Multihomed, NameKind::Multihomed) if migrate_on => None,
            (NameKind::InternetGroup, NameKind::InternetGroup) if !is_1c(stored) => None,
            _ => Some(Decision::KeepStatic),
        },
    }
}

/// Returns the addresses in `stored` that must be challenged before the replica `incoming` can
/// replace that record.
///
/// The list is empty if every address is exempt. An address is exempt if `incoming` also lists it.
/// Under the MS-WINSRA rules C3 and C5, an address is also exempt if it was registered at the
/// server that owns `incoming` and either record is multihomed.
pub(crate) fn challenge_targets(
    rules: &ConflictRules,
    stored: &NameRecord,
    incoming: &NameRecord,
) -> Vec<Ipv4Addr> {
    if rules.asks_all_holders {
        let covered = stored.addresses().all(|address| incoming.has_address(address));
        return if covered { Vec::new() } else { stored.addresses().collect() };
    }
    let several = stored.kind == NameKind::Multihomed || incoming.kind == NameKind::Multihomed;
    let exempt = |member: &&Member| {
        incoming.has_address(member.address) || several && member.owner == incoming.owner
    };
    stored.members.iter().filter(|member| !exempt(member)).map(|member| member.address).collect()
}

/// The action to take after a challenge.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum ChallengeVerdict {
    /// Store the replica.
    Replace {
        /// Whether to send release demands to the previous holders.
        demand: bool,
    },
    /// Keep the stored record.
    Keep {
        /// Whether to send release demands to the replica's holders.
        demand: bool,
    },
    /// Keep the stored record and give it a new version ID, but remove the members that the replica
    /// also lists. Send a release demand to each remaining member that was registered at another
    /// server (MS-WINSRA C5).
    KeepNewVersion,
    /// Merge all addresses into one multihomed record with the replica's owner and version.
    Join,
}

/// Decides the conflict between `stored` and `incoming` after a challenge.
///
/// `answer` holds the addresses in the positive response, or is `None` if the response was negative
/// or missing.
pub(crate) fn after_challenge(
    rules: &ConflictRules,
    stored: &NameRecord,
    incoming: &NameRecord,
    answer: Option<&[Ipv4Addr]>,
) -> ChallengeVerdict {
    let Some(answer) = answer else {
        return ChallengeVerdict::Replace { demand: rules.demand_after_silence };
    };
    let has_all = |record: &NameRecord| record.addresses().all(|a| answer.contains(&a));
    if !rules.answer_may_merge && incoming.kind == NameKind::Multihomed {
        ChallengeVerdict::KeepNewVersion
    } else if !rules.answer_may_merge || !has_all(incoming) {
        ChallengeVerdict::Keep { demand: rules.demands_rival_release }
    } else if has_all(stored) {
        ChallengeVerdict::Join
    } else {
        ChallengeVerdict::Keep { demand: true }
    }
}

#[cfg(test)]
mod tests;
