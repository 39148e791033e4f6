//! Explains what led to a failure.
//!
//! Reruns show which faults and steps were needed. A replay with tracing then serves the investigators, who
//! say how those did the harm. It also keeps the host actions that concern the failure's hosts and objects,
//! which are ranked heuristically by kind, relevance and age.
//!
//! A [`Clue`] refers to its action by the index in the trace, so a higher index is a later action.
//! Clues are chosen by weight, and reported latest first.

use super::causal_trace::{CausalTrace, Suspect, TracedAction};
use super::failure::Diagnosis;
use super::fixes::{Trials, mark_as_hypothetical};
use super::focus::Focus;
use super::reasons::{Clue, clues};
use crate::run::RunOptions;
use crate::studies::blame::Reruns;
use crate::studies::runner::TrialError;
use std::cmp::Reverse;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::figures::duration;
use winstorm_base::{SimDuration, SimTime, SortedSet, sort_by_key};
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::metrics::account::Incident;
use winstorm_scenario::metrics::{
    Amount, Cause, CauseRole, Explanation, Findings, HarmKind, Note, Origin, Reason, Relief,
};
use winstorm_scenario::{ConditionEvaluation, EntryRef, PerformsLookups, path_of};

/// The number of reasons listed in the short explanation of a failure.
const BRIEF: usize = 3;
/// The approximate number of reasons listed in the long explanation.
const CHAIN: usize = 14;

/// The maximum number of steps whose removal is tested, and of replays that date a failure.
const TRIALS_MAX: usize = 16;

/// The number of rows that the message diagram shows before the failure.
const ROWS_BEFORE: usize = 3_000;
/// The number of rows that the message diagram shows before and after each reason.
const ROWS_AROUND: usize = 60;

