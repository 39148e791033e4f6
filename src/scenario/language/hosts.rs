//! The keys of hosts: clock, processor, disk and scenario-defined services.

use super::Kind::*;
use super::{Spec, key, required_key, spec};
use crate::grammar::{KeywordKind, data};
use crate::parameters::{Parameters, parameters};
use winstorm_sim::cpu::CpuConfig;
use winstorm_sim::disk::DiskParams;

/// The operating system versions that a host can emulate.
pub(crate) const PROFILES: &[&str] = &[
    "nt40",
    "w2k",
    "w2k3",
    "w95",
    "w98",
    "wfw",
    "xp",
    "samba",
    "w7",
    "w10",
    "w11",
    "w2019",
    "w2022",
    "w2025",
    "vista",
    "w8",
    "w2008",
    "w2012",
    "w2016",
    "nt351",
    "nt35",
    "nt40-sp0",
    "nt40-sp1",
    "nt40-sp2",
    "nt40-sp3",
    "nt40-sp4",
    "nt40-sp5",
    "nt40-sp6",
    "nt351-sp0",
    "nt351-sp1",
    "nt351-sp2",
    "nt351-sp3",
    "nt351-sp4",
    "nt351-sp5",
    "nt35-sp0",
    "nt35-sp1",
    "nt35-sp2",
    "nt35-sp3",
];

/// The keys of a `[host.…]` entry.
pub static HOST: Spec = spec(
    "a host",
    &[
        required_key("on", Ref("subnet"), "The subnet it stands on."),
        key(
            "profile",
            Keyword(PROFILES),
            "The version it behaves like. Default nt40 (service pack 6).",
        ),
        key(
            "address",
            Either(&[Address, List(&Text)]),
            "Its address; of a template the first, or a list of addresses and ranges. Default: \
             the next free.",
        ),
        key(
            "boot",
            Either(&[TimeRange, Keyword(&["off"])]),
            "When it is switched on. Default 00:00.",
        ),
        key(
            "also_on",
            Either(&[Named("subnet", &Address), Refs("subnet")]),
            "Its other adapters: subnets, or subnets and its address there; of a template, the \
             first.",
        ),
        key("service", Named("service", &Table(&PROGRAM)), "Services the scenario invents."),
        key("registry", Either(&[Text, List(&Text)]), "`.reg` files, or texts of several lines."),
        key(
            "count",
            Number(1, 1_000_000),
            "Of a template, how many of its hosts there are. Default: all.",
        ),
        key("computer", Text, "Its NetBIOS name. Default: its name in capitals."),
        key("boot_takes", Range, "From power-on to the first packet. Default 30s."),
        key("clock", Table(&CLOCK), "Its clock."),
        key("cpu", Table(&CPU), "Its processor."),
        key("disk", Table(&DISK), "Its disk."),
    ],
)
.with_services(KeywordKind::HostService);

/// The keys of a service or program that the scenario itself defines.
static PROGRAM: Spec = spec(
    "a service",
    &[
        key("automatic", Switch, "Whether it starts with its host. Default false."),
        key("starts_in", Range, "How long its start takes. Default 1s."),
        key("stops_in", Range, "How long its stop takes. Default 1s."),
        key("start_fails", Odds, "How often a start fails. Default never."),
        key("crashes_every", Interval, "Mean time it runs until it crashes. Default: never."),
        key("needs", Either(&[Table(&NEED), List(&Table(&NEED))]), "Without it, no start."),
        key("writes", Either(&[Table(&WRITE), List(&Table(&WRITE))]), "What it writes as it runs."),
        key("keeps_open", List(&Text), "Registry keys it has open while it runs."),
        key("leaks_handles", Switch, "Whether they stay open at its stop (Q316772)."),
    ],
);

static NEED: Spec = spec(
    "a needed value",
    &[
        required_key("key", Text, "The registry key, relative to HKLM."),
        key("value", Text, "The value's name. Default: the key's default value."),
        data("data", "What it must be. Default: anything."),
    ],
);

static WRITE: Spec = spec(
    "a written value",
    &[
        key("key", Text, "The registry key, relative to HKLM."),
        key("delayed", Switch, "Whether a file's writes wait in the node's cache. Default false."),
        key("file", Text, "Instead of a key: a file on a disk of the cluster, with its path."),
        key("value", Text, "The value's name. Default: the key's default value."),
        data("data", "What is written. Default: a number, one more each time."),
        required_key("every", Range, "From one write to the next."),
    ],
);

static CLOCK: Spec = spec(
    "a clock",
    &[
        key("offset", SignedRange, "How far ahead it is. Default 0s."),
        key("drift", Drift, "How much it gains, such as +50ppm. Default 0ppm."),
    ],
);

static CPU: Spec = spec("a processor", CPU_PARAMETERS.keys);

/// The keys of a host's `cpu` table.
pub(crate) const CPU_PARAMETERS: Parameters<CpuConfig> = parameters! {
    profiles: vec![("", crate::world_plan::GroupPlan::CPU)];
    CpuConfig {
        registration: Duration, "Time of a registration or refresh. Default 1ms.";
        release: Duration, "Time of a release. Default 1ms.";
        query: Duration, "Time of a query. Default 300us.";
        replication: Duration, "Time of a replication segment. Default 500us.";
        name_changes_max: Number(1, 1_000_000), "Name changes waiting. Default 25000 (Q154410).";
        queries_max: Number(1, 1_000_000), "Queries waiting. Default 25000.";
    }
    without {}
};

static DISK: Spec = spec("a disk", DISK_PARAMETERS.keys);

/// The keys of a host's `disk` table.
pub const DISK_PARAMETERS: Parameters<DiskParams> = parameters! {
    profiles: vec![("", DiskParams::default())];
    DiskParams {
        write: Duration, "Time of a write. Default 1ms.";
        read: Duration, "Time of a read. Default 200us.";
        per_page: Duration, "Time per 4096 bytes. Default 1ms.";
        sync: Duration, "Time of a flush. Default 10ms.";
        capacity: Size, "Its size. Default 2GB.";
    }
    without {}
};
