//! Measures how long each host waits for something after its start.

use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::distribution::{Distribution, WaitEnd};
use winstorm_sim::HostId;

/// Stands for a host that is not waiting. An `Option` would double the size of the list.
const NOT_WAITING: SimTime = SimTime::MAX;

/// The waits that are in progress, at most one for each host, and the lengths of the past ones.
#[derive(Clone)]
pub(super) struct Waits {
    /// The start of each host's wait, by host index.
    since: Vec<SimTime>,
    lengths: Distribution,
    /// The longest wait that has ended.
    longest: Option<HostWait>,
}

/// The wait of one host.
#[derive(Copy, Clone)]
pub(crate) struct HostWait {
    pub host: HostId,
    pub since: SimTime,
    /// `None` if the host is still waiting.
    pub until: Option<SimTime>,
    /// A wait that has not ended counts as cut short.
    pub end: WaitEnd,
}

impl HostWait {
    fn length(self, now: SimTime) -> SimDuration {
        self.until.unwrap_or(now).since(self.since)
    }
}

impl Waits {
    /// Creates the record for `host_count` hosts, none of which is waiting.
    pub(crate) fn new(host_count: usize) -> Waits {
        Waits {
            since: vec![NOT_WAITING; host_count],
            lengths: Distribution::default(),
            longest: None,
        }
    }

    pub(crate) fn begin(&mut self, host: HostId, now: SimTime) {
        self.since[host.index()] = now;
    }

    pub(crate) fn is_waiting(&self, host: HostId) -> bool {
        self.since[host.index()] != NOT_WAITING
    }

    /// Returns the hosts that are waiting.
    pub(crate) fn hosts(&self) -> Vec<HostId> {
        let all = (0..self.since.len() as u32).map(HostId);
        all.filter(|&host| self.is_waiting(host)).collect()
    }

    /// Ends the wait of `host`, if it is waiting, because what it awaited has come.
    pub(crate) fn finish(&mut self, host: HostId, now: SimTime) {
        self.end(host, now, WaitEnd::Fulfilled);
    }

    /// Ends the wait of `host`, if it is waiting, because the host has gone down or the run is over.
    pub(super) fn cut_short(&mut self, host: HostId, now: SimTime) {
        self.end(host, now, WaitEnd::CutShort);
    }

    /// Returns the longest wait that has ended, or that is in progress on a host that `counts`.
    pub(crate) fn longest(
        &self,
        now: SimTime,
        counts: impl Fn(HostId) -> bool,
    ) -> Option<HostWait> {
        let waiting = self.hosts().into_iter().filter(|&host| counts(host));
        let open = waiting.map(|host| HostWait {
            host,
            since: self.since[host.index()],
            until: None,
            end: WaitEnd::CutShort,
        });
        open.chain(self.longest).max_by_key(|wait| wait.length(now))
    }

    /// Returns the lengths of the waits that are no longer in progress.
    pub(super) fn lengths(&self) -> &Distribution {
        &self.lengths
    }

    /// Ends the wait of `host` without recording it, and returns its start.
    pub(crate) fn take(&mut self, host: HostId) -> Option<SimTime> {
        let since = std::mem::replace(&mut self.since[host.index()], NOT_WAITING);
        (since != NOT_WAITING).then_some(since)
    }

    fn end(&mut self, host: HostId, now: SimTime, end: WaitEnd) {
        let Some(since) = self.take(host) else { return };
        self.lengths.record_wait(now.since(since), end);
        if self.longest.is_none_or(|longest| longest.length(now) < now.since(since)) {
            self.longest = Some(HostWait { host, since, until: Some(now), end });
        }
    }
}
