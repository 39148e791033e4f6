//! What the NetBT of a simulated host tells those who watch.

use super::promised::LookupTarget;
use crate::nbt::NameState;
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_sim::{LogEntry, News};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::LookupWay;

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
        /// A range of [`winstorm_sim::Happenings::addresses`]; empty when nobody knows the name.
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
