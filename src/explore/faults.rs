//! Faults written out: every occurrence of a run, with its targets and its end, decided before it starts.
//!
//! Each fault draws from streams of its own (`fault/LABEL/...`), so adding one leaves the others as they
//! were. What is decided here is also what the charts shade and the expectations refer to.

use super::swarm::thin_out;
use winstorm_base::{Fork, SimDuration, SimTime, Stream, Streams};
use winstorm_scenario::{FaultPlan, FaultRef, FaultSchedule, Moment, Occurrence, Period, Plan};

/// Occurrences of one fault at most; a schedule with more is cut off there. A fault every second of a
/// whole day stays below.
const OCCURRENCES_MAX: usize = 100_000;

/// All occurrences of a run, by begin.
pub(super) fn occurrences(plan: &Plan, streams: Streams, fork: Fork) -> Vec<Occurrence> {
    let mut all = Vec::new();
    for (index, fault) in plan.faults.iter().enumerate() {
        let mut when = streams.stream(&format!("fault/{}/when", fault.label));
        let mut target = streams.stream(&format!("fault/{}/target", fault.label));
        let mut lasts = streams.stream(&format!("fault/{}/lasts", fault.label));
        for from in begins(fault, plan.duration, &mut when, fork) {
            let until = fault.length().map(|range| {
                fork.ahead(&mut lasts, |lasts| from + lasts.duration(range.low, range.high))
            });
            let _fresh = fork.take(from).filter(|_| from > fork.at);
            let hosts = fault.what.hosts.as_ref();
            let hosts = hosts.map_or(Vec::new(), |t| t.draw(&mut target));
            all.push(Occurrence::new(FaultRef(index as u32), from, until, hosts));
        }
    }
    thin_out(&mut all, plan, streams);
    all.sort_by_key(|occurrence| (occurrence.from, occurrence.fault));
    all.iter_mut().enumerate().for_each(|(index, occurrence)| occurrence.index = index);
    all
}

fn begins(
    fault: &FaultPlan,
    duration: SimDuration,
    stream: &mut Stream,
    fork: Fork,
) -> Vec<SimTime> {
    let end = SimTime::ZERO + duration;
    match fault.schedule {
        FaultSchedule::At(at) => vec![at],
        FaultSchedule::Between(low, high) => {
            vec![fork.ahead(stream, |stream| SimTime(stream.between(low.0, high.0)))]
        }
        FaultSchedule::Every { first, every, until } => {
            let mut times = Vec::new();
            let mut at = first;
            while at < until.min(end) && times.len() < OCCURRENCES_MAX {
                times.push(at);
                // A gap of zero would never get anywhere.
                at = fork.ahead(stream, |stream| {
                    at + stream.duration(every.low, every.high).max(SimDuration(1))
                });
            }
            times
        }
    }
}

/// The times a moment stands for; several for a fault that repeats, none for one that never comes.
pub(super) fn times_of(moment: Moment, plan: &Plan, occurrences: &[Occurrence]) -> Vec<SimTime> {
    let of = |fault| occurrences.iter().filter(move |o| o.fault == fault);
    match moment {
        Moment::At(at) => vec![at],
        Moment::FaultBegins(fault) => of(fault).map(|o| o.from).collect(),
        Moment::FaultHeals(fault) => of(fault).filter_map(|o| o.until).collect(),
        Moment::LastHeal => {
            occurrences.iter().map(|o| o.until.unwrap_or(o.from)).max().into_iter().collect()
        }
        Moment::Step(step) => vec![plan.steps[step.index()].at],
    }
}

/// The stretches of time a period stands for, in order: each beginning with the first end after it.
pub(super) fn stretches_of(
    period: &Period,
    plan: &Plan,
    occurrences: &[Occurrence],
) -> Vec<(SimTime, SimTime)> {
    let end = SimTime::ZERO + plan.duration;
    let ends = times_of(period.until, plan, occurrences);
    times_of(period.from, plan, occurrences)
        .into_iter()
        .filter(|&from| from <= end)
        .map(|from| {
            let until = ends.iter().copied().filter(|&until| until > from).min();
            (from, until.unwrap_or(end).min(end))
        })
        .collect()
}
