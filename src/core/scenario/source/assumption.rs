//! The things that a run takes for granted, although they could be otherwise.
//!
//! A run lists the assumptions that it has consulted. A command that states a result simulates their
//! alternatives, and names those that change it. Listing one too readily costs runs, but never adds a caveat.

use super::variation::Variation;
use serde::{Deserialize, Serialize};
use winstorm_base::SortedSet;
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix};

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

/// A value of the scenario that no source confirms, and the lookups that it concerns.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ImpactGuess {
    /// The guess, which has the kind [`AssumptionKind::Input`].
    pub assumption: Assumption,
    /// The hosts whose lookups the guess concerns, in ascending order.
    pub hosts: Vec<HostId>,
    /// The names whose lookups the guess concerns, with the suffix `<00>`.
    pub names: SortedSet<NetbiosName>,
}

impl ImpactGuess {
    /// Returns whether the guess concerns the lookups of `name` by `host`. A guess that lists
    /// neither hosts nor names concerns all lookups.
    pub fn concerns(&self, host: HostId, name: NetbiosName) -> bool {
        self.hosts.is_empty() && self.names.is_empty()
            || host.index_in(&self.hosts).is_some()
            || self.names.contains(&name.with_suffix(Suffix::WORKSTATION))
    }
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
