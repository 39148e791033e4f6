//! What the NetBT of a simulated host tells those who watch.

use super::promised::LookupTarget;
use crate::base::SimTime;
use crate::nbt::NameState;
use crate::sim::{LogEntry, News};
use crate::wire::NetbiosName;
use crate::wire::name_calls::LookupWay;
use std::net::Ipv4Addr;

/// What it can log (Q120752).
pub const EVENTS: [LogEntry; 2] = [
    LogEntry::new(4319, "a name is in conflict: another host on the network has it"),
    LogEntry::new(4320, "a name is in conflict: another host demanded that it be given up"),
];

/// What happened to a host's names.
#[derive(Copy, Clone, PartialEq, Debug)]
pub enum NbtNews {
    /// A look-up begins, with this number.
    Asks(u32, LookupTarget),
    /// It has ended.
    Resolved {
        /// Its number.
        request: u32,
        /// When it began.
        started: SimTime,
        /// A range of [`crate::sim::Happenings::addresses`]; empty when nobody knows the name.
        addresses: (u32, u32),
        /// Who knew it.
        way: LookupWay,
    },
    /// A local name has this state from now on.
    Name(NetbiosName, NameState),
    /// The client has a name server after none, or none any more.
    HasServer(bool),
    /// The client uses another name server.
    ServerSwitched {
        /// The server until now.
        from: Ipv4Addr,
        /// The server from now on.
        to: Ipv4Addr,
    },
}

impl News for NbtNews {}
