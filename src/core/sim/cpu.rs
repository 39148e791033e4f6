//! A host's processor: service times for each kind of work, and bounded queues.
//!
//! This model is the bottleneck in a registration storm. Name changes (registrations, refreshes,
//! releases) and queries wait in separate queues that are served round-robin, because WINS has
//! query threads in addition to its single name-change thread (Q135922 NoOfWrkThds). Replication
//! shares the processor with both. A request that finds its queue full is dropped silently, as WINS
//! does above 25,000 waiting registrations (Q154410), and the client retries 1.5 s later.

use std::collections::VecDeque;
pub use winstorm_base::CpuWork;
use winstorm_base::SimDuration;

/// Service times and queue limits of a processor.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct CpuConfig {
    /// Processor time of a registration, or of a refresh that changes a record.
    pub registration: SimDuration,
    /// Processor time of any other refresh.
    pub refresh: SimDuration,
    /// Processor time of a release.
    pub release: SimDuration,
    /// Processor time of a query.
    pub query: SimDuration,
    /// Processor time of one replicated record.
    pub replication: SimDuration,
    /// Processor time of a request for another service, which waits in the queue of the queries.
    pub other: SimDuration,
    /// Maximum number of queued name changes; further ones are dropped.
    pub name_changes_max: usize,
    /// Maximum number of queued queries; further ones are dropped.
    pub queries_max: usize,
}

/// A processor that works on one item of type `T` at a time, fed by three bounded queues.
#[derive(Clone, Debug)]
pub struct Cpu<T> {
    config: CpuConfig,
    /// Waiting items, each with its service time.
    queues: [VecDeque<(SimDuration, T)>; 3],
    /// The sum of the service times in each queue.
    backlogs: [SimDuration; 3],
    next_queue: usize,
    busy: Option<T>,
    /// The peak length of each queue, indexed by [`NAME_CHANGES`], [`QUERIES`] and [`REPLICATION`].
    pub peak_lengths: [usize; 3],
}

/// The index in [`Cpu::peak_lengths`] of the queue for name registrations, refreshes and releases.
pub const NAME_CHANGES: usize = 0;
/// The index in [`Cpu::peak_lengths`] of the queue for name queries.
pub const QUERIES: usize = 1;
/// The index in [`Cpu::peak_lengths`] of the queue for replicated records.
pub const REPLICATION: usize = 2;

impl CpuConfig {
    /// Returns the service time of one request or replicated record.
    pub fn cost(&self, work: CpuWork) -> SimDuration {
        match work {
            CpuWork::Registration => self.registration,
            CpuWork::Refresh => self.refresh,
            CpuWork::Release => self.release,
            CpuWork::Query => self.query,
            CpuWork::Replication => self.replication,
            CpuWork::Other => self.other,
        }
    }
}

impl<T> Cpu<T> {
    /// Creates an idle processor with empty queues.
    pub fn new(config: CpuConfig) -> Cpu<T> {
        let (queues, backlogs, peak_lengths) = Default::default();
        Cpu { config, queues, backlogs, next_queue: 0, busy: None, peak_lengths }
    }

    /// Queues `item` for processing. `work` selects the queue and the service time, which is spent
    /// `count` times.
    ///
    /// # Errors
    ///
    /// Returns `item` if its queue is full.
    #[inline]
    pub fn submit(&mut self, work: CpuWork, count: u32, item: T) -> Result<(), T> {
        let config = &self.config;
        let (queue, limit) = match work {
            CpuWork::Registration | CpuWork::Refresh | CpuWork::Release => {
                (NAME_CHANGES, config.name_changes_max)
            }
            CpuWork::Query | CpuWork::Other => (QUERIES, config.queries_max),
            // A server has one pull in progress at a time.
            CpuWork::Replication => (REPLICATION, usize::MAX),
        };
        if self.queues[queue].len() >= limit {
            return Err(item);
        }
        let cost = self.config.cost(work) * u64::from(count);
        self.queues[queue].push_back((cost, item));
        self.backlogs[queue] += cost;
        self.peak_lengths[queue] = self.peak_lengths[queue].max(self.queues[queue].len());
        Ok(())
    }

    /// Starts the next queued item and returns its service time, or `None` if the processor is busy
    /// or all queues are empty.
    #[inline]
    pub fn start(&mut self) -> Option<SimDuration> {
        if self.busy.is_some() {
            return None;
        }
        for turn in 0..self.queues.len() {
            let queue = (self.next_queue + turn) % self.queues.len();
            if let Some((cost, item)) = self.queues[queue].pop_front() {
                self.next_queue = (queue + 1) % self.queues.len();
                self.backlogs[queue] = self.backlogs[queue] - cost;
                self.busy = Some(item);
                return Some(cost);
            }
        }
        None
    }

