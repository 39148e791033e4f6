//! A host's components and power state.
//!
//! A client consists of little more than its services. The server-only parts (processor queues and
//! disk) are behind one optional pointer, and the TCP stack is behind another.

use super::hardware::{Hardware, LocalDisk};
use super::service::Service;
use super::sockets::StreamSockets;
use super::system::SystemPart;
use crate::clock::Clock;
use crate::cloning::{Cloner, Handle};
use crate::disk::Disk;
use crate::host_state::HostState;
use crate::net::{InterfaceId, PacketHandle, SubnetId};
use std::any::Any;
use std::net::Ipv4Addr;
use winstorm_base::{Limit, SimTime, TimerId, WallTime};

/// The packets that are buffered for a paused host. A real host has such a buffer too, in its adapter
/// or hypervisor, but the size is a guess.
pub(crate) const PARKED_LIMIT: Limit = Limit {
    max: 512,
    unit: "packets that wait for a paused host",
    effect: "further packets are dropped",
    source: None,
};

/// A service installed on a host, with its cached deadline.
#[derive(Debug)]
pub(crate) struct ServiceSlot {
    /// The service, or `None` while one of its callbacks is running.
    pub(crate) service: Option<Box<dyn Service>>,
    /// The deadline that the service reported after its last callback, in simulation time. Cached
    /// because polling every service for each packet would cost more than handling the packet.
    pub(crate) next: SimTime,
}

/// A simulated computer with its services, clock and network attachment.
#[derive(Debug)]
pub struct Host {
    pub(crate) state: HostState,
    pub(crate) interface: InterfaceId,
    pub(crate) subnet: SubnetId,
    pub(crate) address: Ipv4Addr,
    pub(crate) clock: Clock,
    pub(crate) timer: TimerId,
    /// The timer's deadline, or `SimTime::MAX` if it is not armed.
    pub(crate) armed: SimTime,
    pub(crate) boots: u32,
    /// The installed services, in start order.
    pub(crate) services: Vec<ServiceSlot>,
    /// The number of services started since the last boot.
    pub(crate) started: usize,
    /// During a shutdown, the number of services still to be stopped.
    pub(crate) to_stop: usize,
    pub(crate) hardware: Option<Box<Hardware>>,
    pub(crate) local_disk: Option<Box<LocalDisk>>,
    pub(crate) sockets: Option<Box<StreamSockets>>,
    /// The earliest deadline in `sockets`, or `SimTime::MAX`. Cached because it is needed after
    /// every event, and most events do not otherwise touch the TCP stack.
    tcp_deadline: SimTime,
    pub(crate) system: Option<Box<SystemPart>>,
    /// The packets buffered while the host is paused. Empty and unallocated otherwise.
    pub(crate) parked: Vec<PacketHandle>,
}

impl Host {
    /// Returns whether the host has been powered on at some time.
    pub fn has_booted(&self) -> bool {
        self.boots > 0
    }

    pub(crate) fn new(spec: super::HostSpec, interface: InterfaceId, timer: TimerId) -> Host {
        Host {
            state: HostState::Off,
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
            local_disk: None,
            sockets: None,
            tcp_deadline: SimTime::MAX,
            system: None,
            parked: Vec::new(),
        }
    }

    /// Copies the host, unless one of its services cannot be cloned.
    pub(crate) fn try_clone(&self, cloner: &mut Cloner) -> Option<Host> {
        let mut services = Vec::with_capacity(self.services.len());
        for slot in &self.services {
            let service = slot.service.as_ref().expect("no callback is running");
            services
                .push(ServiceSlot { service: Some(service.try_clone(cloner)?), next: slot.next });
        }
        let mut copy = Host {
            services,
            clock: self.clock.clone(),
            hardware: self.hardware.clone(),
            local_disk: self.local_disk.clone(),
            sockets: self.sockets.clone(),
            system: self.system.clone(),
            parked: self.parked.clone(),
            ..*self
        };
        if let Some(local) = &mut copy.local_disk {
            local.disk.rebind(cloner);
        }
        if let Some(system) = &mut copy.system {
            system.hives.disk.rebind(cloner);
        }
        Some(copy)
    }

