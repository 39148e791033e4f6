//! Every measure there is: the lists of the modules that record them, and those of the protocols.

use super::definition::{Definition, slug};
use super::{Caption, Heading, Rank};
use crate::protocols::{Protocol, protocols};
use crate::sim::{LOST_DELAYED_WRITE, LogEntry};

/// Those that belong to no protocol.
static LISTS: [(Heading, &[&Definition]); 6] = [
    (Heading::Names, super::impact::MEASURES),
    (Heading::Names, super::lookups::MEASURES),
    (Heading::Names, super::losses::MEASURES),
    (Heading::Names, super::convergence::MEASURES),
    (Heading::Faults, super::faults::MEASURES),
    (Heading::Network, super::network::MEASURES),
];

/// All measures, in the order in which a run shows them.
pub fn all() -> impl Iterator<Item = &'static Definition> {
    let brought = protocols().flat_map(|protocol| protocol.watching.measures);
    let mut lists: Vec<_> = LISTS.iter().chain(brought).collect();
    lists.sort_by_key(|(heading, _)| *heading);
    lists.into_iter().flat_map(|(_, list)| list.iter().copied())
}

/// The ranks of those that belong to no protocol, by the beginning of their names.
static RANKS: [(&str, Rank); 10] = [
    ("impact.", Rank::First(5)),
    ("loss.", Rank::First(10)),
    ("fault.", Rank::First(20)),
    ("lookup.", Rank::First(40)),
    ("name.", Rank::First(50)),
    ("replication.", Rank::First(60)),
    ("databases.", Rank::First(70)),
    ("swarm.", Rank::Detail(15)),
    ("events.", Rank::Detail(20)),
    ("net.", Rank::Detail(40)),
];

/// The rank of the measure of this name.
pub fn rank(name: &str) -> Rank {
    let mut all = RANKS.iter().chain(protocols().flat_map(|protocol| protocol.watching.ranks));
    all.find(|(start, _)| name.starts_with(start)).map_or(Rank::Middle, |(_, rank)| *rank)
}

/// The charts that come before all others, in their order.
pub static FIRST_CHARTS: [Caption; 3] = [
    ("resolution", "Look-ups over time", "of look-ups"),
    ("names-known", "Name records known", "records in the database"),
    ("replication-lag", "Replication lag", "from a change to its replica"),
];

/// Those of all charts.
pub fn captions() -> impl Iterator<Item = &'static Caption> {
    let others = &[("resolve-time", "Time a look-up takes", "from question to answer")];
    FIRST_CHARTS.iter().chain(others).chain(protocols().flat_map(|it| it.watching.charts))
}

/// Every entry that machines of these protocols can write to an event log, by number. A few numbers mean two
/// things.
pub(crate) fn events(of: impl Fn(&Protocol) -> bool) -> Vec<LogEntry> {
    let brought = protocols().filter(|one| of(one)).flat_map(|one| (one.watching.events)());
    let mut all: Vec<LogEntry> = brought.chain([LOST_DELAYED_WRITE]).collect();
    all.sort_by_key(|entry| entry.id);
    all
}

/// An event with what it says, if it is among these: `event 4224 (the database failed)`.
pub fn event_in_words(id: u32, among: &[LogEntry]) -> String {
    let all = among.iter().filter(|entry| u32::from(entry.id) == id);
    match all.map(|entry| entry.words).collect::<Vec<_>>().join(", or ") {
        words if words.is_empty() => format!("event {id}"),
        words => format!("event {id} ({words})"),
    }
}

/// What a name means; `None` if nothing is recorded under it. Where a name fits several patterns the one that
/// says most of it wins.
pub fn find(name: &str) -> Option<&'static Definition> {
    let fits = all().filter(|definition| definition.parts(name).is_some());
    let said = |definition: &&Definition| {
        let words = || definition.name.split('.');
        (words().filter(|word| name.split('.').any(|own| own == *word)).count(), words().count())
    };
    fits.max_by_key(said)
}

/// The measures that may be printed like this: with spaces, and what the scenario names in front.
pub fn printed(text: &str) -> impl Iterator<Item = &'static Definition> {
    let text = slug(text);
    all().filter(move |definition| match definition.placeholders().next() {
        None => slug(definition.name) == text,
        Some(_) => {
            let last = slug(definition.name.rsplit('.').next().unwrap_or_default());
            text.strip_suffix(&last).is_some_and(|rest| rest.len() > 1 && rest.ends_with('-'))
        }
    })
}

/// The unit of a line that says whether something is so (1) or not (0). Charts give each such line a lane of
/// its own, with a bar while it is so.
pub const YES_OR_NO: &str = "yes or no";

/// How the name of such a line ends that says when none of the others is so. Its bars are grey.
pub const NOBODY: &str = "nobody";

/// Whether figures in this unit can be added up and averaged, so that the middle of several runs says
/// something.
pub fn is_quantity(unit: &str) -> bool {
    unit != YES_OR_NO
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_event_that_can_be_logged_has_a_sentence() {
        let all = events(|_| true);
        let event_in_words = |id| event_in_words(id, &all);
        for &LogEntry { id, words, .. } in &all {
            assert!(words.len() > 10 && event_in_words(id.into()).contains(words), "{id}");
        }
        for id in [26, 1024, 4224, 4319, 4320, 7023] {
            assert!(event_in_words(id).ends_with(')'), "{id}");
        }
        assert_eq!(event_in_words(9999), "event 9999");
    }

    #[test]
    fn each_measure_is_there_once_and_found_by_its_own_name() {
        let mut names: Vec<&str> = all().map(|definition| definition.name).collect();
        let count = names.len();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), count, "two measures share a name");
        for definition in all() {
            // The only cluster of a scenario is not named: a name behind `cluster` is a group's then.
            let open = definition.name.split('.').filter(|word| *word == word.to_uppercase());
            let parts: Vec<&str> =
                open.map(|word| if word.ends_with('?') { "" } else { "x-1" }).collect();
            let name = definition.named(&parts);
            assert_eq!(find(&name), Some(definition), "{name}");
            let what = definition.what;
            assert!(what.ends_with('.') && what.len() > 20, "{name} says too little: {what}");
        }
        assert_eq!(find("lookup.tiem"), None);
        for printed in ["loss unresolved time", "outage: recover time", "cluster group: downtime"] {
            assert!(self::printed(printed).next().is_some(), "{printed}");
        }
        for other in ["lookup tiem", "recover time of"] {
            assert!(printed(other).next().is_none(), "{other}");
        }
    }
}
