//! The commands that run and operate a real WINS server.

#[cfg_attr(windows, path = "admin_unsupported.rs")]
pub(crate) mod admin;
#[cfg(unix)]
mod recovery;
pub(crate) mod replay;
#[cfg_attr(windows, path = "serve_unsupported.rs")]
pub(crate) mod serve;
#[cfg(unix)]
pub(crate) mod serve_config;
