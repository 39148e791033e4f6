//! The differences between WINS versions, expressed as timers, limits, switches and documented
//! bugs.
//!
//! A profile starts with the defaults of a version and service pack, and every field can then be
//! set individually. Where sources disagree, the field's comment states which value was chosen.

use super::events::WinsEvent;
use super::injected_bugs::WinsInjectedBug;
use std::net::Ipv4Addr;
use thiserror::Error;
use winstorm_base::{SimDuration, profile};

/// A release of the WINS server.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum WinsVersion {
    /// Windows NT Server 3.5.
    Nt35,
    /// Windows NT Server 3.51.
    Nt351,
    /// Windows NT Server 4.0.
    Nt40,
    /// Windows 2000 Server.
    W2k,
    /// Windows Server 2003.
    W2k3,
    /// The server of a Samba Active Directory domain controller (measured on Samba 4.17). Samba's
    /// servers sort after Server 2003 and share its behavior wherever no difference is known.
    SambaAd,
    /// Samba's nmbd (measured on Samba 4.17), which does not replicate.
    Nmbd,
}

impl WinsVersion {
    /// Returns `true` for either of Samba's servers.
    pub const fn is_samba(self) -> bool {
        matches!(self, WinsVersion::SambaAd | WinsVersion::Nmbd)
    }
}

/// The policy for when a positive response may be sent.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum CommitMode {
    /// Respond immediately and commit later. A power cut may lose the most recently acknowledged
    /// changes.
    Lazy,
    /// Respond only once the change is durable.
    Strict,
}

/// Multicast discovery of partners (Q135922).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct MulticastSettings {
    /// `McastIntvl`: time between announcements.
    pub interval: SimDuration,
    /// `McastTtl`: the IP time to live of announcements, from 1 to 34.
    pub ttl: u8,
}

/// The backup settings (Q160471, Q167806). A profile without them has no backup path.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct BackupSettings {
    /// The time from the end of one backup to the next. Zero disables periodic backups.
    pub every: SimDuration,
    /// `DoBackupOnTerm`: also make a backup when the service stops.
    pub at_stop: bool,
}

impl Default for BackupSettings {
    fn default() -> BackupSettings {
        BackupSettings { every: hours(24), at_stop: false }
    }
}

/// A special group mask (`SPEC_GRP_MASKS`, Q123171) of 16 bytes, written as 32 hexadecimal digits.
///
/// The comparison that Windows uses is not public. Here a name matches if it agrees with every
/// non-zero byte of the mask.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct GroupMask(pub [u8; 16]);

impl GroupMask {
    /// Parses exactly 32 hexadecimal digits. Returns `None` for any other text.
    pub fn parse(text: &str) -> Option<GroupMask> {
        let valid = text.len() == 32 && text.bytes().all(|digit| digit.is_ascii_hexdigit());
        let mask = u128::from_str_radix(text, 16).ok().filter(|_| valid)?;
        Some(GroupMask(mask.to_be_bytes()))
    }

    /// Returns `true` if the 16-byte `name` matches this mask, so that WINS treats the name as a
    /// special group. A zero byte in the mask matches any byte.
    pub fn matches(&self, name: &[u8; 16]) -> bool {
        self.0.iter().zip(name).all(|(&mask, &byte)| mask == 0 || mask == byte)
    }
}

