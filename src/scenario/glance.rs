//! A look at one host at one moment, for those who put its state into tables.

use super::plan::Plan;
use super::types::HostRef;
use super::witness::machine_at;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, WallTime};
use winstorm_sim::{Host, World};

/// A host in its world.
#[derive(Copy, Clone)]
pub struct Glance<'a> {
    /// The plan.
    pub plan: &'a Plan,
    /// The world.
    pub world: &'a World,
    /// Which host.
    pub me: HostRef,
    /// When.
    pub at: SimTime,
}

impl<'a> Glance<'a> {
    /// The host.
    pub fn host(&self) -> &'a Host {
        self.world.host(self.me.id())
    }

    /// Who has an address.
    pub fn who(&self, address: Ipv4Addr) -> String {
        machine_at(self.plan, self.world, address)
    }

    /// `in 5min`, `3s ago` or `never`, by the host's own clock.
    pub fn when(&self, stamp: WallTime) -> String {
        let now = self.host().wall(self.at);
        match stamp.0.checked_sub(now.0) {
            _ if stamp == WallTime::NEVER => "never".into(),
            Some(left) => format!("in {}", SimDuration(left)),
            None => format!("{} ago", SimDuration(now.0 - stamp.0)),
        }
    }

    /// The same of a moment of the run.
    pub fn when_at(&self, at: SimTime) -> String {
        self.when(if at == SimTime::MAX { WallTime::NEVER } else { self.host().wall(at) })
    }
}
