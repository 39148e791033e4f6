//! What only hosts have that others work for them on: a processor with queues, and a disk.

use super::cpu::{Cpu, CpuConfig};
use super::disk::{Disk, DiskParams};
use crate::net::{PacketHandle, TcpConfig};
use winstorm_base::{RestingStream, TimerId};

/// The parts of a server.
#[derive(Copy, Clone, Debug)]
pub struct HardwareSpec {
    /// Service times and queues.
    pub cpu: CpuConfig,
    /// The disk that services keep their databases on.
    pub disk: DiskParams,
    /// Timers of its streams.
    pub tcp: TcpConfig,
}

/// A packet that waits for the processor.
#[derive(Copy, Clone, Debug)]
pub struct Queued {
    pub(super) packet: PacketHandle,
    /// The service that asked for it; none for a segment of a stream.
    pub(super) slot: Option<usize>,
}

/// The parts of a server, at work.
#[derive(Debug)]
pub struct Hardware {
    pub(super) cpu: Cpu<Queued>,
    pub(super) cpu_timer: TimerId,
    pub(super) disk: Disk,
    pub(super) disk_chance: RestingStream,
}

impl Hardware {
    /// Its chance begins with `path`.
    pub(super) fn new(spec: HardwareSpec, cpu_timer: TimerId, path: &str) -> Hardware {
        Hardware {
            cpu: Cpu::new(spec.cpu),
            cpu_timer,
            disk: Disk::new(spec.disk),
            disk_chance: RestingStream::new(&format!("{path}/disk")),
        }
    }

    /// The processor and its queues.
    pub fn cpu(&self) -> &Cpu<Queued> {
        &self.cpu
    }

    /// The disk.
    pub fn disk(&self) -> &Disk {
        &self.disk
    }
}
