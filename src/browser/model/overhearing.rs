//! An nmbd that has something to do is woken by every broadcast, and a subnet full of them would cost the
//! square of their number. But its clock has whole seconds: after a few turns in one second further ones find
//! nothing to do. So it is left alone until the next. What is lost is where in that second its wait began.

use crate::wire::datagram;
use winstorm_base::{SimDuration, SimTime};
use winstorm_sim::Desk;
use winstorm_sim::net::SubnetId;
use winstorm_wire::name_service;

/// One turn reads the clock, one acts on it, one on what that has set off.
const TURNS_A_SECOND: u8 = 3;
const SECOND: SimDuration = SimDuration::from_secs(1);

/// Whether other hosts' broadcasts wake the browser of an adapter.
#[derive(Default, Debug)]
pub(super) struct Overhearing {
    pub is_wanted: bool,
    /// When the second ends in which it was last woken, and how often that was.
    until: SimTime,
    turns: u8,
}

impl Overhearing {
    /// Until when it is left alone, if it is.
    pub(super) fn rests_until(&self) -> Option<SimTime> {
        (self.is_wanted && self.turns >= TURNS_A_SECOND).then_some(self.until)
    }

    /// Time has passed, and it has been woken so many times more.
    pub(super) fn count(&mut self, turns: u8, on: SubnetId, desk: &mut Desk<'_>) {
        let now = desk.time();
        if now >= self.until {
            (self.until, self.turns) = (SimTime(now.0 - now.0 % SECOND.0) + SECOND, 0);
        }
        self.turns = self.turns.saturating_add(turns);
        self.apply(true, on, desk);
    }

    /// Makes the host overhear a subnet as far as that is due, or not at all.
    pub(super) fn apply(&self, open: bool, on: SubnetId, desk: &mut Desk<'_>) {
        for port in [name_service::PORT, datagram::PORT] {
            desk.overhear(on, port, open && self.is_wanted && self.turns < TURNS_A_SECOND);
        }
    }
}
