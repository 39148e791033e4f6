//! The cluster service's disk access: SCSI commands, and files on the local disk and on shared disks.
//!
//! A command takes effect immediately, but its result is delivered only when the disk has finished.

use super::service::{ClusterHost, ScheduledWork};
use crate::machines::io::{
    ClusterInput, FileLocation, FileOperation, FileResult, ScsiCommand, ScsiResult, Ticket,
};
use crate::machines::wire::DiskId;
use redb::StorageBackend;
use std::io;
use winstorm_base::{SimTime, hash_bytes};
use winstorm_sim::HostContext;
use winstorm_sim::disk::Disk;
use winstorm_sim::shared::{
    BusAnswer, FileChange, FileError, Flush, Initiator, MountError, MountRule, ResetScope,
    ScsiError, SharedBus, Signature,
};

/// Returns the path on a node's local disk of a file under `%SystemRoot%\Cluster`.
pub(crate) fn own_path(path: &str) -> String {
    ["cluster/", path].concat()
}

/// SCSI commands.
impl ClusterHost {
    #[inline]
    fn signature(&self, disk: DiskId) -> Signature {
        self.spec.signature(disk).unwrap_or(Signature(0))
    }

    #[inline]
    pub(crate) fn scsi(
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
            self.later(at, result.map_or(ScheduledWork::Mounted(ticket, disk), answer), cx);
        }
    }

    /// Completes a mount and returns its result.
    pub(crate) fn mounted(&mut self, disk: DiskId, cx: &mut HostContext<'_>) -> ScsiResult {
        let signature = self.signature(disk);
        let mounted = cx.on_bus(|bus, me, now| bus.finish_mount(me, signature, now));
        match mounted {
            Some(Ok(_)) => ScsiResult::Done,
            Some(Err(error)) => mount_result(error),
            None => ScsiResult::Failed,
        }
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
        ScsiCommand::ReserveUndisturbed if bus.is_disturbed(me, disk) => {
            return (bus.test(me, disk, now).at, Some(ScsiResult::Disturbed));
        }
        ScsiCommand::Reserve | ScsiCommand::ReserveUndisturbed => bus.reserve(me, disk, now),
        ScsiCommand::Release => bus.release(me, disk, now),
        ScsiCommand::Reset => bus.reset(me, ResetScope::Bus, now),
        ScsiCommand::Test => bus.test(me, disk, now),
        ScsiCommand::ResetDisk => bus.reset(me, ResetScope::Target(disk), now),
        ScsiCommand::Preempt => bus.preempt(me, disk, now),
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
    pub(crate) fn file(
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
        self.later(at, ScheduledWork::Answer(ClusterInput::File { ticket, result }), cx);
    }
}

/// Performs an operation on a node's local file, and returns its result and completion time.
pub(super) fn on_own_disk(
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
        FileOperation::List => {
            let cut = own_path("").len();
            return Ok(FileResult::Names(
                disk.names(path).iter().map(|name| name[cut..].into()).collect(),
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
        FileOperation::Replace(bytes) => {
            done(bus.write(node, disk, path, FileChange::Replace(&bytes), now))
        }
        FileOperation::ReplaceHive(hive) => {
            done(bus.write(node, disk, path, FileChange::Replace(&hive.bytes()), now))
        }
        FileOperation::Overwrite(bytes) => {
            done(bus.write(node, disk, path, FileChange::Overwrite(&bytes), now))
        }
        FileOperation::Append(bytes) => {
            done(bus.append(node, disk, path, &bytes, Flush::Through, now))
        }
        FileOperation::Delete => done(bus.delete(node, disk, path, now)),
        FileOperation::List => bus.list(node, disk, path, now).map(FileResult::Names),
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
