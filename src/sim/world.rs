//! A world: hosts on a network, and what can be done to them.
//!
//! The world takes the event loop's events ([`World::on_event`]) and the wishes of whoever directs the run
//! (boot, power cut, look-up). What happens is left in [`World::happenings`] for those who measure; nothing
//! in the world reads it back. What hosts say to each other is their services' business.

use super::cpu::Work;
use super::desk::{Adapter, Desk, news_of};
use super::happening::{Happenings, What};
use super::hardware::{Hardware, HardwareSpec};
use super::host::{Host, HostId, Life, PARKED_MAX, Seat};
use super::kernel::Kernel;
use super::kind;
use super::ports::{Ports, ReadTopic};
use super::service::{Heard, Notice, Service};
use super::sharing::JoinedBus;
use crate::base::{ActorId, Event, Machine, Now, Outbox, Scheduler, SimTime, Streams};
use crate::net::{
    Delivery, InterfaceId, NETWORK_EVENT, Network, PacketHandle, PacketHeader, StreamEvent,
    StreamOutput, SubnetId, TcpSegment, TcpStack, TopologyError, Transport,
};
use std::any::Any;
use std::collections::VecDeque;
use std::net::Ipv4Addr;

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
pub(super) enum Pending {
    /// A service, by its place, tells the others something.
    Notice(usize, Notice),
    /// The service at this place has given its host another address, or taken it away.
    Address(usize),
    /// A service that was told to stop has stopped.
    Stopped,
    /// Something happened to a stream; with the bytes that came.
    Stream(StreamEvent, Box<[u8]>),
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
    pub(super) pending: VecDeque<(usize, Pending)>,
    settling: bool,
    /// What services of a kind share.
    shared: Vec<Box<dyn Any>>,
    pub(super) tcp_out: Outbox<StreamOutput>,
    woken: Vec<u32>,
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
            tcp_out: Outbox::default(),
            woken: Vec::new(),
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
        let clock = super::clock::Clock::new(spec.clock.0, spec.clock.1);
        self.hosts.push(Host::new(interface, spec.subnet, spec.address, clock, timer));
        Ok(id)
    }

    /// Installs a service on a host, behind those that are there.
    pub fn add_service(&mut self, id: HostId, service: Box<dyn Service>) {
        self.hosts[id.0 as usize]
            .services
            .push(Seat { service: Some(service), next: SimTime::MAX });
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

    /// All hosts.
    pub fn hosts(&self) -> &[Host] {
        &self.hosts
    }

    /// What services of a kind share, if they do.
    pub fn shared<T: Any>(&self) -> Option<&T> {
        self.shared.iter().find_map(|one| one.downcast_ref())
    }

    /// The same, to be changed; made if it is not there.
    pub fn shared_mut<T: Any + Default>(&mut self) -> &mut T {
        let place = self.shared.iter().position(|one| one.is::<T>()).unwrap_or_else(|| {
            self.shared.push(Box::<T>::default());
            self.shared.len() - 1
        });
        self.shared[place].downcast_mut().expect("it was found, or made, as one of these")
    }

    pub(super) fn now(&self, h: usize, sched: &Kernel) -> Now {
        let time = sched.now();
        Now { time, wall: self.hosts[h].clock.wall(time) }
    }

    pub(super) fn tell(&mut self, h: usize, what: What<'static>, sched: &Kernel) {
        self.happenings.push(sched.now(), HostId(h as u32), what);
    }

    /// The adapter from which a host sends to an address: the one on that subnet, or the first from which a
    /// route leads there.
    pub(super) fn way_to(&self, h: usize, to: Ipv4Addr) -> Adapter {
        let host = &self.hosts[h];
        let first = (host.interface, host.subnet, host.address);
        let several = host.system.as_ref().is_some_and(|system| !system.bound.is_empty());
        let Some(there) = self.net.subnet_of(to).filter(|_| several) else { return first };
        let mut near = self.adapters(HostId(h as u32));
        near.find(|(_, on, _)| *on == there)
            .or_else(|| {
                let mut all = self.adapters(HostId(h as u32));
                all.find(|(_, on, _)| self.net.is_reachable(*on, there))
            })
            .unwrap_or(first)
    }

    /// The interface with this address of a host; its first one if none has it.
    pub(super) fn interface_with(&self, h: usize, address: Ipv4Addr) -> InterfaceId {
        let host = &self.hosts[h];
        let other = || {
            let found = self.net.interface_at(address)?;
            (self.net.interface(found).2.0 == h as u32).then_some(found)
        };
        if host.address == address { None } else { other() }.unwrap_or(host.interface)
    }
}

