//! Server hardware: a processor with queues, and a disk. Client hosts have neither.

use super::cpu::{Cpu, CpuConfig};
use super::disk::{Disk, DiskParams};
use crate::net::{PacketHandle, TcpConfig};
use winstorm_base::{SuspendedRngStream, TimerId};

/// The configuration of a server's processor, disk and TCP stack.
#[derive(Copy, Clone, Debug)]
pub struct HardwareSpec {
    /// The processor's service times and queue limits.
    pub cpu: CpuConfig,
    /// The disk that services keep their databases on.
    pub disk: DiskParams,
    /// The timer settings for the server's TCP connections.
    pub tcp: TcpConfig,
}

/// A packet that waits for the processor.
#[derive(Copy, Clone, Debug)]
pub struct QueuedPacket {
    pub(super) packet: PacketHandle,
    /// The index of the service that will handle the packet; `None` for a TCP segment.
    pub(super) slot: Option<usize>,
}

/// The run-time state of a server's processor and disk.
#[derive(Debug)]
pub struct Hardware {
    pub(super) cpu: Cpu<QueuedPacket>,
    pub(super) cpu_timer: TimerId,
    pub(super) disk: Disk,
    pub(super) disk_rng: SuspendedRngStream,
}

impl Hardware {
    /// Creates idle hardware. The disk draws its random numbers from the stream named
    /// `{path}/disk`.
    pub(super) fn new(spec: HardwareSpec, cpu_timer: TimerId, path: &str) -> Hardware {
        Hardware {
            cpu: Cpu::new(spec.cpu),
            cpu_timer,
            disk: Disk::new(spec.disk),
            disk_rng: SuspendedRngStream::new(&format!("{path}/disk")),
        }
    }

    /// Returns the processor and its queues.
    pub fn cpu(&self) -> &Cpu<QueuedPacket> {
        &self.cpu
    }

    /// Returns the server's local disk.
    pub fn disk(&self) -> &Disk {
        &self.disk
    }
}
