//! Event log entries, with their documented event IDs.

use super::wire::{ClusterError, DiskId, GroupId, NetworkId, NodeId, ResourceId};
use winstorm_registry::KeyPath;

/// Defines `ClusterEvent` from one line per event: the ID, the variant name, the fields and the
/// message.
macro_rules! events {
    ($($(#[$more:meta])* $id:literal $name:ident $({ $($field:ident: $type:ty),* })? $message:literal)*) => {
        /// An entry of the event log (source ClusSvc).
        #[derive(Clone, PartialEq, Eq, Debug)]
        pub enum ClusterEvent {$(
            #[doc = concat!($id, ": ", $message, ".")]
            $(#[$more])*
            $name $({ $(#[doc = concat!("Which ", stringify!($field), ".")] $field: $type),* })?,
        )*}

        impl ClusterEvent {
            /// All event IDs in ascending order.
            ///
            /// The list covers every event named in the Knowledge Base articles except 1012, which
            /// reports a node with the wrong OS version. That event cannot occur, because all nodes
            /// of a simulated cluster run the same version.
            pub const IDS: [u16; [$($id),*].len()] = [$($id),*];

            /// Returns the message of the event with this ID, without a final full stop, or `None`
            /// if the ID is not in [`ClusterEvent::IDS`].
            pub const fn message(id: u16) -> Option<&'static str> {
                match id {
                    $($id => Some($message),)*
                    _ => None,
                }
            }

            /// Returns the event ID.
            pub fn id(&self) -> u16 {
                match self {
                    $(ClusterEvent::$name { .. } => $id,)*
                }
            }
        }
    };
}

events! {
    1000 Fatal { error: ClusterError } "the cluster service encountered a fatal error"
    1006 HadToStop "the cluster service had to stop"
    1009 CannotJoinOrForm "the node could not join or form a cluster"
    1015 CheckpointRecordMissing "the quorum log has no checkpoint record"
    1016 CheckpointNotObtained "a checkpoint of the cluster database could not be created or read"
    1019 LogCorrupt "the quorum log is damaged or missing"
    1021 QuorumNearlyFull "the quorum disk is nearly full"
    1022 QuorumFull "the quorum disk is full, and the cluster service cannot start"
    1024 CheckpointNotRestored { resource: ResourceId, key: KeyPath }
        "a registry checkpoint could not be restored"
    1034 DiskMissing { disk: DiskId } "no disk has the signature that the resource expects"
    1035 DiskNotMounted { disk: DiskId } "a disk could not be mounted"
    /// A reservation renewal was not answered.
    1036 DiskSilent { disk: DiskId } "a disk is not responding"
    1038 ReservationLost { disk: DiskId } "the reservation of a disk was lost"
    1042 GenericServiceFailed { resource: ResourceId } "a Generic Service resource failed"
    1044 NetbiosInterfaceFailed { resource: ResourceId } "an IP Address resource could not create its NetBIOS interface"
    1045 TcpIpInterfaceFailed { resource: ResourceId } "an IP Address resource could not create its TCP/IP interface"
    1048 AdapterParameterInvalid { resource: ResourceId }
        "the parameters of an adapter do not match the cluster network"
    1052 NetworkNameFailed { resource: ResourceId } "a Network Name resource could not be brought online"
    1057 DatabaseNotOpened "the node's cluster database could not be read"
    1058 ResourceDllNotLoaded { resource: ResourceId } "a resource DLL could not be loaded"
    1063 ServiceStopped "the cluster service was stopped"
    1066 VolumeCorrupt { disk: DiskId } "the volume of a disk is damaged"
    1068 FileShareFailed { resource: ResourceId } "a file share could not be created"
    1069 ResourceFailed { resource: ResourceId } "a resource failed"
    1073 HaltedToStayConsistent { error: ClusterError }
        "the cluster service was halted to prevent an inconsistency"
    1079 JoinNoNetwork "a joining node cannot reach the cluster on any network"
    1080 QuorumWriteFailed { error: ClusterError } "a file on the quorum resource could not be written"
    1107 JoinConnectionFailed { network: NetworkId } "a joining node lost its connection on a network"
    1122 InterfaceResponded { node: NodeId, network: NetworkId } "communication with a network interface was restored"
    1123 InterfaceLost { node: NodeId, network: NetworkId } "communication with a network interface was lost"
    /// The interface's node has been lost.
    1126 InterfaceUnreachable { node: NodeId, network: NetworkId } "a network interface is unreachable"
    1127 InterfaceFailed { network: NetworkId } "a network interface has failed"
    1135 NodeRemoved { node: NodeId } "a node was removed from the cluster"
    /// `resource` identifies one of the resources that were running in the resource monitor when it
    /// died.
    1146 ResourceMonitorDied { resource: ResourceId } "a resource monitor terminated unexpectedly and is being restarted"
    1148 LogFatal "the cluster service cannot start because the quorum log is damaged or missing"
    1177 QuorumLost "the cluster service stops because quorum was lost"
    1196 DnsRegistrationFailed { resource: ResourceId } "a network name could not be registered in DNS"
    1205 GroupNotOnline { group: GroupId } "a group could not be brought completely online"
    1230 ResourceDeadlocked { resource: ResourceId }
        "a resource did not respond, so its host process is ended"
    1254 FailoverThresholdExceeded { group: GroupId } "a group has exceeded its failover threshold"
    1554 NoNetwork "the cluster service stops because the node has lost all networks"
    1561 DatabaseOutdated "the node's database is older than the tag on the witness"
    1562 WitnessUnhealthy "the witness failed its health check"
    1564 WitnessArbitrationFailed "the witness could not be used for an arbitration"
    1572 JoinNoHeartbeats "the node cannot join, because it does not reach all members"
    /// Logged by the new owner.
    1641 GroupMoved { group: GroupId } "a group has moved to this node"
    1650 HeartbeatsMissed { node: NodeId, network: NetworkId } "heartbeats on a route were missed"
    1672 NodeQuarantined { node: NodeId } "a node was quarantined"
    5398 TooFewVotesToStart "the cluster cannot start, because too few of its last voters are running"
}
