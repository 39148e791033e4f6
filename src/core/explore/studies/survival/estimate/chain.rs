//! The states that have been found, and the simulated transitions between them. No rate matters here.

use super::events::{Event, Key, Moment, Passage, Rest, Simulator};
use crate::run::snapshots::Snapshots;
use crate::studies::runner::TrialError;
use crate::studies::survival::exposure::Status;
use std::sync::Arc;
use winstorm_base::{SimDuration, SortedMap};

/// The estimated memory, in bytes, of the snapshots that states keep. Further states repeat some past runs.
const SNAPSHOTS_BYTES_MAX: u64 = 1 << 30;

/// A Markov chain that is learned from runs. State 0 is the scenario as it stands.
pub(super) struct Chain<'a> {
    pub simulator: Simulator<'a>,
    pub states: Vec<State>,
    index: SortedMap<Key, usize>,
    /// The number of simulation events in all passages. It does not depend on which snapshots were kept.
    pub work: u64,
}

pub(super) struct State {
    /// The run from which the events of the state are simulated.
    pub moment: Moment,
    /// The failed parts, in the order in which they failed in that run.
    pub failed: Vec<usize>,
    /// What each client suffers while the state lasts.
    pub steady: Vec<Steady>,
    /// The time after which the state changes by itself, if it does.
    pub timer: Option<SimDuration>,
    /// The events that were simulated. `None` stands for an operator who cannot help.
    pub transitions: SortedMap<Event, Option<Transition>>,
}

/// The lasting condition of a client.
#[derive(Copy, Clone, Default)]
pub(super) struct Steady {
    /// The share of the time for which the client is [out](Status::Out).
    pub out: f64,
    /// The share of the time for which it is [apart](Status::Apart).
    pub apart: f64,
    /// The number of outages a second, if they keep coming and going.
    pub outages_per_s: f64,
}

pub(super) struct Transition {
    pub to: usize,
    /// The run from the event until all has settled.
    pub passage: Passage,
}

/// The state and the event by which a new state was found, unless it is the first.
type Origin = Option<(usize, Event)>;

