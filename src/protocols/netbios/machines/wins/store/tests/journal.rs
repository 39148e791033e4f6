//! Tests of the journaled store: which data survives, which files are refused, and that refused
//! files stay unchanged.

use super::{Memory, put, record, reserve};
use crate::machines::wins::store::*;
use crate::machines::wins::{MemberSource, NameRecord};
use winstorm_base::RngFactory;

const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 9, 9, 9);

/// A database file and its journal.
#[derive(Clone, Default)]
pub(super) struct StoreFiles {
    pub file: Memory,
    pub journal: Memory,
}

pub(super) fn options() -> StoreOptions {
    StoreOptions { address: Some(ADDRESS), cache_bytes: 1 << 20, ..StoreOptions::default() }
}

impl StoreFiles {
    pub(super) fn open(&self) -> Result<WinsStore, StoreError> {
        WinsStore::open_journaled(self.file.clone(), self.journal.clone(), &options())
    }

    /// Copies both files as they are now, which is the state that a killed process would leave.
    pub(super) fn image(&self) -> StoreFiles {
        let copy = |memory: &Memory| Memory(Arc::new(std::sync::Mutex::new(memory.bytes())));
        StoreFiles { file: copy(&self.file), journal: copy(&self.journal) }
    }

    pub(super) fn contents(&self) -> (Vec<u8>, Vec<u8>) {
        (self.file.bytes(), self.journal.bytes())
    }
}

pub(super) fn records(store: &WinsStore) -> Vec<NameRecord> {
    let mut records = store.load().unwrap().records;
    records.sort_by_key(|record| record.name);
    records
}

fn delete(store: &mut WinsStore, n: u32) {
    let mut out = Outbox::default();
    let gone = record(n, 0);
    let key = out.write(|buf| NameRecord::encode_key(&gone.name, &gone.scope, buf));
    store.apply(&StoreOp::Delete { key }, &out);
}

#[test]
fn a_killed_server_loses_nothing_that_was_committed() {
    let mut pair = StoreFiles::default();
    let mut store = pair.open().unwrap();
    let mut rng = RngFactory::new(1).stream("commits");
    let mut model = winstorm_base::SortedMap::new();
    for commit in 0..120 {
        for _ in 0..rng.between(1, 30) {
            let n = rng.below(200) as u32;
            match rng.below(5) {
                0 => {
                    delete(&mut store, n);
                    model.remove(&n);
                }
                _ => {
                    put(&mut store, &record(n, commit));
                    model.insert(n, record(n, commit));
                }
            }
        }
        reserve(&mut store, 1000 + commit);
        store.commit().unwrap();
        match rng.below(6) {
            0 => store.checkpoint_now().unwrap(),
            1 => {
                // Killed in the middle of a checkpoint: before it, or between its two halves.
                let checkpoint = store.begin_checkpoint().unwrap();
                put(&mut store, &record(500, commit));
                model.insert(500, record(500, commit));
                store.commit().unwrap();
                if rng.below(2) == 0 {
                    checkpoint.run().unwrap();
                }
                let image = pair.image();
                drop((checkpoint, store));
                pair = image;
                store = pair.open().unwrap();
            }
            _ => {}
        }
        let image = pair.image().open().unwrap();
        let mut expected: Vec<_> = model.values().cloned().collect();
        expected.sort_by_key(|record| record.name);
        assert_eq!(records(&image), expected, "commit {commit}");
        assert_eq!(records(&store), expected, "commit {commit}, the running one");
        assert_eq!(image.load().unwrap().reserve, VersionId(1000 + commit));
    }
    assert!(pair.journal.bytes().len() < 4 << 20, "the journal's space is used again");
}

#[test]
fn a_closed_database_is_complete_without_its_journal() {
    let pair = StoreFiles::default();
    let mut store = pair.open().unwrap();
    (0..50).for_each(|n| put(&mut store, &record(n, u64::from(n))));
    store.commit().unwrap();
    put(&mut store, &record(77, 77));
    store.close().unwrap();
    assert_eq!(pair.journal.bytes().len(), 512);
    let alone = WinsStore::open(pair.image().file).unwrap();
    assert_eq!(alone.load().unwrap().records.len(), 51);
    assert_eq!(records(&pair.open().unwrap()).len(), 51);
}

