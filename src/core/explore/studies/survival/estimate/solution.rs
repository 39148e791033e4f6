//! Solves a chain for given rates, and divides the minutes of outage among their causes.

use super::chain::{Chain, State, Transition};
use super::events::Event;
use super::markov::Generator;
use super::rates::{Rates, per_year};
use crate::studies::survival::exposure::Status;
use winstorm_base::{SimDuration, SortedMap, SortedSet};
use winstorm_scenario::YEAR;

/// The rate a year at which the chain begins anew. Without it, the chain could stay in some states for good,
/// and a way into them that is taken once in a million years would decide the mean.
const RESTARTS_PER_YEAR: f64 = 0.01;

/// How much a failure for which another run stands in is worth simulating, relative to one without.
const STAND_IN_WEIGHT: f64 = 0.02;

pub(super) const MINUTES_PER_YEAR: f64 = (YEAR.secs() / 60) as f64;

/// A chain with its rates and its stationary probabilities.
pub(super) struct Solution<'a> {
    chain: &'a Chain<'a>,
    rates: &'a Rates,
    edges: Vec<Edge<'a>>,
    shares: Vec<f64>,
    /// For the states with the same failed parts and the same clients out, the first run of each failure.
    stand_ins: SortedMap<Likeness<'a>, SortedMap<usize, &'a Transition>>,
}

/// The failed parts of a state, and the statuses of its clients.
type Likeness<'a> = (&'a [usize], &'a [Status]);

fn likeness(state: &State) -> Likeness<'_> {
    (&state.moment.key.failed, &state.moment.key.statuses)
}

struct Edge<'a> {
    from: usize,
    to: usize,
    per_year: f64,
    /// The event and its run, unless the edge only leads back to state 0.
    run: Option<(Event, &'a Transition)>,
}

/// A failure that was not simulated in some state.
pub(super) struct Gap {
    pub state: usize,
    pub failure: usize,
    /// The most that the failure could add.
    pub minutes_per_year: f64,
}

/// The minutes a year of one client.
#[derive(Copy, Clone, Default)]
pub(super) struct Minutes {
    pub out: f64,
    /// The part of `out` that ends by itself.
    pub failovers: f64,
    pub apart: f64,
}

/// The outages that have one cause.
#[derive(Copy, Clone, Default)]
pub(crate) struct Tally {
    pub minutes_per_year: f64,
    pub outages_per_year: f64,
}

/// The outages of one client, by the failures with which they began, in order.
pub(crate) type Causes = SortedMap<Vec<usize>, Tally>;

impl std::ops::AddAssign for Tally {
    fn add_assign(&mut self, other: Tally) {
        self.minutes_per_year += other.minutes_per_year;
        self.outages_per_year += other.outages_per_year;
    }
}

