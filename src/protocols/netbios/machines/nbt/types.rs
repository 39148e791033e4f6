//! The configuration, inputs and outputs of the NetBT client.

use super::address_selection::OwnSubnet;
use super::lmhosts::Lmhosts;
use super::profile::NbtProfile;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::{ByteRange, Limit, Outbox, SimTime};
use winstorm_wire::name_calls::{LookupOutcome, NameCall, NameReply};
use winstorm_wire::name_service::{NamePacket, NodeType};
use winstorm_wire::{NetbiosName, ScopeId};

/// Whether a name belongs to one host or to many.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NameUse {
    /// The name has a single owner.
    Unique,
    /// The name has any number of members.
    Group,
}

/// NetBT client settings, which many hosts of a scenario can share.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NbtConfig {
    /// The behaviour of the NetBT version.
    pub profile: NbtProfile,
    /// The configured node type. `None` selects H-node if there is a server and B-node otherwise
    /// (MS-NBTE 3.1.3).
    pub node_type: Option<NodeType>,
    /// The NetBIOS scope. Names in other scopes are invisible.
    pub scope: ScopeId,
    /// Whether the node type was set on the host and takes precedence over DHCP option 46.
    pub keeps_node_type: bool,
    /// Whether the scope was set on the host and takes precedence over DHCP option 47.
    pub keeps_scope: bool,
    /// Whether the host uses no name server rather than those of DHCP option 44.
    pub declines_leased_servers: bool,
    /// The host's LMHOSTS file, if any.
    pub lmhosts: Option<Arc<Lmhosts>>,
    /// The servers of each of Samba's tags. Servers that are not listed share one more tag.
    pub tags: Vec<Vec<Ipv4Addr>>,
}

impl NbtConfig {
    /// Creates a configuration with no scope and no LMHOSTS file.
    pub fn new(profile: NbtProfile, node_type: Option<NodeType>) -> NbtConfig {
        NbtConfig {
            profile,
            node_type,
            scope: ScopeId::none(),
            keeps_node_type: node_type.is_some(),
            keeps_scope: false,
            declines_leased_servers: false,
            lmhosts: None,
            tags: Vec::new(),
        }
    }
}

/// An input to the NetBT client.
#[derive(Clone, Debug)]
pub enum NbtInput<'a> {
    /// The host boots, and the client claims its startup names.
    Boot,
    /// The host shuts down gracefully. The client releases its names and then outputs `Stopped`.
    /// Some Windows versions release only some of their names.
    ShutDown,
    /// A datagram arrived on UDP port 137.
    Datagram {
        /// The sender.
        from: SocketAddrV4,
        /// Whether the datagram was broadcast.
        broadcast: bool,
        /// The payload.
        bytes: &'a [u8],
    },
    /// A unicast datagram that the host has already decoded, because its name server reads it too.
    Decoded {
        /// The sender.
        from: SocketAddrV4,
        /// The decoded packet.
        packet: &'a NamePacket<'a>,
    },
    /// A broadcast to port 137 that the host overheard, whichever name it concerns. Only a WINS
    /// proxy agent acts on this input.
    Sniffed {
        /// The sender.
        from: SocketAddrV4,
        /// The subnet on which the broadcast was received.
        subnet: OwnSubnet,
        /// The payload.
        bytes: &'a [u8],
    },
    /// A program looks a name up.
    Resolve {
        /// An identifier that is returned with the answer.
        request: u32,
        name: NetbiosName,
    },
    /// A service claims a name. Claiming a name again only increments its use count.
    AddName {
        name: NetbiosName,
        /// Whether the name is unique or a group.
        kind: NameUse,
    },
    /// A service stops using a name. The name is released when its last user stops.
    RemoveName { name: NetbiosName },
    /// A request from another service on the host, which is answered with [`NbtOutput::Reply`].
    Call(NameCall),
    /// A user logs on, and the client claims the user's `<03>` name.
    LogOn {
        /// The user; the suffix does not matter.
        user: NetbiosName,
    },
    /// All users log off: their names are released.
    LogOff,
    /// The interface has a new address (DHCP, roaming).
    AddressChanged {
        /// The new address.
        address: Ipv4Addr,
        /// The new name servers, in order.
        servers: &'a [Ipv4Addr],
    },
    /// The configured name servers change.
    SetServers {
        /// The new name servers, in order.
        servers: &'a [Ipv4Addr],
    },
    /// The client's configuration changes.
    Configure {
        /// The new configuration.
        config: Arc<NbtConfig>,
    },
    /// Clears the name cache.
    Purge,
    /// `nbtstat -R`: clears the name cache and reloads the `#PRE` lines.
    Reload,
    /// `nbtstat -RR`: releases every name and registers it again with the configured primary.
    ReleaseRefresh,
}

/// The authority with which a name is registered.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Registrar {
    /// The WINS server with this address.
    Wins(Ipv4Addr),
    /// The name is registered by broadcast: no host on the subnet objected to the claim.
    Broadcast,
}

/// The state of a local name, as `nbtstat -n` shows it (Q120752).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NameState {
    /// The name has been claimed but not yet granted.
    Registering,
    /// The name is held.
    Registered {
        /// The authority that granted the name.
        by: Registrar,
    },
    /// The name was refused or taken away, and is neither used nor defended.
    Conflict,
    /// The name was released and removed from the table.
    Released,
}

/// The source that answered a lookup, or that was consulted last.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum AnswerSource {
    /// The table of local names.
    Local,
    /// The cache of remote names.
    Cache,
    /// The WINS server with this address.
    Wins(Ipv4Addr),
    /// A broadcast on the subnet.
    Broadcast,
    /// The LMHOSTS file.
    Lmhosts,
    /// No source could be consulted: no server was usable and the node does not broadcast, or the
    /// client was not running.
    NotAsked,
}

