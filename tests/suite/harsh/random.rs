//! The random choices of one scenario.

use winstorm_base::{RngFactory, RngStream};

pub(crate) struct Random(RngStream);

impl Random {
    pub(crate) fn new(seed: u64, stream: &str) -> Random {
        Random(RngFactory::new(seed).stream(stream))
    }

    /// Returns a number from `low` to `high`, inclusive.
    pub(crate) fn between(&mut self, low: u64, high: u64) -> u64 {
        self.0.between(low, high)
    }

    /// Returns a number from `low` to `high` whose order of magnitude is evenly distributed.
    pub(crate) fn any_magnitude(&mut self, low: u64, high: u64) -> u64 {
        let limit = high >> self.between(0, (high / low.max(1)).max(1).ilog2().into());
        self.between(low.max(limit / 2), limit)
    }

    pub(crate) fn one_in(&mut self, count: u64) -> bool {
        self.0.below(count) == 0
    }

    pub(crate) fn pick<T: Clone>(&mut self, all: &[T]) -> T {
        all[self.0.below(all.len() as u64) as usize].clone()
    }
}
