//! Samples probes: the chart series that a scenario requests, with a point at each interval.

use super::members::Members;
use super::subscribers::Subscribers;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_scenario::metrics::Series;
use winstorm_scenario::metrics::lookups::LookupResult;
use winstorm_scenario::observation::serving::is_silent_change;
use winstorm_scenario::{CompletedLookup, Plan, ProbePlan, ProbeSource, View};
use winstorm_sim::{HostEvent, HostId, World};

/// The series of one probe, and its lookup counts since the last sample.
#[derive(Clone)]
struct ProbeState {
    lines: Vec<(String, Vec<(f64, f64)>)>,
    right: u64,
    evaluated: u64,
    /// The value on each host, for a [`ProbeSource::Share`].
    members: Members,
}

impl ProbeState {
    fn new(probe: &ProbePlan) -> ProbeState {
        let lines = &probe.probe.lines[..];
        let lines = if lines.is_empty() { std::slice::from_ref(&probe.name) } else { lines };
        let lines = lines.iter().map(|line| (line.clone(), Vec::new())).collect();
        ProbeState { lines, right: 0, evaluated: 0, members: Members::default() }
    }
}

/// The state of all probes of a run.
#[derive(Clone)]
pub(crate) struct Probes {
    plan: Arc<Plan>,
    probes: Vec<ProbeState>,
    /// The probes that count or time lookups.
    on_lookups: Subscribers,
    /// The indices of the probes that are a [`ProbeSource::Share`].
    shares: Vec<usize>,
    /// The time of the next sample of each probe, with the index of the probe.
    due: SortedSet<(SimTime, usize)>,
    /// The earliest time at which a sample can be due.
    pub(crate) next: SimTime,
}

impl Probes {
    pub(crate) fn new(plan: Arc<Plan>) -> Probes {
        let probes = plan.probes.iter().map(ProbeState::new).collect();
        let mut on_lookups = Subscribers::default();
        let mut due = SortedSet::new();
        let mut shares = Vec::new();
        for (index, probe) in plan.probes.iter().enumerate() {
            due.insert((SimTime::ZERO + probe.every, index));
            match &probe.probe.source {
                ProbeSource::Successes(hosts) => on_lookups.add(index, Some(hosts)),
                ProbeSource::Lookup(host, ..) => on_lookups.add(index, Some(&[*host])),
                ProbeSource::Share(_) => shares.push(index),
                ProbeSource::World(_) => {}
            }
        }
        Probes { plan, probes, on_lookups, shares, due, next: SimTime::ZERO }
    }

    /// Returns whether any probe needs [`Probes::on_event`].
    #[inline]
    pub(crate) fn watch_events(&self) -> bool {
        !self.shares.is_empty()
    }

    /// Records the state at the start of the run.
    pub(crate) fn begin(&mut self, view: &View<'_>) {
        for (state, probe) in self.probes.iter_mut().zip(&self.plan.probes) {
            if let ProbeSource::Share(each) = &probe.probe.source {
                state.members = Members::new(each, view);
            }
        }
    }

    pub(crate) fn on_event(&mut self, event: &HostEvent<'_>, view: &View<'_>) {
        for &index in &self.shares {
            if let ProbeSource::Share(each) = &self.plan.probes[index].probe.source
                && ((each.concerns)(&event.kind) || is_silent_change(&event.kind))
            {
                self.probes[index].members.on_event(event, each, view);
            }
        }
    }

    #[inline]
    pub(crate) fn looked_up(&mut self, CompletedLookup { lookup, name, .. }: &CompletedLookup<'_>) {
        let client = HostId(lookup.client);
        self.on_lookups.for_each(client, |index| {
            let state = &mut self.probes[index];
            match &self.plan.probes[index].probe.source {
                ProbeSource::Successes(hosts) if hosts.binary_search(&client).is_ok() => {
                    state.right += u64::from(lookup.answer == LookupResult::Right);
                    state.evaluated += 1;
                }
                ProbeSource::Lookup(host, wanted, _)
                    if *host == client
                        && wanted == name
                        && lookup.answer != LookupResult::ClientDown =>
                {
                    let took = lookup.duration().as_secs_f64();
                    state.lines[0].1.push((lookup.ended.as_secs_f64(), took));
                }
                _ => {}
            }
        });
    }

    /// Appends the non-empty series of all probes to `series`.
    pub(crate) fn charts(&self, series: &mut Vec<Series>) {
        for (state, probe) in self.probes.iter().zip(&self.plan.probes) {
            for (line, points) in state.lines.iter().filter(|(_, points)| !points.is_empty()) {
                series.push(Series {
                    chart: format!("probe-{}", probe.name),
                    line: line.clone(),
                    unit: probe.probe.unit.into(),
                    steps: !matches!(probe.probe.source, ProbeSource::Successes(_)),
                    points: points.clone(),
                });
            }
        }
    }

    /// Takes all samples that are due before `now`. Nothing has changed since the last event, so
    /// the current state is also the state at those times.
    pub(crate) fn sample(&mut self, now: SimTime, world: &World) {
        while let Some(&(at, index)) = self.due.first().filter(|(at, _)| *at < now) {
            let state = &mut self.probes[index];
            let probe = &self.plan.probes[index];
            self.due.pop_first();
            self.due.insert((at + probe.every.max(SimDuration(1)), index));
            let values = match &probe.probe.source {
                ProbeSource::World(read) => read(&self.plan, world),
                ProbeSource::Share(each) => {
                    vec![state.members.good() as f64 * 100.0 / each.hosts.len() as f64]
                }
                ProbeSource::Successes(_) => {
                    let right = std::mem::take(&mut state.right) as f64;
                    let all = std::mem::take(&mut state.evaluated);
                    (all > 0).then(|| right * 100.0 / all as f64).into_iter().collect()
                }
                ProbeSource::Lookup(..) => Vec::new(),
            };
            for ((_, points), value) in state.lines.iter_mut().zip(values) {
                points.push((at.as_secs_f64(), value));
            }
        }
        self.next = self.due.first().map_or(SimTime::MAX, |&(at, _)| at);
    }
}
