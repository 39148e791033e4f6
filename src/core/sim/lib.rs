//! The event loop, the network, and the hosts with their clocks, processors, disks and lifecycle.
//!
//! Events are dispatched in a total order that depends only on the inputs and the seed. A [`Service`]
//! reaches the world only through its [`HostContext`]. Observing a run never changes it. This crate
//! contains no protocol's state machine.
//!
//! Each module uses only those before it:
//!
//! | module | contents |
//! | --- | --- |
//! | `queue` | the queues of pending events |
//! | `kernel` | the event loop, with `trace`, `shuffle` and `spare_actors` |
//! | `disk` | a disk's cached and durable contents, with `slowdown` and `cloning` |
//! | `clock`, `cpu`, `host_state` | a host's clocks, processor, identity and power states |
//! | `shared` | the SCSI bus and the disks that the nodes of a cluster share |
//! | `net` | subnets, routers, links, TCP streams and packet faults |
//! | `kind`, `ports` | the kinds of events, and the receivers of broadcasts |
//! | `world` | hosts on the network: their lifecycle, programs and services |
//!
//! Only the items that the `winstorm` crate re-exports are a stable API.
//!
//! # Example
//!
//! ```
//! use winstorm_base::{Event, Scheduler, SimTime};
//! use winstorm_sim::kernel::{Actors, Kernel};
//!
//! struct Log(Vec<u32>);
//!
//! impl Actors for Log {
//!     fn dispatch(&mut self, event: Event, _: &mut Kernel) {
//!         self.0.push(event.payload);
//!     }
//! }
//!
//! let (mut kernel, mut log) = (Kernel::new(), Log(Vec::new()));
//! let actor = kernel.add_actor();
//! kernel.schedule(SimTime(20), actor, 2);
//! kernel.schedule(SimTime(10), actor, 1);
//! kernel.run_until(SimTime(30), &mut log);
//! assert_eq!(log.0, [1, 2]);
//! ```

pub mod clock;
pub mod cpu;
pub mod disk;
pub mod kernel;
pub mod kind;
pub mod net;
pub mod queue;
pub mod shared;
pub mod trace;

mod cloning;
mod host_state;
mod ports;
mod shuffle;
mod slowdown;
mod spare_actors;
mod world;

pub use cloning::{Cloner, Handle};
pub use host_state::{Halt, HostId, HostState, StopKind};
pub use ports::{Addressees, Subscription, Topic, TopicReader};
pub use slowdown::Slowdown;
pub use world::context::{Adapter, HostContext};
pub use world::event::{
    DiskRestored, DiskWiped, HostEvent, HostEventKind, HostEvents, LogEntry, ObservedPacket,
    PacketStage, ProtocolEvent,
};
pub use world::hardware::{Hardware, HardwareSpec};
pub use world::host::Host;
pub use world::service::{HostNotice, Received, Service, ServicePlacement, ServiceProcess};
pub use world::service_control::ServiceControlEvent;
pub use world::sharing::{BusSpec, LOST_DELAYED_WRITE};
pub use world::system::{
    AdapterSpec, ProgramFile, ProgramSpec, ProgramState, ProgramWrite, SystemPart, SystemSpec,
    same_program,
};
pub use world::{HostSpec, SharedValue, World};

/// The checksum of this crate's sources, for [`winstorm_base::Build`].
pub const SOURCES: u32 = winstorm_base::source_checksum!();
