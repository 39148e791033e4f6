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

/// The maximum number of times per second that other hosts' broadcasts wake nmbd. Three iterations
/// of its main loop suffice: the first reads the clock, the second acts on the new time, and the
/// third handles the consequences.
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

    /// Adds `turns` to the number of wake-ups in the current second, restarting the count if a new
    /// second has begun. Then enables or disables the delivery of broadcasts on subnet `on`
    /// according to the new count.
    pub(super) fn count(&mut self, turns: u8, on: SubnetId, cx: &mut HostContext<'_>) {
        let now = cx.time();
        if now >= self.until {
            (self.until, self.wakeups) = (SimTime(now.0 - now.0 % SECOND.0) + SECOND, 0);
        }
        self.wakeups = self.wakeups.saturating_add(turns);
        self.apply(true, on, cx);
    }

    /// Enables or disables the delivery of all broadcasts to ports 137 and 138 on subnet `on`.
    /// Delivery is enabled only if `open` is `true`, the browser has asked for it, and the limit of
    /// wake-ups per second has not been reached.
    pub(super) fn apply(&self, open: bool, on: SubnetId, cx: &mut HostContext<'_>) {
        for port in [name_service::PORT, datagram::PORT] {
            cx.sniff(on, port, open && self.is_wanted && self.wakeups < WAKEUPS_PER_SECOND);
        }
    }
}
