//! Tests of reserve, release, reset, renewals, cables and power.

use super::BusChangeError::{NoSuchDisk, NoSuchNode, NoSuchSector, SignatureTaken};
use super::*;

#[test]
fn one_node_holds_a_disk_and_the_others_meet_a_conflict() {
    let mut bus = bus();
    assert_eq!(bus.reserve(A, Q, t(0)), BusAnswer { at: t(1), result: Ok(()) });
    assert_eq!(bus.reserve(A, Q, t(3000)).result, Ok(()));
    assert_eq!(bus.reserve(B, Q, t(3001)).result, Err(ScsiError::Conflict));
    assert_eq!(bus.test(B, Q, t(3001)).result, Err(ScsiError::Conflict));
    assert_eq!(bus.test(B, D, t(3001)).result, Ok(()), "another disk is not reserved");
    assert_eq!(bus.release(B, Q, t(3002)).result, Ok(()), "no error, and no effect");
    assert_eq!(bus.holder(Q), Some(A));
    assert_eq!(bus.release(A, Q, t(3003)).result, Ok(()));
    assert_eq!(bus.reserve(B, Q, t(3004)).result, Ok(()));
    assert_eq!(bus.reserve(A, Signature(7), t(3005)).result, Err(ScsiError::NoSuchDisk));
}

#[test]
fn a_reset_drops_reservations_and_keeps_the_bus_busy() {
    let mut bus = bus_with(|params| {
        params.reset = SimDuration::from_secs(2);
        params.reset_per_disk = SimDuration::from_secs(5);
    });
    let _ = bus.reserve(A, Q, t(0));
    let _ = bus.reserve(A, D, t(0));
    // Q234544: two seconds, plus five for each disk.
    assert_eq!(bus.reset(B, ResetScope::Bus, t(100)).at, t(12_100));
    assert_eq!(bus.holder(Q), None);
    let event = BusEvent::Reset { by: B, dropped: 2 };
    assert_eq!(bus.take_events(), [event]);
    assert_eq!(bus.reserve(A, Q, t(3000)), BusAnswer { at: t(12_101), result: Ok(()) });
    assert_eq!(bus.reset(B, ResetScope::Target(Q), t(20_000)).at, t(27_000));
    assert_eq!((bus.holder(Q), bus.holder(D)), (None, None));
    let _ = bus.reserve(A, Q, t(30_000));
    let _ = bus.reserve(A, D, t(30_000));
    let _ = bus.reset(B, ResetScope::Target(Q), t(40_000));
    assert_eq!((bus.holder(Q), bus.holder(D)), (None, Some(A)), "only the target");
}

#[test]
fn an_owner_keeps_its_disk_only_by_renewing_after_a_reset() {
    for (first, second) in [(A, B), (B, A)] {
        let mut bus = bus();
        let _ = bus.reserve(A, Q, t(0));
        let _ = bus.reset(B, ResetScope::Bus, t(10_000));
        assert_eq!(bus.reserve(first, Q, t(12_500)).result, Ok(()));
        assert_eq!(bus.reserve(second, Q, t(17_000)).result, Err(ScsiError::Conflict));
        assert_eq!(bus.holder(Q), Some(first));
    }
}

#[test]
fn a_crash_leaves_the_reservation() {
    let mut bus = bus();
    let _ = bus.reserve(A, Q, t(0));
    bus.stop(A, StopKind::PowerCut, t(1000), &mut rng(1));
    assert_eq!(bus.reserve(B, Q, t(20_000)).result, Err(ScsiError::Conflict));
    assert_eq!(bus.reserve(A, Q, t(20_000)).result, Err(ScsiError::NodeDown));
    let _ = bus.reset(B, ResetScope::Bus, t(20_001));
    assert_eq!(bus.next_deadline(), None);
    assert_eq!(bus.reserve(B, Q, t(27_001)).result, Ok(()));
}

#[test]
fn an_adapter_terminates_the_bus_only_while_it_has_power() {
    for terminates in [false, true] {
        let mut bus = SharedBus::new(BusParams::default());
        bus.add_node(terminates);
        bus.add_node(terminates);
        bus.add_disk(SharedDiskSpec::new(Q)).expect("a new signature");
        let _ = bus.reserve(B, Q, t(0));
        let mut random = rng(1);
        bus.stop(A, StopKind::Crash, t(1000), &mut random);
        assert_eq!(bus.test(B, Q, t(1000)).result, Ok(()), "a crashed node has power");
        bus.boot(A, t(1500));
        bus.stop(A, StopKind::ShutDown, t(2000), &mut random);
        let alone = if terminates { Err(ScsiError::BusDown) } else { Ok(()) };
        assert_eq!(bus.test(B, Q, t(2000)).result, alone, "Q169414");
        // The surviving node also stops (event 1006), because its renewal fails.
        assert_eq!(bus.reserve(B, Q, t(3000)).result, alone);
        bus.boot(A, t(4000));
        assert_eq!(bus.test(B, Q, t(4000)).result, Ok(()));
        // An unplugged cable has the same effect (Q197047).
        bus.fault(&BusFault::NodeCable { node: A, out: true }, t(5000)).expect("a node");
        assert_eq!(bus.test(A, Q, t(5000)).result, Err(ScsiError::BusDown));
        assert_eq!(bus.test(B, Q, t(5000)).result, alone);
    }
}

