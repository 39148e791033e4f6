//! The periods in which all WINS servers gave equal answers.
//!
//! An agreement counts only if it *lasts*: for [`LASTING`], or until the run ends. Two servers that
//! swap their records of a name agree for an instant, and have not converged. The total divergence time,
//! the condition `databases_agree` and the timeline all use this definition.

use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::distribution::Period;

/// The time for which the servers must keep agreeing.
pub(super) const LASTING: SimDuration = SimDuration::from_mins(1);

/// The agreements of the servers, in order.
#[derive(Clone, Default, Debug)]
pub(super) struct Agreements {
    /// The lasting agreements before the latest one, each with its start and end.
    earlier: Vec<(SimTime, SimTime)>,
    /// The latest agreement, whether or not it has lasted.
    latest: Option<Period>,
}

/// A change of the servers' agreement.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum AgreementChange {
    Began,
    Ended { has_lasted: bool },
}

impl Agreements {
    /// Records whether the servers agree from `now` on, and returns the change, if that is one.
    #[inline]
    pub(crate) fn set(&mut self, agree: bool, now: SimTime) -> Option<AgreementChange> {
        match (self.latest, agree) {
            (Some((_, None)), true) | (Some((_, Some(_))) | None, false) => None,
            (Some((from, None)), false) => {
                self.latest = Some((from, Some(now)));
                Some(AgreementChange::Ended { has_lasted: now.since(from) >= LASTING })
            }
            // No client can see a difference that exists only within one instant.
            (Some((from, Some(until))), true) if until == now => {
                self.latest = Some((from, None));
                None
            }
            (previous, true) => {
                if let Some((from, Some(until))) = previous
                    && until.since(from) >= LASTING
                {
                    self.earlier.push((from, until));
                }
                self.latest = Some((now, None));
                Some(AgreementChange::Began)
            }
        }
    }

    /// Returns `true` if the servers agree now.
    pub(crate) fn is_current(&self) -> bool {
        matches!(self.latest, Some((_, None)))
    }

    /// Returns the periods between the lasting agreements. `start` precedes all agreements.
    pub(super) fn gaps(&self, start: SimTime) -> Vec<Period> {
        let mut gaps = Vec::new();
        let mut since = start;
        for (from, until) in self.lasting() {
            gaps.push((since, Some(from)));
            let Some(until) = until else { return gaps };
            since = until;
        }
        gaps.push((since, None));
        gaps
    }

    fn lasting(&self) -> impl Iterator<Item = Period> {
        let has_lasted =
            |&(from, until): &Period| until.is_none_or(|until| from + LASTING <= until);
        let earlier = self.earlier.iter().map(|&(from, until)| (from, Some(until)));
        earlier.chain(self.latest.filter(has_lasted))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(secs: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(secs)
    }

    /// Returns the agreements of servers that begin and cease to agree at these times, in turn.
    fn changing_at(times: &[u64]) -> Agreements {
        let mut agreements = Agreements::default();
        for (index, &secs) in times.iter().enumerate() {
            agreements.set(index % 2 == 0, at(secs));
        }
        agreements
    }

    #[test]
    fn only_an_agreement_that_lasts_counts() {
        let agreements = changing_at(&[10, 69, 100, 200, 300, 300, 990]);
        assert_eq!(agreements.gaps(at(5)), [(at(5), Some(at(100))), (at(200), Some(at(990)))]);
    }

    #[test]
    fn a_difference_within_one_instant_ends_no_agreement() {
        let agreements = changing_at(&[10, 40, 40, 70, 500, 510]);
        assert_eq!(agreements.gaps(at(5)), [(at(5), Some(at(10))), (at(70), None)]);
    }
}
