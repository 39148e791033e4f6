//! Records when the queues of a WINS server were long.

use std::ops::RangeInclusive;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::Recording;
use winstorm_sim::HostId;
use winstorm_sim::cpu::{NAME_CHANGES, QUERIES};

/// The shortest wait that is recorded. Clients wait longer than this for each try.
const WAIT_MIN: SimDuration = SimDuration::from_millis(100);
/// The time within which only the longest queue is kept.
const RESOLUTION: SimDuration = SimDuration::from_secs(1);

/// A queue in front of a server's processor.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(crate) enum Queue {
    /// The queue of name changes, while the server works on registrations and refreshes.
    NameChanges,
    /// The same queue, while the server works on releases.
    Releases,
    Queries,
}

impl Queue {
    /// Returns what mainly waits in the queue, as a plural noun.
    pub(crate) fn requests(self) -> &'static str {
        match self {
            Queue::NameChanges => "registrations",
            Queue::Releases => "releases",
            Queue::Queries => "queries",
        }
    }
}

/// The times at which requests had to wait in the queues of one server, in order.
#[derive(Clone, Default)]
pub(crate) struct Backlogs {
    name_changes: Vec<Backlog>,
    releases: Vec<Backlog>,
    queries: Vec<Backlog>,
}

/// The requests that were waiting in a queue at one time.
#[derive(Copy, Clone)]
pub(crate) struct Backlog {
    pub(crate) at: SimTime,
    pub(crate) length: u64,
    /// The time for which a new request has to wait, if the other queues are empty.
    pub(crate) wait: SimDuration,
    /// The processor time of one request, or `None` if the requests are of several kinds.
    pub(crate) each: Option<SimDuration>,
}

impl Backlogs {
    /// Records the length of `queue` on `host`, which has just answered a request from it.
    pub(crate) fn sample(&mut self, queue: Queue, host: HostId, run: &Recording<'_>) {
        let Some(hardware) = run.world.host(host).hardware() else { return };
        let cpu = &run.plan.group_of(host).cpu;
        let (samples, index, each) = match queue {
            Queue::NameChanges => (&mut self.name_changes, NAME_CHANGES, cpu.registration),
            Queue::Releases => (&mut self.releases, NAME_CHANGES, cpu.release),
            Queue::Queries => (&mut self.queries, QUERIES, cpu.query),
        };
        let wait = hardware.cpu().backlog(index);
        if wait < WAIT_MIN {
            return;
        }
        let length = hardware.cpu().waiting(index) as u64;
        let each = (each * length == wait).then_some(each);
        let backlog = Backlog { at: run.now, length, wait, each };
        match samples.last_mut() {
            Some(last) if run.now.since(last.at) < RESOLUTION => {
                if wait > last.wait {
                    *last = Backlog { at: last.at, ..backlog };
                }
            }
            _ => samples.push(backlog),
        }
    }

    /// Returns the longest backlog of `queue` in `period`.
    pub(crate) fn longest(&self, queue: Queue, period: RangeInclusive<SimTime>) -> Option<Backlog> {
        let samples = match queue {
            Queue::NameChanges => &self.name_changes,
            Queue::Releases => &self.releases,
            Queue::Queries => &self.queries,
        };
        let first = samples.partition_point(|sample| sample.at + RESOLUTION < *period.start());
        let in_period = samples[first..].iter().take_while(|sample| sample.at <= *period.end());
        in_period.max_by_key(|sample| sample.wait).copied()
    }
}
