//! The host lifecycle: boots, shutdowns, crashes, pauses and moves.
//!
//! | transition | order |
//! | --- | --- |
//! | boot | registry load, shared bus, services in installation order, programs |
//! | shutdown | services in reverse order, each after the previous one has stopped, then programs |
//! | abrupt stop | disk, services, shared bus and programs, all at the same instant |

use super::event::{DiskWiped, HostEventKind};
use super::host::Host;
use super::service::Service;
use crate::host_state::{HostId, HostState, StopKind};
use crate::kernel::Kernel;
use crate::net::{PacketHeader, SubnetId, TopologyError};
use crate::shared::SharedBus;
use crate::slowdown::Slowdown;
use crate::world::World;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{DurationRange, Scheduler, SimDuration, SimTime, SortedSet, TimerPhase};

/// Host lifecycle.
impl World {
    /// Powers a host on; its services start after the boot time `takes`. Does nothing unless the
    /// host is off.
    pub fn boot(&mut self, id: HostId, takes: SimDuration, sched: &mut Kernel) {
        let host = &mut self.hosts[id.0 as usize];
        if host.state != HostState::Off {
            return;
        }
        host.state = HostState::Booting;
        host.boots += 1;
        host.armed = sched.now() + takes;
        sched.arm(host.timer, host.armed);
    }

    /// Makes the boot in progress stand for a host that is already running: its services start with
    /// the [`timer_phase`](crate::HostContext::timer_phase) `phase`. Does nothing unless the host is
    /// booting.
    pub fn set_timer_phase(&mut self, id: HostId, phase: TimerPhase) {
        if self.hosts[id.0 as usize].state == HostState::Booting {
            self.timer_phases.insert(id.0 as usize, (phase, 0));
        }
    }

    /// Draws a boot time from `range`. For a given seed, the result depends only on the host's name
    /// and boot count.
    pub fn boot_time(&self, name: &str, id: HostId, range: DurationRange) -> SimDuration {
        if range.low == range.high {
            return range.low;
        }
        let path = format!("host/{name}/boot/{}", self.hosts[id.0 as usize].boots);
        self.rng_factory.stream(&path).duration(range.low, range.high)
    }

    /// Returns the hosts that have booted but have no address, each after its subnet.
    pub fn hosts_without_address(&self) -> &SortedSet<(SubnetId, HostId)> {
        &self.unaddressed
    }

    /// Recomputes the values that the world updates incrementally, and compares them. This visits
    /// every host, so a run calls it once, at its end.
    ///
    /// # Panics
    ///
    /// Panics if a value differs, which is a bug in this crate.
    pub fn assert_consistent(&self) {
        for (id, host) in (0..).zip(&self.hosts) {
            let is_listed = self.unaddressed.contains(&(host.subnet, HostId(id)));
            assert_eq!(is_listed, host.is_up() && host.address.is_unspecified(), "host {id}");
            assert_eq!(host.next_tcp_deadline(), host.find_tcp_deadline(), "host {id}");
        }
        self.net.assert_consistent();
    }

    /// Updates [`World::hosts_without_address`] after the state or address of host `h` has changed.
    pub(crate) fn update_unaddressed(&mut self, h: usize) {
        let host = &self.hosts[h];
        let key = (host.subnet, HostId(h as u32));
        if host.is_up() && host.address.is_unspecified() {
            self.unaddressed.insert(key);
        } else {
            self.unaddressed.remove(&key);
        }
    }

    pub(crate) fn start_services(&mut self, h: usize, sched: &mut Kernel) {
        let host = &mut self.hosts[h];
        host.state = HostState::On;
        self.net.set_interface_up(host.interface, true);
        if let Some(system) = &mut host.system {
            for &interface in &system.interfaces {
                self.net.set_interface_up(interface, true);
            }
            // Load the registry before any service reads it.
            system.hives.load();
        }
        self.update_unaddressed(h);
        self.emit(h, HostEventKind::Up, sched);
        self.with_host_bus(h, |bus, me, now| drop(bus.boot(me, now)), sched);
        self.hosts[h].started = 0;
        self.start_next(h, sched);
        self.each_program(h, sched, |program| program.boot());
        self.rearm(h, sched);
    }

    /// Starts, in order, the services of host `h` that have not started yet.
    ///
    /// Stops early if a service that supplies the host's address has not obtained one yet, because
    /// the later services need that address.
    fn start_next(&mut self, h: usize, sched: &mut Kernel) {
        while self.hosts[h].started < self.hosts[h].services.len() {
            let slot = self.hosts[h].started;
            self.hosts[h].started += 1;
            let supplies_address = self.call(h, slot, sched, |service, cx| {
                service.boot(cx);
                if let Some((_, unstarted)) = cx.world.timer_phases.get_mut(&h) {
                    *unstarted = (slot + 1).max(*unstarted);
                }
                service.supplies_address()
            });
            if supplies_address == Some(true) && self.hosts[h].address.is_unspecified() {
                return;
            }
        }
    }

