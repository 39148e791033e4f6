//! Keys that are declared as the fields of a struct. See [`Keys`].

mod declaration;
mod spanned;
mod table;
#[cfg(test)]
mod tests;
mod value;

pub use spanned::Spanned;
pub use table::Keys;
pub use value::Value;

/// The items that `#[derive(Keys)]` uses. They are not part of the API.
#[doc(hidden)]
pub mod __derive {
    pub use super::declaration::{accepts_default, can_hold, concat, has_new_names, total_length};
    pub use super::table::{read_or_default, read_or_empty};
    pub use super::{Keys, Spanned, Value};
    pub use crate::document::{Item, Table, Toml};
    pub use crate::grammar::{Choice, Key, KeywordKind, Kind, Spec, key};
}
