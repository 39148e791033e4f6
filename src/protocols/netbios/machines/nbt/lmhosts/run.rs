//! Consecutive mappings of a file, indexed so that lookups stay fast in a long file.

use crate::machines::wire::lmhosts::LmhostsMapping;
use winstorm_base::SortedSet;
use winstorm_wire::{NetbiosName, Suffix};

/// A sequence of name-to-address lines in an LMHOSTS file that is not interrupted by an `#INCLUDE`
/// or a block of alternates.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct MappingRun {
    /// The mapping lines in file order. Each is paired with the number of `#PRE` lines that precede
    /// it in this sequence.
    pub lines: Vec<(LmhostsMapping, u32)>,
    /// Total number of `#PRE` lines.
    pub preloads: u32,
    /// An index from names to positions in `lines`. Names are stored with the suffix `<20>`
    /// regardless of their actual suffix.
    index: SortedSet<(NetbiosName, usize)>,
}

impl MappingRun {
    pub(super) fn push(&mut self, line: LmhostsMapping) {
        let names = [Some(line.name), line.keywords.domain, line.keywords.group];
        for name in names.into_iter().flatten() {
            self.index.insert((name.with_suffix(Suffix::SERVER), self.lines.len()));
        }
        self.lines.push((line, self.preloads));
        self.preloads += u32::from(line.keywords.preload);
    }

    /// Returns the lines that contain `name` with any suffix, in file order.
    pub(crate) fn mentioning(
        &self,
        name: NetbiosName,
    ) -> impl Iterator<Item = &(LmhostsMapping, u32)> {
        let key = name.with_suffix(Suffix::SERVER);
        self.index.range((key, 0)..=(key, usize::MAX)).map(|&(_, place)| &self.lines[place])
    }
}
