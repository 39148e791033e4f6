//! Tests that damage every page of a database: nothing panics, no invalid record is accepted, and the
//! backup and the journal restore every record.

use super::journal::{StoreFiles, options, records};
use super::{Memory, loaded_server, put, record};
use crate::machines::wins::NameRecord;
use crate::machines::wins::store::*;
use winstorm_base::{RngFactory, RngStream, SortedMap};

const RECORDS: u32 = 600;
const PAGE: usize = 4096;
const ID: u64 = 0x0123_4567_89AB_CDEF;

/// A database with a backup from before its last commit, and the records that it holds.
struct PopulatedStore {
    pair: StoreFiles,
    backup: Memory,
    content: Vec<NameRecord>,
}

fn populated_store(close: bool) -> PopulatedStore {
    let (pair, backup) = (StoreFiles::default(), Memory::default());
    let with_id = StoreOptions { id: Some(ID), ..options() };
    let mut store =
        WinsStore::open_journaled(pair.file.clone(), pair.journal.clone(), &with_id).unwrap();
    let mut rng = RngFactory::new(7).stream("use");
    (0..RECORDS).for_each(|n| put(&mut store, &record(n, 1)));
    for round in 2..8 {
        store.commit().unwrap();
        store.checkpoint_now().unwrap();
        for _ in 0..60 {
            put(&mut store, &record(rng.below(u64::from(RECORDS)) as u32, round));
        }
    }
    if close {
        // A server makes a backup when it stops.
        store.commit().unwrap();
    }
    store.begin_backup().unwrap().write(backup.clone()).unwrap();
    store.commit().unwrap();
    let content = records(&store);
    assert_eq!(content.len(), RECORDS as usize);
    // Without a graceful close, take the files as a killed process would leave them.
    let pair = if close { store.close().map(|()| pair).unwrap() } else { pair.image() };
    PopulatedStore { pair, backup, content }
}

#[derive(Copy, Clone, PartialEq, Debug)]
enum Damage {
    Flip,
    Zero,
    Random,
    Truncate,
}

fn damage_page(image: &mut Vec<u8>, page: usize, damage: Damage, rng: &mut RngStream) {
    let range = page * PAGE..((page + 1) * PAGE).min(image.len());
    match damage {
        Damage::Flip => {
            // Choose a non-zero byte, if there is one.
            let used: Vec<usize> = range.clone().filter(|&at| image[at] != 0).collect();
            let at = match used.len() {
                0 => range.start,
                count => used[rng.below(count as u64) as usize],
            };
            image[at] ^= 1 << rng.below(8);
        }
        Damage::Zero => image[range].fill(0),
        Damage::Random => image[range].fill_with(|| rng.below(256) as u8),
        Damage::Truncate => image.truncate(range.start + rng.below(PAGE as u64) as usize),
    }
}

/// Opens the damaged files, and restores them if they are refused. Returns `true` in that case.
fn check_recovery(used: &PopulatedStore, damaged: &StoreFiles, what: &str) -> bool {
    let before = damaged.contents();
    assert!(find_id(&damaged.file).unwrap().is_none_or(|id| id == ID), "{what}: a wrong ID");
    match damaged.open() {
        Ok(store) => {
            assert!(records(&store) == used.content, "{what}: opened with other content");
            return false;
        }
        Err(StoreError::Damaged(_) | StoreError::Foreign) => {}
        Err(error) => panic!("{what}: {error}"),
    }
    let (backup, target) = (used.backup.clone(), Memory::default());
    let summary = restore(&damaged.file, &damaged.journal, backup, target.clone(), &options());
    assert_eq!(summary.expect(what).records, u64::from(RECORDS), "{what}");
    assert!(damaged.contents() == before, "{what}: the original was touched");
    let store = WinsStore::open(target).unwrap();
    assert!(records(&store) == used.content, "{what}: restored with other content");
    assert!(store.load().unwrap().reserve > VersionId(VERSION_JUMP), "{what}: counter");
    true
}

#[test]
#[ignore = "slow"]
fn every_page_damaged_in_every_way() {
    let mut noticed = SortedMap::new();
    for close in [true, false] {
        let used = populated_store(close);
        let image = used.pair.file.bytes();
        let mut rng = RngFactory::new(3).stream("damage");
        for (page, bytes) in image.chunks(PAGE).enumerate() {
            let ways = match bytes.iter().all(|&byte| byte == 0) {
                false => &[Damage::Flip, Damage::Zero, Damage::Random, Damage::Truncate][..],
                // Blank pages are all alike.
                true if page % 16 == 0 => &[Damage::Truncate],
                true => &[],
            };
            for &damage in ways {
                let damaged = used.pair.image();
                damage_page(&mut damaged.file.0.lock().unwrap(), page, damage, &mut rng);
                let what = format!("closed {close}, page {page}, {damage:?}");
                *noticed.entry(damage as u8).or_insert(0) +=
                    u32::from(check_recovery(&used, &damaged, &what));
            }
        }
    }
    assert!(noticed.len() == 4 && noticed.values().all(|&count| count > 10), "{noticed:?}");
}

#[test]
fn a_database_without_its_header_is_damaged_and_keeps_its_id() {
    let used = populated_store(true);
    for byte in [0, 0xAA] {
        let damaged = used.pair.image();
        damaged.file.0.lock().unwrap()[..PAGE].fill(byte);
        assert!(matches!(damaged.open(), Err(StoreError::Damaged(_))));
        assert!(matches!(identify(&damaged.file), Err(StoreError::Foreign)));
        assert_eq!(find_id(&damaged.file).unwrap(), Some(ID));
    }
}

#[test]
fn replicas_are_asked_for_again_after_a_restore() {
    let PopulatedStore { pair, backup, .. } = populated_store(true);
    let (own, target) = (Ipv4Addr::new(10, 1, 1, 1), Memory::default());
    let adopting = StoreOptions { address: Some(own), adopt: true, ..options() };
    restore(&pair.file, &pair.journal, backup, target.clone(), &adopting).unwrap();
    let loaded = WinsStore::open(target).unwrap().load().unwrap();
    assert_eq!(loaded.maxima, [(record(0, 0).owner, VersionId::ZERO)]);
    let server = loaded_server(own, loaded);
    assert_eq!(server.core().names.maximum(record(0, 0).owner), VersionId::ZERO);
}
