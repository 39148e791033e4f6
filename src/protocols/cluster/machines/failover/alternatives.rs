//! "Or" dependencies: a resource that needs only one of several others, typically a network name with
//! an address in each subnet (`Set-ClusterResourceDependency`).

use super::Failover;
use super::resource::Phase;
use crate::machines::config::ResourceConfig;
use crate::machines::context::Context;
use crate::machines::wire::{GroupId, ResourceId};

impl Failover {
    /// Returns `true` if `id` has dependents, and each of them has an alternative that passes `test`.
    pub(crate) fn is_replaceable(&self, id: ResourceId, test: impl Fn(ResourceId) -> bool) -> bool {
        let Some(resource) = self.resources.get(&id) else { return false };
        let dependents =
            resource.needed_by.iter().map(|dependent| &self.resources[dependent].config);
        ResourceConfig::is_replaceable(id, dependents, test)
    }

    /// Determines which addresses of a group stay offline on this node.
    pub(super) fn mark_standby_addresses(&mut self, group: GroupId, cx: &Context<'_>) {
        for id in self.groups[&group].alternatives.clone() {
            let is_local = |id| {
                self.resource_config(id)
                    .is_some_and(|config| !cx.config.is_foreign_address(&config.kind, cx.me))
            };
            let is_standby = !is_local(id) && self.is_replaceable(id, is_local);
            self.resource_mut(id).is_standby = is_standby;
        }
    }

    /// Returns `true` if a resource that is not available may start or stop without waiting for a
    /// dependent to go offline.
    pub(super) fn is_unused(&self, id: ResourceId) -> bool {
        let resource = &self.resources[&id];
        if resource.progress.are_dependents_idle() {
            return true;
        }
        // A dependent that is runnable without this resource is using an alternative.
        let does_without = |dependent| {
            let progress = &self.resources[dependent].progress;
            progress.phase() == Phase::Idle || progress.is_runnable()
        };
        self.groups[&resource.config.group].alternatives.contains(&id)
            && resource.needed_by.iter().all(does_without)
    }
}
