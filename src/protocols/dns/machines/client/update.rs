//! DNS dynamic update: a host registers its addresses at startup, when they change, and once a day
//! (KB246804). A cluster node does the same for the network names that are online on it.

use super::io::{ResolverOutbox, ResolverOutput};
use super::shared_state::{ResolverState, send_to};
use crate::machines::message::{DnsBody, DnsMessage, DnsStatus};
use crate::machines::name::DnsName;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime};
use winstorm_wire::NetbiosName;

/// The time to live of the registered record, in seconds (DefaultRegistrationTTL).
pub(super) const TTL: u32 = 1200;
const REFRESH: SimDuration = SimDuration::from_days(1);
/// The delay before the next attempt when no server has answered.
const RETRY: SimDuration = SimDuration::from_mins(5);

#[derive(Clone, Default, Debug)]
pub(super) struct DynamicUpdate {
    pub due: Option<SimTime>,
    id: u16,
    sent: usize,
}

/// A cluster's network name that is online on this host.
#[derive(Clone, Debug)]
pub(super) struct VirtualName {
    pub record: HostRecord,
    pub update: DynamicUpdate,
}

/// The data that a network name registers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct HostRecord {
    pub name: DnsName,
    pub addresses: Vec<Ipv4Addr>,
    /// The time to live, in seconds.
    pub ttl: u32,
    /// The name in the cluster's request, or `None` if the record follows the name's NetBIOS state.
    pub requested_as: Option<NetbiosName>,
}

impl HostRecord {
    fn report_failure(&self, out: &mut ResolverOutbox) {
        if let Some(name) = self.requested_as {
            out.push(ResolverOutput::HostRecordFailed(name));
        }
    }
}

impl VirtualName {
    pub(super) fn on_answer(
        &mut self,
        id: u16,
        status: DnsStatus,
        now: SimTime,
        out: &mut ResolverOutbox,
    ) {
        if self.update.on_answer(id, status, now) && status != DnsStatus::Done {
            self.record.report_failure(out);
        }
    }
}

impl DynamicUpdate {
    pub(super) fn at(due: SimTime) -> DynamicUpdate {
        DynamicUpdate { due: Some(due), ..DynamicUpdate::default() }
    }

    /// Sends the update if it is due. `alias` is the name to register and its addresses, or `None`
    /// for those of the host itself.
    pub(super) fn advance(
        &mut self,
        alias: Option<&HostRecord>,
        state: &mut ResolverState,
        now: SimTime,
        out: &mut ResolverOutbox,
    ) {
        if self.due.take_if(|due| *due <= now).is_none() || !state.config.profile.register {
            return;
        }
        // A host without a valid name or without a domain has nothing to register.
        let name = alias.map(|record| &record.name).or(state.name.as_ref());
        let Some(name) = name.and_then(|name| name.with_suffix(state.domain()?)) else { return };
        match state.config.profile.retries.next(self.sent, state.servers().len()) {
            Some((indexes, wait)) => {
                let id = if self.sent == 0 { state.new_id() } else { self.id };
                let addresses = alias.map_or(&state.addresses[..], |record| &record.addresses);
                let body =
                    DnsBody::Update(addresses.to_vec(), alias.map_or(TTL, |record| record.ttl));
                send_to(&state.servers()[indexes], &DnsMessage { id, name, body }, out);
                *self = DynamicUpdate { due: Some(now + wait), id, sent: self.sent + 1 };
            }
            None if self.sent > 0 => {
                *self = DynamicUpdate::at(now + RETRY);
                if let Some(record) = alias {
                    record.report_failure(out);
                }
            }
            // The host has no DNS server. A new lease restarts the update.
            None => {}
        }
    }

    /// Returns `true` if the answer ends this update.
    pub(crate) fn on_answer(&mut self, id: u16, status: DnsStatus, now: SimTime) -> bool {
        let is_final = self.sent > 0 && id == self.id && status != DnsStatus::Failed;
        if is_final {
            *self = DynamicUpdate::at(now + REFRESH);
        }
        is_final
    }
}
