//! Scenario steps for the requests that administrators send to a cluster. Direct actions on its
//! services, files and disks are in [`repairs`].

mod configuration;
mod maintenance;
mod procedures;
pub(crate) mod repairs;

use super::describe::{describe_group, describe_resource, node_names};
use super::facts::AddedKey;
use super::grammar::SelectorKeys;
use super::keywords::ANY_CLUSTER;
use super::lowering::features::require_server_cluster;
use super::lowering::refs::{cluster_named, group_named, node_named, read_member, resource_named};
use super::plan::{ClusterPlanExt, ClusterRef};
use crate::host::admin::ClusterWorld;
use crate::host::current::{at_owner, group_online, member, service, state_of};
use crate::host::site::ClusterSite;
use crate::machines::io::{Control, ResourceState};
use crate::machines::node::ClusterNode;
use crate::machines::wire::{GroupId, NodeId, ResourceId};
use std::sync::Arc;
use winstorm_base::try_map;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Entry, Item, Span, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_language::{Keys, Spanned};
use winstorm_registry::KeyPath;
use winstorm_scenario::{
    ActionContext, EffectCheck, Keyword, PlanBuilder, Step, amounts, keyword, table_keyword,
};
use winstorm_sim::{HostId, World};

/// The cluster step keywords, most commonly used first.
pub(crate) const STEPS: &[Keyword<Step>] = &[
    table_keyword(
        key("move_group", Table(MoveGroupKeys::SPEC), "Moves a group to another node."),
        "Before servicing a node, an administrator moves its groups to another node.",
        move_group,
    ),
    keyword(
        key("online_group", Ref("group"), "Brings a group and all of its resources online."),
        "An administrator right-clicks a group and chooses \"Bring Online\".",
        |builder, entry| {
            let (cluster, id) = group_named(builder, &entry.node)?;
            let what = describe_group(builder, cluster, id) + " is brought online";
            Some(Recipient::any(cluster).step(what, Control::OnlineGroup(id), move |view| {
                let name = view.group(id)?;
                // `GetClusterGroupState` reports an empty group as offline.
                if view.service.resources_of(id).next().is_none() {
                    return Some(format!("{name} has no resources"));
                }
                let online = group_online(id, view.site, view.world);
                online.then(|| format!("{name} is already online"))
            }))
        },
    ),
    keyword(
        key("offline_group", Ref("group"), "Takes a group and all of its resources offline."),
        "Before updating an application, an administrator stops all of its resources in \
         dependency order.",
        |builder, entry| {
            let (cluster, id) = group_named(builder, &entry.node)?;
            let what = describe_group(builder, cluster, id) + " is taken offline";
            let step = Recipient::any(cluster).step(what, Control::OfflineGroup(id), move |view| {
                let mut states = view.service.resources_of(id).map(|resource| view.state(resource));
                let all_offline = states.all(|state| state == Some(ResourceState::Offline));
                all_offline.then_some(format!("{} is already offline", view.group(id)?))
            });
            Some(step.with_removal_check(move |world| {
                let site = &world.clusters()[cluster.index()];
                let all = (0u16..).map(ResourceId).zip(&site.spec().config.resources);
                let mut own = all.filter(|(_, config)| config.group == id);
                let owner = at_owner(id, site, world);
                owner.is_none_or(|owner| own.all(|(resource, _)| stopped(owner.state(resource))))
            }))
        },
    ),
    keyword(
        key("online_resource", Ref("resource"), "Brings a single resource online."),
        "An administrator starts one part of an application.",
        |builder, entry| {
            let (cluster, id) = resource_named(builder, &entry.node)?;
            let what = describe_resource(builder, cluster, id) + " is brought online";
            Some(Recipient::any(cluster).step(what, Control::OnlineResource(id), move |view| {
                let online = view.state(id) == Some(ResourceState::Online);
                online.then_some(format!("{} is already online", view.service.resource(id)?.name))
            }))
        },
    ),
    keyword(
        key("offline_resource", Ref("resource"), "Takes a single resource offline."),
        "An administrator stops one part of an application, which also stops everything that \
         depends on that part.",
        |builder, entry| {
            let (cluster, id) = resource_named(builder, &entry.node)?;
            refuse_quorum(builder, cluster, id, "taken offline", 5020, entry.node.span);
            let what = describe_resource(builder, cluster, id) + " is taken offline";
            let step =
                Recipient::any(cluster).step(what, Control::OfflineResource(id), move |view| {
                    let config = view.service.resource(id)?;
                    // An offline resource may be waiting for pending resources of its group.
                    let pending = [ResourceState::OnlinePending, ResourceState::OfflinePending];
                    let mut states =
                        view.service.resources_of(config.group).map(|id| view.state(id));
                    let is_quiet =
                        !states.any(|state| state.is_some_and(|state| pending.contains(&state)));
                    let offline = view.state(id) == Some(ResourceState::Offline) && is_quiet;
                    offline.then(|| format!("{} is already offline", config.name))
                });
            Some(stops(step, cluster, id))
        },
    ),
    keyword(
        key("fail_resource", Ref("resource"), "Initiates a failure of a resource."),
        "An administrator chooses \"Initiate Failure\" in Cluster Administrator to test a restart \
         or a failover.",
        |builder, entry| {
            let (cluster, id) = resource_named(builder, &entry.node)?;
            let what = describe_resource(builder, cluster, id) + " is forced to fail";
            let step = Recipient::any(cluster).step(what, Control::FailResource(id), |_| None);
            Some(stops(step, cluster, id))
        },
    ),
    configuration::CREATE_RESOURCE,
    configuration::CREATE_SHARES,
    keyword(
        key("delete_resource", Ref("resource"), "Deletes a resource from the cluster."),
        "A share or service is no longer needed.",
        |builder, entry| {
            let (cluster, id) = resource_named(builder, &entry.node)?;
            refuse_quorum(builder, cluster, id, "deleted", 5068, entry.node.span);
            let what = describe_resource(builder, cluster, id) + " is deleted";
            Some(Recipient::any(cluster).step(what, Control::DeleteResource(id), |_| None))
        },
    ),
    table_keyword(
        key(
            "add_checkpoint",
            Table(CheckpointKeys::SPEC),
            "Adds a registry key to the checkpoints of a resource.",
        ),
        "A program stores its settings in the registry, and an administrator makes those settings \
         fail over with the program.",
        |builder, table| {
            let CheckpointChange { recipient, resource, key } = checkpoint(builder, table)?;
            let whose = describe_resource(builder, recipient.cluster, resource);
            let what = format!("a checkpoint of {key} is added to {whose}");
            let control = Control::AddCheckpoint { resource, key: key.clone() };
            let added = AddedKey { cluster: recipient.cluster, key };
            Some(recipient.step(what, control, |_| None).with_fact(added))
        },
    ),
    table_keyword(
        key(
            "remove_checkpoint",
            Table(CheckpointKeys::SPEC),
            "Removes a registry key from the checkpoints of a resource.",
        ),
        "The key no longer fails over with its program, and each node keeps its own copy.",
        |builder, table| {
            let CheckpointChange { recipient, resource, key } = checkpoint(builder, table)?;
            let whose = describe_resource(builder, recipient.cluster, resource);
            let what = format!("the checkpoint of {key} is removed from {whose}");
            let control = Control::DeleteCheckpoint { resource, key };
            Some(recipient.step(what, control, |_| None))
        },
    ),
    keyword(
        key(
            "recover_checkpoints",
            Either(ANY_CLUSTER),
            "Recreates every registry checkpoint from its owner's registry.",
        ),
        "The checkpoint files on the quorum disk are lost or damaged, and an administrator \
         recreates them from the nodes' registries with the ClusterRecovery tool.",
        |builder, entry| {
            let cluster = cluster_named(builder, Some(&entry.node), entry.node.span)?;
            let what = "every checkpoint is recreated from its owner's registry".to_string();
            Some(Recipient::any(cluster).step(what, Control::RecoverCheckpoints, |_| None))
        },
    ),
    configuration::SET_PROPERTY,
    configuration::CLUSTER_REGISTRY,
    maintenance::PAUSE_NODE,
    maintenance::RESUME_NODE,
    procedures::SET_NODE_WEIGHT,
    procedures::SET_WITNESS,
    procedures::SET_REPLICA,
    keyword(
        key("evict_node", Ref("host"), "Evicts a node from the cluster."),
        "A computer is permanently removed from the cluster, to be replaced or used elsewhere.",
        |builder, entry| {
            node_step(builder, &entry.node, "is evicted", Control::EvictNode, |_, _| None)
        },
    ),
    keyword(
        key(
            "set_quorum_log_max",
            Table(QuorumLogKeys::SPEC),
            "Sets the maximum size of the quorum log.",
        ),
        "In a cluster with many resources, the quorum log fills up too quickly (Q225081), so an \
         administrator raises its size limit.",
        set_quorum_log_max,
    ),
];

