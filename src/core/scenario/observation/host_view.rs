//! A read-only view of one host at one instant, used to fill state tables.

use super::observations::host_name_at;
use crate::metrics::NameEntries;
use crate::plan::scenario_plan::Plan;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, WallTime};
use winstorm_sim::{Host, HostId, World};

/// A function that adds a host's current entries for one name. It is called after every event in
/// which a service of the host ran, so it should look the name up and not scan whole tables.
///
/// For a host that is off, only [`NameEntries::updates`] is used.
pub type NameReader = Box<dyn Fn(&HostView<'_>, &mut NameEntries)>;

/// A host at one instant, with access to the plan and the world.
#[derive(Copy, Clone)]
pub struct HostView<'a> {
    /// The plan being run.
    pub plan: &'a Plan,
    /// The current state of the world.
    pub world: &'a World,
    /// The host being viewed.
    pub me: HostId,
    /// The current simulation time.
    pub at: SimTime,
}

impl<'a> HostView<'a> {
    /// Returns the run-time state of the host being viewed.
    pub fn host(&self) -> &'a Host {
        self.world.host(self.me)
    }

    /// Returns a display name for the host that has `address`.
    pub fn describe_address(&self, address: Ipv4Addr) -> String {
        host_name_at(self.plan, self.world, address)
    }

    /// Formats `stamp` relative to the host's own clock, as in `in 5min`, `3s ago` or `never`.
    pub fn describe_wall_time(&self, stamp: WallTime) -> String {
        let now = self.host().wall(self.at);
        match stamp.0.checked_sub(now.0) {
            _ if stamp == WallTime::NEVER => "never".into(),
            Some(left) => format!("in {}", SimDuration(left)),
            None => format!("{} ago", SimDuration(now.0 - stamp.0)),
        }
    }

    /// Returns the reading of the host's monotonic clock, in which its services keep their deadlines.
    pub fn monotonic_time(&self) -> SimTime {
        self.host().clock().monotonic(self.at)
    }

    /// Formats a reading of the host's monotonic clock relative to the present one. `SimTime::MAX`
    /// is shown as `never`.
    pub fn describe_time(&self, at: SimTime) -> String {
        if at == SimTime::MAX {
            "never".into()
        } else {
            self.describe_wall_time(self.host().wall(self.host().clock().sim_time(at)))
        }
    }
}
