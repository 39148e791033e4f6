//! Tests of the shared bus: reservations, volumes, files and faults.

mod files;
mod model;
mod reservations;
mod snapshot;
mod volumes;

use super::*;
use crate::StopKind;
use crate::disk::DiskLease;
use winstorm_base::{RngFactory, RngStream, SimDuration};

const A: Initiator = Initiator(0);
const B: Initiator = Initiator(1);
const Q: Signature = Signature(0x1234_5678);
const D: Signature = Signature(0x0BAD_CAFE);

pub(crate) fn t(millis: u64) -> SimTime {
    SimTime::ZERO + SimDuration::from_millis(millis)
}

pub(crate) fn rng(seed: u64) -> RngStream {
    RngFactory::new(seed).stream("disk")
}

/// Creates a bus with two nodes and two disks, using the default parameters as modified by
/// `change`.
fn bus_with(change: impl FnOnce(&mut BusParams)) -> SharedBus {
    let mut params = BusParams::default();
    change(&mut params);
    let mut bus = SharedBus::new(params);
    bus.add_node(false);
    bus.add_node(false);
    bus.add_disk(SharedDiskSpec::new(Q)).expect("a new signature");
    bus.add_disk(SharedDiskSpec::new(D)).expect("a new signature");
    bus
}

fn bus() -> SharedBus {
    bus_with(|_| {})
}

/// Reserves and mounts a disk, and returns the time at which it is online.
fn online(bus: &mut SharedBus, node: Initiator, disk: Signature, now: SimTime) -> SimTime {
    bus.reserve(node, disk, now).result.expect("the disk is not reserved");
    let mount = bus.mount(node, disk, MountRule::default(), now);
    mount.result.expect("it can be mounted");
    bus.finish_mount(node, disk, mount.at).expect("it comes online");
    mount.at
}

/// Returns a bus on which node A has disk Q online, and the time at which the disk came online.
fn bus_online() -> (SharedBus, SimTime) {
    let mut bus = bus();
    let now = online(&mut bus, A, Q, t(0));
    (bus, now)
}

fn lost(node: Initiator, file: &str, bytes: u32) -> BusEvent {
    BusEvent::LostDelayedWrite { node, file: file.to_owned(), bytes }
}
