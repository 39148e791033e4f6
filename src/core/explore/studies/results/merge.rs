//! Merges the shards of a sweep. The shards must have the same seeds, settings and plans, and come
//! from the same build of winstorm.

use super::sweep::{Combination, CommonFaults, Row, Sweep};
use std::ops::RangeInclusive;
use winstorm_base::Build;

/// The reason why results cannot be merged into one sweep.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum MergeError {
    /// No part was given.
    #[error("there are no results to merge")]
    Nothing,
    /// The parts have different seed ranges.
    #[error("one part has seeds {} to {}, but another has seeds {} to {}", .0.start(), .0.end(), .1.start(), .1.end())]
    Seeds(RangeInclusive<u64>, RangeInclusive<u64>),
    /// The parts were produced by different builds of winstorm.
    #[error(
        "one part was written by winstorm {0} and another by {1}; run them with the same build"
    )]
    Builds(Build, Build),
    /// The parts simulated different scenarios or settings.
    #[error(
        "the parts come from different scenarios or settings, or the scenario file was changed \
         between them"
    )]
    Plans,
    /// Two runs of the same seed produced different digests.
    #[error("seed {seed} produced two different runs, with digests {:016x} and {:016x}", .digests[0], .digests[1])]
    Differs {
        /// The seed that was run twice.
        seed: u64,
        /// The digests of the two runs.
        digests: [u64; 2],
    },
}

impl Sweep {
    /// Merges the parts of a sweep.
    ///
    /// # Errors
    ///
    /// Fails if `parts` is empty, if the parts do not belong to the same sweep, or if two runs of
    /// one seed have different digests.
    pub fn merge(parts: Vec<Sweep>) -> Result<Sweep, MergeError> {
        let mut parts = parts.into_iter();
        let mut whole = parts.next().ok_or(MergeError::Nothing)?;
        for part in parts {
            whole.merge_part(part)?;
        }
        whole.finish();
        whole.shard = None;
        whole.dedup_runs()?;
        Ok(whole)
    }

    /// Removes duplicate runs from a finished sweep.
    ///
    /// # Errors
    ///
    /// Returns [`MergeError::Differs`] if two runs of one seed have different digests.
    pub fn dedup_runs(&mut self) -> Result<(), MergeError> {
        let mut differs = None;
        self.rows.dedup_by(|row, first| {
            let same = (row.combination, row.seed) == (first.combination, first.seed);
            if same && row.digest != first.digest {
                let digests = [first.digest, row.digest];
                differs.get_or_insert(MergeError::Differs { seed: row.seed, digests });
            }
            same
        });
        differs.map_or(Ok(()), Err)
    }

    /// Returns `true` if `self` and `other` are the same sweep of the same build, or parts of it.
    pub fn is_same_sweep(&self, other: &Sweep) -> bool {
        self.seeds == other.seeds && self.builds() == other.builds() && self.has_same_plans(other)
    }

    /// Returns `true` if both sweeps have the same axes and plans, regardless of their seeds.
    fn has_same_plans(&self, other: &Sweep) -> bool {
        let same = |(a, b): (&Combination, &Combination)| {
            a.plan.is_some() && (a.plan, &a.values) == (b.plan, &b.values)
        };
        (&self.axes, self.compared) == (&other.axes, other.compared)
            && self.combinations.len() == other.combinations.len()
            && self.combinations.iter().zip(&other.combinations).all(same)
    }

    fn merge_part(&mut self, part: Sweep) -> Result<(), MergeError> {
        if self.seeds != part.seeds {
            return Err(MergeError::Seeds(self.seeds.clone(), part.seeds));
        }
        let mut pairs = self.combinations.iter().zip(&part.combinations);
        if let Some((a, b)) = pairs.find(|(a, b)| a.build != b.build) {
            return Err(MergeError::Builds(a.build.clone(), b.build.clone()));
        }
        if self.expectations != part.expectations || !self.has_same_plans(&part) {
            return Err(MergeError::Plans);
        }
        for (mine, theirs) in self.combinations.iter_mut().zip(part.combinations) {
            match theirs.faults {
                CommonFaults::Unknown => {}
                CommonFaults::Same(spans) => mine.faults.add(&spans),
                CommonFaults::Different => mine.faults = CommonFaults::Different,
            }
        }
        self.append(part.metrics, part.rows, 0);
        Ok(())
    }

    /// Appends the result rows of another sweep.
    ///
    /// `metrics` lists the name and unit of each metric that the rows refer to by index. `first` is
    /// added to each row's combination index.
    pub fn append(&mut self, metrics: Vec<(String, String)>, rows: Vec<Row>, first: u32) {
        let ids: Vec<u32> = metrics.iter().map(|(n, u)| self.metric_id(n, u)).collect();
        for mut row in rows {
            row.combination += first;
            for (id, _) in &mut row.figures {
                *id = ids[*id as usize];
            }
            self.rows.push(row);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::sweep::tests::{empty, result};
    use super::*;

    #[test]
    fn shards_merged_in_any_order_equal_the_whole_sweep() {
        let mut whole = empty();
        let mut parts = [empty(), empty(), empty()];
        for job in 0..20u64 {
            let (combination, seed) = ((job / 10) as usize, 1 + job % 10);
            let extra = if job % 2 == 0 { "even" } else { "odd" };
            whole.add(combination, seed, result(seed, seed == 4, extra));
            let part = (job % 3) as usize;
            parts[part].shard = Some((part as u32 + 1, 3));
            parts[part].add(combination, seed, result(seed, seed == 4, extra));
        }
        whole.finish();
        let [a, b, c] = parts;
        assert_eq!([a.planned(), b.planned(), c.planned()], [7, 7, 6]);
        let merged = Sweep::merge(vec![c, a, b.clone()]).unwrap();
        assert_eq!(merged, whole);
        for row in &whole.rows {
            let named = |id: u32| whole.metrics[id as usize].0.as_str();
            let time = row.figures.iter().find(|(id, _)| named(*id) == "time");
            assert_eq!(time.map(|(_, f)| f.max), Some(row.seed as f64), "each under its name");
        }
        let twice = Sweep::merge(vec![b.clone(), b.clone()]).expect("the same runs, twice");
        assert_eq!((twice.rows.len(), twice.planned()), (7, 20));
        let mut other = b.clone();
        other.rows[3].digest += 1;
        let error = Sweep::merge(vec![b.clone(), other]).expect_err("two histories");
        assert!(matches!(error, MergeError::Differs { .. }), "{error}");
        let mut edited = b.clone();
        edited.combinations[1].plan = Some(8);
        assert_eq!(Sweep::merge(vec![b.clone(), edited]), Err(MergeError::Plans));
        let mut newer = b.clone();
        newer.combinations[0].build.id = Some("2".into());
        let [old, new] = [&b, &newer].map(|part| part.combinations[0].build.clone());
        assert!(!b.is_same_sweep(&newer));
        assert_eq!(Sweep::merge(vec![b, newer]), Err(MergeError::Builds(old, new)));
    }
}