/// Services.
impl World {
    /// Lets a service act. What it has to tell others they learn before this returns.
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
        self.settle(sched);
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
    pub(super) fn notify(&mut self, h: usize, notice: Notice, sched: &mut Kernel) {
        self.pending.push_back((h, Pending::Notice(OUTSIDE, notice)));
        self.settle(sched);
    }

    fn settle(&mut self, sched: &mut Kernel) {
        if self.settling || self.pending.is_empty() {
            return;
        }
        self.settling = true;
        while let Some((h, pending)) = self.pending.pop_front() {
            match pending {
                Pending::Notice(from, notice) => {
                    for slot in (0..self.hosts[h].services.len()).filter(|&slot| slot != from) {
                        self.call(h, slot, sched, |service, desk| service.notice(&notice, desk));
                    }
                    self.system_hears(h, &notice, sched);
                }
                Pending::Address(by) => self.address_changed(h, by, sched),
                Pending::Stopped => self.stop_next(h, sched),
                Pending::Stream(event, bytes) => self.stream_news(h, event, &bytes, sched),
            }
        }
        self.settling = false;
    }

    fn stream_news(&mut self, h: usize, event: StreamEvent, bytes: &[u8], sched: &mut Kernel) {
        let (stream, news) = news_of(event, bytes);
        let Some(hardware) = &mut self.hosts[h].hardware else { return };
        let slot = match event {
            StreamEvent::Opened { port, .. } => {
                let slot = self.hosts[h].slot_that_hears(port);
                let Some(hardware) = &mut self.hosts[h].hardware else { return };
                hardware.users.extend(slot.map(|slot| (stream, slot)));
                slot
            }
            StreamEvent::Connected { .. } | StreamEvent::Data { .. } => {
                hardware.users.get(&stream).copied()
            }
            _ => hardware.users.remove(&stream),
        };
        if let Some(slot) = slot {
            self.call(h, slot, sched, |service, desk| service.stream(stream, news, desk));
        }
    }
}

