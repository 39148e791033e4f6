//! Records when the queues of a WINS server were long, and explains the answers that they delayed.

use super::case::{Case, Reason, clock, reason};
use crate::wins::model::plan::WinsPlanExt;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use winstorm_base::figures::grouped;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::Recording;
use winstorm_scenario::metrics::CauseKind::Setting;
use winstorm_sim::HostId;
use winstorm_sim::cpu::{NAME_CHANGES, QUERIES};

/// The shortest wait that is recorded. Clients wait longer than this for each try.
const WAIT_MIN: SimDuration = SimDuration::from_millis(100);
/// The time within which only the longest queue is kept.
const RESOLUTION: SimDuration = SimDuration::from_secs(1);

/// A queue in front of a server's processor.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Queue {
    /// Registrations, refreshes and releases.
    NameChanges,
    Queries,
}

/// The times at which requests had to wait in the queues of one server, in order.
#[derive(Clone, Default)]
pub(super) struct Backlogs {
    name_changes: Vec<Backlog>,
    queries: Vec<Backlog>,
}

/// The requests that were waiting in a queue at one time.
#[derive(Copy, Clone)]
struct Backlog {
    at: SimTime,
    length: u64,
    /// The processor time of one request.
    each: SimDuration,
}

impl Backlog {
    /// Returns the time for which a new request has to wait, if the other queues are empty.
    fn wait(self) -> SimDuration {
        self.each * self.length
    }
}

impl Backlogs {
    /// Records the length of `queue` on `host`, which has just answered a request from it.
    pub(super) fn sample(&mut self, queue: Queue, host: HostId, run: &Recording<'_>) {
        let Some(hardware) = run.world.host(host).hardware() else { return };
        let cpu = &run.plan.group_of(host).cpu;
        let (samples, index, each) = match queue {
            Queue::NameChanges => (&mut self.name_changes, NAME_CHANGES, cpu.registration),
            Queue::Queries => (&mut self.queries, QUERIES, cpu.query),
        };
        let backlog = Backlog { at: run.now, length: hardware.cpu().waiting(index) as u64, each };
        if backlog.wait() < WAIT_MIN {
            return;
        }
        match samples.last_mut() {
            Some(last) if run.now.since(last.at) < RESOLUTION => {
                last.length = last.length.max(backlog.length);
            }
            _ => samples.push(backlog),
        }
    }

    /// Returns the longest backlog of `queue` in `period`.
    fn longest(&self, queue: Queue, period: RangeInclusive<SimTime>) -> Option<Backlog> {
        let samples = match queue {
            Queue::NameChanges => &self.name_changes,
            Queue::Queries => &self.queries,
        };
        let first = samples.partition_point(|sample| sample.at + RESOLUTION < *period.start());
        let in_period = samples[first..].iter().take_while(|sample| sample.at <= *period.end());
        in_period.max_by_key(|sample| sample.length).copied()
    }
}

impl Case<'_, '_> {
    /// Returns the cause if, at some time in `period`, `queue` of the server at `address` delayed
    /// requests by more than the `timeout` of `client`. `consequence` is a sentence.
    pub(super) fn long_queue(
        &self,
        client: HostId,
        address: Ipv4Addr,
        queue: Queue,
        period: RangeInclusive<SimTime>,
        timeout: SimDuration,
        consequence: &str,
    ) -> Option<Reason> {
        let server = self.server_at(address)?;
        let backlog = self.past(server)?.backlogs.longest(queue, period)?;
        if backlog.wait() <= timeout {
            return None;
        }
        let (key, requests) = match queue {
            Queue::NameChanges => ("cpu.registration", "registrations"),
            Queue::Queries => ("cpu.query", "queries"),
        };
        let summary = format!(
            "The queue of {} held {} {requests} at {}. At {} each, that delays an answer by {}, \
             beyond the timeout of {} ({timeout}). {consequence}",
            self.plan.server_name(server),
            grouped(backlog.length),
            clock(backlog.at),
            backlog.each,
            backlog.wait(),
            self.inquiry.name(client),
        );
        let setting =
            self.setting(self.host_path(self.node(server), key), Some(&backlog.each), None);
        let faster = [backlog.each / 10, backlog.each / 100].map(SimDuration::to_exact_string);
        Some(reason(server, Setting, "wins.queue-delay", summary).fix(setting, faster))
    }
}
