//! Merges the listings of all sources into the description of one cluster. Nothing is guessed here.

use crate::facts::{
    Citation, ClusterListing, ClusterObject, Export, ExportWarning, Keyword, ObjectKind,
    ObjectName, Property, PropertyValue,
};
use crate::formats::{CUT_OFF, LineIssue};
use thiserror::Error;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SortedMap, SortedSet};

const AMBIGUOUS_OWNERS: LineIssue = LineIssue::warning(
    "these may be the owners of a group or of a resource, and were ignored; paste the command line too",
);
const NO_GROUP: LineIssue = LineIssue::warning(
    "the group of this resource is unknown, so it was ignored; add the output of `Get-ClusterResource | \
     Format-List *`",
);

/// The reason why exports do not give the scenario of a cluster.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum ClusterImportError {
    /// The listings belong to different clusters. Each item is a cluster's name or nodes, and a line.
    #[error(
        "the sources describe more than one cluster: {}; import the files of each cluster separately",
        .0.join(", and ")
    )]
    SeveralClusters(Vec<String>),
    /// No listing names a node.
    #[error(
        "the sources name no node of the cluster; add the output of `Get-ClusterNode | Format-List *`"
    )]
    NoNodes,
}

/// Everything that the sources say about a cluster.
#[derive(Default)]
pub(super) struct Description {
    pub cluster: ClusterObject,
    /// The nodes in the order of their IDs, as far as those are known. Never empty.
    pub nodes: Vec<ClusterObject>,
    pub groups: Vec<Group>,
    pub networks: Vec<ClusterObject>,
    pub interfaces: Vec<ClusterObject>,
    pub fault_domains: Vec<ClusterObject>,
    pub has_shared_volumes: bool,
    pub contradictions: Vec<String>,
    pub warnings: Vec<ExportWarning>,
}

/// A group with those of its resources that the sources show.
pub(super) struct Group {
    pub object: ClusterObject,
    pub resources: Vec<ClusterObject>,
}

/// The objects so far, in order of their first mention.
#[derive(Default)]
struct Merger {
    objects: SortedMap<ObjectKind, Vec<ClusterObject>>,
    /// The position of each object in its list, by its kind and [`ObjectName::key`].
    positions: SortedMap<(ObjectKind, String), usize>,
    contradictions: Vec<String>,
    warnings: Vec<ExportWarning>,
}

impl Description {
    /// Merges the listings of `exports`, whose names must have been unified.
    pub(super) fn merge(exports: &[Export]) -> Result<Description, ClusterImportError> {
        let listings = Vec::from_iter(exports.iter().flat_map(|export| &export.cluster));
        let name = only_cluster_name(&listings)?;
        check_same_nodes(&listings)?;

        let mut merger = Merger::default();
        let mut interfaces = Vec::new();
        for listing in &listings {
            match listing.kind {
                ObjectKind::GroupOrResource => {}
                ObjectKind::Interface => interfaces.extend_from_slice(&listing.objects),
                kind => merger.add_all(kind, listing),
            }
        }
        for listing in &listings {
            merger.add_mentioned(listing);
        }
        for listing in listings.iter().filter(|listing| listing.kind == ObjectKind::GroupOrResource)
        {
            merger.add_owners(listing);
        }

        let mut nodes = merger.take(ObjectKind::Node);
        if nodes.is_empty() {
            return Err(ClusterImportError::NoNodes);
        }
        nodes.sort_by_key(|node| node.number(Property::Id).unwrap_or(u32::MAX));
        let groups = merger.take_groups();
        Ok(Description {
            cluster: ClusterObject {
                name,
                ..merger.take(ObjectKind::Cluster).pop().unwrap_or_default()
            },
            nodes,
            groups,
            networks: merger.take(ObjectKind::Network),
            interfaces,
            fault_domains: merger.take(ObjectKind::FaultDomain),
            has_shared_volumes: !merger.take(ObjectKind::SharedVolume).is_empty(),
            contradictions: merger.contradictions,
            warnings: merger.warnings,
        })
    }

