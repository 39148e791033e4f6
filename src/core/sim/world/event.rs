//! The events that a world emits to its observers, as plain data in chronological order. Emitting
//! an event does not affect the simulation. Protocol-specific events implement [`ProtocolEvent`].

use crate::host_state::{HostId, StopKind};
use crate::net::{PacketHeader, Transport};
use crate::shared::BusViolation;
use std::any::{Any, TypeId};
use std::fmt::Debug;
use std::net::Ipv4Addr;
use winstorm_base::{Limit, SimTime};
use winstorm_wire::NetbiosName;

/// An observable event on a host.
#[derive(Copy, Clone, Debug)]
pub struct HostEvent<'a> {
    /// The simulation time of the event.
    pub at: SimTime,
    /// The host on which the event occurred.
    pub host: HostId,
    /// The kind of event, with its details.
    pub kind: HostEventKind<'a>,
}

/// The kind of a [`HostEvent`].
#[derive(Copy, Clone, Debug)]
pub enum HostEventKind<'a> {
    /// The host has booted and is starting its services.
    Up,
    /// The host has stopped in the given way.
    Down(StopKind),
    /// The host was paused (`true`) or resumed (`false`).
    Paused(bool),
    /// The host's address or subnet changed.
    Moved,
    /// An entry was added to the host's event log.
    Logged(LogEntry),
    /// A request found the server's queue full and was dropped.
    QueueFull,
    /// A fixed limit has taken effect. The run warns of it.
    LimitReached(&'static Limit),
    /// A service or program on the host started or stopped.
    Program {
        /// The program's index in the host's list.
        program: u16,
        /// Whether the program is now running.
        runs: bool,
    },
    /// The host's registry was changed.
    Registry,
    /// The host has reset a shared bus.
    BusReset {
        /// The number of reservations that the reset cleared.
        dropped: u32,
        /// Whether the reset was an injected fault rather than a node's command.
        is_fault: bool,
    },
    /// The host has checked a shared volume.
    VolumeChecked {
        /// The exit status of the check (Q265533).
        status: u32,
    },
    /// The host broke a rule of the shared bus by making a write that it was not allowed to make.
    Violated(BusViolation),
    /// A protocol-specific event, with its type ID cached because every observer tests it. See
    /// [`HostEventKind::protocol_event`].
    Protocol(TypeId, &'a dyn ProtocolEvent),
}

/// A protocol-specific event, emitted to the observers of that protocol.
pub trait ProtocolEvent: Any + Debug + Send + Sync {
    /// Returns `true` if the event may have moved a role to another host.
    ///
    /// A role is a function by which a scenario can select a host, such as being the owner of a
    /// cluster group.
    fn moves_roles(&self) -> bool {
        false
    }

    /// Returns `true` if the event reports routine work, such as an answered query, that cannot
    /// change the value of a condition. Such events are not offered to the conditions' filters.
    fn is_routine(&self) -> bool {
        false
    }

    /// Returns `true` if the event serves only to explain failures. Such events are recorded only
    /// while a run is traced or explained.
    fn is_only_for_explanations(&self) -> bool {
        false
    }
}

/// The event emitted when a host sends a packet or receives a datagram, if
/// [`World::emits_packets`](crate::World::emits_packets) is set.
#[derive(Clone, Debug)]
pub struct ObservedPacket {
    /// The point at which the packet was seen.
    pub stage: PacketStage,
    /// The addresses, ports and transport protocol.
    pub header: PacketHeader,
    /// The UDP or TCP payload.
    pub payload: Vec<u8>,
}

/// The point at which an [`ObservedPacket`] was seen.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum PacketStage {
    /// The host has sent the packet.
    Sent,
    /// The datagram has reached a service. A broadcast can be reported more than once for a host.
    Received,
    /// The unicast datagram has reached a port on which no service listens.
    Unclaimed,
}

impl ObservedPacket {
    /// Returns `true` for a UDP datagram, and `false` for a TCP segment.
    pub fn is_udp(&self) -> bool {
        self.header.transport == Transport::Udp
    }
}

impl ProtocolEvent for ObservedPacket {
    fn is_routine(&self) -> bool {
        true
    }
}

/// The event emitted when a host's disk is wiped, whether or not the host was up.
#[derive(Clone, Debug)]
pub struct DiskWiped;

impl ProtocolEvent for DiskWiped {}

/// The event emitted when a host's local disks are restored from an image. The host is off.
#[derive(Clone, Debug)]
pub struct DiskRestored {
    /// The time at which the image was taken.
    pub taken: SimTime,
}

impl ProtocolEvent for DiskRestored {}

impl<'a> HostEventKind<'a> {
    /// Returns the time since which all writes to the host's local disks are lost, if this event is
    /// [`DiskRestored`] or [`DiskWiped`]. An invariant must not expect the host to remember what it
    /// has done since that time.
    #[inline]
    pub fn disk_lost_since(&self) -> Option<SimTime> {
        let wiped = self.protocol_event::<DiskWiped>().map(|_| SimTime::ZERO);
        wiped.or_else(|| self.protocol_event::<DiskRestored>().map(|restored| restored.taken))
    }

