//! Mappings that follow each other in a file, indexed so that a look-up costs the same in a long one.

use crate::wire::lmhosts::LmhostsMapping;
use std::collections::BTreeSet;
use winstorm_wire::{NetbiosName, Suffix};

/// The mappings between two includes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct MappingRun {
    /// Each with the number of lines with `#PRE` above it in this run.
    pub lines: Vec<(LmhostsMapping, u32)>,
    /// Lines with `#PRE` in all.
    pub preloads: u32,
    /// Every name of a line, with suffix 20 whatever it has, and the place of the line.
    index: BTreeSet<(NetbiosName, usize)>,
}

impl MappingRun {
    pub fn push(&mut self, line: LmhostsMapping) {
        for name in
            [Some(line.name), line.keywords.domain, line.keywords.group].into_iter().flatten()
        {
            self.index.insert((name.with_suffix(Suffix::SERVER), self.lines.len()));
        }
        self.lines.push((line, self.preloads));
        self.preloads += u32::from(line.keywords.preload);
    }

    /// The lines that have this name with any suffix, from the top.
    pub fn mentioning(&self, name: NetbiosName) -> impl Iterator<Item = &(LmhostsMapping, u32)> {
        let key = name.with_suffix(Suffix::SERVER);
        self.index.range((key, 0)..=(key, usize::MAX)).map(|&(_, place)| &self.lines[place])
    }
}