    /// Notifies the services of host `h` that the host's address has changed.
    ///
    /// `by` is the index of the service that changed the address. Only the services listed after it
    /// are affected. If the address was removed, they stop until the host has an address again.
    pub(crate) fn address_changed(&mut self, h: usize, by: usize, sched: &mut Kernel) {
        let host = &self.hosts[h];
        if !host.is_running() {
            return;
        }
        let subnet = host.subnet;
        let is_gone = host.address.is_unspecified();
        self.emit(h, HostEventKind::Moved, sched);
        for slot in by + 1..self.hosts[h].started {
            self.call(h, slot, sched, |service, cx| {
                if is_gone {
                    service.on_host_down(StopKind::ShutDown, cx)
                } else {
                    service.moved(subnet, cx)
                }
            });
        }
        if is_gone {
            self.hosts[h].started = self.hosts[h].started.min(by + 1);
        } else if self.hosts[h].state == HostState::On {
            self.start_next(h, sched);
        }
        self.rearm(h, sched);
    }

    /// Shuts a host down gracefully, stopping its services one after another.
    pub fn shut_down(&mut self, id: HostId, sched: &mut Kernel) {
        let h = id.0 as usize;
        match self.hosts[h].state {
            HostState::Booting => self.power_off(h, StopKind::ShutDown, sched),
            HostState::On => {
                let host = &mut self.hosts[h];
                host.state = HostState::ShuttingDown;
                host.to_stop = host.services.len();
                self.stop_next(h, sched);
                self.rearm(h, sched);
            }
            HostState::Off | HostState::Paused | HostState::ShuttingDown => {}
        }
    }

    /// Continues a shutdown with the next service, and powers the host off when none is left.
    pub(crate) fn stop_next(&mut self, h: usize, sched: &mut Kernel) {
        while self.hosts[h].state == HostState::ShuttingDown {
            let Some(slot) = self.hosts[h].to_stop.checked_sub(1) else {
                self.shut_down_system(h, sched);
                return self.power_off(h, StopKind::ShutDown, sched);
            };
            self.hosts[h].to_stop = slot;
            if self.call(h, slot, sched, |service, cx| service.stop(cx)) == Some(false) {
                return self.rearm(h, sched);
            }
        }
    }

    /// Stops a host abruptly by a crash, power cut or wipe.
    pub fn kill(&mut self, id: HostId, how: StopKind, sched: &mut Kernel) {
        if self.hosts[id.0 as usize].state != HostState::Off || how == StopKind::Wipe {
            self.power_off(id.0 as usize, how, sched);
        }
        if how == StopKind::Wipe {
            self.events.emit(sched.now(), id, DiskWiped);
        }
    }

    pub(crate) fn power_off(&mut self, h: usize, how: StopKind, sched: &mut Kernel) {
        let was_up = self.hosts[h].is_up();
        self.deferred_controls.retain(|control| control.0.0 as usize != h);
        self.timer_phases.remove(&h);
        let host = &mut self.hosts[h];
        host.state = HostState::Off;
        host.armed = SimTime::MAX;
        sched.cancel(host.timer);
        self.net.set_interface_up(host.interface, false);
        let parked = std::mem::take(&mut host.parked);
        parked.into_iter().for_each(|packet| self.net.release(packet));
        // Apply the disk fault first: closing a database would write to the disk, which a crashed
        // host cannot do.
        if let (Some(loss), Some(local)) = (how.disk_loss(), &mut host.local_disk) {
            self.rng_factory
                .draw(&mut local.rng, |rng| local.disk.apply_loss(loss, sched.now(), rng));
        }
        self.update_unaddressed(h);
        self.call_all(h, sched, |service, cx| service.on_host_down(how, cx));
        self.end_work(h, None, sched);
        self.stop_bus_node(h, how, sched);
        self.power_off_system(h, how, sched);
        if was_up {
            self.emit(h, HostEventKind::Down(how), sched);
        }
    }

    /// Pauses a running host. Incoming packets are buffered up to the capacity of its sockets.
    pub fn pause(&mut self, id: HostId, sched: &mut Kernel) {
        let host = &mut self.hosts[id.0 as usize];
        if host.state == HostState::On {
            host.state = HostState::Paused;
            host.armed = SimTime::MAX;
            sched.cancel(host.timer);
            if let Some(hardware) = &host.hardware {
                sched.cancel(hardware.cpu_timer);
            }
            self.with_host_bus(id.0 as usize, SharedBus::pause, sched);
            self.emit(id.0 as usize, HostEventKind::Paused(true), sched);
        }
    }

