//! Estimates for how many minutes a year the clients are out. The user reference is
//! `docs/reference/survival.md`.
//!
//! The estimate comes from a continuous-time Markov chain whose transitions are learned from short runs. A
//! *state* is a set of failed parts, together with what the protocols remember and which clients are out. An
//! *event* is a failure, a repair, an operator's action or a slow timer. With the stationary probabilities
//! `p`, the share of time for which a client is out is
//!
//! ```text
//! sum of p(state) * out(state)  +  sum of p(state) * rate(event) * extra(state, event)
//! ```
//!
//! where `extra` is the outage during the reaction to the event. The failures that could add most are
//! simulated first, until the rest cannot matter or the budget is spent.
//!
//! | step | module |
//! | --- | --- |
//! | give each failure its rate | [`rates`] |
//! | simulate an event, and merge equal states | [`events`], [`chain`] |
//! | solve the chain | [`markov`], [`solution`] |
//! | check the chain against a given history | [`history`] |
//!
//! Floating point decides here which runs are made, and never anything within a run.

mod chain;
mod events;
mod history;
mod markov;
mod rates;
mod solution;

pub use history::{Downtime, predict_outages};
pub(super) use rates::lend_to_new_parts;
pub(super) use solution::{Causes, Tally};

use super::setting::Setting;
use crate::studies::results::availability::{Availability, Basis, NOTABLE_SHARE, Sensitivity};
use crate::studies::results::survival::Failure;
use crate::studies::runner::{TrialError, TrialRunner};
use chain::Chain;
use events::{Event, Simulator};
use rates::Rates;
use solution::{MINUTES_PER_YEAR, Minutes, Solution, has_clients_out};
use winstorm_base::figures::{abbreviate_list, duration, two_digits};
use winstorm_base::{SimDuration, SortedMap};
use winstorm_scenario::{Edit, Plan, Reliability};

/// The most events that are simulated at once, and the most failures between two solutions of the chain.
const BATCH_MAX: usize = 64;
/// The most parts that are down at once.
const DEPTH_MAX: usize = 6;
/// The number of failovers a year with lost data from which the estimate mentions them.
const LOSSES_PER_YEAR_MIN: f64 = 0.01;

/// When the search for further states ends.
#[derive(Copy, Clone)]
pub(super) struct Effort {
    /// The share of the estimate that the bound for the rest may have.
    tolerance: f64,
    /// The number of simulation events after which no further failure is tried. It is not an amount of real
    /// time, so that the estimate is the same on every computer.
    work_max: u64,
    /// The number of states after which no further failure is tried. A solution needs memory for its square.
    states_max: usize,
}

impl Effort {
    /// The effort for the scenario itself.
    pub(super) const FULL: Effort =
        Effort { tolerance: 0.01, work_max: 100_000_000, states_max: 2_000 };
    /// The effort for the best remedy, and for each guess.
    pub(super) const BRIEF: Effort =
        Effort { tolerance: 0.05, work_max: 50_000_000, states_max: 1_000 };
}

/// The estimate for one variation of a scenario.
pub(super) struct Estimate {
    /// The figures of each kind of client, still without their risks, and the causes of its outages.
    pub kinds: Vec<(Availability, Causes)>,
    /// The failures to which the causes refer.
    pub failures: Vec<Failure>,
    pub basis: Basis,
}

/// Makes the estimate for the `quiet` plan with `edits`. `setting` is that of its table.
pub(super) fn estimate(
    quiet: &Plan,
    edits: &[Edit],
    setting: &Setting,
    reliability: &Reliability,
    effort: Effort,
    runner: &TrialRunner<'_>,
) -> Result<Estimate, TrialError> {
    let simulator = Simulator::new(quiet, edits, setting, runner)?;
    let rates = Rates::new(reliability, &simulator.bench.failures, &simulator.bench.plan);
    let mut chain = Chain::new(simulator)?;
    loop {
        let mut jobs = ways_back(&chain, &rates);
        if jobs.is_empty() {
            jobs = likeliest_failures(&chain, &rates, effort);
        }
        if jobs.is_empty() {
            break;
        }
        for batch in jobs.chunks(BATCH_MAX) {
            chain.explore(batch)?;
        }
    }

    let solution = Solution::new(&chain, &rates);
    let failures = 0..chain.simulator.bench.failures.len();
    let basis = Basis {
        rates: rates.applied.clone(),
        operator_ns: rates.operator.map(SimDuration::nanos),
        is_operator_guessed: reliability.is_operator_guessed,
        left_out: failures.filter(|&failure| rates.mttf(failure).is_none()).collect(),
        caveats: caveats(&chain, &solution, &rates, reliability),
        states: chain.states.len() as u64,
        transitions: chain.transition_count() as u64,
    };
    Ok(Estimate {
        kinds: figures(&chain, &solution, &rates),
        failures: chain.simulator.bench.labels(),
        basis,
    })
}

