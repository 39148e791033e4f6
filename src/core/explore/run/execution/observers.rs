//! Passes the events of a run to the histories, and then to the observers that read them. Observers
//! never affect the run.

use crate::run::execution::driver::Driver;
use crate::run::recording::formatting::{describe_host_event, describe_lookup};
use crate::run::recording::histories::Histories;
use crate::run::recording::lanes::LaneRecorder;
use crate::run::recording::lookup_history::LookupHistory;
use crate::run::recording::probes::Probes;
use crate::run::recording::timeline::Timeline;
use crate::run::results::fault_metrics::EndedRun;
use crate::run::results::investigation::Investigation;
use crate::run::results::run_metrics::common_readings;
use crate::run::results::warnings::failures_without_fault;
use crate::run::schedule::{Moments, Schedule};
use crate::run::verdicts::caveats::has_estimated_workload;
use crate::run::verdicts::evaluator::Evaluator;
use std::sync::Arc;
use winstorm_base::{ActorId, SimTime};
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::metrics::losses::Recovery;
use winstorm_scenario::metrics::{ExpectationResult, FaultSpan, LaneTone, Readings};
use winstorm_scenario::{
    CompletedLookup, Detail, History, HistorySink, HostHistory, Plan, Recording, RecordingOutputs,
    View,
};
use winstorm_sim::disk::DiskWrite;
use winstorm_sim::trace::Dispatched;
use winstorm_sim::{HostEvent, HostEventKind, HostId, World};
use winstorm_wire::NetbiosName;

/// All observers of a run.
pub(crate) struct RunObservers {
    plan: Arc<Plan>,
    pub(crate) histories: Histories,
    /// The investigation; `None` unless a failure is being diagnosed.
    pub(crate) investigation: Option<Box<Investigation>>,
    pub(crate) timeline: Timeline,
    pub(crate) probes: Probes,
    /// The lane recorder; empty unless lanes were requested.
    pub(crate) lanes: LaneRecorder,
    pub(crate) recorded: Recorded,
    pub(crate) evaluator: Evaluator,
}

/// What a run records; see [`crate::RunOptions`].
#[derive(Copy, Clone, PartialEq, Eq)]
pub(crate) struct Recorded {
    /// Whether the observers see the events. They need not if only the final world is wanted.
    pub histories: bool,
    pub detail: Detail,
    pub lanes: bool,
    pub charts: bool,
    pub details: bool,
    pub drawn: bool,
    pub is_evaluated: bool,
}

impl Recorded {
    /// Returns whether a run with these records can be continued by one that needs `wanted`.
    pub(crate) fn includes(self, wanted: Recorded) -> bool {
        let needs_no_result = !wanted.is_evaluated && !wanted.drawn;
        self == wanted || needs_no_result && self.detail == wanted.detail
    }
}

/// Inspects a run after each event, without affecting it.
pub(crate) trait EventMonitor {
    /// Called before the first event.
    fn begin(&mut self, _world: &mut World) {}

    /// Called after each event, with the disk writes that the event has submitted.
    fn after_event(
        &mut self,
        dispatched: &Dispatched,
        writes: &[(HostId, DiskWrite)],
        world: &World,
        observers: &RunObservers,
    );
}

impl RunObservers {
    /// Creates the observers, which are complete after the first [`RunObservers::reschedule`].
    pub(crate) fn new(plan: Arc<Plan>, schedule: &Schedule, recorded: Recorded) -> RunObservers {
        let lanes = recorded.lanes.then(|| LaneRecorder::new(&plan, schedule, recorded.details));
        RunObservers {
            histories: Histories::new(&plan, recorded.detail),
            investigation: None,
            lanes: lanes.unwrap_or_default(),
            recorded,
            timeline: Timeline::new(plan.clone()),
            probes: Probes::new(plan.clone()),
            evaluator: Evaluator::new(plan.clone(), schedule),
            plan,
        }
    }

