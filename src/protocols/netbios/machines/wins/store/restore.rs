//! Builds a new database from a backup and from the journal of a damaged database.
//!
//! A database file that fails any of `redb`'s checksums is not used at all. Changes that are neither in
//! the backup nor still in the journal are therefore lost.
//!
//! Guarantees: only records that were once stored are returned. The version counter starts above every
//! version that may have been assigned. All records of other servers are requested again, so lost
//! replicas return with the next pull.

use super::backup::write_database;
use super::error::{StoreError, from_redb};
use super::identity::find_id;
use super::inspect;
use super::journal::JournalContents;
use super::options::{StoreOptions, VERSION_JUMP};
use super::tables::{self, Meta};
use crate::machines::wins::record::{Owner, VersionId};
use redb::{ReadableDatabase, StorageBackend};
use winstorm_base::SortedMap;

/// A summary of the database that [`restore`] has created.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RestoreSummary {
    /// The number of records.
    pub records: u64,
    /// Whether the intact tables of the database itself took the place of the backup.
    pub used_own_tables: bool,
    /// The highest version of the server's own records before the journal was applied. Records with
    /// higher versions may be missing.
    pub complete_upto: VersionId,
}

/// Creates a database in the empty file `target` from `backup` and the later commits in `journal`,
/// which belongs to the damaged database `file`. The three inputs are not modified.
///
/// If only the journal is damaged, and `file` is newer than the backup, `file` takes the backup's place.
///
/// # Errors
///
/// Returns an error if the backup is not a WINS database, is damaged or belongs to another server,
/// or if a file cannot be read or written.
pub fn restore(
    file: &(impl StorageBackend + Clone),
    journal: &impl StorageBackend,
    backup: impl StorageBackend,
    target: impl StorageBackend,
    options: &StoreOptions,
) -> Result<RestoreSummary, StoreError> {
    let (copy, copied) = inspect(backup)?;
    copied.check_owner(options)?;
    let found = JournalContents::read(journal)?;
    let intact = inspect(file.clone()).ok();
    let stored = intact.as_ref().map(|(_, meta)| *meta);
    let id = find_id(file).unwrap_or_default();

    let last = found.last().max(stored.map(|meta| meta.sequence)).unwrap_or(0);
    // A backup that is ahead comes from another incarnation of the database, unless the IDs prove
    // otherwise. Sequence numbers cannot be compared in that case.
    let is_comparable = last >= copied.sequence || (id.is_some() && id == copied.id);
    let (source, base, used_own_tables) = match intact {
        Some((own, meta)) if !is_comparable || meta.sequence > copied.sequence => {
            (own, meta.sequence, true)
        }
        _ => (copy, if is_comparable { copied.sequence } else { 0 }, false),
    };
    let newer = found.readable_after(base);

    let address = options.address.or(copied.address);
    let own = address.map(Owner);
    let own_records = tables::load(&source, &[])?.records.into_iter();
    let own_records = own_records.filter(|record| Some(record.owner) == own);
    let complete_upto = own_records.map(|record| record.version).max().unwrap_or_default();

    let mut highest = copied.reserved.max(found.reserved());
    highest = highest.max(stored.map_or(VersionId::ZERO, |meta| meta.reserved));
    let mut owners = SortedMap::new();
    for record in tables::load(&source, &[&newer])?.records {
        highest = highest.max(record.version);
        if Some(record.owner) != own {
            // Reset each owner's highest version to zero, so that lost replicas are pulled again.
            owners.insert(record.owner, VersionId::ZERO);
        }
    }
    let meta = Meta {
        reserved: VersionId(highest.0.saturating_add(VERSION_JUMP)),
        address,
        id: copied.id.or(id),
        // Start above every frame that may remain in the old journal.
        sequence: last.max(copied.sequence),
        journal: false,
        backup: false,
        // The journal may be in a later format than the backup.
        has_sources: true,
    };
    let snapshot = source.begin_read().map_err(from_redb)?;
    let records = write_database(target, &owners, &meta, |put| {
        tables::each_record(&snapshot, &[&newer], meta.sequence, put)
    })?;
    Ok(RestoreSummary { records: records as u64, used_own_tables, complete_upto })
}
