//! The scenario keys and values that configure a WINS server.

use crate::keys::nbt::keywords::NameScopeKeys;
use winstorm_base::SimDuration;
use winstorm_language::defaults::ToScenarioValue;
use winstorm_language::document::Item;
use winstorm_language::{Keys, Overrides, Spanned};

use crate::machines::wins::{
    CommitMode, GroupMask, NameKind, RecordState, StaticType, WinsInjectedBug, WinsProfile,
    WinsVersion,
};
use winstorm_language::grammar::Kind;
use winstorm_language::parameters::keyword_enum;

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

/// The keys of a WINS server: a host's `wins` table, or the `server` table of a cluster resource.
#[derive(Keys)]
#[keys(table = "a WINS server")]
pub struct ServerKeys<'a> {
    /// The program that serves WINS: Microsoft's service, the server of a Samba domain controller,
    /// or Samba's nmbd, which cannot replicate. Default: `windows`; on a Samba host, `samba-ad` if
    /// the server lists partners and otherwise `nmbd`.
    pub software: Spanned<'a, Option<Software>>,
    /// The servers that are both pull and push partners of this server. These lists make the topology:
    /// `"wins-*"` for a mesh, `"wins-1"` for the spokes of a star and, in a template,
    /// `["wins-{previous}", "wins-{next}"]` for a ring or `["wins-{n-1}", "wins-{n+1}"]` for a chain.
    /// Default: none.
    #[key(setting, kind = Refs("WINS server"))]
    pub partners: Spanned<'a, &'a [Item]>,
    /// The servers that this server pulls records from. A real one must also list this server as a push
    /// partner, if need be with `after_changes = 0` (`admits_by_direction`). Default: none.
    #[key(setting, kind = List(&Either(PULLS)))]
    pub pull_from: Spanned<'a, &'a [Item]>,
    /// The servers that this server notifies of changes. Default: none.
    #[key(setting, kind = List(&Either(PUSHES)))]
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
    #[key(setting, kind = List(&Table(StaticKeys::SPEC)))]
    pub statics: &'a [Item],
    /// The owners whose records are never pulled (PersonaNonGrata). Default: none.
    #[key(setting, kind = List(&HostOrAddress))]
    pub persona_non_grata: Spanned<'a, &'a [Item]>,
    /// The LMHOSTS files that are imported when the service starts. Default: none.
    #[key(setting, kind = Either(&[Text, List(&Text)]))]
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
    #[key(setting, kind = Interval, default = "30min")]
    pub pull_interval: Spanned<'a, SimDuration>,
    /// The number of changes, at least 20 on Windows, after which push partners are notified
    /// (UpdateCount), or 0 for never. Default: 20; Samba sends no notifications.
    #[key(setting, range = 0..=1_000_000)]
    pub push_after_changes: Spanned<'a, Option<u32>>,
}

/// The key that pull and push partner entries share.
#[derive(Keys)]
pub struct PartnerKeys<'a> {
    /// The WINS server that is the replication partner.
    #[key(setting, required, kind = Ref("WINS server"))]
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
    #[key(setting, kind = Either(&[Interval, Keyword(&[NO_INTERVAL])]))]
    pub interval: Spanned<'a, Option<SimDuration>>,
    /// The time of day of the first pull (SpTime). Default: none; the interval counts from the
    /// start of the service.
    #[key(setting, kind = TimeOfDay)]
    pub at: Option<SimDuration>,
    /// Whether the server pulls from this partner when the service starts.
    #[key(setting, default = true)]
    pub on_start: bool,
    /// Whether 1C members pulled from this partner have high precedence (MemberPrec).
    #[key(setting, default = false)]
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
    /// The number of changes, at least 20 on Windows, after which this partner is notified, or 0 for never.
    /// Default: the server's `push_after_changes`.
    #[key(setting, range = 0..=1_000_000)]
    pub after_changes: Spanned<'a, Option<u32>>,
    /// Whether the server notifies this partner when the service starts.
    #[key(setting, default = false)]
    pub on_start: bool,
    /// Whether this partner is notified when the address of a name changes (RplOnAddressChg).
    #[key(setting, default = false)]
    pub on_address_change: bool,
    /// Whether only dynamic records are sent to this partner (OnlyDynRecs).
    #[key(setting, default = false)]
    pub only_dynamic: bool,
}

/// The ways to write a pull partner.
pub(crate) const PULLS: &[Kind] = &[Kind::Ref("WINS server"), Kind::Table(PullKeys::SPEC)];

/// The ways to write a push partner.
pub(super) const PUSHES: &[Kind] = &[Kind::Ref("WINS server"), Kind::Table(PushKeys::SPEC)];

/// The keys of a static mapping.
#[derive(Keys)]
#[keys(table = "a static mapping")]
pub struct StaticKeys<'a> {
    /// The NetBIOS name to map. If it has a suffix, only that one record is created.
    #[key(setting, required, kind = Name)]
    pub name: Option<&'a str>,
    #[key(flatten)]
    pub(crate) scope: NameScopeKeys<'a>,
    /// The type of the mapping, as in WINS Manager. For the internet group of Q140064, which is the
    /// name's 1C record, write `kind = "domain-name"` or use the profile `nt351`: from NT 4.0 on,
    /// `internet-group` creates 00, 03 and 20 records instead.
    #[key(setting, default = "unique")]
    pub kind: StaticType,
    /// The addresses of the name: one for a unique mapping, otherwise 1 to 25. Default: none, which
    /// only a `group` allows.
    #[key(setting, kind = List(&HostOrAddress))]
    pub addresses: Spanned<'a, &'a [Item]>,
}

#[cfg(test)]
mod tests {
    use super::*;

    // `serve` and the importer use the constant, which an attribute cannot refer to.
    #[test]
    fn the_default_pull_interval_is_that_of_the_server() {
        let keys = PartnerDefaultKeys::read(Default::default());
        assert_eq!(keys.pull_interval.value, crate::machines::wins::PULL_INTERVAL);
    }
}
