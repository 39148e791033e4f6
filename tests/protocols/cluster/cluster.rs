//! Integration tests of clusters in a world, from first boot to failover and failback.

use crate::cluster_support::{
    APP, APP_ADDRESS, APP_DISK, APP_GROUP, CLUSTER_GROUP, Lab, config_with_wins, large, wins,
};
use winstorm_base::SimDuration;
use winstorm_cluster::host::admin::{ClusterWorld, ClusteredHost};
use winstorm_cluster::host::events::ClusterProtocolEvent;
use winstorm_cluster::{ClusterObservation, Control, GroupId, NodeId, ResourceId, ResourceState};
use winstorm_netbios::host::operations::NetbiosHostExt;
use winstorm_netbios::nbt::NameState;
use winstorm_sim::shared::{BusFault, MediaError, SharedBus, SharedDiskSpec, Signature};
use winstorm_sim::{HostEventKind, HostId, StopKind};

/// Returns the longest time for which a resource that had been online was not online.
fn downtime(lab: &Lab, resource: ResourceId) -> SimDuration {
    let (mut down, mut longest) = (None, SimDuration::ZERO);
    for host_event in lab.world.events.iter() {
        let Some(event) = host_event.kind.protocol_event() else { continue };
        match *event {
            ClusterProtocolEvent::ResourceRuns { resource: r, runs: false } if r == resource => {
                down = down.or(Some(host_event.at));
            }
            ClusterProtocolEvent::Observed(ClusterObservation::Resource {
                resource: r,
                state: ResourceState::Online,
            }) if r == resource => {
                if let Some(since) = down.take() {
                    longest = longest.max(host_event.at.since(since));
                }
            }
            _ => {}
        }
    }
    longest
}

fn owners(lab: &Lab) -> [Option<NodeId>; 2] {
    [CLUSTER_GROUP, APP_GROUP].map(|group| lab.owner(group))
}

#[test]
fn two_nodes_form_and_join_and_everything_comes_online() {
    let lab = Lab::two_nodes(1);
    assert_eq!(owners(&lab), [Some(NodeId(1)); 2], "{}", lab.history());
    assert!(lab.all_online());
    for host in 0..2 {
        let service = lab.service(host);
        assert!(service.is_member() && service.members().len() == 2, "node {}", host + 1);
    }
    let node = lab.world.host(HostId(0)).cluster().expect("a node");
    assert!(node.has_address(APP_ADDRESS) && node.runs(APP));
}

// cluster rule: Q174070/generic-service
#[test]
fn a_move_takes_the_checkpointed_key_along() {
    let mut lab = Lab::two_nodes(2);
    lab.run_for(35);
    let counted = lab.count(0).expect("it counts");
    lab.ask(0, Control::MoveGroup { group: APP_GROUP, to: Some(NodeId(2)) });
    lab.run_for(60);
    assert_eq!(owners(&lab), [Some(NodeId(1)), Some(NodeId(2))]);
    assert!(lab.all_online());
    assert!(lab.count(1).is_some_and(|now| now > counted), "{counted} and then {:?}", lab.count(1));
    assert!(downtime(&lab, APP) < SimDuration::from_secs(15), "{:?}", downtime(&lab, APP));
}

#[test]
fn the_other_node_takes_over_within_half_a_minute() {
    for how in [StopKind::Crash, StopKind::PowerCut] {
        let mut lab = Lab::two_nodes(3);
        lab.run_for(100);
        let counted = lab.count(0).expect("it counts");
        lab.kill(0, how);
        lab.run_for(60);
        assert_eq!(owners(&lab), [Some(NodeId(2)); 2]);
        assert!(lab.all_online());
        let took = downtime(&lab, APP);
        let budget = SimDuration::from_secs(15)..SimDuration::from_secs(35);
        assert!(budget.contains(&took), "{took}");
        assert!(lab.count(1).is_some_and(|now| now + 1 >= counted), "{:?}", lab.count(1));
    }
}

