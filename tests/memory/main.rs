//! Memory usage tests. They are a separate binary because they install a counting allocator.

mod allocations;
mod diagnosis;
mod estimate;
mod hosts;
mod records;
mod replicas;
mod traffic;

use std::sync::{Mutex, MutexGuard};
use winstorm_benches::{counting, storm};

winstorm_test_support::lab!(winstorm::plugins());

#[global_allocator]
static ALLOCATOR: counting::Counting = counting::Counting;

/// Serializes the tests, because the allocation count is global.
fn exclusive() -> MutexGuard<'static, ()> {
    static TURN: Mutex<()> = Mutex::new(());
    TURN.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
}
