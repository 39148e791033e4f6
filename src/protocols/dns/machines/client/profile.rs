//! The differences between the resolvers of operating systems, as data. `docs/protocols/dns.md` compares
//! them.

use NameSource::*;
use RetrySchedule::{Rounds, Tries};
use Servers::{All, Nth};
use std::ops::{Range, RangeInclusive};
use winstorm_base::SimDuration;
use winstorm_language::Profile;
use winstorm_wire::Suffix;

/// A source in which a name can be looked up.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NameSource {
    /// The hosts file.
    HostsFile,
    /// Samba's `lmhosts` file. Windows reads LMHOSTS as a part of `Netbios` and `Wins` instead.
    Lmhosts,
    /// DNS, with each suffix in turn.
    Dns,
    /// The local link, by LLMNR.
    Llmnr,
    /// The local link, by mDNS.
    Mdns,
    /// All NetBIOS methods, in the order that the node type specifies.
    Netbios,
    /// NetBIOS, restricted to WINS servers and, on Windows, LMHOSTS.
    Wins,
    /// NetBIOS, restricted to broadcast.
    Broadcast,
    /// A placeholder for use in `ResolverProfile::smb_order`. It stands for all the sources in
    /// `ResolverProfile::order`, the lookup order of socket programs.
    Sockets,
}

/// The order in which a resolver tries name sources, as a list of stages. The stages run one after
/// another. The sources within a stage are queried concurrently, and the first answer wins.
pub type SourceOrder = Vec<Vec<NameSource>>;

/// The DNS servers to which one attempt is sent.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Servers {
    /// The server at this index in the host's list, or the last server if the list is shorter.
    Nth(usize),
    /// All servers at once.
    All,
}

/// The schedule on which a query is sent to DNS servers until one responds.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RetrySchedule {
    /// An explicit list of attempts, each given as the servers to ask and a timeout in
    /// milliseconds.
    Tries(&'static [(Servers, u64)]),
    /// Each server is tried in turn, and this is repeated for several rounds. The fields are the
    /// number of rounds and the timeout per attempt in milliseconds.
    Rounds(usize, u64),
}

impl RetrySchedule {
    /// Returns the next attempt, given that `sent` attempts have been made and that the host has
    /// `servers` DNS servers. The result is the range of server indexes to query and the timeout.
    /// Returns `None` if no attempt is left.
    pub(super) fn next(self, sent: usize, servers: usize) -> Option<(Range<usize>, SimDuration)> {
        let last = servers.checked_sub(1)?;
        let (target, wait) = match self {
            Tries(tries) => *tries.get(sent)?,
            Rounds(rounds, wait) => {
                (sent < rounds * servers).then_some((Nth(sent % servers), wait))?
            }
        };
        let indexes = match target {
            Nth(index) => index.min(last)..index.min(last) + 1,
            All => 0..servers,
        };
        Some((indexes, SimDuration::from_millis(wait)))
    }
}

/// The behaviour of one system's resolver.
#[derive(Clone, PartialEq, Eq, Debug, Profile)]
#[profile(feature = "simulator")]
pub struct ResolverProfile {
    /// Whether the host registers its addresses by dynamic update, as Windows 2000 and later do.
    #[key(setting)]
    pub register: bool,

    /// Whether the host sends and answers LLMNR queries, as Windows Vista and later do.
    #[key(setting)]
    pub llmnr: bool,

    /// Whether the host sends and answers mDNS queries, as Windows 10 and later do.
    #[key(setting)]
    pub mdns: bool,

    /// Whether NetBIOS is queried only after all other sources have failed ("learning mode").
    #[key(setting)]
    pub netbios_last: bool,

    /// Whether NetBIOS is queried for names that contain a dot.
    #[key(advanced)]
    pub netbios_for_dotted: bool,

    /// Whether domain controllers are looked up in DNS first.
    #[key(advanced)]
    pub locates_by_dns: bool,

    /// How long the resolver waits for DNS before it also queries the next source.
    ///
    /// If `None`, the resolver waits until DNS has finished.
    #[key(advanced)]
    pub head_start: Option<SimDuration>,

    /// How many times the resolver may retry after removing the first label of its DNS suffix
    /// (Q214467).
    ///
    /// The suffix always keeps at least two labels. This applies only if the host has no suffix
    /// search list.
    #[key(setting)]
    pub devolution: u8,

    /// Whether DNS is also queried for a single-label name without any suffix.
    ///
    /// This query comes last, and is sent even if the earlier queries timed out.
    #[key(advanced)]
    pub asks_bare_name: bool,

    /// The maximum time for which a positive response is cached (MaxCacheTtl).
    #[key(setting)]
    pub cache_life: SimDuration,

    /// The maximum time for which a negative response is cached (MaxNegativeCacheTtl).
    #[key(setting)]
    pub negative_cache_life: SimDuration,

