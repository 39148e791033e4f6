//! Runs the power cut tests with a journal of a few sectors. The journal fills, grows and is reused
//! from the start many times, as a large one would over weeks, and its checkpoints overlap commits.
//!
//! Also tests a disk that becomes full at some commit and is enlarged the next day.

use super::*;
use redb::StorageBackend;

/// Returns a setup whose journal grows by two sectors at a time and is checkpointed after eight.
fn short() -> Setup {
    let setup = Setup::served(CommitMode::Strict);
    let journal = setup.journal.map(|options| StoreOptions {
        journal_bytes: 8 * 512,
        journal_step: 2 * 512,
        ..options
    });
    Setup { journal, ..setup }
}

/// Returns the number of commits in a day.
fn commits(setup: Setup) -> usize {
    let disk = Disk::new(DiskParams::default());
    let (left, whole) = run(setup, &disk).expect("the disk never stops");
    assert!(whole, "the day is whole");
    left.commits
}

#[test]
fn every_write_and_sync_while_the_journal_is_used_again_and_again() {
    let disk = Disk::new(DiskParams::default());
    let mut world = World::new(short(), &disk).expect("the disk never stops");
    world.day().expect("the disk never stops");
    let journal = disk.open("wins.db.journal").len().expect("the disk never stops");
    let filled = world.commits as u64 * 512;
    assert!(filled > 3 * journal, "{filled} bytes of frames went into a journal of {journal}");
    every_cut(short(), 1, 2..3);
}

#[test]
fn a_full_disk_loses_nothing_that_was_answered() {
    let mut stopped = 0;
    for setup in [short(), Setup::served(CommitMode::Strict)] {
        for full_after in 0..commits(setup) {
            let disk = Disk::new(DiskParams::default());
            let setup = Setup { full_after: Some(full_after), ..setup };
            let (left, whole) = run(setup, &disk).expect("the first commit succeeds");
            stopped += u32::from(!whole);
            // Restart while the disk is still full, and then with a larger disk.
            disk.program_stopped();
            drop(open(&disk, setup));
            disk.program_stopped();
            disk.set_full(false);
            let setup = Setup { full_after: None, ..setup };
            let verdict = check_recovery(setup, &disk, Some(left));
            assert_eq!(verdict, Ok(()), "{setup:?}, full after commit {full_after}");
        }
    }
    assert!(stopped > 10, "only {stopped} days were cut short by a full disk");
}
