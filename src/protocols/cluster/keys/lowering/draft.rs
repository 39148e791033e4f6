//! A cluster while it is being read, with the tables that later checks point to.

use crate::keys::grammar::{ClusterKeys, GroupKeys};
use crate::keys::plan::ClusterPlan;
use crate::machines::config::{ClusterConfig, ResourceConfig, WitnessKind};
use crate::machines::wire::{DiskId, GroupId, ResourceId};
use winstorm_base::SortedMap;
use winstorm_language::document::{Span, Table};
use winstorm_netbios::keys::servers::WinsPlan;

/// A cluster definition that is still being read from the scenario file. The draft keeps the file's
/// tables so that errors can point to their source.
pub(super) struct Draft<'a> {
    /// The default settings of the WINS resource, if the cluster has one.
    pub(super) wins: Option<WinsPlan>,
    pub(super) witness: Option<WitnessKind>,
    /// Whether the version could be determined. If not, an error has been reported.
    pub(super) is_version_known: bool,
    pub(super) keys: &'a ClusterKeys<'a>,
    pub(super) span: Span,
    pub(super) plan: ClusterPlan,
    pub(super) groups: Vec<DraftGroup<'a>>,
    pub(super) resources: Vec<DraftResource<'a>>,
    /// The resources by key and group.
    pub(super) by_key: SortedMap<(String, GroupId), ResourceId>,
}

/// A group's key and settings in the scenario file.
pub(super) struct DraftGroup<'a> {
    pub(super) key: String,
    pub(super) keys: GroupKeys<'a>,
}

/// A resource's key and table in the scenario file. Resources that the setup program creates have
/// no table.
pub(super) struct DraftResource<'a> {
    pub(super) key: String,
    pub(super) group: GroupId,
    pub(super) span: Span,
    pub(super) table: Option<&'a Table>,
    /// Whether the resource's type and dependencies could be read. If not, an error has been
    /// reported and further checks are skipped.
    pub(super) known: bool,
}

impl<'a> Draft<'a> {
    pub(super) fn add_resource(&mut self, resource: DraftResource<'a>) {
        assert!(self.resources.last().is_none_or(|last| last.group <= resource.group));
        let id = ResourceId(self.resources.len() as u16);
        self.by_key.entry((resource.key.clone(), resource.group)).or_insert(id);
        self.resources.push(resource);
    }

    /// Returns the resources of `group`. They are adjacent, because the groups are read in order.
    pub(super) fn resources_of(&self, group: GroupId) -> &[DraftResource<'a>] {
        let start = self.resources.partition_point(|resource| resource.group < group);
        let end = self.resources.partition_point(|resource| resource.group <= group);
        &self.resources[start..end]
    }

    /// Returns the resource of `group` that has this key.
    pub(super) fn resource_in(&self, group: GroupId, key: &str) -> Option<ResourceId> {
        self.by_key.get(&(key.to_string(), group)).copied()
    }

    pub(super) fn config(&self) -> &ClusterConfig {
        &self.plan.config
    }

    pub(super) fn disk(&self, name: &str) -> Option<DiskId> {
        let place = self.config().disks.iter().position(|disk| disk.name == name);
        place.map(|place| DiskId(place as u16))
    }

    /// Returns all resources with their IDs.
    pub(super) fn numbered(&self) -> impl Iterator<Item = (ResourceId, &ResourceConfig)> {
        (0..).map(ResourceId).zip(&self.config().resources)
    }

    /// Returns the span of `key` in a resource's table, or that of the resource if the key is
    /// absent.
    pub(super) fn span_of(&self, id: ResourceId, key: &str) -> Span {
        let own = &self.resources[usize::from(id.0)];
        own.table.map_or(own.span, |table| table.span_or(key, own.span))
    }
}
