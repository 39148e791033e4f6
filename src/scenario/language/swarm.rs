//! The keys of `[swarm]`.

use super::Kind::*;
use super::{Spec, key, required_key, spec};

pub(super) static SWARM: Spec = spec(
    "a swarm",
    &[
        required_key(
            "heal_at",
            Time,
            "The time at which all faults heal and after which none starts. Expectations refer to \
             it as `heal`.",
        ),
        key(
            "odds",
            Odds,
            "The probability that a seed enables a given family of faults. Default: `50%`.",
        ),
        key("always", List(&Text), "The fault families that every seed enables. Default: none."),
        key(
            "budget",
            List(&Table(&BUDGET)),
            "Limits on the faults that the system is expected to survive. Default: no limits.",
        ),
        key(
            "beyond",
            Keyword(&["withhold", "safety-only"]),
            "What happens if a fault would exceed a budget: `withhold` skips the fault, and \
             `safety-only` injects it but lets only invariants and `never` expectations fail the \
             run. Default: `withhold`.",
        ),
    ],
);

static BUDGET: Spec = spec(
    "a fault budget",
    &[
        key(
            "hosts",
            Hosts,
            "The hosts whose faults count toward the budget. Default: every fault counts, \
             whatever its target.",
        ),
        key(
            "at_once",
            Number(1, 1_000_000),
            "The maximum number of these hosts that faults may affect at once. Without `hosts`, the \
             maximum number of faults that may be active at once. Default: no limit.",
        ),
        key("lasts", Interval, "The maximum time for which a fault may last. Default: no limit."),
    ],
);
