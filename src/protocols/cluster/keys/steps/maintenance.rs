//! Scenario steps that pause a node for maintenance and resume it.

use super::{RequestView, node_step};
use crate::keys::lowering::features::require_version;
use crate::keys::lowering::refs::node_named;
use crate::keys::plan::ClusterPlanExt;
use crate::machines::io::Control;
use crate::machines::profile::ClusterVersion;
use crate::machines::wire::NodeId;
use winstorm_language::document::{Entry, Item};
use winstorm_language::grammar::Kind::{Either, Ref, Table};
use winstorm_language::grammar::key;
use winstorm_language::{Keys, Spanned};
use winstorm_scenario::{Keyword, PlanBuilder, Step, keyword};

pub(super) const PAUSE_NODE: Keyword<Step> = keyword(
    key(
        "pause_node",
        Either(&[Ref("host"), Table(PauseKeys::SPEC)]),
        "Pauses a node, so that it accepts no more groups.",
    ),
    "An administrator pauses a node before maintenance. Its groups keep running unless the node is \
     drained, but no other group moves to the node.",
    pause_node,
);

pub(super) const RESUME_NODE: Keyword<Step> = keyword(
    key(
        "resume_node",
        Either(&[Ref("host"), Table(ResumeKeys::SPEC)]),
        "Resumes a paused node, so that it accepts groups again.",
    ),
    "An administrator resumes a node after maintenance.",
    resume_node,
);

#[derive(Keys)]
#[keys(table = "a node pause")]
struct PauseKeys<'a> {
    /// The node that is to take no more groups.
    #[key(required, kind = Ref("host"))]
    node: Option<&'a Item>,
    /// Whether the node's groups move to other nodes (Server 2012 and later).
    #[key(default = false)]
    drain: Spanned<'a, bool>,
}

#[derive(Keys)]
#[keys(table = "a node resumption")]
struct ResumeKeys<'a> {
    /// The node that is to take groups again.
    #[key(required, kind = Ref("host"))]
    node: Option<&'a Item>,
    /// Whether the groups that were drained from the node move back (Server 2012 and later).
    #[key(default = false)]
    failback: Spanned<'a, bool>,
}

fn pause_node(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Step> {
    let keys = PauseKeys::read(entry.node.keys());
    let node = keys.node.unwrap_or(&entry.node);
    if read_option(builder, node, keys.drain)? {
        return node_step(builder, node, "is paused and drained", Control::DrainNode, |_, _| None);
    }
    node_step(builder, node, "is paused", Control::PauseNode, |id, view| {
        view.service.is_paused(id).then_some("is already paused")
    })
}

fn resume_node(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Step> {
    let keys = ResumeKeys::read(entry.node.keys());
    let node = keys.node.unwrap_or(&entry.node);
    let why_no_effect = |id: NodeId, view: &RequestView<'_>| {
        (!view.service.is_paused(id)).then_some("is not paused")
    };
    if read_option(builder, node, keys.failback)? {
        return node_step(
            builder,
            node,
            "is resumed with failback",
            Control::FailBackNode,
            why_no_effect,
        );
    }
    node_step(builder, node, "is resumed", Control::ResumeNode, why_no_effect)
}

/// Returns the value of `option`, and reports an error if the cluster of `node` is too old to have it.
fn read_option(
    builder: &mut PlanBuilder<'_>,
    node: &Item,
    option: Spanned<'_, bool>,
) -> Option<bool> {
    if option.is_present() {
        let (cluster, _) = node_named(builder, node)?;
        let version = builder.plan.cluster(cluster).config.profile.version;
        require_version(builder, option.span(), option.name, ClusterVersion::W2012, version);
    }
    Some(option.value)
}
