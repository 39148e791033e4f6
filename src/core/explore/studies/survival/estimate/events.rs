//! Simulates the events that lead from one state of the chain to the next.

use crate::run::snapshots::Snapshots;
use crate::studies::runner::{TrialError, TrialRunner};
use crate::studies::survival::bench::{Bench, Leg, Wait};
use crate::studies::survival::exposure::{Absences, Client, Exposure, Status, clients};
use crate::studies::survival::failures::{length_of, step_edits};
use crate::studies::survival::observation::Observation;
use crate::studies::survival::setting::{STAGE_MIN, Setting, TIMER_MAX};
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, hash_bytes, sorted_by_key};
use winstorm_language::tables::ScenarioKeys;
use winstorm_scenario::{Edit, Memory, Plan, Procedure, YEAR};
use winstorm_sim::HostId;

/// The shortest rest. It suffices to see whether a client has one outage after another.
const REST_MIN: SimDuration = SimDuration::from_mins(4);
/// The length of a rest that measures such outages, in lives of a cached name and at least.
const SLOW_REST_LIVES: u64 = 12;
const SLOW_REST_MIN: SimDuration = SimDuration::from_hours(1);
/// The time within which an event occurs. It is the period of the slowest health check.
const PHASE_MAX: SimDuration = SimDuration::from_mins(1);

/// The number of runs for a failover in which programs race with the update of a name. It is prime to 60, so
/// that the runs are evenly spaced within any period that divides [`PHASE_MAX`].
const SAMPLES: u64 = 11;

/// Something that changes a state.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Event {
    /// The failure with this index occurs, or the patching of a node begins.
    Failure(usize),
    /// That part returns.
    Repair(usize),
    Operator,
    /// A slow timer expires, such as that of a retry or a cache.
    Timer,
}

/// All that tells two states apart.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    /// The failures that have not been repaired, ascending.
    pub failed: Vec<usize>,
    memory: u64,
    pub statuses: Vec<Status>,
}

/// A run that has settled, and from which others can continue.
#[derive(Clone)]
pub(super) struct Moment {
    pub key: Key,
    pub memory: Memory,
    at: SimTime,
    script: Script,
    /// A snapshot of this moment or, to save memory, of an earlier one.
    pub snapshot: Arc<Snapshots>,
    /// What an operator could do about the services that are down.
    procedures: Vec<Procedure>,
    /// The node that serves each service.
    servers: Vec<Option<HostId>>,
    totals: Totals,
}

/// The totals of a run since the time zero.
#[derive(Copy, Clone, Default)]
struct Totals {
    /// The number of simulation events.
    work: u64,
    /// The span of the confirmed writes that all services have lost.
    lost_data: SimDuration,
}

/// The faults and steps of a run, in order.
#[derive(Clone, Default)]
struct Script(Vec<Entry>);

#[derive(Clone)]
enum Entry {
    Failure { index: usize, at: SimTime, repaired: Option<SimTime> },
    Step(Edit),
}

/// A stretch of a run.
#[derive(Clone)]
pub(super) struct Passage {
    /// The time from the event to the end. The steps that prepare for a failure come before it.
    pub length: SimDuration,
    /// What each client has suffered.
    pub exposures: Vec<Exposure>,
    /// If these are the means of several runs, the most by which the mean of an outage may be off.
    pub error: SimDuration,
    /// Whether some service has lost confirmed writes.
    pub loses_data: bool,
    /// The number of simulation events in the runs.
    pub work: u64,
}

/// What happens if a state is left alone.
pub(super) enum Rest {
    /// The state stays. For each client, `recurs` says whether its outages keep coming.
    Stable { end: Moment, passage: Passage, recurs: Vec<bool> },
    /// The state changes after about the time `after`.
    Changes { end: Moment, passage: Passage, after: SimDuration },
}

/// One variation of the scenario, on which events are tried.
pub(super) struct Simulator<'a> {
    pub bench: Bench,
    pub clients: Vec<Client>,
    pub runner: &'a TrialRunner<'a>,
}

