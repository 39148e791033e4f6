//! Tests of save and restore, including every way in which they can fail.

use super::*;

// cluster rule: checkpoint/whole-tree
#[test]
fn a_restore_replaces_everything() {
    let mut registry = sample();
    let key = path(APP);
    let before = registry.clone();
    let saved = registry.save(&key, CLUSTER).expect("save");
    registry.set(&key, "Restore in Progress", Value::Dword(1)).expect("set");
    set_x(&mut registry, r"Software\App\Restore in Progress", 1);
    registry.delete_tree(&path(r"Software\App\Sub [1]")).expect("delete");
    registry.set_security(&path(r"Software\App\Empty"), None).expect("set");
    let open_to_all = SecurityDescriptor::from_grants([(EVERYONE, Rights::FULL)]);
    registry.set_security(&key, Some(open_to_all)).expect("set");
    assert_ne!(registry.digest(&key), before.digest(&key));
    assert_eq!(registry.restore(&key, &saved, &CHECKED), Ok(LoadOutcome { complete: true }));
    assert_eq!(registry, before);
    assert_eq!(registry.save(&key, CLUSTER), Ok(saved));
}

#[test]
fn a_subtree_goes_to_another_host() {
    let (one, mut two) = (sample(), Registry::with_hives());
    let key = path(APP);
    let saved = one.save(&key, CLUSTER).expect("save");
    two.restore(&key, &saved, &CHECKED).expect("restore");
    assert_eq!(one.key(&key), two.key(&key));
    assert_eq!(one.digest(&key), two.digest(&key));
    assert_eq!(two.take_dirtied(), [two.hive("software").expect("a hive")]);
    // Equal trees save to equal bytes, regardless of how they were built.
    assert_eq!(two.save(&key, CLUSTER), Ok(saved));
}

#[test]
fn the_order_of_writing_is_not_saved() {
    let (mut one, mut two) = (Registry::new(), Registry::new());
    let key = path(APP);
    for name in ["b", "a", "ä", "C"] {
        one.set(&key, name, Value::sz(name)).expect("set");
        one.create(&key.join(name).expect("a path")).expect("create");
    }
    for name in ["C", "ä", "a", "b"] {
        two.create(&key.join(name).expect("a path")).expect("create");
        two.set(&key, name, Value::sz("x")).expect("set");
        two.set(&key, name, Value::sz(name)).expect("set");
    }
    assert_eq!(one.save(&key, CLUSTER), two.save(&key, CLUSTER));
    // The case of a name is part of the content.
    two.delete_value(&key, "C").expect("delete");
    two.set(&key, "c", Value::sz("C")).expect("set");
    assert_ne!(one.save(&key, CLUSTER), two.save(&key, CLUSTER));
}

#[test]
fn another_process_handle_blocks_a_restore() {
    let mut registry = sample();
    let key = path(APP);
    let deep = path(r"Software\App\Sub [1]\Deep");
    let saved = registry.save(&key, CLUSTER).expect("save");
    registry.set(&key, "Text", Value::sz("local")).expect("set");
    let above = registry.open(&path("Software"), "Winlogon").expect("open");
    let own = registry.open(&key, "ClusSvc").expect("open");
    let leak = registry.open(&deep, "Winlogon").expect("open");
    let before = registry.clone();
    let refused = registry.restore(&key, &saved, &CHECKED);
    let error = RegistryError::HandleOpen { path: deep.clone(), process: "Winlogon".into() };
    assert_eq!(refused, Err(error));
    // The old local content remains (Q316772), and saving still works.
    assert_eq!(registry, before);
    assert!(registry.save(&key, CLUSTER).is_ok());
    registry.close(leak).expect("close");
    assert!(registry.restore(&key, &saved, &CHECKED).is_ok());
    assert!(registry.handle_path(own).is_ok() && registry.handle_path(above).is_ok());
}

#[test]
fn a_handle_to_a_deleted_key_blocks_nothing() {
    let mut registry = sample();
    let key = path(APP);
    let saved = registry.save(&key, CLUSTER).expect("save");
    let handle = registry.open(&path(r"Software\App\Empty"), "app").expect("open");
    registry.delete_tree(&path(r"Software\App\Empty")).expect("delete");
    registry.restore(&key, &saved, &CHECKED).expect("restore");
    // Recreating the key does not make the handle valid again.
    assert!(matches!(registry.handle_path(handle), Err(RegistryError::KeyDeleted(_))));
}

