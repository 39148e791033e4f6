//! Interprets the file names in the blocks folder: which seeds are requested, which runs are
//! finished or claimed, and therefore which block to run next.

use std::fmt;
use std::ops::RangeInclusive;
use winstorm_base::{hash_bytes, sorted_by_key};

/// A range of consecutive seeds of one combination of a sweep, or of consecutive jobs of a search.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Block {
    /// The index of the combination. A search has only the combination 0.
    pub combination: usize,
    /// The first seed or job.
    pub from: u64,
    /// The last seed or job, inclusive.
    pub until: u64,
}

impl Block {
    /// Returns the number of runs in the block.
    pub fn runs(self) -> u64 {
        (self.until - self.from).saturating_add(1)
    }

    /// Returns the file name of the `nth` claim on the block.
    pub(super) fn claim_name(self, nth: usize) -> String {
        format!("{self}.{nth}.claim")
    }

    /// Returns the name of the file that stores the block's rows. The name includes a hash of
    /// `rows`. Processes that produce identical rows therefore use the same file, and different
    /// rows never overwrite each other.
    pub(super) fn rows_name(self, rows: &[u8]) -> String {
        format!("{self}.{:016x}.jsonl", hash_bytes(rows))
    }

    fn parse(name: &str) -> Option<Block> {
        let (combination, seeds) = name.split_once('_')?;
        let (from, until) = range(seeds)?.into_inner();
        let combination = combination.parse::<usize>().ok()?.checked_sub(1)?;
        Some(Block { combination, from, until })
    }

    pub(super) fn overlaps(self, other: Block) -> bool {
        self.combination == other.combination
            && self.from <= other.until
            && other.from <= self.until
    }
}

impl fmt::Display for Block {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}_{}-{}", self.combination + 1, self.from, self.until)
    }
}

/// Returns the name of the file that marks `seeds` as requested.
pub(super) fn wanted_name(seeds: &RangeInclusive<u64>) -> String {
    format!("{}-{}.wanted", seeds.start(), seeds.end())
}

fn range(text: &str) -> Option<RangeInclusive<u64>> {
    let (from, until) = text.split_once('-')?;
    Some(from.parse().ok()?..=until.parse().ok()?).filter(|range| !range.is_empty())
}

/// A snapshot of the blocks folder.
#[derive(Default, Debug)]
pub struct BlockList {
    wanted: Vec<RangeInclusive<u64>>,
    /// The finished blocks with their file names, sorted.
    pub(super) done: Vec<(Block, String)>,
    /// The claim files and temporary row files, each as its block and file name. The process that
    /// created such a file may no longer be running.
    begun: Vec<(Block, String)>,
}

impl BlockList {
    pub(super) fn of(names: Vec<String>) -> BlockList {
        let mut list = BlockList::default();
        for name in names {
            let Some((first, rest)) = name.split_once('.') else { continue };
            match (Block::parse(first), rest.rsplit('.').next()) {
                (Some(block), Some("jsonl")) => list.done.push((block, name)),
                (Some(block), Some("claim" | "part")) => list.begun.push((block, name)),
                (None, Some("wanted")) => list.wanted.extend(range(first)),
                _ => {}
            }
        }
        list.done = sorted_by_key(list.done, Clone::clone);
        list
    }

    /// Returns the smallest range that contains `seeds` and every seed that has been requested or
    /// run.
    pub fn seeds_with(&self, seeds: &RangeInclusive<u64>) -> RangeInclusive<u64> {
        let wanted = self.wanted.iter().map(|seeds| (*seeds.start(), *seeds.end()));
        let all = wanted.chain(self.done.iter().map(|(block, _)| (block.from, block.until)));
        let (from, until) =
            all.fold((*seeds.start(), *seeds.end()), |a, b| (a.0.min(b.0), a.1.max(b.1)));
        from..=until
    }

    /// Returns the range of seeds that the sweep covers, as requested by its `.wanted` files.
    ///
    /// If there are no such files, returns `head`, the range in the sweep's header. Otherwise
    /// `head` is ignored, so that the initial range can be withdrawn like any later one.
    pub(super) fn seeds_or(&self, head: &RangeInclusive<u64>) -> RangeInclusive<u64> {
        self.seeds_with(self.wanted.first().unwrap_or(head))
    }

