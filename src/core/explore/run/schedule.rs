//! The times and targets of a run's faults and steps, as far as they are known.
//!
//! A schedule is drawn before the run starts, and again whenever a trigger fires or a fault is
//! added. Each fault draws from its own streams (`fault/LABEL/...`), so the others stay the same.

pub(crate) mod swarm;

use std::sync::Arc;
use swarm::thin_out;
use winstorm_base::{Fork, RngFactory, RngStream, SimDuration, SimTime, SortedMap, sort_by_key};
use winstorm_scenario::{
    AwaitedEvent, EntryRef, FaultRef, FaultSchedule, Moment, Occurrence, Period, Plan, StepRef,
    SwarmPlan,
};
use winstorm_sim::HostId;

/// The time at which each trigger has fired.
pub(crate) type Firings = SortedMap<EntryRef, SimTime>;

/// The times after the first of each step that repeats, in order.
pub(crate) type StepRepetitions = SortedMap<StepRef, Vec<SimTime>>;

/// The options that determine the events of a run of a given plan; see [`crate::RunOptions`].
#[derive(Clone, Default)]
pub(crate) struct Course {
    pub seed: u64,
    pub fork: Fork,
    pub without: Vec<EntryRef>,
    pub skipped: Vec<usize>,
    /// The triggers whose events an earlier run has counted up to some time. They are armed only
    /// then, so the run can resume from a snapshot in which they did not count.
    pub counted: Vec<WaitingEntry>,
}

/// A fault or step whose trigger has not fired.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(crate) struct WaitingEntry {
    pub entry: EntryRef,
    /// The time at which the trigger is armed.
    pub since: SimTime,
    /// The number of awaited events before that time that count.
    pub count: u64,
}

/// An occurrence of a fault, as it was drawn.
pub(crate) struct PlannedOccurrence {
    pub fault: FaultRef,
    pub from: SimTime,
    pub until: Option<SimTime>,
    pub hosts: Arc<[HostId]>,
    chosen_parts: Box<[u32]>,
    hits_one_message: bool,
}

#[derive(Default)]
pub(crate) struct Schedule {
    /// The occurrences of all faults, in order of start time.
    pub occurrences: Vec<PlannedOccurrence>,
    /// For each fault, the number of its occurrences; 1 if it has a trigger, fired or not.
    pub occurrences_max: Vec<u64>,
    /// The first time of each step, unless its trigger has not fired.
    pub step_times: Vec<Option<SimTime>>,
    pub step_repetitions: Arc<StepRepetitions>,
    pub waiting: Vec<WaitingEntry>,
    /// The hosts that each waiting fault is going to hit.
    pub waiting_targets: Vec<Arc<[HostId]>>,
    /// The last time within the run at which a fault is active or a step occurs.
    pub disturbed_until: SimTime,
}

impl Course {
    pub(crate) fn is_forked(&self) -> bool {
        self.fork != Fork::default()
    }

    /// Returns the first time whose events draw other random numbers, or `SimTime::MAX`.
    pub(crate) fn first_forked_time(&self) -> SimTime {
        match self.fork.at {
            SimTime::ZERO => SimTime::ZERO,
            at => SimTime(at.0.saturating_add(1)),
        }
    }

    /// Returns a new source of the run's random numbers, in which the fork is not active.
    pub(crate) fn streams(&self) -> RngFactory {
        RngFactory::with_fork(self.seed, self.fork)
    }

    fn waiting_entry(&self, entry: EntryRef, since: SimTime) -> WaitingEntry {
        let counted = self.counted.iter().find(|counted| counted.entry == entry);
        counted.copied().unwrap_or(WaitingEntry { entry, since, count: 0 })
    }
}

impl WaitingEntry {
    /// Returns the index in [`Plan::awaited`], if the entry waits for a condition.
    pub(crate) fn condition(self, plan: &Plan) -> Option<usize> {
        match plan.trigger_of(self.entry)?.event {
            AwaitedEvent::Condition(index) => Some(index),
            AwaitedEvent::Message(_) | AwaitedEvent::DiskWrite { .. } => None,
        }
    }
}

impl PlannedOccurrence {
    /// Returns whether `other` differs at most in its end.
    pub(crate) fn begins_like(&self, other: &PlannedOccurrence) -> bool {
        (self.fault, self.from, &self.hosts, self.hits_one_message)
            == (other.fault, other.from, &other.hosts, other.hits_one_message)
            && self.chosen_parts == other.chosen_parts
    }

    /// Creates the state of the occurrence, which has this `index` in its run.
    pub(crate) fn to_occurrence(&self, index: usize) -> Occurrence {
        let mut occurrence =
            Occurrence::new(self.fault, self.from, self.until, self.hosts.to_vec());
        occurrence.index = index;
        occurrence.chosen_parts.clone_from(&self.chosen_parts);
        occurrence.hits_one_message = self.hits_one_message;
        occurrence
    }
}

