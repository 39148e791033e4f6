//! The hosts that an action targets: a whole set, a random sample, or the current owner of
//! something.

use std::any::Any;
use std::sync::Arc;
use winstorm_base::RngStream;
use winstorm_sim::{Host, HostId, World};

/// How hosts are selected from a set.
#[derive(Clone, PartialEq)]
pub enum Selection {
    /// All hosts.
    All,
    /// A single host, chosen at random.
    One,
    /// Half of the hosts (rounded up), chosen at random.
    Half,
    /// The given number of hosts, chosen at random, or all if there are fewer.
    Count(u32),
    /// The hosts that satisfy a predicate at the time of the action.
    Dynamic(Arc<DynamicTarget>),
}

impl Selection {
    /// Returns how many of a number of `candidates` are selected before the run.
    pub(crate) fn count_of(&self, candidates: usize) -> usize {
        candidates.min(match *self {
            Selection::All => usize::MAX,
            Selection::One => 1,
            Selection::Half => candidates.div_ceil(2),
            Selection::Count(n) => n as usize,
            // No host has a role yet.
            Selection::Dynamic(_) => 0,
        })
    }

    /// Describes the selection among `candidates`, as in `one of wins-a, wins-b`.
    pub(crate) fn describe(&self, candidates: String) -> String {
        match self {
            Selection::All => candidates,
            Selection::One => format!("one of {candidates}"),
            Selection::Half => format!("half of {candidates}"),
            Selection::Count(n) => format!("{n} of {candidates}"),
            Selection::Dynamic(who) => who.description.clone(),
        }
    }
}

/// Hosts identified by their current role, such as the owner of a group.
pub struct DynamicTarget {
    /// The description of the role, as shown to users.
    pub description: String,
    /// Returns whether a host currently has the role.
    pub matches: Box<dyn Fn(HostId, &World) -> bool + Send + Sync>,
    /// Returns `true` if some host currently has the role. Returns `false` while the role is
    /// passing from one host to another. Conditions use this function when they are evaluated.
    pub is_settled: Box<dyn Fn(&World) -> bool + Send + Sync>,
    /// The question that asks the investigators why no host has the role, if one can answer it.
    pub vacancy: Option<Box<dyn Any + Send + Sync>>,
}

/// Two dynamic targets are equal if their descriptions are equal. The comparison assumes that both
/// select from the same candidate hosts.
impl PartialEq for DynamicTarget {
    fn eq(&self, other: &DynamicTarget) -> bool {
        self.description == other.description
    }
}

/// The hosts that an action applies to, selected anew at each occurrence.
#[derive(Clone)]
pub struct HostTarget {
    /// The candidate hosts.
    pub hosts: Vec<HostId>,
    /// How to select from the candidates.
    pub selection: Selection,
}

impl HostTarget {
    /// Returns the number of hosts that [`HostTarget::draw`] returns.
    pub(crate) fn drawn_count(&self) -> usize {
        self.selection.count_of(self.hosts.len())
    }

    /// Selects hosts from the candidates, using `stream` for a random selection. Returns an empty
    /// list for a dynamic target, whose hosts depend on the state of the world at the time of the
    /// action.
    pub fn draw(&self, stream: &mut RngStream) -> Vec<HostId> {
        if matches!(self.selection, Selection::All) {
            return self.hosts.clone();
        }
        let mut hosts = self.hosts.clone();
        stream.shuffle(&mut hosts);
        hosts.truncate(self.drawn_count());
        hosts.shrink_to_fit();
        hosts.sort();
        hosts
    }

    /// Returns the hosts that are targeted now. For a random selection, these are the hosts in
    /// `drawn`, which an earlier call to `draw` returned.
    pub fn resolve(&self, drawn: &[HostId], world: &World) -> Vec<HostId> {
        match &self.selection {
            Selection::All => self.hosts.clone(),
            Selection::One | Selection::Half | Selection::Count(_) => drawn.to_vec(),
            Selection::Dynamic(who) => {
                self.hosts.iter().copied().filter(|&host| (who.matches)(host, world)).collect()
            }
        }
    }

    /// Returns `Some(true)` if at least one host is targeted and `holds` is true for every targeted
    /// host.
    ///
    /// Returns `None` if the target is a role that no host has at the moment. For example, the
    /// owner of a cluster group is the node that has the group online, so there is no owner during
    /// a failover. A node that has taken over the group but not yet restored its registry keys does
    /// not count as the owner.
    pub fn holds_for_all(&self, world: &World, holds: impl Fn(&Host) -> bool) -> Option<bool> {
        let is_there =
            !matches!(&self.selection, Selection::Dynamic(who) if !(who.is_settled)(world));
        let hosts = self.resolve(&self.hosts, world);
        let holds = || !hosts.is_empty() && hosts.iter().all(|host| holds(world.host(*host)));
        is_there.then(holds)
    }
}
