//! The rate limit that applies to every logging call site.
//!
//! Each call site may write a burst of lines, and then lines at a steady rate. Further lines are
//! counted, and [`report_suppressed`] logs their number.

use crate::clock::RealClock;
use std::fmt::Debug;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use tracing::callsite::Identifier;
use tracing::field::Field;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::layer::{Context, Layer};
use winstorm_base::{SimDuration, SimTime};

/// The log target of lines that each matter even when there are many, such as changes of a name's
/// holder. Like `--verbose` lines, they have a generous limit.
pub(crate) const BULK: &str = "bulk";
/// The log target of the counters. Counters are explicitly requested, so they are shown at every
/// log level and have a generous limit.
pub(crate) const COUNTERS: &str = "counters";

const ORDINARY: Rate = Rate { burst: 10, interval: SimDuration::from_secs(1) };
const GENEROUS: Rate = Rate { burst: 10_000, interval: SimDuration::from_millis(1) };

static SITES: LazyLock<Mutex<Sites>> =
    LazyLock::new(|| Mutex::new(Sites { clock: RealClock::start(), sites: Vec::new() }));

/// A layer that discards the events of call sites that exceed their limit.
pub(super) struct RateLimit;

/// Allows `burst` lines at once, and one more after every `interval`.
#[derive(Copy, Clone)]
struct Rate {
    burst: u64,
    interval: SimDuration,
}

/// Every call site that has logged. The program's source bounds their number.
struct Sites {
    clock: RealClock,
    sites: Vec<(Identifier, Site)>,
}

#[derive(Default)]
struct Site {
    /// The time at which the full burst is available again.
    recovered: SimTime,
    /// The number of suppressed lines that have not been reported.
    suppressed: u64,
    /// The message of the first of those lines.
    example: String,
}

impl Site {
    fn admits(&mut self, rate: Rate, now: SimTime) -> bool {
        let recovered = self.recovered.max(now) + rate.interval;
        let admitted = recovered <= now + rate.interval * rate.burst;
        if admitted {
            self.recovered = recovered;
        } else {
            self.suppressed += 1;
        }
        admitted
    }
}

impl<S: Subscriber> Layer<S> for RateLimit {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        let generous =
            *metadata.level() == Level::DEBUG || matches!(metadata.target(), BULK | COUNTERS);
        let Sites { clock, sites } = &mut *lock();
        let id = metadata.callsite();
        let index = sites.iter().position(|(known, _)| *known == id).unwrap_or_else(|| {
            sites.push((id, Site::default()));
            sites.len() - 1
        });
        let site = &mut sites[index].1;
        let admitted = site.admits(if generous { GENEROUS } else { ORDINARY }, clock.now().time);
        if !admitted && site.suppressed == 1 {
            event.record(&mut |field: &Field, value: &dyn Debug| {
                if field.name() == "message" {
                    site.example = format!("{value:?}");
                }
            });
        }
        admitted
    }
}

/// Logs how many lines of each call site were suppressed since the last report.
pub(super) fn report_suppressed() {
    let take = |(_, site): &mut (Identifier, Site)| {
        (std::mem::take(&mut site.suppressed), std::mem::take(&mut site.example))
    };
    // Logging takes the lock too, so collect the counts first.
    let counts: Vec<_> =
        lock().sites.iter_mut().map(take).filter(|&(left_out, _)| left_out > 0).collect();
    for (left_out, example) in counts {
        tracing::warn!(target: BULK, left_out, example, "similar log lines were suppressed");
    }
}

fn lock() -> MutexGuard<'static, Sites> {
    SITES.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_site_gets_a_burst_and_then_one_line_a_second() {
        let mut site = Site::default();
        let times = (0..250).map(|n| SimTime::ZERO + SimDuration::from_millis(n * 10));
        assert_eq!(times.filter(|&now| site.admits(ORDINARY, now)).count(), 12);
        assert_eq!(site.suppressed, 238);
    }
}
