//! Consecutive mappings of a file, indexed so that lookups stay fast in a long file.

use crate::wire::lmhosts::LmhostsMapping;
use std::collections::BTreeSet;
use winstorm_wire::{NetbiosName, Suffix};

/// The mappings between two includes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct MappingRun {
    /// Each mapping with the number of `#PRE` lines above it in this run.
    pub lines: Vec<(LmhostsMapping, u32)>,
    /// Total number of `#PRE` lines.
    pub preloads: u32,
    /// Every name in a line, normalized to suffix `<20>`, with the index of the line.
    index: BTreeSet<(NetbiosName, usize)>,
}

impl MappingRun {
    pub(super) fn push(&mut self, line: LmhostsMapping) {
        for name in
            [Some(line.name), line.keywords.domain, line.keywords.group].into_iter().flatten()
        {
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
