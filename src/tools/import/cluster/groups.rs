//! Decides which groups the scenario has, and writes their owners and failover policies.

use super::description::{Description, Group};
use super::names::Keys;
use super::resources::Contents;
use super::tables::Table;
use super::{Draft, guesses};
use crate::facts::Property::*;
use crate::facts::{ClusterObject, Keyword, ObjectName, ResourceType};
use winstorm_base::SimDuration;
use winstorm_base::figures::abbreviate_list;
use winstorm_language::document::{quoted_key, quoted_list};

/// The key of the core group in a scenario.
const CORE_KEY: &str = "cluster-group";
/// The largest threshold that a scenario accepts.
pub(super) const THRESHOLD_MAX: u32 = 1_000_000;

/// A group of the scenario, other than the core group.
pub(super) struct ImportedGroup {
    pub key: String,
    /// The name to which clients connect, if the group has one.
    pub network_name: Option<String>,
    pub is_sql_server: bool,
}

impl Draft<'_> {
    pub(super) fn add_groups(&mut self) -> Vec<ImportedGroup> {
        let description = self.description;
        let mut group_keys = Keys::default();
        let mut resource_keys = Keys::default();
        group_keys.key(CORE_KEY, "");
        resource_keys.key("witness", "");

        let core = core_group(description);
        self.add_core_group(core);
        let mut wanted = Vec::new();
        let mut offline = Vec::new();
        for group in &description.groups {
            let object = &group.object;
            let is_offline = object.state() == Some(Keyword::Offline);
            if core.is_some_and(|core| core.object.name == object.name) {
                continue;
            } else if group.resources.is_empty()
                && (is_offline || object.name.key() == "availablestorage")
                || !group.resources.is_empty() && !group.resources.iter().any(serves_clients)
            {
                self.skipped
                    .push(format!("{}: the group {} serves no clients", object.at, object.name.0));
            } else if is_offline {
                offline.push(format!("{} ({})", object.name.0, object.at));
            } else {
                wanted.push(group);
            }
        }
        if !offline.is_empty() {
            self.warnings
                .push(format!("offline groups were left out: {}", abbreviate_list(offline)));
        }

        // Without a group, the results would show only whether the cluster keeps its quorum.
        let name = ObjectName("application".into());
        let stand_in =
            Group { object: ClusterObject { name, ..Default::default() }, ..Group::default() };
        if wanted.is_empty() {
            wanted.push(&stand_in);
        }
        let mut imported = Vec::new();
        for group in wanted {
            let key = group_keys.key(&group.object.name.0, "group");
            imported.extend(self.add_group(group, key, &mut resource_keys));
        }
        imported
    }

    fn add_core_group(&mut self, core: Option<&Group>) {
        let addresses = self.core_addresses(core);
        let is_guessed = addresses.iter().any(|address| address.is_guessed);
        let list = quoted_list(addresses.iter().map(|address| address.address));
        self.cluster.set("address", list).guessed_if(is_guessed, guesses::ADDRESSES);
        if let Some(core) = core {
            let all_nodes = Vec::from_iter(0..self.node_keys.len());
            let table = self.group_table(core, CORE_KEY, &all_nodes);
            self.tables.push(table);
        } else if self.description.lists_groups {
            self.warnings.push(
                "the cluster's own group was not found, and may have been taken for an application; add \
                 the output of `Get-ClusterGroup | Format-List *`"
                    .into(),
            );
        }
    }

    fn add_group(
        &mut self,
        group: &Group,
        key: String,
        resource_keys: &mut Keys,
    ) -> Option<ImportedGroup> {
        let mut contents = Contents::of(group, self, resource_keys);
        let required = RequiredSynchronizedSecondariesToCommit;
        if group.replicas.values().any(|replica| replica.number(required) > Some(0)) {
            contents.not_simulated.push("REQUIRED_SYNCHRONIZED_SECONDARIES_TO_COMMIT".into());
        }
        let has = |group: &Group, wanted| {
            group.resources.iter().any(|own| own.resource_type() == Some(wanted))
        };
        if has(group, ResourceType::AvailabilityGroup)
            && group.replicas.is_empty()
            && self.description.groups.iter().any(|other| has(other, ResourceType::SqlServer))
        {
            contents
                .not_simulated
                .push("a replica on a failover cluster instance, if it has one".into());
        }
        let object = &group.object;
        if contents.candidates.is_empty() {
            self.warnings.push(format!(
                "{}: the group {} was left out, because no node can run all of its resources",
                object.at, object.name.0
            ));
            return None;
        }
        let mut table = self.group_table(group, &key, &contents.candidates);
        note_defaults(group, &mut table);
        if !contents.not_simulated.is_empty() {
            table.set("not_simulated", quoted_list(&contents.not_simulated));
            self.warnings.push(format!(
                "{}: the results for {key} have a caveat, because this is not simulated: {}",
                object.at,
                contents.not_simulated.join(", ")
            ));
        }
        let path = table.path.clone();
        self.tables.push(table);
        let network_name = contents.network_name();
        contents.write(group, &path, self);
        let is_sql = |resource: &ClusterObject| {
            matches!(
                resource.resource_type(),
                Some(ResourceType::AvailabilityGroup | ResourceType::SqlServer)
            )
        };
        let is_sql_server = !group.replicas.is_empty() || group.resources.iter().any(is_sql);
        Some(ImportedGroup { key, network_name, is_sql_server })
    }

    /// Returns the table of a group that only the nodes `candidates` can run.
    fn group_table(&self, group: &Group, key: &str, candidates: &[usize]) -> Table {
        let object = &group.object;
        let mut table = Table::new(format!("{}.group.{}", self.cluster.path, quoted_key(key)));
        let owner = self.description.owner_of(group).filter(|owner| candidates.contains(owner));
        match owner {
            Some(owner) => _ = table.string("starts_on", &self.node_keys[owner]),
            // Without `starts_on`, the other owners are tried too.
            None => table.assume("any node may be the owner", guesses::GROUP_LIST),
        }

        let mut preferred = Vec::new();
        for name in object.names(OwnerNodes) {
            let node = self.description.node(name).filter(|node| candidates.contains(node));
            preferred.extend(node.map(|node| &self.node_keys[node]));
        }
        if !preferred.is_empty() {
            table.set("preferred", quoted_list(&preferred));
            if object.number(AutoFailbackType) == Some(1) {
                table.string("failback", failback(object));
            }
        }
        // The largest number stands for the default, which is one less than the number of nodes.
        if let Some(threshold) = object.number(FailoverThreshold).filter(|&count| count != u32::MAX)
        {
            table.set("failover_threshold", threshold.min(THRESHOLD_MAX));
        }
        if let Some(hours) =
            object.number(FailoverPeriod).filter(|&hours| hours > 0 && hours != u32::MAX)
        {
            table.duration("failover_period", SimDuration::from_hours(hours.into()));
        }
        table
    }
}

