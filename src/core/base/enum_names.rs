//! Names of enum variants as scenario files and logs write them.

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
