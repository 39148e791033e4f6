//! The thread pool of a [`TrialRunner`](crate::TrialRunner).
//!
//! Each job runs on one thread, and jobs share only the counter that assigns them. Results are
//! delivered in job order, whichever job finishes first, so a sweep's output does not depend on the
//! number of threads.

#![expect(clippy::disallowed_methods, reason = "each run of a sweep stays on one thread")]

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc;
use winstorm_base::SortedMap;

/// Returns the available parallelism of this computer, or 1 if it is unknown.
pub fn threads() -> usize {
    std::thread::available_parallelism().map_or(1, |n| n.get())
}

/// Runs the jobs `0..count` on `threads` threads, and passes their outcomes to `take` in job order.
///
/// `work` returns a job's outcome, or `None` to prevent further jobs from starting. A job that
/// returns `None` leaves a gap in the sequence. Later jobs that were already running are delivered
/// at the end, still in order.
///
/// If `work` panics, `take` receives an error with the panic message.
pub fn in_order<T: Send>(
    threads: usize,
    count: u64,
    work: impl Fn(u64) -> Option<T> + Sync,
    mut take: impl FnMut(u64, Result<T, String>),
) {
    if threads <= 1 {
        // Waking another thread for each outcome is a noticeable part of a short run.
        for job in 0..count {
            let Some(outcome) = catch_panic(|| work(job)).transpose() else { break };
            take(job, outcome);
        }
        return;
    }
    let next = AtomicU64::new(0);
    let (sender, outcomes) = mpsc::channel();
    std::thread::scope(|scope| {
        for _ in 0..threads {
            let sender = sender.clone();
            let next = &next;
            let work = &work;
            scope.spawn(move || {
                let jobs = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
                for job in jobs.take_while(|&job| job < count) {
                    let Some(outcome) = catch_panic(|| work(job)).transpose() else {
                        return next.store(count, Ordering::Relaxed);
                    };
                    // The receiver is gone only if `take` has panicked.
                    if sender.send((job, outcome)).is_err() {
                        return;
                    }
                }
            });
        }
        drop(sender);
        let mut waiting = SortedMap::new();
        let mut expected = 0;
        for (job, outcome) in outcomes {
            waiting.insert(job, outcome);
            while let Some(outcome) = waiting.remove(&expected) {
                take(expected, outcome);
                expected += 1;
            }
        }
        for (job, outcome) in waiting {
            take(job, outcome);
        }
    });
}

/// Calls `run` and catches any panic.
///
/// # Errors
///
/// Returns the panic message if `run` panics.
pub fn catch_panic<T>(run: impl FnOnce() -> T) -> Result<T, String> {
    // No state outlives a run, so a panic cannot expose a partial update.
    catch_unwind(AssertUnwindSafe(run)).map_err(|panic| message(panic.as_ref()))
}

/// Returns the message of a panic payload.
fn message(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
    text.unwrap_or("a panic without a message").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outcomes_come_in_the_order_of_the_jobs_however_many_threads() {
        let run = |threads| {
            let mut seen = Vec::new();
            // Early jobs take longest.
            let work = |job: u64| Some((0..(200 - job) * 500).fold(job, |a, b| a ^ b));
            in_order(threads, 200, work, |job, outcome| seen.push((job, outcome.unwrap())));
            seen
        };
        let one = run(1);
        assert!(one.iter().map(|(job, _)| *job).eq(0..200));
        assert_eq!(one, run(2));
        assert_eq!(one, run(7));
    }

    #[test]
    fn a_stop_keeps_what_is_done_and_a_panic_is_an_outcome() {
        for threads in [1, 2] {
            let mut seen = Vec::new();
            in_order(threads, 1000, |job| (job < 50).then_some(job), |job, _| seen.push(job));
            assert!(seen.iter().copied().eq(0..50), "{seen:?}");
            let mut failed = Vec::new();
            let work = |job| {
                assert!(job != 3, "job {job} is wrong");
                Some(job)
            };
            in_order(threads, 5, work, |job, outcome| {
                failed.extend(outcome.err().map(|message| (job, message)))
            });
            assert_eq!(failed, [(3, "job 3 is wrong".to_string())]);
        }
    }
}
