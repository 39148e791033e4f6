//! The scenario setup hooks for clusters: their additions to the language and the plan, and their
//! installation in a world.

use super::clients::{auxiliary_resources, update_access};
use super::lowering::refs::{cluster_named, dynamic_node_target};
use super::lowering::servers::{check_ineffective_cluster_settings, clustered_servers};
use super::lowering::{read_clusters, reserve_virtual_addresses};
use super::plan::{ClusterPlan, ClusterPlanExt};
use super::sql_server::with_sql_program;
use super::{describe, faults, grammar, invariant};
use crate::host::admin::ClusterWorld;
use crate::host::site::{ClusterSpec, WitnessServer};
use crate::machines::config::WitnessKind;
use crate::machines::profile::ClusterProfile;
use crate::machines::wire::{CLOUD_PORT, SHARE_PORT};
use std::net::SocketAddrV4;
use std::sync::Arc;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::{Item, Span, text_node};
use winstorm_language::grammar::ContributedKeys;
use winstorm_netbios::host::install_clustered_wins;
use winstorm_netbios::keys::wins::plan::wins_install;
use winstorm_scenario::metrics::definition::slug;
use winstorm_scenario::{
    ActionContext, Describer, DiskImpairment, EntityKind, ExplainSections, Fault, HostTarget,
    KeywordMatch, Plan, PlanBuilder, ReadPass, Reported, Setup, SiteFailure, SitePlan,
    WorldBuilder, WorldPlan,
};
use winstorm_sim::shared::{BusFault, BusParams, BusQuirks, MediaError, SharedDiskSpec, Signature};
use winstorm_sim::{HostId, World};

/// The scenario setup hooks for clusters.
pub(crate) struct ClusterSetup;

impl Setup for ClusterSetup {
    fn is_used_by(&self, plan: &Plan) -> bool {
        !plan.clusters().is_empty()
    }

    fn keys(&self) -> &'static [ContributedKeys] {
        grammar::KEYS
    }

    fn entity_kind_of(&self, table: &str) -> Option<EntityKind> {
        (table == grammar::ClusterScenarioKeys::CLUSTER).then_some(EntityKind::HostComposite)
    }

    fn read(&self, builder: &mut PlanBuilder<'_>, pass: ReadPass) {
        match pass {
            ReadPass::BeforeHosts => reserve_virtual_addresses(builder),
            ReadPass::AfterHosts => {
                read_clusters(builder);
                name_shared_disks(builder);
            }
            ReadPass::Settings => clustered_servers(builder),
            ReadPass::Checks => check_ineffective_cluster_settings(builder),
        }
    }

    fn host_selectors(&self, plan: &WorldPlan) -> &'static [&'static str] {
        if plan.clusters().is_empty() { &[] } else { &["cluster NAME"] }
    }

    fn select(
        &self,
        builder: &mut PlanBuilder<'_>,
        text: &str,
        span: Span,
    ) -> KeywordMatch<Vec<HostId>> {
        let name = text_node(text.strip_prefix("cluster ")?.trim(), span);
        let cluster = cluster_named(builder, Some(&name), span);
        Some(cluster.map(|cluster| builder.plan.cluster(cluster).hosts.clone()).ok_or(Reported))
    }

    fn target(
        &self,
        builder: &mut PlanBuilder<'_>,
        text: &str,
        span: Span,
    ) -> KeywordMatch<HostTarget> {
        dynamic_node_target(builder, text, span)
    }

    fn shared_disk_fault(
        &self,
        builder: &mut PlanBuilder<'_>,
        disks: &Item,
        impairment: DiskImpairment,
    ) -> KeywordMatch<Fault> {
        Some(faults::impair_disks(builder, disks, impairment).ok_or(Reported))
    }

    fn fail_site(
        &self,
        site: &SitePlan,
        failure: SiteFailure,
        begins: bool,
        context: &mut ActionContext<'_>,
    ) {
        faults::fail_disks_with_site(site, failure, begins, context);
    }

    fn may_refer_to(&self, text: &str, kind: EntityKind) -> bool {
        let roles = ["both-nodes", "all-nodes", "quorum-owner"];
        kind == EntityKind::HostComposite && roles.iter().any(|word| text.contains(word))
    }

    fn placeholder_values(
        &self,
        plan: &WorldPlan,
        word: &str,
        within: Option<&str>,
    ) -> Option<Vec<String>> {
        let all = plan.clusters().iter();
        Some(match word {
            "CLUSTER" => all.map(|cluster| cluster.name.clone()).collect(),
            "GROUP" => {
                let meant = all.filter(|cluster| within.is_none_or(|name| name == cluster.name));
                meant
                    .flat_map(|cluster| &cluster.config.groups)
                    .map(|group| slug(&group.name))
                    .collect()
            }
            "INVARIANT" => invariant::ALL.iter().map(|invariant| invariant.name.into()).collect(),
            _ => return None,
        })
    }

    fn explain(&self, plan: &Plan, text: &mut ExplainSections) {
        let describer = &Describer { plan };
        let all = plan.clusters().iter();
        let clusters = all.clone().map(|cluster| describe::cluster(describer, cluster)).collect();
        let groups = all.flat_map(|cluster| {
            (0..cluster.config.groups.len()).map(|at| describe::group(describer, cluster, at))
        });
        text.after_hosts.extend([("clusters", clusters), ("cluster groups", groups.collect())]);
    }

    fn update_access(&self, plan: &Plan, world: &mut World, now: SimTime) -> Vec<HostId> {
        update_access(plan, world, now)
    }

    fn join(&self, WorldBuilder { plan, world, sched, actor_names }: &mut WorldBuilder<'_>) {
        for cluster in plan.clusters() {
            actor_names.push(format!("bus {}", cluster.name));
            let actor = sched.add_actor();
            let spec = ClusterSpec {
                code_page: cluster.code_page,
                config: Arc::new(cluster.config.clone()),
                hosts: cluster.hosts.clone(),
                tcp: cluster.hosts.iter().map(|&host| plan.group_of(host).hardware().tcp).collect(),
                witnesses: witness_servers(plan, cluster),
                auxiliary: auxiliary_resources(&cluster.config),
                with_sql_program: with_sql_program(plan, cluster),
                subnets: cluster.subnets.clone(),
                bus: bus(cluster),
                disks: disks(cluster),
                switches: cluster.switches,
                starts_after: cluster.starts_after.bounds(),
                restarts_after: cluster.config.profile.service_restarts_after(),
            };
            // Install WINS before adding the cluster, which checkpoints whatever it finds in the
            // registries.
            let servers = cluster.wins_at_nodes.iter().zip(&cluster.hosts);
            for (index, (wins, &node)) in servers.enumerate() {
                let path = format!("cluster/{}/wins/{index}", cluster.config.name);
                let install = wins_install(plan, wins, plan.hosts[node.index()].address);
                let wins = (install, plan.group_of(node).hardware());
                install_clustered_wins(world, node, &path, wins, sched);
            }
            let site = world.add_cluster(spec, actor, sched);
            for (disk, plan) in disks(cluster).iter().zip(&cluster.disks) {
                if plan.dirty {
                    let fault = BusFault::Media { disk: disk.signature, error: MediaError::Dirty };
                    world
                        .with_bus(site, |bus, _| bus.fault(&fault, SimTime::ZERO), sched)
                        .expect("the disk was attached above");
                }
            }
        }
    }
}

