//! The scenario language: TOML documents with source locations, typed keys, values with units, and
//! diagnostics. This crate does not depend on the simulator.
//!
//! Only the items that the `winstorm` crate re-exports are a stable API.
//!
//! # Example
//!
//! ```
//! use winstorm_language::{Keys, document};
//!
//! #[derive(Keys)]
//! #[keys(table = "a printer")]
//! struct Printer {
//!     /// The number of paper trays.
//!     #[key(range = 1..=4, default = 1)]
//!     trays: u8,
//! }
//!
//! let table = document::parse("trays = 2", &mut Default::default());
//! assert_eq!(Printer::read(&table).trays, 2);
//! assert_eq!(Printer::KEYS[0].help(), "The number of paper trays. Default: 1.");
//! ```

// The derive macros refer to this crate by its name.
extern crate self as winstorm_language;

pub mod defaults;
pub mod diagnose;
pub mod document;
pub mod expand;
pub mod grammar;
pub mod host_templates;
pub mod keys;
mod legacy_parameters;
pub mod limits;
pub mod parameters;
pub mod profile;
pub mod sources;
pub mod values;

pub use keys::{Keys, Spanned, Value};
pub use profile::{Overrides, Profile, ProfileDefaults};
pub use winstorm_derive::{Keys, PluginKeys, Profile};
