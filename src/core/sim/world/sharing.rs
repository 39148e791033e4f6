//! Resources that hosts share independently of their services: virtual addresses, and disks
//! on a shared bus.
//!
//! A shared bus is hardware, so the world updates it directly when a host's power state changes,
//! without involving the host's services.

use super::World;
use super::attached_bus::AttachedBus;
use super::context::HostContext;
use super::event::{HostEventKind, LogEntry};
use crate::disk::DiskLease;
use crate::host_state::{HostId, StopKind};
use crate::kernel::Kernel;
use crate::kind;
use crate::net::InterfaceId;
use crate::shared::{
    BusEvent, BusFault, BusParams, BusViolation, Flush, Initiator, ResetScope, SharedBus,
    SharedDiskSpec, Signature,
};
use std::net::Ipv4Addr;
use winstorm_base::{ActorId, Scheduler, SimTime, SuspendedRngStream};

/// The number of bytes that a scenario-defined program writes to a shared file at a time. This is
/// the size of one disk sector.
const RECORD_BYTES: usize = 512;
/// The event log entry (event 26) that reports the loss of a cached write before it reached a
/// shared disk.
pub const LOST_DELAYED_WRITE: LogEntry =
    LogEntry::new(26, "a delayed write to a shared disk was lost");

/// The configuration of a bus shared by several hosts.
#[derive(Clone, Debug)]
pub struct BusSpec {
    /// The timing and fault parameters of the bus.
    pub params: BusParams,
    /// The disks in index order, each with the drive letter that its volume has on every host.
    pub disks: Vec<(char, SharedDiskSpec)>,
    /// The hosts attached to the bus. A host's position in this list is its [`Initiator`] number.
    /// Each host must have been installed with a [`crate::SystemSpec`].
    pub hosts: Vec<HostId>,
    /// The name of the bus's random number stream.
    pub path: String,
}

impl AttachedBus {
    /// Splits a path such as `F:\data\x` into the disk's signature and the path on that disk.
    fn file_of<'a>(&self, path: &'a str) -> Option<(Signature, &'a str)> {
        let (letter, file) = path.split_once(':')?;
        let matches = |own: &char| letter.eq_ignore_ascii_case(own.encode_utf8(&mut [0; 4]));
        let (_, disk) = self.letters.iter().find(|(own, _)| matches(own))?;
        Some((*disk, file.trim_start_matches('\\')))
    }
}

/// Shared buses.
impl World {
    /// Connects powered-off hosts by a shared bus and returns the bus's number. `actor` receives
    /// the bus's timer events.
    ///
    /// # Panics
    ///
    /// Panics if two disks have the same signature, or if a host has no system installed.
    pub fn add_bus(&mut self, spec: BusSpec, actor: ActorId, sched: &mut Kernel) -> usize {
        let number = self.buses.len();
        let timer = sched.new_timer(actor, kind::BUS | number as u32);
        let mut bus = SharedBus::new(spec.params);
        for (_, disk) in &spec.disks {
            bus.add_disk(*disk).expect("the signatures of the disks were checked");
        }
        for host in &spec.hosts {
            let me = bus.add_node(false);
            let system = self.hosts[host.0 as usize].system.as_mut();
            system.expect("a host on a bus has a system").bus = Some((number, me));
        }
        let letters = spec.disks.iter().map(|(letter, disk)| (*letter, disk.signature)).collect();
        let rng = SuspendedRngStream::new(&spec.path);
        self.buses.push(AttachedBus { bus, hosts: spec.hosts.clone(), letters, timer, rng });
        for host in spec.hosts {
            self.stop_bus_node(host.0 as usize, StopKind::ShutDown, sched);
        }
        number
    }

    /// Returns the bus with the given number.
    ///
    /// # Panics
    ///
    /// Panics if there is no such bus.
    pub fn bus(&self, number: usize) -> &SharedBus {
        &self.buses[number].bus
    }

    /// Injects or repairs a fault on a bus. Returns `false` if the affected component does not
    /// exist.
    pub fn bus_fault(&mut self, number: usize, fault: &BusFault, sched: &mut Kernel) -> bool {
        self.with_bus(number, |bus, now| bus.fault(fault, now).is_ok(), sched)
    }

