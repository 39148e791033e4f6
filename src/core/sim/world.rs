//! The simulated world: hosts on a network, and the operations on them.
//!
//! The world handles events from the event loop ([`World::on_event`]) and commands from the driver
//! of the run (boot, power cut, lookup). It records observable events in [`World::events`] for
//! the observers, and never reads them back. Protocols are left to the hosts' services.
//!
//! Throughout the crate, `h` is the index of a host, and `slot` the index of a service on that
//! host. A change must keep these rules:
//!
//! - Service callbacks go through `World::call`, which takes the service out of its slot so that
//!   the service can borrow the world. What a callback causes for other services waits in
//!   `pending`, and is delivered in order after the callback.
//! - A host has one timer for all its services. `call` only records the service's next deadline, so
//!   whatever calls a service must end with `World::rearm` for that host.
//! - Every delivered packet is released exactly once: immediately, or after it has waited for the
//!   processor or for the end of a pause.

mod attached_bus;
pub(crate) mod context;
mod disk_access;
pub(crate) mod event;
pub(crate) mod hardware;
pub(crate) mod host;
mod image;
mod lifecycle;
mod lookahead;
pub(crate) mod pending_steps;
mod programs;
pub(crate) mod service;
pub(crate) mod service_control;
pub(crate) mod sharing;
pub(crate) mod sockets;
pub(crate) mod system;
mod system_world;
mod tcp_streams;

use super::cpu::CpuWork;
use super::kernel::Kernel;
use super::kind;
use super::ports::{Ports, Sniffer, TopicReader};
use super::shared::SharedBus;
use crate::cloning::{Cloner, Handle};
use crate::disk::WriteLog;
use crate::host_state::{Halt, HostId, HostState};
use crate::net::{
    Delivery, DropCause, InterfaceId, NETWORK_EVENT, Network, PAYLOAD_MAX, PacketHandle,
    PacketHeader, StreamEvent, StreamOutput, SubnetId, TcpSegment, TcpStreamId, TopologyError,
    Transport, reset_for_unknown_stream,
};
use attached_bus::AttachedBus;
use context::{Adapter, HostContext};
use dyn_clone::DynClone;
use event::{HostEventKind, HostEvents, ObservedPacket, PacketStage};
use hardware::{Hardware, HardwareSpec, LocalDisk, QueuedWork, WorkSubject};
use host::{Host, PARKED_LIMIT, ServiceSlot};
use service::{Control, HostNotice, Received, Service};
use std::any::{Any, TypeId};
use std::cell::Cell;
use std::collections::VecDeque;
use std::net::Ipv4Addr;
use winstorm_base::{
    ActorId, Event, RngFactory, Scheduler, SimTime, SortedMap, SortedSet, SpareOutbox, TimerPhase,
    prefetch, prefetch_all, reserve_in_large_pages,
};

/// A placeholder that is used as the sending service's index when a notice does not come from a
/// service.
const OUTSIDE: usize = usize::MAX;

/// The configuration of a host, before any services are installed.
#[derive(Clone, Debug)]
pub struct HostSpec {
    /// The subnet of the primary adapter.
    pub subnet: SubnetId,
    /// The address of the primary adapter.
    pub address: Ipv4Addr,
    /// The initial clock error, as `(offset in nanoseconds, drift in nanoseconds per second)`.
    pub clock: (i64, i32),
}

/// A queue of undelivered notices of type `T`, oldest first.
///
/// Each type has its own queue, so that sending a notice does not allocate once the queue has
/// grown.
struct NoticeQueue<T>(VecDeque<T>);

impl<T> Default for NoticeQueue<T> {
    fn default() -> Self {
        NoticeQueue(VecDeque::new())
    }
}

impl<T> Clone for NoticeQueue<T> {
    fn clone(&self) -> Self {
        assert!(self.0.is_empty(), "a world is cloned only between events");
        NoticeQueue::default()
    }
}

/// A value that the services of a world share. A copy of the world gets a clone, so the value must
/// not contain a [`Handle`].
pub trait SharedValue: Any + DynClone + Send {}
impl<T: Any + Clone + Send> SharedValue for T {}
dyn_clone::clone_trait_object!(SharedValue);

/// The number of replicated records that the processor stores before a waiting request has its turn.
/// One TCP segment holds about as many.
const RECORDS_PER_TURN: u32 = 30;

