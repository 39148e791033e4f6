//! Cuts the power before, during and after two consecutive saves of a registry checkpoint, so that
//! another node takes over.
//!
//! The new owner must restore either the old or the new state, with no violation reported. NT 4.0
//! writes in place without validation, so it may also restore a mixture, which must be reported.

use crate::lab::{holds, run_seed};
use winstorm_base::SortedMap;

/// A scenario that sets two values of a checkpointed key, A and Z, first to 1, then to 2, then
/// to 3. The two values lie in different disk sectors.
///
/// The key is saved half a second after each change. A save takes about 10 ms, or 20 ms if it
/// replaces the old file with a new one.
const SCENARIO: &str = include_str!("data/checkpoint_cuts_scenario.toml");

/// The power cuts to test, as `(time, seeds)`.
///
/// The time is in milliseconds after the registry values change from 1 to 2. They change to 3 at
/// 2,000 ms. Cuts during a write get more seeds, because the seed determines which writes are torn
/// and most runs tear none.
const CUTS: [(u32, u64); 8] =
    [(490, 1), (506, 10), (515, 4), (540, 1), (2490, 1), (2506, 10), (2515, 4), (2540, 1)];

/// Returns the text of the test scenario. The power is cut `at` milliseconds after the 6-minute
/// mark, which is when the registry values change to 2.
fn scenario_text(host: &str, cluster: &str, at: u32) -> String {
    let at = format!("{}s {}ms", at / 1000, at % 1000);
    let mut text = SCENARIO.replace("HOST", host).replace("CLUSTER", cluster).replace("AT", &at);
    for (when, number) in [("5min", 1), ("6min", 2), ("6min 2s", 3)] {
        let filler = "x".repeat(600);
        text += &format!(
            r#"
[[step]]
at = "{when}"
import_reg = {{ on = "owner-of stock", file = '''
Windows Registry Editor Version 5.00

[HKEY_LOCAL_MACHINE\Software\Stock]
"A"=dword:{number}
"Filler"="{filler}"
"Z"=dword:{number}
''' }}
"#
        );
        for value in ["A", "Z"] {
            text += &format!(
                r#"
[[expect]]
goal = "{value} is {number}"
after = "7min 30s"
within = "1s"
[expect.registry_value]
on = "owner-of stock"
key = 'Software\Stock'
value = "{value}"
data = {number}
"#
            );
        }
    }
    text
}

/// Runs the scenario for every power cut in `cuts`, and counts how often each outcome occurs.
///
/// An outcome is a tuple. The first two fields are the restored values `A` and `Z`, each minus its
/// value in the preceding state. The third is `true` if a violation was reported.
fn sweep(host: &str, cluster: &str, cuts: &[(u32, u64)]) -> SortedMap<(u32, u32, bool), u32> {
    let mut seen = SortedMap::new();
    for &(at, seeds) in cuts {
        let before = if at < 2000 { 1 } else { 2 };
        let text = scenario_text(host, cluster, at);
        for seed in 1..=seeds {
            let when = format!("{cluster}, {at} ms, seed {seed}");
            let result = run_seed(&text, seed);
            assert!(holds(&result, "the other node takes over"), "{when}");
            assert!(holds(&result, "nothing is broken that NT 4.0 does not break"), "{when}");
            let number = |value: &str| {
                let found = (1..=3).find(|n| holds(&result, &format!("{value} is {n}")));
                found.unwrap_or_else(|| panic!("{value} is no number: {when}"))
            };
            let broken = !holds(&result, "nothing is broken");
            let what = (number("A") - before, number("Z") - before, broken);

            *seen.entry(what).or_default() += 1;
        }
    }
    seen
}

#[test]
fn a_power_cut_at_any_save_restores_the_old_state_or_the_new() {
    for (host, cluster) in [("w2k", "w2k-sp4"), ("w2k3", "w2k3-sp0")] {
        let seen = sweep(host, cluster, &CUTS);
        let kinds: Vec<_> = seen.keys().copied().collect();
        assert_eq!(kinds, [(0, 0, false), (1, 1, false)], "{cluster}: {seen:?}");
        assert!(seen.values().all(|times| *times >= 5), "{cluster}: {seen:?}");
    }
}

#[test]
fn a_power_cut_on_nt40_restores_a_mixture_and_the_violation_is_explained() {
    // A mixture is rare, so use three times as many seeds. A small test cuts the power only
    // around the first save, with just enough seeds to see both mixtures.
    let cuts: &[_] = match winstorm_test_size::is_full_size() {
        true => &CUTS.map(|(at, seeds)| (at, seeds * 3)),
        false => &[(490, 1), (506, 17), (540, 1)],
    };
    let seen = sweep("nt40", "nt40-sp6", cuts);
    let kinds: Vec<_> = seen.keys().copied().collect();
    assert_eq!(kinds, [(0, 0, false), (0, 1, true), (1, 0, true), (1, 1, false)], "{seen:?}");
}