/// Returns the repairs and the operator's actions that have not been simulated. No state may lack them.
fn ways_back(chain: &Chain<'_>, rates: &Rates) -> Vec<(usize, Event)> {
    let mut jobs = Vec::new();
    for (index, state) in chain.states.iter().enumerate() {
        // Nothing is forced for planned work.
        let failures = &chain.simulator.bench.failures;
        let is_planned = matches!(state.failed[..], [only] if failures[only].label.is_patching);
        let has_operator = rates.operator.is_some() && state.moment.has_procedures() && !is_planned;
        let events = state
            .failed
            .iter()
            .copied()
            .map(Event::Repair)
            .chain(has_operator.then_some(Event::Operator));
        jobs.extend(
            events
                .filter(|event| !state.transitions.contains_key(event))
                .map(|event| (index, event)),
        );
    }
    jobs
}

/// Returns the failures to simulate next. Those of the first state come first, whatever the `effort`.
fn likeliest_failures(chain: &Chain<'_>, rates: &Rates, effort: Effort) -> Vec<(usize, Event)> {
    let solution = Solution::new(chain, rates);
    let mut gaps = solution.gaps();
    if gaps.iter().any(|gap| gap.state == 0) {
        gaps.retain(|gap| gap.state == 0);
    } else if chain.work >= effort.work_max || chain.states.len() >= effort.states_max {
        gaps.clear();
    } else {
        let worst = worst_clients(chain, &solution).into_values().map(|(_, minutes)| minutes.out);
        let bound: f64 = gaps.iter().map(|gap| gap.minutes_per_year).sum();
        let mut excess = bound - effort.tolerance * worst.fold(0.0, f64::max);
        gaps.retain(|gap| chain.states[gap.state].failed.len() < DEPTH_MAX);
        gaps.truncate(BATCH_MAX);
        gaps.retain(|gap| {
            let is_needed = excess > 0.0;
            excess -= gap.minutes_per_year;
            is_needed
        });
    }
    gaps.iter().map(|gap| (gap.state, Event::Failure(gap.failure))).collect()
}

/// Returns the client that is out longest and its minutes, for each column that has clients.
fn worst_clients(chain: &Chain<'_>, solution: &Solution<'_>) -> SortedMap<usize, (usize, Minutes)> {
    worst_by(|minutes| minutes.out, chain, solution)
}

fn worst_by(
    figure: fn(&Minutes) -> f64,
    chain: &Chain<'_>,
    solution: &Solution<'_>,
) -> SortedMap<usize, (usize, Minutes)> {
    let mut worst = SortedMap::<usize, (usize, Minutes)>::new();
    for (index, client) in chain.simulator.clients.iter().enumerate() {
        let own = solution.minutes(index);
        if worst.get(&client.column).is_none_or(|(_, known)| figure(&own) > figure(known)) {
            worst.insert(client.column, (index, own));
        }
    }
    worst
}

/// Returns [`Estimate::kinds`], in the order of the columns.
fn figures(
    chain: &Chain<'_>,
    solution: &Solution<'_>,
    rates: &Rates,
) -> Vec<(Availability, Causes)> {
    let bench = &chain.simulator.bench;
    let most_apart = worst_by(|minutes| minutes.apart, chain, solution);
    let bound = solution.gaps().iter().fold(0.0, |sum, gap| sum + gap.minutes_per_year);
    let mut kinds = Vec::new();
    for (column, (client, minutes)) in worst_clients(chain, solution) {
        let causes = solution.causes(client);
        let (mut outages_per_year, mut patching_minutes_per_year) = (0.0, 0.0);
        for (failures, tally) in &causes {
            outages_per_year += tally.outages_per_year;
            if failures.iter().any(|&failure| bench.failures[failure].label.is_patching) {
                patching_minutes_per_year += tally.minutes_per_year;
            }
        }
        let (apart, Minutes { apart: apart_minutes_per_year, .. }) = most_apart[&column];
        let nines = (minutes.out > 0.0).then(|| (MINUTES_PER_YEAR / minutes.out).log10());
        let availability = Availability {
            clients: bench.setting.columns[column].name.clone(),
            kind: bench.setting.columns[column].kind,
            minutes_per_year: minutes.out,
            bound_minutes_per_year: f64::min(bound, MINUTES_PER_YEAR - minutes.out),
            nines: nines.map(|nines| (nines * 10.0).round() / 10.0),
            outages_per_year,
            failover_minutes_per_year: minutes.failovers,
            patching_minutes_per_year,
            apart_minutes_per_year,
            apart_cause: solution
                .main_cause_of_apart(apart)
                .map(|own| bench.failures[own].label.title.clone()),
            risks: Vec::new(),
            sensitivities: Vec::new(),
        };
        kinds.push((availability, causes));
    }

    for improvement in rates.improvements() {
        let improved = worst_clients(chain, &Solution::new(chain, &improvement.rates));
        for ((availability, _), (_, minutes)) in kinds.iter_mut().zip(improved.into_values()) {
            let (key, change) = (improvement.key.clone(), improvement.change.clone());
            availability.sensitivities.push(Sensitivity {
                key,
                change,
                minutes_per_year: minutes.out,
            });
        }
    }
    for (availability, _) in &mut kinds {
        availability
            .sensitivities
            .sort_by(|one, other| one.minutes_per_year.total_cmp(&other.minutes_per_year));
    }
    kinds
}

