//! A service's interface to its host (clock, addresses, registry, disk and TCP streams) and to the
//! network. Services have no direct access to the world.

use super::event::{HostEventKind, PacketStage, ProtocolEvent};
use super::hardware::Hardware;
use super::service::{Received, ServicePlacement};
use super::system::SystemPart;
use crate::disk::Drive;
use crate::host_state::{Halt, HostId, HostState};
use crate::kernel::Kernel;
use crate::net::{InterfaceId, PacketHeader, Station, SubnetId};
use crate::ports::{Sniffer, Subscription, Topic};
use crate::world::{PendingNotification, SharedValue, World};
use std::any::Any;
use std::net::Ipv4Addr;
use winstorm_base::{Now, Outbox, Prefix, RngFactory, Scheduler, SimTime, SpareOutbox, TimerPhase};
use winstorm_registry::Registry;

/// A host's attachment to the network: interface, subnet and address.
pub type Adapter = (InterfaceId, SubnetId, Ipv4Addr);

/// The context through which a service accesses its host and the network during a callback.
pub struct HostContext<'a> {
    pub(crate) world: &'a mut World,
    pub(crate) sched: &'a mut Kernel,
    pub(crate) h: usize,
    /// The index of the calling service in its host's list of services.
    pub(crate) slot: usize,
}

