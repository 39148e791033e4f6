//! A world: hosts on a network, and what can be done to them.
//!
//! The world takes the event loop's events ([`World::on_event`]) and the wishes of whoever directs the run
//! (boot, power cut, look-up). What happens is left in [`World::happenings`] for those who measure; nothing
//! in the world reads it back. What hosts say to each other is their services' business.

use super::cpu::CpuWork;
use super::desk::{Adapter, Desk};
use super::happening::{Happenings, What};
use super::hardware::{Hardware, HardwareSpec, Queued};
use super::host::{Host, HostId, Life, PARKED_MAX, Seat};
use super::kernel::Kernel;
use super::kind;
use super::ports::{Ports, ReadTopic};
use super::service::{Heard, HostNotice, Service};
use super::sharing::JoinedBus;
use crate::net::{
    Delivery, DropCause, InterfaceId, NETWORK_EVENT, Network, PacketHandle, PacketHeader,
    StreamEvent, StreamOutput, SubnetId, TcpSegment, TcpStreamId, TopologyError, Transport,
};
use std::any::{Any, TypeId};
use std::collections::VecDeque;
use std::net::Ipv4Addr;
use winstorm_base::{
    ActorId, Event, Machine, Now, Scheduler, SimTime, SpareOutbox, Streams, prefetch,
    reserve_in_large_pages,
};

/// Who tells a notice that is no service in a slot.
const OUTSIDE: usize = usize::MAX;

/// What a host is made of, before services are installed on it.
#[derive(Clone, Debug)]
pub struct HostSpec {
    /// Its subnet.
    pub subnet: SubnetId,
    /// Its address there.
    pub address: Ipv4Addr,
    /// Its clock at the start: offset in nanoseconds, gain in nanoseconds a second.
    pub clock: (i64, i32),
}

/// What services of a host have to learn once the one at work is done.
#[derive(Debug)]
pub(super) enum PendingNews {
    /// A service, by its place, tells the others something.
    Notice(usize, HostNotice),
    /// The service at this place has given its host another address, or taken it away.
    Address(usize),
    /// The service in this slot has changed the registry.
    Registry(usize),
    /// A service that was told to stop has stopped.
    Stopped,
    /// Something happened to a stream.
    Stream(TcpStreamId, StreamEvent),
}

/// Hosts on a network.
pub struct World {
    /// The network.
    pub net: Network,
    /// What happened since the list was last cleared, in order.
    pub happenings: Happenings,
    pub(super) hosts: Vec<Host>,
    pub(super) buses: Vec<JoinedBus>,
    pub(super) streams: Streams,
    pub(super) ports: Ports,
    pub(super) pending: VecDeque<(usize, PendingNews)>,
    settling: bool,
    /// What services of a kind share.
    shared: Vec<(TypeId, Box<dyn Any>)>,
    pub(super) tcp_out: SpareOutbox<StreamOutput>,
    woken: Vec<u32>,
    wake_ups: u64,
    /// The payload at hand.
    payload: Vec<u8>,
}

/// Building and looking.
impl World {
    /// A world without hosts on this network.
    pub fn new(net: Network, streams: Streams) -> World {
        World {
            net,
            happenings: Happenings::default(),
            hosts: Vec::new(),
            buses: Vec::new(),
            streams,
            ports: Ports::default(),
            pending: VecDeque::new(),
            settling: false,
            shared: Vec::new(),
            tcp_out: SpareOutbox::default(),
            woken: Vec::new(),
            wake_ups: 0,
            payload: Vec::new(),
        }
    }

    /// Broadcasts to this port wake those whom they concern, as `reader` says.
    pub fn open_port(&mut self, port: u16, reader: ReadTopic) {
        self.ports.open(port, reader);
    }

    /// Adds a host, switched off. Hosts are actors 0, 1, 2... in order.
    ///
    /// # Errors
    /// The address is taken or does not belong to the subnet.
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

    /// Installs a service on a host, behind those that are there.
    pub fn add_service(&mut self, id: HostId, service: Box<dyn Service>) {
        let services = &mut self.hosts[id.0 as usize].services;
        // Most hosts have one or two, and a list would make room for four.
        services.reserve_exact(1);
        services.push(Seat { service: Some(service), next: SimTime::MAX });
    }

