//! Groups the failures of a sweep. Runs that fail the same expectation for the same cause count as
//! one finding. If the cause is unknown, the messages are compared instead, ignoring numbers.

use super::cause::FailureCause;
use super::sweep::{INTERNAL_EXPECTATION, Row, Sweep};
use winstorm_base::figures::seconds_per;
use winstorm_base::{SortedMap, SortedSet, sort_by_key};

/// The maximum length of a failure signature, in characters.
const SIGNATURE_LEN_MAX: usize = 160;

impl Row {
    /// Returns the cause of this run's failure of an expectation, if it is known.
    pub fn cause_of(&self, expectation: Option<u32>) -> Option<&FailureCause> {
        self.causes.iter().find(|cause| Some(cause.expectation) == expectation)
    }

    /// Returns the signature by which this run's failure of an expectation is grouped: that of its
    /// cause, or else the message `detail` with its numbers masked.
    pub fn signature_of(&self, expectation: Option<u32>, detail: &str) -> String {
        let cause = self.cause_of(expectation);
        cause.map_or_else(|| failure_signature(detail), |cause| cause.signature.clone())
    }
}

/// Returns the message `detail` with its numbers masked.
fn failure_signature(detail: &str) -> String {
    let mut words: Vec<String> = Vec::new();
    for word in without_digits(detail).split(' ') {
        let core = word.trim_end_matches([',', ';', ':', '.', ')']);
        let (core, end) = word.split_at(core.len());
        // Treat `3 min 20 s` and `45 s` alike, as a single number.
        let is_time = core == "#" || seconds_per(core.trim_start_matches('#')).is_some();
        match words.last_mut().filter(|last| *last == "#") {
            Some(figure) if is_time => figure.push_str(end),
            // Strip the plural ending, so that one lookup and two lookups give the same signature.
            Some(_) if core.len() > 3 => words.push(format!("{}{end}", core.trim_end_matches('s'))),
            _ if is_time && core.starts_with('#') => words.push(format!("#{end}")),
            _ => words.push(word.to_string()),
        }
    }
    words.join(" ").chars().take(SIGNATURE_LEN_MAX).collect()
}

fn without_digits(detail: &str) -> String {
    let mut out = String::new();
    let mut number = false;
    for c in detail.chars().filter(|c| !c.is_control()).take(4 * SIGNATURE_LEN_MAX) {
        let digit = c.is_ascii_digit() || number && (c == '.' || c == ':' || c == ',');
        match (digit, number) {
            (true, false) => out.push('#'),
            (true, true) => {}
            (false, _) => out.push(c),
        }
        number = digit;
    }
    out
}

/// A group of runs in a sweep that used the same combination of settings and failed in the same
/// way.
#[derive(Clone, PartialEq, Debug)]
pub struct FailureGroup {
    /// The index of the sweep's combination of settings that these runs used.
    pub combination: u32,
    /// The expectation's name, or [`INTERNAL_EXPECTATION`] for a panic.
    pub expectation: String,
    /// The signature that the failures share; see [`Row::signature_of`].
    pub signature: String,
    /// The cause of the first occurrence, if it is known.
    pub cause: Option<String>,
    /// The full message of the first occurrence.
    pub detail: String,
    /// The number of runs that failed in this way.
    pub count: u64,
    /// The total number of runs of the combination.
    pub runs: u64,
    /// The seed of the first run that failed in this way.
    pub first_seed: u64,
}

impl FailureGroup {
    /// Returns the percentage of runs that failed in this way.
    pub fn share(&self) -> f64 {
        self.count as f64 * 100.0 / self.runs as f64
    }
}

impl Sweep {
    /// Returns the name of the expectation `id`, or [`INTERNAL_EXPECTATION`] for `None`.
    ///
    /// # Panics
    ///
    /// Panics if `id` is out of range.
    pub fn expectation_name(&self, id: Option<u32>) -> &str {
        id.map_or(INTERNAL_EXPECTATION, |id| self.expectations[id as usize].as_str())
    }

    /// Groups the failures by combination, expectation and signature. Within a combination, the
    /// most frequent group comes first.
    pub fn failure_groups(&self) -> Vec<FailureGroup> {
        let mut groups = Vec::new();
        for combination in 0..self.combinations.len() {
            let rows = self.rows_of(combination);
            let mut found = SortedMap::new();
            for row in rows {
                // A run counts once per group, however often it fails in that way.
                let mut counted = SortedSet::new();
                for (id, detail) in &row.failures {
                    let key = (*id, row.signature_of(*id, detail));
                    let group = found.entry(key.clone()).or_insert_with(|| FailureGroup {
                        combination: combination as u32,
                        expectation: self.expectation_name(*id).to_string(),
                        signature: key.1.clone(),
                        cause: row.cause_of(*id).map(|cause| cause.summary.clone()),
                        detail: detail.clone(),
                        count: 0,
                        runs: rows.len() as u64,
                        first_seed: row.seed,
                    });
                    group.count += u64::from(counted.insert(key));
                }
            }
            let first = groups.len();
            groups.extend(found.into_values());
            sort_by_key(&mut groups[first..], |group| std::cmp::Reverse(group.count));
        }
        groups
    }
}

#[cfg(test)]
mod tests {
    use super::super::sweep::FinishedRun;
    use super::super::sweep::tests::{empty, result};
    use super::*;
    use crate::metrics::Verdict;

    #[test]
    fn a_signature_does_not_depend_on_numbers() {
        for (one, other) in [
            ("lookup.count: 1 lookup, wanted 3", "lookup.count: 2,000 lookups, wanted 3"),
            ("away for 3min 20s at most", "away for 45s at most"),
            ("recovered after 1 h 2 min, wanted 4 s", "recovered after 750 ms, wanted 4 s"),
        ] {
            assert_eq!(failure_signature(one), failure_signature(other));
        }
        assert_ne!(failure_signature("1 change lost"), failure_signature("1 answer lost"));
        assert_eq!(failure_signature("2 of 10 (20.00 %), 3 s is late"), "# of # (# %), # is late");
    }

    #[test]
    fn failures_are_grouped_by_message_and_not_by_numbers() {
        let mut sweep = empty();
        for seed in 1..=10 {
            sweep.add(0, seed, result(seed, [3, 4, 9].contains(&seed), "x"));
        }
        sweep.add(1, 1, FinishedRun::Aborted("index 7 of 3".into()));
        sweep.finish();
        let groups = sweep.failure_groups();
        assert_eq!(groups.len(), 2, "{groups:?}");
        assert_eq!((groups[0].count, groups[0].runs, groups[0].first_seed), (3, 10, 3));
        assert_eq!(groups[0].share(), 30.0);
        assert_eq!(groups[0].signature, "# of # at #");
        assert_eq!(groups[1].expectation, INTERNAL_EXPECTATION);
        assert!(sweep.panicked() && sweep.verdict() == Verdict::Fail);
    }
}