profile! {
    /// Every timer, limit and switch of a WINS server.
    struct WinsProfile;

    /// Creates the default profile of a release and service pack.
    fn new(version: WinsVersion, service_pack: u8) {
        use WinsVersion::*;
        let from = |first: WinsVersion, pack: u8| (version, service_pack) >= (first, pack);
        let (samba, samba_ad, nmbd) = (version.is_samba(), version == SambaAd, version == Nmbd);
    }

    /// The release that this profile describes.
    version: WinsVersion = version;
    /// The service pack of the release.
    service_pack: u8 = service_pack;

    /// `RefreshInterval`: a record that is not refreshed for this long is released. This is also
    /// the TTL of positive registration responses. The default for version 3.5 is 96 hours
    /// (Q132740), although the printed documentation says 5 hours.
    renewal_interval: SimDuration = hours(if from(Nt40, 0) { 144 } else { 96 });
    /// `TombStoneInterval`: how long a record stays released before it becomes a tombstone. From
    /// W2K on, the default is the renewal interval or 4 days, whichever is shorter (MS-WINSRA
    /// `<9>`).
    extinction_interval: SimDuration = hours(if version == Nt40 || samba_ad { 144 } else { 96 });
    /// `TombStoneTimeOut`: time from tombstone to deletion.
    extinction_timeout: SimDuration =
        hours(if samba_ad { 24 } else if from(Nt40, 0) { 144 } else { 96 });
    /// `min wins ttl`: the shortest lifetime of a registration. If this is set, a registration
    /// lives for the TTL that the client requests, within limits. Otherwise it lives for the
    /// longest lifetime.
    ttl_min: Option<SimDuration> = samba.then_some(hours(6));
    /// `max wins ttl`: the longest lifetime of a registration; `None` is the renewal interval.
    ttl_max: Option<SimDuration> = None;
    /// Whether a positive registration response repeats the TTL of the request, even if the
    /// registration has another lifetime.
    echoes_ttl: bool = samba_ad;
    /// Whether an owned record counts as released from the moment it expires, instead of from the
    /// next scavenging pass.
    expires_on_time: bool = samba;
    /// `VerifyInterval`: an active replica that has not been updated for this long is verified with
    /// its owner.
    verification_interval: SimDuration = hours(576);
    /// Time between scavenging passes; `None` is half the renewal interval (Q138272).
    scavenge_every: Option<SimDuration> = None;
    /// Number of records that one scavenging step handles before yielding to other work.
    scavenge_chunk: u32 = 500;
    /// The pause between two steps of a scavenging pass.
    scavenge_pause: SimDuration = SimDuration::from_millis(50);
    /// How long the server must have been running before it deletes tombstones owned by other
    /// servers. The default is 3 days in Windows 2000 and later (RAIW 3.1.4.3).
    replica_tombstones_wait: SimDuration = SimDuration::from_days(if from(W2k, 0) { 3 } else { 0 });
    /// Whether the server also delays deleting its own tombstones until its uptime reaches
    /// `replica_tombstones_wait`. Samba does this, but Windows is not documented to.
    own_tombstones_wait: bool = samba_ad;
    /// Whether a tombstone pulled from a partner is kept for the verification interval instead of
    /// the extinction timeout (Q162766). The article does not say which service pack fixed this
    /// bug, so SP3 is assumed. Samba was seen to keep such a tombstone for at least 8 days.
    tombstone_replicas_stay_long: bool = !from(Nt40, 3) || samba_ad;
    /// Whether a scavenging pass starts at the version where the previous pass ended, so that the
    /// server's older records are never scavenged. This imitates a 3.51 bug in which passes
    /// randomly started at the wrong version (Q149318). Off by default in every version.
    scavenger_starts_wrong: bool = false;
    /// Whether scavenging wrongly deletes the static replicas that exceed the count in
    /// [`statics_dropped_above`](Self::statics_dropped_above) (Q164631, 4.0 until SP3).
    scavenge_drops_statics: bool = version == Nt40 && service_pack < 3;
    /// Number of static replicas that scavenging keeps when the `scavenge_drops_statics` bug is
    /// enabled. Q164631 gives about 5,000.
    statics_dropped_above: u32 = 5000;

    /// `ChlMaxNoOfRetries`: number of queries sent to each stored address in a challenge.
    challenge_tries: u8 = if nmbd { 4 } else { 3 };
    /// `InitChlRetryInterval`: wait after the first query of a challenge.
    challenge_interval: SimDuration =
        SimDuration::from_millis(if nmbd { 5000 } else if samba_ad { 1000 } else { 500 });
    /// Whether the wait for a response doubles each time a challenge query is repeated. The hotfix
    /// in Q173519 introduced this behaviour, and NT 4.0 SP4 includes it.
    challenge_doubles: bool = from(Nt40, 4) && !samba;
    /// Whether a record becomes multihomed when its challenged holder responds with a list that
    /// includes the address being registered. The record then has both the stored and the new
    /// address, as observed on W2K3. If `false`, the record is unchanged.
    challenge_joins: bool = true;
    /// Whether a multihomed registration is refused if the challenged holder does not defend the
    /// name. A host that returns with a new address then cannot register until its record expires.
    multihomed_needs_holder: bool = nmbd;
    /// Maximum number of challenges in progress. A request that needs another one is dropped, and
    /// the client retries. Values above 65,280 act as 65,280, because transaction IDs have 16 bits.
    challenges_max: usize = 1024;
    /// The base TTL, in seconds, of a WACK, the response that tells a registering client to wait
    /// during a challenge.
    wack_ttl: u32 = if nmbd { 60 } else { 5 };
    /// Seconds added to the TTL of a WACK for each stored address. The values that Windows uses are
    /// not established.
    wack_ttl_per_address: u32 = if nmbd { 0 } else { 4 };

    /// The TTL in positive query responses, in seconds. The value that Windows uses is not
    /// established.
    query_ttl: u32 = 0;
    /// `Prepend1BTo1CQueries`: the answer to a `<1C>` query starts with the holder of the `<1B>`
    /// name.
    prepend_1b: bool = true;
    /// `Randomize1cList`: rotates a `<1C>` list by a random amount for each query (Q231305).
    randomize_1c: bool = false;
    /// Maximum number of addresses in a group or multihomed record.
    members_max: usize = super::MEMBERS_MAX;
    /// Whether a special group is answered in its stored order, in which a new member comes first
    /// and a refreshed member last. A merged list is ordered by owner, so partners agree on it.
    newest_member_first: bool = samba_ad;
    /// Whether a registration by one member of a special group renews all members, so that a dead
    /// member stays listed.
    members_expire_together: bool = nmbd;
    /// `dns proxy`: whether the real server looks up unknown computer names in DNS. This server
    /// never does, so a scenario warns about the difference.
    dns_proxy: bool = samba;

    /// `MigrateOn`: static unique and multihomed records can be replaced like dynamic ones. Off by
    /// default.
    migrate_on: bool = false;
    /// Whether `migrate_on` also applies to static `<1C>` records (4.0 SP4, Q171794).
    migrate_on_1c: bool = from(Nt40, 4);
    /// Whether a group registration turns a static unique record into a group with both addresses
    /// (Q161432, until 4.0 SP3).
    group_overruns_static: bool = !from(Nt40, 3);

    /// Whether a group registration overwrites the address of a static unique record, which stays
    /// static (Q166502).
    group_overwrites_static: bool = false;
    /// Whether deleting a single address from a static multihomed record is refused (from 3.51 SP4,
    /// Q150731).
    static_members_stay: bool = from(Nt351, 4);
    /// `SPEC_GRP_MASKS`: masks for the group names that the administrator has declared special
    /// groups.
    special_group_masks: Vec<GroupMask> = Vec::new();

    /// `BurstHandling`: whether registrations are answered immediately, with a short TTL, once the
    /// queue length reaches `burst_queue_size`.
    burst_handling: bool = from(Nt40, 4) && !samba;
    /// `BurstQueSize`: the queue length at which early responses begin, from 50 to 5000.
    burst_queue_size: u32 = 500;
    /// The registration queue length beyond which requests are dropped (Q184693).
    registration_queue_max: u32 = 25_000;
    /// Whether the server responds to a full registration queue with ordinary positive responses,
    /// without storing the names. Versions before 4.0 SP4 do this (Q154410). Later versions instead
    /// grant short TTLs that increase in steps.
    burst_answers_in_full: bool = !from(Nt40, 4);
    /// Whether the server later stores a name whose registration it acknowledged early under burst
    /// handling. Off by default.
    ///
    /// The sources disagree: Q184693 suggests that the name is stored, while Q154410 indicates that
    /// it is not.
    burst_enters_later: bool = false;
    /// The step, in seconds, by which the TTL of burst mode responses increases. The first
    /// `burst_rung` responses get a TTL of one step, the next get two steps, and so on.
    burst_ttl_step: u32 = 300;
    /// The number of requests that the server answers in burst mode before it raises the TTL in its
    /// responses by one step.
    burst_rung: u32 = 100;
    /// The number of different TTLs that burst mode cycles through in its early responses. After
    /// the highest TTL, the cycle restarts at the lowest.
    burst_rungs: u32 = 10;

    /// The policy for when positive responses are sent.
    commit: CommitMode = CommitMode::Lazy;
    /// `VersCounterStartVal`: the minimum starting value of the version counter (Q135405).
    version_start: u64 = 0;

    /// `RplOnlyWCnfPnrs`: whether the server refuses to replicate with servers that are not
    /// configured as its partners.
    only_configured_partners: bool = true;
    /// Whether this server sends static records to servers that are not its configured partners.
    /// Versions up to Windows 2000 do so (MS-WINSRA `<7>`).
    statics_to_non_partners: bool = !from(W2k3, 0);
    /// Whether static records are sent to other servers at all. Samba does not send a static record
    /// that was added without a `versionID`.
    sends_statics: bool = true;
    /// Whether a pull fails at the first replica that is static or conflicts with a static record.
    /// Every later pull fails at the same replica.
    static_stops_pull: bool = samba_ad;
    /// Whether replication connections (associations) can stay open between exchanges (W2K and
    /// later, MS-WINSRA 3.1.5.1).
    persistent_associations: bool = from(W2k, 0);
    /// Whether an active replica replaces an active record that this server owns, without first
    /// challenging the name's holder. NT 3.5x behaves this way (Q136571).
    replica_beats_own: bool = !from(Nt40, 0);
    /// Whether an active multihomed replica is never replaced by another owner's replica (Q135277,
    /// until 3.51 SP2).
    multihomed_replicas_stick: bool = !from(Nt351, 2);
    /// Whether a multihomed server listens only on its first adapter (Q121003, until 3.51 SP4).
    serves_first_adapter: bool = !from(Nt351, 4);
    /// Whether responses are always sent from the first adapter's address (Q152705, 3.51 SP4).
    answers_from_first_adapter: bool = from(Nt351, 4) && !from(Nt351, 5);
    /// Whether a multihomed server opens replication connections from the adapter that has the
    /// route to the partner (Q139380, until 3.51 SP4). The partner may know the server by a
    /// different address. The article does not describe the fix, so later versions are assumed to
    /// use the first adapter's address.
    pulls_by_route: bool = !from(Nt351, 4);
    /// Whether replication merges a static and a dynamic `<1C>` record of the same name. NT 3.5x
    /// and NT 4.0 SP4 (Q219295) do this.
    static_1c_merges: bool = !from(Nt40, 0) || (version == Nt40 && service_pack == 4);
    /// Whether the server sends a release demand to a name's holder that fails to answer a
    /// challenge. This applies to challenges caused by a conflicting replica. MS-WINSRA specifies
    /// the demand, but Windows Server 2003 was observed not to send it.
    demand_after_silence: bool = !from(W2k3, 0);
    /// Whether the owner of a special group record can change when the server merges a replica into
    /// the record (4.0 SP4, Q168076).
    merge_takes_ownership: bool = from(Nt40, 4);
    /// Whether the server notifies its partners, with propagation, when one of its own active
    /// `<1C>` records clashes with another owner's tombstone (4.0 SP5, Q216585).
    push_on_1c_tombstone: bool = from(Nt40, 5);
    /// Whether a special group keeps its version ID when a replica adds members to it, even if this
    /// server owns the group. Without a new version ID, the added members do not replicate further
    /// (Q140978, until 3.51 SP4).
    merge_keeps_version: bool = !from(Nt351, 4);
    /// Whether a server that merges a replica into a group takes ownership of the group and assigns
    /// a new version ID even if no member was added. The first fix for Q168076 introduced this bug
    /// (Q190506). Off by default in every version.
    merge_always_takes_ownership: bool = false;
    /// Whether a merge assigns a new version ID whenever members of the replica do not fit in the
    /// list. Partners then exchange the group at every pull.
    full_merge_takes_version: bool = samba_ad;
    /// Whether the scavenger has the bug of assigning a new local version ID to each replica that
    /// it verifies. The replica keeps its original owner. The bug affects NT 4.0 before SP4
    /// (Q187555).
    scavenge_raises_replicas: bool = from(Nt40, 0) && !from(Nt40, 4);
    /// Whether the WINS server also passes a release of a `<1D>` name to the NetBT client on the
    /// same host (Q162696). The article does not say which service pack fixes this; SP4 is assumed.
    release_1d_reaches_netbt: bool = from(Nt351, 0) && !from(Nt40, 4);
    /// Whether a stored record and a conflicting replica can be merged into one multihomed record
    /// when the name's holder answers the challenge. This was observed on Windows Server 2003.
    /// Earlier versions keep the stored record if the holder answers (MS-WINSRA 3.2.5).
    replica_challenge_joins: bool = from(W2k3, 0);
    /// The smallest allowed value of `UpdateCount`, the number of changes after which a partner is
    /// notified.
    update_count_min: u32 = if samba { 1 } else { UPDATE_COUNT };
    /// `wreplsrv:periodic_interval`: the period in which a partner's update count must be reached,
    /// because the count restarts when the period ends. A server with such a period sends no other
    /// automatic notifications, and propagates none. If `None`, changes accumulate.
    update_count_period: Option<SimDuration> = samba_ad.then_some(SimDuration::from_secs(15));
    /// Whether every registration triggers a notification, regardless of `UpdateCount` (Q126132,
    /// 3.5).
    update_count_ignored: bool = !from(Nt351, 0);
    /// Whether a propagated push notification can circulate forever in a ring of servers. This
    /// happens in NT 3.5, where such a notification lists every owner and does not name the server
    /// that initiated it (Q129816).
    propagation_circulates: bool = !from(Nt351, 0);
    /// Whether a partner's request for a range without records is rejected (Q129113, 3.5).
    empty_range_is_error: bool = !from(Nt351, 0);
    /// The maximum number of replication partners. Partners beyond the limit never replicate. The
    /// limit is 30 up to NT 4.0 SP3 (Q191428).
    partners_max: usize = if from(Nt40, 4) { usize::MAX } else { 30 };
    /// Whether only `<1B>` names and special groups are replicated. This corresponds to setting
    /// `ReplicationType` to 1 for all partners (Q251221).
    only_domain_names: bool = false;
    /// Whether `ReplicationType` is supported (from 4.0, Q251221).
    knows_replication_type: bool = from(Nt40, 0);
    /// Whether the configured time of day for the first pull is ignored if that time has already
    /// passed when the service starts (Q171997, until 4.0 SP3). Pull intervals then count from the
    /// start of the service. Later versions count them from the configured time.
    past_start_time_ignored: bool = !from(Nt40, 4);
    /// Whether the pull interval counts from the end of the previous pull (Q196209, 4.0 SP4).
    pulls_drift: bool = version == Nt40 && service_pack == 4;
    /// Whether a pull partner without a start time is logged as an error (Q194339, 4.0 until SP3).
    blank_start_time_is_error: bool = version == Nt40 && service_pack < 4;
    /// Whether a pull ends at the first record whose state is invalid for a replica (Q190506, until
    /// 4.0 SP3).
    bad_replica_stops_pull: bool = !from(Nt40, 4);
    /// Whether a special group's record never expires once it has been merged with a replica. This
    /// bug exists up to NT 4.0 SP3 (Q190506).
    merged_groups_never_age: bool = !from(Nt40, 4);
    /// Whether a response with a name field over 255 bytes is discarded (from W2K, MS-WINSRA
    /// `<8>`).
    long_names_refused: bool = from(W2k, 0);
    /// Whether the server responds to a replication message whose header lacks the bits that
    /// identify WINS messages. Windows 2000 was observed to answer as if to a query for an empty
    /// name. Earlier versions log the message and drop it (event 4196 in 3.5).
    answers_strange_messages: bool = from(W2k, 0);
    /// `PersonaNonGrata`: owners whose records are never pulled (Q135922).
    persona_non_grata: Vec<Ipv4Addr> = Vec::new();
    /// `PersonaGrata` with `PersonaMode` (W2K SP1 and later, Q312964): the only owners whose
    /// records are pulled.
    persona_grata: Option<Vec<Ipv4Addr>> = None;
    /// The longest `PersonaNonGrata` list with which the service still starts (Q191775, 99 until
    /// 4.0 SP3).
    persona_max: usize = if from(Nt40, 4) { usize::MAX } else { 99 };
    /// Whether the service fails to start if the `PersonaNonGrata` list has more than 99 entries
    /// and contains a duplicate (Q191775). NT 4.0 has this bug even with SP4 or later.
    persona_twice_fails: bool = !from(W2k, 0);
    /// Whether the `PersonaNonGrata` and `PersonaGrata` lists are searched as if they were sorted.
    /// Lookups then miss entries in an unsorted list (Q281445, 4.0).
    persona_unsorted: bool = version == Nt40;
    /// Whether the `PersonaNonGrata` and `PersonaGrata` lists are applied only to the owner of a
    /// record. A group member owned by a banned server is then still accepted (Q312141, 4.0).
    persona_members_pass: bool = version == Nt40;
    /// `CommRetryCount`: retries of a failed pull.
    pull_retries: u32 = 3;
    /// `pullRetryInterval`: if this is set, a failed pull is repeated at once, and after the n-th
    /// consecutive failure the server waits n times this long, but at most the pull interval. The
    /// retries never end.
    pull_retry_step: Option<SimDuration> = samba_ad.then_some(SimDuration::from_secs(30));
    /// Whether the server also logs each notification that it accepts and the records that it pulls
    /// (`LogDetailedEvents`, Q176498).
    detailed_events: bool = false;
    /// Maximum number of owners that a server can know; further ones are refused (Q219315).
    owners_max: usize = match version {
        Nt35 if service_pack < 2 => 25,
        Nt35 | Nt351 => 100,
        Nt40 if service_pack == 0 => 100,
        Nt40 if service_pack <= 4 => 255,
        _ => usize::MAX,
    };
    /// Time between consistency checks, or `None` to disable them (Q154410).
    consistency_check: Option<SimDuration> = None;
    /// `SpTime` of the consistency check: the time of day of the first check.
    consistency_check_at: SimDuration = hours(2);
    /// Whether the interval between consistency checks counts from the end of the previous check,
    /// so that the time of day drifts (Q159599, until 4.0 SP3).
    checks_drift: bool = !from(Nt40, 4);
    /// Whether a replica that a consistency check confirms is wrongly given a new version ID from
    /// this server's counter. The replica keeps its original owner (Q187555, 4.0 until SP3).
    checks_renumber: bool = version == Nt40 && service_pack < 4;
    /// Maximum number of records verified in one consistency check (Q154410).
    verify_records_max: u32 = 30_000;
    /// `UseRplPnrs`: whether replicas are verified with a pull partner instead of with the server
    /// that owns them.
    verify_with_partners: bool = false;
    /// The settings for multicast announcements (3.51 and later), or `None` to send no
    /// announcements. Windows always sends them. Here they are off by default, because they matter
    /// only if some server enables `use_found_partners`.
    multicast: Option<MulticastSettings> = None;
    /// `UseSelfFndPnrs`: whether servers that announce themselves by multicast automatically become
    /// push and pull partners.
    use_found_partners: bool = false;
    /// Whether the server answers no requests until its first pull from a partner (`InitTimePause`,
    /// Q193887).
    pause_until_replicated: bool = false;
    /// The bugs that the scenario has injected.
    injected_bugs: Vec<WinsInjectedBug> = Vec::new();
    /// The backup settings, or `None` if `BackupDirPath` is not set.
    backup: Option<BackupSettings> = None;
    /// `LoggingOn`: whether database logging is enabled. Backups fail without it (Q155040).
    logging: bool = true;
}

