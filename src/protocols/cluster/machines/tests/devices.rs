//! Fake hardware for test nodes: a bus with disks, files that can be torn, full or damaged, and a
//! registry. Nodes are numbered from 0.

use crate::machines::quorum;
use crate::machines::wire::{ShareRequest, ShareResponse};
use crate::*;
use winstorm_base::SortedMap;
use winstorm_registry::{
    Caller, Checks, KeyPath, Registry, RestoreOptions, Value, WatchFilter, WatchId,
};

pub(crate) const ME: Caller<'static> = Caller { process: "clussvc", account: "cluster" };

/// The part of a write that survives a power cut.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Tear {
    Nothing,
    Half,
    Whole,
}

/// The shared bus, and the files of the quorum disk and of every node.
#[derive(Default)]
pub(crate) struct Storage {
    pub reserved: SortedMap<u16, usize>,
    pub mounted: SortedMap<u16, usize>,
    /// The number of resets that each node has caused or been notified of.
    resets: SortedMap<usize, usize>,
    pub reset_log: Vec<usize>,
    pub files: SortedMap<String, Vec<u8>>,
    /// A planned power cut: the number of writes until it happens, and how much of the interrupted
    /// write reaches the disk.
    pub cut: Option<(u32, Tear)>,
    pub writes: u32,
    /// The capacity of the quorum disk in bytes. `None` if unlimited.
    pub capacity: Option<usize>,
    pub broken: bool,
    /// The hosts whose shares are unreachable.
    pub unreachable: Vec<usize>,
}

impl Storage {
    /// Handles a power cut on a node. Its reservations remain.
    pub(crate) fn node_gone(&mut self, node: usize) {
        self.mounted.retain(|_, owner| *owner != node);
    }

    pub(crate) fn command(
        &mut self,
        node: usize,
        DiskId(disk): DiskId,
        command: ScsiCommand,
    ) -> ScsiResult {
        use ScsiCommand::*;
        let other = self.reserved.get(&disk).is_some_and(|holder| *holder != node);
        let resets = self.reset_log.len();
        match command {
            _ if self.broken => return ScsiResult::Failed,
            Reserve | ReserveUndisturbed | Mount { .. } | Test if other => {
                return ScsiResult::Conflict;
            }
            // The node is notified once of any resets since its own.
            ReserveUndisturbed if self.resets.insert(node, resets).unwrap_or(0) != resets => {
                return ScsiResult::Disturbed;
            }
            Reserve | ReserveUndisturbed => _ = self.reserved.insert(disk, node),
            ResetDisk | Preempt => _ = self.reserved.remove(&disk),
            Mount { .. } => _ = self.mounted.insert(disk, node),
            Test => {}
            Reset => {
                self.reserved.clear();
                self.reset_log.push(node);
                self.resets.insert(node, resets + 1);
            }
            Release | Dismount => {
                if command == Release && !other {
                    self.reserved.remove(&disk);
                }
                self.mounted.retain(|d, n| (*d, *n) != (disk, node));
            }
        }
        ScsiResult::Done
    }

    /// Performs a file operation on behalf of a node.
    pub(crate) fn operate(
        &mut self,
        node: usize,
        place: FileLocation,
        path: &str,
        operation: &FileOperation,
    ) -> FileResult {
        match place {
            FileLocation::Disk(disk) => {
                // A reset clears all reservations, so writes still reach the disk.
                let fenced = self.reserved.get(&disk.0).is_some_and(|holder| *holder != node)
                    || self.mounted.get(&disk.0) != Some(&node)
                    || self.broken;
                if fenced { FileResult::Failed } else { self.file("", path, operation) }
            }
            FileLocation::Own => self.file(&format!("{node}:"), path, operation),
        }
    }

    /// Serves a request of `node` to the share of the node `there`.
    pub(crate) fn share(
        &mut self,
        node: usize,
        there: usize,
        request: ShareRequest,
    ) -> ShareResponse {
        if there != node && self.unreachable.contains(&there) {
            return ShareResponse::Failed;
        }
        quorum::share::serve(request, &mut |path, operation| match self.cut {
            Some((0, _)) => FileResult::Failed,
            _ => self.file(&format!("{there}:"), path, &operation),
        })
    }

