//! The back end of `winstorm view` and of the playground.
//!
//! The page, whose source is in `src/tools/web`, holds the text of a scenario and sends it with each
//! request. A [`Session`] answers by running or replaying that text, so a reply depends only on its
//! request and on the files that the scenario reads. `Server` carries requests over HTTP; the
//! playground passes them to the same code in WebAssembly.
//!
//! This crate depends on no protocol. It is internal to winstorm and promises no stability.

mod actions;
mod client;
mod edit;
mod examples;
mod faults;
mod folder;
mod inspect;
mod jobs;
mod lookups;
mod messages;
mod reply;
#[cfg(not(target_family = "wasm"))]
mod server;
mod session;
mod settings;
#[cfg(test)]
mod typescript;
mod victims;

pub use client::Client;
pub use examples::FILES as SHIPPED_FILES;
#[cfg(not(target_family = "wasm"))]
pub use server::Server;
pub use session::{Session, SessionOptions};