/// A timer or limit outside its documented range.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum ProfileError {
    /// A duration in the profile is shorter than its documented minimum.
    #[error("{field} is {value}, below its minimum of {minimum}")]
    TooShort {
        /// The name of the profile field.
        field: &'static str,
        /// The duration that the field is set to, which is less than `minimum`.
        value: SimDuration,
        minimum: SimDuration,
    },
    /// A duration in the profile is longer than its documented maximum.
    #[error("{field} is {value}, above its maximum of {maximum}")]
    TooLong {
        /// The name of the profile field.
        field: &'static str,
        /// The duration that the field is set to, which is greater than `maximum`.
        value: SimDuration,
        maximum: SimDuration,
    },
    /// A number in the profile is outside its allowed range.
    #[error("{field} is {value}, but must be from {low} to {high}")]
    OutOfRange {
        /// The name of the profile field.
        field: &'static str,
        /// The number that the field is set to, which is outside `low..=high`.
        value: u64,
        /// The minimum allowed value.
        low: u64,
        /// The maximum allowed value.
        high: u64,
    },
}

/// The default and minimum value of `UpdateCount` (Q135922, Q147356).
pub const UPDATE_COUNT: u32 = 20;
/// The minimum extinction interval, which is twice the minimum renewal interval (Q135922).
const EXTINCTION_MIN: SimDuration = SimDuration::from_secs(4800);

