//! A host's processor: service times per kind of work, and bounded queues.
//!
//! This is what makes a registration storm hurt. Name changes (registrations, refreshes, releases) and
//! queries wait in queues of their own and are served in turn, because WINS has query threads beside its
//! one name-change thread (Q135922 NoOfWrkThds); replication shares the processor with both. What finds
//! its queue full is dropped silently, as WINS does above 25,000 waiting registrations (Q154410), and the
//! client's retry comes 1.5 s later.

use std::collections::VecDeque;
pub use winstorm_base::CpuWork;
use winstorm_base::SimDuration;

/// Service times and limits.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct CpuConfig {
    /// Processor time of a registration or refresh.
    pub registration: SimDuration,
    /// Processor time of a release.
    pub release: SimDuration,
    /// Processor time of a query.
    pub query: SimDuration,
    /// Processor time of one replicated record.
    pub replication: SimDuration,
    /// Most name changes waiting; the next is dropped.
    pub name_changes_max: usize,
    /// Most queries waiting; the next is dropped.
    pub queries_max: usize,
}

/// The processor and its queues. `T` is whatever waits.
#[derive(Clone, Debug)]
pub struct Cpu<T> {
    config: CpuConfig,
    /// With what each will cost.
    queues: [VecDeque<(SimDuration, T)>; 3],
    next_queue: usize,
    busy: Option<T>,
    /// The longest each queue has been.
    pub longest: [usize; 3],
}

/// Queue of name changes in [`Cpu::longest`].
pub const NAME_CHANGES: usize = 0;
/// Queue of queries in [`Cpu::longest`].
pub const QUERIES: usize = 1;
/// Queue of replication segments in [`Cpu::longest`].
pub const REPLICATION: usize = 2;

/// Replication segments are limited by TCP's window, so this bound is never met by a sane peer.
const REPLICATION_MAX: usize = 65_536;

/// Bytes of a unique record in a replication message (MS-WINSRA 2.2.10).
const RECORD_BYTES: u64 = 48;

impl CpuConfig {
    /// The cost of one piece of work; `bytes` matters for replication, record by record.
    pub fn cost(&self, work: CpuWork, bytes: usize) -> SimDuration {
        match work {
            CpuWork::Registration => self.registration,
            CpuWork::Release => self.release,
            CpuWork::Query => self.query,
            CpuWork::Replication => self.replication * (bytes as u64).div_ceil(RECORD_BYTES),
        }
    }
}

impl<T> Cpu<T> {
    /// An idle processor.
    pub fn new(config: CpuConfig) -> Cpu<T> {
        Cpu { config, queues: Default::default(), next_queue: 0, busy: None, longest: [0; 3] }
    }

    /// Hands work on `bytes` bytes in. Gives it back if its queue is full.
    #[inline]
    pub fn submit(&mut self, work: CpuWork, bytes: usize, item: T) -> Result<(), T> {
        let (queue, limit) = match work {
            CpuWork::Registration | CpuWork::Release => {
                (NAME_CHANGES, self.config.name_changes_max)
            }
            CpuWork::Query => (QUERIES, self.config.queries_max),
            CpuWork::Replication => (REPLICATION, REPLICATION_MAX),
        };
        if self.queues[queue].len() >= limit {
            return Err(item);
        }
        self.queues[queue].push_back((self.config.cost(work, bytes), item));
        self.longest[queue] = self.longest[queue].max(self.queues[queue].len());
        Ok(())
    }

    /// If idle and something waits: starts it and tells how long it will take.
    #[inline]
    pub fn start(&mut self) -> Option<SimDuration> {
        if self.busy.is_some() {
            return None;
        }
        for turn in 0..self.queues.len() {
            let queue = (self.next_queue + turn) % self.queues.len();
            if let Some((cost, item)) = self.queues[queue].pop_front() {
                self.next_queue = (queue + 1) % self.queues.len();
                self.busy = Some(item);
                return Some(cost);
            }
        }
        None
    }

    /// The work begun by `start` is done: here it is.
    #[inline]
    pub fn finish(&mut self) -> Option<T> {
        self.busy.take()
    }

    /// Whether work is in hand.
    pub fn is_busy(&self) -> bool {
        self.busy.is_some()
    }

    /// How many items wait in a queue.
    pub fn waiting(&self, queue: usize) -> usize {
        self.queues[queue].len()
    }

    /// Takes out what runs or waits and `falls`, as the end of a process does.
    pub fn take_out(&mut self, falls: impl Fn(&T) -> bool) -> Vec<T> {
        let mut fallen = Vec::from_iter(self.busy.take_if(|item| falls(item)));
        for queue in &mut self.queues {
            let (gone, kept) = queue.drain(..).partition(|(_, item)| falls(item));
            *queue = kept;
            fallen.extend(gone.into_iter().map(|(_, item)| item));
        }
        fallen
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cpu() -> Cpu<u32> {
        Cpu::new(CpuConfig {
            registration: SimDuration::from_millis(40),
            release: SimDuration::from_millis(20),
            query: SimDuration::from_millis(2),
            replication: SimDuration::from_millis(1),
            name_changes_max: 2,
            queries_max: 2,
        })
    }

    #[test]
    fn queues_are_served_in_turn_and_bounded() {
        let mut cpu = cpu();
        assert_eq!(cpu.submit(CpuWork::Registration, 68, 1), Ok(()));
        assert_eq!(cpu.submit(CpuWork::Registration, 68, 2), Ok(()));
        assert_eq!(
            cpu.submit(CpuWork::Registration, 68, 3),
            Err(3),
            "the third finds the queue full"
        );
        assert_eq!(cpu.submit(CpuWork::Query, 68, 4), Ok(()));
        let mut order = Vec::new();
        while let Some(cost) = cpu.start() {
            assert_eq!(cpu.start(), None, "one thing at a time");
            order.push((cpu.finish().unwrap(), cost.0 / 1_000_000));
        }
        assert_eq!(order, [(1, 40), (4, 2), (2, 40),]);
    }

    #[test]
    fn a_crash_empties_everything() {
        let mut cpu = cpu();
        cpu.submit(CpuWork::Query, 68, 1).unwrap();
        cpu.submit(CpuWork::Release, 68, 2).unwrap();
        cpu.start();
        assert_eq!(cpu.take_out(|_| true), [2, 1]);
        assert_eq!(cpu.start(), None);
    }
}