impl Schedule {
    /// Draws the schedule. An entry with a trigger occurs only if `fired` has its time.
    pub(crate) fn new(plan: &Plan, course: &Course, fired: &Firings) -> Schedule {
        let streams = &course.streams();
        let _fork_guard = streams.activate_fork(SimTime::ZERO);
        let due = |entry| fired.get(&entry).map(|&time| due_time(entry, time, plan, streams));

        let mut schedule = Schedule::default();
        for fault in (0..plan.faults.len() as u32).map(FaultRef) {
            schedule.add_fault(fault, due(EntryRef::Fault(fault)), plan, course, streams);
        }
        thin_out(&mut schedule.occurrences, plan, streams);
        sort_by_key(&mut schedule.occurrences, |occurrence| (occurrence.from, occurrence.fault));

        schedule.occurrences_max =
            plan.faults.iter().map(|fault| fault.trigger.is_some().into()).collect();
        for PlannedOccurrence { fault, .. } in &schedule.occurrences {
            schedule.occurrences_max[fault.index()] +=
                u64::from(plan.faults[fault.index()].trigger.is_none());
        }

        for step in (0..plan.steps.len() as u32).map(StepRef) {
            schedule.add_step(step, due(EntryRef::Step(step)), plan, course, streams);
        }

        let end = SimTime::ZERO + plan.duration;
        for occurrence in schedule.occurrences.iter().filter(|occurrence| occurrence.from < end) {
            let until =
                plan.faults[occurrence.fault.index()].end_of(occurrence.from, occurrence.until);
            schedule.disturbed_until = schedule.disturbed_until.max(until.min(end));
        }
        let repetitions = schedule.step_repetitions.values().flatten();
        for &time in
            schedule.step_times.iter().flatten().chain(repetitions).filter(|&&time| time < end)
        {
            schedule.disturbed_until = schedule.disturbed_until.max(time);
        }
        schedule
    }

    /// Adds the times of a step. `due` is its time if it has a trigger that has fired.
    fn add_step(
        &mut self,
        reference: StepRef,
        due: Option<SimTime>,
        plan: &Plan,
        course: &Course,
        streams: &RngFactory,
    ) {
        let step = &plan.steps[reference.index()];
        let mut first = Some(step.trigger.as_ref().map_or(step.at, |&(_, since)| since));
        if let Some(schedule) = step.drawn_from {
            let mut when = streams.stream(&format!("step/{}/when", step.label));
            let times = start_times(schedule, plan.duration, &mut when);
            first = times.first().copied();
            if times.len() > 1 {
                Arc::make_mut(&mut self.step_repetitions).insert(reference, times[1..].to_vec());
            }
        }
        if step.trigger.is_none() {
            self.step_times.push(first);
            return;
        }
        if let (None, Some(since)) = (due, first) {
            self.waiting.push(course.waiting_entry(EntryRef::Step(reference), since));
        }
        self.step_times.push(due);
    }

    /// Adds the occurrences of a fault. `due` is its start if it has a trigger that has fired.
    fn add_fault(
        &mut self,
        reference: FaultRef,
        due: Option<SimTime>,
        plan: &Plan,
        course: &Course,
        streams: &RngFactory,
    ) {
        let fault = &plan.faults[reference.index()];
        let mut when = streams.stream(&format!("fault/{}/when", fault.label));
        let mut target = streams.stream(&format!("fault/{}/target", fault.label));
        let mut lasts = streams.stream(&format!("fault/{}/lasts", fault.label));
        let mut choice = fault.what.choice.as_ref().map(|choice| (choice, target.clone()));
        let mut draw_hosts =
            || fault.what.hosts.as_ref().map_or(Vec::new(), |hosts| hosts.draw(&mut target));

        let mut starts = start_times(fault.schedule, plan.duration, &mut when);
        if fault.trigger.is_some() {
            let is_enabled = |swarm: &SwarmPlan| fault.is_enabled_by(&swarm.families_of(streams));
            if due.is_none() && plan.swarm.as_ref().is_none_or(is_enabled) {
                self.waiting.push(course.waiting_entry(EntryRef::Fault(reference), starts[0]));
                self.waiting_targets.push(draw_hosts().into());
            }
            starts = Vec::from_iter(due);
        }

        for from in starts {
            let mut until = fault.length().map(|range| {
                lasts.draw_future_time(|lasts| from + lasts.duration(range.low, range.high))
            });
            let hits_one_message = fault.what.trigger.is_some() && until.is_none();
            if hits_one_message {
                until = Some(from + SimDuration(1));
            }
            let _fresh = streams.activate_fork(from).filter(|_| from > course.fork.at);
            let drawn = draw_hosts();
            // A fault that hits thousands of hosts every second would otherwise fill the memory.
            let hosts = match self.occurrences.last() {
                Some(previous) if *previous.hosts == *drawn => previous.hosts.clone(),
                _ => Arc::from(drawn),
            };
            self.occurrences.push(PlannedOccurrence {
                fault: reference,
                from,
                until,
                hosts,
                chosen_parts: choice
                    .as_mut()
                    .map_or_default(|(choice, stream)| choice.draw(stream)),
                hits_one_message,
            });
        }
    }
}