const fn hours(n: u64) -> SimDuration {
    SimDuration::from_hours(n)
}

impl WinsProfile {
    /// Returns the time between scavenging passes.
    pub(crate) fn scavenge_period(&self) -> SimDuration {
        self.scavenge_every.unwrap_or(self.renewal_interval / 2).max(SimDuration::from_secs(1))
    }

    /// Returns the lifetime of a registration for which the client requested `ttl` seconds.
    pub(crate) fn lifetime(&self, ttl: u32) -> SimDuration {
        let longest = self.ttl_max.unwrap_or(self.renewal_interval);
        let requested = SimDuration::from_secs(ttl.into());
        self.ttl_min.map_or(longest, |shortest| requested.max(shortest).min(longest))
    }

    /// Returns how long a pulled tombstone is kept.
    pub(crate) fn replica_tombstone_life(&self) -> SimDuration {
        if self.tombstone_replicas_stay_long {
            self.verification_interval
        } else {
            self.extinction_timeout
        }
    }

    /// Adjusts the extinction interval and the extinction timeout to fit the renewal interval and
    /// `longest_pull`, the longest pull interval of any partner. Returns the adjusted profile and
    /// the events that report the adjustments (4137 and 4138 in 3.5, later 4150 and 4151).
    ///
    /// The sources state that NT keeps the extinction interval at or above the renewal interval
    /// (Q142305), that Windows 2000 replaces values that are too small (MS-WINSRA `<9>`), and that
    /// the longest replication interval is taken into account (Q123170). The exact formula is not
    /// public. Here both the extinction interval and the timeout are raised to at least
    /// `longest_pull`. Samba adjusts nothing.
    pub(crate) fn fitted(mut self, longest_pull: SimDuration) -> (WinsProfile, Vec<WinsEvent>) {
        if self.version.is_samba() {
            return (self, Vec::new());
        }
        let nt = self.version < WinsVersion::W2k;
        let interval = match (nt, self.extinction_interval < EXTINCTION_MIN) {
            (true, _) => self.extinction_interval.max(self.renewal_interval),
            (false, true) => self.renewal_interval.min(hours(96)),
            (false, false) => self.extinction_interval,
        };
        let timeout = match nt {
            true => self.extinction_timeout,
            false => self.extinction_timeout.max(self.renewal_interval),
        };
        let mut events = Vec::new();
        let interval = interval.max(longest_pull);
        if interval != self.extinction_interval {
            events.push(WinsEvent::ExtinctionIntervalAdjusted);
            self.extinction_interval = interval;
        }
        let timeout = timeout.max(longest_pull);
        if timeout != self.extinction_timeout {
            events.push(WinsEvent::ExtinctionTimeoutAdjusted);
            self.extinction_timeout = timeout;
        }
        (self, events)
    }

