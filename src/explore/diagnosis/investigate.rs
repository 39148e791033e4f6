//! Asks the plugins' investigators for the cause of a failure, or of the rows of an impact table.

use super::failure::{Diagnosis, DiagnosisError};
use crate::investigation::{Investigation, LookupSelector};
use crate::run::{RunOptions, run};
use crate::world_builder::BuildError;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedMap, SortedSet, sort_by_key};
use winstorm_scenario::metrics::definition::Better;
use winstorm_scenario::metrics::impact::{ImpactCause, NOTICED_NS};
use winstorm_scenario::metrics::lookups::LookupResult::{
    self, ClientDown, Failed, Ghost, Right, RightlyAbsent, Stale, Wrong,
};
use winstorm_scenario::metrics::{
    Cause, CauseKind, ExpectationKind, Findings, RunResult, Violation,
};
use winstorm_scenario::{
    CompletedLookup, ConditionEvaluation, ExpectPlan, FailedInvariant, FailedMetric, HostRef,
    HostUnavailable, Inquiry, MetricCondition, Plan, UnexpectedEvent,
};

/// The number of candidates for the representative lookup that are all investigated. Beyond it,
/// ever fewer are, so that the cost grows with the logarithm of their number.
const CANDIDATES_IN_FULL: u64 = 32;

/// The maximum number of entries of an impact analysis that are investigated, most urgent first.
const IMPACT_NEEDS_MAX: usize = 300;

/// The maximum number of hosts that are examined when an event was not logged.
const SILENT_HOSTS_MAX: usize = 4;

impl Diagnosis<'_> {
    /// Returns the causes of the failure, at the cost of one replay. No fix is tested.
    ///
    /// # Errors
    ///
    /// Returns a [`DiagnosisError`] if the replay is interrupted or cannot be built.
    pub fn causes(&self) -> Result<Findings, DiagnosisError> {
        let ((), findings) = self.investigating(|options| {
            self.rerun(RunOptions { skips_evaluation: true, ..options }).map(drop)
        })?;
        Ok(findings)
    }

    /// Calls `replay` with the options of a replay that investigates the failure.
    pub(super) fn investigating<T>(
        &self,
        replay: impl FnOnce(RunOptions<'_>) -> Result<T, DiagnosisError>,
    ) -> Result<(T, Findings), DiagnosisError> {
        let (expect, violation) = (self.expectation().cloned(), self.violation.clone());
        let is_wanted = self.failure.kind != ExpectationKind::Never;
        let needs_lookup = violation.lookup.is_none() && violation.invariant.is_none();
        let select = expect.clone().filter(|_| needs_lookup).map(representative_lookup);
        let mut investigation = Investigation::new(self.plan, select);
        investigation.last_questions = Some(Box::new(move |inquiry| {
            inquiry.is_wanted = is_wanted;
            ask_first_questions(&violation, expect.as_deref(), inquiry);
        }));
        let (until, attached) = (Some(self.violation.at), Some(&mut investigation));
        let value = replay(RunOptions { until, investigation: attached, ..RunOptions::default() })?;
        let of_lookup = investigation.of_lookups.remove(&0);
        let mut findings = match of_lookup {
            Some(findings) if investigation.at_end.causes.is_empty() => findings,
            _ => investigation.at_end,
        };
        tidy(&mut findings.causes, self.plan);
        let hops = findings.ruled_out.iter_mut();
        hops.for_each(|hop| self.plan.code_page.decode_escapes(&mut hop.description));
        Ok((value, findings))
    }
}

