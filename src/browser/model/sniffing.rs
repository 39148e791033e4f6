//! Limits how often other hosts' broadcasts wake nmbd.
//!
//! Every broadcast wakes an nmbd that has pending work, so a subnet of them has quadratic cost.
//! However, nmbd's clock counts whole seconds, and after a few loop iterations in one second
//! further ones do nothing. The simulator therefore does not wake it again until the next second.
//! The only information lost is where in that second its wait began.

use crate::wire::datagram;
use winstorm_base::{SimDuration, SimTime};
use winstorm_sim::HostContext;
use winstorm_sim::net::SubnetId;
use winstorm_wire::name_service;

/// The maximum number of wake-ups per second: one to read the clock, one to act on it, and one for
/// the consequences.
const WAKEUPS_PER_SECOND: u8 = 3;
const SECOND: SimDuration = SimDuration::from_secs(1);

/// Tracks whether other hosts' broadcasts wake the browser of an adapter.
#[derive(Default, Debug)]
pub(super) struct Sniffing {
    pub is_wanted: bool,
    /// The end of the second in which the browser was last woken.
    until: SimTime,
    /// The number of wake-ups in the second that ends at `until`.
    wakeups: u8,
}

impl Sniffing {
    /// Returns the time until which wake-ups are suppressed, if they are.
    pub(super) fn suppressed_until(&self) -> Option<SimTime> {
        (self.is_wanted && self.wakeups >= WAKEUPS_PER_SECOND).then_some(self.until)
    }

    /// Advances to the current time, adds `turns` wake-ups, and updates the subscription.
    pub(super) fn count(&mut self, turns: u8, on: SubnetId, cx: &mut HostContext<'_>) {
        let now = cx.time();
        if now >= self.until {
            (self.until, self.wakeups) = (SimTime(now.0 - now.0 % SECOND.0) + SECOND, 0);
        }
        self.wakeups = self.wakeups.saturating_add(turns);
        self.apply(true, on, cx);
    }

    /// Enables sniffing on subnet `on` if it is wanted and not suppressed. If `open` is `false`,
    /// disables it.
    pub(super) fn apply(&self, open: bool, on: SubnetId, cx: &mut HostContext<'_>) {
        for port in [name_service::PORT, datagram::PORT] {
            cx.sniff(on, port, open && self.is_wanted && self.wakeups < WAKEUPS_PER_SECOND);
        }
    }
}
