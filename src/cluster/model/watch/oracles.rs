//! What must hold of registry checkpoints, from outside: [`rule`] says what.
//!
//! Two things are followed: keys of registries, by what the world tells of their content, and files of the
//! quorum, by what the cluster services tell of their bytes. A write that was begun may be on the disk or
//! not until its end is told; an end that nobody lived to tell leaves it open for ever.

use super::look::{BrokenRule, ClusterLook, Scene};
use crate::checkpoint::RETRY;
use crate::model::measures::rule;
use crate::model::news::KeyEvent;
use crate::{ClusterProfile, NodeId, ResourceId, ResourceState, Sighting};
use std::collections::{BTreeMap, BTreeSet};
use winstorm_base::{SimDuration, SimTime};

/// Saved contents kept for a key.
const SAVES_MAX: usize = 4096;
/// Writes of one node to one file whose end was never told that are kept.
const OPEN_MAX: usize = 64;
/// A save begins this much after it is due at most: what a busy node needs to get round to it.
const LATE: SimDuration = SimDuration::from_millis(100);

/// A checkpoint file.
#[derive(Clone, Debug, Default)]
struct File {
    /// Bytes that are known to have been on the disk last.
    completed: Option<u64>,
    /// Bytes whose writing was begun, by node.
    open: BTreeMap<NodeId, Vec<u64>>,
    /// Its key is not watched any more.
    closed: bool,
    /// What a node wrote after that: whoever takes the resource next has to find it, or what the same node
    /// had begun to write when it died.
    given_up: Option<(NodeId, u64)>,
}

/// What has to be put right before the code of a resource starts.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Before {
    /// The checkpoint has a file: its key is restored, or event 1024 says that it could not be.
    Restored,
    /// It has none: its key keeps this content, unless somebody changes it.
    Kept { key: u64, digest: u64 },
}

/// The checkpoints of one cluster.
#[derive(Debug, Default)]
pub(super) struct Oracles {
    /// Contents of keys that were saved.
    saved: BTreeMap<u64, BTreeSet<u64>>,
    files: BTreeMap<(ResourceId, u32), File>,
    starting: BTreeMap<(NodeId, ResourceId), BTreeMap<u32, Before>>,
    /// The content of a key on a node as it was told last.
    content: BTreeMap<(NodeId, u64), u64>,
    /// Until when a changed key has to be read for its save.
    unsaved: BTreeMap<(NodeId, u64), SimTime>,
    /// Keys that changed and were given up before they were saved: saved before their resource is offline.
    owed: BTreeSet<(NodeId, u64)>,
    /// Resources that have failed: what is owed for them is owed to nobody.
    failed: BTreeSet<(NodeId, ResourceId)>,
    /// A write of a node has failed: its saves wait until then.
    retries: BTreeMap<NodeId, SimTime>,
    /// Files being written.
    writing: BTreeSet<(NodeId, ResourceId, u32)>,
}

impl Oracles {
    /// A node's service has ended.
    pub fn down(&mut self, node: NodeId) {
        self.starting.retain(|(of, _), _| *of != node);
        self.content.retain(|(of, _), _| *of != node);
        self.unsaved.retain(|(of, _), _| *of != node);
        self.owed.retain(|(of, _)| *of != node);
        self.failed.retain(|(of, _)| *of != node);
        self.writing.retain(|(of, ..)| *of != node);
        self.retries.remove(&node);
    }

    /// Something was written into a node's event log.
    pub fn logged(&mut self, at: SimTime, node: NodeId, id: u16, profile: &ClusterProfile) {
        // A file of the quorum could not be written: event 1080.
        if id == 1080 {
            self.writing.retain(|(of, ..)| *of != node);
            let until = at + RETRY + profile.checkpoint_save_delay + LATE;
            self.put_off(node, until);
            self.retries.insert(node, until);
        }
    }

    fn put_off(&mut self, node: NodeId, until: SimTime) {
        for (_, due) in self.unsaved.iter_mut().filter(|((of, _), _)| *of == node) {
            *due = until.max(*due);
        }
    }

    /// Time has passed: changes whose save should have begun.
    pub fn overdue(&mut self, scene: &mut Scene) {
        let Scene { at, look, .. } = *scene;
        let is_late = |&(node, _): &(NodeId, u64), due: &mut SimTime| {
            *due < at && !self.writing.iter().any(|(of, ..)| *of == node) && look.is_up(node, at)
        };
        for ((node, key), at) in self.unsaved.extract_if(.., is_late) {
            let (node, key) = (look.node(node), look.key(node, key));
            let detail = format!("{node} has not saved {key}, which has changed");
            scene.found.push(BrokenRule { at, name: rule::CHANGES_ARE_SAVED, quirk: None, detail });
        }
    }