/// Finds the cause of the last affected lookup for each row of the impact analysis of `result`, in
/// one replay. Does nothing if no lookup was affected. `stopped` is polled to decide whether to
/// give up.
///
/// # Errors
///
/// Fails under the same conditions as [`run`].
pub fn explain_impact(
    plan: &Arc<Plan>,
    result: &mut RunResult,
    stopped: &dyn Fn() -> bool,
) -> Result<(), BuildError> {
    let Some(impact) = &mut result.impact else { return Ok(()) };
    let needs = impact.needs.iter().enumerate();
    let mut harmed = Vec::from_iter(needs.filter_map(|(n, it)| Some((n, it, it.worst.as_ref()?))));
    sort_by_key(&mut harmed, |(_, need, worst)| (worst.harm, !need.is_of_domain));
    let mut wanted: SortedMap<SimTime, Vec<_>> = SortedMap::new();
    for (index, need, worst) in harmed.into_iter().take(IMPACT_NEEDS_MAX) {
        let row = (index, need.who.clone(), need.name.clone(), worst.named.clone());
        wanted.entry(SimTime(worst.last_ns)).or_default().push(row);
    }
    if wanted.is_empty() {
        return Ok(());
    }
    let same = plan.clone();
    let select = move |ended: &CompletedLookup<'_>| {
        let (rows, client) = (wanted.get(&ended.lookup.started)?, HostRef(ended.lookup.client));
        let mut asked = ended.name.to_string();
        same.code_page.decode_escapes(&mut asked);
        let row = rows.iter().find(|(_, who, name, hosts)| {
            let is_named = hosts.is_empty() || hosts.iter().any(|it| it == same.name_of(client));
            *who == same.group_of(client).name && *name == asked && is_named
        });
        row.map(|row| row.0).filter(|_| ended.lookup.answer != Right || is_slow(ended))
    };
    let mut investigation = Investigation::new(plan, Some(Box::new(select)));
    investigation.asks_all = true;
    let options = RunOptions {
        seed: Some(result.seed),
        until: Some(SimTime::ZERO + result.sim_time),
        progress: Some(&mut |_| !stopped()),
        investigation: Some(&mut investigation),
        skips_evaluation: true,
        ..RunOptions::default()
    };
    run(&result.scenario, plan, options)?;
    for (index, mut findings) in investigation.of_lookups {
        tidy(&mut findings.causes, plan);
        let worst = impact.needs[index].worst.as_mut().expect("only harmed needs are selected");
        // An event is usually the planned change itself. The reader wants to know why no other
        // method takes over.
        let first = findings.causes.into_iter().min_by_key(|it| it.kind == CauseKind::Event);
        worst.cause = first.map(|cause| {
            let Cause { code, host, summary, settings, .. } = cause;
            ImpactCause { code: code.into(), host, summary, settings }
        });
    }
    Ok(())
}

/// Removes repeated causes and decodes the names in the others.
fn tidy(causes: &mut Vec<Cause>, plan: &Plan) {
    let mut seen = SortedSet::new();
    causes.retain(|cause| seen.insert(cause.summary.clone()));
    for Cause { summary, path, .. } in causes {
        let texts = path.iter_mut().map(|hop| &mut hop.description).chain([summary]);
        texts.for_each(|text| plan.code_page.decode_escapes(text));
    }
}

fn ask_first_questions(
    violation: &Violation,
    expect: Option<&ExpectPlan>,
    inquiry: &mut Inquiry<'_>,
) {
    if let Some(lookup) = &violation.lookup {
        inquiry.ask(lookup);
    } else if let Some(invariant) = &violation.invariant {
        inquiry.ask(&FailedInvariant(invariant.clone()));
    } else if let Some(expect) = expect {
        for fact in expect.condition.facts.iter() {
            inquiry.ask(fact);
        }
        match &expect.condition.evaluation {
            ConditionEvaluation::Metric(metric)
                if is_too_bad(metric, inquiry.is_wanted) != Some(false) =>
            {
                inquiry.ask(&FailedMetric(metric.name.clone()));
            }
            ConditionEvaluation::Event(hosts, id) if !inquiry.is_wanted => {
                inquiry.ask(&UnexpectedEvent(*id, hosts.to_vec()));
            }
            ConditionEvaluation::Event(hosts, id) if hosts.len() <= SILENT_HOSTS_MAX => {
                for &host in hosts {
                    if inquiry.ask(&HostUnavailable(host)).is_none() {
                        let name = inquiry.name(host);
                        inquiry.passed(
                            host,
                            "host.running",
                            format!("{name} runs, but has not logged event {id}"),
                        );
                    }
                }
            }
            _ => {}
        }
    }
}

