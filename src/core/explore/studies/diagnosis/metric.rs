//! Explains the worst value of a metric, by diagnosing an expectation that the value just misses.

use super::failure::Diagnosis;
use crate::run::RunOptions;
use crate::run::verdicts::subjects_of;
use crate::studies::runner::{TrialError, TrialRunner, runs_within};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_base::figures::metric_value;
use winstorm_language::document::{quoted, write_value};
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::metrics::definition::{Better, MetricDefinition};
use winstorm_scenario::metrics::{
    Caveat, CaveatKind, CriticalPath, ExpectationKind, ExpectationResult, Explanation, Metric,
    RunResult, Subject, Verdict, Violation,
};
use winstorm_scenario::{ConditionEvaluation, Diagnostics, Edit, Offenders, Plan};

/// The share of a metric's harm that the expectation allows.
/// A lower share would let an earlier and smaller incident fail first.
const ALLOWED_SHARE: f64 = 0.9;
/// The most simulation events of a run that is replayed for the waits of its headline figure.
const HEADLINE_EVENTS_MAX: u64 = 1_000_000;

/// A metric of a run under diagnosis.
pub struct MetricDiagnosis<'a> {
    plan: &'a Plan,
    /// The plan with the missed limit as its last expectation. The others remain, so that a fix cannot break
    /// them, apart from those that something is reached: that is often the very harm that the metric
    /// measures.
    limited: Arc<Plan>,
    result: &'a RunResult,
    metric: &'a Metric,
    definition: &'static MetricDefinition,
}

/// A limit that the value of a metric just misses.
struct MissedLimit {
    /// The keys of the `metric` condition, in TOML.
    keys: String,
    /// Words such as `at most 4 s`.
    description: String,
}