    /// Copies the observers that `recorded` asks for, unless an investigation watches the lookups. The copy
    /// has no investigation.
    pub(crate) fn try_clone(&self, recorded: Recorded) -> Option<RunObservers> {
        let is_watched = self.investigation.as_deref().is_some_and(Investigation::watches_lookups);
        (!is_watched).then(|| RunObservers {
            plan: self.plan.clone(),
            histories: self.histories.clone(),
            investigation: None,
            timeline: self.timeline.clone(),
            probes: self.probes.clone(),
            lanes: if recorded.lanes { self.lanes.clone() } else { LaneRecorder::default() },
            recorded,
            evaluator: self.evaluator.clone(),
        })
    }

    /// Returns whether all that `schedule` needs from before `now` has been recorded.
    pub(crate) fn can_reschedule(&self, plan: &Plan, schedule: &Schedule, now: SimTime) -> bool {
        self.lanes.has_lanes_for(plan, schedule)
            && self.evaluator.can_reschedule(plan, &Moments::new(plan, schedule), now)
    }

    /// Adapts the observers to faults and steps that differ from the earlier ones from `now` on.
    pub(crate) fn reschedule(&mut self, plan: &Arc<Plan>, schedule: &Schedule, now: SimTime) {
        self.plan = plan.clone();
        self.timeline.plan = plan.clone();
        self.lanes.choose_timeline(plan, schedule);
        self.evaluator.reschedule(plan, &Moments::new(plan, schedule), now);
    }

