//! Tells which database a file holds, and how far it got. No function here modifies a file.

use super::error::StoreError;
use super::journal::JournalContents;
use super::tables::{ID_LABEL_LEN, Meta, parse_id_label};
use redb::StorageBackend;
use std::net::Ipv4Addr;

/// The number of bytes that [`find_id`] searches at a time.
const CHUNK_BYTES: usize = 1 << 16;

/// The owner of a database file, and whether the file is a backup.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct StoreIdentity {
    /// The address of the owning server, or `None` if no server has claimed the database.
    pub address: Option<Ipv4Addr>,
    /// Whether the file is a backup that has not been opened for use.
    pub is_backup: bool,
    /// The ID that a served database shares with its backups (`StoreOptions::id`).
    pub id: Option<u64>,
}

/// Reads the identity of a database file. Returns `None` if the file is damaged. The whole file is
/// read to check it.
///
/// # Errors
///
/// Returns an error if the file cannot be read, is in another format, or is not recognizable as a WINS
/// database.
pub fn identify(file: &(impl StorageBackend + Clone)) -> Result<Option<StoreIdentity>, StoreError> {
    let identity =
        |meta: Meta| StoreIdentity { address: meta.address, is_backup: meta.backup, id: meta.id };
    Ok(meta_of(file)?.map(identity))
}

/// Returns the ID of a served database, its journal or its backup, even if `redb` refuses the file.
///
/// The ID is also stored as a text with its own checksum, and this function searches the bytes of the
/// file for that text. It needs no knowledge of the file's layout. Returns `None` if the file has no
/// ID, or if the damage includes the text.
///
/// # Errors
///
/// Returns an error if the file cannot be read.
pub fn find_id(file: &impl StorageBackend) -> Result<Option<u64>, StoreError> {
    let file_len = file.len()?;
    // The chunks overlap, so that one of them holds the whole label.
    let mut buffer = vec![0; CHUNK_BYTES + ID_LABEL_LEN];
    for at in (0..file_len).step_by(CHUNK_BYTES) {
        let len = (file_len - at).min(buffer.len() as u64) as usize;
        file.read(at, &mut buffer[..len])?;
        if let Some(id) = buffer[..len].windows(ID_LABEL_LEN).find_map(parse_id_label) {
            return Ok(Some(id));
        }
    }
    Ok(None)
}

/// Returns the sequence number of the last commit in a database file and its journal, or `None` if
/// the file is damaged or a required journal is missing or shortened.
///
/// # Errors
///
/// Returns an error under the same conditions as [`identify`], or if the journal cannot be read.
pub fn last_commit(
    file: &(impl StorageBackend + Clone),
    journal: &impl StorageBackend,
) -> Result<Option<u64>, StoreError> {
    let meta = meta_of(file)?;
    let found = JournalContents::read(journal)?;
    let journaled = found.last();
    let complete = meta.filter(|meta| {
        !meta.journal || (journaled >= Some(meta.sequence) && !found.is_shortened())
    });
    Ok(complete.map(|meta| meta.sequence.max(journaled.unwrap_or(0))))
}

fn meta_of(file: &(impl StorageBackend + Clone)) -> Result<Option<Meta>, StoreError> {
    match super::inspect(file.clone()) {
        Ok((_, meta)) => Ok(Some(meta)),
        Err(StoreError::Damaged(_)) => Ok(None),
        Err(error) => Err(error),
    }
}
