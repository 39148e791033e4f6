//! The findings of simulating the alternatives of a run's [assumptions](crate::Assumption).

use serde::{Deserialize, Serialize};

/// An alternative that changes a result, or some that were not tried.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Caveat {
    /// The most important effect of the alternative.
    pub kind: CaveatKind,
    /// The label of the alternative, which is the same for every seed. Empty if none was tried.
    pub condition: String,
    /// The most important effect, with its condition and without a final period:
    /// ``"sales is online" fails if node-2 loses the odd vote; `odd_vote_loser` is a guess``.
    pub text: String,
    /// The other effects, such as `Downtime of group "sales" would be at least 10 min`.
    pub also: Vec<String>,
    /// The items of [`ExpectationResult::caveats`](super::ExpectationResult::caveats) that say the same.
    pub of_verdicts: Vec<String>,
}

/// The kinds of [`Caveat`], the most important first.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CaveatKind {
    /// A verdict becomes worse.
    WorseVerdict,
    /// A split brain, a violated invariant or a forced action may damage data. Only a survival table and
    /// a tested fix have this kind.
    Integrity,
    /// A verdict becomes better.
    BetterVerdict,
    /// A figure becomes worse.
    WorseFigure,
    /// The effect is not known.
    NotTried,
    /// A figure becomes better.
    BetterFigure,
}

impl Caveat {
    /// Creates a caveat whose `text` names alternatives that were not tried.
    pub fn not_tried(text: String) -> Caveat {
        let (condition, also, of_verdicts) = Default::default();
        Caveat { kind: CaveatKind::NotTried, condition, text, also, of_verdicts }
    }
}
