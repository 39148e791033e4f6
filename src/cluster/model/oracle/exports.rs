//! Exports the registry checkpoints of a cluster as `.reg` files.

use crate::model::plan::ClusterPlanExt;
use crate::model::{ClusterWorld, ClusteredHost};
use crate::{ClusterNode, Database};
use winstorm_registry::{Caller, Checks, Registry, RestoreOptions};
use winstorm_scenario::Plan;
use winstorm_sim::World;

/// The identity under which checkpoints are read for export.
const CALLER: Caller<'static> = Caller { process: "winstorm", account: "SYSTEM" };

/// Appends the name and content of each exported checkpoint to `files`.
pub(super) fn checkpoints(
    plan: &Plan,
    world: &World,
    site: usize,
    files: &mut Vec<(String, Vec<u8>)>,
) {
    let (cluster, place) = (&plan.clusters()[site], &world.clusters()[site]);
    let Some(disk) = cluster.config.quorum_disk().and_then(|disk| place.signature(disk)) else {
        return;
    };
    let services = place.spec().hosts.iter().filter_map(|&host| world.host(host).cluster());
    let running = services.filter_map(|part| part.service()).map(ClusterNode::database).next();
    let initial = running.is_none().then(|| Database::initial(&cluster.config));
    let Some(database) = running.or(initial.as_ref()) else { return };
    for (resource, number, key) in database.all_checkpoints() {
        let bytes = place.bus(world).file_bytes(disk, &database.checkpoint_file(resource, number));
        if bytes.is_empty() {
            continue;
        }
        let config = database.resource_config(resource, &cluster.config);
        let name = config.map_or_else(|| resource.0.to_string(), |config| config.name.to_string());
        let owner =
            if plan.clusters().len() > 1 { format!("{}-", cluster.name) } else { String::new() };
        let name = format!("{owner}{name}-{number:08}");
        let mut registry = Registry::new();
        let how = RestoreOptions { checks: Checks::All, ..RestoreOptions::new(CALLER) };
        let read = registry.restore(&key, &bytes, &how).ok();
        files.push(match read.and_then(|_| registry.reg_file(&key)) {
            Some(text) => (format!("{name}.reg"), text),
            // A damaged checkpoint is exported as raw bytes.
            None => (format!("{name}.cpt"), bytes),
        });
    }
}