/// A notification to be processed after the current service callback returns.
#[derive(Debug)]
pub(super) enum PendingNotification {
    /// A service has sent a notice to the other services on its host.
    Notice {
        /// The slot of the sender, or [`OUTSIDE`].
        from: usize,
        /// Takes the notice from its [`NoticeQueue`] and delivers it.
        deliver: fn(world: &mut World, h: usize, from: usize, sched: &mut Kernel),
    },
    /// The service in the slot `by` has changed or removed the host's address.
    Address { by: usize },
    /// The service in the slot `by` has changed the registry.
    Registry { by: usize },
    /// A service has completed a graceful stop.
    Stopped,
    /// An event occurred on a TCP stream.
    Stream(TcpStreamId, StreamEvent),
}

/// The state of a simulation: the network, the hosts and their shared buses.
pub struct World {
    /// The network that connects the hosts.
    pub net: Network,
    /// The events emitted since the buffer was last cleared, in order.
    pub events: HostEvents,
    /// If set, receives a host each time one of its services runs, and so may change its state.
    /// Also receives a host when its shared bus or its shared folders are accessed.
    pub called_hosts: Option<Vec<HostId>>,
    /// Whether hosts emit an [`ObservedPacket`] for what they send and receive.
    pub emits_packets: bool,
    /// The first request of an external program to end the run.
    pub halt: Option<Halt>,
    pub(super) hosts: Vec<Host>,
    buses: Vec<AttachedBus>,
    pub(super) rng_factory: RngFactory,
    /// The timer phase of each host that has one, until the host first goes down, with the index of
    /// its first service that has never started.
    pub(super) timer_phases: SortedMap<usize, (TimerPhase, usize)>,
    /// See [`World::hosts_without_address`].
    pub(super) unaddressed: SortedSet<(SubnetId, HostId)>,
    pub(super) ports: Ports,
    /// The undelivered notifications, oldest first, each with the index of its host.
    pub(super) pending: VecDeque<(usize, PendingNotification)>,
    /// The service crashes and restarts that wait for a paused host to resume, each with the name
    /// of its service.
    pub(super) deferred_controls: Vec<(HostId, Box<str>, Control)>,
    /// Whether [`World::deliver_pending`] is running.
    is_delivering: bool,
    /// State shared between services, with one value per type.
    shared: Vec<(TypeId, Box<dyn SharedValue>)>,
    /// The writes to all disks, while they are being watched.
    pub(super) write_log: Option<WriteLog>,
    pub(super) tcp_out: SpareOutbox<StreamOutput>,
    /// A reusable buffer for the hosts that subscribe to the broadcast being delivered.
    woken: Vec<u32>,
    wake_ups: u64,
    /// The hosts of the last three upcoming events, newest first, each with the time by which a
    /// service must be due in order to be prefetched.
    pub(super) upcoming: Cell<[(u32, SimTime); 3]>,
    /// A reusable buffer for the payload being delivered.
    payload: Option<Box<[u8; PAYLOAD_MAX]>>,
}

/// Construction and accessors.
impl World {
    /// Creates a world with the given network and no hosts.
    pub fn new(net: Network, streams: RngFactory) -> World {
        World {
            net,
            events: HostEvents::default(),
            called_hosts: None,
            emits_packets: false,
            halt: None,
            hosts: Vec::new(),
            buses: Vec::new(),
            rng_factory: streams,
            timer_phases: SortedMap::new(),
            unaddressed: SortedSet::new(),
            ports: Ports::default(),
            pending: VecDeque::new(),
            deferred_controls: Vec::new(),
            is_delivering: false,
            shared: Vec::new(),
            write_log: None,
            tcp_out: SpareOutbox::default(),
            woken: Vec::new(),
            wake_ups: 0,
            upcoming: Cell::default(),
            payload: None,
        }
    }

    /// Returns an independent copy of the world, without its packet capture and its record of disk
    /// writes. Check [`World::is_fully_rebound`] before the copy is used.
    ///
    /// Returns `None` if a service [cannot be cloned](Service::try_clone), or if [`World::events`]
    /// has not been cleared.
    pub fn try_clone(&self, cloner: &mut Cloner) -> Option<World> {
        assert!(self.pending.is_empty(), "a world is cloned only between events");
        if !self.events.is_empty() {
            return None;
        }
        let mut hosts = Vec::with_capacity(self.hosts.len());
        for host in &self.hosts {
            hosts.push(host.try_clone(cloner)?);
        }
        let mut copy = World {
            net: self.net.clone(),
            events: HostEvents::default(),
            called_hosts: self.called_hosts.clone(),
            halt: self.halt.clone(),
            hosts,
            buses: self.buses.clone(),
            rng_factory: cloner.rng_factory.clone(),
            timer_phases: self.timer_phases.clone(),
            unaddressed: self.unaddressed.clone(),
            ports: self.ports.clone(),
            pending: VecDeque::new(),
            deferred_controls: self.deferred_controls.clone(),
            shared: self.shared.clone(),
            write_log: None,
            tcp_out: SpareOutbox::default(),
            woken: Vec::new(),
            upcoming: Cell::default(),
            payload: None,
            ..*self
        };
        copy.net.rebind(cloner);
        for attached in &mut copy.buses {
            attached.bus.rebind(cloner);
        }
        Some(copy)
    }