#[test]
fn an_account_without_rights_neither_saves_nor_restores() {
    let mut registry = sample();
    let key = path(APP);
    let saved = registry.save(&key, CLUSTER).expect("save");
    let inner = path(r"Software\App\Sub [1]\Deep");
    for (place, rights, may_save) in [
        (&key, Rights::NONE, false),
        (&key, Rights::READ, true),
        (&inner, Rights::NONE, false),
        (&inner, Rights::READ, true),
        (&path("Software"), Rights::READ, true),
    ] {
        let mut registry = registry.clone();
        let security =
            SecurityDescriptor::from_grants([("SYSTEM", Rights::FULL), (CLUSTER.account, rights)]);
        registry.set_security(place, Some(security)).expect("set");
        let before = registry.clone();
        let denied = RegistryError::AccessDenied {
            // Denial by an inherited descriptor is reported at the requested key.
            path: if key.is_within(place) { key.clone() } else { place.clone() },
            account: CLUSTER.account.into(),
        };
        match registry.save(&key, CLUSTER) {
            Ok(_) => assert!(may_save),
            Err(error) => assert!(!may_save && error == denied, "{error}"),
        }
        assert_eq!(registry.restore(&key, &saved, &CHECKED), Err(denied));
        assert_eq!(registry, before);
    }
    // A key that does not exist yet is protected by its parent's descriptor.
    registry.set_security(&path("Software"), Some(SecurityDescriptor::default())).expect("set");
    let refused = registry.restore(&path(r"Software\New"), &saved, &CHECKED);
    assert!(matches!(refused, Err(RegistryError::AccessDenied { .. })));
    assert!(!registry.exists(&path(r"Software\New")));
}

#[test]
fn a_saved_subtree_carries_the_descriptor_that_locks_it() {
    // Q192493: the account could save because of rights inherited from the parent key, but is
    // denied on a node where it has none.
    let (mut one, mut two) = (sample(), sample());
    let key = path(APP);
    let only_system = SecurityDescriptor::from_grants([("SYSTEM", Rights::FULL)]);
    one.set_security(&key, Some(only_system.clone())).expect("set");
    let system = Caller { process: "services", account: "SYSTEM" };
    let saved = one.save(&key, system).expect("save");
    two.restore(&key, &saved, &CHECKED).expect("nothing locks it yet");
    assert_eq!(two.security(&key), Some(&only_system));
    let again = two.restore(&key, &saved, &CHECKED);
    assert!(matches!(again, Err(RegistryError::AccessDenied { .. })));
}

// cluster rule: checkpoint/name-length
#[test]
fn storage_lost_by_restores_corrupts_the_hive() {
    // Q189061, NT 4.0 before SP4.
    let mut registry = Registry::with_hives();
    let hive = registry.hive("Software").expect("a hive");
    let (long, short) = (path(r"Software\A long name"), path(r"Software\Short"));
    registry.set(&long, "x", Value::binary(&[0; 1000])).expect("set");
    let saved = registry.save(&long, CLUSTER).expect("save");
    let leaking = RestoreOptions { storage_lost_max: Some(10_000), ..CHECKED };
    for _ in 0..100 {
        registry.restore(&long, &saved, &leaking).expect("the same name loses nothing");
        registry.restore(&short, &saved, &CHECKED).expect("fixed from SP4 on");
    }
    let survived =
        (0..100).take_while(|_| registry.restore(&short, &saved, &leaking).is_ok()).count();
    assert_eq!(survived, 9);
    let corrupt = RegistryError::HiveCorrupt("Software".into());
    assert_eq!(registry.save(&long, CLUSTER), Err(corrupt.clone()));
    assert_eq!(registry.restore(&long, &saved, &leaking), Err(corrupt.clone()));
    // A host that boots with this hive fails to load it.
    let image = registry.flush(hive).expect("flush");
    let mut next = Registry::with_hives();
    let before = next.clone();
    assert_eq!(next.load(hive, &image, Checks::All), Err(corrupt));
    assert_eq!(next, before);
}

#[test]
fn what_was_lost_is_remembered_by_the_hive() {
    let mut registry = Registry::with_hives();
    let hive = registry.hive("Software").expect("a hive");
    let saved = sample().save(&path(APP), CLUSTER).expect("save");
    let leaking = RestoreOptions { storage_lost_max: Some(u64::MAX), ..CHECKED };
    registry.restore(&path(r"Software\Longer"), &saved, &leaking).expect("restore");
    let image = registry.flush(hive).expect("flush");
    let mut next = Registry::with_hives();
    next.load(hive, &image, Checks::All).expect("load");
    assert_eq!(next.image(hive), Ok(image));
    let over = RestoreOptions { storage_lost_max: Some(saved.len() as u64), ..leaking };
    let refused = next.restore(&path(r"Software\Longer"), &saved, &over);
    assert_eq!(refused, Err(RegistryError::HiveCorrupt("Software".into())));
}

#[test]
fn a_tree_too_deep_for_its_new_place_is_refused() {
    let mut registry = Registry::new();
    let deep = vec!["a"; DEPTH_MAX].join("\\");
    registry.create(&path(&deep)).expect("create");
    let saved = registry.save(&path("a"), CLUSTER).expect("save");
    assert!(registry.restore(&path("b"), &saved, &CHECKED).is_ok());
    let refused = registry.restore(&path(r"b\c"), &saved, &CHECKED);
    let error = PathError::TooDeep { actual: DEPTH_MAX + 1 };
    assert_eq!(refused, Err(RegistryError::Path(error)));
    assert!(!registry.exists(&path(r"b\c")));
}
