//! The resources that clients can do without.

use crate::machines::config::{ClusterConfig, ResourceConfig, ResourceKind};
use crate::machines::wire::{GroupId, ResourceId};
use winstorm_base::SortedSet;

/// Returns the resources of `config` whose failure is no outage, such as a witness or the telemetry service
/// of SQL Server.
///
/// Clients need the names of a group, the applications that they reach through its names or addresses, and
/// what those depend on. If a group has no such application, nothing shows what it is for, so they need
/// all of it. They also need any resource that is created during the run.
pub(crate) fn auxiliary_resources(config: &ClusterConfig) -> SortedSet<ResourceId> {
    let all = || (0..).map(ResourceId).zip(&config.resources);
    let mut with_application = SortedSet::<GroupId>::new();
    let mut with_name = SortedSet::<GroupId>::new();
    let mut pending = Vec::new();
    for (id, resource) in all() {
        if is_application(resource, config) {
            with_application.insert(resource.group);
            pending.push(id);
            pending.extend(disk_of_share(resource, config));
        } else if let ResourceKind::NetworkName { .. } = resource.kind {
            with_name.insert(resource.group);
            pending.push(id);
        }
    }

    let mut auxiliary = SortedSet::new();
    for (id, resource) in all() {
        let stands_for_name = matches!(resource.kind, ResourceKind::IpAddress { .. })
            && !with_name.contains(&resource.group);
        if with_application.contains(&resource.group) && !stands_for_name {
            auxiliary.insert(id);
        }
    }
    while let Some(id) = pending.pop() {
        if auxiliary.remove(&id) {
            pending.extend(&config.resources[usize::from(id.0)].depends_on);
        }
    }
    auxiliary.extend(config.witness_resource());
    auxiliary
}

/// Returns `true` if clients use `resource` directly.
fn is_application(resource: &ResourceConfig, config: &ClusterConfig) -> bool {
    use ResourceKind::*;
    match resource.kind {
        FileShare { .. } | AvailabilityGroup(_) | Wins { .. } | Dhcp { .. } => true,
        GenericService { .. } | GenericApplication { .. } => resource.depends_on.iter().any(|id| {
            matches!(
                config.resources[usize::from(id.0)].kind,
                NetworkName { .. } | IpAddress { .. }
            )
        }),
        PhysicalDisk { .. } | IpAddress { .. } | NetworkName { .. } | TimeService | Witness(_) => {
            false
        }
    }
}

/// Returns the disk with the folder of `resource`, if that is a file share. A share that lacks this
/// dependency stays online without its disk, but denies all access (Q174940).
fn disk_of_share(resource: &ResourceConfig, config: &ClusterConfig) -> Option<ResourceId> {
    let ResourceKind::FileShare { path, .. } = &resource.kind else { return None };
    let letter = path.chars().next()?.to_ascii_uppercase();
    for (id, other) in (0..).map(ResourceId).zip(&config.resources) {
        if let ResourceKind::PhysicalDisk { disk, .. } = other.kind
            && config.disks[usize::from(disk.0)].letter == letter
        {
            return Some(id);
        }
    }
    None
}
