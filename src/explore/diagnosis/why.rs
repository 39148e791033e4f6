//! Explains what led to a failure.
//!
//! The run is replayed with tracing, and the host actions that concern the failure's hosts and
//! objects are kept. They are ranked heuristically by kind, relevance and age. Whether a fault or
//! step is to blame is tested rather than guessed: the run is replayed without it.

use super::case::{Inquest, InquestError, without};
use super::chronicle::{Chronicle, Deed, Suspect};
use super::focus::Focus;
use super::reasons::{Clue, clues, is_lost, without_figures};
use crate::run::RunOptions;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use winstorm_base::figures::duration;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::{Breach, Expected, Explanation, IncidentKind, Reason, Verdict};
use winstorm_scenario::{Choose, How};

/// The number of reasons in the short explanation. `CHAIN` is the number in the standard one.
const BRIEF: usize = 3;
const CHAIN: usize = 14;

/// The total event budget of the replays that omit a fault or step. `TRIALS_MAX` limits their
/// number.
const TRIAL_EVENTS: u64 = 4_000_000;
const TRIALS_MAX: usize = 16;

/// The number of message diagram rows before the failure. `ROWS_AROUND` is the number on each side
/// of a reason.
const ROWS_BEFORE: usize = 3_000;
const ROWS_AROUND: usize = 60;

/// The delay beyond which a failure in a replay counts as a different failure.
const SAME_WITHIN: SimDuration = SimDuration::from_secs(30);

/// The weights of faults and steps, on the same scale as those of host actions.
const NEEDED: i32 = 100;
const TOUCHING: i32 = 9;
const ASIDE: i32 = -100;

