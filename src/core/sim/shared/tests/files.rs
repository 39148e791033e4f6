//! Tests of files, caches, crashes, leases and the two-writer invariant.

use super::*;
use redb::{ReadableDatabase, ReadableTable, StorageBackend};
use winstorm_base::SortedSet;

fn content(bus: &mut SharedBus, node: Initiator, file: &str, now: SimTime) -> Option<Vec<u8>> {
    match bus.read(node, Q, file, now).result {
        Ok(bytes) => Some(bytes),
        Err(FileError::NotFound) => None,
        Err(why) => panic!("{file}: {why}"),
    }
}

/// Makes B clear A's reservation with a reset and mount the disk. Returns the time at which it is
/// online.
fn taken_by_b(bus: &mut SharedBus, now: SimTime) -> SimTime {
    let _ = bus.reset(B, ResetScope::Bus, now);
    online(bus, B, Q, now + SimDuration::from_secs(7))
}

/// Pauses A and makes B take the disk over. Returns the time at which the disk is online on B.
fn taken_from_paused_a(bus: &mut SharedBus, now: SimTime) -> SimTime {
    bus.pause(A, now);
    taken_by_b(bus, now)
}

#[test]
fn files_are_written_read_listed_and_deleted() {
    let (mut bus, now) = bus_online();
    assert_eq!(content(&mut bus, A, "MSCS\\chk1.tmp", now), None);
    let replaced = bus.write(A, Q, "MSCS\\chk1.tmp", FileChange::Replace(&[1; 5000]), now);
    assert_eq!(replaced.result, Ok(()));
    assert!(replaced.at > now + SimDuration::from_millis(10), "a sync takes time");
    let appended = bus.append(A, Q, "MSCS\\quolog.log", b"one", Flush::Through, now);
    assert!(appended.at > replaced.at, "the disk does one thing after the other");
    let _ = bus.append(A, Q, "MSCS\\quolog.log", b" two", Flush::Through, now);
    let _ = bus.write_at(A, Q, "MSCS\\quolog.log", (1, b"NE"), Flush::Through, now);
    assert_eq!(content(&mut bus, A, "MSCS\\quolog.log", now), Some(b"oNE two".to_vec()));
    let _ = bus.write(A, Q, "MSCS\\chk1.tmp", FileChange::Overwrite(b"short"), now);
    assert_eq!(content(&mut bus, A, "MSCS\\chk1.tmp", now), Some(b"short".to_vec()));
    let _ = bus.write(A, Q, "wins.mdb", FileChange::Replace(b"x"), now);
    let names = bus.list(A, Q, "MSCS\\", now).result.expect("it lists");
    assert_eq!(names, ["MSCS\\chk1.tmp", "MSCS\\quolog.log"]);
    assert_eq!(bus.delete(A, Q, "MSCS\\chk1.tmp", now).result, Ok(()));
    assert_eq!(bus.delete(A, Q, "MSCS\\chk1.tmp", now).result, Err(FileError::NotFound));
    assert_eq!(bus.list(A, Q, "", now).result.expect("it lists").len(), 2);
    let _ = bus.dismount(A, Q, now);
    assert_eq!(bus.read(A, Q, "wins.mdb", t(9000)).result, Err(FileError::NotMounted));
}

#[test]
fn what_a_power_cut_leaves_of_each_kind_of_write() {
    let (old, new) = (vec![b'o'; 4096], vec![b'n'; 6000]);
    let mut replaced = SortedSet::new();
    let (mut overwritten, mut appended) = (SortedSet::new(), SortedSet::new());
    for seed in 0..120 {
        let (mut bus, now) = bus_online();
        for file in ["r", "o", "a"] {
            let _ = bus.write(A, Q, file, FileChange::Replace(&old), now);
        }
        let now = t(2000);
        let _ = bus.write(A, Q, "r", FileChange::Replace(&new), now);
        let _ = bus.write(A, Q, "o", FileChange::Overwrite(&new), now);
        let last = bus.append(A, Q, "a", &new, Flush::Through, now);
        let when = RngFactory::new(seed).stream("when").between(now.nanos(), last.at.nanos());
        bus.stop(A, StopKind::PowerCut, SimTime(when), &mut rng(seed));
        let now = taken_by_b(&mut bus, t(10_000));
        replaced.insert(content(&mut bus, B, "r", now));
        overwritten.insert(content(&mut bus, B, "o", now).expect("it was there"));
        let bytes = content(&mut bus, B, "a", now).expect("it was there");
        assert_eq!(bytes[..4096], old, "what was there is not touched");
        appended.insert(bytes);
    }
    assert_eq!(replaced, SortedSet::from([Some(old.clone()), Some(new.clone())]));
    let whole = [old.clone(), new.clone()];
    assert!(overwritten.iter().any(|bytes| !whole.contains(bytes)), "a mixture");
    assert!(whole.iter().all(|bytes| overwritten.contains(bytes)), "none, and all");
    assert!(appended.contains(&old) && appended.contains(&[old, new].concat()));
    assert!(appended.len() > 4, "parts: {}", appended.len());
}

