//! The scenario keys and values that configure a WINS server.

use crate::nbt::model::client_config::NameScopeKeys;
use winstorm_base::SimDuration;
use winstorm_language::{Keys, Overrides, Spanned};
use winstorm_scenario::defaults::ToScenarioValue;
use winstorm_scenario::document::Item;
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::parameters::ListItem;

use crate::wins::{
    CommitMode, GroupMask, NameKind, RecordState, StaticType, WinsInjectedBug, WinsProfile,
    WinsVersion,
};
use winstorm_scenario::grammar::Kind;
use winstorm_scenario::parameters::{Parameters, keyword_enum, parameters};

keyword_enum! { CommitMode { "lazy" => Lazy, "strict" => Strict } }
keyword_enum! { RecordState { "active" => Active, "released" => Released, "tombstone" => Tombstone } }
keyword_enum! { NameKind {
    "unique" => Unique,
    "group" => Group,
    "internet-group" => InternetGroup,
    "multihomed" => Multihomed,
} }
keyword_enum! { StaticType {
    "unique" => Unique,
    "group" => Group,
    "domain-name" => DomainName,
    "internet-group" => InternetGroup,
    "multihomed" => Multihomed,
} }
keyword_enum! { WinsInjectedBug {
    "forgets-version-counter" => ForgetsVersionCounter,
    "answers-before-commit" => AnswersBeforeCommit,
    "no-challenge" => NoChallenge,
    "replica-overwrites-owner" => ReplicaOverwritesOwner,
    "release-by-stranger" => ReleaseByStranger,
} }

impl ToScenarioValue for GroupMask {
    fn to_scenario_value(&self, kind: &Kind) -> Option<String> {
        format!("{:032x}", u128::from_be_bytes(self.0)).to_scenario_value(kind)
    }
}

/// Reads a list of special group masks. If any entry is not a valid mask, the whole list is
/// ignored.
impl ListItem for GroupMask {
    const LIST: Kind = List(&Text);
    fn read_item(node: &Item) -> Option<GroupMask> {
        GroupMask::parse(node.text()?)
    }
}

