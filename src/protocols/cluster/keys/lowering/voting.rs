//! Lowers the witness, the node weights and the sites of a failover cluster.

use super::draft::Draft;
use super::node_list;
use crate::keys::plan::ClusterPlan;
use crate::machines::config::{QuorumKind, Voting, WITNESS, WitnessKind};
use crate::machines::membership::{HeartbeatTiming, RouteScope};
use crate::machines::profile::ClusterProfile;
use crate::machines::wire::{GroupId, NodeSet};
use winstorm_base::SimDuration;
use winstorm_language::Value;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Item, text_node};
use winstorm_language::grammar::Kind;
use winstorm_scenario::PlanBuilder;

/// The value to which configuring a file share or cloud witness raises `QuorumArbitrationTimeMax`.
const REMOTE_ARBITRATION_TIME: SimDuration = SimDuration::from_secs(90);

/// The values of `quorum` that mean a node majority.
const NODE_MAJORITY: [&str; 2] = ["node-majority", "majority-node-set"];

/// Reads the witness. The nodes and disks must have been read.
pub(super) fn read_witness(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    let keys = &draft.keys.voting;
    let quorum_disk = draft
        .keys
        .quorum
        .item()
        .filter(|item| item.text().is_some_and(|text| !NODE_MAJORITY.contains(&text)));
    let mut witnesses =
        [quorum_disk, keys.disk_witness, keys.file_share_witness, keys.cloud_witness]
            .into_iter()
            .flatten();
    let Some(item) = witnesses.next() else { return };
    if let Some(second) = witnesses.next() {
        return builder.out.refuse(
            second.span,
            "a cluster can have only one witness",
            "remove this one or the other",
        );
    }

    if quorum_disk.or(keys.disk_witness).is_some() {
        return read_disk_witness(builder, draft, item, quorum_disk.is_some());
    }
    let kind =
        if keys.cloud_witness.is_some() { WitnessKind::Cloud } else { WitnessKind::FileShare };
    let Some(index) = add_witness_server(builder, &mut draft.plan, item, kind) else { return };
    let (host, _) = draft.plan.witness_servers[usize::from(index)];
    draft.witness = Some(kind);
    draft.plan.witness = Some(host);
    if draft.keys.parameters.entry(ClusterProfile::QUORUM_ARBITRATION_TIME_MAX).is_none() {
        draft.plan.config.profile.quorum_arbitration_time_max = REMOTE_ARBITRATION_TIME;
    }
    let profile = &draft.config().profile;
    if profile.arbitration_delay >= profile.quorum_arbitration_time_max {
        let warning = Diagnostic::new(
            item.span,
            "`arbitration_delay` is not below `quorum_arbitration_time_max`",
        )
        .note("a partition without the owner of the witness stops before it may claim the witness");
        builder.out.warn(warning);
    }
}

/// Makes the host `item` a server for a witness of `cluster`, and returns its index among those servers.
pub(crate) fn add_witness_server(
    builder: &mut PlanBuilder<'_>,
    cluster: &mut ClusterPlan,
    item: &Item,
    kind: WitnessKind,
) -> Option<u16> {
    let host = builder.host(item)?;
    if builder.plan.hosts[host.index()].address.is_unspecified() {
        builder.out.refuse(
            item.span,
            "the witness needs a fixed address",
            "the simulated nodes do not resolve its name",
        );
    }
    // The host needs a disk for the witness's file.
    builder.plan.hosts[host.index()].needs_registry = true;
    if cluster.hosts.contains(&host) {
        let name = builder.plan.name_of(host);
        let warning = Diagnostic::new(item.span, format!("the witness is on the node `{name}`"))
            .hint("put it on a host that fails independently")
            .note(format!("a failure of `{name}` costs two votes at once, which stops a cluster with two nodes up"));
        builder.out.warn(warning);
    }
    let servers = &mut cluster.witness_servers;
    if !servers.contains(&(host, kind)) {
        servers.push((host, kind));
    }
    servers.iter().position(|&server| server == (host, kind)).map(|index| index as u16)
}

