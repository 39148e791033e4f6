//! Turns traced actions into reasons: describes each with its trigger, merges repetitions, and
//! weighs how informative each is.

use super::chronicle::{Chronicle, Deed, Prompt};
use super::focus::{Focus, Nearness};
use crate::fingerprint::role_of;
use winstorm_base::figures::some_of;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::{IncidentKind, Letter, Reason};
use winstorm_sim::net::DropCause;

/// The transit time above which a message counts as late. This is the shortest response timeout of
/// any protocol.
const LATE: SimDuration = SimDuration::from_millis(250);

/// The number of recent relevant actions among which an identical action counts as a repetition.
const REPEATS_WITHIN: usize = 8;

/// The number of relevant actions searched for the message that an expired deadline was waiting
/// for.
const AWAITED_WITHIN: usize = 30;

/// The extra weight of an action that mentions the topic of the expectation.
const ON_TOPIC: usize = 6;

/// A candidate reason for a failure, with the data used to rank it.
pub(super) struct Clue {
    pub reason: Reason,
    /// The index of the action in the causal trace.
    pub place: usize,
    /// The actor and description, without numbers.
    pub shape: String,
    /// The `shape`, with the host reduced to its role unless the failure names it.
    pub likeness: String,
    /// How informative the reason is; higher is better.
    pub weight: i32,
}

/// Returns the clues from the host actions relevant to a failure, latest first.
pub(super) fn clues(chronicle: &Chronicle, focus: &Focus) -> Vec<Clue> {
    let of_hosts = chronicle.deeds.iter().enumerate().rev().filter(|(_, deed)| is_news(deed));
    let near: Vec<(usize, &Deed, Nearness)> =
        of_hosts.filter_map(|(place, deed)| Some((place, deed, focus.nearness(deed)?))).collect();
    let mut clues: Vec<(Clue, u32, SimTime)> = Vec::new();
    // The number of later clues of each weight. A clue followed by many of similar weight is less
    // informative.
    let mut later = [0u32; 32];
    for (i, &(place, deed, nearness)) in near.iter().enumerate() {
        let (at, who) = (deed.incident.at, chronicle.who(deed).to_string());
        let mut says = in_words(deed, chronicle);
        let shape = format!("{who} {}", without_figures(&says));
        let role = if focus.names(deed.incident.actor) { &who } else { role_of(&who) };
        let likeness = shape.replacen(&who, role, 1);
        let mut recent = clues.iter_mut().rev().take(REPEATS_WITHIN);
        let repeats = deed.letter.is_some() || deed.incident.kind == IncidentKind::Routine;
        // A lookup that took seconds is not a repetition of one that was instant.
        let is_again = |clue: &Clue| {
            clue.shape == shape && (deed.letter.is_some() || clue.reason.says.starts_with(&says))
        };
        if let Some((_, times, since)) = recent.find(|(clue, ..)| repeats && is_again(clue)) {
            (*times, *since) = (*times + 1, at);
            continue;
        }
        let earlier = near[i + 1..].iter().take(AWAITED_WITHIN).map(|near| near.1);
        says.extend(prompt_in_words(deed, earlier, chronicle));
        let own =
            weight_of(deed) + weight_at(nearness) + ON_TOPIC * usize::from(focus.is_on_topic(deed));
        let behind: u32 = later[own.saturating_sub(2)..].iter().sum();
        later[own] += 1;
        let age = (focus.at.since(at).secs() / 4 + 1).ilog(4);
        // A time that the failure mentions gets no age penalty, and an action that restates the
        // failure is not a reason.
        let is_named = SimTime::ZERO < at && at < focus.at && focus.what.contains(&at.to_string());
        let is_echo = at == focus.at
            && focus.what.strip_prefix(&who).is_some_and(|rest| rest.trim() == deed.incident.says)
            && deed.incident.kind == IncidentKind::Notable;
        let weight = match (is_echo, is_named) {
            (true, _) => 0,
            (_, true) => own as i32 + 2,
            _ => own as i32 - ((behind + 1).ilog2() + age) as i32,
        };
        clues.push((
            Clue { reason: Reason { at, who, says }, place, shape, likeness, weight },
            1,
            at,
        ));
    }
    let counted = |(mut clue, times, since): (Clue, u32, SimTime)| {
        clue.reason
            .says
            .extend((times > 1).then(|| format!(" (the last of {times} since {since})")));
        clue
    };
    clues.into_iter().map(counted).collect()
}

/// Returns whether a host performed the action, and it is more than a routine message that arrived
/// on time.
fn is_news(deed: &Deed) -> bool {
    match &deed.letter {
        Some(_) => deed.incident.kind != IncidentKind::Routine || has_mishap(deed),
        None => deed.incident.kind < IncidentKind::Step,
    }
}

/// Returns whether the action is a message that was lost or late.
fn has_mishap(deed: &Deed) -> bool {
    deed.letter
        .as_ref()
        .is_some_and(|letter| !letter.lost.is_empty() || lateness(deed, letter).is_some())
}

/// Returns whether the action is a lost message other than a routine one, such as a heartbeat.
pub(super) fn is_lost(deed: &Deed) -> bool {
    deed.incident.kind != IncidentKind::Routine
        && deed.letter.as_ref().is_some_and(|it| !it.lost.is_empty())
}

