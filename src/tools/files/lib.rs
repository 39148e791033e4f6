//! Writes the files that users keep, for all commands.
//!
//! A file appears under its name only when it is complete and on the disk ([`PendingFile`]). It
//! replaces only what the command's rule allows ([`Destination`]), which usually is an earlier result
//! that nobody has edited. A single file proves that by its [`seal`]; an output folder lists the
//! [`Fingerprint`] of each of its files.
//!
//! This crate is internal to winstorm and promises no stability.
//!
//! # Example
//!
//! ```
//! use winstorm_files::{Destination, Replace, SEAL, seal};
//!
//! # let folder = tempfile::tempdir()?;
//! # let path = folder.path().join("small.toml");
//! let file = Destination::new(&path, Replace::Unedited { earlier: None });
//! file.write(seal(&format!("seed = 1\n# {SEAL}\n")).as_bytes())?;
//! file.write(seal(&format!("seed = 2\n# {SEAL}\n")).as_bytes())?;
//!
//! std::fs::write(&path, "seed = 3")?;
//! assert!(file.write(b"seed = 4").is_err_and(|error| error.is_refusal()));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#![expect(clippy::disallowed_methods, clippy::disallowed_types, reason = "writes files")]

mod destination;
mod error;
mod fingerprint;
mod pending;
mod seal;

pub use destination::{Destination, KEPT, Replace};
pub use error::{OutputError, failed};
pub use fingerprint::Fingerprint;
pub use pending::{CompleteFile, PendingFile, create_folder, folder_of};
pub use seal::{SEAL, seal};
