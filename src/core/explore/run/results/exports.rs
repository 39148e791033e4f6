//! The files that a run exports for other tools, such as registries as `.reg` files.

use winstorm_registry::KeyPath;
use winstorm_scenario::Plan;
use winstorm_sim::{HostId, World};

/// Returns the files that a run exports, each as a path relative to the output folder and the
/// file's contents.
///
/// A host's registry is exported as `registry/HOST.reg` if the host is in `asked`, if the scenario
/// gives the host registry files, or if a protocol requests it. For a host that is off, the
/// registry stored on its disk is exported. Protocols may add further files.
pub fn exports(plan: &Plan, world: &World, asked: &[HostId]) -> Vec<(String, Vec<u8>)> {
    let mut files = Vec::new();
    for me in plan.host_refs() {
        let shown = plan.services_of(me).any(|service| service.exports_registry);
        let wanted = shown || !plan.group_of(me).registry.is_empty();
        let one = world.host(me);
        if let Some(system) = one.system()
            && (wanted || asked.contains(&me))
        {
            let state = (!one.is_up()).then(|| system.stored_registry());
            let registry = state.as_ref().unwrap_or(system.registry());
            let name = format!("registry/{}.reg", file_name(plan.name_of(me)));
            files.extend(registry.reg_file(&KeyPath::root()).map(|bytes| (name, bytes)));
        }
    }
    let mut taken = winstorm_base::SortedSet::new();
    for file in plan.plugins.iter().flat_map(|plugin| (plugin.reporting.exports)(plan, world)) {
        let mut name = Vec::from_iter(file.path.iter().map(|part| file_name(part))).join("/");
        // Two paths may differ only in characters that were replaced.
        while !taken.insert(name.clone()) {
            name.push('~');
        }
        files.push((name, file.contents));
    }
    files
}

/// Replaces the characters of `name` that some file system would reject, and appends `~` to a name
/// that Windows reserves for a device. The result is the same on every system.
fn file_name(name: &str) -> String {
    let portable = |c: char| if c.is_alphanumeric() || "-_.".contains(c) { c } else { '-' };
    let mut name: String = name.chars().map(portable).collect();
    // Windows ignores the extension: `prn.reg` is the printer too.
    let stem = name.split('.').next().unwrap_or_default().to_ascii_lowercase();
    let is_port = stem.chars().count() == 4
        && (stem.starts_with("com") || stem.starts_with("lpt"))
        && stem.ends_with(char::is_numeric);
    if is_port || ["aux", "con", "nul", "prn"].contains(&stem.as_str()) {
        name.insert(stem.len(), '~');
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn device_names_are_not_used_as_file_names() {
        let names = ["PRN", "aux.dns", "com1", "lpt9.a.b", "com10", "console", "a:b"];
        let expected = ["PRN~", "aux~.dns", "com1~", "lpt9~.a.b", "com10", "console", "a-b"];
        assert_eq!(names.map(file_name), expected);
    }
}
