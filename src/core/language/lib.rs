//! The scenario language: TOML documents with source locations, typed keys, values with units, and
//! diagnostics. This crate does not depend on the simulator.
//!
//! The modules of a row use none from a later row:
//!
//! | module | contents |
//! | --- | --- |
//! | `sources`, `diagnose`, `document` | texts, diagnostics, and TOML with source locations |
//! | `expand` | name templates |
//! | `limits`, `values` | values with units, and their limits |
//! | `grammar`, `parameters`, `defaults` | the specifications of keys and tables |
//! | `keys` | keys that are declared as the fields of a struct |
//! | `profile` | the settings that differ between versions of a product, as keys |
//! | `tables` | the core tables of a scenario |
//! | `placeholders`, `templates` | `{n}` and the values of `let`; the template to which a name belongs |
//! | `check`, `schema` | validation against the tables, and the JSON schema |
//! | `paths`, `vary_ranges`, `vary` | overrides, and the parameters that a sweep varies |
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

pub mod check;
pub mod defaults;
pub mod diagnose;
pub mod document;
pub mod expand;
pub mod grammar;
pub mod keys;
pub mod limits;
pub mod parameters;
pub mod paths;
pub mod placeholders;
pub mod profile;
pub mod schema;
pub mod sources;
pub mod tables;
pub mod templates;
pub mod values;
pub mod vary;
pub mod vary_ranges;

pub use keys::{Keys, Spanned, Value};
pub use profile::{Overrides, Profile, ProfileDefaults};
pub use winstorm_derive::{Keys, PluginKeys, Profile};

/// The checksum of this crate's sources, for [`winstorm_base::Build`].
pub const SOURCES: u32 = winstorm_base::source_checksum!();
