//! Consistent backups of a database that is in use. A plain file copy of an open database is not
//! usable (Q142273).

use super::changes::Changes;
use super::error::{StoreError, damaged, from_redb};
use super::options::SERVED_CACHE_BYTES;
use super::tables::{self, Meta, OWNERS, RECORDS, RecordSink};
use crate::machines::wins::record::{Owner, VersionId};
use redb::{Builder, Database, ReadTransaction, ReadableDatabase, StorageBackend};
use winstorm_base::SortedMap;

/// A backup in progress: a snapshot of the data committed when it began. It may run on another
/// thread.
pub struct Backup {
    snapshot: ReadTransaction,
    newer: Vec<Changes>,
    meta: Meta,
}

impl Backup {
    pub(super) fn begin(
        database: &Database,
        newer: Vec<Changes>,
        meta: Meta,
    ) -> Result<Backup, StoreError> {
        let snapshot = database.begin_read().map_err(from_redb)?;
        Ok(Backup { snapshot, newer, meta })
    }

    /// Writes the backup durably to the empty file `target` and returns the number of records in
    /// it.
    ///
    /// The caller should write under a temporary name and then rename the file, so that any backup
    /// that exists is complete.
    ///
    /// # Errors
    ///
    /// Returns an error if `target` is not empty, a record is damaged, or either disk is full or
    /// fails.
    pub fn write(self, target: impl StorageBackend) -> Result<usize, StoreError> {
        let newer = Vec::from_iter(&self.newer);
        let owners = tables::read_owners(&self.snapshot, &newer).map_err(from_redb)?;
        let meta = Meta { journal: false, backup: true, ..self.meta };
        write_database(target, &owners, &meta, |put| {
            tables::each_record(&self.snapshot, &newer, meta.sequence, put)
        })
    }
}

/// Reads the backup in `file` completely, without modifying it, and checks that it holds `records`
/// intact records.
///
/// # Errors
///
/// Returns an error if the file cannot be read, fails a checksum or is incomplete.
pub fn verify_backup(file: impl StorageBackend, records: usize) -> Result<(), StoreError> {
    let (database, _) = super::inspect(file)?;
    let snapshot = database.begin_read().map_err(from_redb)?;
    tables::read_owners(&snapshot, &[]).map_err(from_redb)?;
    let mut found = 0;
    tables::each_record(&snapshot, &[], 0, &mut |_, _, _| {
        found += 1;
        Ok(())
    })?;
    if found != records {
        return Err(damaged(format!("it has {found} records instead of {records}")));
    }
    Ok(())
}

impl std::fmt::Debug for Backup {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Backup({:?})", self.meta)
    }
}

/// Creates a database in the empty file `target`, and returns the number of records in it. `fill`
/// must pass every record to the callback that it receives.
pub(super) fn write_database(
    target: impl StorageBackend,
    owners: &SortedMap<Owner, VersionId>,
    meta: &Meta,
    fill: impl FnOnce(&mut RecordSink<'_>) -> Result<(), StoreError>,
) -> Result<usize, StoreError> {
    if target.len()? > 0 {
        return Err(StoreError::Io("the destination file is not empty".into()));
    }
    let database = Builder::new().set_cache_size(SERVED_CACHE_BYTES).create_with_backend(target);
    let database = database.map_err(from_redb)?;
    let transaction = database.begin_write().map_err(from_redb)?;
    let mut table = transaction.open_table(RECORDS).map_err(from_redb)?;
    let mut sealed = Vec::new();
    let mut count = 0;
    fill(&mut |key, sequence, body| {
        tables::seal(key, sequence, body, &mut sealed);
        count += 1;
        table.insert(key, &*sealed).map(drop).map_err(from_redb)
    })?;
    drop(table);
    transaction.commit().map_err(from_redb)?;
    let transaction = database.begin_write().map_err(from_redb)?;
    transaction.open_table(OWNERS).map_err(from_redb)?;
    transaction.commit().map_err(from_redb)?;
    // The metadata is written last, because it makes the file a valid database.
    let owners = owners.iter().map(|(&owner, &maximum)| (owner, Some(maximum))).collect();
    let changes = Changes { owners, ..Changes::default() };
    tables::write(&database, &changes, Some(meta), meta.sequence).map_err(from_redb)?;
    Ok(count)
}
