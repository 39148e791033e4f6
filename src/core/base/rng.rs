//! Random numbers: one ChaCha stream per path.
//!
//! The generator's key comes from the run's seed, and its stream number from a stable hash of the
//! path (such as `host/wins-2/challenge`). Adding a host, fault or probe therefore leaves all other
//! streams unchanged. Every draw is identified by (path, ordinal). Decisions use integers and
//! ratios, never floats.

use super::digest::hash_path;
use super::fork::{Fork, ForkGuard, ForkSwitch};
use super::time::{SimDuration, SimTime};
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::sync::Arc;

/// The maximum number of attempts that `draw_future_time` makes to draw a replacement time that
/// falls after the run's fork.
const REDRAWS_MAX: usize = 1000;

/// A factory for the random streams of one run. Clones share the run's [`Fork`].
///
/// Every DHCP client and browser holds a factory, so the type is kept to the size of a single
/// pointer.
#[derive(Clone, Debug)]
pub struct RngFactory(Arc<RunRandomness>);

#[derive(Debug)]
struct RunRandomness {
    seed: u64,
    switch: Option<Arc<ForkSwitch>>,
}

/// A probability expressed as a ratio of integers.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Odds {
    /// The number of successes per `denominator` trials.
    pub numerator: u32,
    /// The denominator of the ratio. If it is zero, the probability is zero.
    pub denominator: u32,
}

/// An independent random number generator. Each stream is identified by a path, which is a name
/// such as `host/wins-2/challenge`.
#[derive(Clone, Debug)]
pub struct RngStream {
    path_hash: u64,
    ordinal: u64,
    rng: ChaCha8Rng,
    switch: Option<Arc<ForkSwitch>>,
}

/// A compact form of a rarely used random stream.
///
/// Only the stream's position is stored, which takes 16 bytes. A full generator takes 300.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct SuspendedRngStream {
    path_hash: u64,
    ordinal: u64,
}

impl SuspendedRngStream {
    /// Creates the stream named `path`, positioned at its start.
    pub fn new(path: &str) -> SuspendedRngStream {
        SuspendedRngStream { path_hash: hash_path(path), ordinal: 0 }
    }
}

/// An indexed collection of random streams.
///
/// The first streams are kept as full generators, because resuming a suspended stream costs as much
/// as 30 draws. Any further streams are stored in compact, suspended form.
#[derive(Clone, Debug)]
pub struct RngStreamPool {
    factory: RngFactory,
    active: Vec<RngStream>,
    suspended: Vec<SuspendedRngStream>,
}

impl RngStreamPool {
    /// Maximum number of active streams, chosen to fit in the CPU cache alongside the rest of a
    /// run.
    const ACTIVE_MAX: usize = 256;

    /// Calls `draw` with the stream at index `number`.
    ///
    /// # Panics
    ///
    /// Panics if `number` is out of range.
    #[inline]
    pub fn draw<T>(&mut self, number: usize, draw: impl FnOnce(&mut RngStream) -> T) -> T {
        match number.checked_sub(self.active.len()) {
            None => draw(&mut self.active[number]),
            Some(place) => self.factory.draw(&mut self.suspended[place], draw),
        }
    }

    /// Applies [`RngStream::move_to`] to all streams.
    pub fn move_to(&mut self, factory: &RngFactory) {
        self.factory = factory.clone();
        for stream in &mut self.active {
            stream.move_to(factory);
        }
    }
}

impl RngFactory {
    /// Creates the factory for the run with this seed.
    pub fn new(seed: u64) -> RngFactory {
        RngFactory(Arc::new(RunRandomness { seed, switch: None }))
    }

    /// Creates the factory for a forked run. The run uses the ordinary random numbers of `seed`
    /// until the time of `fork`, and different ones afterwards.
    pub fn with_fork(seed: u64, fork: Fork) -> RngFactory {
        RngFactory(Arc::new(RunRandomness { seed, switch: Some(ForkSwitch::new(fork)) }))
    }

    /// Makes all streams of this factory yield the fork's random numbers until the returned guard
    /// is dropped.
    ///
    /// Returns `None` if the run has no fork or if `now` is before the fork.
    pub fn activate_fork(&self, now: SimTime) -> Option<ForkGuard> {
        self.0.switch.as_ref().filter(|switch| now >= switch.fork.at).map(ForkSwitch::activate)
    }

    /// Returns the number of values that refer to this factory. Its streams are among them only if
    /// it was created by [`RngFactory::with_fork`].
    pub fn handle_count(&self) -> usize {
        Arc::strong_count(&self.0) + self.0.switch.as_ref().map_or(0, Arc::strong_count)
    }

    /// Returns the stream named `path`, positioned at its start.
    pub fn stream(&self, path: &str) -> RngStream {
        self.stream_at(hash_path(path), 0)
    }

    /// Returns a pool with one stream for each of `paths`, indexed in the same order.
    pub fn pool(&self, mut paths: impl Iterator<Item = String>) -> RngStreamPool {
        let first = paths.by_ref().take(RngStreamPool::ACTIVE_MAX);
        let active = first.map(|path| self.stream(&path)).collect();
        let suspended = paths.map(|path| SuspendedRngStream::new(&path)).collect();
        RngStreamPool { factory: self.clone(), active, suspended }
    }

