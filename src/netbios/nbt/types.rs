//! What goes into the client and what comes out of it.

use super::choice::OwnSubnet;
use super::lmhosts::Lmhosts;
use super::profile::NbtProfile;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::{ByteRange, Outbox, SimTime};
use winstorm_wire::name_calls::{LookupWay, NameCall, NameReply};
use winstorm_wire::name_service::{NamePacket, NodeType};
use winstorm_wire::{NetbiosName, ScopeId};

/// Whether a name belongs to one host or to many.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NameUse {
    /// One holder.
    Unique,
    /// Any number of members.
    Group,
}

/// What many hosts of one scenario share.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NbtConfig {
    /// The version.
    pub profile: NbtProfile,
    /// B, P, M or H; `None` is the default: H with at least one server, else B (MS-NBTE 3.1.3).
    pub node_type: Option<NodeType>,
    /// The NetBIOS scope; names in other scopes do not exist.
    pub scope: ScopeId,
    /// Whether the node type was set at the host, and goes before that of a lease (option 46).
    pub keeps_node_type: bool,
    /// The same for the scope (option 47).
    pub keeps_scope: bool,
    /// Its LMHOSTS file.
    pub lmhosts: Option<Arc<Lmhosts>>,
}

impl NbtConfig {
    /// A version with nothing else set up but, perhaps, its node type.
    pub fn new(profile: NbtProfile, node_type: Option<NodeType>) -> NbtConfig {
        NbtConfig {
            profile,
            node_type,
            scope: ScopeId::none(),
            keeps_node_type: node_type.is_some(),
            keeps_scope: false,
            lmhosts: None,
        }
    }
}

/// What can happen to the client.
#[derive(Clone, Debug)]
pub enum NbtInput<'a> {
    /// The host starts: claim the start-up names.
    Boot,
    /// The host shuts down in order: release what the version releases, then say `Stopped`.
    ShutDown,
    /// Something arrived on UDP port 137.
    Datagram {
        /// Who sent it.
        from: SocketAddrV4,
        /// Whether it came by broadcast.
        broadcast: bool,
        /// The payload.
        bytes: &'a [u8],
    },
    /// The same, not by broadcast, which the host has decoded because its name server reads it too.
    Decoded {
        /// Who sent it.
        from: SocketAddrV4,
        /// What it says.
        packet: &'a NamePacket<'a>,
    },
    /// A broadcast to port 137 about whichever name, for the proxy agent.
    Overheard {
        /// Who sent it.
        from: SocketAddrV4,
        /// Where.
        subnet: OwnSubnet,
        /// The payload.
        bytes: &'a [u8],
    },
    /// A program looks a name up.
    Resolve {
        /// Comes back in the answer.
        request: u32,
        /// The name.
        name: NetbiosName,
    },
    /// A service claims a name. Claiming one again only counts.
    AddName {
        /// The name.
        name: NetbiosName,
        /// Unique or group.
        kind: NameUse,
    },
    /// A service gives a name up; the last of its users releases it.
    RemoveName {
        /// The name.
        name: NetbiosName,
    },
    /// The service that lives on names, the browser, asks something; [`NbtOutput::Reply`] answers.
    Call(NameCall),
    /// A user logs on: claims the user's name with suffix 03.
    LogOn {
        /// The user; the suffix does not matter.
        user: NetbiosName,
    },
    /// All users log off: their names are released.
    LogOff,
    /// The interface has a new address (DHCP, roaming).
    AddressChanged {
        /// The address.
        address: Ipv4Addr,
        /// The name servers from now on, in order.
        servers: &'a [Ipv4Addr],
    },
    /// The configured name servers change.
    SetServers {
        /// The name servers from now on, in order.
        servers: &'a [Ipv4Addr],
    },
    /// Names are resolved and registered in another way from now on.
    Configure {
        /// What is set up now.
        config: Arc<NbtConfig>,
    },
    /// Forget cached answers.
    Purge,
    /// `nbtstat -R`: the same, and load the lines with `#PRE` anew.
    Reload,
    /// `nbtstat -RR`: release every name and register it again with the configured primary.
    ReleaseRefresh,
}

/// With whom a name is registered.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Registrar {
    /// This server.
    Wins(Ipv4Addr),
    /// Nobody objected to the broadcast.
    Broadcast,
}

