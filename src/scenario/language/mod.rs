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
mod triggers;

pub use super::grammar::{Choice, Key, Kind, Spec};
pub use actions::{EACH_OF, FAULT, PROBE, STEP, WORKLOAD};
pub use aliases::{AliasTarget, all_tables, resolve_alias, synonyms, tables_of};
pub(crate) use aliases::{add_tables, keys_for_alias};
pub use expects::EXPECT;
pub(crate) use hosts::{CPU_PARAMETERS, PROFILES};
pub use hosts::{DISK_PARAMETERS, HOST};
pub(crate) use triggers::{MESSAGE_KEYS, POSITION};

use super::grammar::{KeywordKind, key, required_key, spec};
use Kind::*;

/// The keys at the top level of a scenario file.
pub static SCENARIO: Spec = spec(
    "a scenario",
    &[
        required_key("title", Text, "A one-line description of the scenario."),
        required_key("duration", Interval, "The length of the run in simulated time."),
        key(
            "subnet",
            Named("subnet", &Either(&[Cidr, Table(&SUBNET)])),
            "The subnets by name; each is one broadcast domain. Default: none.",
        ),
        key(
            "host",
            Named("host", &Table(&HOST)),
            "The hosts by name. A template such as `client-{1..200}` defines many hosts, and a \
             further entry such as `client-7` overrides keys for some of them. Default: none.",
        ),
        key(
            "link",
            Named("link", &Table(&LINK)),
            "The point-to-point links between routers, by name. Default: none.",
        ),
        key(
            "router",
            Named("router", &Table(&ROUTER)),
            "The routers that connect subnets, by name. Default: none.",
        ),
        key(
            "workload",
            Named("workload", &Table(&WORKLOAD)),
            "The recurring activities of clients, by name. Default: none.",
        ),
        key("fault", List(&Table(&FAULT)), "The faults to inject during the run. Default: none."),
        key(
            "step",
            List(&Table(&STEP)),
            "The actions that operators and users perform at given times. Default: none.",
        ),
        key(
            "expect",
            List(&Table(&EXPECT)),
            "The expectations that decide whether a run passes. Default: none.",
        ),
        key(
            "probe",
            List(&Table(&PROBE)),
            "Values to sample over time, in addition to the standard metrics. Default: none.",
        ),
        key(
            "include",
            Either(&[Text, List(&Text)]),
            "Scenario files that this file builds on, in its folder or below. Tables merge and \
             this file wins; faults, steps, expectations and probes are appended. A value set in \
             this file is no longer varied by an included `vary`. \
             Default: none.",
        ),
        key("vary", Vary, VARY_DOC),
        key(
            "seed",
            Number(0, i64::MAX as u64),
            "The random seed to use if the command line gives none. Default: 1.",
        ),
        key(
            "epoch",
            Calendar,
            "The date of the first day (UTC), used for host clocks, packet captures and the \
             timeline. Default: `1998-03-02`.",
        ),
        key("small", Any, SMALL_DOC),
        key(
            "code_page",
            Number(437, 1258),
            "The code page of NetBIOS names, such as 437, 850, 852, 866 or 1252. Default: 850.",
        ),
        key(
            "swarm",
            Table(&swarm::SWARM),
            "Enables swarm testing: each seed injects a random subset of the fault families, and \
             then all faults heal. Default: every seed injects all faults.",
        ),
        key(
            "impact",
            Table(&IMPACT),
            "Adds a table to runs and sweeps that shows which clients can no longer resolve which \
             names after a change. Default: no such table.",
        ),
        key(
            "kb",
            Table(&kb::KB),
            "The documented failure that the scenario reproduces. Default: none.",
        ),
        key(
            "shuffle_events",
            Switch,
            "Whether each seed puts simultaneous events in a different order. Events that one \
             host causes keep their order. Default: `false`.",
        ),
        key(
            "plugins",
            List(&Text),
            "The names of the third-party plugins that the scenario needs. Default: none.",
        ),
    ],
);