/// The server profile parameters that a scenario can set individually.
pub const PARAMETERS: Parameters<WinsProfile> = parameters! {
    profiles: super::plan::default_profiles();
    WinsProfile {
        renewal_interval: Interval,
            "How long a registration stays active without a refresh (RefreshInterval).";
        extinction_interval: Interval,
            "How long a record stays released before it becomes a tombstone (TombStoneInterval).";
        extinction_timeout: Interval,
            "How long a tombstone is kept before it is deleted (TombStoneTimeOut).";
        ttl_min: Interval,
            "The shortest lifetime of a registration (`min wins ttl`). If set, the server grants \
             the lifetime that the client requests, within the limits.";
        ttl_max: Interval,
            "The longest lifetime of a registration (`max wins ttl`). If unset, it is the renewal \
             interval.";
        echoes_ttl: Switch,
            "Whether a registration response repeats the requested TTL, even if the server keeps \
             the name for another time.";
        expires_on_time: Switch,
            "Whether the server stops answering for a name at the moment it expires, instead of at \
             the next scavenging pass.";
        verification_interval: Interval,
            "The age at which an active replica is verified with its owner (VerifyInterval).";
        scavenge_every: Interval,
            "The time between scavenging passes. If unset, it is half the renewal interval \
             (Q138272).";
        replica_tombstones_wait: Duration,
            "How long the server must have been running before it deletes tombstones of other \
             owners.";
        own_tombstones_wait: Switch,
            "Whether `replica_tombstones_wait` also applies to the server's own tombstones.";
        tombstone_replicas_stay_long: Switch,
            "Whether a pulled tombstone is kept for the verification interval instead of the \
             extinction timeout (Q162766).";
        scavenger_starts_wrong: Switch,
            "Whether a scavenging pass starts at the version where the previous pass ended, so \
             that older records are never scavenged (Q149318).";
        scavenge_drops_statics: Switch,
            "Whether scavenging wrongly deletes the static replicas beyond \
             `statics_dropped_above` (Q164631).";
        statics_dropped_above: Number(0, 1_000_000),
            "The number of static replicas that survive `scavenge_drops_statics`.";
        challenge_tries: Number(1, 255),
            "The number of queries sent to each address in a name challenge (ChlMaxNoOfRetries).";
        challenge_interval: Interval,
            "The wait after the first query of a name challenge (InitChlRetryInterval).";
        challenge_doubles: Switch,
            "Whether the wait doubles each time a challenge query is repeated (Q173519).";
        challenge_joins: Switch,
            "Whether a record becomes multihomed when the challenged name owner responds with a \
             list that includes the new address.";
        multihomed_needs_holder: Switch,
            "Whether a multihomed registration is refused if the challenged name owner does not \
             defend the name.";
        challenges_max: Number(1, 65_535),
            "The maximum number of name challenges in progress. Requests that need another one \
             are dropped.";
        wack_ttl: Number(0, 3600),
            "The base TTL, in seconds, of a WACK (wait for acknowledgment) response.";
        wack_ttl_per_address: Number(0, 3600),
            "The seconds added to the TTL of a WACK for each stored address.";
        query_ttl: Number(0, 1_000_000), "The TTL, in seconds, of positive query responses.";
        prepend_1b: Switch,
            "Whether the response to a 1C query starts with the owner of the 1B name \
             (Prepend1BTo1CQueries).";
        randomize_1c: Switch,
            "Whether a 1C list is rotated by a random amount for each query (Randomize1cList, \
             Q231305).";
        members_max: Number(1, 25),
            "The maximum number of addresses in a group or multihomed record.";
        newest_member_first: Switch,
            "Whether a 1C list starts with its newest member and has the same order on all \
             partners.";
        members_expire_together: Switch,
            "Whether a refresh by one member of a 1C group renews all members.";
        dns_proxy: Switch,
            "Whether the real server looks up unknown computer names in DNS (`dns proxy`). This is \
             not simulated, and causes a warning if the scenario has a DNS server.";
        migrate_on: Switch,
            "Whether static unique and multihomed records can be replaced like dynamic ones \
             (MigrateOn).";
        migrate_on_1c: Switch, "Whether `migrate_on` also applies to static 1C records (Q171794).";
        group_overruns_static: Switch,
            "Whether a group registration turns a static unique record into a group with both \
             addresses (Q161432).";
        group_overwrites_static: Switch,
            "Whether a group registration overwrites the address of a static unique record \
             (Q166502).";
        static_members_stay: Switch,
            "Whether the server refuses to delete a single address from a static multihomed \
             record (Q150731).";
        special_group_masks,
            "Masks of 32 hexadecimal digits for the group names that are treated as special \
             groups (SPEC_GRP_MASKS).";
        burst_handling: Switch,
            "Whether registrations are acknowledged immediately, with a short TTL, when the queue \
             is long (BurstHandling, Q184693).";
        burst_queue_size: Number(50, 5000),
            "The queue length at which burst handling begins (BurstQueSize).";
        registration_queue_max: Number(1, 1_000_000),
            "The registration queue length beyond which requests are dropped.";
        burst_answers_in_full: Switch,
            "Whether a server with a full registration queue sends ordinary positive responses \
             without storing the names (Q154410).";
        burst_enters_later: Switch,
            "Whether a registration that was acknowledged in burst mode stays queued and is \
             stored later.";
        commit,
            "Whether positive responses are sent before (`lazy`) or after (`strict`) the change \
             is on disk.";
        version_start: Number(0, 0x7FFF_FFFF),
            "The minimum starting value of the version counter (VersCounterStartVal, Q135405).";
        only_configured_partners: Switch,
            "Whether the server replicates only with its configured partners (RplOnlyWCnfPnrs).";
        statics_to_non_partners: Switch,
            "Whether static records are sent to servers that are not configured partners.";
        sends_statics: Switch,
            "Whether static records are sent to other servers. Samba does not send those that \
             have no `versionID`.";
        static_stops_pull: Switch,
            "Whether every pull fails at the first replica that is static or conflicts with a \
             static record.";
        persistent_associations: Switch,
            "Whether replication connections stay open between exchanges.";
        replica_beats_own: Switch,
            "Whether an active replica replaces an active record that this server owns, without a \
             challenge (Q136571).";
        merge_takes_ownership: Switch,
            "Whether the owner of a special group can change when the server merges a replica \
             into it (Q168076).";
        push_on_1c_tombstone: Switch,
            "Whether the server notifies its partners when one of its active 1C records conflicts \
             with another owner's tombstone (Q216585).";
        merge_keeps_version: Switch,
            "Whether a special group keeps its version ID when a replica adds members, so that \
             they do not replicate further (Q140978).";
        merge_always_takes_ownership: Switch,
            "Whether merging a replica into a group takes ownership and assigns a new version ID \
             even if no member was added (Q190506).";
        full_merge_takes_version: Switch,
            "Whether merging a replica into a full group assigns a new version ID, so that the \
             group replicates at every pull.";
        merged_groups_never_age: Switch,
            "Whether a special group never expires once it has been merged with a replica \
             (Q190506).";
        bad_replica_stops_pull: Switch,
            "Whether a pull stops at the first record whose state is invalid for a replica \
             (Q190506).";
        scavenge_raises_replicas: Switch,
            "Whether scavenging wrongly assigns a new local version ID to each replica that it \
             verifies (Q187555).";
        static_1c_merges: Switch,
            "Whether replication merges a static and a dynamic 1C record of the same name \
             (Q219295).";
        multihomed_replicas_stick: Switch,
            "Whether an active multihomed replica is never replaced by another owner's replica \
             (Q135277).";
        serves_first_adapter: Switch,
            "Whether a multihomed server listens only on its first adapter (Q121003).";
        answers_from_first_adapter: Switch,
            "Whether responses always come from the first adapter's address, whichever address \
             was queried (Q152705).";
        pulls_by_route: Switch,
            "Whether a multihomed server opens replication connections from the adapter that has \
             the route to the partner (Q139380).";
        partners_max: Number(1, 1_000_000),
            "The maximum number of replication partners. Further partners never replicate \
             (Q191428).";
        owners_max: Number(1, 1_000_000),
            "The maximum number of record owners that the server can track (Q139411, Q219315).";
        update_count_ignored: Switch,
            "Whether every registration triggers a push notification, regardless of UpdateCount \
             (Q126132).";
        update_count_period: Interval,
            "The period in which the number of changes must reach a partner's `after_changes` \
             (`wreplsrv:periodic_interval`). If unset, changes accumulate.";
        propagation_circulates: Switch,
            "Whether a propagated push notification can circulate forever in a ring of servers \
             (Q129816).";
        past_start_time_ignored: Switch,
            "Whether the start time for pulls is ignored if it has already passed when the \
             service starts (Q171997).";
        pulls_drift: Switch,
            "Whether the pull interval counts from the end of the previous pull, so that pull \
             times drift (Q196209).";
        blank_start_time_is_error: Switch,
            "Whether a pull partner without a start time is logged as an error (Q194339).";
        persona_unsorted: Switch,
            "Whether the PersonaNonGrata and PersonaGrata lists are searched as if sorted, so \
             that entries of an unsorted list are missed (Q281445).";
        persona_members_pass: Switch,
            "Whether a group member is accepted even if its owner is blocked by PersonaNonGrata \
             or PersonaGrata (Q312141).";
        persona_max: Number(1, 1_000_000),
            "The longest PersonaNonGrata list with which the service still starts (Q191775).";
        empty_range_is_error: Switch,
            "Whether a partner's request for a version range without records is rejected \
             (Q129113).";
        release_1d_reaches_netbt: Switch,
            "Whether the server also passes the release of a 1D name to the NetBT client on the \
             same host (Q162696).";
        pull_retries: Number(0, 1000),
            "How many times a failed pull is retried, once per pull interval (CommRetryCount). If \
             the last retry fails too, the server skips its next three scheduled pulls from that \
             partner.";
        pull_retry_step: Interval,
            "If set, `pull_retries` does not apply: a failed pull is repeated at once, and after \
             the n-th failure in a row the server waits n times this long (`pullRetryInterval`).";
        detailed_events: Switch,
            "Whether the server also logs accepted notifications and pulled records \
             (LogDetailedEvents, Q176498).";
        checks_drift: Switch,
            "Whether the interval between consistency checks counts from the end of the previous \
             check (Q159599).";
        consistency_check: Interval,
            "The time between consistency checks. If unset, no periodic checks run (Q154410).";
        verify_records_max: Number(1, 1_000_000),
            "The maximum number of records verified in one consistency check.";
        verify_with_partners: Switch,
            "Whether replicas are verified with a pull partner instead of with their owner \
             (UseRplPnrs).";
        logging: Switch, "Whether database logging, which backups require, is enabled (LoggingOn).";
        pause_until_replicated: Switch,
            "Whether the server answers no requests until its first pull from a partner \
             (InitTimePause, Q193887).";
        injected_bugs,
            "Bugs to inject that no real version had, to test that `invariants_hold` detects them.";
    }
    within {
        backup_every = |p| &mut p.backup.get_or_insert_default().every, Interval,
            "The time between database backups. If unset, no periodic backups are made (Q160471).";
        backup_at_stop = |p| &mut p.backup.get_or_insert_default().at_stop, Switch,
            "Whether the database is backed up when the service stops (DoBackupOnTerm).";
    }
    without {
        version service_pack: "set by the host's `profile` and by `software`";
        backup: "set by `backup_every` and `backup_at_stop`";
        persona_non_grata:
            "has its own key, which takes hosts whose addresses are resolved on loading";
        only_domain_names persona_grata multicast use_found_partners consistency_check_at:
            "set in the host's registry, under the value names that the articles give";
        demand_after_silence replica_challenge_joins update_count_min knows_replication_type
        long_names_refused answers_strange_messages persona_twice_fails checks_renumber:
            "fixed by the Windows version; no scenario has needed another value";
        scavenge_chunk scavenge_pause burst_ttl_step burst_rung burst_rungs:
            "the same in all versions; no scenario has needed another value";
    }
};