    /// Returns `true` if the host has booted and not yet stopped, even if it is paused or shutting
    /// down.
    pub fn is_up(&self) -> bool {
        matches!(self.state, HostState::On | HostState::Paused | HostState::ShuttingDown)
    }

    /// Returns `true` if the host's services process packets and deadlines.
    #[inline]
    pub fn is_running(&self) -> bool {
        matches!(self.state, HostState::On | HostState::ShuttingDown)
    }

    /// Returns the host's power state.
    pub fn state(&self) -> HostState {
        self.state
    }

    /// Returns the reading of the host's wall clock at simulation time `at`.
    #[inline]
    pub fn wall(&self, at: SimTime) -> WallTime {
        self.clock.wall(at)
    }

    /// Returns the host's clock, which converts between simulation time and the monotonic time in
    /// which the host's services keep their deadlines.
    #[inline]
    pub fn clock(&self) -> &Clock {
        &self.clock
    }

    /// Returns the current address of the host's primary adapter.
    pub fn address(&self) -> Ipv4Addr {
        self.address
    }

    /// Returns the subnet that the host's primary adapter is currently attached to.
    pub fn subnet(&self) -> SubnetId {
        self.subnet
    }

    /// Returns the installed services, except one whose callback is running.
    pub(crate) fn services(&self) -> impl Iterator<Item = &dyn Service> {
        self.services.iter().filter_map(|slot| slot.service.as_deref())
    }

    /// Returns the service of type `T`, if one is installed.
    #[inline]
    pub fn service<T: Service>(&self) -> Option<&T> {
        self.services().find_map(|service| (service as &dyn Any).downcast_ref())
    }

    #[inline]
    pub(crate) fn slot_of<T: Service>(&self) -> Option<usize> {
        self.slot_with(|service| (service as &dyn Any).is::<T>())
    }

    #[inline]
    pub(crate) fn slot_for_datagram(&self, port: u16, payload: &[u8]) -> Option<usize> {
        self.slot_with(|service| service.accepts_datagram(port, payload))
    }

    #[inline]
    fn slot_with(&self, matches: impl Fn(&dyn Service) -> bool) -> Option<usize> {
        self.services.iter().position(|slot| slot.service.as_deref().is_some_and(&matches))
    }

    /// Returns the processor, or `None` if the host is not a server.
    pub fn hardware(&self) -> Option<&Hardware> {
        self.hardware.as_deref()
    }

    /// Returns the local disk, or `None` if the host is neither a server nor has a registry.
    pub fn disk(&self) -> Option<&Disk> {
        self.local_disk.as_ref().map(|local| &local.disk)
    }

    /// Returns the registry and programs, or `None` if nothing is installed on the host.
    pub fn system(&self) -> Option<&SystemPart> {
        self.system.as_deref()
    }

    /// Returns the earliest deadline of the host's services, registry flush and TCP stack, or
    /// `SimTime::MAX` if there is none.
    #[inline]
    pub(crate) fn next_deadline(&self) -> SimTime {
        let mut next = self.system.as_ref().map_or(SimTime::MAX, |system| system.hives.flush_at);
        for slot in &self.services {
            next = next.min(slot.next);
        }
        next.min(self.next_tcp_deadline())
    }

    #[inline]
    pub(crate) fn next_tcp_deadline(&self) -> SimTime {
        self.tcp_deadline
    }

    /// Updates the cached deadline. Call this after every change to the TCP stack's streams.
    #[inline]
    pub(crate) fn streams_changed(&mut self) {
        self.tcp_deadline = self.find_tcp_deadline();
    }

    #[inline]
    pub(crate) fn find_tcp_deadline(&self) -> SimTime {
        let streams = self.sockets.as_ref().and_then(|sockets| sockets.tcp.next_deadline());
        streams.unwrap_or(SimTime::MAX)
    }
}
