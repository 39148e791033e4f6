//! The keys of expectations: what must hold, and when.

use crate::keys::Spanned;
use crate::parameters::keyword_enum;
use winstorm_base::SimDuration;
use winstorm_derive::Keys;

/// The keys of an `[[expect]]` entry.
#[derive(Keys)]
#[keys(table = "an expectation")]
pub struct ExpectKeys<'a> {
    #[key(one_of = "when its condition must be true")]
    pub kind: ExpectKindKeys<'a>,
    #[key(one_of = "a condition", keywords = Condition)]
    pub keyword: (),
    /// The start of the period in which the condition is checked. Default: `00:00`.
    #[key(kind = Moment)]
    pub from: Spanned<'a, Option<&'a str>>,
    /// The end of the period in which the condition is checked. Default: the end of the run.
    #[key(kind = Moment)]
    pub until: Spanned<'a, Option<&'a str>>,
    /// For a goal, the moment from which the deadline is measured. Default: `00:00`.
    #[key(kind = Moment)]
    pub after: Spanned<'a, Option<&'a str>>,
    /// For a goal, the time allowed for the condition to become true. Default: none; every goal
    /// must set it.
    pub within: Spanned<'a, Option<SimDuration>>,
    /// For a goal, how long the condition must then remain true. Default: it only has to become
    /// true.
    pub stays: Spanned<'a, Option<SimDuration>>,
    /// For `reach`, the runs of a sweep in which the condition must be true. With `some-run`, a
    /// sweep fails only if none of its runs reaches the condition, and a single run that misses it
    /// is inconclusive.
    #[key(name = "in", default = "every-run")]
    pub scope: Spanned<'a, ReachScope>,
    /// For a condition about lookups, the minimum number of lookups; with fewer, the expectation
    /// fails. Default: the expectation is inconclusive if there are no lookups.
    #[key(range = 1..=u32::MAX as u64)]
    pub lookups_min: Spanned<'a, Option<u64>>,
}

/// The keys that name an expectation and give its kind. A valid entry has exactly one of them.
#[derive(Keys)]
pub struct ExpectKindKeys<'a> {
    /// Names an expectation whose condition must never be true during the period.
    pub never: Spanned<'a, Option<&'a str>>,
    /// Names an expectation whose condition must be true throughout the period.
    pub always: Spanned<'a, Option<&'a str>>,
    /// Names an expectation whose condition must become true by a deadline.
    pub goal: Spanned<'a, Option<&'a str>>,
    /// Names an expectation whose condition must be true at least once during the period.
    pub reach: Option<&'a str>,
}

/// The runs of a sweep in which the condition of a `reach` expectation must become true.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ReachScope {
    /// Each run that misses the condition fails.
    EveryRun,
    /// The sweep fails if all its runs miss the condition.
    SomeRun,
}

keyword_enum! { ReachScope { "every-run" => EveryRun, "some-run" => SomeRun } }
