//! Tests the database files on a real disk: locks, journals, backups and restores.

use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use tempfile::TempDir;
use winstorm_base::{Outbox, WallTime};
use winstorm_netbios::wins::{
    Member, Members, NameKind, NameRecord, Origin, Owner, RecordState, StoreError, StoreOp,
    StoreOptions, VERSION_JUMP, VersionId, WinsOutput, WinsStore,
};
use winstorm_serve::{Restored, StoreFile, journal_path, restore};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

const ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 1);

fn record(n: u32) -> NameRecord {
    let owner = Owner(ADDRESS);
    let (address, stamp) = (Ipv4Addr::from_bits(0x0A00_0000 + n), WallTime(7));
    NameRecord {
        name: NetbiosName::new(&format!("HOST-{n}"), Suffix::SERVER).unwrap(),
        scope: ScopeId::none(),
        kind: NameKind::Unique,
        state: RecordState::Active,
        origin: Origin::Dynamic,
        node_type: NodeType::H,
        owner,
        version: VersionId(u64::from(n)),
        stamp,
        members: Members::one(Member::new(address, owner, stamp)),
    }
}

fn fill(store: &mut WinsStore, records: std::ops::Range<u32>) {
    let mut out = Outbox::default();
    for n in records {
        let bytes = out.write(|buf| record(n).encode(buf));
        out.push(WinsOutput::Store(StoreOp::Put { record: bytes }));
    }
    store.apply_all(&out);
    store.commit().unwrap();
}

fn options() -> StoreOptions {
    StoreOptions { address: Some(ADDRESS), ..StoreOptions::default() }
}

fn open_with(path: &Path, options: &StoreOptions) -> Result<WinsStore, StoreError> {
    let file = StoreFile::open(path)?;
    let journal = StoreFile::open(&journal_path(path))?;
    WinsStore::open_journaled(file, journal, options)
}

fn open(path: &Path) -> Result<WinsStore, StoreError> {
    open_with(path, &options())
}

fn count(store: &WinsStore) -> usize {
    store.load().unwrap().records.len()
}

/// Creates a closed database of 500 records and a backup of its first 300. Returns the
/// temporary directory and both paths.
fn create_store_and_backup() -> (TempDir, PathBuf, PathBuf) {
    let folder = tempfile::tempdir().unwrap();
    let (path, backup) = (folder.path().join("wins.db"), folder.path().join("wins.bak"));
    let mut store = open(&path).unwrap();
    fill(&mut store, 0..300);
    let begun = store.begin_backup().unwrap();
    fill(&mut store, 300..500);
    assert_eq!(begun.write(StoreFile::create_new(&backup).unwrap()).unwrap(), 300);
    store.close().unwrap();
    (folder, path, backup)
}

fn damage(path: &Path) -> Vec<u8> {
    let mut bytes = fs::read(path).unwrap();
    let page = (1..bytes.len() / 4096)
        .filter(|page| bytes[page * 4096..].starts_with(&[1, 0]))
        .max_by_key(|page| u16::from_le_bytes([bytes[page * 4096 + 2], bytes[page * 4096 + 3]]));
    let at = page.unwrap() * 4096 + 1000;
    bytes[at..at + 500].fill(0xEE);
    fs::write(path, &bytes).unwrap();
    bytes
}

#[test]
fn a_second_server_on_one_store_refuses() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("wins.db");
    let mut first = open(&path).unwrap();
    fill(&mut first, 0..3);
    assert!(matches!(open(&path), Err(StoreError::InUse)));
    first.close().unwrap();
    assert_eq!(count(&open(&path).unwrap()), 3);
}

