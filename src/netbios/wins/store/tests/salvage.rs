//! Tests that damage every page of a database: nothing panics, no invalid record is accepted, and
//! intact records are recovered.

use super::journal::{StoreFiles, options, records};
use super::{Memory, loaded_server, put, record};
use crate::wins::NameRecord;
use crate::wins::store::pages::{Pages, Widths, leaf};
use crate::wins::store::tables::unseal;
use crate::wins::store::*;
use winstorm_base::{RngFactory, RngStream, SortedMap, SortedSet};
use winstorm_test_size::sized;

const RECORDS: u32 = 2000;
const PAGE: usize = 4096;

/// A test database of 2,000 records. For comparison, the struct also keeps the database's final
/// contents and a copy of every record ever written to it.
struct PopulatedStore {
    pair: StoreFiles,
    stored: SortedSet<Vec<u8>>,
    content: Vec<NameRecord>,
}

fn bytes(record: &NameRecord) -> Vec<u8> {
    let mut bytes = Vec::new();
    record.encode(&mut bytes);
    bytes
}

fn populated_store(close: bool) -> PopulatedStore {
    let pair = StoreFiles::default();
    let mut store = pair.open().unwrap();
    let mut stored = SortedSet::new();
    let mut rng = RngFactory::new(7).stream("use");
    let mut add = |store: &mut WinsStore, record: NameRecord| {
        stored.insert(bytes(&record));
        put(store, &record);
    };
    (0..RECORDS).for_each(|n| add(&mut store, record(n, 1)));
    for round in 2..8 {
        store.commit().unwrap();
        store.checkpoint_now().unwrap();
        for _ in 0..60 {
            add(&mut store, record(rng.below(u64::from(RECORDS)) as u32, round));
        }
    }
    store.commit().unwrap();
    let content = records(&store);
    assert_eq!(content.len(), RECORDS as usize);
    // Without a graceful close, take the files as a killed process would leave them.
    let pair = if close { store.close().map(|()| pair).unwrap() } else { pair.image() };
    PopulatedStore { pair, stored, content }
}

