//! The differences between NetBT versions, expressed as timeouts, retry counts, limits and
//! switches.
//!
//! Every field can be set individually; the constructors supply the documented defaults. A value
//! that has no published source is marked as chosen in the field's comment.

use super::injected_bugs::NbtInjectedBug;
use super::retry::{NameDaemon, RetryTimer};
use winstorm_base::SimDuration;
use winstorm_language::Profile;
use winstorm_registry::services::netbt::{NetBtParameters, PARAMETERS};
use winstorm_registry::services::{Milliseconds, Plain};

/// The policy by which a client returns to its configured primary server after switching to another
/// one.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ReturnRule {
    /// The client stays with the server in use until that server fails.
    Never,
    /// The client avoids the primary server for the given time, and then returns to it without
    /// probing it first.
    After(SimDuration),
    /// The client probes the primary every `interval`, up to `tries` times. After that, it does not
    /// contact the primary again until a refresh is due (Q247559).
    Probe {
        /// Time between two probes.
        interval: SimDuration,
        /// The number of probes after which the client stops probing and waits for its next
        /// refresh.
        tries: u8,
    },
    /// The client cycles through its servers, sending each refresh attempt to only one of them
    /// (Windows 2000 Resource Kit).
    ///
    /// If the primary does not respond, it is tried `tries` times in total, once every `interval`.
    /// The next server is then tried in the same way, and so on until the name's time to live
    /// expires.
    Cycle {
        /// Time between two attempts.
        interval: SimDuration,
        /// Number of attempts at one server before moving to the next.
        tries: u8,
    },
}

/// The behaviour of one version of NetBT.
#[derive(Clone, PartialEq, Eq, Debug, Profile)]
#[profile(feature = "simulator")]
pub struct NbtProfile {
    /// The version's name in scenario files.
    #[key(skip = "set by the host's `profile`")]
    pub label: &'static str,

    /// How long the client waits for a response from a WINS server (NameSrvQueryTimeout).
    #[key(kind = Interval)]
    #[key(registry = (PARAMETERS, NetBtParameters::SERVER_TIMEOUT, decode_timeout))]
    pub server_timeout: SimDuration,

    /// The number of requests sent to a WINS server before it counts as unresponsive
    /// (NameSrvQueryCount).
    #[key(range = 1..=255)]
    #[key(registry = (PARAMETERS, NetBtParameters::SERVER_TRIES, decode_tries))]
    pub server_tries: u8,

    /// How long the client waits after each broadcast (BcastQueryTimeout).
    #[key(kind = Interval)]
    #[key(registry = (PARAMETERS, NetBtParameters::BROADCAST_TIMEOUT, decode_timeout))]
    pub broadcast_timeout: SimDuration,

    /// The number of times that a request is broadcast (BcastNameQueryCount).
    #[key(range = 1..=255)]
    #[key(registry = (PARAMETERS, NetBtParameters::BROADCAST_TRIES, decode_tries))]
    pub broadcast_tries: u8,

    /// Whether the host answers each broadcast request twice, as Samba's nmbd does.
    ///
    /// nmbd receives the request on two sockets (measured on 4.17).
    #[key(advanced)]
    pub answers_twice: bool,

    /// Whether datagrams to a 1C name that was resolved by broadcast are sent by broadcast only
    /// (Q233517).
    ///
    /// NT does this before 4.0 SP6.
    #[key(advanced)]
    pub trusts_broadcast_answers: bool,

    /// Whether a datagram to a group goes only to the first member that answered (Q136458).
    ///
    /// TCP/IP-32 3.11b does this.
    pub sends_to_one_member: bool,

    /// How long a resolved name stays in the name cache (CacheTimeout).
    ///
    /// NT 4.0 adds 60 s (Q236901).
    #[key(registry = (PARAMETERS, NetBtParameters::CACHE_TIMEOUT, Milliseconds))]
    pub cache_life: SimDuration,

    /// The maximum number of names in the name cache.
    ///
    /// When the cache is full, the entry that would expire first is evicted.
    ///
    /// The default has no published source. It was chosen to exceed the number of hosts that a
    /// client contacts within ten minutes.
    #[key(setting, advanced, range = 0..=65_535)]
    pub cache_capacity: u16,

