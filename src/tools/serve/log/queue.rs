//! The queue between the threads that log and the one thread that writes to standard error.
//!
//! Only that thread blocks if the log is not read. Lines that do not fit into the queue, or that
//! cannot be written, are dropped and counted.

use super::limit::report_suppressed;
use crate::clock::RealClock;
use std::io::{self, Write};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;
use winstorm_base::{SimDuration, SimTime};

/// The number of waiting bytes at which further log lines are dropped.
const QUEUE_BYTES_MAX: usize = 1 << 20;
/// The interval at which suppressed and dropped lines are reported.
const REPORT_INTERVAL: SimDuration = SimDuration::from_secs(5);
/// The longest time for which the idle thread sleeps before it checks whether a report is due.
const SLEEP_MAX: Duration = Duration::from_secs(1);
/// Maximum time to wait for the queue to empty, in milliseconds.
const FLUSH_MS_MAX: u32 = 1000;

static QUEUE: OnceLock<Sender<Vec<u8>>> = OnceLock::new();
/// The number of bytes that are queued or being written.
static WAITING: AtomicUsize = AtomicUsize::new(0);
static DROPPED: AtomicU64 = AtomicU64::new(0);
/// The value of `DROPPED` at the last report.
static REPORTED: AtomicU64 = AtomicU64::new(0);

/// A writer that queues each write as one line, or drops the line if the queue is full.
pub(super) struct QueueWriter;

impl Write for QueueWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        if WAITING.load(Relaxed) >= QUEUE_BYTES_MAX || !push(line) {
            DROPPED.fetch_add(1, Relaxed);
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Queues `text`, such as a final error message, for standard error even if the queue is full.
/// Returns `false` if the log has not been started, in which case the caller must write the text.
pub fn queue_message(text: &str) -> bool {
    push(text.as_bytes())
}

/// Reports suppressed and dropped lines, and waits about a second at most for the log to be
/// written.
pub fn flush() {
    if wait_until_written() {
        report_losses();
        wait_until_written();
    }
}

/// Returns the number of lines that were dropped since the log was started.
pub(crate) fn dropped_lines() -> u64 {
    DROPPED.load(Relaxed)
}

/// Starts the thread that writes the log, unless it is running.
pub(super) fn start() -> io::Result<()> {
    if QUEUE.get().is_none() {
        let (queue, lines) = channel();
        std::thread::Builder::new().name("log".into()).spawn(move || write_lines(&lines))?;
        QUEUE.get_or_init(|| queue);
    }
    Ok(())
}

/// Waits for the queue to empty. Returns `false` if it does not within `FLUSH_MS_MAX`.
pub(super) fn wait_until_written() -> bool {
    for _ in 0..FLUSH_MS_MAX {
        if WAITING.load(Relaxed) == 0 {
            return true;
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    false
}

fn push(bytes: &[u8]) -> bool {
    let Some(queue) = QUEUE.get() else { return false };
    WAITING.fetch_add(bytes.len(), Relaxed);
    queue.send(bytes.to_vec()).is_ok()
}

fn write_lines(lines: &Receiver<Vec<u8>>) {
    let mut clock = RealClock::start();
    let mut next_report = SimTime::ZERO + REPORT_INTERVAL;
    loop {
        if let Ok(line) = lines.recv_timeout(SLEEP_MAX) {
            if io::stderr().write_all(&line).is_err() {
                DROPPED.fetch_add(1, Relaxed);
            }
            WAITING.fetch_sub(line.len(), Relaxed);
        }
        let now = clock.now().time;
        // A report must wait for room in the queue, or it would be dropped too.
        if now >= next_report && WAITING.load(Relaxed) < QUEUE_BYTES_MAX / 2 {
            next_report = now + REPORT_INTERVAL;
            report_losses();
        }
    }
}

fn report_losses() {
    report_suppressed();
    let dropped = dropped_lines();
    if REPORTED.swap(dropped, Relaxed) != dropped {
        tracing::warn!(
            dropped,
            "log lines were dropped because standard error did not accept them"
        );
    }
}
