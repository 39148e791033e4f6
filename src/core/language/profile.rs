//! Profiles: the settings that differ between versions of a product, which keys can override.

use crate::defaults::{ProfileDefault, ToScenarioValue};
use crate::document::{Entry, Item, Table, write_value};
use crate::grammar::{Key, Kind};
use crate::keys::{Keys, Value};
use crate::parameters::ParameterOverride;
use std::marker::PhantomData;

/// The items that `#[derive(Profile)]` uses. They are not part of the API.
#[doc(hidden)]
pub mod __derive {
    pub use super::{Parameter, Profile, kind_at, with_defaults};
    pub use crate::keys::__derive::*;
}

/// A struct whose fields a scenario can set one by one. Implement it with `#[derive(Profile)]`.
///
/// As with [`Keys`], a field's name is the key, the first paragraph of its doc comment is the help
/// text, and the struct gets a constant with the name of each key. The defaults come from
/// [`ProfileDefaults`]. The type of a field is a [`Value`] and implements [`ToScenarioValue`].
///
/// # Attributes of a field: `#[key(...)]`
///
/// | attribute | meaning |
/// |---|---|
/// | `range = 1..=5` | The bounds of an integer. |
/// | `kind = Interval` | The [`Kind`] of value, if it differs from [`Value::KIND`]. |
/// | `advanced` | Few users need the key, so `help` and the main reference do not list it. |
/// | `setting` | An administrator can set the value; see [`Key::is_setting`]. `registry` implies this. |
/// | `skip = "reason"` | The field has no key. |
/// | `registry = (PATH, NAME, Seconds)` | The registry value of the field, and its encoding. |
///
/// The registry values become the constant `REGISTRY_VALUES`, a list of `ProfileValue` from
/// `winstorm-registry`. Omit the encoding of a value that the service's own code converts.
///
/// If keys set parts of a field, the field has one `#[part(...)]` for each key instead. A part has
/// the attributes above, a `name`, a `help` text, and a place such as `at = version[0]`.
///
/// With `#[profile(feature = "simulator")]` on the struct, this trait is implemented only if the crate
/// has that feature. The constants always exist.
///
/// # Example
///
/// ```
/// use winstorm_language::{Profile, ProfileDefaults};
///
/// #[derive(Clone, PartialEq, Profile)]
/// struct Printer {
///     /// The number of paper trays.
///     #[key(range = 1..=4)]
///     trays: u8,
/// }
///
/// impl ProfileDefaults for Printer {
///     fn defaults() -> Vec<(&'static str, Printer)> {
///         vec![("home", Printer { trays: 1 }), ("office", Printer { trays: 3 })]
///     }
/// }
///
/// assert_eq!(
///     Printer::key(Printer::TRAYS).unwrap().help(),
///     "The number of paper trays. Default: `1`, but it depends on the profile: `3` for office."
/// );
/// ```
pub trait Profile: ProfileDefaults + Clone + PartialEq + 'static {
    /// The keys, in the order of the fields.
    const KEYS: &'static [Key];

    /// Returns the value that `KEYS[index]` sets. If the value is part of an optional group of
    /// settings, the group is created.
    ///
    /// # Panics
    ///
    /// Panics if `index` is out of bounds.
    fn parameter_mut(&mut self, index: usize) -> &mut dyn Parameter;

    /// Returns the key `name`, if the profile has it.
    fn key(name: &str) -> Option<&'static Key> {
        Some(&Self::KEYS[index_of(Self::KEYS, name)?])
    }

    /// Returns a copy in which the key `name` has the value `item`. Returns `None` if the key is
    /// unknown or the value has the wrong type. The key's range is not checked.
    fn with_value(&self, name: &str, item: &Item) -> Option<Self> {
        let index = index_of(Self::KEYS, name)?;
        let mut changed = self.clone();
        let is_set = changed.parameter_mut(index).set(item, &Self::KEYS[index].kind);
        is_set.then_some(changed)
    }
}

/// The profiles from which the reference and the schema take the default of each key.
pub trait ProfileDefaults: Sized {
    /// Returns the profiles with their names in scenarios, starting with the default one.
    fn defaults() -> Vec<(&'static str, Self)>;
}

/// The value of one key of a [`Profile`], whatever its type.
pub trait Parameter: ToScenarioValue {
    /// Reads `item`, the value of a key of the given `kind`. Returns `false`, and changes nothing,
    /// if the value has the wrong type.
    fn set(&mut self, item: &Item, kind: &Kind) -> bool;
}

impl<T: for<'a> Value<'a> + ToScenarioValue> Parameter for T {
    fn set(&mut self, item: &Item, kind: &Kind) -> bool {
        // A profile may have limits of its own, whose messages must quote the value as written.
        let unbounded =
            if matches!(kind, Kind::Number(..) | Kind::Interval) { T::KIND } else { *kind };
        let Some(value) = T::from_item(item, &unbounded) else { return false };
        *self = value;
        true
    }
}

/// The keys of a table that override fields of the profile `P`. Use it with `#[key(flatten)]`.
pub struct Overrides<'a, P> {
    table: &'a Table,
    profile: PhantomData<P>,
}

