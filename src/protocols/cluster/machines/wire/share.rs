//! Messages between the quorum owner of a majority node set and the nodes' quorum shares, and between
//! a node and a file share or cloud witness.
//!
//! Windows reaches the shares by SMB (KB 258750). These messages use its TCP port, so that the same
//! filters apply, but their format is winstorm's own. On the stream, each has a frame:
//!
//! ```text
//! frame = length:u32 (big-endian, of the rest)  crc32:u32  message
//! ```

use super::layout::*;
use super::{NodeSet, WitnessRequest, WitnessResponse};

/// The TCP port of the quorum shares.
pub const SHARE_PORT: u16 = 445;

/// The TCP port of a cloud witness, which Windows reaches by HTTPS.
pub const CLOUD_PORT: u16 = 443;

/// The version of a whole replica. A later stamp compares as greater.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Stamp {
    /// The epoch of the quorum owner that wrote the replica; 0 if none has.
    pub epoch: u64,
    /// The number of changes to the files.
    pub version: u64,
    /// The nodes that had not been evicted at that version.
    pub nodes: NodeSet,
}

/// A file of a replica, or the bytes to append to one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareFile {
    /// The path, such as `MSCS\quolog.log`.
    pub path: String,
    /// The contents.
    pub bytes: Vec<u8>,
}

/// A change to one file of a replica.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum FileChange {
    /// Replaces the file atomically.
    Replace(ShareFile),
    /// Appends to the file.
    Append(ShareFile),
    /// Deletes the file with this path.
    Delete(String),
}

/// A request to a share.
#[derive(Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum ShareRequest {
    /// Asks for the replica, and for the promise to refuse owners from before `epoch`.
    Claim { epoch: u64 },
    /// Makes `files` the whole replica, with the version `stamp`.
    Install { stamp: Stamp, files: Vec<ShareFile> },
    /// Takes the replica from the version `base` to `stamp`. Without `changes`, the request only
    /// confirms that the sender is still the owner.
    Update { base: Stamp, stamp: Stamp, changes: Vec<FileChange> },
    /// A `request` to the witness of the `cluster` with this name.
    Witness { cluster: String, request: WitnessRequest },
}

/// The response of a share. It is sent when everything that the request wrote is durable.
#[derive(Clone, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum ShareResponse {
    /// Grants a claim, and returns the replica.
    Claimed { stamp: Stamp, files: Vec<ShareFile> },
    /// The replica has been installed or updated.
    Stored,
    /// The share has made its promise to an owner with this `epoch`.
    Superseded { epoch: u64 },
    /// The share is unreachable, its disk is full, or its replica is not the expected version.
    Failed,
    /// The response of a witness.
    Witness(WitnessResponse),
}

layout!(struct Stamp { epoch, version, nodes });
layout!(struct ShareFile { path, bytes as Counted });
layout!(enum FileChange {
    1 => Replace(file),
    2 => Append(file),
    3 => Delete(path),
});
layout!(enum ShareRequest {
    1 => Claim { epoch },
    2 => Install { stamp, files },
    3 => Update { base, stamp, changes },
    4 => Witness { cluster, request },
});
layout!(enum ShareResponse {
    1 => Claimed { stamp, files },
    2 => Stored,
    3 => Superseded { epoch },
    4 => Failed,
    5 => Witness(response),
});

/// Returns `message` in a frame.
pub fn frame<'a>(message: &impl Wire<'a>) -> Vec<u8> {
    let body = message.to_bytes();
    let checksum = crc32fast::hash(&body).to_le_bytes();
    let length = u32::try_from(checksum.len() + body.len()).expect("a message is below 4 GiB");
    [&length.to_be_bytes()[..], &checksum, &body].concat()
}

/// Removes the first frame from `received` and decodes its message. Returns `None` if the frame is
/// still incomplete.
///
/// # Errors
///
/// Fails if the frame is damaged. The stream cannot be used after that.
pub fn take_frame<T: for<'a> Wire<'a>>(received: &mut Vec<u8>) -> DecodeResult<Option<T>> {
    let Some((&length, rest)) = received.split_first_chunk() else { return Ok(None) };
    let length = u32::from_be_bytes(length);
    let Some(frame) = rest.get(..length as usize) else { return Ok(None) };
    let mut reader = ClusterReader::new(frame);
    let checksum = reader.u32()?;
    let body = reader.rest();
    if checksum != crc32fast::hash(body) {
        return Err(ClusterWireError::Checksum);
    }
    let message = T::decode(body)?;
    received.drain(..size_of::<u32>() + length as usize);
    Ok(Some(message))
}
