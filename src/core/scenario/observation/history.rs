//! The interface through which a protocol records what happened in a run.
//!
//! Each protocol keeps one [`History`], which is the only code that turns the protocol's events into
//! state. Metrics, conditions, descriptions and explanations read that state through [`View::history`],
//! so they cannot disagree about what happened. A history knows none of these readers.

use super::condition::View;
use super::host_history::HostHistory;
use super::invariant::InvariantLog;
use super::observations::CompletedLookup;
use crate::metrics::losses::Recovery;
use crate::metrics::violation::Invariant;
use crate::metrics::{LaneTone, Violation};
use crate::plan::scenario_plan::Plan;
use dyn_clone::DynClone;
use std::any::Any;
use std::fmt::Display;
use winstorm_base::{SimTime, SortedSet};
use winstorm_sim::{HostEvent, HostId, World};
use winstorm_wire::NetbiosName;

/// The history of one protocol in a run, as plain data.
///
/// A history never affects the run. Keep periods and counts rather than a log of all events, and
/// keep what only traces and explanations need only at their [`Detail`].
///
/// A running world can be cloned and given further faults. A history must therefore derive `Clone`,
/// and must not look at the faults of the plan until the run has ended.
#[allow(unused_variables)]
pub trait History: Any + DynClone + Send {
    /// Records a host event. The world already shows the whole effect of the kernel event that
    /// produced it, which may have produced further host events.
    fn record(&mut self, event: &HostEvent<'_>, run: &mut Recording<'_>);

