//! The states of a resource (ClusAPI CLUSTER_RESOURCE_STATE).

/// The state of a resource.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum ResourceState {
    /// Not running, as somebody wished or because something it depends on is not there.
    #[default]
    Offline,
    /// On its way online.
    OnlinePending,
    /// Running.
    Online,
    /// On its way offline.
    OfflinePending,
    /// It failed, and is not tried again by itself for now.
    Failed,
}