/// The state of a local name, as `nbtstat -n` shows it (Q120752).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NameState {
    /// Claimed, not yet granted.
    Registering,
    /// Held.
    Registered {
        /// Who granted it.
        by: Registrar,
    },
    /// Refused or taken away: neither used nor defended.
    Conflict,
    /// Given up, and gone from the table.
    Released,
}

/// Who answered a look-up, or who was asked last.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Answered {
    /// The table of local names.
    Local,
    /// The cache of remote names.
    Cache,
    /// This server.
    Wins(Ipv4Addr),
    /// The subnet.
    Broadcast,
    /// The LMHOSTS file.
    Lmhosts,
    /// Nobody could be asked: no server was usable and the node does not broadcast, or the client was
    /// not running or full.
    Nobody,
}

impl Answered {
    /// The same among all ways to find a name.
    pub fn way(self, resolution: Resolution) -> LookupWay {
        match self {
            _ if resolution == Resolution::NotFound => LookupWay::DnsNotAsked,
            Answered::Nobody => LookupWay::DnsNotAsked,
            Answered::Local => LookupWay::Own,
            Answered::Cache => LookupWay::Cache,
            Answered::Wins(_) => LookupWay::Wins,
            Answered::Broadcast => LookupWay::Broadcast,
            Answered::Lmhosts => LookupWay::Lmhosts,
        }
    }
}

/// What a look-up came to.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Resolution {
    /// The name exists.
    Found {
        /// The first address of the answer; 255.255.255.255 for a group known only as such.
        first: Ipv4Addr,
        /// How many addresses `addresses` names.
        count: u8,
        /// All addresses, four bytes each in network order, in the order of the answer.
        addresses: ByteRange,
        /// Whether it is a group.
        group: bool,
    },
    /// Nobody knows it.
    NotFound,
}

impl Resolution {
    /// The addresses found, which stand in the outbox that it came in.
    pub fn addresses(self, out: &Outbox<NbtOutput>) -> impl Iterator<Item = Ipv4Addr> {
        let bytes = match self {
            Resolution::Found { addresses, .. } => out.bytes(addresses),
            Resolution::NotFound => &[],
        };
        bytes.as_chunks::<4>().0.iter().map(|&octets| octets.into())
    }
}

/// What the client asks of the world, or tells it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NbtOutput {
    /// Send a datagram from UDP port 137.
    Send {
        /// To whom.
        to: SocketAddrV4,
        /// The payload.
        bytes: ByteRange,
    },
    /// The same from one adapter of several, whichever way is the shortest: a server releases the address
    /// that a release comes from.
    SendFrom {
        /// The address of the adapter.
        from: Ipv4Addr,
        /// To whom.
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
    /// A look-up ended.
    Resolved {
        /// As it was asked.
        request: u32,
        /// The name.
        name: NetbiosName,
        /// The outcome.
        resolution: Resolution,
        /// Who answered, or was asked last.
        source: Answered,
        /// When the look-up began.
        started: SimTime,
    },
    /// A local name changed its state.
    NameState {
        /// The name.
        name: NetbiosName,
        /// Unique or group.
        kind: NameUse,
        /// The state from now on.
        state: NameState,
        /// The adapter that has it, unless all do.
        adapter: Option<u8>,
    },
    /// What came of an [`NbtInput::Call`].
    Reply(Box<NameReply>),
    /// Another server is in use.
    ServerSwitched {
        /// The server until now.
        from: Ipv4Addr,
        /// The server from now on.
        to: Ipv4Addr,
    },
    /// An entry in the host's event log (Q120752): 4319, a duplicate name was seen while claiming it;
    /// 4320, somebody demanded that the name be given up.
    Event {
        /// 4319 or 4320.
        id: u16,
        /// The name.
        name: NetbiosName,
        /// Who caused it.
        from: Ipv4Addr,
    },
    /// The shutdown is complete: nothing more will be sent.
    Stopped,
}

impl From<NameReply> for NbtOutput {
    fn from(reply: NameReply) -> NbtOutput {
        NbtOutput::Reply(Box::new(reply))
    }
}

/// A local name and its state.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct OwnedName {
    /// The name.
    pub name: NetbiosName,
    /// Unique or group.
    pub kind: NameUse,
    /// Its state.
    pub state: NameState,
}