    /// Makes a host a server: services may work on its processor, disk and streams. Its chance begins with
    /// `path`. One that is a server stays as it is.
    pub fn add_hardware(&mut self, id: HostId, spec: HardwareSpec, path: &str, sched: &mut Kernel) {
        if self.hosts[id.0 as usize].hardware.is_some() {
            return;
        }
        let timer = sched.new_timer(ActorId(id.0), kind::CPU);
        let hardware = Hardware::new(spec, timer, path);
        self.hosts[id.0 as usize].hardware = Some(Box::new(hardware));
        self.add_streams(id, spec.tcp);
    }

    /// The run's chance.
    pub fn streams(&self) -> Streams {
        self.streams
    }

    /// A host.
    pub fn host(&self, id: HostId) -> &Host {
        &self.hosts[id.0 as usize]
    }

    /// The adapters to which a host's services are bound, the first one first.
    pub fn adapters(&self, id: HostId) -> impl Iterator<Item = Adapter> + '_ {
        let host = &self.hosts[id.0 as usize];
        let more = host.system.iter().flat_map(|system| &system.bound).map(|&interface| {
            let (subnet, address, _) = self.net.interface(interface);
            (interface, subnet, address)
        });
        std::iter::once((host.interface, host.subnet, host.address)).chain(more)
    }

    /// How often a broadcast has woken a host: what it costs that they hear each other.
    pub fn wake_ups(&self) -> u64 {
        self.wake_ups
    }

    /// All hosts.
    pub fn hosts(&self) -> &[Host] {
        &self.hosts
    }

    /// What services of a kind share, if they do.
    pub fn shared<T: Any>(&self) -> Option<&T> {
        self.shared.iter().find_map(|(_, one)| one.downcast_ref())
    }

    /// The same, to be changed; made if it is not there.
    #[inline]
    pub fn shared_mut<T: Any + Default>(&mut self) -> &mut T {
        let kind = TypeId::of::<T>();
        let place = self.shared.iter().position(|(of, _)| *of == kind).unwrap_or_else(|| {
            self.shared.push((kind, Box::<T>::default()));
            self.shared.len() - 1
        });
        self.shared[place].1.downcast_mut().expect("it was found, or made, as one of these")
    }

    #[inline]
    pub(super) fn now(&self, h: usize, sched: &Kernel) -> Now {
        let time = sched.now();
        Now { time, wall: self.hosts[h].clock.wall(time) }
    }

    pub(super) fn tell(&mut self, h: usize, what: What<'static>, sched: &Kernel) {
        self.happenings.push(sched.now(), HostId(h as u32), what);
    }

    /// The adapter from which a host sends to an address: the one on that subnet, or the first from which a
    /// route leads there.
    #[inline]
    pub(super) fn way_to(&self, h: usize, to: Ipv4Addr) -> Adapter {
        let host = &self.hosts[h];
        let first = (host.interface, host.subnet, host.address);
        let several = host.system.as_ref().is_some_and(|system| !system.bound.is_empty());
        let Some(Some(there)) = several.then(|| self.net.subnet_of(to)) else { return first };
        let all = || self.adapters(HostId(h as u32));
        let routed = || all().find(|(_, on, _)| self.net.is_reachable(*on, there));
        all().find(|(_, on, _)| *on == there).or_else(routed).unwrap_or(first)
    }
}

