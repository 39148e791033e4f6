//! Keeps the simulator's thread and the running process on one processor.
//!
//! The two alternate every few microseconds, and waking another processor each time would cost several
//! times as much as the work itself. Pinning affects only speed, so its errors are ignored.

use nix::sched::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use nix::unistd::Pid;

const THIS_THREAD: Pid = Pid::from_raw(0);

/// Pins the current thread to its processor until the value is dropped.
pub(super) struct Pinned {
    pub processor: usize,
    before: CpuSet,
}

impl Pinned {
    pub(super) fn new() -> Option<Pinned> {
        let before = sched_getaffinity(THIS_THREAD).ok()?;
        let processor = sched_getcpu().ok()?;
        pin(THIS_THREAD.as_raw(), processor);
        Some(Pinned { processor, before })
    }
}

impl Drop for Pinned {
    fn drop(&mut self) {
        _ = sched_setaffinity(THIS_THREAD, &self.before);
    }
}

pub(super) fn pin(pid: i32, processor: usize) {
    let mut only = CpuSet::new();
    _ = only.set(processor).and_then(|()| sched_setaffinity(Pid::from_raw(pid), &only));
}