    /// Something happened to a key of a node's registry.
    pub fn key(&mut self, scene: &mut Scene, key: u64, event: KeyEvent, digest: u64) {
        let Scene { at, node, look, .. } = *scene;
        let of = (node, key);
        let before = self.content.insert(of, digest);
        match event {
            KeyEvent::Changed if before.is_some_and(|before| before != digest) => {
                let due = at + scene.profile().checkpoint_save_delay + LATE;
                let due = self.retries.get(&node).map_or(due, |retry| due.max(*retry));
                self.unsaved.entry(of).or_insert(due);
                let changed =
                    |before: &Before| matches!(before, Before::Kept { key: k, .. } if *k == key);
                for (_, all) in self.starting.iter_mut().filter(|((on, _), _)| *on == node) {
                    all.retain(|_, before| !changed(before));
                }
            }
            KeyEvent::Saved => {
                self.unsaved.remove(&of);
                self.owed.remove(&of);
                let saved = self.saved.entry(key).or_default();
                if saved.len() < SAVES_MAX {
                    saved.insert(digest);
                }
            }
            KeyEvent::NotSaved => {
                // The service came in time. A key that is not there has nothing to save, and of one that is
                // closed to it the file keeps what it has.
                self.unsaved.remove(&of);
                self.owed.remove(&of);
            }
            KeyEvent::Unwatched => {
                if self.unsaved.remove(&of).is_some() {
                    self.owed.insert(of);
                }
            }
            KeyEvent::Restored => {
                self.unsaved.remove(&of);
                let saved = self.saved.get(&key);
                let known =
                    saved.is_none_or(|saved| saved.len() == SAVES_MAX || saved.contains(&digest));
                if !known {
                    let deed = format!("restored {} as nobody had saved it", look.key(node, key));
                    scene.blame(rule::RESTORED_WAS_SAVED, torn(scene.profile()), &deed);
                }
            }
            KeyEvent::Spoilt => {
                let deed = format!("could not restore {}, and spoilt it", look.key(node, key));
                scene.blame(rule::FAILED_RESTORE_CHANGES_NOTHING, None, &deed);
            }
            KeyEvent::NotRestored | KeyEvent::Changed | KeyEvent::Watched => {}
        }
    }

    /// A node's service tells something.
    pub fn observed(&mut self, scene: &mut Scene, observation: Sighting) {
        let Scene { at, node, look, .. } = *scene;
        match observation {
            Sighting::CheckpointSaving { resource, number, digest, .. } => {
                self.writing.insert((node, resource, number));
                let file = self.files.entry((resource, number)).or_default();
                let open = file.open.entry(node).or_default();
                if open.len() < OPEN_MAX {
                    open.push(digest);
                }
            }
            Sighting::CheckpointSaved { resource, number, digest } => {
                self.writing.remove(&(node, resource, number));
                self.put_off(node, at + scene.profile().checkpoint_save_delay + LATE);
                let file = self.files.entry((resource, number)).or_default();
                file.completed = Some(digest);
                file.given_up = file.closed.then_some((node, digest));
                if let Some(open) = file.open.get_mut(&node) {
                    let upto = open.iter().position(|of| *of == digest).map_or(0, |at| at + 1);
                    open.drain(..upto);
                }
            }
            Sighting::CheckpointRestored { resource, number, digest } => {
                if let Some(all) = self.starting.get_mut(&(node, resource)) {
                    all.remove(&number);
                }
                if let Some(digest) = digest {
                    self.restored(scene, resource, number, digest);
                }
            }
            Sighting::CheckpointWatched { resource, number, watched } => {
                let file = self.files.entry((resource, number)).or_default();
                (file.closed, file.given_up) = (!watched, None);
            }
            Sighting::Resource { resource, state: ResourceState::OnlinePending } => {
                self.failed.remove(&(node, resource));
                self.starts(node, resource, look);
            }
            Sighting::Resource { resource, state } if state != ResourceState::Online => {
                self.starting.remove(&(node, resource));
                match state {
                    ResourceState::Failed => drop(self.failed.insert((node, resource))),
                    ResourceState::Offline => self.went_offline(scene, resource),
                    _ => {}
                }
            }
            _ => {}
        }
    }

    /// A resource is offline: what was changed before has been saved, unless it had failed.
    fn went_offline(&mut self, scene: &mut Scene, resource: ResourceId) {
        let Scene { at, node, look, .. } = *scene;
        if self.owed.is_empty() {
            return;
        }
        let failed = self.failed.contains(&(node, resource));
        for it in look.listed(node).iter().filter(|it| it.resource == resource) {
            if self.owed.remove(&(node, it.key)) && !failed && look.is_up(node, at) {
                let deed = format!(
                    "gave up {} without a save, though it had changed",
                    look.key(node, it.key)
                );
                scene.blame(rule::SAVED_IS_RESTORED, None, &deed);
            }
        }
    }

