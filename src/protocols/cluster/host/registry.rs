//! The cluster service's use of its node's registry: saving, restoring and watching keys, and
//! maintaining the cluster hive for local readers.

use super::events::KeyEvent;
use super::service::{CLUSTER_KEY, ClusterHost};
use crate::machines::io::{ClusterInput, RegistryAction, RegistryReply, Ticket};
use winstorm_base::Limit;
use winstorm_registry::{
    Caller, Checks, KeyPath, RegistryError, RestoreOptions, STORAGE_LOST_MAX, WatchFilter,
};
use winstorm_sim::{HostContext, HostEventKind};

/// The guessed point at which the documented leak of Q189061 ruins a hive.
const STORAGE_LOST_LIMIT: Limit = Limit {
    max: STORAGE_LOST_MAX as usize,
    unit: "bytes that restores of checkpoints leak in a hive (Q189061)",
    effect: "the hive is corrupt, and further restores fail",
    source: None,
};

/// The process and account under which the cluster service accesses the registry.
pub(crate) const CALLER: Caller<'static> =
    Caller { process: "clussvc.exe", account: "Cluster Service" };

impl ClusterHost {
    pub(crate) fn registry(
        &mut self,
        ticket: Ticket,
        action: RegistryAction,
        cx: &mut HostContext<'_>,
    ) {
        let registry = cx.registry_mut().expect("a cluster node has a system");
        match action {
            RegistryAction::Save(key) => {
                let saved = registry.save(&key, CALLER);
                let digest = registry.digest(&key);
                let event = if saved.is_ok() { KeyEvent::Saved } else { KeyEvent::NotSaved };
                self.answers.push_back(answer(ticket, RegistryReply::Saved(saved)));
                cx.emit_event(event.on(&key, digest));
            }
            RegistryAction::Restore { key, bytes, checked } => {
                let how = RestoreOptions {
                    caller: CALLER,
                    checks: if checked { Checks::All } else { Checks::None },
                    storage_lost_max: self.spec.config.profile.storage_lost_max(),
                };
                let before = registry.digest(&key);
                let restored = registry.restore(&key, &bytes, &how).map(|_| ());
                let digest = registry.digest(&key);
                let event = match restored {
                    Ok(()) => KeyEvent::Restored,
                    Err(_) if digest == before => KeyEvent::NotRestored,
                    Err(_) => KeyEvent::Spoilt,
                };
                if matches!(restored, Err(RegistryError::HiveCorrupt(_))) {
                    cx.emit(HostEventKind::LimitReached(&STORAGE_LOST_LIMIT));
                }
                self.answers.push_back(answer(ticket, RegistryReply::Restored(restored)));
                cx.registry_changed();
                cx.emit_event(event.on(&key, digest));
            }
            RegistryAction::Watch(key) => {
                self.watches.remove(ticket, registry);
                // If the key does not exist yet, watch its nearest existing ancestor, because its
                // creation is a change too.
                let mut there = key.clone();
                while !registry.exists(&there)
                    && let Some(above) = there.parent()
                {
                    there = above;
                }
                let digest = registry.digest(&key);
                if let Ok(watch) = registry.watch(&there, true, WatchFilter::ALL) {
                    cx.emit_event(KeyEvent::Watched.on(&key, digest));
                    let exists = there == key;
                    self.watches.insert(ticket, watch, key, exists);
                }
            }
            RegistryAction::Unwatch => {
                if let Some(key) = self.watches.remove(ticket, registry) {
                    let digest = registry.digest(&key);
                    cx.emit_event(KeyEvent::Unwatched.on(&key, digest));
                }
            }
            RegistryAction::ClusterHive(changes) => {
                for change in changes.iter() {
                    // A change that the database accepted should not fail here. If it does, only
                    // this view becomes stale.
                    let _ = self.hive_writer.apply(registry, change);
                }
                cx.registry_changed();
                self.take_signals(cx);
            }
            RegistryAction::LoadClusterHive(hive) => {
                let id = registry.hive(CLUSTER_KEY);
                if let Some(id) = id.or_else(|| registry.mount(CLUSTER_KEY).ok()) {
                    // Like a change, a load that fails only leaves this view stale.
                    let _ = registry.load_file(id, &hive);
                }
                registry.take_dirtied();
                cx.registry_changed();
            }
        }
    }

    /// Notifies the cluster service of each of its registry watches that has fired.
    pub(crate) fn take_signals(&mut self, cx: &mut HostContext<'_>) {
        let Some(registry) = cx.registry_mut().filter(|registry| registry.has_signals()) else {
            return;
        };
        for signal in registry.take_signals() {
            let Some(ticket) = self.watches.ticket_of(signal) else { continue };
            let mut reply = RegistryReply::Changed;
            if self.spec.config.is_failover_cluster()
                && let Some(registry) = cx.registry()
                && let Some(key) = self.watches.deleted_key(ticket, registry)
            {
                let digest = registry.digest(key);
                cx.emit_event(KeyEvent::Deleted.on(key, digest));
                reply = RegistryReply::Deleted;
            }
            self.answers.push_back(answer(ticket, reply));
        }
    }

    /// Emits a change event for each watched key that contains `key`, or for all watched keys if
    /// `key` is `None`.
    pub(super) fn emit_key_changes(&self, key: Option<&KeyPath>, cx: &mut HostContext<'_>) {
        let emit = |key: &KeyPath| {
            let digest = cx.registry().map_or(0, |registry| registry.digest(key));
            cx.emit_event(KeyEvent::Changed.on(key, digest));
        };
        let watched = self.watches.keys();
        match key {
            Some(key) => key.enclosing(watched).for_each(emit),
            None => watched.chunk_by(KeyPath::eq).map(|equal| &equal[0]).for_each(emit),
        }
    }
}

fn answer(ticket: Ticket, reply: RegistryReply) -> ClusterInput<'static> {
    ClusterInput::Registry { ticket, reply }
}
