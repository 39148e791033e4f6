//! Builds the dependency graph of the resources, and propagates changes of phase through it.

use super::{GroupProgress, Progress};
use crate::machines::failover::Failover;
use crate::machines::failover::group::{Activity, Group};
use crate::machines::failover::resource::{Hold, Phase, Resource};
use crate::machines::wire::{GroupId, NodeSet, ResourceId};
use winstorm_base::{SortedMap, SortedSet};

impl Failover {
    /// Removes all dependencies, so that resources can be dropped and replaced.
    pub(in crate::machines::failover) fn clear_dependencies(&mut self) {
        for resource in self.resources.values_mut() {
            let Progress { phase, hold, .. } = resource.progress;
            resource.progress = Progress { phase, hold, ..Progress::default() };
            resource.needs.clear();
            resource.is_standby = false;
            resource.needed_by.clear();
        }
        for group in self.groups.values_mut() {
            group.progress = GroupProgress::default();
            group.contents.clear();
            group.alternatives.clear();
            group.resources.clear();
            group.possible_owners = NodeSet::from_bits(u64::MAX);
            group.reconciled = None;
        }
    }

    /// Computes the dependencies in both directions and sorts each group's resources topologically.
    /// Call [`Failover::clear_dependencies`] first.
    ///
    /// A resource that is part of a cycle or depends on a missing resource is left out of the order
    /// and never starts.
    pub(in crate::machines::failover) fn resolve_dependencies(
        &mut self,
        quorum: Option<ResourceId>,
    ) {
        let quorum_group =
            quorum.and_then(|id| self.resource_config(id)).map(|config| config.group);
        let ids: Vec<ResourceId> = self.resources.keys().copied().collect();
        for &id in &ids {
            let resource = &self.resources[&id];
            let group = resource.config.group;
            let is_busy = resource.phase() != Phase::Idle;
            let mut needs = resource.config.depends_on.clone();
            // The quorum resource starts first and stops last in its group, because it stores the
            // checkpoints of the others.
            if quorum == Some(id) {
                needs.clear();
            } else if quorum_group == Some(group) {
                needs.extend(quorum);
            }
            needs.sort_unstable();
            needs.dedup();
            for on in &needs {
                if let Some(on) = self.resources.get_mut(on) {
                    on.needed_by.push(id);
                    on.progress.busy_dependents += usize::from(is_busy);
                }
            }
            for &on in &needs {
                if self.resources[&id].config.or_group_of(on).is_some()
                    && self.resource_config(on).is_some_and(|config| config.group == group)
                {
                    self.group_mut(group).alternatives.insert(on);
                }
            }
            let resource = self.resource_mut(id);
            resource.progress.unavailable_needs = needs.len();
            resource.needs = needs;
            self.group_mut(group).contents.push(id);
        }
        self.sort_topologically(&ids);
        for (&id, group) in &mut self.groups {
            group.holds_quorum = quorum.is_some() && group.resources.first() == quorum.as_ref();
            group.follows_quorum = group.holds_quorum || id == GroupId(0);
        }
    }

    /// Appends each resource to its group after all of its dependencies, lowest ID first. `ids`
    /// lists all resources in ascending order.
    fn sort_topologically(&mut self, ids: &[ResourceId]) {
        let mut unsorted_needs = vec![0; ids.last().map_or(0, |last| usize::from(last.0) + 1)];
        let mut ready = SortedSet::new();
        for (&id, resource) in &self.resources {
            unsorted_needs[usize::from(id.0)] = resource.needs.len();
            if resource.needs.is_empty() {
                ready.insert(id);
            }
        }
        while let Some(id) = ready.pop_first() {
            let resource = self.resources.get_mut(&id).expect("the resource exists");
            let group_id = resource.config.group;
            let group = self.groups.get_mut(&group_id).expect("a resource belongs to a group");
            resource.progress.rank = Some(group.resources.len());
            group.resources.push(id);
            group.progress.busy += usize::from(resource.phase() != Phase::Idle);
            group.possible_owners = group.possible_owners.intersection(resource.possible_owners());
            for dependent in &self.resources[&id].needed_by {
                if self.resources[dependent].config.group == group_id {
                    let left = &mut unsorted_needs[usize::from(dependent.0)];
                    *left -= 1;
                    if *left == 0 {
                        ready.insert(*dependent);
                    }
                }
            }
        }
    }

    pub(in crate::machines::failover) fn set_phase(&mut self, id: ResourceId, phase: Phase) {
        let resource = self.resource_mut(id);
        let was_busy = std::mem::replace(&mut resource.progress.phase, phase) != Phase::Idle;
        let is_busy = phase != Phase::Idle;
        if is_busy != was_busy {
            let group = resource.config.group;
            let rank = resource.progress.rank;
            let needs = std::mem::take(&mut resource.needs);
            for &on in &needs {
                if let Some(resource) = self.resources.get_mut(&on)
                    && count(&mut resource.progress.busy_dependents, is_busy) == 0
                {
                    self.mark_changed(on);
                }
            }
            self.resource_mut(id).needs = needs;
            if rank.is_some() {
                count(&mut self.group_mut(group).progress.busy, is_busy);
            }
            count(&mut self.monitored, is_busy);
        }
        self.mark_changed(id);
    }

