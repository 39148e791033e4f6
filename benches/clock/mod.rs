//! The CPU clock and the median function shared by the benchmarks.

#![allow(dead_code, reason = "each benchmark uses its part")]

use std::sync::OnceLock;
use std::time::Instant;

/// Returns this thread's CPU time in nanoseconds, or wall time if the OS does not report CPU time.
pub(crate) fn nanos() -> u64 {
    // The kernel updates its accounting when the thread yields.
    std::thread::yield_now();
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").ok();
    let told = text.and_then(|text| text.split(' ').next()?.parse().ok());
    told.unwrap_or_else(|| {
        static START: OnceLock<Instant> = OnceLock::new();
        START.get_or_init(Instant::now).elapsed().as_nanos() as u64
    })
}

/// Returns the value of `nanos` in seconds.
pub(crate) fn seconds() -> f64 {
    nanos() as f64 / 1e9
}

pub(crate) fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}