fn lateness(deed: &Deed, letter: &Letter) -> Option<SimDuration> {
    letter.taken.first().map(|taken| taken.1.since(deed.incident.at)).filter(|&took| took > LATE)
}

fn weight_of(deed: &Deed) -> usize {
    match (deed.letter.is_some(), deed.incident.kind) {
        (true, IncidentKind::Routine) => 3,
        (true, _) if has_mishap(deed) => 6,
        (true, _) => 1,
        // The fault's own line already reports this.
        (false, IncidentKind::Life | IncidentKind::Notable | IncidentKind::Change)
            if deed.prompt == Prompt::Fault =>
        {
            0
        }
        (false, IncidentKind::Decision) => 10,
        (false, IncidentKind::Notable) => 6,
        (false, IncidentKind::Change) => 6,
        (false, _) => 2,
    }
}

fn weight_at(nearness: Nearness) -> usize {
    match nearness {
        Nearness::Involved => 0,
        Nearness::Host => 2,
        Nearness::Object => 5,
        Nearness::Both => 7,
    }
}

/// Describes an action as a phrase that follows the name of its actor.
fn in_words(deed: &Deed, chronicle: &Chronicle) -> String {
    let Some(letter) = &deed.letter else { return deed.incident.says.clone() };
    let to = letter.to.map_or("out", |to| chronicle.name(to));
    format!("sends {to} {}{}", deed.incident.says, fate(deed, letter, chronicle))
}

fn fate(deed: &Deed, letter: &Letter, chronicle: &Chronicle) -> String {
    match (letter.lost.first(), letter.to) {
        (Some((cause, Some(_))), _) => {
            let missed = letter.lost.iter().filter_map(|lost| lost.1).map(|it| chronicle.name(it));
            format!(", which does not reach {} ({cause})", some_of(missed))
        }
        (Some((DropCause::Loss | DropCause::RuleLoss, _)), _) => {
            ", which is lost on the way".into()
        }
        (Some((cause, _)), _) => format!(", which is lost ({cause})"),
        (None, _) => {
            lateness(deed, letter).map_or(String::new(), |took| format!(", which takes {took}"))
        }
    }
}

/// Describes what triggered a change or decision: a message, or a deadline that expired without a
/// response.
fn prompt_in_words<'a>(
    deed: &Deed,
    mut earlier: impl Iterator<Item = &'a Deed>,
    chronicle: &Chronicle,
) -> Option<String> {
    if deed.letter.is_some() {
        return None;
    }
    if let Some(message) = chronicle.prompted_by(deed) {
        let from = chronicle.name(message.incident.actor);
        return Some(format!("; on `{}` from {from}", message.letter.as_ref()?.label));
    }
    let host = deed.incident.actor;
    let has_taken = |letter: &Letter| letter.taken.iter().any(|taken| taken.0 == host);
    let is_own = |other: &&Deed| {
        let is_party =
            |it: &Letter| other.incident.actor == host || it.to == Some(host) || has_taken(it);
        other.letter.as_ref().is_some_and(is_party)
            && deed.incident.at.since(other.incident.at) < SimDuration::from_mins(1)
            && other.incident.about.iter().any(|object| deed.incident.about.contains(object))
    };
    let awaited = earlier.find(is_own).filter(|_| deed.prompt == Prompt::Deadline)?;
    let letter = awaited.letter.as_ref()?;
    if has_taken(letter) || !has_mishap(awaited) {
        // The host was waiting for its disk, or for objections.
        let (time, from) =
            (deed.incident.at.since(awaited.incident.at), chronicle.name(awaited.incident.actor));
        return has_taken(letter).then(|| format!("; {time} after `{}` from {from}", letter.label));
    }
    let way = match letter.to {
        Some(to) if to == host => format!(" from {}", chronicle.name(awaited.incident.actor)),
        Some(to) => format!(" to {}", chronicle.name(to)),
        None => String::new(),
    };
    Some(format!(
        "; its deadline expired after the {}{way}{}",
        letter.label,
        fate(awaited, letter, chronicle)
    ))
}

/// Removes times, durations and counts from a sentence. Names and addresses are kept.
pub(super) fn without_figures(says: &str) -> String {
    let is_figure = |word: &str| {
        word.trim_start_matches('(').starts_with(|c: char| c.is_ascii_digit())
            && word.matches('.').count() < 3
    };
    says.split(' ').filter(|word| !is_figure(word)).collect::<Vec<_>>().join(" ")
}

/// Returns the faults, steps and actions relevant to a failure, in order, excluding messages that
/// arrived on time.
pub(super) fn moments(chronicle: &Chronicle, focus: &Focus) -> Vec<Reason> {
    let worth = chronicle.deeds.iter().filter(|deed| match deed.incident.kind {
        IncidentKind::Fault | IncidentKind::Heal | IncidentKind::Step => true,
        _ if deed.letter.is_some() => {
            let least = if is_lost(deed) { Nearness::Host } else { Nearness::Object };
            has_mishap(deed) && focus.nearness(deed) >= Some(least)
        }
        IncidentKind::Routine => focus.nearness(deed) == Some(Nearness::Both),
        _ => focus.nearness(deed).is_some(),
    });
    let told = worth.map(|deed| Reason {
        at: deed.incident.at,
        who: chronicle.who(deed).into(),
        says: in_words(deed, chronicle),
    });
    told.collect()
}