    /// Prepares a copy of this world that takes its random numbers from `rng_factory`, which must
    /// have the same seed.
    pub fn cloner(&self, rng_factory: RngFactory) -> Cloner {
        Cloner { rng_factory, disks: SortedMap::new(), handles_before: self.handle_count() }
    }

    /// Returns `true` if every handle to this world that was cloned since [`World::cloner`] has been
    /// rebound. If not, the copy must be discarded.
    pub fn is_fully_rebound(&self, cloner: &Cloner) -> bool {
        self.handle_count() == cloner.handles_before
    }

    /// Returns the number of values that refer to this world's disks or random numbers.
    fn handle_count(&self) -> usize {
        let mut count = self.rng_factory.handle_count();
        self.for_each_disk(|_, disk| count += disk.handle_count());
        count
    }

    /// Registers `reader` to determine which hosts receive broadcasts to `port`.
    pub fn open_port(&mut self, port: u16, reader: TopicReader) {
        self.ports.open(port, reader);
    }

    /// Adds a powered-off host. Hosts are actors 0, 1, 2 and so on, in the order they are added.
    ///
    /// # Errors
    ///
    /// Fails if the address is taken or does not belong to the subnet.
    pub fn add_host(
        &mut self,
        spec: HostSpec,
        sched: &mut Kernel,
    ) -> Result<HostId, TopologyError> {
        let id = HostId(self.hosts.len() as u32);
        let actor = ActorId(id.0);
        let interface = self.net.attach_host(spec.subnet, spec.address, actor)?;
        self.net.set_interface_up(interface, false);
        let timer = sched.new_timer(actor, kind::TIMER);
        if self.hosts.len() == self.hosts.capacity() {
            reserve_in_large_pages(&mut self.hosts, 4 + id.0 as usize / 2);
        }
        self.hosts.push(Host::new(spec, interface, timer));
        Ok(id)
    }

    /// Installs a service on a host, after the existing ones.
    pub fn add_service(&mut self, id: HostId, service: Box<dyn Service>) {
        let services = &mut self.hosts[id.0 as usize].services;
        // Most hosts have one or two services, and `push` alone would allocate space for four.
        services.reserve_exact(1);
        services.push(ServiceSlot { service: Some(service), next: SimTime::MAX });
    }

    /// Makes a host a server by giving it a processor, a disk and a TCP stack. Does nothing if the
    /// host is already a server.
    ///
    /// A new disk draws its random numbers from the stream named `{path}/disk`.
    pub fn add_hardware(&mut self, id: HostId, spec: HardwareSpec, path: &str, sched: &mut Kernel) {
        if self.hosts[id.0 as usize].hardware.is_some() {
            return;
        }
        let timer = sched.new_timer(ActorId(id.0), kind::CPU);
        let host = &mut self.hosts[id.0 as usize];
        host.hardware = Some(Box::new(Hardware::new(spec.cpu, timer)));
        host.local_disk.get_or_insert_with(|| LocalDisk::new(spec.disk, &format!("{path}/disk")));
        self.add_streams(id, spec.tcp);
    }

    /// Returns the run's factory of random number streams.
    pub fn rng_factory(&self) -> &RngFactory {
        &self.rng_factory
    }

    /// Returns the host with the given ID.
    ///
    /// # Panics
    ///
    /// Panics if there is no such host.
    #[inline]
    pub fn host(&self, id: HostId) -> &Host {
        &self.hosts[id.0 as usize]
    }

    /// Returns the IP network of a host whose address no router serves, because the host assigned
    /// it to itself or leased it from a rogue DHCP server.
    pub fn unrouted_network(&self, host: HostId) -> Option<winstorm_base::Prefix> {
        self.net.unrouted_network(self.host(host).interface)
    }

