//! Replays a run to list the messages and events around one moment, without keeping the whole trace.

use super::causal_trace::{CausalTrace, TracedAction};
use crate::run::execution::world_builder::RunError;
use crate::run::recording::tracer::{TraceLine, Tracer};
use crate::run::{RunOptions, run};
use std::cell::Cell;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::{Excerpt, Incident, MessageDelivery};

/// The numbers of rows before and after the moment. An excerpt has more if that is necessary to keep
/// the rows of one microsecond together.
const ROWS_BEFORE: usize = 300;
const ROWS_AFTER: usize = 700;
/// The time for which a message is followed before the filter decides on it.
const DELIVERY_TIME: SimDuration = SimDuration::from_secs(5);
/// The smallest number of rows at which the trace is pruned.
const PRUNE_FROM: usize = 2_000;

/// Decides whether an excerpt includes a row.
pub type RowFilter<'a> = &'a dyn Fn(&Incident, Option<&MessageDelivery>) -> bool;

/// Returns about a thousand rows around the time `at` that `filter` accepts. Nothing is traced before
/// `from`. The excerpt has every accepted row within its interval, unless `stopped` returned `true`.
///
/// # Errors
///
/// Fails under the same conditions as [`run`].
pub fn excerpt_around(
    plan: &Arc<Plan>,
    from: SimTime,
    at: SimTime,
    filter: RowFilter<'_>,
    stopped: &dyn Fn() -> bool,
) -> Result<Excerpt, RunError> {
    let trace = CausalTrace::new(plan.clone(), from);
    let is_full = &Cell::new(false);
    let mut window = Window { trace, at, filter, prune_at: PRUNE_FROM, is_full };
    let options = RunOptions {
        tracers: vec![&mut window],
        progress: Some(&mut |_| !is_full.get() && !stopped()),
        skips_evaluation: true,
        ..RunOptions::default()
    };
    run("", plan, options)?;
    window.prune(SimTime::MAX);
    let CausalTrace { from, until, actions, .. } = window.trace;
    let rows = actions.into_iter().map(|action| (action.incident, action.message)).collect();
    Ok(Excerpt { from, until: until.min(SimTime::ZERO + plan.duration), rows })
}

struct Window<'a> {
    trace: CausalTrace,
    at: SimTime,
    filter: RowFilter<'a>,
    /// The number of rows at which the trace is pruned next.
    prune_at: usize,
    is_full: &'a Cell<bool>,
}

impl Window<'_> {
    /// Filters the rows before `settled`, and narrows the interval to the wanted number of rows.
    fn prune(&mut self, settled: SimTime) {
        let CausalTrace { from, until, actions, .. } = &mut self.trace;
        actions.retain(|action| {
            action.incident.at >= settled
                || (self.filter)(&action.incident, action.message.as_ref())
        });
        let accepted = &actions[..actions.partition_point(|action| action.incident.at < settled)];
        let end_of_microsecond =
            |action: &TracedAction| action.incident.at.0.next_multiple_of(1000);
        let earlier = accepted.partition_point(|action| end_of_microsecond(action) < self.at.0);
        if let Some(first) = earlier.checked_sub(ROWS_BEFORE) {
            *from = SimTime(end_of_microsecond(&accepted[first]).saturating_sub(999));
        }
        let later = accepted.partition_point(|action| action.incident.at <= self.at);
        if let Some(last) = accepted.get(later + ROWS_AFTER) {
            *until = SimTime(end_of_microsecond(last));
            self.is_full.set(true);
        }
        actions.retain(|action| (*from..=*until).contains(&action.incident.at));
        self.prune_at = PRUNE_FROM.max(2 * actions.len());
        self.trace.reindex();
    }
}

impl Tracer for Window<'_> {
    fn wants(&mut self, now: SimTime) -> bool {
        now >= self.trace.from && !self.is_full.get()
    }

    fn line(&mut self, line: &TraceLine<'_>) {
        self.trace.add(line);
        if self.trace.actions.len() >= self.prune_at {
            self.prune(SimTime(line.dispatched.event.time.0.saturating_sub(DELIVERY_TIME.0)));
        }
    }
}
