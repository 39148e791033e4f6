//! Runs a [`program`] on a simulated host, and reports its [`events`].
//!
//! Only [`linux`] uses real processes and files. On other platforms, `unsupported.rs` takes its place.

pub(crate) mod events;
#[cfg_attr(
    not(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu")),
    path = "unsupported.rs"
)]
pub(crate) mod linux;
pub(crate) mod program;