#[test]
fn a_node_comes_back_and_joins() {
    let mut lab = Lab::two_nodes(4);
    lab.kill(0, StopKind::Crash);
    lab.run_for(60);
    lab.boot(0, SimDuration::from_secs(30));
    lab.run_for(120);
    assert_eq!([0, 1].map(|host| lab.service(host).members().len()), [2, 2]);
    assert_eq!(owners(&lab), [Some(NodeId(2)); 2]);
    lab.act(1, |world, kernel| world.shut_down(HostId(1), kernel));
    lab.run_for(60);
    assert_eq!(owners(&lab), [Some(NodeId(1)); 2], "an orderly shutdown hands over");
    assert!(lab.all_online());
}

#[test]
fn the_same_seed_gives_the_same_history() {
    let run = || {
        let mut lab = Lab::two_nodes(5);
        lab.kill(0, StopKind::PowerCut);
        lab.run_for(60);
        (lab.kernel.digest(), lab.kernel.events_dispatched())
    };
    assert_eq!(run(), run());
}

// cluster rule: Q174956/w2k-wins
#[test]
fn a_clustered_wins_knows_its_clients_after_a_failover() {
    let mut lab = Lab::new(config_with_wins(), 7, Some(wins()));
    lab.run_for(120);
    assert!(lab.all_online(), "{}", lab.history());
    let known = |lab: &Lab, host| {
        lab.world.host(HostId(host)).wins().map(|wins| wins.core().names.iter().count())
    };
    let before = known(&lab, 0).expect("WINS runs on node 1");
    assert!(before >= 4, "the client and the names of the cluster: {before}");
    assert_eq!(known(&lab, 1), None, "and nowhere else");
    lab.kill(0, StopKind::PowerCut);
    lab.run_for(60);
    assert!(lab.all_online(), "{}", lab.history());
    let after = known(&lab, 1).expect("WINS runs on node 2");
    assert!(after >= before, "{after} of {before} records are known");
    let client = lab.world.host(HostId(2)).nbt().expect("a client");
    assert!(client.owned_names().all(|own| matches!(own.state, NameState::Registered { .. })));
}

#[test]
fn four_nodes_run_a_hundred_resources_for_two_hours() {
    let mut lab = Lab::new(large(25), 8, None);
    assert!(lab.all_online(), "{}", lab.history());
    lab.world.events.clear();
    lab.run_for(2 * 3600);
    assert!(lab.all_online());
    assert!(!lab.events(0).any(|event| matches!(event, ClusterProtocolEvent::Down(_))));
}

#[test]
fn an_unknown_group_has_no_owner() {
    let lab = Lab::two_nodes(6);
    assert_eq!(lab.owner(GroupId(7)), None);
}

/// Returns the checkpoint files on the quorum disk.
fn checkpoint_files(lab: &Lab) -> Vec<String> {
    let cluster = &lab.world.clusters()[0];
    let disk = cluster.spec().disks[0].signature;
    let mut names = cluster.bus(&lab.world).file_names(disk, "");
    names.retain(|name| name.to_ascii_lowercase().ends_with(".cpt"));
    names
}

/// Returns the number of checkpoints in the cluster database of `host`.
fn listed(lab: &Lab, host: u32) -> usize {
    lab.service(host).database().all_checkpoints().len()
}

