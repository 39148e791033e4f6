//! The interface of network services, independent of their protocol.
//!
//! A host starts its services in installation order and stops them in reverse order. A service acts
//! through a [`HostContext`] and has no direct access to the world. Services on one host
//! communicate by typed notices, which are delivered when the sender's callback returns.

use super::context::HostContext;
use super::host::Host;
use crate::cloning::{Cloner, Handle};
use crate::cpu::CpuWork;
use crate::disk::DiskLease;
use crate::host_state::StopKind;
use crate::net::{InterfaceId, PacketHandle, StreamEvent, SubnetId, TcpStreamId};
use std::any::Any;
use std::fmt::Debug;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_registry::{KeyPath, Value};

/// A program on a host that receives packets from the network.
pub trait Service: Any + Debug + Send {
    /// Returns an independent copy of the service, in which every [`Handle`] has been rebound.
    ///
    /// If a service returns `None`, its world has no snapshots. Every rerun then starts at time
    /// zero, which takes longer but gives the same results.
    fn try_clone(&self, _cloner: &mut Cloner) -> Option<Box<dyn Service>> {
        None
    }

    /// Returns `true` if the service receives datagrams sent to `port`.
    fn listens_on(&self, _port: u16) -> bool {
        false
    }

    /// Returns `true` if the service wants this datagram. When services share a port, the first one
    /// that accepts a datagram receives it.
    fn accepts_datagram(&self, port: u16, _payload: &[u8]) -> bool {
        self.listens_on(port)
    }

    /// Returns `true` if the service is registered under the given name in the service control
    /// manager. A cluster uses this name to start and stop the service; see [`HostNotice::Run`].
    fn has_service_name(&self, _name: &str) -> bool {
        false
    }

    /// Returns the Windows service that this service runs, if a fault can crash it on its own.
    ///
    /// A service that returns `Some` also implements [`Service::crash`] and [`Service::restart`].
    fn process(&self) -> Option<ServiceProcess> {
        None
    }

    /// Returns `true` if the service's [process](Service::process) exists but does not respond.
    fn is_hung(&self) -> bool {
        false
    }