#[test]
fn a_database_without_its_journal_or_with_a_hole_in_it_is_damaged_and_left_alone() {
    let pair = StoreFiles::default();
    let mut store = pair.open().unwrap();
    for n in 0..6 {
        put(&mut store, &record(n, u64::from(n)));
        store.commit().unwrap();
    }
    let whole = pair.image();
    assert_eq!(records(&whole.image().open().unwrap()).len(), 6);
    let without = StoreFiles { file: whole.image().file, journal: Memory::default() };
    let older = whole.image();
    // The third commit's frame: one sector each, after the ID and the empty first frame.
    older.journal.0.lock().unwrap()[4 * 512 + 40] ^= 1;
    for (damaged, what) in
        [(without, "journal is missing"), (older, "lacks 1 commit after commit 3")]
    {
        let before = damaged.contents();
        let error = damaged.open().unwrap_err();
        assert!(matches!(&error, StoreError::Damaged(text) if text.contains(what)), "{error}");
        assert_eq!(damaged.contents(), before);
    }
    // A power cut during an unacknowledged commit leaves a torn last frame.
    let torn = whole.image();
    torn.journal.0.lock().unwrap()[7 * 512 + 40] ^= 1;
    assert_eq!(records(&torn.open().unwrap()).len(), 5);
}

#[test]
fn a_journal_that_was_cut_at_any_sector_is_damaged() {
    let options = StoreOptions { journal_step: 2048, ..options() };
    let open = |pair: &StoreFiles| {
        WinsStore::open_journaled(pair.file.clone(), pair.journal.clone(), &options)
    };
    let mut pair = StoreFiles::default();
    // The second life follows a graceful close, and the third a kill.
    for life in 0..3 {
        let mut store = open(&pair).unwrap();
        for n in 0..12 - life {
            put(&mut store, &record(100 * life + n, 1));
            store.commit().unwrap();
        }
        let killed = pair.image();
        assert_eq!(records(&open(&killed.image()).unwrap()), records(&store));
        for len in (0..killed.journal.bytes().len()).step_by(512) {
            let cut = killed.image();
            cut.journal.0.lock().unwrap().truncate(len);
            let before = cut.contents();
            assert!(matches!(open(&cut), Err(StoreError::Damaged(_))), "life {life}, {len} bytes");
            assert_eq!(last_commit(&cut.file, &cut.journal).unwrap(), None);
            assert!(cut.contents() == before);
        }
        store.close().unwrap();
        if life == 1 {
            pair = killed;
        }
    }
}

// rule: backup/foreign
#[test]
fn the_database_of_another_server_is_refused_unless_it_is_adopted() {
    let pair = StoreFiles::default();
    let mut store = pair.open().unwrap();
    put(&mut store, &record(1, 1));
    store.close().unwrap();
    let before = pair.contents();
    let other = StoreOptions { address: Some(Ipv4Addr::new(10, 1, 1, 1)), ..options() };
    let open = |options: &StoreOptions| {
        WinsStore::open_journaled(pair.file.clone(), pair.journal.clone(), options)
    };
    let error = open(&other).unwrap_err().to_string();
    assert_eq!(
        error,
        "the database belongs to the WINS server 10.9.9.9, but this server is \
                       10.1.1.1"
    );
    assert_eq!(pair.contents(), before);
    let adopted = open(&StoreOptions { adopt: true, ..other }).unwrap();
    assert_eq!(adopted.address(), other.address);
    adopted.close().unwrap();
    assert!(matches!(pair.open(), Err(StoreError::OtherServer { .. })));
}

