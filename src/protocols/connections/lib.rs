//! Client programs: how they resolve a name, choose among its addresses, notice a dead connection and
//! connect again.
//!
//! [`Client`] is one sans-IO state machine for all programs. A [`Behavior`] holds its parameters, and a
//! [`Preset`] those of one real driver. `docs/protocols/connections.md` lists the measurements and sources.
//!
//! ```
//! use winstorm_base::{Machine, Now, Outbox, SimDuration, SimTime, WallTime};
//! use winstorm_connections::{Client, ClientInput, ClientOutput, Driver, Usage};
//!
//! let second = SimDuration::from_secs(1);
//! let request_takes = SimDuration::ZERO;
//! let usage = Usage { every: second, retry_after: second, request_takes, keeps_connection: true };
//! let mut client = Client::new(Driver::Jtds.preset().behavior, usage);
//! let now = Now { time: SimTime::ZERO, wall: WallTime(0) };
//! let mut out = Outbox::default();
//! client.handle(ClientInput::Start(now.time), now, &mut out);
//! client.on_deadline(now, &mut out);
//! assert!(matches!(out.items.last(), Some(ClientOutput::Resolve(_))));
//! ```
//!
//! Each folder uses only those before it:
//!
//! | folder | contents |
//! | --- | --- |
//! | `machines` | [`Client`] and the presets |
//! | `host` | the programs on a simulated host, and the server that answers them |
//! | `keys` | the workload `connections`, the step `reconnect`, and their plan |
//! | `history` | the connect calls and outages of a run, and their metrics |
//! | `explain` | traces, causes and remedies |
//! | `plugin` | the declaration of all these to the simulator |
//!
//! Only `machines` is compiled without the feature `simulator`.
//!
//! This crate is internal to winstorm and promises no stability.

#[cfg(feature = "simulator")]
mod explain;
#[cfg(feature = "simulator")]
mod history;
#[cfg(feature = "simulator")]
mod host;
#[cfg(feature = "simulator")]
mod keys;
mod machines;
#[cfg(feature = "simulator")]
mod plugin;

pub use machines::behavior::{AddressOrder, Behavior, KeepaliveTimes, Retries, Usage};
pub use machines::client::{
    Client, ClientEvent, ClientInput, ClientOutput, Failure, OperationId, PORT,
};
pub use machines::presets::{Driver, Evidence, Preset};
#[cfg(feature = "simulator")]
pub use plugin::plugin;
