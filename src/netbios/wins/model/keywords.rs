//! The scenario keys and values that configure a WINS server.

use crate::nbt::model::keywords::NAME_SCOPE;
use winstorm_scenario::defaults::ToScenarioValue;
use winstorm_scenario::document::Item;
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::parameters::{EnumKind, ListItem};

use crate::wins::{
    CommitMode, GroupMask, NameKind, RecordState, StaticType, WinsInjectedBug, WinsProfile,
};
use winstorm_scenario::grammar::{Kind, Spec, key, required_key, spec};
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
        renewal_interval: Interval, "How long a registration holds (RefreshInterval).";
        extinction_interval: Interval, "From released to tombstone (TombStoneInterval).";
        extinction_timeout: Interval, "From tombstone to gone (TombStoneTimeOut).";
        verification_interval: Interval, "After which a replica is verified (VerifyInterval).";
        scavenge_every: Interval, "Default: half the renewal interval (Q138272).";
        replica_tombstones_wait: Duration, "Uptime before replica tombstones are deleted.";
        own_tombstones_wait: Switch, "Whether own tombstones wait as long.";
        tombstone_replicas_stay_long: Switch, "Q162766.";
        scavenger_starts_wrong: Switch, "Q149318.";
        scavenge_drops_statics: Switch, "Q164631.";
        statics_dropped_above: Number(0, 1_000_000), "Static replicas that survive it.";
        challenge_tries: Number(1, 255), "Queries in a challenge (ChlMaxNoOfRetries).";
        challenge_interval: Interval, "Wait after the first (InitChlRetryInterval).";
        challenge_doubles: Switch, "Whether each further wait doubles (Q173519).";
        challenge_joins: Switch, "Whether a shared answer makes a multihomed record.";
        challenges_max: Number(1, 65_535), "Challenges under way.";
        wack_ttl: Number(0, 3600), "Seconds in a WACK...";
        wack_ttl_per_address: Number(0, 3600), "...and per stored address.";
        query_ttl: Number(0, 1_000_000), "Seconds in positive query answers.";
        prepend_1b: Switch, "Prepend1BTo1CQueries.";
        randomize_1c: Switch, "Randomize1cList (Q231305).";
        members_max: Number(1, 25), "Addresses in a group or multihomed record.";
        migrate_on: Switch, "MigrateOn: statics give way like dynamics. Default false.";
        migrate_on_1c: Switch, "Whether that reaches 1C (Q171794).";
        group_overruns_static: Switch, "Q161432.";
        group_overwrites_static: Switch, "Q166502.";
        static_members_stay: Switch, "Q150731.";
        malformed_stops: Switch, "Q155701.";
        special_group_masks, "SPEC_GRP_MASKS: 32 hexadecimal digits each.";
        burst_handling: Switch, "BurstHandling (Q184693).";
        burst_queue_size: Number(50, 5000), "BurstQueSize.";
        registration_queue_max: Number(1, 1_000_000), "Beyond it requests are dropped.";
        burst_answers_in_full: Switch, "Q154410.";
        burst_enters_later: Switch, "Whether an early answered request stays queued.";
        commit, "When answers leave. Default lazy.";
        version_start: Number(0, 0x7FFF_FFFF), "VersCounterStartVal (Q135405).";
        only_configured_partners: Switch, "RplOnlyWCnfPnrs. Default true.";
        statics_to_non_partners: Switch, "Whether unlisted pullers get statics.";
        persistent_associations: Switch, "Whether associations stay open.";
        replica_beats_own: Switch, "Q136571.";
        merge_takes_ownership: Switch, "Q168076.";
        push_on_1c_tombstone: Switch, "Q216585.";
        merge_keeps_version: Switch, "Q140978.";
        merge_always_takes_ownership: Switch, "Q190506, before the fix of the fix.";
        merged_groups_never_age: Switch, "Q190506.";
        bad_replica_stops_pull: Switch, "Q190506.";
        scavenge_raises_replicas: Switch, "Q187555.";
        static_1c_merges: Switch, "Q219295.";
        multihomed_replicas_stick: Switch, "Q135277.";
        serves_first_adapter: Switch, "Whether it hears no other of several (Q121003).";
        answers_from_first_adapter: Switch, "Whatever address was asked (Q152705).";
        pulls_by_route: Switch, "From the adapter that leads there (Q139380).";
        partners_max: Number(1, 1_000_000), "Partners that replicate (Q191428).";
        owners_max: Number(1, 1_000_000), "Owners that are known (Q139411, Q219315).";
        update_count_ignored: Switch, "Q126132.";
        propagation_circulates: Switch, "Q129816.";
        past_start_time_ignored: Switch, "Q171997.";
        pulls_drift: Switch, "Q196209.";
        blank_start_time_is_error: Switch, "Q194339.";
        persona_unsorted: Switch, "Q281445.";
        persona_members_pass: Switch, "Q312141.";
        persona_max: Number(1, 1_000_000), "Entries of PersonaNonGrata (Q191775).";
        empty_range_is_error: Switch, "Q129113.";
        release_1d_reaches_netbt: Switch, "Q162696.";
        pull_retries: Number(0, 1000), "CommRetryCount.";
        detailed_events: Switch, "LogDetailedEvents (Q176498). Default false.";
        checks_drift: Switch, "Q159599.";
        consistency_check: Interval, "Time between consistency checks (Q154410).";
        verify_records_max: Number(1, 1_000_000), "Records verified in one run.";
        verify_with_partners: Switch, "UseRplPnrs.";
        logging: Switch, "LoggingOn. Default true.";
        pause_until_replicated: Switch, "InitTimePause (Q193887).";
        injected_bugs, "Mistakes no version made, for `invariants_hold` to find.";
    }
    within {
        backup_every = |p| &mut p.backup.get_or_insert_default().every, Interval, "Backups; none unless set (Q160471).";
        backup_at_stop = |p| &mut p.backup.get_or_insert_default().at_stop, Switch, "DoBackupOnTerm.";
    }
    without {
        version service_pack: "the host's `profile`";
        backup: "its parts have keys";
        persona_non_grata: "its key takes hosts, whose addresses only the loader knows";
        only_domain_names persona_grata multicast use_found_partners consistency_check_at:
            "set in the host's registry, under the names of the articles";
        demand_after_silence replica_challenge_joins update_count_min knows_replication_type
        long_names_refused answers_strange_messages persona_twice_fails checks_renumber:
            "as the version has it: no scenario was in need of another value";
        scavenge_chunk scavenge_pause burst_ttl_step burst_rung burst_rungs:
            "the same in all versions: no scenario was in need of another value";
    }
};

