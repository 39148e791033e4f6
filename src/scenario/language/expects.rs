//! The keys of expectations: what must hold, and when.

use super::Kind::*;
use super::{Choice, Key, Spec, key, spec};
use crate::grammar::KeywordKind;

/// The keys of an `[[expect]]` entry.
pub static EXPECT: Spec = Spec {
    choices: &[
        Choice { decides: "when it must hold", keywords: None, fixed: WHEN },
        Choice::among("what must hold", KeywordKind::Condition),
    ],
    ..spec(
        "an expectation",
        &[
            key("from", Moment, "When the period begins. Default 00:00."),
            key("until", Moment, "When the period ends. Default: the end of the run."),
            key("after", Moment, "Of a goal: from when its deadline runs."),
            key("within", Duration, "Of a goal: its deadline."),
            key("stays", Duration, "Of a goal: how long it must then hold."),
            key(
                "lookups_min",
                Number(1, u32::MAX as u64),
                "Of lookups: it fails if fewer are judged. Default: without any it is not judged.",
            ),
        ],
    )
};

const WHEN: &[Key] = &[
    key("never", Text, "The condition holds at no moment of the period."),
    key("always", Text, "The condition holds throughout the period."),
    key("goal", Text, "The condition holds by a deadline."),
    key("reach", Text, "The condition holds at least once in the period."),
];