    /// Returns the position of the node called `name`.
    pub(super) fn node(&self, name: &ObjectName) -> Option<usize> {
        let key = name.key();
        self.nodes.iter().position(|node| node.name.key() == key)
    }

    /// Returns the position of the node that owns `group`.
    pub(super) fn owner_of(&self, group: &Group) -> Option<usize> {
        let mut objects = [&group.object].into_iter().chain(&group.resources);
        self.node(objects.find_map(|object| object.name_in(Property::OwnerNode))?)
    }

    pub(super) fn resources(&self) -> impl Iterator<Item = &ClusterObject> {
        self.groups.iter().flat_map(|group| &group.resources)
    }

    /// Returns the site of `node`. A rack and a chassis may lie between the two.
    pub(super) fn site_of<'a>(&'a self, node: &'a ClusterObject) -> Option<&'a ObjectName> {
        let domain = |name: &ObjectName| {
            self.fault_domains.iter().find(|domain| domain.name.key() == name.key())
        };
        let mut name = &node.name;
        for _level in ["chassis", "rack", "site"] {
            let has_child = |parent: &&ClusterObject| {
                parent.names(Property::ChildrenNames).iter().any(|child| child.key() == name.key())
            };
            let named =
                domain(name).and_then(|child| child.name_in(Property::ParentName)).and_then(domain);
            let Some(parent) = named.or_else(|| self.fault_domains.iter().find(has_child)) else {
                break;
            };
            if parent.keyword(Property::Type) == Some(Keyword::Site) {
                return Some(&parent.name);
            }
            name = &parent.name;
        }
        node.name_in(Property::FaultDomain)
    }
}

impl Merger {
    fn add_all(&mut self, kind: ObjectKind, listing: &ClusterListing) {
        for object in &listing.objects {
            self.add(kind, object);
        }
    }

    fn add(&mut self, kind: ObjectKind, new: &ClusterObject) {
        // There is only one cluster, but not every listing names it.
        let key = if kind == ObjectKind::Cluster { String::new() } else { new.name.key() };
        let objects = self.objects.entry(kind).or_default();
        let position = *self.positions.entry((kind, key)).or_insert(objects.len());
        if position == objects.len() {
            objects.push(ClusterObject { facts: Vec::new(), ..new.clone() });
            if new.name.is_cut() {
                self.warnings.push(CUT_OFF.at(new.at.clone()));
            }
        }
        let known = &mut objects[position].facts;
        for fact in &new.facts {
            // A resource may have many checkpoints, which are a fact each.
            let is_rival = |property| property == fact.property && property != Property::Checkpoint;
            match known.iter().find(|earlier| is_rival(earlier.property)) {
                Some(earlier) if earlier.value != fact.value => self.contradictions.push(format!(
                    "{}: {} differs from {}, which is used",
                    fact.at,
                    fact.property.name(),
                    earlier.at
                )),
                Some(_) => {}
                None => known.push(fact.clone()),
            }
        }
    }

    /// Adds the nodes, groups and networks that `listing` refers to, in case their own listing is missing.
    fn add_mentioned(&mut self, listing: &ClusterListing) {
        for fact in listing.objects.iter().flat_map(|object| &object.facts) {
            let (Some(kind), PropertyValue::Names(names)) =
                (fact.property.refers_to(), &fact.value)
            else {
                continue;
            };
            for name in names {
                // A node whose name is cut off is probably one of the others.
                if kind == ObjectKind::Node && name.is_cut() && !self.has(kind, name) {
                    self.warnings.push(CUT_OFF.at(fact.at.clone()));
                } else if matches!(kind, ObjectKind::Node | ObjectKind::Group | ObjectKind::Network)
                {
                    self.add(
                        kind,
                        &ClusterObject {
                            at: fact.at.clone(),
                            name: name.clone(),
                            facts: Vec::new(),
                        },
                    );
                }
            }
        }
    }

