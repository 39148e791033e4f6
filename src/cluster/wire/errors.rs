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
    1 INVALID_FUNCTION "that cannot be done to it"
    2 FILE_NOT_FOUND "there is no such key or file"
    5 ACCESS_DENIED "access denied"
    112 DISK_FULL "the disk is full"
    145 NOT_EMPTY "the group still has resources"
    170 BUSY "it is busy"
    183 ALREADY_EXISTS "it is there already"
    1009 DATABASE_DAMAGED "the database is damaged"
    1062 SERVICE_NOT_ACTIVE "the cluster service does not run there"
    1067 TERMINATED "the process ended unexpectedly"
    1722 SERVER_UNAVAILABLE "the node does not answer"
    1726 CALL_FAILED "the connection to the node broke"
    5001 HAS_DEPENDENTS "other resources depend on it"
    5002 DEPENDENCY_NOT_FOUND "a dependency is not in its group"
    5004 NOT_ONLINE "the resource is not online"
    5007 RESOURCE_NOT_FOUND "there is no such resource"
    5009 CANT_EVICT_ACTIVE_NODE "a node that is up cannot be evicted"
    5012 GROUP_NOT_AVAILABLE "the group has no owner just now"
    5013 GROUP_NOT_FOUND "there is no such group"
    5015 NOT_POSSIBLE_OWNER "the node is no possible owner"
    5016 NOT_GROUP_OWNER "the group has moved meanwhile"
    5019 RESOURCE_ONLINE "the resource is online"
    5020 QUORUM_RESOURCE "the quorum resource cannot be deleted"
    5023 INVALID_STATE "it is on its way online or offline"
    5027 ONLINE_FAILED "the quorum resource did not come online"
    5028 LOG_NOT_USABLE "the quorum log cannot be used"
    5030 RECORD_EXCEEDS_MAX "the change is too large for the quorum log"
    5031 LOG_EXCEEDS_MAX "the quorum log is full"
    5033 NOT_ENOUGH_SPACE "the quorum disk has too little room"
    5041 JOIN_IN_PROGRESS "another node is joining"
    5042 NODE_NOT_FOUND "there is no such node"
    5050 NODE_DOWN "the node is down"
    5053 JOIN_NOT_IN_PROGRESS "no join is under way"
    5068 INVALID_ON_QUORUM "not with the quorum resource"
    5069 DEPENDENCY_NOT_ALLOWED "the dependency is not allowed"
    5070 NODE_PAUSED "the node is paused"
    5071 CANT_HOST "the node cannot host the resource"
    5073 SHUTTING_DOWN "the node is shutting down"
    5074 JOIN_ABORTED "the join was aborted"
    5075 INCOMPATIBLE_VERSIONS "the versions cannot be in one cluster"
    5083 SEQUENCE_CHANGED "the database has changed meanwhile"
    5893 OTHER_CLUSTER "the node belongs to another cluster"
    5908 GROUP_MOVING "the group is being moved already"
}

impl fmt::Display for ClusterError {
    /// Formats the error as in `there is no such group (error 5013)`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match NAMES.iter().find(|(number, _)| *number == self.0) {
            Some((_, words)) => write!(f, "{words} (error {})", self.0),
            None => write!(f, "Windows error {}", self.0),
        }
    }
}
