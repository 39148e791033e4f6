//! The cluster service's disk access: SCSI commands, and files on the local disk, on shared disks
//! and on other nodes' disks.
//!
//! A command takes effect immediately, but its result is delivered only when the disk has finished.
//! An operation on another node's disk fails if that node crashes or loses power in the meantime.

use super::service::{ClusterHost, ScheduledWork};
use crate::{
    ClusterInput, DiskId, FileLocation, FileOperation, FileResult, NodeId, ScsiCommand, ScsiResult,
    Ticket,
};
use redb::StorageBackend;
use std::io;
use winstorm_base::{SimDuration, SimTime, hash_bytes};
use winstorm_sim::HostContext;
use winstorm_sim::disk::Disk;
use winstorm_sim::shared::{
    BusAnswer, FileError, Flush, Initiator, MountError, MountRule, ResetScope, ScsiError,
    SharedBus, Signature,
};

/// The extra latency of a file operation over the network.
const SHARE_TRIP: SimDuration = SimDuration::from_millis(2);
/// The time after which a file operation on another node's share fails if that node does not
/// respond. The redirector's `SESSTIMEOUT` is 45 s, but a dead connection is detected sooner, after
/// five unanswered transmissions.
const SHARE_TIMEOUT: SimDuration = SimDuration::from_secs(5);

/// Returns the path on a node's local disk of a file under `%SystemRoot%\Cluster`.
pub(super) fn own_path(path: &str) -> String {
    ["cluster/", path].concat()
}

/// SCSI commands.
impl ClusterHost {
    #[inline]
    fn signature(&self, disk: DiskId) -> Signature {
        self.spec.signature(disk).unwrap_or(Signature(0))
    }

    #[inline]
    pub(super) fn scsi(
        &mut self,
        ticket: Ticket,
        disk: DiskId,
        command: ScsiCommand,
        cx: &mut HostContext<'_>,
    ) {
        let signature = self.signature(disk);
        let done = cx.on_bus(|bus, me, now| command_disk(bus, (me, signature), command, now));
        if let Some((at, result)) = done {
            let answer = |result| ScheduledWork::Answer(ClusterInput::Scsi { ticket, result });
            self.later(
                cx.deadline_at(at),
                result.map_or(ScheduledWork::Mounted(ticket, disk), answer),
            );
        }
    }

    /// Completes a mount and returns its result.
    pub(super) fn mounted(&mut self, disk: DiskId, cx: &mut HostContext<'_>) -> ScsiResult {
        let signature = self.signature(disk);
        let mounted = cx.on_bus(|bus, me, now| bus.finish_mount(me, signature, now));
        mounted.map_or(ScsiResult::Failed, |it| it.map_or_else(mount_result, |_| ScsiResult::Done))
    }
}

/// Executes a SCSI command, and returns its completion time and result. The result is `None` for a
/// mount that has yet to be completed.
fn command_disk(
    bus: &mut SharedBus,
    (me, disk): (Initiator, Signature),
    command: ScsiCommand,
    now: SimTime,
) -> (SimTime, Option<ScsiResult>) {
    let answer = match command {
        ScsiCommand::ReserveUndisturbed if bus.is_disturbed(me) => {
            return (bus.test(me, disk, now).at, Some(ScsiResult::Disturbed));
        }
        ScsiCommand::Reserve | ScsiCommand::ReserveUndisturbed => bus.reserve(me, disk, now),
        ScsiCommand::Release => bus.release(me, disk, now),
        ScsiCommand::Reset => bus.reset(me, ResetScope::Bus, now),
        ScsiCommand::Test => bus.test(me, disk, now),
        ScsiCommand::ResetDisk => bus.reset(me, ResetScope::Target(disk), now),
        ScsiCommand::Mount { skip_chkdsk, conditional_mount } => {
            let rule = MountRule { skip_chkdsk, conditional_mount };
            let answer = bus.mount(me, disk, rule, now);
            return (answer.at, answer.result.err().map(mount_result));
        }
        ScsiCommand::Dismount => {
            let answer = bus.dismount(me, disk, now);
            let result = match answer.result {
                Ok(()) | Err(FileError::NotMounted) => ScsiResult::Done,
                Err(FileError::Lost(why)) => scsi_result(Err(why)),
                Err(_) => ScsiResult::Failed,
            };
            return (answer.at, Some(result));
        }
    };
    (answer.at, Some(scsi_result(answer.result)))
}

