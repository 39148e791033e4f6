//! Explains what led to a failure.
//!
//! The run is replayed with tracing, and the host actions that concern the failure's hosts and
//! objects are kept. They are ranked heuristically by kind, relevance and age. Whether a fault or
//! step is to blame is tested rather than guessed: the run is replayed without it. The same replay
//! serves the investigators, whose causes are shown above the ranked actions.
//!
//! A [`Clue`] refers to its action by the index in the trace, so a higher index is a later action.
//! Clues are chosen by weight, and reported latest first. The faults and steps (the *suspects*) are
//! ranked apart from them, by their [`Blame`].

use super::causal_trace::{CausalTrace, Suspect, TracedAction};
use super::failure::{Diagnosis, without};
use super::fixes::Trials;
use super::focus::Focus;
use super::reasons::{Clue, clues, is_lost};
use crate::run::RunOptions;
use crate::studies::runner::TrialError;
use std::cmp::Reverse;
use winstorm_base::figures::duration;
use winstorm_base::{SimDuration, SimTime, SortedSet, sort_by_key};
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::metrics::{
    Cause, CauseKind, Explanation, Findings, IncidentKind, Note, Origin, Reason, RunResult,
    Verdict, Violation,
};
use winstorm_scenario::{ConditionEvaluation, PerformsLookups, amounts, path_of};

/// The number of reasons listed in the short explanation of a failure.
const BRIEF: usize = 3;
/// The approximate number of reasons listed in the long explanation.
const CHAIN: usize = 14;

/// The maximum number of replays that test whether a fault or step caused the failure. Each such
/// replay omits one fault or step.
const TRIALS_MAX: usize = 16;

/// The number of rows that the message diagram shows before the failure.
const ROWS_BEFORE: usize = 3_000;
/// The number of rows that the message diagram shows before and after each reason.
const ROWS_AROUND: usize = 60;

/// How strongly the evidence points at a suspect, weakest first.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Blame {
    /// Nothing links the suspect to the failure, so it is never the root cause.
    Unrelated,
    /// The suspect affects the failure's subject, but its trial did not incriminate it.
    Unconfirmed,
    /// The suspect affects the failure's subject, and has had no trial.
    Untested,
    /// A different failure occurs without the suspect.
    Shaping,
    /// The failure occurs later or never without the suspect. Holds the sum of the bonuses below.
    Necessary(u8),
}

/// The bonus for a necessary fault that directly targets the subject of the failure.
const DIRECT_FAULT_BONUS: u8 = 2;
/// The bonus for a fault whose removal prevents the failure, rather than delays it.
const DECISIVE_FAULT_BONUS: u8 = 3;
/// The bonus for a step whose removal prevents the failure, rather than delays it.
const DECISIVE_STEP_BONUS: u8 = 1;

/// A fault or step that preceded the failure.
struct Accused {
    /// The line about it. Its weight is not used.
    clue: Clue,
    blame: Blame,
}

impl Accused {
    fn is_necessary(&self) -> bool {
        matches!(self.blame, Blame::Necessary(_))
    }
}

/// The faults and steps that preceded the failure, and what the trials without them have shown.
struct Suspects {
    accused: Vec<Accused>,
    /// The index in the trace of each suspect without which the expectation passes.
    sufficient: SortedSet<usize>,
    warnings: Vec<String>,
}

