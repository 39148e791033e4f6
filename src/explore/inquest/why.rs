//! What led to a failure.
//!
//! The run is repeated in words. Of what hosts did, that is kept which is about the hosts and objects of the
//! failure; which of it says most is a judgement, by kind, nearness and age. Whether a fault or step is to
//! blame is none: the run is repeated without it.

use super::case::{Inquest, InquestError, without};
use super::chronicle::{Chronicle, Deed, Suspect};
use super::focus::Focus;
use super::reasons::{Lead, leads};
use crate::base::{SimDuration, SimTime};
use crate::explore::run::RunOptions;
use crate::measure::figures::so_many;
use crate::measure::{Expected, Explanation, IncidentKind, Reason};
use crate::scenario::How;
use std::cmp::Reverse;

/// Reasons in the short answer, and in the usual one.
const BRIEF: usize = 3;
const CHAIN: usize = 14;

/// Events that all runs without a fault or step may take together, and how many such runs there are at most.
const TRIAL_EVENTS: u64 = 4_000_000;
const TRIALS_MAX: usize = 16;

/// Rows of the message diagram before the failure, and on either side of a reason.
const ROWS_BEFORE: usize = 3_000;
const ROWS_AROUND: usize = 60;

/// A failure that comes this much later is another one.
const SAME_WITHIN: SimDuration = SimDuration::from_secs(30);

/// Weights of faults and steps, beside those of what hosts did.
const NEEDED: i32 = 100;
const TOUCHING: i32 = 9;
const ASIDE: i32 = -100;

