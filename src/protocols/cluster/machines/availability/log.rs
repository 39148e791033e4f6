//! The transaction log of one replica: a position, and the primaries that wrote the way to it.

use crate::machines::wire::{Fork, LogPosition};

/// The log of one replica, all of which is on its disk.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Log {
    /// The forks in order. A secondary that is catching up also lists those that it has yet to reach.
    pub forks: Vec<Fork>,
    pub end: LogPosition,
}

impl Log {
    /// Begins `fork` at the end of the log.
    pub(super) fn branch(&mut self, fork: Fork) {
        assert_eq!(fork.start, self.end);
        self.forks.retain(|own| own.start <= self.end);
        self.forks.push(fork);
    }

    /// Returns the position up to which this log equals one that has `forks`.
    pub(crate) fn shared_with(&self, forks: &[Fork]) -> LogPosition {
        for (own_index, fork) in self.forks.iter().enumerate().rev() {
            if let Some(other_index) = forks.iter().rposition(|other| other == fork) {
                let next =
                    self.forks.get(own_index + 1).into_iter().chain(forks.get(other_index + 1));
                return next.map(|fork| fork.start).fold(self.end, LogPosition::min);
            }
        }
        LogPosition::ZERO
    }

    /// Returns the position up to which this log has the writes of `fork`, or `None` if it does not descend
    /// from that fork.
    pub(crate) fn end_of(&self, fork: Fork) -> Option<LogPosition> {
        let next = self.forks.binary_search(&fork).ok()? + 1;
        Some(self.forks.get(next).map_or(self.end, |next| next.start.min(self.end)))
    }

    /// Discards whatever a primary with `forks` lacks, so that its log can be appended.
    pub(super) fn follow(&mut self, forks: Vec<Fork>) {
        *self = Log { end: self.shared_with(&forks), forks };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::wire::NodeId;
    use winstorm_base::{SimDuration, SimTime};

    fn fork(node: u8, start: u64) -> Fork {
        Fork { created: SimTime::ZERO, node: NodeId(node), start: SimDuration(start) }
    }

    #[test]
    fn two_logs_share_what_was_written_before_either_branched_off() {
        let log = Log { forks: vec![fork(1, 0), fork(2, 50)], end: SimDuration(80) };
        let shared = |forks: &[Fork]| log.shared_with(forks).0;
        assert_eq!(shared(&log.forks), 80);
        assert_eq!(shared(&[fork(1, 0), fork(2, 50), fork(3, 70)]), 70);
        assert_eq!(shared(&[fork(1, 0), fork(3, 30)]), 30);
        assert_eq!(shared(&[fork(1, 0), fork(3, 60)]), 50);
        assert_eq!(shared(&[fork(3, 0)]), 0);
    }

    #[test]
    fn a_replica_that_is_behind_branches_off_the_fork_that_it_has_reached() {
        let mut log = Log { forks: vec![fork(1, 0), fork(2, 50)], end: SimDuration(20) };
        log.branch(fork(3, 20));
        assert_eq!(log.forks, [fork(1, 0), fork(3, 20)]);
    }
}
