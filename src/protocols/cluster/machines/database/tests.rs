//! Tests of the database's typed view: written values read back, and rejected changes have no
//! effect.

use crate::machines::tests::devices::path as key;
use crate::machines::tests::lab;
use crate::*;
use proptest::prelude::*;
use std::net::Ipv4Addr;
use winstorm_base::SimDuration;

const PARTNERS: &str = "System\\CurrentControlSet\\Services\\Wins\\Partners";

fn resource(name: &str, kind: ResourceKind, group: u16, depends_on: &[u16]) -> ResourceConfig {
    ResourceConfig { kind, ..lab::resource(name, group, depends_on) }
}

fn config() -> ClusterConfig {
    let disk = |disk| ResourceKind::PhysicalDisk {
        disk: DiskId(disk),
        skip_chkdsk: false,
        conditional_mount: disk == 1,
    };
    let wins =
        ResourceKind::Wins { database_path: "F:\\wins\\".into(), backup_path: "F:\\b\\".into() };
    let mut files = resource("Wins", wins, 1, &[3, 2]);
    files.possible_owners = vec![NodeId(2), NodeId(1)];
    files.looks_alive = Some(SimDuration::from_millis(1500));
    files.restart_action = RestartAction::Restart;
    files.restart_threshold = Some(0);
    files.separate_monitor = true;
    files.checkpoints = vec![PARTNERS.into(), "Software\\X".into()];
    let mut second = GroupConfig::new("Files");
    second.preferred_owners = vec![NodeId(2)];
    second.failover_threshold = None;
    second.failover_period = SimDuration::from_mins(90);
    second.failback = Failback::Window { start: 22, end: 4 };
    let ip = ResourceKind::IpAddress {
        address: Ipv4Addr::new(10, 0, 0, 100),
        network: NetworkId(1),
        netbios: false,
    };
    let name = ResourceKind::NetworkName { name: "CLU".into(), dns: None };
    ClusterConfig {
        name: "alpha".into(),

        groups: vec![GroupConfig::new("Cluster Group"), second],
        resources: vec![
            resource("Quorum", disk(0), 0, &[]),
            resource("Name", name, 0, &[]),
            resource("Disk", disk(1), 1, &[]),
            resource("Address", ip, 1, &[]),
            files,
        ],
        ..lab::cluster(2, 2, 2, ClusterProfile::w2k(2))
    }
}

#[test]
fn the_initial_configuration_is_read_back() {
    let config = config();
    let database = Database::initial(&config);
    let groups: Vec<_> = database.groups().into_iter().map(|(_, group)| group).collect();
    assert_eq!(groups, config.groups);
    let resources: Vec<_> = database.resources(&config).into_iter().map(|(_, r)| r).collect();
    assert_eq!(resources, config.resources);
    assert_eq!(database.nodes(), [NodeId(1), NodeId(2)].into_iter().collect::<NodeSet>());
    assert_eq!(database.quorum_resource(), Some(ResourceId(0)));
    assert_eq!(database.quorum_log_max(), Some(64 * 1024));
    assert_eq!(database.all_checkpoints(), Database::initial_checkpoints(&config));
    assert_eq!(database.resource_config(ResourceId(4), &config).as_ref(), config.resources.get(4));
    let partners = database.checkpoints_of_key(key(PARTNERS).digest());
    assert_eq!(
        partners,
        [crate::RegistryCheckpoint { resource: ResourceId(4), number: 1, key: key(PARTNERS) }]
    );
    assert_eq!(database.checkpoints(ResourceId(4)), [(1, key(PARTNERS)), (2, key("Software\\X"))]);
}

#[test]
fn bytes_are_canonical_and_damage_is_an_error() {
    let mut database = Database::initial(&config());
    database.sequence = 77;
    let bytes = database.save();
    let again = Database::load(&bytes).unwrap();
    assert_eq!(again, database);
    assert_eq!(again.save(), bytes);
    assert_eq!(again.digest(), database.digest());
    for at in [0, 9, 30, bytes.len() / 2, bytes.len() - 1] {
        let mut damaged = bytes.clone();
        damaged[at] ^= 4;
        assert!(Database::load(&damaged).is_err(), "a flipped bit at {at}");
        assert!(Database::load(&bytes[..at]).is_err(), "cut at {at}");
    }
    // NT 4.0 before SP5 accepts whatever it can read.
    let torn =
        Database::load_with(&bytes[..bytes.len() / 2], winstorm_registry::Checks::None).unwrap();
    assert!(torn.groups().len() == 2 && torn.digest() != database.digest());
}

