//! The digests in `tests/digests.txt`, which every build must reproduce: debug, release and builds
//! on other machines all compare against the same file.
//!
//! A change that intentionally alters histories must update the file in the same commit, with
//! `cargo xtask regenerate`.

use crate::generated::is_regenerating;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, OnceLock};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../digests.txt");
const HEADER: &str = "# scenario, until when, seed, events, digest. \
                      Checked by the tests `scenarios` and `determinism`,\n\
                      # refreshed by: cargo xtask regenerate\n";

/// The key of a line in the file: scenario, end time and seed.
pub type Run = (String, String, u64);
/// The result of a run: event count and digest.
pub type Outcome = (u64, u64);

fn read() -> BTreeMap<Run, Outcome> {
    let text = std::fs::read_to_string(FILE).unwrap_or_default();
    let lines = text.lines().filter(|line| !line.starts_with('#') && !line.trim().is_empty());
    let parsed = lines.map(|line| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let [scenario, until, seed, events, digest] = fields[..] else {
            panic!("{FILE}: {line}");
        };
        let digest = u64::from_str_radix(digest, 16).expect("a digest");
        let run = (scenario.to_string(), until.to_string(), seed.parse().expect("a seed"));
        (run, (events.parse().expect("a number"), digest))
    });
    parsed.collect()
}

/// Returns the number of events in a run of a shipped scenario up to `until`, if the file lists it.
pub fn events_of(scenario: &str, until: &str) -> Option<u64> {
    static KNOWN: OnceLock<BTreeMap<Run, Outcome>> = OnceLock::new();
    let mut known = KNOWN.get_or_init(read).iter();
    let whole = |(run, _): &(&Run, &Outcome)| run.0 == scenario && run.1 == until;
    known.find(whole).map(|(_, (events, _))| *events)
}

/// Compares `found` with the file and returns a description of each difference. `is_mine` selects
/// the lines that belong to the calling test. Rewrites those lines instead under
/// `cargo xtask regenerate`.
pub fn compare(found: &BTreeMap<Run, Outcome>, is_mine: impl Fn(&Run) -> bool) -> Vec<String> {
    // Tests in one binary run concurrently.
    static TURN: Mutex<()> = Mutex::new(());
    let _turn = TURN.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
    let mut known = read();
    if is_regenerating() {
        known.retain(|run, _| !is_mine(run));
        known.extend(found.iter().map(|(run, outcome)| (run.clone(), *outcome)));
        let lines = known.iter().map(|((scenario, until, seed), (events, digest))| {
            format!("{scenario} {until} {seed} {events} {digest:016x}\n")
        });
        let text = HEADER.to_string() + &lines.collect::<String>();
        std::fs::write(Path::new(FILE), text).expect("tests/digests.txt can be written");
        return Vec::new();
    }
    let mut out = Vec::new();
    for (run, (events, digest)) in found {
        let (scenario, until, seed) = run;
        let what = format!("{scenario} until {until}, seed {seed}");
        match known.remove(run) {
            Some((e, d)) if (e, d) == (*events, *digest) => {}
            Some((e, d)) => out.push(format!(
                "{what}: {events} events, digest {digest:016x}; tests/digests.txt has {e}, \
                 {d:016x}"
            )),
            None => out.push(format!("{what} is not in tests/digests.txt")),
        }
    }
    let left = known.keys().filter(|run| is_mine(run));
    out.extend(left.map(|run| format!("{run:?} in tests/digests.txt was not run")));
    if !out.is_empty() {
        out.push("if histories were meant to change, run `cargo xtask regenerate`".into());
    }
    out
}

/// Applies `work` to each item on two threads and returns the results in item order.
pub fn on_two_threads<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    use std::sync::atomic::{AtomicUsize, Ordering};
    let next = AtomicUsize::new(0);
    let worker = || {
        let mut done = Vec::new();
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some(item) = items.get(index) else { return done };
            done.push((index, work(item)));
        }
    };
    let mut all: Vec<(usize, R)> = std::thread::scope(|scope| {
        let threads = [scope.spawn(worker), scope.spawn(worker)];
        threads.into_iter().flat_map(|thread| thread.join().expect("no panic")).collect()
    });
    all.sort_by_key(|(index, _)| *index);
    all.into_iter().map(|(_, result)| result).collect()
}
