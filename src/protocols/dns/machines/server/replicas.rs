//! Updates queued for the other servers of a zone.
//!
//! Active Directory replication is not simulated. Each update is forwarded unchanged, one at a
//! time, and is retransmitted until it is acknowledged.

use crate::machines::message::{DnsBody, DnsMessage};
use crate::machines::name::DnsName;
use winstorm_base::{SimDuration, SimTime, SortedMap};

/// How long to wait before resending an unacknowledged update to another server of the zone. The
/// value matches the delay of Active Directory's change notifications within a site.
const RETRY: SimDuration = SimDuration::from_secs(15);

/// The dynamic updates that another server of the same zone has not yet acknowledged.
#[derive(Clone, Default, Debug)]
pub(super) struct ReplicaBacklog {
    waiting: SortedMap<DnsName, DnsBody>,
    sent: Option<(DnsMessage, SimTime)>,
}

impl ReplicaBacklog {
    pub(super) fn add(&mut self, name: &DnsName, update: &DnsBody) {
        self.waiting.insert(name.clone(), update.clone());
    }

    pub(crate) fn acknowledge(&mut self, id: u16) {
        self.sent.take_if(|(message, _)| message.id == id);
    }

    /// Returns the update to send or retransmit now, if one is due.
    pub(super) fn next(&mut self, last_id: &mut u16, now: SimTime) -> Option<&DnsMessage> {
        if self.sent.is_none() {
            let (name, body) = self.waiting.pop_first()?;
            *last_id = last_id.wrapping_add(1);
            self.sent = Some((DnsMessage { id: *last_id, name, body }, now));
        }
        let (message, due) = self.sent.as_mut().filter(|(_, due)| *due <= now)?;
        *due = now + RETRY;
        Some(message)
    }

    pub(super) fn due(&self) -> Option<SimTime> {
        self.sent.as_ref().map(|(_, due)| *due)
    }
}
