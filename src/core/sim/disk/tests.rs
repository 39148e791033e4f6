//! Tests of the disk: what is durable when, what each fault leaves, and what operations cost.

use super::*;
use crate::shared::tests::{rng, t};
use redb::StorageBackend;

fn content(disk: &Disk, name: &str) -> Vec<u8> {
    disk.read_file(name).expect("disk works").unwrap_or_default()
}

#[test]
fn a_write_is_durable_when_its_sync_is_done() {
    let disk = Disk::new(DiskParams::default());
    let file = disk.open("a");
    file.write(0, b"old").unwrap();
    file.sync_data().unwrap();
    let done = disk.submit(t(0)).unwrap();
    assert!(done > t(10) && done < t(20), "{done}");
    assert_eq!(disk.pending(done), 0);
    assert_eq!(disk.submit(done), None);
    file.write(0, b"new").unwrap();
    assert_eq!(content(&disk, "a"), b"new", "programs read what they wrote");
    let mut seen = winstorm_base::SortedSet::new();
    for seed in 0..20 {
        let disk = Disk::new(DiskParams::default());
        let file = disk.open("a");
        file.write(0, b"old").unwrap();
        file.sync_data().unwrap();
        disk.submit(t(0));
        file.write(0, b"new").unwrap();
        disk.submit(t(50));
        disk.apply_loss(DiskLoss::PowerCut, t(60), &mut rng(seed));
        seen.insert(content(&disk, "a"));
        assert!(file.write(0, b"x").is_err(), "the handle is dead");
    }
    assert_eq!(seen.into_iter().collect::<Vec<_>>(), [b"new".to_vec(), b"old".to_vec()]);
}

/// Returns a disk with four pending page writes, filled with the letters `a`, `b`, `c` and `d`. The
/// file is synced after page `a` and after page `c`.
fn disk_with_four_pages() -> Disk {
    let disk = Disk::new(DiskParams::default());
    let file = disk.open("f");
    let page = |letter: u8| vec![letter; PAGE_BYTES];
    file.set_len(4 * PAGE_BYTES as u64).unwrap();
    file.write(0, &page(b'a')).unwrap();
    file.sync_data().unwrap();
    file.write(PAGE_BYTES as u64, &page(b'b')).unwrap();
    file.write(2 * PAGE_BYTES as u64, &page(b'c')).unwrap();
    file.sync_data().unwrap();
    file.write(3 * PAGE_BYTES as u64, &page(b'd')).unwrap();
    disk
}

fn survived(bytes: &[u8], page: usize) -> usize {
    bytes.chunks(PAGE_BYTES).nth(page).unwrap_or(&[]).iter().filter(|&&b| b != 0).count()
}

#[test]
fn a_power_cut_drops_keeps_and_tears_but_never_passes_a_barrier() {
    let (mut torn, mut dropped_before_kept, mut all) = (0, 0, 0);
    for seed in 0..300 {
        let disk = disk_with_four_pages();
        disk.apply_loss(DiskLoss::PowerCut, t(0), &mut rng(seed));
        let bytes = content(&disk, "f");
        let [a, b, c, d] = [0, 1, 2, 3].map(|page| survived(&bytes, page));
        for n in [a, b, c, d] {
            assert_eq!(n % SECTOR_BYTES, 0, "torn inside a sector");
            torn += u32::from(n > 0 && n < PAGE_BYTES);
        }
        assert!(b + c == 0 || a == PAGE_BYTES, "passed the first barrier");
        assert!(d == 0 || b + c == 2 * PAGE_BYTES, "passed the second barrier");
        dropped_before_kept += u32::from(b == 0 && c > 0);
        all += u32::from(d == PAGE_BYTES);
    }
    assert!(torn > 20 && dropped_before_kept > 10 && all > 5, "each fate must occur");
}

#[test]
fn a_crash_keeps_or_drops_whole_writes() {
    let mut fates = [0; 2];
    for seed in 0..100 {
        let disk = disk_with_four_pages();
        disk.apply_loss(DiskLoss::Crash, t(0), &mut rng(seed));
        let bytes = content(&disk, "f");
        for page in 0..4 {
            match survived(&bytes, page) {
                0 => fates[0] += 1,
                PAGE_BYTES => fates[1] += 1,
                n => panic!("{n} bytes of a page survived a crash"),
            }
        }
    }
    assert!(fates[0] > 50 && fates[1] > 50, "{fates:?}");
}

#[test]
fn unstarted_writes_are_never_kept() {
    for seed in 0..50 {
        let disk = disk_with_four_pages();
        disk.submit(t(0));
        // 1 ms for the length, 2 ms for page a, 10 ms for the first sync.
        disk.apply_loss(DiskLoss::PowerCut, t(5), &mut rng(seed));
        let bytes = content(&disk, "f");
        assert_eq!([1, 2, 3].map(|page| survived(&bytes, page)), [0; 3]);
        let disk = disk_with_four_pages();
        let done = disk.submit(t(0)).unwrap();
        disk.apply_loss(DiskLoss::PowerCut, done, &mut rng(seed));
        let bytes = content(&disk, "f");
        assert_eq!([0, 1, 2].map(|page| survived(&bytes, page)), [PAGE_BYTES; 3]);
    }
}

