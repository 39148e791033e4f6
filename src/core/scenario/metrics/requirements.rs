//! The [requirements](super::definition::MetricRequirement) of the simulator's own metrics.
//!
//! Each function returns the reason why a plan can never record a metric, or `None` if it can.

use crate::plan::fault::FaultPlan;
use crate::plan::scenario_plan::Plan;
use crate::world::service_description::ServiceRole;

/// The reason why a requirement is not met, or `None` if it is.
type Unmet = Option<&'static str>;

/// Returns `None`, which means that no requirement is unmet. Use this function as the requirement
/// of a metric that is available in every scenario.
pub fn always(_: &Plan, _: &[&FaultPlan]) -> Unmet {
    None
}

/// The requirement of a metric that needs name lookups. Returns the reason why the metric is
/// unavailable if no host in `plan` performs lookups.
pub fn has_lookups(plan: &Plan, _: &[&FaultPlan]) -> Unmet {
    (!plan.has_lookups()).then_some("no host looks up a name")
}

pub(super) fn has_impact(plan: &Plan, _: &[&FaultPlan]) -> Unmet {
    plan.impact_since.is_none().then_some("the scenario has no `impact` table")
}

pub(super) fn has_link(plan: &Plan, _: &[&FaultPlan]) -> Unmet {
    plan.links.is_empty().then_some("the scenario has no link")
}

pub(super) fn has_triggers(plan: &Plan, _: &[&FaultPlan]) -> Unmet {
    plan.triggers().next().is_none().then_some("no fault or step waits for an event")
}

pub(super) fn withholds_faults(plan: &Plan, _: &[&FaultPlan]) -> Unmet {
    has_budget(plan, true)
}

pub(super) fn may_exceed_budget(plan: &Plan, _: &[&FaultPlan]) -> Unmet {
    has_budget(plan, false)
}

/// The requirement of a metric of replication between WINS servers.
pub fn has_two_servers(plan: &Plan, _: &[&FaultPlan]) -> Unmet {
    (plan.name_servers.len() < 2).then_some("this metric needs at least two WINS servers")
}

/// Checks that `plan` has a WINS server, for metrics that need one. If it has none, returns the
/// reason why the metric is unavailable.
pub fn has_server(plan: &Plan, _: &[&FaultPlan]) -> Unmet {
    plan.name_servers.is_empty().then_some("no host runs WINS")
}

pub(super) fn can_fail_over(plan: &Plan, _: &[&FaultPlan]) -> Unmet {
    let has_cluster = || plan.host_refs().any(|host| plan.failover_set_of(host).is_some());
    (plan.name_servers.len() < 2 && !has_cluster())
        .then_some("this metric needs a cluster or at least two WINS servers")
}

pub(super) fn hits_server(plan: &Plan, faults: &[&FaultPlan]) -> Unmet {
    // Any candidate of a dynamic target may turn out to be the host that is hit.
    let mut hosts = faults.iter().flat_map(|fault| &fault.what.hosts).flat_map(|all| &all.hosts);
    let is_hit = hosts.any(|&host| plan.has_role(host, ServiceRole::NameServer));
    (!is_hit).then_some("the fault does not target the host of a WINS server")
}

pub(super) fn disturbs_replication(plan: &Plan, faults: &[&FaultPlan]) -> Unmet {
    if let Some(reason) = has_two_servers(plan, faults) {
        return Some(reason);
    }
    let hits_only_hosts = faults.iter().all(|fault| fault.what.hosts.is_some());
    if hits_only_hosts { hits_server(plan, faults) } else { None }
}

fn has_budget(plan: &Plan, withholds: bool) -> Unmet {
    match &plan.swarm {
        Some(swarm) if !swarm.budgets.is_empty() && swarm.withholds == withholds => None,
        _ => Some("the scenario has no swarm with this kind of fault budget"),
    }
}