#[test]
fn an_acknowledged_write_survives_a_power_cut() {
    for seed in 0..50 {
        let (mut bus, now) = bus_online();
        let first = bus.append(A, Q, "log", b"first", Flush::Through, now);
        let _ = bus.append(A, Q, "log", &[9; 900], Flush::Through, first.at);
        bus.stop(A, StopKind::PowerCut, first.at, &mut rng(seed));
        let now = taken_by_b(&mut bus, t(10_000));
        let bytes = content(&mut bus, B, "log", now).expect("it was answered");
        assert_eq!(&bytes[..5], b"first");
    }
}

#[test]
fn the_cache_is_written_back_in_order_and_is_lost_in_a_crash() {
    let (mut bus, now) = bus_online();
    let behind = bus.append(A, Q, "log", b"ab", Flush::Behind, now);
    assert_eq!(behind, BusAnswer { at: now, result: Ok(()) });
    let _ = bus.append(A, Q, "log", b"cd", Flush::Behind, now);
    let _ = bus.write_at(A, Q, "log", (1, b"BC"), Flush::Behind, now);
    assert_eq!(content(&mut bus, A, "log", now), Some(b"aBCd".to_vec()), "its programs see it");
    assert_eq!(bus.list(A, Q, "", now).result, Ok(vec!["log".to_owned()]));
    let due = now + bus.params.lazy_write;
    assert_eq!(bus.next_deadline(), Some(due));
    let mut early = bus.snapshot(due);
    bus.on_deadline(due);
    assert_eq!(bus.next_deadline(), None);
    early.disks[0].unwritten.clear();
    early.disks[0].files = bus.snapshot(due).disks[0].files.clone();
    assert_eq!(early, bus.snapshot(due), "nothing else changed");
    let later = due + SimDuration::from_secs(1);
    let _ = bus.append(A, Q, "log", b"ef", Flush::Behind, later);
    bus.stop(A, StopKind::Crash, later, &mut rng(1));
    let now = taken_by_b(&mut bus, t(10_000));
    assert_eq!(content(&mut bus, B, "log", now), Some(b"aBCd".to_vec()), "the rest was in memory");
    assert_eq!(bus.take_events().len(), 2, "a reset and a check");
}

#[test]
fn a_flush_writes_at_once_but_a_large_cache_does_not() {
    let (mut bus, now) = bus_online();
    let _ = bus.append(A, Q, "a", b"a", Flush::Behind, now);
    let flushed = bus.flush(A, Q, now);
    assert!(flushed.at > now && bus.next_deadline().is_none());
    let big = vec![1; 5 << 20];
    assert_eq!(bus.append(A, Q, "big", &big, Flush::Behind, flushed.at).at, flushed.at);
    assert!(bus.next_deadline().is_some());
}

