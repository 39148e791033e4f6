//! Hosts that something happens to: all of a set, some that chance draws, or whoever owns something then.

use super::types::HostRef;
use std::sync::Arc;
use winstorm_base::Stream;
use winstorm_sim::{Host, World};

/// What a key says that takes them: names, or words for whoever owns something at that moment.
pub const NODES: &str =
    "Which nodes: names, quorum-owner, owner-of GROUP, both-nodes, all but owner-of GROUP.";

/// The same in a condition. From a failover to the group's return nobody is asked.
pub const JUDGED_NODES: &str = "Which nodes: names, quorum-owner, owner-of GROUP (while the group is online there), \
     both-nodes, all but owner-of GROUP.";

/// How many of a set.
#[derive(Clone, PartialEq)]
pub enum Choose {
    /// Every one.
    All,
    /// One of them, drawn.
    One,
    /// Half of them (rounded up), drawn.
    Half,
    /// This many, drawn; at most all.
    Count(u32),
    /// Those of whom something is so at that moment.
    Whoever(Arc<Whoever>),
}

/// Hosts by a part that they play, such as that of an owner.
pub struct Whoever {
    /// Who they are, in words.
    pub says: String,
    /// Whether a host is one of them now.
    pub is_meant: Box<dyn Fn(HostRef, &World) -> bool + Send + Sync>,
    /// Whether anybody plays the part now, for those who judge: nobody does while it changes hands.
    pub is_settled: Box<dyn Fn(&World) -> bool + Send + Sync>,
}

/// Among the same hosts, the same words mean the same.
impl PartialEq for Whoever {
    fn eq(&self, other: &Whoever) -> bool {
        self.says == other.says
    }
}

/// Hosts something happens to, drawn anew at each occurrence.
#[derive(Clone)]
pub struct HostTarget {
    /// From which hosts.
    pub hosts: Vec<HostRef>,
    /// How many of them.
    pub choose: Choose,
}

impl HostTarget {
    /// Draws those that do not depend on the moment.
    pub fn draw(&self, stream: &mut Stream) -> Vec<HostRef> {
        let count = match self.choose {
            Choose::All => return self.hosts.clone(),
            Choose::One => 1,
            Choose::Half => self.hosts.len().div_ceil(2),
            Choose::Count(n) => self.hosts.len().min(n as usize),
            // Nobody owns anything yet.
            Choose::Whoever(_) => 0,
        };
        let mut hosts = self.hosts.clone();
        stream.shuffle(&mut hosts);
        hosts.truncate(count);
        hosts.sort();
        hosts
    }

    /// Whom it stands for now, with those that were drawn.
    pub fn now(&self, drawn: &[HostRef], world: &World) -> Vec<HostRef> {
        match &self.choose {
            Choose::All => self.hosts.clone(),
            Choose::One | Choose::Half | Choose::Count(_) => drawn.to_vec(),
            Choose::Whoever(who) => {
                self.hosts.iter().copied().filter(|&host| (who.is_meant)(host, world)).collect()
            }
        }
    }

    /// Whether it is so of each host now. Who owns a group is who has it online: between two owners there is
    /// nobody of whom it could be so, and of one that has taken the group and not yet restored its keys
    /// nothing is said.
    pub fn each_now(&self, world: &World, holds: impl Fn(&Host) -> bool) -> Option<bool> {
        let is_there = !matches!(&self.choose, Choose::Whoever(who) if !(who.is_settled)(world));
        let hosts = self.now(&self.hosts, world);
        let holds = || !hosts.is_empty() && hosts.iter().all(|host| holds(world.host(host.id())));
        is_there.then(holds)
    }
}
