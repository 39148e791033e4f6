//! Redirects the handles in a copy of a world, so that the copy cannot affect the original.
//!
//! Nearly all state is plain data, for which `Clone` is enough. The exceptions are the [`Handle`]s,
//! whose clones still refer to the original world. A forgotten handle would silently corrupt later
//! runs, so the [`Cloner`] counts the handles of the original before and after the copy is made.

use crate::disk::Disk;
use crate::world::World;
use winstorm_base::{RngFactory, RngStream, RngStreamPool, SortedMap};

/// A value that refers to a part of one world: an open file, a disk or its lease, or a source of
/// random numbers.
pub trait Handle {
    /// Makes a clone of a handle refer to the world that `cloner` is creating.
    fn rebind(&mut self, cloner: &mut Cloner);
}

/// The state of one call of [`World::try_clone`].
pub struct Cloner {
    pub(crate) rng_factory: RngFactory,
    /// The copy of each disk, by the address of the original. The order is never used.
    pub(crate) disks: SortedMap<usize, Disk>,
    handles_before: usize,
}

impl Cloner {
    /// Prepares a copy of `original` that takes its random numbers from `rng_factory`, which must
    /// have the same seed.
    pub fn new(original: &World, rng_factory: RngFactory) -> Cloner {
        Cloner { rng_factory, disks: SortedMap::new(), handles_before: original.handle_count() }
    }

    /// Returns `true` if every handle to `original` that was cloned since [`Cloner::new`] has been
    /// rebound. If not, the copy must be discarded.
    pub fn has_rebound_all(&self, original: &World) -> bool {
        original.handle_count() == self.handles_before
    }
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