    /// The refresh interval that applies until a WINS server has granted a TTL.
    ///
    /// If no server has accepted a name, its registration is retried after an eighth of this
    /// interval (Q154409).
    #[key(kind = Interval)]
    #[key(registry = (PARAMETERS, NetBtParameters::INITIAL_REFRESH, decode_timeout))]
    pub initial_refresh: SimDuration,

    /// The interval at which the client refreshes the names that are due and retries failed
    /// refreshes.
    ///
    /// A sweep includes the names that will be due within this interval. Source of the retries:
    /// Q164308.
    #[key(kind = Interval)]
    pub sweep: SimDuration,

    /// A fixed refresh interval that ignores the granted TTL (Q153713). If unset, names are
    /// refreshed at half the TTL.
    ///
    /// Windows for Workgroups refreshes every 16 minutes.
    #[key(kind = Interval)]
    pub refresh_every: Option<SimDuration>,

    /// Whether one failed registration makes the client refresh all its names in every sweep
    /// (Q164308).
    ///
    /// The article does not say which service pack fixed this bug. SP3 is assumed, because it fixed
    /// the bug in Q164309.
    #[key(advanced)]
    pub failure_refreshes_all: bool,

    /// Whether the client switches to its other WINS server at each refresh (Q164309).
    ///
    /// NT has this bug before 4.0 SP3.
    #[key(advanced)]
    pub swaps_at_refresh: bool,

    /// Whether a restarted Server service fails to register the computer's 20 name again (Q139932).
    ///
    /// NT 3.51 has this bug.
    #[key(advanced)]
    pub forgets_server_name: bool,

    /// The smallest TTL that the client accepts from a WINS server.
    ///
    /// Source: MS-NBTE 3.1.4.1.
    pub ttl_min: SimDuration,

    /// How long the client contacts no WINS server after all have failed to respond
    /// (WinsDownTimeout).
    #[key(registry = (PARAMETERS, NetBtParameters::WINS_DOWN, Milliseconds))]
    pub wins_down: SimDuration,

    /// The time between the starts of two consecutive services at boot.
    ///
    /// No source gives this value, so 1 s was chosen.
    #[key(advanced)]
    pub service_spacing: SimDuration,

    /// Whether a broadcast registration ends with a name overwrite demand.
    ///
    /// The demand follows three unanswered claims. The client then holds the name after one more
    /// broadcast timeout. RFC 1001 15.2.1 specifies the demand, and every Windows version seen in
    /// packet captures sends it.
    #[key(advanced)]
    pub overwrite_demand: bool,

    /// Whether a query goes to the next WINS server after a negative response (Q137780).
    ///
    /// See also Q222840.
    #[key(advanced)]
    pub asks_next_on_negative: bool,

    /// How long the client waits after a negative response before it continues the query (Q219357).
    ///
    /// See also Q222840.
    #[key(advanced)]
    pub negative_wait: SimDuration,

    /// The maximum number of listed WINS servers that the client uses (Q870623).
    #[key(advanced, range = 1..=12)]
    pub servers_max: u8,

    /// Whether names that were not refreshed within their TTL are registered again.
    ///
    /// Windows 2000 does this.
    #[key(advanced)]
    pub reclaims_after_ttl: bool,

    /// Whether shutting down also releases the 00, 03 and 1C names (Q140419).
    #[key(advanced)]
    pub releases_all_at_shutdown: bool,

    /// Whether refresh requests use opcode 9 instead of 8 (RefreshOpCode).
    #[key(registry = (PARAMETERS, NetBtParameters::REFRESH_OPCODE, is_opcode_9))]
    pub refresh_opcode_9: bool,

    /// Whether release and conflict demands are ignored unless they come from a configured WINS
    /// server (Q269239).
    #[key(registry = (PARAMETERS, NetBtParameters::NO_RELEASE_ON_DEMAND, Plain))]
    pub ignores_foreign_demands: bool,

    /// Whether a client with only one WINS server stops using it for good after an unanswered
    /// registration (Q155501).
    ///
    /// The article says that this happens "sometimes".
    pub single_server_stays_b: bool,