/// Returns a selector for the lookup that best represents the failure of an expectation that no
/// single lookup has violated: the latest of the worst lookups.
fn representative_lookup(expect: Arc<ExpectPlan>) -> LookupSelector {
    let (mut worst, mut count, mut next) = (SimDuration::ZERO, 0, 1);
    let is_wanted = expect.kind.keyword() != ExpectationKind::Never;
    Box::new(move |ended| {
        let severity = match &expect.condition.evaluation {
            ConditionEvaluation::Lookup(test) if is_wanted && ended.lookup.answer != ClientDown => {
                (test(ended) == Some(false)).then_some(SimDuration::ZERO)
            }
            ConditionEvaluation::Tally(tally) if is_wanted => {
                let is_hit = (tally.counts)(ended.lookup.answer);
                let is_bad = !(tally.holds)(is_hit.into(), 1);
                let is_counted = HostRef(ended.lookup.client).index_in(&tally.hosts).is_some();
                (is_bad && is_counted).then_some(SimDuration::ZERO)
            }
            ConditionEvaluation::Metric(metric) => severity_for(metric, is_wanted, ended),
            _ => None,
        };
        let severity = severity.filter(|&severity| severity >= worst)?;
        count += 1;
        let is_due = count >= next || severity > worst * 2;
        worst = severity;
        is_due.then(|| {
            next = count + 1 + count / CANDIDATES_IN_FULL;
            0
        })
    })
}

/// Returns how much a lookup worsens a metric, or `None` if it does not. The result is the lookup's
/// duration for a metric of durations, and otherwise zero.
fn severity_for(
    metric: &MetricCondition,
    is_wanted: bool,
    ended: &CompletedLookup<'_>,
) -> Option<SimDuration> {
    let definition = metric.definition.filter(|_| is_too_bad(metric, is_wanted) == Some(true))?;
    let is = |results: &[LookupResult]| results.contains(&ended.lookup.answer);
    let worsens = match definition.name {
        "lookup.time" if !is(&[ClientDown]) => {
            return Some(ended.lookup.ended.since(ended.lookup.started));
        }
        "lookup.slow" | "impact.slowed" => is(&[Right]) && is_slow(ended),
        "lookup.failed" | "fault.LABEL.failed_lookups" => is(&[Failed]),
        "lookup.stale" => is(&[Stale, Ghost]),
        "lookup.wrong" => is(&[Wrong]),
        "lookup.host_down" => is(&[Ghost]),
        "loss.stale_answers" | "fault.LABEL.stale_answers" => is(&[Stale, Wrong, Ghost]),
        "lookup.absent" => is(&[RightlyAbsent]),
        "lookup.client_down" | "fault.LABEL.missed_lookups" => is(&[ClientDown]),
        "lookup.success" => !is(&[Right]),
        "lookup.within_1s" => !is(&[Right]) || is_slow(ended),
        "impact.cut_off" => is(&[Failed, Stale, Wrong]),
        "name.still_unresolved"
        | "name.unresolved_time"
        | "loss.unresolved_time"
        | "fault.LABEL.unresolved_time"
        | "fault.LABEL.recovery_time"
        | "fault.LABEL.not_recovered" => {
            is(&[Failed, Stale, Wrong]) || is(&[Right]) && is_slow(ended)
        }
        _ => false,
    };
    worsens.then_some(SimDuration::ZERO)
}

/// Returns whether the expectation limits how bad the metric may be, or `None` if neither direction
/// is bad. Damage explains nothing if an expectation fails because a metric is too good.
fn is_too_bad(metric: &MetricCondition, is_wanted: bool) -> Option<bool> {
    match (metric.definition?.better, is_wanted) {
        (Better::Less, true) | (Better::More, false) => Some(metric.limit.at_most.is_some()),
        (Better::More, true) | (Better::Less, false) => Some(metric.limit.at_least.is_some()),
        (Better::Neither, _) => None,
    }
}

fn is_slow(ended: &CompletedLookup<'_>) -> bool {
    ended.lookup.ended.since(ended.lookup.started).nanos() >= NOTICED_NS
}