/// The view of the cluster from the node to which a scenario step sends its request.
pub(super) struct RequestView<'a> {
    pub service: &'a ClusterNode,
    site: &'a ClusterSite,
    world: &'a World,
}

impl RequestView<'_> {
    fn state(&self, resource: ResourceId) -> Option<ResourceState> {
        state_of(resource, self.site, self.world)
    }

    fn group(&self, group: GroupId) -> Option<&str> {
        Some(&self.service.config().groups.get(usize::from(group.0))?.name)
    }
}

/// The key that selects the [`Recipient`] of a request.
#[derive(Keys)]
pub(super) struct RecipientKeys<'a> {
    /// The node to which the request is sent. Default: the first node that is up.
    #[key(kind = Ref("host"))]
    through: Option<&'a Item>,
}

/// The node to which a step sends an administrator's request.
pub(super) struct Recipient {
    pub cluster: ClusterRef,
    /// The node that the `through` key names. `None` selects the first running member.
    node: Option<NodeId>,
    /// The text that names `node` at the end of the step's description.
    suffix: String,
}

impl Recipient {
    /// Returns the recipient that stands for the first running member of `cluster`.
    pub(crate) fn any(cluster: ClusterRef) -> Recipient {
        Recipient { cluster, node: None, suffix: String::new() }
    }