    /// Ends the running [process](Service::process) without a clean shutdown. The process sends
    /// nothing more, and loses whatever it has not written to the disk.
    fn crash(&mut self, _cx: &mut HostContext<'_>) {}

    /// Starts the [process](Service::process) again if it is down because of [`Service::crash`].
    fn restart(&mut self, _cx: &mut HostContext<'_>) {}

    /// Handles an incoming datagram.
    ///
    /// If handling the datagram takes processor time, returns the kind of work to queue on the
    /// processor. [`Service::on_served`] is then called when the work is done. If the queue is
    /// full, the datagram is dropped instead.
    fn on_datagram(
        &mut self,
        _received: &Received<'_>,
        _cx: &mut HostContext<'_>,
    ) -> Option<CpuWork> {
        None
    }

    /// Handles a datagram after the processor has done the work requested by [`Service::on_datagram`].
    fn on_served(&mut self, _received: &Received<'_>, _cx: &mut HostContext<'_>) {}

    /// Handles the end of the work requested by [`HostContext::process_records`].
    fn on_records_processed(&mut self, _cx: &mut HostContext<'_>) {}

    /// Handles a broadcast to a subnet and port for which the service has enabled
    /// [sniffing](HostContext::sniff). Ordinary subscribers receive the broadcast first.
    ///
    /// This method is called even if the broadcast does not reach this host. Use
    /// [`HostContext::reaches`] to check.
    fn on_sniffed(&mut self, _received: &Received<'_>, _cx: &mut HostContext<'_>) {}

    /// Returns `true` if TCP connections to the given port must be refused at the given address of
    /// the host.
    fn refuses_connection(&self, _port: u16, _at: Ipv4Addr, _host: &Host) -> bool {
        false
    }

    /// Handles an event on one of the service's TCP streams.
    fn on_stream_event(
        &mut self,
        _stream: TcpStreamId,
        _event: &StreamEvent,
        _cx: &mut HostContext<'_>,
    ) {
    }

    /// Hints that the service will probably be called soon. A service that runs on thousands of
    /// hosts can pass the state that it keeps behind pointers to [`winstorm_base::prefetch_all`].
    fn prefetch(&self) {}

    /// Returns the time at which [`Service::on_deadline`] should next be called, if any. The time
    /// is a reading of the host's monotonic clock; see [`HostContext::time`].
    fn next_deadline(&self) -> Option<SimTime>;

    /// Called when the time returned by [`Service::next_deadline`] has been reached.
    fn on_deadline(&mut self, cx: &mut HostContext<'_>);

    /// Called after the host's registry has been set up, before the first boot.
    fn set_up(&mut self, _cx: &mut HostContext<'_>) {}

    /// Returns `true` if the service supplies the host's address. Services installed after it start
    /// only once the host has an address.
    fn supplies_address(&self) -> bool {
        false
    }

    /// Starts the service after the host has booted.
    ///
    /// The host already has an address at this point, except when the service that supplies the
    /// address has yet to obtain one.
    fn boot(&mut self, cx: &mut HostContext<'_>);

    /// Begins a graceful stop during the host's shutdown.
    ///
    /// Returns `true` if the service has already stopped. Otherwise the service must call
    /// [`HostContext::stopped`](crate::HostContext::stopped) later.
    fn stop(&mut self, _cx: &mut HostContext<'_>) -> bool {
        true
    }

    /// Called when the host has stopped or has lost the address that the service depends on. The
    /// service must discard its in-memory state.
    ///
    /// If [`HostContext::host_state`] is not `Off`, only the address is gone, and [`Service::boot`]
    /// is called again when the host has a new one. The service should then keep the changes that
    /// users and programs have made to it.
    fn on_host_down(&mut self, how: StopKind, cx: &mut HostContext<'_>);

    /// Returns a copy of the data that the service keeps across reboots, for an image of the host.
    ///
    /// Files on the host's disks and the registry are part of every image. Implement this method
    /// and [`Service::restore_image`] only for persistent data that the service holds itself.
    fn save_image(&self) -> Option<Box<dyn Any + Send + Sync>> {
        None
    }

    /// Returns the service's persistent data to `image`, an earlier result of
    /// [`Service::save_image`]. The host is off.
    fn restore_image(&mut self, _image: &dyn Any) {}

    /// Called when the host resumes after a pause.
    fn resumed(&mut self, _cx: &mut HostContext<'_>) {}

    /// Called when the host's disk is no longer full.
    fn disk_has_room(&mut self, _cx: &mut HostContext<'_>) {}

    /// Called when the host's address has changed. The previous subnet is passed in, and may be the
    /// same as the current one.
    fn moved(&mut self, _from: SubnetId, _cx: &mut HostContext<'_>) {}

    /// Called after the registry has been modified, with the modified key if it is known.
    fn registry_changed(&mut self, _key: Option<&KeyPath>, _cx: &mut HostContext<'_>) {}

    /// Handles a notice from another service or a program on the same host.
    ///
    /// A notice is a [`HostNotice`] or a value of a type that a protocol defines. Use
    /// `notice.downcast_ref()` to select the types that concern the service.
    fn notice(&mut self, _notice: &dyn Any, _cx: &mut HostContext<'_>) {}
}

/// The name and state of a Windows service; see [`Service::process`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ServiceProcess {
    /// The name in the service control manager, such as `Browser`.
    pub name: &'static str,
    /// Whether the service is running.
    pub runs: bool,
}

/// An action of a fault on a service or program.
#[derive(Copy, Clone, Debug)]
pub(crate) enum Control {
    Crash,
    Restart,
}

/// A datagram delivered to a service.
#[derive(Copy, Clone, Debug)]
pub struct Received<'a> {
    /// The source address and port.
    pub from: SocketAddrV4,
    /// The destination address and port.
    pub to: SocketAddrV4,
    /// Whether the datagram was a broadcast.
    pub broadcast: bool,
    /// The UDP payload.
    pub bytes: &'a [u8],
    pub(crate) packet: PacketHandle,
}

/// The address and shared disk that a clustered service uses instead of its host's own.
#[derive(Clone, Debug)]
pub struct ServicePlacement {
    /// The interface of the service's virtual address, as announced by [`HostNotice::AddressUp`].
    pub interface: InterfaceId,
    /// Whether NetBIOS packets to the address reach the service (KB 4556018).
    pub receives_netbios: bool,
    /// The lease on the shared disk, valid while the host owns the disk.
    pub lease: DiskLease,
    /// The path of the service's file on the shared disk.
    pub file: String,
}

impl Handle for ServicePlacement {
    fn rebind(&mut self, cloner: &mut Cloner) {
        self.lease.rebind(cloner);
    }
}

/// The notices that the simulator itself sends or acts on. Protocols define notice types of their
/// own; see [`HostContext::notify`].
#[derive(Clone, Debug)]
pub enum HostNotice {
    /// The host has acquired a virtual address, which can move between hosts.
    AddressUp {
        /// The number that identifies the virtual address on this host.
        number: u16,
        /// The interface that has the address.
        interface: InterfaceId,
        /// Whether the address can hold its own NetBIOS names.
        has_names: bool,
    },
    /// The host is giving up a virtual address. The interface is detached after all services have
    /// received this notice.
    AddressDown {
        /// The number that identifies the virtual address on this host.
        number: u16,
        /// The interface that had the address.
        interface: InterfaceId,
    },
    /// A request to start the named service or program.
    ///
    /// The optional `ServicePlacement` gives the virtual address and shared disk to use. A service
    /// with a database keeps the database on that disk.
    Run(Arc<str>, Option<ServicePlacement>),
    /// A request to stop the named service or program.
    ///
    /// With `StopKind::ShutDown`, the stop is graceful and [`HostNotice::NotRunning`] reports its
    /// completion. With any other `StopKind`, the stop is immediate and no notice follows.
    Halt(Arc<str>, StopKind),
    /// The named service or program is running.
    Running(Arc<str>),
    /// The named service or program is not running: it failed to start, stopped on request or
    /// exited by itself.
    NotRunning(Arc<str>),
    /// A program's request to write a value to a hive that a service manages.
    Write {
        /// The key that holds the value.
        key: KeyPath,
        /// The value's name.
        name: String,
        /// The data to write.
        data: Value,
    },
}
