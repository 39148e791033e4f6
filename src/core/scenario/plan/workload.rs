//! The workloads and probes of a plan: the continuous activity of clients, and measurements beyond
//! the standard metrics.

use super::facts::Facts;
use crate::metrics::distribution::Period;
use crate::metrics::{STORM_HOSTS_MIN, Storm};
use crate::observation::condition::View;
use crate::runtime::action_context::ActionContext;
use crate::world::failover::VirtualServerRef;
use crate::world::world_plan::WorldPlan;
use std::any::Any;
use winstorm_base::{RngStream, Shared, SimDuration, SimTime};
use winstorm_sim::{HostId, World};
use winstorm_wire::NetbiosName;

/// A named workload in a plan.
#[derive(Clone, Debug)]
pub struct WorkloadPlan {
    /// The name of the workload in the scenario.
    pub name: String,
    /// The activity that the clients perform.
    pub workload: Shared<Workload>,
    /// The scenario's explanation of why no expectation depends on this workload. `None` unless the
    /// workload is marked as background.
    pub background: Option<String>,
    /// Whether the workload is a guess rather than an observation.
    pub is_estimated: bool,
    /// The source in which the workload was observed, such as the name of a capture file.
    pub observed_in: Option<String>,
}

/// A recurring activity of client hosts.
pub struct Workload {
    /// The description shown to users.
    pub description: String,
    /// The hosts that run the workload, in ascending order.
    pub hosts: Vec<HostId>,
    /// Typed metadata that other parts of the plan can query.
    pub facts: Facts,
    /// Draws the time at which a host starts.
    pub first: Box<dyn Fn(&mut RngStream) -> SimTime + Send + Sync>,
    /// The action that a host performs in each iteration. If `None`, the host is only booted, once.
    pub work: Option<Work>,
}

/// Performs one iteration of a workload on a host, and returns when the next one is due.
pub(crate) type Work =
    Box<dyn Fn(HostId, &mut ActionContext<'_>, &mut RngStream) -> NextWork + Send + Sync>;

/// The result of one iteration of a workload on a host, which says when the host acts next.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct NextWork {
    /// The time at which the host is powered on, as when this iteration took it down.
    pub returns_at: Option<SimTime>,
    /// The delay until the next iteration, or `None` if the host has finished.
    pub after: Option<SimDuration>,
}

impl Workload {
    /// Creates a workload in which `hosts` perform `work`, each starting at a time drawn by
    /// `first`. `hosts` must be in ascending order, as [`PlanBuilder`](crate::PlanBuilder) returns
    /// them; otherwise the run may panic.
    pub fn new(
        description: String,
        hosts: Vec<HostId>,
        first: impl Fn(&mut RngStream) -> SimTime + Send + Sync + 'static,
        work: Option<Work>,
    ) -> Workload {
        Workload { description, hosts, facts: Facts::default(), first: Box::new(first), work }
    }

    /// Attaches `fact` to the workload's metadata.
    pub fn with_fact(mut self, fact: impl Any + Send + Sync) -> Workload {
        self.facts.add(fact);
        self
    }
}

/// The fact that a workload powers on its hosts in this period.
pub(crate) struct BootPeriod {
    pub from: SimTime,
    pub within: SimDuration,
}

impl super::scenario_plan::Plan {
    /// Returns the boot storms among the workloads.
    pub fn storms(&self) -> impl Iterator<Item = Storm> {
        self.workloads.iter().filter_map(|WorkloadPlan { name, workload, .. }| {
            let &BootPeriod { from, within } = workload.facts.of().next()?;
            Some(Storm { name: name.clone(), from, within, hosts: workload.hosts.len() })
        })
    }

    /// Returns whether the plan has a boot storm, or enough hosts for one.
    pub fn may_have_storm(&self) -> bool {
        self.hosts.len() >= STORM_HOSTS_MIN || self.storms().next().is_some()
    }
}

/// A named probe in a plan, sampled at a fixed interval.
#[derive(Clone, Debug)]
pub struct ProbePlan {
    /// The name of the probe's series in the chart.
    pub name: String,
    /// The sampling interval.
    pub every: SimDuration,
    /// The quantity to sample.
    pub probe: Shared<Probe>,
}

/// A quantity that is sampled periodically during a run.
pub struct Probe {
    /// The description shown to users.
    pub description: String,
    /// The unit of the sampled values.
    pub unit: &'static str,
    /// The names of the chart series. If empty, there is a single series named after the probe.
    pub lines: Vec<String>,
    /// Typed metadata that other parts of the plan can query.
    pub facts: Facts,
    /// The source of the sampled values.
    pub source: ProbeSource,
}

/// The source of a probe's values.
pub enum ProbeSource {
    /// A function that inspects the world and returns one value per series, or NaN where no value
    /// is available.
    World(Box<dyn Fn(&WorldPlan, &World) -> Vec<f64> + Send + Sync>),
    /// Samples the percentage of the hosts for which the predicate holds. Unlike a function of the
    /// world, this examines only the hosts that have changed.
    Share(crate::observation::condition::PerHostCondition),
    /// Samples the success rate of the lookups that these hosts have made since the previous
    /// sample.
    Successes(Vec<HostId>),
    /// Samples how long a host takes to look up a name without using its cache. The fields are the
    /// host, the name, and a function that starts each lookup.
    Lookup(HostId, NetbiosName, Box<dyn Fn(&mut ActionContext<'_>) + Send + Sync>),
}

impl Probe {
    /// Creates a probe with a single series.
    pub fn new(description: String, unit: &'static str, source: ProbeSource) -> Probe {
        Probe { description, unit, lines: Vec::new(), facts: Facts::default(), source }
    }
}

/// The fact that the hosts of a workload run programs that connect to a
/// [virtual server](crate::VirtualServer).
pub struct ConnectsTo {
    /// The server.
    pub server: VirtualServerRef,
    /// The server's TCP port.
    pub port: u16,
    /// Returns the periods up to the given time in which the workload's program on a host waited for
    /// an answer, unless it had been given an outdated address.
    pub unanswered: Box<dyn Fn(HostId, SimTime, &View<'_>) -> Vec<Period> + Send + Sync>,
}
