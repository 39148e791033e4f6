//! Tests of one node's checkpoints with a real registry and a quorum resource that can be slow,
//! full or missing files.

use super::*;
use crate::machines::tests::devices::{ME, NodeKeys, path};
use crate::machines::tests::lab::{Harness, Lab, cluster};
use crate::{ClusterOutput, ClusterProfile, NodeId};
use std::collections::VecDeque;
use winstorm_base::RngFactory;
use winstorm_registry::{Registry, RestoreOptions, Rights, SecurityDescriptor, Value};

/// The part of a write that has reached the disk when the power fails.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Tear {
    Nothing,
    FirstHalf,
    SecondHalf,
    Whole,
}

type CheckpointLab = Lab<Environment>;

#[derive(Default)]
struct Environment {
    checkpoints: Checkpoints,
    files: SortedMap<String, Vec<u8>>,
    /// File operations queued at the disk.
    disk: VecDeque<(Ticket, String, QuorumFileOperation)>,
    full: bool,
    restored: Vec<ResourceId>,
    saved: Vec<ResourceId>,
    answers: Vec<(u32, Result<(), ClusterError>)>,
    listed: Vec<ListedCheckpoint>,
    keys: NodeKeys,
}

impl Harness for Environment {
    type Event = ();

    fn handle_event(lab: &mut CheckpointLab, (): ()) {
        lab.act(|checkpoints, cx| checkpoints.on_deadline(cx));
    }

    fn deadline(&self) -> Option<(SimTime, ())> {
        self.checkpoints.next_deadline().map(|at| (at, ()))
    }
}

const KEY: &str = "Software\\Inventory";
const R: ResourceId = ResourceId(3);

fn listed(number: u32, key: &str) -> ListedCheckpoint {
    let file = format!("MSCS\\{{3}}\\{number:08}.CPT");
    ListedCheckpoint { resource: R, number, key: path(key), file }
}

impl CheckpointLab {
    fn new(profile: ClusterProfile, keys: &[&str]) -> CheckpointLab {
        let mut lab = Lab::with_harness(Environment::default(), cluster(1, 0, 0, profile), 0);
        lab.listed = (1..).zip(keys).map(|(number, key)| listed(number, key)).collect();
        lab.load();
        lab
    }

    fn load(&mut self) {
        let listed = self.listed.clone();
        self.act(|checkpoints, cx| checkpoints.load(listed, true, cx));
    }