    /// Reads the optional `through` key, which must name a node of `cluster`.
    pub(crate) fn read(
        builder: &mut PlanBuilder<'_>,
        cluster: ClusterRef,
        keys: &RecipientKeys<'_>,
    ) -> Self {
        let node = keys.through.and_then(|node| read_member(builder, cluster, node));
        let suffix = node.map(|node| format!(", via {}", node_names(builder, cluster, &[node])));
        Recipient { cluster, node, suffix: suffix.unwrap_or_default() }
    }

    /// Returns the host that would receive a request now.
    pub(crate) fn host(&self, world: &World) -> Option<HostId> {
        let site = &world.clusters()[self.cluster.index()];
        self.node.map_or_else(|| member(site, world), |node| site.host(node))
    }

    /// Builds a step that sends `control` to this recipient.
    ///
    /// When the step runs, `why_no_effect` is called first. If it returns a reason why the request
    /// will have no effect, the reason is noted in the run's output.
    pub(crate) fn step(
        self,
        description: String,
        control: Control,
        why_no_effect: impl Fn(&RequestView<'_>) -> Option<String> + Send + Sync + 'static,
    ) -> Step {
        Step::new(description + &self.suffix, move |context| {
            let host = self.host(context.world);
            let world = &*context.world;
            let site = &world.clusters()[self.cluster.index()];
            if let Some(service) = host.and_then(|host| service(host, world))
                && service.is_member()
                && let Some(why) = why_no_effect(&RequestView { service, site, world })
            {
                context.note(format!("no effect: {why}"));
            }
            request(host, &control, context);
        })
    }
}

/// Sends `control` to the cluster service of `host`, or notes that no node answers.
pub(crate) fn request(host: Option<HostId>, control: &Control, context: &mut ActionContext<'_>) {
    let request = context.next_request();
    if let Some(host) = host
        && context.world.send_cluster_control(host, request, control, context.sched)
    {
        context.track_request(request);
    } else {
        context.note("no effect: no node responds");
    }
}

/// Builds a step that sends a control request concerning a node.
pub(super) fn node_step(
    builder: &mut PlanBuilder<'_>,
    node: &Item,
    is: &str,
    control: fn(NodeId) -> Control,
    why_no_effect: fn(NodeId, &RequestView<'_>) -> Option<&'static str>,
) -> Option<Step> {
    let (cluster, id) = node_named(builder, node)?;
    let name = node.text()?.to_string();
    Some(Recipient::any(cluster).step(format!("{name} {is}"), control(id), move |view| {
        let why = why_no_effect(id, view)?;
        view.service.members().contains(id).then(|| format!("{name} {why}"))
    }))
}

fn stopped(state: ResourceState) -> bool {
    matches!(state, ResourceState::Offline | ResourceState::Failed)
}

/// Adds a check to `step` that detects when the resource `id` has stopped. A resource has stopped
/// if it is offline, has failed or has no owner.
fn stops(step: Step, cluster: ClusterRef, id: ResourceId) -> Step {
    step.with_removal_check(move |world| {
        state_of(id, &world.clusters()[cluster.index()], world).is_none_or(stopped)
    })
}

/// Reports an error if `resource` is the quorum resource, which can be neither taken offline nor
/// deleted.
fn refuse_quorum(
    builder: &mut PlanBuilder<'_>,
    cluster: ClusterRef,
    resource: ResourceId,
    action: &str,
    error: u32,
    span: Span,
) {
    if builder.plan.cluster(cluster).config.is_quorum_resource(resource) {
        let message = format!("the quorum resource cannot be {action}");
        builder.out.refuse(
            span,
            message,
            format!("Windows rejects this with error {error} (Q186548)"),
        );
    }
}

#[derive(Keys)]
#[keys(table = "a group move")]
struct MoveGroupKeys<'a> {
    /// The cluster group to move.
    #[key(required, kind = Ref("group"))]
    group: Option<&'a Item>,
    /// Moves the group only if it is on this node. Default: wherever it is.
    #[key(kind = Ref("host"))]
    from: Option<&'a Item>,
    /// The node to which the group is moved. Default: the best available other node.
    #[key(kind = Ref("host"))]
    to: Option<&'a Item>,
    /// Whether an availability group is forced over to `to` even if that replica is not synchronized.
    #[key(default = false)]
    allow_data_loss: Spanned<'a, bool>,
    #[key(flatten)]
    recipient: RecipientKeys<'a>,
}

fn move_group(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = MoveGroupKeys::read(table);
    let (cluster, group) = group_named(builder, keys.group?)?;
    let to = try_map(keys.to, |node| read_member(builder, cluster, node))?;
    let recipient = Recipient::read(builder, cluster, &keys.recipient);
    let there = to.map_or("the best other node".into(), |to| node_names(builder, cluster, &[to]));
    let mut what = format!("{} is moved to {there}", describe_group(builder, cluster, group));
    let mut control = Control::MoveGroup { group, to };
    let mut resources = builder.plan.cluster(cluster).config.resources.iter();
    let has_replicas =
        resources.any(|config| config.group == group && config.availability_group().is_some());
    if keys.allow_data_loss.value {
        if !has_replicas || to.is_none() {
            let message = "`allow_data_loss` needs `to`, and a group with an `availability-group`";
            builder.report_error(keys.allow_data_loss.span(), message);
        }
        control = Control::ForceFailover { group, to: to? };
        what += ", allowing data loss";
    }
    let from = keys.from.and_then(|node| read_member(builder, cluster, node));
    what.extend(
        from.map(|from| format!(", if it is on {}", node_names(builder, cluster, &[from]))),
    );
    let step = recipient.step(what, control, move |view| {
        let is_there = to.is_some() && view.site.owner(group) == to;
        // An availability group may be waiting there for the administrator's decision.
        let may_start = has_replicas && !group_online(group, view.site, view.world);
        (is_there && !may_start)
            .then_some(format!("{} is already on that node", view.group(group)?))
    });
    let step = step.only_if("the group is on another node", move |world| {
        from.is_none() || world.clusters()[cluster.index()].owner(group) == from
    });
    Some(step.with_change_check(move |world| -> EffectCheck {
        let now = move |world: &World| {
            let site = &world.clusters()[cluster.index()];
            (site.owner(group), group_online(group, site, world))
        };
        // The group is gone once it has left its owner, or is no longer online although it was.
        let (owner, online) = now(world);
        Arc::new(move |world| {
            let (here, is_online) = now(world);
            here != owner || online && !is_online || has_replicas && !online
        })
    }))
}

#[derive(Keys)]
#[keys(table = "a quorum log size")]
struct QuorumLogKeys<'a> {
    #[key(flatten)]
    selector: SelectorKeys<'a>,
    /// The size at which the quorum log is reset, such as 4096KB.
    #[key(required, kind = Size)]
    size: Option<u32>,
}

