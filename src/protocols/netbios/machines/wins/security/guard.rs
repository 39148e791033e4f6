//! The state that a hardened server keeps in order to enforce its [`Policy`].

use super::policy::Policy;
use crate::machines::wins::record::{Owner, VersionId};
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;

/// The policy of a hardened server, with its bookkeeping.
#[derive(Clone, Debug, Default)]
pub(crate) struct Guard {
    pub policy: Policy,
    /// Whether the database may hold records that the policy forbids.
    pub purge_due: bool,
    pub creators: Creators,
    /// For each owner, the lowest version that must be pulled again because a replica was refused
    /// at [`Policy::max_records`]. Never zero.
    pub missed: SortedMap<Owner, VersionId>,
}

/// Counts the records that each sender has created.
///
/// A record counts against its creator until it is deleted, whatever its address, state or later
/// holder. Every sender in the table has at least one record, so [`Policy::max_records`] also
/// bounds the table, and no sender is ever evicted.
#[derive(Clone, Debug, Default)]
pub(crate) struct Creators {
    /// The creator of the record in each slot of the name table.
    by_slot: Vec<Option<Ipv4Addr>>,
    counts: SortedMap<Ipv4Addr, u32>,
}

impl Creators {
    /// Returns the number of existing records that `sender` has created.
    pub(crate) fn count(&self, sender: Ipv4Addr) -> u32 {
        self.counts.get(&sender).copied().unwrap_or(0)
    }

    /// Counts the new record in `slot` against `sender`.
    pub(crate) fn add(&mut self, slot: u32, sender: Ipv4Addr) {
        let slot = slot as usize;
        if self.by_slot.len() <= slot {
            self.by_slot.resize(slot + 1, None);
        }
        self.by_slot[slot] = Some(sender);
        *self.counts.entry(sender).or_default() += 1;
    }

    /// Stops counting the record in `slot`.
    pub(crate) fn remove(&mut self, slot: u32) {
        let Some(sender) = self.by_slot.get_mut(slot as usize).and_then(Option::take) else {
            return;
        };
        match self.counts.get_mut(&sender) {
            Some(count @ 2..) => *count -= 1,
            _ => _ = self.counts.remove(&sender),
        }
    }
}