impl<'a> MetricDiagnosis<'a> {
    /// Creates a diagnosis of `metric` in `result`, a run of `plan`. Returns `None` if the metric has the
    /// best possible value.
    ///
    /// # Errors
    ///
    /// Returns the loader's errors if no expectation can limit the metric.
    ///
    /// # Panics
    ///
    /// Panics if the catalogue of `result` does not define `metric`.
    pub fn new(
        plan: &'a Plan,
        result: &'a RunResult,
        metric: &'a Metric,
    ) -> Result<Option<MetricDiagnosis<'a>>, Diagnostics> {
        let definition = result.catalogue.find(&metric.name).expect("a recorded metric is defined");
        let Some(MissedLimit { keys, description }) = missed_limit(metric, definition) else {
            return Ok(None);
        };
        let own = plan.source.document().items(ScenarioKeys::EXPECT);
        // The results of built-in invariants follow those of the scenario's own expectations.
        assert!(own.len() <= result.expectations.len(), "each expectation has a result");
        let mut entries = Vec::new();
        for (entry, outcome) in own.iter().zip(&result.expectations) {
            if !is_reach(outcome) {
                entries.push(write_value(entry));
            }
        }
        entries.push(format!(
            "{{ always = {}, metric = {{ name = {}, {keys} }} }}",
            quoted(&format!("the figure is {description}")),
            quoted(&metric.name)
        ));
        let list = format!("[{}]", entries.join(", "));
        // Loading also checks the alternatives of the scenario, which need not have the metric. An edit does
        // not, but loses the guesses.
        let limited = match plan.with_overrides(&[format!("{}={list}", ScenarioKeys::EXPECT)]) {
            Ok(limited) => limited,
            Err(errors) => {
                plan.varied(&[Edit::set(ScenarioKeys::EXPECT, &list)]).or(Err(errors))?
            }
        };
        let limited = Arc::new(limited);
        Ok(Some(MetricDiagnosis { plan, limited, result, metric, definition }))
    }

    /// Creates a diagnosis of the first headline figure, if that is an outage, a failover time or a
    /// convergence time, and if the run is small enough to be replayed for a chart.
    pub fn of_headline(plan: &'a Plan, result: &'a RunResult) -> Option<MetricDiagnosis<'a>> {
        use Subject::{Availability, Convergence, Failover};
        let headline = result.account.headlines.first()?;
        let metric = result.metric(&headline.metric)?;
        let is_wait = matches!(headline.subject, Availability | Failover | Convergence);
        if !is_wait || metric.unit != "s" || runs_within(HEADLINE_EVENTS_MAX, plan, result) == 0 {
            return None;
        }
        MetricDiagnosis::new(plan, result, metric).ok()?
    }

    /// Explains the metric as [`Diagnosis::why`] explains a failure. A fix must gain a tenth of the harm.
    /// Returns `None` if the run does not miss the limit after all.
    ///
    /// # Errors
    ///
    /// Returns a [`TrialError`] if a replay is interrupted or cannot be built.
    pub fn why(&self, runner: &TrialRunner<'_>) -> Result<Option<Explanation>, TrialError> {
        let MetricDiagnosis { plan, ref limited, result, metric, definition } = *self;
        let mut snapshots = Diagnosis::snapshots_for(limited, result.seed, runner.memory);
        let options = RunOptions {
            seed: Some(result.seed),
            until: Some(SimTime::ZERO + result.sim_time),
            snapshots: Some(&mut snapshots),
            ..RunOptions::default()
        };
        let failed = runner.run(&result.scenario, limited, options)?;
        let failure = &failed.expectations[limited.expects.len() - 1];
        let Some(diagnosis) = Diagnosis::new(limited, &failed, failure, runner) else {
            return Ok(None);
        };
        // The limit only serves the investigators and the fixes. Blame has its own threshold.
        let incident = result.incident_of_metric(&metric.name).or(diagnosis.incident.clone());
        let diagnosis = Diagnosis { incident, ..diagnosis.resuming_from(&snapshots) };
        let mut why = diagnosis.why()?;
        if !why.findings.fix.is_empty() {
            let fixed = plan.with_overrides(&why.findings.fix).expect("the fix has been run");
            let after = diagnosis.trial(&Arc::new(fixed), RunOptions::default())?;
            why.findings.fix_effect = match after.metric(&metric.name) {
                Some(new) => format!(
                    "the figure goes from {} to {}",
                    worst(metric, definition),
                    worst(new, definition)
                ),
                None => "the figure no longer arises".into(),
            };
            for (old, new) in result.expectations.iter().zip(&after.expectations) {
                if is_reach(old) && new.verdict > old.verdict {
                    let text = format!("the run then no longer reaches `{}`", old.title());
                    let caveat =
                        Caveat { kind: CaveatKind::WorseVerdict, ..Caveat::not_tried(text) };
                    why.findings.fix_caveats.insert(0, caveat);
                }
            }
        }
        Ok(Some(why))
    }

    /// Returns the waits that make up the metric, if the investigators know them. Takes one replay.
    ///
    /// # Errors
    ///
    /// Returns a [`TrialError`] if the replay is interrupted or cannot be built.
    pub fn critical_path(
        &self,
        runner: &TrialRunner<'_>,
    ) -> Result<Option<CriticalPath>, TrialError> {
        // The limit is known to be missed, so no run has to evaluate it.
        let mut failed = self.result.clone();
        failed.expectations.retain(|outcome| !is_reach(outcome));
        failed.expectations.truncate(self.limited.expects.len() - 1);
        failed.expectations.push(self.failure());
        let failure = failed.expectations.last().expect("it has just been added");
        let diagnosis = Diagnosis::new(&self.limited, &failed, failure, runner);
        Ok(diagnosis.expect("the failure has a violation").causes()?.critical_path)
    }

    /// Returns the result that the limit has in a run.
    fn failure(&self) -> ExpectationResult {
        let limit = self.limited.expects.last().expect("the limit has been added");
        let ConditionEvaluation::Metric(condition) = &limit.condition.evaluation else {
            unreachable!("the last expectation limits a metric")
        };
        let Offenders { hosts, objects, .. } = subjects_of(condition, &self.limited);
        let end = SimTime::ZERO + self.result.sim_time;
        let violation = Violation::at(end, String::new()).since(SimTime::ZERO).with_hosts(hosts);
        ExpectationResult {
            name: limit.title(),
            kind: ExpectationKind::Always,
            verdict: Verdict::Fail,
            detail: String::new(),
            caveats: Vec::new(),
            violation: Some(Violation { objects, condition: Some(limit.keyword), ..violation }),
        }
    }
}

fn is_reach(outcome: &ExpectationResult) -> bool {
    matches!(outcome.kind, ExpectationKind::Reach | ExpectationKind::ReachInSomeRun)
}

/// Formats the worst value of `metric`.
fn worst(metric: &Metric, definition: &MetricDefinition) -> String {
    metric_value(
        if definition.better == Better::More { metric.min } else { metric.max },
        &metric.unit,
    )
}

/// Returns a limit that `metric` misses, or `None` if its value is the best possible.
fn missed_limit(metric: &Metric, definition: &MetricDefinition) -> Option<MissedLimit> {
    let at_least = if definition.each { "figure = 'min', at_least" } else { "at_least" };
    let (key, words, limit) = match (definition.better, metric.unit.as_str()) {
        (Better::More, "%") if metric.min >= 100.0 => return None,
        (Better::More, "%") => (at_least, "at least", 100.0 - (100.0 - metric.min) * ALLOWED_SHARE),
        (Better::More, _) => (at_least, "at least", metric.min + 1.0),
        _ if metric.max == 0.0 => return None,
        (_, "s" | "%") => ("at_most", "at most", metric.max * ALLOWED_SHARE),
        _ => ("at_most", "at most", (metric.max * ALLOWED_SHARE).floor()),
    };
    let value = match metric.unit.as_str() {
        "s" => format!("'{:.0}ns'", limit * 1e9),
        "%" => format!("'{limit:.4}%'"),
        _ => format!("{limit:.0}"),
    };
    Some(MissedLimit {
        keys: format!("{key} = {value}"),
        description: format!("{words} {}", metric_value(limit, &metric.unit)),
    })
}
