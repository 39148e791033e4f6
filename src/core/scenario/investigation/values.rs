//! The test of a registry value, which conditions apply and investigators explain.

use crate::wording::values::value_name;
use winstorm_registry::{KeyPath, Value as Data};
use winstorm_sim::ProgramSpec;

/// The expected state of a registry value.
#[derive(Clone, PartialEq)]
pub(crate) enum WantedData {
    Absent,
    Present,
    Equals(Data),
}

/// A test of a registry value or, if `name` is `None`, of a key.
#[derive(Clone, PartialEq)]
pub(crate) struct ValueTest {
    pub key: KeyPath,
    pub name: Option<String>,
    pub wanted: WantedData,
}

impl ValueTest {
    /// Returns the tests that the registry must pass for `program` to start.
    pub(crate) fn needed_by(program: &ProgramSpec) -> impl Iterator<Item = ValueTest> {
        program.needs.iter().cloned().map(|(key, name, data)| {
            let wanted = data.map_or(WantedData::Present, WantedData::Equals);
            ValueTest { key, name: Some(name), wanted }
        })
    }

    pub(crate) fn holds(&self, registry: &winstorm_registry::Registry) -> bool {
        let key = &self.key;
        match (&self.name, &self.wanted) {
            (None, wanted) => registry.exists(key) != matches!(wanted, WantedData::Absent),
            (Some(name), WantedData::Absent) => registry.get(key, name).is_none(),
            (Some(name), WantedData::Present) => registry.get(key, name).is_some(),
            (Some(name), WantedData::Equals(data)) => registry.get(key, name) == Some(data),
        }
    }

    /// Returns a noun phrase for the value or key.
    pub(crate) fn subject(&self) -> String {
        let key = &self.key;
        self.name.as_ref().map_or(key.to_string(), |name| format!("{} in {key}", value_name(name)))
    }
}