    /// Returns the unfinished runs within `seeds`, divided into blocks.
    ///
    /// The number of runs in a block is about a quarter of the square root of the total. Larger
    /// blocks would lose more work when a process is killed. Smaller blocks would cost more time,
    /// because the folder is read once per block.
    ///
    /// Block boundaries are at multiples of a power of two, so that the blocks of different seed
    /// ranges align.
    pub fn open(&self, combinations: usize, seeds: &RangeInclusive<u64>) -> Vec<Block> {
        let (from, until) = (*seeds.start(), *seeds.end());
        let runs = (until - from).saturating_add(1).saturating_mul(combinations as u64);
        let size = 1 << (runs.isqrt() / 4).max(1).ilog2();
        let all = (0..combinations).map(|combination| Block { combination, from, until });
        let cut = |gap: Block| {
            (gap.from / size..=gap.until / size).map(move |nth| Block {
                from: gap.from.max(nth * size),
                until: gap.until.min(nth * size + (size - 1)),
                ..gap
            })
        };
        all.flat_map(|whole| self.gaps(whole)).flat_map(cut).collect()
    }

    /// Returns the unfinished parts of a block.
    fn gaps(&self, mut rest: Block) -> Vec<Block> {
        let mut gaps = Vec::new();
        let first = self.done.partition_point(|(done, _)| done.combination < rest.combination);
        let end = self.done.partition_point(|(done, _)| done.combination <= rest.combination);
        for &(done, _) in &self.done[first..end] {
            if !done.overlaps(rest) {
                continue;
            }
            if done.from > rest.from {
                gaps.push(Block { until: done.from - 1, ..rest });
            }
            if done.until >= rest.until {
                return gaps;
            }
            rest.from = done.until + 1;
        }
        gaps.push(rest);
        gaps
    }

    /// Returns the number of claim files and temporary files whose range of seeds overlaps `block`.
    pub(super) fn claims(&self, block: Block) -> usize {
        self.begun.iter().filter(|(begun, _)| begun.overlaps(block)).count()
    }

    /// Returns the name of the file that a process must create to claim `block`.
    ///
    /// Processes that saw the same list of files get the same name, so only one of them succeeds in
    /// creating the file.
    pub(super) fn free_claim(&self, block: Block) -> String {
        let names = (self.claims(block) + 1..).map(|nth| block.claim_name(nth));
        let mut free = names.filter(|name| self.begun.iter().all(|(_, taken)| taken != name));
        free.next().expect("there are more numbers than files")
    }

    /// Returns the claims and temporary files of blocks that are now finished.
    pub(super) fn superseded(&self) -> impl Iterator<Item = &str> {
        let finished = self.begun.iter().filter(|(block, _)| self.gaps(*block).is_empty());
        finished.map(|(_, name)| name.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(names: &[&str]) -> BlockList {
        BlockList::of(names.iter().map(ToString::to_string).collect())
    }

    fn open(list: &BlockList, combinations: usize, seeds: RangeInclusive<u64>) -> Vec<String> {
        list.open(combinations, &seeds).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn open_runs_are_those_that_no_finished_block_covers() {
        let some =
            list(&["1_9-200.a.jsonl", "1_0-3.a.jsonl", "1_10-12.a.jsonl", "2_4-199.a.jsonl"]);
        assert_eq!(open(&some, 2, 2..=201), ["1_4-7", "1_8-8", "1_201-201", "2_2-3", "2_200-201"]);
        assert_eq!(open(&some, 1, 10..=20), [""; 0]);
        let last = list(&[&format!("1_{0}-{0}.a.jsonl", u64::MAX)]);
        assert_eq!(open(&last, 1, u64::MAX - 1..=u64::MAX), [format!("1_{0}-{0}", u64::MAX - 1)]);
        assert_eq!(list(&[]).open(1, &(u64::MAX - 999..=u64::MAX)).len(), 250);
    }

    #[test]
    fn foreign_file_names_are_ignored() {
        let odd =
            list(&["0_1-2.a.jsonl", "1_5-2.a.jsonl", "1_1-2", "1_1-2.bak", "9-1.wanted", ".nfs1"]);
        assert_eq!(open(&odd, 1, 1..=2), ["1_1-1", "1_2-2"]);
        assert_eq!(odd.seeds_with(&(3..=4)), 3..=4);
    }

    #[test]
    fn a_claim_counts_until_all_of_its_runs_are_done() {
        let some = list(&["1_0-3.2.claim", "1_4-7.1.claim", "1_0-1.f.part", "1_0-2.a.jsonl"]);
        assert_eq!(Vec::from_iter(some.superseded()), ["1_0-1.f.part"]);
        assert_eq!(some.claims(Block { combination: 0, from: 3, until: 3 }), 1);
        let first = Block { combination: 0, from: 0, until: 3 };
        assert_eq!(list(&["1_0-3.2.claim"]).free_claim(first), "1_0-3.3.claim");
    }
}