fn set_quorum_log_max(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Step> {
    let keys = QuorumLogKeys::read(entry.node.table()?);
    let cluster = cluster_named(builder, keys.selector.cluster, entry.key_span)?;
    let version = builder.plan.cluster(cluster).config.profile.version;
    require_server_cluster(builder, entry.key_span, &entry.key, "there is no quorum log", version);
    let bytes = keys.size?;
    let what = format!("the quorum log size limit is set to {}", amounts::size(u64::from(bytes)));
    Some(Recipient::any(cluster).step(what, Control::SetQuorumLogMax(bytes), |_| None))
}

#[derive(Keys)]
#[keys(table = "a registry checkpoint")]
struct CheckpointKeys<'a> {
    /// The resource to which the checkpoint belongs.
    #[key(required, kind = Ref("resource"))]
    resource: Option<&'a Item>,
    /// The registry key, relative to HKEY_LOCAL_MACHINE or with a root such as `HKLM`.
    #[key(required, kind = Text)]
    key: Option<&'a Item>,
    #[key(flatten)]
    recipient: RecipientKeys<'a>,
}

/// The arguments of a step that adds or removes a checkpoint.
struct CheckpointChange {
    recipient: Recipient,
    resource: ResourceId,
    key: KeyPath,
}

/// Reads the arguments of a checkpoint step.
fn checkpoint(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<CheckpointChange> {
    let keys = CheckpointKeys::read(table);
    let found = resource_named(builder, keys.resource?);
    let key = keys.key.and_then(|key| builder.registry_key(key));
    let (cluster, resource) = found?;
    let key = key?;
    let recipient = Recipient::read(builder, cluster, &keys.recipient);
    Some(CheckpointChange { recipient, resource, key })
}

/// Reads the name of a registry key and checks that the key is a checkpoint of `resource`.
///
/// Returns `Some(None)` if `node` is `None`, which selects all of the resource's checkpoints.
/// Returns `None` after reporting an error.
pub(crate) fn checkpointed_key(
    builder: &mut PlanBuilder<'_>,
    cluster: ClusterRef,
    resource: ResourceId,
    node: Option<&Item>,
) -> Option<Option<String>> {
    let Some(node) = node else { return Some(None) };
    let path = builder.registry_key(node)?;
    let resource = builder.plan.cluster(cluster).resource(resource);
    let keys = &resource.checkpoints;
    let is = |key: &String| KeyPath::parse(key).is_ok_and(|key| key == path);
    // Also accept a key that a step adds. Only the run can show whether it exists at the time.
    let added = builder.plan.facts::<AddedKey>().any(|(_, checkpoint)| checkpoint.key == path);
    if !added && !keys.iter().any(is) {
        let diagnostic = Diagnostic::new(node.span, format!("`{path}` is not checkpointed"));
        let name = &resource.name;
        let title = format!("checkpoints of `{name}`");
        let none = format!("resource `{name}` has no `checkpoints`");
        builder.out.add(diagnostic.suggest_or(path.as_str(), &title, keys, &none));
        return None;
    }
    Some(Some(path.as_str().to_string()))
}
