//! A host: what it is made of, and whether it is alive.
//!
//! A client is its services and little else. What only servers have (processor queues, disk) hangs
//! on one pointer that is empty elsewhere, and so does the TCP of those who have streams.

use super::clock::Clock;
use super::disk::DiskLoss;
use super::hardware::Hardware;
use super::service::Service;
use super::sockets::StreamSockets;
use super::system::SystemPart;
use crate::net::{InterfaceId, PacketHandle, SubnetId};
use std::any::Any;
use std::net::Ipv4Addr;
use winstorm_base::{Machine, SimTime, TimerId, WallTime};

/// Datagrams a paused host's sockets hold; more are dropped, as a full socket buffer does.
pub const PARKED_MAX: usize = 512;

/// A host, by its place in the world's list; also its actor's number.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct HostId(pub u32);

/// Whether a host is alive.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Life {
    /// No power, or the system has stopped.
    Off,
    /// Starting: silent until its services run.
    Booting,
    /// Running.
    On,
    /// Standing still: hears nothing, says nothing, forgets nothing.
    Paused,
    /// Shutting down in order: its services stop one after the other.
    ShuttingDown,
}

/// How a host's life ends.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Death {
    /// In order: names released, files closed.
    ShutDown,
    /// The system stops; the disk finishes what it was writing.
    Crash,
    /// The power goes; what was being written may be torn.
    PowerCut,
    /// As a power cut, and the disk is replaced by an empty one.
    Wipe,
}

impl Death {
    /// What is said of the host.
    pub const fn words(self) -> &'static str {
        match self {
            Death::PowerCut => "loses power",
            Death::Wipe => "loses its disk",
            Death::Crash => "crashes",
            Death::ShutDown => "is shut down",
        }
    }

    /// What it does to a disk.
    pub(super) fn loss(self) -> Option<DiskLoss> {
        match self {
            Death::ShutDown => None,
            Death::Crash => Some(DiskLoss::Crash),
            Death::PowerCut => Some(DiskLoss::PowerCut),
            Death::Wipe => Some(DiskLoss::Wipe),
        }
    }
}

/// The place of a service on its host.
#[derive(Debug)]
pub(super) struct Seat {
    /// One that is at work is not in its place.
    pub(super) service: Option<Box<dyn Service>>,
    /// When it next wants to act, as it said when it last did: asking all of them for each packet costs more
    /// than the packet.
    pub(super) next: SimTime,
}

/// A host.
#[derive(Debug)]
pub struct Host {
    pub(super) life: Life,
    pub(super) interface: InterfaceId,
    pub(super) subnet: SubnetId,
    pub(super) address: Ipv4Addr,
    pub(super) clock: Clock,
    pub(super) timer: TimerId,
    /// What the timer is set to; `SimTime::MAX` when it is not.
    pub(super) armed: SimTime,
    pub(super) boots: u32,
    /// In the order in which they start.
    pub(super) services: Vec<Seat>,
    /// How many of them have started since the boot.
    pub(super) started: usize,
    /// While it shuts down: how many of them still have to stop.
    pub(super) to_stop: usize,
    pub(super) hardware: Option<Box<Hardware>>,
    pub(super) sockets: Option<Box<StreamSockets>>,
    pub(super) system: Option<Box<SystemPart>>,
    /// What waits in the sockets of a paused host; empty, and without memory, otherwise.
    pub(super) parked: Vec<PacketHandle>,
}

impl Host {
    pub(super) fn new(spec: super::HostSpec, interface: InterfaceId, timer: TimerId) -> Host {
        Host {
            life: Life::Off,
            interface,
            subnet: spec.subnet,
            address: spec.address,
            clock: Clock::new(spec.clock.0, spec.clock.1),
            timer,
            armed: SimTime::MAX,
            boots: 0,
            services: Vec::new(),
            started: 0,
            to_stop: 0,
            hardware: None,
            sockets: None,
            system: None,
            parked: Vec::new(),
        }
    }

    /// Whether it runs.
    pub fn is_up(&self) -> bool {
        matches!(self.life, Life::On | Life::Paused | Life::ShuttingDown)
    }

    /// Whether it is alive, and how.
    pub fn life(&self) -> Life {
        self.life
    }

    /// What its clock says at a moment.
    pub fn wall(&self, at: SimTime) -> WallTime {
        self.clock.wall(at)
    }

    /// Its address now.
    pub fn address(&self) -> Ipv4Addr {
        self.address
    }

    /// The subnet it stands on now.
    pub fn subnet(&self) -> SubnetId {
        self.subnet
    }

    /// Its services, but for one that is at work.
    pub(super) fn services(&self) -> impl Iterator<Item = &dyn Service> {
        self.services.iter().filter_map(|seat| seat.service.as_deref())
    }

    /// Its service of this kind, if one is installed.
    pub fn service<T: Service>(&self) -> Option<&T> {
        self.services().find_map(|service| (service as &dyn Any).downcast_ref())
    }

    #[inline]
    pub(super) fn slot_of<T: Service>(&self) -> Option<usize> {
        self.slot_with(|service| (service as &dyn Any).is::<T>())
    }

    #[inline]
    pub(super) fn slot_that_takes(&self, port: u16, payload: &[u8]) -> Option<usize> {
        self.slot_with(|service| service.takes(port, payload))
    }

    #[inline]
    fn slot_with(&self, is_it: impl Fn(&dyn Service) -> bool) -> Option<usize> {
        self.services.iter().position(|seat| seat.service.as_deref().is_some_and(&is_it))
    }

    /// What only servers have.
    pub fn hardware(&self) -> Option<&Hardware> {
        self.hardware.as_deref()
    }

    /// What only hosts have on which something is installed: a registry, programs.
    pub fn system(&self) -> Option<&SystemPart> {
        self.system.as_deref()
    }

    /// When one of its machines next wants to act.
    #[inline]
    pub(super) fn next_deadline(&self) -> SimTime {
        let mut next = self.system.as_ref().map_or(SimTime::MAX, |system| system.hives.flush_at);
        for seat in &self.services {
            next = next.min(seat.next);
        }
        next.min(self.next_of_streams())
    }

    #[inline]
    pub(super) fn next_of_streams(&self) -> SimTime {
        let streams = self.sockets.as_ref().and_then(|sockets| sockets.tcp.next_deadline());
        streams.unwrap_or(SimTime::MAX)
    }
}
