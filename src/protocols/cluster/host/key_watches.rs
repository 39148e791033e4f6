//! The registry watches of a node's cluster service, indexed by ticket, by watch and by key.

use crate::machines::io::Ticket;
use winstorm_base::SortedMap;
use winstorm_registry::{KeyPath, Registry, WatchId};

/// The registry watches of the cluster service.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyWatches {
    by_ticket: SortedMap<Ticket, KeyWatch>,
    tickets: SortedMap<WatchId, Ticket>,
    /// The key of each watch, sorted.
    keys: Vec<KeyPath>,
}

#[derive(Clone, Debug)]
struct KeyWatch {
    watch: WatchId,
    key: KeyPath,
    /// Whether the key existed when the watch was set.
    existed: bool,
}

impl KeyWatches {
    /// Returns the key of each watch, sorted.
    pub(crate) fn keys(&self) -> &[KeyPath] {
        &self.keys
    }

    pub(super) fn ticket_of(&self, watch: WatchId) -> Option<Ticket> {
        self.tickets.get(&watch).copied()
    }

    /// Returns the key of the watch `ticket`, if the key has been deleted since the watch was set.
    pub(super) fn deleted_key(&self, ticket: Ticket, registry: &Registry) -> Option<&KeyPath> {
        let KeyWatch { key, existed, .. } = self.by_ticket.get(&ticket)?;
        (*existed && !registry.exists(key)).then_some(key)
    }

    /// Records a watch. No other watch may have been requested with `ticket`.
    pub(crate) fn insert(&mut self, ticket: Ticket, watch: WatchId, key: KeyPath, existed: bool) {
        self.keys.insert(self.keys.partition_point(|other| *other < key), key.clone());
        self.tickets.insert(watch, ticket);
        self.by_ticket.insert(ticket, KeyWatch { watch, key, existed });
    }

    /// Cancels the watch that was requested with `ticket`, and returns its key.
    pub(crate) fn remove(&mut self, ticket: Ticket, registry: &mut Registry) -> Option<KeyPath> {
        let KeyWatch { watch, key, .. } = self.by_ticket.remove(&ticket)?;
        self.tickets.remove(&watch);
        self.keys.remove(self.keys.binary_search(&key).expect("the key of a watch is listed"));
        // A reloaded registry no longer knows the watch.
        let _ = registry.unwatch(watch);
        Some(key)
    }

    /// Cancels all watches.
    pub(crate) fn clear(&mut self, registry: &mut Registry) {
        while let Some((&ticket, _)) = self.by_ticket.last_key_value() {
            self.remove(ticket, registry);
        }
    }
}
