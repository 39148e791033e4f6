//! The events that the NetBT client of a simulated host emits to observers.

use crate::machines::nbt::{ClientWait, NameState};
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_scenario::VirtualServerRef;
use winstorm_sim::{HostId, LogEntry, ProtocolEvent};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::{CallerKind, LookupOutcome};

/// The event log entries that NetBT can write (Q120752).
pub const EVENTS: [LogEntry; 2] = [
    LogEntry::new(4319, "a name is in conflict: another host on the network owns it"),
    LogEntry::new(4320, "a name is in conflict: another host demanded its release"),
];

/// An event that concerns a host's names or lookups.
#[derive(Copy, Clone, PartialEq, Debug)]
pub enum NbtProtocolEvent {
    /// A lookup has started. The fields are its request number, the name to look up and the kind of
    /// program that asks.
    LookupStarted(u32, LookupTarget, CallerKind),
    /// A lookup was due, but a fault had stopped or paused the host.
    LookupMissed(LookupTarget, CallerKind),
    /// A lookup has completed.
    Resolved {
        /// The request number.
        request: u32,
        /// When the lookup started, by the host's monotonic clock.
        started: SimTime,
        /// The start and end index of the addresses found, within
        /// [`winstorm_sim::HostEvents::addresses`]. The range is empty if the name was not found.
        addresses: (u32, u32),
        /// The source of the answer.
        way: LookupOutcome,
    },
    /// A local name has changed to this state.
    Name(NetbiosName, NameState),
    /// The client has gained its first name server (`true`) or lost its last one (`false`).
    HasServer(bool),
    /// The client has switched to another name server.
    ServerSwitched {
        /// The previous server.
        from: Ipv4Addr,
        /// The new server.
        to: Ipv4Addr,
    },
    /// See [`NbtOutput::ServerSilent`](crate::machines::nbt::NbtOutput::ServerSilent).
    ServerSilent { server: Ipv4Addr, request: crate::machines::nbt::RetryPolicy, is_repeated: bool },
    /// See [`NbtOutput::Waiting`](crate::machines::nbt::NbtOutput::Waiting). `until` is a reading of the
    /// host's monotonic clock.
    Waiting { wait: ClientWait, until: SimTime },
    /// This server is the first to respond since a [`NbtProtocolEvent::ServerSilent`].
    ServerResponded(Ipv4Addr),
}

impl ProtocolEvent for NbtProtocolEvent {
    fn is_routine(&self) -> bool {
        matches!(
            self,
            Self::LookupStarted(..)
                | Self::LookupMissed(..)
                | Self::Resolved { .. }
                | Self::ServerSilent { .. }
                | Self::Waiting { .. }
                | Self::ServerResponded(_)
        )
    }
}

/// The event by which another name service reports that a [dry run](super::dry_run) of a lookup may now have
/// another result.
#[derive(Copy, Clone, Debug)]
pub enum AnswersChanged {
    /// The answers for this name may have changed.
    Name(NetbiosName),
    /// Any answer that the host gets as a client may have changed.
    Client,
    /// Any answer that the host gives as a server may have changed.
    Server,
}

impl ProtocolEvent for AnswersChanged {
    fn is_routine(&self) -> bool {
        true
    }
}

/// A name to look up, with its expected owner.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LookupTarget {
    pub name: NetbiosName,
    /// The host that should hold the name, if it is a host's name. That host's address is the
    /// correct answer.
    pub host: Option<HostId>,
    /// The cluster's Network Name resource that should hold the name, or `None` if the name does
    /// not belong to a cluster. A correct lookup returns the address of this resource.
    pub resource: Option<VirtualServerRef>,
}
