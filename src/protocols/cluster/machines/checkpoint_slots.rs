//! The table of a node's registry checkpoints, indexed by resource, by ticket and by due time.
//!
//! The state machine that uses the table is in [`crate::machines::checkpoint`].

use super::context::Proposer;
use super::io::SaveCause;
use super::wire::ResourceId;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_registry::KeyPath;

/// A checkpoint entry in the cluster database.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct ListedCheckpoint {
    /// The resource that the checkpoint belongs to.
    pub resource: ResourceId,
    /// The checkpoint's number in the resource's list.
    pub number: u32,
    /// The root of the checkpointed subtree.
    pub key: KeyPath,
    /// The path of the checkpoint file, relative to the root of the quorum resource.
    pub file: String,
}

/// The operation in progress on a checkpoint.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Activity {
    Idle,
    /// The file is being read for a restore.
    Reading,
    /// The file's contents, which have this digest, are being loaded into the registry.
    Restoring(u64),
    /// The subtree is being read from the registry.
    Saving,
    /// The subtree's bytes, which have this digest, are being written to the file.
    Writing(u64),
}

/// The run-time state of one checkpoint.
#[derive(Clone, Debug)]
pub(super) struct Slot {
    pub listed: ListedCheckpoint,
    pub activity: Activity,
    /// The ticket number of the operation in progress.
    ticket: u32,
    /// The cause of the current or most recent save.
    pub cause: SaveCause,
    /// Whether changes to the key are being saved.
    pub watched: bool,
    /// Whether the key has changed since the last save started.
    pub changed: bool,
    /// The time at which the next save is due.
    due: Option<SimTime>,
    /// Whether the registry key must be saved one last time after the current operation finishes.
    pub last_save: bool,
    /// Whether this node has begun a save of the key.
    pub has_saved: bool,
    /// Whether the deletion of the key has ended its saving.
    pub was_deleted: bool,
    /// The requester that added the checkpoint, until the first save has ended.
    pub asker: Option<Proposer>,
}

impl Slot {
    pub(super) fn ticket(&self) -> u32 {
        self.ticket
    }

    pub(super) fn due(&self) -> Option<SimTime> {
        self.due
    }
}

/// The checkpoints of one node. A checkpoint keeps its index until it is removed.
#[derive(Clone, Debug, Default)]
pub(super) struct Slots {
    slots: Vec<Option<Slot>>,
    /// The resource, checkpoint number and index of every slot.
    by_id: SortedSet<(ResourceId, u32, usize)>,
    /// The index of the slot that has each ticket number.
    by_ticket: SortedMap<u32, usize>,
    /// The due time and index of every slot with a save due.
    by_due: SortedSet<(SimTime, usize)>,
}

impl Slots {
    /// Returns the slot at index `at`, which must be occupied.
    pub(super) fn at(&mut self, at: usize) -> &mut Slot {
        self.get_mut(at).expect("an index refers to an occupied slot")
    }

    pub(super) fn get_mut(&mut self, at: usize) -> Option<&mut Slot> {
        self.slots.get_mut(at)?.as_mut()
    }

    /// Returns the indices of the slots whose checkpoints are not in `listed`, in ascending order.
    pub(super) fn absent_from(&self, listed: &[ListedCheckpoint]) -> Vec<usize> {
        let mut is_absent = Vec::from_iter(self.slots.iter().map(Option::is_some));
        for at in listed.iter().filter_map(|checkpoint| self.find(checkpoint)) {
            is_absent[at] = false;
        }
        (0..is_absent.len()).filter(|&at| is_absent[at]).collect()
    }

    /// Puts each checkpoint that has no slot in the first free one.
    pub(super) fn add_missing(&mut self, listed: Vec<ListedCheckpoint>) {
        let mut free = 0;
        for listed in listed {
            if self.find(&listed).is_none() {
                free += self.slots[free..].iter().take_while(|slot| slot.is_some()).count();
                self.insert(free, listed);
            }
        }
    }

