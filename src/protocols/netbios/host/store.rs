//! The database of a simulated WINS server, in one of two representations.
//!
//! The representation depends only on how the server is installed, never on what happens during the
//! run, so that runs with and without a fault are comparable.

use super::table_store::TableStore;
use crate::machines::wins::{LoadedStore, NameTable, StoreError, StoreOp, WinsOutput, WinsStore};
use winstorm_base::Outbox;
use winstorm_sim::disk::DiskFile;
use winstorm_sim::{Cloner, Handle};

/// A server's database, which may be open or closed.
#[derive(Debug)]
pub enum SimulatedStore {
    /// A lightweight model of the database: the name table in memory, with a log for undoing
    /// changes that a crash loses.
    Table(Box<TableStore>),
    /// A real `redb` database file, in the format that `winstorm-wins serve` uses, or `None` while the
    /// file is closed. This representation is needed when another host reads the file or a fault
    /// corrupts it.
    File(Option<Box<WinsStore>>),
}

impl SimulatedStore {
    /// Creates a store that has never been opened.
    pub fn new(has_file: bool) -> SimulatedStore {
        if has_file { SimulatedStore::File(None) } else { SimulatedStore::Table(Box::default()) }
    }

    /// Copies the store for another world. An open `redb` file cannot be copied.
    pub fn try_clone(&self, cloner: &mut Cloner) -> Option<SimulatedStore> {
        match self {
            SimulatedStore::Table(table) => {
                let mut copy = table.clone();
                copy.rebind(cloner);
                Some(SimulatedStore::Table(copy))
            }
            SimulatedStore::File(None) => Some(SimulatedStore::File(None)),
            SimulatedStore::File(Some(_)) => None,
        }
    }

    /// Opens the store and loads the data that survived on the disk.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is full or has failed, or if the file is damaged.
    pub fn open(&mut self, file: DiskFile) -> Result<LoadedStore, StoreError> {
        match self {
            SimulatedStore::Table(table) => table.open(file),
            SimulatedStore::File(open) => {
                let store = WinsStore::open(file)?;
                store.load().inspect(|_| *open = Some(Box::new(store)))
            }
        }
    }

    /// Adds a change to the next commit. The change's bytes are in `out`.
    #[inline]
    pub fn apply(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        match self {
            SimulatedStore::Table(table) => table.apply(op),
            SimulatedStore::File(Some(store)) => _ = store.apply(op, out),
            SimulatedStore::File(None) => {}
        }
    }

    /// Records a [`WinsOutput::Undo`]. A file-backed store ignores it.
    #[inline]
    pub fn note_undo(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        if let SimulatedStore::Table(table) = self {
            table.note_undo(op, out);
        }
    }

    /// Writes the accumulated changes to the disk.
    ///
    /// # Errors
    ///
    /// Returns an error if the disk is full or has failed.
    pub fn commit(&mut self) -> Result<(), StoreError> {
        match self {
            SimulatedStore::Table(table) => table.commit(),
            SimulatedStore::File(Some(store)) => store.commit().map(drop),
            SimulatedStore::File(None) => Ok(()),
        }
    }

    /// Records that the disk has completed every commit so far.
    pub fn durable(&mut self) {
        if let SimulatedStore::Table(table) = self {
            table.durable();
        }
    }

    /// Closes the store after the server has stopped. `names` is the server's final name table.
    /// Uncommitted changes are lost.
    pub fn close(&mut self, names: NameTable) {
        match self {
            SimulatedStore::Table(table) => table.close(names),
            SimulatedStore::File(open) => *open = None,
        }
    }
}