/// File operations.
impl ClusterHost {
    pub(super) fn file(
        &mut self,
        ticket: Ticket,
        place: FileLocation,
        path: &str,
        operation: FileOperation,
        cx: &mut HostContext<'_>,
    ) {
        let now = cx.sim_time();
        let (result, at) = match place {
            FileLocation::Own => {
                let system = cx.system().expect("a cluster node has a system");
                let done = on_own_disk(system.disk(), path, operation, now);
                system.disk().settle(now);
                done
            }
            FileLocation::Replica(owner) => {
                return self.on_replica(ticket, owner, path, operation, cx);
            }
            FileLocation::Disk(disk) => {
                let disk = self.signature(disk);
                let done =
                    cx.on_bus(|bus, me, now| on_shared_disk(bus, (me, disk), path, operation, now));
                let Some(done) = done else { return };
                if let Ok(FileResult::Content(Some(bytes))) = &done.result {
                    cx.fold(hash_bytes(bytes));
                }
                let result = done.result.unwrap_or_else(|why| match why {
                    FileError::Full => FileResult::Full,
                    _ => FileResult::Failed,
                });
                (result, done.at)
            }
        };
        self.later(
            cx.deadline_at(at),
            ScheduledWork::Answer(ClusterInput::File { ticket, result }),
        );
    }

    /// Performs a file operation on the copy of the quorum that the node `owner` stores. In a
    /// majority node set, each node shares such a copy over the network (KB 258750).
    fn on_replica(
        &mut self,
        ticket: Ticket,
        owner: NodeId,
        path: &str,
        operation: FileOperation,
        cx: &mut HostContext<'_>,
    ) {
        let (me, now) = (self.node, cx.sim_time());
        let pairs = self.cards_of(me).iter().zip(self.cards_of(owner));
        let ways = pairs.filter_map(|(own, other)| Some(((*own)?.0, (*other)?.0)));
        let there = self.site(cx).host(owner);
        let disk = there.and_then(|there| cx.folders_of(there, ways)).cloned();
        let locks = &mut self.site(cx).locks;
        let Some(disk) = disk else {
            // A lock on an unreachable host is lost.
            locks.retain(|(whose, _), by| *whose != owner || *by != me);
            return self.time_out_share(ticket, cx);
        };
        let key = (owner, path.to_owned());
        let (result, at) = match operation {
            _ if locks.get(&key).is_some_and(|locker| *locker != me) => (FileResult::Locked, now),
            FileOperation::Lock => {
                locks.insert(key, me);
                (FileResult::Done, now)
            }
            FileOperation::Unlock => {
                locks.remove(&key);
                (FileResult::Done, now)
            }
            operation => on_own_disk(&disk, path, operation, now),
        };
        let at = at + if owner == me { SimDuration::ZERO } else { SHARE_TRIP };
        let losses = disk.counters().losses;
        self.later(
            cx.deadline_at(at),
            ScheduledWork::ReplicaAnswer { ticket, result, disk, losses },
        );
    }

    /// Fails a file operation on another node's share after [`SHARE_TIMEOUT`].
    pub(super) fn time_out_share(&mut self, ticket: Ticket, cx: &mut HostContext<'_>) {
        let answer = ClusterInput::File { ticket, result: FileResult::Failed };
        self.later(cx.deadline_at(cx.sim_time() + SHARE_TIMEOUT), ScheduledWork::Answer(answer));
    }
}

/// Performs an operation on a node's local file, and returns its result and completion time.
fn on_own_disk(
    disk: &Disk,
    path: &str,
    operation: FileOperation,
    now: SimTime,
) -> (FileResult, SimTime) {
    let result = try_own_disk(disk, &own_path(path), operation);
    let result = result.unwrap_or_else(|error| match error.kind() {
        io::ErrorKind::StorageFull => FileResult::Full,
        _ => FileResult::Failed,
    });
    (result, disk.submit(now).unwrap_or(now))
}

