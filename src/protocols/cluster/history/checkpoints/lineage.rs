//! The lineage of a checkpointed key: which changes the copy on each node descends from.
//!
//! The changes to one part of a key form a tree, in which the parent of a change is the change that
//! it overwrote. The tree branches when two nodes continue from the same version. A write extends
//! the branch of its node, and a restore moves the node to the branch of the restored content.
//!
//! Saved changes are kept too, because a restore can go back to any earlier version. A branch can
//! thus be very long, and saves and restores walk only along its end.

use super::listed::CheckpointId;
use super::parts::{KeyPart, PartContent, PartPath, content_at, differences};
use crate::machines::wire::{NodeId, NodeSet};
use winstorm_base::{SimTime, SortedMap, SortedSet, sorted_by_key};
use winstorm_registry::{KeyPath, RegKey};

/// The position of a change among all changes to its key, in order of time.
type ChangeNumber = u64;

/// The author and time of a change to a key.
#[derive(Clone, Debug)]
pub(crate) struct Write {
    pub node: NodeId,
    pub at: SimTime,
    /// The checkpoints of the key whose resources were on `node`. The next owner of such a resource
    /// should continue from this write.
    pub owned: Vec<CheckpointId>,
}

/// A change to one part of a key.
#[derive(Clone, Debug)]
struct Change {
    write: Write,
    after: PartContent,
    parent: Option<ChangeNumber>,
    /// The nodes whose copies descend from this change.
    holders: NodeSet,
    is_saved: bool,
    /// Whether the change has been counted as lost, or found to make no difference.
    is_closed: bool,
}

/// The tree of changes to one part of a key.
#[derive(Clone, Debug, Default)]
struct PartLineage {
    changes: SortedMap<ChangeNumber, Change>,
    /// The latest change that each node's copy descends from.
    heads: SortedMap<NodeId, ChangeNumber>,
}

/// The changes to one key on all nodes.
#[derive(Clone, Debug, Default)]
pub(super) struct KeyLineage {
    parts: SortedMap<PartPath, PartLineage>,
    next_number: ChangeNumber,
}

/// The copy of a key that a resource continues with.
pub(super) struct Successor<'a> {
    pub node: NodeId,
    pub checkpoint: CheckpointId,
    pub content: Option<&'a RegKey>,
    pub reason: Succession,
    /// The other nodes that still watch the key. Any of them may yet save its copy.
    pub rivals: NodeSet,
}

/// The event that shows with which copy of a key a resource continues.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Succession {
    /// The checkpoint has replaced the node's own copy.
    Restored,
    /// The resource starts with the copy that the node has.
    Started,
    /// The resource is running with the node's copy.
    Continued,
}

/// Consecutive changes that one node made to one part of a key, and that are lost.
pub(crate) struct LostChanges {
    pub place: PartPath,
    pub node: NodeId,
    pub count: u64,
    pub first: SimTime,
    pub last: SimTime,
    /// The content after the last of the changes.
    pub content: PartContent,
}

impl KeyLineage {
    /// Records the differences between two versions of a node's copy as changes made by `write`.
    pub(crate) fn record(&mut self, old: Option<&RegKey>, new: Option<&RegKey>, write: &Write) {
        let mut found = Vec::new();
        differences(old, new, &KeyPath::root(), &mut found);
        let recreated = self.drop_superseded(write.node, &found);
        let mut found = found.into_iter().peekable();
        while let Some((place, after)) = found.next() {
            // A new subkey that has contents is represented by them.
            let is_filled = found.peek().is_some_and(|(next, _)| next.key.is_within(&place.key));
            if after != PartContent::Key || !is_filled && !recreated.contains(&place.key) {
                self.parts.entry(place).or_default().add(self.next_number, after, write);
                self.next_number += 1;
            }
        }
    }

    /// Drops the changes that the differences `found` on `node` supersede. Deleting a key supersedes
    /// the changes within it, and recreating the key cancels the deletion. Returns the recreated
    /// keys.
    fn drop_superseded(
        &mut self,
        node: NodeId,
        found: &[(PartPath, PartContent)],
    ) -> SortedSet<KeyPath> {
        let mut recreated = SortedSet::new();
        if !found.iter().any(|(place, _)| place.part == KeyPart::Key) {
            return recreated;
        }
        let keys_that_are = |wanted: PartContent| {
            let keys =
                found.iter().filter(|(place, is)| place.part == KeyPart::Key && *is == wanted);
            sorted_by_key(keys.map(|(place, _)| place.key.clone()), KeyPath::clone)
        };
        let [deleted, created] = [PartContent::Nothing, PartContent::Key].map(keys_that_are);
        self.parts.retain(|place, part| {
            let is_created =
                place.part == KeyPart::Key && created.binary_search(&place.key).is_ok();
            let is_deleted = place.key.enclosing(&deleted).next().is_some();
            if (is_created || is_deleted) && part.heads.remove(&node).is_some() {
                part.changes.retain(|_, change| !change.holders.contains(node));
                if is_created {
                    recreated.insert(place.key.clone());
                }
            }
            !part.changes.is_empty()
        });
        recreated
    }

    /// Marks as saved the changes that the copy on `node` had at the time `read`. Returns the parts
    /// that the save has changed, with their contents, in the order of the changes.
    pub(crate) fn save(&mut self, node: NodeId, read: SimTime) -> Vec<(&PartPath, &PartContent)> {
        let mut saved = Vec::new();
        for (place, part) in &mut self.parts {
            let latest = part.save(node, read);
            if let Some(number) = latest {
                saved.push((number, place, &part.changes[&number].after));
            }
        }
        saved.sort_by_key(|&(number, ..)| number);
        saved.into_iter().map(|(_, place, content)| (place, content)).collect()
    }