    /// Completes and returns the item begun by [`Cpu::start`], or `None` if the processor is idle.
    #[inline]
    pub fn finish(&mut self) -> Option<T> {
        self.busy.take()
    }

    /// Returns `true` if an item has been started but not finished.
    pub fn is_busy(&self) -> bool {
        self.busy.is_some()
    }

    /// Returns the number of items waiting in `queue`.
    ///
    /// # Panics
    ///
    /// Panics unless `queue` is [`NAME_CHANGES`], [`QUERIES`] or [`REPLICATION`].
    pub fn waiting(&self, queue: usize) -> usize {
        self.queues[queue].len()
    }

    /// Returns `true` if the queue of name changes would drop another item.
    pub fn is_full_of_name_changes(&self) -> bool {
        self.waiting(NAME_CHANGES) >= self.config.name_changes_max
    }

    /// Returns how long a new item would wait in `queue` if the other queues stayed empty.
    ///
    /// # Panics
    ///
    /// Panics unless `queue` is [`NAME_CHANGES`], [`QUERIES`] or [`REPLICATION`].
    #[inline]
    pub fn backlog(&self, queue: usize) -> SimDuration {
        self.backlogs[queue]
    }

    /// Returns the service time of one query.
    pub(crate) fn query_cost(&self) -> SimDuration {
        self.config.query
    }

    /// Removes and returns every running or queued item that matches the predicate, for example
    /// when a process exits.
    pub fn remove_matching(&mut self, matches: impl Fn(&T) -> bool) -> Vec<T> {
        let mut removed = Vec::from_iter(self.busy.take_if(|item| matches(item)));
        for (queue, backlog) in self.queues.iter_mut().zip(&mut self.backlogs) {
            let (matching, kept) = queue.drain(..).partition(|(_, item)| matches(item));
            *queue = kept;
            for (cost, item) in matching {
                *backlog = *backlog - cost;
                removed.push(item);
            }
        }
        removed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cpu() -> Cpu<u32> {
        Cpu::new(CpuConfig {
            registration: SimDuration::from_millis(40),
            refresh: SimDuration::from_millis(10),
            release: SimDuration::from_millis(20),
            query: SimDuration::from_millis(2),
            replication: SimDuration::from_millis(1),
            other: SimDuration::from_millis(1),
            name_changes_max: 2,
            queries_max: 2,
        })
    }

    #[test]
    fn queues_are_served_in_turn_and_bounded() {
        let mut cpu = cpu();
        assert_eq!(cpu.submit(CpuWork::Registration, 1, 1), Ok(()));
        assert_eq!(cpu.submit(CpuWork::Registration, 1, 2), Ok(()));
        assert_eq!(cpu.submit(CpuWork::Registration, 1, 3), Err(3), "the queue is full");
        assert_eq!(cpu.submit(CpuWork::Query, 1, 4), Ok(()));
        let mut order = Vec::new();
        while let Some(cost) = cpu.start() {
            assert_eq!(cpu.start(), None, "one thing at a time");
            order.push((cpu.finish().unwrap(), cost.0 / 1_000_000));
        }
        assert_eq!(order, [(1, 40), (4, 2), (2, 40)]);
    }

    #[test]
    fn the_backlog_is_the_sum_of_unequal_costs() {
        let mut cpu = cpu();
        cpu.submit(CpuWork::Refresh, 1, 1).unwrap();
        cpu.submit(CpuWork::Registration, 1, 2).unwrap();
        assert_eq!(cpu.backlog(NAME_CHANGES), SimDuration::from_millis(50));
        cpu.start();
        assert_eq!(cpu.backlog(NAME_CHANGES), SimDuration::from_millis(40));
        cpu.remove_matching(|_| true);
        assert_eq!(cpu.backlog(NAME_CHANGES), SimDuration::ZERO);
    }

    #[test]
    fn a_crash_empties_everything() {
        let mut cpu = cpu();
        cpu.submit(CpuWork::Query, 1, 1).unwrap();
        cpu.submit(CpuWork::Release, 1, 2).unwrap();
        cpu.start();
        assert_eq!(cpu.remove_matching(|_| true), [2, 1]);
        assert_eq!(cpu.start(), None);
    }
}
