//! The hosts that an action targets: a whole set, a random sample, or the current owner of
//! something.

use super::types::HostRef;
use std::sync::Arc;
use winstorm_base::Stream;
use winstorm_sim::{Host, World};

/// Help text for a key that takes cluster nodes, by name or by their current role.
pub const NODES: &str =
    "Which nodes: names, quorum-owner, owner-of GROUP, both-nodes, all but owner-of GROUP.";

/// Help text for a key that takes cluster nodes in a condition. No node is evaluated between a
/// failover and the group's return.
pub const JUDGED_NODES: &str = "Which nodes: names, quorum-owner, owner-of GROUP (while the group is online there), \
     both-nodes, all but owner-of GROUP.";

/// How hosts are selected from a set.
#[derive(Clone, PartialEq)]
pub enum Choose {
    /// All hosts.
    All,
    /// A single host, chosen at random.
    One,
    /// Half of the hosts (rounded up), chosen at random.
    Half,
    /// The given number of hosts, chosen at random, or all if there are fewer.
    Count(u32),
    /// The hosts that satisfy a predicate at the time of the action.
    Whoever(Arc<Whoever>),
}

/// Hosts identified by their current role, such as the owner of a group.
pub struct Whoever {
    /// The description of the role, as shown to users.
    pub says: String,
    /// Returns whether a host currently has the role.
    pub is_meant: Box<dyn Fn(HostRef, &World) -> bool + Send + Sync>,
    /// Returns whether any host currently has the role, which is `false` during a handover. Used to
    /// evaluate conditions.
    pub is_settled: Box<dyn Fn(&World) -> bool + Send + Sync>,
}

/// Targets over the same hosts are equal if their descriptions are.
impl PartialEq for Whoever {
    fn eq(&self, other: &Whoever) -> bool {
        self.says == other.says
    }
}

/// The hosts that an action applies to, selected anew at each occurrence.
#[derive(Clone)]
pub struct HostTarget {
    /// The candidate hosts.
    pub hosts: Vec<HostRef>,
    /// How to select from the candidates.
    pub choose: Choose,
}

impl HostTarget {
    /// Draws the hosts that do not depend on the state of the world. Returns none for a dynamic
    /// target.
    pub fn draw(&self, stream: &mut Stream) -> Vec<HostRef> {
        let count = match self.choose {
            Choose::All => return self.hosts.clone(),
            Choose::One => 1,
            Choose::Half => self.hosts.len().div_ceil(2),
            Choose::Count(n) => self.hosts.len().min(n as usize),
            // No host has a role yet.
            Choose::Whoever(_) => 0,
        };
        let mut hosts = self.hosts.clone();
        stream.shuffle(&mut hosts);
        hosts.truncate(count);
        hosts.sort();
        hosts
    }

    /// Returns the hosts currently targeted, given the hosts `drawn` earlier.
    pub fn now(&self, drawn: &[HostRef], world: &World) -> Vec<HostRef> {
        match &self.choose {
            Choose::All => self.hosts.clone(),
            Choose::One | Choose::Half | Choose::Count(_) => drawn.to_vec(),
            Choose::Whoever(who) => {
                self.hosts.iter().copied().filter(|&host| (who.is_meant)(host, world)).collect()
            }
        }
    }

    /// Returns whether at least one host is targeted and `holds` is true for each, or `None` while
    /// the role is changing hands.
    ///
    /// The owner of a group is the node that has it online. There is no owner during a failover,
    /// and a node that has taken the group but not yet restored its keys is not evaluated.
    pub fn each_now(&self, world: &World, holds: impl Fn(&Host) -> bool) -> Option<bool> {
        let is_there = !matches!(&self.choose, Choose::Whoever(who) if !(who.is_settled)(world));
        let hosts = self.now(&self.hosts, world);
        let holds = || !hosts.is_empty() && hosts.iter().all(|host| holds(world.host(host.id())));
        is_there.then(holds)
    }
}
