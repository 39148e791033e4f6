//! A built-in fuzzer that mutates a corpus of golden bytes and synthetic conversations, and runs
//! them on the targets in `fuzzing`. Inputs that reach a new feature join the corpus.
//!
//! `cargo test --test suite fuzz::` runs each target briefly and deterministically.
//! `WINSTORM_FUZZ_SECONDS=120` sets the total run time, and `WINSTORM_FUZZ_SEED=7` selects other
//! mutations; the seed is printed.
//!
//! A failing input is shrunk and written to a file, and the command to rerun it is printed. Past
//! failures are kept in `fuzzing/failures` as TARGET-NAME.hex.

#![allow(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "how long and with which seed is said in the environment"
)]

use crate::fuzzing::{Features, TARGETS, Target, corpus, mutate, server};
use crate::support::files::{files_in, read_file};
use std::cell::Cell;
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::Once;
use std::time::{Duration, Instant};
use winstorm_base::SortedSet;
use winstorm_base::{RngFactory, RngStream};
use winstorm_test_size::sized;
use winstorm_test_support::golden;

/// Returns the number of inputs per target when no time is given.
fn brief_inputs() -> u32 {
    sized(4_000, 500)
}

/// Like [`brief_inputs`], for targets whose inputs are scripts.
fn brief_scripts() -> u32 {
    sized(150, 20)
}

/// Maximum corpus size. Further inputs replace old ones at random.
const CORPUS_MAX: usize = 4_000;
/// Maximum number of attempts to shrink a failing input.
const SHRINK_MAX: u32 = 3_000;

fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

/// Runs one input. Returns the panic message if the target fails.
fn attempt(target: &Target, input: &[u8], features: &mut Features) -> Result<(), String> {
    let run = catch_unwind(AssertUnwindSafe(|| (target.run)(input, features)));
    run.map_err(|panic| {
        let text = panic.downcast_ref::<String>().cloned();
        text.or_else(|| panic.downcast_ref::<&str>().map(|s| s.to_string())).unwrap_or_default()
    })
}

/// The limit of a fuzzing run.
enum Budget {
    Inputs(u32),
    Until(Instant),
}

impl Budget {
    fn is_spent(&self, inputs: u32) -> bool {
        match self {
            Budget::Inputs(most) => inputs >= *most,
            Budget::Until(end) => inputs.is_multiple_of(16) && Instant::now() >= *end,
        }
    }
}

/// Fuzzes a target. Returns the number of inputs run, the number kept, and the first failing input.
fn fuzz(target: &Target, seed: u64, budget: &Budget) -> (u32, usize, Option<Vec<u8>>) {
    let mut rng = RngFactory::new(seed).stream(&format!("fuzz/{}", target.name));
    let mut corpus: Vec<Vec<u8>> = Vec::new();
    let mut known = SortedSet::new();
    let mut inputs = 0;
    for seed in (target.seeds)() {
        let mut features = Features::default();
        inputs += 1;
        if attempt(target, &seed, &mut features).is_err() {
            return (inputs, corpus.len(), Some(seed));
        }
        known.extend(features.0);
        corpus.push(seed);
    }
    while !budget.is_spent(inputs) {
        inputs += 1;
        let pick = |rng: &mut RngStream| {
            // Pick a recent input half of the time, because newly reached features may lead to
            // more.
            let all = corpus.len() as u64;
            let from = if rng.below(2) == 0 { all.saturating_sub(30) } else { 0 };
            rng.between(from, all - 1) as usize
        };
        let (one, other) = (pick(&mut rng), pick(&mut rng));
        let input = mutate::mutate(&corpus[one], &corpus[other], target.script, &mut rng);
        let mut features = Features::default();
        if attempt(target, &input, &mut features).is_err() {
            return (inputs, corpus.len(), Some(input));
        }
        if features.0.iter().any(|feature| !known.contains(feature)) {
            known.extend(features.0);
            match corpus.len() < CORPUS_MAX {
                true => corpus.push(input),
                false => corpus[one] = input,
            }
        }
    }
    (inputs, corpus.len(), None)
}

/// Removes parts of a failing input and zeroes bytes for as long as it still fails.
fn shrink(target: &Target, mut input: Vec<u8>) -> Vec<u8> {
    let mut attempts = 0;
    let mut still_fails = |input: &[u8]| {
        attempts += 1;
        attempts < SHRINK_MAX && attempt(target, input, &mut Features::default()).is_err()
    };
    loop {
        let before = input.clone();
        if target.script {
            let mut ranges: Vec<_> = server::steps(&input[1..]).collect();
            while let Some(range) = ranges.pop() {
                let mut smaller = input.clone();
                smaller.drain(range.start + 1..range.end + 1);
                if still_fails(&smaller) {
                    input = smaller;
                }
            }
        }
        let mut part = input.len().div_ceil(2);
        while part > 0 {
            let mut at = 0;
            while at < input.len() {
                let mut smaller = input.clone();
                smaller.drain(at..(at + part).min(input.len()));
                match still_fails(&smaller) {
                    true => input = smaller,
                    false => at += part,
                }
            }
            part /= 2;
        }
        for at in 0..input.len() {
            let mut plainer = input.clone();
            plainer[at] = 0;
            if plainer != input && still_fails(&plainer) {
                input = plainer;
            }
        }
        if input == before {
            return input;
        }
    }
}

/// Returns the directory to which failing inputs are written.
fn failures() -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join("fuzz-failures")
}