    /// How long file sharing keeps an answer from DNS, WINS or a broadcast, whatever its TTL
    /// (Samba's `name cache timeout`). On a Samba host, `nbt.cache_life` also sets this.
    #[key(setting)]
    pub smb_cache_life: SimDuration,

    /// How long queries begin at an alternate DNS server after it has answered in place of the
    /// first one (ServerPriorityTimeLimit). KB 320760 gives the value for XP; the values for other
    /// Windows versions are assumed.
    #[key(setting)]
    pub server_priority_life: SimDuration,

    /// The number of times that an LLMNR or mDNS query is sent.
    #[key(advanced, range = 1..=10)]
    pub multicast_tries: u8,

    /// How long the resolver waits after each LLMNR or mDNS query.
    #[key(advanced, kind = Interval)]
    pub multicast_timeout: SimDuration,

    /// The lookup order for socket programs.
    #[key(skip = "nested arrays, which have their own keys")]
    pub order: SourceOrder,

    /// The lookup order for file and printer sharing.
    #[key(skip = "nested arrays, which have their own keys")]
    pub smb_order: SourceOrder,

    /// The NetBIOS suffix used in lookups for socket programs.
    #[key(skip = "set by the host's `profile` or its `library`")]
    pub sockets_suffix: Suffix,

    /// The schedule for querying DNS servers.
    #[key(skip = "set by the host's `profile` or its `library`")]
    pub retries: RetrySchedule,

    /// Whether each answer from the cache has its addresses in a random order.
    #[key(skip = "set by the host's `profile` or its `library`")]
    pub shuffles_cached: bool,

    /// The range of the random delay before the first LLMNR or mDNS query (RFC 4795 section 2.7).
    #[key(skip = "set by the host's `profile` or its `library`")]
    pub multicast_jitter: RangeInclusive<SimDuration>,
}

fn sequential(sources: &[NameSource]) -> SourceOrder {
    sources.iter().map(|&source| vec![source]).collect()
}

/// A source and its place in the lookup order.
#[derive(Clone, Debug)]
pub(super) struct StagedSource {
    /// A number that identifies the stage. The sources of one stage start together.
    pub stage: usize,
    pub source: NameSource,
}

impl ResolverProfile {
    /// Returns the profile of NT 4.0 with the given service pack (Q139270, Q198550, Q214467).
    /// Service pack 0 also stands for older systems.
    ///
    /// In this profile, file sharing resolves names only through NetBIOS, as it does on NT 4.0
    /// unless `EnableDns` is set.
    pub fn nt40(service_pack: u8) -> ResolverProfile {
        ResolverProfile {
            order: sequential(&[HostsFile, Dns, Netbios]),
            smb_order: sequential(&[Netbios]),
            sockets_suffix: Suffix::WORKSTATION,
            head_start: None,
            retries: match service_pack {
                4.. => Tries(&[(Nth(0), 1000), (All, 2000), (All, 4000), (All, 8000)]),
                _ => Rounds(9, 5000),
            },
            devolution: 2,
            asks_bare_name: false,
            cache_life: SimDuration::ZERO,
            negative_cache_life: SimDuration::ZERO,
            smb_cache_life: SimDuration::ZERO,
            server_priority_life: SimDuration::ZERO,
            llmnr: false,
            mdns: false,
            multicast_tries: 2,
            multicast_timeout: SimDuration::from_millis(100),
            multicast_jitter: SimDuration::ZERO..=SimDuration::ZERO,
            shuffles_cached: false,
            netbios_last: false,
            netbios_for_dotted: true,
            locates_by_dns: false,
            register: false,
        }
    }

    /// Returns the profile of Windows 2000 (KB172218, cc977482).
    ///
    /// In this profile, file sharing queries DNS and NetBIOS concurrently, because Windows 2000
    /// tries ports 445 and 139 at the same time (KB204279).
    pub fn w2k() -> ResolverProfile {
        ResolverProfile {
            smb_order: vec![vec![HostsFile], vec![Dns, Netbios]],
            retries: Tries(&[
                (Nth(0), 1000),
                (Nth(0), 2000),
                (All, 2000),
                (All, 4000),
                (All, 8000),
            ]),
            devolution: u8::MAX,
            cache_life: SimDuration::from_days(1),
            negative_cache_life: SimDuration::from_mins(5),
            // KB 320760 documents this for XP. It is assumed for 2000 and for later versions.
            server_priority_life: SimDuration::from_mins(15),
            locates_by_dns: true,
            register: true,
            ..ResolverProfile::nt40(6)
        }
    }

    /// Returns the profile of Windows XP and Server 2003 (KB2834226).
    pub fn xp() -> ResolverProfile {
        ResolverProfile {
            retries: Tries(&[
                (Nth(0), 1000),
                (Nth(1), 1000),
                (Nth(2), 2000),
                (All, 4000),
                (All, 2000),
            ]),
            negative_cache_life: SimDuration::from_mins(15),
            ..ResolverProfile::w2k()
        }
    }

