//! The CPU clock, statistics and command-line options shared by the benchmarks.

#![allow(clippy::disallowed_types, reason = "a benchmark measures real time")]

use std::str::FromStr;
use std::sync::OnceLock;
use std::time::Instant;

/// Returns this thread's CPU time in nanoseconds, or wall time if the OS does not report CPU time.
pub fn nanos() -> u64 {
    // The kernel updates its accounting when the thread yields.
    std::thread::yield_now();
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").ok();
    let reported = text.and_then(|text| text.split(' ').next()?.parse().ok());
    reported.unwrap_or_else(|| {
        static START: OnceLock<Instant> = OnceLock::new();
        START.get_or_init(Instant::now).elapsed().as_nanos() as u64
    })
}

/// Runs `work` and returns the CPU time that it took, in seconds.
pub fn cpu_seconds(work: impl FnOnce()) -> f64 {
    let begin = nanos();
    work();
    (nanos() - begin) as f64 / 1e9
}

/// Returns `true` if the command line contains `flag`. `cargo bench` passes `--bench`.
pub fn has_flag(flag: &str) -> bool {
    std::env::args().any(|argument| argument == flag)
}

/// Returns the value that follows `name` on the command line, if it is present and valid.
pub fn option<T: FromStr>(name: &str) -> Option<T> {
    std::env::args().skip_while(|argument| argument != name).nth(1)?.parse().ok()
}

/// Returns the middle one of `values`, which must not be empty.
pub fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}
