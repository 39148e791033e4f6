//! The control protocol, through which `winstorm-wins admin` operates a running server.
//!
//! A client sends a [`Request`] as one line of JSON. The server answers with any number of
//! [`ExportLine`]s, followed by one [`Outcome`] line. docs/guide/admin.md describes the commands.
//!
//! | module | purpose |
//! | --- | --- |
//! | `request`, `export` | the messages, and the export format |
//! | `session` | one client's requests, performed in bounded steps without I/O |
//! | `target` | what a session needs from the server |
//! | `listing`, `reports`, `edits`, `import` | the commands |
//! | `socket`, `client` | the two ends of the Unix socket |

mod client;
mod edits;
mod export;
pub(crate) mod fuzz;
mod import;
mod listing;
mod reports;
mod request;
pub(crate) mod session;
pub(crate) mod socket;
pub(crate) mod target;

pub use client::{ControlClient, ControlError};
pub use export::{Export, ExportLine, RecordLine};
pub use request::{Outcome, Request};
pub use socket::default_socket_path;

#[cfg(test)]
mod tests;