    fn restored(&mut self, scene: &mut Scene, resource: ResourceId, number: u32, digest: u64) {
        let Scene { node, look, .. } = *scene;
        let what = || format!("checkpoint {number} of {}", look.resource(node, resource));
        let file = self.files.entry((resource, number)).or_default();
        let open = file.open.values().flatten().any(|of| *of == digest);
        let given_up = file.given_up.take().is_some_and(|(by, saved)| {
            let begun = file.open.get(&by).is_some_and(|open| open.contains(&digest));
            saved != digest && !begun
        });
        if given_up {
            let deed = format!("restored {} in another state than was saved", what());
            scene.blame(rule::SAVED_IS_RESTORED, torn(scene.profile()), &deed);
        } else if file.completed.is_some_and(|saved| saved != digest) && !open {
            let deed = format!("restored {} in an older state than was saved", what());
            scene.blame(rule::NEWEST_IS_RESTORED, torn(scene.profile()), &deed);
        }
        file.completed = Some(digest);
        let listed = look.listed(node);
        let it = listed.iter().find(|it| it.resource == resource && it.number == number);
        if let (Some(it), Some(files)) = (it, look.files())
            && !files.iter().any(|name| name.eq_ignore_ascii_case(&it.file))
        {
            let deed = format!("restored {}, which is not there", it.file);
            scene.blame(rule::NOTHING_COMES_FROM_NOTHING, None, &deed);
        }
    }

    /// A resource is on its way online: what has to come before its code runs.
    fn starts(&mut self, node: NodeId, resource: ResourceId, look: &dyn ClusterLook) {
        if self.starting.contains_key(&(node, resource)) {
            return;
        }
        let listed = look.listed(node);
        let mine: Vec<_> = listed.iter().filter(|it| it.resource == resource).collect();
        if mine.is_empty() {
            return;
        }
        // Without a disk the files are on a share of the majority: that they are there is not looked at.
        let Some(files) = look.files() else { return };
        let is_there = |file: &str| files.iter().any(|name| name.eq_ignore_ascii_case(file));
        let shared = |key: u64| listed.iter().filter(|it| it.key == key).count() > 1;
        let first = |it: &&super::look::SeenCheckpoint| match is_there(&it.file) {
            true => Some((it.number, Before::Restored)),
            // A key of several resources may come from the file of another one.
            false if shared(it.key) => None,
            false => Some((it.number, Before::Kept { key: it.key, digest: it.digest })),
        };
        self.starting.insert((node, resource), mine.iter().filter_map(first).collect());
    }

    /// The code of a resource starts.
    pub fn runs(&mut self, scene: &mut Scene, resource: ResourceId) {
        let Scene { node, look, .. } = *scene;
        let Some(before) = self.starting.remove(&(node, resource)) else { return };
        let listed = if before.is_empty() { Vec::new() } else { look.listed(node) };
        for (number, before) in before {
            let it = listed.iter().find(|it| it.resource == resource && it.number == number);
            let Some(it) = it else { continue };
            let (n, r) = (look.node(node), look.resource(node, resource));
            match before {
                Before::Restored => {
                    let key = look.key(node, it.key);
                    let deed = format!("starts {r} before its key {key} is restored");
                    scene.blame(rule::RESTORED_BEFORE_START, None, &deed);
                }
                Before::Kept { digest, .. } if it.digest != digest => {
                    let detail = format!(
                        "there is no file of checkpoint {number} of {r}, yet its key changed on {n}"
                    );
                    scene.broken(rule::NOTHING_COMES_FROM_NOTHING, None, detail);
                }
                Before::Kept { .. } => {}
            }
        }
    }

    /// The run is over: what was deleted is gone. `holder` holds the quorum.
    pub fn end(at: SimTime, holder: NodeId, look: &dyn ClusterLook, out: &mut Vec<BrokenRule>) {
        let (known, listed) = (look.resources(holder), look.listed(holder));
        if let Some(left) = listed.iter().find(|it| !known.contains(&it.resource)) {
            let detail = format!(
                "checkpoint {} of a resource that was deleted is still listed",
                left.number
            );
            out.push(BrokenRule { at, name: rule::NOTHING_LEFT_BEHIND, quirk: None, detail });
        }
        let is_listed = |file: &&String| listed.iter().any(|it| it.file.eq_ignore_ascii_case(file));
        if let Some(file) = look.files().unwrap_or_default().iter().find(|file| !is_listed(file)) {
            let detail = format!("{file} belongs to no checkpoint");
            out.push(BrokenRule { at, name: rule::NOTHING_LEFT_BEHIND, quirk: None, detail });
        }
    }
}

/// A torn file is taken for what it is by versions that check nothing (Q216064).
fn torn(profile: &ClusterProfile) -> Option<&'static str> {
    (!profile.checkpoint_atomic).then_some("Q216064")
}
