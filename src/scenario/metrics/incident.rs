//! What happened in a run, in words: for traces, message diagrams and the question why.

use serde::Serialize;
use winstorm_base::{ActorId, SimTime};

/// Something that happened.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Incident {
    /// When.
    pub at: SimTime,
    /// Who did it: a host, a fault or the operator.
    pub actor: ActorId,
    /// Of what kind it is.
    pub kind: IncidentKind,
    /// Of a host what goes behind its name, `turns to the server wins-b`; of others a whole sentence.
    pub says: String,
    /// The objects that it is about, as they are displayed: names, addresses, keys, groups. Of a fault: its
    /// victims.
    pub about: Vec<String>,
}

/// Kinds of incidents.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum IncidentKind {
    /// What a machine does all day.
    Routine,
    /// A host or a service starts or ends.
    Life,
    /// A machine changes what it holds or is.
    Change,
    /// A line of the timeline.
    Notable,
    /// A machine settles a conflict, gives up or loses something.
    Decision,
    /// An operator's step, or what came of it.
    Step,
    /// A fault begins.
    Fault,
    /// It is over.
    Heal,
}

/// A packet in words.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct PacketWords {
    /// Up to four words, for an arrow.
    pub label: String,
    /// A noun phrase with the values that matter: `a query for FILES<20>`.
    pub says: String,
    /// The objects that it is about, as in an [`Incident`].
    pub about: Vec<String>,
    /// The same for a request, its repetitions and its answer.
    pub transaction: Option<u64>,
    /// Whether it only keeps something alive: a heartbeat, a bare acknowledgement.
    pub is_routine: bool,
}

impl PacketWords {
    /// Of a packet that is about no object.
    pub fn new(label: impl Into<String>, says: impl Into<String>) -> PacketWords {
        PacketWords { label: label.into(), says: says.into(), ..PacketWords::default() }
    }

    /// Of one that only keeps something alive.
    pub fn routine(label: &str, says: &str) -> PacketWords {
        PacketWords { is_routine: true, ..PacketWords::new(label, says) }
    }
}

/// Whether a text has this name, and not as a part of a longer one.
pub fn mentions(text: &str, name: &str) -> bool {
    let is_part = |c: char| c.is_alphanumeric() || "-_".contains(c);
    !name.is_empty()
        && text.match_indices(name).any(|(at, _)| {
            let (before, after) = (&text[..at], &text[at + name.len()..]);
            !before.ends_with(|c| is_part(c) || c == '\\')
                && !after.starts_with(|c| is_part(c) || c == '<')
        })
}

#[cfg(test)]
mod tests {
    use super::mentions;

    #[test]
    fn a_part_of_a_name_is_not_that_name() {
        let text = "desk-12 finds CORP<1D> at 10.1.0.25, in Software\\Stock";
        assert!(
            ["desk-12", "CORP<1D>", "10.1.0.25", "Software\\Stock"]
                .iter()
                .all(|it| mentions(text, it))
        );
        assert!(
            !["desk-1", "desk", "CORP", "10.1.0.2", "Stock", ""]
                .iter()
                .any(|it| mentions(text, it))
        );
    }
}
