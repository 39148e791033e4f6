//! Memory usage tests. They are a separate binary because they install a counting allocator.

#[path = "../lab/counting.rs"]
mod counting;
mod hosts;
#[path = "../lab/mod.rs"]
mod lab;
mod records;
mod replicas;
#[path = "../lab/storm.rs"]
#[allow(dead_code, reason = "the bench uses the rest")]
mod storm;
#[path = "../lab/synthetic.rs"]
mod synthetic;
mod traffic;

use std::sync::{Mutex, MutexGuard};

#[global_allocator]
static ALLOCATOR: counting::Counting = counting::Counting;

/// Serializes the tests, because the allocation count is global.
fn exclusive() -> MutexGuard<'static, ()> {
    static TURN: Mutex<()> = Mutex::new(());
    TURN.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
}