    /// Whether the client wrongly treats some addresses of other subnets as local (Q139985).
    ///
    /// The client uses the network address in place of the subnet mask (see also Q141514). Windows
    /// 95 has this bug, as does NT before 3.51 SP4.
    #[key(advanced)]
    pub ands_subnets: bool,

    /// Whether the client reads its LMHOSTS file (EnableLMHOSTS).
    #[key(registry = (PARAMETERS, NetBtParameters::ENABLE_LMHOSTS, Plain))]
    pub uses_lmhosts: bool,

    /// The client stops reading LMHOSTS after twice this time (LmhostsTimeout).
    #[key(kind = Interval)]
    #[key(registry = (PARAMETERS, NetBtParameters::LMHOSTS_TIMEOUT, decode_timeout))]
    pub lmhosts_timeout: SimDuration,

    /// The maximum number of #PRE lines that are loaded (Q126263).
    #[key(setting, advanced, range = 0..=100_000)]
    pub preloads_max: u32,

    /// The maximum number of #DOM lines that are used for one domain (Q130273).
    #[key(advanced, range = 1..=25)]
    pub domain_lines_max: u8,

    /// Whether all files of a #BEGIN_ALTERNATE block are read (Q247682).
    #[key(advanced)]
    pub reads_all_alternates: bool,

    /// Whether the #MH lines of a name are combined into one answer (Q249866).
    #[key(advanced)]
    pub joins_multihomed_lines: bool,

    /// Whether preloading happens before the network is up, so that no remote file can be included
    /// (Q120896).
    #[key(advanced)]
    pub preloads_before_network: bool,

    /// Whether the host acts as a WINS proxy for B-nodes (EnableProxy).
    #[key(registry = (PARAMETERS, NetBtParameters::ENABLE_PROXY, Plain))]
    pub proxy: bool,

    /// Whether a proxy rejects broadcast registrations of names that are registered in WINS
    /// (EnableProxyRegCheck).
    #[key(registry = (PARAMETERS, NetBtParameters::PROXY_CHECKS, Plain))]
    pub proxy_checks_claims: bool,

    /// Whether the configuration dialog converts a manually entered scope to uppercase (Q163112).
    pub capitalizes_scope: bool,

    /// Whether the client applies the NetBIOS options of its DHCP lease: WINS servers, node type,
    /// scope and the option that disables NetBIOS. Samba does so only if a script of the DHCP
    /// client rewrites its configuration.
    #[key(setting)]
    pub follows_dhcp: bool,

    /// Whether a client with manually configured WINS servers ignores the node type in DHCP option
    /// 46 (Q142042).
    #[key(advanced)]
    pub static_servers_make_h: bool,

    /// Whether an M-node switches WINS servers each time a request for one of its names goes
    /// unanswered (Q151472).
    #[key(advanced)]
    pub swaps_for_each_name: bool,

    /// Whether names with several addresses are never refreshed (Q150144).
    #[key(advanced)]
    pub skips_multihomed_refresh: bool,

    /// Whether a multihomed host releases only its first address when it shuts down (Q184832).
    #[key(advanced)]
    pub releases_first_adapter: bool,

    /// Whether `nbtstat -RR` registers only the first address (Q304559).
    pub reregisters_first_adapter: bool,

    /// Bugs to inject that no real version had, to test that `invariants_hold` detects them.
    pub injected_bugs: Vec<NbtInjectedBug>,

    /// Separate retry settings for the name daemon and for user programs, as in Samba. Where these
    /// settings apply, they override `server_timeout` and `server_tries`.
    #[key(skip = "a detail of the packets that distinguishes operating systems")]
    pub daemon: Option<NameDaemon>,

    /// Whether an H-node claims its names by broadcast as well as at its name server. Such a node
    /// holds its names even if no server responds (measured on nmbd 4.17).
    #[key(skip = "a detail of the packets that distinguishes operating systems")]
    pub claims_on_subnet_too: bool,

