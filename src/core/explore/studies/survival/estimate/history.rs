//! Feeds one given history to the chain, instead of rates.

use super::chain::Chain;
use super::events::{Event, Simulator};
use crate::studies::runner::{TrialError, TrialRunner};
use crate::studies::survival::setting::Setting;
use crate::studies::survival::start::{Remarks, quiet_plan};
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime, SortedMap, sort_by_key};
use winstorm_scenario::{InvalidEdit, SweepPlan};

/// A period for which a part is down.
#[derive(Clone, Debug)]
pub struct Downtime {
    /// The [title](crate::studies::results::survival::Failure::title) of the failure.
    pub part: String,
    /// The time of the failure.
    pub from: SimTime,
    /// The time of the repair.
    pub until: SimTime,
}

/// Returns the seconds for which the Markov chain of an estimate expects each kind of client to be out during
/// `history`, by the name of the kind. They include the time in a lost site, and no operator acts.
///
/// A plain run with the same faults should give the same figures. If it does not, the states of the chain
/// lack something that the protocols remember, so this is a check for the authors of plugins.
///
/// # Errors
///
/// Fails if `history` names a part that a survival table does not fail, or if a run has no result.
///
/// # Panics
///
/// Panics if two periods of one part overlap.
pub fn predict_outages(
    loaded: &SweepPlan,
    history: &[Downtime],
    runner: &TrialRunner<'_>,
) -> Result<SortedMap<String, f64>, TrialError> {
    let mut remarks = Remarks::default();
    let quiet = Arc::new(quiet_plan(loaded, loaded.plan.seed, &mut remarks)?);
    let setting = Setting::find(&quiet, loaded.plan.duration, &mut remarks, runner)?;
    let mut chain = Chain::new(Simulator::new(&quiet, &[], &setting, runner)?)?;

    let mut events = Vec::new();
    for Downtime { part, from, until } in history {
        let failures = &chain.simulator.bench.failures;
        let index = failures.iter().position(|failure| failure.label.title == *part);
        let index = index.ok_or_else(|| InvalidEdit(format!("unknown part `{part}`")))?;
        events.extend([(*from, Event::Failure(index)), (*until, Event::Repair(index))]);
    }
    sort_by_key(&mut events, |&(at, _)| at);

    let mut walk =
        Walk { state: 0, now: SimTime::ZERO, seconds: vec![0.0; chain.simulator.clients.len()] };
    for (at, event) in events {
        while let Some(timer) =
            chain.states[walk.state].timer.filter(|&timer| walk.now + timer <= at)
        {
            walk.advance(timer, Event::Timer, &chain);
        }
        if let Event::Failure(part) = event {
            assert!(
                !chain.states[walk.state].failed.contains(&part),
                "a part fails while it is down"
            );
        }
        if !chain.states[walk.state].transitions.contains_key(&event) {
            chain.explore(&[(walk.state, event)])?;
        }
        walk.advance(at.since(walk.now), event, &chain);
    }

    let mut by_kind = SortedMap::new();
    for (client, seconds) in chain.simulator.clients.iter().zip(walk.seconds) {
        let worst = by_kind.entry(setting.columns[client.column].name.clone()).or_insert(seconds);
        *worst = seconds.max(*worst);
    }
    Ok(by_kind)
}

/// A path through a chain.
struct Walk {
    state: usize,
    now: SimTime,
    /// The time for which each client has been out.
    seconds: Vec<f64>,
}

impl Walk {
    /// Stays in the state for the time `stay`, and leaves it by `event`.
    fn advance(&mut self, stay: SimDuration, event: Event, chain: &Chain<'_>) {
        let state = &chain.states[self.state];
        let transition =
            state.transitions[&event].as_ref().expect("only an operator can be of no use");
        for (client, seconds) in self.seconds.iter_mut().enumerate() {
            let steady = state.steady[client];
            let (out, apart) = state.extra(event, transition, &chain.states[transition.to], client);
            *seconds += stay.as_secs_f64() * (steady.out + steady.apart) + out + apart;
        }
        self.state = transition.to;
        self.now += stay;
    }
}
