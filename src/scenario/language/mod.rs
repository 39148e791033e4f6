//! The scenario language as a table of keys: the keys of each table, their types and their
//! meanings.
//!
//! This table is used to detect unknown keys, missing keys, wrong types and bad units, to list the
//! allowed keys in diagnostics, and to generate the JSON schema. A key that is not listed here does
//! not exist. Within each table and keyword list, the most common entries come first, because
//! diagnostics list them in this order.

mod actions;
mod aliases;
mod expects;
mod hosts;
mod kb;
mod swarm;

pub use super::grammar::{Choice, Key, Kind, Spec};
pub use actions::{EACH_OF, FAULT, PROBE, STEP, WORKLOAD};
pub use aliases::{AliasTarget, all_tables, resolve_alias, synonyms, tables_of};
pub(crate) use aliases::{add_tables, keys_for_alias};
pub use expects::EXPECT;
pub(crate) use hosts::{CPU_PARAMETERS, PROFILES};
pub use hosts::{DISK_PARAMETERS, HOST};

use super::grammar::{KeywordKind, key, required_key, spec};
use Kind::*;

/// The keys at the top level of a scenario file.
pub static SCENARIO: Spec = spec(
    "a scenario",
    &[
        required_key("title", Text, "What the scenario is about, in one line."),
        required_key("duration", Interval, "How much simulated time the run takes."),
        key("subnet", Named("subnet", &Either(&[Cidr, Table(&SUBNET)])), "Broadcast domains."),
        key("host", Named("host", &Table(&HOST)), "Hosts; client-{1..200} makes two hundred."),
        key("link", Named("link", &Table(&LINK)), "Point-to-point links."),
        key("router", Named("router", &Table(&ROUTER)), "Routers."),
        key("workload", Named("workload", &Table(&WORKLOAD)), "What clients do."),
        key("fault", List(&Table(&FAULT)), "What breaks."),
        key("step", List(&Table(&STEP)), "What operators and users do."),
        key("expect", List(&Table(&EXPECT)), "What must hold."),
        key("probe", List(&Table(&PROBE)), "What is measured beyond the standard measures."),
        key("vary", Vary, VARY_DOC),
        key(
            "seed",
            Number(0, i64::MAX as u64),
            "The seed when the command line names none. Default 1.",
        ),
        key(
            "epoch",
            Calendar,
            "The date of the first day (UTC), for hosts' clocks, captures and the timeline. \
             Default 1998-03-02.",
        ),
        key("small", Any, SMALL_DOC),
        key(
            "code_page",
            Number(437, 1258),
            "The code page of NetBIOS names: 850 (the default), 437, 852, 866, 1252 and others.",
        ),
        key(
            "swarm",
            Table(&swarm::SWARM),
            "Each seed has only some families of the faults; then all heal.",
        ),
        key(
            "impact",
            Table(&IMPACT),
            "Runs and sweeps end in a table of who cannot reach what since a change.",
        ),
        key("kb", Table(&kb::KB), "The documented failure that the scenario reproduces."),
        key("plugins", List(&Text), "The names of the third-party plugins that the file needs."),
    ],
);

static IMPACT: Spec = spec(
    "an impact",
    &[
        required_key(
            "since",
            Time,
            "When the change begins: later lookups are compared with earlier ones.",
        ),
        key(
            "caveats",
            List(&Text),
            "What readers of the table must know, such as what is guessed.",
        ),
    ],
);

const VARY_DOC: &str = "What a sweep tries: a path in quotes with a list of values, or a name \
                        with a table of alternatives, each a table of paths and values, in which \
                        `remove` lists paths taken out.";

const SMALL_DOC: &str = "A smaller size of the scenario in which everything expected holds too, \
                         for quick runs: a table of paths and values, in which `remove` lists \
                         paths taken out. `run --small` chooses it.";

const MEDIUM: &[Key] = &[
    key("delay", Range, "Delay of each datagram. Default 100us in a subnet, 5ms on a link."),
    key("jitter", Duration, "Added on top, from zero to this. Default 0s."),
    key("loss", Odds, "How often a datagram is lost. Default never."),
    key("duplicate", Odds, "How often one arrives twice. Default never."),
    key("reorder", Odds, "How often one is held back. Default never."),
    key("reorder_by", Duration, "How long it is held back. Default 10ms."),
    key("bandwidth", Bandwidth, "Bits a second, such as 64kbit/s. Default no limit."),
    key("queue", Size, "What may wait for a slow line. Default 64KB."),
];

static SUBNET: Spec = Spec {
    more: MEDIUM,
    ..spec("a subnet", &[required_key("network", Cidr, "Network address and prefix: 10.1.0.0/24.")])
};

/// The keys of a `[router.…]` entry.
pub static ROUTER: Spec = spec(
    "a router",
    &[
        required_key("on", Refs("subnet"), "The subnets it stands on."),
        key(
            "addresses",
            Named("subnet", &Address),
            "Its address on a subnet. Default: the lowest free.",
        ),
        key("forward_broadcasts", Switch, "Whether broadcasts pass. Default false."),
        key("directed_broadcasts", Switch, "Whether directed broadcasts pass. Default false."),
    ],
)
.with_services(KeywordKind::RouterService);

static LINK: Spec = Spec {
    more: MEDIUM,
    ..spec(
        "a link",
        &[required_key(
            "joins",
            List(&Ref("subnet or router")),
            "Two routers or subnets; a subnet without a router gets one.",
        )],
    )
};