/// Access to the host.
impl HostContext<'_> {
    /// Returns the readings of the host's monotonic clock and wall clock.
    #[inline]
    pub fn now(&self) -> Now {
        Now { time: self.time(), wall: self.world.hosts[self.h].wall(self.sim_time()) }
    }

    /// Returns the reading of the host's monotonic clock, in which a service keeps its deadlines.
    /// The reading equals the simulation time unless the clock has drifted.
    #[inline]
    pub fn time(&self) -> SimTime {
        self.world.hosts[self.h].clock.monotonic(self.sim_time())
    }

    /// Returns the simulation time, which is unaffected by the host's clock drift. Disks, shared
    /// buses and the network work in this time.
    #[inline]
    pub fn sim_time(&self) -> SimTime {
        self.sched.now()
    }

    /// Converts a simulation time, such as the completion time of a disk write, to a deadline on
    /// the host's monotonic clock.
    #[inline]
    pub fn deadline_at(&self, sim_time: SimTime) -> SimTime {
        self.world.hosts[self.h].clock.deadline_at(sim_time)
    }

    /// Returns the ID of the host that the service runs on.
    pub fn host(&self) -> HostId {
        HostId(self.h as u32)
    }

    /// Returns the host, through which a service can read the state of its other services.
    pub fn own_host(&self) -> &super::host::Host {
        &self.world.hosts[self.h]
    }

    /// Returns the whole world, which no real service could see. Use it only where a documented behavior
    /// has no published mechanism, or in place of name resolution.
    pub fn world(&self) -> &World {
        self.world
    }

    /// Returns the host's power state.
    #[inline]
    pub fn host_state(&self) -> HostState {
        self.world.hosts[self.h].state
    }

    /// Returns how many times the host has been powered on.
    pub fn boots(&self) -> u32 {
        self.world.hosts[self.h].boots
    }

    /// Returns the run's factory of random number streams.
    pub fn rng_factory(&self) -> &RngFactory {
        &self.world.rng_factory
    }

    /// Returns the phase with which the service's periodic timers start. Call this in
    /// [`Service::boot`](crate::Service::boot).
    ///
    /// If the scenario does not say when a server boots, the server stands for one that has been
    /// running for a long time, and the first start of its services gets a random phase. A scenario
    /// can also specify that phase. Every later start, such as a reboot, gets [`TimerPhase::ZERO`].
    pub fn timer_phase(&self) -> TimerPhase {
        match self.world.timer_phases.get(&self.h) {
            Some(&(phase, unstarted)) if unstarted <= self.slot => phase,
            _ => TimerPhase::ZERO,
        }
    }

    /// Returns the host's registry, disk and programs, or `None` if nothing is installed on the
    /// host.
    pub fn system(&self) -> Option<&SystemPart> {
        self.world.hosts[self.h].system()
    }

    /// Returns the host's registry, if it has one.
    pub fn registry(&self) -> Option<&Registry> {
        self.system().map(SystemPart::registry)
    }

    /// Returns the host's registry for watching or modifying, if it has one. Call
    /// [`HostContext::registry_changed`] after a modification.
    pub fn registry_mut(&mut self) -> Option<&mut Registry> {
        self.world.hosts[self.h].system.as_mut().map(|system| &mut system.hives.registry)
    }

    /// Reports that this service has modified the registry. The host's other services are notified
    /// when the current callback returns.
    pub fn registry_changed(&mut self) {
        self.world.record_registry_change(self.h, self.sched);
        self.world.pending.push_back((self.h, PendingNotification::Registry { by: self.slot }));
    }

    /// Makes this service responsible for saving the registry hive `name`. The host's operating
    /// system no longer keeps a file for that hive.
    ///
    /// # Panics
    ///
    /// Panics if no system is installed on the host.
    pub fn take_over_hive(&mut self, name: &str) {
        self.installed_system().hives.hand_over_hive(name);
    }

    /// Returns `true` if the host has a service or program called `name` that
    /// [`HostNotice::Run`](crate::HostNotice::Run) can start.
    pub fn has_program(&self, name: &str) -> bool {
        let host = &self.world.hosts[self.h];
        host.services().any(|service| service.has_service_name(name))
            || self.system().is_some_and(|system| system.program(name).is_some())
    }

    /// Writes initial registry contents before the first boot, as Windows Setup does.
    ///
    /// # Panics
    ///
    /// Panics if no system is installed on the host.
    pub fn set_up_registry(&mut self, write: impl FnOnce(&mut Registry)) {
        self.installed_system().set_up(write);
    }

    fn installed_system(&mut self) -> &mut SystemPart {
        self.world.hosts[self.h].system.as_mut().expect("the host has no registry")
    }

    /// Returns the host's local disk; see [`Host::disk`](crate::Host::disk).
    pub fn disk(&self) -> Option<&crate::disk::Disk> {
        self.world.hosts[self.h].disk()
    }

    /// Returns the host's processor, or `None` if the host is not a server.
    #[inline]
    pub fn hardware(&self) -> Option<&Hardware> {
        self.world.hosts[self.h].hardware.as_deref()
    }

    /// Returns the location of a service's file.
    ///
    /// If `place` is given, the service is clustered and the file is on a shared disk. Otherwise
    /// the file is named `own` and is on the local disk. Returns `None` if a local disk is needed
    /// and the host has none.
    pub fn drive<'a>(
        &'a self,
        place: Option<&'a ServicePlacement>,
        own: &'a str,
    ) -> Option<Drive<'a>> {
        match place {
            Some(place) => Some(Drive::Shared(&place.lease, &place.file)),
            None => self.disk().map(|disk| Drive::Own(disk, own)),
        }
    }

    /// Mixes `digest` into the run's digest, the running hash that shows whether two runs were
    /// identical.
    pub fn fold(&mut self, digest: u64) {
        self.sched.fold(digest);
    }

    /// Spends the processor time of `count` replicated records, in turns with the host's requests.
    /// [`Service::on_records_processed`](crate::Service::on_records_processed) follows, unless the
    /// service ends first.
    ///
    /// # Panics
    ///
    /// Panics if the host has no processor.
    pub fn process_records(&mut self, count: u32) {
        self.world.submit_records(self.h, self.slot, count, self.sched);
    }

    /// Emits a host event to the histories and the trace.
    pub fn emit(&mut self, what: HostEventKind<'static>) {
        self.world.emit(self.h, what, self.sched);
    }

    /// Emits a protocol-specific event to the histories and the trace.
    pub fn emit_event(&mut self, event: impl ProtocolEvent) {
        self.world.events.emit(self.sched.now(), HostId(self.h as u32), event);
    }

    /// Copies `addresses` into the event buffer, so that an event can refer to them by position.
    ///
    /// Returns the start index and the exclusive end index of the copies in the buffer's address
    /// list.
    pub fn store_addresses(&mut self, addresses: impl Iterator<Item = Ipv4Addr>) -> (u32, u32) {
        let first = self.world.events.addresses.len() as u32;
        self.world.events.addresses.extend(addresses);
        (first, self.world.events.addresses.len() as u32)
    }

    /// Queues `notice` for the host's other services, which receive it when the current callback
    /// returns. The notice is a [`HostNotice`](crate::HostNotice) or a value of any type that the
    /// sender and the recipients agree on.
    pub fn notify(&mut self, notice: impl Any + Send) {
        self.world.queue_notice(self.h, self.slot, notice);
    }

    /// Reports that the service has completed the graceful stop requested by
    /// [`Service::stop`](crate::Service::stop).
    pub fn stopped(&mut self) {
        self.world.pending.push_back((self.h, PendingNotification::Stopped));
    }

    /// Ends the run after the current event. Only runs with external programs check for this request.
    #[doc(hidden)]
    pub fn halt(&mut self, why: Halt) {
        self.world.halt.get_or_insert(why);
    }

    /// Cleans up after the service's process has exited. The service's TCP streams are detached
    /// from the service, and its work in the processor queues is discarded.
    pub fn end_work(&mut self) {
        self.world.end_work(self.h, Some(self.slot), self.sched);
    }

    /// Returns a value of type `T` that all services in the simulation share, such as a scratch
    /// buffer. There is one value of each type.
    #[inline]
    pub fn shared<T: SharedValue + Default>(&mut self) -> &mut T {
        self.world.shared_mut()
    }

    /// Takes the empty outbox from the [shared](HostContext::shared) `SpareOutbox<T>`, or allocates
    /// one. Put the outbox back there after use.
    #[inline]
    pub fn take_outbox<T: Any + Send>(&mut self) -> Box<Outbox<T>> {
        self.shared::<SpareOutbox<T>>().take()
    }
}

