//! Change notification with the semantics of RegNotifyChangeKeyValue (Windows SDK).
//!
//! A watch signals once that something changed, without identifying the change. Changes made before
//! the next watch is set are never reported, so a caller that reads a key and then watches it again
//! can miss a change. As the SDK documents, changes made by restoring a key are not reported at
//! all.

use super::error::RegistryError;
use super::ids::WatchId;
use super::path::{KeyPath, is_within_folded};
use std::ops::BitOr;
use std::ops::Bound;
use winstorm_base::SortedMap;

/// The kinds of change that signal a watch.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct WatchFilter(u8);

impl WatchFilter {
    /// A subkey is created or deleted (REG_NOTIFY_CHANGE_NAME).
    pub const NAME: WatchFilter = WatchFilter(1);
    /// An attribute of a key, such as its security descriptor, changes
    /// (REG_NOTIFY_CHANGE_ATTRIBUTES).
    pub(crate) const ATTRIBUTES: WatchFilter = WatchFilter(2);
    /// A value is set or deleted (REG_NOTIFY_CHANGE_LAST_SET).
    pub const VALUE: WatchFilter = WatchFilter(4);
    /// A descriptor changes (REG_NOTIFY_CHANGE_SECURITY).
    pub const SECURITY: WatchFilter = WatchFilter(8);
    /// All kinds of change.
    pub const ALL: WatchFilter = WatchFilter(15);

    /// Returns `true` if the filter includes any of `changes`.
    pub fn matches(self, changes: WatchFilter) -> bool {
        self.0 & changes.0 != 0
    }
}

impl BitOr for WatchFilter {
    type Output = WatchFilter;
    fn bitor(self, other: WatchFilter) -> WatchFilter {
        WatchFilter(self.0 | other.0)
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct KeyWatch {
    path: KeyPath,
    subtree: bool,
    filter: WatchFilter,
    armed: bool,
    /// Whether the watch is in the queue of pending signals.
    signalled: bool,
}

/// A registry's watches and their pending signals. The signal queue is bounded, because it holds
/// each watch at most once.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Watches {
    all: SortedMap<WatchId, KeyWatch>,
    /// The armed watches, keyed by case-folded path. A list that a signal has emptied is kept,
    /// because its key is usually watched again at once.
    armed: SortedMap<Box<str>, Vec<WatchId>>,
    signals: Vec<WatchId>,
    last: u64,
}

impl Watches {
    pub(super) fn add(&mut self, path: &KeyPath, subtree: bool, filter: WatchFilter) -> WatchId {
        self.last += 1;
        let id = WatchId(self.last);
        let watch = KeyWatch { path: path.clone(), subtree, filter, armed: true, signalled: false };
        self.all.insert(id, watch);
        arm(&mut self.armed, path, id);
        id
    }

    pub(super) fn remove(&mut self, id: WatchId) -> Result<(), RegistryError> {
        let watch = self.all.remove(&id).ok_or(RegistryError::NoSuchWatch(id))?;
        if let Some(at) = self.armed.get_mut(watch.path.folded()) {
            at.retain(|other| *other != id);
            if at.is_empty() {
                self.armed.remove(watch.path.folded());
            }
        }
        if watch.signalled {
            self.signals.retain(|other| *other != id);
        }
        Ok(())
    }

    pub(super) fn is_armed(&self, id: WatchId) -> bool {
        self.all.get(&id).is_some_and(|watch| watch.armed)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    #[inline]
    pub(super) fn has_signals(&self) -> bool {
        !self.signals.is_empty()
    }

    pub(super) fn take_signals(&mut self) -> Vec<WatchId> {
        let signals = std::mem::take(&mut self.signals);
        for id in &signals {
            self.all.get_mut(id).expect("removing a watch drops its signal").signalled = false;
        }
        signals
    }

    /// Signals the watches that cover the key at `path` and whose filter includes any of `changes`.
    #[inline]
    pub(super) fn changed(&mut self, path: &KeyPath, changes: WatchFilter) {
        // A key sorts after its ancestors.
        if self.armed.first_key_value().is_some_and(|(first, _)| **first <= *path.folded()) {
            self.signal_matching(path, changes);
        }
    }

    fn signal_matching(&mut self, path: &KeyPath, changes: WatchFilter) {
        for above in path.folded_prefixes() {
            let Some(ids) = self.armed.get_mut(above) else { continue };
            let here = above.len() == path.folded().len();
            ids.retain(|id| {
                let watch = self.all.get_mut(id).expect("removing a watch also disarms it");
                let hit = watch.filter.matches(changes) && (here || watch.subtree);
                if hit {
                    fire(watch, *id, &mut self.signals);
                }
                !hit
            });
        }
    }

    /// Signals all watches in the deleted subtree at `path`, regardless of their filters.
    pub(super) fn deleted(&mut self, path: &KeyPath) {
        let top = path.folded();
        let following = self.armed.range::<str>((Bound::Included(top), Bound::Unbounded));
        let inside = following.take_while(|(key, _)| is_within_folded(key, top));
        let keys = Vec::from_iter(inside.map(|(key, _)| key.clone()));
        for id in keys.iter().filter_map(|key| self.armed.remove(key)).flatten() {
            let watch = self.all.get_mut(&id).expect("removing a watch also disarms it");
            fire(watch, id, &mut self.signals);
        }
    }
}

fn arm(armed: &mut SortedMap<Box<str>, Vec<WatchId>>, path: &KeyPath, id: WatchId) {
    match armed.get_mut(path.folded()) {
        Some(ids) => ids.push(id),
        None => _ = armed.insert(path.folded().into(), vec![id]),
    }
}

fn fire(watch: &mut KeyWatch, id: WatchId, signals: &mut Vec<WatchId>) {
    watch.armed = false;
    if !watch.signalled {
        watch.signalled = true;
        signals.push(id);
    }
}