    /// Returns the profile of Windows Vista, 7 and Server 2008. Packet captures show that these
    /// systems send two LLMNR queries before they try NetBIOS.
    pub fn vista() -> ResolverProfile {
        let order = sequential(&[HostsFile, Dns, Llmnr, Netbios]);
        let smb_order = sequential(&[Sockets]);
        ResolverProfile { order, smb_order, llmnr: true, ..ResolverProfile::xp() }
    }

    /// Returns the profile of Windows 8 and Server 2012, which query all sources concurrently
    /// ("smart multi-homed name resolution").
    pub fn w8() -> ResolverProfile {
        ResolverProfile {
            order: vec![vec![HostsFile], vec![Dns, Llmnr, Netbios]],
            ..ResolverProfile::vista()
        }
    }

    /// Returns the profile of the 2016 releases of Windows 10 and Windows Server. Packet captures
    /// show that these systems wait up to 7 seconds for DNS before they try the other sources.
    pub fn w2016() -> ResolverProfile {
        ResolverProfile {
            order: vec![vec![HostsFile], vec![Dns], vec![Netbios, Mdns, Llmnr]],
            head_start: Some(SimDuration::from_secs(7)),
            ..ResolverProfile::vista()
        }
    }

    /// Returns the profile of later Windows 10 builds, Windows 11 and their server editions.
    pub fn w10() -> ResolverProfile {
        ResolverProfile { mdns: true, netbios_for_dotted: false, ..ResolverProfile::w2016() }
    }

    /// Returns the profile of Samba 4.17 on glibc 2.36, as measured with `hosts: files dns wins`,
    /// winbind, and smbclient's default `name resolve order`.
    pub(crate) fn glibc() -> ResolverProfile {
        ResolverProfile {
            smb_order: sequential(&[Lmhosts, Wins, Sockets, Broadcast]),
            sockets_suffix: Suffix::SERVER,
            retries: Rounds(2, 5000),
            smb_cache_life: SimDuration::from_secs(660),
            devolution: 0,
            asks_bare_name: true,
            locates_by_dns: true,
            ..ResolverProfile::nt40(6)
        }
    }

    /// Returns the profile of Samba on musl 1.2.3, which has no nsswitch and queries all servers
    /// concurrently.
    pub fn musl() -> ResolverProfile {
        ResolverProfile {
            order: sequential(&[HostsFile, Dns]),
            retries: Tries(&[(All, 2500); 2]),
            asks_bare_name: false,
            ..ResolverProfile::glibc()
        }
    }

    /// Returns the profile of Samba with systemd-resolved 252 and Debian's `hosts:` line in
    /// `nsswitch.conf`. With that line, lookups by socket programs never reach WINS.
    ///
    /// For an unresponsive server, only the total timeout of 120 seconds was measured, not the
    /// individual retry intervals.
    pub fn resolved() -> ResolverProfile {
        ResolverProfile {
            order: vec![vec![HostsFile], vec![Dns, Llmnr]],
            retries: Tries(&[(All, 10_000); 12]),
            llmnr: true,
            multicast_tries: 3,
            multicast_timeout: SimDuration::from_secs(1),
            // Fitted to races against DNS. A neighbor won 0, 2, 10 and 12 of 12 when DNS took 0, 50,
            // 100 and 300 ms.
            multicast_jitter: SimDuration::from_millis(30)..=SimDuration::from_millis(120),
            cache_life: SimDuration::from_mins(120),
            negative_cache_life: SimDuration::from_mins(120),
            shuffles_cached: true,
            ..ResolverProfile::musl()
        }
    }

    /// Returns `true` if a resolver with this profile draws random numbers.
    pub fn needs_rng(&self) -> bool {
        self.shuffles_cached || !self.multicast_jitter.end().is_zero()
    }

    /// Returns the effective lookup order, without disabled sources: for file sharing if `is_smb`,
    /// or else for socket programs.
    pub fn stages(&self, is_smb: bool) -> SourceOrder {
        let sources = self.sources(is_smb);
        let stages = sources.chunk_by(|a, b| a.stage == b.stage);
        stages.map(|stage| stage.iter().map(|staged| staged.source).collect()).collect()
    }

    /// Returns the sources of [`ResolverProfile::stages`] in one list.
    pub(super) fn sources(&self, is_smb: bool) -> Vec<StagedSource> {
        let written = if is_smb { &self.smb_order } else { &self.order };
        let stages = written.iter().flat_map(|stage| match stage[..] {
            [Sockets] => &self.order[..],
            _ => std::slice::from_ref(stage),
        });
        let mut all = Vec::with_capacity(8);
        let mut last = None;
        for (number, stage) in stages.enumerate() {
            for &source in stage {
                match source {
                    Llmnr if !self.llmnr => {}
                    Mdns if !self.mdns => {}
                    Netbios if self.netbios_last => {
                        last = Some(StagedSource { stage: usize::MAX, source })
                    }
                    _ => all.push(StagedSource { stage: number, source }),
                }
            }
        }
        all.extend(last);
        all
    }
}
