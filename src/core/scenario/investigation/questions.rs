//! The questions about registry values and services that pass between investigators.

use super::values::ValueTest;
use winstorm_base::SimTime;
use winstorm_registry::KeyPath;
use winstorm_sim::HostId;

/// The question why a registry change did not reach a host, or was undone there by something other
/// than a step or a program. The answer comes from the plugin that copies keys between hosts.
pub struct UnreplicatedValue {
    /// The host that lacks the change.
    pub host: HostId,
    /// The key that contains the value.
    pub key: KeyPath,
    /// A noun phrase for the value, such as `Limit in Software\Inventory`.
    pub description: String,
    /// The host on which the change was made.
    pub written_on: HostId,
    /// The time of the change, or `None` if that host had the value from the start.
    pub written_at: Option<SimTime>,
}

/// The question why the plugin that starts and stops a service is not running it on a host.
pub struct UnstartedService {
    /// The host on which the service should run.
    pub host: HostId,
    /// The name of the service.
    pub service: String,
}

/// The question why a service that was started is not running.
pub struct FailedService {
    /// The host on which the service was started.
    pub host: HostId,
    /// The name of the service.
    pub service: String,
    /// Whether the service failed while it was starting rather than running.
    pub at_start: bool,
}

/// The question why a host lacks a registry value that one of its services needs.
pub(crate) struct MissingValue {
    pub host: HostId,
    pub test: ValueTest,
}