/// Runs `work` with panic messages suppressed, because shrinking causes many expected panics.
fn quietly<T>(work: impl FnOnce() -> T) -> T {
    thread_local! { static QUIET: Cell<bool> = const { Cell::new(false) } }
    static HOOK: Once = Once::new();
    // The hook is global, so panics in other tests must still be printed.
    HOOK.call_once(|| {
        let usual = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if !QUIET.get() {
                usual(panic);
            }
        }));
    });
    QUIET.set(true);
    let result = work();
    QUIET.set(false);
    result
}

/// Shrinks a failing input, saves it, and returns instructions for rerunning it.
fn report(target: &Target, input: Vec<u8>) -> String {
    let whole = input.len();
    let small = quietly(|| shrink(target, input));
    let why = quietly(|| attempt(target, &small, &mut Features::default()));
    let folder = failures();
    fs::create_dir_all(&folder).expect("a folder for failures");
    let path = folder.join(format!("{}-{}.hex", target.name, small.len()));
    let hex: Vec<String> = small.iter().map(|byte| format!("{byte:02x}")).collect();
    fs::write(&path, hex.join(" ") + "\n").expect("the failure is written");
    format!(
        "{}: {}\n  {} bytes, made smaller from {whole}; run it again with\n  \
         WINSTORM_FUZZ_INPUT={} cargo test --test suite replay_on_request -- --ignored",
        target.name,
        why.err().unwrap_or_else(|| "it fails only sometimes".into()),
        small.len(),
        path.display()
    )
}

#[test]
fn no_input_violates_an_invariant() {
    let seed = number("WINSTORM_FUZZ_SEED").unwrap_or(1);
    let seconds = number("WINSTORM_FUZZ_SECONDS");
    println!("fuzzing with seed {seed}");
    let mut failed = Vec::new();
    // Give the server more of the time than a decoder.
    let weight = |target: &Target| if target.script { 7 } else { 1 };
    let all: u32 = TARGETS.iter().map(weight).sum();
    for target in &TARGETS {
        let share = |seconds| Duration::from_secs(seconds) * weight(target) / all;
        let budget = match seconds {
            Some(seconds) => Budget::Until(Instant::now() + share(seconds)),
            None if target.script => Budget::Inputs(brief_scripts()),
            None => Budget::Inputs(brief_inputs()),
        };
        let (inputs, kept, failure) = fuzz(target, seed, &budget);
        println!("{}: {inputs} inputs, {kept} kept", target.name);
        failed.extend(failure.map(|input| report(target, input)));
    }
    assert!(failed.is_empty(), "seed {seed}\n{}", failed.join("\n"));
}

/// Returns the target whose name is the prefix of the file name.
fn target_of(path: &Path) -> Target {
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let mut matching = TARGETS.iter().filter(|t| name.starts_with(&format!("{}-", t.name)));
    *matching.next_back().unwrap_or_else(|| panic!("{name} names no target"))
}

fn run_file(path: &Path) {
    let input = golden::parse_hex(&read_file(path));
    (target_of(path).run)(&input, &mut Features::default());
}

#[test]
fn past_failures_stay_fixed() {
    for path in files_in(&["tests/suite/fuzzing/failures"], &[""]) {
        println!("{}", path.display());
        run_file(&path);
    }
}

#[test]
#[ignore = "replays the file that WINSTORM_FUZZ_INPUT names"]
fn replay_on_request() {
    run_file(Path::new(&std::env::var("WINSTORM_FUZZ_INPUT").expect("WINSTORM_FUZZ_INPUT is set")));
}

/// Checks that the fuzzer finds and shrinks two bugs injected into a list decoder.
#[test]
fn injected_bugs_are_found_and_shrunk() {
    fn panics(data: &[u8], features: &mut Features) {
        features.reach(1, u64::from(data.first() == Some(&0x12)));
        features.size(2, data.len());
        // Injected bug: an unchecked length field.
        if data.len() > 12 && data[0] == 0x12 && data[11] > 1 {
            let len = usize::from(data[11]) * 16;
            assert!(data.len() >= len, "index out of bounds: {len}");
        }
    }
    fn grows(data: &[u8], features: &mut Features) {
        // Injected bug: an unbounded queue.
        let queued = data.iter().filter(|&&byte| byte == 0x43).count();
        features.size(1, queued);
        assert!(queued < 40, "{queued} queued");
    }
    for (run, name, least) in
        [(panics as fn(&[u8], &mut Features), "panics", 13), (grows, "grows", 40)]
    {
        let target = Target::bytes(name, run, corpus::datagrams);
        let (inputs, _, failure) = quietly(|| fuzz(&target, 1, &Budget::Inputs(20_000)));
        let failure = failure.unwrap_or_else(|| panic!("{name} not found in {inputs} inputs"));
        let small = quietly(|| shrink(&target, failure));
        assert_eq!(small.len(), least, "{name}: {small:02x?}");
    }
}

#[test]
fn the_same_seed_makes_the_same_inputs() {
    let target = &TARGETS[0];
    let runs = [5, 5, 6].map(|seed| {
        let (_, kept, _) = fuzz(target, seed, &Budget::Inputs(1_500));
        let mut rng = RngFactory::new(seed).stream("x");
        let input = (target.seeds)().remove(0);
        (kept, mutate::mutate(&input, &input, false, &mut rng))
    });
    assert_eq!(runs[0], runs[1]);
    assert_ne!(runs[0].1, runs[2].1);
}
