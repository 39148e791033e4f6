//! Invariants, which are the guarantees of a protocol under any faults, and the record of their
//! checks and violations in a run.

use super::history::History;
use crate::metrics::catalogue::InvariantGroup;
use crate::metrics::definition::MetricDefinition;
use crate::metrics::violation::Invariant;
use crate::metrics::{ExpectationResult, Violation};
use crate::plan::scenario_plan::Plan;
use winstorm_base::{SimTime, SortedMap};

/// The maximum number of violations that are kept of each invariant, and again of those that the
/// scenario expects. Further violations are only counted.
const VIOLATIONS_MAX: usize = 10_000;

/// Invariants that are checked together. Every invariant is registered in one such set.
pub struct InvariantSet {
    /// The invariants in this set.
    pub invariants: &'static [Invariant],
    /// The runs in which the invariants are checked.
    pub checking: Checking,
    /// Returns whether a plan contains anything that these invariants apply to.
    pub apply_to: fn(&Plan) -> bool,
    /// Creates a private ledger that checks the invariants, or is `None` if the protocol's own
    /// history checks them. A ledger exists only in the runs that check its invariants.
    pub ledger: Option<fn() -> Box<dyn History>>,
}

/// The runs in which the invariants of a set are checked.
#[derive(Copy, Clone)]
pub enum Checking {
    /// Every run to which the invariants apply. A violation fails the run.
    Always {
        /// The name under which a sweep reports the invariants together.
        title: &'static str,
        /// The metric that counts their violations.
        violations: &'static MetricDefinition,
    },
    /// The runs that have `invariants_hold`, because the checks inspect every record or lease.
    OnRequest,
    /// Like `OnRequest`, for checks that need [`ObservedPacket`](winstorm_sim::ObservedPacket)
    /// events. `invariants_hold = true` includes them only if the scenario has external programs.
    FromPackets,
}

impl InvariantSet {
    /// Returns the group under which sweeps report the invariants, or `None` if they are checked only
    /// on request.
    pub(crate) fn group(&self) -> Option<InvariantGroup> {
        let Checking::Always { title, violations } = self.checking else { return None };
        Some(InvariantGroup { title, invariants: self.invariants, violations })
    }

    /// Returns `true` if the invariants are checked without being requested.
    pub fn is_always_checked(&self) -> bool {
        matches!(self.checking, Checking::Always { .. })
    }

    /// Returns `true` if an `invariants_hold` condition of `plan` requests any of the invariants.
    pub fn is_requested_by(&self, plan: &Plan) -> bool {
        requested_by(plan).iter().any(|invariant| self.invariants.contains(invariant))
    }
}

fn requested_by(plan: &Plan) -> Vec<Invariant> {
    let mut requested = Vec::new();
    for expect in &plan.expects {
        for RequestedInvariants(invariants) in expect.condition.facts.of() {
            requested.extend_from_slice(invariants);
        }
    }
    requested
}

/// The invariants that an `invariants_hold` condition needs to have checked during the run.
pub(crate) struct RequestedInvariants(pub Vec<Invariant>);

/// The checks and violations of the invariants in one run.
#[derive(Clone, Default, Debug)]
pub struct InvariantLog {
    /// The record of each invariant that the run checks.
    records: Vec<InvariantRecord>,
    /// The violations in the order in which they were reported.
    violations: Vec<Violation>,
}

#[derive(Clone, Debug)]
struct InvariantRecord {
    invariant: Invariant,
    is_always_checked: bool,
    has_checked: bool,
    /// The numbers of violations that the scenario does not expect, and that it does.
    counts: [usize; 2],
    /// The latest violation that is not expected and was not kept.
    latest_discarded: Option<Violation>,
}

impl InvariantLog {
    /// The reason why a period is inconclusive if a violation precedes it. The log has the start of
    /// each violation, but not its end.
    pub const EARLIER_VIOLATION: &str = "a violation began before this period, and may still last";

    /// Creates an empty log of the invariants that a run of `plan` checks, and their ledgers.
    pub fn new(plan: &Plan) -> (InvariantLog, Vec<Box<dyn History>>) {
        let requested = requested_by(plan);
        let mut log = InvariantLog::default();
        let mut ledgers = Vec::new();
        for set in plan.plugins.invariant_sets() {
            let is_always_checked = set.is_always_checked() && (set.apply_to)(plan);
            let known = log.records.len();
            for &invariant in set.invariants {
                if is_always_checked || requested.contains(&invariant) {
                    log.records.push(InvariantRecord {
                        invariant,
                        is_always_checked,
                        has_checked: false,
                        counts: [0; 2],
                        latest_discarded: None,
                    });
                }
            }
            if let Some(new_ledger) = set.ledger
                && log.records.len() > known
            {
                ledgers.push(new_ledger());
            }
        }
        (log, ledgers)
    }