#[test]
fn guids_of_two_clusters_differ_and_a_lost_signature_is_a_lost_disk() {
    let config = config();
    let mut other = config.clone();
    other.name = "beta".into();
    let (mut a, b) = (Database::initial(&config), Database::initial(&other));
    assert_ne!(a.resource_guid(ResourceId(0)), b.resource_guid(ResourceId(0)));

    let change = a.set_parameter(ResourceId(2), "Signature", DbData::Number(5));
    a.apply(&[change]).unwrap();
    let (_, disk) = &a.resources(&config)[2];
    assert!(matches!(disk.kind, ResourceKind::PhysicalDisk { disk: DiskId(u16::MAX), .. }));
}

#[test]
fn only_properties_within_one_group_are_reloaded_alone() {
    let (database, wins) = (Database::initial(&config()), ResourceId(4));
    let group = database.resource_config(wins, &config()).unwrap().group;
    let set = |id, name| database.set_resource(id, name, DbData::Number(0));
    let state = set(wins, "PersistentState");
    let both = [state.clone(), database.set_group(group, "PersistentState", DbData::Number(0))];
    assert_eq!(database.property_changes(&both), Some((group, vec![wins])));
    for other in [
        set(wins, "DEPENDENCIES"),
        set(ResourceId(0), "PersistentState"),
        set(ResourceId(99), "PersistentState"),
        database.set_group(group, "Contains", DbData::Texts(Vec::new())),
        database.add_checkpoint(wins, 3, &key("New")).unwrap().remove(0),
    ] {
        assert_eq!(database.property_changes(&[state.clone(), other]), None);
    }
}

// cluster rule: checkpoint/twice
#[test]
fn checkpoints_take_the_next_free_number() {
    let mut database = Database::initial(&config());
    let wins = ResourceId(4);

    assert_eq!(database.add_checkpoint(wins, 3, &key("SOFTWARE\\x")), Err(ClusterError(183)));
    assert_eq!(database.delete_checkpoint(wins, &key("Software\\Y")), Err(ClusterError(2)));
    assert_eq!(database.add_checkpoint(ResourceId(9), 3, &key("A")), Err(ClusterError(5007)));
    let changes = database.delete_checkpoint(wins, &key(PARTNERS)).unwrap();
    assert!(matches!(&changes[..], [DbChange::DeleteValue { name, .. }] if name == "00000001"));
    database.apply(&changes).unwrap();
    for expected in [1, 3] {
        let number = database.free_checkpoint_number(wins, &[]);
        let changes = database.add_checkpoint(wins, number, &key(&format!("K{expected}"))).unwrap();
        assert_eq!(number, expected);
        database.apply(&changes).unwrap();
    }
    let numbers: Vec<u32> = database.checkpoints(wins).iter().map(|(n, _)| *n).collect();
    assert_eq!(numbers, [1, 2, 3]);
}