impl winstorm_language::Profile for WinsProfile {
    const PARAMETERS: Parameters<Self> = PARAMETERS;
}

/// The keys of a WINS server: a host's `wins` table, or the `server` table of a cluster resource.
#[derive(Keys)]
#[keys(table = "a WINS server")]
pub struct ServerKeys<'a> {
    /// The program that serves WINS: Microsoft's service, the server of a Samba domain controller,
    /// or Samba's nmbd, which cannot replicate. Default: `windows`; on a Samba host, `samba-ad` if
    /// the server lists partners and otherwise `nmbd`.
    pub software: Spanned<'a, Option<Software>>,
    /// The servers that are both pull and push partners of this server. Default: none.
    #[key(kind = Refs("WINS server"))]
    pub partners: Spanned<'a, &'a [Item]>,
    /// The servers that this server pulls records from. Default: none.
    #[key(kind = List(&Either(PULLS)))]
    pub pull_from: Spanned<'a, &'a [Item]>,
    /// The servers that this server notifies of changes. Default: none.
    #[key(kind = List(&Either(PUSHES)))]
    pub push_to: Spanned<'a, &'a [Item]>,
    /// The settings of the partners that have none of their own.
    #[key(flatten)]
    pub partner_defaults: PartnerDefaultKeys<'a>,
    /// How long after the host's other services WINS starts.
    #[key(default = "0s")]
    pub starts_after: SimDuration,
    /// How the database is stored: `table` is the name table with an undo log, and `redb` is a real
    /// database file on the simulated disk. Default: `table`, or `redb` in a cluster.
    pub store: Spanned<'a, Option<StoreKind>>,
    /// The static mappings that the server has from the start. Default: none.
    #[key(kind = List(&Table(StaticKeys::SPEC)))]
    pub statics: &'a [Item],
    /// The owners whose records are never pulled (PersonaNonGrata). Default: none.
    #[key(kind = List(&HostOrAddress))]
    pub persona_non_grata: Spanned<'a, &'a [Item]>,
    /// The LMHOSTS files that are imported when the service starts. Default: none.
    #[key(kind = Either(&[Text, List(&Text)]))]
    pub lmhosts: &'a [Item],
    /// The keys that override parameters of the server's profile.
    #[key(flatten)]
    pub parameters: Overrides<'a, WinsProfile>,
}

