//! Scenario steps that change the votes, the witness and the replicas of a failover cluster.

use super::{Recipient, RecipientKeys, request};
use crate::host::admin::ClusterWorld;
use crate::host::current::{owner_host_of, resource, state_of};
use crate::keys::describe::{describe_resource, node_names, witness_noun};
use crate::keys::grammar::{AvailabilityMode, FailoverMode, SelectorKeys};
use crate::keys::lowering::availability::NEEDS_SYNCHRONOUS_COMMIT;
use crate::keys::lowering::features::require_version;
use crate::keys::lowering::node_list;
use crate::keys::lowering::refs::{cluster_named, read_member, resource_named};
use crate::keys::lowering::voting::add_witness_server;
use crate::keys::plan::{ClusterPlan, ClusterPlanExt};
use crate::machines::config::{QuorumKind, WitnessKind};
use crate::machines::io::{Control, ResourceState};
use crate::machines::profile::ClusterVersion::{W2008R2, W2016};
use crate::machines::wire::{DbRequest, ResourceId, WitnessChoice};
use winstorm_base::keyword_of;
use winstorm_language::document::{Entry, Item};
use winstorm_language::grammar::Kind::Table;
use winstorm_language::grammar::key;
use winstorm_language::{Keys, Spanned};
use winstorm_scenario::{Keyword, PlanBuilder, Step, keyword};

pub(super) const SET_NODE_WEIGHT: Keyword<Step> = keyword(
    key(
        "set_node_weight",
        Table(WeightKeys::SPEC),
        "Sets whether nodes of a failover cluster may vote.",
    ),
    "After the loss of a site, an administrator moves the votes to the nodes that are left.",
    set_node_weight,
);

pub(super) const SET_WITNESS: Keyword<Step> = keyword(
    key(
        "set_witness",
        Table(WitnessKeys::SPEC),
        "Adds, moves or removes a file share or cloud witness.",
    ),
    "The server of the witness is lost or retired, and an administrator runs `Set-ClusterQuorum`.",
    set_witness,
);

pub(super) const SET_REPLICA: Keyword<Step> = keyword(
    key(
        "set_replica",
        Table(ModeKeys::SPEC),
        "Changes the modes of a replica of an availability group.",
    ),
    "Before a planned failover to another site, an administrator gives its replica synchronous commit.",
    set_replica,
);

#[derive(Keys)]
#[keys(table = "a change of node weights")]
struct WeightKeys<'a> {
    #[key(flatten)]
    selector: SelectorKeys<'a>,
    /// The nodes whose `NodeWeight` is set. They need not be up.
    #[key(required, kind = Hosts)]
    nodes: Option<&'a Item>,
    /// The new weight: 1 if the nodes may vote, or else 0.
    #[key(required, range = 0..=1)]
    weight: Option<u64>,
    #[key(flatten)]
    recipient: RecipientKeys<'a>,
}

fn set_node_weight(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Step> {
    let keys = WeightKeys::read(entry.node.table()?);
    let cluster = cluster_named(builder, keys.selector.cluster, entry.key_span)?;
    let plan = builder.plan.cluster(cluster).clone();
    require_version(builder, entry.key_span, &entry.key, W2008R2, plan.config.profile.version);
    let nodes = node_list(builder, &plan, keys.nodes?);
    let weight = keys.weight?;
    let what =
        format!("the node weight of {} is set to {weight}", node_names(builder, cluster, &nodes));
    let change =
        DbRequest::SetNodeWeight { nodes: nodes.into_iter().collect(), may_vote: weight == 1 };
    Some(Recipient::read(builder, cluster, &keys.recipient).step(
        what,
        Control::Configure(change),
        |_| None,
    ))
}

#[derive(Keys)]
#[keys(table = "a change of the witness")]
struct WitnessKeys<'a> {
    #[key(flatten)]
    selector: SelectorKeys<'a>,
    /// The host of the new file share witness. Default: none.
    #[key(kind = Ref("host"))]
    file_share: Option<&'a Item>,
    /// The host that stands for the storage account of the new cloud witness. Default: none.
    #[key(kind = Ref("host"))]
    cloud: Option<&'a Item>,
    /// Whether the cluster is left without a witness.
    #[key(default = false)]
    none: bool,
    #[key(flatten)]
    recipient: RecipientKeys<'a>,
}

