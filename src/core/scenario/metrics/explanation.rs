//! The chain of events that `why` gives for a failure, as data.

use super::account::{Incident, Relief};
use super::cause::Findings;
use super::expectations::ExpectationResult;
use super::picture::Excerpt;
use winstorm_base::SimTime;
use winstorm_language::diagnose::Note;

/// The chain of events that led to a failure.
#[derive(Clone, PartialEq, Debug)]
pub struct Explanation {
    /// The failure being explained.
    pub failure: ExpectationResult,
    /// The time of the failure.
    pub at: SimTime,
    /// The incident behind the failure, with the faults that it needed. `None` for a single lookup, which
    /// reruns cannot judge.
    pub incident: Option<Incident>,
    /// The steps that the incident needed, in order, each with the outcome without it.
    pub needed_steps: Vec<(Reason, Relief)>,
    /// The root causes, and a fix if one was confirmed.
    pub findings: Findings,
    /// The warnings about the scenario that concern the hosts of the failure.
    pub notes: Vec<Note>,
    /// The three most informative events, latest first.
    pub brief: Vec<Reason>,
    /// A longer list of about a dozen causes of the failure, which includes those in `brief`.
    pub chain: Vec<Reason>,
    /// All events of the hosts and objects involved in the failure.
    pub all: Vec<Reason>,
    /// Additional findings, and the limits of the analysis.
    pub warnings: Vec<String>,
    /// Excerpts of the run that list every event around the time of each cause and just before the
    /// failure.
    pub excerpts: Vec<Excerpt>,
}

/// A link in a chain of causes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reason {
    /// The simulation time of the event.
    pub at: SimTime,
    /// The actor: a host name, `fault` or `operator`.
    pub who: String,
    /// A description of the event.
    pub description: String,
}
