//! TODO

pub(crate) mod events;
#[cfg_attr(
    not(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu")),
    path = "unsupported.rs"
)]
pub(crate) mod linux;

