//! The scenarios that `search` and `survive` write into an output folder, with copies of their inputs.

use super::stored::path_below;
use std::path::{Component, Path, PathBuf};
use winstorm_base::SortedMap;
use winstorm_files::{OutputError, failed};
use winstorm_scenario::Plan;

/// A scenario that is written to the output folder.
pub(crate) struct ScenarioFile {
    /// The path within the output folder, in the form `SUBFOLDER/FILE`.
    pub name: String,
    pub text: String,
}

/// Returns the `scenarios` as (relative name, contents), together with a copy of each of `inputs`
/// beside them, because a scenario can read only files in its own folder. `home` is the folder of the
/// original scenario. `plan`, if it was loaded from there, keeps private data out of the copies.
pub(crate) fn with_inputs(
    scenarios: Vec<ScenarioFile>,
    home: &Path,
    inputs: &[PathBuf],
    plan: Option<&Plan>,
) -> Result<Vec<(String, Vec<u8>)>, OutputError> {
    let mut files = SortedMap::new();
    for ScenarioFile { name, text } in scenarios {
        let (folder, _) = name.split_once('/').expect("a scenario is written to a subfolder");
        // An LMHOSTS file may include a file that does not exist.
        for input in inputs.iter().filter(|input| input.is_file()) {
            let beside = name_beside(home, input);
            // The contents of an included scenario are already part of the text.
            let is_needed = !beside.ends_with(".toml") || text.contains(&format!("{beside}\""));
            let copy = format!("{folder}/{beside}");
            if is_needed && !files.contains_key(&copy) {
                let mut bytes = std::fs::read(input).map_err(failed("read", input))?;
                if let Some(plan) = plan {
                    bytes = plan.copy_to_pass_on(&beside, bytes);
                }
                files.insert(copy, bytes);
            }
        }
        files.insert(name, text.into_bytes());
    }
    Ok(files.into_iter().collect())
}

/// Returns the path of `file` relative to the scenario's folder `home`, with `/` as the separator and
/// without any `..`.
pub(crate) fn name_beside(home: &Path, file: &Path) -> String {
    let written = file.strip_prefix(home).unwrap_or(file);
    let is_plain =
        written.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
    let path = if is_plain { None } else { path_below(home, file) };
    let parts = path
        .as_deref()
        .unwrap_or(written)
        .components()
        .filter(|part| matches!(part, Component::Normal(_)));
    Vec::from_iter(parts.map(|part| part.as_os_str().to_string_lossy())).join("/")
}
