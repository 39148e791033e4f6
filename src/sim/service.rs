//! Services: programs of a host that hear the network, whatever they speak.
//!
//! A host runs its services in the order in which they were installed and stops them in the reverse one. A
//! service acts through a [`Desk`](super::Desk) and never sees the world. What one has to tell another of the
//! same host is a [`HostNotice`]: it arrives as soon as the teller is done.

use super::Desk;
use super::cpu::CpuWork;
use super::disk::DiskLease;
use super::host::{Death, Host};
use crate::net::{InterfaceId, PacketHandle, StreamEvent, SubnetId, TcpStreamId};
use std::any::Any;
use std::fmt::Debug;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_registry::{KeyPath, Value};
use winstorm_wire::name_calls::{NameCall, NameReply};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId};

/// A program of a host that hears the network.
pub trait Service: Any + Debug {
    /// Whether it hears datagrams to this port.
    fn hears(&self, port: u16) -> bool;

    /// Whether this datagram is for it. Of services that share a port the first that takes one gets it.
    fn takes(&self, port: u16, _payload: &[u8]) -> bool {
        self.hears(port)
    }

    /// Whether a cluster starts and stops it by this name, which the service control manager knows it by: see
    /// [`HostNotice::Run`].
    fn is_called(&self, _name: &str) -> bool {
        false
    }

    /// A datagram has come. `Some` asks for the processor: [`Service::served`] follows when it has done that
    /// much work, or never, if its queue is full.
    fn datagram(&mut self, heard: &Heard<'_>, desk: &mut Desk<'_>) -> Option<CpuWork>;

    /// The processor has time for a datagram.
    fn served(&mut self, _heard: &Heard<'_>, _desk: &mut Desk<'_>) {}

    /// A broadcast is on a subnet where it [overhears](Desk::overhear) the port; those whom it concerns have
    /// had it. [`Desk::reaches`] says whether it comes as far as this host.
    fn overheard(&mut self, _heard: &Heard<'_>, _desk: &mut Desk<'_>) {}

    /// Whether it turns away streams to this port because they come to this address of its host.
    fn refuses(&self, _port: u16, _at: Ipv4Addr, _host: &Host) -> bool {
        false
    }

    /// Something happened to one of its streams.
    fn stream(&mut self, _stream: TcpStreamId, _event: &StreamEvent, _desk: &mut Desk<'_>) {}

    /// When it next wants to act by itself.
    fn next_deadline(&self) -> Option<SimTime>;

    /// That time has come, for one service of the host at least.
    fn on_deadline(&mut self, desk: &mut Desk<'_>);

    /// Its host's registry was set up, before the first boot.
    fn set_up(&mut self, _desk: &mut Desk<'_>) {}

    /// Whether it gives its host an address: then those behind it start when the host has one.
    fn brings_address(&self) -> bool {
        false
    }

    /// Its host runs, and has an address if no service brings it.
    fn boot(&mut self, desk: &mut Desk<'_>);

    /// Its host shuts down. Whether it has stopped; if not, [`Desk::stopped`](super::Desk::stopped) follows.
    fn stop(&mut self, _desk: &mut Desk<'_>) -> bool {
        true
    }

    /// Its host is gone, and everything the service had in memory.
    fn gone(&mut self, how: Death, desk: &mut Desk<'_>);

    /// Its host goes on after it stood still.
    fn resumed(&mut self, _desk: &mut Desk<'_>) {}

    /// The host's disk, which was full, takes writes again.
    fn disk_has_room(&mut self, _desk: &mut Desk<'_>) {}

    /// Its host has another address, on another subnet than `from` maybe.
    fn moved(&mut self, _from: SubnetId, _desk: &mut Desk<'_>) {}

    /// Somebody has changed the registry: this key, if it is known.
    fn registry_changed(&mut self, _key: Option<&KeyPath>, _desk: &mut Desk<'_>) {}

    /// Another service of the host has something to say.
    fn notice(&mut self, _notice: &HostNotice, _desk: &mut Desk<'_>) {}
}

/// A datagram as a service hears it.
#[derive(Copy, Clone, Debug)]
pub struct Heard<'a> {
    /// Who sent it.
    pub from: SocketAddrV4,
    /// Where to.
    pub to: SocketAddrV4,
    /// Whether it went to everybody on the subnet.
    pub broadcast: bool,
    /// Its payload.
    pub bytes: &'a [u8],
    pub(super) packet: PacketHandle,
}

/// Where a service runs that is a cluster's: what it has instead of its host's address and disk.
#[derive(Clone, Debug)]
pub struct ServicePlace {
    /// Its address, which [`HostNotice::AddressUp`] told.
    pub interface: InterfaceId,
    /// The disk, for as long as the host owns it.
    pub lease: DiskLease,
    /// The path of its file there.
    pub file: String,
}

/// What services of one host tell each other.
#[derive(Clone, Debug)]
pub enum HostNotice {
    /// The host has a further address, which moves from host to host.
    AddressUp {
        /// Its number among those of the host.
        number: u16,
        /// Where it is.
        interface: InterfaceId,
        /// Whether it can have names of its own.
        has_names: bool,
    },
    /// It has it no more; off the network it is when all have heard this.
    AddressDown {
        /// Its number.
        number: u16,
        /// Where it was.
        interface: InterfaceId,
    },
    /// A further address shall hold this name, or give it up.
    Name {
        /// Which address.
        number: u16,
        /// The name.
        name: NetbiosName,
        /// Whether it is wanted.
        wanted: bool,
    },
    /// A name of a further address has another state.
    NameIs {
        /// Which address.
        number: u16,
        /// The name.
        name: NetbiosName,
        /// Its state.
        state: NameIs,
    },
    /// A service asks something of the names at the host's own addresses.
    NameCall(NameCall),
    /// What came of it.
    NameReply(NameReply),
    /// Whether the host is the primary controller of its domain from now on, also after its next start.
    PrimaryController(bool),
    /// What the network says of itself: its name servers, and how names are resolved there (RFC 2132 8.7).
    Network {
        /// The primary first.
        name_servers: Arc<[Ipv4Addr]>,
        /// The node type.
        node_type: Option<NodeType>,
        /// The NetBIOS scope.
        scope: ScopeId,
        /// Whether NetBIOS is to be switched off.
        netbios_off: bool,
        /// The servers of domain names.
        domain_servers: Arc<[Ipv4Addr]>,
        /// Its domain; empty for none.
        domain: Arc<[u8]>,
    },
    /// NetBIOS was switched on or off: what lives on it starts or ends.
    Netbios(bool),
    /// The service or program of this name shall run: one with a database has it here.
    Run(Arc<str>, Option<ServicePlace>),
    /// It shall stop: in order, until [`HostNotice::Fell`], or at once and without an answer.
    Halt(Arc<str>, Death),
    /// It runs.
    Runs(Arc<str>),
    /// It does not: it could not be started, has stopped as it was told, or has ended by itself.
    Fell(Arc<str>),
    /// A program wants a value in a hive that a service keeps.
    Write {
        /// The key.
        key: KeyPath,
        /// The value's name.
        name: String,
        /// Its data.
        data: Value,
    },
}

/// What became of a name.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NameIs {
    /// On its way.
    Asked,
    /// The address has it.
    Held,
    /// Somebody else has it.
    Refused,
    /// It is given up.
    Gone,
}
