//! Errors that `#[derive(Keys)]` finds itself.

use winstorm_language::Keys;

#[derive(Keys)]
struct WrongAttribute {
    /// The help text.
    #[key(minimum = 1)]
    tries: Option<u8>,
}

#[derive(Keys)]
struct AttributeOfProfile {
    /// The help text.
    #[key(skip = "unused")]
    tries: Option<u8>,
}

#[derive(Keys)]
struct MissingDocComment {
    tries: Option<u8>,
}

#[derive(Keys)]
struct ConflictingAttributes {
    /// The help text.
    #[key(required, default = 3)]
    tries: u8,
}

#[derive(Keys)]
struct OpenRange {
    /// The help text.
    #[key(range = 1..5)]
    tries: Option<u8>,
}

#[derive(Keys)]
struct TypeWithoutDefault {
    /// The help text.
    tries: u8,
}

#[derive(Keys)]
struct BorrowedDefault {
    /// The help text.
    #[key(default = "text")]
    label: &'static str,
}

#[derive(Keys)]
struct EmptyName {
    /// The help text.
    #[key(name = "")]
    tries: Option<u8>,
}

#[derive(Keys)]
struct NameOfConstant {
    /// The help text.
    spec: Option<u8>,
}

fn main() {}
