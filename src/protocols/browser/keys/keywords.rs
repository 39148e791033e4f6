//! The scenario keys of a host's browser service.

use crate::machines::injected_bugs::InjectedBug;
use crate::machines::io::{BrowserRole, ElectionCause};
use crate::machines::profile::{BrowserProfile, MaintainServerList};
use crate::machines::wire::browse::FrameKind;
use winstorm_language::document::{Item, Table, Toml};
use winstorm_language::grammar::ContributedKeys;
use winstorm_language::parameters::{EnumKind, keyword_enum};
use winstorm_language::{Keys, Overrides, Spanned};

keyword_enum! { MaintainServerList { "auto" => Auto, "yes" => Yes, "no" => No } }

keyword_enum! { InjectedBug {
    "uptime-in-seconds" => UptimeInSeconds,
    "ignores-other-masters" => IgnoresOtherMasters,
    "loser-keeps-name" => LoserKeepsName,
    "period-in-seconds" => PeriodInSeconds,
    "expires-after-one-period" => ExpiresAfterOnePeriod,
} }

pub(super) const KEYS: &[ContributedKeys] =
    &[ContributedKeys { to: "a host", after: "", keys: BrowserHostKeys::KEYS }];

/// The keys that the browser service adds to a host.
#[derive(Keys)]
pub struct BrowserHostKeys<'a> {
    /// Whether the host takes part in browsing in the domain set in `nbt`: it announces itself,
    /// requests browse lists and can become a browser.
    #[key(setting, kind = Either(&[Switch, Table(BrowserKeys::SPEC)]), default = false)]
    pub browser: Spanned<'a, bool>,
}

impl<'a> BrowserHostKeys<'a> {
    /// Returns whether the host takes part in browsing. A table of settings implies `true`.
    pub fn is_enabled(&self) -> bool {
        match self.browser.item() {
            Some(item) => !matches!(item.value, Toml::Switch(false)),
            None => self.browser.value,
        }
    }

    /// Returns the settings of the service. None of them is set unless `browser` is a table.
    pub fn settings(&self) -> BrowserKeys<'a> {
        BrowserKeys::read(self.table())
    }

    pub(crate) fn table(&self) -> &'a Table {
        self.browser.item().map(Item::keys).unwrap_or_default()
    }
}

/// The keys of a host's `browser` table.
#[derive(Keys)]
#[keys(table = "a browser")]
pub struct BrowserKeys<'a> {
    /// Whether the host is the domain master browser (Samba's `domain master`). Default: `true`
    /// only for the PDC.
    #[key(setting)]
    pub domain_master: Spanned<'a, Option<bool>>,
    /// The settings that override those of the host's version.
    #[key(flatten)]
    pub parameters: Overrides<'a, BrowserProfile>,
}

impl EnumKind for BrowserRole {}
impl EnumKind for ElectionCause {}
impl EnumKind for FrameKind {}