    /// Returns the adapters to which a host's services are bound, starting with the primary
    /// adapter.
    #[inline]
    pub fn adapters(&self, id: HostId) -> impl Iterator<Item = Adapter> + '_ {
        let host = &self.hosts[id.0 as usize];
        let secondary = host.system.as_ref().map_or(&[][..], |system| &system.bound);
        (0..secondary.len() + 1).map(move |index| match index.checked_sub(1) {
            None => (host.interface, host.subnet, host.address),
            Some(index) => {
                let (subnet, address, _) = self.net.interface(secondary[index]);
                (secondary[index], subnet, address)
            }
        })
    }

    /// Returns how many times a broadcast has been delivered to a host so far. The count indicates
    /// how much simulation work broadcasts cause.
    pub fn wake_ups(&self) -> u64 {
        self.wake_ups
    }

    /// Returns all hosts, indexed by [`HostId`].
    pub fn hosts(&self) -> &[Host] {
        &self.hosts
    }

    /// Returns the shared value of type `T`, if one has been created.
    pub fn shared<T: Any>(&self) -> Option<&T> {
        let (_, value) = self.shared.iter().find(|(type_id, _)| *type_id == TypeId::of::<T>())?;
        <dyn Any>::downcast_ref(&**value)
    }

    /// Returns the shared value of type `T`, creating a default one if necessary.
    #[inline]
    pub fn shared_mut<T: SharedValue + Default>(&mut self) -> &mut T {
        let kind = TypeId::of::<T>();
        let index =
            self.shared.iter().position(|(type_id, _)| *type_id == kind).unwrap_or_else(|| {
                self.shared.push((kind, Box::<T>::default()));
                self.shared.len() - 1
            });
        let value: &mut dyn Any = &mut *self.shared[index].1;
        value.downcast_mut().expect("each value is filed under the ID of its type")
    }

    pub(super) fn emit(&mut self, h: usize, what: HostEventKind<'static>, sched: &Kernel) {
        self.events.push(sched.now(), HostId(h as u32), what);
    }

    /// Returns the adapter that host `h` uses to send to the address `to`.
    ///
    /// An adapter on the same subnet as `to` is preferred. Otherwise the first adapter with a route
    /// to `to` is used.
    #[inline]
    pub(super) fn adapter_toward(&self, h: usize, to: Ipv4Addr) -> Adapter {
        let host = &self.hosts[h];
        let first = (host.interface, host.subnet, host.address);
        if host.system.as_ref().is_some_and(|system| !system.bound.is_empty()) {
            self.choose_adapter(h, to).unwrap_or(first)
        } else {
            first
        }
    }

    #[inline(never)]
    fn choose_adapter(&self, h: usize, to: Ipv4Addr) -> Option<Adapter> {
        let destination = self.net.subnet_of(to)?;
        let adapters = || self.adapters(HostId(h as u32));
        let routed =
            || adapters().find(|(_, subnet, _)| self.net.is_reachable(*subnet, destination));
        adapters().find(|(_, subnet, _)| *subnet == destination).or_else(routed)
    }
}

