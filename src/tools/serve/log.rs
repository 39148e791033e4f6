//! Logging to standard error: one line per event, as text or JSON.
//!
//! Logging never blocks (see `queue`), and every call site is rate-limited (see `limit`).

mod limit;
mod queue;

pub(super) use limit::{BULK, COUNTERS};
pub(super) use queue::dropped_lines;
pub use queue::{flush, queue_message};

use clap::ValueEnum;
use limit::RateLimit;
use queue::QueueWriter;
use std::backtrace::{Backtrace, BacktraceStatus};
use tracing::field::display;
use tracing::level_filters::LevelFilter;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use winstorm_base::{
    EscapingWriter, SimDuration, SimTime, SortedMap, escape_controls, escape_json_controls,
};
use winstorm_netbios::wins::{EventSubject, WinsEvent, WinsVersion};
use winstorm_wire::CodePage;

/// The minimum interval between two log lines about the same kind of event. Lines within the
/// interval are suppressed, and the next line that is written reports their number.
const MIN_LOG_INTERVAL: SimDuration = SimDuration::from_secs(1);

/// How the log is written.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum LogFormat {
    /// Human-readable text.
    Text,
    /// One JSON object per line.
    Json,
}

/// Starts logging to standard error at the level an administrator needs.
///
/// With `quiet`, only warnings and errors are logged; with `verbose`, every record change is logged
/// too. Panics are logged as errors. Call [`flush`] before the process exits. Later calls in the
/// same process have no effect.
///
/// # Errors
///
/// Returns an error if the thread that writes the log cannot be started.
pub fn start(format: LogFormat, quiet: bool, verbose: bool) -> std::io::Result<()> {
    queue::start()?;
    let level = match (quiet, verbose) {
        (true, _) => LevelFilter::WARN,
        (_, true) => LevelFilter::DEBUG,
        _ => LevelFilter::INFO,
    };
    let wanted = Targets::new().with_default(level).with_target(COUNTERS, LevelFilter::INFO);
    let lines = tracing_subscriber::fmt::layer();
    let registry = tracing_subscriber::registry().with(wanted).with(RateLimit);
    let _ = match format {
        LogFormat::Text => {
            let lines = lines.with_ansi(false).with_target(false);
            let lines = lines.with_writer(|| EscapingWriter(QueueWriter, escape_controls));
            registry.with(lines).try_init()
        }
        LogFormat::Json => {
            let lines = lines.json().flatten_event(true).with_target(false);
            let lines = lines.with_writer(|| EscapingWriter(QueueWriter, escape_json_controls));
            registry.with(lines).try_init()
        }
    };
    std::panic::set_hook(Box::new(|panic| {
        let trace = Backtrace::capture();
        let backtrace = (trace.status() == BacktraceStatus::Captured).then(|| display(trace));
        tracing::error!(thread = std::thread::current().name(), backtrace, "{panic}");
        // The process may abort without unwinding.
        queue::wait_until_written();
    }));
    Ok(())
}

/// Limits one kind of event to one line per second, where several kinds share a call site.
#[derive(Copy, Clone, Debug, Default)]
pub(crate) struct LogLimiter {
    next: SimTime,
    suppressed: u64,
}

impl LogLimiter {
    /// Decides whether a log line may be written now.
    ///
    /// Returns `None` if the line must be suppressed. Otherwise returns the number of lines that
    /// were suppressed since the last one was written.
    pub(super) fn admit(&mut self, now: SimTime) -> Option<u64> {
        if now < self.next {
            self.suppressed += 1;
            return None;
        }
        self.next = now + MIN_LOG_INTERVAL;
        Some(std::mem::take(&mut self.suppressed))
    }
}

/// The server's event log. Each kind of event is rate-limited separately.
#[derive(Debug)]
pub(crate) struct EventLog {
    version: WinsVersion,
    /// The code page in which names are shown.
    page: CodePage,
    limits: SortedMap<WinsEvent, LogLimiter>,
}

impl EventLog {
    pub(super) fn new(version: WinsVersion, page: CodePage) -> EventLog {
        EventLog { version, page, limits: SortedMap::new() }
    }

    /// Logs `event` with the event ID that this WINS version uses.
    pub(super) fn write(&mut self, event: WinsEvent, about: EventSubject, now: SimTime) {
        // Skipped LMHOSTS lines were already logged with file, line and reason when the file was
        // read.
        if matches!(event, WinsEvent::LmhostsNameSkipped | WinsEvent::LmhostsAddressSkipped) {
            return;
        }
        // A scavenging pass gets one line, with its counts, when it has finished.
        if matches!(
            event,
            WinsEvent::ScavengeStarted
                | WinsEvent::RangeToScavenge
                | WinsEvent::RangeScavenged
                | WinsEvent::ScavengeOwnProgress
                | WinsEvent::ScavengeReplicaProgress
                | WinsEvent::OwnScavenged
                | WinsEvent::TombstonesScavenged
        ) {
            return;
        }
        let Some(left_out) = self.limits.entry(event).or_default().admit(now) else { return };
        let id = event.number(self.version);
        let message = event.message();
        let left_out = (left_out > 0).then_some(left_out);
        let name = about.name.map(|name| display(name.to_string_in(self.page)));
        let peer = about.peer.map(display);
        match event {
            WinsEvent::DatabaseError => {
                tracing::error!(target: BULK, id, name, peer, left_out, "{message}")
            }
            WinsEvent::NotificationAccepted
            | WinsEvent::ConfigurationChanged
            | WinsEvent::RangeEmpty
            | WinsEvent::OwnerRemoved
            | WinsEvent::ShuttingDown => {
                tracing::info!(target: BULK, id, name, peer, left_out, "{message}")
            }
            _ => tracing::warn!(target: BULK, id, name, peer, left_out, "{message}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_show_names_in_the_code_page() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let subscriber = tracing_subscriber::fmt().with_writer(file.reopen().expect("a file"));
        let name = Some(winstorm_wire::NetbiosName::from_bytes(*b"M\x9ALLER          "));
        tracing::subscriber::with_default(subscriber.finish(), || {
            let mut log = EventLog::new(WinsVersion::W2k3, CodePage::DEFAULT);
            log.write(WinsEvent::MalformedPacket, EventSubject { name, peer: None }, SimTime::ZERO);
        });
        let line = std::fs::read_to_string(file.path()).expect("a log");
        assert!(line.contains("MÜLLER<20>"), "{line}");
    }

    #[test]
    fn a_flood_of_events_gives_one_line_a_second_with_their_number() {
        let mut limited = LogLimiter::default();
        let second = |n: u64| SimTime::ZERO + SimDuration::from_millis(n * 10);
        let lines: Vec<u64> = (0..250).filter_map(|n| limited.admit(second(n))).collect();
        assert_eq!(lines, [0, 99, 99]);
    }
}
