//! What a service acts through: its host's clock, addresses, registry, disk and streams, and the network. It
//! never sees the world.

use super::disk::Drive;
use super::happening::{News, What};
use super::hardware::Hardware;
use super::host::{HostId, Life};
use super::kernel::Kernel;
use super::ports::{Ear, Topic};
use super::service::{Heard, HostNotice, ServicePlace};
use super::system::SystemPart;
use super::world::{PendingNews, World};
use crate::net::{InterfaceId, PacketHeader, SubnetId};
use std::any::Any;
use std::net::Ipv4Addr;
use winstorm_base::{Now, Scheduler, SimTime, Streams};
use winstorm_registry::Registry;

/// A place at which a host is on the network: adapter, subnet and address.
pub type Adapter = (InterfaceId, SubnetId, Ipv4Addr);

/// A service at its desk.
pub struct Desk<'a> {
    pub(super) world: &'a mut World,
    pub(super) sched: &'a mut Kernel,
    pub(super) h: usize,
    /// The service's place among those of its host.
    pub(super) slot: usize,
}

/// The host.
impl Desk<'_> {
    /// Time, and what the host's clock says.
    #[inline]
    pub fn now(&self) -> Now {
        self.world.now(self.h, self.sched)
    }

    /// Time.
    pub fn time(&self) -> SimTime {
        self.sched.now()
    }

    /// The host.
    pub fn host(&self) -> HostId {
        HostId(self.h as u32)
    }

    /// Whether the host is alive, and how.
    #[inline]
    pub fn life(&self) -> Life {
        self.world.hosts[self.h].life
    }

    /// How often the host has been switched on.
    pub fn boots(&self) -> u32 {
        self.world.hosts[self.h].boots
    }

    /// The run's chance.
    pub fn streams(&self) -> Streams {
        self.world.streams
    }

    /// Registry, disk and programs of the host, if something is installed on it.
    pub fn system(&self) -> Option<&SystemPart> {
        self.world.hosts[self.h].system()
    }

    /// The host's registry, if it has one.
    pub fn registry(&self) -> Option<&Registry> {
        self.system().map(SystemPart::registry)
    }

    /// The same, to be watched or changed; after a change comes [`Desk::registry_changed`].
    pub fn registry_mut(&mut self) -> Option<&mut Registry> {
        self.world.hosts[self.h].system.as_mut().map(|system| &mut system.hives.registry)
    }

    /// The service has changed the registry: the others hear of it as soon as it is done.
    pub fn registry_changed(&mut self) {
        self.world.note_registry(self.h, self.sched);
        self.world.pending.push_back((self.h, PendingNews::Registry(self.slot)));
    }

    /// From now on the service keeps this hive itself: it has no file among those of the system.
    pub fn keep_hive(&mut self, name: &str) {
        if let Some(system) = &mut self.world.hosts[self.h].system {
            system.hives.forget(name);
        }
    }

    /// Whether the host has a service or program of this name that [`HostNotice::Run`] starts.
    pub fn has_program(&self, name: &str) -> bool {
        let host = &self.world.hosts[self.h];
        host.services().any(|service| service.is_called(name))
            || self.system().is_some_and(|system| system.program(name).is_some())
    }

    /// Setup writes into the registry before the first boot.
    pub fn set_up_registry(&mut self, write: impl FnOnce(&mut Registry)) {
        if let Some(system) = &mut self.world.hosts[self.h].system {
            system.set_up(write);
        }
    }

    /// Processor and disk, if it is a server.
    #[inline]
    pub fn hardware(&self) -> Option<&Hardware> {
        self.world.hosts[self.h].hardware.as_deref()
    }

    /// Where a service has its file: at its place in a cluster, or under this name on the host's own disk.
    pub fn drive<'a>(&'a self, place: Option<&'a ServicePlace>, own: &'a str) -> Option<Drive<'a>> {
        match place {
            Some(place) => Some(Drive::Shared(&place.lease, &place.file)),
            None => self.hardware().map(|hardware| Drive::Own(hardware.disk(), own)),
        }
    }

    /// Makes this a part of the run's digest.
    pub fn fold(&mut self, digest: u64) {
        self.sched.fold(digest);
    }

    /// Tells those who watch.
    pub fn tell(&mut self, what: What<'static>) {
        self.world.tell(self.h, what, self.sched);
    }

    /// Tells those who watch for this protocol.
    pub fn tell_news(&mut self, news: impl News) {
        self.world.happenings.tell(self.sched.now(), HostId(self.h as u32), news);
    }

    /// Keeps addresses for a happening that points at them.
    pub fn keep_addresses(&mut self, addresses: impl Iterator<Item = Ipv4Addr>) -> (u32, u32) {
        let first = self.world.happenings.addresses.len() as u32;
        self.world.happenings.addresses.extend(addresses);
        (first, self.world.happenings.addresses.len() as u32)
    }

    /// Tells the other services of the host, as soon as this one is done.
    pub fn notify(&mut self, notice: HostNotice) {
        self.world.pending.push_back((self.h, PendingNews::Notice(self.slot, notice)));
    }

    /// The service has stopped in order, as [`Service::stop`](super::Service::stop) wanted it to.
    pub fn stopped(&mut self) {
        self.world.pending.push_back((self.h, PendingNews::Stopped));
    }

    /// The service's process has ended: nobody has its streams any more, and what it had waiting for the
    /// processor falls.
    pub fn end_work(&mut self) {
        self.world.end_work(self.h, Some(self.slot), self.sched);
    }

    /// Something that all services of a kind share, such as lists that they fill and empty again.
    #[inline]
    pub fn shared<T: Any + Default>(&mut self) -> &mut T {
        self.world.shared_mut()
    }
}