/// Notes the policies of `group` that the sources do not show.
fn note_defaults(group: &Group, table: &mut Table) {
    if group.object.value(OwnerNodes).is_none() {
        table.assume("no preferred owners", guesses::PREFERRED_OWNERS);
    }
    if group.object.value(FailoverThreshold).is_none() {
        table.assume("the default failover policy", guesses::FAILOVER_POLICY);
    }
    if group.replicas.is_empty()
        && group.resources.iter().all(|resource| resource.value(OwnerNodes).is_none())
    {
        table.assume("every node is a possible owner", guesses::OWNERS);
    }
    if group.resources.iter().all(|resource| resource.value(RestartThreshold).is_none()) {
        table.assume("the default restart policies", guesses::RESTART_POLICY);
    }
}

/// Returns the cluster's own group. Windows translates its name, so the type and the core
/// resources take precedence over the name.
pub(super) fn core_group(description: &Description) -> Option<&Group> {
    let cluster = &description.cluster;
    let is_core_resource = |resource: &ClusterObject| {
        matches!(
            resource.resource_type(),
            Some(ResourceType::FileShareWitness | ResourceType::CloudWitness)
        ) || cluster.name_in(QuorumResource) == Some(&resource.name)
            || resource.name_in(DnsName).is_some_and(|name| name.key() == cluster.name.key())
    };
    let groups = || description.groups.iter();
    groups()
        .find(|group| group.object.keyword(GroupType) == Some(Keyword::CoreGroup))
        .or_else(|| groups().find(|group| group.resources.iter().any(is_core_resource)))
        .or_else(|| groups().find(|group| group.object.name.key() == "clustergroup"))
        .or_else(|| groups().find(|group| has_only_a_name(group)))
}

/// Returns `true` for a group of unknown type that offers clients only a network name and addresses.
fn has_only_a_name(group: &Group) -> bool {
    let mut has_name = false;
    for resource in &group.resources {
        match resource.resource_type() {
            Some(ResourceType::NetworkName | ResourceType::DistributedNetworkName) => {
                has_name = true
            }
            Some(ResourceType::IpAddress) => {}
            _ if serves_clients(resource) => return false,
            _ => {}
        }
    }
    has_name && group.object.keyword(GroupType).is_none()
}

/// Returns `false` for a resource that no client would miss if it were alone in its group.
fn serves_clients(resource: &ClusterObject) -> bool {
    use ResourceType::*;
    !matches!(
        resource.resource_type(),
        Some(
            PhysicalDisk | StoragePool | Management | Ipv6Address | FileShareWitness | CloudWitness
        )
    )
}

/// Returns the value of `failback` for a group that fails back.
fn failback(group: &ClusterObject) -> String {
    match (group.number(FailbackWindowStart), group.number(FailbackWindowEnd)) {
        (Some(start @ ..24), Some(end @ ..24)) if start != end => {
            format!("{start:02}:00-{end:02}:00")
        }
        _ => "immediate".into(),
    }
}
