//! A causal trace of a run: every action as text, linked to the message that triggered it.

use crate::narration::packet_in_words;
use crate::tracer::{TraceLine, Tracer};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use winstorm_base::{ActorId, SimTime};
use winstorm_scenario::metrics::{Excerpt, Incident, IncidentKind, Letter};
use winstorm_scenario::{Plan, StepRef};
use winstorm_sim::kind;
use winstorm_sim::net::Postmark;

/// The maximum number of actions kept. Beyond it, the older half is discarded, except for faults
/// and steps.
const DEEDS_MAX: usize = 1_000_000;

/// A fault occurrence or step that can be disabled to test whether it caused a failure.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Suspect {
    /// A fault occurrence, by its index in the run.
    Fault(usize),
    Step(StepRef),
}

/// An entry in a causal trace: an incident, or the sending of a message.
#[derive(Debug)]
pub(super) struct Deed {
    /// The incident. For a message, its description is a noun phrase.
    pub incident: Incident,
    pub letter: Option<Letter>,
    pub suspect: Option<Suspect>,
    pub prompt: Prompt,
}

/// The stimulus that made a host act.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Prompt {
    /// The receipt of the message with this number.
    Message(u64),
    Deadline,
    /// A fault that affected the host.
    Fault,
    Other,
}

pub(super) struct Chronicle {
    plan: Arc<Plan>,
    actors: Vec<String>,
    /// The start of the full trace. Before this time, only faults and steps are kept.
    pub from: SimTime,
    /// The times of the steps, and of the start and end of each fault.
    pub marked: BTreeSet<SimTime>,
    /// The recorded actions, in chronological order.
    pub deeds: Vec<Deed>,
    /// The index in `deeds` of each message, by message number.
    letters: BTreeMap<u64, usize>,
}

impl Chronicle {
    pub fn new(plan: Arc<Plan>, from: SimTime) -> Chronicle {
        let marked = plan.steps.iter().map(|step| step.at).collect();
        Chronicle {
            plan,
            actors: Vec::new(),
            from,
            marked,
            deeds: Vec::new(),
            letters: BTreeMap::new(),
        }
    }

    /// Returns the name of `actor`.
    pub fn name(&self, actor: ActorId) -> &str {
        &self.actors[actor.0 as usize]
    }

    /// Returns the name under which an explanation shows the actor of `deed`.
    pub fn who(&self, deed: &Deed) -> &str {
        match deed.incident.kind {
            IncidentKind::Fault | IncidentKind::Heal => "fault",
            _ => self.name(deed.incident.actor),
        }
    }

    /// Returns the sending of the message that triggered `deed`, if it was recorded.
    pub fn prompted_by(&self, deed: &Deed) -> Option<&Deed> {
        let Prompt::Message(number) = deed.prompt else { return None };
        self.letters.get(&number).map(|&place| &self.deeds[place])
    }

    /// Returns an excerpt covering the times from `before` actions before the index `place` to
    /// `after` actions after it.
    pub fn excerpt(&self, place: usize, before: usize, after: usize) -> Option<Excerpt> {
        let at =
            |place: usize| self.deeds.get(place).or(self.deeds.last()).map(|deed| deed.incident.at);
        let (from, until) = (at(place.saturating_sub(before))?.max(self.from), at(place + after)?);
        let first = self.deeds.partition_point(|deed| deed.incident.at < from);
        let within = self.deeds[first..].iter().take_while(|deed| deed.incident.at <= until);
        // Limit the rows, because a storm can have any number of actions at one instant.
        let rows = within
            .take(2 * (before + after))
            .map(|deed| (deed.incident.clone(), deed.letter.clone()));
        (from <= until).then(|| Excerpt { from, until, rows: rows.collect() })
    }

    /// Removes and returns all recorded actions.
    pub fn take(&mut self) -> Vec<Deed> {
        self.letters.clear();
        std::mem::take(&mut self.deeds)
    }

    /// Records the incidents and packet events of a dispatched event.
    pub fn add(&mut self, line: &TraceLine<'_>) {
        let (at, payload) = (line.dispatched.event.time, line.dispatched.event.payload);
        let (index, of) = (payload & kind::INDEX, payload & !kind::INDEX);
        let prompt = |actor| match (line.taken_by(actor), of) {
            (Some(number), _) => Prompt::Message(number),
            (None, kind::TIMER) => Prompt::Deadline,
            (None, kind::BEGIN) => Prompt::Fault,
            (None, _) => Prompt::Other,
        };
        // A fault or step is always the first incident of its event.
        let mut suspect = match of {
            kind::BEGIN => Some(Suspect::Fault(index as usize)),
            kind::STEP => Some(Suspect::Step(StepRef(index))),
            _ => None,
        };
        for incident in line.incidents.iter().cloned() {
            let prompt = prompt(incident.actor);
            self.deeds.push(Deed { incident, letter: None, suspect: suspect.take(), prompt });
        }
        for mark in line.postmarks {
            match *mark {
                Postmark::Sent { message: number, by, to, ref header, ref payload } => {
                    let words = packet_in_words(&self.plan, header, payload);
                    let kind =
                        if words.is_routine { IncidentKind::Routine } else { IncidentKind::Change };
                    let incident =
                        Incident { at, actor: by, kind, says: words.says, about: words.about };
                    let letter = Letter {
                        number,
                        label: words.label,
                        transaction: words.transaction,
                        to,
                        taken: Vec::new(),
                        lost: Vec::new(),
                    };
                    self.letters.insert(number, self.deeds.len());
                    self.deeds.push(Deed {
                        incident,
                        letter: Some(letter),
                        suspect: None,
                        prompt: prompt(by),
                    });
                }
                Postmark::Taken { message, by } => {
                    self.letter(message).into_iter().for_each(|it| it.taken.push((by, at)));
                }
                Postmark::Lost { message, cause, missed_by } => {
                    self.letter(message)
                        .into_iter()
                        .for_each(|it| it.lost.push((cause, missed_by)));
                }
            }
        }
    }

    fn letter(&mut self, number: u64) -> Option<&mut Letter> {
        self.deeds[*self.letters.get(&number)?].letter.as_mut()
    }

    fn forget_half(&mut self) {
        self.from = self.deeds[DEEDS_MAX / 2].incident.at;
        self.deeds.extract_if(..DEEDS_MAX / 2, |deed| deed.suspect.is_none()).for_each(drop);
        let places = self.deeds.iter().enumerate();
        self.letters = places
            .filter_map(|(place, deed)| Some((deed.letter.as_ref()?.number, place)))
            .collect();
    }
}

impl Tracer for Chronicle {
    fn begin(&mut self, actors: &[String], faults: &[(SimTime, Option<SimTime>)]) {
        self.actors = actors.to_vec();
        self.marked
            .extend(faults.iter().flat_map(|&(from, until)| until.into_iter().chain([from])));
    }

    fn wants(&mut self, now: SimTime) -> bool {
        now >= self.from || self.marked.contains(&now)
    }

    fn line(&mut self, line: &TraceLine<'_>) {
        self.add(line);
        if self.deeds.len() > DEEDS_MAX {
            self.forget_half();
        }
    }
}