#[test]
fn a_node_that_loses_the_disk_loses_what_it_had_not_written() {
    let (mut bus, now) = bus_online();
    let _ = bus.append(A, Q, "log", b"kept", Flush::Through, now);
    let now = now + SimDuration::from_secs(1);
    let _ = bus.append(A, Q, "log", b" lost", Flush::Behind, now);
    let now = taken_from_paused_a(&mut bus, now);
    bus.resume(A, now);
    assert_eq!(bus.next_deadline(), Some(now), "its cache is overdue");
    bus.on_deadline(now);
    assert!(bus.take_events().contains(&lost(A, "log", 5)), "event 26");
    assert_eq!(bus.phase(A, Q, now), MountPhase::Offline);
    assert_eq!(bus.read(A, Q, "log", now).result, Err(FileError::NotMounted));
    assert_eq!(content(&mut bus, B, "log", now), Some(b"kept".to_vec()));
    // A file access and a renewal detect the loss in the same way.
    for access in [true, false] {
        let (mut bus, now) = bus_online();
        let now = taken_from_paused_a(&mut bus, now);
        bus.resume(A, now);
        let conflict = ScsiError::Conflict;
        if access {
            let read = bus.read(A, Q, "log", now);
            assert_eq!(read.result, Err(FileError::Lost(conflict)));
        } else {
            assert_eq!(bus.reserve(A, Q, now).result, Err(conflict));
        }
        assert_eq!(bus.phase(A, Q, now), MountPhase::Offline);
    }
}

#[test]
fn a_disk_that_cannot_be_reached_ends_the_mount() {
    let faults = [
        (BusFault::NodeCable { node: A, out: true }, ScsiError::BusDown),
        (BusFault::DiskCable { disk: Q, out: true }, ScsiError::NoSuchDisk),
        (BusFault::DiskFailed { disk: Q, failed: true }, ScsiError::Failed),
    ];
    for (fault, why) in faults {
        let (mut bus, now) = bus_online();
        let lease = bus.lease(A, Q, now).expect("it is online");
        let file = lease.open("wins.mdb");
        file.write(0, b"x").expect("it works");
        let _ = bus.append(A, Q, "log", b"lost", Flush::Behind, now);
        bus.fault(&fault, now).expect("the disk exists");
        assert!(file.write(0, b"y").is_err(), "{fault:?}");
        assert!(lease.is_valid(), "the loss has not been detected yet");
        bus.on_deadline(now + bus.params.lazy_write);
        let events = bus.take_events();
        assert_eq!(events[0], lost(A, "log", 4), "{fault:?}");
        assert!(!lease.is_valid());
        let written = bus.write(A, Q, "f", FileChange::Replace(b"1"), t(9000)).result;
        assert_eq!(written, Err(FileError::NotMounted), "{why}");
    }
}

#[test]
fn a_full_disk_is_an_error_value_and_a_slow_one_is_slow() {
    let (mut bus, now) = bus_online();
    let first = bus.write(A, Q, "a", FileChange::Replace(&[1; 100]), now);
    let _ = bus.append(A, Q, "a", &[2; 10], Flush::Behind, first.at);
    bus.fault(&BusFault::DiskFull { disk: Q, full: true }, first.at).expect("the disk exists");
    let now = first.at;
    for answer in [
        bus.append(A, Q, "a", b"3", Flush::Behind, now),
        bus.append(A, Q, "a", b"3", Flush::Through, now),
        bus.write(A, Q, "b", FileChange::Replace(b"3"), now),
        bus.write(A, Q, "b", FileChange::Overwrite(b"3"), now),
    ] {
        assert_eq!(answer.result, Err(FileError::Full));
    }
    assert!(bus.take_events().contains(&lost(A, "a", 10)), "promised, and then no room");
    assert_eq!(bus.write_at(A, Q, "a", (0, b"4"), Flush::Through, now).result, Ok(()));
    assert_eq!(bus.phase(A, Q, now), MountPhase::Online);
    bus.fault(&BusFault::DiskFull { disk: Q, full: false }, now).expect("the disk exists");
    let (platter, ..) = bus.platters().next().expect("Q is the first disk");
    platter.slow_down(crate::Slowdown { factor: 50, until: None }, now);
    let slow = bus.append(A, Q, "a", b"5", Flush::Through, t(5000));
    assert!(slow.at > t(5500), "{:?}", slow.at);
}

#[test]
fn a_corrupted_sector_is_read_without_error() {
    let (mut bus, now) = bus_online();
    let _ = bus.write(A, Q, "MSCS\\chk1.tmp", FileChange::Replace(&[0; 2000]), now);
    let error = MediaError::Changed { file: "MSCS\\chk1.tmp".to_owned(), offset: 700 };
    bus.fault(&BusFault::Media { disk: Q, error }, t(3000)).expect("the disk exists");
    let mut expected = vec![0; 2000];
    expected[512..1024].fill(255);
    assert_eq!(content(&mut bus, A, "MSCS\\chk1.tmp", t(3000)), Some(expected));
}

