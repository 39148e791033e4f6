//! Tests of each rule of RegNotifyChangeKeyValue.

use super::*;

fn watched(subtree: bool, filter: WatchFilter) -> (Registry, WatchId) {
    let mut registry = sample();
    let id = registry.watch(&path(APP), subtree, filter).expect("watch");
    (registry, id)
}

// cluster rule: checkpoint/one-signal
#[test]
fn a_watch_signals_once() {
    let (mut registry, id) = watched(true, WatchFilter::ALL);
    let key = path(r"software\APP");
    assert!(registry.is_armed(id));
    assert!(!registry.has_signals());
    registry.set(&key, "x", Value::Dword(1)).expect("set");
    assert!(registry.has_signals());
    registry.set(&key, "x", Value::Dword(2)).expect("set");
    assert_eq!(registry.take_signals(), [id]);
    assert!(!registry.is_armed(id));
    registry.set(&key, "x", Value::Dword(3)).expect("set");
    assert_eq!(registry.take_signals(), []);
    // Changes made before the next watch is set are not reported.
    let id = registry.watch(&key, true, WatchFilter::ALL).expect("watch");
    assert_eq!(registry.take_signals(), []);
    registry.set(&key, "x", Value::Dword(4)).expect("set");
    assert_eq!(registry.take_signals(), [id]);
}

#[test]
fn setting_an_unchanged_value_signals() {
    let (mut registry, id) = watched(false, WatchFilter::VALUE);
    registry.set(&path(APP), "Number", Value::Dword(0xDEAD_BEEF)).expect("set");
    assert_eq!(registry.take_signals(), [id]);
}

/// A function that changes something under the sample key.
type Change = fn(&mut Registry);

#[test]
fn filter_and_subtree_decide() {
    const EMPTY: &str = r"Software\App\Empty";
    let (value, name) = (WatchFilter::VALUE, WatchFilter::NAME);
    let security = WatchFilter::SECURITY | WatchFilter::ATTRIBUTES;
    // Each case says whether the change is in the watched key itself, and which filters match it.
    let changes: [(bool, WatchFilter, Change); 8] = [
        (true, value, |r| set_x(r, APP, 1)),
        (true, value, |r| _ = r.delete_value(&path(APP), "Text").unwrap()),
        (false, value, |r| set_x(r, EMPTY, 1)),
        (true, name, |r| _ = r.create(&path(r"Software\App\New")).unwrap()),
        (false, name, |r| _ = r.create(&path(r"Software\App\Empty\New")).unwrap()),
        (true, name, |r| r.delete_tree(&path(r"Software\App\Sub [1]")).unwrap()),
        (true, security, |r| r.set_security(&path(APP), Some(Default::default())).unwrap()),
        (false, security, |r| r.set_security(&path(EMPTY), None).unwrap()),
    ];
    for (case, (is_here, kinds, change)) in changes.into_iter().enumerate() {
        for filter in [name, WatchFilter::ATTRIBUTES, value, WatchFilter::SECURITY] {
            for subtree in [false, true] {
                let (mut registry, id) = watched(subtree, filter);
                change(&mut registry);
                let signalled = registry.take_signals() == [id];
                let expected = filter.matches(kinds) && (is_here || subtree);
                assert_eq!(signalled, expected, "case {case}, {filter:?}, subtree {subtree}");
            }
        }
    }
}

#[test]
fn creating_a_deep_key_signals_its_existing_ancestor() {
    let (mut registry, id) = watched(false, WatchFilter::NAME);
    registry.create(&path(r"Software\App\a\b\c")).expect("create");
    assert_eq!(registry.take_signals(), [id]);
    // Creating an existing key changes nothing.
    registry.watch(&path(APP), false, WatchFilter::NAME).expect("watch");
    registry.create(&path(r"Software\App\a\b\c")).expect("create");
    assert_eq!(registry.take_signals(), []);
    // A new key counts as a change to its parent, but not to its grandparent.
    registry.create(&path(r"Software\App\a\x")).expect("create");
    assert_eq!(registry.take_signals(), []);
}

#[test]
fn sibling_and_ancestor_changes_do_not_signal() {
    let (mut registry, _) = watched(true, WatchFilter::ALL);
    set_x(&mut registry, "Software", 1);
    set_x(&mut registry, r"Software\Apple", 1);
    set_x(&mut registry, r"Software\App!", 1);
    assert_eq!(registry.take_signals(), []);
}

#[test]
fn a_deleted_key_signals_its_watches() {
    let (mut registry, id) = watched(false, WatchFilter::SECURITY);
    let inside = path(r"Software\App\Sub [1]\Deep");
    let below = registry.watch(&inside, false, WatchFilter::VALUE).expect("watch");
    registry.create(&path(r"Software\Apple")).expect("create");
    let beside = registry.watch(&path(r"Software\Apple"), true, WatchFilter::ALL).expect("watch");
    registry.delete_tree(&path(APP)).expect("delete");
    assert_eq!(registry.take_signals(), [id, below]);
    assert!(registry.is_armed(beside));
}

#[test]
fn a_restore_does_not_signal_and_the_watch_stays_armed() {
    let (mut registry, id) = watched(true, WatchFilter::ALL);
    let key = path(APP);
    let saved = registry.save(&key, CLUSTER).expect("save");
    registry.set(&key, "Text", Value::sz("changed")).expect("set");
    assert_eq!(registry.take_signals(), [id]);
    let id = registry.watch(&key, true, WatchFilter::ALL).expect("watch");
    registry.restore(&key, &saved, &CHECKED).expect("restore");
    assert_eq!(registry.take_signals(), []);
    assert!(registry.is_armed(id));
    registry.set(&key, "Text", Value::sz("changed")).expect("set");
    assert_eq!(registry.take_signals(), [id]);
}

#[test]
fn a_removed_watch_does_not_signal() {
    let (mut registry, id) = watched(true, WatchFilter::ALL);
    set_x(&mut registry, APP, 1);
    assert_eq!(registry.unwatch(id), Ok(()));
    assert_eq!(registry.take_signals(), []);
    assert_eq!(registry.unwatch(id), Err(RegistryError::NoSuchWatch(id)));
    let missing = path("Nowhere");
    let refused = registry.watch(&missing, true, WatchFilter::ALL);
    assert_eq!(refused, Err(RegistryError::KeyNotFound(missing)));
}

#[test]
fn watches_on_one_key_are_independent() {
    let (mut registry, first) = watched(true, WatchFilter::ALL);
    let key = path(APP);
    let second = registry.watch(&key, true, WatchFilter::VALUE).expect("watch");
    let above = registry.watch(&path("Software"), true, WatchFilter::VALUE).expect("watch");
    registry.set(&key, "x", Value::Dword(1)).expect("set");
    assert_eq!(registry.take_signals(), [above, first, second]);
    let second = registry.watch(&key, true, WatchFilter::VALUE).expect("watch");
    registry.set(&key, "x", Value::Dword(2)).expect("set");
    assert_eq!(registry.take_signals(), [second]);
}

#[test]
fn watches_have_no_limit() {
    let mut registry = sample();
    let key = path("Software");
    assert!((0..10_000).all(|_| registry.watch(&key, true, WatchFilter::ALL).is_ok()));
}
