//! The scenario keys of a host's browser service.

use crate::wire::browse::FrameKind;
use crate::{BrowserProfile, BrowserRole, ElectionCause, InjectedBug, MaintainServerList};
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::{ContributedKeys, Spec, key, spec};
use winstorm_scenario::parameters::{EnumKind, keyword_enum};

keyword_enum! { MaintainServerList { "auto" => Auto, "yes" => Yes, "no" => No } }

keyword_enum! { InjectedBug {
    "uptime-in-seconds" => UptimeInSeconds,
    "ignores-other-masters" => IgnoresOtherMasters,
    "loser-keeps-name" => LoserKeepsName,
    "period-in-seconds" => PeriodInSeconds,
    "expires-after-one-period" => ExpiresAfterOnePeriod,
} }

pub(super) static KEYS: &[ContributedKeys] = &[ContributedKeys {
    to: "a host",
    after: "",
    keys: &[key(
        "browser",
        Either(&[Switch, Table(&SERVICE)]),
        "Whether the host takes part in browsing in the domain set in `nbt`: it announces itself, \
         requests browse lists and can become a browser. Default: `false`.",
    )],
}];

static SERVICE: Spec = Spec {
    more: <BrowserProfile as winstorm_language::Profile>::KEYS,
    ..spec(
        "a browser",
        &[key(
            "domain_master",
            Switch,
            "Whether the host is the domain master browser (Samba's `domain master`). Default: \
             `true` only for the PDC.",
        )],
    )
};

impl EnumKind for BrowserRole {}
impl EnumKind for ElectionCause {}
impl EnumKind for FrameKind {}