static IMPACT: Spec = spec(
    "an impact analysis",
    &[
        required_key(
            "since",
            Time,
            "The time at which the change begins. Later lookups are compared with earlier ones.",
        ),
        key(
            "caveats",
            List(&Text),
            "Limitations to print with the table, such as which inputs are estimates. Default: \
             none.",
        ),
        key(
            "guess",
            List(&Table(&GUESS)),
            "The values that no source confirms. A row is uncertain if an alternative of a guess \
             changes it. Default: none.",
        ),
        key(
            "unread",
            List(&Table(&UNREAD)),
            "The input that was not read or not checked. While there is any, the report does not \
             say that nothing breaks. Default: none.",
        ),
    ],
);

static GUESS: Spec = spec(
    "a guess",
    &[
        required_key("unknown", Text, "The value that is not known, such as `the subnet mask`."),
        required_key("settled_by", Text, "The file or command that would settle the guess."),
        key(
            "hosts",
            Hosts,
            "The hosts whose lookups the guess concerns. Default: none, or all if `names` is not \
             set either.",
        ),
        key(
            "names",
            List(&Name),
            "The names whose lookups the guess concerns, with any suffix and by any host. Default: \
             none.",
        ),
        required_key(
            "alternatives",
            Any,
            "The other possibilities, written like the alternatives of `vary`. Each name completes \
             the phrase \"the result differs if\". The first alternatives of all guesses are also \
             simulated together.",
        ),
    ],
);

static UNREAD: Spec = spec(
    "unread input",
    &[
        required_key("what", Text, "A statement of what was not read or not checked."),
        required_key("remedy", Text, "The action that would close the gap."),
    ],
);

const VARY_DOC: &str = "The settings that a sweep varies. A quoted path maps to an array of \
                        values or to a range such as `5min..30min step 5min`. Any other name maps \
                        to a table of alternatives, each a table of paths and values in which \
                        `remove` lists paths to delete. Default: nothing varies.";

const SMALL_DOC: &str = "A smaller version of the scenario for quick runs with `--small`, in \
                         which all expectations still pass. It is a table of paths and values in \
                         which `remove` lists paths to delete. Default: no small version.";

const MEDIUM: &[Key] = &[
    key(
        "delay",
        Range,
        "The one-way delay of each datagram, or a range to draw it from. Default: `100us` in a \
         subnet and `5ms` on a link.",
    ),
    key("jitter", Duration, "The maximum random delay that is added to `delay`. Default: `0s`."),
    key("loss", Odds, "The probability that a datagram is lost. Default: `0%`."),
    key("duplicate", Odds, "The probability that a datagram arrives twice. Default: `0%`."),
    key(
        "reorder",
        Odds,
        "The probability that a datagram is held back so that later ones overtake it. Default: \
         `0%`.",
    ),
    key("reorder_by", Duration, "How long a reordered datagram is held back. Default: `10ms`."),
    key(
        "bandwidth",
        Bandwidth,
        "The data rate, such as `64kbit/s` or `100Mbps`. Default: no limit.",
    ),
    key(
        "queue",
        Size,
        "The size of the queue in which packets wait if `bandwidth` is limited. Default: `64KB`.",
    ),
];

static SUBNET: Spec = Spec {
    more: MEDIUM,
    ..spec(
        "a subnet",
        &[required_key(
            "network",
            Cidr,
            "The network address with its prefix length or mask, such as `10.1.0.0/24`.",
        )],
    )
};

/// The keys of a `[router.…]` entry.
pub static ROUTER: Spec = spec(
    "a router",
    &[
        required_key("on", Refs("subnet"), "The subnets to which the router is attached."),
        key(
            "addresses",
            Named("subnet", &Address),
            "The router's IP address on each subnet. Default: the lowest free address.",
        ),
        key(
            "forward_broadcasts",
            Switch,
            "Whether the router forwards broadcasts to its other subnets. Default: `false`.",
        ),
        key(
            "directed_broadcasts",
            Switch,
            "Whether the router forwards broadcasts that are addressed to another subnet. \
             Default: `false`.",
        ),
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
            "The two routers or subnets that the link connects. A router is created for a subnet \
             that does not have one.",
        )],
    )
};