/// The network.
impl Desk<'_> {
    /// The adapters of the host that services are bound to, the first one first.
    pub fn adapters(&self) -> impl Iterator<Item = Adapter> + '_ {
        self.world.adapters(self.host())
    }

    /// The first of them.
    #[inline]
    pub fn adapter(&self) -> Adapter {
        let host = &self.world.hosts[self.h];
        (host.interface, host.subnet, host.address)
    }

    /// Where an interface is.
    #[inline]
    pub fn place_of(&self, interface: InterfaceId) -> Adapter {
        let (subnet, address, _) = self.world.net.interface(interface);
        (interface, subnet, address)
    }

    /// The adapter from which the host sends to an address: the one on that subnet, or the first from which a
    /// route leads there.
    #[inline]
    pub fn way_to(&self, to: Ipv4Addr) -> Adapter {
        self.world.way_to(self.h, to)
    }

    /// The mask of a subnet.
    pub fn netmask_of(&self, subnet: SubnetId) -> Ipv4Addr {
        self.world.net.subnet(subnet).1.netmask()
    }

    /// The broadcast address of a subnet.
    pub fn broadcast_of(&self, subnet: SubnetId) -> Ipv4Addr {
        self.world.net.subnet(subnet).1.broadcast()
    }

    /// Sends a datagram.
    #[inline]
    pub fn send(&mut self, from: InterfaceId, header: &PacketHeader, payload: &[u8]) {
        self.world.send(from, header, payload, self.sched);
    }

    /// Gives the host an address on its subnet, or takes the one it has away: the services behind this one
    /// start or end with it. False if the address cannot be had there.
    pub fn set_address(&mut self, address: Option<Ipv4Addr>) -> bool {
        let host = &mut self.world.hosts[self.h];
        match address {
            None => self.world.net.drop_address(host.interface),
            Some(new) => {
                if self.world.net.move_interface(host.interface, host.subnet, new).is_err() {
                    return false;
                }
            }
        }
        let new = address.unwrap_or(Ipv4Addr::UNSPECIFIED);
        if std::mem::replace(&mut host.address, new) != new {
            self.world.pending.push_back((self.h, PendingNews::Address(self.slot)));
        }
        true
    }

    /// Whether anybody on the host's subnet answers for an address (ARP).
    pub fn is_answered(&mut self, address: Ipv4Addr) -> bool {
        let own = self.world.hosts[self.h].interface;
        let holder = self.world.net.interface_at(address).filter(|&holder| holder != own);
        holder.is_some_and(|holder| self.world.hears_arp(holder, own, self.sched.now()))
    }

    /// Whether a router has this address.
    pub fn has_router(&self, address: Ipv4Addr) -> bool {
        let net = &self.world.net;
        !net.is_free(address) && net.interface_at(address).is_none()
    }

    /// The adapter at which a broadcast was heard; a router may have brought it from another subnet.
    pub fn heard_at(&mut self, heard: &Heard<'_>) -> Option<Adapter> {
        let mut place = 0;
        loop {
            let here = self.adapters().nth(place)?;
            if self.reaches(heard, here.0) {
                return Some(here);
            }
            place += 1;
        }
    }

    /// Whether a broadcast reaches this interface of the host.
    pub fn reaches(&mut self, heard: &Heard<'_>, interface: InterfaceId) -> bool {
        self.world.net.hears(heard.packet, interface, self.sched.now())
    }

    /// Whether a broadcast reaches one of the adapters that services are bound to.
    pub fn reaches_host(&mut self, heard: &Heard<'_>) -> bool {
        let (net, host, now) = (&mut self.world.net, &self.world.hosts[self.h], self.sched.now());
        let more = host.system.iter().flat_map(|system| &system.bound).copied();
        std::iter::once(host.interface).chain(more).any(|card| net.hears(heard.packet, card, now))
    }

    /// Wants every broadcast to a port, whatever it is about and whoever hears the port, or does not any
    /// more: see [`Service::overheard`](super::Service::overheard). For the few: each one costs a wake-up.
    pub fn overhear(&mut self, on: SubnetId, port: u16, wants: bool) {
        self.world.ports.overhear((on, port), (self.h, self.slot), wants);
    }

    /// Listens for broadcasts about a topic.
    pub fn listen(&mut self, on: SubnetId, port: u16, topic: Topic, how: Ear) {
        self.world.ports.listen(on, (port, topic), self.h as u32, how);
    }
}