#[test]
fn a_database_on_a_shared_disk_moves_with_it() {
    const TABLE: redb::TableDefinition<u32, u32> = redb::TableDefinition::new("t");
    let (mut bus, now) = bus_online();
    let lease = bus.lease(A, Q, now).expect("it is online");
    let put = |database: &redb::Database, key: u32| {
        let write = database.begin_write().expect("it begins");
        write.open_table(TABLE).expect("a table").insert(key, key * 2).expect("room");
        write.commit()
    };
    let get = |database: &redb::Database, key: u32| {
        let read = database.begin_read().expect("it begins");
        let table = read.open_table(TABLE).expect("a table");
        table.get(key).expect("it reads").map(|value| value.value())
    };
    let open = |lease: &DiskLease| {
        redb::Builder::new().create_with_backend(lease.open("wins\\wins.mdb")).expect("it opens")
    };
    let database = open(&lease);
    put(&database, 1).expect("it commits");
    let done = lease.submit(now).expect("there was something to do");
    let now = taken_from_paused_a(&mut bus, done);
    assert!(!lease.is_valid() && lease.open("wins\\wins.mdb").len().is_err());
    assert!(put(&database, 2).is_err(), "it writes through the old lease");
    assert!(lease.submit(now).is_none());
    let lease = bus.lease(B, Q, now).expect("it is online");
    let moved = open(&lease);
    assert_eq!((get(&moved, 1), get(&moved, 2)), (Some(2), None));
    put(&moved, 3).expect("it commits");
    drop(database);
    assert_eq!(get(&moved, 3), Some(6), "the old node's closing touches nothing");
    lease.release();
    assert!(put(&moved, 4).is_err());
    assert!(bus.lease(A, Q, now).is_err());
}

#[test]
fn a_database_that_was_not_written_yet_is_lost_with_the_disk() {
    let (mut bus, now) = bus_online();
    let lease = bus.lease(A, Q, now).expect("it is online");
    let file = lease.open("wins.mdb");
    file.write(0, b"old").expect("it works");
    file.sync_data().expect("it works");
    lease.submit(now);
    file.write(0, b"new").expect("it works");
    let now = taken_from_paused_a(&mut bus, now);
    assert!(bus.take_events().contains(&lost(A, "", 3)));
    assert_eq!(content(&mut bus, B, "wins.mdb", now), Some(b"old".to_vec()));
}

#[test]
fn a_dismount_submits_the_pending_writes_of_a_database() {
    let (mut bus, now) = bus_online();
    let lease = bus.lease(A, Q, now).expect("it is online");
    lease.open("wins.mdb").write(0, b"new").expect("it works");
    let dismount = bus.dismount(A, Q, now);
    assert!(!lease.is_valid() && bus.take_events().is_empty());
    let _ = bus.release(A, Q, dismount.at);
    let now = online(&mut bus, B, Q, dismount.at);
    assert_eq!(content(&mut bus, B, "wins.mdb", now), Some(b"new".to_vec()));
}

#[test]
fn a_reset_makes_files_wait() {
    let mut bus = bus_with(|params| params.reset = SimDuration::from_secs(4));
    let now = online(&mut bus, A, Q, t(0));
    let normal = bus.append(A, Q, "f", b"1", Flush::Through, now).at.since(now);
    for scope in [ResetScope::Target(Q), ResetScope::Bus] {
        let now = now + SimDuration::from_mins(1) * (1 + u64::from(scope == ResetScope::Bus));
        let end = bus.reset(B, scope, now).at;
        let append = bus.append(A, Q, "f", b"1", Flush::Through, now);
        assert_eq!((append.result, append.at), (Ok(()), end + normal), "{scope:?}");
    }
}

