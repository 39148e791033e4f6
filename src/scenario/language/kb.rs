//! The keys of `[kb]`: the documented failure that a scenario reproduces, and the settings that
//! distinguish its two sides.

use super::Kind::*;
use super::{Spec, key, required_key, spec};

pub(super) static KB: Spec = spec(
    "a reproduced failure",
    &[
        required_key(
            "article",
            Text,
            "The Knowledge Base article that reports the failure, such as `Q216585`.",
        ),
        key("also", List(&Text), "Further articles about the same failure. Default: none."),
        required_key("affected", Text, "The product versions that have the failure."),
        required_key("cured", Text, "The version or workaround that fixes the failure."),
        required_key("symptom", Text, "The symptom that users or administrators see."),
        required_key(
            "cure",
            List(&Text),
            "Overrides of the form `path=value` that remove the failure from the affected part of \
             the scenario.",
        ),
        required_key(
            "harm",
            List(&Text),
            "Overrides of the form `path=value` that introduce the failure into the unaffected \
             part of the scenario.",
        ),
    ],
);
