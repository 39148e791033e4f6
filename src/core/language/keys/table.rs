//! The trait of structs whose fields are the keys of a table.

use super::value::Value;
use crate::document::{Item, Span, Table, Toml};
use crate::grammar::{Key, Kind};

/// A struct whose fields are keys of a scenario table. Implement it with `#[derive(Keys)]`.
///
/// A field's name is the key, and the first paragraph of its doc comment is the help text. The
/// checker, the schema and the reference all use this one declaration.
///
/// # Field types
///
/// A table is read even if it has errors, so that one pass reports all of them. Every field
/// therefore needs a value for a key that is missing or invalid:
///
/// | type | if the key is missing or invalid |
/// |---|---|
/// | `Option<T>` | `None` |
/// | `T` with a `default` | the default |
/// | `Vec<T>`, `&[Item]`, `&Table` | empty |
/// | [`Spanned<F>`](super::Spanned), where `F` is one of the above | as `F`; it adds the location |
///
/// `T` is a [`Value`]. A name that the plan has to resolve, such as that of a host, is an `&Item`.
///
/// # Attributes of a field: `#[key(...)]`
///
/// | attribute | meaning |
/// |---|---|
/// | `required` | The checker reports a table that lacks the key. |
/// | `setting` | An administrator can set the value, so a fix may change it; see [`Key::is_setting`]. |
/// | `default = "30s"` | The default, as a scenario would write it. It is added to the help text. |
/// | `range = 1..=5` | The bounds of an integer. |
/// | `kind = Interval` | The [`Kind`] of value, if it differs from [`Value::KIND`]. |
/// | `name = "type"` | The key, if it cannot be the name of the field. |
/// | `flatten` | The field is another struct of keys, which belong to this table. |
/// | `one_of = "what fails"` | Like `flatten`, but exactly one of those keys is required. |
/// | `keywords = Fault` | With `one_of`: the plugins' keywords of this kind are alternatives too. |
///
/// The compiler checks a `default`, which must therefore be simple: a boolean, an integer, a
/// keyword, plain text, a date, or an integer with one unit. For any other default, use an `Option`
/// and describe the value in the doc comment, after "Default:".
///
/// `flatten` leaves out the `one_of` keys of the other struct, so it then needs a `one_of` beside it.
///
/// # Attributes of the struct: `#[keys(...)]`
///
/// | attribute | meaning |
/// |---|---|
/// | `table = "a scope"` | The name in messages. It gives the struct a `SPEC`, and makes it a [`Value`]. |
/// | `services = HostService` | The table also accepts the plugins' keywords of this kind. |
///
/// The struct also gets a constant with the name of each key, such as `Scope::SUBNET`, for code
/// that edits a document or refers to a setting by its path.
pub trait Keys<'a> {
    /// The keys in the order of the fields, except for those of `one_of`.
    const KEYS: &'static [Key];

    /// Whether the struct has a `one_of` field.
    const HAS_CHOICE: bool = false;

    /// Reads the keys from `table`. Reporting invalid values is left to the checker.
    fn read(table: &'a Table) -> Self;
}

/// No keys: the type of a `one_of` field whose alternatives all come from plugins.
impl Keys<'_> for () {
    const KEYS: &'static [Key] = &[];

    fn read(_: &Table) {}
}

/// Reads a field that has no `default`.
pub fn read_or_empty<'a, T: Value<'a> + Default>(table: &'a Table, name: &str, kind: &Kind) -> T {
    match table.get(name) {
        Some(item) => T::from_item(item, kind).unwrap_or_default(),
        None => T::default(),
    }
}

/// Reads a field that has a `default`.
///
/// # Panics
///
/// Panics if the default is needed and is not a value of `kind`.
pub fn read_or_default<T>(table: &Table, name: &str, kind: &Kind, default: Toml) -> T
where
    T: for<'a> Value<'a>,
{
    if let Some(item) = table.get(name)
        && let Some(value) = T::from_item(item, kind)
    {
        return value;
    }
    match T::from_item(&Item { span: Span::default(), value: default }, kind) {
        Some(value) => value,
        None => panic!("the default of `{name}` is not a valid value"),
    }
}
