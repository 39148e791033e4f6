//! The keys of the services that a scenario itself defines.

use crate::document::Item;
use crate::keys::Spanned;
use winstorm_base::{DurationRange, Odds, SimDuration};
use winstorm_derive::Keys;

/// The keys of a `[host.NAME.service.NAME]` entry.
#[derive(Keys)]
#[keys(table = "a service")]
pub struct ServiceKeys<'a> {
    /// Whether the service starts when its host boots.
    #[key(setting, default = false)]
    pub automatic: bool,
    /// How long the service takes to start.
    #[key(default = "1s")]
    pub starts_in: DurationRange,
    /// How long the service takes to stop.
    #[key(default = "1s")]
    pub stops_in: DurationRange,
    /// The probability that an attempt to start the service fails.
    #[key(default = "0%")]
    pub start_fails: Odds,
    /// The mean time that the service runs before it crashes. Default: it never crashes.
    #[key(kind = Interval)]
    pub crashes_every: Option<SimDuration>,
    /// Registry values without which the service fails to start. Default: none.
    #[key(kind = Either(&[Table(RequiredValueKeys::SPEC), List(&Table(RequiredValueKeys::SPEC))]))]
    pub needs: &'a [Item],
    /// Registry values or files that the service writes while it runs. Default: none.
    #[key(kind = Either(&[Table(ServiceWriteKeys::SPEC), List(&Table(ServiceWriteKeys::SPEC))]))]
    pub writes: &'a [Item],
    /// Registry keys that the service keeps open while it runs. Default: none.
    #[key(kind = List(&Text))]
    pub keeps_open: &'a [Item],
    /// Whether the keys in `keeps_open` stay open after the service stops (Q316772).
    #[key(default = false)]
    pub leaks_handles: Spanned<'a, bool>,
}

/// The keys of an item of a service's `needs`.
#[derive(Keys)]
#[keys(table = "a required value")]
pub struct RequiredValueKeys<'a> {
    /// The registry key, relative to HKEY_LOCAL_MACHINE or with a root such as `HKLM`.
    #[key(required, kind = Text)]
    pub key: Option<&'a Item>,
    #[key(flatten)]
    pub name: ValueNameKey<'a>,
    /// The data that the value must have. Default: any data.
    pub data: Option<&'a Item>,
}

/// The keys of an item of a service's `writes`.
#[derive(Keys)]
#[keys(table = "a written value")]
pub struct ServiceWriteKeys<'a> {
    /// The registry key to write to. Default: the service writes to `file`.
    #[key(kind = Text)]
    pub key: Option<&'a Item>,
    /// Whether writes to the file wait in the node's cache before they reach the disk.
    #[key(default = false)]
    pub delayed: bool,
    /// The full path of a file on a cluster disk, to write instead of a registry key. Default: the
    /// service writes to `key`.
    pub file: Spanned<'a, Option<&'a str>>,
    #[key(flatten)]
    pub name: ValueNameKey<'a>,
    /// The data that the service writes. Default: a number that increases by one with each write.
    pub data: Option<&'a Item>,
    /// The time from one write to the next.
    #[key(required)]
    pub every: Spanned<'a, Option<DurationRange>>,
}

/// The `value` key of `needs` and `writes`.
#[derive(Keys)]
pub struct ValueNameKey<'a> {
    /// The name of the registry value. Default: the key's default value.
    #[key(kind = Text)]
    pub value: Option<&'a Item>,
}
