//! Forking a run: the run is unchanged up to a given time and uses different random numbers
//! afterwards.
//!
//! Random streams are scattered over all state machines and cannot be enumerated, so the streams
//! of a forked run share one switch, which their [`RngFactory`](crate::RngFactory) owns. The streams
//! of an ordinary run have no switch.

use super::time::SimTime;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// A point at which a run switches to different random numbers.
///
/// Up to the time of the fork, the run is identical to an ordinary run with the same seed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Fork {
    /// The time of the fork. Random choices after this time are drawn afresh.
    pub at: SimTime,
    salt: u64,
}

/// The default fork is at the maximum time, so it never takes effect.
impl Default for Fork {
    fn default() -> Fork {
        Fork { at: SimTime::MAX, salt: 0 }
    }
}

impl Fork {
    /// Creates a fork at time `at`. Each value of `n` selects a different sequence of random
    /// numbers for the rest of the run.
    pub fn new(at: SimTime, n: u64) -> Fork {
        Fork { at, salt: mix_bits(n.wrapping_add(1)) }
    }
}

/// A flag that switches all random streams of a run to the alternative number sequence of a fork.
/// All streams of a forked run share one such flag.
#[derive(Debug)]
pub(super) struct ForkSwitch {
    pub(super) fork: Fork,
    /// Whether the random streams currently yield the fork's numbers instead of their ordinary
    /// ones.
    ///
    /// The flag is atomic only so that the streams are `Send`. A run uses them from a single
    /// thread.
    is_active: AtomicBool,
}

/// A guard that switches all random streams of a run to an alternative sequence of numbers.
/// Dropping the guard switches them back.
#[derive(Debug)]
pub struct ForkGuard {
    switch: Arc<ForkSwitch>,
    was_active: bool,
}

impl Drop for ForkGuard {
    fn drop(&mut self) {
        self.switch.is_active.store(self.was_active, Ordering::Relaxed);
    }
}

impl ForkSwitch {
    /// Creates the switch that turns on the alternative random numbers of `fork`. The switch is
    /// initially off.
    pub(super) fn new(fork: Fork) -> Arc<ForkSwitch> {
        Arc::new(ForkSwitch { fork, is_active: false.into() })
    }

    pub(super) fn activate(self: &Arc<Self>) -> ForkGuard {
        ForkGuard { switch: self.clone(), was_active: self.is_active.swap(true, Ordering::Relaxed) }
    }

    /// Returns the random `bits` mixed with the fork's salt if the fork is active, or unchanged
    /// otherwise.
    pub(super) fn apply(&self, bits: u64) -> u64 {
        if self.is_active.load(Ordering::Relaxed) { mix_bits(bits ^ self.fork.salt) } else { bits }
    }
}

/// Applies the SplitMix64 finaliser, a bijection in which every output bit depends on every input
/// bit.
fn mix_bits(bits: u64) -> u64 {
    let bits = (bits ^ bits >> 30).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let bits = (bits ^ bits >> 27).wrapping_mul(0x94D0_49BB_1331_11EB);
    bits ^ bits >> 31
}