/// Sets up a bus on which node A resumes with a cached write to a disk that it has lost.
///
/// A is paused, and node B takes over the disk. If `third_reset` is set, a further bus reset clears
/// B's reservation. A then resumes before B renews its reservation.
fn stale_writer(quirks: BusQuirks, third_reset: bool) -> (SharedBus, SimTime) {
    let mut bus = bus_with(|params| params.quirks = quirks);
    let now = online(&mut bus, A, Q, t(0));
    let _ = bus.write(A, Q, "data", FileChange::Replace(&[b'a'; 2000]), now);
    let now = now + SimDuration::from_secs(1);
    let _ = bus.write_at(A, Q, "data", (100, b"stale"), Flush::Behind, now);
    let now = taken_from_paused_a(&mut bus, now);
    let written = bus.write(B, Q, "data", FileChange::Replace(&[b'b'; 2000]), now);
    if third_reset {
        let _ = bus.reset(B, ResetScope::Bus, written.at);
    }
    bus.resume(A, written.at);
    bus.on_deadline(written.at);
    (bus, written.at)
}

#[test]
fn two_writers_are_found_at_the_write_and_only_under_the_quirks() {
    let breaks = BusQuirks { loser_breaks_reservation: true, ..BusQuirks::default() };
    let goes_on = BusQuirks { stale_mounts_go_on: true, ..BusQuirks::default() };
    let none = BusQuirks::default();
    let table = [
        (none.clone(), false, false),
        (none, true, false),
        (goes_on.clone(), false, false),
        (goes_on, true, true),
        (breaks.clone(), false, true),
        (breaks, true, true),
    ];
    for (quirks, third_reset, violated) in table {
        let case = format!("{quirks:?} {third_reset}");
        let (mut bus, now) = stale_writer(quirks, third_reset);
        let events = bus.take_events();
        let violation = BusViolation::TwoWriters { disk: Q, nodes: [B, A] };
        assert_eq!(events.contains(&BusEvent::Violated(violation)), violated, "{case}");
        assert_eq!(events.contains(&lost(A, "data", 5)), !violated, "{case}: or event 26");
        assert!(bus.needs_check(Q, now), "{case}: it is mounted");
        // B continues, because its renewal finds the disk free or still its own.
        assert_eq!(bus.reserve(B, Q, now + SimDuration::from_secs(3)).result, Ok(()), "{case}");
        let mut expected = vec![b'b'; 2000];
        if violated {
            expected[100..105].copy_from_slice(b"stale");
        }
        assert_eq!(content(&mut bus, B, "data", t(20_000)), Some(expected), "{case}");
        let dismount = bus.dismount(B, Q, t(20_000));
        assert_eq!(bus.needs_check(Q, dismount.at), violated, "{case}: the volume is damaged");
    }
}

#[test]
fn a_power_cut_of_one_node_affects_only_its_own_writes() {
    for seed in 0..20 {
        let (mut bus, now) = bus_online();
        let now = taken_from_paused_a(&mut bus, now);
        let lease = bus.lease(B, Q, now).expect("it is online");
        let written = bus.write(B, Q, "f", FileChange::Overwrite(&[5; 4000]), now);
        assert_eq!(bus.stop(A, StopKind::PowerCut, now, &mut rng(seed)), []);
        assert!(lease.is_valid() && lease.open("f").len().is_ok());
        assert_eq!(content(&mut bus, B, "f", now), Some(vec![5; 4000]));
        assert!(written.at > now);
        let reports = bus.stop(B, StopKind::PowerCut, now, &mut rng(seed));
        assert_eq!((reports.len(), reports[0].0), (1, Q), "B's were in flight");
        assert!(lease.open("f").len().is_err());
    }
}

#[test]
fn an_enclosure_that_loses_power_forgets_its_reservations() {
    let (mut bus, now) = bus_online();
    let written = bus.write(A, Q, "f", FileChange::Replace(b"1"), now);
    let lease = bus.lease(A, Q, now).expect("it is online");
    bus.enclosure_power_cut(written.at, &mut rng(1));
    assert_eq!((bus.holder(Q), lease.is_valid()), (None, false));
    assert_eq!(bus.phase(A, Q, written.at), MountPhase::Offline);
    assert!(bus.needs_check(Q, written.at));
    let now = online(&mut bus, B, Q, t(5000));
    assert_eq!(content(&mut bus, B, "f", now), Some(b"1".to_vec()));
}

#[test]
fn every_event_is_kept_until_it_is_taken() {
    let mut bus = bus();
    for reset in 0..5000 {
        let _ = bus.reset(A, ResetScope::Target(Q), t(reset));
    }
    assert_eq!(bus.take_events().len(), 5000);
}