impl AnswerSource {
    /// Returns the protocol-independent `LookupOutcome` for a lookup that got the result
    /// `resolution` from this source.
    pub fn outcome(self, resolution: Resolution) -> LookupOutcome {
        match self {
            _ if resolution == Resolution::NotFound => LookupOutcome::DnsNotAsked,
            AnswerSource::NotAsked => LookupOutcome::DnsNotAsked,
            AnswerSource::Local => LookupOutcome::Own,
            AnswerSource::Cache => LookupOutcome::Cache,
            AnswerSource::Wins(_) => LookupOutcome::Wins,
            AnswerSource::Broadcast => LookupOutcome::Broadcast,
            AnswerSource::Lmhosts => LookupOutcome::Lmhosts,
        }
    }
}

/// The result of a lookup.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Resolution {
    /// The name exists.
    Found {
        /// The first address of the answer, or 255.255.255.255 for a group whose members are not
        /// listed.
        first: Ipv4Addr,
        /// All addresses, four bytes each in network order, in the order of the answer.
        addresses: ByteRange,
        /// Whether the name is a group name.
        group: bool,
    },
    /// The name was not found.
    NotFound,
}

impl Resolution {
    /// Returns the addresses found. `out` must be the outbox that delivered this resolution.
    pub fn addresses(self, out: &Outbox<NbtOutput>) -> impl Iterator<Item = Ipv4Addr> {
        let bytes = match self {
            Resolution::Found { addresses, .. } => out.bytes(addresses),
            Resolution::NotFound => &[],
        };
        bytes.as_chunks::<4>().0.iter().map(|&octets| octets.into())
    }
}

/// An output of the NetBT client: a packet to send or an event to report.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NbtOutput {
    /// Send a datagram from UDP port 137.
    Send {
        /// The destination.
        to: SocketAddrV4,
        /// The payload.
        bytes: ByteRange,
    },
    /// Send a datagram from a specific adapter, even if another adapter has a shorter route. A
    /// multihomed host needs this for name releases, because the server releases the request's
    /// source address.
    SendFrom {
        /// The address of the adapter.
        from: Ipv4Addr,
        /// The destination.
        to: SocketAddrV4,
        /// The payload.
        bytes: ByteRange,
    },
    /// Send a datagram from UDP port 137 to port 137 of the subnet's broadcast address.
    Broadcast {
        /// The address of the adapter that sends it.
        from: Ipv4Addr,
        /// The payload.
        bytes: ByteRange,
    },
    /// A lookup completed.
    Resolved {
        /// The identifier given with the request.
        request: u32,
        /// The outcome.
        resolution: Resolution,
        /// The source that answered, or that was consulted last.
        source: AnswerSource,
        /// When the lookup started.
        started: SimTime,
    },
    /// A local name changed its state.
    NameState {
        name: NetbiosName,
        /// Whether the name is unique or a group.
        kind: NameUse,
        /// The new state.
        state: NameState,
        /// The name's adapter, or `None` if the name is on all adapters.
        adapter: Option<u8>,
    },
    /// The reply to an [`NbtInput::Call`].
    Reply(Box<NameReply>),
    /// The client switched to another server.
    ServerSwitched {
        /// The previous server.
        from: Ipv4Addr,
        /// The new server.
        to: Ipv4Addr,
    },
    /// The server in use has answered none of the tries of a query, registration or refresh. Only
    /// a client with several servers reports this.
    ServerSilent {
        server: Ipv4Addr,
        /// The kind of the request, which determines the time since its first try.
        request: super::RetryPolicy,
        /// Whether no server has responded since the previous such report.
        is_repeated: bool,
    },
    /// The client begins a wait. It reports this only while no server has responded since an
    /// [`NbtOutput::ServerSilent`].
    Waiting {
        /// The kind of the wait.
        wait: ClientWait,
        /// The time at which the wait expires.
        until: SimTime,
    },
    /// This server is the first to respond since an [`NbtOutput::ServerSilent`].
    ServerResponded(Ipv4Addr),
    /// An entry for the host's event log (Q120752).
    Event {
        /// The event ID: 4319 if a claim detected a duplicate name, or 4320 if another host
        /// demanded the release of the name.
        id: u16,
        /// The affected name.
        name: NetbiosName,
        /// The address of the host that caused the event.
        from: Ipv4Addr,
    },
    /// A fixed limit took effect.
    LimitReached(&'static Limit),
    /// The shutdown is complete: nothing more will be sent.
    Stopped,
}

/// The event for which a client waits while its servers are silent.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ClientWait {
    /// The response to one try of a request.
    Response {
        /// The server that was asked.
        server: Ipv4Addr,
        /// The kind of the request.
        request: super::RetryPolicy,
    },
    /// An objection to a claim by broadcast.
    Objection,
    /// The end of [`wins_down`](NbtProfile::wins_down), before which no server is asked.
    Suspension,
    /// The next attempt at a registration or refresh that has failed.
    Retry(super::RetryTimer),
}

/// The buffer that receives the client's outputs.
pub(super) type NbtOut = Outbox<NbtOutput>;

impl From<NameReply> for NbtOutput {
    fn from(reply: NameReply) -> NbtOutput {
        NbtOutput::Reply(Box::new(reply))
    }
}

/// A local name and its state.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct OwnedName {
    pub name: NetbiosName,
    /// Whether the name is unique or a group.
    pub kind: NameUse,
    pub state: NameState,
}
