//! The scenario keys and values that configure a WINS server.

use crate::nbt::model::keywords::NAME_SCOPE;
use winstorm_scenario::defaults::ToScenarioValue;
use winstorm_scenario::document::Item;
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::parameters::EnumKind;

use crate::wins::{
    CommitMode, GroupMask, NameKind, RecordState, StaticType, WinsInjectedBug, WinsProfile,
};
use winstorm_scenario::grammar::{Kind, Spec, key, required_key, spec};
use winstorm_scenario::parameters::keyword_enum;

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

impl winstorm_language::Value<'_> for GroupMask {
    const KIND: Kind = Kind::Text;

    fn from_item(node: &Item, _: &Kind) -> Option<GroupMask> {
        GroupMask::parse(node.text()?)
    }
}

/// The keys of a pull partner entry.
pub static PULL: Spec = spec(
    "a pull partner entry",
    &[
        required_key(
            "host",
            Ref("WINS server"),
            "The WINS server that is the replication partner.",
        ),
        key(
            "interval",
            Either(&[Interval, Keyword(&["none"])]),
            "The time between pulls, or `none` to leave the interval blank (Q147356). Default: \
             the server's `pull_interval`.",
        ),
        key(
            "at",
            TimeOfDay,
            "The time of day of the first pull (SpTime). Default: none; the interval counts from \
             the start of the service.",
        ),
        key(
            "on_start",
            Switch,
            "Whether the server pulls from this partner when the service starts. Default: `true`.",
        ),
        key(
            "high_precedence",
            Switch,
            "Whether 1C members pulled from this partner have high precedence (MemberPrec). \
             Default: `false`.",
        ),
    ],
);

/// The keys of a push partner entry.
pub static PUSH: Spec = spec(
    "a push partner entry",
    &[
        required_key(
            "host",
            Ref("WINS server"),
            "The WINS server that is the replication partner.",
        ),
        key(
            "after_changes",
            Number(0, 1_000_000),
            "The number of changes, at least 20 on Windows, after which this partner is notified. \
             Default: the server's `push_after_changes`.",
        ),
        key(
            "on_start",
            Switch,
            "Whether the server notifies this partner when the service starts. Default: `false`.",
        ),
        key(
            "on_address_change",
            Switch,
            "Whether this partner is notified when the address of a name changes \
             (RplOnAddressChg). Default: `false`.",
        ),
        key(
            "only_dynamic",
            Switch,
            "Whether only dynamic records are sent to this partner (OnlyDynRecs). Default: \
             `false`.",
        ),
    ],
);

pub(super) const PULLS: &[Kind] = &[Ref("WINS server"), Table(&PULL)];

pub(super) const PUSHES: &[Kind] = &[Ref("WINS server"), Table(&PUSH)];

/// The keys of a WINS server.
pub static SERVER: Spec = Spec {
    more: <WinsProfile as winstorm_language::Profile>::KEYS,
    ..spec(
        "a WINS server",
        &[
            key(
                "software",
                Keyword(&["windows", "samba-ad", "nmbd"]),
                "The program that serves WINS: Microsoft's service, the server of a Samba domain \
                 controller, or Samba's nmbd, which cannot replicate. Default: `windows`; on a \
                 Samba host, `samba-ad` if the server lists partners and otherwise `nmbd`.",
            ),
            key(
                "partners",
                Refs("WINS server"),
                "The servers that are both pull and push partners of this server. Default: none.",
            ),
            key(
                "pull_from",
                List(&Either(PULLS)),
                "The servers that this server pulls records from. Default: none.",
            ),
            key(
                "push_to",
                List(&Either(PUSHES)),
                "The servers that this server notifies of changes. Default: none.",
            ),
            key(
                "pull_interval",
                Interval,
                "The time between pulls from partners that have no `interval` of their own. \
                 Default: `30min`.",
            ),
            key(
                "push_after_changes",
                Number(0, 1_000_000),
                "The number of changes, at least 20 on Windows, after which push partners are \
                 notified (UpdateCount). Default: 20; Samba sends no notifications.",
            ),
            key(
                "starts_after",
                Duration,
                "How long after the host's other services WINS starts. Default: `0s`.",
            ),
            key(
                "store",
                Keyword(&["table", "redb"]),
                "How the database is stored: `table` is the name table with an undo log, and \
                 `redb` is a real database file on the simulated disk. Default: `table`, or \
                 `redb` in a cluster.",
            ),
            key(
                "statics",
                List(&Table(&STATIC)),
                "The static mappings that the server has from the start. Default: none.",
            ),
            key(
                "persona_non_grata",
                List(&HostOrAddress),
                "The owners whose records are never pulled (PersonaNonGrata). Default: none.",
            ),
            key(
                "lmhosts",
                Either(&[Text, List(&Text)]),
                "The LMHOSTS files that are imported when the service starts. Default: none.",
            ),
        ],
    )
};

/// The keys of a static mapping.
pub(crate) static STATIC: Spec = spec(
    "a static mapping",
    &[
        required_key(
            "name",
            Name,
            "The NetBIOS name to map. If it has a suffix, only that one record is created.",
        ),
        NAME_SCOPE,
        key(
            "kind",
            StaticType::KIND,
            "The type of the mapping, as in WINS Manager. For the internet group of Q140064, \
             which is the name's 1C record, write `kind = \"domain-name\"` or use the profile \
             `nt351`: from NT 4.0 on, `internet-group` creates 00, 03 and 20 records instead. \
             Default: `unique`.",
        ),
        key(
            "addresses",
            List(&HostOrAddress),
            "The addresses of the name: one for a unique mapping, otherwise 1 to 25. Default: \
             none, which only a `group` allows.",
        ),
    ],
);