fn try_own_disk(disk: &Disk, path: &str, operation: FileOperation) -> io::Result<FileResult> {
    match operation {
        // No other node opens a node's local files, so locking is a no-op.
        FileOperation::Lock | FileOperation::Unlock => {}
        FileOperation::Read => return disk.read_file(path).map(FileResult::Content),
        FileOperation::Replace(bytes) => disk.replace_file(path, &bytes)?,
        FileOperation::ReplaceHive(hive) => disk.replace_content(path, hive)?,
        FileOperation::Overwrite(bytes) => {
            let file = disk.open(path);
            file.write(0, &bytes)?;
            file.set_len(bytes.len() as u64)?;
            file.sync_data()?;
        }
        FileOperation::Append(bytes) => {
            let file = disk.open(path);
            file.write(file.len()?, &bytes)?;
            file.sync_data()?;
        }
        FileOperation::Delete => disk.remove_file(path),
        FileOperation::DeleteTree => {
            disk.names(path).iter().for_each(|name| disk.remove_file(name))
        }
        FileOperation::List => {
            let cut = own_path("").len();
            return Ok(FileResult::Names(
                disk.names(path).iter().map(|n| n[cut..].into()).collect(),
            ));
        }
    }
    Ok(FileResult::Done)
}

fn on_shared_disk(
    bus: &mut SharedBus,
    (node, disk): (Initiator, Signature),
    path: &str,
    operation: FileOperation,
    now: SimTime,
) -> BusAnswer<FileResult, FileError> {
    let done = |answer: BusAnswer<(), FileError>| {
        let missing = answer.result == Err(FileError::NotFound);
        let answer = if missing { BusAnswer { at: answer.at, result: Ok(()) } } else { answer };
        answer.map(|()| FileResult::Done)
    };
    match operation {
        FileOperation::Read => {
            let answer = bus.read(node, disk, path, now);
            let result = match answer.result {
                Err(FileError::NotFound) => Ok(FileResult::Content(None)),
                read => read.map(|bytes| FileResult::Content(Some(bytes))),
            };
            BusAnswer { at: answer.at, result }
        }
        FileOperation::Replace(bytes) => done(bus.replace(node, disk, path, &bytes, now)),
        FileOperation::ReplaceHive(hive) => done(bus.replace(node, disk, path, &hive.bytes(), now)),
        FileOperation::Overwrite(bytes) => done(bus.overwrite(node, disk, path, &bytes, now)),
        FileOperation::Append(bytes) => {
            done(bus.append(node, disk, path, &bytes, Flush::Through, now))
        }
        FileOperation::Delete => done(bus.delete(node, disk, path, now)),
        FileOperation::DeleteTree => {
            let listed = bus.list(node, disk, path, now);
            let Ok(names) = listed.result else {
                return BusAnswer { at: listed.at, result: Err(FileError::NotMounted) };
            };
            let mut last = BusAnswer { at: listed.at, result: Ok(()) };
            for name in names {
                last = bus.delete(node, disk, &name, now);
                if !matches!(last.result, Ok(()) | Err(FileError::NotFound)) {
                    break;
                }
            }
            done(last)
        }
        FileOperation::List => bus.list(node, disk, path, now).map(FileResult::Names),
        // The node that holds the disk has exclusive access to its files.
        FileOperation::Lock | FileOperation::Unlock => {
            BusAnswer { at: now, result: Ok(FileResult::Done) }
        }
    }
}

#[inline]
fn scsi_result(result: Result<(), ScsiError>) -> ScsiResult {
    match result {
        Ok(()) => ScsiResult::Done,
        Err(ScsiError::Conflict) => ScsiResult::Conflict,
        Err(ScsiError::NoSuchDisk) => ScsiResult::Missing,
        Err(ScsiError::BusDown | ScsiError::Failed | ScsiError::NodeDown) => ScsiResult::Failed,
    }
}

fn mount_result(why: MountError) -> ScsiResult {
    match why {
        MountError::Already => ScsiResult::Done,
        MountError::Scsi(why) => scsi_result(Err(why)),
        MountError::NotReserved => ScsiResult::Conflict,
        MountError::CheckFailed(_) => ScsiResult::Corrupt,
        // A disk without a file system is not corrupt; there is simply nothing to mount (event
        // 1035, not 1066).
        MountError::NotFormatted | MountError::GivenUp | MountError::NotYet => ScsiResult::Failed,
    }
}
