//! Asks the plugins' investigators for the cause of a failure.

use super::failure::Diagnosis;
use crate::run::RunOptions;
use crate::run::results::investigation::{Investigation, LookupSelector};
use crate::studies::runner::TrialError;
use std::cmp::Reverse;
use std::sync::Arc;
use winstorm_base::{SimDuration, sort_by_key};
use winstorm_scenario::metrics::definition::Better;
use winstorm_scenario::metrics::lookups::Harm;
use winstorm_scenario::metrics::lookups::LookupResult::{
    self, ClientDown, Failed, Ghost, Right, RightlyAbsent, Stale, Wrong,
};
use winstorm_scenario::metrics::{Cause, CauseKind, ExpectationKind, Findings, Violation};
use winstorm_scenario::{
    CompletedLookup, ConditionEvaluation, ExpectPlan, FailedInvariant, FailedMetric,
    HostUnavailable, Inquiry, MetricCondition, Plan, UnexpectedEvent,
};
use winstorm_sim::HostId;

/// The number of candidates for the representative lookup that are all investigated. Beyond it,
/// ever fewer are, so that the cost grows with the logarithm of their number.
const CANDIDATES_IN_FULL: u64 = 32;

/// The maximum number of hosts that are examined when an event was not logged.
const SILENT_HOSTS_MAX: usize = 4;

/// The number under which the findings about the representative lookup are stored.
const REPRESENTATIVE: usize = 0;

impl Diagnosis<'_> {
    /// Returns the causes of the failure, at the cost of at most one replay. No fix is tested.
    ///
    /// # Errors
    ///
    /// Returns a [`TrialError`] if the replay is interrupted or cannot be built.
    pub fn causes(&self) -> Result<Findings, TrialError> {
        let ((), findings) = self.investigating(|options| {
            self.rerun(RunOptions { skips_evaluation: true, ..options }).map(drop)
        })?;
        Ok(findings)
    }

    /// Calls `replay` with the options of a replay that investigates the failure.
    pub(super) fn investigating<T>(
        &self,
        replay: impl FnOnce(RunOptions<'_>) -> Result<T, TrialError>,
    ) -> Result<(T, Findings), TrialError> {
        let expect = self.expectation().cloned();
        let violation = self.violation.clone();
        let is_wanted = self.failure.kind != ExpectationKind::Never;
        let needs_lookup = violation.lookup.is_none() && violation.invariant.is_none();
        let select = if needs_lookup { expect.clone().map(representative_lookup) } else { None };
        let longest_failover = self.result.measured.longest_failover;
        let mut investigation = Investigation::new(select);
        investigation.last_questions = Some(Box::new(move |inquiry| {
            inquiry.is_wanted = is_wanted;
            inquiry.longest_failover = longest_failover;
            inquiry.violation = Some(violation.clone());
            ask_first_questions(&violation, expect.as_deref(), inquiry);
        }));

        let value = replay(RunOptions {
            until: Some(self.violation.covers_until.unwrap_or(self.violation.at)),
            investigation: Some(&mut investigation),
            ..RunOptions::default()
        })?;

        let at_end = &mut investigation.at_end;
        if self.violation.hosts.is_empty() && at_end.subjects.is_empty() {
            at_end.subjects = at_end.causes.iter().map(|cause| cause.host.clone()).collect();
        }
        let of_lookup = investigation.of_lookups.remove(&REPRESENTATIVE);
        let mut findings = match of_lookup {
            Some(findings) if investigation.at_end.causes.is_empty() => findings,
            _ => investigation.at_end,
        };
        decode_names(&mut findings.causes, self.plan);
        self.sort_causes(&mut findings.causes);
        for hop in &mut findings.ruled_out {
            self.plan.code_page.decode_escapes(&mut hop.description);
        }
        Ok((value, findings))
    }

    /// Puts `causes` into the order that [`Findings::causes`] documents.
    pub(super) fn sort_causes(&self, causes: &mut [Cause]) {
        // Within one role, the investigator's order leads from the effect to the fault behind it.
        sort_by_key(causes, |cause| {
            let is_standing = cause.role.is_none() && !self.is_change_in_period(cause);
            (Reverse(cause.role), is_standing)
        });
    }

    /// Returns `true` if `cause` is something that happened in the period that failed, rather than a
    /// standing setting, a timer, or a fault that was over by then.
    fn is_change_in_period(&self, cause: &Cause) -> bool {
        let [since, at] = [self.violation.since, self.violation.at];
        let is_active = |label: &String| {
            let mut spans = self.result.faults.iter().filter(|span| span.name == *label);
            spans.any(|span| span.from <= at && since <= span.until)
        };
        cause.kind == CauseKind::Event && cause.fault.as_ref().is_none_or(is_active)
    }
}

