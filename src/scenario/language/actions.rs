//! The keys common to faults, steps, workloads and probes: timing, repetition and `background`. The
//! individual keywords come from the plugins.

use super::Kind::*;
use super::triggers::WHEN;
use super::{Choice, Key, Spec, key, required_key, spec};
use crate::grammar::KeywordKind;

/// The `background` key of faults, steps and workloads. Its value explains why no expectation
/// depends on the entry.
const BACKGROUND: Key = key(
    "background",
    Text,
    "The reason why no expectation depends on this entry, which exempts it from `check \
     --each-entry`. Default: an expectation must fail if the entry is removed.",
);

/// The `manual` key of faults and steps.
const MANUAL: Key = key(
    "manual",
    Switch,
    "Whether the entry is an experiment on top of the scenario, such as `winstorm view` adds. It is \
     exempt from a swarm's families, budgets and `heal_at`, and does not move the moment `heal`. \
     Variants such as those in `vary` and `small` keep it, and check it only when they are run. \
     Default: `false`.",
);

/// The `estimated` key of workloads.
const ESTIMATED: Key = key(
    "estimated",
    Switch,
    "Whether the workload is a guess. Metrics and expectations that depend on lookups then say so. \
     Default: false.",
);

/// The `observed_in` key of workloads.
const OBSERVED_IN: Key = key(
    "observed_in",
    Text,
    "The source in which the workload was observed, such as a capture file. The impact table cites \
     it. Default: the workload was not observed.",
);

/// The keys of a `[workload.…]` entry.
pub static WORKLOAD: Spec = Spec {
    choices: &[Choice::among("what the clients do", KeywordKind::Workload)],
    ..spec("a workload", &[BACKGROUND, ESTIMATED, OBSERVED_IN])
};

/// The key of an entry that expands to several faults or steps.
pub const EACH_OF: &str = "each_of";

/// The keys of a `[[fault]]` entry.
pub static FAULT: Spec = Spec {
    more: &[BACKGROUND],
    choices: &[Choice {
        fixed: std::slice::from_ref(&SEVERAL_FAULTS),
        ..Choice::among("what fails", KeywordKind::Fault)
    }],
    ..spec("a fault", FAULT_KEYS)
};

static SEVERAL_FAULTS: Key = key(
    EACH_OF,
    List(&Table(&ONE_FAULT)),
    "Several faults that belong together. Timing keys next to `each_of` apply to each fault that \
     does not set them itself.",
);

static ONE_FAULT: Spec = Spec {
    choices: &[Choice::among("what fails", KeywordKind::Fault)],
    ..spec("one of several faults", FAULT_KEYS)
};

const FAULT_KEYS: &[Key] = &[
    key(
        "label",
        Text,
        "The name of the fault in expectations, metrics and charts. Default: the fault's kind and \
         target.",
    ),
    key(
        "at",
        TimeRange,
        "The time at which the fault starts; with `every`, the first such time. A range means the \
         same as `between`. A fault needs `at`, `between`, `every` or `when`. Default: with \
         `every`, after the shortest interval; with `when`, `00:00`.",
    ),
    key(
        "between",
        TimeRange,
        "A time range from which the start is drawn at random, instead of `at`. Default: the \
         fault starts at `at`.",
    ),
    WHEN,
    key(
        "every",
        Range,
        "Repeats the fault at this interval, measured from one start to the next. Default: the \
         fault occurs once.",
    ),
    key(
        "until",
        Time,
        "With `every`, the time from which the fault no longer starts. Default: the end of the \
         run.",
    ),
    key(
        "lasts",
        Range,
        "How long the fault lasts before it heals. Default: for the rest of the run.",
    ),
    key(
        "family",
        Text,
        "In a swarm, the group of faults that each seed enables or disables together. Default: \
         the fault's kind.",
    ),
    MANUAL,
];

/// The keys of a `[[step]]` entry.
pub static STEP: Spec = Spec {
    choices: &[Choice {
        fixed: std::slice::from_ref(&SEVERAL_STEPS),
        ..Choice::among("an action", KeywordKind::Step)
    }],
    ..spec(
        "a step",
        &[
            key(
                "label",
                Text,
                "The name by which expectations refer to the step. Default: the step's action and \
                 time.",
            ),
            key(
                "at",
                Time,
                "The time at which the step is performed. A step needs `at` or `when`. Default: with \
                 `when`, `00:00`.",
            ),
            WHEN,
            MANUAL,
            BACKGROUND,
        ],
    )
};

static SEVERAL_STEPS: Key = key(
    EACH_OF,
    List(&Table(&ONE_STEP)),
    "Several steps that belong together. An `at` or `when` next to `each_of` applies to each step \
     that does not set its own.",
);

static ONE_STEP: Spec = Spec {
    choices: &[Choice::among("an action", KeywordKind::Step)],
    ..spec(
        "one of several steps",
        &[
            key(
                "label",
                Text,
                "The name by which expectations refer to the step. Default: the step's action and \
             time.",
            ),
            key(
                "at",
                Time,
                "The time at which the step is performed. Default: the `at` next to `each_of`.",
            ),
            WHEN,
        ],
    )
};

/// The keys of a `[[probe]]` entry.
pub static PROBE: Spec = Spec {
    choices: &[Choice::among("what to measure", KeywordKind::Probe)],
    ..spec(
        "a probe",
        &[
            required_key("name", Text, "The name of the probe's line in the chart."),
            required_key("every", Interval, "The interval between two samples of the probe."),
        ],
    )
};
