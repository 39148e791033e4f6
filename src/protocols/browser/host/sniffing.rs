//! Limits how often other hosts' broadcasts wake nmbd.
//!
//! Every broadcast wakes an nmbd that has pending work, so a subnet of them has quadratic cost.
//! However, nmbd's clock counts whole seconds, and after a few loop iterations in one second
//! further ones do nothing. The simulator therefore does not wake it again until the next second.
//! The only information lost is where in that second its wait began.

use crate::machines::wire::datagram;
use winstorm_base::{SimDuration, SimTime};
use winstorm_sim::HostContext;
use winstorm_sim::net::SubnetId;
use winstorm_wire::name_service;

/// The maximum number of times per second that broadcasts from other hosts wake nmbd, Samba's name
/// daemon.
///
/// Each wake-up runs nmbd's main loop once, and three runs are enough. The first reads the clock,
/// the second acts on the new time, and the third handles the consequences.
const WAKEUPS_PER_SECOND: u8 = 3;
const SECOND: SimDuration = SimDuration::from_secs(1);

/// The state that decides whether broadcasts from other hosts wake the browser on one adapter. The
/// number of wake-ups per second is limited.
#[derive(Clone, Default, Debug)]
pub(super) struct Sniffing {
    pub is_wanted: bool,
    /// The end of the second in which the browser was last woken.
    until: SimTime,
    /// The number of times the browser was woken during the one-second window that ends at `until`.
    wakeups: u8,
}

impl Sniffing {
    /// Returns the time until which broadcasts do not wake the browser, because the limit on
    /// wake-ups per second has been reached. Returns `None` if wake-ups are not suppressed.
    pub(super) fn suppressed_until(&self) -> Option<SimTime> {
        (self.is_wanted && self.wakeups >= WAKEUPS_PER_SECOND).then_some(self.until)
    }

    /// Counts `wakeups` wake-ups of the browser against its limit per second. The browser receives
    /// all broadcasts on subnet `on` only while it is below that limit.
    pub(crate) fn count(&mut self, wakeups: u8, on: SubnetId, cx: &mut HostContext<'_>) {
        let now = cx.time();
        if now >= self.until {
            self.until = SimTime(now.0 - now.0 % SECOND.0) + SECOND;
            self.wakeups = 0;
        }
        self.wakeups = self.wakeups.saturating_add(wakeups);
        self.apply(true, on, cx);
    }

    /// Updates whether the host receives all broadcasts to ports 137 and 138 on the subnet `on`.
    ///
    /// The host receives them only if `open` is `true`, the browser wants them, and the limit of
    /// wake-ups per second has not been reached.
    pub(crate) fn apply(&self, open: bool, on: SubnetId, cx: &mut HostContext<'_>) {
        for port in [name_service::PORT, datagram::PORT] {
            cx.sniff(on, port, open && self.is_wanted && self.wakeups < WAKEUPS_PER_SECOND);
        }
    }
}