/// Returns, for each record, the pages that hold its latest revision.
fn pages_by_record(used: &PopulatedStore) -> SortedMap<Vec<u8>, SortedSet<usize>> {
    let mut places: SortedMap<Vec<u8>, SortedSet<usize>> = SortedMap::new();
    let pages = Pages::new(&used.pair.file).unwrap();
    for at in pages.all() {
        let page = pages.read(at).unwrap();
        for (key, sealed) in leaf(&page, Widths::VARIABLE).0 {
            if let Some((_, body)) = unseal(key, sealed) {
                let page = (at as usize) / PAGE;
                places.entry([key, body].concat()).or_default().insert(page);
            }
        }
    }
    places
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

/// Opens and salvages the damaged files. Returns `true` if the damage was detected.
fn check_recovery(
    used: &PopulatedStore,
    damaged: &StoreFiles,
    lost: &SortedSet<Vec<u8>>,
    what: &str,
) -> bool {
    let before = damaged.contents();
    let target = Memory::default();
    let salvaged = salvage(&damaged.file, &damaged.journal, target.clone(), options().address);
    match salvaged {
        Ok(found) => {
            let store = WinsStore::open_journaled(target, Memory::default(), &options()).unwrap();
            let salvaged: SortedSet<_> = records(&store).iter().map(bytes).collect();
            assert_eq!(found.recovered, salvaged.len() as u64, "{what}");
            assert!(salvaged.iter().all(|record| used.stored.contains(record)), "{what}: made up");
            for record in used.content.iter().map(bytes) {
                assert!(salvaged.contains(&record) || lost.contains(&record), "{what}: {found:?}");
            }
            assert!(store.load().unwrap().reserve >= VersionId(7), "{what}: counter");
        }
        Err(error) => assert!(lost.len() == used.content.len(), "{what}: {error}"),
    }
    assert_eq!(damaged.contents(), before, "{what}: salvage wrote");
    match damaged.open() {
        Ok(store) => {
            assert!(records(&store) == used.content, "{what}: opened with other content");
            false
        }
        Err(StoreError::Damaged(_) | StoreError::Foreign) => {
            assert!(damaged.contents() == before, "{what}: the original was touched");
            true
        }
        Err(error) => panic!("{what}: {error}"),
    }
}

#[test]
fn every_page_damaged_in_every_way() {
    let (step, least) = sized((1, 10), (5, 0));
    let mut noticed = SortedMap::new();
    for close in [true, false] {
        let used = populated_store(close);
        let places = pages_by_record(&used);
        let image = used.pair.file.bytes();
        let mut rng = RngFactory::new(3).stream("damage");
        let mut journaled = Changes::default();
        for (_, mut changes) in JournalContents::read(&used.pair.journal).unwrap().salvage(0).0 {
            journaled.append(&mut changes);
        }
        for page in (0..image.len() / PAGE).step_by(step) {
            let blank = image[page * PAGE..(page + 1) * PAGE].iter().all(|&byte| byte == 0);
            let ways = [Damage::Flip, Damage::Zero, Damage::Random, Damage::Truncate];
            // Debug builds are slow, so they apply one kind of damage to every fifth page.
            let mine = sized(&ways[..], &ways[page % 4..=page % 4]);
            for damage in mine.iter().copied().filter(|way| !blank || *way == Damage::Truncate) {
                // Blank pages at the end are all alike.
                if blank && page % 16 != 0 {
                    continue;
                }
                let mut harmed = image.clone();
                damage_page(&mut harmed, page, damage, &mut rng);
                let hit = |at: usize| at == page || (damage == Damage::Truncate && at > page);
                let lost = used.content.iter().map(bytes).filter(|record| {
                    let (key, body) = record.split_at(NameRecord::key_len(record).unwrap());
                    let body: Option<Box<[u8]>> = Some(body.into());
                    journaled.records.get(key) != Some(&body)
                        && places.get(record).is_none_or(|pages| pages.iter().all(|&at| hit(at)))
                });
                let damaged = used.pair.image();
                *damaged.file.0.lock().unwrap() = harmed;
                let what = format!("closed {close}, page {page}, {damage:?}");
                let lost = lost.collect();
                *noticed.entry(damage as u8).or_insert(0) +=
                    u32::from(check_recovery(&used, &damaged, &lost, &what));
            }
        }
    }
    assert!(noticed.len() == 4 && noticed.values().all(|&count| count > least), "{noticed:?}");
}

#[test]
fn a_lost_header_loses_no_records_and_raises_the_counter() {
    let used = populated_store(true);
    let damaged = used.pair.image();
    damaged.file.0.lock().unwrap()[..PAGE].fill(0);
    assert!(matches!(damaged.open(), Err(StoreError::Damaged(_))));
    let target = Memory::default();
    let found = salvage(&damaged.file, &damaged.journal, target.clone(), None).unwrap();
    assert!(found.counter_jumped && found.recovered == u64::from(RECORDS), "{found:?}");
    let store = WinsStore::open_journaled(target, Memory::default(), &options()).unwrap();
    assert_eq!(records(&store), used.content);
    assert!(store.load().unwrap().reserve > VersionId(VERSION_JUMP));
}

#[test]
fn replicas_are_asked_for_again_after_a_salvage() {
    let used = populated_store(true);
    let target = Memory::default();
    let other = Some(Ipv4Addr::new(10, 1, 1, 1));
    let found = salvage(&used.pair.file, &used.pair.journal, target.clone(), other).unwrap();
    assert_eq!((found.recovered, found.lost, found.damaged_pages), (RECORDS.into(), Some(0), 0));
    let loaded = WinsStore::open(target).unwrap().load().unwrap();
    assert_eq!(loaded.maxima, [(record(0, 0).owner, VersionId::ZERO)]);
    let server = loaded_server(Ipv4Addr::new(10, 1, 1, 1), loaded);
    assert_eq!(server.core().names.maximum(record(0, 0).owner), VersionId::ZERO);
}
