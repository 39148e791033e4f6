//! Profiles: the settings that differ between versions of a product, which keys can override.

use crate::document::{Entry, Table};
use crate::grammar::Key;
use crate::keys::Keys;
use crate::parameters::{ParameterOverride, Parameters, set_parameters};
use std::marker::PhantomData;

/// A struct whose fields a scenario can set one by one.
pub trait Profile: Clone + PartialEq + 'static {
    /// The keys and their setters.
    const PARAMETERS: Parameters<Self>;
}

/// The keys of a table that override fields of the profile `P`. Use it with `#[key(flatten)]`.
pub struct Overrides<'a, P> {
    table: &'a Table,
    profile: PhantomData<P>,
}

impl<'a, P: Profile> Overrides<'a, P> {
    /// Sets the overridden fields of `profile`, and returns those whose value has changed.
    pub fn apply(&self, profile: &mut P) -> Vec<ParameterOverride> {
        set_parameters(&P::PARAMETERS, profile, self.table)
    }

    /// Returns the key `name` with its value as written, if the table has it.
    pub fn entry(&self, name: &str) -> Option<&'a Entry> {
        self.table.entry(name)
    }
}

impl<'a, P: Profile> Keys<'a> for Overrides<'a, P> {
    const KEYS: &'static [Key] = P::PARAMETERS.keys;

    fn read(table: &'a Table) -> Self {
        Overrides { table, profile: PhantomData }
    }
}
