//! Runs a harsh scenario, decides whether its failures are explained, and shrinks it if not.

use super::exemptions::{self, Demands, Exemption};
use super::network::Demand;
use super::scenario::Scenario;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_cluster::host::admin::ClusterWorld;
use winstorm_cluster::host::current;
use winstorm_explore::{
    Diagnosis, RunOptions, TrialRunner, catch_panic, is_documented, run_keeping_world,
};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{Excuse, ExpectationResult, RunResult, Verdict};
use winstorm_sim::World;

pub(crate) enum Outcome {
    Passed,
    /// The scenario failed for this accepted reason.
    Exempt(String),
    Failed(Failure),
}

#[derive(Default)]
pub(crate) struct Failure {
    /// The violated invariant, the demand and the codes of its causes, or `panic`.
    pub kind: String,
    pub detail: String,
    /// The demand that failed, unless the failure is one of safety.
    demand: Option<Demand>,
    objects: Vec<String>,
    /// The codes of the causes that `why` finds.
    causes: Vec<&'static str>,
    /// The article, rule or causes for which winstorm calls the failure documented, if it does.
    excuses: Vec<&'static str>,
}

/// Runs `scenario`. A failure is exempt only if it has an accepted cause, and a rerun without that cause
/// passes or is exempt in turn. If the rerun fails, it replaces `scenario`.
pub(crate) fn judge(scenario: &mut Scenario) -> Outcome {
    let failures = run(scenario);
    let mut milder = scenario.clone();
    let mut first_reason = None;
    for failure in failures {
        let Some(reason) = failure.remove_cause(scenario, &mut milder) else {
            return Outcome::Failed(failure);
        };
        first_reason.get_or_insert(reason);
    }
    let Some(reason) = first_reason else { return Outcome::Passed };
    // The recursion ends, because each rerun lacks a cause that the previous run had.
    let Outcome::Failed(remaining) = judge(&mut milder) else { return Outcome::Exempt(reason) };
    *scenario = milder;
    Outcome::Failed(remaining)
}

impl Failure {
    /// Removes the accepted cause of this failure of `scenario` from `milder`, and returns its description.
    /// Returns `None` if `scenario` has no such cause.
    fn remove_cause(&self, scenario: &Scenario, milder: &mut Scenario) -> Option<String> {
        let mut remove = |keywords: &[&str], settings: &[&'static str]| {
            milder.entries.retain(|entry| !keywords.contains(&entry.keyword));
            milder.settings.extend(settings);
            scenario.entries.iter().any(|entry| keywords.contains(&entry.keyword))
                || settings.iter().any(|setting| !scenario.settings.contains(setting))
        };
        for cause in exemptions::DOCUMENTED {
            if let Some(excuse) = cause.excuses.iter().find(|own| self.excuses.contains(own))
                && remove(&cause.keywords.concat(), cause.settings)
            {
                return Some(format!("documented: {excuse}"));
            }
        }
        for exemption in exemptions::of(scenario.network.family) {
            if self.falls_under(exemption) && remove(exemption.keywords, &[]) {
                return Some(exemption.reason.into());
            }
        }
        // Later versions halt for the same reasons, and the restart of the service hides it.
        if !scenario.network.is_repaired && self.causes.contains(&"cluster.not-restarted") {
            milder.network.is_repaired = true;
            return Some("NT 4.0 needs an operator to restart a service that has halted".into());
        }
        let may_have_lost = self.demand == Some(Demand::DatabasesEqual)
            && scenario.network.text.contains("commit = 'lazy'");
        (may_have_lost && remove(&[], &[exemptions::STRICT_COMMITS]))
            .then(|| "a WINS server with lazy commits lost its latest changes".into())
    }

    fn falls_under(&self, exemption: &Exemption) -> bool {
        let is_about = |name| self.objects.iter().any(|object| object == name);
        let is_covered = match exemption.demands {
            Demands::All => self.demand.is_some(),
            Demands::Only(demand) => self.demand == Some(demand),
            Demands::Cause(code) => self.causes.contains(&code),
            Demands::About(name) => self.demand.is_some() && is_about(name),
        };
        is_covered || exemption.invariants.contains(&self.kind.as_str())
    }
}

/// Removes the entries that `failure` does not need, and returns the failure of what remains.
///
/// `winstorm shrink` cannot do this, because it would also remove the repairs.
pub(crate) fn shrink(scenario: &mut Scenario, mut failure: Failure) -> Failure {
    let mut chunk = scenario.entries.len();
    while chunk > 1 {
        chunk = chunk.min(scenario.entries.len()).div_ceil(2);
        let mut start = 0;
        while start < scenario.entries.len() {
            let mut smaller = scenario.clone();
            smaller.entries.drain(start..scenario.entries.len().min(start + chunk));
            match judge(&mut smaller) {
                Outcome::Failed(same) if same.kind == failure.kind => {
                    (*scenario, failure) = (smaller, same)
                }
                _ => start += chunk,
            }
        }
    }
    failure
}