    /// Raises the record limit of the consistency check to its minimum of 1000 (event 4163).
    /// Returns whether it was raised.
    pub(crate) fn fit_check_maximum(&mut self) -> bool {
        let raised = self.consistency_check.is_some() && self.verify_records_max < 1000;
        if raised {
            self.verify_records_max = 1000;
        }
        raised
    }

    /// Checks the profile against the ranges given by the administration tools and the registry
    /// reference (Q135922, Q142305, Q176505, Q184693). Samba's four record timers only have to be
    /// positive.
    ///
    /// # Errors
    ///
    /// Returns every value that is out of range. A simulation may ignore the errors, but a real
    /// server should not start.
    pub fn validate(&self) -> Result<(), Vec<ProfileError>> {
        let mut errors = Vec::new();
        self.check_times(&mut errors);
        self.check_counts(&mut errors);
        if errors.is_empty() { Ok(()) } else { Err(errors) }
    }

    fn check_times(&self, errors: &mut Vec<ProfileError>) {
        let mut within = |field, value: SimDuration, minimum: SimDuration, maximum: SimDuration| {
            if value < minimum {
                errors.push(ProfileError::TooShort { field, value, minimum });
            } else if value > maximum {
                errors.push(ProfileError::TooLong { field, value, maximum });
            }
        };
        let nt = self.version < WinsVersion::W2k;
        // 0x7FFFFFFF seconds in the registry; 999 h in the user interface of NT.
        let longest = SimDuration::from_secs(0x7FFF_FFFF);
        let longest_nt = if nt { hours(999) } else { longest };
        let mut timer = |field, value, minimum, maximum| match self.version.is_samba() {
            true => within(field, value, SimDuration::from_secs(1), longest),
            false => within(field, value, minimum, maximum),
        };
        timer("renewal_interval", self.renewal_interval, SimDuration::from_mins(40), longest);
        // At least the renewal interval in NT (Q142305), and always at least twice the minimum
        // renewal interval (Q135922).
        let least = if nt { self.renewal_interval.max(EXTINCTION_MIN) } else { EXTINCTION_MIN };
        timer("extinction_interval", self.extinction_interval, least, longest_nt);
        timer("extinction_timeout", self.extinction_timeout, hours(24), longest_nt);
        let verify_min = hours(576).max(self.extinction_interval * 3);
        let verify_max = SimDuration::from_secs(9999 * 3600 + 59 * 60 + 59);
        timer("verification_interval", self.verification_interval, verify_min, verify_max);
        // A periodic task needs a positive interval.
        let tick = SimDuration::from_millis(1);
        for (field, time) in [
            ("scavenge_every", self.scavenge_every),
            ("ttl_min", self.ttl_min),
            ("ttl_max", self.ttl_max),
            ("update_count_period", self.update_count_period),
            ("pull_retry_step", self.pull_retry_step),
        ] {
            if let Some(time) = time {
                within(field, time, SimDuration::from_secs(1), longest);
            }
        }
        within("scavenge_pause", self.scavenge_pause, tick, longest);
        within("challenge_interval", self.challenge_interval, tick, hours(1));
        if let Some(every) = self.consistency_check {
            within("consistency_check", every, SimDuration::from_secs(21_600), longest);
        }
        let day = SimDuration::from_days(1) - SimDuration::from_secs(1);
        within("consistency_check_at", self.consistency_check_at, SimDuration::ZERO, day);
        if let Some(multicast) = self.multicast {
            within("multicast.interval", multicast.interval, SimDuration::from_secs(2400), longest);
        }
        if let Some(backup) = self.backup.filter(|backup| !backup.every.is_zero()) {
            within("backup.every", backup.every, SimDuration::from_mins(1), longest);
        }
    }

