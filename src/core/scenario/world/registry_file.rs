//! Registry contents that a scenario specifies, and their source locations.

use std::sync::Arc;
use winstorm_language::document::Item;
use winstorm_registry::services::SERVICES;
use winstorm_registry::{KeyPath, RegFile, Registry};
use winstorm_sim::HostId;

/// A `.reg` text, checked when the scenario was loaded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RegistryFile {
    /// The file name as written in the scenario; empty for text embedded in the scenario.
    pub path: String,
    /// The parsed registry edits.
    pub contents: Arc<RegFile>,
    /// The source text, for messages that quote its lines.
    pub text: Arc<str>,
}

impl RegistryFile {
    /// Returns line `number` of the text, counted from 1, or an empty string if there is no such
    /// line.
    pub fn line(&self, number: u32) -> &str {
        let mut lines = self.text.split(if self.text.contains('\n') { '\n' } else { '\r' });
        lines.nth(number.saturating_sub(1) as usize).unwrap_or_default()
    }
}

/// The part of a scenario that specifies some registry values.
#[derive(Copy, Clone)]
pub enum RegistryOrigin<'a> {
    /// The registry files of a host.
    Host(HostId),
    /// A scenario step. The first field is the scenario value that describes the registry write.
    /// The second field is the `.reg` file that the step imports, if any.
    Step(&'a Item, Option<&'a RegistryFile>),
}

/// Registry values specified by a scenario.
pub struct RegistryValues<'a> {
    /// A registry that contains only these values.
    pub registry: Registry,
    /// The part of the scenario that specifies the values.
    pub origin: RegistryOrigin<'a>,
}

/// Parses a registry key path that is a constant in the source code.
///
/// # Panics
///
/// Panics if `text` is not a valid key path.
pub fn known_key(text: &str) -> KeyPath {
    KeyPath::parse(text).expect("a constant of this program")
}

/// Returns the registry key of the Windows service `service`.
///
/// # Panics
///
/// Panics if `service` does not form a valid key path.
pub fn service_key(service: &str) -> KeyPath {
    known_key(&format!("{SERVICES}\\{service}"))
}

/// The hint shown when a service rejects a value that a step writes.
pub const KEEPS_OLD_VALUE: &str = "the service keeps its previous value";
