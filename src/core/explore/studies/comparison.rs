//! The one comparison of two results. Guesses, remedies, pairs of failures and whole survival tables are all
//! judged by it, so that they agree on what counts as a difference.

use serde::{Deserialize, Serialize};
use winstorm_base::{SimDuration, SortedMap};
use winstorm_scenario::metrics::Verdict;

/// The least difference between two durations that matters.
pub const MATERIAL_DIFFERENCE: SimDuration = SimDuration::from_secs(5);
/// A difference must also reach the shorter duration divided by this.
pub const MATERIAL_DIVISOR: u64 = 4;

/// What a result states, by subject. The subjects are whatever identifies a figure in both results.
pub type Figures<Subject> = SortedMap<Subject, Figure>;

/// One statement of a result. Of two figures of one kind, the greater is the worse.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Figure {
    /// The verdict on an expectation.
    Verdict(Verdict),
    /// The longest outage of a service or its clients, or another time that they have to wait.
    Outage(Outage),
    /// A number of things that were lost.
    Count(u64),
}

/// The length of an outage, from the best to the worst.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "outage")]
pub enum Outage {
    /// Nothing could show an outage.
    NotMeasured,
    /// All hosts of the clients have failed too.
    HostsLost,
    /// There was no outage.
    None,
    /// The outage ended by itself.
    Ended { duration_ns: u64 },
    /// The outage did not end.
    Endless,
}

/// A figure that differs materially between two results.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Difference<Subject> {
    /// What the figure is about.
    pub subject: Subject,
    /// The figure in the first result.
    pub before: Figure,
    /// The figure in the second result.
    pub after: Figure,
}

/// Returns the figures that differ materially, in the order of their subjects. A figure that only one result
/// has measured is no difference.
pub fn compare<Subject: Ord + Clone>(
    before: &Figures<Subject>,
    after: &Figures<Subject>,
) -> Vec<Difference<Subject>> {
    let mut differences = Vec::new();
    for (subject, &before) in before {
        let Some(&after) = after.get(subject) else { continue };
        let differs = match (before, after) {
            (Figure::Outage(old), Figure::Outage(new)) => old.exceeds(new) || new.exceeds(old),
            _ => before != after,
        };
        if differs {
            differences.push(Difference { subject: subject.clone(), before, after });
        }
    }
    differences
}

impl<Subject> Difference<Subject> {
    /// Returns whether the second result has the worse figure.
    pub fn is_worse(&self) -> bool {
        self.after > self.before
    }
}

impl Outage {
    /// Creates an outage that has ended after `length`.
    pub fn of(length: SimDuration) -> Outage {
        if length.is_zero() { Outage::None } else { Outage::Ended { duration_ns: length.nanos() } }
    }

    /// Returns the length if it was measured. That of an endless outage is [`SimDuration::MAX`].
    pub fn length(self) -> Option<SimDuration> {
        match self {
            Outage::NotMeasured | Outage::HostsLost => None,
            Outage::None => Some(SimDuration::ZERO),
            Outage::Ended { duration_ns } => Some(SimDuration(duration_ns)),
            Outage::Endless => Some(SimDuration::MAX),
        }
    }

    /// Returns whether this outage is longer than `other` by at least 5 seconds and a quarter.
    pub fn exceeds(self, other: Outage) -> bool {
        let Some((own, other)) = self.length().zip(other.length()) else { return false };
        let least = MATERIAL_DIFFERENCE.nanos().max(other.nanos() / MATERIAL_DIVISOR);
        own.nanos().saturating_sub(other.nanos()) >= least
    }
}

/// Writes the length as the report of a run gives it, or words such as `none` and `no end`.
impl std::fmt::Display for Outage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match *self {
            Outage::NotMeasured => f.write_str("not measured"),
            Outage::HostsLost => f.write_str("lost too"),
            Outage::None => f.write_str("none"),
            Outage::Ended { duration_ns } => f.write_str(&winstorm_base::figures::duration(
                SimDuration(duration_ns).as_secs_f64(),
            )),
            Outage::Endless => f.write_str("no end"),
        }
    }
}
