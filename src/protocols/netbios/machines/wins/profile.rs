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
use winstorm_language::Profile;
use winstorm_registry::services::wins::{
    CHECK_RULES, ConsistencyCheck, PARAMETERS, PARTNERS, PULL_RULES, PartnerRules, PullRules,
    WinsParameters,
};
use winstorm_registry::services::{Milliseconds, Plain, Seconds};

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
        if text.len() != 32 || !text.bytes().all(|digit| digit.is_ascii_hexdigit()) {
            return None;
        }
        let mask = u128::from_str_radix(text, 16).ok()?;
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
    #[derive(Profile)]
    #[profile(feature = "simulator")]
    struct WinsProfile;

    /// Creates the default profile of a release and service pack.
    fn new(version: WinsVersion, service_pack: u8) {
        use WinsVersion::*;
        let from = |first: WinsVersion, pack: u8| (version, service_pack) >= (first, pack);
        let samba = version.is_samba();
        let samba_ad = version == SambaAd;
        let nmbd = version == Nmbd;
    }

    /// The release that this profile describes.
    #[key(skip = "set by the host's `profile` and by `software`")]
    version: WinsVersion = version;

    /// The service pack of the release.
    #[key(skip = "set by the host's `profile` and by `software`")]
    service_pack: u8 = service_pack;

    /// How long a registration stays active without a refresh (RefreshInterval).
    ///
    /// This is also the TTL of positive registration responses. The default for version 3.5 is 96
    /// hours (Q132740), although the printed documentation says 5 hours.
    #[key(kind = Interval)]
    #[key(registry = (PARAMETERS, WinsParameters::REFRESH_INTERVAL, Seconds))]
    renewal_interval: SimDuration = hours(if from(Nt40, 0) { 144 } else { 96 });

    /// How long a record stays released before it becomes a tombstone (TombStoneInterval).
    ///
    /// From W2K on, the default is the renewal interval or 4 days, whichever is shorter (MS-WINSRA
    /// `<9>`).
    #[key(kind = Interval)]
    #[key(registry = (PARAMETERS, WinsParameters::TOMBSTONE_INTERVAL, Seconds))]
    extinction_interval: SimDuration = hours(if version == Nt40 || samba_ad { 144 } else { 96 });

    /// How long a tombstone is kept before it is deleted (TombStoneTimeOut).
    #[key(kind = Interval)]
    #[key(registry = (PARAMETERS, WinsParameters::TOMBSTONE_TIMEOUT, Seconds))]
    extinction_timeout: SimDuration =
        hours(if samba_ad { 24 } else if from(Nt40, 0) { 144 } else { 96 });

    /// The shortest lifetime of a registration (`min wins ttl`). If set, the server grants the
    /// lifetime that the client requests, within the limits.
    ///
    /// If unset, every registration has the longest lifetime.
    #[key(setting, kind = Interval)]
    ttl_min: Option<SimDuration> = samba.then_some(hours(6));

    /// The longest lifetime of a registration (`max wins ttl`). If unset, it is the renewal
    /// interval.
    #[key(setting, kind = Interval)]
    ttl_max: Option<SimDuration> = None;

    /// Whether a registration response repeats the requested TTL, even if the server keeps the name
    /// for another time.
    #[key(advanced)]
    echoes_ttl: bool = samba_ad;

    /// Whether the server stops answering for a name at the moment it expires, instead of at the
    /// next scavenging pass.
    #[key(advanced)]
    expires_on_time: bool = samba;

    /// The age at which an active replica is verified with its owner (VerifyInterval).
    #[key(kind = Interval)]
    #[key(registry = (PARAMETERS, WinsParameters::VERIFY_INTERVAL, Seconds))]
    verification_interval: SimDuration = hours(576);

    /// The time between scavenging passes. If unset, it is half the renewal interval (Q138272).
    #[key(kind = Interval)]
    scavenge_every: Option<SimDuration> = None;

    /// How long the server must have been running before it deletes tombstones of other owners.
    ///
    /// The default is 3 days in Windows 2000 and later (RAIW 3.1.4.3).
    replica_tombstones_wait: SimDuration = SimDuration::from_days(if from(W2k, 0) { 3 } else { 0 });

    /// Whether `replica_tombstones_wait` also applies to the server's own tombstones.
    ///
    /// Samba does this, but Windows is not documented to.
    #[key(advanced)]
    own_tombstones_wait: bool = samba_ad;

    /// Whether a pulled tombstone is kept for the verification interval instead of the extinction
    /// timeout (Q162766).
    ///
    /// The article does not say which service pack fixed this bug, so SP3 is assumed. Samba was
    /// seen to keep such a tombstone for at least 8 days.
    #[key(advanced)]
    tombstone_replicas_stay_long: bool = !from(Nt40, 3) || samba_ad;

    /// Whether a scavenging pass starts at the version where the previous pass ended, so that older
    /// records are never scavenged (Q149318).
    ///
    /// This imitates a 3.51 bug in which passes randomly started at the wrong version.
    scavenger_starts_wrong: bool = false;

    /// Whether scavenging wrongly deletes the static replicas beyond `statics_dropped_above`
    /// (Q164631).
    #[key(advanced)]
    scavenge_drops_statics: bool = version == Nt40 && service_pack < 3;

    /// The number of static replicas that survive `scavenge_drops_statics`.
    ///
    /// Q164631 gives about 5,000.
    #[key(range = 0..=1_000_000)]
    statics_dropped_above: u32 = 5000;

    /// The number of queries sent to each address in a name challenge (ChlMaxNoOfRetries).
    #[key(range = 1..=255)]
    #[key(registry = (PARAMETERS, WinsParameters::CHALLENGE_TRIES, Plain))]
    challenge_tries: u8 = if nmbd { 4 } else { 3 };

    /// The wait after the first query of a name challenge (InitChlRetryInterval).
    #[key(kind = Interval)]
    #[key(registry = (PARAMETERS, WinsParameters::CHALLENGE_INTERVAL, Milliseconds))]
    challenge_interval: SimDuration =
        SimDuration::from_millis(if nmbd { 5000 } else if samba_ad { 1000 } else { 500 });

    /// Whether the wait doubles each time a challenge query is repeated (Q173519).
    ///
    /// A hotfix introduced this behavior, and NT 4.0 SP4 includes it.
    #[key(advanced)]
    challenge_doubles: bool = from(Nt40, 4) && !samba;

    /// Whether a record becomes multihomed when the challenged name owner responds with a list that
    /// includes the new address.
    ///
    /// The record then has both the stored and the new address, as observed on W2K3. If `false`,
    /// the record is unchanged.
    #[key(advanced)]
    challenge_joins: bool = true;

    /// Whether a multihomed registration is refused if the challenged name owner does not defend
    /// the name.
    ///
    /// A host that returns with a new address then cannot register until its record expires.
    #[key(advanced)]
    multihomed_needs_holder: bool = nmbd;

    /// The maximum number of name challenges in progress. Requests that need another one are
    /// dropped.
    ///
    /// The client then retries. Values above 65,280 act as 65,280, because transaction IDs have 16
    /// bits.
    #[key(advanced, range = 1..=65_535)]
    challenges_max: usize = 1024;

    /// The base TTL, in seconds, of a WACK (wait for acknowledgment) response.
    ///
    /// A WACK tells a registering client to wait during a challenge.
    #[key(advanced, range = 0..=3600)]
    wack_ttl: u32 = if nmbd { 60 } else { 5 };

    /// The seconds added to the TTL of a WACK for each stored address.
    ///
    /// The values that Windows uses are not established.
    #[key(advanced, range = 0..=3600)]
    wack_ttl_per_address: u32 = if nmbd { 0 } else { 4 };

    /// The TTL, in seconds, of positive query responses.
    ///
    /// The value that Windows uses is not established.
    #[key(advanced, range = 0..=1_000_000)]
    query_ttl: u32 = 0;

    /// Whether the response to a 1C query starts with the owner of the 1B name
    /// (Prepend1BTo1CQueries).
    #[key(registry = (PARAMETERS, WinsParameters::PREPEND_1B_TO_1C, Plain))]
    prepend_1b: bool = true;

    /// Whether a 1C list is rotated by a random amount for each query (Randomize1cList, Q231305).
    #[key(registry = (PARAMETERS, WinsParameters::RANDOMIZE_1C_LIST, Plain))]
    randomize_1c: bool = false;

    /// The maximum number of addresses in a group or multihomed record.
    #[key(advanced, range = 1..=super::MEMBERS_MAX as u64)]
    members_max: usize = super::MEMBERS_MAX;

    /// Whether a 1C list starts with its newest member and has the same order on all partners.
    ///
    /// A special group is then answered in its stored order, in which a refreshed member comes
    /// last. A merged list is ordered by owner.
    #[key(advanced)]
    newest_member_first: bool = samba_ad;

    /// Whether a refresh by one member of a 1C group renews all members.
    ///
    /// A dead member then stays listed.
    #[key(advanced)]
    members_expire_together: bool = nmbd;

    /// Whether the real server looks up unknown computer names in DNS (`dns proxy`). This is not
    /// simulated, and causes a warning if the scenario has a DNS server.
    #[key(setting)]
    dns_proxy: bool = samba;

    /// Whether static unique and multihomed records can be replaced like dynamic ones (MigrateOn).
    #[key(registry = (PARAMETERS, WinsParameters::MIGRATE_ON, Plain))]
    migrate_on: bool = false;

    /// Whether `migrate_on` also applies to static 1C records (Q171794).
    #[key(advanced)]
    migrate_on_1c: bool = from(Nt40, 4);

    /// Whether a group registration turns a static unique record into a group with both addresses
    /// (Q161432).
    #[key(advanced)]
    group_overruns_static: bool = !from(Nt40, 3);

    /// Whether a group registration overwrites the address of a static unique record (Q166502).
    ///
    /// The record stays static.
    group_overwrites_static: bool = false;

    /// Whether the server refuses to delete a single address from a static multihomed record
    /// (Q150731).
    #[key(advanced)]
    static_members_stay: bool = from(Nt351, 4);

    /// Masks of 32 hexadecimal digits for the group names that are treated as special groups
    /// (SPEC_GRP_MASKS).
    #[key(setting, advanced)]
    special_group_masks: Vec<GroupMask> = Vec::new();

    /// Whether registrations are acknowledged immediately, with a short TTL, when the queue is long
    /// (BurstHandling, Q184693).
    #[key(registry = (PARAMETERS, WinsParameters::BURST_HANDLING, Plain))]
    burst_handling: bool = from(Nt40, 4) && !samba;

    /// The queue length at which burst handling begins (BurstQueSize).
    #[key(range = BURST_QUEUE_MIN..=BURST_QUEUE_MAX)]
    #[key(registry = (PARAMETERS, WinsParameters::BURST_QUEUE_SIZE, Plain))]
    burst_queue_size: u32 = 500;

    /// The registration queue length beyond which requests are dropped.
    ///
    /// Source: Q184693.
    #[key(range = 1..=1_000_000)]
    registration_queue_max: u32 = 25_000;

    /// Whether a server with a full registration queue sends ordinary positive responses without
    /// storing the names (Q154410).
    ///
    /// From 4.0 SP4, the server instead grants short TTLs that increase in steps.
    #[key(advanced)]
    burst_answers_in_full: bool = !from(Nt40, 4);

    /// Whether a request that burst handling has acknowledged with a short TTL stays in the queue and
    /// is stored in its turn. Otherwise, the name is stored only when its client refreshes it.
    ///
    /// The default is the plainest reading of Q184693, and so a guess.
    #[key(advanced)]
    burst_stores_later: bool = true;

    /// Whether positive responses are sent before (`lazy`) or after (`strict`) the change is on
    /// disk.
    commit: CommitMode = CommitMode::Lazy;

    /// The minimum starting value of the version counter (VersCounterStartVal, Q135405).
    #[key(range = 0..=VERSION_START_MAX)]
    #[key(registry = (PARAMETERS, WinsParameters::VERSION_START, Plain))]
    version_start: u64 = 0;

    /// Whether the server replicates only with its configured partners (RplOnlyWCnfPnrs).
    #[key(registry = (PARAMETERS, WinsParameters::ONLY_CONFIGURED_PARTNERS, Plain))]
    only_configured_partners: bool = true;

    /// Whether a partner is admitted only in the direction in which it is listed, as on real servers
    /// (MS-WINSRA 3.3.5.2): it may pull only if it is in `push_to`, and notify only if it is in `pull_from`.
    ///
    /// Otherwise, either list admits it for both.
    admits_by_direction: bool = false;

    /// Whether static records are sent to servers that are not configured partners.
    ///
    /// Versions up to Windows 2000 do so (MS-WINSRA `<7>`).
    #[key(advanced)]
    statics_to_non_partners: bool = !from(W2k3, 0);

    /// Whether static records are sent to other servers. Samba does not send those that have no
    /// `versionID`.
    sends_statics: bool = true;

    /// Whether every pull fails at the first replica that is static or conflicts with a static
    /// record.
    static_stops_pull: bool = samba_ad;

    /// Whether replication connections stay open between exchanges.
    ///
    /// Source: MS-WINSRA 3.1.5.1.
    #[key(setting)]
    persistent_associations: bool = from(W2k, 0);

    /// Whether an active replica replaces an active record that this server owns, without a
    /// challenge (Q136571).
    #[key(advanced)]
    replica_beats_own: bool = !from(Nt40, 0);

    /// Whether the server tells the holder of a replica to release the name, once its own client has
    /// defended it (Windows 2000 Resource Kit), and gives its record a new version. The default follows
    /// MS-WINSRA 3.2.5.5, and is a guess.
    #[key(advanced)]
    demands_rival_release: bool = false;

    /// Whether a tombstone replaces the active replica of another owner, as Microsoft's help suggests.
    /// The default follows MS-WINSRA figure 6, and is a guess.
    #[key(advanced)]
    foreign_tombstones_replace: bool = false;

    /// Whether the owner of a special group can change when the server merges a replica into it
    /// (Q168076).
    #[key(advanced)]
    merge_takes_ownership: bool = from(Nt40, 4);

    /// Whether the server notifies its partners when one of its active 1C records conflicts with
    /// another owner's tombstone (Q216585).
    ///
    /// The notification is propagated.
    #[key(advanced)]
    push_on_1c_tombstone: bool = from(Nt40, 5);

    /// Whether a special group keeps its version ID when a replica adds members, so that they do
    /// not replicate further (Q140978).
    ///
    /// This applies even if the server owns the group.
    #[key(advanced)]
    merge_keeps_version: bool = !from(Nt351, 4);

    /// Whether merging a replica into a group takes ownership and assigns a new version ID even if
    /// no member was added (Q190506).
    ///
    /// The first fix for Q168076 introduced this bug.
    merge_always_takes_ownership: bool = false;

    /// Whether merging a replica into a full group assigns a new version ID, so that the group
    /// replicates at every pull.
    ///
    /// A group counts as full if members of the replica do not fit in its list.
    #[key(advanced)]
    full_merge_takes_version: bool = samba_ad;

    /// Whether a special group never expires once it has been merged with a replica (Q190506).
    #[key(advanced)]
    merged_groups_never_age: bool = !from(Nt40, 4);

    /// Whether a pull stops at the first record whose state is invalid for a replica (Q190506).
    #[key(advanced)]
    bad_replica_stops_pull: bool = !from(Nt40, 4);

    /// Whether scavenging wrongly assigns a new local version ID to each replica that it verifies
    /// (Q187555).
    ///
    /// The replica keeps its original owner.
    #[key(advanced)]
    scavenge_raises_replicas: bool = from(Nt40, 0) && !from(Nt40, 4);

    /// Whether replication merges a static and a dynamic 1C record of the same name (Q219295).
    #[key(advanced)]
    static_1c_merges: bool = !from(Nt40, 0) || (version == Nt40 && service_pack == 4);

    /// Whether an active multihomed replica is never replaced by another owner's replica (Q135277).
    #[key(advanced)]
    multihomed_replicas_stick: bool = !from(Nt351, 2);

    /// Whether a multihomed server listens only on its first adapter (Q121003).
    #[key(advanced)]
    serves_first_adapter: bool = !from(Nt351, 4);

    /// Whether responses always come from the first adapter's address, whichever address was
    /// queried (Q152705).
    #[key(advanced)]
    answers_from_first_adapter: bool = from(Nt351, 4) && !from(Nt351, 5);

    /// Whether a multihomed server opens replication connections from the adapter that has the
    /// route to the partner (Q139380).
    ///
    /// The partner may know the server by a different address. The article does not describe the
    /// fix, so later versions are assumed to use the first adapter's address.
    #[key(advanced)]
    pulls_by_route: bool = !from(Nt351, 4);

    /// The maximum number of replication partners. Further partners never replicate (Q191428).
    #[key(advanced, range = 1..=1_000_000)]
    partners_max: usize = if from(Nt40, 4) { usize::MAX } else { 30 };

    /// The maximum number of record owners that the server can track (Q139411, Q219315).
    ///
    /// Further owners are refused.
    #[key(advanced, range = 1..=1_000_000)]
    owners_max: usize = match version {
        Nt35 if service_pack < 2 => 25,
        Nt35 | Nt351 => 100,
        Nt40 if service_pack == 0 => 100,
        Nt40 if service_pack <= 4 => 255,
        _ => usize::MAX,
    };

    /// Whether every registration triggers a push notification, regardless of UpdateCount
    /// (Q126132).
    update_count_ignored: bool = !from(Nt351, 0);

    /// The period in which the number of changes must reach a partner's `after_changes`
    /// (`wreplsrv:periodic_interval`). If unset, changes accumulate.
    ///
    /// The count restarts when the period ends. A server with such a period sends no other
    /// automatic notifications, and propagates none.
    #[key(setting, kind = Interval)]
    update_count_period: Option<SimDuration> = samba_ad.then_some(SimDuration::from_secs(15));

    /// Whether a propagated push notification can circulate forever in a ring of servers (Q129816).
    ///
    /// In NT 3.5, such a notification lists every owner and does not name the server that initiated
    /// it.
    propagation_circulates: bool = !from(Nt351, 0);

    /// Whether the start time for pulls is ignored if it has already passed when the service starts
    /// (Q171997).
    ///
    /// Pull intervals then count from the start of the service, not from the configured time.
    #[key(advanced)]
    past_start_time_ignored: bool = !from(Nt40, 4);

    /// Whether the pull interval counts from the end of the previous pull, so that pull times drift
    /// (Q196209).
    #[key(advanced)]
    pulls_drift: bool = version == Nt40 && service_pack == 4;

    /// Whether a pull partner without a start time is logged as an error (Q194339).
    #[key(advanced)]
    blank_start_time_is_error: bool = version == Nt40 && service_pack < 4;

    /// Whether the PersonaNonGrata and PersonaGrata lists are searched as if sorted, so that
    /// entries of an unsorted list are missed (Q281445).
    persona_unsorted: bool = version == Nt40;

    /// Whether a group member is accepted even if its owner is blocked by PersonaNonGrata or
    /// PersonaGrata (Q312141).
    ///
    /// The lists then apply only to the owner of the record.
    persona_members_pass: bool = version == Nt40;

    /// The longest PersonaNonGrata list with which the service still starts (Q191775).
    #[key(range = 1..=1_000_000)]
    persona_max: usize = if from(Nt40, 4) { usize::MAX } else { 99 };

    /// Whether a partner's request for a version range without records is rejected (Q129113).
    #[key(advanced)]
    empty_range_is_error: bool = !from(Nt351, 0);

    /// Whether the server also passes the release of a 1D name to the NetBT client on the same host
    /// (Q162696).
    ///
    /// The article does not say which service pack fixes this; SP4 is assumed.
    release_1d_reaches_netbt: bool = from(Nt351, 0) && !from(Nt40, 4);

    /// How many times a failed pull is retried, once per pull interval (CommRetryCount). If the
    /// last retry fails too, the server skips its next three scheduled pulls from that partner.
    #[key(range = 0..=1000)]
    #[key(registry = (PULL_RULES, PullRules::RETRIES, Plain))]
    pull_retries: u32 = 3;

    /// If set, `pull_retries` does not apply: a failed pull is repeated at once, and after the n-th
    /// failure in a row the server waits n times this long (`pullRetryInterval`).
    ///
    /// The wait is at most the pull interval. The retries never end.
    #[key(setting, kind = Interval)]
    pull_retry_step: Option<SimDuration> = samba_ad.then_some(SimDuration::from_secs(30));

    /// Whether the server also logs accepted notifications and pulled records (LogDetailedEvents,
    /// Q176498).
    #[key(registry = (PARAMETERS, WinsParameters::LOG_DETAILED_EVENTS, Plain))]
    detailed_events: bool = false;

    /// Whether the interval between consistency checks counts from the end of the previous check
    /// (Q159599).
    ///
    /// The time of day of the checks then drifts.
    #[key(advanced)]
    checks_drift: bool = !from(Nt40, 4);

    /// The time between consistency checks. If unset, no periodic checks run (Q154410).
    #[key(kind = Interval)]
    #[key(registry = (CHECK_RULES, ConsistencyCheck::TIME_INTERVAL))]
    consistency_check: Option<SimDuration> = None;

    /// The maximum number of records verified in one consistency check.
    ///
    /// Source: Q154410.
    #[key(range = 1..=1_000_000)]
    #[key(registry = (CHECK_RULES, ConsistencyCheck::RECORDS_MAX, Plain))]
    verify_records_max: u32 = 30_000;

    /// Whether replicas are verified with a pull partner instead of with their owner (UseRplPnrs).
    #[key(registry = (CHECK_RULES, ConsistencyCheck::USE_PARTNERS, Plain))]
    verify_with_partners: bool = false;

    /// Whether database logging, which backups require, is enabled (LoggingOn).
    ///
    /// Source: Q155040.
    #[key(registry = (PARAMETERS, WinsParameters::LOGGING_ON, Plain))]
    logging: bool = true;

    /// Whether the server answers no requests until its first pull from a partner (InitTimePause,
    /// Q193887).
    #[key(registry = (PARAMETERS, WinsParameters::INIT_TIME_PAUSE, Plain))]
    pause_until_replicated: bool = false;

    /// Bugs to inject that no real version had, to test that `invariants_hold` detects them.
    injected_bugs: Vec<WinsInjectedBug> = Vec::new();

    /// The backup settings, or `None` if `BackupDirPath` is not set.
    #[part(
        name = "backup_every",
        at = backup.get_or_insert_default().every,
        kind = Interval,
        registry = (PARAMETERS, WinsParameters::BACKUP_PATH),
        help = "The time between database backups. If unset, no periodic backups are made \
                (Q160471).",
    )]
    #[part(
        name = "backup_at_stop",
        at = backup.get_or_insert_default().at_stop,
        registry = (PARAMETERS, WinsParameters::BACKUP_ON_TERMINATION),
        help = "Whether the database is backed up when the service stops (DoBackupOnTerm).",
    )]
    backup: Option<BackupSettings> = None;

    /// Number of records that one scavenging step handles before yielding to other work.
    #[key(skip = "the same in all versions; no scenario has needed another value")]
    scavenge_chunk: u32 = 500;

    /// The pause between two steps of a scavenging pass.
    #[key(skip = "the same in all versions; no scenario has needed another value")]
    scavenge_pause: SimDuration = SimDuration::from_millis(50);

    /// The step, in seconds, by which the TTL of burst mode responses increases. The first
    /// `burst_rung` responses get a TTL of one step, the next get two steps, and so on.
    #[key(skip = "the same in all versions; no scenario has needed another value")]
    burst_ttl_step: u32 = 300;

    /// The number of requests that the server answers in burst mode before it raises the TTL in its
    /// responses by one step.
    #[key(skip = "the same in all versions; no scenario has needed another value")]
    burst_rung: u32 = 100;

    /// The number of different TTLs that burst mode cycles through in its early responses. After
    /// the highest TTL, the cycle restarts at the lowest.
    #[key(skip = "the same in all versions; no scenario has needed another value")]
    burst_rungs: u32 = 10;

    /// Whether the server sends a release demand to a name's holder that fails to answer a
    /// challenge. This applies to challenges caused by a conflicting replica. MS-WINSRA specifies
    /// the demand, but Windows Server 2003 was observed not to send it.
    #[key(skip = "fixed by the Windows version; no scenario has needed another value")]
    demand_after_silence: bool = !from(W2k3, 0);

    /// Whether a stored record and a conflicting replica can be merged into one multihomed record
    /// when the name's holder answers the challenge. This was observed on Windows Server 2003.
    /// Earlier versions keep the stored record if the holder answers (MS-WINSRA 3.2.5).
    #[key(skip = "fixed by the Windows version; no scenario has needed another value")]
    replica_challenge_joins: bool = from(W2k3, 0);

    /// The smallest allowed value of `UpdateCount`, the number of changes after which a partner is
    /// notified.
    #[key(skip = "fixed by the Windows version; no scenario has needed another value")]
    update_count_min: u32 = if samba { 1 } else { UPDATE_COUNT };

    /// Whether only `<1B>` names and special groups are replicated. This corresponds to setting
    /// `ReplicationType` to 1 for all partners (Q251221).
    #[key(skip = "set in the host's registry")]
    only_domain_names: bool = false;

    /// Whether `ReplicationType` is supported (from 4.0, Q251221).
    #[key(skip = "fixed by the Windows version; no scenario has needed another value")]
    knows_replication_type: bool = from(Nt40, 0);

    /// Whether a response with a name field over 255 bytes is discarded (from W2K, MS-WINSRA
    /// `<8>`).
    #[key(skip = "fixed by the Windows version; no scenario has needed another value")]
    long_names_refused: bool = from(W2k, 0);

    /// Whether the server responds to a replication message whose header lacks the bits that
    /// identify WINS messages. Windows 2000 was observed to answer as if to a query for an empty
    /// name. Earlier versions log the message and drop it (event 4196 in 3.5).
    #[key(skip = "fixed by the Windows version; no scenario has needed another value")]
    answers_strange_messages: bool = from(W2k, 0);

    /// `PersonaNonGrata`: owners whose records are never pulled (Q135922).
    #[key(skip = "has its own key, which takes hosts whose addresses are resolved on loading")]
    #[key(registry = (PARTNERS, PartnerRules::PERSONA_NON_GRATA))]
    persona_non_grata: Vec<Ipv4Addr> = Vec::new();

    /// `PersonaGrata` with `PersonaMode` (W2K SP1 and later, Q312964): the only owners whose
    /// records are pulled.
    #[key(skip = "set in the host's registry")]
    #[key(registry = (PARTNERS, PartnerRules::PERSONA_GRATA))]
    persona_grata: Option<Vec<Ipv4Addr>> = None;

    /// Whether the service fails to start if the `PersonaNonGrata` list has more than 99 entries
    /// and contains a duplicate (Q191775). NT 4.0 has this bug even with SP4 or later.
    #[key(skip = "fixed by the Windows version; no scenario has needed another value")]
    persona_twice_fails: bool = !from(W2k, 0);

    /// `SpTime` of the consistency check: the time of day of the first check.
    #[key(skip = "set in the host's registry")]
    #[key(registry = (CHECK_RULES, ConsistencyCheck::START_TIME))]
    consistency_check_at: SimDuration = hours(2);

    /// Whether a replica that a consistency check confirms is wrongly given a new version ID from
    /// this server's counter. The replica keeps its original owner (Q187555, 4.0 until SP3).
    #[key(skip = "fixed by the Windows version; no scenario has needed another value")]
    checks_renumber: bool = version == Nt40 && service_pack < 4;

    /// The settings for multicast announcements (3.51 and later), or `None` to send no
    /// announcements. Windows always sends them. Here they are off by default, because they matter
    /// only if some server enables `use_found_partners`.
    #[part(
        name = "multicast.interval",
        skip = "set in the host's registry",
        registry = (PARAMETERS, WinsParameters::MULTICAST_INTERVAL),
    )]
    #[part(
        name = "multicast.ttl",
        skip = "set in the host's registry",
        registry = (PARAMETERS, WinsParameters::MULTICAST_TTL),
    )]
    multicast: Option<MulticastSettings> = None;

    /// `UseSelfFndPnrs`: whether servers that announce themselves by multicast automatically become
    /// push and pull partners.
    #[key(skip = "set in the host's registry")]
    #[key(registry = (PARAMETERS, WinsParameters::USE_SELF_FOUND_PARTNERS, Plain))]
    use_found_partners: bool = false;
}

