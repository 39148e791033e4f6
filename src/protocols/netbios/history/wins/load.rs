//! Recognizes a load that sustains itself: the clients whom a busy server answers early, or not at all,
//! return as fast as it can work.
//!
//! It rests on counts alone, and requests differ in cost, so it describes the past and predicts nothing: the
//! queue has not been empty for three windows, and in the last two, returning clients have kept it filled.

use crate::machines::wins::{Observation, RequestKind};
use std::fmt;
use winstorm_base::figures::grouped;
use winstorm_base::{SimDuration, SimTime};

/// The length of a window. Every client with a burst answer returns within it, after at most 25 minutes.
const WINDOW_MINUTES: u64 = 30;
/// The requests that the start of a host is taken to explain: five names, each sent twice.
const REQUESTS_PER_BOOT: u64 = 10;

/// The registrations and refreshes of a period in which a server's queue was never empty.
#[derive(Clone, Default)]
pub(super) struct Load {
    /// The start of the period.
    since: SimTime,
    /// The windows from then on. The last is incomplete.
    windows: Vec<Window>,
}

#[derive(Copy, Clone, Default)]
struct Window {
    /// The number of boots of all hosts before the first request of the window.
    earlier_boots: u64,
    answered: u64,
    /// The part of `answered` that burst handling has answered.
    answered_early: u64,
    /// The requests that were processed after an early answer.
    processed_late: u64,
    dropped: u64,
}

/// The two rates of a load that sustains itself, in requests a minute. It is displayed as a clause.
#[derive(Copy, Clone)]
pub(crate) struct SustainedLoad {
    arriving: u64,
    processed: u64,
}

impl Load {
    /// Counts `seen`, an observation of a server that has been busy `since`. `boots` is the number of boots
    /// of all hosts so far.
    pub(super) fn record(&mut self, seen: &Observation, since: SimTime, boots: u64, now: SimTime) {
        use RequestKind::{Refresh, Registration};
        if self.since != since {
            self.since = since;
            self.windows.clear();
        }
        let index = (now.since(since).0 / SimDuration::from_mins(WINDOW_MINUTES).0) as usize;
        if self.windows.len() <= index {
            self.windows.resize(index + 1, Window { earlier_boots: boots, ..Window::default() });
        }
        let window = &mut self.windows[index];
        match seen {
            Observation::Answered { request: Registration | Refresh, .. } => window.answered += 1,
            Observation::Dropped { request: Registration | Refresh, .. } => window.dropped += 1,
            Observation::BurstAnswered { .. } => window.answered_early += 1,
            Observation::BurstProcessed { .. } => window.processed_late += 1,
            _ => {}
        }
    }

    /// Returns the rates if the load of a server that is still busy `since` sustains itself.
    pub(super) fn sustained(&self, since: SimTime) -> Option<SustainedLoad> {
        // The first window has whatever set the storm off.
        let [_, .., earlier, later, current] = self.windows[..] else { return None };
        let arrived = earlier.arrived() + later.arrived();
        let processed = earlier.processed() + later.processed();
        let put_off = earlier.put_off() + later.put_off();
        let boots = current.earlier_boots - earlier.earlier_boots;

        let are_repetitions = put_off * 4 > arrived && boots * REQUESTS_PER_BOOT < arrived / 2;
        // The margin allows for the waves in which clients return.
        let keeps_queue = arrived * 100 >= processed * 90;
        (self.since == since && are_repetitions && keeps_queue).then_some(SustainedLoad {
            arriving: arrived / (2 * WINDOW_MINUTES),
            processed: processed / (2 * WINDOW_MINUTES),
        })
    }
}

impl Window {
    fn arrived(self) -> u64 {
        self.answered + self.dropped
    }

    fn processed(self) -> u64 {
        (self.answered + self.processed_late).saturating_sub(self.answered_early)
    }

    /// Returns the number of requests after which the client soon returns.
    fn put_off(self) -> u64 {
        self.answered_early + self.dropped
    }
}

impl fmt::Display for SustainedLoad {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the queue has been long for over 90 min, and the run does not show whether that ends; in the \
             last full hour, clients returned with {} requests a minute, and the server processed {} a minute",
            grouped(self.arriving),
            grouped(self.processed)
        )
    }
}