/// The evidence about a suspect before its trial.
#[derive(Copy, Clone)]
struct Suspicion {
    guess: Blame,
    is_fault: bool,
    /// Whether the suspect directly targets the subject of the failure.
    is_direct: bool,
}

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
        let Suspects { accused, sufficient, mut warnings } = self.suspects(&trace, &focus)?;
        if trace.from > SimTime::ZERO {
            let only = "only faults and steps were analyzed";
            warnings.push(format!(
                "the run is too large to trace in full: before {}, {only}",
                trace.from
            ));
        }

        // The short explanation ends with the root cause.
        let root = root_cause(&accused, &trace);
        if let Some(lost) = root.and_then(|root| self.message_lost_to(root, &mut clues, &trace)) {
            lost.weight = i32::MAX;
        }
        let root = root.map(|root| &root.clue);

        let room = BRIEF - usize::from(root.is_some());
        sort_by_key(&mut clues, |clue| {
            Reverse((clue.weight, clue.reason.at, clue.reason.description.len()))
        });
        let brief = latest_first(top_clues(&clues, room).chain(root).collect());
        let necessary = accused.iter().filter(|suspect| suspect.is_necessary());
        let needed = necessary.map(|suspect| &suspect.clue).take(BRIEF).chain(root);
        let chain = latest_first(top_clues(&clues, CHAIN - BRIEF).chain(needed).collect());
        let all =
            latest_first(clues.iter().chain(accused.iter().map(|suspect| &suspect.clue)).collect());
        let around = top_clues(&clues, CHAIN - BRIEF)
            .map(|clue| trace.excerpt(clue.index, ROWS_AROUND, ROWS_AROUND));
        let excerpts =
            around.chain([trace.excerpt(trace.actions.len(), ROWS_BEFORE, 0)]).flatten().collect();

        // The ranked actions explain a violated invariant better than the fault that exposed it.
        if findings.causes.is_empty()
            && self.violation.invariant.is_none()
            && let Some(root) = root
            && sufficient.contains(&root.index)
        {
            findings.causes.push(self.cause_from(&trace.actions[root.index]));
        }
        // An outage may have needed further faults, whose part in it no investigator has seen.
        if findings.critical_path.is_some() {
            let faults = sufficient.iter().map(|&index| &trace.actions[index]);
            for cause in
                faults.filter(|action| is_fault(action)).map(|action| self.cause_from(action))
            {
                if findings.causes.iter().all(|known| known.fault != cause.fault) {
                    findings.causes.push(cause);
                }
            }
        }
        let hosts = self.hosts_involved(&findings, &focus, &trace);
        drop(trace);
        let is_involved = |name: &str| {
            let mut objects = self.violation.objects.iter().chain(&self.violation.scope);
            hosts.contains(name) || objects.any(|object| object == name)
        };
        let mut failure = self.failure.clone();
        if let Some(index) = self.failure_index() {
            warnings.extend(Trials::new(self).complete(&mut findings, &is_involved)?);
            if !self.is_quick && self.result.weighed.is_empty() {
                failure = self.weighed(self.plan, self.result)?.expectations.swap_remove(index);
            }
        }
        Ok(Explanation {
            failure,
            at,
            findings,
            notes: self.notes_about(&hosts),
            brief,
            chain,
            all,
            warnings,
            excerpts,
        })
    }

    /// Returns the fault or step in `action`, without which the run passes, as a cause.
    fn cause_from(&self, action: &TracedAction) -> Cause {
        let suspect = action.suspect.expect("the action is a fault or step");
        let (code, noun, label) = match suspect {
            Suspect::Fault(index) => ("trial.fault", "fault", &self.result.faults[index].name),
            Suspect::Step(step) => ("trial.step", "step", &self.plan.steps[step.index()].label),
        };
        let summary = format!(
            "Found by trial: the failure does not occur without the {noun} `{label}` at {} ({}).",
            amounts::clock(action.incident.at),
            self.describe_suspect(action, suspect)
        );
        let host = action.incident.about.first().cloned().unwrap_or_default();
        let fault = is_fault(action).then(|| label.clone());
        Cause { fault, ..Cause::new(code, CauseKind::Event, host, summary) }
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

    /// Returns the clue for the last message lost while the fault `root` was active. That message
    /// shows how a network fault led to the failure.
    ///
    /// Returns `None` unless `root` is a network fault that is necessary for the failure. Also
    /// returns `None` if the failure is an invariant violation, which lost messages never excuse.
    fn message_lost_to<'c>(
        &self,
        root: &Accused,
        clues: &'c mut [Clue],
        trace: &CausalTrace,
    ) -> Option<&'c mut Clue> {
        let Suspect::Fault(occurrence) = trace.actions[root.clue.index].suspect? else {
            return None;
        };
        let span = &self.result.faults[occurrence];
        if !root.is_necessary() || !span.hit.is_empty() || self.violation.invariant.is_some() {
            return None;
        }
        let is_during =
            |clue: &Clue| (span.from..=span.until).contains(&clue.reason.at.as_secs_f64());
        let lost =
            clues.iter_mut().filter(|clue| is_during(clue) && is_lost(&trace.actions[clue.index]));
        lost.max_by_key(|clue| clue.index)
    }

    /// Returns the time at which the failure occurred.
    ///
    /// A limit on a metric is checked only at the end of the run. If the metric cannot decrease,
    /// this method replays ever shorter runs to find the earliest time at which the limit was
    /// exceeded.
    pub(super) fn failure_time(&self) -> Result<SimTime, TrialError> {
        const PRECISION: u64 = SimDuration::from_millis(1).0;
        let mut valid = 0;
        let mut broken = self.violation.at.0;
        let fails_by = |until| -> Result<bool, TrialError> {
            let options = RunOptions { until: Some(SimTime(until)), ..RunOptions::default() };
            Ok(self.violation_in(&*self.rerun(options)?).is_some())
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
        Ok(SimTime(broken))
    }

    /// Returns a clue for each fault and step that preceded the failure. As far as the budget
    /// allows, the run is replayed without each of them, and the clue states whether the failure
    /// still occurred.
    fn suspects(&self, trace: &CausalTrace, focus: &Focus) -> Result<Suspects, TrialError> {
        // The trials go first to the suspects that touch the subject, and among them to the latest.
        let actions = trace.actions.iter().enumerate().rev();
        let mut ranked: Vec<_> =
            actions.filter_map(|(index, action)| Some((index, action, action.suspect?))).collect();
        sort_by_key(&mut ranked, |(_, action, _)| !focus.is_touched_by(action, trace));
        let trials = self.trial_runs().min(TRIALS_MAX);
        let has_faults = ranked.iter().any(|(_, action, _)| is_fault(action));
        let fails_without_faults = has_faults && trials > 0 && self.recurs_without_faults()?;

        let mut results = Vec::new();
        let try_without = |rank: u64| {
            let (.., suspect) = ranked[rank as usize];
            self.trial(self.plan, without(suspect))
        };
        self.runner.try_each(trials.min(ranked.len()) as u64, try_without, |_, trial| {
            results.push(trial)
        })?;

        let mut accused = Vec::new();
        let mut sufficient = SortedSet::new();
        for (rank, &(index, action, suspect)) in ranked.iter().enumerate() {
            let is_fault = is_fault(action);
            let is_direct = focus.is_hit_by(action, trace);
            let may_be_cause = if is_fault {
                focus.is_touched_by(action, trace) && !fails_without_faults
            } else {
                is_direct
            };
            let guess = if may_be_cause && !self.is_ineffective(suspect) {
                Blame::Untested
            } else {
                Blame::Unrelated
            };

            let (mut blame, outcome) = if let Some(trial) = results.get(rank) {
                if self.is_cured_in(trial, action, suspect) {
                    sufficient.insert(index);
                }
                self.weigh_trial(trial, Suspicion { guess, is_fault, is_direct })
            } else {
                (guess, String::new())
            };
            // A step that performs a lookup reveals a failure, but does not cause it.
            if self.is_lookup_step(suspect) && self.violation.lookup.is_some() {
                blame = Blame::Unrelated;
            }

            let description = self.describe_suspect(action, suspect) + &outcome;
            let who = trace.actor_label(action).into();
            let reason = Reason { at: action.incident.at, who, description };
            let clue = Clue { reason, index, role_shape: Default::default(), weight: 0 };
            accused.push(Accused { clue, blame });
        }

        let mut warnings = Vec::new();
        if self.violation.at == SimTime::ZERO {
            warnings
                .push("the failure is present from the start, before any host has acted".into());
        } else if !has_faults && !self.result.faults.is_empty() {
            warnings.push("no fault had started when the failure occurred".into());
        } else if fails_without_faults {
            warnings.push(
                "the run also fails this check without any faults, possibly for another reason"
                    .into(),
            );
        }
        if ranked.len() > trials && self.failure_index().is_some() {
            let n = ranked.len();
            warnings.push(format!(
                "tested the removal of {trials} of the {n} faults and steps before the failure"
            ));
        }
        Ok(Suspects { accused, sufficient, warnings })
    }

    /// Replays the run without any faults, and returns whether the same failure occurs as soon.
    fn recurs_without_faults(&self) -> Result<bool, TrialError> {
        let trial = self.trial(self.plan, self.without_faults())?;
        Ok(self
            .violation_in(&trial)
            .is_some_and(|other| self.is_as_soon(other) && self.is_alike(other)))
    }

    /// Returns whether the `trial` without `suspect` shows that its removal is a sufficient cure.
    fn is_cured_in(&self, trial: &RunResult, action: &TracedAction, suspect: Suspect) -> bool {
        if is_fault(action) {
            // Other expectations may rely on a fault. That makes it no less the cause of this one.
            self.passes_in(trial)
        } else {
            !self.is_lookup_step(suspect) && self.effect_of(self.plan, trial).is_some()
        }
    }

    pub(super) fn is_lookup_step(&self, suspect: Suspect) -> bool {
        let Suspect::Step(step) = suspect else { return false };
        self.plan.steps[step.index()].action.facts.has::<PerformsLookups>()
    }

    /// Returns the blame of a suspect, and a clause that describes the `trial` without it.
    fn weigh_trial(&self, trial: &RunResult, suspicion: Suspicion) -> (Blame, String) {
        let Suspicion { guess, is_fault, is_direct } = suspicion;
        let is_open =
            self.outcome_in(trial).is_some_and(|outcome| outcome.verdict == Verdict::Inconclusive);
        let direct = if is_fault && is_direct { DIRECT_FAULT_BONUS } else { 0 };
        let unconfirmed = guess.min(Blame::Unconfirmed);
        let this = if is_fault { "this fault" } else { "this step" };
        match self.violation_in(trial) {
            None if is_open => {
                (unconfirmed, format!("; without {this}, the check is inconclusive"))
            }
            None => {
                let bonus = if is_fault { DECISIVE_FAULT_BONUS } else { DECISIVE_STEP_BONUS };
                (
                    Blame::Necessary(direct + bonus),
                    format!("; without {this}, the failure does not occur"),
                )
            }
            Some(other) if !self.is_as_soon(other) => {
                let delayed =
                    format!("; without {this}, the failure is delayed until {}", other.at);
                (Blame::Necessary(direct), delayed)
            }
            Some(other) if !self.is_alike(other) => {
                (Blame::Shaping, format!("; without {this}, a different failure occurs"))
            }
            Some(_) => (unconfirmed, format!("; the failure also occurs without {this}")),
        }
    }

    /// Returns whether `other` has the same first host and signature as the failure.
    fn is_alike(&self, other: &Violation) -> bool {
        other.hosts.first() == self.violation.hosts.first()
            && other.signature() == self.violation.signature()
    }

    /// Returns whether `suspect` is a fault that had had no effect by the time of the failure.
    fn is_ineffective(&self, suspect: Suspect) -> bool {
        let Suspect::Fault(index) = suspect else { return false };
        let span = &self.result.faults[index];
        span.had_no_effect || span.effective_from > Some(self.violation.at)
    }

    /// Describes a step, or a fault with its targets and duration.
    fn describe_suspect(&self, action: &TracedAction, suspect: Suspect) -> String {
        let Suspect::Fault(occurrence) = suspect else {
            return action.incident.description.clone();
        };
        let span = &self.result.faults[occurrence];
        let length = match span.until - span.from {
            _ if span.until >= self.result.sim_time.as_secs_f64() => {
                ", until the end of the run".into()
            }
            0.0 => String::new(),
            length => format!(", for {}", duration(length)),
        };
        format!("{}{length}", span.description)
    }
}

/// Returns the suspect with the most blame. Among equals, a fault is preferred to a step, and
/// then the latest, which is the nearest to the period that failed.
fn root_cause<'a>(accused: &'a [Accused], trace: &CausalTrace) -> Option<&'a Accused> {
    let related = accused.iter().filter(|suspect| suspect.blame != Blame::Unrelated);
    related.max_by_key(|Accused { clue, blame }| {
        (*blame, is_fault(&trace.actions[clue.index]), clue.index)
    })
}

fn is_fault(action: &TracedAction) -> bool {
    action.incident.kind == IncidentKind::Fault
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
