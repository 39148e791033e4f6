//! The results that a fix must preserve.

use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, sorted_by_key};
use winstorm_dns::CallerKind;
use winstorm_scenario::metrics::impact::{ImpactKind, PairOutcome};
use winstorm_wire::NetbiosName;

/// A host and a name that it looks up.
pub(super) type Pair = (String, NetbiosName);
/// The outcome of each host's lookups of each name in one run.
pub(super) type Pairs = SortedMap<Pair, PairOutcome>;
/// The answers that the programs of each pair get without the plan.
pub(super) type Baseline = SortedMap<Pair, Vec<Answer>>;

/// The result of the lookups of one name by one kind of program on one host.
#[derive(Clone)]
pub(super) struct Answer {
    pub program: CallerKind,
    /// The addresses in ascending order. There is at least one.
    pub addresses: Vec<Ipv4Addr>,
}

impl Answer {
    /// Returns the result of the same program's last lookup in `outcome`, or `None` if the program
    /// made no lookup after the change.
    pub(super) fn result_in<'a>(&self, outcome: &'a PairOutcome) -> Option<&'a [Ipv4Addr]> {
        outcome.programs.iter().find(|lookups| lookups.program == self.program)?.after.as_deref()
    }

    /// Returns `true` if the program does not reliably get this answer in `outcome`.
    pub(super) fn is_lost_in(&self, outcome: &PairOutcome) -> bool {
        let mut own = outcome.programs.iter().filter(|lookups| lookups.program == self.program);
        own.any(|lookups| lookups.harm == Some(ImpactKind::Interrupted))
            || self.result_in(outcome).is_some_and(|found| !overlap(found, &self.addresses))
    }

    /// Returns `true` if `other` is a different answer for the same program.
    pub(super) fn contradicts(&self, other: &Answer) -> bool {
        self.program == other.program && !overlap(&self.addresses, &other.addresses)
    }
}

pub(super) fn overlap(one: &[Ipv4Addr], other: &[Ipv4Addr]) -> bool {
    one.iter().any(|address| other.contains(address))
}

/// Returns the answers that `pairs` got before the change.
pub(super) fn baseline(pairs: &Pairs) -> Baseline {
    let mut all = Baseline::new();
    for (pair, outcome) in pairs {
        for own in &outcome.programs {
            add(&mut all, pair, own.program, &own.before);
        }
    }
    all
}

/// Returns `true` if a program in `pairs` has no answer in `baseline`.
pub(super) fn has_gaps(baseline: &Baseline, pairs: &Pairs) -> bool {
    pairs
        .iter()
        .any(|(pair, own)| own.programs.iter().any(|lookups| !has(baseline, pair, lookups.program)))
}

/// Adds the missing answers from `unchanged`, a run without the plan. Returns the pairs that got one.
pub(super) fn fill_gaps(baseline: &mut Baseline, unchanged: &Pairs) -> Vec<Pair> {
    let mut filled = Vec::new();
    for (pair, outcome) in unchanged {
        for own in &outcome.programs {
            let found = own.after.as_ref().filter(|after| !after.is_empty()).unwrap_or(&own.before);
            if add(baseline, pair, own.program, found) {
                filled.push(pair.clone());
            }
        }
    }
    filled
}

fn has(baseline: &Baseline, pair: &Pair, program: CallerKind) -> bool {
    baseline.get(pair).is_some_and(|answers| answers.iter().any(|answer| answer.program == program))
}

/// Adds an answer, unless it is empty or the program has one. Returns `true` if it was added.
fn add(baseline: &mut Baseline, pair: &Pair, program: CallerKind, found: &[Ipv4Addr]) -> bool {
    let is_new = !found.is_empty() && !has(baseline, pair, program);
    if is_new {
        let addresses = sorted_by_key(found.to_vec(), |address| *address);
        baseline.entry(pair.clone()).or_default().push(Answer { program, addresses });
    }
    is_new
}