/// Deleting a resource removes its checkpoint entries and files. The test is run once with the
/// request sent to the quorum owner, and once with it sent to a node that has the list of
/// checkpoints but not the files.
// cluster rule: checkpoint/deleted
#[test]
fn a_deleted_resource_leaves_neither_an_entry_of_its_checkpoints_nor_a_file() {
    for asked in 0..2 {
        let mut lab = Lab::two_nodes(9);
        lab.run_for(30);
        lab.ask(asked, Control::MoveGroup { group: APP_GROUP, to: Some(NodeId(2)) });
        lab.run_for(60);
        assert_eq!(owners(&lab), [Some(NodeId(1)), Some(NodeId(2))]);
        let file = lab.service(0).database().checkpoint_file(APP, 1);
        let found = checkpoint_files(&lab);
        assert!(found.len() == 1 && found[0].eq_ignore_ascii_case(&file), "{found:?}");
        assert_eq!([listed(&lab, 0), listed(&lab, 1)], [1, 1]);
        // An online resource cannot be deleted, and nothing of it is removed.
        let from = lab.world.events.iter().len();
        lab.ask(asked, Control::DeleteResource(APP));
        lab.run_for(10);
        assert_eq!((listed(&lab, 0), checkpoint_files(&lab).len()), (1, 1));
        let is_refusal =
            |event: &_| matches!(*event, ClusterProtocolEvent::Answer { error: Some(5019), .. });
        let refused = lab.events(from).any(is_refusal);
        assert!(refused && lab.state(APP) == ResourceState::Online, "asked of node {}", asked + 1);
        lab.ask(asked, Control::OfflineResource(APP));
        lab.run_for(30);
        lab.ask(asked, Control::DeleteResource(APP));
        lab.run_for(10);
        assert_eq!([listed(&lab, 0), listed(&lab, 1)], [0, 0], "asked of node {}", asked + 1);
        assert_eq!(checkpoint_files(&lab), [""; 0], "asked of node {}", asked + 1);
        // A node that was down during the deletion does not bring the resource back.
        lab.kill(0, StopKind::PowerCut);
        lab.run_for(60);
        lab.boot(0, SimDuration::from_secs(30));
        lab.run_for(120);
        assert_eq!([listed(&lab, 0), listed(&lab, 1)], [0, 0]);
        assert_eq!(checkpoint_files(&lab), [""; 0]);
    }
}

/// Returns the event log IDs from either node, starting at event index `from`.
fn logged(lab: &Lab, from: usize) -> Vec<u16> {
    let of = |what: &HostEventKind| match what {
        HostEventKind::Logged(entry) => Some(entry.id),
        _ => None,
    };
    lab.world.events.iter().skip(from).filter_map(|host_event| of(&host_event.kind)).collect()
}

/// Applies `harm` to a data disk while its group is offline, then brings the group online. Returns
/// the disk-related event IDs and whether the disk came online.
fn mount_after(harm: impl Fn(&mut Lab, Signature)) -> (Vec<u16>, bool) {
    let mut lab = Lab::two_nodes(10);
    lab.ask(0, Control::OfflineGroup(APP_GROUP));
    lab.run_for(30);
    harm(&mut lab, Signature(0xB0));
    let from = lab.world.events.iter().len();
    lab.ask(0, Control::OnlineGroup(APP_GROUP));
    lab.run_for(240);
    let about_disks = |id: &u16| [1034, 1035, 1036, 1038, 1066].contains(id);
    let mut events: Vec<u16> = logged(&lab, from).into_iter().filter(about_disks).collect();
    events.dedup();
    (events, lab.state(APP_DISK) == ResourceState::Online)
}

// cluster rule: disk/not-mounted
#[test]
fn a_disk_that_cannot_be_mounted_says_why() {
    let media = |error: MediaError| {
        move |lab: &mut Lab, disk| {
            let fault = BusFault::Media { disk, error: error.clone() };
            lab.act(0, |world, kernel| assert!(world.bus_fault(0, &fault, kernel)));
        }
    };
    assert_eq!(mount_after(|_, _| ()), (vec![], true));
    assert_eq!(mount_after(media(MediaError::Major)), (vec![], true), "the check mends it");
    assert_eq!(mount_after(media(MediaError::Severe)), (vec![1066], false));
    let blank = |lab: &mut Lab, disk| {
        let new = SharedDiskSpec { formatted: false, ..SharedDiskSpec::new(disk) };
        lab.act(0, |world, kernel| {
            let change = |bus: &mut SharedBus, now| {
                bus.replace_disk(disk, new, now).expect("the signature of the old one");
            };
            world.with_bus(0, change, kernel);
        });
    };
    assert_eq!(mount_after(blank), (vec![1035], false));
}