#[test]
fn losing_nothing_restores_exactly_the_durable_bytes() {
    let disk = disk_with_four_pages();
    disk.open("f").sync_data().unwrap();
    let done = disk.submit(t(0)).unwrap();
    assert_eq!(disk.pending(done), 0);
    let before = content(&disk, "f");
    let file = disk.open("f");
    // A shorter, then a longer file, with writes in between: all of it pending.
    file.set_len(PAGE_BYTES as u64 + 7).unwrap();
    file.write(3, b"xyz").unwrap();
    file.set_len(9 * PAGE_BYTES as u64).unwrap();
    file.write(5 * PAGE_BYTES as u64, b"far").unwrap();
    let mut restored = 0;
    for seed in 0..400 {
        // Every combination of outcomes for the four operations occurs, including all being
        // dropped.
        let mut copy = disk.state().clone();
        if copy.roll_back(DiskLoss::PowerCut, done, &mut rng(seed)).dropped == 4 {
            assert_eq!(copy.files[0].to_vec(), before);
            restored += 1;
        }
    }
    assert!(restored > 0);
}

#[test]
fn a_replaced_file_is_the_old_one_or_the_new_one() {
    let mut seen = winstorm_base::SortedSet::new();
    for seed in 0..40 {
        let disk = Disk::new(DiskParams::default());
        let (old, new) = (vec![b'o'; 3000], vec![b'n'; 5000]);
        disk.replace_file("cfg", &old).unwrap();
        let done = disk.submit(t(0)).unwrap();
        disk.replace_file("cfg", &new).unwrap();
        disk.submit(done);
        disk.apply_loss(DiskLoss::PowerCut, done, &mut rng(seed));
        let now = content(&disk, "cfg");
        assert!(now == old || now == new);
        seen.insert(now.len());
    }
    assert_eq!(seen.len(), 2);
}

#[test]
fn full_failed_and_slow_faults_take_effect() {
    let disk = Disk::new(DiskParams::default());
    let file = disk.open("a");
    file.write(0, b"12345678").unwrap();
    file.sync_data().unwrap();
    let normal = disk.submit(t(0)).unwrap().since(t(0));
    disk.set_full(true);
    let error = io::Error::from(file.write(8, b"9").unwrap_err());
    assert_eq!(error.kind(), io::ErrorKind::StorageFull);
    assert!(file.set_len(100).is_err() && disk.replace_file("b", b"1").is_err());
    file.write(0, b"same").unwrap();
    disk.set_full(false);
    file.write(8, b"9").unwrap();
    let start = t(1000);
    disk.slow_down(Slowdown { factor: 8, until: None }, start);
    disk.submit(start);
    file.write(0, b"12345678").unwrap();
    file.sync_data().unwrap();
    let begin = start + SimDuration::from_secs(10);
    let slow = disk.submit(begin).unwrap().since(begin);
    assert!(slow >= normal * 7, "{slow} against {normal}");
    disk.set_failed(true);
    assert!(file.write(0, b"x").is_err() && file.sync_data().is_err());
    assert!(disk.read_file("a").is_err());
}

#[test]
fn the_disk_stops_after_exactly_n_operations_and_a_wipe_leaves_nothing() {
    let disk = Disk::new(DiskParams::default());
    let file = disk.open("a");
    disk.stop_after(2);
    file.set_len(10).unwrap();
    file.write(0, b"x").unwrap();
    assert!(file.sync_data().is_err() && file.write(0, b"y").is_err());
    disk.apply_loss(DiskLoss::Wipe, t(0), &mut rng(1));
    assert!(!disk.exists("a"));
    disk.open("a").write(0, b"again").unwrap();
    assert_eq!(content(&disk, "a"), b"again");
}

/// Lazy file content that counts how often its bytes are generated.
struct CountingContent(std::sync::atomic::AtomicUsize);

impl LazyContent for CountingContent {
    fn size(&self) -> u64 {
        10_000
    }

    fn bytes(&self) -> Vec<u8> {
        self.0.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        vec![7; 10_000]
    }
}

#[test]
fn unread_lazy_content_is_never_generated() {
    let (late, early) = (Disk::new(DiskParams::default()), Disk::new(DiskParams::default()));
    let counted = std::sync::Arc::new(CountingContent(0.into()));
    let made = || counted.0.load(std::sync::atomic::Ordering::Relaxed);
    for _ in 0..100 {
        late.replace_content("a", counted.clone()).expect("written");
        early.replace_file("a", &[7; 10_000]).expect("written");
        assert_eq!(late.submit(SimTime::ZERO), early.submit(SimTime::ZERO));
    }
    assert!(late.read_content("a").expect("disk works").is_some());
    assert_eq!((made(), late.counters().bytes_written), (0, early.counters().bytes_written));
    assert_eq!(content(&late, "a"), content(&early, "a"));
    assert_eq!(made(), 1);
    // Writing to the file generates its bytes.
    let file = late.open("a");
    file.write(1, &[8]).expect("written");
    assert!(late.read_content("a").expect("disk works").is_none());
    assert_eq!(content(&late, "a")[..3], [7, 8, 7]);
}
