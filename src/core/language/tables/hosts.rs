//! The keys of hosts, and of their clocks, processors and disks.

use super::services::ServiceKeys;
use crate::document::{Item, Table};
use crate::keys::{Spanned, Value};
use std::ops::RangeInclusive;
use winstorm_base::{DurationRange, SimDuration, SimTime};
use winstorm_derive::Keys;

/// The operating system versions that a host can emulate, starting with the default.
pub const PROFILES: &[&str] = &[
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
    "w2008r2",
    "w2012",
    "w2012r2",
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

/// The keys of a `[host.NAME]` entry, without those that plugins add.
#[derive(Keys)]
#[keys(table = "a host", services = HostService)]
pub struct HostKeys<'a> {
    /// The subnet to which the host is attached. In an array, the first subnet is the primary one,
    /// and the others are added as with `also_on`.
    #[key(required, kind = Refs("subnet"))]
    pub on: Spanned<'a, &'a [Item]>,
    /// The operating system version that the host simulates. Default: `nt40` (service pack 6).
    #[key(setting, kind = Keyword(PROFILES))]
    pub profile: Option<&'a str>,
    /// The host's IP address. For a template, either the first of consecutive addresses or an array
    /// of addresses and ranges. Default: the next free address.
    #[key(setting, kind = Either(&[Address, List(&Text)]))]
    pub address: Option<&'a Item>,
    /// The time at which the host is powered on, a range to draw it from, or `off`. Default:
    /// `00:00`, with a random `timer_phase`; with a `routine`, its first start.
    #[key(kind = Either(&[TimeRange, Keyword(&["off"])]))]
    pub boot: Spanned<'a, Option<RangeInclusive<SimTime>>>,
    /// The subnets of the host's additional adapters, or a table of subnets and addresses. A
    /// template's hosts get consecutive addresses. Default: no additional adapters.
    #[key(kind = Either(&[Named("subnet", &Address), Refs("subnet")]))]
    pub also_on: Option<&'a Item>,
    /// Custom services that run on the host, by name. Default: none.
    #[key(setting, kind = Named("service", &Table(ServiceKeys::SPEC)))]
    pub service: &'a Table,
    /// The host's initial registry contents, as names of `.reg` files or as multi-line strings in
    /// that format. Default: none.
    #[key(setting, kind = Either(&[Text, List(&Text)]))]
    pub registry: &'a [Item],
    /// For a template, the number of its hosts to create. Default: all hosts.
    #[key(range = 1..=1_000_000)]
    pub count: Spanned<'a, Option<usize>>,
    /// The host's NetBIOS computer name. Default: the host's name in uppercase.
    #[key(setting)]
    pub computer: Spanned<'a, Option<&'a str>>,
    /// The time from power-on to the host's first packet.
    #[key(default = "30s")]
    pub boot_takes: DurationRange,
    /// How long the periodic timers of a server or cluster node, such as WINS pulls and heartbeats,
    /// have already been running when it first starts. Default: `0s` if the scenario says when the
    /// host boots or if the host is a `samba-ad` WINS server, and otherwise random.
    pub timer_phase: Spanned<'a, Option<SimDuration>>,
    /// The offset and drift of the host's clock. Default: an exact clock.
    pub clock: Option<ClockKeys>,
    /// The processing times and queue limits of the host's server services. Default: see the keys
    /// of the table.
    pub cpu: Spanned<'a, Option<CpuKeys>>,
    /// The speed and capacity of the host's disk. Default: see the keys of the table.
    pub disk: Spanned<'a, Option<DiskKeys>>,
    /// The name of the switch to which all adapters of the host are connected, for the fault
    /// `switch_down` and the selector `switch NAME`. Default: none.
    pub switch: Option<&'a str>,
    /// The name of the host's power supply. The selector `power NAME` stands for all hosts that
    /// share it, as in `power_cut = "power rack-1"`. Default: none.
    pub power: Option<&'a str>,
    /// The name of the building or data center in which the host is. The selector `site NAME` stands
    /// for all hosts there, as in `power_cut = "site east"`. Default: the site under which a cluster's
    /// `sites` lists the host, or else that of its subnet.
    pub site: Option<&'a str>,
}

impl HostKeys<'_> {
    /// Returns the `count` of the entry `host` even if it is out of range, for code that runs
    /// before the checker.
    pub fn unchecked_count(host: &Table) -> Option<usize> {
        usize::from_item(host.get(Self::COUNT)?, &usize::KIND)
    }
}

/// The keys of a host's `clock` table. `offset` is in nanoseconds, and `drift` in parts per
/// billion.
#[derive(Keys)]
#[keys(table = "a clock")]
pub struct ClockKeys {
    /// How far the clock is ahead of the true time at the start.
    #[key(default = "0s")]
    pub offset: RangeInclusive<i64>,
    /// The rate at which the clock and the timers of the host's services gain time, such as
    /// `+50ppm`.
    #[key(kind = Drift, default = "0ppm")]
    pub drift: RangeInclusive<i64>,
}

/// The keys of a host's `cpu` table. The default queue limits are those of a WINS server.
#[derive(Keys)]
#[keys(table = "a processor")]
pub struct CpuKeys {
    /// The time to process a name registration. Default: `40ms` up to Windows 2000, whose
    /// Resource Kit gives 1,500 a minute; for later versions and Samba `1ms`, which is a guess.
    pub registration: Option<SimDuration>,
    /// The time to process a refresh that changes only a time stamp. Any other takes as long as a
    /// registration. Default: a twelfth of `registration`, which is a guess.
    pub refresh: Option<SimDuration>,
    /// The time to process a name release.
    #[key(default = "1ms")]
    pub release: SimDuration,
    /// The time to process a name query, or a DHCP message that is not a broadcast. Default:
    /// `13333us` for name queries up to Windows 2000, whose Resource Kit gives 4,500 a minute;
    /// otherwise `300us`, which is a guess.
    pub query: Option<SimDuration>,
    /// The time to store a replicated record, once the whole response has arrived.
    #[key(default = "500us")]
    pub replication: SimDuration,
    /// The maximum number of queued name changes (Q154410).
    #[key(range = 1..=1_000_000, default = 25_000)]
    pub name_changes_max: usize,
    /// The maximum number of queued name queries.
    #[key(range = 1..=1_000_000, default = 25_000)]
    pub queries_max: usize,
}

/// The keys of a host's `disk` table. `capacity` is in bytes.
#[derive(Keys)]
#[keys(table = "a disk")]
pub struct DiskKeys {
    /// The base latency of a write.
    #[key(default = "1ms")]
    pub write: SimDuration,
    /// The base latency of a read.
    #[key(default = "200us")]
    pub read: SimDuration,
    /// The additional time for each 4096 bytes transferred.
    #[key(default = "1ms")]
    pub per_page: SimDuration,
    /// The time to flush written data to the disk.
    #[key(default = "10ms")]
    pub sync: SimDuration,
    /// The storage capacity of the disk.
    #[key(kind = Size, default = "2GB")]
    pub capacity: u64,
}