/// The keys of a pull partner entry.
pub static PULL: Spec = spec(
    "a pull partner entry",
    &[
        required_key("host", Ref("WINS server"), "The other server."),
        key(
            "interval",
            Either(&[Interval, Keyword(&["none"])]),
            "Time between pulls; none: left blank (Q147356). Default: the server's pull_interval.",
        ),
        key("at", TimeOfDay, "Time of day of the first pull (SpTime)."),
        key("on_start", Switch, "Whether it pulls at service start. Default true."),
        key("high_precedence", Switch, "MemberPrec of 1C members from there. Default false."),
    ],
);

/// The keys of a push partner entry.
pub static PUSH: Spec = spec(
    "a push partner entry",
    &[
        required_key("host", Ref("WINS server"), "The other server."),
        key("after_changes", Number(0, 1_000_000), "Changes before a notification; at least 20."),
        key("on_start", Switch, "Whether it notifies at service start. Default false."),
        key("on_address_change", Switch, "RplOnAddressChg. Default false."),
        key("only_dynamic", Switch, "OnlyDynRecs. Default false."),
    ],
);

pub(super) const PULLS: &[Kind] = &[Ref("WINS server"), Table(&PULL)];

pub(super) const PUSHES: &[Kind] = &[Ref("WINS server"), Table(&PUSH)];

/// The keys of a WINS server.
pub static SERVER: Spec = Spec {
    more: PARAMETERS.keys,
    ..spec(
        "a WINS server",
        &[
            key("partners", Refs("WINS server"), "Servers it pulls from and notifies."),
            key("pull_from", List(&Either(PULLS)), "Servers it pulls from."),
            key("push_to", List(&Either(PUSHES)), "Servers it notifies."),
            key(
                "pull_interval",
                Interval,
                "Time between pulls where nothing else is said. Default 30min.",
            ),
            key(
                "push_after_changes",
                Number(0, 1_000_000),
                "UpdateCount (at least 20). Default 20.",
            ),
            key("starts_after", Duration, "How long after its host's other services. Default 0s."),
            key(
                "store",
                Keyword(&["table", "redb"]),
                "Its database: the name table with an undo log, or the real file. Default table; \
                 in a cluster redb.",
            ),
            key("statics", List(&Table(&STATIC)), "Static mappings from the start."),
            key(
                "persona_non_grata",
                List(&HostOrAddress),
                "Owners whose records are never pulled (PersonaNonGrata). Default none.",
            ),
            key(
                "lmhosts",
                Either(&[Text, List(&Text)]),
                "LMHOSTS files imported at service start.",
            ),
        ],
    )
};

/// The keys of a static mapping.
pub(crate) static STATIC: Spec = spec(
    "a static mapping",
    &[
        required_key("name", Name, "The name; with a suffix, only that record is made."),
        NAME_SCOPE,
        key("kind", StaticType::KIND, "Default unique."),
        key("addresses", List(&HostOrAddress), "1 to 25 addresses; one for a unique mapping."),
    ],
);