// cluster rule: quorum/stays, resource/one-group
#[test]
fn resources_and_groups_come_and_go() {
    let config = config();
    let mut database = Database::initial(&config);
    assert_eq!(database.delete_resource(ResourceId(0)), Err(ClusterError(5020)));
    assert_eq!(database.delete_resource(ResourceId(2)), Err(ClusterError(5001)));
    assert_eq!(database.delete_group(GroupId(1)), Err(ClusterError(145)));
    let (id, changes) = database.create_group(&GroupConfig::new("New"));
    database.apply(&changes).unwrap();
    let share = ResourceKind::FileShare { share: "s".into(), path: "R:\\s".into() };
    let new = resource("Share", share, id.0, &[]);
    let (share, changes) = database.create_resource(&new, &config).unwrap();
    database.apply(&changes).unwrap();
    assert_eq!((share, database.persistent_state(share)), (ResourceId(5), Some(false)));
    assert_eq!(database.resources(&config)[5].1, new);
    let wrong = resource("Wrong", ResourceKind::TimeService, id.0, &[2]);
    assert_eq!(database.create_resource(&wrong, &config), Err(ClusterError(5002)));
    database.apply(&database.delete_resource(share).unwrap()).unwrap();
    database.apply(&database.delete_group(id).unwrap()).unwrap();
    let (now, first) = (&database, &Database::initial(&config));
    assert_eq!((now.groups(), now.resources(&config)), (first.groups(), first.resources(&config)));
    // IDs are not reused, so a stale ID never refers to a new object.
    let (group, changes) = database.create_group(&GroupConfig::new("Newer"));
    database.apply(&changes).unwrap();
    let new = resource("Share", ResourceKind::TimeService, group.0, &[]);
    let (newer, _) = database.create_resource(&new, &config).unwrap();
    assert_eq!((group.0, newer.0), (id.0 + 1, share.0 + 1));
}

#[test]
fn an_evicted_node_is_gone_from_every_list() {
    let config = config();
    let mut database = Database::initial(&config);
    database.apply(&database.evict(NodeId(2)).unwrap()).unwrap();
    assert_eq!(database.evict(NodeId(2)), Err(ClusterError(5042)));
    assert_eq!(database.nodes(), NodeSet::only(NodeId(1)));
    assert_eq!(database.groups()[1].1.preferred_owners, []);
    assert_eq!(database.resources(&config)[4].1.possible_owners, [NodeId(1)]);
    // No node can run a resource that only the evicted node could run.
    database.apply(&database.evict(NodeId(1)).unwrap()).unwrap();
    assert_eq!(database.resources(&config)[4].1.possible_owners, [NodeId(1)]);
}

fn a_change() -> impl Strategy<Value = DbChange> {
    let key = || {
        prop_oneof![
            "[a-d](\\\\[a-d]){0,3}",
            "[A-D](\\\\[a-d]){0,1}",
            Just("Groups".to_string()),
            Just("Resources".to_string()),
            Just(String::new()),
            Just("\\bad".to_string()),
        ]
    };
    let name = || "[a-c]{0,1}";
    let data = prop_oneof![
        "[a-z]{0,4}".prop_map(DbData::Text),
        any::<u32>().prop_map(DbData::Number),
        prop::collection::vec("[a-z]{0,2}", 0..3).prop_map(DbData::Texts),
        prop::collection::vec(any::<u8>(), 0..4).prop_map(DbData::Bytes),
    ];
    prop_oneof![
        key().prop_map(DbChange::CreateKey),
        key().prop_map(DbChange::DeleteKey),
        (key(), name(), data).prop_map(|(key, name, data)| DbChange::SetValue { key, name, data }),
        (key(), name()).prop_map(|(key, name)| DbChange::DeleteValue { key, name }),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(winstorm_test_size::cases(256)))]

    #[test]
    fn changes_are_applied_all_or_not_at_all(
        updates in prop::collection::vec(prop::collection::vec(a_change(), 1..6), 1..12),
    ) {
        let mut database = Database::initial(&config());
        for changes in updates {
            let before = database.clone();
            // Apply the changes one by one to a copy. The list must have the same effect, up to the
            // first failure.
            let mut copy = database.clone();
            let fine = changes.iter().all(|change| copy.apply(std::slice::from_ref(change)).is_ok());
            let accepted = database.accepts(&changes);
            prop_assert_eq!(database.digest(), before.digest(), "asking changes nothing");
            let applied = database.apply(&changes);
            prop_assert_eq!(accepted.is_ok(), applied.is_ok());
            prop_assert_eq!(applied.is_ok(), fine);
            prop_assert_eq!(database.digest(), if fine { copy.digest() } else { before.digest() });
            // A loaded copy has nothing cached.
            let loaded = Database::load(&database.save()).unwrap();
            prop_assert_eq!(&loaded, &database);
            prop_assert_eq!(database.save(), loaded.save());
            prop_assert_eq!(database.all_checkpoints(), loaded.all_checkpoints());
            prop_assert_eq!(&database.index().groups, &loaded.index().groups);
        }
    }
}