    /// Resumes a paused host. The host continues its interrupted work, then processes the packets
    /// buffered during the pause, and finally handles its overdue deadlines.
    pub fn resume(&mut self, id: HostId, sched: &mut Kernel) {
        let h = id.0 as usize;
        if self.hosts[h].state != HostState::Paused {
            return;
        }
        self.hosts[h].state = HostState::On;
        if let Some(hardware) = &self.hosts[h].hardware
            && hardware.cpu.is_busy()
        {
            sched.arm(hardware.cpu_timer, sched.now());
        }
        self.emit(h, HostEventKind::Paused(false), sched);
        self.with_host_bus(h, SharedBus::resume, sched);
        self.call_all(h, sched, |service, cx| service.resumed(cx));
        self.apply_deferred_controls(id, sched);
        for packet in std::mem::take(&mut self.hosts[h].parked) {
            self.receive(h, packet, sched);
        }
        self.system_resumed(h, sched);
        self.on_timer(h, sched);
    }

    /// Moves a host to `address` on another subnet and notifies its services immediately.
    ///
    /// If the host gets its address from a service, such as a DHCP client, `address` is ignored.
    /// The host then has no address on the new subnet until that service obtains one.
    ///
    /// # Errors
    ///
    /// Fails if the address is taken or does not belong to the subnet.
    pub fn roam(
        &mut self,
        id: HostId,
        subnet: SubnetId,
        address: Ipv4Addr,
        sched: &mut Kernel,
    ) -> Result<(), TopologyError> {
        let h = id.0 as usize;
        let from = self.hosts[h].subnet;
        let is_supplied = self.hosts[h].services().next().is_some_and(Service::supplies_address);
        let address = if is_supplied { Ipv4Addr::UNSPECIFIED } else { address };
        self.net.move_interface(self.hosts[h].interface, subnet, address)?;
        self.hosts[h].subnet = subnet;
        if !is_supplied {
            self.hosts[h].address = address;
        }
        self.unaddressed.remove(&(from, id));
        self.update_unaddressed(h);
        self.emit(h, HostEventKind::Moved, sched);
        self.call_all(h, sched, |service, cx| service.moved(from, cx));
        self.rearm(h, sched);
        Ok(())
    }

    /// Sets whether a host's disk is full. When space becomes available, services that stopped
    /// because of a full disk may restart.
    pub fn set_disk_full(&mut self, id: HostId, full: bool, sched: &mut Kernel) {
        let h = id.0 as usize;
        if let Some(disk) = self.hosts[h].disk() {
            disk.set_full(full);
        }
        if !full && self.hosts[h].state == HostState::On {
            self.call_all(h, sched, |service, cx| service.disk_has_room(cx));
            self.rearm(h, sched);
        }
    }

    /// Slows down the work that a server's processor starts from `now` on. Does nothing if the host has
    /// no processor.
    pub fn slow_down_cpu(&mut self, id: HostId, slowdown: Slowdown, now: SimTime) {
        if let Some(hardware) = &mut self.hosts[id.0 as usize].hardware {
            hardware.slowdowns.add(slowdown, now);
        }
    }

    /// Moves a host's wall clock by `nanos` nanoseconds, backward if negative.
    pub fn clock_jump(&mut self, id: HostId, nanos: i64, sched: &mut Kernel) {
        self.hosts[id.0 as usize].clock.jump(nanos);
        self.rearm(id.0 as usize, sched);
    }

    /// Increases the drift of a host's clock by `more` nanoseconds per second. The pending
    /// deadlines of the host's services move accordingly.
    pub fn clock_drift(&mut self, id: HostId, more: i64, sched: &mut Kernel) {
        let Host { clock, services, .. } = &mut self.hosts[id.0 as usize];
        let drift = i64::from(clock.drift()).saturating_add(more);
        clock.set_drift(sched.now(), drift.clamp(i64::from(i32::MIN), i64::from(i32::MAX)) as i32);
        for slot in services {
            let deadline = slot.service.as_ref().and_then(|service| service.next_deadline());
            slot.next = deadline.map_or(SimTime::MAX, |deadline| clock.sim_time(deadline));
        }
        self.rearm(id.0 as usize, sched);
    }

    /// Sends a raw UDP datagram from a host, using `port` as both source and destination port. Does
    /// nothing unless the host is running normally.
    pub fn send_datagram(
        &mut self,
        id: HostId,
        to: Ipv4Addr,
        port: u16,
        bytes: &[u8],
        sched: &mut Kernel,
    ) {
        let host = &self.hosts[id.0 as usize];
        if host.state == HostState::On {
            let source = SocketAddrV4::new(host.address, port);
            let header = PacketHeader::udp(source, SocketAddrV4::new(to, port));
            self.send(host.interface, &header, bytes, sched);
        }
    }
}
