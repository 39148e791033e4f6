//! A node's quorum share, which keeps one replica of the files of a majority node set.
//!
//! The share is a folder on the node's local disk, and works whether or not the cluster service
//! runs. [`super::replicas`] describes the protocol.

use super::log::LOG;
use crate::machines::io::{FileOperation, FileResult};
use crate::machines::wire::{FileChange, ShareFile, ShareRequest, ShareResponse, Stamp, Wire};
use crate::machines::witness::{self, Served};

/// The folder with the files of the quorum.
pub(crate) const FOLDER: &str = r"MSCS\";

/// The file with the epoch of the latest promise and the stamp of the replica. It fits in one
/// sector, so that a power cut cannot tear it.
const STATE: &str = "MSCS.state";

/// Performs an operation on a file of the share. Writes must become durable in order.
pub(crate) type FileAccess<'a> = &'a mut dyn FnMut(&str, FileOperation) -> FileResult;

/// Carries out `request`. The caller sends the response once the writes are durable.
pub(crate) fn serve(request: ShareRequest, disk: FileAccess<'_>) -> ShareResponse {
    try_serve(request, disk).unwrap_or(ShareResponse::Failed)
}

fn try_serve(request: ShareRequest, disk: FileAccess<'_>) -> Option<ShareResponse> {
    // A new or reinstalled node has no such file.
    let (promised, stored): (u64, Stamp) = Wire::decode(&read(STATE, disk)?).unwrap_or_default();
    let superseded = Some(ShareResponse::Superseded { epoch: promised });
    let stamp = match request {
        ShareRequest::Witness { cluster, request } => {
            let path = witness::share_file(&cluster);
            let Served { response, contents } = witness::serve(request, &read(&path, disk)?);
            if let Some(bytes) = contents {
                apply(FileChange::Replace(ShareFile { path, bytes }), disk)?;
            }
            return Some(ShareResponse::Witness(response));
        }
        ShareRequest::Claim { epoch } if epoch <= promised => return superseded,
        ShareRequest::Claim { epoch } => {
            write_state(epoch, stored, disk)?;
            let mut files = Vec::new();
            for path in list(disk)? {
                files.push(ShareFile { bytes: read(&path, disk)?, path });
            }
            return Some(ShareResponse::Claimed { stamp: stored, files });
        }
        ShareRequest::Install { stamp, .. } | ShareRequest::Update { stamp, .. }
            if stamp.epoch < promised =>
        {
            return superseded;
        }
        // The request was delayed on a connection that its sender has given up.
        ShareRequest::Install { stamp, .. } if stamp < stored => return None,
        ShareRequest::Install { stamp, files } => {
            install(files, disk)?;
            stamp
        }
        ShareRequest::Update { base, .. } if base != stored => return None,
        ShareRequest::Update { stamp, changes, .. } => {
            for change in changes {
                apply(change, disk)?;
            }
            stamp
        }
    };
    // The stamp is written last, so that it never claims more than the files hold.
    if stamp != stored {
        write_state(stamp.epoch, stamp, disk)?;
    }
    Some(ShareResponse::Stored)
}

/// Replaces all files. At every moment, the hive checkpoint to which the log refers exists.
fn install(files: Vec<ShareFile>, disk: FileAccess<'_>) -> Option<()> {
    let mut obsolete = list(disk)?;
    obsolete.retain(|old| !files.iter().any(|file| file.path.eq_ignore_ascii_case(old)));
    let (log, others): (Vec<_>, Vec<_>) =
        files.into_iter().partition(|file| file.path.eq_ignore_ascii_case(LOG));
    for file in others.into_iter().chain(log) {
        if read(&file.path, disk)? != file.bytes {
            apply(FileChange::Replace(file), disk)?;
        }
    }
    obsolete.into_iter().try_for_each(|path| apply(FileChange::Delete(path), disk))
}

fn apply(change: FileChange, disk: FileAccess<'_>) -> Option<()> {
    let result = match change {
        FileChange::Replace(file) => disk(&file.path, FileOperation::Replace(file.bytes)),
        FileChange::Append(file) => disk(&file.path, FileOperation::Append(file.bytes)),
        FileChange::Delete(path) => disk(&path, FileOperation::Delete),
    };
    (result == FileResult::Done).then_some(())
}

fn write_state(promised: u64, stamp: Stamp, disk: FileAccess<'_>) -> Option<()> {
    let result = disk(STATE, FileOperation::Overwrite((promised, stamp).to_bytes()));
    (result == FileResult::Done).then_some(())
}

/// Returns the bytes of a file, which are empty if it is missing, or `None` if the disk fails.
fn read(path: &str, disk: FileAccess<'_>) -> Option<Vec<u8>> {
    let FileResult::Content(bytes) = disk(path, FileOperation::Read) else { return None };
    Some(bytes.unwrap_or_default())
}

fn list(disk: FileAccess<'_>) -> Option<Vec<String>> {
    let FileResult::Names(names) = disk(FOLDER, FileOperation::List) else { return None };
    Some(names)
}