/// Services.
impl World {
    /// Lets a service act. What it has to tell others they learn before this returns.
    #[inline]
    pub(super) fn call<R>(
        &mut self,
        h: usize,
        slot: usize,
        sched: &mut Kernel,
        act: impl FnOnce(&mut dyn Service, &mut Desk<'_>) -> R,
    ) -> Option<R> {
        let mut service = self.hosts[h].services.get_mut(slot)?.service.take()?;
        let done = act(&mut *service, &mut Desk { world: self, sched, h, slot });
        let next = service.next_deadline().unwrap_or(SimTime::MAX);
        self.hosts[h].services[slot] = Seat { service: Some(service), next };
        if !self.pending.is_empty() {
            self.settle(sched);
        }
        Some(done)
    }

    /// Lets every service of a host act, in order.
    pub(super) fn call_all(
        &mut self,
        h: usize,
        sched: &mut Kernel,
        mut act: impl FnMut(&mut dyn Service, &mut Desk<'_>),
    ) {
        for slot in 0..self.hosts[h].services.len() {
            self.call(h, slot, sched, &mut act);
        }
    }

    /// Does something with a service of this kind, as a program or a person at its host would. `None` if the
    /// host has none.
    pub fn with<T: Service, R>(
        &mut self,
        id: HostId,
        sched: &mut Kernel,
        act: impl FnOnce(&mut T, &mut Desk<'_>) -> R,
    ) -> Option<R> {
        let h = id.0 as usize;
        let slot = self.hosts[h].slot_of::<T>()?;
        let done = self.call(h, slot, sched, |service, desk| {
            let service: &mut dyn Any = service;
            service.downcast_mut().map(|service| act(service, desk))
        });
        self.rearm(h, sched);
        done.flatten()
    }

    /// Tells the services of a host something, at once unless one of them is at work.
    pub(super) fn notify(&mut self, h: usize, notice: HostNotice, sched: &mut Kernel) {
        self.pending.push_back((h, PendingNews::Notice(OUTSIDE, notice)));
        self.settle(sched);
    }

    fn settle(&mut self, sched: &mut Kernel) {
        if self.settling {
            return;
        }
        self.settling = true;
        while let Some((h, pending)) = self.pending.pop_front() {
            match pending {
                PendingNews::Notice(from, notice) => {
                    for slot in (0..self.hosts[h].services.len()).filter(|&slot| slot != from) {
                        self.call(h, slot, sched, |service, desk| service.notice(&notice, desk));
                    }
                    self.system_hears(h, &notice, sched);
                }
                PendingNews::Registry(by) => {
                    for slot in (0..self.hosts[h].services.len()).filter(|&slot| slot != by) {
                        self.call(h, slot, sched, |service, desk| {
                            service.registry_changed(None, desk)
                        });
                    }
                }
                PendingNews::Address(by) => self.address_changed(h, by, sched),
                PendingNews::Stopped => self.stop_next(h, sched),
                PendingNews::Stream(id, event) => {
                    let sockets = self.hosts[h].sockets.as_mut();
                    if let Some(slot) = sockets.and_then(|sockets| sockets.user_of(id, &event)) {
                        self.call(h, slot, sched, |service, desk| service.stream(id, &event, desk));
                    }
                }
            }
        }
        self.settling = false;
    }
}

/// Events.
impl World {
    /// Takes an event of the network or of a host. Returns it if it is neither.
    pub fn on_event(&mut self, event: Event, sched: &mut Kernel) -> Option<Event> {
        if event.payload & NETWORK_EVENT != 0 {
            match self.net.on_event(&event, sched) {
                Some(Delivery::Unicast { host, packet, .. }) => {
                    self.receive(host.0 as usize, packet, sched)
                }
                Some(Delivery::Broadcast { subnet, packet, .. }) => {
                    self.broadcast(subnet, packet, sched)
                }
                None => {}
            }
            return None;
        }
        let h = event.target.0 as usize;
        match event.payload & !kind::INDEX {
            kind::TIMER => self.on_timer(h, sched),
            kind::CPU => self.on_cpu(h, sched),
            kind::WAITING => self.on_waiting(h, event.payload & kind::INDEX, sched),
            kind::BUS => self.on_bus((event.payload & kind::INDEX) as usize, sched),
            _ => return Some(event),
        }
        None
    }

    /// See [`super::kernel::Actors::prefetch`].
    #[inline(always)]
    pub fn prefetch(&self, upcoming: &Event) {
        if upcoming.payload & NETWORK_EVENT != 0 {
            self.net.prefetch(upcoming.payload);
        }
        if let Some(host) = self.hosts.get(upcoming.target.0 as usize) {
            prefetch(&host.life);
            prefetch(&host.services);
        }
    }

    /// A broadcast wakes those whom it concerns.
    fn broadcast(&mut self, subnet: SubnetId, packet: PacketHandle, sched: &mut Kernel) {
        let view = self.net.packet(packet);
        let mut woken = std::mem::take(&mut self.woken);
        woken.clear();
        let port = view.header.destination.port();
        if view.header.transport == Transport::Udp {
            self.ports.concerned(subnet, port, view.payload, &mut woken);
        }
        for &h in &woken {
            let host = &self.hosts[h as usize];
            if matches!(host.life, Life::On | Life::ShuttingDown)
                && let Some(slot) = host.slot_that_takes(port, self.net.packet(packet).payload)
            {
                self.hand_over((h as usize, slot), packet, sched, |service, heard, desk| {
                    let heard = &Heard { broadcast: true, ..*heard };
                    // Served at once: nobody's processor is kept busy by broadcasts.
                    if service.datagram(heard, desk).is_some() {
                        service.served(heard, desk);
                    }
                });
                self.rearm(h as usize, sched);
            }
        }
        self.wake_ups += woken.len() as u64;
        self.woken = woken;
        self.overhear((subnet, port), packet, sched);
        self.net.release(packet);
    }

    /// A broadcast wakes those who want all of its port.
    fn overhear(&mut self, at: (SubnetId, u16), packet: PacketHandle, sched: &mut Kernel) {
        for (h, slot) in self.ports.overhearing(at) {
            if self.hosts[h].life == Life::On {
                self.wake_ups += 1;
                self.hand_over((h, slot), packet, sched, |service, heard, desk| {
                    service.overheard(&Heard { broadcast: true, ..*heard }, desk);
                });
                self.rearm(h, sched);
            }
        }
    }

    /// A packet reaches one host, which releases it in time.
    pub(super) fn receive(&mut self, h: usize, packet: PacketHandle, sched: &mut Kernel) {
        let host = &mut self.hosts[h];
        match host.life {
            Life::Paused if host.parked.len() < PARKED_MAX => return host.parked.push(packet),
            Life::Paused => return self.lose(packet, DropCause::QueueFull),
            Life::Off | Life::Booting => return self.lose(packet, DropCause::InterfaceDown),
            Life::On | Life::ShuttingDown => {}
        }
        let view = self.net.packet(packet);
        let header = view.header;
        match header.transport {
            Transport::Udp => {
                let slot = host.slot_that_takes(header.destination.port(), view.payload);
                let asks = |slot| self.hand_over((h, slot), packet, sched, Service::datagram)?;
                match slot.and_then(asks) {
                    Some(work) => self.submit(h, work, Queued { packet, slot }, sched),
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
                let turns_away = |service: &dyn Service| service.refuses(port, at, host);
                if host.sockets.is_none() || opens && host.services().any(turns_away) {
                    self.net.mark_taken(packet, ActorId(h as u32));
                    self.refuse_stream(h, packet, sched);
                    self.net.release(packet);
                } else {
                    self.submit(h, CpuWork::Replication, Queued { packet, slot: None }, sched);
                }
            }
        }
        self.rearm(h, sched);
    }

    /// A packet has reached its host in vain.
    fn lose(&mut self, packet: PacketHandle, cause: DropCause) {
        self.net.mark_lost(packet, cause);
        self.net.release(packet);
    }

    /// A host that takes no stream answers a segment as TCP does when nobody listens.
    fn refuse_stream(&mut self, h: usize, packet: PacketHandle, sched: &mut Kernel) {
        let view = self.net.packet(packet);
        if let Some(header) = crate::net::refuse(&view.header, view.payload.len()) {
            let interface = self.hosts[h].interface;
            self.send(interface, &header, &[], sched);
        }
    }

    /// Shows a datagram to a service; the packet stays the caller's.
    #[inline]
    fn hand_over<R>(
        &mut self,
        (h, slot): (usize, usize),
        packet: PacketHandle,
        sched: &mut Kernel,
        act: impl FnOnce(&mut dyn Service, &Heard<'_>, &mut Desk<'_>) -> R,
    ) -> Option<R> {
        let view = self.net.packet(packet);
        let (from, to) = (view.header.source, view.header.destination);
        // The service may send meanwhile: its datagram must not lie where packets come and go.
        let mut bytes = std::mem::take(&mut self.payload);
        bytes.clear();
        bytes.extend_from_slice(view.payload);
        let heard = Heard { from, to, broadcast: false, bytes: &bytes, packet };
        let done = self.call(h, slot, sched, |service, desk| act(service, &heard, desk));
        self.payload = bytes;
        done
    }

    pub(super) fn on_timer(&mut self, h: usize, sched: &mut Kernel) {
        self.hosts[h].armed = SimTime::MAX;
        match self.hosts[h].life {
            Life::Booting => self.start_services(h, sched),
            Life::On | Life::ShuttingDown => {
                let now = self.now(h, sched);
                if self.hosts[h].next_of_streams() <= now.time {
                    self.at_streams(h, sched, |sockets, _, out| sockets.tcp.on_deadline(now, out));
                    self.settle(sched);
                }
                for slot in 0..self.hosts[h].services.len() {
                    if self.hosts[h].services[slot].next <= sched.now() {
                        self.call(h, slot, sched, |service, desk| service.on_deadline(desk));
                    }
                }
                self.system_deadlines(h, sched);
            }
            Life::Off | Life::Paused => {}
        }
        self.rearm(h, sched);
    }

    /// Sets the host's one timer to the earliest deadline of its services.
    pub(super) fn rearm(&mut self, h: usize, sched: &mut Kernel) {
        let host = &mut self.hosts[h];
        if !matches!(host.life, Life::On | Life::ShuttingDown) {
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
        let sent = self.net.send(from, header, payload, sched);
        debug_assert!(sent.is_ok(), "a machine made a packet no network carries: {sent:?}");
    }
}

/// Processor and streams.
impl World {
    fn submit(&mut self, h: usize, work: CpuWork, queued: Queued, sched: &mut Kernel) {
        let bytes = self.net.packet(queued.packet).payload.len();
        let Some(hardware) = &mut self.hosts[h].hardware else {
            // Whoever has no processor of its own to speak of answers at once.
            return self.serve(h, queued, sched);
        };
        if let Err(Queued { packet, .. }) = hardware.cpu.submit(work, bytes, queued) {
            self.lose(packet, DropCause::QueueFull);
            return self.tell(h, What::QueueFull, sched);
        }
        self.start_work(h, sched);
    }

    fn start_work(&mut self, h: usize, sched: &mut Kernel) {
        if let Some(hardware) = &mut self.hosts[h].hardware
            && let Some(cost) = hardware.cpu.start()
        {
            sched.arm(hardware.cpu_timer, sched.now() + cost);
        }
    }

    fn on_cpu(&mut self, h: usize, sched: &mut Kernel) {
        let Some(hardware) = &mut self.hosts[h].hardware else { return };
        if let Some(queued) = hardware.cpu.finish() {
            self.serve(h, queued, sched);
        }
        self.start_work(h, sched);
        self.rearm(h, sched);
    }

    /// The processor has time for a packet.
    fn serve(&mut self, h: usize, Queued { packet, slot }: Queued, sched: &mut Kernel) {
        self.net.mark_taken(packet, ActorId(h as u32));
        if let Some(slot) = slot {
            self.hand_over((h, slot), packet, sched, Service::served);
        } else if let Some(sockets) = &mut self.hosts[h].sockets {
            let (view, mut out) = (self.net.packet(packet), self.tcp_out.take());
            sockets.tcp.handle_segment(&view.header, view.payload, sched.now(), &mut out);
            self.after_streams(h, out, sched);
            self.settle(sched);
        }
        self.net.release(packet);
    }

    /// The service in this slot, or any, has its streams no more, and what it had waiting for the processor
    /// falls.
    pub(super) fn end_work(&mut self, h: usize, of: Option<usize>, sched: &mut Kernel) {
        let no_streams = self.hosts[h].sockets.as_mut().is_some_and(|sockets| sockets.lose(of));
        if no_streams {
            self.pending.retain(|(at, what)| *at != h || !matches!(what, PendingNews::Stream(..)));
        }
        let Some(hardware) = &mut self.hosts[h].hardware else { return };
        let falls = |queued: &Queued| {
            of.is_none() || no_streams && queued.slot.is_none() || queued.slot == of
        };
        for queued in hardware.cpu.take_out(falls) {
            self.net.mark_lost(queued.packet, DropCause::InterfaceDown);
            self.net.release(queued.packet);
        }
        if !hardware.cpu.is_busy() {
            sched.cancel(hardware.cpu_timer);
            self.start_work(h, sched);
        }
    }
}