fn read_disk_witness(
    builder: &mut PlanBuilder<'_>,
    draft: &mut Draft<'_>,
    item: &Item,
    is_quorum_key: bool,
) {
    let Some(name) = item.text() else { return };
    draft.witness = draft.disk(name).map(WitnessKind::Disk);
    if draft.witness.is_some() && is_quorum_key {
        let warning = Diagnostic::new(item.span, format!("disk `{name}` is a witness with one vote"))
            .hint(format!("write disk_witness = \"{name}\""))
            .note("the mode \"disk only\", in which the disk alone decides, is not simulated for this version");
        builder.out.warn(warning);
    } else if is_quorum_key {
        let hint = "remove the key, and name any witness with `disk_witness`, `file_share_witness` or `cloud_witness`";
        builder.out.refuse(
            item.span,
            format!("`{name}` is not a quorum model of this version"),
            hint,
        );
    } else if draft.witness.is_none() {
        let known = Vec::from_iter(draft.config().disks.iter().map(|disk| &disk.name));
        let if_none = "the cluster has no disks; add disk.witness = { letter = \"Q\" }";
        let diagnostic = Diagnostic::new(item.span, format!("unknown shared disk `{name}`"));
        builder.out.add(diagnostic.suggest_or(name, "disks", &known, if_none));
    }
}

/// Sets the quorum of a failover cluster. The resources must have been read.
pub(super) fn read_voting(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    read_sites(builder, draft);
    draft.plan.config.quorum = QuorumKind::Majority(Voting {
        weighted: weighted_nodes(builder, draft),
        preferred: preferred_nodes(builder, draft),
        witness: draft.witness.and(draft.resource_in(GroupId(0), WITNESS)),
    });
    warn_of_timing_between_sites(builder, draft);
}

/// Warns if a key for the routes between subnets is set, but routes between sites keep their default.
fn warn_of_timing_between_sites(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) {
    let parameters = &draft.keys.parameters;
    for (subnet_key, site_key) in [
        (ClusterProfile::CROSS_SUBNET_DELAY, ClusterProfile::CROSS_SITE_DELAY),
        (ClusterProfile::CROSS_SUBNET_THRESHOLD, ClusterProfile::CROSS_SITE_THRESHOLD),
    ] {
        if let Some(entry) = parameters.entry(subnet_key)
            && parameters.entry(site_key).is_none()
            && HeartbeatTiming::of_all_routes(draft.config())
                .any(|timing| timing.scope == RouteScope::CrossSite)
        {
            let message = format!("`{subnet_key}` does not apply to the routes between sites");
            let hint = format!("set `{site_key}` too");
            builder.out.warn(Diagnostic::new(entry.key_span, message).hint(hint));
        }
    }
}

fn weighted_nodes(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) -> NodeSet {
    let mut weighted: NodeSet = draft.config().node_ids().collect();
    let Some(item) = draft.keys.voting.node_weight else { return weighted };
    let mut listed = NodeSet::EMPTY;
    for entry in &item.keys().entries {
        let nodes = node_list(builder, &draft.plan, &text_node(&entry.key, entry.key_span));
        let nodes = NodeSet::from_iter(nodes);
        let is_zero = u32::from_item(&entry.node, &Kind::Number(0, 1)) == Some(0);
        if let Some(node) = listed.intersection(nodes).lowest() {
            let name = builder.plan.name_of(draft.plan.host(node));
            builder.report_error(entry.key_span, format!("`{name}` already has a weight"));
        }
        listed = listed.union(nodes);
        weighted = if is_zero { weighted.without(nodes) } else { weighted.union(nodes) };
    }
    if weighted.is_empty() {
        builder.out.refuse(
            item.span,
            "no node has a vote, so the cluster could never start",
            "give at least one node the weight 1",
        );
    }
    weighted
}

fn read_sites(builder: &mut PlanBuilder<'_>, draft: &mut Draft<'_>) {
    let Some(item) = draft.keys.voting.sites else { return };
    for entry in &item.keys().entries {
        for node in node_list(builder, &draft.plan, &entry.node) {
            draft.plan.config.nodes[usize::from(node.0) - 1].site = Some(entry.key.clone());
            builder.join_site(draft.plan.host(node), &entry.key, entry.node.span);
        }
    }
}

fn preferred_nodes(builder: &mut PlanBuilder<'_>, draft: &Draft<'_>) -> NodeSet {
    let keys = &draft.keys.voting;
    let Some((item, name)) = keys.preferred_site.zip(keys.preferred_site.and_then(Item::text))
    else {
        return NodeSet::EMPTY;
    };
    let known = Vec::from_iter(
        keys.sites.iter().flat_map(|sites| &sites.keys().entries).map(|site| &site.key),
    );
    if !known.iter().any(|site| *site == name) {
        let diagnostic = Diagnostic::new(item.span, format!("unknown site `{name}`"));
        builder.out.add(diagnostic.suggest_or(
            name,
            "sites",
            &known,
            "assign the nodes to sites with `sites`",
        ));
    }
    let config = draft.config();
    let nodes = config.node_ids().zip(&config.nodes);
    nodes.filter(|(_, node)| node.site.as_deref() == Some(name)).map(|(id, _)| id).collect()
}