    /// Injects a bus reset that appears to come from the node `by`.
    pub fn reset_bus_by_fault(&mut self, number: usize, by: Initiator, sched: &mut Kernel) {
        // The reset has no effect if the node is down or cut off from the bus.
        let _ = self.buses[number].bus.reset(by, ResetScope::Bus, sched.now());
        self.emit_bus_events(number, true, sched);
    }

    /// Runs `act` on a bus, then emits the resulting events and updates the bus's timer.
    pub fn with_bus<T>(
        &mut self,
        number: usize,
        act: impl FnOnce(&mut SharedBus, SimTime) -> T,
        sched: &mut Kernel,
    ) -> T {
        let done = act(&mut self.buses[number].bus, sched.now());
        self.emit_bus_events(number, false, sched);
        done
    }

    fn bus_of(&self, h: usize) -> Option<(usize, Initiator)> {
        self.hosts[h].system.as_ref()?.bus
    }

    /// Runs `act` on the bus that host `h` is attached to. Returns `None` if there is none.
    pub(super) fn with_host_bus<T>(
        &mut self,
        h: usize,
        act: impl FnOnce(&mut SharedBus, Initiator, SimTime) -> T,
        sched: &mut Kernel,
    ) -> Option<T> {
        let (number, me) = self.bus_of(h)?;
        Some(self.with_bus(number, |bus, now| act(bus, me, now), sched))
    }

    /// Notifies the bus of host `h`, if any, that the host has stopped.
    pub(super) fn stop_bus_node(&mut self, h: usize, how: StopKind, sched: &mut Kernel) {
        let Some((number, me)) = self.bus_of(h) else { return };
        let attached = &mut self.buses[number];
        self.rng_factory
            .draw(&mut attached.rng, |rng| attached.bus.stop(me, how, sched.now(), rng));
        self.emit_bus_events(number, false, sched);
    }

    /// Emits a bus's pending events as host events, and updates its timer.
    fn emit_bus_events(&mut self, number: usize, is_fault: bool, sched: &mut Kernel) {
        let attached = &mut self.buses[number];
        if let Some(called) = &mut self.called_hosts {
            called.extend(&attached.hosts);
        }
        match attached.bus.next_deadline() {
            Some(at) => sched.arm(attached.timer, at),
            None => sched.cancel(attached.timer),
        }
        for event in attached.bus.take_events() {
            let (node, what) = match event {
                BusEvent::Reset { by, dropped } => {
                    (by, HostEventKind::BusReset { dropped, is_fault })
                }
                BusEvent::LostDelayedWrite { node, .. } => {
                    (node, HostEventKind::Logged(LOST_DELAYED_WRITE))
                }
                BusEvent::Checked { node, status } => {
                    (node, HostEventKind::VolumeChecked { status: status.code() })
                }
                BusEvent::Violated(violation @ BusViolation::TwoWriters { nodes, .. }) => {
                    (nodes[1], HostEventKind::Violated(violation))
                }
            };
            self.emit(self.buses[number].hosts[usize::from(node.0)].0 as usize, what, sched);
        }
    }

    /// Writes one record at the start of a file on a shared disk, through the host's cache.
    /// Failures are ignored, so nothing happens if the host does not own the disk.
    pub(super) fn write_shared_file(
        &mut self,
        h: usize,
        path: &str,
        flush: Flush,
        sched: &mut Kernel,
    ) {
        // A scenario may give a program a file on a drive that its host does not have.
        let Some((number, me)) = self.bus_of(h) else { return };
        let Some((disk, file)) = self.buses[number].file_of(path) else { return };
        let record = (0, &[me.0; RECORD_BYTES][..]);
        self.with_bus(
            number,
            |bus, now| drop(bus.write_at(me, disk, file, record, flush, now)),
            sched,
        );
    }
}

/// The virtual addresses that another host has taken over, with the interfaces that still have them
/// configured.
#[derive(Clone, Default)]
struct DisplacedAddresses(Vec<(Ipv4Addr, InterfaceId)>);

/// Addresses.
impl World {
    /// Removes a virtual address. If it was taken from a host that still has it, that host answers ARP
    /// requests for it again.
    pub(super) fn release_address(&mut self, interface: InterfaceId) {
        let (subnet, address, _) = self.net.interface(interface);
        self.net.detach(interface);
        let displaced = &mut self.shared_mut::<DisplacedAddresses>().0;
        displaced.retain(|&(_, other)| other != interface);
        if let Some(index) = displaced.iter().rposition(|&(other, _)| other == address) {
            let (_, previous) = displaced.remove(index);
            self.net
                .move_interface(previous, subnet, address)
                .expect("the address has just been freed");
        }
    }

