//! Keys whose type, kind and default do not agree.

use winstorm_base::SimDuration;
use winstorm_language::{Keys, tables};

#[derive(Keys)]
struct RangeTooWide {
    /// The help text.
    #[key(range = 1..=256)]
    tries: Option<u8>,
}

#[derive(Keys)]
struct DefaultOutOfRange {
    /// The help text.
    #[key(range = 1..=5, default = 6)]
    tries: u8,
}

#[derive(Keys)]
struct DefaultWithWrongUnit {
    /// The help text.
    #[key(default = "30KB")]
    timeout: SimDuration,
}

#[derive(Keys)]
struct UncheckedDefault {
    /// The help text.
    #[key(default = "banana")]
    address: std::net::Ipv4Addr,
}

#[derive(Keys)]
struct DefaultOfOtherAlternative {
    /// The help text.
    #[key(kind = Either(&[Duration, Keyword(&["never"])]), default = "never")]
    timeout: SimDuration,
}

#[derive(Keys)]
struct OtherTable {
    /// The help text.
    #[key(kind = Table(tables::DiskKeys::SPEC))]
    clock: Option<tables::ClockKeys>,
}

#[derive(Keys)]
struct RepeatedName {
    #[key(flatten)]
    clock: tables::ClockKeys,
    /// The help text.
    drift: Option<u8>,
}

#[derive(Keys)]
struct LostChoice<'a> {
    #[key(flatten)]
    trigger: tables::TriggerKeys<'a>,
}

fn main() {}