#[test]
fn after_an_orderly_stop_the_file_is_complete_and_after_a_kill_the_journal_is_replayed() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("wins.db");
    let mut store = open(&path).unwrap();
    fill(&mut store, 0..20);
    // Drop without `close` to emulate a kill, which leaves the journal behind.
    drop(store);
    let mut store = open(&path).unwrap();
    assert_eq!(count(&store), 20);
    fill(&mut store, 20..30);
    store.close().unwrap();
    assert_eq!(fs::metadata(journal_path(&path)).unwrap().len(), 512);
    fs::remove_file(journal_path(&path)).unwrap();
    assert_eq!(count(&open(&path).unwrap()), 30);
}

#[test]
fn a_damaged_store_is_replaced_by_its_backup_and_the_counter_jumps() {
    let (folder, path, backup) = create_store_and_backup();
    let bytes = damage(&path);
    assert!(matches!(open(&path), Err(StoreError::Damaged(_))));
    let Restored { summary, kept } = restore(&path, &backup, &options()).unwrap();
    let records = summary.records;
    let store = open(&path).unwrap();
    assert_eq!(count(&store) as u64, records);
    let names: Vec<_> = store.load().unwrap().records.iter().map(|record| record.name).collect();
    assert!((0..300).all(|n| names.contains(&record(n).name)) && records == 300, "{records}");
    assert_eq!(kept, folder.path().join("wins.db.damaged"));
    assert!(store.load().unwrap().reserve >= VersionId(VERSION_JUMP));
    assert_eq!(fs::read(folder.path().join("wins.db.damaged")).unwrap(), bytes);
    store.close().unwrap();
    assert_eq!(count(&open(&path).unwrap()) as u64, records);
}

#[test]
fn a_backup_takes_nothing_from_a_whole_journal() {
    let (_folder, path, backup) = create_store_and_backup();
    let mut store = open(&path).unwrap();
    fill(&mut store, 500..600);
    // Emulate a kill: the last hundred records are only in the journal, and not in the backup.
    drop(store);
    damage(&path);
    let journal = fs::read(journal_path(&path)).unwrap();
    let kept = restore(&path, &backup, &options()).unwrap().kept;
    assert_eq!(fs::read(journal_path(&kept)).unwrap(), journal);
    let store = open(&path).unwrap();
    let names: Vec<_> = store.load().unwrap().records.iter().map(|record| record.name).collect();
    assert!((0..300).chain(500..600).all(|n| names.contains(&record(n).name)));
    store.close().unwrap();
    // A second restore does not overwrite the damaged file kept by the first.
    damage(&path);
    let second = restore(&path, &backup, &options()).unwrap().kept;
    assert!(second != kept && kept.exists() && second.exists());
    // An invalid backup leaves everything unchanged.
    let bytes = damage(&path);
    let text = "some text that is longer than a header, or else it would be no test ";
    fs::write(&backup, text.repeat(99)).unwrap();
    assert!(matches!(restore(&path, &backup, &options()), Err(StoreError::Foreign)));
    assert_eq!(fs::read(&path).unwrap(), bytes);
}

#[test]
fn foreign_truncated_and_borrowed_files_are_refused_untouched() {
    let (_folder, path, _) = create_store_and_backup();
    let whole = fs::read(&path).unwrap();
    for (bytes, what) in [
        (b"[subnet]\n".repeat(2000), "not a winstorm WINS database"),
        (whole[..whole.len() / 2].to_vec(), "damaged"),
        (whole[..700].to_vec(), ""),
    ] {
        fs::write(&path, &bytes).unwrap();
        let error = open(&path).unwrap_err().to_string();
        assert!(error.contains(what), "{error}");
        assert_eq!(fs::read(&path).unwrap(), bytes);
    }
    fs::write(&path, &whole).unwrap();
    let other = StoreOptions { address: Some(Ipv4Addr::new(10, 0, 0, 1)), ..options() };
    let error = open_with(&path, &other).unwrap_err().to_string();
    assert!(error.contains("belongs to the WINS server 127.0.0.1"), "{error}");
    assert_eq!(fs::read(&path).unwrap(), whole);
}