impl<'a> Chain<'a> {
    /// Creates the chain with only its first state, and any that follow from it by themselves.
    pub(super) fn new(simulator: Simulator<'a>) -> Result<Chain<'a>, TrialError> {
        let start = simulator.start()?;
        let mut chain = Chain { simulator, states: Vec::new(), index: SortedMap::new(), work: 0 };
        let mut found = Vec::new();
        chain.enter(start, None, &mut found);
        chain.rest(found)?;
        Ok(chain)
    }

    /// Simulates each event in its state.
    pub(super) fn explore(&mut self, jobs: &[(usize, Event)]) -> Result<(), TrialError> {
        let simulator = &self.simulator;
        let ends = simulator
            .runner
            .map(jobs, |&(from, event)| simulator.apply(&self.states[from].moment, event))?;
        let mut found = Vec::new();
        for (&(from, event), end) in jobs.iter().zip(ends) {
            self.work += end.as_ref().map_or(0, |(_, passage)| passage.work);
            let transition = end.map(|(end, passage)| Transition {
                to: self.enter(end, Some((from, event)), &mut found),
                passage,
            });
            self.states[from].transitions.insert(event, transition);
        }
        self.rest(found)
    }

    /// Returns the number of transitions that were simulated.
    pub(super) fn transition_count(&self) -> usize {
        self.states.iter().map(|state| state.transitions.len()).sum()
    }

    /// Returns the state of `moment`. If that is new, it is added to `found`.
    fn enter(&mut self, moment: Moment, origin: Origin, found: &mut Vec<(usize, Origin)>) -> usize {
        let index = *self.index.entry(moment.key.clone()).or_insert(self.states.len());
        if index == self.states.len() {
            let steady = moment.key.statuses.iter().map(|&status| Steady {
                out: f64::from(u8::from(status == Status::Out)),
                apart: f64::from(u8::from(status == Status::Apart)),
                outages_per_s: 0.0,
            });
            self.states.push(State {
                failed: moment.failed(),
                steady: steady.collect(),
                timer: None,
                transitions: SortedMap::new(),
                moment,
            });
            found.push((index, origin));
        }
        index
    }

    /// Rests the states that were `found`, and those into which they change.
    fn rest(&mut self, mut found: Vec<(usize, Origin)>) -> Result<(), TrialError> {
        while !found.is_empty() {
            let mut conditions = self.states.iter().flat_map(|state| &state.steady);
            let is_slow = conditions.any(|steady| steady.outages_per_s > 0.0);
            let simulator = &self.simulator;
            let rests = simulator
                .runner
                .map(&found, |&(index, _)| simulator.rest(&self.states[index].moment, is_slow))?;
            for ((index, origin), rest) in std::mem::take(&mut found).into_iter().zip(rests) {
                match rest {
                    Rest::Stable { end, passage, recurs } => {
                        self.work += passage.work;
                        self.states[index].moment = end;
                        self.enter_rest(index, origin, &passage, &recurs);
                    }
                    Rest::Changes { end, passage, after } => {
                        self.work += passage.work;
                        let to = self.enter(end, Some((index, Event::Timer)), &mut found);
                        self.states[index].timer = Some(after);
                        self.states[index]
                            .transitions
                            .insert(Event::Timer, Some(Transition { to, passage }));
                    }
                }
                if let Some(earlier) = self.substitute_for_snapshot(index, origin) {
                    self.states[index].moment.snapshot = earlier;
                }
            }
        }
        Ok(())
    }

    /// Accounts for the outages of served clients during a `rest`. Those that do not recur are late effects
    /// of the event that led to the state.
    fn enter_rest(&mut self, index: usize, origin: Origin, rest: &Passage, recurs: &[bool]) {
        let seconds = rest.length.as_secs_f64();
        for (client, exposure) in rest.exposures.iter().enumerate() {
            if self.states[index].moment.key.statuses[client] != Status::Served {
                continue;
            }
            if recurs[client] {
                let steady = &mut self.states[index].steady[client];
                steady.out = exposure.out.as_secs_f64() / seconds;
                steady.outages_per_s = f64::from(exposure.outages) / seconds;
            } else if let Some((from, event)) = origin
                && let Some(Some(arrival)) = self.states[from].transitions.get_mut(&event)
            {
                arrival.passage.exposures[client].out += exposure.out;
                arrival.passage.exposures[client].outages += exposure.outages;
            }
        }
    }

    /// Returns the snapshot from which a state has to resume, if there is no room for its own.
    fn substitute_for_snapshot(&self, index: usize, origin: Origin) -> Option<Arc<Snapshots>> {
        let bytes = index as u64 * self.simulator.bench.plan.memory().bytes_per_snapshot();
        let (from, _) = origin.filter(|_| bytes > SNAPSHOTS_BYTES_MAX)?;
        Some(self.states[from].moment.snapshot.clone())
    }
}

impl State {
    /// Returns the extra time, in seconds, for which `client` is out and apart because `event` occurs in this
    /// state. That is the time in the transition's run, less what the states account for. It can be negative.
    pub(super) fn extra(
        &self,
        event: Event,
        transition: &Transition,
        to: &State,
        client: usize,
    ) -> (f64, f64) {
        let exposure = transition.passage.exposures[client];
        let before = self.timer.filter(|_| event == Event::Timer).unwrap_or_default().as_secs_f64();
        let after = transition.passage.length.as_secs_f64() - before;
        let (old, new) = (self.steady[client], to.steady[client]);
        (
            exposure.out.as_secs_f64() - before * old.out - after * new.out,
            exposure.apart.as_secs_f64() - before * old.apart - after * new.apart,
        )
    }
}
