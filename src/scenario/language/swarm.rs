//! The keys of `[swarm]`.

use super::Kind::*;
use super::{Spec, key, required_key, spec};

pub(super) static SWARM: Spec = spec(
    "a swarm",
    &[
        required_key(
            "heal_at",
            Time,
            "No fault begins from then on, and all are over: the moment `heal`.",
        ),
        key("odds", Odds, "How many seeds have a family of faults. Default 50%."),
        key("always", List(&Text), "Families that every seed has."),
        key("budget", List(&Table(&BUDGET)), "What is promised to be survived."),
        key(
            "beyond",
            Keyword(&["withhold", "safety-only"]),
            "A fault beyond a budget is withheld (the default), or only rules and `never` can \
             fail the run.",
        ),
    ],
);

static BUDGET: Spec = spec(
    "a budget of faults",
    &[
        key("hosts", Hosts, "Whose faults count. Default: every fault, whatever it hits."),
        key(
            "at_once",
            Number(1, 1_000_000),
            "How many of these hosts, or how many faults, at a time.",
        ),
        key("lasts", Interval, "For how long at most."),
    ],
);