    fn act(&mut self, act: impl FnOnce(&mut Checkpoints, &mut Context<'_>)) {
        let (out, notices) = self.turn(NodeId(1), |harness, cx| act(&mut harness.checkpoints, cx));
        self.react(out.items, notices);
    }

    /// Plays the part of the other components and of the registry.
    fn react(&mut self, outputs: Vec<ClusterOutput>, notices: VecDeque<Notice>) {
        for notice in notices {
            match notice {
                Notice::QuorumFile { ticket, path, operation } => {
                    self.disk.push_back((ticket, path, operation));
                }
                Notice::Restored { resource } => self.restored.push(resource),
                Notice::Saved { resource } => self.saved.push(resource),
                Notice::Proposed { asker: Proposer::Control(request), result } => {
                    self.answers.push((request, result));
                }
                Notice::Propose { asker: Proposer::Checkpoints(number), update } => {
                    assert!(matches!(update, Update::Request(DbRequest::AddCheckpoint { .. })));
                    let next = self.listed.len() as u32 + 1;
                    self.listed.push(listed(next, "Software\\Added"));
                    self.load();
                    self.act(|checkpoints, cx| checkpoints.proposed(number, Ok(()), cx));
                }
                other => panic!("{other:?}"),
            }
        }
        for output in &outputs {
            match output {
                ClusterOutput::Registry { ticket, action } => {
                    if let Some(reply) = self.keys.act(*ticket, action) {
                        self.act(|checkpoints, cx| checkpoints.registry(*ticket, reply, cx));
                    }
                }
                ClusterOutput::Log(_) | ClusterOutput::Observe(_) => {}
                other => panic!("{other:?}"),
            }
        }
    }

    fn signals(&mut self) {
        for ticket in self.keys.signals() {
            self.act(|checkpoints, cx| checkpoints.registry(ticket, RegistryReply::Changed, cx));
        }
    }

    fn set(&mut self, key: &str, value: u32) {
        self.keys.set(key, value);
        self.signals();
    }

    /// Sets many registry values under the test key to `value`. A partly written checkpoint then
    /// differs from both the old and the new state.
    fn fill(&mut self, value: u32) {
        for name in 'a'..='p' {
            let name = name.to_string();
            self.keys.registry.set(&path(KEY), &name, Value::Dword(value)).expect("a value");
        }
        self.signals();
    }

    fn digest(&self) -> u64 {
        self.keys.registry.digest(&path(KEY))
    }

    fn get(&self, key: &str) -> Option<u32> {
        self.keys.get(key)
    }

    /// Completes the oldest disk operation. Returns `false` if there is none.
    fn disk_step(&mut self) -> bool {
        let Some((ticket, path, operation)) = self.disk.pop_front() else { return false };
        let result = match operation {
            QuorumFileOperation::Read => match self.files.get(&path) {
                Some(bytes) => QuorumFileResult::Content(bytes.clone()),
                None => QuorumFileResult::Missing,
            },
            QuorumFileOperation::Replace(_) | QuorumFileOperation::Overwrite(_) if self.full => {
                QuorumFileResult::Full
            }
            QuorumFileOperation::Replace(bytes) | QuorumFileOperation::Overwrite(bytes) => {
                self.files.insert(path, bytes);
                QuorumFileResult::Done
            }
            QuorumFileOperation::Delete => {
                self.files.remove(&path);
                QuorumFileResult::Done
            }
        };
        self.act(|checkpoints, cx| checkpoints.file_done(ticket, result, cx));
        true
    }

    /// Cuts the power during the oldest disk operation, which must be a write.
    fn cut(&mut self, tear: Tear) {
        let (_, path, operation) = self.disk.pop_front().expect("a write");
        let old = self.files.get(&path).cloned().unwrap_or_default();
        let bytes = match (operation, tear) {
            (_, Tear::Nothing) => return,
            (QuorumFileOperation::Replace(new), Tear::Whole) => new,
            (QuorumFileOperation::Replace(_), _) => return,
            (QuorumFileOperation::Overwrite(new), _) => mixture(old, new, tear),
            (other, _) => panic!("{other:?}"),
        };
        self.files.insert(path, bytes);
    }

    /// Creates another node with the same disk and an older state of the key.
    fn other_node(&self) -> CheckpointLab {
        let mut other = CheckpointLab::new(self.config.profile.clone(), &[KEY]);
        other.fill(999);
        other.files.clone_from(&self.files);
        other
    }

    /// Starts the save that is due, leaving its write queued at the disk.
    fn begin_save(&mut self) {
        self.now = self.checkpoints.next_deadline().expect("a save");
        self.act(|checkpoints, cx| checkpoints.on_deadline(cx));
        assert_eq!(self.disk.len(), 1);
    }

    /// Runs until no work is left.
    fn rest(&mut self) {
        loop {
            while self.disk_step() {}
            if !self.step(SimTime(u64::MAX)) {
                break;
            }
        }
    }

    fn online(&mut self) {
        self.online_of(R);
    }

    fn online_of(&mut self, resource: ResourceId) {
        let before = self.restored.len();
        self.act(|checkpoints, cx| checkpoints.restore(resource, cx));
        while self.disk_step() {}
        assert_eq!(self.restored.len(), before + 1, "the resource waits for its keys for ever");
        self.act(|checkpoints, cx| checkpoints.watch(resource, cx));
    }

    fn offline(&mut self, save: bool) {
        self.offline_of(R, save);
    }

    fn offline_of(&mut self, resource: ResourceId, save: bool) {
        let before = self.saved.len();
        self.act(|checkpoints, cx| checkpoints.close(resource, save, cx));
        while self.disk_step() {}
        assert_eq!(self.saved.len(), before + 1, "the resource waits for its keys for ever");
    }

    /// Returns the test value stored in a checkpoint file.
    fn saved_value(&self, number: u32) -> Option<u32> {
        self.saved_in(&listed(number, KEY).file, "v")
    }

    fn saved_in(&self, file: &str, value: &str) -> Option<u32> {
        let bytes = self.files.get(file)?;
        let mut other = Registry::with_hives();
        other.restore(&path(KEY), bytes, &RestoreOptions::new(ME)).expect("a whole file");
        number(&other, value)
    }
}

/// Returns a numeric value of the test key.
fn number(registry: &Registry, name: &str) -> Option<u32> {
    registry.get(&path(KEY), name).map(|value| value.as_dword().expect("a number"))
}

/// Returns the mixture of old and new contents that a torn in-place write leaves.
fn mixture(mut old: Vec<u8>, new: Vec<u8>, tear: Tear) -> Vec<u8> {
    let half = new.len() / 2;
    old.resize(new.len(), 0);
    match tear {
        Tear::Nothing => {}
        Tear::FirstHalf => old[..half].copy_from_slice(&new[..half]),
        Tear::SecondHalf => old[half..].copy_from_slice(&new[half..]),
        Tear::Whole => return new,
    }
    old
}

fn lab() -> CheckpointLab {
    let mut lab = CheckpointLab::new(ClusterProfile::w2k(4), &[KEY]);
    lab.set(KEY, 1);
    lab
}

// cluster rule: Q174070/added, Q174070/online, Q174070/offline, Q174070/changed, Q174070/offline-edit
#[test]
fn the_four_conditions() {
    let mut lab = CheckpointLab::new(ClusterProfile::w2k(4), &[]);
    lab.set("Software\\Added", 1);
    lab.act(|checkpoints, cx| {
        checkpoints.add(Proposer::Control(77), listed(1, "Software\\Added"), cx);
    });
    lab.rest();
    assert_eq!((lab.saved_value(1), lab.answers.as_slice()), (Some(1), [(77, Ok(()))].as_slice()));
    lab.set("Software\\Added", 2);
    lab.online();
    assert_eq!(lab.get("Software\\Added"), Some(1), "an edit made offline is lost");
    lab.set("Software\\Added", 3);
    lab.rest();
    assert_eq!(lab.saved_value(1), Some(3), "a change while online is saved");
    lab.set("Software\\Added", 4);
    lab.offline(true);
    assert_eq!(lab.saved_value(1), Some(4), "taken offline, it is saved");
}

// cluster rule: checkpoint/one-signal
#[test]
fn a_change_during_a_save_is_saved_too() {
    let mut lab = lab();
    lab.online();
    for value in 10..15 {
        lab.set(KEY, value);
        lab.begin_save();
        // The subtree has been read, and its write is queued at the disk.
        lab.set(KEY, value + 100);
        lab.rest();
        assert_eq!(lab.saved_value(1), Some(value + 100));
    }
}

#[test]
fn a_watch_that_is_rearmed_late_misses_a_change() {
    let mut profile = ClusterProfile::w2k(4);
    profile.injected_bugs.late_rearm = true;
    let mut lab = CheckpointLab::new(profile, &[KEY]);
    lab.set(KEY, 1);
    lab.online();
    lab.set(KEY, 10);
    lab.begin_save();
    lab.set(KEY, 11);
    lab.rest();
    assert_eq!(lab.saved_value(1), Some(10), "this is the injected bug");
}

#[test]
fn many_changes_cost_one_save() {
    let mut lab = lab();
    lab.online();
    for value in 0..100 {
        lab.set(KEY, value);
    }
    lab.begin_save();
    lab.rest();
    assert_eq!(lab.saved_value(1), Some(99));
}

// cluster rule: checkpoint/open-handle
#[test]
fn a_key_that_is_held_open_keeps_what_it_holds_and_event_1024_is_logged() {
    let mut lab = lab();
    lab.online();
    lab.offline(true);
    lab.set(KEY, 2);
    let handle = lab.keys.registry.open(&path(KEY), "winlogon").expect("a handle");
    lab.online();
    assert_eq!((lab.get(KEY), lab.event_ids().as_slice()), (Some(2), [1024].as_slice()));
    // The stale contents become authoritative from now on (Q316772).
    lab.keys.registry.close(handle).expect("an open handle");
    lab.offline(true);
    assert_eq!(lab.saved_value(1), Some(2));
}

// cluster rule: checkpoint/rights
#[test]
fn a_key_closed_to_the_service_is_event_1024() {
    let mut lab = lab();
    lab.online();
    lab.offline(true);
    let only = SecurityDescriptor::from_grants([("administrators", Rights::FULL)]);
    lab.keys.registry.set_security(&path(KEY), Some(only)).expect("a descriptor");
    lab.online();
    assert_eq!(lab.event_ids(), [1024]);
}

// cluster rule: checkpoint/full-disk
#[test]
fn a_full_disk_is_event_1080_and_tried_again() {
    let mut lab = lab();
    lab.online();
    lab.full = true;
    lab.set(KEY, 5);
    lab.begin_save();
    while lab.disk_step() {}
    assert_eq!(lab.event_ids(), [1080]);
    lab.full = false;
    lab.rest();
    assert_eq!(lab.saved_value(1), Some(5));
    lab.full = true;
    lab.offline(true);
}

#[test]
fn a_failed_resource_is_not_saved() {
    let mut lab = lab();
    lab.online();
    lab.set(KEY, 1);
    lab.rest();
    lab.set(KEY, 9);
    lab.offline(false);
    lab.online();
    assert_eq!(lab.get(KEY), Some(1));
}

// cluster rule: checkpoint/missing-file
#[test]
fn a_file_that_is_missing_leaves_the_key_alone() {
    let mut lab = lab();
    lab.online();
    assert_eq!((lab.get(KEY), lab.event_ids().len()), (Some(1), 0));
}

/// Saves a checkpointed key repeatedly, and cuts the power during save number `save`. Saves are
/// numbered from 0 to 3, and save 3 happens when the resource goes offline.
///
/// Returns the key's digests at the previous save and at the interrupted save. Also returns a
/// second node that has restored the key from the checkpoint file.
fn cut_at(profile: &ClusterProfile, save: u32, tear: Tear) -> ([u64; 2], CheckpointLab) {
    let mut lab = CheckpointLab::new(profile.clone(), &[KEY]);
    lab.fill(100);
    lab.online();
    let mut held = [0; 2];
    for value in 0..=save {
        lab.fill(value);
        held = [held[1], lab.digest()];
        match value {
            3 => lab.act(|checkpoints, cx| checkpoints.close(R, true, cx)),
            _ => lab.begin_save(),
        }
        if value == save {
            lab.cut(tear);
        }
        while lab.disk_step() {}
    }
    let mut other = lab.other_node();
    other.online();
    (held, other)
}

#[test]
fn a_power_cut_at_any_save_leaves_the_old_state_or_the_new() {
    for profile in [ClusterProfile::w2k(4), ClusterProfile::w2k3(0)] {
        for save in 1..=3 {
            for (tear, place) in
                [(Tear::Nothing, 0), (Tear::FirstHalf, 0), (Tear::SecondHalf, 0), (Tear::Whole, 1)]
            {
                let (held, other) = cut_at(&profile, save, tear);
                assert_eq!(other.digest(), held[place], "save {save}, {tear:?}");
                assert_eq!(other.event_ids(), [0; 0], "save {save}, {tear:?}");
            }
        }
    }
}

/// Checks that on NT 4.0 a power cut can leave an undetected mixture of old and new values in a
/// checkpoint. NT 4.0 overwrites the file in place and does not validate it when restoring.
#[test]
fn a_power_cut_on_nt40_leaves_an_undetected_mixture() {
    for save in 1..=3 {
        for (tear, a, p) in [
            (Tear::Nothing, save - 1, save - 1),
            (Tear::FirstHalf, save, save - 1),
            (Tear::SecondHalf, save - 1, save),
            (Tear::Whole, save, save),
        ] {
            let (_, other) = cut_at(&ClusterProfile::nt40(6), save, tear);
            let value = |name| number(&other.keys.registry, name);
            assert_eq!([value("a"), value("p")], [Some(a), Some(p)], "save {save}, {tear:?}");
            assert_eq!(other.event_ids(), [0; 0], "save {save}, {tear:?}");
        }
    }
}

#[test]
fn a_damaged_file_is_event_1024_or_on_nt40_loaded_as_it_is() {
    // Without checksums only the first six bytes matter: the format's signature and version.
    for (profile, known) in [(ClusterProfile::w2k(4), usize::MAX), (ClusterProfile::nt40(6), 6)] {
        let mut lab = CheckpointLab::new(profile, &[KEY]);
        lab.fill(1);
        lab.online();
        lab.offline(true);
        let (saved, file) = (lab.digest(), listed(1, KEY).file);
        let whole = lab.files[&file].clone();
        let mut mixtures = 0;
        for at in 0..whole.len() {
            let mut damaged = whole.clone();
            damaged[at] ^= 1;
            lab.files.insert(file.clone(), damaged);
            lab.fill(2);
            let own = lab.digest();
            lab.log.clear();
            lab.online();
            if at < known {
                assert_eq!((lab.digest(), lab.event_ids()), (own, vec![1024]), "byte {at}");
            } else {
                assert_ne!(lab.digest(), own, "byte {at}");
                assert_eq!(lab.event_ids(), [0; 0], "byte {at}");
                mixtures += usize::from(lab.digest() != saved);
            }
            lab.offline(false);
        }
        assert_eq!(mixtures > whole.len() / 2, known == 6, "{mixtures} of {}", whole.len());
    }
}

/// Two resources that checkpoint the same registry key overwrite each other's data, which is why
/// the SDK advises using different keys. Each resource has its own checkpoint file, and restoring
/// one does not count as a change to the key.
// cluster rule: checkpoint/shared-key
#[test]
fn two_resources_with_one_key_overwrite_each_other() {
    const S: ResourceId = ResourceId(4);
    let of_s =
        ListedCheckpoint { resource: S, file: "MSCS\\{4}\\00000001.CPT".into(), ..listed(1, KEY) };
    let mut lab = lab();
    lab.keys.registry.set(&path(KEY), "mine", Value::Dword(1)).expect("a value");
    lab.online();
    lab.set(KEY, 2);
    lab.rest();
    // The other resource moves in from a node where the key had different contents.
    let mut there = CheckpointLab::new(ClusterProfile::w2k(4), &[]);
    there.listed.push(of_s.clone());
    there.load();
    there.set(KEY, 100);
    there.online_of(S);
    there.offline_of(S, true);
    lab.files.insert(of_s.file.clone(), there.files[&of_s.file].clone());
    lab.listed.push(of_s.clone());
    lab.load();
    lab.online_of(S);
    lab.rest();
    let mine = number(&lab.keys.registry, "mine");
    assert_eq!((lab.get(KEY), mine), (Some(100), None), "it is overwritten");
    assert_eq!(lab.saved_value(1), Some(2), "but not yet in the file of the first");
    lab.set(KEY, 101);
    lab.rest();
    let file = listed(1, KEY).file;
    assert_eq!([lab.saved_value(1), lab.saved_in(&file, "mine")], [Some(101), None]);
    assert_eq!(lab.saved_in(&of_s.file, "v"), Some(101), "both save the change");
    // The other resource leaves again, so further changes belong only to the first.
    lab.offline_of(S, true);
    lab.set(KEY, 102);
    lab.rest();
    assert_eq!([lab.saved_value(1), lab.saved_in(&of_s.file, "v")], [Some(102), Some(101)]);
}

#[test]
fn a_deleted_checkpoint_leaves_no_file() {
    let mut lab = lab();
    lab.online();
    lab.offline(true);
    assert_eq!(lab.files.len(), 1);
    lab.listed.clear();
    lab.load();
    lab.rest();
    assert_eq!(lab.files.len(), 0);
}

/// A node may still be saving a checkpoint after the quorum owner has deleted it, and so recreate
/// its file. The node must delete the file again when it learns of the deletion, even if the save has
/// finished by then.
#[test]
fn a_node_still_saving_a_deleted_checkpoint_deletes_its_file() {
    for (watches, has_saved, left) in [(true, true, 0), (false, true, 0), (false, false, 1)] {
        let mut lab = lab();
        lab.online();
        lab.set(KEY, 2);
        lab.rest();
        if !watches {
            lab.offline(true);
        }
        if !has_saved {
            lab.act(|checkpoints, _| *checkpoints = Checkpoints::default());
            lab.load();
        }
        lab.act(|checkpoints, cx| checkpoints.load(Vec::new(), false, cx));
        lab.rest();
        assert_eq!(lab.files.len(), left, "watches: {watches}, has saved: {has_saved}");
    }
}

#[test]
fn a_key_that_is_not_there_cannot_be_added() {
    let mut lab = CheckpointLab::new(ClusterProfile::w2k(4), &[]);
    lab.act(|checkpoints, cx| {
        checkpoints.add(Proposer::Control(1), listed(1, "Software\\None"), cx)
    });
    assert_eq!(lab.answers, [(1, Err(errors::FILE_NOT_FOUND))]);
}

/// Returns a lab in which request 7 has added a key whose first write is still queued at the disk.
fn adding(online: bool) -> CheckpointLab {
    let mut lab = CheckpointLab::new(ClusterProfile::w2k(4), &[]);
    lab.set("Software\\Added", 1);
    if online {
        lab.online();
    }
    let added = listed(1, "Software\\Added");
    lab.act(|checkpoints, cx| checkpoints.add(Proposer::Control(7), added, cx));
    assert_eq!((lab.disk.len(), lab.answers.len()), (1, 0));
    lab
}

#[test]
fn adding_fails_if_the_checkpoint_is_removed_before_its_first_save() {
    let mut lab = adding(false);
    lab.listed.clear();
    lab.load();
    lab.rest();
    assert_eq!(lab.answers, [(7, Err(errors::FILE_NOT_FOUND))]);
}

#[test]
fn adding_is_answered_if_the_resource_fails_during_the_first_save() {
    let mut lab = adding(true);
    lab.offline(false);
    assert_eq!((lab.saved_value(1), lab.answers.as_slice()), (Some(1), [(7, Ok(()))].as_slice()));
}

/// Checks that, after random activity, each checkpoint file ends up holding the last state of its
/// registry key.
// cluster rule: Q174070/offline
#[test]
fn whatever_happens_while_online_the_last_state_is_saved() {
    for seed in 0..2000 {
        let mut rng = RngFactory::new(seed).stream("lab");
        let keys = [KEY, "Software\\Other"];
        let mut lab = CheckpointLab::new(ClusterProfile::w2k(4), &keys);
        keys.iter().for_each(|key| lab.set(key, 0));
        let mut online = false;
        let mut expected: [Option<u32>; 2] = [None, None];
        for value in 1..40 {
            match rng.below(8) {
                0 if !online => {
                    lab.online();
                    for (key, expected) in keys.iter().zip(expected) {
                        if let Some(expected) = expected {
                            assert_eq!(lab.get(key), Some(expected), "seed {seed}");
                        }
                    }
                    online = true;
                }
                0 => {
                    lab.offline(true);
                    expected = keys.map(|key| lab.get(key));
                    online = false;
                }
                1 | 2 => {
                    lab.disk_step();
                }
                3 => {
                    if let Some(due) = lab.checkpoints.next_deadline() {
                        lab.now = lab.now.max(due);
                        lab.act(|checkpoints, cx| checkpoints.on_deadline(cx));
                    }
                }
                4 if online => {
                    lab.rest();
                    for (i, key) in keys.iter().enumerate() {
                        // A key that has not changed since its watch was armed need not have a
                        // file.
                        let file = lab.files.contains_key(&listed(i as u32 + 1, key).file);
                        expected[i] = if file { lab.get(key) } else { expected[i] };
                    }
                }
                _ => lab.set(keys[rng.below(2) as usize], value),
            }
        }
        if online {
            lab.rest();
            let held: Vec<Option<u32>> = keys.iter().map(|key| lab.get(key)).collect();
            lab.offline(false);
            keys.iter().for_each(|key| lab.set(key, 12345));
            lab.online();
            for (i, key) in keys.iter().enumerate() {
                if lab.files.contains_key(&listed(i as u32 + 1, key).file) {
                    assert_eq!(lab.get(key), held[i], "seed {seed}");
                }
            }
        }
    }
}

// cluster rule: checkpoint/name-length
#[test]
fn restores_wear_a_hive_out_until_service_pack_4() {
    let profiles = [ClusterProfile::nt40(3), ClusterProfile::nt40(4), ClusterProfile::w2k(0)];
    assert_eq!(profiles.map(|profile| profile.storage_lost_max().is_some()), [true, false, false]);
}
