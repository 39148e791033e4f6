//! The keys of expectations: what must hold, and when.

use super::Kind::*;
use super::{Choice, Key, Spec, key, spec};
use crate::grammar::KeywordKind;

/// The keys of an `[[expect]]` entry.
pub static EXPECT: Spec = Spec {
    choices: &[
        Choice { decides: "when its condition must be true", keywords: None, fixed: WHEN },
        Choice::among("a condition", KeywordKind::Condition),
    ],
    ..spec(
        "an expectation",
        &[
            key(
                "from",
                Moment,
                "The start of the period in which the condition is checked. Default: `00:00`.",
            ),
            key(
                "until",
                Moment,
                "The end of the period in which the condition is checked. Default: the end of the \
                 run.",
            ),
            key(
                "after",
                Moment,
                "For a goal, the moment from which the deadline is measured. Default: `00:00`.",
            ),
            key(
                "within",
                Duration,
                "For a goal, the time allowed for the condition to become true. Default: none; \
                 every goal must set it.",
            ),
            key(
                "stays",
                Duration,
                "For a goal, how long the condition must then remain true. Default: it only has \
                 to become true.",
            ),
            key(
                "in",
                Keyword(&["every-run", "some-run"]),
                "For `reach`, the runs of a sweep in which the condition must be true. With \
                 `some-run`, a sweep fails only if none of its runs reaches the condition, and a \
                 single run that misses it is inconclusive. Default: `every-run`.",
            ),
            key(
                "lookups_min",
                Number(1, u32::MAX as u64),
                "For a condition about lookups, the minimum number of lookups; with fewer, the \
                 expectation fails. Default: the expectation is inconclusive if there are no \
                 lookups.",
            ),
        ],
    )
};

const WHEN: &[Key] = &[
    key(
        "never",
        Text,
        "Names an expectation whose condition must never be true during the period.",
    ),
    key("always", Text, "Names an expectation whose condition must be true throughout the period."),
    key("goal", Text, "Names an expectation whose condition must become true by a deadline."),
    key(
        "reach",
        Text,
        "Names an expectation whose condition must be true at least once during the period.",
    ),
];