/// Returns the failures of `scenario`; see [`evaluate`].
fn run(scenario: &mut Scenario) -> Vec<Failure> {
    let finished = catch_panic(|| {
        let plan = scenario.load();
        let (result, world) = run_keeping_world("harsh", &plan, RunOptions::default())
            .unwrap_or_else(|error| panic!("{error}"));
        match late_entry(scenario, &plan, &result) {
            Some(index) => {
                scenario.entries.remove(index);
                run(scenario)
            }
            None => evaluate(scenario, &plan, &result, &world),
        }
    });
    finished.unwrap_or_else(|detail| {
        vec![Failure { kind: "panic".into(), detail, ..Failure::default() }]
    })
}

/// Returns the index of an entry whose trigger fired so late that it disturbs the repairs.
fn late_entry(scenario: &Scenario, plan: &Plan, result: &RunResult) -> Option<usize> {
    let limit = SimTime::ZERO + SimDuration::from_secs(scenario.network.window + 1);
    if let Some(late) = result.faults.iter().find(|fault| fault.from > limit) {
        return plan.faults.iter().position(|fault| fault.label == late.name);
    }
    let random_steps = &result.timeline.step_times[..scenario.entries.len() - plan.faults.len()];
    random_steps.iter().position(|&at| at > Some(limit)).map(|step| plan.faults.len() + step)
}

/// Returns the documented failures of a run, followed by the first that is not documented.
fn evaluate(
    scenario: &Scenario,
    plan: &Arc<Plan>,
    result: &RunResult,
    world: &World,
) -> Vec<Failure> {
    let mut failures = Vec::new();
    let mut was_disk_stolen = false;
    // Violated invariants say more than the demands, so they come first.
    let (demands, invariants): (Vec<_>, Vec<_>) =
        (0..result.expectations.len()).partition(|&index| scenario.demand(index).is_some());
    for index in invariants.into_iter().chain(demands) {
        let expectation = &result.expectations[index];
        let demand = scenario.demand(index);
        let invariant = expectation.violation.as_ref().and_then(|violation| violation.invariant);
        let kind = match (invariant, demand) {
            (Some(invariant), _) if expectation.verdict == Verdict::Fail => invariant.to_string(),
            (_, Some(demand)) if expectation.verdict != Verdict::Pass => format!("{demand:?}"),
            _ => continue,
        };
        // A documented theft of the quorum disk can leave two clusters.
        if demand == Some(Demand::OneOwner) && was_disk_stolen {
            return failures;
        }
        // A theft from a node that has just resumed shows only in the writes that follow it.
        let is_about_quorum = expectation.violation.iter().any(|own| own.objects == ["quorum"]);
        was_disk_stolen |=
            invariant == Some("one-holder") || invariant == Some("one-writer") && is_about_quorum;
        let mut failure = explain(expectation, plan, result, scenario.network.is_repaired);
        failure.kind = [&[kind.as_str()], &failure.causes[..]].concat().join("-");
        failure.demand = demand;
        // The other demands on a cluster presuppose all its nodes and groups.
        let is_last = failure.excuses.is_empty()
            || matches!(demand, Some(Demand::OneCluster | Demand::GroupsOnline));
        failures.push(failure);
        if is_last {
            return failures;
        }
    }
    if !cluster_databases_agree(world) {
        let detail = "two members have different databases after the same update".into();
        failures.push(Failure { kind: "DatabasesEqual".into(), detail, ..Failure::default() });
    }
    failures
}

/// Returns what winstorm itself says about a failed expectation.
fn explain(
    expectation: &ExpectationResult,
    plan: &Arc<Plan>,
    result: &RunResult,
    is_repaired: bool,
) -> Failure {
    let mut failure = Failure { detail: expectation.detail.clone(), ..Failure::default() };
    let Some(violation) = &expectation.violation else { return failure };
    failure.objects.clone_from(&violation.objects);
    match violation.excuse {
        Some(Excuse::Defect(source) | Excuse::Rule(source)) => failure.excuses.push(source),
        Some(Excuse::NothingPromised(_)) => failure.excuses.push(exemptions::NOTHING_PROMISED),
        None if violation.invariant.is_some() => {}
        None => {
            let runner = TrialRunner::default();
            let diagnosis =
                Diagnosis::new(plan, result, expectation, &runner).expect("it has a violation");
            let causes = diagnosis.causes().expect("the run repeats").causes;
            failure.causes = causes.iter().map(|cause| cause.code).collect();
            if is_documented(violation, &causes, plan) {
                failure.excuses.clone_from(&failure.causes);
            }
            // The repairs restart every service and group that the cluster has given up on.
            failure.excuses.retain(|&code| {
                !is_repaired || !code.starts_with("cluster.") || code == "cluster.torn-database"
            });
        }
    }
    failure
}

fn cluster_databases_agree(world: &World) -> bool {
    let hosts = world.clusters().iter().flat_map(|cluster| &cluster.spec().hosts);
    let members =
        hosts.filter_map(|&host| current::service(host, world)).filter(|node| node.is_member());
    let databases = Vec::from_iter(members.map(|node| node.database()));
    // An update may be on its way when the run ends.
    databases.iter().all(|one| {
        databases
            .iter()
            .all(|other| one.sequence != other.sequence || one.digest() == other.digest())
    })
}
