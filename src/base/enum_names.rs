//! Names of enum variants as scenario files and logs write them.

/// A type whose values are written as words.
pub trait Worded: Copy + PartialEq + 'static {
    /// The words.
    const WORDS: &'static [&'static str];
    /// What each of them stands for.
    const VALUES: &'static [Self];
}

/// The word for a value.
pub fn word_of<T: Worded>(value: T) -> &'static str {
    T::VALUES.iter().position(|known| *known == value).map_or("?", |place| T::WORDS[place])
}

/// Lets an enum be written as words, each of which stands for a variant.
#[macro_export]
macro_rules! enum_names {
    ($type:ident { $($word:literal => $variant:ident),* $(,)? }) => {
        impl $crate::Worded for $type {
            const WORDS: &'static [&'static str] = &[$($word),*];
            const VALUES: &'static [$type] = &[$($type::$variant),*];
        }
    };
}
