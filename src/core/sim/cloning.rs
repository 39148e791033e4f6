//! Redirects the handles in a copy of a world, so that the copy cannot affect the original.
//!
//! Nearly all state is plain data, for which `Clone` is enough. The exceptions are the [`Handle`]s,
//! whose clones still refer to the original world. A forgotten handle would silently corrupt later
//! runs, so the [`Cloner`] counts the handles of the original before and after the copy is made.

use crate::disk::Disk;
use winstorm_base::{RngFactory, RngStream, RngStreamPool, SortedMap};

/// A value that refers to a part of one world: an open file, a disk or its lease, or a source of
/// random numbers.
pub trait Handle {
    /// Makes a clone of a handle refer to the world that `cloner` is creating.
    fn rebind(&mut self, cloner: &mut Cloner);
}

/// The state of one call of [`World::try_clone`](crate::World::try_clone).
pub struct Cloner {
    pub(crate) rng_factory: RngFactory,
    /// The copy of each disk, by the address of the original. The order is never used.
    pub(crate) disks: SortedMap<usize, Disk>,
    /// The number of handles to the original before the copy was begun.
    pub(crate) handles_before: usize,
}

impl Handle for RngFactory {
    fn rebind(&mut self, cloner: &mut Cloner) {
        *self = cloner.rng_factory.clone();
    }
}

impl Handle for RngStream {
    fn rebind(&mut self, cloner: &mut Cloner) {
        self.move_to(&cloner.rng_factory);
    }
}

impl Handle for RngStreamPool {
    fn rebind(&mut self, cloner: &mut Cloner) {
        self.move_to(&cloner.rng_factory);
    }
}

impl<T: Handle> Handle for Option<T> {
    fn rebind(&mut self, cloner: &mut Cloner) {
        if let Some(handle) = self {
            handle.rebind(cloner);
        }
    }
}
