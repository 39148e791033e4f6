//! Tests the description of clusters for network diagrams.

use crate::lab;
use winstorm_cluster::plugin;
use winstorm_scenario::metrics::{EntryKind, HostComposite};

/// Returns the text of a scenario in `scenarios/cluster`.
pub(crate) fn shipped(name: &str) -> String {
    let path = winstorm_test_support::root().join(format!("scenarios/cluster/{name}.toml"));
    std::fs::read_to_string(path).expect("the scenario exists")
}

fn clusters(text: &str) -> Vec<HostComposite> {
    (plugin().reporting.topology)(&lab::plan(text)).composites
}

#[test]
fn every_offered_action_loads() {
    for (name, count) in
        [("offline-edit-lost", 13), ("damaged-checkpoint", 26), ("majority-node-set", 10)]
    {
        let text = shipped(name);
        let parts = clusters(&text).into_iter().flat_map(|cluster| cluster.parts);
        let actions = Vec::from_iter(parts.flat_map(|part| part.actions));
        assert_eq!(actions.len(), count, "{name}");
        for action in actions {
            let head = match action.kind {
                EntryKind::Step => "[[step]]",
                EntryKind::Fault => "[[fault]]\nlasts = '1min'",
                EntryKind::InstantFault => "[[fault]]",
            };
            lab::plan(&format!("{text}\n{head}\nat = '00:05'\n{}\n", action.keys));
        }
    }
}

#[test]
fn faults_lanes_and_keys_belong_to_their_own_cluster() {
    let more = r"
[[fault]]
at = '00:05'
power_cut = 'old-1'
[[fault]]
at = '00:06'
full_disk = 'old/quorum'
[[step]]
at = '00:04'
add_checkpoint = { resource = 'old-stock', key = 'Software\More' }
";
    let [new, old] = &clusters(&(shipped("damaged-checkpoint") + more))[..] else { panic!() };
    assert_eq!((&new.parts[0].faults, &old.parts[0].faults), (&vec![], &vec![1]));
    assert_eq!(old.parts[0].detail, "Q:, quorum");
    assert_eq!(old.parts[0].lane.as_deref(), Some("group \"cluster-group\" of old"));
    assert_eq!(new.registry_keys, [r"Software\Stock"]);
    assert_eq!(old.registry_keys, [r"Software\Stock", r"Software\More"]);
    let implied = &clusters(&shipped("wins-on-a-cluster"))[0].registry_keys;
    assert_eq!(*implied, winstorm_registry::services::wins::CHECKPOINT_KEYS);
}
