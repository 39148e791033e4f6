//! Pulls another server's database into a local database file.

use super::restore::sync_parent_dir;
use super::store_file::{StoreFile, append_to_path};
use crate::clock::time_of_day;
use redb::StorageBackend;
use std::fmt::Display;
use std::fs;
use std::path::Path;
use winstorm_base::Outbox;
use winstorm_netbios::wins::replication::from_wire;
use winstorm_netbios::wins::{
    NameRecord, Owner, StoreOp, VERSION_JUMP, VersionId, WinsProfile, WinsStore,
};
use winstorm_netbios::wire::replication::{OwnerRecord, ReplicaRecord};
use winstorm_wins_common::client::ClientError;
use winstorm_wins_common::partner::{PullOptions, pull};

/// Number of changes between two commits of the store.
const COMMIT_EVERY: usize = 20_000;

/// A summary of a copied database.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DatabaseCopy {
    /// The server's owner-version map.
    pub map: Vec<OwnerRecord>,
    /// The number of records, including tombstones.
    pub records: u64,
    /// The number of static records.
    pub statics: u64,
}

/// Copies a WINS server's database to the file `path` by replication.
///
/// The owner-version map and the records are pulled into a new database that does not yet belong to
/// any server. The records are stored as replicas, according to `profile`.
///
/// The copy replaces `path` only once it is complete and durable, so a partial copy is never left
/// there.
///
/// # Errors
///
/// Returns an error if the pull fails, `accept` rejects the copy, or the file cannot be written.
pub fn copy_database(
    options: PullOptions,
    path: &Path,
    profile: &WinsProfile,
    accept: impl FnOnce(&DatabaseCopy) -> Result<(), ClientError>,
) -> Result<DatabaseCopy, ClientError> {
    let part = append_to_path(path, ".pulling");
    let file = StoreFile::open(&part).map_err(|error| {
        ClientError::Failed(format!("cannot create {}: {error}", path.display()))
    })?;
    let copied = fill(options, file.clone(), path, profile).and_then(|copy| {
        accept(&copy)?;
        fs::rename(&part, path).map_err(|error| write_error(path, error))?;
        sync_parent_dir(path).map_err(|error| write_error(path, error))?;
        Ok(copy)
    });
    if copied.is_err() {
        let _ = fs::remove_file(&part);
    }
    copied
}

/// Replaces the contents of `file` with the pulled database. `path` is the name shown in errors.
fn fill(
    options: PullOptions,
    file: StoreFile,
    path: &Path,
    profile: &WinsProfile,
) -> Result<DatabaseCopy, ClientError> {
    file.set_len(0).map_err(|error| write_error(path, error))?;
    let mut store = WinsStore::open(file).map_err(|error| write_error(path, error))?;

    let wall = time_of_day();
    let mut records = 0;
    let mut statics = 0;
    let map = pull(options, &mut |owner, pulled: Vec<ReplicaRecord>| {
        for replica in &pulled {
            let Some(record) = from_wire(replica, Owner(owner), profile, wall) else { continue };
            put(&mut store, &record);
            records += 1;
            statics += u64::from(record.is_static());
            if store.pending() >= COMMIT_EVERY {
                store.commit().map_err(|error| write_error(path, error).to_string())?;
            }
        }
        Ok(())
    })?;

    // Storing the highest version of a skipped owner would prevent its records from ever being
    // pulled.
    for known in map.iter().filter(|known| options.owner.is_none_or(|only| only == known.owner)) {
        set_maximum(&mut store, Owner(known.owner), VersionId(known.version_max));
    }
    let own = map.iter().find(|known| known.owner == *options.server.ip());
    if own.is_none() {
        // A server that owns no records must still be identifiable in its copy.
        set_maximum(&mut store, Owner(*options.server.ip()), VersionId::ZERO);
    }
    reserve_above(&mut store, VersionId(own.map_or(0, |own| own.version_max)));
    store.close().map_err(|error| write_error(path, error))?;
    Ok(DatabaseCopy { map, records, statics })
}

fn set_maximum(store: &mut WinsStore, owner: Owner, version: VersionId) {
    store.apply(&StoreOp::OwnerMaximum { owner, version }, &Outbox::default());
}

fn write_error(path: &Path, error: impl Display) -> ClientError {
    ClientError::Failed(format!("cannot write {}: {error}", path.display()))
}

pub(crate) fn put(store: &mut WinsStore, record: &NameRecord) {
    let mut out = Outbox::default();
    let record = out.write(|bytes| record.encode(bytes));
    store.apply(&StoreOp::Put { record }, &out);
}

/// Advances the version counter of `store` far beyond `seen`, the highest version known from the
/// original server.
///
/// The original server may have issued any number of later versions, and a server that takes over
/// the database must not reuse them.
pub(crate) fn reserve_above(store: &mut WinsStore, seen: VersionId) {
    let upto = VersionId(seen.0.saturating_add(VERSION_JUMP));
    store.apply(&StoreOp::ReserveVersions { upto }, &Outbox::default());
}