    /// Called after all host events of one kernel event have been recorded.
    ///
    /// Also called when a host's processor has finished some work without emitting a host event.
    /// `worked` then identifies the host.
    fn settle(&mut self, worked: Option<HostId>, run: &mut Recording<'_>) {}

    /// Called at each time that was passed to [`Recording::set_deadline`], after all events of that
    /// instant, whether or not anything else happens in the run.
    fn on_deadline(&mut self, run: &mut Recording<'_>) {}

    /// Called after a fault has ended. No host reports the repair of a part of the network.
    fn on_fault_end(&mut self, run: &mut Recording<'_>) {}

    /// Returns `true` while the protocol has not recovered from a disturbance. A search does not end
    /// such a run early.
    fn is_recovering(&self, now: SimTime, view: &View<'_>) -> bool {
        false
    }

    /// Called once at the end of the run, before its metrics are taken.
    fn end(&mut self, run: &mut Recording<'_>) {}
}

dyn_clone::clone_trait_object!(History);

/// How much the histories of a run retain. No metric or verdict may depend on it.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Detail {
    /// The facts that metrics, conditions and invariants need.
    Metrics,
    /// Also what the descriptions of events need, because the run is traced.
    Trace,
    /// Also what explanations need, because a failure or an impact is being explained.
    Answers,
    /// The facts for both traces and explanations.
    TracedAnswers,
}

impl Detail {
    /// Returns `true` if events are described for a trace.
    pub fn is_traced(self) -> bool {
        matches!(self, Detail::Trace | Detail::TracedAnswers)
    }
}

/// The deadlines that the histories of a run have set, each with the index of its history.
pub type Deadlines = SortedSet<(SimTime, usize)>;

/// The state of a run as a [`History`] sees it while recording, and the means to report findings.
pub struct Recording<'a> {
    /// The current simulated time.
    pub now: SimTime,
    /// The plan being run.
    pub plan: &'a Plan,
    /// The current state of the world.
    pub world: &'a World,
    /// The history of the hosts, which already includes the current event.
    pub hosts: &'a HostHistory,
    /// How much the history should retain.
    pub detail: Detail,
    /// Whether the run draws lanes and the overview chart.
    pub draws_lanes: bool,
    /// Whether the run records the time series that only charts need. Lanes imply this.
    pub draws_charts: bool,
    #[doc(hidden)]
    pub outputs: RecordingOutputs<'a>,
}

/// The parts of a run that receive the findings of a history. Only the code that runs a plan uses
/// this type.
pub struct RecordingOutputs<'a> {
    /// The index of the history that is being called.
    pub history: usize,
    /// The deadlines of all histories.
    pub deadlines: &'a mut Deadlines,
    /// The checks and violations of all invariants.
    pub invariants: &'a mut InvariantLog,
    /// The receiver of lookups and timeline entries.
    pub sink: &'a mut dyn HistorySink,
}

/// Receives what histories report through a [`Recording`], which documents the methods. Only the code
/// that runs a plan implements this trait.
#[expect(missing_docs, reason = "the methods of `Recording` have the same names")]
pub trait HistorySink {
    fn note(&mut self, host: HostId, text: String, objects: &[&dyn Display]);
    fn note_lost_edit(&mut self, host: HostId, text: String, object: &dyn Display);
    fn note_earlier(&mut self, at: SimTime, host: HostId, text: String);
    fn set_lane_state(
        &mut self,
        host: HostId,
        aspect: &'static str,
        state: Option<(LaneTone, String)>,
    );
    fn request_completed(&mut self, request: u32, outcome: &dyn Fn() -> Option<String>);
    fn lookup_completed(&mut self, lookup: &CompletedLookup<'_>);
    fn lookup_unfinished(&mut self, so_far: &CompletedLookup<'_>);
    fn name_regained(&mut self, client: HostId, name: NetbiosName, recovery: Recovery);
    fn detected(&mut self, is_server: &dyn Fn(HostId) -> bool);
}

impl<'a> Recording<'a> {
    /// Returns the name of `host` in the scenario.
    pub fn name_of(&self, host: HostId) -> &'a str {
        self.plan.name_of(host)
    }

    /// Adds a line to the timeline. `text` is a sentence whose subject, `host`, is left out.
    pub fn note(&mut self, host: HostId, text: String) {
        self.outputs.sink.note(host, text, &[]);
    }

    /// Like [`Recording::note`], for a line about `objects`, such as a name or a group. `why` prefers
    /// the lines that are about an object of the failure.
    pub fn note_about(&mut self, host: HostId, text: String, objects: &[&dyn Display]) {
        self.outputs.sink.note(host, text, objects);
    }

    /// Like [`Recording::note_about`], for the loss of edits to `object`, such as a registry key. The
    /// view lists such lines apart.
    pub fn note_lost_edit(&mut self, host: HostId, text: String, object: &dyn Display) {
        self.outputs.sink.note_lost_edit(host, text, object);
    }

    /// Like [`Recording::note`], for something that happened at the earlier time `at` and has only
    /// now proved notable. The line does not appear in traces.
    pub fn note_earlier(&mut self, at: SimTime, host: HostId, text: String) {
        self.outputs.sink.note_earlier(at, host, text);
    }

    /// Like [`LaneMarker::set_host_state`](crate::metrics::LaneMarker::set_host_state), for a state
    /// that does not follow from a single event of `host`.
    pub fn set_lane_state(
        &mut self,
        host: HostId,
        aspect: &'static str,
        state: Option<(LaneTone, String)>,
    ) {
        self.outputs.sink.set_lane_state(host, aspect, state);
    }

    /// Requests a call of [`History::on_deadline`] at `at`, or now if `at` has passed. A deadline
    /// cannot be withdrawn, and one after the end of the run is never reached.
    pub fn set_deadline(&mut self, at: SimTime) {
        self.outputs.deadlines.insert((at.max(self.now), self.outputs.history));
    }

    /// Records that something has happened that could have violated `invariant`. An invariant for
    /// which this is never called has examined nothing, and so has not passed.
    pub fn checked(&mut self, invariant: Invariant) {
        self.outputs.invariants.add_check(invariant);
    }

    /// Records a violation that [`Violation::of`] has created.
    pub fn violated(&mut self, violation: Violation) {
        self.outputs.invariants.add_violation(violation);
    }

    /// Reports the outcome of the request with the ID `request`, for the timeline. The call is
    /// ignored unless a step of the scenario issued the request.
    pub fn request_completed(&mut self, request: u32, outcome: &dyn Fn() -> Option<String>) {
        self.outputs.sink.request_completed(request, outcome);
    }

    /// Adds a completed lookup to the history of lookups.
    pub fn lookup_completed(&mut self, lookup: &CompletedLookup<'_>) {
        self.outputs.sink.lookup_completed(lookup);
    }

    /// Reports, from [`History::end`], a lookup that is still in progress. `so_far` describes the
    /// lookup as if it had just failed.
    pub fn lookup_unfinished(&mut self, so_far: &CompletedLookup<'_>) {
        self.outputs.sink.lookup_unfinished(so_far);
    }

    /// Reports that a lookup of `name` by `client`, whose latest one failed, would or might now succeed.
    pub fn name_regained(&mut self, client: HostId, name: NetbiosName, recovery: Recovery) {
        self.outputs.sink.name_regained(client, name, recovery);
    }

    /// Reports that a client has given up on a server. `is_server` returns `true` for the server's
    /// host.
    pub fn detected(&mut self, is_server: &dyn Fn(HostId) -> bool) {
        self.outputs.sink.detected(is_server);
    }
}
