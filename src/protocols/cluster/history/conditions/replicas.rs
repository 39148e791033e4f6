//! The condition on the state of a replica of an availability group.

use super::on_state;
use crate::history::questions::Subject;
use crate::host::current::owner_host_of;
use crate::host::site::ClusterSite;
use crate::host::sql_server::sql_server;
use crate::keys::describe::{describe_resource, node_names};
use crate::keys::lowering::refs::{read_member, resource_named};
use crate::keys::plan::ClusterPlanExt;
use crate::machines::availability::ReplicaState;
use crate::machines::wire::{NodeId, ResourceId};
use winstorm_base::keyword_of;
use winstorm_language::Keys;
use winstorm_language::document::{Item, Table};
use winstorm_language::grammar::{Kind, key};
use winstorm_language::parameters::keyword_enum;
use winstorm_scenario::{Condition, DependsOnHistory, Keyword, PlanBuilder, View, table_keyword};
use winstorm_sim::{HostState, World};

pub(super) const REPLICA_STATE: Keyword<Condition> = table_keyword(
    key(
        "replica_state",
        Kind::Table(ReplicaStateKeys::SPEC),
        "A replica of an availability group is in the given state.",
    ),
    "The dashboard on the primary shows this state for the replica.",
    replica_state,
);

keyword_enum! { ReplicaState {
    "primary" => Primary,
    "synchronized" => Synchronized,
    "synchronizing" => Synchronizing,
    "disconnected" => Disconnected,
    "resolving" => Resolving,
} }

#[derive(Keys)]
#[keys(table = "a replica state condition")]
struct ReplicaStateKeys<'a> {
    /// The resource, which must be an `availability-group`.
    #[key(required, kind = Ref("resource"))]
    resource: Option<&'a Item>,
    /// The node that has the replica.
    #[key(required, kind = Ref("host"))]
    on: Option<&'a Item>,
    /// The state as the primary sees it. Without a primary, every replica is `resolving`.
    #[key(required)]
    state: Option<ReplicaState>,
}

fn replica_state(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = ReplicaStateKeys::read(table);
    let (cluster, id) = resource_named(builder, keys.resource?)?;
    let node = read_member(builder, cluster, keys.on?)?;
    let wanted = keys.state?;
    let name = describe_resource(builder, cluster, id);
    let host = node_names(builder, cluster, &[node]);
    let config = builder.plan.cluster(cluster).resource(id);
    let subject = match wanted {
        ReplicaState::Primary => Subject::Online(vec![config.group], Some(node)),
        _ => Subject::Replica(id, node),
    };
    if config.availability_group().is_none() || !config.listed_owners().contains(node) {
        let hint = "name an `availability-group` resource and one of its possible owners";
        builder.out.refuse(keys.resource?.span, format!("{name} has no replica on {host}"), hint);
    }
    let description = format!("the replica of {name} on {host} is {}", keyword_of(wanted));
    let holds = move |site: &ClusterSite, world: &World| state_of(id, node, site, world) == wanted;
    let describe = move |site: &ClusterSite, view: &View<'_>| {
        Some(format!("the replica is {}", keyword_of(state_of(id, node, site, view.world))))
    };
    let condition = on_state(builder, cluster, subject, description, holds, describe);
    Some(condition.with_fact(DependsOnHistory))
}

/// Returns the state of the replica on `node`, as the primary of the availability group `id` sees it.
pub(crate) fn state_of(
    id: ResourceId,
    node: NodeId,
    site: &ClusterSite,
    world: &World,
) -> ReplicaState {
    let seen_from = |host| {
        let host = Some(world.host(host)).filter(|host| host.state() != HostState::Paused)?;
        Some(sql_server(host)?.primary(id)?.state_of(node))
    };
    // During a split brain, each of two primaries knows itself best.
    let own = site.host(node).and_then(seen_from);
    own.or_else(|| seen_from(owner_host_of(id, site, world)?)).unwrap_or(ReplicaState::Resolving)
}
