//! Expands faults into their occurrences. The times and targets of all occurrences are drawn before
//! the run starts.
//!
//! Each fault draws from its own streams (`fault/LABEL/...`), so adding a fault does not change the
//! others. Charts shade these occurrences, and expectations refer to them.

use super::firing::{Firing, Firings};
use super::swarm::thin_out;
use winstorm_base::{Fork, RngFactory, RngStream, SimDuration, SimTime, sort_by_key};
use winstorm_scenario::{
    EntryRef, FaultPlan, FaultRef, FaultSchedule, Moment, Occurrence, Period, Plan, SwarmPlan,
};

/// Returns all fault occurrences of a run, in order of start time. A fault with a trigger occurs only
/// if `fired` has its time.
///
/// Also returns the faults whose trigger is not in `fired`, each with the time from which it waits.
pub(crate) fn occurrences(
    plan: &Plan,
    streams: &RngFactory,
    fork: Fork,
    fired: &Firings,
) -> (Vec<Occurrence>, Vec<(EntryRef, SimTime)>) {
    let mut all = Vec::new();
    let mut waiting = Vec::new();
    for (index, fault) in plan.faults.iter().enumerate() {
        let mut when = streams.stream(&format!("fault/{}/when", fault.label));
        let mut target = streams.stream(&format!("fault/{}/target", fault.label));
        let mut lasts = streams.stream(&format!("fault/{}/lasts", fault.label));

        let entry = EntryRef::Fault(FaultRef(index as u32));
        let mut starts = start_times(fault, plan.duration, &mut when);
        let firing = fired.get(&entry);
        if fault.trigger.is_some() {
            let is_enabled = |swarm: &SwarmPlan| fault.is_enabled_by(&swarm.families_of(streams));
            if firing.is_none() && plan.swarm.as_ref().is_none_or(is_enabled) {
                waiting.push((entry, starts[0]));
            }
            starts = Vec::from_iter(firing.and_then(|firing| firing.due(entry, plan, streams)));
        }

        for from in starts {
            let until = fault.length().map(|range| {
                lasts.draw_future_time(|lasts| from + lasts.duration(range.low, range.high))
            });
            let _fresh = streams.activate_fork(from).filter(|_| from > fork.at);
            let hosts = fault.what.hosts.as_ref();
            let hosts = hosts.map_or(Vec::new(), |hosts| hosts.draw(&mut target));
            let mut occurrence = Occurrence::new(FaultRef(index as u32), from, until, hosts);
            if let Some(&Firing::At { time, preceding }) = firing
                && fault.what.trigger.is_some()
            {
                let last = if until.is_some() { u64::MAX } else { preceding + 1 };
                occurrence.message_positions = preceding..last;
                occurrence.until = Some(until.unwrap_or(from).max(time + SimDuration(1)));
            }
            all.push(occurrence);
        }
    }

    thin_out(&mut all, plan, streams);
    sort_by_key(&mut all, |occurrence| (occurrence.from, occurrence.fault));
    for (index, occurrence) in all.iter_mut().enumerate() {
        occurrence.index = index;
    }
    (all, waiting)
}

fn start_times(fault: &FaultPlan, duration: SimDuration, stream: &mut RngStream) -> Vec<SimTime> {
    let end = SimTime::ZERO + duration;
    match fault.schedule {
        FaultSchedule::At(at) => vec![at],
        FaultSchedule::Between(low, high) => {
            vec![stream.draw_future_time(|stream| SimTime(stream.between(low.0, high.0)))]
        }
        FaultSchedule::Every { first, every, until } => {
            let mut times = Vec::new();
            let mut at = first;
            while at < until.min(end) && times.len() < FaultSchedule::OCCURRENCES_MAX {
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
    /// The time of each step, unless its trigger never fires.
    steps: &'a [Option<SimTime>],
    /// The occurrences of each fault, in order of start time.
    by_fault: Vec<Vec<&'a Occurrence>>,
    last_heal: Option<SimTime>,
}

impl<'a> Moments<'a> {
    pub(crate) fn new(
        plan: &'a Plan,
        occurrences: &'a [Occurrence],
        steps: &'a [Option<SimTime>],
    ) -> Self {
        let mut by_fault = vec![Vec::new(); plan.faults.len()];
        for occurrence in occurrences {
            by_fault[occurrence.fault.index()].push(occurrence);
        }
        let own = occurrences
            .iter()
            .filter(|occurrence| !plan.faults[occurrence.fault.index()].is_manual());
        let last_heal = own.map(|occurrence| occurrence.until.unwrap_or(occurrence.from)).max();
        Moments { plan, steps, by_fault, last_heal }
    }

    /// Returns the times of `moment`: several for a repeating fault, none if it never occurs.
    pub(crate) fn times_of(&self, moment: Moment) -> Vec<SimTime> {
        let of = |fault: FaultRef| self.by_fault[fault.index()].iter();
        match moment {
            Moment::At(at) => vec![at],
            Moment::FaultBegins(fault) => of(fault).map(|occurrence| occurrence.from).collect(),
            Moment::FaultHeals(fault) => {
                of(fault).filter_map(|occurrence| occurrence.until).collect()
            }
            Moment::LastHeal => self.last_heal.into_iter().collect(),
            Moment::Step(step) => Vec::from_iter(self.steps[step.index()]),
        }
    }

    /// Returns the time intervals that `period` covers in this run, in order.
    ///
    /// A period that refers to a repeating fault has several intervals. Each interval runs from an
    /// occurrence of `period.from` to the next occurrence of `period.until`.
    pub(crate) fn intervals_of(&self, period: &Period) -> Vec<(SimTime, SimTime)> {
        let end = SimTime::ZERO + self.plan.duration;
        let mut ends = self.times_of(period.until);
        sort_by_key(&mut ends, |until| *until);
        let starts = self.times_of(period.from).into_iter().filter(|&from| from <= end);
        let end_after = |from| {
            let next = ends.get(ends.partition_point(|&until| until <= from));
            next.map_or(end, |&until| until.min(end))
        };
        starts.map(|from| (from, end_after(from))).collect()
    }
}