/// A program that serves WINS.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Software {
    /// Microsoft's service.
    Windows,
    /// The server of a Samba domain controller.
    SambaAd,
    /// Samba's nmbd.
    Nmbd,
}

keyword_enum! { Software { "windows" => Windows, "samba-ad" => SambaAd, "nmbd" => Nmbd } }

impl Software {
    /// Returns the version of a Samba server. That of Microsoft's service depends on the host.
    pub fn samba_version(self) -> Option<WinsVersion> {
        match self {
            Software::Windows => None,
            Software::SambaAd => Some(WinsVersion::SambaAd),
            Software::Nmbd => Some(WinsVersion::Nmbd),
        }
    }
}

/// The representation of a simulated server's database.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum StoreKind {
    /// The name table with an undo log.
    Table,
    /// A database file on the simulated disk.
    Redb,
}

keyword_enum! { StoreKind { "table" => Table, "redb" => Redb } }

/// The keys that apply to each replication partner whose entry has no value of its own.
#[derive(Keys)]
pub struct PartnerDefaultKeys<'a> {
    /// The time between pulls from partners that have no `interval` of their own.
    #[key(kind = Interval, default = "30min")]
    pub pull_interval: Spanned<'a, SimDuration>,
    /// The number of changes, at least 20 on Windows, after which push partners are notified
    /// (UpdateCount). Default: 20; Samba sends no notifications.
    #[key(range = 0..=1_000_000)]
    pub push_after_changes: Spanned<'a, Option<u32>>,
}

