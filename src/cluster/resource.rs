//! The states of a resource (ClusAPI CLUSTER_RESOURCE_STATE).

/// The state of a resource.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum ResourceState {
    /// The resource is not running, either on request or because a dependency is unavailable.
    #[default]
    Offline,
    /// The resource is going online.
    OnlinePending,
    /// The resource is running.
    Online,
    /// The resource is going offline.
    OfflinePending,
    /// The resource has failed and is not being restarted automatically for now.
    Failed,
}
