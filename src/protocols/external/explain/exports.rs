//! The files that external programs leave behind.

use crate::host::events::log_of;
use crate::host::linux::written_files;
use crate::keys::plan::programs;
use winstorm_scenario::{ExportedFile, Plan};
use winstorm_sim::World;

/// Returns the files that each program wrote, and its output, in the folder `programs/HOST`.
pub(crate) fn exports(plan: &Plan, world: &World) -> Vec<ExportedFile> {
    let mut files = Vec::new();
    for (host, _) in programs(plan) {
        let log = log_of(host, world).iter().map(|(at, line)| format!("{at}  {line}\n"));
        let log = ("output.log".into(), String::from_iter(log).into_bytes());
        for (own_path, contents) in written_files(world.host(host)).into_iter().chain([log]) {
            let mut path = vec!["programs".to_string(), plan.name_of(host).to_string()];
            path.extend(own_path.iter().map(|part| part.display().to_string()));
            files.push(ExportedFile { path, contents });
        }
    }
    files
}