/// A timer or limit outside its documented range.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("{} {}", self.field(), self.problem())]
pub enum ProfileError {
    /// A duration in the profile is shorter than its documented minimum.
    TooShort {
        /// The name of the profile field.
        field: &'static str,
        /// The duration that the field is set to, which is less than `minimum`.
        value: SimDuration,
        minimum: SimDuration,
    },
    /// A duration in the profile is longer than its documented maximum.
    TooLong {
        /// The name of the profile field.
        field: &'static str,
        /// The duration that the field is set to, which is greater than `maximum`.
        value: SimDuration,
        maximum: SimDuration,
    },
    /// A number in the profile is outside its allowed range.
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

impl ProfileError {
    /// Returns the name of the profile field whose value is out of range.
    pub fn field(&self) -> &'static str {
        match *self {
            Self::TooShort { field, .. }
            | Self::TooLong { field, .. }
            | Self::OutOfRange { field, .. } => field,
        }
    }

    /// Returns the part of the message that follows the name of the field.
    pub(crate) fn problem(&self) -> String {
        match self {
            Self::TooShort { value, minimum, .. } => {
                format!("is {value}, below its minimum of {minimum}")
            }
            Self::TooLong { value, maximum, .. } => {
                format!("is {value}, above its maximum of {maximum}")
            }
            Self::OutOfRange { value, low, high, .. } => {
                format!("is {value}, but must be from {low} to {high}")
            }
        }
    }
}