    /// Whether the client skips the wait after every second broadcast. The broadcasts are then sent
    /// at 0, 2, 2 and 4 s (measured on nmbd 4.17).
    #[key(skip = "a detail of the packets that distinguishes operating systems")]
    pub broadcasts_in_pairs: bool,

    /// Whether local master browser names are registered and resolved by broadcast only (measured
    /// on nmbd 4.17).
    #[key(skip = "a detail of the packets that distinguishes operating systems")]
    pub master_names_by_broadcast: bool,

    /// Whether shutting down also releases names by broadcast. nmbd notifies only its server.
    #[key(skip = "a detail of the packets that distinguishes operating systems")]
    pub broadcasts_at_shutdown: bool,

    /// The time to live requested in broadcast name claims, in seconds. The value comes from packet
    /// captures.
    #[key(skip = "a detail of the packets that distinguishes operating systems")]
    pub broadcast_ttl: u32,

    /// The time to live that the client puts in its query responses and requests when registering
    /// with a server, in seconds. The value comes from packet captures. WINS ignores the requested
    /// value and grants its own renewal interval (Q176505).
    #[key(skip = "a detail of the packets that distinguishes operating systems")]
    pub name_ttl: u32,

    /// The number of zero bytes appended to a node status response. In packet captures of Windows
    /// XP, the padding is as long as three name entries.
    #[key(skip = "a detail of the packets that distinguishes operating systems")]
    pub status_padding: u8,

    /// Upper bound on the refresh interval, or `None` for no bound (measured on nmbd 4.17).
    #[key(skip = "a detail of the packets that distinguishes operating systems")]
    pub refresh_max: Option<SimDuration>,

    /// The rule that decides when the client switches back to its primary name server after using
    /// another server.
    #[key(skip = "fixed by the Windows version; no scenario has needed another value")]
    pub return_rule: ReturnRule,

    /// Minimum time between two uses of `nbtstat -RR`, or `None` if the version lacks that option
    /// (Q188598).
    #[key(skip = "fixed by the Windows version; no scenario has needed another value")]
    pub release_refresh: Option<SimDuration>,

    /// Whether the client pings the addresses of a multihomed name and uses the first that answers
    /// (Q161425, from 4.0 SP2). If `false`, the client picks one of the nearest addresses at
    /// random.
    #[key(skip = "fixed by the Windows version; no scenario has needed another value")]
    pub pings_addresses: bool,
}

impl NbtProfile {
    /// Returns the profile of Windows NT 3.5. Like Windows 95, it lacks most bugs of NT 3.51.
    pub fn nt35() -> NbtProfile {
        NbtProfile {
            label: "nt35",
            domain_lines_max: 5,
            asks_next_on_negative: false,
            static_servers_make_h: false,
            ..NbtProfile::w95()
        }
    }

    /// Returns the profile of Windows NT 3.51 without service packs.
    pub fn nt351() -> NbtProfile {
        NbtProfile {
            label: "nt351",
            reads_all_alternates: false,
            capitalizes_scope: false,
            skips_multihomed_refresh: true,
            releases_first_adapter: true,
            reregisters_first_adapter: false,
            cache_life: SimDuration::from_secs(600),
            releases_all_at_shutdown: false,
            failure_refreshes_all: true,
            swaps_at_refresh: true,
            forgets_server_name: true,
            pings_addresses: false,
            ands_subnets: true,
            negative_wait: SimDuration::ZERO,
            release_refresh: None,
            ..NbtProfile::nt40(4)
        }
    }

