//! The keys of `[kb]`: the documented failure that a scenario reproduces, and the settings that
//! distinguish its two sides.

use super::Kind::*;
use super::{Spec, key, required_key, spec};

pub(super) static KB: Spec = spec(
    "a reproduced failure",
    &[
        required_key("article", Text, "The article that reports it: Q216585."),
        key("also", List(&Text), "More articles about the same failure."),
        required_key("affected", Text, "Versions that have it."),
        required_key("cured", Text, "The version or the workaround that has not."),
        required_key("symptom", Text, "What people see."),
        required_key("cure", List(&Text), "Settings path=value that cure the affected side."),
        required_key(
            "harm",
            List(&Text),
            "Settings path=value that give the failure to the other side.",
        ),
    ],
);