/// Access to the network.
impl HostContext<'_> {
    /// Returns the adapters that the host's services are bound to, starting with the primary
    /// adapter.
    #[inline]
    pub fn adapters(&self) -> impl Iterator<Item = Adapter> + '_ {
        self.world.adapters(self.host())
    }

    /// Returns the host's primary adapter.
    #[inline]
    pub fn adapter(&self) -> Adapter {
        let host = &self.world.hosts[self.h];
        (host.interface, host.subnet, host.address)
    }

    /// Returns `interface` together with its current subnet and address.
    #[inline]
    pub fn adapter_of(&self, interface: InterfaceId) -> Adapter {
        let (subnet, address, _) = self.world.net.interface(interface);
        (interface, subnet, address)
    }

    /// Returns the adapter that the host uses to send to the address `to`.
    ///
    /// An adapter on the same subnet as `to` is preferred. Otherwise the first adapter with a route
    /// to `to` is used.
    #[inline]
    pub fn adapter_toward(&self, to: Ipv4Addr) -> Adapter {
        self.world.adapter_toward(self.h, to)
    }

    /// Takes up to `bits` from the bandwidth of the route to `to`.
    /// See [`Network::reserve_bulk`](crate::net::Network::reserve_bulk).
    pub fn reserve_bulk(&mut self, to: Ipv4Addr, bits: u64, is_urgent: bool) -> u64 {
        let now = self.sim_time();
        let (_, from, _) = self.adapter_toward(to);
        let net = &mut self.world.net;
        let Some(interface) = net.interface_at(to) else { return bits };
        let (to, ..) = net.interface(interface);
        net.reserve_bulk(from, to, bits, is_urgent, now)
    }

    /// Returns the host's network mask on `subnet`.
    pub fn netmask_of(&self, subnet: SubnetId) -> Ipv4Addr {
        self.network_on(subnet).netmask()
    }

    /// Returns the directed broadcast address that the host uses on `subnet`. This is
    /// 169.254.255.255 while the host has a self-assigned address there.
    pub fn broadcast_of(&self, subnet: SubnetId) -> Ipv4Addr {
        self.network_on(subnet).broadcast()
    }

    /// Returns the IP network of `interface` if that is not the range of its subnet.
    pub fn unrouted_network(&self, interface: InterfaceId) -> Option<Prefix> {
        self.world.net.unrouted_network(interface)
    }

    fn network_on(&self, subnet: SubnetId) -> Prefix {
        let host = &self.world.hosts[self.h];
        match self.world.net.unrouted_network(host.interface) {
            Some(network) if host.subnet == subnet => network,
            _ => self.world.net.prefix(subnet),
        }
    }

    /// Sends a datagram from the interface `from`.
    ///
    /// # Panics
    ///
    /// Panics if `payload` has more than 1,472 bytes, because the network does not fragment.
    #[inline]
    pub fn send(&mut self, from: InterfaceId, header: &PacketHeader, payload: &[u8]) {
        self.world.send(from, header, payload, self.sched);
    }

    /// Assigns the host an address on its subnet or in 169.254/16, or removes its address if
    /// `address` is `None`.
    ///
    /// The services that were installed after the calling service depend on the address. They start
    /// when the host gains an address, and stop when the host loses it.
    ///
    /// Returns `false` if the address is not available on the subnet.
    pub fn set_address(&mut self, address: Option<Ipv4Addr>) -> bool {
        self.change_address(address, None)
    }

    /// Like [`HostContext::set_address`], but also accepts an address whose network, by `mask`,
    /// overlaps no subnet. The host then reaches only its neighbors in that network.
    pub fn set_leased_address(&mut self, address: Ipv4Addr, mask: Ipv4Addr) -> bool {
        self.change_address(Some(address), Some(mask.to_bits().leading_ones() as u8))
    }

    fn change_address(&mut self, address: Option<Ipv4Addr>, bits: Option<u8>) -> bool {
        let host = &mut self.world.hosts[self.h];
        match address {
            None => self.world.net.drop_address(host.interface),
            Some(new) => {
                if self.world.net.assign_address(host.interface, new, bits).is_err() {
                    return false;
                }
            }
        }
        let new = address.unwrap_or(Ipv4Addr::UNSPECIFIED);
        if std::mem::replace(&mut host.address, new) != new {
            self.world.update_unaddressed(self.h);
            self.world.pending.push_back((self.h, PendingNotification::Address { by: self.slot }));
        }
        true
    }

    /// Returns `true` if another interface on the host's subnet answers an ARP request for
    /// `address`.
    pub fn is_arp_answered(&mut self, address: Ipv4Addr) -> bool {
        let own = self.world.hosts[self.h].interface;
        let holder = self.world.net.interface_at(address).filter(|&holder| holder != own);
        holder.is_some_and(|holder| self.world.answers_arp(holder, own, self.sched.now()))
    }

    /// Returns the host that has `address`, if any, whether or not it can be reached.
    pub fn station_at(&self, address: Ipv4Addr) -> Option<Station> {
        let (.., host) = self.world.net.interface(self.world.net.interface_at(address)?);
        Some(Station::Host(host))
    }

    /// Returns `true` if `address` belongs to a router.
    pub fn has_router(&self, address: Ipv4Addr) -> bool {
        let net = &self.world.net;
        !net.is_free(address) && net.interface_at(address).is_none()
    }

    /// Returns the first adapter that received a broadcast, if any. A router may have forwarded the
    /// broadcast from another subnet.
    pub fn receiving_adapter(&mut self, received: &Received<'_>) -> Option<Adapter> {
        let interface = self.receiving_interface(received)?;
        let primary = self.adapter();
        Some(if interface == primary.0 { primary } else { self.adapter_of(interface) })
    }

    /// Returns `true` if a broadcast reaches the given interface of the host.
    pub fn reaches(&mut self, received: &Received<'_>, interface: InterfaceId) -> bool {
        let arrives =
            self.world.net.receives_broadcast(received.packet, interface, self.sched.now());
        if self.world.emits_packets && arrives {
            self.world.emit_arrival(self.h, received.packet, PacketStage::Received, self.sched);
        }
        arrives
    }

    /// Returns `true` if a broadcast reaches any adapter that the host's services are bound to.
    pub fn reaches_host(&mut self, received: &Received<'_>) -> bool {
        self.receiving_interface(received).is_some()
    }

    fn receiving_interface(&mut self, received: &Received<'_>) -> Option<InterfaceId> {
        let net = &mut self.world.net;
        let host = &self.world.hosts[self.h];
        let now = self.sched.now();
        let more = host.system.iter().flat_map(|system| &system.bound).copied();
        let mut all = std::iter::once(host.interface).chain(more);
        let found =
            all.find(|&interface| net.receives_broadcast(received.packet, interface, now))?;
        if self.world.emits_packets {
            self.world.emit_arrival(self.h, received.packet, PacketStage::Received, self.sched);
        }
        Some(found)
    }

    /// Starts (`wants` is `true`) or stops sniffing the broadcasts to `port` on the subnet `on`.
    ///
    /// A sniffing service receives every such broadcast through
    /// [`Service::on_sniffed`](crate::Service::on_sniffed), even if another service owns the port
    /// or the host has not subscribed to the broadcast's topic. Use this sparingly, because every
    /// broadcast wakes the service.
    pub fn sniff(&mut self, on: SubnetId, port: u16, wants: bool) {
        self.world.ports.sniff(on, port, Sniffer { host: self.h, slot: self.slot }, wants);
    }

    /// Sets the host's subscription to broadcasts about `topic` on a subnet and port.
    pub fn listen(&mut self, on: SubnetId, port: u16, topic: Topic, how: Subscription) {
        self.world.ports.listen(on, port, topic, self.h as u32, how);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::HostSpec;
    use crate::net::{MediumConfig, Network};
    use winstorm_base::ActorId;

    /// Runs `act` on a host that has no system installed.
    fn on_bare_host(act: impl FnOnce(&mut HostContext<'_>)) {
        let (mut kernel, address) = (Kernel::new(), Ipv4Addr::new(10, 0, 0, 1));
        kernel.add_actor();
        let mut net = Network::new(RngFactory::new(1));
        let prefix = Prefix::new(Ipv4Addr::new(10, 0, 0, 0), 24).unwrap();
        let subnet = net.add_subnet("lan", ActorId(0), prefix, MediumConfig::default()).unwrap();
        let mut world = World::new(net, RngFactory::new(1));
        world.add_host(HostSpec { subnet, address, clock: (0, 0) }, &mut kernel).unwrap();
        act(&mut HostContext { world: &mut world, sched: &mut kernel, h: 0, slot: 0 });
    }

    #[test]
    #[should_panic = "the host has no registry"]
    fn setting_up_a_missing_registry_panics() {
        on_bare_host(|cx| cx.set_up_registry(|_| ()));
    }

    #[test]
    #[should_panic = "the host has no registry"]
    fn taking_over_a_hive_of_a_missing_registry_panics() {
        on_bare_host(|cx| cx.take_over_hive("Cluster"));
    }
}
