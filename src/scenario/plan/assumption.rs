//! The things that a run takes for granted, although they could be otherwise.
//!
//! A run lists the assumptions that it has consulted. A command that states a result simulates their
//! alternatives, and names those that change it. Listing one too readily costs runs, but never adds a caveat.

use super::variation::Variation;
use serde::{Deserialize, Serialize};
use winstorm_sim::HostId;

/// One value that could be otherwise.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Assumption {
    /// Why the value is not certain.
    pub kind: AssumptionKind,
    /// The value as the subject of a sentence, such as `` `odd_vote_loser` `` or `the owner of the witness`.
    pub subject: String,
    /// The file, command or key that would settle the value.
    pub settled_by: Option<String>,
    /// The other values, the most plausible first.
    pub alternatives: Vec<Alternative>,
}

/// The reasons for which a value is not certain.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AssumptionKind {
    /// A parameter of the real product that no source gives.
    Parameter,
    /// A value that the scenario marks as guessed, as an import does.
    Input,
    /// Who owns something at the start, which changes with every failover and every round of patches.
    Owner,
    /// A choice that is a matter of chance in reality too.
    Chance,
}

/// Another value of an [`Assumption`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Alternative {
    /// The change. Its label can follow "if", as in `node-2 loses the odd vote`.
    pub variation: Variation,
    /// The host that the alternative chooses, if the alternatives differ in nothing else.
    pub host: Option<HostId>,
    /// Whether the real system has this value from time to time. That is not so for a guess, which is
    /// either right or wrong, nor for an owner that the configuration avoids.
    pub is_routine: bool,
}

impl Assumption {
    /// Returns why the value is not certain, as a clause such as `` `odd_vote_loser` is a guess ``.
    pub fn doubt(&self) -> String {
        let predicate = match self.kind {
            AssumptionKind::Parameter | AssumptionKind::Input => "is a guess",
            AssumptionKind::Owner => "is not given",
            AssumptionKind::Chance => "is a matter of chance",
        };
        format!("{} {predicate}", self.subject)
    }
}

/// Converts the alternative of a guess.
impl From<Variation> for Alternative {
    fn from(variation: Variation) -> Alternative {
        Alternative { variation, host: None, is_routine: false }
    }
}
