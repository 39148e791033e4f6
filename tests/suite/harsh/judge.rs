//! Runs a harsh scenario, decides whether its failures are explained, and shrinks it if not.

use super::exemptions::{self, Demands, Exemption};
use super::network::Demand;
use super::scenario::Scenario;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_cluster::model::{ClusterWorld, current};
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

pub(crate) struct Failure {
    /// The violated invariant, the demand and the codes of its causes, or `panic`.
    pub kind: String,
    pub detail: String,
    /// The demand that failed, unless the failure is one of safety.
    demand: Option<Demand>,
    objects: Vec<String>,
    /// The codes of the causes that `why` finds.
    causes: Vec<&'static str>,
}

pub(crate) fn judge(scenario: &mut Scenario) -> Outcome {
    let failure = match run(scenario) {
        Outcome::Failed(failure) => failure,
        outcome => return outcome,
    };
    for exemption in exemptions::of(scenario.network.family) {
        let mut milder = scenario.clone();
        milder.entries.retain(|entry| !exemption.keywords.contains(&entry.keyword));
        if failure.falls_under(exemption) && milder.entries.len() < scenario.entries.len() {
            let Outcome::Failed(remaining) = judge(&mut milder) else {
                return Outcome::Exempt(exemption.reason.into());
            };
            *scenario = milder;
            return Outcome::Failed(remaining);
        }
    }
    if failure.demand == Some(Demand::DatabasesEqual) {
        let mut strict = scenario.clone();
        strict.network.text = strict.network.text.replace("commit = 'lazy'", "commit = 'strict'");
        if !matches!(run(&mut strict), Outcome::Failed(_)) {
            return Outcome::Exempt(
                "a WINS server with lazy commits lost its latest changes".into(),
            );
        }
    }
    Outcome::Failed(failure)
}

impl Failure {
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

fn run(scenario: &mut Scenario) -> Outcome {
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
        Outcome::Failed(Failure {
            kind: "panic".into(),
            detail,
            demand: None,
            objects: Vec::new(),
            causes: Vec::new(),
        })
    })
}

/// Returns the index of an entry whose trigger fired so late that it disturbs the repairs.
fn late_entry(scenario: &Scenario, plan: &Plan, result: &RunResult) -> Option<usize> {
    let limit = SimTime::ZERO + SimDuration::from_secs(scenario.network.window + 1);
    if let Some(late) =
        result.faults.iter().find(|fault| fault.from > limit.since(SimTime::ZERO).as_secs_f64())
    {
        return plan.faults.iter().position(|fault| fault.label == late.name);
    }
    let random_steps = &result.step_times[..scenario.entries.len() - plan.faults.len()];
    random_steps.iter().position(|&at| at > Some(limit)).map(|step| plan.faults.len() + step)
}

fn evaluate(scenario: &Scenario, plan: &Arc<Plan>, result: &RunResult, world: &World) -> Outcome {
    let mut outcome = Outcome::Passed;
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
        if demand == Some(Demand::OneOwner) && was_disk_stolen {
            return Outcome::Exempt(
                "a documented theft of the quorum disk left two clusters".into(),
            );
        }
        // A theft from a node that has just resumed shows only in the writes that follow it.
        let is_about_quorum = expectation.violation.iter().any(|own| own.objects == ["quorum"]);
        was_disk_stolen |=
            invariant == Some("one-holder") || invariant == Some("one-writer") && is_about_quorum;
        match explain(expectation, plan, result) {
            // The other demands on a cluster presuppose all its nodes.
            Ok(reason) if demand == Some(Demand::OneCluster) => return Outcome::Exempt(reason),
            Ok(reason) => outcome = Outcome::Exempt(reason),
            Err(causes) => {
                let objects =
                    expectation.violation.iter().flat_map(|own| own.objects.clone()).collect();
                let (kind, detail) = (
                    [&[kind.as_str()], &causes[..]].concat().join("-"),
                    expectation.detail.clone(),
                );
                return Outcome::Failed(Failure { kind, detail, demand, objects, causes });
            }
        }
    }
    if !cluster_databases_agree(world) {
        let detail = "two members have different databases after the same update".into();
        return Outcome::Failed(Failure {
            kind: "DatabasesEqual".into(),
            detail,
            demand: None,
            objects: Vec::new(),
            causes: Vec::new(),
        });
    }
    outcome
}

/// Returns the reason why winstorm itself calls a failure documented, or else the codes of its causes.
fn explain(
    failure: &ExpectationResult,
    plan: &Arc<Plan>,
    result: &RunResult,
) -> Result<String, Vec<&'static str>> {
    let Some(violation) = &failure.violation else { return Err(Vec::new()) };
    match &violation.excuse {
        Some(Excuse::Defect(source) | Excuse::Rule(source)) => {
            return Ok(format!("documented: {source}"));
        }
        Some(Excuse::NothingPromised(_)) => return Ok("too many disks were lost".into()),
        None if violation.invariant.is_some() => return Err(Vec::new()),
        None => {}
    }
    let runner = TrialRunner::default();
    let diagnosis = Diagnosis::new(plan, result, failure, &runner).expect("it has a violation");
    let mut causes = diagnosis.causes().expect("the run repeats").causes;
    let codes = Vec::from_iter(causes.iter().map(|cause| cause.code));
    // The repairs restart every service and group that the cluster has given up on.
    causes.retain(|cause| {
        !cause.code.starts_with("cluster.") || cause.code == "cluster.torn-database"
    });
    if is_documented(violation, &causes, plan) {
        Ok(format!("documented: {}", codes.join(", ")))
    } else {
        Err(codes)
    }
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