    /// Adds a listing of `Get-ClusterOwnerNode` without its command line. A group and its main resource
    /// often have the same name, so the listing as a whole decides.
    fn add_owners(&mut self, listing: &ClusterListing) {
        let count =
            |kind| listing.objects.iter().filter(|object| self.has(kind, &object.name)).count();
        let (groups, resources) = (count(ObjectKind::Group), count(ObjectKind::Resource));
        if groups > resources {
            self.add_all(ObjectKind::Group, listing);
        } else if resources > groups {
            self.add_all(ObjectKind::Resource, listing);
        } else {
            self.warnings.push(AMBIGUOUS_OWNERS.at(listing.objects[0].at.clone()));
        }
    }

    fn has(&self, kind: ObjectKind, name: &ObjectName) -> bool {
        self.positions.contains_key(&(kind, name.key()))
    }

    fn take(&mut self, kind: ObjectKind) -> Vec<ClusterObject> {
        self.objects.remove(&kind).unwrap_or_default()
    }

    fn take_groups(&mut self) -> Vec<Group> {
        let objects = self.take(ObjectKind::Group).into_iter();
        let mut groups =
            Vec::from_iter(objects.map(|object| Group { object, resources: Vec::new() }));
        for resource in self.take(ObjectKind::Resource) {
            match resource.name_in(Property::OwnerGroup) {
                Some(name) => groups[self.positions[&(ObjectKind::Group, name.key())]]
                    .resources
                    .push(resource),
                None => self.warnings.push(NO_GROUP.at(resource.at)),
            }
        }
        groups
    }
}

/// Returns the name of the cluster, which is empty if no listing has it.
fn only_cluster_name(listings: &[&ClusterListing]) -> Result<ObjectName, ClusterImportError> {
    let mut names: Vec<(&ObjectName, &Citation)> = Vec::new();
    for listing in listings {
        for object in &listing.objects {
            let own = (listing.kind == ObjectKind::Cluster).then_some(&object.name);
            if let Some(name) = own.or(object.name_in(Property::Cluster))
                && !name.0.is_empty()
                && names.iter().all(|(known, _)| *known != name)
            {
                names.push((name, &object.at));
            }
        }
    }
    if names.len() > 1 {
        let clusters = names.iter().map(|(name, at)| format!("{} ({at})", name.0));
        return Err(ClusterImportError::SeveralClusters(clusters.collect()));
    }
    Ok(names.first().map(|(name, _)| (*name).clone()).unwrap_or_default())
}

/// Checks that every listing that names nodes shares one with the first list of several nodes.
fn check_same_nodes(listings: &[&ClusterListing]) -> Result<(), ClusterImportError> {
    let is_roster =
        |listing: &&&ClusterListing| listing.kind == ObjectKind::Node && listing.objects.len() > 1;
    let Some(roster) = listings.iter().find(is_roster) else { return Ok(()) };
    let members = nodes_in(roster);
    for listing in listings {
        // Lists that name their cluster have been compared already.
        if [roster, listing]
            .iter()
            .all(|listing| listing.objects[0].value(Property::Cluster).is_some())
        {
            continue;
        }
        let nodes = nodes_in(listing);
        if !nodes.is_empty() && !nodes.iter().any(|node| members.contains(node)) {
            let describe = |listing: &ClusterListing| {
                format!(
                    "one with {} ({})",
                    abbreviate_list(nodes_in(listing)),
                    listing.objects[0].at
                )
            };
            return Err(ClusterImportError::SeveralClusters(vec![
                describe(roster),
                describe(listing),
            ]));
        }
    }
    Ok(())
}

fn nodes_in(listing: &ClusterListing) -> SortedSet<&str> {
    let mut names = Vec::new();
    for object in &listing.objects {
        names.extend((listing.kind == ObjectKind::Node).then_some(&object.name));
        for property in [Property::OwnerNode, Property::OwnerNodes, Property::Node] {
            names.extend(object.names(property));
        }
    }
    names.into_iter().filter(|name| !name.is_cut()).map(|name| name.0.as_str()).collect()
}