    /// Returns the profile of Windows NT 4.0 with the given service pack (0 for none).
    ///
    /// From SP3, the client queries the second server after a negative response (Q222840), and no
    /// longer switches servers at each refresh (Q164309). Two further changes are assumed to date
    /// from SP3, because their articles name no service pack: all names are released at shutdown
    /// (Q140419), and only failed names are retried (Q164308).
    ///
    /// SP4 adds `nbtstat -RR`. SP5 removes the 1500 ms wait after each negative response (Q219357).
    pub fn nt40(service_pack: u8) -> NbtProfile {
        NbtProfile {
            label: "nt40",
            server_timeout: SimDuration::from_millis(1500),
            server_tries: 3,
            daemon: None,
            claims_on_subnet_too: false,
            broadcast_timeout: SimDuration::from_millis(750),
            broadcast_tries: 3,
            broadcasts_in_pairs: false,
            answers_twice: false,
            injected_bugs: Vec::new(),
            master_names_by_broadcast: false,
            broadcasts_at_shutdown: true,
            broadcast_ttl: 300_000,
            name_ttl: 300_000,
            status_padding: 0,
            trusts_broadcast_answers: service_pack < 6,
            sends_to_one_member: false,
            cache_life: SimDuration::from_secs(660),
            cache_capacity: 256,
            initial_refresh: SimDuration::from_secs(960),
            sweep: SimDuration::from_mins(10),
            refresh_every: None,
            refresh_max: None,
            failure_refreshes_all: service_pack < 3,
            swaps_at_refresh: service_pack < 3,
            forgets_server_name: false,
            ttl_min: SimDuration::from_mins(5),
            wins_down: SimDuration::from_secs(15),
            service_spacing: SimDuration::from_secs(1),
            overwrite_demand: true,
            asks_next_on_negative: service_pack >= 3,
            negative_wait: SimDuration::from_millis(if service_pack >= 5 { 0 } else { 1500 }),
            servers_max: 2,
            return_rule: ReturnRule::Probe { interval: SimDuration::from_mins(10), tries: 6 },
            reclaims_after_ttl: false,
            releases_all_at_shutdown: service_pack >= 3,
            release_refresh: (service_pack >= 4).then_some(SimDuration::from_mins(2)),
            refresh_opcode_9: false,
            ignores_foreign_demands: false,
            single_server_stays_b: false,
            pings_addresses: service_pack >= 2,
            ands_subnets: false,
            uses_lmhosts: true,
            lmhosts_timeout: SimDuration::from_secs(6),
            preloads_max: u32::MAX,
            domain_lines_max: 25,
            reads_all_alternates: true,
            joins_multihomed_lines: false,
            preloads_before_network: false,
            proxy: false,
            proxy_checks_claims: false,
            capitalizes_scope: true,
            static_servers_make_h: false,
            follows_dhcp: true,
            swaps_for_each_name: false,
            skips_multihomed_refresh: false,
            releases_first_adapter: service_pack < 4,
            reregisters_first_adapter: service_pack >= 4,
        }
    }

    /// Returns the profile of Windows 95.
    pub fn w95() -> NbtProfile {
        NbtProfile {
            label: "w95",
            static_servers_make_h: true,
            skips_multihomed_refresh: false,
            releases_first_adapter: false,
            return_rule: ReturnRule::Never,
            releases_all_at_shutdown: true,
            failure_refreshes_all: false,
            swaps_at_refresh: false,
            forgets_server_name: false,
            ..NbtProfile::nt351()
        }
    }

    /// Returns the profile of Windows for Workgroups 3.11 with TCP/IP-32 3.11b.
    pub fn wfw() -> NbtProfile {
        NbtProfile {
            label: "wfw",
            preloads_max: 100,
            preloads_before_network: true,
            swaps_for_each_name: true,
            static_servers_make_h: false,
            sends_to_one_member: true,
            refresh_every: Some(SimDuration::from_mins(16)),
            ..NbtProfile::w95()
        }
    }

    /// Returns the profile of Windows 98.
    pub fn w98() -> NbtProfile {
        NbtProfile { label: "w98", servers_max: 12, ands_subnets: false, ..NbtProfile::w95() }
    }

    /// Returns the profile of Windows XP, which differs from Windows 2000 only in its node status
    /// padding.
    pub fn xp() -> NbtProfile {
        NbtProfile { label: "xp", status_padding: 54, ..NbtProfile::w2k() }
    }