/// Returns sentences about the limits of the method that apply to this chain and these rates.
fn caveats(
    chain: &Chain<'_>,
    solution: &Solution<'_>,
    rates: &Rates,
    reliability: &Reliability,
) -> Vec<String> {
    let mut sentences = Vec::new();
    let losses = solution.losses_per_year();
    if losses >= LOSSES_PER_YEAR_MIN {
        let often = two_digits(losses);
        sentences
            .push(format!("The estimate counts on about {often} failovers a year that lose data."));
    }

    let time = |time: SimDuration| duration(time.as_secs_f64());
    let memories = chain.states.iter().map(|state| state.moment.memory.forgets_in);
    let memory = memories.max().unwrap_or_default();
    for rate in &rates.applied {
        let mttf = SimDuration(rate.mttf_ns);
        if memory.as_secs_f64() > NOTABLE_SHARE * mttf.as_secs_f64() {
            sentences.push(format!(
                "`{}` fails every {}, but failures count toward thresholds and quarantine for {}. The \
                 estimate lets the cluster forget each one first, and may be too low.",
                rate.key,
                time(mttf),
                time(memory)
            ));
        }

        let reactions = rate.failures.iter().map(|&failure| solution.longest_reaction(failure));
        let reaction =
            reactions.fold(chain.simulator.bench.setting.reaction_time, SimDuration::max);
        if SimDuration(rate.mttr_ns) < reaction {
            sentences.push(format!(
                "With `{}`, a part is down for {}, but clients can need {} to recover. The estimate assumes \
                 that they recover before the part returns, and may be far off.",
                rate.key,
                time(SimDuration(rate.mttr_ns)),
                time(reaction)
            ));
        }
    }

    if let Some(operator) =
        rates.operator.filter(|&time| time < chain.simulator.bench.setting.reaction_time)
    {
        sentences.push(format!(
            "The operator acts after {}, but the cluster may take longer to react. The estimate is then too low.",
            time(operator)
        ));
    }
    let mut failures = chain.simulator.bench.failures.iter().enumerate();
    if solution.intact_share() < 1.0 - NOTABLE_SHARE
        && failures.any(|(index, own)| own.label.is_patching && rates.mttf(index).is_some())
    {
        sentences.push(format!(
            "Patching is skipped unless all parts work, which they do for only {:.0} % of the time.",
            100.0 * solution.intact_share()
        ));
    }
    let worst = worst_clients(chain, solution).into_values().map(|(_, minutes)| minutes.out);
    if solution.sampling_error() > NOTABLE_SHARE * worst.fold(0.0, f64::max) {
        sentences.push(format!(
            "Luck decides whether a program looks its server up before or after a failover. The mean of that \
             may be off by {} min a year.",
            two_digits(solution.sampling_error())
        ));
    }

    let mut disordered = chain.states.iter().filter(|state| solution.is_left_in_disorder(state));
    if rates.operator.is_some() && disordered.next().is_some() {
        let assumed = "Some failures leave the cluster out of order, or a group at its recovery site, even \
                       after their repair. The operator is assumed to put that right without an outage, \
                       which was not simulated.";
        sentences.push(assumed.into());
    } else if disordered.any(has_clients_out) {
        let stuck = "Some failures leave clients out even after their repair. Without an `operator`, they \
                     stay out until a later failure happens to help, which dominates the estimate.";
        sentences.push(stuck.into());
    }

    let unused =
        abbreviate_list(rates.unused_keys(reliability).iter().map(|key| format!("`{key}`")));
    if !unused.is_empty() {
        sentences.push(format!("These rates apply to no part that the table fails: {unused}."));
    }
    sentences
}
