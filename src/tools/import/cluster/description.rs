//! Merges the listings of all sources into the description of one cluster. Nothing is guessed here.

use crate::facts::{
    Citation, ClusterListing, ClusterObject, Export, ExportWarning, Keyword, ObjectKind,
    ObjectName, Property, PropertyValue, ResourceType,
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
const OTHER_NODES: LineIssue = LineIssue::warning(
    "this replica is on no node of the cluster, so its group's replicas were ignored; they may be of \
     another cluster, or on a failover cluster instance",
);
const OTHER_GROUP: LineIssue = LineIssue::warning(
    "the cluster has no availability group of this name, so these replicas were ignored",
);
const UNNAMED_GROUP: LineIssue = LineIssue::warning(
    "the group of these replicas is unknown, so they were ignored; add the column `name` of \
     sys.availability_groups",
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
    /// The replica at this line has modes that SQL Server refuses.
    #[error(
        "{0}: automatic failover needs synchronous commit, but this replica is asynchronous; correct one of \
         its modes"
    )]
    AutomaticAsynchronous(Citation),
}

/// Everything that the sources say about a cluster.
#[derive(Default)]
pub(super) struct Description {
    pub cluster: ClusterObject,
    /// The nodes in the order of their IDs, as far as those are known. Never empty.
    pub nodes: Vec<ClusterObject>,
    pub groups: Vec<Group>,
    /// Whether the cluster's own listings name any group.
    pub lists_groups: bool,
    pub networks: Vec<ClusterObject>,
    pub interfaces: Vec<ClusterObject>,
    pub fault_domains: Vec<ClusterObject>,
    pub has_shared_volumes: bool,
    pub contradictions: Vec<String>,
    pub warnings: Vec<ExportWarning>,
}

/// A group with those of its resources that the sources show.
#[derive(Default)]
pub(super) struct Group {
    pub object: ClusterObject,
    pub resources: Vec<ClusterObject>,
    /// The replicas that SQL Server lists, by the positions of their nodes.
    pub replicas: SortedMap<usize, ClusterObject>,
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
        let all = exports.iter().flat_map(|export| &export.cluster);
        let (replicas, listings): (Vec<_>, Vec<_>) =
            all.partition(|listing| listing.kind == ObjectKind::Replica);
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
        let mut description = Description {
            cluster: ClusterObject {
                name,
                ..merger.take(ObjectKind::Cluster).pop().unwrap_or_default()
            },
            nodes,
            lists_groups: !groups.is_empty(),
            groups,
            networks: merger.take(ObjectKind::Network),
            interfaces,
            fault_domains: merger.take(ObjectKind::FaultDomain),
            has_shared_volumes: !merger.take(ObjectKind::SharedVolume).is_empty(),
            contradictions: merger.contradictions,
            warnings: merger.warnings,
        };
        for listing in replicas {
            description.add_replicas(&listing.objects)?;
        }
        Ok(description)
    }

    /// Adds the `replicas` of one availability group, or warns that they do not fit the cluster.
    fn add_replicas(&mut self, replicas: &[ClusterObject]) -> Result<(), ClusterImportError> {
        let mut nodes = Vec::new();
        for replica in replicas {
            let Some(node) = self.node(&replica.name) else {
                let issue = if replica.name.is_cut() { CUT_OFF } else { OTHER_NODES };
                self.warnings.push(issue.at(replica.at.clone()));
                return Ok(());
            };
            if replica.keyword(Property::AvailabilityMode) == Some(Keyword::Asynchronous)
                && replica.keyword(Property::FailoverMode) == Some(Keyword::Automatic)
            {
                return Err(ClusterImportError::AutomaticAsynchronous(replica.at.clone()));
            }
            nodes.push(node);
        }
        match self.group_for(&replicas[0]) {
            Ok(group) => {
                for (node, replica) in nodes.into_iter().zip(replicas) {
                    let known =
                        self.groups[group].replicas.entry(node).or_insert_with(|| replica.clone());
                    merge_facts(known, replica, &mut self.contradictions);
                }
            }
            Err(issue) => self.warnings.push(issue.at(replicas[0].at.clone())),
        }
        Ok(())
    }

    /// Returns the position of the group of `replica`. The group is added if only SQL Server lists groups.
    fn group_for(&mut self, replica: &ClusterObject) -> Result<usize, LineIssue> {
        let name = replica.name_in(Property::OwnerGroup);
        let mut matches = Vec::new();
        for (index, group) in self.groups.iter().enumerate() {
            let is_named =
                |object: &ClusterObject| name.is_some_and(|name| name.key() == object.name.key());
            let fits = match group.availability_group() {
                Some(resource) => name.is_none() || is_named(resource) || is_named(&group.object),
                None => group.resources.is_empty() && is_named(&group.object),
            };
            if fits {
                matches.push(index);
            }
        }
        match (&matches[..], name) {
            (&[only], _) => Ok(only),
            (_, None) => Err(UNNAMED_GROUP),
            (_, Some(name)) if name.is_cut() => Err(CUT_OFF),
            (_, Some(name)) if !self.lists_groups => {
                let object =
                    ClusterObject { at: replica.at.clone(), name: name.clone(), facts: Vec::new() };
                self.groups.push(Group { object, ..Group::default() });
                Ok(self.groups.len() - 1)
            }
            _ => Err(OTHER_GROUP),
        }
    }

    /// Returns the position of the node called `name`.
    pub(super) fn node(&self, name: &ObjectName) -> Option<usize> {
        let key = name.key();
        self.nodes.iter().position(|node| node.name.key() == key)
    }

    /// Returns the position of the node that owns `group`.
    pub(super) fn owner_of(&self, group: &Group) -> Option<usize> {
        let mut objects = [&group.object].into_iter().chain(&group.resources);
        let owner = objects.find_map(|object| object.name_in(Property::OwnerNode));
        let mut replicas = group.replicas.values();
        let primary =
            replicas.find(|replica| replica.keyword(Property::Role) == Some(Keyword::Primary));
        self.node(owner.or(primary.map(|replica| &replica.name))?)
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

impl Group {
    fn availability_group(&self) -> Option<&ClusterObject> {
        let wanted = Some(ResourceType::AvailabilityGroup);
        self.resources.iter().find(|resource| resource.resource_type() == wanted)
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
        merge_facts(&mut objects[position], new, &mut self.contradictions);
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
        let mut groups = Vec::from_iter(objects.map(|object| Group { object, ..Group::default() }));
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

/// Adds the facts of `new` that `object` lacks, and notes those that differ.
fn merge_facts(object: &mut ClusterObject, new: &ClusterObject, contradictions: &mut Vec<String>) {
    let known = &mut object.facts;
    for fact in &new.facts {
        // A resource may have many checkpoints, which are a fact each.
        let is_rival = |property| property == fact.property && property != Property::Checkpoint;
        match known.iter().find(|earlier| is_rival(earlier.property)) {
            Some(earlier) if earlier.value != fact.value => contradictions.push(format!(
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
