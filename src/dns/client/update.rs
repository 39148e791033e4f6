//! DNS dynamic update: a host registers its addresses at startup, when they change, and once a day
//! (KB246804). A cluster node does the same for the network names that are online on it.

use super::io::ResolverOutbox;
use super::shared_state::{ResolverState, send_to};
use crate::{DnsBody, DnsMessage, DnsName, DnsStatus};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime};

/// The time to live of the registered record, in seconds (DefaultRegistrationTTL).
const TTL: u32 = 1200;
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
    pub name: DnsName,
    pub addresses: Vec<Ipv4Addr>,
    pub update: DynamicUpdate,
}

impl DynamicUpdate {
    pub(super) fn at(due: SimTime) -> DynamicUpdate {
        DynamicUpdate { due: Some(due), ..DynamicUpdate::default() }
    }

    /// Sends the update if it is due. `alias` is the name to register and its addresses, or `None`
    /// for those of the host itself.
    pub(super) fn advance(
        &mut self,
        alias: Option<(&DnsName, &[Ipv4Addr])>,
        state: &mut ResolverState,
        now: SimTime,
        out: &mut ResolverOutbox,
    ) {
        if self.due.take_if(|due| *due <= now).is_none() || !state.config.profile.register {
            return;
        }
        // A host without a valid name or without a domain has nothing to register.
        let name = alias.map(|(name, _)| name).or(state.name.as_ref());
        let Some(name) = name.and_then(|name| name.with_suffix(state.domain()?)) else { return };
        match state.config.profile.retries.next(self.sent, state.servers().len()) {
            Some((indexes, wait)) => {
                let id = if self.sent == 0 { state.new_id() } else { self.id };
                let addresses = alias.map_or(&state.addresses[..], |(_, addresses)| addresses);
                let body = DnsBody::Update(addresses.to_vec(), TTL);
                send_to(&state.servers()[indexes], &DnsMessage { id, name, body }, out);
                *self = DynamicUpdate { due: Some(now + wait), id, sent: self.sent + 1 };
            }
            None if self.sent > 0 => *self = DynamicUpdate::at(now + RETRY),
            // The host has no DNS server. A new lease restarts the update.
            None => {}
        }
    }

    pub(crate) fn on_answer(&mut self, id: u16, status: DnsStatus, now: SimTime) {
        if self.sent > 0 && id == self.id && status != DnsStatus::Failed {
            *self = DynamicUpdate::at(now + REFRESH);
        }
    }
}