    /// Resumes a suspended stream at its saved position.
    #[inline]
    pub fn resume(&self, suspended: SuspendedRngStream) -> RngStream {
        self.stream_at(suspended.path_hash, suspended.ordinal)
    }

    /// Resumes a suspended stream, calls `draw` with it, and saves its new position.
    pub fn draw<T>(
        &self,
        suspended: &mut SuspendedRngStream,
        draw: impl FnOnce(&mut RngStream) -> T,
    ) -> T {
        let mut stream = self.resume(*suspended);
        let drawn = draw(&mut stream);
        *suspended = stream.suspend();
        drawn
    }

    #[inline]
    fn stream_at(&self, path_hash: u64, ordinal: u64) -> RngStream {
        let mut key = [0u8; 32];
        key[..8].copy_from_slice(&self.0.seed.to_le_bytes());
        key[8..16].copy_from_slice(b"winstorm");
        let mut rng = ChaCha8Rng::from_seed(key);
        rng.set_stream(path_hash);
        // Setting the position generates a block, which a stream that is never used does not need.
        if ordinal > 0 {
            // ChaCha counts 32-bit words, and each draw consumes two.
            rng.set_word_pos(u128::from(ordinal) * 2);
        }
        RngStream { path_hash, ordinal, rng, switch: self.0.switch.clone() }
    }
}

impl Odds {
    /// A probability of zero.
    pub const NEVER: Odds = Odds { numerator: 0, denominator: 1 };

    /// Returns `true` if the fraction `part / all` is at least this ratio.
    pub fn is_reached(self, part: u64, all: u64) -> bool {
        u128::from(part) * u128::from(self.denominator)
            >= u128::from(all) * u128::from(self.numerator)
    }

    /// Returns `true` if the probability is zero.
    pub const fn is_never(self) -> bool {
        self.numerator == 0 || self.denominator == 0
    }
}

impl RngStream {
    /// Returns the next 64 random bits.
    #[inline]
    pub fn next_u64(&mut self) -> u64 {
        self.ordinal += 1;
        let bits = self.rng.next_u64();
        self.switch.as_ref().map_or(bits, |switch| switch.apply(bits))
    }

    /// Calls `draw` to choose the time of a future event, taking the run's [`Fork`] into account.
    ///
    /// An event that lies after the fork must depend on the fork's random numbers. Such a time is
    /// therefore drawn again with those numbers, until the new time also lies after the fork. If no
    /// attempt succeeds, the original time is kept.
    pub fn draw_future_time(&mut self, draw: impl Fn(&mut RngStream) -> SimTime) -> SimTime {
        let drawn = draw(self);
        let Some(switch) = self.switch.as_ref().filter(|switch| drawn > switch.fork.at) else {
            return drawn;
        };
        // Redraw from a clone, so that this stream advances exactly as it would without the fork.
        let _active = switch.activate();
        let mut stream = self.clone();
        (0..REDRAWS_MAX).map(|_| draw(&mut stream)).find(|&at| at > switch.fork.at).unwrap_or(drawn)
    }

    /// Returns a uniformly distributed number less than `bound`, or zero if `bound` is zero.
    pub fn below(&mut self, bound: u64) -> u64 {
        if bound <= 1 {
            return 0;
        }
        // Lemire's method: reject the few values that would favour small results.
        loop {
            let product = u128::from(self.next_u64()) * u128::from(bound);
            // All rejected values are less than `bound`, so the first test nearly always avoids the
            // division.
            if product as u64 >= bound || product as u64 >= bound.wrapping_neg() % bound {
                return (product >> 64) as u64;
            }
        }
    }

    /// Returns a uniformly distributed number in `low..=high`, or `low` if the range is empty.
    pub fn between(&mut self, low: u64, high: u64) -> u64 {
        match high.checked_sub(low) {
            None | Some(0) => low,
            Some(u64::MAX) => self.next_u64(),
            Some(span) => low + self.below(span + 1),
        }
    }

    /// Returns a uniformly distributed duration in `low..=high`, or `low` if the range is empty.
    pub fn duration(&mut self, low: SimDuration, high: SimDuration) -> SimDuration {
        SimDuration(self.between(low.0, high.0))
    }

    /// Returns `true` with probability `odds`. Zero odds consume no random numbers.
    #[inline]
    pub fn bernoulli(&mut self, odds: Odds) -> bool {
        !odds.is_never() && self.below(u64::from(odds.denominator)) < u64::from(odds.numerator)
    }