/// Events.
impl World {
    /// Takes an event of the network or of a host. Returns it if it is neither.
    pub fn on_event(&mut self, event: Event, sched: &mut Kernel) -> Option<Event> {
        if event.payload & NETWORK_EVENT != 0 {
            if let Some(delivery) = self.net.on_event(&event, sched) {
                self.deliver(delivery, sched);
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

    fn deliver(&mut self, delivery: Delivery, sched: &mut Kernel) {
        match delivery {
            Delivery::Unicast { host, packet, .. } => self.receive(host.0 as usize, packet, sched),
            Delivery::Broadcast { subnet, packet, .. } => self.broadcast(subnet, packet, sched),
        }
    }

    /// A broadcast wakes those whom it concerns.
    fn broadcast(&mut self, subnet: SubnetId, packet: PacketHandle, sched: &mut Kernel) {
        let view = self.net.packet(packet);
        let mut woken = std::mem::take(&mut self.woken);
        woken.clear();
        if view.header.transport == Transport::Udp {
            let port = view.header.destination.port();
            self.ports.concerned(subnet, port, view.payload, &mut woken);
        }
        for &h in &woken {
            if matches!(self.hosts[h as usize].life, Life::On | Life::ShuttingDown) {
                // Served at once: nobody's processor is kept busy by broadcasts.
                if self.datagram(h as usize, packet, true, sched).is_some() {
                    self.served(h as usize, packet, true, sched);
                }
                self.rearm(h as usize, sched);
            }
        }
        self.woken = woken;
        self.net.release(packet);
    }

    /// A packet reaches one host, which releases it in time.
    pub(super) fn receive(&mut self, h: usize, packet: PacketHandle, sched: &mut Kernel) {
        let host = &mut self.hosts[h];
        match host.life {
            Life::Off | Life::Booting => return self.net.release(packet),
            Life::Paused => {
                if host.parked.len() < PARKED_MAX {
                    host.parked.push_back(packet);
                } else {
                    self.net.release(packet);
                }
                return;
            }
            Life::On | Life::ShuttingDown => {}
        }
        let header = self.net.packet(packet).header;
        match header.transport {
            Transport::Udp => match self.datagram(h, packet, false, sched) {
                Some(work) => self.submit(h, work, packet, sched),
                None => self.net.release(packet),
            },
            Transport::Tcp(segment) => {
                let opens = segment.has(TcpSegment::SYN) && !segment.has(TcpSegment::ACK);
                let (port, at) = (header.destination.port(), *header.destination.ip());
                let host = &self.hosts[h];
                let turns_away = |service: &dyn Service| service.refuses(port, at, host);
                if host.hardware.is_none() || opens && host.services().any(turns_away) {
                    self.refuse_stream(h, packet, sched);
                    self.net.release(packet);
                } else {
                    self.submit(h, Work::Replication, packet, sched);
                }
            }
        }
        self.rearm(h, sched);
    }

    /// A host that takes no stream answers a segment as TCP does when nobody listens.
    fn refuse_stream(&mut self, h: usize, packet: PacketHandle, sched: &mut Kernel) {
        let view = self.net.packet(packet);
        if let Some(header) = crate::net::refuse(&view.header, view.payload.len()) {
            let interface = self.hosts[h].interface;
            self.send(interface, &header, &[], sched);
        }
    }

    /// A datagram for the service that hears its port; the packet stays the caller's.
    fn datagram(
        &mut self,
        h: usize,
        packet: PacketHandle,
        broadcast: bool,
        sched: &mut Kernel,
    ) -> Option<Work> {
        self.hand_over(h, packet, broadcast, sched, |service, heard, desk| {
            service.datagram(heard, desk)
        })
        .flatten()
    }

    fn served(&mut self, h: usize, packet: PacketHandle, broadcast: bool, sched: &mut Kernel) {
        self.hand_over(h, packet, broadcast, sched, |service, heard, desk| {
            service.served(heard, desk);
        });
    }

    fn hand_over<R>(
        &mut self,
        h: usize,
        packet: PacketHandle,
        broadcast: bool,
        sched: &mut Kernel,
        act: impl FnOnce(&mut dyn Service, &Heard<'_>, &mut Desk<'_>) -> R,
    ) -> Option<R> {
        let view = self.net.packet(packet);
        let (from, to) = (view.header.source, view.header.destination);
        let slot = self.hosts[h].slot_that_hears(to.port())?;
        // The service may send meanwhile: its datagram must not lie where packets come and go.
        let mut bytes = std::mem::take(&mut self.payload);
        bytes.clear();
        bytes.extend_from_slice(view.payload);
        let heard = Heard { from, to, broadcast, bytes: &bytes, packet };
        let done = self.call(h, slot, sched, |service, desk| act(service, &heard, desk));
        self.payload = bytes;
        done
    }

    pub(super) fn on_timer(&mut self, h: usize, sched: &mut Kernel) {
        self.hosts[h].armed = SimTime::MAX;
        match self.hosts[h].life {
            Life::Booting => self.start_services(h, sched),
            Life::On | Life::ShuttingDown => {
                self.stream_deadlines(h, sched);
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
    fn submit(&mut self, h: usize, work: Work, packet: PacketHandle, sched: &mut Kernel) {
        let bytes = self.net.packet(packet).payload.len();
        let Some(hardware) = &mut self.hosts[h].hardware else {
            // Whoever has no processor of its own to speak of answers at once.
            self.served(h, packet, false, sched);
            return self.net.release(packet);
        };
        if let Err(packet) = hardware.cpu.submit(work, bytes, packet) {
            self.net.release(packet);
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
        if let Some((work, packet)) = hardware.cpu.finish() {
            match work {
                Work::Replication => self.segment(h, packet, sched),
                _ => self.served(h, packet, false, sched),
            }
            self.net.release(packet);
        }
        self.start_work(h, sched);
        self.rearm(h, sched);
    }

    fn segment(&mut self, h: usize, packet: PacketHandle, sched: &mut Kernel) {
        let view = self.net.packet(packet);
        let Some(hardware) = &mut self.hosts[h].hardware else { return };
        let mut out = std::mem::take(&mut self.tcp_out);
        hardware.tcp.handle_segment(&view.header, view.payload, sched.now(), &mut out);
        self.stream_outputs(h, out, sched);
        self.settle(sched);
    }

    fn stream_deadlines(&mut self, h: usize, sched: &mut Kernel) {
        let now = self.now(h, sched);
        let Some(hardware) = &mut self.hosts[h].hardware else { return };
        if hardware.tcp.next_deadline().is_some_and(|at| at <= now.time) {
            let mut out = std::mem::take(&mut self.tcp_out);
            hardware.tcp.on_deadline(now, &mut out);
            self.stream_outputs(h, out, sched);
            self.settle(sched);
        }
    }

    /// Nobody has the host's streams any more, and what waited for its processor falls.
    pub(super) fn end_work(&mut self, h: usize, sched: &mut Kernel) {
        let Some(hardware) = &mut self.hosts[h].hardware else { return };
        hardware.tcp = TcpStack::new(hardware.tcp_config);
        hardware.users.clear();
        sched.cancel(hardware.cpu_timer);
        let waiting: Vec<PacketHandle> = hardware.cpu.drain().collect();
        waiting.into_iter().for_each(|packet| self.net.release(packet));
        self.pending.retain(|(of, what)| *of != h || !matches!(what, Pending::Stream(..)));
    }
}
