//! Exports the registry checkpoints of a cluster as `.reg` files.

use crate::host::admin::ClusterWorld;
use crate::host::current::{newest_stored_database, service};
use crate::keys::plan::ClusterPlanExt;
use crate::machines::database::{Database, RegistryCheckpoint};
use winstorm_registry::{Caller, Checks, Registry, RestoreOptions};
use winstorm_scenario::{ExportedFile, Plan};
use winstorm_sim::World;

/// The identity under which checkpoints are read for export or display.
pub(super) const CALLER: Caller<'static> = Caller { process: "winstorm", account: "SYSTEM" };

/// Returns the checkpoints of all clusters, as files in the folder `checkpoints`.
pub(crate) fn exports(plan: &Plan, world: &World) -> Vec<ExportedFile> {
    let mut files = Vec::new();
    for index in 0..plan.clusters().len() {
        for (name, contents) in checkpoints(plan, world, index) {
            files.push(ExportedFile { path: vec!["checkpoints".into(), name], contents });
        }
    }
    files
}

/// Returns the file name and content of each checkpoint of the cluster at `index`.
fn checkpoints(plan: &Plan, world: &World, index: usize) -> Vec<(String, Vec<u8>)> {
    let mut files = Vec::new();
    let cluster = &plan.clusters()[index];
    let site = &world.clusters()[index];
    let running = site.spec().hosts.iter().find_map(|&host| service(host, world));
    let database = match running {
        _ if cluster.config.is_failover_cluster() => &newest_stored_database(site, world),
        Some(service) => service.database(),
        None => &Database::initial(&cluster.config),
    };
    for RegistryCheckpoint { resource, number, key } in database.all_checkpoints() {
        let file = database.checkpoint_file(resource, number);
        let bytes = match site.spec().quorum_signature() {
            Some(disk) => site.bus(world).file_bytes(disk, &file),
            None => database.saved_checkpoint(&file).unwrap_or_default().to_vec(),
        };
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
    files
}
