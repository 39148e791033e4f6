//! Measures the cost of a commit on a real file, as a `redb` transaction and as a journal frame.
//!
//! Each commit changes 1, 16, 64 or 256 records spread over the key space, in a file of 1,000,
//! 100,000 or 1,000,000 records. The two methods alternate in the same directory, so that disk load
//! affects both. The baseline is a bare write and sync of the same number of bytes at the end of a
//! file, which no store can beat. Checkpoints run on a separate thread, as in a server.
//!
//! `cargo bench -p winstorm-benches --bench store [-- --folder DIR]` measures. Without `--bench`
//! (as under `cargo test --benches`), the file is small and only its contents are checked.

#![allow(clippy::disallowed_types)] // a benchmark measures real time; no run sees it

use redb::{BackendError, StorageBackend};
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use winstorm_base::{Outbox, WallTime};
use winstorm_netbios::wins::{
    Member, Members, NameKind, NameRecord, Origin, Owner, RecordState, StoreCheckpoint, StoreError,
    StoreOp, StoreOptions, VersionId, WinsOutput, WinsStore,
};
use winstorm_serve::StoreFile;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

#[derive(Default, Debug)]
struct Counts {
    syncs: AtomicU64,
    bytes: AtomicU64,
}

/// A file that counts its syncs and the bytes written to it.
#[derive(Clone, Debug)]
struct CountingFile {
    file: StoreFile,
    counts: Arc<Counts>,
}

impl CountingFile {
    fn open(path: &Path, counts: &Arc<Counts>) -> CountingFile {
        let file = StoreFile::open(path).expect("the bench's own file");
        CountingFile { file, counts: counts.clone() }
    }
}

impl StorageBackend for CountingFile {
    fn len(&self) -> Result<u64, BackendError> {
        self.file.len()
    }
    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        self.file.read(offset, out)
    }
    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        self.file.set_len(len)
    }
    fn sync_data(&self) -> Result<(), BackendError> {
        self.counts.syncs.fetch_add(1, Ordering::Relaxed);
        self.file.sync_data()
    }
    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        self.counts.bytes.fetch_add(data.len() as u64, Ordering::Relaxed);
        self.file.write(offset, data)
    }
}

fn record(n: u64, version: u64) -> NameRecord {
    let owner = Owner(Ipv4Addr::new(10, 9, 9, 9));
    let address = Ipv4Addr::from_bits(0x0A00_0000 + n as u32);
    let stamp = WallTime(version);
    NameRecord {
        name: NetbiosName::new(&format!("HOST-{n}"), Suffix::SERVER).expect("a name"),
        scope: ScopeId::none(),
        kind: NameKind::Unique,
        state: RecordState::Active,
        origin: Origin::Dynamic,
        node_type: NodeType::H,
        owner,
        version: VersionId(version),
        stamp,
        members: Members::one(Member::new(address, owner, stamp)),
    }
}

/// A store and its running checkpoint, if any.
struct Store {
    store: WinsStore,
    running: Option<JoinHandle<(StoreCheckpoint, Result<(), StoreError>)>>,
    checkpoints: u32,
    out: Outbox<WinsOutput>,
    random: u64,
    version: u64,
    counts: Arc<Counts>,
}

impl Store {
    fn open(path: &Path, journaled: bool) -> Store {
        let counts = Arc::default();
        let file = CountingFile::open(path, &counts);
        let store = match journaled {
            false => WinsStore::open(file),
            true => {
                let journal = CountingFile::open(&path.with_extension("journal"), &counts);
                WinsStore::open_journaled(file, journal, &StoreOptions::default())
            }
        };
        let store = store.expect("the bench's own database");
        let (out, random) = (Outbox::default(), 0x9E37_79B9_7F4A_7C15);
        Store { store, running: None, checkpoints: 0, out, random, version: 0, counts }
    }

    fn next(&mut self) -> u64 {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        self.random
    }

    fn put(&mut self, n: u64) {
        self.version += 1;
        let record = record(n, self.version);
        let bytes = self.out.write(|buf| record.encode(buf));
        self.store.apply(&StoreOp::Put { record: bytes }, &self.out);
        self.out.clear();
    }

    fn commit(&mut self) {
        self.store.commit().expect("the disk works");
        if self.running.as_ref().is_some_and(|thread| thread.is_finished()) {
            self.join();
        }
        if self.store.checkpoint_due()
            && let Some(checkpoint) = self.store.begin_checkpoint()
        {
            self.checkpoints += 1;
            #[allow(clippy::disallowed_methods)] // as the server does it
            let thread = std::thread::spawn(move || {
                let outcome = checkpoint.run();
                (checkpoint, outcome)
            });
            self.running = Some(thread);
        }
    }

