//! Parameters whose type and kind do not agree.

use winstorm_language::{Profile, ProfileDefaults};

#[derive(Clone, PartialEq, Profile)]
struct RangeTooWide {
    /// The help text.
    #[key(range = 1..=256)]
    tries: u8,
}

impl ProfileDefaults for RangeTooWide {
    fn defaults() -> Vec<(&'static str, Self)> {
        Vec::new()
    }
}

#[derive(Clone, PartialEq, Profile)]
struct PartOfWrongKind {
    /// The help text.
    #[part(name = "major", at = version[0], kind = Interval, help = "The major version.")]
    version: [u8; 2],
}

impl ProfileDefaults for PartOfWrongKind {
    fn defaults() -> Vec<(&'static str, Self)> {
        Vec::new()
    }
}

fn main() {}