fn start_times(
    schedule: FaultSchedule,
    duration: SimDuration,
    stream: &mut RngStream,
) -> Vec<SimTime> {
    let end = SimTime::ZERO + duration;
    match schedule {
        FaultSchedule::At(at) => vec![at],
        FaultSchedule::Between(low, high) => {
            vec![stream.draw_future_time(|stream| SimTime(stream.between(low.0, high.0)))]
        }
        FaultSchedule::Every { first, spread, every, until } => {
            let mut times = Vec::new();
            let mut at = first;
            if !spread.is_zero() {
                at = stream
                    .draw_future_time(|stream| first + stream.duration(SimDuration::ZERO, spread));
            }
            while at < until.min(end) {
                times.push(at);
                // A gap of zero would never advance the time.
                at = stream.draw_future_time(|stream| {
                    at + stream.duration(every.low, every.high).max(SimDuration(1))
                });
            }
            times
        }
    }
}

/// The times in one run of the moments to which expectations refer.
pub(crate) struct Moments<'a> {
    plan: &'a Plan,
    schedule: &'a Schedule,
    /// The occurrences of each fault, in order of start time.
    by_fault: Vec<Vec<&'a PlannedOccurrence>>,
    last_heal: Option<SimTime>,
}

impl<'a> Moments<'a> {
    pub(crate) fn new(plan: &'a Plan, schedule: &'a Schedule) -> Self {
        let occurrences = &schedule.occurrences;
        let mut by_fault = vec![Vec::new(); plan.faults.len()];
        for occurrence in occurrences {
            by_fault[occurrence.fault.index()].push(occurrence);
        }
        let own = occurrences
            .iter()
            .filter(|occurrence| !plan.faults[occurrence.fault.index()].is_manual());
        let last_heal = own.map(|occurrence| occurrence.until.unwrap_or(occurrence.from)).max();
        Moments { plan, schedule, by_fault, last_heal }
    }

    /// Returns the times of `moment`: several for a repeating step or the start of a repeating fault,
    /// none if it never occurs.
    pub(crate) fn times_of(&self, moment: Moment) -> Vec<SimTime> {
        let of = |fault: FaultRef| self.by_fault[fault.index()].iter();
        match moment {
            Moment::At(at) => vec![at],
            Moment::FaultBegins(fault) => of(fault).map(|occurrence| occurrence.from).collect(),
            Moment::FaultHeals(fault) => {
                of(fault).filter_map(|occurrence| occurrence.until).max().into_iter().collect()
            }
            Moment::LastHeal => self.last_heal.into_iter().collect(),
            Moment::Step(step) => {
                let later =
                    self.schedule.step_repetitions.get(&step).into_iter().flatten().copied();
                self.schedule.step_times[step.index()].into_iter().chain(later).collect()
            }
        }
    }

    /// Returns the end of the scenario.
    pub(crate) fn end(&self) -> SimTime {
        SimTime::ZERO + self.plan.duration
    }

    /// Returns whether a trigger can still set or move the time of `moment`.
    pub(crate) fn is_provisional(&self, moment: Moment) -> bool {
        self.schedule.waiting.iter().any(|waiting| match (moment, waiting.entry) {
            (Moment::FaultBegins(own) | Moment::FaultHeals(own), EntryRef::Fault(fault)) => {
                own == fault
            }
            (Moment::LastHeal, EntryRef::Fault(fault)) => {
                !self.plan.faults[fault.index()].is_manual()
            }
            (Moment::Step(own), EntryRef::Step(step)) => own == step,
            _ => false,
        })
    }

    /// Returns the time intervals that `period` covers in this run, in order.
    ///
    /// An interval runs from a time of `period.from` to the next time of `period.until`, so a period
    /// that ends at the start of a repeating fault can have several.
    pub(crate) fn intervals_of(&self, period: &Period) -> Vec<(SimTime, SimTime)> {
        let end = self.end();
        let mut ends = self.times_of(period.until);
        sort_by_key(&mut ends, |until| *until);
        let starts = self.times_of(period.from).into_iter().filter(|&from| from <= end);
        let end_after = |from| {
            let next = ends.get(ends.partition_point(|&until| until <= from));
            next.map_or(end, |&until| until.min(end))
        };
        let mut intervals = Vec::from_iter(starts.map(|from| (from, end_after(from))));
        intervals.dedup_by_key(|&mut (_, until)| until);
        intervals
    }
}

/// Returns the time at which the fault or step `entry` is due, if its trigger fires at `fired`.
pub(crate) fn due_time(
    entry: EntryRef,
    fired: SimTime,
    plan: &Plan,
    streams: &RngFactory,
) -> SimTime {
    let trigger = plan.trigger_of(entry).expect("only a trigger fires");
    if trigger.intercepts {
        return fired;
    }
    let mut stream = streams.stream(&format!("trigger/{}/delay", plan.label_of(entry)));
    let delay =
        trigger.delay.map_or(SimDuration::ZERO, |range| stream.duration(range.low, range.high));
    // The hosts first finish all that they do at the instant of the trigger.
    fired + delay.max(SimDuration(1))
}
