//! Fresh chance from a moment on: a run is what it was until then, and another one afterwards.
//!
//! Streams lie in every machine and cannot be collected, so the fork is a property of the thread that runs,
//! which each draw looks at. It is set only while a [`FreshChance`] lives.

use super::time::SimTime;
use std::cell::Cell;

/// A time that was drawn ahead is drawn anew so often at most, until it lies behind the fork.
const REDRAWS_MAX: usize = 1000;

thread_local! {
    static SALT: Cell<u64> = const { Cell::new(0) };
}

/// Where a run leaves the way of its seed, and for which other.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Fork {
    /// What happens after this moment is drawn anew.
    pub at: SimTime,
    salt: u64,
}

/// Nowhere.
impl Default for Fork {
    fn default() -> Fork {
        Fork { at: SimTime::MAX, salt: 0 }
    }
}

/// While it lives, every stream of this thread gives other numbers.
#[derive(Debug)]
pub struct FreshChance(u64);

impl Drop for FreshChance {
    fn drop(&mut self) {
        SALT.set(self.0);
    }
}

impl Fork {
    /// The `n`-th way on from a moment.
    pub fn new(at: SimTime, n: u64) -> Fork {
        Fork { at, salt: mixed(n.wrapping_add(1)) }
    }

    /// Takes the other way, if it has begun at `now`.
    pub fn take(self, now: SimTime) -> Option<FreshChance> {
        (now >= self.at).then(|| FreshChance(SALT.replace(self.salt)))
    }

    /// Draws a time ahead. One that has not come at the fork is drawn anew, among those that have not.
    pub fn ahead<S: Clone>(self, stream: &mut S, draw: impl Fn(&mut S) -> SimTime) -> SimTime {
        let drawn = draw(stream);
        if drawn <= self.at {
            return drawn;
        }
        let (_fresh, mut stream) = (self.take(drawn), stream.clone());
        (0..REDRAWS_MAX).map(|_| draw(&mut stream)).find(|&at| at > self.at).unwrap_or(drawn)
    }
}

/// Random bits as they are on the way that this thread takes.
#[inline]
pub(super) fn forked(bits: u64) -> u64 {
    match SALT.get() {
        0 => bits,
        salt => mixed(bits ^ salt),
    }
}

/// The finaliser of SplitMix64: one to one, and every bit depends on every other.
fn mixed(bits: u64) -> u64 {
    let bits = (bits ^ bits >> 30).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let bits = (bits ^ bits >> 27).wrapping_mul(0x94D0_49BB_1331_11EB);
    bits ^ bits >> 31
}
