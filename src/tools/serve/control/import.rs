//! The command `restore`, which merges an export into a running server.
//!
//! Partners request only versions above the highest that they have seen, so a restore has three
//! phases:
//!
//! 1. The version counter jumps far above the exported one, because the exporting server may have
//!    assigned more versions since.
//! 2. The records are stored. Those that this server owns get new versions; replicas keep theirs.
//! 3. The highest versions of the other owners are stored, and the remaining records that this
//!    server owns are renumbered. Until then, pulls do not skip anything, so an interrupted restore
//!    is harmless and can be repeated.

use super::export::{OwnerLine, RecordLine};
use super::request::{SLICE, completed};
use super::target::Target;
use serde_json::{Value, json};
use winstorm_netbios::wins::{Core, NameKind, NameRecord, VERSION_JUMP, VersionId};
use winstorm_wins_common::change::Change;
use winstorm_wire::CodePage;

/// The highest exported version counter that is accepted. A higher one could exhaust the IDs.
const COUNTER_MAX: u64 = 1 << 62;

/// Advances the version counter, unless that has been done. Returns the version up to which records
/// must be renumbered.
pub(super) fn raise_counter(
    target: &mut impl Target,
    owners: &[OwnerLine],
) -> Result<VersionId, String> {
    check_size(owners.len())?;
    let owner = target.wins().core().own.address();
    let Some(exported) = owners.iter().find(|line| line.address == owner) else {
        return Ok(VersionId::ZERO);
    };
    if exported.version > COUNTER_MAX {
        return Err(format!("the exported version counter {} is too high", exported.version));
    }
    let version = exported.version + VERSION_JUMP;
    target.apply(&Change::RaiseVersion { owner, version });
    Ok(VersionId(version))
}

/// Renumbers the next slice of this server's records with versions up to `upto`. Returns `true` if
/// none was left.
pub(super) fn renumber_step(target: &mut impl Target, upto: VersionId) -> bool {
    let core = target.wins().core();
    let records = core.names.of_owner(core.own, VersionId::ZERO..=upto).take(SLICE);
    let changes: Vec<Change> = records.map(|record| Change::restore(&record)).collect();
    for change in &changes {
        target.apply(change);
    }
    changes.is_empty()
}

/// Stores the records that are missing here, and returns the counts of what was done.
pub(super) fn records(
    target: &mut impl Target,
    lines: &[RecordLine],
    page: CodePage,
) -> Result<Value, String> {
    check_size(lines.len())?;
    let records: Result<Vec<_>, _> = lines.iter().map(|line| line.to_record(page)).collect();
    let mut restored = 0;
    let mut skipped = 0;
    let mut blocked = 0;
    for record in records? {
        let core = target.wins().core();
        let resolves = record.is_active() || record.kind == NameKind::Group;
        let needs_mapping = resolves && !record.is_static() && core.is_static_only(&record.name);
        if needs_mapping || !core.may_store(&record.name, &record.scope) {
            blocked += 1;
        } else if is_wanted(core, &record) {
            target.apply(&Change::restore(&record));
            restored += 1;
        } else {
            skipped += 1;
        }
    }
    Ok(json!({ "restored": restored, "skipped": skipped, "blocked": blocked }))
}

pub(super) fn end(target: &mut impl Target, owners: &[OwnerLine]) -> Result<Value, String> {
    check_size(owners.len())?;
    let own = target.wins().core().own.address();
    for line in owners.iter().filter(|line| line.address != own) {
        target.apply(&Change::RaiseVersion { owner: line.address, version: line.version });
    }
    let mut result = completed("restored an export", &[]);
    result["server"] = json!(own);
    Ok(result)
}

/// Returns `true` if `exported` should be stored, given what the server has now.
fn is_wanted(core: &Core, exported: &NameRecord) -> bool {
    let is_replica = exported.owner != core.own;
    // Replication has already delivered this version, or whatever superseded it.
    if is_replica && exported.version <= core.names.maximum(exported.owner) {
        return false;
    }
    let Some(stored) = core.names.get(&exported.name, &exported.scope) else { return true };
    if is_replica && stored.owner == exported.owner {
        return exported.version > stored.version;
    }
    // A new server recovers its own records from its partners, whose copies may be out of date. A
    // client corrects a dynamic record when it refreshes, but nothing corrects a static mapping.
    let supersedes_static = !is_replica
        && stored.owner == core.own
        && stored.is_static()
        && exported.version > stored.version
        && (exported.is_static() || !exported.is_active());
    supersedes_static
        || exported.is_active()
            && (!stored.is_active() || (exported.is_static() && !stored.is_static()))
}

fn check_size(count: usize) -> Result<(), String> {
    if count > SLICE { Err(format!("a request can hold at most {SLICE} entries")) } else { Ok(()) }
}
