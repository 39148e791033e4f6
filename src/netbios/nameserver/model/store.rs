//! The database of a simulated WINS server, in one of two ways.
//!
//! Which one follows from how the server is installed, never from what happens to it: a run with a fault and
//! one without can be compared.

use super::table_store::TableStore;
use crate::wins::{LoadedStore, NameTable, StoreError, StoreOp, WinsOutput, WinsStore};
use winstorm_base::Outbox;
use winstorm_sim::disk::DiskFile;

/// A server's database, open or not.
#[derive(Debug)]
pub enum SimulatedStore {
    /// Its name table and an undo log.
    Table(Box<TableStore>),
    /// The `redb` file of `serve`, while it is open: for bytes that another host reads, or a fault damages.
    File(Option<Box<WinsStore>>),
}

impl SimulatedStore {
    /// One that was never opened.
    pub fn new(has_file: bool) -> SimulatedStore {
        if has_file { SimulatedStore::File(None) } else { SimulatedStore::Table(Box::default()) }
    }

    /// Opens it and reads what the disk has kept.
    ///
    /// # Errors
    /// The disk is full or failed, or the file damaged.
    pub fn open(&mut self, file: DiskFile) -> Result<LoadedStore, StoreError> {
        match self {
            SimulatedStore::Table(table) => table.open(file),
            SimulatedStore::File(open) => {
                let store = WinsStore::open(file)?;
                store.load().inspect(|_| *open = Some(Box::new(store)))
            }
        }
    }

    /// Gathers one change for the next commit; its bytes are in `out`.
    pub fn apply(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        match self {
            SimulatedStore::Table(table) => table.apply(op),
            SimulatedStore::File(open) => open.iter_mut().for_each(|it| _ = it.apply(op, out)),
        }
    }

    /// Takes a [`WinsOutput::Undo`], of which a file has no need.
    pub fn note_undo(&mut self, op: &StoreOp, out: &Outbox<WinsOutput>) {
        if let SimulatedStore::Table(table) = self {
            table.note_undo(op, out);
        }
    }

    /// Sends what was gathered to the disk.
    ///
    /// # Errors
    /// The disk is full or failed.
    pub fn commit(&mut self) -> Result<(), StoreError> {
        match self {
            SimulatedStore::Table(table) => table.commit(),
            SimulatedStore::File(open) => open.iter_mut().try_for_each(|it| it.commit().map(drop)),
        }
    }

    /// The disk has finished every commit so far.
    pub fn durable(&mut self) {
        if let SimulatedStore::Table(table) = self {
            table.durable();
        }
    }

    /// The server is gone, and has left these names. What was not committed is lost.
    pub fn close(&mut self, names: NameTable) {
        match self {
            SimulatedStore::Table(table) => table.close(names),
            SimulatedStore::File(open) => *open = None,
        }
    }
}