    fn check_counts(&self, errors: &mut Vec<ProfileError>) {
        let mut within = |field, value: u64, low: u64, high: u64| {
            if !(low..=high).contains(&value) {
                errors.push(ProfileError::OutOfRange { field, value, low, high });
            }
        };
        let all = u64::from(u32::MAX);
        within("burst_queue_size", u64::from(self.burst_queue_size), 50, 5000);
        within("registration_queue_max", u64::from(self.registration_queue_max), 1, all);
        within("burst_ttl_step", u64::from(self.burst_ttl_step), 1, all);
        within("burst_rung", u64::from(self.burst_rung), 1, all);
        within("burst_rungs", u64::from(self.burst_rungs), 1, all);
        within("challenge_tries", u64::from(self.challenge_tries), 1, 255);
        within("members_max", self.members_max as u64, 1, super::MEMBERS_MAX as u64);
        within("scavenge_chunk", u64::from(self.scavenge_chunk), 1, all);
        within("challenges_max", self.challenges_max as u64, 1, u64::from(u16::MAX));
        within("version_start", self.version_start, 0, 0x7FFF_FFFF);
        within("owners_max", self.owners_max as u64, 1, u64::MAX);
        if self.consistency_check.is_some() {
            within("verify_records_max", u64::from(self.verify_records_max), 1000, all);
        }
        if let Some(multicast) = self.multicast {
            within("multicast.ttl", u64::from(multicast.ttl), 1, 34);
        }
    }
}

