//! Keys whose type, kind and default do not agree.

use winstorm_base::SimDuration;
use winstorm_language::Keys;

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

fn main() {}