    /// Returns `true` if anything in the run so far could have violated `invariant`.
    pub fn has_checked(&self, invariant: Invariant) -> bool {
        self.record(invariant.name).is_some_and(|record| record.has_checked)
    }

    /// Returns the end of a verdict that names those of `invariants` that nothing in the run could
    /// have violated, such as `; nothing tested one-holder`. The text is empty if there are none.
    pub fn describe_untested(&self, invariants: &[Invariant]) -> String {
        let untested = invariants.iter().filter(|&&invariant| !self.has_checked(invariant));
        let names = Vec::from_iter(untested.map(|invariant| invariant.name));
        if names.is_empty() {
            String::new()
        } else {
            format!("; nothing tested {}", names.join(", "))
        }
    }

    /// Returns the number of violations of `invariant`, including the expected ones.
    pub fn count(&self, invariant: Invariant) -> usize {
        self.record(invariant.name).map_or(0, |record| record.counts.iter().sum())
    }

    /// Returns the violations that were kept, in the order in which they were reported.
    pub fn violations(&self) -> &[Violation] {
        &self.violations
    }

    /// Returns the first violation of any of `invariants` from `from` to `until` that the scenario
    /// does not expect. One without an excuse goes before any that has one.
    ///
    /// If violations were discarded that may lie in the period, the latest of them stands for all.
    pub fn first_violation(
        &self,
        invariants: &[Invariant],
        (from, until): (SimTime, SimTime),
    ) -> Option<&Violation> {
        let is_wanted = |violation: &&Violation| {
            !violation.is_expected && invariants.iter().any(|known| violation.is_of(*known))
        };
        let kept = self.violations.iter().filter(is_wanted);
        let first = kept.clone().filter(|one| (from..=until).contains(&one.at));
        first.min_by_key(|violation| precedence(violation)).or_else(|| {
            let discarded = self.records.iter().filter_map(|one| one.latest_discarded.as_ref());
            discarded.filter(is_wanted).find(|latest| {
                let mut same = kept.clone().filter(|one| one.invariant == latest.invariant);
                from <= latest.at && same.all(|one| one.at <= until)
            })
        })
    }

    /// Returns a failed expectation for each invariant that is always checked and was violated
    /// unexpectedly. Each [scope](Violation::scope) has its own, for its first violation without an
    /// excuse, or else for its first.
    pub fn failures(&self) -> Vec<ExpectationResult> {
        let mut first: SortedMap<String, &Violation> = SortedMap::new();
        for violation in self.violations.iter().filter(|violation| !violation.is_expected) {
            let record = violation.invariant.and_then(|name| self.record(name));
            let record = record.expect("only violations of known invariants are kept");
            if !record.is_always_checked {
                continue;
            }
            let name = match &violation.scope {
                Some(scope) => format!("{scope}: {}", record.invariant.name),
                None => record.invariant.description.to_string(),
            };
            let earliest = first.entry(name).or_insert(violation);
            if precedence(violation) < precedence(earliest) {
                *earliest = violation;
            }
        }
        let in_order = winstorm_base::sorted_by_key(first, |(_, violation)| violation.at);
        let failure = |(name, violation): (String, &Violation)| {
            ExpectationResult::of_invariant(name, violation.clone())
        };
        in_order.into_iter().map(failure).collect()
    }

    pub(crate) fn add_check(&mut self, invariant: Invariant) {
        if let Some(record) = self.record_mut(invariant.name) {
            record.has_checked = true;
        }
    }

    pub(crate) fn add_violation(&mut self, violation: Violation) {
        let name = violation.invariant.expect("the violation of an invariant has its name");
        // A ledger also checks those invariants of its set that the scenario has not requested.
        let Some(record) = self.record_mut(name) else { return };
        record.has_checked = true;
        let count = &mut record.counts[usize::from(violation.is_expected)];
        *count += 1;
        if *count <= VIOLATIONS_MAX {
            self.violations.push(violation);
        } else if !violation.is_expected {
            record.latest_discarded = Some(violation);
        }
    }

    fn record(&self, name: &str) -> Option<&InvariantRecord> {
        self.records.iter().find(|record| record.invariant.name == name)
    }

    fn record_mut(&mut self, name: &str) -> Option<&mut InvariantRecord> {
        self.records.iter_mut().find(|record| record.invariant.name == name)
    }
}

/// Returns the key by which one violation is chosen to stand for several. An excused violation must not
/// hide a later bug.
fn precedence(violation: &Violation) -> (bool, SimTime) {
    (violation.excuse.is_some(), violation.at)
}
