//! Names of enum variants as scenario files and logs write them, and their numbers on the wire.

/// An enum whose values are written as keywords.
pub trait EnumNames: Copy + PartialEq + 'static {
    /// The keywords, in the same order as the values.
    const NAMES: &'static [&'static str];
    /// The value that each keyword denotes.
    const VALUES: &'static [Self];
}

/// Returns the keyword for `value`, or `?` if it has none.
pub fn keyword_of<T: EnumNames>(value: T) -> &'static str {
    T::VALUES.iter().position(|known| *known == value).map_or("?", |place| T::NAMES[place])
}

/// Implements [`EnumNames`] for an enum from a list of keywords and their variants.
#[macro_export]
macro_rules! enum_names {
    ($type:ident { $($word:literal => $variant:ident),* $(,)? }) => {
        impl $crate::EnumNames for $type {
            const NAMES: &'static [&'static str] = &[$($word),*];
            const VALUES: &'static [$type] = &[$($type::$variant),*];
        }
    };
}

/// Implements `from_code` and `code` for an enum from a list of the numbers that a protocol gives
/// its variants. The variant `Unknown` holds any other number.
///
/// If the type of the numbers is followed by `& mask`, both functions ignore all other bits.
#[macro_export]
macro_rules! enum_codes {
    ($type:ident: $number:ident $(& $mask:literal)? { $($code:literal => $variant:ident),* $(,)? }) => {
        impl $type {
            /// Returns the variant that `code` denotes on the wire.
            pub const fn from_code(code: $number) -> $type {
                match code $(& $mask)? {
                    $($code => $type::$variant,)*
                    other => $type::Unknown(other),
                }
            }

            /// Returns the number that denotes this variant on the wire.
            pub const fn code(self) -> $number {
                match self {
                    $($type::$variant => $code,)*
                    $type::Unknown(other) => other $(& $mask)?,
                }
            }
        }
    };
}
