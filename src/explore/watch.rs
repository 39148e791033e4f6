//! Dispatches the events of a run, and the findings of the oracles, to the observers. Observers
//! never affect the run.

use super::director::Director;
use super::judge::Judge;
use super::lanes::LaneRecorder;
use super::measuring::Measuring;
use super::narration::lookup_in_words;
use super::probes::Probes;
use super::timeline::Timeline;
use std::sync::Arc;
use winstorm_base::{ActorId, SimTime};
use winstorm_scenario::metrics::ExpectationResult;
use winstorm_scenario::{Audience, Ended, HostRef, Narrator, Occurrence, Plan, View, Witness};
use winstorm_sim::{Happening, What, World};

/// The maximum number of fault occurrences searched, from the latest backwards, for one that is
/// still active.
const OVERLAPS_MAX: usize = 64;

/// All observers of a run.
pub(super) struct Watch {
    plan: Arc<Plan>,
    witnesses: Vec<Box<dyn Witness>>,
    /// The event formatters; empty unless tracing is on.
    pub(super) narrators: Vec<Box<dyn Narrator>>,
    pub(super) measuring: Measuring,
    pub(super) timeline: Timeline,
    pub(super) probes: Probes,
    /// The lane recorder; empty unless lanes were requested.
    pub(super) lanes: LaneRecorder,
    pub(super) judge: Judge,
}

/// Creates the oracles that `plan` needs.
pub(super) fn witnesses(plan: &Arc<Plan>) -> Vec<Box<dyn Witness>> {
    plan.plugins().iter().filter_map(|protocol| (protocol.watching.witness)(plan)).collect()
}

impl Watch {
    pub(super) fn new(plan: Arc<Plan>, occurrences: &[Occurrence], is_alone: bool) -> Watch {
        Watch {
            witnesses: witnesses(&plan),
            narrators: Vec::new(),
            lanes: LaneRecorder::default(),
            measuring: Measuring::new(plan.clone(), occurrences, is_alone),
            timeline: Timeline::new(plan.clone()),
            probes: Probes::new(plan.clone()),
            judge: Judge::new(plan.clone(), occurrences),
            plan,
        }
    }

    /// Calls `act` with the evaluator and a view of the current state.
    pub(super) fn judging<T>(
        &mut self,
        world: &World,
        act: impl FnOnce(&mut Judge, &View<'_>) -> T,
    ) -> T {
        let (witnesses, watchers) = (&self.witnesses, &self.measuring.watchers);
        let watchers = &|| &watchers.call_home().all[..];
        act(&mut self.judge, &View { plan: &self.plan, world, witnesses, watchers })
    }

    /// Dispatches the host events of one kernel event. `worked` is the host, if the kernel event
    /// came from its processor.
    pub(super) fn take_note(
        &mut self,
        now: SimTime,
        worked: Option<HostRef>,
        director: &mut Director,
        world: &World,
    ) {
        for happening in world.happenings.iter() {
            let (at, host) = (happening.at, HostRef(happening.host.0));
            for saying in self.narrators.iter_mut().filter_map(|one| one.tell(&happening, world)) {
                self.timeline.trace(at, ActorId(host.0), || saying);
            }
            self.measuring.happened(&happening, &mut self.timeline);
            self.lanes.happened(&happening, &self.plan, world);
            self.timeline.happened(&happening, &self.witnesses, world);
            self.hear(at, director, |witness, out| witness.happened(&happening, world, out));
            self.judging(world, |judge, view| judge.happened(&happening, view));
        }
        self.hear(now, director, |witness, out| witness.settled(now, worked, world, out));
    }

    /// Ends the run and returns the invariant violations that the oracles found.
    pub(super) fn end(
        &mut self,
        end: SimTime,
        director: &mut Director,
        world: &World,
    ) -> Vec<ExpectationResult> {
        let mut broken = Vec::new();
        self.hear(end, director, |witness, out| broken.extend(witness.end(end, world, out)));
        broken
    }

    fn hear(
        &mut self,
        at: SimTime,
        director: &mut Director,
        mut ask: impl FnMut(&mut dyn Witness, &mut dyn Audience),
    ) {
        let Watch { witnesses, measuring, timeline, probes, judge, .. } = self;
        let mut hearing = Hearing { at, director, measuring, timeline, probes, judge };
        witnesses.iter_mut().for_each(|witness| ask(&mut **witness, &mut hearing));
    }
}

/// Forwards the findings of the oracles to the other observers.
struct Hearing<'a> {
    at: SimTime,
    director: &'a mut Director,
    measuring: &'a mut Measuring,
    timeline: &'a mut Timeline,
    probes: &'a mut Probes,
    judge: &'a mut Judge,
}

impl Audience for Hearing<'_> {
    fn tell(&mut self, host: HostRef, what: What<'_>) {
        let happening = Happening { at: self.at, host: host.id(), what };
        self.measuring.happened(&happening, self.timeline);
    }

    fn note(&mut self, host: HostRef, text: String) {
        self.timeline.note(self.at, host, text);
    }

    fn came_of(&mut self, request: u32, outcome: &dyn Fn() -> Option<String>) {
        if let Some(step) = self.director.lasting.step_of(request)
            && let Some(outcome) = outcome()
        {
            self.timeline.came_of(self.at, step, &outcome);
        }
    }

    fn looked_up(&mut self, ended: &Ended<'_>) {
        self.measuring.looked_up(ended);
        self.timeline.trace(self.at, ActorId(ended.lookup.client), || lookup_in_words(ended));
        self.probes.looked_up(ended);
        self.judge.looked_up(ended);
    }

    fn detected(&mut self, is_gone: &dyn Fn(HostRef) -> bool) {
        let (at, occurrences) = (self.at, &self.director.occurrences);
        let begun = occurrences.partition_point(|o| o.from <= at);
        let recent = begun.saturating_sub(OVERLAPS_MAX)..begun;
        let hit = |o: &Occurrence| {
            o.until.is_none_or(|until| at <= until) && o.hosts.iter().copied().any(is_gone)
        };
        if let Some(index) = recent.rev().find(|&index| hit(&occurrences[index])) {
            self.measuring.damage.detected(index, at);
        }
    }
}