    /// Returns the protocol-specific event if it has type `T`.
    #[inline]
    pub fn protocol_event<T: ProtocolEvent>(&self) -> Option<&'a T> {
        match *self {
            HostEventKind::Protocol(of, event) if of == TypeId::of::<T>() => {
                (event as &dyn Any).downcast_ref()
            }
            _ => None,
        }
    }

    /// Returns `true` if this is a protocol-specific event that may have moved a role, such as
    /// ownership of a cluster group, to another host. See [`ProtocolEvent::moves_roles`].
    pub fn moves_roles(&self) -> bool {
        matches!(self, HostEventKind::Protocol(_, event) if event.moves_roles())
    }
}

/// An entry of an event log.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LogEntry {
    /// The Windows event ID.
    pub id: u16,
    /// The text of the entry, as shown in the event log.
    pub message: &'static str,
    /// The NetBIOS name that the entry concerns, if any.
    pub name: Option<NetbiosName>,
    /// The address of the remote host that the entry concerns, if any.
    pub peer: Option<Ipv4Addr>,
    /// Whether the entry is rare enough that every occurrence is reported.
    ///
    /// If `false`, the entry is reported only once per partner, because a busy server logs such
    /// entries thousands of times.
    pub is_rare: bool,
    /// Whether the protocol also emits a separate event for what this entry describes, so that the
    /// timeline already shows it.
    pub is_reported: bool,
}

impl LogEntry {
    /// Creates an entry that concerns the host as a whole, with no name or peer.
    pub const fn new(id: u16, message: &'static str) -> LogEntry {
        LogEntry { id, message, name: None, peer: None, is_rare: false, is_reported: false }
    }
}

/// A buffer of the events emitted since it was last cleared.
///
/// Protocol-specific events are stored in one vector per type, so emitting does not allocate once
/// the vectors have grown.
#[derive(Default, Debug)]
pub struct HostEvents {
    list: Vec<(SimTime, HostId, BufferedEvent)>,
    stores: Vec<TypedEvents>,
    /// Address lists that protocol-specific events refer to by index.
    pub addresses: Vec<Ipv4Addr>,
}

#[derive(Debug)]
enum BufferedEvent {
    Plain(HostEventKind<'static>),
    Stored { store: usize, index: usize },
}

/// The protocol-specific events of one type.
#[derive(Debug)]
struct TypedEvents {
    of: TypeId,
    /// The number of events in use. Any further ones are dropped by the next [`HostEvents::emit`],
    /// which unlike [`HostEvents::clear`] knows their type and needs no virtual call.
    used: usize,
    events: Box<dyn EventStore>,
}

trait EventStore: Any + Debug + Send {
    fn at(&self, index: usize) -> &dyn ProtocolEvent;
}

impl<T: ProtocolEvent> EventStore for Vec<T> {
    fn at(&self, index: usize) -> &dyn ProtocolEvent {
        &self[index]
    }
}

impl HostEvents {
    pub(crate) fn push(&mut self, at: SimTime, host: HostId, kind: HostEventKind<'static>) {
        self.list.push((at, host, BufferedEvent::Plain(kind)));
    }

    /// Appends a protocol-specific event.
    #[inline]
    pub fn emit<T: ProtocolEvent>(&mut self, at: SimTime, host: HostId, event: T) {
        let store = self.stores.iter().position(|store| store.of == TypeId::of::<T>());
        let store = store.unwrap_or_else(|| {
            let events = Box::<Vec<T>>::default();
            self.stores.push(TypedEvents { of: TypeId::of::<T>(), used: 0, events });
            self.stores.len() - 1
        });
        let TypedEvents { used, events, .. } = &mut self.stores[store];
        let all: &mut dyn Any = &mut **events;
        let all: &mut Vec<T> =
            all.downcast_mut().expect("each store is filed under the ID of its type");
        self.list.push((at, host, BufferedEvent::Stored { store, index: *used }));
        all.truncate(*used);
        all.push(event);
        *used += 1;
    }

    /// Returns the events in the order in which they were emitted.
    #[inline]
    pub fn iter(&self) -> impl ExactSizeIterator<Item = HostEvent<'_>> {
        self.list.iter().map(|&(at, host, ref buffered)| match *buffered {
            BufferedEvent::Plain(kind) => HostEvent { at, host, kind },
            BufferedEvent::Stored { store, index } => {
                let TypedEvents { of, events, .. } = &self.stores[store];
                HostEvent { at, host, kind: HostEventKind::Protocol(*of, events.at(index)) }
            }
        })
    }

    /// Returns the hosts that have a [`HostEventKind::Up`] in the buffer.
    #[inline]
    pub fn hosts_that_came_up(&self) -> impl Iterator<Item = HostId> {
        self.list.iter().filter_map(|(_, host, event)| {
            matches!(event, BufferedEvent::Plain(HostEventKind::Up)).then_some(*host)
        })
    }

    /// Returns `true` if the buffer holds no events.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Removes all events and addresses, keeping the allocated capacity.
    #[inline]
    pub fn clear(&mut self) {
        self.list.clear();
        self.addresses.clear();
        self.stores.iter_mut().for_each(|store| store.used = 0);
    }
}
