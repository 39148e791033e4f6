//! The keys common to faults, steps, workloads and probes: timing, repetition and `background`. The
//! individual keywords come from the plugins.

use super::Kind::*;
use super::{Choice, Key, Spec, key, required_key, spec};
use crate::grammar::KeywordKind;

/// The `background` key of faults, steps and workloads. Its value explains why no expectation
/// depends on the entry.
const BACKGROUND: Key = key(
    "background",
    Text,
    "Why no expectation depends on it. Without this, one must fail when it does not happen.",
);

/// The keys of a `[workload.…]` entry.
pub static WORKLOAD: Spec = Spec {
    choices: &[Choice::among("what clients do", KeywordKind::Workload)],
    ..spec("a workload", &[BACKGROUND])
};

/// The key of an entry that expands to several faults or steps.
pub const EACH_OF: &str = "each_of";

/// The keys of a `[[fault]]` entry.
pub static FAULT: Spec = Spec {
    more: &[BACKGROUND],
    choices: &[Choice {
        fixed: std::slice::from_ref(&SEVERAL_FAULTS),
        ..Choice::among("what breaks", KeywordKind::Fault)
    }],
    ..spec("a fault", FAULT_KEYS)
};

static SEVERAL_FAULTS: Key = key(
    EACH_OF,
    List(&Table(&ONE_FAULT)),
    "Several faults that belong together; times given beside it count for each.",
);

static ONE_FAULT: Spec = Spec {
    choices: &[Choice::among("what breaks", KeywordKind::Fault)],
    ..spec("one of several faults", FAULT_KEYS)
};

const FAULT_KEYS: &[Key] = &[
    key("label", Text, "What `after` and charts call it."),
    key("at", Time, "When; with `every`, the first time."),
    key("between", TimeRange, "Instead of `at`: a window from which the moment is drawn."),
    key("every", Range, "Again and again, from start to start."),
    key("until", Time, "With `every`: nothing starts at or after this."),
    key("lasts", Range, "How long. Default: for the rest of the run."),
    key("family", Text, "In a swarm: with which others a seed has it or not. Default: its kind."),
];

/// The keys of a `[[step]]` entry.
pub static STEP: Spec = Spec {
    choices: &[Choice {
        fixed: std::slice::from_ref(&SEVERAL_STEPS),
        ..Choice::among("what is done", KeywordKind::Step)
    }],
    ..spec(
        "a step",
        &[
            key("label", Text, "What `after` calls it."),
            required_key("at", Time, "When."),
            BACKGROUND,
        ],
    )
};

static SEVERAL_STEPS: Key = key(
    EACH_OF,
    List(&Table(&ONE_STEP)),
    "Several steps that belong together; `at` beside it counts for each without.",
);

static ONE_STEP: Spec = Spec {
    choices: &[Choice::among("what is done", KeywordKind::Step)],
    ..spec(
        "one of several steps",
        &[key("label", Text, "What `after` calls it."), key("at", Time, "When.")],
    )
};

/// The keys of a `[[probe]]` entry.
pub static PROBE: Spec = Spec {
    choices: &[Choice::among("what is measured", KeywordKind::Probe)],
    ..spec(
        "a probe",
        &[
            required_key("name", Text, "The line in the chart."),
            required_key("every", Interval, "How often."),
        ],
    )
};