/// The default and minimum value of `UpdateCount` (Q135922, Q147356).
pub const UPDATE_COUNT: u32 = 20;
/// The smallest value of `BurstQueSize` (Q184693).
const BURST_QUEUE_MIN: u64 = 50;
/// The largest value of `BurstQueSize` (Q184693).
const BURST_QUEUE_MAX: u64 = 5000;
/// The largest value of `VersCounterStartVal`.
const VERSION_START_MAX: u64 = 0x7FFF_FFFF;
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
        let timeout = if nt {
            self.extinction_timeout
        } else {
            self.extinction_timeout.max(self.renewal_interval)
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
        let mut timer = |field, value, minimum, maximum| {
            if self.version.is_samba() {
                within(field, value, SimDuration::from_secs(1), longest);
            } else {
                within(field, value, minimum, maximum);
            }
        };
        timer(Self::RENEWAL_INTERVAL, self.renewal_interval, SimDuration::from_mins(40), longest);
        // At least the renewal interval in NT (Q142305), and always at least twice the minimum
        // renewal interval (Q135922).
        let least = if nt { self.renewal_interval.max(EXTINCTION_MIN) } else { EXTINCTION_MIN };
        timer(Self::EXTINCTION_INTERVAL, self.extinction_interval, least, longest_nt);
        timer(Self::EXTINCTION_TIMEOUT, self.extinction_timeout, hours(24), longest_nt);
        let verify_min = hours(576).max(self.extinction_interval * 3);
        let verify_max = SimDuration::from_secs(9999 * 3600 + 59 * 60 + 59);
        timer(Self::VERIFICATION_INTERVAL, self.verification_interval, verify_min, verify_max);
        // A periodic task needs a positive interval.
        let tick = SimDuration::from_millis(1);
        for (field, time) in [
            (Self::SCAVENGE_EVERY, self.scavenge_every),
            (Self::TTL_MIN, self.ttl_min),
            (Self::TTL_MAX, self.ttl_max),
            (Self::UPDATE_COUNT_PERIOD, self.update_count_period),
            (Self::PULL_RETRY_STEP, self.pull_retry_step),
        ] {
            if let Some(time) = time {
                within(field, time, SimDuration::from_secs(1), longest);
            }
        }
        within("scavenge_pause", self.scavenge_pause, tick, longest);
        within(Self::CHALLENGE_INTERVAL, self.challenge_interval, tick, hours(1));
        if let Some(every) = self.consistency_check {
            within(Self::CONSISTENCY_CHECK, every, SimDuration::from_secs(21_600), longest);
        }
        let day = SimDuration::from_days(1) - SimDuration::from_secs(1);
        within("consistency_check_at", self.consistency_check_at, SimDuration::ZERO, day);
        if let Some(multicast) = self.multicast {
            within("multicast.interval", multicast.interval, SimDuration::from_secs(2400), longest);
        }
        if let Some(backup) = self.backup.filter(|backup| !backup.every.is_zero()) {
            within(Self::BACKUP_EVERY, backup.every, SimDuration::from_mins(1), longest);
        }
    }

    fn check_counts(&self, errors: &mut Vec<ProfileError>) {
        let mut within = |field, value: u64, low: u64, high: u64| {
            if !(low..=high).contains(&value) {
                errors.push(ProfileError::OutOfRange { field, value, low, high });
            }
        };
        let all = u64::from(u32::MAX);
        within(
            Self::BURST_QUEUE_SIZE,
            u64::from(self.burst_queue_size),
            BURST_QUEUE_MIN,
            BURST_QUEUE_MAX,
        );
        within(Self::REGISTRATION_QUEUE_MAX, u64::from(self.registration_queue_max), 1, all);
        within("burst_ttl_step", u64::from(self.burst_ttl_step), 1, all);
        within("burst_rung", u64::from(self.burst_rung), 1, all);
        within("burst_rungs", u64::from(self.burst_rungs), 1, all);
        within(Self::CHALLENGE_TRIES, u64::from(self.challenge_tries), 1, 255);
        within(Self::MEMBERS_MAX, self.members_max as u64, 1, super::MEMBERS_MAX as u64);
        within("scavenge_chunk", u64::from(self.scavenge_chunk), 1, all);
        within(Self::CHALLENGES_MAX, self.challenges_max as u64, 1, u64::from(u16::MAX));
        within(Self::VERSION_START, self.version_start, 0, VERSION_START_MAX);
        within(Self::OWNERS_MAX, self.owners_max as u64, 1, u64::MAX);
        if self.consistency_check.is_some() {
            within(Self::VERIFY_RECORDS_MAX, u64::from(self.verify_records_max), 1000, all);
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