impl Inquest<'_> {
    /// Explains what led to the failure.
    ///
    /// # Errors
    ///
    /// Returns an [`InquestError`] if a replay is interrupted or cannot be built.
    pub fn why(&self) -> Result<Explanation, InquestError> {
        let (at, chronicle, focus) = self.scene()?;
        let mut remarks = Vec::new();
        let mut clues = clues(&chronicle, &focus);
        let suspects = self.suspects(&chronicle, &focus, &mut remarks)?;
        if chronicle.from > SimTime::ZERO {
            let from = chronicle.from;
            remarks.push(format!(
                "the run is large: before {from} only faults and steps were looked at"
            ));
        }
        // The short explanation ends with the root cause. Prefer a fault to a step, and then the
        // latest.
        let is_fault = |clue: &Clue| clue.reason.who == "fault";
        let root = suspects
            .iter()
            .filter(|it| it.weight > ASIDE)
            .max_by_key(|it| (it.weight, is_fault(it), it.place));
        if let Some(lost) = root.and_then(|root| self.stopped_by(root, &mut clues, &chronicle)) {
            lost.weight = NEEDED;
        }
        let waiting = self.waiting(at);
        let room = BRIEF - usize::from(root.is_some()) - usize::from(waiting.is_some());
        let told = |mut chosen: Vec<&Clue>| {
            chosen.sort_by_key(|clue| Reverse(clue.place));
            chosen.dedup_by_key(|clue| clue.place);
            Vec::from_iter(waiting.iter().chain(chosen.iter().map(|clue| &clue.reason)).cloned())
        };
        clues.sort_by_key(|clue| Reverse((clue.weight, clue.reason.at, clue.reason.says.len())));
        let brief = told(weightiest(&clues, room).chain(root).collect());
        let needed = suspects.iter().filter(|clue| clue.weight >= NEEDED).take(BRIEF).chain(root);
        let chain = told(weightiest(&clues, CHAIN - BRIEF).chain(needed).collect());
        let all = told(clues.iter().chain(&suspects).collect());
        let around = weightiest(&clues, CHAIN - BRIEF)
            .map(|clue| chronicle.excerpt(clue.place, ROWS_AROUND, ROWS_AROUND));
        let excerpts = around
            .chain([chronicle.excerpt(chronicle.deeds.len(), ROWS_BEFORE, 0)])
            .flatten()
            .collect();
        Ok(Explanation { failure: self.failure.clone(), at, brief, chain, all, remarks, excerpts })
    }

    /// Returns the last message lost while the necessary network fault `root` was active, since
    /// losing messages is all that such a fault does. Returns `None` for an invariant, which must
    /// hold whatever is lost.
    fn stopped_by<'c>(
        &self,
        root: &Clue,
        clues: &'c mut [Clue],
        chronicle: &Chronicle,
    ) -> Option<&'c mut Clue> {
        let Suspect::Fault(occurrence) = chronicle.deeds[root.place].suspect? else { return None };
        let span = &self.result.faults[occurrence];
        let explains = root.weight >= NEEDED && span.hit.is_empty() && self.breach.rule.is_none();
        let mut during = clues
            .iter_mut()
            .filter(|it| (span.from..=span.until).contains(&it.reason.at.as_secs_f64()));
        during.find(|clue| explains && is_lost(&chronicle.deeds[clue.place]))
    }

    /// Returns the time of the failure, the causal trace up to that time, and the subject of the
    /// failure.
    pub(super) fn scene(&self) -> Result<(SimTime, Chronicle, Focus), InquestError> {
        let at = self.moment()?;
        let chronicle = self.chronicle(at, RunOptions::default())?;
        let mut what = self.breach.what.clone();
        if at < self.breach.at {
            // A metric names no host, so use the action that has just completed.
            let last = chronicle.deeds.iter().rfind(|deed| deed.letter.is_none());
            what.extend(
                last.map(|deed| format!(" {} {}", chronicle.who(deed), deed.incident.says)),
            );
        }
        let focus = Focus::of(self, (at, &what), &chronicle);
        Ok((at, chronicle, focus))
    }

    /// Returns the time of the failure. A metric is evaluated at the end of the run; if it cannot
    /// decrease, it failed at the end of the shortest run that violates its limit.
    fn moment(&self) -> Result<SimTime, InquestError> {
        const PRECISION: u64 = SimDuration::from_millis(1).0;
        let (mut sound, mut broken) = (0, self.breach.at.0);
        let fails_by = |until| -> Result<bool, InquestError> {
            let options = RunOptions { until: Some(SimTime(until)), ..RunOptions::default() };
            Ok(self.breach_of(&self.again(options)?).is_some())
        };
        let is_measure =
            self.expectation().is_some_and(|it| matches!(it.condition.how, How::Measure(_)));
        if is_measure
            && self.runs_within(TRIAL_EVENTS) >= TRIALS_MAX
            && fails_by(broken.saturating_sub(1))?
        {
            while broken - sound > PRECISION {
                let middle = sound.midpoint(broken);
                *(if fails_by(middle)? { &mut broken } else { &mut sound }) = middle;
            }
        }
        Ok(SimTime(broken))
    }

    /// Describes what a failed goal was waiting for. Returns `None` for other kinds of expectation.
    fn waiting(&self, at: SimTime) -> Option<Reason> {
        let is_goal = matches!(self.failure.kind, Expected::Goal | Expected::Reach);
        let wanted = &self.expectation().filter(|_| is_goal)?.condition.says;
        let mut says = format!("is waiting for this: {wanted}");
        says.extend(
            (!self.failure.detail.contains(&self.breach.what))
                .then(|| format!("; but {}", self.breach.what)),
        );
        Some(Reason { at, who: "the goal".into(), says })
    }

    /// Returns a clue for each fault and step before the failure, with the outcome of a replay
    /// without it.
    fn suspects(
        &self,
        chronicle: &Chronicle,
        focus: &Focus,
        remarks: &mut Vec<String>,
    ) -> Result<Vec<Clue>, InquestError> {
        let deeds = chronicle.deeds.iter().enumerate().rev();
        let mut all: Vec<_> =
            deeds.filter_map(|(place, deed)| Some((place, deed, deed.suspect?))).collect();
        all.sort_by_cached_key(|(_, deed, _)| !focus.is_touched_by(deed, chronicle));
        let trials = self.runs_within(TRIAL_EVENTS).min(TRIALS_MAX);
        let is_soon = |other: &Breach| other.at <= self.breach.at + SAME_WITHIN;
        let is_alike =
            |other: &Breach| without_figures(&other.what) == without_figures(&self.breach.what);
        let has_faults = all.iter().any(|(_, deed, _)| deed.incident.kind == IncidentKind::Fault);
        let peace = RunOptions {
            skipped: (0..self.result.faults.len()).collect(),
            ..RunOptions::default()
        };
        let in_peace = has_faults
            && trials > 0
            && self
                .breach_of(&self.again(peace)?)
                .is_some_and(|other| is_soon(other) && is_alike(other));
        let mut clues = Vec::new();
        for (n, &(place, deed, suspect)) in all.iter().enumerate() {
            let trial = (n < trials).then(|| self.again(without(suspect))).transpose()?;
            let (is_fault, hits) =
                (deed.incident.kind == IncidentKind::Fault, focus.is_hit_by(deed, chronicle));
            let may_be =
                if is_fault { focus.is_touched_by(deed, chronicle) && !in_peace } else { hits };
            let same = trial.as_ref().and_then(|trial| self.outcome_in(trial));
            let is_open = same.is_some_and(|it| it.verdict == Verdict::NotJudged);
            let is_in_vain =
                matches!(suspect, Suspect::Fault(n) if self.result.faults[n].is_in_vain);
            let guess = if may_be && !is_in_vain { TOUCHING } else { ASIDE };
            let needed = NEEDED + 2 * i32::from(is_fault && hits);
            let (weight, outcome) = match trial.as_ref().map(|trial| self.breach_of(trial)) {
                None => (guess, String::new()),
                Some(None) if is_open => {
                    (guess - 1, "; without it there is nothing to judge".into())
                }
                Some(None) => (
                    needed + if is_fault { 3 } else { 1 },
                    "; without it this does not fail".into(),
                ),
                Some(Some(other)) if !is_soon(other) => {
                    (needed, format!("; without it this fails only at {}", other.at))
                }
                Some(Some(other)) if !is_alike(other) => {
                    (TOUCHING + 1, "; without it this fails in another way".into())
                }
                Some(Some(_)) => (guess - 1, "; this fails without it too".into()),
            };
            let says = self.suspect_in_words(deed, suspect) + &outcome;
            let reason = Reason { at: deed.incident.at, who: chronicle.who(deed).into(), says };
            clues.push(Clue {
                reason,
                place,
                shape: String::new(),
                likeness: String::new(),
                weight,
            });
        }
        if self.breach.at == SimTime::ZERO {
            remarks.push("it is so from the start, before any host has done anything".into());
        } else if !has_faults {
            remarks.push("no fault had begun when it broke".into());
        } else if in_peace {
            remarks.push("it fails in the same way without any fault".into());
        }
        if all.len() > trials {
            remarks.push(format!(
                "faults and steps before it: {}; taken out on trial: {trials}",
                all.len()
            ));
        }
        Ok(clues)
    }

    /// Describes a step, or a fault with its targets and duration.
    fn suspect_in_words(&self, deed: &Deed, suspect: Suspect) -> String {
        let Suspect::Fault(occurrence) = suspect else { return deed.incident.says.clone() };
        let span = &self.result.faults[occurrence];
        let fault =
            self.plan.faults.iter().find(|fault| fault.label == span.name).map(|fault| &fault.what);
        let does = fault.map_or(span.name.as_str(), |fault| &fault.says);
        let is_chosen =
            fault.and_then(|fault| fault.hosts.as_ref()).is_some_and(|it| it.choose != Choose::All);
        let hit = if is_chosen || !does.contains(&span.hit) {
            format!(" ({})", span.hit)
        } else {
            String::new()
        };
        let length = match span.until - span.from {
            _ if span.until >= self.result.sim_time.as_secs_f64() => ", to the end".into(),
            0.0 => String::new(),
            length => format!(", for {}", duration(length)),
        };
        format!("{does}{hit}{length}")
    }
}

/// Returns the first `count` clues that do not repeat each other, with at most one per host and
/// instant.
fn weightiest<'a>(clues: &'a [Clue], count: usize) -> impl Iterator<Item = &'a Clue> {
    let (mut shapes, mut moments) = (BTreeSet::new(), BTreeSet::new());
    let is_new = move |clue: &&'a Clue| {
        moments.insert((clue.reason.at, &clue.reason.who)) && shapes.insert(&clue.likeness)
    };
    clues.iter().filter(is_new).take(count)
}