    /// Calls `act` with the evaluator and a view of the current state.
    pub(crate) fn with_evaluator<T>(
        &mut self,
        world: &World,
        act: impl FnOnce(&mut Evaluator, &View<'_>) -> T,
    ) -> T {
        act(&mut self.evaluator, &self.histories.view(&self.plan, world))
    }

    /// Returns the metrics and chart data of a run that has [ended](RunObservers::end) at `end`, and
    /// the faults that occurred in it. See [`crate::InternalOptions`] for `imposed_ends`.
    pub(crate) fn readings(
        &mut self,
        end: SimTime,
        driver: &Driver,
        world: &World,
        imposed_ends: &[(String, SimTime)],
    ) -> (Readings, Vec<FaultSpan>) {
        let impact = self.histories.lookups.impact.take();
        let impact =
            impact.map(|impact| impact.end(&self.plan, end, has_estimated_workload(&self.plan)));
        let view = self.histories.view(&self.plan, world);
        let lookups = &self.histories.lookups;
        let mut readings = common_readings(end, &view, lookups, impact);
        readings.activity = std::mem::take(&mut self.lanes.activity);
        for plugin in self.plan.plugins.in_order_of_answers() {
            (plugin.instrumentation.measure)(end, &view, &mut readings);
        }
        let occurrences = &driver.occurrences[..];
        let actions = &driver.action_state;
        let mut spans =
            self.timeline.spans(end, occurrences, |fault| fault.packets_hit(actions, world));
        for (span, occurrence) in spans.iter_mut().zip(occurrences) {
            span.separates_servers = occurrence.separates_servers(actions, world);
        }
        let (name_servers, draws_charts) = (&driver.name_servers[..], self.recorded.charts);
        let occurrences = &occurrences[..spans.len()];
        let run = EndedRun { end, view, occurrences, actions, lookups, name_servers, draws_charts };
        run.measure_failovers(&mut readings);
        run.measure_faults(imposed_ends, &mut readings);
        readings.warnings.extend(failures_without_fault(&readings.failed_attempts, &run));
        (readings, spans)
    }

    /// Calls the histories whose deadlines lie before `now`. The world has not changed since the
    /// last event, so its current state is also its state at those deadlines.
    #[cold]
    pub(crate) fn meet_deadlines(&mut self, now: SimTime, driver: &mut Driver, world: &World) {
        while let Some((at, index)) = self.histories.take_deadline_before(now) {
            self.for_each_history(at, driver, world, |history, run| {
                if run.outputs.history == index {
                    history.on_deadline(run);
                }
            });
        }
    }

    /// Tells the histories that a fault has ended.
    #[cold]
    pub(crate) fn fault_ended(&mut self, now: SimTime, driver: &mut Driver, world: &World) {
        self.histories.lookups.episodes.last_repair = now;
        self.for_each_history(now, driver, world, |history, run| history.on_fault_end(run));
    }

    /// Passes the host events produced by one kernel event to all observers. If the kernel event
    /// was work done by a host's processor, `worked` identifies that host.
    pub(crate) fn dispatch_events(
        &mut self,
        now: SimTime,
        worked: Option<HostId>,
        driver: &mut Driver,
        world: &World,
    ) {
        for event in world.events.iter() {
            let is_protocol_event = match event.kind {
                HostEventKind::Protocol(_, own) if own.is_only_for_explanations() => {
                    if self.histories.detail >= Detail::Answers {
                        self.for_each_history(now, driver, world, |history, run| {
                            history.record(&event, run)
                        });
                    }
                    continue;
                }
                HostEventKind::Protocol(..) => true,
                _ => false,
            };
            if self.timeline.incidents.is_some() {
                self.trace(&event, world);
            }
            self.histories.hosts.record(&event);
            self.lanes.on_event(&event, &self.plan, world);
            if !is_protocol_event {
                if let HostEventKind::Down(_) = event.kind {
                    self.histories.lookups.losses.client_down(event.host.0, event.at);
                }
                self.timeline.on_event(&event, world);
            }
            self.for_each_history(event.at, driver, world, |history, run| {
                history.record(&event, run)
            });
            if self.evaluator.may_be_concerned_by(&event.kind) {
                self.with_evaluator(world, |evaluator, view| evaluator.on_event(&event, view));
            }
            if self.probes.watch_events() {
                self.probes.on_event(&event, &self.histories.view(&self.plan, world));
            }
        }
        self.for_each_history(now, driver, world, |history, run| history.settle(worked, run));
        self.lanes.settle(now, world);
        if self.investigation.as_deref().is_some_and(Investigation::has_pending) {
            self.investigate(world, |own, view| own.settle(now, view, &driver.occurrences));
        }
    }

    /// Calls `act` with the investigation, if there is one, and a view of the current state.
    #[inline(always)]
    pub(crate) fn investigate(
        &mut self,
        world: &World,
        act: impl FnOnce(&mut Investigation, &View<'_>),
    ) {
        if let Some(investigation) = &mut self.investigation {
            act(investigation, &self.histories.view(&self.plan, world));
        }
    }

    /// Adds the descriptions of `event`, which the histories have not yet recorded, to the trace.
    fn trace(&mut self, event: &HostEvent<'_>, world: &World) {
        let view = self.histories.view(&self.plan, world);
        let of_protocols =
            self.plan.plugins.iter().filter_map(|plugin| (plugin.tracing.describe)(event, &view));
        for annotation in of_protocols.chain(describe_host_event(event, &self.plan)) {
            self.timeline.trace(event.at, ActorId(event.host.0), || annotation);
        }
    }

    /// Ends the run and returns a failure for each invariant that is always checked and was violated.
    pub(crate) fn end(
        &mut self,
        end: SimTime,
        driver: &mut Driver,
        world: &World,
    ) -> Vec<ExpectationResult> {
        self.for_each_history(end, driver, world, |history, run| history.end(run));
        self.histories.invariants.failures()
    }

    #[inline]
    fn for_each_history(
        &mut self,
        now: SimTime,
        driver: &mut Driver,
        world: &World,
        mut call: impl FnMut(&mut dyn History, &mut Recording<'_>),
    ) {
        let RunObservers { plan, histories, timeline, probes, lanes, evaluator, .. } = self;
        let Histories { hosts, lookups, protocols, invariants, deadlines, detail } = histories;
        let investigation = self.investigation.as_deref_mut();
        let draws_lanes = lanes.is_enabled();
        let draws_charts = self.recorded.charts;
        let sink = &mut ObserverSink {
            at: now,
            plan,
            lookups,
            hosts,
            driver,
            world,
            timeline,
            probes,
            lanes,
            evaluator,
            investigation,
        };
        let outputs = RecordingOutputs { history: 0, deadlines, invariants, sink };
        let mut run = Recording {
            now,
            plan,
            world,
            hosts,
            detail: *detail,
            draws_lanes,
            draws_charts,
            outputs,
        };
        for (index, history) in protocols.iter_mut().enumerate() {
            run.outputs.history = index;
            call(&mut **history, &mut run);
        }
    }
}

/// Forwards the reports of the histories to the other observers.
struct ObserverSink<'a> {
    at: SimTime,
    hosts: &'a HostHistory,
    driver: &'a mut Driver,
    world: &'a World,
    plan: &'a Plan,
    lookups: &'a mut LookupHistory,
    timeline: &'a mut Timeline,
    probes: &'a mut Probes,
    lanes: &'a mut LaneRecorder,
    evaluator: &'a mut Evaluator,
    investigation: Option<&'a mut Investigation>,
}

impl HistorySink for ObserverSink<'_> {
    fn note(&mut self, host: HostId, text: String, objects: &[&dyn std::fmt::Display]) {
        self.timeline.note_about(self.at, host, text, objects);
    }

    fn note_lost_edit(&mut self, host: HostId, text: String, object: &dyn std::fmt::Display) {
        self.timeline.note_lost_edit(self.at, host, text, object);
    }

    fn note_earlier(&mut self, at: SimTime, host: HostId, text: String) {
        self.timeline.note_earlier(at, host, text);
    }

    fn set_lane_state(
        &mut self,
        host: HostId,
        aspect: &'static str,
        state: Option<(LaneTone, String)>,
    ) {
        self.lanes.set_state(host, aspect, state);
    }

    fn request_completed(&mut self, request: u32, outcome: &dyn Fn() -> Option<String>) {
        if let Some(step) = self.driver.action_state.take_step_of(request)
            && let Some(outcome) = outcome()
        {
            self.timeline.record_step_outcome(self.at, step, &outcome);
        }
    }

    fn lookup_completed(&mut self, ended: &CompletedLookup<'_>) {
        let actions = &self.driver.action_state;
        if ended.lookup.answer == LookupResult::ClientDown {
            self.lookups.counts.record_abandoned(&ended.lookup);
            // A client that was shut down on purpose no longer needs the answer.
            if !actions.is_down_by_fault(HostId(ended.lookup.client), self.world) {
                return;
            }
        }
        let ended_loss = self.lookups.record(ended, self.plan, self.hosts, self.world);
        self.timeline.trace(self.at, ActorId(ended.lookup.client), || describe_lookup(ended));
        self.probes.looked_up(ended);
        self.lanes.looked_up(ended, ended_loss);
        self.evaluator.looked_up(ended);
        if let Some(investigation) = &mut self.investigation {
            investigation.looked_up(ended);
        }
    }

    fn lookup_unfinished(&mut self, so_far: &CompletedLookup<'_>) {
        if self.lookups.record_unfinished(&so_far.lookup) {
            self.evaluator.lookup_overdue(so_far);
        }
    }

    fn name_regained(&mut self, client: HostId, name: NetbiosName, recovery: Recovery) {
        self.lookups.episodes.regain(client, name, recovery);
        if let Some(of_all) = self.lookups.episodes.recovery_of(client) {
            self.lookups.losses.regain(client.0, of_all);
        }
    }

    fn detected(&mut self, is_gone: &dyn Fn(HostId) -> bool) {
        self.lookups.record_detection(self.at, is_gone, &self.driver.occurrences);
    }
}