/// Lets the short form of `full_disk` name each shared disk, with or without its cluster.
fn name_shared_disks(builder: &mut PlanBuilder<'_>) {
    for cluster in builder.plan.clusters() {
        for disk in &cluster.config.disks {
            builder.shared_disks.insert(disk.name.clone());
            builder.shared_disks.insert(format!("{}/{}", cluster.name, disk.name));
        }
    }
}

fn witness_servers(plan: &WorldPlan, cluster: &ClusterPlan) -> Vec<WitnessServer> {
    let mut servers = Vec::new();
    for &(host, kind) in &cluster.witness_servers {
        let port = if kind == WitnessKind::Cloud { CLOUD_PORT } else { SHARE_PORT };
        let address = SocketAddrV4::new(plan.hosts[host.index()].address, port);
        let tcp = plan.group_of(host).hardware().tcp;
        servers.push(WitnessServer { host, kind, address, tcp });
    }
    servers
}

fn disks(cluster: &ClusterPlan) -> Vec<SharedDiskSpec> {
    let all = cluster.config.disks.iter().zip(&cluster.disks);
    let all =
        all.map(|(disk, plan)| (SharedDiskSpec::new(Signature(disk.signature)), plan.platter));
    all.map(|(spec, platter)| SharedDiskSpec { platter, ..spec }).collect()
}

/// Returns the bus parameters of a cluster, with its version's quirks and the longest check time
/// configured for any of its disks.
fn bus(cluster: &ClusterPlan) -> BusParams {
    let ClusterProfile { arbitration_min, loser_breaks_reservation, .. } = cluster.config.profile;
    let unsafe_arbitration = arbitration_min.is_zero();
    let usual = BusParams::default();
    let check = cluster.disks.iter().filter_map(|disk| disk.chkdsk).max();
    BusParams {
        check: check.unwrap_or(usual.check),
        check_per_gib: if check.is_some() { SimDuration::ZERO } else { usual.check_per_gib },
        // NTFS uses its log to repair what a dead node left behind.
        recovers_by_log: true,
        quirks: BusQuirks {
            loser_breaks_reservation,
            stale_mounts_go_on: unsafe_arbitration,
            ..BusQuirks::default()
        },
        ..usual
    }
}
