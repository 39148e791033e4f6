//! The survival table of a scenario with clusters: what each failure, and each pair of failures, does to
//! the clustered services and their clients, and which remedies change that.

use serde::Serialize;
use winstorm_base::SimDuration;

/// The least difference between two durations that matters.
pub const MATERIAL_DIFFERENCE: SimDuration = SimDuration::from_secs(5);
/// A difference must also reach the longer duration divided by this.
pub const MATERIAL_DIVISOR: u64 = 4;

/// The results of all cases that were tried. Times are in nanoseconds.
#[derive(Clone, Debug, Serialize)]
pub struct SurvivalTable {
    /// The scenario's title.
    pub title: String,
    /// The seed of every run.
    pub seed: u64,
    /// The time of the first failure of every case.
    pub fails_at_ns: u64,
    /// How long a service gets to come back by itself before an operator acts.
    pub patience_ns: u64,
    /// How long clients get to come back to a service that runs.
    pub client_patience_ns: u64,
    /// The things that can happen, to which a [`Case`] refers by index.
    pub failures: Vec<Failure>,
    /// The services that are judged, in the order of [`Outcome::services`].
    pub services: Vec<JudgedService>,
    /// The workloads of connections to those services, in the order of [`Outcome::clients`].
    pub clients: Vec<JudgedClients>,
    /// The rows of single failures, then those of pairs that are worse than either failure alone, and
    /// then the other pairs. Within each of these, the worst row is first.
    pub rows: Vec<SurvivalRow>,
    /// The remedies that were tried, the best first.
    pub advice: Vec<Advice>,
    /// Sentences about services and clients that do not work even without a failure.
    pub warnings: Vec<String>,
    /// Sentences about what was left out or assumed.
    pub notes: Vec<String>,
}

/// The loss of one part for good, or a node that is taken down for patching.
#[derive(Clone, Debug, Serialize)]
pub struct Failure {
    /// The kind of part, such as `node`, `witness`, `link` or `site`.
    pub kind: &'static str,
    /// The name of the part in the scenario.
    pub name: String,
    /// A unique phrase for the failure, such as `node-1`, `link wan` or `site east cut off`.
    pub title: String,
    /// What a host does before the failure, such as `idle node` or `DNS server`.
    pub role: Option<String>,
    /// Whether the part is a node that is drained and shut down.
    pub is_patching: bool,
}

/// A clustered service whose survival is judged.
#[derive(Clone, Debug, Serialize)]
pub struct JudgedService {
    /// The name of the service, followed by ` of CLUSTER` if there are several clusters.
    pub name: String,
    /// What the real service depends on, but the simulation lacks.
    pub not_simulated: Vec<String>,
}

/// A kind of client whose outages are measured; see [`winstorm_scenario::metrics::ClientKind`].
#[derive(Clone, Debug, Serialize)]
pub struct JudgedClients {
    /// The name of the workload.
    pub workload: String,
    /// The program as users know it.
    pub program: String,
    /// Why the outages are uncertain.
    pub caveat: Option<String>,
}

/// One or two failures, as indices into [`SurvivalTable::failures`].
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case", tag = "timing")]
pub enum Case {
    /// One failure.
    Alone { first: usize },
    /// Two failures at the same instant.
    AtOnce { first: usize, second: usize },
    /// A second failure at `second_at_ns`, when the first has been dealt with.
    InTurn { first: usize, second: usize, second_at_ns: u64 },
}

/// Cases with the same verdict, reason and caveats, and with similar outages.
#[derive(Clone, Debug, Serialize)]
pub struct SurvivalRow {
    /// The part of the table in which the row belongs.
    pub section: Section,
    /// The cases, the worst first. There is at least one.
    pub cases: Vec<CaseResult>,
}

/// A part of a [`SurvivalTable`].
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Section {
    /// Single failures.
    Singles,
    /// The pairs that are worse than each of their failures alone.
    WorsePairs,
    /// The remaining pairs.
    OtherPairs,
}

/// A case and what came of it.
#[derive(Clone, Debug, Serialize)]
pub struct CaseResult {
    /// The failures.
    #[serde(flatten)]
    pub case: Case,
    /// The effect of the case, from its last failure on.
    #[serde(flatten)]
    pub outcome: Outcome,
}

/// The effect of a case.
#[derive(Clone, Debug, Serialize)]
pub struct Outcome {
    /// The verdict on the service that fares worst.
    pub verdict: Survival,
    /// The longest outage of each service, without the help of an operator.
    pub services: Vec<Outage>,
    /// The same for each kind of client.
    pub clients: Vec<Outage>,
    /// The cause of the worst outage, if there is an outage and its cause was found.
    pub reason: Option<Reason>,
    /// What the operator did to bring the services back, in order. Empty for other verdicts.
    pub operator: Vec<&'static str>,
    /// Sentences about guesses that change the outcome, split brains and violated invariants.
    pub caveats: Vec<String>,
    /// Whether an invariant was violated for which the real product is not known to be to blame.
    pub has_bug: bool,
}

/// The verdicts on a case, from the best to the worst.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Survival {
    /// All services and their clients come back by themselves.
    Survives,
    /// All services come back by themselves, but some running clients do not.
    ClientsStayOut,
    /// All services come back after an operator has acted.
    NeedsOperator,
    /// Some service does not come back without a repair.
    StaysDown,
}

