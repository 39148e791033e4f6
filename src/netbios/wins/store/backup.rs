//! Consistent backups of a database that is in use. A plain file copy of an open database is not
//! usable (Q142273).

use super::changes::Changes;
use super::error::{StoreError, damaged, from_io, from_redb};
use super::options::SERVED_CACHE_BYTES;
use super::tables;
use super::tables::{Meta, OWNERS, RECORDS, unseal};
use crate::wins::record::{Owner, VersionId};
use redb::{Builder, Database, ReadTransaction, ReadableDatabase, StorageBackend};
use std::collections::BTreeMap;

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
        let snapshot = database.begin_read().map_err(|error| from_redb(error.into()))?;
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
        let mut records = BTreeMap::new();
        for changes in &self.newer {
            records.extend(changes.records.iter().map(|(key, body)| (&**key, body.as_deref())));
        }
        let mut owners = tables::read_owners(&self.snapshot).map_err(from_redb)?;
        for (&owner, &maximum) in self.newer.iter().flat_map(|changes| &changes.owners) {
            match maximum {
                Some(maximum) => owners.insert(owner, maximum),
                None => owners.remove(&owner),
            };
        }
        let mut writer = BackupWriter::create(target)?;
        let mut copied = 0;
        let sequence = self.meta.sequence;
        writer.records(&mut |put| {
            tables::each_record(&self.snapshot, &mut |key, sealed| {
                if records.contains_key(key) {
                    return Ok(());
                }
                let body = unseal(key, sealed);
                let (sequence, body) =
                    body.ok_or_else(|| damaged("a record does not fit its checksum"))?;
                copied += 1;
                put(key, sequence, body)
            })?;
            for (key, body) in &records {
                if let Some(body) = body {
                    copied += 1;
                    put(key, sequence, body)?;
                }
            }
            Ok(())
        })?;
        writer.finish(&owners, &Meta { journal: false, backup: true, ..self.meta })?;
        Ok(copied)
    }
}

impl std::fmt::Debug for Backup {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Backup({:?})", self.meta)
    }
}

/// A writer that fills a new database file.
#[derive(Debug)]
pub(super) struct BackupWriter {
    database: Database,
}

/// A callback that stores a record, given its key, sequence number and body.
pub(super) type Put<'a> = dyn FnMut(&[u8], u64, &[u8]) -> Result<(), StoreError> + 'a;

impl BackupWriter {
    pub(super) fn create(target: impl StorageBackend) -> Result<BackupWriter, StoreError> {
        if target.len().map_err(from_io)? > 0 {
            return Err(StoreError::Io("the file to write is not empty".into()));
        }
        let database = Builder::new()
            .set_cache_size(SERVED_CACHE_BYTES)
            .create_with_backend(target)
            .map_err(|error| from_redb(error.into()))?;
        Ok(BackupWriter { database })
    }

    /// Calls `fill` with a callback and stores every record passed to that callback, in one
    /// transaction.
    pub(super) fn records(
        &mut self,
        fill: &mut dyn FnMut(&mut Put<'_>) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let transaction = self.database.begin_write().map_err(|error| from_redb(error.into()))?;
        {
            let table = transaction.open_table(RECORDS);
            let mut table = table.map_err(|error| from_redb(error.into()))?;
            let mut buf = Vec::new();
            fill(&mut |key, sequence, body| {
                tables::seal(key, sequence, body, &mut buf);
                let stored = table.insert(key, &*buf).map(drop);
                stored.map_err(|error| from_redb(error.into()))
            })?;
        }
        transaction.commit().map_err(|error| from_redb(error.into()))
    }

    /// Writes the owners and the metadata. Only then is the file a valid database.
    pub(super) fn finish(
        self,
        owners: &BTreeMap<Owner, VersionId>,
        meta: &Meta,
    ) -> Result<(), StoreError> {
        let changes = Changes {
            owners: owners.iter().map(|(&owner, &maximum)| (owner, Some(maximum))).collect(),
            ..Changes::default()
        };
        let transaction = || -> Result<(), redb::Error> {
            let transaction = self.database.begin_write()?;
            transaction.open_table(OWNERS)?;
            transaction.commit()?;
            tables::write(&self.database, &changes, Some(meta), meta.sequence)?;
            Ok(())
        };
        transaction().map_err(from_redb)
    }
}