fn set_witness(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Step> {
    let keys = WitnessKeys::read(entry.node.table()?);
    let span = entry.key_span;
    let cluster = cluster_named(builder, keys.selector.cluster, span)?;
    let mut plan = builder.plan.cluster(cluster).clone();
    let version = plan.config.profile.version;
    require_version(builder, span, &entry.key, W2008R2, version);
    if plan.config.witness_disk().is_some() {
        let hint = "compare two scenarios, one with each witness";
        builder.out.refuse(span, "a change of a disk witness is not simulated", hint);
        return None;
    }
    let mut what = "the witness is removed".to_string();
    let mut server = |builder: &mut PlanBuilder<'_>, item: &Item, kind| {
        what = format!("the witness becomes a {} on {}", witness_noun(kind), item.text()?);
        add_witness_server(builder, &mut plan, item, kind)
    };
    let witness = match (keys.file_share, keys.cloud, keys.none) {
        (Some(host), None, false) => {
            WitnessChoice::FileShare(server(builder, host, WitnessKind::FileShare)?)
        }
        (None, Some(host), false) => {
            require_version(builder, host.span, "cloud_witness", W2016, version);
            WitnessChoice::Cloud(server(builder, host, WitnessKind::Cloud)?)
        }
        (None, None, true) => WitnessChoice::None,
        _ => {
            let message =
                "`set_witness` needs exactly one of `file_share`, `cloud` and `none = true`";
            builder.out.refuse(span, message, "a change to a disk witness is not simulated");
            return None;
        }
    };
    let QuorumKind::Majority(voting) = &mut plan.config.quorum else { return None };
    voting.witness.get_or_insert(ResourceId(plan.config.resources.len() as u16));
    builder.plan.parts.of_mut::<ClusterPlan>()[cluster.index()] = plan;

    let control = Control::Configure(DbRequest::SetWitness(witness));
    Some(Recipient::read(builder, cluster, &keys.recipient).step(what, control, |_| None))
}

#[derive(Keys)]
#[keys(table = "a change of a replica")]
struct ModeKeys<'a> {
    /// The availability group, which must have a primary at the time.
    #[key(required, kind = Ref("resource"))]
    resource: Option<&'a Item>,
    /// The node of the replica.
    #[key(required, kind = Ref("host"))]
    on: Option<&'a Item>,
    /// Whether the primary waits for this replica. Default: unchanged.
    availability_mode: Option<AvailabilityMode>,
    /// Whether the cluster may fail over to and from this replica by itself. Default: "manual" with
    /// asynchronous commit, otherwise unchanged.
    failover_mode: Spanned<'a, Option<FailoverMode>>,
}

fn set_replica(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Step> {
    let keys = ModeKeys::read(entry.node.table()?);
    let (cluster, id) = resource_named(builder, keys.resource?)?;
    let node = read_member(builder, cluster, keys.on?)?;
    let (group, host) =
        (describe_resource(builder, cluster, id), node_names(builder, cluster, &[node]));
    let config = builder.plan.cluster(cluster).resource(id);
    if config.availability_group().is_none() || !config.listed_owners().contains(node) {
        let hint = "name an `availability-group`, and one of its possible owners";
        builder.out.refuse(entry.key_span, format!("{group} has no replica on {host}"), hint);
    }
    let is_synchronous = keys.availability_mode.map(|mode| mode == AvailabilityMode::Synchronous);
    let is_automatic = keys.failover_mode.value.map(|mode| mode == FailoverMode::Automatic);
    match (is_synchronous, is_automatic) {
        (None, None) => builder.report_error(
            entry.key_span,
            "`set_replica` needs `availability_mode` or `failover_mode`",
        ),
        (Some(false), Some(true)) => {
            builder.report_error(keys.failover_mode.span(), NEEDS_SYNCHRONOUS_COMMIT)
        }
        _ => {}
    }
    let mut modes =
        Vec::from_iter(keys.availability_mode.map(|mode| keyword_of(mode).replace('-', " ")));
    let implied = (is_synchronous == Some(false)).then_some(FailoverMode::Manual);
    let failover_mode = keys.failover_mode.value.or(implied);
    modes.extend(failover_mode.map(|mode| format!("{} failover", keyword_of(mode))));
    let what = format!("the replica of {group} on {host} gets {}", modes.join(" and "));
    let control = Control::Configure(DbRequest::SetReplica {
        resource: id,
        node,
        is_synchronous,
        is_automatic,
    });

    Some(Step::new(what, move |context| {
        let world = &*context.world;
        let site = &world.clusters()[cluster.index()];
        // `ALTER AVAILABILITY GROUP ... MODIFY REPLICA` works only on the primary.
        if state_of(id, site, world) != Some(ResourceState::Online) {
            return context.note("no effect: the availability group has no primary");
        }
        let group = resource(id, site, world).and_then(|config| config.availability_group());
        let is_refused = group
            .is_some_and(|group| group.with_modes(node, is_synchronous, is_automatic).is_none());
        request(owner_host_of(id, site, world), &control, context);
        if is_refused {
            context.note(NEEDS_SYNCHRONOUS_COMMIT);
        }
    }))
}
