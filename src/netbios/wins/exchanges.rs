//! The holders of names that are being asked: a table of transactions with their deadlines.

use super::core::{ReleaseDemand, ReplicaChallenge};
use super::record::{Owner, VersionId};
use super::reply::NameRequest;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::SimTime;
use winstorm_wire::{NetbiosName, ScopeId};

/// On whose behalf.
#[derive(Clone, Debug)]
pub(super) enum Cause {
    Request(NameRequest),
    Replica(ReplicaChallenge),
    Demand(ReleaseDemand),
}

/// One holder being asked.
#[derive(Clone, Debug)]
pub(super) struct Exchange {
    pub(super) cause: Cause,
    pub(super) name: NetbiosName,
    pub(super) scope: ScopeId,
    /// The record as it was when the challenge began.
    pub(super) frozen: Option<(Owner, VersionId)>,
    /// Addresses still to be asked, the current one last.
    pub(super) addresses: Vec<Ipv4Addr>,
    pub(super) tries: u8,
    pub(super) deadline: SimTime,
}

/// Everything under way, by transaction id.
#[derive(Clone, Debug, Default)]
pub(super) struct Challenges {
    pub(super) by_id: BTreeMap<u16, Exchange>,
    pub(super) by_deadline: BTreeSet<(SimTime, u16)>,
    /// Requests waiting for an outcome: source, transaction id, opcode.
    waiting: BTreeSet<(SocketAddrV4, u16, u8)>,
    pub(super) demands: usize,
    last_id: u16,
}

fn waiting_key(request: &NameRequest) -> (SocketAddrV4, u16, u8) {
    (request.from, request.id, request.flags.opcode().code())
}

impl Challenges {
    /// Whether this very request is waiting for a challenge already.
    pub(super) fn is_waiting(&self, request: &NameRequest) -> bool {
        self.waiting.contains(&waiting_key(request))
    }

    /// Challenges under way, release demands not counted.
    pub(super) fn len(&self) -> usize {
        self.by_id.len() - self.demands
    }

    /// When the next wait ends.
    pub(super) fn next_deadline(&self) -> Option<SimTime> {
        self.by_deadline.first().map(|&(at, _)| at)
    }

    /// Forgets everything: the service stops.
    pub(super) fn clear(&mut self) {
        let last_id = self.last_id;
        *self = Challenges { last_id, ..Challenges::default() };
    }

    pub(super) fn insert(&mut self, exchange: Exchange) -> u16 {
        // Far fewer exchanges than ids exist (`challenges_max`, DEMANDS_MAX), so one is free.
        loop {
            self.last_id = self.last_id.wrapping_add(1);
            if !self.by_id.contains_key(&self.last_id) {
                break;
            }
        }
        match &exchange.cause {
            Cause::Request(request) => {
                self.waiting.insert(waiting_key(request));
            }
            Cause::Demand(_) => self.demands += 1,
            Cause::Replica(_) => {}
        }
        self.by_deadline.insert((exchange.deadline, self.last_id));
        self.by_id.insert(self.last_id, exchange);
        self.last_id
    }

    pub(super) fn remove(&mut self, id: u16) -> Option<Exchange> {
        let exchange = self.by_id.remove(&id)?;
        self.by_deadline.remove(&(exchange.deadline, id));
        match &exchange.cause {
            Cause::Request(request) => {
                self.waiting.remove(&waiting_key(request));
            }
            Cause::Demand(_) => self.demands -= 1,
            Cause::Replica(_) => {}
        }
        Some(exchange)
    }
}
