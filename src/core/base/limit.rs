//! Fixed limits that can change the result of a run.

use crate::figures::grouped;
use std::fmt;

/// A fixed limit that can change a result, and that no scenario key sets.
///
/// The code that enforces such a limit reports each time that the limit takes effect, and the run
/// then has a warning. A table needs no limit merely to bound the simulator's memory, because the
/// scenario does that.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Limit {
    /// The highest number that is allowed.
    pub max: usize,
    /// The things that are counted, in the plural, such as `simultaneous name queries`.
    pub unit: &'static str,
    /// The consequence of exceeding the limit, as a clause, such as `further lookups fail`.
    pub effect: &'static str,
    /// The document or product that the number comes from, or `None` if it is winstorm's own.
    pub source: Option<&'static str>,
}

impl fmt::Display for Limit {
    /// Writes a phrase such as `winstorm's own limit of 256 simultaneous name queries`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (max, unit) = (grouped(self.max as u64), self.unit);
        match self.source {
            Some(source) => write!(f, "the limit of {max} {unit} ({source})"),
            None => write!(f, "winstorm's own limit of {max} {unit}"),
        }
    }
}