    /// Returns `true` if the interface `holder` answers an ARP request sent from `adapter`.
    pub(super) fn answers_arp(
        &mut self,
        holder: InterfaceId,
        adapter: InterfaceId,
        now: SimTime,
    ) -> bool {
        let (.., owner) = self.net.interface(holder);
        let owner = owner.0 as usize;
        self.hosts[owner].is_running()
            && self.net.is_interface_up(holder)
            && self.net.is_interface_up(adapter)
            && self.net.completes_arp_probe(adapter, holder, now)
    }
}

/// Resources shared with other hosts.
impl HostContext<'_> {
    /// Runs `act` on the host's shared bus. Returns `None` if the host is not attached to one.
    pub fn on_bus<T>(
        &mut self,
        act: impl FnOnce(&mut SharedBus, Initiator, SimTime) -> T,
    ) -> Option<T> {
        self.world.with_host_bus(self.h, act, self.sched)
    }

    /// Resolves a path on a shared disk, such as `F:\data\x`. Returns `None` if the path is not on
    /// a shared disk.
    ///
    /// The result holds a lease for accessing the disk, and the path without its drive letter. The
    /// lease is `None` unless this host has the disk mounted.
    pub fn shared_file<'p>(&mut self, path: &'p str) -> Option<(Option<DiskLease>, &'p str)> {
        let (number, _) = self.world.bus_of(self.h)?;
        let (disk, file) = self.world.buses[number].file_of(path)?;
        let lease = self.on_bus(|bus, me, now| bus.lease(me, disk, now).ok())?;
        Some((lease, file))
    }

    /// Returns `true` if `adapter` is up.
    pub fn is_up(&self, adapter: InterfaceId) -> bool {
        self.world.net.is_interface_up(adapter)
    }

    /// Returns whether the gateway of the subnet of `adapter` replies to a ping, or `None` if there is none.
    pub fn ping_gateway(&mut self, adapter: InterfaceId) -> Option<bool> {
        let now = self.sim_time();
        self.world.net.pings_router(adapter, now)
    }

    /// Brings one of the host's adapters up or down.
    pub fn set_adapter_up(&mut self, adapter: InterfaceId, works: bool) {
        self.world.net.set_interface_up(adapter, works);
    }

    /// Unplugs the cable of one of the host's adapters, or plugs it in again.
    pub fn set_unplugged(&mut self, adapter: InterfaceId, is_unplugged: bool) {
        self.world.net.set_unplugged(adapter, is_unplugged);
    }

    /// Adds the virtual address `address` to this host, on the subnet of `adapter`, and returns the
    /// interface for the address.
    ///
    /// The host first sends an ARP probe for the address. Returns `None` if the current holder
    /// answers, or if the address cannot be attached. A holder that is paused or cut off cannot
    /// answer and loses the address, because the network follows the most recent claim. The host
    /// then announces the address, which a station may miss.
    ///
    /// If this host has held the address before, pass the interface from that time as `before` to
    /// reuse it. Release the address with
    /// [`HostNotice::AddressDown`](crate::HostNotice::AddressDown).
    pub fn take_address(
        &mut self,
        adapter: InterfaceId,
        address: Ipv4Addr,
        before: Option<InterfaceId>,
    ) -> Option<InterfaceId> {
        let now = self.sim_time();
        if let Some(holder) = self.world.net.interface_at(address) {
            if self.world.answers_arp(holder, adapter, now) {
                return None;
            }
            let (.., owner) = self.world.net.interface(holder);
            let owner = owner.0 as usize;
            if holder != self.world.hosts[owner].interface {
                self.world.shared_mut::<DisplacedAddresses>().0.push((address, holder));
            }
            self.world.net.detach(holder);
        }
        let net = &mut self.world.net;
        let (subnet, _, host) = net.interface(adapter);
        let taken = match before {
            Some(place) => net.move_interface(place, subnet, address).map(|()| place),
            None => net.attach_host(subnet, address, host),
        };
        let taken = taken.ok()?;
        let works = net.is_interface_up(adapter);
        net.set_interface_up(taken, works);
        net.announce(taken, now);
        Some(taken)
    }
}
