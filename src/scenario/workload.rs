//! Workloads and probes of a plan: what clients do all day, and what is measured beyond the standard
//! measures.

use super::facts::Facts;
use super::stage::Stage;
use super::types::HostRef;
use super::world_plan::WorldPlan;
use std::any::Any;
use winstorm_base::{SimDuration, SimTime, Stream};
use winstorm_sim::World;
use winstorm_wire::NetbiosName;

/// Something clients do.
#[derive(Debug)]
pub struct WorkloadPlan {
    /// Its name.
    pub name: String,
    /// What is done.
    pub what: Workload,
    /// Why no expectation depends on it, if the file says that none does.
    pub background: Option<String>,
}

/// What clients do.
pub struct Workload {
    /// What is done, in words.
    pub says: String,
    /// Who does it.
    pub hosts: Vec<HostRef>,
    /// What it tells of itself.
    pub facts: Facts,
    /// When a host begins.
    pub first: Box<dyn Fn(&mut Stream) -> SimTime + Send + Sync>,
    /// What a host does each time; without, it is only switched on, once.
    pub work: Option<Work>,
}

/// What a host does now, and when it does something next.
pub type Work = Box<dyn Fn(HostRef, &mut Stage<'_>, &mut Stream) -> Next + Send + Sync>;

/// What comes next for a host.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Next {
    /// When it comes back from an outage that has begun.
    pub back: Option<SimTime>,
    /// From now to the next time it does something; `None` if its work is over.
    pub after: Option<SimDuration>,
}

impl Workload {
    /// These hosts do this.
    pub fn new(
        says: String,
        hosts: Vec<HostRef>,
        first: impl Fn(&mut Stream) -> SimTime + Send + Sync + 'static,
        work: Option<Work>,
    ) -> Workload {
        Workload { says, hosts, facts: Facts::default(), first: Box::new(first), work }
    }

    /// It tells this of itself.
    pub fn tells(mut self, fact: impl Any + Send + Sync) -> Workload {
        self.facts.add(fact);
        self
    }
}

/// Something measured at intervals.
#[derive(Debug)]
pub struct ProbePlan {
    /// Its name: the line in the chart.
    pub name: String,
    /// How often.
    pub every: SimDuration,
    /// What.
    pub what: Probe,
}

/// What a probe measures.
pub struct Probe {
    /// In words.
    pub says: String,
    /// The unit of its lines.
    pub unit: &'static str,
    /// Their names; none for one line that is called as the probe.
    pub lines: Vec<String>,
    /// What it tells of itself.
    pub facts: Facts,
    /// Where its values come from.
    pub from: Source,
}

/// Where the values of a probe come from.
pub enum Source {
    /// From a look at the world: one a line, not a number while there is nothing to see.
    World(Box<dyn Fn(&WorldPlan, &World) -> Vec<f64> + Send + Sync>),
    /// From the look-ups by these hosts since the last time: how many succeeded.
    Successes(Vec<HostRef>),
    /// From a look-up that this host makes each time, past its cache: how long it takes.
    Lookup(HostRef, NetbiosName, Box<dyn Fn(&mut Stage<'_>) + Send + Sync>),
}

impl Probe {
    /// One line.
    pub fn new(says: String, unit: &'static str, from: Source) -> Probe {
        Probe { says, unit, lines: Vec::new(), facts: Facts::default(), from }
    }
}