impl Moment {
    /// Returns the failures that have not been repaired, in the order in which they occurred.
    pub(super) fn failed(&self) -> Vec<usize> {
        self.script.failed()
    }

    pub(super) fn has_procedures(&self) -> bool {
        !self.procedures.is_empty()
    }
}

impl Script {
    fn failed(&self) -> Vec<usize> {
        let mut failed = Vec::new();
        for entry in &self.0 {
            if let Entry::Failure { index, repaired: None, .. } = *entry {
                failed.push(index);
            }
        }
        failed
    }

    fn edits(&self, bench: &Bench) -> Vec<Edit> {
        let mut edits = Vec::new();
        for entry in &self.0 {
            match *entry {
                // A fault that ends after the run can be ended earlier in a run that resumes from a snapshot.
                Entry::Failure { index, at, repaired } => {
                    let failure = &bench.failures[index];
                    let until = repaired.unwrap_or(at + failure.takes + bench.plan.duration);
                    edits.extend(failure.edits_until(at, until));
                }
                Entry::Step(ref step) => edits.push(step.clone()),
            }
        }
        edits
    }
}

impl<'a> Simulator<'a> {
    /// Prepares the `quiet` plan with `edits`. `setting` is that of its table.
    pub(super) fn new(
        quiet: &Plan,
        edits: &[Edit],
        setting: &Setting,
        runner: &'a TrialRunner<'a>,
    ) -> Result<Simulator<'a>, TrialError> {
        let mut edits = edits.to_vec();
        // A state may lie at the end of many rests. The table has checked the invariants.
        edits.push(Edit::set(ScenarioKeys::DURATION, YEAR.max(quiet.duration).to_exact_string()));
        edits.extend(
            quiet.source.get(ScenarioKeys::EXPECT).map(|_| Edit::remove(ScenarioKeys::EXPECT)),
        );
        let bench = Bench::new(quiet, &edits, setting.for_estimate(), runner)?;
        Ok(Simulator { clients: clients(&bench.plan, &bench.setting), bench, runner })
    }

    /// Returns a moment at which nothing has failed yet.
    pub(super) fn start(&self) -> Result<Moment, TrialError> {
        let at = self.bench.setting.fails_at;
        let run =
            self.run_until(&Script::default(), at + STAGE_MIN, &self.bench.healthy.snapshot)?;
        Ok(self.conclude(Script::default(), at, Totals::default(), run).0)
    }

    /// Lets `event` occur after the moment `from`, and runs until all has settled. Returns `None` if the
    /// event is an operator who cannot help.
    pub(super) fn apply(
        &self,
        from: &Moment,
        event: Event,
    ) -> Result<Option<(Moment, Passage)>, TrialError> {
        let Some((end, mut mean)) = self.sample(from, event, 0)? else { return Ok(None) };
        // A program that looks its server up a moment too early keeps the old address for a whole TTL.
        let has_moved = end.servers != from.servers && !end.key.statuses.contains(&Status::Out);
        if !from.key.failed.is_empty()
            || !has_moved
            || !self.clients.iter().any(|own| own.follows_name)
        {
            return Ok(Some((end, mean)));
        }

        let mut passages = vec![mean.clone()];
        for number in 1..SAMPLES {
            let (other, passage) = self.sample(from, event, number)?.expect("this is a failure");
            mean.work += passage.work;
            passages.extend((other.key == end.key).then_some(passage));
        }
        let count = passages.len() as u64;
        let average = |value: &dyn Fn(&Passage) -> SimDuration| {
            SimDuration(passages.iter().map(|passage| value(passage).nanos()).sum::<u64>() / count)
        };
        mean.length = average(&|passage| passage.length);
        for (client, exposure) in mean.exposures.iter_mut().enumerate() {
            exposure.out = average(&|passage| passage.exposures[client].out);
            exposure.apart = average(&|passage| passage.exposures[client].apart);
            let outages =
                sorted_by_key(passages.iter().map(|own| own.exposures[client].out), |&out| out);
            mean.error = mean.error.max((outages[outages.len() - 1] - outages[0]) / count);
        }
        Ok(Some((end, mean)))
    }

    /// Like [`Simulator::apply`], with one run. Each `number` gives the event another time.
    fn sample(
        &self,
        from: &Moment,
        event: Event,
        number: u64,
    ) -> Result<Option<(Moment, Passage)>, TrialError> {
        // Events at whole minutes would always meet the heartbeats and the requests in the same phase.
        let draw = hash_bytes(
            format!("{} {} {event:?}", self.bench.plan.seed, from.at.nanos()).as_bytes(),
        );
        let period = PHASE_MAX.nanos();
        let at = from.at + SimDuration((draw % period + period / SAMPLES * number) % period);
        let mut script = from.script.clone();
        let (preparation, boot) = match event {
            Event::Failure(index) => {
                script.0.push(Entry::Failure { index, at, repaired: None });
                (self.bench.failures[index].takes, SimDuration::ZERO)
            }
            Event::Repair(part) => {
                for entry in &mut script.0 {
                    if let Entry::Failure { index, repaired: repaired @ None, .. } = entry
                        && *index == part
                    {
                        *repaired = Some(at);
                    }
                }
                (SimDuration::ZERO, self.bench.setting.boot_time)
            }
            Event::Operator => return self.call_operator(from, at),
            Event::Timer => unreachable!("a timer expires during a rest"),
        };
        let run = self.settle(&script, at, at + preparation + boot, &from.snapshot)?;
        let (end, mut passage) = self.conclude(script, at, from.totals, run);
        passage.length = passage.length - preparation;
        Ok(Some((end, passage)))
    }

    /// Follows the first of the procedures that bring the most services back.
    fn call_operator(
        &self,
        from: &Moment,
        at: SimTime,
    ) -> Result<Option<(Moment, Passage)>, TrialError> {
        let down =
            |moment: &Moment| moment.servers.iter().filter(|server| server.is_none()).count();
        let (mut best, mut fewest) = (None, down(from));
        for Procedure { steps, .. } in &from.procedures {
            if fewest == 0 {
                break;
            }
            let mut script = from.script.clone();
            script.0.extend(step_edits(steps, at).into_iter().map(Entry::Step));
            let run = self.settle(&script, at, at + length_of(steps), &from.snapshot)?;
            let (end, passage) = self.conclude(script, at, from.totals, run);
            if down(&end) < fewest {
                fewest = down(&end);
                best = Some((end, passage));
            }
        }
        Ok(best)
    }

    /// Leaves a new state alone, for two purposes. Slow timers may yet change it. And if they do not, the
    /// next event should meet it as it would after hours or months, rather than minutes.
    ///
    /// If a client is slow again and again, here or in another state, the rest measures for how long.
    pub(super) fn rest(&self, from: &Moment, is_slow_elsewhere: bool) -> Result<Rest, TrialError> {
        if !is_slow_elsewhere {
            let rest = self.rest_for(from, REST_MIN)?;
            if !matches!(&rest, Rest::Stable { recurs, .. } if recurs.contains(&true)) {
                return Ok(rest);
            }
        }
        // The order of a name's addresses, and so the wait, can change whenever a cache expires.
        let length =
            (self.bench.setting.cache_time * SLOW_REST_LIVES).clamp(SLOW_REST_MIN, TIMER_MAX);
        self.rest_for(from, length)
    }

    fn rest_for(&self, from: &Moment, shortest: SimDuration) -> Result<Rest, TrialError> {
        let mut script = from.script.clone();
        let mut last = from.clone();
        let ends = self.stages_of_rest(from, shortest);
        for (stage, &until) in ends.iter().enumerate() {
            // Programs that connect often then refill their caches, which are half expired at the end of the
            // rest, as they are on average. Those that keep their connection have nothing cached, as usual.
            if stage + 1 == ends.len() {
                script.0.extend(self.bench.cache_flushes(last.at).into_iter().map(Entry::Step));
            }
            let began = last.at;
            let until = until.max(began + STAGE_MIN);
            let mut run = self.run_until(&script, until, &last.snapshot)?;
            if self.key(&script, &run.0) != from.key {
                run = self.settle(&script, from.at, until, &run.1)?;
            }
            let recent = self.absences(&run.0).since(from.at + until.since(from.at) / 2);
            let (end, passage) = self.conclude(script.clone(), from.at, from.totals, run);
            if end.key != from.key {
                let after = (began + until.since(began) / 2).since(from.at);
                return Ok(Rest::Changes { end, passage, after });
            }
            if stage + 1 == ends.len() {
                let recurs = recent.iter().map(|exposure| exposure.outages > 1).collect();
                return Ok(Rest::Stable { end, passage, recurs });
            }
            last = end;
        }
        unreachable!("a rest has a last stage")
    }

    /// Returns the ends of the stages of a rest. The last stage lasts for half the life of a cached name.
    fn stages_of_rest(&self, from: &Moment, shortest: SimDuration) -> Vec<SimTime> {
        let setting = &self.bench.setting;
        let half_life = setting.cache_time / 2;
        let Memory { retries_in, forgets_in, .. } = from.memory;
        // With several failed parts, a repair mostly comes before the retry, and the states are many.
        let timer = match from.key.failed.len() {
            0 => retries_in.max(forgets_in),
            // A repair then comes halfway between two retries, as it does on average.
            1 => (retries_in * 3 / 2).saturating_sub(half_life + setting.patience).max(retries_in),
            _ => SimDuration::ZERO,
        };
        let mut wait =
            if timer.is_zero() { timer } else { timer.min(TIMER_MAX) + setting.reaction_time };
        if setting.clients_fail_late {
            wait = wait.max(half_life);
        }
        wait = wait.max(shortest.saturating_sub(half_life));

        let mut ends = Vec::new();
        let mut elapsed = SimDuration::ZERO;
        while elapsed < wait {
            elapsed = wait.min((elapsed * 2).max(REST_MIN));
            ends.push(from.at + elapsed);
        }
        ends.push(from.at + wait + half_life);
        ends
    }

    fn run_until(
        &self,
        script: &Script,
        until: SimTime,
        trunk: &Snapshots,
    ) -> Result<(Observation, Snapshots), TrialError> {
        let plan = self.bench.additions.plan(&script.edits(&self.bench))?;
        self.bench.run_stage(&plan, Wait::Clients, until, until, trunk, self.runner)
    }

    fn settle(
        &self,
        script: &Script,
        since: SimTime,
        last_entry: SimTime,
        trunk: &Snapshots,
    ) -> Result<(Observation, Snapshots), TrialError> {
        let leg = Leg { edits: &script.edits(&self.bench), since, last_entry, wait: Wait::Clients };
        self.bench.follow(&leg, trunk, self.runner)
    }

    fn absences(&self, seen: &Observation) -> Absences {
        Absences::of(&self.clients, seen, &self.bench.setting)
    }

    fn key(&self, script: &Script, seen: &Observation) -> Key {
        Key {
            failed: sorted_by_key(script.failed(), |&failure| failure),
            memory: seen.memory.digest.value(),
            statuses: self.absences(seen).statuses(),
        }
    }

    /// Returns the moment at the end of a run, and the passage to it from the time `since`, at which the run
    /// had the totals `before`.
    fn conclude(
        &self,
        script: Script,
        since: SimTime,
        before: Totals,
        (seen, snapshot): (Observation, Snapshots),
    ) -> (Moment, Passage) {
        let losses = seen.services.iter().filter_map(|service| service.lost_data);
        let lost_data = SimDuration(losses.map(SimDuration::nanos).sum());
        let totals = Totals { work: seen.events, lost_data };
        let passage = Passage {
            length: seen.ended.since(since),
            exposures: self.absences(&seen).since(since),
            error: SimDuration::ZERO,
            loses_data: totals.lost_data > before.lost_data,
            work: totals.work - before.work,
        };
        let moment = Moment {
            key: self.key(&script, &seen),
            memory: seen.memory,
            at: seen.ended,
            script,
            snapshot: Arc::new(snapshot),
            procedures: seen.procedures,
            servers: seen.services.iter().map(|service| service.served_by).collect(),
            totals,
        };
        (moment, passage)
    }
}
