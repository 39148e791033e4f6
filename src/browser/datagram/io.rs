//! What goes into the datagram service and what comes out of it.

use crate::wire::datagram::{DatagramError, DatagramFlags, USER_DATA_MAX};
use crate::wire::mailslot::{MailslotError, MailslotWrite};
use std::net::{Ipv4Addr, SocketAddrV4};
use thiserror::Error;
use winstorm_base::{ByteRange, SimDuration};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_service::NodeType;

/// How long a fragment waits for the others: FRAGMENT_TO of RFC 1002 6.
pub const FRAGMENT_TIMEOUT: SimDuration = SimDuration::from_secs(2);

/// In what systems differ.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct DatagramProfile {
    /// What the header says of the sender.
    pub flags: DatagramFlags,
    /// MaxDgramBuffering: bytes that may wait for names to resolve. What would be more is dropped.
    pub buffering_max: u32,
    /// Domain controllers that were found by broadcast get the broadcast alone, though a proxy may have
    /// answered for far ones (Q233517).
    pub trusts_broadcast_answers: bool,
    /// A datagram to a group goes to the first member that answered, and to no other (Q136458).
    pub sends_to_one_member: bool,
}

/// How a datagram finds its name.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DatagramRoute {
    /// NetBT is asked, and its answer decides. The name `*` needs no asking.
    Resolve,
    /// By broadcast, without asking: so browsers reach 1D, 1E and their other groups.
    Subnet,
    /// To this address, without asking: an answer.
    Direct(SocketAddrV4),
}

/// What NetBT found for a name.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct NameHolders<'a> {
    /// In the order of the answer; none if the name was not found; 255.255.255.255 for a normal group.
    pub addresses: &'a [Ipv4Addr],
    /// Whether it is a group.
    pub is_group: bool,
    /// Whether the subnet answered, and not WINS or a table.
    pub by_broadcast: bool,
}

/// What can happen to the service.
#[derive(Copy, Clone)]
pub enum DatagramInput<'a> {
    /// A program writes to a mailslot of those who hold a name.
    Send {
        /// The name it sends as.
        from: NetbiosName,
        /// The name it sends to; [`NetbiosName::ANY`] for everybody on the subnet.
        to: NetbiosName,
        /// How it gets there.
        route: DatagramRoute,
        /// Mailslot and message.
        write: MailslotWrite<'a>,
    },
    /// The answer to [`DatagramOutput::Resolve`]. One for which nothing waits is harmless.
    Resolved {
        /// The name.
        name: NetbiosName,
        /// Who holds it.
        holders: NameHolders<'a>,
    },
    /// Something arrived on UDP port 138.
    Packet {
        /// The payload.
        bytes: &'a [u8],
        /// Whether datagrams to a name are taken here. The table of names is NetBT's and is not kept twice.
        holds: &'a dyn Fn(NetbiosName) -> bool,
    },
}

/// What the service asks of the world, or tells it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DatagramOutput {
    /// Send a packet from UDP port 138.
    Send {
        /// To whom.
        to: SocketAddrV4,
        /// The payload.
        bytes: ByteRange,
    },
    /// Send a packet from UDP port 138 to port 138 of the subnet's broadcast address.
    Broadcast {
        /// The payload.
        bytes: ByteRange,
    },
    /// Ask NetBT who holds a name, and answer with [`DatagramInput::Resolved`] whatever comes of it.
    Resolve {
        /// The name.
        name: NetbiosName,
    },
    /// A message for a mailslot of this host.
    Delivered(MailslotMessage),
    /// A datagram goes nowhere.
    NotSent {
        /// The name it was for.
        to: NetbiosName,
        /// Why.
        why: DatagramNotSent,
    },
    /// What arrived is of no use.
    Discarded(DatagramDiscarded),
}

/// A message that has arrived.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct MailslotMessage {
    /// The sender's name.
    pub from: NetbiosName,
    /// Where answers go: what the datagram says, not what IP says (Q172227); port 138 where it says 0.
    pub reply_to: SocketAddrV4,
    /// The name it was sent to.
    pub to: NetbiosName,
    /// The mailslot's name.
    pub mailslot: ByteRange,
    /// The message.
    pub data: ByteRange,
}

/// Why a datagram goes nowhere.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum DatagramNotSent {
    /// The look-up failed.
    #[error("the name was not found")]
    NameNotFound,
    /// See [`DatagramProfile::buffering_max`].
    #[error("too many datagrams wait for names to resolve")]
    BuffersFull,
    /// Mailslot write and message are more than a datagram holds.
    #[error("it has {0} bytes, and a datagram holds {USER_DATA_MAX}")]
    TooLong(usize),
}

/// Why something that arrived is of no use.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum DatagramDiscarded {
    /// It is no datagram.
    #[error(transparent)]
    Datagram(#[from] DatagramError),
    /// It is for a name of this host, and no mailslot write.
    #[error(transparent)]
    Mailslot(#[from] MailslotError),
    /// The time for a datagram's fragments is over, or newer ones needed its place.
    #[error("fragments of a datagram are missing")]
    Incomplete,
    /// A fragment of a datagram longer than any, or of another length than the fragments before it said.
    #[error("a fragment says its datagram has {0} bytes, which cannot be")]
    BadFragment(u16),
}

impl DatagramProfile {
    /// A system without known faults that says this of itself.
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
        DatagramProfile::new(DatagramFlags::of(NodeType::B))
    }
}