    fn file(&mut self, prefix: &str, path: &str, operation: &FileOperation) -> FileResult {
        let path = format!("{prefix}{}", path.to_ascii_lowercase());
        let old = self.files.get(&path).cloned();
        let new = match operation {
            FileOperation::Read => return FileResult::Content(old),
            FileOperation::List => {
                let names = self.files.keys().filter(|name| name.starts_with(&path));
                let names = names.map(|name| name[prefix.len()..].to_owned());
                return FileResult::Names(names.collect());
            }
            FileOperation::Delete => None,
            FileOperation::Replace(bytes) | FileOperation::Overwrite(bytes) => Some(bytes.clone()),
            FileOperation::ReplaceHive(hive) => Some(hive.bytes()),
            FileOperation::Append(bytes) => {
                Some([old.as_deref().unwrap_or_default(), bytes].concat())
            }
        };
        let others = self.files.iter().filter(|(name, _)| **name != path);
        let used: usize = others.map(|(_, bytes)| bytes.len()).sum();
        if new.as_ref().is_some_and(|new| self.capacity.is_some_and(|most| used + new.len() > most))
        {
            return FileResult::Full;
        }
        self.writes += 1;
        let mut put = new;
        if let Some((left, tear)) = &mut self.cut {
            *left = left.saturating_sub(1);
            if *left == 0 {
                put = match (*tear, operation) {
                    (Tear::Whole, _) => put,
                    (Tear::Nothing, _)
                    | (
                        _,
                        FileOperation::Replace(_)
                        | FileOperation::ReplaceHive(_)
                        | FileOperation::Delete,
                    ) => old,
                    (Tear::Half, FileOperation::Append(_)) => {
                        let old = old.unwrap_or_default();
                        put.map(|new| new[..(old.len() + new.len()) / 2].to_vec())
                    }
                    // The new bytes up to the middle, then those of the old file.
                    (Tear::Half, _) => put.map(|new| {
                        let mut mixed = new[..new.len() / 2].to_vec();
                        let old = old.unwrap_or_default();
                        mixed.extend_from_slice(old.get(mixed.len()..).unwrap_or(&[]));
                        mixed
                    }),
                };
            }
        }
        match put {
            Some(bytes) if !bytes.is_empty() => self.files.insert(path, bytes),
            _ => self.files.remove(&path),
        };
        FileResult::Done
    }
}

pub(crate) fn path(text: &str) -> KeyPath {
    KeyPath::parse(text).expect("a path")
}

/// A node's registry and the watches that its service has set there.
pub(crate) struct NodeKeys {
    pub registry: Registry,
    pub watches: SortedMap<WatchId, Ticket>,
}

impl Default for NodeKeys {
    fn default() -> NodeKeys {
        NodeKeys { registry: Registry::with_hives(), watches: SortedMap::new() }
    }
}

impl NodeKeys {
    /// Performs a registry action for the service, and returns the reply if there is one.
    pub(crate) fn act(&mut self, ticket: Ticket, action: &RegistryAction) -> Option<RegistryReply> {
        match action {
            RegistryAction::Save(key) => {
                return Some(RegistryReply::Saved(self.registry.save(key, ME)));
            }
            RegistryAction::Restore { key, bytes, checked } => {
                let checks = if *checked { Checks::All } else { Checks::None };
                let options = RestoreOptions { checks, ..RestoreOptions::new(ME) };
                let done = self.registry.restore(key, bytes, &options);
                return Some(RegistryReply::Restored(done.map(drop)));
            }
            RegistryAction::Watch(key) => {
                self.watches.retain(|_, other| *other != ticket);
                let watch = self.registry.watch(key, true, WatchFilter::ALL).expect("a watch");
                self.watches.insert(watch, ticket);
            }
            RegistryAction::Unwatch => self.watches.retain(|_, other| *other != ticket),
            RegistryAction::ClusterHive(_) | RegistryAction::LoadClusterHive(_) => {}
        }
        None
    }

    /// Returns the tickets of the watches that have seen a change.
    pub(crate) fn signals(&mut self) -> Vec<Ticket> {
        let signals = self.registry.take_signals();
        signals.iter().filter_map(|watch| self.watches.get(watch).copied()).collect()
    }

    /// Sets the value `v` of a key.
    pub(crate) fn set(&mut self, key: &str, value: u32) {
        self.registry.set(&path(key), "v", Value::Dword(value)).expect("a value");
    }

    pub(crate) fn get(&self, key: &str) -> Option<u32> {
        self.registry.get(&path(key), "v").map(|value| value.as_dword().expect("a number"))
    }
}
