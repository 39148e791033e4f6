//! Cluster error codes and their messages. The numbers are from Windows (WINERROR.H); the wording
//! is winstorm's own.

use super::layout::*;
use std::fmt;

/// The Windows error code with which a cluster request was refused.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ClusterError(pub u32);
layout!(struct ClusterError { 0 });

/// `Ok` is encoded as error code zero.
impl Wire<'_> for Result<(), ClusterError> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.err().map_or(0, |error| error.0).encode(out);
    }
    fn read(reader: &mut ClusterReader<'_>) -> DecodeResult<Self> {
        ClusterError::read(reader).map(|error| if error.0 == 0 { Ok(()) } else { Err(error) })
    }
}

/// Error 87: the cluster database cannot accept the change.
pub(crate) const INVALID_PARAMETER: ClusterError = ClusterError(87);

macro_rules! errors {
    ($($number:literal $name:ident $words:literal)*) => {
        $(#[doc = concat!("Error ", $number, ": ", $words, ".")]
        pub const $name: ClusterError = ClusterError($number);)*

        const NAMES: &[(u32, &str)] = &[$(($number, $words)),*];
    };
}

errors! {
    1 INVALID_FUNCTION "the operation is not valid for this object"
    2 FILE_NOT_FOUND "the key or file does not exist"
    5 ACCESS_DENIED "access denied"
    112 DISK_FULL "the disk is full"
    145 NOT_EMPTY "the group still has resources"
    183 ALREADY_EXISTS "the object already exists"
    1009 DATABASE_DAMAGED "the database is damaged"
    1062 SERVICE_NOT_ACTIVE "the cluster service is not running on the node"
    1067 TERMINATED "the process ended unexpectedly"
    1722 SERVER_UNAVAILABLE "the node is not responding"
    1726 CALL_FAILED "the connection to the node was lost"
    5001 HAS_DEPENDENTS "other resources depend on the resource"
    5002 DEPENDENCY_NOT_FOUND "a dependency is not in the resource's group"
    5004 NOT_ONLINE "the resource is not online"
    5007 RESOURCE_NOT_FOUND "the resource does not exist"
    5009 CANT_EVICT_ACTIVE_NODE "a node that is up cannot be evicted"
    5010 OBJECT_EXISTS "the object already exists"
    5012 GROUP_NOT_AVAILABLE "the group currently has no owner"
    5013 GROUP_NOT_FOUND "the group does not exist"
    5015 NOT_POSSIBLE_OWNER "the node is not a possible owner"
    5016 NOT_GROUP_OWNER "the node no longer owns the group"
    5019 RESOURCE_ONLINE "the resource is online"
    5020 QUORUM_RESOURCE "the quorum resource cannot be deleted"
    5023 INVALID_STATE "the resource or group is in a pending state"
    5027 ONLINE_FAILED "the quorum resource did not come online"
    5028 LOG_NOT_USABLE "the quorum log cannot be used"
    5030 RECORD_EXCEEDS_MAX "the change is too large for the quorum log"
    5031 LOG_EXCEEDS_MAX "the quorum log is full"
    5033 NOT_ENOUGH_SPACE "the quorum disk does not have enough free space"
    5041 JOIN_IN_PROGRESS "another node is joining"
    5042 NODE_NOT_FOUND "the node does not exist"
    5050 NODE_DOWN "the node is down"
    5053 JOIN_NOT_IN_PROGRESS "no join is in progress"
    5068 INVALID_ON_QUORUM "the operation is not allowed on the quorum resource"
    5069 DEPENDENCY_NOT_ALLOWED "the dependency is not allowed"
    5070 NODE_PAUSED "the node is paused"
    5071 CANT_HOST "the node cannot host the resource"
    5073 SHUTTING_DOWN "the node is shutting down"
    5074 JOIN_ABORTED "the join was aborted"
    5075 INCOMPATIBLE_VERSIONS "the nodes have incompatible versions"
    5083 SEQUENCE_CHANGED "the database changed during the operation"
    5893 OTHER_CLUSTER "the node belongs to another cluster"
    5908 GROUP_MOVING "the group is already being moved"
    5925 NO_QUORUM "the members would not have a majority of the votes"
    5939 LAST_NODE "the last node of a cluster cannot be evicted"
}

impl fmt::Display for ClusterError {
    /// Formats the error as in `the group does not exist (error 5013)`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match NAMES.iter().find(|(number, _)| *number == self.0) {
            Some((_, words)) => write!(f, "{words} (error {})", self.0),
            None => write!(f, "Windows error {}", self.0),
        }
    }
}
