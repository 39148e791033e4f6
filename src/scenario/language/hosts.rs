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
        required_key(
            "on",
            Refs("subnet"),
            "The subnet to which the host is attached. In an array, the first subnet is the \
             primary one, and the others are added as with `also_on`.",
        ),
        key(
            "profile",
            Keyword(PROFILES),
            "The operating system version that the host simulates. Default: `nt40` (service pack \
             6).",
        ),
        key(
            "address",
            Either(&[Address, List(&Text)]),
            "The host's IP address. For a template, either the first of consecutive addresses or \
             an array of addresses and ranges. Default: the next free address.",
        ),
        key(
            "boot",
            Either(&[TimeRange, Keyword(&["off"])]),
            "The time at which the host is powered on, a range to draw it from, or `off`. \
             Default: `00:00`, with a random `timer_phase`.",
        ),
        key(
            "also_on",
            Either(&[Named("subnet", &Address), Refs("subnet")]),
            "The subnets of the host's additional adapters, or a table of subnets and addresses. \
             A template's hosts get consecutive addresses. Default: no additional adapters.",
        ),
        key(
            "service",
            Named("service", &Table(&PROGRAM)),
            "Custom services that run on the host, by name. Default: none.",
        ),
        key(
            "registry",
            Either(&[Text, List(&Text)]),
            "The host's initial registry contents, as names of `.reg` files or as multi-line \
             strings in that format. Default: none.",
        ),
        key(
            "count",
            Number(1, 1_000_000),
            "For a template, the number of its hosts to create. Default: all hosts.",
        ),
        key(
            "computer",
            Text,
            "The host's NetBIOS computer name. Default: the host's name in uppercase.",
        ),
        key(
            "boot_takes",
            Range,
            "The time from power-on to the host's first packet. Default: `30s`.",
        ),
        key(
            "timer_phase",
            Duration,
            "How long the periodic timers of a server or cluster node, such as WINS pulls and \
             heartbeats, have already been running when it first starts. Default: `0s` if the \
             scenario says when the host boots or if the host is a `samba-ad` WINS server, and \
             otherwise random.",
        ),
        key(
            "clock",
            Table(&CLOCK),
            "The offset and drift of the host's clock. Default: an exact clock.",
        ),
        key(
            "cpu",
            Table(&CPU),
            "The processing times and queue limits of the host's server services. Default: see \
             the keys of the table.",
        ),
        key(
            "disk",
            Table(&DISK),
            "The speed and capacity of the host's disk. Default: see \
             the keys of the table.",
        ),
        key(
            "switch",
            Text,
            "The name of the switch to which all adapters of the host are connected, for the \
             fault `switch_down` and the selector `switch NAME`. Default: none.",
        ),
        key(
            "power",
            Text,
            "The name of the host's power supply. The selector `power NAME` stands for all hosts \
             that share it, as in `power_cut = \"power rack-1\"`. Default: none.",
        ),
    ],
)
.with_services(KeywordKind::HostService);

/// The keys of a service or program that the scenario itself defines.
static PROGRAM: Spec = spec(
    "a service",
    &[
        key(
            "automatic",
            Switch,
            "Whether the service starts when its host boots. Default: `false`.",
        ),
        key("starts_in", Range, "How long the service takes to start. Default: `1s`."),
        key("stops_in", Range, "How long the service takes to stop. Default: `1s`."),
        key(
            "start_fails",
            Odds,
            "The probability that an attempt to start the service fails. Default: `0%`.",
        ),
        key(
            "crashes_every",
            Interval,
            "The mean time that the service runs before it crashes. Default: it never crashes.",
        ),
        key(
            "needs",
            Either(&[Table(&NEED), List(&Table(&NEED))]),
            "Registry values without which the service fails to start. Default: none.",
        ),
        key(
            "writes",
            Either(&[Table(&WRITE), List(&Table(&WRITE))]),
            "Registry values or files that the service writes while it runs. Default: none.",
        ),
        key(
            "keeps_open",
            List(&Text),
            "Registry keys that the service keeps open while it runs. Default: none.",
        ),
        key(
            "leaks_handles",
            Switch,
            "Whether the keys in `keeps_open` stay open after the service stops (Q316772). \
             Default: `false`.",
        ),
    ],
);

static NEED: Spec = spec(
    "a required value",
    &[
        required_key(
            "key",
            Text,
            "The registry key, relative to HKEY_LOCAL_MACHINE or with a root such as `HKLM`.",
        ),
        key("value", Text, "The name of the registry value. Default: the key's default value."),
        data("data", "The data that the value must have. Default: any data."),
    ],
);

static WRITE: Spec = spec(
    "a written value",
    &[
        key("key", Text, "The registry key to write to. Default: the service writes to `file`."),
        key(
            "delayed",
            Switch,
            "Whether writes to the file wait in the node's cache before they reach the disk. \
             Default: `false`.",
        ),
        key(
            "file",
            Text,
            "The full path of a file on a cluster disk, to write instead of a registry key. \
             Default: the service writes to `key`.",
        ),
        key("value", Text, "The name of the registry value. Default: the key's default value."),
        data(
            "data",
            "The data that the service writes. Default: a number that increases by one with each \
             write.",
        ),
        required_key("every", Range, "The time from one write to the next."),
    ],
);

static CLOCK: Spec = spec(
    "a clock",
    &[
        key(
            "offset",
            SignedRange,
            "How far the clock is ahead of the true time at the start. Default: `0s`.",
        ),
        key(
            "drift",
            Drift,
            "The rate at which the clock and the timers of the host's services gain time, such as \
             `+50ppm`. Default: `0ppm`.",
        ),
    ],
);

static CPU: Spec = spec("a processor", CPU_PARAMETERS.keys);

/// The keys of a host's `cpu` table.
pub(crate) const CPU_PARAMETERS: Parameters<CpuConfig> = parameters! {
    profiles: vec![("", crate::world_plan::GroupPlan::CPU)];
    CpuConfig {
        registration: Duration, "The time to process a name registration or refresh.";
        release: Duration, "The time to process a name release.";
        query: Duration, "The time to process a name query.";
        replication: Duration, "The time to process a replication segment.";
        name_changes_max: Number(1, 1_000_000),
            "The maximum number of queued name changes (Q154410).";
        queries_max: Number(1, 1_000_000),
            "The maximum number of queued name queries.";
    }
    without {}
};

static DISK: Spec = spec("a disk", DISK_PARAMETERS.keys);

/// The keys of a host's `disk` table.
pub const DISK_PARAMETERS: Parameters<DiskParams> = parameters! {
    profiles: vec![("", DiskParams::default())];
    DiskParams {
        write: Duration, "The base latency of a write.";
        read: Duration, "The base latency of a read.";
        per_page: Duration, "The additional time for each 4096 bytes transferred.";
        sync: Duration, "The time to flush written data to the disk.";
        capacity: Size, "The storage capacity of the disk.";
    }
    without {}
};
