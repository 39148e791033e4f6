//! Records excerpts for the message diagram of a report page: the start of the run (all of a small
//! run), and the time around each step and each start and end of a fault. Nothing is traced in
//! between.

use super::causal_trace::CausalTrace;
use crate::run::recording::tracer::{Timetable, TraceLine, Tracer};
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
    /// The number of points in time that the triggers of the plan can add.
    triggered_moments: usize,
    /// The number of rows for each point in time; 0 until the first timetable is known.
    share: usize,
    /// The time from which a trigger may fire. The rows that lead up to it must be kept in reserve.
    waits_from: SimTime,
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
            // A fault has a start and an end.
            triggered_moments: 2 * plan.triggers().count(),
            share: 0,
            waits_from: SimTime::MAX,
        }
    }

    /// Returns the excerpts in chronological order.
    pub fn finish(mut self) -> Vec<Excerpt> {
        self.close(SimTime::MAX);
        self.taken
    }

    /// Returns the part of a share that precedes its point in time.
    fn lead_rows(&self) -> usize {
        self.share / 8
    }

    /// Drops the rows in reserve that an excerpt which begins at `now` does not need.
    fn trim_reserve(&mut self, now: SimTime) {
        let too_many = self.trace.actions.len().saturating_sub(self.lead_rows());
        let too_old = self.trace.actions.partition_point(|action| action.incident.at + LEAD < now);
        self.trace.actions.drain(..too_old.max(too_many));
        self.trace.reindex();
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
    fn begin(&mut self, actors: &[String]) {
        self.trace.begin(actors);
    }

    fn scheduled(&mut self, timetable: &Timetable<'_>) {
        let known = self.trace.marked.clone();
        self.trace.scheduled(timetable);
        self.waits_from = timetable.waits_from.unwrap_or(SimTime::MAX);
        if self.share == 0 {
            let moments = self.trace.marked.len() + self.triggered_moments;
            self.share = ROWS_AROUND / moments.clamp(1, MOMENTS_MAX);
        }
        for &at in self.trace.marked.iter().take(MOMENTS_MAX).filter(|at| !known.contains(*at)) {
            let lead_from = SimTime(at.0.saturating_sub(LEAD.0));
            *self.allowances.entry(lead_from).or_default() += self.lead_rows();
            *self.allowances.entry(at).or_default() += self.share - self.lead_rows();
            self.next = self.next.min(lead_from);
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
        if !wants {
            self.close(self.last_event);
        } else if self.since.is_none() {
            self.trim_reserve(now);
            self.since = Some(self.trace.actions.first().map_or(now, |first| first.incident.at));
        }
        wants || now >= self.waits_from
    }

    fn line(&mut self, line: &TraceLine<'_>) {
        let before = self.trace.actions.len();
        self.trace.add(line);
        // A broadcast with hundreds of receivers takes as much space as many rows.
        let rows = self.trace.actions.len() - before + line.packet_events.len() / 8;
        (self.left, self.last_event) = (self.left.saturating_sub(rows), line.dispatched.event.time);
        if self.since.is_none() && self.trace.actions.len() > 2 * self.lead_rows() {
            self.trim_reserve(self.last_event);
        }
    }
}
