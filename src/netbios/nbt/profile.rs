//! What differs between versions of NetBT, as values: timers, tries, limits, switches.
//!
//! Every field can be set on its own; the functions give the documented defaults. Numbers without an
//! article are named as chosen in the field's comment.

use super::patience::NameDaemon;
use super::planted::NbtMistake;
use winstorm_base::SimDuration;

/// How a client finds back to its configured primary server after it has moved to another one.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ReturnRule {
    /// It stays until the server in use fails.
    Never,
    /// The primary counts as dead for this long; then it is in use again, unasked.
    After(SimDuration),
    /// The configured primary is asked every `interval`, `tries` times; then not before a refresh is
    /// due (Q247559).
    Probe {
        /// Time between two probes.
        interval: SimDuration,
        /// Probes before the client waits for its next refresh.
        tries: u8,
    },
    /// A refresh asks one server only: the configured primary, when silent every `interval` for `tries`
    /// times in all, then the next server as often, and so on until the time to live ends
    /// (Windows 2000 Resource Kit).
    Cycle {
        /// Time between two attempts.
        interval: SimDuration,
        /// Attempts at one server before the next one's turn.
        tries: u8,
    },
}

/// The behaviour of one version of NetBT.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NbtProfile {
    /// The version, as scenario files write it.
    pub label: &'static str,
    /// Mistakes that a scenario has planted.
    pub planted: Vec<NbtMistake>,
    /// Wait for an answer of a name server (NameSrvQueryTimeout).
    pub server_timeout: SimDuration,
    /// Requests sent to one server before it counts as silent (NameSrvQueryCount).
    pub server_tries: u8,
    /// Where requests differ from these two figures by who makes them.
    pub daemon: Option<NameDaemon>,
    /// An H-node claims its names on the subnet too, and holds them without a server (measured on nmbd 4.17).
    pub claims_on_subnet_too: bool,
    /// Wait after a broadcast (BcastQueryTimeout).
    pub broadcast_timeout: SimDuration,
    /// Broadcasts of one request (BcastNameQueryCount).
    pub broadcast_tries: u8,
    /// No wait follows every second broadcast: 0, 2, 2 and 4 s (measured on nmbd 4.17).
    pub broadcasts_in_pairs: bool,
    /// A broadcast request is heard on two sockets, and answered twice (measured on nmbd 4.17).
    pub answers_twice: bool,
    /// No server is told of, or asked for, the names of a local master browser (measured on nmbd 4.17).
    pub master_names_by_broadcast: bool,
    /// Whether shutting down releases names on the subnet too; nmbd tells its server only.
    pub broadcasts_at_shutdown: bool,
    /// Seconds of life that broadcast claims ask for, as captured.
    pub broadcast_ttl: u32,
    /// Seconds of life in its answers and its claims at a server, as captured. WINS grants its own renewal
    /// interval instead (Q176505).
    pub name_ttl: u32,
    /// Zeros behind a node status answer: XP leaves room for three more names (captured).
    pub status_padding: u8,
    /// Domain controllers that were found by broadcast get a datagram by broadcast alone (Q233517, until 4.0
    /// SP6).
    pub trusts_broadcast_answers: bool,
    /// A datagram to a group goes to the first member that answered (Q136458, TCP/IP-32 3.11b).
    pub sends_to_one_member: bool,
    /// Life of a cached answer (CacheTimeout; NT 4.0 adds 60 s, Q236901).
    pub cache_life: SimDuration,
    /// Names the cache holds at most; the one that would expire first makes room. Chosen: a client
    /// talks to fewer hosts than this within ten minutes.
    pub cache_capacity: u16,
    /// Refresh timeout until a server has granted one (InitialRefreshT.O.); a name that no server has
    /// accepted is tried again after an eighth of it (Q154409).
    pub initial_refresh: SimDuration,
    /// The refresh sweep: names due within it go together, and what failed is tried again after it
    /// (Q164308).
    pub sweep: SimDuration,
    /// Refresh after this long whatever the server has granted; `None` refreshes at half the time to live.
    /// Windows for Workgroups does so every 16 minutes (Q153713).
    pub refresh_every: Option<SimDuration>,
    /// A refresh comes after this long at the latest (measured on nmbd 4.17).
    pub refresh_max: Option<SimDuration>,
    /// While any name has failed, all of them are refreshed at each sweep (Q164308). The article names no
    /// service pack; SP3 is taken, as for its neighbour.
    pub failure_refreshes_all: bool,
    /// A normal refresh goes to the other server, which thereby becomes the one in use (Q164309, until
    /// 4.0 SP3).
    pub swaps_at_refresh: bool,
    /// The Server service, started again, does not register the computer's 20 name (Q139932, 3.51).
    pub forgets_server_name: bool,
    /// The smallest time to live accepted from a server (MS-NBTE 3.1.4.1).
    pub ttl_min: SimDuration,
    /// No server is asked for this long after all were silent (WinsDownTimeout).
    pub wins_down: SimDuration,
    /// The longest wait a WACK can ask for. Chosen: far above what servers ask, so that a bad packet
    /// cannot stop a name for ever.
    pub wack_max: SimDuration,
    /// Between the starts of two services at boot. Not established; chosen as 1 s.
    pub service_spacing: SimDuration,
    /// Whether three unanswered broadcast claims are followed by one overwrite demand. RFC 1001 15.2.1
    /// says so, and every captured Windows does it; the name is held one more wait later.
    pub overwrite_demand: bool,
    /// Whether a name held by broadcast only is claimed by broadcast again each time the servers are
    /// found silent again.
    pub repeats_broadcast_claim: bool,
    /// Whether a server's "no such name" sends the query on to the next server (Q137780, Q222840).
    pub asks_next_on_negative: bool,
    /// Wait after a server's "no such name" before the query goes on (Q219357, Q222840).
    pub negative_wait: SimDuration,
    /// Servers of the list that are used at all (Q870623).
    pub servers_max: u8,
    /// The way back to the configured primary.
    pub return_rule: ReturnRule,
    /// Whether all names are refreshed at the configured primary once a probe has found it, instead of
    /// each at its time. Not established; chosen.
    pub refreshes_all_on_return: bool,
    /// Whether names not refreshed within their time to live are claimed afresh (Windows 2000).
    pub reclaims_after_ttl: bool,
    /// Whether shutting down releases suffixes 00, 03 and 1C as well (Q140419).
    pub releases_all_at_shutdown: bool,
    /// How often `nbtstat -RR` is accepted, `None` where it does not exist (Q188598).
    pub release_refresh: Option<SimDuration>,
    /// Refresh with opcode 9 instead of 8 (RefreshOpCode).
    pub refresh_opcode_9: bool,
    /// Whether an address change sends releases for the old address before the names are claimed again
    /// (MS-NBTE 3.1.7).
    pub releases_on_address_change: bool,
    /// Ignore release and conflict demands that come from anyone but a configured server
    /// (NoNameReleaseOnDemand, Q269239).
    pub ignores_foreign_demands: bool,
    /// A client with one server that has been silent in a claim never asks it again (Q155501,
    /// "sometimes": the world draws, then sets this).
    pub single_server_stays_b: bool,
    /// Of a name's several addresses the first that answers a ping is used, instead of any of the nearest
    /// (Q161425, from 4.0 SP2).
    pub pings_addresses: bool,
    /// Whether one of several addresses is near is asked of the bits of the subnet's number instead of its
    /// mask (Q139985, Q141514): Windows 95, and NT until 3.51 SP4.
    pub ands_subnets: bool,
    /// Whether LMHOSTS is read (EnableLMHOSTS).
    pub uses_lmhosts: bool,
    /// Reading LMHOSTS ends after twice this (LmhostsTimeout).
    pub lmhosts_timeout: SimDuration,
    /// Lines with #PRE that are loaded (Q126263).
    pub preloads_max: u32,
    /// Lines with #DOM that count for one domain (Q130273).
    pub domain_lines_max: u8,
    /// All files of a #BEGIN_ALTERNATE block are read (Q247682).
    pub reads_all_alternates: bool,
    /// Lines with #MH make one answer (Q249866).
    pub joins_multihomed_lines: bool,
    /// At the start no file of a server can be included (Q120896).
    pub preloads_before_network: bool,
    /// Whether it answers for WINS to B-nodes (EnableProxy).
    pub proxy: bool,
    /// A proxy refuses names that WINS has (EnableProxyRegCheck).
    pub proxy_checks_claims: bool,
    /// The dialog turns a typed scope into capitals (Q163112).
    pub capitalizes_scope: bool,
    /// With servers of its own it ignores option 46 (Q142042).
    pub typed_servers_make_h: bool,
    /// An M-node swaps its servers for each unanswered name (Q151472).
    pub swaps_for_each_name: bool,
    /// Names with several addresses are not refreshed (Q150144).
    pub skips_multihomed_refresh: bool,
    /// Shutting down releases the first address only (Q184832).
    pub releases_first_adapter: bool,
    /// nbtstat -RR registers the first address only (Q304559).
    pub reregisters_first_adapter: bool,
}