impl MulticastSettings {
    /// The default settings: every 40 minutes, across at most six routers (Q135922).
    pub(crate) const USUAL: MulticastSettings =
        MulticastSettings { interval: SimDuration::from_secs(2400), ttl: 6 };
}

impl Default for WinsProfile {
    /// Returns the profile of NT 4.0 SP6.
    fn default() -> WinsProfile {
        WinsProfile::new(WinsVersion::Nt40, 6)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_default_profile_is_valid() {
        use WinsVersion::*;
        for version in [Nt35, Nt351, Nt40, W2k, W2k3, SambaAd, Nmbd] {
            for pack in 0..=6 {
                let profile = WinsProfile::new(version, pack);
                assert_eq!(profile.validate(), Ok(()), "{version:?} {pack}");
            }
        }
    }

    #[test]
    fn service_packs_switch_what_they_fixed() {
        let nt40 = |pack| WinsProfile::new(WinsVersion::Nt40, pack);
        assert!(!nt40(3).burst_handling && nt40(4).burst_handling);
        assert!(!nt40(3).challenge_doubles && nt40(4).challenge_doubles);
        assert!(nt40(2).group_overruns_static && !nt40(3).group_overruns_static);
        assert!(!nt40(4).push_on_1c_tombstone && nt40(5).push_on_1c_tombstone);
        assert!(nt40(2).scavenge_drops_statics && !nt40(3).scavenge_drops_statics);
        assert_eq!(nt40(0).scavenge_period(), hours(72));
    }

    #[test]
    fn values_out_of_range_are_all_named() {
        let profile = WinsProfile {
            renewal_interval: SimDuration::from_mins(39),
            extinction_timeout: hours(23),
            verification_interval: hours(10_000),
            burst_queue_size: 49,
            ..WinsProfile::default()
        };
        let errors: Vec<String> =
            profile.validate().unwrap_err().iter().map(|error| error.to_string()).collect();
        assert_eq!(
            errors,
            [
                "renewal_interval is 39 min, below its minimum of 40 min",
                "extinction_timeout is 23 h, below its minimum of 1 d",
                "verification_interval is 416 d 16 h, above its maximum of 416 d 15 h",
                "burst_queue_size is 49, but must be from 50 to 5000",
            ]
        );
    }

    // rule: timer/renewal/defaults, timer/extinction/defaults, timer/timeout/defaults
    // rule: timer/verify/default, timer/extinction/w2k
    #[test]
    fn timers_of_every_version() {
        use WinsVersion::*;
        for (version, renewal, interval, timeout) in [
            (Nt35, 96, 96, 96),
            (Nt351, 96, 96, 96),
            (Nt40, 144, 144, 144),
            (W2k, 144, 96, 144),
            (W2k3, 144, 96, 144),
        ] {
            let profile = WinsProfile::new(version, 0);
            assert_eq!(profile.renewal_interval, hours(renewal), "{version:?}");
            assert_eq!(profile.extinction_interval, hours(interval), "{version:?}");
            assert_eq!(profile.extinction_timeout, hours(timeout), "{version:?}");
            assert_eq!(profile.verification_interval, hours(576), "{version:?}");
        }
        // Windows 2000 replaces what is too small; the timeout is never below renewal there.
        let small = WinsProfile {
            renewal_interval: hours(48),
            extinction_interval: SimDuration::ZERO,
            extinction_timeout: hours(30),
            ..WinsProfile::new(W2k, 0)
        };
        let (fitted, events) = small.fitted(SimDuration::ZERO);
        assert_eq!((fitted.extinction_interval, fitted.extinction_timeout), (hours(48), hours(48)));
        let interval = WinsEvent::ExtinctionIntervalAdjusted;
        assert_eq!(events, [interval, WinsEvent::ExtinctionTimeoutAdjusted]);
        let numbers = [Nt35, Nt40].map(|version| events[0].number(version));
        assert_eq!(numbers, [Some(4137), Some(4150)]);
        // In NT the extinction interval is never below renewal.
        let small = WinsProfile { extinction_interval: hours(100), ..WinsProfile::default() };
        let (fitted, events) = small.fitted(SimDuration::ZERO);
        assert_eq!((fitted.extinction_interval, events), (hours(144), vec![interval]));
    }

    /// Returns `true` if the default NT 4.0 profile passes validation after `change` is applied to
    /// it.
    fn valid(change: impl Fn(&mut WinsProfile)) -> bool {
        let mut profile = WinsProfile::default();
        change(&mut profile);
        profile.validate().is_ok()
    }

    // rule: timer/renewal/limits, timer/extinction/limits, timer/timeout/limits
    // rule: timer/verify/limits, timer/check/limits, check/max-records
    #[test]
    fn every_timer_has_its_limits() {
        let secs = SimDuration::from_secs;
        let renewal = |value| {
            valid(|p| {
                p.version = WinsVersion::W2k;
                p.renewal_interval = value;
            })
        };
        let accepted = [2399, 2400, 0x7FFF_FFFF, 0x8000_0000].map(|s| renewal(secs(s)));
        assert_eq!(accepted, [false, true, true, false]);
        let interval = |renewal, value| {
            valid(|p| {
                p.renewal_interval = renewal;
                p.extinction_interval = value;
                p.verification_interval = hours(3000);
            })
        };
        let short = SimDuration::from_mins(40);
        assert!(!interval(short, secs(4799)) && interval(short, secs(4800)));
        assert!(!interval(hours(144), hours(143)) && interval(hours(144), hours(999)));
        assert!(!interval(hours(144), hours(1000)));
        let timeout = |value| valid(|p| p.extinction_timeout = value);
        assert_eq!([23, 24, 999, 1000].map(|h| timeout(hours(h))), [false, true, true, false]);
        let verify = |value| valid(|p| p.verification_interval = value);
        let most = secs(9999 * 3600 + 59 * 60 + 59);
        assert!(!verify(hours(575)) && verify(hours(576)));
        assert!(verify(most) && !verify(most + secs(1)));
        // The minimum is three extinction intervals if that is larger.
        let three = |value| {
            valid(|p| {
                p.extinction_interval = hours(200);
                p.verification_interval = value;
            })
        };
        assert!(!three(hours(599)) && three(hours(600)));
        let check = |every, records| {
            valid(|p| {
                p.consistency_check = Some(every);
                p.verify_records_max = records;
            })
        };
        assert!(!check(secs(21_599), 30_000) && check(secs(21_600), 30_000));
        assert!(!check(hours(24), 999) && check(hours(24), 1000));
        let mut fitted = WinsProfile {
            consistency_check: Some(hours(24)),
            verify_records_max: 10,
            ..WinsProfile::default()
        };
        assert!(fitted.fit_check_maximum() && fitted.verify_records_max == 1000);
        assert!(!fitted.fit_check_maximum());
    }

    // rule: timer/multicast, partner/multicast-interval, partner/multicast-ttl
    #[test]
    fn multicast_announcements_have_their_limits() {
        let multicast = |interval, ttl| {
            let interval = SimDuration::from_secs(interval);
            valid(|p| p.multicast = Some(MulticastSettings { interval, ttl }))
        };
        assert!(multicast(2400, 6) && !multicast(2399, 6));
        assert_eq!([0, 1, 34, 35].map(|ttl| multicast(2400, ttl)), [false, true, true, false]);
    }

    // rule: timer/zero
    #[test]
    fn an_interval_of_zero_is_refused_where_time_must_pass() {
        let zero = SimDuration::ZERO;
        let profile = WinsProfile {
            renewal_interval: zero,
            extinction_interval: zero,
            extinction_timeout: zero,
            verification_interval: zero,
            scavenge_every: Some(zero),
            scavenge_pause: zero,
            challenge_interval: zero,
            consistency_check: Some(zero),
            scavenge_chunk: 0,
            challenge_tries: 0,
            burst_rung: 0,
            ..WinsProfile::default()
        };
        let errors = profile.validate().unwrap_err();
        let fields: Vec<String> =
            errors.iter().map(|e| e.to_string().split(' ').next().unwrap().to_string()).collect();
        let expected = "renewal_interval extinction_interval extinction_timeout \
                        verification_interval scavenge_every scavenge_pause challenge_interval \
                        consistency_check burst_rung challenge_tries scavenge_chunk";
        assert_eq!(fields.join(" "), expected);
    }

    // rule: version/owner-limit
    #[test]
    fn owners_known_at_most_by_version() {
        use WinsVersion::*;
        let limit = |version, pack| WinsProfile::new(version, pack).owners_max;
        assert_eq!([limit(Nt35, 0), limit(Nt35, 2), limit(Nt351, 0)], [25, 100, 100]);
        assert_eq!([limit(Nt40, 0), limit(Nt40, 1), limit(Nt40, 4)], [100, 255, 255]);
        assert_eq!([limit(Nt40, 5), limit(W2k, 0), limit(W2k3, 0)], [usize::MAX; 3]);
    }
}