    /// Returns an exponentially distributed duration with the given mean.
    ///
    /// Uses only integer arithmetic, so that results are identical on every platform:
    /// `-ln(u) = (z + 1 - log2 m) ln 2` for `u = m 2^-(z+1)` with `1 <= m < 2`, where `log2 m` is
    /// computed by repeated squaring.
    pub fn exponential(&mut self, mean: SimDuration) -> SimDuration {
        let bits = self.next_u64() | 1;
        let zeros = bits.leading_zeros();
        let mut mantissa = (bits << zeros) >> 32; // m in 1.31 fixed point
        let mut log2: u64 = 0; // 32 fractional bits
        for _ in 0..32 {
            let square = mantissa * mantissa;
            let bit = square >> 63;
            mantissa = std::hint::select_unpredictable(bit == 1, square >> 32, square >> 31);
            log2 = log2 << 1 | bit;
        }
        let minus_log2 = ((u64::from(zeros) + 1) << 32) - log2;
        const LN2: u128 = 2_977_044_472; // ln 2 in 0.32 fixed point
        // The product can exceed 128 bits, but only if the result exceeds 64.
        let product = (u128::from(mean.0) * u128::from(minus_log2)).saturating_mul(LN2);
        SimDuration((product >> 64) as u64)
    }

    /// Shuffles `slice` with the Fisher-Yates algorithm.
    pub fn shuffle<T>(&mut self, slice: &mut [T]) {
        for i in (1..slice.len()).rev() {
            slice.swap(i, self.below(i as u64 + 1) as usize);
        }
    }

    /// Returns the stream's position in compact form. [`RngFactory::resume`] continues with the next
    /// draw.
    pub fn suspend(&self) -> SuspendedRngStream {
        SuspendedRngStream { path_hash: self.path_hash, ordinal: self.ordinal }
    }

    /// Returns the position of the next draw as (hash of the path, number of previous draws).
    #[cfg(test)]
    pub(crate) fn position(&self) -> (u64, u64) {
        (self.path_hash, self.ordinal)
    }

    /// Makes the stream follow the fork of `factory`, which must have the same seed.
    pub fn move_to(&mut self, factory: &RngFactory) {
        self.switch.clone_from(&factory.0.switch);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn test_vectors_are_pinned() {
        let mut stream = RngFactory::new(1).stream("host/wins-2/challenge");
        let drawn: Vec<u64> = (0..4).map(|_| stream.next_u64()).collect();
        assert_eq!(drawn, PINNED, "streams changed: every published seed would tell another story");
        assert_eq!(stream.position(), (hash_path("host/wins-2/challenge"), 4));
    }

    const PINNED: [u64; 4] =
        [16957829637174346951, 15000860699629976052, 11373318037033522206, 276350540838031745];

    #[test]
    fn seeds_and_paths_are_independent() {
        let first = |seed, path: &str| RngFactory::new(seed).stream(path).next_u64();
        assert_ne!(first(1, "a"), first(2, "a"));
        assert_ne!(first(1, "a"), first(1, "b"));
        assert_eq!(first(7, "a"), first(7, "a"));
    }

    #[test]
    fn a_suspended_stream_resumes_where_it_stopped() {
        let streams = RngFactory::new(9);
        let mut whole = streams.stream("x");
        let mut suspended = SuspendedRngStream::new("x");
        for _ in 0..40 {
            let mut resumed = streams.resume(suspended);
            assert_eq!(resumed.next_u64(), whole.next_u64());
            suspended = resumed.suspend();
        }
    }

    #[test]
    fn a_fork_changes_only_the_streams_of_its_own_factory() {
        let forked = RngFactory::with_fork(1, Fork::new(SimTime(5), 0));
        let mut streams =
            [&forked, &RngFactory::new(1)].map(|factory| factory.stream("host/wins-2/challenge"));
        let mut draw = || streams.each_mut().map(RngStream::next_u64);
        assert!(forked.activate_fork(SimTime(4)).is_none());
        assert_eq!(draw(), [PINNED[0]; 2]);
        let active = forked.activate_fork(SimTime(5));
        assert_eq!(draw().map(|bits| bits == PINNED[1]), [false, true]);
        drop(active);
        assert_eq!(draw(), [PINNED[2]; 2]);
    }

    #[test]
    fn draws_stay_in_their_bounds() {
        let mut s = RngFactory::new(3).stream("bounds");
        for _ in 0..1000 {
            assert!(s.below(7) < 7);
            assert!((5..=9).contains(&s.between(5, 9)));
            assert!(!s.bernoulli(Odds::NEVER));
            assert!(s.bernoulli(Odds { numerator: 1, denominator: 1 }));
        }
        assert_eq!(s.below(0), 0);
    }

    #[test]
    fn exponential_has_its_mean() {
        let mut s = RngFactory::new(4).stream("exponential");
        let mean = SimDuration::from_secs(1);
        let sum: u64 = (0..20_000).map(|_| s.exponential(mean).0 / 20_000).sum();
        assert!((970_000_000..1_030_000_000).contains(&sum), "mean of 20,000 draws was {sum} ns");
    }

    #[test]
    fn an_exponential_draw_saturates() {
        let mut stream = RngFactory::new(1).stream("x");
        let draws = Vec::from_iter((0..100).map(|_| stream.exponential(SimDuration::MAX)));
        assert!(draws.contains(&SimDuration::MAX));
    }
}