    /// Returns the profile of Samba 4.17, as measured on nmbd and, for lookups by programs, on
    /// smbclient (`docs/reference/appendix.md`).
    pub fn samba() -> NbtProfile {
        let dead_time = SimDuration::from_mins(10);
        let round = SimDuration::from_mins(20);
        NbtProfile {
            label: "samba",
            cache_life: SimDuration::from_secs(660),
            server_timeout: SimDuration::from_secs(5),
            server_tries: 4,
            daemon: Some(NameDaemon {
                refresh_tries: 1,
                fallback_tries: 2,
                final_extra_wait: SimDuration::from_secs(2),
                program_tries: 2,
                program_broadcast: SimDuration::from_millis(250),
                program_timeout: SimDuration::from_secs(1),
            }),
            claims_on_subnet_too: true,
            asks_next_on_negative: false,
            return_rule: ReturnRule::After(dead_time),
            wins_down: dead_time,
            refresh_max: Some(round),
            sweep: round,
            initial_refresh: round * 8,
            reclaims_after_ttl: false,
            broadcast_timeout: SimDuration::from_secs(2),
            broadcast_tries: 4,
            broadcasts_in_pairs: true,
            answers_twice: true,
            master_names_by_broadcast: true,
            broadcasts_at_shutdown: false,
            broadcast_ttl: 0,
            name_ttl: 259_200,
            overwrite_demand: false,
            service_spacing: SimDuration::ZERO,
            release_refresh: None,
            follows_dhcp: false,
            ..NbtProfile::w2k()
        }
    }

    /// Returns the profile of Windows 2000.
    pub fn w2k() -> NbtProfile {
        NbtProfile {
            label: "w2k",
            reads_all_alternates: false,
            joins_multihomed_lines: true,
            capitalizes_scope: false,
            reregisters_first_adapter: false,
            cache_life: SimDuration::from_secs(600),
            servers_max: 12,
            return_rule: ReturnRule::Cycle { interval: SimDuration::from_mins(10), tries: 6 },
            reclaims_after_ttl: true,
            ..NbtProfile::nt40(6)
        }
    }

    /// Returns the profile of Windows Server 2003, which behaves like Windows 2000.
    pub fn w2k3() -> NbtProfile {
        NbtProfile { label: "w2k3", ..NbtProfile::w2k() }
    }

    /// Returns the profile with the given label, or `None` if the label is unknown.
    ///
    /// The labels are `nt35`, `nt351`, `nt40` (service pack 6), `nt40-spN`, `w95`, `w2k`, `w2k3`,
    /// `wfw`, `w98`, `xp` and `samba`.
    pub fn named(label: &str) -> Option<NbtProfile> {
        Some(match label {
            "nt35" => NbtProfile::nt35(),
            "nt351" => NbtProfile::nt351(),
            "nt40" => NbtProfile::nt40(6),
            "w95" => NbtProfile::w95(),
            "wfw" => NbtProfile::wfw(),
            "w98" => NbtProfile::w98(),
            "xp" => NbtProfile::xp(),
            "samba" => NbtProfile::samba(),
            "w2k" => NbtProfile::w2k(),
            "w2k3" => NbtProfile::w2k3(),
            _ => match label.strip_prefix("nt40-sp")?.parse() {
                Ok(pack @ 0..=6) => NbtProfile::nt40(pack),
                _ => return None,
            },
        })
    }

    /// Returns how long to wait before trying again to register a name that no server has accepted.
    ///
    /// The delay is `sweep` if `granted` is `true`, meaning that a server has granted this client a
    /// time to live since startup. Otherwise, the delay is an eighth of `initial_refresh`.
    pub(crate) fn retry_wait(&self, granted: bool) -> SimDuration {
        RetryTimer::of_registration(granted).length(self)
    }
}

/// Reads a number of attempts from the registry.
fn decode_tries(number: u32) -> Result<u8, String> {
    match u8::try_from(number) {
        Ok(tries @ 1..) => Ok(tries),
        _ => Err("the value must be from 1 to 255".into()),
    }
}

/// Reads a duration that cannot be zero from the registry.
fn decode_timeout(milliseconds: u32) -> Result<SimDuration, String> {
    if milliseconds == 0 {
        return Err("the value must be greater than 0".into());
    }
    Ok(SimDuration::from_millis(milliseconds.into()))
}

/// Reads the registry value RefreshOpCode.
fn is_opcode_9(opcode: u32) -> Result<bool, String> {
    match opcode {
        8 => Ok(false),
        9 => Ok(true),
        _ => Err("the value must be 8 or 9".into()),
    }
}
