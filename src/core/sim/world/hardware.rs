//! Hardware that plain clients lack: a processor with queues, and a local disk.

use crate::cpu::{Cpu, CpuConfig, NAME_CHANGES, QUERIES};
use crate::disk::{Disk, DiskParams};
use crate::net::{PacketHandle, TcpConfig};
use crate::slowdown::Slowdowns;
use winstorm_base::{SimDuration, SimTime, SuspendedRngStream, TimerId};

/// The configuration of a server's processor, disk and TCP stack.
#[derive(Copy, Clone, Debug)]
pub struct HardwareSpec {
    /// The processor's service times and queue limits.
    pub cpu: CpuConfig,
    /// The local disk, unless the host has one already.
    pub disk: DiskParams,
    /// The timer settings for the server's TCP connections.
    pub tcp: TcpConfig,
}

/// Work that waits for the processor.
#[derive(Copy, Clone, Debug)]
pub struct QueuedWork {
    /// The index of the service that asked for the work.
    pub(crate) slot: usize,
    pub(crate) subject: WorkSubject,
}

/// The subject of a piece of work on the processor.
#[derive(Copy, Clone, Debug)]
pub(crate) enum WorkSubject {
    /// A request, which the service then gets.
    Datagram(PacketHandle),
    /// A part of the records of a pull. `left` more follow it.
    Records { left: u32 },
}

/// The run-time state of a server's processor.
#[derive(Clone, Debug)]
pub struct Hardware {
    pub(crate) slowdowns: Slowdowns,
    pub(crate) cpu: Cpu<QueuedWork>,
    pub(crate) cpu_timer: TimerId,
}

impl Hardware {
    /// Creates an idle processor.
    pub(crate) fn new(cpu: CpuConfig, cpu_timer: TimerId) -> Hardware {
        Hardware { cpu: Cpu::new(cpu), cpu_timer, slowdowns: Slowdowns::default() }
    }

    /// Estimates how long a name change or a query that arrives at `now` would wait at most.
    #[inline]
    pub fn backlog(&self, now: SimTime) -> SimDuration {
        let usual = self.cpu.backlog(NAME_CHANGES).max(self.cpu.backlog(QUERIES));
        self.slowdowns.completion(now, usual).since(now)
    }

    /// Estimates how long the queries that are queued would take at the usual speed.
    pub fn query_backlog(&self) -> SimDuration {
        self.cpu.backlog(QUERIES)
    }

    /// Estimates how long a query that arrives at `now` would take to be answered.
    pub fn query_time(&self, now: SimTime) -> SimDuration {
        self.slowdowns.completion(now, self.query_backlog() + self.cpu.query_cost()).since(now)
    }

    /// Returns the processor and its queues.
    pub fn cpu(&self) -> &Cpu<QueuedWork> {
        &self.cpu
    }
}

/// The one local disk of a host, which holds its registry and the files of all its services.
#[derive(Clone, Debug)]
pub(crate) struct LocalDisk {
    pub(crate) disk: Disk,
    /// The source of the fate of unfinished writes when the host stops.
    pub(crate) rng: SuspendedRngStream,
}

impl LocalDisk {
    /// Creates an empty disk that draws its random numbers from the stream named `stream`.
    pub(crate) fn new(params: DiskParams, stream: &str) -> Box<LocalDisk> {
        Box::new(LocalDisk { disk: Disk::new(params), rng: SuspendedRngStream::new(stream) })
    }
}
