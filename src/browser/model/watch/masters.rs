//! Who is master of one electorate over time, and when it holds elections.

use crate::model::news::BrowserId;
use std::collections::BTreeSet;
use winstorm_base::{SimDuration, SimTime};
use winstorm_sim::HostId;

/// An election is over when nothing was heard of it for so long: no candidate waits more than three seconds
/// between two frames (MS-BRWS 3.3.5.8).
const ELECTION_GAP: SimDuration = SimDuration::from_secs(5);

#[derive(Default, Debug)]
pub(in crate::model) struct Mastership {
    /// Its hosts that are on, by their adapters.
    pub members: u32,
    /// Its masters that do not stand still.
    pub masters: BTreeSet<BrowserId>,
    /// From when to when it had members and no master, and when it had several.
    pub(super) vacant: Spells,
    pub(super) contested: Spells,
    /// When each host was master, in the order in which they first were.
    pub(super) terms: Vec<(HostId, Spells)>,
    electing_until: SimTime,
}

/// Stretches of time, the last of which may still last.
#[derive(Default, Debug)]
pub(super) struct Spells(Vec<(SimTime, Option<SimTime>)>);

impl Spells {
    fn set(&mut self, at: SimTime, is_so: bool) {
        match self.0.last_mut() {
            Some((from, None)) if !is_so && *from == at => _ = self.0.pop(),
            Some((_, until @ None)) => *until = (!is_so).then_some(at),
            _ => self.0.extend(is_so.then_some((at, None))),
        }
    }

    /// How long each was, up to `end`.
    pub(super) fn lengths(&self, end: SimTime) -> impl Iterator<Item = SimDuration> {
        self.0.iter().map(move |(from, until)| until.unwrap_or(end).since(*from))
    }

    /// As a line that is 1 while one lasts.
    pub(super) fn points(&self) -> Vec<(f64, f64)> {
        let ends = self.0.iter().flat_map(|&(from, until)| [(Some(from), 1.0), (until, 0.0)]);
        ends.filter_map(|(at, value)| Some((at?.as_secs_f64(), value))).collect()
    }
}

impl Mastership {
    /// A browser is master from now on, or is not; `members` are counted already.
    pub(super) fn set(&mut self, at: SimTime, id: BrowserId, is_master: bool) {
        let is_news = if is_master { self.masters.insert(id) } else { self.masters.remove(&id) };
        if is_news {
            let place =
                self.terms.iter().position(|(host, _)| *host == id.0).unwrap_or_else(|| {
                    self.terms.push((id.0, Spells::default()));
                    self.terms.len() - 1
                });
            self.terms[place].1.set(at, self.masters.iter().any(|master| master.0 == id.0));
        }
        self.vacant.set(at, self.members > 0 && self.masters.is_empty());
        self.contested.set(at, self.masters.len() > 1);
    }

    pub(super) fn has_had_members(&self) -> bool {
        !self.vacant.0.is_empty() || !self.terms.is_empty()
    }

    /// Somebody calls for an election or takes part in one. Returns whether none was going on.
    pub(super) fn elects(&mut self, at: SimTime) -> bool {
        std::mem::replace(&mut self.electing_until, at + ELECTION_GAP) <= at
    }
}
