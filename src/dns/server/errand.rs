//! What a server has asked of others, and who waits for it.

use crate::{DnsBody, DnsMessage, DnsName, PORT};
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{SimDuration, SimTime};
use winstorm_wire::name_service::compose;
use winstorm_wire::{NetbiosName, ScopeId, name_service};

/// A request that is not answered yet.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct DnsAsker {
    pub from: SocketAddrV4,
    pub id: u16,
    pub name: DnsName,
    /// Where its name has led so far.
    pub aliases: Vec<DnsName>,
}

/// What is asked.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum ErrandKind {
    /// A query or an update goes on to a forwarder.
    Forward(DnsBody),
    /// WINS is asked; its yes and its no live for so many seconds.
    Wins { name: NetbiosName, ttl: u32, negative_ttl: u32 },
}

#[derive(Debug)]
pub(super) struct DnsErrand {
    pub name: DnsName,
    pub kind: ErrandKind,
    /// The first is being asked, the others are left.
    pub servers: VecDeque<Ipv4Addr>,
    pub timeout: SimDuration,
    pub due: SimTime,
    pub waiting: Vec<DnsAsker>,
}

impl DnsErrand {
    /// Where its request goes now, and its bytes; `None` if nobody is left.
    pub fn request(&self, id: u16) -> Option<(SocketAddrV4, Vec<u8>)> {
        let (port, bytes) = match &self.kind {
            ErrandKind::Forward(body) => {
                (PORT, DnsMessage { id, name: self.name.clone(), body: body.clone() }.encode(false))
            }
            ErrandKind::Wins { name, .. } => {
                let mut bytes = Vec::new();
                compose::query(id, name, &ScopeId::none(), false, &mut bytes);
                (name_service::PORT, bytes)
            }
        };
        Some((SocketAddrV4::new(*self.servers.front()?, port), bytes))
    }
}