impl NbtProfile {
    /// Windows NT 3.5.
    pub fn nt35() -> NbtProfile {
        NbtProfile {
            label: "nt35",
            domain_lines_max: 5,
            skips_multihomed_refresh: false,
            releases_first_adapter: false,
            asks_next_on_negative: false,
            return_rule: ReturnRule::Never,
            releases_all_at_shutdown: true,
            failure_refreshes_all: false,
            swaps_at_refresh: false,
            forgets_server_name: false,
            ..NbtProfile::nt351()
        }
    }

    /// Windows NT 3.51 before its service packs.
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
            ..NbtProfile::nt40(4)
        }
        .without_negative_wait()
    }

    /// Windows NT 4.0 with this service pack (0 for none).
    ///
    /// Service pack 3 brings the second server after a negative answer (Q222840), refreshes that stay with
    /// their server (Q164309) and, as chosen here, the release of all names at shutdown (Q140419 names no
    /// pack) and retries of failed names alone (Q164308); 4 brings `nbtstat -RR`; 5 drops the
    /// wait of 1500 ms after each negative answer (Q219357).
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
            planted: Vec::new(),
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
            wack_max: SimDuration::from_mins(5),
            service_spacing: SimDuration::from_secs(1),
            overwrite_demand: true,
            repeats_broadcast_claim: true,
            asks_next_on_negative: service_pack >= 3,
            negative_wait: if service_pack >= 5 {
                SimDuration::ZERO
            } else {
                SimDuration::from_millis(1500)
            },
            servers_max: 2,
            return_rule: ReturnRule::Probe { interval: SimDuration::from_mins(10), tries: 6 },
            refreshes_all_on_return: true,
            reclaims_after_ttl: false,
            releases_all_at_shutdown: service_pack >= 3,
            release_refresh: (service_pack >= 4).then_some(SimDuration::from_mins(2)),
            refresh_opcode_9: false,
            releases_on_address_change: true,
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
            typed_servers_make_h: false,
            swaps_for_each_name: false,
            skips_multihomed_refresh: false,
            releases_first_adapter: service_pack < 4,
            reregisters_first_adapter: service_pack >= 4,
        }
    }

    /// Windows 95.
    pub fn w95() -> NbtProfile {
        NbtProfile {
            label: "w95",
            typed_servers_make_h: true,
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

    /// Windows for Workgroups 3.11 with TCP/IP-32 3.11b.
    pub fn wfw() -> NbtProfile {
        NbtProfile {
            label: "wfw",
            preloads_max: 100,
            preloads_before_network: true,
            swaps_for_each_name: true,
            typed_servers_make_h: false,
            sends_to_one_member: true,
            refresh_every: Some(SimDuration::from_mins(16)),
            ..NbtProfile::w95()
        }
    }

    /// Windows 98.
    pub fn w98() -> NbtProfile {
        NbtProfile { label: "w98", servers_max: 12, ands_subnets: false, ..NbtProfile::w95() }
    }

    /// Windows XP: as Windows 2000.
    pub fn xp() -> NbtProfile {
        NbtProfile { label: "xp", status_padding: 54, ..NbtProfile::w2k() }
    }

    /// Samba 4.17 as measured: nmbd, and smbclient for the look-ups of programs (`docs/netbt.md`).
    pub fn samba() -> NbtProfile {
        let (dead_time, round) = (SimDuration::from_mins(10), SimDuration::from_mins(20));
        NbtProfile {
            label: "samba",
            server_timeout: SimDuration::from_secs(5),
            server_tries: 4,
            daemon: Some(NameDaemon {
                refresh_tries: 1,
                passed_on_tries: 2,
                lingers: SimDuration::from_secs(2),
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
            ..NbtProfile::w2k()
        }
    }

    /// Windows 2000.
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

    /// Windows Server 2003: as Windows 2000.
    pub fn w2k3() -> NbtProfile {
        NbtProfile { label: "w2k3", ..NbtProfile::w2k() }
    }

    /// The profile with this label: `nt35`, `nt351`, `nt40` (service pack 6), `nt40-spN`, `w95`, `w2k`,
    /// `w2k3`, `wfw`, `w98`, `xp`, `samba`.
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

    /// How long a name that no server has accepted waits for its next try: an eighth of the initial
    /// refresh timeout until some server has granted a time to live, the sweep afterwards.
    pub fn retry_wait(&self, granted: bool) -> SimDuration {
        if granted { self.sweep } else { self.initial_refresh / 8 }
    }

    fn without_negative_wait(self) -> NbtProfile {
        NbtProfile {
            negative_wait: SimDuration::ZERO,
            asks_next_on_negative: true,
            release_refresh: None,
            ..self
        }
    }
}