/// Converts the names in `causes` to the characters of the plan's code page.
pub(super) fn decode_names(causes: &mut [Cause], plan: &Plan) {
    for Cause { summary, path, .. } in causes {
        for hop in path {
            plan.code_page.decode_escapes(&mut hop.description);
        }
        plan.code_page.decode_escapes(summary);
    }
}

fn ask_first_questions(
    violation: &Violation,
    expect: Option<&ExpectPlan>,
    inquiry: &mut Inquiry<'_>,
) {
    if let Some(lookup) = &violation.lookup {
        inquiry.ask(lookup);
    } else if let Some(invariant) = violation.invariant {
        inquiry.ask(&FailedInvariant(invariant));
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
    let mut worst = SimDuration::ZERO;
    let mut count = 0;
    let mut next = 1;
    let is_wanted = expect.kind.keyword() != ExpectationKind::Never;
    Box::new(move |ended| {
        let severity = match &expect.condition.evaluation {
            ConditionEvaluation::Lookup(_, test)
                if is_wanted && ended.lookup.answer != ClientDown =>
            {
                (test(ended) == Some(false)).then_some(SimDuration::ZERO)
            }
            ConditionEvaluation::Tally(tally) if is_wanted => {
                let is_hit = (tally.counts)(ended.lookup.answer);
                let is_bad = !(tally.holds)(is_hit.into(), 1);
                let is_counted = HostId(ended.lookup.client).index_in(&tally.hosts).is_some();
                (is_bad && is_counted).then_some(SimDuration::ZERO)
            }
            ConditionEvaluation::Metric(metric) => severity_for(metric, is_wanted, ended),
            _ => None,
        };
        let severity = severity.filter(|&severity| severity >= worst)?;
        count += 1;
        let is_due = count >= next || severity > worst * 2;
        worst = severity;
        if !is_due {
            return None;
        }
        next = count + 1 + count / CANDIDATES_IN_FULL;
        Some(REPRESENTATIVE)
    })
}

/// Returns how much a lookup worsens a metric, or `None` if it does not. The result is the lookup's
/// duration for a metric of durations, and otherwise zero.
fn severity_for(
    metric: &MetricCondition,
    is_wanted: bool,
    ended: &CompletedLookup<'_>,
) -> Option<SimDuration> {
    if is_too_bad(metric, is_wanted) != Some(true) {
        return None;
    }
    let definition = metric.definition?;
    let is = |results: &[LookupResult]| results.contains(&ended.lookup.answer);
    let harm = ended.lookup.harm();
    let worsens = match definition.name {
        "lookup.time" if !is(&[ClientDown]) => {
            return Some(ended.lookup.duration());
        }
        "lookup.slow" | "impact.slowed" => harm == Some(Harm::Slow),
        "lookup.failed" => is(&[Failed]),
        "lookup.stale" => is(&[Stale, Ghost]),
        "lookup.wrong" => is(&[Wrong]),
        "lookup.host_down" => is(&[Ghost]),
        "loss.stale_answers" => is(&[Stale, Wrong, Ghost]),
        "lookup.absent" => is(&[RightlyAbsent]),
        "lookup.client_down" => is(&[ClientDown]),
        "lookup.success" => !is(&[Right]),
        "lookup.within_1s" => harm.is_some(),
        "impact.cut_off" => is(&[Failed, Stale, Wrong]),
        "name.still_unresolved" | "loss.unresolved_time" => {
            is(&[Failed, Stale, Wrong]) || harm == Some(Harm::Slow)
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
