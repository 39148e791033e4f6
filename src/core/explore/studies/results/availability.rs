//! The estimate of a survival table: for how many minutes a year the clients are out, and why.
//!
//! A year has 365 days. The figures are means over many years, and are not rounded here. They rest on rates
//! that are seldom known well, so reports print two digits.

use super::survival::ColumnKind;
use crate::studies::comparison::Outage;
use serde::{Deserialize, Serialize};

/// The share of an estimate above which a doubt about it, or a further figure, is stated beside it.
pub const NOTABLE_SHARE: f64 = 0.1;

/// The estimate for one kind of client: the programs of a workload, or the other clients of a service.
/// Of several hosts, the figures are those of the one that fares worst.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Availability {
    /// The name of the workload or service.
    pub clients: String,
    /// Which of the two it is.
    pub kind: ColumnKind,
    /// The time for which the clients are out.
    pub minutes_per_year: f64,
    /// The most that the combinations of failures which were not simulated could add.
    pub bound_minutes_per_year: f64,
    /// The negative decimal logarithm of the share of time that the clients are out, such as 3 for 99.9 %,
    /// rounded to a tenth. `None` if no outage was found, or if a lasting one is left out.
    pub nines: Option<f64>,
    /// The number of outages.
    pub outages_per_year: f64,
    /// The part of the minutes in outages that end by themselves, without a repair or an operator.
    pub failover_minutes_per_year: f64,
    /// The part of the minutes in outages that begin while a node is patched.
    pub patching_minutes_per_year: f64,
    /// The further time for which clients are out because their own site is lost or cut off.
    pub apart_minutes_per_year: f64,
    /// The title of the failure that causes most of that time.
    pub apart_cause: Option<String>,
    /// The parts of the minutes, the largest first.
    pub risks: Vec<Risk>,
    /// The estimate with each rate twice as good, the lowest first.
    pub sensitivities: Vec<Sensitivity>,
}

/// The outages that one row of the table, or another cause, gives one kind of client. An outage counts in
/// full for the failures with which it began.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Risk {
    /// The name of the clients; see [`Availability::clients`].
    pub clients: String,
    /// The index of the row, or `None` if the table has no row for the cause. In [`Availability::risks`], the
    /// patching of the node with the longest outage stands for that of all nodes.
    pub row: Option<usize>,
    /// The cases that cause outages, the largest first, such as `node-1` or `link wan, then node-1`. Without
    /// a row, there is one phrase, such as `three or more failures`.
    pub causes: Vec<String>,
    /// The time for which the clients are out.
    pub minutes_per_year: f64,
    /// The number of outages.
    pub outages_per_year: f64,
    /// The mean length of an outage, or `None` if there are no outages.
    pub minutes_each: Option<f64>,
}

/// The estimate if one time in `[reliability]` were better by a factor of two.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Sensitivity {
    /// The path of the key within that table, such as `link.mttr`.
    pub key: String,
    /// A clause such as `links were repaired twice as fast`.
    pub change: String,
    /// The estimate with that change.
    pub minutes_per_year: f64,
}

/// The estimate for one kind of client, if a remedy is applied.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Prospect {
    /// See [`Availability::clients`].
    pub clients: String,
    /// See [`Availability::minutes_per_year`].
    pub minutes_per_year: f64,
    /// See [`Availability::bound_minutes_per_year`].
    pub bound_minutes_per_year: f64,
    /// See [`Availability::apart_minutes_per_year`].
    pub apart_minutes_per_year: f64,
}

/// What an estimate rests on, and what it leaves out.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Basis {
    /// The rates that apply to some part.
    pub rates: Vec<AppliedRate>,
    /// The mean time until an operator acts, or `None` if none does.
    pub operator_ns: Option<u64>,
    /// Whether that time is a default.
    pub is_operator_guessed: bool,
    /// The indices of the table's failures that have no rate, and so are missing from the estimate.
    pub left_out: Vec<usize>,
    /// Sentences about the guesses that change the estimate, and about the other limits that apply to it.
    pub caveats: Vec<String>,
    /// The number of states of the Markov chain.
    pub states: u64,
    /// The number of transitions that were simulated.
    pub transitions: u64,
}

/// The rate of a kind of part, of a single part, or of patching.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AppliedRate {
    /// The path of its key within `[reliability]`, such as `server` or `part."link wan"`.
    pub key: String,
    /// A noun phrase for what fails, such as `each server` or `link wan`.
    pub subject: String,
    /// The indices of the table's failures that have the rate.
    pub failures: Vec<usize>,
    /// The mean time to failure.
    pub mttf_ns: u64,
    /// The mean time to repair.
    pub mttr_ns: u64,
    /// The publication from which the rate was guessed, or `None` if the scenario gives it.
    pub guessed_from: Option<String>,
}

/// Returns whether two estimates in minutes differ as much as two outages must in order to count.
pub(crate) fn differ_materially(one: f64, other: f64) -> bool {
    outage_of(one).exceeds(outage_of(other)) || outage_of(other).exceeds(outage_of(one))
}

/// Returns an outage that lasts for `minutes`.
pub fn outage_of(minutes: f64) -> Outage {
    Outage::Ended { duration_ns: (minutes * 60e9) as u64 }
}