impl Inquest<'_> {
    /// What led to the failure.
    ///
    /// # Errors
    /// [`InquestError`].
    pub fn why(&self) -> Result<Explanation, InquestError> {
        let (at, chronicle, focus) = self.scene()?;
        let mut remarks = Vec::new();
        let mut leads = leads(&chronicle, &focus);
        let suspects = self.suspects(&chronicle, &focus, &mut remarks)?;
        if chronicle.from > SimTime::ZERO {
            let from = chronicle.from;
            remarks.push(format!(
                "the run is large: before {from} only faults and steps were looked at"
            ));
        }
        // The short answer ends with what set it all off: a fault rather than a step, and the latest.
        let is_fault = |lead: &Lead| lead.reason.who == "fault";
        let root = suspects
            .iter()
            .filter(|it| it.weight > ASIDE)
            .max_by_key(|it| (it.weight, is_fault(it), it.place));
        let waiting = self.waiting(at);
        let room = BRIEF - usize::from(root.is_some()) - usize::from(waiting.is_some());
        let told = |mut chosen: Vec<&Lead>| {
            chosen.sort_by_key(|lead| Reverse(lead.place));
            chosen.dedup_by_key(|lead| lead.place);
            Vec::from_iter(waiting.iter().chain(chosen.iter().map(|lead| &lead.reason)).cloned())
        };
        leads.sort_by_key(|lead| Reverse((lead.weight, lead.place)));
        let brief = told(weightiest(&leads, room).chain(root).collect());
        let needed = suspects.iter().filter(|lead| lead.weight == NEEDED).take(BRIEF).chain(root);
        let chain = told(weightiest(&leads, CHAIN - BRIEF).chain(needed).collect());
        let all = told(leads.iter().chain(&suspects).collect());
        let around = weightiest(&leads, CHAIN - BRIEF)
            .map(|lead| chronicle.excerpt(lead.place, ROWS_AROUND, ROWS_AROUND));
        let excerpts = around
            .chain([chronicle.excerpt(chronicle.deeds.len(), ROWS_BEFORE, 0)])
            .flatten()
            .collect();
        Ok(Explanation { failure: self.failure.clone(), at, brief, chain, all, remarks, excerpts })
    }

    /// When it broke, all that happened until then, and what of that it is about.
    pub(super) fn scene(&self) -> Result<(SimTime, Chronicle, Focus), InquestError> {
        let at = self.moment()?;
        let chronicle = self.chronicle(at, RunOptions::default())?;
        let mut what = self.breach.what.clone();
        if at < self.breach.at {
            // A measure names nobody: it is about what has just ended.
            let last = chronicle.deeds.iter().rfind(|deed| deed.letter.is_none());
            what.extend(
                last.map(|deed| format!(" {} {}", chronicle.who(deed), deed.incident.says)),
            );
        }
        let focus = Focus::of(self, &what, &chronicle);
        Ok((at, chronicle, focus))
    }

    /// A measure is judged when the run ends. If it cannot fall, it broke at the end of the shortest run that
    /// fails by it.
    fn moment(&self) -> Result<SimTime, InquestError> {
        const PRECISION: u64 = SimDuration::from_millis(1).0;
        let (mut sound, mut broken) = (0, self.breach.at.0);
        let fails_by = |until| -> Result<bool, InquestError> {
            let options = RunOptions { until: Some(SimTime(until)), ..RunOptions::default() };
            Ok(self.fails_at(&self.again(options)?).is_some())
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

    /// What a goal was waiting for.
    fn waiting(&self, at: SimTime) -> Option<Reason> {
        let is_goal = matches!(self.failure.kind, Expected::Goal | Expected::Reach);
        let wanted = &self.expectation().filter(|_| is_goal)?.condition.says;
        let mut says = format!("is waiting for this: {wanted}");
        says.extend(
            (self.breach.what != self.failure.detail)
                .then(|| format!("; but {}", self.breach.what)),
        );
        Some(Reason { at, who: "the goal".into(), says })
    }

    /// Faults and steps before the failure, with what comes of a run without each.
    fn suspects(
        &self,
        chronicle: &Chronicle,
        focus: &Focus,
        remarks: &mut Vec<String>,
    ) -> Result<Vec<Lead>, InquestError> {
        let deeds = chronicle.deeds.iter().enumerate().rev();
        let mut all: Vec<_> =
            deeds.filter_map(|(place, deed)| Some((place, deed, deed.suspect?))).collect();
        all.sort_by_cached_key(|(_, deed, _)| !focus.is_touched_by(deed, chronicle));
        let trials = self.runs_within(TRIAL_EVENTS).min(TRIALS_MAX);
        let is_same = |at: SimTime| at <= self.breach.at + SAME_WITHIN;
        let has_faults = all.iter().any(|(_, deed, _)| deed.incident.kind == IncidentKind::Fault);
        let peace = RunOptions {
            skipped: (0..self.result.faults.len()).collect(),
            ..RunOptions::default()
        };
        let in_peace =
            has_faults && trials > 0 && self.fails_at(&self.again(peace)?).is_some_and(is_same);
        let mut leads = Vec::new();
        for (n, &(place, deed, suspect)) in all.iter().enumerate() {
            let trial = (n < trials).then(|| self.again(without(suspect))).transpose()?;
            let may_be = focus.is_touched_by(deed, chronicle)
                && deed.incident.kind == IncidentKind::Fault
                && !in_peace;
            let guess = if may_be { TOUCHING } else { ASIDE };
            let (weight, outcome) = match trial.map(|trial| self.fails_at(&trial)) {
                None => (guess, String::new()),
                Some(None) => (NEEDED, "; without it this does not fail".into()),
                Some(Some(at)) if !is_same(at) => {
                    (NEEDED, format!("; without it this fails only at {at}"))
                }
                Some(Some(_)) => (guess - 1, "; this fails without it too".into()),
            };
            let says = self.suspect_in_words(deed, suspect) + &outcome;
            let reason = Reason { at: deed.incident.at, who: chronicle.who(deed).into(), says };
            leads.push(Lead { reason, place, shape: String::new(), weight });
        }
        if !has_faults {
            remarks.push("no fault had begun when it broke".into());
        } else if in_peace {
            remarks.push("no fault is to blame: it fails without all of them, too".into());
        }
        if all.len() > trials {
            let runs = so_many(trials as u64, "run");
            remarks.push(format!(
                "{runs} without one of the {} faults and steps before it",
                all.len()
            ));
        }
        Ok(leads)
    }

    /// A fault with its victims and its length, or a step.
    pub(super) fn suspect_in_words(&self, deed: &Deed, suspect: Suspect) -> String {
        let Suspect::Fault(occurrence) = suspect else { return deed.incident.says.clone() };
        let span = &self.result.faults[occurrence];
        let does = self.plan.faults.iter().find(|fault| fault.label == span.name);
        let does = does.map_or(span.name.as_str(), |fault| &fault.what.says);
        let hit = if does.contains(&span.hit) { String::new() } else { format!(" ({})", span.hit) };
        let length = match span.until - span.from {
            _ if span.until >= self.result.sim_time.as_secs_f64() => ", to the end".into(),
            0.0 => String::new(),
            length => format!(", for {}", crate::measure::figures::duration(length)),
        };
        format!("{does}{hit}{length}")
    }
}

/// The first so many that are no repetitions of each other.
fn weightiest(leads: &[Lead], count: usize) -> impl Iterator<Item = &Lead> {
    let mut shapes = std::collections::BTreeSet::new();
    leads.iter().filter(move |lead| shapes.insert(&lead.shape)).take(count)
}
