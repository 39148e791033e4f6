//! The event loop and the hosts that it runs: their clocks, CPUs, disks and lifecycle.

pub mod clock;
pub mod cpu;
pub mod disk;
pub mod kernel;
pub mod kind;
pub mod net;
pub mod queue;
pub mod shared;
pub mod trace;

mod hardware;
mod host;
mod host_context;
mod host_event;
mod lifecycle;
mod pending_steps;
mod ports;
mod programs;
mod service;
mod sharing;
mod sockets;
mod system;
mod system_world;
mod tcp_streams;
mod world;

pub use hardware::{Hardware, HardwareSpec};
pub use host::{Host, HostId, HostState, PARKED_MAX, StopKind};
pub use host_context::{Adapter, HostContext};
pub use host_event::{DiskWiped, HostEvent, HostEventKind, HostEvents, LogEntry, ProtocolEvent};
pub use ports::{Addressees, Subscription, Topic, TopicReader};
pub use service::{HostNotice, Received, Service, ServicePlacement, VirtualNameStatus};
pub use sharing::{BusSpec, LOST_DELAYED_WRITE};
pub use system::{
    AdapterSpec, ProgramFile, ProgramSpec, ProgramState, ProgramWrite, StoredRegistry, SystemPart,
    SystemSpec, same_program,
};
pub use world::{HostSpec, World};