    fn join(&mut self) {
        if let Some(thread) = self.running.take() {
            let (checkpoint, outcome) = thread.join().expect("no panic");
            outcome.expect("the disk works");
            self.store.end_checkpoint(checkpoint);
        }
    }
}

/// Prints one row of the table.
fn line(what: &str, group: u64, mut times: Vec<Duration>, syncs: f64, bytes: f64) {
    times.sort_unstable();
    let total: Duration = times.iter().sum();
    let (median, worst) = (times[times.len() / 2], times[times.len() - 1]);
    println!(
        "  {what:<8} group {group:>3}: median {median:>10.1?} worst {worst:>10.1?}  {:>8.0} \
         records/s  {syncs:.2} syncs/commit  {bytes:>8.0} bytes/record",
        group as f64 * times.len() as f64 / total.as_secs_f64(),
    );
}

fn measure(what: &str, store: &mut Store, group: u64, records: u64, commits: usize) {
    let counts = Arc::clone(&store.counts);
    let take = || [&counts.syncs, &counts.bytes].map(|count| count.swap(0, Ordering::Relaxed));
    take();
    let times = (0..commits).map(|_| {
        for _ in 0..group {
            let n = store.next() % records;
            store.put(n);
        }
        let begin = Instant::now();
        store.commit();
        begin.elapsed()
    });
    let times: Vec<Duration> = times.collect();
    let [syncs, bytes] = take();
    let per_commit = syncs as f64 / commits as f64;
    line(what, group, times, per_commit, bytes as f64 / (commits as u64 * group) as f64);
}

/// Measures the baseline: repeatedly writes and syncs the size of a group of records in one file.
fn bare(folder: &Path, group: u64, commits: usize) {
    let file = StoreFile::open(&folder.join("bare")).expect("the bench's own file");
    let bytes = vec![1; (28 + group as usize * 65).next_multiple_of(512)];
    file.write(0, &vec![0; bytes.len() * commits]).expect("the disk works");
    file.sync_data().expect("the disk works");
    let times = (0..commits).map(|n| {
        let begin = Instant::now();
        file.write((n * bytes.len()) as u64, &bytes).expect("the disk works");
        file.sync_data().expect("the disk works");
        begin.elapsed()
    });
    line("bare", group, times.collect(), 1.0, bytes.len() as f64 / group as f64);
}

fn compare(folder: &Path, records: u64, commits: usize) {
    let path = folder.join(format!("{records}.db"));
    let mut filled = Store::open(&path, true);
    let begin = Instant::now();
    for n in 0..records {
        // Insert each name once, in scrambled order.
        filled.put(n.wrapping_mul(0x9E37_79B1) % records.next_power_of_two());
        if n % 10_000 == 9_999 {
            filled.commit();
        }
    }
    filled.commit();
    filled.join();
    filled.store.close().expect("the disk works");
    let bytes = std::fs::metadata(&path).expect("it is there").len() / records;
    println!("{records} records filled in {:.1?}, {bytes} bytes a record", begin.elapsed());
    let other = folder.join(format!("{records}.plain.db"));
    std::fs::copy(&path, &other).expect("room for a copy");
    let begin = Instant::now();
    let mut journaled = Store::open(&path, true);
    let found = journaled.store.load().expect("it is whole").records.len() as u64;
    println!("  opened, checked and loaded in {:.1?}", begin.elapsed());
    assert_eq!(found, records);
    let mut plain = Store::open(&other, false);
    for group in [1, 16, 64, 256] {
        bare(folder, group, commits);
        measure("redb", &mut plain, group, records, commits);
        measure("journal", &mut journaled, group, records, commits);
    }
    // Run long enough for checkpoints to overlap the commits.
    let many = commits * 20;
    measure("journal", &mut journaled, 64, records, many);
    println!("  ({} checkpoints under way meanwhile)", journaled.checkpoints);
    journaled.join();
    let begin = Instant::now();
    let backup = journaled.store.begin_backup().expect("the disk works");
    let copied = backup.write(StoreFile::open(&folder.join("backup")).expect("its own file"));
    println!("  backup of {} records in {:.1?}", copied.expect("the disk works"), begin.elapsed());
    let bytes = std::fs::metadata(folder.join("backup")).expect("it is there").len();
    println!("  {} bytes a record in the backup", bytes / records);
    journaled.store.close().expect("the disk works");
    for name in ["backup", "bare"] {
        std::fs::remove_file(folder.join(name)).expect("it was there");
    }
}

fn main() {
    let parent = winstorm_kernel_benches::option("--folder").unwrap_or_else(std::env::temp_dir);
    let folder = tempfile::tempdir_in(parent).expect("a folder for the files");
    if !winstorm_kernel_benches::has_flag("--bench") {
        return compare(folder.path(), 1 << 10, 5);
    }
    for records in [1 << 10, 1 << 17, 1 << 20] {
        compare(folder.path(), records, 300);
    }
}
