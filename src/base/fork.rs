//! Forking a run: the run is unchanged up to a given time and uses different random numbers
//! afterwards.
//!
//! Random streams are scattered over all state machines and cannot be enumerated, so the fork is
//! stored in a thread-local that every draw consults. The thread-local is set only while a
//! [`ForkGuard`] is alive.

use super::time::SimTime;
use std::cell::Cell;

/// Maximum number of attempts to redraw a pre-drawn time so that it falls after the fork.
const REDRAWS_MAX: usize = 1000;

thread_local! {
    static SALT: Cell<u64> = const { Cell::new(0) };
}

/// The time at which a run diverges from its seed, and the alternative random sequence that it then
/// follows.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Fork {
    /// The time of the fork. Random choices after this time are drawn afresh.
    pub at: SimTime,
    salt: u64,
}

/// The default fork is never reached.
impl Default for Fork {
    fn default() -> Fork {
        Fork { at: SimTime::MAX, salt: 0 }
    }
}

/// A guard that makes every random stream on this thread yield different numbers until it is
/// dropped.
#[derive(Debug)]
pub struct ForkGuard(u64);

impl Drop for ForkGuard {
    fn drop(&mut self) {
        SALT.set(self.0);
    }
}

impl Fork {
    /// Creates the `n`-th alternative continuation from time `at`.
    pub fn new(at: SimTime, n: u64) -> Fork {
        Fork { at, salt: mix_bits(n.wrapping_add(1)) }
    }

    /// Activates the fork on this thread until the guard is dropped. Returns `None` if `now` is
    /// before the fork.
    pub fn activate(self, now: SimTime) -> Option<ForkGuard> {
        (now >= self.at).then(|| ForkGuard(SALT.replace(self.salt)))
    }

    /// Draws a future time in advance, taking the fork into account.
    ///
    /// A time after the fork is redrawn with the fork's random numbers until the result is also
    /// after the fork. If no attempt succeeds, the original time is kept.
    pub fn draw_future_time<S: Clone>(
        self,
        stream: &mut S,
        draw: impl Fn(&mut S) -> SimTime,
    ) -> SimTime {
        let drawn = draw(stream);
        if drawn <= self.at {
            return drawn;
        }
        // Redraw from a clone, so that the original stream advances exactly as it would without the
        // fork.
        let (_fresh, mut stream) = (self.activate(drawn), stream.clone());
        (0..REDRAWS_MAX).map(|_| draw(&mut stream)).find(|&at| at > self.at).unwrap_or(drawn)
    }
}

/// Scrambles `bits` with the salt of this thread's active fork, or returns them unchanged if no
/// fork is active.
#[inline]
pub(super) fn apply_fork(bits: u64) -> u64 {
    match SALT.get() {
        0 => bits,
        salt => mix_bits(bits ^ salt),
    }
}

/// Applies the SplitMix64 finaliser, a bijection in which every output bit depends on every input
/// bit.
fn mix_bits(bits: u64) -> u64 {
    let bits = (bits ^ bits >> 30).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let bits = (bits ^ bits >> 27).wrapping_mul(0x94D0_49BB_1331_11EB);
    bits ^ bits >> 31
}
