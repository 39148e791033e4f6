//! Records excerpts for the message diagram of a report page: the start of the run (all of a small
//! run), and the time around each step and each start and end of a fault. Nothing is traced in
//! between.

use super::causal_trace::CausalTrace;
use crate::recording::tracer::{TraceLine, Tracer};
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::Excerpt;

/// The number of rows of the message diagram that are recorded at the start of the run. A row takes
/// about 80 bytes on the report page.
///
/// The excerpts around faults and steps have a separate, shared limit of `ROWS_AROUND` rows.
const ROWS_AT_START: usize = 6_000;
const ROWS_AROUND: usize = 18_000;
/// The maximum number of points in time around which an excerpt is recorded. These points are the
/// steps and the starts and ends of faults. Points beyond the limit get no excerpt.
const MOMENTS_MAX: usize = 600;
/// How long before a step, or before the start or end of a fault, the recording of an excerpt
/// begins.
const LEAD: SimDuration = SimDuration::from_secs(2);

/// A tracer that records excerpts of a run.
pub struct ExcerptRecorder {
    trace: CausalTrace,
    /// The number of additional rows that may be recorded, keyed by the time at which they become
    /// available.
    allowances: SortedMap<SimTime, usize>,
    /// The earliest time in `allowances`.
    next: SimTime,
    /// The number of rows that may still be recorded.
    left: usize,
    /// An interval that is recorded in full.
    asked: Option<(SimTime, SimTime)>,
    /// The start of the current excerpt, or `None` if not recording.
    since: Option<SimTime>,
    /// The time of the latest recorded event.
    last_event: SimTime,
    taken: Vec<Excerpt>,
}

impl ExcerptRecorder {
    /// Creates a recorder for a run of `plan`. The interval `asked` is recorded in full, however
    /// many events it has.
    pub fn new(plan: &Arc<Plan>, asked: Option<(SimTime, SimTime)>) -> ExcerptRecorder {
        let trace = CausalTrace::new(plan.clone(), SimTime::ZERO);
        let start = SimTime::ZERO;
        let (allowances, taken) = Default::default();
        ExcerptRecorder {
            trace,
            allowances,
            next: start,
            left: ROWS_AT_START,
            asked,
            since: Some(start),
            last_event: start,
            taken,
        }
    }

    /// Returns the excerpts in chronological order.
    pub fn finish(mut self) -> Vec<Excerpt> {
        self.close(SimTime::MAX);
        self.taken
    }

    fn close(&mut self, until: SimTime) {
        if let Some(from) = self.since.take() {
            let rows = self
                .trace
                .take()
                .into_iter()
                .map(|action| (action.incident, action.message))
                .collect();
            self.taken.push(Excerpt { from, until, rows });
        }
    }
}

impl Tracer for ExcerptRecorder {
    fn begin(&mut self, actors: &[String], faults: &[(SimTime, Option<SimTime>)]) {
        self.trace.begin(actors, faults);
        let moments = self.trace.marked.iter().take(MOMENTS_MAX);
        let share = ROWS_AROUND / moments.clone().count().max(1);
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
        if wants {
            self.since.get_or_insert(now);
        } else {
            self.close(self.last_event);
        }
        wants
    }

    fn line(&mut self, line: &TraceLine<'_>) {
        let before = self.trace.actions.len();
        self.trace.add(line);
        // A broadcast with hundreds of receivers takes as much space as many rows.
        let rows = self.trace.actions.len() - before + line.packet_events.len() / 8;
        (self.left, self.last_event) = (self.left.saturating_sub(rows), line.dispatched.event.time);
    }
}
