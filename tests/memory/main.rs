//! Memory usage tests. They are a separate binary because they install a counting allocator.

mod allocations;
mod counting;
mod diagnosis;
mod estimate;
mod hosts;
mod records;
mod replicas;
#[allow(dead_code, reason = "the bench uses the rest")]
mod storm;
#[path = "../suite/synthetic.rs"]
mod synthetic;
mod traffic;

use std::sync::{Mutex, MutexGuard};

winstorm_test_support::lab!(winstorm::plugins());

#[global_allocator]
static ALLOCATOR: counting::Counting = counting::Counting;

/// Serializes the tests, because the allocation count is global.
fn exclusive() -> MutexGuard<'static, ()> {
    static TURN: Mutex<()> = Mutex::new(());
    TURN.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
}