    /// Puts a checkpoint in the free slot at index `at`, which may be the one after the last.
    fn insert(&mut self, at: usize, listed: ListedCheckpoint) {
        self.by_id.insert((listed.resource, listed.number, at));
        let slot = Slot {
            listed,
            activity: Activity::Idle,
            ticket: 0,
            cause: SaveCause::Added,
            watched: false,
            changed: false,
            due: None,
            last_save: false,
            has_saved: false,
            was_deleted: false,
            asker: None,
        };
        match self.slots.get_mut(at) {
            Some(free) => *free = Some(slot),
            None => self.slots.push(Some(slot)),
        }
    }

    pub(super) fn remove(&mut self, at: usize) -> Slot {
        self.set_due(at, None);
        let slot = self.slots[at].take().expect("an index refers to an occupied slot");
        self.by_id.remove(&(slot.listed.resource, slot.listed.number, at));
        self.by_ticket.remove(&slot.ticket);
        slot
    }

    /// Returns the indices of a resource's slots, in the order of their checkpoint numbers.
    fn indices_of(&self, resource: ResourceId) -> impl DoubleEndedIterator<Item = usize> {
        self.by_id.range((resource, 0, 0)..(resource, u32::MAX, usize::MAX)).map(|&(_, _, at)| at)
    }

    /// Returns the indices of a resource's slots, in ascending order.
    pub(super) fn of(&self, resource: ResourceId) -> Vec<usize> {
        in_order(&mut self.indices_of(resource))
    }

    /// Returns the index of a checkpoint's slot.
    pub(super) fn find(&self, listed: &ListedCheckpoint) -> Option<usize> {
        let ListedCheckpoint { resource, number, .. } = *listed;
        let candidates = self.by_id.range((resource, number, 0)..(resource, number, usize::MAX));
        let is_match =
            |&at: &usize| self.slots[at].as_ref().is_some_and(|slot| slot.listed == *listed);
        candidates.map(|&(_, _, at)| at).find(is_match)
    }

    pub(super) fn set_due(&mut self, at: usize, due: Option<SimTime>) {
        if let Some(old) = std::mem::replace(&mut self.at(at).due, due) {
            self.by_due.remove(&(old, at));
        }
        self.by_due.extend(due.map(|due| (due, at)));
    }

    /// Returns `true` if any key of a resource is being restored or saved.
    pub(super) fn is_busy(&self, resource: ResourceId) -> bool {
        let busy = |slot: &Slot| slot.activity != Activity::Idle || slot.last_save;
        // The last key is usually the last to finish.
        self.indices_of(resource).rev().any(|at| self.slots[at].as_ref().is_some_and(busy))
    }

    /// Returns the time at which the next save is due.
    #[inline]
    pub(super) fn next_due(&self) -> Option<SimTime> {
        let first = self.by_due.first().map(|&(due, _)| due);
        #[cfg(test)]
        assert_eq!(first, self.slots.iter().flatten().filter_map(|slot| slot.due).min());
        first
    }

    /// Returns the indices of the slots whose save is due at or before `now`, in ascending order.
    pub(super) fn due_by(&self, now: SimTime) -> Vec<usize> {
        in_order(&mut self.by_due.iter().map_while(|&(due, at)| (due <= now).then_some(at)))
    }

    pub(super) fn set_ticket(&mut self, at: usize, ticket: u32) {
        let old = std::mem::replace(&mut self.at(at).ticket, ticket);
        self.by_ticket.remove(&old);
        self.by_ticket.insert(ticket, at);
    }

    /// Returns the index of the slot whose operation in progress has this ticket number.
    pub(super) fn waiting_for(&self, ticket: u32) -> Option<usize> {
        let at = *self.by_ticket.get(&ticket)?;
        let slot = self.slots[at].as_ref().expect("removing a slot removes its ticket");
        assert_eq!(slot.ticket, ticket);
        (slot.activity != Activity::Idle).then_some(at)
    }
}

fn in_order(indices: &mut dyn Iterator<Item = usize>) -> Vec<usize> {
    let mut indices = Vec::from_iter(indices);
    indices.sort_unstable();
    indices
}
