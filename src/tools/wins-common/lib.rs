//! The parts of the real WINS server that `winstorm import` and `winstorm audit` need too: the pull
//! from a replication partner, and recordings.
//!
//! A replay runs the recorded host again, so this crate also defines that host and its settings. The
//! event loop is in `winstorm-serve`.
//!
//! Each module uses only those before it:
//!
//! | module | contents |
//! | --- | --- |
//! | `client`, `pace`, `partner` | what all clients share, the minimum rate of a peer, and the pull of a database |
//! | `access`, `settings` | access lists, record limits and validated settings |
//! | `change`, `input` | an administrator's changes, and the served host with all its inputs |
//! | `record`, `replay` | records every input and output to a file, and replays it |
//! | `tap`, `packets` | presents a recording as a capture |
//!
//! This crate is not optimized. What the server calls for each packet is generic or `#[inline]`, and
//! so is compiled with the server.
//!
//! This crate is internal to winstorm and promises no stability.

mod access;
pub mod change;
pub mod client;
pub mod input;
pub mod pace;
pub mod packets;
pub mod partner;
pub mod record;
pub mod replay;
pub mod settings;
mod tap;

/// Returns the identity of the real server. It changes with the sources of every crate that takes
/// part in a replay.
pub fn build() -> winstorm_base::Build {
    winstorm_base::Build::from_sources([
        winstorm_wire::SOURCES,
        winstorm_netbios::SOURCES,
        winstorm_base::source_checksum!(),
    ])
}