#[test]
fn cable_terminator_and_disk_faults_are_distinguished() {
    let mut bus = bus();
    let _ = bus.reserve(A, Q, t(0));
    type Switch = fn(bool) -> BusFault;
    let faults: [(Switch, ScsiError); 4] = [
        (|out| BusFault::DiskCable { disk: Q, out }, ScsiError::NoSuchDisk),
        (|failed| BusFault::DiskFailed { disk: Q, failed }, ScsiError::Failed),
        (|missing| BusFault::Termination { missing }, ScsiError::BusDown),
        (|out| BusFault::NodeCable { node: A, out }, ScsiError::BusDown),
    ];
    for ([fault, repair], why) in faults.map(|(fault, why)| ([true, false].map(fault), why)) {
        bus.fault(&fault, t(0)).expect("the component exists");
        let answer = bus.reserve(A, Q, t(0));
        assert_eq!(answer.result, Err(why), "{fault:?}");
        let slow = matches!(why, ScsiError::NoSuchDisk | ScsiError::BusDown);
        assert_eq!(answer.at, t(if slow { 250 } else { 1 }), "{fault:?}");
        if let BusFault::NodeCable { .. } = fault {
            assert_eq!(bus.test(B, D, t(0)).result, Ok(()), "only that node");
        }
        bus.fault(&repair, t(0)).expect("the component exists");
        assert_eq!(bus.reserve(A, Q, t(0)).result, Ok(()), "the disk kept its holder");
    }
    let no_disk = BusFault::DiskFull { disk: Signature(1), full: true };
    assert_eq!(bus.fault(&no_disk, t(0)), Err(NoSuchDisk));
}

#[test]
fn a_disk_is_identified_by_its_signature_at_any_position() {
    let mut bus = bus();
    assert_eq!(bus.add_disk(SharedDiskSpec::new(Q)), Err(SignatureTaken(Q)));
    let new = Signature(0xFEED_F00D);
    assert_eq!(bus.replace_disk(Q, SharedDiskSpec::new(D), t(0)), Err(SignatureTaken(D)));
    let _ = bus.reserve(A, Q, t(0));
    bus.replace_disk(Q, SharedDiskSpec::new(new), t(0)).expect("a new signature");
    assert_eq!(bus.reserve(A, Q, t(1)).result, Err(ScsiError::NoSuchDisk), "event 1034");
    assert_eq!(bus.visible(A), [new, D]);
    assert_eq!(bus.set_signature(new, D, t(2)), Err(SignatureTaken(D)));
    bus.set_signature(new, Q, t(2)).expect("a new signature");
    assert_eq!((bus.holder(Q), bus.reserve(B, Q, t(3)).result), (None, Ok(())));
    assert_eq!(Q.to_string(), "12345678");
}

#[test]
fn an_impossible_fault_names_what_is_missing() {
    let (mut bus, missing) = (bus(), Signature(1));
    let error = MediaError::Changed { file: "none".to_owned(), offset: 0 };
    let results = [
        bus.fault(&BusFault::NodeCable { node: Initiator(9), out: true }, t(0)),
        bus.fault(&BusFault::Media { disk: Q, error }, t(0)),
        bus.replace_disk(missing, SharedDiskSpec::new(Signature(2)), t(0)),
        bus.set_signature(missing, Signature(2), t(0)),
    ];
    assert_eq!(results, [NoSuchNode, NoSuchSector, NoSuchDisk, NoSuchDisk].map(Err));
}

#[test]
fn boot_quirks_and_the_disk_limit_take_effect() {
    let mut bus = bus_with(|params| {
        params.quirks.bios_resets_bus = true;
        params.quirks.disks_max = Some(1);
    });
    assert_eq!(bus.reserve(A, D, t(0)).result, Err(ScsiError::NoSuchDisk), "Q256326");
    let _ = bus.reserve(A, Q, t(0));
    bus.stop(B, StopKind::Crash, t(10), &mut rng(1));
    assert!(bus.boot(B, t(20)).reset, "Q174795");
    assert_eq!(bus.holder(Q), None);
    assert_eq!(bus.boot(B, t(30)), BootReport::default(), "it runs already");

    let mut bus = bus_with(|params| params.quirks.array_lost_after_boots = Some(3));
    let _ = bus.reserve(A, Q, t(0));
    for boot in 1..=3 {
        bus.stop(B, StopKind::Crash, t(boot), &mut rng(1));
        let lost = bus.boot(B, t(boot)).arrays_lost;
        assert_eq!(lost, if boot == 3 { vec![Q] } else { vec![] }, "Q195636, boot {boot}");
    }
    assert_eq!(bus.visible(B), [D]);
    assert_eq!(bus.visible(A), [Q, D]);
}
