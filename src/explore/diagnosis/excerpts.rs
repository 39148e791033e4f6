//! Excerpts for the message diagram of a page: the start of a run, which of a small one is all of it, and the
//! time around each beginning and end of a fault and each step. Between them nothing is put into words.

use super::chronicle::Chronicle;
use crate::tracer::{TraceLine, Tracer};
use std::collections::BTreeMap;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::Excerpt;

/// Rows from the start on, and rows that the moments share; a row has some 80 bytes on the page.
const ROWS_AT_START: usize = 6_000;
const ROWS_AROUND: usize = 18_000;
/// Of more moments the later ones get none.
const MOMENTS_MAX: usize = 600;
/// How long before its moment an excerpt begins.
const LEAD: SimDuration = SimDuration::from_secs(2);

/// Takes excerpts of the run that it traces.
pub struct ExcerptTaker {
    chronicle: Chronicle,
    /// From when on so many rows are wanted.
    allowances: BTreeMap<SimTime, usize>,
    /// The first of these moments.
    next: SimTime,
    left: usize,
    /// A stretch that is wanted whole.
    asked: Option<(SimTime, SimTime)>,
    /// Since when it listens, if it does; and the latest event that it has heard.
    since: Option<SimTime>,
    heard: SimTime,
    taken: Vec<Excerpt>,
}

impl ExcerptTaker {
    /// For a run of this plan; the stretch that is `asked` for is taken however much happens in it.
    pub fn new(plan: &Arc<Plan>, asked: Option<(SimTime, SimTime)>) -> ExcerptTaker {
        let (chronicle, start) = (Chronicle::new(plan.clone(), SimTime::ZERO), SimTime::ZERO);
        let (allowances, taken) = Default::default();
        ExcerptTaker {
            chronicle,
            allowances,
            next: start,
            left: ROWS_AT_START,
            asked,
            since: Some(start),
            heard: start,
            taken,
        }
    }

    /// The excerpts, in order.
    pub fn finish(mut self) -> Vec<Excerpt> {
        self.close(SimTime::MAX);
        self.taken
    }

    fn close(&mut self, until: SimTime) {
        if let Some(from) = self.since.take() {
            let rows = self
                .chronicle
                .take()
                .into_iter()
                .map(|deed| (deed.incident, deed.letter))
                .collect();
            self.taken.push(Excerpt { from, until, rows });
        }
    }
}

impl Tracer for ExcerptTaker {
    fn begin(&mut self, actors: &[String], faults: &[(SimTime, Option<SimTime>)]) {
        self.chronicle.begin(actors, faults);
        let moments = self.chronicle.marked.iter().take(MOMENTS_MAX);
        let share = ROWS_AROUND / moments.len().max(1);
        for &at in moments {
            *self.allowances.entry(SimTime(at.0.saturating_sub(LEAD.0))).or_default() += share / 8;
            *self.allowances.entry(at).or_default() += share - share / 8;
        }
    }

    #[inline]
    fn wants(&mut self, now: SimTime) -> bool {
        while self.next <= now {
            self.left += self.allowances.remove(&self.next).unwrap_or(0);
            self.next = self.allowances.keys().next().copied().unwrap_or(SimTime::MAX);
        }
        let wants =
            self.left > 0 || self.asked.is_some_and(|(from, until)| (from..=until).contains(&now));
        match wants {
            true => _ = self.since.get_or_insert(now),
            false => self.close(self.heard),
        }
        wants
    }

    fn line(&mut self, line: &TraceLine<'_>) {
        let before = self.chronicle.deeds.len();
        self.chronicle.add(line);
        // A broadcast that hundreds take is as long as many rows.
        let rows = self.chronicle.deeds.len() - before + line.postmarks.len() / 8;
        (self.left, self.heard) = (self.left.saturating_sub(rows), line.dispatched.event.time);
    }
}