    pub(in crate::machines::failover) fn set_hold(&mut self, id: ResourceId, hold: Hold) {
        self.resource_mut(id).progress.hold = hold;
        self.mark_changed(id);
    }

    /// Determines which resources of a group are runnable, and returns in dependency order those
    /// that may have to be started or stopped since the previous call.
    ///
    /// Set `is_all` if something has changed that concerns every resource of the group.
    pub(in crate::machines::failover) fn take_changed(
        &mut self,
        id: GroupId,
        is_all: bool,
    ) -> Vec<ResourceId> {
        let group = self.groups.get_mut(&id).expect("the group exists");
        if is_all {
            group.progress.changed.extend(0..group.resources.len());
        }
        // Whether an alternative may start or stop also depends on the others. There are only a few.
        for alternative in &group.alternatives {
            group.progress.changed.extend(self.resources[alternative].progress.rank);
        }
        let mut changed = Vec::new();
        while let Some(rank) = group.progress.changed.pop_first() {
            let id = group.resources[rank];
            changed.push(id);
            let are_needs_met = are_needs_met(&self.resources, id);
            let resource = self.resources.get_mut(&id).expect("the resource exists");
            let is_wanted = group.wants(resource);
            let progress = &mut resource.progress;
            progress.is_runnable = is_wanted && progress.hold == Hold::Free && are_needs_met;
            let is_available = progress.is_runnable && progress.phase == Phase::Online;
            if std::mem::replace(&mut progress.is_available, is_available) == is_available {
                continue;
            }
            for dependent in resource.needed_by.clone() {
                let progress = &mut self.resources.get_mut(&dependent).expect("it exists").progress;
                count(&mut progress.unavailable_needs, !is_available);
                // A dependent in another group has no rank.
                group.progress.changed.extend(progress.rank);
            }
        }
        changed
    }

    /// Returns `true` if none of the group's resources is running on this node, other than a
    /// [retained quorum resource](Failover::is_retained_quorum).
    pub(in crate::machines::failover) fn is_idle(&self, group: &Group) -> bool {
        let is_retaining = group.holds_quorum
            && group.activity == Activity::Closing
            && self.resources[&group.resources[0]].phase() != Phase::Idle;
        group.progress.busy == usize::from(is_retaining)
    }

    fn mark_changed(&mut self, id: ResourceId) {
        let resource = &self.resources[&id];
        if let (group, Some(rank)) = (resource.config.group, resource.progress.rank) {
            self.group_mut(group).progress.changed.insert(rank);
        }
    }

    /// Asserts that the counts of a group that has just been passed to [`Failover::take_changed`]
    /// agree with a computation from scratch.
    #[cfg(test)]
    pub(in crate::machines::failover) fn assert_counts(&self, id: GroupId) {
        let group = &self.groups[&id];
        let is_busy = |id: &&ResourceId| self.resources[*id].phase() != Phase::Idle;
        assert_eq!(self.monitored, self.resources.keys().filter(is_busy).count());
        assert_eq!(group.progress.busy, group.resources.iter().filter(is_busy).count());
        let mut available = Vec::new();
        for id in &group.resources {
            let resource = &self.resources[id];
            let progress = &resource.progress;
            let is_runnable = group.wants(resource)
                && progress.hold == Hold::Free
                && resource.needs.iter().all(|&on| {
                    available.contains(&on)
                        || resource.config.has_alternative(on, |other| available.contains(&other))
                });
            assert_eq!(progress.is_runnable, is_runnable, "{id:?}");
            assert_eq!(progress.busy_dependents, resource.needed_by.iter().filter(is_busy).count());
            if is_runnable && progress.phase == Phase::Online {
                available.push(*id);
            }
        }
    }
}

/// Returns `true` if each dependency of the resource `id` is available, or has an alternative that is.
fn are_needs_met(resources: &SortedMap<ResourceId, Box<Resource>>, id: ResourceId) -> bool {
    let Resource { config, needs, progress, .. } = &*resources[&id];
    if config.or_groups.is_empty() {
        return progress.unavailable_needs == 0;
    }
    let is_available = |on| resources.get(&on).is_some_and(|needed| needed.progress.is_available);
    needs.iter().all(|&on| is_available(on) || config.has_alternative(on, is_available))
}

/// Increments `counter` if `is_up` is set, decrements it otherwise, and returns the new value.
fn count(counter: &mut usize, is_up: bool) -> usize {
    *counter = if is_up { *counter + 1 } else { *counter - 1 };
    *counter
}