/// The key that pull and push partner entries share.
#[derive(Keys)]
pub struct PartnerKeys<'a> {
    /// The WINS server that is the replication partner.
    #[key(required, kind = Ref("WINS server"))]
    pub host: Option<&'a Item>,
}

/// The keys of an entry of `pull_from`.
#[derive(Keys)]
#[keys(table = "a pull partner entry")]
pub struct PullKeys<'a> {
    /// The key that names the partner.
    #[key(flatten)]
    pub partner: PartnerKeys<'a>,
    /// The time between pulls, or `none` to leave the interval blank (Q147356). Default: the
    /// server's `pull_interval`.
    #[key(kind = Either(&[Interval, Keyword(&[NO_INTERVAL])]))]
    pub interval: Spanned<'a, Option<SimDuration>>,
    /// The time of day of the first pull (SpTime). Default: none; the interval counts from the
    /// start of the service.
    #[key(kind = TimeOfDay)]
    pub at: Option<SimDuration>,
    /// Whether the server pulls from this partner when the service starts.
    #[key(default = true)]
    pub on_start: bool,
    /// Whether 1C members pulled from this partner have high precedence (MemberPrec).
    #[key(default = false)]
    pub high_precedence: bool,
}

/// The value of a pull partner's `interval` that turns periodic pulls off.
const NO_INTERVAL: &str = "none";

impl PullKeys<'_> {
    /// Returns the time between pulls: `default` if the entry has no `interval`, and `None` if it
    /// leaves the interval blank.
    pub fn interval_or(&self, default: SimDuration) -> Option<SimDuration> {
        if self.interval.item().and_then(Item::text) == Some(NO_INTERVAL) {
            return None;
        }
        Some(self.interval.value.unwrap_or(default))
    }
}

/// The keys of an entry of `push_to`.
#[derive(Keys)]
#[keys(table = "a push partner entry")]
pub struct PushKeys<'a> {
    /// The key that names the partner.
    #[key(flatten)]
    pub partner: PartnerKeys<'a>,
    /// The number of changes, at least 20 on Windows, after which this partner is notified.
    /// Default: the server's `push_after_changes`.
    #[key(range = 0..=1_000_000)]
    pub after_changes: Spanned<'a, Option<u32>>,
    /// Whether the server notifies this partner when the service starts.
    #[key(default = false)]
    pub on_start: bool,
    /// Whether this partner is notified when the address of a name changes (RplOnAddressChg).
    #[key(default = false)]
    pub on_address_change: bool,
    /// Whether only dynamic records are sent to this partner (OnlyDynRecs).
    #[key(default = false)]
    pub only_dynamic: bool,
}

/// The ways to write a pull partner.
pub(super) const PULLS: &[Kind] = &[Kind::Ref("WINS server"), Kind::Table(PullKeys::SPEC)];

/// The ways to write a push partner.
pub(super) const PUSHES: &[Kind] = &[Kind::Ref("WINS server"), Kind::Table(PushKeys::SPEC)];

/// The keys of a static mapping.
#[derive(Keys)]
#[keys(table = "a static mapping")]
pub struct StaticKeys<'a> {
    /// The NetBIOS name to map. If it has a suffix, only that one record is created.
    #[key(required, kind = Name)]
    pub name: Option<&'a str>,
    #[key(flatten)]
    pub(crate) scope: NameScopeKeys<'a>,
    /// The type of the mapping, as in WINS Manager. For the internet group of Q140064, which is the
    /// name's 1C record, write `kind = "domain-name"` or use the profile `nt351`: from NT 4.0 on,
    /// `internet-group` creates 00, 03 and 20 records instead.
    #[key(default = "unique")]
    pub kind: StaticType,
    /// The addresses of the name: one for a unique mapping, otherwise 1 to 25. Default: none, which
    /// only a `group` allows.
    #[key(kind = List(&HostOrAddress))]
    pub addresses: Spanned<'a, &'a [Item]>,
}

#[cfg(test)]
mod tests {
    use super::*;

    // `serve` and the importer use the constant, which an attribute cannot refer to.
    #[test]
    fn the_default_pull_interval_is_that_of_the_server() {
        let keys = PartnerDefaultKeys::read(Default::default());
        assert_eq!(keys.pull_interval.value, crate::wins::PULL_INTERVAL);
    }
}