impl<'a, P: Profile> Overrides<'a, P> {
    /// Sets the overridden fields of `profile`, and returns those whose value has changed.
    pub fn apply(&self, profile: &mut P) -> Vec<ParameterOverride> {
        let mut overrides = Vec::new();
        for Entry { key, node, .. } in &self.table.entries {
            if let Some(changed) = profile.with_value(key, node)
                && changed != *profile
            {
                *profile = changed;
                let value = node.text().map_or_else(|| write_value(node), str::to_string);
                overrides.push(ParameterOverride { key: key.clone(), value });
            }
        }
        overrides
    }

    /// Returns the key `name` with its value as written, if the table has it.
    pub fn entry(&self, name: &str) -> Option<&'a Entry> {
        self.table.entry(name)
    }
}

impl<'a, P: Profile> Keys<'a> for Overrides<'a, P> {
    const KEYS: &'static [Key] = P::KEYS;

    fn read(table: &'a Table) -> Self {
        Overrides { table, profile: PhantomData }
    }
}

/// Makes `keys` take their defaults from the profiles of `P`.
#[doc(hidden)]
pub const fn with_defaults<P: Profile, const N: usize>(mut keys: [Key; N]) -> [Key; N] {
    let mut index = 0;
    while index < N {
        keys[index].default = Some(default_of::<P>);
        index += 1;
    }
    keys
}

/// Returns the kind of the type at a place within a profile, which a macro cannot name.
#[doc(hidden)]
pub const fn kind_at<P, T: Value<'static>>(_place: fn(&mut P) -> &mut T) -> Kind {
    T::KIND
}

fn default_of<P: Profile>(key: &Key) -> ProfileDefault {
    let index = index_of(P::KEYS, key.name).expect("the key belongs to this profile");
    let mut default = ProfileDefault::default();
    for (name, profile) in P::defaults() {
        let mut copy = profile.clone();
        let value = copy.parameter_mut(index).to_scenario_value(&key.kind);
        // The copy differs if an optional group of settings had to be created first.
        default.add(name, if copy == profile { value } else { None });
    }
    default
}

fn index_of(keys: &[Key], name: &str) -> Option<usize> {
    keys.iter().position(|key| key.name == name)
}

#[cfg(test)]
mod tests {
    use crate::document::parse;
    use crate::{Keys, Overrides, Profile, ProfileDefaults};

    #[derive(Clone, PartialEq, Debug, Profile)]
    struct Server {
        #[key(skip = "selects the profile")]
        version: char,
        /// The size of the log.
        ///
        /// This paragraph is for maintainers.
        #[key(kind = Size)]
        log: u32,
        #[part(name = "copies", at = backup.get_or_insert_default()[0], help = "The copies.")]
        backup: Option<[u8; 2]>,
    }

    const OLD: Server = Server { version: 'a', log: 1024, backup: None };

    impl ProfileDefaults for Server {
        fn defaults() -> Vec<(&'static str, Server)> {
            vec![("old", OLD), ("new", Server { backup: Some([2, 0]), ..OLD })]
        }
    }

    #[test]
    fn fields_and_parts_give_the_keys() {
        let [log, copies] = Server::KEYS else { panic!("the profile has two keys") };
        assert_eq!([log.name, copies.name], [Server::LOG, Server::COPIES]);
        assert_eq!(log.help(), "The size of the log. Default: `\"1KB\"`.");
        assert_eq!(
            copies.help(),
            "The copies. Default: not set, but it depends on the profile: `2` for new."
        );
        assert!(!log.depends_on_profile() && copies.depends_on_profile());
    }

    #[test]
    fn only_valid_changes_are_applied() {
        let mut server = OLD;
        let table = parse("log = '1KB'\ncopies = true\nversion = 'b'", &mut Default::default());
        assert_eq!(Overrides::read(&table).apply(&mut server), []);
        assert_eq!(server, OLD);

        let table = parse("copies = 3\nlog = '2KB'", &mut Default::default());
        let overrides = Overrides::read(&table).apply(&mut server);
        assert_eq!([&overrides[0].value, &overrides[1].value], ["3", "2KB"]);
        assert_eq!(server, Server { log: 2048, backup: Some([3, 0]), ..OLD });
    }
}