impl Diagnosis<'_> {
    /// Explains what led to the failure.
    ///
    /// # Errors
    ///
    /// Returns a [`TrialError`] if a replay is interrupted or cannot be built.
    pub fn why(&self) -> Result<Explanation, TrialError> {
        let at = self.failure_time()?;
        let (trace, mut findings) = self.investigating(|options| self.causal_trace(at, options))?;
        let focus = Focus::of(self, at, &trace, &findings);
        let mut clues = clues(&trace, &focus);
        let mut warnings = Vec::new();
        if self.violation.at == SimTime::ZERO {
            warnings
                .push("the failure is present from the start, before any host has acted".into());
        }
        if trace.from > SimTime::ZERO {
            let only = "only faults and steps were analyzed";
            warnings.push(format!(
                "the run is too large to trace in full: before {}, {only}",
                trace.from
            ));
        }

        let mut reruns = Reruns::new(self.plan, self.result, self.runner, self.snapshots);
        let mut incident = self.incident.clone();
        let mut steps = Vec::new();
        // A cause that is dropped below may still have suggested a setting that helps.
        let suggesting = findings.causes.clone();
        if let Some(incident) = &mut incident {
            if incident.blame.is_none() {
                reruns = if self.is_quick { reruns } else { reruns.thorough() };
                incident.blame = reruns.blame(incident)?;
            }
            steps = self.needed_steps(incident, &trace, &mut reruns, &mut warnings)?;
            self.keep_causes_of_needed_faults(incident, &mut findings, &reruns)?;
        }

        // The lists of events have the last occurrence of each fault that was needed.
        let suspects = self.suspects(&trace);
        let mut seen = SortedSet::new();
        let is_needed = |clue: &&Clue| match trace.actions[clue.index].suspect {
            Some(Suspect::Fault(index)) => {
                let name = &self.result.faults[index].name;
                incident.as_ref().is_some_and(|own| own.charges(name)) && seen.insert(name)
            }
            _ => steps.iter().any(|&(index, _)| index == clue.index),
        };
        let needed = Vec::from_iter(suspects.iter().rev().filter(is_needed).take(BRIEF));
        sort_by_key(&mut clues, |clue| {
            Reverse((clue.weight, clue.reason.at, clue.reason.description.len()))
        });
        let brief = latest_first(top_clues(&clues, BRIEF).collect());
        let chain = latest_first(top_clues(&clues, CHAIN - BRIEF).chain(needed).collect());
        let all = latest_first(clues.iter().chain(&suspects).collect());
        let needed_steps =
            steps.into_iter().map(|(index, rest)| (self.reason_of(index, &trace), rest)).collect();
        let around = top_clues(&clues, CHAIN - BRIEF)
            .map(|clue| trace.excerpt(clue.index, ROWS_AROUND, ROWS_AROUND));
        let excerpts =
            around.chain([trace.excerpt(trace.actions.len(), ROWS_BEFORE, 0)]).flatten().collect();

        let hosts = self.hosts_involved(&findings, &focus, &trace);
        drop(trace);
        let is_involved = |name: &str| {
            let mut objects = self.violation.objects.iter().chain(&self.violation.scope);
            hosts.contains(name) || objects.any(|object| object == name)
        };
        let mut failure = self.failure.clone();
        if let Some(index) = self.failure_index() {
            warnings.extend(Trials::new(self).complete(&mut findings, suggesting, &is_involved)?);
            if !self.is_quick && self.result.doubts.weighed.is_empty() {
                failure = self.weighed(self.plan, self.result)?.expectations.swap_remove(index);
            }
        }
        Ok(Explanation {
            failure,
            at,
            incident,
            needed_steps,
            findings,
            notes: self.notes_about(&hosts),
            brief,
            chain,
            all,
            warnings,
            excerpts,
        })
    }

    /// Returns the steps that `incident` needed, by their indices in `trace` and in order, each with the
    /// outcome without it. Only the latest steps are tried if there are many.
    fn needed_steps(
        &self,
        incident: &Incident,
        trace: &CausalTrace,
        reruns: &mut Reruns<'_>,
        warnings: &mut Vec<String>,
    ) -> Result<Vec<(usize, Relief)>, TrialError> {
        let mut steps = Vec::new();
        for (index, action) in trace.actions.iter().enumerate() {
            // A step that performs a lookup reveals a failure, but does not cause it.
            if let Some(suspect @ Suspect::Step(step)) = action.suspect
                && !self.is_lookup_step(suspect)
                && action.incident.at <= incident.end()
                && steps.iter().all(|&(_, known)| known != EntryRef::Step(step))
            {
                steps.push((index, EntryRef::Step(step)));
            }
        }
        let (all, tried) = (steps.len(), steps.len().min(self.trial_runs()).min(TRIALS_MAX));
        if tried < all {
            warnings.push(format!("tested the removal of the last {tried} of {all} steps"));
        }
        let (indices, entries): (Vec<_>, Vec<_>) = steps.split_off(all - tried).into_iter().unzip();
        let reliefs = indices.into_iter().zip(reruns.relief_without_each(&entries, incident)?);
        Ok(reliefs.filter_map(|(index, relief)| Some((index, relief?))).collect())
    }

    /// Drops the causes that name a fault which reruns have cleared of `incident`. If that leaves no cause,
    /// the run without those faults is investigated instead. A failure keeps its causes if that finds none.
    fn keep_causes_of_needed_faults(
        &self,
        incident: &Incident,
        findings: &mut Findings,
        reruns: &Reruns<'_>,
    ) -> Result<(), TrialError> {
        let Some(blame) = &incident.blame else { return Ok(()) };
        let mut without = reruns.begun_by(incident.end());
        without.retain(|&fault| {
            let name = self.plan.label_of(fault);
            // A fault that prevents worse harm may still be how this harm came about.
            let may_explain =
                blame.needed.is_empty() && blame.helpful.iter().any(|own| own == name);
            !incident.charges(name) && !may_explain
        });
        let is_cleared = |name: &String| without.iter().any(|&own| self.plan.label_of(own) == name);
        let is_kept = |cause: &Cause| !cause.fault.as_ref().is_some_and(is_cleared);
        if findings.causes.is_empty() || findings.causes.iter().any(is_kept) {
            // A check that presupposes a fault, as that of a failover does, fails without it too. The fault
            // has still begun the outage that the other causes describe.
            let may_presuppose = incident.kind == HarmKind::Failure && blame.needed.is_empty();
            let began_it = |cause: &Cause| cause.role == Some(CauseRole::Trigger);
            findings.causes.retain(|cause| is_kept(cause) || may_presuppose && began_it(cause));
            return Ok(());
        }
        if let Some(index) = incident.expectation.filter(|_| !blame.needed.is_empty()) {
            // If the check fails without any fault, it presupposes a cleared one. The run without that one
            // would then fail for a reason that has nothing to do with the needed faults.
            let options =
                RunOptions { without: reruns.begun_by(incident.end()), ..RunOptions::default() };
            let calm = self.run_plan(self.plan, options)?;
            if !self.result.is_failure_gone(index, &calm) {
                return Ok(());
            }
        }
        let options = RunOptions { without: without.clone(), ..RunOptions::default() };
        let result = self.run_plan(self.plan, options)?;
        let is_later = |other: &Diagnosis<'_>| {
            incident.kind == HarmKind::Failure && other.violation.at > self.violation.at
        };
        match self.of_other_run(self.plan, &result) {
            // The faults have at least brought the failure forward, and no other explains it.
            Some(other) if blame.needed.is_empty() && is_later(&other) => {}
            Some(other) => {
                let names = without.iter().map(|&own| format!("`{}`", self.plan.label_of(own)));
                let condition = format!("without {}", abbreviate_list(names));
                let mut causes = Diagnosis { without, ..other }.causes()?.causes;
                for cause in &mut causes {
                    mark_as_hypothetical(cause, &condition, &[]);
                }
                // A check can fail for one reason with the faults, and for an unknown one without them.
                if !causes.is_empty() || incident.kind != HarmKind::Failure {
                    findings.causes = causes;
                }
            }
            None => findings.causes.clear(),
        }
        Ok(())
    }

    /// Returns the names of the hosts that the failure involves, and of their templates.
    fn hosts_involved(
        &self,
        findings: &Findings,
        focus: &Focus,
        trace: &CausalTrace,
    ) -> SortedSet<String> {
        let hops = findings.causes.iter().flat_map(|cause| &cause.path).chain(&findings.ruled_out);
        let investigated =
            hops.map(|hop| &*hop.host).chain(findings.causes.iter().map(|cause| &*cause.host));
        let names = SortedSet::from_iter(
            investigated.chain(focus.parties().map(|party| trace.name(party))),
        );
        let hosts = self.plan.host_refs().filter(|&host| names.contains(self.plan.name_of(host)));
        let name_and_template =
            |host| [self.plan.name_of(host).into(), self.plan.group_of(host).template.clone()];
        hosts.flat_map(name_and_template).collect()
    }

    /// Returns the loader's warnings that point at one of `hosts`, at a setting of those hosts, at
    /// an object of the failure or at the failed expectation.
    fn notes_about(&self, hosts: &SortedSet<String>) -> Vec<Note> {
        let source = &self.plan.source;
        let index = self.failure_index().map(|index| (index + 1).to_string());
        let is_related = |keys: &[String]| match keys {
            [top, name, ..] if top == ScenarioKeys::HOST => hosts.contains(name),
            [top, number, ..] => top == ScenarioKeys::EXPECT && Some(number) == index.as_ref(),
            _ => false,
        };
        let settings = if self.plan.notes.is_empty() { Vec::new() } else { source.settings() };
        let related = settings.iter().filter(|(keys, _)| is_related(keys));
        let places =
            Vec::from_iter(related.filter_map(|(keys, _)| source.origin_of(&path_of(keys))));

        let concerns = |note: &&Note| {
            let written = note.underlined.trim_matches(['"', '\'']);
            let is_object =
                |object: &String| stem_of(object).eq_ignore_ascii_case(stem_of(written));
            places.contains(&Origin::File { file: note.file.clone(), line: note.line })
                || hosts.contains(written)
                || self.violation.objects.iter().any(is_object)
        };
        self.plan.notes.iter().filter(concerns).cloned().collect()
    }

    /// Returns the time at which the failure occurred.
    ///
    /// A limit on a metric is checked only at the end of the run. If the metric cannot decrease,
    /// this method replays ever shorter runs to find the earliest time at which the limit was
    /// exceeded. That is no later than the end of the incident that gave the metric its value.
    pub(super) fn failure_time(&self) -> Result<SimTime, TrialError> {
        const PRECISION: u64 = SimDuration::from_millis(1).0;
        let mut valid = 0;
        let mut broken = self.violation.at.0;
        let fails_by = |until| -> Result<bool, TrialError> {
            let options = RunOptions { until: Some(SimTime(until)), ..RunOptions::default() };
            let shorter = self.rerun(options)?;
            // An earlier and shorter wait may miss the limit too, but the verdict names the longest.
            let longest =
                self.incident.as_ref().filter(|own| matches!(own.amount, Amount::Time(_)));
            let is_less = longest.is_some_and(|own| self.result.relief_in(&shorter, own).is_some());
            Ok(self.violation_in(&shorter).is_some() && !is_less)
        };
        let evaluation = self.expectation().map(|expect| &expect.condition.evaluation);
        let is_metric = matches!(evaluation, Some(ConditionEvaluation::Metric(_)));
        if is_metric && self.trial_runs() >= TRIALS_MAX && fails_by(broken.saturating_sub(1))? {
            while broken - valid > PRECISION {
                let middle = valid.midpoint(broken);
                if fails_by(middle)? {
                    broken = middle;
                } else {
                    valid = middle;
                }
            }
        }
        let ended =
            self.incident.as_ref().filter(|_| is_metric).map_or(SimTime::MAX, Incident::end);
        Ok(SimTime(broken).min(ended))
    }

    /// Returns a clue for each fault occurrence and step in `trace`, in order.
    fn suspects(&self, trace: &CausalTrace) -> Vec<Clue> {
        let indices = (0..trace.actions.len()).filter(|&own| trace.actions[own].suspect.is_some());
        let clue = |index| {
            let reason = self.reason_of(index, trace);
            Clue { reason, index, role_shape: Default::default(), weight: 0 }
        };
        indices.map(clue).collect()
    }

    pub(super) fn is_lookup_step(&self, suspect: Suspect) -> bool {
        let Suspect::Step(step) = suspect else { return false };
        self.plan.steps[step.index()].action.facts.has::<PerformsLookups>()
    }

    /// Describes the step at `index` in `trace`, or the fault with its targets and duration.
    fn reason_of(&self, index: usize, trace: &CausalTrace) -> Reason {
        let action @ TracedAction { incident, suspect, .. } = &trace.actions[index];
        let mut description = incident.description.clone();
        if let Some(Suspect::Fault(occurrence)) = *suspect {
            let span = &self.result.faults[occurrence];
            description.clone_from(&span.description);
            if span.until >= self.result.end() {
                description += ", until the end of the run";
            } else if span.from < span.until {
                description +=
                    &format!(", for {}", duration(span.until.since(span.from).as_secs_f64()));
            }
        }
        Reason { at: incident.at, who: trace.actor_label(action).into(), description }
    }
}

/// Returns the reasons of `clues`, one per action, with the latest action first.
fn latest_first(mut clues: Vec<&Clue>) -> Vec<Reason> {
    sort_by_key(&mut clues, |clue| Reverse(clue.index));
    clues.dedup_by_key(|clue| clue.index);
    clues.iter().map(|clue| clue.reason.clone()).collect()
}

/// Returns a name without its suffix, which a file spells `files#1c` and a trace `FILES<1C>`.
fn stem_of(name: &str) -> &str {
    name.split_once(['#', '<']).map_or(name, |(stem, _)| stem)
}

/// Returns the first `count` clues, skipping any that repeats an earlier clue. A clue is also
/// skipped if an earlier one has the same host and time.
fn top_clues<'a>(clues: &'a [Clue], count: usize) -> impl Iterator<Item = &'a Clue> {
    let mut shapes = SortedSet::new();
    let mut moments = SortedSet::new();
    let is_new = move |clue: &&'a Clue| {
        moments.insert((clue.reason.at, &clue.reason.who)) && shapes.insert(&clue.role_shape)
    };
    clues.iter().filter(is_new).take(count)
}