impl<'a> Solution<'a> {
    pub(super) fn new(chain: &'a Chain<'a>, rates: &'a Rates) -> Solution<'a> {
        let mut stand_ins = SortedMap::<_, SortedMap<_, _>>::new();
        for state in &chain.states {
            let known = stand_ins.entry(likeness(state)).or_default();
            for (&event, transition) in &state.transitions {
                if let (Event::Failure(failure), Some(transition)) = (event, transition) {
                    known.entry(failure).or_insert(transition);
                }
            }
        }
        let mut solution =
            Solution { chain, rates, edges: Vec::new(), shares: Vec::new(), stand_ins };
        for from in 0..chain.states.len() {
            solution.add_edges(from);
        }
        let mut generator = Generator::new(chain.states.len());
        for edge in &solution.edges {
            generator.add(edge.from, edge.to, edge.per_year);
        }
        solution.shares = generator.stationary();
        solution
    }

    fn add_edges(&mut self, from: usize) {
        let state = &self.chain.states[from];
        let mut transitions = Vec::new();
        for (&event, transition) in &state.transitions {
            transitions.extend(transition.as_ref().map(|transition| (event, transition)));
        }
        // Until a failure has been simulated in this state, it is taken to do what it does in a like one.
        for (&failure, &transition) in &self.stand_ins[&likeness(state)] {
            if !state.transitions.contains_key(&Event::Failure(failure)) {
                transitions.push((Event::Failure(failure), transition));
            }
        }
        for (event, transition) in transitions {
            let mean = match event {
                Event::Failure(failure) => self.rates.mttf(failure),
                Event::Repair(failure) => self.rates.mttr(failure),
                Event::Operator => self.rates.operator,
                Event::Timer => state.timer,
            };
            if let Some(mean) = mean {
                let run = Some((event, transition));
                self.edges.push(Edge { from, to: transition.to, per_year: per_year(mean), run });
            }
        }
        let operator = self.rates.operator.filter(|_| self.is_left_in_disorder(state));
        self.edges.push(Edge {
            from,
            to: 0,
            per_year: operator.map_or(RESTARTS_PER_YEAR, per_year),
            run: None,
        });
    }

    /// Returns whether all parts work in `state`, but something stays wrong that no simulated action mends.
    /// An operator is assumed to restore the first state then.
    pub(super) fn is_left_in_disorder(&self, state: &State) -> bool {
        let is_mended = state.timer.is_some()
            || matches!(state.transitions.get(&Event::Operator), Some(Some(_)));
        let has_defects = state.moment.memory.defects > self.chain.states[0].moment.memory.defects;
        state.failed.is_empty() && !is_mended && (has_defects || has_clients_out(state))
    }

    /// Returns the share of the time for which all parts work.
    pub(super) fn intact_share(&self) -> f64 {
        let states = self.chain.states.iter().zip(&self.shares);
        states.filter(|(state, _)| state.failed.is_empty()).map(|(_, share)| share).sum()
    }

    /// Returns how often a year `edge` is taken.
    fn flow(&self, edge: &Edge<'_>) -> f64 {
        self.shares[edge.from] * edge.per_year
    }

    /// Returns the failures that were not simulated, the one that is most worth a run first.
    pub(super) fn gaps(&self) -> Vec<Gap> {
        let failures = &self.chain.simulator.bench.failures;
        let intact = self.intact_share();
        let mut gaps = Vec::new();
        for (index, state) in self.chain.states.iter().enumerate() {
            for (failure, planned) in failures.iter().enumerate() {
                let Some(mttf) = self.rates.mttf(failure) else { continue };
                // Patching is planned, so it waits until all is in order.
                let may_begin = state.failed.is_empty() && state.timer.is_none() || index == 0;
                if planned.label.is_patching && !may_begin
                    || state.failed.iter().any(|&other| failures[other].part == planned.part)
                    || state.transitions.contains_key(&Event::Failure(failure))
                {
                    continue;
                }
                // At worst, the clients are out until all parts work again. Further failures put that off.
                let failed = [&state.failed[..], &[failure]].concat();
                let recovery =
                    self.chain.simulator.bench.setting.client_patience.as_secs_f64() / 60.0;
                let minutes =
                    (self.time_of_repairs(&failed) * MINUTES_PER_YEAR + recovery) / intact;
                let minutes_per_year = self.shares[index] * per_year(mttf) * minutes;
                gaps.push(Gap { state: index, failure, minutes_per_year });
            }
        }
        gaps.sort_by(|one, other| other.minutes_per_year.total_cmp(&one.minutes_per_year));

        // The first run of a failure among like states tells the most.
        let mut planned = SortedSet::new();
        let mut weighted = Vec::new();
        for gap in gaps {
            let like = likeness(&self.chain.states[gap.state]);
            let is_first = !self.stand_ins[&like].contains_key(&gap.failure)
                && planned.insert((like, gap.failure));
            weighted
                .push((gap.minutes_per_year * if is_first { 1.0 } else { STAND_IN_WEIGHT }, gap));
        }
        weighted.sort_by(|(one, _), (other, _)| other.total_cmp(one));
        weighted.into_iter().map(|(_, gap)| gap).collect()
    }

    /// Returns the mean time, in years, until the last of the `failed` parts is repaired.
    fn time_of_repairs(&self, failed: &[usize]) -> f64 {
        let repairs =
            Vec::from_iter(failed.iter().filter_map(|&part| self.rates.mttr(part)).map(per_year));
        // The mean of a maximum follows from those of the minima, by inclusion and exclusion.
        let mut years = 0.0;
        for subset in 1..1_u32 << repairs.len() {
            let members = repairs.iter().enumerate().filter(|&(bit, _)| subset >> bit & 1 == 1);
            let first_repair = 1.0 / members.map(|(_, rate)| rate).sum::<f64>();
            years += if subset.count_ones() % 2 == 1 { first_repair } else { -first_repair };
        }
        years
    }

    pub(super) fn minutes(&self, client: usize) -> Minutes {
        let mut minutes = Minutes::default();
        for (state, share) in self.chain.states.iter().zip(&self.shares) {
            minutes.out += share * state.steady[client].out * MINUTES_PER_YEAR;
            minutes.apart += share * state.steady[client].apart * MINUTES_PER_YEAR;
        }
        for edge in &self.edges {
            let (out, apart) = self.extra_minutes(edge, client);
            let flow = self.flow(edge);
            minutes.out += flow * out;
            minutes.apart += flow * apart;
            if !self.is_in_outage(edge.from, client) && !self.is_in_outage(edge.to, client) {
                minutes.failovers += flow * out;
            }
        }
        // With a repair that is shorter than the life of a cache, the negative extras can outweigh the rest.
        Minutes {
            out: minutes.out.clamp(0.0, MINUTES_PER_YEAR),
            apart: minutes.apart.max(0.0),
            ..minutes
        }
    }

    /// Divides the minutes of `client` among the failures with which the outages begin. A combination that
    /// was simulated is listed even if it does no harm.
    pub(super) fn causes(&self, client: usize) -> Causes {
        let remaining = self.remaining_minutes(client);
        let mut causes = Causes::new();
        for edge in &self.edges {
            let Some((event, transition)) = edge.run else { continue };
            for (failed, flow) in self.blame(edge, event) {
                let tally = causes.entry(failed).or_default();
                if self.is_in_outage(edge.from, client) {
                    continue;
                }
                tally.minutes_per_year +=
                    flow * (self.extra_minutes(edge, client).0 + remaining[edge.to]);
                if transition.passage.exposures[client].outages > 0
                    || self.is_in_outage(edge.to, client)
                {
                    tally.outages_per_year += flow;
                }
            }
        }
        for (index, state) in self.chain.states.iter().enumerate() {
            let (steady, share) = (state.steady[client], self.shares[index]);
            if steady.out > 0.0 && !self.is_in_outage(index, client) {
                let tally = causes.entry(Vec::new()).or_default();
                tally.minutes_per_year += share * steady.out * MINUTES_PER_YEAR;
                tally.outages_per_year += share * steady.outages_per_s * YEAR.as_secs_f64();
            }
        }
        causes
    }

    /// Divides the flow of `edge` among the failures that lead to its `event`. What happens by itself while
    /// all parts work, such as a failback, is due to the part that returned last.
    fn blame(&self, edge: &Edge<'_>, event: Event) -> Vec<(Vec<usize>, f64)> {
        let mut failed = self.chain.states[edge.from].failed.clone();
        if let Event::Failure(failure) = event {
            failed.push(failure);
        }
        let mut repairs = Vec::new();
        if failed.is_empty() {
            for arrival in self.edges.iter().filter(|arrival| arrival.to == edge.from) {
                if let Some((Event::Repair(part), _)) = arrival.run {
                    repairs.push((vec![part], self.flow(arrival)));
                }
            }
        }
        let total: f64 = repairs.iter().map(|(_, flow)| flow).sum();
        if total == 0.0 {
            return vec![(failed, self.flow(edge))];
        }
        repairs.iter_mut().for_each(|(_, flow)| *flow *= self.flow(edge) / total);
        repairs
    }

    /// Returns for each state the minutes for which `client` is still going to be out in its present outage.
    fn remaining_minutes(&self, client: usize) -> Vec<f64> {
        // The states in an outage are numbered from 1, and all others are one state with the number 0.
        let mut numbers = vec![0; self.chain.states.len()];
        let mut rewards = vec![0.0];
        for (index, state) in self.chain.states.iter().enumerate() {
            if self.is_in_outage(index, client) {
                numbers[index] = rewards.len();
                rewards.push(state.steady[client].out * MINUTES_PER_YEAR);
            }
        }
        let mut generator = Generator::new(rewards.len());
        for edge in &self.edges {
            generator.add(numbers[edge.from], numbers[edge.to], edge.per_year);
            rewards[numbers[edge.from]] += edge.per_year * self.extra_minutes(edge, client).0;
        }
        let totals = generator.rewards_until_first(rewards);
        numbers.iter().map(|&number| totals[number]).collect()
    }

    /// Returns whether `client` is in an outage for as long as the state lasts. A client that is slow
    /// although all parts work has many short outages instead.
    fn is_in_outage(&self, index: usize, client: usize) -> bool {
        let state = &self.chain.states[index];
        let steady = state.steady[client];
        index > 0 && steady.out > 0.0 && (steady.outages_per_s == 0.0 || !state.failed.is_empty())
    }

    fn extra_minutes(&self, edge: &Edge<'_>, client: usize) -> (f64, f64) {
        let Some((event, transition)) = edge.run else { return (0.0, 0.0) };
        let states = &self.chain.states;
        let (out, apart) = states[edge.from].extra(event, transition, &states[edge.to], client);
        (out / 60.0, apart / 60.0)
    }

    /// Returns the failure after which `client` is apart for the most time, if it ever is.
    pub(super) fn main_cause_of_apart(&self, client: usize) -> Option<usize> {
        let mut shares = SortedMap::<usize, f64>::new();
        for (state, share) in self.chain.states.iter().zip(&self.shares) {
            if let Some(&last) = state.failed.last().filter(|_| state.steady[client].apart > 0.0) {
                *shares.entry(last).or_default() += share;
            }
        }
        shares
            .into_iter()
            .max_by(|(_, one), (_, other)| one.total_cmp(other))
            .map(|(failure, _)| failure)
    }

    /// Returns the most minutes a year by which the means of several runs may be off.
    pub(super) fn sampling_error(&self) -> f64 {
        let mut minutes = 0.0;
        for edge in &self.edges {
            let error =
                edge.run.map_or(SimDuration::ZERO, |(_, transition)| transition.passage.error);
            minutes += self.flow(edge) * error.as_secs_f64() / 60.0;
        }
        minutes
    }

    /// Returns how often a year confirmed writes are lost.
    pub(super) fn losses_per_year(&self) -> f64 {
        let loses_data = |edge: &&Edge<'_>| edge.run.is_some_and(|(_, own)| own.passage.loses_data);
        self.edges.iter().filter(loses_data).map(|edge| self.flow(edge)).sum()
    }

    /// Returns the longest outage that `failure` begins and that ends by itself. If the clients wait for a
    /// retry even after the repair, the time between two retries counts too.
    pub(super) fn longest_reaction(&self, failure: usize) -> SimDuration {
        let mut longest = SimDuration::ZERO;
        for edge in self.edges.iter().filter(|edge| self.chain.states[edge.from].failed.is_empty())
        {
            let Some((_, transition)) =
                edge.run.filter(|&(event, _)| event == Event::Failure(failure))
            else {
                continue;
            };
            let failed = &self.chain.states[edge.to];
            if !has_clients_out(failed) {
                let outages = transition.passage.exposures.iter().map(|exposure| exposure.out);
                longest = outages.fold(longest, SimDuration::max);
            } else if let Some(Some(repair)) = failed.transitions.get(&Event::Repair(failure))
                && let repaired = &self.chain.states[repair.to]
                && has_clients_out(repaired)
                && repaired.timer.is_some()
            {
                longest = longest.max(failed.moment.memory.retries_in);
            }
        }
        longest
    }
}

pub(super) fn has_clients_out(state: &State) -> bool {
    state.moment.key.statuses.contains(&Status::Out)
}
