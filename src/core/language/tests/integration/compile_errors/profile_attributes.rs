//! Errors that `#[derive(Profile)]` finds itself.

use winstorm_language::Profile;

#[derive(Profile)]
struct WrongAttribute {
    /// The help text.
    #[key(default = 3)]
    tries: u8,
}

#[derive(Profile)]
struct MissingDocComment {
    tries: u8,
}

#[derive(Profile)]
struct ConflictingAttributes {
    /// The help text.
    #[key(range = 1..=5, skip = "unused")]
    tries: u8,
}

#[derive(Profile)]
struct RegistryValueWithoutPath {
    /// The help text.
    #[key(registry = ("Tries",))]
    tries: u8,
}

#[derive(Profile)]
struct PartWithoutHelp {
    /// The help text.
    #[part(name = "major", at = version[0])]
    version: [u8; 2],
}

#[derive(Profile)]
struct PartAndKey {
    /// The help text.
    #[key(range = 1..=5)]
    #[part(name = "major", at = version[0], help = "The major version.")]
    version: [u8; 2],
}

fn main() {}