/// The longest outage of a service or of a kind of client, from the best to the worst.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case", tag = "outage")]
pub enum Outage {
    /// All hosts of the clients have failed too, so there is nothing to measure.
    HostsLost,
    /// There was no outage.
    None,
    /// The outage ended by itself.
    Ended { duration_ns: u64 },
    /// The outage did not end.
    Endless,
}

/// The cause of an outage.
#[derive(Clone, Debug, Serialize)]
pub struct Reason {
    /// The code of the cause, such as `cluster.odd-vote`.
    pub code: &'static str,
    /// The cause in brief, which normally holds for every case with this code.
    pub brief: String,
    /// All causes in this case, as `why` states them.
    pub details: Vec<String>,
}

/// A remedy that was tried, and its effects.
#[derive(Clone, Debug, Serialize)]
pub struct Advice {
    /// The change, in the imperative.
    pub description: String,
    /// The `path=value` overrides that make the change.
    pub overrides: Vec<String>,
    /// A sentence about a cost that no simulated failure shows.
    pub drawback: Option<&'static str>,
    /// Sentences about split brains, violated invariants and slow clients that occur only with the change.
    pub caveats: Vec<String>,
    /// The cases that the remedy changes, in the order of the rows.
    pub effects: Vec<Effect>,
}

/// The change that a remedy makes to one case.
#[derive(Clone, Debug, Serialize)]
pub struct Effect {
    /// The direction of the change.
    pub change: Change,
    /// The index in [`SurvivalTable::rows`], or `None` for the failure of a part that the remedy adds.
    pub row: Option<usize>,
    /// The case; see [`Case::title`].
    pub case: String,
    /// The name of the service or workload whose outage is given.
    pub of: String,
    /// The outage without the remedy.
    pub before: Outage,
    /// The outage with the remedy.
    pub after: Outage,
}

/// The kinds of [`Effect`].
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    /// The case is now survived.
    Cures,
    /// An outage is materially shorter.
    Shortens,
    /// An outage is materially longer.
    Worsens,
}

/// Returns whether two durations differ by at least 5 seconds, and by a quarter of the longer one.
pub fn differ_materially(first: SimDuration, second: SimDuration) -> bool {
    let share = first.max(second).nanos() / MATERIAL_DIVISOR;
    first.nanos().abs_diff(second.nanos()) >= share.max(MATERIAL_DIFFERENCE.nanos())
}

impl Case {
    /// Returns the first failure.
    pub fn first(self) -> usize {
        let (Case::Alone { first } | Case::AtOnce { first, .. } | Case::InTurn { first, .. }) =
            self;
        first
    }

    /// Returns the second failure of a pair.
    pub fn second(self) -> Option<usize> {
        match self {
            Case::Alone { .. } => None,
            Case::AtOnce { second, .. } | Case::InTurn { second, .. } => Some(second),
        }
    }

    /// Returns a phrase for the case, such as `node-2 (idle node)` or `link wan, then node-1`.
    pub fn title(self, failures: &[Failure]) -> String {
        let Failure { title, role, .. } = &failures[self.first()];
        match (self, role) {
            (Case::Alone { .. }, Some(role)) => format!("{title} ({role})"),
            (Case::Alone { .. }, None) => title.clone(),
            (Case::AtOnce { second, .. }, _) => format!("{title} + {}", failures[second].title),
            (Case::InTurn { second, .. }, _) => format!("{title}, then {}", failures[second].title),
        }
    }
}

impl SurvivalRow {
    /// Returns the worst case, which stands for the row.
    pub fn worst(&self) -> &CaseResult {
        &self.cases[0]
    }
}

impl Outcome {
    /// Returns the outages of the services, and then those of the clients.
    pub fn outages(&self) -> impl Iterator<Item = Outage> + '_ {
        self.services.iter().chain(&self.clients).copied()
    }

    /// Returns the longest of all outages.
    pub fn longest_outage(&self) -> Outage {
        self.outages().max().unwrap_or(Outage::None)
    }

    /// Returns the position among [`Outcome::outages`] of the longest outage that is materially longer
    /// than its counterpart in `other`.
    pub fn longer_outage(&self, other: &Outcome) -> Option<usize> {
        let pairs = self.outages().zip(other.outages()).enumerate();
        let longer = pairs.filter(|(_, (own, theirs))| own.exceeds(*theirs));
        // Of several endless outages, the one with the longest counterpart tells what is left of it.
        longer.max_by_key(|&(_, outages)| outages).map(|(index, _)| index)
    }

    /// Returns whether no outage differs materially from its counterpart in `other`.
    pub fn has_outages_like(&self, other: &Outcome) -> bool {
        self.longer_outage(other).is_none() && other.longer_outage(self).is_none()
    }
}

impl Outage {
    /// Returns whether this outage is materially longer than `other`.
    pub fn exceeds(self, other: Outage) -> bool {
        let length = |outage| match outage {
            Outage::HostsLost => None,
            Outage::None => Some(SimDuration::ZERO),
            Outage::Ended { duration_ns } => Some(SimDuration(duration_ns)),
            Outage::Endless => Some(SimDuration::MAX),
        };
        length(self)
            .zip(length(other))
            .is_some_and(|(own, other)| own > other && differ_materially(own, other))
    }
}

impl Advice {
    /// Returns the effects of one kind.
    pub fn effects_that(&self, change: Change) -> impl Iterator<Item = &Effect> {
        self.effects.iter().filter(move |effect| effect.change == change)
    }

    /// Returns whether the remedy cures or shortens anything.
    pub fn helps(&self) -> bool {
        self.effects.iter().any(|effect| effect.change != Change::Worsens)
    }
}
