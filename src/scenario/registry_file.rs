//! What a scenario writes into registries, and where it says so.

use super::document::Item;
use super::types::HostRef;
use std::sync::Arc;
use winstorm_registry::services::SERVICES;
use winstorm_registry::{KeyPath, RegFile, Registry};

/// A `.reg` text, checked when the scenario was loaded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RegistryFile {
    /// The file's name as the scenario has it; empty for a text in the scenario itself.
    pub path: String,
    /// What it asks for.
    pub contents: Arc<RegFile>,
    /// Its text, for messages about its lines.
    pub text: Arc<str>,
}

impl RegistryFile {
    /// A line of its text, counted from 1.
    pub fn line(&self, number: u32) -> &str {
        let lines = self.text.split(if self.text.contains('\n') { '\n' } else { '\r' });
        lines.into_iter().nth(number.saturating_sub(1) as usize).unwrap_or_default()
    }
}

/// Where values of a registry come from.
#[derive(Copy, Clone)]
pub enum SaidIn<'a> {
    /// The files of a host.
    Host(HostRef),
    /// A step, with the value that says what is written, and the file if it is one.
    Step(&'a Item, Option<&'a RegistryFile>),
}

/// Values of a registry as a scenario gives them.
pub struct Values<'a> {
    /// They, and nothing else.
    pub registry: Registry,
    /// Where they come from.
    pub origin: SaidIn<'a>,
}

/// A key that is a constant of this program.
pub fn known_key(text: &str) -> KeyPath {
    KeyPath::parse(text).expect("a constant of this program")
}

/// The key of a service.
pub fn service_key(service: &str) -> KeyPath {
    known_key(&format!("{SERVICES}\\{service}"))
}

/// What is said of a value that a step writes and a service refuses.
pub const STAYS: &str = "the service stays with what it had";