    /// Returns `true` if an owner of `checkpoint` has made a change that is neither saved nor lost.
    pub(super) fn has_pending_change(&self, checkpoint: CheckpointId) -> bool {
        let mut changes = self.parts.values().flat_map(|part| part.changes.values());
        changes.any(|change| change.is_pending() && change.write.owned.contains(&checkpoint))
    }

    /// Returns the changes that are lost because a resource continues with the copy of `successor`,
    /// ordered by node and part. No change is returned twice.
    pub(super) fn continue_with(&mut self, successor: &Successor<'_>) -> Vec<LostChanges> {
        let mut lost = Vec::new();
        for (place, part) in &mut self.parts {
            let has_other_branch = part.heads.keys().any(|&node| node != successor.node);
            if !has_other_branch && successor.reason == Succession::Continued {
                continue;
            }
            let content = content_at(successor.content, place);
            // A wipe or a power cut can set a node's copy back just as a restore does.
            let own = part.heads.get(&successor.node).and_then(|head| part.changes.get(head));
            let is_replaced = match successor.reason {
                Succession::Restored => true,
                Succession::Started => own.is_some_and(|change| change.after != content),
                Succession::Continued => false,
            };
            let mut branches = part.heads.clone();
            if is_replaced {
                part.restore(successor.node, &content);
            } else {
                branches.remove(&successor.node);
            }
            for (holder, head) in branches {
                let changes = part.close_branch(holder, head, &content, successor);
                for run in changes.chunk_by(|a, b| a.write.node == b.write.node) {
                    let (first, last) = (&run[0], &run[run.len() - 1]);
                    lost.push(LostChanges {
                        place: place.clone(),
                        node: first.write.node,
                        count: run.len() as u64,
                        first: first.write.at,
                        last: last.write.at,
                        content: last.after.clone(),
                    });
                }
            }
        }
        lost.sort_by_key(|changes| changes.node);
        lost
    }
}

impl Change {
    fn is_pending(&self) -> bool {
        !self.is_saved && !self.is_closed
    }
}

impl PartLineage {
    /// Extends the branch of the writing node by a change to `after`.
    fn add(&mut self, number: ChangeNumber, after: PartContent, write: &Write) {
        let parent = self.heads.get(&write.node).copied();
        let change = Change {
            write: write.clone(),
            after,
            parent,
            holders: NodeSet::only(write.node),
            is_saved: false,
            is_closed: false,
        };
        self.changes.insert(number, change);
        self.heads.insert(write.node, number);
    }

    /// Marks as saved the changes on the branch of `node` up to the time `read`. Returns the latest
    /// of them, or `None` if it was saved before.
    fn save(&mut self, node: NodeId, read: SimTime) -> Option<ChangeNumber> {
        let head = *self.heads.get(&node)?;
        let mut latest = None;
        let mut next = Some(head);
        while let Some(number) = next
            && let Some(change) = self.changes.get_mut(&number)
            && !change.is_saved
        {
            if change.write.at <= read {
                change.is_saved = true;
                latest.get_or_insert(number);
            }
            next = change.parent;
        }
        latest
    }

    /// Moves `node` to the branch that ends with the restored `content`.
    ///
    /// The content identifies the version, because the file need not hold the latest save: a second
    /// writer can bring back an older one, and a node can fail before it learns that its save
    /// succeeded.
    fn restore(&mut self, node: NodeId, content: &PartContent) {
        let mut matching = self.changes.iter().rev().filter(|(_, change)| change.after == *content);
        let latest = matching.next();
        let saved = latest.into_iter().chain(matching).find(|(_, change)| change.is_saved);
        let restored = saved.or(latest).map(|(&number, _)| number);

        let mut left = self.heads.remove(&node);
        self.heads.extend(restored.map(|head| (node, head)));
        // A parent has a lower number than its children, so the two walks meet where the branches fork.
        let mut entered = restored;
        while left != entered {
            if left > entered {
                let change = left.and_then(|number| self.changes.get_mut(&number));
                left = change.and_then(|change| {
                    change.holders.remove(node);
                    change.parent
                });
            } else {
                let change = entered.and_then(|number| self.changes.get_mut(&number));
                entered = change.and_then(|change| {
                    change.holders.insert(node);
                    change.parent
                });
            }
        }

        let mut next = restored;
        while let Some(change) = next.and_then(|number| self.changes.get_mut(&number))
            && !change.is_saved
        {
            change.is_saved = true;
            next = change.parent;
        }
    }

    /// Closes the changes on the branch of `holder`, which ends at `head`, that no copy in use
    /// descends from. Returns those that are lost, oldest first. `content` is what the successor
    /// has in this part.
    fn close_branch(
        &mut self,
        holder: NodeId,
        head: ChangeNumber,
        content: &PartContent,
        successor: &Successor<'_>,
    ) -> Vec<Change> {
        let is_in_use = |node| node == successor.node || successor.rivals.contains(node);
        let mut lost = Vec::new();
        let mut has_same_content = false;
        let mut next = Some(head);
        while let Some(change) = next.and_then(|number| self.changes.get_mut(&number))
            && !change.is_closed
            && !change.holders.iter().any(is_in_use)
        {
            next = change.parent;
            // An edit on a node without the resource lasts until the key is restored there.
            if holder != successor.node && !change.write.owned.contains(&successor.checkpoint) {
                continue;
            }
            change.is_closed = true;
            // If the successor has what a change wrote, the changes before it make no difference.
            has_same_content |= change.after == *content;
            if !has_same_content {
                lost.push(change.clone());
            }
        }
        lost.reverse();
        lost
    }
}