/// Services.
impl World {
    /// Runs `act` on a service, then delivers the notifications that it queued. Returns `None` if
    /// the service is already in a callback.
    #[inline]
    pub(super) fn call<R>(
        &mut self,
        h: usize,
        slot: usize,
        sched: &mut Kernel,
        act: impl FnOnce(&mut dyn Service, &mut HostContext<'_>) -> R,
    ) -> Option<R> {
        let mut service = self.hosts[h].services[slot].service.take()?;
        if let Some(called) = &mut self.called_hosts {
            called.push(HostId(h as u32));
        }
        let result = act(&mut *service, &mut HostContext { world: self, sched, h, slot });
        let next = service.next_deadline().unwrap_or(SimTime::MAX);
        let host = &mut self.hosts[h];
        // A service states its deadline by the host's clock.
        let next = host.clock.sim_time(next);
        let place = &mut host.services[slot];
        // The slot is empty. An assignment would still call the code that drops a service.
        place.service.get_or_insert(service);
        place.next = next;
        if !self.pending.is_empty() {
            self.deliver_pending(sched);
        }
        Some(result)
    }

    /// Runs `act` on every service of a host, in installation order.
    pub(super) fn call_all(
        &mut self,
        h: usize,
        sched: &mut Kernel,
        mut act: impl FnMut(&mut dyn Service, &mut HostContext<'_>),
    ) {
        for slot in 0..self.hosts[h].services.len() {
            self.call(h, slot, sched, &mut act);
        }
    }

    /// Runs `act` on the host's service of type `T`, as a local program or user would. Returns
    /// `None` if the host has no such service.
    pub fn with<T: Service, R>(
        &mut self,
        id: HostId,
        sched: &mut Kernel,
        act: impl FnOnce(&mut T, &mut HostContext<'_>) -> R,
    ) -> Option<R> {
        let h = id.0 as usize;
        let slot = self.hosts[h].slot_of::<T>()?;
        let result = self.call(h, slot, sched, |service, cx| {
            let service: &mut dyn Any = service;
            service.downcast_mut().map(|service| act(service, cx))
        });
        self.rearm(h, sched);
        result.flatten()
    }

    /// Sends `notice` to all services of host `h`.
    ///
    /// The notice is delivered immediately, or after the current service callback if one is
    /// running.
    pub(super) fn notify(&mut self, h: usize, notice: HostNotice, sched: &mut Kernel) {
        self.queue_notice(h, OUTSIDE, notice);
        self.deliver_pending(sched);
    }

    /// Queues a notice for all services of host `h` except the one at index `from`.
    pub(super) fn queue_notice<T: Any + Send>(&mut self, h: usize, from: usize, notice: T) {
        self.shared_mut::<NoticeQueue<T>>().0.push_back(notice);
        let deliver = |world: &mut World, h, from, sched: &mut Kernel| {
            let oldest = world.shared_mut::<NoticeQueue<T>>().0.pop_front();
            let notice = oldest.expect("each pending notice is in the queue of its type");
            world.deliver_notice(h, from, &notice, sched);
        };
        self.pending.push_back((h, PendingNotification::Notice { from, deliver }));
    }

    fn deliver_notice(&mut self, h: usize, from: usize, notice: &dyn Any, sched: &mut Kernel) {
        if self.exceeds_caches() {
            self.hosts[h].services().for_each(prefetch_all);
        }
        for slot in (0..self.hosts[h].services.len()).filter(|&slot| slot != from) {
            self.call(h, slot, sched, |service, cx| service.notice(notice, cx));
        }
        if let Some(notice) = notice.downcast_ref() {
            self.apply_notice(h, notice, sched);
        }
    }

    fn deliver_pending(&mut self, sched: &mut Kernel) {
        // Callbacks can re-enter this method; the outermost call drains the queue.
        if self.is_delivering {
            return;
        }
        self.is_delivering = true;
        while let Some((h, pending)) = self.pending.pop_front() {
            match pending {
                PendingNotification::Notice { from, deliver } => deliver(self, h, from, sched),
                PendingNotification::Registry { by } => {
                    for slot in (0..self.hosts[h].services.len()).filter(|&slot| slot != by) {
                        self.call(h, slot, sched, |service, cx| service.registry_changed(None, cx));
                    }
                }
                PendingNotification::Address { by } => self.address_changed(h, by, sched),
                PendingNotification::Stopped => self.stop_next(h, sched),
                PendingNotification::Stream(id, event) => {
                    let sockets = self.hosts[h].sockets.as_mut();
                    if let Some(slot) = sockets.and_then(|sockets| sockets.user_of(id, &event)) {
                        self.call(h, slot, sched, |service, cx| {
                            service.on_stream_event(id, &event, cx)
                        });
                    }
                    if let (StreamEvent::Data(bytes), Some(sockets)) =
                        (event, &mut self.hosts[h].sockets)
                    {
                        sockets.tcp.recycle(id, bytes);
                    }
                }
            }
        }
        self.is_delivering = false;
    }
}

/// Events.
impl World {
    /// Handles a network, host or bus event. Any other event is returned to the caller.
    pub fn on_event(&mut self, event: Event, sched: &mut Kernel) -> Option<Event> {
        if event.payload & NETWORK_EVENT != 0 {
            match self.net.on_event(&event, sched) {
                Some(Delivery::Unicast { host, packet, .. }) => {
                    self.receive(host.0 as usize, packet, sched)
                }
                Some(Delivery::Broadcast { subnet, packet, only, .. }) => {
                    self.broadcast(subnet, packet, only, sched)
                }
                None => {}
            }
            return None;
        }
        let h = event.target.0 as usize;
        let index = event.payload & kind::INDEX;
        match event.payload & !kind::INDEX {
            kind::TIMER => self.on_timer(h, sched),
            kind::CPU => self.on_cpu(h, sched),
            kind::WAITING => self.on_waiting(h, index, sched),
            kind::BUS => self.with_bus(index as usize, SharedBus::on_deadline, sched),
            _ => return Some(event),
        }
        None
    }

    /// Prefetches the state that `upcoming` will need. See [`super::kernel::Actors::prefetch`].
    #[inline(always)]
    pub fn prefetch(&self, upcoming: &Event) {
        if upcoming.payload & NETWORK_EVENT != 0 {
            self.net.prefetch(upcoming.payload);
        } else if self.exceeds_caches() {
            self.look_ahead(upcoming);
        }
        if let Some(host) = self.hosts.get(upcoming.target.0 as usize) {
            prefetch(&host.state);
            prefetch(&host.services);
        }
    }

    /// Delivers a broadcast to its subscribers and then to sniffers. If `only` is given, all other
    /// hosts are skipped.
    fn broadcast(
        &mut self,
        subnet: SubnetId,
        packet: PacketHandle,
        only: Option<ActorId>,
        sched: &mut Kernel,
    ) {
        let view = self.net.packet(packet);
        let mut woken = std::mem::take(&mut self.woken);
        woken.clear();
        let port = view.header.destination.port();
        if view.header.transport == Transport::Udp {
            self.ports.collect_recipients(subnet, port, view.payload, &mut woken);
        }
        sched.order_recipients(&mut woken);
        let is_impaired = only.is_some() || self.net.impairs_receivers(sched.now());
        let skipped = if is_impaired {
            self.skipped_recipients(subnet, packet, only, &woken, sched)
        } else {
            SortedSet::new()
        };
        for &h in woken.iter().filter(|h| !skipped.contains(*h)) {
            let host = &self.hosts[h as usize];
            if host.is_running()
                && let Some(slot) = host.slot_for_datagram(port, self.net.packet(packet).payload)
            {
                if self.exceeds_caches() {
                    self.prefetch_service(h as usize, slot);
                }
                self.deliver_datagram(h as usize, slot, packet, sched, |service, received, cx| {
                    let received = &Received { broadcast: true, ..*received };
                    // Broadcasts are served immediately and take no processor time.
                    if service.on_datagram(received, cx).is_some() {
                        service.on_served(received, cx);
                    }
                });
                self.rearm(h as usize, sched);
            }
        }
        self.wake_ups += woken.len() as u64;
        self.woken = woken;
        for Sniffer { host: h, slot } in self.ports.sniffers(subnet, port) {
            if self.hosts[h].state == HostState::On && !skipped.contains(&(h as u32)) {
                self.wake_ups += 1;
                self.deliver_datagram(h, slot, packet, sched, |service, received, cx| {
                    service.on_sniffed(&Received { broadcast: true, ..*received }, cx);
                });
                self.rearm(h, sched);
            }
        }
        self.net.release(packet);
    }

    /// Returns the subscribers and sniffers that do not receive a broadcast now, because this copy
    /// is `only` for another host or because a fault on the host drops or delays the broadcast.
    #[cold]
    fn skipped_recipients(
        &mut self,
        subnet: SubnetId,
        packet: PacketHandle,
        only: Option<ActorId>,
        subscribers: &[u32],
        sched: &mut Kernel,
    ) -> SortedSet<u32> {
        let port = self.net.packet(packet).header.destination.port();
        let sniffers =
            self.ports.sniffers(subnet, port).into_iter().map(|sniffer| sniffer.host as u32);
        let recipients: SortedSet<u32> = subscribers.iter().copied().chain(sniffers).collect();
        let is_skipped = |&h: &u32| match only {
            Some(host) => host.0 != h,
            None => {
                self.hosts[h as usize].is_running()
                    && !self.net.impair_broadcast(packet, ActorId(h), sched)
            }
        };
        recipients.iter().copied().filter(is_skipped).collect()
    }

    /// Delivers a packet to host `h`, which becomes responsible for releasing it.
    pub(super) fn receive(&mut self, h: usize, packet: PacketHandle, sched: &mut Kernel) {
        let host = &mut self.hosts[h];
        match host.state {
            HostState::Paused if host.parked.len() < PARKED_LIMIT.max => {
                self.net.mark_queued(packet, ActorId(h as u32));
                return host.parked.push(packet);
            }
            HostState::Paused => {
                self.drop_packet(packet, DropCause::QueueFull);
                return self.emit(h, HostEventKind::LimitReached(&PARKED_LIMIT), sched);
            }
            HostState::Off | HostState::Booting => {
                return self.drop_packet(packet, DropCause::InterfaceDown);
            }
            HostState::On | HostState::ShuttingDown => {}
        }
        let view = self.net.packet(packet);
        let header = view.header;
        match header.transport {
            Transport::Udp => {
                let slot = host.slot_for_datagram(header.destination.port(), view.payload);
                if self.emits_packets {
                    self.emit_arrival(
                        h,
                        packet,
                        slot.map_or(PacketStage::Unclaimed, |_| PacketStage::Received),
                        sched,
                    );
                }
                // The service returns the processor work that the datagram needs, if any.
                let deliver =
                    |slot| self.deliver_datagram(h, slot, packet, sched, Service::on_datagram)?;
                match slot.and_then(deliver).zip(slot) {
                    Some((work, slot)) => self.submit(h, work, slot, packet, sched),
                    None => {
                        self.net.mark_taken(packet, ActorId(h as u32));
                        self.net.release(packet);
                    }
                }
            }
            Transport::Tcp(segment) => {
                let opens = segment.has(TcpSegment::SYN) && !segment.has(TcpSegment::ACK);
                let (port, at) = (header.destination.port(), *header.destination.ip());
                let host = &self.hosts[h];
                let refuses = |service: &dyn Service| service.refuses_connection(port, at, host);
                if host.sockets.is_none() || opens && host.services().any(refuses) {
                    self.net.mark_taken(packet, ActorId(h as u32));
                    self.refuse_stream(h, packet, sched);
                    self.net.release(packet);
                } else {
                    self.deliver_segment(h, packet, sched);
                }
            }
            Transport::HostUnreachable { .. } => self.deliver_segment(h, packet, sched),
        }
        self.rearm(h, sched);
    }

    /// Drops a packet that reached its host but cannot be processed.
    fn drop_packet(&mut self, packet: PacketHandle, cause: DropCause) {
        self.net.mark_lost(packet, cause);
        self.net.release(packet);
    }

    /// Rejects a TCP segment by replying with a reset, as TCP does when no service listens on the
    /// port.
    fn refuse_stream(&mut self, h: usize, packet: PacketHandle, sched: &mut Kernel) {
        let view = self.net.packet(packet);
        if let Some(header) = reset_for_unknown_stream(&view.header, view.payload.len()) {
            self.send(self.hosts[h].interface, &header, &[], sched);
        }
    }

    /// Passes a datagram to a service. The caller keeps ownership of the packet.
    #[inline]
    fn deliver_datagram<R>(
        &mut self,
        h: usize,
        slot: usize,
        packet: PacketHandle,
        sched: &mut Kernel,
        act: impl FnOnce(&mut dyn Service, &Received<'_>, &mut HostContext<'_>) -> R,
    ) -> Option<R> {
        let view = self.net.packet(packet);
        let (from, to) = (view.header.source, view.header.destination);
        // Copy the payload, because the service may send packets and so modify the packet store.
        let mut buffer = self.payload.take().unwrap_or_else(|| Box::new([0; PAYLOAD_MAX]));
        let bytes = self.net.copy_payload(packet, &mut buffer);
        let received = Received { from, to, broadcast: false, bytes, packet };
        let result = self.call(h, slot, sched, |service, cx| act(service, &received, cx));
        self.payload.get_or_insert(buffer);
        result
    }

    /// Ends the boot of host `h`, or runs what is due on it: first TCP, then the services in
    /// installation order, and then the flush of the registry.
    pub(super) fn on_timer(&mut self, h: usize, sched: &mut Kernel) {
        // The timer has fired, so `rearm` must set it even if the deadline stays the same.
        self.hosts[h].armed = SimTime::MAX;
        match self.hosts[h].state {
            HostState::Booting => self.start_services(h, sched),
            HostState::On | HostState::ShuttingDown => {
                if self.hosts[h].next_tcp_deadline() <= sched.now() {
                    self.with_sockets(h, sched, |sockets, now, out| {
                        sockets.tcp.on_deadline(now, out)
                    });
                    self.deliver_pending(sched);
                }
                for slot in 0..self.hosts[h].services.len() {
                    if self.hosts[h].services[slot].next <= sched.now() {
                        self.call(h, slot, sched, |service, cx| service.on_deadline(cx));
                    }
                }
                self.flush_hives_if_due(h, sched);
            }
            HostState::Off | HostState::Paused => {}
        }
        self.rearm(h, sched);
    }

    /// Sets the host's timer to the earliest deadline of its services, registry and TCP stack.
    pub(super) fn rearm(&mut self, h: usize, sched: &mut Kernel) {
        let host = &mut self.hosts[h];
        if !host.is_running() {
            return;
        }
        let next = host.next_deadline();
        if next != host.armed {
            host.armed = next;
            match next {
                SimTime::MAX => sched.cancel(host.timer),
                at => sched.arm(host.timer, at),
            }
        }
    }

    pub(super) fn send(
        &mut self,
        from: InterfaceId,
        header: &PacketHeader,
        payload: &[u8],
        sched: &mut Kernel,
    ) {
        if self.emits_packets {
            self.emit_departure(from, *header, payload, sched);
        }
        self.net.send(from, header, payload, sched).expect("a service's packet fits into a frame");
    }

    #[cold]
    fn emit_departure(
        &mut self,
        from: InterfaceId,
        header: PacketHeader,
        payload: &[u8],
        sched: &Kernel,
    ) {
        let packet = ObservedPacket { stage: PacketStage::Sent, header, payload: payload.into() };
        let (.., sender) = self.net.interface(from);
        self.events.emit(sched.now(), HostId(sender.0), packet);
    }

    #[cold]
    pub(super) fn emit_arrival(
        &mut self,
        h: usize,
        packet: PacketHandle,
        stage: PacketStage,
        sched: &Kernel,
    ) {
        let view = self.net.packet(packet);
        let packet = ObservedPacket { stage, header: view.header, payload: view.payload.into() };
        self.events.emit(sched.now(), HostId(h as u32), packet);
    }
}

/// Processor and streams.
impl World {
    /// Queues a request for the host's processor, or drops it if the queue is full.
    fn submit(
        &mut self,
        h: usize,
        work: CpuWork,
        slot: usize,
        packet: PacketHandle,
        sched: &mut Kernel,
    ) {
        let queued = QueuedWork { slot, subject: WorkSubject::Datagram(packet) };
        let Some(hardware) = &mut self.hosts[h].hardware else {
            // A host without a modelled processor responds immediately.
            return self.serve(h, queued, sched);
        };
        self.net.mark_queued(packet, ActorId(h as u32));
        if hardware.cpu.submit(work, 1, queued).is_err() {
            self.drop_packet(packet, DropCause::QueueFull);
            return self.emit(h, HostEventKind::QueueFull, sched);
        }
        self.start_work(h, sched);
    }

    /// Queues the first part of `count` replicated records for the host's processor.
    pub(super) fn submit_records(&mut self, h: usize, slot: usize, count: u32, sched: &mut Kernel) {
        let part = count.min(RECORDS_PER_TURN);
        let queued = QueuedWork { slot, subject: WorkSubject::Records { left: count - part } };
        let hardware = self.hosts[h].hardware.as_mut().expect("the host has a processor");
        hardware.cpu.submit(CpuWork::Replication, part, queued).expect("this queue has no limit");
        self.start_work(h, sched);
    }

    /// Starts the next queued work, if the processor is free.
    fn start_work(&mut self, h: usize, sched: &mut Kernel) {
        if let Some(hardware) = &mut self.hosts[h].hardware
            && let Some(cost) = hardware.cpu.start()
        {
            sched.arm(hardware.cpu_timer, hardware.slowdowns.completion(sched.now(), cost));
        }
    }

    fn on_cpu(&mut self, h: usize, sched: &mut Kernel) {
        let hardware = self.hosts[h].hardware.as_mut().expect("only hardware has a CPU timer");
        if let Some(queued) = hardware.cpu.finish() {
            self.serve(h, queued, sched);
        }
        self.start_work(h, sched);
        self.rearm(h, sched);
    }

    /// Continues with work whose processor time has elapsed.
    fn serve(&mut self, h: usize, QueuedWork { slot, subject }: QueuedWork, sched: &mut Kernel) {
        match subject {
            WorkSubject::Datagram(packet) => {
                self.net.mark_taken(packet, ActorId(h as u32));
                self.deliver_datagram(h, slot, packet, sched, Service::on_served);
                self.net.release(packet);
            }
            WorkSubject::Records { left: 0 } => {
                self.call(h, slot, sched, |service, cx| service.on_records_processed(cx));
            }
            WorkSubject::Records { left } => self.submit_records(h, slot, left, sched),
        }
    }

    /// Passes a packet to the host's TCP stack. That takes no processor time, so that a busy server
    /// acknowledges as promptly as a real kernel does.
    fn deliver_segment(&mut self, h: usize, packet: PacketHandle, sched: &mut Kernel) {
        self.net.mark_taken(packet, ActorId(h as u32));
        if let Some(sockets) = &mut self.hosts[h].sockets {
            let view = self.net.packet(packet);
            let mut out = self.tcp_out.take();
            sockets.tcp.handle_segment(&view.header, view.payload, sched.now(), &mut out);
            self.flush_tcp_output(h, out, sched);
            self.deliver_pending(sched);
        }
        self.net.release(packet);
    }

    /// Drops the TCP streams and queued processor work of the service in `slot`, or of all
    /// services if `slot` is `None`.
    pub(super) fn end_work(&mut self, h: usize, slot: Option<usize>, sched: &mut Kernel) {
        let is_stack_reset =
            self.hosts[h].sockets.as_mut().is_some_and(|sockets| sockets.drop_sockets(slot));
        self.hosts[h].streams_changed();
        if is_stack_reset {
            self.pending.retain(|(host, pending)| {
                *host != h || !matches!(pending, PendingNotification::Stream(..))
            });
        }
        let Some(hardware) = &mut self.hosts[h].hardware else { return };
        let is_dropped = |queued: &QueuedWork| slot.is_none_or(|slot| queued.slot == slot);
        for queued in hardware.cpu.remove_matching(is_dropped) {
            if let WorkSubject::Datagram(packet) = queued.subject {
                self.net.mark_lost(packet, DropCause::ServiceStopped);
                self.net.release(packet);
            }
        }
        if !hardware.cpu.is_busy() {
            sched.cancel(hardware.cpu_timer);
            self.start_work(h, sched);
        }
    }
}
