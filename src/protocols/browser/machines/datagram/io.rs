//! Inputs and outputs of the datagram service.

use crate::machines::wire::datagram::{DatagramError, DatagramFlags, USER_DATA_MAX};
use crate::machines::wire::mailslot::{MailslotError, MailslotWrite};
use std::net::{Ipv4Addr, SocketAddrV4};
use thiserror::Error;
use winstorm_base::{ByteRange, SimDuration};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_service::NodeType;

/// How long to wait for the remaining fragments of a datagram: FRAGMENT_TO in RFC 1002 section 6.
pub const FRAGMENT_TIMEOUT: SimDuration = SimDuration::from_secs(2);

/// The datagram behaviour that differs between systems.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct DatagramProfile {
    /// The header flags that describe the sender.
    pub flags: DatagramFlags,
    /// MaxDgramBuffering: the maximum number of bytes queued for name resolution. Further datagrams
    /// are dropped.
    pub buffering_max: u32,
    /// Whether the host sends a datagram for domain controllers by broadcast alone when a broadcast
    /// query resolved their name.
    ///
    /// If a proxy answered that query for controllers on other subnets, those controllers never
    /// receive the datagram (Q233517).
    pub trusts_broadcast_answers: bool,
    /// Whether a datagram to a group is sent only to the first member that answered (Q136458).
    pub sends_to_one_member: bool,
}

/// How the destination address of a datagram is determined.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DatagramRoute {
    /// Resolves the name through NetBT. The name `*` is broadcast without a lookup.
    Resolve,
    /// Broadcasts on the local subnet without a lookup. Browsers use this route for names such as
    /// `<1D>` and `<1E>`.
    Subnet,
    /// Sends to this address without a lookup. Used for replies.
    Direct(SocketAddrV4),
}

/// The result of a NetBT lookup for a destination name.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct NameHolders<'a> {
    /// The addresses in response order. Empty if the name was not found; 255.255.255.255 for a
    /// normal group.
    pub addresses: &'a [Ipv4Addr],
    /// Whether the name is a group name.
    pub is_group: bool,
    /// Whether the name was resolved by broadcast rather than by WINS or a local table.
    pub by_broadcast: bool,
}

/// An input to the datagram service.
#[derive(Copy, Clone)]
pub enum DatagramInput<'a> {
    /// A program writes to a mailslot on the hosts that hold a name.
    Send {
        /// The source name.
        from: NetbiosName,
        /// The destination name, or [`NetbiosName::ANY`] for all hosts on the subnet.
        to: NetbiosName,
        /// How the destination address is determined.
        route: DatagramRoute,
        /// The mailslot name and the message.
        write: MailslotWrite<'a>,
    },
    /// The response to [`DatagramOutput::Resolve`]. Ignored if no datagram is waiting for the name.
    Resolved {
        /// The name that was looked up.
        name: NetbiosName,
        /// The result of the lookup.
        holders: NameHolders<'a>,
    },
    /// A packet arrived on UDP port 138.
    Packet {
        /// The UDP payload.
        bytes: &'a [u8],
        /// A callback that returns `true` if this host has the given NetBIOS name and so accepts
        /// datagrams addressed to it.
        holds: &'a dyn Fn(NetbiosName) -> bool,
    },
}

/// An action or event that the datagram service passes to its host.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DatagramOutput {
    /// Send a packet from UDP port 138.
    Send {
        /// The destination address.
        to: SocketAddrV4,
        /// The UDP payload.
        bytes: ByteRange,
    },
    /// Send a packet from UDP port 138 to port 138 of the subnet's broadcast address.
    Broadcast {
        /// The UDP payload.
        bytes: ByteRange,
    },
    /// Look up a name through NetBT, and reply with [`DatagramInput::Resolved`] whether or not it
    /// is found.
    Resolve {
        /// The name to look up.
        name: NetbiosName,
    },
    /// A message for a mailslot of this host.
    Delivered(MailslotMessage),
    /// A datagram could not be sent.
    NotSent {
        /// The destination name.
        to: NetbiosName,
        /// The cause of the failure.
        why: DatagramNotSent,
    },
    /// A received packet was discarded.
    Discarded(DatagramDiscarded),
}

/// A received mailslot message.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct MailslotMessage {
    /// The sender's name.
    pub from: NetbiosName,
    /// The address for replies, taken from the datagram header rather than the IP header (Q172227).
    /// Port 0 is replaced by 138.
    pub reply_to: SocketAddrV4,
    /// The destination name.
    pub to: NetbiosName,
    /// The mailslot's name.
    pub mailslot: ByteRange,
    /// The message body.
    pub data: ByteRange,
}

/// The reason that a datagram was not sent.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum DatagramNotSent {
    /// The name lookup failed.
    #[error("the name was not found")]
    NameNotFound,
    /// The queue would exceed [`DatagramProfile::buffering_max`].
    #[error("too many datagrams are waiting for name resolution")]
    BuffersFull,
    /// The mailslot write, whose size in bytes is given, does not fit in a datagram.
    #[error("the message has {0} bytes, but a datagram holds at most {USER_DATA_MAX}")]
    TooLong(usize),
}

/// The reason that a received packet was discarded.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum DatagramDiscarded {
    /// The packet is not a valid datagram.
    #[error(transparent)]
    Datagram(#[from] DatagramError),
    /// The datagram is addressed to this host but is not a valid mailslot write.
    #[error(transparent)]
    Mailslot(#[from] MailslotError),
    /// Reassembly timed out, or the partial datagram was evicted by newer ones.
    #[error("fragments of a datagram are missing")]
    Incomplete,
    /// A fragment states a datagram length that is too large or that contradicts earlier fragments.
    #[error("a fragment states an invalid datagram length of {0} bytes")]
    BadFragment(u16),
}

impl DatagramProfile {
    /// Creates a profile with the given header flags and no known defects.
    pub const fn new(flags: DatagramFlags) -> DatagramProfile {
        DatagramProfile {
            flags,
            buffering_max: 128 * 1024,
            trusts_broadcast_answers: false,
            sends_to_one_member: false,
        }
    }
}

impl Default for DatagramProfile {
    fn default() -> DatagramProfile {
        DatagramProfile::new(DatagramFlags::for_node_type(NodeType::B))
    }
}