// rule: backup/open-copy
#[test]
fn a_backup_holds_what_was_committed_when_it_began_and_a_restored_counter_jumps() {
    let pair = StoreFiles::default();
    let mut store = pair.open().unwrap();
    (0..300).for_each(|n| put(&mut store, &record(n, 1)));
    reserve(&mut store, 4000);
    store.commit().unwrap();
    store.checkpoint_now().unwrap();
    (100..200).for_each(|n| put(&mut store, &record(n, 2)));
    (0..10).for_each(|n| delete(&mut store, n));
    store.commit().unwrap();
    let expected = records(&store);
    put(&mut store, &record(900, 3));
    let backup = store.begin_backup().unwrap();
    store.commit().unwrap();
    store.checkpoint_now().unwrap();
    let copy = StoreFiles::default();
    assert_eq!(backup.write(copy.file.clone()).unwrap(), 290);
    let identity = |pair: &StoreFiles| identify(&pair.file).unwrap().unwrap();
    let expected_identity = StoreIdentity { address: Some(ADDRESS), is_backup: true, id: None };
    assert_eq!(identity(&copy), expected_identity);
    // A backup is recognized without any option. Once it is in use, the counter does not jump
    // again.
    for _ in 0..2 {
        let store = copy.open().unwrap();
        assert_eq!(records(&store), expected);
        assert_eq!(store.load().unwrap().reserve, VersionId(4000 + VERSION_JUMP));
        assert_eq!(store.address(), Some(ADDRESS));
        store.close().unwrap();
        assert!(!identity(&copy).is_backup);
    }
    let restored = StoreOptions { restored: true, ..options() };
    let store = WinsStore::open_journaled(copy.file, copy.journal, &restored).unwrap();
    assert_eq!(store.load().unwrap().reserve, VersionId(4000 + 2 * VERSION_JUMP));
}

#[test]
fn foreign_files_and_other_formats_stay_as_they_are() {
    let text = StoreFiles::default();
    *text.file.0.lock().unwrap() = b"[subnet]\nnorth = ...".repeat(400);
    assert!(matches!(text.open(), Err(StoreError::Foreign)));
    assert_eq!(text.file.bytes(), b"[subnet]\nnorth = ...".repeat(400));

    let older = StoreFiles::default();
    {
        let database = Builder::new().create_with_backend(older.file.clone()).unwrap();
        let transaction = database.begin_write().unwrap();
        transaction.open_table(tables::META).unwrap().insert(tables::FORMAT_KEY, 1).unwrap();
        transaction.commit().unwrap();
    }
    let before = older.contents();
    let error = older.open().unwrap_err().to_string();
    assert_eq!(error, "the database has format 1, but this program reads format 3");
    assert_eq!(older.contents(), before);
}

#[test]
fn a_real_server_upgrades_format_2_before_it_stores_a_source() {
    let format = |pair: &StoreFiles| {
        let database = Builder::new().create_with_backend(pair.image().file).unwrap();
        let transaction = redb::ReadableDatabase::begin_read(&database).unwrap();
        let table = transaction.open_table(tables::META).unwrap();
        redb::ReadableTable::get(&table, tables::FORMAT_KEY).unwrap().unwrap().value()
    };
    let served = |pair: &StoreFiles| {
        let options = StoreOptions { id: Some(7), ..options() };
        WinsStore::open_journaled(pair.file.clone(), pair.journal.clone(), &options).unwrap()
    };
    let running = StoreFiles::default();
    let mut store = running.open().unwrap();
    put(&mut store, &record(1, 1));
    store.commit().unwrap();
    let killed = running.image();
    store.close().unwrap();

    for old in [killed, running.image()] {
        assert_eq!(format(&old), 2);
        let mut store = served(&old);
        assert_eq!(format(&old), 3);
        let mut marked = record(2, 2);
        marked.members[0].source = MemberSource::File;
        put(&mut store, &marked);
        store.commit().unwrap();
        assert_eq!(records(&served(&old.image())), [record(1, 1), marked]);
    }
}

#[test]
fn a_database_killed_right_after_its_start_or_soon_keeps_everything() {
    let mut pair = StoreFiles::default();
    for life in 0..6 {
        // Run with zero, one or two commits, so that the last frame is sometimes the first in the
        // journal.
        let mut store = pair.open().unwrap();
        for commit in 0..life % 3 {
            put(&mut store, &record(life * 3 + commit, 1));
            reserve(&mut store, u64::from(100 * life + commit));
            store.commit().unwrap();
        }
        let (expected, reserve) = (records(&store), store.load().unwrap().reserve);
        pair = pair.image();
        let opened = pair.image().open().unwrap();
        assert_eq!(records(&opened), expected, "life {life}");
        assert_eq!(opened.load().unwrap().reserve, reserve, "life {life}");
    }
}
